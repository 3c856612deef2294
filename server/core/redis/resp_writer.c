/* resp_writer: see resp_writer.h. */
#include "server/core/redis/resp_writer.h"

#include "proto/base/err.h"
#include "proto/base/limits.h"
#include "server/base/decimal.h"

#include <stdarg.h>
#include <stdio.h>

/* Lengthens the buffer, and returns the new bytes. NULL: the writer has failed. */
static uint8_t *extend(struct resp *out, size_t len)
{
    struct buf *b = out->buf;

    if (!out->error && out->len_max && b->len + len > out->len_max)
        out->error = -ERR_FRAME_TOO_LARGE;
    if (!out->error)
        out->error = buf_reserve(b, len);
    if (out->error)
        return NULL;
    b->len += len;
    return b->data + b->len - len;
}

void resp_raw(struct resp *out, struct slice bytes)
{
    uint8_t *to = bytes.len ? extend(out, bytes.len) : NULL;

    if (to)
        slice_put(to, bytes);
}

static inline void write_line(struct resp *out, const char *head, struct slice text)
{
    uint8_t *to = extend(out, strlen(head) + text.len + 2);

    if (to)
        slice_put(slice_put(slice_put(to, slice_str(head)), text), slice_str("\r\n"));
}

static inline void write_number(struct resp *out, const char *head, int64_t number)
{
    uint8_t room[DECIMAL_BYTES];

    write_line(out, head, decimal_write(number, room));
}

void resp_status(struct resp *out, const char *text)
{
    write_line(out, "+", slice_str(text));
}

void resp_error(struct resp *out, const char *format, ...)
{
    char text[LIMIT_ERROR_TEXT_BYTES + 1];
    va_list args;

    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    for (size_t len = strlen(text); len > 0 && strchr("\r\n", text[len - 1]); len--)
        text[len - 1] = 0;
    for (char *c = strpbrk(text, "\r\n"); c; c = strpbrk(c, "\r\n"))
        *c = ' ';
    write_line(out, "-", slice_str(text));
}

void resp_integer(struct resp *out, int64_t number)
{
    write_number(out, ":", number);
}

void resp_bulk(struct resp *out, struct slice bytes)
{
    write_number(out, "$", (int64_t)bytes.len);
    write_line(out, "", bytes);
}

void resp_text(struct resp *out, struct slice text)
{
    const char *format = out->version == 3 ? "txt:" : "";

    write_number(out, out->version == 3 ? "=" : "$", (int64_t)(strlen(format) + text.len));
    write_line(out, format, text);
}

void resp_null(struct resp *out)
{
    resp_raw(out, slice_str(out->version == 3 ? "_\r\n" : "$-1\r\n"));
}

void resp_null_array(struct resp *out)
{
    resp_raw(out, slice_str(out->version == 3 ? "_\r\n" : "*-1\r\n"));
}

void resp_array(struct resp *out, size_t n)
{
    write_number(out, "*", (int64_t)n);
}

void resp_set(struct resp *out, size_t n)
{
    write_number(out, out->version == 3 ? "~" : "*", (int64_t)n);
}

void resp_map(struct resp *out, size_t n_pairs)
{
    if (out->version == 3)
        write_number(out, "%", (int64_t)n_pairs);
    else
        resp_array(out, 2 * n_pairs);
}

/* Takes one line, and the bytes of a string. Adds the elements of an aggregate to *n_due. */
static bool skip_element(struct slice *rest, size_t *n_due)
{
    const uint8_t *end = rest->len ? memchr(rest->data, '\r', rest->len) : NULL;
    struct slice line, bytes;
    uint8_t type;
    int64_t n;

    if (!end || end == rest->data || !slice_take(rest, (size_t)(end - rest->data), &line) ||
        !slice_take_text(rest, "\r\n"))
        return false;
    type = line.data[0];
    if (type == '+' || type == '-' || type == ':' || type == '_' || type == ',' || type == '#' ||
        type == '(')
        return true;
    if (!decimal_read_shortest(slice_from(line, 1), &n) || n < -1 || n > (int64_t)rest->len)
        return false;
    if (type == '$' || type == '=')
        return n < 0 || (slice_take(rest, (size_t)n, &bytes) && slice_take_text(rest, "\r\n"));
    if (n > 0)
        *n_due += (size_t)(type == '%' ? 2 * n : n);
    return type == '*' || type == '~' || type == '%';
}

size_t resp_reply_bytes(struct slice replies)
{
    struct slice rest = replies;

    for (size_t n_due = 1; n_due > 0; n_due--)
        if (!skip_element(&rest, &n_due))
            return 0;
    return replies.len - rest.len;
}

bool resp_is_word(struct slice arg, const char *word)
{
    for (size_t i = 0; i < arg.len; i++)
        if (!word[i] || resp_lower(arg.data[i]) != (uint8_t)word[i])
            return false;
    return !word[arg.len];
}
