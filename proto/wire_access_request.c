/* wire_access_request: the requests login, access and join.
 *
 * An order must not be carried out otherwise than it was meant. So a field that its order does not
 * take is a BAD_REQUEST, and an unknown order or field, which a newer client may send to narrow a
 * grant, is UNSUPPORTED. No text of an error repeats anything of the request.
 */
#include "proto/wire_access_pb.h"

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

/* ---- packing ------------------------------------------------------------------------------- */

/* Writes the one part of the request that its order takes. */
static int write_order(const struct wire_access_request *from, struct arena *arena,
                       Quoit__AccessRequest *ret)
{
    unsigned needs = from->order <= ACCESS_ORDER_LAST ? fields_of[from->order].needs : 0;

    ret->order = (Quoit__AccessOrder)from->order;
    ret->user = needs & HAS_USER ? pb_write_user(&from->user, arena) : NULL;
    ret->role = needs & HAS_ROLE ? pb_write_role(&from->role, arena) : NULL;
    ret->revoked = needs & HAS_REVOKED ? pb_write_revoked(&from->revoked, arena) : NULL;
    ret->token = needs & HAS_TOKEN ? pb_write_token(&from->token, arena) : NULL;
    if (ret->user)
        pb_add_user_secrets(&from->user, ret->user);
    if (ret->token)
        pb_add_token_secrets(&from->token, ret->token);
    return !needs || ret->user || ret->role || ret->revoked || ret->token ? 0 : -ERR_NO_MEMORY;
}

int pb_pack_access_request(const struct wire_request *req, Quoit__Request envelope, struct buf *out)
{
    Quoit__LoginRequest login = QUOIT__LOGIN_REQUEST__INIT;
    Quoit__AccessRequest access = QUOIT__ACCESS_REQUEST__INIT;
    Quoit__JoinRequest join = QUOIT__JOIN_REQUEST__INIT;
    struct arena arena;
    int r = 0;

    arena_init(&arena, PB_ACCESS_BUDGET);
    if (req->op == OP_LOGIN) {
        login.user = pb_bytes(req->u.login.user);
        login.password = pb_bytes(req->u.login.password);
        envelope.op_case = QUOIT__REQUEST__OP_LOGIN;
        envelope.login = &login;
    } else if (req->op == OP_JOIN) {
        join.proof = pb_bytes(slice_of(req->u.join.proof, ACCESS_SECRET_BYTES));
        join.by = pb_id(&req->u.join.by);
        envelope.op_case = QUOIT__REQUEST__OP_JOIN;
        envelope.join = &join;
    } else {
        r = req->u.access ? write_order(req->u.access, &arena, &access) : -ERR_BAD_REQUEST;
        envelope.op_case = QUOIT__REQUEST__OP_ACCESS;
        envelope.access = &access;
    }
    if (r == 0)
        r = pb_pack_frame(&envelope.base, out);
    arena_deinit(&arena);
    return r;
}

/* ---- unpacking ----------------------------------------------------------------------------- */

int pb_read_login_request(const Quoit__LoginRequest *pb, struct wire_request *ret)
{
    ret->op = OP_LOGIN;
    if (pb->password.len > ACCESS_PASSWORD_BYTES_MAX)
        ret->wrong = WIRE_MALFORMED "a password has 1024 bytes at most";
    else if ((pb->user.len > 0 || pb->password.len > 0) &&
             !access_name_is_valid(pb_slice(pb->user)))
        ret->wrong = WIRE_MALFORMED "a user's name " ACCESS_NAME_RULE;
    else
        ret->u.login = (struct wire_login_request){pb_slice(pb->user), pb_slice(pb->password)};
    return pb_access_code(ret->wrong);
}

int pb_read_join_request(const Quoit__JoinRequest *pb, struct wire_request *ret)
{
    ret->op = OP_JOIN;
    if (!pb_read_exactly(pb->proof, ACCESS_SECRET_BYTES, ret->u.join.proof))
        ret->wrong = WIRE_MALFORMED "proof is not 32 bytes";
    else if (pb_read_id(pb->by, &ret->u.join.by) < 0 || wire_id_is_zero(&ret->u.join.by))
        ret->wrong = WIRE_MALFORMED "by is not 16 bytes, or is zero";
    return pb_access_code(ret->wrong);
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

static const char *read_order(const Quoit__AccessRequest *pb, struct arena *arena,
                              struct wire_access_request *ret)
{
    unsigned needs = fields_of[ret->order].needs, has = fields_in(pb);
    const char *wrong = NULL;

    if (has & ~(needs | fields_of[ret->order].allows))
        return WIRE_MALFORMED "it has a field that its order does not take";
    if (needs & HAS_USER)
        wrong = pb_read_user(pb->user, PB_BY_NODE, arena, &ret->user);
    else if (needs & HAS_ROLE)
        wrong = pb_read_role(pb->role, PB_BY_NODE, arena, &ret->role);
    else if (needs & HAS_REVOKED)
        wrong = pb_read_revoked(pb->revoked, &ret->revoked);
    else if (needs & HAS_TOKEN)
        wrong = pb_read_token(pb->token, &ret->token);
    if (!wrong && needs & HAS_TOKEN_SECRETS)
        wrong = pb_read_token_secrets(pb->token, &ret->token);
    if (!wrong && needs & ~has)
        wrong = WIRE_MALFORMED "it names nothing to grant or to revoke";
    return wrong;
}

int pb_read_access_request(const Quoit__AccessRequest *pb, struct arena *arena,
                           struct wire_request *ret)
{
    struct wire_access_request *order = arena_alloc(arena, sizeof(*order));
    const char *wrong;

    ret->op = OP_ACCESS;
    if (!order)
        return -ERR_NO_MEMORY;
    memset(order, 0, sizeof(*order));
    ret->u.access = order;
    if ((unsigned int)pb->order > ACCESS_ORDER_LAST || has_unknown_field(pb))
        return -ERR_UNSUPPORTED;
    order->order = (enum wire_access_order)pb->order;
    wrong = read_order(pb, arena, order);
    if (wrong != pb_access_no_memory)
        ret->wrong = wrong;
    return pb_access_code(wrong);
}
