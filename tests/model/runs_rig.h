/* runs_rig: a store with tiny sorted runs, numbered records, and what it must hold. */
#ifndef QUOIT_TESTS_MODEL_RUNS_RIG_H
#define QUOIT_TESTS_MODEL_RUNS_RIG_H

#include <glob.h>
#include <time.h>
#include <unistd.h>

#include "tests/model/store_rig.h"

#define RUNS_KEYS 3000u
#define RUNS_VALUE_BYTES 400u

struct runs_rig {
    struct rig rig;
    uint64_t clock;
    uint64_t hlc[RUNS_KEYS]; /* 0: absent */
};

/* Polls for a state that no notification announces. */
#define RUNS_WAIT(condition)                                                                       \
    for (time_t until_ = time(NULL) + RIG_WAIT_S; !(condition); usleep(1000))                      \
    assert_true(time(NULL) < until_)

void runs_open_rig(struct runs_rig *r, enum store_runs_mode mode);
/* Of a stopped store. It is marked for sorted runs. */
void runs_start(struct runs_rig *r, enum store_runs_mode mode);
void runs_restart(struct runs_rig *r, enum store_runs_mode mode);
/* Also does what the store has asked of its owner. */
struct store_stats runs_stats(struct runs_rig *r);
/* Has the memtables written. */
void runs_flush(struct runs_rig *r);

struct runs_record {
    struct store_op op;
    char name[16], value[RUNS_VALUE_BYTES];
};

/* The value is JSON that compresses, and says its key and version. */
void runs_record(unsigned i, uint64_t hlc, struct runs_record *ret);
/* Writes a new version of every step-th key. */
void runs_put(struct runs_rig *r, unsigned step);
/* Deletes and purges every step-th key. */
void runs_remove(struct runs_rig *r, unsigned step);
/* Fails the test unless the key reads as it must, or as damaged. False: damaged. */
bool runs_is_intact(struct runs_rig *r, unsigned i);
/* Gets, a scan and the summaries all show what the store must hold. */
void runs_assert_whole(struct runs_rig *r);
/* Runs a manual compaction to its end. */
void runs_compact(struct runs_rig *r);
/* Files of the store, such as "run.*". The caller calls globfree. */
glob_t runs_files(const struct runs_rig *r, const char *pattern);

#endif
