/* dispatch: routes each message that another node sends on a control link to the module that
 * handles its type. Control thread. */
#ifndef QUOIT_EDGE_DISPATCH_H
#define QUOIT_EDGE_DISPATCH_H

#include "proto/wire/wire.h"

struct conn;
struct control;

/* node: the sender's handle, or DIRECTORY_NONE for a PEER_RING_ASK from a node that is neither
 * member nor candidate. A message of a type that control does not handle is dropped. */
void dispatch_message(struct control *c, struct conn *conn, uint32_t node,
                      const struct wire_peer *msg);

#endif
