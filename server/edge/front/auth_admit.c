/* auth_admit: authorizes a request, and redacts its response. See auth.h.
 *
 * A user with permissions on some prefixes of a bucket may scan it. The core then omits the other
 * keys before it counts or ends a page, and a cursor that names one of them is encrypted. For the
 * same reason a scan may not start at such a key: where it continues would reveal whether the key
 * exists.
 */
#include "server/edge/front/auth_impl.h"

#include "proto/level.h"
#include "proto/scan_cursor.h"
#include "proto/tls/crypto.h"
#include "proto/unfiltered.h"
#include "server/core/ring/backup_times.h"
#include "server/core/ring/bucket_cutover.h"
#include "server/core/ring/buckets.h"
#include "server/core/ring/indexes.h"
#include "server/core/ring/policies.h"
#include "server/edge/front/cursor_encrypt.h"
#include <stdio.h>

/* ---- refusals ------------------------------------------------------------------------------ */

#define PLACE_BYTES (LIMIT_NAME_BYTES + 48)

/* Words what the need is about, to follow the name of a right. */
static void tell_place(const struct need *need, const struct ring *ring, char out[PLACE_BYTES])
{
    const char *keys = need->scope == NEED_KEY         ? "this key in "
                       : need->scope == NEED_SOME_KEYS ? "any such key in "
                                                       : "";
    int at = ring && need->bucket ? buckets_find(ring_wire(ring), need->bucket) : -1;

    if (at >= 0) {
        struct slice name = wire_ring_bucket(ring_wire(ring), (size_t)at).name;

        snprintf(out, PLACE_BYTES, "%sbucket %.*s", keys, (int)name.len, (const char *)name.data);
    } else if (need->bucket) {
        snprintf(out, PLACE_BYTES, "%sthe bucket with id %u", keys, need->bucket);
    } else {
        snprintf(out, PLACE_BYTES, "the cluster");
    }
}

static int refuse_right(struct auth *d, const struct need *need, uint32_t right,
                        const struct ring *ring)
{
    char place[PLACE_BYTES];

    tell_place(need, ring, place);
    return auth_refuse(d, ERR_DENIED,
                       "%s needs the permission `%s` for %s, and user %s lacks it. `quoit whoami` "
                       "shows its permissions; an administrator can grant more",
                       need->what, permissions_name((enum access_right)right), place, d->name);
}

static int refuse_cut_off(struct auth *d)
{
    return auth_refuse(d, ERR_DENIED,
                       "this node has lost touch with the majority of the voters, so its users and "
                       "permissions may be out of date, and it refuses `admin`. Ask another node");
}

/* A client should not have sent it. Refusing at least keeps it from becoming a habit. */
static int check_password_is_private(struct auth *d, const struct wire_request *req)
{
    bool asks = permissions_asks_for_hashes(req);

    if (d->conn->other || !(asks || permissions_has_password(req)) ||
        address_is_loopback(&d->conn->remote))
        return 0;
    if (asks)
        return auth_refuse(
            d, ERR_TLS,
            "password hashes are sent over plain text only on loopback: use TLS (--tls DIR)");
    if (req->op == OP_LOGIN)
        auth_leave(d, AUTH_NOBODY, AUTH_NO_LOGIN);
    return auth_refuse(d, ERR_TLS,
                       "a password is accepted over plain text only on loopback: use TLS (--tls "
                       "DIR), and change this password, because others may have read it");
}

/* ---- scans --------------------------------------------------------------------------------- */

static bool may_read(const struct auth *d, const struct key *key)
{
    return d->user && access_has(d->user, RIGHT_READ, key->bucket, key->partition);
}

/* A cursor that cannot be decoded names no key; the core refuses it. Nor does a bound. */
static bool names_hidden_key(const struct auth *d, struct slice cursor)
{
    struct cursor own;
    uint64_t token;
    struct key key;

    if (cursor_read(cursor, &own))
        return own.kind == CURSOR_RECORD && !may_read(d, &own.key);
    return cursor.len > 0 && store_cursor_decode(cursor, &token, &key) == 0 && !may_read(d, &key);
}

static int open_cursor(struct auth *d, struct slice *cursor)
{
    const struct access *access = d->way->access;
    int rc = access
                 ? cursor_decrypt(access_wire(access)->cursor_key, *cursor, d->way->cursor, cursor)
                 : -ERR_NOT_READY;

    if (rc == -ERR_BAD_REQUEST)
        return auth_refuse(d, -rc,
                           WIRE_MALFORMED "cursor does not come from a page of this cluster");
    return rc < 0 ? auth_refuse(d, -rc, "%s", err_text(rc)) : 0;
}

static int list_readable(struct auth *d, const struct wire_request *req, const struct need *need,
                         struct order_span keys, struct slice *ret_only)
{
    struct buf *prefixes = &d->way->prefixes;

    prefixes->len = 0;
    if (need->scope == NEED_SOME_KEYS && permissions_readable(d->user, need, prefixes) < 0)
        return auth_refuse(d, ERR_NO_MEMORY, "%s", err_text(ERR_NO_MEMORY));
    if (req->mirror == MIRROR_UNFILTERED &&
        !permissions_cover(buf_slice(prefixes), need->key, keys))
        return auth_refuse(d, ERR_DENIED,
                           "the user %s may not read all keys that are to be copied. `quoit "
                           "whoami` shows its permissions",
                           d->name);
    *ret_only = buf_slice(prefixes);
    return 0;
}

static int narrow_scan(struct auth *d, struct wire_request *req, const struct need *need)
{
    struct wire_scan_request *scan = &req->u.scan;
    struct key after = {.bucket = req->key.bucket, .partition = scan->after_key};
    struct order_span keys = {0};

    if (names_hidden_key(d, scan->cursor) || (after.partition.len > 0 && !may_read(d, &after)))
        return auth_refuse(
            d, ERR_DENIED,
            "the scan would resume after a key that user %s may not read: start it again", d->name);
    /* The number and time of an index's pages would tell which values hidden records have. */
    scan->reads_part = !access_has(d->user, RIGHT_READ, req->key.bucket, (struct slice){0});
    if (scan->is_lookup &&
        !access_has(d->user, RIGHT_READ, req->key.bucket, scan_range_scope(&scan->range)))
        return auth_refuse(d, ERR_DENIED,
                           "an index serves only users who may read the whole %s, and user %s "
                           "may not: ask without USE INDEX",
                           scan_range_scope(&scan->range).len ? "tenant" : "bucket", d->name);
    if (scan->select)
        keys = (struct order_span){scan->select->key_start, scan->select->key_end};
    scan->is_screened =
        need->scope == NEED_SOME_KEYS && !access_has(d->user, RIGHT_READ, 0, (struct slice){0});
    return list_readable(d, req, need, keys, &scan->only);
}

/* The request lies in the connection's arena, so it may be changed. */
static int narrow_changes(struct auth *d, const struct wire_request *req, const struct need *need)
{
    struct wire_changes_request *c = (struct wire_changes_request *)req->u.changes;

    return list_readable(d, req, need, (struct order_span){c->key_start, c->key_end}, &c->only);
}

/* ---- transactions -------------------------------------------------------------------------- */

/* The id names the record of the outcome. With the user's name hashed into it, nobody can ask for
 * another user's transaction, or bar it. */
static int make_id_own(struct auth *d, struct wire_id *id)
{
    uint8_t both[sizeof(id->b) + LIMIT_NAME_BYTES], hash[ACCESS_SECRET_BYTES];
    struct slice name = slice_str(d->name);

    memcpy(both, id->b, sizeof(id->b));
    slice_put(both + sizeof(id->b), name);
    if (crypto_sha256(slice_of(both, sizeof(id->b) + name.len), hash) < 0)
        return auth_refuse(d, ERR_NO_MEMORY, "%s", err_text(ERR_NO_MEMORY));
    memcpy(id->b, hash, sizeof(id->b));
    return 0;
}

static bool may_write(const struct auth *d, const struct key *key)
{
    return access_has(d->user, RIGHT_WRITE, key->bucket, key->partition);
}

/* A reservation makes writers wait, so a key that the user may not write is left out: its item
 * becomes a check without a condition. It keeps its place, because an error names an item by its
 * number. If no key is left, the request is an ordinary read. */
static void leave_out_unwritable(const struct auth *d, struct wire_txn_request *txn)
{
    struct wire_txn_item *items = (struct wire_txn_item *)(uintptr_t)txn->items;
    bool has_writable = false;

    for (size_t i = 0; i < txn->n_items; i++)
        has_writable |= may_write(d, &items[i].key);
    if (!has_writable)
        txn->reservation = 0;
    for (size_t i = 0; has_writable && i < txn->n_items; i++)
        if (!may_write(d, &items[i].key))
            items[i].update = (struct wire_update){.kind = UPDATE_CHECK};
}

/* If an item is refused, *need becomes that item's. */
static int check_txn(struct auth *d, struct wire_txn_request *txn, struct need *need,
                     const struct ring *ring)
{
    bool reserves = wire_txn_reserves(txn);
    int passes = 0, rc;

    if (reserves)
        leave_out_unwritable(d, txn);
    for (uint32_t i = 0; i < txn->n_items; i++) {
        struct need of_item = permissions_of_item(&txn->items[i]);
        uint32_t lacking = permissions_lacking(d->user, &of_item);

        if (lacking && !(reserves && may_write(d, &txn->items[i].key))) {
            *need = of_item;
            d->way->item = i + 1;
            return refuse_right(d, need, lacking, ring);
        }
        if (!(of_item.rights & RIGHT_READ) && !may_read(d, &txn->items[i].key))
            passes = AUTH_BLIND;
    }
    txn->stores_results &= passes != AUTH_BLIND; /* nobody could redact them there */
    rc = make_id_own(d, &txn->id);
    return rc < 0 ? rc : passes;
}

/* ---- requests ------------------------------------------------------------------------------ */

/* With TLS, plain text is taken only while a cluster is switched over. A user that was added then
 * would outlast that time. */
static int check_free(struct auth *d, const struct wire_request *req)
{
    if (req->op == OP_ACCESS && d->way->node->tls)
        return auth_refuse(d, ERR_LOGIN,
                           "this node has TLS, and manages users only over TLS: add --tls with an "
                           "administrator's certificate directory");
    return 0;
}

/* Only a user who could have taken a backup may report one. */
static int check_backup(struct auth *d, const struct wire_bucket_request *order, struct need *need,
                        const struct ring *ring)
{
    const struct wire_ring *w = ring ? ring_wire(ring) : NULL;
    bool has_ids = order->order == BUCKET_NOTE_BACKUP;

    for (size_t i = 0; i < (has_ids ? order->n_ids : w ? w->n_buckets : 0); i++) {
        if (!has_ids && !backup_times_concerns(w, i, order))
            continue;
        *need = (struct need){.scope = NEED_BUCKET,
                              .rights = RIGHT_READ,
                              .bucket = has_ids ? order->ids[i] : w->buckets[i],
                              .what = need->what};
        if (permissions_lacking(d->user, need))
            return refuse_right(d, need, RIGHT_READ, ring);
    }
    return 0;
}

static int check_user(struct auth *d, struct wire_request *req, struct need *need,
                      const struct ring *ring)
{
    int rc = auth_enter(d);
    uint32_t lacking;

    if (rc < 0)
        return rc;
    lacking = permissions_lacking(d->user, need);
    if (lacking &&
        !(d->state == AUTH_PASSWORD && permissions_is_own_password(req, slice_str(d->name))))
        return refuse_right(d, need, lacking, ring);
    if (need->rights & RIGHT_ADMIN && atomic_load(&d->way->node->access.is_cut_off))
        return refuse_cut_off(d);
    if (req->op == OP_SCAN)
        return narrow_scan(d, req, need);
    if (req->op == OP_CHANGES)
        return narrow_changes(d, req, need);
    if (req->op == OP_TXN)
        return check_txn(d, &req->u.txn, need, ring);
    if (req->op == OP_BUCKET && (req->u.bucket->order == BUCKET_NOTE_BACKUP ||
                                 req->u.bucket->order == BUCKET_NOTE_RESTORE_POINT))
        return check_backup(d, req->u.bucket, need, ring);
    return op_writes(req->op) && !may_read(d, &req->key) ? AUTH_BLIND : 0;
}

static int check(struct auth *d, struct wire_request *req, struct need *need,
                 const struct ring *ring)
{
    int rc = check_password_is_private(d, req);

    if (rc < 0)
        return rc;
    if (req->op == OP_JOIN)
        return auth_check_join(d, &req->u.join);
    if (d->state == AUTH_FREE)
        return check_free(d, req);
    if (need->scope != NEED_NOTHING)
        return check_user(d, req, need, ring);
    /* A user with a certificate counts from its hello on, so that it is not taken for a stranger
     * while it is idle. If it gets no seat, its next request is told. */
    if (d->user && req->op != OP_LOGIN)
        auth_enter(d);
    if (!auth_is_in(d))
        req->hlc = 0; /* only a user may move the node's clock */
    return 0;
}

/* The client may know of a user or a right that this node is about to hear of. */
static bool may_pass_soon(const struct auth *d, int rc)
{
    return rc == -ERR_DENIED || (rc == -ERR_LOGIN && d->fault == AUTH_UNKNOWN_USER);
}

/* The id of the copy that has replaced the bucket, or is about to; 0: there is none. */
static uint32_t copy_of(const struct wire_ring *w, uint32_t bucket)
{
    const struct bucket *b = cutover_bucket(w, bucket);
    const struct bucket *successor = bucket_successor(w->definitions, w->n_buckets, bucket);

    return successor ? successor->id : b ? b->pause.copy : 0;
}

/* A switch takes the grants for a bucket to its copy, and this thread may get them before the ring.
 * A user who has the right there is told to go there, or to wait. 0: the request stays denied. */
static int refuse_switched(struct auth *d, const struct wire_request *req, struct need need,
                           const struct ring *ring)
{
    const struct wire_ring *w = ring_wire(ring);
    const struct bucket *successor = bucket_successor(w->definitions, w->n_buckets, need.bucket);
    uint32_t copy = copy_of(w, need.bucket);

    if (!d->user || !op_touches_records(req->op) || req->retired == need.bucket || !copy)
        return 0;
    need.bucket = copy;
    if (permissions_lacking(d->user, &need))
        return 0;
    if (!successor || auth_is_behind(req, ring))
        return auth_refuse(d, ERR_NOT_YET, "%s", err_text(ERR_NOT_YET));
    d->way->successor = successor;
    return auth_refuse(d, ERR_SWITCHED, "%s", err_text(ERR_SWITCHED));
}

/* Hidden buckets are refused here, because the nodes' own requests for them bypass this check. */
static __attribute__((noinline)) int refuse_hidden(struct auth *d, const struct wire_request *req,
                                                   const struct ring *ring)
{
    uint32_t bucket = req->op == OP_CHANGES ? req->u.changes->bucket : req->key.bucket, item = 0;

    while (req->op == OP_TXN && item < req->u.txn.n_items && !ring_hides(ring, bucket))
        bucket = req->u.txn.items[item++].key.bucket;
    if (!ring_hides(ring, bucket))
        return 0;
    d->way->item = item;
    return auth_refuse(d, ERR_UNKNOWN_BUCKET, INDEXES_HIDDEN);
}

static inline int check_shown(struct auth *d, const struct wire_request *req,
                              const struct ring *ring)
{
    return ring && ring_hides_any(ring) ? refuse_hidden(d, req, ring) : 0;
}

/* NULL, or how a request about one bucket would get around the trash, which the cluster's
 * administrator has turned on. Without a ring it may be on. */
static const char *trash_bypass(const struct ring *ring, const struct wire_request *req,
                                const struct bucket *held)
{
    uint64_t grace_ms = ring ? ring_wire(ring)->trash_ms : UINT64_MAX;

    if (!grace_ms)
        return NULL;
    if (req->op == OP_FENCE)
        return req->u.fence->order == FENCE_ARCHIVE && !req->u.fence->keep_ms
                   ? "archiving that bypasses the trash"
                   : NULL;
    if (req->u.bucket->order == BUCKET_DROP && req->u.bucket->is_now)
        return "a drop that bypasses the trash";
    return policies_shortens_grace(held, req->u.bucket, grace_ms)
               ? "an earlier drop of periods, which then leave the trash before its grace period "
                 "ends,"
               : NULL;
}

/* Whether a setting is for the bucket's administrator depends on what the bucket has now. */
static struct need need_in(const struct ring *ring, const struct wire_request *req)
{
    struct need need = permissions_needed(req);
    const struct bucket *held;
    const char *cost;

    if (need.scope != NEED_BUCKET || (req->op != OP_BUCKET && req->op != OP_FENCE))
        return need;
    held = ring ? cutover_bucket(ring_wire(ring), need.bucket) : NULL;
    cost = req->op == OP_BUCKET ? policies_shared_cost(held, req->u.bucket) : NULL;
    if (!cost)
        cost = trash_bypass(ring, req, held);
    return cost ? (struct need){.scope = NEED_CLUSTER, .rights = RIGHT_ADMIN, .what = cost} : need;
}

static int check_rights(struct auth *d, struct wire_request *req, const struct ring *ring)
{
    struct need need;
    int rc, switched;

    auth_refresh(d);
    d->way->item = 0;
    need = need_in(ring, req);
    rc = check(d, req, &need, ring);
    if (rc >= 0 && check_shown(d, req, ring) < 0)
        return -ERR_UNKNOWN_BUCKET;
    if (rc == 0 && req->op == OP_SCAN && cursor_is_sealed(req->u.scan.cursor))
        rc = open_cursor(d, &req->u.scan.cursor);
    if (rc >= 0 || rc == -ERR_NOT_READY || rc == -ERR_BAD_REQUEST)
        return rc;
    switched = rc == -ERR_DENIED && ring ? refuse_switched(d, req, need, ring) : 0;
    if (switched)
        return switched;
    auth_audit_refusal(d, &need, rc);
    return may_pass_soon(d, rc) && auth_is_behind(req, ring) ? -ERR_NOT_YET : rc;
}

/* Not inlined, so that a request without a limit saves no registers for it. */
static __attribute__((noinline)) int check_all(struct auth *d, struct wire_request *req,
                                               const struct ring *ring, bool is_plain)
{
    int rc = is_plain ? check_shown(d, req, ring) : check_rights(d, req, ring);
    int limited = d->way->limiters && rc >= 0 ? auth_limit(d, req) : 0;

    return limited < 0 ? limited : rc;
}

int auth_admit(struct auth *d, struct wire_request *req, const struct ring *ring)
{
    bool is_plain = d->state == AUTH_FREE && op_has_key(req->op);
    const struct limiters *g = d->way->limiters;

    if (is_plain && (!g || !g->marks[req->key.bucket % LIMITERS_MARKS]))
        return check_shown(d, req, ring);
    return check_all(d, req, ring, is_plain);
}

struct wire_error auth_doorway_error(struct doorway *way, int rc)
{
    struct wire_error error = cutover_error(rc == -ERR_SWITCHED ? way->successor : NULL);

    error.code = rc;
    error.text = slice_str(way->why);
    error.item = way->item;
    if (way->limit) {
        error.retry_after_ms = way->retry_after_ms;
        error.limit = way->limit;
        error.actual = way->actual;
    }
    way->limit = way->actual = way->retry_after_ms = 0;
    return error;
}

int auth_admit_user(struct auth *d, const char *what)
{
    const struct need need = {.scope = NEED_USER, .what = what};
    int rc;

    auth_refresh(d);
    rc = d->state == AUTH_FREE ? 0 : auth_enter(d);
    return rc < 0 ? auth_audit_refusal(d, &need, rc) : 0;
}

static int admit_need(struct auth *d, const struct need *need, const struct ring *ring)
{
    int rc = auth_admit_user(d, need->what);
    uint32_t lacking = rc == 0 && d->state != AUTH_FREE ? permissions_lacking(d->user, need) : 0;

    return lacking ? auth_audit_refusal(d, need, refuse_right(d, need, lacking, ring)) : rc;
}

int auth_admit_bucket(struct auth *d, const char *what, uint32_t rights, uint32_t bucket,
                      const struct ring *ring)
{
    struct need need = {.scope = NEED_BUCKET, .rights = rights, .bucket = bucket, .what = what};

    return admit_need(d, &need, ring);
}

bool auth_permits(struct auth *d, uint32_t rights, const struct key *key, const struct ring *ring)
{
    struct need need = {
        .scope = NEED_KEY, .rights = rights, .bucket = key->bucket, .key = key->partition};

    auth_refresh(d);
    if (!d->user)
        return d->state == AUTH_FREE;
    if (!permissions_lacking(d->user, &need))
        return true;
    need.bucket = ring ? copy_of(ring_wire(ring), key->bucket) : 0;
    return need.bucket && !permissions_lacking(d->user, &need);
}

int auth_admit_key(struct auth *d, const char *what, uint32_t rights, const struct key *key,
                   const struct ring *ring)
{
    struct need need = {NEED_KEY, rights, key->bucket, key->partition, what};

    return auth_permits(d, rights, key, ring) ? 0 : admit_need(d, &need, ring);
}

/* ---- answers ------------------------------------------------------------------------------- */

/* In a strong bucket a delete of nothing writes no version, which tells as much as `existed`. */
static void hide_existence(struct wire_response *res)
{
    if (res->type == RESULT_UPDATE)
        res->u.update.existed = false;
    if (res->type == RESULT_WRITE && res->u.write.existed != EXISTED_NOT_KNOWN)
        res->u.write = (struct wire_write_result){.replicas = res->u.write.replicas};
}

/* Only a del tells of a key without the right to read it: a plain put does not look at its key. */
const struct wire_response *auth_redact_txn(struct auth *d, const struct wire_response *res,
                                            const struct wire_txn_request *txn,
                                            const struct ring *ring, struct wire_response *room)
{
    struct wire_update_result *results = d->way->results;

    if (res->error.code || res->u.txn.outcome != TXN_DONE)
        return res;
    auth_refresh(d);
    for (size_t i = 0; i < txn->n_items; i++) {
        results[i] = res->u.txn.results[i];
        if (txn->items[i].update.kind == UPDATE_DELETE && !may_read(d, &txn->items[i].key))
            results[i] = (struct wire_update_result){
                .done = true, .hidden = ring_wire(ring)->level >= LEVEL_HIDDEN_RESULTS};
    }
    *room = *res;
    room->u.txn.results = results;
    return room;
}

static void seal_cursor(struct auth *d, struct wire_response *res)
{
    struct slice *cursor = &res->u.scan.cursor;
    const struct access *access = d->way->access;

    if (!access ||
        cursor_encrypt(access_wire(access)->cursor_key, *cursor, d->way->cursor, cursor) < 0)
        res->error = (struct wire_error){
            .code = ERR_NO_MEMORY, .text = slice_str(err_text(ERR_NO_MEMORY)), .retryable = true};
}

const struct wire_response *auth_redact(struct auth *d, const struct wire_response *res,
                                        bool is_blind, struct wire_response *room)
{
    if (d->state == AUTH_FREE || res->error.code)
        return res;
    if (is_blind) {
        *room = *res;
        hide_existence(room);
        return room;
    }
    if (res->type != RESULT_SCAN)
        return res;
    auth_refresh(d);
    if (!names_hidden_key(d, res->u.scan.cursor))
        return res;
    *room = *res;
    seal_cursor(d, room);
    return room;
}
