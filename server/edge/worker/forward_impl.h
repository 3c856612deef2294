/* forward_impl: the entries of a batch. Private to the files of forward.h. */
#ifndef QUOIT_EDGE_FORWARD_IMPL_H
#define QUOIT_EDGE_FORWARD_IMPL_H

#include "proto/base/err.h"
#include "proto/base/number.h"
#include "proto/wire/deep_copy.h"
#include "server/edge/worker/client_base.h"

#define NEVER_MS UINT64_MAX
/* For the steps of a usual request that a rare one takes too. */
#define FORWARD_INLINE inline __attribute__((always_inline))

/* A request, as its connection's worker remembers it until the owner has replied. */
struct forwarded {
    struct list link; /* in its connection's route.writes, or in no list */
    uint64_t conn, id, tag;
    uint64_t token;     /* of a write */
    uint64_t due_ms;    /* when it is answered here; NEVER_MS: it is free, or has been answered */
    uint64_t queued_ms; /* since when it is on this node */
    struct wire_id trace_id;
    struct forwarding_charge charge; /* held until it is answered */
    uint32_t next_free;
    bool is_awaited; /* it was counted in conn.n_awaited */
};

enum forward_entry_type {
    ENTRY_REQUEST = 1, /* to the owner, or a get that it returns */
    ENTRY_RECALLED,    /* a request that its sender has taken back */
    ENTRY_WAITS,       /* an awaited request has to wait, as for the disk */
    ENTRY_REPLY,
    ENTRY_SLOW
};

/* Each entry of a batch begins with this, and ends with the bytes that it points to. */
struct forward_entry {
    enum forward_entry_type type;
    uint32_t bytes;
};

struct forward_request {
    struct forward_entry entry;
    uint32_t index; /* of its struct forwarded */
    bool is_awaited;
    uint64_t conn;
    uint64_t arrived_ms, queued_ms; /* when the event's waited_ms and queued_ms began */
    struct forwarding_place place;
    struct wire_request request; /* cut off behind what its op uses of `u` */
};

struct forward_waits {
    struct forward_entry entry;
    uint32_t index;
};

struct forward_reply {
    struct forward_entry entry;
    bool is_reported;     /* an ENTRY_SLOW follows */
    struct effect effect; /* cut off behind the response's result */
};

struct forward_slow {
    struct forward_entry entry;
    struct slow slow;
};

/* What an entry holds of the request of an update, and of any other. */
#define UPDATE_BYTES (offsetof(struct wire_request, u) + sizeof(struct wire_update))
#define REQUEST_BYTES (offsetof(struct wire_request, u) + sizeof(struct wire_life))
/* What an entry holds of the effect of a reply with this member of `u`. */
#define REPLY_BYTES(result)                                                                        \
    (offsetof(struct effect, u.reply.response.u) + sizeof(((struct wire_response *)0)->u.result))
_Static_assert(sizeof(struct wire_get_result) <= sizeof(struct wire_update_result) &&
                   sizeof(struct wire_write_result) <= sizeof(struct wire_update_result) &&
                   sizeof(struct wire_life) <= sizeof(struct wire_update),
               "an update is the largest request for one key, and has the largest result");
_Static_assert(sizeof(((struct wire_request *)0)->u.stamp) <= sizeof(struct wire_life),
               "a delete is no larger than a put");
_Static_assert(sizeof(struct forward_request) + LIMIT_KEY_BYTES + CONN_ANSWER_SMALL_BYTES <=
                   FORWARD_BATCH_BYTES / 2,
               "an entry without a large value fits an ordinary batch");

/* Room for an entry that worker `to` will read. NULL: no memory. See forward_batch_open. */
static inline void *forward_entry_add(struct worker_loop *wl, uint32_t to,
                                      enum forward_entry_type type, size_t bytes, size_t payload,
                                      struct blob *owner)
{
    size_t whole = (bytes + sizeof(uint64_t) - 1) & ~(sizeof(uint64_t) - 1);
    struct forward_batch *batch = wl->forward.batches.open[to];
    struct forward_entry *entry;

    if (!batch || payload || batch->letter.u.forward.payload ||
        batch->len + whole > FORWARD_BATCH_BYTES) {
        batch = forward_batch_open(wl, to, whole, payload, owner);
        if (!batch)
            return NULL;
    }
    entry = (struct forward_entry *)(void *)(batch->entries + batch->len);
    batch->len += whole;
    *entry = (struct forward_entry){.type = type, .bytes = (uint32_t)whole};
    return entry;
}

/* Smaller values are bounded by the number of requests. */
static inline size_t forward_payload_of(size_t value_bytes)
{
    return value_bytes > CONN_ANSWER_SMALL_BYTES ? value_bytes : 0;
}

static inline bool forward_is_crowded(const struct worker_loop *wl, uint32_t to, size_t bytes_max)
{
    return atomic_load_explicit(&wl->node->letter_bytes[to], memory_order_relaxed) > bytes_max;
}

static inline struct wire_error forward_error_of(int code)
{
    return (struct wire_error){
        .code = code, .text = slice_str(err_text(code)), .retryable = err_retryable(code)};
}

/* True if an owner has a write of this connection and key. end: route.writes, or a link in it
 * before which the search stops. */
static inline bool forward_is_key_away(const struct client *cl, uint64_t token,
                                       const struct list *end)
{
    for (const struct list *at = cl->route.writes.next; at != end; at = at->next)
        if (list_entry(at, struct forwarded, link)->token == token)
            return true;
    return false;
}

/* Adds a copy of a get that has come as *r, for its sender. False: no memory. */
bool forward_return(struct worker_loop *wl, const struct forward_request *r);

/* forward_receive.c: takes back the requests that the owner has not read in FORWARD_RECALL_MS. */
void forward_recall(struct worker_loop *wl, uint32_t owner);

/* forward_owner.c */
void forward_recv_request(struct worker_loop *wl, const struct forward_request *r);
/* Gives a request of this worker to its own core, which admits it anew. */
void forward_feed_own(struct worker_loop *wl, const struct forward_request *r, uint64_t tag);

#endif
