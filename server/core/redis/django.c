/* django: see django.h. */
#include "server/core/redis/django.h"

#include "server/core/redis/interpreter.h"

#define SHA_INCR "f4a7da3e5d8ea3b46642af08427151cae0190400"
#define SHA_INCR_UNCHECKED "4d15273b16b10c15e1d9202cbe93c959ab7d250b" /* ignore_key_check */

bool django_is_incr(const struct redis_call *call)
{
    char sha[INTERPRETER_SHA_BYTES + 1];

    if (call->n_args != 5 || call->command != &redis_commands[REDIS_EVAL])
        return false;
    interpreter_sha(call->args[1], sha);
    return !strcmp(sha, SHA_INCR) || !strcmp(sha, SHA_INCR_UNCHECKED);
}
