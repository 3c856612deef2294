/* Part of quoit.h: changing fields of a JSON value. */
#ifndef QUOIT_H
#error "include <quoit.h> instead"
#endif

/* ---- field updates ------------------------------------------------------------------------- */

/* QUOIT_UPDATE_PATCH changes a document in a strong bucket in one step, by quoit_update or in a
 * transaction. Its `value` is a JSON merge patch (RFC 7396), or empty. Its increments are applied
 * after that, in order. It takes `life` and keeps_life as ADD does. Since 0.4.0.
 *
 * These failures refuse the whole patch:
 * -QUOIT_ERR_NOT_JSON: the stored value is not JSON.
 * -QUOIT_ERR_NOT_NUMBER, -QUOIT_ERR_OVERFLOW: a field cannot be incremented.
 * -QUOIT_ERR_VALUE_TOO_LARGE: the document would be larger than QUOIT_VALUE_BYTES_MAX.
 * -QUOIT_ERR_LEVEL_LOW, -QUOIT_ERR_UNSUPPORTED: the cluster or the node is too old. */

#define QUOIT_INCREMENTS_MAX 16u

/* Passed in arrays, so its size is fixed. A missing field counts as 0. */
struct quoit_increment {
    const char *path;   /* as in a select: "stock", "stats.views", "counts[0]" */
    const char *amount; /* a JSON number, such as "-1" or "0.10". Decimals are added exactly */
};

/* Tells why quoit_update_async or a transaction would refuse this update, of any kind, as a bad
 * request. The place of a mistake is in `where`. Returns 0, -QUOIT_ERR_BAD_REQUEST,
 * -QUOIT_ERR_VALUE_TOO_LARGE or -QUOIT_ERR_NO_MEMORY. `mistake` may be NULL. */
QUOIT_API int quoit_update_validate(const struct quoit_update *update,
                                    struct quoit_mistake *mistake);

/* Applies a PATCH to a document in memory, as a node would, but without its condition. Release
 * *ret with free. Returns 0, or a failure as above or as of quoit_update_validate. */
QUOIT_API int quoit_patch_apply(const struct quoit_update *update, const void *document,
                                size_t document_len, void **ret, size_t *ret_len);
