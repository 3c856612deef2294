/* Placement over regions, and lead tags: claims of random clusters, then jobs in the rig. */
#include "placing.h"

#include "proto/base/array.h"
#include "proto/base/number.h"
#include "proto/level.h"
#include "server/core/placement/claim_regions.h"
#include "server/core/ring/lead.h"
#include "server/core/ring/regions.h"

/* ---- claims -------------------------------------------------------------------------------- */

#define MEMBERS 14u

static uint64_t seed;

static uint32_t draw(uint32_t n)
{
    return (uint32_t)(mix_u64(++seed) % n);
}

/* Zones are named "r/z". len: 1 for the member's region, 3 for its zone. */
static uint32_t n_near(const struct claim_input *in, const uint32_t *row, uint32_t member,
                       size_t len)
{
    uint32_t n = 0;

    for (uint32_t s = 0; s < in->n_slots; s++)
        n += row[s] != CLAIM_NONE &&
             !memcmp(in->members[row[s]].zone.data, in->members[member].zone.data, len);
    return n;
}

/* No member outside the row would be a better holder than the one in this slot. */
static void check_slot(const struct claim_input *in, const uint32_t *row, uint32_t slot,
                       struct slice lead)
{
    assert_true(in->members[row[slot]].weight > 0 && !array_has_u32(row, slot, row[slot]));
    for (uint32_t i = 0; i < MEMBERS; i++) {
        const struct wire_member *m = &in->members[i];
        size_t len = m->zone.data[0] == in->members[row[slot]].zone.data[0] ? 3 : 1;

        if (m->weight > 0 && !array_has_u32(row, in->n_slots, i))
            assert_true(n_near(in, row, row[slot], len) <=
                        n_near(in, row, i, len) + (len == 3 || !lead_matches(m, lead)));
    }
}

static void claim_and_check(const struct wire_ring *ring, struct claim_input *in,
                            struct arena *arena)
{
    const struct claim_input old = *in;
    struct claim c, again;
    uint32_t n_held = 0, n_changed = 0;

    assert_int_equal(claim_regions_compute(ring, in, arena, &c), 0);
    in->table = c.table;
    in->n_slots = c.n_slots;
    for (uint32_t at = 0; at < Q * c.n_slots; at++) {
        uint32_t slot = at % c.n_slots;

        if (c.table[at] == CLAIM_NONE)
            continue;
        check_slot(in, &c.table[at - slot], slot, ring->lead);
        n_held++;
        n_changed +=
            slot >= old.n_slots || old.table[at / c.n_slots * old.n_slots + slot] != c.table[at];
    }
    assert_int_equal(n_held, Q * c.n_seats);
    assert_int_equal(n_changed, c.moved); /* so holders that stay keep their slots */
    assert_int_equal(claim_regions_compute(ring, in, arena, &again), 0);
    assert_int_equal(again.moved + again.violations_before, 0);
}

static void claims_spread_over_regions_then_zones_and_are_stable(void **state)
{
    for (uint32_t round = 0; round < 60; round++) {
        struct wire_member members[MEMBERS];
        struct claim_input in = {members, MEMBERS, Q, 1 + draw(LIMIT_REPLICAS_MAX)};
        uint32_t n_regions = 1 + draw(5);
        char zones[MEMBERS][4];
        struct arena arena;
        struct claim flat;

        arena_init(&arena, 1u << 20);
        for (uint32_t i = 0; i < MEMBERS; i++) {
            snprintf(zones[i], sizeof(zones[i]), "%c/", 'a' + draw(n_regions));
            zones[i][2] = (char)('1' + draw(3));
            members[i] = (struct wire_member){
                .id = {{(uint8_t)(i + 1)}}, .zone = slice_of(zones[i], 3), .weight = draw(3) + !i};
        }
        if (draw(2)) { /* as a release has placed it */
            assert_int_equal(claim_compute(&in, &arena, &flat), 0);
            in.table = flat.table;
            in.n_slots = flat.n_slots;
        }
        for (uint32_t step = 0; step < 4; step++) {
            claim_and_check(
                &(struct wire_ring){.has_regions = true, .lead = slice_of("b", draw(2))}, &in,
                &arena);
            members[1 + draw(MEMBERS - 1)].weight = 0;
            members[draw(MEMBERS)].weight++;
        }
        arena_deinit(&arena);
    }
}

/* ---- jobs ---------------------------------------------------------------------------------- */

static const char *const three[N] = {"eu/a", "eu/b", "us/a", "us/b",
                                     "ap/a", "ap/b", "eu/c", "sa/a"};
static const char *const two[N] = {"eu/a", "eu/b", "eu/c", "us/a", "us/b", "us/c", "us/d", "us/e"};

static const struct wire_ring *wire(void)
{
    return ring_wire(rig.ring);
}

/* Per region: the partitions without a majority and without a replica, and V for the voters. */
static const char *show(const struct wire_region_loss *list, size_t n)
{
    text[0] = '\0';
    for (size_t i = 0; i < n; i++)
        test_note(text, sizeof(text), "%s%.2s %u %u%s", i ? ", " : "", list[i].region.data,
                  list[i].n_no_quorum, list[i].n_no_replica, list[i].stops_voters ? " V" : "");
    return text;
}

static const char *losses(void)
{
    const struct wire_region_loss *list;
    size_t n;

    assert_int_equal(regions_list_losses(wire(), &rig.arena, &list, &n), 0);
    return show(list, n);
}

static void carry_out_as_told(struct plan plan, const char *wanted)
{
    assert_string_equal(show(plan.region_losses, plan.n_region_losses), wanted);
    carry_out(plan);
    assert_string_equal(losses(), wanted);
    assert_int_equal(balance().n_steps, 0);
}

static void begin_regions(uint32_t n, const char *const zones[N])
{
    rig_init_zones(&rig, n, 3, zones);
    raise_level(&rig, LEVEL_REGIONS);
    carry_out(balance());
}

static struct plan lead(uint32_t bucket, const char *setting)
{
    struct wire_change change = edit(bucket ? CHANGE_PIN : CHANGE_LEAD, bucket, NULL, NULL);

    change.lead = slice_str(setting);
    return plan_of(change);
}

static uint32_t create_led(const char *setting)
{
    return create_own(&rig, "b", BUCKET_LWW,
                      (struct wire_layout){SCHEME_HASH, .parts = 12, .lead = slice_str(setting)});
}

/* The primaries on these nodes: of the shared ring, or of buckets. */
static uint32_t n_led(const char *digits, bool is_own)
{
    struct ring_entry e;
    uint32_t n = 0;

    for (uint32_t p = is_own ? Q : 0; p < (is_own ? wire()->n_partitions : Q); p++) {
        ring_lookup(rig.ring, p, &e);
        n += e.n_ready && strchr(digits, '0' + wire()->members[e.slots[e.primary].member].id.b[0]);
    }
    return n;
}

static void released_zones_become_regions_only_by_an_operators_balance(void **state)
{
    struct plan unattended;

    rig_init_zones(&rig, 6, 3, three);
    allow_partitions(&rig);
    create_led("");
    assert_has(status(), "quoit admin upgrade 6; then quoit admin balance");
    assert_int_equal(balance().n_steps, 0);
    assert_has(refusal_of(lead(0, "eu")), "quoit admin upgrade 6");
    raise_level(&rig, LEVEL_REGIONS);
    assert_int_equal(plan_make(&(struct plan_input){.ring = rig.ring}, &rig.arena, &unattended), 0);
    assert_true(unattended.n_steps == 0 && !unattended.edited.has_regions);
    carry_out(plan_for(add(&rig, 7)));
    assert_has(status(), "spread over zones only: quoit admin balance");
    assert_null(strstr(losses(), "eu 0"));
    assert_has(balance().regions, "from this plan on");
    carry_out_as_told(balance(), "ap 0 0, eu 0 0, us 0 0");
    assert_null(strstr(status(), "regions"));
}

static void of_two_regions_one_is_fatal_and_the_lead_chooses_which(void **state)
{
    begin_regions(3, two);
    assert_string_equal(losses(), "");
    for (uint32_t n = 4; n <= 7; n++)
        carry_out_as_told(plan_for(add(&rig, n)), "eu 64 0 V, us 0 0");
    assert_has(lead(0, "us").regions, "64 partitions have more replicas in another region");
    commit_sound(lead(0, "us"));
    assert_int_equal(n_led("4567", false), Q);
    create_led("us");
    assert_string_equal(losses(), "eu 64 0 V, us 12 0");
    carry_out_as_told(balance(), "eu 0 0, us 76 0 V");
    assert_null(lead(0, "us").regions);
}

static void there_are_fewer_voters_if_more_would_depend_on_one_region(void **state)
{
    static const char *const zones[N] = {"eu/a", "eu/b", "eu/c", "us/a",
                                         "ap/a", "us/b", "us/c", "us/d"};

    rig_init_zones(&rig, 5, 3, zones);
    raise_level(&rig, LEVEL_REGIONS);
    assert_int_equal(wire()->n_voters, 5);
    carry_out_as_told(balance(), "ap 0 0, eu 0 0, us 0 0");
    assert_int_equal(wire()->n_voters, 3);
    carry_out_as_told(plan_for(add(&rig, 6)), "ap 0 0, eu 0 0, us 0 0");
    assert_int_equal(wire()->n_voters, 5);
    carry_out(plan_for(about(PLAN_CHANGE_DRAIN, 5))); /* with two regions, fewer would not help */
    assert_int_equal(wire()->n_voters, 5);
}

static void pinned_partitions_are_lost_with_their_region(void **state)
{
    begin_regions(7, three);
    tag_all("127");
    create_own(&rig, "b", BUCKET_LWW, (struct wire_layout){SCHEME_HASH, .parts = 2, .tag = eu});
    assert_string_equal(losses(), "ap 0 0, eu 2 2, us 0 0");
    assert_int_equal(balance().region_losses[1].n_pinned, 2);
}

static void a_replacement_from_another_region_is_refused(void **state)
{
    struct plan_change change = about(PLAN_CHANGE_REPLACE, 6);

    begin_regions(6, three);
    set_up(&rig, 6, false);
    change.member = &rig.members[7];
    assert_true(plan_for(change).n_refusals > 0);
    assert_int_equal(plan_for(change).refusals[0].reason, PLAN_ZONE_RULE);
}

static void a_lead_is_one_ring_and_primaries_are_even_with_and_without_it(void **state)
{
    uint64_t epoch, incarnation;
    uint32_t b;

    begin_regions(6, three);
    b = create_led("");
    epoch = wire()->epoch;
    incarnation = wire()->next_incarnation;
    commit_sound(lead(0, "eu"));
    commit_sound(lead(b, "ap"));
    assert_true(wire()->epoch == epoch + 2 && wire()->next_incarnation == incarnation);
    assert_true(n_led("1", false) == Q / 2 && n_led("2", false) == Q / 2);
    assert_int_equal(n_led("56", true), 12);
    commit_sound(lead(0, "any"));
    commit_sound(lead(b, "any"));
    assert_in_range(n_led("1", false), Q / 6, Q / 6 + 1);
    assert_in_range(n_led("56", true), 3, 6);
    assert_has(refusal_of(lead(b, "ue")), "no node has the tag or region ue");
    assert_has(refusal_of(lead(0, "auto")), "partitions of its own");
    assert_has(refusal_of(lead(0, "eu/a")), "not a valid tag");
}

static void a_lead_outlasts_splits_merges_and_changes_of_members(void **state)
{
    struct wire_change part;
    uint32_t b;

    begin_regions(6, three);
    b = create_own(&rig, "b", BUCKET_LWW, (struct wire_layout){SCHEME_RANGE, .lead = eu});
    commit_sound(lead(0, "eu"));
    commit_sound(plan_of(edit(CHANGE_SPLIT, b, "g", "n")));
    assert_int_equal(n_led("12", true), 3);
    carry_out(plan_for(add(&rig, 8))); /* more regions than replicas */
    carry_out(plan_for(add(&rig, 7)));
    set_up(&rig, 2, false);
    carry_out(plan_for(about(PLAN_CHANGE_REMOVE, 2)));
    assert_true(n_led("17", false) == Q && n_led("17", true) == 3);
    part = edit(CHANGE_PIN, b, "n", NULL);
    part.lead = slice_str("auto");
    commit_sound(plan_of(part));
    assert_has(plan_of(edit(CHANGE_MERGE, b, NULL, NULL)).warning, "the same --lead");
    carry_out(plan_of(edit(CHANGE_MERGE, b, NULL, NULL)));
    assert_true(wire()->n_bounds == 2 && n_led("17", true) == 2);
}

static void primaries_follow_a_tag_that_is_given_later(void **state)
{
    begin_regions(3, NULL);
    create_led("eu");
    assert_int_equal(n_led("3", true), 4);
    tag_all("3");
    assert_int_equal(n_led("3", true), 12);
}

static void an_automatic_lead_attracts_no_replica(void **state)
{
    uint32_t b;

    begin_regions(6, two);
    b = create_led("");
    carry_out(balance());
    commit_sound(lead(b, "us"));
    assert_true(balance().n_steps > 0);
    commit_sound(lead(b, "auto"));
    assert_int_equal(balance().n_steps, 0);
    assert_int_equal(n_led("456", true), 12);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(claims_spread_over_regions_then_zones_and_are_stable),
        cmocka_unit_test_teardown(released_zones_become_regions_only_by_an_operators_balance, end),
        cmocka_unit_test_teardown(of_two_regions_one_is_fatal_and_the_lead_chooses_which, end),
        cmocka_unit_test_teardown(there_are_fewer_voters_if_more_would_depend_on_one_region, end),
        cmocka_unit_test_teardown(pinned_partitions_are_lost_with_their_region, end),
        cmocka_unit_test_teardown(a_replacement_from_another_region_is_refused, end),
        cmocka_unit_test_teardown(a_lead_is_one_ring_and_primaries_are_even_with_and_without_it,
                                  end),
        cmocka_unit_test_teardown(a_lead_outlasts_splits_merges_and_changes_of_members, end),
        cmocka_unit_test_teardown(primaries_follow_a_tag_that_is_given_later, end),
        cmocka_unit_test_teardown(an_automatic_lead_attracts_no_replica, end),
    };

    return cmocka_run_group_tests_name("plan_regions", tests, NULL, NULL);
}
