/* client_optional: connections that their clients can do without. See client_base.h.
 *
 * The library opens a connection to each worker if that is faster, and calls these optional. They
 * must never keep another client out. So they are admitted only while the node has much room, and
 * are dismissed before it is full. A dismissed connection is not read any more, and ends with a
 * goodbye once its requests are answered, so that no write is left in doubt.
 */
#include "proto/base/err.h"
#include "server/edge/worker/client_base.h"

/* Shares of the connection limit. The second is below what one user may have by default. */
#define OPTIONAL_ADMIT_PERCENT 50u
#define OPTIONAL_YIELD_PERCENT 75u
#define OPTIONAL_CHECK_MS 10u /* between checks whether a dismissed connection has its answers */

static bool is_fuller_than(const struct node *n, uint32_t percent)
{
    return (uint64_t)atomic_load(&n->n_clients) * 100 > (uint64_t)n->clients_max * percent;
}

bool client_optional_admit(struct client *cl, uint64_t hello_id)
{
    const struct node *n = cl->wl->node;

    if (is_fuller_than(n, OPTIONAL_ADMIT_PERCENT)) {
        client_send_error(&cl->conn, hello_id, ERR_TOO_MANY_CONNECTIONS, 0, 0);
        conn_finish(&cl->conn);
        return false;
    }
    cl->auth.is_optional = true;
    list_remove(&cl->optional);
    list_append(&cl->wl->optional, &cl->optional);
    return true;
}

static void dismiss(struct client *cl)
{
    list_remove(&cl->optional);
    conn_hold(&cl->conn, HOLD_END);
    client_wake(cl, 0);
}

void client_optional_yield(struct worker_loop *wl, uint32_t acceptor)
{
    struct node *n = wl->node;
    uint32_t next = (wl->index + 1) % n->n_workers;
    struct letter *letter;

    if (wl->closing || wl->finishing || !is_fuller_than(n, OPTIONAL_YIELD_PERCENT))
        return;
    if (!list_empty(&wl->optional)) {
        dismiss(list_entry(wl->optional.next, struct client, optional));
        return;
    }
    letter = next == acceptor ? NULL : letter_new(LETTER_YIELD, acceptor);
    if (letter)
        loop_post_one(&n->workers[next]->loop, letter);
}

bool client_optional_refused(struct client *cl, int rc)
{
    if (rc != -ERR_TOO_MANY_CONNECTIONS || !cl->auth.is_optional)
        return false;
    dismiss(cl);
    return true;
}

void client_optional_wake(struct client *cl)
{
    if (cl->conn.state != CONN_OPEN || !(cl->conn.holds & HOLD_END))
        return;
    if (cl->conn.n_answers > 0) {
        client_wake(cl, loop_now_ms(&cl->wl->loop) + OPTIONAL_CHECK_MS);
        return;
    }
    if (cl->counted) /* an idle client may be slow to close its end */
        atomic_fetch_sub(&cl->wl->node->n_clients, 1);
    cl->counted = false;
    client_goodbye(&cl->conn);
}
