/* activity_json: see activity_json.h. */
#include "proto/json/activity_json.h"

#include "proto/base/err.h"
#include "proto/order_span_text.h"

const char *activity_finding_word(enum quoit_finding_kind kind)
{
    static const char *const words[] = {"other",    "one_key", "many_keys", "movable",   "one_user",
                                        "one_node", "growing", "far",       "full_scans"};

    return words[(size_t)kind < sizeof(words) / sizeof(words[0]) ? kind : 0];
}

static struct slice slice_of_bytes(struct quoit_bytes bytes)
{
    return slice_of(bytes.data, bytes.len);
}

static struct text show_bounds(uint32_t bucket, struct quoit_bytes low, struct quoit_bytes high)
{
    uint8_t words[ORDER_SPAN_TEXT_BYTES];

    return text_shown(
        order_span_text(bucket_scheme(bucket), slice_of_bytes(low), slice_of_bytes(high), words),
        TEXT_BYTES);
}

struct text activity_bounds(const struct quoit_hot_partition *p)
{
    if (p->is_hidden || !bucket_is_own(p->bucket))
        return text_safe("");
    return show_bounds(p->bucket, p->low, p->high);
}

void activity_times(const struct quoit_slow *s, struct activity_time ret[ACTIVITY_TIMES])
{
    struct activity_time times[ACTIVITY_TIMES] = {{"queue", false, s->queue_us},
                                                  {"disk", false, s->disk_us},
                                                  {"replica", true, s->replica_us},
                                                  {"leader", true, s->leader_us},
                                                  {"other", false, s->took_us}};
    uint64_t *rest = &times[ACTIVITY_TIMES - 1].us;

    for (size_t i = 0; i + 1 < ACTIVITY_TIMES; i++)
        *rest -= times[i].us < *rest ? times[i].us : *rest;
    memcpy(ret, times, sizeof(times));
    for (size_t i = 1; i < ACTIVITY_TIMES; i++) {
        size_t at = i;

        for (; at > 0 && ret[at - 1].us < times[i].us; at--)
            ret[at] = ret[at - 1];
        ret[at] = times[i];
    }
}

const char *activity_cause(const struct quoit_slow *s)
{
    struct activity_time times[ACTIVITY_TIMES];

    activity_times(s, times);
    return times[0].word;
}

/* ---- rows -------------------------------------------------------------------------------- */

/* Null for no bytes. */
static struct field field_key(const char *name, struct quoit_bytes key)
{
    return key.len ? field_bytes(name, slice_of_bytes(key)) : field_text(name, NULL);
}

static struct field field_shown(const char *name, struct quoit_bytes key)
{
    return field_said(name, text_shown(slice_of_bytes(key), TEXT_BYTES).s);
}

/* Only the bounds of a range bucket are keys. */
static struct field field_bound(const char *name, uint32_t bucket, struct quoit_bytes bound)
{
    return bucket_scheme(bucket) == SCHEME_RANGE ? field_key(name, bound) : field_text(name, NULL);
}

static struct field field_finding(const struct quoit_finding *f)
{
    return field_text("finding", f ? activity_finding_word(f->kind) : NULL);
}

static struct field field_traffic(const struct quoit_traffic *t, bool with_share)
{
    return field_json(NULL, FIELDS({
                                field_real("requests_per_s", activity_requests(t)),
                                field_real("reads_per_s", t->reads_per_s),
                                field_real("writes_per_s", t->writes_per_s),
                                field_int("read_bytes_per_s", (uint64_t)t->read_bytes_per_s),
                                field_int("write_bytes_per_s", (uint64_t)t->write_bytes_per_s),
                                field_known("latency_us", t->latency_us > 0, t->latency_us),
                                FIELD_IF(with_share, field_real("share", t->share)),
                            }));
}

/* ---- entries ----------------------------------------------------------------------------- */

static json_t *node_json(const struct quoit_node_activity *n)
{
    return FIELDS({
        field_text("node", n->name),
        field_bool("heard", n->is_heard),
        field_traffic(&n->traffic, true),
        field_real("errors_per_s", n->errors_per_s),
        field_int("p50_us", n->p50_us),
        field_int("p99_us", n->p99_us),
        field_int("clients", n->n_clients),
        field_known("slow_ms", n->slow_ms > 0, n->slow_ms),
    });
}

static json_t *key_json(const struct quoit_hot_key *k)
{
    return FIELDS({
        field_said("bucket", k->bucket_name),
        field_key("key", k->key),
        field_shown("shown", k->key),
        field_bool("hidden", k->is_hidden),
        field_int("partition", k->partition),
        field_traffic(&k->traffic, true),
        field_finding(k->finding),
    });
}

static json_t *partition_json(const struct quoit_hot_partition *p)
{
    return FIELDS({
        field_int("partition", p->partition),
        field_said("bucket", p->bucket_name),
        field_bound("start", p->bucket, p->low),
        field_bound("end", p->bucket, p->high),
        field_said("shown", activity_bounds(p).s),
        field_bool("hidden", p->is_hidden),
        field_traffic(&p->traffic, true),
        field_known("records", p->is_counted, p->n_records),
        field_known("bytes", p->is_counted, p->n_bytes),
        field_texts("nodes", p->nodes.names, p->nodes.n),
        field_finding(p->finding),
    });
}

static json_t *bucket_json(const struct quoit_hot_bucket *b)
{
    return FIELDS({
        field_said("bucket", b->name),
        field_int("id", b->bucket),
        field_traffic(&b->traffic, true),
        field_known("replica_records", b->is_counted, b->n_records),
        field_known("replica_bytes", b->is_counted, b->n_bytes),
        field_known("disk_bytes", b->is_counted, b->disk_bytes),
        field_bool("may_have_expired", b->may_have_expired),
    });
}

static json_t *user_json(const struct quoit_hot_user *u)
{
    return FIELDS({
        field_said("user", u->name),
        field_traffic(&u->traffic, true),
        field_finding(u->finding),
    });
}

static json_t *finding_json(const struct quoit_finding *f)
{
    const struct quoit_bytes none = {0};
    bool has_partition = (f->kind >= QUOIT_FINDING_ONE_KEY && f->kind <= QUOIT_FINDING_MOVABLE) ||
                         f->kind == QUOIT_FINDING_GROWING || f->kind == QUOIT_FINDING_FAR;

    return FIELDS({
        field_text("kind", activity_finding_word(f->kind)),
        field_said("bucket", f->bucket_name),
        field_known("partition", has_partition, f->partition),
        field_key("key", f->kind == QUOIT_FINDING_ONE_KEY ? f->name : none),
        field_shown("user", f->kind == QUOIT_FINDING_ONE_USER ? f->name : none),
        field_shown("shown", f->name),
        field_bool("hidden", f->is_hidden),
        field_real("share", f->share),
        field_text("text", f->text),
        field_text("advice", f->advice),
    });
}

static json_t *slow_json(const struct quoit_slow *s)
{
    return FIELDS({
        field_int("at_ms", s->at_ms),
        field_text("node", s->node),
        field_text("op", s->op),
        field_said("bucket", s->bucket_name),
        field_key("key", s->key),
        field_shown("shown", s->key),
        field_key("sort_key", s->sort_key),
        field_shown("sort_shown", s->sort_key),
        field_bool("hidden", s->is_hidden),
        field_known("partition", s->partition != UINT32_MAX, s->partition),
        field_said("user", s->user),
        field_said("client", s->client),
        field_id("trace_id", s->trace_id),
        field_text("error", s->code ? err_name(s->code) : NULL),
        field_int("bytes", s->n_bytes),
        field_int("took_us", s->took_us),
        field_int("queue_us", s->queue_us),
        field_int("disk_us", s->disk_us),
        field_int("replica_us", s->replica_us),
        field_int("leader_us", s->leader_us),
        field_text("cause", activity_cause(s)),
        field_said("waited_for", s->waited_for),
    });
}

static json_t *client_json(const struct quoit_connection *c)
{
    return FIELDS({
        field_text("node", c->node),
        field_int("worker", c->worker),
        field_said("address", c->address),
        field_said("user", c->user),
        field_shown("software", c->software),
        field_bool("tls", c->is_tls),
        field_int("age_ms", c->age_ms),
        field_int("idle_ms", c->idle_ms),
        field_int("requests", c->n_requests),
        field_int("waiting", c->n_waiting),
        field_int("unsent_bytes", c->unsent_bytes),
    });
}

static json_t *step_json(const struct quoit_history_step *s)
{
    return FIELDS({
        field_bool("known", s->is_known),
        field_traffic(&s->traffic, false),
        field_real("errors_per_s", s->errors_per_s),
        field_int("p50_us", s->p50_us),
        field_int("p99_us", s->p99_us),
    });
}

static struct field field_rates(const char *name, const double *rates, size_t n)
{
    json_t *list = json_array();

    for (size_t i = 0; i < n; i++)
        json_array_append_new(list, json_real(rates[i]));
    return field_json(name, list);
}

/* A line ends where the next begins. */
static json_t *line_json(const struct quoit_history *h, size_t i)
{
    static const struct quoit_heat_line end;
    const struct quoit_heat_line *l = h->lines[i];
    const struct quoit_heat_line *next = i + 1 < h->n_lines ? h->lines[i + 1] : &end;
    bool is_shown = bucket_is_own(h->bucket) && !l->is_hidden && !next->is_hidden;
    struct text shown = show_bounds(h->bucket, l->low, next->low);

    return FIELDS({
        field_int("first", l->first),
        field_int("partitions", l->n_partitions),
        field_bound("start", h->bucket, l->low),
        field_text("shown", is_shown ? shown.s : NULL),
        field_bool("hidden", l->is_hidden),
        field_rates("reads_per_s", l->reads_per_s, h->n_steps),
        field_rates("writes_per_s", l->writes_per_s, h->n_steps),
    });
}

static json_t *history_json(const struct quoit_history *h)
{
    json_t *steps = json_array(), *lines = json_array();

    for (size_t i = 0; i < h->n_steps; i++)
        json_array_append_new(steps, step_json(h->steps[i]));
    for (size_t i = 0; i < h->n_lines; i++)
        json_array_append_new(lines, line_json(h, i));
    return FIELDS({
        field_int("end_ms", h->end_ms),
        field_int("step_ms", h->step_ms),
        field_json("steps", steps),
        field_said("bucket", h->bucket_name),
        field_json("lines", lines),
    });
}

/* Adds the list `part` of `a` to the object, under its own name. */
#define ADD_LIST(object, a, part, entry_json)                                                      \
    do {                                                                                           \
        json_t *list = json_array();                                                               \
                                                                                                   \
        for (size_t i = 0; i < (a)->n_##part; i++)                                                 \
            json_array_append_new(list, entry_json((a)->part[i]));                                 \
        fields_add(object, field_json(#part, list));                                               \
    } while (0)

json_t *activity_json(const struct quoit_activity *a, uint32_t parts)
{
    json_t *object = FIELDS({
        field_int("epoch", a->epoch),
        field_int("now_ms", a->now_ms),
        field_json("total", field_traffic(&a->total, false).value),
    });

    ADD_LIST(object, a, nodes, node_json);
    if (parts & QUOIT_ACTIVITY_FINDINGS)
        ADD_LIST(object, a, findings, finding_json);
    if (parts & QUOIT_ACTIVITY_KEYS)
        ADD_LIST(object, a, keys, key_json);
    if (parts & QUOIT_ACTIVITY_PARTITIONS)
        ADD_LIST(object, a, partitions, partition_json);
    if (parts & QUOIT_ACTIVITY_BUCKETS)
        ADD_LIST(object, a, buckets, bucket_json);
    if (parts & QUOIT_ACTIVITY_USERS)
        ADD_LIST(object, a, users, user_json);
    if (parts & QUOIT_ACTIVITY_SLOW)
        ADD_LIST(object, a, slow, slow_json);
    if (parts & QUOIT_ACTIVITY_CLIENTS)
        ADD_LIST(object, a, clients, client_json);
    if (parts & QUOIT_ACTIVITY_HISTORY && a->history)
        fields_add(object, field_json("history", history_json(a->history)));
    return object;
}
