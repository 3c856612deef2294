/* queries: `sim --queries`, which goes with every other mode. Values are JSON, queriers ask for
 * match pages as the library plans them, and an operator creates, drops and rebuilds indexes. With
 * --ordered, each global index has the other field as its order.
 *
 *   queries         the queriers, page by page        queries_check  what must hold of answers
 *   queries_values  documents, and their kinds        queries_index  the operator; entries on disks
 *   queries_draw    a text, and what it matches       queries_end    quiet times, and stories
 *   queries_plan    from the text to its requests
 */
#ifndef QUOIT_SIM_QUERIES_H
#define QUOIT_SIM_QUERIES_H

#include "proto/query/partial_result.h"
#include "server/core/request/global_index_entry.h"
#include "tests/sim/queries_values.h"

/* One more, the last, asks only what queries_end.c gives it. */
#define QUERIERS 3u
#define QUERIES_PALETTE_MAX 6u
#define QUERIES_PARAMETERS_MAX 32u
#define QUERIES_NAME_BYTES 16u
/* Global indexes of one run. */
#define QUERIES_HIDDEN_MAX 12u

enum form {
    FORM_RECORDS, /* SELECT * */
    FORM_ROWS,    /* SELECT id, n, s */
    FORM_COUNT,   /* SELECT count(*) */
    FORM_GROUPS,  /* SELECT n, count(*), sum(id) ... GROUP BY n */
    FORM_TOP,     /* SELECT id ... ORDER BY id DESC LIMIT n_top */
    N_FORMS
};

/* A query, and what it means to the model. */
struct inquiry {
    uint32_t key; /* some key of its bucket */
    enum wire_level level;
    enum form form;
    uint32_t n_top;
    bool is_lookup;  /* it names a global index */
    bool seeks_many; /* with IN. The library then folds by itself, so it has plain rows here */
    bool is_ordered, descends; /* of a lookup: its index has an order; it asks for the reverse */
    enum field_name order;
    char text[4096];
    size_t text_len;
    struct parameter {
        uint8_t bytes[QUERIES_NAME_BYTES];
        size_t len;
    } parameters[QUERIES_PARAMETERS_MAX];
    uint32_t n_parameters;
    uint8_t only[2 * (2 + QUERIES_NAME_BYTES)]; /* the prefixes of a screened user */
    size_t only_len;
    uint64_t visible;               /* a bit for each key of the bucket that the user may read */
    uint64_t matches[SIM_KEYS_MAX]; /* a bit for each kind with which the key must be given */
};

/* What was known of the keys at some time. */
struct outset {
    uint64_t us;
    struct version floors[SIM_KEYS_MAX];
    uint32_t eras[SIM_KEYS_MAX];
    uint64_t earliest_ms, latest_ms; /* of the times by which its nodes could judge expiry since */
};

/* One query. It has one request under way at most. */
struct querier {
    bool is_busy, is_asking;
    struct inquiry inquiry;
    struct query_plan *plan;
    struct partial_result *fold; /* NULL if it gives plain rows */
    uint32_t part, n_parts, n_pages, n_failures;
    struct wire_scan_request page; /* the next request */
    uint8_t cursor[LIMIT_CURSOR_BYTES];
    uint64_t call;

    struct outset began, sent; /* of the query; of its last page */
    /* A bit for each key: it was dropped or opened meanwhile; was given; was given by this part. */
    uint64_t void_keys, given, given_in_part;
    struct version versions[SIM_KEYS_MAX]; /* with which they were */
    struct field last; /* of an ordered lookup: the order value of its part's latest row */
    uint64_t n_matches, n_read;
    bool is_whole; /* it has ended; a global index has lacked no match */
};

/* A state in which a key may have been given. */
struct sight {
    uint32_t key, kind;
    uint64_t id; /* 0: it is no document */
};

/* A record of a hidden bucket. All tokens of a bucket count as one. */
struct index_entry {
    uint32_t bucket;
    int record; /* the key that it names; -1: none */
    uint8_t key[QUERIES_NAME_BYTES], sort[ENTRY_SORT_BYTES_MAX];
    size_t key_len, sort_len;
};

struct entry_write {
    uint32_t entry;
    struct version version;
    bool deleted;
    uint32_t nodes; /* a bit for each whose store was asked */
};

/* A global index, which may have been dropped since. */
struct hidden {
    uint32_t bucket, key; /* of its entries; some key of its base */
    enum field_name field;
};

struct queries {
    struct querier queriers[QUERIERS + 1];
    uint32_t
        palette[QUERIES_PALETTE_MAX]; /* the run's kinds. The first two differ in both fields */
    uint32_t n_palette;
    uint64_t pause_us; /* between two orders for indexes, at most */
    bool has_ordered;
    uint64_t exact; /* a bit for each key that was read at all, and is not written since */
    struct sight *sights;
    size_t n_sights, cap_sights;

    struct hidden hidden[QUERIES_HIDDEN_MAX];
    uint32_t n_hidden;
    struct index_entry *entries;
    size_t n_entries, cap_entries;
    struct entry_write *writes;
    size_t n_writes, cap_writes;
    uint32_t late;           /* per mille of the writes of entries that are late */
    uint64_t jammed_us;      /* until this time disks refuse entries, and take tokens */
    uint64_t holding_us;     /* until this time the answers to gets are held back */
    uint32_t held_partition; /* those of its slots, and of all leaders */
};

/* ---- for the rest of the simulator: these do nothing, and draw nothing, in other runs ---- */

void queries_choose(struct world *w);
/* Needs the keys, and edits the first ring. */
void queries_init(struct world *w);
void queries_free(struct world *w);
/* The kind of a new value. */
uint32_t queries_draw_kind(struct world *w);
/* Does to a request what the door does for a user who may read only some prefixes. */
void queries_screen(const struct world *w, uint64_t id, struct wire_request *req);
/* A worker is about to take a step; sends a message. */
void queries_note_step(struct world *w, const struct node *n, uint32_t worker);
void queries_note_sent(struct world *w, const struct wire_peer *msg);
/* A disk is asked to keep a record. False: it is not of a hidden bucket. */
bool queries_note_entry(struct world *w, const struct node *n, const struct store_op *op);
/* The global index whose entries the bucket has or has had, or NULL. */
const struct hidden *queries_hidden_of(const struct world *w, uint32_t bucket);
/* True if a disk refuses these operations. */
bool queries_jam(const struct world *w, const struct store_op *ops, size_t n_ops);
/* How much later than others the message comes. */
uint64_t queries_delays(struct world *w, const struct wire_peer *msg);
/* The records that hidden buckets have had, and the partition of each now, or RING_CLOSED. */
uint32_t queries_n_entries(const struct world *w);
uint32_t queries_partition(const struct world *w, uint32_t entry);
/* True if they fill the partition, and one dead record among them is not worth a purge round. */
bool queries_crowd(const struct world *w, uint32_t partition);
/* Now and then that of some entry; else RING_CLOSED. */
uint32_t queries_some_partition(struct world *w);
/* Nothing is written: queries have one right answer, and global indexes become complete. */
void queries_settle(struct world *w);
/* The same for the last time, and stories. */
void queries_finish(struct world *w);

/* ---- only for runs with queries ---- */

/* queries.c */
void queries_act(struct world *w, uint32_t index);
void queries_fill_request(const struct world *w, const struct call *c, struct wire_request *req);
/* A querier's call has ended. res NULL: without an answer. */
void queries_answer(struct world *w, uint64_t id, const struct wire_response *res);
/* Mostly a strong key, if there is one. */
uint32_t queries_draw_key(struct world *w);
/* The last querier asks for the first page of its inquiry, through that node. */
void queries_begin(struct world *w, uint32_t node);
/* The same for all pages. It begins no page after `us`. */
const struct querier *queries_ask(struct world *w, uint32_t node, uint64_t us);

/* queries_draw.c */
void queries_draw(struct world *w, uint32_t key, struct inquiry *ret);
/* For the records whose field is as in that kind. index: the name of a global one, or NULL. */
void queries_state(struct world *w, uint32_t key, enum field_name field, uint32_t kind,
                   const char *index, struct inquiry *ret);

/* queries_plan.c */
/* Sets q->plan and q->n_parts by one of the latest rings. False: it lacks the bucket or index. */
bool queries_plan(struct world *w, struct querier *q);
void queries_plan_free(struct querier *q);
const struct program *queries_program(const struct querier *q);
/* The request for the first page of q->part. It borrows from the plan. */
struct wire_scan_request queries_first_page(const struct querier *q);

/* queries_check.c */
void queries_check_page(struct world *w, struct querier *q, const struct wire_scan_result *page);
/* The last page has come. */
void queries_check_end(struct world *w, struct querier *q);
/* A bit for each key that may have had a value with this field since the querier began. */
uint64_t queries_may_have(struct world *w, const struct querier *q, enum field_name field);

/* queries_index.c */
void queries_order_index(struct world *w);
/* The names of indexes tell their kind and field. */
const char *queries_index_name(bool is_global, enum field_name field);
/* True if the newest ring has the index. */
bool queries_has_index(const struct world *w, const struct hidden *index);
/* The live entries of the index that name the key. Sets *differs, unless that is NULL, if some slot
 * lacks one of them. */
uint32_t queries_count_entries(const struct world *w, const struct hidden *index, uint32_t key,
                               bool *differs);

#endif
