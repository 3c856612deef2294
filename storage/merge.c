/* merge: given two versions of a record, keeps the one with the later time stamp (merge_states).
 * merge_above does the same, but also refuses what is older than deletions that were purged.
 *
 * This file also computes a record's digest, by which replicas compare records: XXH3 (64 bits) over
 * the encoding below. It is not the encoding on disk, because replicas with different engines or
 * record formats must agree on the digest.
 *
 *   bucket u32 | partition length u16 | sort length u16 | kind u8 | deleted u8 | hlc u64
 *   | actor u64 | value length u32 | partition key | sort key | value     (numbers little-endian)
 *
 * The type stands in the upper four bits of `kind`, so a string has the digest of every release.
 *
 * In a record with a moment, 2 stands for `deleted`, and 16 bytes for the value: the moment, then
 * XXH3 of the value. So the digest stays the same when the value is dropped.
 *
 * An intent's flag is left out, like origin and request id: the version names the write.
 *
 * The lengths precede the keys and the value, so different records never have the same encoding. A
 * small record is hashed from one buffer on the stack. A larger one is hashed in pieces, which
 * gives the same digest without copying the value. The hash state for that is on the heap, because
 * xxHash does not promise its size.
 */
#include "storage/merge.h"

#include "proto/base/bytes.h"

#include <stdlib.h>
#include <xxhash.h>

#define ENCODED_HEADER_BYTES 30u
#define ENCODED_AT_ONCE_BYTES 2048u
#define ENCODED_WITH_MOMENT 2u
#define ENCODED_TYPE_SHIFT 4u
/* Replaces a hash that happens to be 0, because a digest of 0 means absent. */
#define DIGEST_FOR_ZERO 0x9e3779b97f4a7c15ull

enum wire_outcome merge_states(const struct state *old, const struct state *new)
{
    int order;

    if (new->kind == STATE_NONE)
        return OUTCOME_DUPLICATE;
    if (old->kind == STATE_NONE)
        return OUTCOME_STORED;
    order = version_compare(new->version, old->version);
    if (order == 0)
        return OUTCOME_DUPLICATE;
    return order > 0 ? OUTCOME_STORED : OUTCOME_SUPERSEDED;
}

enum wire_outcome merge_above(const struct state *old, const struct state *new,
                              const uint64_t *floor, struct version *ret)
{
    enum wire_outcome outcome = merge_states(old, new);

    *ret = outcome == OUTCOME_STORED ? new->version : old->version;
    if (outcome != OUTCOME_STORED || !floor || new->version.hlc > *floor)
        return outcome;
    *ret = (struct version){.hlc = *floor};
    return OUTCOME_SUPERSEDED_FLOOR;
}

static void encode_header(const struct key *key, const struct state *state,
                          uint8_t out[ENCODED_HEADER_BYTES])
{
    bytes_put_le(out, key->bucket, 4);
    bytes_put_le(out + 4, key->partition.len, 2);
    bytes_put_le(out + 6, key->sort.len, 2);
    bytes_put_le(out + 8, state->kind | (unsigned)state->type << ENCODED_TYPE_SHIFT, 1);
    bytes_put_le(out + 9, state->expires_ms ? ENCODED_WITH_MOMENT : state->deleted, 1);
    bytes_put_le(out + 10, state->version.hlc, 8);
    bytes_put_le(out + 18, state->version.actor, 8);
    bytes_put_le(out + 26, state->value.len, 4);
}

static void hash_slice(XXH3_state_t *hash, struct slice s)
{
    if (s.len)
        XXH3_64bits_update(hash, s.data, s.len);
}

static uint64_t digest_in_pieces(const uint8_t *header, const struct key *key, struct slice value)
{
    XXH3_state_t *hash = XXH3_createState();
    uint64_t digest;

    /* No memory for some 600 bytes: abort. A crash loses nothing; a wrong digest would be
     * believed. */
    if (!hash)
        abort();
    XXH3_64bits_reset(hash);
    XXH3_64bits_update(hash, header, ENCODED_HEADER_BYTES);
    hash_slice(hash, key->partition);
    hash_slice(hash, key->sort);
    hash_slice(hash, value);
    digest = XXH3_64bits_digest(hash);
    XXH3_freeState(hash);
    return digest;
}

/* The digest over state->value as it is. */
static uint64_t digest_of(const struct key *key, const struct state *state)
{
    uint8_t bytes[ENCODED_AT_ONCE_BYTES], *end = bytes + ENCODED_HEADER_BYTES;
    size_t len = ENCODED_HEADER_BYTES + key->partition.len + key->sort.len + state->value.len;
    uint64_t digest;

    encode_header(key, state, bytes);
    if (len > sizeof(bytes)) {
        digest = digest_in_pieces(bytes, key, state->value);
    } else {
        end = slice_put(slice_put(slice_put(end, key->partition), key->sort), state->value);
        digest = XXH3_64bits(bytes, (size_t)(end - bytes));
    }
    return digest ? digest : DIGEST_FOR_ZERO;
}

struct state merge_hollow(const struct state *state, uint8_t hash[STATE_HASH_BYTES])
{
    struct state hollow = *state;

    bytes_put_le(hash, XXH3_64bits(state->value.data, state->value.len), STATE_HASH_BYTES);
    hollow.hollow = true;
    hollow.value = slice_of(hash, STATE_HASH_BYTES);
    return hollow;
}

static uint64_t digest_with_moment(const struct key *key, const struct state *state)
{
    uint8_t bytes[8 + STATE_HASH_BYTES];
    struct state encoded = *state;

    bytes_put_le(bytes, state->expires_ms, 8);
    if (state->hollow)
        memcpy(bytes + 8, state->value.data, STATE_HASH_BYTES);
    else
        merge_hollow(state, bytes + 8);
    encoded.value = slice_of(bytes, sizeof(bytes));
    return digest_of(key, &encoded);
}

uint64_t merge_digest(const struct key *key, const struct state *state)
{
    if (state->kind == STATE_NONE)
        return 0;
    return state->expires_ms ? digest_with_moment(key, state) : digest_of(key, state);
}

uint64_t merge_key_hash(const struct key *key)
{
    static const struct state blank = {.kind = STATE_LWW};

    return digest_of(key, &blank);
}
