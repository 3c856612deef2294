/* edits: tags, pins, opens and drops in the job rig, for a test whose rig is named `rig`. */
#ifndef QUOIT_TESTS_UNIT_EDITS_H
#define QUOIT_TESTS_UNIT_EDITS_H

#include "job_rig.h"

static struct rig rig;

/* start, end: NULL for none. */
static inline struct wire_change edit(enum wire_change_kind kind, uint32_t bucket,
                                      const char *start, const char *end)
{
    return (struct wire_change){.kind = kind,
                                .keys = {.bucket = bucket,
                                         .start = slice_str(start ? start : ""),
                                         .end = slice_str(end ? end : "")}};
}

static inline struct plan plan_of(struct wire_change change)
{
    struct plan plan;

    make_plan_with(&rig, NULL, 0, &change, 1, &plan);
    return plan;
}

static inline void commit_sound(struct plan plan)
{
    if (plan.n_refusals)
        fail_msg("%s %s", plan_reason_name(plan.refusals[0].reason), plan.why ? plan.why : "");
    commit(&rig, 1, &plan);
    ASSERT_DONE(1, 0);
}

/* A bucket with the partitions ".. g", "g .. n" and "n ..". */
static inline uint32_t create_three(const char *name, uint32_t kind)
{
    const struct slice at[] = {slice_str("g"), slice_str("n")};
    uint32_t id = create_own(&rig, name, kind, (struct wire_layout){SCHEME_RANGE, at, 2});

    assert_int_not_equal(id, 0);
    return id;
}

static inline uint32_t partition_of(uint32_t bucket, const char *key)
{
    return ring_locate(rig.ring, &(struct key){.bucket = bucket, .partition = slice_str(key)})
        .partition;
}

#endif
