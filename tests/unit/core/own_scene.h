/* own_scene: three nodes with two range buckets, one of each kind, and requests for one key.
 *
 * Both buckets are cut at "m", and the key lies below that. Slot i is on node i. */
#ifndef QUOIT_TESTS_OWN_SCENE_H
#define QUOIT_TESTS_OWN_SCENE_H

#include "proto/base/c_string.h"
#include "tests/unit/core/cluster.h"
#include "tests/unit/core/own_ring.h"

#define KEY "ada"
#define ID 77u

struct scene {
    struct cluster *c;
    uint32_t lww, strong;
    enum wire_peer_type held; /* messages of this type are held */
    char why[LIMIT_ERROR_TEXT_BYTES + 1];
};

static inline enum cluster_fate fate(struct cluster *c, uint32_t from, uint32_t to,
                                     const struct wire_peer *msg)
{
    const struct scene *s = c->ctx;

    return msg->type == s->held ? CLUSTER_HOLD : CLUSTER_CARRY;
}

static inline void on_reply(struct cluster *c, const struct wire_response *res)
{
    struct scene *s = c->ctx;

    c_string_copy(s->why, sizeof s->why, res->error.text);
}

static inline int start(void **state, struct cluster_options options)
{
    static struct scene s;

    s = (struct scene){.c = cluster_new(&options)};
    s.c->ctx = &s;
    s.c->fate = fate;
    s.c->on_reply = on_reply;
    s.lww = own_ring_create(&s.c->ring, (struct own_bucket){.name = "orders", .at = "m"});
    s.strong = own_ring_create(
        &s.c->ring, (struct own_bucket){.name = "locks", .kind = BUCKET_STRONG, .at = "m"});
    cluster_start(s.c);
    cluster_pass(s.c, 3000); /* nobody waits for first links any more */
    *state = &s;
    return 0;
}

static inline int setup(void **state)
{
    return start(state, (struct cluster_options){.batches = true});
}

static inline int setup_alone(void **state)
{
    return start(state, (struct cluster_options){.replicas = 1, .batches = true});
}

static inline int teardown(void **state)
{
    const struct scene *s = *state;

    cluster_free(s->c);
    return 0;
}

static inline struct key key_of(uint32_t bucket, const char *text)
{
    return (struct key){.bucket = bucket, .partition = slice_str(text)};
}

static inline struct wire_request get(uint32_t bucket)
{
    return (struct wire_request){.op = OP_GET, .key = key_of(bucket, KEY)};
}

/* value NULL: a delete. */
static inline struct wire_request put(uint32_t bucket, const char *value)
{
    return (struct wire_request){.op = value ? OP_PUT : OP_DELETE,
                                 .key = key_of(bucket, KEY),
                                 .value = slice_str(value ? value : "")};
}

static inline struct wire_request add(const struct scene *s, struct wire_attempt attempt)
{
    return (struct wire_request){.op = OP_UPDATE,
                                 .key = key_of(s->strong, KEY),
                                 .attempt = attempt,
                                 .u.update = {.kind = UPDATE_ADD, .amount = 1}};
}

static inline void begin(struct scene *s, uint32_t node, struct wire_request r)
{
    cluster_request(s->c, node, &r);
}

static inline int ask(struct scene *s, uint32_t node, struct wire_request r)
{
    begin(s, node, r);
    cluster_await_answer(s->c);
    return s->c->answer.error;
}

static inline const char *value_of(struct scene *s, uint32_t node, uint32_t bucket)
{
    assert_int_equal(ask(s, node, get(bucket)), 0);
    return s->c->answer.found ? s->c->answer.value : "-";
}

static inline uint64_t in_ms(const struct scene *s, uint64_t ms)
{
    return version_hlc_from_ms(s->c->wall_ms + ms);
}

static inline uint32_t row_of(const struct scene *s, uint32_t bucket)
{
    struct key key = key_of(bucket, KEY);

    return ring_locate(s->c->ring, &key).partition;
}

static inline int resume(struct scene *s)
{
    s->held = PEER_NONE;
    cluster_release(s->c);
    cluster_await_answer(s->c);
    return s->c->answer.error;
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, setup, teardown)
/* With one replica, a batch needs no other node. */
#define TEST_ALONE(f)                                                                              \
    {                                                                                              \
#f "_alone", f, setup_alone, teardown, NULL                                                \
    }

#endif
