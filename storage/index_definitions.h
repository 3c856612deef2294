/* index_definitions: the definitions of all indexes of a store, as one immutable value that threads
 * share. Pure. NULL is the empty set.
 *
 * Each definition has a *number*, which it keeps from set to set. A new one gets a number above all
 * before, also if it was defined once already. */
#ifndef QUOIT_STORAGE_INDEX_DEFINITIONS_H
#define QUOIT_STORAGE_INDEX_DEFINITIONS_H

#include "storage/store.h"

struct index_definition {
    struct store_index index;
    uint32_t number;
};

struct index_set {
    atomic_uint refs;
    uint32_t number_max; /* of this set and all before it */
    size_t n;
    struct index_definition list[]; /* ascending by bucket and id; the paths follow */
};

/* The set that follows `before`, with one reference; NULL without memory. */
struct index_set *index_set_new(const struct index_set *before, const struct store_index *list,
                                size_t n);
struct index_set *index_set_ref(struct index_set *set);
void index_set_unref(struct index_set *set);

/* True if the set has just these definitions. */
bool index_set_equals(const struct index_set *set, const struct store_index *list, size_t n);
/* The place of the first definition that is not below this bucket and id. set is not NULL. */
size_t index_set_from(const struct index_set *set, uint32_t bucket, uint32_t id);
/* NULL: there is none. */
const struct index_definition *index_set_find(const struct index_set *set, uint32_t bucket,
                                              uint32_t id);
/* As index_set_find, but the path must be the same too. */
const struct index_definition *index_set_find_same(const struct index_set *set,
                                                   const struct store_index *index);

#endif
