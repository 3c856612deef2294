/* jobs_levels: nodes of two versions in one cluster, and what must hold of its level.
 *
 * The old version knows level 1, the new one 1 and 2. Both are the program that is built here: what
 * it knows is asked of level_max(), which is defined below in the place of proto/level.c. The new
 * version has two more fields in each ring that it makes, as fields that this program does not
 * know:
 *
 *     100   how many rings new versions have made: the old one has to carry it on
 *     101   at level 2: the epoch of the ring
 *
 * and one more in the maker's own entry among the members, and in that of the last job.
 *
 * What must hold:
 *
 *   - no node serves or stores a ring of a level that its version does not know;
 *   - no voter accepts a ring with a higher level before all members of the ring that it follows
 *     have marked their directories on disk;
 *   - no old version starts on a directory that is marked for level 2, and none marks one for it;
 *   - an epoch has one ring, byte for byte, wherever it is stored;
 *   - the level never falls, and rises only if somebody was asked to raise it and was not told that
 *     nothing has come of it;
 *   - all these fields are carried on.
 */
#include "tests/sim/jobs.h"

#include <stdio.h>
#include <stdlib.h>

#include "proto/level.h"
#include "server/core/register/register_facts.h"

#define FIELD_BYTES 6u
#define DECIDED_MAX (1u << 16)

static uint32_t known = LEVEL_HEALING;

/* In the place of proto/level.c. */
uint32_t level_max(void)
{
    return known;
}

void run_as(const struct sim_node *n)
{
    known = n ? n->knows : LEVEL_HEALING;
}

/* ---- fields that this program does not know ------------------------------------------------ */

/* On the wire: the number of the field and its type in two bytes, then 32 bits. */
static const uint8_t tag_made[] = {0xa5, 0x06}, tag_epoch[] = {0xad, 0x06};

struct fields {
    uint32_t n_made, epoch; /* 0: not there */
};

static uint32_t read_field(struct slice extra, const uint8_t tag[2])
{
    uint32_t value;

    for (size_t i = 0; i + FIELD_BYTES <= extra.len; i += FIELD_BYTES)
        if (memcmp(extra.data + i, tag, 2) == 0) {
            memcpy(&value, extra.data + i + 2, sizeof(value));
            return value;
        }
    return 0;
}

static struct fields fields_of(const struct wire_ring *ring)
{
    return (struct fields){read_field(ring->extra, tag_made), read_field(ring->extra, tag_epoch)};
}

static size_t write_field(uint8_t *out, const uint8_t tag[2], uint32_t value)
{
    memcpy(out, tag, 2);
    memcpy(out + 2, &value, sizeof(value));
    return FIELD_BYTES;
}

static void sign_entries(const struct sim_node *n, struct wire_ring *ring, struct arena *arena)
{
    struct wire_member *members = arena_alloc(arena, ring->n_members * sizeof(*members));
    struct wire_job *jobs = arena_alloc(arena, (ring->n_jobs + 1) * sizeof(*jobs));

    if (!members || !jobs)
        abort();
    for (size_t i = 0; i < ring->n_members; i++) {
        members[i] = ring->members[i];
        if (members[i].id.b[0] == n->index + 1)
            members[i].extra = slice_str("\xa0\x06\x07");
    }
    for (size_t i = 0; i < ring->n_jobs; i++)
        jobs[i] = ring->jobs[i];
    if (ring->n_jobs > 0)
        jobs[ring->n_jobs - 1].extra = slice_str("\xa0\x06\x07");
    ring->members = members;
    ring->jobs = jobs;
}

void levels_sign(const struct sim_node *n, struct buf *packed)
{
    uint8_t extra[2 * FIELD_BYTES];
    struct wire_ring ring;
    struct arena arena;
    size_t len;

    if (n->knows < LEVEL_NEW)
        return;
    arena_init(&arena, WIRE_ARENA_BUDGET_RING);
    if (wire_ring_unpack(buf_slice(packed), &arena, &ring) < 0)
        failed("node %u wants what is no ring", n->index);
    sign_entries(n, &ring, &arena);
    len = write_field(extra, tag_made, fields_of(&ring).n_made + 1);
    if (ring.level == LEVEL_NEW)
        len += write_field(extra + len, tag_epoch, (uint32_t)ring.epoch);
    ring.extra = slice_of(extra, len);
    packed->len = 0;
    if (wire_ring_pack(&ring, packed) < 0)
        abort();
    arena_deinit(&arena);
}

static void check_entries(const struct wire_ring *before, const struct wire_ring *next)
{
    for (size_t i = 0; i < before->n_members; i++)
        for (size_t k = 0; k < next->n_members; k++)
            if (wire_id_equal(&before->members[i].id, &next->members[k].id) &&
                before->members[i].extra.len > next->members[k].extra.len)
                failed("node %u has lost a field of its entry", before->members[i].id.b[0] - 1u);
    for (size_t i = 0; i < before->n_jobs; i++)
        for (size_t k = 0; k < next->n_jobs; k++)
            if (before->jobs[i].number == next->jobs[k].number &&
                before->jobs[i].extra.len > next->jobs[k].extra.len)
                failed("job %u has lost a field", before->jobs[i].number);
}

static void check_fields(const struct wire_ring *before, const struct wire_ring *next)
{
    struct fields was = fields_of(before), is = fields_of(next);

    check_entries(before, next);
    if (is.n_made < was.n_made || is.n_made > was.n_made + 1)
        failed("a field that the old version does not know was %u, and is %u", was.n_made,
               is.n_made);
    if (next->level == LEVEL_NEW && is.epoch != (uint32_t)next->epoch)
        failed("a ring of level 2 was made by somebody who does not know all its fields");
}

/* ---- what was decided ---------------------------------------------------------------------- */

/* FNV-1a. */
static uint64_t hash_of(struct slice bytes)
{
    uint64_t h = 0xcbf29ce484222325u;

    for (size_t i = 0; i < bytes.len; i++)
        h = (h ^ bytes.data[i]) * 0x100000001b3u;
    return h;
}

static const struct sim_decided *find_decided(const struct world *w, uint64_t epoch)
{
    for (uint32_t i = w->n_decided; i-- > 0;)
        if (w->decided[i].epoch <= epoch)
            return w->decided[i].epoch == epoch ? &w->decided[i] : NULL;
    return NULL;
}

void levels_note(struct world *w, const struct wire_ring *ring, struct slice packed)
{
    struct sim_decided *d = &w->decided[w->n_decided++];

    if (w->n_decided == DECIDED_MAX)
        failed("there are too many rings");
    *d = (struct sim_decided){.epoch = ring->epoch, .hash = hash_of(packed), .level = ring->level};
    for (size_t i = 0; i < ring->n_members; i++)
        d->members |= 1u << (ring->members[i].id.b[0] - 1);
}

struct sim_decided *levels_new(void)
{
    return calloc(DECIDED_MAX, sizeof(struct sim_decided));
}

void levels_check_form(const struct world *w, const struct sim_node *n, uint64_t epoch,
                       struct slice packed)
{
    const struct sim_decided *d = find_decided(w, epoch);

    if (d && d->hash != hash_of(packed))
        failed("the ring of epoch %llu is another one on node %u", (unsigned long long)epoch,
               n->index);
}

void levels_check_decided(struct world *w, const struct wire_ring *before,
                          const struct wire_ring *next)
{
    check_fields(before, next);
    if (next->level < before->level)
        failed("the level falls");
    if (next->level == before->level)
        return;
    w->totals->n_raised += !w->healed;
    if (w->n_raisers == 0)
        failed("the level is raised, and nobody has asked for it");
}

/* ---- what is stored ------------------------------------------------------------------------ */

static void check_marked(const struct world *w, const struct wire_ring *ring, uint32_t by)
{
    const struct sim_decided *before = find_decided(w, ring->epoch - 1);

    for (uint32_t i = 0; before && ring->level > before->level && i < w->n; i++)
        if ((before->members >> i & 1) && w->nodes[i].marked < ring->level)
            failed("node %u accepts a ring of level %u, and the directory of node %u is not marked",
                   by, ring->level, i);
}

/* A node that is new in the cluster marks its directory before it stores anything of the level. */
void levels_store_ring(struct sim_node *n, const struct wire_ring *ring)
{
    if (ring->level > n->knows)
        failed("node %u stores a ring of level %u, which it does not know", n->index, ring->level);
    if (ring->level > n->marked)
        n->marked = ring->level;
}

void levels_accept(struct world *w, struct sim_node *n, struct slice fact)
{
    struct register_accepted accepted;
    struct wire_ring ring;

    arena_reset(&w->arena, WIRE_ARENA_BUDGET_RING);
    if (register_accepted_unpack(fact, &accepted) < 0 ||
        wire_ring_unpack(accepted.ring, &w->arena, &ring) < 0)
        failed("what is accepted is no ring");
    check_marked(w, &ring, n->index);
    levels_store_ring(n, &ring);
}

/* ---- marks and versions -------------------------------------------------------------------- */

void levels_mark(struct world *w, struct sim_node *n, uint32_t level)
{
    struct item item = {.type = ITEM_MARKED,
                        .node = (uint16_t)n->index,
                        .generation = n->life,
                        .a = level,
                        .b = !w->healed && chance(w, w->refused_percent)};

    if (level > n->knows)
        failed("node %u marks its directory for a level that it does not know", n->index);
    if (n->marking)
        failed("node %u marks its directory twice at a time", n->index);
    n->marking = level;
    later(w, !w->healed && chance(w, 20) ? draw(w, 50000, 1500000) : draw(w, 200, 20000), item);
}

int levels_marked(struct sim_node *n, const struct item *item)
{
    n->marking = 0;
    if (item->b)
        return -ERR_NO_SPACE;
    if (item->a > n->marked)
        n->marked = (uint32_t)item->a;
    return 0;
}

void levels_crash(struct world *w, struct sim_node *n)
{
    if (n->marking > n->marked && chance(w, 50))
        n->marked = n->marking; /* it is on disk, and nobody heard of it */
    n->marking = 0;
}

void levels_start(struct world *w, struct sim_node *n)
{
    if (w->has_parts)
        n->knows = w->healing.story || w->totals->has_demand ? LEVEL_HEALING : LEVEL_PARTITIONS;
    else if (w->healed || n->is_outdated)
        n->knows = LEVEL_NEW;
    else if (n->life > 0 && chance(w, w->version_percent))
        n->knows = chance(w, w->new_percent) ? LEVEL_NEW : LEVEL_OLD;
    n->is_outdated = false;
    if (n->knows >= n->marked)
        return;
    w->totals->n_kept_out++; /* it does not start, and the new version does */
    n->knows = LEVEL_NEW;
}

/* ---- orders -------------------------------------------------------------------------------- */

void levels_order(struct world *w, struct sim_node *n, uint32_t level, uint64_t ms)
{
    struct rebalancer_event event = {0};

    n->plan = 0;
    n->raises_to = level;
    w->n_raisers += level == LEVEL_NEW;
    event.u.order.order = ORDER_LEVEL;
    event.u.order.value = level;
    event.u.order.until_ms = w->now_us / 1000 + ms;
    node_order(w, n, event);
}

void levels_ordered(struct world *w, struct sim_node *n, const struct rebalancer_effect *e)
{
    uint32_t wanted = n->raises_to;

    n->raises_to = 0;
    if (!wanted)
        return;
    w->totals->n_raises[-e->error]++;
    if (w->trace)
        printf("%9.3f node %u: to raise the level to %u comes to %s: %s\n", (double)w->now_us / 1e3,
               n->index, wanted, err_name(e->error), e->why ? e->why : "");
    if (e->error == 0 && ring_wire(w->ring)->level < wanted)
        failed("node %u says that the level is raised, and it is not", n->index);
    if ((e->error == -ERR_REFUSED || e->error == -ERR_LEVEL) && !e->why)
        failed("node %u does not say why the level is not raised", n->index);
    if (wanted == LEVEL_NEW && e->error != -ERR_UNKNOWN_OUTCOME)
        w->n_raisers--;
}
