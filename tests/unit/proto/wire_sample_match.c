/* wire_sample_match: the samples of match pages and lookups. */
#include "tests/unit/proto/wire_sample.h"

#define SLICE(text)                                                                                \
    {                                                                                              \
        (const uint8_t *)(text), sizeof(text) - 1                                                  \
    }

static const struct wire_tally tally = {.n_read = 1ull << 40,
                                        .n_not_json = 3,
                                        .lacking = {4, 5},
                                        .n_lacking = 2,
                                        .numbers = {6, 7},
                                        .n_numbers = 2,
                                        .texts = {8, 9},
                                        .n_texts = 2,
                                        .is_sifted = true,
                                        .skipped = {10, 11},
                                        .n_skipped = 2,
                                        .skipped_types = {16, 96},
                                        .n_skipped_types = 2,
                                        .unsummed = {12, 13},
                                        .n_unsummed = 2,
                                        .notes = {14, 15},
                                        .n_notes = 2};

void sample_match_requests(struct wire_request out[SAMPLE_MATCH_REQUESTS])
{
    static const struct wire_selection keys = {.key_start = SLICE("g"), .key_end = SLICE("n")};
    static const struct wire_question page = {
        .program = SLICE("program"), .index = 21, .exact = SLICE("exact"), .qualified = 5};
    static const struct wire_question lookup = {.program = SLICE("program"),
                                                .entries = 8,
                                                .sought = SLICE("sixteen of bytes"),
                                                .low = SLICE("low"),
                                                .high = SLICE("high"),
                                                .reverse = true};

    out[0].op = out[1].op = OP_SCAN;
    out[0].key.bucket = out[1].key.bucket = 7;
    out[0].u.scan = (struct wire_scan_request){
        .is_range = true, .partition = 3, .n_partitions = 64, .select = &keys, .question = &page};
    out[1].u.scan = (struct wire_scan_request){.is_range = true, .question = &lookup};
}

void sample_match_responses(struct wire_response out[SAMPLE_MATCH_RESPONSES])
{
    out[0].type = RESULT_SCAN;
    out[0].u.scan = (struct wire_scan_result){.count = 2,
                                              .folded = SLICE("fold"),
                                              .tally = &tally,
                                              .position = SLICE("position"),
                                              .n_stale = 3};
}

void sample_match_peers(struct wire_peer out[SAMPLE_MATCH_PEERS])
{
    static const struct wire_sieve sieve = {
        SLICE("program"), 21,         SLICE("\0\1p"), SLICE("g"),     SLICE("n"), true,
        SLICE("until"),   1ull << 63, 1ull << 62,     SLICE("exact"), 5,          6};
    static const struct wire_sieved sieved = {1ull << 63, 1ull << 62, true, &tally, 7};

    out[0].type = PEER_SCAN;
    out[0].u.scan = (struct wire_scan){.bucket = 7, .is_range = true, .sieve = &sieve};
    out[1].type = PEER_SCAN_REPLY;
    out[1].u.scan_reply = (struct wire_scan_reply){.sieved = &sieved};
}
