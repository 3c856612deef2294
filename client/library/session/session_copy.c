/* session_copy: copies a request into the session's storage for it (session_slot.h). */
#include "client/library/session/session_slot.h"
#include "proto/wire/wire_copy.h"

static void copy_request(struct deep_copy *c, struct wire_request *req)
{
    wire_request_copy(c, req);
    if (req->op != OP_TXN)
        return;
    deep_copy_slice(c, &req->key.partition); /* it is not sent, but chooses the node */
    deep_copy_slice(c, &req->key.sort);
}

int slot_fill(struct session *s, struct session_slot *r, const struct session_request *req)
{
    size_t lent = req->flags & SESSION_LENT ? req->wire.value.len : 0;
    struct deep_copy c = {0};

    r->wire = req->wire;
    r->wire.mirror |= s->mirror;
    r->wire.value.len -= lent; /* a deep copy leaves an empty slice where it is */
    copy_request(&c, &r->wire);
    if (buffer_pool_reserve(&s->buffer_pool, &r->bytes, c.len) < 0)
        return -ERR_NO_MEMORY;
    c = (struct deep_copy){.at = r->bytes.data};
    copy_request(&c, &r->wire);
    r->wire.value.len += lent;
    r->bytes.len = c.len;
    r->size = c.len + lent;
    r->change = op_changes_cluster(&r->wire);
    r->is_long_poll = r->wire.op == OP_CHANGES && r->wire.u.changes->wait_ms > 0;
    r->is_simplified = false;
    r->flags = req->flags;
    r->lane = req->lane;
    r->sender = req->sender;
    r->callback = req->callback;
    r->take = req->take;
    r->ctx = req->ctx;
    r->told = req->told;
    return cutover_aim(s, r);
}

void slot_reset(struct session_slot *r, uint64_t now_ms, uint32_t timeout_ms)
{
    r->lost = r->late = r->delayed = r->wide = r->dials_second = r->has_token = false;
    r->is_strong = r->is_anew = r->is_hedged = false;
    r->attempts = r->no_quorum = r->n_terms = r->n_unknown = r->n_limited = r->n_overdue = 0;
    r->named.hlc = 0;
    r->home_advice = 0;
    r->conn = r->avoid = POOL_NONE;
    r->code = 0;
    r->item = 0;
    r->until = r->above = r->needs = 0;
    r->limit = r->actual = 0;
    r->text[0] = '\0';
    r->timeout_ms = timeout_ms;
    r->deadline_ms = now_ms + timeout_ms;
}
