/* levels_survey: see levels_survey.h. */
#include "server/edge/control/admin/levels_survey.h"
#include "proto/base/c_string.h"

#include "proto/base/err.h"
#include "proto/level.h"
#include "server/core/health/verdict.h"
#include "server/edge/control/admin/answers.h"
#include "server/edge/control/cluster/cluster.h"

#include <stdio.h>
#include <stdlib.h>

/* The levels of a member. 0 to 0: it has sent no hello since this process started, or speaks
 * another protocol. */
static void look_at(struct cluster *c, uint32_t member, struct directory_speech *ret)
{
    uint32_t node = ring_member_node(c->decided, member);

    if (node == 0)
        *ret = (struct directory_speech){WIRE_PEER_PROTOCOL, LEVEL_FIRST, level_max(),
                                         "quoitd " QUOIT_VERSION};
    else
        directory_speech(c->node->directory, node, ret);
}

uint32_t levels_possible(struct cluster *c)
{
    const struct wire_ring *ring = ring_wire(c->decided);
    uint32_t level = level_max();

    for (uint32_t i = 0; i < ring->n_members; i++) {
        struct directory_speech said;

        look_at(c, i, &said);
        if (said.level_most < level)
            level = said.level_most;
    }
    return level > ring->level ? level : ring->level;
}

void levels_answer(struct cluster *c, struct letter *letter)
{
    const struct wire_ring *ring = c->decided ? ring_wire(c->decided) : NULL;
    size_t n = ring ? ring->n_members : 0;
    struct wire_node_levels *nodes = n ? calloc(n, sizeof(*nodes)) : NULL;
    struct directory_speech *said = n ? calloc(n, sizeof(*said)) : NULL;

    if (!ring || !nodes || !said) {
        answers_refuse(c, letter, ring ? ERR_NO_MEMORY : ERR_NOT_READY, (struct slice){0});
    } else {
        struct wire_upgrade_result result = {ring->level, levels_possible(c), nodes, n};
        struct wire_response res = {.type = RESULT_UPGRADE, .u.upgrade = &result};

        for (uint32_t i = 0; i < n; i++) {
            look_at(c, i, &said[i]);
            nodes[i] = (struct wire_node_levels){.id = ring->members[i].id,
                                                 .name = ring->members[i].name,
                                                 .software = slice_str(said[i].software),
                                                 .least = said[i].level_least,
                                                 .most = said[i].level_most};
        }
        answers_send(c, letter, &res);
    }
    free(said);
    free(nodes);
}

/* Most members named in one sentence; the rest are counted. */
#define NAMED_MAX 4u

static bool is_too_old(struct cluster *c, uint32_t member, uint32_t level)
{
    struct directory_speech said;

    look_at(c, member, &said);
    return said.level_most > 0 && said.level_most < level;
}

static bool is_away(struct cluster *c, uint32_t member, uint32_t level)
{
    uint32_t node = ring_member_node(c->decided, member);
    struct membership_view view;

    return node != 0 &&
           (!membership_driver_view(&c->membership, node, &view) || !verdict_is_up(view.state));
}

/* Writes "n1, n2 and 3 more" for the members that pass `is_so`. Returns their number. */
static size_t name_those(struct cluster *c, uint32_t level,
                         bool (*is_so)(struct cluster *c, uint32_t member, uint32_t level),
                         char text[LIMIT_ERROR_TEXT_BYTES])
{
    const struct wire_ring *ring = ring_wire(c->decided);
    size_t n = 0;

    text[0] = 0;
    for (uint32_t i = 0; i < ring->n_members; i++) {
        struct slice name = ring->members[i].name;

        if (is_so(c, i, level) && n++ < NAMED_MAX)
            c_string_append(text, LIMIT_ERROR_TEXT_BYTES, "%s%.*s", *text ? ", " : "",
                            (int)name.len, (const char *)name.data);
    }
    if (n > NAMED_MAX)
        c_string_append(text, LIMIT_ERROR_TEXT_BYTES, " and %zu more", n - NAMED_MAX);
    return n;
}

bool levels_allow(struct cluster *c, uint32_t level, char text[LIMIT_ERROR_TEXT_BYTES])
{
    size_t n = name_those(c, level, is_too_old, text);

    if (n > 0)
        c_string_append(text, LIMIT_ERROR_TEXT_BYTES,
                        " %s too old for level %u: start a newer quoitd there first",
                        n == 1 ? "is" : "are", level);
    return n == 0;
}

void levels_refuse_low(struct cluster *c, struct letter *letter, uint32_t level)
{
    static const char *const brings[] = {
        [LEVEL_BUCKETS] = "buckets and expiry",
        [LEVEL_STRONG] = "strong buckets",
        [LEVEL_ACCESS] = "users, roles, revoked keys and join tokens",
        [LEVEL_TXN] = "feeds, schemes, indexes, limits, transactions and the condition `at least`",
        [LEVEL_HEALING] = "self-healing, spares and maintenance",
        [LEVEL_RECOVERY] = "indexes with several fields or an order, and the newer recovery tools"};
    char old[LIMIT_ERROR_TEXT_BYTES], text[LIMIT_ERROR_TEXT_BYTES];
    bool allowed = levels_allow(c, level, old);

    snprintf(text, sizeof(text),
             "%s need level %u, and the cluster has level %u. %.512s%s "
             "`quoit admin upgrade %u` raises it",
             brings[level], level, ring_wire(c->decided)->level, allowed ? "" : old,
             allowed ? "The command" : "; then", level);
    answers_refuse(c, letter, ERR_LEVEL_LOW, slice_str(text));
}

bool levels_all_there(struct cluster *c, char text[LIMIT_ERROR_TEXT_BYTES])
{
    size_t n = name_those(c, 0, is_away, text);

    if (n > 0)
        c_string_append(
            text, LIMIT_ERROR_TEXT_BYTES,
            " %s not up, and every node has to mark its directory: start quoitd there, or "
            "remove the node first",
            n == 1 ? "is" : "are");
    return n == 0;
}
