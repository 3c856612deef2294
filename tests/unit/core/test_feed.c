/* test_feed: catch-ups and `changes` of one partition, asked by hand of three nodes.
 *
 * The records are the sort keys of one partition key. An answer is written as "a=1 b-": a has the
 * value 1, and b is deleted. Then come "lost", "risen" or the name of an error. The reader follows
 * the node `followed`; `other` and `third` have the other slots.
 */
#include "proto/level.h"
#include "server/core/feed/feed.h"
#include "server/core/upkeep/feed_journal.h"
#include "server/core/upkeep/floor.h"
#include "tests/unit/core/cluster.h"
#include "tests/unit/core/own_ring.h"

#include <stdlib.h>

#define FEED 0xfeedu
#define KEY "k"
#define OLD_MS 60000u
#define WAIT_MS 400u

struct scene {
    struct cluster *c;
    uint32_t bucket, followed, other, third;
    struct wire_since since;
    struct wire_source source;
    struct wire_changes_request changes;
    struct slice bounds[2];
    uint32_t lost_to; /* the node that puts do not reach; CLUSTER_NODES: none */
    size_t n_records;
    bool at_end;
    char text[8192];
};

static void note_records(struct scene *s, const struct wire_record *r, size_t n)
{
    s->n_records = n;
    for (; n > 0; n--, r++)
        test_note(s->text, sizeof s->text, "%s%.*s%s%.*s", s->text[0] ? " " : "",
                  (int)r->key.sort.len, (const char *)r->key.sort.data,
                  r->state.deleted ? "-" : "=",
                  (int)(r->state.value.len < 4 ? r->state.value.len : 4),
                  r->state.value.len ? (const char *)r->state.value.data : "");
}

static void on_reply(struct cluster *c, const struct wire_response *res)
{
    struct scene *s = c->ctx;
    const struct wire_changes_result *changes = &res->u.changes;

    if (res->error.code) {
        test_note(s->text, sizeof s->text, "%s", err_name(res->error.code));
    } else if (res->type == RESULT_SCAN) {
        note_records(s, res->u.scan.records, res->u.scan.n_records);
        s->source = *res->u.scan.source;
    } else if (res->type == RESULT_CHANGES) {
        note_records(s, changes->records, changes->n_records);
        test_note(s->text, sizeof s->text, "%s%s", changes->n_lost ? "lost" : "",
                  changes->n_risen ? "risen" : "");
        s->at_end = changes->at_end;
        if (changes->n_lost == 0)
            s->changes.position = changes->position;
    }
}

static enum cluster_fate fate(struct cluster *c, uint32_t from, uint32_t to,
                              const struct wire_peer *msg)
{
    const struct scene *s = c->ctx;

    return msg->type == PEER_PUT && to == s->lost_to ? CLUSTER_LOSE : CLUSTER_CARRY;
}

static void set_feed(struct scene *s, uint64_t feed)
{
    struct wire_ring next = *ring_wire(s->c->ring);
    struct bucket definitions[4];

    for (size_t i = 0; i < next.n_buckets; i++) {
        definitions[i] = next.definitions[i];
        definitions[i].feed = definitions[i].id == s->bucket ? feed : 0;
        definitions[i].feed_ms = definitions[i].feed ? 86400000 : 0;
    }
    next.definitions = definitions;
    next.epoch++;
    cluster_set_ring(s->c, &next);
}

static struct key key_of(const struct scene *s, const char *sort)
{
    return (struct key){s->bucket, slice_str(KEY), slice_str(sort)};
}

static const char *ask(struct scene *s, uint32_t node, struct wire_request r)
{
    s->text[0] = 0;
    cluster_request(s->c, node, &r);
    cluster_await_answer(s->c);
    return s->text;
}

static const char *catch_up(struct scene *s, uint32_t node)
{
    return ask(s, node,
               (struct wire_request){
                   .op = OP_SCAN,
                   .key.bucket = s->bucket,
                   .u.scan = {.is_range = true, .range.key = slice_str(KEY), .since = &s->since}});
}

/* Takes the followed slot's position. */
static void probe(struct scene *s)
{
    s->since.probes = true;
    assert_string_equal(catch_up(s, 0), "");
    s->since.probes = false;
    s->since.area = s->source.area;
    s->changes = (struct wire_changes_request){.bucket = s->bucket,
                                               .feed = FEED,
                                               .node = s->source.node,
                                               .journal = s->source.journal,
                                               .wait_ms = WAIT_MS,
                                               .position = s->source.position,
                                               .partitions = &s->source.partition,
                                               .n_partitions = 1,
                                               .bounds = s->bounds,
                                               .n_bounds = bucket_is_own(s->bucket) ? 2 : 0};
}

static struct wire_request changes_request(struct scene *s)
{
    return (struct wire_request){.op = OP_CHANGES, .deadline_ms = 2000, .u.changes = &s->changes};
}

static const char *changes(struct scene *s, uint32_t node)
{
    return ask(s, node, changes_request(s));
}

/* Leaves a request waiting; its answer comes in s->text. */
static void listen_at(struct scene *s, uint32_t node)
{
    struct wire_request r = changes_request(s);

    s->text[0] = 0;
    cluster_request_beside(s->c, node, 0, &r);
    cluster_settle(s->c);
    assert_false(s->c->beside[0].done);
}

static void write_at(struct scene *s, uint32_t node, enum wire_level level, const char *sort,
                     struct slice value)
{
    struct wire_request r = {.op = value.data ? OP_PUT : OP_DELETE,
                             .level = level,
                             .key = key_of(s, sort),
                             .value = value};

    cluster_request(s->c, node, &r);
    cluster_await_answer(s->c);
    assert_int_equal(s->c->answer.error, 0);
}

/* value NULL: a delete. */
static void put(struct scene *s, const char *sort, const char *value)
{
    write_at(s, s->other, LEVEL_QUORUM, sort, value ? slice_str(value) : (struct slice){0});
}

static void plant(struct scene *s, uint32_t node, const char *sort, uint64_t age_ms,
                  const char *value)
{
    cluster_write_record(s->c, node, key_of(s, sort), age_ms, slice_str(value ? value : ""),
                         !value);
}

static int start(void **state, struct cluster_options options, enum bucket_kind kind, bool is_own)
{
    struct scene *s = calloc(1, sizeof *s);

    assert_non_null(s);
    *s = (struct scene){.c = cluster_new(&options), .lost_to = CLUSTER_NODES};
    s->c->ctx = s;
    s->c->fate = fate;
    s->c->on_reply = on_reply;
    s->bucket = own_ring_create(&s->c->ring, (struct own_bucket){.name = "own", .kind = kind});
    if (!is_own)
        s->bucket = cluster_order_bucket(s->c, BUCKET_CREATE, "shared", 0);
    set_feed(s, FEED);
    cluster_start(s->c);
    for (uint32_t node = 0; node < CLUSTER_NODES; node++)
        cluster_confirm_clock(s->c, node, CLOCK_BY_MOST);
    cluster_pass(s->c, 3000); /* nobody waits for first links any more */
    s->since = (struct wire_since){.feed = FEED, .deletes = true};
    probe(s);
    s->followed = s->source.node.b[0] - 1u;
    s->other = (s->followed + 1) % CLUSTER_NODES;
    s->third = (s->followed + 2) % CLUSTER_NODES;
    *state = s;
    return 0;
}

static int shared(void **state)
{
    return start(state, (struct cluster_options){.never_compares = true}, BUCKET_LWW, false);
}

static int alone(void **state)
{
    return start(state, (struct cluster_options){.replicas = 1}, BUCKET_LWW, false);
}

static int own(void **state)
{
    return start(state, (struct cluster_options){0}, BUCKET_LWW, true);
}

static int strong(void **state)
{
    return start(state, (struct cluster_options){0}, BUCKET_STRONG, true);
}

static int small(void **state)
{
    return start(state, (struct cluster_options){.journal_bytes = 4 * LIMIT_KEY_BYTES}, BUCKET_LWW,
                 false);
}

static int teardown(void **state)
{
    struct scene *s = *state;

    for (uint32_t node = 0; node < CLUSTER_NODES; node++)
        assert_int_equal(feed_n_waiting(s->c->workers[node]), 0);
    cluster_free(s->c);
    free(s);
    return 0;
}

/* ---- catch-ups ----------------------------------------------------------------------------- */

static void a_catch_up_gives_what_lies_above_the_readers_time(void **state)
{
    struct scene *s = *state;

    put(s, "a", "1");
    put(s, "b", "1");
    put(s, "b", NULL);
    cluster_pass(s->c, 100);
    s->since.time = version_hlc_from_ms(s->c->wall_ms - 50);
    put(s, "c", "1");
    put(s, "d", "1");
    put(s, "d", NULL);
    assert_string_equal(catch_up(s, s->other), "c=1 d-");
    s->since.lists = true;
    assert_string_equal(catch_up(s, s->other), "a=1 c=1 d-");
    s->since.deletes = false;
    assert_string_equal(catch_up(s, s->other), "a=1 c=1");
}

static void a_catch_up_reads_the_followed_slot_and_writes_back(void **state)
{
    struct scene *s = *state;

    plant(s, s->followed, "a", OLD_MS, "only");
    for (uint32_t node = 0; node < CLUSTER_NODES; node++)
        plant(s, node, "b", OLD_MS, "old");
    plant(s, s->followed, "b", OLD_MS / 2, NULL);
    s->since.time = version_hlc_from_ms(s->c->wall_ms - OLD_MS - 1000);
    assert_string_equal(catch_up(s, s->other), "a=only b-");
    assert_int_equal(s->source.node.b[0] - 1u, s->followed);
    cluster_assert_holds(s->c, s->other, key_of(s, "a"), "only");
}

static void a_catch_up_names_another_source_if_its_own_is_silent(void **state)
{
    struct scene *s = *state;

    put(s, "a", "1");
    s->since.node = s->source.node;
    s->c->cut[s->followed] = true;
    assert_string_equal(catch_up(s, s->other), "a=1");
    assert_int_not_equal(s->source.node.b[0] - 1u, s->followed);
}

static void each_replica_can_be_the_source_and_no_other_stands_in(void **state)
{
    struct scene *s = *state;
    uint32_t nodes = 0;

    for (s->since.replica = 1; s->since.replica <= CLUSTER_NODES; s->since.replica++) {
        assert_string_equal(catch_up(s, 0), "");
        nodes |= 1u << (s->source.node.b[0] - 1u);
    }
    assert_int_equal(nodes, 7);
    assert_string_equal(catch_up(s, 0), "");
    s->followed = s->source.node.b[0] - 1u;
    cluster_tell_links(s->c, s->followed, false);
    assert_string_equal(catch_up(s, (s->followed + 1) % CLUSTER_NODES), "NOT_YET");
}

static void an_expired_record_is_a_deletion(void **state)
{
    struct scene *s = *state;

    ask(s, 0,
        (struct wire_request){
            .op = OP_PUT, .key = key_of(s, "a"), .value = slice_str("1"), .u.life.ttl_ms = 500});
    assert_string_equal(catch_up(s, 0), "a=1");
    cluster_pass(s->c, 1000);
    assert_string_equal(catch_up(s, 0), "a-");
    assert_string_equal(changes(s, 0), "a-");
}

static void another_area_gives_no_records_and_a_closed_one_no_source(void **state)
{
    struct scene *s = *state;

    put(s, "a", "1");
    s->since.area++;
    assert_string_equal(catch_up(s, 0), "");
    assert_int_equal(s->source.area, s->since.area - 1);
    own_ring_drop(&s->c->ring, s->source.partition);
    s->since.epoch = ring_epoch(s->c->ring);
    assert_string_equal(catch_up(s, 0), "NOT_YET");
    cluster_publish_all(s->c);
    assert_string_equal(catch_up(s, 0), "");
    assert_int_equal(s->source.area, 0);
}

static void a_probe_gets_past_a_partition_without_a_quorum(void **state)
{
    struct scene *s = *state;
    struct wire_selection keys = {0};
    struct wire_request r = {.op = OP_SCAN,
                             .key.bucket = s->bucket,
                             .u.scan = {.is_range = true, .select = &keys, .since = &s->since}};

    own_ring_split(&s->c->ring, s->bucket, "x");
    cluster_publish_all(s->c);
    cluster_settle(s->c);
    s->since.probes = true;
    keys.high = slice_str("x");
    assert_string_equal(ask(s, s->other, r), "");
    assert_int_not_equal(s->source.journal, 0);
    s->c->cut[s->followed] = s->c->cut[s->third] = true;
    keys.high = (struct slice){0};
    assert_string_equal(ask(s, s->other, r), "");
    assert_true(s->source.area != 0 && s->source.high.len == 1 && s->source.journal == 0);
}

static void a_feed_that_was_turned_off_since_is_too_old(void **state)
{
    struct scene *s = *state;

    listen_at(s, s->other);
    set_feed(s, FEED + 1);
    cluster_publish(s->c, s->followed);
    cluster_settle(s->c);
    assert_string_equal(s->text, "TOO_OLD");
    cluster_publish_all(s->c);
    assert_string_equal(changes(s, s->other), "TOO_OLD");
    assert_string_equal(catch_up(s, s->other), "TOO_OLD");
}

static void a_strong_record_that_was_stored_again_counts_by_its_stamp(void **state)
{
    struct scene *s = *state;
    uint64_t old = version_hlc_from_ms(s->c->wall_ms - OLD_MS);
    struct state again = {.kind = STATE_STRONG,
                          .version = {old + 1, old + 3},
                          .origin = {old, old},
                          .value = slice_str("1")};

    for (uint32_t node = 0; node < CLUSTER_NODES; node++)
        cluster_write_state(s->c, node, key_of(s, "a"), again);
    s->since.time = old + 2;
    assert_string_equal(catch_up(s, s->other), "a=1");
}

static void raise_level(struct scene *s, uint32_t level)
{
    cluster_set_level(s->c, level);
    cluster_publish_all(s->c);
    cluster_settle(s->c);
}

/* Stores a strong tombstone, which is newer if its number is higher, and notes it. */
static void bury(struct scene *s, uint32_t node, const char *sort, uint64_t number, bool is_real)
{
    uint64_t term = version_hlc_from_ms(s->c->wall_ms - OLD_MS);
    struct state tombstone = {.kind = STATE_STRONG,
                              .deleted = true,
                              .version = {term, term + number},
                              .origin = {term, term + is_real}};
    struct key key = key_of(s, sort);

    cluster_write_state(s->c, node, key, tombstone);
    if (node == s->followed)
        journal_note(s->c->workers[node], s->source.partition, ring_token(s->c->ring, &key), &key,
                     &tombstone);
}

static void a_synthetic_tombstone_is_no_event_unless_it_replaces_a_delete(void **state)
{
    struct scene *s = *state;

    raise_level(s, LEVEL_SYNTHETIC_TOMBSTONES);
    bury(s, s->followed, "purged", 1, true);
    bury(s, s->followed, "lagging", 1, true);
    bury(s, s->followed, "minority", 1, false);
    for (uint32_t node = 0; node < CLUSTER_NODES; node++) {
        bury(s, node, "never", 2, false);
        bury(s, node, "purged", 2, false);
        bury(s, node, "real", 2, true);
        if (node != s->followed)
            bury(s, node, "lagging", 2, false);
    }
    assert_string_equal(catch_up(s, s->other), "lagging- real-");
    assert_string_equal(changes(s, s->other), "purged- lagging- real-");
}

static struct floor *floor_on(const struct scene *s, uint32_t node)
{
    return floor_of(s->c->workers[node], s->source.partition);
}

static void a_delete_that_only_one_slot_has_purged_is_still_an_event(void **state)
{
    struct scene *s = *state;

    raise_level(s, LEVEL_SYNTHETIC_TOMBSTONES);
    bury(s, s->followed, "a", 1, true);
    floor_on(s, s->other)->closed.hlc = version_hlc_from_ms(s->c->wall_ms - OLD_MS / 2);
    s->c->cut[s->third] = true;
    assert_string_equal(catch_up(s, s->other), "a-");
    assert_string_equal(catch_up(s, s->other), "a-"); /* the leader has rewritten it */
}

static void a_later_page_checks_the_kept_floor_of_each_slot(void **state)
{
    struct scene *s = *state;
    struct wire_request page = {.op = OP_SCAN,
                                .key.bucket = s->bucket,
                                .u.scan = {.is_range = true,
                                           .range.key = slice_str(KEY),
                                           .after_key = slice_str(KEY),
                                           .after_sort = slice_str("a"),
                                           .since = &s->since}};

    put(s, "a", "1");
    put(s, "b", "1");
    assert_string_equal(ask(s, s->other, page), "b=1");
    floor_on(s, s->other)->feed.hlc = 1;
    assert_string_equal(ask(s, s->other, page), "TOO_OLD");
}

static void note_key(struct cluster *c, uint32_t node, enum effect_type type, uint64_t cookie)
{
    struct scene *s = c->ctx;
    struct key key = key_of(s, "a");

    if (type == EFFECT_SCAN && node == s->followed)
        journal_note(c->workers[node], s->source.partition, 0, &key, &(struct state){0});
}

static void raise_kept(struct cluster *c, uint32_t node, enum effect_type type, uint64_t cookie)
{
    if (type == EFFECT_SCAN)
        floor_on(c->ctx, node)->feed.hlc = 1;
}

static void a_page_has_the_position_from_before_its_read_and_the_kept_floor_from_after(void **state)
{
    struct scene *s = *state;

    s->c->on_read = note_key;
    assert_string_equal(catch_up(s, s->other), "");
    s->changes.position = s->source.position;
    assert_string_equal(changes(s, s->other), "a-");
    s->c->on_read = raise_kept;
    assert_string_equal(catch_up(s, s->other), "TOO_OLD");
}

/* ---- changes ------------------------------------------------------------------------------- */

static void each_key_comes_once_in_its_present_state(void **state)
{
    struct scene *s = *state;

    for (uint32_t node = 0; node < CLUSTER_NODES; node++) {
        put(s, "b", "1");
        put(s, "a", "1");
        put(s, "b", "2");
        put(s, "a", NULL);
        assert_string_equal(changes(s, node), "b=2 a-");
        assert_true(s->at_end);
        assert_string_equal(changes(s, node), "");
    }
}

static void a_waiting_request_is_answered_by_the_write_it_wants(void **state)
{
    struct scene *s = *state;

    s->changes.range.from = slice_str("m");
    listen_at(s, s->third);
    put(s, "a", "1");
    assert_false(s->c->beside[0].done);
    put(s, "z", "1");
    assert_string_equal(s->text, "z=1");
}

static void keys_outside_the_rights_or_the_span_are_not_told(void **state)
{
    struct scene *s = *state;
    uint64_t position = s->changes.position;

    put(s, "a", "1");
    s->changes.only = slice_of("\0\1x", 3);
    assert_string_equal(changes(s, s->other), "");
    s->changes.only = slice_of("\0\1" KEY, 3);
    s->changes.position = position;
    s->bounds[1] = slice_str(KEY);
    assert_string_equal(changes(s, s->other), "");
    s->changes.position = position;
    s->bounds[1] = slice_str("l");
    assert_string_equal(changes(s, s->other), "a=1");
}

/* The key lies in each span in turn, and then in a gap between two. */
static void a_key_is_found_among_the_spans_of_its_partition(void **state)
{
    static const char *const cuts[][6] = {{"", "l", "m", "n", "x", ""},
                                          {"", KEY, KEY, "l", "l", ""},
                                          {"a", "b", "c", "d", "e", ""},
                                          {"a", "b", "c", KEY, "l", ""}};
    struct scene *s = *state;
    uint32_t p = s->source.partition, partitions[] = {p, p, p};
    uint64_t position = s->changes.position;
    struct slice bounds[6];

    put(s, "a", "1");
    s->changes.partitions = partitions;
    s->changes.n_partitions = 3;
    s->changes.bounds = bounds;
    s->changes.n_bounds = 6;
    for (size_t i = 0; i < 4; i++) {
        for (size_t k = 0; k < 6; k++)
            bounds[k] = slice_str(cuts[i][k]);
        s->changes.position = position;
        assert_string_equal(changes(s, s->other), i < 3 ? "a=1" : "");
    }
}

static void waiting_requests_have_a_limit_of_bytes(void **state)
{
    struct scene *s = *state;

    s->c->workers[s->followed]->inflight_bytes_max = 1;
    listen_at(s, s->other); /* the first may have any size */
    assert_string_equal(changes(s, s->third), err_name(ERR_OVERLOADED));
    cluster_pass(s->c, WAIT_MS);
    assert_string_equal(changes(s, s->third), "");
}

static void a_write_that_only_the_followed_slot_has_is_told(void **state)
{
    struct scene *s = *state;

    s->c->cut[s->followed] = true;
    write_at(s, s->followed, LEVEL_ONE, "a", slice_str("1"));
    s->c->cut[s->followed] = false;
    assert_string_equal(changes(s, s->other), "a=1");
    cluster_assert_holds(s->c, s->other, key_of(s, "a"), "1");
}

static void a_write_that_the_followed_slot_missed_comes_with_its_repair(void **state)
{
    struct scene *s = *state;

    s->since.node.b[0] = (uint8_t)(s->third + 1); /* a leader would not miss its own write */
    probe(s);
    s->lost_to = s->third;
    put(s, "a", "1");
    assert_string_equal(changes(s, s->other), "");
    cluster_pass(s->c, 3 * CLUSTER_COMPARE_MS);
    assert_string_equal(changes(s, s->other), "a=1");
}

static void a_write_that_no_other_slot_has_room_for_is_not_passed_over(void **state)
{
    struct scene *s = *state;

    s->c->cut[s->followed] = true;
    write_at(s, s->followed, LEVEL_ONE, "a", slice_str("1"));
    s->c->cut[s->followed] = false;
    store_mem_set_full(s->c->stores[s->other], true);
    store_mem_set_full(s->c->stores[s->third], true);
    assert_string_equal(changes(s, s->other), "a=1");
}

static void a_put_through_the_only_slot_s_node_is_told(void **state)
{
    struct scene *s = *state;

    write_at(s, s->followed, LEVEL_QUORUM, "a", slice_str("1"));
    assert_string_equal(changes(s, s->followed), "a=1");
}

static void a_healed_record_is_told(void **state)
{
    struct scene *s = *state;
    struct key key = key_of(s, "a");

    for (uint32_t node = 0; node < CLUSTER_NODES; node++)
        plant(s, node, "a", node == s->followed ? OLD_MS : OLD_MS / 2,
              node == s->followed ? "old" : "new");
    assert_int_equal(
        store_mem_corrupt(s->c->stores[s->followed], ring_token(s->c->ring, &key), &key), 0);
    catch_up(s, s->other);
    cluster_pass(s->c, 2000);
    cluster_assert_holds(s->c, s->followed, key, "new");
    assert_string_equal(changes(s, s->other), "a=new");
}

/* Leaves the followed slot with a fetched record that is not durable, of an ended comparison. */
static void begin_landing(struct scene *s)
{
    plant(s, s->other, "a", OLD_MS, "1");
    plant(s, s->third, "a", OLD_MS, "1");
    s->c->hung[s->followed] = true;
    for (uint32_t i = 0; cluster_state(s->c, s->followed, key_of(s, "a")).kind == STATE_NONE; i++) {
        assert_true(i < 3 * CLUSTER_COMPARE_MS / CLUSTER_TICK_MS);
        cluster_pass(s->c, CLUSTER_TICK_MS);
    }
    assert_false(floor_freeze(s->c->workers[s->followed], s->source.partition));
}

static void a_repair_that_outlasts_its_comparison_ends_the_tenure(void **state)
{
    struct scene *s = *state;

    begin_landing(s);
    cluster_sync(s->c, s->followed);
    assert_string_equal(changes(s, s->other), "lost");
}

static void a_slot_whose_fill_still_lands_is_not_followed(void **state)
{
    struct scene *s = *state;

    begin_landing(s);
    floor_on(s, s->followed)->has_copies_landing = true;
    probe(s);
    assert_int_not_equal(s->source.node.b[0] - 1u, s->followed);
}

static void many_keys_and_large_values_take_several_answers(void **state)
{
    static uint8_t large[LIMIT_SCAN_PAGE_BYTES + 1];
    struct scene *s = *state;
    char sort[8];

    for (uint32_t i = 0; i <= LIMIT_JOURNAL_KEYS; i++) {
        snprintf(sort, sizeof sort, "%u", i);
        put(s, sort, "1");
    }
    changes(s, s->other);
    assert_int_equal(s->n_records, LIMIT_JOURNAL_KEYS);
    assert_false(s->at_end);
    memset(large, 'x', sizeof large);
    put(s, "a", "1"); /* the journal has this size, and the get finds the next one */
    write_at(s, s->other, LEVEL_QUORUM, "a", slice_of(large, sizeof large));
    assert_string_equal(changes(s, s->other), "256=1");
    assert_false(s->at_end);
    assert_string_equal(changes(s, s->other), "a=xxxx");
}

static void a_floor_comes_after_the_keys_before_it_or_not_at_all(void **state)
{
    struct scene *s = *state;

    put(s, "a", "1");
    journal_note_settled(s->c->workers[s->followed], s->source.partition, 7);
    s->c->cut[s->other] = s->c->cut[s->third] = true;
    assert_string_equal(changes(s, s->followed), "lost");
    s->c->cut[s->other] = s->c->cut[s->third] = false;
    assert_string_equal(changes(s, s->followed), "a=1risen");
}

static void a_restart_or_a_new_fence_version_loses_the_position(void **state)
{
    struct scene *s = *state;

    cluster_restart(s->c, s->followed);
    cluster_pass(s->c, 100);
    assert_string_equal(changes(s, s->other), "lost");
    probe(s);
    assert_string_equal(changes(s, s->other), "");
    listen_at(s, s->other);
    own_ring_split(&s->c->ring, s->bucket, "x");
    cluster_publish_all(s->c);
    cluster_settle(s->c);
    assert_string_equal(s->text, "lost");
}

static void another_incarnation_or_fence_version_alone_loses_the_position(void **state)
{
    struct scene *s = *state;

    for (uint32_t fences = 0; fences < 2; fences++) {
        uint32_t p = s->source.partition;
        struct ring_home home = ring_home(s->c->ring, p, s->followed);
        const struct wire_ring *ring = ring_wire(s->c->ring);

        cluster_change_slot(s->c, p, home.slot, SLOT_READY,
                            fences ? home.incarnation : ring->next_incarnation,
                            ring->fence[p] + fences);
        cluster_publish_all(s->c);
        assert_string_equal(changes(s, s->other), "lost");
        probe(s);
    }
}

static enum cluster_fate hold_fetch(struct cluster *c, uint32_t from, uint32_t to,
                                    const struct wire_peer *msg)
{
    return msg->type == PEER_GET && !msg->u.get.brief ? CLUSTER_HOLD : CLUSTER_CARRY;
}

static void a_read_ends_if_the_followed_slot_moves_during_its_fetch(void **state)
{
    struct scene *s = *state;
    struct wire_request r = changes_request(s);
    uint32_t p = s->source.partition;
    const struct wire_ring *ring = ring_wire(s->c->ring);

    put(s, "a", "1");
    cluster_pass(s->c, CLUSTER_TICK_MS);
    plant(s, s->other, "a", 0, "2");
    plant(s, s->third, "a", 0, "2");
    s->c->fate = hold_fetch;
    cluster_request_beside(s->c, s->followed, 0, &r);
    cluster_settle(s->c);
    assert_int_equal(s->c->n_held, 1);
    cluster_change_slot(s->c, p, ring_home(s->c->ring, p, s->followed).slot, SLOT_READY,
                        ring->next_incarnation, ring->fence[p]);
    cluster_publish_all(s->c);
    cluster_release(s->c);
    assert_true(s->c->beside[0].done);
    assert_true(worker_idle(s->c->workers[s->followed]));
}

static void a_node_that_is_down_silent_or_cut_off_loses_the_position(void **state)
{
    struct scene *s = *state;

    s->c->cut[s->followed] = true;
    assert_string_equal(changes(s, s->other), "lost");
    s->c->cut[s->followed] = false;
    listen_at(s, s->other);
    cluster_tell_links(s->c, s->followed, false);
    assert_string_equal(s->text, "lost");
    assert_string_equal(changes(s, s->followed), "lost");
}

static void only_a_reader_that_lags_is_overwritten(void **state)
{
    struct scene *s = *state;
    uint64_t position = s->changes.position;
    char sort[LIMIT_KEY_BYTES] = {0};

    s->changes.range.from = slice_str("z");
    listen_at(s, s->other);
    for (uint32_t i = 0; i < 200; i++) {
        memset(sort, 0, sizeof sort);
        put(s, memset(sort, 'a', 1 + i * 37 % 398), "1");
    }
    put(s, "z", "1");
    assert_string_equal(s->text, "z=1");
    s->changes.position = position;
    assert_string_equal(changes(s, s->other), "lost");
    probe(s);
    assert_true(s->source.tenure > position);
}

/* The keys of the entries that are left are intact, wherever the ring of bytes wraps. */
static void the_journal_keeps_whole_keys(void **state)
{
    struct scene *s = *state;
    struct worker *w = s->c->workers[s->followed];
    const struct journal *j = w->journal;
    uint8_t bytes[LIMIT_KEY_BYTES];

    for (uint32_t i = 0; i < 2000; i++) {
        size_t len = 1 + i * i % (i % 3 ? 9 : LIMIT_KEY_BYTES);
        struct key key = {s->bucket, slice_of(memset(bytes, (uint8_t)i, len), len), {0}};

        journal_note(w, 0, i, &key, &(struct state){0});
        assert_true(j->first < j->end);
        for (uint64_t n = j->first; n < j->end; n++) {
            const struct journal_entry *e = journal_entry(j, n);

            assert_true(e->at > j->tail);
            assert_memory_equal(journal_key(j, e).partition.data,
                                memset(bytes, (uint8_t)e->number, e->key_len), e->key_len);
        }
    }
}

static void a_put_from_before_the_feed_ends_the_tenure(void **state)
{
    struct scene *s = *state;

    set_feed(s, 0);
    cluster_publish_all(s->c);
    s->c->hung[s->followed] = true;
    put(s, "a", "1");
    set_feed(s, FEED);
    cluster_publish_all(s->c);
    probe(s);
    cluster_sync(s->c, s->followed);
    assert_string_equal(changes(s, s->other), "lost");
}

static void a_stop_ends_waiting_requests(void **state)
{
    struct scene *s = *state;

    listen_at(s, s->other);
    cluster_step(s->c, s->followed, &(struct event){.type = EVENT_STOP});
    cluster_settle(s->c);
    assert_string_equal(s->text, "lost");
    assert_true(worker_idle(s->c->workers[s->followed]));
}

#define TEST(f, setup)                                                                             \
    {                                                                                              \
#f "_" #setup, f, setup, teardown, NULL                                                    \
    }

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_catch_up_gives_what_lies_above_the_readers_time, shared),
        TEST(a_catch_up_gives_what_lies_above_the_readers_time, own),
        TEST(a_catch_up_gives_what_lies_above_the_readers_time, strong),
        TEST(a_catch_up_reads_the_followed_slot_and_writes_back, shared),
        TEST(a_catch_up_names_another_source_if_its_own_is_silent, shared),
        TEST(each_replica_can_be_the_source_and_no_other_stands_in, shared),
        TEST(an_expired_record_is_a_deletion, shared),
        TEST(an_expired_record_is_a_deletion, strong),
        TEST(another_area_gives_no_records_and_a_closed_one_no_source, own),
        TEST(a_probe_gets_past_a_partition_without_a_quorum, own),
        TEST(a_feed_that_was_turned_off_since_is_too_old, shared),
        TEST(a_strong_record_that_was_stored_again_counts_by_its_stamp, strong),
        TEST(a_synthetic_tombstone_is_no_event_unless_it_replaces_a_delete, strong),
        TEST(a_delete_that_only_one_slot_has_purged_is_still_an_event, strong),
        TEST(a_later_page_checks_the_kept_floor_of_each_slot, shared),
        TEST(a_page_has_the_position_from_before_its_read_and_the_kept_floor_from_after, shared),
        TEST(each_key_comes_once_in_its_present_state, shared),
        TEST(each_key_comes_once_in_its_present_state, alone),
        TEST(each_key_comes_once_in_its_present_state, strong),
        TEST(a_waiting_request_is_answered_by_the_write_it_wants, shared),
        TEST(keys_outside_the_rights_or_the_span_are_not_told, own),
        TEST(a_key_is_found_among_the_spans_of_its_partition, own),
        TEST(waiting_requests_have_a_limit_of_bytes, own),
        TEST(a_write_that_only_the_followed_slot_has_is_told, shared),
        TEST(a_write_that_the_followed_slot_missed_comes_with_its_repair, own),
        TEST(a_write_that_the_followed_slot_missed_comes_with_its_repair, strong),
        TEST(a_write_that_no_other_slot_has_room_for_is_not_passed_over, shared),
        TEST(a_put_through_the_only_slot_s_node_is_told, alone),
        TEST(a_healed_record_is_told, own),
        TEST(a_repair_that_outlasts_its_comparison_ends_the_tenure, own),
        TEST(a_slot_whose_fill_still_lands_is_not_followed, own),
        TEST(many_keys_and_large_values_take_several_answers, shared),
        TEST(a_floor_comes_after_the_keys_before_it_or_not_at_all, shared),
        TEST(a_restart_or_a_new_fence_version_loses_the_position, own),
        TEST(another_incarnation_or_fence_version_alone_loses_the_position, shared),
        TEST(a_read_ends_if_the_followed_slot_moves_during_its_fetch, shared),
        TEST(a_node_that_is_down_silent_or_cut_off_loses_the_position, shared),
        TEST(only_a_reader_that_lags_is_overwritten, small),
        TEST(the_journal_keeps_whole_keys, small),
        TEST(a_put_from_before_the_feed_ends_the_tenure, shared),
        TEST(a_stop_ends_waiting_requests, shared),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
