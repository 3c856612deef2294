/* wire_request: what clients ask for.
 *
 * A server cannot choose its clients, so a bad request gets a specific error. Whatever could be
 * parsed stays in *ret, above all the id, so that the error reaches the right caller. An unparsable
 * request has no id, and the connection must be closed. A BAD_REQUEST names the wrong field
 * (ret->wrong).
 *
 *   parse fails                    -> BAD_REQUEST or NO_MEMORY, id 0
 *   no op, and nothing unknown     -> BAD_REQUEST
 *   no op, but an unknown field    -> UNSUPPORTED: an op of a newer client
 *   level, cursor, partition wrong -> BAD_REQUEST
 *   key, then value                -> KEY_EMPTY, KEY_TOO_LARGE, VALUE_TOO_LARGE
 *   an update's kind or condition  -> UNSUPPORTED, if it is unknown
 *   its other fields, the attempt  -> BAD_REQUEST
 *
 * A wrong transaction keeps its items up to the wrong one, and none if the fault lies elsewhere.
 *
 * Whether a bucket exists, whether a partition count is the ring's and how long a deadline may be
 * is judged where the ring and the clock are.
 */
#include "proto/wire/steward_policy.h"
#include "proto/wire/wire_codecs.h"
#include "proto/wire/wire_pb.h"

int wire_general_pack_request(const struct wire_request *req, struct buf *out)
{
    Quoit__Request pb;
    struct pb_writer w;

    pb_writer_init(&w, true);
    pb_write_request(req, &w, &pb);
    return pb_pack_frame(&pb.base, &w, out);
}

int wire_request_pack(const struct wire_request *req, struct buf *out)
{
    int r = wire_direct_pack_request(req, out);

    return r == WIRE_NOT_DIRECT ? wire_general_pack_request(req, out) : r;
}

/* ---- keys ---------------------------------------------------------------------------------- */

void pb_rules_key(struct pb_reader *r, struct wire_request *ret)
{
    pb_fail(r, key_check(&ret->key));
}

void pb_rules_put(struct pb_reader *r, struct wire_request *ret)
{
    pb_rules_key(r, ret);
    pb_fail(r, ret->value.len > LIMIT_VALUE_BYTES ? -ERR_VALUE_TOO_LARGE : 0);
}

void pb_rules_stamped_delete(struct pb_reader *r, struct wire_request *ret)
{
    pb_rules_key(r, ret);
    pb_need(r, ret->u.stamp != 0, WIRE_MALFORMED "stamp is 0");
}

/* ---- scans --------------------------------------------------------------------------------- */

#define WRONG_PARTITION WIRE_MALFORMED "partition is not below n_partitions"
#define WRONG_CURSOR WIRE_MALFORMED "cursor is longer than any that a node returns"

void pb_read_scan_request(const Quoit__ScanRequest *pb, struct pb_reader *r,
                          struct wire_request *ret)
{
    pb_read_scan_request_fields(pb, r, ret);
    pb_need(r, pb->partition < pb->n_partitions, WRONG_PARTITION);
    pb_need(r, pb->cursor.len <= LIMIT_CURSOR_BYTES, WRONG_CURSOR);
    if (ret->key.bucket == 0)
        ret->key.bucket = BUCKET_DEFAULT;
}

void pb_read_bucket_scan_request(const Quoit__BucketScanRequest *pb, struct pb_reader *r,
                                 struct wire_request *ret)
{
    pb_need(r, pb->scan != NULL, WIRE_MALFORMED "scan is missing");
    pb_read_bucket_scan_request_fields(pb, r, ret);
}

void pb_write_range_request(const struct wire_request *from, struct pb_writer *w,
                            Quoit__RangeRequest *ret)
{
    struct key after = {.partition = from->u.scan.after_key, .sort = from->u.scan.after_sort};

    pb_write_range_request_fields(from, w, ret);
    ret->after = after.partition.len ? pb_new(w, sizeof(*ret->after)) : NULL;
    if (ret->after)
        pb_write_key(&after, w, ret->after);
}

/* A range that is too large leaves its longest parts in ret->key, for the text of the error. */
static void check_range(const Quoit__RangeRequest *pb, struct pb_reader *r,
                        struct wire_request *ret)
{
    struct range range = {.key = pb_slice(pb->partition_key),
                          .prefix = pb_slice(pb->key_prefix),
                          .from = pb_slice(pb->sort_from),
                          .to = pb_slice(pb->sort_to),
                          .reverse = pb->reverse};
    bool is_select = ret->u.scan.select != NULL;
    int error = scan_range_check_in(is_select ? pb->bucket : 0, &range);

    if (error == -ERR_KEY_TOO_LARGE) {
        ret->key.partition = range.key.len ? range.key : range.prefix;
        ret->key.sort = range.from.len > range.to.len ? range.from : range.to;
        pb_fail(r, error);
    }
    pb_need(r, error == 0,
            range.key.len ? WIRE_MALFORMED "key_prefix excludes partition_key"
            : is_select   ? WIRE_MALFORMED "reverse needs a range bucket"
                          : WIRE_MALFORMED "reverse needs a partition_key");
    pb_fail(r, (unsigned int)pb->gives > GIVES_COUNT ? -ERR_UNSUPPORTED : 0);
    pb_need(r, !pb->every_replica || pb->gives != QUOIT__RANGE_GIVES__GIVES_VALUES,
            WIRE_MALFORMED "every_replica gives no values");
    if (is_select && bucket_is_own(pb->bucket))
        pb_need(r, pb->partition == 0 && pb->n_partitions == 0,
                WIRE_MALFORMED "a select names no partition of this bucket: use low and high");
    else if (!ret->u.scan.is_lookup)
        pb_need(r, range.key.len > 0 || pb->partition < pb->n_partitions, WRONG_PARTITION);
}

void pb_read_range_request(const Quoit__RangeRequest *pb, struct pb_reader *r,
                           struct wire_request *ret)
{
    struct key after = {0};

    check_range(pb, r, ret);
    pb_read_range_request_fields(pb, r, ret);
    ret->u.scan.is_range = true;
    pb_need(r, pb->cursor.len <= LIMIT_CURSOR_BYTES, WRONG_CURSOR);
    if (!pb->after)
        return;
    pb_read_key(pb->after, r, &after);
    pb_need(r, pb->cursor.len == 0, WIRE_MALFORMED "set at most one of cursor and after");
    pb_need(r, key_check(&after) == 0, WIRE_MALFORMED "after is not the key of a record");
    ret->u.scan.after_key = after.partition;
    ret->u.scan.after_sort = after.sort;
}

void pb_read_selection(const Quoit__Selection *pb, struct pb_reader *r, struct wire_selection *ret)
{
    pb_fail(r, pb->base.n_unknown_fields ? -ERR_UNSUPPORTED : 0);
    pb_read_selection_fields(pb, r, ret);
}

static bool has_zero(struct slice s)
{
    return s.len > 0 && memchr(s.data, 0, s.len);
}

static void check_selection(struct pb_reader *r, const struct wire_request *req)
{
    const struct wire_selection *keys = req->u.scan.select;

    pb_need(r, req->u.scan.range.key.len == 0, WIRE_MALFORMED "a select has no partition_key");
    pb_need(r,
            bucket_is_own(req->key.bucket) || (!keys->low.len && !keys->high.len && !keys->probes),
            WIRE_MALFORMED "low, high and probes need a bucket with partitions of its own");
    pb_need(r,
            bucket_scheme(req->key.bucket) != SCHEME_RANGE ||
                (!has_zero(keys->low) && !has_zero(keys->high)),
            WIRE_MALFORMED "low and high have no zero byte in a range bucket");
}

void pb_read_select_request(const Quoit__SelectRequest *pb, struct pb_reader *r,
                            struct wire_request *ret)
{
    if (pb->base.n_unknown_fields || (pb->range && pb->range->base.n_unknown_fields))
        pb_fail(r, -ERR_UNSUPPORTED);
    pb_need(r, pb->range != NULL, WIRE_MALFORMED "range is missing");
    pb_read_select_request_fields(pb, r, ret);
    if (!r->error)
        check_selection(r, ret);
}

void pb_read_match_request(const Quoit__MatchRequest *pb, struct pb_reader *r,
                           struct wire_request *ret)
{
    const struct wire_scan_request *scan = &ret->u.scan;

    pb_need(r, pb->range && pb->question, WIRE_MALFORMED "range or question is missing");
    if (r->error)
        return;
    if (pb->base.n_unknown_fields || pb->range->base.n_unknown_fields ||
        pb->question->base.n_unknown_fields)
        pb_fail(r, -ERR_UNSUPPORTED);
    ret->u.scan.is_lookup = pb->question->entries != 0;
    pb_read_match_request_fields(pb, r, ret);
    if (r->error)
        return;
    if (scan->select)
        check_selection(r, ret);
    pb_need(r,
            scan->gives == GIVES_VALUES && !scan->every_replica &&
                !(scan->select && scan->select->probes),
            WIRE_MALFORMED "a match gives values, and has no every_replica or keys.probes");
    pb_need(r, (scan->question->entries != 0) == (scan->question->sought.len > 0),
            WIRE_MALFORMED "set both of entries and sought, or neither");
    pb_need(r,
            !scan->question->entries ||
                (!scan->select && !scan->n_partitions && !scan->partition &&
                 scan->range.from.len + scan->range.to.len == 0 && !scan->range.reverse),
            WIRE_MALFORMED "a lookup in a global index names no partition and no keys");
    pb_need(r,
            scan->question->entries || (scan->question->low.len + scan->question->high.len == 0 &&
                                        !scan->question->reverse),
            WIRE_MALFORMED "the low, high and reverse of a question need a global index");
}

/* ---- feeds --------------------------------------------------------------------------------- */

void pb_read_catch_up_request(const Quoit__CatchUpRequest *pb, struct pb_reader *r,
                              struct wire_request *ret)
{
    const struct wire_scan_request *scan = &ret->u.scan;

    pb_need(r, pb->range && pb->since, WIRE_MALFORMED "range or since is missing");
    if (r->error)
        return;
    if (pb->base.n_unknown_fields || pb->range->base.n_unknown_fields ||
        pb->since->base.n_unknown_fields)
        pb_fail(r, -ERR_UNSUPPORTED);
    pb_read_catch_up_request_fields(pb, r, ret);
    if (!r->error && scan->select)
        check_selection(r, ret);
    pb_need(r, ret->level != LEVEL_ONE, WIRE_MALFORMED "a feed is read at quorum or all");
    pb_need(r,
            !scan->range.reverse && !scan->every_replica && scan->gives != GIVES_COUNT &&
                !(scan->select && scan->select->probes),
            WIRE_MALFORMED "a catch-up has no reverse, every_replica, count or keys.probes");
}

/* True if span i has keys, and they lie above those of the span before it, which has some too. */
static bool begins_after_last(const struct wire_changes_request *req, size_t i)
{
    const struct slice *b = req->n_bounds > 0 ? req->bounds + 2 * (i - 1) : NULL;

    return b && slice_compare(b[0], b[1]) < 0 && slice_compare(b[1], b[2]) <= 0 &&
           (b[3].len == 0 || slice_compare(b[2], b[3]) < 0);
}

void pb_rules_changes(struct pb_reader *r, struct wire_changes_request *ret)
{
    pb_need(r, scan_range_check(&ret->range) == 0,
            WIRE_MALFORMED "the keys are too long, or key_prefix comes with partition_key");
    pb_need(r, ret->n_bounds == (bucket_is_own(ret->bucket) ? 2 * ret->n_partitions : 0),
            WIRE_MALFORMED "each span has two bounds, but none on the shared ring");
    for (size_t i = 1; !r->error && i < ret->n_partitions; i++)
        pb_need(r, ret->partitions[i - 1] <= ret->partitions[i],
                WIRE_MALFORMED "partitions are not in ascending order");
    for (size_t i = 1; !r->error && i < ret->n_partitions; i++)
        pb_need(r, ret->partitions[i - 1] < ret->partitions[i] || begins_after_last(ret, i),
                WIRE_MALFORMED "the spans of a partition overlap, or are not in ascending order");
    for (size_t i = 0; !r->error && i < ret->n_bounds; i++)
        pb_need(r, ret->bounds[i].len <= LIMIT_KEY_BYTES, WIRE_MALFORMED "a bound is too long");
}

/* ---- the cluster --------------------------------------------------------------------------- */

void pb_read_hello_request(const Quoit__HelloRequest *pb, struct pb_reader *r,
                           struct wire_hello_request *ret)
{
    pb_read_hello_request_fields(pb, r, ret);
    pb_need(r, pb_is_text(pb->client, LIMIT_NAME_BYTES),
            WIRE_MALFORMED "client is not printable ASCII, 64 bytes at most");
}

void pb_read_change(const Quoit__Change *pb, struct pb_reader *r, struct wire_change *ret)
{
    pb_read_change_fields(pb, r, ret);
    ret->is_spare = ret->kind == CHANGE_ADD_SPARE;
    if (ret->is_spare)
        ret->kind = CHANGE_ADD;
    pb_need(r, ret->kind != CHANGE_NONE, WIRE_MALFORMED "a change has no kind");
    if (ret->kind >= CHANGE_BALANCE) {
        if (pb->base.n_unknown_fields || (pb->balance && pb->balance->base.n_unknown_fields))
            pb_fail(r, -ERR_UNSUPPORTED);
        pb_need(r, ret->keys.bucket == 0 && pb->node.len + pb->by.len == 0,
                WIRE_MALFORMED "a balance has no keys and no node");
        pb_need(r, ret->kind != CHANGE_BALANCE || ret->balance.by != BALANCE_BY_NONE,
                WIRE_MALFORMED "a balance is by load or by size");
        pb_need(r, (ret->kind == CHANGE_LEAD) == (ret->lead.len > 0),
                WIRE_MALFORMED "lead must be set for a change of kind LEAD, and not for a balance");
        return;
    }
    if (ret->kind >= CHANGE_PIN) { /* a field that was passed over might have named fewer keys */
        if (pb->base.n_unknown_fields || (pb->keys && pb->keys->base.n_unknown_fields))
            pb_fail(r, -ERR_UNSUPPORTED);
        pb_need(r, ret->keys.bucket != 0 && pb->node.len + pb->by.len == 0,
                WIRE_MALFORMED "a change of partitions has keys with a bucket, and no node");
        return;
    }
    pb_need(r,
            pb->node.len > 0 && pb_is_text(pb->node, LIMIT_NAME_BYTES) &&
                pb_is_text(pb->by, LIMIT_NAME_BYTES),
            WIRE_MALFORMED "the node of a change is not printable ASCII of 1 to 64 bytes");
    pb_need(r, (pb->by.len > 0) == (ret->kind == CHANGE_REPLACE),
            WIRE_MALFORMED "by must be set for a change of kind REPLACE, and for no other kind");
}

/* A spare has a kind of its own, because an older node would ignore a flag and add a member. */
void pb_write_change(const struct wire_change *from, struct pb_writer *w, Quoit__Change *ret)
{
    pb_write_change_fields(from, w, ret);
    if (from->kind == CHANGE_ADD && from->is_spare)
        ret->kind = QUOIT__CHANGE_KIND__CHANGE_ADD_SPARE;
}

void pb_read_fence_request(const Quoit__FenceRequest *pb, struct pb_reader *r,
                           struct wire_fence_request *ret)
{
    pb_read_fence_request_fields(pb, r, ret);
    if (pb->base.n_unknown_fields)
        pb_fail(r, -ERR_UNSUPPORTED);
    pb_need(r, ret->keys.bucket != 0, WIRE_MALFORMED "a fence needs its bucket's id");
}

void pb_read_heal_request(const Quoit__HealRequest *pb, struct pb_reader *r,
                          struct wire_heal_request *ret)
{
    pb_read_heal_request_fields(pb, r, ret);
    if (r->error || ret->order == HEAL_LOOK)
        return;
    if (pb->base.n_unknown_fields)
        pb_fail(r, -ERR_UNSUPPORTED);
    pb_need(r,
            (ret->n_nodes > 0) + (ret->zone.len > 0) + ret->all == (ret->order == HEAL_MAINTENANCE),
            WIRE_MALFORMED "maintenance takes nodes, a zone or all; the delay takes none");
    if (ret->order == HEAL_MAINTENANCE)
        pb_need(r, ret->ms <= LIMIT_MAINTENANCE_MS,
                WIRE_MALFORMED "maintenance lasts at most 7 days");
    else
        pb_need(r,
                !ret->ms || (ret->ms >= LIMIT_HEAL_AFTER_MS_MIN && ret->ms <= LIMIT_HEAL_AFTER_MS),
                WIRE_MALFORMED "the delay of self-healing is between a second and 30 days");
}

void pb_read_trash_request(const Quoit__TrashRequest *pb, struct pb_reader *r,
                           struct wire_trash_request *ret)
{
    pb_read_trash_request_fields(pb, r, ret);
    if (r->error || ret->order == TRASH_LIST)
        return;
    if (pb->base.n_unknown_fields || (pb->keys && pb->keys->base.n_unknown_fields))
        pb_fail(r, -ERR_UNSUPPORTED);
    pb_need(r,
            !ret->grace_ms ||
                (ret->grace_ms >= LIMIT_TRASH_MS_MIN && ret->grace_ms <= LIMIT_TRASH_MS),
            WIRE_MALFORMED "the grace period is between a second and 366 days");
    pb_need(r,
            (ret->order == TRASH_SET_GRACE) == !ret->keys.bucket &&
                (ret->order == TRASH_ERASE) == (ret->drop != 0),
            WIRE_MALFORMED "an undrop takes a bucket's id, and erasing also the number of a drop");
    pb_need(r,
            ret->order == TRASH_UNDROP_KEYS || ret->keys.prefix.len + ret->keys.start.len +
                                                       ret->keys.end.len + ret->keys.partition ==
                                                   0,
            WIRE_MALFORMED "only an undrop of partitions takes keys");
    pb_need(r, ret->order == TRASH_UNDROP_BUCKET ? bucket_name_is_valid(ret->name) : !ret->name.len,
            WIRE_MALFORMED "an undrop of a bucket takes a valid name, and no other order does");
}

void pb_read_plan_request(const Quoit__PlanRequest *pb, struct pb_reader *r,
                          struct wire_plan_request *ret)
{
    pb_need(r, pb->n_changes <= LIMIT_CHANGES_MAX, WIRE_MALFORMED "more than 256 changes");
    pb_read_plan_request_fields(pb, r, ret);
    pb_need(r, pb_is_text(pb->by, LIMIT_JOB_BY_BYTES),
            WIRE_MALFORMED "by is not printable ASCII of at most 64 bytes");
}

/* An unknown kind or field of the bucket is UNSUPPORTED: a bucket must not be made otherwise than a
 * newer client asked. Its id may be 0, unlike that of a bucket in a ring. */
void pb_read_bucket_request(const Quoit__BucketRequest *pb, struct pb_reader *r,
                            struct wire_bucket_request *ret)
{
    struct pb_reader lenient = {.arena = r->arena};
    const Quoit__Bucket *b = pb->bucket;

    pb_read_bucket_request_fields(pb, r, ret);
    if (b && ((unsigned int)b->kind > BUCKET_STRONG || b->base.n_unknown_fields))
        pb_fail(r, -ERR_UNSUPPORTED);
    if (pb->sets & ~policy_fields(POLICY_SCOPE_ALL) ||
        (b && b->policy &&
         ((unsigned int)b->policy->every > PERIOD_YEAR || b->policy->base.n_unknown_fields)))
        pb_fail(r, -ERR_UNSUPPORTED);
    if (r->error || ret->order == BUCKET_LIST || ret->order == BUCKET_NOTE_BACKUP ||
        ret->order == BUCKET_FORGET_BACKUP || ret->order == BUCKET_NOTE_RESTORE_POINT)
        return;
    if (ret->order == BUCKET_NOTE_BULK_WRITE) {
        pb_need(r, ret->n_ids == 1, WIRE_MALFORMED "a bulk write has one bucket");
        return;
    }
    if (b) {
        Quoit__Bucket with_id = *b; /* a reader that has failed leaves the policy out */

        with_id.id = 1;
        pb_read_bucket(&with_id, &lenient, &ret->bucket);
        ret->bucket.id = b->id;
    }
    if (lenient.error == -ERR_NO_MEMORY)
        pb_fail(r, lenient.error);
    pb_need(r, bucket_name_is_valid(ret->bucket.name),
            WIRE_MALFORMED "a bucket's name has 1 to 64 letters, digits, '-', '_' and '.', and "
                           "begins with a letter or a digit");
    pb_need(r, ret->bucket.ttl_ms <= LIMIT_TTL_MS, WIRE_MALFORMED "ttl_ms is more than 100 years");
    pb_need(r,
            ret->order != BUCKET_SET_FEED || (b && !b->feed_ms) ||
                (b && b->feed_ms >= LIMIT_FEED_MS_MIN && b->feed_ms <= LIMIT_FEED_MS_MAX),
            WIRE_MALFORMED "a change feed's retention is at least a second and at most 366 days");
    pb_need(r, ret->order < BUCKET_PAUSE || ret->order > BUCKET_RESUME || ret->bucket.id,
            WIRE_MALFORMED "a pause, cutover or resume needs the bucket's id");
    pb_need(r, (pb->layout != NULL) == (ret->order == BUCKET_CREATE_OWN),
            WIRE_MALFORMED "layout must be set for CREATE_OWN, and for no other order");
    if (pb->layout && pb->layout->base.n_unknown_fields)
        pb_fail(r, -ERR_UNSUPPORTED);
}

/* An index must not be made otherwise than a newer client asked. */
void pb_read_index_request(const Quoit__IndexRequest *pb, struct pb_reader *r,
                           struct wire_index_request *ret)
{
    pb_read_index_request_fields(pb, r, ret);
    if (r->error || ret->order == INDEX_LIST)
        return;
    pb_fail(r, pb->base.n_unknown_fields ? -ERR_UNSUPPORTED : 0);
    pb_need(r, ret->bucket != 0, WIRE_MALFORMED "a change of an index needs its bucket's id");
    pb_need(r, bucket_name_is_valid(ret->name),
            WIRE_MALFORMED "an index's name has 1 to 64 letters, digits, '-', '_' and '.', and "
                           "begins with a letter or a digit");
}

/* ---- the envelope -------------------------------------------------------------------------- */

/* An attempt counts only for a write. */
void pb_rules_attempt(struct pb_reader *r, struct wire_request *ret)
{
    const struct wire_attempt *a = &ret->attempt;

    if (!op_writes(ret->op)) {
        ret->attempt = (struct wire_attempt){0};
        return;
    }
    pb_need(r, a->id != 0, WIRE_MALFORMED "the attempt's id is 0");
    pb_need(r, a->mark != 0, WIRE_MALFORMED "the attempt's mark is 0");
    pb_need(r, (a->doubt_first == 0) == (a->doubt_last == 0),
            WIRE_MALFORMED "set both of doubt_first and doubt_last, or neither");
    pb_need(r, a->doubt_first <= a->doubt_last, WIRE_MALFORMED "doubt_first is above doubt_last");
}

_Static_assert(LIMIT_TXN_ITEMS == 1000, "read_txn's sentence names the limit");

static void read_txn(const Quoit__Request *pb, struct pb_reader *r, struct wire_request *ret)
{
    pb_need(r, pb->txn->n_items <= LIMIT_TXN_ITEMS,
            "a transaction has at most 1,000 items: split it into several");
    pb_read_request(pb, r, ret);
    pb_need(r, pb->attempt != NULL, WIRE_MALFORMED "a transaction needs an attempt");
    if (r->error)
        ret->u.txn.n_items = r->item;
}

int wire_general_unpack_request(struct slice body, struct arena *arena, struct wire_request *ret)
{
    struct pb_reader r = {.arena = arena, .secrets = true};
    const Quoit__Request *pb = pb_unpack(&quoit__request__descriptor, body, &r);

    memset(ret, 0, sizeof(*ret));
    if (pb && pb->op_case == QUOIT__REQUEST__OP_TXN)
        read_txn(pb, &r, ret);
    else if (pb)
        pb_read_request(pb, &r, ret);
    if (pb && ret->op == OP_NONE) {
        pb_fail(&r, pb->base.n_unknown_fields ? -ERR_UNSUPPORTED : 0);
        pb_need(&r, false, WIRE_MALFORMED "it has no operation (get, put, ...)");
    }
    ret->wrong = r.wrong;
    return r.error;
}

int wire_request_unpack(struct slice body, struct arena *arena, struct wire_request *ret)
{
    if (wire_direct_unpack_request(body, ret))
        return 0;
    return wire_general_unpack_request(body, arena, ret);
}

/* Takes a varint off the front. False: it is incomplete. */
static bool take_varint(struct slice *s, uint64_t *ret)
{
    uint64_t value = 0;

    for (size_t i = 0; i < s->len && i < 10; i++) {
        value |= (uint64_t)(s->data[i] & 0x7f) << (7 * i);
        if (s->data[i] & 0x80)
            continue;
        *s = slice_of(s->data + i + 1, s->len - i - 1);
        *ret = value;
        return true;
    }
    return false;
}

bool wire_request_peek(struct slice head, struct wire_request *ret)
{
    uint64_t tag, value;

    memset(ret, 0, sizeof(*ret));
    while (take_varint(&head, &tag) && (tag & 7) == 0 && take_varint(&head, &value)) {
        if (tag >> 3 == 1)
            ret->id = value;
        else if (tag >> 3 == 2)
            ret->deadline_ms = (uint32_t)value;
    }
    return ret->id != 0;
}
