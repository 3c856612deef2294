/* index_scene: see index_scene.h. */
#include "tests/unit/core/index_scene.h"

#include "proto/level.h"
#include "proto/query/field_path.h"
#include "proto/query/index_value.h"
#include "server/core/index/checkpoint.h"
#include "server/core/request/global_index_entry.h"
#include "server/core/ring/buckets.h"
#include "server/core/ring/indexes.h"

#define BUCKETS 8u

struct scene s;

/* ---- the scene ----------------------------------------------------------------------------- */

static enum cluster_fate fate(struct cluster *c, uint32_t from, uint32_t to,
                              const struct wire_peer *msg)
{
    const struct key *key = msg->type == PEER_GET ? &msg->u.get.key : &msg->u.put.key;
    bool is_lost = false;

    if (msg->type == PEER_SCAN && msg->u.scan.bucket == s.bucket && s.holds_pages) {
        if (s.n_pages_spared == 0)
            return CLUSTER_HOLD;
        s.n_pages_spared--;
    }
    if (msg->type == PEER_GET && key->bucket == s.bucket) {
        s.n_gets++;
    } else if (msg->type == PEER_PUT && slice_equal(key->partition, slice_str(CHECKPOINTS_KEY))) {
        s.n_token_puts++;
        is_lost = key->sort.len == CHECKPOINT_MARK_BYTES ? s.loses_marks : s.loses_tokens;
    } else if (msg->type == PEER_PUT && key->partition.len == INDEX_ENTRY_KEY_BYTES) {
        s.n_entry_puts++;
        is_lost = s.lost_entries == ANY || s.lost_entries == key->bucket;
    }
    return is_lost ? CLUSTER_LOSE : CLUSTER_CARRY;
}

void begin_with(struct cluster_options options, enum scheme scheme, enum bucket_kind kind)
{
    options.purge_age_ms = AGE_MS;
    s = (struct scene){.c = cluster_new(&options)};
    s.c->fate = fate;
    s.row = ring_wire(s.c->ring)->n_partitions;
    if (scheme != SCHEME_SHARED)
        s.bucket = own_ring_create(&s.c->ring,
                                   (struct own_bucket){.name = "b",
                                                       .scheme = scheme,
                                                       .kind = kind,
                                                       .at = scheme == SCHEME_RANGE ? "k500" : 0});
    else if (kind == BUCKET_STRONG)
        s.bucket = cluster_create_strong(s.c, "b", 0);
    else
        s.bucket = BUCKET_DEFAULT;
    cluster_set_level(s.c, LEVEL_QUERIES);
    cluster_start(s.c);
    for (uint32_t node = 0; node < CLUSTER_NODES; node++)
        cluster_confirm_clock(s.c, node, CLOCK_BY_MOST);
    cluster_pass(s.c, 2 * AGE_MS + 100);
}

void begin(void)
{
    begin_with((struct cluster_options){0}, SCHEME_RANGE, BUCKET_LWW);
}

int end(void **state)
{
    if (s.c)
        cluster_free(s.c);
    s.c = NULL;
    return 0;
}

void publish(void)
{
    cluster_publish_all(s.c);
    cluster_settle(s.c);
}

/* The next ring, to be changed. */
struct draft {
    struct wire_ring wire;
    struct bucket buckets[BUCKETS], *base;
    struct bucket_index indexes[LIMIT_INDEXES_MAX];
};

static void draft(struct draft *d)
{
    d->wire = *ring_wire(s.c->ring);
    d->wire.epoch++;
    for (size_t i = 0; i < d->wire.n_buckets; i++)
        d->buckets[i] = d->wire.definitions[i];
    d->wire.definitions = d->buckets;
    d->base = &d->buckets[buckets_find(&d->wire, s.bucket)];
    for (size_t i = 0; i < d->base->n_indexes; i++)
        d->indexes[i] = d->base->indexes[i];
    d->base->indexes = d->indexes;
}

const struct bucket_index *index_of(uint32_t id)
{
    const struct bucket *base;
    const struct bucket_index *index = indexes_find(ring_wire(s.c->ring), id, &base);

    assert_non_null(index);
    return index;
}

uint32_t define(const char *field, bool is_global)
{
    struct own_bucket hidden = {.name = s.text, .scheme = SCHEME_HASH};
    struct bucket_index index = {.name = slice_str(field)};
    struct draft d;
    struct path path;
    size_t at;

    snprintf(s.text, sizeof s.text, "entries.%s", field);
    if (is_global && bucket_is_own(s.bucket))
        index.entries = own_ring_create(&s.c->ring, hidden);
    else
        index.entries = cluster_order_bucket(s.c, BUCKET_CREATE, s.text, 0);
    draft(&d);
    assert_null(path_parse(slice_str(field), &path, &at));
    index.path = path_slice(&path);
    index.id = indexes_next_id(&d.wire);
    d.wire.next_index = index.id + 1;
    d.wire.level = LEVEL_QUERIES;
    d.buckets[buckets_find(&d.wire, index.entries)].base = is_global ? s.bucket : 0;
    index.entries = is_global ? index.entries : 0;
    d.indexes[d.base->n_indexes++] = index;
    cluster_set_ring(s.c, &d.wire);
    return index.id;
}

uint32_t rebuild(void)
{
    struct draft d;

    draft(&d);
    d.indexes[0].id = d.wire.next_index++;
    cluster_set_ring(s.c, &d.wire);
    publish();
    return d.indexes[0].id;
}

/* ---- records, entries and tokens ----------------------------------------------------------- */

struct key key_of(uint32_t n)
{
    static char text[16];

    snprintf(text, sizeof text, "k%03u", n);
    if (s.has_one_key)
        return (struct key){s.bucket, slice_str("k"), slice_str(text)};
    return (struct key){.bucket = s.bucket, .partition = slice_str(text)};
}

struct slice document(uint32_t number)
{
    snprintf(s.text, sizeof s.text, "{\"a\":%u,\"b\":%u}", number, number);
    return slice_str(s.text);
}

void write_value(uint32_t n, struct slice value)
{
    struct wire_request req = {
        .op = value.len ? OP_PUT : OP_DELETE, .key = key_of(n), .value = value};

    cluster_request(s.c, 1, &req);
    cluster_await_answer(s.c);
    assert_int_equal(s.c->answer.error, 0);
}

void put(uint32_t n, uint32_t number)
{
    write_value(n, document(number));
}

void load(uint32_t first, uint32_t last)
{
    for (uint32_t n = first; n < last; n++)
        for (uint32_t node = 0; node < CLUSTER_NODES; node++)
            cluster_write_record(s.c, node, key_of(n), OLD_MS, document(n), false);
}

static uint32_t n_holders(struct key key)
{
    uint32_t n = 0;

    for (uint32_t node = 0; node < CLUSTER_NODES; node++) {
        struct state state = cluster_state(s.c, node, key);

        n += state.kind != STATE_NONE && !state.deleted;
        s.c->stores[node]->ops->read_end(s.c->stores[node], 0);
    }
    return n;
}

bool has_entry(uint32_t id, uint32_t n, uint32_t number)
{
    uint8_t hash[INDEX_HASH_BYTES], key[INDEX_ENTRY_KEY_BYTES], sort[ENTRY_SORT_BYTES_MAX];
    struct key record = key_of(n);
    struct datum field = index_fields_find(index_of(id)->path, &record, document(number));
    size_t len = index_hash_of_datum(&field, hash);

    index_entry_key(slice_of(hash, len), (struct slice){0}, &ring_wire(s.c->ring)->space, key);
    return n_holders((struct key){index_of(id)->entries, slice_of(key, sizeof key),
                                  entry_sort_key(s.c->workers[1], &(struct index_fields){0},
                                                 &record, document(number), sort)}) >= 2;
}

void assert_entries(uint32_t id, uint32_t first, uint32_t last)
{
    for (uint32_t n = first; n < last; n++)
        assert_true(has_entry(id, n, n));
}

size_t n_tokens(uint32_t id)
{
    struct wire_request req = {
        .op = OP_SCAN,
        .key.bucket = index_of(id)->entries,
        .u.scan = {.is_range = true, .range.key = slice_str(CHECKPOINTS_KEY)}};

    cluster_request(s.c, 1, &req);
    cluster_await_answer(s.c);
    assert_int_equal(s.c->answer.error, 0);
    return s.c->answer.n_records;
}

struct index_progress feeding_of(uint32_t id)
{
    struct feedings sum = {0};

    for (uint32_t node = 0; node < CLUSTER_NODES; node++)
        if (!s.c->cut[node])
            indexer_add_feedings(s.c->workers[node], s.c->now_ms, &sum);
    for (uint32_t i = 0; i < sum.n; i++)
        if (sum.list[i].index == id)
            return sum.list[i];
    return (struct index_progress){0};
}

void await_fed(uint32_t id)
{
    cluster_pass(s.c, CLUSTER_TICK_MS);
    AWAIT(feeding_of(id).is_built && feeding_of(id).lag_ms == 0 &&
          feeding_of(id).n_built == feeding_of(id).n_fed);
}

uint32_t build(const char *field)
{
    uint32_t id = define(field, true);

    publish();
    await_fed(id);
    return id;
}

void let_settle(void)
{
    cluster_pass(s.c, 4 * AGE_MS);
}

void recv_told(struct worker *w, uint64_t cookie, int error, bool is_built, struct effects *out)
{
    assert_int_equal(cookie, 7);
    assert_int_equal(s.told, NOT_TOLD);
    s.told = error ? TOLD_ERROR : is_built ? TOLD_BUILT : TOLD_NO;
}

void begin_asking(uint32_t node, uint32_t id)
{
    s.told = NOT_TOLD;
    assert_int_equal(checkpoints_ask(s.c->workers[node], s.bucket, id, recv_told, 7), 0);
    assert_int_equal(s.told, NOT_TOLD);
}

enum told ask(uint32_t node, uint32_t id)
{
    begin_asking(node, id);
    AWAIT(s.told != NOT_TOLD);
    return s.told;
}
