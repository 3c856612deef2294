/* feed_timeline: see feed_timeline.h. */
#include "server/core/upkeep/feed_timeline.h"

#include "proto/base/number.h"
#include "server/core/upkeep/feed_journal.h"
#include "server/core/upkeep/floor.h"

struct wire_timeline timeline_of(const struct worker *w, uint32_t partition)
{
    const struct floor *f = floor_of(w, partition);

    return f ? f->timeline.at : (struct wire_timeline){0};
}

uint64_t timeline_reach(const struct worker *w, uint32_t partition)
{
    return max_u64(floor_settled(w, partition), timeline_of(w, partition).watermark);
}

/* The opened floor is durable, so the rounds that a slot joins rise across restarts too. */
void timeline_join(struct floor *f, const struct wire_purge *step)
{
    if (step->round && step->floor.hlc > f->opened.hlc)
        f->timeline.round = step->round;
}

static bool has_joined(const struct floor *f, const struct wire_purge *step)
{
    return step->round && step->round == f->timeline.round;
}

void timeline_report(struct floor *f, const struct wire_purge *step, struct wire_purge_reply *ret)
{
    if (!has_joined(f, step))
        return;
    f->timeline.guarded = step->floor.hlc;
    ret->has_joined = true;
    ret->timeline = f->timeline.at.id;
}

void timeline_take(struct worker *w, uint32_t partition, const struct wire_purge *step)
{
    struct floor *f = floor_of(w, partition);

    assert(f);
    if (!step->timeline || !has_joined(f, step) || step->entered != f->entered)
        return;
    f->timeline.at = (struct wire_timeline){step->timeline, step->floor.hlc};
    if (step->floor.hlc > floor_settled(w, partition))
        journal_note_timeline(w, partition, f->timeline.at);
}

void timeline_note_entry(struct worker *w, struct floor *f, struct version version)
{
    if (!f->timeline.at.id || version.hlc > f->timeline.guarded)
        return;
    f->timeline.at = (struct wire_timeline){0};
    w->stats.n_timelines_left++;
}

/* Purge rounds for a full node keep opening floors that are only seconds old, and a new row
 * inherits a floor. One in the future is not followed: other slots would refuse it. */
uint64_t timeline_next_floor(const struct worker *w, uint32_t partition, uint64_t hlc)
{
    uint64_t opened = floor_of(w, partition)->opened.hlc;

    return version_wall_ms(opened) < w->wall_ms ? max_u64(hlc, opened + 1) : hlc;
}

uint64_t timeline_majority(const uint64_t *values, uint32_t n, uint32_t n_counted)
{
    for (uint32_t i = 0; i < n; i++) {
        uint32_t n_same = 0;

        for (uint32_t k = 0; k < n; k++)
            n_same += values[k] == values[i];
        if (values[i] && n_same >= quorum_need(LEVEL_QUORUM, n_counted))
            return values[i];
    }
    return 0;
}
