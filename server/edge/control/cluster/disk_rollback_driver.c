/* disk_rollback_driver: see disk_rollback_driver.h.
 *
 * Only the control thread changes the protocol's state, and holds the directory's lock to do so. It
 * can therefore read that state without the lock.
 */
#include "server/edge/control/cluster/disk_rollback_driver.h"

#include "proto/base/err.h"
#include "server/edge/control/cluster/cluster.h"

/* form_driver.c and ring_keeper.c have the cookies 1 to 4 on the same queue. */
#define DISK_ROLLBACK_DRIVER_COOKIE 5u

static const struct disk_rollback *rollback_of(const struct cluster *c)
{
    return &c->node->directory->rollback;
}

/* ---- positions ----------------------------------------------------------------------------- */

static void write_fact(struct cluster *c)
{
    struct directory *d = c->node->directory;
    struct store *s = c->node->store;
    uint8_t fact[DISK_ROLLBACK_FACT_BYTES];
    struct store_op op = {.type = STORE_OP_META,
                          .cookie = DISK_ROLLBACK_DRIVER_COOKIE,
                          .name = slice_str(DISK_ROLLBACK_FACT)};
    uint64_t lsn;

    if (!c->disk_rollback.is_running)
        return;
    op.value =
        slice_of(fact, disk_rollback_write(directory_lock_rollback(d), s->ops->durable(s), fact));
    directory_unlock(d);
    if (op.value.len == 0)
        return;
    int rc = s->ops->submit(s, c->loop->index, &op, 1, &lsn);
    struct disk_rollback *l = directory_lock_rollback(d);

    if (rc < 0)
        (void)disk_rollback_written(l, rc); /* the next tick tries again */
    else
        disk_rollback_submitted(l, lsn);
    directory_unlock(d);
}

static void tell(struct cluster *c, const struct wire_id *witness)
{
    struct wire_peer msg = {.type = PEER_POSITION, .u.position = rollback_of(c)->durable};

    if (msg.u.position.count > 0)
        control_links_send_to(&c->links, witness, &msg);
}

void disk_rollback_driver_synced(struct cluster *c, const struct store_done *done)
{
    struct directory *d = c->node->directory;

    if (done->cookie != DISK_ROLLBACK_DRIVER_COOKIE)
        return;
    bool is_news = disk_rollback_written(directory_lock_rollback(d), done->error);

    directory_unlock(d);
    for (uint32_t i = 0; is_news && i < rollback_of(c)->n_witnesses; i++)
        tell(c, &rollback_of(c)->witnesses[i]);
}

void disk_rollback_driver_link_up(struct cluster *c, const struct control_peer *p)
{
    if (disk_rollback_is_witness(rollback_of(c), &p->id))
        tell(c, &p->id);
}

void disk_rollback_driver_recv(struct cluster *c, const struct control_peer *from,
                               const struct wire_position *at)
{
    struct directory *d = c->node->directory;
    bool is_urgent = disk_rollback_hear(directory_lock_rollback(d), &from->id, at);

    directory_unlock(d);
    if (is_urgent)
        write_fact(c);
}

/* ---- hellos -------------------------------------------------------------------------------- */

bool disk_rollback_driver_is_copy(struct cluster *c, const struct wire_hello *hello)
{
    enum disk_rollback_verdict verdict = disk_rollback_check(rollback_of(c), hello);

    if (verdict == DISK_ROLLBACK_WE_ARE_COPY)
        cluster_die_outdated(c);
    if (verdict == DISK_ROLLBACK_TOLERATED && hello->link == LINK_CONTROL)
        log_warn(&c->node->log,
                 "the data directory of that node, or of this one, has gone back to an earlier "
                 "state. With fewer than three replicas it serves on; what only it had is lost",
                 "node=%s", LOG_SLICE(hello->name));
    return verdict == DISK_ROLLBACK_SENDER_IS_COPY;
}

/* Unlocks the rollback state. If the wait for witnesses has just ended, the workers may serve and
 * dial. */
static void unlock_and_go_on(struct cluster *c, bool was_asking)
{
    bool is_asking = disk_rollback_is_asking(rollback_of(c));

    c->node->awaits_witnesses = is_asking;
    directory_unlock(c->node->directory);
    if (!was_asking || is_asking)
        return;
    for (uint32_t i = 0; i < ring_wire(c->ring)->n_members; i++)
        cluster_nudge(c, ring_member_node(c->ring, i));
    write_fact(c);
}

void disk_rollback_driver_dialled(struct cluster *c, const struct control_peer *p)
{
    bool was_asking = disk_rollback_is_asking(rollback_of(c));

    disk_rollback_asked(directory_lock_rollback(c->node->directory), &p->id);
    unlock_and_go_on(c, was_asking);
}

void disk_rollback_driver_ask(struct cluster *c)
{
    const struct disk_rollback *l = rollback_of(c);

    for (uint32_t i = 0; disk_rollback_is_asking(l) && i < l->n_witnesses; i++)
        control_links_dial(&c->links, &l->witnesses[i]);
    write_fact(c);
}

/* ---- life ---------------------------------------------------------------------------------- */

static void on_disk_rollback_timer(uv_timer_t *timer)
{
    struct cluster *c = timer->data;
    bool was_asking = disk_rollback_is_asking(rollback_of(c));

    disk_rollback_tick(directory_lock_rollback(c->node->directory), loop_now_ms(c->loop));
    unlock_and_go_on(c, was_asking);
    write_fact(c);
}

void disk_rollback_driver_set_ring(struct disk_rollback_driver *d, struct cluster *c)
{
    bool was_asking = disk_rollback_is_asking(rollback_of(c));

    disk_rollback_set_ring(directory_lock_rollback(c->node->directory), c->ring,
                           &c->node->disk.node_id, loop_now_ms(c->loop));
    unlock_and_go_on(c, was_asking);
    if (d->is_running || c->closing)
        return;
    d->is_running = true;
    uv_timer_init(&c->loop->uv, &d->timer);
    d->timer.data = c;
    uv_timer_start(&d->timer, on_disk_rollback_timer, DISK_ROLLBACK_TICK_MS, DISK_ROLLBACK_TICK_MS);
}

int disk_rollback_driver_load(struct cluster *c)
{
    struct node *n = c->node;
    struct buf fact;

    buf_init(&fact);
    int rc = store_read_fact(n->store, c->loop->index, DISK_ROLLBACK_FACT, &fact);

    /* A damaged fact is no old copy: all earlier starts are then beyond comparison. */
    disk_rollback_init(&n->directory->rollback, buf_slice(&fact), n->disk.boot, n->start,
                       rc < 0 ? n->disk.boot : n->disk.accepted_boot);
    buf_deinit(&fact);
    return rc == -ERR_NO_MEMORY ? rc : 0;
}

void disk_rollback_driver_close(struct disk_rollback_driver *d, struct cluster *c)
{
    write_fact(c);
    if (d->is_running)
        uv_timer_stop(&d->timer);
    d->is_running = false;
}
