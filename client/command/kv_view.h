/* kv_view: the result of a get, put or del of one key, as JSON and as a table. */
#ifndef QUOIT_CLIENT_KV_VIEW_H
#define QUOIT_CLIENT_KV_VIEW_H

#include "client/command/cli.h"

/* Of a get that was answered, found or not. */
json_t *kv_view_get_json(const struct cli *cli, struct slice key, const struct quoit_result *r,
                         const struct quoit_expiry *e);
/* Of a put or del that succeeded. */
json_t *kv_view_write_json(const struct cli *cli, struct slice key, const struct quoit_result *r,
                           const struct quoit_expiry *e);
/* Prints a value that was found, on stdout. */
void kv_view_table(const struct cli *cli, struct slice key, const struct quoit_result *r,
                   const struct quoit_expiry *e);

#endif
