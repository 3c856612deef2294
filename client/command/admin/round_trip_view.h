/* round_trip_view: prints the round trips of a status: first between regions, then between the
 * zones of each region. Two regions are as far apart as their most distant zones.
 *
 *     RTT ms  ap to eu 80.3, us 60.2
 *             eu to us 30.2
 *             eu/a to eu/b 1.1, eu/c 0.9
 */
#ifndef QUOIT_CLIENT_ROUND_TRIP_VIEW_H
#define QUOIT_CLIENT_ROUND_TRIP_VIEW_H

struct quoit_status;

void round_trip_view_print(const struct quoit_status *s, int indent);

#endif
