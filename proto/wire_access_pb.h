/* wire_access_pb: users, roles and their messages to and from generated code. Private to proto/,
 * like wire_pb.h. Packing borrows the caller's bytes and takes generated structs from an arena. */
#ifndef QUOIT_PROTO_WIRE_ACCESS_PB_H
#define QUOIT_PROTO_WIRE_ACCESS_PB_H

#include "proto/wire_pb.h"

/* Arena budget for packing: the generated structs of the largest value take about 1 MiB. */
#define PB_ACCESS_BUDGET (4u << 20)

enum pb_reader {
    PB_BY_NODE,  /* secrets are required, and unknown rights and costs are refused */
    PB_BY_CLIENT /* secrets are not read */
};

/* wire_access.c. Each returns NULL if the arena is used up. None writes a secret. */
Quoit__Role *pb_write_role(const struct wire_role *role, struct arena *arena);
Quoit__User *pb_write_user(const struct wire_user *user, struct arena *arena);
Quoit__RevokedKey *pb_write_revoked(const struct wire_revoked *revoked, struct arena *arena);
Quoit__JoinToken *pb_write_token(const struct wire_join_token *token, struct arena *arena);
void pb_add_user_secrets(const struct wire_user *user, Quoit__User *pb);
void pb_add_token_secrets(const struct wire_join_token *token, Quoit__JoinToken *pb);

/* Each accepts pb NULL, and returns NULL, the text for a BAD_REQUEST, or pb_access_no_memory. */
extern const char pb_access_no_memory[];
const char *pb_read_role(const Quoit__Role *pb, enum pb_reader reader, struct arena *arena,
                         struct wire_role *ret);
const char *pb_read_user(const Quoit__User *pb, enum pb_reader reader, struct arena *arena,
                         struct wire_user *ret);
const char *pb_read_revoked(const Quoit__RevokedKey *pb, struct wire_revoked *ret);
const char *pb_read_token(const Quoit__JoinToken *pb, struct wire_join_token *ret);
/* Adds lock and parcel to a token that has been read. */
const char *pb_read_token_secrets(const Quoit__JoinToken *pb, struct wire_join_token *ret);

static inline int pb_access_code(const char *wrong)
{
    return !wrong ? 0 : wrong == pb_access_no_memory ? -ERR_NO_MEMORY : -ERR_BAD_REQUEST;
}

/* Copies b if it has this length. */
bool pb_read_exactly(ProtobufCBinaryData b, size_t len, uint8_t *ret);

/* Results. 0, -ERR_NO_MEMORY, -ERR_BAD_REQUEST. */
int pb_write_access_result(const struct wire_access_result *from, struct arena *arena,
                           Quoit__AccessResult *ret);
int pb_write_login_result(const struct wire_login_result *from, struct arena *arena,
                          Quoit__LoginResult *ret);
int pb_read_access_result(const Quoit__AccessResult *pb, struct arena *arena,
                          struct wire_access_result *ret);
int pb_read_login_result(const Quoit__LoginResult *pb, struct arena *arena,
                         struct wire_login_result *ret);

/* wire_access_request.c. Packs a LOGIN, ACCESS or JOIN into the envelope, and that into a frame.
 * Results as for wire_request_pack and wire_request_unpack. */
int pb_pack_access_request(const struct wire_request *req, Quoit__Request envelope,
                           struct buf *out);
int pb_read_login_request(const Quoit__LoginRequest *pb, struct wire_request *ret);
int pb_read_access_request(const Quoit__AccessRequest *pb, struct arena *arena,
                           struct wire_request *ret);
int pb_read_join_request(const Quoit__JoinRequest *pb, struct wire_request *ret);

#endif
