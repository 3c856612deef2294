/* Lets a program include <quoit.h> with -Iclient, without installing the library. */
#include "../proto/api/quoit.h"
