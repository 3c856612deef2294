/* patch: see patch.h. */
#include "proto/query/patch.h"

#include "proto/base/bytes.h"
#include "proto/base/err.h"
#include "proto/query/decimal_sum.h"
#include "proto/query/json_edit.h"
#include "proto/query/program.h"

#define HEAD_BYTES 2u
#define LENGTH_BYTES 2u
/* A byte of a path makes at most this much JSON: \u001f. */
#define ESCAPE_BYTES 6u

_Static_assert(PATCH_INCREMENTS_MAX == 16 && DECIMAL_SUM_DIGITS == 64 &&
                   LIMIT_VALUE_BYTES == 8388608,
               "sentences name them");

const char *patch_fault(const struct patch *patch)
{
    if (patch->n_increments > PATCH_INCREMENTS_MAX)
        return "a patch has at most 16 increments";
    for (size_t i = 0; i < patch->n_increments; i++) {
        const struct patch_increment *increment = &patch->increments[i];
        const char *fault = json_edit_path_fault(increment->path);

        if (fault)
            return fault;
        if (!decimal_sum_takes(increment->amount))
            return "an increment is a JSON number with at most 64 digits on each side of its point";
    }
    if (patch->merge.len > 0)
        return json_edit_merge_fault(patch->merge);
    return patch->n_increments > 0 ? NULL : "a patch needs a merge patch or an increment";
}

const char *patch_condition_fault(struct slice program)
{
    struct program p;

    if (!program_read(program, &p) || p.n_items > 0)
        return "the condition is not a program without items";
    return NULL;
}

static int put_counted(struct buf *out, struct slice bytes)
{
    uint8_t len[LENGTH_BYTES] = {0};
    int r;

    bytes_put_be(len, bytes.len, LENGTH_BYTES);
    r = buf_append(out, len, sizeof(len));
    return r < 0 ? r : buf_append_slice(out, bytes);
}

int patch_pack(const struct patch *patch, struct buf *out)
{
    const uint8_t head[HEAD_BYTES] = {(uint8_t)patch->flags, (uint8_t)patch->n_increments};
    int r = buf_append(out, head, sizeof(head));

    for (size_t i = 0; i < patch->n_increments && r == 0; i++) {
        r = put_counted(out, patch->increments[i].path);
        if (r == 0)
            r = put_counted(out, patch->increments[i].amount);
    }
    return r < 0 ? r : buf_append_slice(out, patch->merge);
}

static bool take_counted(struct slice *rest, struct slice *ret)
{
    struct slice len;

    return slice_take(rest, LENGTH_BYTES, &len) &&
           slice_take(rest, bytes_get_be(len.data, LENGTH_BYTES), ret);
}

bool patch_unpack(struct slice bytes, struct patch *ret)
{
    struct slice head;

    if (!slice_take(&bytes, HEAD_BYTES, &head) || head.data[0] > (PATCH_UPSERT | PATCH_GIVES_NEW) ||
        head.data[1] > PATCH_INCREMENTS_MAX)
        return false;
    ret->flags = head.data[0];
    ret->n_increments = head.data[1];
    for (size_t i = 0; i < ret->n_increments; i++)
        if (!take_counted(&bytes, &ret->increments[i].path) ||
            !take_counted(&bytes, &ret->increments[i].amount))
            return false;
    ret->merge = bytes;
    return true;
}

int patch_apply(struct slice bytes, struct slice document, struct blob **ret)
{
    struct buf merged = {0}, made = {0};
    struct patch patch;
    int r = 0;

    if (!patch_unpack(bytes, &patch) || patch.merge.len + patch.n_increments == 0)
        return -ERR_BAD_REQUEST;
    if (patch.merge.len > 0 && patch.n_increments > 0) {
        r = json_edit_merge(document, patch.merge, &merged);
        document = buf_slice(&merged);
    }
    if (r == 0)
        r = blob_begin(&made, document.len + patch_growth_max(bytes));
    if (r == 0)
        r = patch.n_increments > 0
                ? json_edit_increment(document, patch.increments, patch.n_increments, &made)
                : json_edit_merge(document, patch.merge, &made);
    if (r == 0 && !(*ret = blob_finish(&made)))
        r = -ERR_NO_MEMORY;
    buf_deinit(&made);
    buf_deinit(&merged);
    return r;
}

const char *patch_error_text(int code)
{
    switch (code) {
    case ERR_NOT_NUMBER:
        return "a field to increment is not a number, or its path does not fit the document; "
               "nothing was written";
    case ERR_OVERFLOW:
        return "an incremented integer does not fit 64 bits, or a decimal has more than 64 digits "
               "on one side of its point; nothing was written";
    case ERR_VALUE_TOO_LARGE:
        return "the patched document would be larger than 8 MiB; nothing was written";
    default:
        return NULL;
    }
}

size_t patch_growth_max(struct slice bytes)
{
    struct patch patch;
    size_t n;

    if (!patch_unpack(bytes, &patch))
        return 0;
    n = patch.merge.len;
    for (size_t i = 0; i < patch.n_increments; i++)
        n += ESCAPE_BYTES * patch.increments[i].path.len + DECIMAL_SUM_BYTES;
    return n;
}
