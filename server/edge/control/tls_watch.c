/* tls_watch: see tls_watch.h. */
#include "server/edge/control/tls_watch.h"

#include "server/edge/process/node_cert_check.h"

static void look_at_files(struct node *n)
{
    char why[TLS_WHY_BYTES];

    switch (tls_files_look(n->tls, why)) {
    case TLS_LOOK_TAKEN:
        certificate_tell(n, "changed certificates are in force");
        certificate_check_hosts(n);
        break;
    case TLS_LOOK_KEPT:
        log_warn(&n->log, "changed certificates cannot be used: the old ones stay in force",
                 "why=%s", LOG_SENTENCE(why));
        break;
    case TLS_LOOK_SAME:
        break;
    }
}

static void on_tls_timer(uv_timer_t *timer)
{
    struct tls_watch *w = timer->data;
    struct node *n = w->node;

    look_at_files(n);
    if (w->takes_plain && loop_wall_ms(w->loop) >= n->config.plain_until_ms) {
        w->takes_plain = false;
        log_info(&n->log, "plain text is no longer accepted", "since=%s",
                 LOG_DATE(n->config.plain_until_ms));
    }
}

void tls_watch_start(struct tls_watch *w, struct loop *l, struct node *n)
{
    if (!n->tls)
        return;
    w->loop = l;
    w->node = n;
    w->takes_plain = loop_wall_ms(l) < n->config.plain_until_ms;
    if (w->takes_plain)
        log_warn(&n->log,
                 "plain text is still accepted: until then, whoever reaches the ports can read and "
                 "change all data",
                 "until=%s reason=--plain-until", LOG_DATE(n->config.plain_until_ms));
    certificate_check_hosts(n);
    uv_timer_init(&l->uv, &w->timer);
    w->timer.data = w;
    uv_timer_start(&w->timer, on_tls_timer, TLS_WATCH_MS, TLS_WATCH_MS);
}
