/* witnesses: looks for the records that a plan has hidden from the warnings. See select_state.h.
 *
 * Nodes find the witnesses of a local index themselves. Those of a range of keys, or of a global
 * index, may lie in other partitions. So after its last page a select runs a few small selects of
 * its own, and judges their records by its condition. It does so only where it has cause:
 *
 *     a global index gave fewer records than values    the same values as the other type: 5 and "5"
 *     _key or _sort is bounded by a time, and no match  the neighbours of those bounds
 *     is spelt like that time
 *     a local index gave no record, or serves a write  any records, since arrays have no entries
 *
 * A search that fails only costs the warning.
 */
#include <stdlib.h>

#include "client/select/select_state.h"
#include "proto/base/c_string.h"
#include "proto/query/program_terms.h"
#include "proto/query/time_order.h"

/* Of one search: records, and values of a global index. */
#define WITNESSES_MAX 32u
#define DATE_LEN 10u
#define TEXT_BYTES                                                                                 \
    (LIMIT_PROGRAM_PATHS * (PATH_TEXT_BYTES + 2) + 2 * LIMIT_NAME_BYTES + 2 * WITNESSES_MAX + 128u)

#define SAY(search, ...) c_string_append((search)->text, TEXT_BYTES, __VA_ARGS__)

struct search {
    char text[TEXT_BYTES];
    struct quoit_value parameters[WITNESSES_MAX];
    size_t n_parameters;
    char rooms[WITNESSES_MAX][DECIMAL_TEXT_BYTES];
};

struct select_witnesses {
    struct quoit_select select;
    struct datum row[STATEMENT_COLUMNS_MAX];
};

static void add_string(struct search *search, struct slice text)
{
    search->parameters[search->n_parameters++] = (struct quoit_value){
        .kind = QUOIT_VALUE_STRING, .text = (const char *)text.data, .text_len = text.len};
}

/* ---- global indexes ------------------------------------------------------------------------ */

static void add_other_type(struct search *search, const struct datum *d)
{
    char *room = search->rooms[search->n_parameters];
    struct datum number;

    if (datum_class(d) == DATUM_REAL)
        add_string(search, slice_of(room, decimal_print(d, room)));
    else if (d->type == DATUM_STRING && d->bytes.len > 0 &&
             decimal_read(d->bytes, &number) == d->bytes.len && number.type != DATUM_WIDE)
        search->parameters[search->n_parameters++] = select_value(&number, false, room);
}

static bool search_index(const struct quoit_select *s, struct search *search)
{
    const struct select_plan *plan = &s->plan;
    const struct program_instruction *term = plan->named_by;
    char path[PATH_TEXT_BYTES];

    if (s->n_searches > 0 || s->diagnostics.n_matches >= plan->match.n_points ||
        (term->classes >> DATUM_REAL & term->classes >> DATUM_STRING & 1))
        return false;
    for (size_t i = 0; i < term->n_constants && search->n_parameters < WITNESSES_MAX; i++) {
        struct datum d = program_constant(&plan->program, term, i);

        add_other_type(search, &d);
    }
    SAY(search, " USE INDEX (\"%s\") WHERE %s IN (?", plan->index,
        path_print(plan->program.paths[term->path], false, path));
    for (size_t i = 1; i < search->n_parameters; i++)
        SAY(search, ",?");
    SAY(search, ")");
    return search->n_parameters > 0;
}

/* ---- local indexes ------------------------------------------------------------------------- */

/* A condition on keys may have spared the partitions that this search would read. */
static bool may_hide_arrays(const struct quoit_select *s)
{
    const struct program *p = &s->plan.program;

    return s->plan.match.question.index && s->diagnostics.tally.is_sifted &&
           !(p->tested_paths & ~p->value_paths) &&
           (s->diagnostics.n_matches == 0 || s->diagnostics.is_of_write);
}

/* Selects only the tested fields, each in the column of its path's number. */
static bool search_arrays(const struct quoit_select *s, struct search *search)
{
    const struct program *p = &s->plan.program;
    char path[PATH_TEXT_BYTES];
    uint64_t skipped = 0;

    for (size_t i = 0; i < p->n_paths; i++) {
        SAY(search, "%s %s", i ? "," : "SELECT",
            p->tested_paths >> i & 1 ? path_print(p->paths[i], true, path) : "_key");
        skipped |= s->diagnostics.tally.skipped_types[i];
    }
    SAY(search, " FROM \"%s\"", s->statement.bucket);
    return s->n_searches == 0 && !(skipped & (1u << DATUM_ARRAY | 1u << DATUM_OBJECT));
}

/* The nodes have counted the other types. */
static void judge_arrays(struct quoit_select *s, const struct datum *data)
{
    const struct program *p = &s->plan.program;
    bool has_array = false;

    for (size_t i = 0; i < p->n_paths; i++)
        has_array |= data[i].type >= DATUM_ARRAY;
    if (has_array && program_truth(p, data, NULL) == TRUTH_UNKNOWN)
        program_truth(p, data, &s->diagnostics.tally);
}

/* ---- ranges of keys ------------------------------------------------------------------------ */

/* Sets the bounds that are times. False: there is no cause to search. */
static bool find_times(const struct quoit_select *s, enum path_root root, struct slice ret[2])
{
    const struct wire_tally *tally = &s->diagnostics.tally;
    const struct program *p = &s->plan.program;
    const struct program_instruction *term;
    bool has_cause = false;

    ret[0] = ret[1] = (struct slice){0};
    for (size_t at = 0; (term = program_next_term(p, path_of_root(root), &at));) {
        if (!term->has_time || term->classes != 1u << DATUM_STRING || term->op == PROGRAM_NE ||
            term->op == PROGRAM_IN || tally_noted(tally, term->path, NOTE_MISSED) > 0)
            continue;
        if (term->op != PROGRAM_LT && term->op != PROGRAM_LE)
            ret[0] = program_constant(p, term, 0).bytes;
        if (term->op != PROGRAM_GT && term->op != PROGRAM_GE)
            ret[1] = program_constant(p, term, term->n_constants - 1u).bytes;
        for (size_t i = 0; i < 2; i++) {
            uint32_t spelling = time_text_spelling(ret[i]);

            has_cause |= spelling && !tally_is_spelt(tally, term->path, spelling);
        }
    }
    return has_cause;
}

/* A string above all times of the same day and, within a month, of the next. */
static struct slice end_after(const char *time, char room[DECIMAL_TEXT_BYTES])
{
    room[0] = '\0';
    c_string_append(room, DECIMAL_TEXT_BYTES, "%.*s%02d~", (int)DATE_LEN - 2, time,
                    10 * (time[DATE_LEN - 2] - '0') + (time[DATE_LEN - 1] - '0') + 1);
    return slice_str(room);
}

static bool search_keys(const struct quoit_select *s, struct search *search)
{
    const struct select_plan *plan = &s->plan;
    enum scheme scheme = bucket_scheme(s->bucket);
    struct time_sample samples[TIME_ORDER_SAMPLES];
    const struct time_sample *sample = &samples[s->n_searches];
    struct slice ends[2];
    bool is_by_key =
        (scheme == SCHEME_RANGE || scheme == SCHEME_LIST) && find_times(s, PATH_KEY, ends);

    if ((!is_by_key && !find_times(s, PATH_SORT, ends)) ||
        s->n_searches >= time_order_samples(ends[0], ends[1], samples))
        return false;
    SAY(search, " WHERE %s", is_by_key ? "_key >= ? AND _key < ?" : "_sort >= ? AND _sort < ?");
    c_string_copy(search->rooms[0], DECIMAL_TEXT_BYTES, slice_str(sample->from));
    add_string(search, slice_str(search->rooms[0]));
    add_string(search, sample->is_below ? ends[0] : end_after(sample->from, search->rooms[1]));
    if (!is_by_key && plan->match.n_points > 0) {
        SAY(search, " AND _key IN (?");
        add_string(search, plan->match.points[0]);
        for (size_t i = 1; i < plan->match.n_points && search->n_parameters < WITNESSES_MAX; i++) {
            SAY(search, ",?");
            add_string(search, plan->match.points[i]);
        }
        SAY(search, ")");
    } else if (!is_by_key && plan->query.prefix_len + plan->query.start_len > 0) {
        SAY(search, " AND _key >= ?");
        add_string(search, plan->query.prefix_len > 0
                               ? slice_of(plan->query.prefix, plan->query.prefix_len)
                               : slice_of(plan->query.start, plan->query.start_len));
    }
    return true;
}

/* ---- searching ----------------------------------------------------------------------------- */

/* False: there is no further search. */
static bool write_search(const struct quoit_select *s, struct search *search)
{
    const struct program *p = &s->plan.program;

    if (may_hide_arrays(s))
        return search_arrays(s, search);
    SAY(search, "SELECT %s FROM \"%s\"", p->tested_paths & p->value_paths ? "*" : "_key, _sort",
        s->statement.bucket);
    return s->plan.match.question.entries ? search_index(s, search) : search_keys(s, search);
}

static bool begin_search(struct quoit_select *s)
{
    struct quoit_mistake mistake = {0};
    struct search search;
    struct quoit_select *own;

    search.text[0] = '\0';
    search.n_parameters = 0;
    if (!write_search(s, &search) || !(s->witnesses = calloc(1, sizeof(*s->witnesses))))
        return false;
    SAY(&search, " LIMIT %u", WITNESSES_MAX);
    s->n_searches++;
    own = &s->witnesses->select;
    select_inherit(own, s, s->witnesses->row);
    own->is_search = true;
    return statement_parse(&own->statement, slice_str(search.text), search.parameters,
                           search.n_parameters, &mistake) == 0;
}

static void judge_record(struct quoit_select *s, const struct datum *row)
{
    const struct program *p = &s->plan.program;
    const struct key key = {.partition = row[0].bytes, .sort = row[1].bytes};
    struct datum data[LIMIT_PROGRAM_PATHS];

    program_find(p, p->tested_paths, &key, row[2].bytes, data);
    if (program_truth(p, data, NULL) == TRUTH_TRUE)
        return;
    if (s->plan.match.question.entries)
        program_truth(p, data, &s->diagnostics.tally);
    else
        s->diagnostics.has_witnesses |= program_misread_paths(p, data, &s->diagnostics.tally) != 0;
}

struct quoit_select *select_searching(const struct quoit_select *s)
{
    return s->witnesses ? &s->witnesses->select : NULL;
}

void select_end_search(struct quoit_select *s)
{
    if (s->witnesses)
        select_deinit(&s->witnesses->select);
    free(s->witnesses);
    s->witnesses = NULL;
}

int select_seek_witnesses(struct quoit_select *s)
{
    const struct program *p = &s->plan.program;

    if (s->is_search || s->plan.fields.is_composite ||
        !(s->plan.match.question.entries || p->timed_paths & ~p->value_paths || may_hide_arrays(s)))
        return 0;
    while (s->code == 0 && scan_executor_outcome(s->reader) == 0 &&
           client_uv_clock() < s->deadline_ms && (s->witnesses || begin_search(s))) {
        int e = select_next_row(&s->witnesses->select);

        if (e == SELECT_WAIT)
            return e;
        if (e == 0 && may_hide_arrays(s))
            judge_arrays(s, s->witnesses->row);
        else if (e == 0)
            judge_record(s, s->witnesses->row);
        else
            select_end_search(s);
    }
    select_end_search(s);
    return 0;
}
