/* page_retry: the retry policy of a query whose request for a page has failed. Pure.
 *
 * The session has already retried the request, but retries NO_QUORUM for only a quarter of a
 * second, which is shorter than a node restart at consistency `all`. And a query sends a thousand
 * requests, which must not each wait for a timeout. The rules, in order:
 *
 *   - A prefetch may have timed out while the application was not calling the library. It is sent
 *     again.
 *   - NO_QUORUM, UNREACHABLE, SHUTTING_DOWN and NOT_READY start an *outage*. A query that has had a
 *     response keeps retrying, for one timeout in total. The outage ends when such a retry
 *     succeeds. Otherwise requests become *hasty* (fail-fast): a partition without a quorum becomes
 *     a gap immediately, and all others are still read.
 *   - A failure that affects every partition ends the query.
 *   - So do PAGE_RETRY_SLOW_MAX consecutive slow failures, or slow failures for
 *     PAGE_RETRY_SLOW_TIMEOUTS timeouts.
 *   - Otherwise the partition becomes a gap (failed_partitions.h).
 */
#ifndef QUOIT_CLIENT_PAGE_RETRY_H
#define QUOIT_CLIENT_PAGE_RETRY_H

#include <stdbool.h>
#include <stdint.h>

#define PAGE_RETRY_PAUSE_MS 100u /* between requests for one page during an outage */
/* Time-outs after which an outage is forgotten, so that a long query outlasts a later restart. */
#define PAGE_RETRY_FORGET_TIMEOUTS 10u
#define PAGE_RETRY_SLOW_MAX 16u
#define PAGE_RETRY_SLOW_TIMEOUTS 3u

enum page_retry_verdict {
    PAGE_RETRY_AGAIN,   /* send the request again at once */
    PAGE_RETRY_LATER,   /* send it again after PAGE_RETRY_PAUSE_MS */
    PAGE_RETRY_GAP,     /* leave this partition */
    PAGE_RETRY_GIVE_UP, /* leave all partitions */
};

/* Zeroed but for timeout_ms at first. */
struct page_retry {
    uint32_t timeout_ms;
    bool has_answer, in_outage, is_polling;
    uint64_t outage_ms;  /* when the outage began */
    uint32_t n_slow;     /* failures since the last answer that took half a time-out or more */
    uint64_t slow_ms;    /* when the first of them was sent */
    uint64_t polled_ms;  /* time that the query has spent in finished polls */
    uint64_t polling_ms; /* when the present poll began */
};

/* One request for a page. */
struct page_retry_request {
    uint64_t sent_ms, polled_ms;
    bool is_ahead; /* the program did not wait for it when it was sent */
    bool is_hasty;
};

/* The query begins or ends a poll of the handle. */
void page_retry_poll(struct page_retry *p, uint64_t now_ms, bool begins);
struct page_retry_request page_retry_request(const struct page_retry *p, uint64_t now_ms,
                                             bool is_ahead);
/* `was_refused`: an earlier request for this page got PAGE_RETRY_LATER. */
void page_retry_answered(struct page_retry *p, bool was_refused);
enum page_retry_verdict page_retry_failed(struct page_retry *p, uint64_t now_ms,
                                          const struct page_retry_request *request, int code);
/* True for a (negative) code that every other request of the query would get too. */
bool page_retry_is_final(int code);

#endif
