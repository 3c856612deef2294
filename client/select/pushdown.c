/* pushdown: see pushdown.h. */
#include "client/select/pushdown.h"

#include <stdlib.h>

#include "proto/base/err.h"
#include "proto/query/program_build.h"
#include "proto/query/row_codec.h"

struct writer {
    struct program_builder builder;
    struct datum constants[PROGRAM_CONSTANTS_MAX];
    bool rounds;
};

static bool is_long(const struct program *p, size_t instruction)
{
    return p->lists && p->lists[instruction].n > 0;
}

static bool needs_whole_value(const struct program *p)
{
    bool needs = p->n_items == 0;

    for (size_t i = 0; i < p->n_items; i++)
        needs |= p->items[i].kind == ITEM_STORED;
    for (size_t i = 0; i < p->n_paths; i++)
        needs |= slice_equal(p->paths[i], path_of_root(PATH_VALUE));
    return needs;
}

struct pushdown pushdown_choose(const struct program *p, const struct program_instruction *keys,
                                bool may_repeat, uint32_t level)
{
    struct pushdown d = {.program = p, .keys = keys && keys->n_constants > 1 ? keys : NULL};

    for (size_t i = 0; i < p->n_instructions; i++)
        d.filters |= is_long(p, i) && &p->instructions[i] != d.keys;
    if (may_repeat && program_folds(p))
        d.output = PUSHDOWN_RECORDS;
    else if (d.filters || level < program_level(p->bytes))
        d.output = needs_whole_value(p) ? PUSHDOWN_RECORDS : PUSHDOWN_FIELDS;
    return d;
}

/* ---- the nodes' program -------------------------------------------------------------------- */

/* A bit for each test below an odd number of NOTs. The stack has the tests of each part so far. */
static uint64_t negated_tests(const struct program *p)
{
    uint64_t stack[PROGRAM_INSTRUCTIONS_MAX + 1] = {0}, negated = 0;
    size_t top = 0;

    for (size_t i = 0; i < p->n_instructions; i++) {
        if (p->instructions[i].op < PROGRAM_AND) {
            stack[++top] = 1ull << i;
        } else if (p->instructions[i].op == PROGRAM_NOT) {
            negated ^= stack[top];
        } else if (top > 0) {
            top--;
            stack[top] |= stack[top + 1];
        }
    }
    return negated;
}

/* Of the writer's first n constants. */
static void add_test(struct writer *w, enum program_op op, struct slice path, size_t n)
{
    for (size_t i = 0; w->rounds && i < n; i++)
        w->constants[i] = datum_rounded(&w->constants[i]);
    program_build_test(&w->builder, op, path, w->constants, n);
}

static void add_weaker_test(struct writer *w, struct slice path, const struct program_list *list,
                            bool is_negated)
{
    w->constants[0] = list->values[list->values[0].type == DATUM_NULL];
    w->constants[1] = list->values[list->n - 1];
    if (!is_negated && datum_class(&w->constants[0]) == datum_class(&w->constants[1])) {
        add_test(w, PROGRAM_BETWEEN, path, 2);
        return;
    }
    add_test(w, PROGRAM_IS_NULL, path, 0);
    if (!is_negated)
        program_build_logic(&w->builder, PROGRAM_NOT);
}

static void add_condition(struct writer *w, const struct pushdown *d)
{
    const struct program *p = d->program;
    uint64_t negated = negated_tests(p);

    for (size_t i = 0; i < p->n_instructions; i++) {
        const struct program_instruction *in = &p->instructions[i];

        if (in->op >= PROGRAM_AND) {
            program_build_logic(&w->builder, in->op);
        } else if (in == d->keys) {
            w->constants[0] = datum_string(slice_str(""));
            add_test(w, PROGRAM_GE, p->paths[in->path], 1);
        } else if (is_long(p, i)) {
            add_weaker_test(w, p->paths[in->path], &p->lists[i], negated >> i & 1);
        } else {
            for (size_t k = 0; k < in->n_constants; k++)
                w->constants[k] = program_constant(p, in, k);
            add_test(w, in->op, p->paths[in->path], in->n_constants);
        }
    }
}

static void begin(struct program_builder *b, const struct pushdown *d)
{
    const struct program *p = d->program;

    program_build_like(b, p, d->output == PUSHDOWN_RESULT);
    for (size_t i = 0; d->output == PUSHDOWN_FIELDS && i < p->n_paths; i++)
        program_build_item(b, ITEM_PATH, p->paths[i]);
}

int pushdown_write(const struct pushdown *d, bool rounds, struct arena *arena, struct slice *ret)
{
    struct writer *w = malloc(sizeof(*w));
    int e;

    if (!w)
        return -ERR_NO_MEMORY;
    w->rounds = rounds;
    begin(&w->builder, d);
    add_condition(w, d);
    if (w->builder.why && d->filters) /* the weaker tests do not fit, so nodes send everything */
        begin(&w->builder, d);
    e = program_build_keep(&w->builder, arena, ret);
    free(w);
    return e;
}

/* ---- the client's part --------------------------------------------------------------------- */

int pushdown_read(const struct pushdown *d, const struct key *key, struct slice sent,
                  struct wire_tally *tally, struct datum ret[LIMIT_PROGRAM_PATHS])
{
    const struct program *p = d->program;

    if (d->output == PUSHDOWN_RECORDS)
        program_find(p, p->tested_paths | p->shown_paths, key, sent, ret);
    else if (!row_unpack(sent, p->n_paths, ret))
        return -ERR_BAD_REQUEST;
    return program_truth(p, ret, tally) == TRUTH_TRUE || !d->filters;
}
