/* scan_window: how many pages a scan across partitions has in flight, and how large they are. It
 * serves the library's scans and watches, and the Redis port. Pure: the time is an argument.
 *
 * A scan of a small bucket spends its time on round trips, so the window grows as in TCP's slow
 * start: by one for each partition that came back in one small page and in time, which doubles it
 * in each round. A full, late or refused page halves it, and stops its growth for a few rounds.
 *
 * *In time* is within twice the time that pages take at the initial size. Where the nodes' CPUs or
 * disks are the limit, a wider window only makes pages wait longer, and so it stops growing.
 *
 * A wider window asks for smaller pages: all requests in flight together ask for no more bytes than
 * those of the initial window. A partition that has outgrown its first page continues with pages of
 * full size, which do not change the window unless they are late.
 */
#ifndef QUOIT_PROTO_SCAN_WINDOW_H
#define QUOIT_PROTO_SCAN_WINDOW_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define SCAN_WINDOW_MIN 16u  /* keeps the nodes of a local network busy */
#define SCAN_WINDOW_MAX 512u /* half of what a node accepts from one connection */
/* Shares of a page of full size. A page of the widest window has one. */
#define SCAN_WINDOW_SHARES (SCAN_WINDOW_MAX / SCAN_WINDOW_MIN)
/* Least size to assume for a record that a node has read, but has not sent in full. */
#define SCAN_WINDOW_RECORD_BYTES 64u

struct scan_window {
    uint32_t size, size_min, size_max; /* in requests */
    uint32_t n_asked, n_shares;        /* in flight */
    uint32_t n_held;                   /* small pages that must come before it grows again */
    uint32_t page_bytes;               /* of a page of full size */
    uint32_t late_ms;
    uint32_t base_ms; /* the longest time that a small page has taken at size_min */
};

/* One request for a page. */
struct scan_window_request {
    uint64_t sent_ms;
    uint32_t size; /* of the window at that time */
    uint32_t n_shares;
    bool continues; /* it is not the first request for its partition */
};

/* fixed_size: a size that never changes, with pages of full size; or 0. timeout_ms: of one page. */
void scan_window_init(struct scan_window *w, uint32_t fixed_size, uint32_t page_bytes,
                      uint32_t timeout_ms);
/* True if round trips have been long enough for a wider window to save time. */
bool scan_window_is_far(const struct scan_window *w);

/* Proposes a request. False: it has to wait for an answer. *ret is set in both cases. */
bool scan_window_ask(const struct scan_window *w, uint64_t now_ms, bool continues,
                     struct scan_window_request *ret);
/* The request's part of `full`, which is an amount for a page of full size. */
uint32_t scan_window_scale(const struct scan_window_request *request, uint32_t full);
/* Each request that is sent must be answered or fail. */
void scan_window_sent(struct scan_window *w, const struct scan_window_request *request);

/* The request was refused at first, as by OVERLOADED, and was retried. Call before its answer. */
void scan_window_back_off(struct scan_window *w, const struct scan_window_request *request);
/* has_more: the partition does not end with this page. */
void scan_window_answered(struct scan_window *w, const struct scan_window_request *request,
                          uint64_t now_ms, size_t bytes, bool has_more);
/* Returns to the initial size. True if the (negative) code may be due to a wider window, so that
 * the request deserves another attempt. */
bool scan_window_failed(struct scan_window *w, const struct scan_window_request *request, int code);

#endif
