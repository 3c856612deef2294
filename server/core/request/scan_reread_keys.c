/* scan_reread_keys: see scan_reread_keys.h. */
#include "server/core/request/scan_reread_keys.h"
#include "server/core/request/feed_read.h"
#include "server/core/request/internal_request.h"
#include "server/core/request/scan_global_index.h"
#include "server/core/request/scan_query.h"
#include "server/core/request/slow_trace.h"

#include "proto/level.h"
#include "server/core/record/records.h"
#include "server/core/ring/trash.h"

struct patch_place {
    uint32_t record; /* index into the page */
    int error;       /* why the read has failed; 0: it has not */
    struct blob *value;
    struct key key; /* that is read: the record's or, in a lookup, the one that its entry names */
};

/* The page while it waits, in op.value. */
struct patch {
    struct patch_place places[SCAN_PLACES_MAX];
    uint32_t n_places, n_asked;
    uint8_t cursor[STORE_CURSOR_BYTES_MAX];
    size_t cursor_len, n;
    struct wire_record records[];
};

_Static_assert(offsetof(struct blob, data) % _Alignof(struct patch) == 0,
               "the bytes of a blob are aligned for a patch");
_Static_assert(SCAN_PLACES_MAX <= 0x100, "a place's number fits its bits of a cookie");

static struct patch *patch_of(const struct op *op)
{
    return (struct patch *)(void *)op->value->data;
}

/* As a message id of op.c, with the place instead of round and slot. */
static uint64_t cookie_of(const struct worker *w, const struct op *op, uint32_t place)
{
    return id_make(OWNER_OP, (uint64_t)op->generation << 32 | (uint64_t)place << 16 |
                                 (uint64_t)(op - w->ops));
}

static size_t encode_key(const struct worker *w, const struct key *key, uint8_t *to)
{
    return store_cursor_encode(ring_token(w->ring, key), key, to);
}

/* The number of leading records that the page gives. Sets *ret_error if a failed read ends it.
 * Where a program makes rows or a fold, scan_query_reply bounds those, and the values do not
 * count. */
static size_t count_whole(const struct op *op, const struct patch *patch, int *ret_error)
{
    const struct patch_place *place = patch->places, *end = place + patch->n_places;
    bool gives_values = !op->scan.match || !scan_query_shapes(op->scan.match);
    size_t n = 0, bytes = 0;

    for (; n < patch->n && (!gives_values || bytes < op->scan.page_bytes); n++) {
        if (place < end && place->record == n)
            *ret_error = place++->error;
        if (*ret_error)
            break;
        bytes += record_bytes(&patch->records[n]);
    }
    return n;
}

static void patch_reply(struct worker *w, struct op *op, struct effects *out)
{
    struct wire_response res = {.type = RESULT_SCAN};
    struct patch *patch = patch_of(op);
    int error = 0;
    size_t n = count_whole(op, patch, &error), n_live = 0;

    if (n == 0) {
        op_reply_error(w, op, error, out);
        return;
    }
    if (n < patch->n)
        patch->cursor_len = scan_cursor_after(w, &patch->records[n - 1].key, patch->cursor);
    for (uint32_t i = 0; i < patch->n_places; i++)
        patch->records[patch->places[i].record].key = patch->places[i].key;
    for (size_t i = 0; i < n; i++)
        if (patch->records[i].state.kind != STATE_NONE)
            patch->records[n_live++] = patch->records[i];
    if (op->scan.match) {
        struct wire_tally *tally = &op->scan.match->tally;

        if (n < patch->n) { /* as in scan_query_count */
            *tally = (struct wire_tally){.n_read = n, .is_sifted = tally->is_sifted};
            op->scan.match->first_tally = (struct wire_tally){0};
        }
        scan_query_reply(w, op, patch->records, n_live, slice_of(patch->cursor, patch->cursor_len),
                         out);
        return;
    }
    res.u.scan.records = patch->records;
    res.u.scan.n_records = op->scan.gives == GIVES_COUNT ? 0 : n_live;
    res.u.scan.count = op->scan.gives == GIVES_COUNT ? (uint32_t)n_live : 0;
    res.u.scan.cursor = slice_of(patch->cursor, patch->cursor_len);
    res.u.scan.source = op->scan.catch_up ? &op->scan.catch_up->source : NULL;
    op_reply(w, op, &res, out);
}

static void recv_got(struct worker *w, uint64_t cookie, const struct wire_response *res,
                     struct effects *out)
{
    struct wire_lead_reply reply = {.error = res->error};

    if (!res->error.code)
        reply.result = (struct wire_update_result){.existed = res->u.get.found,
                                                   .version = res->u.get.version,
                                                   .value = res->u.get.value,
                                                   .type = res->u.get.type,
                                                   .expires_ms = res->u.get.expires_ms};
    scan_resolve_recv(w, cookie, &reply, out);
}

static int ask_for_feed(struct worker *w, const struct op *op, const struct key *key,
                        uint32_t place)
{
    return feed_read_begin(w, &(struct feed_read){.key = *key,
                                                  .incarnation = op->required,
                                                  .level = (enum wire_level)op->level,
                                                  .deadline_ms = op->deadline_ms,
                                                  .cookie = cookie_of(w, op, place),
                                                  .tell = recv_got});
}

static int ask_for_match(struct worker *w, const struct op *op, const struct key *key,
                         uint32_t place)
{
    struct wire_request req = {.op = OP_GET,
                               .level = (enum wire_level)op->level,
                               .deadline_ms = (uint32_t)(op->deadline_ms - w->now_ms),
                               .hlc = op->seen,
                               .key = *key};
    struct op *get = NULL;
    int err = internal_request_begin(w, &req, recv_got, cookie_of(w, op, place), &get);

    if (get)
        get->cleans = op->is_inside && ring_wire(w->ring)->level >= LEVEL_CLEANUP_GETS;
    return err;
}

static int ask_leader(struct worker *w, const struct op *op, const struct key *key, uint32_t place)
{
    uint8_t bytes[STORE_CURSOR_BYTES_MAX];
    struct blob *store_key = blob_copy(slice_of(bytes, encode_key(w, key, bytes)));

    if (!store_key)
        return ERR_NO_MEMORY;
    if (op_new_internal(w, store_key, cookie_of(w, op, place), op->deadline_ms))
        return 0;
    blob_unref(store_key);
    return ERR_OVERLOADED;
}

/* Begins the read of a place. 0, or why it cannot begin. */
static int ask(struct worker *w, const struct op *op, const struct wire_record *r, uint32_t number)
{
    struct key *key = &patch_of(op)->places[number].key;

    *key = r->key;
    if (!op->scan.match)
        return (op->scan.catch_up ? ask_for_feed : ask_leader)(w, op, key, number);
    if (!op_sieves(op) && !entry_record(r->state.value, op->scan.match->base, key))
        return ERR_CORRUPT;
    return ask_for_match(w, op, key, number);
}

void scan_resolve_start(struct worker *w, struct op *op, const struct scan_merged *page,
                        struct effects *out)
{
    struct patch *patch;

    op->value = blob_new(sizeof *patch + page->n * sizeof *page->records);
    if (!op->value) {
        op_reply_error(w, op, ERR_NO_MEMORY, out);
        return;
    }
    patch = patch_of(op);
    *patch = (struct patch){.cursor_len = page->cursor_len, .n = page->n};
    memcpy(patch->cursor, page->cursor, page->cursor_len);
    memcpy(patch->records, page->records, page->n * sizeof *page->records);
    op_move(op, STAGE_PATCH);
    op_arm(w, op, op->deadline_ms);
    for (uint32_t i = 0; i < page->n; i++) {
        struct patch_place *place = &patch->places[patch->n_places];

        if (page->records[i].state.kind != STATE_NONE)
            continue;
        place->record = i;
        place->error = ask(w, op, &page->records[i], patch->n_places++);
        patch->n_asked += !place->error;
    }
    if (patch->n_asked == 0)
        patch_reply(w, op, out);
}

/* Puts the value that was found into its place. 0, or why there is no room for it. */
static int fill_place(struct worker *w, struct op *op, struct patch_place *place,
                      const struct wire_update_result *found)
{
    struct version stored = {.hlc = found->version.actor, .actor = found->version.hlc};

    if (op->scan.gives == GIVES_VALUES && found->value.len > 0) {
        if (!op_charge(w, op, found->value.len))
            return ERR_OVERLOADED;
        place->value = blob_copy(found->value);
        if (!place->value)
            return ERR_NO_MEMORY;
    }
    patch_of(op)->records[place->record].state = (struct state){.kind = STATE_STRONG,
                                                                .type = found->type,
                                                                .version = stored,
                                                                .origin = stored,
                                                                .expires_ms = found->expires_ms,
                                                                .value = blob_slice(place->value)};
    return 0;
}

/* True if the page gets the record that was found. */
static bool is_given(struct worker *w, const struct op *op, const struct patch_place *place,
                     const struct wire_update_result *found)
{
    if (!op->scan.match)
        return found->existed;
    if (!op_sieves(op) && trash_of_key(w->ring, &place->key)) /* its entry stays, for an undrop */
        return false;
    if (!op_sieves(op) &&
        !scan_lookup_judge(w, op, &patch_of(op)->records[place->record], &place->key, found))
        return false;
    return found->existed && scan_query_takes(op, &place->key, found->value);
}

/* True if the page gets a deletion for a key without a value (../feed/README.md, F7). */
static bool is_deletion(const struct op *op, const struct patch_place *place,
                        const struct wire_update_result *found)
{
    return op->scan.catch_up && op->scan.catch_up->since.deletes &&
           !(patch_of(op)->records[place->record].state.intent &&
             version_is_synthetic(found->version));
}

void scan_resolve_recv(struct worker *w, uint64_t cookie, const struct wire_lead_reply *reply,
                       struct effects *out)
{
    struct op *op = &w->ops[cookie & 0xffff];
    uint32_t number = (uint32_t)(cookie >> 16) & 0xff;
    struct patch_place *place;

    if (!op->used || cookie_of(w, op, number) != cookie)
        return; /* the scan's deadline has passed */
    slow_trace_note(w, op, SLOW_TRACE_NO_SLOT);
    place = &patch_of(op)->places[number];
    place->error = reply->error.code;
    if (!place->error && is_given(w, op, place, &reply->result))
        place->error = fill_place(w, op, place, &reply->result);
    else if (!place->error && is_deletion(op, place, &reply->result))
        patch_of(op)->records[place->record].state =
            (struct state){.kind = STATE_LWW, .deleted = true, .version = reply->result.version};
    if (--patch_of(op)->n_asked == 0)
        patch_reply(w, op, out);
}

void scan_resolve_free(struct worker *w, struct op *op)
{
    const struct patch *patch = patch_of(op);

    for (uint32_t i = 0; i < patch->n_places; i++)
        worker_bury(w, patch->places[i].value);
}
