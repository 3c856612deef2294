/* redis_info: see redis_info.h. */
#include "client/command/import/redis_info.h"

#include <inttypes.h>
#include <stdlib.h>

#include "proto/base/number.h"

/* A pipeline takes this part of the free memory. The rest is for other clients, and for a reply
 * that is larger than its value in Redis, as that of a set of integers. */
#define ROOM_SHARE 8u

/* The number behind the first `name` in the text, or 0. */
static uint64_t number_of(const char *text, const char *name)
{
    const char *at = strstr(text, name);

    return at ? strtoull(at + strlen(name), NULL, 10) : 0;
}

static uint64_t pipeline_bytes_of(const char *text)
{
    uint64_t max = number_of(text, "\nmaxmemory:"), used = number_of(text, "\nused_memory:");
    uint64_t share = max > used ? (max - used) / ROOM_SHARE : 0;

    if (max == 0)
        return REDIS_PIPELINE_BYTES_MAX;
    return max_u64(REDIS_PIPELINE_BYTES_MIN, min_u64(share, REDIS_PIPELINE_BYTES_MAX));
}

static enum redis_role role_of(const char *text)
{
    if (!strstr(text, "\nrole:slave") && !strstr(text, "\nrole:replica"))
        return REDIS_MASTER;
    if (number_of(text, "\nmaster_sync_in_progress:"))
        return REDIS_REPLICA_SYNCING;
    return strstr(text, "\nmaster_link_status:down") ? REDIS_REPLICA_CUT_OFF : REDIS_REPLICA;
}

void redis_info_read(const char *text, uint64_t database, struct redis_info *ret)
{
    *ret = (struct redis_info){.is_cluster = number_of(text, "\ncluster_enabled:") > 0,
                               .role = role_of(text),
                               .pipeline_bytes = pipeline_bytes_of(text),
                               .n_evicted = number_of(text, "\nevicted_keys:")};
    /* Each database with keys has a line like "db3:keys=12,expires=0,avg_ttl=0,subexpiry=1". */
    for (const char *at = text; (at = strstr(at, "\ndb")); at++) {
        struct text line = text_format("%.*s", (int)strcspn(at + 3, "\n"), at + 3);
        uint64_t number = strtoull(line.s, NULL, 10), n = number_of(line.s, ":keys=");

        if (n > 0 && number == database) {
            ret->n_keys = n;
            ret->has_field_ttls = number_of(line.s, ",subexpiry=") > 0 ||
                                  number_of(line.s, ",keys_with_volatile_items=") > 0;
        } else if (n > 0) {
            text_append(&ret->others, "%s/%" PRIu64 " (%s)", *ret->others.s ? ", " : "", number,
                        text_counted(n, "key").s);
        }
    }
}
