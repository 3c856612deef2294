/* wheel: a hashed timer wheel. Setting and cancelling a timer take O(1), whatever the deadlines.
 *
 * The wheel has WHEEL_SLOTS slots, one per millisecond. A timer that is more than one turn away
 * stays in its slot and is examined once per turn. A two-level bitmap of used slots finds the next
 * timer without a scan. Most timers are request deadlines that are cancelled long before they are
 * due. (Varghese and Lauck, "Hashed and hierarchical timing wheels", 1987, scheme 6.)
 *
 * Times are monotonic milliseconds. Not thread-safe.
 */
#ifndef QUOIT_BASE_WHEEL_H
#define QUOIT_BASE_WHEEL_H

#include "server/base/list.h"
#include <stdint.h>

#define WHEEL_SLOTS 4096u
#define WHEEL_NEVER UINT64_MAX

struct wheel_timer {
    struct list link; /* in a slot, in an expired list, or in none */
    uint64_t at_ms;
};

struct wheel {
    uint64_t done_ms; /* all slots up to and including this time have been examined */
    uint64_t used[WHEEL_SLOTS / 64];
    uint64_t used_words; /* bit i: used[i] may have a bit set */
    struct list slots[WHEEL_SLOTS];
};

void wheel_init(struct wheel *w, uint64_t now_ms);
void wheel_timer_init(struct wheel_timer *t);
/* Arms or re-arms t for at_ms. A time in the past expires at the next wheel_expire whose now_ms has
 * advanced. */
void wheel_set(struct wheel *w, struct wheel_timer *t, uint64_t at_ms);
/* Disarms t. Also removes t from an expired list. */
void wheel_cancel(struct wheel_timer *t);
/* Moves all timers due at now_ms to the end of expired. */
void wheel_expire(struct wheel *w, uint64_t now_ms, struct list *expired);
/* When to call wheel_expire next; WHEEL_NEVER if no timer is set. Never later than the next timer,
 * but early by whole turns if that timer is far away. */
uint64_t wheel_next_ms(struct wheel *w);

#endif
