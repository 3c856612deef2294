/* lease: the key of a lock, and for how long its holder may rely on it.
 *
 * The key's value names the holder and is unique. Renewal and release are conditional on it, so
 * they never touch the lock of another. The nodes count the time to live from when a request
 * reached them; the holder counts from before it was sent, and takes off a margin:
 *
 *     sent          renew                       stop     kill        sent + ttl
 *      |---- ttl / 3 ---|------ tries to renew ---|- grace -|- margin -|
 *
 * Moments are milliseconds of CLOCK_BOOTTIME, which goes on while the machine is suspended.
 */
#ifndef QUOIT_CLIENT_LEASE_H
#define QUOIT_CLIENT_LEASE_H

#include "client/quoit.h"
#include "proto/slice.h"

#define LEASE_TTL_MS_MIN 3000u /* a shorter one leaves no time to renew */

struct lease {
    struct quoit *q;
    struct quoit_options options;
    struct slice key;
    uint64_t ttl_ms;
    char holder[200]; /* "ann@desk pid 4711 9f3c..." */
    uint64_t random;

    bool may_hold;     /* a request to take the key was done, or its outcome is unknown */
    uint64_t since_ms; /* if so: the key's time to live began at this moment or later */
    struct quoit_version version; /* of the write that took the key */
};

struct lease_moments {
    uint64_t renew_ms, stop_ms, kill_ms;
};

uint64_t lease_now_ms(void);
struct lease_moments lease_moments(uint64_t since_ms, uint64_t ttl_ms);

/* Fills `holder` and `random`. 0, or -errno. */
int lease_name_holder(struct lease *l);

/* Each of these returns ret->code. */

/* 0: the key is ours. QUOIT_CONFLICT: *ret and quoit_expiry tell of the holder. An unknown outcome
 * is returned only if a read did not clear it up either. */
int lease_take(struct lease *l, struct quoit_result *ret);
/* Gives up at `until_ms`. QUOIT_CONFLICT: the key is not ours any more. */
int lease_renew(struct lease *l, uint64_t until_ms, struct quoit_result *ret);
/* QUOIT_CONFLICT: the key was not ours. */
int lease_release(struct lease *l, struct quoit_result *ret);

#endif
