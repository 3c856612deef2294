/* activity: converts hot keys, slow requests and connections to the tuples that
 * ../quoit/_activity.py reads. */
#include "client/python/native/native.h"

#define BYTES(b) (const char *)(b).data, (Py_ssize_t)(b).len
#define WHOLE(n) ((unsigned long long)(n))

static PyObject *traffic(const struct quoit_traffic *t)
{
    return Py_BuildValue("dddddK", t->reads_per_s, t->writes_per_s, t->read_bytes_per_s,
                         t->write_bytes_per_s, t->share, WHOLE(t->latency_us));
}

static PyObject *node(const struct quoit_node_activity *n)
{
    return Py_BuildValue("siN", n->name, n->is_heard, traffic(&n->traffic));
}

static PyObject *finding(const struct quoit_finding *f)
{
    return Py_BuildValue("isIy#dNN", (int)f->kind, f->bucket_name, f->partition, BYTES(f->name),
                         f->share, native_text(f->text), native_text(f->advice));
}

static PyObject *key(const struct quoit_hot_key *k)
{
    return Py_BuildValue("sy#IN", k->bucket_name, BYTES(k->key), k->partition,
                         traffic(&k->traffic));
}

static PyObject *partition(const struct quoit_hot_partition *p)
{
    PyObject *nodes = PyList_New(0);

    for (size_t i = 0; nodes && i < p->nodes.n; i++)
        nodes = native_append(nodes, native_text(p->nodes.names[i]));
    return Py_BuildValue("Isy#y#iNiKKN", p->partition, p->bucket_name, BYTES(p->low),
                         BYTES(p->high), p->is_hidden, nodes, p->is_counted, WHOLE(p->n_records),
                         WHOLE(p->n_bytes), traffic(&p->traffic));
}

static PyObject *bucket(const struct quoit_hot_bucket *b)
{
    return Py_BuildValue("siKN", b->name, b->is_counted, WHOLE(b->disk_bytes),
                         traffic(&b->traffic));
}

static PyObject *user(const struct quoit_hot_user *u)
{
    return Py_BuildValue("sN", u->name, traffic(&u->traffic));
}

static PyObject *slow(const struct quoit_slow *s)
{
    return Py_BuildValue(
        "Ksssy#y#ssy#zsKKKKK", WHOLE(s->at_ms), s->node, s->op, s->bucket_name, BYTES(s->key),
        BYTES(s->sort_key), s->user, s->client, (const char *)s->trace_id, (Py_ssize_t)16,
        s->code ? quoit_error_name(s->code) : NULL, s->waited_for, WHOLE(s->took_us),
        WHOLE(s->queue_us), WHOLE(s->disk_us), WHOLE(s->replica_us), WHOLE(s->leader_us));
}

static PyObject *connection(const struct quoit_connection *c)
{
    return Py_BuildValue("sssy#iKKKIK", c->node, c->address, c->user, BYTES(c->software), c->is_tls,
                         WHOLE(c->age_ms), WHOLE(c->idle_ms), WHOLE(c->n_requests), c->n_waiting,
                         WHOLE(c->unsent_bytes));
}

/* Appends the list `part` of `a` to `all`. */
#define ADD_LIST(all, a, part, entry)                                                              \
    do {                                                                                           \
        PyObject *list = (all) ? PyList_New(0) : NULL;                                             \
                                                                                                   \
        for (size_t i = 0; list && i < (a)->n_##part; i++)                                         \
            list = native_append(list, entry((a)->part[i]));                                       \
        (all) = native_append(all, list);                                                          \
    } while (0)

PyObject *native_activity(const struct quoit_activity *a)
{
    PyObject *all = Py_BuildValue("[N]", traffic(&a->total));

    ADD_LIST(all, a, nodes, node);
    ADD_LIST(all, a, findings, finding);
    ADD_LIST(all, a, keys, key);
    ADD_LIST(all, a, partitions, partition);
    ADD_LIST(all, a, buckets, bucket);
    ADD_LIST(all, a, users, user);
    ADD_LIST(all, a, slow, slow);
    ADD_LIST(all, a, clients, connection);
    return all;
}
