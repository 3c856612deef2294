/* indexes: see indexes.h. Callers give paths as text, and nodes store them packed. The node
 * validates names, paths and tags against the bucket. */
#include "client/library/indexes.h"

#include <assert.h>
#include <stdio.h>

#include "client/library/handle.h"
#include "proto/query/index_fields.h"
#include "proto/results/builder.h"
#include "proto/results/sized.h"

/* equal by value, which is the point: NOLINTNEXTLINE(misc-redundant-expression) */
static_assert(QUOIT_INDEXES_MAX == LIMIT_INDEXES_MAX, "limit");
static_assert((int)QUOIT_INDEX_READY == INDEX_READY && (int)QUOIT_INDEX_PAUSED == INDEX_PAUSED,
              "the states of quoit.h are those of the wire");

/* ---- results ------------------------------------------------------------------------------- */

static struct quoit_index index_of(struct builder *b, const struct wire_index_status *from)
{
    char path[PATH_TEXT_BYTES] = "", order[PATH_TEXT_BYTES] = "";
    struct index_fields fields;

    if (index_fields_read(from->index.path, &fields)) {
        index_fields_print(&fields, path);
        if (fields.order.len > 0)
            path_print(fields.order, true, order);
    }
    return (struct quoit_index){.size = sizeof(struct quoit_index),
                                .bucket = from->bucket,
                                .name = builder_text(b, from->index.name),
                                .path = builder_text(b, slice_str(path)),
                                .is_global = from->index.entries != 0,
                                .tag = builder_text(b, from->index.on),
                                .id = from->index.id,
                                .bucket_name = builder_text(b, from->bucket_name),
                                .serves = from->serves,
                                .state = (enum quoit_index_state)from->state,
                                .permille = from->permille,
                                .lag_ms = from->lag_ms,
                                .n_entries = from->n_entries,
                                .n_bytes = from->n_bytes,
                                .why = builder_text(b, from->why),
                                .order_by = builder_text(b, slice_str(order))};
}

int indexes_fill(const struct wire_index_result *from, struct arena *arena,
                 struct quoit_indexes *theirs)
{
    struct builder b = {arena};
    const struct quoit_index *const *list =
        BUILD_LIST(&b, struct quoit_index, from->n_indexes, index_of(&b, &from->indexes[i]));
    struct quoit_indexes ours = {
        .epoch = from->epoch,
        .indexes = list,
        .n_indexes = from->n_indexes,
        .unheard = {builder_texts(&b, from->unheard, from->n_unheard), from->n_unheard}};

    return builder_finish(&b, theirs, &ours, sizeof(ours));
}

/* ---- asking -------------------------------------------------------------------------------- */

static int submit(struct quoit *q, const struct wire_index_request *asked,
                  struct quoit_indexes *told, const struct quoit_options *options,
                  quoit_callback callback, void *ctx)
{
    struct wire_request req = {.op = OP_INDEX, .u.index = asked};

    if (told && !sized_valid(told))
        return handle_wrong(q, WIRE_MALFORMED "the size of struct quoit_indexes was not set");
    return handle_submit_admin(q, &req, told, 0, options, callback, ctx);
}

/* As index_fields_parse. */
static const char *read_local(struct slice path, struct slice order, struct path *ret,
                              struct slice *ret_rest)
{
    size_t at;
    const char *why = path_parse(path, ret, &at);

    *ret_rest = order.len > 0 ? order : slice_from(path, at);
    if (order.len > 0)
        return "only a global index has an order";
    return why || at == path.len ? why
                                 : "an index has one field unless it is global, and a name with "
                                   "such a character needs \"quotes\"";
}

static int read_fields(struct quoit *q, const struct quoit_index *index, struct path *ret)
{
    struct slice paths = slice_str(index->path ? index->path : ""), rest;
    struct slice order = slice_str(index->order_by ? index->order_by : "");
    const char *why = index->is_global ? index_fields_parse(paths, order, ret, &rest)
                                       : read_local(paths, order, ret, &rest);
    bool is_order = order.len > 0 && rest.data + rest.len == order.data + order.len;

    if (!why)
        return 0;
    snprintf(q->refusal.text, sizeof(q->refusal.text), "the %s is wrong at byte %zu: %s",
             is_order ? "order" : "path", (is_order ? order : paths).len - rest.len + 1, why);
    return handle_wrong(q, q->refusal.text);
}

static int change(struct quoit *q, enum wire_index_order order, const struct quoit_index *theirs,
                  struct quoit_indexes *told, const struct quoit_options *options,
                  quoit_callback callback, void *ctx)
{
    struct wire_index_request asked = {.order = order};
    struct quoit_index index;
    struct path path;

    if (!theirs || !sized_valid(theirs) || !sized_read(&index, sizeof(index), theirs))
        return handle_wrong(q, WIRE_MALFORMED
                            "the size of struct quoit_index was not set, or a field is "
                            "set that this version of libquoit does not know");
    asked.bucket = index.bucket ? bucket_plain_id(index.bucket) : BUCKET_DEFAULT;
    asked.name = slice_str(index.name ? index.name : "");
    if (order == INDEX_CREATE) {
        if (read_fields(q, &index, &path) < 0)
            return -ERR_BAD_REQUEST;
        asked.path = path_slice(&path);
        asked.composites = index_fields_are_composite(asked.path); /* older nodes: UNSUPPORTED */
        asked.is_global = index.is_global;
        asked.on = slice_str(index.tag ? index.tag : "");
    } else {
        asked.id = index.id;
    }
    return submit(q, &asked, told, options, callback, ctx);
}

int quoit_index_list_async(struct quoit *q, uint32_t bucket, bool details,
                           struct quoit_indexes *told, const struct quoit_options *options,
                           quoit_callback callback, void *ctx)
{
    struct wire_index_request asked = {
        .bucket = bucket_plain_id(bucket), .details = details, .composites = true};

    return submit(q, &asked, told, options, callback, ctx);
}

int quoit_index_create_async(struct quoit *q, const struct quoit_index *index,
                             struct quoit_indexes *told, const struct quoit_options *options,
                             quoit_callback callback, void *ctx)
{
    return change(q, INDEX_CREATE, index, told, options, callback, ctx);
}

int quoit_index_drop_async(struct quoit *q, const struct quoit_index *index,
                           struct quoit_indexes *told, const struct quoit_options *options,
                           quoit_callback callback, void *ctx)
{
    return change(q, INDEX_DROP, index, told, options, callback, ctx);
}

int quoit_index_rebuild_async(struct quoit *q, const struct quoit_index *index,
                              struct quoit_indexes *told, const struct quoit_options *options,
                              quoit_callback callback, void *ctx)
{
    return change(q, INDEX_REBUILD, index, told, options, callback, ctx);
}
