/* search: whether a history of strong keys has a serial order that keeps real time. For one key
 * that is linearizability; with transactions it is strict serializability.
 *
 * A history has the operations of clients, and the writes that any disk was asked to keep or that
 * a leader has replaced within a batch. The search looks for one order of the operations in which
 *
 *   - each takes effect between its call and its answer, and answers as a plain variable would;
 *   - one without an answer takes effect once, at any time after its call, or never;
 *   - each that changes a key makes one of its writes, and the hlc of their versions grows;
 *   - the items of a transaction take effect together, those of one key in order and as one write.
 *     All their conditions hold, unless the last one is refused: then nothing is written;
 *   - a value with a moment vanishes within slack_us of that moment, and does not return.
 *
 * A refused operation is left out of the history, so nothing explains its write if that is seen.
 * The writes only narrow the search down: they tell which versions an operation without an answer
 * can have made. (Wing and Gong, "Testing and verifying concurrent objects", 1993, with the memory
 * of states from Lowe, "Testing for linearizability", 2017.) Times are microseconds since 1970.
 */
#ifndef QUOIT_SIM_SEARCH_H
#define QUOIT_SIM_SEARCH_H

#include "proto/wire/wire.h"

/* As slack_us: the clocks may be wrong by any time. */
#define SEARCH_ANY_TIME (UINT64_MAX / 4)

/* Keys of one transaction. */
#define SEARCH_KEYS_MAX 8u

/* A value is a number in decimal, or a text that the number stands for. */
struct search_value {
    bool is_text;
    int64_t number;
};

/* Texts from this number on are documents, whose kind is their number modulo 64. */
#define SEARCH_DOCUMENTS (INT64_C(1) << 40)

static inline bool search_is_document(struct search_value value)
{
    return value.is_text && value.number >= SEARCH_DOCUMENTS;
}

struct search_write {
    uint32_t key;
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
    SEARCH_OVERFLOW,
    SEARCH_MET,    /* an item whose condition has held, and whose result was not told */
    SEARCH_REFUSED /* an item whose condition has failed, or an EXPIRE that found no key */
};

/* What an answer has told of the key as the operation found it. */
struct search_seen {
    bool has_existence, exists;
    bool has_value, has_moment;
    struct version version; /* none: not told */
    struct search_value value;
    uint64_t expires_ms;
    uint64_t missed; /* a bit for each kind that its value is not of. All but documents are of 0 */
};

struct search_op {
    uint64_t name; /* for messages */
    uint32_t key;
    uint32_t group; /* not 0: one transaction with all that have this name and group */
    uint32_t place; /* among the items of that transaction */
    uint64_t call_us, answer_us;
    enum wire_update_kind kind; /* UPDATE_GET too */
    enum wire_condition condition;
    struct version if_version;
    struct search_value if_value, value; /* the numbers of IF_AT_LEAST and of ADD, too */
    uint64_t request_id;
    struct wire_life life; /* nothing set: no moment */
    bool keeps_life;

    enum search_outcome outcome;
    struct version version; /* SEARCH_WROTE */
    struct search_seen seen;
    int64_t sum; /* SEARCH_WROTE, of an ADD in a transaction */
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
