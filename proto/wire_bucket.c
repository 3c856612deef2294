/* wire_bucket: definitions of buckets in rings, requests and results.
 *
 * A bucket of an unknown kind is read like any other, so that a client can list it. Whether this
 * version can serve a ring is decided by the ring's level.
 */
#include "proto/wire_pb.h"

#include <stdlib.h>

struct bucket wire_ring_bucket(const struct wire_ring *ring, size_t index)
{
    uint32_t id = ring->buckets[index];

    if (ring->definitions)
        return ring->definitions[index];
    return (struct bucket){.id = id,
                           .name = slice_str(id == BUCKET_DEFAULT ? BUCKET_DEFAULT_NAME : "")};
}

int wire_ring_find_bucket(const struct wire_ring *ring, struct slice name)
{
    for (size_t i = 0; i < ring->n_buckets; i++)
        if (slice_equal(wire_ring_bucket(ring, i).name, name))
            return (int)i;
    return -1;
}

void pb_write_bucket(const struct bucket *bucket, Quoit__Bucket *ret,
                     ProtobufCMessageUnknownField *extra)
{
    quoit__bucket__init(ret);
    ret->id = bucket->id;
    ret->name = pb_bytes(bucket->name);
    ret->kind = (Quoit__BucketKind)bucket->kind;
    ret->ttl_ms = bucket->ttl_ms;
    if (extra)
        pb_write_extra(bucket->extra, extra, &ret->base);
}

/* One block for all: the entries, then the pointers to them that protobuf-c wants. */
int pb_write_buckets(const struct bucket *buckets, size_t n, Quoit__Bucket ***ret, void **ret_block)
{
    struct bucket_parts {
        Quoit__Bucket bucket;
        ProtobufCMessageUnknownField extra;
    } *parts = calloc(n + 1, sizeof(*parts) + sizeof(Quoit__Bucket *));

    if (!parts)
        return -ERR_NO_MEMORY;
    Quoit__Bucket **pointers = (Quoit__Bucket **)(parts + n);
    for (size_t i = 0; i < n; i++) {
        pb_write_bucket(&buckets[i], &parts[i].bucket, &parts[i].extra);
        pointers[i] = &parts[i].bucket;
    }
    *ret = pointers;
    *ret_block = parts;
    return 0;
}

static struct bucket bucket_of(const Quoit__Bucket *pb)
{
    return (struct bucket){
        .id = pb->id, .kind = (uint32_t)pb->kind, .name = pb_slice(pb->name), .ttl_ms = pb->ttl_ms};
}

int pb_read_bucket(const Quoit__Bucket *pb, struct arena *arena, struct bucket *ret)
{
    if (!pb || pb->id == 0 || !bucket_name_is_valid(pb_slice(pb->name)) ||
        pb->ttl_ms > LIMIT_TTL_MS)
        return -ERR_BAD_REQUEST;
    *ret = bucket_of(pb);
    return arena ? pb_read_extra(&pb->base, LIMIT_REGISTER_RING_BYTES, arena, &ret->extra) : 0;
}

int pb_read_buckets(Quoit__Bucket *const *pb, size_t n, struct arena *arena,
                    const struct bucket **ret)
{
    if (n > LIMIT_BUCKETS_MAX)
        return -ERR_BAD_REQUEST;
    struct bucket *buckets = n ? arena_alloc(arena, n * sizeof(*buckets)) : NULL;
    if (n && !buckets)
        return -ERR_NO_MEMORY;
    for (size_t i = 0; i < n; i++) {
        int r = pb_read_bucket(pb[i], arena, &buckets[i]);
        if (r < 0)
            return r;
    }
    *ret = buckets;
    return 0;
}

/* An unknown order, kind or field of the bucket is UNSUPPORTED: a bucket must not be made otherwise
 * than a newer client asked. */
int pb_read_bucket_request(const Quoit__BucketRequest *pb, struct wire_request *ret)
{
    const Quoit__Bucket *bucket = pb->bucket;

    ret->op = OP_BUCKET;
    if ((unsigned int)pb->order > BUCKET_DROP ||
        (bucket && ((unsigned int)bucket->kind > BUCKET_STRONG || bucket->base.n_unknown_fields)))
        return -ERR_UNSUPPORTED;
    ret->u.bucket.order = (enum wire_bucket_order)pb->order;
    if (ret->u.bucket.order == BUCKET_LIST)
        return 0;
    if (!bucket || !bucket_name_is_valid(pb_slice(bucket->name)))
        ret->wrong = WIRE_MALFORMED "a bucket's name has 1 to 64 letters, digits, '-', '_' and "
                                    "'.', and begins with a letter or a digit";
    else if (bucket->ttl_ms > LIMIT_TTL_MS)
        ret->wrong = WIRE_MALFORMED "ttl_ms is more than 100 years";
    else
        ret->u.bucket.bucket = bucket_of(bucket);
    return ret->wrong ? -ERR_BAD_REQUEST : 0;
}
