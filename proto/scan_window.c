/* scan_window: see scan_window.h. */
#include "proto/scan_window.h"

#include "proto/base/err.h"
#include "proto/base/number.h"

/* With shorter round trips, the initial window reads 1,024 partitions in a quarter of a second. */
#define FAR_MS 4u
/* A page is late after this part of its timeout. The window may have doubled since it was sent. */
#define LATE_DIVISOR 4u
/* Rounds without growth after the window was halved. Each attempt to grow beyond what the
 * partitions' sizes allow costs about one round of additional requests. */
#define HELD_ROUNDS 8u

void scan_window_init(struct scan_window *w, uint32_t fixed_size, uint32_t page_bytes,
                      uint32_t timeout_ms)
{
    uint32_t size = fixed_size ? fixed_size : SCAN_WINDOW_MIN;

    *w = (struct scan_window){.size = size,
                              .size_min = size,
                              .size_max = fixed_size ? fixed_size : SCAN_WINDOW_MAX,
                              .page_bytes = page_bytes,
                              .late_ms = timeout_ms / LATE_DIVISOR};
}

bool scan_window_is_far(const struct scan_window *w)
{
    return w->base_ms >= FAR_MS;
}

/* A power of two, so that each answer makes room for two requests of the next round. */
static uint32_t shares_at(const struct scan_window *w, uint32_t size)
{
    uint32_t n = SCAN_WINDOW_SHARES;

    while (n * size > w->size_min * SCAN_WINDOW_SHARES)
        n /= 2;
    return n;
}

bool scan_window_ask(const struct scan_window *w, uint64_t now_ms, bool continues,
                     struct scan_window_request *ret)
{
    uint32_t n_shares = continues ? SCAN_WINDOW_SHARES : shares_at(w, w->size);

    *ret = (struct scan_window_request){now_ms, w->size, n_shares, continues};
    return w->n_asked < w->size && w->n_shares + n_shares <= w->size_min * SCAN_WINDOW_SHARES;
}

uint32_t scan_window_scale(const struct scan_window_request *request, uint32_t full)
{
    return (uint32_t)((uint64_t)full * request->n_shares / SCAN_WINDOW_SHARES);
}

void scan_window_sent(struct scan_window *w, const struct scan_window_request *request)
{
    w->n_asked++;
    w->n_shares += request->n_shares;
}

static void release(struct scan_window *w, const struct scan_window_request *request)
{
    w->n_asked--;
    w->n_shares -= request->n_shares;
}

/* It halves the size that the request was sent at, so the pages of one round count once. */
void scan_window_back_off(struct scan_window *w, const struct scan_window_request *request)
{
    w->size = (uint32_t)max_u64(min_u32(w->size, request->size / 2), w->size_min);
    w->n_held = HELD_ROUNDS * w->size;
}

/* True if the page would fill at most half of a page of the next size. */
static bool is_small(const struct scan_window *w, size_t bytes)
{
    return bytes <= (size_t)w->page_bytes * shares_at(w, w->size + 1) / SCAN_WINDOW_SHARES / 2;
}

void scan_window_answered(struct scan_window *w, const struct scan_window_request *request,
                          uint64_t now_ms, size_t bytes, bool has_more)
{
    uint64_t took_ms = minus_u64(now_ms, request->sent_ms);
    bool is_full = has_more || bytes > scan_window_scale(request, w->page_bytes);

    release(w, request);
    if (took_ms > w->late_ms || (is_full && !request->continues)) {
        scan_window_back_off(w, request);
        return;
    }
    if (request->continues || w->size == w->size_max || !is_small(w, bytes))
        return;
    if (w->n_held > 0) {
        w->n_held--;
        return;
    }
    if (request->size == w->size_min && took_ms > w->base_ms)
        w->base_ms = (uint32_t)took_ms;
    if (scan_window_is_far(w) && took_ms <= 2 * (uint64_t)w->base_ms)
        w->size++;
}

bool scan_window_failed(struct scan_window *w, const struct scan_window_request *request, int code)
{
    release(w, request);
    w->size = w->size_min;
    scan_window_back_off(w, request);
    return request->size > w->size_min && (code == -ERR_OVERLOADED || code == -ERR_DEADLINE);
}
