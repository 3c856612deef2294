/* write_back: background read repair: write-backs that no client waits for. Private to server/core.
 * See write_back.c. */
#ifndef QUOIT_CORE_WRITE_BACK_H
#define QUOIT_CORE_WRITE_BACK_H

#include "server/core/seam/core.h"

/* Time after which the entry of an unanswered write-back is free again. */
#define WRITE_BACK_PATIENCE_MS 1000u

/* Sends the state of a get, which W slots hold, to the other slots, as far as the limits allow. */
void write_back_rest(struct worker *w, struct op *op, struct effects *out);
/* Frees the entry of the write-back that this reply answers. */
void write_back_recv(struct worker *w, const struct wire_peer *msg);

#endif
