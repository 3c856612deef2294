/* register_recover: builds a ring with a single voter, on an operator's command.
 *
 * A ring is decided by a majority of the voters that the last ring names (register.h). If that
 * majority is gone for good, nothing can be decided: data is still served, but nodes can be neither
 * added nor replaced. No protocol can help, because the surviving nodes cannot tell "gone" from
 * "cut off". So an operator chooses one node. It becomes the only voter of a ring whose epoch is
 * far above any that the lost voters may have decided without it. The other nodes adopt that ring
 * when they hear of it.
 *
 * Recovery starts from the newest ring that this node has accepted, decided or not. If that ring
 * was not decided, nothing has followed from it; if it was, its consequences stay valid. The node
 * cannot know whether the lost voters decided a later ring. Such a ring may have moved a slot to a
 * surviving node, and the recovered ring contradicts that move.
 *
 * A node with such a later ring adopts the recovered one only if no number goes backward
 * (ring_next.c). So next_incarnation, the fence versions, the job number, the next ids of buckets
 * and indexes, and the next area all jump ahead. The incarnations of slots do not: a node that
 * knows of a later holder, or of a partition that was dropped or opened since, refuses the ring and
 * keeps its data.
 * In that case recovery ran on the wrong node. It must be repeated on a node that has the later
 * ring, until the other nodes follow. Each repetition makes the numbers jump again, and past those
 * of the last ring that this node refused; otherwise the two sides would be too close to be told
 * apart.
 *
 * The cluster should not stay at one voter. The recovered ring therefore has a job, which ends when
 * the wanted voters vote (rebalancer_drive.c). A job that was already under way serves the same
 * purpose. It is paused if it has steps left, and its moves that had begun go back to waiting:
 * after a recovery on the wrong node it would move slots that are already elsewhere, and then
 * neither side could follow the other. For the same reason the steward's moves are given up.
 */
#include "server/core/register/register_recover.h"

#include "proto/base/number.h"
#include "proto/level.h"
#include "server/core/register/register_facts.h"
#include "server/core/ring/buckets.h"
#include "server/core/ring/indexes.h"
#include "server/core/ring/ring.h"
#include "server/core/ring/trash.h"
#include "server/core/ring/write_fence.h"

#include <stdlib.h>

static bool follows(const struct wire_ring *before, const struct wire_ring *after)
{
    struct ring *held = NULL, *next = NULL;
    bool r = ring_new(before, NULL, NULL, &held) == 0 && ring_new(after, NULL, NULL, &next) == 0 &&
             !ring_next_fault(held, next);

    ring_unref(held);
    ring_unref(next);
    return r;
}

/* The number of jumps that lead from `epoch` past `other`, the epoch of a conflicting ring. */
static uint64_t jumps_past(uint64_t epoch, uint64_t other)
{
    return other > epoch ? (other - epoch) / REGISTER_RECOVER_EPOCHS + 2 : 1;
}

/* Chooses the ring to start from: the accepted ring if it is later than the served ring and may
 * follow it, else the served ring. (A voter accepts a ring that was recovered from an older one,
 * but does not serve it.) *ret_jumps: the jumps needed to get past both. */
static int choose(struct slice ring, const struct register_accepted *accepted, struct arena *arena,
                  struct wire_ring *ret, uint32_t *ret_jumps)
{
    struct wire_ring other;
    int r = wire_ring_unpack(ring, arena, ret);

    *ret_jumps = 1;
    if (r < 0 || accepted->ring.len == 0)
        return r;
    r = wire_ring_unpack(accepted->ring, arena, &other);
    if (r < 0 || other.epoch <= ret->epoch)
        return r;
    if (follows(ret, &other))
        *ret = other;
    else
        *ret_jumps = (uint32_t)jumps_past(ret->epoch, other.epoch);
    return 0;
}

static int find(const struct wire_ring *ring, const struct wire_id *id, uint32_t *ret)
{
    for (uint32_t i = 0; i < ring->n_members; i++)
        if (wire_id_equal(&ring->members[i].id, id)) {
            *ret = i;
            return 0;
        }
    return -ERR_REFUSED;
}

/* ---- numbers ----------------------------------------------------------------------------- */

_Static_assert(REGISTER_RECOVER_FENCES % RING_FENCE_JUMP == 0, "ring_next.c sees through a jump");

/* The number after the jumps: at most `end`, which says that none is left, and never lower. */
static uint32_t jumped(uint32_t number, uint32_t jumps, uint32_t jump, uint32_t end)
{
    return (uint32_t)max_u64(number, min_u64(number + (uint64_t)jumps * jump, end));
}

static int raise_fences(struct wire_ring *ring, uint32_t jumps, struct arena *arena)
{
    uint32_t *fence = arena_alloc(arena, ring->n_partitions * sizeof(*fence));

    if (!fence)
        return -ERR_NO_MEMORY;
    for (uint32_t p = 0; p < ring->n_partitions; p++)
        fence[p] = ring->fence[p] + jumps * REGISTER_RECOVER_FENCES;
    ring->fence = fence;
    return 0;
}

/* Moves that have begun go back to waiting, and their sources serve again (as in
 * job_begin_anew). */
static int halt_moves(struct wire_ring *ring, struct arena *arena)
{
    struct wire_step *steps = arena_alloc(arena, (ring->n_steps + 1) * sizeof(*steps));

    if (!steps)
        return -ERR_NO_MEMORY;
    for (size_t i = 0; i < ring->n_steps; i++) {
        steps[i] = ring->steps[i];
        if (steps[i].kind == STEP_MOVE)
            steps[i].incarnation = 0;
    }
    ring->steps = steps;
    return 0;
}

/* A lost ring may have lifted a fence or replaced a mirror. So other fences end, and standbys stay
 * read-only, but lose their mirror and its token. */
static int renew_standbys(struct wire_ring *ring, struct arena *arena)
{
    size_t n;
    struct wire_write_fence *list = write_fence_standbys(ring, arena, &n);

    if (!list)
        return -ERR_NO_MEMORY;
    for (struct wire_write_fence *f = list; f < list + n; f++) {
        f->generation = f->since = ring->epoch;
        f->mirror = 0;
        f->stopped_ms = f->state == STANDBY_DRAINING ? f->stopped_ms : 0;
        f->ends_mirror = write_fence_holds(f);
        f->is_confirmed = !f->ends_mirror;
    }
    ring->write_fences = list;
    ring->n_write_fences = n;
    return 0;
}

/* A row or a drop that waits must wait for the recovered ring: a member may have reached its epoch
 * with a ring of the lost voters, which lacks it. */
static int renew_waits(struct wire_ring *ring, struct arena *arena)
{
    struct wire_row *rows = arena_alloc(arena, (ring->n_rows + 1) * sizeof(*rows));
    struct wire_drop *drops = arena_alloc(arena, (ring->n_drops + 1) * sizeof(*drops));

    if (!rows || !drops)
        return -ERR_NO_MEMORY;
    for (size_t i = 0; i < ring->n_drops; i++) {
        drops[i] = ring->drops[i];
        drops[i].epoch = ring->epoch;
    }
    ring->drops = drops;
    for (size_t i = 0; i < ring->n_rows; i++) {
        rows[i] = ring->rows[i];
        if (rows[i].waits_for)
            rows[i].waits_for = ring->epoch;
    }
    ring->rows = rows;
    return renew_standbys(ring, arena);
}

/* The recovered ring may lack what the lost voters have decided: that a feed was turned off for a
 * while, that an index was dropped, or that a pause has ended. So no token and no earlier pause
 * counts any more, and each index is built anew. `salt` tells this recovery from any other. */
static int renew_buckets(struct wire_ring *ring, uint64_t salt, struct arena *arena)
{
    struct bucket *list = ring->definitions ? buckets_copy(ring, arena) : NULL;

    if (!list)
        return ring->definitions ? -ERR_NO_MEMORY : 0;
    for (struct bucket *b = list; b < list + ring->n_buckets; b++) {
        struct bucket_index *indexes = indexes_copy(b, arena);

        if (!indexes)
            return -ERR_NO_MEMORY;
        for (size_t k = 0; k < b->n_indexes; k++)
            indexes[k].id = ring->next_index++;
        if (b->feed)
            b->feed = mix_u64(b->feed ^ mix_u64(salt)) | 1;
        if (b->pause.epoch)
            b->pause.epoch = ring->epoch;
        b->pause.is_reached = false;
    }
    return 0;
}

/* Gives the jumped job number to the job under way, or to a new job if there is none. The job is
 * left paused or running: voters change in both states, but need not in a job being cancelled. */
static int raise_job(struct wire_ring *ring, uint32_t jumps, uint64_t wall_ms, struct arena *arena)
{
    struct wire_job *jobs = arena_alloc(arena, (ring->n_jobs + 1) * sizeof(*jobs));
    size_t n = ring->n_jobs, n_old = n == LIMIT_JOBS_MAX;
    uint32_t number = (n ? ring->jobs[n - 1].number : 0) + jumps * REGISTER_RECOVER_EPOCHS;

    if (!jobs)
        return -ERR_NO_MEMORY;
    if (n > 0)
        memcpy(jobs, ring->jobs, n * sizeof(*jobs));
    if (n > 0 && !wire_job_has_ended(&jobs[n - 1])) {
        jobs[n - 1].number = number;
        jobs[n - 1].state = ring->n_steps > 0 ? JOB_PAUSED : JOB_RUNNING;
        n_old = 0;
    } else {
        jobs[n++] = (struct wire_job){.number = number,
                                      .state = JOB_RUNNING,
                                      .text = slice_str("recover"),
                                      .by = slice_str("quoitd recover"),
                                      .begun_ms = wall_ms,
                                      .epoch = ring->epoch};
    }
    ring->jobs = jobs + n_old;
    ring->n_jobs = n - n_old;
    return 0;
}

/* Turns *ring into the recovered ring, with `voter` as its only voter. */
static int make_next(struct wire_ring *ring, const uint32_t *voter, uint32_t jumps,
                     uint64_t wall_ms, struct arena *arena)
{
    int r = raise_fences(ring, jumps, arena);

    if (r == 0)
        r = halt_moves(ring, arena);
    ring->epoch += (uint64_t)jumps * REGISTER_RECOVER_EPOCHS;
    ring->next_incarnation += jumps * REGISTER_RECOVER_INCARNATIONS;
    if (r == 0)
        r = renew_waits(ring, arena);
    if (ring->level >= LEVEL_QUERIES)
        ring->next_index =
            jumped(indexes_next_id(ring), jumps, REGISTER_RECOVER_INDEXES, INDEXES_ID_END);
    if (r == 0)
        r = renew_buckets(ring, ring->epoch + wall_ms, arena);
    if (r == 0)
        r = trash_renew(ring, wall_ms, arena);
    if (ring->level >= LEVEL_BUCKETS)
        ring->next_bucket = jumped(buckets_next_id(ring), jumps, REGISTER_RECOVER_BUCKETS,
                                   1u << BUCKET_NUMBER_BITS);
    if (ring->level >= LEVEL_PARTITIONS)
        ring->next_area =
            jumped(ring->next_area, jumps, REGISTER_RECOVER_AREAS, 1u << ORDER_AREA_BITS);
    ring->voters = voter;
    ring->n_voters = 1;
    return r < 0 ? r : raise_job(ring, jumps, wall_ms, arena);
}

/* ---- facts ------------------------------------------------------------------------------- */

/* Packs both facts. Their ballot jumps far above `counter`, that of the last accepted ring, so that
 * it also exceeds the ballots that this node has promised since. */
static int write_facts(const struct wire_id *self, uint64_t boot, const struct wire_ring *ring,
                       uint64_t counter, struct register_recovery *ret)
{
    struct register_accepted accepted = {
        .ballot = {.counter = counter + REGISTER_RECOVER_EPOCHS, .node = *self, .attempt = boot}};
    struct buf bytes;
    int r;

    buf_init(&bytes);
    r = wire_ring_pack(ring, &bytes);
    if (r == 0) {
        accepted.ring = buf_slice(&bytes);
        ret->ring = blob_copy(buf_slice(&bytes));
        ret->accepted = register_accepted_pack(&accepted);
    }
    buf_deinit(&bytes);
    if (r == 0 && (!ret->ring || !ret->accepted)) {
        blob_unref(ret->ring);
        blob_unref(ret->accepted);
        r = -ERR_NO_MEMORY;
    }
    return r;
}

int register_recover(const struct wire_id *self, uint64_t boot, uint64_t wall_ms, struct slice ring,
                     struct slice accepted, uint64_t refused, struct arena *arena,
                     struct register_recovery *ret)
{
    struct register_recovery found = {0};
    struct register_accepted last = {0};
    struct wire_ring next;
    struct ring *checked;
    uint32_t voter, jumps = 1;
    uint64_t past;
    int r = accepted.len > 0 ? register_accepted_unpack(accepted, &last) : 0;

    if (r == 0)
        r = choose(ring, &last, arena, &found.before, &jumps);
    if (r == 0)
        r = find(&found.before, self, &voter);
    if (r < 0)
        return r;
    if (found.before.n_jobs == 0 || wire_job_has_ended(&found.before.jobs[found.before.n_jobs - 1]))
        found.before.n_steps = 0; /* the steward's */
    past = jumps_past(found.before.epoch, refused);
    if (past > jumps && past <= REGISTER_RECOVER_JUMPS_MAX)
        jumps = (uint32_t)past;
    next = found.before;
    r = make_next(&next, &voter, jumps, wall_ms, arena);
    if (r < 0)
        return r;
    found.epoch = next.epoch;
    r = ring_new(&next, NULL, NULL, &checked);
    if (r < 0)
        return r == -ERR_NO_MEMORY ? r : -ERR_CORRUPT;
    ring_unref(checked);
    r = write_facts(self, boot, &next, last.ballot.counter, &found);
    if (r == 0)
        *ret = found;
    return r;
}
