/* A record as the data file or the log may hand it out. The first byte says how: bit 0, the
 * checksum is made right, so that the fields are reached; otherwise the bytes are looked at as they
 * are. A record that is accepted must be one that this code would have written, and a peek at it
 * must show the same header.
 */
#include "proto/base/bytes.h"
#include "proto/base/err.h"
#include "storage/record.h"
#include "tests/fuzz/fuzz_check.h"

#define CRC_OFFSET 4u

static const uint8_t key[] = "any store key";

static uint32_t crc32c(uint32_t crc, const uint8_t *data, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        crc ^= data[i];
        for (int k = 0; k < 8; k++)
            crc = crc >> 1 ^ (crc & 1 ? 0x82f63b78u : 0);
    }
    return crc;
}

static void seal(uint8_t *record, size_t len)
{
    uint32_t crc = crc32c(~0u, key, sizeof(key));

    bytes_put_le(record + CRC_OFFSET, 0, 4);
    bytes_put_le(record + CRC_OFFSET, ~crc32c(crc, record, len), 4);
}

static void assert_encodes_to(const struct state *state, struct slice record)
{
    uint8_t header[RECORD_HEADER_BYTES_MAX];
    size_t len = record_header_bytes(state);

    FUZZ_CHECK(len + state->value.len == record.len && state->value.data == record.data + len);
    record_header_encode(slice_of(key, sizeof(key)), state, header);
    FUZZ_CHECK(memcmp(header, record.data, len) == 0);
}

static void look_at(struct slice record)
{
    struct state state, peeked;
    bool has_header = record_peek(record, &peeked);
    int r = record_decode(slice_of(key, sizeof(key)), record, &state);

    FUZZ_CHECK(r == 0 || r == -ERR_CORRUPT || r == -ERR_FORMAT);
    if (r < 0)
        return;
    FUZZ_CHECK(has_header && state_is_sound(&state));
    FUZZ_CHECK(state.kind == STATE_STRONG || (state.kind == STATE_LWW && !state.origin.hlc &&
                                              !state.origin.actor && !state.request_id));
    assert_encodes_to(&state, record);
    peeked.value = state.value;
    assert_encodes_to(&peeked, record);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    uint8_t *record;

    if (size < 2)
        return 0;
    record = malloc(size - 1);
    FUZZ_CHECK(record);
    memcpy(record, data + 1, size - 1);
    if ((data[0] & 1) && size - 1 >= CRC_OFFSET + 4)
        seal(record, size - 1);
    look_at(slice_of(record, size - 1));
    free(record);
    return 0;
}
