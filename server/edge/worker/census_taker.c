/* census_taker: see census_taker.h. */
#include "server/edge/worker/census_taker.h"

#include "proto/base/number.h"
#include "proto/os/clocks.h"
#include "server/core/limits/census.h"
#include "server/edge/worker/worker_loop.h"

#include <stdlib.h>

void census_taker_deinit(struct census_taker *t)
{
    free(t->census);
    letter_free(t->letter);
    t->census = NULL;
    t->letter = NULL;
}

static void send_back(struct worker_loop *wl, size_t n_figures)
{
    struct census_taker *t = &wl->census;

    if (t->letter->u.census.figures)
        t->letter->u.census.figures->len = n_figures * sizeof(struct wire_figure);
    loop_post_one(wl->node->control_loop, t->letter);
    t->letter = NULL;
    census_taker_deinit(t);
}

static void on_census_timer(uv_timer_t *timer)
{
    struct worker_loop *wl = timer->data;
    struct census_taker *t = &wl->census;
    uint64_t began_ns = clock_thread_ns(), until_ns = uv_hrtime() + STOCK_SLICE_US * 1000ull;
    bool goes_on;

    wl->read = true;
    do
        goes_on = census_go_on(t->census, wl->node->store);
    while (goes_on && uv_hrtime() < until_ns);
    t->letter->u.census.work_ns += clock_thread_ns() - began_ns;
    if (goes_on) {
        uv_timer_start(timer, on_census_timer, STOCK_PAUSE_MS, 0);
        return;
    }
    if (t->census->has_failed)
        t->signature = 0; /* the next one may succeed, also without a change */
    t->next_end_ms = t->census->next_end_ms;
    send_back(wl, t->census->n_figures);
}

/* A write that is not durable yet may be missed, so the signature changes again when it is. */
static uint64_t signature_of(const struct worker_loop *wl, const struct quota_map *map)
{
    struct store *s = wl->node->store;
    struct store_stats stats = {0};

    (void)s->ops->stats(s, wl->index, &stats);
    return mix_u64(stock_signature(wl, &stats) ^ min_u64(wl->durable, wl->given)) ^
           ring_epoch(map->ring);
}

void census_taker_begin(struct worker_loop *wl, struct letter *letter)
{
    struct census_taker *t = &wl->census;
    const struct quota_map *map = letter->u.census.map;
    uint64_t wall_ms = loop_wall_ms(&wl->loop), signature;
    struct blob *figures;

    t->letter = letter;
    signature = wl->ring && !wl->closing ? signature_of(wl, map) : 0;
    if (!signature ||
        (signature == t->signature && (!t->next_end_ms || wall_ms < t->next_end_ms))) {
        send_back(wl, 0);
        return;
    }
    t->census = malloc(sizeof(*t->census));
    figures = letter->u.census.figures = blob_new(map->n_pieces * sizeof(struct wire_figure));
    if (!t->census || !figures) {
        send_back(wl, 0);
        return;
    }
    t->signature = signature;
    census_begin(t->census, map, wl->index, wl->node->n_workers, wall_ms,
                 (struct wire_figure *)(void *)figures->data);
    uv_timer_start(&t->timer, on_census_timer, 0, 0);
}

void census_taker_start(struct worker_loop *wl)
{
    uv_timer_init(&wl->loop.uv, &wl->census.timer);
    wl->census.timer.data = wl;
}
