/* cert_view: certificates as text and as JSON, and commands that a person can copy. */
#ifndef QUOIT_CLIENT_CERT_VIEW_H
#define QUOIT_CLIENT_CERT_VIEW_H

#include "client/command/cert/authority.h"
#include "client/command/cli.h"

#define VIEW_WORD_BYTES 1024u /* a longer word is cut */
#define VIEW_TIME_BYTES 32u
#define VIEW_KEY_DIGITS 16 /* of a fingerprint in a table: enough to tell keys apart */

/* True unless -o json or --quiet is given. */
bool cert_view_talks(const struct cli *cli);
/* "2027-03-01 12:00 UTC" */
void cert_view_time(uint64_t ms, char ret[VIEW_TIME_BYTES]);
/* "valid", "expired" or "not yet valid". */
const char *cert_view_state(const struct certificate *c);

/* Prints a sentence on `to`, wrapped, with unprintable bytes escaped. */
void cert_view_say(FILE *to, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* The word as a shell needs it: in quotes if it has special characters. Returns ret. */
const char *cert_view_word(const char *word, char ret[VIEW_WORD_BYTES]);
/* " --dir DIR", or "" for the default. Returns ret. */
const char *cert_view_dir(const struct authority *a, char ret[VIEW_WORD_BYTES]);
/* " --tls DIR -e HOST:PORT", as far as this command was given them as flags. Returns ret. */
const char *cert_view_reach(const struct cli *cli, char ret[VIEW_WORD_BYTES]);
/* "HOST:PORT" of a node's first host, as a word for the shell. Returns ret. */
const char *cert_view_address(const struct certificate *node, unsigned port,
                              char ret[VIEW_WORD_BYTES]);

/* Prints the indented lines on a certificate. `path` and `cluster` may be NULL; a node has its own
 * cluster. */
void cert_view_details(const struct certificate *c, const char *path,
                       const struct wire_id *cluster);
/* One line of a table, and the table's heading. */
void cert_view_heading(void);
void cert_view_row(const struct certificate *c, const char *note);

json_t *cert_view_json(const struct certificate *c, const char *path,
                       const struct wire_id *cluster);
/* Prints {"certificates": list} with -o json. Releases the list. */
int cert_view_finish(const struct cli *cli, json_t *list);

#endif
