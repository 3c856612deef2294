/* bulk_note: tells the cluster's history that a range delete, UPDATE or DELETE begins.
 *
 * The caller waits for the answer before its first write, so a restore to the entry's time has none
 * of them. It goes on after any answer: an older cluster records nothing, and one that lacks a
 * majority of its voters may still take writes.
 */
#ifndef QUOIT_CLIENT_BULK_NOTE_H
#define QUOIT_CLIENT_BULK_NOTE_H

#include "client/library/handle.h"

struct bulk_note {
    bool is_begun, is_awaited;
};

/* Sends the note at the first call. True once the writes may begin. n_records 0: not known. */
bool bulk_note_is_done(struct bulk_note *note, struct quoit *q, uint32_t bucket,
                       enum wire_bulk_write kind, uint64_t n_records);
/* Call it before *note is freed. */
void bulk_note_withdraw(struct bulk_note *note, struct quoit *q);

#endif
