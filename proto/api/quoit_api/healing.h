/* Part of quoit.h: the settings of self-healing. Since 0.4.0. */
#ifndef QUOIT_H
#error "include <quoit.h> instead"
#endif

/* ---- self-healing --------------------------------------------------------------------------- */

/* A member that has been down for a delay is marked out, and its replicas are rebuilt on a spare or
 * on the other members. quoit_status reports each member's countdown or guard, and quoit_plan_edits
 * adds spares. */
#define QUOIT_HEAL_AFTER_MS_MIN 1000u
#define QUOIT_HEAL_AFTER_MS_MAX 2592000000ull /* 30 days */
#define QUOIT_MAINTENANCE_MS_MAX 604800000ull /* 7 days */

enum quoit_heal_order {
    QUOIT_HEAL_LOOK = 0,
    QUOIT_HEAL_SET_DELAY = 1,  /* to `ms`; 0 turns self-healing off */
    QUOIT_HEAL_MAINTENANCE = 2 /* exempts members from self-healing for `ms` from now; 0 ends it */
};

struct quoit_heal_request {
    size_t size; /* sizeof(struct quoit_heal_request), set by the program */
    enum quoit_heal_order order;
    uint64_t ms;
    /* MAINTENANCE: set exactly one of these three. */
    struct quoit_names nodes;
    const char *zone; /* the members that it has now */
    bool all;
};

/* Its lists are valid until the next quoit_heal. */
struct quoit_heal_settings {
    size_t size; /* sizeof(struct quoit_heal_settings), set by the program */
    uint64_t epoch;
    uint64_t after_ms;                   /* the delay; 0: self-healing is off */
    struct quoit_names maintenance;      /* the members that are in maintenance */
    const uint64_t *maintenance_left_ms; /* [maintenance.n] */
};

/* Reads the settings, which needs the permission `monitor`, or changes one, which needs `admin` for
 * the cluster. *told is written on success, before the callback runs, so it must stay valid until
 * then; it may be NULL.
 *
 * -QUOIT_ERR_REFUSED: there is no such member or zone.
 * -QUOIT_ERR_UNKNOWN_OUTCOME: it is safe to repeat the call.
 * -QUOIT_ERR_BAD_REQUEST: `ms` is out of range, the members are not named in exactly one way, or a
 * size was not set.
 * -QUOIT_ERR_LEVEL_LOW: a change needs level 6.
 * -QUOIT_ERR_UNSUPPORTED: the node is older than 0.4.0. */
QUOIT_API int quoit_heal_async(struct quoit *q, const struct quoit_heal_request *request,
                               struct quoit_heal_settings *told,
                               const struct quoit_options *options, quoit_callback callback,
                               void *ctx);
QUOIT_API int quoit_heal(struct quoit *q, const struct quoit_heal_request *request,
                         struct quoit_heal_settings *told, const struct quoit_options *options,
                         struct quoit_result *ret);
