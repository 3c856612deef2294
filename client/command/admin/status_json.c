/* status_json: see status_json.h. */
#include "client/command/admin/status_json.h"

#include <inttypes.h>
#include <stdio.h>

#include "client/command/admin/bucket_view.h"

static const char *const problem_words[] = {
    "other",    "down",        "stopped", "never_came", "no_space",   "clock",      "more",
    "voters",   "behind",      "hangs",   "leaving",    "unfinished", "unreached",  "low_space",
    "uprooted", "was_suspect", "expired", "tls_files",  "expires",    "plain_text", "user_expires"};

const char *status_verdict_word(enum quoit_verdict verdict)
{
    static const char *const words[] = {"?", "HEALTHY", "DEGRADED", "UNAVAILABLE"};

    return words[verdict];
}

const char *status_state_word(enum quoit_state state)
{
    static const char *const words[] = {"unheard", "up", "suspect", "down", "stopped"};

    return words[state];
}

bool status_concerns(const struct quoit_member *m, const struct quoit_member *only)
{
    return !only || m == only;
}

const struct quoit_strong_status *status_strong_of(const struct quoit_status *s,
                                                   const struct quoit_member *m)
{
    static const struct quoit_strong_status nothing;

    return m->candidate ? &nothing : &s->strong[m - s->members];
}

static const char *problem_word(uint32_t kind)
{
    return kind < sizeof(problem_words) / sizeof(problem_words[0]) ? problem_words[kind]
                                                                   : problem_words[0];
}

bool status_is_note(const struct quoit_problem *p)
{
    const char *word = problem_word(p->kind);

    return !strcmp(word, "expires") || !strcmp(word, "plain_text") || !strcmp(word, "user_expires");
}

static json_t *strong_json(const struct quoit_strong_status *strong)
{
    static const char *const waits[] = {NULL, "leader", "term", "key", "replicas"};
    json_t *object = json_object();

    cli_json_int(object, "leads", strong->n_led);
    cli_json_int(object, "terms", strong->n_terms);
    cli_json_int(object, "settled_reads", strong->n_settled);
    cli_json_int(object, "conflicts", strong->n_conflicts);
    cli_json_int(object, "waiting", strong->n_waiting);
    cli_json_int(object, "longest_wait_ms", strong->longest_ms);
    cli_json_text(object, "longest_wait_for", waits[strong->longest_for]);
    cli_json_text(object, "longest_wait_node",
                  strong->longest_on ? strong->longest_on->name : NULL);
    return object;
}

static json_t *load_json(const struct quoit_status *s, const struct quoit_member *m)
{
    json_t *object;

    if (!m->has_load)
        return json_null();
    object = json_object();
    cli_json_int(object, "keys", m->n_keys);
    cli_json_int(object, "bytes", m->n_bytes);
    cli_json_int(object, "ops_per_s", m->ops_per_s);
    cli_json_int(object, "p99_us", m->p99_us);
    cli_json_int(object, "disk_percent", m->disk_percent);
    json_object_set_new(object, "no_space", json_boolean(m->no_space));
    json_object_set_new(object, "clock_off", json_boolean(m->clock_off));
    json_object_set_new(object, "hangs", json_boolean(m->hangs));
    json_object_set_new(object, "behind", json_boolean(m->behind));
    json_object_set_new(object, "strong", strong_json(status_strong_of(s, m)));
    return object;
}

static json_t *member_json(const struct quoit_status *s, const struct quoit_member *m)
{
    json_t *object = json_object();

    cli_json_text(object, "node", m->name);
    cli_json_id(object, "id", m->id);
    cli_json_text(object, "state", status_state_word(m->state));
    cli_json_int(object, "state_ms", m->state_ms);
    cli_json_known(object, "heard_ms", m->heard_ms >= 0, (uint64_t)m->heard_ms);
    cli_json_text(object, "zone", m->zone);
    cli_json_int(object, "weight", m->weight);
    json_object_set_new(object, "voter", json_boolean(m->voter));
    cli_json_int(object, "slots", m->n_slots);
    cli_json_int(object, "slots_joining", m->n_joining);
    cli_json_int(object, "boot", m->boot);
    cli_json_text(object, "software", m->software);
    cli_json_text(object, "clients", m->client);
    cli_json_text(object, "peers", m->peer);
    json_object_set_new(object, "load", load_json(s, m));
    return object;
}

static json_t *problem_json(const struct quoit_problem *p)
{
    json_t *object = json_object();

    cli_json_text(object, "kind", problem_word(p->kind));
    cli_json_text(object, "node", p->member ? p->member->name : NULL);
    cli_json_text(object, "text", p->text);
    cli_json_text(object, "advice", p->advice);
    return object;
}

/* The digest is a string, because JSON integers end at 2^63 here. */
static void set_digest(json_t *object, const struct quoit_replica *r)
{
    char text[17];

    snprintf(text, sizeof(text), "%016" PRIx64, r->digest);
    cli_json_text(object, "digest", r->counted ? text : NULL);
}

static json_t *vnode_json(uint32_t number, const struct quoit_partition *p)
{
    json_t *object = json_object(), *slots = json_array(), *slot;

    cli_json_int(object, "partition", number);
    cli_json_int(object, "fence", p->fence);
    cli_json_int(object, "primary", p->primary);
    cli_json_int(object, "live", p->n_live);
    for (uint32_t i = 0; i < p->n_replicas; i++) {
        const struct quoit_replica *r = &p->replicas[i];

        slot = json_object();
        cli_json_int(slot, "slot", r->slot);
        cli_json_text(slot, "node", r->member->name);
        cli_json_int(slot, "incarnation", r->incarnation);
        json_object_set_new(slot, "joining", json_boolean(r->joining));
        cli_json_known(slot, "records", r->counted, r->n_records);
        cli_json_known(slot, "tombstones", r->counted, r->n_tombstones);
        set_digest(slot, r);
        json_array_append_new(slots, slot);
    }
    json_object_set_new(object, "slots", slots);
    return object;
}

static json_t *buckets_json(const struct quoit_status *s)
{
    json_t *list = json_array();

    for (size_t i = 0; i < s->n_buckets; i++) {
        struct bucket_view v = bucket_view(&s->buckets[i].bucket, s);

        json_array_append_new(list, bucket_view_json(&v));
    }
    return list;
}

static void add_lists(json_t *root, const struct quoit_status *s, const struct quoit_member *only,
                      bool with_vnodes)
{
    json_t *nodes = json_array(), *problems = json_array(), *vnodes = json_array();
    json_t *candidates = json_array();

    for (size_t i = 0; i < s->n_members; i++)
        if (status_concerns(&s->members[i], only))
            json_array_append_new(nodes, member_json(s, &s->members[i]));
    for (size_t i = 0; i < s->n_candidates; i++)
        if (status_concerns(&s->candidates[i], only))
            json_array_append_new(candidates, member_json(s, &s->candidates[i]));
    for (size_t i = 0; i < s->n_problems; i++)
        if (status_concerns(s->problems[i].member, only))
            json_array_append_new(problems, problem_json(&s->problems[i]));
    json_object_set_new(root, "nodes", nodes);
    json_object_set_new(root, "candidates", candidates);
    json_object_set_new(root, "problems", problems);
    json_object_set_new(root, "buckets", buckets_json(s));
    for (uint32_t p = 0; with_vnodes && p < s->n_partitions; p++)
        json_array_append_new(vnodes, vnode_json(p, &s->partitions[p]));
    if (with_vnodes)
        json_object_set_new(root, "vnodes", vnodes);
    else
        json_decref(vnodes);
}

int status_print_json(struct cli *cli, const struct quoit_status *s,
                      const struct quoit_member *only)
{
    json_t *root = json_object(), *by_live = json_array();

    cli_json_text(root, "verdict", status_verdict_word(s->verdict));
    cli_json_text(root, "text", s->text);
    cli_json_id(root, "answered_by", s->node_id);
    cli_json_id(root, "cluster", s->cluster_id);
    cli_json_int(root, "epoch", s->epoch);
    cli_json_int(root, "partitions", s->n_partitions);
    cli_json_int(root, "replicas", s->n_replicas);
    cli_json_int(root, "nodes_up", s->n_up);
    for (uint32_t i = 0; i <= s->n_replicas && i <= QUOIT_OWNERS_MAX; i++)
        json_array_append_new(by_live, json_integer(s->n_by_live[i]));
    json_object_set_new(root, "partitions_by_live", by_live);
    cli_json_int(root, "partitions_no_quorum", s->n_no_quorum);
    cli_json_int(root, "partitions_no_write", s->n_no_write);
    cli_json_int(root, "level", s->level);
    cli_json_int(root, "level_possible", s->level_possible);
    add_lists(root, s, only, s->partitions && cli->opt.of[OPT_VNODES]);
    return cli_json_print(cli, root);
}
