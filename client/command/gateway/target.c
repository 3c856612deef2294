/* target: see target.h. */
#include "client/command/gateway/target.h"

#include "proto/base/c_string.h"

#define SEGMENTS_MAX 6u /* of the longest path, with v1 */
#define ROUTE_ROW(name, method, path) {method, path},
#define BAD_ESCAPE "a % in the URL needs two hexadecimal digits; write %25 for the sign itself"

static const struct {
    const char *method, *path;
} routes[] = {ROUTES(ROUTE_ROW)};

static bool unescape(char *text, bool is_query, struct slice *ret)
{
    struct slice rest = slice_str(text);
    size_t len = 0;

    while (rest.len > 0) {
        uint8_t byte = rest.data[0];

        rest = slice_from(rest, 1);
        if (byte == '+' && is_query)
            byte = ' ';
        else if (byte == '%' && !c_string_take_hex(&rest, 1, &byte))
            return false;
        text[len++] = (char)byte;
    }
    text[len] = '\0';
    *ret = slice_of(text, len);
    return true;
}

/* NULL if the bytes contain a NUL. */
static const char *as_string(struct slice s)
{
    return memchr(s.data, 0, s.len) ? NULL : (const char *)s.data;
}

struct slice target_param(const struct target *t, const char *name)
{
    for (size_t i = 0; i < t->n_params; i++)
        if (!strcmp(t->params[i].name, name))
            return t->params[i].value;
    return slice_of(NULL, 0);
}

/* Returns NULL, or what is wrong. */
static const char *parse_query(char *query, struct target *t)
{
    while (query) {
        char *rest = strsep(&query, "&");
        struct slice name, value = slice_str("");

        if (!*rest)
            continue;
        if (!unescape(strsep(&rest, "="), true, &name) || (rest && !unescape(rest, true, &value)))
            return BAD_ESCAPE;
        if (!as_string(name))
            return "the name of a query parameter contains a zero byte";
        if (target_param(t, (const char *)name.data).data)
            return "a query parameter is given twice";
        if (t->n_params == TARGET_PARAMS_MAX)
            return "there are too many query parameters";
        t->params[t->n_params++] = (struct target_param){(const char *)name.data, value};
    }
    return NULL;
}

static bool match(const char *path, const struct slice *segments, size_t n, struct target *t)
{
    t->bucket = t->ticket = NULL;
    t->key = slice_of(NULL, 0);
    for (size_t i = 0; i < n; i++) {
        if (*path++ != '/')
            return false;
        struct slice part = slice_of(path, strcspn(path, "/"));

        if (slice_equal(part, slice_str("{key}")) || slice_equal(part, slice_str("{tenant}"))) {
            t->key = segments[i];
        } else if (*path == '{') {
            const char **name = slice_equal(part, slice_str("{bucket}")) ? &t->bucket : &t->ticket;

            *name = as_string(segments[i]);
            if (!*name || !**name)
                return false;
        } else if (!slice_equal(part, segments[i])) {
            return false;
        }
        path += part.len;
    }
    return !*path;
}

static void find_route(const char *method, const struct slice *segments, size_t n, struct target *t)
{
    size_t n_prefix = n > 0 && slice_equal(segments[0], slice_str("v1"));

    for (enum route r = 0; r < ROUTE_NONE && t->route == ROUTE_NONE; r++) {
        if ((!n_prefix && !route_is_open(r)) ||
            !match(routes[r].path, segments + n_prefix, n - n_prefix, t))
            continue;
        bool is_get = !strcmp(routes[r].method, "GET");

        if (!strcmp(method, routes[r].method) || (is_get && !strcmp(method, "HEAD")))
            t->route = r;
        else
            c_string_append(t->allow, sizeof(t->allow), "%s, ",
                            is_get ? "GET, HEAD" : routes[r].method);
    }
}

static unsigned fail(unsigned status, const char *why, const char **ret_why)
{
    *ret_why = why;
    return status;
}

unsigned target_parse(const char *method, char *url, struct target *ret, const char **ret_why)
{
    struct slice segments[SEGMENTS_MAX + 1] = {{0}};
    size_t n = 0;

    *ret = (struct target){.route = ROUTE_NONE};
    for (const char *c = url; *c; c++)
        if ((uint8_t)*c <= ' ' || *c == '#')
            return fail(400, "percent-encode spaces, control characters and # in the URL", ret_why);
    if (!strncmp(url, "http://", 7) || !strncmp(url, "https://", 8)) {
        url += strcspn(url, "/") + 2;
        url += strcspn(url, "/?");
    }
    if (*url++ != '/')
        return fail(400, "the path must begin with a slash", ret_why);
    for (char *path = strsep(&url, "?"); path && n <= SEGMENTS_MAX; n++)
        if (!unescape(strsep(&path, "/"), false, &segments[n]))
            return fail(400, BAD_ESCAPE, ret_why);
    find_route(method, segments, n, ret);
    if (ret->route != ROUTE_NONE) {
        *ret_why = parse_query(url, ret);
        return *ret_why ? 400 : 0;
    }
    if (!*ret->allow)
        return fail(404, "no such route: see /v1/openapi.json. Write a slash in a key as %2F",
                    ret_why);
    c_string_append(ret->allow, sizeof(ret->allow), "OPTIONS");
    return fail(405, "this path takes only the methods in the Allow header", ret_why);
}
