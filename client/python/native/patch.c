/* patch: the parts of an update that are about fields. */
#include "client/python/native/native.h"

#include <stdlib.h>

void native_update_deinit(struct native_update *u)
{
    PyMem_Free(u->increments);
    PyMem_Free(u->parameters);
}

bool native_read_where(PyObject *tuple, struct native_update *ret)
{
    struct quoit_update *u = &ret->update;
    PyObject *parameters;

    if (!PyArg_ParseTuple(tuple, "yO!", &u->where, &PyTuple_Type, &parameters))
        return false;
    u->n_parameters = (size_t)PyTuple_Size(parameters);
    u->parameters = ret->parameters = native_read_parameters(parameters, u->n_parameters);
    return ret->parameters;
}

bool native_read_patch(PyObject *tuple, struct native_update *ret)
{
    struct quoit_update *u = &ret->update;
    PyObject *increments;
    int upsert, gives_new;

    if (!PyArg_ParseTuple(tuple, "y#O!pp", &u->value, &u->value_len, &PyTuple_Type, &increments,
                          &upsert, &gives_new))
        return false;
    u->upsert = upsert;
    u->gives_new = gives_new;
    u->n_increments = (size_t)PyTuple_Size(increments);
    u->increments = ret->increments = PyMem_Calloc(u->n_increments + 1, sizeof(*ret->increments));
    if (!ret->increments)
        return PyErr_NoMemory() != NULL;
    for (size_t i = 0; i < u->n_increments; i++) {
        if (!PyArg_ParseTuple(PyTuple_GetItem(increments, (Py_ssize_t)i), "yy",
                              &ret->increments[i].path, &ret->increments[i].amount))
            return false;
    }
    return true;
}

PyObject *native_patched(PyObject *module, PyObject *args)
{
    __attribute__((cleanup(native_update_deinit))) struct native_update u = {0};
    struct quoit_mistake m = {.size = sizeof(m)};
    PyObject *update, *result;
    const char *document;
    void *patched;
    size_t len;
    int r;

    if (!PyArg_ParseTuple(args, "Oy#", &update, &document, &len) || !native_read_update(update, &u))
        return NULL;
    r = quoit_patch_apply(&u.update, document, len, &patched, &len);
    if (r < 0) {
        bool is_invalid = quoit_update_validate(&u.update, &m) < 0;

        return Py_BuildValue("iN", r, native_text(is_invalid ? m.text : quoit_error_text(r)));
    }
    result = Py_BuildValue("iy#", 0, patched, (Py_ssize_t)len);
    free(patched);
    return result;
}
