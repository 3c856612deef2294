/* redis_collection: the stored encoding of a hash or a set. Pure.
 *
 * It is a sequence of netstrings: alternating fields and values for a hash, and the members for a
 * set.
 *
 *     3:age,2:36,4:name,3:ada,
 *
 * The encoding is canonical, so equal collections have equal bytes: names are in slice_compare
 * order, none appears twice, no length has a leading zero, and there is at least one entry.
 *
 * `has_values` is true for a hash. Every function is safe on arbitrary bytes.
 */
#ifndef QUOIT_PROTO_REDIS_COLLECTION_H
#define QUOIT_PROTO_REDIS_COLLECTION_H

#include "proto/base/limits.h"
#include "proto/base/slice.h"

struct collection_entry {
    struct slice name;  /* a field or a member; may be empty */
    struct slice value; /* empty in a set */
    size_t place;       /* only collection_sort uses it */
};

/* Takes the first entry from *rest; the entry borrows from it. False, and *rest unchanged: the text
 * is at its end, or malformed. */
bool collection_next(struct slice *rest, bool has_values, struct collection_entry *ret);
/* True if the text is canonical and within LIMIT_COLLECTION_BYTES. */
bool collection_is_sound(struct slice text, bool has_values);

/* Sorts by name. Of entries with one name only the last stays. Returns how many stay. */
size_t collection_sort(struct collection_entry *entries, size_t n);
/* The length that an entry has in the text. */
size_t collection_entry_bytes(const struct collection_entry *entry, bool has_values);
/* Writes an entry where the caller has made room. Returns its end. */
uint8_t *collection_put(uint8_t *to, const struct collection_entry *entry, bool has_values);
/* Sorts n > 0 entries in place, and appends their canonical text. 0, -ERR_VALUE_TOO_LARGE or
 * -ERR_NO_MEMORY. */
int collection_build(struct collection_entry *entries, size_t n, bool has_values, struct buf *out);

#endif
