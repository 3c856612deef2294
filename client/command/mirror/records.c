/* records: carries a bucket's records to the target: by its change feed, and by comparison where
 * the feed is not enough.
 *
 * The events of a single watch are written as they come. Several watches have no common order, so
 * with one for each replica only their keys are used, and key_sync reads the values again.
 */
#include <poll.h>
#include <stdlib.h>

#include "client/command/mirror/mirror.h"
#include "client/command/shared/schema/members.h"
#include "client/library/watch_history.h"
#include "proto/base/number.h"

#define REMEMBERED 8192u /* events of each watch. A repeat costs only a write */

/* ---- dirty ranges -------------------------------------------------------------------------- */

static void unlink_range(struct dirty_range **link)
{
    struct dirty_range *d = *link;

    *link = d->next;
    key_range_deinit(&d->keys);
    free(d);
}

int records_mark_dirty(struct mirrored *b, struct order_span span)
{
    uint8_t end[ORDER_KEY_BYTES + 1];
    struct dirty_range *d;

    /* The prefix "a" is below "a-1", but its key "a:x" is not. */
    for (size_t n = 0; b->wanted.scheme == QUOIT_SCHEME_LIST && n < span.high.len; n++) {
        struct slice part = slice_of(span.high.data, n);

        if (span.high.data[n] <= ORDER_PART_END && slice_compare(part, span.low) >= 0) {
            *slice_put(end, part) = ORDER_PART_END + 1;
            span.high = slice_of(end, n + 1);
        }
    }
    if (span.high.len > LIMIT_KEY_BYTES)
        span.high.len = 0;
    span = order_span_common(span, key_range_span(&b->mirror->keys));
    if (order_span_is_empty(span))
        return CLI_OK;
    for (d = b->dirty; d; d = d->next) {
        struct order_span known = key_range_span(&d->keys);

        d->is_mended &= !key_range_covers(span, known);
        if (!d->is_mended && key_range_covers(known, span))
            return CLI_OK;
    }
    if (!(d = calloc(1, sizeof(*d))))
        return mirror_out_of_memory();
    d->next = b->dirty;
    b->dirty = d;
    return key_range_init(&d->keys, slice_str(""), span) ? CLI_OK : mirror_out_of_memory();
}

bool records_need_mending(const struct mirrored *b)
{
    for (const struct dirty_range *d = b->dirty; d; d = d->next)
        if (!d->is_mended || b->mirror->follows_replicas)
            return true;
    return b == b->mirror->compared;
}

/* ---- writing ------------------------------------------------------------------------------- */

/* Keys that the target has closed were dropped, or have only just been opened. An archived
 * period keeps its records until it is dropped as a whole. */
static int write_record(void *mirrored, const struct line_record *record, bool is_deleted)
{
    struct mirrored *b = mirrored;
    struct mirror *m = b->mirror;

    if (definition_closes(&b->there, record->key) ||
        (definition_is_archived(&b->wanted, record->key) &&
         definition_closes(&b->wanted, record->key))) {
        uint8_t end[LIMIT_KEY_BYTES + 1];
        struct slice part = order_first_part(b->target, record->key);
        struct order_span span = {part, slice_of(end, part.len + 1)};

        *slice_put(end, part) = 1;
        if (b->there.scheme != QUOIT_SCHEME_LIST)
            span = definition_span(&b->there, definition_interval_at(&b->there, record->key));
        return records_mark_dirty(b, span);
    }
    if (m->is_full && !is_deleted)
        return CLI_OK;
    m->n_changes++;
    m->sender.bucket = b->sync.target.bucket;
    if (is_deleted)
        sender_del(&m->sender, 0, record);
    else
        sender_add(&m->sender, 0, record, slice_of(NULL, 0));
    return CLI_OK;
}

static int check(void *mirrored)
{
    return mirror_check(((struct mirrored *)mirrored)->mirror);
}

static int failed(void *mirrored, const struct quoit *q, int code, const char *text)
{
    struct mirrored *b = mirrored;

    return mirror_failed(b->mirror, q, b->name, code, text);
}

static void note_version(void *mirrored, uint64_t hlc)
{
    struct mirrored *b = mirrored;

    if (b->wanted.kind == QUOIT_BUCKET_STRONG)
        b->mirror->newest_hlc = max_u64(b->mirror->newest_hlc, hlc);
}

/* The batch of suspects stays full after a failure. */
static int make_room(struct mirrored *b)
{
    return b->sync.n_suspects == COPY_BATCH_KEYS ? key_sync_all(&b->sync) : mirror_check(b->mirror);
}

/* The trouble of others does not end the comparison. */
static int resume_comparison(struct mirror *m, int code)
{
    if (code > CLI_OK)
        return code;
    return m->compared && !m->compared->is_held ? make_room(m->compared) : MIRROR_AGAIN;
}

/* Watches that nobody reads can become too old, and then need another comparison. Only a drain,
 * which has a deadline, leaves them alone. */
static int meanwhile(void *mirrored)
{
    struct mirror *m = ((struct mirrored *)mirrored)->mirror;
    int code;

    if (m->deadline_ms)
        return mirror_check(m);
    code = resume_comparison(m, records_pump(m, 0));
    while (code == CLI_OK && clock_ms() >= m->serve_ms) {
        m->serve_ms = UINT64_MAX;
        code = resume_comparison(m, mirror_serve(m));
        m->serve_ms = min_u64(m->serve_ms, clock_ms() + MIRROR_ROUND_MS);
    }
    return code;
}

const struct key_sync_hooks records_hooks = {.check = check,
                                             .failed = failed,
                                             .note_version = note_version,
                                             .meanwhile = meanwhile,
                                             .write = write_record};

/* True if another replica has reported this version. */
static bool is_repeat(struct mirrored *b, struct line_record key, struct quoit_version version)
{
    uint64_t digest, *slot;

    key.value = slice_of(&version, sizeof(version));
    digest = key_sync_digest(&key) + b->target + b->opened_ms;
    slot = &b->mirror->recent[digest % MIRROR_RECENT];
    if (*slot == digest && version.hlc)
        return true;
    *slot = digest;
    return false;
}

/* A failure must not lose the event. */
static int take_event(void *mirrored, const struct quoit_event *e)
{
    struct line_record record = line_record_of(&e->record, e->expires_ms, e->type);
    struct mirrored *b = mirrored;
    int code;

    if (e->kind == QUOIT_EVENT_DROP) {
        b->mirror->source_epoch = b->mirror->serve_ms = 0;
        return records_mark_dirty(
            b, (struct order_span){slice_of(e->start, e->start_len), slice_of(e->end, e->end_len)});
    }
    if ((code = tokens_renew_history(b)) != CLI_OK) /* then a new run replays the event */
        return code;
    note_version(b, e->record.version.hlc);
    if (b->mirror->follows_replicas)
        return is_repeat(b, record, e->record.version) ? CLI_OK
                                                       : key_sync_suspect(&b->sync, &record);
    code = write_record(b, &record, e->kind == QUOIT_EVENT_DEL);
    return code == CLI_OK ? check(b) : code;
}

static int watch_failed(void *mirrored, const struct quoit_result *why, bool is_final)
{
    struct mirrored *b = mirrored;
    int code = mirror_judge(b->mirror, b->sync.source.q, b->name, why);

    b->is_broken |= is_final;
    if (is_final)
        b->mirror->source_epoch = b->round_ns = 0;
    return code == MIRROR_AGAIN && (is_final || b->mirror->is_service) ? CLI_OK : code;
}

int records_pump(struct mirror *m, int wait_ms)
{
    static const struct feed_sink sink = {take_event, watch_failed};
    struct pollfd fds[] = {{quoit_fd(m->cli->q), POLLIN, 0}, {quoit_fd(m->to.q), POLLIN, 0}};
    int code = mirror_check(m);

    for (struct mirrored *b = m->buckets; b && code == CLI_OK; b = b->next) {
        size_t n = 0;

        code = make_room(b);
        if (code == CLI_OK && !b->is_held && !b->is_broken)
            code = feed_loop_take(&b->feeds, &sink, COPY_BATCH_KEYS, &n);
        b->has_events |= n > 0;
        wait_ms = n > 0 ? 0 : wait_ms;
    }
    quoit_poll(m->cli->q, 0);
    sender_poll(&m->sender, 0);
    if (wait_ms > 0 && quoit_wait_ms(m->to.q) != 0)
        poll(fds, 2, wait_ms);
    return code;
}

struct reading {
    struct mirrored *bucket;
    struct copy_suspect *key;
    bool is_done;
};

/* The key stays a suspect unless it was passed on. */
static void on_read(struct quoit *q, const struct quoit_result *r, void *reading)
{
    struct reading *g = reading;
    struct quoit_expiry expiry = {.size = sizeof(expiry)};
    struct quoit_types types = {.size = sizeof(types)};
    struct line_record record = {slice_of(g->key->bytes, g->key->key_len),
                                 slice_of(g->key->bytes + g->key->key_len, g->key->sort_key_len),
                                 slice_of(r->value, r->value_len)};

    g->bucket->mirror->n_pending--;
    if (r->code < 0 || quoit_expiry(q, &expiry) < 0 || quoit_types(q, &types) < 0)
        return;
    record.expires_ms = expiry.expires_ms;
    record.type = (enum value_type)types.type;
    g->is_done = key_sync_write(&g->bucket->sync, &record, r->code != 0) == CLI_OK;
}

/* Syncs the suspects of all buckets in one round trip, where key_sync takes one for each. Two reads
 * of a key may end out of order, but if they differ, another event is still to come. */
static int sync_at_once(struct mirror *m)
{
    struct reading readings[MIRROR_IN_FLIGHT];
    size_t n = 0;
    int code;

    for (struct mirrored *b = m->buckets; b; b = b->next) {
        for (size_t i = 0; i < b->sync.n_suspects && n < MIRROR_IN_FLIGHT; i++, n++) {
            struct copy_suspect *key = &b->sync.suspects[i];
            struct quoit_options options = {.level = b->sync.source.level,
                                            .timeout_ms = MIRROR_ROUND_MS,
                                            .flags = QUOIT_ANY_TYPE,
                                            .bucket = b->sync.source.bucket,
                                            .sort_key = key->bytes + key->key_len,
                                            .sort_key_len = key->sort_key_len};

            readings[n] = (struct reading){b, key, false};
            m->n_pending += quoit_get_async(m->cli->q, key->bytes, key->key_len, &options, on_read,
                                            &readings[n]) == 0;
        }
    }
    code = mirror_await(m, m->cli->q);
    while (n-- > 0) {
        struct key_sync *s = &readings[n].bucket->sync;

        if (readings[n].is_done)
            *readings[n].key = s->suspects[--s->n_suspects];
    }
    return code;
}

int records_flush(struct mirror *m)
{
    int code = m->follows_replicas ? sync_at_once(m) : CLI_OK;

    for (struct mirrored *b = m->buckets; b && code == CLI_OK; b = b->next)
        code = key_sync_all(&b->sync);
    while (code == CLI_OK && (code = mirror_check(m)) == CLI_OK && m->sender.n_under_way > 0)
        sender_poll(&m->sender, COPY_POLL_MS);
    return code;
}

/* ---- starting, and mending ----------------------------------------------------------------- */

int records_exist(struct mirror *m, uint32_t target_bucket, enum quoit_level level, bool *ret)
{
    struct quoit_options options = {.level = level, .bucket = target_bucket};
    int r = QUOIT_END;

    for (int i = 0; i < 1 + m->has_bare_key && r > 0; i++) {
        struct quoit_query query = key_range_query(i ? &m->bare_key : &m->keys, true);
        struct quoit_record record;
        struct quoit_iter *it = NULL;

        r = quoit_iter_new(m->to.q, &query, &options, &it);
        r = r < 0 ? r : quoit_iter_next(it, &record);
        quoit_iter_free(it);
    }
    *ret = r == 0;
    return r < 0 ? mirror_failed(m, m->to.q, "", r, "") : CLI_OK;
}

void records_close(struct mirrored *b)
{
    if (b->mirror->compared == b)
        b->mirror->compared = NULL;
    feed_loop_deinit(&b->feeds);
    free(b->resume);
    b->resume = NULL;
    while (b->dirty)
        unlink_range(&b->dirty);
    b->round_ns = b->sync.n_suspects = 0;
    b->sync.is_blind = true;
    b->is_broken = b->has_events = b->has_caught_up = b->is_noted = false;
}

/* An earlier run's unacknowledged write may be on a single replica, where only `all` finds it. */
static int choose_level(struct mirrored *b)
{
    struct quoit_result r;

    if (quoit_status(b->sync.target.q, false, NULL, &r) == 0)
        b->sync.target.level = members_absent(r.status) ? QUOIT_QUORUM : QUOIT_ALL;
    return mirror_judge(b->mirror, b->sync.target.q, "", &r);
}

static int open_watches(struct mirrored *b)
{
    struct mirror *m = b->mirror;
    struct quoit_query query = key_range_query(&m->keys, m->follows_replicas);
    struct quoit_watch_how how = {.size = sizeof(how),
                                  .token = b->resume ? b->resume : b->token,
                                  .n_remembered = REMEMBERED,
                                  .lazy = 1};
    struct quoit_result r = {0};
    bool compares = !how.token && !b->is_empty;
    int code = compares ? choose_level(b) : CLI_OK;

    if (code == CLI_OK && compares && b->sync.target.level == QUOIT_ALL)
        code = records_exist(m, b->sync.target.bucket, QUOIT_ALL, &compares);
    if (code != CLI_OK)
        return code;
    how.initial = !how.token && !compares;
    while (how.initial && b->dirty) /* the target is empty, and gets every record */
        unlink_range(&b->dirty);
    b->opened_ms = clock_ms();
    b->is_empty = false;
    while (r.code == 0 && b->feeds.n < b->n_watches) {
        how.replica = m->follows_replicas ? (uint32_t)b->feeds.n + 1 : 0;
        feed_loop_open(&b->feeds, m->cli->q, &query, &how, b->state.request_id, b, &r);
    }
    if (r.code < 0) {
        records_close(b);
        return watch_failed(b, &r,
                            r.code == -QUOIT_ERR_TOO_OLD || r.code == -QUOIT_ERR_BAD_REQUEST);
    }
    b->history = watch_history_id(b->feeds.sources[0].watch);
    if (!how.token)
        mirror_say(m, text_format(compares ? "Comparing %s, which has no valid resume token."
                                           : "Copying %s.",
                                  b->name));
    return compares ? records_mark_dirty(b, (struct order_span){0}) : CLI_OK;
}

static int compare(struct mirrored *b, const struct key_range *keys)
{
    bool were_equal;
    int code = meanwhile(b);

    return code == CLI_OK ? key_sync_compare(&b->sync, keys, &were_equal) : code;
}

/* Ranges that become dirty meanwhile go to the front, and wait for the next call. */
static int mend(struct mirrored *b)
{
    const struct mirror *m = b->mirror;
    int code = choose_level(b);
    bool is_final = b->sync.target.level == QUOIT_ALL;

    for (struct dirty_range *d = b->dirty; d && code == CLI_OK; d = d->next) {
        if (d->is_mended && !is_final)
            continue;
        d->is_mended = true;
        code = tokens_forget(b);
        if (code == CLI_OK)
            code = compare(b, &d->keys);
        if (!m->compared) /* b and d may be gone */
            return code;
        d->is_mended &= code == CLI_OK;
    }
    for (struct dirty_range **link = &b->dirty; *link && is_final && code == CLI_OK;) {
        if ((*link)->is_mended)
            unlink_range(link);
        else
            link = &(*link)->next;
    }
    if (code == CLI_OK && b->mirror->has_bare_key) /* no watch of the prefix reports it */
        code = compare(b, &b->mirror->bare_key);
    if (code == CLI_OK && !is_final && b->dirty && b->mirror->follows_replicas)
        return failed(b, b->sync.target.q, -QUOIT_ERR_NO_QUORUM,
                      "it must be compared, which needs all nodes");
    return code;
}

int records_prepare(struct mirrored *b)
{
    int code;

    if (!b->target || !(b->token_version.hlc || b->mirror->is_full) || !b->state.feed || b->is_held)
        return CLI_OK;
    code = b->is_broken ? tokens_forget(b) : CLI_OK;
    if (code == CLI_OK && (b->is_broken || (b->feeds.n > 0 && b->feeds.n < b->n_watches)))
        records_close(b);
    if (code == CLI_OK && b->feeds.n == 0)
        code = open_watches(b);
    return code;
}

int records_mend(struct mirror *m)
{
    int code = CLI_OK;

    m->is_mending = true;
    m->serve_ms = clock_ms() + MIRROR_ROUND_MS;
    for (struct mirrored *b = m->buckets; b && code <= CLI_OK && !m->must_restart; b = b->next) {
        if (b->feeds.n == 0 || b->is_held || !(b->dirty || m->has_bare_key))
            continue;
        m->compared = b;
        b->sync.is_blind = false;
        code = mirror_worse(code, mend(b));
        if (!m->compared)
            break;
        b->sync.is_blind = true;
    }
    m->compared = NULL;
    m->is_mending = false;
    return code;
}
