/* wire_sample_access: the samples of wire_sample.h that belong to users and rights. */
#include "tests/unit/proto/wire_sample.h"

#define SLICE(text)                                                                                \
    {                                                                                              \
        (const uint8_t *)(text), sizeof(text) - 1                                                  \
    }

static const struct slice names[] = {SLICE("monitor"), SLICE("shop")};
static const struct wire_grant grants[] = {{RIGHT_READ | RIGHT_WRITE, 7, SLICE("or\0der/")},
                                           {RIGHT_ADMIN | RIGHT_MONITOR, 0, {0}}};
static const struct wire_role roles[] = {{SLICE("empty"), NULL, 0}, {SLICE("shop"), grants, 2}};
static const struct wire_user users[] = {
    {SLICE("ann@desk"), names, 2, {ACCESS_PASSWORD_COST, "SECRET salt", "SECRET hash"}, 300},
    {.name = SLICE("bob")}};
static const struct wire_revoked revoked[] = {{{"a key"}, SLICE("user ann"), 1ull << 41},
                                              {{"b key"}, SLICE("node n2"), 0}};
static const struct wire_join_token tokens[] = {
    {"SECRET lock", SLICE("n4"), 1ull << 42, SLICE("SECRET\0parcel"), {"a machine"}}};

const struct wire_access *sample_access(void)
{
    static const uint64_t ids[] = {UINT64_MAX, 5};
    static const struct wire_access access = {.cursor_key = "SECRET cursor key",
                                              .users = users,
                                              .roles = roles,
                                              .revoked = revoked,
                                              .tokens = tokens,
                                              .n_users = 2,
                                              .n_roles = 2,
                                              .n_revoked = 2,
                                              .n_tokens = 1,
                                              .n_changes = 900,
                                              .change_ids = ids,
                                              .n_change_ids = 2};

    return &access;
}

static struct wire_access_request order_of(enum wire_access_order order)
{
    struct wire_access_request req = {.order = order};
    bool adds = order == ACCESS_USER_ADD;

    if (order >= ACCESS_USER_ADD && order <= ACCESS_USER_LIMIT)
        req.user.name = users[0].name;
    if (adds || order == ACCESS_USER_PASSWORD)
        req.user.password = users[0].password;
    if (adds || order == ACCESS_USER_GRANT || order == ACCESS_USER_REVOKE) {
        req.user.roles = names;
        req.user.n_roles = 2;
    }
    if (adds || order == ACCESS_USER_LIMIT)
        req.user.connections = users[0].connections;
    if (order >= ACCESS_ROLE_ADD && order <= ACCESS_ROLE_REVOKE)
        req.role = roles[order != ACCESS_ROLE_DROP];
    if (order == ACCESS_KEY_REVOKE)
        req.revoked = revoked[0];
    if (order == ACCESS_TOKEN_ADD || order == ACCESS_TOKEN_DROP)
        req.token.name = tokens[0].name;
    if (order == ACCESS_TOKEN_ADD) {
        memcpy(req.token.lock, tokens[0].lock, ACCESS_SECRET_BYTES);
        req.token.parcel = tokens[0].parcel;
    }
    return req;
}

void sample_access_requests(struct wire_request out[SAMPLE_ACCESS_REQUESTS])
{
    static struct wire_access_request orders[ACCESS_ORDER_LAST + 1];
    struct wire_request *more = &out[ACCESS_ORDER_LAST + 1];

    for (unsigned i = 0; i <= ACCESS_ORDER_LAST; i++) {
        orders[i] = order_of((enum wire_access_order)i);
        out[i].op = OP_ACCESS;
        out[i].u.access = &orders[i];
    }
    more[0].op = more[1].op = OP_LOGIN;
    more[0].u.login = (struct wire_login_request){users[0].name, SLICE("pass\0\xff phrase"),
                                                  SLICE("0123456789abcdef")};
    more[1].u.login = (struct wire_login_request){0};
    more[2].op = OP_JOIN;
    more[2].u.join = (struct wire_join_request){"a proof", {"a machine"}};
}

void sample_access_responses(struct wire_response out[SAMPLE_ACCESS_RESPONSES])
{
    out[0].type = out[1].type = RESULT_LOGIN;
    out[0].u.login = (struct wire_login_result){LOGIN_BY_PASSWORD, users[0].name, roles, 2};
    out[1].u.login = (struct wire_login_result){.by = LOGIN_BY_NOTHING};
    out[2].type = out[3].type = RESULT_ACCESS;
    out[2].u.access = (struct wire_access_result){77, sample_access(), SLICE("salts\0hashes")};
    out[3].u.access = (struct wire_access_result){.epoch = 78};
    out[4].type = RESULT_JOIN;
    out[4].u.join_parcel = tokens[0].parcel;
}
