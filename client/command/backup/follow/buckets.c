/* buckets: keeps a watch on each bucket, and collects its changes for the next block.
 *
 * A bucket is known by its name, id and feed. If any of them changes, or its watch fails, it is
 * logged as gone. Whatever has the name then is logged as new, with all its records. That one rule
 * covers drops, undrops, cutovers and a follower that was away for longer than the feed reaches.
 */
#include <stdlib.h>

#include "client/command/backup/follow/follower.h"
#include "client/command/backup/recopy.h"
#include "client/command/shared/backups/bucket_backup.h"
#include "client/command/shared/backups/compressor.h"
#include "client/command/shared/schema/definition.h"
#include "client/command/shared/schema/users.h"
#include "client/library/watch_start.h"
#include "proto/base/number.h"
#include "proto/level.h"
#include "proto/tls/secret_file.h"
#include "proto/version.h"

#define FEED_MS (24 * 3600 * 1000ull) /* a restart within this time needs no full backup */
#define REMEMBERED 8192u  /* events of each watch. A repeat costs only space in the log */
#define TURN_EVENTS 1024u /* of each watch */

static void followed_free(struct followed *b)
{
    feed_loop_deinit(&b->watch);
    json_decref(b->due);
    json_decref(b->got);
    json_decref(b->definition);
    manifest_part_deinit(&b->part);
    buf_deinit(&b->lines);
    free(b);
}

void buckets_deinit(struct session *s)
{
    whole_break(s);
    while (s->buckets) {
        struct followed *b = s->buckets;

        s->buckets = b->next;
        followed_free(b);
    }
}

/* The log lacks some of its keys until it has caught up with a later round. */
static void note_listing(struct followed *b)
{
    b->round_ms = b->caught_up_ms = 0;
}

bool buckets_is_behind(const struct followed *b)
{
    const struct session *s = &b->follower->session;

    return b->caught_up_ms + LOG_LAG_MS < s->block_ms || b->caught_up_ms < s->base.round_ms;
}

static int failed(struct follower *f, const struct quoit_result *r)
{
    if (exit_of_code(r->code) == CLI_DENIED || r->code == -QUOIT_ERR_NO_MEMORY)
        return report_request(f->cli, "backup", r);
    f->trouble = text_shown(slice_str(r->text), CLI_REASON_BYTES);
    return FOLLOW_AGAIN;
}

/* ---- changes ------------------------------------------------------------------------------- */

int buckets_add_event(struct followed *b, const struct quoit_event *e)
{
    struct line_record record = line_record_of(&e->record, e->expires_ms, e->type);
    struct session *s = &b->follower->session;
    bool is_delete = e->kind == QUOIT_EVENT_DEL;
    int r = follower_tick(b->follower);
    size_t n_before = b->lines.len;

    if (r != CLI_OK)
        return r;
    if (e->kind == QUOIT_EVENT_DROP) {
        note_listing(b);
        r = manifest_part_add_drop(&b->part, slice_of(e->start, e->start_len),
                                   slice_of(e->end, e->end_len), e->by_first_part);
    } else {
        *(is_delete ? &b->part.n_deletes : &b->part.n_puts) += 1;
        b->part.has_types |= e->type != QUOIT_TYPE_STRING;
        b->part.newest_ms = max_u64(b->part.newest_ms, version_wall_ms(e->record.version.hlc));
        r = (is_delete ? line_write_json_delete : line_write_json)(&record, &b->lines);
    }
    s->n_line_bytes += b->lines.len - n_before;
    b->follower->n_changes++;
    return r < 0 ? follower_out_of_memory() : CLI_OK;
}

static int take_event(void *ctx, const struct quoit_event *e)
{
    return whole_take(ctx, e);
}

static int watch_failed(void *ctx, const struct quoit_result *why, bool is_final)
{
    struct followed *b = ctx;
    int code = b->is_broken ? FOLLOW_AGAIN : failed(b->follower, why);

    if (is_final)
        b->is_broken = b->follower->session.is_stale = true;
    if (why->code == -QUOIT_ERR_TOO_OLD) /* perhaps a rollback, after which the ring is older */
        b->follower->epoch = 0;
    return code == FOLLOW_AGAIN ? CLI_OK : code;
}

static int take_from(struct followed *b, size_t *n_taken)
{
    static const struct feed_sink sink = {take_event, watch_failed};
    size_t n = 0;
    int code = feed_loop_take(&b->watch, &sink, TURN_EVENTS, &n);

    b->is_polled = true;
    *n_taken += n;
    if (code != CLI_OK || !b->round_ms || !feed_loop_is_ready(&b->watch))
        return code;
    code = whole_note_ready(b);
    if (code == CLI_OK)
        b->caught_up_ms = b->round_ms;
    b->round_ms = 0;
    return code == FOLLOW_AGAIN ? CLI_OK : code;
}

int buckets_take(struct session *s, size_t *ret_n)
{
    int code = CLI_OK;

    *ret_n = 0;
    s->is_in_round = false;
    for (struct followed *b = s->buckets; b && code == CLI_OK; b = b->next) {
        if (b->watch.n == 0 || b->is_broken || (b->is_strong && s->whole.is_resting))
            continue;
        code = take_from(b, ret_n);
        s->is_in_round |= b->round_ms != 0;
    }
    return code;
}

/* The first run is as long as the cluster is busy, and no point can be made before its end. */
static bool may_lag(const struct followed *b)
{
    return !runs_has_ended(&b->follower->session) && b->caught_up_ms &&
           json_object_size(b->due) + json_object_size(b->got) == 0;
}

void buckets_sync(struct session *s, uint64_t round_ms)
{
    for (struct followed *b = s->buckets; b; b = b->next) {
        if (b->is_feed_refused)
            b->caught_up_ms = round_ms;
        if (b->watch.n == 0 || b->round_ms || may_lag(b))
            continue;
        feed_loop_sync(&b->watch);
        b->round_ms = round_ms;
        b->n_syncs++;
    }
}

/* With neither a token nor `initial`, it begins now. */
static int open_watch(struct followed *b, const char *token, bool initial)
{
    struct quoit_watch_how how = {.size = sizeof(how),
                                  .token = token,
                                  .initial = initial,
                                  .n_remembered = REMEMBERED,
                                  .lazy = 1};
    struct feed_loop opened = {0};
    struct quoit_result r;

    if (feed_loop_open(&opened, b->follower->cli->q, NULL, &how, b->request_id, b, &r) < 0) {
        feed_loop_deinit(&opened);
        return failed(b->follower, &r);
    }
    feed_loop_deinit(&b->watch);
    b->watch = opened;
    b->is_polled = false;
    b->round_ms = 0;
    return CLI_OK;
}

/* A watch that has read nothing yet either lists all keys, or is followed by the first run. */
int buckets_reopen(struct followed *b)
{
    const char *token;

    if (!b->is_polled)
        return CLI_OK;
    token = quoit_watch_token(b->watch.sources[0].watch);
    return token ? open_watch(b, token, false) : follower_out_of_memory();
}

/* Unlike FIELDS, json_pack leaves out no member without memory. */
static bool pack(struct followed *b, bool defines, json_t *entries, struct buf *frames)
{
    struct part *p = &b->part, next = {.bucket = p->bucket, .bucket_id = p->bucket_id};
    size_t at = frames->len;
    json_t *entry;

    if (b->is_gone)
        return json_array_append_new(entries, json_pack("{ss sb}", "name", p->bucket, "gone", 1)) ==
               0;
    if (!defines && b->lines.len == 0 && p->n_drops == 0)
        return true;
    if (b->lines.len > 0 && compressor_pack(buf_slice(&b->lines), frames) < 0)
        return false;
    entry = json_pack("{ss sI sb sO* sI sI sb so sI sI}", "name", p->bucket, "id",
                      (json_int_t)p->bucket_id, "new", b->is_new, "definition",
                      defines ? b->definition : NULL, "puts", (json_int_t)p->n_puts, "deletes",
                      (json_int_t)p->n_deletes, "types", p->has_types, "drops",
                      manifest_part_drops_json(p), "newest_ms", (json_int_t)p->newest_ms, "bytes",
                      (json_int_t)(frames->len - at));
    p->bucket = NULL;
    manifest_part_deinit(p);
    *p = next;
    buf_deinit(&b->lines);
    b->is_new = b->is_redefined = false;
    return json_array_append_new(entries, entry) == 0;
}

bool buckets_pack(struct session *s, bool names_all, json_t *entries, struct buf *frames)
{
    s->n_line_bytes = 0;
    for (struct followed **link = &s->buckets, *b; (b = *link);) {
        if (!pack(b, names_all || b->is_redefined, entries, frames))
            return false;
        if (b->is_gone) {
            *link = b->next;
            followed_free(b);
        } else {
            link = &b->next;
        }
    }
    return true;
}

/* ---- the list of buckets ------------------------------------------------------------------- */

static bool is_bucket(const struct followed *b, const struct quoit_buckets *told, size_t i)
{
    return !b->is_gone && !b->is_broken && b->part.bucket_id == told->buckets[i].id &&
           b->feed == told->states[i]->feed && !strcmp(b->part.bucket, told->buckets[i].name);
}

static void remove_gone(struct session *s, const struct quoit_buckets *told)
{
    for (struct followed *b = s->buckets; b; b = b->next) {
        size_t i = 0;

        while (i < told->n_buckets && !is_bucket(b, told, i))
            i++;
        if (i < told->n_buckets)
            continue;
        feed_loop_deinit(&b->watch);
        s->is_changing = b->is_gone = true;
        s->whole.is_resting &= !b->is_strong;
    }
}

/* The watch of an earlier bucket, if both buckets are on the shared ring. */
static const struct quoit_watch *watch_beside(const struct followed *b)
{
    for (const struct followed *other = b->follower->session.buckets; other; other = other->next) {
        if (other->watch.n > 0 && quoit_bucket_scheme(b->part.bucket_id) == QUOIT_SCHEME_SHARED &&
            quoit_bucket_scheme(other->part.bucket_id) == QUOIT_SCHEME_SHARED)
            return other->watch.sources[0].watch;
    }
    return NULL;
}

/* A new bucket is listed. The first run reads the others. */
static int begin_watch(struct followed *b)
{
    const struct quoit_watch *other = b->is_new ? NULL : watch_beside(b);
    int code = open_watch(b, NULL, b->is_new || other);

    if (code == CLI_OK && other)
        watch_begin_beside(b->watch.sources[0].watch, other);
    return code;
}

static int add(struct follower *f, const struct quoit_buckets *told, size_t i, json_t *definition)
{
    struct session *s = &f->session;
    struct followed *b = malloc(sizeof(*b)), **end = &s->buckets;
    int code;

    if (!b)
        return follower_out_of_memory();
    *b = (struct followed){
        .follower = f,
        .feed = told->states[i]->feed,
        .request_id = told->states[i]->request_id,
        .definition = json_incref(definition),
        .part = {.bucket = strdup(told->buckets[i].name), .bucket_id = told->buckets[i].id},
        .is_new = s->has_buckets,
        .is_redefined = true,
        .is_strong = told->buckets[i].kind == QUOIT_BUCKET_STRONG,
        .due = json_object(),
        .got = json_object()};
    code = b->part.bucket && b->due && b->got ? CLI_OK : follower_out_of_memory();
    if (code == CLI_OK && b->feed)
        code = begin_watch(b);
    if (code != CLI_OK) {
        followed_free(b);
        return code;
    }
    while (*end)
        end = &(*end)->next;
    *end = b;
    f->wants_run |= !b->feed;
    return CLI_OK;
}

/* `known`: its definition, or NULL if that is still to be fetched. */
static int update(struct follower *f, const struct quoit_buckets *told, size_t i, json_t *known)
{
    json_auto_t *definition = json_incref(known);
    struct followed *b;
    struct quoit_result r;
    int code;

    if (!known && definition_fetch(f->cli->q, told, i, &definition, &r) < 0)
        return failed(f, &r);
    code = follower_tick(f);
    if (code != CLI_OK)
        return code;
    for (b = f->session.buckets; b && !is_bucket(b, told, i);)
        b = b->next;
    if (!b)
        return add(f, told, i, definition);
    if (json_equal(definition, b->definition))
        return CLI_OK;
    /* A period that has lost its archive mark must not count before all its records are read. */
    if (told->policies[i] && told->policies[i]->every)
        note_listing(b);
    f->session.whole.is_resting &= !b->is_strong;
    b->is_redefined = true;
    json_decref(b->definition);
    b->definition = json_incref(definition);
    return CLI_OK;
}

/* Whoever has just created a bucket gets a round's time to choose its feed. All feeds keep their
 * tombstones for the cluster's longest retention, which a mirror's own bucket must not set. */
static int turn_on_feed(struct follower *f, struct followed *b)
{
    struct quoit_bucket bucket = {.id = b->part.bucket_id, .name = b->part.bucket};
    uint64_t feed_ms = strcmp(bucket.name, MIRROR_OWN_BUCKET) != 0 ? FEED_MS : LIMIT_FEED_MS_MIN;
    struct quoit_result r;

    if (b->is_new)
        return FOLLOW_AGAIN;
    if (quoit_bucket_set_feed(f->cli->q, &bucket, feed_ms, NULL, NULL, &r) == 0) {
        follower_say(f, text_format("Turned on the change feed of %s.", bucket.name));
        return FOLLOW_AGAIN;
    }
    if (r.code == -QUOIT_ERR_LEVEL_LOW || r.code == -QUOIT_ERR_UNSUPPORTED)
        return report_request(f->cli, "backup --follow", &r);
    if (r.code != -QUOIT_ERR_DENIED)
        return failed(f, &r);
    b->is_feed_refused = true;
    progress_clear(&f->progress);
    report("backup: warning: the bucket %s has no change feed, so it has no restore points, and "
           "each run reads it in full. An administrator can type: quoit admin bucket set %s --feed "
           "1d",
           bucket.name, bucket.name);
    return CLI_OK;
}

static int turn_on_feeds(struct follower *f)
{
    int outcome = CLI_OK;

    for (struct followed *b = f->session.buckets; b && outcome <= CLI_OK; b = b->next) {
        int code = b->feed || b->is_gone || b->is_feed_refused ? CLI_OK : turn_on_feed(f, b);

        outcome = code == CLI_OK ? outcome : code;
    }
    return outcome;
}

/* Users are stored only in runs. */
static int check_users(struct follower *f)
{
    struct users_text users = {0};
    struct quoit_result r;
    int code = users_fetch(f->cli->q, &users, &r) < 0 ? failed(f, &r) : CLI_OK;
    struct checksum sum = checksum_of(buf_slice(&users.bytes));

    secret_file_forget(&users.bytes);
    if (code == CLI_OK && !checksum_equal(&sum, &f->users)) {
        f->users = sum;
        f->wants_run = true;
    }
    return code;
}

/* What a new ring may change about whole points. */
static void check_whole(struct whole *w, const struct quoit_buckets *told, const char *only,
                        const struct quoit_status *status)
{
    w->can_confirm = status->level >= LEVEL_QUIET_POINTS;
    w->refusal.s[0] = '\0';
    for (const struct quoit_bucket *b = told->buckets; b < told->buckets + told->n_buckets; b++) {
        if ((!only || !strcmp(only, b->name)) && recopy_is_mirrored(status, b))
            w->refusal = text_format(RECOPY_STANDBY);
    }
}

/* The empty successor of a lost cluster must not become the latest state of the backup. */
static int check_cluster(struct follower *f, const struct quoit_buckets *told)
{
    struct quoit_result r;
    struct text id;

    f->level = 0;
    if (quoit_status(f->cli->q, false, NULL, &r) < 0)
        return r.code == -QUOIT_ERR_DENIED ? CLI_OK : failed(f, &r);
    id = text_hex(r.status->cluster_id, sizeof(r.status->cluster_id));
    if (*f->cluster.s && strcmp(id.s, f->cluster.s) != 0)
        return report_exit(CLI_SAFETY,
                           "backup: refused: %s holds the backup of another cluster. To continue "
                           "it with this one, first back up once without --follow.",
                           f->path);
    f->cluster = id;
    f->level = r.status->level;
    check_whole(&f->session.whole, told, f->cli->opt.of[OPT_BUCKET], r.status);
    return r.status->epoch < told->epoch ? FOLLOW_AGAIN : CLI_OK;
}

/* Nodes give a user fewer keys without a word. */
static int check_permissions(struct follower *f, const struct quoit_bucket *buckets, size_t n)
{
    int code = bucket_backup_check_permissions(&(struct backup){.cli = f->cli}, buckets, n);

    return code == CLI_OK || code == CLI_DENIED ? code : FOLLOW_AGAIN;
}

/* A move brings a new ring for each partition, so a round must not ask about each bucket. */
static int update_all(struct follower *f, const struct quoit_buckets *told)
{
    json_auto_t *definitions = json_array();
    struct quoit_result r;
    int code = check_permissions(f, told->buckets, told->n_buckets);

    if (code == CLI_OK && f->level >= LEVEL_FENCES &&
        definition_fetch_all(f->cli->q, told, definitions, &r) < 0)
        return failed(f, &r);
    for (size_t i = 0; i < told->n_buckets && code == CLI_OK; i++)
        code = update(f, told, i, json_array_get(definitions, i));
    return code;
}

static int follow_ring(struct follower *f, const struct quoit_buckets *told)
{
    const char *only = f->cli->opt.of[OPT_BUCKET];
    struct session *s = &f->session;
    int code = check_cluster(f, told);

    if (code == CLI_OK && told->epoch < f->epoch) {
        f->trouble = text_format("a node has an older ring than before; if the cluster was rolled "
                                 "back, restart this command with --full");
        return FOLLOW_AGAIN;
    }
    if (code != CLI_OK || (code = follower_tick(f)) != CLI_OK)
        return code;
    f->epoch = told->epoch;
    s->is_stale = true;
    remove_gone(s, told);
    code = only ? CLI_OK : update_all(f, told);
    for (size_t i = 0; only && i < told->n_buckets && code == CLI_OK; i++) {
        if (strcmp(only, told->buckets[i].name) != 0)
            continue;
        code = check_permissions(f, &told->buckets[i], 1);
        if (code == CLI_OK)
            code = update(f, told, i, NULL);
    }
    if (code == CLI_OK && !only && !f->cli->opt.of[OPT_NO_USERS])
        code = check_users(f);
    if (code != CLI_OK)
        return code;
    s->is_changing = false;
    code = turn_on_feeds(f);
    s->is_stale = code != CLI_OK;
    s->has_buckets |= code == CLI_OK;
    return code == FOLLOW_AGAIN && s->has_buckets ? CLI_OK : code;
}

int buckets_refresh(struct follower *f)
{
    struct quoit_buckets told = {.size = sizeof(told)};
    struct session *s = &f->session;
    bool has_fetched = s->whole.has_fetched;
    struct quoit_result r;
    int code = CLI_OK;

    if (has_fetched) /* those transactions may also have written to a new bucket (P5) */
        bucket_backup_await_ring(f->cli);
    if (quoit_buckets(f->cli->q, QUOIT_BUCKET_LIST, NULL, &told, NULL, &r) < 0)
        return failed(f, &r);
    if (told.epoch != f->epoch || s->is_stale)
        code = follow_ring(f, &told);
    if (code == CLI_OK && has_fetched)
        s->whole.has_fetched = false;
    return code;
}
