/* wire_ring: the ring as a message, for clients, for peers and for the disk.
 *
 * A ring is rare and large (a few MiB at 16384 partitions), so it is checked thoroughly. The user
 * of an unpacked ring may index its arrays by partition and slot, and its members by slot_member of
 * existing slots, without further checks. Rules that span several entries (distinct ids, a READY
 * primary, one slot per node) are checked by server/core/ring/ring_check.c.
 *
 * While a cluster forms, nodes also exchange a ring without its table: the five arrays are then
 * empty, and NULL in the plain struct. To send a ring so, it is enough that `fence` is NULL.
 */
#include "proto/wire/wire_pb.h"

struct bucket wire_ring_bucket(const struct wire_ring *ring, size_t index)
{
    uint32_t id = ring->buckets[index];

    if (ring->definitions)
        return ring->definitions[index];
    return (struct bucket){.id = id,
                           .name = slice_str(id == BUCKET_DEFAULT ? BUCKET_DEFAULT_NAME : "")};
}

int wire_ring_find_bucket(const struct wire_ring *ring, struct slice name)
{
    for (size_t i = 0; i < ring->n_buckets; i++)
        if (slice_equal(wire_ring_bucket(ring, i).name, name))
            return (int)i;
    return -1;
}

size_t wire_bounds_find(const struct wire_bound *bounds, size_t n, uint32_t bucket,
                        struct slice order_key)
{
    size_t low = 0, high = n; /* bounds[low] is at or before the key, bounds[high] behind it */

    while (high - low > 1) {
        size_t mid = low + (high - low) / 2;
        const struct wire_bound *b = &bounds[mid];

        if (b->bucket < bucket || (b->bucket == bucket && slice_compare(b->low, order_key) <= 0))
            low = mid;
        else
            high = mid;
    }
    return low;
}

bool wire_tag_is_valid(struct slice tag)
{
    return tag.len <= LIMIT_TAG_BYTES && bucket_name_is_valid(tag) &&
           !slice_equal(tag, slice_str("any"));
}

bool wire_tags_next(struct slice *tags, struct slice *ret)
{
    const uint8_t *comma;

    if (tags->len == 0)
        return false;
    comma = memchr(tags->data, ',', tags->len);
    *ret = comma ? slice_of(tags->data, (size_t)(comma - tags->data)) : *tags;
    *tags = comma ? slice_of(comma + 1, tags->len - ret->len - 1) : (struct slice){0};
    return true;
}

bool wire_member_has_tag(const struct wire_member *member, struct slice tag)
{
    struct slice rest = member->tags, one;

    while (wire_tags_next(&rest, &one))
        if (slice_equal(one, tag))
            return true;
    return false;
}

/* The ring as a client gets it: the shared partitions and their steps. Jobs lose their texts: that
 * of a pin names bounds, and any user may fetch the ring. The result lives in the writer. */
static const struct wire_ring *shared_part(const struct wire_ring *ring, struct pb_writer *w)
{
    struct wire_ring *part = pb_new(w, sizeof(*part) + ring->n_jobs * sizeof(*ring->jobs) +
                                           ring->n_steps * sizeof(*ring->steps));
    struct wire_step *steps;
    struct wire_job *jobs;

    if (!part)
        return ring; /* the packing has failed */
    *part = *ring;
    part->n_partitions = wire_ring_n_shared(ring);
    part->n_rows = part->n_bounds = part->n_steps = 0;
    part->jobs = jobs = (struct wire_job *)(part + 1);
    part->steps = steps = (struct wire_step *)(jobs + ring->n_jobs);
    for (size_t i = 0; i < ring->n_jobs; i++) {
        jobs[i] = ring->jobs[i];
        jobs[i].text = (struct slice){0};
    }
    for (size_t i = 0; i < ring->n_steps; i++)
        if (ring->steps[i].partition < part->n_partitions)
            steps[part->n_steps++] = ring->steps[i];
    return part;
}

void pb_write_ring(const struct wire_ring *from, struct pb_writer *w, Quoit__Ring *ret)
{
    pb_write_ring_fields(from->n_rows && !w->secrets ? shared_part(from, w) : from, w, ret);
    if (from->level <= LEVEL_FIRST)
        ret->level = 0;
    if (!from->fence)
        ret->n_primary = ret->n_slot_member = ret->n_slot_incarnation = ret->n_slot_state = 0;
}

/* Checks that every index is in range, so that readers need not. */
static bool table_is_sound(const struct wire_ring *ring)
{
    if (!ring->fence || !ring->primary || !ring->slot_member || !ring->slot_incarnation ||
        !ring->slot_state)
        return false;
    for (size_t i = 0; i < ring->n_partitions; i++)
        if (ring->primary[i] >= ring->n_slots)
            return false;
    for (size_t i = 0; i < (size_t)ring->n_partitions * ring->n_slots; i++) {
        bool exists = ring->slot_incarnation[i] != 0 || ring->slot_state[i] != SLOT_NONE;

        if (ring->slot_state[i] > SLOT_REPLACING ||
            (exists && ring->slot_member[i] >= ring->n_members))
            return false;
    }
    return true;
}

static bool ring_is_sound(const struct wire_ring *ring, bool table_optional)
{
    bool has_table = ring->fence || ring->primary || ring->slot_member || ring->slot_incarnation ||
                     ring->slot_state;

    if (ring->n_rows + LIMIT_PARTITIONS_MIN > ring->n_partitions ||
        __builtin_popcount(wire_ring_n_shared(ring)) != 1 || ring->access.len > ACCESS_BYTES_MAX)
        return false;
    for (size_t i = 0; i < ring->n_voters; i++)
        if (ring->voters[i] >= ring->n_members)
            return false;
    for (size_t i = 0; i < ring->n_steps; i++) {
        const struct wire_step *s = &ring->steps[i];

        if (s->kind < STEP_MOVE || s->kind > STEP_GROW || s->partition >= ring->n_partitions ||
            s->slot >= ring->n_slots || s->member >= ring->n_members)
            return false;
    }
    return (table_optional && !has_table) || table_is_sound(ring);
}

/* A ring that is invalid and has a level above ours is -ERR_LEVEL. */
void pb_read_ring(const Quoit__Ring *pb, struct pb_reader *r, struct wire_ring *ret)
{
    if (r->error)
        return;
    pb_read_ring_fields(pb, r, ret);
    ret->access = pb_slice(pb->access);
    pb_check(r, !r->error && ring_is_sound(ret, r->table_optional));
    if (r->error == -ERR_BAD_REQUEST && pb->level > level_max())
        r->error = -ERR_LEVEL;
}

int wire_ring_pack(const struct wire_ring *ring, struct buf *out)
{
    Quoit__Ring pb;
    struct pb_writer w;

    pb_writer_init(&w, true);
    pb_write_ring(ring, &w, &pb);
    return pb_pack_bare(&pb.base, &w, out);
}

int wire_ring_unpack(struct slice bytes, struct arena *arena, struct wire_ring *ret)
{
    struct pb_reader r = {.arena = arena, .secrets = true};
    const Quoit__Ring *pb = pb_unpack(&quoit__ring__descriptor, bytes, &r);
    struct wire_ring ring = {0};

    if (pb)
        pb_read_ring(pb, &r, &ring);
    if (!r.error)
        *ret = ring;
    return r.error;
}
