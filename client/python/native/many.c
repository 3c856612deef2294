/* many: Python bindings for the batch calls, which get, put or delete many keys at once. */
#include "client/python/native/native.h"

/* The bytes at this place of the item; none if the item is shorter. */
static bool read_part(PyObject *item, Py_ssize_t at, const void **ret, size_t *ret_len)
{
    Py_ssize_t n = PyTuple_Size(item), len = 0;
    char *data = NULL;

    if (n < 0 || (at < n && PyBytes_AsStringAndSize(PyTuple_GetItem(item, at), &data, &len) < 0))
        return false;
    *ret = data;
    *ret_len = (size_t)len;
    return true;
}

static bool read_record(PyObject *item, struct quoit_record *r)
{
    Py_ssize_t len;

    if (!PyUnicode_CheckExact(item))
        return read_part(item, 0, &r->key, &r->key_len) &&
               read_part(item, 1, &r->sort_key, &r->sort_key_len) &&
               read_part(item, 2, &r->value, &r->value_len);
    r->key = PyUnicode_AsUTF8AndSize(item, &len);
    r->key_len = r->key ? (size_t)len : 0;
    return r->key != NULL;
}

static bool read_records(PyObject *items, struct quoit_record *records, Py_ssize_t n)
{
    for (Py_ssize_t i = 0; i < n; i++) {
        if (!read_record(PyList_GetItem(items, i), &records[i]))
            return false;
    }
    return true;
}

static PyObject *result_at(const struct native_handle *h, const struct quoit_many *many, size_t i,
                           bool is_get, bool is_brief)
{
    const struct quoit_result *r = &many->results[i];

    if (r->code < 0 || !is_brief)
        return native_answer(h, r, many->expires_ms[i], many->ttl_ms[i], many->existed[i]);
    if (r->code == 0 && is_get)
        return PyBytes_FromStringAndSize(r->value, (Py_ssize_t)r->value_len);
    return Py_NewRef(Py_None);
}

/* If the call was refused as a whole, that is the failure of each of its n keys. */
static PyObject *outcome(const struct native_handle *h, int code, const struct quoit_many *many,
                         size_t n, bool is_get, bool is_brief)
{
    const struct quoit_result refusal = {.code = code, .text = many->text, .node = ""};
    PyObject *list = PyList_New(0);

    for (size_t i = 0; list && i < n; i++)
        list =
            native_append(list, code < 0 ? native_answer(h, &refusal, 0, 0, QUOIT_EXISTED_NOT_KNOWN)
                                         : result_at(h, many, i, is_get, is_brief));
    return Py_BuildValue("nN", code < 0 ? (Py_ssize_t)n : code, list);
}

PyObject *native_many(PyObject *self, PyObject *args)
{
    struct native_handle *h = (struct native_handle *)self;
    struct quoit_many many = {.size = sizeof(many)};
    struct quoit_options o = {0};
    struct quoit_record *records;
    struct quoit_life life;
    PyObject *items, *ret = NULL;
    int op, is_brief, r;
    size_t n;

    if (!PyArg_ParseTuple(args, "Ii" NATIVE_OPTIONS "O!" NATIVE_LIFE "p", &o.bucket, &op,
                          NATIVE_OPTIONS_INTO(h, o), &PyList_Type, &items, NATIVE_LIFE_INTO(life),
                          &is_brief))
        return NULL;
    n = (size_t)PyList_Size(items);
    records = PyMem_Calloc(n, sizeof(*records));
    if (!records)
        return PyErr_NoMemory();
    if (read_records(items, records, (Py_ssize_t)n) && native_enter(h)) {
        if (op == NATIVE_GET)
            r = quoit_get_many(h->q, records, n, &o, &many);
        else if (op == NATIVE_PUT)
            r = quoit_put_many_timed(h->q, records, n, native_life(&life), &o, &many);
        else
            r = quoit_del_many(h->q, records, n, &o, &many);
        if (native_leave(h))
            ret = outcome(h, r, &many, n, op == NATIVE_GET, is_brief);
    }
    PyMem_Free(records);
    return ret;
}
