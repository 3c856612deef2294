/* library_select: queries across keys in buckets of each scheme, against real nodes and a model.
 *
 *     library_select ENDPOINTS CASE      exit 0 if everything is as quoit.h says
 *
 * Each case makes buckets of its own. `gap` prints a line and waits for one, while its caller
 * stops a node.
 */
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/api/quoit.h"

#define CHECK(condition)                                                                           \
    do {                                                                                           \
        if (!(condition)) {                                                                        \
            fprintf(stderr, "library_select.c:%d: %s\n", __LINE__, #condition);                    \
            exit(1);                                                                               \
        }                                                                                          \
    } while (0)

#define ARRAY_LEN(a) (sizeof(a) / sizeof((a)[0]))
#define BYTES(text)                                                                                \
    {                                                                                              \
        text, sizeof(text) - 1                                                                     \
    }
#define N_QUERIES 40u /* for each bucket */
#define TOKEN_BYTES 1024u
#define PATIENT_MS 60000u

/* A key is a head and a tail. The lists are such that the records ascend. */
static const char *const heads[] = {"a:", "eu", "eu:", "eus:", "g", "m:", "n", "us:", "\xff"};
static const char *const tails[] = {"", "1", "12", "2"};
static const char *const sorts[] = {"", "s", "t"};
#define N_RECORDS (ARRAY_LEN(heads) * ARRAY_LEN(tails) * ARRAY_LEN(sorts))

static struct record {
    char key[8];
    const char *sort;
    bool is_there, was_given;
} model[N_RECORDS];

static const char *endpoints;
static struct quoit *q;
static struct quoit_options options = {.level = QUOIT_ALL};
static uint32_t seed = 1;

static size_t pick(size_t n)
{
    seed = seed * 1103515245 + 12345;
    return (seed >> 16) % n;
}

static void open_handle(void)
{
    struct quoit_config config;

    quoit_free(q);
    quoit_config_init(&config);
    config.endpoints = endpoints;
    config.timeout_ms = PATIENT_MS;
    CHECK(quoit_new(&config, &q) == 0);
}

/* ---- buckets ------------------------------------------------------------------------------- */

static struct quoit_layout layout_of(enum quoit_scheme scheme)
{
    static const struct quoit_bytes at[] = {BYTES("g"), BYTES("n"), BYTES("t")};
    static const struct quoit_bytes listed[] = {BYTES("eu"), BYTES("us")};
    struct quoit_layout layout = {.size = sizeof(layout), .scheme = scheme};

    if (scheme == QUOIT_SCHEME_RANGE) {
        layout.at = at;
        layout.n_at = ARRAY_LEN(at);
    } else if (scheme == QUOIT_SCHEME_LIST) {
        layout.listed = listed;
        layout.n_listed = ARRAY_LEN(listed);
        layout.n_parts = 2;
    } else if (scheme == QUOIT_SCHEME_HASH) {
        layout.n_parts = 4;
    }
    return layout;
}

static void put(struct record *r)
{
    struct quoit_options o = options;

    o.sort_key = r->sort;
    o.sort_key_len = strlen(r->sort);
    CHECK(quoit_put(q, r->key, strlen(r->key), r->key, strlen(r->key), &o, NULL) == 0);
    r->is_there = true;
}

/* Makes a bucket with all records of the model. It is that of `options` from then on. */
static void fill(const char *name, struct quoit_layout layout, uint32_t kind)
{
    struct quoit_bucket bucket = {.name = name, .kind = kind};
    struct quoit_record records[N_RECORDS];

    CHECK(quoit_bucket_create(q, &bucket, &layout, NULL, NULL, NULL) == 0);
    CHECK(quoit_bucket_id(q, name, &options.bucket, NULL, NULL) == 0);
    for (size_t i = 0; i < N_RECORDS; i++) {
        struct record *r = &model[i];
        size_t n = i / ARRAY_LEN(sorts);

        *r = (struct record){.sort = sorts[i % ARRAY_LEN(sorts)], .is_there = true};
        snprintf(r->key, sizeof(r->key), "%s%s", heads[n / ARRAY_LEN(tails)],
                 tails[n % ARRAY_LEN(tails)]);
        records[i] = (struct quoit_record){.key = r->key,
                                           .key_len = strlen(r->key),
                                           .sort_key = r->sort,
                                           .sort_key_len = strlen(r->sort),
                                           .value = r->key,
                                           .value_len = strlen(r->key)};
    }
    CHECK(quoit_put_many(q, records, N_RECORDS, &options, NULL) == 0);
}

/* Drops or opens the keys from g to n, through another handle, so that `q` keeps its old map. */
static void edit_g_to_n(enum quoit_change_kind kind)
{
    struct quoit_edit edit = {.size = sizeof(edit),
                              .kind = kind,
                              .bucket = options.bucket,
                              .start = BYTES("g"),
                              .end = BYTES("n")};
    struct quoit *kept = q;
    struct quoit_result r;

    q = NULL;
    open_handle();
    CHECK(quoit_plan_edits(q, &edit, 1, 0, NULL, &r) == 0 && r.plan->n_refusals == 0);
    CHECK(quoit_plan_edits(q, &edit, 1, r.plan->epoch, NULL, &r) == 0);
    for (size_t i = 0; i < N_RECORDS; i++) {
        if (strcmp(model[i].key, "g") < 0 || strcmp(model[i].key, "n") >= 0)
            continue;
        model[i].is_there = false;
        if (kind == QUOIT_CHANGE_OPEN)
            put(&model[i]); /* it waits until the partition takes writes */
    }
    quoit_free(q);
    q = kept;
}

/* ---- the model ----------------------------------------------------------------------------- */

static int compare(const char *text, const void *bytes, size_t len)
{
    size_t own = strlen(text);
    int order = own && len ? memcmp(text, bytes, own < len ? own : len) : 0;

    return order ? order : (own > len) - (own < len);
}

static bool lies_in(const char *text, const void *low, size_t low_len, const void *high,
                    size_t high_len)
{
    return compare(text, low, low_len) >= 0 && (!high_len || compare(text, high, high_len) < 0);
}

static bool is_wanted(const struct quoit_query *query, const struct record *r)
{
    return r->is_there && strlen(r->key) >= query->prefix_len &&
           (!query->prefix_len || !memcmp(r->key, query->prefix, query->prefix_len)) &&
           lies_in(r->key, query->start, query->start_len, query->end, query->end_len) &&
           lies_in(r->sort, query->from, query->from_len, query->to, query->to_len);
}

static uint64_t n_wanted(const struct quoit_query *query)
{
    uint64_t n = 0;

    for (size_t i = 0; i < N_RECORDS; i++)
        n += is_wanted(query, &model[i]);
    return n;
}

/* Half of the time none; else the beginning of a key, perhaps with the zero that ends it. */
static const void *some_bound(size_t *ret_len)
{
    const char *key = model[pick(N_RECORDS)].key;

    *ret_len = pick(2) ? 0 : 1 + pick(strlen(key) + 1);
    return key;
}

static struct quoit_query some_query(void)
{
    struct quoit_query query = {.size = sizeof(query), .from = "s", .to = "t"};

    query.start = some_bound(&query.start_len);
    query.end = some_bound(&query.end_len);
    if (pick(2))
        query.prefix = some_bound(&query.prefix_len);
    query.from_len = pick(6) == 0;
    query.to_len = pick(6) == 0;
    query.reverse = quoit_bucket_scheme(options.bucket) == QUOIT_SCHEME_RANGE && pick(2);
    return query;
}

/* ---- reading ------------------------------------------------------------------------------- */

static const struct record *last_given;

static void begin_reading(void)
{
    last_given = NULL;
    for (size_t i = 0; i < N_RECORDS; i++)
        model[i].was_given = false;
}

static void note_given(const struct quoit_query *query, const struct quoit_record *got)
{
    struct record *r = model;

    while (compare(r->key, got->key, got->key_len) ||
           compare(r->sort, got->sort_key, got->sort_key_len))
        CHECK(++r < model + N_RECORDS);
    CHECK(is_wanted(query, r) && !r->was_given && !compare(r->key, got->value, got->value_len));
    if (last_given && quoit_bucket_scheme(options.bucket) == QUOIT_SCHEME_RANGE)
        CHECK(query->reverse ? r < last_given : r > last_given);
    r->was_given = true;
    last_given = r;
}

/* Takes up to n records from an iterator, and leaves its token in query->page. Returns its last
 * code. */
static int read_some(struct quoit_query *query, size_t n)
{
    static char token[TOKEN_BYTES];
    struct quoit_progress progress = {.size = sizeof(progress)};
    struct quoit_record record;
    struct quoit_iter *it;
    int code = 0;

    CHECK(quoit_iter_new(q, query, &options, &it) == 0);
    for (; n > 0 && (code = quoit_iter_next(it, &record)) == 0; n--)
        note_given(query, &record);
    CHECK(quoit_iter_progress(it, &progress) == 0);
    CHECK(!progress.page || snprintf(token, sizeof(token), "%s", progress.page) < (int)TOKEN_BYTES);
    query->page = progress.page ? token : NULL;
    quoit_iter_free(it);
    return code;
}

static void check_all_given(const struct quoit_query *query)
{
    for (size_t i = 0; i < N_RECORDS; i++)
        CHECK(model[i].was_given || !is_wanted(query, &model[i]));
}

/* In pages that end by a limit, or because the program stops. */
static void read_rest(struct quoit_query query)
{
    do {
        query.limit = pick(2) ? 1 + pick(20) : 0;
        CHECK(read_some(&query, pick(2) ? 1 + pick(20) : SIZE_MAX) >= 0);
    } while (query.page);
    check_all_given(&query);
}

static void check_count(const struct quoit_query *query)
{
    struct quoit_progress p = {.size = sizeof(p)};

    CHECK(quoit_count(q, query, &options, NULL, NULL, &p) == 0);
    CHECK(p.n_records == n_wanted(query) && p.n_done == p.n_partitions && !p.page);
}

static void check_delete(const struct quoit_query *query)
{
    struct quoit_progress p = {.size = sizeof(p)};

    CHECK(quoit_del_range(q, query, &options, NULL, NULL, &p) == 0);
    CHECK(p.n_records == n_wanted(query) && p.n_newer == 0);
    for (size_t i = 0; i < N_RECORDS; i++)
        model[i].is_there &= !is_wanted(query, &model[i]);
    check_count(&(struct quoit_query){.size = sizeof(*query)});
}

/* ---- cases --------------------------------------------------------------------------------- */

static void compare_with_model(const char *name, enum quoit_scheme scheme, uint32_t kind)
{
    fill(name, layout_of(scheme), kind);
    for (uint32_t i = 0; i < N_QUERIES; i++) {
        struct quoit_query query = some_query();

        if (i % 8 == 0)
            open_handle(); /* without ring and map */
        options.level = (enum quoit_level)(QUOIT_ONE + (int)pick(3));
        begin_reading();
        read_rest(query);
        check_count(&query);
        options.level = QUOIT_ALL;
        if (i >= N_QUERIES - 4)
            check_delete(&query);
    }
}

static void schemes(void)
{
    compare_with_model("range", QUOIT_SCHEME_RANGE, QUOIT_BUCKET_LWW);
    compare_with_model("strong-range", QUOIT_SCHEME_RANGE, QUOIT_BUCKET_STRONG);
    compare_with_model("list", QUOIT_SCHEME_LIST, QUOIT_BUCKET_LWW);
    compare_with_model("strong-hash", QUOIT_SCHEME_HASH, QUOIT_BUCKET_STRONG);
}

static void shared_ring(void)
{
    struct quoit_query query = {
        .size = sizeof(query), .start = "eu:", .start_len = 3, .end = "n", .end_len = 1};

    fill("shared", layout_of(QUOIT_SCHEME_SHARED), QUOIT_BUCKET_LWW);
    begin_reading();
    read_rest(query);
    check_delete(&query);
    query.reverse = true;
    CHECK(strstr(quoit_query_fault(&query, options.bucket), "range bucket"));
}

static struct quoit_reach explain(struct quoit_query query)
{
    struct quoit_reach reach = {.size = sizeof(reach)};

    query.size = sizeof(query);
    CHECK(quoit_explain(q, &query, &reach, &options, NULL) == 0);
    return reach;
}

static void explanations(void)
{
    struct quoit_query wrong = {.size = sizeof(wrong), .reverse = true};
    struct quoit_result result;
    struct quoit_place place;
    struct quoit_reach r;

    fill("explained-range", layout_of(QUOIT_SCHEME_RANGE), QUOIT_BUCKET_LWW);
    r = explain((struct quoit_query){.start = "h", .start_len = 1, .end = "t", .end_len = 1});
    CHECK(r.n_needed == 2 && r.n_partitions == 4 && r.n_intervals == 2 && r.is_ordered);
    CHECK(!compare("g", r.intervals[0]->low.data, r.intervals[0]->low.len));
    CHECK(quoit_locate(q, "o", 1, &options, &place) == 0);
    CHECK(place.partition == r.intervals[1]->partition && place.n_owners == 3);
    CHECK(!strcmp(place.owners[0].node, r.intervals[1]->nodes.names[0]) && place.owners[0].primary);

    fill("explained-list", layout_of(QUOIT_SCHEME_LIST), QUOIT_BUCKET_LWW);
    r = explain((struct quoit_query){.prefix = "eu:", .prefix_len = 3});
    CHECK(r.n_needed == 2 && r.n_partitions == 7 && !r.is_ordered);
    CHECK(explain((struct quoit_query){.prefix = "e", .prefix_len = 1}).n_needed == 4);
    CHECK(explain((struct quoit_query){.key = "eu:1", .key_len = 4}).n_needed == 1);
    CHECK(quoit_explain(q, &wrong, &r, &options, &result) == -QUOIT_ERR_BAD_REQUEST);
    CHECK(strstr(result.text, "no order"));
}

/* The handle's map stays that of the first ring, or lags behind. */
static void changes_of_the_map(void)
{
    struct quoit_query all = {.size = sizeof(all)}, query = all;

    fill("changing", layout_of(QUOIT_SCHEME_RANGE), QUOIT_BUCKET_LWW);
    check_count(&all);
    begin_reading();
    CHECK(read_some(&query, 5) == 0 && query.page);
    edit_g_to_n(QUOIT_CHANGE_DROP);
    edit_g_to_n(QUOIT_CHANGE_OPEN);
    read_rest(query);

    edit_g_to_n(QUOIT_CHANGE_DROP);
    while (explain(all).n_needed != 3) /* until a node has the drop: the map says "closed" */
        poll(NULL, 0, 10);
    edit_g_to_n(QUOIT_CHANGE_OPEN);
    check_delete(&all);
}

/* One replica, so some partition is on the node that stops, and some is not. */
static void gap(void)
{
    struct quoit_layout layout = layout_of(QUOIT_SCHEME_RANGE);
    struct quoit_query query = {.size = sizeof(query)};
    char line[16];

    layout.n_replicas = 1;
    fill("single", layout, QUOIT_BUCKET_LWW);
    for (int code = -QUOIT_ERR_NO_QUORUM;; code = QUOIT_END) {
        puts("now");
        fflush(stdout);
        CHECK(fgets(line, sizeof(line), stdin));
        options.timeout_ms = code < 0 ? 2000 : 0;
        last_given = NULL;
        CHECK(read_some(&query, SIZE_MAX) == code);
        if (!query.page)
            break;
        CHECK(last_given);
    }
    check_all_given(&query);
}

int main(int argc, char **argv)
{
    static const struct {
        const char *name;
        void (*run)(void);
    } cases[] = {{"schemes", schemes},
                 {"shared_ring", shared_ring},
                 {"explanations", explanations},
                 {"changes_of_the_map", changes_of_the_map},
                 {"gap", gap}};

    CHECK(argc == 3);
    endpoints = argv[1];
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        if (strcmp(argv[2], cases[i].name) != 0)
            continue;
        open_handle();
        cases[i].run();
        quoit_free(q);
        return 0;
    }
    return 2;
}
