/* trash: see trash.h. */
#include "client/library/trash.h"

#include <assert.h>

#include "client/library/handle.h"
#include "proto/results/partitions.h"
#include "proto/results/sized.h"
#include "proto/results/status.h"

static_assert((int)QUOIT_TRASH_ERASE == TRASH_ERASE && QUOIT_TRASH_MS_MIN == LIMIT_TRASH_MS_MIN &&
                  QUOIT_TRASH_MS_MAX == LIMIT_TRASH_MS,
              "the orders and limits of quoit.h are those of the wire");

int trash_fill(const struct wire_trash_result *from, struct arena *arena,
               struct quoit_trash *theirs)
{
    const struct quoit_trash_item **list = arena_alloc(arena, (from->n_items + 1) * sizeof(*list));
    struct quoit_trash_item *items = arena_alloc(arena, (from->n_items + 1) * sizeof(*items));
    struct quoit_trash ours = {
        .epoch = from->epoch, .grace_ms = from->grace_ms, .items = list, .n_items = from->n_items};
    bool ok = list && items;

    for (size_t i = 0; ok && i < from->n_items; i++) {
        const struct wire_trashed *drop = &from->items[i].drop;

        items[i] = (struct quoit_trash_item){
            .drop = drop->epoch,
            .is_bucket = drop->name.len > 0,
            .keys = partitions_interval(arena, &from->items[i].keys, NULL, &ok),
            .dropped_ms = drop->at_ms,
            .until_ms = drop->until_ms,
            .by = status_text(arena, drop->by, &ok)};
        list[i] = &items[i];
    }
    if (!ok)
        return -ERR_NO_MEMORY;
    sized_write(theirs, &ours, sizeof(ours));
    return 0;
}

int quoit_trash_async(struct quoit *q, const struct quoit_trash_request *request,
                      struct quoit_trash *told, const struct quoit_options *options,
                      quoit_callback callback, void *ctx)
{
    struct quoit_trash_request r;
    struct wire_trash_request asked;
    struct wire_request req = {.op = OP_TRASH, .u.trash = &asked};

    if (!request || !sized_valid(request) || !sized_read(&r, sizeof(r), request) ||
        (told && !sized_valid(told))) {
        q->wrong = WIRE_MALFORMED "the size of a struct was not set, or a field is set that this "
                                  "version of libquoit does not know";
        return -ERR_BAD_REQUEST;
    }
    asked = (struct wire_trash_request){.order = (enum wire_trash_order)r.order,
                                        .grace_ms = r.grace_ms,
                                        .keys = {.bucket = bucket_plain_id(r.bucket),
                                                 .prefix = slice_of(r.prefix.data, r.prefix.len),
                                                 .start = slice_of(r.start.data, r.start.len),
                                                 .end = slice_of(r.end.data, r.end.len)},
                                        .name = slice_str(r.name ? r.name : ""),
                                        .drop = r.drop};
    return handle_submit_admin(q, &req, told, 0, options, callback, ctx);
}
