/* index_view: see index_view.h. */
#include "client/command/shared/views/index_view.h"

#include "proto/bucket_definition.h"

#define LABEL_COLUMNS 9
#define PATH_COLUMNS 32 /* in the table; `show` has a longer one whole */

const struct quoit_index *index_find(const struct quoit_indexes *told, uint32_t bucket,
                                     const char *name)
{
    for (size_t i = 0; i < told->n_indexes; i++) {
        const struct quoit_index *index = told->indexes[i];

        if (index->bucket == bucket_plain_id(bucket) && !strcmp(index->name, name))
            return index;
    }
    return NULL;
}

const char *index_kind(const struct quoit_index *index)
{
    return index->is_global ? "global" : "local";
}

struct text index_definition(const struct quoit_index *index)
{
    return text_format("%s%s%s%s", index->path, *index->path && *index->order_by ? " " : "",
                       *index->order_by ? "order by " : "", index->order_by);
}

json_t *index_names_json(const struct quoit_indexes *told, uint32_t bucket)
{
    json_t *list = json_array();

    for (size_t i = 0; i < told->n_indexes; i++)
        if (told->indexes[i]->bucket == bucket)
            json_array_append_new(list, json_string(told->indexes[i]->name));
    return list;
}

struct text index_names(const struct quoit_indexes *told)
{
    struct text names = text_format("the index%s", told->n_indexes == 1 ? "" : "es");

    for (size_t i = 0; i < told->n_indexes; i++)
        text_append(&names, "%s %s", i ? "," : "", text_safe(told->indexes[i]->name).s);
    return names;
}

/* NULL: it is not told. */
static const char *state_word(const struct quoit_index *index)
{
    switch (index->state) {
    case QUOIT_INDEX_BUILDING:
        return "building";
    case QUOIT_INDEX_PAUSED:
        return "paused";
    case QUOIT_INDEX_READY:
        return "ready";
    default:
        return NULL;
    }
}

static bool has_lag(const struct quoit_index *index)
{
    return index->is_global && index->state == QUOIT_INDEX_READY;
}

json_t *index_json(const struct quoit_index *index)
{
    bool is_told = state_word(index) != NULL;

    return FIELDS({
        field_text("index", index->name),
        field_int("id", index->id),
        field_text("bucket", index->bucket_name),
        field_bytes("path", slice_str(index->path)),
        field_said("order_by", index->order_by),
        field_text("kind", index_kind(index)),
        field_said("index_on", index->tag),
        field_text("state", state_word(index)),
        field_known("percent", is_told, index->permille / 10),
        field_known("lag_ms", has_lag(index), index->lag_ms),
        field_known("entries", is_told, index->n_entries),
        field_known("bytes", is_told, index->n_bytes),
        field_said("why", index->why),
    });
}

static struct text show_state(const struct quoit_index *index)
{
    const char *word = state_word(index);

    if (!word || index->state == QUOIT_INDEX_READY)
        return text_format("%s", word ? word : "?");
    return text_format("%s, %u %%", word, index->permille / 10);
}

static struct text show_lag(const struct quoit_index *index)
{
    if (!has_lag(index))
        return text_format("-");
    return index->lag_ms < 10000 ? text_format("%.1f s", (double)index->lag_ms / 1e3)
                                 : text_seconds(index->lag_ms / 1000);
}

void index_print_table(const struct quoit_indexes *told)
{
    struct table t = {.columns = {{"NAME", COLUMN_GROWS},
                                  {"BUCKET", COLUMN_GROWS},
                                  {"PATH", COLUMN_GROWS, 0, PATH_COLUMNS},
                                  {"KIND", COLUMN_GROWS},
                                  {"STATE", COLUMN_GROWS},
                                  {"LAG", COLUMN_GROWS}}};

    for (size_t i = 0; i < told->n_indexes; i++) {
        const struct quoit_index *index = told->indexes[i];

        layout_table_row(&t, "%s\t%s\t%s\t%s\t%s\t%s", text_safe(index->name).s,
                         text_safe(index->bucket_name).s, text_safe(index_definition(index).s).s,
                         index_kind(index), show_state(index).s, show_lag(index).s);
        if (*index->why)
            layout_table_note(&t, text_safe(index->why).s);
    }
    layout_table_print(&t);
}

void index_print(const struct quoit_index *index)
{
    struct text name = text_safe(index->name);

    layout_words("Index", LABEL_COLUMNS, "%s of the bucket %s, on %s", name.s,
                 text_safe(index->bucket_name).s, text_safe(index_definition(index).s).s);
    if (index->is_global)
        layout_words("Kind", LABEL_COLUMNS, "global: it serves %s after USE INDEX (%s)",
                     *index->order_by ? "=, ranges and ORDER BY" : "= and IN", name.s);
    else
        layout_words("Kind", LABEL_COLUMNS, "local: queries use it automatically");
    if (!strcmp(index->tag, "any"))
        layout_words("Nodes", LABEL_COLUMNS, "any node");
    else if (*index->tag)
        layout_words("Nodes", LABEL_COLUMNS, "nodes with the tag %s", text_safe(index->tag).s);
    layout_words("State", LABEL_COLUMNS, "%s%s%s", show_state(index).s, *index->why ? ": " : "",
                 text_safe(index->why).s);
    if (has_lag(index))
        layout_words("Lag", LABEL_COLUMNS, "%s", show_lag(index).s);
    if (state_word(index))
        layout_words("Size", LABEL_COLUMNS, "about %s entr%s and %s in each replica",
                     text_count(index->n_entries).s, index->n_entries == 1 ? "y" : "ies",
                     text_bytes(index->n_bytes).s);
}
