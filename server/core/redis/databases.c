/* databases: see databases.h. */
#include "server/core/redis/databases.h"

#include "proto/base/c_string.h"
#include "proto/level.h"
#include "server/core/redis/resp_writer.h"

struct database_name database_name(const char *base, uint32_t database)
{
    struct database_name name = {""};

    c_string_append(name.s, sizeof(name.s), "%s", base);
    if (database > 0)
        c_string_append(name.s, sizeof(name.s), "-%u", database);
    return name;
}

/* True for "-1" to "-15". */
static bool is_suffix(struct slice text)
{
    int64_t n = 0;

    return decimal_read_shortest(text, &n) && n < 0 && n > -(int64_t)BUCKET_REDIS_DATABASES;
}

/* With the mark, "cache-1" would become a database of other nodes, which serve "cache". */
bool database_marks_base(const char *base)
{
    const char *dash = strrchr(base, '-');

    return !dash || !is_suffix(slice_str(dash));
}

bool database_belongs_to(struct bucket bucket, struct bucket base)
{
    return bucket.is_redis && base.kind == BUCKET_STRONG && !bucket_is_own(base.id) &&
           slice_begins(bucket.name, base.name) &&
           is_suffix(slice_from(bucket.name, base.name.len));
}

static bool is_enabled(const struct wire_ring *ring, const char *base)
{
    int at = wire_ring_find_bucket(ring, slice_str(base));

    if (at >= 0)
        return wire_ring_bucket(ring, (size_t)at).is_redis;
    return ring->level >= LEVEL_DATABASES && database_marks_base(base);
}

enum database_state database_state(const struct wire_ring *ring, const char *base,
                                   uint32_t database)
{
    struct database_name name = database_name(base, database);
    int at = wire_ring_find_bucket(ring, slice_str(name.s));

    if (at >= 0 && (database == 0 || wire_ring_bucket(ring, (size_t)at).is_redis))
        return DATABASE_EXISTS;
    if (database > 0 && (!is_enabled(ring, base) || strlen(name.s) > LIMIT_NAME_BYTES))
        return DATABASE_DISABLED;
    return at < 0 ? DATABASE_MISSING : DATABASE_TAKEN;
}

void database_advise(const struct wire_ring *ring, const char *base, uint32_t database, char *text,
                     size_t size)
{
    struct database_name name = database_name(base, database);

    if (strlen(name.s) > LIMIT_NAME_BYTES) {
        c_string_append(text, size, "choose a shorter --redis-bucket");
        return;
    }
    if (ring->level < LEVEL_DATABASES)
        c_string_append(text, size, "quoit admin upgrade %u, then ", LEVEL_DATABASES);
    c_string_append(text, size, "quoit admin bucket set %s --redis-database on",
                    is_enabled(ring, base) ? name.s : base);
}
