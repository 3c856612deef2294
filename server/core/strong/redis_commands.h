/* redis_commands: evaluates an update of kind UPDATE_COMMANDS, which carries Redis commands, at the
 * key's leader. ../redis/run.h executes them.
 *
 * All the commands refer to the update's key. The result's value holds their replies. It is empty
 * only for a retry that finds its write already done, if the replies cannot be derived from the
 * record.
 */
#ifndef QUOIT_CORE_STRONG_REDIS_COMMANDS_H
#define QUOIT_CORE_STRONG_REDIS_COMMANDS_H

#include "server/core/strong/evaluate.h"

/* Sets the verdict's `adds_data` and `has_script`. True if the commands need the time. */
bool commands_survey(const struct update_rule_input *in, struct evaluation *ret);
/* Runs the commands, whose condition holds. 0, the negative error of redis_run, or -ERR_OVERFLOW:
 * they exceed their allowance. */
int commands_run(struct worker *w, const struct update_rule_input *in, const struct key *key,
                 struct evaluation *ret);
/* The replies of commands that have written this record; NULL: they are lost. */
struct blob *commands_recall(struct slice commands, const struct state *written);
bool commands_have_script(struct slice commands);

#endif
