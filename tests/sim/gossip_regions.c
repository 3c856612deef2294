/* gossip_regions: stories of clusters with zones: what they learn of distances, whom they suspect,
 * and who counts as slow. Each cluster forms without delays, which are added afterwards. */
#include "proto/level.h"
#include "tests/sim/gossip.h"

#include <stdio.h>
#include <stdlib.h>

#define EXPECT(condition) expect(condition, __func__, __LINE__, #condition)
#define ZONES(...)                                                                                 \
    (const char *const[])                                                                          \
    {                                                                                              \
        __VA_ARGS__, NULL                                                                          \
    }
#define NOBODY 0u
#define NODE(i) (1ull << (i))

static void expect(bool holds, const char *story, int line, const char *text)
{
    if (holds)
        return;
    printf("FAILED: %s, line %d: %s\n", story, line, text);
    exit(1);
}

static void publish(struct world *w)
{
    decide_ring(w);
    for (uint32_t i = 0; i < w->n; i++)
        serve(w, &w->nodes[i], ring_ref(w->newest));
}

static struct world *form(uint64_t seed, const char *const *zones)
{
    uint32_t n = 0;

    while (zones[n])
        n++;
    struct world *w = world_new(n, seed, zones);

    w->wire.level = LEVEL_SLOW_MEMBERS;
    publish(w);
    return w;
}

static uint32_t place_of(const char *zone)
{
    return !strncmp(zone, "us", 2) ? 1 : !strncmp(zone, "ap", 2) ? 2 : 0;
}

static void spread(struct world *w, uint32_t eu_us, uint32_t eu_ap, uint32_t us_ap)
{
    const uint32_t ms[3][3] = {{0, eu_us, eu_ap}, {eu_us, 0, us_ap}, {eu_ap, us_ap, 0}};

    for (uint32_t a = 0; a < w->n; a++)
        for (uint32_t b = 0; b < w->n; b++)
            w->round_trip_ms[a][b] = ms[place_of(w->zones[a])][place_of(w->zones[b])];
}

/* Nodes report their loads once a second. A sync takes 2 ms, or 50 on the slow disks. */
static void pass(struct world *w, uint32_t seconds, uint64_t slow_disks)
{
    for (; seconds > 0; seconds--) {
        for (uint32_t i = 0; i < w->n; i++) {
            struct membership_event event = {.type = MEMBERSHIP_LOAD,
                                             .u.load.sync_ms = slow_disks & NODE(i) ? 51 : 3};

            if (w->nodes[i].alive)
                feed(w, &w->nodes[i], &event);
        }
        run(w, 1000, NULL, 0);
    }
}

/* All nodes must agree. */
static uint64_t slow_nodes(const struct world *w)
{
    uint64_t slow = 0;

    for (uint32_t about = 0; about < w->n; about++) {
        for (uint32_t i = 0; i < w->n; i++)
            EXPECT(w->nodes[i].paces[about].is_slow == w->nodes[0].paces[about].is_slow);
        slow |= w->nodes[0].paces[about].is_slow ? NODE(about) : 0;
    }
    return slow;
}

static enum wire_slowness cause_of_first(const struct world *w)
{
    struct membership_view view;

    EXPECT(membership_view(w->nodes[0].m, 0, &view));
    return view.load.slow;
}

static bool is_about(uint32_t measured_ms, uint32_t ms)
{
    return measured_ms >= ms && measured_ms <= ms + 2;
}

static bool all_know_distances(const struct world *w, uint32_t unused)
{
    for (uint32_t a = 0; a < w->n; a++)
        for (uint32_t b = 0; b < w->n; b++)
            if (!is_about(w->nodes[a].paces[b].distance_ms, w->round_trip_ms[a][b]))
                return false;
    return true;
}

static uint64_t failed_probes(const struct world *w)
{
    struct membership_stats stats;
    uint64_t n = 0;

    for (uint32_t i = 0; i < w->n; i++) {
        membership_stats(w->nodes[i].m, &stats);
        n += stats.n_failed_probes;
    }
    return n;
}

static struct wire_status_result round_trips(struct world *w)
{
    struct wire_status_result status = {0};

    EXPECT(membership_list_round_trips(w->nodes[0].m, &w->ring_arena, &status) == 0);
    return status;
}

static void distances_follow_lasting_changes_only(uint64_t seed)
{
    struct world *w = form(seed, ZONES("eu", "us", "ap"));

    spread(w, 30, 80, 60);
    EXPECT(run(w, 1000, all_know_distances, 0) < GIVE_UP_MS);
    pass(w, 2, NOBODY);
    struct wire_status_result status = round_trips(w);

    EXPECT(status.n_round_trips == 3 && is_about(status.round_trips[1].us / 1000, 60));
    EXPECT(slice_equal(status.round_trips[1].zone, slice_str("ap")));
    EXPECT(slice_equal(status.round_trips[1].other_zone, slice_str("us")));
    EXPECT(is_about(membership_round_trip_us(w->nodes[0].m, 1, 2) / 1000, 60));
    for (uint32_t i = 0; i < 100; i++) {
        w->nodes[1].link_ms = i % 10 ? 0 : 60;
        run(w, 110, NULL, 0);
        EXPECT(all_know_distances(w, 0));
    }
    spread(w, 5, 10, 5);
    EXPECT(run(w, 1000, all_know_distances, 0) < GIVE_UP_MS);
    world_free(w);
}

static void far_nodes_are_suspected_only_when_dead(uint64_t seed)
{
    struct world *w = form(seed, ZONES("eu", "eu", "us", "us", "ap", "ap"));

    spread(w, 90, 280, 200);
    pass(w, 8, NOBODY);
    uint64_t before = failed_probes(w);

    w->n_false = 0; /* the sudden rise itself may make a node count as down for a moment */
    pass(w, 30, NOBODY);
    EXPECT(failed_probes(w) == before);
    EXPECT(w->n_false == 0);
    end_node(w, 5, false);
    EXPECT(run(w, 4000, all_see_it_down, 5) < GIVE_UP_MS);
    restart(w, 5);
    pass(w, 10, NOBODY);
    EXPECT(all_know_distances(w, 0) && w->n_false == 0);
    world_free(w);
}

static void an_indirect_probe_waits_for_a_far_helper(uint64_t seed)
{
    struct world *w = form(seed, ZONES("eu", "eu", "ap"));

    spread(w, 0, 280, 0);
    pass(w, 10, NOBODY);
    uint64_t before = failed_probes(w);

    w->round_trip_ms[0][1] = w->round_trip_ms[1][0] = GIVE_UP_MS;
    pass(w, 20, NOBODY);
    EXPECT(failed_probes(w) == before);
    world_free(w);
}

static void a_distant_region_is_not_slow(uint64_t seed)
{
    const char *const *const layouts[] = {
        ZONES("eu", "us", "ap"), ZONES("eu", "eu", "ap"), ZONES("eu", "eu", "eu", "us", "ap"),
        ZONES("eu/a", "eu/b", "ap/a"), ZONES("eu1", "eu2", "eu3", "ap1", "ap2")};

    for (size_t i = 0; i < sizeof(layouts) / sizeof(layouts[0]); i++) {
        struct world *w = form(seed, layouts[i]);

        spread(w, 8, 150, 150);
        pass(w, 20, NOBODY);
        EXPECT(slow_nodes(w) == NOBODY);
        world_free(w);
    }
}

static void a_bad_link_is_slow(uint64_t seed)
{
    const char *const *const layouts[] = {ZONES("", "", ""), ZONES("a", "b", "c"),
                                          ZONES("a", "a", "b", "b"),
                                          ZONES("eu/a", "eu/b", "eu/c", "us/a", "ap/a"),
                                          ZONES("eu", "eu", "eu", "us", "us", "ap", "ap")};

    for (size_t i = 0; i < sizeof(layouts) / sizeof(layouts[0]); i++) {
        struct world *w = form(seed, layouts[i]);

        spread(w, 30, 80, 60);
        w->nodes[0].link_ms = 150;
        pass(w, 12 + w->n, NOBODY); /* it must first have probed all others */
        EXPECT(slow_nodes(w) == NODE(0) && cause_of_first(w) == SLOWNESS_LINK);
        world_free(w);
    }
}

static void a_starved_process_is_slow_until_it_has_been_well_for_a_minute(uint64_t seed)
{
    struct world *w = form(seed, ZONES("eu", "us", "ap"));

    spread(w, 30, 80, 60);
    w->nodes[0].is_starved = true;
    pass(w, 9, NOBODY);
    EXPECT(slow_nodes(w) == NOBODY);
    pass(w, 6, NOBODY);
    EXPECT(slow_nodes(w) == NODE(0) && cause_of_first(w) == SLOWNESS_PROCESS);
    w->nodes[0].is_starved = false;
    pass(w, 59, NOBODY);
    EXPECT(slow_nodes(w) == NODE(0));
    pass(w, 4, NOBODY);
    EXPECT(slow_nodes(w) == NOBODY);
    world_free(w);
}

static void a_disk_is_slow_only_beside_faster_ones_and_from_level_6(uint64_t seed)
{
    struct world *w = world_new(3, seed, ZONES("a", "b", "c"));

    w->wire.level = LEVEL_SLOW_MEMBERS - 1;
    publish(w);
    pass(w, 15, NODE(0));
    pass(w, 2, NOBODY);
    EXPECT(slow_nodes(w) == NOBODY);
    w->wire.level = LEVEL_SLOW_MEMBERS;
    publish(w);
    pass(w, 15, NODE(0) | NODE(1) | NODE(2));
    EXPECT(slow_nodes(w) == NOBODY);
    pass(w, 7, NODE(0));
    pass(w, 1, NOBODY); /* does not restart the count */
    pass(w, 7, NODE(0));
    EXPECT(slow_nodes(w) == NODE(0) && cause_of_first(w) == SLOWNESS_DISK);
    end_node(w, 0, true);
    restart(w, 0);
    pass(w, 2, NOBODY);
    EXPECT(slow_nodes(w) == NOBODY);
    world_free(w);
}

static void at_most_one_node_in_three_is_slow(uint64_t seed)
{
    struct world *w = form(seed, ZONES("eu", "ap", "us", "us", "us"));

    spread(w, 300, 580, 300); /* both raise their flags before they hear of the other's */
    pass(w, 20, NOBODY);
    pass(w, 15, NODE(0) | NODE(1));
    EXPECT(slow_nodes(w) == NODE(0) || slow_nodes(w) == NODE(1));
    world_free(w);
}

/* A round of probes takes 8 s here, so the flag must travel as a rumour. */
static void many_zones_hear_of_a_slow_node_at_once(uint64_t seed)
{
    const char *zones[ZONED_NODES_MAX + 1] = {NULL};
    char names[ZONED_NODES_MAX][12];

    for (uint32_t i = 0; i < ZONED_NODES_MAX; i++) {
        snprintf(names[i], sizeof(names[i]), "z%u", i);
        zones[i] = names[i];
    }
    struct world *w = form(seed, zones);

    pass(w, 2, NOBODY);
    pass(w, 12, NODE(9));
    EXPECT(slow_nodes(w) == NODE(9));
    EXPECT(round_trips(w).n_round_trips == LIMIT_ROUND_TRIPS_MAX - LIMIT_MEASURED_ZONES_MAX);
    end_node(w, 5, false);
    EXPECT(run(w, 3000, all_see_it_down, 5) < GIVE_UP_MS);
    world_free(w);
}

int check_regions(uint64_t seed)
{
    distances_follow_lasting_changes_only(seed);
    far_nodes_are_suspected_only_when_dead(seed);
    an_indirect_probe_waits_for_a_far_helper(seed);
    a_distant_region_is_not_slow(seed);
    a_bad_link_is_slow(seed);
    a_starved_process_is_slow_until_it_has_been_well_for_a_minute(seed);
    a_disk_is_slow_only_beside_faster_ones_and_from_level_6(seed);
    at_most_one_node_in_three_is_slow(seed);
    many_zones_hear_of_a_slow_node_at_once(seed);
    return 0;
}
