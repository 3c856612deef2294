/* program: evaluates a program's condition and projection on records; see program.h.
 *
 * Truth values are ordered, false < unknown < true. AND is then the minimum, OR the maximum, and
 * NOT the mirror image.
 */
#include "proto/query/program.h"

#include "proto/base/number.h"
#include "proto/query/decimal_text.h"
#include "proto/query/row_codec.h"
#include "proto/query/tally_notes.h"
#include "proto/query/time_order.h"

static enum truth truth_of(bool is_true)
{
    return is_true ? TRUTH_TRUE : TRUTH_FALSE;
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
    struct datum constant = {0};
    struct slice rest;

    if (p->lists && p->lists[test - p->instructions].n > 0)
        return p->lists[test - p->instructions].values[i];
    rest = slice_from(p->bytes, p->constants[test->first_constant + i]);
    row_take(&rest, &constant);
    return constant;
}

/* A long integer is rounded beside a real: 1e23 is meant as its digits, and clients of 0.3 send a
 * real for each long integer. */
static int order_of(const struct datum *d, const struct datum *constant)
{
    if ((d->type == DATUM_REAL && datum_is_long(constant)) ||
        (constant->type == DATUM_REAL && datum_is_long(d))) {
        struct datum a = datum_rounded(d), b = datum_rounded(constant);

        return datum_compare(&a, &b);
    }
    return datum_compare(d, constant);
}

/* For each operator, a bit for each outcome that makes it true: less, equal, greater. */
static const uint8_t outcomes[] = {[PROGRAM_EQ] = 2, [PROGRAM_NE] = 5, [PROGRAM_LT] = 1,
                                   [PROGRAM_LE] = 3, [PROGRAM_GT] = 4, [PROGRAM_GE] = 6};

static enum truth compare(enum program_op op, const struct datum *d, struct datum constant)
{
    if (datum_class(d) != datum_class(&constant))
        return TRUTH_UNKNOWN;
    if (op == PROGRAM_PREFIX)
        return d->type == DATUM_STRING ? truth_of(datum_begins(d, constant.bytes)) : TRUTH_UNKNOWN;
    return truth_of(outcomes[op] >> (order_of(d, &constant) + 1) & 1);
}

/* The index of a constant that equals d, or n_constants. */
static inline size_t find_constant(const struct program *p, const struct program_instruction *test,
                                   const struct datum *d)
{
    size_t low = 0, high = test->n_constants;

    while (low < high) {
        size_t middle = (low + high) / 2;
        struct datum constant = program_constant(p, test, middle);
        int order = order_of(d, &constant);

        if (order == 0)
            return middle;
        if (order < 0)
            high = middle;
        else
            low = middle + 1;
    }
    return test->n_constants;
}

static enum truth test_in(const struct program *p, const struct program_instruction *test,
                          const struct datum *d)
{
    if (find_constant(p, test, d) < test->n_constants)
        return TRUTH_TRUE;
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
        return TRUTH_UNKNOWN;
    if (test->op == PROGRAM_IN)
        return test_in(p, test, d);
    if (test->op == PROGRAM_BETWEEN)
        return min_truth(compare(PROGRAM_GE, d, program_constant(p, test, 0)),
                         compare(PROGRAM_LE, d, program_constant(p, test, 1)));
    return compare(test->op, d, program_constant(p, test, 0));
}

/* The stack is one word with two bits for a truth, the top in the lowest. A sound condition of 64
 * instructions has at most 32 tests. */
static inline uint64_t run_logic(enum program_op op, uint64_t stack)
{
    _Static_assert(PROGRAM_INSTRUCTIONS_MAX <= 64, "the stack");
    enum truth top = stack & 3, second = stack >> 2 & 3;

    if (op == PROGRAM_NOT)
        return stack - top + (TRUTH_TRUE - top);
    return stack >> 4 << 2 | (op == PROGRAM_AND ? min_truth(top, second) : max_truth(top, second));
}

/* A test of a path that has a bit in `unread` is unknown. */
static enum truth judge(const struct program *p, const struct datum *data, uint32_t unread)
{
    uint64_t stack = TRUTH_TRUE;

    for (size_t i = 0; i < p->n_instructions; i++) {
        const struct program_instruction *in = &p->instructions[i];

        if (in->op < PROGRAM_AND)
            stack = stack << 2 |
                    (unread >> in->path & 1 ? TRUTH_UNKNOWN : run_test(p, in, &data[in->path]));
        else
            stack = run_logic(in->op, stack);
    }
    return stack & 3;
}

static bool clashes(unsigned classes, const struct datum *d)
{
    return d->type != DATUM_NULL && classes & ~(1u << DATUM_NULL | 1u << datum_class(d));
}

/* True if a tested path has another type than one of its constants. */
static bool has_clash(const struct program *p, const struct datum *data)
{
    uint32_t paths = p->tested_paths;

    while (paths && !clashes(p->classes[__builtin_ctz(paths)], &data[__builtin_ctz(paths)]))
        paths &= paths - 1;
    return paths;
}

/* ---- times ------------------------------------------------------------------------------- */

static enum truth compare_instants(enum program_op op, const struct datum *d, struct datum constant)
{
    enum truth truth = compare(op, d, constant);

    if (op <= PROGRAM_GE && time_order_misleads(d, &constant, outcomes[op]))
        return TRUTH_TRUE - truth;
    return truth;
}

/* A list whose ends are spelt like the value is taken to be spelt so throughout. */
static bool may_mislead(const struct program *p, const struct program_instruction *test,
                        const struct datum *d)
{
    struct datum first = program_constant(p, test, 0);
    struct datum last = program_constant(p, test, test->n_constants - 1u);

    if (test->op == PROGRAM_IN)
        return !time_order_is_alike(d, &first) || !time_order_is_alike(d, &last);
    return time_order_may_mislead(d, &first) ||
           (test->n_constants > 1 && time_order_may_mislead(d, &last));
}

/* What a test, which has given `truth`, would give if it compared instants. */
static enum truth test_instants(const struct program *p, const struct program_instruction *test,
                                const struct datum *d, enum truth truth)
{
    if (test->op == PROGRAM_BETWEEN)
        return min_truth(compare_instants(PROGRAM_GE, d, program_constant(p, test, 0)),
                         compare_instants(PROGRAM_LE, d, program_constant(p, test, 1)));
    if (test->op != PROGRAM_IN)
        return compare_instants(test->op, d, program_constant(p, test, 0));
    for (size_t i = 0; i < test->n_constants && truth != TRUTH_TRUE; i++)
        truth = max_truth(truth, compare_instants(PROGRAM_EQ, d, program_constant(p, test, i)));
    return truth;
}

uint32_t program_misread_paths(const struct program *p, const struct datum *data,
                               struct wire_tally *tally)
{
    uint64_t suspects = 0, as_text = TRUTH_TRUE, as_times = TRUTH_TRUE;
    uint32_t paths = 0;
    bool is_match;

    for (size_t i = 0; i < p->n_instructions; i++) {
        const struct program_instruction *in = &p->instructions[i];

        if (in->has_time && data[in->path].type == DATUM_STRING)
            suspects |= (uint64_t)may_mislead(p, in, &data[in->path]) << i;
    }
    for (size_t i = 0; suspects && i < p->n_instructions; i++) {
        const struct program_instruction *in = &p->instructions[i];
        enum truth truth, meant;

        if (in->op >= PROGRAM_AND) {
            as_text = run_logic(in->op, as_text);
            as_times = run_logic(in->op, as_times);
            continue;
        }
        truth = run_test(p, in, &data[in->path]);
        meant = suspects >> i & 1 ? test_instants(p, in, &data[in->path], truth) : truth;
        paths |= (uint32_t)(truth != meant) << in->path;
        as_text = as_text << 2 | truth;
        as_times = as_times << 2 | meant;
    }
    is_match = (as_text & 3) == TRUTH_TRUE;
    /* A wrong false would also hide that the record is skipped for its type. */
    if (is_match == ((as_times & 3) == TRUTH_TRUE) &&
        !((as_text & 3) == TRUTH_FALSE && (as_times & 3) == TRUTH_UNKNOWN && has_clash(p, data)))
        return 0;
    for (uint32_t left = tally ? paths : 0; left; left &= left - 1)
        tally_note(tally, (size_t)__builtin_ctz(left), is_match ? NOTE_SELECTED : NOTE_MISSED, 1);
    return paths;
}

/* ---- fields ------------------------------------------------------------------------------ */

static bool find(const struct slice *paths, uint32_t value_paths, uint32_t wanted,
                 const struct key *key, struct slice value, struct datum *ret)
{
    for (uint32_t keys = wanted & ~value_paths; keys; keys &= keys - 1) {
        int i = __builtin_ctz(keys);

        ret[i] = datum_string(path_root(paths[i]) == PATH_KEY ? key->partition : key->sort);
    }
    wanted &= value_paths;
    return !wanted || json_parser_find(value, paths, wanted, ret);
}

static bool find_qualified(const struct program *p, uint32_t wanted, const struct key *key,
                           struct slice value, struct datum *ret)
{
    struct slice paths[LIMIT_PROGRAM_PATHS], member = p->paths[__builtin_ctz(p->qualified_paths)];
    struct path rooms[LIMIT_PROGRAM_PATHS];
    uint32_t value_paths = 0;
    bool has_member;

    member.len = 1 + path_step_bytes(member.data + 1);
    has_member = json_parser_has(value, member);
    for (size_t i = 0; i < p->n_paths; i++) {
        paths[i] = p->qualified_paths >> i & 1 && !has_member
                       ? path_unqualified(p->paths[i], &rooms[i])
                       : p->paths[i];
        value_paths |= (uint32_t)(path_root(paths[i]) == PATH_VALUE) << i;
    }
    return find(paths, value_paths, wanted, key, value, ret);
}

bool program_find(const struct program *p, uint32_t wanted, const struct key *key,
                  struct slice value, struct datum ret[LIMIT_PROGRAM_PATHS])
{
    return wanted & p->qualified_paths ? find_qualified(p, wanted, key, value, ret)
                                       : find(p->paths, p->value_paths, wanted, key, value, ret);
}

/* ---- counts ------------------------------------------------------------------------------ */

/* A part of a condition, judged for one record. The masks are of paths. */
struct part {
    enum truth truth;
    uint32_t fitting;  /* compared with a constant of their own class */
    uint32_t clashing; /* with one of another class, which has left the part unknown */
    uint32_t skipping; /* those of `clashing` for which no OR offers a fitting alternative */
};

static struct part part_of_test(const struct program *p, const struct program_instruction *test,
                                const struct datum *d)
{
    uint32_t fitting = (test->classes >> datum_class(d) & 1u) << test->path;
    uint32_t clashing = (uint32_t)clashes(test->classes, d) << test->path;

    return (struct part){run_test(p, test, d), fitting, clashing,
                         test->op == PROGRAM_IN ? clashing & ~fitting : clashing};
}

static struct part join_parts(bool is_and, struct part a, struct part b)
{
    return (struct part){is_and ? min_truth(a.truth, b.truth) : max_truth(a.truth, b.truth),
                         a.fitting | b.fitting, a.clashing | b.clashing,
                         is_and ? a.skipping | b.skipping
                                : (a.skipping & ~b.fitting) | (b.skipping & ~a.fitting)};
}

/* The paths whose type has left the condition unknown. `a = 5 OR a = '5'` provides for both types,
 * and skips neither. Its NOT is never true, and skips both. */
static uint32_t skipping_paths(const struct program *p, const struct datum *data)
{
    struct part stack[PROGRAM_INSTRUCTIONS_MAX / 2 + 1] = {0}, *top = stack;

    for (size_t i = 0; i < p->n_instructions; i++) {
        const struct program_instruction *in = &p->instructions[i];

        if (in->op < PROGRAM_AND) {
            *++top = part_of_test(p, in, &data[in->path]);
        } else if (in->op == PROGRAM_NOT) {
            top->truth = TRUTH_TRUE - top->truth;
            top->skipping = top->clashing;
        } else {
            top--;
            *top = join_parts(in->op == PROGRAM_AND, top[0], top[1]);
        }
        if (top->truth != TRUTH_UNKNOWN)
            top->clashing = top->skipping = 0;
    }
    return top->skipping;
}

/* For an unknown condition. Mostly a missing field is the cause, which needs no second run. */
static void count_skipped(struct wire_tally *tally, const struct program *p,
                          const struct datum *data)
{
    for (uint32_t paths = has_clash(p, data) ? skipping_paths(p, data) : 0; paths;
         paths &= paths - 1) {
        int i = __builtin_ctz(paths);

        tally->skipped[i]++;
        tally->skipped_types[i] |= 1u << datum_class(&data[i]);
    }
}

void program_add_skipped(struct wire_tally *sum, const struct wire_tally *more)
{
    size_t n = min_u64(more->n_skipped, min_u64(more->n_skipped_types, more->n_unsummed));

    for (size_t i = 0; i < n; i++) {
        sum->skipped[i] += more->skipped[i];
        sum->skipped_types[i] |= more->skipped_types[i];
        sum->unsummed[i] += more->unsummed[i];
    }
    sum->n_skipped = sum->n_skipped_types = sum->n_unsummed = max_u64(sum->n_skipped, n);
    for (size_t i = 0; i < more->n_notes; i++)
        sum->notes[i] += more->notes[i];
    sum->n_notes = max_u64(sum->n_notes, more->n_notes);
}

/* d is a long number. */
static void note_tie(struct wire_tally *tally, const struct program *p, size_t path,
                     const struct datum *d)
{
    for (const struct program_instruction *in = p->instructions;
         in < p->instructions + p->n_instructions; in++) {
        size_t at = in->op < PROGRAM_AND && in->path == path ? find_constant(p, in, d) : SIZE_MAX;

        if (at < in->n_constants &&
            decimal_match(d, &(struct decimal_list){.number = program_constant(p, in, at)}) ==
                DECIMAL_CONFUSED)
            tally->skipped_types[path] |= TALLY_TIED;
    }
}

static void count(struct wire_tally *tally, const struct program *p, uint32_t paths,
                  const struct datum *data, bool is_json)
{
    tally->n_not_json += !is_json;
    for (; paths; paths &= paths - 1) {
        int i = __builtin_ctz(paths);

        tally->lacking[i] += is_json && data[i].type == DATUM_NULL;
        tally->numbers[i] += datum_class(&data[i]) == DATUM_REAL;
        tally->texts[i] += data[i].type == DATUM_STRING;
        if (decimal_is_long(&data[i]))
            note_tie(tally, p, (size_t)i, &data[i]);
    }
}

/* ---- records ----------------------------------------------------------------------------- */

bool program_matches(const struct program *p, const struct key *key, struct slice value,
                     struct wire_tally *tally)
{
    struct datum data[LIMIT_PROGRAM_PATHS];
    uint32_t first = p->tested_paths, later = tally ? p->shown_paths & ~first : 0;
    enum truth truth;
    bool is_json;

    if (first & p->value_paths) { /* one pass finds all */
        first |= later;
        later = 0;
    }
    is_json = program_find(p, first, key, value, data);
    truth = judge(p, data, 0);
    if (tally) {
        tally->n_read++;
        tally->n_lacking = tally->n_numbers = tally->n_texts = p->n_paths;
        tally->n_skipped = tally->n_skipped_types = tally->n_unsummed = p->n_paths;
        count(tally, p, first, data, is_json);
        if (truth == TRUTH_UNKNOWN)
            count_skipped(tally, p, data);
        if (p->timed_paths)
            program_misread_paths(p, data, tally);
        if (truth == TRUTH_TRUE && later)
            count(tally, p, later, data, program_find(p, later, key, value, data));
        if (truth == TRUTH_TRUE)
            tally_note_match(tally, p, data);
    }
    return truth == TRUTH_TRUE;
}

enum truth program_truth(const struct program *p, const struct datum *data,
                         struct wire_tally *tally)
{
    enum truth truth = judge(p, data, 0);

    if (tally && truth == TRUTH_UNKNOWN)
        count_skipped(tally, p, data);
    if (tally && truth == TRUTH_TRUE)
        tally_note_match(tally, p, data);
    return truth;
}

/* A condition that is false while some tests are unknown is false whatever those tests yield. */
bool program_may_match(const struct program *p, struct slice key)
{
    struct datum data[LIMIT_PROGRAM_PATHS];
    uint32_t unread = 0;

    for (size_t i = 0; i < p->n_paths; i++) {
        data[i] = datum_string(key);
        unread |= (uint32_t)(path_root(p->paths[i]) != PATH_KEY) << i;
    }
    return judge(p, data, unread) != TRUTH_FALSE;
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
    struct datum data[LIMIT_PROGRAM_PATHS];

    program_find(p, p->shown_paths, key, value, data);
    return program_project_data(p, data, value, out);
}

int program_project_data(const struct program *p, const struct datum *data, struct slice value,
                         struct buf *out)
{
    struct datum stored = datum_string(value);
    size_t began = out->len;
    int r = 0;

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
