/* Strong buckets on the wire: what is refused, what clients see of versions, what an older node
 * sees, and the examples of proto/README.md. Round trips of the samples are in test_wire.c.
 *
 * What the helpers return lives until the next call of one.
 */
#include "proto/wire/wire_copy.h"
#include "tests/unit/readme.h"

#define BYTES(text) slice_of(text, sizeof(text) - 1)
#define KEY ((struct key){2, BYTES("k"), {0}})

/* Offsets in a message of fixed layout. */
#define AT_FORM 1u
#define AT_FLAGS 2u
#define AT_BODY 56u

static const uint8_t zeros[LIMIT_LEAD_REPLY_BYTES + 1];
static struct buf out;
static struct arena arena;
static struct wire_request request;
static struct wire_response response;
static struct wire_peer peer;

static int set_up(void **state)
{
    arena_init(&arena, 0);
    return 0;
}

static int tear_down(void **state)
{
    arena_deinit(&arena);
    buf_deinit(&out);
    return 0;
}

static struct buf *fresh(void)
{
    out.len = 0;
    return &out;
}

static uint8_t *bytes(void)
{
    return out.data + LIMIT_FRAME_HEADER_BYTES;
}

static struct slice body(void)
{
    return slice_of(bytes(), out.len - LIMIT_FRAME_HEADER_BYTES);
}

/* The arena, with the budget that a node gives to the packed message. */
static struct arena *room(void)
{
    arena_reset(&arena, WIRE_ARENA_BUDGET(body().len));
    return &arena;
}

static int read_peer(void)
{
    return wire_peer_unpack(body(), room(), &peer);
}

/* These three pack a message, and unpack it into the variable of its kind. */
static int send_request(struct wire_request msg)
{
    assert_int_equal(wire_request_pack(&msg, fresh()), 0);
    return wire_request_unpack(body(), room(), &request);
}

static int send_response(struct wire_response msg)
{
    assert_int_equal(wire_response_pack(&msg, fresh()), 0);
    return wire_response_unpack(body(), room(), &response);
}

static int send_peer(struct wire_peer msg)
{
    assert_int_equal(wire_peer_pack(&msg, fresh()), 0);
    return read_peer();
}

static int send_with_value(struct slice value, struct wire_update update)
{
    return send_request((struct wire_request){
        .id = 9, .op = OP_UPDATE, .key = KEY, .value = value, .u.update = update});
}

#define send_update(...) send_with_value(BYTES(""), (struct wire_update){__VA_ARGS__})

static void assert_wrong(int r, const char *words)
{
    assert_int_equal(r, -ERR_BAD_REQUEST);
    assert_int_equal(request.id, 9);
    assert_non_null(strstr(request.wrong, words));
}

/* ---- requests ------------------------------------------------------------------------------ */

static void a_field_goes_only_with_its_kinds(void **state)
{
    for (unsigned kind = UPDATE_PUT; kind <= UPDATE_EXPIRE; kind++) {
        struct wire_update plain = {.kind = (uint8_t)kind, .life.forever = kind == UPDATE_EXPIRE};
        struct {
            const char *name;
            bool fits;
            struct slice value;
            struct wire_update update;
        } fields[] = {{"value", kind == UPDATE_PUT, BYTES("v"), plain},
                      {"amount", kind == UPDATE_ADD, {0}, plain},
                      {"gives_old", kind == UPDATE_PUT || kind == UPDATE_DELETE, {0}, plain},
                      {"keeps_life", kind == UPDATE_PUT || kind == UPDATE_ADD, {0}, plain}};

        fields[1].update.amount = -1;
        fields[2].update.gives_old = true;
        fields[3].update.keeps_life = true;
        assert_int_equal(send_with_value(BYTES(""), plain), 0);
        for (size_t i = 0; i < ARRAY_LEN(fields); i++) {
            int r = send_with_value(fields[i].value, fields[i].update);

            if (fields[i].fits)
                assert_int_equal(r, 0);
            else
                assert_wrong(r, fields[i].name);
        }
    }
}

/* Ignored, it would let the write through that it was meant to stop. */
static void what_is_compared_needs_its_condition(void **state)
{
    assert_wrong(send_update(.if_version.hlc = 1), "if_version");
    assert_wrong(send_update(.condition = IF_VALUE, .if_version.actor = 1), "if_version");
    assert_wrong(send_update(.if_value = BYTES("v")), "if_value");
    assert_wrong(send_update(.condition = IF_VERSION, .if_value = BYTES("v")), "if_value");
    assert_wrong(send_update(.at_least = 1), "at_least");
    assert_wrong(send_update(.condition = IF_PRESENT, .at_least = -1), "at_least");
    assert_int_equal(send_update(.condition = IF_AT_LEAST), 0); /* at least 0 */
    assert_int_equal(send_update(.condition = IF_VALUE), 0);    /* the empty value */
}

static void an_update_has_one_life_at_most(void **state)
{
    assert_wrong(send_update(.life = {1, 1, false}), "at most one");
    assert_wrong(send_update(.life = {1, 0, true}), "at most one");
    assert_wrong(send_update(.life = {0, 1, true}), "at most one");
    assert_wrong(send_update(.kind = UPDATE_DELETE, .life.ttl_ms = 1), "UPDATE_DELETE");
    assert_wrong(send_update(.kind = UPDATE_EXPIRE), "UPDATE_EXPIRE");
    assert_wrong(send_update(.life.ttl_ms = LIMIT_TTL_MS + 1), "100 years");
    assert_wrong(send_update(.life.expires_ms = LIMIT_EXPIRES_MS + 1), "2^48");
    assert_wrong(send_update(.kind = UPDATE_PATCH, .amount = 1), "amount");
    assert_wrong(send_update(.kind = UPDATE_PATCH, .gives_old = true), "gives_old");
}

static void kinds_and_conditions_of_nodes_are_unsupported_from_clients(void **state)
{
    assert_int_equal(send_update(.kind = UPDATE_GET), -ERR_UNSUPPORTED);
    for (unsigned kind = UPDATE_SETTLE; kind <= UPDATE_CLOSE; kind++)
        assert_int_equal(send_update(.kind = (uint8_t)kind), -ERR_UNSUPPORTED);
    assert_int_equal(send_update(.condition = IF_NOT_AFTER), -ERR_UNSUPPORTED);
    assert_int_equal(send_update(.condition = IF_UNCHANGED), -ERR_UNSUPPORTED);
    assert_int_equal(request.id, 9);
}

static void an_update_has_a_key_and_a_level(void **state)
{
    assert_int_equal(send_request((struct wire_request){.op = OP_UPDATE}), -ERR_KEY_EMPTY);
    assert_wrong(
        send_request((struct wire_request){
            .id = 9, .op = OP_UPDATE, .key = KEY, .level = (enum wire_level)(LEVEL_ALL + 1)}),
        "level");
}

static void both_values_together_have_the_limit_of_one(void **state)
{
    struct wire_update update = {.condition = IF_VALUE, .if_value = slice_of(zeros, 100)};
    struct wire_peer lead = {.type = PEER_LEAD, .u.lead = {.key = KEY, .update = update}};

    lead.u.lead.value = slice_of(zeros, LIMIT_VALUE_BYTES - 100);
    assert_int_equal(send_with_value(lead.u.lead.value, update), 0);
    assert_int_equal(send_peer(lead), 0);
    lead.u.lead.value.len++;
    assert_int_equal(send_with_value(lead.u.lead.value, update), -ERR_VALUE_TOO_LARGE);
    assert_int_equal(wire_request_value_bytes(&request), LIMIT_VALUE_BYTES + 1);
    assert_int_equal(send_peer(lead), -ERR_BAD_REQUEST);
}

static int send_attempt(enum wire_op op, struct wire_attempt attempt)
{
    return send_request((struct wire_request){.id = 9, .op = op, .key = KEY, .attempt = attempt});
}

static void an_attempt_has_an_id_a_mark_and_doubts_in_order(void **state)
{
    static const enum wire_op writes[] = {OP_PUT, OP_DELETE, OP_UPDATE};

    for (size_t i = 0; i < ARRAY_LEN(writes); i++) {
        assert_wrong(send_attempt(writes[i], (struct wire_attempt){0, 1, 0, 0}), "id is 0");
        assert_wrong(send_attempt(writes[i], (struct wire_attempt){1, 0, 0, 0}), "mark is 0");
        assert_wrong(send_attempt(writes[i], (struct wire_attempt){1, 1, 5, 0}), "both");
        assert_wrong(send_attempt(writes[i], (struct wire_attempt){1, 1, 0, 5}), "both");
        assert_wrong(send_attempt(writes[i], (struct wire_attempt){1, 1, 6, 5}), "above");
        assert_int_equal(send_attempt(writes[i], (struct wire_attempt){1, 1, 5, 5}), 0);
        assert_int_equal(request.attempt.doubt_last, 5);
    }
}

static void the_attempt_of_a_read_is_ignored(void **state)
{
    assert_int_equal(send_attempt(OP_GET, (struct wire_attempt){1, 0, 6, 5}), 0);
    assert_int_equal(request.attempt.id, 0);
}

/* ---- transactions -------------------------------------------------------------------------- */

static struct wire_request txn_of(const struct wire_txn_item *items, size_t n)
{
    return (struct wire_request){
        .id = 9, .op = OP_TXN, .attempt = {.id = 1, .mark = 1}, .u.txn = {{{1}}, items, n}};
}

/* Sends it as the second of three items. */
static int send_second(struct wire_txn_item item)
{
    const struct wire_txn_item items[] = {{KEY}, item, {KEY}};
    int r = send_request(txn_of(items, ARRAY_LEN(items)));

    assert_int_equal(request.u.txn.n_items, r == 0 ? 3 : 2);
    return r;
}

#define send_item(...) send_second((struct wire_txn_item){KEY, .update = {__VA_ARGS__}})

static void an_item_has_the_rules_of_an_update_and_ends_the_list_if_it_is_wrong(void **state)
{
    assert_wrong(send_item(.amount = 1), "amount");
    assert_wrong(send_item(.at_least = 1), "at_least");
    assert_wrong(send_item(.life.ttl_ms = LIMIT_TTL_MS + 1), "100 years");
    assert_int_equal(send_second((struct wire_txn_item){0}), -ERR_KEY_EMPTY);
    assert_int_equal(send_second((struct wire_txn_item){{2, slice_of(zeros, LIMIT_KEY_BYTES + 1)}}),
                     -ERR_KEY_TOO_LARGE);
    assert_int_equal(send_second((struct wire_txn_item){KEY, slice_of(zeros, sizeof(zeros))}),
                     -ERR_VALUE_TOO_LARGE);
}

static void a_get_or_check_has_only_a_key_and_a_condition(void **state)
{
    static const uint8_t kinds[] = {UPDATE_GET, UPDATE_CHECK};

    for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
        struct wire_update plain = {.kind = kinds[i], .condition = IF_PRESENT};

        assert_int_equal(send_second((struct wire_txn_item){KEY, {0}, plain}), 0);
        assert_wrong(send_second((struct wire_txn_item){KEY, BYTES("v"), plain}), "value");
        assert_wrong(send_item(kinds[i], IF_PRESENT, .gives_old = true), "gives_old");
        assert_wrong(send_item(kinds[i], IF_PRESENT, .life.forever = true), "forever");
    }
    assert_int_equal(send_item(.kind = UPDATE_GET), 0);
    assert_wrong(send_item(.kind = UPDATE_CHECK), "needs a condition");
}

static void no_item_is_a_step_or_has_a_condition_of_nodes(void **state)
{
    for (unsigned kind = UPDATE_COMMANDS; kind <= UPDATE_CLOSE; kind++)
        assert_int_equal(send_item(.kind = (uint8_t)kind), -ERR_UNSUPPORTED);
    assert_int_equal(send_item(.kind = UPDATE_PATCH + 1), -ERR_UNSUPPORTED);
    assert_int_equal(send_item(.condition = IF_MATCHES + 1), -ERR_UNSUPPORTED);
    assert_int_equal(send_item(.kind = UPDATE_SETTLE), -ERR_UNSUPPORTED);
    assert_int_equal(send_item(.kind = UPDATE_COMMANDS), -ERR_UNSUPPORTED);
    assert_int_equal(send_update(.kind = UPDATE_COMMANDS), -ERR_UNSUPPORTED);
    assert_int_equal(send_update(.condition = IF_UNCHANGED), -ERR_UNSUPPORTED);
    assert_int_equal(send_item(.condition = IF_NOT_AFTER), -ERR_UNSUPPORTED);
    assert_int_equal(send_item(.condition = IF_AT_LEAST + 1), -ERR_UNSUPPORTED);
}

static void assert_wrong_without_item(struct wire_request req, const char *words)
{
    assert_wrong(send_request(req), words);
    assert_int_equal(request.u.txn.n_items, 0);
}

static void a_transaction_has_an_id_an_attempt_and_100_items_at_most(void **state)
{
    static struct wire_txn_item items[LIMIT_TXN_ITEMS + 1];
    struct wire_request req = txn_of(items, LIMIT_TXN_ITEMS);

    for (size_t i = 0; i < ARRAY_LEN(items); i++)
        items[i].key = KEY;
    assert_int_equal(send_request(req), 0);
    assert_wrong_without_item(txn_of(items, ARRAY_LEN(items)), "at most 1,000 items: split it");
    req.attempt.mark = 0;
    assert_wrong_without_item(req, "mark is 0");
    req.attempt.id = 0;
    assert_wrong_without_item(req, "needs an attempt");
    req.u.txn.id = (struct wire_id){0};
    assert_wrong_without_item(req, "the transaction's id is 0");
}

static void a_copy_of_a_transaction_has_its_own_items_and_bytes(void **state)
{
    char text[] = "kvos";
    struct wire_txn_item item = {{2, slice_of(text, 1), slice_of(text + 3, 1)},
                                 slice_of(text + 1, 1),
                                 {.if_value = slice_of(text + 2, 1)}};
    struct wire_request req = txn_of(&item, 1);
    uint64_t block[sizeof(item) / sizeof(uint64_t) + 1];
    struct deep_copy measure = {0};

    wire_request_copy(&measure, &req);
    assert_int_equal(measure.len, sizeof(item) + 4);
    wire_request_copy(&(struct deep_copy){.at = (uint8_t *)block}, &req);
    memset(text, 0, sizeof(text));
    memset(&item, 0, sizeof(item));
    item = req.u.txn.items[0];
    assert_true(slice_equal(item.key.partition, BYTES("k")) &&
                slice_equal(item.key.sort, BYTES("s")));
    assert_true(slice_equal(item.value, BYTES("v")) &&
                slice_equal(item.update.if_value, BYTES("o")));
}

static int send_result(struct wire_txn_result result)
{
    return send_response((struct wire_response){.type = RESULT_TXN, .u.txn = result});
}

static void the_result_of_a_transaction_has_a_known_outcome_and_bounds(void **state)
{
    static const struct wire_update_result results[LIMIT_TXN_ITEMS + 1];
    static const struct wire_txn_result wrong[] = {{TXN_NONE},
                                                   {(enum wire_txn_outcome)(TXN_RESERVED + 1)},
                                                   {TXN_DONE, results, LIMIT_TXN_ITEMS + 1},
                                                   {TXN_REFUSED, results, 1, LIMIT_TXN_ITEMS}};

    assert_int_equal(send_result((struct wire_txn_result){TXN_DONE, results, LIMIT_TXN_ITEMS}), 0);
    for (size_t i = 0; i < ARRAY_LEN(wrong); i++)
        assert_int_equal(send_result(wrong[i]), -ERR_BAD_REQUEST);
}

/* ---- answers ------------------------------------------------------------------------------- */

static const struct state restamped = {
    .kind = STATE_STRONG, .version = {50, 60}, .origin = {40, 45}, .request_id = 7};

static void a_page_shows_the_version_that_the_write_got_first(void **state)
{
    const struct wire_record record = {KEY, restamped};

    assert_int_equal(
        send_response((struct wire_response){.type = RESULT_SCAN, .u.scan = {&record, 1}}), 0);
    assert_int_equal(response.u.scan.records[0].state.version.hlc, 45);
    assert_int_equal(response.u.scan.records[0].state.version.actor, 40);
}

static void a_later_word_for_existed_reads_as_not_known(void **state)
{
    struct wire_response res = {.type = RESULT_WRITE};

    res.u.write.existed = (enum wire_existed)(EXISTED_YES + 1);
    assert_int_equal(send_response(res), 0);
    assert_int_equal(response.u.write.existed, EXISTED_NOT_KNOWN);
}

static void a_result_holds_one_value_at_most(void **state)
{
    for (size_t more = 0; more < 2; more++) {
        struct wire_update_result result = {.value = slice_of(zeros, LIMIT_VALUE_BYTES + more)};
        int expect = more ? -ERR_BAD_REQUEST : 0;

        assert_int_equal(
            send_response((struct wire_response){.type = RESULT_UPDATE, .u.update = result}),
            expect);
        result.value.len = LIMIT_LEAD_REPLY_BYTES + more;
        assert_int_equal(
            send_peer((struct wire_peer){.type = PEER_LEAD_REPLY, .u.lead_reply.result = result}),
            expect);
    }
}

/* ---- between nodes ------------------------------------------------------------------------- */

/* The state of the message that was read last. */
static const struct state *state_read(void)
{
    if (peer.type == PEER_PUT)
        return &peer.u.put.state;
    if (peer.type == PEER_GET_REPLY)
        return &peer.u.get_reply.state;
    return peer.type == PEER_SCAN_REPLY ? &peer.u.scan_reply.records[0].state
                                        : &peer.u.pull_reply.records[0].state;
}

/* Sends the state in each message that can carry one. */
static void assert_state_reads(struct state state, int expect)
{
    const struct wire_record record = {KEY, state};
    const struct wire_peer carriers[] = {
        {.type = PEER_PUT, .u.put = {.key = KEY, .state = state}},
        {.type = PEER_GET_REPLY, .u.get_reply = {.found = FOUND_STATE, .state = state}},
        {.type = PEER_GET_REPLY, .u.get_reply = {.found = FOUND_BRIEF, .state = state}},
        {.type = PEER_SCAN_REPLY, .u.scan_reply = {.records = &record, .n_records = 1}},
        {.type = PEER_SCAN_REPLY,
         .u.scan_reply = {.records = &record, .n_records = 1, .is_range = true}},
        {.type = PEER_PULL_REPLY, .u.pull_reply = {.records = &record, .n_records = 1}}};

    for (size_t i = 0; i < ARRAY_LEN(carriers); i++) {
        assert_int_equal(send_peer(carriers[i]), expect);
        assert_true(expect || state_read()->intent == state.intent);
        assert_true(expect || state_read()->type == state.type);
    }
}

static struct state an_intent(size_t len)
{
    struct state s = restamped;

    s.intent = true;
    s.value = slice_of(zeros, len);
    return s;
}

static void an_intent_keeps_its_flag_and_has_no_moment(void **state)
{
    struct state s = an_intent(STATE_INTENT_BYTES + 1);

    assert_state_reads(s, 0);
    s.expires_ms = 1;
    assert_state_reads(s, -ERR_BAD_REQUEST);
    s = (struct state){.kind = STATE_LWW, .intent = true, .value = s.value};
    assert_state_reads(s, -ERR_BAD_REQUEST);
}

static void an_intent_has_its_head_also_in_a_brief_reply(void **state)
{
    struct wire_peer brief = {.type = PEER_GET_REPLY, .u.get_reply.found = FOUND_BRIEF};

    brief.u.get_reply.state = an_intent(STATE_INTENT_BYTES + 1);
    assert_int_equal(send_peer(brief), 0);
    assert_int_equal(state_read()->value.len, STATE_INTENT_BYTES);
    assert_int_equal(send_peer((struct wire_peer){
                         .type = PEER_PUT, .u.put = {KEY, an_intent(STATE_INTENT_BYTES - 1)}}),
                     -ERR_BAD_REQUEST);
}

static void a_strong_state_is_stamped_in_its_term_and_not_before_its_origin(void **state)
{
    struct state s = {.kind = STATE_STRONG, .version = {50, 50}, .origin = {50, 50}};

    assert_state_reads(s, 0);
    s.origin.actor = 51;
    assert_state_reads(s, -ERR_BAD_REQUEST);
    s.origin = (struct version){51, 0};
    assert_state_reads(s, -ERR_BAD_REQUEST);
    s.origin = (struct version){40, 70}; /* versions compare by their terms first */
    assert_state_reads(s, 0);
    s.version.actor = 49;
    assert_state_reads(s, -ERR_BAD_REQUEST);
}

static void only_a_strong_state_has_an_origin(void **state)
{
    assert_int_equal(send_peer((struct wire_peer){.type = PEER_PUT, .u.put = {KEY, restamped}}), 0);
    bytes()[AT_FLAGS] = STATE_LWW << 4;
    assert_int_equal(read_peer(), -ERR_BAD_REQUEST);
    assert_int_equal(
        send_peer((struct wire_peer){.type = PEER_PUT, .u.put = {KEY, {.kind = STATE_LWW}}}), 0);
    bytes()[AT_FLAGS] = STATE_STRONG << 4; /* in a form without room for it */
    assert_int_equal(read_peer(), -ERR_BAD_REQUEST);
}

/* A node of level 2 reads any other form as no message at all. */
static void only_a_term_or_a_strong_state_changes_the_form(void **state)
{
    const struct state lww = {.kind = STATE_LWW, .version = {1, 2}};
    struct wire_peer plain[] = {
        {.type = PEER_GET, .u.get.key = KEY},
        {.type = PEER_GET_REPLY, .u.get_reply = {.found = FOUND_STATE, .state = lww}},
        {.type = PEER_PUT, .u.put = {KEY, lww}},
        {.type = PEER_PUT_REPLY, .u.put_reply.outcome = OUTCOME_STORED}};

    for (size_t i = 0; i < ARRAY_LEN(plain); i++) {
        assert_int_equal(send_peer(plain[i]), 0);
        assert_int_equal(bytes()[AT_FORM], 1 + i);
        plain[i].term = 99;
        assert_int_equal(send_peer(plain[i]), 0);
        assert_int_equal(bytes()[AT_FORM], 7 + i);
        assert_int_equal(peer.term, 99);
    }
}

/* It would be served as a plain read, whatever the slot has promised. */
static void a_leader_names_its_term(void **state)
{
    assert_int_equal(send_peer((struct wire_peer){.type = PEER_GET, .term = 1, .u.get.key = KEY}),
                     0);
    bytes()[AT_BODY] = 0;
    assert_int_equal(read_peer(), -ERR_BAD_REQUEST);
    assert_int_equal(send_peer((struct wire_peer){.type = PEER_PROMISE}), -ERR_BAD_REQUEST);
}

#define send_lead(...)                                                                             \
    send_peer((struct wire_peer){.type = PEER_LEAD, .u.lead = {.key = KEY, __VA_ARGS__}})

static void a_request_for_a_leader_is_checked(void **state)
{
    assert_int_equal(send_lead(.update.kind = UPDATE_CHECK), -ERR_BAD_REQUEST);
    assert_int_equal(send_lead(.update.kind = UPDATE_TXN + 1), -ERR_BAD_REQUEST);
    assert_int_equal(send_lead(.update.condition = IF_INTEGER + 1), -ERR_BAD_REQUEST);
    assert_int_equal(send_lead(.level = (enum wire_level)(LEVEL_ALL + 1)), -ERR_BAD_REQUEST);
    assert_int_equal(send_lead(.update.life.ttl_ms = LIMIT_TTL_MS + 1), -ERR_BAD_REQUEST);
    assert_int_equal(send_lead(.update.life.expires_ms = LIMIT_EXPIRES_MS + 1), -ERR_BAD_REQUEST);
    assert_int_equal(send_lead(.attempt = {1, 1, 6, 5}), -ERR_BAD_REQUEST);
    assert_int_equal(send_peer((struct wire_peer){.type = PEER_LEAD}), -ERR_BAD_REQUEST);
    assert_int_equal(send_lead(.cleans = true), 0);
    assert_true(peer.u.lead.cleans && peer.u.lead.update.kind == 0);
    assert_int_equal(send_lead(.update.if_value = BYTES("old")), 0);
    assert_false(peer.u.lead.cleans);
    out.len--; /* if_value now ends behind the frame */
    assert_int_equal(read_peer(), -ERR_BAD_REQUEST);
}

/* ---- types --------------------------------------------------------------------------------- */

static void a_state_of_either_kind_keeps_its_type(void **state)
{
    struct state strong = restamped, lww = {.kind = STATE_LWW, .value = BYTES("1:a,")};

    for (unsigned type = TYPE_HASH; type <= TYPE_SET + 1; type++) {
        strong.type = lww.type = (uint8_t)type;
        assert_state_reads(strong, type > TYPE_SET ? -ERR_BAD_REQUEST : 0);
        assert_state_reads(lww, type > TYPE_SET ? -ERR_BAD_REQUEST : 0);
    }
    strong = an_intent(STATE_INTENT_BYTES);
    strong.type = TYPE_HASH;
    assert_state_reads(strong, -ERR_BAD_REQUEST);
}

/* An older node would pass over a new field, and store a string. */
static void a_typed_write_is_an_operation_of_its_own(void **state)
{
    struct wire_request put = {
        .id = 9, .op = OP_PUT, .key = KEY, .value = BYTES("1:a,"), .type = TYPE_SET};

    put.u.life.ttl_ms = 5;
    assert_int_equal(send_request(put), 0);
    assert_non_null(memmem(bytes(), body().len, "\xb2\x02", 2)); /* field 38 */
    assert_true(request.op == OP_PUT && request.type == TYPE_SET && request.u.life.ttl_ms == 5);
    put.u.life.forever = true;
    assert_wrong(send_request(put), "at most one");
    assert_int_equal(send_with_value(put.value, (struct wire_update){.type = TYPE_SET}), 0);
    assert_non_null(memmem(bytes(), body().len, "\xba\x02", 2)); /* field 39 */
    assert_true(request.op == OP_UPDATE && request.u.update.type == TYPE_SET);
}

static void a_typed_write_has_a_known_type_and_canonical_text(void **state)
{
    struct wire_txn_item item = {KEY, BYTES("1:a,"), {.type = TYPE_SET, .any_type = true}};
    struct wire_request put = {.id = 9, .op = OP_PUT, .key = KEY, .value = item.value};

    assert_int_equal(send_second(item), 0);
    assert_true(request.u.txn.items[1].update.type == TYPE_SET &&
                request.u.txn.items[1].update.any_type);
    put.type = item.update.type = TYPE_HASH; /* the field has no value */
    assert_wrong(send_request(put), "netstrings");
    assert_wrong(send_with_value(item.value, item.update), "netstrings");
    assert_wrong(send_second(item), "netstrings");
    put.type = item.update.type = TYPE_SET + 1;
    assert_int_equal(send_request(put), -ERR_UNSUPPORTED);
    assert_int_equal(send_with_value(item.value, item.update), -ERR_UNSUPPORTED);
    assert_int_equal(send_second(item), -ERR_UNSUPPORTED);
    assert_wrong(send_update(.kind = UPDATE_DELETE, .type = TYPE_SET), "type is only");
}

static void a_leader_gets_and_gives_known_types(void **state)
{
    struct wire_peer reply = {.type = PEER_LEAD_REPLY, .u.lead_reply.result.type = TYPE_SET};

    assert_int_equal(send_lead(.update = {.type = TYPE_HASH, .any_type = true}), 0);
    assert_true(peer.u.lead.update.type == TYPE_HASH && peer.u.lead.update.any_type);
    assert_int_equal(send_lead(.update.type = TYPE_SET + 1), -ERR_BAD_REQUEST);
    assert_int_equal(send_peer(reply), 0);
    assert_int_equal(peer.u.lead_reply.result.type, TYPE_SET);
    reply.u.lead_reply.result.type++;
    assert_int_equal(send_peer(reply), -ERR_BAD_REQUEST);
}

static void commands_may_be_longer_than_a_value(void **state)
{
    struct slice most = slice_of(zeros, LIMIT_COMMANDS_BYTES), more = slice_of(zeros, most.len + 1);

    assert_int_equal(send_lead(.value = most, .update.kind = UPDATE_COMMANDS), 0);
    assert_int_equal(send_lead(.value = most, .update.kind = UPDATE_AMEND), 0);
    assert_int_equal(send_lead(.value = most, .update.kind = UPDATE_PUT), -ERR_BAD_REQUEST);
    assert_int_equal(send_lead(.value = more, .update.kind = UPDATE_COMMANDS), -ERR_BAD_REQUEST);
}

/* ---- replies of leaders -------------------------------------------------------------------- */

/* A node of level 4 would take the three numbers for the start of the value. */
static void only_the_reply_of_a_step_is_longer_and_it_must_be_whole(void **state)
{
    struct wire_peer reply = {.type = PEER_LEAD_REPLY, .u.lead_reply.result.done = true};

    assert_int_equal(send_peer(reply), 0);
    assert_int_equal(body().len, AT_BODY + 36);
    reply.u.lead_reply.result.time_ms = 1;
    assert_int_equal(send_peer(reply), 0);
    assert_int_equal(body().len, AT_BODY + 36 + 24);
    out.len--;
    assert_int_equal(read_peer(), -ERR_BAD_REQUEST);
}

static void either_form_of_a_reply_may_end_in_the_stored_length(void **state)
{
    for (int fails = 0; fails < 2; fails++) {
        struct wire_lead_reply reply = {
            .error = {.code = fails * ERR_NOT_NUMBER, .text = slice_str("why")},
            .result = {.value = slice_str("sum"), .stored_bytes = LIMIT_VALUE_BYTES}};
        const struct wire_lead_reply *got = &peer.u.lead_reply;

        assert_int_equal(
            send_peer((struct wire_peer){.type = PEER_LEAD_REPLY, .u.lead_reply = reply}), 0);
        assert_int_equal(got->result.stored_bytes, LIMIT_VALUE_BYTES);
        assert_int_equal(fails ? got->error.text.len : got->result.value.len, 3);
    }
}

static void a_failure_of_a_leader_has_a_code_and_a_bounded_text(void **state)
{
    struct wire_peer reply = {.type = PEER_LEAD_REPLY, .u.lead_reply.error.code = ERR_TERM};

    reply.u.lead_reply.error.text = slice_of(zeros, LIMIT_ERROR_TEXT_BYTES + 1);
    assert_int_equal(send_peer(reply), -ERR_BAD_REQUEST);
    reply.u.lead_reply.error.text.len--;
    assert_int_equal(send_peer(reply), 0);
    assert_int_equal(peer.error, 0);
    bytes()[AT_BODY] = 0; /* it would read as a condition that has failed */
    assert_int_equal(read_peer(), -ERR_BAD_REQUEST);
}

static void the_fullest_pages_of_strong_records_fit_the_budgets_of_their_frames(void **state)
{
    static struct wire_record records[LIMIT_SCAN_PAGE_RECORDS];
    struct wire_peer page = {.type = PEER_SCAN_REPLY,
                             .u.scan_reply = {.records = records, .n_records = ARRAY_LEN(records)}};

    for (size_t i = 0; i < ARRAY_LEN(records); i++) {
        records[i] = (struct wire_record){{2 + i % 2, BYTES("k"), {0}}, restamped};
        records[i].state.expires_ms = LIMIT_EXPIRES_MS;
    }
    for (int with_value = 0; with_value < 2; with_value++) {
        records[0].state.value = slice_of(zeros, with_value ? LIMIT_VALUE_BYTES : 0);
        page.u.scan_reply.is_range = false;
        assert_int_equal(send_peer(page), 0);
        page.u.scan_reply.is_range = true;
        assert_int_equal(send_peer(page), 0);
    }
}

/* ---- loads --------------------------------------------------------------------------------- */

/* Sends a ping with this load, and returns its size. */
static size_t send_load(struct wire_strong_load strong)
{
    struct wire_gossip gossip = {.kind = GOSSIP_PING, .load = {.number = 1, .strong = strong}};

    assert_int_equal(send_peer((struct wire_peer){.type = PEER_GOSSIP, .u.gossip = &gossip}), 0);
    return body().len;
}

static void the_strong_part_of_a_load_is_small_enough_for_older_nodes(void **state)
{
    const struct wire_strong_load most = {.n_terms = UINT64_MAX,
                                          .n_settled = UINT64_MAX,
                                          .n_conflicts = UINT64_MAX,
                                          .n_led = UINT32_MAX,
                                          .n_waiting = UINT32_MAX,
                                          .longest_ms = UINT32_MAX,
                                          .longest_for = WAIT_REPLICAS,
                                          .longest_node = UINT64_MAX};
    size_t without = send_load((struct wire_strong_load){0});

    assert_int_equal(bytes()[without - 2], 1 << 3); /* the load ends with its field 1 */
    assert_in_range(send_load(most) - without, 1, LIMIT_LOAD_EXTRA_BYTES);
}

static void so_is_all_that_a_load_has_gained_since_0_2_0(void **state)
{
    struct wire_gossip gossip = {.kind = GOSSIP_PING,
                                 .load = {.number = 1,
                                          .user_left_s = UINT32_MAX,
                                          .hot_partition = LIMIT_PARTITIONS_MAX,
                                          .hot_permille = 1000,
                                          .hot_key_permille = 1000}};
    size_t without = send_load((struct wire_strong_load){0});

    memset(gossip.load.user, 'u', LOAD_USER_BYTES);
    assert_int_equal(send_peer((struct wire_peer){.type = PEER_GOSSIP, .u.gossip = &gossip}), 0);
    assert_in_range(body().len - without, LOAD_USER_BYTES, LIMIT_LOAD_EXTRA_BYTES);
}

static void a_later_reason_to_wait_reads_as_none(void **state)
{
    send_load((struct wire_strong_load){.longest_ms = 5,
                                        .longest_for = (enum wire_wait)(WAIT_TRANSACTION + 1)});
    assert_int_equal(peer.u.gossip->load.strong.longest_ms, 5);
    assert_int_equal(peer.u.gossip->load.strong.longest_for, WAIT_NONE);
}

/* ---- the examples of proto/README.md ------------------------------------------------------- */

static void assert_shown(int r)
{
    assert_int_equal(r, 0);
    assert_in_readme("proto/README.md", out.data, out.len);
}

static void readme_shows_an_update_and_its_result(void **state)
{
    assert_shown(send_request(
        (struct wire_request){.id = 8,
                              .ring_epoch = 3,
                              .op = OP_UPDATE,
                              .key = {3, BYTES("seats"), {0}},
                              .attempt = {.id = 0x1122334455667788u, .mark = 0x019b76daabe80000u},
                              .u.update = {.kind = UPDATE_ADD, .amount = -1}}));
    assert_shown(send_response(
        (struct wire_response){.id = 8,
                               .ring_epoch = 3,
                               .type = RESULT_UPDATE,
                               .u.update = {.done = true,
                                            .existed = true,
                                            .replicas = 2,
                                            .version = {0x019b76daabe80001u, 0x019b76daa8000000u},
                                            .value = BYTES("41")}}));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_field_goes_only_with_its_kinds),
        cmocka_unit_test(what_is_compared_needs_its_condition),
        cmocka_unit_test(an_update_has_one_life_at_most),
        cmocka_unit_test(kinds_and_conditions_of_nodes_are_unsupported_from_clients),
        cmocka_unit_test(an_update_has_a_key_and_a_level),
        cmocka_unit_test(both_values_together_have_the_limit_of_one),
        cmocka_unit_test(an_attempt_has_an_id_a_mark_and_doubts_in_order),
        cmocka_unit_test(the_attempt_of_a_read_is_ignored),
        cmocka_unit_test(an_item_has_the_rules_of_an_update_and_ends_the_list_if_it_is_wrong),
        cmocka_unit_test(a_get_or_check_has_only_a_key_and_a_condition),
        cmocka_unit_test(no_item_is_a_step_or_has_a_condition_of_nodes),
        cmocka_unit_test(a_transaction_has_an_id_an_attempt_and_100_items_at_most),
        cmocka_unit_test(a_copy_of_a_transaction_has_its_own_items_and_bytes),
        cmocka_unit_test(the_result_of_a_transaction_has_a_known_outcome_and_bounds),
        cmocka_unit_test(a_page_shows_the_version_that_the_write_got_first),
        cmocka_unit_test(a_later_word_for_existed_reads_as_not_known),
        cmocka_unit_test(a_result_holds_one_value_at_most),
        cmocka_unit_test(a_strong_state_is_stamped_in_its_term_and_not_before_its_origin),
        cmocka_unit_test(only_a_strong_state_has_an_origin),
        cmocka_unit_test(only_a_term_or_a_strong_state_changes_the_form),
        cmocka_unit_test(a_leader_names_its_term),
        cmocka_unit_test(a_request_for_a_leader_is_checked),
        cmocka_unit_test(a_state_of_either_kind_keeps_its_type),
        cmocka_unit_test(a_typed_write_is_an_operation_of_its_own),
        cmocka_unit_test(a_typed_write_has_a_known_type_and_canonical_text),
        cmocka_unit_test(a_leader_gets_and_gives_known_types),
        cmocka_unit_test(commands_may_be_longer_than_a_value),
        cmocka_unit_test(only_the_reply_of_a_step_is_longer_and_it_must_be_whole),
        cmocka_unit_test(a_failure_of_a_leader_has_a_code_and_a_bounded_text),
        cmocka_unit_test(either_form_of_a_reply_may_end_in_the_stored_length),
        cmocka_unit_test(the_fullest_pages_of_strong_records_fit_the_budgets_of_their_frames),
        cmocka_unit_test(the_strong_part_of_a_load_is_small_enough_for_older_nodes),
        cmocka_unit_test(so_is_all_that_a_load_has_gained_since_0_2_0),
        cmocka_unit_test(an_intent_keeps_its_flag_and_has_no_moment),
        cmocka_unit_test(an_intent_has_its_head_also_in_a_brief_reply),
        cmocka_unit_test(a_later_reason_to_wait_reads_as_none),
        cmocka_unit_test(readme_shows_an_update_and_its_result),
    };

    return cmocka_run_group_tests_name("wire_strong", tests, set_up, tear_down);
}
