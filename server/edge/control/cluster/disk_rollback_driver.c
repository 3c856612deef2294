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

static const struct lineage *lineage_of(const struct cluster *c)
{
    return &c->node->directory->lineage;
}

/* ---- positions ----------------------------------------------------------------------------- */

static void write_fact(struct cluster *c)
{
    struct directory *d = c->node->directory;
    struct store *s = c->node->store;
    uint8_t fact[LINEAGE_FACT_BYTES];
    struct store_op op = {.type = STORE_OP_META,
                          .cookie = DISK_ROLLBACK_DRIVER_COOKIE,
                          .name = slice_str(LINEAGE_FACT)};
    uint64_t lsn;

    if (!c->disk_rollback.is_running)
        return;
    op.value = slice_of(fact, lineage_write(directory_lock_lineage(d), s->ops->durable(s), fact));
    directory_unlock(d);
    if (op.value.len == 0)
        return;
    int rc = s->ops->submit(s, c->loop->index, &op, 1, &lsn);
    struct lineage *l = directory_lock_lineage(d);

    if (rc < 0)
        (void)lineage_written(l, rc); /* the next tick tries again */
    else
        lineage_submitted(l, lsn);
    directory_unlock(d);
}

static void tell(struct cluster *c, const struct wire_id *witness)
{
    struct wire_peer msg = {.type = PEER_POSITION, .u.position = lineage_of(c)->durable};

    if (msg.u.position.count > 0)
        control_links_send_to(&c->links, witness, &msg);
}

void disk_rollback_driver_synced(struct cluster *c, const struct store_done *done)
{
    struct directory *d = c->node->directory;

    if (done->cookie != DISK_ROLLBACK_DRIVER_COOKIE)
        return;
    bool is_news = lineage_written(directory_lock_lineage(d), done->error);

    directory_unlock(d);
    for (uint32_t i = 0; is_news && i < lineage_of(c)->n_witnesses; i++)
        tell(c, &lineage_of(c)->witnesses[i]);
}

void disk_rollback_driver_link_up(struct cluster *c, const struct control_peer *p)
{
    if (lineage_is_witness(lineage_of(c), &p->id))
        tell(c, &p->id);
}

void disk_rollback_driver_recv(struct cluster *c, const struct control_peer *from,
                               const struct wire_position *at)
{
    struct directory *d = c->node->directory;
    bool is_urgent = lineage_hear(directory_lock_lineage(d), &from->id, at);

    directory_unlock(d);
    if (is_urgent)
        write_fact(c);
}

/* ---- hellos -------------------------------------------------------------------------------- */

bool disk_rollback_driver_is_copy(struct cluster *c, const struct wire_hello *hello)
{
    enum lineage_verdict verdict = lineage_check(lineage_of(c), hello);

    if (verdict == LINEAGE_WE_ARE_COPY)
        cluster_die_outdated(c);
    if (verdict == LINEAGE_TOLERATED && hello->link == LINK_CONTROL)
        log_warn(&c->node->log,
                 "the data directory of that node, or of this one, has gone back to an earlier "
                 "state. With fewer than three replicas it serves on; what only it had is lost",
                 "node=%s", LOG_SLICE(hello->name));
    return verdict == LINEAGE_SENDER_IS_COPY;
}

/* Unlocks the lineage. If the wait for witnesses has just ended, the workers may dial. */
static void unlock_and_go_on(struct cluster *c, bool was_asking)
{
    directory_unlock(c->node->directory);
    if (!was_asking || lineage_is_asking(lineage_of(c)))
        return;
    for (uint32_t i = 0; i < ring_wire(c->ring)->n_members; i++)
        cluster_nudge(c, ring_member_node(c->ring, i));
    write_fact(c);
}

void disk_rollback_driver_dialled(struct cluster *c, const struct control_peer *p)
{
    bool was_asking = lineage_is_asking(lineage_of(c));

    lineage_asked(directory_lock_lineage(c->node->directory), &p->id);
    unlock_and_go_on(c, was_asking);
}

void disk_rollback_driver_ask(struct cluster *c)
{
    const struct lineage *l = lineage_of(c);

    for (uint32_t i = 0; lineage_is_asking(l) && i < l->n_witnesses; i++)
        control_links_dial(&c->links, &l->witnesses[i]);
    write_fact(c);
}

/* ---- life ---------------------------------------------------------------------------------- */

static void on_disk_rollback_timer(uv_timer_t *timer)
{
    struct cluster *c = timer->data;
    bool was_asking = lineage_is_asking(lineage_of(c));

    lineage_tick(directory_lock_lineage(c->node->directory), loop_now_ms(c->loop));
    unlock_and_go_on(c, was_asking);
    write_fact(c);
}

void disk_rollback_driver_set_ring(struct disk_rollback_driver *d, struct cluster *c)
{
    bool was_asking = lineage_is_asking(lineage_of(c));

    lineage_set_ring(directory_lock_lineage(c->node->directory), c->ring, &c->node->disk.node_id,
                     loop_now_ms(c->loop));
    unlock_and_go_on(c, was_asking);
    if (d->is_running || c->closing)
        return;
    d->is_running = true;
    uv_timer_init(&c->loop->uv, &d->timer);
    d->timer.data = c;
    uv_timer_start(&d->timer, on_disk_rollback_timer, LINEAGE_TICK_MS, LINEAGE_TICK_MS);
}

int disk_rollback_driver_load(struct cluster *c)
{
    struct node *n = c->node;
    struct buf fact;

    buf_init(&fact);
    int rc = store_read_fact(n->store, c->loop->index, LINEAGE_FACT, &fact);

    /* A damaged fact is no old copy: all earlier starts are then beyond comparison. */
    lineage_init(&n->directory->lineage, buf_slice(&fact), n->disk.boot, n->start,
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
