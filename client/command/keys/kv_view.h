/* kv_view: formats the result of a single-key get, put or del as JSON, as a table, or as the raw
 * value. */
#ifndef QUOIT_CLIENT_KV_VIEW_H
#define QUOIT_CLIENT_KV_VIEW_H

#include "client/command/shared/cli/cli.h"

/* Of a get that was answered, found or not. */
json_t *kv_view_get_json(const struct cli *cli, struct slice key, const struct quoit_result *r,
                         const struct quoit_expiry *e);
/* Of a put or del that succeeded. */
json_t *kv_view_write_json(const struct cli *cli, struct slice key, const struct quoit_result *r,
                           const struct quoit_expiry *e);
/* The row `existed`, if that is known. */
struct field kv_view_existed(enum quoit_existed existed);
/* Prints a value that was found, on stdout. */
void kv_view_table(const struct cli *cli, struct slice key, const struct quoit_result *r,
                   const struct quoit_expiry *e);
/* With --with-version, prints the version as a line on stdout; for NULL an empty line. */
void kv_view_version_line(const struct cli *cli, const struct quoit_version *version);
/* Prints the bytes on stdout, and on a terminal a newline. CLI_OK, or CLI_ERROR after a message. */
int kv_view_value(const struct cli *cli, struct slice value);
/* After a write's result was printed with this exit code: true, after a message that the write is
 * done, if the result has not reached stdout. */
bool kv_view_is_lost(const char *what, int printed);
/* Tells a person of a write that succeeded: on a terminal, or with --verbose. */
void kv_view_say_written(const struct cli *cli, const char *what, struct slice key,
                         const struct quoit_result *r, const struct quoit_expiry *e,
                         enum quoit_existed existed);

#endif
