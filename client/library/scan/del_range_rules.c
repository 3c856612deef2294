/* del_range_rules: see del_range_rules.h. */
#include "client/library/scan/del_range_rules.h"

#include <stdio.h>
#include <stdlib.h>

#include "client/library/scan/page_retry.h"
#include "proto/base/err.h"
#include "proto/version.h"

void del_rules_deinit(struct del_rules *s)
{
    free(s->clocks);
}

/* ---- the stamp ----------------------------------------------------------------------------- */

int del_rules_note_clock(struct del_rules *s, const char *address, uint64_t now, uint64_t sent_ms,
                         uint64_t received_ms)
{
    int64_t wall_ms = (int64_t)version_wall_ms(now);
    size_t i = 0;

    if (now <= 1) /* not given; and a stamp is never 0 */
        return 0;
    while (i < s->n_clocks && strcmp(s->clocks[i].address, address) != 0)
        i++;
    if (i == s->n_clocks) {
        struct del_rules_clock *grown = realloc(s->clocks, (i + 1) * sizeof(*grown));

        if (!grown)
            return -ERR_NO_MEMORY;
        s->clocks = grown;
        s->n_clocks++;
    } else if (now <= s->clocks[i].now) {
        return 0;
    }
    s->clocks[i] = (struct del_rules_clock){.address = address,
                                            .now = now,
                                            .lead_least_ms = wall_ms - (int64_t)received_ms,
                                            .lead_most_ms = wall_ms - (int64_t)sent_ms};
    return 0;
}

static int compare_leads(const void *left, const void *right)
{
    const struct del_rules_clock *a = left, *b = right;

    return (a->lead_most_ms > b->lead_most_ms) - (a->lead_most_ms < b->lead_most_ms);
}

bool del_rules_make_stamp(struct del_rules *s, uint64_t now_ms)
{
    int64_t lead_max_ms;

    if (s->n_clocks == 0)
        return false;
    qsort(s->clocks, s->n_clocks, sizeof(*s->clocks), compare_leads);
    lead_max_ms = s->clocks[(s->n_clocks - 1) / 2].lead_most_ms + DEL_RULES_AHEAD_MS;
    for (size_t i = 0; i < s->n_clocks; i++) {
        if (s->clocks[i].lead_least_ms <= lead_max_ms && s->clocks[i].now > s->stamp)
            s->stamp = s->clocks[i].now - 1;
    }
    s->stamp_ms = now_ms;
    return true;
}

enum del_rules_fate del_rules_fate(const struct del_rules *s, uint64_t now_ms, uint64_t hlc,
                                   uint64_t page_now)
{
    /* The page's node may be behind, and would take every new record for one of the future. */
    uint64_t wall_ms = version_wall_ms(s->stamp) + (now_ms - s->stamp_ms);

    if (hlc <= s->stamp)
        return DEL_RULES_STAMPED;
    if (version_wall_ms(page_now) > wall_ms)
        wall_ms = version_wall_ms(page_now);
    return version_wall_ms(hlc) > wall_ms + DEL_RULES_AHEAD_MS ? DEL_RULES_PLAIN : DEL_RULES_STAYS;
}

/* ---- deletes ------------------------------------------------------------------------------- */

void del_rules_deleted(struct del_rules *s)
{
    s->n_deleted++;
    s->is_failing = false;
}

bool del_rules_failed(struct del_rules *s, uint64_t now_ms, uint32_t timeout_ms, int code,
                      struct slice text)
{
    if (text.len == 0)
        text = slice_str(err_text(code));
    if (s->n_failed++ == 0) {
        s->code = code;
        snprintf(s->text, sizeof(s->text), "%.*s", (int)text.len, (const char *)text.data);
    }
    if (!s->is_failing)
        s->failing_ms = now_ms;
    s->is_failing = true;
    s->is_in_doubt |= code == -ERR_UNKNOWN_OUTCOME;
    return page_retry_is_final(code) || now_ms - s->failing_ms > timeout_ms / 2;
}

int del_rules_outcome(const struct del_rules *s, int code)
{
    bool is_refusal =
        code == -ERR_LOGIN || code == -ERR_DENIED || code == -ERR_TLS || code == -ERR_STANDBY;

    return is_refusal && s->is_in_doubt ? -ERR_UNKNOWN_OUTCOME : code;
}

/* ---- replicas that were away --------------------------------------------------------------- */

/* Takes the first name off a list. */
static struct slice take_name(struct slice *names)
{
    const uint8_t *comma = memmem(names->data, names->len, ", ", 2);
    struct slice name = slice_of(names->data, comma ? (size_t)(comma - names->data) : names->len);
    size_t used = comma ? name.len + 2 : name.len;

    *names = slice_of(names->data + used, names->len - used);
    return name;
}

static bool has_name(struct slice names, struct slice name)
{
    while (names.len > 0) {
        if (slice_equal(take_name(&names), name))
            return true;
    }
    return false;
}

int del_rules_add_names(struct buf *list, struct slice names)
{
    while (names.len > 0) {
        struct slice name = take_name(&names);

        if (name.len == 0 || has_name(buf_slice(list), name))
            continue;
        if (buf_reserve(list, name.len + sizeof(", ")) < 0)
            return -ERR_NO_MEMORY;
        if (list->len > 0)
            buf_append(list, ", ", 2);
        buf_append_slice(list, name);
        list->data[list->len] = '\0';
    }
    return 0;
}
