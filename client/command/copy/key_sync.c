/* key_sync: performs all writes to the target of a copy.
 *
 * Several watches and the comparison report keys, in no common order, so the value that they saw is
 * never written. Instead the key is read again from both buckets, and written if the two differ. A
 * batch contains each key once, and starts only after all earlier writes have finished, so no key
 * reverts to an older value.
 *
 * The library retries a write whose response is lost, and ensures that the lost attempt cannot win
 * later. If it gives up, that is no longer guaranteed; the copy then stops, and tells the user to
 * start over with a new target.
 */
#include <stdlib.h>
#include <xxhash.h>

#include "client/command/copy/copy.h"
#include "proto/base/number.h"

uint64_t key_sync_digest(const struct line_record *record)
{
    uint64_t h = XXH3_64bits_withSeed(record->key.data, record->key.len, record->expires_ms);

    h = XXH3_64bits_withSeed(record->sort_key.data, record->sort_key.len, h);
    h = XXH3_64bits_withSeed(record->value.data, record->value.len, h + record->type);
    return h ? h : 1;
}

/* ---- writing ------------------------------------------------------------------------------- */

static int report_refusal(struct copy *c)
{
    const struct sender *s = &c->sender;

    progress_clear(&c->progress);
    report("%s: %s rejects the key %s: %s.", c->what.s, c->target.bucket.name, s->refused_key,
           c->rejects.named[0].text);
    return s->n_denied ? CLI_DENIED : CLI_SAFETY;
}

bool key_sync_is_overtaken(const struct copy *c)
{
    return c->sender.stop_code == -QUOIT_ERR_SWITCHED;
}

static int check_writes(struct copy *c)
{
    int code = copy_check_time(c);

    if (code != CLI_OK)
        return code;
    if (key_sync_is_overtaken(c)) {
        progress_clear(&c->progress);
        return report_exit(CLI_SAFETY,
                           "%s: another copy has cut over to %s meanwhile, so this one ends. "
                           "`quoit admin bucket list` shows the buckets.",
                           c->what.s, c->target.bucket.name);
    }
    if (c->sender.n_doubted > 0) {
        progress_clear(&c->progress);
        return report_exit(CLI_UNKNOWN,
                           "%s: the outcome of a write to %s is unknown, so it could still arrive "
                           "after later ones. Drop that bucket before you copy again: quoit admin "
                           "bucket drop %s",
                           c->what.s, c->target.bucket.name, c->target.bucket.name);
    }
    if (c->sender.stopped)
        return copy_failed(c, c->sender.stop_code, c->sender.stop_text);
    return rejects_all(&c->rejects) > 0 ? report_refusal(c) : CLI_OK;
}

/* Waits until at most n writes are under way. The sender's own waits know no deadline. */
static int wait_for_writes(struct copy *c, uint64_t n)
{
    int code;

    while ((code = check_writes(c)) == CLI_OK && c->sender.n_under_way > n)
        sender_poll(&c->sender, COPY_POLL_MS);
    return code;
}

static int write_record(struct copy *c, const struct line_record *record, bool is_deleted)
{
    int code = wait_for_writes(c, c->sender.window - 1);

    if (code == CLI_OK && is_deleted)
        sender_del(&c->sender, 0, record);
    else if (code == CLI_OK)
        sender_add(&c->sender, 0, record, slice_of(NULL, 0));
    return code;
}

int key_sync_put(struct copy *c, const struct line_record *record)
{
    return write_record(c, record, false);
}

/* ---- the batch ----------------------------------------------------------------------------- */

static struct quoit_record record_of(const struct copy_suspect *s)
{
    return (struct quoit_record){.key = s->bytes,
                                 .key_len = s->key_len,
                                 .sort_key = s->bytes + s->key_len,
                                 .sort_key_len = s->sort_key_len};
}

static int compare_suspects(const void *left, const void *right)
{
    const struct copy_suspect *a = left, *b = right;

    if (a->key_len != b->key_len)
        return a->key_len < b->key_len ? -1 : 1;
    return slice_compare(slice_of(a->bytes, (size_t)a->key_len + a->sort_key_len),
                         slice_of(b->bytes, (size_t)b->key_len + b->sort_key_len));
}

static void drop_repeats(struct copy *c)
{
    size_t n = 1;

    qsort(c->suspects, c->n_suspects, sizeof(*c->suspects), compare_suspects);
    for (size_t i = 1; i < c->n_suspects; i++)
        if (compare_suspects(&c->suspects[n - 1], &c->suspects[i]) != 0)
            c->suspects[n++] = c->suspects[i];
    c->n_suspects = n;
}

/* True if the bucket's scheme has no place for the key that was asked for. */
static bool is_foreign(int code)
{
    return code == -QUOIT_ERR_BAD_REQUEST || code == -QUOIT_ERR_KEY_TOO_LARGE;
}

/* Gets the first n suspects. Those whose values do not fit into memory have -QUOIT_ERR_FULL. */
static int get_suspects(struct copy *c, const struct copy_side *side, size_t n,
                        struct quoit_many *ret)
{
    struct quoit_record keys[COPY_BATCH_KEYS];
    struct quoit_options options = {.flags = QUOIT_BULK | QUOIT_ANY_TYPE,
                                    .bucket = side->state.request_id};
    int r;

    if (n == 0)
        return CLI_OK;
    for (size_t i = 0; i < n; i++)
        keys[i] = record_of(&c->suspects[i]);
    r = quoit_get_many(c->cli->q, keys, n, &options, ret);
    if (r < 0)
        return copy_failed(c, r, ret->text);
    for (size_t i = 0; i < n; i++) {
        const struct quoit_result *got = &ret->results[i];

        if (got->code < 0 && got->code != -QUOIT_ERR_FULL &&
            !(side == &c->target && is_foreign(got->code)))
            return copy_failed(c, got->code, got->text);
    }
    return CLI_OK;
}

/* Suspect i with the value that was found. */
static struct line_record found(const struct copy *c, const struct quoit_many *got, size_t i)
{
    struct quoit_record record = record_of(&c->suspects[i]);

    record.value = got->results[i].value;
    record.value_len = got->results[i].value_len;
    return line_record_of(&record, got->expires_ms[i], got->types[i]);
}

static uint64_t digest_found(const struct copy *c, const struct quoit_many *got, size_t i)
{
    struct line_record record = found(c, got, i);

    return got->results[i].code == 0 ? key_sync_digest(&record) : 0;
}

/* The number of results before the first that did not fit. */
static size_t count_answered(const struct quoit_many *got)
{
    size_t n = 0;

    while (n < got->n_results && got->results[n].code != -QUOIT_ERR_FULL)
        n++;
    return n;
}

/* Syncs the first suspects, as many as their values allow, and takes them from the batch. */
static int key_sync_first(struct copy *c)
{
    struct quoit_many got = {.size = sizeof(got)};
    uint64_t digests[COPY_BATCH_KEYS];
    size_t n;
    int code = get_suspects(c, &c->target, c->n_suspects, &got);

    if (code != CLI_OK)
        return code;
    n = count_answered(&got);
    for (size_t i = 0; i < n; i++)
        digests[i] = digest_found(c, &got, i);
    code = get_suspects(c, &c->source, n, &got);
    if (code != CLI_OK)
        return code;
    n = min_u64(n, count_answered(&got));
    for (size_t i = 0; i < n; i++) {
        struct line_record record = found(c, &got, i);

        copy_note_version(c, got.results[i].version.hlc);
        if (digest_found(c, &got, i) == digests[i])
            continue;
        code = write_record(c, &record, got.results[i].code != 0);
        if (code != CLI_OK)
            return code;
        c->n_mended++;
    }
    if (n == 0) /* requests of the watches fill the handle */
        sender_poll(&c->sender, COPY_POLL_MS);
    c->n_suspects -= n;
    memmove(c->suspects, c->suspects + n, c->n_suspects * sizeof(*c->suspects));
    return CLI_OK;
}

int key_sync_all(struct copy *c)
{
    int code;

    if (c->n_suspects > 1)
        drop_repeats(c);
    while ((code = wait_for_writes(c, 0)) == CLI_OK && c->n_suspects > 0 &&
           (code = key_sync_first(c)) == CLI_OK)
        ;
    return code;
}

int key_sync_suspect(struct copy *c, const struct line_record *record)
{
    struct copy_suspect *s = &c->suspects[c->n_suspects++];

    s->key_len = (uint16_t)record->key.len;
    s->sort_key_len = (uint16_t)record->sort_key.len;
    slice_put(slice_put(s->bytes, record->key), record->sort_key);
    return c->n_suspects == COPY_BATCH_KEYS ? key_sync_all(c) : CLI_OK;
}
