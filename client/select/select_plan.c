/* select_plan: see select_plan.h. */
#include "client/select/select_plan.h"

#include "client/select/key_ranges.h"
#include "client/select/plan_index.h"
#include "client/select/plan_order.h"
#include "proto/base/c_string.h"
#include "proto/base/fnv.h"
#include "proto/query/program_terms.h"
#include "proto/query/row_codec.h"

#define SAY(plan, ...) c_string_append((plan)->why, sizeof((plan)->why), __VA_ARGS__)

/* What the terms of _key or _sort allow. The span lies in the room. */
struct bounds {
    struct order_span span;
    struct order_room *room;
    struct slice prefix;
    bool is_empty;
};

/* ---- points -------------------------------------------------------------------------------- */

struct slice *select_plan_begin_points(struct select_plan *plan,
                                       const struct program_instruction *term)
{
    size_t n = term ? term->n_constants : 1;
    struct slice *points = arena_alloc(&plan->arena, n * sizeof(*points));

    plan->constants = arena_alloc(&plan->arena, n * sizeof(*plan->constants));
    plan->named_by = term;
    plan->match.points = points;
    return plan->constants ? points : NULL;
}

void select_plan_add_point(struct select_plan *plan, struct slice *points, struct slice point,
                           uint16_t constant)
{
    uint32_t n = plan->match.n_points;

    /* Numbers that round to one double may have one hash. They are neighbours. */
    if (point.len == 0 || (n > 0 && slice_equal(point, points[n - 1])))
        return;
    points[n] = point;
    plan->constants[n] = constant;
    plan->match.n_points++;
}

/* ---- pruning ------------------------------------------------------------------------------- */

static void narrow(struct bounds *b, struct order_span span)
{
    b->span = order_span_copy(order_span_common(b->span, span), b->room);
}

/* A bound that is longer than any key is cut or left out, which only widens it. */
static void narrow_from(struct bounds *b, struct slice low)
{
    low.len = low.len < LIMIT_KEY_BYTES ? low.len : LIMIT_KEY_BYTES;
    narrow(b, (struct order_span){.low = low});
}

static void narrow_to(struct bounds *b, struct slice high, bool is_inclusive)
{
    uint8_t above[LIMIT_KEY_BYTES];

    if (high.len >= LIMIT_KEY_BYTES)
        return;
    *slice_put(above, high) = 0;
    b->is_empty |= high.len + is_inclusive == 0;
    narrow(b, (struct order_span){.high = slice_of(above, high.len + is_inclusive)});
}

static void narrow_by(struct bounds *b, const struct program *p,
                      const struct program_instruction *term)
{
    enum program_op op = (enum program_op)term->op;
    struct datum first = program_constant(p, term, 0);
    struct datum last = program_constant(p, term, term->n_constants - 1u);

    /* Strings come last among the constants of IN. */
    b->is_empty |= last.type != DATUM_STRING || (op != PROGRAM_IN && first.type != DATUM_STRING);
    if (b->is_empty || op == PROGRAM_NE)
        return;
    if (op == PROGRAM_PREFIX) {
        b->is_empty = first.bytes.len > LIMIT_KEY_BYTES;
        b->prefix = first.bytes.len > b->prefix.len ? first.bytes : b->prefix;
        return;
    }
    if (op != PROGRAM_LT && op != PROGRAM_LE && first.type == DATUM_STRING)
        narrow_from(b, first.bytes);
    if (op != PROGRAM_GT && op != PROGRAM_GE)
        narrow_to(b, last.bytes, op != PROGRAM_LT);
}

static struct bounds bounds_of(const struct program *p, enum path_root root,
                               struct order_room *room)
{
    const struct program_instruction *term;
    struct bounds b = {.room = room};

    for (size_t at = 0; (term = program_next_term(p, path_of_root(root), &at));) {
        if (term->op != PROGRAM_IS_NULL)
            narrow_by(&b, p, term);
    }
    b.is_empty |= order_span_is_empty(b.span);
    return b;
}

/* Empty if no record has this key. */
static struct slice key_of(uint32_t bucket, const struct datum *d)
{
    struct key key = {.bucket = bucket};

    if (d->type == DATUM_STRING)
        key.partition = d->bytes;
    if (key_check(&key) < 0 || (bucket_is_own(bucket) && order_key_fault(&key)))
        return (struct slice){0};
    return key.partition;
}

static int name_keys(struct select_plan *plan, const struct program *p, uint32_t bucket,
                     const struct program_instruction *term)
{
    struct slice *points = select_plan_begin_points(plan, term);

    if (!points)
        return -ERR_NO_MEMORY;
    for (uint16_t n = 0; n < term->n_constants; n++) {
        uint16_t i = plan->order.descends ? (uint16_t)(term->n_constants - 1 - n) : n;
        struct datum d = program_constant(p, term, i);

        select_plan_add_point(plan, points, key_of(bucket, &d), i);
    }
    return 0;
}

/* A request's key or prefix, together with a bound of sort keys, is no longer than a key. */
static void prune_sort_keys(struct select_plan *plan, const struct program *p)
{
    struct bounds b = bounds_of(p, PATH_SORT, &plan->sort_keys);
    size_t longest = plan->query.prefix_len;
    uint8_t end[LIMIT_KEY_BYTES];

    plan->is_empty |= b.is_empty;
    if (b.is_empty)
        return;
    narrow(&b, (struct order_span){b.prefix, scan_range_prefix_end(b.prefix, end)});
    for (uint32_t i = 0; i < plan->match.n_points; i++)
        longest = plan->match.points[i].len > longest ? plan->match.points[i].len : longest;
    plan->query.from = b.span.low.data;
    plan->query.from_len = longest + b.span.low.len <= LIMIT_KEY_BYTES ? b.span.low.len : 0;
    plan->query.to = b.span.high.data;
    plan->query.to_len = longest + b.span.high.len <= LIMIT_KEY_BYTES ? b.span.high.len : 0;
}

/* By the nodes' condition, since a long list would give thousands. False: no memory. */
static bool find_ranges(struct select_plan *plan)
{
    const struct wire_question *question = &plan->match.question;
    struct program sent;

    if (program_read_question(question->program, question->exact, question->qualified, &sent))
        plan->match.ranges = key_ranges_find(&sent, &plan->arena, &plan->match.n_ranges);
    return plan->match.ranges != NULL;
}

static int prune(struct select_plan *plan, const struct program *p, uint32_t bucket)
{
    const struct program_instruction *list = plan_index_list(p, path_of_root(PATH_KEY));
    struct bounds b = bounds_of(p, PATH_KEY, &plan->keys);
    enum scheme scheme = bucket_scheme(bucket);

    plan->is_empty |= b.is_empty;
    if (list && name_keys(plan, p, bucket, list) < 0)
        return -ERR_NO_MEMORY;
    if (!list) {
        plan->query.prefix = b.prefix.data;
        plan->query.prefix_len = b.prefix.len;
    }
    if (!list && (scheme == SCHEME_RANGE || scheme == SCHEME_LIST) && !find_ranges(plan))
        return -ERR_NO_MEMORY;
    /* The ranges are as narrow, but released page tokens have these bounds in their hash. */
    if (!list && scheme == SCHEME_RANGE) {
        plan->query.start = b.span.low.data;
        plan->query.start_len = b.span.low.len;
        plan->query.end = b.span.high.data;
        plan->query.end_len = b.span.high.len;
    }
    prune_sort_keys(plan, p);
    return 0;
}

/* ---- the plan ------------------------------------------------------------------------------ */

static bool begins_with(struct slice path, const char *name)
{
    return slice_equal(path_first_name(path), slice_str(name));
}

static bool indexes_own_name(const struct bucket *bucket, const char *name)
{
    bool has = false;

    for (size_t i = 0; i < bucket->n_indexes; i++) {
        struct index_fields fields;

        if (!index_fields_read(bucket->indexes[i].path, &fields))
            continue;
        has |= begins_with(fields.order, name);
        for (size_t k = 0; k < fields.n_paths; k++)
            has |= begins_with(fields.paths[k], name);
    }
    return has;
}

/* Of the long lists, OFFSET and what SQLite runs; 0 without them, as in released page tokens. */
static uint32_t hash_beyond_bytes(const struct statement *s)
{
    const struct program *p = &s->program;
    uint32_t hash = (uint32_t)(s->offset ^ s->offset >> 32) ^ s->outer_hash;
    uint8_t head[ROW_HEAD_BYTES_MAX];

    for (size_t i = 0; p->lists && i < p->n_instructions; i++) {
        for (size_t k = 0; k < p->lists[i].n; k++) {
            struct datum d = p->lists[i].values[k];

            if (d.type == DATUM_STRING) {
                hash = fnv_hash(hash, d.bytes);
                d = datum_integer(d.bytes.len);
            }
            hash = fnv_hash(hash ^ (uint32_t)i, slice_of(head, (size_t)(row_put(head, &d) - head)));
        }
    }
    return hash;
}

/* keys: the term whose keys are read, or NULL. */
static int push_down(struct select_plan *plan, const struct statement *s,
                     const struct program_instruction *keys, uint32_t level)
{
    struct wire_question *question = &plan->match.question;
    struct pushdown *d = &plan->pushdown;
    bool rounds = s->rounded_program.len > 0,
         is_listing = plan->order.source != SELECT_PLAN_UNORDERED;
    int e;

    if (is_listing) {
        plan->program.n_orders = 0;
        plan->program.limit = PROGRAM_NO_LIMIT;
    }
    *d = pushdown_choose(&plan->program, keys, plan->may_repeat, level);
    if (plan->order.source == SELECT_PLAN_BY_INDEX) /* listing.c reads their order values */
        d->output = PUSHDOWN_RECORDS;
    /* With a small limit, a client that filters would ask for a few records at a time. */
    if (!program_folds(&plan->program) && s->limit != PROGRAM_NO_LIMIT && !d->filters)
        plan->query.limit = s->limit;
    question->qualified = plan->program.qualified_paths;
    question->program = plan->match.identity = rounds ? s->rounded_program : s->program.bytes;
    if (rounds)
        question->exact = s->program.bytes;
    plan->match.identity_hash = hash_beyond_bytes(s);
    if (is_listing) /* the limit ends a program, and may change from page to page */
        plan->match.identity.len -= sizeof(uint64_t);
    if (d->output == PUSHDOWN_RESULT && !d->keys && !s->program.lists && !is_listing)
        return 0;
    e = pushdown_write(d, rounds, &plan->arena, &question->program);
    return e == 0 && rounds ? pushdown_write(d, false, &plan->arena, &question->exact) : e;
}

/* The store reads no local index in reverse. One that the statement does not name gives way, so
 * that creating it takes no page tokens away. */
static void list_by_keys(struct select_plan *plan, const struct statement *s, uint32_t bucket,
                         bool may_reverse, const struct bucket_index **index)
{
    struct select_plan_order order;

    if (!plan_order_by_keys(&plan->program, bucket, &order) ||
        (order.descends && (!may_reverse || (*index && s->index[0]))))
        return;
    if (order.descends && *index) {
        SAY(plan, "a descending listing uses a local index only with USE INDEX, and then sorts");
        *index = NULL;
    }
    plan->order = order;
    plan->query.reverse = order.descends;
}

static int plan_scan(struct select_plan *plan, const struct statement *s, uint32_t bucket,
                     const struct bucket_index *index, struct select_plan_setting setting)
{
    const struct program_instruction *keys =
        plan_index_list(&plan->program, path_of_root(PATH_KEY));
    int e;

    list_by_keys(plan, s, bucket, !setting.reads_archive, &index);
    if (index)
        c_string_copy(plan->index, sizeof(plan->index), index->name);
    plan->match.question.index = index ? index->id : 0;
    e = push_down(plan, s, keys, setting.level);
    e = e < 0 ? e : prune(plan, &plan->program, bucket);
    plan->is_empty |= keys && plan->match.n_points == 0;
    return e;
}

static int plan_lookup(struct select_plan *plan, const struct statement *s,
                       const struct bucket_index *index, uint32_t level)
{
    int e = plan_index_look_up(plan, index);

    if (e < 0)
        return e;
    c_string_copy(plan->index, sizeof(plan->index), index->name);
    plan->is_empty |= plan->match.n_points == 0;
    plan->may_repeat = plan->match.n_points > 1 || plan->fields.order.len > 0;
    if (plan->match.n_points <= 1)
        plan_order_by_index(&plan->program, plan->fields.order, &plan->order);
    return push_down(plan, s, NULL, level);
}

int select_plan_make(struct select_plan *plan, const struct statement *s,
                     const struct bucket *bucket, struct select_plan_setting setting)
{
    const struct program *p = &plan->program;
    const struct bucket_index *index = NULL;
    int e;

    *plan = (struct select_plan){
        .query.size = sizeof(plan->query), .program = s->program, .is_empty = s->limit == 0};
    arena_init(&plan->arena, SIZE_MAX);
    if (indexes_own_name(bucket, s->bucket))
        plan->program.qualified_paths = 0;
    e = plan_index_choose(plan, s, bucket, &index);
    if (e < 0)
        return e;
    if (index && setting.is_denied) {
        SAY(plan, "indexes serve only users who may read the whole bucket%s",
            index_fields_are_composite(index->path) ? ", or the index's whole key or tenant" : "");
        index = NULL;
    }
    e = index && index->entries ? plan_lookup(plan, s, index, setting.level)
                                : plan_scan(plan, s, bucket->id, index, setting);
    if (p->n_orders > 0 && !p->is_grouped && s->limit != PROGRAM_NO_LIMIT)
        plan_order_advise(plan, bucket);
    return e;
}

void select_plan_deinit(struct select_plan *plan)
{
    arena_deinit(&plan->arena);
}
