/* The tables of operations and of peer messages agree with themselves and with the schema. */
#include "tests/unit/test.h"

#include "proto/wire/wire.h"
#include "quoit.pb-c.h"

#include <string.h>

#define PEER_TYPE(name, thread, role, reply) PEER_##name,
static const enum wire_peer_type peer_types[] = {PEER_TABLE(PEER_TYPE)};
#define N_PEER_TYPES (sizeof(peer_types) / sizeof(peer_types[0]))

static void each_reply_answers_one_request_of_its_thread(void **state)
{
    unsigned n_requests[N_PEER_TYPES] = {0};

    for (size_t i = 0; i < N_PEER_TYPES; i++) {
        const struct peer_line *line = &peer_table[peer_types[i]];

        assert_int_equal(line->reply != PEER_NONE, line->role == PEER_IS_REQUEST);
        if (line->reply == PEER_NONE)
            continue;
        assert_int_equal(peer_table[line->reply].thread, line->thread);
        n_requests[line->reply]++;
    }
    for (size_t i = 0; i < N_PEER_TYPES; i++)
        assert_int_equal(n_requests[i], peer_table[i].role == PEER_IS_REPLY);
}

/* Operations of the schema that are a put, a delete or a scan to everything but the wire. */
static bool is_a_second_form(const char *name)
{
    return strcmp(name, "timed_put") == 0 || strcmp(name, "bucket_scan") == 0 ||
           strcmp(name, "range") == 0 || strcmp(name, "stamped_delete") == 0 ||
           strcmp(name, "select") == 0 || strcmp(name, "catch_up") == 0 ||
           strcmp(name, "match") == 0 || strcmp(name, "typed_put") == 0 ||
           strcmp(name, "typed_update") == 0;
}

/* So the labels of metrics are as lasting as the protocol. */
static void operations_are_those_of_the_schema_by_name(void **state)
{
    const ProtobufCMessageDescriptor *request = &quoit__request__descriptor;
    unsigned n = 0;

    for (unsigned i = 0; i < request->n_fields; i++) {
        unsigned n_lines = 0;

        if (!(request->fields[i].flags & PROTOBUF_C_FIELD_FLAG_ONEOF))
            continue;
        for (unsigned op = OP_NONE + 1; op < OP_TABLE_LINES; op++)
            n_lines += strcmp(op_table[op].label, request->fields[i].name) == 0;
        assert_int_equal(n_lines, !is_a_second_form(request->fields[i].name));
        n += n_lines;
    }
    assert_int_equal(n, OP_TABLE_LINES - 1);
}

static void only_orders_change_the_cluster(void **state)
{
    static const struct wire_access_request list = {.order = ACCESS_LIST},
                                            drop = {.order = ACCESS_USER_DROP};
    static const struct wire_bucket_request find = {BUCKET_FIND}, create = {BUCKET_CREATE};
    static const struct wire_heal_request look = {HEAL_LOOK}, delay = {HEAL_SET_DELAY};
    static const struct wire_request pairs[][2] = {
        {{.op = OP_PLAN}, {.op = OP_PLAN, .u.plan.commit_epoch = 3}},
        {{.op = OP_JOB}, {.op = OP_JOB, .u.job.order = JOB_PAUSE}},
        {{.op = OP_UPGRADE}, {.op = OP_UPGRADE, .u.upgrade_level = 2}},
        {{.op = OP_BUCKET, .u.bucket = &find}, {.op = OP_BUCKET, .u.bucket = &create}},
        {{.op = OP_ACCESS, .u.access = &list}, {.op = OP_ACCESS, .u.access = &drop}},
        {{.op = OP_HEAL, .u.heal = &look}, {.op = OP_HEAL, .u.heal = &delay}},
        {{.op = OP_COMPACT}, {.op = OP_COMPACT, .u.compact.epoch = 1}},
        {{.op = OP_PUT}, {.op = OP_JOIN}}};

    for (size_t i = 0; i < ARRAY_LEN(pairs); i++) {
        assert_false(op_changes_cluster(&pairs[i][0]));
        assert_true(op_changes_cluster(&pairs[i][1]));
    }
}

/* pack_refusal writes the fields by hand. This takes them from the schema, new ones included. */
static void each_field_of_an_error_is_packed(void **state)
{
    const ProtobufCMessageDescriptor *schema = &quoit__error__descriptor;

    for (const ProtobufCFieldDescriptor *f = schema->fields; f < schema->fields + schema->n_fields;
         f++) {
        Quoit__Error error = QUOIT__ERROR__INIT;
        Quoit__Response pb = QUOIT__RESPONSE__INIT;
        uint8_t bytes[64], *field = (uint8_t *)&error + f->offset;
        struct wire_response res;
        struct buf out = {0};
        struct arena arena;
        struct slice packed;

        error.code = ERR_OVERLOADED;
        error.text = (ProtobufCBinaryData){1, (uint8_t[]){'x'}};
        pb.error = &error;
        assert_int_equal(f->label, PROTOBUF_C_LABEL_NONE);
        assert_true(f->type != PROTOBUF_C_TYPE_MESSAGE && f->type != PROTOBUF_C_TYPE_STRING);
        if (f->type == PROTOBUF_C_TYPE_BYTES)
            memmove(field, &error.text, sizeof(error.text));
        else
            *field = 1;
        packed = slice_of(bytes, quoit__response__pack(&pb, bytes));
        arena_init(&arena, SIZE_MAX);
        assert_int_equal(wire_response_unpack(packed, &arena, &res), 0);
        assert_int_equal(wire_response_pack(&res, &out), 0);
        assert_true(slice_equal(slice_from(buf_slice(&out), LIMIT_FRAME_HEADER_BYTES), packed));
        arena_deinit(&arena);
        buf_deinit(&out);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_reply_answers_one_request_of_its_thread),
        cmocka_unit_test(operations_are_those_of_the_schema_by_name),
        cmocka_unit_test(only_orders_change_the_cluster),
        cmocka_unit_test(each_field_of_an_error_is_packed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
