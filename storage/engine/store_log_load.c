/* store_log_load: copies the items of a load into one allocation, which lives until its outcome. */
#include <stdlib.h>

#include "storage/engine/store_log_impl.h"
#include "storage/store_check.h"

static uint8_t *item_fill(struct load_item *to, uint8_t *at, const struct store_item *from)
{
    to->key = slice_of(at, store_key_encode(from->token, &from->key, at));
    at += to->key.len;
    to->state = from->state;
    to->state.value.data = at;
    slice_put(at, from->state.value);
    return at + from->state.value.len;
}

int load_new(const struct store_item *items, size_t n, struct load **ret)
{
    size_t head = sizeof(struct load) + n * sizeof(struct load_item), n_bytes = 0;
    struct load *load;
    uint8_t *at;

    if (n > STORE_QUEUE_BYTES_MAX / sizeof(struct load_item))
        return -ERR_BAD_REQUEST;
    for (size_t i = 0; i < n; i++) {
        int r = store_check_record(&items[i].key, &items[i].state);

        if (r < 0)
            return r;
        n_bytes += store_key_bytes(&items[i].key) + items[i].state.value.len;
    }
    if (n_bytes > STORE_QUEUE_BYTES_MAX)
        return -ERR_BAD_REQUEST;
    load = malloc(head + n_bytes);
    if (!load)
        return -ERR_NO_MEMORY;
    *load = (struct load){.bytes = head + n_bytes, .n = n};
    at = (uint8_t *)load + head;
    for (size_t i = 0; i < n; i++) {
        at = item_fill(&load->items[i], at, &items[i]);
        if (i == 0 || scan_key_compare(load->items[i].key, load->last) > 0)
            load->last = load->items[i].key;
        if (i == 0 || scan_key_compare(load->items[i].key, load->first) < 0)
            load->first = load->items[i].key;
    }
    *ret = load;
    return 0;
}

void loads_free(struct load *list)
{
    struct load *next;

    for (; list; list = next) {
        next = list->next;
        free(list);
    }
}
