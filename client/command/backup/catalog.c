/* catalog: see catalog.h. This file reads the directory and its files. */
#include "client/command/backup/catalog.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdarg.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/command/progress.h"
#include "proto/base/array.h"
#include "proto/base/c_string.h"
#include "proto/base/err.h"
#include "proto/os/file.h"

#define RUN_PREFIX "run-"
#define RUN_NAME RUN_PREFIX "%06" PRIu32
#define RUN_MAX 999999999u /* a run each second for thirty years; the next number cannot overflow */
#define READ_BYTES (256u << 10)
/* Of a file that is held in memory: a token, or a manifest with all bounds of a cluster. */
#define LOAD_BYTES_MAX (128u << 20)
#define PATH_BYTES_MAX                                                                             \
    (TEXT_BYTES - 128) /* a struct text has room for a run and a file behind it */

bool catalog_fail(struct catalog *a, const char *format, ...)
{
    struct text why; /* an argument may be a->why */
    va_list args;

    va_start(args, format);
    vsnprintf(why.s, sizeof(why.s), format, args);
    va_end(args);
    a->why = why;
    return false;
}

struct text catalog_run_path(const struct catalog *a, uint32_t run, const char *suffix)
{
    const char *slash = *a->path && a->path[strlen(a->path) - 1] == '/' ? "" : "/";

    return text_format("%s%s" RUN_NAME "%s", a->path, slash, run, suffix);
}

/* ---- the list of runs ---------------------------------------------------------------------- */

/* The number of the run whose folder has this name with this suffix, or 0. */
static uint32_t run_named(const char *name, const char *suffix)
{
    unsigned long n;

    if (!slice_begins(slice_str(name), slice_str(RUN_PREFIX)))
        return 0;
    n = strtoul(name + strlen(RUN_PREFIX), NULL, 10);
    return n <= RUN_MAX && !strcmp(name, text_format(RUN_NAME "%s", (uint32_t)n, suffix).s)
               ? (uint32_t)n
               : 0;
}

static bool is_stranger(const char *name)
{
    static const char *const known[] = {CATALOG_LOCK,  "lost+found", "Thumbs.db",
                                        "desktop.ini", "@eaDir",     "#recycle"};

    return *name != '.' && chars_find(known, sizeof(known) / sizeof(known[0]), name) < 0;
}

static bool note_entry(struct catalog *a, const char *name, size_t *cap)
{
    uint32_t number = run_named(name, ""), unfinished = run_named(name, CATALOG_UNFINISHED);
    struct catalog_run *runs;

    if (unfinished)
        a->unfinished = unfinished;
    else if (!number && is_stranger(name))
        a->stranger = text_safe(name);
    if (!number)
        return true;
    runs = array_grow(a->runs, cap, a->n_runs + 1, sizeof(*runs));
    if (!runs)
        return false;
    a->runs = runs;
    runs[a->n_runs++] = (struct catalog_run){.number = number};
    return true;
}

static int compare_runs(const void *left, const void *right)
{
    const struct catalog_run *a = left, *b = right;

    return (a->number > b->number) - (a->number < b->number);
}

bool catalog_open(struct catalog *a, const char *path)
{
    const struct dirent *entry;
    size_t cap = 0;
    DIR *dir;
    int error;

    *a = (struct catalog){.path = path};
    if (strlen(path) > PATH_BYTES_MAX)
        return catalog_fail(a, "the folder's path has more than %d bytes", PATH_BYTES_MAX);
    dir = opendir(path);
    if (!dir)
        return catalog_fail(a, "cannot read the folder %s: %s", path, strerror(errno));
    do {
        errno = 0;
        entry = readdir(dir);
    } while (entry && note_entry(a, entry->d_name, &cap));
    error = errno;
    closedir(dir);
    if (a->n_runs > 0)
        qsort(a->runs, a->n_runs, sizeof(*a->runs), compare_runs);
    return !error || catalog_fail(a, "cannot read the folder %s: %s", path, strerror(error));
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
}

/* ---- files --------------------------------------------------------------------------------- */

static struct text path_of(const struct catalog *a, uint32_t run, const char *name)
{
    return catalog_run_path(a, run, text_format("/%s", name).s);
}

static bool cannot_read(struct catalog *a, const char *path)
{
    if (errno == ENOENT)
        return catalog_fail(a, "%s is missing", path);
    return catalog_fail(a, "cannot read %s: %s", path, strerror(errno));
}

static bool pass_on(struct catalog *a, int fd, const char *path, struct summer *summer,
                    bool (*take)(void *ctx, struct slice bytes), void *ctx)
{
    CLEANUP(buf_deinit) struct buf piece = {0};

    if (buf_reserve(&piece, READ_BYTES) < 0)
        return catalog_fail(a, "out of memory");
    while (!interrupted()) {
        ssize_t n = read(fd, piece.data, READ_BYTES);

        if (n <= 0)
            return n == 0 || cannot_read(a, path);
        if (summer)
            summer_add(summer, slice_of(piece.data, (size_t)n));
        if (take && !take(ctx, slice_of(piece.data, (size_t)n)))
            return false;
    }
    return catalog_fail(a, "interrupted");
}

static bool read_file(struct catalog *a, const char *path, struct summer *summer,
                      bool (*take)(void *ctx, struct slice bytes), void *ctx)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY);
    bool is_read;

    if (fd < 0)
        return cannot_read(a, path);
    is_read = pass_on(a, fd, path, summer, take, ctx);
    close(fd);
    return is_read;
}

/* Opening a pipe would block, and a device may have no end. */
static bool look_at(struct catalog *a, const char *path, struct stat *ret)
{
    if (stat(path, ret) < 0)
        return cannot_read(a, path);
    return S_ISREG(ret->st_mode) || catalog_fail(a, "%s is not a regular file", path);
}

static bool has_its_size(struct catalog *a, const char *path, const struct stored *file,
                         struct stat *ret)
{
    if (!look_at(a, path, ret))
        return false;
    return (uint64_t)ret->st_size == file->n_bytes ||
           catalog_fail(a, "%s is %s: it has %s bytes instead of %s", path,
                        (uint64_t)ret->st_size < file->n_bytes ? "cut off" : "changed",
                        text_count((uint64_t)ret->st_size).s, text_count(file->n_bytes).s);
}

bool catalog_read(struct catalog *a, const struct manifest *run, const struct stored *file,
                  bool (*take)(void *ctx, struct slice bytes), void *ctx)
{
    struct text path = path_of(a, run->run, file->name);
    struct summer *summer;
    struct checksum sum;
    struct stat st;
    bool is_read;

    if (!has_its_size(a, path.s, file, &st))
        return false;
    summer = summer_new();
    if (!summer)
        return catalog_fail(a, "out of memory");
    is_read = read_file(a, path.s, summer, take, ctx);
    sum = summer_sum(summer);
    summer_free(summer);
    return is_read && (checksum_equal(&sum, &file->sum) ||
                       catalog_fail(a, "%s is changed: its checksum is wrong", path.s));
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

    return load_begin(&load, path_of(a, run->run, file->name).s, file->n_bytes) &&
           catalog_read(a, run, file, load_piece, &load);
}

bool catalog_glance(struct catalog *a, const struct manifest *run, const struct stored *file)
{
    struct stat of_file, of_manifest;
    const struct timespec *touched = &of_file.st_ctim, *ended = &of_manifest.st_mtim;

    if (!has_its_size(a, path_of(a, run->run, file->name).s, file, &of_file) ||
        !look_at(a, path_of(a, run->run, MANIFEST_NAME).s, &of_manifest))
        return false;
    if (touched->tv_sec != ended->tv_sec ? touched->tv_sec < ended->tv_sec
                                         : touched->tv_nsec <= ended->tv_nsec)
        return true;
    return catalog_read(a, run, file, NULL, NULL);
}

/* ---- manifests ----------------------------------------------------------------------------- */

static bool read_manifest(struct catalog *a, uint32_t run, struct manifest *ret)
{
    CLEANUP(buf_deinit) struct buf text = {0};
    struct text path = path_of(a, run, MANIFEST_NAME);
    struct load load = {a, &text};
    struct stat st;
    int r;

    if (!look_at(a, path.s, &st) || !load_begin(&load, path.s, (uint64_t)st.st_size) ||
        !read_file(a, path.s, NULL, load_piece, &load))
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
    return ret->run == run || catalog_fail(a, "%s belongs to run %" PRIu32, path.s, ret->run);
}

const struct manifest *catalog_manifest(struct catalog *a, uint32_t run)
{
    struct catalog_run *found, wanted = {.number = run};
    struct manifest *m;

    if (a->n_runs == 0) {
        catalog_fail(a, "the folder %s holds no %sbackup%s", a->path,
                     a->unfinished ? "finished " : "",
                     file_exists(a->path, MANIFEST_NAME) ? "; name the folder above it" : "");
        return NULL;
    }
    found = run ? bsearch(&wanted, a->runs, a->n_runs, sizeof(wanted), compare_runs)
                : &a->runs[a->n_runs - 1];
    if (!found) {
        catalog_fail(a, "the folder %s has no run %" PRIu32, a->path, run);
        return NULL;
    }
    if (found->manifest)
        return found->manifest;
    m = calloc(1, sizeof(*m));
    if (m && read_manifest(a, found->number, m))
        return found->manifest = m;
    if (m)
        manifest_deinit(m);
    else
        catalog_fail(a, "out of memory");
    free(m);
    return NULL;
}
