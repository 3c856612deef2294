/* replica_pull: a slot's reply to another slot that pulls the records of certain leaves.
 *
 * The asker lists the keys and versions that it has in those leaves. We read the same range of
 * keys, and send only the records that it lacks or has in a lower version. Adjacent leaves are read
 * in one scan. Scans go on until the reply is full or enough records were examined; the cursor says
 * up to where, and the asker continues there. A record of ours that fails its checksum is left out.
 */
#include "proto/base/array.h"
#include "proto/base/number.h"
#include "server/core/record/records.h"
#include "server/core/replica/replica.h"
#include "server/core/upkeep/antientropy.h"
#include "server/core/upkeep/floor.h"
#include "server/core/upkeep/heal.h"
#include "storage/merge.h"
#include <stdlib.h>

/* Most records examined for one reply (some milliseconds of work), and most records sent. */
#define PULL_LOOKED_MAX 4096u
#define PULL_RECORDS_MAX 1024u

struct pull_job {
    struct blob *blob; /* in which it lies */
    uint32_t slot, quiet_ms, bytes_max;
    bool deletions;             /* send only records without a value */
    uint32_t at, end, n_leaves; /* leaves at .. end - 1 are being scanned */
    struct place after, until, looked;
    struct place low, high; /* in a row: the interval that is its leaf */
    const uint32_t *leaves;
    const struct wire_known *known; /* by hash */
    bool *had;                      /* per entry of `known`: we have that version or a newer one */
    size_t n_known, n_looked;
    struct wire_record *records; /* their slices' data are offsets into bytes */
    size_t n_records, cap;
    struct buf bytes;
    size_t size; /* of keys and values in it */
    uint64_t lsn;
    uint32_t partition;
    struct purge_floor closed; /* our purge floor */
    bool is_small;             /* clients are served: sending a full reply would take too long */
    bool young, damaged;
};

struct blob *pull_job_end(struct pull_job *job)
{
    if (!job)
        return NULL;
    buf_deinit(&job->bytes);
    free(job->records);
    return job->blob;
}

static int by_hash(const void *a, const void *b)
{
    uint64_t x = ((const struct wire_known *)a)->key_hash;
    uint64_t y = ((const struct wire_known *)b)->key_hash;

    return x < y ? -1 : x > y;
}

/* Makes a job with a copy of the request. NULL: no memory. */
static struct pull_job *job_new(const struct wire_peer *msg)
{
    size_t n_known = msg->u.pull.n_known, n_leaves = msg->u.pull.n_leaves;
    struct wire_known *known;
    uint32_t *leaves;
    struct blob *blob = blob_new(sizeof(struct pull_job) + n_known * (sizeof *known + 1) +
                                 n_leaves * sizeof *leaves);
    struct pull_job *job;

    if (!blob)
        return NULL;
    job = (struct pull_job *)(void *)blob->data;
    *job = (struct pull_job){.blob = blob};
    buf_init(&job->bytes);
    known = (struct wire_known *)(job + 1);
    leaves = (uint32_t *)(known + n_known);
    job->had = (bool *)(leaves + n_leaves);
    memset(job->had, 0, n_known);
    if (n_known) {
        memcpy(known, msg->u.pull.known, n_known * sizeof *known);
        qsort(known, n_known, sizeof *known, by_hash);
    }
    memcpy(leaves, msg->u.pull.leaves, n_leaves * sizeof *leaves);
    job->known = known;
    job->n_known = n_known;
    job->leaves = leaves;
    job->n_leaves = (uint32_t)n_leaves;
    job->slot = msg->u.pull.slot;
    job->quiet_ms = msg->u.pull.quiet_ms;
    job->deletions = msg->u.pull.deletions;
    job->bytes_max = msg->u.pull.bytes_max && msg->u.pull.bytes_max < LIMIT_SCAN_PAGE_BYTES
                         ? msg->u.pull.bytes_max
                         : LIMIT_SCAN_PAGE_BYTES;
    place_set(&job->after, msg->u.pull.after);
    place_set(&job->until, msg->u.pull.until);
    place_set(&job->low, msg->u.pull.low);
    place_set(&job->high, msg->u.pull.high);
    return job;
}

/* ---- which records ------------------------------------------------------------------------- */

/* True if the write with this stamp may still be on its way to the asker. A stamp in the future
 * comes from a bad clock, and is not young: it would never grow old. */
static bool is_young(const struct worker *w, const struct pull_job *job, uint64_t stamp)
{
    uint64_t ms = version_wall_ms(stamp);

    return job->quiet_ms && ms + job->quiet_ms > w->wall_ms &&
           ms <= w->wall_ms + LIMIT_CLOCK_AHEAD_MS;
}

static bool is_wanted(struct pull_job *job, const struct wire_record *r)
{
    struct wire_known key = {.key_hash = merge_key_hash(&r->key)};
    const struct wire_known *has =
        job->n_known ? bsearch(&key, job->known, job->n_known, sizeof key, by_hash) : NULL;
    int order;

    if (!has)
        return true;
    order = version_compare(r->state.version, has->version);
    if (order >= 0)
        job->had[has - job->known] = true;
    return order > 0;
}

/* True if, in the whole range of the request, the asker has a record that we lack. Young records do
 * not count: they are on their way here, and a pull would not get them. Otherwise two slots that
 * each lack a young record of the other would pull without end. The list does not say which
 * records are strong, and so have their stamp in the actor; no other actor looks like the time. */
static bool lacks_something(const struct worker *w, const struct pull_job *job)
{
    for (size_t i = 0; i < job->n_known; i++)
        if (!job->had[i] && !is_young(w, job, job->known[i].version.hlc) &&
            !is_young(w, job, job->known[i].version.actor))
            return true;
    return false;
}

static int append(struct pull_job *job, struct slice *s)
{
    size_t at = job->bytes.len;
    int r = buf_append_slice(&job->bytes, *s);

    s->data = (const uint8_t *)(uintptr_t)at;
    return r;
}

static int job_add(struct pull_job *job, const struct wire_record *r)
{
    struct wire_record *copy =
        array_grow(job->records, &job->cap, job->n_records + 1, sizeof *copy);

    if (!copy)
        return -ERR_NO_MEMORY;
    job->records = copy;
    copy = &job->records[job->n_records];
    *copy = *r;
    if (append(job, &copy->key.partition) < 0 || append(job, &copy->key.sort) < 0 ||
        append(job, &copy->state.value) < 0)
        return -ERR_NO_MEMORY;
    job->n_records++;
    job->size += record_bytes(r);
    return 0;
}

/* ---- the answer ---------------------------------------------------------------------------- */

static void settle(struct slice *s, const struct buf *bytes)
{
    if (s->len)
        s->data = bytes->data + (uintptr_t)s->data;
}

static void answer(struct worker *w, struct pending *p, bool done, struct effects *out)
{
    struct pull_job *job = p->pull;
    struct wire_peer reply;

    for (size_t i = 0; i < job->n_records; i++) {
        settle(&job->records[i].key.partition, &job->bytes);
        settle(&job->records[i].key.sort, &job->bytes);
        settle(&job->records[i].state.value, &job->bytes);
    }
    replica_reply_init(w, &reply, PEER_PULL_REPLY, p->id, &p->replica, 0);
    p->bytes = records_copy(job->records, job->n_records, NULL, &reply.u.pull_reply.records);
    if (!p->bytes) {
        pending_refuse(w, p, ERR_NO_MEMORY, out);
        return;
    }
    if (done && !p->fills && lacks_something(w, job))
        antientropy_hint(w, p->replica.partition, job->slot, job->leaves, job->n_leaves);
    w->stats.n_told += job->n_records;
    w->stats.n_told_bytes += job->size;
    reply.u.pull_reply.n_records = job->n_records;
    reply.u.pull_reply.young = job->young;
    reply.u.pull_reply.damaged = job->damaged;
    if (p->fills) {
        reply.u.pull_reply.client_ms = latency_felt_ms(&w->front, w->now_ms);
        reply.u.pull_reply.kept = floor_kept(w, p->replica.partition);
    }
    if (!done)
        reply.u.pull_reply.cursor = place_slice(&job->looked); /* lives as long as p does */
    pending_answer(w, p, &reply, job->lsn, out);
}

/* ---- reading ------------------------------------------------------------------------------- */

static void emit_scan(struct worker *w, struct pending *p, struct slice cursor, struct effects *out)
{
    const struct pull_job *job = p->pull;
    struct effect *e = worker_emit_scan(out, pending_cookie(w, p), cursor);

    e->u.scan.what.range = ring_leaf_range(w->ring, p->replica.partition, job->leaves[job->at],
                                           job->leaves[job->end - 1]);
    if (job->low.len > 0) {
        e->u.scan.what.range.low = place_slice(&job->low);
        e->u.scan.what.range.high = place_slice(&job->high);
    }
    e->u.scan.what.bytes_max = job->bytes_max;
}

static void next_run(struct worker *w, struct pending *p, struct effects *out)
{
    struct pull_job *job = p->pull;

    job->at = job->end;
    if (job->at == job->n_leaves) {
        answer(w, p, true, out);
        return;
    }
    job->end = job->at + 1;
    while (job->end < job->n_leaves && job->leaves[job->end] == job->leaves[job->end - 1] + 1)
        job->end++;
    emit_scan(w, p, job->at == 0 ? place_slice(&job->after) : (struct slice){0}, out);
}

void replica_pull(struct worker *w, struct addr from, const struct wire_peer *msg,
                  struct effects *out)
{
    size_t n = msg->u.pull.n_leaves;
    struct pending *p;

    if (n == 0 || !digest_interval_has_leaf(w, msg->replica.partition, msg->u.pull.low,
                                            msg->u.pull.high, msg->u.pull.leaves[n - 1])) {
        replica_refuse(w, from, msg, ERR_BAD_REQUEST, out);
        return;
    }
    p = pending_new(w, PENDING_PULL, from, msg);
    if (!p) {
        replica_refuse(w, from, msg, ERR_OVERLOADED, out);
        return;
    }
    p->pull = job_new(msg);
    if (p->pull) {
        p->work = WORK_STREAMING;
        p->overdue_ms = p->fills || msg->u.pull.quiet_ms ? w->now_ms + TURNS_PATIENCE_MS : 0;
        p->lags = p->fills && msg->u.pull.lags;
        p->pull->is_small = !p->lags && scheduler_is_busy(&w->scheduler, w->now_ms);
        p->pull->partition = msg->replica.partition;
        p->pull->closed = floor_closed(w, msg->replica.partition);
        next_run(w, p, out);
    } else
        pending_refuse(w, p, ERR_NO_MEMORY, out);
}

/* The first record always fits, however long it is; otherwise there would be no progress. */
static bool has_room(const struct pull_job *job, const struct wire_record *r)
{
    return job->n_records == 0 || job->size + record_bytes(r) <= job->bytes_max;
}

/* A small reply is just large enough for the asker to load it in one piece. */
static bool is_full(const struct pull_job *job)
{
    size_t charged = max_u64(job->size, job->n_records * ANTIENTROPY_RECORD_BYTES_MIN);

    return job->n_records == PULL_RECORDS_MAX || job->n_looked == PULL_LOOKED_MAX ||
           (job->is_small && charged >= ANTIENTROPY_LOAD_BYTES);
}

enum page_end {
    PAGE_READ,  /* the whole page was read */
    PAGE_FULL,  /* the reply is full */
    PAGE_BEYOND /* the rest lies beyond the request's range */
};

/* Adds the page's wanted records to the reply. 0, with *ret saying why it stopped, or negative. */
static int read_page(struct worker *w, struct pull_job *job, const struct store_page *page,
                     enum page_end *ret)
{
    for (size_t i = 0; i < page->n; i++) {
        const struct wire_record *r = &page->items[i];
        uint8_t key[STORE_CURSOR_BYTES_MAX];
        struct slice at =
            slice_of(key, store_cursor_encode(ring_token(w->ring, &r->key), &r->key, key));
        bool young = is_young(w, job, state_stamp(&r->state)), wanted;

        *ret = PAGE_BEYOND;
        if (job->until.len && slice_compare(at, place_slice(&job->until)) > 0)
            return 0;
        *ret = PAGE_FULL;
        if (is_full(job))
            return 0;
        wanted = !floor_has_removed(w, job->partition, job->closed, r) && is_wanted(job, r) &&
                 (state_is_gone(&r->state) || !job->deletions);
        if (wanted && !young && !has_room(job, r))
            return 0;
        job->n_looked++;
        place_set(&job->looked, at);
        if (!wanted)
            continue;
        job->young |= young;
        if (!young && job_add(job, r) < 0)
            return -ERR_NO_MEMORY;
    }
    *ret = PAGE_READ;
    return 0;
}

void replica_pull_scanned(struct worker *w, struct pending *p, const struct event *in,
                          struct effects *out)
{
    const struct store_page *page = in->u.scanned.page;
    struct pull_job *job = p->pull;
    enum page_end end = PAGE_READ;
    int r = in->u.scanned.error;
    int err = pending_check(w, p);

    if (!err && r == -ERR_CORRUPT && page && page->cursor_len > 0) {
        place_set(&job->looked, slice_of(page->cursor, page->cursor_len)); /* step over it */
        heal_record(w, place_slice(&job->looked));
        job->young = job->damaged = true; /* the reply lacks this record */
        emit_scan(w, p, place_slice(&job->looked), out);
        return;
    }
    if (!err && r == 0)
        r = read_page(w, job, page, &end);
    if (err || r < 0) {
        pending_refuse(w, p, err ? err : -r, out);
        return;
    }
    job->lsn = page->lsn > job->lsn ? page->lsn : job->lsn;
    if (end != PAGE_READ) {
        answer(w, p, end == PAGE_BEYOND, out);
        return;
    }
    if (!page->more) {
        next_run(w, p, out);
        return;
    }
    place_set(&job->looked, slice_of(page->cursor, page->cursor_len));
    emit_scan(w, p, place_slice(&job->looked), out);
}
