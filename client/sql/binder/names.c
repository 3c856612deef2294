/* names: finds the column that a name means. See passes.h.
 *
 * A bucket has every field, and a subquery has its items and whatever lies within them. `_value` is
 * an item like any other, within which all fields lie. To get `city` out of `address`, the subquery
 * is given one more item. That is determined by the first, so DISTINCT and UNION keep their rows.
 */
#include "client/sql/binder/passes.h"
#include "proto/base/bytes.h"

#define EXTRACT_END ")) END"
#define NO_COLUMN "there is no column %.*s; case counts in its name"

static struct slice read_path(struct binder *b, struct slice text, struct slice place)
{
    struct path path;
    size_t at;
    const char *why = path_parse(text, &path, &at);

    if (why)
        binder_fail(b, place, "%s", why);
    return binder_copy(b, path_slice(&path));
}

struct slice names_path_of(struct binder *b, struct slice name)
{
    struct path path = {.bytes = {PATH_VALUE, PATH_MEMBER, (uint8_t)name.len}};

    if (expr_word_is_among(name, "_KEY _SORT _VALUE"))
        return read_path(b, name, (struct slice){0});
    if (name.len > LIMIT_PATH_BYTES - 3)
        return (struct slice){0};
    path.len = (uint16_t)(slice_put(path.bytes + 3, name) - path.bytes);
    return binder_copy(b, path_slice(&path));
}

struct source *names_find_source(struct binder *b, const struct arm *arm, struct slice name)
{
    for (struct source *s = arm->sources; s && name.len > 0; s = s->next) {
        binder_step(b);
        if (slice_equal(s->alias.len > 0 ? s->alias : s->name, name))
            return s;
    }
    return NULL;
}

struct item *names_find_alias(struct binder *b, const struct arm *arm, const struct expr *e)
{
    struct slice name;

    if (e->kind != EXPR_NAME || parse_name_len(e->word) < e->word.len)
        return NULL;
    name = parse_unquoted(b, e->word);
    for (struct item *item = arm->items; item; item = item->next) {
        binder_step(b);
        if (item->has_alias && slice_equal(item->name, name))
            return item;
    }
    return NULL;
}

void names_add_item(struct binder *b, struct arm *arm, struct item *item)
{
    if (arm->n_items == BINDER_COLUMNS_MAX)
        binder_fail(b, item->place, "a query has at most %u columns", BINDER_COLUMNS_MAX);
    *(arm->items ? &expr_arm_item(arm, arm->n_items - 1)->next : &arm->items) = item;
    item->index = arm->n_items++;
    item->next = NULL;
}

/* ---- columns of one source ----------------------------------------------------------------- */

/* A dot keeps the native parser from reading a keyword, or the bucket's name. */
static bool needs_dot(const struct source *s, struct slice path)
{
    struct slice name = path_first_name(path);

    return slice_equal(name, s->name) ||
           expr_word_is_among(name, "NULL TRUE FALSE NOT FROM SELECT CASE DISTINCT ALL");
}

static struct field *find_field(struct binder *b, struct source *s, struct slice path,
                                struct slice written)
{
    char text[PATH_TEXT_BYTES];
    struct field *f;

    path_print(written, slice_equal(path, written) && needs_dot(s, path), text);
    for (f = s->fields; f; f = f->next) {
        binder_step(b);
        if (strcmp(f->text, text) == 0)
            return f;
    }
    f = binder_alloc(b, sizeof(*f));
    *f = (struct field){.next = s->fields, .text = binder_keep(b, slice_str(text))};
    f->path = slice_of(binder_keep(b, path), path.len);
    return s->fields = f;
}

/* The innermost item that holds a path, or NULL. */
static struct item *find_item(struct binder *b, const struct source *s, struct slice path,
                              struct slice place)
{
    struct item *best = NULL;
    bool is_ambiguous = false;

    for (struct item *item = s->items; item; item = item->next) {
        binder_step(b);
        if (item->path.len == 0 || !slice_begins(path, item->path))
            continue;
        if (!best || item->path.len > best->path.len) {
            best = item;
            is_ambiguous = false;
        } else if (item->path.len == best->path.len) {
            is_ambiguous |= !expr_equal(b, item->expr, best->expr);
        }
    }
    if (is_ambiguous)
        binder_fail(b, place, "%.*s fits several columns of the subquery: name them with AS",
                    LEXER_SHOW(place));
    return best;
}

static struct expr *column_of(struct binder *b, struct source *s, struct item *item,
                              struct slice place)
{
    struct expr *e = expr_new(b, EXPR_COLUMN, place);

    e->source = s;
    e->item = item;
    return e;
}

static struct slice json_path_of(struct binder *b, const struct expr *e, struct slice steps)
{
    size_t start = b->out.len;

    binder_put(b, "$");
    for (; steps.len > 0; steps = slice_from(steps, path_step_bytes(steps.data))) {
        if (steps.data[0] == PATH_ELEMENT) {
            binder_put_number(b, "[", bytes_get_be(steps.data + 1, 4));
            binder_put(b, "]");
            continue;
        }
        if (memchr(steps.data + 2, '"', steps.data[1]))
            binder_fail(b, e->place,
                        "a member of a computed value cannot have a quote in its name");
        binder_put(b, ".\"");
        binder_put_slice(b, slice_of(steps.data + 2, steps.data[1]));
        binder_put(b, "\"");
    }
    return binder_cut(b, start);
}

/* Steps into a computed value, which SQLite has to parse. json_extract makes 1 of true. */
static void extract(struct binder *b, struct expr *e, struct slice steps)
{
    /* What stands before the value, and before the path. */
    static const char *const parts[][2] = {
        {")) THEN NULL WHEN json_type(quoit_to_json(", "), "},
        {") IN ('true', 'false') THEN quoit_from_json(quoit_to_json(", ") -> "},
        {") ELSE quoit_from_json(json_extract(quoit_to_json(", "), "}};
    struct slice path = json_path_of(b, e, steps);

    e->kind = EXPR_OTHER;
    e->after = EXTRACT_END;
    expr_add(e, "CASE WHEN NOT json_valid(quoit_to_json(",
             column_of(b, e->source, e->item, e->place));
    for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++) {
        expr_add(e, parts[i][0], column_of(b, e->source, e->item, e->place));
        expr_add(e, parts[i][1], expr_new(b, EXPR_LITERAL, e->place));
        e->last->value = datum_string(path);
    }
}

bool names_is_extract(const struct expr *e)
{
    return strcmp(e->after, EXTRACT_END) == 0;
}

/* Makes a column mean what lies these steps within it. */
static void descend(struct binder *b, struct expr *e, struct slice steps);

/* The item of a subquery that has what lies within another one. */
static struct item *derive(struct binder *b, const struct expr *e, struct slice steps)
{
    struct arm *first = e->source->query->arms;

    for (struct item *item = first->items; item; item = item->next) {
        binder_step(b);
        if (item->parent == e->item && slice_equal(item->name, steps))
            return item;
    }
    for (struct arm *arm = first; arm; arm = arm->next) {
        const struct expr *whole = expr_arm_item(arm, e->item->index)->expr;
        struct item *item = binder_alloc(b, sizeof(*item));

        *item =
            (struct item){.place = e->place, .name = steps, .parent = e->item, .is_field = true};
        item->expr = column_of(b, whole->source, whole->item, e->place);
        item->expr->field = whole->field;
        descend(b, item->expr, steps);
        names_add_item(b, arm, item);
    }
    return expr_arm_item(first, first->n_items - 1);
}

static void descend(struct binder *b, struct expr *e, struct slice steps)
{
    size_t start = b->out.len;
    struct slice path;

    binder_enter(b, e->place);
    if (e->field) {
        binder_put_slice(b, e->field->path);
        binder_put_slice(b, steps);
        path = binder_cut(b, start);
        if (!path_is_sound(path))
            binder_fail(b, e->place, "this path is too long, or leads into a key");
        e->field = find_field(b, e->source, path, path);
    } else if (expr_is_field(e)) {
        e->item = derive(b, e, steps);
    } else {
        extract(b, e, steps);
    }
    binder_leave(b);
}

static void bind_column(struct binder *b, struct expr *e, struct source *s, struct slice path)
{
    e->kind = EXPR_COLUMN;
    e->source = s;
    if (s->table) {
        e->field = find_field(b, s, path, path);
        return;
    }
    e->item = find_item(b, s, path, e->place);
    if (!e->item && s->function && parse_name_len(e->word) < e->word.len) {
        struct slice alias = slice_of(e->word.data, parse_name_len(e->word));

        binder_fail(b, e->place,
                    "there is no column %.*s; for a member of the element, write %.*s.value%.*s",
                    LEXER_SHOW(e->word), LEXER_SHOW(alias),
                    LEXER_SHOW(slice_from(e->word, alias.len)));
    }
    if (!e->item)
        binder_fail(b, e->place, NO_COLUMN, LEXER_SHOW(e->word));
    if (e->item->path.len < path.len)
        descend(b, e, slice_from(path, e->item->path.len));
}

/* ---- stars --------------------------------------------------------------------------------- */

static void expand_bucket(struct binder *b, struct source *s, const struct item *star)
{
    static const enum path_root roots[] = {PATH_KEY, PATH_SORT, PATH_VALUE};
    size_t start = b->out.len;

    for (size_t i = 0; i < sizeof(roots) / sizeof(roots[0]); i++) {
        struct item *item = binder_alloc(b, sizeof(*item));

        *item = (struct item){.place = star->place, .path = path_of_root(roots[i])};
        item->expr = expr_new(b, EXPR_COLUMN, star->place);
        item->is_stored = roots[i] == PATH_VALUE && s->arm == b->top->arms && !s->arm->next;
        bind_column(b, item->expr, s, item->path);
        binder_put_slice(b, slice_of(star->place.data, star->place.len - 1));
        if (star->name.len == 0 && s != s->arm->sources) {
            binder_put(b, s->table->alias);
            binder_put(b, ".");
        }
        binder_put(b, item->expr->field->text);
        item->name = binder_cut(b, start);
        names_add_item(b, s->arm, item);
    }
}

void names_expand_star(struct binder *b, struct arm *arm, const struct item *star)
{
    const struct source *only = names_find_source(b, arm, star->name);

    if (star->place.len > 1 && !only)
        binder_fail(b, star->place,
                    "%.*s is no alias of a bucket; to get an object, select it without .*",
                    LEXER_SHOW(star->name));
    if (!arm->sources)
        binder_fail(b, star->place, "* needs a FROM");
    for (struct source *s = arm->sources; s; s = s->next) {
        if (only ? s != only : s->table && s->table->skips_sort_keys)
            continue;
        if (s->table)
            expand_bucket(b, s, star);
        for (struct item *from = s->items; from && !from->parent; from = from->next) {
            struct item *item = binder_alloc(b, sizeof(*item));

            *item = (struct item){.place = star->place, .path = from->path};
            item->name = from->outer_name.len > 0 ? from->outer_name : from->name;
            item->expr = column_of(b, s, from, star->place);
            names_add_item(b, arm, item);
        }
    }
}

/* ---- names --------------------------------------------------------------------------------- */

/* Whether the statement has named this field of a bucket so far. */
static bool is_known(struct binder *b, const struct source *s, struct slice path)
{
    for (const struct field *f = s->fields; f; f = f->next) {
        binder_step(b);
        if (slice_equal(f->path, path))
            return true;
    }
    return false;
}

/* The sources of one FROM that could have a name without a qualifier. */
struct candidates {
    struct source *certain; /* it has a column of that name */
    struct source *open;    /* the first that has any field */
    struct source *other;   /* the last such, if there are several */
    bool is_ambiguous;
};

static struct candidates find_candidates(struct binder *b, const struct arm *arm, struct slice path,
                                         struct slice place)
{
    struct candidates c = {0};
    bool is_field = path.len == 1;

    for (struct source *s = arm->sources; s && s->is_resolved; s = s->next) {
        const struct item *item = find_item(b, s, path, place);

        if (item && item->path.len > 1) {
            c.is_ambiguous |= c.certain != NULL;
            c.certain = s;
            /* Few who write these mean the columns of json_each. */
            is_field |= s->function && expr_word_is_among(item->name, "ID TYPE PARENT PATH");
        } else if (item || s->table) {
            *(c.open ? &c.other : &c.open) = s;
            is_field |= is_known(b, s, path);
        }
    }
    c.is_ambiguous |= c.certain && c.open && is_field;
    return c;
}

/* An empty path: the name has no qualifier. */
static struct slice bind_qualified(struct binder *b, const struct scope *scope, struct expr *e)
{
    size_t len = parse_name_len(e->word);
    struct slice name = parse_unquoted(b, slice_of(e->word.data, len)), path, written;
    struct source *s = NULL;
    struct path room;

    if (len == e->word.len || e->word.data[len] != '.')
        return (struct slice){0};
    for (const struct arm *arm = scope->arm; arm && !s; arm = arm->query->outer)
        s = names_find_source(b, arm, name);
    if (!s)
        return (struct slice){0};
    if (!s->is_resolved)
        binder_fail(b, e->place, "%.*s has to come earlier in FROM", LEXER_SHOW(name));
    /* In a query of one bucket, each record decides what its name means: see program.h. */
    if (s->table && s->alias.len == 0 && s->arm == scope->arm && s->arm->query == b->top &&
        !s->arm->sources->next) {
        written = read_path(b, e->word, e->place);
        e->kind = EXPR_COLUMN;
        e->source = s;
        e->field = find_field(b, s, path_unqualified(written, &room), written);
        return e->field->path;
    }
    if (b->is_native && e->word.data[0] == '"')
        return (struct slice){0};
    path = read_path(b, slice_from(e->word, len + 1), e->place);
    bind_column(b, e, s, path);
    return path;
}

/* Within an expression, an alias yields to a field of its name that is known to exist, as in
 * `SELECT a / 10 AS a ... GROUP BY a / 10`. That of an aggregate never does. */
static bool bind_alias(struct binder *b, const struct scope *scope, struct expr *e,
                       struct slice path, const struct candidates *c)
{
    struct item *item = scope->item ? NULL : names_find_alias(b, scope->arm, e);
    bool exists = c->certain != NULL;

    if (!item || (!scope->sees_aliases && (c->certain || c->open)))
        return false;
    if (c->open) {
        exists |= is_known(b, c->open, path);
        for (const struct item *i = c->open->items; i; i = i->next)
            exists |= i->parent && slice_equal(i->name, slice_from(path, 1));
    }
    if (exists && !item->has_aggregate)
        return false;
    e->kind = EXPR_ALIAS;
    e->item = item;
    return true;
}

static bool bind_clock(struct binder *b, const struct scope *scope, struct expr *e)
{
    static const char *const clocks[][2] = {
        {"CURRENT_DATE", "date"}, {"CURRENT_TIME", "time"}, {"CURRENT_TIMESTAMP", "datetime"}};

    for (size_t i = 0; !b->is_native && i < sizeof(clocks) / sizeof(clocks[0]); i++) {
        if (!expr_word_is_among(e->word, clocks[i][0]))
            continue;
        /* What SET assigns comes before the bucket, and has no released meaning to keep. */
        if (scope->takes_path && scope->arm &&
            e->place.data >= b->lexer.text.data + b->options->target_offset) {
            struct candidates c =
                find_candidates(b, scope->arm, names_path_of(b, e->word), e->place);

            if (c.certain || c.open)
                return false;
        }
        e->kind = EXPR_CALL;
        e->word = slice_str(clocks[i][1]);
        return true;
    }
    return false;
}

static struct slice qualifier_of(const struct source *s)
{
    return s->alias.len > 0 ? s->alias : s->name.len > 0 ? s->name : slice_str("alias");
}

static bool is_within(const struct expr *e, const struct expr *clause)
{
    return clause && e->place.data >= clause->place.data &&
           e->place.data < clause->place.data + clause->place.len;
}

/* Binds a name that no source is known to have. In the native grammar it is the first bucket's. */
static void bind_guess(struct binder *b, const struct scope *scope, struct expr *e,
                       struct slice path, const struct candidates *c)
{
    const struct arm *arm = c->open->arm;
    bool is_native = b->begins_natively && scope->arm == b->top->arms;
    bool is_new = !is_known(b, c->open, path);
    bool has_other = c->other && is_new && is_within(e, arm->having);
    bool has_alias = is_new && !is_native && names_find_alias(b, scope->arm, e);
    struct slice name = slice_from(e->word, e->word.data[0] == '.');

    if (c->other && !is_native)
        binder_fail(b, e->place,
                    "buckets have no schema, so qualify each field of a join: write %.*s.%.*s or "
                    "%.*s.%.*s",
                    LEXER_SHOW(qualifier_of(c->open)), LEXER_SHOW(name),
                    LEXER_SHOW(qualifier_of(c->other)), LEXER_SHOW(name));
    bind_column(b, e, c->open, path);
    while ((arm = arm->query->outer))
        has_other |= arm->sources != NULL;
    if (has_other)
        predicates_mark(b, e, USE_MAYBE_FOREIGN);
    if (has_alias)
        predicates_mark(b, e, USE_MAYBE_ALIAS);
}

static struct slice bind_unqualified(struct binder *b, const struct scope *scope, struct expr *e)
{
    struct slice path = read_path(b, e->word, e->place);

    if (bind_clock(b, scope, e))
        return path;
    for (const struct arm *arm = scope->arm; arm; arm = arm->query->outer) {
        struct candidates c = find_candidates(b, arm, path, e->place);

        if (arm == scope->arm && bind_alias(b, scope, e, path, &c))
            return path;
        if (c.is_ambiguous)
            binder_fail(b, e->place, "%.*s is ambiguous: write the alias of its table before it",
                        LEXER_SHOW(e->word));
        if (!c.certain && !c.open)
            continue;
        if (c.certain)
            bind_column(b, e, c.certain, path);
        else
            bind_guess(b, scope, e, path, &c);
        return path;
    }
    binder_fail(b, e->place, NO_COLUMN, LEXER_SHOW(e->word));
}

struct slice names_resolve(struct binder *b, const struct scope *scope, struct expr *e)
{
    struct slice path = bind_qualified(b, scope, e);

    if (path.len == 0)
        path = bind_unqualified(b, scope, e);
    if (e->source && e->source->arm != scope->arm)
        e->source->is_correlated = true;
    for (struct subquery *q = scope->arm->query; q && e->source; q = q->parent)
        q->names_top |= !e->source->arm->query->parent;
    return path;
}
