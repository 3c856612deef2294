/* join_rules: decides from a node's hello whether it is a member of this cluster, may join it, or
 * is refused. See join_rules.h.
 *
 * A hello is the first message on a connection between nodes. It is refused if the sender speaks
 * another protocol, belongs to another cluster, or has this node's own id. Any other sender gets a
 * role (enum join_rules_role), which limits what it may do. A member may ask for data. A node that
 * wants to join may only gossip, until an operator adds it to the ring.
 *
 * Two processes have the same node id if a data directory was copied. The hello therefore carries
 * `boot`, a count of the daemon's starts that is kept on disk: the copy with the higher count wins.
 * It also carries `start`, a random number that tells two copies with equal counts apart.
 *
 * With TLS a hello is only a claim, and the certificate is the proof. A certificate has a name but
 * no node id, which is drawn later. So an id is proven by the name that this node knows for it.
 */
#include "server/core/membership/join_rules.h"

#include "proto/base/err.h"

bool join_rules_is_other_cluster(const struct wire_id *ours, const struct wire_id *theirs)
{
    return !wire_id_is_zero(theirs) && !wire_id_equal(theirs, ours);
}

bool join_rules_is_foreign(const struct join_rules_self *self, const struct wire_hello *hello)
{
    return join_rules_is_other_cluster(&self->cluster_id, &hello->cluster_id) ||
           (self->ring && hello->ring_seed &&
            hello->ring_seed != ring_wire(self->ring)->space.seed);
}

static bool is_member(const struct join_rules_self *self, const struct wire_id *id)
{
    return self->ring && ring_member_of(self->ring, id) >= 0;
}

/* ---- what a certificate lets its holder say -------------------------------------------------- */

bool join_rules_may_enter(const struct join_rules_self *self, const struct wire_id *cluster_id)
{
    return wire_id_is_zero(&self->certified_cluster) ||
           wire_id_equal(&self->certified_cluster, cluster_id);
}

/* Empty: the id is new to this node. */
static struct slice name_of(const struct join_rules_self *self, const struct wire_id *id,
                            struct slice candidate)
{
    int member = self->ring ? ring_member_of(self->ring, id) : -1;

    if (wire_id_equal(id, &self->node_id))
        return self->name;
    return member >= 0 ? ring_wire(self->ring)->members[member].name : candidate;
}

enum join_rules_proof join_rules_check_certificate(const struct join_rules_self *self,
                                                   const struct identity *other,
                                                   const struct wire_hello *hello,
                                                   struct slice candidate)
{
    if (other->kind != IDENTITY_NODE)
        return JOIN_RULES_NO_NODE;
    if (!wire_id_equal(&other->cluster, &self->certified_cluster))
        return JOIN_RULES_OTHER_CLUSTER;
    if (!hello)
        return JOIN_RULES_PROVEN;
    if (join_rules_is_other_cluster(&other->cluster, &hello->cluster_id))
        return JOIN_RULES_CLAIMS_CLUSTER;
    if (!slice_equal(hello->name, slice_str(other->name)))
        return JOIN_RULES_CLAIMS_NAME;
    struct slice known = name_of(self, &hello->node_id, candidate);
    return known.len == 0 || slice_equal(known, hello->name) ? JOIN_RULES_PROVEN
                                                             : JOIN_RULES_CLAIMS_ID;
}

enum join_rules_proof join_rules_check_form(const struct join_rules_self *self,
                                            const struct identity *other,
                                            const struct wire_id *sender,
                                            const struct wire_form *form)
{
    if (form->ring && !join_rules_may_enter(self, &form->ring->cluster_id))
        return JOIN_RULES_CLAIMS_CLUSTER;
    if (!other)
        return JOIN_RULES_PROVEN;
    if (!slice_equal(form->self.name, slice_str(other->name)))
        return JOIN_RULES_CLAIMS_NAME;
    return wire_id_equal(&form->self.id, sender) ? JOIN_RULES_PROVEN : JOIN_RULES_CLAIMS_ID;
}

/* ---- another node dials this one ------------------------------------------------------------- */

static struct join_rules_verdict refuse(int error)
{
    return (struct join_rules_verdict){.error = error};
}

static struct join_rules_verdict admit(enum join_rules_role role)
{
    return (struct join_rules_verdict){.role = role};
}

bool join_rules_is_self(const struct join_rules_self *self, const struct wire_hello *hello)
{
    return wire_id_equal(&hello->node_id, &self->node_id) && hello->boot == self->boot &&
           hello->start == self->start;
}

/* The sender has our node id, so one directory is a copy of the other. The higher boot wins. With
 * equal boots neither side can tell; the other members keep the one that they heard first. The boot
 * of a copy that was made before the node had a cluster says nothing. */
static struct join_rules_verdict check_copy(const struct join_rules_self *self,
                                            const struct wire_hello *hello)
{
    if (wire_id_is_zero(&hello->cluster_id) ||
        !wire_id_equal(&hello->cluster_id, &self->cluster_id))
        return refuse(ERR_BAD_REQUEST);
    if (hello->boot < self->boot)
        return refuse(ERR_STALE_BOOT);
    return (struct join_rules_verdict){.error = ERR_BAD_REQUEST,
                                       .outdated = hello->boot > self->boot};
}

/* A worker's link needs a ring that names both nodes. */
static struct join_rules_verdict check_worker(const struct join_rules_self *self,
                                              const struct wire_hello *hello)
{
    if (!self->serving)
        return refuse(ERR_NOT_READY);
    if (wire_id_is_zero(&hello->cluster_id))
        return refuse(ERR_WRONG_CLUSTER);
    if (!is_member(self, &hello->node_id))
        return refuse(hello->ring_epoch > ring_epoch(self->ring) ? ERR_NOT_YET : ERR_WRONG_CLUSTER);
    return admit(JOIN_RULES_WORKER);
}

static enum join_rules_role control_role(const struct join_rules_self *self,
                                         const struct wire_hello *hello)
{
    bool member = is_member(self, &hello->node_id);

    if (!self->ring)
        return JOIN_RULES_FORMING;
    if (!wire_id_is_zero(&hello->cluster_id) && (member || hello->candidate))
        return JOIN_RULES_GOSSIP;
    return member ? JOIN_RULES_FORMING : JOIN_RULES_STRANGER;
}

struct join_rules_verdict join_rules_check_hello(const struct join_rules_self *self,
                                                 const struct wire_hello *hello)
{
    if (hello->protocol != WIRE_PEER_PROTOCOL)
        return refuse(ERR_UNSUPPORTED);
    if (hello->link != LINK_CONTROL && hello->link != LINK_WORKER)
        return refuse(ERR_UNSUPPORTED);
    if (join_rules_is_self(self, hello))
        return refuse(ERR_BAD_REQUEST);
    if (!wire_id_is_zero(&self->cluster_id) && join_rules_is_foreign(self, hello))
        return refuse(ERR_WRONG_CLUSTER);
    if (wire_id_equal(&hello->node_id, &self->node_id))
        return check_copy(self, hello);
    if (hello->link == LINK_WORKER)
        return check_worker(self, hello);
    return admit(control_role(self, hello));
}

enum join_rules_room join_rules_room(uint32_t n_outside, uint32_t n_handles)
{
    if (n_outside >= LIMIT_CANDIDATES_MAX)
        return JOIN_RULES_TOO_MANY_CANDIDATES;
    if (n_handles >= LIMIT_NODES_MAX - JOIN_RULES_HANDLES_KEPT)
        return JOIN_RULES_NO_HANDLE;
    return JOIN_RULES_HAS_ROOM;
}

int join_rules_check_level(const struct join_rules_self *self, const struct wire_hello *hello)
{
    uint32_t ours = self->ring ? ring_wire(self->ring)->level : 0;

    return ours && (ours < hello->level_least || ours > hello->level_most) ? ERR_LEVEL : 0;
}

/* ---- this node dials another ----------------------------------------------------------------- */

static bool is_dialled(const struct wire_id *cluster_id, const struct wire_id *dialled,
                       const struct wire_hello *hello)
{
    return wire_id_equal(&hello->cluster_id, cluster_id) && wire_id_equal(&hello->node_id, dialled);
}

int join_rules_check_control_reply(const struct wire_id *cluster_id, const struct wire_id *dialled,
                                   const struct wire_peer *reply)
{
    if (reply->u.hello.protocol != WIRE_PEER_PROTOCOL)
        return ERR_UNSUPPORTED;
    if (reply->error && reply->error != ERR_LEVEL)
        return reply->error;
    return is_dialled(cluster_id, dialled, &reply->u.hello) ? 0 : ERR_WRONG_CLUSTER;
}

int join_rules_check_worker_reply(const struct wire_id *cluster_id, const struct wire_id *dialled,
                                  const struct wire_peer *reply)
{
    const struct wire_hello *hello = &reply->u.hello;

    if (reply->error)
        return reply->error;
    if (hello->protocol != WIRE_PEER_PROTOCOL)
        return ERR_UNSUPPORTED;
    if (!is_dialled(cluster_id, dialled, hello))
        return ERR_WRONG_CLUSTER;
    return hello->n_workers == 0 || hello->n_workers > LIMIT_WORKERS_MAX ? ERR_BAD_REQUEST : 0;
}

/* ERR_STALE_BOOT from another node means that it has seen a later start of this one. From a copy of
 * our own directory it counts only if that copy is of our cluster and has the higher boot. */
bool join_rules_is_outdated(const struct join_rules_self *self, const struct wire_peer *reply)
{
    const struct wire_hello *hello = &reply->u.hello;

    if (reply->error != ERR_STALE_BOOT)
        return false;
    return !wire_id_equal(&hello->node_id, &self->node_id) ||
           (hello->boot > self->boot && wire_id_equal(&hello->cluster_id, &self->cluster_id));
}

bool join_rules_is_outrun(const struct join_rules_self *self, const struct wire_hello *hello)
{
    return self->ring && wire_id_equal(&hello->cluster_id, &self->cluster_id) &&
           !join_rules_is_foreign(self, hello) && hello->ring_epoch > ring_epoch(self->ring) &&
           !is_member(self, &hello->node_id);
}

bool join_rules_was_removed(const struct join_rules_self *self, const struct wire_ring *ring)
{
    for (size_t i = 0; i < ring->n_members; i++)
        if (wire_id_equal(&ring->members[i].id, &self->node_id))
            return false;
    return !self->candidate && !wire_id_is_zero(&self->cluster_id);
}

/* ---- this node has an empty directory, and joins --------------------------------------------- */

int join_rules_check_join_reply(const struct wire_peer *reply)
{
    const struct wire_hello *hello = &reply->u.hello;

    if (reply->error)
        return reply->error;
    return wire_id_is_zero(&hello->cluster_id) || !hello->ring_epoch ? ERR_NOT_READY : 0;
}

/* There is no earlier ring to compare with. The operator named the peer, so it is trusted. */
int join_rules_check_join_ring(const struct join_rules_self *self, const struct wire_id *cluster_id,
                               const struct wire_peer *reply, bool *ret_is_copy)
{
    const struct wire_ring *wire = reply->u.ring_reply;
    struct ring *ring;
    int rc;

    if (reply->error)
        return reply->error;
    if (!wire || !wire_id_equal(&wire->cluster_id, cluster_id))
        return ERR_BAD_REQUEST;
    if (!join_rules_may_enter(self, cluster_id))
        return ERR_WRONG_CLUSTER;
    rc = ring_new(wire, NULL, NULL, &ring);
    if (rc < 0)
        return -rc;
    *ret_is_copy = ring_member_of(ring, &self->node_id) >= 0;
    ring_unref(ring);
    return 0;
}

/* ---- this node may have been started by mistake ---------------------------------------------- */

bool join_rules_has_address(const struct ring *ring, struct slice peer_address)
{
    const struct wire_ring *wire = ring_wire(ring);

    for (size_t i = 0; i < wire->n_members; i++)
        if (slice_equal(wire->members[i].peer_address, peer_address))
            return true;
    return false;
}

/* Another cluster answers
 *
 *   - at an address that our ring does not have: the list is another cluster's; or
 *   - at two listed addresses: the directory is an old one.
 *
 * A single foreign node at the address of a member is no mismatch. It was started there by mistake
 * while the member was down, and the list is right. Data cannot mix in any of these cases, because
 * links between clusters are refused. */
static bool is_mismatch(const struct join_rules_listed *listed, size_t n, size_t at)
{
    if (wire_id_is_zero(&listed[at].other_cluster))
        return false;
    if (!listed[at].in_ring)
        return true;
    for (size_t i = 0; i < n; i++)
        if (i != at && wire_id_equal(&listed[i].other_cluster, &listed[at].other_cluster))
            return true;
    return false;
}

size_t join_rules_find_mismatch(const struct join_rules_listed *listed, size_t n)
{
    size_t at = 0;

    while (at < n && !is_mismatch(listed, n, at))
        at++;
    return at;
}

bool join_rules_may_be_stray(const struct join_rules_self *self, bool has_list,
                             const struct wire_hello *hello)
{
    return join_rules_is_foreign(self, hello) && self->serving && !has_list &&
           ring_wire(self->ring)->n_members == 1;
}
