/* update_parse: parses an update of a key in a strong bucket from a command line: the value, amount
 * or time, and the condition. Standalone subcommands and the lines of a transaction share this
 * parser. */
#ifndef QUOIT_CLIENT_UPDATE_PARSE_H
#define QUOIT_CLIENT_UPDATE_PARSE_H

#include "client/command/cli.h"

struct parsed_update {
    struct quoit_update u; /* points into the buffers below, and into the cli */
    struct buf value, if_value;
};

/* For get, check, put, del, add, expire and persist; the key is left to the caller. CLI_OK, or an
 * exit code after a message. *ret starts as zeros, and needs parsed_update_deinit in any case. */
int update_parse(struct cli *cli, struct parsed_update *ret);
void parsed_update_deinit(struct parsed_update *p);

/* Appends the value of a put. CLI_OK, or an exit code after a message. */
int update_parse_value(const struct cli *cli, struct buf *value);

#endif
