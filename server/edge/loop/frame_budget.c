/* frame_budget: memory budgets for the large frames that clients have started to send.
 *
 * A loop holds up to 96 MiB of incomplete large frames; further ones wait unread in the kernel. A
 * client may take 18 seconds for a frame of 8 MiB, so a dozen such clients could block all others.
 * The memory is therefore divided into budgets (*rooms*) by frame size, and a frame waits only for
 * frames of about its own size. Each budget holds at least eight of its largest frames, or two if
 * memory is short.
 *
 * The size limits are not round numbers, so that a value of a round size falls into the same budget
 * with and without its envelope.
 */
#include "server/edge/loop/frame_budget.h"
#include "proto/base/limits.h"

void frame_budgets_init(struct frame_budget *rooms, unsigned percent)
{
    static const struct frame_budget limits[FRAME_BUDGETS] = {
        {.frame_bytes_max = 384u << 10, .bytes_max = 8u << 20},
        {.frame_bytes_max = 1536u << 10, .bytes_max = 16u << 20},
        {.frame_bytes_max = LIMIT_FRAME_BYTES, .bytes_max = 72u << 20}};

    for (size_t i = 0; i < FRAME_BUDGETS; i++) {
        rooms[i] = limits[i];
        rooms[i].bytes_max = limits[i].bytes_max * percent / 100;
        list_init(&rooms[i].waiting);
    }
}

struct frame_budget *frame_budget_of(struct frame_budget *rooms, size_t frame_len)
{
    while (frame_len > rooms->frame_bytes_max)
        rooms++;
    return rooms;
}

bool frame_budget_fits(const struct frame_budget *room, size_t frame_len)
{
    return room->bytes + frame_len <= room->bytes_max;
}
