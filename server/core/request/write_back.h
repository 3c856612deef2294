/* write_back: write-backs that no client waits for. Private to server/core. See write_back.c. */
#ifndef QUOIT_CORE_WRITE_BACK_H
#define QUOIT_CORE_WRITE_BACK_H

#include "server/core/seam/core.h"

/* How long the place of a write-back that is not answered stays taken. */
#define WRITE_BACK_PATIENCE_MS 1000u

/* Sends the state of a get that has W holders to the other slots, as far as there is room. */
void write_back_rest(struct worker *w, struct op *op, struct effects *out);
/* The reply to a write-back has come: its place is free again. */
void write_back_recv(struct worker *w, const struct wire_peer *msg);

#endif
