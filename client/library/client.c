/* client: the asynchronous functions of quoit.h and quoit_access.h that have no file of their own.
 * Each submits a request to the session.
 *
 * Results are converted from the wire's structs to the public ones without copying: a callback
 * borrows the bytes of the frame.
 */
#include <assert.h>
#include <stdlib.h>

#include "client/library/admin.h"
#include "client/library/compaction.h"
#include "client/library/fences.h"
#include "client/library/handle.h"
#include "client/library/heal_settings.h"
#include "client/library/indexes.h"
#include "client/library/refusal_reason.h"
#include "client/library/spread.h"
#include "client/library/tenant_limits.h"
#include "client/library/trash.h"
#include "client/library/txn.h"
#include "client/library/update_convert.h"
#include "client/library/users.h"
#include "proto/base/c_string.h"
#include "proto/results/activity.h"
#include "proto/results/jobs.h"
#include "proto/results/partitions.h"
#include "proto/results/sized.h"
#include "proto/results/status.h"
#include "proto/tls/crypto.h"

#define AS_FLAGS (QUOIT_AS_HASH | QUOIT_AS_SET)
#define TYPE_FLAGS (AS_FLAGS | QUOIT_ANY_TYPE)

#define CHECK_CODE(name, number, retry, text)                                                      \
    static_assert((int)QUOIT_ERR_##name == (int)ERR_##name, "quoit.h and the table differ");
ERR_TABLE(CHECK_CODE)
/* equal by value, which is the point: NOLINTBEGIN(misc-redundant-expression) */
static_assert(QUOIT_KEY_BYTES_MAX == LIMIT_KEY_BYTES, "limit");
static_assert(QUOIT_VALUE_BYTES_MAX == LIMIT_VALUE_BYTES, "limit");
static_assert(QUOIT_TIMEOUT_MS_MAX == LIMIT_DEADLINE_MAX_MS, "limit");
static_assert(QUOIT_ENDPOINTS_MAX == POOL_ENDPOINTS_MAX, "limit");
static_assert(QUOIT_BUCKET_DEFAULT == BUCKET_DEFAULT, "id");
static_assert(QUOIT_TTL_MS_MAX == LIMIT_TTL_MS && QUOIT_EXPIRES_MS_MAX == LIMIT_EXPIRES_MS,
              "limit");
/* NOLINTEND(misc-redundant-expression) */
static_assert((int)QUOIT_ONE == LEVEL_ONE && (int)QUOIT_QUORUM == LEVEL_QUORUM &&
                  (int)QUOIT_ALL == LEVEL_ALL,
              "levels");
static_assert((int)QUOIT_TYPE_HASH == TYPE_HASH && (int)QUOIT_TYPE_SET == TYPE_SET, "types");
static_assert(QUOIT_OWNERS_MAX >= LIMIT_SLOTS_MAX, "owners");
static_assert((int)QUOIT_UNAVAILABLE == VERDICT_UNAVAILABLE && (int)QUOIT_STOPPED == MEMBER_STOPPED,
              "verdicts and states");

const char *quoit_version_string(void)
{
    return QUOIT_VERSION;
}

/* ---- results ----------------------------------------------------------------------------- */

static struct quoit_version version_out(struct version v)
{
    return (struct quoit_version){.hlc = v.hlc, .actor = v.actor};
}

int handle_reserve_page(struct handle_page *page, size_t n)
{
    struct quoit_record *room;

    if (n <= page->cap)
        return 0;
    room = realloc(page->records,
                   n * (sizeof(*page->records) + sizeof(*page->moments) + sizeof(*page->types)));
    if (!room)
        return -ERR_NO_MEMORY;
    page->records = room;
    page->moments = (void *)(page->records + n);
    page->types = (void *)(page->moments + n);
    page->cap = n;
    return 0;
}

static int fill_records(struct quoit *q, const struct wire_scan_result *scan,
                        struct quoit_result *out)
{
    const struct wire_record *from;
    size_t i;

    if (handle_reserve_page(&q->page, scan->n_records) < 0)
        return -ERR_NO_MEMORY;
    for (i = 0; i < scan->n_records; i++) {
        from = &scan->records[i];
        q->page.records[i] = (struct quoit_record){.key = from->key.partition.data,
                                                   .key_len = from->key.partition.len,
                                                   .sort_key = from->key.sort.data,
                                                   .sort_key_len = from->key.sort.len,
                                                   .value = from->state.value.data,
                                                   .value_len = from->state.value.len,
                                                   .version = version_out(from->state.version)};
        q->page.moments[i] = from->state.expires_ms;
        q->page.types[i] = from->state.type;
    }
    q->expiry.records_expires_ms = q->page.moments;
    q->types.records_types = q->page.types;
    out->records = q->page.records;
    out->n_records = scan->n_records;
    out->cursor = scan->cursor.data;
    out->cursor_len = scan->cursor.len;
    return 0;
}

struct arena *handle_arena_for(struct quoit *q, const struct wire_response *res)
{
    q->filled = res->type;
    arena_reset(&q->results[res->type], HANDLE_RESULT_BYTES);
    return &q->results[res->type];
}

static int fill_success(struct quoit *q, const struct session_done *done, struct quoit_result *out)
{
    const struct wire_response *res = done->response;
    void *told = done->told; /* the program's own struct of the result */

    switch (res->type) {
    case RESULT_GET:
        out->value = res->u.get.value.data;
        out->value_len = res->u.get.value.len;
        out->version = version_out(res->u.get.version);
        out->replicas = res->u.get.replicas;
        q->expiry.expires_ms = res->u.get.expires_ms;
        q->expiry.ttl_ms = res->u.get.ttl_ms;
        q->types.type = (enum quoit_type)res->u.get.type;
        return res->u.get.found ? 0 : QUOIT_NOT_FOUND;
    case RESULT_WRITE:
        out->version = version_out(res->u.write.version);
        out->replicas = res->u.write.replicas;
        q->expiry.expires_ms = res->u.write.expires_ms;
        return 0;
    case RESULT_UPDATE:
        out->value = res->u.update.value.data;
        out->value_len = res->u.update.value.len;
        out->version = version_out(res->u.update.version);
        out->replicas = res->u.update.replicas;
        q->expiry.expires_ms = res->u.update.expires_ms;
        q->expiry.ttl_ms = res->u.update.ttl_ms;
        q->types.type = (enum quoit_type)res->u.update.type;
        return update_outcome(done);
    case RESULT_PING:
        memcpy(out->node_id, res->u.ping.node_id.b, WIRE_ID_BYTES);
        out->name = c_string_copy(q->name, sizeof(q->name), res->u.ping.name);
        out->software = c_string_copy(q->software, sizeof(q->software), res->u.ping.software);
        out->serving = res->u.ping.serving;
        q->has_standby = res->u.ping.has_standby;
        return 0;
    case RESULT_SCAN:
        return fill_records(q, &res->u.scan, out);
    case RESULT_RING:
        out->epoch = res->u.ring->epoch;
        out->n_partitions = res->u.ring->n_partitions;
        return 0;
    case RESULT_STATUS:
        return status_fill(res->u.status, handle_arena_for(q, res), &out->status);
    case RESULT_PLAN:
        return admin_fill_plan(res->u.plan, handle_arena_for(q, res), &out->plan);
    case RESULT_JOB:
        return jobs_fill(res->u.job, handle_arena_for(q, res), &out->jobs);
    case RESULT_UPGRADE:
        return told ? admin_fill_upgrade(res->u.upgrade, handle_arena_for(q, res), told) : 0;
    case RESULT_BUCKET:
        return told ? admin_fill_buckets(&res->u.bucket, handle_arena_for(q, res), told) : 0;
    case RESULT_MAP:
        return told ? partitions_fill_map(res->u.map, handle_arena_for(q, res), told) : 0;
    case RESULT_INDEX:
        return told ? indexes_fill(&res->u.index, handle_arena_for(q, res), told) : 0;
    case RESULT_LIMITS:
        return told ? tenants_fill(&res->u.limits, handle_arena_for(q, res), told) : 0;
    case RESULT_FENCE:
        return told ? fences_fill(&res->u.fence, told) : 0;
    case RESULT_STANDBY:
        return told ? fences_fill_standbys(&res->u.standby, handle_arena_for(q, res), told) : 0;
    case RESULT_HEAL:
        return told ? heal_settings_fill(&res->u.heal, handle_arena_for(q, res), told) : 0;
    case RESULT_TRASH:
        return told ? trash_fill(&res->u.trash, handle_arena_for(q, res), told) : 0;
    case RESULT_COMPACT:
        return told ? compaction_fill(&res->u.compact, handle_arena_for(q, res), told) : 0;
    case RESULT_ACTIVITY:
        return told ? activity_fill(res->u.activity, handle_arena_for(q, res), told) : 0;
    case RESULT_LOGIN:
        return told ? users_fill_whoami(&res->u.login, handle_arena_for(q, res), told) : 0;
    case RESULT_ACCESS: /* a change has no lists, and leaves those of the last LIST alone */
        if (!told)
            return 0;
        return users_fill_access(&res->u.access, done->change ? NULL : handle_arena_for(q, res),
                                 told);
    default: /* no function of the library asks for it */
        return -ERR_INTERNAL;
    }
}

void handle_on_done(void *ctx, const struct session_done *done)
{
    struct quoit *q = ctx;
    struct quoit_result out = {.code = done->code,
                               .text = "",
                               .node = done->address,
                               .limit = done->limit,
                               .actual = done->actual,
                               .attempts = done->attempts,
                               .name = "",
                               .software = ""};

    if (done->take)
        done->take(done);
    if (!done->callback)
        return;
    q->op = done->op;
    q->filled = RESULT_NONE;
    q->expiry = (struct quoit_expiry){0};
    q->types = (struct quoit_types){0};
    q->existed = out.code == 0 ? update_existed(done) : QUOIT_EXISTED_NOT_KNOWN;
    if (done->told == q->sum)
        spread_tell(q, done, &out);
    else if (done->op == OP_TXN)
        txn_tell(q, done, &out);
    else if (out.code == 0)
        out.code = fill_success(q, done, &out);
    if (out.code < 0 && done->response && done->change) /* changed, but no memory for the result */
        out.code = -ERR_UNKNOWN_OUTCOME;
    if (out.code < 0 && !*out.text)
        out.text = done->text.len ? c_string_copy(q->text, sizeof(q->text), done->text)
                                  : err_text(out.code);
    done->callback(q, &out, done->ctx);
}

int quoit_expiry(const struct quoit *q, struct quoit_expiry *ret)
{
    if (!ret || !sized_valid(ret))
        return -ERR_BAD_REQUEST;
    sized_write(ret, q->in_turn ? &q->expiry : &q->kept_expiry, sizeof(q->expiry));
    return 0;
}

int quoit_types(const struct quoit *q, struct quoit_types *ret)
{
    if (!ret || !sized_valid(ret))
        return -ERR_BAD_REQUEST;
    sized_write(ret, q->in_turn ? &q->types : &q->kept_types, sizeof(q->types));
    return 0;
}

enum quoit_existed quoit_existed(const struct quoit *q)
{
    return q->in_turn ? q->existed : q->kept_existed;
}

void handle_forget(struct quoit *q)
{
    q->kept_expiry = (struct quoit_expiry){0};
    q->kept_types = (struct quoit_types){0};
    q->kept_existed = QUOIT_EXISTED_NOT_KNOWN;
}

/* ---- asynchronous ------------------------------------------------------------------------ */

const char *refusal_reason(const struct quoit *q)
{
    return q->wrong;
}

int handle_refuse(struct quoit *q, int code, struct quoit_result *ret)
{
    struct quoit_result out = {
        .code = code, .text = err_text(code), .node = "", .name = "", .software = ""};

    if (code == -ERR_BAD_REQUEST) {
        out.text = q->in_turn ? HANDLE_IN_CALLBACK : q->wrong;
    } else if (code == -ERR_KEY_TOO_LARGE || code == -ERR_VALUE_TOO_LARGE) {
        out.limit = code == -ERR_KEY_TOO_LARGE ? LIMIT_KEY_BYTES : LIMIT_VALUE_BYTES;
        out.actual = q->actual;
    }
    if (!q->in_turn)
        handle_forget(q);
    if (ret)
        *ret = out;
    return code;
}

const char *handle_why_wrong(const struct quoit *q, const struct quoit_options *o)
{
    if (handle_is_forked(q))
        return "a forked process needs a handle of its own";
    if (handle_is_away(q))
        return "the handle renews a lease: use another one until that is released";
    if ((int)o->level < 0 || o->level > QUOIT_ALL)
        return WIRE_MALFORMED "options: no such consistency";
    if (o->timeout_ms > LIMIT_DEADLINE_MAX_MS)
        return WIRE_MALFORMED "options: timeout_ms is above 60000";
    if (o->flags &
        ~(uint32_t)(QUOIT_REPEAT | QUOIT_FAIL_FAST | QUOIT_BULK | QUOIT_LIVE_ONLY | TYPE_FLAGS))
        return o->flags & SPREAD_FLAG ? SPREAD_ONLY_SINGLE
                                      : WIRE_MALFORMED "options: unknown flags";
    return NULL;
}

const char *handle_read_life(const struct quoit_life *theirs, struct wire_life *ret)
{
    struct quoit_life life = {0};

    if (theirs && !sized_valid(theirs))
        return WIRE_MALFORMED "the size of struct quoit_life was not set";
    if (theirs && !sized_read(&life, sizeof(life), theirs))
        return WIRE_MALFORMED "life: a field is set that this version of libquoit does not know";
    if ((life.ttl_ms > 0) + (life.expires_ms > 0) + life.forever > 1)
        return WIRE_MALFORMED "life: more than one of ttl_ms, expires_ms and forever is set";
    if (life.ttl_ms > LIMIT_TTL_MS)
        return WIRE_MALFORMED "life: ttl_ms is more than 100 years";
    if (life.expires_ms > LIMIT_EXPIRES_MS)
        return WIRE_MALFORMED "life: expires_ms is not below 2^48";
    *ret = (struct wire_life){
        .ttl_ms = life.ttl_ms, .expires_ms = life.expires_ms, .forever = life.forever};
    return NULL;
}

/* False if the flags say something of types that the request would not honour. */
static bool read_type(uint32_t flags, struct wire_request *req)
{
    req->any_type = flags & QUOIT_ANY_TYPE;
    req->type = flags & QUOIT_AS_HASH ? TYPE_HASH : flags & QUOIT_AS_SET ? TYPE_SET : TYPE_STRING;
    return (!req->any_type || req->op == OP_GET) && (!req->type || req->op == OP_PUT) &&
           (flags & AS_FLAGS) != AS_FLAGS;
}

int handle_submit(struct quoit *q, struct session_request *req, const struct quoit_options *o,
                  quoit_callback callback, void *ctx)
{
    static const struct quoit_options none;
    const char *why;
    int r;

    if (q->in_turn && callback == handle_on_waited)
        return -ERR_BAD_REQUEST;
    if (!o)
        o = &none;
    why = handle_why_wrong(q, o);
    if (why)
        return o->flags & SPREAD_FLAG ? spread_submit(q, req, o, callback, ctx)
                                      : handle_wrong(q, why);
    if (o->flags & TYPE_FLAGS && !read_type(o->flags, &req->wire))
        return handle_wrong(q, WIRE_MALFORMED "options: QUOIT_ANY_TYPE is for a get, and one of "
                                              "QUOIT_AS_HASH and QUOIT_AS_SET for a put");
    req->wire.level = (enum wire_level)(o->level ? o->level : q->config.level);
    req->timeout_ms = o->timeout_ms ? o->timeout_ms : q->config.timeout_ms;
    req->flags |= o->flags;
    /* the caller waits, and no callback of another request can change its bytes meanwhile; but
     * those of a patch are not the caller's */
    if (callback == handle_on_waited && q->session.n_pending == 0 &&
        !(req->wire.op == OP_UPDATE && req->wire.u.update.kind == UPDATE_PATCH))
        req->flags |= SESSION_LENT;
    req->lane = o->lane;
    req->wire.trace_id = q->trace_id;
    if (q->read_mirror && req->wire.op == OP_GET)
        req->wire.mirror = q->read_mirror;
    req->wire.key.bucket = o->bucket;
    req->wire.key.sort = slice_of(o->sort_key, o->sort_key_len);
    req->callback = callback;
    req->ctx = ctx;
    /* the deadline counts from now, not from the last turn, or from before a slow callback */
    r = session_submit(&q->session, client_uv_clock(), req);
    if (r == -ERR_BAD_REQUEST)
        return handle_wrong(q, SESSION_TWO_RETIRED);
    if (r < 0)
        q->actual = r == -ERR_KEY_TOO_LARGE ? req->wire.key.partition.len + o->sort_key_len
                                            : wire_request_value_bytes(&req->wire);
    return r;
}

int quoit_get_async(struct quoit *q, const void *key, size_t key_len,
                    const struct quoit_options *options, quoit_callback callback, void *ctx)
{
    struct session_request req = {.wire = {.op = OP_GET, .key.partition = slice_of(key, key_len)}};

    return handle_submit(q, &req, options, callback, ctx);
}

int quoit_put_async(struct quoit *q, const void *key, size_t key_len, const void *value,
                    size_t value_len, const struct quoit_options *options, quoit_callback callback,
                    void *ctx)
{
    return quoit_put_timed_async(q, key, key_len, value, value_len, NULL, options, callback, ctx);
}

int quoit_put_timed_async(struct quoit *q, const void *key, size_t key_len, const void *value,
                          size_t value_len, const struct quoit_life *life,
                          const struct quoit_options *options, quoit_callback callback, void *ctx)
{
    struct session_request req = {.wire = {.op = OP_PUT,
                                           .key.partition = slice_of(key, key_len),
                                           .value = slice_of(value, value_len)}};
    const char *why = handle_read_life(life, &req.wire.u.life);

    return why ? handle_wrong(q, why) : handle_submit(q, &req, options, callback, ctx);
}

int quoit_del_async(struct quoit *q, const void *key, size_t key_len,
                    const struct quoit_options *options, quoit_callback callback, void *ctx)
{
    struct session_request req = {
        .wire = {.op = OP_DELETE, .key.partition = slice_of(key, key_len)}};

    return handle_submit(q, &req, options, callback, ctx);
}

int quoit_update_async(struct quoit *q, const void *key, size_t key_len,
                       const struct quoit_update *update, const struct quoit_options *options,
                       quoit_callback callback, void *ctx)
{
    struct session_request req = {.wire.key.partition = slice_of(key, key_len)};
    const char *why = update_read(update, &req.wire);
    struct arena arena;
    int r;

    if (why || !update_reads_fields(&req.wire.u.update))
        return why ? handle_wrong(q, why) : handle_submit(q, &req, options, callback, ctx);
    arena_init(&arena, SIZE_MAX);
    q->wrong = q->refusal.text;
    q->actual = req.wire.value.len;
    r = update_compile(update, &arena, &req.wire.value, &req.wire.u.update, q->refusal.text);
    if (r == 0)
        r = handle_submit(q, &req, options, callback, ctx);
    arena_deinit(&arena);
    return r;
}

int quoit_ping_async(struct quoit *q, const struct quoit_options *options, quoit_callback callback,
                     void *ctx)
{
    struct session_request req = {.wire.op = OP_PING};

    return handle_submit(q, &req, options, callback, ctx);
}

int quoit_scan_async(struct quoit *q, uint32_t partition, const void *cursor, size_t cursor_len,
                     uint32_t page_bytes, const struct quoit_options *options,
                     quoit_callback callback, void *ctx)
{
    struct session_request req = {.wire.op = OP_SCAN};

    if (!q->session.route)
        return -ERR_NOT_READY;
    req.wire.u.scan =
        (struct wire_scan_request){.partition = partition,
                                   .n_partitions = route_ring(q->session.route)->n_partitions,
                                   .cursor = slice_of(cursor, cursor_len),
                                   .page_bytes = page_bytes};
    if (partition >= req.wire.u.scan.n_partitions)
        return handle_wrong(q, WIRE_MALFORMED "the ring has no such partition");
    return handle_submit(q, &req, options, callback, ctx);
}

int quoit_ring_async(struct quoit *q, const struct quoit_options *options, quoit_callback callback,
                     void *ctx)
{
    struct session_request req = {.wire.op = OP_RING};

    return handle_submit(q, &req, options, callback, ctx);
}

int quoit_status_async(struct quoit *q, bool partitions, const struct quoit_options *options,
                       quoit_callback callback, void *ctx)
{
    struct session_request req = {.wire = {.op = OP_STATUS, .u.status.ring = partitions}};

    return handle_submit(q, &req, options, callback, ctx);
}

int handle_submit_admin(struct quoit *q, const struct wire_request *asked, void *told,
                        uint32_t flags, const struct quoit_options *options,
                        quoit_callback callback, void *ctx)
{
    struct session_request req = {.flags = flags, .told = told};
    struct arena arena = {0};
    int r = admin_check(asked, &arena, &req.wire);

    q->wrong = req.wire.wrong;
    if (r == 0)
        r = handle_submit(q, &req, options, callback, ctx);
    arena_deinit(&arena);
    return r;
}

static int submit_plan(struct quoit *q, const struct wire_change *changes, size_t n_changes,
                       uint64_t commit_epoch, const struct quoit_options *options,
                       quoit_callback callback, void *ctx)
{
    char who[LIMIT_JOB_BY_BYTES + 1];
    struct wire_request req = {.op = OP_PLAN};

    req.u.plan = (struct wire_plan_request){.changes = changes,
                                            .n_changes = n_changes,
                                            .commit_epoch = commit_epoch,
                                            .by = admin_who(who)};
    return handle_submit_admin(q, &req, NULL, 0, options, callback, ctx);
}

int quoit_plan_async(struct quoit *q, const struct quoit_change *changes, size_t n_changes,
                     uint64_t commit_epoch, const struct quoit_options *options,
                     quoit_callback callback, void *ctx)
{
    struct wire_change asked[LIMIT_CHANGES_MAX];

    if (n_changes > LIMIT_CHANGES_MAX)
        return handle_wrong(q, WIRE_MALFORMED "more than 256 changes");
    admin_changes(changes, n_changes, asked);
    return submit_plan(q, asked, n_changes, commit_epoch, options, callback, ctx);
}

int quoit_plan_edits_async(struct quoit *q, const struct quoit_edit *edits, size_t n_edits,
                           uint64_t commit_epoch, const struct quoit_options *options,
                           quoit_callback callback, void *ctx)
{
    struct wire_change asked[LIMIT_CHANGES_MAX];
    struct arena arena = {0};
    int r;

    if (n_edits > LIMIT_CHANGES_MAX)
        return handle_wrong(q, WIRE_MALFORMED "more than 256 changes");
    arena_reset(&arena, HANDLE_RESULT_BYTES);
    r = partitions_read_edits(edits, n_edits, &arena, asked, &q->wrong);
    if (r == 0)
        r = submit_plan(q, asked, n_edits, commit_epoch, options, callback, ctx);
    arena_deinit(&arena);
    return r;
}

int quoit_job_async(struct quoit *q, enum quoit_job_order order, uint32_t number, uint32_t value,
                    const struct quoit_options *options, quoit_callback callback, void *ctx)
{
    struct wire_request req = {
        .op = OP_JOB,
        .u.job = {.order = (enum wire_job_order)order, .number = number, .value = value}};

    return handle_submit_admin(q, &req, NULL, 0, options, callback, ctx);
}

int quoit_upgrade_async(struct quoit *q, uint32_t level, struct quoit_upgrade *told,
                        const struct quoit_options *options, quoit_callback callback, void *ctx)
{
    struct wire_request req = {.op = OP_UPGRADE, .u.upgrade_level = level};

    if (told && !sized_valid(told))
        return handle_wrong(q, WIRE_MALFORMED "the size of struct quoit_upgrade was not set");
    return handle_submit_admin(q, &req, told, 0, options, callback, ctx);
}

int quoit_map_async(struct quoit *q, uint32_t bucket, bool details, struct quoit_map *told,
                    const struct quoit_options *options, quoit_callback callback, void *ctx)
{
    struct wire_request req = {.op = OP_MAP,
                               .u.map = {.bucket = bucket_plain_id(bucket), .details = details}};

    if (told && !sized_valid(told))
        return handle_wrong(q, WIRE_MALFORMED "the size of struct quoit_map was not set");
    return handle_submit_admin(q, &req, told, 0, options, callback, ctx);
}

int quoit_activity_async(struct quoit *q, const struct quoit_activity_query *query,
                         struct quoit_activity *told, const struct quoit_options *options,
                         quoit_callback callback, void *ctx)
{
    struct quoit_activity_query ours = {0};
    struct wire_request req = {.op = OP_ACTIVITY};

    if (query && (!sized_valid(query) || !sized_read(&ours, sizeof(ours), query)))
        return handle_wrong(q, WIRE_MALFORMED
                            "the size of struct quoit_activity_query was not set, or a "
                            "field is set that this version of libquoit does not know");
    if (told && !sized_valid(told))
        return handle_wrong(q, WIRE_MALFORMED "the size of struct quoit_activity was not set");
    req.u.activity = (struct wire_activity_request){.parts = ours.parts,
                                                    .ranking = (enum wire_ranking)ours.ranking,
                                                    .limit = ours.limit,
                                                    .bucket = bucket_plain_id(ours.bucket),
                                                    .hour = ours.is_hour,
                                                    .recording = ours.recording,
                                                    .ends_recording = ours.ends_recording};
    return handle_submit_admin(q, &req, told, 0, options, callback, ctx);
}

int quoit_whoami_async(struct quoit *q, struct quoit_whoami *told,
                       const struct quoit_options *options, quoit_callback callback, void *ctx)
{
    struct session_request req = {.wire.op = OP_LOGIN, .told = told};

    if (told && !sized_valid(told))
        return handle_wrong(q, WIRE_MALFORMED "the size of struct quoit_whoami was not set");
    return handle_submit(q, &req, options, callback, ctx);
}

static int submit_access(struct quoit *q, const struct users_order *order,
                         struct quoit_access *told, const struct quoit_options *options,
                         quoit_callback callback, void *ctx)
{
    struct wire_request req = {.op = OP_ACCESS, .u.access = &order->wire};
    struct login *login = &q->session.login;
    bool is_own = order->wire.order == ACCESS_USER_PASSWORD && order->password.len > 0 &&
                  slice_equal(order->wire.user.name, login_user(login));
    uint32_t flags = order->is_secret ? SESSION_SECRET : 0;
    int r;

    if (!is_own)
        return handle_submit_admin(q, &req, told, flags, options, callback, ctx);
    if (!login_begin_change(login, order->password))
        return handle_wrong(
            q, "another change of the handle's own password is under way: wait for it");
    r = handle_submit_admin(q, &req, told, flags | SESSION_OWN_PASSWORD, options, callback, ctx);
    if (r < 0)
        login_end_change(login, LOGIN_NOT_CHANGED);
    return r;
}

int quoit_access_async(struct quoit *q, enum quoit_access_order order,
                       const struct quoit_access_change *change, struct quoit_access *told,
                       const struct quoit_options *options, quoit_callback callback, void *ctx)
{
    struct users_order asked;
    const char *why = users_read_order(order, change, &asked);
    int r;

    if (told && !sized_valid(told))
        why = WIRE_MALFORMED "the size of struct quoit_access was not set";
    if (why)
        return handle_wrong(q, why);
    r = users_hash_password(&asked);
    if (r == 0)
        r = submit_access(q, &asked, told, options, callback, ctx);
    crypto_wipe(&asked, sizeof(asked));
    return r;
}

/* ---- where ------------------------------------------------------------------------------- */

static void place_owner(struct quoit *q, const struct route_owner *from, struct quoit_owner *to)
{
    const struct wire_member *m = &route_ring(q->session.route)->members[from->member];
    struct builder b = {&q->place}; /* without memory a text is "" */

    *to = (struct quoit_owner){.node = builder_text(&b, m->name),
                               .slot = from->slot,
                               .client = builder_text(&b, m->client_address),
                               .peer = builder_text(&b, m->peer_address),
                               .primary = from->primary};
    memcpy(to->id, m->id.b, WIRE_ID_BYTES);
}

/* These two return the number of owners, or -ERR_NOT_READY. */
static int place_in_ring(const struct route *route, const struct key *key, struct quoit_place *ret,
                         struct route_owner owners[LIMIT_SLOTS_MAX])
{
    ret->token = route_token(route, key);
    ret->epoch = route_ring(route)->epoch;
    ret->n_partitions = route_ring(route)->n_partitions;
    ret->partition = route_partition(route, ret->token);
    return (int)route_owners(route, ret->partition, owners);
}

static int place_in_map(const struct session *s, const struct key *key, struct quoit_place *ret,
                        struct route_owner owners[LIMIT_SLOTS_MAX])
{
    const struct map *map = map_cache_find(&s->maps, key->bucket);
    const struct map_interval *interval = map ? map_locate(map, s->route, key, &ret->token) : NULL;

    if (!interval)
        return -ERR_NOT_READY;
    ret->epoch = map->epoch;
    ret->n_partitions = map_n_partitions(map);
    ret->partition = interval->partition;
    return (int)map_owners(map, interval, owners);
}

int quoit_locate(struct quoit *q, const void *key, size_t key_len,
                 const struct quoit_options *options, struct quoit_place *ret)
{
    struct route_owner owners[LIMIT_SLOTS_MAX];
    struct key k = {.partition = slice_of(key, key_len)};
    struct quoit_place out = {0};
    uint32_t i, n, slot;
    int r;

    if (options) {
        k.bucket = bucket_plain_id(bucket_cache_follow(&q->session.bucket_cache, options->bucket));
        k.sort = slice_of(options->sort_key, options->sort_key_len);
    }
    r = key_check(&k);
    if (r < 0)
        return r;
    if (!q->session.route)
        return -ERR_NOT_READY;
    r = bucket_is_own(k.bucket) ? place_in_map(&q->session, &k, &out, owners)
                                : place_in_ring(q->session.route, &k, &out, owners);
    if (r < 0)
        return r;
    n = (uint32_t)r;
    arena_reset(&q->place, 64u << 10);
    for (slot = 0; slot < LIMIT_SLOTS_MAX; slot++) {
        for (i = 0; i < n; i++) {
            if (owners[i].slot == slot)
                place_owner(q, &owners[i], &out.owners[out.n_owners++]);
        }
    }
    *ret = out;
    return 0;
}
