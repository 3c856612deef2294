/* expr: builds expressions, and answers questions about them. See passes.h. */
#include "client/sql/binder/passes.h"

struct expr *expr_new(struct binder *b, enum expr_kind kind, struct slice place)
{
    struct expr *e = binder_alloc(b, sizeof(*e));

    e->kind = kind;
    e->place = place;
    e->before = e->after = "";
    return e;
}

struct expr *expr_add(struct expr *e, const char *before, struct expr *operand)
{
    operand->before = before;
    operand->next = NULL;
    *(e->last ? &e->last->next : &e->first) = operand;
    e->last = operand;
    return e;
}

size_t expr_count(const struct expr *e)
{
    size_t n = 0;

    for (const struct expr *x = e->first; x; x = x->next)
        n++;
    return n;
}

struct expr *expr_unaliased(struct expr *e)
{
    return e->kind == EXPR_ALIAS ? e->item->expr : e;
}

bool expr_word_is_among(struct slice word, const char *words)
{
    return lexeme_is_among((struct lexeme){.kind = LEXEME_PATH, .text = word}, words);
}

bool expr_calls(const struct expr *e, const char *names)
{
    return e->kind == EXPR_CALL && expr_word_is_among(e->word, names);
}

bool expr_is_field(struct expr *e)
{
    e = expr_unaliased(e);
    return e->kind == EXPR_COLUMN && (e->field || (e->item->is_field && !e->source->is_recursion));
}

bool expr_is_key(struct expr *e)
{
    e = expr_unaliased(e);
    return e->kind == EXPR_COLUMN &&
           (e->field ? slice_equal(e->field->path, path_of_root(PATH_KEY)) : e->item->is_key);
}

bool expr_is_element(const struct expr *e)
{
    return e->kind == EXPR_COLUMN && e->source->function &&
           expr_word_is_among(e->item->name, "VALUE ATOM");
}

bool expr_is_extraction(const struct expr *e)
{
    return e->kind == EXPR_ARROW ? strstr(e->last->before, ">>") != NULL
                                 : expr_calls(e, "JSON_EXTRACT") && expr_count(e) == 2;
}

bool expr_is_operator(const struct expr *e, const char *signs)
{
    struct slice sign = slice_str(e->kind == EXPR_OTHER && e->last ? e->last->before : "");

    if (slice_equal(sign, slice_str("+ "))) /* a leading plus converts nothing */
        return false;
    (void)slice_take_text(&sign, " ");
    sign.len -= sign.len > 0;
    for (const char *at = signs; sign.len > 0 && *at; at += *at == ' ') {
        size_t len = strcspn(at, " ");

        if (slice_equal(slice_of(at, len), sign))
            return true;
        at += len;
    }
    return false;
}

bool expr_is_truth(const struct expr *e)
{
    struct slice sign = slice_str(e->last ? e->last->before : "");

    return e->kind >= EXPR_AND || slice_begins(sign, slice_str("EXISTS")) ||
           slice_begins(sign, slice_str(" IS ")) || (e->last && strstr(e->last->before, " GLOB "));
}

bool expr_is_constant(const struct expr *e)
{
    if (e->kind == EXPR_CALL
            ? e->is_aggregate || e->is_window || expr_calls(e, "RANDOM RANDOMBLOB ZEROBLOB")
            : e->kind != EXPR_LITERAL && e->kind != EXPR_OTHER && e->kind != EXPR_ARROW &&
                  e->kind < EXPR_AND)
        return false;
    for (const struct expr *x = e->first; x; x = x->next) {
        if (!expr_is_constant(x))
            return false;
    }
    return strcmp(e->after, " AS BLOB)") != 0;
}

bool expr_has_collation(struct binder *b, struct expr *e)
{
    bool found;

    e = expr_unaliased(e);
    binder_enter(b, e->place);
    found = e->kind == EXPR_COLLATE ||
            (e->kind == EXPR_COLUMN && e->source->query && expr_has_collation(b, e->item->expr));
    for (struct expr *x = e->first; x && !found && e->kind < EXPR_AND; x = x->next)
        found = expr_has_collation(b, x);
    binder_leave(b);
    return found;
}

bool expr_equal(struct binder *b, struct expr *x, struct expr *y)
{
    if (!x || !y)
        return x == y;
    binder_step(b);
    x = expr_unaliased(x);
    y = expr_unaliased(y);
    if (x->kind != y->kind || x->is_distinct != y->is_distinct || strcmp(x->after, y->after) != 0)
        return false;
    if (x->kind == EXPR_COLUMN)
        return x->source == y->source && x->item == y->item &&
               (x->item || slice_equal(x->field->path, y->field->path));
    if (x->kind == EXPR_LITERAL)
        return x->value.type == y->value.type && datum_compare(&x->value, &y->value) == 0;
    if (x->query)
        return slice_equal(x->place, y->place);
    if (x->kind == EXPR_CALL &&
        (!slice_equal(x->word, y->word) || !expr_equal(b, x->suffix, y->suffix)))
        return false;
    for (x = x->first, y = y->first; x && y; x = x->next, y = y->next) {
        if (strcmp(x->before, y->before) != 0 || !expr_equal(b, x, y))
            return false;
    }
    return x == y;
}

struct item *expr_arm_item(const struct arm *arm, size_t index)
{
    struct item *item = arm->items;

    while (item->index != index)
        item = item->next;
    return item;
}
