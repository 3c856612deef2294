/* verbs_data: the table of the verbs that work on records, and of ping. */
#include <limits.h>

#include "client/command/verbs.h"

#define CONDITIONS OPT_IF_PRESENT, OPT_IF_VERSION, OPT_IF_VALUE
#define EXITS_OF_EXPIRE                                                                            \
    "0 done, 3 not found, 4 the condition does not hold, 6 outcome unknown;\n"                     \
    "      not done: 5 no node reachable, 8 no quorum, 1 other refusals"

static const struct verb verbs[] = {
    {
        .name = "get",
        .usage = "KEY...",
        .summary = "Print the value of each KEY.",
        .about = "The bytes go to stdout exactly as stored. On a terminal, unprintable bytes are\n"
                 "shown in hexadecimal and a newline is added.\n"
                 "With several keys, each that is found gives one line, in the order of the keys:\n"
                 "key, TAB, value, as `quoit export` writes them. A script whose list may have\n"
                 "just one key uses -o jsonl, which prints one line for each key in any case.\n"
                 "Without --sort, get reads only the record that has no sort key.",
        .examples =
            "  quoit get user:42\n"
            "  quoit get photo:7 > photo.jpg\n"
            "  quoit get user:42 user:43 user:44\n"
            "  quoit get room:7 --sort 10:00       one of the records of a key\n"
            "  quoit get --hex 00ff10              a key that is not text\n"
            "  quoit get -o json user:42           value, version, replicas that answered\n"
            "  quoit get --with-version user:42    a line with the version, then the value\n"
            "  quoit get -- --odd                  a key that starts with a dash\n",
        .outputs = "raw|json|jsonl|table",
        .options = OPTIONS(OPT_SORT, OPT_HEX, OPT_WITH_VERSION, OPT_END),
        .common = OPTIONS(OPT_BUCKET, OPT_CONSISTENCY, OPT_TIMEOUT, OPT_ENDPOINTS, OPT_OUTPUT,
                          OPT_DIRECT, OPT_END),
        .exits = "0 found, 3 not found, 5 no node reachable, 6 timed out, 8 no quorum,\n"
                 "      10 some keys were answered and some failed",
        .see_also = "quoit put, quoit scan, quoit where, `quoit help exit-codes`",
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
            "With --sort a key has many records, which `quoit scan` reads in order. The\n"
            "sort key counts towards the 400 bytes.\n"
            "`quoit put -` stores the lines of standard input: key, TAB, value, as\n"
            "`quoit export` writes them. Each is stored or fails alone; of lines with the\n"
            "same key, the last wins. `quoit set` is another name for put.\n"
            "After --ttl the key is not found any more. Without --ttl the value gets the time\n"
            "to live of its bucket, whatever time the value before it had.\n"
            "The --if options, --get and --keep-ttl need a strong bucket, and one key. After\n"
            "a condition that does not hold, stderr tells the present value and version;\n"
            "--get prints that value on stdout, and --with-version both.",
        .examples = "  quoit put user:42 Ada\n"
                    "  quoit put --ttl 10m code:ann 4711   gone in ten minutes\n"
                    "  quoit put room:7 --sort 10:00 hi    one of the records of a key\n"
                    "  quoit put -b orders 1001 paid       in the bucket orders\n"
                    "  quoit put photo:7 @photo.jpg        the bytes of a file\n"
                    "  date | quoit put now -              standard input, newline included\n"
                    "  quoit put at --value @home          literally: no @ and no -\n"
                    "  quoit put --hex-value flags 00ff    bytes that are not text\n"
                    "  quoit put - < pairs.tsv             many keys, one per line\n"
                    "  quoit put -c all user:42 Ada        only if every replica has it\n"
                    "  quoit put -b seats 14C Ada --if-absent            only if the seat is free\n"
                    "  quoit put -b seats 14C Bob --if-value Ada         compare and set\n"
                    "  quoit put -b seats 14C Eve --get                  prints Bob\n",
        .outputs = "raw|json|jsonl",
        .options =
            OPTIONS(OPT_SORT, OPT_TTL, OPT_HEX, OPT_VALUE, OPT_HEX_VALUE, OPT_IF_ABSENT, CONDITIONS,
                    OPT_GET, OPT_KEEP_TTL, OPT_WITH_VERSION, OPT_REPEAT, OPT_END),
        .common = OPTIONS(OPT_BUCKET, OPT_CONSISTENCY, OPT_TIMEOUT, OPT_ENDPOINTS, OPT_OUTPUT,
                          OPT_DIRECT, OPT_END),
        .exits = "0 stored, 5 no node reachable (not stored), 6 outcome unknown,\n"
                 "      8 no quorum (not stored), 1 other refusals (not stored), 10 some stored,\n"
                 "      9 the cluster's level is too low for it (not stored),\n"
                 "      4 the condition does not hold (not stored)",
        .see_also = "quoit get, quoit scan, quoit ttl, quoit add, quoit import",
        .min_args = 1,
        .max_args = 2,
        .run = cmd_put,
    },
    {
        .name = "del",
        .alias = "delete",
        .usage = "KEY...|-|--prefix P",
        .summary = "Delete each KEY, or a range of records.",
        .about = "Deleting a key that does not exist succeeds too. Each key is deleted or fails\n"
                 "alone. `quoit del -` reads the keys from a pipe or file, one per line, written\n"
                 "as `quoit export` writes them. `quoit delete` is another name for del.\n"
                 "`del KEY` deletes one record: that of --sort, or the one without a sort key.\n"
                 "Without --sort it says if the key has more records; -q saves that request.\n"
                 "With --from, --to, --prefix or --all it deletes the records of KEY that have\n"
                 "such sort keys, without a question. `del --prefix P` without KEY deletes all\n"
                 "keys that begin with P: it reads all keys of the cluster, shows the number of\n"
                 "records, and asks. A range is no transaction: its records go one by one, and\n"
                 "those written after the start stay. If a node was away, run the command again.\n"
                 "--dry-run is for ranges only.\n"
                 "In a strong bucket, del tells whether a key existed (on a terminal, with\n"
                 "-v, or in JSON), and takes the --if options and --get, as `quoit put` does.",
        .examples =
            "  quoit del user:42\n"
            "  quoit del user:43 user:44\n"
            "  quoit del room:7 --sort 10:00       one of the records of a key\n"
            "  quoit del room:7 --from 2026-01 --to 2026-06      January to May\n"
            "  quoit del room:7 --all              all records of the key\n"
            "  quoit del --prefix tmp:             shows how many, asks; scripts give --yes\n"
            "  quoit ls user: | grep -a :old$ | quoit del -\n"
            "                                      only for records without sort keys\n"
            "  quoit del -b seats 14C --if-value Ada             only if it is Ada's\n"
            "  quoit del -- -                      the key that is a dash\n"
            "  quoit del --hex 00ff10              a key that is not text\n",
        .outputs = "raw|json|jsonl",
        .options = OPTIONS(OPT_SORT, OPT_FROM, OPT_TO, OPT_PREFIX, OPT_ALL, OPT_YES, OPT_DRY_RUN,
                           OPT_HEX, OPT_IF_ABSENT, CONDITIONS, OPT_HEX_VALUE, OPT_GET,
                           OPT_WITH_VERSION, OPT_REPEAT, OPT_END),
        .common = OPTIONS(OPT_BUCKET, OPT_CONSISTENCY, OPT_TIMEOUT, OPT_ENDPOINTS, OPT_OUTPUT,
                          OPT_DIRECT, OPT_QUIET, OPT_END),
        .exits = "0 deleted, 5 no node reachable (not deleted), 6 outcome unknown,\n"
                 "      8 no quorum (not deleted), 1 not confirmed, 10 some deleted, or a node\n"
                 "      was away during the delete of a range, 4 the condition does not hold",
        .see_also = "quoit put, quoit scan, quoit ls, `quoit help exit-codes`",
        .min_args = 0,
        .max_args = INT_MAX,
        .run = cmd_del,
    },
    {
        .name = "scan",
        .usage = "KEY",
        .summary = "Print the records of KEY, in the order of their sort keys.",
        .about = "One line per record: sort key, TAB, value, escaped as `quoit export` does it.\n"
                 "Sort keys compare byte by byte. --from is the lower bound and is included, --to\n"
                 "is the upper bound and is not, also with --reverse. All records of a key lie in\n"
                 "one partition, so a scan is cheap however large the cluster is.\n"
                 "A scan is no snapshot: records that are written meanwhile may be in it or not.\n"
                 "When --limit or a failure ends it early, stderr tells a token for --page, which\n"
                 "does not expire. With -o json the token is in a last line of its own instead;\n"
                 "-o jsonl prints only records. --timeout applies to each request, --deadline to\n"
                 "the whole command. -q leaves out the token that follows --limit on stderr.\n"
                 "An empty --page starts from the beginning.\n"
                 "These lines are not for `quoit import` or `quoit put -`; to copy records, use\n"
                 "`quoit export --jsonl`.",
        .examples = "  quoit scan room:7\n"
                    "  quoit scan room:7 --reverse --limit 10            the last ten\n"
                    "  quoit scan room:7 --from 2026-01 --to 2026-06     January to May\n"
                    "  quoit scan room:7 --prefix 2026-12-22 --count     how many on that day\n"
                    "  quoit scan room:7 --limit 100 -o json             records, then the token\n",
        .outputs = "raw|json|jsonl|table",
        .options = OPTIONS(OPT_FROM, OPT_TO, OPT_PREFIX, OPT_REVERSE, OPT_LIMIT, OPT_KEYS_ONLY,
                           OPT_COUNT_ONLY, OPT_PAGE, OPT_DEADLINE, OPT_HEX, OPT_END),
        .common = OPTIONS(OPT_BUCKET, OPT_CONSISTENCY, OPT_TIMEOUT, OPT_ENDPOINTS, OPT_OUTPUT,
                          OPT_DIRECT, OPT_QUIET, OPT_END),
        .exits = "0 done, also without a record; 10 incomplete; if nothing could be read:\n"
                 "      5 no node reachable, 6 timed out, 8 no quorum",
        .see_also = "quoit put, quoit ls, quoit del",
        .min_args = 0,
        .max_args = 1,
        .run = cmd_scan,
    },
    {
        .name = "ls",
        .usage = "[PREFIX]",
        .summary = "List the keys that begin with PREFIX; reads all keys.",
        .about =
            "It reads all keys of the cluster, whatever PREFIX is, and prints them in no\n"
            "useful order. For what is asked often, use one key with sort keys, and `scan`.\n"
            "PREFIX is taken as it is: there are no wildcards.\n"
            "One line per record: the key, and TAB and the sort key if it has one, escaped as\n"
            "`quoit export` does it. With --values: key, TAB, sort key, TAB, value; without\n"
            "it no value leaves its node. --from and --to bound the sort keys, not the keys.\n"
            "Partitions that cannot be read are named on stderr, and the others are listed.\n"
            "Tokens for --page, --deadline and JSON are as in `quoit scan`. -q leaves out the\n"
            "token that follows --limit; an empty --page starts from the beginning.\n"
            "Without -o jsonl, these lines are not for `quoit import` or `quoit put -`;\n"
            "to copy records, use `quoit export --jsonl`.",
        .examples = "  quoit ls user: --limit 20\n"
                    "  quoit ls user: | sort\n"
                    "  quoit ls room: | cut -f1 | sort -u  each key once\n"
                    "  quoit ls user: --values -o jsonl    in the format that import reads\n",
        .outputs = "raw|json|jsonl|table",
        .options = OPTIONS(OPT_FROM, OPT_TO, OPT_LIMIT, OPT_VALUES, OPT_PAGE, OPT_DEADLINE, OPT_HEX,
                           OPT_END),
        .common = OPTIONS(OPT_BUCKET, OPT_CONSISTENCY, OPT_TIMEOUT, OPT_ENDPOINTS, OPT_OUTPUT,
                          OPT_DIRECT, OPT_QUIET, OPT_END),
        .exits = "0 done, also without a record; 10 incomplete; if nothing could be read:\n"
                 "      5 no node reachable, 6 timed out, 8 no quorum",
        .see_also = "quoit scan, quoit count, quoit del, quoit export",
        .min_args = 0,
        .max_args = 1,
        .run = cmd_ls,
    },
    {
        .name = "count",
        .usage = "[PREFIX]",
        .summary = "Count the records whose keys begin with PREFIX.",
        .about = "Like `quoit ls`, it reads all keys of the cluster, but only numbers are sent to\n"
                 "the command. Each sort key of a key counts as a record. If some partitions\n"
                 "cannot be read, the number is that of the others, and --page counts the rest.\n"
                 "`quoit scan KEY --count` counts the records of one key, and is cheap.",
        .examples = "  quoit count orders:\n"
                    "  quoit count -b orders               all records of a bucket\n"
                    "  quoit count room: --from 2026-12    by sort key, in all rooms\n",
        .outputs = "raw|json|jsonl",
        .options = OPTIONS(OPT_FROM, OPT_TO, OPT_PAGE, OPT_DEADLINE, OPT_HEX, OPT_END),
        .common = OPTIONS(OPT_BUCKET, OPT_CONSISTENCY, OPT_TIMEOUT, OPT_ENDPOINTS, OPT_OUTPUT,
                          OPT_DIRECT, OPT_QUIET, OPT_END),
        .exits = "0 done, also without a record; 10 incomplete; if nothing could be read:\n"
                 "      5 no node reachable, 6 timed out, 8 no quorum",
        .see_also = "quoit ls, quoit scan, quoit admin bucket",
        .min_args = 0,
        .max_args = 1,
        .run = cmd_count,
    },
    {
        .name = "ttl",
        .usage = "KEY",
        .summary = "Print the time until KEY expires, or `never`.",
        .about = "The nodes' clocks decide, not this machine's. A new time comes only with the\n"
                 "value: `quoit put --ttl 10m KEY VALUE`, or --ttl never. In a strong bucket,\n"
                 "`quoit expire` and `quoit persist` change the time alone.",
        .examples = "  quoit ttl code:ann\n"
                    "  quoit ttl code:ann -o json          milliseconds left, and the moment\n",
        .outputs = "raw|json|jsonl",
        .options = OPTIONS(OPT_SORT, OPT_HEX, OPT_END),
        .common = OPTIONS(OPT_BUCKET, OPT_CONSISTENCY, OPT_TIMEOUT, OPT_ENDPOINTS, OPT_OUTPUT,
                          OPT_DIRECT, OPT_END),
        .exits = "0 found, 3 not found or expired, 5 no node reachable, 6 timed out,\n"
                 "      8 no quorum",
        .see_also = "quoit put, quoit expire, quoit admin bucket",
        .min_args = 1,
        .max_args = 1,
        .run = cmd_ttl,
    },
    {
        .name = "expire",
        .usage = "KEY TIME",
        .summary = "Let KEY expire after TIME; needs a strong bucket.",
        .about =
            "The value stays, and gets a new version. TIME counts from now, and is one number\n"
            "with ms, s, m, h or d. In a bucket of the kind lww a new time comes only with\n"
            "the value: `quoit put --ttl 10m KEY VALUE`.",
        .examples = "  quoit expire -b seats 14C 10m\n"
                    "  quoit expire -b seats 14C 10m --if-value Ada      only if it is Ada's\n",
        .outputs = "raw|json|jsonl",
        .options = OPTIONS(OPT_SORT, OPT_HEX, CONDITIONS, OPT_HEX_VALUE, OPT_WITH_VERSION, OPT_END),
        .common = OPTIONS(OPT_BUCKET, OPT_CONSISTENCY, OPT_TIMEOUT, OPT_ENDPOINTS, OPT_OUTPUT,
                          OPT_DIRECT, OPT_QUIET, OPT_END),
        .exits = EXITS_OF_EXPIRE,
        .see_also = "quoit persist, quoit ttl, quoit put",
        .min_args = 2,
        .max_args = 2,
        .run = cmd_expire,
    },
    {
        .name = "persist",
        .usage = "KEY",
        .summary = "Let KEY never expire; needs a strong bucket.",
        .about = "The value stays, and gets a new version. In a bucket of the kind lww a new time\n"
                 "comes only with the value: `quoit put --ttl never KEY VALUE`.",
        .examples = "  quoit persist -b seats 14C\n"
                    "  quoit persist -b seats 14C --if-value Ada         only if it is Ada's\n",
        .outputs = "raw|json|jsonl",
        .options = OPTIONS(OPT_SORT, OPT_HEX, CONDITIONS, OPT_HEX_VALUE, OPT_WITH_VERSION, OPT_END),
        .common = OPTIONS(OPT_BUCKET, OPT_CONSISTENCY, OPT_TIMEOUT, OPT_ENDPOINTS, OPT_OUTPUT,
                          OPT_DIRECT, OPT_QUIET, OPT_END),
        .exits = EXITS_OF_EXPIRE,
        .see_also = "quoit expire, quoit ttl, quoit put",
        .min_args = 1,
        .max_args = 1,
        .run = cmd_persist,
    },
    {
        .name = "add",
        .usage = "KEY N",
        .summary = "Add N to a counter and print the sum; needs a strong bucket.",
        .about = "A counter is a value in decimal, of 64 bits with a sign; a missing key counts\n"
                 "as 0. Another value, and a sum that does not fit, are refused. Without --ttl a\n"
                 "counter keeps its time to live, and a new one gets that of its bucket. --ttl\n"
                 "sets the time anew, and with --keep-ttl it is for a new counter only.\n"
                 "A request that is lost is sent again, and never counts twice.\n"
                 "Nodes are added to the cluster with `quoit admin add`.",
        .examples =
            "  quoit add -b counters visits 1\n"
            "  quoit add -b counters stock -5\n"
            "  quoit add -b counters calls:ann 1 --ttl 1m --keep-ttl     calls in a minute\n",
        .outputs = "raw|json|jsonl",
        .options = OPTIONS(OPT_SORT, OPT_TTL, OPT_KEEP_TTL, OPT_HEX, OPT_IF_ABSENT, CONDITIONS,
                           OPT_WITH_VERSION, OPT_END),
        .common = OPTIONS(OPT_BUCKET, OPT_CONSISTENCY, OPT_TIMEOUT, OPT_ENDPOINTS, OPT_OUTPUT,
                          OPT_DIRECT, OPT_QUIET, OPT_END),
        .exits = "0 added, 4 the condition does not hold, 6 outcome unknown; not added:\n"
                 "      5 no node reachable, 8 no quorum, 1 no number, overflow, other refusals",
        .see_also = "quoit get, quoit put, quoit admin bucket",
        .min_args = 0, /* cmd_add has a hint for those who mean `admin add` */
        .max_args = INT_MAX,
        .run = cmd_add,
    },
    {
        .name = "lock",
        .usage = "NAME -- COMMAND [ARG...]",
        .summary = "Run COMMAND while holding a lock; needs a strong bucket.",
        .about =
            "The lock is the key NAME, with a time to live (--ttl, at least 3s) [15s]. Its\n"
            "value names the holder. It is renewed after each third of that time, deleted\n"
            "when COMMAND ends, and expires if this machine fails. If it cannot be renewed,\n"
            "COMMAND and its children get TERM, then KILL, before it expires.\n"
            "COMMAND has the terminal, and signals are passed on to it. If a signal ends it,\n"
            "its children get TERM, and the lock is held until they end. Its environment has\n"
            "QUOIT_LOCK (NAME), QUOIT_LOCK_VERSION, and QUOIT_FENCING_TOKEN: a decimal number\n"
            "that is higher for each later holder.\n"
            "A lock does not stop a machine that was paused, or a request that is on its way,\n"
            "from acting late. Where that matters, hand the token to what COMMAND writes to,\n"
            "and let that refuse tokens below the highest it has seen.",
        .examples = "  quoit lock -b locks backup -- ./backup.sh         waits for its turn\n"
                    "  quoit lock -b locks cron --no-wait -- ./hourly    exits 4 if it is held\n"
                    "  quoit get -b locks backup                         who holds it\n",
        .outputs = "raw",
        .options = OPTIONS(OPT_TTL, OPT_WAIT, OPT_NO_WAIT, OPT_END),
        .common = OPTIONS(OPT_BUCKET, OPT_TIMEOUT, OPT_ENDPOINTS, OPT_DIRECT, OPT_QUIET, OPT_END),
        .exits = "that of COMMAND (128 + a signal, 126 cannot be run, 127 not found), or\n"
                 "      12 the lock was lost while it ran; COMMAND was not run: 4 the lock is\n"
                 "      held, 5 no node reachable, 6 no answer, 8 no quorum, 1 other refusals",
        .see_also = "quoit put, quoit admin bucket",
        .min_args = 2,
        .max_args = INT_MAX,
        .run = cmd_lock,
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
            "         --value; one per line (*.jsonl), in any other layout, or in an array,\n"
            "         also inside an object. Exports of etcd and Consul are decoded\n"
            "@FILE    read as an export whatever its name, unless --format, --key or a\n"
            "         similar option is given\n"
            "Other names, and standard input, are read as an export (`quoit export`): one\n"
            "record per line, as key, TAB, value. TAB, newline, CR and backslash in them are\n"
            "written \\t, \\n, \\r and \\\\; all other bytes stand for themselves. The last line\n"
            "needs its newline too, or it counts as cut off.\n"
            "A file with no readable record is refused. Otherwise bad lines are listed on\n"
            "stderr and the rest is stored. If nothing can be stored for one --timeout, the\n"
            "import stops and names the line to go on from. Of several lines with the same\n"
            "key and sort key, the last wins, and the import says how many it replaced.\n"
            "Run an interrupted import again; that overwrites what others have written to\n"
            "the same keys since, locks and counters too, as may the retry of a lost request.\n"
            "--sort names the column or member that is the sort key; without --key it is\n"
            "the member sort_key, or the column sort_key if keys repeat in the first rows.\n"
            "Columns and members that are not stored are named.\n"
            "A JSON record with expires_ms keeps that moment; if it has passed, the key is\n"
            "deleted, but a strong bucket skips the record. Other records get --ttl, or else\n"
            "the time to live of the bucket.",
        .examples = "  quoit import people.csv --key email --dry-run\n"
                    "  quoit import prices.csv --key symbol --sort date --value price\n"
                    "  quoit import backup.tsv.gz\n"
                    "  quoit export | quoit -e other:7400 import -\n"
                    "  quoit import --format json -o json - < people\n",
        .outputs = "json|jsonl|raw",
        .options = OPTIONS(OPT_FORMAT, OPT_KEY, OPT_SORT, OPT_VALUE, OPT_NO_HEADER, OPT_SEPARATOR,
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
                 "Only --jsonl keeps sort keys, and the moments at which records expire. Without\n"
                 "it, records that have a sort key are left out, and the exit code is 10. One\n"
                 "export has one bucket: the default one, unless --bucket names another. Without\n"
                 "--bucket it names the buckets that it leaves out.",
        .examples = "  quoit export > backup.tsv\n"
                    "  quoit export -b orders --jsonl > orders.jsonl\n"
                    "  quoit export --jsonl | jq .key\n",
        .outputs = "raw|json|jsonl",
        .options = OPTIONS(OPT_JSONL, OPT_END),
        .common = OPTIONS(OPT_BUCKET, OPT_CONSISTENCY, OPT_TIMEOUT, OPT_ENDPOINTS, OPT_OUTPUT,
                          OPT_DIRECT, OPT_QUIET, OPT_END),
        .exits = "0 all printed, 10 incomplete, 1 the output took no more (a full disk, or\n"
                 "      a reader like `head` that has ended); if nothing could be read:\n"
                 "      5 no node reachable, 6 timed out, 8 no quorum",
        .see_also = "quoit import",
        .min_args = 0,
        .max_args = 0,
        .run = cmd_export,
    },
    {
        .name = "where",
        .usage = "KEY",
        .summary = "Show which nodes hold KEY, whether it exists or not.",
        .about = "Computed from the ring of the first endpoint that answers. The same nodes hold\n"
                 "all records of KEY, whatever their sort keys.",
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
        .about =
            "Loads its own keys, warms up, then measures. The mixes follow YCSB:\n"
            "a: 50 % reads, 50 % puts; b: 95 % reads, 5 % puts; c: only reads; d: 95 % reads\n"
            "of the newest keys, 5 % inserts; f: 50 % reads, 50 % read-then-put. Mix d uses\n"
            "the distribution latest, the others zipf.\n"
            "Without --rate, a client sends its next request when a reply arrives. With\n"
            "--rate, requests start on a schedule and latency counts from the scheduled\n"
            "time, so a stall is not hidden. Rates are successes per second of --duration;\n"
            "with --rate, that time extends to the last success, but never to a failure.\n"
            "The keys begin with `bench:`, unless --prefix gives another start.\n"
            "In a strong bucket, --write add adds 1 to keys that are loaded as 0. --write cas\n"
            "puts if the key has the version that bench saw last; where another client came\n"
            "first, that counts among the conflicts and not among the operations.",
        .examples = "  quoit bench\n"
                    "  quoit bench --mix b --clients 16 --duration 30s\n"
                    "  quoit bench -b accounts --reads 0 --write cas     only compare-and-set\n"
                    "  quoit bench --rate 5000 --assert 'p99_us<5000,errors=0' -o json\n",
        .outputs = "table|json|jsonl",
        .options =
            OPTIONS(OPT_MIX, OPT_READS, OPT_WRITE, OPT_KEYS, OPT_VALUE_SIZE, OPT_CLIENTS, OPT_DEPTH,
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
};

const struct verb_table verbs_data = {verbs, sizeof(verbs) / sizeof(verbs[0])};
