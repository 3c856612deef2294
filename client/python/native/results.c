/* results: the library's results as tuples. */
#include "client/python/native/native.h"

#include "proto/standby_progress.h"

#include <time.h>

#define WORD(words, i) ((size_t)(i) < sizeof(words) / sizeof((words)[0]) ? (words)[i] : "other")

PyObject *native_text(const char *text)
{
    return PyUnicode_DecodeUTF8(text, (Py_ssize_t)strlen(text), "replace");
}

PyObject *native_append(PyObject *list, PyObject *item)
{
    if (list && (!item || PyList_Append(list, item) < 0))
        Py_CLEAR(list);
    Py_XDECREF(item);
    return list;
}

PyObject *native_texts(const char *const *texts, size_t n)
{
    PyObject *list = PyList_New(0);

    for (size_t i = 0; list && i < n; i++)
        list = native_append(list, native_text(texts[i]));
    return list;
}

PyObject *native_sentence(const struct native_handle *h, const struct quoit_result *r)
{
    bool is_size = r->code == -QUOIT_ERR_KEY_TOO_LARGE || r->code == -QUOIT_ERR_VALUE_TOO_LARGE ||
                   r->code == -QUOIT_ERR_FRAME_TOO_LARGE;

    if (r->code == -QUOIT_ERR_UNREACHABLE)
        return PyUnicode_FromFormat("cannot reach %U: %s", h->endpoints, r->text);
    if (is_size && r->actual > r->limit && strcmp(r->text, quoit_error_text(r->code)) == 0)
        return PyUnicode_FromFormat("%s: it has %llu bytes", r->text,
                                    (unsigned long long)r->actual);
    if (is_size && r->actual > r->limit && r->limit > 0)
        return PyUnicode_FromFormat("%s: %llu bytes, and the limit is %llu", r->text,
                                    (unsigned long long)r->actual, (unsigned long long)r->limit);
    if (*r->node && !strstr(r->text, r->node))
        return PyUnicode_FromFormat("%s (%s)", r->text, r->node);
    return native_text(r->text);
}

static PyObject *healing_tuple(const struct quoit_healing *h)
{
    static const char *const states[] = {NULL,  "countdown", "held",  "rebuilding",
                                         "out", "returning", "spare", "maintenance"};
    static const char *const guards[] = {NULL,           "off",        "maintenance", "voters",
                                         "zone_down",    "many_down",  "few_nodes",   "job_paused",
                                         "few_replicas", "no_target",  "pin",         "zone_spread",
                                         "disk",         "no_majority"};

    if (!h->state)
        return Py_NewRef(Py_None);
    return Py_BuildValue("szKNN", WORD(states, h->state), WORD(guards, h->guard),
                         (unsigned long long)h->left_ms, native_text(h->text),
                         native_text(h->advice));
}

static PyObject *region_loss_list(const struct quoit_status *s)
{
    PyObject *list = PyList_New(0);

    for (size_t i = 0; list && i < s->n_region_losses; i++) {
        const struct quoit_region_loss *l = s->region_losses[i];

        list =
            native_append(list, Py_BuildValue("sIIIO", l->region, l->n_no_quorum, l->n_no_replica,
                                              l->n_pinned, l->stops_voters ? Py_True : Py_False));
    }
    return list;
}

static PyObject *round_trip_list(const struct quoit_status *s)
{
    PyObject *list = PyList_New(0);

    for (size_t i = 0; list && i < s->n_round_trips; i++) {
        const struct quoit_round_trip *t = s->round_trips[i];

        list = native_append(
            list, Py_BuildValue("ssK", t->zone, t->other_zone, (unsigned long long)t->us));
    }
    return list;
}

static PyObject *standby_list(const struct quoit_status *s)
{
    PyObject *list = PyList_New(0);

    for (size_t i = 0; i < s->n_standbys; i++) {
        const struct quoit_standby *b = s->standbys[i];

        for (size_t k = 0; list && STANDBY_PHASE(b) && k < s->n_buckets; k++)
            if (s->buckets[k].bucket.id == b->bucket)
                list = native_append(
                    list, Py_BuildValue(
                              "sy#sKs", s->buckets[k].bucket.name, b->prefix.data,
                              (Py_ssize_t)b->prefix.len, standby_phase_word(STANDBY_PHASE(b)),
                              (unsigned long long)STANDBY_LAG_MS(b, (uint64_t)time(NULL) * 1000),
                              b->primary));
    }
    return list;
}

static PyObject *status_tuple(const struct quoit_status *s)
{
    static const char *const verdicts[] = {"other", "HEALTHY", "DEGRADED", "UNAVAILABLE"};
    static const char *const states[] = {"unheard", "up", "suspect", "down", "stopped"};
    static const char *const parked[] = {NULL, "spare", "out"};
    PyObject *nodes = PyList_New(0), *problems = PyList_New(0);

    for (size_t i = 0; nodes && i < s->n_members; i++) {
        const struct quoit_member *m = &s->members[i];

        nodes = native_append(nodes, Py_BuildValue("ssssszN", m->name, WORD(states, m->state),
                                                   m->zone, m->client, m->software,
                                                   WORD(parked, s->healing[i]->parked),
                                                   healing_tuple(s->healing[i])));
    }
    for (size_t i = 0; nodes && problems && i < s->n_problems; i++) {
        const struct quoit_problem *p = &s->problems[i];

        problems =
            native_append(problems, Py_BuildValue("zNN", p->member ? p->member->name : NULL,
                                                  native_text(p->text), native_text(p->advice)));
    }
    return Py_BuildValue(
        "ssIINNNKsNNKNK", WORD(verdicts, s->verdict), s->text, s->level, s->n_replicas, nodes,
        problems, nodes && problems ? native_texts(s->pending, s->n_pending) : NULL,
        (unsigned long long)s->heal_after_ms, s->lead,
        nodes && problems ? region_loss_list(s) : NULL,
        nodes && problems ? round_trip_list(s) : NULL, (unsigned long long)s->backup_ms,
        nodes && problems ? standby_list(s) : NULL, (unsigned long long)s->restore_point_ms);
}

static PyObject *bucket_list(const struct quoit_buckets *told, size_t n)
{
    static const char *const kinds[] = {"lww", "strong"};
    const struct quoit_bucket *buckets = told->buckets;
    PyObject *list = PyList_New(0);

    for (size_t i = 0; list && i < n; i++)
        list = native_append(
            list,
            Py_BuildValue("sIsKiKiiN", buckets[i].name, told->states[i]->request_id,
                          WORD(kinds, buckets[i].kind), (unsigned long long)buckets[i].ttl_ms,
                          (int)quoit_bucket_scheme(buckets[i].id),
                          (unsigned long long)told->states[i]->feed_ms, told->states[i]->is_redis,
                          told->states[i]->is_restoring, native_policy(told->policies[i])));
    return list;
}

static PyObject *interval_tuple(const struct quoit_interval *v)
{
    PyObject *nodes = PyList_New(0);

    for (size_t i = 0; nodes && i < v->nodes.n; i++)
        nodes = native_append(nodes, native_text(v->nodes.names[i]));
    return Py_BuildValue(
        "iIy#y#NNiKKN", v->is_closed, v->partition, v->low.data, (Py_ssize_t)v->low.len,
        v->high.data, (Py_ssize_t)v->high.len, native_text(v->tag), nodes, v->is_counted,
        (unsigned long long)v->n_records, (unsigned long long)v->n_bytes, native_text(v->lead));
}

PyObject *native_reach(const struct quoit_reach *reach)
{
    PyObject *list = PyList_New(0);

    for (size_t i = 0; list && i < reach->n_intervals; i++)
        list = native_append(list, interval_tuple(reach->intervals[i]));
    return Py_BuildValue("IIiN", reach->n_needed, reach->n_partitions, reach->is_ordered, list);
}

/* Takes the reference to `value`, which may be NULL. */
static PyObject *answer(const struct quoit_result *r, PyObject *value, uint64_t expires_ms,
                        uint64_t ttl_ms, enum quoit_existed existed)
{
    PyObject *told = existed == QUOIT_EXISTED_YES  ? Py_True
                     : existed == QUOIT_EXISTED_NO ? Py_False
                                                   : Py_None;

    return Py_BuildValue("iNKKKKO", r->code, value, (unsigned long long)r->version.hlc,
                         (unsigned long long)r->version.actor, (unsigned long long)expires_ms,
                         (unsigned long long)ttl_ms, told);
}

PyObject *native_answer(const struct native_handle *h, const struct quoit_result *r,
                        uint64_t expires_ms, uint64_t ttl_ms, enum quoit_existed existed)
{
    PyObject *value = r->code < 0 ? native_sentence(h, r)
                      : r->status ? status_tuple(r->status)
                                  : PyBytes_FromStringAndSize(r->value, (Py_ssize_t)r->value_len);

    return answer(r, value, expires_ms, ttl_ms, existed);
}

PyObject *native_last_answer(struct native_handle *h, const struct quoit_result *r)
{
    struct quoit_expiry expiry = {.size = sizeof(expiry)};
    struct quoit_types types = {.size = sizeof(types)};
    size_t n_buckets = h->told.n_buckets;
    struct quoit_activity activity = h->activity;

    h->told.n_buckets = h->activity.n_nodes = 0;
    if (r->code == 0 && activity.n_nodes > 0)
        return answer(r, native_activity(&activity), 0, 0, QUOIT_EXISTED_NOT_KNOWN);
    if (r->code == 0 && n_buckets > 0) /* there is always the bucket "default" */
        return answer(r, bucket_list(&h->told, n_buckets), 0, 0, QUOIT_EXISTED_NOT_KNOWN);
    quoit_expiry(h->q, &expiry);
    if (r->code == QUOIT_CONFLICT && quoit_types(h->q, &types) == 0 && types.type)
        return answer(r, PyLong_FromLong(types.type), expiry.expires_ms, expiry.ttl_ms,
                      QUOIT_EXISTED_YES);
    return native_answer(h, r, expiry.expires_ms, expiry.ttl_ms, quoit_existed(h->q));
}
