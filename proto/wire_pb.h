/* wire_pb: what the wire_*.c files share, and the one door to generated protobuf code.
 *
 * Private to proto/: the only includers are the wire*.c. Names begin with pb_. Packing borrows: a
 * generated struct on the stack points at the caller's bytes. Unpacking yields generated structs in
 * the arena; the plain structs then borrow from them, so a value is copied once, by protobuf-c.
 */
#ifndef QUOIT_PROTO_WIRE_PB_H
#define QUOIT_PROTO_WIRE_PB_H

#include "proto/wire.h"

#include "peer.pb-c.h"
#include "quoit.pb-c.h"
#include "ring.pb-c.h"

/* Appends a frame, or with bare only the message. 0, -ERR_NO_MEMORY, -ERR_FRAME_TOO_LARGE,
 * -ERR_BAD_REQUEST (nothing is set: an empty message cannot be framed); out unchanged on failure.
 */
int pb_pack_frame(const ProtobufCMessage *msg, struct buf *out);
int pb_pack_bare(const ProtobufCMessage *msg, struct buf *out);

/* 0 and *ret in the arena, -ERR_BAD_REQUEST, -ERR_NO_MEMORY. */
int pb_unpack(const ProtobufCMessageDescriptor *type, struct slice body, struct arena *arena,
              ProtobufCMessage **ret);

static inline ProtobufCBinaryData pb_bytes(struct slice s)
{
    return (ProtobufCBinaryData){.len = s.len, .data = (uint8_t *)s.data};
}

static inline struct slice pb_slice(ProtobufCBinaryData b)
{
    return slice_of(b.data, b.len);
}

static inline ProtobufCBinaryData pb_id(const struct wire_id *id)
{
    return (ProtobufCBinaryData){.len = WIRE_ID_BYTES, .data = (uint8_t *)id->b};
}

/* A zero id, which means "none", is packed as empty. */
static inline ProtobufCBinaryData pb_id_or_none(const struct wire_id *id)
{
    if (wire_id_is_zero(id))
        return (ProtobufCBinaryData){.len = 0};
    return pb_id(id);
}

/* Each: 0 or -ERR_BAD_REQUEST. An id has exactly WIRE_ID_BYTES; text is printable ASCII. */
int pb_read_id(ProtobufCBinaryData b, struct wire_id *ret);
int pb_read_id_or_none(ProtobufCBinaryData b, struct wire_id *ret);
int pb_read_text(ProtobufCBinaryData b, size_t bytes_max, struct slice *ret);
int pb_read_cursor(ProtobufCBinaryData b, struct slice *ret);
int pb_read_store_key(ProtobufCBinaryData b, struct slice *ret);

/* Read and write `extra`, the packed fields that the message's type does not know. Reading: 0,
 * -ERR_BAD_REQUEST (more than bytes_max), -ERR_NO_MEMORY. Writing borrows the bytes and puts them
 * all into *field, under the number of the first; *field must live as long as msg. */
int pb_read_extra(const ProtobufCMessage *msg, size_t bytes_max, struct arena *arena,
                  struct slice *ret);
void pb_write_extra(struct slice extra, ProtobufCMessageUnknownField *field, ProtobufCMessage *msg);

/* pb may be NULL. The key's lengths are not checked; bucket 0 reads as BUCKET_DEFAULT. */
struct key pb_read_key(const Quoit__Key *pb);
void pb_write_key(const struct key *key, Quoit__Key *ret);

/* pb may be NULL. */
static inline struct version pb_read_version(const Quoit__Version *pb)
{
    return (struct version){.hlc = pb ? pb->hlc : 0, .actor = pb ? pb->actor : 0};
}

/* 0 or -ERR_BAD_REQUEST. */
static inline int pb_read_floor(uint64_t hlc, uint64_t expiry_ms, struct purge_floor *ret)
{
    *ret = (struct purge_floor){hlc, expiry_ms};
    return purge_floor_is_sound(*ret) ? 0 : -ERR_BAD_REQUEST;
}

/* The ring for packing; unpacking needs only the arena. */
struct pb_ring {
    Quoit__Ring ring;
    ProtobufCMessageUnknownField extra;
    void *members, *steps, *jobs, *buckets;
};

/* 0 or -ERR_NO_MEMORY; pb_free_ring afterwards, whatever is returned. Only the ring for nodes has
 * the access value, which holds secrets. */
int pb_write_client_ring(const struct wire_ring *ring, struct pb_ring *ret);
int pb_write_node_ring(const struct wire_ring *ring, struct pb_ring *ret);
/* Accepts a zeroed struct. */
void pb_free_ring(struct pb_ring *ring);
/* extra NULL: unknown fields are left out. */
void pb_write_member(const struct wire_member *member, Quoit__Member *ret,
                     ProtobufCMessageUnknownField *extra);

/* A ring without its table (five empty arrays) is accepted only with table_optional. 0,
 * -ERR_BAD_REQUEST, -ERR_NO_MEMORY, or -ERR_LEVEL: it is invalid and has a level above ours. */
int pb_read_ring(const Quoit__Ring *pb, struct arena *arena, bool table_optional,
                 struct wire_ring *ret);
/* arena NULL: unknown fields are dropped. 0, -ERR_BAD_REQUEST, -ERR_NO_MEMORY. */
int pb_read_member(const Quoit__Member *pb, struct arena *arena, struct wire_member *ret);

/* wire_status.c. To pack a status, zero *ret_block and *ring first; afterwards free() the block and
 * pb_free_ring(ring), even after a failure. 0, -ERR_NO_MEMORY, -ERR_BAD_REQUEST. */
/* pb_write_load returns NULL if there is no load, and pb_read_load accepts NULL. With extra or
 * arena NULL, unknown fields are left out. */
struct pb_load {
    Quoit__Load load;
    Quoit__StrongLoad strong;
};
Quoit__Load *pb_write_load(const struct wire_load *load, struct pb_load *parts,
                           ProtobufCMessageUnknownField *extra);
void pb_read_load(const Quoit__Load *pb, struct arena *arena, struct wire_load *ret);
int pb_write_status(const struct wire_status_result *status, Quoit__StatusResult *ret,
                    struct pb_ring *ring, void **ret_block);
int pb_read_status(const Quoit__StatusResult *pb, struct arena *arena,
                   const struct wire_status_result **ret);

/* wire_ring.c. Packing: free() *ret_block afterwards. 0, -ERR_NO_MEMORY, -ERR_BAD_REQUEST. */
int pb_write_jobs(const struct wire_job *jobs, size_t n, Quoit__Job ***ret, void **ret_block);
int pb_read_jobs(Quoit__Job *const *pb, size_t n, struct arena *arena, const struct wire_job **ret);

/* wire_admin.c: plans and jobs. Packing borrows from *parts; pb_free_admin afterwards, whatever is
 * returned. 0, -ERR_NO_MEMORY, -ERR_BAD_REQUEST. */
struct pb_admin {
    union {
        Quoit__PlanRequest plan_request;
        Quoit__JobRequest job_request;
        Quoit__PlanResult plan;
        Quoit__JobResult job;
        Quoit__UpgradeResult upgrade;
        Quoit__BucketResult bucket;
    } body;
    void *block, *jobs;
};
int pb_write_plan_request(const struct wire_plan_request *from, struct pb_admin *parts);
int pb_write_plan_result(const struct wire_plan_result *from, struct pb_admin *parts);
int pb_write_job_result(const struct wire_job_result *from, struct pb_admin *parts);
int pb_write_upgrade_result(const struct wire_upgrade_result *from, struct pb_admin *parts);
void pb_free_admin(struct pb_admin *parts);
int pb_read_plan_request(const Quoit__PlanRequest *pb, struct arena *arena,
                         struct wire_plan_request *ret, const char **ret_why);
int pb_read_plan_result(const Quoit__PlanResult *pb, struct arena *arena,
                        const struct wire_plan_result **ret);
int pb_read_job_result(const Quoit__JobResult *pb, struct arena *arena,
                       const struct wire_job_result **ret);
int pb_read_upgrade_result(const Quoit__UpgradeResult *pb, struct arena *arena,
                           const struct wire_upgrade_result **ret);

/* wire_bucket.c. Packing: free() *ret_block afterwards. 0, -ERR_NO_MEMORY, -ERR_BAD_REQUEST. With
 * extra or arena NULL, a bucket's unknown fields are left out. */
void pb_write_bucket(const struct bucket *bucket, Quoit__Bucket *ret,
                     ProtobufCMessageUnknownField *extra);
int pb_read_bucket(const Quoit__Bucket *pb, struct arena *arena, struct bucket *ret);
int pb_write_buckets(const struct bucket *buckets, size_t n, Quoit__Bucket ***ret,
                     void **ret_block);
int pb_read_buckets(Quoit__Bucket *const *pb, size_t n, struct arena *arena,
                    const struct bucket **ret);
/* As wire_request_unpack. */
int pb_read_bucket_request(const Quoit__BucketRequest *pb, struct wire_request *ret);

/* wire_update.c. Packing borrows from *parts and *version. */
struct pb_update {
    Quoit__UpdateRequest request;
    Quoit__Version if_version;
};
void pb_write_update(const struct wire_request *req, Quoit__Key *key, struct pb_update *parts);
void pb_write_update_result(const struct wire_update_result *from, Quoit__UpdateResult *ret,
                            Quoit__Version *version);
/* Returns NULL if there is no attempt, else ret. */
Quoit__Attempt *pb_write_attempt(const struct wire_attempt *from, Quoit__Attempt *ret);
/* Reads all but op, key and level, which must be in *ret. Results as for wire_request_unpack. */
int pb_read_update(const Quoit__UpdateRequest *pb, struct wire_request *ret);
/* 0 or -ERR_BAD_REQUEST. */
int pb_read_update_result(const Quoit__UpdateResult *pb, struct wire_update_result *ret);
/* Each returns NULL, or the text for a BAD_REQUEST. */
const char *pb_read_attempt(const Quoit__Attempt *pb, struct wire_attempt *ret);
const char *pb_life_wrong(const struct wire_life *life);

/* wire_gossip.c. Packing: free() *ret_block afterwards. 0 or -ERR_NO_MEMORY, -ERR_BAD_REQUEST. */
int pb_write_gossip(const struct wire_gossip *gossip, Quoit__Peer__Gossip *ret, void **ret_block);
int pb_read_gossip(const Quoit__Peer__Gossip *pb, struct arena *arena,
                   const struct wire_gossip **ret);

/* wire_peer.c: records of a page. Packing: free() *ret_block afterwards. 0, -ERR_NO_MEMORY,
 * -ERR_BAD_REQUEST. */
int pb_write_records(const struct wire_record *records, size_t n, Quoit__Peer__ScanRecord ***ret,
                     void **ret_block);
int pb_read_records(Quoit__Peer__ScanRecord *const *pb, size_t n, struct arena *arena,
                    const struct wire_record **ret);

/* wire_page.c: the records of a page as bytes, which lie in *ret_block; free() that afterwards. The
 * client's are whole fields of ScanResult, for pb_write_extra. Reading borrows the bytes, and needs
 * at least one record. 0, -ERR_NO_MEMORY, -ERR_BAD_REQUEST. */
int pb_write_client_page(const struct wire_record *records, size_t n, struct slice *ret,
                         void **ret_block);
int pb_write_peer_page(const struct wire_record *records, size_t n, struct slice *ret,
                       void **ret_block);
int pb_read_peer_page(struct slice bytes, size_t n, struct arena *arena,
                      const struct wire_record **ret);

/* wire_register.c. Packing borrows from *parts. 0, -ERR_BAD_REQUEST, -ERR_NO_MEMORY. */
struct pb_register {
    union {
        Quoit__Peer__RegisterPrepare prepare;
        Quoit__Peer__RegisterPrepareReply prepare_reply;
        Quoit__Peer__RegisterAccept accept;
        Quoit__Peer__RegisterAcceptReply accept_reply;
    } body;
    Quoit__Peer__Ballot ballot, known, promised, accepted;
    ProtobufCBinaryData before[LIMIT_VOTERS_MAX];
};
int pb_write_register(const struct wire_peer *msg, struct pb_register *parts,
                      Quoit__Peer__Message *ret);
int pb_read_register(const Quoit__Peer__Message *pb, struct arena *arena, struct wire_peer *ret);

/* wire_compare.c, wire_fill.c: convert between msg->u and the generated message. Results as
 * above. */
void pb_write_compare(const struct wire_peer *msg, Quoit__Peer__Compare *ret);
void pb_write_compare_reply(const struct wire_peer *msg, Quoit__Peer__CompareReply *ret);
void pb_write_pull(const struct wire_peer *msg, Quoit__Peer__Pull *ret);
int pb_write_pull_reply(const struct wire_peer *msg, Quoit__Peer__PullReply *ret, void **ret_block);
void pb_write_purge(const struct wire_peer *msg, Quoit__Peer__Purge *ret);
void pb_write_purge_reply(const struct wire_peer *msg, Quoit__Peer__PurgeReply *ret);
void pb_write_fill(const struct wire_peer *msg, Quoit__Peer__Fill *ret);
int pb_read_fill(const Quoit__Peer__Fill *pb, struct wire_peer *ret);
void pb_write_fill_reply(const struct wire_peer *msg, Quoit__Peer__FillReply *ret);
int pb_read_fill_reply(const Quoit__Peer__FillReply *pb, struct wire_peer *ret);
/* Packing: free() *ret_block afterwards. */
int pb_write_report(const struct wire_peer *msg, Quoit__Peer__Report *ret, void **ret_block);
int pb_read_report(const Quoit__Peer__Report *pb, struct arena *arena, struct wire_peer *ret);
int pb_read_purge(const Quoit__Peer__Purge *pb, struct wire_peer *ret);
int pb_read_purge_reply(const Quoit__Peer__PurgeReply *pb, struct wire_peer *ret);
int pb_read_compare(const Quoit__Peer__Compare *pb, struct wire_peer *ret);
int pb_read_compare_reply(const Quoit__Peer__CompareReply *pb, struct wire_peer *ret);
int pb_read_pull(const Quoit__Peer__Pull *pb, struct wire_peer *ret);
int pb_read_pull_reply(const Quoit__Peer__PullReply *pb, struct arena *arena,
                       struct wire_peer *ret);

#endif
