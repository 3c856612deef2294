/* log_list: records gathered by one thread on their way to the log.
 *
 *   pieces   [ 0: iov 0..2, 3 records ][ 1: iov 3, 1 record ] ...
 *   iov      | copied run | blob | copied run || blob ...
 *   chunks   bytes that were copied, in runs: small records one after the other are one iov
 *
 * Pieces are cut while the list is filled, at the same places whatever the log thread does later:
 * the promise of log_room.c counts on it. A record joins the last piece if that stays within a
 * group, else it begins a new one; one that is larger than a group is a piece of its own.
 *
 * A value of at least LOG_REF_BYTES_MIN is referenced in its blob; a smaller one is copied, because
 * a reference would keep a whole receive buffer alive. The threshold also bounds the iovecs of a
 * piece: at most 2 per 4 KiB referenced, plus one per chunk (two neighbouring chunks hold at least
 * a chunk's worth of bytes). That is below 600 for a piece of 1 MiB.
 */
#include "proto/base/array.h"
#include "storage/log/log_impl.h"

#include <assert.h>
#include <stdlib.h>

#include "proto/base/err.h"

#define SPARE_ITEMS_MAX 1024u

/* Room for one more record: two vectors, an owner, the beginning of a piece. */
static bool grow_vectors(struct log_list *list)
{
    void *p = array_grow(list->iov, &list->cap_iov, list->n_iov + 2, sizeof(*list->iov));

    if (!p)
        return false;
    list->iov = p;
    p = array_grow(list->owners, &list->cap_owners, list->n_owners + 1, sizeof(struct blob *));
    if (!p)
        return false;
    list->owners = p;
    p = array_grow(list->pieces, &list->cap_pieces, list->n_pieces + 1, sizeof(*list->pieces));
    if (!p)
        return false;
    list->pieces = p;
    return true;
}

/* Makes sure that the first chunk has `bytes` of free space. */
static bool reserve_bytes(struct log_list *list, size_t bytes)
{
    struct log_chunk *c = list->chunks;
    size_t cap = bytes > LOG_CHUNK_BYTES ? bytes : LOG_CHUNK_BYTES;

    if (c && bytes <= c->cap - c->used)
        return true;
    c = malloc(sizeof(*c) + cap);
    if (!c)
        return false;
    c->next = list->chunks;
    c->cap = cap;
    c->used = 0;
    list->chunks = c;
    return true;
}

/* Not inlined: a recycled list has the room. */
__attribute__((noinline)) static bool make_room(struct log_list *list, size_t bytes)
{
    return grow_vectors(list) && reserve_bytes(list, bytes);
}

static bool has_room(const struct log_list *list, size_t bytes)
{
    return list->n_iov + 2 <= list->cap_iov && list->n_owners < list->cap_owners &&
           list->n_pieces < list->cap_pieces && list->chunks &&
           bytes <= list->chunks->cap - list->chunks->used;
}

struct log_list *log_list_make(const struct log_room *room)
{
    struct log_list *list = calloc(1, sizeof(*list));

    if (!list)
        return NULL;
    list->piece_bytes_max = log_room_piece_bytes(room);
    list->record_bytes_max = log_room_record_bytes(room);
    return list;
}

void log_list_clear(struct log_list *list)
{
    struct log_chunk *keep = NULL, *next;

    for (size_t i = 0; i < list->n_owners; i++)
        blob_unref(list->owners[i]);
    for (struct log_chunk *c = list->chunks; c; c = next) {
        next = c->next;
        if (!keep && c->cap == LOG_CHUNK_BYTES) {
            keep = c;
            keep->used = 0;
        } else {
            free(c);
        }
    }
    if (keep)
        keep->next = NULL;
    list->chunks = keep;
    if (list->cap_iov > SPARE_ITEMS_MAX) {
        free(list->iov);
        list->iov = NULL;
        list->cap_iov = 0;
    }
    list->next = NULL;
    list->last = NULL;
    list->n_iov = list->n_owners = list->n_pieces = list->bytes = list->n_placed = 0;
}

void log_list_destroy(struct log_list *list)
{
    if (!list)
        return;
    log_list_clear(list);
    free(list->chunks);
    free(list->iov);
    free(list->owners);
    free(list->pieces);
    free(list);
}

static inline void push_iov(struct log_list *list, struct log_piece *piece, const void *data,
                            size_t len)
{
    struct iovec *last = piece->n_iov ? &list->iov[list->n_iov - 1] : NULL;

    if (last && (const uint8_t *)last->iov_base + last->iov_len == data) {
        last->iov_len += len;
        return;
    }
    assert(list->iov && list->n_iov < list->cap_iov);
    list->iov[list->n_iov++] = (struct iovec){.iov_base = (void *)(uintptr_t)data, .iov_len = len};
    piece->n_iov++;
}

/* Counts a record into the last piece, or into a new one, and returns that piece. */
static struct log_piece *join_piece(struct log_list *list, size_t bytes)
{
    struct log_piece *end = list->pieces + list->n_pieces;

    assert(list->pieces);
    if (list->n_pieces == 0 || end[-1].bytes + bytes > list->piece_bytes_max) {
        *end++ = (struct log_piece){.iov_first = list->n_iov};
        list->n_pieces++;
    }
    end[-1].bytes += (uint32_t)bytes;
    end[-1].count++;
    list->bytes += bytes;
    return end - 1;
}

uint8_t *log_list_place(struct log_list *list, uint8_t type, size_t head_len, struct slice tail,
                        struct blob *owner)
{
    bool refers = owner && tail.len >= LOG_REF_BYTES_MIN;
    size_t len = head_len + tail.len;
    size_t copied = LOG_RECORD_HEADER_BYTES + (refers ? head_len : len);
    struct log_piece *piece;
    uint8_t *at;

    assert(len <= LOG_RECORD_BYTES_MAX);
    assert(LOG_RECORD_HEADER_BYTES + len <= list->record_bytes_max);
    list->last = NULL; /* make_room may begin a chunk */
    if (!has_room(list, copied) && !make_room(list, copied))
        return NULL;
    piece = join_piece(list, LOG_RECORD_HEADER_BYTES + len);
    at = list->chunks->data + list->chunks->used;
    list->chunks->used += copied;
    push_iov(list, piece, at, copied);
    log_record_encode(type, (uint32_t)len, at);
    list->last = refers ? NULL : at;
    list->last_type = type;
    at += LOG_RECORD_HEADER_BYTES;
    if (refers) {
        push_iov(list, piece, tail.data, tail.len);
        list->owners[list->n_owners++] = blob_ref(owner);
    } else {
        slice_put(at + head_len, tail);
    }
    return at;
}

uint8_t *log_list_extend(struct log_list *list, uint8_t type, size_t head_len, struct slice tail,
                         struct blob *owner)
{
    size_t len = head_len + tail.len;
    struct log_chunk *chunk = list->chunks;
    struct log_piece *piece = list->last ? &list->pieces[list->n_pieces - 1] : NULL;
    uint8_t *at;

    if (!piece || list->last_type != type || tail.len >= LOG_REF_BYTES_MIN ||
        len > chunk->cap - chunk->used || piece->bytes + len > list->piece_bytes_max)
        return log_list_place(list, type, head_len, tail, owner);
    at = chunk->data + chunk->used;
    log_record_resize(list->last, (uint32_t)(at + len - list->last) - LOG_RECORD_HEADER_BYTES);
    chunk->used += len;
    list->iov[list->n_iov - 1].iov_len += len;
    piece->bytes += (uint32_t)len;
    list->bytes += len;
    slice_put(at + head_len, tail);
    return at;
}

int log_list_add(struct log_list *list, uint8_t type, const struct slice *pieces, size_t n_pieces,
                 struct blob *owner)
{
    struct slice tail = n_pieces ? pieces[--n_pieces] : (struct slice){0};
    size_t head_len = 0;
    uint8_t *at;

    for (size_t i = 0; i < n_pieces; i++)
        head_len += pieces[i].len;
    at = log_list_place(list, type, head_len, tail, owner);
    if (!at)
        return -ERR_NO_MEMORY;
    for (size_t i = 0; i < n_pieces; i++)
        at = slice_put(at, pieces[i]);
    return 0;
}

size_t log_list_bytes(const struct log_list *list)
{
    return list->bytes;
}
