/* scan_confirm: see scan_confirm.h. */
#include "server/core/request/scan_confirm.h"

#include "proto/level.h"
#include "server/core/record/records.h"
#include "server/core/request/feed_catch_up.h"
#include "server/core/request/hedge.h"

/* A query has its own way to confirm (scan_query.h), and a range delete asks all slots at once. */
static bool applies(const struct worker *w, const struct op *op)
{
    return op->need > 1 && !op->scan.match && !op->all_until_ms &&
           !(op->scan.catch_up && catch_up_probes(op)) &&
           ring_wire(w->ring)->level >= LEVEL_SCAN_DIGESTS;
}

bool scan_confirm_waits(const struct worker *w, const struct op *op)
{
    uint32_t n_near = 0, n_far = 0;

    for (uint32_t i = 0; i < op->entry.n_slots; i++) {
        const struct node_state *node;
        uint8_t phase = op->slots[i].phase;

        if (op->entry.slots[i].state != SLOT_READY || !op_slot_reachable(w, op, i))
            continue;
        node = &w->nodes[op->entry.slots[i].node];
        n_far += !node->near;
        if (phase == PHASE_DONE || (phase == PHASE_ASKED && !node->near))
            return false;
        n_near += node->near && !node->suspect && !node->slow && !hedge_is_slow(node, w->now_ms) &&
                  (phase == PHASE_IDLE || phase == PHASE_ASKED);
    }
    return n_far > 0 && n_near > 0 && n_near < op->need && applies(w, op);
}

uint64_t scan_confirm_digest(const struct worker *w, struct op *op, uint32_t slot)
{
    if (w->nodes[op->entry.slots[slot].node].near || !applies(w, op))
        return 0;
    for (uint32_t i = 0; i < op->entry.n_slots; i++) {
        struct scan_answer *page = &op->scans[i];

        if (op->slots[i].phase != PHASE_DONE || page->n == 0)
            continue;
        if (!page->digest)
            page->digest = records_digest(page->records, page->n);
        return page->digest;
    }
    return 0;
}

int scan_confirm_expand(const struct op *op, struct wire_scan_reply *reply)
{
    if (!reply->confirmed)
        return 0;
    for (uint32_t i = 0; i < op->entry.n_slots; i++)
        if (op->slots[i].phase == PHASE_DONE && op->scans[i].digest == reply->confirmed) {
            reply->records = op->scans[i].records;
            reply->n_records = op->scans[i].n;
            return 0;
        }
    return ERR_NOT_YET;
}
