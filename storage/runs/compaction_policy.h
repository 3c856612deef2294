/* compaction_policy: chooses the next compaction, and tells how much is due. Pure.
 *
 * A *full* compaction merges all runs of a key range, and only it drops delete markers. It is due
 * when about a quarter of the range is dead, when the range is too large, or when a run is damaged.
 * Otherwise runs of similar size are merged, as in size-tiered compaction: the newest eight or
 * more, if the oldest of them has at most a sixth of their bytes.
 */
#ifndef QUOIT_STORAGE_RUNS_COMPACTION_POLICY_H
#define QUOIT_STORAGE_RUNS_COMPACTION_POLICY_H

#include "storage/runs/run_set.h"

#define COMPACTION_RUNS_MIN 8u

struct compaction_limits {
    uint64_t range_bytes;    /* a larger key range is split */
    uint64_t dead_bytes_min; /* fewer are not worth a compaction, unless nothing else is left */
    uint64_t room_bytes;     /* a compaction that would write more cannot run */
    bool is_short;           /* puts are refused, so a little dead space is worth a compaction */
    uint64_t forced_below;   /* ranges with a run below this id are compacted fully */
};

struct compaction_plan {
    bool is_due;
    size_t range, first_run; /* it merges the range's runs from this one on */
    uint64_t dead_bytes;     /* of all ranges */
    uint64_t debt_bytes;     /* the input of all compactions that are due */
    uint64_t forced_bytes;   /* of those, the forced ones */
    uint64_t lacks_bytes;    /* the least room with which one more of them could run; 0: all can */
    size_t backlog;          /* the most runs that one merge of similar runs has waiting */
};

struct compaction_plan compaction_plan(const struct run_set *set,
                                       const struct compaction_limits *limits);

#endif
