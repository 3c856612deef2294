/* The rules of server/core/ring/buckets.h: which rings are sound, which may follow each other, and
 * what each order makes of a ring. Every ring that an order makes is packed, read and checked. */
#include "tests/unit/test.h"

#include "proto/level.h"
#include "server/core/register/register_recover.h"
#include "server/core/ring/buckets.h"
#include "server/core/ring/ring.h"

#define ARENA_BYTES (256u << 20)

static struct {
    struct arena arena;
    struct wire_member member;
    struct wire_ring ring;
    const char *why;
    uint32_t id;           /* that the last change concerned */
    enum bucket_kind kind; /* that orders name */
} rig;

static void begin(uint32_t level)
{
    struct ring_form_input in = {.members = &rig.member,
                                 .n_members = 1,
                                 .replicas = 1,
                                 .n_partitions = 64,
                                 .level = level,
                                 .cluster_id.b = {1}};

    rig.member = (struct wire_member){.id = {{1}}, .name = slice_str("n1"), .weight = 1};
    rig.kind = BUCKET_LWW;
    arena_init(&rig.arena, ARENA_BYTES);
    assert_int_equal(ring_form(&in, &rig.arena, &rig.ring), 0);
}

static void end(void)
{
    arena_deinit(&rig.arena);
}

/* Both must be sound. */
static const char *next_fault(const struct wire_ring *held, struct wire_ring next)
{
    struct ring *a, *b;
    const char *fault;

    next.epoch = held->epoch + 1;
    assert_int_equal(ring_new(held, NULL, NULL, &a), 0);
    assert_int_equal(ring_new(&next, NULL, NULL, &b), 0);
    fault = ring_next_fault(a, b);
    ring_unref(a);
    ring_unref(b);
    return fault;
}

static void assert_fault(const struct wire_ring *held, struct wire_ring next, const char *words)
{
    const char *fault = next_fault(held, next);

    assert_non_null(fault);
    assert_non_null(strstr(fault, words));
}

/* The bytes are copied, because the ring borrows from them. */
static void take_packed(struct slice packed)
{
    void *copy = arena_alloc(&rig.arena, packed.len);

    assert_non_null(copy);
    if (packed.len > 0)
        memcpy(copy, packed.data, packed.len);
    assert_int_equal(wire_ring_unpack(slice_of(copy, packed.len), &rig.arena, &rig.ring), 0);
}

/* Returns the judgement. After a change, the same order must find nothing left to do. */
static int order_id(enum wire_bucket_order kind, const char *name, uint64_t ttl_ms, uint32_t id)
{
    struct wire_bucket_request order = {
        kind, {.id = id, .kind = rig.kind, .name = slice_str(name), .ttl_ms = ttl_ms}};
    struct wire_ring next = rig.ring;
    int r = buckets_judge(&rig.ring, &order, &rig.why);
    struct buf packed;

    if (r != BUCKETS_TO_CHANGE)
        return r;
    assert_int_equal(buckets_change(&next, &order, &rig.arena, &rig.id), 0);
    assert_null(next_fault(&rig.ring, next));
    buf_init(&packed);
    assert_int_equal(wire_ring_pack(&next, &packed), 0);
    take_packed(buf_slice(&packed));
    buf_deinit(&packed);
    order.bucket.id = rig.id;
    assert_int_equal(buckets_judge(&rig.ring, &order, &rig.why), 0);
    return r;
}

static int order(enum wire_bucket_order kind, const char *name, uint64_t ttl_ms)
{
    return order_id(kind, name, ttl_ms, 0);
}

static void change(enum wire_bucket_order kind, const char *name, uint64_t ttl_ms)
{
    assert_int_equal(order(kind, name, ttl_ms), BUCKETS_TO_CHANGE);
}

/* "id:name:ttl ... | dropped ranges | next id" */
static const char *told(void)
{
    static char text[256];

    text[0] = '\0';
    for (size_t i = 0; i < rig.ring.n_buckets; i++) {
        struct bucket b = wire_ring_bucket(&rig.ring, i);

        assert_int_equal(buckets_find(&rig.ring, b.id), i);
        test_note(text, sizeof text, "%u:%.*s:%u ", b.id, (int)b.name.len,
                  (const char *)b.name.data, (unsigned)b.ttl_ms);
    }
    test_note(text, sizeof text, "|");
    for (size_t i = 0; i < rig.ring.dropped.n; i++)
        test_note(text, sizeof text, " %u-%u", rig.ring.dropped.ranges[2 * i],
                  rig.ring.dropped.ranges[2 * i + 1]);
    test_note(text, sizeof text, " | %u", buckets_next_id(&rig.ring));
    return text;
}

/* ---- orders -------------------------------------------------------------------------------- */

static void a_bucket_is_made_once(void **state)
{
    begin(LEVEL_BUCKETS);
    assert_string_equal(told(), "1:default:0 | | 2");
    assert_int_equal(order(BUCKET_FIND, "a", 0), -ERR_UNKNOWN_BUCKET);
    change(BUCKET_CREATE, "a", 500);
    assert_int_equal(order(BUCKET_FIND, "a", 0), 0);
    assert_int_equal(order(BUCKET_CREATE, "a", 500), 0);
    assert_int_equal(order(BUCKET_CREATE, "a", 0), -ERR_REFUSED);
    assert_non_null(strstr(rig.why, "another time to live"));
    assert_string_equal(told(), "1:default:0 2:a:500 | | 3");
    end();
}

static void a_time_to_live_is_set_for_one_bucket(void **state)
{
    begin(LEVEL_BUCKETS);
    change(BUCKET_SET, "default", 7);
    assert_string_equal(told(), "1:default:7 | | 2");
    assert_int_equal(order(BUCKET_SET, "a", 9), -ERR_UNKNOWN_BUCKET);
    change(BUCKET_CREATE, "a", 500);
    change(BUCKET_CREATE, "b", 600);
    change(BUCKET_SET, "a", 0);
    assert_string_equal(told(), "1:default:7 2:a:0 3:b:600 | | 4");
    end();
}

static void dropped_ids_are_listed_and_never_used_again(void **state)
{
    begin(LEVEL_BUCKETS);
    change(BUCKET_CREATE, "a", 0);
    change(BUCKET_CREATE, "b", 0);
    change(BUCKET_CREATE, "c", 0);
    change(BUCKET_DROP, "c", 0);
    change(BUCKET_DROP, "a", 0);
    assert_int_equal(order(BUCKET_DROP, "a", 0), -ERR_UNKNOWN_BUCKET);
    change(BUCKET_CREATE, "c", 0);
    assert_string_equal(told(), "1:default:0 3:b:0 5:c:0 | 2-2 4-4 | 6");
    assert_int_equal(buckets_find(&rig.ring, 4), -1);
    change(BUCKET_DROP, "b", 0);
    assert_string_equal(told(), "1:default:0 5:c:0 | 2-4 | 6");
    assert_int_equal(order(BUCKET_DROP, "default", 0), -ERR_REFUSED);
    end();
}

static void an_order_with_an_id_spares_a_later_bucket_of_the_name(void **state)
{
    begin(LEVEL_BUCKETS);
    change(BUCKET_CREATE, "a", 0);
    assert_int_equal(order_id(BUCKET_DROP, "a", 0, 2), BUCKETS_TO_CHANGE);
    change(BUCKET_CREATE, "a", 0);
    assert_int_equal(order_id(BUCKET_DROP, "a", 0, 2), 0);
    assert_int_equal(order_id(BUCKET_SET, "a", 5, 2), -ERR_UNKNOWN_BUCKET);
    assert_int_equal(order_id(BUCKET_DROP, "a", 0, 9), -ERR_UNKNOWN_BUCKET);
    assert_int_equal(order_id(BUCKET_DROP, "other", 0, 3), -ERR_UNKNOWN_BUCKET);
    assert_string_equal(told(), "1:default:0 3:a:0 | 2-2 | 4");
    end();
}

static void nothing_changes_at_level_one(void **state)
{
    begin(1);
    assert_int_equal(order(BUCKET_CREATE, "a", 0), -ERR_LEVEL_LOW);
    assert_int_equal(order(BUCKET_SET, "default", 5), -ERR_LEVEL_LOW);
    assert_int_equal(order(BUCKET_SET, "default", 0), 0);
    assert_int_equal(order(BUCKET_FIND, "default", 0), 0);
    end();
}

static void a_strong_bucket_needs_level_three(void **state)
{
    for (uint32_t level = LEVEL_FIRST; level <= LEVEL_STRONG; level++) {
        begin(level);
        rig.kind = BUCKET_STRONG;
        assert_int_equal(order(BUCKET_CREATE, "a", 0),
                         level < LEVEL_STRONG ? -ERR_LEVEL_LOW : BUCKETS_TO_CHANGE);
        /* Only CREATE looks at the kind. */
        assert_int_equal(order(BUCKET_SET, "default", 5),
                         level < LEVEL_BUCKETS ? -ERR_LEVEL_LOW : BUCKETS_TO_CHANGE);
        end();
    }
}

static void a_bucket_keeps_its_kind(void **state)
{
    begin(LEVEL_STRONG);
    rig.kind = BUCKET_STRONG;
    change(BUCKET_CREATE, "a", 0);
    change(BUCKET_SET, "default", 5);
    assert_int_equal(order(BUCKET_CREATE, "default", 5), -ERR_REFUSED);
    assert_non_null(strstr(rig.why, "exists and is not strong"));
    rig.kind = BUCKET_LWW;
    assert_int_equal(order(BUCKET_CREATE, "a", 9), -ERR_REFUSED);
    assert_non_null(strstr(rig.why, "exists and is strong"));
    change(BUCKET_SET, "a", 9);
    assert_string_equal(told(), "1:default:5 2:a:9 | | 3");
    assert_int_equal(wire_ring_bucket(&rig.ring, 0).kind, BUCKET_LWW);
    assert_int_equal(wire_ring_bucket(&rig.ring, 1).kind, BUCKET_STRONG);
    change(BUCKET_DROP, "a", 0);
    change(BUCKET_CREATE, "a", 0);
    assert_int_equal(wire_ring_bucket(&rig.ring, 1).kind, BUCKET_LWW);
    end();
}

/* ---- limits -------------------------------------------------------------------------------- */

static void the_number_of_buckets_is_limited(void **state)
{
    char name[16];

    begin(LEVEL_BUCKETS);
    for (uint32_t i = 1; i < LIMIT_BUCKETS_MAX; i++) {
        snprintf(name, sizeof name, "b%u", i);
        change(BUCKET_CREATE, name, 0);
    }
    assert_int_equal(order(BUCKET_CREATE, "more", 0), -ERR_REFUSED);
    assert_non_null(strstr(rig.why, "at most 256"));
    assert_int_equal(order(BUCKET_CREATE, "b7", 0), 0);
    change(BUCKET_DROP, "b7", 0);
    change(BUCKET_CREATE, "more", 0);
    end();
}

static void ids_do_not_wrap(void **state)
{
    begin(LEVEL_BUCKETS);
    rig.ring.next_bucket = BUCKET_ITSELF - 1;
    change(BUCKET_CREATE, "last", 0);
    assert_int_equal(order(BUCKET_CREATE, "more", 0), -ERR_REFUSED);
    change(BUCKET_DROP, "last", 0);
    end();
}

/* Recoveries leave gaps between the ranges. */
static void no_bucket_is_made_that_could_not_be_dropped(void **state)
{
    begin(LEVEL_BUCKETS);
    for (uint32_t i = 0; i < LIMIT_DROPPED_MAX; i++) {
        change(BUCKET_CREATE, "a", 0);
        rig.ring.next_bucket++;
        if (i == LIMIT_DROPPED_MAX - 1)
            assert_int_equal(order(BUCKET_CREATE, "b", 0), -ERR_REFUSED);
        change(BUCKET_DROP, "a", 0);
    }
    assert_int_equal(order(BUCKET_CREATE, "a", 0), -ERR_REFUSED);
    end();
}

/* ---- rings --------------------------------------------------------------------------------- */

#define ASSERT_UNSOUND(statement)                                                                  \
    do {                                                                                           \
        struct bucket b[] = {rig.ring.definitions[0], rig.ring.definitions[1]};                    \
        uint32_t ids[] = {1, 3}, dropped[] = {2, 2, 4, 5};                                         \
        struct wire_ring w = rig.ring;                                                             \
        struct ring *ring;                                                                         \
                                                                                                   \
        w.buckets = ids;                                                                           \
        w.definitions = b;                                                                         \
        w.dropped = (struct bucket_ids){dropped, 2};                                               \
        w.next_bucket = 7;                                                                         \
        assert_true(buckets_are_sound(&w));                                                        \
        (statement);                                                                               \
        assert_int_equal(ring_new(&w, NULL, NULL, &ring), -ERR_BAD_REQUEST);                       \
    } while (0)

static void a_ring_whose_buckets_disagree_is_refused(void **state)
{
    begin(LEVEL_BUCKETS);
    rig.ring.next_bucket = 3;
    change(BUCKET_CREATE, "a", 0);
    ASSERT_UNSOUND(w.level = 1);
    ASSERT_UNSOUND(w.definitions = NULL);
    ASSERT_UNSOUND(b[1].id = 6);
    ASSERT_UNSOUND(b[1].id = ids[1] = 7); /* not given out */
    ASSERT_UNSOUND(b[1].id = ids[1] = 4); /* dropped */
    ASSERT_UNSOUND(b[1].id = ids[1] = 1);
    ASSERT_UNSOUND(b[1].name = b[0].name);
    ASSERT_UNSOUND(b[1].name = slice_str("a b"));
    ASSERT_UNSOUND(b[1].kind = BUCKET_STRONG);
    ASSERT_UNSOUND((w.level = LEVEL_STRONG, b[1].kind = BUCKET_STRONG + 1));
    ASSERT_UNSOUND((w.level = LEVEL_STRONG, b[0].kind = BUCKET_STRONG));
    ASSERT_UNSOUND(b[1].ttl_ms = LIMIT_TTL_MS + 1);
    ASSERT_UNSOUND((w.buckets++, w.definitions++, w.n_buckets--)); /* no default */
    ASSERT_UNSOUND(dropped[0] = 1);
    ASSERT_UNSOUND(dropped[2] = 6);
    ASSERT_UNSOUND(dropped[3] = 7);
    ASSERT_UNSOUND((w.n_buckets = 1, dropped[1] = 3)); /* ranges that touch */
    end();
}

static void no_ring_takes_a_bucket_or_a_drop_back(void **state)
{
    struct wire_ring empty, made;

    begin(LEVEL_BUCKETS);
    empty = rig.ring;
    change(BUCKET_CREATE, "a", 0);
    made = rig.ring;
    change(BUCKET_DROP, "a", 0);
    assert_fault(&made, empty, "next bucket id");
    empty.next_bucket = 1000;
    assert_fault(&made, empty, "lacks a bucket");
    assert_fault(&rig.ring, empty, "dropped bucket");
    assert_fault(&rig.ring, made, "dropped bucket");
    assert_null(next_fault(&made, rig.ring));
    end();
}

static void recover(void)
{
    struct register_recovery recovery;
    struct buf packed;

    buf_init(&packed);
    assert_int_equal(wire_ring_pack(&rig.ring, &packed), 0);
    assert_int_equal(register_recover(&rig.member.id, 1, 99, buf_slice(&packed), (struct slice){0},
                                      0, &rig.arena, &recovery),
                     0);
    take_packed(blob_slice(recovery.ring));
    blob_unref(recovery.ring);
    blob_unref(recovery.accepted);
    buf_deinit(&packed);
}

/* The lost voters may have given out ids, and slots may hold records under them. */
static void a_recovery_skips_ids_and_drops_none(void **state)
{
    begin(LEVEL_BUCKETS);
    recover();
    change(BUCKET_CREATE, "a", 0);
    assert_int_equal(rig.id, 2 + REGISTER_RECOVER_BUCKETS);
    recover();
    change(BUCKET_CREATE, "b", 0);
    assert_int_equal(rig.id, 3 + 2 * REGISTER_RECOVER_BUCKETS);
    assert_int_equal(rig.ring.n_buckets, 3);
    assert_int_equal(rig.ring.dropped.n, 0);
    rig.ring.next_bucket = (1u << BUCKET_NUMBER_BITS) - 5;
    recover();
    assert_int_equal(rig.ring.next_bucket, 1u << BUCKET_NUMBER_BITS);
    end();
}

static void a_recovery_keeps_the_kinds(void **state)
{
    begin(LEVEL_STRONG);
    change(BUCKET_CREATE, "a", 0);
    rig.kind = BUCKET_STRONG;
    change(BUCKET_CREATE, "b", 0);
    recover();
    assert_int_equal(wire_ring_bucket(&rig.ring, 1).kind, BUCKET_LWW);
    assert_int_equal(wire_ring_bucket(&rig.ring, 2).kind, BUCKET_STRONG);
    end();
}

static void a_recovery_at_level_one_writes_no_next_id(void **state)
{
    begin(1);
    recover();
    assert_int_equal(rig.ring.next_bucket, 0);
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_bucket_is_made_once),
        cmocka_unit_test(a_time_to_live_is_set_for_one_bucket),
        cmocka_unit_test(dropped_ids_are_listed_and_never_used_again),
        cmocka_unit_test(an_order_with_an_id_spares_a_later_bucket_of_the_name),
        cmocka_unit_test(nothing_changes_at_level_one),
        cmocka_unit_test(a_strong_bucket_needs_level_three),
        cmocka_unit_test(a_bucket_keeps_its_kind),
        cmocka_unit_test(the_number_of_buckets_is_limited),
        cmocka_unit_test(ids_do_not_wrap),
        cmocka_unit_test(no_bucket_is_made_that_could_not_be_dropped),
        cmocka_unit_test(a_ring_whose_buckets_disagree_is_refused),
        cmocka_unit_test(no_ring_takes_a_bucket_or_a_drop_back),
        cmocka_unit_test(a_recovery_skips_ids_and_drops_none),
        cmocka_unit_test(a_recovery_keeps_the_kinds),
        cmocka_unit_test(a_recovery_at_level_one_writes_no_next_id),
    };

    return cmocka_run_group_tests_name("buckets", tests, NULL, NULL);
}
