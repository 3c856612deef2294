/* link_cert_check: checks the certificates of links between nodes, for both workers and the control
 * thread. Each function runs on the thread of its connection. See link_cert_check.c. */
#ifndef QUOIT_EDGE_LINK_CERT_CHECK_H
#define QUOIT_EDGE_LINK_CERT_CHECK_H

#include "server/core/membership/join_rules.h"
#include "server/edge/loop/conn.h"
#include "server/edge/process/node.h"

/* Pause between two looks for changed keys and authorities. With the time that a changed file takes
 * to be read, a link ends within a second. */
#define LINK_GUARD_MS 250u

/* Ends the open links of one loop whose certificates no longer hold. */
struct link_guard {
    struct loop *loop;
    struct node *node;
    uv_timer_t timer;
    uint64_t access_generation, tls_generation; /* at the last look */
    struct link_guard_told {
        uint32_t hash;
        uint64_t until_ms;
    } told[LOG_REPEATS_MAX]; /* see link_guard_is_due */
};

/* Does nothing on a node without TLS. The timer is closed with the loop. */
void link_guard_start(struct link_guard *g, struct loop *l, struct node *n);
/* Closes the link with -ERR_TLS if its key is revoked, or its authority no longer trusted. */
void link_guard_look(struct node *n, struct conn *conn);

struct conn_policy link_guard_policy(const struct node *n);
/* As conn_dial_node, under this node's policy. host: of an address that a person typed, which the
 * certificate must name; NULL for an address from the ring or from gossip. */
int link_guard_dial(const struct node *n, struct conn *conn, struct loop *l,
                    const struct conn_handler *handler, const struct sockaddr *to, const char *host,
                    uint32_t timeout_ms);

/* Checks a HELLO or HELLO_REPLY against the link's certificate; with msg NULL, that certificate
 * alone. candidate: see join_rules_check_certificate. Returns 0, as for any hello in plain text;
 * else ERR_DENIED (a revoked key) or ERR_TLS, with a sentence. A reply that refuses this node for
 * one of these two reasons gets a sentence as well. */
int link_guard_check(struct node *n, const struct join_rules_self *self, const struct conn *conn,
                     const struct wire_peer *msg, struct slice candidate, char why[TLS_WHY_BYTES]);

/* Audits a refusal, and returns the other side's address for the caller's log. */
void link_guard_audit(struct node *n, const struct conn *conn, const char *why,
                      char ret_address[ADDRESS_TEXT_BYTES]);
/* A node is dialled again and again, so its sentence is told only when it changes. *told: a hash of
 * the last one; 0: none. */
bool link_guard_is_news(uint32_t *told, const char *why);
/* For callers, which are not known: true once per LOG_WINDOW_MS for each sentence. Else one node
 * that dials again and again would use up the log's lines, and hide the others. */
bool link_guard_is_due(struct link_guard *g, uint64_t now_ms, const char *why);

#endif
