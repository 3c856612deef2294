/* query_diagnostics: sums the counters in a query's pages, and derives warnings from them. Pure.
 *
 * Values have no schema, so a misspelt field, or a number stored as text, is not an error: the
 * query just matches too few records. The warnings point out such causes.
 */
#ifndef QUOIT_CLIENT_SELECT_QUERY_DIAGNOSTICS_H
#define QUOIT_CLIENT_SELECT_QUERY_DIAGNOSTICS_H

#include "client/select/statement.h"
#include "proto/query/tally_notes.h"

#define DIAGNOSTICS_SUMMARY_BYTES 1024u
#define DIAGNOSTICS_COUNT_BYTES sizeof("18,446,744,073,709,551,615")
/* Takes the name of the joined bucket. */
#define DIAGNOSTICS_SORT_KEYS                                                                      \
    "LEFT JOIN on _key alone finds only the record without a sort key, but keys of %s have only "  \
    "records with one. To join those, use JOIN, or name _sort after ON"
/* Follows a path. */
#define DIAGNOSTICS_UNKNOWN "is a field that none of the records read has. Case counts in its name"
/* These take a path twice, and follow a count of records or values. */
#define DIAGNOSTICS_SHIFTED                                                                        \
    "where %s has a UTC offset that changes the result: date_trunc ignores it, and date() does "   \
    "not. For UTC, apply date_trunc to datetime(%s)"
#define DIAGNOSTICS_MISREAD                                                                        \
    "where %s is a time that is spelt differently from the constant, and times compare as text. "  \
    "Spell them alike, or compare unixepoch(%s) with unixepoch() of the constant"
/* Takes a path. */
#define DIAGNOSTICS_ROUNDED                                                                        \
    "%s has more digits than a double keeps, and is rounded. Store such numbers as strings"
#define DIAGNOSTICS_BINARY_KEY                                                                     \
    "a key in the statement is not UTF-8, so it misses the records of clients that write UTF-8. "  \
    "If the text is in Windows-1252, save it as UTF-8. Give a binary key as a parameter"
/* For a path: three about skips, six about notes, and one about the joined bucket's. */
#define DIAGNOSTICS_REMARKS_MAX (10 * LIMIT_PROGRAM_PATHS + 7)

/* Zeroed at first. The owner deinits the arena. */
struct diagnostics {
    struct wire_tally tally; /* the sum of all pages */
    uint64_t n_matches;
    uint64_t n_typed;           /* rows that are made of a hash or set */
    bool has_old_page;          /* records were judged by the rules of 0.3 */
    bool is_cut_short;          /* a listing has ended among stale entries, before its LIMIT */
    bool has_binary_key;        /* see text_has_binary_key */
    bool is_of_write;           /* the select reads for an UPDATE or DELETE */
    bool is_unfinished;         /* pages may follow, so it is too early to miss a field */
    bool misses_sort_keys;      /* the join has met a key that has only records with sort keys */
    uint32_t type_tested_paths; /* bits: the statement minds their types itself */
    uint32_t key_paths;         /* bits: a join seeks them both as strings and as integers */
    bool has_witnesses;         /* records were hidden by their keys, and a few of them counted */
    uint64_t n_not_keys;        /* rows whose value the join could not look up */
    uint64_t n_joined_rounded[LIMIT_PROGRAM_PATHS]; /* joined records, as NOTE_ROUNDED */
    char summary[DIAGNOSTICS_SUMMARY_BYTES];
    const char *remarks[DIAGNOSTICS_REMARKS_MAX];
    size_t n_remarks;
    const char *of_skips;      /* a remark about records that were left out, or NULL */
    const char *of_wrong_rows; /* one about a wrong match, order, min or max; or NULL */
    const char *of_ties; /* one about numbers that certainly differ, and were equal; or NULL */
    const char *of_rounded[LIMIT_PROGRAM_PATHS]; /* for each path; or NULL */
    struct arena arena;
};

void diagnostics_add(struct diagnostics *f, const struct wire_scan_result *page);
/* Adds the counters of a select that has the same paths, in any order. */
void diagnostics_merge(struct diagnostics *f, const struct program *p,
                       const struct diagnostics *more, const struct program *its);
/* Writes `summary`. index: the name of the one in use, or "". */
void diagnostics_summarize(struct diagnostics *f, const struct statement *s, const char *index);
/* Appends a plan's advice to `summary`. It may be NULL or "". */
void diagnostics_advise(struct diagnostics *f, const char *advice);
/* Sets `remarks` for the pages so far. Without memory, one is left out. */
void diagnostics_warn(struct diagnostics *f, const struct statement *s);

/* Writes a number with commas, and returns it. */
const char *diagnostics_count_text(uint64_t n, char ret[DIAGNOSTICS_COUNT_BYTES]);

static inline uint64_t diagnostics_n_not_json(const struct diagnostics *f)
{
    return f->tally.is_sifted ? 0 : f->tally.n_not_json;
}

#endif
