/* overview: the first view: problems, the current job, charts, nodes, and hot keys with their
 * causes.
 *
 * Messages get their lines first, up to a share of the screen. Charts, nodes and keys divide the
 * rest. If not all nodes fit, unhealthy ones come first, and the others follow by request rate.
 */
#ifndef QUOIT_CLIENT_OVERVIEW_H
#define QUOIT_CLIENT_OVERVIEW_H

#include "client/command/top/list.h"

#define OVERVIEW_INDENT 10 /* of the sentences behind labels, as of the verdict's */

/* The user chooses in one of the two lists. The feed has a status. */
void overview_draw(const struct poller *f, struct list *nodes, struct list *keys, bool is_on_nodes,
                   struct pen *pen);
/* Adds all the sentences, of which the overview has room for the first only. */
void overview_describe(const struct poller *f, struct buf *pane);

#endif
