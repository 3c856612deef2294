/* explain_and_progress: reports a query's plan (EXPLAIN), its progress and its gaps. */
#include "client/select/offset_token.h"
#include "client/select/select_state.h"
#include "proto/base/c_string.h"
#include "proto/results/sized.h"

#define NAMED_BYTES_MAX 32 /* of a key or value that a sentence names */

#define SAY(s, ...) c_string_append((s)->explanation, sizeof((s)->explanation), __VA_ARGS__)

/* ---- progress ------------------------------------------------------------------------------ */

static void name_point(struct quoit_select *s, uint32_t point, bool is_first)
{
    struct datum d = program_constant(&s->plan.program, s->plan.named_by, s->plan.constants[point]);
    struct buf name = {0};

    if (datum_print(&d, &name) == 0)
        c_string_append(s->text, sizeof(s->text), "%s%.*s%s", is_first ? "" : ", ",
                        name.len < NAMED_BYTES_MAX ? (int)name.len : NAMED_BYTES_MAX,
                        (const char *)name.data, name.len > NAMED_BYTES_MAX ? "..." : "");
    buf_deinit(&name);
}

void select_describe_gaps(struct quoit_select *s)
{
    const struct walk *w = &s->reader->walk;
    uint32_t n_missing = spans_n_partitions(&w->gaps.spans), n_named = 0;

    s->text[0] = '\0';
    if (s->plan.match.n_points <= 1) {
        failed_partitions_describe(&w->gaps, w->n_partitions, s->text, sizeof(s->text));
        return;
    }
    c_string_append(s->text, sizeof(s->text), "%u of %u %s %s not read completely (", n_missing,
                    w->n_partitions, s->plan.match.question.entries ? "values" : "keys",
                    n_missing == 1 ? "was" : "were");
    for (uint32_t i = 0; i < w->n_partitions && n_named < FAILED_PARTITIONS_NAMED_MAX; i++) {
        if (failed_partitions_find(&w->gaps, i))
            name_point(s, i, n_named++ == 0);
    }
    c_string_append(s->text, sizeof(s->text), "%s): %s", n_missing > n_named ? ", ..." : "",
                    w->gaps.list[0].text);
}

static bool has_given_all(const struct quoit_select *s)
{
    const struct program *p = &s->statement.program;
    bool has_one_row = p->is_grouped && p->n_groups == 0 && s->n_rows == 1;

    return s->phase == SELECT_ENDED && s->code == 0 &&
           (s->n_rows < s->statement.limit || has_one_row);
}

static int write_token(struct quoit_select *s, struct quoit_progress *ret)
{
    int e =
        s->listing ? listing_token(s->listing, &ret->page) : scan_executor_token(s->reader, ret);

    return e < 0 ? e : offset_token_write(&ret->page, s->n_to_skip, &s->token);
}

void select_warn_so_far(struct quoit_select *s)
{
    if (s->phase != SELECT_READING || s->fold || s->diagnostics.tally.n_read == s->n_read_checked)
        return;
    s->n_read_checked = s->diagnostics.tally.n_read;
    s->diagnostics.is_unfinished = true;
    diagnostics_warn(&s->diagnostics, &s->statement);
}

int select_progress(struct quoit_select *s, struct quoit_select_progress *ret)
{
    struct quoit_progress walked = {.page = s->page};
    bool has_walked = s->reader && s->phase != SELECT_PREPARING && !s->has_failed;
    bool has_tokens = select_plan_has_tokens(&s->plan);
    struct quoit_select_progress ours;

    if (has_walked) {
        scan_executor_progress(s->reader, &walked);
        if (s->phase == SELECT_READING && walked.n_gaps > 0)
            select_describe_gaps(s);
        if (has_tokens && write_token(s, &walked) < 0)
            return -ERR_NO_MEMORY;
    }
    if (!s->table_row)
        select_warn_so_far(s);
    diagnostics_summarize(&s->diagnostics, &s->statement, s->plan.index);
    if (s->diagnostics.tally.n_read > s->statement.limit)
        diagnostics_advise(&s->diagnostics, s->plan.advice);
    ours = (struct quoit_select_progress){.n_rows = s->n_rows,
                                          .n_partitions = walked.n_partitions,
                                          .n_done = walked.n_done,
                                          .gaps = walked.gaps,
                                          .n_gaps = walked.n_gaps,
                                          .text = s->text,
                                          .page = walked.page,
                                          .n_read = s->diagnostics.tally.n_read,
                                          .n_not_json = diagnostics_n_not_json(&s->diagnostics),
                                          .summary = s->diagnostics.summary,
                                          .remarks = s->diagnostics.remarks,
                                          .n_remarks = s->diagnostics.n_remarks};
    ours.is_truncated = !walked.page && (!has_tokens || !has_walked) && !has_given_all(s);
    ours.is_cut_short = s->diagnostics.is_cut_short;
    sized_write(ret, &ours, sizeof(ours));
    return 0;
}

/* ---- the plan ------------------------------------------------------------------------------ */

static void say_reach(struct quoit_select *s, const struct quoit_select_plan *told)
{
    static const char *const levels[] = {
        [QUOIT_ONE] = "one", [QUOIT_QUORUM] = "quorum", [QUOIT_ALL] = "all"};
    uint32_t n_points = s->plan.match.n_points, n = n_points ? n_points : told->n_needed;

    if (told->is_global)
        SAY(s, "Looks up %u %s", n, n == 1 ? "value" : "values");
    else if (n_points > 0)
        SAY(s, "Reads %u %s", n, n == 1 ? "key" : "keys");
    else if (n < told->n_partitions)
        SAY(s, "Asks %u of %u partitions", n, told->n_partitions);
    else
        SAY(s, "Asks %u %s", n, n == 1 ? "partition" : "partitions");
    if (n > told->parallel)
        SAY(s, ", %u at a time", told->parallel);
    SAY(s, "%s at %s.", n > told->parallel ? "," : "", levels[told->level]);
}

/* What becomes of the matches, as a verb; NULL: they are rows. */
static const char *folding_verb(const struct program *p)
{
    if (!p->is_grouped)
        return p->n_orders > 0 ? "sort" : NULL;
    if (p->n_groups > 0)
        return "group";
    for (size_t i = 0; i < p->n_items; i++) {
        if (p->items[i].kind != ITEM_COUNT && p->items[i].kind != ITEM_COUNT_ALL)
            return "aggregate";
    }
    return "count";
}

static void say_work(struct quoit_select *s)
{
    const struct program *p = &s->plan.program;
    const char *verb = folding_verb(p);

    if (s->plan.pushdown.filters)
        SAY(s, " Nodes send the candidates, and the client checks the long IN list%s%s%s.",
            verb ? " and " : "", verb ? verb : "", verb ? "s" : "");
    else if (verb && s->plan.pushdown.output != PUSHDOWN_RESULT)
        SAY(s, " Nodes filter, and the client %ss.", verb);
    else
        SAY(s, " Nodes %s%s.", p->n_instructions > 0 ? "filter and " : "",
            verb                            ? verb
            : p->n_items > 0 && !s->listing ? "send the fields"
                                            : "send the records");
    if (s->plan.order.source && s->statement.program.n_orders > 0)
        SAY(s, " The %s the order%s.", s->listing ? "index has" : "keys have",
            s->statement.limit == PROGRAM_NO_LIMIT ? "" : ", so reading stops at the LIMIT");
    if (s->plan.advice[0])
        SAY(s, " %s.", s->plan.advice);
    if (s->statement.joined.n_items > 0)
        SAY(s, " The client gets the joined records of %s in batches.", s->statement.other);
}

void select_explain(struct quoit_select *s)
{
    struct quoit_select_plan *told = &s->explained;

    *told = (struct quoit_select_plan){.text = s->explanation,
                                       .bucket = s->statement.bucket,
                                       .parallel = s->parallel ? s->parallel : SCAN_WINDOW_MIN,
                                       .level = s->options.level,
                                       .index = s->plan.index,
                                       .is_global = s->plan.match.question.entries != 0,
                                       .why_no_index = s->plan.why,
                                       .streams = select_plan_has_tokens(&s->plan),
                                       .limit = s->statement.limit,
                                       .joined = s->statement.other};
    select_reach(s, &told->n_partitions, &told->n_needed);
    if (told->n_needed == 0) {
        SAY(s, "Asks no partition: %s.",
            told->limit == 0     ? "the limit is 0"
            : select_is_empty(s) ? "no record can meet the condition"
                                 : "the bucket has none for these keys, or you may not read them");
        return;
    }
    say_reach(s, told);
    if (told->is_global)
        SAY(s, " Uses the global index %s, which may lack recent writes.", told->index);
    else if (told->index[0])
        SAY(s, " Uses the local index %s.", told->index);
    else if (told->why_no_index[0])
        SAY(s, " Uses no index: %s.", told->why_no_index);
    say_work(s);
}
