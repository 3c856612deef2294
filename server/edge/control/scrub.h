/* scrub: has the store reread its records slowly, and logs the damage found. See scrub.c. */
#ifndef QUOIT_EDGE_SCRUB_H
#define QUOIT_EDGE_SCRUB_H

#include "storage/store.h"
#include <uv.h>

struct control;

/* Target duration of one round: a day. A damaged copy is then found long before a second copy is
 * likely to be damaged. */
#define SCRUB_ROUND_S 86400u
/* Bytes read at a time: a few milliseconds of disk time, and few wake-ups. */
#define SCRUB_SLICE_BYTES (256u << 10)
/* Bytes charged for a slice besides its records: the zone's summary. */
#define SCRUB_SLICE_COST_BYTES 8192u
/* Bytes charged for each record: its header and its place in a page. */
#define SCRUB_RECORD_COST_BYTES 64u
/* Pause after a slice that failed for lack of room or memory. */
#define SCRUB_RETRY_MS 60000u
/* Interval at which a position among the records of rows is noted on disk: a restart repeats a
 * hundredth of a round at most. */
#define SCRUB_NOTE_MS 600000u
/* The end of a round is logged if the round took at least this long, or found damage. */
#define SCRUB_TELL_ROUND_MS 600000u

/* Since the start of the process, or of a round. */
struct scrub_counts {
    uint64_t n_records, n_bytes, n_bad, n_remade, n_unreadable;
};

struct scrub {
    struct control *control;
    uv_timer_t timer;
    struct store_scrub_place at;
    struct store_scrub found; /* scratch */
    uint32_t first_zone;      /* of the round; it varies, because restarts may be frequent */
    uint64_t round_began_ms;
    uint64_t noted_ms; /* when the position was last noted, or was last outside rows */
    bool has_note;     /* the fact may hold a position */
    struct scrub_counts round, total;
    uint64_t n_rounds;
    bool asked, stopped;
};

/* Starts on the control thread. Does nothing if the configured rate is 0. */
void scrub_start(struct scrub *s, struct control *c);
/* Call when the store has woken the loop. Takes the result of a slice, if there is one. */
void scrub_woken(struct scrub *s);
/* Requests no further slices. */
void scrub_stop(struct scrub *s);

/* Milliseconds to pause after a slice of cost_bytes, at `rate` bytes a second. Pure. */
uint64_t scrub_pause_ms(uint64_t cost_bytes, uint64_t rate);
/* Default rate, in bytes a second, for a store of used_bytes. Pure. */
uint64_t scrub_rate_of(uint64_t used_bytes);

#endif
