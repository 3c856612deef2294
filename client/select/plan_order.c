/* plan_order: see plan_order.h. */
#include "client/select/plan_order.h"

#include "client/select/plan_index.h"
#include "proto/base/c_string.h"

#define SAY(plan, ...) c_string_append((plan)->advice, sizeof((plan)->advice), __VA_ARGS__)

/* ---- served orders ------------------------------------------------------------------------- */

/* Steps to the next order that sorts anything, and returns its path; empty at the end. */
static struct slice next_order(const struct program *p, size_t *at, bool *ret_descends)
{
    while (*at < p->n_orders) {
        const struct program_order *order = &p->orders[(*at)++];
        struct slice path = p->paths[p->items[order->item].path];

        *ret_descends = order->is_descending;
        if (!plan_index_is_fixed(p, path))
            return path;
    }
    *ret_descends = false;
    return (struct slice){0};
}

/* Whether the orders from `at` on sort by the keys, in one direction. sorted: a path that an
 * earlier order has had. *descends is unchanged if no key is left to sort by. */
static bool sorts_by_keys(const struct program *p, size_t at, struct slice sorted, bool *descends)
{
    bool has_direction = false, own;

    for (enum path_root root = PATH_KEY; root <= PATH_SORT; root++) {
        struct slice path = path_of_root(root), next;

        if (plan_index_is_fixed(p, path) || slice_equal(path, sorted))
            continue;
        next = next_order(p, &at, &own);
        if ((next.len > 0 && !slice_equal(next, path)) || (has_direction && own != *descends))
            return false;
        *descends = own;
        has_direction = true;
    }
    return true;
}

static bool has_key_order(const struct program *p, uint32_t bucket)
{
    return bucket_scheme(bucket) == SCHEME_RANGE || plan_index_list(p, path_of_root(PATH_KEY));
}

bool plan_order_by_keys(const struct program *p, uint32_t bucket, struct select_plan_order *ret)
{
    bool descends = false;

    if (p->is_grouped || p->n_orders == 0 || !has_key_order(p, bucket) ||
        !sorts_by_keys(p, 0, (struct slice){0}, &descends))
        return false;
    *ret = (struct select_plan_order){SELECT_PLAN_BY_KEYS, descends, descends};
    return true;
}

bool plan_order_by_index(const struct program *p, struct slice path, struct select_plan_order *ret)
{
    struct select_plan_order order = {.source = SELECT_PLAN_BY_INDEX};
    bool sorts;
    size_t at = 0;

    if (p->is_grouped || path.len == 0)
        return false;
    sorts = p->n_orders > 0 && !plan_index_is_fixed(p, path);
    if (sorts && !slice_equal(next_order(p, &at, &order.descends), path))
        return false;
    order.ties_descend = order.descends;
    if (!sorts_by_keys(p, at, path, &order.ties_descend))
        return false;
    order.descends = sorts ? order.descends : order.ties_descend;
    *ret = order;
    return true;
}

/* ---- advice -------------------------------------------------------------------------------- */

static const struct bucket_index *find_serving(const struct program *p, const struct bucket *bucket)
{
    for (size_t i = 0; i < bucket->n_indexes; i++) {
        struct select_plan_order order;
        struct index_fields fields;

        if (index_fields_read(bucket->indexes[i].path, &fields) && plan_index_fits(p, &fields) &&
            plan_order_by_index(p, fields.order, &order))
            return &bucket->indexes[i];
    }
    return NULL;
}

/* As an argument of a command. */
static void say_path(struct select_plan *plan, const struct program *p, size_t i)
{
    char text[PATH_TEXT_BYTES];
    struct path room;
    const char *quote;

    path_print(p->qualified_paths >> i & 1 ? path_unqualified(p->paths[i], &room) : p->paths[i],
               true, text);
    quote = strpbrk(text, "\"[") ? "'" : "";
    SAY(plan, " %s%s%s", quote, text, quote);
}

static void say_index(struct select_plan *plan, const struct bucket *bucket, size_t order)
{
    const struct program *p = &plan->program;
    struct range scope;
    const char *key = plan_index_scope(p, INDEX_SCOPE_KEY, &scope)      ? " _key"
                      : plan_index_scope(p, INDEX_SCOPE_TENANT, &scope) ? " _tenant"
                                                                        : "";
    size_t n = *key != '\0';

    SAY(plan, "This index would stop there: `quoit admin index create NAME -b %.*s --global%s",
        (int)bucket->name.len, (const char *)bucket->name.data, key);
    for (size_t i = 0; i < p->n_paths && n < INDEX_FIELDS_MAX; i++) {
        if (p->value_paths >> i & 1 && plan_index_is_fixed(p, p->paths[i])) {
            say_path(plan, p, i);
            n++;
        }
    }
    SAY(plan, " --order-by");
    say_path(plan, p, order);
    SAY(plan, "`");
}

void plan_order_advise(struct select_plan *plan, const struct bucket *bucket)
{
    const struct program *p = &plan->program;
    const struct bucket_index *index = find_serving(p, bucket);
    struct select_plan_order order;
    size_t at = 0;
    struct slice first = next_order(p, &at, &order.descends);
    size_t second = at;

    SAY(plan, SELECT_PLAN_SORTS_ALL ". ");
    if (plan_order_by_keys(p, bucket->id, &(struct select_plan_order){0}))
        SAY(plan, "Without an index or an archive, it would stop there");
    else if (has_key_order(p, bucket->id) && slice_equal(first, path_of_root(PATH_KEY)))
        SAY(plan, "Write ORDER BY %s, and it stops there",
            order.descends ? "_key DESC, _sort DESC" : "_key, _sort");
    else if (index && slice_equal(index->name, slice_str(plan->index)))
        SAY(plan, SELECT_PLAN_SPLIT_IN);
    else if (index)
        SAY(plan, "With USE INDEX (%.*s), it would stop there, if you may use that index",
            (int)index->name.len, (const char *)index->name.data);
    else if (plan_order_by_index(p, first, &order))
        say_index(plan, bucket, p->items[p->orders[at - 1].item].path);
    else if (slice_equal(next_order(p, &second, &order.descends), path_of_root(PATH_KEY)) &&
             order.descends && second == p->n_orders)
        SAY(plan, "Add _sort DESC after _key DESC, so that an index with --order-by can serve it");
    else
        SAY(plan, SELECT_PLAN_SERVED_ORDERS);
}
