/* level: the highest level of this build, and nothing else.
 *
 * A test that needs a newer program compiles this one file with -DLEVEL_MAX=8 and links it with the
 * objects of the others. So no other file may use the macro.
 */
#include "proto/level.h"

#ifndef LEVEL_MAX
#define LEVEL_MAX LEVEL_RECOVERY
#endif

_Static_assert(LEVEL_MAX >= LEVEL_FIRST, "a build knows the first level");

uint32_t level_max(void)
{
    return LEVEL_MAX;
}
