/* lead: see lead.h. */
#include "server/core/ring/lead.h"

#include "proto/base/array.h"
#include "proto/base/number.h"
#include "proto/region.h"

struct slice lead_of(const struct wire_ring *ring, uint32_t partition)
{
    const struct wire_row *row = wire_ring_row(ring, partition);

    return row ? row->lead : ring->lead;
}

struct slice lead_setting(const struct wire_row *row)
{
    return row->is_auto_lead ? slice_str(LEAD_AUTO) : row->lead;
}

/* With LEAD_AUTO the present lead stays until the steward has a reason to change it. */
void lead_set(struct wire_row *row, struct slice setting)
{
    if (setting.len == 0)
        return;
    row->is_auto_lead = slice_equal(setting, slice_str(LEAD_AUTO));
    if (!row->is_auto_lead)
        row->lead = !slice_equal(setting, slice_str(LEAD_ANY)) ? setting : (struct slice){0};
}

bool lead_matches(const struct wire_member *member, struct slice lead)
{
    return lead.len > 0 &&
           (wire_member_has_tag(member, lead) || slice_equal(region_of_zone(member->zone), lead));
}

bool lead_is_known(const struct wire_member *members, size_t n, struct slice lead)
{
    for (size_t i = 0; i < n; i++)
        if (lead_matches(&members[i], lead))
            return true;
    return false;
}

/* Lists the READY slots whose holders match, and are neither leaving nor out. */
static uint32_t list_matching(const struct wire_ring *ring, uint32_t partition,
                              uint32_t ret[LIMIT_SLOTS_MAX])
{
    struct slice lead = lead_of(ring, partition);
    uint32_t n = 0;

    for (uint32_t slot = 0; lead.len > 0 && slot < ring->n_slots; slot++) {
        size_t at = (size_t)partition * ring->n_slots + slot;

        if (ring->slot_state[at] == SLOT_READY && ring->members[ring->slot_member[at]].weight > 0 &&
            lead_matches(&ring->members[ring->slot_member[at]], lead))
            ret[n++] = slot;
    }
    return n;
}

uint32_t lead_primary(const struct wire_ring *ring, uint32_t partition, uint32_t slot)
{
    uint32_t slots[LIMIT_SLOTS_MAX], n = list_matching(ring, partition, slots);

    return n == 0 || array_has_u32(slots, n, slot) ? slot : slots[mix_u64(partition) % n];
}

bool lead_allows(const struct wire_ring *ring, uint32_t partition, uint32_t slot)
{
    return ring->slot_state[(size_t)partition * ring->n_slots + slot] == SLOT_READY &&
           lead_primary(ring, partition, slot) == slot;
}
