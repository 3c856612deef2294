/* keyspace: see keyspace.h.
 *
 * A *lane* reads one partition page by page, and then takes the next one that no lane has started.
 * Lanes run concurrently, because most partitions of a small bucket are empty. scan_window.h
 * decides how many may have a page in flight; the others wait.
 *
 * The store is sorted by hash token, on every node and in every ring. So a SCAN needs no state: it
 * continues from a *position*, the upper bits of a hash token. Once it has seen enough, each lane
 * stops where it is. The lowest of these positions ends the call, and keys at or above it are left
 * for the next call even if they were read. So keys with the same position are always returned
 * together.
 *
 *     from                     end
 *      |== lane 0 ==|== lane 1 ==>     |== lane 2 ==|== lane 0 ==>    | not begun
 *
 * A hash token depends on the bucket's id. The cursor therefore carries a tag of that id below the
 * position, and a SCAN restarts if the name has passed to another bucket.
 */
#include "server/edge/redis/keyspace.h"

#include "proto/base/array.h"
#include "proto/base/err.h"
#include "proto/level.h"
#include "proto/scan_window.h"
#include "server/core/redis/databases.h"
#include "server/core/redis/glob.h"
#include "server/core/redis/scan_args.h"
#include "server/edge/front/cursor_encrypt.h"
#include "server/edge/redis/bucket_lookup.h"
#include "server/edge/redis/connection.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

/* All lanes together read 1 MiB at a time, which keeps a worker for a few milliseconds. */
#define PAGE_BYTES (64u << 10)
/* The first page of a SCAN, for each key of its COUNT. Each further page is twice as large. */
#define PAGE_BYTES_PER_KEY 256u
/* Steps of a pattern on one page; a usual one takes one or two for each byte. */
#define PAGE_STEPS (32u * PAGE_BYTES)
/* Deletes in flight for a page of full size: enough for all lanes to share few syncs. */
#define LANE_DELETES 32u
_Static_assert(LANE_DELETES >= SCAN_WINDOW_SHARES, "the smallest page has a delete in flight");

/* A larger COUNT is taken as this, so that the reply stays near 4 MiB with the longest keys. */
#define COUNT_MAX 10000u
/* A SCAN that finds few keys ends after this time, well within the time-out of any client. */
#define SCAN_MS 500u
/* Keys that KEYS gathers, with two bytes for the length of each. */
#define KEYS_BYTES_MAX (16u << 20)

#define NO_MEMORY "OOM the node is out of memory, and the command is not complete"

#define POSITION_BITS 40
#define POSITION_END (1ull << POSITION_BITS)
#define MARK_BITS 13
#define MARK_MAX ((1u << MARK_BITS) - 1)
_Static_assert(POSITION_BITS + MARK_BITS <= 53, "a number of JavaScript holds any cursor");

struct lane {
    struct list link; /* in `idle` or `waiting`, unless it has a place in the window */
    size_t index;
    struct scan_window_request share; /* FLUSHDB keeps it until the page's keys are deleted */
    size_t page_bytes;                /* of its last page, estimated */
    uint32_t partition;
    uint64_t reached; /* position: it has seen all keys of its partition below */
    bool from_token;  /* the cursor is a token */
    size_t cursor_len;
    uint8_t cursor[LIMIT_CURSOR_BYTES];
    struct buf keys; /* FLUSHDB: of its page, as a list of proto/scan_bounds.h */
    struct slice undeleted;
    uint32_t n_deleting;
};

struct walk {
    struct scan_args words;
    /* FLUSHALL selects one database after another on this connection; else NULL. */
    struct redis_conn *rc;
    uint32_t selected;               /* the database to return to */
    uint32_t flushed;                /* a bit for each database */
    struct wire_bucket_request note; /* FLUSHDB: for the history */
    uint64_t count;                  /* of a SCAN; else 0 */
    uint64_t until_ms;
    uint64_t from, end; /* positions */
    uint32_t page_bytes;
    uint32_t next, n_partitions; /* no lane has begun the partitions from `next` on */
    uint32_t n_busy, busy_max;   /* lanes that have a partition */
    struct scan_window window;
    bool is_switched; /* the lanes end, and the walk begins anew */
    uint64_t n_seen, n_deleted;
    struct buf found;    /* a list of proto/scan_bounds.h */
    struct lane **lanes; /* requests point into them, so they never move */
    size_t n_lanes, lanes_cap;
    struct list idle, waiting; /* lanes without a partition; those that need another page */
};

static void begin(struct redis_job *job, uint64_t from);
static redis_then take_page, take_deleted;

static struct worker_loop *loop_of(const struct redis_job *job)
{
    return job->rc->client.wl;
}

static bool is_flush(const struct redis_job *job)
{
    return job->call.command->flags & REDIS_WRITES;
}

static uint64_t position_of(uint64_t token)
{
    return token >> (64 - POSITION_BITS);
}

static uint64_t position_of_key(const struct redis_job *job, struct slice key)
{
    return position_of(
        ring_token(loop_of(job)->ring, &(struct key){.bucket = job->bucket, .partition = key}));
}

/* The first position of a partition; POSITION_END behind the last. */
static uint64_t position_of_partition(const struct walk *w, uint32_t partition)
{
    return POSITION_END / w->n_partitions * partition;
}

/* Never 0, so that only the last cursor is. */
static uint64_t mark_of(const struct redis_job *job)
{
    return job->bucket % MARK_MAX + 1;
}

/* ---- the end ------------------------------------------------------------------------------- */

static void fail(struct redis_job *job, const struct wire_error *error)
{
    const struct walk *w = job->state;
    char before[96];

    snprintf(before, sizeof(before), "not all keys were deleted (%" PRIu64 " were)", w->n_deleted);
    redis_job_fail(job, error, is_flush(job) ? before : NULL);
}

/* A FLUSHDB that sees only some keys would leave the others, and not know it. */
static bool may_flush(struct redis_job *job)
{
    struct worker_loop *wl = loop_of(job);
    int rc = auth_admit_bucket(&job->rc->client.auth, "FLUSHDB", RIGHT_READ | RIGHT_WRITE,
                               job->bucket, wl->ring);

    if (rc < 0)
        fail(job, &(struct wire_error){.code = -rc, .text = slice_str(wl->doorway.why)});
    return rc == 0;
}

/* Selects a database that FLUSHALL has not visited. False: there is none, or the job has failed. */
static bool select_next(struct redis_job *job, uint32_t *visited)
{
    struct redis_bucket *bucket = &job->rc->pipeline.bucket;
    struct worker_loop *wl = loop_of(job);
    struct wire_error error;

    for (uint32_t i = 0; i < BUCKET_REDIS_DATABASES; i++) {
        if (*visited >> i & 1 || database_state(ring_wire(wl->ring), wl->node->config.redis_bucket,
                                                i) != DATABASE_EXISTS)
            continue;
        *visited |= 1u << i;
        *bucket = (struct redis_bucket){.database = i};
        if (redis_bucket_find(bucket, wl, &job->rc->client.auth, &error) < 0)
            fail(job, &error);
        job->bucket = bucket->id;
        return !job->has_failed;
    }
    return false;
}

static void flush_next(struct redis_job *job, struct walk *w)
{
    if (w->rc && select_next(job, &w->flushed))
        begin(job, 0);
    else if (!job->has_failed)
        resp_status(&job->out, "OK");
}

/* It deletes nothing unless the user may flush every database. */
static void flush_all(struct redis_job *job, struct walk *w)
{
    uint32_t checked = 0;

    w->rc = job->rc;
    w->selected = job->rc->pipeline.bucket.database;
    while (select_next(job, &checked))
        if (!may_flush(job))
            return;
    if (!job->has_failed)
        flush_next(job, w);
}

static bool is_given(const struct redis_job *job, const struct walk *w, struct slice key)
{
    return w->end == POSITION_END || position_of_key(job, key) < w->end;
}

static void write_keys(struct redis_job *job, const struct walk *w)
{
    struct slice key;
    size_t n = 0;

    for (struct slice rest = buf_slice(&w->found); scan_prefixes_next(&rest, &key);)
        n += is_given(job, w, key);
    resp_array(&job->out, n);
    for (struct slice rest = buf_slice(&w->found); scan_prefixes_next(&rest, &key);)
        if (is_given(job, w, key))
            resp_bulk(&job->out, key);
}

static void finish(struct redis_job *job, struct walk *w)
{
    uint8_t room[DECIMAL_BYTES];

    w->end = min_u64(w->end, position_of_partition(w, w->next));
    if (w->count) {
        uint64_t cursor = w->end == POSITION_END ? 0 : w->end << MARK_BITS | mark_of(job);

        resp_array(&job->out, 2);
        resp_bulk(&job->out, decimal_write((int64_t)cursor, room));
    }
    if (job->call.command->id == REDIS_DBSIZE)
        resp_integer(&job->out, (int64_t)w->n_seen);
    else if (!is_flush(job))
        write_keys(job, w);
    else if (may_flush(job)) /* rights may have been taken meanwhile */
        flush_next(job, w);
}

static void follow_switch(struct redis_job *job)
{
    struct redis_bucket bucket = {.database = job->rc->pipeline.bucket.database};
    struct wire_error error = {.code = ERR_SWITCHED, .text = slice_str(err_text(ERR_SWITCHED))};

    if (redis_bucket_find(&bucket, loop_of(job), &job->rc->client.auth, &error) < 0 ||
        bucket.id == job->bucket) {
        fail(job, &error);
        return;
    }
    job->bucket = bucket.id;
    begin(job, 0);
}

/* ---- lanes --------------------------------------------------------------------------------- */

static bool has_enough(const struct redis_job *job, const struct walk *w)
{
    return w->count && (w->n_seen > w->count || loop_now_ms(&loop_of(job)->loop) >= w->until_ms);
}

static void ask_page(struct redis_job *job, struct walk *w, const struct lane *lane)
{
    static const uint8_t least_sort_key[1];
    struct wire_request req = {
        .op = OP_SCAN,
        .level = LEVEL_QUORUM,
        .u.scan = {.partition = lane->partition,
                   .n_partitions = w->n_partitions,
                   .cursor = slice_of(lane->cursor, lane->cursor_len),
                   .from_token = lane->from_token,
                   .page_bytes =
                       min_u32(w->page_bytes, scan_window_scale(&lane->share, PAGE_BYTES)),
                   /* The last key of a full page waits for the next call. */
                   .limit = w->count ? (uint32_t)min_u64(w->count + 1, LIMIT_SCAN_PAGE_RECORDS) : 0,
                   .gives = job->call.command->id == REDIS_DBSIZE ? GIVES_COUNT : GIVES_KEYS,
                   .is_range = true,
                   .range.to = slice_of(least_sort_key, sizeof(least_sort_key))}};

    scan_window_sent(&w->window, &lane->share);
    redis_job_ask(job, &req, take_page, lane->index);
}

static struct lane *take_first(struct list *lanes)
{
    struct lane *lane = list_entry(lanes->next, struct lane, link);

    list_remove(&lane->link);
    return lane;
}

/* NULL: no memory. */
static struct lane *take_idle_lane(struct walk *w)
{
    struct lane **grown, *lane;

    if (!list_empty(&w->idle))
        return take_first(&w->idle);
    grown = array_grow(w->lanes, &w->lanes_cap, w->n_lanes + 1, sizeof(struct lane *));
    if (!grown)
        return NULL;
    w->lanes = grown;
    lane = calloc(1, sizeof(*lane));
    if (!lane)
        return NULL;
    list_init(&lane->link);
    lane->index = w->n_lanes;
    grown[w->n_lanes++] = lane;
    return lane;
}

static void take_partition(struct walk *w, struct lane *lane)
{
    uint64_t first = position_of_partition(w, w->next);

    lane->partition = w->next++;
    lane->reached = max_u64(first, w->from);
    lane->from_token = w->from > first;
    lane->cursor_len = lane->from_token ? sizeof(uint64_t) : 0;
    bytes_put_be(lane->cursor, lane->reached << (64 - POSITION_BITS), sizeof(uint64_t));
    w->n_busy++;
}

static bool wants_partition(const struct redis_job *job, const struct walk *w)
{
    return w->next < w->n_partitions && w->n_busy < w->busy_max && !w->is_switched &&
           !has_enough(job, w);
}

/* Asks for as many pages as the window has room for, first for the partitions that are begun. */
static void fill_window(struct redis_job *job, struct walk *w)
{
    while (!job->has_failed && (!list_empty(&w->waiting) || wants_partition(job, w))) {
        bool continues = !list_empty(&w->waiting);
        struct scan_window_request share;
        struct lane *lane;

        if (!scan_window_ask(&w->window, loop_now_ms(&loop_of(job)->loop), continues, &share))
            return;
        lane = continues ? take_first(&w->waiting) : take_idle_lane(w);
        if (!lane) {
            redis_job_refuse(job, NO_MEMORY);
            return;
        }
        if (!continues)
            take_partition(w, lane);
        lane->share = share;
        ask_page(job, w, lane);
    }
}

/* A lane that has found too little in a whole partition gets company: one more lane, or the whole
 * window if the bucket looks empty and round trips are long. */
static void leave_partition(struct walk *w, struct lane *lane)
{
    list_append(&w->idle, &lane->link);
    w->n_busy--;
    w->busy_max += w->n_seen == 0 && scan_window_is_far(&w->window) ? SCAN_WINDOW_MIN : 1;
}

/* The lane is done with a page. */
static void go_on(struct redis_job *job, struct walk *w, struct lane *lane)
{
    bool has_more = lane->cursor_len > 0 && !w->is_switched;

    if (job->was_overloaded)
        scan_window_back_off(&w->window, &lane->share);
    job->was_overloaded = false;
    scan_window_answered(&w->window, &lane->share, loop_now_ms(&loop_of(job)->loop),
                         lane->page_bytes, has_more);
    if (has_more && !(has_enough(job, w) && lane->reached > w->from)) {
        list_append(&w->waiting, &lane->link);
    } else {
        if (has_more)
            w->end = min_u64(w->end, lane->reached);
        leave_partition(w, lane);
    }
    fill_window(job, w);
    if (w->n_busy == 0 && w->is_switched)
        follow_switch(job);
    else if (w->n_busy == 0)
        finish(job, w);
}

/* False: the job has failed. SWITCHED is also told if the bucket was dropped and made anew. */
static bool bears(struct redis_job *job, struct walk *w, const struct wire_error *error)
{
    w->is_switched |= error->code == ERR_SWITCHED;
    if (!error->code || error->code == ERR_SWITCHED)
        return true;
    fail(job, error);
    return false;
}

static void delete_more(struct redis_job *job, struct walk *w, struct lane *lane)
{
    struct wire_request req = {.op = OP_DELETE, .level = LEVEL_QUORUM};

    while (lane->n_deleting < scan_window_scale(&lane->share, LANE_DELETES) && !w->is_switched &&
           scan_prefixes_next(&lane->undeleted, &req.key.partition)) {
        lane->n_deleting++;
        redis_job_ask(job, &req, take_deleted, lane->index);
    }
    if (lane->n_deleting == 0)
        go_on(job, w, lane);
}

static void take_deleted(struct redis_job *job, size_t tag, const struct wire_response *res)
{
    struct walk *w = job->state;

    if (!bears(job, w, &res->error))
        return;
    w->n_deleted += !res->error.code;
    w->lanes[tag]->n_deleting--;
    delete_more(job, w, w->lanes[tag]);
}

/* False: the job has failed. */
static bool keep_keys(struct redis_job *job, const struct wire_response *res, struct buf *list)
{
    const struct walk *w = job->state;
    size_t steps = PAGE_STEPS;
    const char *why = NULL;

    for (size_t i = 0; i < res->u.scan.n_records && !why; i++) {
        const struct wire_record *record = &res->u.scan.records[i];

        if (w->words.types >> record->state.type & 1 &&
            glob_matches_within(w->words.pattern, record->key.partition, &steps) &&
            scan_prefixes_append(list, record->key.partition) < 0)
            why = NO_MEMORY;
        else if (steps == 0)
            why = "ERR " SCAN_ARGS_SLOW;
        else if (list->len > KEYS_BYTES_MAX)
            why = "ERR more than 16 MiB of keys match, which is the limit of KEYS: use SCAN";
    }
    if (why)
        redis_job_refuse(job, why);
    return !why;
}

/* A sealed cursor names a key that the user may not read, so its position is not to be told. */
static void move_lane(const struct redis_job *job, struct lane *lane,
                      const struct wire_response *res)
{
    struct slice cursor = res->u.scan.cursor;
    size_t n = res->u.scan.n_records;

    slice_put(lane->cursor, cursor);
    lane->cursor_len = cursor.len;
    lane->from_token = false;
    lane->page_bytes = (n + res->u.scan.count) * SCAN_WINDOW_RECORD_BYTES;
    if (cursor.len > 0 && !cursor_is_sealed(cursor))
        lane->reached = position_of(store_cursor_token(cursor));
    else if (n > 0)
        lane->reached = position_of_key(job, res->u.scan.records[n - 1].key.partition);
}

static void take_page(struct redis_job *job, size_t tag, const struct wire_response *res)
{
    static const struct wire_response nothing;
    struct walk *w = job->state;
    struct lane *lane = w->lanes[tag];

    if (res->error.code && res->error.code != ERR_SWITCHED &&
        scan_window_failed(&w->window, &lane->share, -res->error.code)) {
        list_append(&w->waiting, &lane->link);
        fill_window(job, w);
        return;
    }
    if (!bears(job, w, &res->error))
        return;
    if (res->error.code)
        res = &nothing;
    lane->keys.len = 0;
    if (!keep_keys(job, res, is_flush(job) ? &lane->keys : &w->found))
        return;
    job->state_bytes = w->found.len;
    lane->undeleted = buf_slice(&lane->keys);
    move_lane(job, lane, res);
    w->n_seen += res->u.scan.n_records + res->u.scan.count;
    w->page_bytes = (uint32_t)min_u64(2ull * w->page_bytes, PAGE_BYTES);
    delete_more(job, w, lane);
}

/* A SCAN begins with one lane, which is enough in a large bucket. */
static void start_lanes(struct redis_job *job, uint64_t from)
{
    struct walk *w = job->state;
    struct worker_loop *wl = loop_of(job);

    w->from = from;
    w->end = POSITION_END;
    w->until_ms = loop_now_ms(&wl->loop) + SCAN_MS;
    w->page_bytes =
        w->count ? (uint32_t)min_u64((w->count + 1) * PAGE_BYTES_PER_KEY, PAGE_BYTES) : PAGE_BYTES;
    w->n_partitions = wire_ring_n_shared(ring_wire(wl->ring));
    w->next = token_partition(from << (64 - POSITION_BITS), w->n_partitions);
    w->is_switched = false;
    w->n_seen = w->found.len = 0;
    w->busy_max = w->count ? 1 : SCAN_WINDOW_MAX;
    scan_window_init(&w->window, 0, PAGE_BYTES, LIMIT_DEADLINE_DEFAULT_MS);
    fill_window(job, w);
}

/* Whatever the answer: a cluster that lacks a majority of its voters may still take deletes. */
static void take_noted(struct redis_job *job, size_t tag, const struct wire_response *res)
{
    start_lanes(job, 0);
}

/* A flush enters the history first, so a restore to the entry's time has all keys. */
static void begin(struct redis_job *job, uint64_t from)
{
    struct walk *w = job->state;

    if (is_flush(job) && !may_flush(job))
        return;
    if (!job->bucket) { /* the database has none, so it is empty */
        w->next = w->n_partitions = 1;
        w->end = POSITION_END;
        finish(job, w);
        return;
    }
    if (!is_flush(job) || ring_wire(loop_of(job)->ring)->level < LEVEL_BULK_HISTORY) {
        start_lanes(job, from);
        return;
    }
    w->note = (struct wire_bucket_request){
        .order = BUCKET_NOTE_BULK_WRITE, .ids = &job->bucket, .n_ids = 1, .bulk = BULK_FLUSHDB};
    redis_job_ask(job, &(struct wire_request){.op = OP_BUCKET, .u.bucket = &w->note}, take_noted,
                  0);
    redis_job_limit(job, LIMIT_BULK_NOTE_MS);
}

/* ---- the command --------------------------------------------------------------------------- */

static void release(void *state)
{
    struct walk *w = state;

    for (size_t i = 0; i < w->n_lanes; i++) {
        buf_deinit(&w->lanes[i]->keys);
        free(w->lanes[i]);
    }
    if (w->rc)
        w->rc->pipeline.bucket = (struct redis_bucket){.database = w->selected};
    free(w->lanes);
    buf_deinit(&w->found);
    free(w);
}

/* False: the error is written. */
static bool read_words(struct redis_job *job, struct walk *w, uint64_t *ret_cursor)
{
    const struct slice *args = job->call.args;
    size_t n = job->call.n_args;
    bool is_scan = job->call.command->id == REDIS_SCAN;

    if ((is_scan && !scan_args_cursor(args[1], &job->out, ret_cursor)) ||
        !scan_args_options(is_scan ? args + 2 : NULL, is_scan ? n - 2 : 0, true, &job->out,
                           &w->words))
        return false;
    w->count = is_scan ? min_u64((uint64_t)w->words.count, COUNT_MAX) : 0;
    if (job->call.command->id == REDIS_KEYS)
        w->words.pattern = args[1];
    if (!is_flush(job) || n == 1 ||
        (n == 2 && (resp_is_word(args[1], "sync") || resp_is_word(args[1], "async"))))
        return true;
    resp_error(&job->out, "ERR syntax error");
    return false;
}

void redis_keyspace_run(struct redis_job *job)
{
    struct walk *w = calloc(1, sizeof(*w));
    uint64_t cursor = 0;

    if (!w) {
        redis_job_refuse(job, NO_MEMORY);
        return;
    }
    list_init(&w->idle);
    list_init(&w->waiting);
    job->state = w;
    job->release = release;
    if (!read_words(job, w, &cursor))
        return;
    if (job->call.command->id == REDIS_FLUSHALL)
        flush_all(job, w);
    else
        begin(job, (cursor & MARK_MAX) == mark_of(job) ? (cursor >> MARK_BITS) % POSITION_END : 0);
}
