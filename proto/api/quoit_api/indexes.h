/* Part of quoit.h: secondary indexes. */
#ifndef QUOIT_H
#error "include <quoit.h> instead"
#endif

/* ---- indexes ------------------------------------------------------------------------------- */

#define QUOIT_INDEXES_MAX 8u /* of one bucket */

enum quoit_index_state {
    QUOIT_INDEX_NOT_TOLD = 0, /* not asked for, hidden from the user, or of a newer version */
    QUOIT_INDEX_BUILDING = 1,
    QUOIT_INDEX_PAUSED = 2, /* a node builds no further until it has more space */
    QUOIT_INDEX_READY = 3   /* on all nodes that were heard */
};

/* An index on a bucket's JSON values. A local one has one field, and lies with the records; selects
 * use it by themselves, and it changes no answer. A global one finds a value in one partition, and
 * follows the writes with a lag; a select must name it.
 *
 * Since 0.5, at level 7, `path` of a global index may list up to four fields, among them `_key` or
 * `_tenant`: "_key, .status". With `order_by` it may also be NULL or "". */
struct quoit_index {
    size_t size;      /* sizeof(struct quoit_index), set by the program */
    uint32_t bucket;  /* from quoit_bucket_id; 0: the default bucket */
    const char *name; /* like a bucket's; no other index of its bucket has it */
    const char *path; /* of the field, as in a select: "age", ".address.city", "tags[0]" */
    bool is_global;
    /* Of a global index of a bucket with partitions of its own. Its entries hold keys, and lie only
     * on nodes with this tag; "any": on any. NULL or "": they follow the pin of the bucket, which
     * must then be the same for all its partitions. */
    const char *tag;
    uint32_t id; /* never used twice; a rebuild gives a new one */
    /* These are only told, down to `why`. */
    const char *bucket_name;
    bool serves; /* the user may read the whole bucket, which a select needs to use an index */
    enum quoit_index_state state; /* with NOT_TOLD the fields below are 0 and "" */
    uint32_t permille;            /* of the build; 1000 only if it is ready */
    uint64_t lag_ms;              /* global: age of the oldest write that it may lack */
    uint64_t n_entries, n_bytes;  /* of one replica, estimated; stale entries included */
    const char *why;              /* what its build waits for; "": nothing */
    /* Since 0.5, and part of the definition. The path by which a global index sorts the records
     * whose fields are equal. NULL or "": none. */
    const char *order_by;
};

/* Its lists are valid until the next of the calls below. */
struct quoit_indexes {
    size_t size;                              /* sizeof(struct quoit_indexes), set by the program */
    uint64_t epoch;                           /* of the ring that has these indexes */
    const struct quoit_index *const *indexes; /* by bucket, oldest first */
    size_t n_indexes;
    struct quoit_names unheard; /* with details: members that have not answered */
};

/* Lists the indexes of a bucket, or with 0 those of all. For `details`, the states and sizes, the
 * node asks all members. *told is written on success, before the callback runs, so it must stay
 * valid until then. -QUOIT_ERR_UNSUPPORTED: the node is too old to have any. */
QUOIT_API int quoit_index_list_async(struct quoit *q, uint32_t bucket, bool details,
                                     struct quoit_indexes *told,
                                     const struct quoit_options *options, quoit_callback callback,
                                     void *ctx);
QUOIT_API int quoit_index_list(struct quoit *q, uint32_t bucket, bool details,
                               struct quoit_indexes *told, const struct quoit_options *options,
                               struct quoit_result *ret);

/* Defines an index by its bucket, name, path, order_by, is_global and tag, and succeeds too if it
 * exists with that definition. The nodes build it afterwards; quoit_index_list tells how far they
 * are. `told` may be NULL; it gets the indexes that the bucket has now, without details. The
 * handle's next select knows of the change. All three changes need the right admin, and level 5 of
 * the cluster.
 *
 * -QUOIT_ERR_REFUSED: the name is taken by another definition, there is no room, or the pins of the
 * bucket need a tag; the text says what to do.
 * -QUOIT_ERR_UNKNOWN_OUTCOME: it is safe to repeat the call.
 * -QUOIT_ERR_BAD_REQUEST: the name or path is not valid, or a size was not set.
 * -QUOIT_ERR_UNKNOWN_BUCKET, -QUOIT_ERR_LEVEL_LOW, -QUOIT_ERR_UNSUPPORTED: as for quoit_buckets.
 *
 * To wait for the build, list with details until the state is QUOIT_INDEX_READY in an answer
 * whose epoch is at least that of the change: a lagging node still reports the index from before
 * a rebuild. */
QUOIT_API int quoit_index_create_async(struct quoit *q, const struct quoit_index *index,
                                       struct quoit_indexes *told,
                                       const struct quoit_options *options, quoit_callback callback,
                                       void *ctx);
QUOIT_API int quoit_index_create(struct quoit *q, const struct quoit_index *index,
                                 struct quoit_indexes *told, const struct quoit_options *options,
                                 struct quoit_result *ret);

/* These two read only bucket, name and id. With an id they touch only that index, never a later one
 * of the same name, and may be repeated. -QUOIT_ERR_REFUSED: the bucket has no such index. */
QUOIT_API int quoit_index_drop_async(struct quoit *q, const struct quoit_index *index,
                                     struct quoit_indexes *told,
                                     const struct quoit_options *options, quoit_callback callback,
                                     void *ctx);
QUOIT_API int quoit_index_drop(struct quoit *q, const struct quoit_index *index,
                               struct quoit_indexes *told, const struct quoit_options *options,
                               struct quoit_result *ret);
/* Builds it anew from the records. Until that is done, selects that name a global one fail. */
QUOIT_API int quoit_index_rebuild_async(struct quoit *q, const struct quoit_index *index,
                                        struct quoit_indexes *told,
                                        const struct quoit_options *options,
                                        quoit_callback callback, void *ctx);
QUOIT_API int quoit_index_rebuild(struct quoit *q, const struct quoit_index *index,
                                  struct quoit_indexes *told, const struct quoit_options *options,
                                  struct quoit_result *ret);
