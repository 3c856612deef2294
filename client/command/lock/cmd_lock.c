/* cmd_lock: `quoit lock NAME -- COMMAND` waits for the lock, renews it while the command runs, and
 * releases it. Requests block this process, so a separate one stops the command if the lock expires
 * (supervisor.h). */
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <unistd.h>

#include "client/command/lock/supervisor.h"
#include "client/command/shared/cli/cli.h"
#include "client/command/shared/text/ttl.h"
#include "proto/text/text.h"

#define TTL_MS_DEFAULT 15000u
#define NAP_MS_MAX 1000u /* poll does not count the time for which the machine is suspended */

struct lock {
    struct cli *cli;
    const char *name;
    uint64_t ttl_ms, wait_ms;
    struct quoit_lease *lease;
    struct supervisor supervisor;
    bool had_answer, had_failure; /* while waiting */
    bool is_lost;                 /* the cluster has said that the key is not ours */
    struct text why;              /* if so */
};

/* ---- signals ------------------------------------------------------------------------------- */

static const struct supervisor *_Atomic running; /* while the command runs */
static atomic_int early_signal;                  /* that came while it did not */

static void on_signal(int number, siginfo_t *info, void *context)
{
    const struct supervisor *supervisor = running;
    int errno_before = errno;

    (void)context;
    if (!supervisor && atomic_exchange(&early_signal, number) != 0)
        _exit(128 + number); /* the second one does not wait for a request */
    /* The terminal sends Ctrl-C to the command too, but a hangup only to a session's leader. */
    if (supervisor && (info->si_code != SI_KERNEL || number == SIGHUP))
        supervisor_signal(supervisor, number);
    errno = errno_before;
}

static void catch_signals(void)
{
    struct sigaction action = {.sa_sigaction = on_signal, .sa_flags = SA_SIGINFO | SA_RESTART};
    sigset_t passed;

    sigemptyset(&action.sa_mask);
    supervisor_passed_signals(&passed);
    for (int number = 1; number < NSIG; number++) {
        if (sigismember(&passed, number) == 1)
            sigaction(number, &action, NULL);
    }
}

/* Sleeps until the moment, a signal or NAP_MS_MAX. True if the supervisor has ended. */
static bool nap(const struct lock *l, uint64_t until_ms)
{
    struct pollfd supervisor = {.fd = l->supervisor.socket, .events = POLLIN};
    uint64_t now_ms = lease_now_ms(), left_ms = until_ms > now_ms ? until_ms - now_ms : 0;

    return poll(&supervisor, 1, (int)(left_ms < NAP_MS_MAX ? left_ms : NAP_MS_MAX)) > 0;
}

/* ---- taking the lock ----------------------------------------------------------------------- */

static struct quoit_lease_state state_of(const struct lock *l)
{
    struct quoit_lease_state state = {.size = sizeof(state)};

    quoit_lease_state(l->lease, &state);
    return state;
}

static struct lease_moments moments_of(const struct lock *l)
{
    struct quoit_lease_state state = state_of(l);

    return (struct lease_moments){.stop_ms = state.stop_ms, .kill_ms = state.end_ms};
}

/* Of a conflict: "ann@desk pid 4711 9f3c...", and a warning if that key is no lease. */
static struct text show_holder(const struct lock *l, const struct quoit_result *r)
{
    struct quoit_expiry expiry = {.size = sizeof(expiry)};

    quoit_expiry(l->cli->q, &expiry);
    return text_format(
        "%s%s", cli_show_present(l->cli, r).s,
        expiry.expires_ms ? "" : " (the key never expires: it stays until it is deleted)");
}

/* Says once for whom it waits, and once that requests fail. */
static void say_waiting(struct lock *l, const struct quoit_result *r)
{
    if (r->code == QUOIT_CONFLICT && !l->had_answer && !l->cli->quiet)
        report("lock %s: waiting for %s", l->name, show_holder(l, r).s);
    else if (r->code != QUOIT_CONFLICT && !l->had_failure && !l->cli->quiet)
        report("lock %s: %s; trying again", l->name, r->text);
    l->had_answer |= r->code == QUOIT_CONFLICT;
    l->had_failure |= r->code != QUOIT_CONFLICT;
}

static int give_up(const struct lock *l, const struct quoit_result *r)
{
    if (r->code == -QUOIT_ERR_UNKNOWN_OUTCOME) {
        report("lock %s: %s. The command was not run. If the lock was taken, it expires "
               "automatically.",
               l->name, r->text);
        return CLI_UNKNOWN;
    }
    if (r->code != QUOIT_CONFLICT)
        return report_result(l->cli, "lock", slice_str(l->name), r);
    if (!l->cli->quiet)
        report("lock %s: %sheld by %s%s%s. The command was not run.", l->name,
               l->wait_ms ? "still " : "", show_holder(l, r).s, l->wait_ms ? " after " : "",
               l->wait_ms ? ttl_show(l->wait_ms).s : "");
    return CLI_CONFLICT;
}

static bool waits_on(const struct quoit_result *last, void *ctx)
{
    struct lock *l = ctx;

    if (early_signal)
        return false;
    say_waiting(l, last);
    return !nap(l, 0);
}

/* CLI_OK with the lock or after a signal, or an exit code after a message. */
static int take(struct lock *l)
{
    struct quoit_result r;

    if (early_signal || quoit_lease_take(l->lease, l->wait_ms, waits_on, l, &r) == 0 ||
        early_signal)
        return CLI_OK;
    if (!nap(l, 0))
        return give_up(l, &r);
    report("lock %s: its process lock-keeper was killed. The command was not run.", l->name);
    return CLI_ERROR;
}

/* ---- holding it ---------------------------------------------------------------------------- */

static void note_loss(struct lock *l, const struct quoit_result *r)
{
    l->is_lost = true;
    if (r->code == QUOIT_CONFLICT && quoit_existed(l->cli->q) == QUOIT_EXISTED_YES)
        l->why = text_format("it is held by %s now", show_holder(l, r).s);
    else
        l->why = text_format("%s", state_of(l).why);
}

static void renew(struct lock *l)
{
    struct lease_moments m;
    struct quoit_result r;

    quoit_lease_renew(l->lease, &r);
    m = moments_of(l);
    supervisor_set(&l->supervisor, &m);
    if (r.code == QUOIT_CONFLICT || r.code == -QUOIT_ERR_UNKNOWN_BUCKET)
        note_loss(l, &r);
}

static struct supervisor_end hold(struct lock *l)
{
    while (!l->is_lost && !nap(l, state_of(l).renew_ms) && quoit_lease_is_held(l->lease)) {
        if (lease_now_ms() >= state_of(l).renew_ms)
            renew(l);
    }
    return supervisor_wait(&l->supervisor);
}

/* Starts the command, unless a signal has come. */
static bool start(struct lock *l)
{
    struct quoit_version version = state_of(l).version;
    struct lease_moments m = moments_of(l);
    sigset_t all, before;

    if (l->cli->verbose && !early_signal)
        report("lock %s: taken; the fencing token is %" PRIu64, l->name, version.hlc);
    sigfillset(&all);
    sigprocmask(SIG_BLOCK, &all, &before);
    if (!early_signal) {
        supervisor_start(&l->supervisor, &version, &m);
        running = &l->supervisor;
    }
    sigprocmask(SIG_SETMASK, &before, NULL);
    return running != NULL;
}

static int finish(struct lock *l, struct supervisor_end end)
{
    struct quoit_result r = {0};

    if (!end.was_stopped && !l->is_lost && quoit_lease_release(l->lease, &r) == QUOIT_CONFLICT &&
        lease_now_ms() < moments_of(l).kill_ms)
        note_loss(l, &r);
    if (end.was_stopped) {
        if (!l->is_lost)
            l->why = text_format("%s", state_of(l).why);
        report("lock %s: LOST: %s. The command was stopped; its work may be half done.", l->name,
               *l->why.s ? l->why.s : "it was not renewed in time");
        return CLI_LOCK_LOST;
    }
    if (l->is_lost) {
        report("lock %s: LOST: %s. The command has ended with exit code %d, but another may have "
               "run at the same time.",
               l->name, l->why.s, end.exit_code);
        return CLI_LOCK_LOST;
    }
    if (r.code < 0)
        report("lock %s: the command has ended, but the lock could not be released (%s). It "
               "expires automatically.",
               l->name, r.text);
    return end.exit_code;
}

static int run(struct lock *l)
{
    struct quoit_options options = cli_key_options(l->cli);
    int code = quoit_lease_new(l->cli->q, l->name, strlen(l->name), l->ttl_ms, &options, &l->lease);

    if (code < 0) {
        report("lock %s: %s. The command was not run.", l->name, quoit_error_text(code));
        return CLI_ERROR;
    }
    catch_signals();
    code = take(l);
    if (code == CLI_OK && start(l)) {
        struct supervisor_end end = hold(l);

        running = NULL;
        return finish(l, end);
    }
    if (code == CLI_OK) {
        code = 128 + early_signal;
        report("lock %s: interrupted. The command was not run.", l->name);
    }
    quoit_lease_release(l->lease, NULL);
    return code;
}

/* ---- the verb ------------------------------------------------------------------------------ */

static int parse(struct lock *l)
{
    const struct cli *cli = l->cli;
    const char *wait = cli->opt.of[OPT_WAIT];
    uint64_t wait_us = 0;

    if (cli->opt.n_plain != 2)
        return report_usage(cli, "lock needs one NAME, then `--`, then the command");
    l->ttl_ms = cli->opt.of[OPT_TTL] ? cli->life.ttl_ms : TTL_MS_DEFAULT;
    if (l->ttl_ms < QUOIT_LEASE_TTL_MS_MIN)
        return report_usage(cli,
                            "--ttl %s: a lock needs a time of at least 3s. It is renewed while the "
                            "command runs, and frees the lock after a crash",
                            cli->opt.of[OPT_TTL]);
    if (wait && cli->opt.of[OPT_NO_WAIT])
        return report_usage(cli, "lock takes --wait or --no-wait, not both");
    if (cli_duration_us(cli, OPT_WAIT, &wait_us) != CLI_OK)
        return CLI_USAGE;
    l->wait_ms = wait || cli->opt.of[OPT_NO_WAIT] ? wait_us / 1000 : QUOIT_LEASE_WAIT_FOREVER;
    return CLI_OK;
}

static int prepare(struct lock *l)
{
    size_t n_words = (size_t)l->cli->opt.n_args - 2;
    char **argv = (char **)calloc(n_words + 1, sizeof(*argv));
    int r = -ENOMEM;

    if (argv) {
        memcpy((void *)argv, (const void *)(l->cli->opt.args + 2), n_words * sizeof(*argv));
        r = supervisor_init(&l->supervisor, l->name, argv);
    }
    free((void *)argv);
    if (r < 0)
        report("lock %s: %s. The command was not run.", l->name, strerror(-r));
    return r < 0 ? CLI_ERROR : CLI_OK;
}

static int cmd_lock(struct cli *cli)
{
    struct lock l = {.cli = cli, .name = cli->opt.args[1]};
    int code = parse(&l);

    if (code == CLI_OK)
        code = prepare(&l);
    if (code == CLI_OK)
        code = cli_connect_bucket(cli);
    if (code == CLI_OK)
        code = run(&l);
    quoit_lease_free(l.lease);
    supervisor_deinit(&l.supervisor);
    return code;
}

const struct verb verb_lock = {
    .name = "lock",
    .usage = "NAME -- COMMAND [ARG...]",
    .summary = "Run COMMAND while holding a lock; needs a strong bucket.",
    .about = "The lock is the key NAME, whose value identifies the holder. It is renewed every\n"
             "third of --ttl, is deleted when COMMAND exits, and expires if this machine\n"
             "fails. If it cannot be renewed, COMMAND and its children get SIGTERM and then\n"
             "SIGKILL before it expires.\n\n"
             "COMMAND inherits the terminal, and signals are forwarded to it. If a signal\n"
             "kills it, its children get SIGTERM and the lock is held until they exit. Its\n"
             "environment has QUOIT_LOCK (NAME), QUOIT_LOCK_VERSION, and QUOIT_FENCING_TOKEN,\n"
             "a decimal number that increases with each new holder.\n\n"
             "A lock cannot stop a paused machine or a delayed request from acting late. If\n"
             "that matters, pass the fencing token to the resource that COMMAND writes to, and\n"
             "have it reject any fencing token below the highest it has seen.",
    .examples = "  quoit lock -b locks backup -- ./backup.sh         waits for its turn\n"
                "  quoit lock -b locks cron --no-wait -- ./hourly    exits 4 if it is held\n"
                "  quoit get -b locks backup                         who holds it\n",
    .outputs = "raw",
    .options = OPTIONS(OPT_TTL, OPT_WAIT, OPT_NO_WAIT),
    .wordings = WORDINGS({OPT_TTL, "TIME", "the lock's lease, at least 3s [15s]"}),
    .common = OPTIONS(OPT_BUCKET, OPT_TIMEOUT, OPT_ENDPOINTS, OPT_DIRECT, OPT_QUIET),
    .exits = "that of COMMAND (128 + a signal, 126 cannot be run, 127 not found), or\n"
             "      12 the lock was lost while it ran; COMMAND was not run: 4 the lock is\n"
             "      held, 5 no node reachable, 6 no answer, 8 no quorum, 1 other refusals",
    .see_also = "quoit put, quoit admin bucket",
    .min_args = 2,
    .max_args = INT_MAX,
    .writes = true,
    .needs_strong = true,
    .run = cmd_lock,
};
