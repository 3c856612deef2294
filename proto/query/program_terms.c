/* program_terms: finds the terms of a condition, and the range that they leave; see the header. */
#include "proto/query/program_terms.h"

/* A bit for each instruction that is a term. The stack has the terms of each part so far. */
static uint64_t terms_of(const struct program *p)
{
    uint64_t stack[PROGRAM_INSTRUCTIONS_MAX + 1] = {0};
    size_t top = 0;

    for (size_t i = 0; i < p->n_instructions; i++) {
        enum program_op op = p->instructions[i].op;

        if (op < PROGRAM_AND) {
            stack[++top] = 1ull << i;
        } else {
            top -= op != PROGRAM_NOT;
            stack[top] = op == PROGRAM_AND ? stack[top] | stack[top + 1] : 0;
        }
    }
    return stack[top];
}

const struct program_instruction *program_next_term(const struct program *p, struct slice path,
                                                    size_t *at)
{
    uint64_t terms = terms_of(p);

    while (*at < p->n_instructions) {
        size_t i = (*at)++;
        unsigned tested = p->instructions[i].path;

        if (terms >> i & 1 && !(p->qualified_paths >> tested & 1) &&
            slice_equal(p->paths[tested], path))
            return &p->instructions[i];
    }
    return NULL;
}

static void set_bound(struct index_bound *bound, const struct datum *d)
{
    bound->len = (uint8_t)index_value_of_datum(d, bound->bytes);
}

/* False: the term has no bounds that are of use. */
static bool bounds_of(const struct program *p, const struct program_instruction *term,
                      struct index_bound *ret_low, struct index_bound *ret_high)
{
    struct datum first, last;

    if (term->op == PROGRAM_IS_NULL || term->op == PROGRAM_NE)
        return false;
    first = program_constant(p, term, 0);
    last = program_constant(p, term, term->n_constants - 1u);
    if (term->op == PROGRAM_IN && first.type == DATUM_NULL && term->n_constants > 1)
        first = program_constant(p, term, 1);
    if (first.type == DATUM_NULL || last.type == DATUM_NULL)
        return false;
    if (term->op == PROGRAM_PREFIX && first.type == DATUM_STRING) {
        index_prefix_bounds(&first, ret_low, ret_high);
        return true;
    }
    index_class_bounds(&first, ret_low, ret_high);
    if (term->op != PROGRAM_LT && term->op != PROGRAM_LE)
        set_bound(ret_low, &first);
    if (term->op != PROGRAM_GT && term->op != PROGRAM_GE)
        set_bound(ret_high, &last);
    return true;
}

static int compare(const struct index_bound *a, const struct index_bound *b)
{
    return slice_compare(index_bound_slice(a), index_bound_slice(b));
}

bool program_range(const struct program *p, struct slice path, struct index_bound *ret_low,
                   struct index_bound *ret_high, bool *ret_is_equality)
{
    const struct program_instruction *term;
    struct index_bound low, high;
    bool has_range = false;

    for (size_t at = 0; (term = program_next_term(p, path, &at));) {
        if (!bounds_of(p, term, &low, &high))
            continue;
        if (!has_range || compare(&low, ret_low) > 0)
            *ret_low = low;
        if (!has_range || compare(&high, ret_high) < 0)
            *ret_high = high;
        has_range = true;
    }
    if (!has_range)
        return false;
    if (compare(ret_low, ret_high) > 0) /* nothing matches, so any bounds are right */
        *ret_high = *ret_low;
    *ret_is_equality = compare(ret_low, ret_high) == 0;
    return true;
}
