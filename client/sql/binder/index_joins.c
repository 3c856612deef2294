/* index_joins: lets SQLite index what a join computes of a source. See passes.h.
 *
 *     FROM a JOIN b ON lower(a.m) = lower(b.m)
 *     FROM t0 AS s0 JOIN (SELECT *, lower(s1.c2) AS e FROM t1 AS s1) AS s1 ON lower(s0.c2) = s1.e
 *
 * Tables and SQLite find rows only by a column. Without one, each row would meet every other.
 * It still does in a RIGHT or FULL JOIN, for which SQLite builds no index.
 */
#include "client/sql/binder/passes.h"

/* The sources that an expression names, in relation to one of them. */
enum named {
    NAMES_OWN = 1,
    NAMES_EARLIER = 2, /* also those of outer queries */
    NAMES_OTHER = 4    /* or it is not the same each time that it is computed */
};

static unsigned named_by(const struct expr *e, const struct source *s)
{
    unsigned named = 0;

    if (e->kind == EXPR_COLUMN)
        return e->source == s                                      ? NAMES_OWN
               : e->source->arm != s->arm || e->source->id < s->id ? NAMES_EARLIER
                                                                   : NAMES_OTHER;
    if (e->query || e->kind == EXPR_ALIAS || e->kind == EXPR_COLLATE || e->kind == EXPR_OPAQUE ||
        expr_calls(e, "RANDOM RANDOMBLOB"))
        return NAMES_OTHER;
    for (const struct expr *x = e->first; x; x = x->next)
        named |= x->kind == EXPR_KEY ? NAMES_OTHER : named_by(x, s);
    return named;
}

bool index_joins_is_guard(const struct expr *e, const struct source *s)
{
    return !e->is_pushed && named_by(e, s) == NAMES_OWN;
}

/* SQLite puts a subquery's computed items in the place of its columns. */
static bool is_bare(const struct expr *e)
{
    if (e->kind == EXPR_KEY)
        return e->first->kind == EXPR_COLUMN;
    return e->kind == EXPR_COLUMN && (e->field || e->item->is_field);
}

/* The join can begin with its second source instead, and look up the first. */
static bool can_swap(const struct source *s, const struct expr *other)
{
    const struct source *first = s->arm->sources;

    return s == first->next && s->join == JOIN_INNER && !s->is_cross && is_bare(other) &&
           (other->kind == EXPR_KEY ? other->first : other)->source == first;
}

/* SQLite 3.40 misses rows in an index under RTRIM. */
static struct expr *uncollated(struct expr *e)
{
    return e->kind == EXPR_COLLATE && !strstr(e->after, "RTRIM") ? e->first : e;
}

/* Fills the source's `indexed` from an equality of the condition. True: the source needs none. */
static bool search(struct binder *b, struct source *s, struct expr *condition, struct expr *e)
{
    bool is_served = false;

    binder_step(b);
    for (struct expr *x = e->first; x && e->kind == EXPR_AND; x = x->next)
        is_served |= search(b, s, condition, x);
    if (e->kind != EXPR_COMPARE || strcmp(e->last->before, " = ") != 0)
        return is_served;
    for (struct expr *x = e->first; x; x = x->next) {
        struct expr *own = uncollated(x), *other = uncollated(x->next ? x->next : e->first);
        bool is_binary = e->first->kind != EXPR_COLLATE && e->last->kind != EXPR_COLLATE;

        if (named_by(own, s) != NAMES_OWN || named_by(other, s) != NAMES_EARLIER)
            continue;
        if (is_binary && (is_bare(own) || can_swap(s, other)))
            return true;
        if (!s->indexed.operand && !expr_has_collation(b, own) && !expr_has_collation(b, other))
            s->indexed = (struct indexed){own, other, condition};
    }
    return false;
}

/* A condition that sees NULLs in the source's place has to compute the operand itself. */
static void index_source(struct binder *b, struct source *s)
{
    struct expr *where = s->arm->where;
    bool is_served = where && !push_is_nullable(s, NULL) && search(b, s, where, where);

    for (const struct source *at = s; at; at = at->next)
        is_served |= at->on && !push_is_nullable(s, at) && search(b, s, at->on, at->on);
    if (is_served)
        s->indexed = (struct indexed){0};
    if (s->indexed.operand)
        s->indexed.operand->indexed_by = s;
}

void index_joins(struct binder *b)
{
    for (const struct arm *arm = b->arms; arm; arm = arm->next_of_all) {
        for (struct source *s = arm->sources; s; s = s->next) {
            if (!s->function && !s->is_recursion && !(s->join & JOIN_RIGHT))
                index_source(b, s);
        }
    }
}
