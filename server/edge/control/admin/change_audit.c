/* change_audit: see change_audit.h. An entry describes the request much like the command that sends
 * it, such as "user grant ann writer", and is truncated if it is too long. It never contains a
 * password hash or the secret of a join token. */
#include "server/edge/control/admin/change_audit.h"

#include "proto/base/c_string.h"
#include "proto/query/index_fields.h"
#include "proto/time_period.h"
#include "proto/tls/crypto.h"
#include "proto/wire/steward_policy.h"
#include "server/core/access/access_change.h"
#include "server/core/access/permissions.h"
#include "server/core/ring/backup_times.h"
#include "server/core/ring/bucket_cutover.h"
#include "server/core/schema/key_bounds.h"
#include "server/core/value/format_units.h"
#include "server/edge/control/cluster/cluster.h"
#include "server/edge/security/audit.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

struct words {
    char text[LIMIT_ERROR_TEXT_BYTES];
};

__attribute__((format(printf, 2, 3))) static void say(struct words *w, const char *fmt, ...)
{
    size_t len = strlen(w->text);
    va_list args;

    va_start(args, fmt);
    vsnprintf(w->text + len, sizeof(w->text) - len, fmt, args);
    va_end(args);
}

/* Bytes from a client, as one word. */
static void say_word(struct words *w, const char *before, struct slice bytes)
{
    say(w, "%s", before);
    for (size_t i = 0; i < bytes.len; i++) {
        if (bytes.data[i] > ' ' && bytes.data[i] <= '~' && bytes.data[i] != '%')
            say(w, "%c", bytes.data[i]);
        else
            say(w, "%%%02X", bytes.data[i]);
    }
}

/* ---- the cluster --------------------------------------------------------------------------- */

static void say_plan(struct words *w, const struct cluster *c, const struct wire_plan_request *plan)
{
    static const char *const verbs[] = {[CHANGE_ADD] = " add ",
                                        [CHANGE_DRAIN] = " drain ",
                                        [CHANGE_REMOVE] = " remove ",
                                        [CHANGE_WEIGHT] = " weight ",
                                        [CHANGE_REPLACE] = " replace ",
                                        [CHANGE_TAG] = " tag ",
                                        [CHANGE_UNTAG] = " untag ",
                                        [CHANGE_PIN] = " partitions pin ",
                                        [CHANGE_OPEN] = " partitions open ",
                                        [CHANGE_DROP] = " partitions drop ",
                                        [CHANGE_SPLIT] = " partitions split ",
                                        [CHANGE_MERGE] = " partitions merge ",
                                        [CHANGE_BALANCE] = " balance ",
                                        [CHANGE_AUTO_BALANCE] = " balance ",
                                        [CHANGE_FORGET_BALANCE] = " balance ",
                                        [CHANGE_LEAD] = " balance "};

    say(w, "commit");
    for (size_t i = 0; i < plan->n_changes; i++) {
        const struct wire_change *change = &plan->changes[i];

        if (change->kind >= CHANGE_TAG) {
            say(w, "%s%s", verbs[change->kind],
                key_bounds_show_change(c->decided ? ring_wire(c->decided) : NULL, change).s);
            continue;
        }
        say_word(w, verbs[change->kind], change->node);
        if (change->kind == CHANGE_REPLACE)
            say_word(w, " ", change->by);
        say(w, "%s", change->is_spare ? " as a spare" : "");
        say(w, "%s", change->accepts_loss ? " --accept-loss" : "");
        if (change->weight)
            say(w, " %u", change->weight);
    }
}

static void say_job(struct words *w, const struct wire_request *req)
{
    static const char *const verbs[] = {
        [JOB_PAUSE] = "pause", [JOB_RESUME] = "resume", [JOB_CANCEL] = "cancel",
        [JOB_LIMIT] = "limit", [JOB_LEAST] = "least",   [JOB_SLOTS] = "slots"};

    say(w, "job %s", verbs[req->u.job.order]);
    if (req->u.job.order >= JOB_LIMIT)
        say(w, " %u", req->u.job.value);
    if (req->u.job.number)
        say(w, " of job %u", req->u.job.number);
}

static void say_flag(struct words *w, const char *name, bool is_set, bool is_off)
{
    if (is_off || is_set)
        say(w, " %s %s", name, is_off ? "off" : "on");
}

static void say_number(struct words *w, const char *name, bool is_set, uint64_t n, const char *unit)
{
    if (n || is_set)
        say(w, " %s %" PRIu64 "%s", name, n, unit);
}

static void say_tag(struct words *w, const char *label, bool is_set, struct slice tag)
{
    if (tag.len || is_set)
        say_word(w, label, tag.len ? tag : slice_str("any"));
}

#define SAY_OFF(name, is_set, value) say_flag(w, name, is_set, value)
#define SAY_NUMBER(name, is_set, value) say_number(w, name, is_set, value, "")
#define SAY_MS(name, is_set, value) say_number(w, name, is_set, value, "ms")
#define SAY_TAG(name, is_set, value) say_tag(w, " " name " ", is_set, value)

/* The fields that are not 0, and those that `sets` names. */
static void say_policy(struct words *w, const struct wire_policy *p, uint32_t sets)
{
#define X(bit, kind, scope, member, field, option, name, json)                                     \
    SAY_##kind(name, (sets & POLICY_##bit) != 0, p->member);
    POLICY_TABLE(X)
#undef X
}

static void say_layout(struct words *w, const struct wire_layout *layout, enum period every)
{
    if (every)
        say(w, " by time every %s", period_word(every));
    else
        say(w, " by %s",
            layout->scheme <= SCHEME_HASH ? order_scheme_name((enum scheme)layout->scheme) : "?");
    if (layout->tag.len)
        say_word(w, " on ", layout->tag);
    if (layout->lead.len)
        say_word(w, " lead ", layout->lead);
    if (layout->replicas)
        say(w, " replicas %u", layout->replicas);
    if (layout->parts)
        say(w, " parts %u", layout->parts);
    for (size_t i = 0; i < layout->n_listed; i++)
        say_word(w,
                 i                     ? ","
                 : layout->only_listed ? " only listed "
                                       : " listed ",
                 layout->listed[i]);
    for (size_t i = 0; i < layout->n_at; i++)
        say_word(w, i ? "," : " at ", layout->at[i]);
}

static void say_bucket(struct words *w, const struct wire_bucket_request *req)
{
    static const char *const verbs[] = {
        [BUCKET_CREATE] = "bucket create ",     [BUCKET_SET] = "bucket set ",
        [BUCKET_DROP] = "bucket drop ",         [BUCKET_CREATE_OWN] = "bucket create ",
        [BUCKET_SET_POLICY] = "bucket set ",    [BUCKET_SET_FEED] = "bucket set ",
        [BUCKET_NOTE_BACKUP] = "backup of ids", [BUCKET_FORGET_BACKUP] = "backup unmonitor ids",
        [BUCKET_PAUSE] = "bucket pause ",       [BUCKET_SWITCH] = "bucket switch ",
        [BUCKET_RESUME] = "bucket resume ",     [BUCKET_SET_REDIS] = "bucket set ",
        [BUCKET_SET_RESTORING] = "bucket set "};
    bool creates = req->order == BUCKET_CREATE || req->order == BUCKET_CREATE_OWN;

    if (req->order == BUCKET_NOTE_RESTORE_POINT) /* it comes each minute */
        return;
    if (backup_times_is_order(req)) {
        say(w, "%s", verbs[req->order]);
        for (size_t i = 0; i < req->n_ids; i++)
            say(w, " %u", req->ids[i]);
        return;
    }
    say_word(w, verbs[req->order], req->bucket.name);
    say(w, "%s", req->is_now ? " --now" : "");
    if (creates && req->bucket.kind == BUCKET_STRONG)
        say(w, " strong");
    if (req->order == BUCKET_SET || (creates && req->bucket.ttl_ms))
        say(w, " ttl %" PRIu64 "ms", req->bucket.ttl_ms);
    if (req->order == BUCKET_SET_REDIS)
        say(w, " redis-database %s", req->bucket.is_redis ? "on" : "off");
    if (req->order == BUCKET_SET_RESTORING)
        say(w, req->bucket.is_restoring ? " restoring" : " restored");
    if (req->order == BUCKET_SET_FEED && req->bucket.feed_ms)
        say(w, " feed %" PRIu64 "ms", req->bucket.feed_ms);
    else if (req->order == BUCKET_SET_FEED)
        say(w, " feed off");
    if (req->order >= BUCKET_PAUSE && req->order < BUCKET_SET_REDIS) /* these go by id alone */
        say(w, " id %u", req->bucket.id);
    if (req->order == BUCKET_PAUSE || req->order == BUCKET_SWITCH)
        say(w, " to id %u", req->copy);
    if (req->layout)
        say_layout(w, req->layout, policy_of(&req->bucket)->every);
    say_policy(w, policy_of(&req->bucket), req->sets);
}

static void say_bulk_write(struct words *w, const struct cluster *c,
                           const struct wire_bucket_request *req)
{
    static const char *const verbs[] = {[BULK_DELETE_RANGE] = "range delete",
                                        [BULK_DELETE] = "DELETE",
                                        [BULK_UPDATE] = "UPDATE",
                                        [BULK_FLUSHDB] = "FLUSHDB"};
    const struct bucket *b = c->decided ? cutover_bucket(ring_wire(c->decided), req->ids[0]) : NULL;

    say(w, "%s", verbs[req->bulk]);
    if (req->n_records > 0)
        say(w, " of %" PRIu64 " records", req->n_records);
    if (b)
        say_word(w, " in ", b->name);
    else
        say(w, " in bucket %u", req->ids[0]);
}

static void say_fence(struct words *w, const struct cluster *c,
                      const struct wire_fence_request *req)
{
    static const char *const verbs[] = {"fence", "unfence", "archive", "mark", "forget"};
    struct wire_change change = {.keys = req->keys};

    say(w, "partitions %s %s", verbs[req->order],
        key_bounds_show_change(c->decided ? ring_wire(c->decided) : NULL, &change).s);
}

/* A mirror's reports of its lag are not audited. */
static void say_standby(struct words *w, const struct cluster *c,
                        const struct wire_standby_request *req)
{
    static const char *const verbs[] = {"end", "follow", "drain", "diverge", "promote"};

    for (size_t i = 0; req->order == STANDBY_SET && i < req->n_targets; i++) {
        struct wire_change change = {.keys = {req->targets[i].bucket, req->targets[i].prefix}};

        if (i == 0)
            say(w, "standby %s", verbs[req->state]);
        say(w, "%s %s", i ? "," : "",
            key_bounds_show_change(c->decided ? ring_wire(c->decided) : NULL, &change).s);
    }
}

static void say_index(struct words *w, const struct cluster *c,
                      const struct wire_index_request *req)
{
    static const char *const verbs[] = {[INDEX_CREATE] = "index create ",
                                        [INDEX_DROP] = "index drop ",
                                        [INDEX_REBUILD] = "index rebuild "};
    const struct bucket *b = c->decided ? cutover_bucket(ring_wire(c->decided), req->bucket) : NULL;
    char path[PATH_TEXT_BYTES];
    struct index_fields fields;

    say_word(w, verbs[req->order], req->name);
    if (b)
        say_word(w, " of ", b->name);
    else
        say(w, " of bucket %u", req->bucket);
    if (req->order != INDEX_CREATE)
        return;
    say(w, "%s", req->is_global ? " global" : "");
    if (req->on.len)
        say_word(w, " on ", req->on);
    if (!index_fields_read(req->path, &fields))
        return;
    say(w, " path %s", index_fields_scope_name(&fields));
    for (size_t i = 0; i < fields.n_paths; i++)
        say_word(w, i > 0 || fields.scope != INDEX_SCOPE_NONE ? "," : "",
                 slice_str(path_print(fields.paths[i], true, path)));
    if (fields.order.len > 0)
        say_word(w, " order by ", slice_str(path_print(fields.order, true, path)));
}

static void say_limit(struct words *w, const struct cluster *c,
                      const struct wire_limits_request *req)
{
    const struct wire_limit *l = &req->limit;
    const struct bucket *b = c->decided ? cutover_bucket(ring_wire(c->decided), l->bucket) : NULL;

    if (b)
        say_word(w, "limit set ", b->name);
    else if (l->bucket)
        say(w, "limit set bucket %u", l->bucket);
    else
        say_word(w, "limit set user ", l->user);
    if (l->first_part.len > 0)
        say_word(w, " first part ", l->first_part);
    if (req->sets & SETS_QUOTA)
        say(w, " quota %" PRIu64, l->quota_bytes);
    if (req->sets & SETS_RATE)
        say(w, " rate %" PRIu64, l->rate);
    if (req->sets & SETS_BYTE_RATE)
        say(w, " byte-rate %" PRIu64, l->byte_rate);
}

static void say_trash(struct words *w, const struct cluster *c,
                      const struct wire_trash_request *req)
{
    struct key_bounds_text keys = key_bounds_show_change(c->decided ? ring_wire(c->decided) : NULL,
                                                         &(struct wire_change){.keys = req->keys});

    if (req->order == TRASH_SET_GRACE)
        say(w, "trash grace %s", req->grace_ms ? format_units_time(req->grace_ms).s : "off");
    else if (req->order == TRASH_ERASE)
        say(w, "trash empty %s --id %" PRIu64, keys.s, req->drop);
    else if (req->order == TRASH_UNDROP_KEYS)
        say(w, "partitions undrop %s", keys.s);
    else
        say(w, "bucket undrop %s id %u", key_bounds_show(req->name).s, req->keys.bucket);
}

static void say_heal(struct words *w, const struct wire_heal_request *req)
{
    say(w, "%s", req->order == HEAL_SET_DELAY ? "heal" : "maintenance");
    for (size_t i = 0; i < req->n_nodes; i++)
        say_word(w, " ", req->nodes[i]);
    if (req->zone.len > 0)
        say_word(w, " zone ", req->zone);
    say(w, "%s", req->all ? " all" : "");
    if (req->ms)
        say(w, " %s %s", req->order == HEAL_SET_DELAY ? "after" : "for",
            format_units_time(req->ms).s);
    else
        say(w, " off");
}

/* ---- the access value ---------------------------------------------------------------------- */

static void say_user(struct words *w, enum wire_access_order order, const struct wire_user *user)
{
    say_word(w, " ", user->name);
    for (size_t i = 0; i < user->n_roles; i++)
        say_word(w, " ", user->roles[i]);
    if (order == ACCESS_USER_ADD && user->password.cost)
        say(w, " (with a password)");
    if (order == ACCESS_USER_PASSWORD && !user->password.cost)
        say(w, " (none)");
    if (order == ACCESS_USER_LIMIT || user->connections)
        say(w, " %u", user->connections);
}

static void say_role(struct words *w, const struct wire_role *role)
{
    static const char *const rights[] = {"read", "write", "admin", "monitor"};

    say_word(w, " ", role->name);
    for (size_t i = 0; i < role->n_grants; i++) {
        const struct wire_grant *g = &role->grants[i];

        for (uint32_t bit = 0; bit < sizeof(rights) / sizeof(rights[0]); bit++)
            if (g->rights & 1u << bit)
                say(w, "%s%s", g->rights & ((1u << bit) - 1) ? "," : " ", rights[bit]);
        if (g->bucket)
            say(w, " bucket %u", g->bucket);
        if (g->prefix.len > 0)
            say_word(w, " prefix ", g->prefix);
    }
}

static void say_access(struct words *w, const struct wire_access_request *req)
{
    static const char *const verbs[ACCESS_ORDER_LAST + 1] = {
        [ACCESS_USER_ADD] = "user add",           [ACCESS_USER_DROP] = "user drop",
        [ACCESS_USER_PASSWORD] = "user password", [ACCESS_USER_GRANT] = "user grant",
        [ACCESS_USER_REVOKE] = "user revoke",     [ACCESS_USER_LIMIT] = "user limit",
        [ACCESS_ROLE_ADD] = "role add",           [ACCESS_ROLE_DROP] = "role drop",
        [ACCESS_ROLE_GRANT] = "role grant",       [ACCESS_ROLE_REVOKE] = "role revoke",
        [ACCESS_KEY_REVOKE] = "key revoke ",      [ACCESS_TOKEN_ADD] = "token add",
        [ACCESS_TOKEN_DROP] = "token drop"};

    say(w, "%s", verbs[req->order]);
    if (req->order <= ACCESS_USER_LIMIT) {
        say_user(w, req->order, &req->user);
    } else if (req->order <= ACCESS_ROLE_REVOKE) {
        say_role(w, &req->role);
    } else if (req->order == ACCESS_KEY_REVOKE) {
        for (size_t i = 0; i < FINGERPRINT_BYTES; i++)
            say(w, "%02x", req->revoked.key.b[i]);
        say(w, " (%.*s)", (int)req->revoked.name.len,
            req->revoked.name.len ? (const char *)req->revoked.name.data : "");
    } else {
        say_word(w, " ", req->token.name);
    }
}

/* Names the node that the token is for, if the token is known. */
static void say_join(struct words *w, const struct cluster *c, const struct wire_join_request *req,
                     struct arena *arena)
{
    const struct wire_join_token *token = NULL;
    uint8_t lock[ACCESS_SECRET_BYTES];
    struct wire_access access;

    if (c->decided && wire_access_unpack(ring_wire(c->decided)->access, arena, &access) == 0 &&
        crypto_sha256(slice_of(req->proof, ACCESS_SECRET_BYTES), lock) == 0)
        token = access_find_token(&access, lock);
    say(w, "join");
    if (token)
        say_word(w, " ", token->name);
}

/* ---- entries ------------------------------------------------------------------------------- */

/* An operation without words of its own is named by its label. */
static void say_change(struct words *w, const struct cluster *c, const struct wire_request *req,
                       struct arena *arena)
{
    if (req->op == OP_PLAN)
        say_plan(w, c, &req->u.plan);
    else if (req->op == OP_JOB)
        say_job(w, req);
    else if (req->op == OP_UPGRADE)
        say(w, "upgrade %u", req->u.upgrade_level);
    else if (req->op == OP_BUCKET && req->u.bucket->order == BUCKET_NOTE_BULK_WRITE)
        say_bulk_write(w, c, req->u.bucket);
    else if (req->op == OP_BUCKET)
        say_bucket(w, req->u.bucket);
    else if (req->op == OP_INDEX)
        say_index(w, c, req->u.index);
    else if (req->op == OP_FENCE)
        say_fence(w, c, req->u.fence);
    else if (req->op == OP_STANDBY)
        say_standby(w, c, req->u.standby);
    else if (req->op == OP_TRASH)
        say_trash(w, c, req->u.trash);
    else if (req->op == OP_LIMITS)
        say_limit(w, c, req->u.limits);
    else if (req->op == OP_HEAL)
        say_heal(w, req->u.heal);
    else if (req->op == OP_ACCESS)
        say_access(w, req->u.access);
    else if (req->op == OP_JOIN)
        say_join(w, c, &req->u.join, arena);
    else
        say(w, "%s", op_table[req->op].label);
}

/* Says nothing if the request only looks, at anything but the hashes of passwords. */
static void say_request(struct words *w, const struct cluster *c, struct slice body)
{
    struct wire_request req;
    struct arena arena;

    arena_init(&arena, WIRE_ARENA_BUDGET_ANY(body.len));
    if (wire_request_unpack(body, &arena, &req) < 0)
        say(w, "a request that could not be read");
    else if (permissions_asks_for_hashes(&req))
        say(w, "user list with hashes");
    else if (op_changes_cluster(&req))
        say_change(w, c, &req, &arena);
    arena_deinit(&arena);
}

void change_audit_words(const struct cluster *c, const struct letter *letter, char *ret,
                        size_t size)
{
    struct words w = {0};

    say_request(&w, c, blob_slice(letter->u.question.request));
    c_string_copy(ret, size, slice_str(w.text));
}

void change_audit(const struct cluster *c, const struct letter *letter,
                  const struct wire_response *res)
{
    const struct wire_error *error = &res->error;
    struct words what = {0}, why = {0};

    if (!c->node->audit || !letter->u.question.request)
        return;
    say_request(&what, c, blob_slice(letter->u.question.request));
    if (!what.text[0])
        return;
    if (error->code)
        say(&why, "%.*s", (int)error->text.len, (const char *)error->text.data);
    audit_write(c->node->audit,
                &(struct audit_entry){.kind = AUDIT_CHANGE,
                                      .who = slice_str(letter->u.question.asker.user),
                                      .from = letter->u.question.asker.from,
                                      .what = what.text,
                                      .outcome = error->code ? err_name(error->code) : "ok",
                                      .why = error->code ? why.text : NULL});
}

void change_audit_unanswered(const struct cluster *c, const struct letter *letter)
{
    struct wire_response res = {
        .error = {.code = ERR_UNKNOWN_OUTCOME, .text = slice_str("the node has stopped")}};

    change_audit(c, letter, &res);
}
