/* verbs_users: the table of the verbs that show and change who may do what. */
#include <limits.h>

#include "client/command/verbs.h"

#define ORDERS_TAKE                                                                                \
    .outputs = "table|json|jsonl",                                                                 \
    .common =                                                                                      \
        OPTIONS(OPT_TLS, OPT_USER, OPT_TIMEOUT, OPT_ENDPOINTS, OPT_OUTPUT, OPT_QUIET, OPT_END),    \
    .exits = "0 done, 1 not confirmed, 3 nothing to drop or revoke, 5 no node reachable,\n"        \
             "      6 outcome unknown (run it again), 7 not allowed, 8 no quorum, 9 refused",      \
    .min_args = 0, .max_args = INT_MAX

static const struct verb verbs[] = {
    {
        .name = "admin user",
        .usage = "[list|add|drop|password|grant|revoke|limit] [NAME]",
        .summary = "Add and drop users; set their passwords and roles.",
        .about = "A user logs in with a certificate of its name, or with --user and a password.\n"
                 "It may do what its roles allow, and nothing else. The user root is built in,\n"
                 "has all rights, and logs in by certificate only. Changes need the right admin\n"
                 "and hold within a second, on open connections too.\n"
                 "A user that has logged in by password may change its own. A password has at\n"
                 "least 8 characters, and never stands on the command line. `limit` is the most\n"
                 "connections to one node, or `default`. `list` also shows revoked keys and open\n"
                 "join tokens. On a node without TLS nobody has to log in.",
        .examples =
            "  quoit admin user add ann --role writer            by certificate only\n"
            "  quoit admin user add bob --role reader --ask-password\n"
            "  quoit admin user add app --role shop --new-password-file app.txt\n"
            "  quoit admin user password ann                     asks twice\n"
            "  quoit admin user password --user bob              bob changes his own\n"
            "  quoit admin user password ann --none              removes it\n"
            "  quoit admin user grant ann shop monitor           gives her two roles\n"
            "  quoit admin user revoke ann writer\n"
            "  quoit admin user limit app 200\n"
            "  quoit admin user drop bob                         asks; scripts give --yes\n",
        .options = OPTIONS(OPT_ROLE, OPT_ASK_PASSWORD, OPT_NEW_PASSWORD_FILE, OPT_NONE, OPT_YES,
                           OPT_DRY_RUN, OPT_END),
        ORDERS_TAKE,
        .see_also = "quoit admin role, quoit whoami, quoit cert user",
        .run = cmd_admin_user,
    },
    {
        .name = "admin role",
        .usage = "[list|add|drop|grant|revoke] [NAME] [RIGHTS]",
        .summary = "Add and drop roles; grant and revoke their rights.",
        .about = "A role is a named set of grants. RIGHTS are read, write, admin and monitor,\n"
                 "with commas between them. read and write are for keys: of all buckets, or of\n"
                 "the one that --bucket names; all keys, or those that begin with --prefix.\n"
                 "Conditions, counters, locks and the delete of a range need both. admin changes\n"
                 "the cluster, its users and buckets; with --bucket it only sets and drops that\n"
                 "one. monitor sees status and metrics. Built in: admin (all four rights),\n"
                 "monitor, reader, and writer (read and write).\n"
                 "QUOIT_BUCKET and the shell's bucket never apply: where one is set, give\n"
                 "--bucket or --all-buckets. `revoke` takes the bucket and prefix of the grant.\n"
                 "A bucket that is made again under a dropped one's name inherits nothing.",
        .examples =
            "  quoit admin role add shop\n"
            "  quoit admin role grant shop read,write --bucket orders --prefix eu:\n"
            "  quoit admin role grant shop read                  in all buckets\n"
            "  quoit admin role revoke shop write --bucket orders --prefix eu:\n"
            "  quoit admin role add audit read --bucket logs     add and grant in one\n"
            "  quoit admin role list\n"
            "  quoit admin role drop shop                        asks; scripts give --yes\n",
        .options = OPTIONS(OPT_ALL_BUCKETS, OPT_PREFIX, OPT_HEX, OPT_YES, OPT_DRY_RUN, OPT_END),
        ORDERS_TAKE,
        .see_also = "quoit admin user, quoit whoami",
        .run = cmd_admin_role,
    },
    {
        .name = "whoami",
        .usage = "",
        .summary = "Show who is logged in, and with which rights.",
        .about = "Asks a node, so it also tests the certificates of --tls and the password of\n"
                 "--user. It needs no right.",
        .examples = "  quoit whoami --tls quoit-certs/users/ann\n"
                    "  quoit whoami -o json | jq -r .user\n",
        .outputs = "table|json|jsonl",
        .options = OPTIONS(OPT_END),
        .common = OPTIONS(OPT_TLS, OPT_USER, OPT_PASSWORD_FILE, OPT_PASSWORD_FD, OPT_TIMEOUT,
                          OPT_ENDPOINTS, OPT_OUTPUT, OPT_END),
        .exits = "0 shown, 5 no node reachable, 6 timed out, 7 refused",
        .see_also = "quoit admin user, `quoit help login`",
        .min_args = 0,
        .max_args = 0,
        .run = cmd_whoami,
    },
};

const struct verb_table verbs_users = {verbs, sizeof(verbs) / sizeof(verbs[0])};
