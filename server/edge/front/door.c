/* door: who is on a connection. See door.h.
 *
 * A request costs two atomic loads and a comparison with the clock here. Users, revoked keys and
 * authorities are searched only after one of them has changed.
 */
#include "server/edge/front/door_impl.h"

#include "proto/tls/secret.h"
#include "server/edge/security/audit.h"
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

/* ---- the doorway --------------------------------------------------------------------------- */

void doorway_init(struct doorway *way, struct node *node)
{
    *way = (struct doorway){.node = node, .look = 1};
    buf_init(&way->prefixes);
}

void doorway_deinit(struct doorway *way)
{
    access_unref(way->access);
    gates_unref(way->gates);
    buf_deinit(&way->prefixes);
}

static void doorway_look(struct doorway *way)
{
    struct node *n = way->node;
    uint64_t tls_generation = n->tls ? tls_files_generation(n->tls) : 0;

    if (access_shelf_generation(&n->access) != way->access_generation) {
        access_unref(way->access);
        way->access = access_shelf_take(&n->access, &way->access_generation);
        way->look++;
    }
    if (tls_generation != way->tls_generation) {
        way->tls_generation = tls_generation;
        way->look++;
    }
}

/* ---- who it is ----------------------------------------------------------------------------- */

void door_init(struct door *d, struct doorway *way, struct conn *conn)
{
    *d = (struct door){.way = way, .conn = conn};
}

void door_leave(struct door *d, enum door_state state, enum door_fault fault)
{
    seats_leave(&d->way->node->seats, d->seat);
    d->seat = NULL;
    d->user = NULL;
    d->state = state;
    d->fault = fault;
}

void door_deinit(struct door *d)
{
    door_leave(d, DOOR_NOBODY, DOOR_NO_LOGIN);
    free(d->bills);
}

/* At the first frame: by then a connection with TLS has completed its handshake. */
static void door_begin(struct door *d)
{
    const struct identity *other = d->conn->other;

    if (!other) {
        bool is_taken = !d->way->node->tls || d->conn->plain_until_ms;

        d->state = is_taken ? DOOR_FREE : DOOR_NOBODY;
        d->fault = is_taken ? DOOR_NO_FAULT : DOOR_NO_LOGIN;
    } else if (other->kind == IDENTITY_USER) {
        d->state = DOOR_CERTIFICATE;
        snprintf(d->name, sizeof(d->name), "%s", other->name);
    } else {
        d->state = DOOR_NOBODY;
        d->fault = other->kind == IDENTITY_NODE    ? DOOR_NODE_CERTIFICATE
                   : other->kind == IDENTITY_OTHER ? DOOR_OTHER_CERTIFICATE
                                                   : DOOR_NO_LOGIN;
    }
}

static bool has_certificate(const struct door *d)
{
    return d->conn->other && d->conn->other->kind != IDENTITY_NONE;
}

static void find_user(struct door *d)
{
    const struct access_user *user = access_find_user(d->way->access, slice_str(d->name));

    if (d->state == DOOR_PASSWORD &&
        (!user || !user->wire->password.cost ||
         !secret_equal(user->wire->password.hash, d->hash, sizeof(d->hash)))) {
        door_leave(d, DOOR_NOBODY, DOOR_OLD_PASSWORD);
    } else if (!user && access_wire(d->way->access)->is_excerpt) {
        door_leave(d, DOOR_CERTIFICATE, DOOR_NO_FAULT);
    } else if (!user) { /* the user may be added later */
        door_leave(d, DOOR_CERTIFICATE, DOOR_UNKNOWN_USER);
    } else {
        d->user = user;
        d->fault = DOOR_NO_FAULT;
    }
}

void door_look(struct door *d)
{
    struct doorway *way = d->way;
    const struct identity *other = d->conn->other;

    doorway_look(way);
    if (d->state == DOOR_NEW)
        door_begin(d);
    if (has_certificate(d) && loop_wall_ms(d->conn->loop) >= other->expires_ms)
        door_leave(d, DOOR_NOBODY, DOOR_EXPIRED);
    if (d->look == way->look || !way->access)
        return;
    d->look = way->look;
    if (has_certificate(d) && access_is_revoked(way->access, &other->key))
        door_leave(d, DOOR_NOBODY, DOOR_REVOKED);
    else if (has_certificate(d) && !conn_is_trusted(d->conn, way->node->tls))
        door_leave(d, DOOR_NOBODY, DOOR_DISTRUSTED);
    else if (d->state == DOOR_CERTIFICATE || d->state == DOOR_PASSWORD)
        find_user(d);
}

bool door_is_in(const struct door *d)
{
    return d->state == DOOR_FREE || d->seat != NULL;
}

void door_asker(const struct door *d, struct asker *ret)
{
    char text[ADDRESS_TEXT_BYTES] = "gone";

    if (d->conn->remote.ss_family != AF_UNSPEC)
        address_sockaddr_text(&d->conn->remote, text);
    snprintf(ret->from, sizeof(ret->from), "%.*s", (int)sizeof(ret->from) - 1, text);
    snprintf(ret->user, sizeof(ret->user), "%s", d->seat ? d->name : "");
    ret->proof = (struct access_proof){.is_password = d->state == DOOR_PASSWORD};
    memcpy(ret->proof.hash, d->hash, sizeof(d->hash));
    if (has_certificate(d))
        ret->proof.key = d->conn->other->key;
}

/* ---- letting in, and refusing -------------------------------------------------------------- */

int door_refuse(struct door *d, int error, const char *fmt, ...)
{
    va_list args;

    va_start(args, fmt);
    vsnprintf(d->way->why, sizeof(d->way->why), fmt, args);
    va_end(args);
    return -error;
}

/* The name that a password or a certificate has proved, even one that is no longer accepted. */
static const char *proven_name(const struct door *d)
{
    const struct identity *other = d->conn->other;

    if (d->state == DOOR_PASSWORD || d->fault == DOOR_OLD_PASSWORD)
        return d->name;
    return other && other->kind == IDENTITY_USER ? other->name : "";
}

static void audit(const struct door *d, struct audit_entry entry)
{
    struct asker asker;

    door_asker(d, &asker);
    entry.who = slice_str(proven_name(d));
    entry.from = asker.from;
    audit_write(d->way->node->audit, &entry);
}

int door_audit_refusal(const struct door *d, const struct need *need, int rc)
{
    audit(d, (struct audit_entry){.kind = AUDIT_REFUSAL,
                                  .what = need->what,
                                  .key = need->key,
                                  .bucket = need->bucket,
                                  .outcome = err_name(rc),
                                  .why = d->way->why});
    return rc;
}

static const char *const fault_texts[] = {
    [DOOR_NO_LOGIN] = "not logged in: use a user's certificate (`quoit cert user NAME` creates "
                      "one), or give --user and a password",
    [DOOR_WRONG_PASSWORD] = "the name or the password is wrong; an administrator can set a new one "
                            "with `quoit admin user password NAME`",
    [DOOR_OLD_PASSWORD] = "the user was dropped, or its password was changed: log in again",
    [DOOR_NODE_CERTIFICATE] = "this is a node's certificate, and a node is not a user: use a "
                              "user's certificate (`quoit cert user NAME` creates one)",
    [DOOR_OTHER_CERTIFICATE] = "this certificate names no user: it needs the one URI "
                               "quoit://user/NAME among its subject alternative names",
    [DOOR_EXPIRED] = "the certificate of this connection has expired: renew it with `quoit cert "
                     "user NAME`, and connect again",
    [DOOR_REVOKED] = "this certificate was revoked: get a new one with `quoit cert user NAME`",
    [DOOR_DISTRUSTED] = "the node no longer trusts the CA of this certificate: get a new one with "
                        "`quoit cert user NAME`, and connect again"};

static uint32_t connections_max(const struct door *d)
{
    const struct node *n = d->way->node;

    if (d->user->wire->connections)
        return d->user->wire->connections;
    if (strcmp(d->name, ACCESS_ROOT) == 0)
        return UINT32_MAX;
    return n->config.user_connections_max ? n->config.user_connections_max
                                          : n->clients_max - n->clients_max / DOOR_KEPT_SHARE;
}

static int take_seat(struct door *d)
{
    uint32_t limit = connections_max(d);
    int rc = seats_take(&d->way->node->seats, d->name, limit, &d->seat);

    if (rc == -ERR_TOO_MANY_CONNECTIONS)
        return door_refuse(d, -rc,
                           "user %s has reached its limit of %u connections to this node: close "
                           "some, or raise it with `quoit admin user limit`",
                           d->name, limit);
    if (rc < 0)
        return door_refuse(d, -rc, "%s", err_text(rc));
    audit(d, (struct audit_entry){.kind = AUDIT_LOGIN,
                                  .what = d->state == DOOR_PASSWORD ? "login by password"
                                                                    : "login by certificate",
                                  .outcome = "ok"});
    return 0;
}

static void note_certificate(struct door *d)
{
    const struct conn *c = d->conn;

    if (!c->other || c->other->kind != IDENTITY_USER || loop_now_ms(c->loop) < d->note_ms)
        return;
    d->note_ms = loop_now_ms(c->loop) + USER_EXPIRY_NOTE_MS;
    user_expiry_note(&d->way->node->user_expiry, c->other, loop_wall_ms(c->loop));
}

int door_enter(struct door *d)
{
    if (d->user)
        note_certificate(d);
    if (d->user)
        return d->seat ? 0 : take_seat(d);
    if (d->fault == DOOR_NO_FAULT) /* its user could not be looked up */
        return door_refuse(d, ERR_NOT_READY, "%s", err_text(ERR_NOT_READY));
    if (d->fault == DOOR_UNKNOWN_USER)
        return door_refuse(d, ERR_LOGIN,
                           "the certificate is valid, but there is no user %s: an administrator "
                           "adds one with `quoit admin user add NAME --role ROLE`",
                           d->name);
    return door_refuse(d, ERR_LOGIN, "%s", fault_texts[d->fault]);
}
