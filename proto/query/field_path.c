/* field_path: checks, parses and prints packed paths; see field_path.h. */
#include "proto/query/field_path.h"

#include "proto/base/bytes.h"
#include "proto/base/utf8.h"

#include <inttypes.h>
#include <stdio.h>

#define TOO_LONG "the path is longer than 256 bytes"
_Static_assert(LIMIT_PATH_BYTES == 256, "TOO_LONG names it, and a byte holds a name's length");

static const char *const root_names[] = {"_value", "_key", "_sort"};

/* The root that a bare name stands for, or -1. */
static int root_named(struct slice name)
{
    for (int root = PATH_VALUE; root <= PATH_SORT; root++)
        if (slice_equal(name, slice_str(root_names[root])))
            return root;
    return -1;
}

struct slice path_of_root(enum path_root root)
{
    static const uint8_t roots[] = {PATH_VALUE, PATH_KEY, PATH_SORT};

    return slice_of(&roots[root], 1);
}

static bool name_is_sound(struct slice name)
{
    return utf8_is_sound(name) && !memchr(name.data, 0, name.len);
}

bool path_is_sound(struct slice path)
{
    struct slice rest, step;

    if (path.len == 0 || path.len > LIMIT_PATH_BYTES || path.data[0] > PATH_SORT)
        return false;
    if (path_root(path) != PATH_VALUE)
        return path.len == 1;
    for (rest = slice_from(path, 1); rest.len > 0;) {
        if (rest.len < 2 || (rest.data[0] != PATH_MEMBER && rest.data[0] != PATH_ELEMENT) ||
            !slice_take(&rest, path_step_bytes(rest.data), &step))
            return false;
        if (step.data[0] == PATH_MEMBER && !name_is_sound(slice_from(step, 2)))
            return false;
    }
    return true;
}

bool path_has_qualifier(struct slice path)
{
    size_t len = path_first_name(path).len;

    return len > 0 && path.len > 3 + len && path.data[3 + len] == PATH_MEMBER;
}

struct slice path_unqualified(struct slice path, struct path *room)
{
    struct slice steps = slice_from(path, 1 + path_step_bytes(path.data + 1));
    size_t first_bytes = path_step_bytes(steps.data);
    int root = root_named(slice_of(steps.data + 2, steps.data[1]));

    if (root > PATH_VALUE && steps.len == first_bytes)
        return path_of_root((enum path_root)root);
    if (root == PATH_VALUE)
        steps = slice_from(steps, first_bytes);
    room->bytes[0] = PATH_VALUE;
    room->len = (uint16_t)(slice_put(room->bytes + 1, steps) - room->bytes);
    return path_slice(room);
}

/* ---- from text --------------------------------------------------------------------------- */

struct parser {
    struct slice text;
    size_t at; /* after a mistake: its place */
    struct path path;
};

static bool is_digit(int c)
{
    return c >= '0' && c <= '9';
}

/* The length of the bare name with which text begins. */
static size_t bare_len(struct slice text)
{
    size_t n = 0;

    for (; n < text.len; n++) {
        int c = text.data[n], lower = c | 0x20;

        if (c != '_' && c < 0x80 && (lower < 'a' || lower > 'z') && (n == 0 || !is_digit(c)))
            break;
    }
    return n;
}

static int peek(const struct parser *p)
{
    return p->at < p->text.len ? p->text.data[p->at] : -1;
}

static bool skip(struct parser *p, char c)
{
    if (peek(p) != c)
        return false;
    p->at++;
    return true;
}

static bool add(struct parser *p, const uint8_t *bytes, size_t n)
{
    if (n > LIMIT_PATH_BYTES - p->path.len)
        return false;
    memcpy(p->path.bytes + p->path.len, bytes, n);
    p->path.len = (uint16_t)(p->path.len + n);
    return true;
}

static const char *parse_quoted(struct parser *p)
{
    while (!skip(p, '"') || peek(p) == '"') {
        if (peek(p) < 0)
            return "this quote is never closed";
        if (!add(p, &p->text.data[p->at++], 1))
            return TOO_LONG;
    }
    return NULL;
}

static const char *parse_bare(struct parser *p)
{
    size_t n = bare_len(slice_from(p->text, p->at));

    if (is_digit(peek(p)))
        return "write an element as [0], and a name that begins with a digit in double quotes";
    if (n == 0)
        return "expected a field name, such as age or \"odd name\"";
    p->at += n;
    return add(p, p->text.data + p->at - n, n) ? NULL : TOO_LONG;
}

static const char *parse_member(struct parser *p)
{
    const uint8_t head[] = {PATH_MEMBER, 0};
    size_t began = p->at, first = p->path.len + sizeof(head);
    const char *why;

    if (!add(p, head, sizeof(head)))
        return TOO_LONG;
    why = skip(p, '"') ? parse_quoted(p) : parse_bare(p);
    if (!why && !name_is_sound(slice_from(path_slice(&p->path), first)))
        why = "a name must be UTF-8, without a NUL";
    if (why)
        p->at = began;
    p->path.bytes[first - 1] = (uint8_t)(p->path.len - first);
    return why;
}

/* After the bracket. */
static const char *parse_element(struct parser *p)
{
    uint8_t step[5] = {PATH_ELEMENT};
    uint64_t n = 0;

    if (!is_digit(peek(p)))
        return "expected an array index; the first is [0]";
    for (; is_digit(peek(p)); p->at++) {
        n = n * 10 + (unsigned)(peek(p) - '0');
        if (n > UINT32_MAX)
            return "this array index is too large";
    }
    if (!skip(p, ']'))
        return "expected ]";
    bytes_put_be(step + 1, n, 4);
    return add(p, step, sizeof(step)) ? NULL : TOO_LONG;
}

static const char *parse_steps(struct parser *p)
{
    size_t n = bare_len(p->text);
    int root = root_named(slice_of(p->text.data, n));
    const char *why = NULL;

    if (root >= 0) {
        p->path.bytes[0] = (uint8_t)root;
        p->at = n;
    } else {
        skip(p, '.');
        if (peek(p) != '[')
            why = parse_member(p);
    }
    while (!why && (peek(p) == '.' || peek(p) == '[')) {
        if (root > PATH_VALUE)
            return "a key has no fields";
        why = p->text.data[p->at++] == '.' ? parse_member(p) : parse_element(p);
    }
    return why;
}

const char *path_parse(struct slice text, struct path *ret, size_t *ret_at)
{
    struct parser p = {.text = text.len ? text : slice_str(""), .path = {1, {PATH_VALUE}}};
    const char *why = parse_steps(&p);

    *ret_at = p.at;
    if (!why)
        *ret = p.path;
    return why;
}

/* ---- to text ----------------------------------------------------------------------------- */

static char *print_name(char *to, struct slice name)
{
    if (name.len > 0 && bare_len(name) == name.len)
        return (char *)slice_put((uint8_t *)to, name);
    *to++ = '"';
    for (size_t i = 0; i < name.len; i++) {
        if (name.data[i] == '"')
            *to++ = '"';
        *to++ = (char)name.data[i];
    }
    *to++ = '"';
    return to;
}

const char *path_print(struct slice path, bool has_dot, char ret[PATH_TEXT_BYTES])
{
    char *to = ret;

    if (path.len == 1)
        to = stpcpy(to, root_names[path_root(path)]);
    for (size_t at = 1; at < path.len; at += path_step_bytes(path.data + at)) {
        const uint8_t *step = path.data + at;

        if (step[0] == PATH_MEMBER) {
            struct slice name = slice_of(step + 2, step[1]);

            if (at > 1 || has_dot || root_named(name) >= 0)
                *to++ = '.';
            to = print_name(to, name);
        } else {
            to += sprintf(to, "%s[%" PRIu64 "]", at == 1 && has_dot ? "." : "",
                          bytes_get_be(step + 1, 4));
        }
    }
    *to = 0;
    return ret;
}
