/* library_types: what only a program in C can ask about hashes and sets.
 *
 *     library_types ENDPOINT      exit 0 if everything is as quoit.h says
 *
 * The cluster has the empty strong bucket "bank", on the shared ring.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/api/quoit.h"

#define CHECK(condition)                                                                           \
    do {                                                                                           \
        if (!(condition)) {                                                                        \
            fprintf(stderr, "library_types.c:%d: %s (%s: %s)\n", __LINE__, #condition,             \
                    quoit_error_name(r.code), r.text ? r.text : "");                               \
            exit(1);                                                                               \
        }                                                                                          \
    } while (0)

#define VALUE "1:a,1:b,"
#define VALUE_BYTES (sizeof(VALUE) - 1)

static struct quoit *q;
static struct quoit_result r;
static struct quoit_options options;
static struct quoit_types types = {.size = sizeof(types)};
/* Of one key, by enum quoit_type. */
static const struct quoit_record records[] = {{"k", 1, NULL, 0, VALUE, VALUE_BYTES, {0, 0}},
                                              {"k", 1, "1", 1, VALUE, VALUE_BYTES, {0, 0}},
                                              {"k", 1, "2", 1, VALUE, VALUE_BYTES, {0, 0}}};

static const struct quoit_options *with(uint32_t flags)
{
    options.flags = flags;
    return &options;
}

static void many_keys_and_pages_tell_each_type(void)
{
    struct quoit_many many = {.size = sizeof(many)};
    struct quoit_place place;

    CHECK(quoit_put_many(q, &records[0], 1, with(0), NULL) == 0);
    CHECK(quoit_put_many(q, &records[1], 1, with(QUOIT_AS_HASH), NULL) == 0);
    CHECK(quoit_put_many(q, &records[2], 1, with(QUOIT_AS_SET), NULL) == 0);
    CHECK(quoit_get_many(q, records, 3, with(0), &many) == 2);
    CHECK(many.results[1].code == -QUOIT_ERR_WRONG_TYPE);
    CHECK(quoit_get_many(q, records, 3, with(QUOIT_ANY_TYPE), &many) == 0);
    CHECK(!memcmp(many.types, "\0\1\2", 3) && !memcmp(many.results[2].value, VALUE, VALUE_BYTES));

    CHECK(quoit_ring(q, NULL, &r) == 0 && quoit_locate(q, "k", 1, with(0), &place) == 0);
    CHECK(quoit_scan(q, place.partition, NULL, 0, 0, with(0), &r) == 0 && r.n_records == 3);
    CHECK(quoit_types(q, &types) == 0 && types.records_types &&
          !memcmp(types.records_types, "\0\1\2", 3));
}

static void a_get_tells_the_type_of_its_own_result(void)
{
    CHECK(quoit_put(q, "s", 1, VALUE, VALUE_BYTES, with(QUOIT_AS_SET), &r) == 0);
    CHECK(quoit_get(q, "s", 1, with(QUOIT_ANY_TYPE), &r) == 0);
    CHECK(quoit_types(q, &types) == 0 && types.type == QUOIT_TYPE_SET && !types.records_types);
    CHECK(quoit_get(q, "s", 1, with(0), &r) == -QUOIT_ERR_WRONG_TYPE);
    CHECK(quoit_types(q, &types) == 0 && types.type == QUOIT_TYPE_STRING);
    CHECK(quoit_types(q, &(struct quoit_types){0}) == -QUOIT_ERR_BAD_REQUEST);
}

static void no_call_ignores_a_type(void)
{
    struct quoit_update put = {.size = sizeof(put), .value = VALUE, .value_len = VALUE_BYTES};
    struct quoit_item item = {.key = "n", .key_len = 1, .update = &put};

    CHECK(quoit_update(q, "n", 1, &put, with(QUOIT_AS_SET), &r) == -QUOIT_ERR_BAD_REQUEST);
    CHECK(quoit_txn(q, &item, 1, NULL, with(QUOIT_AS_SET), &r) == -QUOIT_ERR_BAD_REQUEST);
    CHECK(quoit_put(q, "n", 1, VALUE, VALUE_BYTES, with(QUOIT_AS_HASH | QUOIT_AS_SET), &r) ==
          -QUOIT_ERR_BAD_REQUEST);
    CHECK(quoit_put(q, "n", 1, VALUE, VALUE_BYTES, with(QUOIT_ANY_TYPE), &r) ==
          -QUOIT_ERR_BAD_REQUEST);
    CHECK(quoit_put(q, "n", 1, "1:a,", 4, with(QUOIT_AS_HASH), &r) == -QUOIT_ERR_BAD_REQUEST);
    CHECK(quoit_get(q, "n", 1, with(0), &r) == QUOIT_NOT_FOUND);
}

int main(int argc, char **argv)
{
    struct quoit_config config;

    CHECK(argc == 2);
    quoit_config_init(&config);
    config.endpoints = argv[1];
    config.timeout_ms = QUOIT_TIMEOUT_MS_MAX;
    CHECK(quoit_new(&config, &q) == 0);
    CHECK(quoit_bucket_id(q, "bank", &options.bucket, NULL, &r) == 0);
    many_keys_and_pages_tell_each_type();
    a_get_tells_the_type_of_its_own_result();
    no_call_ignores_a_type();
    quoit_free(q);
    return 0;
}
