/* node: what the loops of one process share. See server/edge/README.md for who owns what. */
#ifndef QUOIT_EDGE_NODE_H
#define QUOIT_EDGE_NODE_H

#include "proto/level.h"
#include "proto/tls/tls_files.h"
#include "server/edge/process/access_cache.h"
#include "server/edge/process/config.h"
#include "server/edge/process/directory.h"
#include "server/edge/process/disk.h"
#include "server/edge/process/log.h"
#include "server/edge/process/machine.h"
#include "server/edge/process/slow_history.h"
#include "server/edge/process/tenant_limiters.h"
#include "server/edge/process/user_cert_expiry.h"
#include "server/edge/process/user_conns.h"
#include "storage/store.h"
#include <stdatomic.h>

struct worker_loop;
struct loop;
struct passwords;
struct audit;

/* Set up by control before the workers run. Read-only afterwards, except where a field says so. */
struct node {
    struct config config;
    struct machine machine;                      /* the share that this process may use */
    struct disk disk;                            /* control only, except node_id, boot and name */
    uint64_t start;                              /* random: tells copies of one directory apart */
    struct logger log;                           /* thread-safe */
    struct store *store;                         /* thread-safe by queue */
    struct directory *directory;                 /* thread-safe */
    struct tls_files *tls;                       /* thread-safe; NULL: this node has no TLS */
    struct wire_id certified_cluster;            /* named by its certificate; zero without TLS */
    struct access_cache access;                  /* thread-safe */
    struct limiter_cache limiters;               /* thread-safe */
    struct user_conns user_conns;                /* thread-safe */
    struct user_cert_expiry user_expiry;         /* thread-safe */
    struct slow_history slow;                    /* thread-safe */
    struct passwords *passwords;                 /* thread-safe */
    struct audit *audit;                         /* thread-safe */
    struct address client_address, peer_address; /* as advertised */
    struct address http_address;                 /* host "": none */
    char client_text[ADDRESS_TEXT_BYTES], peer_text[ADDRESS_TEXT_BYTES];
    bool was_suspect; /* its store was accepted as suspect: it stays out of strong buckets */
    _Atomic bool awaits_witnesses; /* as in worker_config; control stores it */
    uint64_t gaps_given_up; /* the store's gaps up to this serial are closed without repair */
    uint32_t n_workers;
    struct worker_loop *workers[LIMIT_WORKERS_MAX]; /* n_workers of them */
    atomic_bool workers_ready; /* the store's threads, which start earlier, may wake the workers */
    struct loop *control_loop; /* for letters to control, from any thread */
    atomic_uint n_clients;     /* connections of clients, all workers */
    uint32_t clients_max;
    _Atomic uint64_t voted_epoch;                  /* as in worker_config; control stores it */
    atomic_size_t letter_bytes[LIMIT_WORKERS_MAX]; /* bytes of values in letters to each worker */
    struct script_cache *scripts;                  /* thread-safe */
};

/* Memory for the buffers of one loop: half of the node's, divided among the workers and control. */
static inline uint64_t node_loop_bytes(const struct node *n)
{
    return n->machine.memory_bytes / 2 / (n->n_workers + 1);
}

/* Fills in this node's hello, except the fields for link, worker numbers and cluster. ring: NULL
 * if it has none. */
static inline void node_hello(const struct node *n, const struct wire_ring *ring,
                              struct wire_hello *ret)
{
    *ret = (struct wire_hello){.protocol = WIRE_PEER_PROTOCOL,
                               .level_least = LEVEL_FIRST,
                               .level_most = level_max(),
                               .node_id = n->disk.node_id,
                               .boot = n->disk.boot,
                               .start = n->start,
                               .name = slice_str(n->disk.name),
                               .software = slice_str("quoitd " QUOIT_VERSION),
                               .n_workers = n->n_workers};
    if (!ring)
        return;
    ret->ring_epoch = ring->epoch;
    ret->ring_level = ring->level;
    ret->ring_seed = n->tls ? ring->space.seed : 0;
}

#endif
