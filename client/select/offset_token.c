/* offset_token: see offset_token.h. */
#include "client/select/offset_token.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/base/err.h"

const char *offset_token_read(const char *token, uint64_t offset, uint64_t *ret_n_to_skip)
{
    char *end = NULL;
    uint64_t n = token ? strtoull(token, &end, 10) : 0;

    *ret_n_to_skip = token ? 0 : offset;
    if (!end || *end != '.' || n == 0 || n > offset)
        return token;
    *ret_n_to_skip = n;
    return end + 1;
}

int offset_token_write(const char **token, uint64_t n_to_skip, struct buf *room)
{
    size_t bytes;

    if (!*token || n_to_skip == 0)
        return 0;
    bytes = sizeof("18446744073709551615.") + strlen(*token);
    if (buf_reserve(room, bytes) < 0)
        return -ERR_NO_MEMORY;
    snprintf((char *)room->data, bytes, "%" PRIu64 ".%s", n_to_skip, *token);
    *token = (const char *)room->data;
    return 0;
}
