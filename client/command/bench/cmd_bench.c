/* cmd_bench: options, threads, and the result of `quoit bench` (bench.h). */
#include <ctype.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "client/command/bench/bench.h"
#include "client/command/bench/bench_account_total.h"
#include "client/command/bench/bench_assert.h"
#include "client/command/shared/cli/progress.h"
#include "proto/os/clocks.h"
#include "proto/text/text.h"

#define BENCH_CLIENTS_MAX 4096u
#define BENCH_DEPTH_MAX 1024u
#define BENCH_THREADS_MAX 64u
#define BENCH_HANDS_MAX (1u << 20)
#define PROGRESS_MS 100

enum phase {
    PHASE_LOAD,
    PHASE_RUN
};

struct team {
    struct bench bench;
    const struct bench_config *config;
    struct bench_thread *threads[BENCH_THREADS_MAX];
    struct bench_stats *stats; /* merged */
    double seconds, client_cpu;
    int64_t sum_before, sum_after; /* of the accounts */
    bool has_sums;
};

/* ---- options ----------------------------------------------------------------------------- */

static int parse_mix(const struct cli *cli, struct bench_config *c)
{
    static const struct {
        uint64_t reads;
        enum bench_distribution distribution;
        char mix;
    } mixes[] = {{50, BENCH_ZIPF, 'a'},
                 {95, BENCH_ZIPF, 'b'},
                 {100, BENCH_ZIPF, 'c'},
                 {95, BENCH_LATEST, 'd'},
                 {50, BENCH_ZIPF, 'f'}};
    const char *name = cli->opt.of[OPT_MIX];
    size_t i;

    if (!name)
        return CLI_OK;
    if (cli->opt.of[OPT_READS])
        return report_usage(cli, "--mix says how many reads; leave out --reads");
    for (i = 0; i < sizeof(mixes) / sizeof(mixes[0]); i++) {
        if (name[0] == mixes[i].mix && !name[1]) {
            c->mix = mixes[i].mix;
            c->reads = mixes[i].reads;
            c->distribution = mixes[i].distribution;
            return CLI_OK;
        }
    }
    return report_usage(cli, "--mix %s: it is a, b, c, d or f%s", name,
                        !strcmp(name, "e") ? " (e needs range scans)" : "");
}

static const char *const writes[] = {
    [BENCH_PUT] = "put", [BENCH_ADD] = "add", [BENCH_CAS] = "cas", [BENCH_TRANSFER] = "transfer"};

static int parse_numbers(const struct cli *cli, struct bench_config *c)
{
    const struct {
        enum opt_id id;
        uint64_t min, max, *to;
    } numbers[] = {
        {OPT_READS, 0, 100, &c->reads},
        {OPT_KEYS, 1, BENCH_KEYS_MAX, &c->keys},
        {OPT_VALUE_SIZE, 0, QUOIT_VALUE_BYTES_MAX, &c->value_size},
        {OPT_CLIENTS, 1, BENCH_CLIENTS_MAX, &c->clients},
        {OPT_DEPTH, 1, BENCH_DEPTH_MAX, &c->depth},
        {OPT_THREADS, 1, BENCH_THREADS_MAX, &c->threads},
        {OPT_SEED, 0, UINT64_MAX / 2000000, &c->seed},
        {OPT_RATE, 1, 100000000, &c->rate},
    };
    size_t i;
    int code = CLI_OK;

    for (i = 0; i < sizeof(numbers) / sizeof(numbers[0]) && code == CLI_OK; i++)
        code = cli_number(cli, numbers[i].id, numbers[i].min, numbers[i].max, numbers[i].to);
    return code;
}

static int parse_connections(const struct cli *cli, struct bench_config *c)
{
    const char *text = cli->opt.of[OPT_CONNECTIONS];

    if (!text || isdigit((unsigned char)*text))
        return cli_number(cli, OPT_CONNECTIONS, 1, QUOIT_CONNECTIONS_MAX, &c->connections);
    if (strcmp(text, "auto") != 0)
        return report_usage(cli, "--connections %s: auto, or a number from 1 to %u", text,
                            (unsigned)QUOIT_CONNECTIONS_MAX);
    c->connections = 1;
    c->per_worker = true;
    return CLI_OK;
}

static int parse_config(const struct cli *cli, struct bench_config *c)
{
    char message[256];
    int code = parse_mix(cli, c);

    if (code == CLI_OK)
        code = cli_choice(cli, OPT_DISTRIBUTION, &c->distribution);
    if (code == CLI_OK)
        code = cli_choice(cli, OPT_WRITE, &c->write);
    if (code == CLI_OK && c->write != BENCH_PUT && c->mix == 'd')
        return report_usage(cli, "the writes of --mix d are inserts; leave out --write");
    if (code == CLI_OK)
        code = parse_numbers(cli, c);
    if (code == CLI_OK)
        code = parse_connections(cli, c);
    if (code == CLI_OK)
        code = cli_duration_us(cli, OPT_DURATION, &c->duration_us);
    if (code == CLI_OK)
        code = cli_duration_us(cli, OPT_WARMUP, &c->warmup_us);
    if (code != CLI_OK)
        return code;
    if (cli->opt.of[OPT_PREFIX])
        c->prefix = cli->opt.of[OPT_PREFIX];
    if (strlen(c->prefix) > BENCH_PREFIX_MAX)
        return report_usage(cli, "--prefix: at most %d bytes", BENCH_PREFIX_MAX);
    c->no_load = cli->opt.of[OPT_NO_LOAD] != NULL;
    c->repeat = cli->opt.of[OPT_REPEAT] != NULL;
    c->skip_late = cli->opt.of[OPT_SKIP_LATE] != NULL;
    if (c->skip_late && !c->rate)
        return report_usage(cli, "--skip-late needs a schedule; give --rate");
    if (c->duration_us == 0 || c->duration_us > 86400000000ull)
        return report_usage(cli, "--duration: a time up to 24h");
    if (c->clients * c->depth > BENCH_HANDS_MAX)
        return report_usage(cli, "--clients x --depth: at most %u together", BENCH_HANDS_MAX);
    if (c->write == BENCH_TRANSFER && c->keys < 2)
        return report_usage(cli, "a transfer needs two accounts; give --keys 2 or more");
    if (c->write == BENCH_TRANSFER && cli->opt.of[OPT_TTL])
        return report_usage(cli, "accounts that expire would change the sum; leave out --ttl");
    if (c->threads > c->clients)
        c->threads = c->clients;
    if (cli->opt.of[OPT_ASSERT] &&
        bench_assert(cli->opt.of[OPT_ASSERT], NULL, message, sizeof(message)) < 0)
        return report_usage(cli, "--assert: %s", message);
    return CLI_OK;
}

/* ---- threads ----------------------------------------------------------------------------- */

struct task {
    struct team *team;
    enum phase phase;
    uint64_t index;
    int code;
    atomic_bool done;
    pthread_t id;
};

static void *run_task(void *ctx)
{
    struct task *task = ctx;
    const struct bench_config *c = task->team->config;
    struct bench_thread *t = task->team->threads[task->index];
    uint64_t first = c->keys * task->index / c->threads;
    uint64_t end = c->keys * (task->index + 1) / c->threads;

    if (task->phase == PHASE_LOAD)
        task->code = bench_thread_load(t, first, end - first);
    else
        bench_thread_run(t);
    atomic_store(&task->done, true);
    return NULL;
}

static bool all_done(struct task *tasks, uint64_t n)
{
    uint64_t i;

    for (i = 0; i < n; i++) {
        if (!atomic_load(&tasks[i].done))
            return false;
    }
    return true;
}

static void watch(struct team *team, struct task *tasks, const char *what, uint64_t all_ns,
                  uint64_t all_ops)
{
    uint64_t start = clock_ns(), n;
    struct progress p;
    double took;

    progress_init(&p, team->bench.cli, what);
    while (p.shown && !all_done(tasks, team->config->threads)) {
        usleep(PROGRESS_MS * 1000); /* nothing depends on it: it only paces the drawing */
        n = atomic_load(&team->bench.n_done);
        took = (double)(clock_ns() - start);
        progress_show(&p, all_ops ? (double)n / (double)all_ops : took / (double)all_ns, n,
                      (double)n / (took / 1e9));
    }
    progress_clear(&p);
}

static int run_phase(struct team *team, enum phase phase)
{
    const struct bench_config *c = team->config;
    struct task tasks[BENCH_THREADS_MAX];
    uint64_t i;
    int code = CLI_OK;

    atomic_store(&team->bench.n_done, 0);
    for (i = 0; i < c->threads; i++) {
        tasks[i] = (struct task){.team = team, .phase = phase, .index = i};
        if (pthread_create(&tasks[i].id, NULL, run_task, &tasks[i]) != 0) {
            report("bench: cannot start a thread");
            exit(CLI_ERROR); /* the running threads cannot be stopped */
        }
    }
    watch(team, tasks, phase == PHASE_LOAD ? "bench: loading" : "bench",
          (c->warmup_us + c->duration_us) * 1000, phase == PHASE_LOAD ? c->keys : 0);
    for (i = 0; i < c->threads; i++) {
        pthread_join(tasks[i].id, NULL);
        code = code == CLI_OK ? tasks[i].code : code;
    }
    return code;
}

/* ---- result ------------------------------------------------------------------------------ */

static void merge(struct team *team)
{
    struct bench_stats *all = team->stats;
    const struct bench_stats *s;
    uint64_t i, j;

    for (i = 0; i < team->config->threads; i++) {
        s = bench_thread_stats(team->threads[i]);
        all->errors += s->errors;
        all->not_found += s->not_found;
        all->conflicts += s->conflicts;
        all->refused += s->refused;
        all->skipped += s->skipped;
        all->completed += s->completed;
        all->in_time += s->in_time;
        if (s->wait_max_ns > all->wait_max_ns)
            all->wait_max_ns = s->wait_max_ns;
        if (i == 0 || s->client_ops_min < all->client_ops_min)
            all->client_ops_min = s->client_ops_min;
        if (s->client_ops_max > all->client_ops_max)
            all->client_ops_max = s->client_ops_max;
        for (j = 0; j < BENCH_ERROR_CODES; j++)
            all->error_codes[j] += s->error_codes[j];
        histogram_merge(&all->reads, &s->reads);
        histogram_merge(&all->writes, &s->writes);
        if (s->last_ns > all->last_ns)
            all->last_ns = s->last_ns;
    }
}

static struct field latency_field(const struct histogram *h)
{
    json_t *latency = FIELDS({
        field_real("p50_us", (double)histogram_quantile(h, 0.5) / 1e3),
        field_real("p99_us", (double)histogram_quantile(h, 0.99) / 1e3),
        field_real("p999_us", (double)histogram_quantile(h, 0.999) / 1e3),
        field_real("max_us", (double)h->max / 1e3),
    });

    return field_json(NULL, latency);
}

static json_t *side_json(const struct team *team, const struct histogram *h)
{
    return FIELDS({field_int("ops", h->count),
                   field_real("ops_per_s", (double)h->count / team->seconds), latency_field(h)});
}

static json_t *codes_json(const struct bench_stats *s)
{
    json_t *o = json_object();

    for (int i = 0; i < BENCH_ERROR_CODES; i++) {
        if (s->error_codes[i])
            fields_add(o, field_int(quoit_error_name(-i), s->error_codes[i]));
    }
    return o;
}

static json_t *transfers_json(const struct team *team)
{
    const struct bench_stats *s = team->stats;

    return FIELDS({
        field_int("refused", s->refused),
        field_real("wait_max_us", (double)s->wait_max_ns / 1e3),
        field_int("client_ops_min", s->client_ops_min),
        field_int("client_ops_max", s->client_ops_max),
        FIELD_IF(team->has_sums, field_json("sum_before", json_integer(team->sum_before))),
        FIELD_IF(team->has_sums, field_json("sum_after", json_integer(team->sum_after))),
    });
}

static json_t *schedule_json(const struct team *team)
{
    const struct bench_stats *s = team->stats;
    double seconds = (double)(team->bench.stop_ns - team->bench.start_ns) / 1e9;

    return FIELDS({
        field_real("completed_per_s", (double)s->completed / seconds),
        field_real("in_time_per_s", (double)s->in_time / seconds),
        field_int("skipped", s->skipped),
    });
}

static json_t *result_json(const struct team *team)
{
    static const char *const distributions[] = {"uniform", "zipf", "latest"};
    const struct cli *cli = team->bench.cli;
    const struct bench_config *c = team->config;
    const struct bench_stats *s = team->stats;
    struct histogram *all = calloc(1, sizeof(*all));
    json_t *o;

    if (!all)
        return json_object();
    histogram_merge(all, &s->reads);
    histogram_merge(all, &s->writes);
    o = FIELDS({
        field_int("ops", all->count),
        field_real("seconds", team->seconds),
        field_real("ops_per_s", (double)all->count / team->seconds),
        field_int("errors", s->errors),
        field_int("not_found", s->not_found),
        field_int("conflicts", s->conflicts),
        latency_field(all),
        field_json("reads", side_json(team, &s->reads)),
        field_json("writes", side_json(team, &s->writes)),
        FIELD_IF(c->write == BENCH_TRANSFER, field_json(NULL, transfers_json(team))),
        FIELD_IF(c->rate, field_json(NULL, schedule_json(team))),
        field_json("error_codes", codes_json(s)),
        field_real("client_cpu_seconds", team->client_cpu),
        FIELD_IF(c->mix, field_text("mix", text_format("%c", c->mix).s)),
        field_int("reads_percent", c->reads),
        field_text("write", writes[c->write]),
        field_int("keys", c->keys),
        field_int("value_size", c->value_size),
        field_int("clients", c->clients),
        field_int("depth", c->depth),
        field_text("distribution", distributions[c->distribution]),
        field_int("rate", c->rate),
        FIELD_IF(c->connections, field_text("connections", cli->opt.of[OPT_CONNECTIONS])),
        FIELD_IF(cli->opt.of[OPT_BUCKET], field_text("bucket", cli->opt.of[OPT_BUCKET])),
        FIELD_IF(cli->life.ttl_ms, field_int("ttl_ms", cli->life.ttl_ms)),
    });
    free(all);
    return o;
}

static void print_side(const char *name, const json_t *o)
{
    static const char *const columns[] = {"p50_us", "p99_us", "p999_us", "max_us"};

    printf("%-7s %12s %11s", name,
           text_count((uint64_t)json_number_value(json_object_get(o, "ops"))).s,
           text_count((uint64_t)json_number_value(json_object_get(o, "ops_per_s"))).s);
    for (size_t i = 0; i < 4; i++)
        printf(" %10s",
               text_us((uint64_t)(json_number_value(json_object_get(o, columns[i])) + 0.5)).s);
    putchar('\n');
}

static void print_transfers(const struct team *team)
{
    const struct bench_stats *s = team->stats;

    printf("; %s more were refused, since the account lacked the amount\n",
           text_count(s->refused).s);
    printf("the longest wait was %s; each client finished %s to %s",
           text_us(s->wait_max_ns / 1000).s, text_count(s->client_ops_min).s,
           text_counted(s->client_ops_max, "transaction").s);
    if (team->has_sums)
        printf("\nthe sum of all accounts was %" PRId64 ", and is %" PRId64, team->sum_before,
               team->sum_after);
}

static void print_table(const struct team *team, const json_t *o)
{
    const struct bench_config *c = team->config;
    const struct bench_stats *s = team->stats;
    int i;

    printf("%s in %.1f s, %" PRIu64 " error%s, %" PRIu64 " not found\n\n",
           text_counted(s->reads.count + s->writes.count, "operation").s, team->seconds, s->errors,
           text_plural(s->errors), s->not_found);
    printf("%-7s %12s %11s %10s %10s %10s %10s\n", "", "OPS", "OPS/S", "P50", "P99", "P99.9",
           "MAX");
    print_side("all", o);
    print_side("reads", json_object_get(o, "reads"));
    print_side("writes", json_object_get(o, "writes"));
    if (c->write == BENCH_TRANSFER)
        printf("\n%" PRIu64 " accounts", c->keys);
    else
        printf("\n%" PRIu64 " key%s of %" PRIu64 " byte%s", c->keys, text_plural(c->keys),
               c->value_size, text_plural(c->value_size));
    printf(", %" PRIu64 " client%s x %" PRIu64 ", %" PRIu64 " %% reads", c->clients,
           text_plural(c->clients), c->depth, c->reads);
    if (c->rate)
        printf(", open loop at %" PRIu64 "/s", c->rate);
    if (s->skipped || s->in_time < s->completed)
        printf("\nbehind schedule: %s/s succeeded within their timeout, and %s were skipped",
               text_count((uint64_t)json_number_value(json_object_get(o, "in_time_per_s"))).s,
               text_count(s->skipped).s);
    if (c->write != BENCH_PUT)
        printf("\nwrites are %s%s", writes[c->write], c->write == BENCH_TRANSFER ? "s" : "");
    if (c->write == BENCH_TRANSFER)
        print_transfers(team);
    if (c->write == BENCH_CAS)
        printf("; %" PRIu64 " more failed with a conflict", s->conflicts);
    printf("\nthis client used %.1f s of CPU\n", team->client_cpu);
    for (i = 0; i < BENCH_ERROR_CODES; i++) {
        if (s->error_codes[i])
            printf("%10" PRIu64 " x %s: %s\n", s->error_codes[i], quoit_error_name(-i),
                   quoit_error_text(-i));
    }
}

/* A missing right does not pass by itself, and refusals are quicker than work. */
static bool report_refusals(const struct team *team)
{
    static const int codes[] = {QUOIT_ERR_DENIED, QUOIT_ERR_LOGIN, QUOIT_ERR_TLS};

    for (size_t i = 0; i < sizeof(codes) / sizeof(codes[0]); i++) {
        if (team->stats->error_codes[codes[i]] == 0)
            continue;
        report("bench: operations were refused: %s. " CLI_SEE_RIGHTS, quoit_error_text(-codes[i]));
        report_access_advice(team->bench.cli, -codes[i]);
        return true;
    }
    return false;
}

static int print_result(struct team *team)
{
    struct cli *cli = team->bench.cli;
    json_t *o = result_json(team);
    char message[256];
    int code = CLI_OK, r;

    if (cli_is_json(cli))
        cli_json_print(cli, json_incref(o));
    else
        print_table(team, o);
    if (report_refusals(team)) {
        code = CLI_DENIED;
    } else if (team->stats->reads.count + team->stats->writes.count == 0) {
        report("bench: not one operation succeeded");
        code = CLI_ERROR;
    }
    if (team->has_sums && team->sum_after != team->sum_before)
        code = report_exit(CLI_ERROR,
                           "bench: the sum of all accounts has changed. Unless another program has "
                           "written these keys, a transfer was only partly applied");
    if (cli->opt.of[OPT_ASSERT]) {
        r = bench_assert(cli->opt.of[OPT_ASSERT], o, message, sizeof(message));
        if (r != 1)
            report("bench: assertion failed: %s", message);
        code = r == 1 ? code : r == 0 ? CLI_ASSERTION : CLI_USAGE;
    }
    json_decref(o);
    return interrupted() ? CLI_INTERRUPTED : code;
}

/* ---- the whole --------------------------------------------------------------------------- */

static int prepare(struct team *team)
{
    const struct bench_config *c = team->config;
    struct bench_random random;
    uint64_t i, n = c->value_size + BENCH_VALUE_SPREAD;
    int code = CLI_OK;

    team->stats = calloc(1, sizeof(*team->stats));
    team->bench.values = malloc(n + sizeof(uint64_t));
    team->bench.inserts = calloc(1, sizeof(*team->bench.inserts));
    team->bench.seen = calloc(c->write == BENCH_CAS ? c->keys : 1, sizeof(*team->bench.seen));
    if (!team->stats || !team->bench.values || !team->bench.inserts || !team->bench.seen)
        return report_exit(CLI_ERROR, "bench: out of memory");
    bench_random_init(&random, c->seed);
    for (i = 0; i < n; i += sizeof(uint64_t)) {
        uint64_t word = bench_random_next(&random);

        memcpy(team->bench.values + i, &word, sizeof(word));
    }
    if (c->distribution != BENCH_UNIFORM)
        bench_zipf_init(&team->bench.zipf, c->keys);
    bench_inserts_init(team->bench.inserts, c->keys);
    for (i = 0; i < c->threads && code == CLI_OK; i++)
        code = bench_thread_new(&team->bench, i, &team->threads[i]);
    return code;
}

static int sum_again(struct team *team)
{
    int code = bench_sum(&team->bench, &team->sum_after);

    /* A transfer whose outcome was unknown may have taken effect between two of the reads. */
    if (code == CLI_OK && team->sum_after != team->sum_before)
        code = bench_sum(&team->bench, &team->sum_after);
    team->has_sums = code == CLI_OK;
    return code;
}

static int measure(struct team *team)
{
    const struct bench_config *c = team->config;
    uint64_t now = clock_ns();
    double cpu = clock_cpu_seconds();
    int sum_code, code;

    team->bench.start_ns = now + c->warmup_us * 1000;
    team->bench.stop_ns = team->bench.start_ns + c->duration_us * 1000;
    run_phase(team, PHASE_RUN);
    team->client_cpu = clock_cpu_seconds() - cpu;
    merge(team);
    now = clock_ns();
    if (interrupted() && now < team->bench.stop_ns)
        team->bench.stop_ns = now;
    /* The measured time is the window; in open loop it extends to the last success. */
    if (!c->rate || team->stats->last_ns < team->bench.stop_ns)
        team->stats->last_ns = team->bench.stop_ns;
    team->seconds = (double)(team->stats->last_ns - team->bench.start_ns) / 1e9;
    if (team->stats->last_ns <= team->bench.start_ns)
        return CLI_INTERRUPTED; /* before anything was measured */
    sum_code = c->write == BENCH_TRANSFER ? sum_again(team) : CLI_OK;
    code = print_result(team);
    return code == CLI_OK ? sum_code : code;
}

static int cmd_bench(struct cli *cli)
{
    struct bench_config config = {.reads = 50,
                                  .keys = 100000,
                                  .value_size = 100,
                                  .clients = 50,
                                  .depth = 1,
                                  .threads = 1,
                                  .seed = 1,
                                  .duration_us = 5000000,
                                  .warmup_us = 1000000,
                                  .prefix = "bench:"};
    struct team team = {.bench = {.cli = cli, .config = &config}, .config = &config};
    int code = parse_config(cli, &config);
    uint64_t i;

    if (code == CLI_OK)
        code = prepare(&team);
    if (code == CLI_OK) {
        interrupt_catch();
        if (!config.no_load)
            code = run_phase(&team, PHASE_LOAD);
    }
    if (code == CLI_OK && config.write == BENCH_TRANSFER)
        code = bench_sum(&team.bench, &team.sum_before);
    if (code == CLI_OK)
        code = measure(&team);
    for (i = 0; i < BENCH_THREADS_MAX; i++)
        bench_thread_free(team.threads[i]);
    free(team.bench.values);
    free(team.bench.inserts);
    free(team.bench.seen);
    free(team.stats);
    return code;
}

const struct verb verb_bench = {
    .name = "bench",
    .usage = "",
    .summary = "Benchmark the cluster's throughput and latency.",
    .about = "Loads its own keys, warms up, then measures. The keys start with `bench:` unless\n"
             "you give --prefix. The --mix workloads follow YCSB:\n"
             "  a  50 % reads, 50 % puts             b  95 % reads, 5 % puts\n"
             "  c  reads only                        f  50 % reads, 50 % read-then-put\n"
             "  d  95 % reads of the newest keys, 5 % inserts\n"
             "Mix d uses the `latest` distribution, and the others use `zipf`.\n\n"
             "Without --rate, each client sends its next request when a reply arrives (closed\n"
             "loop). With --rate, requests start on a schedule and latency is measured from\n"
             "the scheduled time, so stalls are not hidden. Throughput is successful\n"
             "operations per second of --duration; with --rate, that time extends to the last\n"
             "success, but never to a failure. To measure an overload, add --skip-late, which\n"
             "skips the requests that cannot start within a tenth of their timeout.\n\n"
             "Each client keeps to its own connections. With --connections, a thread's clients\n"
             "share one handle, which routes each request; `auto` is the library's default.\n\n"
             "In a strong bucket, --write add increments counters that start at 0. --write cas\n"
             "puts only if the key still has the version that bench last saw; a lost race\n"
             "counts as a conflict, not as an operation.\n"
             "With --write transfer, the keys are accounts that start at " BENCH_BALANCE
             ". A write is a\n"
             "transaction that moves an amount between two accounts if the first can cover it,\n"
             "and a read fetches two accounts. The total must be unchanged at the end.",
    .examples = "  quoit bench\n"
                "  quoit bench --mix b --clients 16 --duration 30s\n"
                "  quoit bench -b accounts --reads 0 --write cas         only compare-and-set\n"
                "  quoit bench -b accounts --write transfer --keys 10    ten hot accounts\n"
                "  quoit bench --rate 5000 --assert 'p99_us<5000,errors=0' -o json\n",
    .outputs = "table|json|jsonl",
    .options = OPTIONS(OPT_MIX, OPT_READS, OPT_WRITE, OPT_KEYS, OPT_VALUE_SIZE, OPT_CLIENTS,
                       OPT_CONNECTIONS, OPT_DEPTH, OPT_DISTRIBUTION, OPT_RATE, OPT_SKIP_LATE,
                       OPT_DURATION, OPT_WARMUP, OPT_THREADS, OPT_SEED, OPT_PREFIX, OPT_NO_LOAD,
                       OPT_TTL, OPT_REPEAT, OPT_ASSERT),
    .common = OPTIONS(OPTS_OF_RECORDS, OPT_QUIET),
    .exits = "0 measured, 11 an assertion failed, 5 no node reachable, 1 nothing worked\n"
             "      or the sum has changed",
    .see_also = "quoit ping",
    .run = cmd_bench,
};
