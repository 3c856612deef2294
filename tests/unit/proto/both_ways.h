/* both_ways: whether the direct codecs agree with protobuf-c (proto/wire/wire_codecs.h), for the
 * unit test and the fuzzers. */
#ifndef QUOIT_TESTS_UNIT_BOTH_WAYS_H
#define QUOIT_TESTS_UNIT_BOTH_WAYS_H

#include "proto/wire/wire_codecs.h"

/* Compares two structs word by word, so that no member can be forgotten. They may differ only in
 * where a slice points: `direct` into the body, and `general` at a copy of the same bytes. */
static inline bool structs_agree(const void *direct, const void *general, size_t len,
                                 struct slice body)
{
    const uint8_t *a = direct, *b = general;

    for (size_t at = 0; at < len; at += sizeof(void *)) {
        struct slice x, y;
        uintptr_t offset;

        if (memcmp(a + at, b + at, sizeof(uintptr_t)) == 0)
            continue;
        if (len - at < sizeof(x))
            return false;
        memcpy(&x, a + at, sizeof(x));
        memcpy(&y, b + at, sizeof(y));
        offset = (uintptr_t)x.data - (uintptr_t)body.data;
        if (offset >= body.len || x.len == 0 || x.len > body.len - offset || !slice_equal(x, y))
            return false;
    }
    return true;
}

/* NAME_packs_agree: the direct way declines the message, or gives the same outcome and bytes.
 * NAME_ways_agree: it declines the body, or reads the same; and what was read packs the same. */
#define BOTH_WAYS(name)                                                                            \
    static inline bool name##_packs_agree(const struct wire_##name *msg)                           \
    {                                                                                              \
        struct buf direct = {0}, general = {0};                                                    \
        int r = wire_direct_pack_##name(msg, &direct);                                             \
        bool agree = r == WIRE_NOT_DIRECT || r == wire_general_pack_##name(msg, &general);         \
                                                                                                   \
        agree = agree && slice_equal(buf_slice(&direct), buf_slice(&general));                     \
        buf_deinit(&direct);                                                                       \
        buf_deinit(&general);                                                                      \
        return agree;                                                                              \
    }                                                                                              \
                                                                                                   \
    static inline bool name##_ways_agree(struct slice body)                                        \
    {                                                                                              \
        struct wire_##name direct, general;                                                        \
        struct arena arena;                                                                        \
        bool agree = true;                                                                         \
        int r;                                                                                     \
                                                                                                   \
        memset(&direct, 0xa5, sizeof(direct));                                                     \
        arena_init(&arena, WIRE_ARENA_BUDGET_ANY(body.len));                                       \
        r = wire_general_unpack_##name(body, &arena, &general);                                    \
        if (wire_direct_unpack_##name(body, &direct))                                              \
            agree = r == 0 && structs_agree(&direct, &general, sizeof(direct), body);              \
        agree = agree && name##_packs_agree(&general);                                             \
        arena_deinit(&arena);                                                                      \
        return agree;                                                                              \
    }

BOTH_WAYS(request)
BOTH_WAYS(response)

#endif
