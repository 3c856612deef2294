/* slow_report: reports a slow request: counts it, adds its sender, stores it in the node's
 * slow_history, and logs it. The log omits the key, because the log's readers need no permission on
 * it. */
#ifndef QUOIT_EDGE_SLOW_REPORT_H
#define QUOIT_EDGE_SLOW_REPORT_H

#include "server/core/seam/slow_request.h"
#include "server/edge/loop/conn.h"

/* Slow requests of one worker that are noted in a second; more are only counted. On an overloaded
 * node all are slow, and a note costs as much as several gets. */
#define SLOW_REPORTS_PER_S 1000u
/* Lines in one window of the log for requests with a trace id, since somebody may search for each.
 * Other slow requests have the log's usual limit. */
#define SLOW_TRACED_LINES 500u
/* Clients that are remembered because they left with requests unanswered, as one does that gives
 * up. The requests of earlier ones are noted without user and address. */
#define SLOW_GONE_MAX 128u

struct worker_loop;

struct slow_reports {
    uint64_t second; /* of the loop's clock, in which n_noted were noted */
    uint32_t n_noted;
    uint32_t next_gone;
    bool has_answered; /* a client, in the last wake-up */
    struct {
        uint64_t conn;
        struct asker who;
    } gone[SLOW_GONE_MAX];
};

void slow_report(struct worker_loop *wl, const struct slow *slow);
/* Call after a wake-up that was long. Its replies were made in good time and sent late, and their
 * requests are forgotten: the clock is not read for each. So they share one line in the log. */
void slow_report_wake_up(struct worker_loop *wl);
/* Call when a client's connection has been closed. */
void slow_report_gone(struct worker_loop *wl, const struct conn *c);

#endif
