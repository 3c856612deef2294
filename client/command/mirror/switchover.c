/* switchover: `quoit mirror --switch`. tests/spin/switchover.pml is its model.
 *
 *              catch up      stop        drain, seal      commit       promote
 *     source   primary ----> draining ------------------> standby
 *     target   standby ----------------> no mirror ------------------> primary
 *
 *   W1  Each step is one compare-and-set for all buckets, so a late or superseded one does nothing.
 *   W2  The drain begins when all members of the source have answered the writes that they had
 *       accepted. It reads every replica's watch to its end, so it finds writes at `one`, and
 *       resolves the intents of transactions.
 *   W3  The target is sealed only if no other mirror has started. So two clusters that are each
 *       other's standby are equal, and a rerun in either direction has nothing to copy.
 *   W4  Only a command that has itself committed promotes. So a draining source can be resumed
 *       without the target, and of two opposite reruns at most one succeeds.
 */
#include <poll.h>

#include "client/command/mirror/roles.h"
#include "client/command/shared/cli/confirm.h"
#include "client/command/shared/cli/login.h"
#include "client/command/shared/schema/build_wait.h"
#include "client/command/shared/schema/members.h"
#include "client/command/shared/transfer/fencing_token_check.h"
#include "client/library/cluster_identity.h"

#define ROUNDS_MAX 30u      /* of catching up, before the target counts as too slow */
#define ROUND_SHARE 2u      /* a round must fit this often into --timeout, the drain's limit */
#define HINT_SHARE 5u       /* the same for a request that it can do without */
#define CLOCK_WAIT_MS 3000u /* at most, while writes are stopped. Equal clocks need 1 s */

#define NOT_SWITCHED                                                                               \
    "this command has not switched over. Run it again, or restart the mirror service if that has " \
    "ended."
#define WAS_PROMOTED                                                                               \
    "the target was promoted before it had all writes, so the source stays read-only. Mirror the " \
    "other way with --overwrite, which exports them."
#define MAY_BE_STOPPED                                                                             \
    "THE SOURCE MAY BE READ-ONLY. Run this again to finish, or `quoit admin promote` on the "      \
    "source to undo it."

struct switchover {
    struct mirror *m;
    struct role_group source, target;
    uint64_t nonce;      /* marks this command's changes of the source */
    uint64_t stopped_ms; /* 0: this command has not stopped the writes */
};

static int set(struct switchover *s, struct role_group *g, enum quoit_standby_state state,
               uint64_t until_ms)
{
    struct quoit_result r;

    role_group_set(g, state, g == &s->source ? s->nonce : 0, until_ms, &r);
    return mirror_judge(s->m, g->cli->q, "", &r);
}

/* Reports the trouble, if that is still to do, and the state that is left. */
static int leave(const struct switchover *s, int code, int again_code, const char *state)
{
    if (code == MIRROR_AGAIN && *s->m->trouble.s)
        report("mirror: %s.", s->m->trouble.s);
    report("mirror: %s", state);
    return code == MIRROR_AGAIN ? again_code : code;
}

/* ---- while writes go on -------------------------------------------------------------------- */

static uint64_t clock_wait_ms(const struct mirror *m)
{
    uint64_t ms = source_clock_wait_ms(m);

    return m->cli->opt.of[OPT_RESET_FENCING] ? min_u64(ms, 2 * LIMIT_CLOCK_AHEAD_MS + 1) : ms;
}

static int check_clock(const struct mirror *m)
{
    if (clock_wait_ms(m) <= CLOCK_WAIT_MS)
        return CLI_OK;
    return report_exit(CLI_SAFETY,
                       "mirror: refused: the source's clock or record versions are %s ahead of the "
                       "target's clock. Correct the clocks, or add --reset-fencing-tokens; %s.",
                       text_seconds(clock_wait_ms(m) / 1000).s, FENCING_RESET_EFFECT);
}

static int follow_meanwhile(void *mirror)
{
    return records_pump(mirror, ROLES_POLL_MS);
}

/* Queries that name a global index fail until it is built. */
static int await_indexes(struct mirror *m)
{
    struct quoit_standby_request list = {.size = sizeof(list)};
    struct quoit_standbys newest = {.size = sizeof(newest)};
    struct quoit_result r;
    int code = CLI_OK;

    if (quoit_standby(m->to.q, &list, &newest, NULL, &r) < 0)
        return mirror_judge(m, m->to.q, "", &r);
    for (const struct mirrored *b = m->buckets; b && code == CLI_OK; b = b->next) {
        struct build build = {.cli = &m->to,
                              .what = "mirror: the target",
                              .progress = &m->progress,
                              .bucket = b->target,
                              .epoch = newest.epoch,
                              .catches_up = true,
                              .idle = follow_meanwhile,
                              .ctx = m};

        if (b->wanted.n_indexes == 0)
            continue;
        mirror_say(m, text_format("Waiting for the indexes of %s in the target.", b->name));
        code = build_wait(&build);
    }
    return code;
}

/* Each round takes the changes that were made during the round before. */
static int come_close(struct mirror *m)
{
    uint64_t well_ms = clock_ms();

    for (uint32_t n = 0; n < ROUNDS_MAX;) {
        int code = roles_need_members(m, m->cli->q);
        uint64_t start_ms = clock_ms(), took_ms;

        code = code == CLI_OK ? mirror_catch_up(m) : code;
        took_ms = clock_ms() - start_ms;
        code = code == CLI_OK ? mirror_checkpoint(m) : code;
        code = code == CLI_OK && n == 0 ? await_indexes(m) : code;
        if (code == MIRROR_AGAIN && start_ms - well_ms < m->to.config.timeout_ms)
            poll(NULL, 0, ROLES_POLL_MS);
        else if (code != CLI_OK || (n++ > 0 && took_ms <= m->to.config.timeout_ms / ROUND_SHARE))
            return code;
        else
            well_ms = clock_ms();
    }
    return mirror_trouble(m, text_format("the target stays too far behind. Run this near the "
                                         "source, or allow a longer stop with --timeout"));
}

static int prepare(struct switchover *s)
{
    struct quoit_whoami who = {.size = sizeof(who)};
    struct quoit_standby_request list = {.size = sizeof(list)};
    struct quoit_standbys all = {.size = sizeof(all)};
    struct mirror *m = s->m;
    struct quoit_result r;
    int code;

    if (quoit_whoami(m->cli->q, &who, NULL, &r) == 0 &&
        login_reach_of(&who, QUOIT_RIGHT_ADMIN, 0) != LOGIN_REACH_ALL)
        return report_exit(CLI_DENIED,
                           "mirror: --switch needs the admin permission for the source cluster.");
    if ((code = roles_need_members(m, m->cli->q)) != CLI_OK ||
        (code = source_clock_scan(m)) != CLI_OK || (code = check_clock(m)) != CLI_OK ||
        (code = come_close(m)) != CLI_OK)
        return code;
    if (quoit_standby(m->cli->q, &list, &all, NULL, &r) < 0)
        return mirror_judge(m, m->cli->q, "", &r);
    s->source.n = s->target.n = 0;
    for (const struct mirrored *b = m->buckets; b; b = b->next) {
        struct quoit_standby role = role_of(m, &all, b->source);

        if (!role_is_primary(&role))
            return mirror_trouble(m, text_format("another switchover has taken over %s", b->name));
        role_group_add(&s->source, &role);
        role.bucket = b->target;
        role.generation = b->generation;
        role_group_add(&s->target, &role);
    }
    return mirror_check(m);
}

/* ---- while they are stopped ---------------------------------------------------------------- */

static bool are_all_stopped(const struct switchover *s)
{
    size_t n = 0;

    for (const struct mirrored *b = s->m->buckets; b; b = b->next, n++)
        if (n == s->source.n || b->source != s->source.targets[n].bucket)
            return false;
    return true;
}

static int drain(struct switchover *s)
{
    struct mirror *m = s->m;
    uint64_t ready_ms;
    int code = set(s, &s->source, QUOIT_STANDBY_DRAINING, m->deadline_ms);

    if (code != CLI_OK)
        return code;
    while ((code = mirror_catch_up(m)) == MIRROR_AGAIN && mirror_check(m) == CLI_OK &&
           are_all_stopped(s))
        poll(NULL, 0, ROLES_POLL_MS);
    if (code <= CLI_OK && !are_all_stopped(s))
        return mirror_trouble(m, text_format("a bucket has just been created"));
    if (code != CLI_OK || (code = check_clock(m)) != CLI_OK)
        return code;
    ready_ms = clock_ms() + clock_wait_ms(m);
    m->deadline_ms += 2 * LIMIT_CLOCK_AHEAD_MS; /* the nodes take that long to end a mirror */
    code = set(s, &s->target, QUOIT_STANDBY_FOLLOWING, m->deadline_ms);
    while (code == CLI_OK && clock_ms() < ready_ms)
        poll(NULL, 0, ROLES_POLL_MS);
    return interrupted() ? CLI_INTERRUPTED : code;
}

/* False also if the target does not answer. */
static bool was_promoted(const struct switchover *s)
{
    struct quoit_standby_request list = {.size = sizeof(list)};
    struct quoit_standbys all = {.size = sizeof(all)};
    struct quoit_options options = {.timeout_ms = s->m->to.config.timeout_ms / HINT_SHARE + 1};
    struct quoit_result r;

    quoit_standby(s->m->to.q, &list, &all, &options, &r);
    for (size_t i = 0; i < s->target.n; i++)
        if (role_of(s->m, &all, s->target.targets[i].bucket).state == QUOIT_STANDBY_PROMOTED)
            return true;
    return false;
}

static int report_unsure(const struct quoit_result *r, const char *state)
{
    if (r->code == -QUOIT_ERR_STANDBY)
        return report_exit(CLI_SAFETY,
                           "mirror: another command has taken over or undone this switchover. "
                           "`quoit admin status` shows each cluster's role.");
    return report_exit(CLI_UNKNOWN, "mirror: %s. %s",
                       text_shown(slice_str(r->text), CLI_REASON_BYTES).s, state);
}

static int give_up(struct switchover *s, int code)
{
    bool stays = was_promoted(s);
    struct quoit_result r;

    if (role_group_set(&s->source, stays ? QUOIT_STANDBY_DRAINING : QUOIT_STANDBY_NONE, s->nonce, 0,
                       &r) < 0)
        return report_unsure(&r, MAY_BE_STOPPED);
    return leave(s, code, CLI_SAFETY,
                 stays ? WAS_PROMOTED : "the source accepts writes again; " NOT_SWITCHED);
}

static struct text scope_text(const struct mirror *m)
{
    const char *const *of = m->cli->opt.of;

    if (!of[OPT_BUCKET])
        return text_format("%s", of[OPT_NO_USERS] ? " --no-users" : "");
    return text_format(" -b %s %s", of[OPT_BUCKET], key_range_text(&m->keys).s);
}

/* Only for `admin promote` on the source. Without a time of catching up, it counts as detached. */
static void note_complete(struct switchover *s)
{
    struct quoit_standby_request note = {.size = sizeof(note),
                                         .order = QUOIT_STANDBY_NOTE,
                                         .targets = s->source.targets,
                                         .n_targets = s->source.n,
                                         .mirror = s->nonce};
    struct quoit_options options = {.timeout_ms = s->m->to.config.timeout_ms / HINT_SHARE + 1};
    struct quoit_result r;

    for (size_t i = 0; i < s->source.n; i++)
        s->source.targets[i].complete_age_ms = 1;
    quoit_standby(s->m->cli->q, &note, NULL, &options, &r);
}

static int finish(struct switchover *s)
{
    struct text done = text_format("Switched over: the target is the primary.");
    struct mirror *m = s->m;
    struct quoit_result r;

    if (role_group_set(&s->source, QUOIT_STANDBY_FOLLOWING, s->nonce, 0, &r) == 0) {
        note_complete(s);
        role_group_set(&s->target, QUOIT_STANDBY_PROMOTED, 0, clock_ms() + m->to.config.timeout_ms,
                       &r);
    }
    if (r.code < 0)
        return report_unsure(
            &r, "BOTH SIDES MAY BE READ-ONLY; no write is lost. Run this again to finish. If one "
                "cluster is lost, run `quoit admin promote` on the other.");
    if (s->stopped_ms)
        text_append(&done, " Writes were stopped for %s.",
                    text_us((clock_ms() - s->stopped_ms) * 1000).s);
    text_append(&done,
                " Point the clients%s there. The source is read-only; to keep it current, run "
                "with each side's credentials:",
                m->tenant.len                ? " of this tenant"
                : m->cli->opt.of[OPT_BUCKET] ? " of this bucket"
                                             : "");
    role_group_set(&s->source, QUOIT_STANDBY_FOLLOWING, 0, 0, &r); /* status: it has no mirror */
    mirror_say(m, done);
    if (cli_talks(m->cli))
        printf("  quoit -e %s mirror --to %s%s\n", m->to.config.endpoints, m->cli->config.endpoints,
               scope_text(m).s);
    return CLI_OK;
}

/* A comparison counts only at `all` (N6 of write_fence.h). A bucket that the mirror creates or
 * replaces needs none. */
static int check_comparable(struct mirror *m, const struct role_pair *pairs, size_t n)
{
    const struct quoit_member *absent;
    struct quoit_result r;
    struct text name;

    if (quoit_status(m->to.q, false, NULL, &r) < 0 || !(absent = members_absent(r.status)))
        return CLI_OK;
    name = text_safe(absent->name);
    for (const struct role_pair *p = pairs; p < pairs + n; p++)
        if ((p->target.bucket ? !p->bucket->state.is_successor : m->tenant.len > 0) &&
            tokens_is_missing(m, &p->target))
            return report_exit(CLI_SAFETY,
                               "mirror: refused, nothing was changed: %s must be compared, which "
                               "needs all nodes, and %s of the target is down. Start it, or "
                               "remove it: `quoit admin status` says how.",
                               p->name, name.s);
    return CLI_OK;
}

/* The same, if it has turned out only while catching up, as after a drop of partitions. */
static bool awaits_comparison(const struct mirror *m)
{
    for (const struct mirrored *b = m->buckets; b; b = b->next)
        for (const struct dirty_range *d = b->dirty; d; d = d->next)
            if (d->is_mended)
                return true;
    return false;
}

/* Nothing but failures is printed while writes are stopped, because output may block. */
static int switch_over(struct switchover *s)
{
    struct mirror *m = s->m;
    struct quoit_result r;
    int code = prepare(s);

    if (code != CLI_OK)
        return leave(s, code, awaits_comparison(m) ? CLI_PARTIAL : CLI_SAFETY,
                     "writes were not stopped; " NOT_SWITCHED);
    mirror_say(
        m, text_format("Caught up. Stopping writes to %s.", text_counted(s->source.n, "bucket").s));
    interrupt_catch_all(true);
    interrupt_catch_hangup();
    s->stopped_ms = clock_ms();
    m->must_finish = true;
    if (role_group_set(&s->source, QUOIT_STANDBY_DRAINING, s->nonce, 0, &r) < 0)
        return leave(s, mirror_judge(m, m->cli->q, "", &r), exit_of_code(r.code),
                     exit_of_code(r.code) == CLI_UNKNOWN ? MAY_BE_STOPPED : NOT_SWITCHED);
    m->must_finish = false;
    m->deadline_ms = s->stopped_ms + m->to.config.timeout_ms;
    code = drain(s);
    m->must_finish = true;
    return code == CLI_OK ? finish(s) : give_up(s, code);
}

/* ---- what an earlier command has left ------------------------------------------------------ */

/* Fills the groups with the pairs whose source has this state towards the target. */
static size_t gather(struct switchover *s, const struct role_pair *pairs, size_t n,
                     enum quoit_standby_state state, bool is_promoted)
{
    s->source.n = s->target.n = 0;
    for (const struct role_pair *p = pairs; p < pairs + n; p++) {
        if (p->source.state != state || p->source.peer != s->source.peer || !p->target.bucket ||
            (is_promoted
                 ? !role_is_primary(&p->target)
                 : p->target.state != QUOIT_STANDBY_FOLLOWING || p->target.peer != s->target.peer))
            continue;
        role_group_add(&s->source, &p->source);
        role_group_add(&s->target, &p->target);
    }
    return s->source.n;
}

/* The source tells its clients as many of the target's endpoints as fit. */
static void name_primary(struct switchover *s)
{
    struct slice all = slice_str(s->m->to.config.endpoints);
    const uint8_t *comma;

    while (all.len > LIMIT_ADDRESS_BYTES && (comma = memrchr(all.data, ',', all.len)))
        all.len = (size_t)(comma - all.data);
    text_show(all, s->source.primary, sizeof(s->source.primary));
}

/* The steps that follow the promotion's order. */
static int tidy_up(struct switchover *s, const struct role_pair *p)
{
    int code = CLI_OK;

    s->source.n = s->target.n = 0;
    role_group_add(&s->source, &p->source);
    role_group_add(&s->target, &p->target);
    if (p->target.state == QUOIT_STANDBY_PROMOTED && !p->target.is_confirmed)
        code = set(s, &s->target, QUOIT_STANDBY_PROMOTED, clock_ms() + s->m->to.config.timeout_ms);
    s->nonce = 0;
    if (code == CLI_OK && role_is_primary(&p->target) && p->source.stopped_ms &&
        p->source.state == QUOIT_STANDBY_FOLLOWING && p->source.peer == s->source.peer)
        code = set(s, &s->source, QUOIT_STANDBY_FOLLOWING, 0);
    return code;
}

int switchover_run(struct mirror *m)
{
    struct switchover s = {.m = m, .source.cli = m->cli, .target.cli = &m->to, .nonce = m->run + 1};
    struct role_pair pairs[ROLES_MAX];
    size_t n, n_done, n_committed;
    int code;

    m->follows_replicas = true;
    m->to.quiet = m->cli->quiet;
    if ((code = confirm_on_terminal(m->cli,
                                    text_format("Make %s the primary, and the source read-only?",
                                                text_safe(m->to.config.endpoints).s)
                                        .s)) != CLI_OK ||
        (code = roles_survey(m, pairs, &n)) != CLI_OK)
        return code;
    s.source.peer = cluster_identity_of(m->to.q);
    s.target.peer = m->peer;
    name_primary(&s);
    if (gather(&s, pairs, n, QUOIT_STANDBY_DRAINING, true))
        return report_exit(CLI_SAFETY, "mirror: refused: " WAS_PROMOTED);
    if (gather(&s, pairs, n, QUOIT_STANDBY_DRAINING, false)) {
        if ((code = set(&s, &s.source, QUOIT_STANDBY_NONE, 0)) != CLI_OK)
            return leave(&s, code, CLI_UNKNOWN, MAY_BE_STOPPED);
        mirror_say(m, text_format("Resumed the writes that an earlier switchover had stopped."));
    }
    n_done = gather(&s, pairs, n, QUOIT_STANDBY_FOLLOWING, true);
    n_committed = gather(&s, pairs, n, QUOIT_STANDBY_FOLLOWING, false);
    if (n_done + n_committed == 0)
        return (code = check_comparable(m, pairs, n)) == CLI_OK ? switch_over(&s) : code;
    if (n_committed > 0 && (code = finish(&s)) != CLI_OK)
        return code;
    for (const struct role_pair *p = pairs; p < pairs + n; p++)
        if ((code = tidy_up(&s, p)) != CLI_OK)
            return code;
    if (n_done + n_committed < n)
        return report_exit(CLI_PARTIAL,
                           "mirror: only %zu of %zu buckets are switched over. Switch the others "
                           "with -b; `quoit admin bucket list` shows which.",
                           n_done + n_committed, n);
    if (n_committed == 0)
        mirror_say(m, text_format("The target is the primary already."));
    return CLI_OK;
}
