/* records: what scans and watches share: the arguments that select records, and a record's JSON. */
#ifndef QUOIT_COMMAND_GATEWAY_RECORDS_H
#define QUOIT_COMMAND_GATEWAY_RECORDS_H

#include "client/command/gateway/args.h"

/* Reads `key`, `prefix`, `start`, `end` and `keys_only`. */
struct quoit_query records_query(struct args *a);
void records_write(struct envelope *e, const struct quoit_record *record, bool has_value,
                   enum quoit_type type, uint64_t expires_ms);

#endif
