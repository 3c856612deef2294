/* request_parser: an incremental parser that splits a Redis client's bytes into requests, and a
 * request into arguments (*words*). Pure.
 *
 *     *2\r\n$3\r\nGET\r\n$1\r\na\r\n     an array of strings; nothing nests
 *     SET a "b c\n"\r\n                  inline: a line of words, with the quotes of Redis
 *
 * It allocates nothing. The parser remembers its position, so each byte is examined once however
 * the input is fragmented, and the contents of a string not at all.
 */
#ifndef QUOIT_CORE_REDIS_REQUEST_PARSER_H
#define QUOIT_CORE_REDIS_REQUEST_PARSER_H

#include "proto/base/slice.h"

/* Words of one request: about as many as fit a frame. */
#define REQUEST_WORDS_MAX (1u << 20)
/* Length of a string in Redis. One that is too long for us, up to this, is read past. */
#define REQUEST_STRING_BYTES_MAX (512u << 20)
/* Length of an inline request with its line end, as in Redis. */
#define REQUEST_INLINE_BYTES_MAX (64u << 10)

/* What is wrong with the bytes. Where the next request begins is unknown then. */
enum request_flaw {
    REQUEST_SOUND = 0,
    REQUEST_BAD_COUNT,
    REQUEST_BAD_LENGTH,
    REQUEST_NO_STRING,   /* an element of another type, such as an array */
    REQUEST_NO_LINE_END, /* behind a string */
    REQUEST_LONG_LINE,
    REQUEST_BAD_QUOTES,
    REQUEST_IS_FRAME, /* of quoit's own protocol */
    REQUEST_IS_TLS
};

/* Zeroed at the start of each request. */
struct request_reader {
    size_t at;        /* offset of the next byte to examine; it may not have arrived */
    uint32_t n_words; /* of a whole request: it has this many at most */
    uint32_t n_left;  /* strings whose length is still to come */
    uint32_t number;  /* the digits so far */
    uint8_t stage;
    bool is_negative;
    bool is_dropped;
    enum request_flaw flaw;
    uint8_t met; /* the byte that has shown the flaw */
};

/* `in` begins with the request, and has at least the bytes of the call before. True: the request
 * is the first *ret_len bytes, or r->flaw is set. False: it has at least *ret_len >= in.len. */
bool request_find_end(struct request_reader *r, struct slice in, size_t *ret_len);

/* After false, for an array: the caller discards its first `len` bytes, which *ret_len has told,
 * and goes on behind them. The end of the request is still found, but it has no words. */
void request_drop(struct request_reader *r, size_t len);

/* The words of a whole request that is sound and not dropped. `ret` has room for r->n_words. They
 * point into `bytes`, where inline ones lose their quotes. Returns their number; 0 for an empty
 * request, and when it sets r->flaw. */
size_t request_split(struct request_reader *r, uint8_t *bytes, size_t len, struct slice *ret);

#endif
