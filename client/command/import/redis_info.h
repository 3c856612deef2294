/* redis_info: parses the fields that `import` needs from a Redis or Valkey INFO reply. Pure. */
#ifndef QUOIT_CLIENT_REDIS_INFO_H
#define QUOIT_CLIENT_REDIS_INFO_H

#include "proto/text/text.h"

/* Bytes of the requests and replies of one pipeline. Redis counts them against maxmemory until they
 * are sent, and evicts keys or refuses writes for them. The least is what it sets aside for a
 * connection anyway. */
#define REDIS_PIPELINE_BYTES_MIN (16u << 10)
#define REDIS_PIPELINE_BYTES_MAX (16u << 20)

enum redis_role {
    REDIS_MASTER,
    REDIS_REPLICA,
    REDIS_REPLICA_CUT_OFF, /* its link to the master is down */
    REDIS_REPLICA_SYNCING  /* it is about to replace all its keys */
};

struct redis_info {
    bool is_cluster;
    enum redis_role role;
    uint64_t pipeline_bytes; /* that fit below maxmemory */
    uint64_t n_evicted;      /* since its start */
    uint64_t n_keys;         /* of the database */
    bool has_field_ttls;     /* a hash of the database has a field that expires */
    struct text others;      /* the other databases that have keys, for people */
};

/* What the text lacks is taken as 0. */
void redis_info_read(const char *text, uint64_t database, struct redis_info *ret);

#endif
