/* verbs: the table of verbs, and what is printed from it: the help, and the dump from which man
 * page and completions are generated. The texts are wrapped by hand at 80 columns.
 */
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "client/command/cli.h"

#define OPTIONS(...)                                                                               \
    (const enum opt_id[])                                                                          \
    {                                                                                              \
        __VA_ARGS__                                                                                \
    }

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
        .name = "get",
        .usage = "KEY...",
        .summary = "Print the value of each KEY.",
        .about = "The bytes go to stdout exactly as stored. On a terminal, unprintable bytes are\n"
                 "shown in hexadecimal and a newline is added.\n"
                 "With several keys, each that is found gives one line, in the order of the keys:\n"
                 "key, TAB, value, as `quoit export` writes them. A script whose list may have\n"
                 "just one key uses -o jsonl, which prints one line for each key in any case.",
        .examples = "  quoit get user:42\n"
                    "  quoit get photo:7 > photo.jpg\n"
                    "  quoit get user:42 user:43 user:44\n"
                    "  quoit get --hex 00ff10              a key that is not text\n"
                    "  quoit get -o json user:42           value, version, replicas that answered\n"
                    "  quoit get -- --odd                  a key that starts with a dash\n",
        .outputs = "raw|json|jsonl|table",
        .options = OPTIONS(OPT_HEX, OPT_END),
        .common = OPTIONS(OPT_BUCKET, OPT_CONSISTENCY, OPT_TIMEOUT, OPT_ENDPOINTS, OPT_OUTPUT,
                          OPT_DIRECT, OPT_END),
        .exits = "0 found, 3 not found, 5 no node reachable, 6 timed out, 8 no quorum,\n"
                 "      10 some keys were answered and some failed",
        .see_also = "quoit put, quoit where, `quoit help exit-codes`",
        .min_args = 1,
        .max_args = INT_MAX,
        .run = cmd_get,
    },
    {
        .name = "put",
        .alias = "set",
        .usage = "KEY VALUE|-|@FILE",
        .summary = "Store VALUE under KEY, replacing what was there.",
        .about =
            "Success means that the replicas required by --consistency have synced the value\n"
            "to disk. A key has at most 400 bytes, a value at most 8 MiB.\n"
            "`quoit put -` stores the lines of standard input: key, TAB, value, as\n"
            "`quoit export` writes them. Each is stored or fails alone; of lines with the\n"
            "same key, the last wins. `quoit set` is another name for put.\n"
            "After --ttl the key is not found any more. Without --ttl the value gets the time\n"
            "to live of its bucket, whatever time the value before it had.",
        .examples = "  quoit put user:42 Ada\n"
                    "  quoit put --ttl 10m session:9 Ada   gone in ten minutes\n"
                    "  quoit put -b orders 1001 paid       in the bucket orders\n"
                    "  quoit put photo:7 @photo.jpg        the bytes of a file\n"
                    "  date | quoit put now -              standard input, newline included\n"
                    "  quoit put at --value @home          literally: no @ and no -\n"
                    "  quoit put --hex-value flags 00ff    bytes that are not text\n"
                    "  quoit put - < pairs.tsv             many keys, one per line\n"
                    "  quoit put -c all user:42 Ada        only if every replica has it\n",
        .outputs = "raw|json|jsonl",
        .options = OPTIONS(OPT_TTL, OPT_HEX, OPT_VALUE, OPT_HEX_VALUE, OPT_REPEAT, OPT_END),
        .common = OPTIONS(OPT_BUCKET, OPT_CONSISTENCY, OPT_TIMEOUT, OPT_ENDPOINTS, OPT_OUTPUT,
                          OPT_DIRECT, OPT_END),
        .exits = "0 stored, 5 no node reachable (not stored), 6 outcome unknown,\n"
                 "      8 no quorum (not stored), 1 other refusals (not stored), 10 some stored,\n"
                 "      9 --ttl needs `quoit admin upgrade 2` (not stored)",
        .see_also = "quoit get, quoit ttl, quoit import, `quoit help exit-codes`",
        .min_args = 1,
        .max_args = 2,
        .run = cmd_put,
    },
    {
        .name = "del",
        .alias = "delete",
        .usage = "KEY...|-",
        .summary = "Delete each KEY.",
        .about = "Deleting a key that does not exist succeeds too. Each key is deleted or fails\n"
                 "alone. `quoit del -` reads the keys from a pipe or file, one per line, written\n"
                 "as `quoit export` writes them. `quoit delete` is another name for del.",
        .examples = "  quoit del user:42\n"
                    "  quoit del user:43 user:44\n"
                    "  quoit export | cut -f1 | grep -a ^tmp: | quoit del -\n"
                    "  quoit del -- -                      the key that is a dash\n"
                    "  quoit del --hex 00ff10              a key that is not text\n",
        .outputs = "raw|json|jsonl",
        .options = OPTIONS(OPT_HEX, OPT_REPEAT, OPT_END),
        .common = OPTIONS(OPT_BUCKET, OPT_CONSISTENCY, OPT_TIMEOUT, OPT_ENDPOINTS, OPT_OUTPUT,
                          OPT_DIRECT, OPT_END),
        .exits = "0 deleted, 5 no node reachable (not deleted), 6 outcome unknown,\n"
                 "      8 no quorum (not deleted), 10 some deleted",
        .see_also = "quoit put, `quoit help exit-codes`",
        .min_args = 1,
        .max_args = INT_MAX,
        .run = cmd_del,
    },
    {
        .name = "ttl",
        .usage = "KEY",
        .summary = "Print the time until KEY expires, or `never`.",
        .about = "The nodes' clocks decide, not this machine's. A new time comes only with the\n"
                 "value: `quoit put --ttl 10m KEY VALUE`, or --ttl never.",
        .examples = "  quoit ttl session:9\n"
                    "  quoit ttl session:9 -o json         milliseconds left, and the moment\n",
        .outputs = "raw|json|jsonl",
        .options = OPTIONS(OPT_HEX, OPT_END),
        .common = OPTIONS(OPT_BUCKET, OPT_CONSISTENCY, OPT_TIMEOUT, OPT_ENDPOINTS, OPT_OUTPUT,
                          OPT_DIRECT, OPT_END),
        .exits = "0 found, 3 not found or expired, 5 no node reachable, 6 timed out,\n"
                 "      8 no quorum",
        .see_also = "quoit put, quoit admin bucket",
        .min_args = 1,
        .max_args = 1,
        .run = cmd_ttl,
    },
    {
        .name = "import",
        .usage = "FILE|-",
        .summary = "Store many records, read from a file or standard input.",
        .about =
            "The name of FILE, or --format, gives the format; .gz and .zst are unpacked.\n"
            "*.csv    columns named key and value, or those named by --key and --value; with\n"
            "         --key alone the row is stored as JSON. Separated by , ; or TAB; cells\n"
            "         may be quoted. In csv and tsv a backslash is data\n"
            "*.json   objects with members key and value, or those named by --key and\n"
            "         --value; one per line (*.jsonl), in any other layout, or in an array\n"
            "@FILE    read as an export whatever its name, unless --format, --key or a\n"
            "         similar option is given\n"
            "Other names, and standard input, are read as an export (`quoit export`): one\n"
            "record per line, as key, TAB, value. TAB, newline, CR and backslash in them are\n"
            "written \\t, \\n, \\r and \\\\; all other bytes stand for themselves. The last line\n"
            "needs its newline too, or it counts as cut off.\n"
            "A file with no readable record is refused. Otherwise bad lines are listed on\n"
            "stderr and the rest is stored. If nothing can be stored for one --timeout, the\n"
            "import stops and names the line to go on from. Of several lines with the same\n"
            "key, the last wins. Run an interrupted import again; that overwrites what\n"
            "others have written to the same keys since, as may the retry of a lost request.\n"
            "A JSON record with expires_ms keeps that moment; if it has passed, the key is\n"
            "deleted. Other records get --ttl, or else the time to live of the bucket.",
        .examples = "  quoit import people.csv --key email --dry-run\n"
                    "  quoit import backup.tsv.gz\n"
                    "  quoit export | quoit -e other:7400 import -\n"
                    "  quoit import --format json -o json - < people\n",
        .outputs = "json|jsonl|raw",
        .options = OPTIONS(OPT_FORMAT, OPT_KEY, OPT_VALUE, OPT_NO_HEADER, OPT_SEPARATOR,
                           OPT_ENCODING, OPT_DRY_RUN, OPT_STOP_AFTER, OPT_REJECTS, OPT_JSONL,
                           OPT_TTL, OPT_IN_FLIGHT, OPT_MAX_ERRORS, OPT_END),
        .common = OPTIONS(OPT_BUCKET, OPT_CONSISTENCY, OPT_TIMEOUT, OPT_ENDPOINTS, OPT_OUTPUT,
                          OPT_DIRECT, OPT_QUIET, OPT_END),
        .exits = "0 all stored, 10 some stored, 1 none stored, 5 no node reachable,\n"
                 "      6 outcome unknown, 8 no quorum (none stored)",
        .see_also = "quoit export",
        .min_args = 1,
        .max_args = 1,
        .run = cmd_import,
    },
    {
        .name = "export",
        .usage = "",
        .summary = "Print a bucket's records, in a format that import reads.",
        .about = "Reads partition by partition, each at --consistency. Records written during the\n"
                 "export may or may not be in it. Two exports of one cluster have the same\n"
                 "order. -o json prints the same as -o jsonl: one object per line.\n"
                 "Only --jsonl keeps the moments at which records expire. One export has one\n"
                 "bucket: the default one, unless --bucket names another.",
        .examples = "  quoit export > backup.tsv\n"
                    "  quoit export -b orders --jsonl > orders.jsonl\n"
                    "  quoit export --jsonl | jq .key\n",
        .outputs = "raw|json|jsonl",
        .options = OPTIONS(OPT_JSONL, OPT_END),
        .common = OPTIONS(OPT_BUCKET, OPT_CONSISTENCY, OPT_TIMEOUT, OPT_ENDPOINTS, OPT_OUTPUT,
                          OPT_DIRECT, OPT_QUIET, OPT_END),
        .exits = "0 all printed, 10 incomplete, 5 no node reachable",
        .see_also = "quoit import",
        .min_args = 0,
        .max_args = 0,
        .run = cmd_export,
    },
    {
        .name = "where",
        .usage = "KEY",
        .summary = "Show which nodes hold KEY, whether it exists or not.",
        .about = "Computed from the ring of the first endpoint that answers.",
        .examples = "  quoit where user:42\n"
                    "  quoit where user:42 -o json\n",
        .outputs = "table|json|jsonl",
        .options = OPTIONS(OPT_HEX, OPT_END),
        .common = OPTIONS(OPT_BUCKET, OPT_TIMEOUT, OPT_ENDPOINTS, OPT_OUTPUT, OPT_END),
        .exits = "0 shown, 5 no node reachable or none in a ring, 6 timed out",
        .see_also = "quoit get, quoit ping",
        .min_args = 1,
        .max_args = 1,
        .run = cmd_where,
    },
    {
        .name = "ping",
        .usage = "",
        .summary = "Ask each endpoint whether it is up and serving.",
        .about = "One line per endpoint: address, node, software, state, time of a round trip.",
        .examples = "  quoit ping\n"
                    "  quoit ping -e n1:7400,n2:7400,n3:7400\n",
        .outputs = "table|json|jsonl",
        .options = OPTIONS(OPT_END),
        .common = OPTIONS(OPT_TIMEOUT, OPT_ENDPOINTS, OPT_OUTPUT, OPT_END),
        .exits = "0 all serve, 10 some do, 5 none does",
        .see_also = "quoit where",
        .min_args = 0,
        .max_args = 0,
        .run = cmd_ping,
    },
    {
        .name = "bench",
        .usage = "",
        .summary = "Put load on the cluster and measure it.",
        .about = "Loads its own keys, warms up, then measures. The mixes follow YCSB:\n"
                 "a: 50 % reads, 50 % puts; b: 95 % reads, 5 % puts; c: only reads; d: 95 % reads\n"
                 "of the newest keys, 5 % inserts; f: 50 % reads, 50 % read-then-put. Mix d uses\n"
                 "the distribution latest, the others zipf.\n"
                 "Without --rate, a client sends its next request when a reply arrives. With\n"
                 "--rate, requests start on a schedule and latency counts from the scheduled\n"
                 "time, so a stall is not hidden. Rates are successes per second of --duration;\n"
                 "with --rate, that time extends to the last success, but never to a failure.",
        .examples = "  quoit bench\n"
                    "  quoit bench --mix b --clients 16 --duration 30s\n"
                    "  quoit bench --rate 5000 --assert 'p99_us<5000,errors=0' -o json\n",
        .outputs = "table|json|jsonl",
        .options =
            OPTIONS(OPT_MIX, OPT_READS, OPT_KEYS, OPT_VALUE_SIZE, OPT_CLIENTS, OPT_DEPTH,
                    OPT_DISTRIBUTION, OPT_RATE, OPT_DURATION, OPT_WARMUP, OPT_THREADS, OPT_SEED,
                    OPT_PREFIX, OPT_NO_LOAD, OPT_TTL, OPT_REPEAT, OPT_ASSERT, OPT_END),
        .common = OPTIONS(OPT_BUCKET, OPT_CONSISTENCY, OPT_TIMEOUT, OPT_ENDPOINTS, OPT_OUTPUT,
                          OPT_DIRECT, OPT_QUIET, OPT_END),
        .exits = "0 measured, 11 an assertion failed, 5 no node reachable, 1 nothing worked",
        .see_also = "quoit ping",
        .min_args = 0,
        .max_args = 0,
        .run = cmd_bench,
    },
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
        .about = "The same key in two buckets is two records. Commands use the bucket `default`\n"
                 "unless --bucket or QUOIT_BUCKET names another. A name has up to 64 letters,\n"
                 "digits, '-', '_' and '.', and begins with a letter or a digit. A bucket's --ttl\n"
                 "is the time to live of values that are put without one; `set` changes it for\n"
                 "later puts only. Creating a bucket that exists with the same --ttl succeeds.\n"
                 "`drop` tells how many records it deletes, and asks; only `drop` takes --yes and\n"
                 "--dry-run. Until a purge, counts include expired records, and sizes also\n"
                 "deleted keys.",
        .examples = "  quoit admin bucket create orders\n"
                    "  quoit admin bucket create sessions --ttl 30d\n"
                    "  quoit admin bucket list\n"
                    "  quoit admin bucket show sessions -o json\n"
                    "  quoit admin bucket set sessions --ttl never\n"
                    "  quoit admin bucket drop sessions --yes\n",
        .outputs = "table|json|jsonl",
        .options = OPTIONS(OPT_TTL, OPT_YES, OPT_DRY_RUN, OPT_END),
        .common = OPTIONS(OPT_TIMEOUT, OPT_ENDPOINTS, OPT_OUTPUT, OPT_QUIET, OPT_END),
        .exits = "0 done, 1 not confirmed, 3 no such bucket, 5 no node reachable,\n"
                 "      6 outcome unknown (run it again), 8 no quorum, 9 refused",
        .see_also = "quoit put, quoit ttl, quoit admin upgrade",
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

#define N_VERBS (sizeof(verbs) / sizeof(verbs[0]))

static const char exit_codes[] =
    "  0  done\n"
    "  1  error; for a write: nothing was written\n"
    "  2  wrong command line; nothing was done\n"
    "  3  not found\n"
    "  5  no node could be reached, or none serves; nothing was written\n"
    "  6  a read: no answer in time; a write: sent, and its OUTCOME is UNKNOWN\n"
    "  8  refused for lack of a quorum; nothing was written\n"
    "  9  refused by a safety check; nothing was done\n"
    " 10  done in part\n"
    " 11  an assertion failed (bench --assert, admin status --check)\n"
    "130  interrupted\n";

const struct verb *verb_find(const char *name)
{
    size_t i;

    for (i = 0; i < N_VERBS; i++) {
        if (!strcmp(verbs[i].name, name) || (verbs[i].alias && !strcmp(verbs[i].alias, name)))
            return &verbs[i];
    }
    return NULL;
}

const char *verb_hint(const char *word)
{
    static const char listing[] = "`quoit export | cut -f1` lists the keys. It reads every record "
                                  "of the cluster, and does not sort them.";
    static const char buckets[] = "`quoit admin bucket` lists, creates and drops buckets, and "
                                  "--bucket NAME chooses one.";
    static const char expire[] =
        "a new time comes with the value: `quoit put --ttl 10m KEY VALUE`. "
        "A time alone could bring back a value that was just deleted.";
    static const struct {
        const char *word, *hint;
    } hints[] = {
        {"ls", listing},
        {"list", listing},
        {"keys", listing},
        {"scan", listing},
        {"status", "`quoit admin status` tells how the cluster is."},
        {"rm", "`quoit del KEY...` deletes keys."},
        {"mget", "`quoit get` takes several keys."},
        {"mset", "`quoit put -` reads many keys and values from standard input."},
        {"bucket", buckets},
        {"buckets", buckets},
        {"admin buckets", buckets},
        {"expire", expire},
        {"setex", "`quoit put --ttl 10m KEY VALUE` stores a value that expires."},
        {"persist", "a new time comes with the value: `quoit put --ttl never KEY VALUE`."},
        {"pttl", "`quoit ttl KEY -o json` tells the milliseconds that are left."},
    };

    for (size_t i = 0; i < sizeof(hints) / sizeof(hints[0]); i++) {
        if (!strcmp(hints[i].word, word))
            return hints[i].hint;
    }
    return NULL;
}

const char *verb_suggest(const char *word)
{
    const char *names[N_VERBS + 1];
    size_t i;

    for (i = 0; i < N_VERBS; i++)
        names[i] = verbs[i].name;
    names[N_VERBS] = "help";
    return opt_suggest(word, names, N_VERBS + 1);
}

bool verb_is_group(const char *word)
{
    size_t i, len = strlen(word);

    for (i = 0; i < N_VERBS; i++) {
        if (!strncmp(verbs[i].name, word, len) && verbs[i].name[len] == ' ')
            return true;
    }
    return false;
}

/* ---- help -------------------------------------------------------------------------------- */

static void print_option(enum opt_id id, const char *outputs)
{
    const struct opt *o = opt_find(id);
    const char *arg = id == OPT_OUTPUT && outputs ? outputs : o->arg;
    char left[80];
    int n;

    if (o->letter)
        n = snprintf(left, sizeof(left), "  -%c, --%s", o->letter, o->name);
    else
        n = snprintf(left, sizeof(left), "      --%s", o->name);
    if (arg)
        snprintf(left + n, sizeof(left) - (size_t)n, " %s", arg);
    if (strlen(left) > 37)
        printf("%s\n%37s %s\n", left, "", o->help);
    else
        printf("%-37s %s\n", left, o->help);
}

void verb_help(const struct verb *verb)
{
    const enum opt_id *id;
    char usage[80];

    snprintf(usage, sizeof(usage), "quoit %s %s", verb->name, verb->usage);
    if (strlen(usage) + strlen(verb->summary) < 60)
        printf("Usage: %-24s %s\n\n", usage, verb->summary);
    else
        printf("Usage: %s\n%s\n\n", usage, verb->summary);
    printf("%s\n%s\n", verb->about, verb->examples);
    for (id = verb->options; *id != OPT_END; id++)
        print_option(*id, verb->outputs);
    for (id = verb->common; *id != OPT_END; id++)
        print_option(*id, verb->outputs);
    printf("Common options can be set in the environment: see `quoit help environment`.\n"
           "Exit: %s\nSee also: %s\n",
           verb->exits, verb->see_also);
}

static void help_overview(void)
{
    size_t i;
    int id;

    printf("Usage: quoit [OPTIONS] VERB [ARGUMENTS]     A distributed key-value store.\n\n"
           "  quoit put user:42 Ada      store         quoit get user:42      read\n\n");
    for (i = 0; i < N_VERBS; i++)
        printf("  %-14s %s\n", verbs[i].name, verbs[i].summary);
    printf("  %-14s %s\n\n", "help", "Explain a verb, `exit-codes` or `environment`.");
    for (id = OPT_END + 1; id < OPT_COUNT; id++) {
        if (opt_find((enum opt_id)id)->env)
            print_option((enum opt_id)id, NULL);
    }
    print_option(OPT_HELP, NULL);
    print_option(OPT_VERSION, NULL);
    printf("\nOptions may stand before or after the verb; `--` ends them.\n"
           "Results go to stdout, everything else to stderr. See `quoit VERB --help`.\n");
}

static void help_group(const char *word)
{
    size_t i, len = strlen(word);

    printf("Usage: quoit %s VERB [ARGUMENTS]\n\n", word);
    for (i = 0; i < N_VERBS; i++) {
        if (!strncmp(verbs[i].name, word, len) && verbs[i].name[len] == ' ')
            printf("  %-14s %s\n", verbs[i].name, verbs[i].summary);
    }
    printf("\nSee `quoit %s VERB --help`.\n", word);
}

static void help_environment(void)
{
    int id;

    printf("Each variable is used when its option is not given:\n\n");
    for (id = OPT_END + 1; id < OPT_COUNT; id++) {
        if (opt_find((enum opt_id)id)->env)
            printf("  %-20s --%-14s %s\n", opt_find((enum opt_id)id)->env,
                   opt_find((enum opt_id)id)->name, opt_find((enum opt_id)id)->help);
    }
}

int help_main(const char *topic)
{
    const struct verb *verb = topic ? verb_find(topic) : NULL;

    if (!topic) {
        help_overview();
    } else if (verb) {
        verb_help(verb);
    } else if (verb_is_group(topic)) {
        help_group(topic);
    } else if (!strcmp(topic, "exit-codes")) {
        printf("Exit codes, the same for all verbs:\n\n%s", exit_codes);
    } else if (!strcmp(topic, "environment")) {
        help_environment();
    } else {
        report("no help on %s; there are the verbs, exit-codes and environment", topic);
        return CLI_USAGE;
    }
    return CLI_OK;
}

/* ---- the tables, for generators ---------------------------------------------------------- */

static void set_string(json_t *object, const char *name, const char *value)
{
    if (value)
        json_object_set_new(object, name, json_string(value));
}

static json_t *dump_option(const struct opt *o)
{
    json_t *object = json_object();
    char letter[2] = {o->letter, '\0'};

    set_string(object, "name", o->name);
    set_string(object, "letter", o->letter ? letter : NULL);
    set_string(object, "arg", o->arg);
    set_string(object, "env", o->env);
    set_string(object, "help", o->help);
    return object;
}

static json_t *dump_ids(const enum opt_id *ids)
{
    json_t *list = json_array();

    for (; *ids != OPT_END; ids++)
        json_array_append_new(list, json_string(opt_find(*ids)->name));
    return list;
}

static json_t *dump_verb(const struct verb *v)
{
    json_t *object = json_object();

    set_string(object, "name", v->name);
    set_string(object, "usage", v->usage);
    set_string(object, "summary", v->summary);
    set_string(object, "about", v->about);
    set_string(object, "examples", v->examples);
    set_string(object, "outputs", v->outputs);
    set_string(object, "exits", v->exits);
    set_string(object, "see_also", v->see_also);
    json_object_set_new(object, "options", dump_ids(v->options));
    return object;
}

int help_dump(void)
{
    json_t *root = json_object(), *list = json_array();
    size_t i;
    int id;

    for (id = OPT_END + 1; id < OPT_COUNT; id++)
        json_array_append_new(list, dump_option(opt_find((enum opt_id)id)));
    json_object_set_new(root, "options", list);
    list = json_array();
    for (i = 0; i < N_VERBS; i++)
        json_array_append_new(list, dump_verb(&verbs[i]));
    json_object_set_new(root, "verbs", list);
    set_string(root, "exit_codes", exit_codes);
    set_string(root, "version", quoit_version_string());
    json_dumpf(root, stdout, JSON_INDENT(1));
    putchar('\n');
    json_decref(root);
    return CLI_OK;
}
