/* json_edit: changes fields of a JSON document. Pure.
 *
 * Documents are read by the rules of json_parser.h. Untouched bytes are copied, so white space, the
 * order of members and long numbers survive. New members go to the end of their object. Of several
 * members with the name of one that is edited, only the last remains.
 *
 * A transaction's leader and its coordinator both make each edit, so a change to any result needs a
 * new cluster level.
 *
 * Each edit appends the new document to `out`, into which no argument may point. It returns 0, or
 * leaves the contents of `out` unchanged and returns:
 *
 *     -ERR_NOT_JSON         the document is not JSON
 *     -ERR_BAD_REQUEST      another argument is invalid, whatever the document is
 *     -ERR_VALUE_TOO_LARGE  the result would exceed LIMIT_VALUE_BYTES
 *     -ERR_NO_MEMORY
 */
#ifndef QUOIT_PROTO_QUERY_JSON_EDIT_H
#define QUOIT_PROTO_QUERY_JSON_EDIT_H

#include "proto/query/json_parser.h"
#include "proto/query/patch.h"

/* Members of a merge patch, at all depths outside arrays. They are sorted for each edit. */
#define JSON_EDIT_MEMBERS_MAX 1024u

/* NULL, or a static sentence that says why this is no merge patch, or no path to edit. */
const char *json_edit_merge_fault(struct slice merge);
const char *json_edit_path_fault(struct slice path);

/* Applies a merge patch (RFC 7396). Of its members with the same name, the last counts. */
int json_edit_merge(struct slice document, struct slice merge, struct buf *out);

/* Sets a packed path to the JSON text `value`, which may be null. Objects on the way are created
 * where they are missing or null. The index after an array's last element appends.
 * -ERR_WRONG_TYPE: the path leads through a value of another type, or further beyond an array.
 * -ERR_BAD_REQUEST: also if path and value together are deeper than DOCUMENT_DEPTH_MAX. */
int json_edit_set(struct slice document, struct slice path, struct slice value, struct buf *out);

/* Adds each amount to its field, in order, as decimal_sum.h does. A missing field counts as 0.
 * -ERR_NOT_NUMBER: a field is of another type or null, or cannot be set. -ERR_OVERFLOW. */
int json_edit_increment(struct slice document, const struct patch_increment *list, size_t n,
                        struct buf *out);

#endif
