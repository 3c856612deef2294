/* scan_scene: a client of node 0 reads ranges from three slots whose records a test has set.
 *
 * Nothing repairs the slots: every message but those of scans is lost. Requests and replies are
 * packed and unpacked. Pages are written down as text:
 *
 *     a=1 b=2 | | c=3      three pages, the second empty; sort key = value
 *     ann/a=1              in a scan of a partition, the partition key comes first
 *     a b                  without values
 *     #2                   a count
 *     a=1 ...              the last page that was read has a cursor
 *     a@3 (n1, n2)         every_replica: the version, and the nodes that were not heard
 *     NO_QUORUM            an error
 *
 * Bytes that are not printable are written as <ff>, more than 16 bytes as <400 bytes>.
 */
#ifndef QUOIT_TESTS_SCAN_SCENE_H
#define QUOIT_TESTS_SCAN_SCENE_H

#include "tests/unit/core/cluster.h"

/* Sets of nodes. */
#define N0 1u
#define N1 2u
#define N2 4u
#define EVERY (N0 | N1 | N2)

#define SCENE_DEADLINE_MS 1000u

struct scene {
    struct cluster *c;
    struct key key;     /* scene_write sets its sort key; the partition key is "k" at first */
    uint32_t partition; /* of "k" */
    struct wire_request request;    /* for all of "k" at level all, until a test changes it */
    struct wire_scan_request *scan; /* of the request */
    uint32_t silent;                /* nodes whose pages are lost */
    uint32_t late;                  /* nodes whose pages wait for scene_release */
    size_t n_sent, value_bytes;     /* in the pages of other nodes: records, bytes of values */
    char text[4096];
    char why[LIMIT_ERROR_TEXT_BYTES]; /* the last error, in words */
    uint8_t cursor[LIMIT_CURSOR_BYTES];
    struct buf frame;
    struct arena arena;
};

/* Fixtures of cmocka. The scene is in *state. */
int scene_set_up(void **state);
int scene_tear_down(void **state);
#define scene_test(f) cmocka_unit_test_setup_teardown(f, scene_set_up, scene_tear_down)

/* Version 1 is a minute old; higher numbers are newer. value NULL: a tombstone. */
struct state scene_state(const struct scene *s, uint32_t version, const char *value);
void scene_write_state(struct scene *s, uint32_t nodes, const char *sort, struct state state);
void scene_write(struct scene *s, uint32_t nodes, const char *sort, uint32_t version,
                 const char *value);
/* One record for each character, which is its sort key and, unless `deleted`, its value. */
void scene_write_each(struct scene *s, uint32_t nodes, const char *sorts, uint32_t version,
                      bool deleted);
/* The number-th partition key with this prefix that lies in s->partition under s->key.bucket. */
struct slice scene_key_beside(const struct scene *s, const char *prefix, uint32_t number,
                              char text[32]);
/* Makes the request one for the partition of "k". */
void scene_want_partition(struct scene *s);
uint32_t scene_slot_of(const struct scene *s, uint32_t node);
/* The node's slot opens and closes this purge floor. */
void scene_close_floor(struct scene *s, uint32_t node, struct purge_floor floor);

/* Asks for one page, and lets no time pass. Returns s->text, which is "waits" until the reply
 * comes. The request then has the reply's cursor. */
const char *scene_page(struct scene *s);
/* Asks for pages until one has no cursor. */
const char *scene_pages(struct scene *s);
/* Delivers the pages that are late. No node is late from then on. */
void scene_release(struct scene *s);

#endif
