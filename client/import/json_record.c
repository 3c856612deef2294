/* json_record: see json_record.h. */
#include "client/import/json_record.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>

#include "client/command/text.h"
#include "client/import/json_text.h"
#include "client/quoit.h"
#include "proto/err.h"

/* JSON_DECODE_INT_AS_REAL: numbers of more than 64 bits are JSON, too, and we take their text. */
#define JSON_FLAGS (JSON_ALLOW_NUL | JSON_REJECT_DUPLICATES | JSON_DECODE_INT_AS_REAL)

/* The earliest moment that is believed, in 1973. A smaller number is a count of seconds or a time
 * to live; taken as a moment, it would delete the key. */
#define MOMENT_MS_MIN 1e11

struct member {
    const json_t *value; /* NULL: there is none */
    struct slice text;   /* the value's text in the file */
};

static bool is_name(struct slice quoted, const char *name, size_t len)
{
    json_t *string;
    bool is;

    if (!memchr(quoted.data, '\\', quoted.len))
        return quoted.len == len + 2 && memcmp(quoted.data + 1, name, len) == 0;
    string =
        json_loadb((const char *)quoted.data, quoted.len, JSON_DECODE_ANY | JSON_ALLOW_NUL, NULL);
    is = string && json_string_length(string) == len &&
         memcmp(json_string_value(string), name, len) == 0;
    json_decref(string);
    return is;
}

static struct slice text_of(struct slice object, const char *name, size_t len)
{
    struct slice member, value;

    while (json_next_member(&object, &member, &value)) {
        if (is_name(member, name, len))
            return value;
    }
    return slice_of(NULL, 0);
}

static struct member find(const struct member *object, const char *path)
{
    struct member found = {.value = json_object_get(object->value, path)};
    const char *dot = strchr(path, '.');

    if (found.value) {
        if (!json_is_string(found.value))
            found.text = text_of(object->text, path, strlen(path));
        return found;
    }
    if (!dot)
        return found;
    found.value = json_object_getn(object->value, path, (size_t)(dot - path));
    if (!json_is_object(found.value))
        return (struct member){0};
    found.text = text_of(object->text, path, (size_t)(dot - path));
    return find(&found, dot + 1);
}

static int take_member(const struct member *m, struct buf *scratch)
{
    if (json_is_string(m->value))
        return buf_append(scratch, json_string_value(m->value), json_string_length(m->value));
    return buf_append_slice(scratch, m->text);
}

/* One of `name` and `name`_b64, appended to scratch. 1 found, 0 neither. */
static int take_part(const struct member *object, const char *name, struct buf *scratch,
                     const char **ret_why)
{
    struct member plain = find(object, name), b64;
    char name_b64[32];
    int r;

    snprintf(name_b64, sizeof(name_b64), "%s_b64", name);
    b64 = (struct member){.value = json_object_get(object->value, name_b64)};
    if (!plain.value && !b64.value)
        return 0;
    if (plain.value && b64.value) {
        *ret_why = "both the plain and the _b64 form of a field";
        return -ERR_BAD_REQUEST;
    }
    if (plain.value) {
        r = take_member(&plain, scratch);
        return r < 0 ? r : 1;
    }
    *ret_why = "a _b64 field that is not base64";
    if (!json_is_string(b64.value))
        return -ERR_BAD_REQUEST;
    r = text_base64_decode(slice_of(json_string_value(b64.value), json_string_length(b64.value)),
                           scratch);
    return r < 0 ? r : 1;
}

static int missing(const char *what, const char **ret_why)
{
    *ret_why = what;
    return -ERR_BAD_REQUEST;
}

static bool can_be_key(const struct member *m)
{
    return m->value && !json_is_object(m->value) && !json_is_array(m->value) &&
           !json_is_null(m->value);
}

static int take_key(const struct member *object, const char *name, struct buf *scratch,
                    const char **ret_why)
{
    struct member m = find(object, name);

    if (m.value && !can_be_key(&m))
        return missing("a key that is null, an object or an array", ret_why);
    return m.value ? take_member(&m, scratch) : 0;
}

static int take_named(const struct member *object, const struct json_names *names,
                      struct buf *scratch, size_t *ret_key_len, const char **ret_why)
{
    struct member value;
    int r = take_key(object, names->key, scratch, ret_why);

    if (r < 0)
        return r;
    if (!find(object, names->key).value)
        return missing("no such key", ret_why);
    *ret_key_len = scratch->len;
    if (!names->value)
        return buf_append_slice(scratch, object->text);
    value = find(object, names->value);
    return value.value ? take_member(&value, scratch) : missing("no such value", ret_why);
}

static int take_exported(const struct member *object, const char *value_name, struct buf *scratch,
                         size_t *ret_key_len, size_t *ret_sort_len, const char **ret_why)
{
    struct member key = {.value = json_object_get(object->value, "key")};
    struct member sort_key = {.value = json_object_get(object->value, "sort_key")};
    int r;

    if (key.value && !can_be_key(&key))
        return missing("a key that is null, an object or an array", ret_why);
    if (sort_key.value && !can_be_key(&sort_key))
        return missing("a sort key that is null, an object or an array", ret_why);
    r = take_part(object, "key", scratch, ret_why);
    if (r <= 0)
        return r < 0 ? r : missing("no key", ret_why);
    *ret_key_len = scratch->len;
    r = take_part(object, "sort_key", scratch, ret_why);
    if (r < 0)
        return r;
    *ret_sort_len = scratch->len - *ret_key_len;
    r = take_part(object, value_name ? value_name : "value", scratch, ret_why);
    return r < 0 ? r : r == 0 ? missing("no value", ret_why) : 0;
}

/* A string of digits counts as a number: some programs write 64-bit integers so. */
static int take_moment(const json_t *member, uint64_t *ret, const char **ret_why)
{
    const char *digits = json_string_value(member);
    double ms = json_number_value(member);

    if (!member || json_is_null(member))
        return 0;
    if (digits && *digits && strspn(digits, "0123456789") == json_string_length(member))
        ms = strtod(digits, NULL);
    if (!(ms >= MOMENT_MS_MIN && ms <= (double)QUOIT_EXPIRES_MS_MAX) || ms != (double)(uint64_t)ms)
        return missing("expires_ms is not whole milliseconds since 1970, like 1800000000000; "
                       "multiply seconds by 1000",
                       ret_why);
    *ret = (uint64_t)ms;
    return 0;
}

int json_record(struct slice text, const struct json_names *names, struct buf *scratch,
                struct line_record *ret, const char **ret_why)
{
    json_t *value = json_loadb(text.len ? (const char *)text.data : "", text.len, JSON_FLAGS, NULL);
    struct member object = {.value = value, .text = text};
    size_t key_len = 0, sort_len = 0;
    uint64_t expires_ms = 0;
    int r;

    scratch->len = 0;
    if (!json_is_object(value))
        r = missing(value                ? "not a JSON object"
                    : text_is_utf8(text) ? "not JSON"
                                         : "not UTF-8",
                    ret_why);
    else if (names->key)
        r = take_named(&object, names, scratch, &key_len, ret_why);
    else
        r = take_exported(&object, names->value, scratch, &key_len, &sort_len, ret_why);
    if (r == 0 && !names->key)
        r = take_moment(json_object_get(value, "expires_ms"), &expires_ms, ret_why);
    json_decref(value);
    if (r < 0)
        return r;
    ret->expires_ms = expires_ms;
    ret->key = slice_of(scratch->data, key_len);
    ret->sort_key = slice_of(scratch->data + key_len, sort_len);
    ret->value = slice_of(scratch->data + key_len + sort_len, scratch->len - key_len - sort_len);
    return 0;
}

void json_member_names(struct slice text, char *ret, size_t size)
{
    struct slice name, value;
    struct buf names = {0};

    while (json_next_member(&text, &name, &value) && name.len >= 2) {
        if (names.len > 0)
            buf_append(&names, ", ", 2);
        buf_append(&names, name.data + 1, name.len - 2);
    }
    text_show(buf_slice(&names), ret, size);
    buf_deinit(&names);
}
