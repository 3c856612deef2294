/* register_facts: a voter's state on disk. register_facts.c gives the formats. */
#ifndef QUOIT_CORE_REGISTER_FACTS_H
#define QUOIT_CORE_REGISTER_FACTS_H

#include "proto/wire/wire.h"

#define REGISTER_FACT_PROMISE "register.promise"
#define REGISTER_FACT_ACCEPTED "register.accepted"
/* The epoch of the last ring that this node refused because it may not follow the held ring: 8
 * bytes, little endian. Only recovery (register_recover.c) uses it. */
#define REGISTER_FACT_REFUSED "register.refused"
#define REGISTER_REFUSED_BYTES 8u

#define REGISTER_PROMISE_BYTES 33u

struct register_accepted {
    struct wire_ballot ballot;
    size_t n_before;
    struct wire_id before[LIMIT_VOTERS_MAX];
    struct slice ring; /* packed; after unpacking, points into the fact */
};

void register_promise_pack(const struct wire_ballot *promise, uint8_t out[REGISTER_PROMISE_BYTES]);
/* Both return 0, -ERR_CORRUPT or -ERR_FORMAT (written by a newer version). The packed ring is not
 * checked. */
int register_promise_unpack(struct slice fact, struct wire_ballot *ret);
int register_accepted_unpack(struct slice fact, struct register_accepted *ret);
/* Returns a blob with one reference, or NULL if out of memory. */
struct blob *register_accepted_pack(const struct register_accepted *accepted);

#endif
