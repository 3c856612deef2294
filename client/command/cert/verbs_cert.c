/* verbs_cert: the table of the verbs for certificates. */
#include "client/command/cert/cmd_cert.h"
#include "client/command/cert/hosts.h"
#include "client/command/verbs.h"

#define WORKS_ALONE .outputs = "table|json|jsonl", .common = OPTIONS(OPT_OUTPUT, OPT_QUIET, OPT_END)

#define ASKS_CLUSTER                                                                               \
    .outputs = "table|json|jsonl",                                                                 \
    .common = OPTIONS(OPT_TLS, OPT_ENDPOINTS, OPT_TIMEOUT, OPT_OUTPUT, OPT_QUIET, OPT_END)

#define ABOUT_LOGIN                                                                                \
    "It needs the right admin. Without --tls and --user it logs in as DIR/users/root."
#define ABOUT_HOSTS                                                                                \
    "A HOST is a DNS name or an IP address, without a port: give all by which the\n"               \
    "node is dialled. localhost, 127.0.0.1 and ::1 are added, unless the authority\n"              \
    "is one that you have brought. A wildcard such as '*.db.example.com' stands for\n"             \
    "the names with one label in place of the *."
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
        .name = "cert token",
        .usage = "NAME [HOST...]",
        .summary = "Make a token with which a new machine joins.",
        .about = "On the new machine, `quoitd --data DIR --join-token FILE` fetches the node's\n"
                 "certificates, listens on the first HOST, and joins. The token works once, and\n"
                 "for an hour; until then it is as secret as a key. A new token for the same\n"
                 "NAME replaces the old one. The certificate is signed here: the cluster only\n"
                 "keeps it, sealed, and no node gets the authority's key.\n" ABOUT_HOSTS
                 "\n" ABOUT_LOGIN,
        .examples = "  quoit cert token n2 10.0.0.2 --file n2.token\n"
                    "  quoit cert token n2 10.0.0.2 | ssh 10.0.0.2 'umask 077; cat > n2.token'\n"
                    "  quoit cert token n2 --drop          withdraw a token\n",
        ASKS_CLUSTER,
        .options = OPTIONS(OPT_FILE, OPT_DROP, OPT_DIR, OPT_VALID, OPT_END),
        .exits = "0 done, 3 no token to drop, 5 no node reachable, 6 outcome unknown,\n"
                 "      7 not allowed, 8 no quorum, 9 refused",
        .see_also = "quoit admin add, quoit cert node, quoitd(8)",
        .min_args = 1,
        .max_args = 1 + HOSTS_GIVEN_MAX,
        .run = cmd_cert_token,
    },
    {
        .name = "cert revoke",
        .usage = "user NAME | node NAME | FILE",
        .summary = "Have the cluster refuse the keys of a user or node.",
        .about = "Lists the keys and asks. With a NAME these are all that the authority in DIR\n"
                 "has made for it; with a FILE, the key of that certificate. Open connections end\n"
                 "within a second. It cannot be undone, but a new certificate can be made.\n"
                 "Only with --force does it revoke the key with which it is logged in, the last\n"
                 "key of root, or the key with which a member is running. With --older a member\n"
                 "that cannot be asked for its key needs --force too.\n" ABOUT_LOGIN,
        .examples = "  quoit cert revoke user ann\n"
                    "  quoit cert revoke node n2 --older   after a renewal: all but the newest\n"
                    "  quoit cert revoke ann.crt --yes\n",
        ASKS_CLUSTER,
        .options = OPTIONS(OPT_OLDER, OPT_FORCE, OPT_YES, OPT_DRY_RUN, OPT_DIR, OPT_END),
        .exits = "0 done, 1 not confirmed, 3 no such certificate, 5 no node reachable,\n"
                 "      6 outcome unknown (run it again), 7 not allowed, 8 no quorum, 9 refused,\n"
                 "      10 some of the keys were revoked",
        .see_also = "quoit cert crl, quoit cert show, quoit admin user",
        .min_args = 1,
        .max_args = 2,
        .run = cmd_cert_revoke,
    },
    {
        .name = "cert crl",
        .usage = "",
        .summary = "Write the revoked keys into ca.crl, for clients.",
        .about = "Only the cluster knows which keys it has revoked. Without ca.crl a client still\n"
                 "trusts a revoked node, and a new cluster with the same DIR lets everybody in\n"
                 "again. This signs the list, and writes it into DIR/authority and the folders of\n"
                 "all nodes and users. Copy it to them, and run it again after each revoke. The\n"
                 "list only grows, and holds as long as the authority.\n" ABOUT_LOGIN,
        .examples = "  quoit cert crl\n"
                    "  quoit cert crl && scp quoit-certs/authority/ca.crl app1:/etc/app/tls\n",
        ASKS_CLUSTER,
        .options = OPTIONS(OPT_DIR, OPT_END),
        .exits = "0 written, 5 no node reachable, 7 not allowed, 9 refused,\n"
                 "      10 written, but without some keys, or not into every folder",
        .see_also = "quoit cert revoke",
        .min_args = 0,
        .max_args = 0,
        .run = cmd_cert_crl,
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
