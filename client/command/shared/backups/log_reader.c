/* log_reader: see log_reader.h. */
#include "client/command/shared/backups/log_reader.h"

#include <inttypes.h>
#include <stdlib.h>

#include "client/command/shared/place/remote.h"
#include "client/command/shared/schema/json_members.h"
#include "proto/base/err.h"
#include "proto/base/number.h"

/* A segment is read whole. The writer's are a tenth of this, unless definitions are huge. */
#define SEGMENT_BYTES_MAX (128u << 20)
/* A window may have gone on for this long, in segments that have not arrived yet. */
#define UPLOAD_LAG_MS 60000u
/* A folder usually has up to 60 segments. One that reaches this number is listed. */
#define PROBED_SEGMENT_MAX 1024u

static bool place_failed(struct catalog *a)
{
    return *a->place.why.s && catalog_fail(a, "%s", a->place.why.s);
}

bool log_open(struct log *log, struct catalog *a)
{
    CLEANUP(place_listing_deinit) struct place_listing names = {0};

    *log = (struct log){.catalog = a};
    if (place_listing_find(&a->files, LOG_FOLDER) &&
        !place_list(&a->place, LOG_FOLDER, NULL, &names))
        return place_failed(a);
    log->folders = calloc(names.n + 1, sizeof(*log->folders));
    log->windows = calloc(names.n + 1, sizeof(*log->windows));
    log->ends = calloc(names.n + 1, sizeof(*log->ends));
    if (!log->folders || !log->windows || !log->ends)
        return catalog_fail(a, "out of memory");
    for (size_t i = 0; i < names.n; i++) {
        const char *name = basename(names.at[i].name);

        if (slice_begins(slice_str(name), slice_str(LOG_END_PREFIX)))
            log->n_ends +=
                segment_folder_parse(name + strlen(LOG_END_PREFIX), &log->ends[log->n_ends]);
        else
            log->n_folders += segment_folder_parse(name, &log->folders[log->n_folders]);
    }
    return true;
}

void log_close(struct log *log)
{
    for (size_t i = 0; i < log->n_windows; i++)
        json_decref(log->windows[i].header);
    free(log->folders);
    free(log->windows);
    free(log->ends);
    *log = (struct log){0};
}

static bool same_session(const struct segment_folder *a, const struct segment_folder *b)
{
    return a->session == b->session && a->nonce == b->nonce;
}

static size_t session_end(const struct log *log, size_t i)
{
    while (i + 1 < log->n_folders && same_session(&log->folders[i], &log->folders[i + 1]))
        i++;
    return i;
}

/* The catalog's index of the folder's base, or SIZE_MAX. */
static size_t base_index(const struct log *log, const struct segment_folder *f)
{
    const struct catalog *a = log->catalog;

    for (size_t i = catalog_index_behind(a, f->base); i-- > 0 && a->runs[i].number == f->base;) {
        if (catalog_remote_run_nonce(a->runs[i].name) == f->base_nonce)
            return i;
    }
    return SIZE_MAX;
}

static bool has_base(const struct log *log, size_t folder)
{
    return base_index(log, &log->folders[folder]) != SIZE_MAX;
}

const struct manifest *log_base(const struct log *log, size_t folder)
{
    size_t i = base_index(log, &log->folders[folder]);

    return i == SIZE_MAX ? NULL : catalog_at(log->catalog, i);
}

/* ---- blocks -------------------------------------------------------------------------------- */

static struct text segment_name(const struct log *log, size_t folder, uint32_t number)
{
    return text_format("%s/%06" PRIu32, segment_folder_path(&log->folders[folder]).s, number);
}

/* Unless `all` is set, leaves out files that are no segments, such as partial uploads. */
static bool list_files(const struct log *log, size_t folder, bool all, struct place_listing *ret)
{
    CLEANUP(place_listing_deinit) struct place_listing names = {0};
    struct text path = segment_folder_path(&log->folders[folder]);

    if (!place_list(&log->catalog->place, path.s, NULL, &names))
        return place_failed(log->catalog);
    for (size_t i = 0; i < names.n; i++) {
        const char *name = basename(names.at[i].name);

        if ((all || !name[strspn(name, "0123456789")]) &&
            !place_listing_add(ret, text_format("%s/%s", path.s, name).s, names.at[i].n_bytes))
            return catalog_fail(log->catalog, "out of memory");
    }
    return true;
}

static bool collect(void *ctx, struct slice bytes)
{
    struct buf *file = ctx;

    return file->len <= SEGMENT_BYTES_MAX && buf_append_slice(file, bytes) == 0;
}

static bool damaged(struct catalog *a, const char *name, struct log_walk *walk, const char *how)
{
    walk->is_damaged = true;
    return catalog_fail(a, "%s %s", place_path(&a->place, name).s, how);
}

static bool take_block(struct catalog *a, const char *name, struct log_walk *walk,
                       const struct block *block)
{
    uint64_t number = member_number(block->header, "block");
    uint64_t format = member_number(block->header, "format");

    if (format < LOG_FORMAT_COMPLETE || format > LOG_FORMAT)
        return damaged(a, name, walk, "needs a later version of quoit");
    if (walk->block && number != walk->block + 1)
        return damaged(a, name, walk, "follows a segment that is damaged or missing");
    walk->block = number;
    return !walk->take || walk->take(walk, block);
}

static bool walk_segment(struct catalog *a, const char *name, struct log_walk *walk)
{
    CLEANUP(buf_deinit) struct buf file = {0};
    struct block block;
    struct slice rest;
    int r = 0;

    if (!place_read(&a->place, name, collect, &file))
        return *a->place.why.s ? place_failed(a) : damaged(a, name, walk, "does not fit in memory");
    walk->n_files++;
    walk->n_bytes += file.len;
    rest = buf_slice(&file);
    while (!walk->is_done && (r = segment_next(&rest, &block)) == 0) {
        bool is_taken = take_block(a, name, walk, &block);

        json_decref(block.header);
        if (!is_taken)
            return false;
    }
    walk->is_torn = r == SEGMENT_END && rest.len > 0;
    if (r == -ERR_NO_MEMORY)
        return catalog_fail(a, "out of memory");
    return r >= 0 || damaged(a, name, walk, "is damaged: a block does not match its checksum");
}

bool log_walk(const struct log *log, size_t first, size_t last, struct log_walk *walk)
{
    struct catalog *a = log->catalog;

    for (walk->folder = first; walk->folder <= last && !walk->is_done; walk->folder++) {
        CLEANUP(place_listing_deinit) struct place_listing files = {0};

        if (!list_files(log, walk->folder, false, &files))
            return false;
        for (size_t i = 0; i < files.n; i++)
            place_expect(&a->place, files.at[i].name, files.at[i].n_bytes);
        for (size_t i = 0; i < files.n && !walk->is_done; i++) {
            if (!walk_segment(a, files.at[i].name, walk))
                return false;
        }
    }
    return true;
}

/* ---- windows ------------------------------------------------------------------------------- */

static bool note_end(struct log_walk *walk, const struct block *block)
{
    struct log_window *window = walk->ctx;

    window->to_ms = member_number(block->header, "point_ms");
    window->caught_up_ms = member_number(block->header, "caught_up_ms");
    json_decref(window->header);
    window->header = window->to_ms ? json_incref(block->header) : NULL;
    return true;
}

/* Leaves to_ms at 0 if a crash has left the window's last folder without a block. */
static bool find_end(const struct log *log, struct log_window *window)
{
    CLEANUP(place_listing_deinit) struct place_listing files = {0};
    struct log_walk walk = {.take = note_end, .ctx = window};

    if (!list_files(log, window->last, false, &files))
        return false;
    for (size_t i = files.n; i-- > 0 && !window->to_ms;) {
        if (!walk_segment(log->catalog, files.at[i].name, &walk) && !walk.is_damaged) {
            json_decref(window->header);
            return false;
        }
    }
    window->is_damaged = walk.is_damaged;
    if (walk.is_damaged && !window->to_ms)
        window->to_ms = log->folders[window->last].first_ms;
    return true;
}

bool log_find_windows(struct log *log)
{
    const struct segment_folder *f = log->folders;

    for (size_t i = log->n_folders; i-- > 0;) {
        struct log_window window = {.last = i};

        if (has_base(log, i) && !find_end(log, &window))
            return false;
        if (!window.to_ms)
            continue;
        while (i > 0 && same_session(&f[i - 1], &f[i]) && f[i - 1].window == f[i].window &&
               has_base(log, i - 1))
            i--;
        window.first = i;
        window.from_ms = f[i].first_ms;
        log->windows[log->n_windows++] = window;
    }
    return true;
}

/* The block of a clean stop is no restore point. */
static bool has_stopped(const struct log_window *w)
{
    return json_is_false(json_object_get(w->header, "point"));
}

bool log_check_end(const struct log *log, size_t i)
{
    const struct segment_folder *end = &log->ends[i];

    for (const struct log_window *w = log->windows; w < log->windows + log->n_windows; w++) {
        if (same_session(&log->folders[w->last], end) && w->to_ms == end->first_ms &&
            has_stopped(w))
            return true;
    }
    return base_index(log, end) == SIZE_MAX ||
           catalog_fail(log->catalog,
                        "the end of the log is missing: it went on to %s, as %s shows",
                        text_moment(end->first_ms).s,
                        place_path(&log->catalog->place, segment_end_path(end).s).s);
}

struct text log_open_end(const struct log_window *w)
{
    if (has_stopped(w))
        return (struct text){""};
    return text_format("the log ends at %s without a clean stop: its follower is still running or "
                       "was killed, or later files are missing",
                       text_moment(w->to_ms).s);
}

/* ---- bases --------------------------------------------------------------------------------- */

static bool note_first(struct log_walk *walk, const struct block *block)
{
    *(json_t **)walk->ctx = json_incref(block->header);
    walk->is_done = true;
    return true;
}

static bool read_first(const struct log *log, size_t folder, json_t **ret)
{
    struct text name = segment_name(log, folder, 1);
    struct log_walk walk = {.take = note_first, .ctx = ret};

    return walk_segment(log->catalog, name.s, &walk) &&
           (json_object_get(*ret, "base") ||
            damaged(log->catalog, name.s, &walk, "is damaged at its start"));
}

bool log_find_base(const struct log *log, size_t i, size_t *ret_run, size_t *ret_from)
{
    const struct segment_folder *f = &log->folders[i];
    struct catalog *a = log->catalog;
    struct text path = place_path(&a->place, segment_folder_path(f).s);
    json_auto_t *first = NULL;
    json_auto_t *start = NULL;
    const struct manifest *run;
    const json_t *base;
    uint64_t n_back;

    if (!read_first(log, i, &first))
        return false;
    base = json_object_get(first, "base");
    n_back = f->number - member_number(base, "from");
    if (n_back > i || !same_session(f - n_back, f) || (f - n_back)->number != f->number - n_back)
        return catalog_fail(a, "%s needs an earlier folder of the log, which is missing", path.s);
    *ret_from = i - n_back;
    if (!read_first(log, *ret_from, &start)) /* a walk would not miss its very first blocks */
        return false;
    catalog_fail(a, "%s builds on another run %" PRIu32, path.s, f->base);
    *ret_run = base_index(log, f);
    run = log_base(log, i);
    return run && !strcmp(run->sum.hex, member_text(base, "sha256"));
}

/* A gap may have begun before the window, whose first points may also have been deleted. */
static bool add_gap(const struct log_window *w, const char *bucket, uint64_t from_ms,
                    uint64_t to_ms, json_t *list)
{
    return to_ms <= from_ms + LOG_WHOLE_MS || to_ms < w->from_ms ||
           json_array_append_new(list, json_pack("{ss? sI sI}", "bucket", bucket, "from_ms",
                                                 (json_int_t)max_u64(from_ms, w->from_ms), "to_ms",
                                                 (json_int_t)to_ms)) == 0;
}

static bool names_strong_bucket(const json_t *header)
{
    const json_t *entries = json_object_get(header, "buckets");

    for (size_t i = 0; i < json_array_size(entries); i++) {
        const json_t *definition = json_object_get(json_array_get(entries, i), "definition");

        if (!strcmp(member_text(definition, "kind"), "strong"))
            return true;
    }
    return false;
}

bool log_find_gaps(const struct log *log, const struct log_window *w, json_t *list)
{
    json_t *lacks = json_object_get(w->header, "lacks");
    json_auto_t *first = NULL;
    const json_t *past;
    bool ok = true;

    if (w->is_damaged)
        return true;
    if (!read_first(log, w->last, &first))
        return false;
    past = json_object_get(first, "gaps");
    for (size_t i = 0; ok && i < json_array_size(past); i++) {
        const json_t *gap = json_array_get(past, i);

        ok = add_gap(w, json_string_value(json_object_get(gap, "bucket")),
                     member_number(gap, "from_ms"), member_number(gap, "to_ms"), list);
    }
    for (void *at = json_object_iter(lacks); ok && at; at = json_object_iter_next(lacks, at))
        ok = add_gap(w, json_object_iter_key(at), member_number(lacks, json_object_iter_key(at)),
                     w->to_ms, list);
    if (ok && (json_object_get(w->header, "whole_ms") || names_strong_bucket(first)))
        ok = add_gap(w, NULL, member_number(w->header, "whole_ms"), w->to_ms, list);
    return ok || catalog_fail(log->catalog, "out of memory");
}

/* Only the last folder of a session has to be read to find its end. */
bool log_mark_bases(const struct log *log, uint64_t start_ms, bool *is_base)
{
    for (size_t i = 0; i < log->n_folders; i++) {
        struct log_window window = {.last = i};
        size_t base = base_index(log, &log->folders[i]);

        if (base == SIZE_MAX || is_base[base] || log->folders[i].window == 0)
            continue;
        if (i + 1 < log->n_folders && same_session(&log->folders[i], &log->folders[i + 1])) {
            is_base[base] = log->folders[i + 1].first_ms > start_ms;
            continue;
        }
        if (!find_end(log, &window))
            return false;
        json_decref(window.header);
        is_base[base] = max_u64(window.to_ms, log->folders[i].first_ms) + UPLOAD_LAG_MS > start_ms;
    }
    return true;
}

/* A folder serves its own base, and runs that began while it was written: at most the next two
 * bases. These may be yet to come, and on a remote not only in the last session. */
static bool is_needed(const struct log *log, size_t i, uint64_t abandoned_ms)
{
    size_t end = session_end(log, i);

    for (unsigned n_later = 0; n_later <= 2; i++) {
        if (has_base(log, i) || catalog_is_unexamined(log->catalog, log->folders[i].base))
            return true;
        if (i == end)
            return end + 1 == log->n_folders ||
                   (log->catalog->place.remote && log->folders[end].first_ms >= abandoned_ms);
        n_later += log->folders[i + 1].base != log->folders[i].base;
    }
    return false;
}

/* Segments are numbered without gaps, so the first power of two that is missing bounds them. What a
 * failed removal or upload has left beyond it is listed once the first segment is gone. */
static bool name_files(const struct log *log, size_t folder, const struct place_listing *probed,
                       struct place_listing *ret)
{
    uint32_t end = 1;

    while (place_listing_find(probed, segment_name(log, folder, end).s))
        end *= 2;
    if (end == 1 || end > PROBED_SEGMENT_MAX)
        return list_files(log, folder, true, ret);
    for (uint32_t n = 1; n < end; n++) {
        if (!place_listing_add(ret, segment_name(log, folder, n).s, 0))
            return catalog_fail(log->catalog, "out of memory");
    }
    return true;
}

bool log_prune(const struct log *log, uint64_t abandoned_ms)
{
    CLEANUP(place_listing_deinit) struct place_listing asked = {0}, probed = {0}, files = {0};
    struct catalog *a = log->catalog;
    bool has_met_empty = false;

    for (size_t i = 0; a->place.remote && i < log->n_folders; i++) {
        for (uint32_t n = 1; n <= PROBED_SEGMENT_MAX && !is_needed(log, i, abandoned_ms); n *= 2) {
            if (!place_listing_add(&asked, segment_name(log, i, n).s, 0))
                return catalog_fail(a, "out of memory");
        }
    }
    if (!remote_probe(&a->place, &asked, &probed))
        return place_failed(a);
    for (size_t k = 0; k < log->n_folders; k++) {
        size_t i = (k + log->folders[log->n_folders - 1].number) % log->n_folders, n = files.n;

        if (is_needed(log, i, abandoned_ms) ||
            (has_met_empty && !place_listing_find(&probed, segment_name(log, i, 1).s)))
            continue;
        if (!name_files(log, i, &probed, &files))
            return false;
        has_met_empty |= a->place.remote && files.n == n; /* as in the sweep of retain.c */
    }
    for (const struct segment_folder *end = log->ends; end < log->ends + log->n_ends; end++) {
        if (base_index(log, end) == SIZE_MAX && !catalog_is_unexamined(a, end->base) &&
            !place_listing_add(&files, segment_end_path(end).s, 0))
            return catalog_fail(a, "out of memory");
    }
    return place_remove(&a->place, &files) || place_failed(a);
}
