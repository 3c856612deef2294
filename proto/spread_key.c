/* spread_key: see spread_key.h. */
#include "proto/spread_key.h"

#include <murmurhash.h>

_Static_assert(SPREAD_KEYS_MAX == 100, "an index has two digits");

void spread_key_suffix(uint32_t index, uint32_t n, uint8_t *out)
{
    const uint8_t head[] = {':', '~', (uint8_t)('0' + index / 10), (uint8_t)('0' + index % 10),
                            'o', 'f'};
    size_t at = spread_key_suffix_bytes(n);

    memcpy(out, head, sizeof(head));
    for (; n > 0; n /= 10)
        out[--at] = (uint8_t)('0' + n % 10);
}

struct slice spread_key_derive(struct slice key, uint32_t index, uint32_t n, uint8_t *out)
{
    spread_key_suffix(index, n, slice_put(out, key));
    return slice_of(out, key.len + spread_key_suffix_bytes(n));
}

uint32_t spread_key_index(struct slice sort, uint32_t n)
{
    uint64_t words[2];

    lmmh_x64_128(sort.data, (unsigned int)sort.len, 0, words);
    return (uint32_t)(words[0] % n);
}

bool spread_key_is_derived(struct slice key)
{
    uint8_t suffix[sizeof(":~00of100")];

    for (uint32_t n = SPREAD_KEYS_MIN; n <= SPREAD_KEYS_MAX; n++) {
        size_t len = spread_key_suffix_bytes(n);

        for (uint32_t i = 0; i < n && len < key.len; i++) {
            spread_key_suffix(i, n, suffix);
            if (memcmp(key.data + key.len - len, suffix, len) == 0)
                return true;
        }
    }
    return false;
}
