/* session_cutover: keeps an application's bucket id working after a cutover, by redirecting it to
 * the bucket that now has the name.
 *
 * A node rejects a request for a retired bucket with SWITCHED, and names the successor. The handle
 * caches that (bucket_cache.h), and sends this and later requests there as if they were new. The
 * exceptions:
 *
 *   - a write in doubt. It may be stored in the retired bucket, and therefore in the copy, where it
 *     cannot be distinguished from another write;
 *   - a page of a scan or change feed, and a step of a range delete. They belong to one bucket;
 *   - an id with BUCKET_ITSELF, which is sent as the plain id and as Request.retired.
 */
#include "client/library/session/session_slot.h"

#define TEXT_IN_DOUBT                                                                              \
    "the write was not confirmed, and its bucket has since been cut over to a copy"
#define TEXT_SCAN                                                                                  \
    "the bucket was cut over to a copy, in which this scan cannot continue: look the name up "     \
    "again, and start over"

/* The slot has its own copy of the request. */
static struct wire_txn_item *items_of(struct session_slot *r)
{
    return (struct wire_txn_item *)(uintptr_t)r->wire.u.txn.items;
}

static size_t n_items_of(const struct session_slot *r)
{
    return r->wire.op == OP_TXN ? r->wire.u.txn.n_items : 0;
}

static bool follows(const struct session_slot *r)
{
    return (op_has_key(r->wire.op) || r->wire.op == OP_TXN) && !(r->flags & SESSION_FIXED);
}

static void aim_id(const struct session *s, const struct session_slot *r, uint32_t *id)
{
    if (r->wire.retired && bucket_plain_id(*id) == r->wire.retired)
        *id = r->wire.retired;
    else if (follows(r))
        *id = bucket_cache_follow(&s->bucket_cache, *id);
}

static void aim_all(const struct session *s, struct session_slot *r)
{
    aim_id(s, r, &r->wire.key.bucket);
    for (size_t i = 0; i < n_items_of(r); i++)
        aim_id(s, r, &items_of(r)[i].key.bucket);
    if (r->wire.op == OP_CHANGES)
        aim_id(s, r, &((struct wire_changes_request *)(uintptr_t)r->wire.u.changes)->bucket);
}

/* The first id of the request that has BUCKET_ITSELF, or 0. */
static uint32_t find_itself(struct session_slot *r)
{
    uint32_t id = r->wire.op == OP_CHANGES ? r->wire.u.changes->bucket : r->wire.key.bucket;

    for (size_t i = 0; !(id & BUCKET_ITSELF) && i < n_items_of(r); i++)
        id = items_of(r)[i].key.bucket;
    return id & BUCKET_ITSELF && bucket_plain_id(id) > BUCKET_DEFAULT ? id : 0;
}

int cutover_aim(const struct session *s, struct session_slot *r)
{
    uint32_t itself = find_itself(r);

    r->wire.retired = bucket_plain_id(itself);
    for (size_t i = 0; itself && i < n_items_of(r); i++) {
        uint32_t id = items_of(r)[i].key.bucket;

        if (id == r->wire.retired || (id & BUCKET_ITSELF && id != itself))
            return -ERR_BAD_REQUEST;
    }
    if (itself || s->bucket_cache.n_redirects > 0)
        aim_all(s, r);
    return 0;
}

static uint32_t refused_id(struct session_slot *r, const struct wire_error *e)
{
    if (e->item > 0 && e->item <= n_items_of(r))
        return items_of(r)[e->item - 1].key.bucket;
    return r->wire.op == OP_CHANGES ? r->wire.u.changes->bucket : r->wire.key.bucket;
}

void cutover_refused(struct session *s, uint64_t now_ms, struct session_slot *r,
                     const struct wire_response *res)
{
    const struct wire_error *e = &res->error;
    uint32_t from = refused_id(r, e);
    struct bucket to = {.id = (uint32_t)e->limit, .kind = (uint32_t)e->actual};
    bool has_successor = to.id > BUCKET_DEFAULT && to.id != from && from != r->wire.retired;

    if (has_successor)
        bucket_cache_note_cutover(&s->bucket_cache, res->ring_epoch, from, to);
    slot_note_refusal(r, &(struct wire_error){.code = e->code, .text = e->text, .item = e->item});
    if (r->lost) {
        slot_fail(s, r, ERR_UNKNOWN_OUTCOME, TEXT_IN_DOUBT);
    } else if (!has_successor || !follows(r)) {
        slot_fail(s, r, e->code, has_successor && r->wire.op == OP_SCAN ? TEXT_SCAN : r->text);
    } else {
        aim_all(s, r);
        r->has_token = r->is_strong = false;
        r->wire.attempt = (struct wire_attempt){0};
        r->named.hlc = r->until = r->needs = 0;
        r->code = 0;
        r->item = 0;
        slot_retry(s, r, now_ms, 0);
    }
}
