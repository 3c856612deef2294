/* strong_scene: three nodes with a strong bucket, and numbered keys in partition 0 of it.
 *
 * The keys share a partition key and differ in their sort key, so one range holds them in the order
 * of their numbers. Nodes are named by the order in which they are asked to lead: a, b, z.
 * Only messages between two nodes are counted, or meet a fault; a node's own slot always hears it.
 */
#ifndef QUOIT_TESTS_STRONG_SCENE_H
#define QUOIT_TESTS_STRONG_SCENE_H

#include "tests/unit/core/cluster.h"

#define ANY UINT32_MAX
#define STRONG_KEYS_MAX 400u
#define STRONG_FAULTS_MAX 8u

struct strong_fault {
    enum cluster_fate fate;
    enum wire_peer_type type; /* PEER_NONE: any */
    uint32_t from, to;        /* or ANY */
};

struct strong_scene {
    struct cluster *c;
    uint32_t bucket;
    uint32_t a, b, z; /* with two replicas z has no slot */
    struct strong_fault faults[STRONG_FAULTS_MAX];
    uint32_t n_faults;
    uint32_t n_questions; /* gets in a term that reached their fate, since strong_count */
    void *ctx;            /* the test's */
    char partition_key[32], sort_keys[STRONG_KEYS_MAX][8];
};

/* All nodes are up, with clocks that are right. options: NULL for three replicas. */
struct strong_scene *strong_scene_new(const struct cluster_options *options);
void strong_scene_free(struct strong_scene *s);
/* For cmocka: the state is a scene of three replicas. */
int strong_scene_setup(void **state);
int strong_scene_teardown(void **state);
#define STRONG_TEST(f) cmocka_unit_test_setup_teardown(f, strong_scene_setup, strong_scene_teardown)

/* ---- faults and costs ---- */

void strong_lose(struct strong_scene *s, enum wire_peer_type type, uint32_t from, uint32_t to);
void strong_hold(struct strong_scene *s, enum wire_peer_type type, uint32_t from, uint32_t to);
/* Ends all faults. What was held stays so until cluster_release. */
void strong_mend(struct strong_scene *s);
/* Sets the counts of messages and syncs to zero. */
void strong_count(struct strong_scene *s);
/* Requests since then, as "lead 1 promise 2 question 2 get 1 put 2", without those that are 0. */
const char *strong_cost(const struct strong_scene *s);
struct worker_stats strong_stats_of(const struct strong_scene *s, uint32_t node);

/* ---- requests ---- */

struct key strong_key_of(const struct strong_scene *s, uint32_t number);
struct wire_request strong_get(const struct strong_scene *s, uint32_t number);
/* value NULL: a delete. */
struct wire_request strong_put(const struct strong_scene *s, uint32_t number, const char *value);
struct wire_request strong_add(const struct strong_scene *s, uint32_t number, int64_t amount);
/* A put if the key has the value `old`; NULL: if it has none. */
struct wire_request strong_swap(const struct strong_scene *s, uint32_t number, const char *old,
                                const char *value);
/* Sends the request to the node, and delivers what comes of it. No time passes. */
void strong_begin(struct strong_scene *s, uint32_t node, struct wire_request r);
/* The same, and lets time pass until it is answered. */
struct cluster_answer strong_ask(struct strong_scene *s, uint32_t node, struct wire_request r);
/* The same, and asserts that the answer is no error. */
struct cluster_answer strong_do(struct strong_scene *s, uint32_t node, struct wire_request r);
/* What a get at quorum through the node finds; "-": nothing. */
const char *strong_read(struct strong_scene *s, uint32_t node, uint32_t number);
/* The cluster's time as an hlc. */
uint64_t strong_now(const struct strong_scene *s);

/* ---- slots ---- */

/* The node's record, without its value. */
struct state strong_record(struct strong_scene *s, uint32_t node, uint32_t number);
/* The values at a, b and z, as "new old -". "-" is no record, "x" a tombstone. */
const char *strong_held(struct strong_scene *s, uint32_t number);
uint32_t strong_slot(const struct strong_scene *s, uint32_t node);
/* Asks the node's slot for a promise, as another leader would. Its error; the rest in c->hand. */
int strong_promise(struct strong_scene *s, uint32_t node, uint64_t term);
/* The lowest term that the node's slot serves. */
uint64_t strong_lowest_term(struct strong_scene *s, uint32_t node);
/* Lets a leader's write reach its own slot alone, until the deadline has passed. */
struct cluster_answer strong_strand(struct strong_scene *s, uint32_t node, struct wire_request r);

#endif
