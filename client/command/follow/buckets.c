/* buckets: keeps a watch on each bucket, and collects its changes for the next block.
 *
 * A bucket is known by its name, id and feed. If any of them changes, or its watch fails, it is
 * logged as gone. Whatever has the name then is logged as new, with all its records. That one rule
 * covers drops, undrops, cutovers and a follower that was away for longer than the feed reaches.
 */
#include <stdlib.h>

#include "client/command/backup/bucket_backup.h"
#include "client/command/backup/compressor.h"
#include "client/command/follow/follower.h"
#include "client/command/schema/definition.h"
#include "client/command/schema/users.h"
#include "proto/base/number.h"
#include "proto/tls/secret_file.h"
#include "proto/version.h"

#define FEED_MS (24 * 3600 * 1000ull) /* a restart within this time needs no full backup */
#define REMEMBERED 8192u /* events of each watch. A repeat costs only space in the log */

struct followed {
    struct followed *next; /* in the order in which they appeared */
    struct follower *follower;
    uint64_t feed;
    json_t *definition;
    struct part part; /* name and id; counts and drops of the present block */
    struct buf lines;
    bool is_new, is_redefined, is_gone; /* since the last block */
    bool is_broken, is_feed_refused;
};

static void followed_free(struct followed *b)
{
    json_decref(b->definition);
    part_deinit(&b->part);
    buf_deinit(&b->lines);
    free(b);
}

void buckets_deinit(struct session *s)
{
    feed_loop_deinit(&s->feeds);
    while (s->buckets) {
        struct followed *b = s->buckets;

        s->buckets = b->next;
        followed_free(b);
    }
}

static void note_listing(struct session *s)
{
    s->is_listing = true;
    s->round_ends_listing = false;
}

static int failed(struct follower *f, const struct quoit_result *r)
{
    if (exit_of_code(r->code) == CLI_DENIED || r->code == -QUOIT_ERR_NO_MEMORY)
        return report_request(f->cli, "backup", r);
    f->trouble = text_shown(slice_str(r->text), CLI_REASON_BYTES);
    return FOLLOW_AGAIN;
}

/* ---- changes ------------------------------------------------------------------------------- */

static int take_event(void *ctx, const struct quoit_event *e)
{
    struct line_record record = line_record_of(&e->record, e->expires_ms, e->type);
    struct followed *b = ctx;
    struct session *s = &b->follower->session;
    bool is_delete = e->kind == QUOIT_EVENT_DEL;
    int r = follower_tick(b->follower);
    size_t n_before = b->lines.len;

    if (r != CLI_OK)
        return r;
    if (e->kind == QUOIT_EVENT_DROP) {
        note_listing(s);
        r = part_add_drop(&b->part, slice_of(e->start, e->start_len), slice_of(e->end, e->end_len),
                          e->by_first_part);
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

static int watch_failed(void *ctx, const struct quoit_result *why, bool is_final)
{
    struct followed *b = ctx;
    int code = b->is_broken ? FOLLOW_AGAIN : failed(b->follower, why);

    if (is_final) {
        b->is_broken = b->follower->session.is_stale = true;
        b->follower->session.round_ms = 0;
    }
    return code == FOLLOW_AGAIN ? CLI_OK : code;
}

const struct feed_sink buckets_sink = {take_event, watch_failed};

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
    entry =
        json_pack("{ss sI sb sO* sI sI sb so sI sI}", "name", p->bucket, "id",
                  (json_int_t)p->bucket_id, "new", b->is_new, "definition",
                  defines ? b->definition : NULL, "puts", (json_int_t)p->n_puts, "deletes",
                  (json_int_t)p->n_deletes, "types", p->has_types, "drops", part_drops_json(p),
                  "newest_ms", (json_int_t)p->newest_ms, "bytes", (json_int_t)(frames->len - at));
    p->bucket = NULL;
    part_deinit(p);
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
        feed_loop_close(&s->feeds, b);
        b->is_gone = true;
        note_listing(s);
    }
}

static int add(struct follower *f, const struct quoit_buckets *told, size_t i, json_t *definition)
{
    struct session *s = &f->session;
    struct quoit_watch_how how = {
        .size = sizeof(how), .initial = s->has_buckets, .n_remembered = REMEMBERED};
    struct followed *b = malloc(sizeof(*b)), **end = &s->buckets;
    struct quoit_result r;
    int code;

    if (!b)
        return follower_out_of_memory();
    *b = (struct followed){
        .follower = f,
        .feed = told->states[i]->feed,
        .definition = json_incref(definition),
        .part = {.bucket = strdup(told->buckets[i].name), .bucket_id = told->buckets[i].id},
        .is_new = how.initial,
        .is_redefined = true};
    code = b->part.bucket ? CLI_OK : follower_out_of_memory();
    if (code == CLI_OK && b->feed &&
        feed_loop_open(&s->feeds, f->cli->q, NULL, &how, told->states[i]->request_id, b, &r) < 0)
        code = failed(f, &r);
    if (code != CLI_OK) {
        followed_free(b);
        return code;
    }
    while (*end)
        end = &(*end)->next;
    *end = b;
    note_listing(s);
    f->wants_run |= !b->feed || told->buckets[i].kind == QUOIT_BUCKET_STRONG;
    return CLI_OK;
}

static int update(struct follower *f, const struct quoit_buckets *told, size_t i)
{
    json_auto_t *definition = NULL;
    struct followed *b;
    struct quoit_result r;
    int code;

    if (definition_fetch(f->cli->q, told, i, &definition, &r) < 0)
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
        note_listing(&f->session);
    b->is_redefined = true;
    json_decref(b->definition);
    b->definition = json_incref(definition);
    return CLI_OK;
}

/* Whoever has just created a bucket gets a round's time to choose its feed. */
static int turn_on_feed(struct follower *f, struct followed *b)
{
    struct quoit_bucket bucket = {.id = b->part.bucket_id, .name = b->part.bucket};
    struct quoit_result r;

    if (b->is_new)
        return FOLLOW_AGAIN;
    if (quoit_bucket_set_feed(f->cli->q, &bucket, FEED_MS, NULL, NULL, &r) == 0) {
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

/* The empty successor of a lost cluster must not become the latest state of the backup. */
static int check_cluster(struct follower *f)
{
    struct quoit_result r;
    struct text id;

    if (quoit_status(f->cli->q, false, NULL, &r) < 0)
        return r.code == -QUOIT_ERR_DENIED ? CLI_OK : failed(f, &r);
    id = text_hex(r.status->cluster_id, sizeof(r.status->cluster_id));
    if (*f->cluster.s && strcmp(id.s, f->cluster.s) != 0)
        return report_exit(CLI_SAFETY,
                           "backup: refused: %s holds the backup of another cluster. To continue "
                           "it with this one, first back up once without --follow.",
                           f->path);
    f->cluster = id;
    return CLI_OK;
}

/* Nodes give a user fewer keys without a word. */
static int check_permissions(struct follower *f, const struct quoit_bucket *bucket)
{
    int code = bucket_backup_check_permissions(&(struct backup){.cli = f->cli}, bucket, 1);

    return code == CLI_OK || code == CLI_DENIED ? code : FOLLOW_AGAIN;
}

int buckets_refresh(struct follower *f)
{
    const char *only = f->cli->opt.of[OPT_BUCKET];
    struct quoit_buckets told = {.size = sizeof(told)};
    struct session *s = &f->session;
    struct quoit_result r;
    int code;

    if (quoit_buckets(f->cli->q, QUOIT_BUCKET_LIST, NULL, &told, NULL, &r) < 0)
        return failed(f, &r);
    if (told.epoch == f->epoch && !s->is_stale)
        return CLI_OK;
    code = check_cluster(f);
    if (code == CLI_OK && told.epoch < f->epoch) {
        f->trouble = text_format("a node has an older ring than before; if the cluster was rolled "
                                 "back, restart this command with --full");
        return FOLLOW_AGAIN;
    }
    if (code != CLI_OK || (code = follower_tick(f)) != CLI_OK)
        return code;
    f->epoch = told.epoch;
    remove_gone(s, &told);
    for (size_t i = 0; i < told.n_buckets && code == CLI_OK; i++) {
        if (only && strcmp(only, told.buckets[i].name) != 0)
            continue;
        code = check_permissions(f, &told.buckets[i]);
        if (code == CLI_OK)
            code = update(f, &told, i);
    }
    if (code == CLI_OK)
        code = turn_on_feeds(f);
    if (code == CLI_OK && !only && !f->cli->opt.of[OPT_NO_USERS])
        code = check_users(f);
    s->is_stale = code != CLI_OK;
    s->has_buckets |= code == CLI_OK;
    return code;
}
