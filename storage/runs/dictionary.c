/* dictionary: see dictionary.h.
 *
 * A stored value is a zstd frame without its magic number and without the dictionary's id.
 * Failures of memory or of training only leave values plain.
 */
#include "storage/runs/dictionary.h"

#include <zdict.h>
#include <zstd.h>

#include "proto/base/array.h"
#include "proto/base/bytes.h"
#include "proto/base/err.h"
#include "proto/base/number.h"
#include "storage/store.h"

#define LEVEL 1
#define MAGIC_BYTES 4u
/* A frame's headers would take what a smaller value gains. */
#define VALUE_BYTES_MIN 32u
/* A dictionary has at most this part of its samples. */
#define SAMPLES_PART 8u
/* Samples of all buckets, in multiples of one bucket's. Beyond that each makes do with an
 * eighth. */
#define SAMPLED_BUCKETS_MAX 32u
/* Plain bytes over which a ratio is measured, in multiples of the samples: first, and later. */
#define FIRST_WINDOW 4u
#define WINDOW 64u
/* Likewise the pause of a bucket whose values do not shrink: 256 MiB. */
#define PAUSE 1024u
/* Stored bytes for each 1000 plain ones, from which on expanding is not worth its time. */
#define USELESS_PERMILLE 900u
/* A ratio that has worsened by this part calls for a new dictionary. */
#define WORSE_PART 5u

struct samples {
    struct buf bytes;
    size_t *sizes;
    size_t n, cap;
    uint64_t due_ms; /* 0: no tick has seen them yet */
};

struct training {
    uint32_t bucket;
    struct dictionary *current; /* may be NULL */
    bool is_sampling;
    struct samples samples;
    uint64_t paused_bytes;              /* plain bytes that are still to pass untried */
    uint64_t plain_bytes, stored_bytes; /* of this window */
    uint64_t first_permille;            /* the ratio of the first window; 0: not known yet */
};

struct prepared {
    uint64_t id; /* of the dictionary */
    ZSTD_CDict *tables;
};

/* ---- dictionaries -------------------------------------------------------------------------- */

struct dictionary *dictionary_new(uint64_t id, uint32_t bucket, struct slice bytes)
{
    struct dictionary *d = malloc(sizeof(*d) + bytes.len);

    if (!d)
        return NULL;
    *d = (struct dictionary){.refs = 1, .bucket = bucket, .id = id, .len = bytes.len};
    slice_put(d->bytes, bytes);
    d->expands = bytes.len > 0 ? ZSTD_createDDict(d->bytes, d->len) : NULL;
    if (d->expands || bytes.len == 0)
        return d;
    free(d);
    return NULL;
}

struct dictionary *dictionary_ref(struct dictionary *d)
{
    atomic_fetch_add_explicit(&d->refs, 1, memory_order_relaxed);
    return d;
}

void dictionary_unref(struct dictionary *d)
{
    if (!d || atomic_fetch_sub(&d->refs, 1) > 1)
        return;
    ZSTD_freeDDict(d->expands);
    free(d);
}

int dictionary_list_add(struct dictionary_list *l, struct dictionary *d)
{
    struct dictionary **list;

    for (size_t i = l->n; i-- > 0;)
        if (l->list[i] == d)
            return (int)i;
    list = array_grow(l->list, &l->cap, l->n + 1, sizeof(*list));
    if (!list)
        return -ERR_NO_MEMORY;
    l->list = list;
    list[l->n] = dictionary_ref(d);
    return (int)l->n++;
}

void dictionary_list_deinit(struct dictionary_list *l)
{
    for (size_t i = 0; i < l->n; i++)
        dictionary_unref(l->list[i]);
    free(l->list);
    *l = (struct dictionary_list){0};
}

/* ---- samples ------------------------------------------------------------------------------- */

static bool samples_add(struct samples *s, struct slice value)
{
    size_t *sizes = array_grow(s->sizes, &s->cap, s->n + 1, sizeof(*sizes));

    if (sizes)
        s->sizes = sizes;
    if (!sizes || buf_append_slice(&s->bytes, value) < 0)
        return false;
    sizes[s->n++] = value.len;
    return true;
}

static void samples_deinit(struct samples *s)
{
    buf_deinit(&s->bytes);
    free(s->sizes);
    *s = (struct samples){0};
}

/* NULL: they have too little in common, or memory is short. */
static struct dictionary *samples_train(const struct samples *s, uint64_t id, uint32_t bucket)
{
    uint8_t bytes[DICTIONARY_BYTES_MAX];
    size_t len = ZDICT_trainFromBuffer(bytes, min_u64(sizeof(bytes), s->bytes.len / SAMPLES_PART),
                                       s->bytes.data, s->sizes, (unsigned)s->n);

    return ZDICT_isError(len) ? NULL : dictionary_new(id, bucket, slice_of(bytes, len));
}

/* ---- the trainer. Static functions run under its lock -------------------------------------- */

void dictionary_trainer_init(struct trainer *t, size_t sample_bytes)
{
    *t = (struct trainer){.sample_bytes = sample_bytes, .next_id = 1};
    pthread_mutex_init(&t->lock, NULL);
}

static void discard_samples(struct trainer *t, struct training *b)
{
    t->n_sampled_bytes -= b->samples.bytes.len;
    samples_deinit(&b->samples);
}

static void remove_bucket(struct trainer *t, struct training *b)
{
    discard_samples(t, b);
    dictionary_unref(b->current);
    *b = t->buckets[--t->n];
}

void dictionary_trainer_tick(struct trainer *t, uint64_t now_ms)
{
    pthread_mutex_lock(&t->lock);
    for (size_t i = 0; i < t->n; i++) {
        struct training *b = &t->buckets[i];

        if (b->current || b->samples.n == 0)
            continue; /* a value that was compressed is not offered again */
        if (b->samples.due_ms == 0)
            b->samples.due_ms = now_ms + DICTIONARY_SAMPLING_MS;
        else if (now_ms >= b->samples.due_ms)
            discard_samples(t, b);
    }
    pthread_mutex_unlock(&t->lock);
}

void dictionary_trainer_reset(struct trainer *t)
{
    pthread_mutex_lock(&t->lock);
    while (t->n > 0)
        remove_bucket(t, &t->buckets[0]);
    atomic_store(&t->retired_below, t->next_id);
    pthread_mutex_unlock(&t->lock);
}

void dictionary_trainer_deinit(struct trainer *t)
{
    dictionary_trainer_reset(t);
    free(t->buckets);
    pthread_mutex_destroy(&t->lock);
}

/* Adds the bucket if it is new. Dropped buckets are not announced, so a full list forgets one. */
static struct training *find_bucket(struct trainer *t, uint32_t bucket)
{
    struct training *list;

    for (size_t i = 0; i < t->n; i++)
        if (t->buckets[i].bucket == bucket)
            return &t->buckets[i];
    if (t->n == 2 * LIMIT_BUCKETS_MAX)
        remove_bucket(t, &t->buckets[mix_u64(bucket) % t->n]);
    list = array_grow(t->buckets, &t->cap, t->n + 1, sizeof(*list));
    if (!list)
        return NULL;
    t->buckets = list;
    list[t->n] = (struct training){.bucket = bucket, .is_sampling = true};
    return &list[t->n++];
}

/* Takes the reference. Without a dictionary the bucket pauses. */
static void use(const struct trainer *t, struct training *b, struct dictionary *d)
{
    dictionary_unref(b->current);
    b->current = d;
    b->is_sampling = !d;
    b->paused_bytes = d ? 0 : (uint64_t)PAUSE * t->sample_bytes;
    b->plain_bytes = b->stored_bytes = b->first_permille = 0;
}

void dictionary_trainer_adopt(struct trainer *t, struct dictionary *d)
{
    struct training *b;

    pthread_mutex_lock(&t->lock);
    t->next_id = max_u64(t->next_id, d->id + 1);
    b = d->expands ? find_bucket(t, d->bucket) : NULL;
    if (b)
        use(t, b, dictionary_ref(d));
    pthread_mutex_unlock(&t->lock);
}

void dictionary_trainer_forget(struct trainer *t, const struct dictionary *d)
{
    pthread_mutex_lock(&t->lock);
    for (size_t i = 0; i < t->n; i++)
        if (t->buckets[i].current == d)
            remove_bucket(t, &t->buckets[i]);
    pthread_mutex_unlock(&t->lock);
}

/* Gives up the lock meanwhile, so *b is not valid afterwards. */
static void train(struct trainer *t, struct training *b)
{
    struct samples samples = b->samples;
    uint32_t bucket = b->bucket;
    uint64_t id = t->next_id++;
    struct dictionary *d;

    t->n_sampled_bytes -= samples.bytes.len;
    b->samples = (struct samples){0};
    b->is_sampling = false;
    pthread_mutex_unlock(&t->lock);
    d = samples_train(&samples, id, bucket);
    samples_deinit(&samples);
    pthread_mutex_lock(&t->lock);
    b = id >= atomic_load(&t->retired_below) ? find_bucket(t, bucket) : NULL;
    if (b)
        use(t, b, d);
    else
        dictionary_unref(d);
}

/* True if the bucket has enough samples. */
static bool sample(struct trainer *t, struct training *b, struct slice value)
{
    bool is_short = t->n_sampled_bytes >= SAMPLED_BUCKETS_MAX * t->sample_bytes;

    if (samples_add(&b->samples, value))
        t->n_sampled_bytes += value.len;
    return b->samples.bytes.len >= t->sample_bytes / (is_short ? SAMPLES_PART : 1);
}

/* Returns a reference to the dictionary for this value, or NULL and the reason in *ret_codec. */
static struct dictionary *choose(struct trainer *t, uint32_t bucket, struct slice value,
                                 uint32_t *ret_codec)
{
    struct training *b = find_bucket(t, bucket);

    *ret_codec = BLOCK_CODEC_PLAIN;
    if (b && b->paused_bytes > 0) {
        b->paused_bytes = minus_u64(b->paused_bytes, value.len);
        *ret_codec = BLOCK_CODEC_INCOMPRESSIBLE;
        return NULL;
    }
    if (b && b->is_sampling && sample(t, b, value)) {
        train(t, b);
        b = find_bucket(t, bucket);
    }
    return b && b->current ? dictionary_ref(b->current) : NULL;
}

static void note_result(struct trainer *t, const struct dictionary *d, size_t plain, size_t stored)
{
    struct training *b = find_bucket(t, d->bucket);
    uint64_t permille;

    if (!b || b->current != d)
        return;
    b->plain_bytes += plain;
    b->stored_bytes += stored;
    if (b->plain_bytes < (b->first_permille ? WINDOW : FIRST_WINDOW) * t->sample_bytes)
        return;
    permille = b->stored_bytes * 1000 / b->plain_bytes + 1;
    b->plain_bytes = b->stored_bytes = 0;
    if (b->first_permille)
        b->is_sampling |= permille > b->first_permille + b->first_permille / WORSE_PART;
    else if (permille > USELESS_PERMILLE)
        use(t, b, NULL);
    else
        b->first_permille = permille;
}

/* ---- values -------------------------------------------------------------------------------- */

void dictionary_codec_rest(struct codec *c)
{
    while (c->n_prepared > 0)
        ZSTD_freeCDict(c->prepared[--c->n_prepared].tables);
}

void dictionary_codec_deinit(struct codec *c)
{
    dictionary_codec_rest(c);
    free(c->prepared);
    ZSTD_freeCCtx(c->compressor);
    ZSTD_freeDCtx(c->expander);
    *c = (struct codec){0};
}

/* NULL: out of memory. */
static const ZSTD_CDict *prepare(struct codec *c, const struct dictionary *d)
{
    struct prepared *list;

    for (size_t i = c->n_prepared; i-- > 0;)
        if (c->prepared[i].id == d->id)
            return c->prepared[i].tables;
    list = array_grow(c->prepared, &c->cap, c->n_prepared + 1, sizeof(*list));
    if (!list)
        return NULL;
    c->prepared = list;
    list[c->n_prepared] = (struct prepared){d->id, ZSTD_createCDict(d->bytes, d->len, LEVEL)};
    return list[c->n_prepared].tables ? list[c->n_prepared++].tables : NULL;
}

/* Returns the value itself if it does not shrink. */
static struct slice compress(struct codec *c, const struct dictionary *d, struct slice value,
                             struct codec_buffer *out)
{
    const ZSTD_CDict *tables = prepare(c, d);
    size_t len;

    if (!c->compressor && (c->compressor = ZSTD_createCCtx()))
        ZSTD_CCtx_setParameter(c->compressor, ZSTD_c_dictIDFlag, 0);
    if (!c->compressor || !tables)
        return value;
    ZSTD_CCtx_reset(c->compressor, ZSTD_reset_session_only);
    len = ZSTD_CCtx_refCDict(c->compressor, tables);
    if (!ZSTD_isError(len))
        len = ZSTD_compress2(c->compressor, out->bytes, sizeof(out->bytes), value.data, value.len);
    if (ZSTD_isError(len) || len - MAGIC_BYTES >= value.len)
        return value;
    return slice_of(out->bytes + MAGIC_BYTES, len - MAGIC_BYTES);
}

void dictionary_compress(struct codec *c, struct trainer *t, struct block_entry *entry,
                         struct codec_buffer *out)
{
    struct slice plain = entry->value;
    struct dictionary *d;

    entry->codec = BLOCK_CODEC_INCOMPRESSIBLE;
    entry->dictionary = NULL;
    if (plain.len < VALUE_BYTES_MIN || entry->key.len < STORE_BAND_BYTES)
        return;
    pthread_mutex_lock(&t->lock);
    d = choose(t, (uint32_t)bytes_get_be(entry->key.data + 8, 4), plain, &entry->codec);
    pthread_mutex_unlock(&t->lock);
    if (!d)
        return;
    entry->value = compress(c, d, plain, out);
    pthread_mutex_lock(&t->lock);
    note_result(t, d, plain.len, entry->value.len);
    pthread_mutex_unlock(&t->lock);
    if (entry->value.len < plain.len) {
        entry->codec = BLOCK_CODEC_DICTIONARY;
        entry->dictionary = d;
    } else {
        entry->codec = BLOCK_CODEC_INCOMPRESSIBLE;
        dictionary_unref(d);
    }
}

int dictionary_expand(struct codec *c, const struct dictionary *d, struct slice stored,
                      uint8_t *out)
{
    struct codec_buffer frame;
    size_t len;

    if (!c->expander && !(c->expander = ZSTD_createDCtx()))
        return -ERR_NO_MEMORY;
    if (!d->expands || stored.len > BLOCK_VALUE_BYTES_MAX)
        return -ERR_CORRUPT;
    bytes_put_le(frame.bytes, ZSTD_MAGICNUMBER, MAGIC_BYTES);
    slice_put(frame.bytes + MAGIC_BYTES, stored);
    len = ZSTD_decompress_usingDDict(c->expander, out, BLOCK_VALUE_BYTES_MAX, frame.bytes,
                                     MAGIC_BYTES + stored.len, d->expands);
    return ZSTD_isError(len) ? -ERR_CORRUPT : (int)len;
}
