/* row_codec: serializes query values. A row is a sequence of packed values (README.md). Pure. */
#ifndef QUOIT_PROTO_QUERY_ROW_CODEC_H
#define QUOIT_PROTO_QUERY_ROW_CODEC_H

#include "proto/query/datum.h"

/* A packed number, or what stands in front of the bytes of a string. */
#define ROW_HEAD_BYTES_MAX 17u

/* The bytes that a datum takes in a row. */
size_t row_datum_bytes(const struct datum *d);
/* Packs a datum where the caller has made room. Returns its end. */
uint8_t *row_put(uint8_t *to, const struct datum *d);
/* 0 or -ERR_NO_MEMORY. */
int row_append(struct buf *row, const struct datum *d);

/* Takes the first datum of *row, which it borrows from. False: there is none. The text of an array
 * or object is not checked. */
bool row_take(struct slice *row, struct datum *ret);
/* The same for bytes from outside: that text must be JSON of its type, without white space. */
bool row_take_checked(struct slice *row, struct datum *ret);
/* Reads a row from outside. False: it is not exactly n data. */
bool row_unpack(struct slice row, size_t n, struct datum *ret);

#endif
