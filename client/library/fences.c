/* fences: see fences.h. */
#include "client/library/fences.h"
#include "client/library/cluster_identity.h"

#include <assert.h>

#include "client/library/handle.h"
#include "client/library/unfiltered_reads.h"
#include "proto/base/bytes.h"
#include "proto/results/sized.h"
#include "proto/results/status.h"
#include "proto/unfiltered.h"

static_assert((int)QUOIT_FENCE_FORGET == FENCE_FORGET && (int)QUOIT_STANDBY_NOTE == STANDBY_NOTE &&
                  (int)QUOIT_STANDBY_PROMOTED == STANDBY_PROMOTED,
              "the orders and states are those of the wire");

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
        .archive_id = r.archive_id,
        .keep_ms = r.keep_ms};
    return handle_submit_admin(q, &req, told, 0, options, callback, ctx);
}

void quoit_set_live_only(struct quoit *q, bool is_on)
{
    q->session.common_flags = is_on ? SESSION_LIVE_ONLY : 0;
}

int fences_fill_standbys(const struct wire_standby_result *from, struct arena *arena,
                         struct quoit_standbys *theirs)
{
    struct builder b = {arena};
    struct quoit_standbys ours = {.epoch = from->epoch,
                                  .list = status_standbys(&b, from->standbys, from->n_standbys),
                                  .n = from->n_standbys};

    return builder_finish(&b, theirs, &ours, sizeof(ours));
}

int quoit_standby_async(struct quoit *q, const struct quoit_standby_request *request,
                        struct quoit_standbys *told, const struct quoit_options *options,
                        quoit_callback callback, void *ctx)
{
    struct wire_standby_target targets[LIMIT_BUCKETS_MAX] = {0};
    struct wire_standby_request asked;
    struct wire_request req = {.op = OP_STANDBY, .u.standby = &asked};
    struct quoit_standby_request r;

    if (!request || !sized_valid(request) || !sized_read(&r, sizeof(r), request) ||
        (told && !sized_valid(told)) || r.n_targets > (r.targets ? LIMIT_BUCKETS_MAX : 0)) {
        q->wrong = WIRE_MALFORMED "a standby's struct has a wrong size, or too many targets";
        return -ERR_BAD_REQUEST;
    }
    for (size_t i = 0; i < r.n_targets; i++) {
        const struct quoit_standby_target *t = &r.targets[i];

        targets[i] = (struct wire_standby_target){.bucket = t->bucket ? bucket_plain_id(t->bucket)
                                                                      : BUCKET_DEFAULT,
                                                  .prefix = slice_of(t->prefix.data, t->prefix.len),
                                                  .generation = t->generation,
                                                  .caught_up_age_ms = t->caught_up_age_ms,
                                                  .complete_age_ms = t->complete_age_ms};
    }
    asked = (struct wire_standby_request){.order = (enum wire_standby_order)r.order,
                                          .state = (enum wire_standby_state)r.state,
                                          .targets = targets,
                                          .n_targets = r.n_targets,
                                          .peer = r.peer,
                                          .mirror = r.mirror,
                                          .primary = slice_str(r.primary ? r.primary : "")};
    return handle_submit_admin(q, &req, told, 0, options, callback, ctx);
}

void quoit_set_mirror(struct quoit *q, uint64_t mirror)
{
    q->session.mirror = mirror;
}

void unfiltered_reads_require(struct quoit *q)
{
    q->read_mirror = MIRROR_UNFILTERED;
}

bool cluster_has_member_out(const struct quoit *q)
{
    return q->session.route && wire_ring_has_member_out(route_ring(q->session.route));
}

uint64_t cluster_identity_of(const struct quoit *q)
{
    return bytes_get_be(q->session.cluster_id.b, sizeof(uint64_t)) ^ q->session.ring_seed;
}

unsigned cluster_count_descriptors(const struct quoit *q)
{
    const struct pool *p = &q->session.pool;
    unsigned n = 5; /* of its event loop */

    for (uint32_t i = 0; i < p->n_targets; i++)
        for (uint32_t lane = 0; lane < p->targets[i]->n_conns; lane++)
            n += p->targets[i]->conns[lane].state != POOL_IDLE;
    return n;
}

bool cluster_has_standby(const struct quoit *q)
{
    return q->has_standby;
}
