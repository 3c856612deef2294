/* test_dictionary: one codec compresses the values of many buckets, each by its own dictionary. */
#include <stdio.h>

#include "proto/base/bytes.h"
#include "storage/key_filter.h"
#include "storage/runs/dictionary.h"
#include "storage/store.h"
#include "tests/unit/test.h"

#define N_BUCKETS 5u
#define SAMPLE_BYTES (16u << 10)
#define N_SAMPLES 400u /* of each bucket: more than SAMPLE_BYTES */

static struct trainer trainer;
static struct codec codec;
static uint32_t generation; /* a change makes all values unlike the earlier ones */

/* Returns the stored length of the bucket's i-th value, or 0 if it stays plain. */
static size_t round_trip(uint32_t bucket, unsigned i)
{
    static struct codec_buffer packed, expanded;
    uint8_t key[STORE_BAND_BYTES] = {0};
    uint32_t shop[] = {bucket, generation};
    char value[128];
    int len = snprintf(value, sizeof(value), "{\"shop\":\"%llx\",\"order\":%u,\"state\":\"sent\"}",
                       (unsigned long long)store_key_hash(slice_of(shop, sizeof(shop))), i);
    struct block_entry e = {.kind = BLOCK_RECORD,
                            .key = slice_of(key, sizeof(key)),
                            .value = slice_of(value, (size_t)len)};

    bytes_put_be(key + 8, bucket, 4);
    dictionary_compress(&codec, &trainer, &e, &packed);
    if (!e.dictionary)
        return 0;
    assert_int_equal(e.dictionary->bucket, bucket);
    assert_int_equal(dictionary_expand(&codec, e.dictionary, e.value, expanded.bytes), len);
    assert_memory_equal(expanded.bytes, value, (size_t)len);
    dictionary_unref(e.dictionary);
    return e.value.len;
}

static void a_codec_prepares_each_dictionary_once_until_it_rests(void **state)
{
    size_t stored[N_BUCKETS];

    dictionary_trainer_init(&trainer, SAMPLE_BYTES);
    for (unsigned i = 0; i < N_SAMPLES * N_BUCKETS; i++)
        round_trip(i % N_BUCKETS, i);
    for (uint32_t b = 0; b < N_BUCKETS; b++)
        assert_true((stored[b] = round_trip(b, 7)) > 0);
    assert_int_equal(codec.n_prepared, N_BUCKETS);

    dictionary_codec_rest(&codec);
    assert_int_equal(codec.n_prepared, 0);
    for (uint32_t b = N_BUCKETS; b-- > 0;)
        assert_int_equal(round_trip(b, 7), stored[b]);
    dictionary_codec_deinit(&codec);
    dictionary_trainer_deinit(&trainer);
}

static void a_small_bucket_gets_no_dictionary_until_it_has_grown(void **state)
{
    const unsigned n_values = N_SAMPLES / 10;
    uint64_t now_ms = 1;

    dictionary_trainer_init(&trainer, SAMPLE_BYTES);
    for (unsigned compaction = 0; compaction < 100; compaction++) {
        for (unsigned i = 0; i < n_values; i++)
            assert_int_equal(round_trip(0, i), 0);
        dictionary_trainer_tick(&trainer, now_ms);
        dictionary_trainer_tick(&trainer, now_ms += DICTIONARY_SAMPLING_MS);
        assert_int_equal(trainer.n_sampled_bytes, 0);
    }
    for (unsigned i = 0; i < N_SAMPLES; i++) {
        round_trip(0, i);
        dictionary_trainer_tick(&trainer, now_ms += DICTIONARY_SAMPLING_MS / N_SAMPLES);
    }
    assert_true(round_trip(0, 7) > 0);
    dictionary_codec_deinit(&codec);
    dictionary_trainer_deinit(&trainer);
}

static void a_bucket_with_a_dictionary_has_all_the_time_for_its_next_one(void **state)
{
    uint64_t now_ms = 1;
    size_t unlike;

    dictionary_trainer_init(&trainer, SAMPLE_BYTES);
    for (unsigned i = 0; i < 10 * N_SAMPLES; i++)
        round_trip(0, i);
    generation++;
    unlike = round_trip(0, 7);
    for (unsigned i = 0; i < 200 * N_SAMPLES; i++) {
        round_trip(0, i);
        dictionary_trainer_tick(&trainer, now_ms += DICTIONARY_SAMPLING_MS);
    }
    assert_in_range(round_trip(0, 7), 1, unlike - 1);
    dictionary_codec_deinit(&codec);
    dictionary_trainer_deinit(&trainer);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_codec_prepares_each_dictionary_once_until_it_rests),
        cmocka_unit_test(a_small_bucket_gets_no_dictionary_until_it_has_grown),
        cmocka_unit_test(a_bucket_with_a_dictionary_has_all_the_time_for_its_next_one),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
