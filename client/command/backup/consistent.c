/* consistent: see consistent.h.
 *
 * An attempt opens a barrier, reads the strong buckets, and copies the keys of transactions again.
 * The next attempt reads only the changes of a bucket that has a feed.
 *
 * An attempt also fails if the set of strong buckets, or of their open keys, has changed meanwhile.
 * A transaction could have written to a new bucket that the run lacks. Keys of a newly opened
 * partition would be closed in the run's definition, and unknown to its resume token.
 */
#include "client/command/backup/consistent.h"

#include <stdlib.h>
#include <unistd.h>

#include "client/command/backup/recopy.h"

#define ATTEMPTS_MAX 5u
/* Transactions that have waited finish in this time, and a dead node is noticed. */
#define RETRY_S 1u
#define CHANGED "a strong bucket or one of its partitions was created, dropped or cut over"

static int out_of_memory(void)
{
    return report_exit(CLI_ERROR, "backup: out of memory");
}

static struct bucket_backup *find_share(const struct shares *shares, const char *name)
{
    for (size_t i = 0; i < shares->n; i++) {
        if (!strcmp(shares->at[i].part.bucket, name))
            return &shares->at[i];
    }
    return NULL;
}

static bool append_bound(struct buf *out, struct quoit_bytes bound)
{
    return buf_append(out, &bound.len, sizeof(bound.len)) == 0 &&
           buf_append_slice(out, slice_of(bound.data, bound.len)) == 0;
}

/* Appends the bucket's id and its closed intervals. */
static int describe(struct recopy *r, uint32_t id, struct buf *out)
{
    struct quoit_map map = {.size = sizeof(map)};
    struct quoit_result result;
    bool ok = buf_append(out, &id, sizeof(id)) == 0;

    if (quoit_bucket_scheme(id) != QUOIT_SCHEME_SHARED &&
        quoit_map(r->backup->cli->q, id, false, &map, NULL, &result) < 0)
        return recopy_failed(r, result.code, result.text);
    for (size_t i = 0; ok && i < map.n_intervals; i++) {
        const struct quoit_interval *v = map.intervals[i];

        ok = !v->is_closed || (append_bound(out, v->low) && append_bound(out, v->high));
    }
    return ok ? CLI_OK : out_of_memory();
}

/* A user who may not ask is refused the barrier too. */
static int check_standbys(struct recopy *r)
{
    struct quoit_result result;

    if (quoit_status(r->backup->cli->q, false, NULL, &result) < 0)
        return result.code == -QUOIT_ERR_DENIED ? CLI_OK
                                                : recopy_failed(r, result.code, result.text);
    for (size_t i = 0; i < r->n_buckets; i++) {
        struct quoit_bucket bucket = {.id = r->buckets[i].id, .kind = QUOIT_BUCKET_STRONG};

        if (recopy_is_mirrored(result.status, &bucket)) {
            (void)recopy_retry(r, RECOPY_STANDBY);
            return RECOPY_REFUSED;
        }
    }
    return CLI_OK;
}

/* Sets r->buckets to the run's strong buckets, and fills *ret_layout with what must not change. */
static int survey(struct recopy *r, struct shares *shares, struct buf *ret_layout)
{
    struct quoit_buckets told = {.size = sizeof(told)};
    struct quoit_result result;
    struct bucket_backup *grown;
    int code = CLI_OK;

    if (bucket_backup_list(r->backup->cli, &told, &result) < 0)
        return recopy_failed(r, result.code, result.text);
    grown = realloc(shares->at, (shares->n + told.n_buckets + 1) * sizeof(*grown));
    if (!grown)
        return out_of_memory();
    shares->at = grown;
    r->n_buckets = 0;
    for (size_t i = 0; i < told.n_buckets && code == CLI_OK; i++) {
        const struct quoit_bucket *bucket = &told.buckets[i];
        struct bucket_backup *s = find_share(shares, bucket->name);

        if (bucket->kind != QUOIT_BUCKET_STRONG || (!s && !r->backup->manifest.has_all_buckets))
            continue;
        if (!s && !(s = bucket_backup_add(r->backup, shares, bucket)))
            return out_of_memory();
        s->request_id = told.states[i]->request_id;
        r->buckets[r->n_buckets++] = (struct recopy_bucket){.share = s, .id = bucket->id};
        code = describe(r, bucket->id, ret_layout);
    }
    return code == CLI_OK && r->n_buckets > 0 ? check_standbys(r) : code;
}

static bool is_covered(const struct recopy *r, const struct bucket_backup *s)
{
    for (size_t i = 0; i < r->n_buckets; i++) {
        if (r->buckets[i].share == s)
            return true;
    }
    return false;
}

static bool is_unread(const struct bucket_backup *s)
{
    return !s->summer && !s->is_gone;
}

/* A bucket that was strong when it was last seen has been dropped or replaced since. */
static int write_others(const struct recopy *r, const struct shares *shares)
{
    int code = CLI_OK;

    for (struct bucket_backup *s = shares->at; s < shares->at + shares->n && code == CLI_OK; s++) {
        if (!is_covered(r, s) && (is_unread(s) || s->is_strong))
            code = bucket_backup_write(s);
    }
    return code;
}

static int write_strong(struct recopy *r, uint64_t *ret_barrier_ms)
{
    int code = recopy_begin(r);

    r->backup->hook = (struct dump_hook){recopy_poll, r};
    for (size_t i = 0; i < r->n_buckets && code == CLI_OK; i++) {
        struct bucket_backup *s = r->buckets[i].share;

        recopy_poll(r);
        code = bucket_backup_write(s);
        if (code == CLI_OK && (s->is_gone || s->part.bucket_id != r->buckets[i].id))
            code = recopy_retry(r, CHANGED);
    }
    r->backup->hook = (struct dump_hook){0};
    return code == CLI_OK ? recopy_finish(r, ret_barrier_ms) : code;
}

static int attempt(struct backup *b, struct shares *shares, struct text *ret_why)
{
    CLEANUP(recopy_deinit) struct recopy r = {.backup = b};
    CLEANUP(buf_deinit) struct buf before = {0};
    CLEANUP(buf_deinit) struct buf after = {0};
    uint64_t barrier_ms = clock_wall_ms();
    int code = survey(&r, shares, &before);

    if (code == CLI_OK)
        code = write_others(&r, shares);
    if (code == CLI_OK && r.n_buckets > 0)
        code = write_strong(&r, &barrier_ms);
    if (code == CLI_OK)
        code = survey(&r, shares, &after);
    if (code == CLI_OK && !slice_equal(buf_slice(&before), buf_slice(&after)))
        code = recopy_retry(&r, CHANGED);
    if (code == CLI_OK)
        b->manifest.barrier_ms = barrier_ms;
    *ret_why = r.why;
    return code;
}

int consistent_write(struct backup *b, struct shares *shares)
{
    struct text why;
    int code = attempt(b, shares, &why);

    for (unsigned n = 1; n < ATTEMPTS_MAX && code == RECOPY_RETRY; n++) {
        if (!b->cli->quiet)
            report("backup: --consistent: %s. Trying again.", why.s);
        sleep(RETRY_S); /* a signal ends it */
        code = interrupted() ? CLI_INTERRUPTED : attempt(b, shares, &why);
    }
    if (code >= 0)
        return code;
    report("backup: warning: this run " MANIFEST_TORN ": %s.", why.s);
    b->manifest.is_torn = true;
    /* Strong buckets are read again, so that definition and token cover what was copied last. */
    return write_others(&(struct recopy){0}, shares);
}
