/* directory: the process-wide numbers of nodes, the highest boot heard of each, and where it is.
 *
 * The core refers to nodes by small numbers (server/core/ring/ring.h), which are assigned here. A
 * number is never released: only the members of rings seen by this process and some candidates
 * (caller.c) get one.
 *
 * Boot numbers catch an old copy of a data directory: a process with a lower boot than its node has
 * shown before is refused. A copy of the newest state starts with the same boot as the original;
 * the random start number tells the two apart, and the first one heard counts as the node. This is
 * kept in memory only: after a restart it is learnt again from the links of nodes that are up.
 *
 * A copy that has the next boot number, or one that comes after this process has restarted, is
 * caught by the rollback state (server/core/membership/disk_rollback.h), which is kept on disk.
 */
#include "server/edge/process/directory.h"
#include "proto/base/err.h"
#include "proto/base/number.h"
#include "proto/os/clocks.h"

#include <stdio.h>

/* The entry that holds the id, or else the free one where it belongs. */
static uint16_t *find_entry(struct directory *d, const struct wire_id *id)
{
    uint64_t halves[2], at;

    memcpy(halves, id->b, sizeof(halves));
    at = mix_u64(mix_u64(halves[0]) + halves[1]) % DIRECTORY_ENTRIES;
    while (d->by_id[at] && !wire_id_equal(&d->nodes[d->by_id[at] - 1].id, id))
        at = (at + 1) % DIRECTORY_ENTRIES;
    return &d->by_id[at];
}

void directory_init(struct directory *d, const struct wire_id *own_id, uint64_t own_boot,
                    uint64_t own_start)
{
    pthread_mutex_init(&d->lock, NULL);
    d->n = 1;
    d->started_ms = clock_wall_ms();
    disk_rollback_init(&d->rollback, (struct slice){0}, own_boot, own_start, own_boot);
    d->nodes[0] = (struct directory_node){.id = *own_id, .boot = own_boot, .start = own_start};
    memset(d->by_id, 0, sizeof(d->by_id));
    *find_entry(d, own_id) = 1;
}

void directory_deinit(struct directory *d)
{
    for (uint32_t i = 0; i < d->n; i++)
        blob_unref(d->nodes[i].past);
    pthread_mutex_destroy(&d->lock);
}

static uint32_t find(struct directory *d, const struct wire_id *id)
{
    uint32_t entry = *find_entry(d, id);

    return entry ? entry - 1 : DIRECTORY_NONE;
}

uint32_t directory_find(struct directory *d, const struct wire_id *id)
{
    pthread_mutex_lock(&d->lock);
    uint32_t node = find(d, id);
    pthread_mutex_unlock(&d->lock);
    return node;
}

uint32_t directory_n(struct directory *d)
{
    pthread_mutex_lock(&d->lock);
    uint32_t n = d->n;
    pthread_mutex_unlock(&d->lock);
    return n;
}

uint32_t directory_intern(struct directory *d, const struct wire_id *id)
{
    pthread_mutex_lock(&d->lock);
    uint32_t node = find(d, id);
    if (node == DIRECTORY_NONE && d->n < DIRECTORY_NODES_MAX) {
        node = d->n++;
        d->nodes[node] = (struct directory_node){.id = *id};
        *find_entry(d, id) = (uint16_t)d->n;
    }
    pthread_mutex_unlock(&d->lock);
    return node;
}

/* True for an older process than one already heard, and for a copy with the same boot. */
static bool is_outdated(const struct directory_node *n, uint64_t boot, uint64_t start)
{
    return boot < n->boot || (boot == n->boot && boot > 0 && start != n->start);
}

int directory_check_boot(struct directory *d, uint32_t node, const struct wire_hello *hello)
{
    struct directory_node *n = &d->nodes[node];
    int rc = 0;

    pthread_mutex_lock(&d->lock);
    if (is_outdated(n, hello->boot, hello->start)) {
        rc = -ERR_STALE_BOOT;
    } else if (!n->past || hello->boot != n->boot) {
        n->boot = hello->boot;
        n->start = hello->start;
        blob_unref(n->past);
        n->past = blob_copy(hello->starts);
    }
    pthread_mutex_unlock(&d->lock);
    return rc;
}

static bool find_hello(void *directory, const struct wire_id *id, struct wire_position *ret_at,
                       struct slice *ret_past)
{
    struct directory *d = directory;
    uint32_t node = find(d, id);

    if (node == DIRECTORY_NONE || !d->nodes[node].past)
        return false;
    *ret_at = (struct wire_position){.boot = d->nodes[node].boot, .start = d->nodes[node].start};
    *ret_past = blob_slice(d->nodes[node].past);
    return true;
}

int directory_renew_history(struct directory *d, const struct wire_ring *ring, uint64_t wall_ms,
                            struct wire_feed_history *history)
{
    const struct token_history_checker checker = {
        ring, &d->nodes[0].id, &d->rollback, d->started_ms, wall_ms, find_hello, d};
    int rc = 0;

    pthread_mutex_lock(&d->lock);
    if (!token_history_renew(&checker, history))
        rc = disk_rollback_is_asking(&d->rollback) ? -ERR_NOT_YET : -ERR_TOO_OLD;
    pthread_mutex_unlock(&d->lock);
    return rc;
}

struct disk_rollback *directory_lock_rollback(struct directory *d)
{
    pthread_mutex_lock(&d->lock);
    return &d->rollback;
}

void directory_unlock(struct directory *d)
{
    pthread_mutex_unlock(&d->lock);
}

void directory_say_rollback(struct directory *d, uint32_t node, struct wire_hello *hello)
{
    pthread_mutex_lock(&d->lock);
    disk_rollback_say(&d->rollback, node < d->n ? &d->nodes[node].id : NULL, hello);
    pthread_mutex_unlock(&d->lock);
}

bool directory_address(struct directory *d, uint32_t node, struct address *ret)
{
    bool known;

    pthread_mutex_lock(&d->lock);
    known = d->nodes[node].address.host[0] != '\0';
    if (known)
        *ret = d->nodes[node].address;
    pthread_mutex_unlock(&d->lock);
    return known;
}

void directory_set_address(struct directory *d, uint32_t node, const struct address *address)
{
    pthread_mutex_lock(&d->lock);
    d->nodes[node].address = *address;
    pthread_mutex_unlock(&d->lock);
}

void directory_speech(struct directory *d, uint32_t node, struct directory_speech *ret)
{
    *ret = (struct directory_speech){0};
    if (node >= DIRECTORY_NODES_MAX)
        return;
    pthread_mutex_lock(&d->lock);
    *ret = d->nodes[node].speech;
    pthread_mutex_unlock(&d->lock);
}

bool directory_set_speech(struct directory *d, uint32_t node, const struct wire_hello *hello)
{
    struct directory_speech said = {.protocol = hello->protocol,
                                    .level_least = hello->level_least,
                                    .level_most = hello->level_most};
    struct directory_node *n = &d->nodes[node];
    const struct directory_speech *last = &n->speech;
    bool is_news;

    snprintf(said.software, sizeof(said.software), "%.*s", (int)hello->software.len,
             (const char *)hello->software.data);
    pthread_mutex_lock(&d->lock);
    is_news = !is_outdated(n, hello->boot, hello->start) &&
              (last->protocol != said.protocol || last->level_least != said.level_least ||
               last->level_most != said.level_most || strcmp(last->software, said.software) != 0);
    if (is_news)
        n->speech = said;
    pthread_mutex_unlock(&d->lock);
    return is_news;
}
