/* Part of quoit.h: queries in SQL. */
#ifndef QUOIT_H
#error "include <quoit.h> instead"
#endif

/* ---- queries ------------------------------------------------------------------------------- */

/* A select asks a question of the JSON values of a bucket; `man quoit` has the language. Nodes
 * filter, count and group, and only the result comes to the program. A select sees what a scan at
 * its consistency would see, and is no snapshot. It needs cluster level 5.
 *
 * A handle that has had an answer in the last two seconds sends only the requests for pages, so
 * one row by key or by global index takes one round trip. Otherwise it fetches the ring first.
 *
 * Besides an iterator's pages, a select holds up to 64 MiB of groups or sorted rows, and 16 MiB
 * of a join's columns. An IN on a global index also remembers up to 64 MiB of returned keys, so
 * that a record whose value changes during the select is returned only once.
 *
 * A statement that the nodes cannot run alone, or whose groups or sorted rows pass that limit, runs
 * on the system's SQLite, which is loaded then. It has no partial result: a partition that cannot
 * be read, its deadline or a stop fails it. It has a thread of its own, which works only during
 * calls with the select, and runs no callback.
 *
 * Since 0.5, a select whose ORDER BY is the order of the keys or of an index is a *listing*. Its
 * rows count as plain rows. On SQLite, a listing has a page token only after its last row. If
 * stale index entries use up most of its timeout, it ends early, with a token and a remark. */
enum quoit_value_kind {
    QUOIT_VALUE_NULL = 0, /* also a field that is missing */
    QUOIT_VALUE_BOOL = 1, /* `integer` is 0 or 1 */
    QUOIT_VALUE_INTEGER = 2,
    QUOIT_VALUE_DOUBLE = 3,
    QUOIT_VALUE_STRING = 4, /* unescaped. A key is a string too, and need not be UTF-8 */
    /* The next two are never parameters. */
    QUOIT_VALUE_JSON = 5,  /* an array, an object, or the _value of `*`, as it is stored */
    QUOIT_VALUE_BYTES = 6, /* the _value of `*`, if it is not JSON */
    QUOIT_VALUE_BIG = 7    /* a whole number beyond int64_t: `text` is exact, `number` near */
};

/* A parameter sets its kind and the one field of that kind: `text` for BIG, below 2^127. A number
 * or boolean that has a text too stands for that text where it is compared with a key, or is a
 * pattern. In a row, `number` is set for every kind of number, and `text` for every kind: null,
 * booleans and numbers as JSON writes them. */
struct quoit_value {
    enum quoit_value_kind kind;
    int64_t integer;
    double number;
    const char *text; /* has no NUL at its end */
    size_t text_len;
};

#define QUOIT_SELECT_PARALLEL_MAX 64u
#define QUOIT_SELECT_TEMP_BYTES (UINT64_C(4) << 30)
#define QUOIT_SELECT_NO_TEMP 1u /* as max_temp_bytes: nothing is written to the local disk */

struct quoit_select_how {
    size_t size;                          /* sizeof(struct quoit_select_how), set by the program */
    const struct quoit_value *parameters; /* one for each `?`, in their order */
    size_t n_parameters;
    uint64_t deadline_ms; /* time for the whole select, after which it ends as partial; 0: none */
    /* Go on from this token of quoit_select_progress; NULL: from the start. Text and parameters
     * must be the same, except for LIMIT, which applies to each page. */
    const char *page;
    uint32_t parallel;       /* partitions that are read at a time; 0: 16 to 512, as in a scan */
    uint32_t max_partitions; /* refuse a select that would read more; 0: no bound */
    /* Since 0.4. Of SQLite's temporary files, in $TMPDIR or /var/tmp; 0: QUOIT_SELECT_TEMP_BYTES */
    uint64_t max_temp_bytes;
    /* If the statement runs on SQLite, sets its hard heap limit. That limit stays, and is shared by
     * all that use SQLite in the process. 0: it is left as it is. */
    uint64_t process_heap_bytes;
    /* Since 0.5. A warning (`remarks`) is an error: -QUOIT_ERR_REFUSED, with the warning as its
     * text. A select may have given rows by then; an UPDATE or DELETE has written nothing. */
    bool strict;
};

/* Why a select was not opened. */
struct quoit_mistake {
    size_t size;    /* sizeof(struct quoit_mistake), set by the program */
    bool has_place; /* false: the cause is not in the text */
    /* The bytes of the text that are meant. `len` is 0 where something is missing at its end. */
    size_t offset, len;
    char text[400]; /* a sentence */
};

struct quoit_select;

/* Parses the text, copies it and `how`, and sends nothing yet. The text names the bucket, so that
 * of the options is not used; their timeout is that of one page. `how` and `mistake` may be NULL.
 * Returns 0, -QUOIT_ERR_NO_MEMORY or -QUOIT_ERR_BAD_REQUEST, also if SQLite is needed and missing.
 */
QUOIT_API int quoit_select_open(struct quoit *q, const char *text,
                                const struct quoit_select_how *how,
                                const struct quoit_options *options, struct quoit_select **ret,
                                struct quoit_mistake *mistake);

/* The names of the columns, which live as long as the select: an item's alias, or else the item
 * as it is written; one name in quotes loses them. `*` gives _key, _sort and _value. Returns their
 * number. */
QUOIT_API size_t quoit_select_columns(const struct quoit_select *select,
                                      const char *const **ret_names);

/* Gives the next row: one value for each column, valid until the next call with this select. Waits
 * for it for up to wait_ms; -1: without end. With 0 it polls the handle once, for a program that
 * waits on quoit_fd for quoit_wait_ms, and calls again within 100 ms; SQLite then computes for
 * about 10 ms a call. Is refused inside a callback. Returns 0, QUOIT_NOT_FOUND if no row has come
 * in that time, QUOIT_END, or -QUOIT_ERR_x with a text in *ret, which may be NULL. After the end,
 * each call returns the same again.
 *
 * Plain rows come as they are read; aggregates, groups and sorted rows after the last page. A
 * partition that cannot be read becomes a gap, as in quoit_iter_next: the rows of the others are
 * given, and the select ends with the code of its first gap instead of QUOIT_END. Aggregates are
 * then partial, which quoit_select_progress tells before their first row. If no page at all has
 * been read, a failure has no rows.
 *
 * -QUOIT_ERR_UNKNOWN_BUCKET: of the bucket after FROM or JOIN.
 * -QUOIT_ERR_REFUSED: more than max_partitions, max_temp_bytes or process_heap_bytes; the
 * index that is named does not exist, does not serve the condition, or is not built yet; a warning
 * of a strict select.
 * -QUOIT_ERR_BAD_REQUEST: the token is of another select or cluster; an SQL function has failed.
 * -QUOIT_ERR_IO: a temporary file has failed.
 * -QUOIT_ERR_LEVEL_LOW, -QUOIT_ERR_UNSUPPORTED: the cluster or a node is too old. */
QUOIT_API int quoit_select_next(struct quoit_select *select, int wait_ms,
                                const struct quoit_value **ret_row, struct quoit_result *ret);

/* Asks for nothing more, as when quoit_stop_when stops quoit_select_next. What has not been given
 * or counted becomes gaps; the select gives its partial aggregates, and ends with
 * -QUOIT_ERR_CLOSED. */
QUOIT_API void quoit_select_stop(struct quoit_select *select);

/* How far a select has got. Its pointers are valid until the next call with the select. */
struct quoit_select_progress {
    size_t size;     /* sizeof(struct quoit_select_progress), set by the program */
    uint64_t n_rows; /* given */
    /* As in struct quoit_progress. Each key of `_key IN`, and each value that is looked up in a
     * global index, counts as one partition. */
    uint32_t n_partitions, n_done;
    const struct quoit_gap *gaps;
    size_t n_gaps;
    const char *text; /* what is missing and why, or why the select has failed; else "" */
    /* Token for the rows that have not been given; NULL: nothing is left, unless
     * `is_truncated`. Aggregates, groups, sorted rows and the rows of SQLite have none, except in
     * a listing. */
    const char *page;
    uint64_t n_read;     /* records that the condition has judged, also in pages read ahead */
    uint64_t n_not_json; /* those of them that have no fields; not counted with an index */
    /* One sentence, "10,000 records read; 3 are not JSON, 41 lack age"; "" if none was counted. */
    const char *summary;
    /* Sentences about likely mistakes: records that a comparison or a sum has skipped for their
     * type, a path that no record has. They are complete after the last page. */
    const char *const *remarks;
    size_t n_remarks;
    /* Since 0.4. Also if the groups or sorted rows have outgrown the plan. The partitions are then
     * those of all reads so far, and max_partitions bounds each read. */
    bool uses_sqlite;
    /* Since 0.5. More rows may exist, but no token leads to them: a select without tokens has
     * reached its LIMIT, has failed, or has not ended yet. */
    bool is_truncated;
    /* Since 0.5. A listing has ended before its LIMIT, among stale entries. `page` continues it. */
    bool is_cut_short;
};

/* Sends no request. Returns 0, -QUOIT_ERR_NO_MEMORY, or -QUOIT_ERR_BAD_REQUEST if the size was not
 * set. */
QUOIT_API int quoit_select_progress(struct quoit_select *select, struct quoit_select_progress *ret);

/* What a select reads. Its pointers live as long as the select. */
struct quoit_select_plan {
    size_t size;           /* sizeof(struct quoit_select_plan), set by the program */
    const char *text;      /* all of the following in sentences */
    const char *bucket;    /* its name */
    uint32_t n_needed;     /* partitions that it asks; with keys or values, one for each */
    uint32_t n_partitions; /* of the bucket */
    uint32_t parallel;
    enum quoit_level level;
    const char *index; /* name of the index that it uses; "": none */
    bool is_global;
    const char *why_no_index; /* a sentence if the bucket has an index and none is used; else "" */
    bool streams;             /* rows come as they are read, and there are page tokens */
    uint64_t limit;           /* its LIMIT; UINT64_MAX: none */
    const char *joined;       /* name of the bucket after JOIN; "": none. Since 0.4 */
    /* Since 0.4. If true, `text` has a line for each bucket, and the partitions are their sums;
     * `bucket` and the index are those of the first, `streams` is false, and `limit` is none. */
    bool uses_sqlite;
};

/* Tells the plan, and reads no record. Call it before the first quoit_select_next, which may
 * follow. Waits and returns like that, with 0 for the plan; max_partitions does not count. */
QUOIT_API int quoit_select_explain(struct quoit_select *select, int wait_ms,
                                   struct quoit_select_plan *told, struct quoit_result *ret);

/* Ends the select at any point, without waiting. Call it before quoit_free. Accepts NULL. */
QUOIT_API void quoit_select_close(struct quoit_select *select);
