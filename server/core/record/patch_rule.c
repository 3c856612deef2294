/* patch_rule: see patch_rule.h. */
#include "server/core/record/patch_rule.h"

#include "proto/base/err.h"
#include "proto/query/program.h"

#define TEXT_QUOTA                                                                                 \
    "a quota is full, and the patch would make the document longer; nothing was written. Delete "  \
    "records, or have the quota raised: `quoit admin limit list` shows it"

static struct slice document_of(const struct update_rule_input *in)
{
    return in->present ? in->present->value : slice_str("{}");
}

bool patch_rule_matches(const struct update_rule_input *in)
{
    struct program program;

    return (in->present || patch_rule_has(in->update, in->value, PATCH_UPSERT)) &&
           program_read(in->update->if_value, &program) && program.n_items == 0 &&
           program_matches(&program, in->key, document_of(in), NULL);
}

int patch_rule_edit(const struct update_rule_input *in, struct ruling *ret)
{
    size_t had = in->present ? in->present->value.len : 0;
    struct blob *made;
    int r = patch_apply(in->value, document_of(in), &made);

    if (r < 0)
        return r;
    if (in->update->amount && made->len > had) {
        blob_unref(made);
        return -ERR_NO_SPACE;
    }
    ret->made = made;
    ret->shrinks = made->len < had;
    ret->next.value = blob_slice(made);
    if (patch_has_flag(in->value, PATCH_GIVES_NEW))
        ret->result.value = ret->next.value;
    return 0;
}

const char *patch_rule_fault(const struct wire_update *update, struct slice value)
{
    const char *fault =
        update->condition == IF_MATCHES ? patch_condition_fault(update->if_value) : NULL;
    struct patch patch;

    if (fault || update->kind != UPDATE_PATCH)
        return fault;
    return patch_unpack(value, &patch) ? patch_fault(&patch)
                                       : WIRE_MALFORMED "value is not a packed patch";
}

struct wire_error patch_rule_error(const struct wire_update *update, struct slice value, int code)
{
    struct wire_error error = {.code = code, .retryable = err_retryable(code)};
    const char *text = NULL;

    if (code == ERR_BAD_REQUEST) {
        text = patch_rule_fault(update, value);
    } else if (code == ERR_NO_SPACE) {
        text = TEXT_QUOTA;
        error.limit = (uint64_t)update->amount;
    } else if (update->kind == UPDATE_PATCH && update->condition != IF_AT_LEAST) {
        text = patch_error_text(code);
    }
    error.text = slice_str(text ? text : err_text(code));
    return error;
}
