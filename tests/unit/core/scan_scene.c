/* scan_scene: see scan_scene.h. */
#include "tests/unit/core/scan_scene.h"
#include "proto/level.h"

#define SHOWN_BYTES_MAX 16u
#define PAGES_MAX 100u
#define AGE_MS 60000u

#define note(s, ...) test_note((s)->text, sizeof((s)->text), __VA_ARGS__)

/* ---- writing down -------------------------------------------------------------------------- */

static void note_bytes(struct scene *s, struct slice bytes)
{
    if (bytes.len > SHOWN_BYTES_MAX) {
        note(s, "<%zu bytes>", bytes.len);
        return;
    }
    for (size_t i = 0; i < bytes.len; i++)
        note(s, bytes.data[i] > ' ' && bytes.data[i] < 0x7f ? "%c" : "<%02x>", bytes.data[i]);
}

static void note_blank(struct scene *s)
{
    if (s->text[0])
        note(s, " ");
}

static void note_record(struct scene *s, const struct wire_record *r)
{
    note_blank(s);
    if (s->scan->range.key.len == 0) {
        note_bytes(s, r->key.partition);
        note(s, "/");
    } else {
        assert_true(slice_equal(r->key.partition, s->scan->range.key));
    }
    assert_int_equal(r->key.bucket, s->request.key.bucket);
    note_bytes(s, r->key.sort);
    if (r->state.value.len > 0)
        note(s, "=");
    note_bytes(s, r->state.value);
    if (s->scan->every_replica)
        note(s, "@%u", (unsigned)(r->state.version.hlc & 0xffff));
}

static void note_page(struct scene *s, const struct wire_scan_result *page)
{
    for (size_t i = 0; i < page->n_records; i++)
        note_record(s, &page->records[i]);
    if (s->scan->gives == GIVES_COUNT || page->count) {
        note_blank(s);
        note(s, "#%u", page->count);
    }
    if (page->unheard.len > 0) {
        note_blank(s);
        note(s, "(%.*s)", (int)page->unheard.len, (const char *)page->unheard.data);
    }
    s->scan->cursor = slice_of(s->cursor, page->cursor.len);
    if (page->cursor.len == 0)
        return;
    memcpy(s->cursor, page->cursor.data, page->cursor.len);
    note_blank(s);
    note(s, "...");
}

/* Empties the frame and the arena, for a message that is packed next. */
static struct buf *fresh(struct scene *s)
{
    s->frame.len = 0;
    arena_reset(&s->arena, WIRE_ARENA_BUDGET_RING);
    return &s->frame;
}

static struct slice body(const struct scene *s)
{
    assert_true(s->frame.len <= LIMIT_FRAME_BYTES);
    return slice_of(s->frame.data + LIMIT_FRAME_HEADER_BYTES,
                    s->frame.len - LIMIT_FRAME_HEADER_BYTES);
}

static void on_reply(struct cluster *c, const struct wire_response *sent)
{
    struct scene *s = c->ctx;
    struct wire_response res;

    assert_int_equal(wire_response_pack(sent, fresh(s)), 0);
    assert_int_equal(wire_response_unpack(body(s), &s->arena, &res), 0);
    s->text[0] = '\0';
    snprintf(s->why, sizeof(s->why), "%.*s", (int)res.error.text.len,
             res.error.code ? (const char *)res.error.text.data : "");
    if (res.error.code)
        note(s, "%s", err_name(res.error.code));
    else
        note_page(s, &res.u.scan);
}

static enum cluster_fate fate(struct cluster *c, uint32_t from, uint32_t to,
                              const struct wire_peer *msg)
{
    struct scene *s = c->ctx;

    if (msg->type != PEER_SCAN_REPLY)
        return msg->type == PEER_SCAN ? CLUSTER_CARRY : CLUSTER_LOSE;
    for (size_t i = 0; i < msg->u.scan_reply.n_records; i++)
        s->value_bytes += msg->u.scan_reply.records[i].state.value.len;
    s->n_sent += msg->u.scan_reply.n_records;
    if (s->silent >> from & 1)
        return CLUSTER_LOSE;
    return s->late >> from & 1 ? CLUSTER_HOLD : CLUSTER_CARRY;
}

/* ---- life ---------------------------------------------------------------------------------- */

int scene_set_up(void **state)
{
    struct scene *s = calloc(1, sizeof(*s));

    assert_non_null(s);
    s->c = cluster_new(NULL);
    s->c->ctx = s;
    s->c->fate = fate;
    s->c->on_reply = on_reply;
    cluster_set_level(s->c, LEVEL_BUCKETS);
    cluster_start(s->c);
    arena_init(&s->arena, 0);
    s->key = (struct key){.bucket = BUCKET_DEFAULT, .partition = slice_str("k")};
    s->partition = ring_partition(s->c->ring, ring_token(s->c->ring, &s->key));
    s->request = (struct wire_request){.op = OP_SCAN,
                                       .level = LEVEL_ALL,
                                       .deadline_ms = SCENE_DEADLINE_MS,
                                       .key.bucket = BUCKET_DEFAULT,
                                       .u.scan = {.is_range = true, .range.key = s->key.partition}};
    s->scan = &s->request.u.scan;
    *state = s;
    return 0;
}

int scene_tear_down(void **state)
{
    struct scene *s = *state;
    struct worker_stats stats;

    worker_stats(s->c->workers[0], &stats);
    cluster_free(s->c);
    arena_deinit(&s->arena);
    buf_deinit(&s->frame);
    free(s);
    assert_int_equal(stats.n_ops, 0);
    assert_int_equal(stats.inflight_bytes, 0);
    return 0;
}

/* ---- records ------------------------------------------------------------------------------- */

struct state scene_state(const struct scene *s, uint32_t version, const char *value)
{
    return (struct state){.kind = STATE_LWW,
                          .deleted = !value,
                          .version = {version_hlc_from_ms(s->c->wall_ms - AGE_MS) + version, 1},
                          .value = slice_str(value ? value : "")};
}

void scene_write_state(struct scene *s, uint32_t nodes, const char *sort, struct state state)
{
    struct key key = {s->key.bucket, s->key.partition, slice_str(sort)};

    for (uint32_t node = 0; node < CLUSTER_NODES; node++)
        if (nodes >> node & 1)
            cluster_write_state(s->c, node, key, state);
}

void scene_write(struct scene *s, uint32_t nodes, const char *sort, uint32_t version,
                 const char *value)
{
    scene_write_state(s, nodes, sort, scene_state(s, version, value));
}

void scene_write_each(struct scene *s, uint32_t nodes, const char *sorts, uint32_t version,
                      bool deleted)
{
    for (; *sorts; sorts++) {
        const char sort[] = {*sorts, '\0'};

        scene_write(s, nodes, sort, version, deleted ? NULL : sort);
    }
}

struct slice scene_key_beside(const struct scene *s, const char *prefix, uint32_t number,
                              char text[32])
{
    for (uint32_t i = 0, n = 0;; i++) {
        struct key key = {.bucket = s->key.bucket};

        snprintf(text, 32, "%s%u", prefix, i);
        key.partition = slice_str(text);
        if (ring_partition(s->c->ring, ring_token(s->c->ring, &key)) == s->partition &&
            n++ == number)
            return key.partition;
    }
}

/* ---- slots --------------------------------------------------------------------------------- */

uint32_t scene_slot_of(const struct scene *s, uint32_t node)
{
    struct ring_entry entry;
    uint32_t slot = 0;

    ring_lookup(s->c->ring, s->partition, &entry);
    while (entry.slots[slot].node != node)
        slot++;
    return slot;
}

void scene_close_floor(struct scene *s, uint32_t node, struct purge_floor floor)
{
    static const enum wire_purge_step steps[] = {PURGE_OPEN, PURGE_FREEZE, PURGE_CLOSE};

    for (size_t i = 0; i < ARRAY_LEN(steps); i++) {
        struct wire_peer msg = {.type = PEER_PURGE, .u.purge = {.step = steps[i], .floor = floor}};

        cluster_ask(s->c, s->partition, scene_slot_of(s, node), &msg);
        assert_int_equal(s->c->hand.type, PEER_PURGE_REPLY);
        assert_int_equal(s->c->hand.error, 0);
    }
}

/* ---- asking -------------------------------------------------------------------------------- */

void scene_want_partition(struct scene *s)
{
    s->scan->range.key = (struct slice){0};
    s->scan->partition = s->partition;
    s->scan->n_partitions = s->c->options.n_partitions;
}

/* The request's bytes are freed after its step, as a connection's are. */
const char *scene_page(struct scene *s)
{
    struct event e = {.type = EVENT_REQUEST};
    struct wire_request request;
    struct arena arena;
    struct buf frame = {0};

    arena_init(&arena, WIRE_ARENA_BUDGET_RING);
    assert_int_equal(wire_request_pack(&s->request, &frame), 0);
    assert_int_equal(wire_request_unpack(slice_of(frame.data + LIMIT_FRAME_HEADER_BYTES,
                                                  frame.len - LIMIT_FRAME_HEADER_BYTES),
                                         &arena, &request),
                     0);
    e.u.request.request = &request;
    s->c->answer.done = false;
    snprintf(s->text, sizeof(s->text), "waits");
    cluster_step(s->c, 0, &e);
    arena_deinit(&arena);
    buf_deinit(&frame);
    cluster_settle(s->c);
    return s->text;
}

const char *scene_pages(struct scene *s)
{
    char all[sizeof(s->text)] = "";

    for (uint32_t n = 0; n < PAGES_MAX; n++) {
        size_t len = strlen(scene_page(s));
        bool is_last = !s->c->answer.done || s->c->answer.error || s->scan->cursor.len == 0;

        test_note(all, sizeof(all), "%s%.*s%s", n && len ? " " : "",
                  (int)(is_last ? len : len - strlen("...")), s->text, is_last ? "" : "|");
        if (is_last)
            return memcpy(s->text, all, sizeof(all));
    }
    fail_msg("the pages do not end: %s", all);
    return NULL;
}

void scene_release(struct scene *s)
{
    s->late = 0;
    cluster_release(s->c);
}
