/* overload: connections that compete for one worker's admission (server/core/seam/backpressure.h).
 *
 * The worker is real, but its requests go to a model of the replicas: each kind has a queue that is
 * served at a drawn rate, behind a drawn round trip. Connections of three kinds send to it:
 *
 *   busy     always have a backlog, of reads or of writes
 *   quiet    a few with one request at a time, or a crowd of them that fills the limit by itself
 *   mixed    send reads and writes in turn. In a quarter of the runs all writes hang
 *
 * What must hold:
 *   - No request waits for more than a quarter of its timeout.
 *   - The replicas are never short of work: they serve 90 % of their rate.
 *   - No connection starves. Each busy one gets half of its share of a round, also in a crowd.
 *   - A quiet connection does not wait, unless it is one of a crowd.
 *   - Only the end of a long backlog is refused.
 *   - Requests that cannot wait on a connection, such as those of an index build, find room.
 *   - Once writes have hung for BACKPRESSURE_STALL_MS, they delay no read.
 */
#include "proto/base/number.h"
#include "server/base/prng.h"
#include "server/core/request/coordinator.h"
#include "server/core/seam/backpressure.h"
#include "server/core/seam/forwarding.h"
#include "tests/sim/seeds.h"

#include <stdio.h>
#include <stdlib.h>

#define CONNS_MAX 12000u
#define BEGIN_MS 1000u
#define SETTLED_MS (BEGIN_MS + 2000u) /* the limits have grown by then */
#define END_MS (SETTLED_MS + 2000u)
#define TIMEOUT_MS 5000u

enum habit {
    BUSY,
    QUIET,
    MIXED
};

struct sender {
    struct list held;
    enum habit habit;
    bool is_write;
    uint32_t n_per_read; /* requests that one read of its socket brings */
    uint32_t n_unsent, n_open, n_served;
    uint64_t since_ms, wake_ms; /* of the unsent requests; 0: it does not wait */
};

struct flight {
    struct forwarding_charge charge;
    struct sender *from;
};

struct replicas {
    struct flight queue[WORKER_OPS_MAX];
    uint32_t first, n;
    uint32_t per_ms; /* 0: they hang */
    uint64_t n_served;
    uint32_t round; /* requests in one turn of each connection */
};

struct run {
    struct worker *worker;
    struct sender senders[CONNS_MAX];
    uint32_t n_senders;
    struct replicas kinds[2];
    uint64_t now_ms, round_trip_ms, hash;
    bool has_crowd;
};

static struct wire_request request_of(bool is_write)
{
    return (struct wire_request){.op = is_write ? OP_PUT : OP_GET, .deadline_ms = TIMEOUT_MS};
}

static void check_wait(const struct run *r, const struct sender *s)
{
    uint64_t waited_ms = r->now_ms - s->since_ms;

    if (waited_ms > TIMEOUT_MS / ADMISSION_LATE_PART)
        failed("a request has waited %llu ms", (unsigned long long)waited_ms);
    if (r->now_ms < SETTLED_MS || r->has_crowd)
        return;
    if (s->habit == QUIET && r->kinds[s->is_write].per_ms && waited_ms > 0)
        failed("a quiet connection has waited %llu ms", (unsigned long long)waited_ms);
    if (s->is_write && !r->kinds[true].per_ms && s->wake_ms)
        failed("a connection waits for writes that hang");
}

/* False: it has to wait. */
static bool send_one(struct run *r, struct sender *s)
{
    struct wire_request req = request_of(s->is_write);
    struct replicas *to = &r->kinds[s->is_write];
    uint64_t waited_ms = r->now_ms - s->since_ms;
    struct backpressure_ask ask = {&s->held, &req, s->n_open, r->now_ms, s->since_ms};

    s->wake_ms = backpressure_hold(r->worker, &ask);
    check_wait(r, s);
    if (s->wake_ms)
        return false;
    if (!coordinator_is_overloaded(r->worker, &req)) {
        struct flight *f = &to->queue[(to->first + to->n++) % WORKER_OPS_MAX];

        forwarding_charge(r->worker, &req, r->now_ms, TIMEOUT_MS - waited_ms, &f->charge);
        f->from = s;
        s->n_open++;
    } else if (to->per_ms && (s->habit != BUSY || waited_ms < TIMEOUT_MS / ADMISSION_LATE_PART)) {
        failed("a request is refused after %llu ms", (unsigned long long)waited_ms);
    }
    s->n_unsent--;
    s->is_write ^= s->habit == MIXED;
    return true;
}

static void send_all(struct run *r, struct sender *s)
{
    while (s->n_unsent > 0 && send_one(r, s))
        continue;
}

static void poll_sender(struct run *r, struct sender *s)
{
    if (s->wake_ms > r->now_ms)
        return;
    if (s->n_unsent == 0 && (s->habit != QUIET || s->n_open == 0)) {
        s->n_unsent = s->n_per_read;
        s->since_ms = r->now_ms;
    }
    send_all(r, s);
}

static void flush(struct run *r)
{
    for (struct list *link; (link = backpressure_next(r->worker));)
        send_all(r, list_entry(link, struct sender, held));
}

static void serve(struct run *r, struct replicas *k)
{
    for (uint32_t i = 0; i < k->per_ms && k->n > 0; i++) {
        struct flight *f = &k->queue[k->first];

        if (r->now_ms < f->charge.begun_ms + r->round_trip_ms)
            return;
        forwarding_release(r->worker, &f->charge, r->now_ms);
        f->from->n_open--;
        f->from->n_served += r->now_ms >= SETTLED_MS;
        k->n_served += r->now_ms >= SETTLED_MS;
        k->first = (k->first + 1) % WORKER_OPS_MAX;
        k->n--;
        r->hash = mix_u64(r->hash ^ (uint64_t)(f->from - r->senders));
    }
}

static void add_senders(struct run *r, uint32_t n, enum habit habit, bool is_write)
{
    for (uint32_t i = 0; i < n; i++) {
        struct sender *s = &r->senders[r->n_senders++];

        *s = (struct sender){.habit = habit, .is_write = is_write, .n_per_read = 1};
        if (habit == BUSY)
            s->n_per_read = BACKPRESSURE_QUANTUM << i % 4;
        list_init(&s->held);
    }
    r->kinds[is_write].round += habit == BUSY ? n * BACKPRESSURE_QUANTUM : n;
}

static void draw(struct run *r, uint64_t seed)
{
    struct worker_config config = {.n_workers = 1, .seed = seed};
    struct prng prng;

    prng_init(&prng, seed);
    if (!(r->worker = worker_new(&config)))
        abort();
    r->round_trip_ms = seed % 3 ? 1 : 20 + prng_below(&prng, 20);
    r->has_crowd = seed % 4 == 1;
    for (uint32_t is_write = 0; is_write < 2; is_write++) {
        r->kinds[is_write].per_ms = 40 + (uint32_t)prng_below(&prng, 40);
        add_senders(r, 8 + (uint32_t)prng_below(&prng, 56), BUSY, is_write);
        add_senders(r, 2, QUIET, is_write);
    }
    add_senders(r, 2, MIXED, false);
    add_senders(r, r->has_crowd ? 10000 : 0, QUIET, false);
    if (seed % 4 == 2)
        r->kinds[true].per_ms = 0;
}

static void check_background_room(struct run *r, bool is_write)
{
    struct wire_request req = request_of(is_write);

    if (r->now_ms >= SETTLED_MS && r->kinds[is_write].per_ms &&
        coordinator_is_overloaded(r->worker, &req))
        failed("clients leave no room for other work");
}

static void check_shares(const struct run *r)
{
    for (const struct replicas *k = r->kinds; k < r->kinds + 2; k++)
        if (k->n_served * 10 < (uint64_t)k->per_ms * (END_MS - SETTLED_MS) * 9)
            failed("the replicas are idle while requests wait");
    for (const struct sender *s = r->senders; s < r->senders + r->n_senders; s++) {
        const struct replicas *k = &r->kinds[s->is_write];
        uint64_t least = s->habit == BUSY ? k->n_served * BACKPRESSURE_QUANTUM / k->round / 2 : 1;

        if (k->per_ms && s->n_served < least)
            failed("connection %td starves: %u of %llu requests", s - r->senders, s->n_served,
                   (unsigned long long)k->n_served);
    }
}

static uint64_t run_one(uint64_t seed, bool trace, void *totals)
{
    struct run *r = calloc(1, sizeof(*r));
    uint64_t hash;

    if (!r)
        abort();
    draw(r, seed);
    for (r->now_ms = BEGIN_MS; r->now_ms < END_MS; r->now_ms++) {
        serve(r, &r->kinds[false]);
        serve(r, &r->kinds[true]);
        for (uint32_t i = 0; i < r->n_senders; i++)
            poll_sender(r, &r->senders[i]);
        flush(r);
        check_background_room(r, false);
        check_background_room(r, true);
        if (trace)
            printf("%llu ms: %u reads and %u writes in flight\n", (unsigned long long)r->now_ms,
                   r->kinds[false].n, r->kinds[true].n);
    }
    check_shares(r);
    *(uint64_t *)totals += worker_counters(r->worker)->n_held;
    hash = r->hash;
    worker_free(r->worker);
    free(r);
    return hash;
}

int main(int argc, char **argv)
{
    uint64_t n_held = 0;

    if (!seeds_run(argc, argv, "overload", run_one, &n_held))
        return 2;
    printf("connections have waited %llu times\n", (unsigned long long)n_held);
    return 0;
}
