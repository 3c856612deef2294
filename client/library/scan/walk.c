/* walk: see walk.h. This file advances the window and returns records; walk_requests.c handles
 * requests. */
#include "client/library/scan/walk.h"

#include <stdio.h>
#include <stdlib.h>

void walk_init(struct walk *w, const struct walk_config *config)
{
    *w = (struct walk){.config = *config,
                       .retry.timeout_ms = config->timeout_ms,
                       .expected_bytes = LIMIT_SCAN_PAGE_BYTES};
    if (w->config.bytes_max > WALK_BYTES_MAX)
        w->config.bytes_max = WALK_BYTES_MAX;
    scan_window_init(&w->window, w->config.window, walk_full_page_bytes(w->config.bytes_max),
                     w->config.timeout_ms);
    w->lanes_max = w->window.size_max;
}

static void free_first_page(struct walk *w, struct lane *lane)
{
    struct page *page = lane->first;

    lane->first = page->next;
    lane->n_pages--;
    lane->n_records -= page->n_left;
    w->bytes -= page->bytes;
    free(page);
}

void walk_deinit(struct walk *w)
{
    for (uint32_t i = 0; i < w->n_lanes; i++) {
        while (walk_lane(w, i)->first)
            free_first_page(w, walk_lane(w, i));
    }
    free(w->lanes);
    spans_deinit(&w->todo);
    failed_partitions_deinit(&w->gaps);
}

/* ---- the window ---------------------------------------------------------------------------- */

static void fail_lane(struct lane *lane, int code, const char *text)
{
    lane->state = LANE_FAILED;
    lane->code = code;
    snprintf(lane->text, sizeof(lane->text), "%s", text);
}

static void open_lane(struct walk *w)
{
    const struct span *span = &w->todo.list[w->todo_at];
    struct lane *lane = walk_lane(w, w->n_lanes++);
    const struct quoit_gap *lost =
        w->config.lost ? failed_partitions_find(w->config.lost, w->todo_partition) : NULL;

    *lane = (struct lane){.partition = w->todo_partition++};
    if (lane->partition == span->first)
        lane->given = lane->next = span->position;
    if (lane->partition == span->last && ++w->todo_at < w->todo.n)
        w->todo_partition = w->todo.list[w->todo_at].first;
    if (lost)
        fail_lane(lane, lost->code, lost->text);
    else if (w->stop_code)
        fail_lane(lane, w->stop_code, w->stop_text);
}

static void fill_window(struct walk *w)
{
    while (w->n_lanes < w->lanes_allowed && w->n_lanes < w->window.size && w->todo_at < w->todo.n)
        open_lane(w);
}

int walk_begin(struct walk *w, uint32_t n_partitions, struct spans *todo)
{
    if (todo->n == 0 && spans_add(todo, 0, n_partitions - 1, NULL) < 0)
        return -ERR_NO_MEMORY;
    if (w->lanes_max > n_partitions)
        w->lanes_max = n_partitions;
    w->lanes = malloc(w->lanes_max * sizeof(*w->lanes));
    if (!w->lanes)
        return -ERR_NO_MEMORY;
    w->lanes_allowed = walk_limit_is_small(w->config.limit) ? 1 : w->lanes_max;
    w->todo = *todo;
    *todo = (struct spans){0};
    w->todo_partition = w->todo.list[0].first;
    w->n_partitions = n_partitions;
    w->n_done = n_partitions - spans_n_partitions(&w->todo);
    fill_window(w);
    return 0;
}

/* The head is DONE or FAILED, and has no page. */
static void close_head(struct walk *w)
{
    const struct lane *head = walk_lane(w, 0);

    if (head->state == LANE_DONE) {
        w->n_done++;
        /* Its answer came long before its neighbours' failures, which are thus not in a row. */
        if (head->share.size > w->window.size_min)
            page_retry_answered(&w->retry, false);
    } else if (failed_partitions_add(&w->gaps, head->partition, &head->given, head->code,
                                     head->text) < 0) {
        w->lacks_memory = true;
        walk_stop(w, -ERR_NO_MEMORY, (struct slice){0});
        return;
    }
    w->head = (w->head + 1) % w->lanes_max;
    w->n_lanes--;
    if (w->lanes_allowed < w->lanes_max)
        w->lanes_allowed++;
    fill_window(w);
}

/* ---- records ------------------------------------------------------------------------------- */

static bool is_at_limit(const struct walk *w)
{
    return w->config.limit > 0 && w->n_records >= w->config.limit;
}

static void finish_page(struct walk *w, struct lane *head)
{
    w->n_records += head->first->count;
    spans_position_at_cursor(&head->given, head->first->cursor);
    w->taken.key_len = 0;
    free_first_page(w, head);
}

enum walk_step walk_advance(struct walk *w, uint64_t now_ms)
{
    if (now_ms >= w->config.deadline_ms)
        walk_stop(w, -ERR_DEADLINE, slice_str(WALK_TOO_LATE));
    if (w->n_partitions == 0)
        return w->stop_code ? WALK_END : WALK_WAIT;
    while (w->n_lanes > 0 && !w->lacks_memory) {
        struct lane *head = walk_lane(w, 0);

        if (head->first && head->first->n_left == 0)
            finish_page(w, head);
        else if (!head->first && head->state == LANE_DONE)
            close_head(w);
        else if (is_at_limit(w)) /* a failure beyond the limit is no gap */
            break;
        else if (head->first)
            return WALK_RECORD;
        else if (head->state == LANE_FAILED)
            close_head(w);
        else
            return WALK_WAIT;
    }
    return WALK_END;
}

bool walk_take(struct walk *w, struct quoit_record *ret)
{
    struct lane *head = w->n_lanes > 0 ? &w->lanes[w->head] : NULL;

    if (!head || !head->first || head->first->n_left == 0 || is_at_limit(w))
        return false;
    page_take(head->first, &w->taken, &w->taken_expires_ms);
    w->taken_type = head->first->taken_type;
    head->n_records--;
    w->n_records++;
    *ret = w->taken;
    return true;
}

void walk_discount(struct walk *w)
{
    w->n_records--;
}

void walk_look_ahead(const struct walk *w,
                     bool (*see)(void *ctx, const struct quoit_record *record), void *ctx)
{
    struct quoit_record record;
    uint64_t expires_ms;

    for (uint32_t i = 0; i < w->n_lanes; i++) {
        const struct lane *lane = &w->lanes[(w->head + i) % w->lanes_max];

        for (const struct page *page = lane->first; page; page = page->next) {
            struct page rest = *page; /* its `at` points into the page itself */

            while (rest.n_left > 0) {
                page_take(&rest, &record, &expires_ms);
                if (!see(ctx, &record))
                    return;
            }
        }
    }
}

static bool see_first(void *ctx, const struct quoit_record *record)
{
    *(struct quoit_record *)ctx = *record;
    return false;
}

struct quoit_record walk_peek(const struct walk *w)
{
    struct quoit_record record = {0};

    walk_look_ahead(w, see_first, &record);
    return record;
}

void walk_note_given(struct walk *w, const struct walk *from)
{
    spans_position_after(&walk_lane(w, 0)->given, w->config.range.key,
                         slice_of(from->taken.sort_key, from->taken.sort_key_len));
    w->taken_expires_ms = from->taken_expires_ms;
    w->taken_type = from->taken_type;
    w->n_records++;
}

void walk_note_end(struct walk *w)
{
    walk_lane(w, 0)->state = LANE_DONE;
}

/* ---- the end ------------------------------------------------------------------------------- */

void walk_stop(struct walk *w, int code, struct slice text)
{
    if (w->stop_code)
        return;
    if (text.len == 0)
        text = slice_str(err_text(code));
    w->stop_code = code;
    snprintf(w->stop_text, sizeof(w->stop_text), "%.*s", (int)text.len, (const char *)text.data);
    w->n_asked = 0;
    for (uint32_t i = 0; i < w->n_lanes; i++) {
        struct lane *lane = walk_lane(w, i);

        if (lane->state == LANE_DONE)
            continue;
        if (lane->code) /* its own refusal says more */
            lane->state = LANE_FAILED;
        else
            fail_lane(lane, code, w->stop_text);
    }
}

static void position_after_taken(const struct walk *w, struct position *ret)
{
    spans_position_after(ret, slice_of(w->taken.key, w->taken.key_len),
                         slice_of(w->taken.sort_key, w->taken.sort_key_len));
}

void walk_abandon(struct walk *w, int code, struct slice text)
{
    walk_stop(w, code, text);
    if (w->taken.key_len > 0)
        position_after_taken(w, &walk_lane(w, 0)->given);
    w->taken.key_len = 0;
    for (uint32_t i = 0; i < w->n_lanes; i++) {
        struct lane *lane = walk_lane(w, i);

        if (lane->n_records == 0)
            continue;
        fail_lane(lane, w->stop_code, w->stop_text);
        while (lane->first)
            free_first_page(w, lane);
    }
}

int walk_outcome(const struct walk *w)
{
    if (w->gaps.n > 0)
        return w->gaps.list[0].code;
    if (w->lacks_memory)
        return -ERR_NO_MEMORY;
    return w->n_partitions == 0 ? w->stop_code : 0;
}

/* Adds what is left of the head's partition, if anything is. */
static int add_head(const struct walk *w, struct spans *ret)
{
    const struct lane *head = &w->lanes[w->head];
    struct position position = head->given;

    if (w->taken.key_len > 0 && head->first->n_left > 0) {
        position_after_taken(w, &position);
    } else if (w->taken.key_len > 0) {
        if (head->first->cursor.len == 0)
            return 0;
        spans_position_at_cursor(&position, head->first->cursor);
    }
    return spans_add(ret, head->partition, head->partition, &position);
}

int walk_left(const struct walk *w, struct spans *ret)
{
    const struct span *span;
    uint32_t behind;
    int r = 0;

    for (size_t i = 0; i < w->gaps.spans.n && r == 0; i++) {
        span = &w->gaps.spans.list[i];
        r = spans_add(ret, span->first, span->last, &span->position);
    }
    if (r < 0 || w->n_lanes == 0)
        return r;
    behind = w->lanes[w->head].partition + 1;
    r = add_head(w, ret);
    for (size_t i = 0; i < w->todo.n && r == 0; i++) {
        span = &w->todo.list[i];
        if (span->first >= behind)
            r = spans_add(ret, span->first, span->last, &span->position);
        else if (span->last >= behind)
            r = spans_add(ret, behind, span->last, NULL);
    }
    return r;
}
