/* watch_history: for a consumer that applies events long before it stores a resume token, as the
 * mirror does. libquoit does not export it.
 *
 * A token from before a snapshot stays valid when the cluster is put back to it, although the
 * consumer may have applied later events. So before it applies one, the consumer gives its
 * stored token the watch's history (server/core/membership/token_history.h), if that has a new id.
 */
#ifndef QUOIT_CLIENT_WATCH_HISTORY_H
#define QUOIT_CLIENT_WATCH_HISTORY_H

#include "proto/api/quoit.h"

/* Changes when certain nodes restart. 0: the watch has no history yet. */
uint64_t watch_history_id(const struct quoit_watch *w);
/* An earlier token of this watch with its present history; NULL: no memory. It is valid as long as
 * a result of quoit_watch_token. */
const char *watch_renew_token(struct quoit_watch *w, const char *token);

#endif
