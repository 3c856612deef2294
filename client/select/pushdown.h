/* pushdown: divides a statement's program between the nodes and the client. Pure.
 *
 * Every request for a page carries its program, so a long IN list is never sent. Nodes get a weaker
 * test in its place, which loses no match, and the client evaluates the condition again:
 *
 *     a IN (list)          a BETWEEN the least AND the greatest; with mixed types, a IS NOT NULL
 *     NOT a IN (list)      NOT a IS NULL
 *
 * A list of keys that are read one by one holds for all that is read, so nobody evaluates it.
 *
 * The nodes' program numbers its paths as the statement's does, and so do their tallies.
 */
#ifndef QUOIT_CLIENT_SELECT_PUSHDOWN_H
#define QUOIT_CLIENT_SELECT_PUSHDOWN_H

#include "proto/query/program.h"

/* What nodes send of a match. */
enum pushdown_output {
    PUSHDOWN_RESULT, /* the statement's rows, or its fold */
    PUSHDOWN_FIELDS, /* a row with the value of each path */
    PUSHDOWN_RECORDS
};

struct pushdown {
    const struct program *program;          /* the statement's */
    const struct program_instruction *keys; /* the list of the keys that are read, or NULL */
    enum pushdown_output output;
    bool filters; /* the client drops some of what the nodes send */
};

/* may_repeat: a record may come twice. level: of the cluster. */
struct pushdown pushdown_choose(const struct program *p, const struct program_instruction *keys,
                                bool may_repeat, uint32_t level);

/* Writes the nodes' program into the arena. rounds: long integers become reals, for nodes of 0.3.
 * 0 or -ERR_NO_MEMORY. */
int pushdown_write(const struct pushdown *d, bool rounds, struct arena *arena, struct slice *ret);

/* Reads the values of all paths from what a node has sent, unless the output is PUSHDOWN_RESULT.
 * Returns 1 for a match, 0 for none, or -ERR_BAD_REQUEST. The tally is that of program_truth. */
int pushdown_read(const struct pushdown *d, const struct key *key, struct slice sent,
                  struct wire_tally *tally, struct datum ret[LIMIT_PROGRAM_PATHS]);

#endif
