/* format_units: formats a number of bytes, or a time, for messages. Pure. */
#ifndef QUOIT_CORE_FORMAT_UNITS_H
#define QUOIT_CORE_FORMAT_UNITS_H

#include <stdint.h>

struct formatted_amount {
    char s[40];
};

/* "512 bytes", "1.5 KiB", "12.3 MiB" */
struct formatted_amount format_units_bytes(uint64_t n);
/* "90 days", "36 hours", "1 minute": in the largest unit of which it is a multiple. */
struct formatted_amount format_units_time(uint64_t ms);

#endif
