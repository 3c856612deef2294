/* bulk_note: see bulk_note.h. */
#include "client/library/bulk_note.h"

static void take_answer(const struct session_done *done)
{
    struct bulk_note *note = done->told;

    note->is_awaited = false;
}

bool bulk_note_is_done(struct bulk_note *note, struct quoit *q, uint32_t bucket,
                       enum wire_bulk_write kind, uint64_t n_records)
{
    uint32_t id = bucket ? bucket_plain_id(bucket) : BUCKET_DEFAULT;
    struct wire_bucket_request asked = {.order = BUCKET_NOTE_BULK_WRITE,
                                        .ids = &id,
                                        .n_ids = 1,
                                        .bulk = kind,
                                        .n_records = n_records};
    struct session_request req = {.wire = {.op = OP_BUCKET, .u.bucket = &asked},
                                  .timeout_ms = LIMIT_BULK_NOTE_MS,
                                  .take = take_answer,
                                  .told = note};

    if (!note->is_begun)
        note->is_awaited = session_submit(&q->session, client_uv_clock(), &req) == 0;
    note->is_begun = true;
    return !note->is_awaited;
}

void bulk_note_withdraw(struct bulk_note *note, struct quoit *q)
{
    if (note->is_awaited)
        session_withdraw(&q->session, note);
    note->is_awaited = false;
}
