/* watch: the change feed. A handle with a watch is used for nothing else.
 *
 * Only opening blocks. Events are fetched without waiting and with the GIL held, and Python waits
 * on the handle's descriptor. So the resume token can be read at any time.
 */
#include "client/python/native/native.h"

PyObject *native_watch_open(PyObject *self, PyObject *args)
{
    struct native_handle *h = (struct native_handle *)self;
    struct quoit_watch_how how = {.size = sizeof(how)};
    struct quoit_query query = {.size = sizeof(query)};
    struct quoit_options o = {0};
    struct quoit_result r;
    int initial, once;

    if (!PyArg_ParseTuple(args, "I" NATIVE_OPTIONS "O&(zpp)", &o.bucket, NATIVE_OPTIONS_INTO(h, o),
                          native_read_query, &query, &how.token, &initial, &once))
        return NULL;
    if (h->watch)
        return PyErr_Format(PyExc_RuntimeError, "the handle of libquoit has a watch already");
    if (!native_enter(h))
        return NULL;
    how.initial = initial;
    how.once = once;
    r.code = quoit_watch_open(h->q, &query, &how, &o, &h->watch, &r);
    if (!native_leave(h))
        return NULL;
    if (r.code < 0)
        return native_answer(h, &r, 0, 0, QUOIT_EXISTED_NOT_KNOWN);
    quoit_stop_when(h->q, NULL, NULL); /* its callback expects that the lock was given up */
    return Py_NewRef(Py_None);
}

static bool has_watch(const struct native_handle *h)
{
    if (!native_is_ready(h))
        return false;
    if (!h->watch)
        PyErr_SetString(PyExc_RuntimeError, "the handle of libquoit has no watch");
    return h->watch;
}

/* Py_BuildValue makes None of a NULL pointer. */
#define BYTES(data, len) (data) ? (const char *)(data) : "", (Py_ssize_t)(len)

static PyObject *event_tuple(const struct quoit_event *e)
{
    const struct quoit_record *r = &e->record;

    if (e->kind == QUOIT_EVENT_DROP)
        return Py_BuildValue("iy#y#N", (int)e->kind, BYTES(e->start, e->start_len),
                             BYTES(e->end, e->end_len), PyBool_FromLong(e->by_first_part));
    return Py_BuildValue("iy#y#y#KKKi", (int)e->kind, BYTES(r->key, r->key_len),
                         BYTES(r->sort_key, r->sort_key_len), BYTES(r->value, r->value_len),
                         (unsigned long long)r->version.hlc, (unsigned long long)r->version.actor,
                         (unsigned long long)e->expires_ms, (int)e->type);
}

PyObject *native_watch_next(PyObject *self, PyObject *events)
{
    struct native_handle *h = (struct native_handle *)self;
    struct quoit_event event = {.size = sizeof(event)};
    struct quoit_result r;
    int code;

    if (!has_watch(h))
        return NULL;
    code = quoit_watch_next(h->watch, 0, &event, &r);
    if (code < 0)
        return Py_BuildValue("iN", code, native_sentence(h, &r));
    if (code != 0)
        return Py_BuildValue("ii", code, quoit_wait_ms(h->q));
    events = native_append(Py_NewRef(events), event_tuple(&event));
    if (!events) { /* the watch must not go on without this event */
        quoit_watch_close(h->watch);
        h->watch = NULL;
        return NULL;
    }
    Py_DECREF(events);
    return Py_BuildValue("ii", 0, 0);
}

PyObject *native_watch_token(PyObject *self, PyObject *unused)
{
    const struct native_handle *h = (struct native_handle *)self;
    const char *token;

    if (h->is_busy || !h->watch)
        return Py_NewRef(Py_None);
    token = quoit_watch_token(h->watch);
    return token ? native_text(token) : PyErr_NoMemory();
}

PyObject *native_drops(PyObject *module, PyObject *args)
{
    struct quoit_event drop = {.size = sizeof(drop), .kind = QUOIT_EVENT_DROP};
    const char *key;
    Py_ssize_t key_len;
    int by_first_part;

    if (!PyArg_ParseTuple(args, "y#y#py#", &drop.start, &drop.start_len, &drop.end, &drop.end_len,
                          &by_first_part, &key, &key_len))
        return NULL;
    drop.by_first_part = by_first_part;
    return PyBool_FromLong(quoit_event_drops(&drop, key, (size_t)key_len));
}
