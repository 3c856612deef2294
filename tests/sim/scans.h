/* scans: the mode `sim --scans`. Keys have sort keys, and scanners read ranges of them in many
 * pages, or delete them, beside the clients of other runs.
 *
 *   scans_keys    the run's keys, in store order      scans         queries, and the scanners
 *   scans_check   what must hold of a page            scans_delete  what must hold of range deletes
 *
 * A record is a key of the simulator like any other, so all that check.c lists holds for it too.
 * sim.h declares what the rest of the simulator calls. This file is private to the four above.
 */
#ifndef QUOIT_SIM_SCANS_H
#define QUOIT_SIM_SCANS_H

#include "tests/sim/sim.h"

#define SCANS_NAME_BYTES 8u
#define SCANS_SCANNERS 3u
/* The place before the first key that a scan comes to. */
#define SCANS_START (-1)

struct scans_key {
    uint32_t bucket;
    uint32_t partition;             /* on the shared ring */
    uint64_t token;                 /* the same; else it only stands for the partition key */
    uint8_t name[SCANS_NAME_BYTES]; /* the partition key */
    size_t name_len;
    struct slice sort;
};

/* What was written to a key, and what is known of it. */
struct scans_past {
    struct written *writes; /* all that some store was asked to keep */
    size_t n_writes, cap_writes;
    uint64_t stored_us[SIM_NODES_MAX]; /* when each node last took a record */
    struct version acked;              /* newest value that was acknowledged, at any level */
    struct version acked_quorum;       /* the same, at quorum or all */
    struct version buried;             /* newest value that a range delete has covered */
    uint64_t buried_us;                /* when that range delete ended */
};

enum scanner_stage {
    SCANNER_IDLE,
    SCANNER_STAMP, /* a range delete asks for the time */
    SCANNER_PAGES
};

/* One scan, or one range delete. It has one request under way at most. */
struct scanner {
    enum scanner_stage stage;
    uint32_t key; /* some key of the bucket and partition that it reads */
    enum wire_level level;
    struct wire_scan_request page; /* the request for the next page; its range lasts */
    bool selects;                  /* it is a select, of these keys: */
    struct wire_selection selection;
    uint8_t cursor[STORE_CURSOR_BYTES_MAX];
    int place; /* of the last key that it has passed: see scans_place */
    bool is_at_end;
    uint32_t n_pages, n_failures;
    uint64_t call;

    /* of the page under way, by key */
    struct version floors[SIM_KEYS_MAX]; /* history.floor when it was asked for */
    uint32_t eras[SIM_KEYS_MAX];         /* the same of parts_era */
    struct version lowest[SIM_KEYS_MAX]; /* lowest live value that a heard slot held throughout */
    bool is_everywhere[SIM_KEYS_MAX];    /* each slot held a live value throughout */

    /* of a range delete */
    uint64_t stamp;
    uint64_t probed; /* the highest time that a partition has told so far */
    bool has_unheard;
    uint64_t judged_ms;                        /* latest time by which its pages judged expiry */
    struct version acked[SIM_KEYS_MAX];        /* as in scans_past, when it began */
    struct version acked_quorum[SIM_KEYS_MAX]; /* the same */
    uint64_t doomed, poisoned; /* a bit per key: to be deleted with the stamp, and without */
};

_Static_assert(SIM_KEYS_MAX <= 64, "scanner.doomed has a bit for each key");

struct scans {
    struct scans_key keys[SIM_KEYS_MAX]; /* in store order */
    struct scans_past pasts[SIM_KEYS_MAX];
    struct scanner scanners[SCANS_SCANNERS];
    bool wants_values; /* false: no scan of this run does, so no page of a slot may have one */
    uint32_t deleting; /* per mille of the queries that are range deletes */
    bool is_settled;   /* all slots hold the same, and nothing is written any more */
    uint64_t refusing[SIM_KEYS_MAX]; /* highest floor that has refused a write in its partition */
};

/* ---- scans_keys.c ---- */

void scans_draw_keys(struct world *w);
/* Instead, with --partitions. */
void scans_draw_own_keys(struct world *w);
/* One of the sort keys that records may have; often one that the key at hand lacks. */
struct slice scans_draw_sort(struct world *w);
/* Bytes near the partition keys, at which a select may begin or end. */
struct slice scans_draw_bound(struct world *w);
/* True if the key has the partition key that the scanner reads, or lies in its partition, or is of
 * a bucket with its own. Its bucket is that of the scanner in all cases. */
bool scans_is_near(const struct world *w, const struct scanner *s, uint32_t key);
/* True if the key lies in the scanner's range. */
bool scans_wants(const struct world *w, const struct scanner *s, uint32_t key);
/* The number of keys that come before this one in the scanner's direction. The same function turns
 * a place into its key. */
int scans_place(const struct world *w, const struct scanner *s, int key);

/* The place of the last key that a scan has passed when it goes on at this order key. */
int scans_place_of_bound(const struct world *w, const struct scanner *s, struct slice bound);

/* ---- scans_check.c ---- */

/* True if the scanner's last call is void for the key. */
bool scans_is_void(const struct world *w, const struct scanner *s, uint32_t key);

/* Checks a page. Returns the place of its cursor, or world.n_keys if it has none. */
int scans_check_page(struct world *w, const struct scanner *s, const struct wire_scan_result *page);

/* ---- scans_delete.c ---- */

/* A range delete begins; has its stamp; has a page; is complete. */
void scans_delete_begin(struct world *w, struct scanner *s);
void scans_delete_stamp(struct world *w, struct scanner *s);
void scans_delete_page(struct world *w, struct scanner *s, const struct wire_response *res);
void scans_delete_end(struct world *w, const struct scanner *s);
/* A worker sends a message. If it opens a floor, late deletes follow. */
void scans_delete_lurk(struct world *w, const struct wire_peer *msg);
/* A node is about to acknowledge a delete with a stamp under this version. */
void scans_delete_check_reply(struct world *w, const struct worker *worker, uint64_t id,
                              struct version v);

#endif
