/* Part of quoit.h: copying strong buckets so that the copy holds only whole transactions. */
#ifndef QUOIT_H
#error "include <quoit.h> instead"
#endif

/* ---- commit barriers ----------------------------------------------------------------------- */

/* From quoit_barrier_open on, the nodes list the keys that writing transactions use.
 *
 *   1. Open the barrier. Then copy the buckets at quorum, by a scan or by a watch that opens now.
 *   2. Make passes until one is short: call quoit_barrier_next until it returns QUOIT_END, and copy
 *      each key again, by a get at quorum that begins after the key was returned.
 *   3. Call quoit_barrier_hold, and make one more pass. Writing transactions wait meanwhile.
 *   4. After the last get has ended, call quoit_barrier_release.
 *
 * If all calls succeed, the copy has all of each transaction or nothing of it. Reads, plain writes
 * and read-only transactions never wait. Plain writes after step 1 may be missing.
 *
 * Nodes that are down in step 1 are left out, if the others have a majority of each partition and
 * of the voters. Splits, moves and other barriers do no harm. Each failure is final: close the
 * barrier, and start again. -QUOIT_ERR_TOO_OLD: a node has restarted, has held transactions for
 * QUOIT_BARRIER_HOLD_MS, or has more than 16 MiB of keys in one thread that no pass has fetched.
 *
 * Needs level 6 and the permissions `admin` and `read` for all buckets. The calls block, and are
 * refused inside a callback. */
#define QUOIT_BARRIER_HOLD_MS 3000

struct quoit_barrier;

struct quoit_barrier_key {
    size_t size; /* sizeof(struct quoit_barrier_key), set by the program */
    uint32_t bucket;
    const void *key;
    size_t key_len;
    const void *sort_key;
    size_t sort_key_len;
};

/* `buckets` has the ids of strong buckets. They need no change feed. */
QUOIT_API int quoit_barrier_open(struct quoit *q, const uint32_t *buckets, size_t n_buckets,
                                 const struct quoit_options *options,
                                 struct quoit_barrier **ret_barrier, struct quoit_result *ret);

/* Gives the next key of the pass, whose bytes are valid until the next call with this barrier. A
 * key usually comes once for each replica. Returns 0, -QUOIT_ERR_x, or QUOIT_END, after which the
 * next call begins another pass. */
QUOIT_API int quoit_barrier_next(struct quoit_barrier *barrier, struct quoit_barrier_key *key,
                                 struct quoit_result *ret);

/* Makes the next pass the last one. Transactions wait from its start. Call it between passes. */
QUOIT_API int quoit_barrier_hold(struct quoit_barrier *barrier, struct quoit_result *ret);

/* Lets transactions continue. 0: every node confirms that it has held them until now. */
QUOIT_API int quoit_barrier_release(struct quoit_barrier *barrier, struct quoit_result *ret);

/* Also releases the barrier, as far as the nodes answer within a second. Call it before quoit_free.
 * Accepts NULL. */
QUOIT_API void quoit_barrier_close(struct quoit_barrier *barrier);
