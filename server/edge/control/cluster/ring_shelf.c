/* ring_shelf: keeps the last rings, and makes and applies patches between rings.
 *
 * A job decides a ring for every few slots that move, and each ring differs from the previous one
 * in a few places. Sent whole to every member, large rings would be most of the network's traffic.
 * So a patch is sent: the new ring compressed by zstd with the old ring as its dictionary (`zstd
 * --patch-from`). That leaves some hundred bytes whatever has changed, and needs no knowledge of a
 * ring's format.
 *
 * A packed ring is the same byte for byte on every node, unless nodes run different versions; the
 * hash of the old ring shows that. A node whose old ring differs, or that has none, is sent the
 * whole ring.
 */
#include "server/edge/control/cluster/ring_shelf.h"

#include <xxhash.h>
#include <zstd.h>

#include "proto/base/err.h"

/* Speed matters more than the last byte: this thread also gossips. With 1000 members and 16384
 * partitions a patch takes 0.3 ms to make and 0.04 ms to apply. */
#define LEVEL 3
/* Two of the largest rings, old and new, lie within 2^23 bytes. */
#define WINDOW_LOG 23

static void drop(struct shelved_ring *r)
{
    buf_deinit(&r->bytes);
    *r = (struct shelved_ring){0};
}

void ring_shelf_put(struct ring_shelf *s, uint64_t epoch, struct slice ring)
{
    struct shelved_ring *to = &s->rings[0];

    for (uint32_t i = 0; i < RING_SHELF_MAX; i++) {
        if (s->rings[i].epoch == epoch)
            return;
        if (s->rings[i].epoch < to->epoch)
            to = &s->rings[i];
    }
    if (epoch < to->epoch)
        return;
    drop(to);
    if (buf_append_slice(&to->bytes, ring) < 0) {
        drop(to);
        return;
    }
    to->epoch = epoch;
    to->hash = XXH3_64bits(ring.data, ring.len);
}

const struct shelved_ring *ring_shelf_find(const struct ring_shelf *s, uint64_t until_epoch)
{
    const struct shelved_ring *found = NULL;

    for (uint32_t i = 0; i < RING_SHELF_MAX; i++)
        if (s->rings[i].epoch > 0 && s->rings[i].epoch <= until_epoch &&
            (!found || s->rings[i].epoch > found->epoch))
            found = &s->rings[i];
    return found;
}

int ring_shelf_diff(const struct shelved_ring *from, struct slice ring, struct buf *out,
                    struct wire_ring_patch *ret)
{
    size_t at = out->len, most = ZSTD_compressBound(ring.len), n;
    ZSTD_CCtx *zstd = ZSTD_createCCtx();

    if (!zstd || buf_reserve(out, most) < 0) {
        ZSTD_freeCCtx(zstd);
        return -ERR_NO_MEMORY;
    }
    ZSTD_CCtx_setParameter(zstd, ZSTD_c_compressionLevel, LEVEL);
    ZSTD_CCtx_setParameter(zstd, ZSTD_c_windowLog, WINDOW_LOG);
    ZSTD_CCtx_setParameter(zstd, ZSTD_c_checksumFlag, 1);
    ZSTD_CCtx_refPrefix(zstd, from->bytes.data, from->bytes.len);
    n = ZSTD_compress2(zstd, out->data + at, most, ring.data, ring.len);
    ZSTD_freeCCtx(zstd);
    if (ZSTD_isError(n)) /* there is room for any result */
        return -ERR_NO_MEMORY;
    out->len = at + n;
    *ret = (struct wire_ring_patch){
        .from = from->epoch, .from_hash = from->hash, .bytes = slice_of(out->data + at, n)};
    return 0;
}

static int unpack(const struct shelved_ring *from, struct slice patch, struct buf *out, size_t len)
{
    ZSTD_DCtx *zstd = ZSTD_createDCtx();
    size_t n;

    if (!zstd || buf_reserve(out, len) < 0) {
        ZSTD_freeDCtx(zstd);
        return -ERR_NO_MEMORY;
    }
    ZSTD_DCtx_setParameter(zstd, ZSTD_d_windowLogMax, WINDOW_LOG);
    ZSTD_DCtx_refPrefix(zstd, from->bytes.data, from->bytes.len);
    n = ZSTD_decompressDCtx(zstd, out->data + out->len, len, patch.data, patch.len);
    ZSTD_freeDCtx(zstd);
    if (ZSTD_isError(n) || n != len)
        return -ERR_CORRUPT;
    out->len += len;
    return 0;
}

int ring_shelf_patch(const struct ring_shelf *s, const struct wire_ring_patch *patch,
                     struct buf *out)
{
    const struct shelved_ring *from = ring_shelf_find(s, patch->from);
    unsigned long long len = ZSTD_getFrameContentSize(patch->bytes.data, patch->bytes.len);

    if (!from || from->epoch != patch->from || from->hash != patch->from_hash)
        return -ERR_NOT_YET;
    if (len > LIMIT_REGISTER_RING_BYTES) /* also catches zstd's "unknown" and "error" */
        return -ERR_CORRUPT;
    return unpack(from, patch->bytes, out, (size_t)len);
}

void ring_shelf_deinit(struct ring_shelf *s)
{
    for (uint32_t i = 0; i < RING_SHELF_MAX; i++)
        drop(&s->rings[i]);
}
