/* txn: see txn.h. */
#include "client/library/txn.h"

#include <assert.h>

#include "client/library/session/txn_id_text.h"
#include "client/library/txn_stored_results.h"
#include "client/library/update_convert.h"
#include "proto/base/c_string.h"
#include "proto/base/number.h"
#include "proto/results/sized.h"
#include "proto/wire/write_retry_rule.h"

/* equal by value, which is the point: NOLINTBEGIN(misc-redundant-expression) */
static_assert(QUOIT_TXN_ITEMS_MAX == LIMIT_TXN_SMALL_ITEMS &&
                  QUOIT_TXN_LARGE_ITEMS_MAX == LIMIT_TXN_ITEMS &&
                  QUOIT_TXN_BYTES_MAX == LIMIT_TXN_BYTES &&
                  QUOIT_TICKET_MS == LIMIT_TXN_OUTCOME_MS && QUOIT_TICKET_BYTES > TXN_ID_CHARS,
              "limits");
/* NOLINTEND(misc-redundant-expression) */

/* Items that are converted without an allocation. */
#define FEW_ITEMS 16u

static const struct quoit_txn nothing_told = {.item = QUOIT_NO_ITEM, .text = ""};

/* Puts the item's number in front of a sentence. */
static void name_item(char text[SESSION_TEXT_BYTES], size_t index)
{
    char rest[SESSION_TEXT_BYTES];

    memcpy(rest, text, sizeof(rest));
    text[0] = '\0';
    c_string_append(text, SESSION_TEXT_BYTES, "item %zu: %s", index + 1, rest);
}

const char *txn_text_after_item(const char *text)
{
    const char *blank = strstr(text, ": ");

    return blank ? blank + 2 : text;
}

/* ---- before it is sent --------------------------------------------------------------------- */

static int refuse(struct quoit *q, int code, const char *why)
{
    c_string_copy(q->refusal.text, sizeof(q->refusal.text), slice_str(why));
    q->refusal.limit = q->refusal.actual = 0;
    return code;
}

static int refuse_size(struct quoit *q, int code, const char *why, uint64_t limit, uint64_t actual)
{
    refuse(q, code, why);
    q->refusal.limit = limit;
    q->refusal.actual = actual;
    return code;
}

int txn_begin(struct quoit *q, struct quoit_txn *told, const struct quoit_options *options)
{
    struct quoit_options o = options ? *options : (struct quoit_options){0};
    const char *why = handle_why_wrong(q, &o);

    if (told && !sized_valid(told))
        why = WIRE_MALFORMED "the size of struct quoit_txn was not set";
    else if (told)
        sized_write(told, &nothing_told, sizeof(nothing_told));
    if (!why && o.level && o.level != QUOIT_QUORUM)
        why = "a transaction always runs at quorum: ask for no other consistency";
    return why ? refuse(q, -ERR_BAD_REQUEST, why) : 0;
}

int txn_check_count(struct quoit *q, size_t n)
{
    if (n == 0)
        return refuse(q, -ERR_BAD_REQUEST, "the transaction is empty: give it an item at least");
    if (n > LIMIT_TXN_ITEMS)
        return refuse_size(q, -ERR_BAD_REQUEST, "a transaction has at most 1,000 items: split it",
                           LIMIT_TXN_ITEMS, n);
    return 0;
}

static int refuse_bytes(struct quoit *q, uint64_t bytes)
{
    return refuse_size(q, -ERR_VALUE_TOO_LARGE,
                       "the values of a transaction are at most 4 MiB together: split it",
                       LIMIT_TXN_BYTES, bytes);
}

int txn_read_item(struct quoit *q, const struct quoit_item *item, uint32_t bucket,
                  struct arena *arena, struct wire_txn_item *ret)
{
    struct wire_txn_item out = {.key = {.bucket = item->bucket ? item->bucket : bucket,
                                        .partition = slice_of(item->key, item->key_len),
                                        .sort = slice_of(item->sort_key, item->sort_key_len)},
                                .update.kind = UPDATE_GET};
    const char *why = item->update ? update_read_item(item->update, &out) : NULL;
    int r = key_check(&out.key);

    if ((item->key_len > 0 && !item->key) || (item->sort_key_len > 0 && !item->sort_key))
        why = WIRE_MALFORMED "a key has a length, but is NULL";
    if (why)
        return refuse(q, -ERR_BAD_REQUEST, why);
    if (r == -ERR_KEY_TOO_LARGE)
        return refuse_size(q, r, err_text(r), LIMIT_KEY_BYTES, item->key_len + item->sort_key_len);
    if (r < 0)
        return refuse(q, r, err_text(r));
    /* One by one, so that no sum of a caller's lengths can wrap. */
    if (out.value.len > LIMIT_TXN_BYTES)
        return refuse_bytes(q, out.value.len);
    if (out.update.if_value.len > LIMIT_TXN_BYTES)
        return refuse_bytes(q, out.update.if_value.len);
    if (update_reads_fields(&out.update)) {
        char text[SESSION_TEXT_BYTES];

        r = update_compile(item->update, arena, &out.value, &out.update, text);
        if (r < 0)
            return refuse(q, r, text);
    }
    if (bucket_cache_find(&q->session.bucket_cache,
                          bucket_cache_follow(&q->session.bucket_cache, out.key.bucket)) ==
        BUCKET_CACHE_OTHER)
        return refuse(q, -ERR_NOT_STRONG,
                      "a transaction needs strong buckets: create one with `quoit admin bucket "
                      "create NAME --kind strong`");
    *ret = out;
    return 0;
}

/* The key whose leader coordinates: a written key takes more steps than one that is read. */
static struct key first_key(const struct wire_txn_request *txn)
{
    for (size_t i = 0; i < txn->n_items; i++)
        if (update_kind_writes(txn->items[i].update.kind))
            return txn->items[i].key;
    return txn->n_items > 0 ? txn->items[0].key : (struct key){0};
}

static int submit(struct quoit *q, struct session_request *req, const struct quoit_options *options,
                  quoit_callback callback, void *ctx)
{
    struct quoit_options o = options ? *options : (struct quoit_options){0};
    struct key key = first_key(&req->wire.u.txn);
    int r;

    req->wire.op = OP_TXN;
    req->wire.key.partition = key.partition;
    o.bucket = key.bucket;
    o.sort_key = key.sort.data;
    o.sort_key_len = key.sort.len;
    o.level = QUOIT_QUORUM;
    r = handle_submit(q, req, &o, callback, ctx);
    return r < 0 ? refuse(q, r, err_text(r)) : 0;
}

int txn_submit(struct quoit *q, struct wire_txn_request txn, struct quoit_txn *told,
               const struct quoit_options *options, quoit_callback callback, void *ctx)
{
    struct session_request req = {.wire.u.txn = txn, .told = told};
    size_t bytes = wire_txn_bytes(&req.wire.u.txn);

    return bytes > LIMIT_TXN_BYTES ? refuse_bytes(q, bytes)
                                   : submit(q, &req, options, callback, ctx);
}

/* `txn` has all but its items. */
static int submit_items(struct quoit *q, const struct quoit_item *items,
                        struct wire_txn_request txn, struct quoit_txn *told,
                        const struct quoit_options *options, quoit_callback callback, void *ctx)
{
    struct wire_txn_item few[FEW_ITEMS], *ours = few;
    size_t n_items = txn.n_items;
    struct quoit_txn refused = {.item = QUOIT_NO_ITEM, .text = q->refusal.text};
    struct arena arena;
    int r = txn_begin(q, told, options);

    arena_init(&arena, SIZE_MAX);
    if (r == 0)
        r = txn_check_count(q, items ? n_items : 0);
    if (r == 0 && n_items > FEW_ITEMS && !(ours = arena_alloc(&arena, n_items * sizeof(*ours))))
        r = refuse(q, -ERR_NO_MEMORY, err_text(ERR_NO_MEMORY));
    txn.items = ours;
    for (size_t i = 0; r == 0 && items && ours && i < n_items; i++) {
        r = txn_read_item(q, &items[i], options ? options->bucket : 0, &arena, &ours[i]);
        if (r < 0) {
            refused.item = i;
            name_item(q->refusal.text, i);
        }
    }
    if (r == 0)
        r = txn_submit(q, txn, told, options, callback, ctx);
    arena_deinit(&arena);
    if (r < 0 && told && sized_valid(told))
        sized_write(told, &refused, sizeof(refused));
    return r;
}

int quoit_txn_reserved_async(struct quoit *q, const struct quoit_item *items, size_t n_items,
                             uint64_t reservation, uint32_t lease_ms, struct quoit_txn *told,
                             const struct quoit_options *options, quoit_callback callback,
                             void *ctx)
{
    struct wire_txn_request txn = {
        .n_items = n_items, .reservation = reservation, .reserve_ms = lease_ms};

    return submit_items(q, items, txn, told, options, callback, ctx);
}

int txn_storing_results_async(struct quoit *q, const struct quoit_item *items, size_t n_items,
                              uint64_t reservation, struct quoit_txn *told,
                              const struct quoit_options *options, quoit_callback callback,
                              void *ctx)
{
    struct wire_txn_request txn = {
        .n_items = n_items, .reservation = reservation, .stores_results = true};

    return submit_items(q, items, txn, told, options, callback, ctx);
}

int quoit_txn_async(struct quoit *q, const struct quoit_item *items, size_t n_items,
                    struct quoit_txn *told, const struct quoit_options *options,
                    quoit_callback callback, void *ctx)
{
    return quoit_txn_reserved_async(q, items, n_items, 0, 0, told, options, callback, ctx);
}

int quoit_txn_outcome_async(struct quoit *q, const char *ticket,
                            const struct quoit_options *options, quoit_callback callback, void *ctx)
{
    struct session_request req = {0};
    struct txn_id asked;
    int r = txn_begin(q, NULL, options);

    if (r < 0)
        return r;
    if (!txn_id_read(ticket, &asked))
        return refuse(q, -ERR_BAD_REQUEST,
                      "this is not a transaction id, or it has a typo: copy all 64 characters");
    req.sender = asked.sender;
    req.wire.u.txn.id = asked.id;
    req.wire.u.txn.home = asked.home;
    req.wire.attempt.doubt_first = asked.doubt_first;
    req.wire.attempt.doubt_last = asked.doubt_last;
    return submit(q, &req, options, callback, ctx);
}

int txn_wait(struct quoit *q, int queued, struct quoit_result *ret)
{
    int r = handle_wait_for(q, queued, ret);

    if (queued < 0 && ret && !q->in_turn) {
        ret->text = q->refusal.text;
        ret->limit = q->refusal.limit;
        ret->actual = q->refusal.actual;
    }
    return r;
}

int quoit_txn(struct quoit *q, const struct quoit_item *items, size_t n_items,
              struct quoit_txn *told, const struct quoit_options *options, struct quoit_result *ret)
{
    return txn_wait(q, quoit_txn_async(q, items, n_items, told, options, handle_on_waited, NULL),
                    ret);
}

int quoit_txn_reserved(struct quoit *q, const struct quoit_item *items, size_t n_items,
                       uint64_t reservation, uint32_t lease_ms, struct quoit_txn *told,
                       const struct quoit_options *options, struct quoit_result *ret)
{
    int queued = quoit_txn_reserved_async(q, items, n_items, reservation, lease_ms, told, options,
                                          handle_on_waited, NULL);

    return txn_wait(q, queued, ret);
}

int quoit_txn_outcome(struct quoit *q, const char *ticket, const struct quoit_options *options,
                      struct quoit_result *ret)
{
    return txn_wait(q, quoit_txn_outcome_async(q, ticket, options, handle_on_waited, NULL), ret);
}

/* ---- its answer ---------------------------------------------------------------------------- */

/* Copies the values, so that they outlive the frame and are aligned. False: out of memory. */
static bool keep_results(struct quoit *q, const struct wire_response *res, struct quoit_txn *ret)
{
    const struct wire_txn_result *answer = &res->u.txn;
    struct arena *arena = handle_arena_for(q, res);
    struct quoit_item_result *list = arena_alloc(arena, answer->n_results * sizeof(*list));

    if (!list)
        return false;
    for (size_t i = 0; i < answer->n_results; i++) {
        const struct wire_update_result *from = &answer->results[i];
        const char *value = from->value.len > 0 ? c_string_keep(arena, from->value) : NULL;

        if (!value && from->value.len > 0)
            return false;
        list[i] = (struct quoit_item_result){
            .value = value,
            .value_len = from->value.len,
            .version = {.hlc = from->version.hlc, .actor = from->version.actor},
            .expires_ms = from->expires_ms,
            .ttl_ms = from->ttl_ms,
            .existed = from->existed  ? QUOIT_EXISTED_YES
                       : from->hidden ? QUOIT_EXISTED_NOT_KNOWN
                                      : QUOIT_EXISTED_NO};
        if (!from->existed && answer->outcome == TXN_DONE && q->session.is_blind[i])
            list[i].existed = QUOIT_EXISTED_NOT_KNOWN;
    }
    ret->results = list;
    ret->n_results = answer->n_results;
    return true;
}

static int tell_answer(struct quoit *q, const struct session_done *done, struct quoit_txn *ret)
{
    const struct wire_txn_result *answer = &done->response->u.txn;
    bool is_refused = answer->outcome == TXN_REFUSED;

    if (wire_txn_reserves(&done->asked->u.txn)) /* an older node has taken it for a read */
        return answer->outcome == TXN_RESERVED ? 0 : -ERR_UNSUPPORTED;
    if (answer->outcome == TXN_NOT_DONE)
        return QUOIT_NOT_DONE;
    if (answer->outcome == TXN_DONE_BEFORE)
        return done->asked->u.txn.n_items > 0 ? QUOIT_DONE_BEFORE : 0;
    /* A failure would say that nothing was written. */
    if (done->told && !keep_results(q, done->response, ret))
        return done->is_write && !is_refused ? QUOIT_DONE_BEFORE : -ERR_NO_MEMORY;
    if (is_refused)
        ret->item = answer->refused;
    return is_refused ? QUOIT_CONFLICT : 0;
}

/* It covers the attempts in doubt, and the last one, which may have been answered. */
static void write_ticket(const struct session_done *done, char ret[QUOIT_TICKET_BYTES])
{
    struct wire_attempt a = done->asked->attempt;

    retry_rule_unanswered(&a);
    txn_id_write(&(struct txn_id){.id = done->asked->u.txn.id,
                                  .home = done->asked->u.txn.home,
                                  .sender = done->sender,
                                  .doubt_first = a.doubt_first,
                                  .doubt_last = a.doubt_last},
                 ret);
}

void txn_tell(struct quoit *q, const struct session_done *done, struct quoit_result *out)
{
    struct quoit_txn told = nothing_told;

    if (done->response)
        out->code = tell_answer(q, done, &told);
    if (out->code < 0)
        out->text = c_string_copy(q->text, sizeof(q->text),
                                  done->text.len ? done->text : slice_str(err_text(out->code)));
    if (done->item > 0 && done->item <= done->asked->u.txn.n_items) {
        told.item = done->item - 1;
        name_item(q->text, told.item);
    }
    if (done->is_write && done->attempts > 0)
        write_ticket(done, told.ticket);
    if (out->code == -ERR_UNKNOWN_OUTCOME && done->is_write && !done->told)
        c_string_append(q->text, sizeof(q->text), "; transaction id %s", told.ticket);
    if (done->told)
        sized_write(done->told, &told, sizeof(told));
}
