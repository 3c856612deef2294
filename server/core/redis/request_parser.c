/* request_parser: see request_parser.h. The stages of a reader:
 *
 *            '*'                    digits     '\r'       '\n'            no string is left
 *     BEGIN -----> FIRST_DIGIT --> DIGITS -------> LINE_END ----> STRING -------------------> whole
 *       |               ^                                           |
 *       | other         '------------------- '$' -------------------'
 *       v        '\n'
 *     INLINE ----------> whole
 *
 * The first number is the count, and each later one a length, whose bytes are jumped over.
 */
#include "server/core/redis/request_parser.h"

#include "proto/base/c_string.h"
#include "proto/base/number.h"

enum stage {
    BEGIN = 0,
    INLINE,
    FIRST_DIGIT,
    DIGITS,
    LINE_END,
    STRING
};

/* The first byte of a TLS handshake. That of a frame is 0. */
#define HANDSHAKE_BYTE 0x16u

/* ---- the end ------------------------------------------------------------------------------- */

static void end_number(struct request_reader *r)
{
    if (r->n_left == 0) {
        r->n_left = r->n_words = r->is_negative ? 0 : r->number;
    } else {
        r->n_left--;
        r->at += r->number + 2;
    }
    r->number = 0;
    r->stage = STRING;
}

/* False: the byte has no place in the number. */
static bool take_of_number(struct request_reader *r, uint8_t c)
{
    bool is_count = r->n_left == 0;

    if (c >= '0' && c <= '9' && (r->stage == FIRST_DIGIT || (r->stage == DIGITS && r->number))) {
        uint64_t number = r->number * 10ull + (uint8_t)(c - '0');

        r->number = (uint32_t)number;
        r->stage = DIGITS;
        return number <= (is_count ? REQUEST_WORDS_MAX : REQUEST_STRING_BYTES_MAX);
    }
    if (c == '\r' && r->stage == DIGITS)
        r->stage = LINE_END;
    else if (c == '\n' && r->stage == LINE_END)
        end_number(r);
    else if (c == '-' && r->stage == FIRST_DIGIT && is_count && !r->is_negative)
        r->is_negative = true;
    else
        return false;
    return true;
}

/* The common case in one step: a whole line with a number of one to three digits, which is within
 * every limit. False: the bytes have to be taken one by one. */
static bool take_short_number(struct request_reader *r, struct slice in)
{
    size_t first = r->at + (r->stage == STRING), at = first;
    uint32_t number = 0;

    if (in.len - r->at < sizeof("$999\r\n") - 1 || in.data[first] == '0' ||
        (r->stage == STRING ? in.data[r->at] != '$' : r->stage != FIRST_DIGIT))
        return false;
    for (; at < first + 3 && in.data[at] >= '0' && in.data[at] <= '9'; at++)
        number = number * 10 + (uint8_t)(in.data[at] - '0');
    if (at == first || in.data[at] != '\r' || in.data[at + 1] != '\n')
        return false;
    r->at = at + 2;
    r->number = number;
    end_number(r);
    return true;
}

static bool find_end_of_array(struct request_reader *r, struct slice in)
{
    while (r->at < in.len && (r->stage != STRING || r->n_left > 0)) {
        if (take_short_number(r, in))
            continue;
        uint8_t c = in.data[r->at++];

        if (r->stage == STRING && c == '$') {
            r->stage = FIRST_DIGIT;
        } else if (r->stage == STRING || !take_of_number(r, c)) {
            r->flaw = r->stage == STRING ? REQUEST_NO_STRING
                      : r->n_left > 0    ? REQUEST_BAD_LENGTH
                                         : REQUEST_BAD_COUNT;
            r->met = c;
            return true;
        }
    }
    return r->stage == STRING && r->n_left == 0 && r->at <= in.len;
}

static bool find_end_of_line(struct request_reader *r, struct slice in)
{
    size_t len = min_u64(in.len, REQUEST_INLINE_BYTES_MAX);
    const uint8_t *end = memchr(in.data + r->at, '\n', len - r->at);

    r->at = end ? (size_t)(end - in.data) + 1 : len;
    r->n_words = (uint32_t)(r->at / 2);
    if (!end && len == REQUEST_INLINE_BYTES_MAX)
        r->flaw = REQUEST_LONG_LINE;
    return end || r->flaw;
}

bool request_find_end(struct request_reader *r, struct slice in, size_t *ret_len)
{
    bool is_whole = false;

    if (r->stage == BEGIN && in.len > 0) {
        uint8_t c = in.data[0];

        r->flaw = c == 0 ? REQUEST_IS_FRAME : c == HANDSHAKE_BYTE ? REQUEST_IS_TLS : REQUEST_SOUND;
        r->stage = c == '*' ? FIRST_DIGIT : INLINE;
        r->at = c == '*' || r->flaw;
    }
    if (r->stage != BEGIN)
        is_whole =
            r->flaw || (r->stage == INLINE ? find_end_of_line(r, in) : find_end_of_array(r, in));
    /* One less than is known, so that a byte of a dropped request is left to end it. */
    *ret_len = is_whole || r->at <= in.len ? r->at : r->at - 1;
    return is_whole;
}

void request_drop(struct request_reader *r, size_t len)
{
    r->at -= len;
    r->is_dropped = true;
}

/* ---- the words ----------------------------------------------------------------------------- */

/* The numbers have been checked. */
static size_t split_array(struct request_reader *r, const uint8_t *at, struct slice *ret)
{
    while (*at != '\n')
        at++;
    for (uint32_t i = 0; i < r->n_words; i++) {
        size_t len = 0;

        for (at += 2; *at != '\r'; at++)
            len = len * 10 + (size_t)(*at - '0');
        ret[i] = slice_of(at + 2, len);
        at += len + 3;
        if (at[-1] != '\r' || at[0] != '\n') {
            r->flaw = REQUEST_NO_LINE_END;
            return 0;
        }
    }
    return r->n_words;
}

static bool is_blank(uint8_t c)
{
    return c == ' ' || (c >= '\t' && c <= '\r');
}

static uint8_t take_byte(struct slice *line)
{
    uint8_t c = line->data[0];

    *line = slice_from(*line, 1);
    return c;
}

/* What a backslash and the front of *line mean between double quotes. */
static uint8_t take_escaped(struct slice *line)
{
    static const uint8_t controls[128] = {
        ['a'] = '\a', ['b'] = '\b', ['n'] = '\n', ['r'] = '\r', ['t'] = '\t'};
    uint8_t c = take_byte(line), byte;
    struct slice digits = *line;

    if (c == 'x' && c_string_take_hex(&digits, 1, &byte)) {
        *line = digits;
        return byte;
    }
    return c < sizeof(controls) && controls[c] ? controls[c] : c;
}

/* Writes the word at the front of *line to `to`, which is not behind it. Returns the end of what it
 * has written; NULL: a quote is not closed, or no blank follows it. */
static uint8_t *take_word(struct slice *line, uint8_t *to)
{
    uint8_t quote = 0;

    while (line->len > 0) {
        uint8_t c = take_byte(line);

        if (quote && c == quote)
            return line->len == 0 || is_blank(line->data[0]) ? to : NULL;
        if (!quote && is_blank(c) && c != '\v' && c != '\f')
            return to;
        if (!quote && (c == '"' || c == '\''))
            quote = c;
        else if (c == '\\' && quote && line->len > 0 && (quote == '"' || line->data[0] == '\''))
            *to++ = take_escaped(line);
        else
            *to++ = c;
    }
    return quote ? NULL : to;
}

static size_t split_line(struct request_reader *r, uint8_t *to, size_t len, struct slice *ret)
{
    struct slice line = slice_of(to, len);
    size_t n = 0;

    while (line.len > 0) {
        if (is_blank(line.data[0])) {
            take_byte(&line);
            continue;
        }
        uint8_t *end = take_word(&line, to);
        if (!end) {
            r->flaw = REQUEST_BAD_QUOTES;
            return 0;
        }
        ret[n++] = slice_of(to, (size_t)(end - to));
        to = end;
    }
    return n;
}

size_t request_split(struct request_reader *r, uint8_t *bytes, size_t len, struct slice *ret)
{
    return r->stage == INLINE ? split_line(r, bytes, len, ret) : split_array(r, bytes, ret);
}
