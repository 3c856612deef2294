/* page_retry: see page_retry.h. */
#include "client/library/scan/page_retry.h"

#include "proto/base/err.h"

static uint64_t polled_ms(const struct page_retry *p, uint64_t now_ms)
{
    return p->polled_ms + (p->is_polling ? now_ms - p->polling_ms : 0);
}

void page_retry_poll(struct page_retry *p, uint64_t now_ms, bool begins)
{
    p->polled_ms = polled_ms(p, now_ms);
    p->polling_ms = now_ms;
    p->is_polling = begins;
}

static bool knows_outage(const struct page_retry *p, uint64_t now_ms)
{
    return p->in_outage &&
           now_ms - p->outage_ms < (uint64_t)PAGE_RETRY_FORGET_TIMEOUTS * p->timeout_ms;
}

static bool waits_for_outage(const struct page_retry *p, uint64_t now_ms)
{
    return p->has_answer && now_ms - p->outage_ms < p->timeout_ms;
}

struct page_retry_request page_retry_request(const struct page_retry *p, uint64_t now_ms,
                                             bool is_ahead)
{
    return (struct page_retry_request){.sent_ms = now_ms,
                                       .polled_ms = polled_ms(p, now_ms),
                                       .is_ahead = is_ahead,
                                       .is_hasty =
                                           knows_outage(p, now_ms) && !waits_for_outage(p, now_ms)};
}

void page_retry_answered(struct page_retry *p, bool was_refused)
{
    p->has_answer = true;
    p->n_slow = 0;
    if (was_refused)
        p->in_outage = false;
}

bool page_retry_is_final(int code)
{
    switch (-code) {
    case ERR_BAD_REQUEST:
    case ERR_UNSUPPORTED:
    case ERR_UNKNOWN_BUCKET:
    case ERR_ARCHIVED:
    case ERR_STANDBY:
    case ERR_SWITCHED:
    case ERR_UNREACHABLE:
    case ERR_CLOSED:
    case ERR_LEVEL_LOW:
    case ERR_LOGIN:
    case ERR_DENIED:
    case ERR_TLS:
        return true;
    default:
        return false;
    }
}

/* With QUOIT_FAIL_FAST a request that finds no node fails with its last refusal, if it had one. */
static bool is_outage(int code)
{
    return code == -ERR_NO_QUORUM || code == -ERR_UNREACHABLE || code == -ERR_SHUTTING_DOWN ||
           code == -ERR_NOT_READY;
}

enum page_retry_verdict page_retry_failed(struct page_retry *p, uint64_t now_ms,
                                          const struct page_retry_request *request, int code)
{
    uint64_t took_ms = now_ms - request->sent_ms;
    uint64_t away_ms = took_ms - (polled_ms(p, now_ms) - request->polled_ms);

    if (request->is_ahead && err_retryable(code) && away_ms > p->timeout_ms / 4)
        return PAGE_RETRY_AGAIN;
    if (is_outage(code)) {
        if (!knows_outage(p, now_ms))
            p->outage_ms = request->sent_ms;
        p->in_outage = true;
        if (waits_for_outage(p, now_ms))
            return PAGE_RETRY_LATER;
    }
    if (page_retry_is_final(code))
        return PAGE_RETRY_GIVE_UP;
    /* the session's own pauses after NO_QUORUM may fill a short time-out */
    if (took_ms < p->timeout_ms / 2 || (code == -ERR_NO_QUORUM && !request->is_hasty))
        return PAGE_RETRY_GAP;
    if (p->n_slow++ == 0)
        p->slow_ms = request->sent_ms;
    if (p->n_slow >= PAGE_RETRY_SLOW_MAX ||
        (p->n_slow >= PAGE_RETRY_SLOW_TIMEOUTS &&
         now_ms - p->slow_ms >= (uint64_t)PAGE_RETRY_SLOW_TIMEOUTS * p->timeout_ms))
        return PAGE_RETRY_GIVE_UP;
    return PAGE_RETRY_GAP;
}
