/* prepare: resolves the names in a statement, and creates its plan and reader. See select_state.h.
 *
 * A handle with a fresh ring sends no request. Before a name is reported as unknown, the ring is
 * fetched, and for a bucket a node is asked to look it up, since it may just have been created
 * through another node. A plan based on a stale ring fails on its first pages, and is then rebuilt.
 */
#include "client/select/offset_token.h"
#include "client/select/select_state.h"
#include "proto/level.h"
#include "proto/results/status.h"

/* One for an old ring, one for a denied index, and one for a ring that changes meanwhile. */
#define REPLANS_MAX 3u

void select_forget_plan(struct quoit_select *s)
{
    session_withdraw(&s->q->session, s);
    select_end_search(s);
    s->n_searches = 0;
    listing_free(s->listing);
    scan_executor_free(s->reader);
    select_plan_deinit(&s->plan);
    partial_result_free(s->fold);
    key_set_clear(&s->seen);
    key_set_clear(&s->join.cache);
    buf_deinit(&s->join.row);
    buf_deinit(&s->projected);
    buf_deinit(&s->token);
    s->join = (struct select_join){0};
    s->reader = NULL;
    s->listing = NULL;
    s->fold = NULL;
    s->plan.match.n_points = 0;
    s->diagnostics.tally = (struct wire_tally){0};
    s->diagnostics.n_matches = 0;
    s->diagnostics.has_old_page = false;
    s->is_asking = s->has_plan = s->has_page = false;
}

static const struct bucket *find_bucket(const struct bucket *list, size_t n, const char *name)
{
    for (size_t i = 0; i < n; i++) {
        if (!list[i].base && slice_equal(list[i].name, slice_str(name)))
            return &list[i];
    }
    return NULL;
}

/* 0, or a failure as of scan_executor_new. */
static int make_reader(struct quoit_select *s, const char **ret_why)
{
    struct quoit_options options = s->options;
    struct quoit_query query = s->plan.query;
    bool is_listing = s->plan.order.source == SELECT_PLAN_BY_INDEX;
    struct scan_executor *reader;
    const char *token;
    int e;

    *ret_why = s->plan.fields.order.len > 0 && s->plan.match.n_points > 1
                   ? "with IN, an ordered index takes no page token. " SELECT_PLAN_SPLIT_IN
                   : SELECT_SORT_HAS_NO_PAGES;
    if (s->page && !select_plan_has_tokens(&s->plan))
        return -ERR_BAD_REQUEST;
    *ret_why = QUERY_OTHER_SELECT;
    if (s->plan.is_empty) /* a select that no record can meet gives no token */
        return s->page && s->statement.limit > 0 ? -ERR_BAD_REQUEST : 0;
    options.bucket = s->bucket;
    token = offset_token_read(s->page, s->statement.offset, &s->n_to_skip);
    query.page = is_listing ? NULL : token;
    query.limit += query.limit ? s->n_to_skip : 0;
    e = scan_executor_new_match(s->q, &query, &s->plan.match, &options, &reader, ret_why);
    if (e < 0)
        return e;
    reader->trace_id = s->trace_id;
    s->reader = reader;
    return is_listing ? listing_new(&s->plan, reader, token, &s->listing, ret_why) : 0;
}

static int make_plan(struct quoit_select *s, const struct bucket *bucket, bool is_denied,
                     const char **ret_why)
{
    struct select_plan_setting setting = {s->level, is_denied, s->q->local_source != NULL};
    int e;

    select_forget_plan(s);
    e = select_plan_make(&s->plan, &s->statement, bucket, setting);
    *ret_why = e == -ERR_REFUSED ? s->plan.why : err_text(-ERR_NO_MEMORY);
    return e < 0 ? e : make_reader(s, ret_why);
}

/* Returns 0, a failure that has ended the select, or the question that may help. */
static int plan_by(struct quoit_select *s, const struct bucket *list, size_t n, uint64_t epoch)
{
    const struct statement *st = &s->statement;
    const struct bucket *bucket = find_bucket(list, n, st->bucket);
    const struct bucket *other = st->other[0] ? find_bucket(list, n, st->other) : bucket;
    const char *why, *unused;
    int e;

    if (!bucket || !other)
        return bucket ? SELECT_ASKS_OTHER : SELECT_ASKS_BUCKET;
    s->epoch = epoch;
    s->bucket = status_request_id(bucket->id, bucket_successor(list, n, bucket->id));
    e = make_plan(s, bucket, s->is_denied, &why);
    if (e == -ERR_BAD_REQUEST && s->plan.match.question.entries) /* a token of a denied user? */
        e = make_plan(s, bucket, true, &unused);
    if (e == -ERR_REFUSED && !(s->asked & SELECT_ASKS_RING))
        return SELECT_ASKS_RING;
    if (e == -ERR_BAD_REQUEST && s->plan.advice[0] && strcmp(why, SELECT_SORT_HAS_NO_PAGES) == 0)
        return select_fail(s, e, "%s. %s", why, s->plan.advice);
    if (e < 0)
        return select_fail(s, e, "%s", why);
    s->join.bucket = status_request_id(other->id, bucket_successor(list, n, other->id));
    s->has_plan = true;
    return 0;
}

static int fail_unknown(struct quoit_select *s, unsigned question)
{
    return select_fail(s, -ERR_UNKNOWN_BUCKET,
                       "there is no bucket %s; `quoit admin bucket list` shows the buckets",
                       question == SELECT_ASKS_BUCKET ? s->statement.bucket : s->statement.other);
}

static void take_served(struct quoit_select *s, const struct session_done *done)
{
    const struct wire_index_result *list = done->code < 0 ? NULL : &done->response->u.index;

    if (list && (list->n_indexes == 0 || list->indexes[0].serves))
        return;
    s->is_denied = true;
    s->has_plan = false;
}

static void take_answer(const struct session_done *done)
{
    struct quoit_select *s = done->told;
    const struct wire_bucket_result *list;

    s->is_asking = false;
    if (done->op == OP_INDEX && (done->code == 0 || done->code == -ERR_DENIED)) {
        take_served(s, done);
    } else if (done->op == OP_BUCKET && done->code == 0) {
        list = &done->response->u.bucket;
        plan_by(s, list->buckets, list->n_buckets, list->epoch);
    } else if (done->code < 0 && (done->op != OP_BUCKET || done->code != -ERR_UNKNOWN_BUCKET)) {
        struct slice text = done->text.len ? done->text : slice_str(err_text(done->code));

        select_fail(s, done->code, "%.*s", (int)text.len, (const char *)text.data);
    } else if (done->code < 0) {
        fail_unknown(s, done->ctx == s->statement.bucket ? SELECT_ASKS_BUCKET : SELECT_ASKS_OTHER);
    }
}

static int ask(struct quoit_select *s, unsigned question)
{
    struct session_request req = {.wire.op = OP_RING, .take = take_answer};
    const struct wire_index_request indexes = {
        .order = INDEX_LIST,
        .bucket = bucket_plain_id(s->bucket),
        .composites = true,
        .scope = s->reader && s->plan.fields.scope ? scan_range_scope(&s->reader->query.range)
                                                   : (struct slice){0}};
    struct wire_bucket_request find = {.order = BUCKET_FIND};
    int e;

    if (question == SELECT_ASKS_MAP) {
        req.wire = (struct wire_request){.op = OP_MAP, .u.map.bucket = bucket_plain_id(s->bucket)};
    } else if (question == SELECT_ASKS_SERVED) {
        req.wire = (struct wire_request){.op = OP_INDEX, .u.index = &indexes};
    } else if (question != SELECT_ASKS_RING) {
        req.ctx = question == SELECT_ASKS_BUCKET ? s->statement.bucket : s->statement.other;
        find.bucket.name = slice_str(req.ctx);
        req.wire = (struct wire_request){.op = OP_BUCKET, .u.bucket = &find};
    }
    e = select_submit(s, &req);
    if (e < 0 && e != -ERR_FULL) /* the requests that fill the handle end by their time-outs */
        return select_fail(s, e, "%s", err_text(e));
    s->is_asking = e == 0;
    s->asked |= e == 0 ? question : 0;
    return SELECT_WAIT;
}

/* As plan_by. */
static int plan_by_ring(struct quoit_select *s)
{
    bool is_fetched = s->asked & SELECT_ASKS_RING;
    const struct wire_ring *ring = s->is_explaining ? NULL : handle_fresh_ring(s->q);
    int question;

    if (is_fetched)
        ring = route_ring(s->q->session.route);
    if (!ring || (ring->level < LEVEL_QUERIES && !is_fetched))
        return SELECT_ASKS_RING;
    if (ring->level < LEVEL_QUERIES)
        return select_fail(s, -ERR_LEVEL_LOW, SESSION_NO_MATCHES);
    s->level = ring->level;
    /* The ring came from a node that is behind, and may lack an index that this handle has made.
     * A node that is asked for a bucket answers only when it has caught up. */
    if (ring->epoch < s->q->session.epoch_seen && !(s->asked & SELECT_ASKS_BUCKET))
        return SELECT_ASKS_BUCKET;
    if (ring->definitions) {
        question = plan_by(s, ring->definitions, ring->n_buckets, ring->epoch);
    } else {
        struct bucket only = {.id = BUCKET_DEFAULT, .name = slice_str(BUCKET_DEFAULT_NAME)};

        question = plan_by(s, &only, 1, ring->epoch);
    }
    if (question > 0 && !is_fetched)
        return SELECT_ASKS_RING;
    return question > 0 && s->asked & (unsigned)question ? fail_unknown(s, (unsigned)question)
                                                         : question;
}

int select_prepare(struct quoit_select *s)
{
    int question;

    if (s->phase != SELECT_PREPARING)
        return s->phase == SELECT_ENDED ? s->code : 0;
    if (s->is_asking)
        return SELECT_WAIT;
    question = s->has_plan ? 0 : plan_by_ring(s);
    if (question != 0)
        return question < 0 ? question : ask(s, (unsigned)question);
    if (s->is_explaining && s->plan.index[0] && !(s->asked & SELECT_ASKS_SERVED))
        return ask(s, SELECT_ASKS_SERVED);
    if (bucket_is_own(s->bucket) && !(s->asked & SELECT_ASKS_MAP) &&
        (s->is_explaining || (s->max_partitions && s->plan.match.n_points != 1)))
        return ask(s, SELECT_ASKS_MAP);
    return 0;
}

bool select_plans_anew(struct quoit_select *s, int code)
{
    bool is_denied = code == -ERR_DENIED && s->plan.match.question.entries;
    bool is_stale = s->q->session.epoch_seen > s->epoch &&
                    (code == -ERR_UNKNOWN_BUCKET || code == -ERR_SWITCHED || code == -ERR_REFUSED);

    if (s->n_rows > 0 || s->n_replans == REPLANS_MAX || !(is_denied || is_stale))
        return false;
    select_forget_plan(s);
    s->is_denied |= is_denied;
    s->n_replans++;
    s->asked = 0;
    s->text[0] = '\0';
    s->phase = SELECT_PREPARING;
    return true;
}

static uint32_t n_touched(const struct map *map, const struct unread_ranges *spans)
{
    uint32_t n = 0, last = 0;

    for (const struct map_interval *in = map->intervals; in < map->intervals + map->n_intervals;
         in++) {
        if (!unread_ranges_overlap(spans, in->span))
            continue;
        n += in->partition && in->partition != last;
        last = in->partition;
    }
    return n;
}

void select_reach(const struct quoit_select *s, uint32_t *ret_all, uint32_t *ret_needed)
{
    const struct session *session = &s->q->session;
    const struct map *map = map_cache_find(&session->maps, bucket_plain_id(s->bucket));
    uint32_t n_points = s->plan.match.n_points;

    *ret_all = bucket_is_own(s->bucket) ? (map ? map_n_partitions(map) : 0)
                                        : route_ring(session->route)->n_partitions;
    if (select_is_empty(s))
        *ret_needed = 0;
    else if (n_points > 0)
        *ret_needed = n_points < *ret_all || s->plan.match.question.entries ? n_points : *ret_all;
    else
        *ret_needed = map ? n_touched(map, &s->reader->query.spans) : *ret_all;
}
