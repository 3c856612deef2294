/* tenants: sets and lists the limits for tenants. */
#include "client/python/native/native.h"

typedef unsigned long long number; /* what "K" takes */

static PyObject *limit_list(const struct quoit_limits *told)
{
    PyObject *list = PyList_New(0);

    for (size_t i = 0; list && i < told->n_limits; i++) {
        const struct quoit_limit *l = told->limits[i];

        list = native_append(list, Py_BuildValue("sys(KKK)(iiiKKKK)", l->bucket_name, l->first_part,
                                                 l->user, (number)l->quota_bytes, (number)l->rate,
                                                 (number)l->byte_rate, l->has_use, l->has_bytes,
                                                 l->is_full, (number)l->used_bytes,
                                                 (number)l->used_rate, (number)l->used_byte_rate,
                                                 (number)l->n_over_rate + l->n_over_quota));
    }
    return list;
}

/* The name is looked up each time: after a switch, an id that was kept names the retired bucket. */
static void set(struct quoit *q, const char *bucket, struct quoit_limit *limit,
                const struct quoit_options *o, struct quoit_result *r)
{
    struct quoit_buckets told = {.size = sizeof(told)};
    struct quoit_bucket named = {.name = bucket};

    if (*bucket && quoit_buckets(q, QUOIT_BUCKET_FIND, &named, &told, o, r) < 0)
        return;
    limit->bucket = *bucket ? UINT32_MAX : 0; /* the former is no bucket's */
    for (size_t i = 0; i < told.n_buckets; i++)
        if (!strcmp(told.buckets[i].name, bucket))
            limit->bucket = told.buckets[i].id;
    quoit_limit_set(q, limit, QUOIT_LIMIT_ALL, NULL, o, r);
}

PyObject *native_limit(PyObject *self, PyObject *args)
{
    struct native_handle *h = (struct native_handle *)self;
    struct quoit_limits told = {.size = sizeof(told)};
    struct quoit_limit limit = {.size = sizeof(limit)};
    number quota_bytes = 0, rate = 0, byte_rate = 0;
    struct quoit_options o = {0};
    const char *bucket = NULL;
    struct quoit_result r;

    if (!PyArg_ParseTuple(args, NATIVE_OPTIONS "|sysKKK", NATIVE_OPTIONS_INTO(self, o), &bucket,
                          &limit.first_part, &limit.user, &quota_bytes, &rate, &byte_rate) ||
        !native_enter(h))
        return NULL;
    limit.quota_bytes = quota_bytes;
    limit.rate = rate;
    limit.byte_rate = byte_rate;
    if (bucket)
        set(h->q, bucket, &limit, &o, &r);
    else
        quoit_limit_list(h->q, NULL, true, &told, &o, &r);
    if (!native_leave(h))
        return NULL;
    return Py_BuildValue("iN", r.code, r.code < 0 ? native_sentence(h, &r) : limit_list(&told));
}
