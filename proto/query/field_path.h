/* field_path: names a place in a record: one of its keys, its whole value, or a field of that.
 * Pure.
 *
 * A path is kept packed (README.md), and each place has one packed form, so slice_equal compares
 * paths. As text it is `age`, `.age`, `address.city`, `tags[0]`, `[0]` or `"odd name"`; within
 * quotes, two quotes are one. A bare name is of letters, digits, `_` and bytes above 127, and does
 * not begin with a digit. Bare and at the very beginning, `_key`, `_sort` and `_value` are the keys
 * and the whole value; `._key` and `"_key"` are fields.
 */
#ifndef QUOIT_PROTO_QUERY_FIELD_PATH_H
#define QUOIT_PROTO_QUERY_FIELD_PATH_H

#include "proto/base/limits.h"
#include "proto/base/slice.h"

/* A printed path with its NUL: no packed byte takes more than four characters. */
#define PATH_TEXT_BYTES (4 * LIMIT_PATH_BYTES)

/* The first byte. Only PATH_VALUE may have steps behind it. */
enum path_root {
    PATH_VALUE,
    PATH_KEY,
    PATH_SORT
};
/* The first byte of a step. */
enum path_step {
    PATH_MEMBER = 1,
    PATH_ELEMENT
};

struct path {
    uint16_t len;
    uint8_t bytes[LIMIT_PATH_BYTES];
};

static inline struct slice path_slice(const struct path *path)
{
    return slice_of(path->bytes, path->len);
}

/* Whether bytes from outside are a packed path. All other functions take only such. */
bool path_is_sound(struct slice path);

static inline enum path_root path_root(struct slice path)
{
    return (enum path_root)path.data[0];
}

/* The bytes of the step that begins here. */
static inline size_t path_step_bytes(const uint8_t *step)
{
    return step[0] == PATH_MEMBER ? 2u + step[1] : 5u;
}

/* `_key`, `_sort` or `_value`, packed, in static storage. */
struct slice path_of_root(enum path_root root);

/* The name of the member with which a path begins; empty if it begins with none. */
static inline struct slice path_first_name(struct slice path)
{
    return path.len > 1 && path.data[1] == PATH_MEMBER ? slice_of(path.data + 3, path.data[2])
                                                       : (struct slice){0};
}

/* Whether a path begins with two members, of which the first could be the name of its bucket. */
bool path_has_qualifier(struct slice path);
/* Such a path without its first member: `city` of `users.city`, and `_key` of `users._key`. */
struct slice path_unqualified(struct slice path, struct path *room);

/* Reads the path with which text begins, and stops before the first byte that is no part of it.
 * Returns NULL, and *ret_at is the number of bytes read; or a static phrase that says what is
 * wrong, and *ret_at is the offset of the mistake. */
const char *path_parse(struct slice text, struct path *ret, size_t *ret_at);

/* Writes text that path_parse reads as this path: `.address.city`, `.tags[0]`, `_key`. Without
 * has_dot, the first dot is left out where that changes nothing. Returns `ret`. */
const char *path_print(struct slice path, bool has_dot, char ret[PATH_TEXT_BYTES]);

#endif
