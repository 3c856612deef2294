/* search: depth first through the orders of a history. See search.h.
 *
 * A step takes one operation into the order, or lets the value expire. An operation may be next if
 * it was called before the horizon: the first answer among those that are not taken yet. One that
 * changes nothing and fits is taken without trying others, which loses no order. Each pair of taken
 * operations and content of the key is visited once.
 */
#include "tests/sim/search.h"

#include <stdlib.h>

#define NO_OP SIZE_MAX

/* What the key holds. */
struct content {
    const struct search_write *last; /* NULL: nothing was written yet */
    bool exists;
};

struct step {
    size_t depth;
    size_t op;    /* NO_OP: the value expires */
    size_t first; /* all answered operations before this one are taken */
    struct content after;
};

struct search {
    const struct search_history *history;
    size_t n_answered;                /* these come first among the operations */
    const struct search_write **made; /* by operation: the write that its answer names */
    bool *is_named;                   /* by write: some answer names it */
    uint32_t *n_fitting;              /* by unanswered operation: writes that it may have made */
    bool *is_taken;
    uint64_t taken_hash;
    size_t *path, depth; /* the operations of the order */
    struct step *steps;  /* still to be tried */
    size_t n_steps, cap_steps;
    uint64_t *visited; /* open addressing; 0: free */
    size_t n_visited, cap_visited;
    size_t best_depth;
    uint64_t stuck;
};

static void *zeroed(size_t n, size_t size)
{
    void *list = calloc(n + 1, size);

    if (!list)
        abort();
    return list;
}

/* ---- a plain variable -------------------------------------------------------------------- */

static bool is_same(struct search_value a, struct search_value b)
{
    return a.is_text == b.is_text && a.number == b.number;
}

static bool holds(const struct search_op *op, struct content c)
{
    if (op->condition == IF_ANY || op->condition == IF_ABSENT)
        return op->condition == IF_ANY || !c.exists;
    if (!c.exists)
        return false;
    if (op->condition == IF_VERSION)
        return op->if_version.hlc == c.last->version.hlc &&
               (!op->if_version.actor || op->if_version.actor == c.last->version.actor);
    if (op->condition == IF_NOT_AFTER)
        return c.last->version.hlc <= op->if_version.hlc;
    return op->condition == IF_PRESENT || is_same(op->if_value, c.last->value);
}

/* What the operation does to the content. With SEARCH_WROTE, *ret is the new value, if any. */
static enum search_outcome outcome_of(const struct search_op *op, struct content c,
                                      struct search_value *ret)
{
    *ret = op->value;
    if (op->kind == UPDATE_GET || !holds(op, c))
        return SEARCH_UNCHANGED;
    if (!c.exists)
        return op->kind == UPDATE_PUT || op->kind == UPDATE_ADD ? SEARCH_WROTE : SEARCH_UNCHANGED;
    if (op->kind == UPDATE_EXPIRE)
        *ret = c.last->value;
    if (op->kind != UPDATE_ADD)
        return SEARCH_WROTE;
    if (c.last->value.is_text)
        return SEARCH_NOT_NUMBER;
    return __builtin_add_overflow(c.last->value.number, op->value.number, &ret->number)
               ? SEARCH_OVERFLOW
               : SEARCH_WROTE;
}

static bool has_right_moment(const struct search *s, const struct search_op *op, struct content c,
                             const struct search_write *write)
{
    uint64_t moment_us = write->expires_ms * 1000, ttl_us = op->life.ttl_ms * 1000;
    uint64_t slack_us = s->history->slack_us;

    if (c.exists && (op->keeps_life || (op->kind == UPDATE_ADD && !wire_life_is_set(&op->life))))
        return write->expires_ms == c.last->expires_ms;
    if (!ttl_us)
        return write->expires_ms == op->life.expires_ms;
    return moment_us && moment_us + slack_us >= op->call_us + ttl_us &&
           moment_us <= write->since_us + ttl_us + slack_us;
}

static bool has_seen(const struct search_seen *seen, struct content c)
{
    if (seen->has_existence && seen->exists != c.exists)
        return false;
    if (!c.exists)
        return version_is_none(seen->version) && !seen->has_value;
    return (version_is_none(seen->version) ||
            version_compare(seen->version, c.last->version) == 0) &&
           (!seen->has_value || is_same(seen->value, c.last->value)) &&
           (!seen->has_moment || seen->expires_ms == c.last->expires_ms);
}

/* The part of `fits` that needs no content. */
static bool may_have_made(const struct search_op *op, const struct search_write *write)
{
    return op->kind != UPDATE_GET && op->request_id == write->request_id &&
           op->call_us <= write->since_us && write->deletes == (op->kind == UPDATE_DELETE) &&
           (op->kind != UPDATE_PUT || is_same(op->value, write->value));
}

/* True if the operation can meet this content, and make that write; NULL: none. */
static bool fits(const struct search *s, const struct search_op *op, struct content c,
                 const struct search_write *write)
{
    struct search_value value;
    enum search_outcome outcome = outcome_of(op, c, &value);

    if (c.exists && c.last->expires_ms &&
        op->call_us > c.last->expires_ms * 1000 + s->history->slack_us)
        return false;
    if (!has_seen(&op->seen, c))
        return false;
    if (!write)
        return outcome != SEARCH_WROTE && outcome == op->outcome;
    return outcome == SEARCH_WROTE && may_have_made(op, write) &&
           (!c.last || c.last->version.hlc < write->version.hlc) &&
           (write->deletes || (is_same(value, write->value) && has_right_moment(s, op, c, write)));
}

/* ---- what was visited -------------------------------------------------------------------- */

static uint64_t scramble(uint64_t x)
{
    x = (x + 0x9e3779b97f4a7c15u) * 0xbf58476d1ce4e5b9u;
    x = (x ^ x >> 31) * 0x94d049bb133111ebu;
    return x ^ x >> 29;
}

/* False: it was there already. */
static bool insert(uint64_t *table, size_t cap, uint64_t hash)
{
    size_t i = (size_t)(hash >> 8) & (cap - 1);

    while (table[i] && table[i] != hash)
        i = (i + 1) & (cap - 1);
    if (table[i])
        return false;
    table[i] = hash;
    return true;
}

static bool is_first_visit(struct search *s, struct content c)
{
    uint64_t place = c.last ? 1 + (uint64_t)(c.last - s->history->writes) : 0;

    if (2 * s->n_visited >= s->cap_visited) {
        size_t cap = s->cap_visited ? 4 * s->cap_visited : 1024;
        uint64_t *table = zeroed(cap, sizeof(*table));

        for (size_t i = 0; i < s->cap_visited; i++)
            if (s->visited[i])
                insert(table, cap, s->visited[i]);
        free(s->visited);
        s->visited = table;
        s->cap_visited = cap;
    }
    s->n_visited++;
    return insert(s->visited, s->cap_visited,
                  (s->taken_hash ^ scramble(~(2 * place + c.exists))) | 1);
}

/* An unanswered operation with one possible write stays out of the hash: once the content has
 * passed that write, it makes no difference whether the operation was taken. */
static void toggle(struct search *s, size_t op)
{
    if (op == NO_OP)
        return;
    s->is_taken[op] = !s->is_taken[op];
    if (op < s->n_answered || s->n_fitting[op] > 1)
        s->taken_hash ^= scramble(op);
}

/* ---- steps ------------------------------------------------------------------------------- */

static void offer(struct search *s, size_t op, size_t first, struct content after)
{
    if (s->n_steps == s->cap_steps) {
        s->cap_steps = s->cap_steps ? 2 * s->cap_steps : 256;
        s->steps = realloc(s->steps, s->cap_steps * sizeof(*s->steps));
        if (!s->steps)
            abort();
    }
    s->steps[s->n_steps++] = (struct step){s->depth, op, first, after};
}

static struct content content_of(const struct search_write *write)
{
    return (struct content){write, !write->deletes};
}

/* The answered operations that may be next. */
struct window {
    size_t first, end;
    uint64_t horizon_us;
    uint64_t hlc_max; /* lowest version that one of them needs; no write may pass it */
    uint64_t urgent;  /* name of the one that sets the horizon */
};

static struct window window_from(const struct search *s, size_t first)
{
    struct window win = {first, first, UINT64_MAX, UINT64_MAX, 0};

    for (; win.end < s->n_answered && s->history->ops[win.end].call_us <= win.horizon_us;
         win.end++) {
        const struct search_op *op = &s->history->ops[win.end];
        uint64_t hlc = op->outcome == SEARCH_WROTE ? op->version.hlc : op->seen.version.hlc;

        if (s->is_taken[win.end])
            continue;
        if (hlc && hlc < win.hlc_max)
            win.hlc_max = hlc;
        if (op->answer_us < win.horizon_us) {
            win.horizon_us = op->answer_us;
            win.urgent = op->name;
        }
    }
    return win;
}

/* The step that is offered last is tried first: the lowest write, by the latest operation. */
static void offer_unanswered(struct search *s, const struct window *win, struct content c)
{
    const struct search_history *h = s->history;

    for (size_t i = h->n_writes; i-- > 0 && &h->writes[i] != c.last;) {
        const struct search_write *write = &h->writes[i];

        if (s->is_named[i] || write->version.hlc > win->hlc_max ||
            write->since_us > win->horizon_us)
            continue;
        for (size_t op = s->n_answered; op < h->n_ops; op++)
            if (s->n_fitting[op] && !s->is_taken[op] && fits(s, &h->ops[op], c, write))
                offer(s, op, win->first, content_of(write));
    }
}

static void offer_all(struct search *s, size_t first, struct content c)
{
    const struct search_op *ops = s->history->ops;
    struct window win = window_from(s, first);

    if (s->depth >= s->best_depth) {
        s->best_depth = s->depth;
        s->stuck = win.urgent;
    }
    for (size_t op = first; op < win.end; op++)
        if (!s->is_taken[op] && ops[op].outcome != SEARCH_WROTE && fits(s, &ops[op], c, NULL)) {
            offer(s, op, first, c);
            return;
        }
    offer_unanswered(s, &win, c);
    if (c.exists && c.last->expires_ms &&
        c.last->expires_ms * 1000 <= win.horizon_us + s->history->slack_us)
        offer(s, NO_OP, first, (struct content){c.last, false});
    for (size_t op = first; op < win.end; op++)
        if (!s->is_taken[op] && s->made[op] && s->made[op]->version.hlc <= win.hlc_max &&
            fits(s, &ops[op], c, s->made[op]))
            offer(s, op, first, content_of(s->made[op]));
}

static enum search_verdict explore(struct search *s, uint64_t steps_max)
{
    offer(s, NO_OP, 0, (struct content){0});
    for (uint64_t n = 0; s->n_steps > 0; n++) {
        struct step step = s->steps[--s->n_steps];

        if (n == steps_max)
            return SEARCH_OUT_OF_STEPS;
        while (s->depth > step.depth)
            toggle(s, s->path[--s->depth]);
        s->path[s->depth++] = step.op;
        toggle(s, step.op);
        while (step.first < s->n_answered && s->is_taken[step.first])
            step.first++;
        if (step.first == s->n_answered)
            return SEARCH_FOUND;
        if (is_first_visit(s, step.after))
            offer_all(s, step.first, step.after);
    }
    return SEARCH_NO_ORDER;
}

/* ---- preparing --------------------------------------------------------------------------- */

static int by_call(const void *a, const void *b)
{
    const struct search_op *x = a, *y = b;

    if ((x->outcome == SEARCH_UNKNOWN) != (y->outcome == SEARCH_UNKNOWN))
        return x->outcome == SEARCH_UNKNOWN ? 1 : -1;
    if (x->call_us != y->call_us)
        return x->call_us < y->call_us ? -1 : 1;
    return x->name < y->name ? -1 : x->name > y->name;
}

static int by_version(const void *a, const void *b)
{
    const struct search_write *x = a, *y = b;

    return version_compare(x->version, y->version);
}

static void match_writes(struct search *s)
{
    const struct search_history *h = s->history;

    for (; s->n_answered < h->n_ops && h->ops[s->n_answered].outcome != SEARCH_UNKNOWN;
         s->n_answered++) {
        const struct search_op *op = &h->ops[s->n_answered];
        const struct search_write wanted = {.version = op->version}, *write = NULL;

        if (op->outcome == SEARCH_WROTE && h->n_writes)
            write = bsearch(&wanted, h->writes, h->n_writes, sizeof(wanted), by_version);
        s->made[s->n_answered] = write;
        if (write)
            s->is_named[write - h->writes] = true;
    }
    for (size_t i = 0; i < h->n_writes; i++)
        for (size_t op = s->n_answered; !s->is_named[i] && op < h->n_ops; op++)
            s->n_fitting[op] += may_have_made(&h->ops[op], &h->writes[i]);
}

enum search_verdict search_order(struct search_history *history, uint64_t steps_max,
                                 uint64_t *ret_name)
{
    size_t n = history->n_ops;
    struct search s = {.history = history,
                       .made = zeroed(n, sizeof(const struct search_write *)),
                       .is_named = zeroed(history->n_writes, sizeof(bool)),
                       .n_fitting = zeroed(n, sizeof(uint32_t)),
                       .is_taken = zeroed(n, sizeof(bool)),
                       .path = zeroed(2 * n + 1, sizeof(size_t))};
    enum search_verdict verdict;

    if (n)
        qsort(history->ops, n, sizeof(*history->ops), by_call);
    if (history->n_writes)
        qsort(history->writes, history->n_writes, sizeof(*history->writes), by_version);
    match_writes(&s);
    verdict = explore(&s, steps_max);
    *ret_name = s.stuck;
    free(s.made);
    free(s.is_named);
    free(s.n_fitting);
    free(s.is_taken);
    free(s.path);
    free(s.steps);
    free(s.visited);
    return verdict;
}
