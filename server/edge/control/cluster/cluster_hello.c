/* cluster_hello: describes this node to others, and sends and checks the hello, the handshake
 * message that opens a control link. See cluster.h. */
#include "server/edge/control/cluster/cluster.h"

void cluster_send(struct conn *conn, const struct wire_peer *msg)
{
    struct buf *out = conn_out(conn);

    if (out && wire_peer_pack(msg, out) == 0)
        conn_sent(conn);
}

void cluster_self(const struct cluster *c, struct wire_member *ret)
{
    const struct node *n = c->node;
    *ret = (struct wire_member){.id = n->disk.node_id,
                                .name = slice_str(n->disk.name),
                                .client_address = slice_str(n->client_text),
                                .peer_address = slice_str(n->peer_text),
                                .zone = slice_str(n->config.zone),
                                .weight = n->config.weight};
}

struct join_rules_self cluster_identity(const struct cluster *c)
{
    const struct disk *d = &c->node->disk;

    return (struct join_rules_self){.node_id = d->node_id,
                                    .cluster_id = d->cluster_id,
                                    .boot = d->boot,
                                    .start = c->node->start,
                                    .ring = c->decided,
                                    .serving = c->serving,
                                    .candidate = d->candidate,
                                    .name = slice_str(d->name),
                                    .certified_cluster = c->node->certified_cluster};
}

int cluster_check_proof(const struct cluster *c, const struct conn *conn,
                        const struct wire_peer *msg, char why[TLS_WHY_BYTES])
{
    struct join_rules_self self = cluster_identity(c);
    uint32_t node =
        msg ? directory_find(c->node->directory, &msg->u.hello.node_id) : DIRECTORY_NONE;
    const struct control_peer *known = node < LIMIT_NODES_MAX ? c->links.peers[node] : NULL;

    return link_guard_check(c->node, &self, conn, msg, slice_str(known ? known->name : ""), why);
}

void cluster_say_hello(const struct cluster *c, struct conn *conn, uint32_t node,
                       enum wire_peer_type type, int error)
{
    struct wire_peer msg = {.type = type, .error = error};

    node_hello(c->node, c->ring ? ring_wire(c->ring) : NULL, &msg.u.hello);
    directory_say_rollback(c->node->directory, node, &msg.u.hello);
    msg.u.hello.link = LINK_CONTROL;
    msg.u.hello.cluster_id = c->node->disk.cluster_id;
    msg.u.hello.candidate = c->node->disk.candidate;
    cluster_send(conn, &msg);
}

void cluster_ask_ring(const struct cluster *c, struct conn *conn)
{
    struct wire_peer ask = {.type = PEER_RING_ASK,
                            .ring_epoch = c->decided ? ring_epoch(c->decided) : 0};

    cluster_send(conn, &ask);
}
