/* wire_sample: one or more messages of every kind, with every field set to something that cannot be
 * mistaken for another field or a default. Used by the tests of the wire and to seed the fuzzers.
 */
#ifndef QUOIT_TESTS_UNIT_WIRE_SAMPLE_H
#define QUOIT_TESTS_UNIT_WIRE_SAMPLE_H

#include "proto/wire/wire.h"

#define SAMPLE_STRONG_REQUESTS 9
#define SAMPLE_STRONG_RESPONSES 9
#define SAMPLE_STRONG_PEERS 27
#define SAMPLE_ACCESS_REQUESTS (ACCESS_ORDER_LAST + 4)
#define SAMPLE_FEED_REQUESTS 3
#define SAMPLE_FEED_RESPONSES 2
#define SAMPLE_FEED_PEERS 4
#define SAMPLE_MATCH_REQUESTS 2
#define SAMPLE_MATCH_RESPONSES 1
#define SAMPLE_MATCH_PEERS 2
#define SAMPLE_ACCESS_RESPONSES 5

#define SAMPLE_REQUESTS                                                                            \
    (26 + SAMPLE_STRONG_REQUESTS + SAMPLE_ACCESS_REQUESTS + SAMPLE_MATCH_REQUESTS +                \
     SAMPLE_FEED_REQUESTS)
#define SAMPLE_RESPONSES                                                                           \
    (21 + SAMPLE_STRONG_RESPONSES + SAMPLE_ACCESS_RESPONSES + SAMPLE_MATCH_RESPONSES +             \
     SAMPLE_FEED_RESPONSES)
#define SAMPLE_PEERS (64 + SAMPLE_STRONG_PEERS + SAMPLE_MATCH_PEERS + SAMPLE_FEED_PEERS)

/* All bytes are static. */
void sample_requests(struct wire_request out[SAMPLE_REQUESTS]);
void sample_responses(struct wire_response out[SAMPLE_RESPONSES]);
void sample_peers(struct wire_peer out[SAMPLE_PEERS]);

/* The types that a batch frame takes, and messages that can share one. Each i gives another. */
extern const enum wire_peer_type sample_plain_types[4];
struct wire_peer sample_plain_peer(enum wire_peer_type type, uint32_t i);

/* The last samples of each kind. They fill in messages whose envelopes are set already. */
void sample_strong_requests(struct wire_request out[SAMPLE_STRONG_REQUESTS]);
void sample_strong_responses(struct wire_response out[SAMPLE_STRONG_RESPONSES]);
void sample_strong_peers(struct wire_peer out[SAMPLE_STRONG_PEERS]);
void sample_limits_request(struct wire_request *out);
void sample_limits_response(struct wire_response *out);
void sample_match_requests(struct wire_request out[SAMPLE_MATCH_REQUESTS]);
void sample_feed_requests(struct wire_request out[SAMPLE_FEED_REQUESTS]);
void sample_match_responses(struct wire_response out[SAMPLE_MATCH_RESPONSES]);
void sample_feed_responses(struct wire_response out[SAMPLE_FEED_RESPONSES]);
void sample_match_peers(struct wire_peer out[SAMPLE_MATCH_PEERS]);
void sample_feed_peers(struct wire_peer out[SAMPLE_FEED_PEERS]);
/* The first requests are one for each order, indexed by it. */
void sample_access_requests(struct wire_request out[SAMPLE_ACCESS_REQUESTS]);
void sample_access_responses(struct wire_response out[SAMPLE_ACCESS_RESPONSES]);
/* A static access value. Each secret in it begins with "SECRET". */
const struct wire_access *sample_access(void);

/* A ring with n_members members and its table, all arrays from malloc; sample_ring_free. */
struct wire_ring *sample_ring(uint32_t n_partitions, uint32_t n_slots, uint32_t n_members);
void sample_ring_free(struct wire_ring *ring);
/* A static ring with definitions of buckets and dropped ids. */
const struct wire_ring *sample_ring_with_buckets(void);

#endif
