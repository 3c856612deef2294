/* records: see records.h. */
#include "server/core/record/records.h"
#include "storage/merge.h"

size_t records_size(const struct wire_record *records, size_t n)
{
    size_t bytes = n * sizeof *records + _Alignof(struct wire_record);

    for (size_t i = 0; i < n; i++)
        bytes += record_bytes(&records[i]);
    return bytes;
}

struct blob *records_copy(const struct wire_record *records, size_t n, struct slice *cursor,
                          const struct wire_record **ret)
{
    struct blob *blob = blob_new(records_size(records, n) + (cursor ? cursor->len : 0));
    struct wire_record *copy;
    uint8_t *at;

    if (!blob)
        return NULL;
    at = blob->data;
    at += (_Alignof(struct wire_record) - (uintptr_t)at % _Alignof(struct wire_record)) %
          _Alignof(struct wire_record);
    copy = (struct wire_record *)(void *)at;
    at += n * sizeof *records;
    for (size_t i = 0; i < n; i++) {
        copy[i] = records[i];
        copy[i].key.partition = slice_keep(&at, records[i].key.partition);
        copy[i].key.sort = slice_keep(&at, records[i].key.sort);
        copy[i].state.value = slice_keep(&at, records[i].state.value);
    }
    if (cursor)
        *cursor = slice_keep(&at, *cursor);
    *ret = copy;
    return blob;
}

/* A version stands for its value, unless that was dropped at its expiry. */
uint64_t records_digest(const struct wire_record *records, size_t n)
{
    uint64_t digest = 0;

    for (size_t i = 0; i < n; i++) {
        const struct wire_record *r = &records[i];
        const uint8_t flags[] = {r->state.deleted, r->state.hollow, r->state.intent};
        struct state brief = {
            .kind = STATE_LWW, .version = r->state.version, .value = slice_of(flags, sizeof flags)};

        digest ^= merge_digest(&r->key, &brief);
    }
    return digest | 1;
}
