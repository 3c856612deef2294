/* heal: fetches single records from other replicas: those that fail their checksum here, and those
 * whose write-back a purge floor refused. See heal.c. Private to server/core. */
#ifndef QUOIT_CORE_HEAL_H
#define QUOIT_CORE_HEAL_H

#include "server/core/seam/core.h"

/* Records healed at a time. A damaged record that finds the table full is met again by the next
 * read, scrub or comparison. */
#define HEAL_MAX 16u
/* Time-out of the requests to the other slots. */
#define HEAL_ANSWER_MS 5000u
/* Pause before a retry after too few replies. It doubles each time, up to the maximum. */
#define HEAL_AGAIN_MS 2000u
#define HEAL_AGAIN_MAX_MS 300000u
/* Pause between two pages of a row in which a damaged record is sought. */
#define HEAL_PAGE_MS 2u
/* Deadlines of recent replies, by token: 32 KiB. Tokens that share an entry share the latest
 * deadline, so on a busy worker each heal waits for about one deadline. */
#define HEAL_DEADLINES 4096u

enum heal_stage {
    HEAL_FREE,
    HEAL_FIND,  /* scans for the damaged key of the token */
    HEAL_WAIT,  /* goes on at until_ms */
    HEAL_ASK,   /* has asked the other slots */
    HEAL_MERGE, /* has given the merged state to the store */
};

struct heal {
    uint8_t stage;
    uint8_t n_vain;
    uint32_t generation;
    uint32_t partition;
    uint32_t source;           /* 1 + the only slot to fetch from; 0: our record is damaged */
    struct purge_floor closed; /* our closed purge floor when it asked */
    uint64_t token;
    uint8_t store_key[STORE_CURSOR_BYTES_MAX];
    size_t store_key_len;      /* 0: not known yet */
    struct store_bound sought; /* row: up to where the key has been sought */
    uint64_t until_ms;
    uint64_t ask_from_ms; /* before this a coordinator may count a reply from before the damage */
    struct ring_entry entry;        /* as asked */
    bool answered[LIMIT_SLOTS_MAX]; /* with a state, or "absent" */
    struct purge_floor floor;       /* the highest of the "absent" replies */
    struct state state;             /* the newest of the replies */
    struct blob *value;
    struct version first; /* of the first reply; none if that was "absent" */
    bool differ;          /* a later reply had another version */
};

struct heals {
    uint32_t n;
    struct heal list[HEAL_MAX];
    uint64_t deadlines_ms[HEAL_DEADLINES];
    uint64_t unseen_until_ms; /* replies for any token may count until then */
};

/* A slot here has told a coordinator that it holds a version of the token's record. The coordinator
 * may count that reply towards a quorum until until_ms. */
static inline void heal_note_reply(struct worker *w, uint64_t token, uint64_t until_ms)
{
    uint64_t *deadline_ms = &w->heals->deadlines_ms[token % HEAL_DEADLINES];

    *deadline_ms = until_ms > *deadline_ms ? until_ms : *deadline_ms;
}

/* The same for a page of strong records, whatever their tokens: a scan counts it like a get. */
static inline void heal_note_page(struct worker *w, uint64_t until_ms)
{
    if (until_ms > w->heals->unseen_until_ms)
        w->heals->unseen_until_ms = until_ms;
}

/* A slot here may have sent replies that this process knows nothing of: the node has just started,
 * or the slot has just come from another node. */
void heal_note_unseen_replies(struct worker *w);
/* Heals a damaged record of which only the token is known. */
void heal_token(struct worker *w, uint32_t partition, uint64_t token);
/* Heals the damaged record with this store key. */
void heal_record(struct worker *w, struct slice store_key);
/* The same for a key in a gap, once heal_replies_count_until_ms has passed. It leaves half of the
 * table to others, so call it until the key is healed. */
void heal_lost(struct worker *w, struct slice store_key);
/* The time until which a coordinator may count any reply that was sent so far. */
uint64_t heal_replies_count_until_ms(const struct worker *w);
/* True if the fence version and all slots of the partition are still as in `asked`. */
bool heal_entry_holds(const struct worker *w, uint32_t partition, const struct ring_entry *asked);
/* Fetches a record from `slot`, because a purge floor refused its write-back. */
void heal_fetch(struct worker *w, struct slice store_key, uint32_t slot);
/* Drops the partition's requests: their replies are not taken any more. */
void heal_freeze(struct worker *w, uint32_t partition);
/* Our slot of a row has ended. Each known damaged record passes to the row that has its key now.
 * One whose key was still being sought is met again by the next read, scrub or fill. */
void heal_slot_ended(struct worker *w, uint32_t partition);
/* A node is reachable again: retries the waiting heals at once. */
void heal_node_back(struct worker *w);
/* A record of the partition is on its way into the store. */
bool heal_is_merging(const struct worker *w, uint32_t partition);
void heal_recv_reply(struct worker *w, const struct wire_peer *msg);
void heal_recv_scanned(struct worker *w, const struct event *in);
void heal_recv_stored(struct worker *w, const struct event *in);
/* False: the effect list is full. */
bool heal_drain(struct worker *w, struct effects *out);
uint64_t heal_deadline_ms(const struct worker *w);
uint32_t heal_n_damaged(const struct worker *w);
/* True if the partition has a known damaged record that is not healed yet. */
bool heal_is_damaged(const struct worker *w, uint32_t partition);
int heal_init(struct worker *w); /* 0 or -ERR_NO_MEMORY */
void heal_deinit(struct worker *w);

#endif
