/* redact: see redact.h. */
#include "proto/json/redact.h"

#include "proto/wire/wire.h"

#include <assert.h>

static_assert(PROBLEM_LAST == PROBLEM_RESTORING,
              "if the new problem names a bound, it needs a row");

/* In place of the sentences that name a bound. A period is a bound too. */
static const char *const without_bounds[PROBLEM_LAST + 1] = {
    [PROBLEM_PIN_UNKEPT] = "partitions are pinned to a tag that too few nodes have",
    [PROBLEM_PIN_UNMET] =
        "partitions are stored on nodes that their pins exclude, and no job is moving them",
    [PROBLEM_OPENING] = "partitions were dropped or opened, and wait for a node to confirm that",
    [PROBLEM_NO_PERIOD] = "a time bucket accepts no writes for the current period: it is not open",
    [PROBLEM_NEXT_PERIOD] = "the next period of a time bucket is not open",
    [PROBLEM_OVERDUE] = "periods of a time bucket are past their retention",
    [PROBLEM_UNSPLIT] = "a partition is too large or too busy, and cannot be split",
    [PROBLEM_FENCE] = "keys are behind a write fence, and refuse writes",
    [PROBLEM_MIRROR_LAG] = "a standby is behind its source",
    [PROBLEM_QUOTA] = "a quota is full: writes that store bytes are refused",
    [PROBLEM_QUOTA_FORECAST] = "a quota will be full within 14 days",
};

struct quoit_problem redact_problem(const struct quoit_problem *p, bool reads_all)
{
    struct quoit_problem shown = *p;

    if (!reads_all && p->kind <= PROBLEM_LAST && without_bounds[p->kind]) {
        shown.text = without_bounds[p->kind];
        shown.advice = "quoit admin status names it, and suggests a fix";
    }
    return shown;
}

static bool is_about_nodes(struct slice verb)
{
    static const char *const verbs[] = {"add",     "drain", "remove", "weight", "replace",
                                        "balance", "tag",   "untag",  "heal"};

    for (size_t i = 0; i < sizeof(verbs) / sizeof(verbs[0]); i++)
        if (slice_equal(verb, slice_str(verbs[i])))
            return true;
    return false;
}

struct text redact_job(const char *asked, bool reads_all)
{
    for (const char *at = asked;; at += strlen(", ")) {
        size_t len = strcspn(at, " ,");

        if (!reads_all && !is_about_nodes(slice_of(at, len)))
            return text_format("%.*s ...", (int)((size_t)(at - asked) + len), asked);
        at = strstr(at, ", ");
        if (!at)
            return text_safe(asked);
    }
}
