/* schema: see schema.h. */
#include "client/command/admin/schema/schema.h"

#include <stdlib.h>

#include "proto/json/status_json.h"
#include "proto/order_key.h"

const char *schema_scheme_word(const struct definition *d)
{
    return status_bucket_scheme_word(bucket_id((enum scheme)d->scheme, 0), &d->policy);
}

static int compare_buckets(const void *a, const void *b)
{
    return strcmp(((const struct schema_bucket *)a)->name, ((const struct schema_bucket *)b)->name);
}

static int compare_indexes(const void *a, const void *b)
{
    return strcmp(((const struct quoit_index *)a)->name, ((const struct quoit_index *)b)->name);
}

static int compare_limits(const void *a, const void *b)
{
    return strcmp(((const struct quoit_limit *)a)->first_part,
                  ((const struct quoit_limit *)b)->first_part);
}

static int compare_roles(const void *a, const void *b)
{
    return strcmp(((const struct saved_role *)a)->name, ((const struct saved_role *)b)->name);
}

int schema_compare_grants(const struct saved_role *a, size_t i, const struct saved_role *b,
                          size_t k)
{
    int order = strcmp(a->buckets[i], b->buckets[k]);

    return order ? order
                 : slice_compare(slice_of(a->grants[i].prefix, a->grants[i].prefix_len),
                                 slice_of(b->grants[k].prefix, b->grants[k].prefix_len));
}

static void sort_grants(struct saved_role *role)
{
    struct saved_role sorted = {.name = role->name};

    for (size_t i = 0; i < role->n_grants; i++) {
        size_t at = 0, n_after;

        while (at < sorted.n_grants && schema_compare_grants(&sorted, at, role, i) < 0)
            at++;
        if (at < sorted.n_grants && schema_compare_grants(&sorted, at, role, i) == 0) {
            sorted.grants[at].rights |= role->grants[i].rights;
            continue;
        }
        n_after = sorted.n_grants++ - at;
        memmove(&sorted.grants[at + 1], &sorted.grants[at], n_after * sizeof(sorted.grants[0]));
        memmove(&sorted.buckets[at + 1], &sorted.buckets[at], n_after * sizeof(sorted.buckets[0]));
        sorted.grants[at] = role->grants[i];
        sorted.buckets[at] = role->buckets[i];
    }
    *role = sorted;
}

static void sort(void *list, size_t n, size_t size, int (*compare)(const void *, const void *))
{
    if (n > 1)
        qsort(list, n, size, compare);
}

bool schema_normalize(struct schema *s)
{
    sort(s->buckets, s->n_buckets, sizeof(*s->buckets), compare_buckets);
    sort(s->roles, s->n_roles, sizeof(*s->roles), compare_roles);
    for (size_t i = 0; i < s->n_roles; i++)
        sort_grants(&s->roles[i]);
    for (size_t i = 0; i < s->n_buckets; i++) {
        struct definition *d = &s->buckets[i].definition;

        sort(d->indexes, d->n_indexes, sizeof(*d->indexes), compare_indexes);
        sort(d->limits, d->n_limits, sizeof(*d->limits), compare_limits);
        if (!ranges_of(d, &s->arena, &s->buckets[i].ranges))
            return false;
    }
    return true;
}

static bool is_placed(const struct definition *d)
{
    const struct quoit_policy *p = &d->policy;
    bool is = *p->tag || *p->lead || *p->cold || p->n_replicas;

    for (size_t k = 0; k < d->n_intervals; k++)
        is |= *d->intervals[k]->tag || *d->intervals[k]->lead || d->intervals[k]->n_replicas;
    return is;
}

/* A global index keeps needing `index-on`, so that the application can pin its tenants. */
bool schema_unpin(struct schema *s, struct text *ret_names)
{
    for (size_t i = 0; i < s->n_buckets; i++) {
        struct definition *d = &s->buckets[i].definition;

        if (is_placed(d))
            text_append(ret_names, "%s%s", *ret_names->s ? ", " : "", s->buckets[i].name);
        d->policy.tag = d->policy.lead = d->policy.cold = "";
        d->policy.cold_after_ms = d->policy.n_replicas = 0;
        for (size_t k = 0; k < d->n_intervals; k++) {
            d->intervals[k]->tag = d->intervals[k]->lead = "";
            d->intervals[k]->n_replicas = 0;
        }
        for (size_t k = 0; k < d->n_indexes; k++)
            d->indexes[k].tag = *d->indexes[k].tag ? "any" : "";
    }
    return schema_normalize(s);
}

void schema_deinit(struct schema *s)
{
    for (size_t i = 0; i < s->n_buckets; i++)
        definition_deinit(&s->buckets[i].definition);
    users_deinit(&s->users);
    arena_deinit(&s->arena);
}
