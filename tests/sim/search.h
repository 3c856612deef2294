/* search: whether the history of one key of a strong bucket is linearizable.
 *
 * A history has the operations of clients, and the writes that any disk was asked to keep or that
 * a leader has replaced within a batch. The search looks for one order of the operations in which
 *
 *   - each takes effect between its call and its answer, and answers as a plain variable would;
 *   - one without an answer takes effect once, at any time after its call, or never;
 *   - each that changes the key makes one of the writes, and the hlc of their versions grows;
 *   - a value with a moment vanishes within slack_us of that moment, and does not return.
 *
 * A refused operation is left out of the history, so nothing explains its write if that is seen.
 * The writes only narrow the search down: they tell which versions an operation without an answer
 * can have made. (Wing and Gong, "Testing and verifying concurrent objects", 1993, with the memory
 * of states from Lowe, "Testing for linearizability", 2017.) Times are microseconds since 1970.
 */
#ifndef QUOIT_SIM_SEARCH_H
#define QUOIT_SIM_SEARCH_H

#include "proto/wire.h"

/* As slack_us: the clocks may be wrong by any time. */
#define SEARCH_ANY_TIME (UINT64_MAX / 4)

/* A value is a number in decimal, or a text that the number stands for. */
struct search_value {
    bool is_text;
    int64_t number;
};

struct search_write {
    struct version version; /* as clients see it */
    uint64_t request_id;
    uint64_t since_us; /* when the first disk was asked, or the batch was made */
    bool deletes;
    struct search_value value;
    uint64_t expires_ms;
};

enum search_outcome {
    SEARCH_UNKNOWN,
    SEARCH_WROTE,
    SEARCH_UNCHANGED, /* a read, a condition that failed, a delete of nothing */
    SEARCH_NOT_NUMBER,
    SEARCH_OVERFLOW
};

/* What an answer has told of the key as the operation found it. */
struct search_seen {
    bool has_existence, exists;
    bool has_value, has_moment;
    struct version version; /* none: not told */
    struct search_value value;
    uint64_t expires_ms;
};

struct search_op {
    uint64_t name; /* for messages */
    uint64_t call_us, answer_us;
    enum wire_update_kind kind; /* UPDATE_GET too */
    enum wire_condition condition;
    struct version if_version;
    struct search_value if_value, value; /* ADD: the amount is value.number */
    uint64_t request_id;
    struct wire_life life; /* nothing set: no moment */
    bool keeps_life;

    enum search_outcome outcome;
    struct version version; /* SEARCH_WROTE */
    struct search_seen seen;
};

struct search_history {
    struct search_op *ops;
    size_t n_ops;
    struct search_write *writes;
    size_t n_writes;
    uint64_t slack_us;
};

enum search_verdict {
    SEARCH_FOUND,
    SEARCH_NO_ORDER,
    SEARCH_OUT_OF_STEPS
};

/* Sorts both lists, and tries at most steps_max steps. Unless an order is found, *ret_name names
 * the operation that the best order could not take in. */
enum search_verdict search_order(struct search_history *history, uint64_t steps_max,
                                 uint64_t *ret_name);

#endif
