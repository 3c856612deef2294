/* tokens: reads the tokens of an index (token.h), and acts on what they say.
 *
 *   get the mark --> scan the tokens --> put the mark, if they cover all partitions
 *
 * One read serves all who want it: new spans, which take their time from it; those who have asked;
 * a worker that has stored all its tokens and waits for the build to end; and the *keeper*, the
 * driver of the tokens' own partition, which deletes those that nobody needs.
 *
 * A worker says "built" only once a majority holds the mark, so that every later read agrees.
 */
#include "server/core/index/tokens.h"

#include "server/core/index/feeder.h"
#include "server/core/request/inside.h"
#include "server/core/upkeep/purge.h"

#include <stdlib.h>

/* Lookups that wait for a read, of all indexes together. */
#define TOKENS_ASKERS_MAX 4096u
/* Tokens that one read keeps. Those beyond are passed over, which only repeats work. */
#define TOKENS_KEPT_MAX (4u * LIMIT_PARTITIONS_MAX)

struct asker {
    struct list link;
    tokens_tell_fn *tell;
    uint64_t cookie;
    int error;
    bool is_built;
};

static struct key key_of(const struct feeder *f, struct slice sort)
{
    return (struct key){f->index->entries, slice_str(TOKENS_KEY), sort};
}

static bool is_keeper(const struct worker *w, const struct feeder *f)
{
    struct key key = key_of(f, (struct slice){0});
    uint32_t partition = ring_locate(w->ring, &key).partition;

    return partition != RING_CLOSED && purge_drives(w, partition, false);
}

/* ---- askers -------------------------------------------------------------------------------- */

static void answer(struct feeders *all, struct list *askers, int error, bool is_built)
{
    for (struct list *at = askers->next; at != askers; at = at->next) {
        list_entry(at, struct asker, link)->error = is_built ? 0 : error;
        list_entry(at, struct asker, link)->is_built = is_built;
    }
    list_splice(&all->told, askers);
}

bool tokens_are_built(const struct worker *w, uint32_t index)
{
    const struct feeder *f = feeder_of(w, index);

    return f && f->is_built;
}

int tokens_ask(struct worker *w, uint32_t bucket, uint32_t index, tokens_tell_fn *tell,
               uint64_t cookie)
{
    struct feeder *f = feeder_of(w, index);
    struct asker *a;

    if (w->stopping)
        return ERR_SHUTTING_DOWN;
    if (!f || f->bucket != bucket)
        return ERR_NOT_YET;
    if (w->feeders->n_askers == TOKENS_ASKERS_MAX)
        return ERR_OVERLOADED;
    a = malloc(sizeof *a);
    if (!a)
        return ERR_NO_MEMORY;
    *a = (struct asker){.tell = tell, .cookie = cookie, .is_built = f->is_built};
    list_append(f->is_built ? &w->feeders->told : &f->next_askers, &a->link);
    w->feeders->n_askers++;
    w->feeders->read_ms = 0;
    return 0;
}

/* ---- what the tokens say ------------------------------------------------------------------- */

/* Takes the present tokens of the index out of its list, into a table by partition. */
static struct token **take_present(const struct worker *w, struct feeder *f)
{
    struct token **table = calloc(ring_wire(w->ring)->n_partitions, sizeof(struct token *));

    for (struct token **at = &f->tokens; table && *at;) {
        struct token *t = *at;

        if (t->index != f->id || !token_is_present(t, w->ring, f->bucket) ||
            table[t->extent.partition]) {
            at = &t->next;
            continue;
        }
        *at = t->next;
        t->next = NULL;
        table[t->extent.partition] = t;
    }
    return table;
}

static void start_span(struct worker *w, struct span *s, bool is_whole, uint64_t time,
                       bool is_stored)
{
    s->is_read = true;
    s->is_whole = is_whole;
    s->is_stored = is_stored;
    s->time = s->stored = time;
    s->feeder->n_unread--;
    s->feeder->n_stored += is_stored;
    turns_want(w, s);
}

static void recv_deleted(struct worker *w, uint64_t cookie, const struct wire_response *res,
                         struct effects *out)
{
    struct feeder *f = feeder_of(w, (uint32_t)cookie);

    (void)out;
    if (f && !res->error.code)
        f->n_vain = 0; /* the next read shows what is left */
}

/* Deletes some of the tokens that are left in the list: those from before a rebuild, and those of
 * ended partitions once no present one has to start from them. */
static void tidy(struct worker *w, struct feeder *f, bool are_all_present)
{
    uint32_t n_left = feeder_window(w) / 2 + 1;

    f->is_untidy = false;
    for (const struct token *t = f->tokens; t && n_left > 0; t = t->next) {
        struct wire_request req = {
            .op = OP_DELETE, .level = LEVEL_QUORUM, .key = key_of(f, t->sort)};

        if (t->index > f->id || (t->index == f->id && t->sort.len == TOKEN_MARK_BYTES))
            continue;
        f->is_untidy = true;
        if (t->index == f->id && !(are_all_present && token_is_past(t, w->ring, f->bucket)))
            continue;
        n_left = inside_begin(w, &req, recv_deleted, f->id, NULL) ? 0 : n_left - 1;
    }
}

/* Gives the new spans their times. 0 or ERR_NO_MEMORY; *ret_covers: no partition is left out. */
static int take_tokens(struct worker *w, struct feeder *f, bool *ret_covers)
{
    struct token **present = take_present(w, f);
    bool are_all_present = true;

    if (!present)
        return ERR_NO_MEMORY;
    *ret_covers = true;
    for (uint32_t p = 0; p < ring_wire(w->ring)->n_partitions; p++) {
        struct span *s = p < f->n_partitions ? f->spans[p] : NULL;
        struct extent extent;
        uint64_t time = 0;
        bool is_covered;

        if (!extent_of(w->ring, f->bucket, p, &extent))
            continue;
        is_covered = token_cover(present[p] ? present[p] : f->tokens, f->id, &extent, &time);
        *ret_covers &= is_covered;
        are_all_present &= present[p] != NULL;
        if (s && !s->is_read)
            start_span(w, s, is_covered, time, is_covered && present[p]);
        free(present[p]);
    }
    free(present);
    if (f->is_untidy && is_keeper(w, f))
        tidy(w, f, are_all_present);
    return 0;
}

/* ---- a read -------------------------------------------------------------------------------- */

static void forget_tokens(struct feeder *f)
{
    token_free_all(f->tokens);
    f->tokens = NULL;
    f->n_tokens = 0;
}

static void end_read(struct worker *w, struct feeder *f, int error)
{
    forget_tokens(f);
    f->is_reading = false;
    answer(w->feeders, &f->askers, error, false);
    w->feeders->read_ms = 0;
}

static void note_built(struct worker *w, struct feeder *f)
{
    f->is_built = true;
    answer(w->feeders, &f->askers, 0, true);
    answer(w->feeders, &f->next_askers, 0, true);
}

/* Ends the read if the request cannot begin. */
static void ask(struct worker *w, struct feeder *f, struct wire_request *req, op_tell_fn *tell)
{
    int err;

    req->level = LEVEL_QUORUM;
    err = inside_begin(w, req, tell, f->id, NULL);
    if (err)
        end_read(w, f, err);
}

static void ask_mark(struct worker *w, struct feeder *f, enum wire_op op, op_tell_fn *tell)
{
    uint8_t sort[TOKEN_SORT_BYTES];
    struct wire_request req = {.op = op, .key = key_of(f, token_sort_key(f->id, NULL, sort))};

    ask(w, f, &req, tell);
}

static void recv_marked(struct worker *w, uint64_t cookie, const struct wire_response *res,
                        struct effects *out)
{
    struct feeder *f = feeder_of(w, (uint32_t)cookie);

    (void)out;
    if (!f)
        return;
    if (!res->error.code)
        note_built(w, f);
    end_read(w, f, res->error.code);
}

static op_tell_fn recv_page;

static void ask_page(struct worker *w, struct feeder *f, struct slice cursor)
{
    struct wire_request req = {
        .op = OP_SCAN,
        .key.bucket = f->index->entries,
        .u.scan = {.is_range = true, .range.key = slice_str(TOKENS_KEY), .cursor = cursor}};

    ask(w, f, &req, recv_page);
}

/* A record that is no token counts as absent. */
static int keep_page(struct feeder *f, const struct wire_scan_result *page)
{
    for (size_t i = 0; i < page->n_records; i++, f->n_tokens++)
        if (token_add(&f->tokens, page->records[i].key.sort, page->records[i].state.value) ==
            -ERR_NO_MEMORY)
            return ERR_NO_MEMORY;
    return 0;
}

static void recv_page(struct worker *w, uint64_t cookie, const struct wire_response *res,
                      struct effects *out)
{
    struct feeder *f = feeder_of(w, (uint32_t)cookie);
    bool covers = false;
    int err;

    (void)out;
    if (!f)
        return;
    err = res->error.code ? res->error.code : keep_page(f, &res->u.scan);
    if (!err && res->u.scan.cursor.len > 0 && f->n_tokens < TOKENS_KEPT_MAX) {
        ask_page(w, f, res->u.scan.cursor);
        return;
    }
    err = err ? err : take_tokens(w, f, &covers);
    if (covers && !f->is_built)
        ask_mark(w, f, OP_PUT, recv_marked);
    else
        end_read(w, f, err);
}

static bool wants_read(const struct worker *w, const struct feeder *f)
{
    return f->n_unread > 0 || (!f->is_built && f->n_stored == f->n_spans) ||
           (f->is_untidy && is_keeper(w, f));
}

static void recv_mark(struct worker *w, uint64_t cookie, const struct wire_response *res,
                      struct effects *out)
{
    struct feeder *f = feeder_of(w, (uint32_t)cookie);

    (void)out;
    if (!f)
        return;
    if (!res->error.code && res->u.get.found)
        note_built(w, f);
    if (res->error.code || (f->is_built && !wants_read(w, f)))
        end_read(w, f, res->error.code);
    else
        ask_page(w, f, (struct slice){0});
}

static void begin_read(struct worker *w, struct feeder *f)
{
    f->is_reading = true;
    f->read_ms = w->now_ms + feeder_pause_ms(f->n_vain++);
    list_splice(&f->askers, &f->next_askers);
    if (f->is_built)
        ask_page(w, f, (struct slice){0});
    else
        ask_mark(w, f, OP_GET, recv_mark);
}

/* ---- what is due --------------------------------------------------------------------------- */

void tokens_hurry(struct worker *w, struct feeder *f)
{
    f->n_vain = 0;
    f->read_ms = w->feeders->read_ms = 0;
}

uint64_t tokens_deadline_ms(const struct worker *w)
{
    return list_empty(&w->feeders->told) ? w->feeders->read_ms : 0;
}

static uint64_t read_due_ms(const struct worker *w, const struct feeder *f)
{
    if (f->is_reading)
        return UINT64_MAX;
    if (!list_empty(&f->next_askers))
        return 0;
    return !w->stopping && wants_read(w, f) ? f->read_ms : UINT64_MAX;
}

static struct asker take_told(struct feeders *all)
{
    struct asker *first = list_entry(all->told.next, struct asker, link), copy = *first;

    list_remove(&first->link);
    free(first);
    all->n_askers--;
    return copy;
}

void tokens_go_on(struct worker *w, struct effects *out)
{
    struct feeders *all = w->feeders;
    uint64_t next_ms = UINT64_MAX;

    if (!list_empty(&all->told)) {
        struct asker a = take_told(all);

        a.tell(w, a.cookie, a.error, a.is_built, out);
        return;
    }
    for (uint32_t i = 0; i < all->n; i++) {
        uint64_t due_ms = read_due_ms(w, all->list[i]);

        if (due_ms <= w->now_ms) {
            begin_read(w, all->list[i]);
            return;
        }
        next_ms = min_u64(next_ms, due_ms);
    }
    all->read_ms = next_ms;
}

void tokens_end(struct feeders *all, struct feeder *f)
{
    forget_tokens(f);
    answer(all, &f->askers, ERR_NOT_YET, false);
    answer(all, &f->next_askers, ERR_NOT_YET, false);
}

void tokens_deinit(struct feeders *all)
{
    for (struct list *at = all->told.next, *next; at != &all->told; at = next) {
        next = at->next;
        free(list_entry(at, struct asker, link));
    }
}
