/* link_cert_check: checks the certificates of links between nodes, when they open and while they
 * stay open.
 *
 * The handshake proves that the peer has a node certificate from a trusted CA. This file adds what
 * a handshake cannot know: whether the key is revoked, and whether the hello matches the
 * certificate (the rules are in server/core/membership/join_rules.c).
 *
 * A member is dialled without passing its name or cluster to the handshake. Both are checked here
 * instead, before the link carries anything but hellos. The reason is that another node may answer
 * at a member's address, and that answer matters: it may have a newer ring, or be the member's
 * machine that has formed its own cluster by mistake.
 *
 * An open link is closed when its key is revoked or its CA is removed. It survives the expiry of
 * its certificate, so that a forgotten renewal does not immediately stop a running cluster.
 */
#include "server/edge/worker/link_cert_check.h"

#include "proto/base/err.h"
#include "server/edge/security/audit.h"

#include <stdio.h>

static const char revoked[] = "the key of its certificate is revoked. If that node is to come "
                              "back, give it a new one: quoit cert node NAME HOST...";
static const char untrusted[] = "the CA of its certificate is no longer in this node's ca.crt, or "
                                "ca.crl revokes either: give that node a new certificate";

/* Why a certificate that passed its handshake no longer holds; NULL: it does. A node without a ring
 * knows of no revoked keys. */
static const char *lapse_of(struct node *n, const struct conn *conn)
{
    uint64_t generation;
    struct access *access = access_cache_take(&n->access, &generation);
    bool is_revoked = access && access_is_revoked(access, &conn->other->key);

    access_unref(access);
    if (is_revoked)
        return revoked;
    return conn_is_trusted(conn, n->tls) ? NULL : untrusted;
}

/* ---- open links ---------------------------------------------------------------------------- */

void link_guard_look(struct node *n, struct conn *conn)
{
    const char *why = conn->other && conn->state == CONN_OPEN ? lapse_of(n, conn) : NULL;

    if (!why)
        return;
    conn->why = why;
    conn_close(conn, -ERR_TLS);
}

static void on_guard_timer(uv_timer_t *timer)
{
    struct link_guard *g = timer->data;
    uint64_t access_generation = access_cache_generation(&g->node->access);
    uint64_t tls_generation = tls_files_generation(g->node->tls);

    if (access_generation == g->access_generation && tls_generation == g->tls_generation)
        return;
    g->access_generation = access_generation;
    g->tls_generation = tls_generation;
    /* A closed connection leaves the list only in its close callback. */
    for (struct list *at = g->loop->conns.next; at != &g->loop->conns; at = at->next) {
        struct conn *conn = list_entry(at, struct conn, all);

        if (conn->handler->peer)
            link_guard_look(g->node, conn);
    }
}

void link_guard_start(struct link_guard *g, struct loop *l, struct node *n)
{
    if (!n->tls)
        return;
    g->loop = l;
    g->node = n;
    uv_timer_init(&l->uv, &g->timer);
    g->timer.data = g;
    uv_timer_start(&g->timer, on_guard_timer, LINK_GUARD_MS, LINK_GUARD_MS);
}

/* ---- new links ----------------------------------------------------------------------------- */

struct conn_policy link_guard_policy(const struct node *n)
{
    return (struct conn_policy){
        .tls = n->tls, .needs_node = true, .plain_until_ms = n->config.plain_until_ms};
}

int link_guard_dial(const struct node *n, struct conn *conn, struct loop *l,
                    const struct conn_handler *handler, const struct sockaddr *to, const char *host,
                    uint32_t timeout_ms)
{
    struct conn_policy policy = link_guard_policy(n);
    struct tls_expect expect = {.host = host};

    return conn_dial_node(conn, l, handler, to, loop_now_ms(l) + timeout_ms, &policy, &expect);
}

static void explain(enum join_rules_proof proof, const struct join_rules_self *self,
                    const struct identity *other, char why[TLS_WHY_BYTES])
{
    static const char *const claims[] = {[JOIN_RULES_CLAIMS_CLUSTER] = "another cluster",
                                         [JOIN_RULES_CLAIMS_NAME] = "another name",
                                         [JOIN_RULES_CLAIMS_ID] = "the id of another node"};

    if (proof == JOIN_RULES_NO_NODE)
        snprintf(why, TLS_WHY_BYTES,
                 "its certificate is not that of a node: create one with quoit cert node");
    else if (proof == JOIN_RULES_OTHER_CLUSTER)
        snprintf(why, TLS_WHY_BYTES,
                 "its certificate is of cluster %.6s, and this node's of cluster %.6s: check the "
                 "address, and issue all certificates of a cluster from one directory",
                 LOG_ID(&other->cluster), LOG_ID(&self->certified_cluster));
    else
        snprintf(why, TLS_WHY_BYTES,
                 "it has the certificate of node %s, but its hello has %s. If the key may be "
                 "stolen: quoit cert revoke node %s",
                 other->name, claims[proof], other->name);
}

/* Why the other side has refused this node; NULL: not for TLS. */
static const char *refusal_of(const struct conn *conn, const struct wire_peer *msg)
{
    if (!msg || msg->type != PEER_HELLO_REPLY)
        return NULL;
    if (msg->error == ERR_DENIED)
        return "it refuses this node, whose key is revoked: issue a new certificate for this node "
               "with quoit cert node NAME HOST...";
    if (msg->error != ERR_TLS)
        return NULL;
    return conn->other ? "it refuses this node's certificate or hello: its log says why"
                       : "it accepts only TLS: start this node with --tls DIR, or that node with "
                         "--plain-until DATE";
}

int link_guard_check(struct node *n, const struct join_rules_self *self, const struct conn *conn,
                     const struct wire_peer *msg, struct slice candidate, char why[TLS_WHY_BYTES])
{
    const char *text = NULL;

    if (conn->other) {
        enum join_rules_proof proof =
            join_rules_check_certificate(self, conn->other, msg ? &msg->u.hello : NULL, candidate);

        text = lapse_of(n, conn);
        if (!text && proof != JOIN_RULES_PROVEN) {
            explain(proof, self, conn->other, why);
            return ERR_TLS;
        }
    }
    if (!text)
        text = refusal_of(conn, msg);
    if (!text)
        return 0;
    snprintf(why, TLS_WHY_BYTES, "%s", text);
    return text == revoked ? ERR_DENIED : ERR_TLS;
}

/* ---- telling ------------------------------------------------------------------------------- */

void link_guard_audit(struct node *n, const struct conn *conn, const char *why,
                      char ret_address[ADDRESS_TEXT_BYTES])
{
    struct audit_entry entry = {.kind = AUDIT_REFUSAL,
                                .who = slice_str(conn->other ? conn->other->name : ""),
                                .from = ret_address,
                                .what = "link between nodes",
                                .outcome = err_name(ERR_TLS),
                                .why = why};

    if (conn->remote.ss_family)
        address_sockaddr_text(&conn->remote, ret_address);
    else
        snprintf(ret_address, ADDRESS_TEXT_BYTES, "unknown");
    audit_write(n->audit, &entry);
}

/* FNV-1a; never 0. */
static uint32_t hash_of(const char *why)
{
    uint32_t hash = 2166136261u;

    for (const char *at = why; *at; at++)
        hash = (hash ^ (uint8_t)*at) * 16777619u;
    return hash | 1;
}

bool link_guard_is_news(uint32_t *told, const char *why)
{
    uint32_t before = *told;

    *told = hash_of(why);
    return *told != before;
}

bool link_guard_is_due(struct link_guard *g, uint64_t now_ms, const char *why)
{
    struct link_guard_told *oldest = &g->told[0];
    uint32_t hash = hash_of(why);

    for (struct link_guard_told *t = g->told; t < g->told + LOG_REPEATS_MAX; t++) {
        if (t->hash == hash && now_ms < t->until_ms)
            return false;
        if (t->until_ms < oldest->until_ms)
            oldest = t;
    }
    *oldest = (struct link_guard_told){.hash = hash, .until_ms = now_ms + LOG_WINDOW_MS};
    return true;
}
