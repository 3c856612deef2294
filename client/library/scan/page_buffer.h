/* page_buffer: one page of scan results, kept until the caller has consumed its records. Pure.
 *
 * A page is a single allocation: each record is a header followed by its bytes, and the cursor
 * comes last.
 */
#ifndef QUOIT_CLIENT_PAGE_BUFFER_H
#define QUOIT_CLIENT_PAGE_BUFFER_H

#include "proto/api/quoit.h"
#include "proto/wire/wire.h"

struct page {
    struct page *next;   /* of the same partition */
    size_t bytes;        /* of the allocation */
    uint64_t now;        /* the answering node's clock; 0: not given */
    uint32_t count;      /* records that were only counted */
    uint32_t n_left;     /* records that have not been taken */
    bool was_deleted;    /* the record that was taken last has no value; only feeds give such */
    uint8_t taken_type;  /* enum value_type of that record */
    const uint8_t *at;   /* the next of them */
    struct slice cursor; /* empty: the partition ends with this page */
    uint8_t data[];
};

/* Bytes that page_new allocates. */
size_t page_bytes(const struct wire_scan_result *scan);
/* Copies the answer. NULL: no memory. Release it with free(). */
struct page *page_new(const struct wire_scan_result *scan, uint64_t now);
/* n_left > 0. The record borrows the page's bytes. */
void page_take(struct page *page, struct quoit_record *ret, uint64_t *ret_expires_ms);

#endif
