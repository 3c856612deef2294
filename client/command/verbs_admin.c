/* verbs_admin: the table of the verbs that show and change the cluster. */
#include "client/command/verbs.h"

/* What the verbs that change the cluster have in common. */
#define ABOUT_CHANGE                                                                               \
    "The command first shows the plan: what each node will hold, how much is copied\n"             \
    "and how long that takes. Nothing changes until you confirm. Keys can be read\n"               \
    "and written throughout. Ctrl-C leaves the job running. One plan can combine:\n"               \
    "add NODE... drain NODE... remove NODE... replace DEAD NEW weight NODE WEIGHT\n"               \
    "Only one job runs at a time: a new plan replaces the running job, and shows how\n"            \
    "far that job got."
#define CHANGE_TAKES                                                                               \
    .outputs = "table|json|jsonl", .options = OPTIONS(OPT_YES, OPT_DRY_RUN, OPT_DETACH, OPT_END),  \
    .common = OPTIONS(OPT_TIMEOUT, OPT_ENDPOINTS, OPT_OUTPUT, OPT_QUIET, OPT_END),                 \
    .exits = "0 done, 1 not confirmed, 5 no node reachable, 6 outcome unknown,\n"                  \
             "      9 refused or out of date: nothing was changed, 10 cancelled or replaced,\n"    \
             "      130 Ctrl-C: a job that was committed goes on",                                 \
    .run = cmd_admin_change

#define ABOUT_JOBS                                                                                 \
    "One line per job, oldest first: the change, who asked for it, when it began,\n"               \
    "how long it took and how much data it moved. Changes of buckets are no jobs:\n"               \
    "each node's log has them."
#define JOBS_TAKE                                                                                  \
    .outputs = "table|json|jsonl", .options = OPTIONS(OPT_END),                                    \
    .common = OPTIONS(OPT_TIMEOUT, OPT_ENDPOINTS, OPT_OUTPUT, OPT_END),                            \
    .exits = "0 shown, 5 no node reachable, 6 timed out", .min_args = 0, .max_args = 0,            \
    .run = cmd_admin_jobs

static const struct verb verbs[] = {
    {
        .name = "admin status",
        .usage = "[NODE]",
        .summary = "Is the cluster healthy? If not, what to do.",
        .about = "The first word is the verdict. HEALTHY: every key has all its replicas.\n"
                 "DEGRADED: something is wrong, but every key can be read and written at quorum.\n"
                 "UNAVAILABLE: some keys cannot. Any node can answer, and gives its own view.\n"
                 "With NODE (a name, or the start of an id), only that node is shown.",
        .examples = "  quoit admin status\n"
                    "  quoit admin status n4\n"
                    "  quoit admin status --check -q       for a monitor: only the exit code\n"
                    "  quoit admin status -o json | jq '.nodes[] | select(.state != \"up\")'\n",
        .outputs = "table|json|jsonl",
        .options = OPTIONS(OPT_CHECK, OPT_VNODES, OPT_END),
        .common = OPTIONS(OPT_TIMEOUT, OPT_ENDPOINTS, OPT_OUTPUT, OPT_QUIET, OPT_END),
        .exits = "0 shown, 3 no such node, 5 no node reachable, 11 with --check: not healthy",
        .see_also = "quoit ping, quoit where",
        .min_args = 0,
        .max_args = 1,
        .run = cmd_admin_status,
    },
    {
        .name = "admin bucket",
        .usage = "[list|create|show|set|drop] [NAME]",
        .summary = "Make, list, change and drop buckets: named key spaces.",
        .about =
            "The same key in two buckets is two records. Commands use the bucket `default`\n"
            "unless --bucket or QUOIT_BUCKET names another. A name has up to 64 letters,\n"
            "digits, '-', '_' and '.', and begins with a letter or a digit. A bucket's --ttl\n"
            "is the time to live of values that are put without one; `set` changes it for\n"
            "later puts only. Creating a bucket that exists, with the same options, succeeds.\n"
            "`drop` tells how many records it deletes, and asks; only `drop` takes --yes and\n"
            "--dry-run. Until a purge, counts include expired records, and sizes also\n"
            "deleted keys.\n"
            "In a bucket of the kind lww, the later of two writes to a key wins. One of the\n"
            "kind strong takes the requests for a key in turn, and has conditions, counters\n"
            "and locks. A kind cannot be changed.",
        .examples = "  quoit admin bucket create orders\n"
                    "  quoit admin bucket create cache --ttl 30d\n"
                    "  quoit admin bucket create accounts --kind strong\n"
                    "  quoit admin bucket list\n"
                    "  quoit admin bucket show cache -o json\n"
                    "  quoit admin bucket set cache --ttl never\n"
                    "  quoit admin bucket drop cache --yes\n",
        .outputs = "table|json|jsonl",
        .options = OPTIONS(OPT_KIND, OPT_TTL, OPT_YES, OPT_DRY_RUN, OPT_END),
        .common = OPTIONS(OPT_TIMEOUT, OPT_ENDPOINTS, OPT_OUTPUT, OPT_QUIET, OPT_END),
        .exits = "0 done, 1 not confirmed, 3 no such bucket, 5 no node reachable,\n"
                 "      6 outcome unknown (run it again), 8 no quorum, 9 refused",
        .see_also = "quoit put, quoit ttl",
        .min_args = 0,
        .max_args = 2,
        .run = cmd_admin_bucket,
    },
    {
        .name = "admin add",
        .usage = "NODE...",
        .summary = "Give new nodes their share of the data.",
        .about = ABOUT_CHANGE,
        .examples = "  quoit admin add n4                  shows the plan, asks, follows the job\n"
                    "  quoit admin add n4 n5 drain n1      one plan: no slot moves twice\n"
                    "  quoit admin add n4 --dry-run        only the plan\n"
                    "  quoit admin add n4 --yes --detach   for scripts\n",
        CHANGE_TAKES,
        .see_also = "quoit admin job, quoit admin status",
        .min_args = 1,
        .max_args = CLI_CHANGE_ARGS_MAX,
    },
    {
        .name = "admin drain",
        .usage = "NODE...",
        .summary = "Move all data off nodes that are up; then they leave.",
        .about = ABOUT_CHANGE,
        .examples = "  quoit admin drain n1\n"
                    "  quoit admin drain n1 add n4         one plan: no slot moves twice\n",
        CHANGE_TAKES,
        .see_also = "quoit admin remove, quoit admin job",
        .min_args = 1,
        .max_args = CLI_CHANGE_ARGS_MAX,
    },
    {
        .name = "admin remove",
        .usage = "NODE...",
        .summary = "Give up nodes that are down for good.",
        .about =
            "Their data is copied from the other replicas to the remaining nodes.\n"
            "To put a new node in the place of a lost one, use quoit admin replace.\n" ABOUT_CHANGE,
        .examples = "  quoit admin remove n4 --dry-run\n"
                    "  quoit admin remove n4\n",
        CHANGE_TAKES,
        .see_also = "quoit admin replace, quoit admin drain",
        .min_args = 1,
        .max_args = CLI_CHANGE_ARGS_MAX,
    },
    {
        .name = "admin replace",
        .usage = "DEAD NEW",
        .summary = "Put a new node in the place of one that is lost.",
        .about = "NEW gets exactly what DEAD held, copied from the other replicas.\n" ABOUT_CHANGE,
        .examples = "  quoit admin replace n4 n9 --dry-run\n"
                    "  quoit admin replace n4 n9\n",
        CHANGE_TAKES,
        .see_also = "quoit admin remove, quoit admin status",
        .min_args = 2,
        .max_args = CLI_CHANGE_ARGS_MAX,
    },
    {
        .name = "admin weight",
        .usage = "NODE WEIGHT",
        .summary = "Give a node more or less of the data than others.",
        .about = "A node of weight 2 holds twice as much as one of weight 1, as far as zones\n"
                 "allow.\n" ABOUT_CHANGE,
        .examples = "  quoit admin weight n4 2\n"
                    "  quoit admin weight n4 2 n5 2 --dry-run\n",
        CHANGE_TAKES,
        .see_also = "quoit admin add, quoit admin balance",
        .min_args = 2,
        .max_args = CLI_CHANGE_ARGS_MAX,
    },
    {
        .name = "admin balance",
        .usage = "",
        .summary = "Even out the data across the nodes.",
        .about = "Seldom needed, since every other change balances too. Use it after a\n"
                 "replacement or a cancelled job, or to reach the wanted number of replicas once\n"
                 "there are enough nodes.\n" ABOUT_CHANGE,
        .examples = "  quoit admin balance --dry-run\n"
                    "  quoit admin balance\n",
        CHANGE_TAKES,
        .see_also = "quoit admin weight, quoit admin status",
        .min_args = 0,
        .max_args = 0,
    },
    {
        .name = "admin job",
        .usage = "[ID] [watch|pause|resume|cancel|limit N|least N|slots N]",
        .summary = "Show or control a job: a change of the cluster.",
        .about = "Without ID, the newest job is meant; only one runs at a time. After pause or\n"
                 "cancel, slots that are being moved are finished, and moved slots stay. Only\n"
                 "slots that were being rebuilt on a node that is down are given up. Cancelling\n"
                 "also withdraws the request: nodes that were to leave stay.\n"
                 "\n"
                 "A job slows down when client requests begin to wait. `limit` is the most MB/s\n"
                 "that each node takes in, and overrides all else. `least` is the MB/s that each\n"
                 "node takes in however long requests wait, so that the job ends. `slots` is how\n"
                 "many slots each node fills at a time, at most 32. 0 restores a default.",
        .examples = "  quoit admin job                     how far, how fast, what waits and why\n"
                    "  quoit admin job watch               follow it to its end\n"
                    "  quoit admin job limit 50            50 MB/s into each node at most\n"
                    "  quoit admin job slots 4             4 slots into each node at a time\n"
                    "  quoit admin job 12 pause\n",
        .outputs = "table|json|jsonl",
        .options = OPTIONS(OPT_END),
        .common = OPTIONS(OPT_TIMEOUT, OPT_ENDPOINTS, OPT_OUTPUT, OPT_QUIET, OPT_END),
        .exits = "0 shown, or done; 3 no such job, 5 no node reachable, 6 outcome unknown,\n"
                 "      10 watched, and it was cancelled or replaced, 130 Ctrl-C: the job goes on",
        .see_also = "quoit admin jobs, quoit admin add",
        .min_args = 0,
        .max_args = 3,
        .run = cmd_admin_job,
    },
    {
        .name = "admin jobs",
        .usage = "",
        .summary = "List the recent changes of the cluster.",
        .about = ABOUT_JOBS,
        .examples = "  quoit admin jobs\n"
                    "  quoit admin jobs -o json | jq '.jobs[-1].state'\n",
        JOBS_TAKE,
        .see_also = "quoit admin job",
    },
    {
        .name = "admin history",
        .usage = "",
        .summary = "Who changed the cluster, and when; the same as admin jobs.",
        .about = ABOUT_JOBS,
        .examples = "  quoit admin history\n",
        JOBS_TAKE,
        .see_also = "quoit admin jobs",
    },
    {
        .name = "admin upgrade",
        .usage = "[LEVEL]",
        .summary = "Show the nodes' versions, or raise the cluster's level.",
        .about = "A cluster's level says which formats and messages all its nodes know. To\n"
                 "upgrade, start the new version on one node after another. Until the level is\n"
                 "raised, each node can go back to the older version.\n"
                 "\n"
                 "Without LEVEL, shows which levels each node knows and what to do next. With\n"
                 "LEVEL, raises the cluster to it. After that no older version starts on these\n"
                 "nodes' data directories; the only way back is a backup.",
        .examples =
            "  quoit admin upgrade                 each node's levels, and what to do next\n"
            "  quoit admin upgrade 2               shows the consequences, asks, raises\n"
            "  quoit admin upgrade 2 --yes         for scripts\n",
        .outputs = "table|json|jsonl",
        .options = OPTIONS(OPT_YES, OPT_DRY_RUN, OPT_END),
        .common = OPTIONS(OPT_TIMEOUT, OPT_ENDPOINTS, OPT_OUTPUT, OPT_QUIET, OPT_END),
        .exits = "0 shown, raised, or already at that level; 1 not confirmed, or timed out;\n"
                 "      5 no node reachable, 6 outcome unknown, 8 no quorum, 9 refused",
        .see_also = "quoit admin status",
        .min_args = 0,
        .max_args = 1,
        .run = cmd_admin_upgrade,
    },
    {
        .name = "admin recover",
        .usage = "",
        .summary = "How to go on when most voters are lost for good.",
        .about = "Changes nothing. Tells whether a majority of the voters is up and, if not, what\n"
                 "to do on which machine.",
        .examples = "  quoit admin recover\n",
        .options = OPTIONS(OPT_END),
        .common = OPTIONS(OPT_TIMEOUT, OPT_ENDPOINTS, OPT_END),
        .exits = "0 shown, 5 no node reachable, 6 timed out",
        .see_also = "quoit admin status, quoitd(8)",
        .min_args = 0,
        .max_args = 0,
        .run = cmd_admin_recover,
    },
};

const struct verb_table verbs_admin = {verbs, sizeof(verbs) / sizeof(verbs[0])};
