/* order_span_text: see order_span_text.h. */
#include "proto/order_span_text.h"

#include <stdio.h>

#define HASHES (1u << ORDER_HASH_BITS)
/* Of a long bound, this much of each end is shown: two such bounds fit a line. */
#define ENDS_BYTES 16u

struct words {
    uint8_t *out;
    size_t len;
};

/* A bound of a list or hash bucket, taken apart. */
struct edge {
    struct slice part;
    bool is_after; /* it lies behind all keys of that first part */
    uint32_t hash;
};

static void add(struct words *w, struct slice bytes)
{
    for (size_t i = 0; i < bytes.len && w->len < ORDER_SPAN_TEXT_BYTES; i++)
        w->out[w->len++] = bytes.data[i];
}

static void add_text(struct words *w, const char *text)
{
    add(w, slice_str(text));
}

/* The first place from `at` on that is not inside a UTF-8 character. */
static size_t whole_from(struct slice bytes, size_t at)
{
    for (int n = 0; n < 3 && (bytes.data[at] & 0xc0) == 0x80; n++)
        at++;
    return at;
}

/* Long bounds mostly differ at their end, so the middle is left out. */
static void add_shortened(struct words *w, struct slice bound)
{
    size_t tail;

    if (bound.len <= LIMIT_FIRST_PART_BYTES) {
        add(w, bound);
        return;
    }
    tail = whole_from(bound, bound.len - ENDS_BYTES);
    add(w, slice_of(bound.data, whole_from(bound, ENDS_BYTES)));
    add_text(w, "<...>");
    add(w, slice_of(bound.data + tail, bound.len - tail));
}

static void add_bound(struct words *w, struct slice bound)
{
    bool is_plain = bound.len > 0 && !memchr(bound.data, ' ', bound.len) && bound.data[0] != '"' &&
                    bound.data[0] != '.';

    add_text(w, is_plain ? "" : "\"");
    add_shortened(w, bound);
    add_text(w, is_plain ? "" : "\"");
}

static struct edge edge_of(struct slice bound)
{
    const uint8_t *zero = bound.len ? memchr(bound.data, 0, bound.len) : NULL;
    struct edge e = {.part = bound};

    if (!zero) {
        e.is_after = bound.len > 0 && bound.data[bound.len - 1] == 1;
        e.part.len -= e.is_after;
        return e;
    }
    e.part.len = (size_t)(zero - bound.data);
    for (size_t at = e.part.len + 1; at <= e.part.len + ORDER_HASH_BYTES; at++)
        e.hash = e.hash << 8 | (at < bound.len ? bound.data[at] : 0);
    return e;
}

/* The parts are equal but for rounding. From some thousands on, that makes their number vague. */
static void add_share(struct words *w, uint32_t first, uint32_t end)
{
    uint64_t width = end > first ? end - first : 1, n = (HASHES + width / 2) / width;
    char text[32];

    snprintf(text, sizeof(text), "%s%u/%u", w->len ? " " : "",
             (unsigned int)((first * n + HASHES / 2) / HASHES + 1), (unsigned int)n);
    add_text(w, text);
}

static void add_span(struct words *w, const struct edge *low, const struct edge *high)
{
    if (low) {
        add_text(w, low->is_after ? "after " : "");
        add_bound(w, low->part);
        add_text(w, " ");
    }
    add_text(w, low || high ? ".." : "all keys");
    if (high) {
        add_text(w, high->is_after ? " through " : " ");
        add_bound(w, high->part);
    }
}

struct slice order_span_text(enum scheme scheme, struct slice low, struct slice high,
                             uint8_t out[ORDER_SPAN_TEXT_BYTES])
{
    struct edge from = scheme != SCHEME_RANGE ? edge_of(low) : (struct edge){.part = low};
    struct edge to = scheme != SCHEME_RANGE ? edge_of(high) : (struct edge){.part = high};
    struct words w = {.out = out};

    if (scheme == SCHEME_HASH && (from.hash || to.hash)) {
        add_share(&w, from.hash, to.hash ? to.hash : HASHES);
    } else if (scheme == SCHEME_HASH) {
        add_span(&w, NULL, NULL);
    } else if (scheme == SCHEME_LIST && high.len && slice_equal(from.part, to.part) &&
               !from.is_after) {
        add_bound(&w, from.part);
        if (from.hash || to.hash)
            add_share(&w, from.hash, to.hash ? to.hash : HASHES);
    } else {
        add_span(&w, low.len ? &from : NULL, high.len ? &to : NULL);
    }
    return slice_of(out, w.len);
}
