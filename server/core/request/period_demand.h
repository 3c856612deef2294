/* period_demand: answers a write to a closed period of a time bucket.
 *
 * If the write may open its period (proto/wire/on_demand_periods.h), the worker asks for that
 * through the control thread (../rebalancer/rebalancer_demand.c), and answers NOT_YET. The client
 * retries, and each retry asks again, so nothing has to be remembered and any request may be lost.
 * Otherwise the write is refused with the reason. Private to server/core.
 */
#ifndef QUOIT_CORE_PERIOD_DEMAND_H
#define QUOIT_CORE_PERIOD_DEMAND_H

#include "server/core/seam/core.h"

/* Time within which a worker does not ask twice for one period. */
#define PERIOD_DEMAND_AGAIN_MS 50u

/* prefix: of the write's key. may_open: false if it stores no value there. Returns ERR_CLOCK;
 * or ERR_NOT_YET or ERR_REFUSED, with a sentence in text[LIMIT_ERROR_TEXT_BYTES]. */
int period_demand(struct worker *w, const struct bucket *bucket, struct slice prefix, bool may_open,
                  char *text, struct effects *out);

#endif
