/* amount: formats a number of bytes, or a time, for messages. Pure. */
#ifndef QUOIT_CORE_AMOUNT_H
#define QUOIT_CORE_AMOUNT_H

#include <stdint.h>

struct amount {
    char s[40];
};

/* "512 bytes", "1.5 KiB", "12.3 MiB" */
struct amount amount_of_bytes(uint64_t n);
/* "90 days", "36 hours", "1 minute": in the largest unit of which it is a multiple. */
struct amount amount_of_time(uint64_t ms);

#endif
