/* token_history: see token_history.h.
 *
 * A position has 26 bytes, and is zero if it is unused. Its numbers are little-endian:
 *
 *     4 the start of the node's id | 4 boot | 8 start | 4 count | 6 when it was taken, in ms
 */
#include "server/core/membership/token_history.h"

#include "proto/base/bytes.h"
#include "proto/base/number.h"
#include "proto/level.h"

#define ENTRY_BYTES 26u
#define ENTRIES (LIMIT_HISTORY_BYTES / ENTRY_BYTES)

struct entry {
    uint32_t node;
    struct wire_position at;
    uint64_t taken_ms;
};

static uint32_t short_id(const struct wire_member *m)
{
    return (uint32_t)bytes_get_le(m->id.b, 4);
}

static struct entry get_entry(const uint8_t *from)
{
    return (struct entry){.node = (uint32_t)bytes_get_le(from, 4),
                          .at = {.boot = bytes_get_le(from + 4, 4),
                                 .start = bytes_get_le(from + 8, 8),
                                 .count = bytes_get_le(from + 16, 4)},
                          .taken_ms = bytes_get_le(from + 20, 6)};
}

static void put_entry(uint8_t *to, const struct entry *e)
{
    bytes_put_le(to, e->node, 4);
    bytes_put_le(to + 4, e->at.boot, 4);
    bytes_put_le(to + 8, e->at.start, 8);
    bytes_put_le(to + 16, e->at.count, 4);
    bytes_put_le(to + 20, e->taken_ms, 6);
}

/* False: this node has not heard of the member since its own start. */
static bool look_up(const struct token_history_checker *c, const struct wire_member *m,
                    struct entry *ret, struct slice *ret_past)
{
    const struct disk_rollback *l = c->rollback;
    struct wire_position told = l->durable;

    *ret = (struct entry){short_id(m), l->own, c->now_ms};
    *ret_past = slice_of(l->past, l->past_len);
    if (!wire_id_equal(&m->id, c->self)) {
        if (!c->find_hello(c->ctx, &m->id, &ret->at, ret_past))
            return false;
        told = disk_rollback_last_heard(l, &m->id);
    }
    ret->at.count = told.start == ret->at.start ? told.count : 0; /* no crash loses it (L1) */
    return true;
}

/* False: the member's disk has lost the position. */
static bool renew(const struct token_history_checker *c, const struct wire_member *m,
                  struct entry *e)
{
    bool is_self = wire_id_equal(&m->id, c->self);
    struct entry now;
    struct slice past;

    if (!look_up(c, m, &now, &past))
        return true;
    /* The hello may be outdated, unless the position is older than this process. */
    if (e->at.boot > now.at.boot)
        return !is_self && e->taken_ms >= c->started_ms;
    if (e->at.boot < now.at.boot
            ? disk_rollback_has_lost(past, &e->at)
            : e->at.start != now.at.start || (is_self && e->at.count > c->rollback->own.count))
        return false;
    if (e->at.start != now.at.start || e->at.count < now.at.count)
        *e = now;
    return true;
}

/* A member that is out may never return, and must not keep a place. */
static const struct wire_member *find_member(const struct wire_ring *ring, uint32_t node)
{
    for (const struct wire_member *m = ring->members; m < ring->members + ring->n_members; m++)
        if (short_id(m) == node)
            return m->parked == PARKED_OUT ? NULL : m;
    return NULL;
}

static bool is_among(const struct entry *entries, size_t n, uint32_t node)
{
    while (n > 0 && entries[n - 1].node != node)
        n--;
    return n > 0;
}

bool token_history_renew(const struct token_history_checker *c, struct wire_feed_history *history)
{
    struct entry entries[ENTRIES];
    struct slice past;
    size_t n = 0;

    for (size_t i = 0; i < ENTRIES; i++) {
        struct entry e = get_entry(history->positions + i * ENTRY_BYTES);
        const struct wire_member *m = e.at.boot ? find_member(c->ring, e.node) : NULL;

        if (m && !renew(c, m, &e))
            return false;
        if (m)
            entries[n++] = e;
    }
    for (size_t i = 0;
         c->ring->level >= LEVEL_TOKEN_HISTORY && i < c->ring->n_members && n < ENTRIES; i++) {
        const struct wire_member *m = &c->ring->members[i];

        n += m->parked != PARKED_OUT && !is_among(entries, n, short_id(m)) &&
             look_up(c, m, &entries[n], &past);
    }
    *history = (struct wire_feed_history){0};
    for (size_t i = 0; i < n; i++) {
        put_entry(history->positions + i * ENTRY_BYTES, &entries[i]);
        history->id += mix_u64(entries[i].at.start) | 1;
    }
    return true;
}
