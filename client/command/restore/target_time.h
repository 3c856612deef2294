/* target_time: reads the value of `restore --at`. Pure.
 *
 *     2027-01-05 14:03Z     2027-01-05T15:03:00.250+01:00     @1799157780     10m ago
 *
 * A time without a zone is refused: neither UTC nor this machine's zone need be the operator's, and
 * a wrong guess restores another hour without an error. */
#ifndef QUOIT_CLIENT_RESTORE_TARGET_TIME_H
#define QUOIT_CLIENT_RESTORE_TARGET_TIME_H

#include <stdint.h>

/* Times are in ms since 1970. Returns NULL, or a static reason that continues "the time ". */
const char *target_time_read(const char *text, uint64_t now_ms, uint64_t *ret_ms);

#endif
