/* library_patch: patches and `where` through the C library.
 *
 *     library_patch ENDPOINT      exit 0 if everything is as quoit.h says
 *
 * The cluster has the strong bucket "shop", without the keys "c" and "t".
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/api/quoit.h"

#define CHECK(condition) check(condition, __LINE__, #condition)
#define UPDATE(...) (&(struct quoit_update){.size = sizeof(struct quoit_update), __VA_ARGS__})
#define ADD_ONE .kind = QUOIT_UPDATE_PATCH, .increments = &one, .n_increments = 1

static struct quoit *q;
static struct quoit_result r;
static struct quoit_options options;
static const struct quoit_increment one = {"n", "1"};

static void check(bool holds, int line, const char *text)
{
    if (holds)
        return;
    fprintf(stderr, "library_patch.c:%d: %s (%s: %s)\n", line, text, quoit_error_name(r.code),
            r.text ? r.text : "");
    exit(1);
}

static bool is(const void *value, size_t len, const char *text)
{
    return value && len == strlen(text) && !memcmp(value, text, len);
}

static void a_missing_key_needs_upsert(void)
{
    CHECK(quoit_update(q, "c", 1, UPDATE(ADD_ONE), &options, &r) == QUOIT_NOT_FOUND);
    CHECK(quoit_update(q, "c", 1,
                       UPDATE(ADD_ONE, .upsert = true, .gives_new = true,
                              .condition = QUOIT_IF_MATCHES, .where = "n IS NULL"),
                       &options, &r) == 0);
    CHECK(is(r.value, r.value_len, "{\"n\":1}") && quoit_existed(q) == QUOIT_EXISTED_NO);
}

static void count_outcome(struct quoit *handle, const struct quoit_result *result, void *ctx)
{
    int *counts = ctx;

    CHECK(result->code == 0 || result->code == QUOIT_CONFLICT);
    counts[result->code != 0]++;
}

static void asynchronous_patches_copy_their_arguments(void)
{
    struct quoit_value bound = {.kind = QUOIT_VALUE_INTEGER, .integer = 8};
    char where[] = "n < ?", merge[] = "{\"a\":true}";
    const struct quoit_update *u =
        UPDATE(ADD_ONE, .value = merge, .value_len = strlen(merge), .condition = QUOIT_IF_MATCHES,
               .where = where, .parameters = &bound, .n_parameters = 1);
    int counts[2] = {0};

    for (int i = 0; i < 10; i++)
        CHECK(quoit_update_async(q, "c", 1, u, &options, count_outcome, counts) == 0);
    memset(where, 0, sizeof(where));
    memset(merge, 0, sizeof(merge));
    while (counts[0] + counts[1] < 10)
        CHECK(quoit_poll(q, -1) >= 0);
    CHECK(counts[0] == 7 && quoit_get(q, "c", 1, &options, &r) == 0);
    CHECK(is(r.value, r.value_len, "{\"n\":8,\"a\":true}"));
}

static int body(struct quoit_tx *tx, void *ctx)
{
    CHECK(quoit_tx_update(tx, "t", 1, UPDATE(ADD_ONE, .upsert = true), NULL) == 0);
    CHECK(quoit_tx_update(tx, "t", 1,
                          UPDATE(ADD_ONE, .condition = QUOIT_IF_MATCHES, .where = "n = 1"),
                          NULL) == 0);
    CHECK(quoit_tx_get(tx, "t", 1, NULL, &r) == 0 && is(r.value, r.value_len, ctx));
    return 0;
}

static void a_body_sees_its_own_patches(void)
{
    struct quoit_txn told = {.size = sizeof(told)};
    char first[] = "{\"n\":2}", second[] = "{\"n\":4}";

    CHECK(quoit_transact(q, body, first, &told, &options, &r) == 0);
    CHECK(quoit_transact(q, body, second, &told, &options, &r) == QUOIT_CONFLICT && told.item == 1);
    CHECK(quoit_get(q, "t", 1, &options, &r) == 0 && is(r.value, r.value_len, first));
}

static void a_wrong_update_is_refused_with_its_reason(void)
{
    const struct quoit_increment empty[QUOIT_INCREMENTS_MAX + 1] = {{0}};
    const struct quoit_update *wrong[] = {
        UPDATE(.kind = QUOIT_UPDATE_PATCH),
        UPDATE(.kind = QUOIT_UPDATE_PATCH, .n_increments = 1),
        UPDATE(.kind = QUOIT_UPDATE_PATCH, .increments = empty,
               .n_increments = QUOIT_INCREMENTS_MAX + 1),
        UPDATE(ADD_ONE, .value = "{", .value_len = 1),
        UPDATE(ADD_ONE, .gives_old = true),
        UPDATE(.upsert = true),
        UPDATE(.where = "n = 1"),
        UPDATE(.where = "n = 1", .condition = QUOIT_IF_PRESENT),
        UPDATE(.condition = QUOIT_IF_MATCHES),
        UPDATE(.condition = QUOIT_IF_MATCHES, .where = "n = )"),
    };
    struct quoit_mistake m = {.size = sizeof(m)};

    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
        struct quoit_item item = {.key = "c", .key_len = 1, .update = wrong[i]};

        CHECK(quoit_update_validate(wrong[i], &m) == -QUOIT_ERR_BAD_REQUEST && *m.text);
        CHECK(quoit_update(q, "c", 1, wrong[i], &options, &r) == -QUOIT_ERR_BAD_REQUEST);
        CHECK(r.attempts == 0 && strstr(r.text, m.text));
        CHECK(quoit_txn(q, &item, 1, NULL, &options, &r) < 0 && strstr(r.text, m.text));
    }
    CHECK(m.has_place && m.offset == 4);
}

static void the_struct_of_an_earlier_release_is_not_read_beyond_its_size(void)
{
    struct quoit_update *old = UPDATE(.upsert = true, .where = "(");

    old->size = offsetof(struct quoit_update, upsert);
    CHECK(quoit_update(q, "c", 1, old, &options, &r) == 0);
}

int main(int argc, char **argv)
{
    struct quoit_config config;

    CHECK(argc == 2);
    quoit_config_init(&config);
    config.endpoints = argv[1];
    config.timeout_ms = QUOIT_TIMEOUT_MS_MAX;
    CHECK(quoit_new(&config, &q) == 0);
    CHECK(quoit_bucket_id(q, "shop", &options.bucket, NULL, &r) == 0);
    a_missing_key_needs_upsert();
    asynchronous_patches_copy_their_arguments();
    a_body_sees_its_own_patches();
    a_wrong_update_is_refused_with_its_reason();
    the_struct_of_an_earlier_release_is_not_read_beyond_its_size();
    quoit_free(q);
    return 0;
}
