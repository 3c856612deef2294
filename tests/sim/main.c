/* main: runs seeds and reports.
 *
 *   sim --seed N [--trace]        one run, told line by line
 *   sim --seeds A..B              a range
 *   sim --file PATH               one seed a line, with its options; # begins a comment
 *   sim --minutes M               fresh seeds for so long
 *   --nodes N                     instead of a drawn number
 *   --expiry                      records expire, a bucket is dropped, clocks are judged
 *   --scans                       keys have sort keys; ranges are scanned and deleted
 *   --strong                      some keys lie in a strong bucket
 *   --copies                      the same, and a node's disk goes back to an earlier state
 *   --txn                         as --strong, with transactions
 *   --cutover                     as --strong, or with --txn: the bucket is switched to a copy
 *   --partitions                  with any of these: most buckets have partitions of their own
 *   --feed                        with any of these too: readers keep copies of buckets
 *   --queries                     with any of these too: queries, and indexes
 *   --ordered                     with --queries: global indexes have an order
 *   --timelines                   with --feed or --queries: they advance while nodes are down
 *   --balance                     with any of these too: balances change primaries and move slots
 *   --regions                     with any of these too: delays between three regions
 *   --busy                        with any of these too: clients leave no spare time
 *   --skew                        alone: one balance must even out twelve nodes
 *   --healing                     alone: two of five nodes die an hour apart
 *   --majority                    as --partitions, at level 6: drops and opens wait for majorities
 *   --patches                     as --majority --strong, also with --txn: updates are patches
 *   --barrier                     as --majority --txn, with backups under commit barriers
 *   --homes                       as --majority --txn: decisions follow pins and leads
 *   --trash                       as --majority, also with --strong or --txn: drops are undone
 *   --week                        alone: one node is dead for a week, while periods open and drop
 *   --twice                       each seed twice; the event hashes must agree
 *   --quiet                       no table
 *   --first                       stop at the first failure
 *
 * Exit status 1 as soon as a seed fails; its number and the reason are printed. With 400 seeds or
 * more, a kind of fault that never happened, or an outcome never seen, fails as well. */
#include "tests/sim/sim.h"

#include <errno.h>
#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

struct report {
    struct sim_options options;
    bool twice, quiet, first;
    bool is_fresh; /* its seeds come from the clock */
    struct stats stats;
    uint64_t n_seeds, n_failed, simulated_us;
    uint64_t n_batched; /* seeds with wide batches and runs of both kinds */
    clock_t began;
};

static const char *const cover_text[COVER_TRACE] = {"writes acknowledged",
                                                    "writes of unknown outcome",
                                                    "writes refused",
                                                    "no quorum",
                                                    "deadline passed",
                                                    "no space",
                                                    "clock not sure",
                                                    "overloaded",
                                                    "gets that found",
                                                    "gets that found nothing",
                                                    "scans",
                                                    "reads of what was not durable yet",
                                                    "reads for batches",
                                                    "batches sent",
                                                    "batches that became full",
                                                    "batches of several items for several nodes",
                                                    "runs of several messages",
                                                    "runs of several completions",
                                                    "requests handed over from batches",
                                                    "gets that shared a question",
                                                    "operations lost in crashes",
                                                    "damaged records healed",
                                                    "records given to a store in one piece",
                                                    "purges of a partition",
                                                    "stamps below a purge floor",
                                                    "absences behind a purge floor",
                                                    "dropped past their deadline",
                                                    "moves of a slot",
                                                    "replacements of a slot",
                                                    "slots more",
                                                    "steps that came to their end",
                                                    "steps given up",
                                                    "jobs paused",
                                                    "jobs cancelled",
                                                    "jobs that made room for another",
                                                    "nodes that lost their disk",
                                                    "nodes that joined",
                                                    "nodes that left for good",
                                                    "ranges left behind, and empty at the end",
                                                    "gets of an expired value",
                                                    "values shown before their moment",
                                                    "hollow records copied",
                                                    "values shown by a node whose clock is off",
                                                    "reads refused for want of a clock",
                                                    "jumps of all clocks together",
                                                    "buckets dropped",
                                                    "absences of a node at the end",
                                                    "pages of whole scans",
                                                    "empty pages before the end",
                                                    "scans that go on in the middle of a page",
                                                    "pages with an unheard node",
                                                    "records without values between nodes",
                                                    "scans of three pages or more",
                                                    "scans compared with the model at the end",
                                                    "range deletes that heard all nodes",
                                                    "records newer than their range delete",
                                                    "deletes with a stamp",
                                                    "deletes that a floor has raised",
                                                    "deletes just as a floor opens",
                                                    "strong writes done",
                                                    "conditions that failed",
                                                    "adds to a text, or beyond 64 bits",
                                                    "pages of strong keys",
                                                    "tasks refused",
                                                    "tasks of unknown outcome",
                                                    "doubts that a repeat has ended",
                                                    "marks refused",
                                                    "terms led",
                                                    "writes sent below a promise",
                                                    "strong records stored under a new version",
                                                    "strong records repaired or healed",
                                                    "writes replaced within their batch",
                                                    "reads and refusals within a batch",
                                                    "strong writes as items of a batch",
                                                    "strikes at leaders",
                                                    "runs whose strong tombstones went",
                                                    "copies that disks have known of",
                                                    "copies that waited for a witness",
                                                    "copies from before the last start",
                                                    "copies with their memory",
                                                    "copies that were started unseen",
                                                    "transactions done",
                                                    "read-only transactions done",
                                                    "transactions refused",
                                                    "transactions told to be done before",
                                                    "transactions told to be not done",
                                                    "outcomes that were forgotten",
                                                    "transactions forwarded whole",
                                                    "steps that waited for another write",
                                                    "intents that only hold their key",
                                                    "bars stored",
                                                    "items beside a drop",
                                                    "runs whose decisions went",
                                                    "pins",
                                                    "changes of tags",
                                                    "orders that the planner refused",
                                                    "keys dropped",
                                                    "keys opened again",
                                                    "slots of rows filled",
                                                    "keys of rows that a wipe covered",
                                                    "keys of rows that a purge covered",
                                                    "records looked for at the end",
                                                    "pinned records on their nodes at the end",
                                                    "answers beside a drop or an open",
                                                    "answers of a closed interval after healing",
                                                    "splits",
                                                    "merges",
                                                    "slots born on a node that is down",
                                                    "cuts that give up a move",
                                                    "cuts in rings that a worker skips",
                                                    "halves in a row that was used before",
                                                    "keys dropped from an area that stays",
                                                    "floors that a born slot inherits",
                                                    "records fetched for an ended slot",
                                                    "scans that go on in another row",
                                                    "the same in reverse",
                                                    "records in catch-ups",
                                                    "records from journals",
                                                    "floors from journals",
                                                    "positions that were lost",
                                                    "watches from a token",
                                                    "crashes of a reader with a token",
                                                    "naps of a reader",
                                                    "watches that got ready",
                                                    "watches of `once` that ended",
                                                    "watches whose time was too old",
                                                    "the same before a first round",
                                                    "tokens of a feed that was turned off",
                                                    "feeds turned on",
                                                    "copies that were equal",
                                                    "runs whose kept tombstones went",
                                                    "pauses that all members reached",
                                                    "events of a drop",
                                                    "rows of queries",
                                                    "counts and groups",
                                                    "first rows of an order",
                                                    "match pages that were not the last",
                                                    "queries that were pruned",
                                                    "queries of a screened user",
                                                    "queries with one right answer",
                                                    "slots that proposed other records",
                                                    "pages read through a local index",
                                                    "rows from a global index",
                                                    "indexes dropped",
                                                    "indexes rebuilt",
                                                    "stale entries deleted",
                                                    "global indexes that were complete",
                                                    "stories of an entry that is put again",
                                                    "stories of a feeder that crashes",
                                                    "strong keys that a query has read",
                                                    "stories of a write that is never chosen",
                                                    "primaries changed by a balance",
                                                    "moves of a balance",
                                                    "drops that did not wait for all",
                                                    "decisions stored in homes",
                                                    "backups with whole transactions",
                                                    "those that left out a member",
                                                    "cutovers that did not wait for all",
                                                    "quorum watermarks from journals",
                                                    "pages that start from such a watermark",
                                                    "pages that could not",
                                                    "outages in which tokens advanced",
                                                    "requests for a root in purge rounds",
                                                    "pages confirmed by their digest",
                                                    "pulls that asked to be cut for lanes",
                                                    "records of replaced slots offered",
                                                    "those saved to a file"};
static const char *const trace_text[TRACE_NO_ROOM + 1] = {
    "",
    "remote clocks not adopted",
    "waits for the clock",
    "stamped anew",
    "stamped anew while a slot was silent",
    "read repairs",
    "records found corrupt",
    "", /* replicas that contradict each other: not here */
    "requests shed",
    "hedged reads",
    "reads without what too few have room for"};

static bool has_batched(const struct stats *before, const struct stats *after)
{
    for (uint32_t i = COVER_BATCH_WIDE; i <= COVER_RUN_OF_COMPLETIONS; i++)
        if (after->covers[i] == before->covers[i])
            return false;
    return true;
}

static void run_seed(struct report *r, uint64_t seed)
{
    const struct stats before = r->stats;
    static char name[32];
    uint64_t hash, again, us;
    char why[512];

    snprintf(name, sizeof(name), "seed %llu", (unsigned long long)seed);
    program_invocation_short_name = name; /* the message of a failed assertion begins with it */
    r->options.seed = seed;
    r->n_seeds++;
    if (!sim_run(&r->options, &r->stats, &hash, &us, why)) {
        r->n_failed++;
        printf("seed %llu FAILED at %.3f s: %s\n", (unsigned long long)seed, (double)us / 1e6, why);
        return;
    }
    r->n_batched += has_batched(&before, &r->stats);
    r->simulated_us += us;
    if (r->twice) {
        struct stats ignored = {0};

        if (!sim_run(&r->options, &ignored, &again, &us, why) || again != hash) {
            r->n_failed++;
            printf("seed %llu is not repeatable: %016llx, then %016llx\n", (unsigned long long)seed,
                   (unsigned long long)hash, (unsigned long long)again);
        }
    }
    if (r->options.trace || r->n_seeds == 1)
        printf("seed %llu: event hash %016llx\n", (unsigned long long)seed,
               (unsigned long long)hash);
}

static int setting(struct report *r, char **argv, int left);

/* A seed, then options without values, then perhaps a comment. */
static void run_line(struct report *r, char *line)
{
    struct sim_options options = r->options;
    char *rest;
    uint64_t seed = strtoull(line, &rest, 10);

    for (char *word = strtok(rest, " \n"); word && setting(r, &word, 1); word = strtok(NULL, " \n"))
        continue;
    run_seed(r, seed);
    r->options = options;
}

static int run_file(struct report *r, const char *path)
{
    FILE *f = fopen(path, "r");
    char line[256];

    if (!f) {
        perror(path);
        return 2;
    }
    while (fgets(line, sizeof(line), f))
        if (line[0] >= '0' && line[0] <= '9' && !(r->first && r->n_failed))
            run_line(r, line);
    fclose(f);
    return 0;
}

static void run_minutes(struct report *r, double minutes)
{
    time_t end = time(NULL) + (time_t)(minutes * 60);
    uint64_t seed = (uint64_t)time(NULL) * 1000003;

    r->is_fresh = true;
    printf("fresh seeds from %llu\n", (unsigned long long)seed);
    while (time(NULL) < end && r->n_failed == 0)
        run_seed(r, seed++);
}

/* Seeds that see everything; the rarest things happen in some of them only. */
#define COVERS_ALL 400
/* Of so many seeds or more, one in BATCHED_PARTS must count in report.n_batched. */
#define COVERS_BATCHED 100
#define BATCHED_PARTS 4
/* Seeds with --expiry, --scans, --strong or --copies that see everything about their mode. */
#define COVERS_EXPIRY 100
#define COVERS_SCANS 60
#define COVERS_STRONG 100
#define COVERS_COPIES 30
#define COVERS_TXN 40
#define COVERS_PARTITIONS 60
#define COVERS_FEED 12
#define COVERS_QUERIES 8
#define COVERS_BALANCE 8
#define COVERS_CUTOVER 8
#define COVERS_MAJORITY 20

enum mode {
    MODE_PLAIN,
    MODE_EXPIRY,
    MODE_SCANS,
    MODE_STRONG,
    MODE_COPIES,
    MODE_TXN
};

static const uint64_t covers_of_mode[] = {COVERS_ALL,    COVERS_EXPIRY, COVERS_SCANS,
                                          COVERS_STRONG, COVERS_COPIES, COVERS_TXN};

static enum mode mode_of_cover(uint32_t cover)
{
    if (cover < COVER_EXPIRED || cover >= COVER_PINNED)
        return MODE_PLAIN;
    if (cover >= COVER_TXN_DONE)
        return MODE_TXN;
    if (cover >= COVER_STRONG_WROTE)
        return cover >= COVER_COPY_ON_DISK ? MODE_COPIES : MODE_STRONG;
    return cover < COVER_PAGE ? MODE_EXPIRY : MODE_SCANS;
}

static enum mode mode_of(const struct report *r)
{
    if (r->options.txn)
        return MODE_TXN;
    if (r->options.strong)
        return r->options.copies ? MODE_COPIES : MODE_STRONG;
    return r->options.scans ? MODE_SCANS : r->options.expiry ? MODE_EXPIRY : MODE_PLAIN;
}

static bool is_of_partitions(uint32_t cover)
{
    return cover >= COVER_PINNED && cover < COVER_FEED_CAUGHT_UP;
}

static bool is_of_feeds(uint32_t cover)
{
    return cover >= COVER_FEED_CAUGHT_UP && cover < COVER_QUERY_ROW;
}

static bool is_of_queries(uint32_t cover)
{
    return cover >= COVER_QUERY_ROW && cover < COVER_BALANCE_PRIMARY;
}

static bool is_of_timelines(uint32_t cover)
{
    return cover >= COVER_TIMELINE_ADVANCE && cover <= COVER_TIMELINE_OUTAGE;
}

/* With --cutover, --balance, --queries, --feed or --partitions, only its own lines count. A dozen
 * fresh seeds may miss some. */
static int count_unseen(const struct report *r)
{
    const uint64_t *covers = r->stats.covers;
    int zeros = 0;

    if (r->options.salvage)
        return r->n_seeds >= COVERS_MAJORITY &&
               !(covers[COVER_SALVAGE_OFFERED] && covers[COVER_SALVAGE_SAVED]);
    if (r->options.timelines) {
        for (uint32_t i = 0; r->options.feed && i < COVER_TRACE; i++)
            zeros += is_of_timelines(i) && covers[i] == 0;
        return r->n_seeds >= COVERS_FEED && !r->is_fresh ? zeros : 0;
    }
    if (r->options.regions && r->options.majority && r->options.scans)
        return r->n_seeds >= COVERS_MAJORITY &&
               !(covers[COVER_FAR_ROOT] && covers[COVER_FAR_PAGE] && covers[COVER_FAR_CUT]);
    if (r->options.barrier)
        return r->n_seeds >= COVERS_MAJORITY && !covers[COVER_BACKUP_WITHOUT];
    if (r->options.trash) /* its mutants show what it reaches */
        return 0;
    if (r->options.homes)
        return r->n_seeds >= COVERS_MAJORITY && !covers[COVER_HOME];
    if (r->options.majority)
        return r->n_seeds >= COVERS_MAJORITY && !covers[COVER_DROP_EARLY];
    if (r->options.cutover)
        return r->n_seeds >= COVERS_CUTOVER && !covers[COVER_CUTOVER_EARLY];
    if (r->options.balance)
        return r->n_seeds >= COVERS_BALANCE &&
               !(covers[COVER_BALANCE_PRIMARY] && covers[COVER_BALANCE_MOVE]);
    if (r->options.queries) {
        for (uint32_t i = COVER_QUERY_ROW;
             i < (r->options.strong ? COVER_BALANCE_PRIMARY : COVER_QUERY_STRONG); i++)
            zeros += covers[i] == 0;
        return r->n_seeds >= COVERS_QUERIES && !r->is_fresh ? zeros : 0;
    }
    if (r->options.feed) {
        for (uint32_t i = COVER_FEED_CAUGHT_UP;
             i < (r->options.partitions ? COVER_QUERY_ROW : COVER_FEED_QUIET); i++)
            zeros += covers[i] == 0;
        return r->n_seeds >= COVERS_FEED && !r->is_fresh ? zeros : 0;
    }
    for (uint32_t i = COVER_PINNED; i < (r->options.scans ? COVER_FEED_CAUGHT_UP : COVER_BOUND);
         i++)
        zeros += covers[i] == 0;
    return r->n_seeds >= COVERS_PARTITIONS ? zeros : 0;
}

/* Prints the table; returns how many of its lines are zero. */
static int summary(const struct report *r)
{
    double cpu = (double)(clock() - r->began) / CLOCKS_PER_SEC;
    int zeros = 0;

    for (uint32_t i = 0; i < N_FAULTS; i++) {
        /* The few seeds of later modes miss the rarest faults; those of --strong have them. */
        zeros += r->stats.faults[i] == 0 && mode_of(r) < MODE_COPIES;
        if (!r->quiet)
            printf("  %-45s %8llu seeds\n", fault_text(i), (unsigned long long)r->stats.faults[i]);
    }
    for (uint32_t i = 0; i < COVER_TRACE + sizeof(trace_text) / sizeof(trace_text[0]); i++) {
        const char *text = i < COVER_TRACE ? cover_text[i] : trace_text[i - COVER_TRACE];

        if (!text || !text[0] || mode_of_cover(i) > mode_of(r) ||
            (is_of_partitions(i) && !r->options.partitions) ||
            (is_of_feeds(i) && !r->options.feed) || (is_of_queries(i) && !r->options.queries) ||
            (i >= COVER_BALANCE_PRIMARY && i < COVER_DROP_EARLY && !r->options.balance) ||
            (i >= COVER_FAR_ROOT && i <= COVER_FAR_CUT && !r->options.regions) ||
            (i >= COVER_SALVAGE_OFFERED && i <= COVER_SALVAGE_SAVED && !r->options.salvage) ||
            (i == COVER_HOME && !r->options.homes) ||
            ((i == COVER_BACKUP || i == COVER_BACKUP_WITHOUT) && !r->options.barrier) ||
            (i == COVER_DROP_EARLY && !r->options.majority) ||
            (i == COVER_CUTOVER_EARLY && !r->options.cutover) ||
            (is_of_timelines(i) && !(r->options.timelines && r->options.feed)) ||
            (mode_of_cover(i) == MODE_COPIES && !r->options.copies) ||
            (mode_of_cover(i) == MODE_SCANS && !r->options.scans))
            continue;
        zeros += r->stats.covers[i] == 0 && mode_of_cover(i) == mode_of(r);
        if (!r->quiet)
            printf("  %-45s %8llu\n", text, (unsigned long long)r->stats.covers[i]);
    }
    for (uint32_t i = 0; stages_text(i); i++) {
        zeros +=
            r->stats.turns[i] == 0 && mode_of(r) == (stages_text(i + 1) ? MODE_PLAIN : MODE_STRONG);
        if (!r->quiet)
            printf("  fill: %-39s %8llu\n", stages_text(i), (unsigned long long)r->stats.turns[i]);
    }
    printf("%llu seeds, %llu failed; %llu requests, %llu messages, %llu events; %.0f simulated "
           "seconds in %.1f s of CPU (%.0f:1)\n",
           (unsigned long long)r->n_seeds, (unsigned long long)r->n_failed,
           (unsigned long long)r->stats.n_requests, (unsigned long long)r->stats.n_messages,
           (unsigned long long)r->stats.n_items, (double)r->simulated_us / 1e6, cpu,
           (double)r->simulated_us / 1e6 / (cpu > 0 ? cpu : 1));
    return zeros;
}

static int usage(void)
{
    fputs("usage: sim --seed N | --seeds A..B | --file PATH | --minutes M\n"
          "           [--nodes N] [--trace] [--twice] [--quiet] [--first] [--purge] [--moves]\n"
          "           [--expiry] [--scans | --strong | --copies | --txn] [--partitions] [--feed]\n"
          "           [--queries [--ordered]] [--timelines] [--balance] [--skew] [--cutover]\n"
          "           [--healing] [--barrier] [--trash] [--salvage]\n"
          "           [--majority] [--week] [--busy] [--regions] [--homes] [--patches]\n",
          stderr);
    return 2;
}

/* Options that take no part in which seeds are run. Returns how many words it took, or 0. */
static int setting(struct report *r, char **argv, int left)
{
    if (strcmp(argv[0], "--trace") == 0)
        return r->options.trace = true;
    if (strcmp(argv[0], "--purge") == 0)
        return r->options.purge = true;
    if (strcmp(argv[0], "--moves") == 0)
        return r->options.moves = true;
    if (strcmp(argv[0], "--expiry") == 0)
        return r->options.expiry = true;
    if (strcmp(argv[0], "--scans") == 0)
        return r->options.scans = true;
    if (strcmp(argv[0], "--strong") == 0)
        return r->options.strong = true;
    if (strcmp(argv[0], "--copies") == 0)
        return r->options.copies = r->options.strong = true;
    if (strcmp(argv[0], "--txn") == 0)
        return r->options.txn = r->options.strong = true;
    if (strcmp(argv[0], "--cutover") == 0)
        return r->options.cutover = r->options.strong = true;
    if (strcmp(argv[0], "--partitions") == 0)
        return r->options.partitions = true;
    if (strcmp(argv[0], "--feed") == 0)
        return r->options.feed = true;
    if (strcmp(argv[0], "--queries") == 0)
        return r->options.queries = true;
    if (strcmp(argv[0], "--ordered") == 0)
        return r->options.ordered = true;
    if (strcmp(argv[0], "--regions") == 0)
        return r->options.regions = true;
    if (strcmp(argv[0], "--busy") == 0)
        return r->options.busy = true;
    if (strcmp(argv[0], "--timelines") == 0)
        return r->options.timelines = true;
    if (strcmp(argv[0], "--balance") == 0)
        return r->options.balance = true;
    if (strcmp(argv[0], "--skew") == 0)
        return r->options.skew = true;
    if (strcmp(argv[0], "--healing") == 0)
        return r->options.healing = true;
    if (strcmp(argv[0], "--salvage") == 0)
        return r->options.salvage = r->options.moves = r->options.purge = true;
    if (strcmp(argv[0], "--barrier") == 0)
        return r->options.barrier = r->options.majority = r->options.partitions = r->options.txn =
                   r->options.strong = true;
    if (strcmp(argv[0], "--homes") == 0)
        return r->options.homes = r->options.majority = r->options.partitions = r->options.txn =
                   r->options.strong = true;
    if (strcmp(argv[0], "--patches") == 0)
        return r->options.patches = r->options.majority = r->options.partitions =
                   r->options.strong = true;
    if (strcmp(argv[0], "--trash") == 0)
        return r->options.trash = r->options.majority = r->options.partitions = true;
    if (strcmp(argv[0], "--majority") == 0)
        return r->options.majority = r->options.partitions = true;
    if (strcmp(argv[0], "--week") == 0)
        return r->options.week = r->options.majority = r->options.partitions = r->options.feed =
                   true;
    if (strcmp(argv[0], "--twice") == 0)
        return r->twice = true;
    if (strcmp(argv[0], "--quiet") == 0)
        return r->quiet = true;
    if (strcmp(argv[0], "--first") == 0)
        return r->first = true;
    if (strcmp(argv[0], "--nodes") == 0 && left > 1 && atoi(argv[1]) >= 1 &&
        atoi(argv[1]) <= (int)SIM_NODES_MAX) {
        r->options.n_nodes = (uint32_t)atoi(argv[1]);
        return 2;
    }
    return 0;
}

static int run_range(struct report *r, const char *text)
{
    char *end;
    uint64_t from = strtoull(text, &end, 10), to = from;

    if (end[0] == '.' && end[1] == '.')
        to = strtoull(end + 2, &end, 10);
    if (*end || to < from)
        return usage();
    for (uint64_t seed = from; seed <= to && !(r->first && r->n_failed); seed++)
        run_seed(r, seed);
    return 0;
}

static int run_choice(struct report *r, const char *option, const char *value)
{
    if (strcmp(option, "--seed") == 0 || strcmp(option, "--seeds") == 0)
        return run_range(r, value);
    if (strcmp(option, "--file") == 0)
        return run_file(r, value);
    if (strcmp(option, "--minutes") == 0) {
        run_minutes(r, atof(value));
        return 0;
    }
    return usage();
}

static bool is_story_mixed(const struct report *r)
{
    const struct sim_options *o = &r->options;

    if (o->week)
        return mode_of(r) != MODE_PLAIN || o->queries || o->balance || o->skew || o->healing;
    return (o->skew || o->healing) && (mode_of(r) != MODE_PLAIN || o->skew == o->healing ||
                                       o->partitions || o->feed || o->queries);
}

int main(int argc, char **argv)
{
    struct report r = {.began = clock()};
    const char *option = NULL, *value = NULL;
    int zeros, result;

    setlinebuf(stdout); /* a failed assertion would lose the end of a trace */
    /* Workers' tables are large and hardly touched: keep them in maps, which come zeroed for free.
     */
    mallopt(M_MMAP_THRESHOLD, 1 << 20);
    setvbuf(stdout, NULL, _IOLBF, 0);
    for (int i = 1; i < argc;) {
        int taken = setting(&r, argv + i, argc - i);

        if (!taken && (option || i + 1 >= argc))
            return usage();
        if (!taken) {
            option = argv[i];
            value = argv[i + 1];
            taken = 2;
        }
        i += taken;
    }
    if (!option || (r.options.scans && r.options.strong) || is_story_mixed(&r) ||
        (r.options.salvage && r.options.partitions && !r.options.majority) ||
        (r.options.timelines && !r.options.feed && !r.options.queries) ||
        (r.options.ordered && !r.options.queries) ||
        (r.options.cutover && (r.options.feed || r.options.queries)))
        return usage();
    result = run_choice(&r, option, value);
    if (result)
        return result;
    zeros = summary(&r);
    if (!r.quiet)
        printf("%llu seeds had wide batches and runs\n", (unsigned long long)r.n_batched);
    if (r.n_seeds >= COVERS_BATCHED && r.n_batched < r.n_seeds / BATCHED_PARTS) {
        printf("too few seeds had wide batches and runs\n");
        return 1;
    }
    if (r.options.partitions || r.options.feed || r.options.queries || r.options.balance ||
                r.options.cutover || r.options.salvage
            ? count_unseen(&r) > 0
            : r.n_seeds >= covers_of_mode[mode_of(&r)] && zeros > 0) {
        printf("something that should have happened never did: see the zeros\n");
        return 1;
    }
    return r.n_failed ? 1 : 0;
}
