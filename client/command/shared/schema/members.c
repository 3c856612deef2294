/* members: see members.h. */
#include "client/command/shared/schema/members.h"

#include "proto/base/number.h"
#include "proto/json/status_json.h"

uint32_t members_count(const struct quoit_status *s, const char *tag)
{
    uint32_t n = 0;

    for (size_t i = 0; i < s->n_members; i++) {
        bool fits = !tag || (!*tag && !s->tags[i].is_only);

        for (size_t j = 0; tag && j < s->tags[i].n_tags; j++)
            fits |= !strcmp(s->tags[i].tags[j], tag);
        n += fits && s->members[i].weight > 0;
    }
    return n;
}

const char *members_missing_tag(const struct definition *d, const struct quoit_status *s)
{
    for (size_t i = 0; i < d->n_intervals + d->n_indexes; i++) {
        const struct quoit_interval *v = i < d->n_intervals ? d->intervals[i] : NULL;
        const char *tag = v ? v->tag : d->indexes[i - d->n_intervals].tag;
        uint32_t n_wanted = v && v->n_replicas ? v->n_replicas : s->n_replicas;

        if (*tag && strcmp(tag, "any") != 0 &&
            members_count(s, tag) < min_u32(n_wanted, members_count(s, NULL)))
            return tag;
    }
    return NULL;
}

/* Unlike n_own_partitions, n_by_live also counts the hidden homes of transactions. */
size_t members_free_partitions(const struct quoit_status *s)
{
    size_t n = 0;

    for (size_t i = 0; i <= QUOIT_OWNERS_MAX; i++)
        n += s->n_by_live[i];
    return LIMIT_PARTITIONS_MAX - n;
}

const struct quoit_member *members_absent(const struct quoit_status *s)
{
    for (size_t i = 0; i < s->n_members; i++)
        if (!status_is_up(&s->members[i]))
            return &s->members[i];
    return NULL;
}
