/* spread: single requests for a spread key: a hot key that is stored under several derived keys
 * (quoit_api/spread.h).
 *
 * Such a request is rewritten into one for a derived key, or into a transaction over all of them,
 * before the session sees it. So its retries keep the same key, and follow the usual rules.
 */
#ifndef QUOIT_CLIENT_SPREAD_H
#define QUOIT_CLIENT_SPREAD_H

#include "client/library/handle.h"

#define SPREAD_FLAG QUOIT_SPREAD(0)
#define SPREAD_ONLY_SINGLE                                                                         \
    "QUOIT_SPREAD is only for a single get, put, del or update; a query has the field `spread`"

/* handle_submit for options with SPREAD_FLAG. */
int spread_submit(struct quoit *q, struct session_request *req, const struct quoit_options *o,
                  quoit_callback callback, void *ctx);
/* Completes the result of a counter's request, whose `told` is q->sum. A failure is filled in
 * already. */
void spread_tell(struct quoit *q, const struct session_done *done, struct quoit_result *out);

#endif
