/* patch: the operands of UPDATE_PATCH and IF_MATCHES. Pure.
 *
 * A patch is a JSON merge patch, and increments that are applied after it, in order. It travels
 * packed (README.md) as the `value` of an update, and the program of IF_MATCHES as its `if_value`.
 * So whatever copies, forwards, counts or limits an update's values does the same for them.
 */
#ifndef QUOIT_PROTO_QUERY_PATCH_H
#define QUOIT_PROTO_QUERY_PATCH_H

#include "proto/base/slice.h"

/* An unpacked patch and its sums lie on the stack. */
#define PATCH_INCREMENTS_MAX 16u

enum patch_flag {
    PATCH_UPSERT = 1,    /* a missing key counts as {}, also for IF_MATCHES */
    PATCH_GIVES_NEW = 2, /* the result has the new document */
};

struct patch_increment {
    struct slice path;   /* packed: field_path.h */
    struct slice amount; /* a JSON number: decimal_sum.h */
};

struct patch {
    unsigned flags;
    struct slice merge; /* empty: none */
    size_t n_increments;
    struct patch_increment increments[PATCH_INCREMENTS_MAX];
};

/* NULL, or a static sentence for the user that says why nodes refuse the patch or the program. */
const char *patch_fault(const struct patch *patch);
const char *patch_condition_fault(struct slice program);

/* Appends a patch that has no fault. 0 or -ERR_NO_MEMORY. */
int patch_pack(const struct patch *patch, struct buf *out);
/* Borrows the bytes. False: they are cut short, or have unknown flags or too many increments. */
bool patch_unpack(struct slice bytes, struct patch *ret);

static inline bool patch_has_flag(struct slice bytes, enum patch_flag flag)
{
    return bytes.len > 0 && (bytes.data[0] & flag);
}

/* Applies a packed patch, which need not be valid. 0, or an error of json_edit_increment. */
int patch_apply(struct slice bytes, struct slice document, struct blob **ret);
/* The sentence for such an error, as a positive code; NULL if err_text has the right one. */
const char *patch_error_text(int code);
/* The most bytes by which a packed patch makes any document longer, or that a new one has. */
size_t patch_growth_max(struct slice bytes);

#endif
