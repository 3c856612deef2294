/* the access value as it lies in a ring. The property is in fuzz_message.h.
 */
#include "proto/wire/wire.h"

#define FUZZ_STRUCT wire_access
#define FUZZ_UNPACK wire_access_unpack
#define FUZZ_PACK wire_access_pack
#define FUZZ_HEADER 0

#include "tests/fuzz/fuzz_message.h"
