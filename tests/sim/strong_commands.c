/* strong_commands: at level 5, every second plain add reaches its node as the command INCRBY, as
 * from a Redis client. Its reply is turned back, so that the history has an add like any other.
 */
#include "tests/sim/strong.h"

#include "server/core/redis/run.h"

static bool is_command(const struct world *w, const struct task *t)
{
    const struct search_op *op = &t->what;

    return w->txn && !w->options.patches && t->op == OP_UPDATE && op->kind == UPDATE_ADD &&
           op->condition == IF_ANY && !wire_life_is_set(&op->life) && op->name % 2;
}

void strong_word_command(const struct world *w, uint64_t id, struct wire_request *req)
{
    static uint8_t bytes[128]; /* until the step ends */
    uint32_t task = w->history.calls[id].task;
    uint8_t number[DECIMAL_BYTES], *end;
    struct slice args[] = {slice_str("incrby"), req->key.partition, {0}};
    struct redis_call call = {&redis_commands[REDIS_INCRBY], args, 3};

    if (!task || !is_command(w, &w->strong->tasks[task - 1]))
        return;
    args[2] = decimal_write(req->u.update.amount, number);
    end = redis_run_write_call(&call, redis_run_write_head(2, 0, bytes));
    req->value = slice_of(bytes, (size_t)(end - bytes));
    req->u.update = (struct wire_update){.kind = UPDATE_COMMANDS};
}

const struct wire_response *strong_read_reply(struct world *w, const struct task *t,
                                              const struct wire_response *res,
                                              struct wire_response *room)
{
    struct slice reply;

    if (!res || res->error.code || !is_command(w, t))
        return res;
    *room = *res;
    reply = res->u.update.value;
    if (reply.len == 0)
        room->error.code = ERR_UNKNOWN_OUTCOME;
    else if (slice_begins(reply, slice_str("-ERR value is not an integer")))
        room->error.code = ERR_NOT_NUMBER;
    else if (slice_begins(reply, slice_str("-ERR increment or decrement would overflow")))
        room->error.code = ERR_OVERFLOW;
    else if (reply.len > 3 && reply.data[0] == ':')
        room->u.update.value = slice_of(reply.data + 1, reply.len - 3);
    else
        sim_fail(w, "INCRBY is answered with %.*s", (int)reply.len, (const char *)reply.data);
    return room;
}
