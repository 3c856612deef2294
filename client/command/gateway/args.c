/* args: see args.h.
 *
 * An object or array is only split here, by its quotes and brackets. Each part is validated when it
 * is asked for, so a value keeps its bytes, and may be as deep as a stored document.
 */
#include "client/command/gateway/args.h"

#include <assert.h>
#include <inttypes.h>
#include <jansson.h>
#include <stdarg.h>
#include <stdio.h>

#include "proto/base/utf8.h"
#include "proto/query/decimal_text.h"
#include "proto/tls/base64.h"

#define SHOWN_BYTES 60u       /* of a name in a message */
#define PARAMETERS_MAX 32766u /* as in SQLite */

static_assert(TARGET_PARAMS_MAX <= 32, "`taken` has a bit for each");

static const struct slice absent;

void args_refuse(struct args *a, const char *format, ...)
{
    va_list list;

    if (a->problem->status)
        return;
    *a->problem = problem_of(-QUOIT_ERR_BAD_REQUEST, NULL);
    va_start(list, format);
    vsnprintf(a->problem->detail.s, sizeof(a->problem->detail.s), format, list);
    va_end(list);
}

static struct slice refuse_as(struct args *a, const char *name, const char *wanted)
{
    args_refuse(a, "`%s` must be %s", text_shown(slice_str(name), SHOWN_BYTES).s, wanted);
    return absent;
}

void *args_alloc(struct args *a, size_t len)
{
    void *memory = exchange_alloc(a->x, len);

    if (!memory && !a->problem->status)
        *a->problem = problem_of(-QUOIT_ERR_NO_MEMORY, NULL);
    return memory;
}

/* A copy that is followed by a NUL. */
static struct slice copy_of(struct args *a, struct slice bytes)
{
    uint8_t *to = args_alloc(a, bytes.len + 1);

    return to ? slice_keep(&to, bytes) : absent;
}

/* ---- splitting JSON ------------------------------------------------------------------------ */

static bool is_blank(uint8_t c)
{
    return c == ' ' || c == '\t' || c == '\r' || c == '\n';
}

static struct slice trimmed(struct slice s)
{
    while (s.len > 0 && is_blank(s.data[s.len - 1]))
        s.len--;
    while (s.len > 0 && is_blank(s.data[0]))
        s = slice_from(s, 1);
    return s;
}

/* Removes the outer brackets. *s is absent afterwards if nothing is between them. */
static bool unwrap(struct slice *s, const char *brackets)
{
    *s = trimmed(*s);
    if (s->len < 2 || s->data[0] != (uint8_t)brackets[0] ||
        s->data[s->len - 1] != (uint8_t)brackets[1])
        return false;
    *s = trimmed(slice_of(s->data + 1, s->len - 2));
    if (s->len == 0)
        *s = absent;
    return true;
}

/* Takes what precedes the next separator outside strings and brackets. Without one it takes all,
 * and *rest is absent. */
static struct slice split(struct slice *rest, uint8_t separator)
{
    struct slice all = *rest;
    bool is_quoted = false;
    long depth = 0;

    for (size_t i = 0; i < all.len; i++) {
        uint8_t c = all.data[i];

        if (c == '"') {
            is_quoted = !is_quoted;
        } else if (is_quoted) {
            i += c == '\\';
        } else if (c == separator && depth == 0) {
            *rest = slice_from(all, i + 1);
            return trimmed(slice_of(all.data, i));
        } else {
            depth += (c == '[' || c == '{') - (c == ']' || c == '}');
        }
    }
    *rest = absent;
    return trimmed(all);
}

/* Absent unless it is a string. jansson refuses a lone surrogate, which our parser would read as
 * U+FFFD, and so as another key. */
static struct slice unquoted(struct args *a, struct slice json)
{
    struct slice text = absent;
    json_t *string;

    if (json.len < 2 || json.data[0] != '"' || !envelope_is_json(json))
        return absent;
    if (!memchr(json.data, '\\', json.len))
        return copy_of(a, slice_of(json.data + 1, json.len - 2));
    string = json_loadb((const char *)json.data, json.len, JSON_DECODE_ANY | JSON_ALLOW_NUL, NULL);
    if (string)
        text = copy_of(a, slice_of(json_string_value(string), json_string_length(string)));
    json_decref(string);
    return text;
}

/* ---- the list ------------------------------------------------------------------------------ */

static struct slice take(struct args *a, const char *name)
{
    for (size_t i = 0; i < a->n; i++) {
        if (!strcmp(a->list[i].name, name)) {
            a->taken |= 1u << i;
            return a->list[i].value;
        }
    }
    return absent;
}

void args_of_query(struct args *a, struct exchange *x, struct problem *problem)
{
    *a = (struct args){.x = x, .problem = problem, .n = x->target.n_params};
    memcpy(a->list, x->target.params, a->n * sizeof(a->list[0]));
}

void args_of_json(struct args *a, struct exchange *x, struct slice json, struct problem *problem)
{
    *a = (struct args){.x = x, .problem = problem, .is_json = true};
    if (json.len == 0)
        return;
    if (!unwrap(&json, "{}"))
        args_refuse(a, "expected a JSON object");
    while (json.data && !problem->status) {
        struct slice value = split(&json, ','), bytes = unquoted(a, split(&value, ':'));
        const char *name = (const char *)bytes.data;

        value = trimmed(value);
        if (!name || strlen(name) != bytes.len || value.len == 0)
            args_refuse(a, "malformed JSON: member %zu needs a quoted name and a value", a->n + 1);
        else if (take(a, name).data)
            refuse_as(a, name, "given only once");
        else if (a->n == TARGET_PARAMS_MAX)
            args_refuse(a, "an object has more than %u members", TARGET_PARAMS_MAX);
        else
            a->list[a->n++] = (struct target_param){name, value};
    }
}

bool args_end(struct args *a)
{
    for (size_t i = 0; i < a->n; i++)
        if (!(a->taken >> i & 1))
            args_refuse(a, "this operation takes no %s `%s`",
                        a->is_json ? "member" : "query parameter",
                        text_shown(slice_str(a->list[i].name), SHOWN_BYTES).s);
    return !a->problem->status;
}

/* ---- types --------------------------------------------------------------------------------- */

static struct slice refuse_string(struct args *a, const char *name, struct slice json)
{
    uint32_t code;

    for (size_t at = 0, n; at < json.len; at += n) {
        n = utf8_read(slice_from(json, at), &code);
        if (n == 0)
            return refuse_as(a, name,
                             text_format("UTF-8, but its byte %zu is 0x%02x, so it is probably "
                                         "Windows-1252 or UTF-16",
                                         at, code)
                                 .s);
    }
    return refuse_as(a, name, "a valid JSON string");
}

static struct slice take_string(struct args *a, const char *name)
{
    struct slice json = take(a, name), s;

    if (!json.data || !a->is_json)
        return json;
    s = unquoted(a, json);
    return s.data ? s : refuse_string(a, name, json);
}

const char *args_text(struct args *a, const char *name)
{
    struct slice s = take_string(a, name);

    if (s.data && memchr(s.data, 0, s.len))
        s = refuse_as(a, name, "text without a zero byte");
    return (const char *)s.data;
}

bool args_bool(struct args *a, const char *name)
{
    struct slice s = take(a, name);
    bool is_true = slice_equal(s, slice_str("true"));

    if (s.data && !is_true && !slice_equal(s, slice_str("false")))
        refuse_as(a, name, "true or false");
    return is_true;
}

bool args_int(struct args *a, const char *name, int64_t *ret)
{
    struct slice s = take(a, name);
    struct datum d = {0};

    if (!s.data)
        return false;
    if (!envelope_is_json(s) || decimal_read(s, &d) != s.len || d.type != DATUM_INTEGER) {
        refuse_as(a, name, "a 64-bit integer");
        return false;
    }
    *ret = d.integer;
    return true;
}

uint64_t args_number(struct args *a, const char *name, uint64_t min, uint64_t max)
{
    int64_t n = 0;

    if (!args_int(a, name, &n) || (n >= 0 && (uint64_t)n >= min && (uint64_t)n <= max))
        return (uint64_t)n;
    refuse_as(a, name, text_format("from %" PRIu64 " to %" PRIu64, min, max).s);
    return 0;
}

static struct slice decoded(struct args *a, const char *name, struct slice text)
{
    uint8_t *bytes = args_alloc(a, text.len / 4 * 3 + 3);
    size_t len;

    /* The URL encoders of Go, Java and Python pad by default. */
    if (!a->is_json && text.len > 0 && text.len % 4 == 0 && text.data[text.len - 1] == '=')
        text.len -= text.data[text.len - 2] == '=' ? 2 : 1;
    if (bytes && base64_read(text, a->is_json ? BASE64_PLAIN : BASE64_URL, bytes, &len))
        return slice_of(bytes, len);
    return refuse_as(a, name, a->is_json ? "base64" : "base64url");
}

static struct slice from_url(struct args *a, const char *name, struct slice s)
{
    const char *encoding = args_text(a, "encoding");

    if (encoding && strcmp(encoding, "base64url") != 0)
        return refuse_as(a, "encoding", "base64url");
    return encoding && s.data ? decoded(a, name, s) : s;
}

static struct slice or_base64(struct args *a, const char *name, struct slice plain)
{
    struct text other = text_format("%s_b64", name);
    struct slice text = take_string(a, other.s);

    if (text.data && plain.data)
        args_refuse(a, "give `%s` or `%s`, not both", name, other.s);
    return text.data ? decoded(a, other.s, text) : plain;
}

struct slice args_bytes(struct args *a, const char *name)
{
    struct slice s = take_string(a, name);

    return a->is_json ? or_base64(a, name, s) : from_url(a, name, s);
}

struct slice args_path_key(struct args *a)
{
    return from_url(a, "key", a->x->target.key);
}

uint32_t args_timeout_ms(struct args *a)
{
    const char *text = args_text(a, "timeout");
    uint64_t ms = 0;

    if (text && (text_duration_ms(text, &ms) < 0 || ms == 0 || ms > QUOIT_TIMEOUT_MS_MAX))
        refuse_as(a, "timeout", "a duration with its unit, from 1ms to 60s");
    return (uint32_t)ms;
}

struct quoit_options args_options(struct args *a)
{
    struct quoit_options o = {.timeout_ms = args_timeout_ms(a)};
    const char *level = args_text(a, "consistency");

    o.flags = args_bool(a, "live") ? QUOIT_LIVE_ONLY : 0;
    if (!level)
        return o;
    if (!strcmp(level, "one"))
        o.level = QUOIT_ONE;
    else if (!strcmp(level, "quorum"))
        o.level = QUOIT_QUORUM;
    else if (!strcmp(level, "all"))
        o.level = QUOIT_ALL;
    else
        refuse_as(a, "consistency", "one, quorum or all");
    return o;
}

struct slice args_json(struct args *a, const char *name)
{
    struct slice s = take(a, name);

    if (s.data && !envelope_is_json(s))
        return refuse_as(a, name, "valid JSON, at most 64 levels deep");
    return s;
}

struct slice args_value(struct args *a, const char *name)
{
    return or_base64(a, name, args_json(a, name));
}

struct slice *args_array(struct args *a, const char *name, size_t n_max, size_t *ret_n)
{
    struct slice all = take(a, name), *list;
    size_t n = 0;

    *ret_n = 0;
    if (!all.data)
        return NULL;
    if (!unwrap(&all, "[]"))
        refuse_as(a, name, "an array");
    for (struct slice rest = all; rest.data && !a->problem->status; n++) {
        if (split(&rest, ',').len == 0)
            refuse_as(a, name, "valid JSON");
        if (n == n_max)
            args_refuse(a, "`%s` has more than %zu elements", name, n_max);
    }
    list = a->problem->status ? NULL : args_alloc(a, (n + 1) * sizeof(*list));
    while (list && *ret_n < n)
        list[(*ret_n)++] = split(&all, ',');
    return list;
}

static bool read_parameter(struct args *a, struct slice json, struct quoit_value *ret)
{
    struct slice text = unquoted(a, json);
    struct datum d = {0};

    if (text.data)
        ret->kind = QUOIT_VALUE_STRING;
    else if (!envelope_is_json(json))
        return false;
    else if (json.data[0] == 't' || json.data[0] == 'f')
        *ret = (struct quoit_value){.kind = QUOIT_VALUE_BOOL, .integer = json.data[0] == 't'};
    else if (decimal_read(json, &d) == 0)
        return json.data[0] == 'n';
    else if (d.type == DATUM_INTEGER)
        *ret = (struct quoit_value){.kind = QUOIT_VALUE_INTEGER, .integer = d.integer};
    else if (d.type == DATUM_REAL)
        *ret = (struct quoit_value){.kind = QUOIT_VALUE_DOUBLE, .number = d.real};
    else
        ret->kind = QUOIT_VALUE_BIG;
    if (ret->kind == QUOIT_VALUE_BIG)
        text = json;
    ret->text = (const char *)text.data;
    ret->text_len = text.len;
    return true;
}

struct quoit_value *args_parameters(struct args *a, size_t *ret_n)
{
    size_t n;
    const struct slice *list = args_array(a, "params", PARAMETERS_MAX, &n);
    struct quoit_value *values = n > 0 ? args_alloc(a, n * sizeof(*values)) : NULL;

    *ret_n = values ? n : 0;
    for (size_t i = 0; i < *ret_n; i++)
        if (!read_parameter(a, list[i], &values[i]))
            args_refuse(a, "`params[%zu]` must be a string, a number, a boolean or null", i);
    return values;
}
