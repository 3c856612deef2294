/* Part of quoit.h: UPDATE and DELETE in SQL. */
#ifndef QUOIT_H
#error "include <quoit.h> instead"
#endif

/* ---- UPDATE and DELETE --------------------------------------------------------------------- */

/* These calls run the statements that write, which quoit_select_open refuses. Since 0.4.
 *
 *     [WITH ...] UPDATE bucket [[AS] alias] SET path = expression, ... [WHERE condition]
 *     [WITH ...] DELETE FROM bucket [[AS] alias] [WHERE condition]
 *
 * A statement first finds all its rows and computes their new values, and then writes them. Each
 * row is atomic: if its record has changed in between, WHERE and SET are evaluated again on the
 * version that is replaced. The statement as a whole is not atomic. UPDATE needs a strong bucket,
 * and keeps expiry times. Both need the permissions to read and to write.
 *
 * Beyond 8 MiB, the keys and new values wait in a temporary file of up to max_temp_bytes. */
struct quoit_execute;

/* True if the text is meant as an UPDATE or DELETE, valid or not. */
QUOIT_API bool quoit_sql_writes(const char *text);

/* Like quoit_select_open, but takes no page token. The deadline is suspended from the end of
 * quoit_execute_count to the first quoit_execute_write, so that a user can be asked. */
QUOIT_API int quoit_execute_open(struct quoit *q, const char *text,
                                 const struct quoit_select_how *how,
                                 const struct quoit_options *options, struct quoit_execute **ret,
                                 struct quoit_mistake *mistake);

/* Like quoit_select_explain, for the select that finds the rows. Call it before the next two. */
QUOIT_API int quoit_execute_explain(struct quoit_execute *execute, int wait_ms,
                                    struct quoit_select_plan *told, struct quoit_result *ret);

/* Finds the rows, and writes nothing. Waits as quoit_select_next does. Returns 0 once all are
 * found, QUOIT_NOT_FOUND if it has to be called again, or -QUOIT_ERR_x with a text in *ret, which
 * may be NULL. Any failure ends the statement, also that of one partition. Besides a select's:
 *
 * -QUOIT_ERR_NOT_STRONG: an UPDATE of a bucket that is not strong.
 * -QUOIT_ERR_REFUSED: SET does not fit a record; the temporary file has reached its limit; a
 * select would warn that it has guessed the table of a field, or rounded a long integer. */
QUOIT_API int quoit_execute_count(struct quoit_execute *execute, int wait_ms,
                                  struct quoit_result *ret);

/* Finds the rows unless that is done, and writes them, each at most once. Waits and returns like
 * quoit_execute_count, with 0 once every row is changed or skipped. Otherwise the code is
 * -QUOIT_ERR_UNKNOWN_OUTCOME if a row is in doubt, else that of the first failure. Whatever the
 * code, other rows may have been changed: see quoit_execute_progress. After the end, each call
 * returns the same again. */
QUOIT_API int quoit_execute_write(struct quoit_execute *execute, int wait_ms,
                                  struct quoit_result *ret);

/* Starts no further write, as after the deadline or quoit_stop_when. quoit_execute_write gives
 * those in flight up to a second, and ends with -QUOIT_ERR_CLOSED if rows are left. */
QUOIT_API void quoit_execute_stop(struct quoit_execute *execute);

/* How far a statement has got. Its pointers are valid until the next call with the statement. */
struct quoit_execute_progress {
    size_t size;        /* sizeof(struct quoit_execute_progress), set by the program */
    const char *bucket; /* its name */
    bool is_delete;
    uint64_t n_matched;   /* rows found: the sum of the next five */
    uint64_t n_changed;   /* updated or deleted */
    uint64_t n_skipped;   /* deleted by others meanwhile, or no longer matching */
    uint64_t n_failed;    /* certainly not written */
    uint64_t n_unknown;   /* possibly written */
    uint64_t n_remaining; /* not finished yet; after the end: not attempted */
    /* Warnings of the select that has found the rows. */
    const char *const *remarks;
    size_t n_remarks;
};

/* Sends no request. Returns 0, or -QUOIT_ERR_BAD_REQUEST if the size was not set. */
QUOIT_API int quoit_execute_progress(struct quoit_execute *execute,
                                     struct quoit_execute_progress *ret);

/* Ends the statement at any point, without waiting: writes in flight may still be done. Call it
 * before quoit_free. Accepts NULL. */
QUOIT_API void quoit_execute_close(struct quoit_execute *execute);
