/* form_driver_list: the table of seed nodes from --cluster or --join, and the state of our
 * connection to each. */
#include "server/edge/control/cluster/form_driver_impl.h"

#include "proto/base/err.h"

#include <assert.h>
#include <stdlib.h>

#define TO(phase) (1u << (phase))

/*            timer                 name found              HELLO_REPLY
 *   WAITING -------> LOOKING_UP ---------------> DIALLING -------------> UP
 *    ^   ^               | failed                    | closed            | closed
 *    |   +---------------+---------------------------+-------------------+
 *    |
 *    +-- a stranger is asked again -- DONE <-- from any phase: looked at, this node itself, stopped
 */
static const unsigned allowed_moves[] = {
    [LISTED_WAITING] = TO(LISTED_LOOKING_UP) | TO(LISTED_DONE),
    [LISTED_LOOKING_UP] = TO(LISTED_DIALLING) | TO(LISTED_WAITING) | TO(LISTED_DONE),
    [LISTED_DIALLING] = TO(LISTED_UP) | TO(LISTED_WAITING) | TO(LISTED_DONE),
    [LISTED_UP] = TO(LISTED_WAITING) | TO(LISTED_DONE),
    [LISTED_DONE] = TO(LISTED_WAITING) | TO(LISTED_DONE),
};

void listed_move(struct listed_peer *p, enum listed_phase to)
{
    assert(allowed_moves[p->phase] & TO(to));
    p->phase = to;
}

void listed_finish(struct listed_peer *p)
{
    listed_move(p, LISTED_DONE);
    if (p->link) {
        p->link->index = SIZE_MAX;
        conn_finish(&p->link->conn);
        p->link = NULL;
    }
}

static int by_text(const void *a, const void *b)
{
    return strcmp(((const struct listed_peer *)a)->text, ((const struct listed_peer *)b)->text);
}

int listed_init(struct form_driver *f, const struct config_addresses *list)
{
    const struct node *node = f->cluster->node;

    f->n = list->n ? list->n : 1;
    f->peers = calloc(f->n, sizeof(*f->peers));
    f->answers = calloc(f->n, sizeof(*f->answers));
    if (!f->peers || !f->answers)
        return -ERR_NO_MEMORY;
    f->peers[0].address = node->peer_address; /* alone: the list is this node */
    for (size_t i = 0; i < list->n; i++)
        f->peers[i].address = list->list[i];
    for (size_t i = 0; i < f->n; i++)
        address_text(&f->peers[i].address, f->peers[i].text);
    qsort(f->peers, f->n, sizeof(*f->peers), by_text);
    f->self_index = f->n;
    for (size_t i = 0; i < f->n; i++)
        if (strcmp(f->peers[i].text, node->peer_text) == 0) {
            f->self_index = i;
            listed_move(&f->peers[i], LISTED_DONE);
        }
    return 0;
}

void form_driver_stop(struct form_driver *f)
{
    if (!f->active)
        return;
    f->active = false;
    uv_timer_stop(&f->timer);
    for (size_t i = 0; i < f->n; i++)
        listed_finish(&f->peers[i]);
}
