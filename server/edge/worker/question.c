/* question: client requests that only the control thread can answer.
 *
 *     client --frame--> worker --LETTER_QUESTION--> control (answers.c)
 *                                (a status with the ring: by way of all workers, which count)
 *            <--frame--        <--LETTER_ANSWER---- the packed response
 *
 * On a node that no ring names yet, the workers have no ring. Control has one and sends it to
 * clients, which find the members that way and continue with them.
 *
 * Admin requests travel packed as they came, and control unpacks them again. So does a write that
 * the cluster's level does not allow: only control knows which nodes are too old.
 */
#include "server/edge/worker/question.h"

#include "proto/base/err.h"
#include "proto/base/limits.h"
#include "server/edge/worker/client.h"
#include "server/edge/worker/counts.h"
#include "server/edge/worker/worker_loop.h"
#include <stdio.h>

/* Who has asked, in the audit log, if it was the node. No user can have this name. */
#define OWN_USER "(node)"

static struct slice body_of(struct slice frame)
{
    return slice_of(frame.data + LIMIT_FRAME_HEADER_BYTES, frame.len - LIMIT_FRAME_HEADER_BYTES);
}

static bool has_body(enum wire_op op)
{
    return op_table[op].handler == OP_BY_ADMIN || op_writes(op);
}

bool question_is(const struct worker_loop *wl, const struct wire_request *req)
{
    if (op_table[req->op].handler != OP_BY_WORKER)
        return true;
    if (req->op == OP_SCAN) /* the core refuses a query that needs a higher level */
        return false;
    return wl->ring ? worker_lacks_level(wl->ring, req) : req->op == OP_RING;
}

/* ---- workers ------------------------------------------------------------------------------- */

/* For a connection that takes responses, not frames. */
static void reply_unpacked(struct conn *conn, uint64_t id, const struct blob *frame)
{
    struct slice body = body_of(blob_slice(frame));
    struct wire_response res;
    struct arena arena;

    arena_init(&arena, WIRE_ARENA_BUDGET_ANY(body.len));
    if (wire_response_unpack(body, &arena, &res) == 0)
        conn_respond(conn, &res, 0);
    else
        client_send_error(conn, id, ERR_NO_MEMORY, 0, 0);
    arena_deinit(&arena);
}

/* The answer goes out, or an error in its place. */
static void reply(struct worker_loop *wl, struct conn *conn, uint64_t id, uint64_t tag,
                  const struct blob *frame, int error)
{
    struct buf *out = conn_out(conn);

    conn_answered(conn, frame ? frame->len : 0);
    if (frame && !conn_takes_answer(conn, frame->len))
        error = ERR_OVERLOADED;
    meter_answered(&wl->meters, tag, meter_outcome_of(error));
    if (error || !frame)
        client_send_error(conn, id, error, 0, 0);
    else if (conn->handler->on_response)
        reply_unpacked(conn, id, frame);
    else if (!out)
        return; /* the connection is closing */
    else if (buf_append_slice(out, blob_slice(frame)) == 0)
        conn_sent(conn);
    else
        conn_close(conn, -ERR_NO_MEMORY);
}

/* NULL: no memory. */
static struct blob *keep_body(const struct wire_request *req, struct slice body)
{
    struct buf frame = {0};
    struct blob *packed = NULL;

    if (body.len > 0)
        return blob_copy(body);
    if (wire_request_pack(req, &frame) == 0)
        packed = blob_copy(body_of(buf_slice(&frame)));
    buf_deinit(&frame);
    return packed;
}

void question_ask(struct worker_loop *wl, struct conn *conn, const struct wire_request *req,
                  struct slice body, uint64_t tag)
{
    struct letter *letter =
        wl->n_questions < QUESTIONS_MAX ? letter_new(LETTER_QUESTION, wl->index) : NULL;

    if (letter && has_body(req->op)) {
        letter->u.question.request = keep_body(req, body);
        if (!letter->u.question.request) {
            letter_free(letter);
            letter = NULL;
        }
    }
    if (!letter) {
        reply(wl, conn, req->id, tag, NULL, ERR_OVERLOADED);
        return;
    }
    client_asker(conn, &letter->u.question.asker);
    letter->u.question.conn = conn->id;
    letter->u.question.encode = conn->handler->encode;
    letter->u.question.id = req->id;
    letter->u.question.tag = tag;
    letter->u.question.members = req->op == OP_RING;
    letter->u.question.ring = req->op == OP_STATUS && req->u.status.ring;
    wl->n_questions++;
    if (letter->u.question.ring)
        counts_ask(wl, letter);
    else
        loop_post_one(wl->node->control_loop, letter);
}

void question_ask_own(struct worker_loop *wl, const struct wire_request *req)
{
    struct letter *letter;

    if (loop_now_ms(&wl->loop) < wl->own.next_ms ||
        !(letter = letter_new(LETTER_QUESTION, wl->index)))
        return;
    letter->u.question.request = keep_body(req, (struct slice){0});
    if (!letter->u.question.request) {
        letter_free(letter);
        return;
    }
    letter->u.question.asker = (struct asker){.user = OWN_USER, .from = "-"};
    letter->u.question.encode = wire_response_pack;
    wl->own.next_ms = UINT64_MAX;
    wl->n_questions++;
    loop_post_one(wl->node->control_loop, letter);
}

static void own_answered(struct worker_loop *wl, const struct blob *frame)
{
    struct wire_response res;
    struct slice why = slice_str(err_text(ERR_NO_MEMORY));
    struct arena arena;

    arena_init(&arena, WIRE_ARENA_BUDGET_ANY(frame ? frame->len : 0));
    if (frame && wire_response_unpack(body_of(blob_slice(frame)), &arena, &res) == 0)
        why = res.error.code ? res.error.text : slice_str("");
    snprintf(wl->own.refusal, sizeof(wl->own.refusal), "%.*s", (int)why.len,
             (const char *)why.data);
    wl->own.next_ms = why.len > 0 ? loop_now_ms(&wl->loop) + QUESTION_OWN_PAUSE_MS : 0;
    arena_deinit(&arena);
}

void question_answered(struct worker_loop *wl, const struct letter *letter)
{
    struct conn *conn = loop_find_conn(&wl->loop, letter->u.question.conn);

    wl->n_questions--;
    if (letter->u.question.conn == 0) /* no connection has this id */
        own_answered(wl, letter->u.question.frame);
    else if (conn)
        reply(wl, conn, letter->u.question.id, letter->u.question.tag, letter->u.question.frame,
              letter->u.question.frame ? 0 : ERR_NO_MEMORY);
}
