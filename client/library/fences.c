/* fences: see fences.h. */
#include "client/library/fences.h"

#include <assert.h>

#include "client/library/handle.h"
#include "proto/results/sized.h"

static_assert((int)QUOIT_FENCE_FORGET == FENCE_FORGET, "the orders are those of the wire");

int fences_fill(const struct wire_fence_result *from, struct quoit_fence *theirs)
{
    struct quoit_fence ours = {.generation = from->generation, .is_confirmed = from->is_confirmed};

    sized_write(theirs, &ours, sizeof(ours));
    return 0;
}

int quoit_fence_async(struct quoit *q, const struct quoit_fence_request *request,
                      struct quoit_fence *told, const struct quoit_options *options,
                      quoit_callback callback, void *ctx)
{
    struct wire_fence_request asked;
    struct wire_request req = {.op = OP_FENCE, .u.fence = &asked};
    struct quoit_fence_request r;

    if (!request || !sized_valid(request) || !sized_read(&r, sizeof(r), request) ||
        (told && !sized_valid(told))) {
        q->wrong = WIRE_MALFORMED "the size of a fence's struct was not set, or a field is set "
                                  "that this version of libquoit does not know";
        return -ERR_BAD_REQUEST;
    }
    asked = (struct wire_fence_request){
        .order = (enum wire_fence_order)r.order,
        .keys = {.bucket = r.bucket ? bucket_plain_id(r.bucket) : BUCKET_DEFAULT,
                 .prefix = slice_of(r.prefix.data, r.prefix.len),
                 .start = slice_of(r.start.data, r.start.len),
                 .end = slice_of(r.end.data, r.end.len)},
        .generation = r.generation,
        .archive_id = r.archive_id};
    return handle_submit_admin(q, &req, told, 0, options, callback, ctx);
}

void quoit_set_live_only(struct quoit *q, bool is_on)
{
    q->session.common_flags = is_on ? SESSION_LIVE_ONLY : 0;
}
