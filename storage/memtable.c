/* memtable: a B+tree over entries that never move.
 *
 *   inner   word[64] | least entry[64] | child[64]        the root; children's least keys
 *     |
 *   leaf    word[64] | entry[64] | next ----> leaf ----> leaf
 *                          |
 *                        entry: version, lsn, value -> behind the key, or into a blob; key
 *
 * A node is searched by the word, the first eight bytes of the key as a number: no entry is touched
 * unless words are equal. Words are equal for records with the same partition key, so the rest of
 * the key decides in a run of equal words. An inner node keeps the entry that was a child's least
 * when the child was made; index 0 is never compared, because keys below all others go to the
 * leftmost child too. A separator whose record was written again still has the right key, because
 * entries stay.
 *
 * The own keys of an area all begin with the same 16 bytes or more. So a node whose two separators
 * agree in `skip` bytes takes its words from behind those: any key that comes to it has them too.
 * That is looked for when an own key has split a leaf, and likewise for the entries of indexes.
 *
 * Splits: an inner node in the middle, so all but the root are half full at least. A leaf that is
 * being filled in ascending order (the insertion before went just in front of this one) is cut at
 * that point: its left part fills up, then stays full. Any other leaf is cut in the middle.
 *
 * Memory: chunks of up to 1 MiB, used from the front; `current` is preferred, `spare` takes what
 * does not fit into it. A reservation holds when one of the two alone has room for the worst case,
 * whatever the other one still takes. Memory behind `at` is not touched. The worst case of n puts:
 * each splits one node per level, and the levels that grow on top take at most one node per put: a
 * node born half full must take 31 more before it splits.
 *
 * Deliberately not done: no removal (a tombstone is a record), no locks, no parent pointers. Nor
 * pointers to the previous leaf, which puts would have to keep up: a walk in reverse searches from
 * the root once per leaf.
 */
#include "storage/memtable.h"

#include <assert.h>
#include <stdlib.h>

#include "proto/base/err.h"
#include "proto/base/number.h"
#include "storage/local_index.h"
#include "storage/record.h"
#include "storage/store.h"

#define NODE_WIDTH 64u
#define NODE_LEVELS_MAX 16u /* 2 * 32^14 leaves: never reached */
#define NO_INSERTION (2 * NODE_WIDTH)
/* The unused end of a chunk is resident if malloc has recycled it, and each worker has up to 64
 * memtables. So a chunk is one of CHUNK_PARTS of its table, but holds that many records. */
#define CHUNK_PARTS 8u
#define CHUNK_BYTES_MIN (32u << 10)
#define CHUNK_BYTES_MAX (1u << 20)
#define MALLOC_HEADER_BYTES 64u
#define WORD_BYTES 8u
#define FIELDS_BYTES_MAX (RECORD_HEADER_BYTES_MAX - RECORD_HEADER_BYTES)
#define ALIGN_BYTES 8u
#define CACHE_LINE_BYTES 64u
/* Entries by which a walk asks for memory in advance. */
#define WALK_AHEAD 4u
/* Bytes of an entry that it asks for: the key and a small value. */
#define ENTRY_PREFETCH_BYTES (4 * CACHE_LINE_BYTES)

struct chunk {
    struct chunk *next;
    uint8_t *at, *end; /* used up to at */
    uint8_t bytes[];
};

struct node {
    uint32_t n;
    uint16_t last; /* leaf: where the last insertion went, or NO_INSERTION */
    uint16_t skip; /* bytes of a key before its word: 0, or at least WORD_BYTES */
    uint64_t word[NODE_WIDTH];
    const struct memtable_entry *entry[NODE_WIDTH];
};

struct leaf {
    struct node node;
    struct leaf *next;
};

struct inner {
    struct node node;
    struct node *child[NODE_WIDTH];
};

/* A blob reference, dropped when the table is freed. */
struct ref {
    struct ref *next;
    struct blob *blob;
};

struct memtable {
    struct node *root;
    uint32_t n_levels; /* 0: empty; 1: the root is a leaf */
    bool is_derived;
    size_t n_entries;
    size_t n_bytes;
    struct chunk *current, *spare; /* each NULL or in chunks */
    struct chunk *chunks;          /* all */
    struct ref *refs;
    size_t chunk_bytes; /* for small records; 0: CHUNK_BYTES_MAX */
};

/* A search key, split into its first word and the rest. */
struct probe {
    uint64_t word;
    struct slice rest;
};

/* Which child of an inner node was taken. */
struct step {
    struct inner *inner;
    uint32_t at;
};

/* ---- memory ------------------------------------------------------------------------------- */

static size_t aligned(size_t n)
{
    return (n + ALIGN_BYTES - 1) & ~(size_t)(ALIGN_BYTES - 1);
}

static size_t room(const struct chunk *c)
{
    return c ? (size_t)(c->end - c->at) : 0;
}

static size_t usual_chunk_bytes(const struct memtable *m, size_t record_bytes)
{
    if (m->chunk_bytes == 0 || record_bytes > CHUNK_BYTES_MAX / CHUNK_PARTS)
        return CHUNK_BYTES_MAX;
    return max_u64(m->chunk_bytes, record_bytes * CHUNK_PARTS);
}

static struct chunk *chunk_new(size_t n, size_t usual_bytes)
{
    size_t size = usual_bytes - MALLOC_HEADER_BYTES;
    struct chunk *c;

    if (n > SIZE_MAX - sizeof(*c))
        return NULL;
    if (n > size - sizeof(*c))
        size = sizeof(*c) + n;
    c = malloc(size);
    if (!c)
        return NULL;
    c->at = c->bytes;
    c->end = (uint8_t *)c + size;
    return c;
}

/* Allocates n bytes of reserved memory. */
static void *take(struct memtable *m, size_t n)
{
    struct chunk *c = m->current;
    void *p;

    n = aligned(n);
    if (room(c) < n) {
        c = m->spare;
        assert(c && room(c) >= n);
        if (room(c) - n >= room(m->current)) {
            m->current = c;
            m->spare = NULL;
        }
    }
    p = c->at;
    c->at += n;
    m->n_bytes += n;
    return p;
}

/* All that one put may take besides its key and value. */
static size_t put_overhead(const struct memtable *m)
{
    size_t levels = m->n_levels ? m->n_levels : 1;

    return sizeof(struct memtable_entry) + FIELDS_BYTES_MAX + ALIGN_BYTES + sizeof(struct ref) +
           sizeof(struct leaf) + levels * sizeof(struct inner);
}

static void drop_untouched_spare(struct memtable *m)
{
    struct chunk **at = &m->chunks;

    if (!m->spare || m->spare->at != m->spare->bytes)
        return;
    while (*at != m->spare)
        at = &(*at)->next;
    *at = m->spare->next;
    free(m->spare);
}

static int reserve_slowly(struct memtable *m, size_t need, size_t n, size_t bytes)
{
    struct chunk *c;

    if (room(m->spare) >= need)
        return 0;
    c = chunk_new(need, usual_chunk_bytes(m, n ? bytes / n : 0));
    if (!c)
        return -ERR_NO_MEMORY;
    drop_untouched_spare(m);
    c->next = m->chunks;
    m->chunks = c;
    m->spare = c;
    return 0;
}

int memtable_reserve(struct memtable *m, size_t n, size_t bytes)
{
    size_t need;

    if (__builtin_mul_overflow(n, put_overhead(m), &need) ||
        __builtin_add_overflow(need, bytes, &need))
        return -ERR_NO_MEMORY;
    if (room(m->current) >= need)
        return 0;
    return reserve_slowly(m, need, n, bytes);
}

struct memtable *memtable_new(void)
{
    return calloc(1, sizeof(struct memtable));
}

struct memtable *memtable_new_derived(void)
{
    struct memtable *m = memtable_new();

    if (m)
        m->is_derived = true;
    return m;
}

void memtable_expect(struct memtable *m, size_t bytes)
{
    m->chunk_bytes = min_u64(max_u64(bytes / CHUNK_PARTS, CHUNK_BYTES_MIN), CHUNK_BYTES_MAX);
}

void memtable_free(struct memtable *m)
{
    if (!m)
        return;
    for (const struct ref *ref = m->refs; ref; ref = ref->next)
        blob_unref(ref->blob);
    while (m->chunks) {
        struct chunk *c = m->chunks;

        m->chunks = c->next;
        free(c);
    }
    free(m);
}

/* ---- search ------------------------------------------------------------------------------- */

/* A key shorter than a word is padded with zeros. No key in the table is that short, so with equal
 * words the short key is a prefix and sorts first. */
static inline struct probe probe_of(struct slice key)
{
    uint8_t head[WORD_BYTES] = {0};

    if (key.len >= WORD_BYTES)
        return (struct probe){bytes_get_be(key.data, WORD_BYTES), slice_from(key, WORD_BYTES)};
    slice_put(head, key);
    return (struct probe){.word = bytes_get_be(head, WORD_BYTES)};
}

/* The word of a key in a node that skips some bytes. rest: the key behind its first word. */
static uint64_t word_behind(const struct node *x, struct slice rest)
{
    size_t at = x->skip - WORD_BYTES, len = rest.len > at ? rest.len - at : 0;

    if (len >= WORD_BYTES)
        return bytes_get_be(rest.data + at, WORD_BYTES);
    if (len == 0)
        return 0;
    /* The key's last word, which may reach back into its first. */
    return bytes_get_be(rest.data + rest.len - WORD_BYTES, WORD_BYTES) << 8 * (WORD_BYTES - len);
}

static uint64_t probe_word(const struct node *x, const struct probe *p)
{
    return x->skip ? word_behind(x, p->rest) : p->word;
}

static uint64_t entry_word(const struct node *x, const struct memtable_entry *e)
{
    struct probe p = probe_of(memtable_key(e));

    return probe_word(x, &p);
}

static int entry_compare_rest(const struct memtable_entry *e, struct slice rest)
{
    return slice_compare(slice_of(e->key + WORD_BYTES, e->key_len - WORD_BYTES), rest);
}

/* How many of the n words are below w. Without branches that depend on them. */
static uint32_t words_below(const uint64_t *words, uint32_t n, uint64_t w)
{
    const uint64_t *base = words;

    if (n == 0)
        return 0;
    while (n > 1) {
        uint32_t half = n / 2;

        base = base[half - 1] < w ? base + half : base;
        n -= half;
    }
    return (uint32_t)(base - words) + (*base < w);
}

/* Index behind the run of words equal to w that begins at `at`. */
static uint32_t run_end(const struct node *x, uint32_t at, uint64_t w)
{
    if (at + 1 == x->n || x->word[at + 1] != w)
        return at + 1;
    return w == UINT64_MAX ? x->n : at + words_below(x->word + at, x->n - at, w + 1);
}

/* Index of the first entry, from `first` on, that is not below p. */
static uint32_t node_find(const struct node *x, uint32_t first, const struct probe *p,
                          bool *ret_equal)
{
    uint64_t word = probe_word(x, p);
    uint32_t at = first + words_below(x->word + first, x->n - first, word), end;

    *ret_equal = false;
    if (at == x->n || x->word[at] != word)
        return at;
    end = run_end(x, at, word);
    while (at < end) {
        uint32_t middle = at + (end - at) / 2;
        int order = entry_compare_rest(x->entry[middle], p->rest);

        if (order == 0) {
            *ret_equal = true;
            return middle;
        }
        if (order < 0)
            at = middle + 1;
        else
            end = middle;
    }
    return at;
}

/* A node below the root is seldom in the processor's cache. Its lines are asked for together: a
 * binary search would wait for one after the other. */
static inline __attribute__((always_inline)) void node_prefetch(const struct node *x)
{
#pragma GCC unroll 16
    for (size_t at = 0; at < sizeof(*x); at += CACHE_LINE_BYTES)
        __builtin_prefetch((const uint8_t *)x + at);
}

/* The leaf where p is or belongs; path, if not NULL, gets a step per inner level, the root first.
 * The table is not empty. */
static struct leaf *find_leaf(const struct memtable *m, const struct probe *p, struct step *path)
{
    struct node *x = m->root;

    for (uint32_t level = 1; level < m->n_levels; level++) {
        struct inner *inner = (struct inner *)x;
        bool equal;
        uint32_t at = node_find(x, 1, p, &equal);

        at -= !equal;
        if (path)
            *path++ = (struct step){.inner = inner, .at = at};
        x = inner->child[at];
        node_prefetch(x);
    }
    return (struct leaf *)x;
}

const struct memtable_entry *memtable_get(const struct memtable *m, struct slice store_key)
{
    struct probe p = probe_of(store_key);
    const struct leaf *leaf;
    uint32_t at;
    bool equal;

    if (m->n_levels == 0)
        return NULL;
    leaf = find_leaf(m, &p, NULL);
    at = node_find(&leaf->node, 0, &p, &equal);
    return equal ? leaf->node.entry[at] : NULL;
}

/* ---- insertion ---------------------------------------------------------------------------- */

static struct leaf *leaf_new(struct memtable *m, struct leaf *next)
{
    struct leaf *leaf = take(m, sizeof(*leaf));

    leaf->node.n = 0;
    leaf->node.last = NO_INSERTION;
    leaf->node.skip = 0;
    leaf->next = next;
    return leaf;
}

/* Moves the entries from index `keep` on into the empty node `to`. */
static void node_move(struct node *x, uint32_t keep, struct node *to)
{
    to->n = x->n - keep;
    to->skip = x->skip;
    x->n = keep;
    memcpy(to->word, x->word + keep, to->n * sizeof(*x->word));
    memcpy(to->entry, x->entry + keep, to->n * sizeof(*x->entry));
}

/* The node must not be full. */
static void node_insert(struct node *x, uint32_t at, uint64_t word,
                        const struct memtable_entry *entry)
{
    uint32_t behind = x->n - at;

    memmove(x->word + at + 1, x->word + at, behind * sizeof(*x->word));
    memmove(x->entry + at + 1, x->entry + at, behind * sizeof(*x->entry));
    x->word[at] = word;
    x->entry[at] = entry;
    x->n++;
}

/* Returns the new leaf behind it if it had to split, or NULL. */
static struct node *leaf_insert(struct memtable *m, struct leaf *leaf, uint32_t at, uint64_t word,
                                const struct memtable_entry *entry)
{
    struct node *x = &leaf->node, *to = x;
    struct leaf *right = NULL;

    if (x->n == NODE_WIDTH) {
        uint32_t keep = at == x->last + 1u ? at : NODE_WIDTH / 2;

        right = leaf_new(m, leaf->next);
        leaf->next = right;
        node_move(x, keep, &right->node);
        x->last = NO_INSERTION;
        if (at > keep || keep == NODE_WIDTH) {
            to = &right->node;
            at -= keep;
        }
    }
    node_insert(to, at, word, entry);
    to->last = (uint16_t)at;
    return right ? &right->node : NULL;
}

static void inner_insert_child(struct inner *inner, uint32_t at, struct node *child)
{
    memmove(inner->child + at + 1, inner->child + at, (inner->node.n - at) * sizeof(*inner->child));
    inner->child[at] = child;
    node_insert(&inner->node, at,
                inner->node.skip == child->skip ? child->word[0]
                                                : entry_word(&inner->node, child->entry[0]),
                child->entry[0]);
}

/* Puts child at index `at` > 0. Returns the new node behind it if it had to split, or NULL. */
__attribute__((noinline)) static struct node *inner_insert(struct memtable *m, struct inner *inner,
                                                           uint32_t at, struct node *child)
{
    const uint32_t keep = NODE_WIDTH / 2;
    struct inner *right;

    if (inner->node.n < NODE_WIDTH) {
        inner_insert_child(inner, at, child);
        return NULL;
    }
    right = take(m, sizeof(*right));
    node_move(&inner->node, keep, &right->node);
    memcpy(right->child, inner->child + keep, right->node.n * sizeof(*right->child));
    if (at > keep)
        inner_insert_child(right, at - keep, child);
    else
        inner_insert_child(inner, at, child);
    return &right->node;
}

__attribute__((noinline)) static void grow_root(struct memtable *m, struct node *right)
{
    struct inner *root = take(m, sizeof(*root));

    assert(m->n_levels < NODE_LEVELS_MAX);
    root->node.n = 0;
    root->node.skip = 0;
    inner_insert_child(root, 0, m->root);
    inner_insert_child(root, 1, right);
    m->root = &root->node;
    m->n_levels++;
}

/* low, high: the separators around the node; NULL where there is none. */
static void node_tighten(struct node *x, const struct memtable_entry *low,
                         const struct memtable_entry *high)
{
    uint16_t skip = x->skip;

    while (low && high && skip < low->key_len && skip < high->key_len &&
           low->key[skip] == high->key[skip])
        skip++;
    if (skip == x->skip || skip < WORD_BYTES)
        return;
    x->skip = skip;
    for (uint32_t i = 0; i < x->n; i++)
        __builtin_prefetch(x->entry[i]->key + skip);
    for (uint32_t i = 0; i < x->n; i++)
        x->word[i] = entry_word(x, x->entry[i]);
}

/* Lets the nodes on the way to an entry skip as much as they can. */
__attribute__((noinline)) static void tighten(struct memtable *m, const struct memtable_entry *e)
{
    const struct memtable_entry *low = NULL, *high = NULL;
    struct probe p = probe_of(memtable_key(e));
    struct step path[NODE_LEVELS_MAX];

    find_leaf(m, &p, path);
    for (uint32_t i = 0; i + 1 < m->n_levels; i++) {
        const struct node *x = &path[i].inner->node;
        uint32_t at = path[i].at;

        low = at > 0 ? x->entry[at] : low;
        high = at + 1 < x->n ? x->entry[at + 1] : high;
        node_tighten(path[i].inner->child[at], low, high);
    }
}

static const uint8_t *take_reference(struct memtable *m, struct blob *owner, struct slice value)
{
    struct ref *ref = take(m, sizeof(*ref));

    ref->blob = blob_ref(owner);
    ref->next = m->refs;
    m->refs = ref;
    m->n_bytes += value.len;
    return value.data;
}

/* Writes the optional fields behind the key. They have the sizes that they have in a record. */
static void entry_set_fields(struct memtable_entry *e, const struct state *state)
{
    uint8_t *at = e->key + e->key_len;

    e->has_moment = state->expires_ms != 0;
    e->has_origin = record_has_origin(state);
    e->has_request_id = state->request_id != 0;
    if (e->has_moment) {
        memcpy(at, &state->expires_ms, RECORD_MOMENT_BYTES);
        at += RECORD_MOMENT_BYTES;
    }
    if (e->has_origin) {
        memcpy(at, &state->origin, RECORD_ORIGIN_BYTES);
        at += RECORD_ORIGIN_BYTES;
    }
    if (e->has_request_id)
        memcpy(at, &state->request_id, RECORD_REQUEST_ID_BYTES);
}

static struct memtable_entry *entry_new(struct memtable *m, struct slice key,
                                        const struct state *state, uint64_t lsn, struct blob *owner)
{
    bool by_reference = owner && state->value.len >= MEMTABLE_REF_BYTES_MIN;
    size_t value_at = key.len + record_header_bytes(state) - RECORD_HEADER_BYTES;
    struct memtable_entry *e =
        take(m, sizeof(*e) + value_at + (by_reference ? 0 : state->value.len));

    *e = (struct memtable_entry){.version = state->version,
                                 .lsn = lsn,
                                 .value_len = (uint32_t)state->value.len,
                                 .key_len = (uint16_t)key.len,
                                 .kind = state->kind,
                                 .deleted = state->deleted,
                                 .hollow = state->hollow,
                                 .intent = state->intent,
                                 .type = state->type & 3u};
    memcpy(e->key, key.data, key.len);
    if (value_at > key.len)
        entry_set_fields(e, state);
    if (by_reference) {
        e->value = take_reference(m, owner, state->value);
    } else {
        e->value = e->key + value_at;
        slice_put(e->key + value_at, state->value);
    }
    return e;
}

/* only_newer: NULL if what is there has this version or a higher one. */
static const struct memtable_entry *put(struct memtable *m, struct slice store_key,
                                        const struct state *state, uint64_t lsn, struct blob *owner,
                                        bool only_newer)
{
    struct step path[NODE_LEVELS_MAX];
    struct probe p = probe_of(store_key);
    const struct memtable_entry *e;
    struct leaf *leaf;
    struct node *right;
    uint32_t at;
    bool equal;

    assert(store_key.len >= STORE_KEY_HEADER_BYTES && store_key.len <= LOCAL_INDEX_KEY_BYTES_MAX);
    assert(state->value.len <= LIMIT_VALUE_BYTES);
    if (m->n_levels == 0) {
        m->root = &leaf_new(m, NULL)->node;
        m->n_levels = 1;
    }
    leaf = find_leaf(m, &p, path);
    at = node_find(&leaf->node, 0, &p, &equal);
    if (equal && only_newer && version_compare(leaf->node.entry[at]->version, state->version) >= 0)
        return NULL;
    e = entry_new(m, store_key, state, lsn, owner);
    if (equal) {
        leaf->node.entry[at] = e;
        return e;
    }
    m->n_entries++;
    right = leaf_insert(m, leaf, at, probe_word(&leaf->node, &p), e);
    if (!right)
        return e;
    for (uint32_t i = m->n_levels - 1; right && i-- > 0;)
        right = inner_insert(m, path[i].inner, path[i].at + 1, right);
    if (right)
        grow_root(m, right);
    if (m->is_derived || store_key_is_own(store_key)) {
        tighten(m, leaf->node.entry[0]);
        tighten(m, leaf->next->node.entry[0]);
    }
    return e;
}

/* All that a put does without a split is inlined. */
__attribute__((flatten)) const struct memtable_entry *memtable_put(struct memtable *m,
                                                                   struct slice store_key,
                                                                   const struct state *state,
                                                                   uint64_t lsn, struct blob *owner)
{
    return put(m, store_key, state, lsn, owner, false);
}

const struct memtable_entry *memtable_put_newer(struct memtable *m, struct slice store_key,
                                                const struct state *state, uint64_t lsn)
{
    return put(m, store_key, state, lsn, NULL, true);
}

/* ---- walks -------------------------------------------------------------------------------- */

/* Entries lie in the order of their puts, so the processor cannot guess which one a walk needs
 * next. An index outside the node is ignored. It must be inlined: gcc takes a function that only
 * prefetches for one without effects, and removes its calls. */
static inline __attribute__((always_inline)) void entry_prefetch(const struct node *x, uint32_t at)
{
    for (size_t i = 0; at < x->n && i < ENTRY_PREFETCH_BYTES; i += CACHE_LINE_BYTES)
        __builtin_prefetch((const uint8_t *)x->entry[at] + i);
}

static void stand_at(struct memtable_iter *it, const struct leaf *leaf, uint32_t at)
{
    if (leaf && at == leaf->node.n) {
        leaf = leaf->next;
        at = 0;
    }
    *it = (struct memtable_iter){
        .entry = leaf ? leaf->node.entry[at] : NULL, .leaf = leaf, .index = at};
}

void memtable_seek(const struct memtable *m, struct slice from, struct memtable_iter *ret)
{
    struct probe p = probe_of(from);
    const struct leaf *leaf = NULL;
    uint32_t at = 0;
    bool equal;

    if (m->n_levels > 0) {
        leaf = find_leaf(m, &p, NULL);
        at = node_find(&leaf->node, 0, &p, &equal);
    }
    stand_at(ret, leaf, at);
}

void memtable_next(struct memtable_iter *it)
{
    const struct leaf *leaf = it->leaf;
    uint32_t ahead = it->index + WALK_AHEAD;

    if (!it->entry)
        return;
    if (it->index == 0 && leaf->next)
        node_prefetch(&leaf->next->node);
    entry_prefetch(&leaf->node, ahead);
    if (ahead >= leaf->node.n && leaf->next)
        entry_prefetch(&leaf->next->node, ahead - leaf->node.n);
    stand_at(it, leaf, it->index + 1);
}

void memtable_skip(struct memtable_iter *it, uint32_t n)
{
    const struct leaf *leaf = it->leaf;

    if (!it->entry)
        return;
    for (n += it->index; leaf && n >= leaf->node.n; leaf = leaf->next)
        n -= leaf->node.n;
    stand_at(it, leaf, n);
}

/* A separator is its child's least key. So the last child with a separator below the key has an
 * entry below the key, and only the leftmost leaf may have none. */
void memtable_seek_below(const struct memtable *m, struct slice below, struct memtable_iter *ret)
{
    struct probe p = probe_of(below);
    const struct node *x = m->root;
    uint32_t at;
    bool equal;

    *ret = (struct memtable_iter){0};
    if (m->n_levels == 0)
        return;
    for (uint32_t level = 1; level < m->n_levels; level++) {
        at = below.len ? node_find(x, 1, &p, &equal) : x->n;
        x = ((const struct inner *)x)->child[at - 1];
        node_prefetch(x);
    }
    at = below.len ? node_find(x, 0, &p, &equal) : x->n;
    if (at > 0)
        stand_at(ret, (const struct leaf *)x, at - 1);
}

void memtable_prev(const struct memtable *m, struct memtable_iter *it)
{
    const struct leaf *leaf = it->leaf;

    if (!it->entry)
        return;
    entry_prefetch(&leaf->node, it->index - WALK_AHEAD);
    if (it->index > 0)
        stand_at(it, leaf, it->index - 1);
    else
        memtable_seek_below(m, memtable_key(it->entry), it);
}

size_t memtable_count(const struct memtable *m)
{
    return m->n_entries;
}

size_t memtable_bytes(const struct memtable *m)
{
    return m->n_bytes;
}
