/* barrier: the handle's commit barrier. */
#include "client/python/native/native.h"

#include "proto/base/limits.h"

static PyObject *answer(struct native_handle *h, const struct quoit_result *r)
{
    return native_leave(h) ? native_answer(h, r, 0, 0, QUOIT_EXISTED_NOT_KNOWN) : NULL;
}

static bool enter(struct native_handle *h)
{
    if (!h->barrier)
        PyErr_SetString(PyExc_RuntimeError, "the commit barrier is not open");
    return h->barrier && native_enter(h);
}

PyObject *native_barrier_open(PyObject *self, PyObject *args)
{
    struct native_handle *h = (struct native_handle *)self;
    uint32_t ids[LIMIT_BUCKETS_MAX] = {0};
    struct quoit_options o = {0};
    struct quoit_result r;
    const char *packed;
    Py_ssize_t len;

    if (!PyArg_ParseTuple(args, "y#" NATIVE_OPTIONS, &packed, &len, NATIVE_OPTIONS_INTO(h, o)))
        return NULL;
    if (h->barrier || (size_t)len > sizeof(ids))
        return PyErr_Format(PyExc_RuntimeError, "a second barrier, or too many buckets");
    memcpy(ids, packed, (size_t)len);
    if (!native_enter(h))
        return NULL;
    r.code = quoit_barrier_open(h->q, ids, (size_t)len / sizeof(ids[0]), &o, &h->barrier, &r);
    return answer(h, &r);
}

PyObject *native_barrier_next(PyObject *self, PyObject *holds)
{
    struct native_handle *h = (struct native_handle *)self;
    struct quoit_barrier_key key = {.size = sizeof(key)};
    struct quoit_result r;

    if (!enter(h))
        return NULL;
    r.code = holds == Py_True ? quoit_barrier_hold(h->barrier, &r) : 0;
    if (r.code == 0)
        r.code = quoit_barrier_next(h->barrier, &key, &r);
    if (r.code != 0)
        return answer(h, &r);
    if (!native_leave(h))
        return NULL;
    return Py_BuildValue("i(Iy#y#)", 0, key.bucket, key.key, (Py_ssize_t)key.key_len, key.sort_key,
                         (Py_ssize_t)key.sort_key_len);
}

PyObject *native_barrier_release(PyObject *self, PyObject *unused)
{
    struct native_handle *h = (struct native_handle *)self;
    struct quoit_result r;

    if (!enter(h))
        return NULL;
    r.code = quoit_barrier_release(h->barrier, &r);
    return answer(h, &r);
}
