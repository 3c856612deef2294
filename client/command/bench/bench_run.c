/* bench_run: one thread of the load (bench.h). */
#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <time.h>

#include "client/command/bench/bench.h"
#include "client/command/shared/cli/progress.h"
#include "proto/base/number.h"

#define POLL_MS 100
#define PROGRESS_BATCH 256u

enum op_kind {
    OP_READ,
    OP_WRITE,
    OP_INSERT,
    OP_RMW_READ,
    OP_RMW_WRITE
};

/* Room for one operation in flight; a client has `depth` hands. */
struct hand {
    struct bench_thread *thread;
    struct hand *next_idle;
    uint64_t start_ns; /* when it started, or should have */
    uint64_t key;
    uint32_t client, lane;
    enum op_kind kind;
};

struct bench_thread {
    struct bench *bench;
    struct quoit *q;
    struct hand *hands, *idle;
    uint64_t n_hands, n_busy, n_clients;
    uint64_t *client_ops; /* by client */
    struct bench_random random;
    uint64_t next_ns, gap_ns; /* open loop: when the next operation is due */
    uint64_t now_ns;          /* of this wake-up */
    uint64_t n_counted;
    bool stopping;
    struct bench_stats stats;
    int load_code;
    struct quoit_result load_result;
    char load_text[256];
    char load_key[BENCH_PREFIX_MAX + BENCH_KEY_DIGITS];
    size_t prefix_len;
    char key[BENCH_PREFIX_MAX + BENCH_KEY_DIGITS];
};

static void begin(struct hand *h, uint64_t start_ns);
static void finish(struct quoit *q, const struct quoit_result *r, void *ctx);

/* ---- what to do -------------------------------------------------------------------------- */

static enum op_kind choose_kind(struct bench_thread *t)
{
    const struct bench_config *c = t->bench->config;
    bool read = bench_random_next(&t->random) % 100 < c->reads;

    if (read)
        return OP_READ;
    return c->mix == 'd' ? OP_INSERT : c->mix == 'f' ? OP_RMW_READ : OP_WRITE;
}

static void choose_key(struct bench_thread *t, struct hand *h)
{
    struct bench *b = t->bench;

    if (h->kind == OP_INSERT && bench_inserts_take(b->inserts, &h->key))
        return;
    if (h->kind == OP_INSERT)
        h->kind = OP_WRITE; /* one insert is stuck a million inserts back */
    h->key = bench_key_next(&t->random, b->config->distribution, &b->zipf,
                            atomic_load(&b->inserts->stored));
}

static const void *choose_value(struct bench_thread *t)
{
    return t->bench->values + bench_random_next(&t->random) % BENCH_VALUE_SPREAD;
}

/* NULL without --ttl, which spares the library a check. */
static const struct quoit_life *life_of(const struct bench *b)
{
    return b->cli->opt.of[OPT_TTL] ? &b->cli->life : NULL;
}

static int send_update(struct hand *h, const struct quoit_options *o)
{
    struct bench_thread *t = h->thread;
    const struct bench *b = t->bench;
    struct quoit_update u = {.size = sizeof(u), .life = life_of(b)};

    if (b->config->write == BENCH_ADD) {
        u.kind = QUOIT_UPDATE_ADD;
        u.amount = 1;
    } else {
        u.value = choose_value(t);
        u.value_len = b->config->value_size;
        u.if_version.hlc = atomic_load_explicit(&b->seen[h->key], memory_order_relaxed);
        u.condition = u.if_version.hlc ? QUOIT_IF_VERSION : QUOIT_IF_ABSENT;
    }
    return quoit_update_async(t->q, t->key, t->prefix_len + BENCH_KEY_DIGITS, &u, o, finish, h);
}

/* A transaction on the hand's account and another one. */
static int send_pair(struct hand *h, bool is_read, const struct quoit_options *o)
{
    struct bench_thread *t = h->thread;
    const struct bench *b = t->bench;
    uint64_t other = bench_key_next(&t->random, b->config->distribution, &b->zipf, b->config->keys);
    int64_t amount = 1 + (int64_t)(bench_random_next(&t->random) % BENCH_AMOUNT_MAX);
    struct quoit_update take = {.size = sizeof(take),
                                .kind = QUOIT_UPDATE_ADD,
                                .amount = -amount,
                                .condition = QUOIT_IF_AT_LEAST,
                                .at_least = amount};
    struct quoit_update give = {.size = sizeof(give), .kind = QUOIT_UPDATE_ADD, .amount = amount};
    size_t key_len = t->prefix_len + BENCH_KEY_DIGITS;
    char other_key[sizeof(t->key)];
    struct quoit_item items[] = {
        {.key = t->key, .key_len = key_len, .update = is_read ? NULL : &take},
        {.key = other_key, .key_len = key_len, .update = is_read ? NULL : &give}};

    memcpy(other_key, t->key, t->prefix_len);
    bench_key_write(other_key + t->prefix_len,
                    other != h->key ? other : (other + 1) % b->config->keys);
    return quoit_txn_async(t->q, items, 2, NULL, o, finish, h);
}

/* Notes the version of a key, for its next compare-and-set. */
static void see(const struct hand *h, const struct quoit_result *r)
{
    const struct bench_thread *t = h->thread;
    bool has_value;

    if (t->bench->config->write != BENCH_CAS || r->code < 0)
        return;
    has_value = r->code == 0 || quoit_existed(t->q) == QUOIT_EXISTED_YES;
    atomic_store_explicit(&t->bench->seen[h->key], has_value ? r->version.hlc : 0,
                          memory_order_relaxed);
}

static int send(struct hand *h)
{
    struct bench_thread *t = h->thread;
    const struct bench_config *c = t->bench->config;
    struct quoit_options o = {
        .lane = h->lane, .flags = c->repeat ? QUOIT_REPEAT : 0, .bucket = t->bench->cli->bucket};
    size_t key_len = t->prefix_len + BENCH_KEY_DIGITS;
    bool is_read = h->kind == OP_READ || h->kind == OP_RMW_READ;

    bench_key_write(t->key + t->prefix_len, h->key);
    if (c->write == BENCH_TRANSFER)
        return send_pair(h, is_read, &o);
    if (is_read)
        return quoit_get_async(t->q, t->key, key_len, &o, finish, h);
    if (c->write != BENCH_PUT)
        return send_update(h, &o);
    return quoit_put_timed_async(t->q, t->key, key_len, choose_value(t), c->value_size,
                                 life_of(t->bench), &o, finish, h);
}

/* ---- measuring --------------------------------------------------------------------------- */

static uint64_t patience_ns(const struct bench_thread *t)
{
    return t->bench->cli->config.timeout_ms * 1000000ull;
}

static void count(struct bench_thread *t, const struct hand *h, int code)
{
    struct bench_stats *s = &t->stats;
    uint64_t took = t->now_ns > h->start_ns ? t->now_ns - h->start_ns : 0;

    if (++t->n_counted % PROGRESS_BATCH == 0)
        atomic_fetch_add_explicit(&t->bench->n_done, PROGRESS_BATCH, memory_order_relaxed);
    if ((t->gap_ns ? t->now_ns : h->start_ns) < t->bench->start_ns ||
        h->start_ns >= t->bench->stop_ns)
        return; /* warming up */
    if (took > s->wait_max_ns)
        s->wait_max_ns = took;
    if (code < 0) {
        s->errors++;
        s->error_codes[-code < BENCH_ERROR_CODES ? -code : 0]++;
        return;
    }
    t->client_ops[h->client]++;
    if (code == QUOIT_CONFLICT) {
        if (t->bench->config->write == BENCH_TRANSFER)
            s->refused++;
        else
            s->conflicts++;
        return;
    }
    if (t->now_ns < t->bench->stop_ns) {
        s->completed++;
        s->in_time += took <= patience_ns(t);
    }
    s->last_ns = t->now_ns;
    s->not_found += code == QUOIT_NOT_FOUND;
    histogram_add(h->kind == OP_READ || h->kind == OP_RMW_READ ? &s->reads : &s->writes, took);
}

static void idle(struct hand *h)
{
    struct bench_thread *t = h->thread;

    t->n_busy--;
    h->next_idle = t->idle;
    t->idle = h;
}

static void skip_late(struct bench_thread *t)
{
    uint64_t until_ns =
        min_u64(minus_u64(t->now_ns, patience_ns(t) / BENCH_LATE_PART), t->bench->stop_ns);

    for (; t->next_ns < until_ns; t->next_ns += t->gap_ns)
        t->stats.skipped += t->next_ns >= t->bench->start_ns;
}

static void start_due(struct bench_thread *t)
{
    struct hand *h;

    if (t->bench->config->skip_late)
        skip_late(t);
    while (t->idle && t->next_ns <= t->now_ns && t->next_ns < t->bench->stop_ns) {
        h = t->idle;
        t->idle = h->next_idle;
        t->n_busy++;
        begin(h, t->next_ns);
        t->next_ns += t->gap_ns;
    }
}

static void finish(struct quoit *q, const struct quoit_result *r, void *ctx)
{
    struct hand *h = ctx;
    struct bench_thread *t = h->thread;

    (void)q;
    t->now_ns = clock_ns();
    count(t, h, r->code);
    see(h, r);
    if (h->kind == OP_INSERT)
        bench_inserts_stored(t->bench->inserts, h->key); /* a failed one will be "not found" */
    if (t->stopping) {
        idle(h);
        return;
    }
    if (h->kind == OP_RMW_READ && r->code >= 0) {
        h->kind = OP_RMW_WRITE;
        h->start_ns = t->now_ns;
        if (send(h) == 0)
            return;
    }
    if (t->gap_ns) {
        idle(h);
        start_due(t);
    } else if (t->now_ns < t->bench->stop_ns) {
        begin(h, t->now_ns);
    } else {
        idle(h);
    }
}

static void begin(struct hand *h, uint64_t start_ns)
{
    struct bench_thread *t = h->thread;
    int r;

    h->kind = choose_kind(t);
    choose_key(t, h);
    h->start_ns = start_ns;
    r = send(h);
    if (r < 0) { /* out of memory: the table has a slot for each hand */
        count(t, h, r);
        idle(h);
    }
}

/* ---- running ----------------------------------------------------------------------------- */

/* Open loop: sleeps until an answer is there or the next operation is due, to the microsecond. */
static void wait_due(struct bench_thread *t)
{
    struct pollfd fd = {.fd = quoit_fd(t->q), .events = POLLIN};
    uint64_t until = t->idle ? t->next_ns : t->now_ns + POLL_MS * 1000000ull;
    struct timespec gap = {0};
    int library_ms = quoit_wait_ms(t->q);

    if (library_ms == 0 || until <= t->now_ns)
        return;
    until -= t->now_ns;
    if (library_ms > 0 && (uint64_t)library_ms * 1000000ull < until)
        until = (uint64_t)library_ms * 1000000ull;
    if (until > POLL_MS * 1000000ull)
        until = POLL_MS * 1000000ull;
    gap.tv_nsec = (long)until;
    ppoll(&fd, 1, &gap, NULL);
}

/* Counts as timed out the operations that had not started one time-out after the window's end. */
static void give_up_late(struct bench_thread *t)
{
    uint64_t n;

    if (t->next_ns >= t->bench->stop_ns || interrupted())
        return;
    n = (t->bench->stop_ns - t->next_ns) / t->gap_ns + 1;
    t->stats.errors += n;
    t->stats.error_codes[QUOIT_ERR_DEADLINE] += n;
}

static void run_open(struct bench_thread *t)
{
    t->gap_ns = 1000000000ull * t->bench->config->threads / t->bench->config->rate;
    t->gap_ns = t->gap_ns ? t->gap_ns : 1;
    t->now_ns = clock_ns();
    /* All threads follow the same schedule, however late this one starts. */
    t->next_ns = t->bench->start_ns - t->bench->config->warmup_us * 1000;
    while (t->next_ns < t->bench->stop_ns && t->now_ns < t->bench->stop_ns + patience_ns(t) &&
           !interrupted()) {
        start_due(t);
        quoit_poll(t->q, 0);
        t->now_ns = clock_ns();
        if (t->next_ns > t->now_ns || !t->idle)
            wait_due(t);
        t->now_ns = clock_ns();
    }
    give_up_late(t);
}

static void run_closed(struct bench_thread *t)
{
    struct hand *h;

    t->gap_ns = 0;
    t->now_ns = clock_ns();
    while ((h = t->idle)) {
        t->idle = h->next_idle;
        t->n_busy++;
        begin(h, t->now_ns);
    }
    while (t->n_busy > 0 && clock_ns() < t->bench->stop_ns && !interrupted())
        quoit_poll(t->q, POLL_MS);
}

static void compare_clients(struct bench_thread *t)
{
    struct bench_stats *s = &t->stats;

    s->client_ops_min = UINT64_MAX;
    for (uint64_t i = 0; i < t->n_clients; i++) {
        if (t->client_ops[i] < s->client_ops_min)
            s->client_ops_min = t->client_ops[i];
        if (t->client_ops[i] > s->client_ops_max)
            s->client_ops_max = t->client_ops[i];
    }
}

void bench_thread_run(struct bench_thread *t)
{
    if (t->bench->config->rate)
        run_open(t);
    else
        run_closed(t);
    t->stopping = true;
    while (quoit_pending(t->q) > 0)
        quoit_poll(t->q, -1);
    compare_clients(t);
}

/* ---- loading ----------------------------------------------------------------------------- */

static void load_failed(struct bench_thread *t, uint64_t key, const struct quoit_result *r)
{
    t->load_code = r->code;
    t->load_result = *r;
    snprintf(t->load_text, sizeof(t->load_text), "%s", r->text);
    t->load_result.text = t->load_text;
    t->load_result.node = "";
    memcpy(t->load_key, t->key, t->prefix_len);
    bench_key_write(t->load_key + t->prefix_len, key);
}

static void on_loaded(struct quoit *q, const struct quoit_result *r, void *ctx)
{
    struct hand *h = ctx;
    struct bench_thread *t = h->thread;

    (void)q;
    see(h, r);
    idle(h);
    if (++t->n_counted % PROGRESS_BATCH == 0)
        atomic_fetch_add_explicit(&t->bench->n_done, PROGRESS_BATCH, memory_order_relaxed);
    if (r->code < 0 && t->load_code == 0)
        load_failed(t, h->key, r);
}

static void load_one(struct bench_thread *t, uint64_t key)
{
    struct quoit_options o = {.flags = QUOIT_REPEAT, .bucket = t->bench->cli->bucket};
    struct quoit_result refused = {.node = "", .limit = QUOIT_KEY_BYTES_MAX};
    enum bench_write write = t->bench->config->write;
    const char *number = write == BENCH_TRANSFER ? BENCH_BALANCE : write == BENCH_ADD ? "0" : NULL;
    struct hand *h = t->idle;
    int r;

    o.lane = h->lane;
    h->key = key;
    bench_key_write(t->key + t->prefix_len, key);
    r = quoit_put_timed_async(t->q, t->key, t->prefix_len + BENCH_KEY_DIGITS,
                              number ? number : choose_value(t),
                              number ? strlen(number) : t->bench->config->value_size,
                              life_of(t->bench), &o, on_loaded, h);
    if (r < 0) {
        refused.code = r;
        refused.text = quoit_error_text(r);
        load_failed(t, key, &refused);
        return;
    }
    t->idle = h->next_idle;
    t->n_busy++;
}

int bench_thread_load(struct bench_thread *t, uint64_t first, uint64_t n)
{
    uint64_t i;

    for (i = 0; i < n && t->load_code == 0 && !interrupted(); i++) {
        while (!t->idle)
            quoit_poll(t->q, POLL_MS);
        if (t->load_code == 0)
            load_one(t, first + i);
    }
    while (quoit_pending(t->q) > 0)
        quoit_poll(t->q, -1);
    if (t->load_code < 0)
        return report_result(t->bench->cli, "bench: loading",
                             slice_of(t->load_key, t->prefix_len + BENCH_KEY_DIGITS),
                             &t->load_result);
    return interrupted() ? CLI_INTERRUPTED : CLI_OK;
}

/* ---- life -------------------------------------------------------------------------------- */

/* Before any key is loaded. A failure to find out shows in the requests that follow. */
static int check_strong(const struct cli *cli)
{
    struct quoit_buckets told = {.size = sizeof(told)};
    uint32_t id = cli->bucket ? cli->bucket : QUOIT_BUCKET_DEFAULT;

    quoit_buckets(cli->q, QUOIT_BUCKET_LIST, NULL, &told, NULL, NULL);
    for (size_t i = 0; i < told.n_buckets; i++) {
        if (told.states[i]->request_id == id && told.buckets[i].kind == QUOIT_BUCKET_LWW) {
            report_not_strong(cli, "bench --write");
            return CLI_ERROR;
        }
    }
    return CLI_OK;
}

static int connect_thread(struct bench_thread *t, uint64_t clients)
{
    struct cli cli = *t->bench->cli;
    uint64_t connections = t->bench->config->connections;
    int code;

    cli.config.connections = (uint32_t)(connections ? connections : clients);
    quoit_config_set_per_worker(&cli.config, t->bench->config->per_worker);
    cli.config.max_requests = (uint32_t)t->n_hands;
    cli.config.max_bytes = SIZE_MAX; /* bounded by the hands */
    code = cli_connect_bucket(&cli);
    t->q = cli.q;
    t->bench->cli->bucket = cli.bucket; /* no thread runs yet */
    if (code == CLI_OK)
        code = cli_greet(&cli);
    return code == CLI_OK && t->bench->config->write != BENCH_PUT ? check_strong(&cli) : code;
}

int bench_thread_new(struct bench *bench, uint64_t index, struct bench_thread **ret)
{
    const struct bench_config *c = bench->config;
    uint64_t clients = c->clients / c->threads + (index < c->clients % c->threads), i;
    struct bench_thread *t = calloc(1, sizeof(*t));

    *ret = t;
    if (t) {
        t->hands = calloc(clients * c->depth, sizeof(*t->hands));
        t->client_ops = calloc(clients, sizeof(*t->client_ops));
    }
    if (!t || !t->hands || !t->client_ops)
        return report_exit(CLI_ERROR, "bench: out of memory");
    t->bench = bench;
    t->n_clients = clients;
    t->n_hands = clients * c->depth;
    for (i = 0; i < t->n_hands; i++) {
        t->hands[i].thread = t;
        t->hands[i].client = (uint32_t)(i % clients);
        /* Unless requests name their lanes, a handle opens no second connection to a node. */
        t->hands[i].lane = !c->connections      ? 1 + t->hands[i].client
                           : c->connections > 1 ? 1 + (uint32_t)(i % c->connections)
                                                : 0;
        t->hands[i].next_idle = t->idle;
        t->idle = &t->hands[i];
    }
    bench_random_init(&t->random, c->seed * 1000003 + index);
    t->prefix_len = strlen(c->prefix);
    memcpy(t->key, c->prefix, t->prefix_len);
    return connect_thread(t, clients);
}

void bench_thread_free(struct bench_thread *t)
{
    if (!t)
        return;
    quoit_free(t->q);
    free(t->hands);
    free(t->client_ops);
    free(t);
}

const struct bench_stats *bench_thread_stats(const struct bench_thread *t)
{
    return &t->stats;
}
