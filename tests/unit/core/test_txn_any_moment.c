/* test_txn_any_moment: one fault, after each number of messages that a transaction takes.
 *
 * Whatever happens, the client's repeat ends as done, all keys are counted exactly once, also
 * beside a rival, and no operation is left.
 */
#include "tests/unit/core/txn_scene.h"

#define ITEMS "add a 1; add b 1; add o7 1; get c"
#define COMMANDS "run a; run b; run o7; get c | INCR a; INCR b; INCR o7; GET c"
/* Pause between two runs. A term that ends sooner makes the next election wait. */
#define REST_MS 500u

typedef void fault_fn(struct txn_scene *s, uint32_t node);

static bool is_done(const struct txn_scene *s, uint32_t client)
{
    return strncmp(s->clients[client].text, "done", 4) == 0;
}

/* Repeats as a client does: with doubts only if the attempt is in doubt. */
static void see_through(struct txn_scene *s, uint32_t client, const char *items)
{
    struct txn_client *t = &s->clients[client];

    for (uint32_t i = 0; txn_await(s, client) && !is_done(s, client); i++) {
        assert_true(i < 4 && t->error.retryable);
        if (t->error.code == ERR_UNKNOWN_OUTCOME) {
            txn_repeat(s, client, A, items);
            continue;
        }
        if (!t->attempt.doubt_last)
            txn_renew(s, client);
        t->attempt.mark = t->error.code == ERR_TERM ? t->error.limit : strong_now(s->strong);
        txn_send(s, client, A, items);
    }
}

/* False: the transaction takes fewer messages. */
static bool run(struct txn_scene *s, fault_fn *fault, uint32_t node, uint32_t n_messages,
                bool has_rival, const char *items)
{
    uint32_t n = 0;

    assert_string_equal(txn_ask(s, C, "put a 0; put b 0; put o7 0"), "done");
    s->is_by_hand = true;
    txn_begin(s, 0, C, items);
    if (has_rival)
        txn_begin(s, 1, C, items);
    while (n < n_messages && cluster_deliver(s->c))
        n++;
    s->is_by_hand = false;
    fault(s, node);
    see_through(s, 0, items);
    if (has_rival)
        see_through(s, 1, items);
    txn_resume(s);
    if (strcmp(txn_read(s, B, "a b o7"), has_rival ? "2 2 2" : "1 1 1") != 0)
        fail_msg("after %u messages, at node %u: %s", n, node, txn_read(s, B, "a b o7"));
    cluster_pass(s->c, REST_MS);
    txn_count(s);
    return n == n_messages;
}

static void at_each_moment(fault_fn *fault, uint32_t node)
{
    struct txn_scene *s = txn_scene_new(&(struct cluster_options){.never_compares = true});

    for (uint32_t n = 0; run(s, fault, node, n, false, ITEMS); n++)
        ;
    for (uint32_t n = 0; run(s, fault, node, n, true, ITEMS); n += 5)
        ;
    for (uint32_t n = 0; run(s, fault, node, n, n % 5 == 0, COMMANDS); n++)
        ;
    txn_scene_free(s);
}

/* ---- the faults ---------------------------------------------------------------------------- */

static void restart(struct txn_scene *s, uint32_t node)
{
    uint32_t n = s->c->at;

    /* Its connections end with it. */
    for (uint32_t i = s->c->at; i < s->c->n; i++) {
        if (s->c->queue[i].to == node)
            blob_unref(s->c->queue[i].bytes);
        else
            s->c->queue[n++] = s->c->queue[i];
    }
    s->c->n = n;
    s->c->cut[node] = true;
    cluster_settle(s->c);
    txn_restart(s, node);
    for (uint32_t i = 0; node == C && i < 2; i++)
        if (!s->c->beside[i].done) {
            s->c->beside[i].done = true;
            s->clients[i].error = (struct wire_error){ERR_UNKNOWN_OUTCOME, .retryable = true};
        }
}

/* Holds the next message until the client has its last answer. */
static void delay(struct txn_scene *s, uint32_t node)
{
    if (s->c->at < s->c->n)
        s->c->held[s->c->n_held++] = s->c->queue[s->c->at++];
}

static void duplicate(struct txn_scene *s, uint32_t node)
{
    if (s->c->at == s->c->n)
        return;
    s->c->held[s->c->n_held++] = s->c->queue[s->c->at];
    blob_ref(s->c->queue[s->c->at].bytes);
}

/* All rounds that are under way fail, and all terms end. */
static void raise_fences(struct txn_scene *s, uint32_t node)
{
    for (uint32_t p = 0; p < LIMIT_PARTITIONS_MIN; p++) {
        struct ring_entry e;

        ring_lookup(s->c->ring, p, &e);
        cluster_change_slot(s->c, p, 0, SLOT_READY, e.slots[0].incarnation, e.fence + 1);
    }
    txn_publish(s);
}

/* The node goes on leading for a while, and the others choose another leader. */
static void cut_off(struct txn_scene *s, uint32_t node)
{
    s->c->cut[node] = true;
    for (uint32_t other = A; other <= C; other++)
        if (other != node)
            cluster_tell_link(s->c, other, node, false);
    cluster_pass(s->c, 200);
    cluster_tell_links(s->c, node, true);
}

static void split_or_merge(struct txn_scene *s, uint32_t node)
{
    struct key low = txn_key(s, "o"), high = txn_key(s, "o7");

    if (ring_locate(s->c->ring, &low).partition == ring_locate(s->c->ring, &high).partition)
        own_ring_split(&s->c->ring, s->own, "o5");
    else
        own_ring_merge(&s->c->ring, s->own, "o5");
    txn_publish(s);
}

/* The coordinator stands still, while others want its keys. */
static void stand_still(struct txn_scene *s, uint32_t node)
{
    strong_hold(s->strong, PEER_LEAD_REPLY, ANY, node);
    strong_hold(s->strong, PEER_LEAD, node, ANY);
    txn_read(s, A, "a b");
    txn_resume(s);
}

static uint32_t n_failures; /* of the next calls of blob_new */

struct blob *__real_blob_new(size_t len);
struct blob *__wrap_blob_new(size_t len);

struct blob *__wrap_blob_new(size_t len)
{
    if (n_failures == 0)
        return __real_blob_new(len);
    n_failures--;
    return NULL;
}

static void lack_memory(struct txn_scene *s, uint32_t n)
{
    n_failures = n;
    cluster_settle(s->c);
    n_failures = 0;
}

static void memory_is_lacking(void **state)
{
    at_each_moment(lack_memory, 1);
    at_each_moment(lack_memory, 4);
}

static void the_coordinator_dies(void **state)
{
    at_each_moment(restart, C);
}

static void a_leader_dies(void **state)
{
    at_each_moment(restart, A);
    at_each_moment(restart, B);
}

static void a_message_comes_late(void **state)
{
    at_each_moment(delay, ANY);
}

static void a_message_comes_again(void **state)
{
    at_each_moment(duplicate, ANY);
}

static void all_rounds_fail(void **state)
{
    at_each_moment(raise_fences, ANY);
}

static void another_node_takes_the_lead(void **state)
{
    at_each_moment(cut_off, A);
    at_each_moment(cut_off, B);
}

static void a_partition_is_split_or_merged(void **state)
{
    at_each_moment(split_or_merge, ANY);
}

static void the_coordinator_stands_still(void **state)
{
    at_each_moment(stand_still, C);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(memory_is_lacking),
        cmocka_unit_test(the_coordinator_dies),
        cmocka_unit_test(a_leader_dies),
        cmocka_unit_test(a_message_comes_late),
        cmocka_unit_test(a_message_comes_again),
        cmocka_unit_test(all_rounds_fail),
        cmocka_unit_test(another_node_takes_the_lead),
        cmocka_unit_test(a_partition_is_split_or_merged),
        cmocka_unit_test(the_coordinator_stands_still),
    };

    return cmocka_run_group_tests_name("txn_any_moment", tests, NULL, NULL);
}
