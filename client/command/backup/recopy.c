/* recopy: see recopy.h. */
#include "client/command/backup/recopy.h"

#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "proto/base/number.h"
#include "proto/standby_progress.h"

#define SPOOL_NAME "keys.spool"
#define POLL_MS 1000u
#define CHUNK_KEYS 65536u /* sorted at once to drop repeats: 26 MB with the longest keys */
#define BATCH_KEYS 1024u
#define BUFFERED_BYTES_MAX (64u << 20)
/* The pause lasts about as long as the pass before it. Pass n is short enough if it takes n steps,
 * so a slow network gets a longer pause, and a backup that falls behind pauses nothing. */
#define PASS_STEP_MS 50u
#define PASSES_MAX 20u

/* The file has `head`, and then the key and sort key. */
struct listed_key {
    struct {
        uint16_t bucket, key_len, sort_key_len; /* bucket: an index */
    } head;
    uint8_t *bytes;
};

static int out_of_memory(void)
{
    return report_exit(CLI_ERROR, "backup: out of memory");
}

static int spool_failed(const struct recopy *r)
{
    return staging_cannot_write(&r->backup->staging, SPOOL_NAME);
}

int recopy_retry(struct recopy *r, const char *why)
{
    r->why = text_shown(slice_str(why), CLI_REASON_BYTES);
    return RECOPY_RETRY;
}

const char *recopy_refusal(const struct quoit_result *r)
{
    if (r->code == -QUOIT_ERR_UNSUPPORTED)
        return "a node runs a version before 0.4.0";
    if (exit_of_code(r->code) != CLI_DENIED && r->code != -QUOIT_ERR_LEVEL_LOW)
        return NULL;
    return *r->text ? r->text : quoit_error_text(r->code);
}

int recopy_failed(struct recopy *r, int code, const char *text)
{
    const char *refusal = recopy_refusal(&(struct quoit_result){.code = code, .text = text});

    if (interrupted())
        return CLI_INTERRUPTED;
    (void)recopy_retry(r, refusal ? refusal : *text ? text : quoit_error_text(code));
    return refusal ? RECOPY_REFUSED : RECOPY_RETRY;
}

bool recopy_is_mirrored(const struct quoit_status *status, const struct quoit_bucket *bucket)
{
    for (size_t i = 0; i < status->n_standbys; i++) {
        const struct quoit_standby *standby = status->standbys[i];

        if (standby->bucket == bucket->id && standby->state == QUOIT_STANDBY_FOLLOWING &&
            !(standby->prefix.len && STANDBY_PHASE(standby) == STANDBY_PHASE_DETACHED))
            return bucket->kind == QUOIT_BUCKET_STRONG;
    }
    return false;
}

/* ---- records ------------------------------------------------------------------------------- */

static int write_buffered(struct recopy *r)
{
    int code = CLI_OK;

    for (struct recopy_bucket *b = r->buckets; b < r->buckets + r->n_buckets; b++) {
        if (code == CLI_OK && b->events.len > 0)
            code = bucket_backup_append(b->share, (const void *)b->events.data,
                                        b->events.len / sizeof(struct quoit_event));
        buf_deinit(&b->events);
    }
    arena_reset(&r->values, SIZE_MAX);
    r->n_bytes = 0;
    return code;
}

static int buffer(struct recopy *r, struct recopy_bucket *b, const struct quoit_record *key,
                  const struct quoit_many *got, size_t i)
{
    const struct quoit_result *found = &got->results[i];
    struct quoit_event e = {.kind = found->code == 0 ? QUOIT_EVENT_PUT : QUOIT_EVENT_DEL,
                            .record = *key,
                            .expires_ms = got->expires_ms[i],
                            .type = got->types[i]};
    size_t len = key->key_len + key->sort_key_len + found->value_len;
    uint8_t *to = arena_alloc(&r->values, len);

    if (!to)
        return out_of_memory();
    e.record.key = slice_keep(&to, slice_of(key->key, key->key_len)).data;
    e.record.sort_key = slice_keep(&to, slice_of(key->sort_key, key->sort_key_len)).data;
    e.record.value = slice_keep(&to, slice_of(found->value, found->value_len)).data;
    e.record.value_len = found->value_len;
    e.record.version = found->version;
    if (buf_append(&b->events, &e, sizeof(e)) < 0)
        return out_of_memory();
    r->n_bytes += len + sizeof(e);
    if (r->n_bytes < BUFFERED_BYTES_MAX)
        return CLI_OK;
    return r->held_ms ? recopy_retry(r, "transactions wrote too much just before the pause")
                      : write_buffered(r);
}

static int get_batch(struct recopy *r, struct recopy_bucket *b, struct quoit_record *keys, size_t n)
{
    struct quoit_options options = {.flags = QUOIT_ANY_TYPE | (r->held_ms ? 0 : QUOIT_BULK),
                                    .timeout_ms = r->held_ms ? QUOIT_BARRIER_HOLD_MS : 0,
                                    .bucket = b->share->request_id};
    int code = CLI_OK;

    while (n > 0 && code == CLI_OK) {
        struct quoit_many got = {.size = sizeof(got)};
        int rc = quoit_get_many(r->backup->cli->q, keys, n, &options, &got);

        if (rc < 0)
            return recopy_failed(r, rc, got.text);
        n = 0;
        for (size_t i = 0; i < got.n_results && code == CLI_OK; i++) {
            if (got.results[i].code == -QUOIT_ERR_FULL && i > 0)
                keys[n++] = keys[i];
            else if (got.results[i].code < 0)
                code = recopy_failed(r, got.results[i].code, got.results[i].text);
            else
                code = buffer(r, b, &keys[i], &got, i);
        }
    }
    return code;
}

/* ---- keys ---------------------------------------------------------------------------------- */

static void spool_key(struct recopy *r, const struct quoit_barrier_key *key)
{
    struct listed_key k = {.head = {0, (uint16_t)key->key_len, (uint16_t)key->sort_key_len}};

    while (k.head.bucket < r->n_buckets && r->buckets[k.head.bucket].id != key->bucket)
        k.head.bucket++;
    if (k.head.bucket == r->n_buckets || !order_span_has(key_range_span(&r->backup->manifest.keys),
                                                         slice_of(key->key, key->key_len)))
        return;
    fwrite(&k.head, sizeof(k.head), 1, r->spool);
    fwrite(key->key, key->key_len, 1, r->spool);
    if (key->sort_key_len > 0)
        fwrite(key->sort_key, key->sort_key_len, 1, r->spool);
    r->n_spooled++;
}

static int spool_keys(struct recopy *r)
{
    struct quoit_barrier_key key = {.size = sizeof(key)};
    struct quoit_result result;
    int rc;

    while ((rc = quoit_barrier_next(r->barrier, &key, &result)) == 0 && !ferror(r->spool))
        spool_key(r, &key);
    r->polled_ms = clock_ms();
    if (fflush(r->spool) != 0 || ferror(r->spool))
        return spool_failed(r);
    return rc < 0 ? recopy_failed(r, rc, result.text) : CLI_OK;
}

static size_t length_of(const struct listed_key *k)
{
    return (size_t)k->head.key_len + k->head.sort_key_len;
}

static int compare_keys(const void *left, const void *right)
{
    const struct listed_key *a = left, *b = right;
    int order = memcmp(&a->head, &b->head, sizeof(a->head));

    return order ? order : memcmp(a->bytes, b->bytes, length_of(a));
}

static int get_sorted(struct recopy *r, const struct listed_key *keys, size_t n_keys)
{
    struct quoit_record batch[BATCH_KEYS];
    size_t n = 0;
    int code = CLI_OK;

    for (const struct listed_key *k = keys; k < keys + n_keys && code == CLI_OK; k++) {
        if (k == keys || compare_keys(k - 1, k) != 0)
            batch[n++] = (struct quoit_record){.key = k->bytes,
                                               .key_len = k->head.key_len,
                                               .sort_key = k->bytes + k->head.key_len,
                                               .sort_key_len = k->head.sort_key_len};
        if (n == BATCH_KEYS || k + 1 == keys + n_keys || k[1].head.bucket != k->head.bucket) {
            code = get_batch(r, &r->buckets[k->head.bucket], batch, n);
            n = 0;
        }
    }
    return code;
}

static int get_chunk(struct recopy *r)
{
    CLEANUP(arena_deinit) struct arena arena;
    size_t n = min_u64(r->n_spooled, CHUNK_KEYS);
    struct listed_key *keys;

    arena_init(&arena, SIZE_MAX);
    keys = arena_alloc(&arena, n * sizeof(*keys));
    if (!keys)
        return out_of_memory();
    for (struct listed_key *k = keys; k < keys + n; k++) {
        if (fread(&k->head, sizeof(k->head), 1, r->spool) != 1)
            return spool_failed(r);
        k->bytes = arena_alloc(&arena, length_of(k));
        if (!k->bytes)
            return out_of_memory();
        if (fread(k->bytes, length_of(k), 1, r->spool) != 1)
            return spool_failed(r);
    }
    r->n_spooled -= n;
    qsort(keys, n, sizeof(*keys), compare_keys);
    return get_sorted(r, keys, n);
}

/* ---- passes -------------------------------------------------------------------------------- */

static int rewind_spool(const struct recopy *r)
{
    return fseek(r->spool, 0, SEEK_SET) == 0 ? CLI_OK : spool_failed(r);
}

static int make_pass(struct recopy *r)
{
    int code = spool_keys(r);

    if (code == CLI_OK)
        code = rewind_spool(r);
    while (code == CLI_OK && r->n_spooled > 0)
        code = get_chunk(r);
    if (code == CLI_OK && !r->held_ms && r->n_bytes > BUFFERED_BYTES_MAX / 4)
        code = write_buffered(r); /* leaves room for the last pass */
    return code == CLI_OK ? rewind_spool(r) : code;
}

static int catch_up(struct recopy *r)
{
    uint64_t last_ms = UINT64_MAX;

    for (uint64_t n = 1; n <= PASSES_MAX; n++) {
        uint64_t start_ms = clock_ms();
        int code = make_pass(r);
        uint64_t took_ms = clock_ms() - start_ms;

        if (code != CLI_OK || took_ms <= n * PASS_STEP_MS)
            return code;
        if (took_ms > last_ms && last_ms > QUOIT_BARRIER_HOLD_MS)
            break;
        last_ms = took_ms;
    }
    return recopy_retry(r, RECOPY_TOO_SLOW);
}

static int make_last_pass(struct recopy *r)
{
    struct manifest *m = &r->backup->manifest;
    struct quoit_result result;
    int rc = quoit_barrier_hold(r->barrier, &result), code;

    r->held_ms = clock_ms();
    code = rc < 0 ? recopy_failed(r, rc, result.text) : make_pass(r);
    if (code == CLI_OK && (rc = quoit_barrier_release(r->barrier, &result)) < 0)
        code = recopy_failed(r, rc, result.text);
    quoit_barrier_close(r->barrier);
    r->barrier = NULL;
    m->pause_ms =
        max_u32(m->pause_ms, (uint32_t)min_u64(clock_ms() - r->held_ms + 1, QUOIT_BARRIER_HOLD_MS));
    r->held_ms = 0;
    return code;
}

int recopy_finish(struct recopy *r, uint64_t *ret_barrier_ms)
{
    int code = r->failure ? r->failure : catch_up(r);

    if (code == CLI_OK)
        code = make_last_pass(r);
    if (code != CLI_OK)
        return code;
    *ret_barrier_ms = clock_wall_ms();
    return write_buffered(r);
}

void recopy_poll(void *recopy)
{
    struct recopy *r = recopy;

    if (!r->failure && clock_ms() - r->polled_ms >= POLL_MS)
        r->failure = spool_keys(r);
}

int recopy_begin(struct recopy *r)
{
    int dir_fd = r->backup->staging.dir_fd;
    int fd = openat(dir_fd, SPOOL_NAME, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600), rc;
    uint32_t ids[LIMIT_BUCKETS_MAX] = {0};
    struct quoit_result result;

    arena_init(&r->values, SIZE_MAX);
    if (fd < 0)
        return spool_failed(r);
    (void)unlinkat(dir_fd, SPOOL_NAME, 0);
    r->spool = fdopen(fd, "r+");
    if (!r->spool) {
        close(fd);
        return out_of_memory();
    }
    for (size_t i = 0; i < r->n_buckets; i++)
        ids[i] = r->buckets[i].share->request_id;
    r->polled_ms = clock_ms();
    rc = quoit_barrier_open(r->backup->cli->q, ids, r->n_buckets, NULL, &r->barrier, &result);
    return rc < 0 ? recopy_failed(r, rc, result.text) : CLI_OK;
}

void recopy_deinit(struct recopy *r)
{
    quoit_barrier_close(r->barrier);
    if (r->spool)
        fclose(r->spool);
    for (size_t i = 0; i < r->n_buckets; i++)
        buf_deinit(&r->buckets[i].events);
    arena_deinit(&r->values);
}
