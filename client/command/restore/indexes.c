/* indexes: the indexes of the buckets of a restore.
 *
 * They are made when all records are stored. An index would slow each put down, and a build that
 * reads whole zones in order writes less than the same entries do one by one.
 */
#include "client/command/index/view.h"
#include "client/command/restore/restore.h"

static const struct quoit_index *find_named(const struct definition *d, const char *name)
{
    for (size_t i = 0; i < d->n_indexes; i++)
        if (!strcmp(d->indexes[i].name, name))
            return &d->indexes[i];
    return NULL;
}

void indexes_compare(struct restore *r, struct target *t, const struct definition *there)
{
    struct definition *d = &t->definition;
    size_t n = 0;

    for (size_t i = 0; i < d->n_indexes; i++) {
        struct quoit_index index = d->indexes[i];
        const struct quoit_index *kept = find_named(there, index.name);

        if (there->scheme == QUOIT_SCHEME_SHARED)
            index.tag = "";
        if (kept && (kept->is_global != index.is_global || strcmp(kept->path, index.path) != 0))
            outcome_note(r, "the bucket %s keeps its own index %s, a %s one on %s", t->name,
                         kept->name, index_kind(kept), kept->path);
        else if (!kept && !needs_has_right(r, QUOIT_RIGHT_ADMIN, t->id))
            outcome_note(r, "the bucket %s gets no index %s, since you lack the right admin",
                         t->name, index.name);
        else if (!kept)
            d->indexes[n++] = index;
    }
    d->n_indexes = n;
    if (there->n_indexes + n > QUOIT_INDEXES_MAX)
        outcome_lack(r, "the bucket %s needs %zu more indexes, and has room for %zu: drop some",
                     t->name, n, QUOIT_INDEXES_MAX - there->n_indexes);
}

int indexes_make(struct restore *r, struct target *t)
{
    struct text names = {""};

    for (size_t i = 0; i < t->definition.n_indexes; i++) {
        struct quoit_index index = t->definition.indexes[i];
        struct quoit_result result;

        index.bucket = t->id;
        if (quoit_index_create(r->cli->q, &index, NULL, NULL, &result) == 0) {
            text_append(&names, "%s%s", names.s[0] ? ", " : "", index.name);
            continue;
        }
        t->is_done = false;
        if (result.code != -QUOIT_ERR_REFUSED)
            return outcome_failed(
                r, text_format("making the index %s of %s", index.name, t->name).s, &result);
        outcome_note(r, "the bucket %s has not got its index %s on %s: %s", t->name, index.name,
                     index.path, result.text);
    }
    if (names.s[0])
        outcome_note(r,
                     "indexes of the bucket %s are still being built: %s. `quoit admin index "
                     "list` shows how far they are",
                     t->name, names.s);
    return CLI_OK;
}
