/* binder: see binder.h. This file runs the passes. */
#include <stdlib.h>

#include "client/sql/binder/passes.h"
#include "proto/base/c_string.h"
#include "proto/base/fnv.h"

#define TREE_BYTES_MAX (64u << 20) /* about 300,000 tokens */

static void name_columns(struct binder *b, const struct arm *arm)
{
    struct bound_statement *s = b->bound;

    s->names = binder_check(b, arena_alloc(&s->arena, arm->n_items * sizeof(*s->names)));
    s->is_stored = binder_check(b, arena_alloc(&s->arena, arm->n_items * sizeof(*s->is_stored)));
    for (const struct item *item = arm->items; item; item = item->next) {
        s->names[s->n_columns] = binder_keep(b, item->name);
        s->is_stored[s->n_columns++] = item->is_stored;
    }
}

/* A query's filters may reach any table within it, so all of them come before the groups. */
static void push_down(struct binder *b)
{
    for (const struct arm *arm = b->arms; arm; arm = arm->next_of_all)
        push_filters(b, arm);
    for (struct arm *arm = b->arms; arm; arm = arm->next_of_all) {
        if (b->options->pushdown == BINDER_PUSH_ALL)
            push_groups(b, arm);
        for (const struct source *s = arm->sources; s; s = s->next)
            native_finish_table(b, s);
    }
}

static bool is_native_before_having(struct binder *b, const struct arm *arm)
{
    struct slice head = b->lexer.text;
    size_t n_parameters = 0;
    struct lexer l;

    if (!arm->having)
        return false;
    head.len = (size_t)(arm->having_place.data - head.data);
    for (lexer_init(&l, head, NULL); l.now.kind != LEXEME_END; lexer_step(&l))
        n_parameters += lexeme_is(l.now, "?");
    return n_parameters <= b->options->n_parameters && native_parses(b, head, n_parameters);
}

/* The count is the first operand of `LIMIT n OFFSET m`, and the last of `LIMIT m, n`. */
static uint64_t limit_of(const struct expr *clause)
{
    const struct expr *limit;

    if (!clause || strstr(clause->first->before, "OFFSET"))
        return UINT64_MAX;
    limit = clause->last->before[0] == ',' ? clause->last : clause->first;
    if (limit->kind != EXPR_LITERAL || limit->value.type != DATUM_INTEGER)
        return 0;
    return limit->value.integer < 0 ? UINT64_MAX : (uint64_t)limit->value.integer;
}

static uint32_t hash_parameter(uint32_t hash, const struct quoit_value *v)
{
    char text[DECIMAL_TEXT_BYTES];
    struct datum number =
        v->kind == QUOIT_VALUE_DOUBLE ? datum_real(v->number) : datum_integer(v->integer);

    hash = fnv_hash(hash, slice_of(&(uint8_t){(uint8_t)v->kind}, 1));
    if (v->kind == QUOIT_VALUE_STRING || v->kind == QUOIT_VALUE_BIG)
        return fnv_hash(hash, slice_of(v->text, v->text_len));
    return v->kind == QUOIT_VALUE_NULL
               ? hash
               : fnv_hash(hash, slice_of(text, decimal_print(&number, text)));
}

/* Of the user's text, because SQLite's has the present value of date('now'). */
static uint32_t hash_before(const struct binder *b, struct slice place)
{
    uint32_t hash = FNV_BASIS;
    size_t n = 0;
    struct lexer l;

    for (lexer_init(&l, b->lexer.text, NULL); l.now.text.data < place.data; lexer_step(&l)) {
        hash = fnv_hash(hash, l.now.text);
        if (lexeme_is(l.now, "?") && n < b->options->n_parameters)
            hash = hash_parameter(hash, &b->options->parameters[n++]);
    }
    return hash;
}

static void note_limit(struct binder *b, struct subquery *q)
{
    struct bound_statement *s = b->bound;

    s->limit = limit_of(q->limit);
    s->has_offset = q->limit && q->limit->first != q->limit->last;
    s->sorts_to_limit = q->orders && s->limit != UINT64_MAX && !q->arms->is_grouped;
    if (s->sorts_to_limit && b->options->pushdown == BINDER_PUSH_ALL &&
        b->options->target_offset == 0)
        push_order(b, q);
    if (q->limit && b->options->is_listing)
        s->hash = hash_before(b, q->limit->place);
}

static void run_passes(struct binder *b)
{
    struct slice text = b->lexer.text;

    if (text.len > BINDER_TEXT_BYTES_MAX)
        binder_fail(b, (struct slice){0}, "a statement has at most %u MiB",
                    BINDER_TEXT_BYTES_MAX >> 20);
    if (text.len > 0 && memchr(text.data, 0, text.len))
        binder_fail(b, (struct slice){0}, "a statement cannot hold a zero byte: use a parameter");
    b->is_native = native_parses(b, text, b->options->n_parameters);
    b->top = parse_statement(b);
    b->begins_natively = b->is_native || is_native_before_having(b, b->top->arms);
    if (b->options->target_offset > 0)
        assigned_keep_booleans(b, b->top);
    resolve_query(b, b->top);
    for (struct item *item = b->top->arms->items; item && b->options->target_offset > 0;
         item = item->next)
        assigned_keep_elements(b, item->expr);
    for (const struct arm *arm = b->arms; arm; arm = arm->next_of_all) {
        for (const struct source *s = arm->sources; s; s = s->next)
            native_add_guesses(b, s);
    }
    if (b->options->pushdown != BINDER_PUSH_NOTHING)
        push_down(b);
    note_limit(b, b->top);
    if (!b->options->is_shallow) {
        checks_place(b);
        index_joins(b);
    }
    b->bound->n_places = 0; /* those of folded constants */
    emit_query(b, b->top);
    b->bound->sql = binder_keep(b, buf_slice(&b->out));
    name_columns(b, b->top->arms);
}

static int try_passes(struct binder *b)
{
    if (setjmp(b->failure) == 0)
        run_passes(b);
    return b->code;
}

int binder_bind(struct bound_statement *s, struct slice text, const struct binder_options *options,
                struct quoit_mistake *mistake)
{
    struct binder *b = calloc(1, sizeof(*b));
    int e;

    *s = (struct bound_statement){0};
    arena_init(&s->arena, SIZE_MAX);
    if (!b) {
        *mistake = (struct quoit_mistake){.size = mistake->size};
        c_string_append(mistake->text, sizeof(mistake->text), "%s", err_text(-ERR_NO_MEMORY));
        return -ERR_NO_MEMORY;
    }
    b->options = options;
    b->bound = s;
    arena_init(&b->arena, TREE_BYTES_MAX);
    lexer_init(&b->lexer, text, mistake);
    e = try_passes(b);
    arena_deinit(&b->arena);
    buf_deinit(&b->out);
    free(b);
    return e;
}

void bound_deinit(struct bound_statement *s)
{
    for (size_t i = 0; i < s->n_tests; i++)
        statement_deinit(s->tests[i]);
    free(s->tests);
    free(s->places);
    free(s->checks);
    free(s->probes);
    arena_deinit(&s->arena);
    *s = (struct bound_statement){0};
}

int bound_test(const struct bound_statement *s, size_t test, const struct datum *value)
{
    enum truth truth = program_truth(&s->tests[test]->program, value, NULL);

    return truth == TRUTH_UNKNOWN ? -1 : truth == TRUTH_TRUE;
}

void bound_locate(const struct bound_statement *s, size_t sql_offset, struct quoit_mistake *mistake)
{
    for (size_t i = 0; i < s->n_places; i++) {
        if (s->places[i].sql_offset == sql_offset) {
            mistake->has_place = true;
            mistake->offset = s->places[i].offset;
            mistake->len = s->places[i].len;
        }
    }
}
