/* turns_state: the core's own side of turns.h. Private to server/core. */
#ifndef QUOIT_CORE_TURNS_STATE_H
#define QUOIT_CORE_TURNS_STATE_H

#include "server/base/list.h"
#include "server/core/seam/turns.h"

struct op;

struct turns {
    struct list queues[WORK_CLASSES]; /* of struct kept_read, by overdue_ms */
    uint32_t n_queued;
    enum work_class served; /* the queue that was served last */
    /* Since the last poll. */
    uint64_t spent_us[WORK_CLASSES], all_spent_us;
    uint64_t begun_ms;            /* of the last work that was charged */
    enum work_class stretch_work; /* gets the time that nobody has reported; or WORK_CLASSES */
    uint64_t n_requests;          /* scheduler.n_requests at that poll */
    /* Of the steps whose time is reported next. */
    struct turns_piece {
        enum work_class work; /* WORK_CLASSES: none */
        bool is_timed;        /* they follow a scan with a time limit */
        bool is_batch;        /* they may begin a put or a get for each record of a page */
        bool goes_on;         /* their page is not the last */
    } piece;
    /* Learned from the reported times, in parts of a turn (turns.c). */
    uint32_t scan_parts[WORK_CLASSES], batch_parts[WORK_CLASSES];
};

void turns_init(struct worker *w);
void turns_deinit(struct worker *w);
uint64_t turns_deadline_ms(const struct worker *w);

/* Say which class of work the present step is for: by the cookie of a finished read, by a peer's
 * message, and by a slot's page for a scan that this worker coordinates. */
void turns_note_read(struct worker *w, uint64_t cookie, bool is_scan);
void turns_note_message(struct worker *w, const struct wire_peer *msg);
void turns_note_page(struct worker *w, const struct op *op, const struct wire_peer *reply);

/* Records in a page of this worker's own scan, if each gets a put or a get. At most n_max. */
uint32_t turns_batch(const struct worker *w, enum work_class work, uint32_t n_max);

#endif
