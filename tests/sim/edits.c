/* edits: see edits.h. */
#include "tests/sim/edits.h"

#include "server/core/placement/partitions.h"

#include <stdlib.h>

#define WORD(text)                                                                                 \
    {                                                                                              \
        (const uint8_t *)(text), sizeof(text) - 1                                                  \
    }
#define COUNT(list) (sizeof(list) / sizeof((list)[0]))

static const struct slice tags[] = {WORD("eu"), WORD("ssd")};
static const struct slice keys[EDITS_WORDS_MAX] = {WORD("a:k-1"), WORD("g"), WORD("g:k"),
                                                   WORD("n:2"), WORD("t")};
static const struct slice first_parts[] = {WORD("a"), WORD("g"), WORD("n")};
static const struct slice first_bounds[] = {WORD("b"), WORD("ga"), WORD("t")};

static bool chance(struct prng *prng, uint32_t percent)
{
    return prng_below(prng, 100) < percent;
}

static const struct slice *some_tag(struct prng *prng)
{
    return &tags[prng_below(prng, COUNT(tags))];
}

struct slice edits_tags(struct prng *prng)
{
    static const char *const lists[] = {"", "eu", "eu", "ssd", "eu,ssd", "eu,ssd"};

    return slice_str(lists[prng_below(prng, COUNT(lists))]);
}

/* ---- buckets ----------------------------------------------------------------------------- */

static size_t some_of(struct prng *prng, const struct slice *all, size_t n, struct slice *out)
{
    size_t n_out = 0;

    for (size_t i = 0; i < n; i++)
        if (chance(prng, 50))
            out[n_out++] = all[i];
    return n_out;
}

static struct wire_layout draw_layout(struct prng *prng, struct slice *at, struct slice *listed,
                                      bool may_close)
{
    struct wire_layout layout = {.scheme = SCHEME_RANGE, .at = at, .listed = listed};

    if (chance(prng, 50)) {
        layout.n_at = some_of(prng, keys, COUNT(keys), at);
    } else if (chance(prng, 30)) {
        layout.scheme = SCHEME_HASH;
        layout.parts = 1 + (uint32_t)prng_below(prng, 4);
    } else {
        layout.scheme = SCHEME_LIST;
        layout.n_listed = some_of(prng, first_parts, COUNT(first_parts), listed);
        layout.parts = layout.n_listed > 0 ? (uint32_t)prng_below(prng, 3) : 0;
        layout.only_listed = may_close && layout.n_listed > 0 && chance(prng, 30);
        if (!layout.only_listed && chance(prng, 30))
            layout.n_at = some_of(prng, first_bounds, COUNT(first_bounds), at);
    }
    return layout;
}

void edits_layout(struct prng *prng, const struct wire_ring *ring, bool may_close,
                  struct edits_layout *ret)
{
    ret->layout = draw_layout(prng, ret->at, ret->listed, may_close);
    if (chance(prng, 20))
        ret->layout.replicas =
            1 + (uint32_t)prng_below(prng, ring->n_members < 5 ? ring->n_members : 5);
    if (chance(prng, 40))
        ret->layout.tag = *some_tag(prng);
}

uint32_t edits_create(struct prng *prng, struct wire_ring *ring, struct arena *arena,
                      struct bucket bucket, bool may_close)
{
    struct edits_layout drawn;
    struct wire_bucket_request order = {
        .order = BUCKET_CREATE_OWN, .bucket = bucket, .layout = &drawn.layout};
    struct partitions_edit e = {.ring = ring, .arena = arena};
    uint32_t id;

    edits_layout(prng, ring, may_close, &drawn);
    if (partitions_judge_bucket(&e, &order) < 0)
        drawn.layout.tag = (struct slice){0}; /* too few members have it */
    if (partitions_change_bucket(&e, &order, &id) < 0)
        abort();
    return id;
}

/* ---- orders ------------------------------------------------------------------------------ */

struct wire_change edits_of_member(struct prng *prng, const struct wire_ring *ring)
{
    struct wire_change change = {.node = ring->members[prng_below(prng, ring->n_members)].name,
                                 .n_tags = 1};

    change.kind = chance(prng, 60) ? CHANGE_TAG : CHANGE_UNTAG;
    change.tags = some_tag(prng);
    change.only = chance(prng, 10);
    return change;
}

static struct wire_keys draw_keys(struct prng *prng, const struct wire_ring *ring, size_t bound)
{
    const struct wire_bound *b = &ring->bounds[bound];
    struct wire_keys some = {.bucket = b->bucket};

    if (chance(prng, 15))
        return some;
    if (bucket_scheme(b->bucket) == SCHEME_LIST && chance(prng, 30)) {
        some.prefix = first_parts[prng_below(prng, COUNT(first_parts))];
    } else if (bucket_scheme(b->bucket) == SCHEME_RANGE && (!b->partition || chance(prng, 30))) {
        some.start = chance(prng, 80) ? b->low : keys[prng_below(prng, COUNT(keys))];
        some.end = wire_bounds_high(ring->bounds, ring->n_bounds, bound);
    } else {
        some.partition = b->partition;
    }
    return some;
}

struct wire_change edits_of_bound(struct prng *prng, const struct wire_ring *ring,
                                  enum wire_change_kind kind, size_t bound)
{
    struct wire_change change = {.kind = kind, .keys = draw_keys(prng, ring, bound)};
    bool has_parts = change.keys.prefix.len > 0 || bucket_scheme(change.keys.bucket) == SCHEME_HASH;

    if (kind == CHANGE_DROP)
        return change;
    if (kind == CHANGE_PIN || chance(prng, 30))
        change.tag = chance(prng, 85) ? *some_tag(prng) : slice_str("any");
    if (chance(prng, 15))
        change.replicas = 1 + (uint32_t)prng_below(prng, 5);
    if (kind == CHANGE_OPEN && has_parts && ring->n_rows < EDITS_ROWS_MANY)
        change.parts = (uint32_t)prng_below(prng, 3);
    return change;
}

/* ---- pins -------------------------------------------------------------------------------- */

bool edits_allow(const struct wire_ring *ring, uint32_t partition, const struct wire_member *member)
{
    const struct wire_row *row = wire_ring_row(ring, partition);

    return row && row->tag.len > 0 ? wire_member_has_tag(member, row->tag) : !member->is_only;
}

bool edits_have_room(const struct wire_ring *ring, uint32_t partition)
{
    uint32_t n_fit = 0, n_slots = 0;

    for (size_t i = 0; i < ring->n_members; i++)
        n_fit += ring->members[i].weight > 0 && edits_allow(ring, partition, &ring->members[i]);
    for (uint32_t s = 0; s < ring->n_slots; s++)
        n_slots += ring->slot_state[(size_t)partition * ring->n_slots + s] != SLOT_NONE;
    return n_fit >= n_slots;
}

const char *edits_pin_fault(const struct wire_ring *before, const struct wire_ring *next)
{
    for (size_t at = 0; at < (size_t)next->n_partitions * next->n_slots; at++)
        if (next->slot_incarnation[at] >= before->next_incarnation &&
            !edits_allow(next, (uint32_t)(at / next->n_slots),
                         &next->members[next->slot_member[at]]))
            return "a slot is born against the tags";
    for (size_t i = 0; i < next->n_steps; i++)
        if (next->steps[i].incarnation >= before->next_incarnation &&
            !edits_allow(next, next->steps[i].partition, &next->members[next->steps[i].member]))
            return "a slot begins to move against the tags";
    return NULL;
}
