/* mirror: the loop. Once a second it looks for changed definitions, and begins a *round* for each
 * bucket that has none: it asks the watches to catch up. When they have, and the writes are
 * acknowledged, the target has what the followed replicas had stored as the round began. */
#include "client/command/mirror/mirror.h"

#include "client/command/mirror/roles.h"
#include "proto/base/number.h"

#define IDLE_MS 20          /* longest wait for the handles, whose timers must run */
#define RETRY_FIRST_MS 50u  /* doubles up to a round's length */
#define WARN_AFTER_MS 3000u /* the loss of a node, or a new ring, troubles it for less */
#define WARN_EVERY_MS 60000u
#define NS_PER_MS 1000000u

/* A write with an unknown outcome could still land after later ones. So a new run fences it off,
 * and replays from the stored tokens. */
static int restart(struct mirror *m)
{
    m->sender.stopped = true;
    sender_finish(&m->sender);
    m->is_full |= m->sender.n_full > 0;
    sender_deinit(&m->sender);
    rejects_deinit(&m->rejects);
    if (rejects_init(&m->rejects, 1) < 0 ||
        sender_init(&m->sender, MIRROR_IN_FLIGHT, m->to.config.timeout_ms, &m->rejects) < 0)
        return mirror_out_of_memory();
    m->sender.q = m->to.q;
    m->sender.life.forever = m->sender.coalesces = m->sender.paces = true;
    for (struct mirrored *b = m->buckets; b; b = b->next) {
        records_close(b);
        b->target = 0;
    }
    quoit_set_mirror(m->to.q, ++m->run);
    m->must_restart = m->is_aligned = false;
    m->token_bucket = 0;
    return CLI_OK;
}

static int refresh(struct mirror *m)
{
    int code = m->must_restart ? restart(m) : CLI_OK;

    if (code != CLI_OK || (code = mirror_read_source(m)) != CLI_OK)
        return code;
    if (!m->is_aligned && (code = records_flush(m)) == CLI_OK) /* before their keys are dropped */
        code = mirror_align_target(m);
    if (code <= CLI_OK && m->has_claimed)
        code = mirror_worse(code, mirror_turn_on_feeds(m));
    for (struct mirrored *b = m->buckets; b && code <= CLI_OK && !m->must_restart; b = b->next)
        code = mirror_worse(code, records_prepare(b));
    return code > CLI_OK || m->is_mending ? code : mirror_worse(code, records_mend(m));
}

static bool is_round_open(const struct mirror *m)
{
    for (const struct mirrored *b = m->buckets; b; b = b->next)
        if (b->round_ns && !feed_loop_is_ready(&b->feeds))
            return true;
    return false;
}

static int end_round(struct mirrored *b)
{
    bool is_complete = b->mirror->is_aligned && !b->mirror->is_full && !records_need_mending(b);
    int code = is_complete ? align_complete_bucket(b) : CLI_OK;

    if (is_complete && b->mirror->is_aligned) {
        b->caught_up_ns = max_u64(b->caught_up_ns, b->round_ns);
        b->has_caught_up = true;
    }
    b->round_ns = 0;
    return code;
}

/* Call once the deletes are through. The next run replays the puts that this one has left out. */
static int await_space(struct mirror *m)
{
    struct quoit_result r;

    if (quoit_status(m->to.q, false, NULL, &r) < 0)
        return mirror_judge(m, m->to.q, "", &r);
    m->is_full = r.status->n_no_write > r.status->n_no_quorum;
    m->must_restart = !m->is_full;
    return mirror_trouble(m, text_format("the target is out of space, so only deletes and drops "
                                         "are repeated. Add space there, or delete in the source"));
}

/* While definitions or users differ, records go on flowing, but the lag grows. */
static int step(struct mirror *m)
{
    uint64_t start_ns = clock_ns(), last_ms;
    int code = refresh(m);

    for (struct mirrored *b = m->buckets; b && code == CLI_OK; b = b->next) {
        if (b->round_ns || b->feeds.n == 0 || b->is_broken)
            continue;
        b->round_ns = start_ns;
        feed_loop_sync(&b->feeds);
    }
    last_ms = clock_ms() + MIRROR_ROUND_MS;
    while (code == CLI_OK && (code = records_pump(m, IDLE_MS)) == CLI_OK && is_round_open(m) &&
           clock_ms() < last_ms)
        ;
    if (code == CLI_OK)
        code = records_flush(m);
    for (struct mirrored *b = m->buckets; b && code == CLI_OK; b = b->next)
        if (b->round_ns && feed_loop_is_ready(&b->feeds))
            code = end_round(b);
    if (code <= CLI_OK && m->is_full && !m->must_restart && !m->is_mending && !is_round_open(m))
        code = mirror_worse(code, await_space(m));
    return code;
}

/* Of the bucket that is furthest behind. */
static uint64_t caught_up_ns(const struct mirror *m)
{
    uint64_t ns = m->is_aligned ? clock_ns() : 0;

    for (const struct mirrored *b = m->buckets; b; b = b->next)
        ns = min_u64(ns, b->caught_up_ns);
    return ns;
}

int mirror_catch_up(struct mirror *m)
{
    uint64_t start_ns = clock_ns();
    int code;

    m->source_epoch = 0; /* a single node's ring may be old */
    while ((code = step(m)) == CLI_OK && caught_up_ns(m) < start_ns)
        ;
    return code;
}

/* ---- checkpoints --------------------------------------------------------------------------- */

/* Before the first event a token may lack times and areas, so that it would miss deletes and drops
 * without ever being too old. */
static bool has_token_to_store(const struct mirrored *b)
{
    return b->has_events && !b->dirty && !b->is_broken;
}

/* After a flush. A watch that has caught up also has all that was written before it was opened. */
static struct quoit_standby_target times_of(const struct mirrored *b)
{
    const struct mirror *m = b->mirror;
    struct quoit_standby_target t = {.bucket = b->target,
                                     .prefix = {m->tenant.data, m->tenant.len},
                                     .caught_up_age_ms =
                                         (clock_ns() - b->caught_up_ns) / NS_PER_MS + 1};
    uint64_t now_ms = quoit_time_ms(m->cli->q), age_ms = clock_ms() - b->opened_ms;

    if (!has_token_to_store(b) || !b->has_caught_up)
        return t;
    if (now_ms > 0)
        age_ms =
            min_u64(age_ms, minus_u64(now_ms, quoit_watch_complete_ms(b->feeds.sources[0].watch)));
    t.complete_age_ms = max_u64(age_ms, t.caught_up_age_ms);
    return t;
}

int mirror_checkpoint(struct mirror *m)
{
    struct quoit_standby_target targets[LIMIT_BUCKETS_MAX + 1];
    struct quoit_standby_request note = {
        .size = sizeof(note), .order = QUOIT_STANDBY_NOTE, .targets = targets, .mirror = m->run};
    struct quoit_result r = {0};
    int code = records_flush(m);

    if (code > CLI_OK || m->is_full)
        return code;
    for (struct mirrored *b = m->buckets; b && code == CLI_OK; b = b->next) {
        if (has_token_to_store(b))
            tokens_store(b, quoit_watch_token(b->feeds.sources[0].watch));
        if (b->target && b->caught_up_ns)
            targets[note.n_targets++] = times_of(b);
    }
    if (note.n_targets > 0)
        quoit_standby(m->to.q, &note, NULL, NULL, &r);
    code = mirror_worse(code, mirror_judge(m, m->to.q, "", &r));
    for (struct mirrored *b = m->buckets; b && code == CLI_OK; b = b->next)
        b->is_noted = b->has_caught_up;
    code = mirror_worse(code, mirror_await(m, m->to.q));
    return code == CLI_OK ? source_clock_store(m) : code;
}

static bool is_checkpoint_urgent(const struct mirror *m)
{
    for (const struct mirrored *b = m->buckets; b; b = b->next)
        if ((has_token_to_store(b) && !b->token) || (b->has_caught_up && !b->is_noted))
            return true;
    return false;
}

/* ---- the service --------------------------------------------------------------------------- */

static void tell(struct mirror *m, struct mirror_service *s, int code)
{
    if (code == CLI_OK && caught_up_ns(m) >= s->behind_ns) {
        if (!s->is_told)
            mirror_say(m,
                       text_format("Caught up, after %s.", text_counted(m->n_changes, "change").s));
        *s = (struct mirror_service){
            .checkpoint_ms = s->checkpoint_ms, .behind_ns = caught_up_ns(m) + 1, .is_told = true};
    } else if (*m->trouble.s && !s->warn_ms) {
        s->warn_ms = clock_ms() + WARN_AFTER_MS;
    } else if (*m->trouble.s && clock_ms() >= s->warn_ms) {
        report("mirror: warning: %s. Retrying.", m->trouble.s);
        s->warn_ms = clock_ms() + WARN_EVERY_MS;
        s->is_told = false;
    }
}

int mirror_serve(struct mirror *m)
{
    struct mirror_service *s = &m->service;
    bool tells = !m->follows_replicas; /* a switchover reports its last trouble when it ends */
    int code;

    if (tells)
        *m->trouble.s = '\0';
    code = step(m);
    if (code <= CLI_OK && m->has_claimed)
        code = mirror_worse(code, mirror_check_claim(m));
    if (code <= CLI_OK && (clock_ms() >= s->checkpoint_ms || is_checkpoint_urgent(m))) {
        s->checkpoint_ms = clock_ms() + LIMIT_MIRROR_REPORT_MS;
        code = mirror_worse(code, mirror_checkpoint(m));
    }
    s->retry_ms = min_u64(max_u64(2 * s->retry_ms, RETRY_FIRST_MS), MIRROR_ROUND_MS);
    if (code <= CLI_OK && tells)
        tell(m, s, code);
    return code;
}

int mirror_run(struct mirror *m)
{
    struct mirror_service *s = &m->service;
    uint64_t well_ms = clock_ms();
    int code = CLI_OK;

    m->is_service = !m->cli->opt.of[OPT_ONCE];
    s->behind_ns = clock_ns();
    while (code <= CLI_OK && (code = mirror_serve(m)) <= CLI_OK) {
        uint64_t next_ms = clock_ms() + (s->retry_ms ? s->retry_ms : MIRROR_ROUND_MS);

        if (!m->is_service && s->is_told)
            return CLI_OK;
        if (!m->is_service && code != CLI_OK && clock_ms() - well_ms > m->to.config.timeout_ms &&
            *m->trouble.s)
            return report_exit(CLI_PARTIAL, "mirror: %s.", m->trouble.s);
        well_ms = code == CLI_OK ? clock_ms() : well_ms;
        while (clock_ms() < next_ms && (code = records_pump(m, IDLE_MS)) <= CLI_OK)
            ;
    }
    return code == CLI_INTERRUPTED && m->is_service ? CLI_OK : code;
}
