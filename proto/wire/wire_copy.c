/* wire_copy: the parts of a deep copy that cannot be generated from a schema. */
#include "proto/wire/wire_copy.h"

void wire_request_copy(struct deep_copy *c, struct wire_request *req)
{
    wire_request_copy_fields(c, req);
    if (req->op == OP_TXN)
        deep_copy_slice(c, &req->u.txn.commands);
    if (req->op != OP_SCAN)
        return;
    deep_copy_slice(c, &req->u.scan.after_key);
    deep_copy_slice(c, &req->u.scan.after_sort);
    deep_copy_slice(c, &req->u.scan.only);
}

static inline void copy_key(struct deep_copy *c, struct key *key)
{
    deep_copy_slice(c, &key->partition);
    deep_copy_slice(c, &key->sort);
}

void wire_peer_copy(struct deep_copy *c, struct wire_peer *msg)
{
    switch (msg->type) {
    case PEER_GET:
        copy_key(c, &msg->u.get.key);
        break;
    case PEER_GET_REPLY:
        deep_copy_slice(c, &msg->u.get_reply.state.value);
        break;
    case PEER_PUT:
        copy_key(c, &msg->u.put.key);
        deep_copy_slice(c, &msg->u.put.state.value);
        break;
    case PEER_PUT_REPLY:
        break;
    case PEER_LEAD:
        copy_key(c, &msg->u.lead.key);
        deep_copy_slice(c, &msg->u.lead.value);
        deep_copy_slice(c, &msg->u.lead.update.if_value);
        break;
    case PEER_LEAD_REPLY:
        deep_copy_slice(c, &msg->u.lead_reply.error.text);
        deep_copy_slice(c, &msg->u.lead_reply.result.value);
        break;
    default:
        wire_peer_copy_fields(c, msg);
    }
}

struct blob *wire_peer_keep(struct wire_peer *msg)
{
    struct deep_copy copier = {0};
    struct blob *bytes;

    wire_peer_copy(&copier, msg);
    bytes = blob_new(copier.len);
    if (bytes)
        wire_peer_copy(&(struct deep_copy){.at = bytes->data}, msg);
    return bytes;
}
