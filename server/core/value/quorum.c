/* quorum: see quorum.h.
 *
 * An absent answer carries information. Its purge floor says that every version up to the floor was
 * deleted and its tombstone removed, so an older value found on another slot is dead. Floors are 0
 * until tombstones are purged. A reader that ignores floors brings deleted values back.
 */
#include "server/core/value/quorum.h"

static bool is_forgotten(const struct quorum_answer *a, struct purge_floor floor)
{
    const struct state header = {
        .deleted = a->deleted, .version = a->version, .expires_ms = a->expires_ms};

    return purge_floor_forgets(floor, &header);
}

bool quorum_is_gone(const struct quorum_answer *a, struct purge_floor floor)
{
    return a->deleted || a->hollow || is_forgotten(a, floor);
}

bool quorum_holds(const struct quorum_answer *a, const struct quorum_answer *newest)
{
    if (!a->answered)
        return false;
    if (a->absent) /* a closed floor counts as every record that it forgets */
        return is_forgotten(newest, a->floor);
    return version_compare(a->version, newest->version) == 0; /* equal versions: the same write */
}

struct quorum_view quorum_merge(const struct quorum_answer *answers, uint32_t n)
{
    struct quorum_view view = {.newest = -1, .agree = true};

    for (uint32_t i = 0; i < n; i++) {
        const struct quorum_answer *a = &answers[i];

        if (!a->answered)
            continue;
        view.n_answered++;
        if (a->absent) {
            view.floor = purge_floor_max(view.floor, a->floor);
            continue;
        }
        if (view.newest < 0 || version_compare(a->version, answers[view.newest].version) > 0)
            view.newest = (int)i;
    }
    if (view.newest < 0)
        return view;
    view.dead = answers[view.newest].version.hlc <= view.floor.hlc;
    for (uint32_t i = 0; i < n; i++)
        if (answers[i].answered && !quorum_holds(&answers[i], &answers[view.newest]))
            view.agree = view.dead && answers[i].absent ? view.agree : false;
    return view;
}

/* The version that an answer has reached. An absent answer covers all versions up to its floor. */
static struct version reached(const struct quorum_answer *a)
{
    return a->absent ? (struct version){a->floor.hlc, UINT64_MAX} : a->version;
}

/* The number of answers at or above version v; with `beyond`, strictly above. */
static uint32_t n_reached(const struct quorum_answer *answers, uint32_t n, struct version v,
                          bool beyond)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < n; i++)
        count += answers[i].answered && version_compare(reached(&answers[i]), v) >= (int)beyond;
    return count;
}

/* True if a live value lies at or below another slot's floor. Either the key was deleted and purged
 * while the slots were being asked, or there is damage. */
static bool has_dead(const struct quorum_answer *answers, uint32_t n)
{
    struct purge_floor floor = quorum_merge(answers, n).floor;

    for (uint32_t i = 0; i < n; i++)
        if (answers[i].answered && !answers[i].absent && !quorum_is_gone(&answers[i], floor) &&
            answers[i].version.hlc <= floor.hlc)
            return true;
    return false;
}

/* The number of answers that hold the same state as answer i. A slot with a newer state does not
 * count: it may never have held this one. */
static uint32_t n_holding(const struct quorum_answer *answers, uint32_t n, uint32_t i)
{
    const struct quorum_answer *what = &answers[i];
    uint32_t count = 0;

    for (uint32_t j = 0; j < n; j++)
        count += what->absent
                     ? answers[j].answered && (answers[j].absent || quorum_holds(what, &answers[j]))
                     : quorum_holds(&answers[j], what);
    return count;
}

/* When a write is acknowledged or a read returns a state, `need` slots have reached that version,
 * and slots never go back. A version that fewer slots have reached may therefore be ignored. A
 * write that `need` slots hold is never stamped again (coordinator_put.c), so it cannot reappear
 * after it was overwritten. */
bool quorum_held(const struct quorum_answer *answers, uint32_t n, uint32_t n_counted, uint32_t need,
                 struct quorum_held *ret)
{
    uint32_t n_answered = n_reached(answers, n, (struct version){0}, false);
    uint32_t n_silent = n_counted > n_answered ? n_counted - n_answered : 0;

    for (uint32_t i = 0; i < n && !has_dead(answers, n); i++) {
        struct version v = reached(&answers[i]);
        uint32_t holding = n_holding(answers, n, i);

        if (!answers[i].answered || holding < need ||
            n_reached(answers, n, v, true) + n_silent >= need)
            continue;
        *ret = (struct quorum_held){(int)i, holding};
        return true;
    }
    return false;
}
