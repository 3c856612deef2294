/* wire_sample_feed: the samples of catch-ups, changes and journals. */
#include "tests/unit/proto/wire_sample.h"

#define SLICE(text)                                                                                \
    {                                                                                              \
        (const uint8_t *)(text), sizeof(text) - 1                                                  \
    }
#define RANGE_BUCKET (BUCKET_OWN | (uint32_t)SCHEME_RANGE << BUCKET_NUMBER_BITS | 7)

static const uint32_t partitions[] = {1030, 1030, 1044}, lost[] = {2}, risen[] = {0, 1};
static const uint64_t ahead[] = {0, 1ull << 40, 3}, settled[] = {1ull << 60, 5};
static const struct slice bounds[] = {SLICE(""),  SLICE("g"), SLICE("h"),
                                      SLICE("n"), SLICE("n"), SLICE("")};
static const struct wire_changes_request changes = {
    .bucket = RANGE_BUCKET,
    .feed = 0xfeed00000001,
    .node = {{1, [15] = 2}},
    .journal = 0xabc0000003,
    .wait_ms = 4000,
    .range = {.prefix = SLICE("pre"), .from = SLICE("from"), .to = SLICE("to")},
    .key_start = SLICE("start"),
    .key_end = SLICE("the end"),
    .keys_only = true,
    .position = 1ull << 50,
    .partitions = partitions,
    .n_partitions = 3,
    .ahead = ahead,
    .bounds = bounds,
    .n_bounds = 6};
static const struct wire_record records[] = {
    {{7, SLICE("put"), SLICE("sort")},
     {.kind = STATE_LWW, .version = {11, 12}, .expires_ms = 13, .value = SLICE("value")}},
    {{7, SLICE("gone"), SLICE("")}, {.kind = STATE_LWW, .deleted = true, .version = {14, 15}}}};

void sample_feed_requests(struct wire_request out[SAMPLE_FEED_REQUESTS])
{
    static const struct wire_selection keys = {.low = SLICE("g"), .high = SLICE("n")};
    static const struct wire_since since = {.feed = 0xfeed00000001,
                                            .epoch = 21,
                                            .time = 1ull << 61,
                                            .lists = true,
                                            .deletes = true,
                                            .area = 22,
                                            .probes = true,
                                            .node = {{3, [15] = 4}},
                                            .replica = 2,
                                            .timeline = {23, 24}};

    out[0].op = out[1].op = OP_SCAN;
    out[0].key.bucket = RANGE_BUCKET;
    out[0].u.scan = (struct wire_scan_request){.is_range = true, .select = &keys, .since = &since};
    out[1].key.bucket = 7;
    out[1].level = LEVEL_ALL;
    out[1].u.scan =
        (struct wire_scan_request){.is_range = true, .range.key = SLICE("key"), .since = &since};
    out[2].op = OP_CHANGES;
    out[2].u.changes = &changes;
}

void sample_feed_responses(struct wire_response out[SAMPLE_FEED_RESPONSES])
{
    static const struct wire_source source = {
        1030, 22, SLICE("g"), SLICE("n"), {{5, [15] = 6}}, 31, 32, 33, 34, 35, {36, 37}, true};
    static const struct wire_advance advance = {1, {42, 43}};

    out[0].type = RESULT_SCAN;
    out[0].u.scan =
        (struct wire_scan_result){.records = records, .n_records = 2, .source = &source};
    out[1].type = RESULT_CHANGES;
    out[1].u.changes = (struct wire_changes_result){.records = records,
                                                    .n_records = 2,
                                                    .position = 41,
                                                    .lost = lost,
                                                    .n_lost = 1,
                                                    .risen = risen,
                                                    .n_risen = 2,
                                                    .settled = settled,
                                                    .at_end = true,
                                                    .advances = &advance,
                                                    .n_advances = 1};
}

void sample_feed_peers(struct wire_peer out[SAMPLE_FEED_PEERS])
{
    static const struct wire_noted noted[] = {
        {.at = 51, .span = 2, .key = {7, SLICE("key"), SLICE("sort")}, .incarnation = 52},
        {.at = 53, .span = 1, .settled = 54, .timeline = {56, 57}}};

    out[0].type = PEER_SCAN;
    out[0].u.scan = (struct wire_scan){
        .bucket = 7, .is_range = true, .feed = 0xfeed00000001, .since = 61, .probes = true};
    out[1].type = PEER_SCAN_REPLY;
    out[1].u.scan_reply = (struct wire_scan_reply){.place = {71, 72, 73, 74, 75, {76, 77}}};
    out[2].type = PEER_JOURNAL;
    out[2].u.journal = (struct wire_journal){&changes, SLICE("\0\3in/")};
    out[3].type = PEER_JOURNAL_REPLY;
    out[3].u.journal_reply = (struct wire_journal_reply){
        .noted = noted, .n_noted = 2, .position = 55, .lost = lost, .n_lost = 1, .at_end = true};
}
