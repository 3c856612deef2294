/* execute: an UPDATE or DELETE, from its text to its end in one call. */
#include "client/python/native/native.h"

static PyObject *run(struct native_handle *h, struct quoit_execute *execute, bool is_dry_run)
{
    struct quoit_execute_progress p = {.size = sizeof(p)};
    struct quoit_result r = {0};
    int code;

    if (!native_enter(h))
        return NULL;
    code = (is_dry_run ? quoit_execute_count : quoit_execute_write)(execute, -1, &r);
    if (!native_leave(h))
        return NULL;
    quoit_execute_progress(execute, &p);
    return Py_BuildValue("iNs(KKKKKKN)", code, native_sentence(h, &r), p.bucket,
                         (unsigned long long)p.n_matched, (unsigned long long)p.n_changed,
                         (unsigned long long)p.n_skipped, (unsigned long long)p.n_failed,
                         (unsigned long long)p.n_unknown, (unsigned long long)p.n_remaining,
                         native_texts(p.remarks, p.n_remarks));
}

PyObject *native_execute(PyObject *self, PyObject *args)
{
    struct native_handle *h = (struct native_handle *)self;
    struct quoit_select_how how = {.size = sizeof(how)};
    struct quoit_mistake m = {.size = sizeof(m)};
    struct quoit_options o = {0};
    struct quoit_value *parameters;
    struct quoit_execute *execute;
    PyObject *tuple, *ret;
    const char *text;
    int is_strict, is_dry_run, r;

    if (!PyArg_ParseTuple(args, NATIVE_OPTIONS "yO!IIKpKp", NATIVE_OPTIONS_INTO(self, o), &text,
                          &PyTuple_Type, &tuple, &how.parallel, &how.max_partitions,
                          &how.max_temp_bytes, &is_strict, &how.deadline_ms, &is_dry_run) ||
        !native_is_ready(h))
        return NULL;
    how.strict = is_strict;
    how.n_parameters = (size_t)PyTuple_Size(tuple);
    how.parameters = parameters = native_read_parameters(tuple, how.n_parameters);
    if (!parameters)
        return NULL;
    r = quoit_execute_open(h->q, text, &how, &o, &execute, &m);
    PyMem_Free(parameters);
    if (r < 0)
        return native_mistake(r, &m);
    ret = run(h, execute, is_dry_run);
    quoit_execute_close(execute);
    return ret;
}
