/* survey: see survey.h. */
#include "server/edge/control/admin/survey.h"

#include "server/edge/control/admin/admin.h"

static bool is_first_up(const struct cluster *c)
{
    for (uint32_t i = 0; i < ring_wire(c->ring)->n_members; i++) {
        if (ring_member_node(c->ring, i) == 0)
            return true;
        if (quotas_hears(c, i))
            break;
    }
    return false;
}

/* NULL forgets the last result. */
static void take_result(struct cluster *c, void *ctx, const struct wire_activity_result *result)
{
    struct admin *admin = ctx;
    struct survey *s = &admin->survey;
    struct wire_load *gossiped = &admin->usage->load.now;

    *s = (struct survey){.due_ms = s->due_ms};
    if (result)
        s->sizes = size_skew_find(result->partitions, result->n_partitions);
    for (size_t i = 0; result && i < result->n_findings; i++)
        s->n_findings[result->findings[i].kind]++;
    gossiped->large_percent = s->sizes.percent >= SIZE_SKEW_PERCENT ? s->sizes.percent : 0;
    gossiped->large_partition = gossiped->large_percent ? s->sizes.partition : 0;
}

void survey_tick(struct admin *admin)
{
    static const struct wire_activity_request all = {.parts = ACTIVITY_PARTITIONS |
                                                              ACTIVITY_FINDINGS | ACTIVITY_TRENDS,
                                                     .limit = LIMIT_PARTITIONS_MAX};
    static const struct activity_viewer nobody;
    uint64_t now_ms = loop_now_ms(admin->loop), due_ms = admin->survey.due_ms;

    if (!admin->cluster->serving || now_ms < due_ms)
        return;
    admin->survey.due_ms = now_ms + 2 * traffic_window_ms(admin->usage);
    if (due_ms == 0 || !is_first_up(admin->cluster) ||
        activity_ask(admin, &all, &nobody, take_result, admin) < 0)
        take_result(admin->cluster, admin, NULL);
}
