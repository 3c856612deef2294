/* bench: the load that `quoit bench` makes, and what it measures.
 *
 * A client is one connection to each node, with `depth` operations in flight. Clients are spread
 * over threads, each with its own handle; running threads share only the counter of inserted keys,
 * and the versions for compare-and-set. With --connections the clients have no connections of their
 * own: they share that many, or with `auto` the handle chooses, as it does in most programs.
 *
 * Closed loop: an operation starts when the previous one ends, and its latency counts from then.
 * Open loop: operations follow a schedule. If no client is free, an operation starts late, but its
 * latency counts from its scheduled time. So a node that stalls for a second shows as a thousand
 * slow operations, not as one (no coordinated omission). Under a lasting overload that delay grows
 * without limit, so --skip-late leaves out the operations that cannot start on time.
 *
 * Operations count if they start inside the measuring window, and each is waited for. The rate is
 * the number of successes divided by the window's length. In open loop the window extends to the
 * last success, since a schedule that was not kept took longer. Failures never extend it: waiting
 * for a time-out is not work. Operations of the warm-up that end in the window count there too,
 * since they take its time.
 *
 * With transfers the keys are accounts, and each operation is a transaction on two of them: a write
 * moves an amount if the first account has it, and a read gets both.
 */
#ifndef QUOIT_CLIENT_BENCH_H
#define QUOIT_CLIENT_BENCH_H

#include <stdatomic.h>

#include "client/command/bench/bench_keys.h"
#include "client/command/shared/cli/cli.h"
#include "client/command/shared/cli/histogram.h"

#define BENCH_VALUE_SPREAD 4096u /* bytes: a value starts at a random offset below this */
#define BENCH_ERROR_CODES 64
/* --skip-late skips an operation that could not start within this part of its time-out. */
#define BENCH_LATE_PART 10u
/* A new account has 1000, and a transfer moves up to 10: about 1 % are refused in the long run. */
#define BENCH_BALANCE "1000"
#define BENCH_AMOUNT_MAX 10

/* In the order of the values of --write. */
enum bench_write {
    BENCH_PUT,
    BENCH_ADD,
    BENCH_CAS, /* a put on the condition that the key has the version which was seen last */
    BENCH_TRANSFER
};

struct bench_config {
    char mix;       /* a b c d f, or 0 */
    uint64_t reads; /* percent */
    uint64_t keys, value_size, clients, depth, threads, seed;
    uint64_t connections; /* of each handle, as in quoit_config; 0: one for each of its clients */
    bool per_worker;      /* see quoit_config_set_per_worker */
    uint64_t rate;        /* operations per second, 0 = closed loop */
    uint64_t duration_us, warmup_us;
    enum bench_distribution distribution;
    enum bench_write write;
    const char *prefix;
    bool no_load, repeat, skip_late;
};

struct bench_stats {
    uint64_t errors, not_found, conflicts;
    uint64_t skipped;
    /* Successes that ended within --duration, and those of them that took less than the time-out
     * from their scheduled start. */
    uint64_t completed, in_time;
    uint64_t refused;                        /* transfers from an account that lacked the amount */
    uint64_t wait_max_ns;                    /* of any operation, also one that has failed */
    uint64_t client_ops_min, client_ops_max; /* operations that one client ended without an error */
    uint64_t error_codes[BENCH_ERROR_CODES];
    struct histogram reads, writes; /* nanoseconds */
    uint64_t last_ns;               /* of the last success that counts */
};

/* Shared by the threads. */
struct bench {
    struct cli *cli;
    const struct bench_config *config;
    struct bench_zipf zipf;
    uint8_t *values;               /* random bytes; each value is a slice of them */
    struct bench_inserts *inserts; /* the keys that exist */
    atomic_uint_fast64_t *seen;    /* BENCH_CAS: for each key the hlc seen last; 0: absent */
    uint64_t start_ns, stop_ns;    /* the window */
    atomic_uint_fast64_t n_done;   /* for the progress line */
};

struct bench_thread;

/* Makes thread `index` of config->threads. CLI_OK, or an exit code after a message.
 * bench_thread_free must follow, also after a failure. */
int bench_thread_new(struct bench *bench, uint64_t index, struct bench_thread **ret);
void bench_thread_free(struct bench_thread *t);
/* Stores keys [first, first + n). CLI_OK, or an exit code after a message. */
int bench_thread_load(struct bench_thread *t, uint64_t first, uint64_t n);
/* Runs until the window is over and everything is answered. */
void bench_thread_run(struct bench_thread *t);
const struct bench_stats *bench_thread_stats(const struct bench_thread *t);

#endif
