/* log: appending, admission, and release.
 *
 *   appender         log_admit  ->  charge            (room, under the lock)
 *                    log_append ->  LSNs, pending     (one short lock)
 *   log thread       log_writer.c   groups of what is pending: written, synced, told
 *   keeper           log_keeper.c   makes segments ahead of the head
 *   releasing thread log_seq_of, log_release: used segments become free
 *
 *   segment:  made --> FREE --head moves on to it--> HEAD --a group did not fit--> USED
 *                        ^                                                           |
 *                        +----------- all its groups are released <------------------+
 *
 * The head is never freed, so the last durable group is not overwritten before the next one, in
 * another segment, is durable. So recovery always finds a group at or above the sequence number
 * that the store has recorded, or knows that something is missing. The log therefore needs two
 * segments to cycle, and a new log gets both at once, because the disk may be full later.
 *
 * Neither appenders nor the log thread wait for the keeper: what was admitted fits (log_room.c).
 * After a failed write or sync nothing is tried again: the kernel may have dropped what it could
 * not write and report success the next time.
 *
 * One lock for everything, held for moments. Callbacks are called without it.
 */
#include "proto/os/thread.h"
#include "storage/log/log_impl.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <unistd.h>

#include "proto/base/err.h"
#include "proto/base/number.h"

void log_publish_used(struct log *l)
{
    uint64_t bytes = l->seq_last > l->seq_released ? l->head_offset : 0;

    for (size_t i = 0; i < l->n_segments; i++)
        if (l->segments[i]->use == LOG_SEGMENT_USED)
            bytes += l->segments[i]->size;
    atomic_store_explicit(&l->used_bytes, bytes, memory_order_relaxed);
}

/* ---- room --------------------------------------------------------------------------------- */

static uint64_t room_without(const struct log *l, uint64_t atom, const struct log_segment *without)
{
    struct log_room_sum sum = {0};

    if (l->head && l->head != without)
        log_room_add(&sum, atom, l->head->size - l->head_offset);
    for (const struct log_segment *s = l->free; s; s = s->next)
        if (s != without)
            log_room_add(&sum, atom, s->size);
    return log_room_total(&sum);
}

static uint64_t room_total(const struct log *l, uint64_t atom)
{
    return room_without(l, atom, NULL);
}

/* Free log space that admitting a list of `bytes` requires. */
static uint64_t room_needed(const struct log *l, size_t bytes, bool reserve)
{
    return log_room_charge(&l->room, bytes) + (reserve ? 0 : l->room.limits.reserve_bytes);
}

bool log_fits(const struct log *l, size_t bytes, bool reserve)
{
    return l->room.charged + room_needed(l, bytes, reserve) <=
           room_total(l, log_room_atom(&l->room, bytes));
}

uint64_t log_segment_bytes_next(const struct log *l)
{
    uint64_t most = l->n_segments < LOG_SEGMENTS_MIN ? l->room.limits.segment_bytes_min
                                                     : l->room.limits.segment_bytes;
    uint64_t rest =
        l->segments_bytes < l->options.bytes_max
            ? (l->options.bytes_max - l->segments_bytes) / LOG_BLOCK_BYTES * LOG_BLOCK_BYTES
            : 0;

    return most < rest ? most : rest;
}

bool log_wants_segment(const struct log *l)
{
    if (l->n_segments >= LOG_SEGMENTS_MAX ||
        log_segment_bytes_next(l) < l->room.limits.segment_bytes_min)
        return false;
    return l->n_segments < LOG_SEGMENTS_MIN ||
           room_total(l, l->room.limits.atom_bytes) <
               l->room.charged + l->room.limits.ahead_bytes ||
           (l->wanted && !log_fits(l, l->wanted_bytes, l->wanted_reserve));
}

/* The last segment is one too many, and what was admitted fits without it. */
static bool last_is_surplus(const struct log *l)
{
    return l->spare_bytes < 0 && l->n_segments > LOG_SEGMENTS_MIN &&
           room_without(l, l->room.limits.atom_bytes, l->segments[l->n_segments - 1]) >=
               l->room.charged + l->room.limits.ahead_bytes;
}

bool log_drops_segment(const struct log *l)
{
    const struct log_segment *last = l->n_segments ? l->segments[l->n_segments - 1] : NULL;

    /* The last durable group stays until the next one is durable, though all is released. */
    return last && last->use == LOG_SEGMENT_FREE && last->number != l->last.segment &&
           last_is_surplus(l);
}

static bool can_do_without(const struct log *l, const struct log_segment *s)
{
    return room_without(l, l->room.limits.atom_bytes, s) >= l->room.charged;
}

bool log_leaves_head(const struct log *l)
{
    if (l->free && l->head->is_tainted && !l->free->is_tainted && can_do_without(l, l->head))
        return true;
    return l->free && l->head == l->segments[l->n_segments - 1] && last_is_surplus(l);
}

struct log_segment *log_finds_tainted(const struct log *l)
{
    struct log_segment *s = l->free;

    while (s && (!s->is_tainted || s->number == l->last.segment || !can_do_without(l, s)))
        s = s->next;
    return s;
}

void log_take_free(struct log *l, struct log_segment *s)
{
    struct log_segment **at = &l->free;

    while (*at != s)
        at = &(*at)->next;
    *at = s->next;
}

struct log_segment *log_take_last(struct log *l)
{
    struct log_segment *last = l->segments[--l->n_segments];

    log_take_free(l, last);
    l->segments_bytes -= last->size;
    l->spare_bytes += (int64_t)last->size;
    return last;
}

void log_share(struct log *l, int64_t spare_bytes)
{
    pthread_mutex_lock(&l->lock);
    l->spare_bytes = spare_bytes;
    if (log_drops_segment(l))
        log_wake_keeper(l);
    pthread_mutex_unlock(&l->lock);
}

uint64_t log_surplus_bytes(struct log *l)
{
    uint64_t n = 0;

    pthread_mutex_lock(&l->lock);
    for (size_t i = LOG_SEGMENTS_MIN; i < l->n_segments; i++)
        n += l->segments[i]->size;
    pthread_mutex_unlock(&l->lock);
    return n;
}

void log_wake_keeper(struct log *l)
{
    if (l->keeper_waits)
        pthread_cond_signal(&l->work);
}

/* Keeps the free list sorted: low numbers are reused first, so that high ones can be removed. */
void log_free_segment(struct log *l, struct log_segment *s)
{
    struct log_segment **at = &l->free;

    while (*at && (*at)->number < s->number)
        at = &(*at)->next;
    s->use = LOG_SEGMENT_FREE;
    s->last_seq = 0;
    s->lsn_max = 0;
    s->next = *at;
    *at = s;
}

int log_add_segment(struct log *l, struct log_segment *s)
{
    struct log_segment **more =
        realloc(l->segments, (l->n_segments + 1) * sizeof(struct log_segment *));

    if (!more)
        return -ERR_NO_MEMORY;
    l->segments = more;
    l->segments[l->n_segments++] = s;
    l->segments_bytes += s->size;
    log_free_segment(l, s);
    return 0;
}

static int refusal(const struct log *l)
{
    return l->no_space ? -ERR_NO_SPACE : -ERR_FULL;
}

bool log_room_is_news(struct log *l)
{
    if (!l->wanted)
        return false;
    if (!log_fits(l, l->wanted_bytes, l->wanted_reserve) && l->wanted_error == refusal(l))
        return false;
    l->wanted = false;
    return true;
}

int log_admit(struct log *l, struct log_list *list, size_t bytes, bool reserve)
{
    int r = 0;

    assert(list->admitted == 0);
    if (atomic_load_explicit(&l->failed, memory_order_relaxed))
        return -ERR_IO;
    pthread_mutex_lock(&l->lock);
    if (bytes == 0 || log_fits(l, bytes, reserve)) {
        log_room_take(&l->room, bytes);
        list->admitted = bytes;
    } else {
        r = refusal(l);
        if (!l->wanted ||
            room_needed(l, bytes, reserve) < room_needed(l, l->wanted_bytes, l->wanted_reserve)) {
            l->wanted_bytes = bytes;
            l->wanted_reserve = reserve;
        }
        l->wanted = true;
        l->wanted_error = r;
    }
    if (log_wants_segment(l))
        log_wake_keeper(l);
    pthread_mutex_unlock(&l->lock);
    return r;
}

/* ---- appending ---------------------------------------------------------------------------- */

struct log_list *log_list_new(struct log *l)
{
    struct log_list *list;

    pthread_mutex_lock(&l->lock);
    list = l->spares;
    if (list) {
        l->spares = list->next;
        l->n_spares--;
    }
    pthread_mutex_unlock(&l->lock);
    if (!list)
        return log_list_make(&l->room);
    list->next = NULL;
    return list;
}

void log_recycle_lists(struct log *l, struct log_list *lists)
{
    struct log_list *next, *surplus = NULL;

    for (struct log_list *list = lists; list; list = next) {
        next = list->next;
        log_list_clear(list);
        list->next = next;
    }
    pthread_mutex_lock(&l->lock);
    for (; lists; lists = next) {
        struct log_list **to = l->n_spares < LOG_SPARES_MAX ? &l->spares : &surplus;

        next = lists->next;
        l->n_spares += to == &l->spares;
        lists->next = *to;
        *to = lists;
    }
    pthread_mutex_unlock(&l->lock);
    for (; surplus; surplus = next) {
        next = surplus->next;
        log_list_destroy(surplus);
    }
}

void log_list_free(struct log *l, struct log_list *list)
{
    bool news;

    if (!list)
        return;
    pthread_mutex_lock(&l->lock);
    log_room_give(&l->room, list->admitted);
    list->admitted = 0;
    news = log_room_is_news(l);
    pthread_mutex_unlock(&l->lock);
    list->next = NULL;
    log_recycle_lists(l, list);
    if (news)
        l->options.on_room(l->options.ctx);
}

uint64_t log_append(struct log *l, struct log_list *list, uint32_t queue, uint64_t n_ops)
{
    uint64_t first;
    bool waits;

    assert(queue < l->options.n_queues && list->bytes <= list->admitted);
    list->queue = queue;
    list->next = NULL;
    pthread_mutex_lock(&l->lock);
    first = l->lsn_last + 1;
    l->lsn_last += n_ops;
    list->lsn_last = l->lsn_last;
    *l->pending_tail = list;
    l->pending_tail = &list->next;
    waits = l->log_waits;
    l->log_waits = false; /* one signal is enough */
    pthread_mutex_unlock(&l->lock);
    if (waits)
        /* After unlocking, or the thread would wake to wait for the lock. */
        pthread_cond_signal(&l->more);
    return first;
}

void log_fail(struct log *l, const char *why)
{
    char sentence[LOG_WHY_BYTES + 512];

    if (atomic_exchange(&l->failed, true))
        return;
    snprintf(
        sentence, sizeof(sentence),
        "log %.256s: %s. The disk's content is now unknown, so no more writes are acknowledged",
        l->dir, why);
    l->options.on_fatal(l->options.ctx, sentence);
}

/* ---- any thread --------------------------------------------------------------------------- */

uint64_t log_durable(const struct log *l)
{
    return atomic_load_explicit(&l->durable, memory_order_acquire);
}

uint64_t log_n_syncs(const struct log *l)
{
    return atomic_load_explicit(&l->n_syncs, memory_order_relaxed);
}

bool log_is_short(const struct log *l)
{
    return atomic_load_explicit(&l->no_space, memory_order_relaxed);
}

bool log_lacks_memory(const struct log *l)
{
    return log_is_short(l) && atomic_load_explicit(&l->no_memory, memory_order_relaxed);
}

bool log_goes_round(struct log *l)
{
    bool round;

    pthread_mutex_lock(&l->lock);
    round = l->n_segments >= LOG_SEGMENTS_MIN;
    pthread_mutex_unlock(&l->lock);
    return round;
}

uint64_t log_used_bytes(const struct log *l)
{
    return atomic_load_explicit(&l->used_bytes, memory_order_relaxed);
}

void log_erase(struct log *l)
{
    pthread_mutex_lock(&l->lock);
    for (size_t i = 0; i < l->n_segments; i++)
        l->segments[i]->is_tainted = true;
    pthread_mutex_unlock(&l->lock);
}

struct log_erasure log_erasure(struct log *l)
{
    struct log_erasure left = {0};
    size_t n_clear = 0;

    pthread_mutex_lock(&l->lock);
    for (size_t i = 0; i < l->n_segments; i++) {
        const struct log_segment *s = l->segments[i];

        n_clear += !s->is_tainted;
        if (s->is_tainted && s->use == LOG_SEGMENT_USED) {
            left.wants_release = true;
            left.release_lsn = s->lsn_max > left.release_lsn ? s->lsn_max : left.release_lsn;
        }
    }
    left.has_ended = n_clear == l->n_segments;
    left.percent = (uint32_t)(n_clear * 100 / (l->n_segments + !l->n_segments));
    left.wants_group = l->head->is_tainted && log_leaves_head(l);
    if (log_finds_tainted(l))
        log_wake_keeper(l);
    pthread_mutex_unlock(&l->lock);
    return left;
}

/* ---- releasing ---------------------------------------------------------------------------- */

struct log_place log_last(const struct log *l)
{
    return l->last;
}

uint64_t log_seq_of(struct log *l, uint64_t lsn)
{
    uint64_t seq;

    pthread_mutex_lock(&l->lock);
    seq = max_u64(l->seq_released, l->boundary.lsn_max <= lsn ? l->boundary.seq : 0);
    for (size_t i = 0; i < l->n_segments; i++) {
        const struct log_segment *s = l->segments[i];

        if (s->last_seq > seq && s->lsn_max <= lsn)
            seq = s->last_seq;
    }
    pthread_mutex_unlock(&l->lock);
    return seq;
}

bool log_is_behind(struct log *l, uint64_t lsn, uint64_t seq)
{
    bool behind = true;

    pthread_mutex_lock(&l->lock);
    for (size_t i = 0; i < l->n_segments; i++)
        behind = behind && (l->segments[i]->last_seq <= seq || l->segments[i]->lsn_before >= lsn);
    behind = behind || (lsn <= l->boundary.durable && l->boundary.seq <= seq);
    pthread_mutex_unlock(&l->lock);
    return behind;
}

/* The segments' ends and `durable` change together under the lock, so the boundary is true now. It
 * stays true, because groups never change and later groups have higher numbers. */
void log_note_boundary(struct log *l, uint64_t lsn)
{
    struct log_boundary *b = &l->boundary;

    pthread_mutex_lock(&l->lock);
    if (lsn > b->durable && lsn <= log_durable(l)) {
        b->durable = log_durable(l);
        b->seq = l->seq_released;
        for (size_t i = 0; i < l->n_segments; i++) {
            b->seq = max_u64(b->seq, l->segments[i]->last_seq);
            b->lsn_max = max_u64(b->lsn_max, l->segments[i]->lsn_max);
        }
    }
    pthread_mutex_unlock(&l->lock);
}

void log_release(struct log *l, uint64_t seq)
{
    bool news = false;

    pthread_mutex_lock(&l->lock);
    assert(seq <= l->seq_last);
    if (seq > l->seq_released)
        l->seq_released = seq;
    for (size_t i = 0; i < l->n_segments; i++) {
        struct log_segment *s = l->segments[i];

        if (s->use == LOG_SEGMENT_USED && s->last_seq <= l->seq_released)
            log_free_segment(l, s);
    }
    log_publish_used(l);
    l->try_again = true;
    log_wake_keeper(l);
    news = log_room_is_news(l);
    pthread_mutex_unlock(&l->lock);
    if (news)
        l->options.on_room(l->options.ctx);
}

/* ---- life --------------------------------------------------------------------------------- */

static int check_options(const struct log_options *o, char why[LOG_WHY_BYTES])
{
    assert(o->n_queues <= LOG_QUEUES_MAX && o->on_durable && o->on_room && o->on_fatal);
    assert(o->segment_bytes % LOG_BLOCK_BYTES == 0 && o->segment_bytes >= LOG_SEGMENT_BYTES_MIN);
    if (o->bytes_max >= 2 * (uint64_t)o->segment_bytes)
        return 0;
    snprintf(why, LOG_WHY_BYTES, "a log of %llu bytes is too small: it needs two segments of %u",
             (unsigned long long)o->bytes_max, o->segment_bytes);
    return -ERR_CONFIG;
}

static struct log *log_make(const struct log_options *options)
{
    struct log *l = calloc(1, sizeof(*l));

    if (!l)
        return NULL;
    l->options = *options;
    l->dir = strdup(options->dir);
    l->options.dir = l->dir;
    l->dir_fd = -1;
    l->pending_tail = &l->pending;
    l->spare_bytes = INT64_MAX;
    log_room_init(&l->room, options->segment_bytes);
    pthread_mutex_init(&l->lock, NULL);
    pthread_cond_init(&l->more, NULL);
    thread_cond_init(&l->work);
    if (l->dir && log_direct_init(&l->direct) == 0)
        return l;
    log_free(l);
    return NULL;
}

/* Two processes on one log would overwrite each other. */
static int open_dir(struct log *l, char why[LOG_WHY_BYTES])
{
    l->dir_fd = open(l->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (l->dir_fd < 0) {
        snprintf(why, LOG_WHY_BYTES, "cannot open the directory: %.64s", strerror(errno));
        return -ERR_IO;
    }
    if (flock(l->dir_fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
        snprintf(why, LOG_WHY_BYTES, "another process uses it");
        return -ERR_IN_USE;
    }
    return 0;
}

/* Makes sure that the log has a head before the first append. */
static int make_first_segment(struct log *l, char why[LOG_WHY_BYTES])
{
    struct log_segment *s;
    int r;

    if (l->n_segments == 0) {
        r = log_segment_make(l->dir_fd, 1, log_segment_bytes_next(l), NULL, &s, why);
        if (r < 0)
            return r;
        r = log_add_segment(l, s);
        if (r < 0) {
            log_segment_free(s);
            return r;
        }
    }
    if (!l->head)
        log_move_head(l);
    return 0;
}

int log_open(const struct log_options *options, const struct log_replay *replay, struct log **ret,
             uint64_t *ret_log_id, char why[LOG_WHY_BYTES])
{
    struct log_options o = *options;
    char inner[LOG_WHY_BYTES] = "";
    struct log *l = NULL;
    int r;

    if (o.segment_bytes == 0)
        o.segment_bytes = LOG_SEGMENT_BYTES_DEFAULT;
    r = check_options(&o, inner);
    if (r == 0) {
        l = log_make(&o);
        r = l ? open_dir(l, inner) : -ERR_NO_MEMORY;
    }
    if (r == 0)
        r = log_replay_run(l, replay, inner);
    if (r == 0)
        r = make_first_segment(l, inner);
    if (r < 0) {
        snprintf(why, LOG_WHY_BYTES, "log %.128s: %.320s", o.dir, *inner ? inner : err_text(r));
        log_free(l);
        return r;
    }
    *ret = l;
    *ret_log_id = l->log_id;
    return 0;
}

int log_start(struct log *l)
{
    int r;

    r = thread_start(&l->log_thread, "log", log_writer_main, l);
    if (r == 0) {
        r = thread_start(&l->keeper_thread, "log-keeper", log_keeper_main, l);
        l->started = r == 0;
        if (r != 0) {
            pthread_mutex_lock(&l->lock);
            atomic_store(&l->stopping, true);
            pthread_cond_signal(&l->more);
            pthread_mutex_unlock(&l->lock);
            pthread_join(l->log_thread, NULL);
        }
    }
    return r;
}

void log_stop(struct log *l)
{
    if (!l || !l->started)
        return;
    pthread_mutex_lock(&l->lock);
    atomic_store(&l->stopping, true);
    pthread_cond_signal(&l->more);
    pthread_cond_signal(&l->work);
    pthread_mutex_unlock(&l->lock);
    pthread_join(l->log_thread, NULL);
    pthread_join(l->keeper_thread, NULL);
    l->started = false;
}

static void destroy_lists(struct log_list *lists)
{
    struct log_list *next;

    for (; lists; lists = next) {
        next = lists->next;
        log_list_destroy(lists);
    }
}

void log_free(struct log *l)
{
    if (!l)
        return;
    assert(!l->started);
    destroy_lists(l->pending);
    destroy_lists(l->round.done);
    destroy_lists(l->spares);
    for (size_t i = 0; i < l->n_segments; i++)
        log_segment_free(l->segments[i]);
    free(l->segments);
    log_direct_deinit(&l->direct);
    if (l->dir_fd >= 0)
        close(l->dir_fd);
    pthread_mutex_destroy(&l->lock);
    pthread_cond_destroy(&l->more);
    pthread_cond_destroy(&l->work);
    free(l->dir);
    free(l);
}
