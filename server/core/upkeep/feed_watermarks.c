/* feed_watermarks: the two watermarks (*floors*) that change feeds need, in addition to those of
 * floor.c.
 *
 * The *settled* floor gives the same guarantee as a closed one, but removes nothing: all slots held
 * the same records up to it, and none has arrived since. A consumer's resume token advances to it.
 * It is kept only in memory, so that a settling round (purge.h) costs one sync. A restart lowers it
 * to the closed floor until the next comparison. A slot created by a split or merge has none.
 * It does not rise while a replica is down; feed_timeline.h says how consumers advance then.
 *
 * In a bucket with a feed, a record is removed only if the *kept* floor covers it too. A resume
 * token below that floor is refused. So a kept floor that is too high loses no change, and a slot
 * adopts any that it hears of. It must never be too low: it is durable before it hides or removes
 * anything, and a slot that is being filled takes it from every reply of a source.
 *
 * The kept floor advances in steps, one with each round that closes:
 *
 *   kept ............ next ............ the round's floor       at least the retention above next
 *                     kept ............ next                    afterwards
 *
 * So a resume token is valid for the retention, even when a floor jumps after a long outage, and a
 * tombstone stays for up to twice as long. The longest retention in the ring applies everywhere,
 * because buckets share slots and bands.
 *
 * Enabling a feed reaches the slots one by one. A slot that does not know of it would remove
 * records by the closed floor, even above a resume token that another slot has issued. So a closing
 * spreads only to slots whose ring is as new as that of every slot when it froze: the driver waits
 * for that ring, and a slot adopts no closed floor from a message with a newer one. A round that
 * froze a slot before it knew of the feed covers only writes from before that slot's first
 * consumer. This applies at every cluster level, since a slot with an old ring cannot know the
 * current one.
 *
 * Indexes also need the settled floor, where bucket_has_stamps says so. They need no retention.
 *
 * tests/spin/feed.pml checks these rules.
 */
#include "server/core/upkeep/feed_journal.h"
#include "server/core/upkeep/fill.h"
#include "server/core/upkeep/floor.h"

/* ---- which partitions have a feed ---------------------------------------------------------- */

/* True if `ring` has a feed that `other`, which may be NULL, lacks or has with another id. */
static bool has_other_feed(const struct ring *ring, const struct ring *other)
{
    const struct wire_ring *wire = ring_wire(ring);

    for (size_t i = 0; wire->definitions && i < wire->n_buckets; i++) {
        uint64_t feed = wire->definitions[i].feed;

        if (feed && (!other || ring_bucket_feed(other, wire->buckets[i]) != feed))
            return true;
    }
    return false;
}

/* True if a bucket has stamps in `ring`, and none in `other`, which may be NULL. */
static bool has_new_stamps(const struct ring *ring, const struct ring *other)
{
    const struct wire_ring *wire = ring_wire(ring);

    for (size_t i = 0; wire->definitions && i < wire->n_buckets; i++)
        if (bucket_has_stamps(&wire->definitions[i]) &&
            !(other && ring_bucket_has_stamps(other, wire->buckets[i])))
            return true;
    return false;
}

static void list_feeds(struct floors *fl, const struct wire_ring *ring)
{
    fl->feeds = (struct bucket_ids){.ranges = fl->feed_ranges};
    fl->keep_ms = 0;
    fl->has_shared_feed = fl->has_shared_stamps = false;
    for (size_t i = 0; ring->definitions && i < ring->n_buckets; i++) {
        const struct bucket *b = &ring->definitions[i];

        fl->has_shared_stamps |= bucket_has_stamps(b) && !bucket_is_own(ring->buckets[i]);
        if (!b->feed)
            continue;
        fl->feed_ranges[2 * fl->feeds.n] = fl->feed_ranges[2 * fl->feeds.n + 1] = ring->buckets[i];
        fl->feeds.n++;
        fl->keep_ms = b->feed_ms > fl->keep_ms ? b->feed_ms : fl->keep_ms;
        fl->has_shared_feed |= !bucket_is_own(ring->buckets[i]);
    }
}

void floors_take_feeds(struct worker *w, const struct ring *ring)
{
    bool is_on = has_other_feed(ring, w->ring) || has_new_stamps(ring, w->ring);
    bool is_off = w->ring && has_other_feed(w->ring, ring);

    list_feeds(w->floors, ring_wire(ring));
    w->has_feed = has_new_stamps(ring, NULL);
    for (uint32_t p = 0; p < w->floors->n; p++) {
        struct floor *f = floor_of(w, p);

        if (f && (is_on || f->fresh || fill_is_under_way(w, p))) { /* records that nobody noted */
            f->begun_ms = w->wall_ms;
            floor_note_feed(w, p, version_hlc_from_ms(w->wall_ms));
        }
        if (is_off)
            floor_purge(w, p);
    }
}

bool floor_has_feed(const struct worker *w, uint32_t partition)
{
    const struct wire_bound *bound;

    if (!w->has_feed || partition < w->floors->n_shared)
        return w->floors->has_shared_feed;
    bound = ring_bound(w->ring, partition);
    return bound && ring_bucket_feed(w->ring, bound->bucket);
}

bool floor_settles(const struct worker *w, uint32_t partition)
{
    const struct wire_bound *bound;

    if (!w->has_feed || partition < w->floors->n_shared)
        return w->floors->has_shared_stamps;
    bound = ring_bound(w->ring, partition);
    return bound && ring_bucket_has_stamps(w->ring, bound->bucket);
}

/* ---- the settled floor --------------------------------------------------------------------- */

uint64_t floor_settled(const struct worker *w, uint32_t partition)
{
    const struct floor *f = floor_of(w, partition);

    return !f ? 0 : f->settled > f->closed.hlc ? f->settled : f->closed.hlc;
}

void floor_settle(struct worker *w, uint32_t partition, uint64_t hlc)
{
    struct floor *f = floor_of(w, partition);

    if (!f || hlc <= floor_settled(w, partition) || hlc > f->opened.hlc)
        return;
    f->settled = hlc;
    journal_note_settled(w, partition, hlc);
}

void floor_note_feed(struct worker *w, uint32_t partition, uint64_t stamp)
{
    struct floor *f = floor_of(w, partition);

    if (f && stamp > f->fed)
        f->fed = stamp;
}

uint64_t floors_unsettled_ms(const struct worker *w)
{
    uint64_t oldest_ms = w->wall_ms;

    for (uint32_t p = 0; w->has_feed && p < w->floors->n; p++) {
        const struct floor *f = floor_of(w, p);
        uint64_t ms = version_wall_ms(timeline_reach(w, p));

        if (!f || !floor_has_feed(w, p))
            continue;
        ms = ms ? ms : f->begun_ms;
        oldest_ms = ms < oldest_ms ? ms : oldest_ms;
    }
    return w->wall_ms - oldest_ms;
}

/* ---- the kept floor ------------------------------------------------------------------------ */

uint64_t floor_kept(const struct worker *w, uint32_t partition)
{
    const struct floor *f = floor_of(w, partition);

    return f ? f->feed.hlc : 0;
}

bool floor_step_is_due(const struct worker *w, uint32_t partition, uint64_t hlc)
{
    const struct floor *f = floor_of(w, partition);

    return f && floor_has_feed(w, partition) && hlc > f->feed.next &&
           (!f->feed.next || version_wall_ms(hlc - f->feed.next) >= w->floors->keep_ms);
}

struct kept_floor floor_kept_after(const struct worker *w, uint32_t partition, uint64_t hlc)
{
    const struct floor *f = floor_of(w, partition);
    struct kept_floor kept = f ? f->feed : (struct kept_floor){0};

    if (floor_step_is_due(w, partition, hlc))
        kept = kept_floor_max(kept, (struct kept_floor){.hlc = kept.next, .next = hlc});
    return kept;
}

bool floor_has_removed(const struct worker *w, uint32_t partition, struct purge_floor closed,
                       const struct wire_record *r)
{
    if (bucket_ids_have(w->floors->feeds, r->key.bucket))
        closed = purge_floor_up_to(closed, floor_kept(w, partition));
    return floor_hides(w, closed, r);
}
