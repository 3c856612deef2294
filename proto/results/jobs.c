/* jobs: see jobs.h. */
#include "proto/results/jobs.h"

#include "proto/results/partitions.h"
#include "proto/results/status.h"

void jobs_fill_one(const struct wire_job *from, struct arena *arena, bool *ok, struct quoit_job *to)
{
    *to = (struct quoit_job){.number = from->number,
                             .state = (enum quoit_job_state)from->state,
                             .text = status_text(arena, from->text, ok),
                             .begun_ms = from->begun_ms,
                             .ended_ms = from->ended_ms,
                             .n_steps = from->n_steps,
                             .n_bytes = from->n_bytes,
                             .limit_mb_s = from->bounds.limit,
                             .least_mb_s = from->bounds.least,
                             .slots_at_once = from->bounds.slots,
                             .replaced_by = from->replaced_by,
                             .by = status_text(arena, from->by, ok)};
}

static void fill_job_step(const struct wire_job_step *from, struct arena *arena, bool *ok,
                          struct quoit_job_step *to)
{
    *to = (struct quoit_job_step){.kind = (enum quoit_step_kind)from->kind,
                                  .partition = from->partition,
                                  .slot = from->slot,
                                  .from = status_text(arena, from->from, ok),
                                  .to = status_text(arena, from->to, ok),
                                  .begun = from->begun,
                                  .why = status_text(arena, from->why, ok)};
}

static const struct quoit_deed *const *keep_deeds(const struct wire_deed *from, size_t n,
                                                  struct arena *arena, bool *ok)
{
    const struct quoit_deed **list = arena_alloc(arena, (n + 1) * sizeof(*list));
    struct quoit_deed *deeds = arena_alloc(arena, (n + 1) * sizeof(*deeds));

    *ok &= list && deeds;
    for (size_t i = 0; list && deeds && i < n; i++) {
        deeds[i] = (struct quoit_deed){.number = from[i].number,
                                       .at_ms = from[i].at_ms,
                                       .verb = status_text(arena, from[i].verb, ok),
                                       .bucket = status_text(arena, from[i].bucket, ok),
                                       .what = status_text(arena, from[i].what, ok),
                                       .why = status_text(arena, from[i].why, ok)};
        list[i] = &deeds[i];
    }
    return list;
}

static const struct quoit_admin_change *const *keep_changes(const struct wire_deed *from, size_t n,
                                                            struct arena *arena, bool *ok)
{
    const struct quoit_admin_change **list = arena_alloc(arena, (n + 1) * sizeof(*list));
    struct quoit_admin_change *changes = arena_alloc(arena, (n + 1) * sizeof(*changes));

    *ok &= list && changes;
    for (size_t i = 0; list && changes && i < n; i++) {
        changes[i] = (struct quoit_admin_change){.at_ms = from[i].at_ms,
                                                 .text = status_text(arena, from[i].what, ok),
                                                 .by = status_text(arena, from[i].why, ok)};
        list[i] = &changes[i];
    }
    return list;
}

int jobs_fill(const struct wire_job_result *from, struct arena *arena,
              const struct quoit_jobs **ret)
{
    struct quoit_jobs *to = arena_alloc(arena, sizeof(*to));
    struct quoit_job *jobs = arena_alloc(arena, (from->n_jobs + 1) * sizeof(*jobs));
    struct quoit_job_step *steps = arena_alloc(arena, (from->n_steps + 1) * sizeof(*steps));
    const struct quoit_interval **intervals =
        arena_alloc(arena, (from->n_steps + 1) * sizeof(*intervals));
    bool ok = to && jobs && steps && intervals;

    if (!ok)
        return -ERR_NO_MEMORY;
    for (size_t i = 0; i < from->n_jobs; i++)
        jobs_fill_one(&from->jobs[i], arena, &ok, &jobs[i]);
    for (size_t i = 0; i < from->n_steps; i++) {
        const struct wire_interval *interval = from->steps[i].interval;

        fill_job_step(&from->steps[i], arena, &ok, &steps[i]);
        intervals[i] = interval ? partitions_interval(arena, interval, NULL, &ok) : NULL;
    }
    *to = (struct quoit_jobs){.epoch = from->epoch,
                              .n_jobs = from->n_jobs,
                              .n_steps = from->n_steps,
                              .jobs = jobs,
                              .steps = steps,
                              .n_left = from->n_left,
                              .n_begun = from->n_begun,
                              .n_left_most = from->n_left_most,
                              .pause_us = from->pause_us,
                              .why = status_text(arena, from->why, &ok),
                              .intervals = intervals,
                              .deeds = keep_deeds(from->steward, from->n_steward, arena, &ok),
                              .n_deeds = from->n_steward,
                              .changes = keep_changes(from->changes, from->n_changes, arena, &ok),
                              .n_changes = from->n_changes};
    if (!ok)
        return -ERR_NO_MEMORY;
    *ret = to;
    return 0;
}
