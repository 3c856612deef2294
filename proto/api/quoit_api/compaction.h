/* Part of quoit.h: manual compaction. Since 0.4.0. */
#ifndef QUOIT_H
#error "include <quoit.h> instead"
#endif

/* ---- compaction ----------------------------------------------------------------------------- */

enum quoit_compaction_state {
    QUOIT_COMPACTION_NONE = 0, /* none was begun since the node started */
    QUOIT_COMPACTION_RUNNING = 1,
    QUOIT_COMPACTION_DONE = 2,
    QUOIT_COMPACTION_FAILED = 3
};

struct quoit_compaction {
    size_t size;         /* sizeof(struct quoit_compaction), set by the program */
    uint8_t node_id[16]; /* of the node that has answered */
    enum quoit_compaction_state state;
    const char *text;      /* its step, or why it has failed; valid until the next quoit_compact */
    uint32_t percent;      /* of that step */
    uint64_t n_bytes;      /* of the node's data files, with the records not yet in them */
    uint64_t n_tombstones; /* they keep their keys until they are purged */
};

/* Reports the manual compaction of the node that answers, so use a handle with `direct` and one
 * endpoint. That needs the permission `monitor`. *told is written on success, before the callback
 * runs, so it must stay valid until then; it may be NULL.
 *
 * With an `epoch` other than 0 it first begins one, or begins it again, which needs `admin` for the
 * cluster. The node then returns unused space, and erases from its files every value that was
 * replaced or deleted before the call, or dropped or moved away by that epoch of the ring. A
 * restart ends the compaction.
 *
 * -QUOIT_ERR_UNKNOWN_OUTCOME: it is safe to repeat the call.
 * -QUOIT_ERR_UNSUPPORTED: the node is older than 0.4.0. */
QUOIT_API int quoit_compact_async(struct quoit *q, uint64_t epoch, struct quoit_compaction *told,
                                  const struct quoit_options *options, quoit_callback callback,
                                  void *ctx);
QUOIT_API int quoit_compact(struct quoit *q, uint64_t epoch, struct quoit_compaction *told,
                            const struct quoit_options *options, struct quoit_result *ret);
