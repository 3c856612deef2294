/* feed_read: see feed_read.h. The get waits in worker.gathered until the step has room for it. */
#include "server/core/request/feed_read.h"

static int slot_of(const struct ring_entry *entry, uint64_t incarnation)
{
    for (uint32_t i = 0; i < entry->n_slots; i++)
        if (entry->slots[i].incarnation == incarnation && entry->slots[i].state == SLOT_READY)
            return (int)i;
    return -1;
}

/* The keys do not lie in op.small: see op_new_internal. */
int feed_read_begin(struct worker *w, const struct feed_read *read)
{
    struct ring_place place = ring_locate(w->ring, &read->key);
    struct ring_entry entry;
    struct blob *bytes;
    struct op *op;
    uint8_t *at;

    if (place.partition == RING_CLOSED)
        return ERR_NOT_OWNER;
    ring_lookup(w->ring, place.partition, &entry);
    if (slot_of(&entry, read->incarnation) < 0)
        return ERR_NOT_OWNER;
    if (op_only_reserve_is_left(w))
        return ERR_OVERLOADED;
    bytes = blob_new(read->key.partition.len + read->key.sort.len);
    op = bytes ? op_new_get(w, read->cookie, read->deadline_ms) : NULL;
    if (!op) {
        blob_unref(bytes);
        return ERR_NO_MEMORY;
    }
    at = bytes->data;
    op->bytes = bytes;
    op->key.bucket = read->key.bucket;
    op->key.partition = slice_keep(&at, read->key.partition);
    op->key.sort = slice_keep(&at, read->key.sort);
    op->token = place.token;
    op->partition = place.partition;
    op->is_strong = ring_bucket_is_strong(w->ring, read->key.bucket);
    op->level = (uint8_t)read->level;
    op->required = read->incarnation;
    op->is_inside = true;
    op->tell = read->tell;
    op_arm(w, op, op->deadline_ms);
    list_append(&w->gathered, &op->sharing);
    return 0;
}

int feed_read_slot(const struct op *op)
{
    return slot_of(&op->entry, op->required);
}

bool feed_read_waits(const struct op *op)
{
    int slot = feed_read_slot(op);

    return slot < 0 || !op->slots[slot].answer.answered;
}

int feed_read_refusal(const struct worker *w, const struct op *op)
{
    int slot = feed_read_slot(op);

    if (slot < 0)
        return ERR_NOT_OWNER;
    if (op->slots[slot].answer.answered)
        return 0;
    if (op->slots[slot].phase == PHASE_REFUSED)
        return op->slots[slot].refusal;
    return op_slot_reachable(w, op, (uint32_t)slot) ? 0 : ERR_NOT_OWNER;
}

struct state feed_read_state(const struct wire_get_result *got)
{
    return (struct state){.kind = STATE_LWW,
                          .deleted = !got->found,
                          .type = got->type,
                          .version = got->version,
                          .expires_ms = got->found ? got->expires_ms : 0,
                          .value = got->found ? got->value : (struct slice){0}};
}
