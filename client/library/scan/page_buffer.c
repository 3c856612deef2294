/* page_buffer: see page_buffer.h. */
#include "client/library/scan/page_buffer.h"

#include <assert.h>
#include <stdlib.h>

/* Not aligned in the page, so it is copied in and out. */
struct head {
    struct quoit_version version;
    uint64_t expires_ms;
    uint32_t value_len : 29, deleted : 1, type : 2;
    uint16_t key_len, sort_len;
};

size_t page_bytes(const struct wire_scan_result *scan)
{
    size_t bytes = sizeof(struct page) + scan->n_records * sizeof(struct head) + scan->cursor.len;

    for (size_t i = 0; i < scan->n_records; i++) {
        const struct wire_record *r = &scan->records[i];

        bytes += r->key.partition.len + r->key.sort.len + r->state.value.len;
    }
    return bytes;
}

struct page *page_new(const struct wire_scan_result *scan, uint64_t now)
{
    size_t bytes = page_bytes(scan);
    struct page *page = malloc(bytes);
    uint8_t *at;

    if (!page)
        return NULL;
    *page = (struct page){
        .bytes = bytes, .now = now, .count = scan->count, .n_left = (uint32_t)scan->n_records};
    page->at = at = page->data;
    for (size_t i = 0; i < scan->n_records; i++) {
        const struct wire_record *r = &scan->records[i];
        struct head head = {.version = {r->state.version.hlc, r->state.version.actor},
                            .expires_ms = r->state.expires_ms,
                            .value_len = r->state.value.len & (UINT32_MAX >> 3),
                            .deleted = r->state.deleted,
                            .type = r->state.type & 3u,
                            .key_len = (uint16_t)r->key.partition.len,
                            .sort_len = (uint16_t)r->key.sort.len};

        at = slice_put(at, slice_of(&head, sizeof(head)));
        at = slice_put(at, r->key.partition);
        at = slice_put(at, r->key.sort);
        at = slice_put(at, r->state.value);
    }
    page->cursor = slice_of(at, scan->cursor.len);
    slice_put(at, scan->cursor);
    return page;
}

void page_take(struct page *page, struct quoit_record *ret, uint64_t *ret_expires_ms)
{
    const uint8_t *key = page->at + sizeof(struct head), *value;
    struct head head;

    assert(page->n_left > 0);
    memcpy(&head, page->at, sizeof(head));
    value = key + head.key_len + head.sort_len;
    *ret = (struct quoit_record){.key = key,
                                 .key_len = head.key_len,
                                 .sort_key = head.sort_len ? key + head.key_len : NULL,
                                 .sort_key_len = head.sort_len,
                                 .value = value,
                                 .value_len = head.value_len,
                                 .version = head.version};
    *ret_expires_ms = head.expires_ms;
    page->at = value + head.value_len;
    page->was_deleted = head.deleted;
    page->taken_type = head.type;
    page->n_left--;
}
