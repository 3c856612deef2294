/* text: converts bytes and numbers to and from text: hex, escapes, base64, durations, sizes.
 * Texts for people are returned as values, so that a caller needs no buffer. Pure. */
#ifndef QUOIT_PROTO_TEXT_H
#define QUOIT_PROTO_TEXT_H

#include "proto/base/slice.h"

/* Durations: 250us, 5ms, 5s, 2m, 1h; a bare number is seconds; fractions are allowed (0.5s).
 * In microseconds. 0 or -ERR_CONFIG. */
int text_duration_us(const char *text, uint64_t *ret);
/* Long durations: 500ms, 90s, 10m, 12h, 30d, 2w, 6mo, 1y; the unit is required; fractions are
 * allowed. In milliseconds. 0 or -ERR_CONFIG. */
int text_duration_ms(const char *text, uint64_t *ret);
/* Counts and sizes: 100, 100k, 10M, 1G, 1T (1000s), 4KiB, 1.5GiB, 10Gi (1024s). 0, or
 * -ERR_CONFIG, also for a fraction like 0.5, which rounding would change much. */
int text_size(const char *text, uint64_t *ret);

/* Appends the bytes of "00ff10" (blanks and colons between bytes are ignored). 0, -ERR_BAD_REQUEST
 * (odd or not hexadecimal), -ERR_NO_MEMORY. */
int text_hex_decode(struct slice hex, struct buf *out);
int text_hex_encode(struct slice bytes, struct buf *out);

/* The raw line format: TAB, newline, CR and backslash travel as \t, \n, \r and \\; all other bytes
 * as they are. Decoding refuses a backslash before anything else: -ERR_BAD_REQUEST. */
int text_escape(struct slice bytes, struct buf *out);
int text_unescape(struct slice text, struct buf *out);

int text_base64_encode(struct slice bytes, struct buf *out);
/* With or without padding. 0, -ERR_BAD_REQUEST, -ERR_NO_MEMORY. */
int text_base64_decode(struct slice text, struct buf *out);

/* Well-formed UTF-8 as JSON may carry it: no surrogates, nothing overlong, <= U+10FFFF. */
bool text_is_utf8(struct slice bytes);

/* The width of a text on a screen, counted as code points. */
size_t text_columns(const char *text);
/* True for a character that a terminal obeys, does not show, or lets reorder its neighbours. */
bool text_is_unseen(uint32_t code);
/* For messages and terminals: keeps printable UTF-8 and writes other bytes as \xHH. A longer result
 * is cut to size - 1 bytes and ends in "...". */
void text_show(struct slice bytes, char *ret, size_t size);
/* Like text_show, but never cuts, and keeps newlines, TABs and the CR of a line end. 0 or
 * -ERR_NO_MEMORY. */
int text_show_lines(struct slice bytes, struct buf *out);
/* Like text_show_lines, for JSON, which stays JSON: such characters are written \uHHHH. */
int text_show_json(struct slice json, struct buf *out);

/* ---- texts for people, as values ---- */

#define TEXT_BYTES 1024 /* a dozen lines of a screen; a longer text is cut */

/* The result of a call lasts until the end of the statement: printf("%s", text_bytes(n).s). To keep
 * it longer, keep the struct, never a pointer into it. */
struct text {
    char s[TEXT_BYTES];
};

struct text text_format(const char *format, ...) __attribute__((format(printf, 1, 2)));
void text_append(struct text *t, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* What text_show writes into `size` bytes, which are at most TEXT_BYTES. */
struct text text_shown(struct slice bytes, size_t size);
/* The same for a string, which is cut only by TEXT_BYTES. */
struct text text_safe(const char *string);
/* "00ff10" */
struct text text_hex(const uint8_t *bytes, size_t n);
/* The id of a node or a cluster. */
struct text text_id(const uint8_t id[16]);
/* "12.4 MiB", "8 MiB", "612 bytes" */
struct text text_bytes(uint64_t n);
/* Two sizes in the unit of the larger: "48.0 -> 32.1 GiB", with " -> " between them. */
struct text text_bytes_pair(uint64_t a, const char *between, uint64_t b);
/* The ending of a noun after the number n: "" for 1, else "s". */
const char *text_plural(uint64_t n);
/* "34,924" */
struct text text_count(uint64_t n);
/* "1 record", "1,200 records" */
struct text text_counted(uint64_t n, const char *noun);
/* "930 us", "2.6 ms", "1.3 s" */
struct text text_us(uint64_t us);
/* "45 s", "2 min 33 s", "3 h 5 min", "2 d 4 h" */
struct text text_seconds(uint64_t seconds);
/* Milliseconds since 1970 as "2026-03-01T12:00:00.250Z" */
struct text text_moment(uint64_t ms);

#endif
