/* archive_marks: see archive_marks.h. */
#include "server/core/ring/archive_marks.h"

#include "proto/base/number.h"
#include "proto/time_period.h"

/* The year 10000 has no name. */
#define N_YEARS (10000u - 1970u)

bool archive_marks_are_sound(const struct wire_policy *p)
{
    uint32_t end = 0;

    for (size_t i = 0; i < p->n_archived; end = p->archived[i++].end)
        if (p->archived[i].first < end || p->archived[i].end <= p->archived[i].first)
            return false;
    return end == 0 ||
           (p->every && end - 1 <= period_at(p->every, period_begin_ms(PERIOD_YEAR, N_YEARS) - 1));
}

bool archive_marks_equal(const struct wire_policy *a, const struct wire_policy *b)
{
    if (a->n_archived != b->n_archived)
        return false;
    for (size_t i = 0; i < a->n_archived; i++)
        if (a->every != b->every || a->archived[i].first != b->archived[i].first ||
            a->archived[i].end != b->archived[i].end || a->archived[i].id != b->archived[i].id)
            return false;
    return true;
}

size_t archive_marks_count(const struct wire_ring *ring)
{
    size_t n = 0;

    for (size_t i = 0; ring->definitions && i < ring->n_buckets; i++)
        n += policy_of(&ring->definitions[i])->n_archived;
    return n;
}

/* From the newest on, because most requests are for later periods than all marks. */
struct period_range archive_marks_among(const struct wire_policy *p, struct period_range periods)
{
    struct period_range found = {0};

    for (size_t i = p->n_archived; i-- > 0 && p->archived[i].end > periods.first;) {
        uint32_t first = max_u32(p->archived[i].first, periods.first);
        uint32_t end = min_u32(p->archived[i].end, periods.end);

        if (first < end)
            found = (struct period_range){first, max_u32(found.end, end)};
    }
    return found;
}

/* The first period whose name, with `tail` appended, sorts above the bound; else the end. */
static uint32_t first_above(enum period every, struct period_range periods, struct slice tail,
                            struct slice bound, bool or_equal)
{
    while (periods.first < periods.end) {
        uint32_t middle = periods.first + (periods.end - periods.first) / 2;
        struct period_name name = period_name(every, middle);
        size_t len = strlen(name.s);
        int order;

        slice_put((uint8_t *)name.s + len, tail);
        order = slice_compare(slice_of(name.s, len + tail.len), bound);
        if (order > 0 || (order == 0 && or_equal))
            periods.end = middle;
        else
            periods.first = middle + 1;
    }
    return periods.first;
}

/* The period P has the order keys from "P\0" to below "P\1", and keys from "P" to below "P;". */
struct period_range archive_marks_within(const struct wire_policy *p, struct order_span order_keys,
                                         struct order_span keys)
{
    struct period_range r = {0};

    if (p->n_archived > 0)
        r = (struct period_range){p->archived[0].first, p->archived[p->n_archived - 1].end};
    r.first = first_above(p->every, r, slice_str("\1"), order_keys.low, false);
    r.first = first_above(p->every, r, slice_str(";"), keys.low, false);
    if (order_keys.high.len)
        r.end = first_above(p->every, r, slice_of("", 1), order_keys.high, true);
    if (keys.high.len)
        r.end = first_above(p->every, r, slice_str(""), keys.high, true);
    return archive_marks_among(p, r);
}

/* Appends the part of the mark that lies from `first` to below `end`. */
static void append(struct wire_archive_mark *list, size_t *n, struct wire_archive_mark mark,
                   uint32_t first, uint32_t end)
{
    mark.first = max_u32(mark.first, first);
    mark.end = min_u32(mark.end, end);
    if (mark.first >= mark.end)
        return;
    if (*n > 0 && list[*n - 1].end == mark.first && list[*n - 1].id == mark.id)
        list[*n - 1].end = mark.end;
    else
        list[(*n)++] = mark;
}

int archive_marks_set(struct wire_policy *p, struct wire_archive_mark mark, bool is_marked,
                      struct arena *arena)
{
    struct wire_archive_mark *list = arena_alloc(arena, (p->n_archived + 2) * sizeof(*list));
    size_t n = 0;

    if (!list)
        return -ERR_NO_MEMORY;
    for (size_t i = 0; i < p->n_archived; i++)
        append(list, &n, p->archived[i], 0, mark.first);
    if (is_marked)
        append(list, &n, mark, 0, UINT32_MAX);
    for (size_t i = 0; i < p->n_archived; i++)
        append(list, &n, p->archived[i], mark.end, UINT32_MAX);
    p->archived = list;
    p->n_archived = n;
    return 0;
}
