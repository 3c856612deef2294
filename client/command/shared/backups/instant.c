/* instant: see instant.h.
 *
 * Replaying changes that the base already has does no harm. A run becomes a base only after the
 * follower has caught up with its end, so a key's last change in the log is as new as the run's.
 */
#include "client/command/shared/backups/instant.h"

#include <inttypes.h>
#include <stdlib.h>

#include "client/command/shared/backups/log_reader.h"
#include "client/command/shared/schema/json_members.h"
#include "proto/base/limits.h"
#include "proto/base/number.h"

/* Runs in a row that failed to hold whole transactions. An older barrier would cost more writes
 * than whole transactions are worth. */
#define TORN_RUNS_MAX 12u

/* The log up to one restore point. */
struct cut {
    struct manifest run; /* has a part for each bucket of the log. First: read_lines casts it */
    struct {
        uint64_t reset; /* the block from which the log alone holds the bucket; 0: none */
        bool is_strong, has_feed;
    } of[LIMIT_BUCKETS_MAX]; /* by the index of the part */
    const struct log *log;
    const struct manifest *base; /* NULL: there is no such point */
    size_t base_index;           /* in the catalog */
    size_t from, folder;         /* the first folder to replay; that of the restore point */
    uint64_t at_ms;
    json_t *point;   /* its header */
    json_t *pending; /* headers since the last restore point */
};

struct instant_log {
    struct log log;
    struct cut plain, whole;
};

static void cut_deinit(struct cut *l)
{
    manifest_deinit(&l->run);
    json_decref(l->point);
    json_decref(l->pending);
    *l = (struct cut){.log = l->log};
}

void instant_deinit(struct instant *instant)
{
    catalog_links_deinit(&instant->lasts);
    if (!instant->log)
        return;
    cut_deinit(&instant->log->plain);
    cut_deinit(&instant->log->whole);
    log_close(&instant->log->log);
    free(instant->log);
    instant->log = NULL;
}

static bool is_set(const json_t *object, const char *name)
{
    return json_is_true(json_object_get(object, name));
}

/* ---- the lines of a part ------------------------------------------------------------------- */

struct reading {
    const struct cut *l;
    size_t part;
    place_take take;
    void *ctx;
};

static bool pass_frame(struct log_walk *walk, const struct block *block)
{
    const struct reading *r = walk->ctx;
    const json_t *entries = json_object_get(block->header, "buckets");
    struct slice rest = block->frames, frame;

    walk->is_done = walk->block == member_number(r->l->point, "block");
    for (size_t i = 0; walk->block >= r->l->of[r->part].reset && i < json_array_size(entries);
         i++) {
        const json_t *entry = json_array_get(entries, i);

        if (slice_take(&rest, member_number(entry, "bytes"), &frame) && frame.len > 0 &&
            !strcmp(member_text(entry, "name"), r->l->run.parts[r->part].bucket))
            return r->take(r->ctx, frame);
    }
    return true;
}

static bool read_lines(const struct manifest *run, const struct stored *file, place_take take,
                       void *ctx)
{
    struct reading r = {.l = (const struct cut *)run, .take = take, .ctx = ctx};
    struct log_walk walk = {.take = pass_frame, .ctx = &r};

    while (&run->parts[r.part].lines != file)
        r.part++;
    return !take || file->n_bytes == 0 || log_walk(r.l->log, r.l->from, r.l->folder, &walk);
}

/* ---- from headers to parts ----------------------------------------------------------------- */

static bool add_drop(struct part *part, const json_t *drop)
{
    CLEANUP(arena_deinit) struct arena arena;
    struct slice start, end;

    arena_init(&arena, SIZE_MAX);
    if (!member_bytes(drop, "start", &arena, &start) || !member_bytes(drop, "end", &arena, &end) ||
        manifest_part_add_drop(part, start, end, is_set(drop, "by_first_part")) < 0)
        return false;
    part->drops[part->n_drops - 1].n_lines_before += member_number(drop, "lines_before");
    return true;
}

static bool add_entry(struct cut *l, uint64_t block, const json_t *entry)
{
    const json_t *definition = json_object_get(entry, "definition");
    const json_t *drops = json_object_get(entry, "drops");
    const struct part *known = manifest_find(&l->run, member_text(entry, "name"));
    size_t i = known ? (size_t)(known - l->run.parts) : l->run.n_parts;
    struct part *part = &l->run.parts[i];

    if (is_set(entry, "gone")) {
        if (known) {
            manifest_part_deinit(part);
            *part = l->run.parts[--l->run.n_parts];
            l->of[i] = l->of[l->run.n_parts];
        }
        return true;
    }
    if (!known) {
        if (i == LIMIT_BUCKETS_MAX)
            return false;
        *part = (struct part){.bucket = strdup(member_text(entry, "name")),
                              .bucket_id = (uint32_t)member_number(entry, "id"),
                              .lines.name = strdup("../" LOG_FOLDER)};
        l->of[l->run.n_parts++].reset = is_set(entry, "new") ? block : 0;
    }
    if (definition) {
        free(part->definition);
        part->definition = json_dumps(definition, JSON_COMPACT);
        l->of[i].is_strong = !strcmp(member_text(definition, "kind"), "strong");
        l->of[i].has_feed = member_number(definition, "feed_ms") > 0;
    }
    for (size_t j = 0; j < json_array_size(drops); j++) {
        if (!add_drop(part, json_array_get(drops, j)))
            return false;
    }
    part->n_puts += member_number(entry, "puts");
    part->n_deletes += member_number(entry, "deletes");
    part->lines.n_bytes += member_number(entry, "bytes");
    part->has_types |= is_set(entry, "types");
    part->newest_ms = max_u64(part->newest_ms, member_number(entry, "newest_ms"));
    return part->bucket && part->lines.name && part->definition;
}

static bool add_pending(struct cut *l)
{
    for (size_t i = 0; i < json_array_size(l->pending); i++) {
        json_t *header = json_array_get(l->pending, i);
        const json_t *entries = json_object_get(header, "buckets");

        json_decref(l->point);
        l->point = json_incref(header);
        for (size_t j = 0; j < json_array_size(entries); j++) {
            if (!add_entry(l, member_number(header, "block"), json_array_get(entries, j)))
                return false;
        }
    }
    return json_array_clear(l->pending) == 0;
}

/* The pass goes on to the first restore point after the time, which shows that none is missing. */
static bool add_block(struct log_walk *walk, const struct block *block)
{
    struct cut *l = walk->ctx;
    uint64_t point_ms = member_number(block->header, "point_ms");
    bool is_early = walk->folder < l->folder;

    walk->is_done = !is_early && point_ms >= l->at_ms;
    if (!is_early && point_ms > l->at_ms)
        return true;
    return (json_array_append(l->pending, block->header) == 0 &&
            (!(is_early || is_set(block->header, "point")) || add_pending(l))) ||
           catalog_fail(l->log->catalog, "out of memory");
}

/* ---- choosing ------------------------------------------------------------------------------ */

static bool refuse_time(const struct log *log, uint64_t at_ms)
{
    uint64_t before_ms = 0, after_ms = UINT64_MAX;
    struct text at = text_moment(at_ms);

    for (const struct log_window *w = log->windows; w < log->windows + log->n_windows; w++) {
        before_ms = w->to_ms < at_ms ? max_u64(before_ms, w->to_ms) : before_ms;
        after_ms = w->from_ms > at_ms ? min_u64(after_ms, w->from_ms) : after_ms;
    }
    if (log->n_windows == 0)
        return catalog_fail(log->catalog,
                            "%s holds no continuous backup, which `quoit backup --follow` writes; "
                            "--run restores one of its runs",
                            log->catalog->path);
    if (before_ms == 0)
        return catalog_fail(log->catalog, "%s is before the first restore point, %s", at.s,
                            text_moment(after_ms).s);
    if (after_ms == UINT64_MAX)
        return catalog_fail(log->catalog,
                            "%s is after the last restore point, %s; if the backup is still "
                            "running, try again in a few seconds",
                            at.s, text_moment(before_ms).s);
    return catalog_fail(log->catalog,
                        "%s is in a gap of the backup; the nearest restore points are %s and %s",
                        at.s, text_moment(before_ms).s, text_moment(after_ms).s);
}

/* True if the window's follower took this bucket, or with NULL all buckets. */
static bool follows(const struct log *log, const struct log_window *w, const char *bucket)
{
    const struct manifest *base = log_base(log, w->last);

    return base && (base->has_all_buckets || (bucket && manifest_find(base, bucket)));
}

/* If the clock was set back, a time has occurred twice. Only the first holds nothing later. Windows
 * also overlap if followers share a remote, which has no lock. */
static const struct log_window *window_at(const struct log *log, uint64_t at_ms, const char *bucket)
{
    const struct log_window *found = NULL;

    for (const struct log_window *w = log->windows; w < log->windows + log->n_windows; w++) {
        if (w->from_ms <= at_ms && at_ms <= w->to_ms &&
            (!found || follows(log, w, bucket) || !follows(log, found, bucket)))
            found = w;
    }
    return found;
}

/* True if the log, as of caught_up_ms, has all that the run guarantees. Runs that seem to be out of
 * order show that their clocks cannot be compared. */
static bool covers(const struct manifest *base, uint64_t caught_up_ms, const struct manifest *run)
{
    return manifest_same_cluster(base, run) &&
           (run->run <= base->run ||
            (base->began_ms <= run->began_ms && run->began_ms <= caught_up_ms));
}

/* True if the window's end is of use for a restore of the latest state. */
static bool is_latest(const struct log *log, const struct log_window *w, const char *bucket)
{
    struct catalog *a = log->catalog;
    uint32_t number = log->folders[w->last].base;
    const struct manifest *base = log_base(log, w->last);

    if (!base || (bucket && !follows(log, w, bucket)))
        return false;
    for (size_t i = catalog_index_behind(a, number); i < a->n_runs; i++) {
        const struct manifest *run = catalog_at(a, i);

        if (run && catalog_wants(a, run) && !covers(base, w->caught_up_ms, run) &&
            (run->has_all_buckets || !manifest_same_cluster(base, run) ||
             (bucket && manifest_find(run, bucket))))
            return false;
    }
    return true;
}

/* Considers the last window of each session, since a follower may outlive one that began later. */
static const struct log_window *latest_window(const struct log *log, const char *bucket)
{
    const struct log_window *found = NULL;

    for (const struct log_window *w = log->windows; w < log->windows + log->n_windows; w++) {
        if (w > log->windows && log->folders[w[-1].last].nonce == log->folders[w->last].nonce)
            continue;
        if ((!found ||
             (w->to_ms > found->to_ms && !found->is_damaged && follows(log, w, bucket))) &&
            is_latest(log, w, bucket))
            found = w;
    }
    return found;
}

/* Adds what runs of the place hold and the log does not: other buckets, or later states. */
static bool add_other_runs(struct catalog *a, struct instant *t, const struct manifest *newest)
{
    CLEANUP(catalog_links_deinit) struct links others = {0};

    if (!catalog_find(a, newest, NULL, &others))
        return false;
    for (size_t j = 0; j < others.n; j++) {
        struct link *at = t->lasts.at;
        size_t i = 0;

        while (i < t->lasts.n && strcmp(at[i].part->bucket, others.at[j].part->bucket) != 0)
            i++;
        if (covers(t->run, t->caught_up_ms, others.at[j].run) &&
            (i < t->lasts.n || t->run->has_all_buckets))
            continue;
        at = realloc(at, (t->lasts.n + 1) * sizeof(*at));
        if (!at)
            return catalog_fail(a, "out of memory");
        t->lasts.at = at;
        at[i] = others.at[j];
        t->lasts.n += i == t->lasts.n;
    }
    return true;
}

static const struct manifest *find_barrier(struct catalog *a, size_t base, const struct instant *t)
{
    const struct manifest *run;
    size_t i = base;

    while (i + 1 < a->n_runs && (run = catalog_at(a, i + 1)) && run->ended_ms <= t->ms &&
           run->began_ms >= t->run->began_ms)
        i++;
    for (i++; i-- > 0 && i + TORN_RUNS_MAX >= base && (run = catalog_at(a, i));) {
        if (run->barrier_ms && catalog_wants(a, run) && manifest_same_cluster(run, t->run) &&
            (run->has_all_buckets || !t->run->has_all_buckets))
            return run;
        if (i <= base && !run->is_torn)
            break;
    }
    return NULL;
}

static bool is_wanted(const char *bucket, const char *name)
{
    return !bucket || !strcmp(bucket, name);
}

/* True if the bucket is strong, or with NULL any. */
static bool has_strong(const struct cut *l, const char *bucket)
{
    for (size_t i = 0; i < l->run.n_parts; i++) {
        if (l->of[i].is_strong && is_wanted(bucket, l->run.parts[i].bucket))
            return true;
    }
    return false;
}

static bool is_whole(const struct cut *l)
{
    return member_number(l->point, "whole_ms") == l->run.ended_ms;
}

/* The run's part of the very same bucket, or none. */
static struct link link_in(const struct manifest *run, const struct part *like)
{
    const struct part *part = run ? manifest_find(run, like->bucket) : NULL;

    return (struct link){run, part && part->bucket_id == like->bucket_id ? part : NULL};
}

static bool choose_part(struct catalog *a, struct instant *t, struct cut *l, size_t i)
{
    struct part *part = &l->run.parts[i];
    struct link in_base = link_in(l->base, part), last = link_in(t->barrier, part);

    if (l->of[i].is_strong && last.part) {
        t->strong_ms = t->barrier->barrier_ms;
    } else if (!l->of[i].has_feed) {
        text_append(&t->without_feed, "%s%s", *t->without_feed.s ? ", " : "", part->bucket);
        last = in_base;
    } else if (l->of[i].reset || in_base.part) {
        part->parent = l->of[i].reset ? 0 : l->base->run;
        part->parent_sum = l->base->sum;
        t->may_split |= l->of[i].is_strong && !is_whole(l);
        /* Unless the follower was told not to try, with --consistent-every off. */
        l->run.is_torn = !is_whole(l) && (l->base->is_torn || l->base->barrier_ms);
        last = (struct link){&l->run, part};
    } else {
        return catalog_fail(a,
                            "run %" PRIu32 " lacks the bucket %s, which was dropped meanwhile; "
                            "choose a time before that run or after the next",
                            l->base->run, part->bucket);
    }
    if (last.part)
        t->lasts.at[t->lasts.n++] = last;
    return true;
}

/* With a whole point, the strong buckets are those that existed then. */
static bool choose_parts(struct catalog *a, struct instant *t, const char *bucket)
{
    struct cut *plain = &t->log->plain, *whole = &t->log->whole;

    t->lasts = (struct links){
        .at = calloc(plain->run.n_parts + whole->run.n_parts + 1, sizeof(*t->lasts.at))};
    if (!t->lasts.at)
        return catalog_fail(a, "out of memory");
    for (size_t i = 0; i < plain->run.n_parts; i++) {
        const char *name = plain->run.parts[i].bucket;

        if (is_wanted(bucket, name) &&
            !(whole->base && (plain->of[i].is_strong || has_strong(whole, name))) &&
            !choose_part(a, t, plain, i))
            return false;
    }
    for (size_t i = 0; whole->base && i < whole->run.n_parts; i++) {
        if (is_wanted(bucket, whole->run.parts[i].bucket) && whole->of[i].is_strong &&
            !choose_part(a, t, whole, i))
            return false;
    }
    t->is_refused = t->lasts.n == 0;
    return !t->is_refused ||
           catalog_fail(a,
                        "as of %s the backup has no bucket%s%s; --at or --run chooses another time",
                        text_moment(t->strong_ms ? t->strong_ms : t->ms).s, bucket ? " " : "",
                        bucket ? bucket : "");
}

/* ---- finding a point ----------------------------------------------------------------------- */

static bool read_cut(struct cut *l, const struct log_window *w, uint64_t at_ms)
{
    struct catalog *a = l->log->catalog;
    struct log_walk walk = {.take = add_block, .ctx = l};

    l->at_ms = at_ms;
    for (l->folder = w->last; l->log->folders[l->folder].first_ms > at_ms;)
        l->folder--;
    l->pending = json_array();
    l->run.parts = calloc(LIMIT_BUCKETS_MAX, sizeof(*l->run.parts));
    if (!l->run.parts)
        return catalog_fail(a, "out of memory");
    if (!log_find_base(l->log, l->folder, &l->base_index, &l->from) ||
        !log_walk(l->log, l->from, w->last, &walk))
        return catalog_fail(a, "%s; --run restores a run without the log", a->why.s);
    l->base = catalog_at(a, l->base_index);
    l->run.began_ms = l->run.ended_ms = member_number(l->point, "point_ms");
    l->run.run = l->log->folders[l->folder].base;
    l->run.read = read_lines;
    return l->base != NULL;
}

/* The time of the cut's point if that will do, or else of the point to try instead. */
static uint64_t usable_ms(const struct cut *l, const char *bucket, bool needs_whole,
                          struct text *ret_lacking)
{
    uint64_t ms = needs_whole ? member_number(l->point, "whole_ms") : l->run.ended_ms;
    json_t *lacks = json_object_get(l->point, "lacks");

    for (void *at = json_object_iter(lacks); at; at = json_object_iter_next(lacks, at)) {
        const char *name = json_object_iter_key(at);

        if (is_wanted(bucket, name) && (!needs_whole || has_strong(l, name)) &&
            member_number(lacks, name) < ms) {
            ms = member_number(lacks, name);
            *ret_lacking = text_safe(name);
        }
    }
    return ms;
}

/* Reads the last point up to at_ms that has the wanted buckets, or with `needs_whole` the strong
 * ones among them. There may be none. */
static bool find_cut(struct cut *l, const struct log_window *w, uint64_t at_ms, const char *bucket,
                     bool needs_whole, struct text *ret_lacking)
{
    for (; w; w = window_at(l->log, at_ms, bucket)) {
        if (!read_cut(l, w, at_ms))
            return false;
        at_ms = usable_ms(l, bucket, needs_whole, ret_lacking);
        if (at_ms >= l->run.ended_ms)
            break;
        cut_deinit(l);
    }
    return true;
}

/* Takes the later of the last whole point and the last consistent run. */
static bool find_strong(struct instant *t, const struct log_window *w, uint64_t at_ms,
                        const char *bucket)
{
    struct cut *plain = &t->log->plain, *whole = &t->log->whole;
    bool has_whole_points = json_object_get(plain->point, "whole_ms") != NULL;
    uint64_t asked_ms = min_u64(at_ms, w->to_ms), ms;
    struct text lacking;

    if (!has_strong(plain, bucket) || is_set(plain->point, "torn") ||
        (is_whole(plain) && asked_ms <= t->ms + LOG_WHOLE_MS))
        return true;
    if (has_whole_points && !find_cut(whole, w, at_ms, bucket, true, &lacking))
        return false;
    ms = t->strong_ms = whole->run.ended_ms;
    if (asked_ms <= ms + LOG_WHOLE_MS)
        return true;
    t->barrier = find_barrier(plain->log->catalog, plain->base_index, t);
    if (t->barrier && t->barrier->barrier_ms > ms) {
        cut_deinit(whole);
        t->strong_ms = 0;
        ms = t->barrier->barrier_ms;
    } else {
        t->barrier = NULL;
    }
    if (*t->shortfall.s || asked_ms <= ms + LOG_WHOLE_MS || (!ms && !has_whole_points))
        return true;
    t->is_only_strong = true;
    t->shortfall =
        text_format("the backup has no point with whole transactions in the %s before %s",
                    text_seconds(LOG_WHOLE_MS / 1000).s, text_moment(asked_ms).s);
    return true;
}

/* False also if --at names a time in a gap of a bucket. */
static bool find_plain(struct instant *t, const struct log_window *w, uint64_t at_ms,
                       const char *bucket)
{
    struct cut *plain = &t->log->plain;
    uint64_t asked_ms = min_u64(at_ms, w->to_ms);
    struct text lacking = {""};

    if (!find_cut(plain, w, at_ms, bucket, false, &lacking))
        return false;
    if (plain->base) {
        t->run = plain->base;
        t->ms = plain->run.ended_ms;
        t->caught_up_ms = member_number(plain->point, "caught_up_ms");
    }
    if (!*lacking.s || asked_ms <= t->ms + LOG_GAP_MS)
        return true;
    t->shortfall = text_format("%s is in a gap of the bucket %s, which --list shows%s",
                               text_moment(asked_ms).s, lacking.s,
                               bucket ? "" : "; -b restores the other buckets as of that time");
    t->is_refused = at_ms != INSTANT_LATEST;
    return !t->is_refused || catalog_fail(plain->log->catalog, "%s", t->shortfall.s);
}

/* False if restore points after this time are known to be lost. */
static bool check_ends(const struct log *log, uint64_t ms)
{
    for (size_t i = 0; i < log->n_ends; i++) {
        if (log->ends[i].first_ms > ms && !log_check_end(log, i))
            return catalog_fail(log->catalog,
                                "%s; --at or --run restores what is left, which --list shows",
                                log->catalog->why.s);
    }
    return true;
}

bool instant_find(struct catalog *a, uint64_t at_ms, bool per_key, const char *bucket,
                  struct instant *ret)
{
    struct instant_log *l = ret->log = calloc(1, sizeof(*l));
    const struct manifest *newest = NULL;
    const struct log_window *w;

    if (!l)
        return catalog_fail(a, "out of memory");
    l->plain.log = l->whole.log = &l->log;
    if (!log_open(&l->log, a) || !log_find_windows(&l->log))
        return false;
    w = at_ms == INSTANT_LATEST ? latest_window(&l->log, bucket)
                                : window_at(&l->log, at_ms, bucket);
    if (!w && at_ms != INSTANT_LATEST) {
        ret->is_refused = true;
        return refuse_time(&l->log, at_ms);
    }
    if (at_ms == INSTANT_LATEST && (!(ret->run = newest = catalog_manifest(a, 0)) ||
                                    !check_ends(&l->log, w ? w->to_ms : newest->began_ms)))
        return false;
    if (at_ms == INSTANT_LATEST && w)
        ret->open_end = log_open_end(w);
    if (w && !find_plain(ret, w, at_ms, bucket))
        return false;
    if (!w || !l->plain.base)
        return catalog_buckets(a, ret->run, bucket, &ret->lasts);
    return (per_key || find_strong(ret, w, at_ms, bucket)) && choose_parts(a, ret, bucket) &&
           (!newest || bucket || add_other_runs(a, ret, newest));
}
