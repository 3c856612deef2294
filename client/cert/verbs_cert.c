/* verbs_cert: the table of the verbs for certificates. */
#include "client/cert/cmd_cert.h"
#include "client/cert/hosts.h"
#include "client/command/verbs.h"

#define WORKS_ALONE .outputs = "table|json|jsonl", .common = OPTIONS(OPT_OUTPUT, OPT_QUIET, OPT_END)

#define ABOUT_HOSTS                                                                                \
    "A HOST is a DNS name or an IP address, without a port: give all by which the\n"               \
    "node is dialled. localhost, 127.0.0.1 and ::1 are added."
#define ABOUT_CLUSTER                                                                              \
    "For a cluster that runs already, give its whole id with --cluster. `quoit admin\n"            \
    "status` shows only the beginning; with -o json, \"cluster\" has all 32 digits."
#define ABOUT_RENEWAL                                                                              \
    "Running it again renews: the folder gets a new key and certificate, and the old\n"            \
    "key stays valid until it expires or is revoked. No certificate outlives its\n"                \
    "authority."

static const struct verb verbs[] = {
    {
        .name = "cert init",
        .usage = "NAME HOST...",
        .summary = "Make all certificates that a first node needs.",
        .about = "Makes an authority, the certificate of the node NAME, and that of the user\n"
                 "root, who has all rights. Then it tells how to start the node. --valid is for\n"
                 "the node and root; the authority holds for ten years.\n" ABOUT_HOSTS
                 "\n" ABOUT_CLUSTER,
        .examples = "  quoit cert init n1 10.0.0.1\n"
                    "  quoit cert init n1 db1.example.com 10.0.0.1 --dir ~/quoit-certs\n",
        WORKS_ALONE,
        .options = OPTIONS(OPT_DIR, OPT_VALID, OPT_CLUSTER, OPT_END),
        .exits = "0 made, 9 the folder has an authority already",
        .see_also = "quoit cert token, quoit cert user, quoitd(8)",
        .min_args = 2,
        .max_args = 1 + HOSTS_GIVEN_MAX,
        .run = cmd_cert_init,
    },
    {
        .name = "cert authority",
        .usage = "",
        .summary = "Make or change the authority that signs certificates.",
        .about = "The authority is a key in DIR/authority. It stays with you; no node needs it.\n"
                 "An authority is never overwritten. To use your own, put its ca.crt and ca.key\n"
                 "there before you run this.\n" ABOUT_CLUSTER "\n"
                 "To change the authority, --next makes a second one. Copy the new ca.crt, which\n"
                 "holds both, to all nodes and clients; then renew all certificates; then drop\n"
                 "the old one with --retire, and copy ca.crt again. --retire refuses while a node\n"
                 "or user has not been renewed, unless --yes is given.",
        .examples =
            "  quoit cert authority\n"
            "  quoit cert authority --cluster $(quoit admin status -o json | jq -r .cluster)\n"
            "  quoit cert authority --next\n"
            "  quoit cert authority --retire\n",
        WORKS_ALONE,
        .options = OPTIONS(OPT_DIR, OPT_VALID, OPT_CLUSTER, OPT_NEXT, OPT_RETIRE, OPT_YES, OPT_END),
        .exits = "0 done, 9 refused: nothing was changed",
        .see_also = "quoit cert init, quoit cert node, quoit cert user",
        .min_args = 0,
        .max_args = 0,
        .run = cmd_cert_authority,
    },
    {
        .name = "cert node",
        .usage = "NAME [HOST...]",
        .summary = "Make or renew the certificate of a node.",
        .about = "Writes DIR/nodes/NAME, a folder for `quoitd --tls`.\n" ABOUT_HOSTS
                 " Without a\nHOST, those of its last certificate are taken.\n" ABOUT_RENEWAL,
        .examples = "  quoit cert node n2 db2.example.com 10.0.0.2\n"
                    "  quoit cert node n2                  renew it, for the same hosts\n",
        WORKS_ALONE,
        .options = OPTIONS(OPT_DIR, OPT_VALID, OPT_END),
        .exits = "0 made, 9 the authority has expired",
        .see_also = "quoit cert token, quoit cert revoke, quoitd(8)",
        .min_args = 1,
        .max_args = 1 + HOSTS_GIVEN_MAX,
        .run = cmd_cert_node,
    },
    {
        .name = "cert user",
        .usage = "NAME",
        .summary = "Make or renew the certificate of a user.",
        .about = "Writes DIR/users/NAME, a folder for `quoit --tls`. The certificate only says\n"
                 "who its holder is: rights come from `quoit admin user`. root has all "
                 "rights.\n" ABOUT_RENEWAL,
        .examples = "  quoit cert user ann\n"
                    "  quoit cert user guest --valid 12h\n",
        WORKS_ALONE,
        .options = OPTIONS(OPT_DIR, OPT_VALID, OPT_END),
        .exits = "0 made, 9 the authority has expired",
        .see_also = "quoit admin user, quoit cert revoke",
        .min_args = 1,
        .max_args = 1,
        .run = cmd_cert_user,
    },
    {
        .name = "cert show",
        .usage = "[DIR|FILE]",
        .summary = "Show whose certificates these are, and when they end.",
        .about = "Without an argument, lists the authority and the last certificate of each node\n"
                 "and user. For the folder of a node or user, also checks that its files can be\n"
                 "used together. A key is shown as the SHA-256 of its public half.",
        .examples = "  quoit cert show\n"
                    "  quoit cert show /etc/quoit/tls\n"
                    "  quoit cert show tls.crt -o json\n",
        .outputs = "table|json|jsonl",
        .options = OPTIONS(OPT_DIR, OPT_END),
        .common = OPTIONS(OPT_OUTPUT, OPT_END),
        .exits = "0 shown, 1 the files cannot be read or used",
        .see_also = "quoit cert node, quoit cert user",
        .min_args = 0,
        .max_args = 1,
        .run = cmd_cert_show,
    },
};

const struct verb_table verbs_cert = {verbs, sizeof(verbs) / sizeof(verbs[0])};
