/* conn_impl: what conn.c and conn_large.c share. Private to them. */
#ifndef QUOIT_EDGE_CONN_IMPL_H
#define QUOIT_EDGE_CONN_IMPL_H

#include "server/edge/loop/conn.h"

/* ---- conn.c */

/* Call after each frame: puts c on hold if its turn is over. */
void conn_turn_check(struct conn *c);
/* Frees c->in. */
void conn_in_drop(struct conn *c);

/* ---- conn_large.c */

/* The incomplete frame at the front of `rest` will have `want` bytes in all. Returns true if its
 * bytes have moved into a buffer of its own, or are refused. */
bool conn_large_begin(struct conn *c, struct slice rest, size_t want);
/* n more bytes of the large frame have arrived. */
void conn_large_received(struct conn *c, size_t n);
/* Frees the large frame's buffer, if any, and passes its room on to waiting connections. */
void conn_large_drop(struct conn *c);
/* Call while c waits for room: refuses its frame if on_crowded decides so. */
void conn_large_crowded(struct conn *c, uint64_t now_ms);

#endif
