/* scans: the handle's iterator, counts, range deletes, and what a query would read.
 *
 * Records cross into Python in batches. Taking the interpreter's lock back for each one would cost
 * up to 5 ms a record beside a busy thread, and asyncio a change of threads. A record's bytes last
 * only until the next, so a batch is copied first, and becomes objects afterwards.
 */
#include "client/python/native/native.h"

#include <stdlib.h>
#include <time.h>

/* No record joins a batch whose first one is this old: matches of a prefix may be rare. */
#define BATCH_MS 10u

enum part {
    PART_KEY,
    PART_SORT_KEY,
    PART_VALUE,
    PART_PAGE,
    PARTS
};

struct row {
    char *bytes; /* the parts, one after the other */
    size_t len[PARTS];
    struct quoit_version version;
    uint64_t expires_ms;
    enum quoit_type type;
};

int native_read_query(PyObject *tuple, void *ret)
{
    struct quoit_query *query = ret;
    int reverse, keys_only;

    if (!PyArg_ParseTuple(tuple, "y#y#y#y#y#y#ppn", &query->key, &query->key_len, &query->prefix,
                          &query->prefix_len, &query->start, &query->start_len, &query->end,
                          &query->end_len, &query->from, &query->from_len, &query->to,
                          &query->to_len, &reverse, &keys_only, &query->spread))
        return 0;
    query->reverse = reverse;
    query->keys_only = keys_only;
    return 1;
}

static bool read_query(PyObject *self, PyObject *args, struct quoit_options *o,
                       struct quoit_query *query, int *ret_deletes)
{
    return PyArg_ParseTuple(args, "I" NATIVE_OPTIONS "O&KKz|p;page must be str or None", &o->bucket,
                            NATIVE_OPTIONS_INTO(self, *o), native_read_query, query, &query->limit,
                            &query->deadline_ms, &query->page, ret_deletes);
}

static PyObject *progress_tuple(const struct native_handle *h, int code,
                                const struct quoit_progress *p)
{
    const struct quoit_result r = {
        .code = code, .text = p->text && *p->text ? p->text : quoit_error_text(code), .node = ""};

    return Py_BuildValue("iNKIzK", code, native_sentence(h, &r), (unsigned long long)p->n_records,
                         p->n_done, p->page, (unsigned long long)p->n_failed);
}

PyObject *native_sweep(PyObject *self, PyObject *args)
{
    struct native_handle *h = (struct native_handle *)self;
    struct quoit_progress progress = {.size = sizeof(progress)};
    struct quoit_query query = {.size = sizeof(query)};
    struct quoit_options o = {0};
    int deletes = false, r;

    if (!read_query(self, args, &o, &query, &deletes) || !native_enter(h))
        return NULL;
    r = (deletes ? quoit_del_range : quoit_count)(h->q, &query, &o, NULL, NULL, &progress);
    return native_leave(h) ? progress_tuple(h, r, &progress) : NULL;
}

PyObject *native_explain(PyObject *self, PyObject *args)
{
    struct native_handle *h = (struct native_handle *)self;
    struct quoit_reach reach = {.size = sizeof(reach)};
    struct quoit_query query = {.size = sizeof(query)};
    struct quoit_options o = {0};
    struct quoit_result r;
    int unused;

    if (!read_query(self, args, &o, &query, &unused) || !native_enter(h))
        return NULL;
    quoit_explain(h->q, &query, &reach, &o, &r);
    if (!native_leave(h))
        return NULL;
    return Py_BuildValue("iN", r.code, r.code < 0 ? native_sentence(h, &r) : native_reach(&reach));
}

PyObject *native_scan_end(PyObject *self, PyObject *unused)
{
    struct native_handle *h = (struct native_handle *)self;

    if (!h->is_busy) {
        quoit_iter_free(h->it);
        h->it = NULL;
        quoit_select_close(h->select);
        h->select = NULL;
    }
    return Py_NewRef(Py_None);
}

PyObject *native_scan_begin(PyObject *self, PyObject *args)
{
    struct native_handle *h = (struct native_handle *)self;
    struct quoit_progress progress = {.size = sizeof(progress)};
    struct quoit_query query = {.size = sizeof(query)};
    struct quoit_options o = {0};
    int unused, r;

    if (!read_query(self, args, &o, &query, &unused) || !native_is_ready(h))
        return NULL;
    quoit_iter_free(h->it);
    h->it = NULL;
    r = quoit_iter_new(h->q, &query, &o, &h->it);
    if (r == 0)
        return Py_NewRef(Py_None);
    progress.text = quoit_query_fault(&query, o.bucket);
    return progress_tuple(h, r, &progress);
}

/* ---- batches ------------------------------------------------------------------------------- */

static uint64_t now_ms(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

/* Returns the number of bytes, or 0 if memory lacks: a key is never empty. */
static size_t copy_row(struct quoit_iter *it, const struct quoit_record *r, struct row *ret)
{
    struct quoit_progress progress = {.size = sizeof(progress)};
    int e = quoit_iter_progress(it, &progress);
    const void *parts[PARTS] = {r->key, r->sort_key, r->value, progress.page};
    struct row row = {.len = {r->key_len, r->sort_key_len, r->value_len,
                              parts[PART_PAGE] ? strlen(progress.page) : 0},
                      .version = r->version,
                      .expires_ms = quoit_iter_expires_ms(it),
                      .type = quoit_iter_type(it)};
    size_t at = 0;

    row.bytes =
        e < 0 ? NULL : malloc(r->key_len + r->sort_key_len + r->value_len + row.len[PART_PAGE]);
    if (!row.bytes)
        return 0;
    for (size_t i = 0; i < PARTS; at += row.len[i++]) {
        if (parts[i])
            memcpy(row.bytes + at, parts[i], row.len[i]);
    }
    *ret = row;
    return at;
}

/* False: memory lacks. *ret_n counts on from 0. */
static bool fill(struct quoit_iter *it, struct row *rows, size_t *ret_n, int *ret_code)
{
    struct quoit_record record;
    uint64_t end_ms = 0;
    size_t bytes = 0, n;

    while ((*ret_code = quoit_iter_next(it, &record)) == 0) {
        n = copy_row(it, &record, &rows[*ret_n]);
        if (n == 0)
            return false;
        bytes += n;
        if (++*ret_n == 1)
            end_ms = now_ms() + BATCH_MS;
        if (*ret_n == NATIVE_BATCH_ROWS || bytes >= NATIVE_BATCH_BYTES || now_ms() > end_ms)
            break;
    }
    return true;
}

static PyObject *row_list(const struct row *rows, size_t n)
{
    PyObject *list = PyList_New(0);

    for (const struct row *r = rows; list && r < rows + n; r++) {
        const char *sort_key = r->bytes + r->len[PART_KEY];
        const char *value = sort_key + r->len[PART_SORT_KEY];
        const char *page = r->len[PART_PAGE] ? value + r->len[PART_VALUE] : NULL;

        list =
            native_append(list, Py_BuildValue("y#y#y#KKKiz#", r->bytes, r->len[PART_KEY], sort_key,
                                              r->len[PART_SORT_KEY], value, r->len[PART_VALUE],
                                              (unsigned long long)r->version.hlc,
                                              (unsigned long long)r->version.actor,
                                              (unsigned long long)r->expires_ms, (int)r->type, page,
                                              r->len[PART_PAGE]));
    }
    return list;
}

static PyObject *batch_tuple(const struct native_handle *h, const struct row *rows, size_t n,
                             int code, const struct quoit_progress *progress)
{
    PyObject *list = row_list(rows, n);

    return list ? Py_BuildValue("NN", list, progress_tuple(h, code, progress)) : NULL;
}

PyObject *native_scan_next(PyObject *self, PyObject *unused)
{
    struct native_handle *h = (struct native_handle *)self;
    struct quoit_progress progress = {.size = sizeof(progress)};
    struct row *rows;
    PyObject *ret = NULL;
    bool has_memory;
    size_t n = 0;
    int code;

    if (!h->it)
        return PyErr_Format(PyExc_RuntimeError, "the handle of libquoit has no scan");
    rows = PyMem_Malloc(NATIVE_BATCH_ROWS * sizeof(*rows));
    if (!rows)
        return PyErr_NoMemory();
    if (native_enter(h)) {
        has_memory = fill(h->it, rows, &n, &code) && quoit_iter_progress(h->it, &progress) == 0;
        if (native_leave(h))
            ret = has_memory ? batch_tuple(h, rows, n, code, &progress) : PyErr_NoMemory();
    }
    while (n > 0)
        free(rows[--n].bytes);
    PyMem_Free(rows);
    return ret;
}
