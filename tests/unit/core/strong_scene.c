/* strong_scene: see strong_scene.h. */
#include "tests/unit/core/strong_scene.h"

#define STRAND_MS 100u

/* ---- faults and costs ---------------------------------------------------------------------- */

static enum cluster_fate fate(struct cluster *c, uint32_t from, uint32_t to,
                              const struct wire_peer *msg)
{
    struct strong_scene *s = c->ctx;

    s->n_questions += msg->type == PEER_GET && msg->term;
    for (const struct strong_fault *f = s->faults; f < s->faults + s->n_faults; f++)
        if ((f->type == PEER_NONE || f->type == msg->type) && (f->from == ANY || f->from == from) &&
            (f->to == ANY || f->to == to))
            return f->fate;
    return CLUSTER_CARRY;
}

static void add_fault(struct strong_scene *s, struct strong_fault fault)
{
    assert_true(s->n_faults < STRONG_FAULTS_MAX);
    s->faults[s->n_faults++] = fault;
}

void strong_lose(struct strong_scene *s, enum wire_peer_type type, uint32_t from, uint32_t to)
{
    add_fault(s, (struct strong_fault){CLUSTER_LOSE, type, from, to});
}

void strong_hold(struct strong_scene *s, enum wire_peer_type type, uint32_t from, uint32_t to)
{
    add_fault(s, (struct strong_fault){CLUSTER_HOLD, type, from, to});
}

void strong_mend(struct strong_scene *s)
{
    s->n_faults = 0;
}

void strong_count(struct strong_scene *s)
{
    memset(s->c->n_sent, 0, sizeof(s->c->n_sent));
    memset(s->c->n_syncs, 0, sizeof(s->c->n_syncs));
    s->n_questions = 0;
}

const char *strong_cost(const struct strong_scene *s)
{
    static const char *const names[] = {"lead", "promise", "question", "get", "put"};
    static char text[128];
    const uint64_t *sent = s->c->n_sent;
    const uint64_t counts[] = {sent[PEER_LEAD], sent[PEER_PROMISE], s->n_questions,
                               sent[PEER_GET] - s->n_questions, sent[PEER_PUT]};

    text[0] = 0;
    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        if (counts[i])
            test_note(text, sizeof(text), "%s%s %u", text[0] ? " " : "", names[i],
                      (unsigned)counts[i]);
    return text;
}

struct worker_stats strong_stats_of(const struct strong_scene *s, uint32_t node)
{
    struct worker_stats stats;

    worker_stats(s->c->workers[node], &stats);
    return stats;
}

/* ---- requests ------------------------------------------------------------------------------ */

struct key strong_key_of(const struct strong_scene *s, uint32_t number)
{
    assert_true(number < STRONG_KEYS_MAX);
    return (struct key){s->bucket, slice_str(s->partition_key), slice_str(s->sort_keys[number])};
}

struct wire_request strong_get(const struct strong_scene *s, uint32_t number)
{
    return (struct wire_request){.op = OP_GET, .key = strong_key_of(s, number)};
}

struct wire_request strong_put(const struct strong_scene *s, uint32_t number, const char *value)
{
    return (struct wire_request){.op = value ? OP_PUT : OP_DELETE,
                                 .key = strong_key_of(s, number),
                                 .value = slice_str(value ? value : "")};
}

struct wire_request strong_add(const struct strong_scene *s, uint32_t number, int64_t amount)
{
    return (struct wire_request){.op = OP_UPDATE,
                                 .key = strong_key_of(s, number),
                                 .u.update = {.kind = UPDATE_ADD, .amount = amount}};
}

struct wire_request strong_swap(const struct strong_scene *s, uint32_t number, const char *old,
                                const char *value)
{
    return (struct wire_request){.op = OP_UPDATE,
                                 .key = strong_key_of(s, number),
                                 .value = slice_str(value),
                                 .u.update = {.condition = old ? IF_VALUE : IF_ABSENT,
                                              .if_value = slice_str(old ? old : "")}};
}

void strong_begin(struct strong_scene *s, uint32_t node, struct wire_request r)
{
    cluster_request(s->c, node, &r);
}

struct cluster_answer strong_ask(struct strong_scene *s, uint32_t node, struct wire_request r)
{
    strong_begin(s, node, r);
    cluster_await_answer(s->c);
    return s->c->answer;
}

struct cluster_answer strong_do(struct strong_scene *s, uint32_t node, struct wire_request r)
{
    assert_int_equal(strong_ask(s, node, r).error, 0);
    return s->c->answer;
}

const char *strong_read(struct strong_scene *s, uint32_t node, uint32_t number)
{
    return strong_do(s, node, strong_get(s, number)).found ? s->c->answer.value : "-";
}

uint64_t strong_now(const struct strong_scene *s)
{
    return version_hlc_from_ms(s->c->wall_ms);
}

/* ---- slots --------------------------------------------------------------------------------- */

struct state strong_record(struct strong_scene *s, uint32_t node, uint32_t number)
{
    struct state state = cluster_state(s->c, node, strong_key_of(s, number));

    s->c->stores[node]->ops->read_end(s->c->stores[node], 0);
    state.value = (struct slice){0};
    return state;
}

const char *strong_held(struct strong_scene *s, uint32_t number)
{
    static char text[128];
    const uint32_t nodes[] = {s->a, s->b, s->z};

    text[0] = 0;
    for (size_t i = 0; i < ARRAY_LEN(nodes); i++) {
        struct state state = cluster_state(s->c, nodes[i], strong_key_of(s, number));
        struct slice word = state.value;

        if (state.kind == STATE_NONE || state_is_gone(&state))
            word = slice_str(state.kind == STATE_NONE ? "-" : state.deleted ? "x" : "hollow");
        test_note(text, sizeof(text), "%s%.*s", i ? " " : "", (int)word.len,
                  word.len ? (const char *)word.data : "");
        s->c->stores[nodes[i]]->ops->read_end(s->c->stores[nodes[i]], 0);
    }
    return text;
}

uint32_t strong_slot(const struct strong_scene *s, uint32_t node)
{
    struct ring_entry entry;

    ring_lookup(s->c->ring, 0, &entry);
    assert_true(ring_entry_slot(&entry, node) >= 0);
    return (uint32_t)ring_entry_slot(&entry, node);
}

int strong_promise(struct strong_scene *s, uint32_t node, uint64_t term)
{
    cluster_ask(s->c, 0, strong_slot(s, node),
                &(struct wire_peer){.type = PEER_PROMISE, .term = term});
    assert_int_equal(s->c->hand.type, PEER_PROMISE_REPLY);
    return s->c->hand.error;
}

uint64_t strong_lowest_term(struct strong_scene *s, uint32_t node)
{
    assert_int_equal(strong_promise(s, node, 1), ERR_TERM);
    return s->c->hand.term;
}

struct cluster_answer strong_strand(struct strong_scene *s, uint32_t node, struct wire_request r)
{
    r.deadline_ms = STRAND_MS;
    strong_lose(s, PEER_PUT, node, ANY);
    assert_int_equal(strong_ask(s, node, r).error, ERR_UNKNOWN_OUTCOME);
    s->n_faults--;
    return s->c->answer;
}

/* ---- life ---------------------------------------------------------------------------------- */

static void name_keys(struct strong_scene *s)
{
    for (uint32_t i = 0; i < STRONG_KEYS_MAX; i++)
        snprintf(s->sort_keys[i], sizeof(s->sort_keys[i]), "%u", i + 1000);
    for (uint32_t i = 0;; i++) {
        struct key key = cluster_key(i, s->partition_key);

        key.bucket = s->bucket;
        if (ring_partition(s->c->ring, ring_token(s->c->ring, &key)) == 0)
            return;
    }
}

struct strong_scene *strong_scene_new(const struct cluster_options *options)
{
    struct strong_scene *s = calloc(1, sizeof(*s));
    struct cluster_options small = {0};
    struct ring_entry entry;

    assert_non_null(s);
    if (options)
        small = *options;
    small.n_partitions = LIMIT_PARTITIONS_MIN;
    s->c = cluster_new(&small);
    s->c->fate = fate;
    s->c->ctx = s;
    s->bucket = cluster_create_strong(s->c, "strong", 0);
    name_keys(s);
    ring_lookup(s->c->ring, 0, &entry);
    s->a = entry.slots[entry.primary].node;
    s->b = entry.slots[(entry.primary + 1) % entry.n_slots].node;
    s->z = 0 + 1 + 2 - s->a - s->b;
    cluster_start(s->c);
    for (uint32_t i = 0; i < CLUSTER_NODES; i++)
        cluster_confirm_clock(s->c, i, CLOCK_BY_MOST);
    cluster_pass(s->c, 100);
    strong_count(s);
    return s;
}

void strong_scene_free(struct strong_scene *s)
{
    cluster_free(s->c);
    free(s);
}

int strong_scene_setup(void **state)
{
    *state = strong_scene_new(NULL);
    return 0;
}

int strong_scene_teardown(void **state)
{
    strong_scene_free(*state);
    return 0;
}
