/* indexes: creates the indexes of restored buckets.
 *
 * A local index on an empty bucket is created first, because writing entries along with their
 * records is cheaper than a throttled build. A global index is created last: otherwise it would
 * halve the write rate, and be reported as ready while most records are missing.
 */
#include "client/command/restore/restore.h"
#include "client/command/shared/schema/build_wait.h"
#include "client/command/shared/views/index_view.h"

void indexes_compare(struct restore *r, struct target *t, const struct definition *there)
{
    struct definition *d = &t->definition;
    size_t n = 0;

    for (size_t i = 0; i < d->n_indexes; i++) {
        struct quoit_index index = d->indexes[i];
        const struct quoit_index *kept = definition_index(there, index.name);

        if (there->scheme == QUOIT_SCHEME_SHARED && *index.tag) {
            outcome_note(r, "the bucket %s is on the shared ring: its index %s gets no --index-on",
                         t->name, index.name);
            index.tag = "";
        }
        if (kept && !definition_same_index(kept, &index))
            outcome_note(r, "the bucket %s keeps its own index %s, a %s one on %s", t->name,
                         kept->name, index_kind(kept), index_definition(kept).s);
        else if (kept && strcmp(kept->tag, index.tag) != 0)
            outcome_note(r, "the index %s of the bucket %s keeps its own --index-on", kept->name,
                         t->name);
        else if (!kept && !preflight_has_permission(r, QUOIT_RIGHT_ADMIN, t->id))
            outcome_note(r, "the bucket %s gets no index %s, since you lack the admin permission",
                         t->name, index.name);
        else if (!kept)
            d->indexes[n++] = index;
    }
    d->n_indexes = n;
    if (there->n_indexes + n > QUOIT_INDEXES_MAX)
        outcome_blocker(r, "the bucket %s needs %zu more indexes, and has room for %zu: drop some",
                        t->name, n, QUOIT_INDEXES_MAX - there->n_indexes);
}

static bool comes_first(const struct target *t, const struct quoit_index *index)
{
    return !index->is_global && !t->has_records;
}

/* Appends the names of those that are made to *ret_names. */
static int make(struct restore *r, struct target *t, bool is_first, struct text *ret_names)
{
    for (size_t i = 0; i < t->definition.n_indexes; i++) {
        struct quoit_index index = t->definition.indexes[i];
        struct quoit_result result;

        if (comes_first(t, &index) != is_first)
            continue;
        index.bucket = t->id;
        if (quoit_index_create(r->cli->q, &index, NULL, NULL, &result) == 0) {
            text_append(ret_names, "%s%s", ret_names->s[0] ? ", " : "", index.name);
            continue;
        }
        t->lacks_index = true;
        if (result.code != -QUOIT_ERR_REFUSED)
            return outcome_failed(
                r, text_format("creating the index %s of %s", index.name, t->name).s, &result);
        outcome_note(r, "the bucket %s has not got its index %s on %s: %s", t->name, index.name,
                     index_definition(&index).s, result.text);
    }
    return CLI_OK;
}

int indexes_make_first(struct restore *r, struct target *t)
{
    struct build build = {
        .cli = r->cli, .what = "restore", .progress = &r->progress, .bucket = t->id};
    struct text names = {""};
    int code = make(r, t, true, &names);

    /* The records matter more than a build that stands still. */
    if (code == CLI_OK && names.s[0] && build_wait(&build) == CLI_INTERRUPTED)
        return CLI_INTERRUPTED;
    return code;
}

int indexes_make_last(struct restore *r, struct target *t)
{
    struct text names = {""};
    int code = make(r, t, false, &names);

    t->is_done &= !t->lacks_index;
    if (names.s[0])
        outcome_note(r,
                     "indexes of the bucket %s are still being built: %s. `quoit admin index "
                     "list` shows how far they are",
                     t->name, names.s);
    return code;
}
