/* json_tokens: the scanner of the JSON parser and the editor; private to this folder. Each skip_*
 * checks one token and returns its end, or NULL. Those for rare input are not inline. */
#ifndef QUOIT_PROTO_QUERY_JSON_TOKENS_H
#define QUOIT_PROTO_QUERY_JSON_TOKENS_H

#include "proto/base/bytes.h"
#include "proto/base/utf8.h"

#define EACH_BYTE(byte) (0x0101010101010101u * (byte))

/* Skips white space, and returns the byte at which *at then stands; 0 at the end. */
static inline uint8_t peek(const uint8_t **at, const uint8_t *end)
{
    for (; *at < end; ++*at) {
        uint8_t c = **at;

        if (__builtin_expect(c > ' ', 1) || (c != ' ' && c != '\n' && c != '\t' && c != '\r'))
            return c;
    }
    return 0;
}

static inline bool is_digit(const uint8_t *at, const uint8_t *end)
{
    return at < end && (unsigned)(*at - '0') <= 9;
}

/* At least one. */
static inline const uint8_t *skip_digits(const uint8_t *at, const uint8_t *end)
{
    if (!is_digit(at, end))
        return NULL;
    do
        at++;
    while (is_digit(at, end));
    return at;
}

static inline const uint8_t *skip_number(const uint8_t *at, const uint8_t *end)
{
    at += *at == '-';
    at = at < end && *at == '0' ? at + 1 : skip_digits(at, end);
    if (at && at < end && *at == '.')
        at = skip_digits(at + 1, end);
    if (at && at < end && (*at | 0x20) == 'e') {
        at++;
        at = skip_digits(at + (at < end && (*at == '+' || *at == '-')), end);
    }
    return at;
}

static inline const uint8_t *skip_word(const uint8_t *at, const uint8_t *end, const char *word)
{
    size_t len = strlen(word);

    return (size_t)(end - at) >= len && memcmp(at, word, len) == 0 ? at + len : NULL;
}

static const uint8_t *skip_escape(const uint8_t *at, const uint8_t *end)
{
    if (end - at < 2)
        return NULL;
    if (at[1] != 'u')
        return at[1] && strchr("\"\\/bfnrt", at[1]) ? at + 2 : NULL;
    if (end - at < 6)
        return NULL;
    for (size_t i = 2; i < 6; i++)
        if (!is_digit(at + i, end) && (unsigned)((at[i] | 0x20) - 'a') > 5)
            return NULL;
    return at + 6;
}

/* Up to a quote, a backslash, a control character, a byte above 127, or the end. Of eight bytes at
 * once, a borrow can only mark those behind one that is marked with reason. */
static inline const uint8_t *skip_plain(const uint8_t *at, const uint8_t *end)
{
    for (; end - at >= 8; at += 8) {
        uint64_t word = bytes_get_le(at, 8);
        uint64_t marks =
            (word | (word - EACH_BYTE(' ')) | ((word ^ EACH_BYTE('"')) - EACH_BYTE(1)) |
             ((word ^ EACH_BYTE('\\')) - EACH_BYTE(1))) &
            EACH_BYTE(0x80);

        if (marks)
            return at + __builtin_ctzll(marks) / 8;
    }
    while (at < end && *at >= ' ' && *at < 0x80 && *at != '"' && *at != '\\')
        at++;
    return at;
}

/* The rest of a string, from where skip_plain has stopped. */
static const uint8_t *skip_unusual(const uint8_t *at, const uint8_t *end)
{
    uint32_t code;
    size_t len;

    while (at && at < end && *at >= ' ') {
        if (*at == '"')
            return at + 1;
        if (*at == '\\') {
            at = skip_escape(at, end);
        } else if (*at >= 0x80) {
            len = utf8_read(slice_of(at, (size_t)(end - at)), &code);
            at = len > 0 ? at + len : NULL;
        } else {
            at = skip_plain(at, end);
        }
    }
    return NULL;
}

/* *ret_is_plain: it is ASCII without escapes. */
static inline const uint8_t *skip_string(const uint8_t *at, const uint8_t *end, bool *ret_is_plain)
{
    at = skip_plain(at + 1, end);
    *ret_is_plain = at < end && *at == '"';
    return __builtin_expect(*ret_is_plain, 1) ? at + 1 : skip_unusual(at, end);
}

static inline const uint8_t *skip_scalar(uint8_t first, const uint8_t *at, const uint8_t *end)
{
    bool is_plain;

    if (first == '"')
        return skip_string(at, end, &is_plain);
    if (first <= '9')
        return first >= '-' ? skip_number(at, end) : NULL;
    return first == 't'   ? skip_word(at, end, "true")
           : first == 'f' ? skip_word(at, end, "false")
                          : skip_word(at, end, "null");
}

#endif
