/* recover: `quoitd recover --data DIR [--yes]` makes this node the only voter.
 *
 * For a cluster that can decide no ring any more, because a majority of its voters is lost for
 * good; register_recover.c explains the consequences. The node must be stopped: the command locks
 * the directory and opens the store as a start does. Without --yes it only prints what it would do,
 * and what may be lost.
 */
#include "server/edge/recover.h"

#include "proto/base/bytes.h"
#include "proto/base/err.h"
#include "server/core/membership/form.h"
#include "server/core/register/register_facts.h"
#include "server/core/register/register_recover.h"
#include "server/core/ring/indexes.h"
#include "server/core/ring/txn_homes.h"
#include "server/edge/process/config.h"
#include "server/edge/process/disk.h"
#include "server/edge/process/file_owner.h"
#include "server/edge/process/log.h"
#include "server/edge/process/machine.h"
#include "storage/engine/store_log.h"
#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

/* Without workers the store has one queue: control's. */
#define QUEUE 0u

struct waiter {
    pthread_mutex_t lock;
    pthread_cond_t woken;
    bool news;
};

static void on_notify(void *ctx, uint32_t queue)
{
    struct waiter *w = ctx;

    pthread_mutex_lock(&w->lock);
    w->news = true;
    pthread_cond_signal(&w->woken);
    pthread_mutex_unlock(&w->lock);
}

static void on_fatal(void *ctx, const char *sentence)
{
    dprintf(STDERR_FILENO, "quoitd: %s\n", sentence);
    _exit(1);
}

static int fail(const char *sentence, const char *what)
{
    fprintf(stderr, "quoitd: %s%s%s\n", sentence, what ? ": " : "", what ? what : "");
    return 1;
}

/* ---- facts --------------------------------------------------------------------------------- */

/* Writes the accepted fact and the ring atomically: one submit is one group of the log. 0 or
 * negative. */
static int write_both(struct store *s, struct waiter *w, const struct register_recovery *r)
{
    struct store_op ops[2] = {
        {.type = STORE_OP_META,
         .name = slice_str(REGISTER_FACT_ACCEPTED),
         .value = blob_slice(r->accepted)},
        {.type = STORE_OP_META, .name = slice_str(FORM_META_RING), .value = blob_slice(r->ring)}};
    struct store_done done[2];
    uint64_t lsn;
    int rc = s->ops->submit(s, QUEUE, ops, 2, &lsn);

    for (size_t n = 0; rc == 0 && n < 2;) {
        size_t got = s->ops->reap(s, QUEUE, done, 2 - n);

        for (size_t i = 0; i < got; i++)
            rc = done[i].error ? done[i].error : rc;
        n += got;
        pthread_mutex_lock(&w->lock);
        while (got == 0 && !w->news)
            pthread_cond_wait(&w->woken, &w->lock);
        w->news = false;
        pthread_mutex_unlock(&w->lock);
    }
    return rc;
}

/* ---- telling ------------------------------------------------------------------------------- */

static void print_names(const struct wire_ring *ring)
{
    for (size_t i = 0; i < ring->n_voters; i++) {
        struct slice name = ring->members[ring->voters[i]].name;

        printf("%s%.*s", i ? ", " : "", (int)name.len, (const char *)name.data);
    }
}

static bool has_feed(const struct wire_ring *ring)
{
    for (size_t i = 0; i < ring->n_buckets; i++)
        if (wire_ring_bucket(ring, i).feed)
            return true;
    return false;
}

static void print_plan(const struct disk *d, const struct register_recovery *r)
{
    printf("Changes of this cluster are decided by a majority of ");
    print_names(&r->before);
    printf(
        ".\n"
        "This would make %s the only one that decides, from epoch %" PRIu64 " (it is %" PRIu64
        " now).\n\n"
        "  Do this only if most voters are permanently lost. A voter that returns follows\n"
        "  the new ring, but while the two sides cannot reach each other, both sides decide.\n"
        "  Do this on one node only: the remaining node with the highest epoch. To see the "
        "epochs,\n"
        "  run this command without --yes on each remaining node first. A node that knows of "
        "later\n"
        "  moves of data refuses an older ring, and logs the refusal: then run this command on\n"
        "  that node, and repeat if necessary.\n"
        "  What may be lost: cluster changes that the other voters decided without this node.\n"
        "  Users that they dropped and keys that they revoked are then valid again.\n"
        "  If such a change moved data to a node that still runs, strong buckets may lose writes\n"
        "  and give a lock to two holders: stop their clients until all nodes have followed.\n"
        "  Other data is lost only with the disks that held it.\n",
        d->name, r->epoch, r->before.epoch);
    if (r->before.n_rows > 0)
        printf("  Tags and pins that they changed are as before, and so are partitions that they\n"
               "  dropped or opened: check them afterwards with `quoit admin partitions`.\n");
    if (txn_homes_last(&r->before) > 0)
        printf(
            "  If the lost nodes held most replicas of some commit records, removing them needs\n"
            "  --accept-loss, and may undo or half apply unfinished transactions.\n");
    if (has_feed(&r->before))
        printf("  All feeds get new ids: watches start over, and the next backup is a full one.\n");
    if (indexes_count(&r->before) > 0)
        printf("  All indexes are rebuilt: a global one serves no query until then.\n");
    printf("\n");
}

static void print_done(const struct disk *d, const struct register_recovery *r)
{
    printf("Done. Start quoitd on %s again as before; the others follow within seconds. Then:\n"
           "  quoit admin status                what is missing\n"
           "  quoit admin remove NODE...        remove the nodes that are lost, or\n"
           "  quoit admin replace DEAD NEW      put new ones in their place\n",
           d->name);
    if (r->before.n_steps > 0)
        printf("  quoit admin job resume            continue the job that was under way, once the\n"
               "                                    others have followed\n");
}

/* ---- the command --------------------------------------------------------------------------- */

/* The epoch in the fact REGISTER_FACT_REFUSED; 0: there is none. */
static uint64_t epoch_of(const struct buf *refused)
{
    return refused->len == REGISTER_REFUSED_BYTES
               ? bytes_get_le(refused->data, REGISTER_REFUSED_BYTES)
               : 0;
}

static int recover(struct store *s, struct waiter *w, const struct disk *d, bool yes)
{
    struct register_recovery r;
    struct buf ring, accepted, refused;
    struct arena arena;
    int status = 0, rc;

    buf_init(&ring);
    buf_init(&accepted);
    buf_init(&refused);
    arena_init(&arena, 2 * WIRE_ARENA_BUDGET_RING);
    rc = store_read_fact(s, QUEUE, FORM_META_RING, &ring);
    if (rc == 0)
        rc = store_read_fact(s, QUEUE, REGISTER_FACT_ACCEPTED, &accepted);
    if (rc >= 0)
        rc = store_read_fact(s, QUEUE, REGISTER_FACT_REFUSED, &refused);
    if (ring.len == 0)
        status = fail("this node belongs to no cluster yet", NULL);
    else if (rc < 0 || (rc = register_recover(&d->node_id, d->boot, (uint64_t)time(NULL) * 1000,
                                              buf_slice(&ring), buf_slice(&accepted),
                                              epoch_of(&refused), &arena, &r)) < 0)
        status = rc == -ERR_REFUSED
                     ? fail("the ring does not name this node: choose another one", NULL)
                     : fail("what this node knows of the cluster cannot be read", err_text(rc));
    if (status == 0) {
        print_plan(d, &r);
        if (!yes)
            printf("Nothing has been changed. To do it: the same command with --yes.\n");
        else if ((rc = write_both(s, w, &r)) < 0)
            status = fail("it could not be written; nothing has been changed", err_text(rc));
        else
            print_done(d, &r);
        blob_unref(r.ring);
        blob_unref(r.accepted);
    }
    arena_deinit(&arena);
    buf_deinit(&refused);
    buf_deinit(&accepted);
    buf_deinit(&ring);
    return status;
}

/* True if root runs this command on another user's directory. That user could not write the files
 * afterwards. */
static bool is_anothers(const char *data, char why[DISK_WHY_BYTES])
{
    char user[FILE_OWNER_NAME_BYTES];

    if (!file_owner_is_another(data, user))
        return false;
    snprintf(why, DISK_WHY_BYTES,
             "%.200s belongs to user %.40s, who could not start the node again if root wrote "
             "there: run this command as that user",
             data, user);
    return true;
}

static int open_and_recover(const struct config *k, bool yes)
{
    static struct disk disk; /* paths: not for the stack */
    struct waiter w = {PTHREAD_MUTEX_INITIALIZER, PTHREAD_COND_INITIALIZER, false};
    struct store_config config = {.notify = on_notify, .fatal = on_fatal, .ctx = &w};
    struct store_log_options options = {
        .lmdb = {.map_bytes = k->given.map_bytes ? k->map_bytes : 0, .adds_summaries = true},
        .log_dir = k->log_dir[0] ? k->log_dir : NULL,
        .runs = k->runs,
        .needs_log = true};
    struct machine machine;
    char why[DISK_WHY_BYTES > STORE_WHY_BYTES ? DISK_WHY_BYTES : STORE_WHY_BYTES];
    struct store *store;
    int status;

    if (disk_open(&disk, k->data, "", why) < 0)
        return fail(why, NULL);
    machine_look("", &machine);
    options.memory_bytes = k->memory_bytes ? k->memory_bytes : machine.memory_bytes;
    options.lmdb.dir = disk.store;
    if (store_log_open(&config, &options, &store, why) < 0) {
        disk_close(&disk);
        return fail(why, NULL);
    }
    status = recover(store, &w, &disk, yes);
    store->ops->close(store);
    disk_close(&disk);
    return status;
}

static const char recover_help[] =
    "Usage: quoitd recover --data DIR [--yes] [OPTION...]\n"
    "Makes this node the only voter, so that the cluster can be changed again.\n\n"
    "Use it when more than half of the voters are permanently lost. Such a cluster\n"
    "still serves data that has enough replicas, but no node can be added, drained or\n"
    "replaced. `quoit admin recover` says whether you need this, and on which node to\n"
    "run it. Stop quoitd there first. Voters that come back adopt the new ring, and\n"
    "vote again.\n\n"
    "      --data=DIR   The node's data directory\n"
    "      --yes        Apply the change; without this, only print what would be done\n"
    "                   and what may be lost\n\n"
    "--config FILE and the node's other options work as for `quoitd`. Of those,\n"
    "--log-dir and --map-size matter here.\n";

int recover_run_with(int argc, char **argv, const char *help,
                     int (*run)(const struct config *k, bool yes))
{
    static struct config config; /* 40 KiB: not for the stack */
    char why[CONFIG_WHY_BYTES > DISK_WHY_BYTES ? CONFIG_WHY_BYTES : DISK_WHY_BYTES];
    const char *command = argv[1];
    bool yes = false;
    int n = 1, rc;

    for (int i = 2; i < argc; i++) {
        if (strcmp(argv[i], "--help") == 0 || strcmp(argv[i], "-?") == 0) {
            fputs(help, stdout);
            return 0;
        }
        if (strcmp(argv[i], "--yes") == 0)
            yes = true;
        else
            argv[n++] = argv[i];
    }
    argv[n] = NULL;
    rc = config_load(&config, n, argv, why);
    if (rc < 0) {
        fprintf(stderr, "quoitd %s: %s\n", command, why);
        return config_exit_status(rc);
    }
    if (rc == CONFIG_DONE)
        return 0;
    if (access(config.data, F_OK) != 0)
        return fail("there is no such directory", config.data);
    return is_anothers(config.data, why) ? fail(why, NULL) : run(&config, yes);
}

int recover_run(int argc, char **argv)
{
    return recover_run_with(argc, argv, recover_help, open_and_recover);
}
