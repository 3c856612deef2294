/* congestion: keeps a link fast after its route has become much longer, as after a failover.
 *
 * BBR sizes its window by the lowest round trip of the last ten seconds. Until that expires, the
 * link carries a fraction of what it could. Restarting BBR does not help: it begins with the
 * socket's own minimum, which lasts for five minutes. So such a link uses a loss-based algorithm
 * until that minimum is right again. Sockets with other algorithms are left alone.
 */
#ifndef QUOIT_EDGE_CONGESTION_H
#define QUOIT_EDGE_CONGESTION_H

#include <stdbool.h>

/* Call about once a second. Returns whether the socket is now without its BBR; pass that as
 * has_left_bbr next time. */
bool congestion_review(int fd, bool has_left_bbr);

#endif
