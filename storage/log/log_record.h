/* log_record: the payloads of the log's records, as bytes. Pure.
 *
 *   STATE   u16 length of the store key | store key | record (header, value: record.h)
 *   STATES  one or more of: u16 length of the store key | store key | sized record (record.h)
 *   FACT    u8 length of the name | name | fact (header of 8 bytes, value: record.h)
 *   WIPE    u64 number | u64 first token | u64 last token
 *           of an interval also: | u16 length of the low bound | low bound | high bound
 *
 * Numbers are little-endian. A type that is not known is of a newer format: replay refuses. Room is
 * left for all small durable facts to come: seals, fences, floors, promises.
 */
#ifndef QUOIT_STORAGE_LOG_RECORD_H
#define QUOIT_STORAGE_LOG_RECORD_H

#include "proto/base/bytes.h"
#include "storage/record.h"
#include "storage/store.h"

/* Longest name of a fact, with its prefix ("f:" for the caller's, "s:" for the store's). */
#define LOG_FACT_NAME_MAX (STORE_META_NAME_MAX + 2u)

enum log_type {
    LOG_STATE = 1,
    LOG_FACT = 2,
    LOG_WIPE = 3,
    LOG_STATES = 4 /* in place of STATE, from LEVEL_LOG_BATCHES on */
};

/* The pieces of a record, for log_list_add. They point into `head` and into the caller's bytes. */
struct log_pieces {
    struct slice piece[3];
    size_t n;
    uint8_t head[STORE_KEY_BYTES_MAX + 2 + RECORD_HEADER_BYTES_MAX];
};

#define LOG_STATE_LENGTH_BYTES 2u

/* Bytes of a STATE, or of an entry of STATES, before its value. */
static inline size_t log_record_state_bytes(struct slice store_key, const struct state *state)
{
    return LOG_STATE_LENGTH_BYTES + store_key.len + record_header_bytes(state);
}

/* Each writes those bytes, for log_list_place and for log_list_extend. */
void log_record_state_head(struct slice store_key, const struct state *state, uint8_t *out);
static inline void log_record_states_head(struct slice store_key, const struct state *state,
                                          uint8_t *out)
{
    bytes_put_le(out, store_key.len, LOG_STATE_LENGTH_BYTES);
    record_sized_header_encode(state, slice_put(out + LOG_STATE_LENGTH_BYTES, store_key));
}

/* Each fills *ret in place: do not copy it afterwards. */
void log_record_state(struct slice store_key, const struct state *state, struct log_pieces *ret);
void log_record_fact(struct slice name, struct slice value, struct log_pieces *ret);
void log_record_wipe(struct store_range range, uint64_t number, struct log_pieces *ret);

/* 0, -ERR_CORRUPT, -ERR_FORMAT. Slices borrow from payload. */
int log_record_state_decode(struct slice payload, struct slice *ret_store_key,
                            struct state *ret_state);
/* Takes the first entry off the payload of STATES. */
int log_record_states_take(struct slice *payload, struct slice *ret_store_key,
                           struct state *ret_state);
int log_record_fact_decode(struct slice payload, struct slice *ret_name, struct slice *ret_value);
int log_record_wipe_decode(struct slice payload, struct store_range *ret, uint64_t *ret_number);

#endif
