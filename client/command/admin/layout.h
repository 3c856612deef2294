/* layout: reads --by and the options that go with it. The node judges the bounds and the tag. */
#ifndef QUOIT_CLIENT_LAYOUT_H
#define QUOIT_CLIENT_LAYOUT_H

#include "client/command/cli.h"
#include "client/command/text/bounds.h"

#define OPTS_OF_LAYOUT                                                                             \
    OPT_BY, OPT_AT, OPT_LISTED, OPT_ONLY_LISTED, OPT_PARTS, OPT_REPLICAS, OPT_ON, OPT_HEX

/* Zeroed at first. */
struct layout {
    struct quoit_layout asked; /* points into the lists below, and into the command line */
    struct bounds at, listed;
};

/* Both return CLI_OK, or CLI_USAGE after a message. */
int layout_read(const struct cli *cli, struct layout *ret);
/* Only --parts, --replicas and --on. */
int layout_read_placing(const struct cli *cli, struct quoit_layout *ret);
/* Prints a note if the options have given the bucket one partition without saying so. */
void layout_tell_if_uncut(const struct layout *l);
void layout_deinit(struct layout *l);

#endif
