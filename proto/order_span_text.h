/* order_span_text: formats an interval of order keys (order_key.h) for tables and messages. Pure.
 *
 *     range   .. g      g .. n      t ..      all keys      "van d" .. "van e"
 *     list    eu        eu 2/4      .. eu     after eu .. us
 *     hash    3/64
 *
 * The upper bound is exclusive. "2/4" is the second of four equal parts of the hash space. A bound
 * that is not a single plain word is quoted.
 */
#ifndef QUOIT_PROTO_ORDER_SPAN_TEXT_H
#define QUOIT_PROTO_ORDER_SPAN_TEXT_H

#include "proto/order_key.h"

#define ORDER_SPAN_TEXT_BYTES                                                                      \
    (2u * LIMIT_KEY_BYTES + 64u) /* two bounds, and the words around them */

/* An empty `high` is the end of the bucket. The result lies in `out`, and has the bytes of the
 * bounds as they are: escape it before it is shown. */
struct slice order_span_text(enum scheme scheme, struct slice low, struct slice high,
                             uint8_t out[ORDER_SPAN_TEXT_BYTES]);

#endif
