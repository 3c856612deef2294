/* Steps that the stories of strong buckets and of transactions share. */
#ifndef QUOIT_TESTS_STRONG_STORY_H
#define QUOIT_TESTS_STRONG_STORY_H

#include "tests/unit/client/session_story.h"

#define TIMEOUT_MS 5000u
#define MS(n) version_hlc_from_ms(n)

static inline void reply_to(struct story *t, const struct sent *sent, struct wire_response res)
{
    res.id = sent->id;
    res.type = op_table[sent->op].result;
    res.now = node_hlc(t);
    deliver(t, sent->conn, &res);
}

static inline void refuse(struct story *t, const char *key, int code, uint64_t limit)
{
    struct wire_error e = {code, slice_str(err_text(code)), err_retryable(code), limit, 0};

    reply_to(t, sent_of(t, key), (struct wire_response){.error = e});
}

/* UNKNOWN_OUTCOME, but asking again may tell. */
static inline void shrug(struct story *t, const char *key, uint64_t limit)
{
    struct wire_error e = {.code = ERR_UNKNOWN_OUTCOME, .retryable = true, .limit = limit};

    reply_to(t, sent_of(t, key), (struct wire_response){.error = e});
}

static inline void pong(struct story *t, char node)
{
    deliver(t, conn_of(t, node),
            &(struct wire_response){.id = SESSION_PROBE_ID, .type = RESULT_PING});
}

static inline void pass(struct story *t, uint64_t ms)
{
    for (run(t); ms > 0; ms--) {
        at(t, t->now + 1);
        run(t);
    }
}

/* Lets time pass until the session does something. Returns the ms that it took. */
static inline uint64_t await(struct story *t)
{
    uint64_t start = t->now;

    for (run(t); t->len == 0; pass(t, 1))
        assert_true(t->now <= start + LIMIT_DEADLINE_MAX_MS);
    return t->now - start;
}

static inline void list_buckets(struct story *t, uint64_t epoch, size_t n_buckets)
{
    static const struct wire_bucket_request list = {.order = BUCKET_LIST};
    struct session_request req = {
        .wire = {.op = OP_BUCKET, .u.bucket = &list}, .timeout_ms = TIMEOUT_MS, .ctx = t->text};

    assert_int_equal(session_submit(&t->s, t->now, &req), 0);
    run(t);
    reply_to(t, sent_of(t, ""),
             (struct wire_response){
                 .u.bucket = {.epoch = epoch, .buckets = story_buckets, .n_buckets = n_buckets}});
    forget(t);
}

/* A direct handle that knows the buckets. Nodes a and b are up; the next request goes to a. */
static inline void begin_strong(struct story *t)
{
    begin(t, "ab", true, 16);
    get(t, "1");
    at(t, t->now + SESSION_WIDEN_MS);
    up(t, 'a');
    up(t, 'b');
    run(t);
    answer(t, "1", 0);
    list_buckets(t, 5, ARRAY_LEN(story_buckets));
    t->s.rotor = 1;
}

#endif
