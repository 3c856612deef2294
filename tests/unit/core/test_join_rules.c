/* test_join_rules: each rule for who belongs to a cluster, at its boundaries.
 *
 * This node is 1, at boot 5, a member of cluster 7 with nodes 1 to 3, at epoch 1. */
#include "proto/base/err.h"
#include "server/core/membership/join_rules.h"

#include "tests/unit/test.h"

#include <stdio.h>
#include <stdlib.h>

#define ID(n) ((struct wire_id){{n}})
#define OURS 7
#define OTHER 8
#define BOOT 5u
#define START 99u

struct fixture {
    struct arena arena;
    struct wire_ring wire;
    struct ring *ring;
    struct join_rules_self self;
};

static void set_ring(struct fixture *f, size_t n_members)
{
    static const char *const names[] = {"n1", "n2", "n3"};
    static const char *const addresses[] = {"h1:2", "h2:2", "h3:2"};
    struct wire_member members[3];
    struct ring_form_input in = {
        .members = members, .n_members = n_members, .replicas = 1, .cluster_id = ID(OURS)};

    for (uint8_t i = 0; i < 3; i++)
        members[i] = (struct wire_member){.id.b = {(uint8_t)(i + 1)},
                                          .name = slice_str(names[i]),
                                          .client_address = slice_str("h:1"),
                                          .peer_address = slice_str(addresses[i]),
                                          .weight = 1};
    ring_unref(f->ring);
    assert_int_equal(ring_form(&in, &f->arena, &f->wire), 0);
    assert_int_equal(ring_new(&f->wire, NULL, NULL, &f->ring), 0);
    f->self.ring = f->ring;
}

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof(*f));

    assert_non_null(f);
    arena_init(&f->arena, 8u << 20);
    f->self = (struct join_rules_self){
        .node_id = ID(1), .cluster_id = ID(OURS), .boot = BOOT, .start = START, .serving = true};
    set_ring(f, 3);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    ring_unref(f->ring);
    arena_deinit(&f->arena);
    free(f);
    return 0;
}

static struct wire_hello hello_of(uint8_t node, uint8_t cluster, enum wire_link link)
{
    return (struct wire_hello){.protocol = WIRE_PEER_PROTOCOL,
                               .link = link,
                               .node_id = ID(node),
                               .cluster_id = ID(cluster),
                               .boot = 1,
                               .start = 1,
                               .n_workers = 1,
                               .ring_epoch = 1};
}

static struct wire_peer reply_of(uint8_t node, uint8_t cluster, int error)
{
    return (struct wire_peer){
        .type = PEER_HELLO_REPLY, .error = error, .u.hello = hello_of(node, cluster, LINK_CONTROL)};
}

static enum join_rules_role role_of(const struct fixture *f, struct wire_hello hello)
{
    struct join_rules_verdict verdict = join_rules_check_hello(&f->self, &hello);

    assert_int_equal(verdict.error, 0);
    assert_false(verdict.outdated);
    return verdict.role;
}

static int error_of(const struct fixture *f, struct wire_hello hello)
{
    struct join_rules_verdict verdict = join_rules_check_hello(&f->self, &hello);

    assert_false(verdict.outdated);
    return verdict.error;
}

/* ---- hellos ---------------------------------------------------------------------------------- */

static void a_member_may_gossip_and_ask_for_data(void **state)
{
    assert_int_equal(role_of(*state, hello_of(2, OURS, LINK_CONTROL)), JOIN_RULES_GOSSIP);
    assert_int_equal(role_of(*state, hello_of(2, OURS, LINK_WORKER)), JOIN_RULES_WORKER);
}

static void a_candidate_may_only_gossip(void **state)
{
    struct wire_hello hello = hello_of(4, OURS, LINK_CONTROL);

    hello.candidate = true;
    assert_int_equal(role_of(*state, hello), JOIN_RULES_GOSSIP);
    hello.link = LINK_WORKER;
    assert_int_equal(error_of(*state, hello), ERR_WRONG_CLUSTER);
}

static void a_new_or_removed_node_is_a_stranger(void **state)
{
    struct wire_hello hello = hello_of(4, 0, LINK_CONTROL);

    assert_int_equal(role_of(*state, hello), JOIN_RULES_STRANGER);
    hello.candidate = true; /* of no cluster */
    assert_int_equal(role_of(*state, hello), JOIN_RULES_STRANGER);
    assert_int_equal(role_of(*state, hello_of(4, OURS, LINK_CONTROL)), JOIN_RULES_STRANGER);
}

static void a_member_without_a_ring_may_only_finish_forming(void **state)
{
    assert_int_equal(role_of(*state, hello_of(2, 0, LINK_CONTROL)), JOIN_RULES_FORMING);
    assert_int_equal(error_of(*state, hello_of(2, 0, LINK_WORKER)), ERR_WRONG_CLUSTER);
}

static void a_node_without_a_ring_takes_any_control_link_and_no_worker(void **state)
{
    struct fixture *f = *state;

    f->self = (struct join_rules_self){.node_id = ID(1), .boot = BOOT};
    assert_int_equal(role_of(f, hello_of(2, 0, LINK_CONTROL)), JOIN_RULES_FORMING);
    assert_int_equal(role_of(f, hello_of(2, OTHER, LINK_CONTROL)), JOIN_RULES_FORMING);
    assert_int_equal(error_of(f, hello_of(2, OTHER, LINK_WORKER)), ERR_NOT_READY);
}

static void a_candidate_takes_no_worker(void **state)
{
    struct fixture *f = *state;

    f->self.node_id = ID(4);
    f->self.serving = false;
    assert_int_equal(error_of(f, hello_of(2, OURS, LINK_WORKER)), ERR_NOT_READY);
}

static void a_worker_of_a_newer_ring_is_told_to_retry(void **state)
{
    struct wire_hello hello = hello_of(4, OURS, LINK_WORKER);

    hello.ring_epoch = 2;
    assert_int_equal(error_of(*state, hello), ERR_NOT_YET);
}

static void another_cluster_protocol_or_link_is_refused(void **state)
{
    struct wire_hello hello = hello_of(2, OTHER, LINK_CONTROL);

    assert_int_equal(error_of(*state, hello), ERR_WRONG_CLUSTER);
    assert_int_equal(error_of(*state, hello_of(2, OTHER, LINK_WORKER)), ERR_WRONG_CLUSTER);
    hello.protocol++;
    assert_int_equal(error_of(*state, hello), ERR_UNSUPPORTED);
    assert_int_equal(error_of(*state, hello_of(2, OURS, (enum wire_link)9)), ERR_UNSUPPORTED);
}

static void of_two_copies_the_higher_boot_is_the_node(void **state)
{
    struct fixture *f = *state;
    struct wire_hello hello = hello_of(1, OURS, LINK_CONTROL);

    hello.boot = BOOT - 1;
    assert_int_equal(error_of(f, hello), ERR_STALE_BOOT);
    hello.boot = BOOT;
    assert_int_equal(error_of(f, hello), ERR_BAD_REQUEST);
    hello.boot = BOOT + 1;
    assert_true(join_rules_check_hello(&f->self, &hello).outdated);
    assert_int_equal(join_rules_check_hello(&f->self, &hello).error, ERR_BAD_REQUEST);
    hello.cluster_id = ID(0); /* copied before the node had a cluster */
    assert_int_equal(error_of(f, hello), ERR_BAD_REQUEST);
}

static void a_process_knows_its_own_hello(void **state)
{
    struct fixture *f = *state;
    struct wire_hello hello = hello_of(1, OURS, LINK_CONTROL);

    hello.boot = BOOT;
    assert_false(join_rules_is_self(&f->self, &hello));
    hello.start = START;
    assert_true(join_rules_is_self(&f->self, &hello));
    assert_int_equal(error_of(f, hello), ERR_BAD_REQUEST);
    hello.boot++;
    assert_false(join_rules_is_self(&f->self, &hello));
}

static void candidates_are_limited_and_leave_handles_to_members(void **state)
{
    uint32_t handles = LIMIT_NODES_MAX - JOIN_RULES_HANDLES_KEPT;

    assert_int_equal(join_rules_room(LIMIT_CANDIDATES_MAX - 1, handles - 1), JOIN_RULES_HAS_ROOM);
    assert_int_equal(join_rules_room(LIMIT_CANDIDATES_MAX, handles),
                     JOIN_RULES_TOO_MANY_CANDIDATES);
    assert_int_equal(join_rules_room(0, handles), JOIN_RULES_NO_HANDLE);
}

static void the_sender_must_support_the_level_of_the_ring(void **state)
{
    struct fixture *f = *state;
    uint32_t level = ring_wire(f->ring)->level;
    struct wire_hello hello = {.level_least = level, .level_most = level};
    struct wire_hello newer = {.level_least = level + 1, .level_most = level + 1};

    assert_int_equal(join_rules_check_level(&f->self, &hello), 0);
    assert_int_equal(join_rules_check_level(&f->self, &newer), ERR_LEVEL);
    hello.level_least = --hello.level_most;
    assert_int_equal(join_rules_check_level(&f->self, &hello), ERR_LEVEL);
    f->self.ring = NULL;
    assert_int_equal(join_rules_check_level(&f->self, &newer), 0);
}

/* ---- replies --------------------------------------------------------------------------------- */

/* Node 2 of our cluster was dialled. */
static void assert_reply(struct wire_peer reply, int for_control, int for_worker)
{
    assert_int_equal(join_rules_check_control_reply(&ID(OURS), &ID(2), &reply), for_control);
    assert_int_equal(join_rules_check_worker_reply(&ID(OURS), &ID(2), &reply), for_worker);
}

static void only_the_dialled_node_may_reply(void **state)
{
    assert_reply(reply_of(2, OURS, 0), 0, 0);
    assert_reply(reply_of(3, OURS, 0), ERR_WRONG_CLUSTER, ERR_WRONG_CLUSTER);
    assert_reply(reply_of(2, OTHER, 0), ERR_WRONG_CLUSTER, ERR_WRONG_CLUSTER);
    assert_reply(reply_of(2, 0, 0), ERR_WRONG_CLUSTER, ERR_WRONG_CLUSTER);
}

static void a_refusal_is_passed_on_and_control_checks_the_level_last(void **state)
{
    assert_reply(reply_of(3, OURS, ERR_NOT_READY), ERR_NOT_READY, ERR_NOT_READY);
    assert_reply(reply_of(2, OURS, ERR_LEVEL), 0, ERR_LEVEL);
    assert_reply(reply_of(3, OURS, ERR_LEVEL), ERR_WRONG_CLUSTER, ERR_LEVEL);
}

static void a_reply_of_another_protocol_is_refused(void **state)
{
    struct wire_peer reply = reply_of(2, OURS, 0);

    reply.u.hello.protocol++;
    assert_reply(reply, ERR_UNSUPPORTED, ERR_UNSUPPORTED);
    reply.error = ERR_NOT_READY;
    assert_reply(reply, ERR_UNSUPPORTED, ERR_NOT_READY);
}

static void a_worker_needs_a_possible_number_of_workers(void **state)
{
    struct wire_peer reply = reply_of(2, OURS, 0);

    reply.u.hello.n_workers = 0;
    assert_reply(reply, 0, ERR_BAD_REQUEST);
    reply.u.hello.n_workers = LIMIT_WORKERS_MAX;
    assert_reply(reply, 0, 0);
    reply.u.hello.n_workers++;
    assert_reply(reply, 0, ERR_BAD_REQUEST);
}

static void a_member_or_a_later_copy_can_outdate_this_node(void **state)
{
    struct fixture *f = *state;
    struct wire_peer member = reply_of(2, OURS, ERR_STALE_BOOT);
    struct wire_peer copy = reply_of(1, OURS, ERR_STALE_BOOT);

    assert_true(join_rules_is_outdated(&f->self, &member));
    member.error = ERR_NOT_READY;
    assert_false(join_rules_is_outdated(&f->self, &member));
    copy.u.hello.boot = BOOT;
    assert_false(join_rules_is_outdated(&f->self, &copy));
    copy.u.hello.boot++;
    assert_true(join_rules_is_outdated(&f->self, &copy));
    copy.u.hello.cluster_id = ID(0);
    assert_false(join_rules_is_outdated(&f->self, &copy));
}

static void an_unknown_node_of_our_cluster_with_a_newer_ring_outruns(void **state)
{
    struct fixture *f = *state;
    struct wire_hello unknown = hello_of(4, OURS, LINK_CONTROL);
    struct wire_hello member = hello_of(2, OURS, LINK_CONTROL);
    struct wire_hello foreign = hello_of(4, OTHER, LINK_CONTROL);

    assert_false(join_rules_is_outrun(&f->self, &unknown));
    unknown.ring_epoch = member.ring_epoch = foreign.ring_epoch = 2;
    assert_true(join_rules_is_outrun(&f->self, &unknown));
    assert_false(join_rules_is_outrun(&f->self, &member));
    assert_false(join_rules_is_outrun(&f->self, &foreign));
    f->self.ring = NULL;
    assert_false(join_rules_is_outrun(&f->self, &unknown));
}

static void only_a_former_member_counts_as_removed(void **state)
{
    struct fixture *f = *state;

    assert_false(join_rules_was_removed(&f->self, &f->wire));
    f->self.node_id = ID(4);
    assert_true(join_rules_was_removed(&f->self, &f->wire));
    f->self.candidate = true;
    assert_false(join_rules_was_removed(&f->self, &f->wire));
    f->self = (struct join_rules_self){.node_id = ID(4)};
    assert_false(join_rules_was_removed(&f->self, &f->wire));
}

/* ---- joining --------------------------------------------------------------------------------- */

static void only_a_peer_with_a_cluster_and_a_ring_can_be_joined(void **state)
{
    struct wire_peer reply = reply_of(2, OURS, 0);

    assert_int_equal(join_rules_check_join_reply(&reply), 0);
    reply.u.hello.ring_epoch = 0;
    assert_int_equal(join_rules_check_join_reply(&reply), ERR_NOT_READY);
    reply = reply_of(2, 0, 0);
    assert_int_equal(join_rules_check_join_reply(&reply), ERR_NOT_READY);
    reply = reply_of(2, OURS, ERR_OVERLOADED);
    assert_int_equal(join_rules_check_join_reply(&reply), ERR_OVERLOADED);
}

static void the_ring_to_join_is_sound_and_of_the_peers_cluster(void **state)
{
    struct fixture *f = *state;
    struct join_rules_self self = {.node_id = ID(4)};
    struct wire_peer reply = {.type = PEER_RING_REPLY, .u.ring_reply = &f->wire};
    bool is_copy = true;

    assert_int_equal(join_rules_check_join_ring(&self, &ID(OURS), &reply, &is_copy), 0);
    assert_false(is_copy);
    assert_int_equal(join_rules_check_join_ring(&self, &ID(OTHER), &reply, &is_copy),
                     ERR_BAD_REQUEST);
    f->wire.n_voters = 0;
    assert_true(join_rules_check_join_ring(&self, &ID(OURS), &reply, &is_copy) > 0);
    reply.u.ring_reply = NULL;
    assert_int_equal(join_rules_check_join_ring(&self, &ID(OURS), &reply, &is_copy),
                     ERR_BAD_REQUEST);
    reply.error = ERR_OVERLOADED;
    assert_int_equal(join_rules_check_join_ring(&self, &ID(OURS), &reply, &is_copy),
                     ERR_OVERLOADED);
}

static void a_joining_node_that_the_ring_names_is_a_copy(void **state)
{
    struct fixture *f = *state;
    struct join_rules_self self = {.node_id = ID(2)};
    struct wire_peer reply = {.type = PEER_RING_REPLY, .u.ring_reply = &f->wire};
    bool is_copy = false;

    assert_int_equal(join_rules_check_join_ring(&self, &ID(OURS), &reply, &is_copy), 0);
    assert_true(is_copy);
}

/* ---- mistakes -------------------------------------------------------------------------------- */

static void another_cluster_at_an_address_outside_the_ring_is_a_mismatch(void **state)
{
    struct fixture *f = *state;
    struct join_rules_listed listed[] = {
        {.in_ring = join_rules_has_address(f->ring, slice_str("h3:2"))},
        {.in_ring = join_rules_has_address(f->ring, slice_str("h4:2"))}};

    assert_int_equal(join_rules_find_mismatch(listed, 2), 2);
    listed[0].other_cluster = ID(9);
    listed[1].other_cluster = ID(OTHER);
    assert_int_equal(join_rules_find_mismatch(listed, 2), 1);
}

static void at_addresses_of_members_it_takes_two_of_one_other_cluster(void **state)
{
    struct join_rules_listed listed[] = {{ID(0), true}, {ID(OTHER), true}, {ID(9), true}};

    assert_int_equal(join_rules_find_mismatch(listed, 3), 3);
    listed[2].other_cluster = ID(OTHER);
    assert_int_equal(join_rules_find_mismatch(listed, 3), 1);
}

static void only_a_cluster_of_one_without_a_list_may_be_stray(void **state)
{
    struct fixture *f = *state;
    struct wire_hello foreign = hello_of(2, OTHER, LINK_WORKER);
    struct wire_hello ours = hello_of(2, OURS, LINK_WORKER), none = hello_of(2, 0, LINK_WORKER);

    assert_false(join_rules_may_be_stray(&f->self, false, &foreign));
    set_ring(f, 1);
    assert_true(join_rules_may_be_stray(&f->self, false, &foreign));
    assert_false(join_rules_may_be_stray(&f->self, true, &foreign));
    assert_false(join_rules_may_be_stray(&f->self, false, &ours));
    assert_false(join_rules_may_be_stray(&f->self, false, &none));
    f->self.serving = false;
    assert_false(join_rules_may_be_stray(&f->self, false, &foreign));
}

/* ---- certificates ---------------------------------------------------------------------------- */

static struct identity certify(struct fixture *f, const char *name, uint8_t cluster)
{
    struct identity made = {.kind = IDENTITY_NODE, .cluster = ID(cluster)};

    f->self.name = slice_str("n1");
    f->self.certified_cluster = ID(OURS);
    snprintf(made.name, sizeof(made.name), "%s", name);
    return made;
}

/* The holder of the certificate of `holder` says that it is `name`, with this id and cluster. */
static enum join_rules_proof proof_of(struct fixture *f, const char *holder, const char *name,
                                      uint8_t node, uint8_t cluster, const char *candidate)
{
    struct identity other = certify(f, holder, OURS);
    struct wire_hello hello = hello_of(node, cluster, LINK_CONTROL);

    hello.name = slice_str(name);
    return join_rules_check_certificate(&f->self, &other, &hello, slice_str(candidate));
}

static void only_a_node_of_our_cluster_has_a_proof(void **state)
{
    struct fixture *f = *state;
    struct identity other = certify(f, "n2", OURS), foreign = certify(f, "n2", OTHER);
    struct slice none = {0};

    assert_int_equal(join_rules_check_certificate(&f->self, &other, NULL, none), JOIN_RULES_PROVEN);
    assert_int_equal(join_rules_check_certificate(&f->self, &foreign, NULL, none),
                     JOIN_RULES_OTHER_CLUSTER);
    other.kind = IDENTITY_USER;
    assert_int_equal(join_rules_check_certificate(&f->self, &other, NULL, none),
                     JOIN_RULES_NO_NODE);
    other.kind = IDENTITY_NONE;
    assert_int_equal(join_rules_check_certificate(&f->self, &other, NULL, none),
                     JOIN_RULES_NO_NODE);
}

static void a_hello_has_the_name_and_cluster_of_its_certificate(void **state)
{
    assert_int_equal(proof_of(*state, "n2", "n2", 2, OURS, ""), JOIN_RULES_PROVEN);
    assert_int_equal(proof_of(*state, "n2", "n2", 2, 0, ""), JOIN_RULES_PROVEN);
    assert_int_equal(proof_of(*state, "n2", "n2", 2, OTHER, ""), JOIN_RULES_CLAIMS_CLUSTER);
    assert_int_equal(proof_of(*state, "n2", "n3", 3, OURS, ""), JOIN_RULES_CLAIMS_NAME);
    assert_int_equal(proof_of(*state, "n2", "n22", 9, OURS, ""), JOIN_RULES_CLAIMS_NAME);
    assert_int_equal(proof_of(*state, "n2", "", 9, OURS, ""), JOIN_RULES_CLAIMS_NAME);
}

static void a_known_id_needs_the_certificate_of_its_name(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(proof_of(f, "n2", "n2", 1, OURS, ""), JOIN_RULES_CLAIMS_ID);
    assert_int_equal(proof_of(f, "n2", "n2", 3, OURS, ""), JOIN_RULES_CLAIMS_ID);
    assert_int_equal(proof_of(f, "n2", "n2", 3, OURS, "n2"), JOIN_RULES_CLAIMS_ID); /* ring wins */
    assert_int_equal(proof_of(f, "n2", "n2", 9, OURS, "n9"), JOIN_RULES_CLAIMS_ID);
    assert_int_equal(proof_of(f, "n9", "n9", 9, OURS, "n9"), JOIN_RULES_PROVEN);
    assert_int_equal(proof_of(f, "n1", "n1", 1, OURS, ""), JOIN_RULES_PROVEN); /* a copy of us */
    assert_int_equal(proof_of(f, "n2", "n2", 9, 0, ""), JOIN_RULES_PROVEN);    /* replaces n2 */
    f->self.ring = NULL;
    assert_int_equal(proof_of(f, "n2", "n2", 1, 0, ""), JOIN_RULES_CLAIMS_ID);
}

static void a_form_message_speaks_for_its_sender_and_our_cluster(void **state)
{
    struct fixture *f = *state;
    struct identity n2 = certify(f, "n2", OURS), n3 = certify(f, "n3", OURS);
    struct wire_form form = {.self = f->wire.members[1], .ring = &f->wire};

    assert_int_equal(join_rules_check_form(&f->self, &n2, &ID(2), &form), JOIN_RULES_PROVEN);
    assert_int_equal(join_rules_check_form(&f->self, &n3, &ID(2), &form), JOIN_RULES_CLAIMS_NAME);
    assert_int_equal(join_rules_check_form(&f->self, &n2, &ID(3), &form), JOIN_RULES_CLAIMS_ID);
    assert_int_equal(join_rules_check_form(&f->self, NULL, &ID(3), &form), JOIN_RULES_PROVEN);
    f->wire.cluster_id = ID(OTHER);
    assert_int_equal(join_rules_check_form(&f->self, &n2, &ID(2), &form),
                     JOIN_RULES_CLAIMS_CLUSTER);
    assert_int_equal(join_rules_check_form(&f->self, NULL, &ID(2), &form),
                     JOIN_RULES_CLAIMS_CLUSTER);
    f->self.certified_cluster = ID(0);
    assert_int_equal(join_rules_check_form(&f->self, NULL, &ID(2), &form), JOIN_RULES_PROVEN);
}

static void the_ring_to_join_is_of_the_cluster_of_our_certificate(void **state)
{
    struct fixture *f = *state;
    struct join_rules_self self = {.node_id = ID(9), .certified_cluster = ID(OURS)};
    struct wire_peer reply = {.type = PEER_RING_REPLY, .u.ring_reply = &f->wire};
    bool is_copy;

    assert_int_equal(join_rules_check_join_ring(&self, &ID(OURS), &reply, &is_copy), 0);
    self.certified_cluster = ID(OTHER);
    assert_int_equal(join_rules_check_join_ring(&self, &ID(OURS), &reply, &is_copy),
                     ERR_WRONG_CLUSTER);
}

static void our_cluster_id_with_another_seed_is_another_cluster(void **state)
{
    struct fixture *f = *state;
    struct wire_hello hello = hello_of(9, OURS, LINK_CONTROL);

    set_ring(f, 1);
    ring_unref(f->ring);
    f->wire.space.seed = 5;
    assert_int_equal(ring_new(&f->wire, NULL, NULL, &f->ring), 0);
    f->self.ring = f->ring;
    hello.ring_epoch = 2;
    for (hello.ring_seed = 0; hello.ring_seed <= 10; hello.ring_seed += 5) {
        bool foreign = hello.ring_seed == 10;

        assert_int_equal(join_rules_check_hello(&f->self, &hello).error,
                         foreign ? ERR_WRONG_CLUSTER : 0);
        assert_int_equal(join_rules_may_be_stray(&f->self, false, &hello), foreign);
        assert_int_equal(join_rules_is_outrun(&f->self, &hello), !foreign);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_member_may_gossip_and_ask_for_data),
        TEST(a_candidate_may_only_gossip),
        TEST(a_new_or_removed_node_is_a_stranger),
        TEST(a_member_without_a_ring_may_only_finish_forming),
        TEST(a_node_without_a_ring_takes_any_control_link_and_no_worker),
        TEST(a_candidate_takes_no_worker),
        TEST(a_worker_of_a_newer_ring_is_told_to_retry),
        TEST(another_cluster_protocol_or_link_is_refused),
        TEST(of_two_copies_the_higher_boot_is_the_node),
        TEST(a_process_knows_its_own_hello),
        TEST(candidates_are_limited_and_leave_handles_to_members),
        TEST(the_sender_must_support_the_level_of_the_ring),
        TEST(only_the_dialled_node_may_reply),
        TEST(a_refusal_is_passed_on_and_control_checks_the_level_last),
        TEST(a_reply_of_another_protocol_is_refused),
        TEST(a_worker_needs_a_possible_number_of_workers),
        TEST(a_member_or_a_later_copy_can_outdate_this_node),
        TEST(an_unknown_node_of_our_cluster_with_a_newer_ring_outruns),
        TEST(only_a_former_member_counts_as_removed),
        TEST(only_a_peer_with_a_cluster_and_a_ring_can_be_joined),
        TEST(the_ring_to_join_is_sound_and_of_the_peers_cluster),
        TEST(a_joining_node_that_the_ring_names_is_a_copy),
        TEST(another_cluster_at_an_address_outside_the_ring_is_a_mismatch),
        TEST(at_addresses_of_members_it_takes_two_of_one_other_cluster),
        TEST(only_a_cluster_of_one_without_a_list_may_be_stray),
        TEST(only_a_node_of_our_cluster_has_a_proof),
        TEST(a_hello_has_the_name_and_cluster_of_its_certificate),
        TEST(a_known_id_needs_the_certificate_of_its_name),
        TEST(a_form_message_speaks_for_its_sender_and_our_cluster),
        TEST(the_ring_to_join_is_of_the_cluster_of_our_certificate),
        TEST(our_cluster_id_with_another_seed_is_another_cluster),
    };
    return cmocka_run_group_tests_name("join_rules", tests, NULL, NULL);
}
