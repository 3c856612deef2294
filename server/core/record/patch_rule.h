/* patch_rule: the parts of update_rule.h that read a value as JSON: IF_MATCHES and UPDATE_PATCH.
 * Pure.
 *
 * A client's patch and program are validated here, where they must be parsed anyway, and not by the
 * node that receives the request.
 */
#ifndef QUOIT_CORE_PATCH_RULE_H
#define QUOIT_CORE_PATCH_RULE_H

#include "proto/query/patch.h"
#include "server/core/record/update_rule.h"

/* True for a patch with this flag. */
static inline bool patch_rule_has(const struct wire_update *update, struct slice value,
                                  enum patch_flag flag)
{
    return update->kind == UPDATE_PATCH && patch_has_flag(value, flag);
}

/* Whether IF_MATCHES holds. False also for an invalid program. */
bool patch_rule_matches(const struct update_rule_input *in);
/* Gives a ruling the patched value. 0, an error of patch_apply, or -ERR_NO_SPACE for a quota. */
int patch_rule_edit(const struct update_rule_input *in, struct ruling *ret);
/* NULL, or a static sentence that says why the update's patch or program is invalid. */
const char *patch_rule_fault(const struct wire_update *update, struct slice value);
/* The answer to any update that update_rule_apply has refused; `code` is positive. */
struct wire_error patch_rule_error(const struct wire_update *update, struct slice value, int code);

#endif
