/* json_edit: see json_edit.h.
 *
 * An edit is a tree of *changes*: one for each member of a merge patch, or step of a path. The
 * first pass validates the document, and notes where each change applies. The second copies the
 * document, and reads again only what lies between two changes of one object. So the work is linear
 * in the document, whatever its depth and its duplicates. Recursion ends at DOCUMENT_DEPTH_MAX.
 *
 * An *entry* is a member or an element, with the comma and white space in front of it.
 */
#include "proto/query/json_edit.h"

#include "proto/base/err.h"
#include "proto/query/decimal_sum.h"
#include "proto/query/json_tokens.h"

#include <stdlib.h>

_Static_assert(JSON_EDIT_MEMBERS_MAX == 1024 && DOCUMENT_DEPTH_MAX == 64, "sentences name them");

enum action {
    ACTION_SET,
    ACTION_REMOVE,
    ACTION_ENTER_OBJECT, /* these two have children */
    ACTION_ENTER_ARRAY,
};

struct change {
    enum action action;
    struct datum name; /* of a member; or the index of an element */
    struct slice text; /* to set */
    /* Changes lie in preorder: the first child follows its parent, and `after` its descendants. */
    struct change *parent, *after;
    struct change **sorted; /* the children, by name */
    uint32_t n_sorted;
    uint64_t name_bits; /* a Bloom filter of their names */

    /* From the first pass: */
    uint32_t n_entries, n_before; /* all, and those in front of `from` */
    struct slice found;           /* the last value that it names; see is_found */
    const uint8_t *from, *to;     /* the entries in there that children name; NULL: none */
};

struct entry {
    const uint8_t *start, *value; /* behind the comma and white space; behind the name */
    struct datum name;
};

/* ---- reading ------------------------------------------------------------------------------- */

/* Reads from behind a bracket or comma up to a value. False: that is not JSON. */
static inline bool read_entry(const uint8_t *at, const uint8_t *end, bool has_name,
                              struct entry *ret)
{
    uint8_t first = peek(&at, end);
    bool is_plain;

    *ret = (struct entry){.start = at, .name.type = DATUM_STRING};
    if (has_name) {
        if (first != '"' || !(at = skip_string(at, end, &is_plain)))
            return false;
        ret->name.bytes = slice_of(ret->start + 1, (size_t)(at - ret->start) - 2);
        ret->name.is_raw = !is_plain;
        if (peek(&at, end) != ':')
            return false;
        at++;
        first = peek(&at, end);
    }
    ret->value = at;
    return first != 0;
}

static inline uint64_t name_bits(const struct datum *name)
{
    size_t len;

    if (name->type == DATUM_INTEGER)
        return 1ull << (uint64_t)name->integer % 64;
    len = name->bytes.len;
    return name->is_raw || len == 0 ? UINT64_MAX
                                    : 1ull << (11 * len + name->bytes.data[len - 1]) % 64;
}

static struct change *search(const struct change *parent, struct datum name)
{
    for (uint32_t low = 0, high = parent->n_sorted; low < high;) {
        uint32_t middle = (low + high) / 2;
        int order = datum_compare(&name, &parent->sorted[middle]->name);

        if (order == 0)
            return parent->sorted[middle];
        if (order < 0)
            high = middle;
        else
            low = middle + 1;
    }
    return NULL;
}

static inline struct change *child_of(const struct change *parent, const struct entry *entry,
                                      uint32_t index)
{
    struct datum name = parent->action == ACTION_ENTER_ARRAY ? datum_integer(index) : entry->name;

    return parent->name_bits & name_bits(&name) ? search(parent, name) : NULL;
}

static inline bool enters(const struct change *c, uint8_t first)
{
    return (c->action == ACTION_ENTER_OBJECT && first == '{') ||
           (c->action == ACTION_ENTER_ARRAY && first == '[');
}

static const uint8_t *locate_entries(struct change *c, const uint8_t *at, const uint8_t *end,
                                     size_t depth);

/* Validates the value at `at`, within `depth` brackets, and returns its end, or NULL. `c` is the
 * change that names it, or NULL. */
static inline const uint8_t *locate(struct change *c, const uint8_t *at, const uint8_t *end,
                                    size_t depth)
{
    const uint8_t *behind = *at == '{' || *at == '['
                                ? locate_entries(c && enters(c, *at) ? c : NULL, at, end, depth)
                                : skip_scalar(*at, at, end);

    if (c && behind)
        c->found = slice_of(at, (size_t)(behind - at));
    return behind;
}

static const uint8_t *locate_entries(struct change *c, const uint8_t *at, const uint8_t *end,
                                     size_t depth)
{
    bool is_object = *at++ == '{';
    uint8_t closer = is_object ? '}' : ']', next = peek(&at, end) == closer ? closer : ',';
    const uint8_t *before = at, *from = NULL, *to = NULL;
    uint32_t n = 0;

    if (depth >= DOCUMENT_DEPTH_MAX)
        return NULL;
    for (; next == ','; n++) {
        struct change *child = NULL;
        struct entry entry;

        if (!read_entry(at + (n > 0), end, is_object, &entry))
            return NULL;
        if (c)
            child = child_of(c, &entry, n);
        at = locate(child, entry.value, end, depth + 1);
        if (!at)
            return NULL;
        if (child) {
            c->n_before = from ? c->n_before : n;
            from = from ? from : before;
            to = at;
        }
        before = at;
        next = peek(&at, end);
    }
    if (c) {
        c->n_entries = n;
        c->from = from;
        c->to = to;
    }
    return next == closer ? at + 1 : NULL;
}

/* The first pass. False: the text is not one JSON value. */
static bool locate_all(struct change *root, struct slice text, size_t depth)
{
    const uint8_t *at, *end;

    (void)slice_take_text(&text, UTF8_BYTE_ORDER_MARK);
    if (text.len == 0)
        return false;
    at = text.data;
    end = at + text.len;
    return peek(&at, end) && (at = locate(root, at, end, depth)) && !peek(&at, end) && at == end;
}

/* For a change whose parent was found. One found in front of that was in an earlier duplicate. */
static bool is_found(const struct change *c)
{
    return c->found.len > 0 && (!c->parent || c->found.data > c->parent->found.data);
}

/* ---- writing ------------------------------------------------------------------------------- */

struct writer {
    struct buf *out;
    int error;
    bool has_json_names; /* the names of the changes are escaped, and have quotes around them */
};

static void put(struct writer *w, const void *data, size_t len)
{
    if (len > 0 && !w->error)
        w->error = buf_append(w->out, data, len);
}

static void copy(struct writer *w, const uint8_t *from, const uint8_t *to)
{
    put(w, from, (size_t)(to - from));
}

static void write_value(struct writer *w, const struct change *c, bool exists);

/* Appends the entries that the document lacks. exists: the document has the object or array. */
static void write_new(struct writer *w, const struct change *c, bool exists, bool has_entries)
{
    bool is_object = c->action == ACTION_ENTER_OBJECT;

    for (const struct change *child = c + 1; child < c->after; child = child->after) {
        if (child->action == ACTION_REMOVE || (exists && is_found(child)))
            continue;
        put(w, ",", has_entries);
        if (w->has_json_names)
            put(w, child->name.bytes.data - 1, child->name.bytes.len + 2);
        else if (is_object && !w->error)
            w->error = datum_print(&child->name, w->out);
        put(w, ":", is_object);
        write_value(w, child, false);
        has_entries = true;
    }
}

static const uint8_t *behind_comma(const uint8_t *at, const uint8_t *end)
{
    if (peek(&at, end) == ',')
        at++;
    peek(&at, end);
    return at;
}

/* Writes the entries from c->from to c->to. Returns has_entries as of their end. */
static bool write_named(struct writer *w, const struct change *c, bool has_entries)
{
    bool is_object = c->action == ACTION_ENTER_OBJECT;
    const uint8_t *at = c->from;
    uint32_t index = c->n_before;
    struct entry entry;

    while (read_entry(behind_comma(at, c->to), c->to, is_object, &entry)) {
        const struct change *child = child_of(c, &entry, index++);
        const uint8_t *start = has_entries ? at : entry.start;
        bool is_last = child && child->found.data == entry.value;

        at = is_last ? entry.value + child->found.len : locate(NULL, entry.value, c->to, 0);
        if (child && (!is_last || child->action == ACTION_REMOVE))
            continue;
        copy(w, start, child ? entry.value : at);
        if (child)
            write_value(w, child, true);
        has_entries = true;
    }
    return has_entries;
}

static void write_entered(struct writer *w, const struct change *c)
{
    const uint8_t *open = c->found.data, *end = open + c->found.len;
    const uint8_t *first = behind_comma(open + 1, end), *last = end - 1, *rest = first;
    bool has_entries = false;

    while (last > first && last[-1] <= ' ')
        last--;
    copy(w, open, c->from ? c->from : first);
    if (c->from) {
        has_entries = write_named(w, c, c->from > first);
        rest = has_entries ? c->to : behind_comma(c->to, last);
    }
    copy(w, rest, last);
    write_new(w, c, true, has_entries || rest < last);
    copy(w, last, end);
}

static void write_value(struct writer *w, const struct change *c, bool exists)
{
    if (c->action == ACTION_SET) {
        put(w, c->text.data, c->text.len);
    } else if (exists && enters(c, c->found.data[0])) {
        write_entered(w, c);
    } else {
        put(w, "{", 1);
        write_new(w, c, false, false);
        put(w, "}", 1);
    }
}

/* The second pass. growth: a guess, in bytes. */
static int write_all(struct writer w, const struct change *root, struct slice document,
                     size_t growth)
{
    size_t had = w.out->len;

    w.error = buf_reserve(w.out, document.len + growth);
    copy(&w, document.data, root->found.data);
    write_value(&w, root, true);
    copy(&w, root->found.data + root->found.len, document.data + document.len);
    if (!w.error && w.out->len - had > LIMIT_VALUE_BYTES)
        w.error = -ERR_VALUE_TOO_LARGE;
    if (w.error)
        w.out->len = had;
    return w.error;
}

/* ---- merge patches ------------------------------------------------------------------------- */

struct tree {
    struct change *changes; /* NULL: they are only counted */
    size_t n;
};

/* Adds the changes for one value of a merge patch that is JSON, and returns the value's end. */
static const uint8_t *read_merge(struct tree *tree, struct change *parent,
                                 const struct entry *entry, const uint8_t *end)
{
    struct change *c = tree->changes ? &tree->changes[tree->n] : NULL;
    const uint8_t *at = entry->value;
    enum action action = *at == '{'             ? ACTION_ENTER_OBJECT
                         : *at == 'n' && parent ? ACTION_REMOVE
                                                : ACTION_SET;
    struct entry member;

    tree->n++;
    if (action == ACTION_ENTER_OBJECT) {
        for (at++; read_entry(behind_comma(at, end), end, true, &member);)
            at = read_merge(tree, c, &member, end);
        at = member.start + 1;
    } else {
        at = locate(NULL, at, end, 0);
    }
    if (c)
        *c = (struct change){.action = action,
                             .name = entry->name,
                             .text = slice_of(entry->value, (size_t)(at - entry->value)),
                             .parent = parent,
                             .after = &tree->changes[tree->n]};
    return at;
}

/* Counts the changes, and finds the value within its white space. */
static const char *survey_merge(struct slice merge, struct entry *ret_root, size_t *ret_n)
{
    struct change whole = {.action = ACTION_SET};
    struct tree tree = {0};

    if (!locate_all(&whole, merge, 0))
        return "the merge patch is not JSON, or is nested more than 64 deep";
    *ret_root = (struct entry){.value = whole.found.data};
    read_merge(&tree, NULL, ret_root, merge.data + merge.len);
    *ret_n = tree.n;
    return tree.n > 1 + JSON_EDIT_MEMBERS_MAX ? "a merge patch has at most 1024 members" : NULL;
}

const char *json_edit_merge_fault(struct slice merge)
{
    struct entry root;
    size_t n;

    return survey_merge(merge, &root, &n);
}

/* By parent and name; of duplicates the last comes first. */
static int compare_changes(const void *left, const void *right)
{
    const struct change *a = *(struct change *const *)left, *b = *(struct change *const *)right;
    int order;

    if (a->parent != b->parent)
        return a->parent < b->parent ? -1 : 1;
    order = datum_compare(&a->name, &b->name);
    return order ? order : (a < b) - (a > b);
}

/* With room behind them for their lists of children. */
static struct change *changes_new(size_t n)
{
    return malloc(n * (sizeof(struct change) + sizeof(struct change *)));
}

/* Enters all changes but the first into their parents' lists. */
static void sort_children(struct change *changes, size_t n)
{
    struct change **room = (struct change **)(void *)&changes[n], **next = room;

    for (size_t i = 1; i < n; i++)
        room[i - 1] = &changes[i];
    if (n > 2)
        qsort(room, n - 1, sizeof(struct change *), compare_changes);
    for (size_t i = 1; i < n; i++) {
        struct change *c = room[i - 1], *parent = c->parent;

        if (parent->n_sorted == 0) {
            parent->sorted = next;
        } else if (datum_compare(&next[-1]->name, &c->name) == 0) {
            c->action = ACTION_REMOVE; /* it is never found, and so has no effect */
            continue;
        }
        *next++ = c;
        parent->n_sorted++;
        parent->name_bits |= name_bits(&c->name);
    }
}

int json_edit_merge(struct slice document, struct slice merge, struct buf *out)
{
    struct writer w = {.out = out, .has_json_names = true};
    struct tree tree = {0};
    struct entry root;
    size_t n;
    int r = -ERR_NOT_JSON;

    if (survey_merge(merge, &root, &n))
        return -ERR_BAD_REQUEST;
    tree.changes = changes_new(n);
    if (!tree.changes)
        return -ERR_NO_MEMORY;
    read_merge(&tree, NULL, &root, merge.data + merge.len);
    sort_children(tree.changes, n);
    if (locate_all(tree.changes, document, 0))
        r = write_all(w, tree.changes, document, merge.len);
    free(tree.changes);
    return r;
}

/* ---- paths --------------------------------------------------------------------------------- */

struct fields {
    struct slice paths[PATCH_INCREMENTS_MAX];
    struct change *leaves[PATCH_INCREMENTS_MAX]; /* where each path ends */
    size_t n;
    struct tree tree;
};

static size_t count_steps(struct slice path)
{
    size_t n = 0;

    for (size_t at = 1; at < path.len; at += path_step_bytes(path.data + at))
        n++;
    return n;
}

const char *json_edit_path_fault(struct slice path)
{
    if (!path_is_sound(path))
        return "the path of a field is malformed";
    if (path_root(path) != PATH_VALUE)
        return "_key and _sort cannot be changed";
    return count_steps(path) > DOCUMENT_DEPTH_MAX ? "a field is nested at most 64 deep" : NULL;
}

static enum action action_at(struct slice path, size_t at)
{
    if (at >= path.len)
        return ACTION_SET;
    return path.data[at] == PATH_MEMBER ? ACTION_ENTER_OBJECT : ACTION_ENTER_ARRAY;
}

static struct datum step_name(const uint8_t *step)
{
    return step[0] == PATH_MEMBER ? datum_string(slice_of(step + 2, step[1]))
                                  : datum_integer(bytes_get_be(step + 1, 4));
}

/* Adds the descendants of `c`, to which the first `at` bytes of each path in `set` lead. False: two
 * paths need values of different types in one place. */
static bool read_paths(struct fields *f, struct change *c, uint32_t set, size_t at)
{
    c->action = action_at(f->paths[__builtin_ctz(set)], at);
    while (set) {
        size_t first = (size_t)__builtin_ctz(set), behind;
        struct slice path = f->paths[first];
        struct change *child;
        uint32_t same = 1u << first;

        if (action_at(path, at) != c->action)
            return false;
        if (c->action == ACTION_SET) {
            f->leaves[first] = c;
            set &= ~same;
            continue;
        }
        behind = at + path_step_bytes(path.data + at);
        for (size_t i = first + 1; i < f->n; i++)
            if (f->paths[i].len >= behind && memcmp(f->paths[i].data, path.data, behind) == 0)
                same |= 1u << i;
        set &= ~same;
        child = &f->tree.changes[f->tree.n++];
        *child = (struct change){.name = step_name(path.data + at), .parent = c};
        if (!read_paths(f, child, same, behind))
            return false;
    }
    c->after = &f->tree.changes[f->tree.n];
    return true;
}

static bool is_null(const struct change *c)
{
    return c->found.len == 0 || c->found.data[0] == 'n';
}

/* The first pass: 0, -ERR_NOT_JSON, -ERR_WRONG_TYPE or -ERR_NO_MEMORY. Afterwards `found` is empty
 * where the document lacks a field. The caller frees the changes. */
static int locate_fields(struct slice document, struct fields *f)
{
    struct change *root;
    size_t n = 1;

    for (size_t i = 0; i < f->n; i++)
        n += count_steps(f->paths[i]);
    f->tree = (struct tree){.changes = root = changes_new(n), .n = 1};
    if (!root)
        return -ERR_NO_MEMORY;
    *root = (struct change){0};
    if (!read_paths(f, root, (1u << f->n) - 1, 1))
        return locate_all(NULL, document, 0) ? -ERR_WRONG_TYPE : -ERR_NOT_JSON;
    sort_children(root, f->tree.n);
    if (!locate_all(root, document, 0))
        return -ERR_NOT_JSON;
    for (struct change *c = root; c < root->after; c++) {
        if (c->parent && (is_null(c->parent) || !is_found(c))) {
            c->found.len = 0;
            if (c->name.type == DATUM_INTEGER && c->name.integer != c->parent->n_entries++)
                return -ERR_WRONG_TYPE;
        }
        if (is_null(c) ? c->action == ACTION_ENTER_ARRAY
                       : c->action != ACTION_SET && !enters(c, c->found.data[0]))
            return -ERR_WRONG_TYPE;
    }
    return 0;
}

int json_edit_set(struct slice document, struct slice path, struct slice value, struct buf *out)
{
    struct change whole = {.action = ACTION_SET};
    struct fields f = {.paths = {path}, .n = 1};
    int r;

    if (json_edit_path_fault(path) || !locate_all(&whole, value, count_steps(path)))
        return -ERR_BAD_REQUEST;
    r = locate_fields(document, &f);
    if (r == 0) {
        f.leaves[0]->text = whole.found;
        r = write_all((struct writer){.out = out}, f.tree.changes, document, value.len);
    }
    free(f.tree.changes);
    return r;
}

int json_edit_increment(struct slice document, const struct patch_increment *list, size_t n,
                        struct buf *out)
{
    char sums[PATCH_INCREMENTS_MAX][DECIMAL_SUM_BYTES];
    struct fields f = {.n = n};
    int r;

    if (n == 0 || n > PATCH_INCREMENTS_MAX)
        return -ERR_BAD_REQUEST;
    for (size_t i = 0; i < n; i++) {
        if (json_edit_path_fault(list[i].path) || !decimal_sum_takes(list[i].amount))
            return -ERR_BAD_REQUEST;
        f.paths[i] = list[i].path;
    }
    r = locate_fields(document, &f);
    for (size_t i = 0; r >= 0 && i < n; i++) {
        struct change *c = f.leaves[i];
        struct slice old = c->text.len > 0 ? c->text : c->found;

        r = decimal_sum(old.len > 0 ? old : slice_str("0"), list[i].amount, sums[i]);
        if (r >= 0)
            c->text = slice_of(sums[i], (size_t)r);
    }
    if (r >= 0)
        r = write_all((struct writer){.out = out}, f.tree.changes, document, n * DECIMAL_SUM_BYTES);
    free(f.tree.changes);
    return r == -ERR_WRONG_TYPE ? -ERR_NOT_NUMBER : r;
}
