/* bounds: the bounds of partitions, as they are typed and as they are shown. Pure. */
#ifndef QUOIT_CLIENT_BOUNDS_H
#define QUOIT_CLIENT_BOUNDS_H

#include "client/command/text/text.h"
#include "client/quoit.h"

/* The items of an option like --at. Zeroed at first. */
struct bounds {
    struct quoit_bytes *items;
    size_t n;
    struct buf bytes; /* of all items */
};

/* Reads "g,n,t". In an item `\,` is a comma and `\\` a backslash; with `is_hex` each item is
 * hexadecimal. Returns NULL, or a static sentence that says what to type. */
const char *bounds_read(const char *text, bool is_hex, struct bounds *ret);
void bounds_deinit(struct bounds *b);

/* "g .. n", "eu 2/4" and the like (proto/order_words.h), with odd bytes escaped. */
struct text bounds_show(const struct quoit_interval *interval);

#endif
