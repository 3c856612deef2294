/* fill_pace: how fast slots are copied to this node, and when copying pauses.
 *
 *   rate    moderate while clients are served, here or at the sources, and lower when their latency
 *           rises; always within the operator's bounds
 *   hush    stop requesting copies --> wait for requests in flight --> seal the slots that have
 *           caught up --> wait until they are done --> copy again
 *
 * The rate protects disks and links. The time of the workers, here and at the sources, is shared
 * out by their schedulers (seam/turns.h).
 *
 * A sealed slot serves nobody until its last differences are here and a ring is decided. That is a
 * chain of a dozen messages, syncs and wake-ups on three machines, each short, but each queued
 * behind any copying. So copying and sealing take turns. A batch of slots is sealed together and
 * changes hands by one ring; then the next batch, until no slot that has caught up is left.
 *
 * Slots are copied one after the other: if all advance together they also end together, which is
 * worse for clients. A lower rate, syncs that gather for 10 to 20 ms, and other time slices of the
 * scheduler do not help clients.
 *
 * A hush is bounded: if no ring can be decided, copying goes on all the same. Each worker takes its
 * own turns, because the node's other workers copy on other processors.
 */
#include "proto/base/number.h"
#include "server/core/upkeep/antientropy.h"
#include "server/core/upkeep/fill.h"

/* ---- rate ---------------------------------------------------------------------------------- */

void fill_heard_clients(struct worker *w, uint32_t p95_ms)
{
    struct fills *fs = w->fills;

    if (fs->has_looked || p95_ms > fs->theirs_ms)
        fs->theirs_ms = p95_ms;
    fs->has_looked = false;
}

/* Clients' p95 latency, here or at the sources, whichever is higher. */
static uint32_t clients_wait_ms(const struct worker *w)
{
    uint32_t ours_ms = latency_felt_ms(&w->front, w->now_ms);

    return ours_ms > w->fills->theirs_ms ? ours_ms : w->fills->theirs_ms;
}

static uint64_t usual_least_per_s(const struct worker *w)
{
    return max_u64(FILL_NODE_BYTES_PER_S_MIN / w->n_workers, FILL_BYTES_PER_S_MIN);
}

bool fill_is_hurried(const struct worker *w)
{
    return w->fills->permit.least_per_s > usual_least_per_s(w);
}

/* One at a time: together they would share the rate, and none would catch up. */
bool fill_lags(const struct worker *w, uint32_t partition)
{
    for (uint32_t i = 0; i < w->fills->n; i++) {
        const struct fill *f = &w->fills->list[i];

        if (f->moves && f->stage == FILL_STAGE_COPY && f->n_whole[f->slot] >= FILL_LAGGING)
            return f->partition == partition;
    }
    return false;
}

static uint64_t least_per_s(const struct worker *w)
{
    uint64_t wanted = w->fills->permit.least_per_s;

    return wanted ? min_u64(wanted, FILL_BYTES_PER_S) : usual_least_per_s(w);
}

/* True if nothing was filled lately. A large value is charged over seconds without any request,
 * which do not count as idle. */
static bool is_anew(const struct worker *w)
{
    uint64_t paid_ms = w->antientropy->fill_us / 1000, since_ms = w->fills->pace_ms;

    since_ms = paid_ms > since_ms ? paid_ms : since_ms;
    return !w->fills->rate || w->now_ms > since_ms + 10 * FILL_PACE_MS;
}

/* Adjusts the rate: halves it when clients' latency rises, then raises it step by step. Whatever
 * else loads the machine and the disk, clients come first, and the filling still ends. */
static void set_pace(struct worker *w)
{
    struct fills *fs = w->fills;
    uint32_t wait_ms = clients_wait_ms(w);
    uint64_t most = wait_ms ? FILL_BYTES_PER_S_BESIDE : FILL_BYTES_PER_S;

    if (is_anew(w)) {
        fs->calm_ms = fs->theirs_ms = 0;
        fs->rate = FILL_BYTES_PER_S_BESIDE;
        fs->pace_ms = w->now_ms - FILL_PACE_MS + FILL_CALM_AFTER_MS;
        return;
    } else if (w->now_ms - fs->pace_ms < FILL_PACE_MS) {
        return;
    }
    if (wait_ms && (!fs->calm_ms || wait_ms < fs->calm_ms)) /* clients may have come later */
        fs->calm_ms = wait_ms;
    if (!wait_ms) {
        fs->rate *= 4;
    } else if (wait_ms > FILL_CALM_MS && 2 * wait_ms > 3 * fs->calm_ms) {
        fs->rate /= 2;
    } else {
        fs->rate += fs->rate / 8;
    }
    if (fs->rate > most)
        fs->rate = most;
    if (fs->rate < least_per_s(w))
        fs->rate = least_per_s(w);
    fs->has_looked = true;
    fs->pace_ms = w->now_ms;
}

uint64_t fill_bytes_per_s(struct worker *w)
{
    uint64_t limit = w->fills->permit.limit_per_s;

    set_pace(w);
    return limit && limit < w->fills->rate ? limit : w->fills->rate;
}

bool fill_is_limited(const struct worker *w)
{
    return w->fills->permit.limit_per_s != 0;
}

/* ---- turns --------------------------------------------------------------------------------- */

bool fill_is_hushed(const struct worker *w)
{
    return w->now_ms < w->fills->hush_until_ms;
}

/* A fill whose seal was refused waits out its pause first. */
static bool waits_to_seal(const struct worker *w, const struct fill *f)
{
    return f->stage == FILL_STAGE_WAIT && w->fills->permit.seal_until_ms > w->now_ms &&
           (f->asked || f->due_ms <= w->now_ms);
}

static uint32_t count_waiting(const struct worker *w)
{
    uint32_t n = 0;

    for (uint32_t i = 0; i < w->fills->n; i++)
        n += waits_to_seal(w, &w->fills->list[i]);
    return n;
}

/* True if a slot sealed in this hush has not changed hands yet. Slots of an earlier hush hang, and
 * are not waited for. */
static bool is_dark(const struct worker *w)
{
    for (uint32_t i = 0; i < w->fills->n; i++) {
        const struct fill *f = &w->fills->list[i];

        if (f->moves && f->stage >= FILL_STAGE_SEAL && f->stage <= FILL_STAGE_READY &&
            (!f->sealed_ms || f->sealed_ms >= w->fills->hush_ms))
            return true;
    }
    return false;
}

/* Number of further sources that may be sealed now. The fetch from a sealed source ignores the
 * rate. So under an operator's limit a fill waits for the rate before sealing, and only one is
 * sealed at a time: the excess is what clients have just written into one slot. */
static uint32_t count_free(const struct worker *w)
{
    uint32_t n = 0, n_max = fill_is_limited(w) ? 1 : FILL_FINALS_MAX;

    for (uint32_t i = 0; i < w->fills->n; i++)
        n += w->fills->list[i].stage == FILL_STAGE_SEAL ||
             w->fills->list[i].stage == FILL_STAGE_FINAL;
    return n < n_max && !(fill_is_limited(w) && antientropy_fills_rest(w)) ? n_max - n : 0;
}

/* Seals round-robin, so that a source that refuses does not block the fills from other sources. */
static void seal_some(struct worker *w)
{
    struct fills *fs = w->fills;
    uint32_t n = count_free(w), first = fs->next_seal;

    for (uint32_t i = 0; i < fs->n && n > 0; i++) {
        uint32_t at = (first + i) % fs->n;

        if (!waits_to_seal(w, &fs->list[at]))
            continue;
        fill_enter(w, &fs->list[at], FILL_STAGE_SEAL);
        fs->next_seal = at + 1;
        n--;
    }
    fs->has_sealed = true;
}

static void begin_hush(struct worker *w)
{
    w->fills->hush_ms = w->now_ms;
    w->fills->hush_until_ms = w->now_ms + FILL_HUSH_MS;
    w->fills->has_sealed = w->fills->was_refused = false;
}

static void end_hush(struct worker *w)
{
    w->fills->was_vain = !fill_is_hushed(w); /* refused, or out of time */
    w->fills->hush_until_ms = 0;
    w->fills->copy_until_ms = w->now_ms + FILL_COPY_MS;
    antientropy_copy_on(w, w->now_ms - w->fills->hush_ms);
}

/* Seals one batch after another, until no fill waits, none may be sealed, or the time is over. A
 * refusal ends the hush, because that source would refuse the next seal too. */
static void go_on_hushed(struct worker *w)
{
    struct fills *fs = w->fills;

    if (fs->has_sealed && !is_dark(w)) {
        if (fs->was_refused)
            fs->hush_until_ms = w->now_ms;
        fs->has_sealed = false;
    }
    if (!fill_is_hushed(w) || (!fs->has_sealed && (count_waiting(w) == 0 || count_free(w) == 0))) {
        end_hush(w);
        return;
    }
    if (!fs->has_sealed && (!antientropy_is_copying(w) || w->now_ms - fs->hush_ms >= FILL_DRAIN_MS))
        seal_some(w);
    fs->turn_ms = fs->has_sealed ? fs->hush_until_ms : fs->hush_ms + FILL_DRAIN_MS;
}

/* True if the hush should wait: more fills may catch up in time for the same batch. */
static bool is_copying_on(const struct worker *w)
{
    const struct fills *fs = w->fills;
    bool is_full = count_waiting(w) >= FILL_FINALS_MAX;

    return w->now_ms < fs->copy_until_ms && (fs->was_vain || !is_full) && antientropy_has_copies(w);
}

void fill_take_turns(struct worker *w)
{
    struct fills *fs = w->fills;

    fs->turn_ms = FILL_NEVER_MS;
    if (fs->hush_until_ms)
        go_on_hushed(w);
    if (fs->hush_until_ms || count_waiting(w) == 0)
        return;
    if (is_copying_on(w)) {
        fs->turn_ms = fs->copy_until_ms;
    } else if (fs->was_refused && w->now_ms < fs->hush_ms + FILL_AGAIN_MS) {
        fs->turn_ms = fs->hush_ms + FILL_AGAIN_MS;
    } else if (count_free(w) == 0) {
        fs->turn_ms = w->now_ms + FILL_AGAIN_MS;
    } else {
        begin_hush(w);
        go_on_hushed(w);
    }
}
