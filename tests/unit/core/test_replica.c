/* test_replica: what a slot answers to other nodes, told by effects (story.h). */
#include "server/core/seam/reply_id.h"
#include "server/core/upkeep/tidy.h"
#include "storage/merge.h"
#include "tests/unit/core/story.h"
#include "tests/unit/test.h"

#include <stdio.h>
#include <stdlib.h>

#define ACK                                                                                        \
    OUTCOME_STORED, (struct version)                                                               \
    {                                                                                              \
        0                                                                                          \
    }

static struct story *begin(void)
{
    static struct story s;

    story_start(&s, &(struct story_options){0});
    return &s;
}

/* A request of n1 to our slot, right in every respect; tests break one thing. */
static struct wire_peer request(struct story *s, enum wire_peer_type type, uint64_t id)
{
    struct wire_peer m = {.type = type, .id = id, .deadline_ms = 1000};
    struct ring_entry entry;
    uint32_t partition = ring_partition(s->ring, ring_token(s->ring, &story_key));

    ring_lookup(s->ring, partition, &entry);
    m.replica.partition = partition;
    m.replica.fence = entry.fence;
    for (uint32_t i = 0; i < entry.n_slots; i++)
        if (entry.slots[i].node == 0) {
            m.replica.slot = i;
            m.replica.incarnation = entry.slots[i].incarnation;
        }
    if (type == PEER_PUT) {
        m.u.put.key = story_key;
        m.u.put.state = story_state(version_hlc_from_ms(s->wall_ms), "v");
    } else if (type == PEER_GET) {
        m.u.get.key = story_key;
    }
    return m;
}

static void feed_waited(struct story *s, const struct wire_peer *m, uint64_t waited_ms)
{
    struct event e = {.type = EVENT_PEER};

    e.u.peer.from = (struct addr){.kind = ADDR_LINK, .link = 42};
    e.u.peer.node = 1;
    e.u.peer.msg = m;
    e.u.peer.waited_ms = waited_ms;
    story_step(s, &e);
}

static void feed(struct story *s, const struct wire_peer *m)
{
    feed_waited(s, m, 0);
}

static void test_put_is_answered_when_durable(void **state)
{
    struct story *s = begin();
    struct wire_peer m = request(s, PEER_PUT, 5);

    feed(s, &m);
    story_expect(s, "store put 1\n");
    story_stored(s, 1, 0, ACK);
    story_expect(s, "answer 42 stored\n");
    assert_true(worker_idle(s->worker));
    story_end(s);
}

/* Its coordinator, or a get, may count on the answer that it would have had a moment ago. */
static void test_put_that_was_stored_and_hidden_is_a_duplicate(void **state)
{
    struct story *s = begin();
    struct wire_peer m = request(s, PEER_PUT, 5);
    struct version newer = m.u.put.state.version;

    newer.hlc += 10;
    feed(s, &m);
    story_stored(s, 1, 0, OUTCOME_STORED, m.u.put.state.version);
    s->lines[0] = '\0';
    feed(s, &m);
    story_stored(s, 2, 0, OUTCOME_SUPERSEDED, newer);
    story_expect(s, "store put 2\nanswer 42 duplicate\n");
    m.u.put.state.version.hlc++;
    feed(s, &m);
    story_stored(s, 3, 0, OUTCOME_SUPERSEDED, newer);
    story_expect(s, "store put 3\nanswer 42 superseded\n");
    story_end(s);
}

/* Repair has brought the record, and a get has counted the slot's answer to its write-back. */
static void test_put_that_was_found_here_and_hidden_is_a_duplicate(void **state)
{
    struct story *s = begin();
    struct wire_peer m = request(s, PEER_PUT, 5);
    struct version newer = m.u.put.state.version;

    newer.hlc += 10;
    feed(s, &m);
    story_stored(s, 1, 0, OUTCOME_DUPLICATE, m.u.put.state.version);
    s->lines[0] = '\0';
    feed(s, &m);
    story_stored(s, 2, 0, OUTCOME_SUPERSEDED, newer);
    story_expect(s, "store put 2\nanswer 42 duplicate\n");
    story_end(s);
}

static void test_wrong_addresses_are_refused(void **state)
{
    struct story *s = begin();
    struct wire_peer m = request(s, PEER_PUT, 5);

    m.replica.incarnation++;
    feed(s, &m);
    story_expect(s, "answer 42 NOT_OWNER\n");
    m = request(s, PEER_PUT, 5);
    m.replica.fence++;
    feed(s, &m);
    story_expect(s, "answer 42 NOT_YET\n");
    m = request(s, PEER_GET, 5);
    m.replica.slot = (m.replica.slot + 1) % 3; /* lives on another node */
    feed(s, &m);
    story_expect(s, "answer 42 NOT_OWNER\n");
    m = request(s, PEER_GET, 5);
    m.replica.slot = 7;
    feed(s, &m);
    story_expect(s, "answer 42 NOT_OWNER\n");
    m = request(s, PEER_GET, 5);
    m.replica.partition = 1u << 20;
    feed(s, &m);
    story_expect(s, "answer 42 BAD_REQUEST\n");
    m = request(s, PEER_GET, 5);
    m.u.get.key.partition = slice_str("of another partition");
    feed(s, &m);
    story_expect(s, "answer 42 BAD_REQUEST\n");
    story_end(s);
}

/* Or the cleanup of an index would yield to its own gets. */
static void test_a_get_that_cleans_is_no_load(void **state)
{
    struct story *s = begin();
    struct wire_peer m = request(s, PEER_GET, 5);
    struct state v = story_state(5, "v");

    for (uint32_t i = 0; i < 2; i++) {
        m.u.get.cleans = i == 0;
        feed(s, &m);
        story_got(s, 1 + i, 0, &v, 0);
        assert_int_equal(s->worker->scheduler.n_requests, i);
    }
    story_end(s);
}

static void uproot(struct story *s, bool is_so)
{
    struct event e = {.type = EVENT_UPROOTED, .u.uprooted.is_so = is_so};

    story_step(s, &e);
}

/* What is stored now would be gone at the next start. */
static void test_a_node_whose_data_was_deleted_takes_no_puts(void **state)
{
    struct story *s = begin();
    struct wire_peer put = request(s, PEER_PUT, 5), get = request(s, PEER_GET, 6);

    uproot(s, true);
    feed(s, &put);
    story_expect(s, "answer 42 IO\n");
    feed(s, &get);
    story_expect(s, "get 1\n");
    uproot(s, false);
    feed(s, &put);
    story_expect(s, "store put 1\n");
    story_end(s);
}

static void test_first_hand_puts_from_the_future_are_refused_and_states_are_not(void **state)
{
    struct story *s = begin();
    struct wire_peer m = request(s, PEER_PUT, 5);

    m.u.put.state.version.hlc = version_hlc_from_ms(s->wall_ms + 501);
    m.u.put.first_hand = true;
    feed(s, &m);
    story_expect(s, "trace CLOCK_AHEAD\nanswer 42 CLOCK\n");
    m.u.put.first_hand = false;
    feed(s, &m);
    story_expect(s, "store put 1\n");
    story_end(s);
}

static void test_who_knows_that_its_clock_is_behind_takes_first_hand_puts(void **state)
{
    const uint64_t behind_ms = 3600000;
    struct story *s = begin();
    struct wire_peer m = request(s, PEER_PUT, 5);

    story_judge_clock(s, true, behind_ms);
    m.u.put.state.version.hlc = version_hlc_from_ms(s->wall_ms + behind_ms);
    m.u.put.first_hand = true;
    feed(s, &m);
    story_expect(s, "store put 1\n");
    m.u.put.state.version.hlc = version_hlc_from_ms(s->wall_ms + behind_ms + 501);
    feed(s, &m);
    story_expect(s, "trace CLOCK_AHEAD\nanswer 42 CLOCK\n");
    story_end(s);
}

static void test_get_waits_until_what_it_shows_is_durable(void **state)
{
    struct story *s = begin();
    struct wire_peer m = request(s, PEER_GET, 5);
    char text[] = "v";
    struct state v = story_state(5, text);
    struct event e = {.type = EVENT_DURABLE};

    feed(s, &m);
    story_expect(s, "get 1\n");
    story_got(s, 1, 0, &v, 9);
    story_expect(s, "");
    text[0] = 'x'; /* the store's bytes are gone by now: the gate must have a copy */
    e.u.durable.lsn = 8;
    story_step(s, &e);
    story_expect(s, "");
    e = (struct event){.type = EVENT_DURABLE};
    e.u.durable.lsn = 9;
    story_step(s, &e);
    story_expect(s, "answer 42 state \"v\"\n");
    assert_true(worker_idle(s->worker));
    story_end(s);
}

/* The n-th get of the story, of a value as large as may be that was stored at lsn. */
static void get_large(struct story *s, uint32_t n, uint64_t lsn)
{
    struct wire_peer m = request(s, PEER_GET, n);
    struct state v = story_state(5, "");
    uint8_t *value = calloc(1, LIMIT_VALUE_BYTES);

    assert_non_null(value);
    v.value = slice_of(value, LIMIT_VALUE_BYTES);
    feed(s, &m);
    s->lines[0] = '\0';
    story_got(s, n, 0, &v, lsn);
    free(value);
}

static void test_values_that_wait_to_be_durable_are_bounded(void **state)
{
    struct story *s = begin();
    uint32_t n = 0;
    struct event e = {.type = EVENT_DURABLE, .u.durable.lsn = 9};

    while (n < WORKER_INFLIGHT_BYTES(1) / LIMIT_VALUE_BYTES) {
        get_large(s, ++n, 9);
        story_expect(s, "");
    }
    get_large(s, ++n, 9);
    story_expect(s, "answer 42 NOT_YET\n");
    get_large(s, ++n, 0); /* durable: it goes out as it lies in the store */
    story_expect(s, "answer 42 state \"\"\n");
    story_step(s, &e);
    assert_true(worker_idle(s->worker));
    get_large(s, ++n, 10); /* there is room again */
    story_expect(s, "");
    story_end(s);
}

static void test_a_brief_answer_has_no_value(void **state)
{
    struct story *s = begin();
    struct wire_peer m = request(s, PEER_GET, 5);
    struct state v = story_state(5, "v");

    m.u.get.brief = true;
    feed(s, &m);
    s->lines[0] = '\0';
    story_got(s, 1, 0, &v, 0);
    story_expect(s, "answer 42 brief\n");
    assert_int_equal(s->effects.list[0].u.send.msg.u.get_reply.state.value.len, 0);
    story_end(s);
}

static void test_corrupt_is_an_error_and_not_absent(void **state)
{
    struct event scanned = {.type = EVENT_SCANNED, .u.scanned.error = -ERR_CORRUPT};
    struct story *s = begin();
    struct wire_peer m = request(s, PEER_GET, 5);
    struct worker_stats stats;

    feed(s, &m);
    s->lines[0] = '\0';
    story_got(s, 1, -ERR_CORRUPT, NULL, 0);
    story_expect(s, "trace CORRUPT\nanswer 42 CORRUPT\n");
    m = request(s, PEER_PUT, 6);
    feed(s, &m);
    s->lines[0] = '\0';
    story_stored(s, 1, -ERR_CORRUPT, ACK);
    story_expect(s, "trace CORRUPT\nanswer 42 CORRUPT\n");
    m = request(s, PEER_SCAN, 7);
    feed(s, &m);
    s->lines[0] = '\0';
    scanned.u.scanned.cookie = s->scans[1];
    story_step(s, &scanned);
    story_expect(s, "trace CORRUPT\nanswer 42 CORRUPT\n");
    worker_stats(s->worker, &stats);
    assert_int_equal(stats.n_corrupt, 3);
    story_end(s);
}

static void test_without_a_ring_nothing_is_owned(void **state)
{
    static struct story s;
    struct wire_peer m;

    story_start(&s, &(struct story_options){.no_ring = true});
    m = request(&s, PEER_GET, 5);
    feed(&s, &m);
    story_expect(&s, "answer 42 NOT_READY\n");
    story_end(&s);
}

static void test_a_request_for_a_sibling_is_relayed_both_ways(void **state)
{
    static struct story s;
    struct wire_peer m, back;
    struct event e = {.type = EVENT_PEER};
    uint64_t token;

    story_start(&s, &(struct story_options){.n_workers = 2});
    token = ring_token(s.ring, &story_key);
    m = request(&s, PEER_GET, 5);
    if (token_worker(token, 2) == 0) { /* a partition of the other worker */
        struct ring_entry entry;

        m.replica.partition ^= 1024 / 64;
        ring_lookup(s.ring, m.replica.partition, &entry);
        for (uint32_t i = 0; i < entry.n_slots; i++)
            if (entry.slots[i].node == 0) {
                m.replica.slot = i;
                m.replica.incarnation = entry.slots[i].incarnation;
            }
    }
    feed(&s, &m);
    story_expect(&s, "mail worker 1\n");
    back = s.sent[0].msg;
    back.type = PEER_GET_REPLY;
    memset(&back.u, 0, sizeof back.u);
    e.u.peer.from = (struct addr){.kind = ADDR_WORKER, .worker = 1};
    e.u.peer.msg = &back;
    story_step(&s, &e);
    story_expect(&s, "answer 42 absent\n");
    assert_int_equal(s.effects.list[0].u.send.msg.id, 5);
    assert_true(worker_idle(s.worker));
    story_end(&s);
}

/* ---- deadlines ------------------------------------------------------------------------------- */

static void test_what_waited_past_its_deadline_is_not_worked_on(void **state)
{
    static const enum wire_peer_type types[] = {PEER_GET, PEER_PUT, PEER_SCAN};
    struct story *s = begin();
    struct worker_stats stats;

    for (size_t i = 0; i < 3; i++) {
        struct wire_peer m = request(s, types[i], 5);

        feed_waited(s, &m, 1000);
        story_expect(s, ""); /* not even a refusal: the sender goes on expecting the worst */
        assert_true(worker_idle(s->worker));
        feed_waited(s, &m, 999);
        assert_false(worker_idle(s->worker));
        s->lines[0] = '\0';
        story_end(s);
        s = begin();
    }
    for (size_t i = 0; i < 3; i++) {
        struct wire_peer m = request(s, types[i], 5);

        feed_waited(s, &m, 5000);
    }
    worker_stats(s->worker, &stats);
    assert_int_equal(stats.n_dropped, 3);
    story_end(s);
}

static void test_a_read_that_comes_back_too_late_is_not_answered(void **state)
{
    struct story *s = begin();
    struct wire_peer m = request(s, PEER_GET, 5);
    struct state v = story_state(5, "v");

    feed_waited(s, &m, 400);
    story_pass(s, 600);
    s->lines[0] = '\0';
    story_got(s, 1, 0, &v, 0);
    story_expect(s, "");
    assert_true(worker_idle(s->worker));
    story_end(s);
}

static void test_a_read_that_was_gated_too_long_is_not_answered(void **state)
{
    struct story *s = begin();
    struct wire_peer m = request(s, PEER_GET, 5);
    struct state v = story_state(5, "v");
    struct event e = {.type = EVENT_DURABLE, .u.durable.lsn = 9};

    feed(s, &m);
    story_got(s, 1, 0, &v, 9);
    story_pass(s, 1000);
    s->lines[0] = '\0';
    story_step(s, &e);
    story_expect(s, "");
    assert_true(worker_idle(s->worker));
    story_end(s);
}

static void test_a_put_that_is_stored_is_answered_however_late(void **state)
{
    struct story *s = begin();
    struct wire_peer m = request(s, PEER_PUT, 5);

    feed(s, &m);
    story_pass(s, 5000);
    s->lines[0] = '\0';
    story_stored(s, 1, 0, ACK);
    story_expect(s, "answer 42 stored\n");
    story_end(s);
}

static void test_a_put_that_the_edge_dropped_is_no_refusal(void **state)
{
    struct story *s = begin();
    struct wire_peer m = request(s, PEER_PUT, 5);

    feed(s, &m);
    s->lines[0] = '\0';
    story_stored(s, 1, -ERR_DEADLINE, OUTCOME_NONE, (struct version){0});
    story_expect(s, "");
    assert_true(worker_idle(s->worker));
    story_end(s);
}

/* A message for the other of two workers. */
static struct wire_peer request_of_sibling(struct story *s, enum wire_peer_type type)
{
    struct wire_peer m = request(s, type, 5);
    struct ring_entry entry;

    if (token_worker(ring_token(s->ring, &story_key), 2) != 0)
        return m;
    m.replica.partition ^= 1024 / 64;
    ring_lookup(s->ring, m.replica.partition, &entry);
    for (uint32_t i = 0; i < entry.n_slots; i++)
        if (entry.slots[i].node == 0) {
            m.replica.slot = i;
            m.replica.incarnation = entry.slots[i].incarnation;
        }
    return m;
}

/* Each of three workers has partitions of its own to compare. */
static void test_that_puts_were_missed_goes_round_the_workers(void **state)
{
    static struct story s;
    struct wire_peer missed = {.type = PEER_MISSED, .id = 99};
    struct event e = {.type = EVENT_PEER,
                      .u.peer = {.from = {.kind = ADDR_WORKER, .worker = 2}, .msg = &missed}};

    story_start(&s, &(struct story_options){.n_workers = 3});
    feed(&s, &missed);
    story_expect(&s, "mail worker 1\n");
    assert_int_equal(s.sent[0].msg.id, 2);
    missed.id = 2;
    story_step(&s, &e);
    story_expect(&s, "mail worker 1\n");
    assert_int_equal(s.sent[1].msg.id, 1);
    missed.id = 1;
    story_step(&s, &e);
    story_expect(&s, "");
    story_end(&s);
}

static void test_a_relayed_request_has_less_time_and_its_end_is_told(void **state)
{
    static struct story s;
    struct event e = {.type = EVENT_PEER};
    struct wire_peer m, back;

    story_start(&s, &(struct story_options){.n_workers = 2});
    m = request_of_sibling(&s, PEER_PUT);
    feed_waited(&s, &m, 300);
    story_expect(&s, "mail worker 1\n");
    assert_int_equal(s.sent[0].msg.deadline_ms, 700);
    back = s.sent[0].msg;
    back.type = PEER_PUT_REPLY;
    back.error = ERR_DEADLINE;
    memset(&back.u, 0, sizeof back.u);
    e.u.peer.from = (struct addr){.kind = ADDR_WORKER, .worker = 1};
    e.u.peer.msg = &back;
    story_step(&s, &e);
    story_expect(&s, ""); /* the other node hears nothing */
    assert_true(worker_idle(s.worker));
    story_end(&s);
}

/* The next ring, in which every partition has a higher fence version. */
static void raise_fences(struct story *s)
{
    struct wire_ring wire = *ring_wire(s->ring);
    uint32_t *fence = malloc(wire.n_partitions * sizeof(*fence));
    struct event e = {.type = EVENT_RING};
    struct ring *ring;

    assert_non_null(fence);
    for (uint32_t p = 0; p < wire.n_partitions; p++)
        fence[p] = wire.fence[p] + 1;
    wire.epoch++;
    wire.fence = fence;
    assert_int_equal(ring_new(&wire, NULL, NULL, &ring), 0);
    e.u.ring.ring = ring;
    story_step(s, &e);
    ring_unref(ring);
    free(fence);
}

/* Of four nodes this one lacks a quarter of the partitions, and counts their records to tidy. */
static void test_a_ring_that_comes_while_tidy_counts_wakes_nobody(void **state)
{
    static struct story s;

    story_start(&s, &(struct story_options){.n_nodes = 4});
    story_pass(&s, TIDY_GRACE_MS);
    story_expect(&s, "info\n");
    raise_fences(&s);
    assert_true(worker_deadline_ms(s.worker) > s.now_ms);
    story_end(&s);
}

static void test_who_relays_is_told_of_a_put_that_was_stored_under_an_old_fence(void **state)
{
    struct story *s = begin();
    struct wire_peer m = request(s, PEER_PUT, id_make(OWNER_RELAY, 5));
    struct event e = {.type = EVENT_PEER};

    e.u.peer.from = (struct addr){.kind = ADDR_WORKER, .worker = 1};
    e.u.peer.msg = &m;
    story_step(s, &e);
    raise_fences(s);
    s->lines[0] = '\0';
    story_stored(s, 1, 0, ACK);
    story_expect(s, "mail worker 1\n");
    assert_int_equal(s->sent[0].msg.error, ERR_UNKNOWN_OUTCOME);
    story_end(s);
}

static void test_who_relays_is_told_of_a_drop_and_who_coordinates_is_not(void **state)
{
    struct story *s = begin();
    struct wire_peer m = request(s, PEER_PUT, id_make(OWNER_RELAY, 5));
    struct event e = {.type = EVENT_PEER, .u.peer.waited_ms = 1000};

    e.u.peer.from = (struct addr){.kind = ADDR_WORKER, .worker = 1};
    e.u.peer.msg = &m;
    story_step(s, &e);
    story_expect(s, "mail worker 1\n");
    assert_int_equal(s->sent[0].msg.error, ERR_DEADLINE);
    m.id = 5;
    e = (struct event){.type = EVENT_PEER, .u.peer.waited_ms = 1000};
    e.u.peer.from = (struct addr){.kind = ADDR_WORKER, .worker = 1};
    e.u.peer.msg = &m;
    story_step(s, &e);
    story_expect(s, "");
    story_end(s);
}

/* ---- scans ----------------------------------------------------------------------------------- */

static struct wire_record record(const char *key, uint64_t hlc, const char *value)
{
    struct wire_record r = {.key = {.bucket = 1, .partition = slice_str(key)}};

    r.state = story_state(hlc, value);
    return r;
}

/* Keys of one partition in store order, found by trying. */
static size_t keys_of_partition(struct story *s, char (*keys)[16], size_t n)
{
    uint64_t tokens[8];
    size_t found = 0;

    assert_true(n <= 8);
    for (uint32_t i = 0; found < n; i++) {
        char text[16];
        struct key key = {.bucket = 1};
        size_t at;
        uint64_t token;

        key.partition = slice_of(text, (size_t)snprintf(text, sizeof text, "key%u", i));
        token = ring_token(s->ring, &key);
        if (ring_partition(s->ring, token) != 3)
            continue;
        for (at = found; at > 0 && tokens[at - 1] > token; at--) {
            tokens[at] = tokens[at - 1];
            memcpy(keys[at], keys[at - 1], 16);
        }
        tokens[at] = token;
        memcpy(keys[at], text, 16);
        found++;
    }
    return found;
}

static void ask_scan(struct story *s, uint32_t partition, struct slice cursor)
{
    struct wire_request r = {
        .op = OP_SCAN, .key.bucket = BUCKET_DEFAULT, .id = 7, .level = LEVEL_QUORUM};
    struct event e = {.type = EVENT_REQUEST, .u.request.request = &r};

    r.u.scan =
        (struct wire_scan_request){.partition = partition, .n_partitions = 1024, .cursor = cursor};
    story_step(s, &e);
}

/* Behind any other place it would find nothing, and say that the partition is done. */
static void test_scan_goes_on_only_behind_a_record_of_its_partition(void **state)
{
    static struct story s;
    char keys[1][16];
    uint8_t bytes[STORE_CURSOR_BYTES_MAX];
    struct slice cursor, text;

    story_start(&s, &(struct story_options){0});
    story_down(&s, 2);
    keys_of_partition(&s, keys, 1);
    struct key key = {.bucket = BUCKET_DEFAULT, .partition = slice_str(keys[0])};
    cursor = slice_of(bytes, store_cursor_encode(ring_token(s.ring, &key), &key, bytes));
    ask_scan(&s, 3, cursor);
    story_expect(&s, "send n1 scan\nscan 1\n");

    ask_scan(&s, 4, cursor);
    story_expect(&s, "reply 7 BAD_REQUEST\n");
    text = s.effects.list[0].u.reply.response.error.text;
    assert_non_null(memmem(text.data, text.len, "cursor", 6));

    bytes[7] ^= 1; /* no key has this token */
    ask_scan(&s, 3, cursor);
    ask_scan(&s, 3, slice_str("anything"));
    story_expect(&s, "reply 7 BAD_REQUEST\nreply 7 BAD_REQUEST\n");
    story_end(&s);
}

static void test_scan_merges_pages_up_to_where_one_breaks_off(void **state)
{
    static struct story s;
    char keys[5][16];
    struct wire_record ours[4], theirs[3];
    struct store_page page = {.items = ours, .n = 4};
    struct wire_request r = {
        .op = OP_SCAN, .key.bucket = BUCKET_DEFAULT, .id = 7, .level = LEVEL_QUORUM};
    struct event e = {.type = EVENT_REQUEST};
    struct wire_peer m;
    const struct wire_response *res;
    uint8_t cursor[STORE_CURSOR_BYTES_MAX];

    story_start(&s, &(struct story_options){0});
    story_down(&s, 2);
    keys_of_partition(&s, keys, 5);
    r.u.scan.partition = 3;
    r.u.scan.n_partitions = 1024;
    r.deadline_ms = 1000;
    e.u.request.request = &r;
    story_step(&s, &e);
    story_expect(&s, "send n1 scan\nscan 1\n");

    ours[0] = record(keys[0], 5, "a");
    ours[1] = record(keys[1], 5, "old");
    ours[2] = record(keys[2], 5, "gone");
    ours[3] = record(keys[4], 5, "beyond");
    e = (struct event){.type = EVENT_SCANNED};
    e.u.scanned.cookie = s.scans[1];
    e.u.scanned.page = &page;
    story_step(&s, &e);
    story_expect(&s, "");

    theirs[0] = record(keys[1], 6, "new");
    theirs[1] = record(keys[2], 6, NULL);
    theirs[2] = record(keys[3], 6, "last");
    m = s.sent[s.n_sent - 1].msg;
    m.type = PEER_SCAN_REPLY;
    memset(&m.u, 0, sizeof m.u);
    m.u.scan_reply.records = theirs;
    m.u.scan_reply.n_records = 3;
    m.u.scan_reply.cursor = slice_of(/* breaks off after keys[3] */
                                     cursor, store_cursor_encode(ring_token(s.ring, &theirs[2].key),
                                                                 &theirs[2].key, cursor));
    feed(&s, &m);
    story_expect(&s, "reply 7 ok\n");
    res = &s.effects.list[0].u.reply.response;
    assert_int_equal(res->u.scan.n_records, 3);
    assert_memory_equal(res->u.scan.records[0].state.value.data, "a", 1);
    assert_memory_equal(res->u.scan.records[1].state.value.data, "new", 3);
    assert_memory_equal(res->u.scan.records[2].state.value.data, "last", 4);
    assert_memory_equal(res->u.scan.cursor.data + 14, keys[3], strlen(keys[3]));
    story_end(&s);
}

/* One that is asked for again instead meets the next write, and the next. */
static void test_a_page_waits_until_what_it_shows_is_durable(void **state)
{
    struct story *s = begin();
    struct wire_peer m = request(s, PEER_SCAN, 5);
    char value[] = "v";
    struct wire_record records[] = {record("a", 5, value)};
    struct store_page page = {
        .items = records, .n = 1, .lsn = 9, .more = true, .cursor = "at a", .cursor_len = 4};
    struct event scanned = {.type = EVENT_SCANNED, .u.scanned.page = &page};
    struct event durable = {.type = EVENT_DURABLE, .u.durable.lsn = 8};
    const struct wire_peer *reply;

    feed(s, &m);
    story_expect(s, "scan 1\n");
    scanned.u.scanned.cookie = s->scans[1];
    story_step(s, &scanned);
    value[0] = page.cursor[0] = 'x'; /* the store's bytes are gone by now */
    story_step(s, &durable);
    story_expect(s, "");
    durable = (struct event){.type = EVENT_DURABLE, .u.durable.lsn = 9};
    story_step(s, &durable);
    story_expect(s, "answer 42 page of 1\n");
    reply = &s->effects.list[0].u.send.msg;
    assert_memory_equal(reply->u.scan_reply.records[0].state.value.data, "v", 1);
    assert_int_equal(reply->u.scan_reply.cursor.len, 4);
    assert_memory_equal(reply->u.scan_reply.cursor.data, "at a", 4);
    assert_true(worker_idle(s->worker));
    story_end(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_put_is_answered_when_durable),
        cmocka_unit_test(test_a_get_that_cleans_is_no_load),
        cmocka_unit_test(test_put_that_was_stored_and_hidden_is_a_duplicate),
        cmocka_unit_test(test_put_that_was_found_here_and_hidden_is_a_duplicate),
        cmocka_unit_test(test_wrong_addresses_are_refused),
        cmocka_unit_test(test_a_node_whose_data_was_deleted_takes_no_puts),
        cmocka_unit_test(test_first_hand_puts_from_the_future_are_refused_and_states_are_not),
        cmocka_unit_test(test_who_knows_that_its_clock_is_behind_takes_first_hand_puts),
        cmocka_unit_test(test_get_waits_until_what_it_shows_is_durable),
        cmocka_unit_test(test_values_that_wait_to_be_durable_are_bounded),
        cmocka_unit_test(test_a_brief_answer_has_no_value),
        cmocka_unit_test(test_corrupt_is_an_error_and_not_absent),
        cmocka_unit_test(test_without_a_ring_nothing_is_owned),
        cmocka_unit_test(test_a_request_for_a_sibling_is_relayed_both_ways),
        cmocka_unit_test(test_what_waited_past_its_deadline_is_not_worked_on),
        cmocka_unit_test(test_a_read_that_comes_back_too_late_is_not_answered),
        cmocka_unit_test(test_a_read_that_was_gated_too_long_is_not_answered),
        cmocka_unit_test(test_a_put_that_is_stored_is_answered_however_late),
        cmocka_unit_test(test_a_put_that_the_edge_dropped_is_no_refusal),
        cmocka_unit_test(test_that_puts_were_missed_goes_round_the_workers),
        cmocka_unit_test(test_a_relayed_request_has_less_time_and_its_end_is_told),
        cmocka_unit_test(test_a_ring_that_comes_while_tidy_counts_wakes_nobody),
        cmocka_unit_test(test_who_relays_is_told_of_a_put_that_was_stored_under_an_old_fence),
        cmocka_unit_test(test_who_relays_is_told_of_a_drop_and_who_coordinates_is_not),
        cmocka_unit_test(test_scan_goes_on_only_behind_a_record_of_its_partition),
        cmocka_unit_test(test_scan_merges_pages_up_to_where_one_breaks_off),
        cmocka_unit_test(test_a_page_waits_until_what_it_shows_is_durable),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
