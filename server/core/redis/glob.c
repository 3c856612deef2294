/* glob: see glob.h. Every part of a pattern but the star matches exactly one byte. So after a
 * mismatch it is enough to let the last star take one byte more. */
#include "server/core/redis/glob.h"

#include "proto/base/number.h"

/* *at is behind the `[`. A class that is not closed ends with the pattern. The ends of a range may
 * come in either order. */
static bool class_has(struct slice pattern, size_t *at, uint8_t c)
{
    const uint8_t *p = pattern.data;
    bool is_negated = *at < pattern.len && p[*at] == '^', has = false;
    size_t i = *at + is_negated;

    for (; i < pattern.len && p[i] != ']'; i++) {
        if (p[i] == '\\' && i + 1 < pattern.len) {
            has |= p[++i] == c;
        } else if (i + 2 < pattern.len && p[i + 1] == '-') {
            has |= (p[i] <= c && c <= p[i + 2]) || (p[i + 2] <= c && c <= p[i]);
            i += 2;
        } else {
            has |= p[i] == c;
        }
    }
    *at = i + (i < pattern.len);
    return has != is_negated;
}

/* Moves *at behind one part of the pattern, which is no star. */
static bool part_matches(struct slice pattern, size_t *at, uint8_t c)
{
    uint8_t first = pattern.data[(*at)++];

    if (first == '[')
        return class_has(pattern, at, c);
    if (first == '\\' && *at < pattern.len)
        return pattern.data[(*at)++] == c;
    return first == '?' || first == c;
}

bool glob_matches_within(struct slice pattern, struct slice text, size_t *steps)
{
    size_t at = 0, i = 0, behind_star = 0, star_end = 0;

    if (text.len == 0) /* as in Redis, where two stars do not match it */
        return pattern.len == 0 || slice_equal(pattern, slice_str("*"));
    while (*steps > 0) {
        size_t from = at;
        bool is_match;

        if (at < pattern.len && pattern.data[at] == '*') {
            behind_star = ++at;
            star_end = i;
            --*steps;
            continue;
        }
        if (i == text.len || (behind_star && behind_star == pattern.len))
            return at == pattern.len;
        is_match = at < pattern.len && part_matches(pattern, &at, text.data[i++]);
        *steps = minus_u64(*steps, max_u64(at - from, 1));
        if (is_match)
            continue;
        if (!behind_star)
            return false;
        at = behind_star;
        i = ++star_end;
    }
    return false;
}

bool glob_matches(struct slice pattern, struct slice text)
{
    size_t steps = SIZE_MAX;

    return glob_matches_within(pattern, text, &steps);
}
