/* scrub: has the store reread its records one slice at a time, and logs the damage found.
 *
 *   timer --> request --> (a thread of the store) --> woken --> log, count, pause --> timer
 *
 * The store decides what is damaged and repairs its own summaries; this file only spreads a round
 * over a day, or keeps to --scrub-rate. The store's scheduler protects the clients. A damaged
 * record is reported to the worker that owns it, which heals it from the other replicas
 * (server/core/upkeep/heal.h). A rebuilt summary is enough for the replicas to see what is missing.
 *
 * After each start the round begins in a random zone, so that a node that is restarted every few
 * hours still covers all zones. But one zone holds all rows of its band (proto/order_key.h), which
 * may take hours. So a position among them is noted in a fact, and the next start goes on from
 * there.
 */
#include "server/edge/control/scrub.h"

#include <inttypes.h>

#include "proto/base/err.h"
#include "proto/base/number.h"
#include "server/edge/control/control.h"
#include "server/edge/worker/worker_loop.h"

#define SCRUB_FACT "scrub"
#define SCRUB_COOKIE 6u /* nobody waits for it */
#define ZONE_TOKENS (UINT64_MAX / STORE_ZONES + 1)
#define PAUSE_MIN_MS 1u
/* Longest pause with the automatic rate. It keeps nearly empty zones from being slow, and a small
 * store, which may be larger in a minute, from pausing long after one full slice. */
#define PAUSE_MAX_MS ((uint64_t)SCRUB_ROUND_S * 1000 / STORE_ZONES)

uint64_t scrub_rate_of(uint64_t used_bytes)
{
    return used_bytes / SCRUB_ROUND_S + 1;
}

uint64_t scrub_pause_ms(uint64_t cost_bytes, uint64_t rate)
{
    uint64_t ms = cost_bytes * 1000 / rate;

    return ms < PAUSE_MIN_MS ? PAUSE_MIN_MS : ms;
}

static struct store *store_of(const struct scrub *s)
{
    return s->control->node->store;
}

static uint32_t queue_of(const struct scrub *s)
{
    return s->control->loop.index;
}

static struct logger *log_of(const struct scrub *s)
{
    return &s->control->node->log;
}

/* The automatic rate is computed again for each slice, so that a store that fills during a round is
 * not read at the pace of an empty one. */
static uint64_t pause_after(const struct scrub *s, uint64_t cost_bytes)
{
    const struct config *config = &s->control->node->config;
    const struct store_stats *store = &s->control->usage.load.store;
    uint64_t ms;

    if (config->given.scrub_rate)
        return scrub_pause_ms(cost_bytes, config->scrub_rate);
    ms = scrub_pause_ms(cost_bytes, scrub_rate_of(minus_u64(store->used_bytes, store->runs.bytes) +
                                                  store->runs.logical_bytes));
    return ms < PAUSE_MAX_MS ? ms : PAUSE_MAX_MS;
}

/* ---- asking -------------------------------------------------------------------------------- */

static void on_scrub_timer(uv_timer_t *timer);

static void pause_for(struct scrub *s, uint64_t ms)
{
    if (!s->stopped)
        uv_timer_start(&s->timer, on_scrub_timer, ms, 0);
}

static void on_scrub_timer(uv_timer_t *timer)
{
    struct scrub *s = timer->data;
    struct store *store = store_of(s);

    if (store->ops->scrub(store, queue_of(s), &s->at, SCRUB_SLICE_BYTES) == 0)
        s->asked = true;
    else
        pause_for(s, SCRUB_RETRY_MS);
}

static void begin_round(struct scrub *s)
{
    s->round = (struct scrub_counts){0};
    s->round_began_ms = loop_now_ms(&s->control->loop);
}

/* ---- the position among rows --------------------------------------------------------------- */

/* after: a store key, or empty. A note that is lost only makes a start begin elsewhere. */
static void note(struct scrub *s, struct slice after)
{
    (void)ring_keeper_submit(&s->control->cluster, SCRUB_FACT, after, SCRUB_COOKIE);
    s->has_note = after.len > 0;
}

static void note_if_due(struct scrub *s)
{
    struct slice after = slice_of(s->at.after, s->at.after_len);
    uint64_t now_ms = loop_now_ms(&s->control->loop);
    bool is_in_rows = store_key_is_own(after);

    if (is_in_rows && now_ms - s->noted_ms < SCRUB_NOTE_MS)
        return;
    s->noted_ms = now_ms;
    if (is_in_rows || s->has_note)
        note(s, is_in_rows ? after : (struct slice){0});
}

/* A note is used once. Otherwise a node that is restarted before each new note would read the same
 * records for ever. */
static void take_note(struct scrub *s)
{
    struct buf after;

    buf_init(&after);
    if (store_read_fact(store_of(s), queue_of(s), SCRUB_FACT, &after) == 0 &&
        after.len <= sizeof(s->at.after) && store_key_is_own(buf_slice(&after))) {
        s->at.zone = (uint32_t)(store_cursor_token(buf_slice(&after)) / ZONE_TOKENS);
        s->at.after_len = after.len;
        slice_put(s->at.after, buf_slice(&after));
        note(s, (struct slice){0});
    }
    buf_deinit(&after);
}

/* ---- telling ------------------------------------------------------------------------------- */

static void tell_bad(const struct scrub *s, const struct store_scrub *found)
{
    uint64_t token = 0;
    struct key key = {0};

    if (found->n_named > 0)
        store_cursor_decode(slice_of(found->bad[0].cursor, found->bad[0].len), &token, &key);
    log_error(log_of(s), "stored records fail their checksum",
              "zone=%u records=%" PRIu64 " first=%s token=%016" PRIx64, found->zone, found->n_bad,
              LOG_SLICE(key.partition), token);
}

/* Reports damaged records to the workers that own them, which heal them. */
static void report_bad(const struct scrub *s, const struct store_scrub *found)
{
    struct control *c = s->control;

    for (size_t i = 0; i < found->n_named; i++) {
        struct slice cursor = slice_of(found->bad[i].cursor, found->bad[i].len);
        uint32_t owner = token_worker(store_cursor_token(cursor), c->node->n_workers);
        struct event event = {.type = EVENT_DAMAGED};
        struct blob *key = blob_copy(cursor);

        event.u.damaged.store_key = blob_slice(key);
        if (!key || !cluster_feed(&c->cluster, owner, &event, key))
            return; /* the next comparison finds them again */
    }
}

/* Reports a rebuilt summary, so that the zone is compared with other replicas at once. */
static void report_remade(const struct scrub *s, uint32_t zone)
{
    struct control *c = s->control;
    uint64_t first = zone * ZONE_TOKENS;
    struct event event = {.type = EVENT_REMADE,
                          .u.remade.range = {first, first + UINT64_MAX / STORE_ZONES}};

    /* on failure the zone is still compared within a round */
    (void)cluster_feed(&c->cluster, token_worker(first, c->node->n_workers), &event, NULL);
}

/* This damage cannot be healed: the rest of the zone is skipped in every round. */
static bool is_unreadable(const struct store_scrub *found)
{
    return found->error == -ERR_CORRUPT || found->error == -ERR_FORMAT;
}

static void tell(const struct scrub *s, const struct store_scrub *found)
{
    if (found->n_bad)
        tell_bad(s, found);
    if (found->remade)
        log_warn(log_of(s),
                 "digests of stored records were wrong and were recomputed: some are missing, or "
                 "not what they were",
                 "zone=%u", found->zone);
    if (is_unreadable(found))
        log_error(log_of(s),
                  "a part of the data file cannot be read: stop this node, then let it be replaced "
                  "with `quoit admin replace`",
                  "zone=%u error=%s", found->zone, err_name(found->error));
    else if (found->error < 0)
        log_warn(log_of(s), "stored records could not be checked, which will be retried",
                 "zone=%u error=%s", found->zone, err_name(found->error));
}

static void end_round(struct scrub *s)
{
    uint64_t ms = loop_now_ms(&s->control->loop) - s->round_began_ms;
    const struct scrub_counts *n = &s->round;
    bool matters = n->n_bad || n->n_remade || n->n_unreadable || ms >= SCRUB_TELL_ROUND_MS;

    s->n_rounds++;
    log_write(log_of(s), matters ? LOG_INFO : LOG_DEBUG, "the scrub has checked all stored records",
              "records=%" PRIu64 " bytes=%" PRIu64 " damaged=%" PRIu64 " sums_made_anew=%" PRIu64
              " seconds=%" PRIu64,
              n->n_records, n->n_bytes, n->n_bad, n->n_remade, ms / 1000);
}

static void count(struct scrub_counts *n, const struct store_scrub *found)
{
    n->n_records += found->n_records;
    n->n_bytes += found->n_bytes;
    n->n_bad += found->n_bad;
    n->n_remade += found->remade;
    n->n_unreadable += is_unreadable(found);
}

/* ---- outcomes ------------------------------------------------------------------------------ */

static bool is_for_later(const struct store_scrub *found)
{
    return found->error != 0 && found->next.zone == found->zone;
}

void scrub_woken(struct scrub *s)
{
    struct store *store = store_of(s);
    const struct store_scrub *found = &s->found;

    if (!s->asked || !store->ops->scrubbed(store, queue_of(s), &s->found))
        return;
    store->ops->read_end(store, queue_of(s));
    s->asked = false;
    s->at = found->next;
    note_if_due(s);
    count(&s->round, found);
    count(&s->total, found);
    tell(s, found);
    report_bad(s, found);
    if (found->remade)
        report_remade(s, found->zone);
    if (s->at.zone == s->first_zone && found->zone != s->first_zone) {
        end_round(s);
        begin_round(s);
    }
    if (is_for_later(found))
        pause_for(s, SCRUB_RETRY_MS);
    else
        pause_for(s, pause_after(s, SCRUB_SLICE_COST_BYTES + found->n_bytes +
                                        found->n_records * SCRUB_RECORD_COST_BYTES));
}

/* ---- life ---------------------------------------------------------------------------------- */

void scrub_start(struct scrub *s, struct control *c)
{
    const struct config *config = &c->node->config;

    /* A rate of 0 stops the scrub. Without the option the node chooses a rate. */
    *s = (struct scrub){.control = c, .stopped = config->given.scrub_rate && !config->scrub_rate};
    uv_timer_init(&c->loop.uv, &s->timer);
    s->timer.data = s;
    if (s->stopped)
        return;
    s->at.zone = (uint32_t)(prng_next(&c->loop.prng) % STORE_ZONES);
    take_note(s);
    s->first_zone = s->at.zone;
    s->noted_ms = loop_now_ms(&c->loop);
    begin_round(s);
    pause_for(s, pause_after(s, SCRUB_SLICE_COST_BYTES));
}

void scrub_stop(struct scrub *s)
{
    s->stopped = true;
    if (s->control)
        uv_timer_stop(&s->timer);
}
