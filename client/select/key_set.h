/* key_set: a set of byte strings, each with space for a row. Pure.
 *
 * The strings are chosen by whoever writes the records, so this is a balanced tree rather than a
 * hash table.
 */
#ifndef QUOIT_CLIENT_SELECT_KEY_SET_H
#define QUOIT_CLIENT_SELECT_KEY_SET_H

#include "proto/base/slice.h"

/* All but `key` is the user's, and zero at first. */
struct key_entry {
    struct slice key;
    struct blob *row; /* the entry has one reference; NULL: none */
    uint32_t batch;   /* number of the batch that has asked for it last */
    bool is_asked, is_known, is_probed;
};

/* Zeroed: empty. */
struct key_set {
    void *root;
    size_t bytes; /* of its memory, without the rows */
};

/* Leaves the set empty. */
void key_set_clear(struct key_set *set);
struct key_entry *key_set_find(const struct key_set *set, struct slice key);
/* Adds a copy of a key that it lacks. NULL: no memory. */
struct key_entry *key_set_add(struct key_set *set, struct slice key);

#endif
