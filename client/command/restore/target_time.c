/* target_time: see target_time.h. */
#include "client/command/restore/target_time.h"

#include <stdlib.h>

#include "proto/base/time_text.h"
#include "proto/text/text.h"

#define DIGITS "0123456789"
#define UNIX_DIGITS_MAX 15u /* its milliseconds fit in 64 bits */
#define UNREADABLE                                                                                 \
    "cannot be read: write it like '2027-01-05 14:03:00Z', '2027-01-05 15:03+01:00', @1799157780 " \
    "or '10m ago'"

/* Adds the fraction at the start of `rest`, rounded down. Returns what follows it. */
static const char *add_fraction(const char *rest, uint64_t *ms)
{
    if (*rest != '.')
        return rest;
    for (uint64_t unit = 100; *++rest >= '0' && *rest <= '9'; unit /= 10)
        *ms += unit * (uint64_t)(*rest - '0');
    return rest;
}

static const char *read_unix(const char *text, uint64_t *ret_ms)
{
    size_t n = strspn(text, DIGITS);

    if (n == 0 || n > UNIX_DIGITS_MAX)
        return UNREADABLE;
    *ret_ms = strtoull(text, NULL, 10) * 1000;
    return *add_fraction(text + n, ret_ms) ? UNREADABLE : NULL;
}

/* "10m", or "10 minutes". */
static bool read_age(struct text text, uint64_t *ret_ms)
{
    static const char *const units[] = {"seconds", "minutes", "hours", "days", "weeks"};
    size_t n = strspn(text.s, DIGITS ".");
    struct slice unit = slice_str(text.s + n + (text.s[n] == ' '));

    for (size_t i = 0; unit.len > 0 && i < sizeof(units) / sizeof(units[0]); i++) {
        if (slice_begins(slice_str(units[i]), unit))
            return text_duration_ms(text_format("%.*s%c", (int)n, text.s, *units[i]).s, ret_ms) ==
                   0;
    }
    return text_duration_ms(text.s, ret_ms) == 0;
}

static const char *read_date(const char *text, uint64_t *ret_ms)
{
    struct time_text t;

    if (!time_text_parse_clear(slice_str(text), &t))
        return UNREADABLE;
    if (t.n_fields <= TIME_HOUR)
        return "lacks a time of day and a zone: add them, like 14:03Z";
    if (time_text_seconds(&t) < 0)
        return UNREADABLE;
    *ret_ms = (uint64_t)time_text_seconds(&t) * 1000 + t.nanoseconds / 1000000;
    return t.has_zone ? NULL : "lacks a zone: add Z for UTC, or an offset like +01:00";
}

const char *target_time_read(const char *text, uint64_t now_ms, uint64_t *ret_ms)
{
    const char *last_word = strrchr(text, ' '), *why;
    uint64_t ms = 0;

    if (last_word && !strcmp(last_word, " ago")) {
        if (!read_age(text_format("%.*s", (int)(last_word - text), text), &ms) || ms > now_ms)
            return UNREADABLE;
        *ret_ms = now_ms - ms;
        return NULL;
    }
    why = *text == '@' ? read_unix(text + 1, &ms) : read_date(text, &ms);
    if (why || ms > now_ms)
        return why ? why
                   : "is in the future: check its zone, or leave out --at for the latest state";
    *ret_ms = ms;
    return NULL;
}
