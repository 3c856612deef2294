/* wire_sample: see the header. A sample is written out by hand, so that a field forgotten by pack
 * or unpack shows as a difference.
 */
#include "tests/unit/proto/wire_sample.h"

#include <assert.h>
#include <stdlib.h>

#include "proto/level.h"

static const struct wire_id id_a = {"\x01\x02\x03\x04\x05\x06\x07\x08\x09\x0a\x0b\x0c\x0d\x0e\x0f"};
static const struct wire_id id_b = {"0123456789abcdef"};

#define SLICE(text) ((struct slice){(const uint8_t *)(text), sizeof(text) - 1})

static struct key key_of(uint32_t bucket, struct slice partition, struct slice sort)
{
    return (struct key){.bucket = bucket, .partition = partition, .sort = sort};
}

static struct state state_of(uint64_t hlc, uint64_t actor, struct slice value)
{
    return (struct state){.kind = STATE_LWW, .version = {hlc, actor}, .value = value};
}

static struct state tombstone_of(uint64_t hlc, uint64_t actor)
{
    return (struct state){.kind = STATE_LWW, .deleted = true, .version = {hlc, actor}};
}

static struct state timed_of(uint64_t expires_ms, bool hollow, struct slice value)
{
    struct state state = state_of(21, 22, value);

    state.expires_ms = expires_ms;
    state.hollow = hollow;
    return state;
}

static const struct bucket sample_buckets[] = {
    {.id = 1, .name = {(const uint8_t *)"default", 7}},
    {.id = 7, .name = {(const uint8_t *)"Sessions_2.a-b", 14}, .ttl_ms = LIMIT_TTL_MS}};

static void sample_bucket_requests(struct wire_request *out)
{
    static const struct wire_life lives[] = {
        {.ttl_ms = LIMIT_TTL_MS}, {.expires_ms = LIMIT_EXPIRES_MS}, {.forever = true}};
    static struct wire_bucket_request orders[3]; /* the first is a LIST */

    for (size_t i = 0; i < 3; i++) {
        out[i].op = OP_PUT;
        out[i].level = LEVEL_ONE;
        out[i].key = key_of(7, SLICE("session"), SLICE("s"));
        out[i].value = SLICE("for a time");
        out[i].u.life = lives[i];
    }
    out[3].op = OP_SCAN;
    out[3].level = LEVEL_ALL;
    out[3].key.bucket = 7;
    out[3].u.scan = (struct wire_scan_request){63, 64, SLICE("cursor"), 512};
    orders[1] = (struct wire_bucket_request){.order = BUCKET_SET, .bucket = sample_buckets[1]};
    orders[2] = (struct wire_bucket_request){.order = BUCKET_DROP, .bucket = {.name = SLICE("9")}};
    for (size_t i = 0; i < 3; i++) {
        out[4 + i].op = OP_BUCKET;
        out[4 + i].u.bucket = &orders[i];
    }
}

static void sample_range_requests(struct wire_request *out)
{
    out[0].op = out[1].op = OP_SCAN;
    out[0].level = LEVEL_ALL;
    out[0].key.bucket = 7;
    out[0].u.scan = (struct wire_scan_request){
        .cursor = SLICE("\0cursor"),
        .page_bytes = 512,
        .is_range = true,
        .gives = GIVES_KEYS,
        .limit = 10,
        .range = {
            .key = SLICE("k\0ey"), .from = SLICE("\0"), .to = SLICE("\xff"), .reverse = true}};
    out[1].level = LEVEL_ONE;
    out[1].key.bucket = BUCKET_DEFAULT;
    out[1].u.scan = (struct wire_scan_request){.partition = 63,
                                               .n_partitions = 64,
                                               .is_range = true,
                                               .every_replica = true,
                                               .gives = GIVES_COUNT,
                                               .range.prefix = SLICE("user/"),
                                               .after_key = SLICE("user/ann"),
                                               .after_sort = SLICE("s")};
    out[2].op = OP_DELETE;
    out[2].level = LEVEL_ALL;
    out[2].key = key_of(7, SLICE("gone"), SLICE("s"));
    out[2].u.stamp = 0xfedcba9876543211u;
}

static void sample_select(struct wire_request *out)
{
    static struct wire_selection keys = {.probes = true};

    keys.key_start = SLICE("b\0");
    keys.key_end = SLICE("\xff");
    keys.low = SLICE("g");
    keys.high = SLICE("n");
    out->op = OP_SCAN;
    out->key.bucket = bucket_id(SCHEME_RANGE, 7);
    out->u.scan = (struct wire_scan_request){.is_range = true,
                                             .range = {.prefix = SLICE("h"), .reverse = true},
                                             .after_key = SLICE("hat"),
                                             .select = &keys};
}

static void sample_admin_requests(struct wire_request *out)
{
    static const struct wire_change changes[] = {
        {.kind = CHANGE_ADD, .node = SLICE("n4"), .weight = 3},
        {.kind = CHANGE_REPLACE,
         .node = SLICE("n2"),
         .by = SLICE("000102030405060708090a0b0c0d0e0f")}};

    out[0].op = OP_PLAN;
    out[0].u.plan = (struct wire_plan_request){changes, 2, 1ull << 40, SLICE("ann@desk")};
    out[1].op = OP_PLAN; /* no change */
    out[2].op = OP_JOB;
    out[2].u.job.order = JOB_SLOTS;
    out[2].u.job.number = 12;
    out[2].u.job.value = 100;
    out[3].op = OP_UPGRADE;
    out[3].u.upgrade_level = 7;
}

void sample_requests(struct wire_request out[SAMPLE_REQUESTS])
{
    struct wire_request base = {.id = 0xfedcba9876543210u,
                                .deadline_ms = 60000,
                                .ring_epoch = 77,
                                .hlc = UINT64_MAX,
                                .until = 0x1234567890000};

    for (size_t i = 0; i < SAMPLE_REQUESTS; i++)
        out[i] = base;
    out[0].op = OP_HELLO;
    out[0].u.hello = (struct wire_hello_request){1, SLICE("python 3.11"), 3, true, SLICE("eu/a")};
    out[1].op = OP_PING;
    out[1].u.ping.zone = SLICE("eu/b");
    out[2].op = OP_GET;
    out[2].level = LEVEL_ONE;
    out[2].key = key_of(1, SLICE("k\0ey"), SLICE("sort\xff"));
    out[3].op = OP_PUT;
    out[3].level = LEVEL_ALL;
    out[3].key = key_of(UINT32_MAX, SLICE("\0"), SLICE(""));
    out[3].value = SLICE("value\0with a NUL");
    out[4].op = OP_PUT;
    out[4].key = key_of(1, SLICE("empty value"), SLICE(""));
    out[5].op = OP_DELETE;
    out[5].level = LEVEL_QUORUM;
    out[5].key = key_of(2, SLICE("gone"), SLICE("s"));
    out[6].op = OP_SCAN;
    out[6].level = LEVEL_ONE;
    out[6].key.bucket = BUCKET_DEFAULT;
    out[6].u.scan = (struct wire_scan_request){1023, 1024, SLICE("\0\0\xff cursor"), 4096};
    out[7].op = OP_RING;
    out[8] = (struct wire_request){.op = OP_PING}; /* everything else is a default */
    out[9].op = OP_STATUS;
    out[9].u.status.ring = true;
    sample_admin_requests(&out[10]);
    sample_bucket_requests(&out[14]);
    sample_range_requests(&out[21]);
    sample_select(&out[24]);
    sample_strong_requests(&out[25]);
    sample_access_requests(&out[25 + SAMPLE_STRONG_REQUESTS]);
    sample_limits_request(&out[25 + SAMPLE_STRONG_REQUESTS + SAMPLE_ACCESS_REQUESTS]);
    sample_match_requests(&out[SAMPLE_REQUESTS - SAMPLE_FEED_REQUESTS - SAMPLE_MATCH_REQUESTS]);
    sample_feed_requests(&out[SAMPLE_REQUESTS - SAMPLE_FEED_REQUESTS]);
}

static const struct wire_record *sample_records(void)
{
    static struct wire_record records[3];

    records[0] =
        (struct wire_record){key_of(1, SLICE("a"), SLICE("")), state_of(1, 2, SLICE("first"))};
    records[1] = (struct wire_record){key_of(1, SLICE("a"), SLICE("x")), state_of(3, 4, SLICE(""))};
    records[2] = (struct wire_record){key_of(7, SLICE("\xff\xfe"), SLICE("")),
                                      state_of(UINT64_MAX, UINT64_MAX, SLICE("\0\0"))};
    records[2].state.expires_ms = LIMIT_EXPIRES_MS;
    return records;
}

static const struct wire_record *sample_records_deleted(void)
{
    static struct wire_record records[2];

    records[0] = (struct wire_record){key_of(1, SLICE("dead"), SLICE("")), tombstone_of(9, 8)};
    records[1] =
        (struct wire_record){key_of(1, SLICE("live"), SLICE("s")), state_of(5, 6, SLICE("v"))};
    return records;
}

/* One for each use, built once: samples may be asked for again and again. */
static const struct wire_ring *ring_once(void)
{
    static struct wire_ring *ring;

    if (!ring)
        ring = sample_ring(64, 4, 5);
    return ring;
}

const struct wire_ring *sample_ring_with_buckets(void)
{
    static const uint32_t dropped[] = {2, 6, 9, 9};
    static struct wire_ring ring;

    ring = *ring_once();
    ring.level = LEVEL_BUCKETS;
    ring.definitions = sample_buckets;
    ring.next_bucket = 10;
    ring.dropped = (struct bucket_ids){dropped, 2};
    return &ring;
}

static const struct wire_status_result *sample_status(bool with_ring)
{
    static struct wire_status_result status[2];
    static struct wire_member_status members[5];
    static struct wire_problem problems[2];
    static struct wire_member_status candidates[2];
    static uint64_t records[64], tombstones[64], digests[64];
    const struct wire_ring *ring = ring_once();

    for (size_t i = 0; i < 5; i++)
        members[i] = (struct wire_member_status){.member = ring->members[i],
                                                 .state = (enum wire_member_state)i,
                                                 .state_ms = 250000 + i,
                                                 .heard_ms = i,
                                                 .voter = i % 2 == 0,
                                                 .n_slots = 512,
                                                 .n_joining = (uint32_t)i,
                                                 .boot = 3,
                                                 .software = SLICE("quoitd 0.1.0")};
    members[1].load = (struct wire_load){.number = 9,
                                         .n_keys = 1u << 20,
                                         .n_bytes = UINT64_MAX,
                                         .ops_per_s = 13600,
                                         .disk_percent = 20,
                                         .p99_us = 2000,
                                         .flags = LOAD_CLOCK};
    members[1].load.disk_missing_bytes = 6ull << 40;
    members[1].load.disk_left_ms = 60000;
    members[1].load.n_behind = 7;
    members[1].load.certificate_left_s = 86400;
    members[1].load.plain_left_s = 600;
    members[1].load.n_plain = 12;
    members[1].load.user_left_s = 7200;
    wire_load_set_user(&members[1].load, slice_str("a-name-that-is-longer-than-a-load-takes"));
    members[2].load.number = 1;
    members[2].load.strong.longest_for = WAIT_TRANSACTION;
    members[1].load.strong =
        (struct wire_strong_load){.n_terms = 1ull << 40,
                                  .n_settled = 2,
                                  .n_conflicts = 3,
                                  .n_led = 4,
                                  .n_waiting = 5,
                                  .longest_ms = 2500,
                                  .longest_for = WAIT_TERM,
                                  .longest_node = wire_id_half(&ring->members[3].id)};
    members[1].load.n_damaged = 2;
    members[1].load.damaged[1] = 1ull << 40;
    for (uint64_t i = 0; i < 64; i++) {
        records[i] = i % 5 ? 1 + 1000 * i : 0;
        tombstones[i] = i % 5 ? 1 + i : 0;
        digests[i] = i % 5 ? i << 58 | 7 : 0;
    }
    candidates[0] = (struct wire_member_status){.member = ring->members[1], .state = MEMBER_ALIVE};
    candidates[1] = members[1];
    problems[0] = (struct wire_problem){PROBLEM_DOWN, 4, SLICE("n4 is down"), SLICE("start it")};
    problems[1] = (struct wire_problem){PROBLEM_LAST, 0, SLICE("and 7 more"), SLICE("")};
    status[with_ring] =
        (struct wire_status_result){.verdict = VERDICT_DEGRADED,
                                    .text = SLICE("1 of 5 nodes is down"),
                                    .node_id = id_a,
                                    .cluster_id = id_b,
                                    .epoch = 227,
                                    .n_partitions = 64,
                                    .n_replicas = 4,
                                    .n_up = 2,
                                    .n_by_live = {0, 1, 2, 3, 58},
                                    .n_no_quorum = 6,
                                    .n_no_write = 7,
                                    .members = members,
                                    .n_members = 5,
                                    .problems = problems,
                                    .n_problems = 2,
                                    .candidates = candidates,
                                    .n_candidates = with_ring ? 2 : 0,
                                    .ring = with_ring ? ring : NULL,
                                    .vnode_records = with_ring ? records : NULL,
                                    .vnode_tombstones = with_ring ? tombstones : NULL,
                                    .vnode_digests = with_ring ? digests : NULL};
    return &status[with_ring];
}

static const struct wire_job *sample_jobs(void)
{
    static const struct wire_job jobs[] = {{.number = 1,
                                            .state = JOB_CANCELLED,
                                            .text = SLICE("drain n3"),
                                            .begun_ms = 1700000000000u,
                                            .ended_ms = 1700000001000u,
                                            .n_steps = 7,
                                            .n_bytes = 1u << 30,
                                            .bounds = {50, 5, 4},
                                            .epoch = 40,
                                            .replaced_by = 2,
                                            .by = SLICE("ann@desk"),
                                            .weights = SLICE("")},
                                           {.number = 2,
                                            .state = JOB_PAUSED,
                                            .text = SLICE("add n4 n5"),
                                            .begun_ms = 1700000002000u,
                                            .ended_ms = 0,
                                            .n_steps = 1023,
                                            .n_bytes = UINT64_MAX,
                                            .bounds = {0},
                                            .epoch = 1ull << 40,
                                            .replaced_by = 0,
                                            .by = {0},
                                            .weights = SLICE("id, and a weight 0\0\0\1")}};

    return jobs;
}

static const struct wire_plan_result *sample_plan(void)
{
    static const struct slice refusals[] = {SLICE("n1 is down"), SLICE("")};
    static const struct wire_plan_step steps[] = {{STEP_MOVE, 63, 2, 0, 1},
                                                  {STEP_GROW, 1, 3, 1, 1}};
    static struct wire_plan_share shares[2];
    static struct wire_plan_result plan;

    for (uint32_t i = 0; i < 2; i++)
        shares[i] = (struct wire_plan_share){.member = ring_once()->members[i + 1],
                                             .joins = i == 1,
                                             .up = i == 0,
                                             .leaving = i == 0,
                                             .slots_before = 10 + i,
                                             .slots_after = 20 + i,
                                             .n_in = 30 + i,
                                             .n_out = 40 + i,
                                             .bytes_before = 1ull << 50,
                                             .bytes_after = 2ull << 50,
                                             .disk_bytes = 3ull << 50,
                                             .disk_used_bytes = 4ull << 50,
                                             .disk_peak_bytes = 5ull << 50};
    plan = (struct wire_plan_result){.epoch = 41,
                                     .shares = shares,
                                     .n_shares = 2,
                                     .refusals = refusals,
                                     .n_refusals = 2,
                                     .n_bytes = 96ull << 30,
                                     .lower_bound = 1023,
                                     .n_replicas_before = 1,
                                     .n_replicas_after = 3,
                                     .zone_member = 2,
                                     .zone_permille = 3300,
                                     .rate = 100u << 20,
                                     .job = 12,
                                     .steps = steps,
                                     .n_steps = 2,
                                     .replaces = sample_jobs(),
                                     .replaces_moved = 5,
                                     .left_moves = 6};
    return &plan;
}

static const struct wire_job_result *sample_job(void)
{
    static const struct wire_job_step steps[] = {
        {STEP_REPLACE, 5, 1, SLICE("n3"), SLICE("n4"), true, {0}, NULL},
        {STEP_MOVE, 6, 2, SLICE("n1"), SLICE("n5"), false, SLICE("n5 is down"), NULL}};
    static struct wire_job_result job;

    job = (struct wire_job_result){.epoch = 42,
                                   .jobs = sample_jobs(),
                                   .n_jobs = 2,
                                   .n_left = 900,
                                   .n_begun = 8,
                                   .steps = steps,
                                   .n_steps = 2,
                                   .pause_us = 3100,
                                   .why = SLICE("1 of 3 voters is up"),
                                   .n_left_most = 450};
    return &job;
}

static const struct wire_upgrade_result *sample_upgrade(void)
{
    static struct wire_node_levels nodes[2];
    static const struct wire_upgrade_result result = {5, 6, nodes, 2};

    nodes[0] = (struct wire_node_levels){
        .id = id_a, .name = SLICE("n1"), .software = SLICE("quoitd 0.2.0"), .least = 5, .most = 8};
    nodes[1] = (struct wire_node_levels){.id = id_b, .name = SLICE("n2")};
    return &result;
}

static void sample_bucket_responses(struct wire_response *out)
{
    static struct wire_bucket_status buckets[2];
    static struct wire_status_result status;

    buckets[0] = (struct wire_bucket_status){sample_buckets[0], 5, 6};
    buckets[1] = (struct wire_bucket_status){sample_buckets[1], 1ull << 40, UINT64_MAX};
    status = *sample_status(true);
    status.ring = sample_ring_with_buckets();
    status.buckets = buckets;
    status.n_buckets = 2;
    status.n_counted = 51;
    out[0].type = RESULT_BUCKET;
    out[0].u.bucket =
        (struct wire_bucket_result){.epoch = 43, .buckets = sample_buckets, .n_buckets = 2};
    out[1].type = RESULT_STATUS;
    out[1].u.status = &status;
    out[2].type = RESULT_RING;
    out[2].u.ring = sample_ring_with_buckets();
    out[3].type = RESULT_WRITE;
    out[3].u.write = (struct wire_write_result){
        .version = {13, 14}, .replicas = 2, .expires_ms = 1767226200000u};
}

void sample_responses(struct wire_response out[SAMPLE_RESPONSES])
{
    for (size_t i = 0; i < SAMPLE_RESPONSES; i++)
        out[i] = (struct wire_response){
            .id = 1000 + i, .ring_epoch = 5 + i, .hlc = 0xabcdef0123u, .now = 0xabcdef0124u};
    out[0].error =
        (struct wire_error){ERR_KEY_TOO_LARGE, SLICE("the key is 401 bytes"), false, 400, 401};
    out[1].error = (struct wire_error){12345, SLICE("an error of the future"), true, 0, 0};
    out[2].type = RESULT_HELLO;
    out[2].u.hello =
        (struct wire_hello_result){1, id_a, id_b, SLICE("quoitd 0.1.0"), 8, 7, 0, true};
    out[3].type = RESULT_HELLO;
    out[3].u.hello = (struct wire_hello_result){1, id_a, {{0}}, SLICE("quoitd 0.1.0"), 1, 0};
    out[4].type = RESULT_PING;
    out[4].u.ping = (struct wire_ping_result){id_b, SLICE("n1"), SLICE("quoitd 0.1.0"), true};
    out[5].type = RESULT_GET;
    out[5].u.get = (struct wire_get_result){true, SLICE("v\0v"), {11, 12}, 2, 1ull << 41, 600000};
    out[6].type = RESULT_GET; /* not found, and nothing known of it */
    out[6].u.get = (struct wire_get_result){.replicas = 3};
    out[7].type = RESULT_WRITE;
    out[7].u.write =
        (struct wire_write_result){.version = {UINT64_MAX, 1}, .replicas = 3, .existed = 0};
    out[8].type = RESULT_SCAN;
    out[8].u.scan = (struct wire_scan_result){sample_records(), 3, SLICE("next")};
    out[9].type = RESULT_RING;
    out[9].u.ring = ring_once();
    out[10].type = RESULT_STATUS;
    out[10].u.status = sample_status(false);
    out[11].type = RESULT_STATUS;
    out[11].u.status = sample_status(true);
    out[12].type = RESULT_PLAN;
    out[12].u.plan = sample_plan();
    out[13].type = RESULT_JOB;
    out[13].u.job = sample_job();
    out[14].type = RESULT_UPGRADE;
    out[14].u.upgrade = sample_upgrade();
    sample_bucket_responses(&out[15]);
    out[19].type = RESULT_SCAN;
    out[19].u.scan = (struct wire_scan_result){.count = 4096, .unheard = SLICE("n2, n3")};
    sample_strong_responses(&out[20]);
    sample_access_responses(&out[20 + SAMPLE_STRONG_RESPONSES]);
    sample_limits_response(&out[20 + SAMPLE_STRONG_RESPONSES + SAMPLE_ACCESS_RESPONSES]);
    sample_match_responses(&out[SAMPLE_RESPONSES - SAMPLE_FEED_RESPONSES - SAMPLE_MATCH_RESPONSES]);
    sample_feed_responses(&out[SAMPLE_RESPONSES - SAMPLE_FEED_RESPONSES]);
}

static void sample_forms(struct wire_peer *out)
{
    static struct wire_form forms[5];
    static struct wire_ring bare;
    const struct wire_ring *ring = ring_once();

    bare = *ring;
    bare.fence = bare.primary = bare.slot_member = bare.slot_state = NULL;
    bare.slot_incarnation = NULL;
    forms[0] = (struct wire_form){
        .phase = FORM_EMPTY, .list_hash = 99, .self = ring->members[1], .replicas = 3, .level = 9};
    forms[1] = (struct wire_form){.phase = FORM_PROPOSE, .list_hash = 99, .ring = ring};
    forms[2] = (struct wire_form){.phase = FORM_SYNCED, .list_hash = 99, .ring = &bare};
    forms[3] = (struct wire_form){.phase = FORM_DECIDED, .list_hash = UINT64_MAX, .ring = ring};
    forms[4] = (struct wire_form){.phase = FORM_MEMBER, .list_hash = 1};
    for (size_t i = 0; i < 5; i++) {
        out[i].type = PEER_FORM;
        out[i].u.form = &forms[i];
    }
}

static void sample_rings(struct wire_peer *out)
{
    out[0].type = PEER_RING_ASK;
    out[0].u.ring_ask_hash = UINT64_MAX;
    out[1].type = PEER_RING_REPLY;
    out[1].u.ring_reply = ring_once();
    out[2].type = PEER_RING_REPLY;
    out[2].error = ERR_OVERLOADED;
}

static void sample_gossips(struct wire_peer *out)
{
    static struct wire_gossip gossips[3];
    static struct wire_rumour rumours[3];
    static struct wire_profile profile;

    profile = (struct wire_profile){.number = 3,
                                    .member = {.id = id_a,
                                               .name = SLICE("n1"),
                                               .client_address = SLICE("127.0.0.1:7400"),
                                               .peer_address = SLICE("[::1]:7401"),
                                               .zone = SLICE("zone-a"),
                                               .weight = 2},
                                    .software = SLICE("quoitd 0.1.0"),
                                    .candidate = true};
    rumours[0] = (struct wire_rumour){.id = id_a,
                                      .boot = 9,
                                      .refutation = 2,
                                      .state = MEMBER_ALIVE,
                                      .profile = &profile,
                                      .load = {.number = 4,
                                               .n_keys = 1u << 30,
                                               .n_bytes = UINT64_MAX,
                                               .ops_per_s = 77,
                                               .disk_percent = 85,
                                               .p99_us = 1u << 31,
                                               .flags = 3}};
    rumours[0].load.strong = (struct wire_strong_load){.n_led = 341};
    rumours[1] = (struct wire_rumour){.id = id_b, .boot = 1, .state = MEMBER_SUSPECT, .by = id_a};
    rumours[2] = (struct wire_rumour){.id = id_b, .state = MEMBER_STOPPED};
    gossips[0] = (struct wire_gossip){.kind = GOSSIP_ACK,
                                      .number = 17,
                                      .wall_ms = 1700000000000u,
                                      .load = {.number = 1,
                                               .n_keys = 2,
                                               .n_bytes = 3,
                                               .ops_per_s = 4,
                                               .disk_percent = 5,
                                               .p99_us = 6,
                                               .flags = 7}};
    gossips[1] = (struct wire_gossip){.kind = GOSSIP_PING_REQUEST, .number = 18, .target = id_b};
    gossips[2] = (struct wire_gossip){.kind = GOSSIP_SYNC_REPLY,
                                      .digest = 0x1122334455667788u,
                                      .rumours = rumours,
                                      .n_rumours = 3};
    for (size_t i = 0; i < 3; i++) {
        out[i].type = PEER_GOSSIP;
        out[i].u.gossip = &gossips[i];
    }
}

static void sample_compares(struct wire_peer *out)
{
    static const uint32_t arcs[] = {0, 7, 31}, parts[] = {0, 0xffffffffu, 5};
    static const uint32_t leaves[] = {0, 1, 1023};
    static const struct wire_known known[] = {{1, {2, 3}}, {UINT64_MAX, {UINT64_MAX, 1}}};
    static const struct wire_sum sums[] = {{.digest = 5}, {.low = {(const uint8_t *)"m", 1}}};

    out[0].type = PEER_COMPARE;
    out[0].u.compare.slot = 2;
    out[0].u.compare.closed = (struct purge_floor){0x990000u, 0x98u};
    out[0].u.compare.digest = 0xfeedfacefeedfaceu;
    out[1].type = PEER_COMPARE;
    out[1].u.compare.bits = 15;
    out[1].u.compare.salt = 0x123456789abcdef1u;
    out[1].u.compare.arcs = arcs;
    out[1].u.compare.n_arcs = 3;
    out[1].u.compare.low = SLICE("low");
    out[1].u.compare.high = SLICE("high");
    out[1].u.compare.filling = 1ull << 41;
    out[2].type = PEER_COMPARE_REPLY;
    out[2].u.compare_reply.digest = 77;
    out[2].u.compare_reply.later = true;
    out[2].u.compare_reply.closed = (struct purge_floor){0x770000u, 0x76u};
    out[2].u.compare_reply.parts = parts;
    out[2].u.compare_reply.n_parts = 3;
    out[2].u.compare_reply.sums = sums;
    out[2].u.compare_reply.n_sums = 2;
    out[3].type = PEER_PULL;
    out[3].u.pull.slot = 1;
    out[3].u.pull.quiet_ms = 5000;
    out[3].u.pull.leaves = leaves;
    out[3].u.pull.n_leaves = 3;
    out[3].u.pull.after = SLICE("after");
    out[3].u.pull.until = SLICE("until");
    out[3].u.pull.low = SLICE("low");
    out[3].u.pull.high = SLICE("high");
    out[3].u.pull.known = known;
    out[3].u.pull.n_known = 2;
    out[3].u.pull.filling = 1ull << 42;
    out[3].u.pull.bytes_max = 1u << 17;
    out[3].u.pull.deletions = true;
    out[3].u.pull.lags = true;
    out[4].type = PEER_PULL_REPLY;
    out[4].u.pull_reply.records = sample_records_deleted();
    out[4].u.pull_reply.n_records = 2;
    out[4].u.pull_reply.cursor = SLICE("looked at");
    out[4].u.pull_reply.young = out[4].u.pull_reply.damaged = true;
    out[5].type = PEER_PULL_REPLY;
    out[5].error = ERR_NOT_OWNER;
}

static void sample_purges(struct wire_peer *out)
{
    static const uint32_t leaves[] = {3, 4, 16383};
    static const uint64_t digests[] = {0, UINT64_MAX, 0x123456789abcdef0u};

    out[0].type = PEER_PURGE;
    out[0].u.purge.step = PURGE_OPEN;
    out[0].u.purge.floor.hlc = 1;
    out[1].type = PEER_PURGE;
    out[1].u.purge.step = PURGE_LIST;
    out[1].u.purge.floor = (struct purge_floor){UINT64_MAX, LIMIT_EXPIRES_MS};
    out[1].u.purge.leaves = leaves;
    out[1].u.purge.n_leaves = 3;
    out[1].u.purge.low = SLICE("low");
    out[1].u.purge.high = SLICE("high");
    out[1].u.purge.round = 5;
    out[1].u.purge.by_majority = true;
    out[1].u.purge.timeline = 6;
    out[1].u.purge.entered = 7;
    out[2].type = PEER_PURGE_REPLY;
    out[2].u.purge_reply.entered = 9;
    out[2].u.purge_reply.has_joined = true;
    out[2].u.purge_reply.timeline = 8;
    out[2].u.purge_reply.digests = digests;
    out[2].u.purge_reply.n_digests = 3;
}

static void sample_fills(struct wire_peer *out)
{
    static const struct wire_filling fillings[] = {{1ull << 40, FILL_COPYING}, {7, FILL_STUCK}};

    out[0].type = PEER_FILL;
    out[0].u.fill.step = FILL_SEAL;
    out[0].u.fill.incarnation = 1ull << 40;
    out[1].type = PEER_FILL_REPLY;
    out[1].u.fill_reply.opened = (struct purge_floor){UINT64_MAX, 6};
    out[1].u.fill_reply.closed = (struct purge_floor){0x50000u, 4};
    out[1].u.fill_reply.sealed = true;
    out[2].type = PEER_REPORT;
    out[2].u.report.fillings = fillings;
    out[2].u.report.n_fillings = 2;
    out[3].type = PEER_REPORT;
    out[4].type = PEER_REPORT_REPLY;
    out[4].u.report_reply_seal_ms = 900;
}

static void sample_registers(struct wire_peer *out)
{
    static const struct wire_ballot low = {7, {"0123456789abcdef"}, 3};
    static const struct wire_ballot high = {LIMIT_REGISTER_COUNTER, {"fedcba9876543210"}, 1};
    static struct wire_register regs[7];

    for (size_t i = 0; i < 7; i++) {
        regs[i] = (struct wire_register){.ballot = low};
        out[i].u.reg = &regs[i];
    }
    out[0].type = out[1].type = PEER_REGISTER_PREPARE;
    regs[0].ballot = high;
    regs[0].known = low;
    out[2].type = out[3].type = PEER_REGISTER_PREPARE_REPLY;
    regs[2].promised = high;
    regs[3].ballot = high;
    regs[3].accepted = low;
    regs[3].ring = SLICE("a packed\0ring");
    regs[3].n_before = 2;
    regs[3].before[0] = id_a;
    regs[3].before[1] = id_b;
    out[4].type = PEER_REGISTER_ACCEPT;
    regs[4].ring = SLICE("another one");
    regs[4].n_before = 1;
    regs[4].before[0] = id_b;
    out[5].type = out[6].type = PEER_REGISTER_ACCEPT_REPLY;
    regs[6].promised = high;
}

static void sample_moments(struct wire_peer *out)
{
    static struct wire_record records[2];

    records[0] =
        (struct wire_record){key_of(7, SLICE("a"), SLICE("")), timed_of(1, false, SLICE("value"))};
    records[1] = (struct wire_record){key_of(7, SLICE("b"), SLICE("")),
                                      timed_of(LIMIT_EXPIRES_MS, true, SLICE("its hash"))};
    for (size_t i = 0; i < 2; i++) {
        out[i].type = PEER_PUT;
        out[i].u.put.key = records[i].key;
        out[i].u.put.state = records[i].state;
        out[i].u.put.first_hand = i == 0;
        out[2 + i].type = out[4 + i].type = PEER_GET_REPLY;
        out[2 + i].u.get_reply.found = FOUND_STATE;
        out[2 + i].u.get_reply.state = records[i].state;
        out[4 + i].u.get_reply.found = FOUND_BRIEF;
        out[4 + i].u.get_reply.state = timed_of(23, i == 1, SLICE(""));
    }
    out[6].type = PEER_GET_REPLY;
    out[6].u.get_reply.found = FOUND_ABSENT;
    out[6].u.get_reply.floor = (struct purge_floor){0x420000u, 0x41u};
    out[7].type = PEER_PULL_REPLY;
    out[7].u.pull_reply.records = records;
    out[7].u.pull_reply.n_records = 2;
    out[8].type = PEER_RING_REPLY;
    out[8].u.ring_reply = sample_ring_with_buckets();
}

static void sample_ranges(struct wire_peer *out)
{
    static struct wire_record gone[2];

    out[0].type = out[1].type = PEER_SCAN;
    out[0].u.scan.is_range = out[1].u.scan.is_range = true;
    out[0].u.scan.cursor = SLICE("\0cursor");
    out[0].u.scan.page_bytes = 512;
    out[0].u.scan.bucket = 7;
    out[0].u.scan.limit = 10;
    out[0].u.scan.range = (struct range){
        .key = SLICE("k\0ey"), .from = SLICE("\0"), .to = SLICE("\xff"), .reverse = true};
    out[1].u.scan.bucket = BUCKET_DEFAULT;
    out[1].u.scan.brief = true;
    out[1].u.scan.range.prefix = SLICE("user/");
    out[2].type = out[3].type = PEER_SCAN_REPLY;
    out[2].u.scan_reply.is_range = out[3].u.scan_reply.is_range = true;
    out[2].u.scan_reply.records = sample_records();
    out[2].u.scan_reply.n_records = 3;
    out[2].u.scan_reply.cursor = SLICE("after");
    out[2].u.scan_reply.floor = (struct purge_floor){0x310000u, 0x30u};
    gone[0] = (struct wire_record){key_of(1, SLICE("k"), SLICE("")), tombstone_of(9, 8)};
    gone[1] = (struct wire_record){key_of(7, SLICE("k"), SLICE("s")),
                                   timed_of(5, true, SLICE("its hash"))};
    out[3].u.scan_reply.records = gone;
    out[3].u.scan_reply.n_records = 2;
}

void sample_peers(struct wire_peer out[SAMPLE_PEERS])
{
    struct wire_hello hello = {.protocol = 2,
                               .level_least = 5,
                               .level_most = 8,
                               .ring_level = 6,
                               .link = LINK_WORKER,
                               .worker_from = 2,
                               .worker_to = 3,
                               .node_id = id_a,
                               .cluster_id = id_b,
                               .boot = 1u << 20,
                               .start = 0xfedcba9876543210u,
                               .candidate = true,
                               .name = SLICE("n1"),
                               .software = SLICE("quoitd 0.1.0"),
                               .n_workers = 4,
                               .ring_epoch = 6};

    for (size_t i = 0; i < SAMPLE_PEERS; i++)
        out[i] = (struct wire_peer){.id = i << 40 | 1,
                                    .deadline_ms = 250,
                                    .hlc = 0x1122334455667788u,
                                    .ring_epoch = 9,
                                    .replica = {1023, 2, 1u << 30, 17}};
    out[0].type = PEER_HELLO;
    out[0].u.hello = hello;
    out[1].type = PEER_HELLO_REPLY;
    out[1].u.hello = hello;
    out[1].u.hello.starts = slice_str("earlier starts");
    out[1].u.hello.seen = (struct wire_position){.boot = 3, .start = 1ull << 63, .count = 9};
    out[1].u.hello.link = LINK_CONTROL;
    out[1].u.hello.cluster_id = (struct wire_id){0};
    out[2].type = PEER_GET;
    out[2].u.get.key = key_of(1, SLICE("key"), SLICE("sort"));
    out[2].u.get.brief = out[2].u.get.cleans = true;
    out[3].type = PEER_GET_REPLY;
    out[3].u.get_reply.found = FOUND_STATE;
    out[3].u.get_reply.state = state_of(5, 6, SLICE("value"));
    out[4].type = PEER_GET_REPLY;
    out[4].u.get_reply.found = FOUND_BRIEF;
    out[4].u.get_reply.state = tombstone_of(7, 8);
    out[5].type = PEER_GET_REPLY;
    out[5].u.get_reply.found = FOUND_ABSENT;
    out[5].u.get_reply.floor.hlc = 4242;
    out[6].type = PEER_GET_REPLY;
    out[6].error = ERR_CORRUPT;
    out[7].type = PEER_PUT;
    out[7].u.put.key = key_of(3, SLICE("key"), SLICE(""));
    out[7].u.put.state = state_of(1, 2, SLICE("value"));
    out[7].u.put.first_hand = true;
    out[7].u.put.source = 3;
    out[7].u.put.needed = true;
    out[8].type = PEER_PUT;
    out[8].u.put.key = key_of(1, SLICE("k"), SLICE(""));
    out[8].u.put.state = tombstone_of(3, 4);
    out[9].type = PEER_PUT_REPLY;
    out[9].u.put_reply.outcome = OUTCOME_SUPERSEDED;
    out[9].u.put_reply.version = (struct version){123, 456};
    out[10].type = PEER_PUT_REPLY;
    out[10].error = ERR_NOT_OWNER;
    out[10].u.put_reply.missing_bytes = 5ull << 40;
    out[10].replica = (struct wire_replica){0};
    out[11].type = PEER_SCAN;
    out[11].u.scan.cursor = SLICE("\0cursor");
    out[11].u.scan.page_bytes = 1u << 18;
    out[11].u.scan.bucket = 7;
    out[12].type = PEER_SCAN_REPLY;
    out[12].u.scan_reply.records = sample_records_deleted();
    out[12].u.scan_reply.n_records = 2;
    out[12].u.scan_reply.cursor = SLICE("after");
    out[12].u.scan_reply.floor = (struct purge_floor){0x310000u, 0x30u};
    sample_forms(&out[13]);
    sample_gossips(&out[18]);
    sample_compares(&out[21]);
    sample_purges(&out[27]);
    sample_rings(&out[30]);
    sample_registers(&out[33]);
    sample_fills(&out[40]);
    out[45].type = PEER_MISSED;
    out[46].type = PEER_RING_PATCH;
    out[46].u.ring_patch = (struct wire_ring_patch){7, UINT64_MAX, SLICE("patch")};
    out[47].type = PEER_MARK;
    out[47].u.mark_level = 3;
    out[48].type = PEER_MARK_REPLY;
    out[48].u.mark_level = 4;
    sample_moments(&out[49]);
    sample_ranges(&out[58]);
    out[62].type = PEER_POSITION;
    out[62].u.position = (struct wire_position){.boot = 4, .start = UINT64_MAX, .count = 1};
    out[63].type = PEER_SCAN;
    out[63].u.scan = (struct wire_scan){.is_range = true,
                                        .bucket = bucket_id(SCHEME_RANGE, 7),
                                        .range.reverse = true,
                                        .low = SLICE("\0low"),
                                        .high = SLICE("\0more")};
    sample_strong_peers(&out[64]);
    sample_match_peers(&out[SAMPLE_PEERS - SAMPLE_FEED_PEERS - SAMPLE_MATCH_PEERS]);
    sample_feed_peers(&out[SAMPLE_PEERS - SAMPLE_FEED_PEERS]);
}

struct wire_ring *sample_ring(uint32_t n_partitions, uint32_t n_slots, uint32_t n_members)
{
    static const uint32_t buckets[] = {1, 7};
    static char names[LIMIT_MEMBERS_MAX][8];
    static const struct wire_step steps[] = {{STEP_MOVE, 63, 0, 1, 1ull << 40},
                                             {STEP_GROW, 1, 0, 0, 0}};
    struct wire_ring *ring = calloc(1, sizeof(*ring));
    struct wire_member *members = calloc(n_members, sizeof(*members));
    size_t n = (size_t)n_partitions * n_slots;
    uint32_t *entry = calloc(2 * (size_t)n_partitions + 2 * n, sizeof(*entry));
    uint64_t *incarnation = calloc(n, sizeof(*incarnation));
    uint32_t *voters = calloc(LIMIT_VOTERS_MAX, sizeof(*voters));

    assert(ring && members && entry && incarnation && voters && n_members <= LIMIT_MEMBERS_MAX);
    for (uint32_t i = 0; i < n_members; i++) {
        names[i][0] = 'n';
        for (uint32_t j = 0, d = 1000; j < 4; j++, d /= 10)
            names[i][1 + j] = (char)('0' + i / d % 10);
        members[i] = (struct wire_member){.id = id_b,
                                          .name = slice_str(names[i]),
                                          .client_address = SLICE("127.0.0.1:7400"),
                                          .peer_address = SLICE("[::1]:7500"),
                                          .zone = i % 2 ? SLICE("zone-a") : SLICE(""),
                                          .weight = i};
        memcpy(members[i].id.b, &i, sizeof(i));
    }
    *ring = (struct wire_ring){
        .epoch = 12,
        .level = 1,
        .cluster_id = id_b,
        .space = {0x51a3u, "secret-secret-!"},
        .n_partitions = n_partitions,
        .n_replicas = n_slots < LIMIT_REPLICAS_MAX ? n_slots : LIMIT_REPLICAS_MAX,
        .n_slots = n_slots,
        .next_incarnation = n + 1,
        .n_members = n_members,
        .members = members,
        .n_voters = n_members < LIMIT_VOTERS_MAX ? n_members : LIMIT_VOTERS_MAX,
        .voters = voters,
        .n_buckets = 2,
        .buckets = buckets,
        .steps = steps,
        .n_steps = n_members > 1 ? 2 : 0,
        .jobs = sample_jobs(),
        .n_jobs = 2};
    for (uint32_t i = 0; i < ring->n_voters; i++)
        voters[i] = i;
    uint32_t *fence = entry, *primary = fence + n_partitions, *member = primary + n_partitions;
    uint32_t *state = member + n;
    for (uint32_t i = 0; i < n_partitions; i++) {
        fence[i] = 1 + i % 3;
        primary[i] = i % n_slots;
    }
    for (uint32_t i = 0; i < n; i++) {
        bool exists = i % 11 != 10;
        member[i] = exists ? i % n_members : 0;
        incarnation[i] = exists ? i + 1 : 0;
        state[i] = exists ? (i % 13 == 12 ? SLOT_JOINING : SLOT_READY) : SLOT_NONE;
    }
    ring->fence = fence;
    ring->primary = primary;
    ring->slot_member = member;
    ring->slot_incarnation = incarnation;
    ring->slot_state = state;
    return ring;
}

void sample_ring_free(struct wire_ring *ring)
{
    if (!ring)
        return;
    free((void *)ring->members);
    free((void *)ring->voters);
    free((void *)ring->fence);
    free((void *)ring->slot_incarnation);
    free(ring);
}

const enum wire_peer_type sample_plain_types[4] = {PEER_GET, PEER_PUT, PEER_GET_REPLY,
                                                   PEER_PUT_REPLY};

struct wire_peer sample_plain_peer(enum wire_peer_type type, uint32_t i)
{
    struct key key = {7 + i, slice_of("key", 1 + i % 3), slice_of("sort", i % 5)};
    struct state state = {.kind = STATE_LWW,
                          .deleted = i % 4 == 1,
                          .version = {0x019b76daa8000001 + i, 0x0102030405060000 + i},
                          .expires_ms = i % 2 ? 0 : 1800000000000 + i};
    struct wire_peer msg = {.type = type,
                            .id = 0x1112131415161700 + i,
                            .deadline_ms = 0x21222300 + i,
                            .hlc = 0x3132333435363738,
                            .ring_epoch = 0x4142434445464748,
                            .replica = {.partition = 0x51525300 + i,
                                        .slot = 0x61626300 + i,
                                        .incarnation = 0x7172737475767700 + i,
                                        .fence = 0x81828300 + i}};

    if (type == PEER_GET) {
        msg.u.get = (struct wire_peer_get){.key = key, .brief = i % 2};
    } else if (type == PEER_PUT) {
        state.value = slice_of("a value", state.deleted ? 0 : i % 8);
        msg.u.put = (struct wire_peer_put){.key = key, .state = state, .first_hand = true};
    } else if (type == PEER_PUT_REPLY) {
        msg.u.put_reply.outcome = (enum wire_outcome)(OUTCOME_STORED + i % 4);
        msg.u.put_reply.version = state.version;
    } else if (i % 4 == 2) {
        msg.u.get_reply.floor = (struct purge_floor){state.version.hlc, 1700000000000 + i};
    } else {
        msg.u.get_reply = (struct wire_peer_get_reply){.found = FOUND_BRIEF, .state = state};
    }
    return msg;
}
