/* select_state: what a `struct quoit_select` holds. Shared by the files that run one.
 *
 *                 +-- the ring was old, or the index is denied; no row is given yet --+
 *                 v                                                                   |
 *     open -> PREPARING --------------------------> READING --------------------------+
 *                 |                                  |   +-- it folds --> GIVING
 *                 +------------> ENDED <-------------+-----------------------+
 *
 * Requests are submitted only inside the program's calls, never in a callback.
 */
#ifndef QUOIT_CLIENT_SELECT_SELECT_STATE_H
#define QUOIT_CLIENT_SELECT_SELECT_STATE_H

#include "client/library/scan_executor.h"
#include "client/select/key_set.h"
#include "client/select/listing.h"
#include "client/select/query_diagnostics.h"
#include "client/select/select_plan.h"
#include "proto/query/decimal_text.h"
#include "proto/query/partial_result.h"

#define SELECT_FOLD_BYTES_MAX ((size_t)64 << 20)  /* of groups or sorted rows */
#define SELECT_CACHE_BYTES_MAX ((size_t)16 << 20) /* of the columns of joined records */
/* Of the keys that lookups have given. Later keys are not noted, so they may come twice. */
#define SELECT_SEEN_BYTES_MAX ((size_t)64 << 20)
#define SELECT_EXPLANATION_BYTES 1792u
#define SELECT_UNREADABLE "a node's answer is no answer to this query"
#define SELECT_SORT_HAS_NO_PAGES                                                                   \
    "a query with aggregates, groups or ORDER BY takes no page token, unless the keys or an "      \
    "index have its order"

/* What a step returns beside 0, which means that it has done its work. */
#define SELECT_WAIT QUOIT_NOT_FOUND

enum select_phase {
    SELECT_PREPARING,
    SELECT_READING,
    SELECT_GIVING,
    SELECT_ENDED
};

/* The requests that may come before the first page, as bits. */
enum select_question {
    SELECT_ASKS_RING = 1,
    SELECT_ASKS_BUCKET = 2,
    SELECT_ASKS_OTHER = 4,
    SELECT_ASKS_MAP = 8,
    SELECT_ASKS_SERVED = 16
};

struct select_join {
    uint32_t bucket;
    struct key_set cache;
    size_t row_bytes;         /* of the cache's rows */
    struct key_entry *wanted; /* the next row waits for it; the others are fetched ahead */
    uint32_t n_asked;         /* gets in flight */
    uint32_t n_kept;          /* answers since the latest batch began */
    uint32_t n_batches;       /* also the number of the latest one */
    uint32_t batch;           /* the most gets of the latest one */
    uint64_t n_arrived;       /* the walk's, when the latest one began */
    bool has_more;            /* the latest one had no room for more keys */
    bool has_answer;
    bool has_found;  /* a record, or sort keys under a key that has none */
    bool is_probing; /* for such sort keys; this counts in n_asked */
    uint32_t n_probes;
    bool is_serial; /* one batch at a time, since a value was large or a get has failed */
    bool is_full;   /* an answer has not fitted */
    int code;       /* of the wanted one */
    char text[WALK_TEXT_BYTES];
    struct buf row;
};

struct select_records {
    const struct quoit_record *list;
    size_t n;
};

struct quoit_select {
    struct quoit *q;
    struct quoit_options options; /* with the handle's defaults filled in */
    struct wire_id trace_id;      /* the handle's, when the select was opened */
    struct statement statement;
    char *page;                        /* the program's token, or NULL */
    uint64_t deadline_ms;              /* a time, or WALK_NEVER */
    uint32_t parallel, max_partitions; /* as the program has set them, or 0 */
    bool is_strict;                    /* a warning fails it */
    bool has_strict_failure;           /* one has done so */
    uint64_t n_read_checked;           /* of the tally, at the last check for warnings */
    enum select_phase phase;
    bool has_failed; /* as a whole, so it has no gaps */
    int code;        /* why the result is not complete, or 0 */
    char text[SCAN_EXECUTOR_TEXT_BYTES];

    unsigned asked; /* enum select_question */
    bool is_asking, is_explaining, has_plan;
    bool is_denied; /* indexes do not serve this user */
    uint64_t epoch; /* of the definitions that the plan is made of */
    uint32_t level; /* of the cluster */
    uint32_t bucket, n_replans;
    struct select_plan plan;
    struct scan_executor *reader; /* NULL: there is no plan, or an empty one */
    struct listing *listing;      /* takes the reader's records if the plan is BY_INDEX; or NULL */

    uint64_t cut_ms; /* a time: from then on, the listing may end early among stale entries */

    bool has_page; /* some page has been read */
    struct diagnostics diagnostics;
    struct partial_result *fold;
    size_t n_folded_rows;
    uint64_t n_to_skip;   /* plain rows that OFFSET has still to skip */
    bool has_polled;      /* in this call of select_next_row */
    struct buf projected; /* a row that the client has made of a record */
    struct buf token;     /* for offset_token_write */
    struct key_set seen;
    struct select_join join;
    struct select_witnesses *witnesses; /* the search that is running; or NULL */
    uint32_t n_searches;
    bool is_search; /* it looks for another select's witnesses */

    uint64_t n_rows;
    struct quoit_value row[STATEMENT_COLUMNS_MAX];
    char numbers[STATEMENT_COLUMNS_MAX][DECIMAL_TEXT_BYTES];
    char explanation[SELECT_EXPLANATION_BYTES];
    struct quoit_select_plan explained; /* its text is NULL before that */

    /* For client/sql. */
    struct sql_source *source; /* NULL: SQLite will not be needed */
    struct sql_run *sql;       /* runs in place of this select; or NULL */
    bool is_too_big;           /* its only failure is that the fold has passed its limit */
    struct sql_target *target; /* of an UPDATE or DELETE; or NULL */
    /* If `list` is set, a select that does not fold reads these in place of its bucket. */
    struct select_records supplied;
    /* If SQLite reads this select: takes the place of `row`, and no step polls the handle. */
    struct datum *table_row;
};

/* Of a prepared select: its text alone shows that it reads no record. */
static inline bool select_is_empty(const struct quoit_select *s)
{
    return !s->reader || s->reader->query.is_empty;
}

/* ---- select.c ---- */
/* Sets the mistake's sentence. Returns `code`. */
int select_refuse(struct quoit_mistake *mistake, int code, const char *why);
/* Gives a zeroed select the handle and limits of another, and a place for its rows. */
void select_inherit(struct quoit_select *s, const struct quoit_select *parent, struct datum *row);
void select_deinit(struct quoit_select *s);
/* One turn of the handle, which waits for at most wait_ms. */
void select_poll(struct quoit_select *s, uint64_t now_ms, uint64_t wait_ms);
/* Submits requests for pages. False: the next step has work without an answer. */
bool select_ask(struct quoit_select *s, uint64_t now_ms);
/* Repeats a step while it returns SELECT_WAIT, for up to wait_ms. */
int select_await(struct quoit_select *s, int wait_ms, int (*step)(struct quoit_select *s));

/* ---- execute.c ---- */
/* Ends the select without a result. Returns `code`. */
__attribute__((format(printf, 3, 4))) int select_fail(struct quoit_select *s, int code,
                                                      const char *format, ...);
/* Fills in the options, and submits a request whose `take` is set. As session_submit. */
int select_submit(struct quoit_select *s, struct session_request *req);
/* Asks for nothing more, for this reason. */
void select_interrupt(struct quoit_select *s, int code, const char *text);
/* A cell of a row, which borrows from `d` or `digits`. is_stored: it is the _value of `*`. */
struct quoit_value select_value(const struct datum *d, bool is_stored,
                                char digits[DECIMAL_TEXT_BYTES]);
/* 0 with `row` filled, SELECT_WAIT, or QUOIT_END once the select has ENDED. */
int select_next_row(struct quoit_select *s);

/* ---- prepare.c ---- */
/* Learns what the plan needs, and makes it. 0, SELECT_WAIT, or a failure that has ended it. */
int select_prepare(struct quoit_select *s);
/* After the walk has failed with `code`: true if it is PREPARING again, for a better plan. */
bool select_plans_anew(struct quoit_select *s, int code);
/* Frees the plan and all that was read by it. */
void select_forget_plan(struct quoit_select *s);
/* The partitions of the bucket, and those that the plan asks. */
void select_reach(const struct quoit_select *s, uint32_t *ret_all, uint32_t *ret_needed);

/* ---- join.c ---- */
/* Sets ret[] to the items of the joined record for a row's datum, which live until the next call.
 * 0, SELECT_WAIT, or a failure with its sentence in join.text. */
int select_join(struct quoit_select *s, const struct datum *by, struct datum *ret);

/* ---- witnesses.c ---- */
/* Call when the walk has ended. 0 or SELECT_WAIT. */
int select_seek_witnesses(struct quoit_select *s);
/* The select for which that waits, or NULL. */
struct quoit_select *select_searching(const struct quoit_select *s);
void select_end_search(struct quoit_select *s);

/* ---- explain_and_progress.c ---- */
/* As quoit_select_progress, with a valid size. */
int select_progress(struct quoit_select *s, struct quoit_select_progress *ret);
/* While plain rows are read: sets the remarks that later pages cannot refute. */
void select_warn_so_far(struct quoit_select *s);
/* Writes `text` for a walk that has gaps. */
void select_describe_gaps(struct quoit_select *s);
/* Fills `explained`, once the select is prepared. */
void select_explain(struct quoit_select *s);

#endif
