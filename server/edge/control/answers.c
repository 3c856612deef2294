/* answers: what clients ask by way of their workers (question.c), one at a time.
 *
 *     LETTER_QUESTION --> waits --> a plan, an order to a job   admin.c
 *                                   the members                 here
 *                                   the status                  status.c
 *     LETTER_ANSWER   <------------ the packed response
 *
 * Control has a cluster to look after, and a plan for a large one can take it a tenth of a second:
 * it answers one question in each wake-up, so that gossip never waits for more than that.
 *
 * A status is put together at once. A plan that is committed, or an order to a job, is answered
 * when the register has decided: its letter waits with admin.c.
 */
#include "server/edge/control/answers.h"

#include "proto/err.h"
#include "server/core/value/ring.h"
#include "server/edge/control/control.h"
#include "server/edge/control/status.h"
#include "server/edge/worker/worker_loop.h"

static void tell_members(struct control *c, struct letter *letter)
{
    struct wire_response res = {.type = RESULT_RING};

    if (!c->ring) {
        question_refuse(c, letter, ERR_NOT_READY, (struct slice){0});
        return;
    }
    res.u.ring = ring_wire(c->ring);
    question_answer(c, letter, &res);
}

void question_take(struct control *c, struct letter *letter)
{
    list_append(&c->questions, &letter->link);
}

void question_next(struct control *c)
{
    struct letter *letter;

    if (list_empty(&c->questions))
        return;
    letter = letters_pop(&c->questions);
    if (!list_empty(&c->questions))
        loop_wake(&c->loop);
    if (letter->u.question.request)
        admin_take(&c->admin, c, letter);
    else if (letter->u.question.members)
        tell_members(c, letter);
    else
        status_answer(c, letter);
}
