/* test_record: the formats on disk, byte for byte, and what becomes of damaged ones. */
#include "proto/base/err.h"
#include "storage/record.h"
#include "tests/unit/readme.h"

static const struct key sample_key = {.bucket = 0x01020304,
                                      .partition = {(const uint8_t *)"user", 4},
                                      .sort = {(const uint8_t *)"7", 1}};

static void a_store_key_has_this_layout(void **state)
{
    static const uint8_t golden[] = {0x11, 0x22, 0x33, 0x44, 0x55, 0x66, 0x77, 0x88, 0x01, 0x02,
                                     0x03, 0x04, 0x00, 0x04, 'u',  's',  'e',  'r',  '7'};
    uint8_t out[STORE_KEY_BYTES_MAX];

    assert_int_equal(store_key_encode(0x1122334455667788u, &sample_key, out), sizeof(golden));
    assert_memory_equal(out, golden, sizeof(golden));
}

static void a_store_key_decodes_to_what_it_was(void **state)
{
    uint8_t out[STORE_KEY_BYTES_MAX];
    struct key key;
    uint64_t token;
    size_t len = store_key_encode(42, &sample_key, out);

    assert_int_equal(store_key_decode(slice_of(out, len), &token, &key), 0);
    assert_int_equal(token, 42);
    assert_int_equal(key.bucket, sample_key.bucket);
    assert_true(slice_equal(key.partition, sample_key.partition));
    assert_true(slice_equal(key.sort, sample_key.sort));
}

static void damaged_store_keys_are_corrupt(void **state)
{
    uint8_t out[STORE_KEY_BYTES_MAX + 1] = {0};
    struct key key;
    uint64_t token;
    size_t len = store_key_encode(42, &sample_key, out);

    for (size_t n = 0; n <= STORE_KEY_HEADER_BYTES + 3; n++) /* cut inside the partition key */
        assert_int_equal(store_key_decode(slice_of(out, n), &token, &key), -ERR_CORRUPT);
    assert_int_equal(store_key_decode(slice_of(out, sizeof(out)), &token, &key), -ERR_CORRUPT);
    out[13] = 0;
    assert_int_equal(store_key_decode(slice_of(out, len), &token, &key), -ERR_CORRUPT);
    out[12] = 0xff;
    assert_int_equal(store_key_decode(slice_of(out, len), &token, &key), -ERR_CORRUPT);
}

static void keys_sort_by_token_then_bucket_then_key(void **state)
{
    const struct key a = {.bucket = 1, .partition = slice_of("b", 1)};
    const struct key b = {.bucket = 2, .partition = slice_of("a", 1)};
    const struct key c = {.bucket = 2, .partition = slice_of("a", 1), .sort = slice_of("\0", 1)};
    const struct {
        uint64_t token;
        const struct key *key;
    } order[] = {{0, &b}, {1, &a}, {1, &b}, {1, &c}, {256, &a}, {UINT64_MAX, &a}};
    uint8_t x[STORE_KEY_BYTES_MAX], y[STORE_KEY_BYTES_MAX];

    for (size_t i = 0; i + 1 < ARRAY_LEN(order); i++) {
        size_t n = store_key_encode(order[i].token, order[i].key, x);
        size_t m = store_key_encode(order[i + 1].token, order[i + 1].key, y);

        assert_true(slice_compare(slice_of(x, n), slice_of(y, m)) < 0);
    }
}

/* A record of sample_key under token 42. */
static size_t sample_record(uint8_t *store_key, size_t *ret_key_len, uint8_t *record, bool deleted)
{
    struct state s = {.kind = STATE_LWW,
                      .deleted = deleted,
                      .version = {.hlc = 0x0102030405060708u, .actor = 0x1112131415161718u},
                      .value = deleted ? (struct slice){0} : slice_of("value", 5)};

    *ret_key_len = store_key_encode(42, &sample_key, store_key);
    record_header_encode(slice_of(store_key, *ret_key_len), &s, record);
    memcpy(record + RECORD_HEADER_BYTES, "value", 5);
    return RECORD_HEADER_BYTES + s.value.len;
}

static void a_record_has_this_layout(void **state)
{
    static const uint8_t golden[] = {1,    1,    0,    0,    /* checksum: */ 0,
                                     0,    0,    0,    0x08, 0x07,
                                     0x06, 0x05, 0x04, 0x03, 0x02,
                                     0x01, 0x18, 0x17, 0x16, 0x15,
                                     0x14, 0x13, 0x12, 0x11, 'v',
                                     'a',  'l',  'u',  'e'};
    uint8_t key[STORE_KEY_BYTES_MAX], record[64], zeroed[64];
    size_t key_len, len = sample_record(key, &key_len, record, false);

    assert_int_equal(len, sizeof(golden));
    memcpy(zeroed, record, len);
    memset(zeroed + 4, 0, 4);
    assert_memory_equal(zeroed, golden, len);
    /* CRC-32C of key, header and value, computed with another program. */
    assert_int_equal(record[4] | record[5] << 8 | record[6] << 16 | (uint32_t)record[7] << 24,
                     0x44478bc4u);
}

static void a_record_decodes_to_what_it_was(void **state)
{
    uint8_t key[STORE_KEY_BYTES_MAX], record[64];
    size_t key_len, len = sample_record(key, &key_len, record, false);
    struct state s;

    assert_int_equal(record_decode(slice_of(key, key_len), slice_of(record, len), &s), 0);
    assert_int_equal(s.kind, STATE_LWW);
    assert_false(s.deleted);
    assert_true(s.version.hlc == 0x0102030405060708u && s.version.actor == 0x1112131415161718u);
    assert_true(slice_equal(s.value, slice_of("value", 5)));
    len = sample_record(key, &key_len, record, true);
    assert_int_equal(record_decode(slice_of(key, key_len), slice_of(record, len), &s), 0);
    assert_true(s.deleted && s.value.len == 0);
}

static void every_flipped_bit_is_noticed(void **state)
{
    uint8_t key[STORE_KEY_BYTES_MAX], record[64];
    size_t key_len, len = sample_record(key, &key_len, record, false);
    struct state s;

    for (size_t i = 0; i < 8 * (len + key_len); i++) {
        uint8_t *byte = i / 8 < len ? &record[i / 8] : &key[i / 8 - len];

        *byte ^= (uint8_t)(1 << i % 8);
        assert_int_equal(record_decode(slice_of(key, key_len), slice_of(record, len), &s),
                         -ERR_CORRUPT);
        *byte ^= (uint8_t)(1 << i % 8);
    }
    for (size_t n = 0; n < len; n++)
        assert_int_equal(record_decode(slice_of(key, key_len), slice_of(record, n), &s),
                         -ERR_CORRUPT);
}

static uint32_t crc32c(uint32_t crc, const uint8_t *data, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        crc ^= data[i];
        for (int k = 0; k < 8; k++)
            crc = crc >> 1 ^ (crc & 1 ? 0x82f63b78u : 0);
    }
    return crc;
}

/* Makes the checksum of a record of sample_key right, bit by bit, and decodes it. */
static int seal_and_decode(uint8_t *record, size_t len, struct state *ret)
{
    uint8_t key[STORE_KEY_BYTES_MAX];
    size_t key_len = store_key_encode(42, &sample_key, key);
    uint32_t crc;

    memset(record + 4, 0, 4);
    crc = ~crc32c(crc32c(~0u, key, key_len), record, len);
    for (unsigned i = 0; i < 4; i++)
        record[4 + i] = (uint8_t)(crc >> (8 * i));
    return record_decode(slice_of(key, key_len), slice_of(record, len), ret);
}

/* Decodes the sample with one byte of its header changed. */
static int decode_with(size_t at, uint8_t byte)
{
    uint8_t key[STORE_KEY_BYTES_MAX], record[64];
    size_t key_len, len = sample_record(key, &key_len, record, false);
    struct state s;

    record[at] = byte;
    return seal_and_decode(record, len, &s);
}

static void what_a_later_version_wrote_is_told_from_damage(void **state)
{
    assert_int_equal(decode_with(0, 1), 0);
    assert_int_equal(decode_with(0, 3), -ERR_FORMAT);
    assert_int_equal(decode_with(0, 2), -ERR_CORRUPT); /* format 2 without any field */
    assert_int_equal(decode_with(0, 0), -ERR_CORRUPT);
    assert_int_equal(decode_with(1, 2), -ERR_FORMAT); /* a bucket kind of the future */
    assert_int_equal(decode_with(1, 4), -ERR_FORMAT);
    assert_int_equal(decode_with(1, 0), -ERR_CORRUPT);
    assert_int_equal(decode_with(2, 2), -ERR_CORRUPT);
    assert_int_equal(decode_with(2, 1), -ERR_CORRUPT); /* a tombstone with a value */
    assert_int_equal(decode_with(3, 1), -ERR_CORRUPT);
}

static void facts_are_checked_like_records(void **state)
{
    uint8_t fact[FACT_HEADER_BYTES + 5];
    struct slice name = slice_of("ring", 4), value;

    fact_header_encode(name, slice_of("value", 5), fact);
    memcpy(fact + FACT_HEADER_BYTES, "value", 5);
    assert_int_equal(fact_decode(name, slice_of(fact, sizeof(fact)), &value), 0);
    assert_true(slice_equal(value, slice_of("value", 5)));
    assert_int_equal(fact_decode(slice_of("rinh", 4), slice_of(fact, sizeof(fact)), &value),
                     -ERR_CORRUPT);
    for (size_t i = 0; i < 8 * sizeof(fact); i++) {
        fact[i / 8] ^= (uint8_t)(1 << i % 8);
        assert_int_equal(fact_decode(name, slice_of(fact, sizeof(fact)), &value), -ERR_CORRUPT);
        fact[i / 8] ^= (uint8_t)(1 << i % 8);
    }
    for (size_t n = 0; n < sizeof(fact); n++)
        assert_int_equal(fact_decode(name, slice_of(fact, n), &value), -ERR_CORRUPT);
}

/* ---- format 2 ------------------------------------------------------------------------------ */

#define TIMED_HEADER_BYTES 32u
#define TIMED_BYTES 40u

/* Without its checksum. */
static const uint8_t timed[TIMED_BYTES + 1] = "\x02\x01\x02\x00\x00\x00\x00\x00"
                                              "\x08\x07\x06\x05\x04\x03\x02\x01"
                                              "\x18\x17\x16\x15\x14\x13\x12\x11"
                                              "\x26\x25\x24\x23\x22\x21\x00\x00"
                                              "8 bytes!";

static void a_record_with_a_moment_has_this_layout(void **state)
{
    uint8_t key[STORE_KEY_BYTES_MAX], golden[TIMED_BYTES], header[TIMED_HEADER_BYTES];
    struct slice store_key = slice_of(key, store_key_encode(42, &sample_key, key));
    struct state s;

    for (int hollow = 0; hollow < 2; hollow++) {
        memcpy(golden, timed, TIMED_BYTES);
        golden[2] = hollow ? 6 : 2;
        assert_int_equal(seal_and_decode(golden, TIMED_BYTES, &s), 0);
        assert_true(s.version.hlc == 0x0102030405060708u && s.version.actor == 0x1112131415161718u);
        assert_true(s.expires_ms == 0x212223242526u && s.hollow == hollow && !s.deleted);
        assert_true(slice_equal(s.value, slice_str("8 bytes!")));
        assert_int_equal(record_header_bytes(&s), sizeof(header));
        record_header_encode(store_key, &s, header);
        assert_memory_equal(header, golden, sizeof(header));
    }
}

static void every_flipped_bit_of_format_2_is_noticed(void **state)
{
    uint8_t key[STORE_KEY_BYTES_MAX], record[TIMED_BYTES];
    struct slice store_key = slice_of(key, store_key_encode(42, &sample_key, key));
    struct state s;

    memcpy(record, timed, TIMED_BYTES);
    assert_int_equal(seal_and_decode(record, TIMED_BYTES, &s), 0);
    for (size_t i = 0; i < 8 * sizeof(record); i++) {
        record[i / 8] ^= (uint8_t)(1 << i % 8);
        assert_int_equal(record_decode(store_key, slice_of(record, TIMED_BYTES), &s), -ERR_CORRUPT);
        record[i / 8] ^= (uint8_t)(1 << i % 8);
    }
}

static void strong_fields_in_other_kinds_read_as_newer_and_nonsense_as_damage(void **state)
{
    static const struct {
        uint8_t format, flags, len;
        int want;
    } cases[] = {
        {2, 2, 32, 0}, /* an empty value */
        {2, 8, 40, -ERR_FORMAT},
        {2, 16, 40, -ERR_FORMAT},
        {2, 2 | 8 | 16, 40, -ERR_FORMAT},
        {3, 2, 40, -ERR_FORMAT},
        {1, 8, 40, -ERR_CORRUPT},
        {1, 2, 40, -ERR_CORRUPT},
        {2, 2 | 32, 40, -ERR_CORRUPT},
        {2, 2, 31, -ERR_CORRUPT},     /* cut inside the moment */
        {2, 2 | 1, 32, -ERR_CORRUPT}, /* a tombstone with a moment */
        {2, 2 | 4, 39, -ERR_CORRUPT}, /* hollow, with too short a hash */
        {2, 4, 32, -ERR_CORRUPT},     /* hollow, without a moment */
    };
    uint8_t record[TIMED_BYTES];
    struct state s;

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        memcpy(record, timed, TIMED_BYTES);
        record[0] = cases[i].format;
        record[2] = cases[i].flags;
        assert_int_equal(seal_and_decode(record, cases[i].len, &s), cases[i].want);
    }
    memcpy(record, timed, TIMED_BYTES);
    record[30] = 1; /* a moment of 2^48 or more */
    assert_int_equal(seal_and_decode(record, TIMED_BYTES, &s), -ERR_CORRUPT);
    memset(record + RECORD_HEADER_BYTES, 0, 8);
    assert_int_equal(seal_and_decode(record, TIMED_BYTES, &s), -ERR_CORRUPT);
}

static void a_peek_needs_the_whole_header(void **state)
{
    struct state s;

    for (size_t len = 0; len <= TIMED_BYTES; len++)
        assert_int_equal(record_peek(slice_of(timed, len), &s), len >= TIMED_HEADER_BYTES);
    assert_true(s.expires_ms == 0x212223242526u && s.version.hlc == 0x0102030405060708u);
}

static void the_readme_shows_a_record_with_a_moment(void **state)
{
    const struct key user = {.bucket = 1, .partition = slice_str("user:1")};
    const struct state s = {.kind = STATE_LWW,
                            .version = {0x019b76daa8000001u, 0x0102030405060000u},
                            .expires_ms = 1767226200000u,
                            .value = slice_str("hello")};
    uint8_t key[STORE_KEY_BYTES_MAX], record[TIMED_HEADER_BYTES + 5];

    record_header_encode(slice_of(key, store_key_encode(0xfbaf295e42a58153u, &user, key)), &s,
                         record);
    memcpy(record + TIMED_HEADER_BYTES, s.value.data, s.value.len);
    assert_in_readme("storage/README.md", record, sizeof(record));
}

/* ---- strong records ------------------------------------------------------------------------ */

#define STRONG_BYTES 64u

/* With all fields, and without its checksum. */
static const uint8_t strong[STRONG_BYTES + 1] = "\x02\x03\x1a\x00\x00\x00\x00\x00"
                                                "\x08\x07\x06\x05\x04\x03\x02\x01"
                                                "\x18\x17\x16\x15\x14\x13\x12\x11"
                                                "\x26\x25\x24\x23\x22\x21\x00\x00"
                                                "\x38\x37\x36\x35\x34\x33\x32\x31"
                                                "\x48\x47\x46\x45\x44\x43\x42\x41"
                                                "\x58\x57\x56\x55\x54\x53\x52\x51"
                                                "8 bytes!";

static void a_strong_record_has_this_layout(void **state)
{
    uint8_t key[STORE_KEY_BYTES_MAX], golden[STRONG_BYTES], header[RECORD_HEADER_BYTES_MAX];
    struct state s;

    memcpy(golden, strong, STRONG_BYTES);
    assert_int_equal(seal_and_decode(golden, STRONG_BYTES, &s), 0);
    assert_int_equal(s.kind, STATE_STRONG);
    assert_true(s.version.hlc == 0x0102030405060708u && s.version.actor == 0x1112131415161718u);
    assert_true(s.origin.hlc == 0x3132333435363738u && s.origin.actor == 0x4142434445464748u);
    assert_true(s.expires_ms == 0x212223242526u && s.request_id == 0x5152535455565758u);
    assert_true(slice_equal(s.value, slice_str("8 bytes!")));
    assert_int_equal(record_header_bytes(&s), sizeof(header));
    record_header_encode(slice_of(key, store_key_encode(42, &sample_key, key)), &s, header);
    assert_memory_equal(header, golden, sizeof(header));
    for (size_t len = 0; len <= STRONG_BYTES; len++)
        assert_int_equal(record_peek(slice_of(golden, len), &s), len >= sizeof(header));
}

static void a_strong_record_has_only_the_fields_that_say_something(void **state)
{
    static const struct {
        struct state s;
        uint8_t format, flags, header_bytes;
    } cases[] = {
        {{.origin = {5, 9}}, 1, 0, 24},
        {{.origin = {5, 9}, .deleted = true}, 1, 1, 24},
        {{.origin = {5, 9}, .request_id = 7}, 2, 16, 32},
        {{.origin = {5, 8}}, 2, 8, 40},
        {{.origin = {0, 0}}, 2, 8, 40},
        {{.origin = {4, 9}, .request_id = 7, .deleted = true}, 2, 1 | 8 | 16, 48},
        {{.origin = {5, 9}, .request_id = 7, .expires_ms = 3}, 2, 2 | 16, 40},
        {{.origin = {4, 6}, .expires_ms = 3}, 2, 2 | 8, 48},
    };
    uint8_t key[STORE_KEY_BYTES_MAX], record[RECORD_HEADER_BYTES_MAX];
    struct slice store_key = slice_of(key, store_key_encode(42, &sample_key, key));

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct state s = cases[i].s, read;

        s.kind = STATE_STRONG;
        s.version = (struct version){5, 9};
        assert_int_equal(record_header_bytes(&s), cases[i].header_bytes);
        record_header_encode(store_key, &s, record);
        assert_int_equal(record[0], cases[i].format);
        assert_int_equal(record[2], cases[i].flags);
        assert_int_equal(record_decode(store_key, slice_of(record, cases[i].header_bytes), &read),
                         0);
        assert_int_equal(version_compare(read.origin, s.origin), 0);
        assert_int_equal(read.request_id, s.request_id);
        assert_int_equal(read.expires_ms, s.expires_ms);
        assert_int_equal(read.value.len, 0);
    }
}

static void a_strong_record_that_no_writer_makes_is_damaged(void **state)
{
    uint8_t record[STRONG_BYTES];
    struct state s;

    memcpy(record, strong, STRONG_BYTES);
    assert_int_equal(seal_and_decode(record, RECORD_HEADER_BYTES_MAX - 1, &s), -ERR_CORRUPT);
    record[0] = RECORD_FORMAT_PLAIN;
    assert_int_equal(seal_and_decode(record, STRONG_BYTES, &s), -ERR_CORRUPT);
    memcpy(record, strong, STRONG_BYTES);
    memcpy(record + 32, strong + 8, RECORD_ORIGIN_BYTES); /* the version as origin */
    assert_int_equal(seal_and_decode(record, STRONG_BYTES, &s), -ERR_CORRUPT);
    memcpy(record, strong, STRONG_BYTES);
    memset(record + 48, 0, RECORD_REQUEST_ID_BYTES);
    assert_int_equal(seal_and_decode(record, STRONG_BYTES, &s), -ERR_CORRUPT);
}

/* Decodes an intent without optional fields, with this start of its header. */
static int decode_intent(const char *start, size_t value_len, struct state *ret)
{
    static uint8_t record[RECORD_HEADER_BYTES_MAX + STATE_INTENT_BYTES];

    memcpy(record, strong, RECORD_HEADER_BYTES + RECORD_MOMENT_BYTES);
    memcpy(record, start, 3);
    return seal_and_decode(record, RECORD_HEADER_BYTES + value_len, ret);
}

static void an_intent_has_format_3(void **state)
{
    uint8_t header[RECORD_HEADER_BYTES_MAX];
    struct state s;

    assert_int_equal(decode_intent("\x03\x03\x20", STATE_INTENT_BYTES, &s), 0);
    assert_true(s.intent && s.kind == STATE_STRONG && s.value.len == STATE_INTENT_BYTES);
    record_header_encode(slice_str("key"), &s, header);
    assert_memory_equal(header, "\x03\x03\x20", 4);
}

static void an_intent_that_no_writer_makes_is_refused(void **state)
{
    size_t len = STATE_INTENT_BYTES;
    struct state s;

    assert_int_equal(decode_intent("\x03\x03\x20", len - 1, &s), -ERR_CORRUPT);
    assert_int_equal(decode_intent("\x02\x03\x20", len, &s), -ERR_CORRUPT);
    assert_int_equal(decode_intent("\x03\x03\x00", len, &s), -ERR_CORRUPT);     /* no flag */
    assert_int_equal(decode_intent("\x03\x03\x21", len, &s), -ERR_CORRUPT);     /* deleted */
    assert_int_equal(decode_intent("\x03\x03\x22", len + 8, &s), -ERR_CORRUPT); /* a moment */
    assert_int_equal(decode_intent("\x03\x01\x20", len, &s), -ERR_FORMAT);
    assert_int_equal(decode_intent("\x04\x03\x20", len, &s), -ERR_FORMAT);
}

/* Releases read a format above 2 as newer. */
static void a_hash_or_set_has_format_3_and_its_type_in_the_flags(void **state)
{
    static const char *const starts[] = {"\x03\x03\x40", "\x03\x03\x80", "\x03\x01\x40",
                                         "\x03\x01\x82"};
    uint8_t header[RECORD_HEADER_BYTES_MAX];
    struct state s;

    for (size_t i = 0; i < ARRAY_LEN(starts); i++) {
        assert_int_equal(decode_intent(starts[i], 12, &s), 0);
        assert_true(!s.intent && s.type == (i % 2 ? TYPE_SET : TYPE_HASH));
        record_header_encode(slice_str("key"), &s, header);
        assert_memory_equal(header, starts[i], 4);
    }
}

static void a_type_that_no_writer_makes_is_refused(void **state)
{
    struct state s;

    assert_int_equal(decode_intent("\x01\x03\x40", 4, &s), -ERR_CORRUPT);
    assert_int_equal(decode_intent("\x03\x03\x41", 0, &s), -ERR_CORRUPT); /* deleted */
    assert_int_equal(decode_intent("\x03\x03\x60", STATE_INTENT_BYTES, &s), -ERR_CORRUPT);
    assert_int_equal(decode_intent("\x03\x03\xc0", 4, &s), -ERR_FORMAT);
    assert_int_equal(decode_intent("\x03\x01\x50", 12, &s), -ERR_FORMAT); /* lww, request id */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_store_key_has_this_layout),
        cmocka_unit_test(a_store_key_decodes_to_what_it_was),
        cmocka_unit_test(damaged_store_keys_are_corrupt),
        cmocka_unit_test(keys_sort_by_token_then_bucket_then_key),
        cmocka_unit_test(a_record_has_this_layout),
        cmocka_unit_test(a_record_decodes_to_what_it_was),
        cmocka_unit_test(every_flipped_bit_is_noticed),
        cmocka_unit_test(what_a_later_version_wrote_is_told_from_damage),
        cmocka_unit_test(facts_are_checked_like_records),
        cmocka_unit_test(a_record_with_a_moment_has_this_layout),
        cmocka_unit_test(every_flipped_bit_of_format_2_is_noticed),
        cmocka_unit_test(strong_fields_in_other_kinds_read_as_newer_and_nonsense_as_damage),
        cmocka_unit_test(a_peek_needs_the_whole_header),
        cmocka_unit_test(the_readme_shows_a_record_with_a_moment),
        cmocka_unit_test(a_strong_record_has_this_layout),
        cmocka_unit_test(a_strong_record_has_only_the_fields_that_say_something),
        cmocka_unit_test(a_strong_record_that_no_writer_makes_is_damaged),
        cmocka_unit_test(an_intent_has_format_3),
        cmocka_unit_test(an_intent_that_no_writer_makes_is_refused),
        cmocka_unit_test(a_hash_or_set_has_format_3_and_its_type_in_the_flags),
        cmocka_unit_test(a_type_that_no_writer_makes_is_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
