/* wire_sample_strong: the samples of wire_sample.h that belong to strong buckets. */
#include "tests/unit/proto/wire_sample.h"

#define SLICE(text) ((struct slice){(const uint8_t *)(text), sizeof(text) - 1})
#define KEY ((struct key){7, SLICE("k\0ey"), SLICE("sort")})
#define N_ITEMS 6u
#define N_RESULTS 3u

static const struct wire_attempt attempt = {0x0102030405060708u, 900, 700, 800};

/* A transaction, the question for its outcome, and the condition that came with them. */
static void sample_txn_requests(struct wire_request *out)
{
    static struct wire_txn_item items[N_ITEMS];

    for (uint32_t i = 0; i < N_ITEMS; i++)
        items[i].key = (struct key){7 + i, SLICE("k\0ey"), SLICE("sort")};
    items[0].value = SLICE("new\0value");
    items[0].update = (struct wire_update){
        .condition = IF_VALUE, .if_value = SLICE("old"), .gives_old = true, .life.ttl_ms = 5};
    items[1].update = (struct wire_update){.kind = UPDATE_DELETE};
    items[2].update = (struct wire_update){.kind = UPDATE_ADD,
                                           .condition = IF_AT_LEAST,
                                           .amount = -30,
                                           .at_least = 31,
                                           .keeps_life = true,
                                           .life.expires_ms = LIMIT_EXPIRES_MS};
    items[3].update = (struct wire_update){.kind = UPDATE_EXPIRE, .life.forever = true};
    items[4].update = (struct wire_update){.kind = UPDATE_GET};
    items[5].update = (struct wire_update){
        .kind = UPDATE_CHECK, .condition = IF_VERSION, .if_version = {UINT64_MAX, 5}};
    out[0].op = out[1].op = OP_TXN;
    out[0].key = out[1].key = (struct key){0};
    out[0].u.txn = (struct wire_txn_request){{{1, [15] = 2}}, items, N_ITEMS, UINT64_MAX, 50};
    out[1].u.txn = (struct wire_txn_request){.id = {{3}}};
    out[2].u.update = (struct wire_update){.condition = IF_AT_LEAST, .at_least = INT64_MIN};
}

void sample_strong_requests(struct wire_request out[SAMPLE_STRONG_REQUESTS])
{
    for (size_t i = 0; i < SAMPLE_STRONG_REQUESTS; i++) {
        out[i].op = OP_UPDATE;
        out[i].key = KEY;
        out[i].attempt = attempt;
    }
    out[0].level = LEVEL_ALL;
    out[0].value = SLICE("new\0value");
    out[0].u.update = (struct wire_update){.kind = UPDATE_PUT,
                                           .condition = IF_VALUE,
                                           .if_value = SLICE("old"),
                                           .gives_old = true,
                                           .life.ttl_ms = LIMIT_TTL_MS};
    out[1].u.update = (struct wire_update){
        .kind = UPDATE_DELETE, .condition = IF_VERSION, .if_version = {UINT64_MAX, 5}};
    out[2].u.update = (struct wire_update){.kind = UPDATE_ADD,
                                           .amount = INT64_MIN,
                                           .keeps_life = true,
                                           .life.expires_ms = LIMIT_EXPIRES_MS};
    out[3].u.update =
        (struct wire_update){.kind = UPDATE_EXPIRE, .condition = IF_PRESENT, .life.forever = true};
    out[3].attempt = (struct wire_attempt){0};
    out[4].op = OP_PUT;
    out[4].value = SLICE("plain");
    out[5].op = OP_DELETE;
    out[5].attempt = (struct wire_attempt){.id = 1, .mark = UINT64_MAX};
    sample_txn_requests(&out[6]);
}

static struct wire_update_result result_of(bool done)
{
    return (struct wire_update_result){.done = done,
                                       .existed = !done,
                                       .replicas = 2,
                                       .version = {31, 32},
                                       .value = SLICE("-9\0"),
                                       .expires_ms = 1ull << 41,
                                       .ttl_ms = 600000};
}

/* Each outcome, and an error about one item. */
static void sample_txn_responses(struct wire_response *out)
{
    static struct wire_update_result results[N_RESULTS];

    results[0] = result_of(true);
    results[2] = (struct wire_update_result){.existed = true, .version = {33, 34}};
    for (size_t i = 0; i < 4; i++)
        out[i].type = RESULT_TXN;
    out[0].u.txn = (struct wire_txn_result){TXN_DONE, results, N_RESULTS, 0};
    out[1].u.txn = (struct wire_txn_result){TXN_REFUSED, &results[2], 1, LIMIT_TXN_ITEMS - 1};
    out[2].u.txn = (struct wire_txn_result){.outcome = TXN_DONE_BEFORE};
    out[3].u.txn = (struct wire_txn_result){.outcome = TXN_NOT_DONE};
    out[4].error =
        (struct wire_error){.code = ERR_NOT_NUMBER, .text = SLICE("no number"), .item = 100};
}

void sample_strong_responses(struct wire_response out[SAMPLE_STRONG_RESPONSES])
{
    out[0].type = out[1].type = out[2].type = RESULT_UPDATE;
    out[0].u.update = result_of(true);
    out[1].u.update = result_of(false);
    out[2].u.update =
        (struct wire_update_result){0}; /* the condition wanted a key; there is none */
    out[3].type = RESULT_WRITE;
    out[3].u.write = (struct wire_write_result){.version = {13, 14}, .existed = EXISTED_YES};
    sample_txn_responses(&out[4]);
}

/* A value with a moment, a tombstone, and a record of another kind of bucket. */
static const struct wire_record *records(void)
{
    static struct wire_record list[3];

    list[0] = (struct wire_record){KEY,
                                   {.kind = STATE_STRONG,
                                    .version = {50, 60},
                                    .origin = {40, 45},
                                    .request_id = UINT64_MAX,
                                    .expires_ms = 77,
                                    .value = SLICE("value")}};
    list[1] = (struct wire_record){
        {7, SLICE("l"), {0}},
        {.kind = STATE_STRONG, .deleted = true, .version = {50, 50}, .origin = {50, 50}}};
    list[2] = (struct wire_record){{8, SLICE("l"), {0}},
                                   {.kind = STATE_LWW, .version = {9, 1}, .value = SLICE("v")}};
    return list;
}

static void sample_states(struct wire_peer *out)
{
    for (size_t i = 0; i < 2; i++) {
        out[i].type = PEER_PUT;
        out[i].u.put.key = records()[i].key;
        out[i].u.put.state = records()[i].state;
        out[i].u.put.first_hand = i == 0;
        out[2 + i].type = PEER_GET_REPLY;
        out[2 + i].u.get_reply.found = i == 0 ? FOUND_STATE : FOUND_BRIEF;
        out[2 + i].u.get_reply.state = records()[0].state;
        out[2 + i].u.get_reply.floor.hlc = 30;
        out[4 + i].type = PEER_SCAN_REPLY;
        out[4 + i].u.scan_reply.records = records();
        out[4 + i].u.scan_reply.n_records = 3;
        out[4 + i].u.scan_reply.is_range = i == 0;
    }
    out[3].u.get_reply.state.value = (struct slice){0};
    out[6].type = PEER_PULL_REPLY;
    out[6].u.pull_reply.records = records();
    out[6].u.pull_reply.n_records = 3;
}

static void sample_terms(struct wire_peer *out)
{
    for (size_t i = 0; i < 7; i++)
        out[i].term = UINT64_MAX - i;
    out[0].type = PEER_GET;
    out[0].u.get.key = KEY;
    out[0].u.get.brief = true;
    out[1].type = out[2].type = PEER_GET_REPLY;
    out[1].u.get_reply.floor = (struct purge_floor){0x420000u, 0x41u};
    out[3].type = PEER_PUT_REPLY;
    out[4].type = PEER_PROMISE;
    out[5].type = out[6].type = PEER_PROMISE_REPLY;
    out[5].u.promise_reply_high = 1ull << 60;
    out[2].error = out[3].error = out[6].error = ERR_TERM;
    out[7].type = PEER_COMPARE_REPLY;
    out[7].u.compare_reply.promise = (struct promise){.term = 5ull << 56, .high = 6ull << 56};
}

static void sample_leads(struct wire_peer *out)
{
    out[0].type = out[1].type = out[2].type = PEER_LEAD;
    out[0].u.lead = (struct wire_lead){.key = KEY,
                                       .value = SLICE("value"),
                                       .update = {.kind = UPDATE_ADD,
                                                  .condition = IF_VALUE,
                                                  .gives_old = true,
                                                  .amount = -2,
                                                  .if_version = {3, 4},
                                                  .if_value = SLICE("old"),
                                                  .life = {5, 6, false}},
                                       .attempt = attempt,
                                       .until = 8,
                                       .level = LEVEL_ALL};
    out[1].u.lead =
        (struct wire_lead){.key = KEY, .update = {.kind = UPDATE_SETTLE, .keeps_life = true}};
    out[2].u.lead =
        (struct wire_lead){.key = KEY, .update = {.condition = IF_NOT_AFTER, .life.forever = true}};
    for (size_t i = 3; i < 8; i++)
        out[i].type = PEER_LEAD_REPLY;
    out[3].u.lead_reply.result = result_of(true);
    out[4].u.lead_reply.result = result_of(false);
    out[5].u.lead_reply.error =
        (struct wire_error){ERR_UNKNOWN_OUTCOME, SLICE("n2 is silent"), true, 11, 12};
    out[6].u.lead_reply.error.code = ERR_OVERFLOW;
    out[7].error = ERR_NOT_OWNER;
}

static void sample_steps(struct wire_peer *out)
{
    out[0].type = out[1].type = PEER_LEAD;
    out[0].u.lead = (struct wire_lead){.key = KEY,
                                       .value = SLICE("items"),
                                       .update = {.kind = UPDATE_TAKE, .waits = true},
                                       .attempt = attempt};
    out[1].u.lead = (struct wire_lead){
        .key = KEY, .update = {.kind = UPDATE_ADD, .condition = IF_AT_LEAST, .at_least = -3}};
    out[2].type = out[3].type = PEER_LEAD_REPLY;
    out[2].u.lead_reply.result = out[3].u.lead_reply.result = result_of(true);
    out[2].u.lead_reply.result.intent = (struct version){41, 42};
    out[3].u.lead_reply.result.time_ms = 43;
}

void sample_strong_peers(struct wire_peer out[SAMPLE_STRONG_PEERS])
{
    sample_states(&out[0]);
    sample_terms(&out[7]);
    sample_leads(&out[15]);
    sample_steps(&out[23]);
}
