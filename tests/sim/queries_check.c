/* queries_check: what must hold of the answers to queries. See queries.h.
 *
 * A key *may have been* in each state that a disk was asked to keep, from its floor on (check.c).
 * At `one` the floor is the oldest version on any of its slots. Once the key was read at all and is
 * not written any more, it has one state.
 *
 *   true       a row is a state that its key may have been in since the page was asked for. It
 *              matches, has not expired, and the user may read it
 *   once       no key is given twice. A lookup of several values, or in an ordered index, may give
 *              it in two states
 *   sorted     the rows of one value of an ordered index come in its order, or in reverse
 *   complete   a key that is not given may have been in a state that does not match. A global index
 *              may lack it, and queries_end.c waits until it does not
 *   folded     each count and sum lies between the least and the most that those states allow. The
 *              first rows of an order are such states, and pass over no key that must come earlier
 *   chosen     a row of a strong key is a read in its history (search.h). So is a key that is left
 *              out: it was absent, or of a kind that does not match
 *   screened   no tally has more records than the user may read, and no index serves such a user
 *
 * A key that is dropped or opened during a query has only the rules of parts_check.c.
 */
#include "proto/base/number.h"
#include "proto/query/row_codec.h"
#include "tests/sim/queries.h"
#include "tests/sim/txn.h"

#include <inttypes.h>
#include <stdlib.h>

/* In a strong key's history, a page has this name plus the number of its call. */
#define FIRST_NAME UINT64_C(1000000000)

/* A write of a key of either kind. */
struct past {
    struct version version; /* as in history.floor */
    bool deleted;
    uint64_t expires_ms;
    struct sight sight;
};

static bool older(struct version a, struct version b)
{
    return version_compare(a, b) < 0;
}

static bool has(uint64_t bits, uint32_t i)
{
    return bits >> i & 1;
}

/* ---- the states of keys ------------------------------------------------------------------ */

static struct past past_of_lww(const struct world *w, const struct written *x)
{
    uint32_t kind = x->deleted ? 0 : w->history.calls[x->value].kind;

    return (struct past){x->version,
                         x->deleted,
                         x->expires_ms,
                         {x->key, kind, kind ? x->value * VALUES_KINDS + kind : 0}};
}

static struct past past_of_strong(uint32_t key, const struct search_write *x)
{
    uint64_t id = search_is_document(x->value) ? (uint64_t)x->value.number : 0;

    return (struct past){{x->version.actor, x->version.hlc},
                         x->deletes,
                         x->expires_ms,
                         {key, (uint32_t)(id % VALUES_KINDS), id}};
}

static bool is_exact(const struct world *w, uint32_t key)
{
    return has(w->queries->exact, key);
}

static bool is_possible(const struct world *w, const struct outset *since, const struct past *p)
{
    struct version floor = since->floors[p->sight.key];

    return !older(p->version, floor) && !(is_exact(w, p->sight.key) && older(floor, p->version));
}

static bool may_be_live(const struct world *w, const struct outset *since, const struct past *p)
{
    if (p->deleted || !p->expires_ms)
        return !p->deleted;
    if (strong_has(w, p->sight.key))
        return p->expires_ms * MS + strong_slack_us(w) >= WALL_BASE_MS * MS + since->us;
    return expiry_may_be_live(since->earliest_ms, p->expires_ms);
}

static bool may_be_gone(const struct world *w, const struct outset *since, const struct past *p)
{
    return p->deleted || expiry_may_have_expired(w, since->latest_ms, p->expires_ms) ||
           (strong_has(w, p->sight.key) && p->expires_ms &&
            p->expires_ms * MS <= strong_now_us(w) + strong_slack_us(w));
}

/* Returns the key's bit if the state allows a query to leave it out. */
static uint64_t take_state(struct world *w, const struct querier *q, const uint64_t *matches,
                           struct past p)
{
    struct queries *all = w->queries;
    bool is_match = has(matches[p.sight.key], p.sight.kind);

    if (!is_possible(w, &q->began, &p))
        return 0;
    if (is_match && may_be_live(w, &q->began, &p)) {
        all->sights = strong_grow(all->sights, all->n_sights, &all->cap_sights, sizeof(p.sight));
        all->sights[all->n_sights++] = p.sight;
    }
    return (uint64_t)(!is_match || may_be_gone(w, &q->began, &p)) << p.sight.key;
}

/* Fills queries.sights with the states that may have matched since the querier began. Returns a bit
 * for each key that has matched throughout. */
static uint64_t survey(struct world *w, const struct querier *q, const uint64_t *matches)
{
    const struct history *h = &w->history;
    uint64_t wanted = 0, unsure = 0;

    w->queries->n_sights = 0;
    for (uint32_t key = 0; key < w->n_keys; key++) {
        const struct search_history *own =
            strong_has(w, key) ? &strong_past_of(w, key)->history : NULL;

        if (!matches[key] || has(q->void_keys, key))
            continue;
        wanted |= 1ull << key;
        unsure |= (uint64_t)version_is_none(q->began.floors[key]) << key;
        for (size_t i = 0; own && i < own->n_writes; i++)
            unsure |= take_state(w, q, matches, past_of_strong(key, &own->writes[i]));
    }
    for (const struct written *x = h->written; x && x < h->written + h->cap_written; x++)
        if (x->version.hlc && has(wanted, x->key) && !strong_has(w, x->key))
            unsure |= take_state(w, q, matches, past_of_lww(w, x));
    return wanted & ~unsure;
}

uint64_t queries_may_have(struct world *w, const struct querier *q, enum field_name field)
{
    uint64_t matches[SIM_KEYS_MAX] = {0}, kinds = 0, keys = 0;

    for (uint32_t kind = 0; kind < VALUES_KINDS; kind++)
        kinds |= (uint64_t)(values_field(kind, field).type != FIELD_NULL) << kind;
    for (uint32_t key = 0; key < w->n_keys; key++)
        matches[key] = kinds;
    (void)survey(w, q, matches);
    for (size_t i = 0; i < w->queries->n_sights; i++)
        keys |= 1ull << w->queries->sights[i].key;
    return keys;
}

static void note_read(struct world *w, const struct querier *q, const struct outset *since,
                      uint32_t key, struct search_seen seen)
{
    struct task t = {.level = q->inquiry.level,
                     .node = w->history.calls[q->call].node,
                     .what = {.name = FIRST_NAME + q->call,
                              .kind = UPDATE_GET,
                              .call_us = WALL_BASE_MS * MS + since->us}};

    memcpy(t.eras, since->eras + strong_first_key(w), w->n_strong_keys * sizeof(t.eras[0]));
    w->stats.covers[COVER_QUERY_STRONG]++;
    strong_note_unchanged(w, &t, key, seen);
}

/* ---- rows -------------------------------------------------------------------------------- */

static bool is_field(const struct datum *d, struct field f)
{
    switch (f.type) {
    case FIELD_TRUE:
        return d->type == DATUM_BOOLEAN && d->boolean;
    case FIELD_NUMBER:
        return datum_class(d) == DATUM_REAL && datum_double(d) == f.number;
    case FIELD_TEXT:
        return d->type == DATUM_STRING && slice_equal(d->bytes, f.text);
    default:
        return d->type == DATUM_NULL;
    }
}

/* Null counts as 0, and all else but an integer as too much. */
static uint64_t number_of(const struct datum *d)
{
    return d->type == DATUM_INTEGER ? (uint64_t)d->integer : d->type == DATUM_NULL ? 0 : UINT64_MAX;
}

static bool shows(const struct querier *q, struct slice value, struct sight sight)
{
    struct datum row[1 + N_FIELDS];
    uint64_t id = 0;

    if (q->inquiry.form == FORM_RECORDS)
        return values_read(value, &id) ? id == sight.id : sight.id == 0 && value.len > 0;
    for (size_t i = 0; i <= N_FIELDS; i++) { /* keys may follow, by which it is sorted */
        if (!row_take(&value, &row[i]))
            return false;
    }
    return number_of(&row[0]) == sight.id && is_field(&row[1], values_field(sight.kind, FIELD_N)) &&
           is_field(&row[2], values_field(sight.kind, FIELD_S));
}

/* NULL, or what is wrong with the row. */
static const char *fault_of(const struct world *w, const struct querier *q, uint32_t key,
                            const struct state *state)
{
    const struct search_write *write =
        strong_has(w, key) ? strong_find_write(w, key, state->version) : NULL;
    const struct written *x = strong_has(w, key) ? NULL : check_written(w, state->version, key);
    struct past p = {.deleted = true};

    if (write)
        p = past_of_strong(key, write);
    else if (x)
        p = past_of_lww(w, x);
    if (p.deleted || p.expires_ms != state->expires_ms || !shows(q, state->value, p.sight))
        return "as it was never written";
    if (!has(q->inquiry.matches[key], p.sight.kind))
        return "which does not match";
    if (!is_possible(w, &q->sent, &p))
        return "in a state that it did not have any more";
    return may_be_live(w, &q->sent, &p) ? NULL : "which has expired";
}

/* An index keeps only the beginning of a long text. */
static bool is_in_order(struct querier *q, struct slice value)
{
    uint64_t id = 0;
    struct field own =
        values_field(values_read(value, &id) ? id % VALUES_KINDS : 0, q->inquiry.order);
    int order;

    own.text.len = min_u64(own.text.len, INDEX_STRING_BYTES);
    order =
        own.type == q->last.type ? values_compare(own, q->last) : (int)own.type - (int)q->last.type;
    q->last = own;
    return !q->given_in_part || (q->inquiry.descends ? order <= 0 : order >= 0);
}

static void check_row(struct world *w, struct querier *q, const struct wire_record *r)
{
    int index = client_key_index(w, &r->key);
    uint32_t key = (uint32_t)index;
    bool may_repeat = index >= 0 && (q->inquiry.is_ordered ||
                                     (q->inquiry.seeks_many && !has(q->given_in_part, key)));
    const char *fault = NULL;

    sim_trace(w, "  call %" PRIu64 " gets key %d: %" PRIx64 ".%" PRIx64, q->call, index,
              r->state.version.hlc, r->state.version.actor);
    if (index < 0 || !q->inquiry.matches[key])
        fault = "which it must not see";
    else if (has(q->given, key) &&
             (!may_repeat || version_compare(q->versions[key], r->state.version) == 0))
        fault = "a second time";
    else if (q->inquiry.is_ordered && !is_in_order(q, r->state.value))
        fault = "out of order";
    else if (!has(q->void_keys, key))
        fault = fault_of(w, q, key, &r->state);
    if (fault) {
        sim_fail(w, "call %" PRIu64 " gets key %d, %s", q->call, index, fault);
        return;
    }
    q->given |= 1ull << key;
    q->given_in_part |= 1ull << key;
    q->versions[key] = r->state.version;
    w->stats.covers[q->inquiry.is_lookup ? COVER_QUERY_LOOKED_UP : COVER_QUERY_ROW]++;
    if (strong_has(w, key))
        note_read(w, q, &q->sent, key,
                  (struct search_seen){.exists = true,
                                       .version = r->state.version,
                                       .expires_ms = r->state.expires_ms});
    else if (has(q->void_keys, key) && w->parts && q->inquiry.form == FORM_RECORDS)
        parts_check_shown(w, q->call, key, q->sent.eras[key], r->state.value);
}

static void check_tally(struct world *w, struct querier *q, const struct wire_tally *t)
{
    uint64_t most = 0, n = max_u64(t->n_read, t->n_not_json);

    for (uint32_t key = 0; key < w->n_keys; key++)
        most += has(q->inquiry.visible, key) &&
                (!q->page.n_partitions || check_partition(w, key) == q->page.partition);
    for (size_t i = 0; i < LIMIT_PROGRAM_PATHS; i++)
        n = max_u64(n, t->lacking[i] + t->numbers[i] + t->texts[i]);
    if (n > most && !q->inquiry.is_ordered) /* there a key may have stale entries beside its own */
        sim_fail(w, "call %" PRIu64 " is told of %" PRIu64 " records, and may read %" PRIu64,
                 q->call, n, most);
    if (t->is_sifted && q->inquiry.only_len > 0)
        sim_fail(w, "an index serves call %" PRIu64 " of a screened user", q->call);
    w->stats.covers[COVER_QUERY_SIFTED] += t->is_sifted;
    q->n_read += t->n_read;
}

void queries_check_page(struct world *w, struct querier *q, const struct wire_scan_result *page)
{
    for (uint32_t key = 0; key < w->n_keys; key++)
        if (expiry_is_dropped(w, key) ||
            parts_is_void(w, key, q->began.eras[key], w->history.calls[q->call].node))
            q->void_keys |= 1ull << key;
    if ((q->fold ? page->n_records : page->count + page->folded.len) > 0 ||
        (q->page.limit && page->n_records + page->count > q->page.limit))
        sim_fail(w, "call %" PRIu64 " gets more than it asked for", q->call);
    if (q->fold && partial_result_merge(q->fold, page->folded) < 0)
        sim_fail(w, "the fold of call %" PRIu64 " cannot be read", q->call);
    for (size_t i = 0; i < page->n_records && !w->failed; i++)
        check_row(w, q, &page->records[i]);
    if (page->tally)
        check_tally(w, q, page->tally);
    q->n_matches += page->n_records + page->count;
}

/* ---- folds ------------------------------------------------------------------------------- */

struct total {
    uint64_t count, sum;
};

/* A group is named by its first kind. A count has one. */
static uint32_t group_of(const struct querier *q, uint32_t kind)
{
    uint32_t group = 0;

    while (q->inquiry.form == FORM_GROUPS &&
           !values_equal(values_field(group, FIELD_N), values_field(kind, FIELD_N)))
        group++;
    return group;
}

static void check_group(struct world *w, const struct querier *q, uint64_t sure, uint32_t group,
                        struct total told)
{
    uint64_t lowest[SIM_KEYS_MAX], highest[SIM_KEYS_MAX] = {0}, members = 0;
    struct total least = {0}, most = {0};

    memset(lowest, 0xff, sizeof(lowest));
    for (size_t i = 0; i < w->queries->n_sights; i++) {
        struct sight s = w->queries->sights[i];

        if (group_of(q, s.kind) != group) {
            sure &= ~(1ull << s.key);
            continue;
        }
        members |= 1ull << s.key;
        lowest[s.key] = min_u64(lowest[s.key], s.id);
        highest[s.key] = max_u64(highest[s.key], s.id);
    }
    for (uint32_t key = 0; key < w->n_keys; key++) {
        bool is_any = has(q->void_keys, key) && q->inquiry.matches[key];

        most.count += is_any || has(members, key);
        most.sum += is_any ? 2 * (uint64_t)SEARCH_DOCUMENTS : highest[key];
        least.count += has(sure & members, key);
        least.sum += has(sure & members, key) && q->inquiry.form == FORM_GROUPS ? lowest[key] : 0;
    }
    if (told.count < least.count || told.count > most.count)
        sim_fail(w,
                 "the query of call %" PRIu64 " counts %" PRIu64 " of %" PRIu64 " to %" PRIu64
                 " in group %u",
                 q->call, told.count, least.count, most.count, group);
    else if (told.sum < least.sum || told.sum > most.sum)
        sim_fail(w, "the query of call %" PRIu64 " sums what its keys did not have in group %u",
                 q->call, group);
}

static void check_groups(struct world *w, const struct querier *q, uint64_t sure, size_t n_rows)
{
    bool has_groups = q->inquiry.form == FORM_GROUPS;
    struct total told[VALUES_CHOICES] = {0};
    uint64_t n_counted = 0;

    for (size_t i = 0; i < n_rows; i++) {
        struct datum row[3] = {0};
        uint32_t group = 0;
        bool is_row =
            row_unpack(partial_result_row(q->fold, i), has_groups ? 3 : 1, row + !has_groups);

        while (group < VALUES_CHOICES && !is_field(&row[0], values_field(group, FIELD_N)))
            group++;
        if (!is_row || group == VALUES_CHOICES || told[group].count > 0) {
            sim_fail(w,
                     "the query of call %" PRIu64 " has a group that no key has, or has it twice",
                     q->call);
            return;
        }
        told[group] = (struct total){number_of(&row[1]), number_of(&row[2])};
        n_counted += told[group].count;
    }
    for (uint32_t group = 0; group < (has_groups ? VALUES_CHOICES : 1); group++)
        check_group(w, q, sure, group, told[group]);
    if (n_counted != q->n_matches)
        sim_fail(w, "the pages up to call %" PRIu64 " count other records than they fold", q->call);
    w->stats.covers[COVER_QUERY_FOLD] += n_counted > 0;
}

/* The key that may have had the document, as a bit; or 0. */
static uint64_t key_with(const struct queries *all, uint64_t id)
{
    for (size_t i = 0; i < all->n_sights; i++)
        if (all->sights[i].id == id)
            return 1ull << all->sights[i].key;
    return 0;
}

static void check_top(struct world *w, const struct querier *q, uint64_t sure, size_t n_rows)
{
    uint64_t last = UINT64_MAX, shown = 0;

    for (size_t i = 0; i < n_rows; i++) {
        struct slice row = partial_result_row(q->fold, i);
        struct datum id = {0};
        uint64_t key = row_take(&row, &id) ? key_with(w->queries, number_of(&id)) : 0;

        if ((!key && !(q->void_keys & q->inquiry.visible)) || number_of(&id) > last ||
            (shown & key))
            sim_fail(w, "row %zu of the query of call %" PRIu64 " is not where it belongs", i,
                     q->call);
        last = number_of(&id);
        shown |= key;
    }
    for (size_t i = 0; n_rows == q->inquiry.n_top && i < w->queries->n_sights; i++)
        shown |= (uint64_t)(w->queries->sights[i].id < last) << w->queries->sights[i].key;
    if (n_rows != min_u64(q->n_matches, q->inquiry.n_top) || (sure & ~shown))
        sim_fail(w, "the first rows of the query of call %" PRIu64 " are not the first", q->call);
    w->stats.covers[COVER_QUERY_TOP] += n_rows;
}

/* ---- the end ----------------------------------------------------------------------------- */

void queries_check_end(struct world *w, struct querier *q)
{
    const struct inquiry *s = &q->inquiry;
    uint64_t sure = survey(w, q, s->matches);
    size_t n_rows = 0;

    q->is_whole = !(sure & ~q->given);
    sure = s->is_lookup ? 0 : sure;
    if (q->fold && partial_result_finish(q->fold, &n_rows) < 0)
        abort();
    if (s->form == FORM_TOP)
        check_top(w, q, sure, n_rows);
    else if (q->fold)
        check_groups(w, q, sure, n_rows);
    else if (sure & ~q->given)
        sim_fail(w, "the query of call %" PRIu64 " leaves out key %d, which has matched throughout",
                 q->call, __builtin_ctzll(sure & ~q->given));
    if (!s->is_lookup && q->n_read > (uint64_t)__builtin_popcountll(s->visible) &&
        !(s->visible & ~w->queries->exact))
        sim_fail(w, "the tallies up to call %" PRIu64 " have a record twice", q->call);
    w->stats.covers[COVER_QUERY_EXACT] += !(s->visible & ~w->queries->exact);
    if (s->is_lookup || (q->fold && q->n_matches > 0))
        return;
    for (uint32_t key = w->n_keys - w->n_strong_keys; key < w->n_keys; key++)
        if (s->matches[key] && !has(q->given | q->void_keys, key))
            note_read(w, q, &q->began, key, (struct search_seen){.missed = s->matches[key]});
}
