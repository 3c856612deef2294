/* node_cert_check: this node's own certificate, compared with its directory and its addresses.
 *
 * A certificate says "node NAME of cluster ID". Other nodes refuse a hello that says anything else,
 * so a node whose directory disagrees does not start: it could only fail later and less clearly.
 *
 * A missing host is only a warning. Addresses from the ring are checked by the node's name, and
 * people may reach the node by another host than the advertised one.
 */
#include "server/edge/process/node_cert_check.h"

#include "proto/base/err.h"

#include <stdio.h>

int certificate_check_disk(struct node *n, char why[DISK_WHY_BYTES])
{
    char ours[2 * WIRE_ID_BYTES + 1], theirs[2 * WIRE_ID_BYTES + 1];
    struct tls_state state;

    tls_files_state(n->tls, &state);
    n->certified_cluster = state.self.cluster;
    if (wire_id_is_zero(&n->disk.cluster_id))
        return disk_set_name(&n->disk, state.self.name, why);
    if (wire_id_equal(&n->disk.cluster_id, &state.self.cluster))
        return 0;
    disk_id_text(&n->disk.cluster_id, ours);
    disk_id_text(&state.self.cluster, theirs);
    snprintf(why, DISK_WHY_BYTES,
             "%.200s belongs to cluster %s, but the certificate in %.200s to cluster %s. Check "
             "--data and --tls. To create certificates for this cluster: quoit cert authority "
             "--cluster %s, then quoit cert node %s HOST",
             n->disk.dir, ours, n->config.tls, theirs, ours, n->disk.name);
    return -ERR_WRONG_CLUSTER;
}

int certificate_check_ring(struct node *n, const struct wire_ring *ring, char why[DISK_WHY_BYTES])
{
    struct slice name = slice_str(n->disk.name); /* of a candidate, which is not in the ring */
    struct tls_state state;

    for (size_t i = 0; i < ring->n_members; i++)
        if (wire_id_equal(&ring->members[i].id, &n->disk.node_id))
            name = ring->members[i].name;
    tls_files_state(n->tls, &state);
    if (slice_equal(name, slice_str(state.self.name)))
        return disk_set_name(&n->disk, state.self.name, why);
    snprintf(
        why, DISK_WHY_BYTES,
        "%.200s is the directory of node %.*s, but the certificate in %.200s is that of node %s. "
        "Check --data and --tls. To create this node's certificate: quoit cert node %.*s HOST",
        n->disk.dir, (int)name.len, (const char *)name.data, n->config.tls, state.self.name,
        (int)name.len, (const char *)name.data);
    return -ERR_CONFIG;
}

void certificate_tell(struct node *n, const char *msg)
{
    struct tls_state state;

    tls_files_state(n->tls, &state);
    log_info(&n->log, msg, "tls=%s node=%s cluster=%s expires=%s", LOG_STR(n->config.tls),
             LOG_STR(state.self.name), LOG_ID(&state.self.cluster),
             LOG_DATE(state.self.expires_ms));
}

static void check_host(struct node *n, const char *whom, const char *host)
{
    if (!tls_files_names_host(n->tls, host))
        log_warn(&n->log,
                 "the certificate does not name this host, so whoever is given this address "
                 "refuses the node. Create one that does: quoit cert node NAME HOST...",
                 "for=%s host=%s tls=%s", whom, LOG_STR(host), LOG_STR(n->config.tls));
}

void certificate_check_hosts(struct node *n)
{
    check_host(n, "clients", n->client_address.host);
    /* The default peer address is on loopback, and nobody types it unless the clients' is too. */
    if (strcmp(n->peer_address.host, n->client_address.host) != 0 &&
        (n->config.given.peer_listen || n->config.peer_advertise.host[0]))
        check_host(n, "peers", n->peer_address.host);
}
