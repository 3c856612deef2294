/* Lets a program include <quoit_access.h> with -Iclient, without installing the library. */
#include "../proto/api/quoit_access.h"
