/* txn_scene: three nodes, and transactions that are written as text.
 *
 *     txn_ask(s, C, "add a -30 >=30; add b 30; get a2")      gives "done 70 80 -"
 *
 * An item is `get`, `check`, `del`, `persist` and a key, or `put`, `add`, `expire`, a key and an
 * argument. Its options are `absent`, `present`, `=VALUE`, `>=NUMBER`, `@` (if it has s->version),
 * `watched` (if a WATCH gave that version), `old`, `keep`, `ttl=MS`, `hash`, `set` and `any`
 * (type). The value `#N` stands for N bytes. The item `patch` sends s->patch, and the option
 * `where` s->program. A key's first letter places it:
 *
 *     a, b, c   in the strong bucket, led by node A, B or C. The whole name is the sort key
 *     d         in the strong bucket "other", led by B
 *     o, p      in the strong bucket "own", in two partitions of its own that A leads
 *     w         in the default bucket, which is not strong
 *
 * Commands of Redis follow the items after a `|`, and `run` is the item of a key that they write:
 *
 *     txn_ask(s, C, "run a; get b | INCR a; GET b")           gives "done :1 $-1"
 *
 * B leads the decisions. So with C as the coordinator, every step for a key other than c is a
 * message between two nodes, and can meet a fault.
 */
#ifndef QUOIT_TESTS_TXN_SCENE_H
#define QUOIT_TESTS_TXN_SCENE_H

#include "server/core/record/txn_decision.h"
#include "tests/unit/core/own_ring.h"
#include "tests/unit/core/strong_scene.h"

enum {
    A,
    B,
    C
};

#define TXN_TEXT_BYTES 1024u
#define TXN_FAULTS_MAX 8u
#define TXN_STEPS_MAX 1024u
/* Long enough for an intent to be barred and finished, and shorter than a request's time-out. */
#define TXN_FREE_MS 1500u

/* One transaction of a client, with all its attempts. */
struct txn_client {
    struct wire_id id;
    struct wire_attempt attempt;
    /* The answer: "" while there is none; "done" and the value of each get, add and `old`;
     * "refused 2"; "done before"; "not done"; or an error's name, as "NOT_NUMBER item 2". */
    char text[TXN_TEXT_BYTES];
    struct wire_error error;                            /* without its text */
    struct wire_update_result results[LIMIT_TXN_ITEMS]; /* of the values only the lengths */
    size_t n_results;
    bool shows[LIMIT_TXN_ITEMS]; /* the item's value stands in `text` */
};

struct txn_fault {
    enum cluster_fate fate;
    enum wire_peer_type type; /* PEER_LEAD or PEER_LEAD_REPLY */
    uint8_t kind;             /* of the step */
    const char *key;          /* NULL: any */
};

/* A request that has gone to a leader on another node. */
struct txn_step {
    uint64_t id;
    uint32_t from;
    uint8_t kind;
    bool is_held; /* its copies are lost until it is released */
    char key[16]; /* "" for a decision */
};

struct txn_scene {
    struct strong_scene *strong; /* for faults and costs of other messages */
    struct cluster *c;
    uint32_t other, own;    /* ids of these buckets */
    uint32_t decider;       /* the node that leads the decisions of new transactions */
    uint32_t deadline_ms;   /* of new requests; 0: the default */
    bool is_silent;         /* see txn_silence */
    bool is_by_hand;        /* txn_send delivers no message */
    struct version version; /* for the option `@` */
    struct slice patch, program;
    uint64_t reservation; /* these three of new requests */
    uint32_t reserve_ms;
    bool stores_results;
    uint32_t home; /* these two of all requests */
    bool checks_home;
    struct txn_client clients[CLUSTER_BESIDE_MAX];
    struct txn_fault faults[TXN_FAULTS_MAX];
    struct txn_step steps[TXN_STEPS_MAX];
    uint32_t n_faults, n_steps;
    struct test_random random;
    enum cluster_fate (*strong_fate)(struct cluster *c, uint32_t from, uint32_t to,
                                     const struct wire_peer *msg);
    char partition_keys[4][16]; /* of a, b, c and d */
    char plain[64];             /* holds the words of the last txn_plain */
};

struct txn_scene *txn_scene_new(const struct cluster_options *options);
/* Ends all faults, and asserts that no operation and no charged byte is left in the end. */
void txn_scene_free(struct txn_scene *s);
int txn_scene_setup(void **state);
int txn_scene_teardown(void **state);
#define TXN_TEST(f) cmocka_unit_test_setup_teardown(f, txn_scene_setup, txn_scene_teardown)

/* ---- requests ---- */

/* The key borrows from `name`. */
struct key txn_key(const struct txn_scene *s, const char *name);
/* Gives the client a new id and mark, and no doubts. */
void txn_renew(struct txn_scene *s, uint32_t client);
/* Sends the client's attempt as it stands, and delivers what comes of it. No time passes. */
void txn_send(struct txn_scene *s, uint32_t client, uint32_t node, const char *items);
/* txn_renew and txn_send. */
void txn_begin(struct txn_scene *s, uint32_t client, uint32_t node, const char *items);
/* Lets time pass until the client has its answer. */
const char *txn_await(struct txn_scene *s, uint32_t client);
/* A new transaction of client 0, to its answer. It follows TERM as a client does. */
const char *txn_ask(struct txn_scene *s, uint32_t node, const char *items);
/* The same for another attempt, with the client's last one in doubt. items "": only the outcome. */
const char *txn_repeat(struct txn_scene *s, uint32_t client, uint32_t node, const char *items);
/* One item as a request of its own, for strong_ask and the like. It lasts until the next. */
struct wire_request txn_plain(struct txn_scene *s, const char *item);
/* Carries out that request, and asserts that its answer is no error. */
struct cluster_answer txn_do(struct txn_scene *s, uint32_t node, const char *item);
/* What plain gets at quorum through the node find: for "a b", as "70 -". */
const char *txn_read(struct txn_scene *s, uint32_t node, const char *keys);

/* ---- faults and costs ---- */

/* type: PEER_LEAD for the step of this kind, PEER_LEAD_REPLY for its answer. key NULL: any. */
void txn_lose(struct txn_scene *s, enum wire_peer_type type, uint8_t kind, const char *key);
void txn_hold(struct txn_scene *s, enum wire_peer_type type, uint8_t kind, const char *key);
/* Ends all faults, also those of s->strong. What was held stays so. */
void txn_mend(struct txn_scene *s);
/* Delivers what was held. The faults stay. */
void txn_release(struct txn_scene *s);
/* Delivers the message that was held last, and nothing that comes of it. */
void txn_deliver_last(struct txn_scene *s);
/* txn_mend, and delivers what was held. */
void txn_resume(struct txn_scene *s);
/* Begins client 0's transaction at C, and holds its steps of this kind. Others' steps pass. */
void txn_stop_at(struct txn_scene *s, uint8_t kind, const char *key, const char *items);
/* txn_resume, and client 0's answer. */
const char *txn_go_on(struct txn_scene *s);
/* Loses the signs of life of all coordinators, so that their intents are barred. */
void txn_silence(struct txn_scene *s);
/* Delivers a copy of each held message, and goes on holding it. Ends all faults. */
void txn_double(struct txn_scene *s);
/* Kills the node, and starts it again. */
void txn_restart(struct txn_scene *s, uint32_t node);
/* Gives all nodes s->c->ring, and delivers what comes of it. */
void txn_publish(struct txn_scene *s);
/* Lets time pass until no node has a record of the key. Needs cluster_options.purge_age_ms. */
void txn_purge(struct txn_scene *s, struct key key);
/* Sets the counts to zero, and forgets the steps. */
void txn_count(struct txn_scene *s);
/* The steps between nodes since then, as "take a, take b, commit, apply a". */
const char *txn_steps(const struct txn_scene *s);

/* ---- stores ---- */

/* The records at A, B and C, as "5>7 5 -"; one word if all have the same. "-" is no record, "x" a
 * tombstone, "5>7" an intent from 5 to 7, "5>" one that only holds its key. */
const char *txn_held(struct txn_scene *s, const char *key);
/* The same for the client's decision: "-", "x", "barred", "committed" or "closed". */
const char *txn_decision(struct txn_scene *s, uint32_t client);
/* The node's record, without its value. */
struct state txn_record(struct txn_scene *s, uint32_t node, struct key key);

/* Asserts that txn_held gives this for the key. */
#define assert_held(s, key, text) assert_string_equal(txn_held(s, key), text)

#endif
