/* A block of a sorted run. The input first describes entries, which must read back as they were
 * added. Its last bytes then overwrite places in the block, and the checksum is made right, so
 * that the reader meets any structure. It must stay within the block.
 */
#include "proto/base/bytes.h"
#include "storage/runs/block.h"
#include "tests/fuzz/fuzz_check.h"

#define RUN_ID 7u
#define ENTRIES_MAX 256u
#define PATCHES 4u
#define PATCH_BYTES 3u
#define OFFSET_VALUES 6u

static const uint8_t high_bytes[] = {UINT8_MAX, UINT8_MAX};
static struct block_builder builder = {.page_bytes = 4096, .page_overhead = 16};
static struct block_entry added[ENTRIES_MAX];
static uint8_t headers[ENTRIES_MAX][RECORD_HEADER_BYTES_MAX];

static struct slice take(struct slice *in, size_t len)
{
    struct slice ret = slice_of(in->data, len < in->len ? len : in->len);

    *in = slice_of(in->data + ret.len, in->len - ret.len);
    return ret;
}

static struct block_entry take_entry(struct slice *in, uint8_t header[RECORD_HEADER_BYTES_MAX])
{
    const uint8_t *how = take(in, 3).data;
    struct block_entry entry = {.kind = how[0] % 4, .key = take(in, how[1] + 1u)};
    struct state state = {.kind = how[0] & 4 ? STATE_STRONG : STATE_LWW, .version.hlc = how[0]};

    if (entry.kind != BLOCK_RECORD)
        return entry;
    state.value = entry.value = take(in, how[2]);
    record_header_encode(entry.key, &state, header);
    entry.header = slice_of(header, record_header_bytes(&state));
    entry.codec = how[0] / 8u;
    return entry;
}

static size_t build(struct slice in)
{
    size_t n = 0;

    block_begin(&builder, (struct slice){0});
    while (in.len > 3 && n < ENTRIES_MAX) {
        added[n] = take_entry(&in, headers[n]);
        if (added[n].key.data[0] < UINT8_MAX &&
            (n == 0 || slice_compare(added[n - 1].key, added[n].key) < 0))
            n += block_add(&builder, &added[n]) > 0;
    }
    return n;
}

static void check_intact(struct slice bytes, size_t n)
{
    struct slice high = slice_of(high_bytes, sizeof(high_bytes));
    struct block_scratch scratch;
    struct block_entry e;
    struct block b;

    FUZZ_CHECK(!block_open(bytes, RUN_ID + 1, high, &b));
    FUZZ_CHECK(block_open(bytes, RUN_ID, high, &b) && b.n == n);
    for (size_t i = 0; i < n; i++) {
        FUZZ_CHECK(block_read(&b, i, &scratch, &e) && e.kind == added[i].kind);
        FUZZ_CHECK(slice_equal(e.key, added[i].key) && slice_equal(e.value, added[i].value));
        FUZZ_CHECK(slice_equal(e.header, added[i].header) && e.codec == added[i].codec);
        FUZZ_CHECK(block_count_below(&b, e.key) == i);
    }
}

static void seal(uint8_t *bytes, size_t len)
{
    size_t end = bytes_get_le(bytes + OFFSET_VALUES, 2);
    uint8_t prefix[8 + sizeof(high_bytes)];
    uint32_t crc;

    bytes_put_le(prefix, RUN_ID, 8);
    memcpy(prefix + 8, high_bytes, sizeof(high_bytes));
    crc = record_crc(~0u, prefix, sizeof(prefix));
    if (end >= 4 && end <= len)
        bytes_put_le(bytes, ~record_crc(crc, bytes + 4, end - 4), 4);
}

static void read_any(struct slice bytes)
{
    struct block_scratch scratch;
    struct block_entry e;
    struct block b;

    if (!block_open(bytes, RUN_ID, slice_of(high_bytes, sizeof(high_bytes)), &b))
        return;
    FUZZ_CHECK(block_count_below(&b, added[0].key) <= b.n);
    for (size_t i = 0; i < b.n; i++)
        if (block_read(&b, i, &scratch, &e) && e.value.len > 0)
            FUZZ_CHECK(e.value.data >= bytes.data &&
                       e.value.data + e.value.len <= bytes.data + bytes.len);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    size_t n =
        size > PATCHES * PATCH_BYTES ? build(slice_of(data, size - PATCHES * PATCH_BYTES)) : 0;
    size_t len = block_bytes(&builder);
    uint8_t *bytes = n > 0 ? malloc(len) : NULL;

    if (!bytes)
        return 0;
    block_finish(&builder, RUN_ID, slice_of(high_bytes, sizeof(high_bytes)), bytes);
    seal(bytes, len); /* changes nothing, or this file computes another checksum */
    check_intact(slice_of(bytes, len), n);
    for (const uint8_t *p = data + size - PATCHES * PATCH_BYTES; p < data + size;
         p += PATCH_BYTES) {
        bytes[bytes_get_le(p, 2) % len] = p[2];
        seal(bytes, len);
        read_any(slice_of(bytes, len));
    }
    free(bytes);
    return 0;
}
