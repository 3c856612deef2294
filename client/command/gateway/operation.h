/* operation: one read or write of a key: reads it from a request, and writes its result. Mistakes
 * go to the problem of the arguments. */
#ifndef QUOIT_COMMAND_GATEWAY_OPERATION_H
#define QUOIT_COMMAND_GATEWAY_OPERATION_H

#include "client/command/gateway/args.h"
#include "client/command/gateway/etag.h"

/* Starts zeroed, and points into itself and the exchange. */
struct operation {
    const char *bucket;
    uint32_t bucket_id; /* 0 until it is looked up */
    struct slice key, sort_key;
    struct quoit_update update;
    struct quoit_life life;
    struct preconditions preconditions;
};

static inline bool operation_writes(const struct operation *op)
{
    return op->update.kind != QUOIT_UPDATE_GET && op->update.kind != QUOIT_UPDATE_CHECK;
}

/* True for a put or delete that does not look at its key, so that any bucket takes it. */
static inline bool operation_is_plain(const struct operation *op)
{
    const struct quoit_update *u = &op->update;

    return (u->kind == QUOIT_UPDATE_PUT || u->kind == QUOIT_UPDATE_DEL) &&
           u->condition == QUOIT_IF_ANY && !u->keeps_life && !u->gives_old;
}

static inline bool operations_write(const struct operation *ops, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (operation_writes(&ops[i]))
            return true;
    return false;
}

/* From the URL, headers and body of a key's route. */
void operation_of_request(struct operation *op, enum quoit_update_kind kind, struct args *query);
/* From the `items` of a batch or transaction. After a mistake it returns NULL, and *ret_n is the
 * index of the wrong item or QUOIT_NO_ITEM. */
struct operation *operations_of_request(struct args *query, bool is_transaction, size_t *ret_n);
/* Finishes the exchange with such a mistake. */
void operations_refuse(const struct args *query, size_t item);
/* Adds the members of a successful result. */
void operation_write_result(const struct operation *op, const struct quoit_item_result *result,
                            struct envelope *e);

#endif
