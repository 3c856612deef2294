/* plan_edits: carries out a request's tags, pins, open or drop on the plan's members and on its
 * copy of the ring.
 *
 * An open or a drop stands alone in its request. It changes the table and the steps, from which the
 * rest of a plan would start.
 */
#include "proto/chars.h"
#include "proto/level.h"
#include "server/core/placement/partitions.h"
#include "server/core/placement/plan_impl.h"

struct edits {
    struct plan_work *w;
    struct partitions_edit e;
    bool *is_named; /* [LIMIT_PARTITIONS_MAX] */
};

static int warn(struct edits *x, const char *text)
{
    if (!text[0] || x->w->plan.warning)
        return 0;
    x->w->plan.warning = chars_keep(x->w->arena, slice_str(text));
    return x->w->plan.warning ? 0 : -ERR_NO_MEMORY;
}

static int tag_member(struct edits *x, struct wire_member *m, const struct wire_change *change)
{
    struct wire_member old = *m;
    int r = partitions_tag(&x->e, m, change);

    if (r < 0 || change->kind != CHANGE_UNTAG || change->n_tags == 0 ||
        !slice_equal(old.tags, m->tags))
        return r;
    return warn(x, "the node has no such tag: `quoit admin status` lists the tags");
}

/* A newcomer has taken the name of the lost member that it replaces. */
static int tag(struct edits *x, const struct wire_change *change)
{
    struct plan *plan = &x->w->plan;

    for (struct wire_member *m = plan->members; m < plan->members + plan->n_members; m++) {
        char id[2 * WIRE_ID_BYTES + 1];

        chars_hex(m->id.b, WIRE_ID_BYTES, id);
        if (slice_equal(change->node, m->name) || slice_equal(change->node, slice_str(id)))
            return tag_member(x, m, change);
    }
    return cuts_refuse(x->e.why,
                       "%s is no member of the cluster: `quoit admin status` lists the members",
                       cuts_show(change->node).s);
}

/* Marks the partitions of the interval whose area is first_area or higher. */
static void name(struct edits *x, struct cut cut, uint32_t first_area)
{
    const struct wire_ring *ring = x->e.ring;
    size_t first, end = cuts_find(ring, cut, &first);

    for (const struct wire_bound *b = &ring->bounds[first]; b < &ring->bounds[end]; b++)
        if (b->partition && wire_ring_row(ring, b->partition)->area >= first_area)
            x->is_named[b->partition] = true;
}

static bool has_tags(const struct plan *plan)
{
    for (size_t i = 0; i < plan->n_members; i++)
        if (plan->members[i].tags.len)
            return true;
    return false;
}

/* An open leaves alone what is open, and must not seem to have given it a pin or replicas. */
static int check_placed(struct edits *x, struct cut cut, const struct wire_change *change)
{
    const struct wire_ring *ring = x->e.ring;
    bool wants_pin = change->tag.len && !slice_equal(change->tag, slice_str("any"));
    size_t first, end = cuts_find(ring, cut, &first);

    for (size_t i = first; i < end; i++) {
        uint32_t partition = ring->bounds[i].partition;

        if ((wants_pin && !slice_equal(wire_ring_row(ring, partition)->tag, change->tag)) ||
            wire_ring_replicas(ring, partition) < change->replicas)
            return cuts_refuse(x->e.why,
                               "the partition %s is open already, and is not "
                               "placed as asked: `quoit admin partitions pin %s` takes --on and "
                               "--replicas",
                               cuts_show_cut(ring, cuts_at(ring, i)).s, cuts_show_keys(ring, i).s);
    }
    return 0;
}

/* An open of keys that are all open. A repeat succeeds. */
static int open_again(struct edits *x, struct cut cut, const struct wire_change *change)
{
    size_t first, end = cuts_find(x->e.ring, cut, &first);

    if (end - first < change->parts)
        return cuts_refuse(x->e.why, "these keys are open already, in fewer partitions, which are "
                                     "not split: leave --parts out");
    return warn(x, "these keys are open already, and stay as they are");
}

/* The new partitions would take no write until the member that is down has heard of them. */
static int open_cut(struct edits *x, struct cut cut, const struct wire_change *change)
{
    const struct plan *plan = &x->w->plan;
    uint32_t first_area = x->e.ring->next_area;
    int r = partitions_open(&x->e, cut, change);

    if (r == 0)
        r = check_placed(x, cut, change);
    if (r < 0 || x->e.ring->next_area == first_area)
        return r < 0 ? r : open_again(x, cut, change);
    for (size_t i = 0; i < plan->n_members; i++)
        if (!plan->shares[i].up)
            return cuts_refuse(x->e.why,
                               "%s is down, and all members must hear of a partition before it "
                               "takes writes: start that node, or remove it first",
                               cuts_show(plan->members[i].name).s);
    name(x, cut, first_area);
    if (change->tag.len || !has_tags(plan))
        return 0;
    return warn(x, "the new partitions may lie on any node, also if dropped ones were pinned: add "
                   "--on TAG to pin them, or --on any");
}

static int edit_cut(struct edits *x, const struct wire_change *change)
{
    struct wire_ring seen;
    char text[CUTS_WHY_BYTES];
    struct cut cut;
    int r = cuts_of_keys(x->e.ring, &change->keys, x->w->arena, &cut, x->e.why);

    if (r < 0)
        return r;
    if (change->kind != CHANGE_PIN && x->w->in->n_changes + x->w->in->n_edits > 1)
        return cuts_refuse(x->e.why, "an open or a drop stands alone: ask for it by itself");
    if (change->kind != CHANGE_OPEN)
        name(x, cut, 0);
    if (change->kind == CHANGE_DROP)
        return partitions_drop(&x->e, cut);
    r = change->kind == CHANGE_PIN ? partitions_pin(&x->e, cut, change) : open_cut(x, cut, change);
    if (r < 0)
        return r;
    seen = *x->e.ring;
    seen.members = x->w->plan.members;
    seen.n_members = x->w->plan.n_members;
    partitions_warn(&seen, cut, text);
    return warn(x, text);
}

/* False for an edit after which slots may lie where they must not, or be too few. */
static bool moves_nothing(const struct wire_change *change)
{
    return change->kind == CHANGE_OPEN || change->kind == CHANGE_DROP ||
           (change->kind == CHANGE_TAG && !change->only);
}

int plan_edits(struct plan_work *w)
{
    struct edits x = {.w = w, .e = {.ring = &w->plan.edited, .arena = w->arena}};
    bool at_once = w->in->n_changes == 0;
    int r = 0;

    if (w->in->n_edits == 0)
        return 0;
    x.is_named = arena_alloc(w->arena, LIMIT_PARTITIONS_MAX);
    if (!x.is_named)
        return -ERR_NO_MEMORY;
    w->plan.is_named = memset(x.is_named, 0, LIMIT_PARTITIONS_MAX);
    if (w->ring->level < LEVEL_PARTITIONS)
        r = cuts_refuse(x.e.why,
                        "tags and pins need level %u, and the cluster has level %u: start this "
                        "version on all nodes, then `quoit admin upgrade %u`",
                        LEVEL_PARTITIONS, w->ring->level, LEVEL_PARTITIONS);
    for (size_t i = 0; i < w->in->n_edits && r == 0; i++) {
        const struct wire_change *change = &w->in->edits[i];

        r = change->kind >= CHANGE_PIN ? edit_cut(&x, change) : tag(&x, change);
        at_once &= moves_nothing(change);
    }
    w->plan.at_once = at_once;
    if (r != -ERR_REFUSED)
        return r;
    w->plan.why = chars_keep(w->arena, slice_str(x.e.why));
    plan_refuse(w, PLAN_BAD_EDIT, PLAN_NONE, PLAN_NONE, 0, 0);
    return w->plan.why ? 1 : -ERR_NO_MEMORY;
}
