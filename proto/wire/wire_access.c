/* wire_access: validates the ring's access control data: users, roles, revoked keys and join
 * tokens.
 *
 * Salts, hashes, locks and parcels are marked @secret in the schema, so no response carries them.
 * Only ACCESS_LIST_HASHES returns salts and hashes, in a separate field.
 *
 * What a node reads, whether stored or in a request, is validated strictly. What a client reads may
 * come from a later version, so only lengths and names are checked.
 */
#include "proto/wire/wire_pb.h"

static bool is_letter_or_digit(uint8_t c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
}

bool access_name_is_valid(struct slice name)
{
    if (name.len == 0 || name.len > LIMIT_NAME_BYTES || !is_letter_or_digit(name.data[0]))
        return false;
    for (size_t i = 1; i < name.len; i++) {
        uint8_t c = name.data[i];

        if (!is_letter_or_digit(c) && c != '-' && c != '_' && c != '.' && c != '@')
            return false;
    }
    return true;
}

void pb_read_grant(const Quoit__Grant *pb, struct pb_reader *r, struct wire_grant *ret)
{
    pb_read_grant_fields(pb, r, ret);
    pb_need(r, pb->prefix.len <= LIMIT_KEY_BYTES, WIRE_MALFORMED "a prefix is longer than any key");
    if (!r->secrets)
        return;
    pb_need(r, pb->rights && !(pb->rights & ~(uint32_t)RIGHTS_ALL),
            WIRE_MALFORMED "rights is not a sum of read (1), write (2), admin (4), monitor (8)");
    pb_need(r, pb->prefix.len == 0 || !(pb->rights & (RIGHT_ADMIN | RIGHT_MONITOR)),
            WIRE_MALFORMED "a prefix goes with read and write only");
    pb_need(r, !pb->bucket || !(pb->rights & RIGHT_MONITOR),
            WIRE_MALFORMED "monitor is a permission on the cluster, not on a bucket");
}

#define WRONG_ROLE_NAME WIRE_MALFORMED "a role's name " ACCESS_NAME_RULE

void pb_read_role(const Quoit__Role *pb, struct pb_reader *r, struct wire_role *ret)
{
    pb_need(r, access_name_is_valid(pb_slice(pb->name)), WRONG_ROLE_NAME);
    pb_need(r, pb->n_grants <= ACCESS_ROLE_GRANTS_MAX,
            WIRE_MALFORMED "a role has 32 grants at most");
    pb_read_role_fields(pb, r, ret);
}

void pb_read_password(const Quoit__Password *pb, struct pb_reader *r, struct wire_password *ret)
{
    if (r->secrets) {
        pb_need(r, pb->cost == ACCESS_PASSWORD_COST, WIRE_MALFORMED "a password's cost is not 14");
        pb_need(r, pb->salt.len == ACCESS_SALT_BYTES && pb->hash.len == ACCESS_SECRET_BYTES,
                WIRE_MALFORMED "a password has a salt of 16 bytes and a hash of 32");
    }
    pb_read_password_fields(pb, r, ret);
}

void pb_read_user(const Quoit__User *pb, struct pb_reader *r, struct wire_user *ret)
{
    pb_need(r, access_name_is_valid(pb_slice(pb->name)),
            WIRE_MALFORMED "a user's name " ACCESS_NAME_RULE);
    pb_need(r, pb->n_roles <= ACCESS_USER_ROLES_MAX, WIRE_MALFORMED "a user has 8 roles at most");
    for (size_t i = 0; !r->error && i < pb->n_roles; i++)
        pb_need(r, access_name_is_valid(pb_slice(pb->roles[i])), WRONG_ROLE_NAME);
    pb_read_user_fields(pb, r, ret);
}

void pb_read_revoked_key(const Quoit__RevokedKey *pb, struct pb_reader *r, struct wire_revoked *ret)
{
    pb_need(r, pb->key.len == FINGERPRINT_BYTES,
            WIRE_MALFORMED "a revoked key is a fingerprint of 32 bytes");
    pb_need(r, pb_is_text(pb->name, ACCESS_REVOKED_NAME_BYTES),
            WIRE_MALFORMED "a revoked key's name is not printable ASCII, 128 bytes at most");
    pb_read_revoked_key_fields(pb, r, ret);
}

void pb_read_join_token(const Quoit__JoinToken *pb, struct pb_reader *r,
                        struct wire_join_token *ret)
{
    pb_need(r, pb->name.len > 0 && pb_is_text(pb->name, LIMIT_NAME_BYTES),
            WIRE_MALFORMED "a token's name is not printable ASCII, 1 to 64 bytes");
    if (r->secrets) {
        pb_need(r, pb->lock.len == ACCESS_SECRET_BYTES && !access_secret_is_zero(pb->lock.data),
                WIRE_MALFORMED "a token's lock is a SHA-256 of 32 bytes");
        pb_need(r, pb->parcel.len > 0 && pb->parcel.len <= ACCESS_PARCEL_BYTES_MAX,
                WIRE_MALFORMED "a token's parcel has 1 to 16384 bytes");
    }
    pb_read_join_token_fields(pb, r, ret);
}

int wire_access_pack(const struct wire_access *access, struct buf *out)
{
    Quoit__Access pb;
    struct pb_writer w;

    pb_writer_init(&w, true);
    pb_write_access(access, &w, &pb);
    return pb_pack_bare(&pb.base, &w, out);
}

static bool is_in_order(const struct wire_access *a)
{
    for (size_t i = 1; i < a->n_users; i++)
        if (slice_compare(a->users[i - 1].name, a->users[i].name) >= 0)
            return false;
    for (size_t i = 1; i < a->n_roles; i++)
        if (slice_compare(a->roles[i - 1].name, a->roles[i].name) >= 0)
            return false;
    for (size_t i = 1; i < a->n_revoked; i++)
        if (memcmp(a->revoked[i - 1].key.b, a->revoked[i].key.b, FINGERPRINT_BYTES) >= 0)
            return false;
    return true;
}

/* The schema's bounds leave room for the built-in users and roles, which only a list has. */
int wire_access_unpack(struct slice bytes, struct arena *arena, struct wire_access *ret)
{
    const Quoit__Access empty = QUOIT__ACCESS__INIT, *pb = &empty;
    struct pb_reader r = {.arena = arena, .secrets = true};
    struct wire_access access = {0};

    if (bytes.len > ACCESS_BYTES_MAX)
        return -ERR_BAD_REQUEST;
    if (bytes.len > 0)
        pb = pb_unpack(&quoit__access__descriptor, bytes, &r);
    if (pb)
        pb_read_access(pb, &r, &access);
    pb_check(&r, !r.error && access.n_users <= ACCESS_USERS_MAX &&
                     access.n_roles <= ACCESS_ROLES_MAX && is_in_order(&access));
    if (!r.error)
        *ret = access;
    return r.error;
}
