/* test_strong_patch: patches and conditions on fields, at the leader and in transactions. */
#include "tests/unit/core/txn_scene.h"

#include "proto/level.h"
#include "proto/query/patch.h"
#include "server/core/record/txn_items.h"
#include "server/core/strong/group_commit.h"
#include "storage/model/store_mem.h"
#include "tests/unit/proto/query_rig.h"

#define N(number) "{\"n\":" #number "}"
#define assert_txn(s, items, answer) assert_string_equal(txn_ask(s, C, items), answer)
#define assert_lone(s, item, answer) assert_string_equal(ask(s, txn_plain(s, item)), answer)

/* amount: for the field n, or NULL. */
static void use_patch(struct txn_scene *s, unsigned flags, const char *merge, const char *amount)
{
    static struct buf packed;
    struct patch patch = {flags, slice_str(merge), amount != NULL};

    if (amount)
        patch.increments[0] = (struct patch_increment){rig_path("n"), slice_str(amount)};
    packed.len = 0;
    assert_int_equal(patch_pack(&patch, &packed), 0);
    s->patch = buf_slice(&packed);
}

static void use_where(struct txn_scene *s, const char *text)
{
    struct program program;

    rig_program(text, &program);
    s->program = program.bytes;
}

/* The key a has n = 2. `patch` takes 1 from n, and `where` demands n >= 1. */
static struct txn_scene *stocked(struct txn_scene *s)
{
    cluster_set_level(s->c, LEVEL_PATCHES);
    txn_publish(s);
    txn_do(s, C, "put a " N(2));
    use_patch(s, PATCH_GIVES_NEW, "", "-1");
    use_where(s, ">= n 1;");
    return s;
}

/* The value of the answer, with "no " in front if it is not done; or the error's name. */
static const char *ask(struct txn_scene *s, struct wire_request r)
{
    static char text[64];
    struct cluster_answer a = strong_ask(s->strong, C, r);

    if (a.error == ERR_TERM) {
        r.attempt.mark = a.limit;
        a = strong_ask(s->strong, C, r);
    }
    snprintf(text, sizeof(text), "%s%s", a.applied ? "" : "no ", a.value);
    return a.error ? err_name(a.error) : text;
}

static void put_large(struct txn_scene *s, size_t len)
{
    static uint8_t bytes[LIMIT_VALUE_BYTES];
    struct wire_request put = txn_plain(s, "put a x");

    memset(bytes, 'x', len);
    slice_put(bytes, slice_str("{\"n\":0,\"x\":\""));
    slice_put(bytes + len - 2, slice_str("\"}"));
    put.value = slice_of(bytes, len);
    strong_do(s->strong, C, put);
}

static void a_condition_guards_every_kind_of_write(void **state)
{
    struct txn_scene *s = stocked(*state);

    assert_lone(s, "patch a where", N(1));
    assert_lone(s, "put a " N(0) " where", "");
    assert_lone(s, "patch a where", "no " N(0));
    assert_lone(s, "put a 1 where", "no " N(0));
    assert_lone(s, "del a where", "no " N(0));
    use_where(s, "= missing 1; not;"); /* unknown */
    assert_lone(s, "del a where", "no " N(0));
    use_where(s, "= _sort \"a\";");
    assert_lone(s, "del a where old", N(0));
    assert_lone(s, "del a where", "no ");
    assert_int_equal(strong_stats_of(s->strong, A).n_patches, 1);
}

static void only_an_upsert_takes_a_missing_key_for_an_empty_object(void **state)
{
    struct txn_scene *s = stocked(*state);

    assert_lone(s, "patch b", "no ");
    assert_txn(s, "patch a; patch b", "refused 1");
    use_patch(s, PATCH_UPSERT, "", "5");
    assert_lone(s, "patch b where", "no ");
    use_where(s, "null n;");
    assert_lone(s, "put b 1 where", "no ");
    assert_lone(s, "patch b where", "");
    assert_string_equal(txn_read(s, B, "a b"), N(2) " " N(5));
}

static void the_expiry_stays_unless_one_is_given(void **state)
{
    struct txn_scene *s = stocked(*state);
    uint64_t expires_ms = txn_do(s, C, "patch a ttl=2000").expires_ms;

    assert_true(expires_ms > 0);
    assert_int_equal(txn_do(s, C, "patch a").expires_ms, expires_ms);
    assert_int_equal(txn_do(s, C, "patch a ttl=9000 keep").expires_ms, expires_ms);
    cluster_pass(s->c, 3000);
    assert_lone(s, "patch a", "no ");
}

static void an_error_refuses_the_whole_patch(void **state)
{
    struct txn_scene *s = stocked(*state);

    assert_txn(s, "put b text; put c 1:a, set", "done");
    assert_lone(s, "patch b", "NOT_JSON");
    assert_lone(s, "patch c", "WRONG_TYPE");
    assert_lone(s, "del c where", "WRONG_TYPE");
    assert_txn(s, "patch a; patch b", "NOT_JSON item 2");
    assert_txn(s, "patch a; check c where", "WRONG_TYPE item 2");
    use_patch(s, 0, N(true), "1");
    assert_lone(s, "patch a", "NOT_NUMBER");
    assert_held(s, "a", N(2));
}

static void invalid_operands_are_refused_whatever_the_key_holds(void **state)
{
    struct txn_scene *s = stocked(*state);

    use_where(s, "item n;");
    assert_lone(s, "del a where", "BAD_REQUEST");
    s->program.len = 0;
    assert_lone(s, "del b where", "BAD_REQUEST");
    assert_txn(s, "check a where", "BAD_REQUEST item 1");
    for (int i = 0; i < 3; i++) {
        use_patch(s, 0, i == 1 ? "{" : "", i == 2 ? "one" : NULL);
        assert_lone(s, "patch a", "BAD_REQUEST");
        assert_lone(s, "patch b", "BAD_REQUEST");
    }
}

static void both_need_level_6_and_a_strong_bucket(void **state)
{
    struct txn_scene *s = *state;

    assert_lone(s, "patch a", "LEVEL_LOW");
    assert_lone(s, "put a 1 where", "LEVEL_LOW");
    assert_txn(s, "put b 1; patch a", "LEVEL_LOW item 2");
    assert_txn(s, "check a where", "LEVEL_LOW item 1");
    stocked(s);
    assert_lone(s, "patch w", "NOT_STRONG");
    assert_lone(s, "del w where", "NOT_STRONG");
}

static void items_see_the_patches_before_them(void **state)
{
    struct txn_scene *s = stocked(*state);

    assert_txn(s, "patch a where; patch a where; check a where", "refused 2");
    assert_txn(s, "patch a; persist a; get a; patch a; put o7 " N(8) "; patch o7",
               "done " N(1) " " N(1) " " N(0) " " N(7));
    use_patch(s, 0, "", "3");
    use_where(s, "= _key \"o7\"; = n 7; and;");
    assert_txn(s, "check o7 where; patch a", "done");
    assert_lone(s, "patch o7 where", "");
    assert_string_equal(txn_read(s, B, "a o7"), N(3) " " N(10));
}

static void a_retry_after_the_leader_died_gets_the_first_result(void **state)
{
    struct txn_scene *s = stocked(*state);
    struct wire_request r;
    uint64_t mark;

    cluster_pass(s->c, 1000);
    mark = strong_now(s->strong);
    use_where(s, "= n 2;");
    r = txn_plain(s, "patch a where");
    r.attempt = (struct wire_attempt){.id = 7, .mark = mark};
    assert_string_equal(ask(s, r), N(1));
    txn_restart(s, A);
    cluster_pass(s->c, 1000);
    r.attempt = (struct wire_attempt){7, strong_now(s->strong), mark, mark};
    assert_string_equal(ask(s, r), N(1));
    assert_held(s, "a", N(1));
}

static void full_disks_take_only_patches_that_shrink(void **state)
{
    struct txn_scene *s = stocked(*state);

    assert_txn(s, "put a " N(10) "; put b " N(10), "done");
    for (uint32_t node = A; node <= C; node++) {
        store_mem_set_full(s->c->stores[node], true);
        cluster_tell_full(s->c, node, true);
    }
    assert_lone(s, "patch a", N(9));
    assert_lone(s, "patch a", "NO_SPACE");
    assert_txn(s, "patch b", "done " N(9));
    assert_txn(s, "patch b", "NO_SPACE item 1");
}

static void sizes_are_judged_by_the_documents(void **state)
{
    struct txn_scene *s = stocked(*state);

    put_large(s, TXN_ITEMS_JSON_BYTES / 6);
    use_patch(s, PATCH_GIVES_NEW, "", "1");
    assert_txn(s, "patch a; patch a", "VALUE_TOO_LARGE item 2");
    use_patch(s, 0, "", "1");
    assert_txn(s, "patch a; patch a; patch a; patch a; patch a; patch a; check a where",
               "VALUE_TOO_LARGE item 7");
    put_large(s, LIMIT_VALUE_BYTES);
    assert_txn(s, "patch a", "VALUE_TOO_LARGE item 1");
    use_patch(s, 0, "", "10");
    assert_lone(s, "patch a", "VALUE_TOO_LARGE");
}

static void edits_of_a_large_value_wait_for_each_other_and_nothing_else_does(void **state)
{
    struct txn_scene *s = stocked(*state);
    struct wire_request other;

    put_large(s, 2u << 20);
    use_patch(s, 0, "", "1");
    txn_do(s, C, "patch a");
    txn_begin(s, 0, C, "patch a");
    assert_string_equal(s->clients[0].text, "");
    other = txn_plain(s, "add a2 1");
    cluster_request_beside(s->c, A, 1, &other);
    cluster_settle(s->c);
    assert_string_equal(s->c->beside[1].value, "1");
    assert_string_equal(txn_await(s, 0), "done");
}

/* Queues the items at the leader behind a write. Returns how many join the round of another. */
static uint64_t count_batched(struct txn_scene *s, const char *const *items, uint32_t n)
{
    uint64_t before = strong_stats_of(s->strong, A).n_batched;

    for (uint32_t i = 0; i < n; i++) {
        struct wire_request r = txn_plain(s, items[i]);

        cluster_request_beside(s->c, A, i, &r);
    }
    cluster_settle(s->c);
    return strong_stats_of(s->strong, A).n_batched - before;
}

static void a_patch_that_shrinks_takes_others_into_its_round(void **state)
{
    const char *items[] = {"put a {\"n\":10}", "patch a", "patch a where", "patch a"};
    struct txn_scene *s = stocked(*state);

    assert_int_equal(count_batched(s, items, 4), 2);
    assert_string_equal(s->c->beside[2].value, N(8));
    assert_held(s, "a", N(7));
}

static void failed_conditions_count_towards_the_bytes_of_a_batch(void **state)
{
    const char *items[] = {"patch a", "del a where", "del a where", "del a where"};
    struct txn_scene *s = stocked(*state);

    put_large(s, GROUP_COMMIT_BYTES_MAX / 2);
    assert_int_equal(count_batched(s, items, 4), 1);
}

static long n_until_failure = -1;

int __real_patch_apply(struct slice bytes, struct slice document, struct blob **ret);
int __wrap_patch_apply(struct slice bytes, struct slice document, struct blob **ret);

int __wrap_patch_apply(struct slice bytes, struct slice document, struct blob **ret)
{
    return n_until_failure-- == 0 ? -ERR_NO_MEMORY : __real_patch_apply(bytes, document, ret);
}

static void nothing_commits_if_only_leader_or_coordinator_lacks_memory(void **state)
{
    struct txn_scene *s = stocked(*state);

    for (long n = 0; n < 2; n++) {
        n_until_failure = n;
        assert_txn(s, "patch a; put b 1", "NO_MEMORY item 1");
        assert_true(s->clients[0].error.retryable);
        assert_string_equal(txn_read(s, B, "a b"), N(2) " -");
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TXN_TEST(a_condition_guards_every_kind_of_write),
        TXN_TEST(only_an_upsert_takes_a_missing_key_for_an_empty_object),
        TXN_TEST(the_expiry_stays_unless_one_is_given),
        TXN_TEST(an_error_refuses_the_whole_patch),
        TXN_TEST(invalid_operands_are_refused_whatever_the_key_holds),
        TXN_TEST(both_need_level_6_and_a_strong_bucket),
        TXN_TEST(items_see_the_patches_before_them),
        TXN_TEST(a_retry_after_the_leader_died_gets_the_first_result),
        TXN_TEST(full_disks_take_only_patches_that_shrink),
        TXN_TEST(sizes_are_judged_by_the_documents),
        TXN_TEST(edits_of_a_large_value_wait_for_each_other_and_nothing_else_does),
        TXN_TEST(a_patch_that_shrinks_takes_others_into_its_round),
        TXN_TEST(failed_conditions_count_towards_the_bytes_of_a_batch),
        TXN_TEST(nothing_commits_if_only_leader_or_coordinator_lacks_memory),
    };

    return cmocka_run_group_tests_name("strong_patch", tests, NULL, NULL);
}
