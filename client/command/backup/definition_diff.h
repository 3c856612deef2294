/* definition_diff: how two definitions of a bucket differ, one property at a time, in words. Pure.
 *
 * Whatever puts the records of one bucket into another tells its user these differences first. So a
 * new member of a definition needs a property here. Limits are none: a switch and a restore pass
 * them on by rules of their own.
 */
#ifndef QUOIT_CLIENT_BACKUP_DEFINITION_DIFF_H
#define QUOIT_CLIENT_BACKUP_DEFINITION_DIFF_H

#include "client/command/backup/definition.h"

enum property {
    PROPERTY_KIND,
    PROPERTY_SCHEME,
    PROPERTY_PARTITIONS, /* their bounds; compared only within one scheme */
    PROPERTY_CLOSED,
    PROPERTY_PINS,
    PROPERTY_REPLICAS,
    PROPERTY_TTL,
    PROPERTY_FEED,
    PROPERTY_INDEXES,
    PROPERTY_STEWARD,
    PROPERTY_SPLIT_SIZE,
    PROPERTY_SPLIT_RATE,
    PROPERTY_PARTS,
    PROPERTY_AHEAD,
    PROPERTY_KEEP,
    PROPERTY_COLD,
    N_PROPERTIES
};

struct difference {
    const char *property; /* "pins", "--keep" */
    struct text from, to; /* safe for a terminal; a long list is cut */
};

/* Describes the property of both in *ret. True if they differ in it. */
bool definition_diff_find(enum property property, const struct definition *from,
                          const struct definition *to, struct difference *ret);

#endif
