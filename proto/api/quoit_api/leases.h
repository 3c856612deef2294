/* Part of quoit.h: locks that expire unless their holder renews them. */
#ifndef QUOIT_H
#error "include <quoit.h> instead"
#endif

/* ---- leases -------------------------------------------------------------------------------- */

/* A lease is a lock: a key of a strong bucket, whose value names the holder and which expires
 * unless it is renewed. `quoit lock` takes the same locks. The nodes count the time to live from
 * when a request reached them. The holder counts from before it was sent, and takes off a margin
 * for clocks that differ (1 s and 1 %) and a grace for ending its work (10 %, at most 10 s):
 *
 *     sent          renew_ms                    stop_ms  end_ms      sent + ttl
 *      |---- ttl / 3 ---|------ tries to renew ---|- grace -|- margin -|
 *
 * A lease cannot stop a process that was paused, or a request that is on its way, from acting late.
 * Where that matters, hand the fencing token to what you write to, and let that refuse tokens below
 * the highest that it has seen.
 *
 * A forked child does not hold its parent's lease, and neither renews nor releases it. */
struct quoit_lease;

#define QUOIT_LEASE_TTL_MS_MIN 3000u /* a shorter time to live leaves no time to renew */
#define QUOIT_LEASE_WAIT_FOREVER UINT64_MAX

/* Makes a lease that can be taken once; copies its arguments and sends nothing yet. The options
 * give the bucket, the sort key and the timeout of each request; their consistency is not used.
 * Returns 0, -QUOIT_ERR_NO_MEMORY, or -QUOIT_ERR_BAD_REQUEST: ttl_ms is too short. */
QUOIT_API int quoit_lease_new(struct quoit *q, const void *key, size_t key_len, uint64_t ttl_ms,
                              const struct quoit_options *options, struct quoit_lease **ret);

/* Called before and after each pause of quoit_lease_take, with the result of the last try. False
 * stops the call, as quoit_stop_when does. It must make no request with the handle. */
typedef bool (*quoit_lease_callback)(const struct quoit_result *last, void *ctx);

/* Takes the lock. While another holds it, tries again about four times a second, and begins no try
 * after wait_ms (0: one try). Waiters are not served in order. Once the cluster has answered, its
 * outages are waited out too. `tell` and `ret` may be NULL. Blocks.
 *
 * 0: the lease is held.
 * QUOIT_CONFLICT: another holds the lock, and the result's value names it.
 * -QUOIT_ERR_UNKNOWN_OUTCOME: the lease is not held, but the key may have been written.
 * -QUOIT_ERR_NOT_STRONG, and other failures as of quoit_update. */
QUOIT_API int quoit_lease_take(struct quoit_lease *lease, uint64_t wait_ms,
                               quoit_lease_callback tell, void *ctx, struct quoit_result *ret);

/* Starts a thread that renews a lease that was taken, until it is lost, released or freed. The
 * thread takes no signals. It has the lease's handle until quoit_lease_release or quoit_lease_free:
 * do your work with another handle, as this one refuses it. The program may exit meanwhile; the key
 * then expires. Returns 0, -QUOIT_ERR_NO_MEMORY, or -QUOIT_ERR_BAD_REQUEST: the lease was not
 * taken, or the handle has pending requests or such a thread. */
QUOIT_API int quoit_lease_keep(struct quoit_lease *lease);

/* In place of that thread: call this at each renew_ms. Blocks until stop_ms at most. Returns 0,
 * QUOIT_CONFLICT (the key is not this lease's any more) or a failure, after which the lease may
 * still be held. */
QUOIT_API int quoit_lease_renew(struct quoit_lease *lease, struct quoit_result *ret);

/* True if the work may go on. Once a lease is lost or released, it is never held again. A key that
 * somebody deleted is noticed at the next renewal. Sends no request; any thread may call it. */
QUOIT_API bool quoit_lease_is_held(struct quoit_lease *lease);

struct quoit_lease_state {
    size_t size;  /* sizeof(struct quoit_lease_state), set by the program */
    bool is_lost; /* it was not renewed in time, or its key went, before it was released */
    /* Of the write that took the lock. Its hlc is the fencing token: later holders' are higher. */
    struct quoit_version version;
    /* Milliseconds of CLOCK_BOOTTIME, which goes on while the machine is suspended: when to renew;
     * when the lease is lost without a renewal; by when the work must have ended then. */
    uint64_t renew_ms, stop_ms, end_ms;
    char why[512]; /* why it was lost, or why the last renewal failed; else "" */
};

/* Sends no request; any thread may call it. Returns 0, or -QUOIT_ERR_BAD_REQUEST: the size was not
 * set, or this is a forked child. */
QUOIT_API int quoit_lease_state(struct quoit_lease *lease, struct quoit_lease_state *ret);

/* Ends the renewals, and deletes the key if it is this lease's. Call it also after quoit_lease_take
 * has failed; it sends nothing if the key was certainly not written. Returns 0, QUOIT_CONFLICT (the
 * key was not this lease's any more) or a failure, after which the key expires by itself.
 * Afterwards is_lost tells whether the lease has lasted for all of the work. Blocks. */
QUOIT_API int quoit_lease_release(struct quoit_lease *lease, struct quoit_result *ret);

/* Ends the renewals and frees the lease. Sends no request: a key that was not released expires.
 * Call it before quoit_free. Accepts NULL. */
QUOIT_API void quoit_lease_free(struct quoit_lease *lease);
