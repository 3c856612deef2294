/* verbs: the tables of verbs. Parser, help, man page and completions all read them, through verb_at
 * and verb_find of cli.h. Their texts are wrapped by hand at 80 columns.
 */
#ifndef QUOIT_CLIENT_VERBS_H
#define QUOIT_CLIENT_VERBS_H

#include "client/command/cli.h"

#define VERBS_MAX 64u /* in all tables together */

#define OPTIONS(...)                                                                               \
    (const enum opt_id[])                                                                          \
    {                                                                                              \
        __VA_ARGS__                                                                                \
    }

struct verb_table {
    const struct verb *verbs; /* in the order of `quoit help` */
    size_t n_verbs;
};

extern const struct verb_table verbs_data, verbs_admin, verbs_users, verbs_cert;

#endif
