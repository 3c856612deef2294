/* op_no_space_message: the text of a NO_SPACE error, with the bytes that each node lacks, where
 * known, and the fix if expired records take the space. */
#include "server/core/request/op.h"

#include "server/core/value/format_units.h"

#include <stdio.h>

#define TEXT_EXPIRED                                                                               \
    ". Space is held by expired records until --clock-trust has passed. In a strong bucket, "      \
    "`quoit count` or DBSIZE frees it now"
#define SPACE_TEXT_BYTES (LIMIT_SLOTS_MAX * (LIMIT_NAME_BYTES + 32u) + 128u + sizeof(TEXT_EXPIRED))
_Static_assert(SPACE_TEXT_BYTES <= LIMIT_ERROR_TEXT_BYTES, "an error has room for the text");

struct blob *op_space_text(const struct worker *w, const struct op *op)
{
    const struct wire_ring *ring = ring_wire(w->ring);
    char text[SPACE_TEXT_BYTES];
    size_t len = (size_t)snprintf(text, sizeof(text), "%s", err_text(ERR_NO_SPACE));
    const char *before = ". Missing: ";

    for (uint32_t s = 0; s < op->entry.n_slots; s++) {
        const struct op_slot *slot = &op->slots[s];
        const struct slice *name;

        if (slot->phase != PHASE_REFUSED || slot->missing_bytes == 0 ||
            op->entry.slots[s].member >= ring->n_members) /* of an older ring */
            continue;
        name = &ring->members[op->entry.slots[s].member].name;
        len += (size_t)snprintf(text + len, sizeof(text) - len, "%s%s on %.*s", before,
                                format_units_bytes(slot->missing_bytes).s, (int)name->len,
                                (const char *)name->data);
        before = ", ";
    }
    if (worker_keeps_expired(w))
        len += (size_t)snprintf(text + len, sizeof(text) - len, TEXT_EXPIRED);
    return blob_copy(slice_of(text, len));
}
