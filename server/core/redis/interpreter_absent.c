/* interpreter_absent: interpreter.h in a build with -Dlua=disabled. */
#include "server/core/redis/interpreter.h"

bool interpreter_is_built(void)
{
    return false;
}

bool interpreter_check(struct slice body, struct resp *out)
{
    resp_error(out, "ERR this node cannot run scripts: it was built without Lua");
    return false;
}

bool interpreter_run(const struct interpreter_input *in, struct resp *out)
{
    return interpreter_check(in->body, out);
}
