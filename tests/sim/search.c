/* search: depth first through the orders of a history. See search.h.
 *
 * A *unit* is a lone operation or a transaction. A step takes one unit into the order; values that
 * it meets may expire just before. A unit may be next if it was called before the horizon: the
 * first answer among those that are not taken yet. One that changes nothing and fits is taken
 * without trying others, which loses no order. No key goes past a write whose version is in an
 * answer that is not taken yet. Each pair of taken units and contents of the keys is visited once.
 */
#include "tests/sim/search.h"

#include <stdlib.h>

/* What a key holds. */
struct content {
    const struct search_write *last; /* NULL: nothing was written yet */
    bool exists;
};

/* Operations that take effect together, sorted by key. */
struct unit {
    const struct search_op *ops, *end;
    uint32_t n_fitting; /* unanswered: the most writes of one key that it may have made */
    bool is_wanted;     /* unanswered: an answer shows one of those writes */
    bool is_taken;
};

struct step {
    size_t depth;
    struct unit *unit;
    size_t first; /* all answered units before this one are taken */
    bool writes;
    uint32_t n_changes;
    struct change {
        uint32_t key;
        struct content content; /* on the path: the one that it has replaced */
    } changes[SEARCH_KEYS_MAX];
};

struct search {
    const struct search_history *history;
    struct unit *units;
    size_t n_units, n_answered; /* the answered ones come first */
    struct content *contents;   /* by key */
    size_t *first_write;        /* by key, and one more */
    bool *is_named;             /* by write: an answer says who has made it */
    int *n_needs;               /* by write: answers that show it, and are not taken */
    uint64_t hash;              /* of the taken units and the contents */
    struct step *path;          /* the order */
    size_t depth;
    struct step *steps; /* still to be tried */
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
    if (op->condition == IF_AT_LEAST)
        return (c.exists ? c.last->value.number : 0) >= op->if_value.number;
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
    if (op->condition == IF_AT_LEAST && c.exists && c.last->value.is_text)
        return SEARCH_NOT_NUMBER;
    if (op->kind >= UPDATE_GET || !holds(op, c))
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

static bool keeps_moment(const struct search_op *op, struct content c)
{
    return c.exists && (op->keeps_life || (op->kind == UPDATE_ADD && !wire_life_is_set(&op->life)));
}

static bool has_right_moment(const struct search *s, const struct search_op *op, struct content c,
                             const struct search_write *write)
{
    uint64_t moment_us = write->expires_ms * 1000, ttl_us = op->life.ttl_ms * 1000;
    uint64_t slack_us = s->history->slack_us;

    if (keeps_moment(op, c))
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
    if (seen->missed >> (search_is_document(c.last->value) ? c.last->value.number % 64 : 0) & 1)
        return false;
    return (version_is_none(seen->version) ||
            version_compare(seen->version, c.last->version) == 0) &&
           (!seen->has_value || is_same(seen->value, c.last->value)) &&
           (!seen->has_moment || seen->expires_ms == c.last->expires_ms);
}

static bool is_told(const struct search_op *op, const struct search_write *write)
{
    return op->outcome == SEARCH_WROTE && version_compare(op->version, write->version) == 0;
}

/* The part of `fits` that needs no content. */
static bool may_have_made(const struct search_op *op, const struct search_write *write)
{
    if (op->kind >= UPDATE_GET || op->request_id != write->request_id ||
        op->call_us > write->since_us)
        return false;
    return op->group || (write->deletes == (op->kind == UPDATE_DELETE) &&
                         (op->kind != UPDATE_PUT || is_same(op->value, write->value)));
}

/* True if the operation can meet this content, and make that write; NULL: none. */
static bool fits(const struct search *s, const struct search_op *op, struct content c,
                 const struct search_write *write)
{
    struct search_value value;
    enum search_outcome outcome = outcome_of(op, c, &value);

    if (!has_seen(&op->seen, c))
        return false;
    if (!write)
        return outcome != SEARCH_WROTE && outcome == op->outcome;
    return outcome == SEARCH_WROTE && may_have_made(op, write) &&
           (op->outcome == SEARCH_UNKNOWN || is_told(op, write)) &&
           (write->deletes || (is_same(value, write->value) && has_right_moment(s, op, c, write)));
}

/* ---- the items of one key ---------------------------------------------------------------- */

static bool refuses(const struct search_op *op)
{
    return op->outcome == SEARCH_REFUSED || op->outcome == SEARCH_NOT_NUMBER ||
           op->outcome == SEARCH_OVERFLOW;
}

/* True if the item can meet this content. *ret_writes: it changes it, to *ret_value. */
static bool item_fits(const struct search_op *op, struct content c, bool *ret_writes,
                      struct search_value *ret_value)
{
    enum search_outcome outcome = outcome_of(op, c, ret_value);

    if (outcome == SEARCH_UNCHANGED && (!holds(op, c) || op->kind == UPDATE_EXPIRE))
        outcome = SEARCH_REFUSED;
    *ret_writes = outcome == SEARCH_WROTE;
    if (op->outcome == SEARCH_UNKNOWN || op->outcome == SEARCH_MET)
        return outcome == SEARCH_WROTE || outcome == SEARCH_UNCHANGED;
    return outcome == op->outcome && has_seen(&op->seen, c) &&
           (!*ret_writes || op->kind != UPDATE_ADD || ret_value->number == op->sum);
}

/* As `fits`, for the items from `op` to `end`. */
static bool items_fit(const struct search *s, const struct search_op *op,
                      const struct search_op *end, struct content c,
                      const struct search_write *write)
{
    const struct search_op *writer = NULL, *timer = NULL; /* the last; the last to set a moment */
    struct search_write own = c.last ? *c.last : (struct search_write){0};
    bool existed = c.exists, writes;

    for (struct search_value value; op < end; op++) {
        if (writer)
            own.version = write ? write->version : op->seen.version;
        if (!item_fits(op, c, &writes, &value) ||
            (write && op->outcome == SEARCH_WROTE && !is_told(op, write)))
            return false;
        if (!writes)
            continue;
        writer = op;
        timer = keeps_moment(op, c) ? timer : op;
        own.value = value;
        c = (struct content){&own, op->kind != UPDATE_DELETE};
    }
    if (!writer || refuses(end - 1) || (!existed && !c.exists))
        return !write;
    if (!write || !may_have_made(writer, write) || write->deletes == c.exists)
        return false;
    return !c.exists || (is_same(own.value, write->value) &&
                         (timer ? has_right_moment(s, timer, (struct content){0}, write)
                                : write->expires_ms == own.expires_ms));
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

static bool is_first_visit(struct search *s)
{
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
    return insert(s->visited, s->cap_visited, s->hash | 1);
}

static uint64_t hash_of(const struct search *s, struct content c)
{
    return c.last ? scramble(~(2 * (uint64_t)(c.last - s->history->writes) + c.exists)) : 0;
}

/* ---- steps ------------------------------------------------------------------------------- */

static int by_version(const void *a, const void *b)
{
    const struct search_write *x = a, *y = b;

    return x->key != y->key ? (x->key < y->key ? -1 : 1) : version_compare(x->version, y->version);
}

/* The write whose version the operation's answer shows, or NULL. */
static const struct search_write *shown_by(const struct search *s, const struct search_op *op)
{
    const struct search_history *h = s->history;
    const struct search_write wanted = {
        .key = op->key, .version = op->outcome == SEARCH_WROTE ? op->version : op->seen.version};

    if (version_is_none(wanted.version) || h->n_writes == 0)
        return NULL;
    return bsearch(&wanted, h->writes, h->n_writes, sizeof(wanted), by_version);
}

static void count_needs(struct search *s, const struct unit *u, int by)
{
    for (const struct search_op *op = u->ops; op < u->end; op++) {
        const struct search_write *write = shown_by(s, op);

        if (write)
            s->n_needs[write - s->history->writes] += by;
    }
}

static bool is_needed(const struct search *s, const struct search_write *write)
{
    return write && s->n_needs[write - s->history->writes] > 0;
}

static bool is_answered(const struct unit *u)
{
    return u->ops->outcome != SEARCH_UNKNOWN;
}

/* Takes the step, or takes it back. An unanswered unit with one possible write of each key stays
 * out of the hash: once the contents have passed those, it makes no difference whether it was
 * taken. */
static void toggle(struct search *s, struct step *step)
{
    struct unit *u = step->unit;

    u->is_taken = !u->is_taken;
    count_needs(s, u, u->is_taken ? -1 : 1);
    if (is_answered(u) || u->n_fitting > 1)
        s->hash ^= scramble((uint64_t)(u - s->units));
    for (struct change *c = step->changes; c < step->changes + step->n_changes; c++) {
        struct content was = s->contents[c->key];

        s->hash ^= hash_of(s, was) ^ hash_of(s, c->content);
        s->contents[c->key] = c->content;
        c->content = was;
    }
}

static void push(struct search *s, struct step step)
{
    if (s->n_steps == s->cap_steps) {
        s->cap_steps = s->cap_steps ? 2 * s->cap_steps : 256;
        s->steps = realloc(s->steps, s->cap_steps * sizeof(*s->steps));
        if (!s->steps)
            abort();
    }
    s->steps[s->n_steps++] = step;
}

/* The answered units that may be next. */
struct window {
    size_t first, end;
    uint64_t horizon_us;
    const struct unit *urgent; /* the one that sets the horizon */
};

static struct window window_from(const struct search *s, size_t first)
{
    struct window win = {first, first, UINT64_MAX, &s->units[first]};

    for (; win.end < s->n_answered && s->units[win.end].ops->call_us <= win.horizon_us; win.end++) {
        const struct unit *u = &s->units[win.end];

        if (!u->is_taken && u->ops->answer_us < win.horizon_us) {
            win.horizon_us = u->ops->answer_us;
            win.urgent = u;
        }
    }
    return win;
}

/* The operations of a unit on one key, and the steps that the keys before it allow. */
struct part {
    const struct search_op *ops, *end;
    bool is_last;
    size_t first_step, end_step;
};

/* If the part can meet that content and make that write, it goes on with each of those steps. */
static void extend(struct search *s, const struct part *p, struct content c,
                   const struct search_write *write)
{
    if (!(p->ops->group ? items_fit(s, p->ops, p->end, c, write) : fits(s, p->ops, c, write)))
        return;
    if (write)
        c = (struct content){write, !write->deletes};
    for (size_t i = p->first_step; i < p->end_step; i++) {
        struct step step = s->steps[i];

        if (write || c.exists != s->contents[p->ops->key].exists)
            step.changes[step.n_changes++] = (struct change){p->ops->key, c};
        step.writes |= write != NULL;
        if (step.writes || !p->is_last || p->ops->outcome != SEARCH_UNKNOWN) /* else: as never */
            push(s, step);
    }
}

static void extend_by_all(struct search *s, const struct part *p, struct content c,
                          uint64_t horizon_us)
{
    const struct search_write *writes = s->history->writes;
    size_t i = c.last ? (size_t)(c.last - writes) + 1 : s->first_write[p->ops->key];
    bool is_unknown = p->ops->outcome == SEARCH_UNKNOWN;

    for (bool is_barred = is_needed(s, c.last); !is_barred && i < s->first_write[p->ops->key + 1];
         i++) {
        if ((!c.last || c.last->version.hlc < writes[i].version.hlc) &&
            (!is_unknown || (!s->is_named[i] && writes[i].since_us <= horizon_us)))
            extend(s, p, c, &writes[i]);
        is_barred = is_needed(s, &writes[i]);
    }
    extend(s, p, c, NULL);
}

static void offer_part(struct search *s, const struct part *p, uint64_t horizon_us)
{
    struct content c = s->contents[p->ops->key];
    uint64_t moment_us = c.exists ? c.last->expires_ms * 1000 : 0, slack_us = s->history->slack_us;

    if (moment_us && moment_us <= horizon_us + slack_us && !is_needed(s, c.last))
        extend_by_all(s, p, (struct content){c.last, false}, horizon_us);
    if (!moment_us || p->ops->call_us <= moment_us + slack_us)
        extend_by_all(s, p, c, horizon_us);
}

/* Offers each way in which the unit can be next. The last one has the fewest changes. */
static void offer(struct search *s, struct unit *u, const struct window *win)
{
    struct part p = {.end = u->ops, .first_step = s->n_steps};

    push(s, (struct step){.depth = s->depth, .unit = u, .first = win->first});
    count_needs(s, u, -1);
    while (p.end < u->end && s->n_steps > p.first_step) {
        for (p.ops = p.end; p.end < u->end && p.end->key == p.ops->key;)
            p.end++;
        p.is_last = p.end == u->end;
        p.end_step = s->n_steps;
        offer_part(s, &p, win->horizon_us);
        memmove(s->steps + p.first_step, s->steps + p.end_step,
                (s->n_steps - p.end_step) * sizeof(*s->steps));
        s->n_steps -= p.end_step - p.first_step;
    }
    count_needs(s, u, 1);
}

static bool only_reads(const struct unit *u)
{
    const struct search_op *op = u->ops;

    while (op < u->end && op->outcome == SEARCH_UNCHANGED)
        op++;
    return op == u->end || refuses(u->end - 1);
}

static void offer_unanswered(struct search *s, const struct window *win, bool is_wanted)
{
    for (struct unit *u = s->units + s->n_answered;
         u < s->units + s->n_units && u->ops->call_us <= win->horizon_us; u++)
        if (u->n_fitting && !u->is_taken && u->is_wanted == is_wanted)
            offer(s, u, win);
}

/* The name of the urgent unit, or of a later one that still needs what it would replace. */
static uint64_t blame(const struct search *s, const struct window *win)
{
    for (const struct search_op *op = win->urgent->ops; op < win->urgent->end; op++) {
        const struct search_write *last = s->contents[op->key].last;

        if (op->outcome != SEARCH_WROTE || !is_needed(s, last))
            continue;
        for (size_t i = win->end; i < s->n_answered; i++)
            for (const struct search_op *other = s->units[i].ops; other < s->units[i].end; other++)
                if (other->key == op->key && shown_by(s, other) == last)
                    return other->name;
    }
    return win->urgent->ops->name;
}

/* The step that is offered last is tried first. */
static void offer_all(struct search *s, size_t first)
{
    struct window win = window_from(s, first);
    size_t n_before = s->n_steps;

    if (s->depth >= s->best_depth) {
        s->best_depth = s->depth;
        s->stuck = blame(s, &win);
    }
    for (struct unit *u = s->units + first; u < s->units + win.end; u++) {
        if (!u->is_taken && only_reads(u))
            offer(s, u, &win);
        if (s->n_steps > n_before && s->steps[s->n_steps - 1].n_changes == 0) {
            s->steps[n_before] = s->steps[s->n_steps - 1];
            s->n_steps = n_before + 1;
            return;
        }
    }
    offer_unanswered(s, &win, false);
    for (size_t i = win.end; i-- > first;)
        if (!s->units[i].is_taken && !only_reads(&s->units[i]))
            offer(s, &s->units[i], &win);
    offer_unanswered(s, &win, true);
}

static enum search_verdict explore(struct search *s, uint64_t steps_max)
{
    if (s->n_answered == 0)
        return SEARCH_FOUND;
    offer_all(s, 0);
    for (uint64_t n = 0; s->n_steps > 0; n++) {
        struct step step = s->steps[--s->n_steps];

        if (n == steps_max)
            return SEARCH_OUT_OF_STEPS;
        while (s->depth > step.depth)
            toggle(s, &s->path[--s->depth]);
        toggle(s, &step);
        s->path[s->depth++] = step;
        while (step.first < s->n_answered && s->units[step.first].is_taken)
            step.first++;
        if (step.first == s->n_answered)
            return SEARCH_FOUND;
        if (is_first_visit(s))
            offer_all(s, step.first);
    }
    return SEARCH_NO_ORDER;
}

/* ---- preparing --------------------------------------------------------------------------- */

static int by_call(const void *a, const void *b)
{
    const struct search_op *x = a, *y = b;
    const uint64_t pairs[][2] = {{x->outcome == SEARCH_UNKNOWN, y->outcome == SEARCH_UNKNOWN},
                                 {x->call_us, y->call_us},
                                 {x->name, y->name},
                                 {x->group, y->group},
                                 {x->key, y->key},
                                 {x->place, y->place}};

    for (size_t i = 0; i < sizeof(pairs) / sizeof(pairs[0]); i++)
        if (pairs[i][0] != pairs[i][1])
            return pairs[i][0] < pairs[i][1] ? -1 : 1;
    return 0;
}

static void match_writes(struct search *s, struct unit *u)
{
    const struct search_write *writes = s->history->writes;

    for (const struct search_op *op = u->ops; op < u->end; op++) {
        const struct search_write *made = op->outcome == SEARCH_WROTE ? shown_by(s, op) : NULL;
        uint32_t n = 0;

        if (made)
            s->is_named[made - writes] = true;
        for (size_t i = s->first_write[op->key]; !is_answered(u) && i < s->first_write[op->key + 1];
             i++)
            if (!s->is_named[i] && may_have_made(op, &writes[i])) {
                u->is_wanted |= op->request_id && is_needed(s, &writes[i]);
                n++;
            }
        u->n_fitting = n > u->n_fitting ? n : u->n_fitting;
    }
}

static void find_units(struct search *s)
{
    const struct search_history *h = s->history;

    for (size_t i = 0; i < h->n_ops;) {
        const struct search_op *op = &h->ops[i++];
        struct unit *u = &s->units[s->n_units++];

        while (i < h->n_ops && op->group && h->ops[i].group == op->group &&
               h->ops[i].name == op->name)
            i++;
        *u = (struct unit){.ops = op, .end = h->ops + i};
        s->n_answered += is_answered(u);
        count_needs(s, u, 1);
    }
    for (size_t i = 0; i < s->n_units; i++)
        match_writes(s, &s->units[i]);
}

static void find_keys(struct search *s)
{
    const struct search_history *h = s->history;
    size_t n_keys = 0, i = 0;

    for (size_t op = 0; op < h->n_ops; op++)
        n_keys = h->ops[op].key >= n_keys ? h->ops[op].key + 1 : n_keys;
    s->contents = zeroed(n_keys, sizeof(*s->contents));
    s->first_write = zeroed(n_keys + 1, sizeof(*s->first_write));
    for (size_t key = 0; key <= n_keys; key++) {
        while (i < h->n_writes && h->writes[i].key < key)
            i++;
        s->first_write[key] = i;
    }
}

enum search_verdict search_order(struct search_history *history, uint64_t steps_max,
                                 uint64_t *ret_name)
{
    size_t n = history->n_ops;
    struct search s = {.history = history,
                       .units = zeroed(n, sizeof(struct unit)),
                       .is_named = zeroed(history->n_writes, sizeof(bool)),
                       .n_needs = zeroed(history->n_writes, sizeof(int)),
                       .path = zeroed(n, sizeof(struct step))};
    enum search_verdict verdict;

    if (n)
        qsort(history->ops, n, sizeof(*history->ops), by_call);
    if (history->n_writes)
        qsort(history->writes, history->n_writes, sizeof(*history->writes), by_version);
    find_keys(&s);
    find_units(&s);
    verdict = explore(&s, steps_max);
    *ret_name = s.stuck;
    free(s.units);
    free(s.contents);
    free(s.first_write);
    free(s.is_named);
    free(s.n_needs);
    free(s.path);
    free(s.steps);
    free(s.visited);
    return verdict;
}
