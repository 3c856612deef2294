/* index_list: see index_list.h. */
#include "server/edge/control/admin/index_list.h"

#include "proto/base/c_string.h"
#include "proto/query/index_fields.h"
#include "server/core/access/permissions.h"
#include "server/core/ring/indexes.h"
#include "server/edge/control/admin/answers.h"
#include "server/edge/control/cluster/cluster.h"
#include "server/edge/control/usage/partition_stats.h"

#include <stdio.h>

enum sight {
    SEES_NOTHING,
    SEES_DEFINITIONS,
    SEES_STATES,
    SEES_ALL
};

/* A list while it is being made. */
struct work {
    const struct ring *ring;
    uint32_t bucket; /* 0: all */
    struct slice scope;
    bool hides_composites;
    const struct partition_stats *sizes;
    struct access *access;
    const struct access_user *user;
    bool is_free; /* nobody is logged in, and nobody has to */
    struct arena arena;
    bool is_heard[LIMIT_MEMBERS_MAX];
};

/* ---- who may know -------------------------------------------------------------------------- */

static void find_user(struct work *w, struct cluster *c, const struct letter *letter)
{
    struct slice name = slice_str(letter->u.question.asker.user);
    uint64_t generation;

    w->is_free = name.len == 0;
    w->access = access_cache_take(&c->node->access, &generation);
    w->user = w->access && name.len ? access_find_user(w->access, name) : NULL;
}

static bool has(const struct work *w, enum access_right right, uint32_t bucket)
{
    return w->is_free || (w->user && access_has(w->user, right, bucket, (struct slice){0}));
}

/* Of a bucket that has indexes, and is asked for. */
static enum sight sight_of(const struct work *w, const struct bucket *b)
{
    struct need some = {.scope = NEED_SOME_KEYS, .rights = RIGHT_READ, .bucket = b->id};

    if (b->n_indexes == 0 || b->trashed || (w->bucket && w->bucket != b->id))
        return SEES_NOTHING;
    if (has(w, RIGHT_READ, b->id) || has(w, RIGHT_MONITOR, 0))
        return SEES_ALL;
    if (has(w, RIGHT_ADMIN, b->id))
        return SEES_STATES;
    return w->user && !permissions_lacking(w->user, &some) ? SEES_DEFINITIONS : SEES_NOTHING;
}

bool index_list_needs_sizes(struct cluster *c, const struct letter *letter,
                            const struct wire_request *req)
{
    const struct wire_ring *ring = ring_wire(c->decided);
    struct work w = {.bucket = req->u.index->bucket};
    bool needs = false;

    if (!req->u.index->details || req->ring_epoch > ring->epoch)
        return false;
    find_user(&w, c, letter);
    for (size_t i = 0; ring->definitions && i < ring->n_buckets; i++)
        needs |= sight_of(&w, &ring->definitions[i]) >= SEES_STATES;
    access_unref(w.access);
    return needs;
}

/* ---- the answer ---------------------------------------------------------------------------- */

static int tell_unheard(struct work *w, struct wire_index_result *ret)
{
    const struct wire_ring *ring = ring_wire(w->ring);
    struct slice *names = arena_alloc(&w->arena, ring->n_members * sizeof(*names));

    if (!names)
        return -ERR_NO_MEMORY;
    ret->unheard = names;
    for (uint32_t i = 0; w->sizes && i < ring->n_members; i++) {
        uint32_t node = ring_member_node(w->ring, i);

        w->is_heard[i] = node < LIMIT_NODES_MAX && w->sizes->nodes[node] >= PARTITION_STATS_UNTIDY;
        if (!w->is_heard[i])
            names[ret->n_unheard++] = ring->members[i].name;
    }
    return 0;
}

static int tell_pause(struct work *w, uint32_t node, struct slice *ret)
{
    const struct wire_ring *ring = ring_wire(w->ring);
    char text[LIMIT_ERROR_TEXT_BYTES];
    struct slice name = slice_str("a node");
    const char *kept;

    for (uint32_t i = 0; i < ring->n_members; i++)
        if (ring_member_node(w->ring, i) == node)
            name = ring->members[i].name;
    snprintf(text, sizeof(text),
             "%.*s has too little space to build it: `quoit admin status` says what to do",
             (int)name.len, (const char *)name.data);
    kept = c_string_keep(&w->arena, slice_str(text));
    if (!kept)
        return -ERR_NO_MEMORY;
    *ret = slice_str(kept);
    return 0;
}

static int tell_state(struct work *w, enum sight sight, struct wire_index_status *ret)
{
    struct index_sum sum = partition_stats_of_index(w->sizes, ret->index.id);
    struct wire_index_status all = *ret;

    index_sum_tell(&sum, ring_wire(w->ring), w->is_heard, &all);
    if (sight == SEES_ALL)
        *ret = all;
    ret->state = all.state;
    return all.state == INDEX_PAUSED ? tell_pause(w, sum.paused_node, &ret->why) : 0;
}

static int make(struct work *w, struct wire_index_result *ret)
{
    const struct wire_ring *ring = ring_wire(w->ring);
    struct wire_index_status *list =
        arena_alloc(&w->arena, (indexes_count(ring) + 1) * sizeof(*list));
    int rc = list ? tell_unheard(w, ret) : -ERR_NO_MEMORY;

    ret->epoch = ring->epoch;
    ret->indexes = list;
    for (size_t i = 0; rc == 0 && ring->definitions && i < ring->n_buckets; i++) {
        const struct bucket *b = &ring->definitions[i];
        enum sight sight = sight_of(w, b);

        for (size_t k = 0; rc == 0 && sight > SEES_NOTHING && k < b->n_indexes; k++) {
            struct wire_index_status *s = &list[ret->n_indexes];

            if (w->hides_composites && index_fields_are_composite(b->indexes[k].path))
                continue;
            ret->n_indexes++;
            *s = (struct wire_index_status){
                .index = b->indexes[k],
                .bucket = b->id,
                .bucket_name = b->name,
                .serves =
                    w->is_free || (w->user && access_has(w->user, RIGHT_READ, b->id, w->scope))};
            if (w->sizes && sight >= SEES_STATES)
                rc = tell_state(w, sight, s);
        }
    }
    return rc;
}

void index_list_answer(struct cluster *c, struct letter *letter, const struct wire_request *req,
                       const struct partition_stats *sizes)
{
    struct work w = {.ring = c->decided, .bucket = req->u.index->bucket, .sizes = sizes};
    struct wire_response res = {.type = RESULT_INDEX};
    bool lists = req->u.index->order == INDEX_LIST;
    int rc;

    w.scope = req->u.index->scope;
    w.hides_composites = lists && !req->u.index->composites;
    arena_init(&w.arena, INDEX_LIST_ARENA_BYTES);
    find_user(&w, c, letter);
    if (lists && req->ring_epoch > ring_epoch(w.ring))
        rc = -ERR_NOT_YET;
    else if (lists && w.bucket && !ring_has_bucket(w.ring, w.bucket))
        rc = -ERR_UNKNOWN_BUCKET;
    else
        rc = make(&w, &res.u.index);
    if (rc < 0)
        answers_refuse(c, letter, rc, (struct slice){0});
    else
        answers_send(c, letter, &res);
    access_unref(w.access);
    arena_deinit(&w.arena);
}
