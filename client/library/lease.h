/* lease: the definition of `struct quoit_lease`. quoit_api/leases.h explains its use.
 *
 *     NEW --take--> HELD --release--> RELEASED          NEW --release--> RELEASED
 *
 * A HELD lease can be lost permanently: by expiry, which is recorded by whoever checks it first, or
 * because the cluster reports that the key is not ours. The latter is called *broken*.
 */
#ifndef QUOIT_CLIENT_LEASE_H
#define QUOIT_CLIENT_LEASE_H

#include <pthread.h>
#include <stdatomic.h>

#include "client/library/handle.h"
#include "proto/lock_holder.h"
#include "proto/os/clocks.h"

enum lease_phase {
    LEASE_NEW,
    LEASE_HELD,
    LEASE_RELEASED
};

struct quoit_lease {
    /* Used by the one thread that has the handle. */
    struct quoit *q;
    struct quoit_options options;
    struct slice key;
    uint64_t ttl_ms;
    char holder[LOCK_HOLDER_BYTES_MAX]; /* the key's value: "ann@desk pid 4711 9f3c..." */
    uint64_t random;
    bool may_hold;     /* a request to take the key was done, or its outcome is unknown */
    uint64_t since_ms; /* if so: the key's time to live began at this moment or later */
    bool is_broken;

    /* Read by any thread, under the mutex. */
    pthread_mutex_t mutex;
    enum lease_phase phase;
    struct quoit_lease_state state;

    /* The thread of quoit_lease_keep. */
    bool has_thread;
    pthread_cond_t wake;
    atomic_bool is_ending;
    struct handle_stop stop_before; /* the program's, which the thread's own replaces */

    uint8_t bytes[]; /* of key and sort key */
};

static inline uint64_t lease_now_ms(void)
{
    return clock_read_ms(CLOCK_BOOTTIME);
}

/* Ends the thread if there is one, and gives the handle back to the program. Not in a child. */
void lease_end_thread(struct quoit_lease *l);

#endif
