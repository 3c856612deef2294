/* script: parses the lines of a transaction into its items. It contacts no node.
 *
 * A line is a shell command using one of txn_subcommands, and yields one item per key. Blank lines
 * and comments yield none. As in the shell, the lines may be enclosed in `txn` and `commit`; a text
 * that has `txn` but no `commit` is considered truncated, and is rejected.
 */
#ifndef QUOIT_CLIENT_SCRIPT_H
#define QUOIT_CLIENT_SCRIPT_H

#include "client/command/shared/script/line_parse.h"
#include "client/command/shared/script/update_parse.h"

struct script_line {
    struct cli cli; /* the line's number, verb, options, sort key and bucket */
    struct parsed_update update;
    struct words words;
    struct line parsed;
};

struct script_item {
    struct script_line *line;
    struct buf key;
};

struct script {
    struct script_line
        lines[QUOIT_TXN_LARGE_ITEMS_MAX + 1]; /* one more, to parse and then refuse */
    struct script_item items[QUOIT_TXN_LARGE_ITEMS_MAX];
    size_t n_lines, n_items;
    size_t value_bytes; /* of values and --if-values */
    bool writes;
    bool has_begin, has_commit; /* the lines `txn` and `commit` */
    char bucket[128];           /* of the line `txn`, or empty */
};

/* Parses lines that end with LF; the last one need not. `cli` is that of the verb txn. CLI_OK, or
 * an exit code after a message that names the line. *ret needs script_free in any case. */
int script_parse(const struct cli *cli, struct slice text, struct script **ret);
void script_free(struct script *s); /* accepts NULL */

#endif
