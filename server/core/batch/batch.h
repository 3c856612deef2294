/* batch: clients' gets or writes that are coordinated together. See README.md. Private to
 * server/core.
 *
 *              batch_take         batch_send            replies
 *     free --> OPEN ------------> SENT -----------------------------> free
 *               |                  | a get with enough replies        ^
 *               '-- reads alone -->'--> in `readable` --> batch_read -'
 *
 * An item ends with its reply to the client, or is handed over. A batch is freed when all its items
 * have ended, and no reply to it can matter to an operation any more.
 */
#ifndef QUOIT_CORE_BATCH_H
#define QUOIT_CORE_BATCH_H

#include "server/core/request/op.h"
#include "server/core/seam/batch_step.h"
#include "server/core/strong/batched_write.h"

/* Batches of one worker: one for each wake-up during a round trip between continents. Further
 * requests are ordinary operations. Each takes up to 35 KiB. */
#define BATCHES_MAX 1024u
/* Key and value of one item. For larger ones, the copying costs more than an operation. */
#define BATCH_ITEM_BYTES 4096u
#define BATCH_BYTES (4 * BATCH_ITEM_BYTES)
#define BATCH_PEERS_MAX 16u
/* Messages of one batch, which are effects of one step. An ordinary write may follow in that. */
#define BATCH_MESSAGES_MAX (EFFECTS_MAX / 2)

_Static_assert(BATCH_ITEMS_MAX <= 32, "a mask has a bit for each item");
_Static_assert(BATCH_PEERS_MAX > LIMIT_SLOTS_MAX, "the slots of one item fit");

enum batch_kind {
    BATCH_LOCAL_GETS, /* that need one slot */
    BATCH_GETS,
    BATCH_WRITES,
    BATCH_KINDS
};

struct batch_item {
    uint64_t conn, id, tag; /* as in struct op */
    uint64_t token, deadline_ms;
    uint32_t partition, queued_ms;
    uint32_t charged;    /* of worker.inflight_bytes; 0: admission does not count it here */
    uint32_t last_node;  /* that has answered */
    uint8_t level, need; /* enum wire_level, W */
    uint8_t n_answers;
    uint8_t doubted; /* write: the slots that were not reachable */
    bool is_forwarded, any_type, is_live_only;
    struct key key;
    struct wire_id trace_id;
    union {
        struct state state;          /* write */
        struct quorum_answer answer; /* get: of all slots that have answered */
    };
    uint64_t until; /* write: as in wire_request */
    uint64_t op_id; /* once handed over: op_message_id of slot 0 in the first round */
};

/* What a write of a strong key has besides its item. */
struct batch_strong_item {
    struct batched_write write;
    struct batch *batch;
};

/* A worker that has slots of some items. The masks have a bit for each item. */
struct batch_peer {
    struct addr to;
    uint32_t asked, answered;
    uint8_t slots[BATCH_ITEMS_MAX];
};

struct batch {
    struct list link;     /* in batches.used or batches.free */
    struct list readable; /* in batches.readable while to_read is not 0 */
    uint32_t index, generation;
    enum batch_kind kind;
    uint32_t n_items, n_peers, n_messages;
    uint32_t live, handed;           /* items that have not ended; those that were handed over */
    uint32_t strong;                 /* writes of strong keys */
    uint32_t to_read;                /* live gets that lack only this worker's slot */
    uint32_t preferred, passed_over; /* get: the two nodes that were compared last */
    bool is_sent, has_replied;
    uint64_t begun_ms, sent_ms, due_ms;
    struct blob *bytes; /* of keys and values; the store and operations take references */
    size_t n_bytes;
    struct batch_peer peers[BATCH_PEERS_MAX];
    struct batch_item items[BATCH_ITEMS_MAX];
    struct batch_strong_item strong_items[BATCH_ITEMS_MAX];
};

/* The bucket of the last request, as the ring has it. */
struct batch_bucket {
    uint32_t id; /* 0: none */
    bool is_strong;
    uint64_t ttl_ms;
};

struct batches {
    struct batch_bucket bucket;
    struct batch *open[BATCH_KINDS]; /* or NULL */
    struct list used, free, readable;
    uint64_t due_ms; /* no batch's timer fires before */
    bool owes_step;
    /* The keys of the next batch_step. They are of `reading`, or else of the gets in `asked`. */
    struct store_reads reads;
    struct batch *reading;
    const struct event *asked[BATCH_ITEMS_MAX];
    uint32_t n_all;
    struct batch *all[BATCHES_MAX];
};

static inline uint32_t batch_first(uint32_t mask)
{
    return (uint32_t)__builtin_ctz(mask);
}

/* ---- batch_table.c ---- */

int batch_init(struct worker *w); /* 0 or -ERR_NO_MEMORY */
void batch_deinit(struct worker *w);
/* Makes batches.open[kind]. NULL: there are too many, or there is no memory. */
struct batch *batch_open(struct worker *w, enum batch_kind kind);
/* Makes the batch's timer fire at that time at the latest. */
void batch_arm(struct worker *w, struct batch *b, uint64_t at_ms);
/* Frees the batch if it is over. */
void batch_settle(struct worker *w, struct batch *b);
/* Its latency stands for that of all items. */
void batch_note_first_reply(struct worker *w, struct batch *b);
/* Call after the reply is filled in, if batch_is_slow. */
void batch_tell_slow(const struct worker *w, const struct batch *b, const struct batch_item *item,
                     size_t n_bytes, struct effects *out);
/* Makes operations of these live items. They go on in the next step that is not in a batch. */
void batch_hand_over(struct worker *w, struct batch *b, uint32_t mask);
/* The same for a strong write, whose key another request needs. */
void batch_hand_over_write(struct worker *w, struct batched_write *write);
/* Call before the ring or a node's state changes. */
void batch_hand_over_all(struct worker *w);
/* Hands over the batches whose timers have fired. */
void batch_expire(struct worker *w);

/* Begins the successful reply of a live item, which ends. */
static inline struct wire_response *batch_reply(struct worker *w, struct batch *b, uint32_t i,
                                                bool is_write, struct effects *out)
{
    const struct batch_item *item = &b->items[i];
    struct wire_response *res;

    if (!b->has_replied)
        batch_note_first_reply(w, b);
    b->live &= ~(1u << i);
    *(item->is_forwarded ? &w->n_forwarded : &w->ops_used) -= 1;
    if (item->charged) {
        w->n_writes -= is_write;
        w->inflight_bytes -= item->charged;
        w->write_bytes -= is_write ? item->charged : 0;
        admission_ended(is_write ? &w->writes : &w->reads, w->now_ms, b->begun_ms,
                        item->deadline_ms - b->begun_ms);
    }
    w->tag = item->tag;
    res = worker_emit_reply(w, item->conn, item->id, is_write ? RESULT_WRITE : RESULT_GET, out);
    *worker_reply_subject(res) =
        (struct subject){.bucket = item->key.bucket,
                         .partition = item->partition,
                         .key = item->key.partition,
                         .token = item->token,
                         .n_written = is_write ? (uint32_t)item->state.value.len : 0,
                         .is_write = is_write};
    return res;
}

static inline bool batch_is_slow(const struct worker *w, const struct batch *b,
                                 const struct batch_item *item)
{
    return w->now_ms - b->begun_ms + item->queued_ms >= w->slow_ms;
}

static inline void batch_mark_readable(struct worker *w, struct batch *b, uint32_t i)
{
    if (!b->to_read)
        list_append(&w->batches->readable, &b->readable);
    b->to_read |= 1u << i;
}

/* ---- batch_take.c ---- */

bool batch_looks_up_bucket(struct worker *w, uint32_t id);

/* Sets batches.bucket. False: requests for the bucket are not batched. */
static inline bool batch_knows_bucket(struct worker *w, uint32_t id)
{
    return (id && id == w->batches->bucket.id) || batch_looks_up_bucket(w, id);
}

/* ---- batch_send.c ---- */

/* Sends batches.open[kind]. Its messages to this worker need drain_self. */
void batch_send(struct worker *w, enum batch_kind kind, struct effects *out);
/* Takes a reply with an id of OWNER_BATCH. Returns 0, or the id under which it must go on to an
 * operation. */
uint64_t batch_recv_reply(struct worker *w, uint32_t node, const struct wire_peer *msg,
                          struct effects *out);

/* ---- batch_read.c ---- */

/* For a PEER_GET. True: its key has joined batches.reads. */
bool batch_take_peer_get(struct worker *w, const struct event *in);
/* Answers the gets of batches.reads. Returns a bit for each of batches.asked that must go to the
 * replica in the ordinary way instead. */
uint32_t batch_read_done(struct worker *w, struct effects *out);

#endif
