/* refusal: words a plan's refusal as a sentence that says what to do. Pure. See refusal.c. */
#ifndef QUOIT_CORE_REFUSAL_H
#define QUOIT_CORE_REFUSAL_H

#include "server/core/placement/plan.h"

/* Buffer size in bytes that fits every sentence, even with the longest names. */
#define REFUSAL_TEXT_BYTES LIMIT_ERROR_TEXT_BYTES

/* Writes the sentence for one refusal of `plan`, which was made from `in`. Returns its length,
 * which is less than REFUSAL_TEXT_BYTES. */
size_t refusal_text(const struct plan_input *in, const struct plan *plan,
                    const struct plan_refusal *refusal, char ret[REFUSAL_TEXT_BYTES]);

#endif
