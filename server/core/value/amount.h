/* amount: formats a number of bytes for messages. Pure. */
#ifndef QUOIT_CORE_AMOUNT_H
#define QUOIT_CORE_AMOUNT_H

#include <stdint.h>

struct amount {
    char s[32];
};

/* "512 bytes", "1.5 KiB", "12.3 MiB" */
struct amount amount_of_bytes(uint64_t n);

#endif
