/* partitions: the plan that opens or pins a key prefix, and the list of its partitions. */
#include "client/python/native/native.h"

static PyObject *plan_tuple(const struct quoit_plan *plan)
{
    const struct quoit_job *job = plan->replaces;
    PyObject *moved = PyList_New(0);

    for (size_t i = 0; moved && i < plan->n_steps; i++)
        moved = native_append(moved, PyLong_FromUnsignedLong(plan->steps[i].partition));
    return Py_BuildValue("KNNnNINi", (unsigned long long)plan->epoch,
                         native_texts(plan->refusals, plan->n_refusals),
                         native_texts(plan->warnings, plan->n_warnings),
                         (Py_ssize_t)plan->n_intervals, moved, job ? job->number : 0,
                         native_text(job ? job->text : ""), job && job->state == QUOIT_JOB_RUNNING);
}

PyObject *native_plan(PyObject *self, PyObject *args)
{
    struct native_handle *h = (struct native_handle *)self;
    struct quoit_edit edit = {.size = sizeof(edit)};
    unsigned long long commit_epoch;
    struct quoit_options o = {0};
    struct quoit_result r;
    const char *prefix;
    int kind;

    if (!PyArg_ParseTuple(args, "I" NATIVE_OPTIONS "y(izIIz)K", &edit.bucket,
                          NATIVE_OPTIONS_INTO(self, o), &prefix, &kind, &edit.tag, &edit.n_replicas,
                          &edit.n_parts, &edit.lead, &commit_epoch) ||
        !native_enter(h))
        return NULL;
    edit.kind = (enum quoit_change_kind)kind;
    edit.prefix = (struct quoit_bytes){prefix, strlen(prefix)};
    quoit_plan_edits(h->q, &edit, 1, commit_epoch, &o, &r);
    if (!native_leave(h))
        return NULL;
    return Py_BuildValue("iN", r.code, r.code < 0 ? native_sentence(h, &r) : plan_tuple(r.plan));
}

/* In a list bucket, the lower bound of a prefix's own partition starts with the prefix and a zero
 * byte. */
static PyObject *map_tuple(const struct quoit_map *map, const char *prefix)
{
    size_t len = strlen(prefix) + 1;
    PyObject *list = PyList_New(0);

    for (size_t i = 0; list && i < map->n_intervals; i++) {
        const struct quoit_interval *v = map->intervals[i];

        if (!v->is_closed && v->low.len >= len && memcmp(v->low.data, prefix, len) == 0)
            list =
                native_append(list, Py_BuildValue("IiNn", v->partition, v->is_opening,
                                                  native_text(v->tag), (Py_ssize_t)v->targets.n));
    }
    return Py_BuildValue("KN", (unsigned long long)map->epoch, list);
}

PyObject *native_partitions(PyObject *self, PyObject *args)
{
    struct native_handle *h = (struct native_handle *)self;
    struct quoit_map map = {.size = sizeof(map)};
    struct quoit_options o = {0};
    struct quoit_result r;
    const char *prefix;
    unsigned int bucket;
    int details;

    if (!PyArg_ParseTuple(args, "I" NATIVE_OPTIONS "yp", &bucket, NATIVE_OPTIONS_INTO(self, o),
                          &prefix, &details) ||
        !native_enter(h))
        return NULL;
    quoit_map(h->q, bucket, details, &map, &o, &r);
    if (!native_leave(h))
        return NULL;
    return Py_BuildValue("iN", r.code,
                         r.code < 0 ? native_sentence(h, &r) : map_tuple(&map, prefix));
}
