/* layout: reads --by and the options that go with it. The node judges the bounds and the tag. */
#ifndef QUOIT_CLIENT_LAYOUT_H
#define QUOIT_CLIENT_LAYOUT_H

#include "client/command/admin/policy.h"
#include "client/command/text/bounds.h"

#define OPTS_OF_LAYOUT                                                                             \
    OPT_BY, OPT_AT, OPT_LISTED, OPT_ONLY_LISTED, OPT_HEX, OPT_EVERY, OPTS_OF_POLICY

/* Zeroed at first. */
struct layout {
    struct quoit_layout asked; /* points into the fields below, and into the command line */
    struct bounds at, listed;
    struct quoit_policy policy;
    uint32_t fields; /* of the policy, whose options are given */
};

/* These return CLI_OK, or CLI_USAGE after a message. */
int layout_read(const struct cli *cli, struct layout *ret);
/* Only --at or --listed. */
int layout_read_bounds(const struct cli *cli, enum opt_id id, struct bounds *ret);
void layout_deinit(struct layout *l);
/* Warns if two bounds seem to expect the order of numbers. True if it has. */
bool layout_warn_numeric(struct quoit_bytes low, struct quoit_bytes high);

#endif
