/* trash: lists and changes the trash. */
#include "client/python/native/native.h"

static PyObject *item_list(const struct quoit_trash *told)
{
    PyObject *list = PyList_New(0);

    for (size_t i = 0; list && i < told->n_items; i++) {
        const struct quoit_trash_item *x = told->items[i];

        list = native_append(list,
                             Py_BuildValue("IKsisKK", x->keys->bucket, (unsigned long long)x->drop,
                                           x->keys->bucket_name, x->is_bucket, x->by,
                                           (unsigned long long)x->dropped_ms,
                                           (unsigned long long)x->until_ms));
    }
    return list;
}

PyObject *native_trash(PyObject *self, PyObject *args)
{
    struct native_handle *h = (struct native_handle *)self;
    struct quoit_trash_request request = {.size = sizeof(request)};
    struct quoit_trash told = {.size = sizeof(told)};
    unsigned long long drop = 0, grace_ms = 0;
    struct quoit_options o = {0};
    struct quoit_result r;
    int order = QUOIT_TRASH_LIST;

    if (!PyArg_ParseTuple(args, NATIVE_OPTIONS "|iIKsKy#y#y#", NATIVE_OPTIONS_INTO(self, o), &order,
                          &request.bucket, &drop, &request.name, &grace_ms, &request.prefix.data,
                          &request.prefix.len, &request.start.data, &request.start.len,
                          &request.end.data, &request.end.len) ||
        !native_enter(h))
        return NULL;
    request.order = (enum quoit_trash_order)order;
    request.drop = drop;
    request.grace_ms = grace_ms;
    quoit_trash(h->q, &request, &told, &o, &r);
    if (!native_leave(h))
        return NULL;
    return Py_BuildValue("iN", r.code, r.code < 0 ? native_sentence(h, &r) : item_list(&told));
}
