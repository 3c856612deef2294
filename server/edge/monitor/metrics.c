/* metrics: this node's figures, in the order of /metrics. prometheus.c has the format.
 *
 * A counter is one row in the table of whoever counts it: core/seam/metrics_table.h,
 * worker/meter.h, control/cluster/cluster.h or storage/store.h. It needs nothing in this file. A
 * figure that the node has anyway is one call here, with its name, help and value.
 *
 * Names have the prefix quoit_ and base units, and counters end in _total. Figures are per node
 * or per bucket, never per partition, so that a large ring does not make a scrape larger.
 *
 * Figures of the workers and the store come from the last measurement (load.c), and are at most a
 * second old. Counts and times of responses are up to date.
 */
#include "server/edge/monitor/metrics.h"
#include "proto/json/status_json.h"
#include "proto/os/clocks.h"
#include "proto/standby_progress.h"
#include "server/core/health/verdict.h"
#include "server/core/ring/backup_times.h"
#include "server/core/ring/buckets.h"
#include "server/core/ring/indexes.h"
#include "server/core/ring/ring.h"
#include "server/core/ring/txn_homes.h"
#include "server/edge/control/admin/status.h"
#include "server/edge/control/control.h"
#include "server/edge/monitor/http.h"
#include "server/edge/monitor/metrics_buckets.h"
#include "server/edge/monitor/metrics_indexes.h"
#include "server/edge/monitor/metrics_limits.h"
#include "server/edge/monitor/metrics_trends.h"
#include "server/edge/monitor/metrics_zones.h"
#include "server/edge/monitor/prometheus.h"
#include "server/edge/security/audit.h"
#include "server/edge/security/passwords.h"
#include "server/edge/worker/worker_loop.h"
#include <inttypes.h>
#include <stdio.h>

/* Bounds of the histogram's buckets: powers of two of a microsecond, from 64 us to 67 s. */
#define TIME_FIRST 6u
#define TIME_LAST 26u

/* A row of a table as a metric. The function that expands the table has p, and n, store or c. */
#define OF_WORKERS(field, kind, name, help) prom_##kind(p, name, help, WORKERS_SUM(n, field));
#define OF_INDEXES(field, kind, name, help)                                                        \
    prom_head(p, METRIC_COUNTER, name, help);                                                      \
    if (c->cluster.ring && indexes_any(ring_wire(c->cluster.ring)))                                \
        prom_series(p, " %" PRIu64, WORKERS_SUM(n, field));
#define OF_STORE(field, kind, name, help) prom_##kind(p, name, help, store->field);
#define OF_CONTROL(field, kind, name, help) prom_##kind(p, name, help, c->cluster.counts.field);

/* ---- the node and its requests ------------------------------------------------------------- */

static void write_node(struct prometheus *p, const struct control *c)
{
    const struct node *n = c->node;
    char cluster[2 * WIRE_ID_BYTES + 1] = "";

    if (!wire_id_is_zero(&n->disk.cluster_id))
        disk_id_text(&n->disk.cluster_id, cluster);
    prom_head(p, METRIC_GAUGE, "quoit_info",
              "Always 1; the labels identify this node and its version.");
    prom_series(p, "{version=\"%s\",node=\"%s\",cluster=\"%s\"} 1", QUOIT_VERSION,
                prom_escape(slice_str(n->disk.name)).s, cluster);
    prom_gauge(p, "quoit_ready", "1 while /readyz reports ready.", http_not_ready(c) == NULL);
    prom_gauge(p, "quoit_boot", "Number of times that a node has started on this data directory.",
               n->disk.boot);
    prom_gauge(p, "quoit_workers", "Worker threads that serve requests.", n->n_workers);
    prom_real(p, METRIC_COUNTER, "process_cpu_seconds_total",
              "User and system CPU time of the process, in seconds.", clock_cpu_seconds());
}

#define WORK_LABEL(name, label) [name] = (label),
static const char *const work_labels[WORK_CLASSES] = {WORK_CLASS_TABLE(WORK_LABEL)};

static void write_background(struct prometheus *p, const struct control *c)
{
    const uint64_t *store_us = c->usage.load.store.work_us;

    prom_head(p, METRIC_COUNTER, "quoit_background_seconds_total",
              "Time spent on background work, by class.");
    for (size_t i = 0; i < WORK_CLASSES; i++) {
        uint64_t us = workers_sum(c->node, offsetof(struct meters, work_us) + i * sizeof(meter));

        prom_series(p, "{class=\"%s\"} %.6f", work_labels[i], (double)(us + store_us[i]) / 1e6);
    }
}

static void write_stretches(struct prometheus *p, const struct node *n)
{
    prom_head(p, METRIC_COUNTER, "quoit_worker_stretch_seconds_total",
              "CPU time of the workers, by the length in seconds of their stretches between two "
              "polls for requests. Each series begins where the one before ends. Sampled.");
    for (uint32_t i = 0; i < STRETCH_BUCKETS; i++) {
        uint64_t ns = 0;

        for (uint32_t k = 0; k < n->n_workers; k++)
            ns += meter_get(&n->workers[k]->stretches.ns[i]);
        if (i + 1 < STRETCH_BUCKETS)
            prom_series(p, "{up_to=\"%.6f\"} %.6f", (STRETCH_FIRST_US << i) / 1e6,
                        (double)ns / 1e9);
        else
            prom_series(p, "{up_to=\"+Inf\"} %.6f", (double)ns / 1e9);
    }
}

static const char *const outcome_names[METER_OUTCOMES] = {[METER_OK] = "ok",
                                                          [METER_NOT_FOUND] = "not_found",
                                                          [METER_CONFLICT] = "conflict",
                                                          [METER_NEW_TERM] = "new_term",
                                                          [METER_LIMITED] = "limited",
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

/* Series for operations on data exist from the start, so that a rate shows the first error. Other
 * series, and those of limits, appear once they have counted something. */
static void write_outcomes(struct prometheus *p, const struct node *n, uint32_t verb)
{
    for (uint32_t o = 0; o < METER_OUTCOMES; o++) {
        uint64_t count = WORKERS_SUM(n, answers[verb][o]);

        if (count > 0 || (op_touches_records((enum wire_op)verb) && o != METER_LIMITED))
            prom_series(p, "{verb=\"%s\",outcome=\"%s\"} %" PRIu64, op_table[verb].label,
                        outcome_names[o], count);
    }
}

static void write_times(struct prometheus *p, const struct node *n, uint32_t verb)
{
    const char *label = op_table[verb].label;
    uint64_t count = 0;
    uint32_t b = 0;

    for (uint32_t e = TIME_FIRST; e <= TIME_LAST; e++) {
        for (; b < METER_BUCKETS && meter_bucket_us(b) < 1ull << e; b++)
            count += WORKERS_SUM(n, took[verb][b]);
        prom_series(p, "_bucket{verb=\"%s\",le=\"%.9g\"} %" PRIu64, label,
                    (double)(1ull << e) / 1e6, count);
    }
    for (; b < METER_BUCKETS; b++)
        count += WORKERS_SUM(n, took[verb][b]);
    prom_series(p, "_bucket{verb=\"%s\",le=\"+Inf\"} %" PRIu64, label, count);
    prom_series(p, "_sum{verb=\"%s\"} %.6f", label, (double)WORKERS_SUM(n, took_us[verb]) / 1e6);
    prom_series(p, "_count{verb=\"%s\"} %" PRIu64, label, count);
}

static void write_unsettled(struct prometheus *p, const struct node *n)
{
    uint64_t most_ms = 0;

    for (uint32_t i = 0; i < n->n_workers; i++) {
        uint64_t ms = meter_get(&n->workers[i]->meters.unsettled_ms);

        most_ms = ms > most_ms ? ms : most_ms;
    }
    prom_real(p, METRIC_GAUGE, "quoit_feed_unsettled_seconds",
              "Age of the oldest change feed watermark among this node's partitions.",
              (double)most_ms / 1e3);
}

static void write_os_limits(struct prometheus *p, const struct os_limits *os)
{
    prom_head(p, METRIC_GAUGE, "quoit_process_used",
              "Memory mappings and file descriptors that this process has.");
    prom_labelled(p, "resource", "mappings", os->mappings.used);
    prom_labelled(p, "resource", "descriptors", os->descriptors.used);
    prom_head(p, METRIC_GAUGE, "quoit_process_limit", "The most that it may have; 0 if unknown.");
    prom_labelled(p, "resource", "mappings", os->mappings.limit);
    prom_labelled(p, "resource", "descriptors", os->descriptors.limit);
}

static void write_requests(struct prometheus *p, const struct control *c)
{
    const struct node *n = c->node;

    prom_head(p, METRIC_COUNTER, "quoit_requests_total", "Client requests answered, by outcome.");
    for (uint32_t verb = 1; verb < METER_VERBS; verb++)
        write_outcomes(p, n, verb);
    prom_head(p, METRIC_HISTOGRAM, "quoit_request_seconds",
              "Request latency inside the node, from reading the request to writing the response.");
    for (uint32_t verb = 1; verb < METER_VERBS; verb++)
        if (op_touches_records((enum wire_op)verb) && verb != OP_CHANGES)
            write_times(p, n, verb);
    WORKER_FLIGHT_FIGURES(OF_WORKERS)
    prom_gauge(p, "quoit_client_connections", "Open client connections.",
               atomic_load_explicit(&n->n_clients, memory_order_relaxed));
    prom_gauge(p, "quoit_client_connections_limit",
               "Maximum number of client connections; more are refused.", n->clients_max);
    METER_FIGURES(OF_WORKERS)
    WORKER_REPLICA_FIGURES(OF_WORKERS)
    WORKER_INDEX_FIGURES(OF_INDEXES)
    write_background(p, c);
    write_stretches(p, c->node);
    write_unsettled(p, n);
    metrics_write_trends(p, c);
    prom_gauge(p, "quoit_salvage_file_bytes",
               "Size of this node's file of salvaged records; 0 if there is none.",
               c->usage.load.salvaged_bytes);
    write_os_limits(p, &c->usage.load.os);
    prom_gauge(p, "quoit_clock_off",
               "1 while this node's clock is out of sync, so that it timestamps no writes.",
               (c->usage.load.now.flags & LOAD_CLOCK) != 0);
}

/* ---- TLS, passwords and the audit log ------------------------------------------------------ */

/* A node without TLS has no such series, so that no alert takes it for one that has expired. */
static void of_tls(struct prometheus *p, const struct node *n, enum metric_kind kind,
                   const char *name, const char *help, uint64_t value)
{
    prom_head(p, kind, name, help);
    if (n->tls)
        prom_series(p, " %" PRIu64, value);
}

static void write_user_expiry(void *p, struct user_cert_expiry_entry *e)
{
    prom_labelled(p, "user", e->who.name, e->who.expires_ms / 1000);
}

static void write_certificates(struct prometheus *p, const struct http *h)
{
    struct node *n = h->control->node;
    struct tls_state tls = {0};
    uint64_t generation;
    struct access *access = access_cache_take(&n->access, &generation);

    if (n->tls)
        tls_files_state(n->tls, &tls);
    of_tls(p, n, METRIC_GAUGE, "quoit_tls_certificate_expiry_timestamp_seconds",
           "Expiry time of this node's certificate, or the earliest in its chain.",
           tls.self.expires_ms / 1000);
    of_tls(p, n, METRIC_GAUGE, "quoit_tls_authority_expiry_timestamp_seconds",
           "Expiry time of the CA that issued this node's certificate.",
           tls.authority_expires_ms / 1000);
    prom_head(p, METRIC_GAUGE, "quoit_tls_user_certificate_expiry_timestamp_seconds",
              "Expiry time of a user certificate in use on this node, if it is within 30 days.");
    user_cert_expiry_walk(&n->user_expiry, access, loop_wall_ms(&h->control->loop),
                          write_user_expiry, p);
    access_unref(access);
    of_tls(
        p, n, METRIC_GAUGE, "quoit_tls_files_stale",
        "1 while the files in the --tls directory are unusable and the previous ones stay in use.",
        tls.is_stale || h->https.is_stale);
}

static void write_encryption(struct prometheus *p, const struct http *h)
{
    const struct control *c = h->control;
    const struct node *n = c->node;
    uint64_t done = 0, failed = 0, refused = 0;

    for (uint32_t i = 0; i <= n->n_workers; i++) {
        const struct loop *l = i < n->n_workers ? &n->workers[i]->loop : &c->loop;

        done += atomic_load(&l->shakes.n_done);
        failed += atomic_load(&l->shakes.n_failed);
        refused += atomic_load(&l->shakes.n_refused);
    }
    prom_head(
        p, METRIC_COUNTER, "quoit_tls_handshakes_total",
        "TLS handshakes with clients and nodes. Refused: a limit was hit, or one side has no TLS.");
    prom_labelled(p, "outcome", "done", done);
    prom_labelled(p, "outcome", "failed", failed);
    prom_labelled(p, "outcome", "refused", refused);
    of_tls(p, n, METRIC_GAUGE, "quoit_tls_plain_left_seconds",
           "Time left until this TLS node stops accepting plain text (--plain-until).",
           c->usage.load.now.plain_left_s);
    of_tls(p, n, METRIC_GAUGE, "quoit_tls_plain_connections",
           "Plain-text connections from clients and nodes to this TLS node.",
           c->usage.load.now.n_plain);
    of_tls(p, n, METRIC_COUNTER, "quoit_monitor_plain_requests_total",
           "Plain HTTP requests served on the HTTPS port.", h->n_plain);
    of_tls(
        p, n, METRIC_COUNTER, "quoit_monitor_refusals_total",
        "Requests refused on the HTTPS port, and connections that it closed without serving them.",
        h->n_refused + h->accept_queue.n_turned_away);
}

/* A node without --redis-listen has no such series. */
static void of_redis(struct prometheus *p, const struct node *n, enum metric_kind kind,
                     const char *name, const char *help, uint64_t value)
{
    prom_head(p, kind, name, help);
    if (n->config.redis_listen.host[0])
        prom_series(p, " %" PRIu64, value);
}

static void write_redis(struct prometheus *p, const struct node *n)
{
    of_redis(p, n, METRIC_GAUGE, "quoit_redis_connections", "Open Redis client connections.",
             WORKERS_SUM(n, redis_conns));
    of_redis(p, n, METRIC_COUNTER, "quoit_redis_connections_total",
             "Redis client connections accepted.", WORKERS_SUM(n, redis_accepted));
    of_redis(p, n, METRIC_COUNTER, "quoit_redis_commands_total", "Redis commands received.",
             WORKERS_SUM(n, redis_commands));
    of_redis(p, n, METRIC_COUNTER, "quoit_redis_protocol_errors_total",
             "Redis connections closed because of a protocol error.", WORKERS_SUM(n, redis_broken));
    prom_head(p, METRIC_COUNTER, "quoit_redis_refused_commands_total",
              "Redis commands refused as unsupported, by name or reason.");
    for (uint32_t i = 0; n->config.redis_listen.host[0] && i < REDIS_REFUSALS_MAX; i++) {
        uint64_t count = workers_sum(n, offsetof(struct meters, redis_refused) + i * sizeof(meter));

        if (count > 0 || i < REDIS_REFUSED_NAMED)
            prom_series(p, "{command=\"%s\"} %" PRIu64, redis_refusal_name(i), count);
    }
}

static void write_logins(struct prometheus *p, const struct node *n)
{
    struct password_counts passwords;
    struct audit_counts audit;

    passwords_count(n->passwords, &passwords);
    audit_count(n->audit, &audit);
    prom_head(p, METRIC_COUNTER, "quoit_password_checks_total", "Password checks, by outcome.");
    prom_labelled(p, "outcome", "right", passwords.verdicts[PASSWORD_RIGHT]);
    prom_labelled(p, "outcome", "wrong", passwords.verdicts[PASSWORD_WRONG]);
    prom_labelled(p, "outcome", "blocked", passwords.verdicts[PASSWORD_BLOCKED]);
    prom_labelled(p, "outcome", "busy", passwords.verdicts[PASSWORD_BUSY]);
    prom_counter(p, "quoit_password_hashes_total",
                 "Password checks that missed the cache and ran scrypt.", passwords.hashes);
    prom_gauge(p, "quoit_password_checks_waiting", "Password checks waiting in the queue.",
               passwords.n_waiting);
    prom_head(p, METRIC_COUNTER, "quoit_audit_entries_total",
              "Audit log entries, by whether they were written or left out.");
    prom_labelled(p, "outcome", "written", audit.written);
    prom_labelled(p, "outcome", "left_out", audit.left_out);
    prom_gauge(p, "quoit_audit_file_failing", "1 while the --audit-log file cannot be written.",
               audit.file_fails);
}

/* ---- the data ------------------------------------------------------------------------------ */

static void write_strong(struct prometheus *p, const struct node *n,
                         const struct strong_waits *waits)
{
    WORKER_STRONG_FIGURES(OF_WORKERS)
    prom_head(p, METRIC_GAUGE, "quoit_strong_waiting_requests",
              "Strong bucket requests in flight, by what they are waiting for.");
    prom_labelled(p, "reason", "leader", waits->n_waiting[STRONG_WAIT_LEADER]);
    prom_labelled(p, "reason", "term", waits->n_waiting[STRONG_WAIT_TERM]);
    prom_labelled(p, "reason", "key", waits->n_waiting[STRONG_WAIT_KEY]);
    prom_labelled(p, "reason", "replicas", waits->n_waiting[STRONG_WAIT_REPLICAS]);
    prom_labelled(p, "reason", "transaction", waits->n_waiting[STRONG_WAIT_TRANSACTION]);
    prom_real(p, METRIC_GAUGE, "quoit_strong_longest_wait_seconds",
              "Age of the strong bucket request that has been waiting longest.",
              (double)waits->longest_ms / 1e3);
}

static void write_store(struct prometheus *p, const struct node *n, const struct load *load)
{
    const struct store_stats *store = &load->store;

    prom_gauge(p, "quoit_store_keys", "Records stored, including tombstones until they are purged.",
               load->now.n_keys);
    prom_gauge(p, "quoit_store_tombstones",
               "Tombstones (deleted records, and expired ones without a value) in the data file.",
               store->n_tombstones);
    STORE_PURGE_FIGURES(OF_STORE)
    prom_gauge(p, "quoit_store_map_bytes", "Size limit of the data (--map-size).",
               store->map_bytes);
    prom_gauge(p, "quoit_store_used_bytes",
               "Bytes in used pages of the data file, and in sorted runs.", store->used_bytes);
    prom_gauge(p, "quoit_store_free_bytes", "Bytes in free, reusable pages of the data file.",
               store->free_bytes);
    prom_gauge(p, "quoit_store_snapshot_age_commits",
               "Commits since the oldest open read snapshot of any process, which pins the pages "
               "they freed.",
               store->snapshot_age);
    prom_gauge(p, "quoit_store_memory_records",
               "Records in the memtable: in the write-ahead log, but not yet in the data file.",
               WORKERS_SUM(n, records_in_memory));
    prom_gauge(p, "quoit_store_memory_bytes",
               "Bytes that the records in the memtable may need in the data file.",
               store->in_memory_bytes);
    prom_gauge(p, "quoit_store_waiting_operations", "Operations waiting for room in the store.",
               WORKERS_SUM(n, store_waiting));
    STORE_WORK_FIGURES(OF_STORE)
    prom_gauge(p, "quoit_store_space_low", "1 while puts are refused for lack of space.",
               store->space_low);
    prom_gauge(p, "quoit_store_room_low", "1 while the space left for puts is low or exhausted.",
               load->disk.state != DISK_HAS_ROOM);
    prom_gauge(p, "quoit_store_room_bytes",
               "Bytes that puts can still add, within the map size and the free disk space.",
               store->room_bytes);
    prom_gauge(p, "quoit_store_missing_bytes",
               "Bytes that must be freed before puts are accepted again.", store->missing_bytes);
    prom_real(p, METRIC_GAUGE, "quoit_disk_used_ratio",
              "Used fraction of the space for puts (DISK in `quoit admin status`); at 1, puts are "
              "refused.",
              load->disk.percent / 100.0);
    prom_gauge(p, "quoit_filesystem_bytes",
               "Size of the file system that holds the data directory.", store->fs_bytes);
    prom_gauge(p, "quoit_filesystem_free_bytes",
               "Free bytes in the file system that holds the data directory.",
               store->fs_free_bytes);
}

static void write_runs(struct prometheus *p, const struct store_runs *runs)
{
    prom_gauge(p, "quoit_store_runs", "Files of sorted runs.", runs->n_runs);
    prom_gauge(p, "quoit_store_runs_logical_bytes",
               "Keys and values of the live records in sorted runs, before compression.",
               runs->logical_bytes);
    prom_gauge(p, "quoit_store_runs_physical_bytes", "Size of the files of sorted runs.",
               runs->bytes);
    prom_gauge(p, "quoit_store_runs_dead_bytes",
               "Bytes of replaced and deleted records in sorted runs, which compaction frees.",
               runs->dead_bytes);
    prom_gauge(p, "quoit_store_compaction_debt_bytes", "Input of the compactions that are due.",
               runs->debt_bytes);
    prom_gauge(p, "quoit_store_converting",
               "1 while records move from the data file to sorted runs, or back.",
               runs->is_converting);
    prom_gauge(p, "quoit_store_gaps", "Key ranges with lost records that wait for repair.",
               runs->n_gaps);
}

static void write_scrub(struct prometheus *p, const struct scrub *s)
{
    prom_counter(p, "quoit_scrub_records_total", "Records checked by the background scrub.",
                 s->total.n_records);
    prom_counter(p, "quoit_scrub_bytes_total", "Bytes of keys and values checked by the scrub.",
                 s->total.n_bytes);
    prom_counter(p, "quoit_scrub_bad_records_total", "Corrupt records found by the scrub.",
                 s->total.n_bad);
    prom_counter(p, "quoit_scrub_unreadable_parts_total",
                 "Unreadable regions of the data file; if there are any, replace the node.",
                 s->total.n_unreadable);
    prom_counter(p, "quoit_scrub_rounds_total", "Complete passes of the scrub over all records.",
                 s->n_rounds);
}

/* ---- the cluster --------------------------------------------------------------------------- */

static void write_ring(struct prometheus *p, const struct control *c)
{
    struct register_stats rounds = register_driver_stats(&c->cluster.ring_register);

    prom_gauge(p, "quoit_ring_epoch", "Epoch (version) of the ring; 0 while the node has none.",
               c->cluster.ring ? ring_epoch(c->cluster.ring) : 0);
    prom_counter(p, "quoit_register_rounds_total",
                 "Consensus rounds that this node started to read or change the ring.",
                 rounds.n_rounds);
    prom_counter(p, "quoit_register_failed_rounds_total",
                 "Consensus rounds on the ring that hit a conflict or timed out.", rounds.n_failed);
    prom_gauge(p, "quoit_job_running",
               "1 while a job (a cluster change, such as rebalancing) is running.",
               c->cluster.decided && ring_job(c->cluster.decided));
    prom_gauge(
        p, "quoit_job_steps_left", "Slots (partition replicas) that the job has yet to move.",
        c->cluster.decided && ring_job(c->cluster.decided) ? ring_wire(c->cluster.decided)->n_steps
                                                           : 0);
    prom_gauge(p, "quoit_slots_filling", "Slots (partition replicas) being copied to this node.",
               load_slots_filling(&c->cluster));
    prom_real(p, METRIC_GAUGE, "quoit_slot_pause_seconds",
              "99th percentile of the handover pause of slots that moved here in the last minute.",
              (double)c->usage.load.now.pause_us / 1e6);
}

static void write_ages(struct prometheus *p, const struct wire_ring *ring, enum backup_time which,
                       uint64_t wall_ms)
{
    for (size_t i = 0; ring && i < ring->n_buckets; i++) {
        uint64_t ms = backup_times_at(ring, i, which);

        if (ms)
            prom_series(p, "{bucket=\"%s\"} %" PRIu64,
                        prom_escape(wire_ring_bucket(ring, i).name).s,
                        minus_u64(wall_ms, ms) / 1000);
    }
}

static void write_backups(struct prometheus *p, const struct wire_ring *ring, uint64_t wall_ms)
{
    prom_head(p, METRIC_GAUGE, "quoit_backup_age_seconds",
              "Time since each bucket's last backup began, plus up to 10 minutes.");
    write_ages(p, ring, BACKUP_TIME_RUN, wall_ms);
    prom_head(p, METRIC_GAUGE, "quoit_restore_point_age_seconds",
              "Age of each followed bucket's last restore point, plus up to 2 minutes.");
    write_ages(p, ring, BACKUP_TIME_POINT, wall_ms);
}

static void write_standbys(struct prometheus *p, const struct wire_ring *ring, uint64_t wall_ms)
{
    uint32_t n[STANDBY_PHASE_COUNT] = {0};

    prom_head(p, METRIC_GAUGE, "quoit_mirror_lag_seconds",
              "Highest lag in each standby bucket. It also grows without a mirror.");
    for (size_t i = 0; ring && i < ring->n_buckets; i++) {
        struct bucket b = wire_ring_bucket(ring, i);
        uint64_t lag_ms = 0;
        bool has_lag = false;

        for (size_t k = 0; !b.trashed && k < ring->n_write_fences; k++) {
            const struct wire_write_fence *f = &ring->write_fences[k];

            n[STANDBY_PHASE(f)] += f->bucket == b.id;
            if (f->bucket == b.id && standby_has_lag(STANDBY_PHASE(f), f->prefix.len > 0)) {
                has_lag = true;
                lag_ms = max_u64(lag_ms, STANDBY_LAG_MS(f, wall_ms));
            }
        }
        if (has_lag)
            prom_series(p, "{bucket=\"%s\"} %.3f", prom_escape(b.name).s, (double)lag_ms / 1000);
    }
    prom_head(p, METRIC_GAUGE, "quoit_standbys", "Standby buckets and tenants, by state.");
    for (enum standby_phase phase = STANDBY_PHASE_FOLLOWING; phase < STANDBY_PHASE_COUNT; phase++)
        prom_series(p, "{state=\"%s\"} %u", standby_phase_word(phase), n[phase]);
}

static void write_partitions(struct prometheus *p, const struct wire_ring *ring)
{
    uint64_t n = 0, n_unsplit = 0;

    prom_head(p, METRIC_GAUGE, "quoit_bucket_partitions",
              "Partitions of each bucket that is not on the shared ring.");
    for (size_t i = ring ? txn_homes_n_bounds(ring) : 0; ring && i < ring->n_bounds; i++) {
        const struct wire_bound *b = &ring->bounds[i];

        n += b->partition != 0;
        n_unsplit += b->partition && wire_own_row(ring, b->partition)->obstacle;
        if (i + 1 < ring->n_bounds && b[1].bucket == b->bucket)
            continue;
        prom_series(
            p, "{bucket=\"%s\"} %" PRIu64,
            prom_escape(wire_ring_bucket(ring, (size_t)buckets_find(ring, b->bucket)).name).s, n);
        n = 0;
    }
    prom_gauge(p, "quoit_partitions_unsplittable",
               "Partitions of buckets that are too large or too busy, and cannot be split.",
               n_unsplit);
    prom_counter(p, "quoit_steward_deeds_total",
                 "Automatic actions of the steward: splits, merges, moves, opens, pins and drops.",
                 ring && ring->n_deeds ? ring->deeds[ring->n_deeds - 1].number : 0);
}

static void write_capacity(struct prometheus *p, struct control *c)
{
    struct capacity all = c->cluster.ring ? status_capacity(&c->cluster) : (struct capacity){0};
    size_t n = c->cluster.ring ? CAPACITY_RESOURCES : 0;

    prom_head(p, METRIC_GAUGE, "quoit_capacity_used", "Usage of each cluster-wide limit.");
    for (size_t i = 0; i < n; i++)
        prom_labelled(p, "resource", all.uses[i].name, all.uses[i].used);
    prom_head(p, METRIC_GAUGE, "quoit_capacity_limit", "Value of each cluster-wide limit.");
    for (size_t i = 0; i < n; i++)
        prom_labelled(p, "resource", all.uses[i].name, all.uses[i].limit);
}

/* status: NULL while there is no ring. */
static void write_status(struct prometheus *p, const struct wire_status_result *status)
{
    static const char *const verdicts[] = {"", "healthy", "degraded", "unavailable"};
    static const char *const states[] = {"unheard", "up", "suspect", "down", "stopped"};
    unsigned n_in_state[sizeof(states) / sizeof(states[0])] = {0};

    prom_head(p, METRIC_GAUGE, "quoit_cluster_verdict",
              "1 for the current cluster health, as `quoit admin status` reports it.");
    for (uint32_t v = VERDICT_HEALTHY; status && v <= VERDICT_UNAVAILABLE; v++)
        prom_labelled(p, "verdict", verdicts[v], status->verdict == v);
    prom_head(p, METRIC_GAUGE, "quoit_cluster_members",
              "Cluster members, by their state as this node sees it.");
    for (size_t i = 0; status && i < status->n_members; i++)
        n_in_state[status->members[i].state]++;
    for (size_t i = 0; i < sizeof(states) / sizeof(states[0]); i++)
        prom_labelled(p, "state", states[i], n_in_state[i]);
    prom_head(p, METRIC_GAUGE, "quoit_cluster_partitions",
              "Partitions, by how many of their replicas are up.");
    for (uint32_t i = 0; status && i <= status->n_replicas && i <= LIMIT_SLOTS_MAX; i++)
        prom_series(p, "{live=\"%u\"} %u", i, status->n_by_live[i]);
    prom_head(p, METRIC_GAUGE, "quoit_peer_up",
              "1 for each member that is up and reachable from this node.");
    for (size_t i = 0; status && i < status->n_members; i++) {
        const struct wire_member_status *m = &status->members[i];

        prom_series(p, "{node=\"%s\"} %d", prom_escape(m->member.name).s,
                    verdict_is_up(m->state) && !(m->load.flags & LOAD_UNREACHED));
    }
}

/* status: NULL while there is no ring. */
static void write_healing(struct prometheus *p, const struct wire_status_result *status)
{
    size_t n = status ? status->n_members : 0;

    prom_real(p, METRIC_GAUGE, "quoit_trash_grace_seconds", "Time for which a drop can be undone.",
              status ? (double)status->trash_ms / 1e3 : 0);
    prom_real(p, METRIC_GAUGE, "quoit_trash_drops", "Drops in the trash.",
              status ? status->n_trashed : 0);
    prom_real(p, METRIC_GAUGE, "quoit_heal_after_seconds",
              "Time for which a member is down before its replicas are rebuilt; 0: never.",
              status ? (double)status->heal_after_ms / 1e3 : 0);
    prom_head(p, METRIC_GAUGE, "quoit_heal_state",
              "1 for each member that is down, out, spare or in maintenance, with its guard.");
    for (size_t i = 0; i < n; i++) {
        const struct wire_member_status *m = &status->members[i];
        const char *state = status_healing_word((enum quoit_heal_state)m->healing.state);
        const char *guard = status_guard_word((enum quoit_heal_guard)m->healing.guard);

        if (state)
            prom_series(p, "{node=\"%s\",state=\"%s\",guard=\"%s\"} 1",
                        prom_escape(m->member.name).s, state, guard ? guard : "");
    }
    prom_head(p, METRIC_GAUGE, "quoit_heal_left_seconds",
              "Time until a member is marked out, comes back, or ends its maintenance.");
    for (size_t i = 0; i < n; i++)
        if (status->members[i].healing.left_ms)
            prom_series(p, "{node=\"%s\"} %.3f", prom_escape(status->members[i].member.name).s,
                        (double)status->members[i].healing.left_ms / 1e3);
}

static void write_gossip(struct prometheus *p, const struct control *c)
{
    struct membership_stats gossip = membership_driver_stats(&c->cluster.membership);

    prom_counter(p, "quoit_gossip_messages_total", "Gossip messages sent.", gossip.n_sent);
    prom_counter(p, "quoit_gossip_probes_total", "Failure detector probes sent to other members.",
                 gossip.n_probes);
    prom_counter(p, "quoit_gossip_failed_probes_total",
                 "Failure detector probes that got no answer.", gossip.n_failed_probes);
    prom_counter(p, "quoit_gossip_refuted_total",
                 "Times that this node refuted a suspicion that it was down.", gossip.n_refuted);
    CONTROL_FIGURES(OF_CONTROL)
    prom_gauge(p, "quoit_gossip_slowness",
               "Local health score of the failure detector, from 0 (this node is responsive) to 8.",
               gossip.health);
}

int metrics_write(const struct http *h, bool shows_names, struct buf *out)
{
    struct control *c = h->control;
    struct prometheus p = {.out = out};
    struct wire_status_result status;
    struct arena arena;
    bool has_status;

    write_node(&p, c);
    write_requests(&p, c);
    write_certificates(&p, h);
    write_encryption(&p, h);
    write_logins(&p, c->node);
    write_redis(&p, c->node);
    write_strong(&p, c->node, &c->usage.load.waits);
    write_store(&p, c->node, &c->usage.load);
    write_runs(&p, &c->usage.load.store.runs);
    write_scrub(&p, &c->scrub);
    write_ring(&p, c);
    write_partitions(&p, c->cluster.decided ? ring_wire(c->cluster.decided) : NULL);
    write_backups(&p, c->cluster.decided ? ring_wire(c->cluster.decided) : NULL,
                  loop_wall_ms(c->admin.loop));
    write_standbys(&p, c->cluster.decided ? ring_wire(c->cluster.decided) : NULL,
                   loop_wall_ms(c->admin.loop));
    write_capacity(&p, c);
    arena_init(&arena, STATUS_ARENA_BYTES);
    metrics_write_buckets(&p, c, &arena);
    metrics_write_indexes(&p, c);
    metrics_write_limits(&p, c, shows_names);
    has_status = status_look(&c->admin, &arena, &status) == 0;
    write_status(&p, has_status ? &status : NULL);
    write_healing(&p, has_status ? &status : NULL);
    metrics_write_zones(&p, &c->cluster, has_status ? &status : NULL);
    arena_deinit(&arena);
    write_gossip(&p, c);
    return p.rc;
}
