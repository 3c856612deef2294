/* scan_route: chooses the partition that a scan reads, in a bucket with its own partitions.
 *
 * Such a scan names order keys (proto/order_key.h) rather than a partition. Its page comes from the
 * first partition that may hold keys that it wants and that its user may read. Closed ranges are
 * skipped. At the end of that partition, the cursor is the lower bound of the next such partition:
 *
 *     bounds     |       g   closed   n          t         |
 *     wanted                [-------------------------)
 *     this page                       [----------)             and its last cursor is "t"
 *
 * So a scan ends only at the end of its range, and cursors do not depend on the partition map
 * (proto/scan_cursor.h): they survive splits and merges. A page that runs into one is routed again,
 * and asks the new slots. A bound in a cursor is always within a prefix that the user may read.
 *
 * Private to server/core.
 */
#ifndef QUOIT_CORE_SCAN_ROUTE_H
#define QUOIT_CORE_SCAN_ROUTE_H

#include "proto/order_span.h"
#include "proto/scan_cursor.h"
#include "server/core/request/op.h"
#include "server/core/ring/archive_marks.h"

/* It lies in op.bytes. */
struct scan_route {
    /* What the client has asked for. */
    struct order_span wanted;
    struct cursor at;
    uint64_t client_epoch;
    bool probes;
    /* What follows from that and a ring. op.scan.cursor is `at` as a store key. */
    uint64_t epoch;               /* of that ring; 0: the scan has to be aimed again */
    uint32_t feed_area;           /* of the partition's row */
    struct order_span part;       /* the order keys that are read; empty for the scan of one key */
    struct order_span asked;      /* the same as store keys */
    struct cursor beyond;         /* the cursor at the end of `asked` */
    bool met_closed;              /* before `part`, or between it and the next open partition */
    bool is_dropping;             /* keys up to the end of `part` are being dropped */
    struct period_range archived; /* the first such periods up to there */
    /* What the rounds of one page keep (coordinator_scan.c). */
    uint32_t n_rounds, unheard;
    size_t charged, n_kept;
    const struct wire_record *kept; /* in op.scan.kept */

    struct order_room wanted_bytes, part_bytes;
    uint8_t at_bytes[LIMIT_OPEN_CURSOR_BYTES], beyond_bytes[LIMIT_KEY_BYTES];
    uint8_t low_bytes[STORE_CURSOR_BYTES_MAX], high_bytes[STORE_CURSOR_BYTES_MAX];
    uint8_t cursor_bytes[STORE_CURSOR_BYTES_MAX];
};

/* What is wrong with a scan of such a bucket, in a sentence, or NULL. */
const char *scan_route_wrong(const struct wire_request *req);
/* The request has passed scan_route_wrong. */
void scan_route_init(struct scan_route *aim, const struct wire_request *req);
/* Lets the scan go on from a cursor, which is no CURSOR_NONE and lies outside the aim. */
void scan_route_move(struct scan_route *aim, struct slice cursor);
/* Sets op.partition and op.token by the present ring. RING_CLOSED: nothing is left to read. Returns
 * 0, or why the scan cannot be answered: ERR_UNKNOWN_BUCKET, ERR_ARCHIVED, ERR_NOT_YET with
 * is_dropping, or as partition_state_closed_refusal. */
int scan_route(const struct worker *w, struct op *op);

#endif
