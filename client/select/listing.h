/* listing: gives the records of a lookup in an ordered index in the order of ORDER BY.
 *
 * Entries come in the order of their positions (proto/query/index_position.h), or in reverse. A
 * *run* is a stretch of records that this leaves unsorted. It is held until its end, and sorted:
 *
 *     records with one position        their order values or keys are longer than a position
 *     records with one order value     if ties go against the direction, as after a plain DESC
 *
 * A long run of the second kind is dropped, and read in the direction of its ties instead:
 *
 *                 more than TIES_MAX                   the value has ended
 *     AT a run --------------------------> IN its ties ---------------------> PAST that value
 *
 * So a page costs the same at any depth, unless positions are shared. A page token has the run, and
 * the last record that was given. The next page reads that run again, and skips what sorts up to
 * that record, whatever has become of it.
 */
#ifndef QUOIT_CLIENT_SELECT_LISTING_H
#define QUOIT_CLIENT_SELECT_LISTING_H

#include "client/library/scan_executor.h"
#include "client/select/select_plan.h"

#define LISTING_BYTES_MAX (64u << 20) /* of one run */

struct listing;

enum listing_step {
    LISTING_RECORD,
    LISTING_WAIT,
    LISTING_END
};

struct listing_record {
    struct key key;
    struct slice value;
};

/* Borrows the plan, whose question it changes, and its reader. token may be NULL. Returns 0,
 * -ERR_NO_MEMORY, or -ERR_BAD_REQUEST with a static sentence. listing_free accepts NULL. */
int listing_new(struct select_plan *plan, struct scan_executor *reader, const char *token,
                struct listing **ret, const char **ret_why);
void listing_free(struct listing *l);
/* In place of scan_executor_start. */
int listing_start(struct listing *l, const struct walk_config *config);
/* Call for each page that the walk keeps. */
void listing_note_page(struct listing *l, const struct wire_scan_result *page);

/* Shows the next record, which is valid until it is taken. n_wanted: the rows that the select may
 * still use, or PROGRAM_NO_LIMIT. may_cut: it may end early among stale entries. Returns a step,
 * -ERR_NO_MEMORY, or -ERR_FULL for a run that is too large. After LISTING_END, the reader's outcome
 * is the listing's. */
int listing_next(struct listing *l, uint64_t n_wanted, bool may_cut, struct listing_record *ret);
void listing_take(struct listing *l);
/* Makes the walk owe all that is not taken, so that it has a gap if it is abandoned. */
void listing_put_back(struct listing *l);

/* True if it has ended before its limit, because it met many stale entries. */
bool listing_is_cut_short(const struct listing *l);
/* Sets the token for what is not taken, valid until the next call; NULL if nothing is left. 0 or
 * -ERR_NO_MEMORY. */
int listing_token(struct listing *l, const char **ret);

#endif
