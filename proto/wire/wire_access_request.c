/* wire_access_request: validates the login, access and join requests.
 *
 * A request must never be executed differently from how it was meant. So a field that its action
 * does not take is a BAD_REQUEST, and an unknown action or field, which a newer client may send to
 * narrow a grant, is UNSUPPORTED. Error messages never echo any part of the request.
 */
#include "proto/wire/wire_pb.h"

enum field {
    HAS_USER = 1,
    HAS_ROLES = 2,
    HAS_PASSWORD = 4,
    HAS_CONNECTIONS = 8,
    HAS_ROLE = 16,
    HAS_GRANTS = 32,
    HAS_REVOKED = 64,
    HAS_TOKEN = 128,
    HAS_TOKEN_SECRETS = 256,
    HAS_TOKEN_STATE = 512 /* expires_ms and used_by, which no order takes */
};

static const struct {
    unsigned needs, allows; /* enum field */
} fields_of[ACCESS_ORDER_LAST + 1] = {
    [ACCESS_USER_ADD] = {HAS_USER, HAS_ROLES | HAS_PASSWORD | HAS_CONNECTIONS},
    [ACCESS_USER_DROP] = {HAS_USER, 0},
    [ACCESS_USER_PASSWORD] = {HAS_USER, HAS_PASSWORD},
    [ACCESS_USER_GRANT] = {HAS_USER | HAS_ROLES, 0},
    [ACCESS_USER_REVOKE] = {HAS_USER | HAS_ROLES, 0},
    [ACCESS_USER_LIMIT] = {HAS_USER, HAS_CONNECTIONS},
    [ACCESS_ROLE_ADD] = {HAS_ROLE, HAS_GRANTS},
    [ACCESS_ROLE_DROP] = {HAS_ROLE, 0},
    [ACCESS_ROLE_GRANT] = {HAS_ROLE | HAS_GRANTS, 0},
    [ACCESS_ROLE_REVOKE] = {HAS_ROLE | HAS_GRANTS, 0},
    [ACCESS_KEY_REVOKE] = {HAS_REVOKED, 0},
    [ACCESS_TOKEN_ADD] = {HAS_TOKEN | HAS_TOKEN_SECRETS, 0},
    [ACCESS_TOKEN_DROP] = {HAS_TOKEN, 0},
};

void pb_read_login_request(const Quoit__LoginRequest *pb, struct pb_reader *r,
                           struct wire_login_request *ret)
{
    pb_need(r, pb->password.len <= ACCESS_PASSWORD_BYTES_MAX,
            WIRE_MALFORMED "a password has 1024 bytes at most");
    pb_need(r, (!pb->user.len && !pb->password.len) || access_name_is_valid(pb_slice(pb->user)),
            WIRE_MALFORMED "a user's name " ACCESS_NAME_RULE);
    pb_need(r, pb->forwarded_for.len == 0 || pb->forwarded_for.len == 16,
            WIRE_MALFORMED "forwarded_for is not 16 bytes");
    if (!r->error) /* a name that is not valid may be a password, and must reach no log */
        pb_read_login_request_fields(pb, r, ret);
}

void pb_read_join_request(const Quoit__JoinRequest *pb, struct pb_reader *r,
                          struct wire_join_request *ret)
{
    pb_need(r, pb->proof.len == ACCESS_SECRET_BYTES, WIRE_MALFORMED "proof is not 32 bytes");
    pb_need(r, pb_take_array(pb->by, &ret->by, WIRE_ID_BYTES) && !wire_id_is_zero(&ret->by),
            WIRE_MALFORMED "by is not 16 bytes, or is zero");
    pb_read_join_request_fields(pb, r, ret);
}

/* Sends only the part that the order takes. */
void pb_write_access_request(const struct wire_access_request *from, struct pb_writer *w,
                             Quoit__AccessRequest *ret)
{
    unsigned needs = from->order <= ACCESS_ORDER_LAST ? fields_of[from->order].needs : 0;

    pb_write_access_request_fields(from, w, ret);
    ret->user = needs & HAS_USER ? pb_new(w, sizeof(*ret->user)) : NULL;
    if (ret->user)
        pb_write_user(&from->user, w, ret->user);
    ret->role = needs & HAS_ROLE ? pb_new(w, sizeof(*ret->role)) : NULL;
    if (ret->role)
        pb_write_role(&from->role, w, ret->role);
    ret->revoked = needs & HAS_REVOKED ? pb_new(w, sizeof(*ret->revoked)) : NULL;
    if (ret->revoked)
        pb_write_revoked_key(&from->revoked, w, ret->revoked);
    ret->token = needs & HAS_TOKEN ? pb_new(w, sizeof(*ret->token)) : NULL;
    if (ret->token)
        pb_write_join_token(&from->token, w, ret->token);
}

static bool has_unknown_field(const Quoit__AccessRequest *pb)
{
    unsigned n = pb->base.n_unknown_fields;

    n += pb->user ? pb->user->base.n_unknown_fields : 0;
    n += pb->user && pb->user->password ? pb->user->password->base.n_unknown_fields : 0;
    n += pb->role ? pb->role->base.n_unknown_fields : 0;
    for (size_t i = 0; pb->role && i < pb->role->n_grants; i++)
        n += pb->role->grants[i]->base.n_unknown_fields;
    n += pb->revoked ? pb->revoked->base.n_unknown_fields : 0;
    n += pb->token ? pb->token->base.n_unknown_fields : 0;
    return n > 0;
}

static unsigned fields_in(const Quoit__AccessRequest *pb)
{
    const Quoit__User *user = pb->user;
    const Quoit__JoinToken *token = pb->token;
    unsigned has = pb->revoked ? HAS_REVOKED : 0;

    if (user)
        has |= HAS_USER | (user->n_roles ? HAS_ROLES : 0u) | (user->password ? HAS_PASSWORD : 0u) |
               (user->connections ? HAS_CONNECTIONS : 0u);
    if (pb->role)
        has |= HAS_ROLE | (pb->role->n_grants ? HAS_GRANTS : 0u);
    if (token)
        has |= HAS_TOKEN | (token->lock.len || token->parcel.len ? HAS_TOKEN_SECRETS : 0u) |
               (token->expires_ms || token->used_by.len ? HAS_TOKEN_STATE : 0u);
    return has;
}

/* A part that is missing reads as an empty one, which is refused for its name or key. */
void pb_read_access_request(const Quoit__AccessRequest *pb, struct pb_reader *r,
                            struct wire_access_request *ret)
{
    unsigned needs, has = fields_in(pb);

    pb_fail(r, has_unknown_field(pb) ? -ERR_UNSUPPORTED : 0);
    pb_read_access_request_fields(pb, r, ret);
    needs = fields_of[ret->order].needs;
    pb_need(r, !(has & ~(needs | fields_of[ret->order].allows)),
            WIRE_MALFORMED "it has a field that its action does not take");
    if (needs & HAS_USER)
        pb_read_user(pb->user ? pb->user : &(Quoit__User)QUOIT__USER__INIT, r, &ret->user);
    if (needs & HAS_ROLE)
        pb_read_role(pb->role ? pb->role : &(Quoit__Role)QUOIT__ROLE__INIT, r, &ret->role);
    if (needs & HAS_REVOKED)
        pb_read_revoked_key(pb->revoked ? pb->revoked
                                        : &(Quoit__RevokedKey)QUOIT__REVOKED_KEY__INIT,
                            r, &ret->revoked);
    if (needs & HAS_TOKEN) {
        r->secrets = needs & HAS_TOKEN_SECRETS;
        pb_read_join_token(pb->token ? pb->token : &(Quoit__JoinToken)QUOIT__JOIN_TOKEN__INIT, r,
                           &ret->token);
    }
    pb_need(r, !(needs & ~has), WIRE_MALFORMED "it names nothing to grant or to revoke");
}
