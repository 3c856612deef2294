/* scan_page: see scan_page.h. */
#include "storage/scan_page.h"

#include <string.h>

/* The clock is read after this many records, and after each of this size. */
#define CLOCK_RECORDS 16u
#define CLOCK_BYTES 2048u

void scan_page_begin(struct scan_page *p, struct store_page *page, const struct store_scan *what,
                     uint64_t (*clock_ns)(void))
{
    page->n = page->bytes = page->cursor_len = 0;
    page->lsn = 0;
    page->more = page->is_sifted = false;
    *p = (struct scan_page){.page = page,
                            .bytes_max = what->bytes_max,
                            .clock_ns = clock_ns,
                            .time_max_ns = what->time_max_ns,
                            .begun_ns = what->time_max_ns ? clock_ns() : 0};
}

/* A page goes on for at least as long as it took to find its first record: the next page may have
 * to repeat that search. */
static bool is_late(struct scan_page *p, size_t bytes)
{
    uint64_t ns;

    if (p->page->n % CLOCK_RECORDS != 1 && bytes < CLOCK_BYTES)
        return false;
    ns = p->clock_ns() - p->begun_ns;
    if (p->page->n == 1 && p->time_max_ns < 2 * ns)
        p->time_max_ns = 2 * ns;
    return ns > p->time_max_ns;
}

bool scan_page_add(struct scan_page *p, struct slice store_key, const struct key *key,
                   const struct state *state, uint64_t lsn)
{
    struct store_page *page = p->page;
    size_t bytes = key->partition.len + key->sort.len + state->value.len;

    page->more = page->n == page->cap || (page->n > 0 && page->bytes + bytes > p->bytes_max);
    if (page->more)
        return false;
    page->items[page->n++] = (struct wire_record){.key = *key, .state = *state};
    page->bytes += bytes;
    page->lsn = lsn > page->lsn ? lsn : page->lsn;
    p->last = store_key;
    page->more = page->bytes >= p->bytes_max || /* another would be read in vain */
                 (p->time_max_ns && is_late(p, bytes));
    return !page->more;
}

static void set_cursor(struct store_page *page, struct slice store_key)
{
    page->cursor_len = store_key.len <= sizeof(page->cursor) ? store_key.len : 0;
    if (page->cursor_len)
        memcpy(page->cursor, store_key.data, page->cursor_len);
}

int scan_page_end(struct scan_page *p, int r, struct slice failed)
{
    if (r < 0 && p->page->n == 0) {
        set_cursor(p->page, failed);
        return r;
    }
    p->page->more = p->page->more || r < 0;
    set_cursor(p->page, p->last);
    return 0;
}
