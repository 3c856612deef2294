/* metrics: this node's figures in Prometheus' text format 0.0.4.
 *
 * One table gives each metric's name, help text and source. To add a metric, add a line; a counter
 * of the workers needs nothing else. Names have the prefix quoit_ and base units, and counters end
 * in _total. Figures are per node, never per partition, so that a large ring does not make a scrape
 * larger.
 *
 * Figures of the workers and the store come from the last measurement (load.c), and are at most a
 * second old. Counts and times of responses are up to date.
 */
#include "server/edge/monitor/metrics.h"
#include "proto/err.h"
#include "server/core/membership/verdict.h"
#include "server/core/value/ring.h"
#include "server/edge/control/control.h"
#include "server/edge/control/status.h"
#include "server/edge/monitor/http.h"
#include "server/edge/security/audit.h"
#include "server/edge/security/passwords.h"
#include "server/edge/worker/worker_loop.h"
#include <inttypes.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <sys/resource.h>

/* Bounds of the histogram's buckets: powers of two of a microsecond, from 64 us to 67 s. */
#define TIME_FIRST 6u
#define TIME_LAST 26u
#define LINE_BYTES 512u

/* What a page is made from. */
struct page {
    const struct control *c;
    const struct http *http;
    struct tls_state tls; /* if the node has TLS */
    struct password_counts passwords;
    struct audit_counts audit;
    struct buf *out;
    struct wire_status_result status; /* if there is a ring */
    bool has_status;
    int rc;
};

/* ---- lines --------------------------------------------------------------------------------- */

static void put(struct page *p, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
static void put(struct page *p, const char *fmt, ...)
{
    char line[LINE_BYTES];
    va_list args;
    int n;

    va_start(args, fmt);
    n = vsnprintf(line, sizeof(line), fmt, args);
    va_end(args);
    if (n < 0 || (size_t)n >= sizeof(line) || buf_append(p->out, line, (size_t)n) < 0)
        p->rc = -ERR_NO_MEMORY;
}

/* A label's value. It is printable ASCII, in which two characters need escaping. */
struct label {
    char s[2 * LIMIT_NAME_BYTES + 1];
};

static struct label label(struct slice s)
{
    struct label l;
    size_t n = 0;

    for (size_t i = 0; i < s.len && n + 2 < sizeof(l.s); i++) {
        if (s.data[i] == '"' || s.data[i] == '\\')
            l.s[n++] = '\\';
        l.s[n++] = (char)s.data[i];
    }
    l.s[n] = '\0';
    return l;
}

/* ---- those with labels --------------------------------------------------------------------- */

static const char *const outcome_names[METER_OUTCOMES] = {[METER_OK] = "ok",
                                                          [METER_NOT_FOUND] = "not_found",
                                                          [METER_CONFLICT] = "conflict",
                                                          [METER_NEW_TERM] = "new_term",
                                                          [METER_NO_QUORUM] = "no_quorum",
                                                          [METER_UNKNOWN] = "unknown_outcome",
                                                          [METER_DEADLINE] = "deadline",
                                                          [METER_OVERLOADED] = "overloaded",
                                                          [METER_NO_SPACE] = "no_space",
                                                          [METER_CLOCK] = "clock",
                                                          [METER_NOT_SERVING] = "not_serving",
                                                          [METER_CORRUPT] = "corrupt",
                                                          [METER_BAD_REQUEST] = "bad_request",
                                                          [METER_DENIED] = "denied",
                                                          [METER_ERROR] = "error"};

/* Sum over all workers of the meter at `offset` in struct meters. */
static uint64_t sum(const struct control *c, size_t offset)
{
    uint64_t n = 0;

    for (uint32_t i = 0; i < c->node->n_workers; i++)
        n += meter_get(
            (const meter *)(const void *)((const char *)&c->node->workers[i]->meters + offset));
    return n;
}

/* Series for operations on data exist from the start, so that a rate shows the first error. Other
 * series appear once they have counted something. */
static void write_requests(struct page *p, const char *name)
{
    for (uint32_t verb = 1; verb < METER_VERBS; verb++)
        for (uint32_t o = 0; o < METER_OUTCOMES; o++) {
            uint64_t n = sum(p->c, offsetof(struct meters, answers[0][0]) +
                                       (verb * METER_OUTCOMES + o) * sizeof(meter));

            if (n > 0 || op_touches_records((enum wire_op)verb))
                put(p, "%s{verb=\"%s\",outcome=\"%s\"} %" PRIu64 "\n", name, op_table[verb].label,
                    outcome_names[o], n);
        }
}

static void write_times_of(struct page *p, const char *name, uint32_t verb)
{
    uint64_t n = 0, total_us;
    uint32_t b = 0;

    for (uint32_t e = TIME_FIRST; e <= TIME_LAST; e++) {
        for (; b < METER_BUCKETS && meter_bucket_us(b) < 1ull << e; b++)
            n += sum(p->c, offsetof(struct meters, took[0][0]) +
                               (verb * METER_BUCKETS + b) * sizeof(meter));
        put(p, "%s_bucket{verb=\"%s\",le=\"%.9g\"} %" PRIu64 "\n", name, op_table[verb].label,
            (double)(1ull << e) / 1e6, n);
    }
    for (; b < METER_BUCKETS; b++)
        n += sum(p->c,
                 offsetof(struct meters, took[0][0]) + (verb * METER_BUCKETS + b) * sizeof(meter));
    total_us = sum(p->c, offsetof(struct meters, took_us[0]) + verb * sizeof(meter));
    put(p, "%s_bucket{verb=\"%s\",le=\"+Inf\"} %" PRIu64 "\n", name, op_table[verb].label, n);
    put(p, "%s_sum{verb=\"%s\"} %.6f\n", name, op_table[verb].label, (double)total_us / 1e6);
    put(p, "%s_count{verb=\"%s\"} %" PRIu64 "\n", name, op_table[verb].label, n);
}

static void write_times(struct page *p, const char *name)
{
    for (uint32_t verb = 1; verb < METER_VERBS; verb++)
        if (op_touches_records((enum wire_op)verb))
            write_times_of(p, name, verb);
}

static void write_info(struct page *p, const char *name)
{
    const struct node *n = p->c->node;
    struct label node = label(slice_str(n->disk.name));
    char cluster[2 * WIRE_ID_BYTES + 1] = "";

    for (size_t i = 0; i < WIRE_ID_BYTES && !wire_id_is_zero(&n->disk.cluster_id); i++)
        snprintf(cluster + 2 * i, 3, "%02x", n->disk.cluster_id.b[i]);
    put(p, "%s{version=\"%s\",node=\"%s\",cluster=\"%s\"} 1\n", name, QUOIT_VERSION, node.s,
        cluster);
}

static void write_peers(struct page *p, const char *name)
{
    for (size_t i = 0; p->has_status && i < p->status.n_members; i++) {
        const struct wire_member_status *m = &p->status.members[i];
        struct label node = label(m->member.name);
        bool up = verdict_is_up(m->state) && !(m->load.flags & LOAD_UNREACHED);

        put(p, "%s{node=\"%s\"} %d\n", name, node.s, up);
    }
}

static void write_members(struct page *p, const char *name)
{
    static const char *const states[] = {"unheard", "up", "suspect", "down", "stopped"};
    unsigned n[5] = {0};

    for (size_t i = 0; p->has_status && i < p->status.n_members; i++)
        n[p->status.members[i].state]++;
    for (size_t i = 0; i < 5; i++)
        put(p, "%s{state=\"%s\"} %u\n", name, states[i], n[i]);
}

static void write_partitions(struct page *p, const char *name)
{
    for (uint32_t i = 0; p->has_status && i <= p->status.n_replicas && i <= LIMIT_SLOTS_MAX; i++)
        put(p, "%s{live=\"%u\"} %u\n", name, i, p->status.n_by_live[i]);
}

static void write_verdict(struct page *p, const char *name)
{
    static const char *const verdicts[] = {"", "healthy", "degraded", "unavailable"};

    for (uint32_t v = VERDICT_HEALTHY; p->has_status && v <= VERDICT_UNAVAILABLE; v++)
        put(p, "%s{verdict=\"%s\"} %d\n", name, verdicts[v], p->status.verdict == v);
}

static void write_strong_waiting(struct page *p, const char *name)
{
    static const char *const reasons[STRONG_WAITS] = {[STRONG_WAIT_LEADER] = "leader",
                                                      [STRONG_WAIT_TERM] = "term",
                                                      [STRONG_WAIT_KEY] = "key",
                                                      [STRONG_WAIT_REPLICAS] = "replicas"};

    for (uint32_t i = 0; i < STRONG_WAITS; i++)
        put(p, "%s{reason=\"%s\"} %u\n", name, reasons[i], p->c->load.strong.n_waiting[i]);
}

/* ---- TLS, passwords and the audit log ------------------------------------------------------ */

/* A node without TLS has no such series, so that no alert takes it for one that has expired. */
static void put_of_tls(struct page *p, const char *name, uint64_t value)
{
    if (p->c->node->tls)
        put(p, "%s %" PRIu64 "\n", name, value);
}

static void write_certificate_expiry(struct page *p, const char *name)
{
    put_of_tls(p, name, p->tls.self.expires_ms / 1000);
}

static void write_authority_expiry(struct page *p, const char *name)
{
    put_of_tls(p, name, p->tls.authority_expires_ms / 1000);
}

struct series {
    struct page *page;
    const char *name;
};

static void put_user_expiry(void *ctx, struct user_expiry_entry *e)
{
    const struct series *s = ctx;

    put(s->page, "%s{user=\"%s\"} %" PRIu64 "\n", s->name, label(slice_str(e->who.name)).s,
        e->who.expires_ms / 1000);
}

static void write_user_expiry(struct page *p, const char *name)
{
    struct node *n = p->c->node;
    uint64_t generation;
    struct access *access = access_shelf_take(&n->access, &generation);

    user_expiry_walk(&n->user_expiry, access, loop_wall_ms(&p->http->control->loop),
                     put_user_expiry, &(struct series){p, name});
    access_unref(access);
}

static void write_files_stale(struct page *p, const char *name)
{
    put_of_tls(p, name, p->tls.is_stale || p->http->https.is_stale);
}

static void write_handshakes(struct page *p, const char *name)
{
    const struct node *n = p->c->node;
    uint64_t done = 0, failed = 0, refused = 0;

    for (uint32_t i = 0; i <= n->n_workers; i++) {
        const struct loop *l = i < n->n_workers ? &n->workers[i]->loop : &p->c->loop;

        done += atomic_load(&l->shakes.n_done);
        failed += atomic_load(&l->shakes.n_failed);
        refused += atomic_load(&l->shakes.n_refused);
    }
    put(p, "%s{outcome=\"done\"} %" PRIu64 "\n", name, done);
    put(p, "%s{outcome=\"failed\"} %" PRIu64 "\n", name, failed);
    put(p, "%s{outcome=\"refused\"} %" PRIu64 "\n", name, refused);
}

static void write_plain_left(struct page *p, const char *name)
{
    put_of_tls(p, name, p->c->load.now.plain_left_s);
}

static void write_plain_connections(struct page *p, const char *name)
{
    put_of_tls(p, name, p->c->load.now.n_plain);
}

static void write_monitors_plain(struct page *p, const char *name)
{
    put_of_tls(p, name, p->http->n_plain);
}

static void write_monitors_refused(struct page *p, const char *name)
{
    put_of_tls(p, name, p->http->n_refused + p->http->porch.n_turned_away);
}

static void write_passwords(struct page *p, const char *name)
{
    static const char *const verdicts[PASSWORD_LATER] = {[PASSWORD_RIGHT] = "right",
                                                         [PASSWORD_WRONG] = "wrong",
                                                         [PASSWORD_BLOCKED] = "blocked",
                                                         [PASSWORD_BUSY] = "busy"};

    for (uint32_t v = PASSWORD_RIGHT; v < PASSWORD_LATER; v++)
        put(p, "%s{outcome=\"%s\"} %" PRIu64 "\n", name, verdicts[v], p->passwords.verdicts[v]);
}

static void write_password_hashes(struct page *p, const char *name)
{
    put(p, "%s %" PRIu64 "\n", name, p->passwords.hashes);
}

static void write_passwords_waiting(struct page *p, const char *name)
{
    put(p, "%s %u\n", name, p->passwords.n_waiting);
}

static void write_audit_entries(struct page *p, const char *name)
{
    put(p, "%s{outcome=\"written\"} %" PRIu64 "\n", name, p->audit.written);
    put(p, "%s{outcome=\"left_out\"} %" PRIu64 "\n", name, p->audit.left_out);
}

static void write_audit_failing(struct page *p, const char *name)
{
    put(p, "%s %d\n", name, p->audit.file_fails);
}

/* ---- single values ------------------------------------------------------------------------- */

static double ready(const struct control *c)
{
    return http_not_ready(c) == NULL;
}

static double epoch(const struct control *c)
{
    return c->ring ? (double)ring_epoch(c->ring) : 0;
}

static double boot(const struct control *c)
{
    return (double)c->node->disk.boot;
}

static double workers(const struct control *c)
{
    return c->node->n_workers;
}

static double clients(const struct control *c)
{
    return atomic_load_explicit(&c->node->n_clients, memory_order_relaxed);
}

static double cpu_seconds(const struct control *c)
{
    struct rusage u;

    if (getrusage(RUSAGE_SELF, &u) < 0)
        return 0;
    return (double)(u.ru_utime.tv_sec + u.ru_stime.tv_sec) +
           (double)(u.ru_utime.tv_usec + u.ru_stime.tv_usec) / 1e6;
}

static double keys(const struct control *c)
{
    return (double)c->load.now.n_keys;
}

static double space_low(const struct control *c)
{
    return c->load.store.space_low;
}

static double room_low(const struct control *c)
{
    return c->load.disk.state != DISK_HAS_ROOM;
}

static double disk_used(const struct control *c)
{
    return c->load.disk.percent / 100.0;
}

static double clients_max(const struct control *c)
{
    return c->node->clients_max;
}

static double clock_off(const struct control *c)
{
    return (c->load.now.flags & LOAD_CLOCK) != 0;
}

static double gossip_sent(const struct control *c)
{
    return (double)membership_driver_stats(&c->membership).n_sent;
}

static double gossip_probes(const struct control *c)
{
    return (double)membership_driver_stats(&c->membership).n_probes;
}

static double gossip_failed(const struct control *c)
{
    return (double)membership_driver_stats(&c->membership).n_failed_probes;
}

static double gossip_refuted(const struct control *c)
{
    return (double)membership_driver_stats(&c->membership).n_refuted;
}

static double rings_told(const struct control *c)
{
    return (double)c->membership.n_rings;
}

static double rings_patched(const struct control *c)
{
    return (double)c->membership.n_patches;
}

static double gossip_health(const struct control *c)
{
    return membership_driver_stats(&c->membership).health;
}

static double scrubbed_records(const struct control *c)
{
    return (double)c->scrub.total.n_records;
}

static double scrubbed_bytes(const struct control *c)
{
    return (double)c->scrub.total.n_bytes;
}

static double scrubbed_bad(const struct control *c)
{
    return (double)c->scrub.total.n_bad;
}

static double scrubbed_unreadable(const struct control *c)
{
    return (double)c->scrub.total.n_unreadable;
}

static double scrub_rounds(const struct control *c)
{
    return (double)c->scrub.n_rounds;
}

static double rounds(const struct control *c)
{
    return (double)register_driver_stats(&c->ring_register).n_rounds;
}

static double failed_rounds(const struct control *c)
{
    return (double)register_driver_stats(&c->ring_register).n_failed;
}

static double job_running(const struct control *c)
{
    return c->decided && ring_job(c->decided);
}

static double steps_left(const struct control *c)
{
    return c->decided ? (double)ring_wire(c->decided)->n_steps : 0;
}

static double slots_filling(const struct control *c)
{
    return load_slots_filling(c);
}

static double pause_seconds(const struct control *c)
{
    return (double)c->load.now.pause_us / 1e6;
}

static double strong_longest_seconds(const struct control *c)
{
    return (double)c->load.strong.longest_ms / 1e3;
}

/* ---- the table ----------------------------------------------------------------------------- */

enum kind {
    COUNTER,
    GAUGE,
    HISTOGRAM
};

static const char *const kind_names[] = {"counter", "gauge", "histogram"};

struct metric {
    const char *name;
    enum kind kind;
    const char *help;
    /* One of these: */
    void (*write)(struct page *p, const char *name);
    double (*value)(const struct control *c);
    size_t meter; /* 1 + offset in struct meters: the sum over the workers */
    size_t store; /* 1 + offset of a uint64_t in struct store_stats */
};

#define METER(field) .meter = 1 + offsetof(struct meters, field)
#define STORE(field) .store = 1 + offsetof(struct store_stats, field)

static const struct metric metrics[] = {
    {"quoit_info", GAUGE, "Always 1; the labels tell what runs here.", .write = write_info},
    {"quoit_ready", GAUGE, "1 while /readyz says so.", .value = ready},
    {"quoit_boot", GAUGE, "Starts of this data directory.", .value = boot},
    {"quoit_workers", GAUGE, "Threads that serve requests.", .value = workers},
    {"process_cpu_seconds_total", COUNTER, "User and system time of the process.",
     .value = cpu_seconds},

    {"quoit_requests_total", COUNTER, "Requests of clients that were answered, by outcome.",
     .write = write_requests},
    {"quoit_request_seconds", HISTOGRAM,
     "From the wake-up that read a request to the write of its answer.", .write = write_times},
    {"quoit_requests_in_flight", GAUGE, "Requests on data being served.", METER(ops)},
    {"quoit_requests_in_flight_bytes", GAUGE,
     "Bytes of keys and values in the requests being served.", METER(ops_bytes)},
    {"quoit_client_connections", GAUGE, "Connections of clients.", .value = clients},
    {"quoit_client_connections_limit", GAUGE, "Most connections of clients; more are refused.",
     .value = clients_max},
    {"quoit_client_connections_refused_total", COUNTER, "Connections beyond the limit.",
     METER(conns_refused)},
    {"quoit_connections", GAUGE,
     "Connections of the workers: of clients, and links to other nodes.", METER(conns)},
    {"quoit_unsent_bytes", GAUGE,
     "Bytes queued on the workers' connections that the kernel has not taken yet.",
     METER(unsent_bytes)},
    {"quoit_peer_messages_total", COUNTER, "Messages of other nodes and workers.",
     METER(peer_requests)},
    {"quoit_peer_requests_dropped_total", COUNTER,
     "Requests of other nodes that were past their deadline.", METER(peer_dropped)},
    {"quoit_restamped_writes_total", COUNTER, "Writes that were superseded and stamped anew.",
     METER(restamped)},
    {"quoit_read_repairs_total", COUNTER, "Gets that wrote the newest state back to replicas.",
     METER(repairs)},
    {"quoit_repair_comparisons_total", COUNTER, "Replicas compared with others in the background.",
     METER(compared)},
    {"quoit_repair_comparisons_equal_total", COUNTER,
     "Background comparisons that found both replicas equal.", METER(compared_equal)},
    {"quoit_repair_comparisons_failed_total", COUNTER,
     "Background comparisons that came to no result.", METER(compare_failed)},
    {"quoit_repair_fetched_records_total", COUNTER, "Records that were missing and were fetched.",
     METER(pulled)},
    {"quoit_repair_fetched_bytes_total", COUNTER,
     "Bytes of keys and values that repair has fetched.", METER(pulled_bytes)},
    {"quoit_repair_given_records_total", COUNTER, "Records that others fetched from here.",
     METER(told)},
    {"quoit_repair_given_bytes_total", COUNTER,
     "Bytes of keys and values that other nodes have fetched from here.", METER(told_bytes)},
    {"quoit_repair_differing_pairs", GAUGE, "Pairs of replicas that differed when last compared.",
     METER(pairs_differ)},
    {"quoit_repair_pairs_left", GAUGE,
     "Replicas to be compared with since this node was away; 0: what it missed is here.",
     METER(behind)},
    {"quoit_purge_rounds_total", COUNTER,
     "Partitions of which all replicas let their tombstones go, driven from here.",
     METER(purge_rounds)},
    {"quoit_purge_rounds_abandoned_total", COUNTER,
     "Purge rounds that were abandoned; they are retried.", METER(purge_abandoned)},
    {"quoit_repair_healed_records_total", COUNTER,
     "Damaged records that were healed from other replicas.", METER(healed)},
    {"quoit_repair_damaged_records", GAUGE, "Damaged records that wait to be healed.",
     METER(damaged)},
    {"quoit_repair_heals_put_off_total", COUNTER,
     "Damaged records that found too many waiting, and are healed when they are met again.",
     METER(heals_refused)},
    {"quoit_hedged_reads_total", COUNTER, "Slow replicas that a read did not wait for.",
     METER(hedges)},
    {"quoit_clocks_refused_total", COUNTER, "Times of others that were too far ahead.",
     METER(clock_refused)},
    {"quoit_corrupt_records_total", COUNTER,
     "Records of this node that failed their checksum when read.", METER(corrupt)},
    {"quoit_clock_off", GAUGE, "1 while this node's clock is off, so that it stamps no write.",
     .value = clock_off},

    {"quoit_tls_certificate_expiry_timestamp_seconds", GAUGE,
     "When this node's certificate, or another in its chain, expires.",
     .write = write_certificate_expiry},
    {"quoit_tls_authority_expiry_timestamp_seconds", GAUGE,
     "When the authority of this node's certificate expires.", .write = write_authority_expiry},
    {"quoit_tls_user_certificate_expiry_timestamp_seconds", GAUGE,
     "When a user's certificate that is in use here expires, if that is within 30 days.",
     .write = write_user_expiry},
    {"quoit_tls_files_stale", GAUGE,
     "1 while the files in the --tls folder cannot be used, and earlier ones are.",
     .write = write_files_stale},
    {"quoit_tls_handshakes_total", COUNTER,
     "Handshakes with clients and nodes. Refused: by a limit, or because one side has no TLS.",
     .write = write_handshakes},
    {"quoit_tls_plain_left_seconds", GAUGE, "Time for which plain text is still taken beside TLS.",
     .write = write_plain_left},
    {"quoit_tls_plain_connections", GAUGE,
     "Connections of clients and nodes in plain text beside TLS.",
     .write = write_plain_connections},
    {"quoit_monitor_plain_requests_total", COUNTER,
     "Requests in plain HTTP that the HTTPS port has served.", .write = write_monitors_plain},
    {"quoit_monitor_refusals_total", COUNTER,
     "Requests that the HTTPS port refused, and connections that it closed unserved.",
     .write = write_monitors_refused},
    {"quoit_password_checks_total", COUNTER, "Passwords that were given, by outcome.",
     .write = write_passwords},
    {"quoit_password_hashes_total", COUNTER,
     "Passwords that were not remembered, and cost a run of scrypt.",
     .write = write_password_hashes},
    {"quoit_password_checks_waiting", GAUGE, "Passwords that wait for their check.",
     .write = write_passwords_waiting},
    {"quoit_audit_entries_total", COUNTER, "Entries of the audit log: written, or left out.",
     .write = write_audit_entries},
    {"quoit_audit_file_failing", GAUGE, "1 while the file of --audit-log cannot be written.",
     .write = write_audit_failing},

    {"quoit_strong_led_partitions", GAUGE, "Partitions whose strong keys this node leads.",
     METER(strong.led)},
    {"quoit_strong_terms_total", COUNTER,
     "Terms that this node has taken as leader of a partition.", METER(strong.terms)},
    {"quoit_strong_settled_reads_total", COUNTER,
     "Reads that this node answered as leader: the replicas differed, or the value looked expired.",
     METER(strong.settled)},
    {"quoit_strong_restamped_records_total", COUNTER,
     "Records that this node wrote again as leader, to settle them.", METER(strong.restamped)},
    {"quoit_strong_conflicts_total", COUNTER, "Conditions that failed at this node as leader.",
     METER(strong.conflicts)},
    {"quoit_strong_repeated_writes_total", COUNTER,
     "Writes that a client sent again after an unknown outcome.", METER(strong.repeats)},
    {"quoit_strong_handed_requests_total", COUNTER,
     "Requests that were handed to a leader on another node.", METER(strong.handed)},
    {"quoit_strong_waiting_requests", GAUGE,
     "Requests to strong buckets under way, by what they wait for.", .write = write_strong_waiting},
    {"quoit_strong_longest_wait_seconds", GAUGE,
     "Time so far of the request to a strong bucket that has waited longest.",
     .value = strong_longest_seconds},

    {"quoit_store_keys", GAUGE, "Records, deleted ones included until they are purged.",
     .value = keys},
    {"quoit_store_tombstones", GAUGE,
     "Deleted records, and expired ones without their value, in the data file, to be purged.",
     STORE(n_tombstones)},
    {"quoit_store_purged_total", COUNTER,
     "Records that were purged: deleted, expired, or of a dropped bucket.", STORE(n_purged)},
    {"quoit_store_map_bytes", GAUGE, "The largest that the data file may grow to.",
     STORE(map_bytes)},
    {"quoit_store_used_bytes", GAUGE, "Pages of the data file in use.", STORE(used_bytes)},
    {"quoit_store_free_bytes", GAUGE, "Pages of the data file to be used again.",
     STORE(free_bytes)},
    {"quoit_store_snapshot_age_commits", GAUGE,
     "Commits since the oldest snapshot being read, by any process; it keeps what they freed.",
     STORE(snapshot_age)},
    {"quoit_store_memory_records", GAUGE, "Records on their way from the log to the data file.",
     METER(records_in_memory)},
    {"quoit_store_memory_bytes", GAUGE,
     "Bytes that the records in memory may take in the data file.", STORE(in_memory_bytes)},
    {"quoit_store_waiting_operations", GAUGE, "Operations that the store had no room for yet.",
     METER(store_waiting)},
    {"quoit_store_operations_total", COUNTER, "Operations that the store was given.", STORE(n_ops)},
    {"quoit_store_syncs_total", COUNTER, "Syncs of the log.", STORE(n_syncs)},
    {"quoit_store_deferred_reads_total", COUNTER, "Reads that waited for the disk elsewhere.",
     STORE(n_fetched)},
    {"quoit_store_space_low", GAUGE, "1 while puts are refused for want of space.",
     .value = space_low},
    {"quoit_store_room_low", GAUGE, "1 while little room is left for puts, or none.",
     .value = room_low},
    {"quoit_store_room_bytes", GAUGE,
     "Bytes that puts may still add, within the limits of map and disk.", STORE(room_bytes)},
    {"quoit_store_missing_bytes", GAUGE,
     "Bytes that must become free before puts are accepted again.", STORE(missing_bytes)},
    {"quoit_disk_used_ratio", GAUGE,
     "DISK of `quoit admin status`: used part of the room for puts; 1: puts are refused.",
     .value = disk_used},
    {"quoit_filesystem_bytes", GAUGE, "Size of the file system of the data.", STORE(fs_bytes)},
    {"quoit_filesystem_free_bytes", GAUGE, "Free bytes in the file system of the data.",
     STORE(fs_free_bytes)},

    {"quoit_scrub_records_total", COUNTER, "Records that were read again in the background.",
     .value = scrubbed_records},
    {"quoit_scrub_bytes_total", COUNTER, "Bytes of keys and values that the scrub has read.",
     .value = scrubbed_bytes},
    {"quoit_scrub_bad_records_total", COUNTER, "Records that the scrub has found damaged.",
     .value = scrubbed_bad},
    {"quoit_scrub_unreadable_parts_total", COUNTER,
     "Parts of the data file that could not be read: the node is to be replaced.",
     .value = scrubbed_unreadable},
    {"quoit_scrub_rounds_total", COUNTER, "Complete passes of the scrub over all records.",
     .value = scrub_rounds},

    {"quoit_ring_epoch", GAUGE, "Epoch of the ring; 0 while there is none.", .value = epoch},
    {"quoit_register_rounds_total", COUNTER, "Attempts to read or change the ring, from here.",
     .value = rounds},
    {"quoit_register_failed_rounds_total", COUNTER,
     "Attempts to read or change the ring that met a conflict or timed out.",
     .value = failed_rounds},
    {"quoit_job_running", GAUGE, "1 while the cluster is being changed.", .value = job_running},
    {"quoit_job_steps_left", GAUGE, "Slots that are still to change hands.", .value = steps_left},
    {"quoit_slots_filling", GAUGE, "Slots that this node is taking over.", .value = slots_filling},
    {"quoit_slot_pause_seconds", GAUGE,
     "99th percentile of the time unserved, of slots that moved here in the last minute.",
     .value = pause_seconds},
    {"quoit_cluster_verdict", GAUGE, "1 for the verdict of `quoit admin status`.",
     .write = write_verdict},
    {"quoit_cluster_members", GAUGE, "Members of the ring, by state as seen from here.",
     .write = write_members},
    {"quoit_cluster_partitions", GAUGE, "Partitions by how many live replicas they have.",
     .write = write_partitions},
    {"quoit_peer_up", GAUGE, "1 for each member that is up, and that this node reaches.",
     .write = write_peers},
    {"quoit_gossip_messages_total", COUNTER, "Gossip messages sent.", .value = gossip_sent},
    {"quoit_gossip_probes_total", COUNTER, "Members asked whether they are there.",
     .value = gossip_probes},
    {"quoit_gossip_failed_probes_total", COUNTER, "Probes that got no answer.",
     .value = gossip_failed},
    {"quoit_gossip_refuted_total", COUNTER, "Suspicions of this node that it refuted.",
     .value = gossip_refuted},
    {"quoit_gossip_rings_total", COUNTER, "Rings received from other nodes.", .value = rings_told},
    {"quoit_gossip_ring_patches_total", COUNTER,
     "Rings received as a patch against an earlier ring.", .value = rings_patched},
    {"quoit_gossip_slowness", GAUGE, "0 while this node is quick enough to judge others; up to 8.",
     .value = gossip_health},
};

static uint64_t stored(const struct control *c, size_t offset)
{
    return *(const uint64_t *)(const void *)((const char *)&c->load.store + offset);
}

static void write_metric(struct page *p, const struct metric *m)
{
    put(p, "# HELP %s %s\n# TYPE %s %s\n", m->name, m->help, m->name, kind_names[m->kind]);
    if (m->write)
        m->write(p, m->name);
    else if (m->value)
        put(p, "%s %.15g\n", m->name, m->value(p->c));
    else if (m->meter)
        put(p, "%s %" PRIu64 "\n", m->name, sum(p->c, m->meter - 1));
    else
        put(p, "%s %" PRIu64 "\n", m->name, stored(p->c, m->store - 1));
}

int metrics_write(const struct http *h, struct buf *out)
{
    struct control *c = h->control;
    struct page p = {.c = c, .http = h, .out = out};
    struct arena arena;

    if (c->node->tls)
        tls_files_state(c->node->tls, &p.tls);
    passwords_count(c->node->passwords, &p.passwords);
    audit_count(c->node->audit, &p.audit);
    arena_init(&arena, STATUS_ARENA_BYTES);
    p.has_status = status_look(c, &arena, &p.status) == 0;
    for (size_t i = 0; i < sizeof(metrics) / sizeof(metrics[0]); i++)
        write_metric(&p, &metrics[i]);
    arena_deinit(&arena);
    return p.rc;
}
