/* deep_copy: copies everything that a struct points to into one block of memory, and updates the
 * pointers.
 *
 * The struct is traversed twice. With `at` NULL, the traversal changes nothing and sums `len`. The
 * caller then allocates that many bytes, with malloc's alignment, and traverses again with `at` set
 * and `len` 0. So a copy takes at most one allocation, and the traversal cannot fail.
 */
#ifndef QUOIT_PROTO_WIRE_DEEP_COPY_H
#define QUOIT_PROTO_WIRE_DEEP_COPY_H

#include "proto/base/slice.h"

struct deep_copy {
    const struct blob *owner; /* bytes that lie in it are not copied; may be NULL */
    uint8_t *at;
    size_t len;
};

static inline void deep_copy_slice(struct deep_copy *c, struct slice *s)
{
    const struct blob *owner = c->owner;

    if (s->len == 0 ||
        (owner && s->data >= owner->data && s->data + s->len <= owner->data + owner->len))
        return;
    if (c->at)
        s->data = memcpy(c->at + c->len, s->data, s->len);
    c->len += s->len;
}

/* `field` is the address of a pointer to an array or a struct. Returns what it points to then, so
 * that the walk can go on there. */
static inline void *deep_copy_array(struct deep_copy *c, void *field, size_t bytes)
{
    void *array;

    memcpy(&array, field, sizeof(array));
    if (!array || bytes == 0)
        return array;
    c->len = (c->len + sizeof(uint64_t) - 1) & ~(sizeof(uint64_t) - 1);
    if (c->at) {
        array = memcpy(c->at + c->len, array, bytes);
        memcpy(field, &array, sizeof(array));
    }
    c->len += bytes;
    return array;
}

#endif
