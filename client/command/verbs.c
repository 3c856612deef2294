/* verbs: the table of verbs, and what is printed from it: the help, and the dump from which man
 * page and completions are generated. The texts are wrapped by hand at 80 columns.
 */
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
    "First comes the plan: what each node will hold, what is copied and how long that\n"           \
    "takes. Nothing happens before you agree. Keys can be read and written all the\n"              \
    "while. Ctrl-C leaves the job running. Several changes fit one plan:\n"                        \
    "add NODE... drain NODE... remove NODE... replace DEAD NEW weight NODE WEIGHT\n"               \
    "One job at a time: a plan takes the place of the job under way, and says what\n"              \
    "that had done."
#define CHANGE_TAKES                                                                               \
    .outputs = "table|json|jsonl", .options = OPTIONS(OPT_YES, OPT_DRY_RUN, OPT_DETACH, OPT_END),  \
    .common = OPTIONS(OPT_TIMEOUT, OPT_ENDPOINTS, OPT_OUTPUT, OPT_QUIET, OPT_END),                 \
    .exits = "0 done, 1 not agreed to, 5 no node reachable, 6 outcome unknown,\n"                  \
             "      9 refused or out of date: nothing was changed, 10 cancelled or replaced,\n"    \
             "      130 Ctrl-C: a job that was committed goes on",                                 \
    .run = cmd_admin_change

#define ABOUT_JOBS                                                                                 \
    "The oldest first. What was asked for and by whom, when, how long it took, how\n"              \
    "much moved."
#define JOBS_TAKE                                                                                  \
    .outputs = "table|json|jsonl", .options = OPTIONS(OPT_END),                                    \
    .common = OPTIONS(OPT_TIMEOUT, OPT_ENDPOINTS, OPT_OUTPUT, OPT_END),                            \
    .exits = "0 shown, 5 no node reachable, 6 timed out", .min_args = 0, .max_args = 0,            \
    .run = cmd_admin_jobs

static const struct verb verbs[] = {
    {
        .name = "get",
        .usage = "KEY",
        .summary = "Print the value of KEY.",
        .about = "The bytes go to stdout exactly as stored. A terminal gets text: bytes\n"
                 "that it would obey are shown in hexadecimal, and a newline is added.",
        .examples = "  quoit get user:42\n"
                    "  quoit get photo:7 > photo.jpg\n"
                    "  quoit get --hex 00ff10              a key that is not text\n"
                    "  quoit get -o json user:42           value, version, replicas that answered\n"
                    "  quoit get -- --odd                  a key that starts with a dash\n",
        .outputs = "raw|json|jsonl|table",
        .options = OPTIONS(OPT_HEX, OPT_END),
        .common =
            OPTIONS(OPT_CONSISTENCY, OPT_TIMEOUT, OPT_ENDPOINTS, OPT_OUTPUT, OPT_DIRECT, OPT_END),
        .exits = "0 found, 3 not found, 5 no node reachable, 6 timed out, 8 no quorum",
        .see_also = "quoit put, quoit where, `quoit help exit-codes`",
        .min_args = 1,
        .max_args = 1,
        .run = cmd_get,
    },
    {
        .name = "put",
        .usage = "KEY VALUE|-|@FILE",
        .summary = "Store VALUE under KEY, replacing what was there.",
        .about = "Done means: as many replicas as --consistency asks for have it on disk, synced.\n"
                 "Keys have up to 400 bytes, values up to 8 MiB.",
        .examples = "  quoit put user:42 Ada\n"
                    "  quoit put photo:7 @photo.jpg        the bytes of a file\n"
                    "  date | quoit put now -              standard input, newline included\n"
                    "  quoit put at --value @home          literally: no @ and no -\n"
                    "  quoit put --hex-value flags 00ff    bytes that are not text\n"
                    "  quoit put -c all user:42 Ada        only if every replica has it\n",
        .outputs = "raw|json|jsonl",
        .options = OPTIONS(OPT_HEX, OPT_VALUE, OPT_HEX_VALUE, OPT_REPEAT, OPT_END),
        .common =
            OPTIONS(OPT_CONSISTENCY, OPT_TIMEOUT, OPT_ENDPOINTS, OPT_OUTPUT, OPT_DIRECT, OPT_END),
        .exits = "0 stored, 5 no node reachable (not stored), 6 outcome unknown,\n"
                 "      8 no quorum (not stored), 1 other refusals (not stored)",
        .see_also = "quoit get, quoit import, `quoit help exit-codes`",
        .min_args = 1,
        .max_args = 2,
        .run = cmd_put,
    },
    {
        .name = "del",
        .usage = "KEY",
        .summary = "Delete KEY.",
        .about = "Deleting a key that does not exist succeeds: afterwards it does not exist.",
        .examples = "  quoit del user:42\n"
                    "  quoit del --hex 00ff10              a key that is not text\n",
        .outputs = "raw|json|jsonl",
        .options = OPTIONS(OPT_HEX, OPT_REPEAT, OPT_END),
        .common =
            OPTIONS(OPT_CONSISTENCY, OPT_TIMEOUT, OPT_ENDPOINTS, OPT_OUTPUT, OPT_DIRECT, OPT_END),
        .exits = "0 deleted, 5 no node reachable (not deleted), 6 outcome unknown,\n"
                 "      8 no quorum (not deleted)",
        .see_also = "quoit put, `quoit help exit-codes`",
        .min_args = 1,
        .max_args = 1,
        .run = cmd_del,
    },
    {
        .name = "import",
        .usage = "FILE|-",
        .summary = "Store many records, read from a file or standard input.",
        .about =
            "The name of FILE says what it holds, and .gz or .zst is unpacked:\n"
            "*.csv    columns named key and value, or those of --key and --value; with\n"
            "         --key alone the row as JSON. Separators , ; or TAB, with quotes\n"
            "*.json   objects with key and value, or the members of --key and --value;\n"
            "         one a line (*.jsonl), or as they come, or an array\n"
            "@FILE    the same file is what `quoit export` prints, whatever its name says,\n"
            "         unless --format, --key or the like is given\n"
            "others, and standard input: what `quoit export` prints. One record a line: key,\n"
            "TAB, value; inside them TAB, newline, CR and backslash are written \\t, \\n, \\r\n"
            "and \\\\, and all other bytes stand for themselves. The last line needs its\n"
            "newline, too: without, it may have been cut off.\n"
            "--format says it if the name does not. With csv and tsv backslashes are data.\n"
            "If nothing can be understood, nothing is stored. Otherwise the lines that\n"
            "cannot be stored are named on stderr and the others are stored. When nothing\n"
            "can be, for the timeout, it ends and says where to go on.\n"
            "Of several lines with one key the last one wins.\n"
            "An import that was interrupted is simply run again. It overwrites what others\n"
            "have written to the same keys since; so may lost requests, which it repeats.",
        .examples = "  quoit import people.csv --key email --dry-run\n"
                    "  quoit import backup.tsv.gz\n"
                    "  quoit export | quoit -e other:7400 import -\n"
                    "  quoit import --format json -o json - < people\n",
        .outputs = "json|jsonl|raw",
        .options = OPTIONS(OPT_FORMAT, OPT_KEY, OPT_VALUE, OPT_NO_HEADER, OPT_SEPARATOR,
                           OPT_ENCODING, OPT_DRY_RUN, OPT_STOP_AFTER, OPT_REJECTS, OPT_JSONL,
                           OPT_IN_FLIGHT, OPT_MAX_ERRORS, OPT_END),
        .common = OPTIONS(OPT_CONSISTENCY, OPT_TIMEOUT, OPT_ENDPOINTS, OPT_OUTPUT, OPT_DIRECT,
                          OPT_QUIET, OPT_END),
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
        .summary = "Print all records, in the format that import reads.",
        .about = "Partition by partition, each read at --consistency. What is written meanwhile\n"
                 "may be in it or not. Two exports of the same data have the same order.\n"
                 "Of many records -o json means -o jsonl: an object a line.",
        .examples = "  quoit export > backup.tsv\n"
                    "  quoit export --jsonl | jq .key\n",
        .outputs = "raw|json|jsonl",
        .options = OPTIONS(OPT_JSONL, OPT_END),
        .common = OPTIONS(OPT_CONSISTENCY, OPT_TIMEOUT, OPT_ENDPOINTS, OPT_OUTPUT, OPT_DIRECT,
                          OPT_QUIET, OPT_END),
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
        .common = OPTIONS(OPT_TIMEOUT, OPT_ENDPOINTS, OPT_OUTPUT, OPT_END),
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
        .about = "Loads its own keys, warms up, then measures. Mixes after YCSB: a 50 % reads and\n"
                 "50 % puts, b 95 / 5, c reads only, d 95 % reads of the newest keys and 5 %\n"
                 "inserts, f reads and read-then-put in equal parts; a, b, c and f are zipf, d is\n"
                 "latest. Without --rate each client sends the next request when an answer comes;\n"
                 "with it, requests start on schedule and latency counts from then, so a stall is\n"
                 "not hidden. Rates are successes per second of the window; with --rate, up to\n"
                 "the last success if that came later. Failures stretch neither.",
        .examples = "  quoit bench\n"
                    "  quoit bench --mix b --clients 16 --duration 30s\n"
                    "  quoit bench --rate 5000 --assert 'p99_us<5000,errors=0' -o json\n",
        .outputs = "table|json|jsonl",
        .options = OPTIONS(OPT_MIX, OPT_READS, OPT_KEYS, OPT_VALUE_SIZE, OPT_CLIENTS, OPT_DEPTH,
                           OPT_DISTRIBUTION, OPT_RATE, OPT_DURATION, OPT_WARMUP, OPT_THREADS,
                           OPT_SEED, OPT_PREFIX, OPT_NO_LOAD, OPT_REPEAT, OPT_ASSERT, OPT_END),
        .common = OPTIONS(OPT_CONSISTENCY, OPT_TIMEOUT, OPT_ENDPOINTS, OPT_OUTPUT, OPT_DIRECT,
                          OPT_QUIET, OPT_END),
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
        .about =
            "The first word is the verdict. HEALTHY: every key has all its replicas.\n"
            "DEGRADED: something is wrong, but every key can be read and written at quorum.\n"
            "UNAVAILABLE: some cannot. Any node answers, as it sees things. With NODE, a name\n"
            "or the beginning of an id, only what concerns that one.",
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
        .max_args = OPT_ARGS_MAX,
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
        .max_args = OPT_ARGS_MAX,
    },
    {
        .name = "admin remove",
        .usage = "NODE...",
        .summary = "Give up nodes that are down for good.",
        .about =
            "What they held is copied from the other replicas to the nodes that stay.\n"
            "To put a new node in the place of a lost one: quoit admin replace.\n" ABOUT_CHANGE,
        .examples = "  quoit admin remove n4 --dry-run\n"
                    "  quoit admin remove n4\n",
        CHANGE_TAKES,
        .see_also = "quoit admin replace, quoit admin drain",
        .min_args = 1,
        .max_args = OPT_ARGS_MAX,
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
        .max_args = OPT_ARGS_MAX,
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
        .max_args = OPT_ARGS_MAX,
    },
    {
        .name = "admin balance",
        .usage = "",
        .summary = "Even out what the nodes hold, if it is not even.",
        .about = "Seldom needed: every other change balances as well. After a replacement, after\n"
                 "a job that was cancelled, or to reach the replicas wanted with enough "
                 "nodes.\n" ABOUT_CHANGE,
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
        .summary = "How a change of the cluster comes on; orders to it.",
        .about = "Without ID, the newest job: one at most is under way. When it is paused or\n"
                 "cancelled, slots that are under way are finished; what has moved stays. Only\n"
                 "what was being made anew on a node that is down is given up. A cancelled\n"
                 "job takes back what it wanted: nodes that were to leave stay.\n\n"
                 "A job slows down when requests begin to wait. `limit` is the MB/s that each\n"
                 "node takes in at most, whatever else is said, `least` those that it takes in\n"
                 "however long requests wait, so that the job ends. `slots` is how many slots\n"
                 "each node fills at a time, 32 at most. 0 is the default of each.",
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
        .summary = "The last changes of the cluster, a line each.",
        .about = ABOUT_JOBS,
        .examples = "  quoit admin jobs\n"
                    "  quoit admin jobs -o json | jq '.jobs[-1].state'\n",
        JOBS_TAKE,
        .see_also = "quoit admin job",
    },
    {
        .name = "admin history",
        .usage = "",
        .summary = "Who has changed the cluster, and when: quoit admin jobs.",
        .about = ABOUT_JOBS,
        .examples = "  quoit admin history\n",
        JOBS_TAKE,
        .see_also = "quoit admin jobs",
    },
    {
        .name = "admin upgrade",
        .usage = "[LEVEL]",
        .summary = "Which versions the nodes run; raise the cluster's level.",
        .about = "The level of a cluster says which formats and messages all its nodes know. To\n"
                 "upgrade, start the new version on one node after the other. Each of them can\n"
                 "go back to the older version until the level is raised.\n\n"
                 "Without LEVEL: which levels each node knows, and what to do next. With LEVEL:\n"
                 "raises the cluster to it. From then on no older version starts on the data\n"
                 "directories of these nodes, and only a backup leads back.",
        .examples = "  quoit admin upgrade                 who knows what, and what to do next\n"
                    "  quoit admin upgrade 2               shows what follows, asks, raises\n"
                    "  quoit admin upgrade 2 --yes         for scripts\n",
        .outputs = "table|json|jsonl",
        .options = OPTIONS(OPT_YES, OPT_DRY_RUN, OPT_END),
        .common = OPTIONS(OPT_TIMEOUT, OPT_ENDPOINTS, OPT_OUTPUT, OPT_QUIET, OPT_END),
        .exits = "0 told, raised, or at that level already; 1 not agreed to, or not in time;\n"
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
        .about =
            "Changes nothing: it tells whether the voters can decide, and if not, what to do on\n"
            "which machine.",
        .examples = "  quoit admin recover\n",
        .options = OPTIONS(OPT_END),
        .common = OPTIONS(OPT_TIMEOUT, OPT_ENDPOINTS, OPT_END),
        .exits = "0 told, 5 no node reachable, 6 timed out",
        .see_also = "quoit admin status, quoitd(1)",
        .min_args = 0,
        .max_args = 0,
        .run = cmd_admin_recover,
    },
};

#define N_VERBS (sizeof(verbs) / sizeof(verbs[0]))

static const char exit_codes[] =
    "  0  done\n"
    "  1  error; for a write: nothing was written\n"
    "  2  the command line is not right; nothing was done\n"
    "  3  not found\n"
    "  5  no node could be reached, or none serves; nothing was written\n"
    "  6  a read: no answer in time; a write: sent, and its OUTCOME is UNKNOWN\n"
    "  8  refused for want of a quorum; nothing was written\n"
    "  9  refused by a safety check; nothing was done\n"
    " 10  done in part\n"
    " 11  an assertion failed (bench --assert, admin status --check)\n"
    "130  interrupted\n";

const struct verb *verb_find(const char *name)
{
    size_t i;

    for (i = 0; i < N_VERBS; i++) {
        if (!strcmp(verbs[i].name, name))
            return &verbs[i];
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
    printf("Common options have a twin in the environment: QUOIT_ENDPOINTS and so on.\n"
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

    printf("Each of these is used when the option is not given:\n\n");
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
