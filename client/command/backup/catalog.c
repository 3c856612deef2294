/* catalog: see catalog.h. This file reads the directory and its files. */
#include "client/command/backup/catalog.h"

#include <errno.h>
#include <fnmatch.h>
#include <inttypes.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/command/backup/segment.h"
#include "proto/base/array.h"
#include "proto/base/c_string.h"
#include "proto/base/err.h"
#include "proto/time_period.h"

#define RUN_NAME CATALOG_RUN_PREFIX "%06" PRIu32
#define RUN_MAX 999999999u /* a run each second for thirty years; the next number cannot overflow */
#define TIME_DIGITS 11     /* of the suffix, which is hexadecimal */
#define NONCE_DIGITS 8
/* Of a file that is held in memory: a token, or a manifest with all bounds of a cluster. */
#define LOAD_BYTES_MAX (128u << 20)

struct text catalog_run_path(const struct catalog *a, uint32_t run, const char *suffix)
{
    return place_path(&a->place, text_format(RUN_NAME "%s", run, suffix).s);
}

struct text catalog_remote_run_name(uint32_t run, uint64_t began_ms, uint32_t nonce)
{
    return text_format(RUN_NAME "-%0*" PRIx64 "%0*" PRIx32, run, TIME_DIGITS, began_ms,
                       NONCE_DIGITS, nonce);
}

static bool place_failed(struct catalog *a)
{
    if (*a->place.why.s) /* otherwise a reader has stopped, and has said why */
        a->why = a->place.why;
    return false;
}

/* True also if that cannot be found out; reading then reports why. */
static bool may_exist(const struct catalog *a, const char *name)
{
    if (a->place.remote)
        return listing_find(&a->files, name) != NULL;
    return access(place_path(&a->place, name).s, F_OK) == 0 || errno != ENOENT;
}

/* ---- the list of runs ---------------------------------------------------------------------- */

/* The number of the run whose folder has this name with this suffix, or 0. */
static uint32_t run_named(const char *name, const char *suffix)
{
    unsigned long n;

    if (!slice_begins(slice_str(name), slice_str(CATALOG_RUN_PREFIX)))
        return 0;
    n = strtoul(name + strlen(CATALOG_RUN_PREFIX), NULL, 10);
    return n <= RUN_MAX && !strcmp(name, text_format(RUN_NAME "%s", (uint32_t)n, suffix).s)
               ? (uint32_t)n
               : 0;
}

uint64_t catalog_remote_run_ms(const char *name)
{
    const char *dash = strrchr(name, '-');

    if (!dash || !run_named(name, dash) || strlen(dash + 1) != TIME_DIGITS + NONCE_DIGITS ||
        strspn(dash + 1, "0123456789abcdef") != TIME_DIGITS + NONCE_DIGITS)
        return 0;
    return strtoull(text_format("%.*s", TIME_DIGITS, dash + 1).s, NULL, 16);
}

uint32_t catalog_remote_run_nonce(const char *name)
{
    if (!catalog_remote_run_ms(name))
        return 0;
    return (uint32_t)strtoul(name + strlen(name) - NONCE_DIGITS, NULL, 16);
}

static bool is_stranger(const char *name)
{
    static const char *const known[] = {CATALOG_LOCK,  "lost+found", "Thumbs.db",
                                        "desktop.ini", "@eaDir",     "#recycle"};

    return *name != '.' && chars_find(known, sizeof(known) / sizeof(known[0]), name) < 0;
}

static bool is_deleted(const struct catalog *a, const char *run)
{
    struct text marker = text_format("%s/" CATALOG_DELETED, run);

    return a->place.remote ? may_exist(a, marker.s)
                           : access(place_path(&a->place, marker.s).s, F_OK) == 0;
}

static bool note_entry(struct catalog *a, const char *name, size_t *cap)
{
    bool has_suffix = catalog_remote_run_ms(name) > 0;
    uint32_t number = run_named(name, has_suffix ? strrchr(name, '-') : "");
    uint32_t unfinished = run_named(name, CATALOG_UNFINISHED);
    struct catalog_run *runs;

    if (unfinished)
        a->unfinished = unfinished;
    else if (!number && is_stranger(name) && !(a->place.remote && !strcmp(name, LOG_FOLDER)))
        a->stranger = text_safe(name);
    if (!number || is_deleted(a, name) ||
        (has_suffix && !may_exist(a, text_format("%s/" CATALOG_COMPLETE, name).s)))
        return true;
    runs = array_grow(a->runs, cap, a->n_runs + 1, sizeof(*runs));
    if (!runs)
        return false;
    a->runs = runs;
    runs[a->n_runs++] = (struct catalog_run){.number = number, .name = name};
    return true;
}

static int compare_runs(const void *left, const void *right)
{
    const struct catalog_run *a = left, *b = right;

    return a->number == b->number ? strcmp(a->name, b->name) : a->number > b->number ? 1 : -1;
}

static void expect_matching(struct catalog *a, const char *run, const char *file)
{
    struct text pattern = text_format("%s/%s", run, file);

    for (size_t i = a->files.n; i-- > 0;) {
        if (fnmatch(pattern.s, a->files.at[i].name, 0) == 0)
            place_expect(&a->place, a->files.at[i].name, a->files.at[i].n_bytes);
    }
}

bool catalog_open(struct catalog *a, const char *path)
{
    size_t cap = 0;

    *a = (struct catalog){.path = path};
    if (!place_open(&a->place, path) ||
        !place_list(&a->place, "", a->place.remote ? CATALOG_RUN_PREFIX : NULL, &a->files))
        return place_failed(a);
    for (size_t i = 0; i < a->files.n; i++) {
        if (!strchr(a->files.at[i].name, '/') && !note_entry(a, a->files.at[i].name, &cap))
            return catalog_fail(a, "out of memory");
    }
    if (a->n_runs == 0)
        return true;
    qsort(a->runs, a->n_runs, sizeof(*a->runs), compare_runs);
    expect_matching(a, a->runs[a->n_runs - 1].name, "*.json");
    expect_matching(a, a->runs[a->n_runs - 1].name, "*.token");
    expect_matching(a, "*", MANIFEST_NAME);
    return true;
}

void catalog_close(struct catalog *a)
{
    for (size_t i = 0; i < a->n_runs; i++) {
        if (a->runs[i].manifest)
            manifest_deinit(a->runs[i].manifest);
        free(a->runs[i].manifest);
    }
    free(a->runs);
    a->runs = NULL;
    a->n_runs = 0;
    listing_deinit(&a->files);
    place_close(&a->place);
}

/* ---- files --------------------------------------------------------------------------------- */

struct text catalog_piece_name(const char *name, uint64_t offset)
{
    return offset ? text_format("%s.%015" PRIu64, name, offset) : text_format("%s", name);
}

static struct text name_of(const struct catalog *a, const struct manifest *run, const char *file)
{
    const struct catalog_run *found = catalog_run_of(a, run->run, &run->sum);

    return text_format("%s%s%s", found ? found->name : text_format(RUN_NAME, run->run).s,
                       *file ? "/" : "", file);
}

struct text catalog_file_path(const struct catalog *a, const struct manifest *run, const char *name)
{
    return place_path(&a->place, name_of(a, run, name).s);
}

void catalog_expect(struct catalog *a, const struct manifest *run, const struct stored *file)
{
    if (file->name && !run->read)
        place_expect(&a->place, name_of(a, run, file->name).s, file->n_bytes);
}

/* Once a remote is down, each further file would wait for rclone's retries. */
static bool read_file(struct catalog *a, const char *name, place_take take, void *ctx)
{
    return (!a->place.is_down && place_read(&a->place, name, take, ctx)) || place_failed(a);
}

/* Of a remote file it gives only the size. A device may have no end. */
static bool look_at(struct catalog *a, const char *name, struct stat *ret)
{
    const struct place_entry *listed = listing_find(&a->files, name);
    struct text path = place_path(&a->place, name);

    *ret = (struct stat){.st_size = listed ? (off_t)listed->n_bytes : 0};
    if (!may_exist(a, name))
        return catalog_fail(a, "%s is missing", path.s);
    if (!listed && stat(path.s, ret) < 0)
        return catalog_fail(a, "cannot read %s: %s", path.s, strerror(errno));
    return (listed ? !listed->is_folder : S_ISREG(ret->st_mode)) ||
           catalog_fail(a, "%s is not a regular file", path.s);
}

/* *ret describes the last piece. */
static bool has_its_size(struct catalog *a, const char *name, const struct stored *file,
                         struct stat *ret)
{
    uint64_t n = 0;

    do {
        if (!look_at(a, catalog_piece_name(name, n).s, ret))
            return false;
        n += (uint64_t)ret->st_size;
    } while (n < file->n_bytes && ret->st_size > 0 && may_exist(a, catalog_piece_name(name, n).s));
    return n == file->n_bytes ||
           catalog_fail(a, "%s is %s: it has %s bytes instead of %s", place_path(&a->place, name).s,
                        n < file->n_bytes ? "cut off" : "changed", text_count(n).s,
                        text_count(file->n_bytes).s);
}

struct reading {
    struct summer *summer;
    uint64_t n_bytes;
    place_take take;
    void *ctx;
};

static bool sum_and_take(void *ctx, struct slice bytes)
{
    struct reading *r = ctx;

    summer_add(r->summer, bytes);
    r->n_bytes += bytes.len;
    return !r->take || r->take(r->ctx, bytes);
}

bool catalog_read(struct catalog *a, const struct manifest *run, const struct stored *file,
                  bool (*take)(void *ctx, struct slice bytes), void *ctx)
{
    struct text name = name_of(a, run, file->name);
    struct reading r = {.take = take, .ctx = ctx};
    struct checksum sum;
    struct stat st;
    uint64_t offset;
    bool is_read;

    if (run->read)
        return run->read(run, file, take, ctx);
    if (!has_its_size(a, name.s, file, &st))
        return false;
    r.summer = summer_new();
    if (!r.summer)
        return catalog_fail(a, "out of memory");
    do {
        offset = r.n_bytes;
        is_read = read_file(a, catalog_piece_name(name.s, offset).s, sum_and_take, &r);
    } while (is_read && r.n_bytes > offset && r.n_bytes < file->n_bytes);
    sum = summer_sum(r.summer);
    summer_free(r.summer);
    return is_read && (checksum_equal(&sum, &file->sum) ||
                       catalog_fail(a, "%s is changed: its checksum is wrong",
                                    place_path(&a->place, name.s).s));
}

struct load {
    struct catalog *catalog;
    struct buf *out;
};

static bool load_piece(void *ctx, struct slice bytes)
{
    struct load *load = ctx;

    return buf_append_slice(load->out, bytes) == 0 || catalog_fail(load->catalog, "out of memory");
}

/* Makes the room at once, so that no copy of the users' hashes is left in freed memory. */
static bool load_begin(struct load *load, const char *path, uint64_t n_bytes)
{
    if (n_bytes > LOAD_BYTES_MAX)
        return catalog_fail(load->catalog, "%s is too large to be what its name says", path);
    return buf_reserve(load->out, n_bytes + 1) == 0 || catalog_fail(load->catalog, "out of memory");
}

bool catalog_load(struct catalog *a, const struct manifest *run, const struct stored *file,
                  struct buf *out)
{
    struct load load = {a, out};

    return load_begin(&load, catalog_file_path(a, run, file->name).s, file->n_bytes) &&
           catalog_read(a, run, file, load_piece, &load);
}

bool catalog_glance(struct catalog *a, const struct manifest *run, const struct stored *file)
{
    struct stat of_file, of_manifest;
    const struct timespec *touched = &of_file.st_ctim, *ended = &of_manifest.st_mtim;

    if (!has_its_size(a, name_of(a, run, file->name).s, file, &of_file) ||
        !look_at(a, name_of(a, run, MANIFEST_NAME).s, &of_manifest))
        return false;
    if (a->place.remote)
        return true;
    if (touched->tv_sec != ended->tv_sec ? touched->tv_sec < ended->tv_sec
                                         : touched->tv_nsec <= ended->tv_nsec)
        return true;
    return catalog_read(a, run, file, NULL, NULL);
}

/* ---- manifests ----------------------------------------------------------------------------- */

static bool read_manifest(struct catalog *a, const struct catalog_run *run, struct manifest *ret)
{
    CLEANUP(buf_deinit) struct buf text = {0};
    struct text name = text_format("%s/" MANIFEST_NAME, run->name);
    struct text path = place_path(&a->place, name.s);
    struct load load = {a, &text};
    struct stat st;
    int r;

    if (!look_at(a, name.s, &st) || !load_begin(&load, path.s, (uint64_t)st.st_size) ||
        !read_file(a, name.s, load_piece, &load))
        return false;
    r = manifest_parse(buf_slice(&text), ret);
    a->met_later_format |= r == MANIFEST_LATER;
    if (r == MANIFEST_LATER)
        return catalog_fail(a, "%s has the format of a later version of quoit: use that version",
                            path.s);
    if (r == -ERR_NO_MEMORY)
        return catalog_fail(a, "out of memory");
    if (r < 0)
        return catalog_fail(a, "%s is cut off or changed", path.s);
    return ret->run == run->number ||
           catalog_fail(a, "%s belongs to run %" PRIu32, path.s, ret->run);
}

size_t catalog_index_behind(const struct catalog *a, uint32_t run)
{
    size_t low = 0, high = a->n_runs;

    while (low < high) {
        size_t mid = low + (high - low) / 2;

        if (a->runs[mid].number <= run)
            low = mid + 1;
        else
            high = mid;
    }
    return low;
}

const struct catalog_run *catalog_run_of(const struct catalog *a, uint32_t run,
                                         const struct checksum *sum)
{
    for (size_t i = catalog_index_behind(a, run); i-- > 0 && a->runs[i].number == run;) {
        if (a->runs[i].manifest && checksum_equal(&a->runs[i].manifest->sum, sum))
            return &a->runs[i];
    }
    return NULL;
}

static const char *why_empty(const struct catalog *a)
{
    uint32_t number;

    if (listing_find(&a->files, MANIFEST_NAME))
        return "; name the folder above it";
    for (enum period every = PERIOD_HOUR; every <= PERIOD_YEAR; every++) {
        if (period_parse(every, slice_str(a->stranger.s), &number))
            return "; if it is an archive, add /PERIOD, or restore with -b BUCKET --prefix PERIOD";
    }
    return a->place.remote ? "; on a crypt remote, a wrong password hides all files" : "";
}

const struct manifest *catalog_manifest(struct catalog *a, uint32_t run)
{
    size_t behind = run ? catalog_index_behind(a, run) : a->n_runs;

    if (a->n_runs == 0) {
        catalog_fail(a, "the folder %s holds no %sbackup%s", a->path,
                     a->unfinished ? "finished " : "", why_empty(a));
        return NULL;
    }
    if (behind == 0 || (run && a->runs[behind - 1].number != run)) {
        catalog_fail(a, "the folder %s has no run %" PRIu32, a->path, run);
        return NULL;
    }
    return catalog_at(a, behind - 1);
}

const struct manifest *catalog_at(struct catalog *a, size_t i)
{
    struct catalog_run *found = &a->runs[i];
    struct manifest *m;

    if (found->manifest)
        return found->manifest;
    m = calloc(1, sizeof(*m));
    if (m && read_manifest(a, found, m))
        return found->manifest = m;
    if (m)
        manifest_deinit(m);
    else
        catalog_fail(a, "out of memory");
    free(m);
    return NULL;
}
