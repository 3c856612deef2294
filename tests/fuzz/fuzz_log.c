/* A group of the log as a disk may hand it out. The first byte says how: bit 0, the header is made
 * whole around the rest as its records, checksum included, so that the walk over records is
 * reached; otherwise the bytes are looked at as they are. Whatever is accepted lies inside the
 * input, and a group that is accepted must be one that this code would have written. So must
 * a wipe, and the key of a state.
 */
#include "proto/base/err.h"
#include "storage/log/log_group.h"
#include "storage/log/log_record.h"
#include "tests/fuzz/fuzz_check.h"

#define ID 0x0123456789abcdefu

static void look_at_wipe(struct slice payload)
{
    struct store_range range;
    struct log_pieces p;
    uint64_t number;

    if (log_record_wipe_decode(payload, &range, &number) != 0)
        return;
    log_record_wipe(range, number, &p);
    for (size_t i = 0; i < p.n; i++) {
        FUZZ_CHECK(p.piece[i].len <= payload.len &&
                   slice_equal(p.piece[i], slice_of(payload.data, p.piece[i].len)));
        payload = slice_from(payload, p.piece[i].len);
    }
    FUZZ_CHECK(payload.len == 0);
}

/* No fuzzer guesses a record's checksum, so what follows the length is also tried as a key. */
static void look_at_state(struct slice payload)
{
    uint8_t again[STORE_KEY_BYTES_MAX];
    struct slice store_key;
    struct state state;
    struct key key;
    uint64_t token;
    int r = log_record_state_decode(payload, &store_key, &state);

    FUZZ_CHECK(r == 0 || r == -ERR_CORRUPT || r == -ERR_FORMAT);
    if (r < 0)
        store_key = slice_from(payload, payload.len < 2 ? payload.len : 2);
    if (store_key_decode(store_key, &token, &key) == 0)
        FUZZ_CHECK(slice_equal(store_key, slice_of(again, store_key_encode(token, &key, again))));
}

static void look_at_states(struct slice payload)
{
    uint8_t again[STORE_KEY_BYTES_MAX + LOG_STATE_LENGTH_BYTES + RECORD_HEADER_BYTES_MAX];
    struct slice store_key;
    struct state state;

    for (struct slice at = payload; log_record_states_take(&payload, &store_key, &state) == 0;
         at = payload) {
        size_t len = log_record_state_bytes(store_key, &state);

        log_record_states_head(store_key, &state, again);
        FUZZ_CHECK(at.len - payload.len == len + state.value.len);
        FUZZ_CHECK(memcmp(again, at.data, len) == 0);
    }
}

static void walk_records(struct slice records)
{
    size_t at = 0, before = 0;
    struct slice payload;
    uint64_t sum = 0;
    uint8_t type;
    int r;

    while ((r = log_record_next(records, &at, &type, &payload)) == 1) {
        uint8_t header[LOG_RECORD_HEADER_BYTES];

        for (size_t i = 0; i < payload.len; i++)
            sum += payload.data[i];
        FUZZ_CHECK(at == before + LOG_RECORD_HEADER_BYTES + payload.len && at <= records.len);
        log_record_encode(type, (uint32_t)payload.len, header);
        FUZZ_CHECK(memcmp(header, records.data + before, sizeof(header)) == 0);
        before = at;
        if (type == LOG_WIPE)
            look_at_wipe(payload);
        else if (type == LOG_STATE)
            look_at_state(payload);
        else if (type == LOG_STATES)
            look_at_states(payload);
    }
    FUZZ_CHECK((r == 0 && at == records.len) || (r == -ERR_CORRUPT && at == before));
    FUZZ_CHECK(sum != UINT64_MAX);
}

static void look_at(struct slice bytes, bool must)
{
    struct log_group g;
    bool is = log_group_decode(bytes, 0, &g);

    FUZZ_CHECK(is || !must);
    if (!is)
        return;
    FUZZ_CHECK(g.length <= bytes.len - LOG_GROUP_HEADER_BYTES && g.log_id && g.seq);
    FUZZ_CHECK(log_group_decode(bytes, g.log_id, &g) && !log_group_decode(bytes, ~g.log_id, &g));
    walk_records(slice_of(bytes.data + LOG_GROUP_HEADER_BYTES, g.length));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size < 2)
        return 0;
    if (!(data[0] & 1)) {
        look_at(slice_of(data + 1, size - 1), false);
        return 0;
    }
    struct log_group g = {
        .format = 1, .log_id = ID, .generation = 1, .seq = 1 + data[0], .count = 1};
    uint8_t *group = malloc(LOG_GROUP_HEADER_BYTES + size - 1);
    struct iovec records;

    FUZZ_CHECK(group);
    memcpy(group + LOG_GROUP_HEADER_BYTES, data + 1, size - 1);
    g.length = (uint32_t)(size - 1);
    records = (struct iovec){.iov_base = group + LOG_GROUP_HEADER_BYTES, .iov_len = size - 1};
    log_group_encode(&g, &records, 1, group);
    look_at(slice_of(group, LOG_GROUP_HEADER_BYTES + size - 1), true);
    free(group);
    return 0;
}
