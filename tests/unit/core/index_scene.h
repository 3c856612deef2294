/* index_scene: three nodes with one bucket, and its indexes.
 *
 * Record n has the key "k" and n in three digits, and a document whose fields a and b are a number.
 * A range bucket has two rows, cut at k500, which node 0 drives. The first is s.row.
 */
#ifndef QUOIT_TESTS_INDEX_SCENE_H
#define QUOIT_TESTS_INDEX_SCENE_H

#include "server/core/index/build_complete_check.h"
#include "server/core/seam/index_progress.h"
#include "tests/unit/core/cluster.h"
#include "tests/unit/core/own_ring.h"

#define AGE_MS 1000u /* of purge rounds, and so of settling rounds */
#define OLD_MS 60000u
#define LONG_MS 30000u /* longer than any time-out and pause together */
#define ANY UINT32_MAX

enum told {
    NOT_TOLD,
    TOLD_NO,
    TOLD_BUILT,
    TOLD_ERROR
};

struct scene {
    struct cluster *c;
    uint32_t bucket, row;
    uint32_t lost_entries; /* puts of entries into this hidden bucket are lost; ANY: into all */
    bool loses_tokens, loses_marks;
    bool has_one_key;                            /* "k", under which those keys are sort keys */
    bool holds_pages;                            /* of the bucket, until cluster_release */
    uint32_t n_pages_spared;                     /* the next ones, which are not held */
    uint32_t n_entry_puts, n_token_puts, n_gets; /* messages between nodes */
    enum told told;
    char text[32];
};

extern struct scene s;

#define AWAIT(condition)                                                                           \
    do {                                                                                           \
        for (uint32_t ms = 0; ms < LONG_MS && !(condition); ms += CLUSTER_TICK_MS)                 \
            cluster_pass(s.c, CLUSTER_TICK_MS);                                                    \
        assert_true(condition);                                                                    \
    } while (0)

void begin_with(struct cluster_options options, enum scheme scheme, enum bucket_kind kind);
/* A range bucket of kind lww. */
void begin(void);
/* A teardown for cmocka. */
int end(void **state);
void publish(void);
const struct bucket_index *index_of(uint32_t id);
/* An index of the field, in the next ring. Returns its id. */
uint32_t define(const char *field, bool is_global);
/* Publishes a new id for the first index, and returns it. */
uint32_t rebuild(void);
/* It lasts until the next call, as does a document. */
struct key key_of(uint32_t n);
struct slice document(uint32_t number);
/* Through node 1, without an error. An empty value deletes. */
void write_value(uint32_t n, struct slice value);
void put(uint32_t n, uint32_t number);
/* Old records from `first` to below `last`, whose fields are their numbers. */
void load(uint32_t first, uint32_t last);
/* True if a majority holds the entry of record n with this number. */
bool has_entry(uint32_t id, uint32_t n, uint32_t number);
/* Of records whose fields are their numbers. */
void assert_entries(uint32_t id, uint32_t first, uint32_t last);
/* Tokens and marks, also of earlier builds. */
size_t n_tokens(uint32_t id);
/* The sum of the nodes that are not cut off. */
struct index_progress feeding_of(uint32_t id);
/* Until the index is built, and has all tokens and no lag. */
void await_fed(uint32_t id);
/* Defines and publishes a global index, and awaits it. */
uint32_t build(const char *field);
/* Until the tokens lie above all writes so far. */
void let_settle(void);
/* Sets s.told; its cookie is 7. */
void recv_told(struct worker *w, uint64_t cookie, int error, bool is_built, struct effects *out);
void begin_asking(uint32_t node, uint32_t id);
enum told ask(uint32_t node, uint32_t id);

#endif
