/* protobuf-c recurses without a limit, so a recursive message would let 30 KB from the network
 * overflow the stack. Walks every path from each top message through the generated descriptors.
 * Also pins the numbers of the fields, which are for ever like those of the errors.
 */
#include "tests/unit/test.h"

#include "peer.pb-c.h"
#include "quoit.pb-c.h"
#include "ring.pb-c.h"

#define DEPTH_MAX 8

/* True if a message is reached that lies on the path to itself. */
static bool recurses(const ProtobufCMessageDescriptor *const *path, size_t depth, size_t *ret_paths)
{
    const ProtobufCMessageDescriptor *type = path[depth - 1];
    bool leaf = true;

    for (size_t i = 0; i + 1 < depth; i++) {
        if (path[i] == type)
            return true;
    }
    if (depth >= DEPTH_MAX)
        return true; /* as good as recursive: no message of ours nests so deep */
    for (unsigned int i = 0; i < type->n_fields; i++) {
        const ProtobufCMessageDescriptor *below[DEPTH_MAX];
        if (type->fields[i].type != PROTOBUF_C_TYPE_MESSAGE)
            continue;
        leaf = false;
        memcpy(below, path, depth * sizeof(*path));
        below[depth] = type->fields[i].descriptor;
        if (recurses(below, depth + 1, ret_paths))
            return true;
    }
    *ret_paths += leaf;
    return false;
}

static bool recurses_from(const ProtobufCMessageDescriptor *type, size_t *ret_paths)
{
    return recurses(&type, 1, ret_paths);
}

static void no_message_is_recursive(void **state)
{
    size_t n_request = 0, n_response = 0, n_peer = 0, n_ring = 0;

    assert_false(recurses_from(&quoit__request__descriptor, &n_request));
    assert_false(recurses_from(&quoit__response__descriptor, &n_response));
    assert_false(recurses_from(&quoit__peer__message__descriptor, &n_peer));
    assert_false(recurses_from(&quoit__ring__descriptor, &n_ring));
    /* The walk went somewhere. */
    assert_true(n_request >= 7);
    assert_true(n_response >= 7);
    assert_true(n_peer >= 10);
    assert_int_equal(n_ring, 14);
}

/* The walk finds a cycle where there is one: a message of our own making that holds itself. */
static void a_planted_recursion_is_found(void **state)
{
    static ProtobufCMessageDescriptor inner, outer;
    static ProtobufCFieldDescriptor back = {.type = PROTOBUF_C_TYPE_MESSAGE, .descriptor = &outer};
    static ProtobufCFieldDescriptor down = {.type = PROTOBUF_C_TYPE_MESSAGE, .descriptor = &inner};
    size_t n = 0;

    inner = (ProtobufCMessageDescriptor){.n_fields = 1, .fields = &back};
    outer = (ProtobufCMessageDescriptor){.n_fields = 1, .fields = &down};
    assert_true(recurses_from(&outer, &n));
}

/* Which messages repeat at all: each needs its bound in proto/wire/, so a new one must be
 * noticed. */
static size_t count_repeated(const ProtobufCMessageDescriptor *type)
{
    size_t n = 0;

    for (unsigned int i = 0; i < type->n_fields; i++)
        n += type->fields[i].label == PROTOBUF_C_LABEL_REPEATED;
    return n;
}

static void repeated_fields_are_the_known_ones(void **state)
{
    assert_int_equal(count_repeated(&quoit__ring__descriptor), 24);
    assert_int_equal(count_repeated(&quoit__access__descriptor), 6);
    assert_int_equal(count_repeated(&quoit__user__descriptor), 1);
    assert_int_equal(count_repeated(&quoit__role__descriptor), 1);
    assert_int_equal(count_repeated(&quoit__login_result__descriptor), 1);
    assert_int_equal(count_repeated(&quoit__plan_request__descriptor), 1);
    assert_int_equal(count_repeated(&quoit__plan_result__descriptor), 11);
    assert_int_equal(count_repeated(&quoit__change__descriptor), 2);
    assert_int_equal(count_repeated(&quoit__layout__descriptor), 3);
    assert_int_equal(count_repeated(&quoit__interval__descriptor), 2);
    assert_int_equal(count_repeated(&quoit__map_result__descriptor), 5);
    assert_int_equal(count_repeated(&quoit__peer__sizes_reply__descriptor), 4);
    assert_int_equal(count_repeated(&quoit__index_result__descriptor), 2);
    assert_int_equal(count_repeated(&quoit__job_result__descriptor), 4);
    assert_int_equal(count_repeated(&quoit__peer__size__descriptor), 1);
    assert_int_equal(count_repeated(&quoit__job__descriptor), 0);
    assert_int_equal(count_repeated(&quoit__txn_request__descriptor), 1);
    assert_int_equal(count_repeated(&quoit__txn_item__descriptor), 0);
    assert_int_equal(count_repeated(&quoit__txn_result__descriptor), 1);
    assert_int_equal(count_repeated(&quoit__upgrade_result__descriptor), 1);
    assert_int_equal(count_repeated(&quoit__peer__report__descriptor), 1);
    assert_int_equal(count_repeated(&quoit__scan_result__descriptor), 1);
    assert_int_equal(count_repeated(&quoit__status_result__descriptor), 12);
    assert_int_equal(count_repeated(&quoit__standby_request__descriptor), 1);
    assert_int_equal(count_repeated(&quoit__standby_result__descriptor), 1);
    assert_int_equal(count_repeated(&quoit__bucket_result__descriptor), 1);
    assert_int_equal(count_repeated(&quoit__bucket_request__descriptor), 1);
    assert_int_equal(count_repeated(&quoit__bucket__descriptor), 2);
    assert_int_equal(count_repeated(&quoit__range_request__descriptor), 0);
    assert_int_equal(count_repeated(&quoit__member_status__descriptor), 0);
    assert_int_equal(count_repeated(&quoit__peer__scan_reply__descriptor), 1);
    assert_int_equal(count_repeated(&quoit__request__descriptor), 0);
    assert_int_equal(count_repeated(&quoit__response__descriptor), 0);
    assert_int_equal(count_repeated(&quoit__peer__message__descriptor), 0);
    assert_int_equal(count_repeated(&quoit__peer__form__descriptor), 0);
    assert_int_equal(count_repeated(&quoit__peer__hello__descriptor), 0);
    assert_int_equal(count_repeated(&quoit__peer__gossip__descriptor), 2);
    assert_int_equal(count_repeated(&quoit__peer__rumour__descriptor), 0);
    assert_int_equal(count_repeated(&quoit__peer__profile__descriptor), 0);
    assert_int_equal(count_repeated(&quoit__peer__compare__descriptor), 1);
    assert_int_equal(count_repeated(&quoit__peer__compare_reply__descriptor), 2);
    assert_int_equal(count_repeated(&quoit__peer__pull__descriptor), 2);
    assert_int_equal(count_repeated(&quoit__peer__pull_reply__descriptor), 1);
    assert_int_equal(count_repeated(&quoit__peer__purge__descriptor), 1);
    assert_int_equal(count_repeated(&quoit__peer__purge_reply__descriptor), 1);
    assert_int_equal(count_repeated(&quoit__peer__ring_reply__descriptor), 0);
    assert_int_equal(count_repeated(&quoit__peer__register_prepare__descriptor), 0);
    assert_int_equal(count_repeated(&quoit__peer__register_prepare_reply__descriptor), 1);
    assert_int_equal(count_repeated(&quoit__peer__register_accept__descriptor), 1);
    assert_int_equal(count_repeated(&quoit__peer__register_accept_reply__descriptor), 0);
    assert_int_equal(count_repeated(&quoit__peer__ballot__descriptor), 0);
}

struct number {
    const char *name;
    uint32_t id;
};

static void assert_numbers(const ProtobufCMessageDescriptor *type, const struct number *golden,
                           size_t n)
{
    assert_int_equal(type->n_fields, n);
    for (size_t i = 0; i < n; i++) {
        const ProtobufCFieldDescriptor *f =
            protobuf_c_message_descriptor_get_field_by_name(type, golden[i].name);
        assert_non_null(f);
        assert_int_equal(f->id, golden[i].id);
    }
}

#define ASSERT_NUMBERS(type, ...)                                                                  \
    assert_numbers(&type, (const struct number[]){__VA_ARGS__},                                    \
                   ARRAY_LEN(((const struct number[]){__VA_ARGS__})))

static void field_numbers_never_change(void **state)
{
    ASSERT_NUMBERS(quoit__request__descriptor, {"id", 1}, {"deadline_ms", 2}, {"ring_epoch", 3},
                   {"hlc", 4}, {"until", 5}, {"attempt", 6}, {"hello", 8}, {"ping", 9}, {"get", 10},
                   {"put", 11}, {"del", 12}, {"scan", 13}, {"ring", 14}, {"status", 15},
                   {"plan", 16}, {"job", 17}, {"upgrade", 18}, {"timed_put", 19},
                   {"bucket_scan", 20}, {"bucket", 21}, {"range", 22}, {"stamped_delete", 23},
                   {"update", 24}, {"login", 25}, {"access", 26}, {"join", 27}, {"map", 28},
                   {"select", 30}, {"heal", 42}, {"trace_id", 7}, {"activity", 31}, {"txn", 32},
                   {"retired", 40}, {"catch_up", 33}, {"changes", 34}, {"match", 35}, {"index", 36},
                   {"limits", 37}, {"typed_put", 38}, {"typed_update", 39}, {"waited_ms", 41},
                   {"compact", 43}, {"fence", 55}, {"live_only", 56}, {"standby", 57},
                   {"mirror", 58}, {"trash", 50}, {"barrier", 44});
    ASSERT_NUMBERS(quoit__response__descriptor, {"id", 1}, {"ring_epoch", 2}, {"hlc", 3},
                   {"error", 4}, {"now", 5}, {"hello", 8}, {"ping", 9}, {"get", 10}, {"write", 11},
                   {"scan", 12}, {"ring", 13}, {"status", 14}, {"plan", 15}, {"job", 16},
                   {"upgrade", 17}, {"bucket", 18}, {"update", 19}, {"login", 20}, {"access", 21},
                   {"join", 22}, {"map", 23}, {"activity", 24}, {"txn", 25}, {"changes", 26},
                   {"index", 27}, {"limits", 28}, {"heal", 29}, {"compact", 30}, {"fence", 45},
                   {"standby", 46}, {"trash", 40}, {"barrier", 31});
    /* pack_refusal writes these by hand: add a new one there, and to test_wire_direct.c. */
    ASSERT_NUMBERS(quoit__error__descriptor, {"code", 1}, {"text", 2}, {"retryable", 3},
                   {"limit", 4}, {"actual", 5}, {"item", 6}, {"retry_after_ms", 7},
                   {"is_rolled_back", 80});
    ASSERT_NUMBERS(quoit__key__descriptor, {"bucket", 1}, {"partition_key", 2}, {"sort_key", 3});
    ASSERT_NUMBERS(quoit__put_request__descriptor, {"key", 1}, {"level", 2}, {"value", 3});
    ASSERT_NUMBERS(quoit__get_result__descriptor, {"found", 1}, {"value", 2}, {"version", 3},
                   {"replicas", 4}, {"expires_ms", 5}, {"ttl_ms", 6}, {"type", 7});
    ASSERT_NUMBERS(quoit__write_result__descriptor, {"version", 1}, {"replicas", 2},
                   {"expires_ms", 3}, {"existed", 4});
    ASSERT_NUMBERS(quoit__scan_request__descriptor, {"partition", 1}, {"n_partitions", 2},
                   {"level", 3}, {"cursor", 4}, {"page_bytes", 5});
    ASSERT_NUMBERS(quoit__ring__descriptor, {"epoch", 1}, {"cluster_id", 2}, {"token_seed", 3},
                   {"token_secret", 4}, {"n_partitions", 5}, {"n_replicas", 6}, {"n_slots", 7},
                   {"members", 8}, {"voters", 9}, {"buckets", 10}, {"fence", 11}, {"primary", 12},
                   {"slot_member", 13}, {"slot_incarnation", 14}, {"slot_state", 15},
                   {"next_incarnation", 16}, {"step_kind", 17}, {"step_partition", 18},
                   {"step_slot", 19}, {"step_member", 20}, {"step_incarnation", 21}, {"jobs", 22},
                   {"level", 23}, {"definitions", 24}, {"next_bucket", 25}, {"dropped", 26},
                   {"access", 27}, {"rows", 28}, {"bounds", 29}, {"next_area", 30}, {"deeds", 31},
                   {"next_index", 32}, {"placed", 33}, {"auto_balance", 34}, {"limits", 35},
                   {"heal_after_ms", 36}, {"last_fact", 45}, {"drops", 50}, {"has_regions", 55},
                   {"lead", 56}, {"write_fences", 65}, {"trash_ms", 60}, {"trash", 61});
    ASSERT_NUMBERS(quoit__write_fence__descriptor, {"generation", 1}, {"bucket", 2}, {"low", 3},
                   {"high", 4}, {"is_confirmed", 5}, {"state", 6}, {"prefix", 7}, {"since", 8},
                   {"peer", 9}, {"mirror", 10}, {"reported_ms", 11}, {"caught_up_ms", 12},
                   {"complete_ms", 13}, {"ends_mirror", 14}, {"primary", 80}, {"stopped_ms", 81});
    ASSERT_NUMBERS(quoit__standby_target__descriptor, {"bucket", 1}, {"prefix", 2},
                   {"generation", 3}, {"caught_up_age_ms", 4}, {"complete_age_ms", 5});
    ASSERT_NUMBERS(quoit__standby_request__descriptor, {"order", 1}, {"state", 2}, {"targets", 3},
                   {"peer", 4}, {"mirror", 5}, {"primary", 80});
    ASSERT_NUMBERS(quoit__standby_result__descriptor, {"epoch", 1}, {"standbys", 2});
    ASSERT_NUMBERS(quoit__archive_mark__descriptor, {"first", 1}, {"end", 2}, {"id", 3});
    ASSERT_NUMBERS(quoit__fence_request__descriptor, {"order", 1}, {"keys", 2}, {"generation", 3},
                   {"archive_id", 4}, {"keep_ms", 85});
    ASSERT_NUMBERS(quoit__fence_result__descriptor, {"epoch", 1}, {"generation", 2},
                   {"is_confirmed", 3});
    ASSERT_NUMBERS(quoit__drop__descriptor, {"epoch", 1}, {"bucket", 2}, {"low", 3}, {"high", 4},
                   {"name", 5}, {"nodes", 6}, {"quorums", 7}, {"is_stalled", 8});
    ASSERT_NUMBERS(quoit__peer__epoch_report__descriptor, {"epoch", 1});
    ASSERT_NUMBERS(quoit__row__descriptor, {"band", 1}, {"area", 2}, {"n_replicas", 3}, {"tag", 4},
                   {"waits_for", 5}, {"born_hlc", 6}, {"open_epoch", 7}, {"cut_epoch", 8},
                   {"obstacle", 9}, {"is_warm", 10}, {"fact", 20}, {"first_band", 21},
                   {"lead_moved_ms", 30}, {"lead", 22}, {"is_auto_lead", 23}, {"loss_epoch", 31},
                   {"trashed", 40}, {"feed_area", 41});
    ASSERT_NUMBERS(quoit__bound__descriptor, {"bucket", 1}, {"low", 2}, {"partition", 3},
                   {"is_auto", 4}, {"is_leaving", 5});
    ASSERT_NUMBERS(quoit__job__descriptor, {"number", 1}, {"state", 2}, {"text", 3},
                   {"begun_ms", 4}, {"ended_ms", 5}, {"n_steps", 6}, {"n_bytes", 7}, {"limit", 8},
                   {"epoch", 9}, {"replaced_by", 10}, {"by", 11}, {"least", 12}, {"slots", 13},
                   {"weights", 14}, {"is_balance", 15}, {"is_healing", 16}, {"replan", 17});
    ASSERT_NUMBERS(quoit__change__descriptor, {"kind", 1}, {"node", 2}, {"by", 3}, {"weight", 4},
                   {"tags", 5}, {"only", 6}, {"keys", 7}, {"tag", 8}, {"replicas", 9},
                   {"parts", 10}, {"at", 11}, {"index_on", 12}, {"balance", 13}, {"lead", 14},
                   {"accepts_loss", 15}, {"is_now", 20});
    ASSERT_NUMBERS(quoit__balance__descriptor, {"by", 1}, {"budget_bytes", 2}, {"has_shown", 3},
                   {"shown_steps", 4}, {"shown_bytes", 5});
    ASSERT_NUMBERS(quoit__balance_result__descriptor, {"by", 1}, {"permille_before", 2},
                   {"permille_after", 3}, {"n_primaries", 4}, {"end", 5}, {"partition", 6},
                   {"text", 7});
    ASSERT_NUMBERS(quoit__placed__descriptor, {"partition", 1}, {"is_primary", 2}, {"slot", 3},
                   {"holder", 4}, {"home", 5}, {"at_ms", 6});
    ASSERT_NUMBERS(quoit__auto_balance__descriptor, {"by", 1}, {"budget_bytes", 2},
                   {"spent_bytes", 3}, {"spent_epoch", 4});
    ASSERT_NUMBERS(quoit__limit__descriptor, {"id", 1}, {"bucket", 2}, {"first_part", 3},
                   {"user", 4}, {"quota_bytes", 5}, {"rate", 6}, {"byte_rate", 7});
    ASSERT_NUMBERS(quoit__limits_request__descriptor, {"order", 1}, {"limit", 2}, {"sets", 3},
                   {"details", 4});
    ASSERT_NUMBERS(quoit__limit_use__descriptor, {"n_bytes", 1}, {"rate", 2}, {"byte_rate", 3},
                   {"n_over_rate", 4}, {"n_over_quota", 5}, {"has_bytes", 6}, {"is_full", 7},
                   {"why", 8});
    ASSERT_NUMBERS(quoit__limit_status__descriptor, {"limit", 1}, {"bucket_name", 2}, {"use", 3});
    ASSERT_NUMBERS(quoit__limits_result__descriptor, {"epoch", 1}, {"limits", 2}, {"unheard", 3});
    ASSERT_NUMBERS(quoit__index__descriptor, {"id", 1}, {"name", 2}, {"path", 3}, {"entries", 4},
                   {"on", 5});
    ASSERT_NUMBERS(quoit__index_request__descriptor, {"order", 1}, {"bucket", 2}, {"name", 3},
                   {"path", 4}, {"is_global", 5}, {"on", 6}, {"id", 7}, {"details", 8},
                   {"composites", 9}, {"scope", 10});
    ASSERT_NUMBERS(quoit__index_status__descriptor, {"index", 1}, {"bucket", 2}, {"bucket_name", 3},
                   {"serves", 4}, {"state", 5}, {"permille", 6}, {"lag_ms", 7}, {"n_entries", 8},
                   {"n_bytes", 9}, {"why", 10});
    ASSERT_NUMBERS(quoit__index_result__descriptor, {"epoch", 1}, {"indexes", 2}, {"unheard", 3});
    ASSERT_NUMBERS(quoit__peer__index_share__descriptor, {"id", 1}, {"n_all", 2}, {"n_done", 3},
                   {"is_paused", 4}, {"lag_ms", 5}, {"n_entries", 6}, {"n_bytes", 7},
                   {"is_built", 8});
    ASSERT_NUMBERS(quoit__plan_request__descriptor, {"changes", 1}, {"commit_epoch", 2}, {"by", 3});
    ASSERT_NUMBERS(quoit__plan_result__descriptor, {"epoch", 1}, {"shares", 2}, {"refusals", 3},
                   {"n_bytes", 4}, {"lower_bound", 5}, {"n_replicas_before", 6},
                   {"n_replicas_after", 7}, {"zone_member", 8}, {"zone_permille", 9}, {"rate", 10},
                   {"job", 11}, {"step_kind", 12}, {"step_partition", 13}, {"step_slot", 14},
                   {"step_from", 15}, {"step_to", 16}, {"replaces", 17}, {"replaces_moved", 18},
                   {"left_moves", 19}, {"intervals", 20}, {"warnings", 21}, {"at_once", 22},
                   {"balance", 23}, {"n_placed", 24}, {"auto_balance", 25}, {"n_pending", 26},
                   {"cross_zone_bytes", 27}, {"latency_ms", 28}, {"trash_ms", 50},
                   {"region_losses", 40});
    ASSERT_NUMBERS(quoit__plan_share__descriptor, {"member", 1}, {"joins", 2}, {"up", 3},
                   {"slots_before", 4}, {"slots_after", 5}, {"bytes_before", 6}, {"bytes_after", 7},
                   {"n_in", 8}, {"n_out", 9}, {"disk_bytes", 10}, {"disk_used_bytes", 11},
                   {"disk_peak_bytes", 12}, {"leaving", 13}, {"load_before", 14},
                   {"load_after", 15}, {"permille_before", 16}, {"permille_after", 17});
    ASSERT_NUMBERS(quoit__job_request__descriptor, {"order", 1}, {"number", 2}, {"value", 3});
    ASSERT_NUMBERS(quoit__job_result__descriptor, {"epoch", 1}, {"jobs", 2}, {"n_left", 3},
                   {"n_begun", 4}, {"steps", 5}, {"pause_us", 6}, {"why", 7}, {"n_left_most", 8},
                   {"steward", 9}, {"changes", 10});
    ASSERT_NUMBERS(quoit__job_step__descriptor, {"kind", 1}, {"partition", 2}, {"slot", 3},
                   {"from", 4}, {"to", 5}, {"begun", 6}, {"why", 7}, {"interval", 8});
    ASSERT_NUMBERS(quoit__peer__fill__descriptor, {"step", 1}, {"incarnation", 2});
    ASSERT_NUMBERS(quoit__peer__fill_reply__descriptor, {"opened", 1}, {"closed", 2}, {"sealed", 3},
                   {"opened_expiry_ms", 4}, {"closed_expiry_ms", 5}, {"settled", 6}, {"kept", 7},
                   {"next_kept", 8});
    ASSERT_NUMBERS(quoit__peer__filling__descriptor, {"incarnation", 1}, {"phase", 2});
    ASSERT_NUMBERS(quoit__peer__report__descriptor, {"fillings", 1});
    ASSERT_NUMBERS(quoit__peer__report_reply__descriptor, {"seal_ms", 1});
    ASSERT_NUMBERS(quoit__member__descriptor, {"id", 1}, {"name", 2}, {"client_address", 3},
                   {"peer_address", 4}, {"zone", 5}, {"weight", 6}, {"tags", 7}, {"is_only", 8},
                   {"parked", 9}, {"parked_weight", 10}, {"comeback", 11}, {"out_ms", 12},
                   {"maintenance_ms", 13}, {"guard", 14}, {"guard_partition", 15});
    ASSERT_NUMBERS(
        quoit__peer__message__descriptor, {"id", 1}, {"deadline_ms", 2}, {"hlc", 3},
        {"ring_epoch", 4}, {"replica", 5}, {"error", 6}, {"hello", 8}, {"hello_reply", 9},
        {"scan", 14}, {"scan_reply", 15}, {"form", 16}, {"gossip", 17}, {"compare", 18},
        {"compare_reply", 19}, {"pass", 51}, {"journal", 66}, {"journal_reply", 67}, {"rates", 68},
        {"rates_reply", 69}, {"overdue", 80}, {"pull", 20}, {"pull_reply", 21}, {"purge", 22},
        {"purge_reply", 23}, {"ring_ask", 24}, {"ring_reply", 25}, {"register_prepare", 26},
        {"register_prepare_reply", 27}, {"register_accept", 28}, {"register_accept_reply", 29},
        {"fill", 30}, {"fill_reply", 31}, {"report", 32}, {"report_reply", 33}, {"missed", 34},
        {"ring_patch", 35}, {"mark", 36}, {"mark_reply", 37}, {"range", 38}, {"promise", 39},
        {"promise_reply", 40}, {"position", 41}, {"select", 50}, {"reach", 60}, {"reach_reply", 61},
        {"sizes", 62}, {"sizes_reply", 63}, {"census", 74}, {"uses", 75}, {"demand", 85},
        {"activity", 64}, {"activity_reply", 65}, {"epoch_query", 76}, {"epoch_report", 77},
        {"barrier", 86}, {"barrier_result", 87});
    ASSERT_NUMBERS(quoit__peer__demand__descriptor, {"periods", 1}, {"wall_ms", 2});
    ASSERT_NUMBERS(quoit__peer__figure__descriptor, {"piece", 1}, {"n_bytes", 2});
    ASSERT_NUMBERS(quoit__peer__census__descriptor, {"figures", 1}, {"age_ms", 2}, {"lacks", 3},
                   {"hurries", 4});
    ASSERT_NUMBERS(quoit__peer__use__descriptor, {"id", 1}, {"rate", 2}, {"byte_rate", 3},
                   {"n_over_rate", 4}, {"n_over_quota", 5});
    ASSERT_NUMBERS(quoit__peer__uses__descriptor, {"uses", 1});
    ASSERT_NUMBERS(quoit__peer__position__descriptor, {"boot", 1}, {"start", 2}, {"count", 3});
    ASSERT_NUMBERS(quoit__peer__ballot__descriptor, {"counter", 1}, {"node", 2}, {"attempt", 3});
    ASSERT_NUMBERS(quoit__peer__register_prepare__descriptor, {"ballot", 1}, {"known", 2});
    ASSERT_NUMBERS(quoit__peer__register_prepare_reply__descriptor, {"ballot", 1}, {"promised", 2},
                   {"accepted", 3}, {"ring", 4}, {"before", 5});
    ASSERT_NUMBERS(quoit__peer__register_accept__descriptor, {"ballot", 1}, {"ring", 2},
                   {"before", 3});
    ASSERT_NUMBERS(quoit__peer__register_accept_reply__descriptor, {"ballot", 1}, {"promised", 2});
    ASSERT_NUMBERS(quoit__peer__ring_ask__descriptor, {"hash", 1});
    ASSERT_NUMBERS(quoit__peer__ring_reply__descriptor, {"ring", 1});
    ASSERT_NUMBERS(quoit__peer__ring_patch__descriptor, {"from", 1}, {"from_hash", 2},
                   {"patch", 3});
    ASSERT_NUMBERS(quoit__peer__purge__descriptor, {"step", 1}, {"floor", 2}, {"leaves", 3},
                   {"floor_expiry_ms", 4}, {"low", 5}, {"high", 6}, {"kept", 7}, {"next_kept", 8},
                   {"round", 9}, {"by_majority", 10}, {"timeline", 11}, {"entered", 12},
                   {"root_only", 13});
    ASSERT_NUMBERS(quoit__peer__sum__descriptor, {"low", 1}, {"digest", 2});
    ASSERT_NUMBERS(quoit__peer__pass__descriptor, {"record", 1});
    ASSERT_NUMBERS(quoit__peer__purge_reply__descriptor, {"entered", 1}, {"digests", 2},
                   {"has_joined", 3}, {"timeline", 4});
    ASSERT_NUMBERS(quoit__peer__compare__descriptor, {"slot", 1}, {"digest", 2}, {"bits", 3},
                   {"arcs", 4}, {"salt", 5}, {"closed", 6}, {"filling", 7}, {"closed_expiry_ms", 8},
                   {"low", 9}, {"high", 10}, {"settled", 11}, {"kept", 12}, {"next_kept", 13},
                   {"bounds_only", 14});
    ASSERT_NUMBERS(quoit__peer__compare_reply__descriptor, {"digest", 1}, {"parts", 2},
                   {"later", 3}, {"closed", 4}, {"closed_expiry_ms", 5}, {"promised", 6},
                   {"high", 7}, {"sums", 8}, {"settled", 9}, {"kept", 10}, {"next_kept", 11});
    ASSERT_NUMBERS(quoit__peer__pull__descriptor, {"slot", 1}, {"quiet_ms", 2}, {"leaves", 3},
                   {"after", 4}, {"until", 5}, {"known", 6}, {"filling", 7}, {"bytes_max", 8},
                   {"deletions", 9}, {"low", 10}, {"high", 11}, {"lags", 12});
    ASSERT_NUMBERS(quoit__peer__pull_reply__descriptor, {"records", 1}, {"cursor", 2}, {"young", 3},
                   {"client_ms", 4}, {"damaged", 5}, {"kept", 6});
    ASSERT_NUMBERS(quoit__peer__replica__descriptor, {"partition", 1}, {"slot", 2},
                   {"incarnation", 3}, {"fence", 4});
    ASSERT_NUMBERS(quoit__peer__gossip__descriptor, {"kind", 1}, {"number", 2}, {"target", 3},
                   {"digest", 4}, {"load", 5}, {"rumours", 6}, {"wall_ms", 7}, {"zone_us", 8});
    ASSERT_NUMBERS(quoit__peer__rumour__descriptor, {"id", 1}, {"boot", 2}, {"refutation", 3},
                   {"state", 4}, {"by", 5}, {"profile", 6}, {"load", 7});
    ASSERT_NUMBERS(quoit__peer__profile__descriptor, {"number", 1}, {"member", 2}, {"software", 3},
                   {"candidate", 4});
    ASSERT_NUMBERS(
        quoit__load__descriptor, {"number", 1}, {"n_keys", 2}, {"n_bytes", 3}, {"ops_per_s", 4},
        {"disk_percent", 5}, {"p99_us", 6}, {"flags", 7}, {"disk_bytes", 8}, {"disk_used_bytes", 9},
        {"pause_us", 10}, {"damaged", 11}, {"n_behind", 12}, {"disk_missing_bytes", 13},
        {"disk_left_ms", 14}, {"strong", 15}, {"certificate_left_s", 16}, {"plain_left_s", 17},
        {"n_plain", 18}, {"user_left_s", 19}, {"user", 20}, {"hot_partition", 21},
        {"hot_permille", 22}, {"hot_key_permille", 23}, {"index_lag_s", 24}, {"lagging_index", 25},
        {"worker_partition", 26}, {"worker_permille", 27}, {"n_workers", 28}, {"runs", 29},
        {"stall_ms", 30}, {"sync_ms", 31}, {"slow", 32}, {"slow_ms", 33}, {"disk_full_hours", 40},
        {"large_partition", 41}, {"large_percent", 42}, {"redis_refused", 43});
    ASSERT_NUMBERS(quoit__runs_load__descriptor, {"n_runs", 1}, {"logical_bytes", 2},
                   {"physical_bytes", 3}, {"debt_bytes", 4});
    ASSERT_NUMBERS(quoit__compact_request__descriptor, {"epoch", 1});
    ASSERT_NUMBERS(quoit__compact_result__descriptor, {"node", 1}, {"state", 2}, {"text", 3},
                   {"percent", 4}, {"n_bytes", 5}, {"n_tombstones", 6});
    ASSERT_NUMBERS(quoit__status_request__descriptor, {"ring", 1});
    ASSERT_NUMBERS(quoit__status_result__descriptor, {"verdict", 1}, {"text", 2}, {"node_id", 3},
                   {"cluster_id", 4}, {"epoch", 5}, {"n_partitions", 6}, {"n_replicas", 7},
                   {"n_up", 8}, {"n_by_live", 9}, {"n_no_quorum", 10}, {"n_no_write", 11},
                   {"members", 12}, {"problems", 13}, {"ring", 14}, {"vnode_records", 15},
                   {"vnode_tombstones", 16}, {"vnode_digests", 17}, {"candidates", 18},
                   {"level", 19}, {"level_possible", 20}, {"buckets", 21}, {"n_counted", 22},
                   {"n_own_partitions", 23}, {"auto_balance", 24}, {"heal_after_ms", 26},
                   {"pending", 25}, {"has_live_bytes", 27}, {"round_trips", 28},
                   {"region_losses", 40}, {"lead", 41}, {"trash_ms", 50}, {"n_trashed", 51},
                   {"backup_ms", 42}, {"restore_point_ms", 85}, {"standbys", 52});
    ASSERT_NUMBERS(quoit__round_trip__descriptor, {"zone", 1}, {"other_zone", 2}, {"us", 3});
    ASSERT_NUMBERS(quoit__region_loss__descriptor, {"region", 1}, {"n_no_quorum", 2},
                   {"n_no_replica", 3}, {"n_pinned", 4}, {"stops_voters", 5});
    ASSERT_NUMBERS(quoit__member_status__descriptor, {"member", 1}, {"state", 2}, {"state_ms", 3},
                   {"heard_ms", 4}, {"voter", 5}, {"n_slots", 6}, {"n_joining", 7}, {"boot", 8},
                   {"software", 9}, {"load", 10}, {"healing", 11});
    ASSERT_NUMBERS(quoit__healing__descriptor, {"state", 1}, {"guard", 2}, {"left_ms", 3},
                   {"text", 4}, {"advice", 5});
    ASSERT_NUMBERS(quoit__trash_request__descriptor, {"order", 1}, {"grace_ms", 2}, {"keys", 3},
                   {"name", 4}, {"drop", 5});
    ASSERT_NUMBERS(quoit__trash_result__descriptor, {"epoch", 1}, {"grace_ms", 2}, {"items", 3});
    ASSERT_NUMBERS(quoit__trash_item__descriptor, {"drop", 1}, {"keys", 2});
    ASSERT_NUMBERS(quoit__trashed__descriptor, {"epoch", 1}, {"bucket", 2}, {"name", 3},
                   {"at_ms", 4}, {"until_ms", 5}, {"by", 6}, {"formers", 7}, {"is_archived", 85});
    ASSERT_NUMBERS(quoit__heal_request__descriptor, {"order", 1}, {"ms", 2}, {"nodes", 3},
                   {"zone", 4}, {"all", 5});
    ASSERT_NUMBERS(quoit__heal_result__descriptor, {"epoch", 1}, {"heal_after_ms", 2},
                   {"now_ms", 3}, {"members", 4});
    ASSERT_NUMBERS(quoit__problem__descriptor, {"kind", 1}, {"member", 2}, {"text", 3},
                   {"advice", 4});
}

static void field_numbers_of_buckets_and_moments_never_change(void **state)
{
    ASSERT_NUMBERS(quoit__timed_put_request__descriptor, {"key", 1}, {"level", 2}, {"value", 3},
                   {"ttl_ms", 4}, {"expires_ms", 5}, {"forever", 6});
    ASSERT_NUMBERS(quoit__bucket_scan_request__descriptor, {"bucket", 1}, {"scan", 2});
    ASSERT_NUMBERS(quoit__record__descriptor, {"key", 1}, {"version", 2}, {"value", 3},
                   {"expires_ms", 4}, {"deleted", 5}, {"type", 6});
    ASSERT_NUMBERS(quoit__bucket__descriptor, {"id", 1}, {"name", 2}, {"kind", 3}, {"ttl_ms", 4},
                   {"policy", 5}, {"feed", 6}, {"feed_ms", 7}, {"pause", 8}, {"formers", 9},
                   {"switched", 10}, {"indexes", 11}, {"base_bucket", 12}, {"dropped_hlc", 20},
                   {"trashed", 30}, {"backup_ms", 21}, {"is_redis", 31}, {"is_restoring", 90},
                   {"restore_point_ms", 85});
    ASSERT_NUMBERS(quoit__pause__descriptor, {"epoch", 1}, {"copy", 2}, {"is_reached", 3},
                   {"since_ms", 4}, {"limit_ms", 5});
    ASSERT_NUMBERS(quoit__bucket_request__descriptor, {"order", 1}, {"bucket", 2}, {"layout", 3},
                   {"sets", 4}, {"copy", 5}, {"pause", 6}, {"pause_limit_ms", 7}, {"is_now", 20},
                   {"ids", 8}, {"backup_age_ms", 9}, {"followed", 85}, {"bulk", 86},
                   {"n_records", 87});
    ASSERT_NUMBERS(quoit__bucket_result__descriptor, {"epoch", 1}, {"buckets", 2}, {"warning", 3},
                   {"redis_bucket", 4}, {"trash_ms", 20});
    ASSERT_NUMBERS(quoit__bucket_status__descriptor, {"bucket", 1}, {"n_records", 2},
                   {"n_bytes", 3}, {"live_bytes", 4});
    ASSERT_NUMBERS(quoit__peer__state__descriptor, {"kind", 1}, {"deleted", 2}, {"hlc", 3},
                   {"actor", 4}, {"value", 5}, {"expires_ms", 6}, {"hollow", 7}, {"origin_hlc", 8},
                   {"origin_actor", 9}, {"request_id", 10}, {"intent", 11}, {"type", 12});
    ASSERT_NUMBERS(quoit__peer__scan__descriptor, {"cursor", 1}, {"page_bytes", 2}, {"bucket", 3},
                   {"partition_key", 4}, {"key_prefix", 5}, {"sort_from", 6}, {"sort_to", 7},
                   {"reverse", 8}, {"limit", 9}, {"brief", 10}, {"low", 11}, {"high", 12},
                   {"feed", 13}, {"since", 14}, {"probes", 15}, {"sieve", 16}, {"digest", 17});
    ASSERT_NUMBERS(quoit__select_request__descriptor, {"keys", 1}, {"range", 2});
    ASSERT_NUMBERS(quoit__selection__descriptor, {"key_start", 1}, {"key_end", 2}, {"low", 3},
                   {"high", 4}, {"probes", 5});
    ASSERT_NUMBERS(quoit__peer__scan_reply__descriptor, {"records", 1}, {"cursor", 2}, {"floor", 3},
                   {"floor_expiry_ms", 4}, {"page", 5}, {"n_page", 6}, {"place", 7}, {"sieved", 8},
                   {"confirmed", 9}, {"high", 10});
}

static void field_numbers_of_ranges_never_change(void **state)
{
    ASSERT_NUMBERS(quoit__range_request__descriptor, {"bucket", 1}, {"level", 2},
                   {"partition_key", 3}, {"partition", 4}, {"n_partitions", 5}, {"key_prefix", 6},
                   {"sort_from", 7}, {"sort_to", 8}, {"reverse", 9}, {"gives", 10}, {"limit", 11},
                   {"page_bytes", 12}, {"cursor", 13}, {"after", 14}, {"every_replica", 15});
    ASSERT_NUMBERS(quoit__stamped_delete_request__descriptor, {"key", 1}, {"level", 2},
                   {"stamp", 3});
    ASSERT_NUMBERS(quoit__scan_result__descriptor, {"records", 1}, {"cursor", 2}, {"count", 3},
                   {"unheard", 4}, {"source", 5}, {"folded", 6}, {"tally", 7}, {"position", 8},
                   {"n_stale", 9});
    ASSERT_NUMBERS(quoit__match_request__descriptor, {"keys", 1}, {"range", 2}, {"question", 3});
    ASSERT_NUMBERS(quoit__question__descriptor, {"program", 1}, {"index", 2}, {"entries", 3},
                   {"sought", 4}, {"exact", 5}, {"qualified", 6}, {"low", 7}, {"high", 8},
                   {"reverse", 9});
    ASSERT_NUMBERS(quoit__tally__descriptor, {"n_read", 1}, {"n_not_json", 2}, {"lacking", 3},
                   {"numbers", 4}, {"texts", 5}, {"is_sifted", 6}, {"skipped", 7},
                   {"skipped_types", 8}, {"unsummed", 9}, {"notes", 220});
    ASSERT_NUMBERS(quoit__peer__sieve__descriptor, {"program", 1}, {"index", 2}, {"only", 3},
                   {"key_start", 4}, {"key_end", 5}, {"follows", 6}, {"until", 7}, {"digest", 8},
                   {"settled", 9}, {"exact", 10}, {"qualified", 11}, {"watermark", 12});
    ASSERT_NUMBERS(quoit__peer__sieved__descriptor, {"digest", 1}, {"settled", 2}, {"is_same", 3},
                   {"tally", 4}, {"watermark", 5});
    assert_int_equal(QUOIT__RANGE_GIVES__GIVES_KEYS, 1);
    assert_int_equal(QUOIT__RANGE_GIVES__GIVES_COUNT, 2);
}

static void field_numbers_of_partitions_never_change(void **state)
{
    ASSERT_NUMBERS(quoit__layout__descriptor, {"scheme", 1}, {"at", 2}, {"listed", 3}, {"parts", 4},
                   {"only_listed", 5}, {"replicas", 6}, {"tag", 7}, {"pieces", 8}, {"lead", 9});
    ASSERT_NUMBERS(quoit__piece__descriptor, {"low", 1}, {"closed", 2}, {"tag", 3}, {"replicas", 4},
                   {"is_auto", 5}, {"lead", 6});
    ASSERT_NUMBERS(quoit__keys__descriptor, {"bucket", 1}, {"prefix", 2}, {"start", 3}, {"end", 4},
                   {"partition", 5});
    ASSERT_NUMBERS(quoit__interval__descriptor, {"bucket", 1}, {"low", 2}, {"high", 3},
                   {"partition", 4}, {"band", 5}, {"area", 6}, {"holders", 7}, {"waits", 8},
                   {"name", 9}, {"tag", 10}, {"n_replicas", 11}, {"counted", 12}, {"n_records", 13},
                   {"n_bytes", 14}, {"targets", 15}, {"requests", 16}, {"is_auto", 17},
                   {"obstacle", 18}, {"is_part", 19}, {"has_own_replicas", 20},
                   {"has_shared_replicas", 21}, {"has_live_bytes", 22}, {"live_bytes", 23},
                   {"home", 30}, {"lead", 31});
    ASSERT_NUMBERS(quoit__policy__descriptor, {"is_manual", 1}, {"split_bytes", 2},
                   {"split_rate", 3}, {"every", 4}, {"parts", 5}, {"ahead", 6}, {"keep_ms", 7},
                   {"cold", 8}, {"cold_after_ms", 9}, {"tag", 10}, {"replicas", 11},
                   {"on_demand", 12}, {"lead", 13}, {"archived", 14});
    ASSERT_NUMBERS(quoit__deed__descriptor, {"number", 1}, {"at_ms", 2}, {"verb", 3}, {"bucket", 4},
                   {"what", 5}, {"why", 6});
    ASSERT_NUMBERS(quoit__map_request__descriptor, {"bucket", 1}, {"details", 2});
    ASSERT_NUMBERS(quoit__map_result__descriptor, {"epoch", 1}, {"members", 2}, {"intervals", 3},
                   {"unheard", 4}, {"untidy", 5}, {"standby_tenants", 80});
    ASSERT_NUMBERS(quoit__peer__rate_ask__descriptor, {"limit", 1}, {"measure", 2}, {"owed", 3},
                   {"wants", 4}, {"least", 5});
    ASSERT_NUMBERS(quoit__peer__rates__descriptor, {"asks", 1});
    ASSERT_NUMBERS(quoit__peer__rate_grant__descriptor, {"limit", 1}, {"measure", 2}, {"tokens", 3},
                   {"is_open", 4}, {"debt_ms", 5});
    ASSERT_NUMBERS(quoit__peer__rates_reply__descriptor, {"grants", 1});
    ASSERT_NUMBERS(quoit__peer__reach__descriptor, {"epoch", 1});
    ASSERT_NUMBERS(quoit__peer__reached__descriptor, {"epoch", 1}, {"hlc", 2}, {"high", 3});
    ASSERT_NUMBERS(quoit__peer__sizes__descriptor, {"bucket", 1}, {"parts", 2}, {"is_round", 3},
                   {"named_bucket", 4}, {"low", 5}, {"high", 6}, {"indexes", 7}, {"loads", 8});
    ASSERT_NUMBERS(quoit__peer__served__descriptor, {"partition", 1}, {"fence", 2}, {"has_slot", 3},
                   {"slot", 4}, {"requests", 5}, {"is_weighed", 6}, {"n_bytes", 7}, {"asked", 8},
                   {"key_asked", 9});
    ASSERT_NUMBERS(quoit__peer__size__descriptor, {"partition", 1}, {"fence", 2}, {"n_records", 3},
                   {"n_bytes", 4}, {"requests", 5}, {"bounds", 6}, {"hot_bound", 7},
                   {"obstacle", 8}, {"has_named", 9}, {"n_named_records", 10},
                   {"n_named_bytes", 11}, {"has_live_bytes", 12}, {"live_bytes", 13});
    ASSERT_NUMBERS(quoit__peer__sizes_reply__descriptor, {"sizes", 1}, {"tidy_epoch", 2},
                   {"indexes", 3}, {"served", 4}, {"window_ms", 5}, {"origins", 6});
}

static void field_numbers_of_strong_buckets_never_change(void **state)
{
    ASSERT_NUMBERS(quoit__update_request__descriptor, {"key", 1}, {"level", 2}, {"kind", 3},
                   {"value", 4}, {"amount", 5}, {"condition", 6}, {"if_version", 7},
                   {"if_value", 8}, {"gives_old", 9}, {"ttl_ms", 10}, {"expires_ms", 11},
                   {"forever", 12}, {"keeps_life", 13}, {"at_least", 14}, {"any_type", 15});
    ASSERT_NUMBERS(quoit__typed_update_request__descriptor, {"update", 1}, {"type", 2});
    ASSERT_NUMBERS(quoit__typed_put_request__descriptor, {"key", 1}, {"level", 2}, {"value", 3},
                   {"ttl_ms", 4}, {"expires_ms", 5}, {"forever", 6}, {"type", 7});
    ASSERT_NUMBERS(quoit__get_request__descriptor, {"key", 1}, {"level", 2}, {"any_type", 3});
    ASSERT_NUMBERS(quoit__update_result__descriptor, {"done", 1}, {"existed", 2}, {"version", 3},
                   {"value", 4}, {"expires_ms", 5}, {"ttl_ms", 6}, {"replicas", 7}, {"type", 8},
                   {"hidden", 9});
    ASSERT_NUMBERS(quoit__attempt__descriptor, {"id", 1}, {"mark", 2}, {"doubt_first", 3},
                   {"doubt_last", 4});
    ASSERT_NUMBERS(quoit__strong_load__descriptor, {"n_led", 1}, {"n_terms", 2}, {"n_settled", 3},
                   {"n_conflicts", 4}, {"n_waiting", 5}, {"longest_ms", 6}, {"longest_for", 7},
                   {"longest_node", 8});
    ASSERT_NUMBERS(quoit__peer__promise__descriptor, {"term", 1});
    ASSERT_NUMBERS(quoit__peer__promise_reply__descriptor, {"term", 1}, {"high", 2});
    assert_int_equal(QUOIT__UPDATE_KIND__UPDATE_DELETE, 1);
    assert_int_equal(QUOIT__UPDATE_KIND__UPDATE_ADD, 2);
    assert_int_equal(QUOIT__UPDATE_KIND__UPDATE_EXPIRE, 3);
    assert_int_equal(QUOIT__CONDITION__IF_ABSENT, 1);
    assert_int_equal(QUOIT__CONDITION__IF_PRESENT, 2);
    assert_int_equal(QUOIT__CONDITION__IF_VERSION, 3);
    assert_int_equal(QUOIT__CONDITION__IF_VALUE, 4);
    assert_int_equal(QUOIT__EXISTED__EXISTED_NO, 1);
    assert_int_equal(QUOIT__EXISTED__EXISTED_YES, 2);
    assert_int_equal(QUOIT__STRONG_WAIT__WAIT_LEADER, 1);
    assert_int_equal(QUOIT__STRONG_WAIT__WAIT_TERM, 2);
    assert_int_equal(QUOIT__STRONG_WAIT__WAIT_KEY, 3);
    assert_int_equal(QUOIT__STRONG_WAIT__WAIT_REPLICAS, 4);
}

static void field_numbers_of_transactions_never_change(void **state)
{
    ASSERT_NUMBERS(quoit__txn_item__descriptor, {"key", 1}, {"kind", 3}, {"value", 4},
                   {"amount", 5}, {"condition", 6}, {"if_version", 7}, {"if_value", 8},
                   {"gives_old", 9}, {"ttl_ms", 10}, {"expires_ms", 11}, {"forever", 12},
                   {"keeps_life", 13}, {"at_least", 14}, {"any_type", 15}, {"type", 16});
    ASSERT_NUMBERS(quoit__txn_request__descriptor, {"id", 1}, {"items", 2}, {"reservation", 3},
                   {"reserve_ms", 4}, {"home", 5}, {"checks_home", 6}, {"stores_results", 7});
    ASSERT_NUMBERS(quoit__barrier_request__descriptor, {"step", 1}, {"id", 2}, {"node", 3},
                   {"worker", 4}, {"position", 5}, {"buckets", 6}, {"nodes", 7});
    ASSERT_NUMBERS(quoit__barrier_result__descriptor, {"n_workers", 1}, {"keys", 2},
                   {"position", 3}, {"end", 4});
    ASSERT_NUMBERS(quoit__txn_result__descriptor, {"outcome", 1}, {"results", 2}, {"refused", 3});
    assert_int_equal(QUOIT__UPDATE_KIND__UPDATE_GET, 4);
    assert_int_equal(QUOIT__UPDATE_KIND__UPDATE_CHECK, 6);
    assert_int_equal(QUOIT__CONDITION__IF_AT_LEAST, 6);
    assert_int_equal(QUOIT__UPDATE_KIND__UPDATE_PATCH, 16);
    assert_int_equal(QUOIT__CONDITION__IF_MATCHES, 8);
    assert_int_equal(QUOIT__TXN_OUTCOME__TXN_DONE, 1);
    assert_int_equal(QUOIT__TXN_OUTCOME__TXN_REFUSED, 2);
    assert_int_equal(QUOIT__TXN_OUTCOME__TXN_DONE_BEFORE, 3);
    assert_int_equal(QUOIT__TXN_OUTCOME__TXN_NOT_DONE, 4);
    assert_int_equal(QUOIT__TXN_OUTCOME__TXN_RESERVED, 5);
    assert_int_equal(QUOIT__STRONG_WAIT__WAIT_TRANSACTION, 5);
}

static void field_numbers_of_users_never_change(void **state)
{
    ASSERT_NUMBERS(quoit__grant__descriptor, {"rights", 1}, {"bucket", 2}, {"prefix", 3});
    ASSERT_NUMBERS(quoit__role__descriptor, {"name", 1}, {"grants", 2});
    ASSERT_NUMBERS(quoit__password__descriptor, {"cost", 1}, {"salt", 2}, {"hash", 3});
    ASSERT_NUMBERS(quoit__user__descriptor, {"name", 1}, {"roles", 2}, {"password", 3},
                   {"connections", 4});
    ASSERT_NUMBERS(quoit__revoked_key__descriptor, {"key", 1}, {"name", 2}, {"expires_ms", 3});
    ASSERT_NUMBERS(quoit__join_token__descriptor, {"lock", 1}, {"name", 2}, {"expires_ms", 3},
                   {"parcel", 4}, {"used_by", 5});
    ASSERT_NUMBERS(quoit__access__descriptor, {"cursor_key", 1}, {"users", 2}, {"roles", 3},
                   {"revoked", 4}, {"tokens", 5}, {"n_changes", 6}, {"change_ids", 7},
                   {"is_excerpt", 8}, {"dropped", 90}, {"forgotten_ms", 91});
    ASSERT_NUMBERS(quoit__dropped_name__descriptor, {"name", 1}, {"is_role", 2}, {"at_ms", 3});
    ASSERT_NUMBERS(quoit__access_request__descriptor, {"order", 1}, {"user", 2}, {"role", 3},
                   {"revoked", 4}, {"token", 5});
    ASSERT_NUMBERS(quoit__access_result__descriptor, {"epoch", 1}, {"list", 2}, {"hashes", 3});
    ASSERT_NUMBERS(quoit__login_request__descriptor, {"user", 1}, {"password", 2},
                   {"forwarded_for", 3});
    ASSERT_NUMBERS(quoit__login_result__descriptor, {"by", 1}, {"user", 2}, {"roles", 3});
    ASSERT_NUMBERS(quoit__join_request__descriptor, {"proof", 1}, {"by", 2});
    ASSERT_NUMBERS(quoit__join_result__descriptor, {"parcel", 1});
}

static void numbers_of_feeds_never_change(void **state)
{
    ASSERT_NUMBERS(quoit__since__descriptor, {"feed", 1}, {"epoch", 2}, {"time", 3}, {"lists", 4},
                   {"deletes", 5}, {"area", 6}, {"probes", 7}, {"node", 8}, {"replica", 9},
                   {"timeline", 10}, {"history", 80});
    ASSERT_NUMBERS(quoit__feed_history__descriptor, {"id", 1}, {"positions", 2});
    ASSERT_NUMBERS(quoit__timeline__descriptor, {"id", 1}, {"watermark", 2});
    ASSERT_NUMBERS(quoit__advance__descriptor, {"span", 1}, {"timeline", 2});
    ASSERT_NUMBERS(quoit__catch_up_request__descriptor, {"keys", 1}, {"range", 2}, {"since", 3});
    ASSERT_NUMBERS(quoit__source__descriptor, {"partition", 1}, {"area", 2}, {"low", 3},
                   {"high", 4}, {"node", 5}, {"journal", 6}, {"position", 7}, {"tenure", 8},
                   {"settled", 9}, {"kept", 10}, {"timeline", 11}, {"from_watermark", 12},
                   {"history", 80});
    ASSERT_NUMBERS(quoit__changes_request__descriptor, {"bucket", 1}, {"feed", 2}, {"node", 3},
                   {"journal", 4}, {"wait_ms", 5}, {"partition_key", 6}, {"key_prefix", 7},
                   {"sort_from", 8}, {"sort_to", 9}, {"key_start", 10}, {"key_end", 11},
                   {"keys_only", 12}, {"position", 13}, {"partitions", 14}, {"ahead", 15},
                   {"bounds", 16}, {"history", 80});
    ASSERT_NUMBERS(quoit__changes_result__descriptor, {"records", 1}, {"position", 2}, {"lost", 3},
                   {"risen", 4}, {"settled", 5}, {"at_end", 6}, {"advances", 7}, {"history", 80});
    ASSERT_NUMBERS(quoit__peer__place__descriptor, {"journal", 1}, {"position", 2}, {"tenure", 3},
                   {"settled", 4}, {"kept", 5}, {"timeline", 6});
    ASSERT_NUMBERS(quoit__peer__journal__descriptor, {"changes", 1}, {"only", 2});
    ASSERT_NUMBERS(quoit__peer__noted__descriptor, {"at", 1}, {"span", 2}, {"key", 3},
                   {"incarnation", 4}, {"settled", 5}, {"timeline", 6}, {"is_provisional", 7});
    ASSERT_NUMBERS(quoit__peer__journal_reply__descriptor, {"noted", 1}, {"position", 2},
                   {"lost", 3}, {"at_end", 4});
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_message_is_recursive),
        cmocka_unit_test(a_planted_recursion_is_found),
        cmocka_unit_test(repeated_fields_are_the_known_ones),
        cmocka_unit_test(field_numbers_never_change),
        cmocka_unit_test(numbers_of_feeds_never_change),
        cmocka_unit_test(field_numbers_of_buckets_and_moments_never_change),
        cmocka_unit_test(field_numbers_of_ranges_never_change),
        cmocka_unit_test(field_numbers_of_partitions_never_change),
        cmocka_unit_test(field_numbers_of_strong_buckets_never_change),
        cmocka_unit_test(field_numbers_of_transactions_never_change),
        cmocka_unit_test(field_numbers_of_users_never_change),
    };
    return cmocka_run_group_tests_name("descriptor", tests, NULL, NULL);
}
