/* opt_table: all options of the command, one per row, in the order of the help.
 *
 * Each row generates a name in `enum opt_id` and its `struct opt` (opt.h). A subcommand accepts the
 * option if its `struct verb` lists that name. All subcommands share one table, because an option
 * may come before the subcommand, and the parser must know whether it takes a value.
 *
 *     X(id, letter, name, placeholder of its value, environment variable, help)
 */
#ifndef QUOIT_CLIENT_OPT_TABLE_H
#define QUOIT_CLIENT_OPT_TABLE_H

#define OPT_TABLE(X)                                                                               \
    X(OPT_ENDPOINTS, 'e', "endpoints", "HOST:PORT,...", "QUOIT_ENDPOINTS",                         \
      "nodes to connect to [127.0.0.1:7400]")                                                      \
    X(OPT_BUCKET, 'b', "bucket", "NAME", "QUOIT_BUCKET", "bucket to use [default]")                \
    X(OPT_TIMEOUT, 't', "timeout", "5s", "QUOIT_TIMEOUT", "give up after this long [5s]")          \
    X(OPT_CONSISTENCY, 'c', "consistency", "one|quorum|all", "QUOIT_CONSISTENCY",                  \
      "replicas that must answer [quorum]")                                                        \
    X(OPT_OUTPUT, 'o', "output", "FORMAT", "QUOIT_OUTPUT", "output format")                        \
    X(OPT_DIRECT, 0, "direct", NULL, "QUOIT_DIRECT", "connect only to the given endpoints")        \
    X(OPT_ZONE, 0, "zone", "ZONE", "QUOIT_ZONE", "zone to ask first, or any [nearest]")            \
    X(OPT_TLS, 0, "tls", "DIR", "QUOIT_TLS", "use TLS with the certificates in DIR")               \
    X(OPT_USER, 0, "user", "NAME", "QUOIT_USER", "log in as NAME; prompts for a password")         \
    X(OPT_PASSWORD_FILE, 0, "password-file", "FILE", "QUOIT_PASSWORD_FILE",                        \
      "read the password from FILE")                                                               \
    X(OPT_PASSWORD_FD, 0, "password-fd", "N", "QUOIT_PASSWORD_FD",                                 \
      "read the password from descriptor N")                                                       \
    X(OPT_TRACE, 0, "trace", "ID", "TRACEPARENT", "W3C trace id, shown for slow requests")         \
    X(OPT_VERBOSE, 'v', "verbose", NULL, "QUOIT_VERBOSE", "report details on stderr")              \
    X(OPT_QUIET, 'q', "quiet", NULL, "QUOIT_QUIET", "print only errors on stderr")                 \
    X(OPT_HELP, 'h', "help", NULL, NULL, "show help for the subcommand")                           \
    X(OPT_VERSION, 0, "version", NULL, NULL, "print the version")                                  \
    X(OPT_HEX, 0, "hex", NULL, NULL, "keys, sort keys and bounds are hexadecimal")                 \
    X(OPT_HEX_VALUE, 0, "hex-value", NULL, NULL, "values are hexadecimal, never @FILE or -")       \
    X(OPT_VALUE, 0, "value", "TEXT", NULL, "the value, taken literally")                           \
    X(OPT_TTL, 0, "ttl", "TIME", NULL, "time to live: 90s, 10m, 12h, 30d or never")                \
    X(OPT_REPEAT, 0, "repeat", NULL, NULL, "retry a lost write; it may apply twice")               \
    X(OPT_IF_ABSENT, 0, "if-absent", NULL, NULL, "only if the key does not exist")                 \
    X(OPT_IF_PRESENT, 0, "if-present", NULL, NULL, "only if the key exists")                       \
    X(OPT_IF_VERSION, 0, "if-version", "V", NULL, "only if version or fencing token matches")      \
    X(OPT_IF_VALUE, 0, "if-value", "TEXT", NULL, "only if it has exactly this value")              \
    X(OPT_IF_AT_LEAST, 0, "if-at-least", "N", NULL, "only if the counter is at least N")           \
    X(OPT_WHERE, 0, "where", "CONDITION", NULL, "only if its JSON matches, as in SQL")             \
    X(OPT_PARAM, 0, "param", "VALUE", NULL, "value for the next ? of --where")                     \
    X(OPT_INCREMENT, 0, "increment", "PATH=N", NULL, "add N to a field; may be repeated")          \
    X(OPT_UPSERT, 0, "upsert", NULL, NULL, "treat a missing key as {}")                            \
    X(OPT_RETURNING, 0, "returning", NULL, NULL, "print the new document")                         \
    X(OPT_GET, 0, "get", NULL, NULL, "print the key's previous value")                             \
    X(OPT_KEEP_TTL, 0, "keep-ttl", NULL, NULL, "keep an existing key's time to live")              \
    X(OPT_WITH_VERSION, 0, "with-version", NULL, NULL, "print the version on a line first")        \
    X(OPT_OUTCOME, 0, "outcome", "ID", NULL, "check whether a transaction committed")              \
    X(OPT_WAIT, 0, "wait", "TIME", NULL, "wait this long for the lock [no limit]")                 \
    X(OPT_NO_WAIT, 0, "no-wait", NULL, NULL, "fail immediately if the lock is held")               \
    X(OPT_KIND, 0, "kind", "lww|strong", NULL, "last writer wins, or linearizable [lww]")          \
    X(OPT_FEED, 0, "feed", "TIME|off", NULL, "change feed retention [off]")                        \
    X(OPT_REDIS_DATABASE, 0, "redis-database", "on|off", NULL, "let Redis clients use SELECT")     \
    X(OPT_BY, 0, "by", "range|list|hash|time", NULL, "partitioning scheme")                        \
    X(OPT_AT, 0, "at", "KEY,...", NULL, "start a partition at each of these keys")                 \
    X(OPT_LISTED, 0, "listed", "PREFIX,...", NULL, "key prefixes with their own partitions")       \
    X(OPT_ONLY_LISTED, 0, "only-listed", NULL, NULL, "refuse keys with any other key prefix")      \
    X(OPT_PARTS, 0, "parts", "N", NULL, "split the keys into N partitions [1]")                    \
    X(OPT_REPLICAS, 0, "replicas", "N", NULL, "replication factor [the cluster's]")                \
    X(OPT_LEAD, 0, "lead", "TAG", NULL, "primaries' tag or region, any or auto")                   \
    X(OPT_ON, 0, "on", "TAG", NULL, "pin to nodes with this tag; any: unpin")                      \
    X(OPT_STEWARD, 0, "steward", "on|off", NULL, "manage partitions automatically [on]")           \
    X(OPT_SPLIT_SIZE, 0, "split-size", "BYTES", NULL, "split partitions above this size [512MiB]") \
    X(OPT_SPLIT_RATE, 0, "split-rate", "N", NULL, "split above N requests per second [5000]")      \
    X(OPT_EVERY, 0, "every", "hour|day|month|year", NULL, "period length of a time bucket")        \
    X(OPT_AHEAD, 0, "ahead", "N", NULL, "periods to open in advance [2; hours: 24]")               \
    X(OPT_KEEP, 0, "keep", "TIME", NULL, "retention after a period ends [forever]")                \
    X(OPT_COLD, 0, "cold", "TAG", NULL, "pin old periods to this tag; any: off")                   \
    X(OPT_COLD_AFTER, 0, "cold-after", "TIME", NULL, "age at which a period moves to --cold")      \
    X(OPT_GLOBAL, 0, "global", NULL, NULL, "partition the index by value; it may lag")             \
    X(OPT_ORDER_BY, 0, "order-by", "PATH", NULL, "sort a global index by this field")              \
    X(OPT_INDEX_ON, 0, "index-on", "TAG", NULL, "node tag for global indexes; or any")             \
    X(OPT_OF_USER, 0, "of-user", "NAME", NULL, "apply the limit to this user")                     \
    X(OPT_QUOTA, 0, "quota", "BYTES|none", NULL, "maximum total size of keys and values")          \
    X(OPT_BYTE_RATE, 0, "byte-rate", "BYTES|none", NULL, "maximum bytes per second")               \
    X(OPT_ONLY, 0, "only", NULL, NULL, "store only data pinned to the node's tags")                \
    X(OPT_AUTO, 0, "auto", "on|off", NULL, "rebalance on sustained skew [off]")                    \
    X(OPT_BUDGET, 0, "budget", "BYTES", NULL, "most data --auto copies per hour [1GiB]")           \
    X(OPT_FORGET, 0, "forget", NULL, NULL, "let plans undo earlier --by placements")               \
    X(OPT_PARTITION, 0, "partition", "N", NULL, "select a partition by number")                    \
    X(OPT_SORT, 0, "sort", "SORT", NULL, "sort key of the record")                                 \
    X(OPT_SPREAD, 0, "spread", "N", NULL, "shard KEY over N keys, 2 to 100")                       \
    X(OPT_FROM, 0, "from", "SORT", NULL, "only sort keys at or above SORT")                        \
    X(OPT_TO, 0, "to", "SORT", NULL, "only sort keys below SORT")                                  \
    X(OPT_START_KEY, 0, "start", "KEY", NULL, "only keys at or above KEY")                         \
    X(OPT_END_KEY, 0, "end", "KEY", NULL, "only keys below KEY")                                   \
    X(OPT_EXPLAIN, 0, "explain", NULL, NULL, "only show which partitions would be read")           \
    X(OPT_ALL, 0, "all", NULL, NULL, "all records of KEY; all keys of BUCKET")                     \
    X(OPT_REVERSE, 0, "reverse", NULL, NULL, "highest key or sort key first")                      \
    X(OPT_LIMIT, 0, "limit", "N", NULL, "print at most N records")                                 \
    X(OPT_LIVE, 0, "live", NULL, NULL, "skip archived periods instead of failing")                 \
    X(OPT_KEYS_ONLY, 0, "keys-only", NULL, NULL, "omit values")                                    \
    X(OPT_VALUES, 0, "values", NULL, NULL, "include values")                                       \
    X(OPT_COUNT_ONLY, 0, "count", NULL, NULL, "print only the number of records")                  \
    X(OPT_PAGE, 0, "page", "TOKEN", NULL, "continue from this page token")                         \
    X(OPT_DEADLINE, 0, "deadline", "TIME", NULL, "stop after TIME; report what is missing")        \
    X(OPT_PARALLEL, 0, "parallel", "N", NULL, "partitions at once [16]; grows if unset")           \
    X(OPT_ARCHIVE, 0, "archive", "PLACE", "QUOIT_ARCHIVE", "read archived periods from here")      \
    X(OPT_OLDER_THAN, 0, "older-than", "TIME", NULL, "periods that ended this long ago")           \
    X(OPT_MAX_TEMP, 0, "max-temp", "BYTES", NULL, "limit of temporary files [4GiB]")               \
    X(OPT_MAX_PARTITIONS, 0, "max-partitions", "N", NULL, "exit 9 if it would read more than N")   \
    X(OPT_STRICT, 0, "strict", NULL, "QUOIT_STRICT", "SQL: treat a warning as an error")           \
    X(OPT_INITIAL, 0, "initial", NULL, NULL, "print all existing records first")                   \
    X(OPT_STATE, 0, "state", "FILE", NULL, "keep the resume token in FILE")                        \
    X(OPT_ONCE, 0, "once", NULL, NULL, "exit once caught up")                                      \
    X(OPT_JSONL, 0, "jsonl", NULL, NULL, "JSON lines instead of key<TAB>value")                    \
    X(OPT_IN_FLIGHT, 0, "in-flight", "N", NULL, "concurrent requests [512]")                       \
    X(OPT_MAX_ERRORS, 0, "max-errors", "N", NULL, "bad lines to report on stderr [20]")            \
    X(OPT_FORMAT, 0, "format", "export|csv|tsv|json", NULL, "file format [from the file name]")    \
    X(OPT_KEY, 0, "key", "COLUMN", NULL, "column or member with the key [key]")                    \
    X(OPT_KEY_TEMPLATE, 0, "key-template", "TEMPLATE", NULL,                                       \
      "build the key from columns and text")                                                       \
    X(OPT_SORT_TEMPLATE, 0, "sort-template", "TEMPLATE", NULL, "build the sort key likewise")      \
    X(OPT_TIME_FORMAT, 0, "time-format", "iso|dmy|mdy|ymd|serial|unix|unix-ms|unix-us|unix-ns",    \
      NULL, "how templates read times [iso]")                                                      \
    X(OPT_TIME_ZONE, 0, "time-zone", "ZONE", NULL, "zone of times without an offset")              \
    X(OPT_TYPES, 0, "types", "LIST", NULL, "auto, and COLUMN=TYPE [all are strings]")              \
    X(OPT_NULL, 0, "null", "WORD,...", NULL, "cells that --types turns into null")                 \
    X(OPT_NO_HEADER, 0, "no-header", NULL, NULL, "the first row is data, not a header")            \
    X(OPT_SEPARATOR, 0, "separator", "CHAR", NULL, "column separator [detects , ; or TAB]")        \
    X(OPT_ENCODING, 0, "encoding", "NAME", NULL, "character encoding, such as windows-1252")       \
    X(OPT_REDIS_TLS, 0, "redis-tls", "DIR", NULL, "certificates for rediss:// [the system's]")     \
    X(OPT_STOP_AFTER, 0, "stop-after", "N", NULL, "stop after N bad lines")                        \
    X(OPT_REJECTS, 0, "rejects", "FILE", NULL, "write rejected lines to FILE")                     \
    X(OPT_FOLLOW, 0, "follow", NULL, NULL, "keep logging changes, for restore --at")               \
    X(OPT_CONSISTENT_EVERY, 0, "consistent-every", "5m", NULL,                                     \
      "with --follow: between runs, or off [5m]")                                                  \
    X(OPT_FULL, 0, "full", NULL, NULL, "full backup instead of an incremental one")                \
    X(OPT_CONSISTENT, 0, "consistent", NULL, NULL, "whole transactions: pauses them briefly")      \
    X(OPT_EXACT, 0, "exact", NULL, NULL, "snapshot: repeat until two passes agree")                \
    X(OPT_NO_USERS, 0, "no-users", NULL, NULL, "skip users, roles and revoked keys")               \
    X(OPT_RESTORED, 0, "restored", NULL, NULL, "no longer show it as partly restored")             \
    X(OPT_READMIT, 0, "readmit", NULL, NULL, "also restore dropped users and roles")               \
    X(OPT_RETAIN, 0, "retain", "TIME", NULL, "then delete chains older than this")                 \
    X(OPT_UNMONITOR, 0, "unmonitor", NULL, NULL, "stop warning about an old backup; no DIR")       \
    X(OPT_VERIFY, 0, "verify", NULL, NULL, "only verify the files of all runs")                    \
    X(OPT_LIST, 0, "list", NULL, NULL, "only list the runs")                                       \
    X(OPT_MIX, 0, "mix", "a|b|c|d|f", NULL, "YCSB workload")                                       \
    X(OPT_READS, 0, "reads", "PERCENT", NULL, "share of reads; the rest are writes [50]")          \
    X(OPT_WRITE, 0, "write", "put|add|cas|transfer", NULL, "kind of write [put]")                  \
    X(OPT_KEYS, 0, "keys", "N", NULL, "number of keys, loaded first [100000]")                     \
    X(OPT_VALUE_SIZE, 0, "value-size", "BYTES", NULL, "size of each value [100]")                  \
    X(OPT_CLIENTS, 0, "clients", "N", NULL, "connections to each node [50]")                       \
    X(OPT_CONNECTIONS, 0, "connections", "auto|N", NULL, "let the library route, over N per node") \
    X(OPT_DEPTH, 0, "depth", "N", NULL, "requests in flight per client [1]")                       \
    X(OPT_DISTRIBUTION, 0, "distribution", "uniform|zipf|latest", NULL,                            \
      "key distribution [uniform, or the mix's]")                                                  \
    X(OPT_RATE, 0, "rate", "OPS", NULL, "open loop: target operations per second")                 \
    X(OPT_SKIP_LATE, 0, "skip-late", NULL, NULL, "with --rate: skip late starts")                  \
    X(OPT_DURATION, 0, "duration", "5s", NULL, "how long to measure [5s]")                         \
    X(OPT_WARMUP, 0, "warmup", "1s", NULL, "how long to run before measuring [1s]")                \
    X(OPT_THREADS, 0, "threads", "N", NULL, "threads to spread the clients over [1]")              \
    X(OPT_SEED, 0, "seed", "N", NULL, "random seed [1]")                                           \
    X(OPT_PREFIX, 0, "prefix", "TEXT", NULL, "prefix of the benchmark's keys [bench:]")            \
    X(OPT_NO_LOAD, 0, "no-load", NULL, NULL, "reuse the keys of an earlier run")                   \
    X(OPT_ASSERT, 0, "assert", "'p99_us<5000,...'", NULL, "exit 11 unless all assertions hold")    \
    X(OPT_DIR, 0, "dir", "DIR", NULL, "certificate directory [quoit-certs]")                       \
    X(OPT_VALID, 0, "valid", "TIME", NULL, "validity, such as 90d [1y; a CA 10y]")                 \
    X(OPT_CLUSTER, 0, "cluster", "ID", NULL, "id of an existing cluster [a new one]")              \
    X(OPT_NEXT, 0, "next", NULL, NULL, "create a second CA, to start a rotation")                  \
    X(OPT_RETIRE, 0, "retire", NULL, NULL, "remove the old CA, to finish a rotation")              \
    X(OPT_FILE, 0, "file", "FILE", NULL, "write the join token to FILE [stdout]")                  \
    X(OPT_DROP, 0, "drop", NULL, NULL, "withdraw this node's join token")                          \
    X(OPT_OLDER, 0, "older", NULL, NULL, "keep the newest key")                                    \
    X(OPT_FORCE, 0, "force", NULL, NULL, "revoke even a key that is in use")                       \
    X(OPT_SPARE, 0, "spare", NULL, NULL, "add as a spare, which stores no data yet")               \
    X(OPT_NOW, 0, "now", NULL, NULL, "erase at once, bypassing the trash")                         \
    X(OPT_GRACE, 0, "grace", "TIME|off", NULL, "keep dropped data for this long")                  \
    X(OPT_DROP_ID, 0, "id", "N", NULL, "only this drop of `quoit admin trash`")                    \
    X(OPT_ACCEPT_LOSS, 0, "accept-loss", NULL, NULL, "proceed if commit records may be lost")      \
    X(OPT_AFTER, 0, "after", "TIME", NULL, "rebuild a node that is down this long")                \
    X(OPT_FOR, 0, "for", "TIME", NULL, "duration of the maintenance")                              \
    X(OPT_CHECK, 0, "check", NULL, NULL, "exit 11 unless HEALTHY, for monitoring")                 \
    X(OPT_INTERVAL, 0, "interval", "TIME", NULL, "refresh interval [1s]")                          \
    X(OPT_RECORD, 0, "record", "FILE", NULL, "write a sample of the requests to FILE")             \
    X(OPT_NODES, 0, "nodes", "N", NULL, "number of nodes to simulate [5]")                         \
    X(OPT_COUNTS, 0, "counts", "COLUMN", NULL, "column or member with request counts")             \
    X(OPT_REQUESTS, 0, "requests", "FILE", NULL, "take the load from this recorded sample")        \
    X(OPT_VNODES, 0, "vnodes", NULL, NULL, "with -o json: each partition's nodes")                 \
    X(OPT_SWITCH, 0, "switch", NULL, NULL, "cut over to the copy when done")                       \
    X(OPT_TO_TLS, 0, "to-tls", "DIR", NULL, "certificates for the target")                         \
    X(OPT_TO_USER, 0, "to-user", "NAME", NULL, "log in to the target as NAME")                     \
    X(OPT_TO_PASSWORD_FILE, 0, "to-password-file", "FILE", NULL, "read that password from FILE")   \
    X(OPT_BACK, 0, "back", NULL, NULL, "cut back over to the old bucket")                          \
    X(OPT_MISSING, 0, "missing", NULL, NULL, "write only the records that are absent")             \
    X(OPT_REPLACE, 0, "replace", NULL, NULL, "overwrite, and delete all other records")            \
    X(OPT_PER_KEY, 0, "per-key", NULL, NULL, "newest values; may split transactions")              \
    X(OPT_OVERWRITE, 0, "overwrite", NULL, NULL, "overwrite existing data")                        \
    X(OPT_AS, 0, "as", "NAME", NULL, "restore under this name [the original]")                     \
    X(OPT_RUN, 0, "run", "N", NULL, "restore as of this run [the newest]")                         \
    X(OPT_RESET_FENCING, 0, "reset-fencing-tokens", NULL, NULL,                                    \
      "let fencing tokens drop after clock skew")                                                  \
    X(OPT_LISTEN, 0, "listen", "HOST:PORT", NULL, "address to serve on [127.0.0.1:7480]")          \
    X(OPT_HTTPS, 0, "https", "DIR", NULL, "serve HTTPS with tls.crt and tls.key")                  \
    X(OPT_TOKEN_FILE, 0, "token-file", "FILE", NULL, "bearer token for the gateway's login")       \
    X(OPT_INSECURE, 0, "insecure", NULL, NULL, "allow remote use without HTTPS or logins")         \
    X(OPT_ALLOW_ORIGIN, 0, "allow-origin", "URL,...", NULL, "web origins that may call the API")   \
    X(OPT_ALLOW_HOST, 0, "allow-host", "NAME,...", NULL, "host names to serve besides localhost")  \
    X(OPT_TRUSTED_PROXY, 0, "trusted-proxy", "CIDR,...", NULL,                                     \
      "proxies that may set X-Forwarded-For")                                                      \
    X(OPT_IDEMPOTENCY_BUCKET, 0, "idempotency-bucket", "NAME", NULL,                               \
      "strong bucket for Idempotency-Key")                                                         \
    X(OPT_REQUIRE_IDEMPOTENCY_KEY, 0, "require-idempotency-key", NULL, NULL,                       \
      "refuse writes that are unsafe to resend")                                                   \
    X(OPT_SCHEMA, 0, "schema", "FILE", NULL, "apply this schema file first")                       \
    X(OPT_SINGLE_NODE, 0, "single-node", NULL, NULL, "ignore pins, leads and replicas")            \
    X(OPT_READ_TIMEOUT, 0, "read-timeout", "TIME", NULL,                                           \
      "for headers, or a pause in a body [10s]")                                                   \
    X(OPT_YES, 'y', "yes", NULL, NULL, "do not ask for confirmation")                              \
    X(OPT_DRY_RUN, 0, "dry-run", NULL, NULL, "show what would be done, change nothing")            \
    X(OPT_DETACH, 0, "detach", NULL, NULL, "do not wait for the job to finish")                    \
    X(OPT_ROLE, 0, "role", "ROLE,...", NULL, "the roles of the new user")                          \
    X(OPT_ASK_PASSWORD, 0, "ask-password", NULL, NULL, "prompt for a new password")                \
    X(OPT_NEW_PASSWORD_FILE, 0, "new-password-file", "FILE", NULL,                                 \
      "read the new password from FILE")                                                           \
    X(OPT_NONE, 0, "none", NULL, NULL, "remove the password")                                      \
    X(OPT_ALL_BUCKETS, 0, "all-buckets", NULL, NULL, "apply the grant to every bucket")

/* The options of a bucket's policy (POLICY_TABLE), in the order of the help. */
#define OPTS_OF_POLICY                                                                             \
    OPT_PARTS, OPT_REPLICAS, OPT_ON, OPT_LEAD, OPT_STEWARD, OPT_SPLIT_SIZE, OPT_SPLIT_RATE,        \
        OPT_AHEAD, OPT_KEEP, OPT_COLD, OPT_COLD_AFTER

#endif
