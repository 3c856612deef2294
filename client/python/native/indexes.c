/* indexes: creates, drops and lists indexes. */
#include "client/python/native/native.h"

static PyObject *index_list(const struct quoit_indexes *told)
{
    PyObject *list = PyList_New(0);

    for (size_t i = 0; list && i < told->n_indexes; i++) {
        const struct quoit_index *x = told->indexes[i];

        list = native_append(
            list, Py_BuildValue("ssNiziIKN", x->bucket_name, x->name, native_text(x->path),
                                x->is_global, x->tag, x->state, x->permille,
                                (unsigned long long)x->lag_ms, native_text(x->order_by)));
    }
    return list;
}

PyObject *native_index(PyObject *self, PyObject *args)
{
    struct native_handle *h = (struct native_handle *)self;
    struct quoit_indexes told = {.size = sizeof(told)};
    struct quoit_index index = {.size = sizeof(index)};
    struct quoit_options o = {0};
    struct quoit_result r;
    int is_global = false;

    if (!PyArg_ParseTuple(args, "I" NATIVE_OPTIONS "|sspzz", &index.bucket,
                          NATIVE_OPTIONS_INTO(self, o), &index.name, &index.path, &is_global,
                          &index.tag, &index.order_by) ||
        !native_enter(h))
        return NULL;
    index.is_global = is_global;
    if (index.path)
        quoit_index_create(h->q, &index, &told, &o, &r);
    else if (index.name)
        quoit_index_drop(h->q, &index, &told, &o, &r);
    else
        quoit_index_list(h->q, index.bucket, true, &told, &o, &r);
    if (!native_leave(h))
        return NULL;
    return Py_BuildValue("iN", r.code, r.code < 0 ? native_sentence(h, &r) : index_list(&told));
}
