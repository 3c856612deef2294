/* disk_rollback: see disk_rollback.h.
 *
 * All numbers are 8 bytes, little-endian. A hello carries the `past` in the same format.
 *
 *   position   boot | start | count
 *   past       since_boot | the last position of each earlier start, oldest first
 *   fact       length of the past | past | this start's position | (node id | position) ...
 *
 * Writing the fact also advances the store's LSN. That must not raise the count, or idle nodes
 * would keep each other writing. So the count rises only if the store has an LSN other than the
 * fact's.
 */
#include "server/core/membership/disk_rollback.h"

#include "proto/base/bytes.h"
#include "proto/base/number.h"
#include "proto/level.h"

#define SEEN_BYTES (WIRE_ID_BYTES + DISK_ROLLBACK_POSITION_BYTES)

/* ---- bytes ----------------------------------------------------------------------------------- */

static uint8_t *put_number(uint8_t *at, uint64_t n)
{
    bytes_put_le(at, n, 8);
    return at + 8;
}

static struct wire_position get_position(const uint8_t *at)
{
    return (struct wire_position){.boot = bytes_get_le(at, 8),
                                  .start = bytes_get_le(at + 8, 8),
                                  .count = bytes_get_le(at + 16, 8)};
}

static uint8_t *put_position(uint8_t *at, const struct wire_position *p)
{
    return put_number(put_number(put_number(at, p->boot), p->start), p->count);
}

static bool is_past_len(uint64_t len)
{
    return len >= 8 && len <= DISK_ROLLBACK_PAST_BYTES &&
           (len - 8) % DISK_ROLLBACK_POSITION_BYTES == 0;
}

/* ---- a start --------------------------------------------------------------------------------- */

/* The fact's own position follows its past, so the two together are the new past. */
static bool read_fact(struct disk_rollback *l, struct slice fact)
{
    uint64_t past_len = fact.len >= 8 ? bytes_get_le(fact.data, 8) : 0;
    size_t at = 8 + (size_t)past_len + DISK_ROLLBACK_POSITION_BYTES;

    if (!is_past_len(past_len) || fact.len < at)
        return false;
    const uint8_t *first = fact.data + 16;
    uint64_t since_boot = bytes_get_le(fact.data + 8, 8);

    if (past_len == DISK_ROLLBACK_PAST_BYTES) {
        first += DISK_ROLLBACK_POSITION_BYTES;
        since_boot = max_u64(since_boot, bytes_get_le(first, 8));
    }
    uint8_t *end = slice_put(put_number(l->past, since_boot),
                             slice_of(first, (size_t)(fact.data + at - first)));

    l->past_len = (size_t)(end - l->past);
    for (; fact.len - at >= SEEN_BYTES && l->n_seen < DISK_ROLLBACK_SEEN_MAX; at += SEEN_BYTES) {
        struct disk_rollback_seen *seen = &l->seen[l->n_seen++];

        memcpy(seen->id.b, fact.data + at, WIRE_ID_BYTES);
        seen->at = get_position(fact.data + at + WIRE_ID_BYTES);
    }
    return true;
}

void disk_rollback_init(struct disk_rollback *l, struct slice fact, uint64_t boot, uint64_t start,
                        uint64_t since_boot)
{
    *l = (struct disk_rollback){
        .past_len = 8, .own = {.boot = boot, .start = start}, .has_moved = true};
    if (fact.len > 0 && !read_fact(l, fact))
        since_boot = boot;
    if (since_boot > bytes_get_le(l->past, 8))
        put_number(l->past, since_boot);
}

/* True if all partitions of the shared ring can do without one slot, or some bucket's own can. */
static bool has_spares(const struct ring *ring)
{
    uint32_t n_shared = wire_ring_n_shared(ring_wire(ring)), n_with_spare = 0;
    struct ring_entry entry;

    for (uint32_t p = 0; p < ring_wire(ring)->n_partitions; p++) {
        ring_lookup(ring, p, &entry);
        if (ring_entry_has_spare(&entry) && (p >= n_shared || ++n_with_spare == n_shared))
            return true;
    }
    return false;
}

void disk_rollback_set_ring(struct disk_rollback *l, const struct ring *ring,
                            const struct wire_id *self, uint64_t now_ms)
{
    const struct wire_ring *w = ring_wire(ring);
    int member = ring_member_of(ring, self);
    size_t n = member < 0 ? 0 : w->n_members - 1;
    bool is_new = !l->has_ring || disk_rollback_is_asking(l);

    n = n < DISK_ROLLBACK_WITNESSES_MAX ? n : DISK_ROLLBACK_WITNESSES_MAX;
    l->is_binding = has_spares(ring);
    l->has_feed = false;
    for (size_t i = 0; w->level >= LEVEL_TOKEN_HISTORY && member >= 0 && i < w->n_buckets; i++)
        l->has_feed |= wire_ring_bucket(w, i).feed != 0;
    if (!l->has_ring)
        l->ask_until_ms = now_ms + DISK_ROLLBACK_ASK_MS;
    l->has_ring = true;
    for (uint32_t i = 0; i < n; i++) {
        const struct wire_id *id = &w->members[((size_t)member + 1 + i) % w->n_members].id;

        if (is_new && l->own.boot > 1 && !wire_id_equal(id, &l->witnesses[i]))
            l->unasked |= 1u << i;
        l->witnesses[i] = *id;
    }
    l->n_witnesses = (uint32_t)n;
    l->unasked &= l->is_binding ? (1u << n) - 1 : 0;
}

bool disk_rollback_is_witness(const struct disk_rollback *l, const struct wire_id *id)
{
    for (uint32_t i = 0; i < l->n_witnesses; i++)
        if (wire_id_equal(&l->witnesses[i], id))
            return true;
    return false;
}

void disk_rollback_asked(struct disk_rollback *l, const struct wire_id *id)
{
    for (uint32_t i = 0; i < l->n_witnesses; i++)
        if (wire_id_equal(&l->witnesses[i], id))
            l->unasked &= ~(1u << i);
}

void disk_rollback_tick(struct disk_rollback *l, uint64_t now_ms)
{
    if (now_ms >= l->ask_until_ms)
        l->unasked = 0;
}

bool disk_rollback_is_asking(const struct disk_rollback *l)
{
    return l->unasked != 0;
}

/* ---- hellos ---------------------------------------------------------------------------------- */

/* l->n_seen: nothing was seen of that node. */
static uint32_t find_seen(const struct disk_rollback *l, const struct wire_id *id)
{
    uint32_t i = 0;

    while (i < l->n_seen && !wire_id_equal(&l->seen[i].id, id))
        i++;
    return i;
}

void disk_rollback_say(const struct disk_rollback *l, const struct wire_id *to,
                       struct wire_hello *hello)
{
    uint32_t i = to ? find_seen(l, to) : l->n_seen;

    hello->starts = slice_of(l->past, l->past_len);
    if (i < l->n_seen)
        hello->seen = l->seen[i].at;
}

/* The count of the sender's present start is not compared here: a later position may have overtaken
 * the hello, on another connection. The sender compares it (L4). */
static bool lacks(const struct wire_hello *hello, const struct wire_position *seen)
{
    struct slice past = hello->starts;

    if (!is_past_len(past.len) || seen->start == hello->start ||
        seen->boot < bytes_get_le(past.data, 8))
        return false;
    for (size_t at = 8; at < past.len; at += DISK_ROLLBACK_POSITION_BYTES) {
        struct wire_position end = get_position(past.data + at);

        if (end.start == seen->start)
            return end.count < seen->count;
    }
    return true;
}

enum disk_rollback_verdict disk_rollback_check(const struct disk_rollback *l,
                                               const struct wire_hello *hello)
{
    uint32_t i = find_seen(l, &hello->node_id);
    enum disk_rollback_verdict verdict = DISK_ROLLBACK_FITS;

    if (i < l->n_seen && lacks(hello, &l->seen[i].at))
        verdict = DISK_ROLLBACK_SENDER_IS_COPY;
    else if (hello->seen.start == l->own.start && hello->seen.count > l->own.count)
        verdict = DISK_ROLLBACK_WE_ARE_COPY;
    return verdict && !l->is_binding ? DISK_ROLLBACK_TOLERATED : verdict;
}

/* ---- positions ------------------------------------------------------------------------------- */

bool disk_rollback_hear(struct disk_rollback *l, const struct wire_id *id,
                        const struct wire_position *at)
{
    uint32_t i = find_seen(l, id);
    bool is_new = i == l->n_seen || l->seen[i].at.start != at->start;

    if (!is_new && l->seen[i].at.count == at->count)
        return false;
    if (i == DISK_ROLLBACK_SEEN_MAX)
        i--;
    else if (i == l->n_seen)
        l->n_seen++;
    memmove(&l->seen[1], &l->seen[0], i * sizeof(l->seen[0]));
    l->seen[0] = (struct disk_rollback_seen){.id = *id, .at = *at};
    l->has_news = true;
    return is_new;
}

struct wire_position disk_rollback_last_heard(const struct disk_rollback *l,
                                              const struct wire_id *id)
{
    uint32_t i = find_seen(l, id);

    return i < l->n_seen ? l->seen[i].at : (struct wire_position){0};
}

bool disk_rollback_has_lost(struct slice past, const struct wire_position *at)
{
    if (!is_past_len(past.len) || at->boot < bytes_get_le(past.data, 8))
        return false;
    for (size_t i = 8; i < past.len; i += DISK_ROLLBACK_POSITION_BYTES) {
        struct wire_position last = get_position(past.data + i);

        if (last.boot == at->boot)
            return last.start != at->start || last.count < at->count;
    }
    return at->count > 0;
}

size_t disk_rollback_write(struct disk_rollback *l, uint64_t durable_lsn,
                           uint8_t out[DISK_ROLLBACK_FACT_BYTES])
{
    bool counts = (l->n_witnesses > 0 || l->has_feed) && !l->unasked &&
                  (l->has_moved || durable_lsn > l->own_lsn);

    if (l->is_writing || (!counts && !l->has_news))
        return 0;
    l->own.count += counts;
    l->has_counted = counts;
    l->has_moved &= !counts;
    l->has_news = false;
    l->is_writing = true;

    uint8_t *at = slice_put(put_number(out, l->past_len), slice_of(l->past, l->past_len));

    at = put_position(at, &l->own);
    for (uint32_t i = 0; i < l->n_seen; i++)
        at = put_position(slice_put(at, slice_of(l->seen[i].id.b, WIRE_ID_BYTES)), &l->seen[i].at);
    return (size_t)(at - out);
}

void disk_rollback_submitted(struct disk_rollback *l, uint64_t lsn)
{
    /* Writes that were not durable yet lie before the fact, and no count covers them. */
    l->has_moved |= !l->has_counted && lsn != l->own_lsn + 1;
    l->own_lsn = lsn;
}

bool disk_rollback_written(struct disk_rollback *l, int error)
{
    l->is_writing = false;
    if (error) {
        l->has_moved = l->has_news = true;
        return false;
    }
    if (l->durable.count == l->own.count)
        return false;
    l->durable = l->own;
    return true;
}
