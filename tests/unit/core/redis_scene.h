/* redis_scene: the keys a, b, c and d, on which tests run commands of Redis. Replies are compared
 * as RESP with a space for each CR LF, and a 0 for a zero byte. */
#ifndef QUOIT_TESTS_UNIT_REDIS_SCENE_H
#define QUOIT_TESTS_UNIT_REDIS_SCENE_H

#include "proto/base/err.h"
#include "proto/redis_collection.h"
#include "tests/unit/core/redis_rig.h"
#include "tests/unit/test.h"

#define N_KEYS 4
#define NOW_MS 1000000u
#define WRONGTYPE "-WRONGTYPE Operation against a key holding the wrong kind of value"
#define NO_INTEGER "-ERR value is not an integer or out of range"
#define SYNTAX "-ERR syntax error"

static struct {
    struct redis_key keys[N_KEYS];
    struct state states[N_KEYS];
    struct blob *values[N_KEYS];
    struct redis_input in;
    struct buf commands, replies;
    uint8_t version;
    uint64_t seed;
    char changed[N_KEYS + 1]; /* the keys that the last run has written */
} scene;

static inline int scene_begin(void **state)
{
    memset(&scene, 0, sizeof scene);
    for (size_t i = 0; i < N_KEYS; i++)
        scene.keys[i].name = slice_of(&"abcd"[i], 1);
    scene.in = (struct redis_input){.keys = scene.keys, .n_keys = N_KEYS, .time_ms = NOW_MS};
    scene.version = 2;
    return 0;
}

static inline int scene_end(void **state)
{
    for (size_t i = 0; i < N_KEYS; i++)
        blob_unref(scene.values[i]);
    buf_deinit(&scene.commands);
    buf_deinit(&scene.replies);
    return 0;
}

#define SCENE_TEST(name) cmocka_unit_test_setup_teardown(name, scene_begin, scene_end)

static inline struct slice encode(const char *text)
{
    return rig_encode(slice_str(text), scene.version, scene.seed, &scene.commands);
}

/* Stores what a run has changed. A new value may borrow from the old one of another key. */
static inline void keep_changes(void)
{
    struct blob *old[N_KEYS] = {0};
    size_t n = 0;

    for (size_t i = 0; i < N_KEYS; i++) {
        struct redis_key *key = &scene.keys[i];

        if (!key->changed)
            continue;
        assert_true(state_is_sound(&key->next));
        if (key->next.type != TYPE_STRING)
            assert_true(collection_is_sound(key->next.value, key->next.type == TYPE_HASH));
        old[i] = scene.values[i];
        scene.values[i] = blob_copy(key->next.value);
        scene.states[i] = key->next;
        scene.states[i].value = blob_slice(scene.values[i]);
        key->present = key->next.deleted ? NULL : &scene.states[i];
        scene.changed[n++] = (char)('a' + i);
    }
    scene.changed[n] = 0;
    for (size_t i = 0; i < N_KEYS; i++) {
        blob_unref(old[i]);
        blob_unref(scene.keys[i].owned);
    }
}

static inline const char *shown(struct slice replies)
{
    static char text[2048];
    size_t n = 0;

    assert_in_range(replies.len, 1, sizeof text);
    for (size_t i = 0; i + 2 < replies.len; i++)
        if (replies.data[i] != '\r')
            text[n++] = (char)(replies.data[i] == '\n' ? ' '
                               : replies.data[i]       ? replies.data[i]
                                                       : '0');
    text[n] = 0;
    return text;
}

static inline int try_run(struct slice commands)
{
    int r;

    scene.replies.len = 0;
    r = redis_run(commands, &scene.in, &scene.replies);
    keep_changes();
    return r;
}

static inline const char *run(const char *text)
{
    assert_int_equal(try_run(encode(text)), 0);
    return shown(buf_slice(&scene.replies));
}

/* The commands give these replies, and write exactly these keys. */
#define expect(text, replies, keys)                                                                \
    do {                                                                                           \
        assert_string_equal(run(text), replies);                                                   \
        assert_string_equal(scene.changed, keys);                                                  \
    } while (0)

#endif
