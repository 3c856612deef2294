/* poller: see poller.h. */
#include "client/command/top/poller.h"

#include "proto/os/clocks.h"

#define LATE_MS 2000u /* an answer that takes longer is missed; a node may wait for a hung one */

static void take_jobs(struct poller *f, const struct quoit_jobs *jobs)
{
    uint32_t limit = f->job ? f->limit_mb_s : 0;

    pace_look(&f->pace, clock_ms(), jobs->n_left);
    f->job = job_view(jobs, 0, &f->pace, &f->view) ? &f->view : NULL;
    f->limit_mb_s = f->job ? f->job->job->limit_mb_s : 0;
    if (f->limit_mb_s != limit) /* a new limit makes the old rate meaningless */
        f->pace = (struct pace){0};
}

static void take_user(struct poller *f)
{
    f->user_epoch = f->status->epoch;
    f->reads_all = f->user.by == QUOIT_LOGIN_BY_NOTHING;
    for (size_t i = 0; i < f->user.n_roles; i++)
        for (size_t k = 0; k < f->user.roles[i].n_grants; k++) {
            const struct quoit_grant *g = &f->user.roles[i].grants[k];

            f->reads_all |= g->rights & QUOIT_RIGHT_READ && g->bucket == 0 && g->prefix_len == 0;
        }
}

static void on_answer(struct quoit *q, const struct quoit_result *r, void *ctx)
{
    struct poller_request *ask = ctx;
    struct poller *f = ask->poller;

    ask->is_pending = false;
    if (r->code == -QUOIT_ERR_CLOSED)
        return;
    ask->code = r->code;
    if (r->code < 0) {
        ask->why = text_safe(r->text);
        ask->node = text_safe(r->node);
        return;
    }
    ask->heard_ms = clock_ms();
    if (ask == &f->asks[POLLER_STATUS])
        f->status = r->status;
    else if (ask == &f->asks[POLLER_JOBS])
        take_jobs(f, r->jobs);
    else if (ask == &f->asks[POLLER_ACTIVITY])
        f->parts_heard = f->query.parts;
    else if (ask == &f->asks[POLLER_USER])
        take_user(f);
    else
        f->ring_epoch = r->epoch;
}

static void send_request(struct poller *f, enum poller_kind kind)
{
    struct poller_request *ask = &f->asks[kind];
    int r;

    if (ask->is_pending)
        return;
    ask->poller = f;
    ask->asked_ms = clock_ms();
    if (kind == POLLER_STATUS) {
        r = quoit_status_async(f->q, false, &cli_at_once, on_answer, ask);
    } else if (kind == POLLER_JOBS) {
        r = quoit_job_async(f->q, QUOIT_JOB_LOOK, 0, 0, &cli_at_once, on_answer, ask);
    } else if (kind == POLLER_ACTIVITY) {
        f->query = (struct quoit_activity_query){.size = sizeof(f->query),
                                                 .parts = POLLER_PARTS | f->parts,
                                                 .ranking = f->ranking,
                                                 .limit = POLLER_ROWS};
        f->activity.size = sizeof(f->activity);
        r = quoit_activity_async(f->q, &f->query, &f->activity, &cli_at_once, on_answer, ask);
    } else if (kind == POLLER_USER) {
        f->user.size = sizeof(f->user);
        r = quoit_whoami_async(f->q, &f->user, &cli_at_once, on_answer, ask);
    } else {
        r = quoit_ring_async(f->q, &cli_at_once, on_answer, ask);
    }
    ask->is_pending = r == 0;
    if (r < 0) {
        ask->code = r;
        ask->why = text_safe(quoit_error_text(r));
    }
}

bool poller_run(struct poller *f)
{
    int n_answers = quoit_poll(f->q, 0);
    uint64_t now_ms = clock_ms();
    bool is_due = !f->is_paused && now_ms >= f->due_ms;

    if (is_due) {
        f->due_ms = now_ms + f->interval_ms;
        send_request(f, POLLER_STATUS);
        send_request(f, POLLER_JOBS);
        if (!f->status || f->status->epoch != f->ring_epoch)
            send_request(f, POLLER_RING);
        if (f->status && f->status->epoch != f->user_epoch)
            send_request(f, POLLER_USER);
    }
    if (is_due || f->parts & ~f->query.parts || (!f->is_paused && f->ranking != f->query.ranking))
        send_request(f, POLLER_ACTIVITY);
    return n_answers + quoit_poll(f->q, 0) > 0;
}

int poller_wait_ms(struct poller *f, int most_ms)
{
    int library_ms = quoit_wait_ms(f->q);
    uint64_t now_ms = clock_ms();

    if (!f->is_paused && f->due_ms < now_ms + (uint64_t)most_ms)
        most_ms = f->due_ms > now_ms ? (int)(f->due_ms - now_ms) : 0;
    return library_ms >= 0 && library_ms < most_ms ? library_ms : most_ms;
}

void poller_pause(struct poller *f, bool is_paused)
{
    f->is_paused = is_paused;
    f->due_ms = 0;
    if (is_paused) {
        quoit_cancel(f->q, on_answer, NULL);
        f->query.parts = f->parts_heard;
    }
}

bool poller_is_stale(const struct poller *f, enum poller_kind kind)
{
    const struct poller_request *ask = &f->asks[kind];

    /* While nodes are upgraded, only some of them tell an activity. */
    if (ask->code == -QUOIT_ERR_UNSUPPORTED && ask->heard_ms)
        return ask->asked_ms > ask->heard_ms + 2 * f->interval_ms + LATE_MS;
    return ask->code < 0 || (ask->is_pending && clock_ms() - ask->asked_ms > LATE_MS);
}

struct text poller_age(const struct poller *f, enum poller_kind kind)
{
    return text_seconds((clock_ms() - f->asks[kind].heard_ms) / 1000);
}
