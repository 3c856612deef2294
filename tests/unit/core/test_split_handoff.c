/* Slots that a split or merge makes: what they inherit, when they serve, and what is tidied. */
#include "server/core/upkeep/antientropy.h"
#include "server/core/upkeep/floor.h"
#include "server/core/upkeep/heal.h"
#include "server/core/upkeep/tidy.h"
#include "tests/unit/core/row_scene.h"

#define N 100u
#define MIDDLE "k000050"
#define LEFT 10u /* keys on both sides of it */
#define RIGHT 70u

static uint32_t split(struct row_scene *s)
{
    return own_ring_split(&s->c->ring, s->bucket, MIDDLE);
}

static void publish(struct row_scene *s)
{
    cluster_publish_all(s->c);
    cluster_settle(s->c);
}

static int ask_purge(struct row_scene *s, uint32_t partition, enum wire_purge_step step,
                     uint64_t hlc)
{
    struct wire_peer msg = {.type = PEER_PURGE, .u.purge = {.step = step, .floor = {hlc}}};

    cluster_ask(s->c, partition, 0, &msg);
    return s->c->hand.error;
}

static void raise_floors(struct row_scene *s, uint32_t partition, uint64_t hlc)
{
    assert_int_equal(ask_purge(s, partition, PURGE_OPEN, hlc), 0);
    assert_int_equal(ask_purge(s, partition, PURGE_CLOSE, hlc), 0);
    assert_int_equal(floor_closed(s->c->workers[0], partition).hlc, hlc);
}

static int ask_get(struct row_scene *s, uint32_t partition, uint32_t slot, uint32_t number)
{
    struct wire_peer get = {.type = PEER_GET, .u.get.key = row_key(s, number)};

    cluster_ask(s->c, partition, slot, &get);
    assert_int_equal(s->c->hand.type, PEER_GET_REPLY);
    return s->c->hand.error;
}

static uint64_t count(struct row_scene *s, uint32_t node, uint32_t partition)
{
    return row_count(s, node, ring_range(s->c->ring, partition));
}

static enum cluster_fate lose_repairs(struct cluster *c, uint32_t from, uint32_t to,
                                      const struct wire_peer *msg)
{
    return msg->type == PEER_COMPARE ? CLUSTER_LOSE : CLUSTER_CARRY;
}

/* ---- the legacy ---------------------------------------------------------------------------- */

static void assert_inherits(struct row_scene *s, uint32_t partition, uint64_t opened,
                            struct promise promised)
{
    const struct floor *f = floor_of(s->c->workers[0], partition);
    struct floor_fact fact = {.partition = partition,
                              .number = floor_fact_number(s->c->ring, partition),
                              .incarnation = f->incarnation};

    assert_int_equal(f->opened.hlc, opened);
    assert_int_equal(f->closed.hlc, 0);
    assert_true(promise_covers(f->promised, promised));
    assert_int_equal(floor_fact_read(s->c->stores[0], 0, &fact), 1);
    assert_int_equal(fact.opened.hlc, opened);
    assert_int_equal(fact.closed.hlc, 0);
    assert_true(promise_covers(fact.promise, promised));
}

static void both_halves_inherit_all_but_the_closed_floor(void **state)
{
    for (uint32_t crashes = 0; crashes < 2; crashes++) {
        struct row_scene s;
        struct promise promised;
        uint32_t right;

        row_init(&s, NULL, BUCKET_STRONG, 3);
        row_set(&s, RIGHT, "v");
        raise_floors(&s, s.p, 1000);
        promised = floor_of(s.c->workers[0], s.p)->promised;
        assert_true(promised.term > 0);
        right = split(&s);
        s.c->hung[0] = crashes;
        publish(&s);
        if (crashes)
            cluster_cut_power(s.c, 0);
        assert_inherits(&s, s.p, 1000, promised);
        assert_inherits(&s, right, 1000, promised);
        cluster_judge_clock(s.c, 0, true);
        row_set(&s, RIGHT, "again");
        cluster_free(s.c);
    }
}

/* The node skips the merge, and the row that had the higher floor is free when it starts. */
static void the_legacy_of_a_freed_row_outlives_skipped_rings(void **state)
{
    for (uint32_t restarts = 0; restarts < 2; restarts++) {
        struct row_scene s;
        struct promise promised;
        uint32_t right;

        row_init(&s, NULL, BUCKET_STRONG, 3);
        right = split(&s);
        publish(&s);
        row_set(&s, RIGHT, "v");
        raise_floors(&s, s.p, 1000);
        raise_floors(&s, right, 2000);
        promised = floor_of(s.c->workers[0], right)->promised;
        own_ring_split(&s.c->ring, s.bucket, "k000060");
        own_ring_merge(&s.c->ring, s.bucket, MIDDLE);
        if (restarts)
            cluster_restart(s.c, 0);
        else
            cluster_publish(s.c, 0);
        assert_null(floor_of(s.c->workers[0], right));
        assert_inherits(&s, s.p, 2000, promised);
        assert_inherits(&s, right + 1, 2000, promised);
        assert_int_equal(floor_of(s.c->workers[0], s.p + 1)->opened.hlc, 0); /* another band */
        cluster_free(s.c);
    }
}

/* The row goes to the other band, and on its second turn back again. The node never sees it free,
 * so the merged slot has only what the row has left behind. */
static void a_row_that_changes_its_band_leaves_its_legacy_behind(void **state)
{
    for (uint32_t restarts = 0; restarts < 2; restarts++) {
        struct row_scene s;
        struct promise promised;
        uint32_t row;

        row_init(&s, NULL, BUCKET_STRONG, 3);
        row = split(&s);
        publish(&s);
        row_set(&s, RIGHT, "v");
        raise_floors(&s, row, 2000);
        promised = floor_of(s.c->workers[0], row)->promised;
        own_ring_merge(&s.c->ring, s.bucket, MIDDLE);
        assert_int_equal(own_ring_split_freely(&s.c->ring, s.bucket, "u"), row);
        if (restarts)
            cluster_restart(s.c, 0);
        publish(&s);
        assert_inherits(&s, s.p, 2000, promised);
        assert_int_equal(floor_of(s.c->workers[0], row)->kept.term, 0);

        raise_floors(&s, row, 3000);
        own_ring_merge(&s.c->ring, s.bucket, "u");
        assert_int_equal(own_ring_split_freely(&s.c->ring, s.bucket, MIDDLE), row);
        if (restarts)
            cluster_restart(s.c, 0);
        publish(&s);
        assert_inherits(&s, s.p + 1, 3000, (struct promise){0});
        cluster_free(s.c);
    }
}

static void splits_do_not_drive_stamps_ahead(void **state)
{
    struct row_scene s;

    row_init(&s, NULL, BUCKET_STRONG, 3);
    for (uint32_t i = 0; i < 4; i++) {
        row_set(&s, LEFT, "v");
        split(&s);
        own_ring_merge(&s.c->ring, s.bucket, MIDDLE);
        publish(&s);
    }
    assert_true(version_wall_ms(floors_legacy_high(s.c->workers[0])) <= s.c->wall_ms);
    cluster_free(s.c);
}

/* A put that waits for the disk points at the floor of its row. */
static void the_floor_of_an_ended_slot_stays_in_force(void **state)
{
    struct row_scene s;
    const struct floor *f;
    uint32_t right;

    row_init(&s, NULL, BUCKET_LWW, 3);
    right = split(&s);
    publish(&s);
    raise_floors(&s, right, 1000);
    f = floor_of(s.c->workers[0], right);
    own_ring_merge(&s.c->ring, s.bucket, MIDDLE);
    publish(&s);
    assert_int_equal(f->opened.hlc, 1000);
    cluster_free(s.c);
}

/* Slot 0 of the partition is to be filled anew, on its own node. */
static void begin_replacement(struct row_scene *s, uint32_t partition)
{
    struct draft d;

    draft_begin(s->c, 0, &d);
    d.steps[d.wire.n_steps++] = (struct wire_step){STEP_REPLACE, partition, 0, 0, MOVED};
    set_slot(&d, partition, 0, 0, SLOT_REPLACING, MOVED);
    d.fence[partition]++;
    draft_decide(s->c, &d);
}

static void a_fill_starts_from_the_legacy(void **state)
{
    struct row_scene s;
    uint32_t right;

    row_init(&s, NULL, BUCKET_LWW, 3);
    assert_int_equal(ask_purge(&s, s.p, PURGE_OPEN, 1000), 0);
    right = split(&s);
    begin_replacement(&s, right);
    publish(&s);
    await_phase(s.c, 0, FILL_READY);
    assert_inherits(&s, right, 1000, (struct promise){0});
    cluster_free(s.c);
}

/* ---- the wait ------------------------------------------------------------------------------ */

static void a_born_slot_serves_when_its_first_fact_is_durable(void **state)
{
    for (uint32_t batches = 0; batches < 2; batches++) {
        struct row_scene s;
        uint32_t right;

        row_init(&s, &(struct cluster_options){.batches = batches}, BUCKET_LWW, 3);
        row_load(&s, 3, N);
        right = split(&s);
        s.c->hung[0] = true;
        publish(&s);
        cluster_pass(s.c, 100);
        assert_int_equal(ask_get(&s, s.p, 0, LEFT), ERR_NOT_YET);
        assert_int_equal(ask_get(&s, right, 0, RIGHT), ERR_NOT_YET);
        assert_int_equal(ask_purge(&s, right, PURGE_LIST, 1), ERR_NOT_YET);
        cluster_sync(s.c, 0);
        assert_int_equal(ask_get(&s, s.p, 0, LEFT), 0);
        assert_int_equal(ask_get(&s, right, 0, RIGHT), 0);
        assert_int_equal(s.c->hand.u.get_reply.found, FOUND_STATE);
        cluster_free(s.c);
    }
}

static void a_put_outlasts_the_wait_of_all_slots(void **state)
{
    static const enum bucket_kind kinds[] = {BUCKET_LWW, BUCKET_STRONG};

    for (size_t k = 0; k < ARRAY_LEN(kinds); k++) {
        struct row_scene s;
        struct wire_request put = {.op = OP_PUT, .value = slice_str("new")};

        row_init(&s, NULL, kinds[k], 3);
        row_set(&s, RIGHT, "v");
        split(&s);
        for (uint32_t node = 0; node < CLUSTER_NODES; node++)
            s.c->hung[node] = true;
        publish(&s);
        put.key = row_key(&s, RIGHT);
        cluster_request(s.c, 0, &put);
        cluster_pass(s.c, 3);
        assert_false(s.c->answer.done);
        for (uint32_t node = 0; node < CLUSTER_NODES; node++)
            cluster_sync(s.c, node);
        for (uint32_t ms = 0; ms < 10 && !s.c->answer.done; ms++)
            cluster_pass(s.c, 1);
        assert_true(s.c->answer.done);
        assert_int_equal(s.c->answer.error, 0);
        cluster_free(s.c);
    }
}

/* A store whose facts fail. */
static struct {
    struct store_ops ops;
    const struct store_ops *real;
    int error;
} faulty;

static size_t reap_faulty(struct store *s, uint32_t queue, struct store_done *out, size_t max)
{
    size_t n = faulty.real->reap(s, queue, out, max);

    for (size_t i = 0; i < n; i++)
        if (id_owner(out[i].cookie) == OWNER_FLOOR)
            out[i].error = faulty.error;
    return n;
}

static void fail_facts(struct store *store, int error)
{
    faulty.real = store->ops;
    faulty.ops = *store->ops;
    faulty.ops.reap = reap_faulty;
    faulty.error = error;
    store->ops = &faulty.ops;
}

static void a_fact_that_fails_is_written_again(void **state)
{
    struct row_scene s;

    row_init(&s, NULL, BUCKET_LWW, 3);
    fail_facts(s.c->stores[0], -ERR_NO_MEMORY);
    split(&s);
    publish(&s);
    cluster_pass(s.c, 100);
    assert_int_equal(ask_get(&s, s.p, 0, LEFT), ERR_NOT_YET);
    faulty.error = 0;
    cluster_pass(s.c, SPLIT_HANDOFF_AGAIN_MS);
    assert_int_equal(ask_get(&s, s.p, 0, LEFT), 0);
    cluster_free(s.c);
}

static void a_slot_without_space_for_its_fact_serves(void **state)
{
    struct row_scene s;

    row_init(&s, NULL, BUCKET_LWW, 3);
    fail_facts(s.c->stores[0], -ERR_NO_SPACE);
    split(&s);
    publish(&s);
    assert_int_equal(ask_get(&s, s.p, 0, LEFT), 0);
    cluster_free(s.c);
}

/* A store that keeps the outcomes of fetched records back, as it may those of a load. */
static struct {
    struct store_done list[N];
    size_t n;
} late;

static size_t reap_late(struct store *s, uint32_t queue, struct store_done *out, size_t max)
{
    while (faulty.real->reap(s, queue, out, 1) == 1) {
        if (id_owner(out->cookie) != OWNER_COMPARISON)
            return 1;
        assert_true(late.n < N);
        late.list[late.n++] = *out;
    }
    return 0;
}

static void fetch_without_landing(struct row_scene *s)
{
    row_init(s, NULL, BUCKET_LWW, 3);
    fail_facts(s->c->stores[0], 0);
    faulty.ops.reap = reap_late;
    cluster_write_record(s->c, 1, row_key(s, RIGHT), ROW_OLD_MS, slice_str("v"), false);
    for (uint32_t i = 0; i < 300 && late.n == 0; i++)
        cluster_pass(s->c, 100);
    assert_int_equal(late.n, 1);
}

static void land(struct row_scene *s)
{
    s->c->stores[0]->ops = faulty.real;
    while (late.n > 0)
        cluster_step(s->c, 0,
                     &(struct event){.type = EVENT_STORED, .u.stored = late.list[--late.n]});
}

static void a_born_slot_waits_for_what_another_row_has_fetched(void **state)
{
    struct row_scene s;
    uint32_t right;

    fetch_without_landing(&s);
    right = split(&s);
    publish(&s);
    cluster_pass(s.c, 100);
    assert_int_equal(ask_get(&s, right, 0, RIGHT), ERR_NOT_YET);
    land(&s);
    assert_int_equal(ask_get(&s, right, 0, RIGHT), 0);
    cluster_free(s.c);
}

static void a_wipe_waits_for_what_another_row_has_fetched(void **state)
{
    struct row_scene s;

    fetch_without_landing(&s);
    begin_replacement(&s, split(&s));
    publish(&s);
    cluster_pass(s.c, 100);
    assert_int_equal(s.c->n_wipes[0], 0);
    land(&s);
    await_phase(s.c, 0, FILL_READY);
    cluster_free(s.c);
}

static void a_wipe_waits_for_the_puts_of_another_row(void **state)
{
    struct row_scene s;

    row_init(&s, NULL, BUCKET_LWW, 3);
    row_set(&s, RIGHT, "v");
    s.c->hung[0] = true;
    row_set(&s, RIGHT, "slow");
    begin_replacement(&s, split(&s));
    publish(&s);
    cluster_pass(s.c, 100);
    assert_int_equal(s.c->n_wipes[0], 0);
    cluster_sync(s.c, 0);
    await_phase(s.c, 0, FILL_READY);
    cluster_assert_holds(s.c, 0, row_key(&s, RIGHT), "slow");
    cluster_free(s.c);
}

/* ---- the work of ended slots --------------------------------------------------------------- */

static enum cluster_fate hold_pulled(struct cluster *c, uint32_t from, uint32_t to,
                                     const struct wire_peer *msg)
{
    return msg->type == PEER_PULL_REPLY && to == 0 ? CLUSTER_HOLD : CLUSTER_CARRY;
}

static void what_an_ended_slot_has_pulled_is_not_taken(void **state)
{
    struct row_scene s;

    row_init(&s, NULL, BUCKET_LWW, 3);
    s.c->fate = hold_pulled;
    cluster_write_record(s.c, 1, row_key(&s, LEFT), ROW_OLD_MS, slice_str("v"), false);
    for (uint32_t i = 0; i < 300 && s.c->n_held == 0; i++)
        cluster_pass(s.c, 100);
    assert_int_equal(s.c->n_held, 1);
    split(&s);
    publish(&s);
    s.c->fate = NULL;
    cluster_release(s.c);
    cluster_assert_holds(s.c, 0, row_key(&s, LEFT), NULL);
    cluster_free(s.c);
}

static void the_close_of_an_ended_round_is_not_taken(void **state)
{
    struct row_scene s;
    struct ring *before, *after;

    row_init(&s, NULL, BUCKET_LWW, 3);
    split(&s);
    publish(&s);
    assert_int_equal(ask_purge(&s, s.p, PURGE_OPEN, 1000), 0);
    before = ring_ref(s.c->ring);
    own_ring_merge(&s.c->ring, s.bucket, MIDDLE);
    publish(&s);
    after = s.c->ring;
    s.c->ring = before;
    assert_int_equal(ask_purge(&s, s.p, PURGE_CLOSE, 1000), ERR_NOT_OWNER);
    s.c->ring = after;
    assert_int_equal(floor_closed(s.c->workers[0], s.p).hlc, 0);
    ring_unref(before);
    cluster_free(s.c);
}

static void born_slots_compare_soon_and_are_not_behind(void **state)
{
    struct row_scene s;
    uint32_t right;

    row_init(&s, NULL, BUCKET_LWW, 3);
    row_set(&s, LEFT, "v");
    right = split(&s);
    cluster_publish(s.c, 0);
    cluster_publish(s.c, 1);
    row_set(&s, LEFT, "missed");
    row_set(&s, RIGHT, "missed");
    cluster_pass(s.c, CLUSTER_COMPARE_MS);
    cluster_publish(s.c, 2);
    assert_int_equal(row_stats(&s, 2).n_behind, 0);
    assert_int_equal(count(&s, 2, right), 0);
    cluster_pass(s.c, 2 * ANTIENTROPY_ECHO_MS);
    cluster_assert_holds(s.c, 2, row_key(&s, LEFT), "missed");
    cluster_assert_holds(s.c, 2, row_key(&s, RIGHT), "missed");
    cluster_free(s.c);
}

static void a_slot_that_is_behind_leaves_halves_that_are(void **state)
{
    struct row_scene s;
    struct wire_peer missed = {.type = PEER_MISSED};
    uint64_t n_behind;

    row_init(&s, NULL, BUCKET_LWW, 3);
    cluster_ask(s.c, s.p, 0, &missed);
    n_behind = row_stats(&s, 0).n_behind;
    split(&s);
    publish(&s);
    assert_int_equal(row_stats(&s, 0).n_behind, n_behind + 2);
    cluster_free(s.c);
}

static void a_damaged_record_is_healed_in_the_half_that_has_it(void **state)
{
    struct row_scene s;
    struct key key;
    uint32_t right;

    row_init(&s, NULL, BUCKET_LWW, 3);
    s.c->fate = lose_repairs;
    row_load(&s, 3, N);
    key = row_key(&s, RIGHT);
    assert_int_equal(store_mem_corrupt(s.c->stores[0], ring_token(s.c->ring, &key), &key), 0);
    assert_int_equal(ask_get(&s, s.p, 0, RIGHT), ERR_CORRUPT);
    cluster_pass(s.c, 100);
    right = split(&s);
    publish(&s);
    assert_true(heal_is_damaged(s.c->workers[0], right));
    assert_false(heal_is_damaged(s.c->workers[0], s.p));
    cluster_pass(s.c, LIMIT_DEADLINE_DEFAULT_MS + 1000);
    cluster_assert_holds(s.c, 0, row_key(&s, RIGHT), "old");
    cluster_free(s.c);
}

/* The others have purged the key. A repeat of its delete must not pass for a first attempt. */
static void a_healed_strong_tombstone_is_stamped_at_the_opened_floor(void **state)
{
    struct state gone = {.kind = STATE_STRONG, .deleted = true, .version = {500, 600}};
    struct row_scene s;
    struct key key;

    row_init(&s, NULL, BUCKET_STRONG, 3);
    s.c->fate = lose_repairs;
    key = row_key(&s, LEFT);
    gone.origin = gone.version;
    cluster_write_state(s.c, 0, key, gone);
    assert_int_equal(ask_purge(&s, s.p, PURGE_OPEN, 1000), 0);
    split(&s);
    publish(&s);
    assert_int_equal(store_mem_corrupt(s.c->stores[0], ring_token(s.c->ring, &key), &key), 0);
    assert_int_equal(ask_get(&s, s.p, 0, LEFT), ERR_CORRUPT);
    cluster_pass(s.c, LIMIT_DEADLINE_DEFAULT_MS + 1000);
    gone = cluster_state(s.c, 0, key);
    assert_true(gone.deleted && gone.version.hlc < 500);
    assert_int_equal(gone.origin.actor, 1000);
    cluster_free(s.c);
}

static void a_purge_ends_at_the_bound_between_the_halves(void **state)
{
    struct row_scene s;
    uint32_t right;

    row_init(&s, NULL, BUCKET_LWW, 3);
    for (uint32_t i = 0; i < N; i++)
        cluster_write_record(s.c, 0, row_key(&s, i), ROW_OLD_MS, slice_str(""), true);
    right = split(&s);
    publish(&s);
    raise_floors(&s, s.p, version_hlc_from_ms(s.c->wall_ms - 1000));
    assert_int_equal(count(&s, 0, s.p), 0);
    assert_int_equal(count(&s, 0, right), N / 2);
    cluster_free(s.c);
}

static void tombstones_that_one_slot_has_purged_go_in_the_next_round(void **state)
{
    struct row_scene s;
    uint32_t right;

    row_init(&s, &(struct cluster_options){.purge_age_ms = 2000}, BUCKET_LWW, 3);
    for (uint32_t node = 0; node < CLUSTER_NODES; node++)
        cluster_write_record(s.c, node, row_key(&s, RIGHT), ROW_OLD_MS, slice_str(""), true);
    raise_floors(&s, s.p, version_hlc_from_ms(s.c->wall_ms - 3000));
    right = split(&s);
    publish(&s);
    assert_int_equal(count(&s, 0, right), 0);
    for (uint32_t i = 0; i < 40 && count(&s, 1, right) + count(&s, 2, right) > 0; i++)
        cluster_pass(s.c, 500);
    for (uint32_t node = 0; node < CLUSTER_NODES; node++)
        assert_int_equal(count(&s, node, right), 0);
    cluster_free(s.c);
}

/* ---- tidying ------------------------------------------------------------------------------- */

static void splits_and_merges_leave_nothing_to_tidy(void **state)
{
    struct row_scene s;

    row_init(&s, NULL, BUCKET_LWW, 3);
    row_load(&s, 3, N);
    split(&s);
    publish(&s);
    assert_int_equal(row_stats(&s, 0).n_untidy, 0);
    own_ring_merge(&s.c->ring, s.bucket, MIDDLE);
    publish(&s);
    assert_int_equal(row_stats(&s, 0).n_untidy, 0);
    cluster_free(s.c);
}

/* The node never sees a ring in which the dropped keys have a row of their own. */
static void a_dropped_part_is_wiped_between_its_neighbours(void **state)
{
    for (uint32_t restarts = 0; restarts < 2; restarts++) {
        struct row_scene s;
        struct ring *before;
        uint32_t middle, last;

        row_init(&s, NULL, BUCKET_LWW, 3);
        row_load(&s, 1, N);
        before = ring_ref(s.c->ring);
        middle = split(&s);
        last = own_ring_split(&s.c->ring, s.bucket, "k000060");
        own_ring_drop(&s.c->ring, middle);
        if (restarts)
            cluster_restart(s.c, 0);
        else
            cluster_publish(s.c, 0);
        cluster_pass(s.c, 200);
        assert_int_equal(row_count(&s, 0, ring_range(before, s.p)), N - 10);
        assert_int_equal(count(&s, 0, s.p), 50);
        assert_int_equal(count(&s, 0, last), 40);
        ring_unref(before);
        cluster_free(s.c);
    }
}

static void a_dropped_row_is_wiped_although_it_has_left_its_band(void **state)
{
    for (uint32_t restarts = 0; restarts < 2; restarts++) {
        struct row_scene s;
        struct ring *before;

        row_init(&s, NULL, BUCKET_LWW, 3);
        row_load(&s, 1, N);
        before = ring_ref(s.c->ring);
        own_ring_drop(&s.c->ring, s.p);
        assert_int_equal(own_ring_split_freely(&s.c->ring, s.bucket, "u"), s.p);
        if (restarts)
            cluster_restart(s.c, 0);
        else
            cluster_publish(s.c, 0);
        cluster_pass(s.c, 2000);
        assert_int_equal(row_count(&s, 0, ring_range(before, s.p)), 0);
        ring_unref(before);
        cluster_free(s.c);
    }
}

/* The next ring has slot 1 of the partition on node 2. */
static void give_away(struct row_scene *s, uint32_t partition)
{
    struct draft d;

    draft_begin(s->c, 0, &d);
    set_slot(&d, partition, 1, 2, SLOT_READY, MOVED);
    draft_decide(s->c, &d);
}

/* The drop makes the node sweep the band at once, and the second split cuts what is in its
 * grace. */
static void a_half_that_has_moved_away_keeps_its_grace(void **state)
{
    struct row_scene s;
    uint32_t right, last;

    row_init(&s, NULL, BUCKET_LWW, 2);
    row_load(&s, 2, N);
    s.c->fate = lose_repairs;
    right = split(&s);
    give_away(&s, right);
    publish(&s);
    last = own_ring_split(&s.c->ring, s.bucket, "k000060");
    own_ring_drop(&s.c->ring, own_ring_split(&s.c->ring, s.bucket, "k000040"));
    publish(&s);
    cluster_pass(s.c, TIDY_GRACE_MS - 1000);
    assert_int_equal(count(&s, 1, right) + count(&s, 1, last), N / 2);
    cluster_pass(s.c, 2000);
    assert_int_equal(count(&s, 1, right) + count(&s, 1, last), 0);
    assert_int_equal(count(&s, 1, s.p), 40);
    assert_int_equal(row_stats(&s, 1).n_untidy, 0);
    cluster_free(s.c);
}

static void a_half_is_filled_anew_while_its_neighbour_serves(void **state)
{
    struct row_scene s;
    uint32_t right;

    row_init(&s, NULL, BUCKET_LWW, 3);
    row_load(&s, 3, N);
    cluster_write_record(s.c, 0, row_key(&s, LEFT), 0, slice_str("only here"), false);
    cluster_write_record(s.c, 0, row_key(&s, N), ROW_OLD_MS, slice_str("stale"), false);
    right = split(&s);
    begin_replacement(&s, right);
    publish(&s);
    assert_int_equal(ask_get(&s, s.p, 0, LEFT), 0);
    await_phase(s.c, 0, FILL_READY);
    assert_int_equal(count(&s, 0, right), N / 2);
    cluster_assert_holds(s.c, 0, row_key(&s, LEFT), "only here");
    cluster_free(s.c);
}

static void a_split_that_gives_up_a_move_unseals_its_source(void **state)
{
    for (uint32_t restarts = 0; restarts < 2; restarts++) {
        struct row_scene s;
        uint32_t right;

        row_init(&s, NULL, BUCKET_LWW, 2);
        row_load(&s, 2, N);
        row_begin_step(&s, STEP_MOVE, 1, 2);
        permit(s.c, 2, 5000);
        await_phase(s.c, 2, FILL_READY);
        assert_int_equal(ask_get(&s, s.p, 1, LEFT), ERR_NOT_YET);
        give_up(s.c);
        right = split(&s);
        if (restarts)
            cluster_restart(s.c, 1);
        publish(&s);
        assert_int_equal(ask_get(&s, s.p, 1, LEFT), 0);
        assert_int_equal(ask_get(&s, right, 1, RIGHT), 0);
        cluster_pass(s.c, TIDY_GRACE_MS + 1000);
        assert_int_equal(count(&s, 1, s.p) + count(&s, 1, right), N);
        assert_int_equal(count(&s, 2, s.p) + count(&s, 2, right), 0);
        cluster_free(s.c);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(both_halves_inherit_all_but_the_closed_floor),
        cmocka_unit_test(the_legacy_of_a_freed_row_outlives_skipped_rings),
        cmocka_unit_test(a_row_that_changes_its_band_leaves_its_legacy_behind),
        cmocka_unit_test(a_dropped_row_is_wiped_although_it_has_left_its_band),
        cmocka_unit_test(splits_do_not_drive_stamps_ahead),
        cmocka_unit_test(the_floor_of_an_ended_slot_stays_in_force),
        cmocka_unit_test(a_fill_starts_from_the_legacy),
        cmocka_unit_test(a_born_slot_serves_when_its_first_fact_is_durable),
        cmocka_unit_test(a_put_outlasts_the_wait_of_all_slots),
        cmocka_unit_test(a_fact_that_fails_is_written_again),
        cmocka_unit_test(a_slot_without_space_for_its_fact_serves),
        cmocka_unit_test(a_born_slot_waits_for_what_another_row_has_fetched),
        cmocka_unit_test(a_wipe_waits_for_what_another_row_has_fetched),
        cmocka_unit_test(a_wipe_waits_for_the_puts_of_another_row),
        cmocka_unit_test(what_an_ended_slot_has_pulled_is_not_taken),
        cmocka_unit_test(the_close_of_an_ended_round_is_not_taken),
        cmocka_unit_test(born_slots_compare_soon_and_are_not_behind),
        cmocka_unit_test(a_slot_that_is_behind_leaves_halves_that_are),
        cmocka_unit_test(a_damaged_record_is_healed_in_the_half_that_has_it),
        cmocka_unit_test(a_healed_strong_tombstone_is_stamped_at_the_opened_floor),
        cmocka_unit_test(a_purge_ends_at_the_bound_between_the_halves),
        cmocka_unit_test(tombstones_that_one_slot_has_purged_go_in_the_next_round),
        cmocka_unit_test(splits_and_merges_leave_nothing_to_tidy),
        cmocka_unit_test(a_dropped_part_is_wiped_between_its_neighbours),
        cmocka_unit_test(a_half_that_has_moved_away_keeps_its_grace),
        cmocka_unit_test(a_half_is_filled_anew_while_its_neighbour_serves),
        cmocka_unit_test(a_split_that_gives_up_a_move_unseals_its_source),
    };

    return cmocka_run_group_tests_name("split_handoff", tests, NULL, NULL);
}
