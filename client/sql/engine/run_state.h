/* run_state: what a statement on SQLite holds. Shared by the files that run one.
 *
 *     the program's thread (run.c)          the statement's thread (step.c, read.c)
 *
 *     open: bind and prepare
 *     next: poll the handle, resume  ---->  plan each table, then step
 *           give the batch's rows    <----  a read waits, the batch is full, or the turn is over
 *
 * Only the program's thread polls, so callbacks run there. After a failure the statement's thread
 * no longer yields: it unwinds through SQLite, frees the database, and ends.
 */
#ifndef QUOIT_CLIENT_SQL_ENGINE_RUN_STATE_H
#define QUOIT_CLIENT_SQL_ENGINE_RUN_STATE_H

#include "client/select/select_state.h"
#include "client/sql/binder/binder.h"
#include "client/sql/engine/coroutine.h"
#include "client/sql/engine/dispatch.h"
#include "client/sql/functions.h"
#include "client/sql/temp_vfs.h"

#define RUN_TURN_MS 10u     /* of computing, for which a program's event loop stands still */
#define RUN_REMARKS_MAX 32u /* nobody reads more */
#define RUN_HAS_NO_PAGES                                                                           \
    "a statement that runs on SQLite takes no page token, unless it is a listing of one bucket "   \
    "without OFFSET"

/* A copy of what the program has asked for. */
struct sql_source {
    struct slice text;
    uint64_t max_temp_bytes, process_heap_bytes;
    size_t n_parameters;
    struct quoit_value parameters[];
};

struct run_table {
    bool has_read;          /* a read of it has given a row, or ended */
    bool has_lookups;       /* a select has sought the values of a join */
    struct sql_read *early; /* of its groups, before the table has asked for them; or NULL */
    struct sql_read *sum;   /* a closed read that has the counters of all, for warnings; or NULL */
};

struct run_counts {
    uint64_t n_partitions, n_done, n_read, n_not_json;
};

struct sql_run {
    struct quoit_select *select; /* the program's: has the handle, options and source */
    enum binder_pushdown pushdown;
    bool is_shallow, is_listing; /* as in struct binder_options */
    bool has_tokens;             /* it is a listing of one table, without OFFSET */
    const char *page;            /* the token behind the last record that the listing has read */
    const char *advice;          /* as in struct select_plan; or NULL */
    struct temp_vfs vfs;
    struct arena arena; /* names, remarks and the plan */
    const char **names;
    size_t n_columns;
    uint64_t limit; /* of `bound`, which ends with the statement */

    /* These are made again when the statement starts over. */
    struct bound_statement bound;
    struct sql_functions functions;
    sqlite3 *db, *spill;
    sqlite3_stmt *stmt;
    struct sql_tables *virtual_tables;
    struct run_table tables[BINDER_TABLES_MAX];
    struct sql_read *reads;   /* those that are open */
    struct run_counts closed; /* of the others */

    struct coroutine coroutine;
    uint64_t resumed_ms;
    uint64_t ask_ms;              /* when the program's quoit_stop_callback is due */
    struct quoit_select *awaited; /* the statement waits for its answers; or NULL */
    bool is_runnable;             /* counted in the handle's n_runnable */

    struct buf batch; /* rows: each value is a struct quoit_value, and then its text */
    size_t batch_at;  /* of the next row to give */
    struct quoit_value *row;
    bool has_rows; /* some row has entered the batch */
    uint64_t n_given;
    uint64_t n_excused; /* n_given at the last sql_reads_excuse */

    /* Of an UPDATE or DELETE. */
    char first_record[SQL_RECORD_NAME_BYTES];
    bool has_known_fields[BINDER_COLUMNS_MAX]; /* by column: what it reads is not misspelt */

    int code;        /* the first failure, or 0 */
    bool is_too_big; /* it is that of a table's groups */
    char text[SCAN_EXECUTOR_TEXT_BYTES];
    const char *remarks[RUN_REMARKS_MAX];
    size_t n_remarks;
    struct diagnostics total; /* for its summary */
};

/* ---- run.c: for the program's thread ---- */
/* Prepares select->source. 0, or a failure that fills *mistake. */
int sql_run_new(struct quoit_select *select, enum binder_pushdown pushdown, struct sql_run **ret,
                struct quoit_mistake *mistake);
void sql_run_free(struct sql_run *run); /* accepts NULL */
/* 0 with `row` filled, SELECT_WAIT, QUOIT_END, or a failure with `text`. */
int sql_run_next(struct sql_run *run, int wait_ms);
/* The same, with the select's `explained` filled. */
int sql_run_explain(struct sql_run *run, int wait_ms);
void sql_run_stop(struct sql_run *run);
void sql_run_progress(struct sql_run *run, struct quoit_select_progress *ret);

/* ---- step.c ---- */
/* Opens the database, binds and prepares. 0, or a failure that fills *mistake. */
int sql_step_prepare(struct sql_run *run, struct quoit_mistake *mistake);
/* Frees all that sql_step_prepare and the tables have made. May be repeated. */
void sql_step_unprepare(struct sql_run *run);
/* The coroutine's function. */
void sql_step_execute(void *ctx);
/* Yields if the present turn has lasted for turn_ms. Returns the statement's `code`. */
int sql_step_yield_after(struct sql_run *run, uint64_t turn_ms);

/* ---- refuse.c: for an UPDATE or DELETE ---- */
/* May block. Fails the statement if its current row may be wrong. 0 or a failure. */
int sql_refuse_row(struct sql_run *run);
/* The same for the row of a select that the native planner runs. */
int sql_refuse_native_row(struct quoit_select *s);
/* Fails it if it has rows, since they may be owed to what the nodes have skipped. */
void sql_refuse_skips(struct sql_run *run, const char *bucket, const char *remark);

/* ---- read.c ---- */
/* Opens a table's select: all columns of its groups, or else its keys. 0 or a failure. */
int sql_read_open_table(struct sql_run *run, size_t table, struct sql_read **ret);
/* Blocks until the bucket and its index are known to exist. 0 or a failure. */
int sql_read_prepare(struct sql_read *read);
/* Sets is_listing or `advice` of a statement that sorts to a limit. 0 or the statement's code. */
int sql_read_try_order(struct sql_run *run);
/* Blocks until the groups of all tables are known to fit into memory. 0 or a failure. */
int sql_reads_check_groups(struct sql_run *run);
/* For the program's thread, after a pause. Pending requests may have timed out through no fault of
 * the nodes, and are then repeated. */
void sql_reads_excuse(struct sql_run *run);
struct run_counts sql_reads_count(const struct sql_run *run);
/* Once the tables have closed their reads: warns if the statement has not failed, and frees. */
void sql_reads_end(struct sql_run *run);

#endif
