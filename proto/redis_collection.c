/* redis_collection: see redis_collection.h. */
#include "proto/redis_collection.h"

#include "proto/base/err.h"

#include <stdlib.h>

static bool take(struct slice *rest, struct slice *ret)
{
    size_t len = 0, at = 0;

    for (; at < rest->len && rest->data[at] >= '0' && rest->data[at] <= '9'; at++) {
        if (len > LIMIT_COLLECTION_BYTES || (at > 0 && len == 0))
            return false;
        len = len * 10 + (size_t)(rest->data[at] - '0');
    }
    if (at == 0 || rest->len - at < len + 2 || rest->data[at] != ':' ||
        rest->data[at + 1 + len] != ',')
        return false;
    *ret = slice_of(rest->data + at + 1, len);
    *rest = slice_from(*rest, at + len + 2);
    return true;
}

bool collection_next(struct slice *rest, bool has_values, struct collection_entry *ret)
{
    struct collection_entry entry = {0};
    struct slice behind = *rest;

    if (!take(&behind, &entry.name) || (has_values && !take(&behind, &entry.value)))
        return false;
    *rest = behind;
    *ret = entry;
    return true;
}

bool collection_is_sound(struct slice text, bool has_values)
{
    struct collection_entry last, entry;

    if (text.len > LIMIT_COLLECTION_BYTES || !collection_next(&text, has_values, &last))
        return false;
    for (; collection_next(&text, has_values, &entry); last = entry)
        if (slice_compare(last.name, entry.name) >= 0)
            return false;
    return text.len == 0;
}

static int by_name_and_place(const void *left, const void *right)
{
    const struct collection_entry *a = left, *b = right;
    int order = slice_compare(a->name, b->name);

    return order ? order : (a->place > b->place) - (a->place < b->place);
}

size_t collection_sort(struct collection_entry *entries, size_t n)
{
    size_t n_kept = 0;

    if (n < 2)
        return n;
    for (size_t i = 0; i < n; i++)
        entries[i].place = i;
    qsort(entries, n, sizeof *entries, by_name_and_place);
    for (size_t i = 0; i < n; i++)
        if (i + 1 == n || !slice_equal(entries[i].name, entries[i + 1].name))
            entries[n_kept++] = entries[i];
    return n_kept;
}

static size_t count_digits(size_t number)
{
    size_t n = 1;

    for (; number >= 10; number /= 10)
        n++;
    return n;
}

size_t collection_entry_bytes(const struct collection_entry *entry, bool has_values)
{
    size_t bytes = count_digits(entry->name.len) + entry->name.len + 2;

    return has_values ? bytes + count_digits(entry->value.len) + entry->value.len + 2 : bytes;
}

static uint8_t *put(uint8_t *to, struct slice s)
{
    size_t n_digits = count_digits(s.len);

    for (size_t i = n_digits, len = s.len; i > 0; i--, len /= 10)
        to[i - 1] = (uint8_t)('0' + len % 10);
    to[n_digits] = ':';
    to = slice_put(to + n_digits + 1, s);
    *to = ',';
    return to + 1;
}

uint8_t *collection_put(uint8_t *to, const struct collection_entry *entry, bool has_values)
{
    to = put(to, entry->name);
    return has_values ? put(to, entry->value) : to;
}

int collection_build(struct collection_entry *entries, size_t n, bool has_values, struct buf *out)
{
    size_t bytes = 0;

    n = collection_sort(entries, n);
    for (size_t i = 0; i < n; i++)
        bytes += collection_entry_bytes(&entries[i], has_values);
    if (bytes > LIMIT_COLLECTION_BYTES)
        return -ERR_VALUE_TOO_LARGE;
    if (buf_reserve(out, bytes) < 0)
        return -ERR_NO_MEMORY;
    for (size_t i = 0; i < n; i++)
        out->len =
            (size_t)(collection_put(out->data + out->len, &entries[i], has_values) - out->data);
    return 0;
}
