/* del_range_rules: the rules of a range delete: its timestamp, which records it deletes, and when
 * it gives up. Pure.
 *
 * The timestamp, or *stamp*, separates the records that are deleted from those that stay. Each
 * partition is probed first. Its coordinator adopts the replicas' clocks, so the highest clock in
 * all responses is above every write that was acknowledged earlier. The stamp is that clock minus
 * one.
 *
 * A node's clock may be far ahead without the node knowing it yet. Its responses are ignored if
 * they are more than DEL_RULES_AHEAD_MS ahead of the median node. With two nodes the earlier one is
 * trusted: a stamp that is too low deletes too little, which running the delete again fixes.
 */
#ifndef QUOIT_CLIENT_DEL_RANGE_RULES_H
#define QUOIT_CLIENT_DEL_RANGE_RULES_H

#include "proto/base/slice.h"

/* Lead that no right clock has over another: twice LIMIT_CLOCK_AHEAD_MS. */
#define DEL_RULES_AHEAD_MS 1000u
#define DEL_RULES_TEXT_BYTES 320u /* fits the longest sentence about a rate */

/* The highest clock that one node has told. Its lead over the client's clock lies between two
 * bounds, because the moment of the answer lies between sending and receiving. */
struct del_rules_clock {
    const char *address; /* borrowed */
    uint64_t now;
    int64_t lead_least_ms, lead_most_ms;
};

/* Zeroed at first. */
struct del_rules {
    struct del_rules_clock *clocks;
    size_t n_clocks;
    uint64_t stamp, stamp_ms; /* stamp_ms: when it was made, on the client's clock */
    uint64_t n_deleted, n_newer, n_failed;
    bool is_failing;     /* no delete has succeeded since failing_ms */
    uint64_t failing_ms; /* when one failed */
    bool is_in_doubt;    /* a delete that counts as failed may have been done */
    int code;            /* of the first delete that failed */
    char text[DEL_RULES_TEXT_BYTES];
};

enum del_rules_fate {
    DEL_RULES_STAMPED, /* delete it with the stamp */
    DEL_RULES_PLAIN, /* a wrong clock dated it in the future: only an ordinary delete reaches it */
    DEL_RULES_STAYS  /* it was written after the start */
};

void del_rules_deinit(struct del_rules *s);

/* Notes the clock in the answer to a probe. 0 or -ERR_NO_MEMORY. */
int del_rules_note_clock(struct del_rules *s, const char *address, uint64_t now, uint64_t sent_ms,
                         uint64_t received_ms);
/* Sets the stamp. False: no answer had a clock. */
bool del_rules_make_stamp(struct del_rules *s, uint64_t now_ms);
/* hlc: of the record; page_now: the clock in the answer that brought it. */
enum del_rules_fate del_rules_fate(const struct del_rules *s, uint64_t now_ms, uint64_t hlc,
                                   uint64_t page_now);

void del_rules_deleted(struct del_rules *s);
/* Notes a delete that failed. True if further ones are useless: the failure concerns all records,
 * or deletes have done nothing but fail for half a time-out. */
bool del_rules_failed(struct del_rules *s, uint64_t now_ms, uint32_t timeout_ms, int code,
                      struct slice text);
/* The code of a call that has ended with `code`. A refusal of the user says that nothing was done,
 * so it gives way to -ERR_UNKNOWN_OUTCOME if a delete is in doubt. */
int del_rules_outcome(const struct del_rules *s, int code);

/* Adds those of `names` ("n2, n3") that the list lacks. The list is a string without its NUL in
 * `len`, or has no bytes. 0 or -ERR_NO_MEMORY. */
int del_rules_add_names(struct buf *list, struct slice names);

#endif
