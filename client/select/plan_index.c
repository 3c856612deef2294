/* plan_index: see plan_index.h. */
#include "client/select/plan_index.h"

#include <assert.h>

#include "proto/base/c_string.h"
#include "proto/query/program_terms.h"

#define SAY(plan, ...) c_string_append((plan)->why, sizeof((plan)->why), __VA_ARGS__)

/* ---- terms --------------------------------------------------------------------------------- */

const struct program_instruction *plan_index_list(const struct program *p, struct slice path)
{
    const struct program_instruction *term, *best = NULL;

    for (size_t at = 0; (term = program_next_term(p, path, &at));) {
        if ((term->op == PROGRAM_EQ || term->op == PROGRAM_IN) &&
            (!best || term->n_constants < best->n_constants))
            best = term;
    }
    return best;
}

bool plan_index_is_fixed(const struct program *p, struct slice path)
{
    const struct program_instruction *term = plan_index_list(p, path);

    return term && term->n_constants == 1;
}

bool plan_index_scope(const struct program *p, enum index_scope scope, struct range *ret)
{
    const struct index_fields fields = {.scope = scope};
    const struct program_instruction *term;

    *ret = (struct range){0};
    for (size_t at = 0; scope && (term = program_next_term(p, path_of_root(PATH_KEY), &at));) {
        bool is_key = (term->op == PROGRAM_EQ || term->op == PROGRAM_IN) && term->n_constants == 1;
        struct datum d;
        struct slice own;

        if (!is_key && term->op != PROGRAM_PREFIX)
            continue;
        d = program_constant(p, term, 0);
        own = index_fields_scope(&fields, d.type == DATUM_STRING ? d.bytes : (struct slice){0});
        if (scope == INDEX_SCOPE_TENANT && own.len > 0 && own.data[own.len - 1] == ORDER_PART_END)
            ret->prefix = own;
        else if (is_key)
            ret->key = own;
        else
            continue;
        return true;
    }
    return scope == INDEX_SCOPE_NONE;
}

bool plan_index_fits(const struct program *p, const struct index_fields *fields)
{
    struct range scope;
    size_t n_lists = 0;

    for (size_t i = 0; i < fields->n_paths; i++) {
        if (!plan_index_list(p, fields->paths[i]))
            return false;
        n_lists += !plan_index_is_fixed(p, fields->paths[i]);
    }
    return n_lists <= 1 && plan_index_scope(p, fields->scope, &scope);
}

/* ---- choosing ------------------------------------------------------------------------------ */

enum fit {
    FIT_NONE,
    FIT_RANGE,
    FIT_EQUALITY
};

static enum fit fit_of(const struct program *p, const struct bucket_index *index)
{
    struct index_bound low, high;
    struct index_fields fields;
    bool is_equality;

    if (!index_fields_read(index->path, &fields))
        return FIT_NONE;
    if (index->entries)
        return plan_index_fits(p, &fields) ? FIT_EQUALITY : FIT_NONE;
    if (!program_range(p, index->path, &low, &high, &is_equality))
        return FIT_NONE;
    return is_equality ? FIT_EQUALITY : FIT_RANGE;
}

/* The bits of the condition's paths that are this one, or this one with the bucket's name. */
static uint32_t tests_of(const struct program *p, struct slice path)
{
    uint32_t found = 0;
    struct path room;

    for (size_t i = 0; i < p->n_paths; i++) {
        struct slice own =
            p->qualified_paths >> i & 1 ? path_unqualified(p->paths[i], &room) : p->paths[i];

        found |= (uint32_t)slice_equal(own, path) << i;
    }
    return found & p->tested_paths;
}

static void say_misfit(struct select_plan *plan, const struct bucket_index *index)
{
    char path[PATH_TEXT_BYTES] = "its field";
    struct index_fields fields;

    if (index_fields_read(index->path, &fields) && fields.is_composite) {
        SAY(plan, "the global index %.*s needs = on each of %.200s, outside of OR and NOT%s%s",
            (int)index->name.len, (const char *)index->name.data, index_fields_print(&fields, path),
            fields.n_paths > 0 ? ". One field of the value may have IN" : "",
            fields.scope == INDEX_SCOPE_TENANT ? ". For _tenant, write _key LIKE 'NAME:%'" : "");
        return;
    }
    if (path_is_sound(index->path))
        path_print(index->path, false, path);
    if (tests_of(&plan->program, index->path) & plan->program.qualified_paths) {
        SAY(plan, "the index %.*s needs %.200s without the bucket's name, or with an alias of it",
            (int)index->name.len, (const char *)index->name.data, path);
        return;
    }
    SAY(plan, "the %s index %.*s needs %s with a value on %.200s, outside of OR and NOT",
        index->entries ? "global" : "local", (int)index->name.len, (const char *)index->name.data,
        index->entries ? "= or IN" : "=, <, <=, >, >=, BETWEEN, IN or LIKE", path);
}

/* NULL with `why`: the statement cannot run. */
static const struct bucket_index *find_named(struct select_plan *plan, const struct statement *s,
                                             const struct bucket *bucket)
{
    for (size_t i = 0; i < bucket->n_indexes; i++) {
        const struct bucket_index *index = &bucket->indexes[i];

        if (!slice_equal(index->name, slice_str(s->index)))
            continue;
        if (fit_of(&plan->program, index) != FIT_NONE)
            return index;
        say_misfit(plan, index);
        SAY(plan, "; change the condition, or leave out USE INDEX");
        return NULL;
    }
    SAY(plan, "the bucket %s has no index %s; `quoit admin index list` shows the indexes",
        s->bucket, s->index);
    return NULL;
}

/* The bucket has an index. NULL with `why`: none is worth using. */
static const struct bucket_index *choose(struct select_plan *plan, const struct program *p,
                                         const struct bucket *bucket)
{
    const struct bucket_index *best = NULL, *global = NULL, *tested = NULL;
    enum fit best_fit = FIT_NONE;

    if (plan_index_list(p, path_of_root(PATH_KEY))) {
        SAY(plan, "the condition names the keys");
        return NULL;
    }
    for (size_t i = 0; i < bucket->n_indexes; i++) {
        const struct bucket_index *index = &bucket->indexes[i];
        enum fit fit = fit_of(p, index);

        if (index->entries && fit != FIT_NONE) {
            global = global ? global : index;
        } else if (fit > best_fit) {
            best = index;
            best_fit = fit;
        }
        if (!tested && tests_of(p, index->path))
            tested = index;
    }
    if (!best && global)
        SAY(plan, "a global index may lack recent writes, so it serves only with USE INDEX (%.*s)",
            (int)global->name.len, (const char *)global->name.data);
    else if (!best && tested)
        say_misfit(plan, tested);
    else if (!best)
        SAY(plan, "the condition tests no field that has an index");
    return best;
}

int plan_index_choose(struct select_plan *plan, const struct statement *s,
                      const struct bucket *bucket, const struct bucket_index **ret)
{
    *ret = NULL;
    if (s->index[0])
        return (*ret = find_named(plan, s, bucket)) ? 0 : -ERR_REFUSED;
    if (bucket->n_indexes > 0 && s->names_index)
        SAY(plan, "the query has USE INDEX ()");
    else if (bucket->n_indexes > 0)
        *ret = choose(plan, &plan->program, bucket);
    return 0;
}

/* ---- lookups ------------------------------------------------------------------------------- */

static int name_values(struct select_plan *plan)
{
    const struct index_fields *fields = &plan->fields;
    const struct program_instruction *list = NULL;
    struct datum data[INDEX_FIELDS_MAX];
    struct slice *points;
    uint8_t *hashes;
    size_t varies = 0, n;

    for (size_t i = 0; i < fields->n_paths; i++) {
        const struct program_instruction *term = plan_index_list(&plan->program, fields->paths[i]);

        assert(term); /* or the index would not have been chosen */
        data[i] = program_constant(&plan->program, term, 0);
        if (!list || term->n_constants > 1) {
            list = term;
            varies = i;
        }
    }
    n = list ? list->n_constants : 1;
    points = select_plan_begin_points(plan, list);
    hashes = arena_alloc(&plan->arena, n * INDEX_HASH_BYTES);
    if (!points || !hashes)
        return -ERR_NO_MEMORY;
    for (uint16_t i = 0; i < n; i++, hashes += INDEX_HASH_BYTES) {
        if (list)
            data[varies] = program_constant(&plan->program, list, i);
        select_plan_add_point(plan, points,
                              slice_of(hashes, index_fields_hash(fields, data, hashes)), i);
    }
    return 0;
}

static void name_scope(struct select_plan *plan)
{
    struct range scope;
    size_t len;

    plan_index_scope(&plan->program, plan->fields.scope, &scope);
    len = scan_range_scope(&scope).len;
    plan->is_empty |= plan->fields.scope && (len == 0 || len > LIMIT_KEY_BYTES);
    plan->query.key = scope.key.data;
    plan->query.key_len = scope.key.len;
    plan->query.prefix = scope.prefix.data;
    plan->query.prefix_len = scope.prefix.len;
}

static void name_positions(struct select_plan *plan)
{
    struct wire_question *question = &plan->match.question;
    struct index_bound *bounds = plan->positions;
    bool is_equality;

    if (!program_range(&plan->program, plan->fields.order, bounds, bounds + 1, &is_equality))
        return;
    question->low = index_bound_slice(bounds);
    question->high = scan_range_prefix_end(index_bound_slice(bounds + 1), bounds[1].bytes);
}

int plan_index_look_up(struct select_plan *plan, const struct bucket_index *index)
{
    uint8_t *kept = arena_alloc(&plan->arena, index->path.len);

    if (!kept)
        return -ERR_NO_MEMORY;
    (void)index_fields_read(slice_keep(&kept, index->path), &plan->fields);
    plan->match.question.entries = index->entries;
    name_scope(plan);
    if (plan->fields.order.len > 0)
        name_positions(plan);
    return name_values(plan);
}
