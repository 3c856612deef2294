/* program: judges and projects records; see program.h.
 *
 * Truths are ordered, false < unknown < true. AND is then the lower of two, OR the higher, and NOT
 * the mirror image.
 */
#include "proto/query/program.h"

#include "proto/query/row.h"
#include "proto/wire.h"

enum truth {
    IS_FALSE,
    IS_UNKNOWN,
    IS_TRUE
};

static enum truth truth_of(bool is_true)
{
    return is_true ? IS_TRUE : IS_FALSE;
}

static enum truth min_truth(enum truth a, enum truth b)
{
    return a < b ? a : b;
}

static enum truth max_truth(enum truth a, enum truth b)
{
    return a > b ? a : b;
}

struct datum program_constant(const struct program *p, const struct program_instruction *test,
                              size_t i)
{
    struct slice rest = slice_from(p->bytes, p->constants[test->first_constant + i]);
    struct datum constant = {0};

    row_take(&rest, &constant);
    return constant;
}

static enum truth compare(enum program_op op, const struct datum *d, struct datum constant)
{
    /* For each operator, a bit for each outcome that makes it true: less, equal, greater. */
    static const uint8_t outcomes[] = {[PROGRAM_EQ] = 2, [PROGRAM_NE] = 5, [PROGRAM_LT] = 1,
                                       [PROGRAM_LE] = 3, [PROGRAM_GT] = 4, [PROGRAM_GE] = 6};

    if (datum_class(d) != datum_class(&constant))
        return IS_UNKNOWN;
    if (op == PROGRAM_PREFIX)
        return d->type == DATUM_STRING ? truth_of(datum_begins(d, constant.bytes)) : IS_UNKNOWN;
    return truth_of(outcomes[op] >> (datum_compare(d, &constant) + 1) & 1);
}

static enum truth test_in(const struct program *p, const struct program_instruction *test,
                          const struct datum *d)
{
    size_t low = 0, high = test->n_constants;

    while (low < high) {
        size_t middle = (low + high) / 2;
        struct datum constant = program_constant(p, test, middle);
        int order = datum_compare(d, &constant);

        if (order == 0)
            return IS_TRUE;
        if (order < 0)
            high = middle;
        else
            low = middle + 1;
    }
    /* The constants are sorted: if one is of another class, then so is the first or the last. */
    return max_truth(compare(PROGRAM_EQ, d, program_constant(p, test, 0)),
                     compare(PROGRAM_EQ, d, program_constant(p, test, test->n_constants - 1u)));
}

static enum truth run_test(const struct program *p, const struct program_instruction *test,
                           const struct datum *d)
{
    if (test->op == PROGRAM_IS_NULL)
        return truth_of(d->type == DATUM_NULL);
    if (d->type == DATUM_NULL)
        return IS_UNKNOWN;
    if (test->op == PROGRAM_IN)
        return test_in(p, test, d);
    if (test->op == PROGRAM_BETWEEN)
        return min_truth(compare(PROGRAM_GE, d, program_constant(p, test, 0)),
                         compare(PROGRAM_LE, d, program_constant(p, test, 1)));
    return compare(test->op, d, program_constant(p, test, 0));
}

/* The stack is one word with two bits for a truth, the top in the lowest. A sound condition of 64
 * instructions has at most 32 tests. */
static bool judge(const struct program *p, const struct datum *data)
{
    _Static_assert(PROGRAM_INSTRUCTIONS_MAX <= 64, "the stack");
    uint64_t stack = IS_TRUE;

    for (size_t i = 0; i < p->n_instructions; i++) {
        const struct program_instruction *in = &p->instructions[i];
        enum truth top = stack & 3, second = stack >> 2 & 3;

        if (in->op < PROGRAM_AND)
            stack = stack << 2 | run_test(p, in, &data[in->path]);
        else if (in->op == PROGRAM_NOT)
            stack = stack - top + (IS_TRUE - top);
        else
            stack = stack >> 4 << 2 |
                    (in->op == PROGRAM_AND ? min_truth(top, second) : max_truth(top, second));
    }
    return (stack & 3) == IS_TRUE;
}

bool program_find(const struct program *p, uint32_t wanted, const struct key *key,
                  struct slice value, struct datum ret[LIMIT_PROGRAM_PATHS])
{
    for (uint32_t keys = wanted & ~p->value_paths; keys; keys &= keys - 1) {
        int i = __builtin_ctz(keys);

        ret[i] = datum_string(path_root(p->paths[i]) == PATH_KEY ? key->partition : key->sort);
    }
    wanted &= p->value_paths;
    return !wanted || document_find(value, p->paths, wanted, ret);
}

static void count(struct wire_tally *tally, uint32_t paths, const struct datum *data, bool is_json)
{
    tally->n_not_json += !is_json;
    for (; paths; paths &= paths - 1) {
        int i = __builtin_ctz(paths);

        tally->lacking[i] += is_json && data[i].type == DATUM_NULL;
        tally->numbers[i] += datum_class(&data[i]) == DATUM_REAL;
        tally->texts[i] += data[i].type == DATUM_STRING;
    }
}

bool program_matches(const struct program *p, const struct key *key, struct slice value,
                     struct wire_tally *tally)
{
    struct datum data[LIMIT_PROGRAM_PATHS];
    uint32_t first = p->tested_paths, later = tally ? p->shown_paths & ~first : 0;
    bool is_json, matches;

    if (first & p->value_paths) { /* one pass finds all */
        first |= later;
        later = 0;
    }
    is_json = program_find(p, first, key, value, data);
    matches = judge(p, data);
    if (tally) {
        tally->n_read++;
        tally->n_lacking = tally->n_numbers = tally->n_texts = p->n_paths;
        count(tally, first, data, is_json);
        if (matches && later)
            count(tally, later, data, program_find(p, later, key, value, data));
    }
    return matches;
}

bool program_needs_values(const struct program *p)
{
    for (size_t i = 0; i < p->n_items; i++)
        if (p->items[i].kind == ITEM_STORED)
            return true;
    return p->n_items == 0 || p->value_paths != 0;
}

int program_project(const struct program *p, const struct key *key, struct slice value,
                    struct buf *out)
{
    struct datum data[LIMIT_PROGRAM_PATHS], stored = datum_string(value);
    size_t began = out->len;
    int r = 0;

    program_find(p, p->shown_paths, key, value, data);
    for (size_t i = 0; r == 0 && i < p->n_items; i++) {
        r = row_append(out, p->items[i].kind == ITEM_STORED ? &stored : &data[p->items[i].path]);
        if (out->len - began >
            (program_folds(p) ? PROGRAM_FOLDED_ROW_BYTES_MAX : LIMIT_VALUE_BYTES))
            r = -ERR_VALUE_TOO_LARGE;
    }
    if (r < 0)
        out->len = began;
    return r;
}
