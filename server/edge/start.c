/* start: brings a node up and takes it down.
 *
 * The steps of a start, in this order:
 *
 *   1. the certificates; the directory's lock and the node's identity (boot + 1 is synced)
 *   2. the listening sockets
 *   3. the store, and the guard against damaged files
 *   4. the workers, which answer NOT_READY until there is a ring
 *   5. the stored ring; without one, control/cluster/form_driver.c forms or joins a cluster
 *   6. the directory's mark, if an earlier version wrote the directory
 *
 * A failure is a sentence on stderr and status 1, or 2 if the certificates are wrong.
 * Once threads may be running, a failure ends the process at once: nothing has been acknowledged
 * yet, and the kernel frees everything.
 */
#include "server/edge/start.h"
#include "proto/base/err.h"
#include "proto/base/number.h"
#include "server/core/access/non_member_access.h"
#include "server/core/ring/ring.h"
#include "server/edge/control/control.h"
#include "server/edge/heap.h"
#include "server/edge/monitor/http.h"
#include "server/edge/process/file_owner.h"
#include "server/edge/process/node_cert_check.h"
#include "server/edge/process/test_env.h"
#include "server/edge/redis/connection.h"
#include "server/edge/redis/script_cache.h"
#include "server/edge/security/audit.h"
#include "server/edge/security/passwords.h"
#include "server/edge/worker/worker_loop.h"
#include "storage/disk/suspect.h"
#include "storage/engine/store_log.h"
#include "storage/log/log.h"
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>
#include <sys/resource.h>
#include <unistd.h>

/* Smallest file size limit that the store can start with: one segment of the log. */
#define START_FILE_BYTES (64u << 20)

/* All that lives as long as the process. */
struct daemon {
    struct node node;
    struct directory directory;
    struct control control;
    struct http http;
    struct heap heap;
};

/* The listening sockets, by worker. */
struct worker_fds {
    struct listener_fds clients[LIMIT_WORKERS_MAX], redis[LIMIT_WORKERS_MAX];
};

/* ---- start --------------------------------------------------------------------------------- */

/* If the host is a name with several addresses, the message names the one that was refused. */
static int cannot_listen(const struct address *a, const struct address_answers *at,
                         const struct listener_fds *fds, const char *whom, const char *option)
{
    char text[ADDRESS_TEXT_BYTES], numeric[ADDRESS_TEXT_BYTES];
    int error = errno;
    const char *advice = error == EADDRNOTAVAIL ? "This machine has no such address (yet): see"
                                                : "Choose another address with";
    bool named;

    address_text(a, text);
    address_sockaddr_text(&at->list[fds->refused], numeric);
    named = strcmp(text, numeric) != 0 && at->n > 1;
    return log_give_up("cannot listen for %s on %s%s%s%s: %s. %s --%s.", whom, text,
                       named ? " (" : "", named ? numeric : "", named ? ")" : "", strerror(error),
                       advice, option);
}

/* The system has refused an event loop, or the watch of a socket. */
static int cannot_watch(int rc)
{
    if (rc == -ERR_NO_MEMORY)
        return log_give_up("out of memory");
    return log_give_up(
        "the system refuses to watch sockets for this process. Check its limit of open files.");
}

/* The address told to others: as configured, else the one listened on, with its real port. */
static void settle_address(const struct address *advertise, const struct address *listen,
                           const struct address_answers *bound, struct address *ret,
                           char text[ADDRESS_TEXT_BYTES])
{
    *ret = advertise->host[0] ? *advertise : *listen;
    if (!advertise->host[0])
        ret->port = address_sockaddr_port(&bound->list[0]);
    address_text(ret, text);
}

/* Binds sockets for each worker to one address. A first, unshared bind checks that nothing else
 * listens there, and is closed before the shared ones are made. */
static int bind_workers(const struct node *n, const struct address *a, struct address_answers *at,
                        const char *whom, const char *option, struct listener_fds *fds)
{
    if (listener_bind(at, false, &fds[0]) < 0)
        return cannot_listen(a, at, &fds[0], whom, option);
    listener_close_fds(&fds[0]); /* `at` now has the port */
    for (uint32_t i = 0; i < n->n_workers; i++)
        if (listener_bind(at, true, &fds[i]) < 0)
            return cannot_listen(a, at, &fds[i], whom, option);
    return 0;
}

static int bind_clients(struct node *n, struct worker_fds *ret)
{
    struct config *k = &n->config;

    if (bind_workers(n, &k->listen, &k->listen_at, "clients", "listen", ret->clients) < 0)
        return -1;
    settle_address(&k->advertise, &k->listen, &k->listen_at, &n->client_address, n->client_text);
    if (!k->redis_listen.host[0])
        return 0;
    if (bind_workers(n, &k->redis_listen, &k->redis_listen_at, "Redis clients", "redis-listen",
                     ret->redis) < 0)
        return -1;
    k->redis_listen.port = address_sockaddr_port(&k->redis_listen_at.list[0]);
    return 0;
}

static int bind_peers(struct node *n, struct listener_fds *ret)
{
    struct config *k = &n->config;

    if (listener_bind(&k->peer_listen_at, false, ret) < 0)
        return cannot_listen(&k->peer_listen, &k->peer_listen_at, ret, "peers", "peer-listen");
    settle_address(&k->peer_advertise, &k->peer_listen, &k->peer_listen_at, &n->peer_address,
                   n->peer_text);
    return 0;
}

/* Binds nothing without --http-listen. */
static int bind_monitors(struct node *n, struct listener_fds *ret)
{
    struct config *k = &n->config;

    ret->n = 0;
    if (!k->http_listen.host[0])
        return 0;
    if (listener_bind(&k->http_listen_at, false, ret) < 0)
        return cannot_listen(&k->http_listen, &k->http_listen_at, ret, "monitors", "http-listen");
    n->http_address = k->http_listen;
    n->http_address.port = address_sockaddr_port(&k->http_listen_at.list[0]);
    return 0;
}

static void store_fatal(void *ctx, const char *sentence)
{
    log_last_words(STDERR_FILENO, sentence);
    _exit(1);
}

static void store_warn(void *ctx, const char *sentence)
{
    struct node *node = ctx;

    log_warn(&node->log, "the store has a warning", "warning=%s", LOG_STR(sentence));
}

static void store_notify(void *ctx, uint32_t queue)
{
    struct node *node = ctx;
    if (queue >= node->n_workers)
        loop_wake(node->control_loop);
    else if (atomic_load(&node->workers_ready))
        loop_wake(&node->workers[queue]->loop);
}

/* The node then says "absent" for what it may have acknowledged, as a suspect store does. */
static int give_up_gaps(struct node *n)
{
    struct store_gap gaps[STORE_GAPS_MAX];
    size_t n_gaps = n->store->ops->gaps(n->store, gaps);

    if (n_gaps == 0)
        return 0;
    if (!suspect_set_past(n->disk.store, true))
        return log_give_up("cannot write %s/" SUSPECT_PAST_NAME ": %s", n->disk.store,
                           strerror(errno));
    for (size_t i = 0; i < n_gaps; i++)
        n->gaps_given_up = max_u64(n->gaps_given_up, gaps[i].serial);
    log_warn(&n->log, "records that were lost with a damaged file are given up on this node",
             "key_ranges=%zu data=%s", n_gaps, LOG_STR(n->disk.dir));
    return 0;
}

static int open_store(struct node *n)
{
    char why[STORE_WHY_BYTES];
    struct store_config config = {.n_workers = n->n_workers,
                                  .notify = store_notify,
                                  .fatal = store_fatal,
                                  .warn = store_warn,
                                  .ctx = n};
    struct store_log_options options = {
        .lmdb = {.dir = n->disk.store,
                 .map_bytes = n->config.given.map_bytes ? n->config.map_bytes : 0,
                 .adds_summaries = true,
                 .accept_suspect = n->config.accept_suspect},
        .log_dir = n->config.log_dir[0] ? n->config.log_dir : NULL,
        .memory_bytes = n->machine.memory_bytes,
        .runs = n->config.runs,
    };
    bool suspect = suspect_is_marked(n->disk.store, why, sizeof(why));

    if (test_env_has_small_runs()) {
        options.runs = options.runs == STORE_RUNS_AUTO ? STORE_RUNS_ALWAYS : options.runs;
        options.tables_bytes = TEST_ENV_TABLES_BYTES;
        options.range_bytes = TEST_ENV_RANGE_BYTES;
    }
    if (n->config.throwaway) {
        options.skips_reserve = true;
        options.segment_bytes = LOG_SEGMENT_BYTES_SMALL;
        options.log_bytes_max = UINT64_C(2) * LOG_SEGMENT_BYTES_SMALL;
    }
    /* Before the store opens, which removes its mark. */
    if (suspect && n->config.accept_suspect && !suspect_set_past(n->disk.store, true))
        return log_give_up("cannot write %s/" SUSPECT_PAST_NAME ": %s", n->disk.store,
                           strerror(errno));
    int rc = store_log_open(&config, &options, &n->store, why);
    if (rc == -ERR_SUSPECT)
        return log_give_up(
            "%s\nThe node does not serve it. Replace this node, or, to take the risk that "
            "its last acknowledged writes are lost, start it once with --accept-suspect. "
            "With three replicas or more, it then takes no part in strong buckets until it "
            "is replaced.",
            why);
    if (rc < 0)
        return log_give_up("%s", why);
    if (suspect) {
        n->disk.accepted_boot = n->disk.boot; /* the loss must not make the node an old copy */
        log_warn(&n->log,
                 "a suspect store is accepted: what was acknowledged shortly before the "
                 "failed sync may be missing on this node",
                 "data=%s", LOG_STR(n->disk.dir));
    }
    store_log_guard_faults(n->store);
    return n->config.accept_suspect ? give_up_gaps(n) : 0;
}

/* Reads the ring of an earlier run into *ret, which points into bytes and arena. 0; 1: there is
 * none; negative. */
static int read_ring(struct control *c, struct buf *bytes, struct arena *arena,
                     struct wire_ring *ret)
{
    int rc = store_read_fact(c->node->store, c->loop.index, FORM_META_RING, bytes);

    return rc == 0 ? wire_ring_unpack(buf_slice(bytes), arena, ret) : rc;
}

/* True if the stored ring has a strong bucket, and a partition that can do without one slot; or if
 * the ring cannot be read. */
static bool has_strong_majorities(struct control *c)
{
    struct ring *ring = NULL;
    struct ring_entry entry;
    struct wire_ring wire;
    struct arena arena;
    struct buf bytes;
    bool has = false;

    buf_init(&bytes);
    arena_init(&arena, WIRE_ARENA_BUDGET_RING);
    int rc = read_ring(c, &bytes, &arena, &wire);
    if (rc == 0)
        rc = ring_new(&wire, NULL, NULL, &ring);
    for (uint32_t p = 0; rc == 0 && !has && p < wire.n_partitions; p++) {
        ring_lookup(ring, p, &entry);
        has = ring_has_strong_bucket(ring) && ring_entry_has_spare(&entry);
    }
    ring_unref(ring);
    arena_deinit(&arena);
    buf_deinit(&bytes);
    return has || rc < 0;
}

/* A store that was accepted as suspect may have forgotten promises and strong writes. That harms
 * nothing without a strong bucket, and with fewer than three replicas every majority has all that
 * there is. Buckets and replicas that are added later have lost nothing, so the mark goes then. */
static void settle_past(struct control *c)
{
    struct node *n = c->node;

    if (!suspect_has_past(n->disk.store))
        return;
    n->was_suspect = has_strong_majorities(c);
    if (!n->was_suspect) {
        suspect_set_past(n->disk.store, false); /* if that fails, the next start tries again */
        return;
    }
    log_warn(
        &n->log,
        "this node takes no part in strong buckets, because its store was accepted as suspect. "
        "Stop it, remove its data directory, start it with --join and the peer address of a "
        "member, and run quoit admin replace with its name twice",
        "node=%s data=%s", LOG_STR(n->disk.name), LOG_STR(n->disk.dir));
}

static void settle_machine(struct node *n)
{
    machine_look("", &n->machine);
    if (n->config.memory_bytes)
        n->machine.memory_bytes = n->config.memory_bytes;
    n->n_workers = n->config.workers ? n->config.workers : machine_workers(&n->machine);
}

static void tell_machine(struct node *n)
{
    const struct machine *m = &n->machine;

    log_info(&n->log, "processors and memory available to this node",
             "processors=%u of_processors=%u workers=%u memory_bytes=%" PRIu64
             " of_memory_bytes=%" PRIu64,
             m->processors, m->processors_all, n->n_workers, m->memory_bytes, m->memory_bytes_all);
    if (n->n_workers * MACHINE_WORKER_BYTES > m->memory_bytes)
        log_warn(&n->log,
                 "too little memory for this many workers: slow clients could fill it with their "
                 "buffers. Give the node more memory, or fewer --workers",
                 "workers=%u memory_bytes=%" PRIu64 " needed_bytes=%" PRIu64, n->n_workers,
                 m->memory_bytes, n->n_workers * MACHINE_WORKER_BYTES);
}

/* Clients get half of the file descriptors. Links need the rest: each worker has one to and one
 * from each worker of every other node. A broken link could not come back if clients had taken its
 * descriptor. */
static void settle_limits(struct node *n)
{
    struct rlimit limit;

    n->clients_max = n->config.connections_max;
    if (getrlimit(RLIMIT_NOFILE, &limit) == 0 && limit.rlim_cur / 2 < n->clients_max)
        n->clients_max = (uint32_t)(limit.rlim_cur / 2);
    if (n->clients_max < n->config.connections_max)
        log_warn(&n->log,
                 "fewer clients than --max-connections: limited to half of the open file limit",
                 "clients=%u max_connections=%u", n->clients_max, n->config.connections_max);
}

static int start_workers(struct node *n, struct worker_fds *fds)
{
    uint64_t bound_ms = n->store->ops->clock_bound(n->store);
    int rc = 0;

    for (uint32_t i = 0; rc == 0 && i < n->n_workers; i++)
        rc = worker_loop_new(n, i, &fds->clients[i], bound_ms, &n->workers[i]);
    for (uint32_t i = 0; rc == 0 && i < n->n_workers && fds->redis[i].n > 0; i++)
        rc = listener_start(&n->workers[i]->redis_listener, &n->workers[i]->loop, &fds->redis[i],
                            redis_conn_accept, n->workers[i]);
    if (rc < 0)
        return cannot_watch(rc);
    atomic_store(&n->workers_ready, true);
    for (uint32_t i = 0; i < n->n_workers; i++)
        loop_wake(&n->workers[i]->loop); /* for notifications that were dropped until now */
    for (uint32_t i = 0; i < n->n_workers; i++)
        if (worker_loop_start(n->workers[i]) < 0)
            log_die("cannot start a thread. Raise the limit of tasks (systemd: TasksMax; "
                    "containers: --pids-limit; ulimit -u), or give fewer --workers.");
    return 0;
}

/* Serves the ring of an earlier run. 0; 1: there is none; negative. */
static int load_ring(struct control *c)
{
    struct wire_ring wire;
    struct arena arena;
    struct buf bytes, excerpt = {0};

    buf_init(&bytes);
    arena_init(&arena, WIRE_ARENA_BUDGET_RING);
    int rc = read_ring(c, &bytes, &arena, &wire);
    if (rc == 0 && c->node->disk.candidate) /* under 0.2.0 it has stored the whole ring */
        rc = non_member_access_for(&wire, &c->node->disk.node_id, false, &excerpt, &wire);
    if (rc == 0) {
        ring_shelf_put(&c->cluster.shelf, wire.epoch, buf_slice(&bytes));
        control_set_ring(c, &wire);
    }
    if (rc == 0 && c->cluster.serving && wire.n_members > 1)
        membership_driver_is_back(&c->cluster.membership);
    arena_deinit(&arena);
    buf_deinit(&excerpt);
    buf_deinit(&bytes);
    return rc;
}

static int start_ring(struct control *c)
{
    struct node *n = c->node;
    int rc = load_ring(c);

    if (rc < 0)
        return log_give_up("the ring in %s cannot be read: %s", n->disk.dir, err_text(rc));
    if (rc > 0 && access_cache_put(&n->access, (struct slice){0}) < 0) /* no ring: only root */
        return log_give_up("out of memory");
    if (rc == 0)
        rc = form_driver_verify(&c->cluster.form, &c->cluster);
    else if (!wire_id_is_zero(&n->disk.cluster_id))
        return log_give_up(
            "quoit.json in %s names cluster %s, but its store has no ring: the store was "
            "lost or replaced. Take the directory from a backup, or remove the whole "
            "directory to start as a new node.",
            n->disk.dir, LOG_ID(&n->disk.cluster_id));
    else if (n->config.join.n > 0)
        rc = form_driver_join(&c->cluster.form, &c->cluster);
    else
        rc = form_driver_start(&c->cluster.form, &c->cluster);
    return rc < 0 ? log_give_up("cannot form or join a cluster: %s", err_text(rc)) : 0;
}

/* Marks a directory of an earlier version as this version's. Done last, once store and ring have
 * proved usable: until then the earlier version can still use the directory. */
static int start_mark(struct node *n)
{
    struct store *s = n->store;
    uint32_t before = s->ops->format(s);
    char why[STORE_WHY_BYTES];

    if (before >= STORE_FORMAT_FIRST)
        return 0;
    int rc = s->ops->mark(s, STORE_FORMAT_FIRST, why);
    if (rc < 0)
        return log_give_up("%s%s", why,
                           rc == -ERR_NO_SPACE
                               ? ". Make room on its disk, then start this node again; the "
                                 "earlier version can still use the directory."
                               : "");
    log_info(&n->log,
             "this directory was written by an earlier version of quoit and now belongs to this "
             "version: no earlier version opens it any more",
             "data=%s format_before=%u format=%u", LOG_STR(n->disk.dir), before, s->ops->format(s));
    return 0;
}

/* 0 or -1. */
static int take_disk(struct node *n)
{
    const struct config *k = &n->config;
    char why[DISK_WHY_BYTES], user[FILE_OWNER_NAME_BYTES];

    if (file_owner_is_another(k->data, user))
        log_warn(&n->log,
                 "root runs the node of another user, who cannot start it again until the data and "
                 "log directories are given back with chown -R",
                 "user=%s data=%s", LOG_STR(user), LOG_STR(k->data));
    /* With TLS the name is the certificate's, which must not rename another node's directory. */
    if (disk_open(&n->disk, k->data, n->tls ? "" : k->name, why) < 0)
        return log_give_up("%s", why);
    if (n->tls && certificate_check_disk(n, why) < 0) {
        disk_close(&n->disk);
        return log_give_up("%s", why);
    }
    return 0;
}

/* 0, or the exit status. */
static int take_certificates(struct node *n)
{
    char why[CONFIG_WHY_BYTES];
    int rc = config_open_tls(&n->config, &n->tls, why);

    if (rc == 0)
        return 0;
    log_give_up("%s", why);
    return config_exit_status(rc);
}

/* Checks the certificate against the name that other nodes know. A ring that cannot be read is
 * reported by start_ring. */
static int settle_name(struct control *c)
{
    char why[DISK_WHY_BYTES];
    struct wire_ring wire;
    struct arena arena;
    struct buf bytes;
    int rc = 0;

    if (!c->node->tls)
        return 0;
    buf_init(&bytes);
    arena_init(&arena, WIRE_ARENA_BUDGET_RING);
    if (read_ring(c, &bytes, &arena, &wire) == 0)
        rc = certificate_check_ring(c->node, &wire, why);
    arena_deinit(&arena);
    buf_deinit(&bytes);
    return rc < 0 ? log_give_up("%s", why) : 0;
}

static void tell_listening(struct node *n, const char *whom, const struct address *a)
{
    char text[ADDRESS_TEXT_BYTES];
    address_text(a, text);
    log_info(&n->log, "listening", "for=%s address=%s", whom, text);
}

/* Takes the sockets. */
static int start_control(struct daemon *d, struct listener_fds *peers, struct listener_fds *http)
{
    struct node *n = &d->node;
    int rc = control_start(&d->control, peers);

    if (rc == 0 && http->n > 0)
        rc = http_start(&d->http, &d->control, http);
    if (rc == -ERR_CONFIG)
        return log_give_up("the HTTP port cannot use the certificate and key in %s. Reissue them "
                           "with quoit cert node, or put that port on loopback (--http-listen).",
                           n->config.tls);
    if (rc < 0)
        return cannot_watch(rc);
    tell_listening(n, "clients", &n->client_address);
    tell_listening(n, "peers", &n->peer_address);
    if (http->n > 0)
        tell_listening(n, "monitors", &n->http_address);
    if (n->config.redis_listen.host[0])
        tell_listening(n, "redis", &n->config.redis_listen);
    return 0;
}

/* Checks the limit on file sizes. 0 or -1. A file that reaches the limit later is treated as a full
 * disk. */
static int check_file_size(void)
{
    struct rlimit limit;

    if (getrlimit(RLIMIT_FSIZE, &limit) < 0 || limit.rlim_cur >= START_FILE_BYTES)
        return 0;
    return log_give_up(
        "files of this process may have %llu KiB (ulimit -f), and the store needs %u MiB "
        "at least: start it with ulimit -f unlimited (systemd: LimitFSIZE=infinity)",
        (unsigned long long)limit.rlim_cur >> 10, START_FILE_BYTES >> 20);
}

/* A node without TLS keeps an audit log only if it is given a file for it. 0 or -1. */
static int start_passwords_and_audit(struct node *n)
{
    char why[AUDIT_WHY_BYTES];
    int rc = passwords_new(&n->passwords);

    if (rc < 0)
        return log_give_up("%s",
                           rc == -ERR_IO ? "OpenSSL gives no random numbers" : "out of memory");
    if (!n->tls && !n->config.audit_log[0])
        return 0;
    return audit_new(&n->log, n->config.audit_log, &n->audit, why) < 0 ? log_give_up("%s", why) : 0;
}

static int start(struct daemon *d)
{
    struct node *n = &d->node;
    struct worker_fds fds = {0};
    struct listener_fds peers, monitors;
    int rc;

    settle_machine(n);
    settle_limits(n);
    if (getrandom(&n->start, sizeof(n->start), 0) != sizeof(n->start))
        return log_give_up("no random numbers: %s", strerror(errno));
    rc = control_init(&d->control);
    if (rc < 0)
        return cannot_watch(rc);
    heap_start(&d->heap, &d->control.loop.uv, n->machine.memory_bytes);
    log_info(&n->log, "starting", "version=%s node=%s id=%s boot=%" PRIu64 " data=%s",
             QUOIT_VERSION, LOG_STR(n->disk.name), LOG_ID(&n->disk.node_id), n->disk.boot,
             LOG_STR(n->disk.dir));
    tell_machine(n);
    test_env_warn(&n->log);
    if (n->tls)
        certificate_tell(n, "TLS is on: users and nodes must prove who they are");
    else if (!config_is_local(&n->config))
        log_warn(&n->log,
                 "INSECURE: nothing is encrypted or checked; whoever reaches the ports can "
                 "read and change all data",
                 "reason=--insecure");
    if (start_passwords_and_audit(n) < 0)
        return -1;
    directory_init(n->directory, &n->disk.node_id, n->disk.boot, n->start);
    if (bind_clients(n, &fds) < 0 || bind_peers(n, &peers) < 0 || bind_monitors(n, &monitors) < 0 ||
        open_store(n) < 0 || settle_name(&d->control) < 0)
        return -1;
    settle_past(&d->control);
    if (disk_rollback_driver_load(&d->control.cluster) < 0)
        return log_give_up("out of memory");
    if (start_workers(n, &fds) < 0 || start_control(d, &peers, &monitors) < 0)
        return -1;
    return start_ring(&d->control) < 0 ? -1 : start_mark(n);
}

static void finish(struct daemon *d)
{
    struct node *n = &d->node;

    passwords_stop(n->passwords); /* its last verdicts go to the loops and to http */
    http_stop(&d->http);
    n->store->ops->close(n->store); /* its threads may wake loops until here */
    for (uint32_t i = 0; i < n->n_workers; i++)
        worker_loop_free(n->workers[i]);
    control_deinit(&d->control);
    passwords_free(n->passwords);
    audit_free(n->audit);
    directory_deinit(n->directory);
    user_conns_deinit(&n->user_conns);
    user_cert_expiry_deinit(&n->user_expiry);
    slow_history_deinit(&n->slow);
    access_cache_deinit(&n->access);
    limiter_cache_deinit(&n->limiters);
    disk_close(&n->disk);
    log_info(&n->log, "stopped", "node=%s", LOG_STR(n->disk.name));
    log_deinit(&n->log);
}

static struct daemon *daemon_new(const struct config *config)
{
    struct daemon *d = calloc(1, sizeof(*d));

    if (!d || !(d->node.scripts = script_cache_new())) {
        free(d);
        return NULL;
    }
    d->node.config = *config;
    d->node.directory = &d->directory;
    d->node.control_loop = &d->control.loop;
    d->control.node = &d->node;
    access_cache_init(&d->node.access);
    limiter_cache_init(&d->node.limiters);
    user_conns_init(&d->node.user_conns);
    user_cert_expiry_init(&d->node.user_expiry);
    slow_history_init(&d->node.slow);
    log_init(&d->node.log, config->log_level, STDERR_FILENO);
    d->node.log.format = config->log_format;
    return d;
}

int node_run(const struct config *config)
{
    struct daemon *d = daemon_new(config);

    if (!d) {
        log_give_up("out of memory");
        return 1;
    }
    int status = take_certificates(&d->node);
    if (status == 0 && (check_file_size() < 0 || take_disk(&d->node) < 0))
        status = 1;
    if (status == 0 && start(d) < 0) {
        file_owner_report_foreign(config);
        _exit(1); /* threads may run */
    }
    if (status == 0) {
        loop_run(&d->control.loop);
        finish(d);
    }
    tls_files_close(d->node.tls);
    script_cache_free(d->node.scripts);
    free(d);
    return status;
}
