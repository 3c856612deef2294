/* log_keeper: makes segments ahead of the head.
 *
 *   enough ready, or bytes_max reached      sleeps until the log thread, a refusal or a release
 *                                           wakes it
 *   too little                              makes one, without the lock
 *   too many, and the disk fills            removes the last one
 *   no space on the disk                    says so to those who are refused, and tries again after
 *                                           a second and after each release
 *   a free segment is tainted               fills it with zeroes
 *   each minute                             gives segments that share blocks with a copy their own
 *   any other error                         the log has failed
 *
 * Only this thread makes and removes files, so no client waits for that. In the long run it is
 * idle: the log has grown to the size that it needs and reuses its segments.
 */
#include "proto/os/clocks.h"
#include "proto/os/thread.h"
#include "storage/log/log_impl.h"

#include <stdio.h>

#include "proto/base/err.h"
#include "storage/disk/fs_kind.h"

#define RETRY_S 1
#define UNSHARE_S 60

/* With the lock held. Waits until RETRY_S has passed, log_release was called, or the log stops. */
static void wait_for_space(struct log *l)
{
    uint64_t until_ms = clock_ms() + RETRY_S * 1000ull;
    bool is_early = true;

    l->keeper_waits = true;
    while (is_early && !l->try_again && !atomic_load(&l->stopping))
        is_early = thread_cond_wait(&l->work, &l->lock, until_ms);
    l->keeper_waits = false;
}

static uint32_t next_number(const struct log *l)
{
    return l->n_segments ? l->segments[l->n_segments - 1]->number + 1 : 1;
}

/* Called with the lock held; unlocks meanwhile. 0; 1: stopping; or as log_segment_make. */
static int make_segment(struct log *l, char why[LOG_WHY_BYTES])
{
    uint64_t size = log_segment_bytes_next(l);
    uint32_t number = next_number(l);
    struct log_segment *s = NULL;
    int r;

    pthread_mutex_unlock(&l->lock);
    r = log_segment_make(l->dir_fd, number, size, &l->stopping, &s, why);
    pthread_mutex_lock(&l->lock);
    if (r == 0) {
        r = log_add_segment(l, s);
        if (r < 0)
            log_segment_free(s);
        else
            l->spare_bytes -= (int64_t)size;
    }
    return r;
}

/* False if the shared disk's remaining space is needed by others: the log must reuse its
 * segments. */
static bool may_make_segment(const struct log *l)
{
    return l->n_segments < LOG_SEGMENTS_MIN || l->spare_bytes >= (int64_t)log_segment_bytes_next(l);
}

/* Removes the last segment. Called with the lock held; unlocks meanwhile. */
static int drop_segment(struct log *l, char why[LOG_WHY_BYTES])
{
    struct log_segment *s = log_take_last(l);
    int r;

    pthread_mutex_unlock(&l->lock);
    r = log_segment_remove(l->dir_fd, s, why);
    pthread_mutex_lock(&l->lock);
    return r;
}

/* Calls on_room if refused appenders should retry. */
static void tell(struct log *l)
{
    if (!log_room_is_news(l))
        return;
    pthread_mutex_unlock(&l->lock);
    l->options.on_room(l->options.ctx);
    pthread_mutex_lock(&l->lock);
}

/* Called with the lock held; unlocks meanwhile. Only an error of the disk counts. */
static int clear_segment(struct log *l, struct log_segment *s, char why[LOG_WHY_BYTES])
{
    int r;

    log_take_free(l, s);
    pthread_mutex_unlock(&l->lock);
    r = log_segment_clear(s, &l->stopping, why);
    pthread_mutex_lock(&l->lock);
    s->is_tainted = r != 0;
    log_free_segment(l, s);
    tell(l);
    if (r < 0 && r != -ERR_IO)
        wait_for_space(l);
    return r == -ERR_IO ? r : 0;
}

/* True for errors that may pass. A lack of memory or descriptors is retried like a full disk. */
static bool may_pass(int r)
{
    return r == -ERR_NO_SPACE || r == -ERR_NO_MEMORY;
}

/* Called with the lock held; unlocks meanwhile. */
static void tell_short(struct log *l, const char *why)
{
    if (!l->options.on_short)
        return;
    pthread_mutex_unlock(&l->lock);
    l->options.on_short(l->options.ctx, why);
    pthread_mutex_lock(&l->lock);
}

/* Sleeps until there is work. Called with the lock held; unlocks meanwhile. */
static void rest(struct log *l)
{
    l->no_space = false;
    tell(l);
    if (log_wants_segment(l) || log_drops_segment(l) || atomic_load(&l->stopping))
        return;
    l->keeper_waits = true;
    thread_cond_wait(&l->work, &l->lock, l->unshare_s * 1000);
    l->keeper_waits = false;
}

/* Gives the segments their own blocks, because a backup by `cp` may have been made at any time.
 * Called with the lock held; unlocks meanwhile, as only this thread changes the set of segments. */
static void unshare_segments(struct log *l)
{
    char why[LOG_WHY_BYTES], name[LOG_FILE_NAME_BYTES];
    size_t i = 0;

    l->unshare_s = clock_ms() / 1000 + UNSHARE_S;
    pthread_mutex_unlock(&l->lock);
    while (i < l->n_segments && fs_kind_unshare(l->segments[i]->fd))
        i++;
    pthread_mutex_lock(&l->lock);
    if (i == l->n_segments)
        return;
    log_segment_name(l->segments[i]->number, name);
    snprintf(why, sizeof(why),
             "%s shares its blocks with a copy, and the disk has no room to unshare them: a write "
             "may end the node. Remove the copy, and make copies with `cp --reflink=never`",
             name);
    tell_short(l, why);
}

/* Makes a segment, or waits if there is no space for one. Locking as above. *told: on_short was
 * called and no segment was made since. 0, or negative: the log has failed. */
static int extend(struct log *l, bool *told, char why[LOG_WHY_BYTES])
{
    bool may = may_make_segment(l);
    int r;

    l->try_again = false;
    snprintf(why, LOG_WHY_BYTES, "no memory"); /* the one failure that leaves no message */
    r = may ? make_segment(l, why) : -ERR_NO_SPACE;
    if (r < 0 && !may_pass(r))
        return r;
    l->no_memory = r == -ERR_NO_MEMORY;
    l->no_space = may_pass(r);
    tell(l);
    if (may && l->no_space && !*told)
        tell_short(l, why);
    *told = may && l->no_space;
    if (l->no_space)
        wait_for_space(l);
    return 0;
}

void *log_keeper_main(void *arg)
{
    struct log *l = arg;
    char why[LOG_WHY_BYTES];
    bool told = false;
    int r = 0;

    pthread_mutex_lock(&l->lock);
    while (r >= 0 && !atomic_load(&l->stopping) && !atomic_load(&l->failed)) {
        if (clock_ms() / 1000 >= l->unshare_s)
            unshare_segments(l);
        else if (log_drops_segment(l))
            r = drop_segment(l, why);
        else if (log_finds_tainted(l))
            r = clear_segment(l, log_finds_tainted(l), why);
        else if (log_wants_segment(l))
            r = extend(l, &told, why);
        else
            rest(l);
    }
    pthread_mutex_unlock(&l->lock);
    if (r < 0)
        log_fail(l, why);
    return NULL;
}
