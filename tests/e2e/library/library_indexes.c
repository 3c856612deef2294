/* library_indexes: the calls for indexes.
 *
 *     library_indexes ENDPOINTS      exit 0 if everything is as quoit.h says
 *
 * test_indexes.py runs it, after it has made the bucket `lib`.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/api/quoit.h"

#define CHECK(condition)                                                                           \
    do {                                                                                           \
        if (!(condition)) {                                                                        \
            fprintf(stderr, "library_indexes.c:%d: %s (%s: %s)\n", __LINE__, #condition,           \
                    quoit_error_name(r.code), r.text ? r.text : "");                               \
            exit(1);                                                                               \
        }                                                                                          \
    } while (0)

#define PATIENT_MS 60000
#define N_CHANGES 10 /* after some, the node that is asked next has not heard of it yet */

static struct quoit *q;
static struct quoit_result r;
static struct quoit_indexes told = {.size = sizeof(told)};

static bool plans_with(const char *name)
{
    struct quoit_select_plan plan = {.size = sizeof(plan)};
    struct quoit_select *select = NULL;
    bool does;

    CHECK(quoit_select_open(q, "SELECT * FROM lib WHERE a.b = 1", NULL, NULL, &select, NULL) == 0);
    CHECK(quoit_select_explain(select, PATIENT_MS, &plan, &r) == 0);
    does = !strcmp(plan.index, name);
    quoit_select_close(select);
    return does;
}

static void the_next_select_knows_of_a_change(const struct quoit_index *index)
{
    CHECK(plans_with(""));
    CHECK(quoit_index_create(q, index, NULL, NULL, &r) == 0);
    CHECK(plans_with(index->name));
    CHECK(quoit_index_drop(q, index, &told, NULL, &r) == 0 && told.n_indexes == 0);
    CHECK(plans_with(""));
}

static void an_id_spares_a_later_index_of_its_name(struct quoit_index index)
{
    uint32_t second;

    CHECK(quoit_index_create(q, &index, &told, NULL, &r) == 0 && told.n_indexes == 1);
    CHECK(!strcmp(told.indexes[0]->path, ".a.b") && told.indexes[0]->serves);
    index.id = told.indexes[0]->id;
    CHECK(quoit_index_rebuild(q, &index, &told, NULL, &r) == 0);
    second = told.indexes[0]->id;
    CHECK(second > index.id);
    CHECK(quoit_index_rebuild(q, &index, &told, NULL, &r) == 0 && told.indexes[0]->id == second);
    CHECK(quoit_index_drop(q, &index, NULL, NULL, &r) == -QUOIT_ERR_REFUSED);
    CHECK(quoit_index_list(q, index.bucket, false, &told, NULL, &r) == 0 && told.n_indexes == 1);
    CHECK(quoit_index_drop(q, told.indexes[0], NULL, NULL, &r) == 0);
}

static void mistakes_are_not_sent(struct quoit_index index)
{
    struct quoit_indexes unsized = {0};

    CHECK(quoit_index_list(q, 0, false, &unsized, NULL, &r) == -QUOIT_ERR_BAD_REQUEST);
    CHECK(quoit_index_create(q, NULL, NULL, NULL, &r) == -QUOIT_ERR_BAD_REQUEST);
    index.path = NULL;
    CHECK(quoit_index_create(q, &index, NULL, NULL, &r) == -QUOIT_ERR_BAD_REQUEST);
    CHECK(strstr(r.text, "path") && r.attempts == 0);
    index.name = NULL;
    CHECK(quoit_index_drop(q, &index, NULL, NULL, &r) == -QUOIT_ERR_BAD_REQUEST);
    CHECK(strstr(r.text, "name") && r.attempts == 0);
}

int main(int argc, char **argv)
{
    struct quoit_index index = {.size = sizeof(index), .name = "by_b", .path = "a.b"};
    struct quoit_config config;

    CHECK(argc == 2);
    quoit_config_init(&config);
    config.endpoints = argv[1];
    config.timeout_ms = PATIENT_MS;
    CHECK(quoit_new(&config, &q) == 0);
    CHECK(quoit_bucket_id(q, "lib", &index.bucket, NULL, &r) == 0);
    for (int i = 0; i < N_CHANGES; i++)
        the_next_select_knows_of_a_change(&index);
    an_id_spares_a_later_index_of_its_name(index);
    mistakes_are_not_sent(index);
    quoit_free(q);
    return 0;
}
