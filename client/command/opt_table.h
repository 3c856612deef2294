/* opt_table: all options of the command, one row each, in the order of the help.
 *
 * A row makes a name of `enum opt_id` and its `struct opt` (opt.h). A verb takes the
 * option once its `struct verb` lists that name. The table is one for all verbs, since an option
 * may stand before the verb, and the parser must know whether a value follows it.
 *
 *     X(id, letter, name, placeholder of its value, environment variable, help)
 */
#ifndef QUOIT_CLIENT_OPT_TABLE_H
#define QUOIT_CLIENT_OPT_TABLE_H

#define OPT_TABLE(X)                                                                               \
    X(OPT_ENDPOINTS, 'e', "endpoints", "HOST:PORT,...", "QUOIT_ENDPOINTS",                         \
      "nodes to connect to [127.0.0.1:7400]")                                                      \
    X(OPT_BUCKET, 'b', "bucket", "NAME", "QUOIT_BUCKET", "the bucket of the keys [default]")       \
    X(OPT_TIMEOUT, 't', "timeout", "5s", "QUOIT_TIMEOUT", "give up after this long [5s]")          \
    X(OPT_CONSISTENCY, 'c', "consistency", "one|quorum|all", "QUOIT_CONSISTENCY",                  \
      "replicas that must answer [quorum]")                                                        \
    X(OPT_OUTPUT, 'o', "output", "FORMAT", "QUOIT_OUTPUT", "format of the results")                \
    X(OPT_DIRECT, 0, "direct", NULL, "QUOIT_DIRECT", "use exactly the endpoints given")            \
    X(OPT_TLS, 0, "tls", "DIR", "QUOIT_TLS", "encrypt, with the certificates in DIR")              \
    X(OPT_USER, 0, "user", "NAME", "QUOIT_USER", "log in with a password; asks for it")            \
    X(OPT_PASSWORD_FILE, 0, "password-file", "FILE", "QUOIT_PASSWORD_FILE",                        \
      "read the password from FILE")                                                               \
    X(OPT_PASSWORD_FD, 0, "password-fd", "N", "QUOIT_PASSWORD_FD",                                 \
      "read the password from descriptor N")                                                       \
    X(OPT_TRACE, 0, "trace", "ID", "TRACEPARENT", "W3C trace id, shown for slow requests")         \
    X(OPT_VERBOSE, 'v', "verbose", NULL, "QUOIT_VERBOSE", "say on stderr what was done")           \
    X(OPT_QUIET, 'q', "quiet", NULL, "QUOIT_QUIET", "no progress, no notes; errors only")          \
    X(OPT_HELP, 'h', "help", NULL, NULL, "explain the verb")                                       \
    X(OPT_VERSION, 0, "version", NULL, NULL, "print the version")                                  \
    X(OPT_HEX, 0, "hex", NULL, NULL, "keys, sort keys and bounds are hexadecimal")                 \
    X(OPT_HEX_VALUE, 0, "hex-value", NULL, NULL, "values are hexadecimal: no @ and no -")          \
    X(OPT_VALUE, 0, "value", "TEXT", NULL, "put: literal value; import: its column")               \
    X(OPT_TTL, 0, "ttl", "TIME", NULL, "time to live: 90s, 10m, 12h, 30d or never")                \
    X(OPT_REPEAT, 0, "repeat", NULL, NULL, "retry a lost write; it may be done twice")             \
    X(OPT_IF_ABSENT, 0, "if-absent", NULL, NULL, "only if the key does not exist")                 \
    X(OPT_IF_PRESENT, 0, "if-present", NULL, NULL, "only if the key exists")                       \
    X(OPT_IF_VERSION, 0, "if-version", "V", NULL, "only if it has this version, or token")         \
    X(OPT_IF_VALUE, 0, "if-value", "TEXT", NULL, "only if it has exactly this value")              \
    X(OPT_IF_AT_LEAST, 0, "if-at-least", "N", NULL, "only if its number is N or more")             \
    X(OPT_GET, 0, "get", NULL, NULL, "print the value that the key had")                           \
    X(OPT_KEEP_TTL, 0, "keep-ttl", NULL, NULL, "a key that exists keeps its time to live")         \
    X(OPT_WITH_VERSION, 0, "with-version", NULL, NULL, "print the key's version as a first line")  \
    X(OPT_OUTCOME, 0, "outcome", "TICKET", NULL, "ask whether that transaction was done")          \
    X(OPT_WAIT, 0, "wait", "TIME", NULL, "wait this long for the lock [for ever]")                 \
    X(OPT_NO_WAIT, 0, "no-wait", NULL, NULL, "give up at once if the lock is held")                \
    X(OPT_KIND, 0, "kind", "lww|strong", NULL, "the kind of a new bucket [lww]")                   \
    X(OPT_FEED, 0, "feed", "TIME|off", NULL, "changes can be followed for TIME [off]")             \
    X(OPT_BY, 0, "by", "range|list|hash|time", NULL, "give it partitions of its own")              \
    X(OPT_AT, 0, "at", "KEY,...", NULL, "begin a partition at each of these")                      \
    X(OPT_LISTED, 0, "listed", "PART,...", NULL, "first parts that get their own partitions")      \
    X(OPT_ONLY_LISTED, 0, "only-listed", NULL, NULL, "refuse the keys of other first parts")       \
    X(OPT_PARTS, 0, "parts", "N", NULL, "cut the keys into N partitions [1]")                      \
    X(OPT_REPLICAS, 0, "replicas", "N", NULL, "replicas of each partition [the cluster's]")        \
    X(OPT_ON, 0, "on", "TAG", NULL, "only on nodes with this tag; any: no pin")                    \
    X(OPT_STEWARD, 0, "steward", "on|off", NULL, "split, merge, move and age by itself [on]")      \
    X(OPT_SPLIT_SIZE, 0, "split-size", "BYTES", NULL, "split a larger partition [512MiB]")         \
    X(OPT_SPLIT_RATE, 0, "split-rate", "N", NULL, "split at more requests a second [5000]")        \
    X(OPT_EVERY, 0, "every", "hour|day|month|year", NULL, "the periods of a time bucket")          \
    X(OPT_AHEAD, 0, "ahead", "N", NULL, "periods to open early [2; hours: 24]")                    \
    X(OPT_KEEP, 0, "keep", "TIME", NULL, "drop a period TIME after its end [forever]")             \
    X(OPT_COLD, 0, "cold", "TAG", NULL, "pin old periods to this tag; any: do not")                \
    X(OPT_COLD_AFTER, 0, "cold-after", "TIME", NULL, "a period is old TIME after its end")         \
    X(OPT_GLOBAL, 0, "global", NULL, NULL, "one partition for each value, with a lag")             \
    X(OPT_INDEX_ON, 0, "index-on", "TAG", NULL, "where global indexes may lie; or any")            \
    X(OPT_OF_USER, 0, "of-user", "NAME", NULL, "the limit is that of this user")                   \
    X(OPT_QUOTA, 0, "quota", "BYTES|none", NULL, "most bytes of keys and values")                  \
    X(OPT_BYTE_RATE, 0, "byte-rate", "BYTES|none", NULL, "most bytes a second")                    \
    X(OPT_ONLY, 0, "only", NULL, NULL, "hold only what is pinned to its tags")                     \
    X(OPT_AUTO, 0, "auto", "on|off", NULL, "balance by itself, when skew lasts [off]")             \
    X(OPT_BUDGET, 0, "budget", "BYTES", NULL, "most that --auto copies in an hour [1GiB]")         \
    X(OPT_FORGET, 0, "forget", NULL, NULL, "let plans move what balances have placed")             \
    X(OPT_PARTITION, 0, "partition", "N", NULL, "the partition with this number")                  \
    X(OPT_SORT, 0, "sort", "SORT", NULL, "the record's sort key; import: its column")              \
    X(OPT_SPREAD, 0, "spread", "N", NULL, "KEY is spread over N keys, 2 to 100")                   \
    X(OPT_FROM, 0, "from", "SORT", NULL, "only sort keys at or above SORT")                        \
    X(OPT_TO, 0, "to", "SORT", NULL, "only sort keys below SORT")                                  \
    X(OPT_START_KEY, 0, "start", "KEY", NULL, "only keys at or above KEY")                         \
    X(OPT_END_KEY, 0, "end", "KEY", NULL, "only keys below KEY")                                   \
    X(OPT_EXPLAIN, 0, "explain", NULL, NULL, "only show which partitions it would read")           \
    X(OPT_ALL, 0, "all", NULL, NULL, "all records of KEY; all keys of BUCKET")                     \
    X(OPT_REVERSE, 0, "reverse", NULL, NULL, "highest key or sort key first")                      \
    X(OPT_LIMIT, 0, "limit", "N", NULL, "print at most N records")                                 \
    X(OPT_KEYS_ONLY, 0, "keys-only", NULL, NULL, "print no values")                                \
    X(OPT_VALUES, 0, "values", NULL, NULL, "print the values too")                                 \
    X(OPT_COUNT_ONLY, 0, "count", NULL, NULL, "print only the number of records")                  \
    X(OPT_PAGE, 0, "page", "TOKEN", NULL, "go on where an earlier command ended")                  \
    X(OPT_DEADLINE, 0, "deadline", "TIME", NULL, "end after TIME, and say what is missing")        \
    X(OPT_PARALLEL, 0, "parallel", "N", NULL, "partitions to read at a time [16]")                 \
    X(OPT_MAX_PARTITIONS, 0, "max-partitions", "N", NULL, "exit 9 if it would read more than N")   \
    X(OPT_INITIAL, 0, "initial", NULL, NULL, "first print all records")                            \
    X(OPT_STATE, 0, "state", "FILE", NULL, "keep its place in FILE, and go on there")              \
    X(OPT_ONCE, 0, "once", NULL, NULL, "end when it has caught up")                                \
    X(OPT_JSONL, 0, "jsonl", NULL, NULL, "JSON lines instead of key<TAB>value")                    \
    X(OPT_IN_FLIGHT, 0, "in-flight", "N", NULL, "requests in flight at once [512]")                \
    X(OPT_MAX_ERRORS, 0, "max-errors", "N", NULL, "bad lines to name on stderr [20]")              \
    X(OPT_FORMAT, 0, "format", "export|csv|tsv|json", NULL, "format of the file [by its name]")    \
    X(OPT_KEY, 0, "key", "COLUMN", NULL, "column or member that is the key [key]")                 \
    X(OPT_TYPES, 0, "types", "LIST", NULL, "auto, and COLUMN=TYPE [all are text]")                 \
    X(OPT_NULL, 0, "null", "WORD,...", NULL, "cells that --types makes null, as NA")               \
    X(OPT_NO_HEADER, 0, "no-header", NULL, NULL, "the first row is a record, too")                 \
    X(OPT_SEPARATOR, 0, "separator", "CHAR", NULL, "column separator [detects , ; or TAB]")        \
    X(OPT_ENCODING, 0, "encoding", "NAME", NULL, "character encoding, as in windows-1252")         \
    X(OPT_REDIS_TLS, 0, "redis-tls", "DIR", NULL, "certificates for rediss:// [the system's]")     \
    X(OPT_STOP_AFTER, 0, "stop-after", "N", NULL, "end after this many bad lines")                 \
    X(OPT_REJECTS, 0, "rejects", "FILE", NULL, "write lines that were not stored to FILE")         \
    X(OPT_FULL, 0, "full", NULL, NULL, "read all records, not only the changes")                   \
    X(OPT_EXACT, 0, "exact", NULL, NULL, "repeat until two passes agree: a snapshot")              \
    X(OPT_NO_USERS, 0, "no-users", NULL, NULL, "leave out users, roles and revoked keys")          \
    X(OPT_VERIFY, 0, "verify", NULL, NULL, "only check the files of all runs")                     \
    X(OPT_LIST, 0, "list", NULL, NULL, "only list the runs")                                       \
    X(OPT_MIX, 0, "mix", "a|b|c|d|f", NULL, "YCSB workload")                                       \
    X(OPT_READS, 0, "reads", "PERCENT", NULL, "share of reads; the rest are writes [50]")          \
    X(OPT_WRITE, 0, "write", "put|add|cas|transfer", NULL, "what a write is [put]")                \
    X(OPT_KEYS, 0, "keys", "N", NULL, "number of keys, loaded first [100000]")                     \
    X(OPT_VALUE_SIZE, 0, "value-size", "BYTES", NULL, "size of each value [100]")                  \
    X(OPT_CLIENTS, 0, "clients", "N", NULL, "connections to each node [50]")                       \
    X(OPT_DEPTH, 0, "depth", "N", NULL, "requests in flight per client [1]")                       \
    X(OPT_DISTRIBUTION, 0, "distribution", "uniform|zipf|latest", NULL,                            \
      "key choice [uniform, or the mix's]")                                                        \
    X(OPT_RATE, 0, "rate", "OPS", NULL, "open loop: operations per second to start")               \
    X(OPT_DURATION, 0, "duration", "5s", NULL, "how long to measure [5s]")                         \
    X(OPT_WARMUP, 0, "warmup", "1s", NULL, "how long to run before measuring [1s]")                \
    X(OPT_THREADS, 0, "threads", "N", NULL, "threads to spread the clients over [1]")              \
    X(OPT_SEED, 0, "seed", "N", NULL, "seed of the random choices [1]")                            \
    X(OPT_PREFIX, 0, "prefix", "TEXT", NULL, "start of (sort) keys; in bench [bench:]")            \
    X(OPT_NO_LOAD, 0, "no-load", NULL, NULL, "reuse the keys of an earlier run")                   \
    X(OPT_ASSERT, 0, "assert", "'p99_us<5000,...'", NULL, "exit 11 unless all assertions hold")    \
    X(OPT_DIR, 0, "dir", "DIR", NULL, "folder of the authority [quoit-certs]")                     \
    X(OPT_VALID, 0, "valid", "TIME", NULL, "12h, 90d, 2y [1y; an authority 10y]")                  \
    X(OPT_CLUSTER, 0, "cluster", "ID", NULL, "id of a running cluster [a new one]")                \
    X(OPT_NEXT, 0, "next", NULL, NULL, "make a second authority, to change over")                  \
    X(OPT_RETIRE, 0, "retire", NULL, NULL, "drop the old authority after a change")                \
    X(OPT_FILE, 0, "file", "FILE", NULL, "write the token to FILE [stdout]")                       \
    X(OPT_DROP, 0, "drop", NULL, NULL, "withdraw the token of this node")                          \
    X(OPT_OLDER, 0, "older", NULL, NULL, "spare the newest key")                                   \
    X(OPT_FORCE, 0, "force", NULL, NULL, "even a key that is needed")                              \
    X(OPT_CHECK, 0, "check", NULL, NULL, "exit 11 unless it is HEALTHY, for monitors")             \
    X(OPT_INTERVAL, 0, "interval", "TIME", NULL, "between two looks at the cluster [1s]")          \
    X(OPT_RECORD, 0, "record", "FILE", NULL, "write a sample of the requests to FILE")             \
    X(OPT_NODES, 0, "nodes", "N", NULL, "nodes of the cluster [5]")                                \
    X(OPT_COUNTS, 0, "counts", "COLUMN", NULL, "column or member with a key's requests")           \
    X(OPT_REQUESTS, 0, "requests", "FILE", NULL, "take the load from this recorded sample")        \
    X(OPT_VNODES, 0, "vnodes", NULL, NULL, "with -o json: who holds each partition")               \
    X(OPT_SWITCH, 0, "switch", NULL, NULL, "copy: give the copy the bucket's name")                \
    X(OPT_BACK, 0, "back", NULL, NULL, "copy: switch back to the old bucket")                      \
    X(OPT_OVERWRITE, 0, "overwrite", NULL, NULL, "replace what is there")                          \
    X(OPT_AS, 0, "as", "NAME", NULL, "the name that the bucket gets [its own]")                    \
    X(OPT_RUN, 0, "run", "N", NULL, "the backup as of this run [the newest]")                      \
    X(OPT_RESET_FENCING, 0, "reset-fencing-tokens", NULL, NULL,                                    \
      "let tokens fall if a clock was far ahead")                                                  \
    X(OPT_YES, 'y', "yes", NULL, NULL, "do it without asking")                                     \
    X(OPT_DRY_RUN, 0, "dry-run", NULL, NULL, "show what would be done, change nothing")            \
    X(OPT_DETACH, 0, "detach", NULL, NULL, "do not wait for the end of the job")                   \
    X(OPT_ROLE, 0, "role", "ROLE,...", NULL, "add: the roles of the new user")                     \
    X(OPT_ASK_PASSWORD, 0, "ask-password", NULL, NULL, "ask for a new password, twice")            \
    X(OPT_NEW_PASSWORD_FILE, 0, "new-password-file", "FILE", NULL,                                 \
      "read the new password from FILE")                                                           \
    X(OPT_NONE, 0, "none", NULL, NULL, "password: remove it")                                      \
    X(OPT_ALL_BUCKETS, 0, "all-buckets", NULL, NULL, "the grant is for every bucket")

#endif
