/* index_rig: checks scans by an index against plain ones, and waits for builds. The check does not
 * call cmocka, so a child process may use it. */
#ifndef QUOIT_TESTS_MODEL_INDEX_RIG_H
#define QUOIT_TESTS_MODEL_INDEX_RIG_H

#include "storage/local_index.h"
#include "tests/model/store_rig.h"

#define INDEX_RIG_PAGE_MAX 2000u

/* A scan with a `via`, and what it has given. */
struct index_scan {
    struct store_scan what; /* its `via` is set by the check */
    struct store_index_scan via;
    struct slice paths[2]; /* of the indexes of the via's ranges */
    struct index_bound bounds[2][2];
    size_t cap; /* records of a page */
    /* out: records that were given, those of them that had to be, and those left out; pages */
    size_t n_given, n_due, n_left_out, n_pages;
};

/* Adds a range of encoded values to the via. */
void index_scan_add(struct index_scan *scan, const struct store_index *index, struct slice low,
                    struct slice high);
void index_scan_add_stamps(struct index_scan *scan, uint32_t bucket, uint64_t low, uint64_t high);
/* Reads all pages. NULL, or how they differ from what store.h promises. */
const char *index_scan_check(struct store *s, uint32_t queue, struct index_scan *scan);

struct store_index_info rig_index_info(struct rig *rig, const struct store_index *index);
/* Lets the store work for a moment. Fails the test after RIG_WAIT_S since *since, which is 0 at
 * first. */
void rig_be_patient(struct rig *rig, time_t *since);
struct store_index_info rig_wait_built(struct rig *rig, const struct store_index *index);

#endif
