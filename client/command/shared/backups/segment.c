/* segment: see segment.h. */
#include "client/command/shared/backups/segment.h"

#include <inttypes.h>
#include <stdlib.h>

#include "client/command/shared/backups/checksum.h"
#include "proto/base/c_string.h"
#include "proto/base/err.h"

#define MAGIC "quoit log\n" /* no line of a frame ends like this */
#define LENGTH_AT (sizeof(MAGIC) + CHECKSUM_DIGITS)
#define HEAD_BYTES (LENGTH_AT + 11)

struct text segment_folder_path(const struct segment_folder *f)
{
    return text_format(LOG_FOLDER "/%06" PRIu32 "-%08" PRIx32 "-%06" PRIu32 "-%" PRIu32 "-%" PRIu64
                                  "-%" PRIu32 "%s",
                       f->session, f->nonce, f->number, f->window, f->first_ms, f->base,
                       f->base_nonce ? text_format("-%08" PRIx32, f->base_nonce).s : "");
}

struct text segment_end_path(const struct segment_folder *end)
{
    return text_format(LOG_FOLDER "/" LOG_END_PREFIX "%s",
                       segment_folder_path(end).s + sizeof(LOG_FOLDER));
}

static uint64_t take_field(const char **at, int radix)
{
    char *end;
    uint64_t n = strtoull(*at, &end, radix);

    *at = end + (*end == '-');
    return n;
}

bool segment_folder_parse(const char *name, struct segment_folder *ret)
{
    const char *at = name;

    ret->session = (uint32_t)take_field(&at, 10);
    ret->nonce = (uint32_t)take_field(&at, 16);
    ret->number = (uint32_t)take_field(&at, 10);
    ret->window = (uint32_t)take_field(&at, 10);
    ret->first_ms = take_field(&at, 10);
    ret->base = (uint32_t)take_field(&at, 10);
    ret->base_nonce = (uint32_t)take_field(&at, 16);
    return !strcmp(segment_folder_path(ret).s + sizeof(LOG_FOLDER), name);
}

/* Shorter than HEAD_BYTES without memory. */
static struct text head_of(struct slice body)
{
    return text_format(MAGIC "%s %010zu\n", checksum_of(body).hex, body.len);
}

bool segment_append(struct buf *segment, const struct block *block)
{
    size_t n_json = json_dumpb(block->header, NULL, 0, JSON_COMPACT);
    size_t n_body = n_json + 1 + block->frames.len;
    struct text head;
    uint8_t *body;

    if (n_json == 0 || buf_reserve(segment, HEAD_BYTES + n_body) < 0)
        return false;
    body = segment->data + segment->len + HEAD_BYTES;
    if (json_dumpb(block->header, (char *)body, n_json, JSON_COMPACT) != n_json)
        return false;
    body[n_json] = '\n';
    slice_put(body + n_json + 1, block->frames);
    head = head_of(slice_of(body, n_body));
    if (strlen(head.s) != HEAD_BYTES)
        return false;
    slice_put(body - HEAD_BYTES, slice_str(head.s));
    segment->len += HEAD_BYTES + n_body;
    return true;
}

int segment_next(struct slice *rest, struct block *ret)
{
    char length[HEAD_BYTES - LENGTH_AT];
    struct slice left = *rest, head, body = {0};
    const uint8_t *newline;
    struct text expected;

    if (!slice_take(&left, HEAD_BYTES, &head))
        return SEGMENT_END;
    c_string_copy(length, sizeof(length), slice_from(head, LENGTH_AT));
    (void)slice_take(&left, strtoull(length, NULL, 10), &body);
    expected = head_of(body);
    if (strlen(expected.s) != HEAD_BYTES)
        return -ERR_NO_MEMORY;
    if (body.len == 0 || !slice_equal(head, slice_str(expected.s)))
        return memmem(rest->data + 1, rest->len - 1, MAGIC, strlen(MAGIC)) ? -ERR_CORRUPT
                                                                           : SEGMENT_END;
    newline = memchr(body.data, '\n', body.len);
    if (!newline)
        return -ERR_CORRUPT;
    ret->frames = slice_from(body, (size_t)(newline - body.data) + 1);
    ret->header =
        json_loadb((const char *)body.data, body.len - ret->frames.len, JSON_ALLOW_NUL, NULL);
    *rest = left;
    return ret->header ? 0 : -ERR_CORRUPT;
}
