/* resp_writer: writes replies in RESP2 or RESP3, and parses the keywords and numbers in commands.
 * Pure.
 *
 * A writer remembers its first error and then writes nothing more, so the caller checks once, at
 * the end. After an error, the caller must truncate the buffer to its old length.
 */
#ifndef QUOIT_CORE_RESP_WRITER_H
#define QUOIT_CORE_RESP_WRITER_H

#include "proto/base/number.h"
#include "proto/base/slice.h"
#include "server/base/decimal.h"

/* The arguments for a "%.*s" that shows at most `max` bytes of a slice. */
#define RESP_SHOWN(s, max) (int)min_u64((s).len, max), (s).len ? (const char *)(s).data : ""

struct resp {
    struct buf *buf; /* replies are appended to it */
    uint8_t version; /* 2 or 3 */
    size_t len_max;  /* of the buffer; 0: no bound */
    int error;       /* 0, -ERR_NO_MEMORY, or -ERR_FRAME_TOO_LARGE at len_max */
};

/* Bytes that are RESP already. */
void resp_raw(struct resp *out, struct slice bytes);
/* "OK", "PONG". The text has no CR or LF. */
void resp_status(struct resp *out, const char *text);
/* The text begins with its prefix: "ERR ...". CR and LF become spaces, or go at its end. It is
 * cut at LIMIT_ERROR_TEXT_BYTES. */
void resp_error(struct resp *out, const char *format, ...) __attribute__((format(printf, 2, 3)));
void resp_integer(struct resp *out, int64_t number);
void resp_bulk(struct resp *out, struct slice bytes);
/* Text for people, as of INFO: a verbatim string in RESP3. */
void resp_text(struct resp *out, struct slice text);
void resp_null(struct resp *out);
/* The nil of an EXEC whose WATCH has failed. */
void resp_null_array(struct resp *out);
/* The heads of aggregates. Their elements follow: n, or for a map twice n_pairs. */
void resp_array(struct resp *out, size_t n);
void resp_set(struct resp *out, size_t n);
void resp_map(struct resp *out, size_t n_pairs);

/* The length of the first reply in the bytes, with all its elements; 0: it is cut or malformed. It
 * knows the types that are written above or by scripts, and is safe on any bytes. */
size_t resp_reply_bytes(struct slice replies);

static inline uint8_t resp_lower(uint8_t c)
{
    return c >= 'A' && c <= 'Z' ? (uint8_t)(c + 'a' - 'A') : c;
}

/* True if the argument is this word in any case. The word is given in lower case. */
bool resp_is_word(struct slice arg, const char *word);

#endif
