/* handle: opens, polls and closes a handle, and lets Python stop its blocking calls. */
#include "client/python/native/native.h"

_Thread_local struct native_handle *native_answering;

bool native_is_ready(const struct native_handle *h)
{
    if (h->q && !h->is_busy)
        return true;
    PyErr_SetString(PyExc_RuntimeError, "the handle of libquoit is closed, or in another call");
    return false;
}

bool native_enter(struct native_handle *h)
{
    if (!native_is_ready(h))
        return false;
    h->is_busy = true;
    h->has_raised = false;
    h->thread = native_unlock();
    return true;
}

bool native_leave(struct native_handle *h)
{
    native_lock(h->thread);
    h->is_busy = false;
    return !h->has_raised;
}

/* Python's signal handlers run here. One that calls quoit gets another handle from the pool. */
static bool is_to_stop(void *ctx)
{
    struct native_handle *h = ctx;
    PyObject *answer = NULL;
    bool stops;

    if (h->has_raised)
        return true;
    native_lock(h->thread);
    if (PyErr_CheckSignals() == 0)
        answer = PyObject_CallMethod(&h->base, "is_to_stop", NULL);
    h->has_raised = !answer;
    stops = answer != Py_False;
    Py_XDECREF(answer);
    h->thread = native_unlock();
    return stops;
}

PyObject *native_open(PyObject *self, PyObject *args)
{
    struct native_handle *h = (struct native_handle *)self;
    struct quoit_security security = {.size = sizeof(security)};
    struct quoit_config config;
    char why[QUOIT_WHY_BYTES];
    const char *zone;
    PyObject *tls;
    int direct, live_only, r;

    quoit_config_init(&config);
    config.client = "quoit-python " QUOIT_VERSION;
    if (!PyArg_ParseTuple(args, "sIipOzzzp:connect", &config.endpoints, &config.timeout_ms,
                          &config.level, &direct, &tls, &security.user, &security.password, &zone,
                          &live_only) ||
        (tls != Py_None && !PyArg_Parse(tls, "y", &security.tls_dir)))
        return NULL;
    if (h->answers)
        return PyErr_Format(PyExc_RuntimeError, "a handle of libquoit is opened only once");
    config.direct = direct;
    quoit_config_set_zone(&config, zone);
    h->told.size = sizeof(h->told);
    h->txn.size = sizeof(h->txn);
    h->activity.size = sizeof(h->activity);
    h->endpoints = native_text(config.endpoints);
    h->answers = PyList_New(0);
    if (!h->endpoints || !h->answers)
        return NULL;
    r = quoit_new_secure(&config, &security, why, &h->q);
    if (r == 0) {
        quoit_stop_when(h->q, is_to_stop, h);
        quoit_set_live_only(h->q, live_only);
    }
    /* The general sentence adds nothing to the code. */
    return Py_BuildValue("iN", r, native_text(strcmp(why, quoit_error_text(r)) != 0 ? why : ""));
}

/* A handle stays busy for ever if its thread has ended inside a call: in a forked child, or at the
 * interpreter's exit. It cannot be freed then. */
static void release(struct native_handle *h)
{
    struct native_handle *outer = native_answering; /* its callback may have run a __del__ */

    if (h->is_busy)
        return;
    h->is_busy = true;
    native_answering = h;
    quoit_iter_free(h->it);
    quoit_select_close(h->select);
    h->select = NULL;
    quoit_barrier_close(h->barrier);
    h->barrier = NULL;
    quoit_watch_close(h->watch);
    h->watch = NULL;
    quoit_lease_free(h->lease);
    h->lease = NULL;
    quoit_free(h->q);
    h->it = NULL;
    h->q = NULL;
    native_answering = outer;
    h->is_busy = false;
}

PyObject *native_close(PyObject *self, PyObject *unused)
{
    release((struct native_handle *)self);
    return Py_NewRef(Py_None);
}

void native_dealloc(PyObject *self)
{
    struct native_handle *h = (struct native_handle *)self;
    PyTypeObject *type = Py_TYPE(self);
    PyObject *kind, *value, *traceback;

    PyErr_Fetch(&kind, &value, &traceback);
    release(h);
    Py_XDECREF(h->endpoints);
    Py_XDECREF(h->answers);
    PyErr_Restore(kind, value, traceback);
    ((freefunc)PyType_GetSlot(type, Py_tp_free))(self);
    Py_DECREF(type);
}

/* Keeps the interpreter's lock, as it does not wait and its callbacks make objects. */
PyObject *native_poll(PyObject *self, PyObject *unused)
{
    struct native_handle *h = (struct native_handle *)self;
    struct native_handle *outer = native_answering;
    PyObject *fresh = PyList_New(0), *answers;
    int wait_ms = -1;

    if (!fresh)
        return NULL;
    if (h->q && !h->is_busy) {
        h->is_busy = true;
        native_answering = h;
        if (quoit_poll(h->q, 0) >= 0)
            wait_ms = quoit_wait_ms(h->q);
        native_answering = outer;
        h->is_busy = false;
    }
    answers = h->answers;
    h->answers = fresh;
    return Py_BuildValue("Ni", answers, wait_ms);
}

PyObject *native_fileno(PyObject *self, PyObject *unused)
{
    const struct native_handle *h = (struct native_handle *)self;

    return native_is_ready(h) ? PyLong_FromLong(quoit_fd(h->q)) : NULL;
}
