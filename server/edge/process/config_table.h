/* config_table: every option of quoitd, one row each, in the order of --help.
 *
 *     OPTION(name, kind, field, argument in --help, help, further members of struct config_option)
 *
 * The row makes the field of struct config, the flag, the key of the file, the check of the value,
 * the default, and the lines in --help and quoitd(8). The kind gives the field's type (config.h)
 * and what reads its text (config_option.c). A default is text, as an operator would write it;
 * without one the field is zero or empty, and the help says what that means.
 *
 * server/quoit.yaml explains each key in words of its own. A test fails if it lacks a key or shows
 * another default.
 */
#ifndef QUOIT_EDGE_CONFIG_TABLE_H
#define QUOIT_EDGE_CONFIG_TABLE_H

/* Largest limit of connections: about the descriptors that Linux gives one process. */
#define CONFIG_CONNECTIONS_MAX 1000000u
#define CONFIG_WEIGHT_MAX 65535u

/* LMDB maps 64 TiB at most on x86-64, in whole pages. */
#define CONFIG_MAP_BYTES_MAX (64ull << 40)
#define CONFIG_MAP_PAGE_BYTES 4096u

/* With less a node refuses more than it serves. */
#define CONFIG_MEMORY_BYTES_MIN (128ull << 20)
#define CONFIG_MEMORY_BYTES_MAX (64ull << 40)

/* Range of the scrub rate: from one GiB in three days to more than any disk reads. A value outside
 * it is a mistake. */
#define CONFIG_SCRUB_RATE_MIN 4096u
#define CONFIG_SCRUB_RATE_MAX (1ull << 40)

#define CONFIG_TABLE(HEADING, OPTION)                                                              \
    HEADING("This node")                                                                           \
    OPTION("data", path, data, "DIR", "Data directory; created if it does not exist")              \
    OPTION("name", name, name, "NAME", "Node name, unique in the cluster [n-<id>]")                \
    OPTION("config", path, file, "FILE",                                                           \
           "YAML configuration file; its keys are these options without the dashes",               \
           .only = CONFIG_AS_FLAG)                                                                 \
                                                                                                   \
    HEADING("Addresses")                                                                           \
    OPTION("listen", address, listen, "HOST:PORT", "Address for client connections",               \
           .preset = "127.0.0.1:7400")                                                             \
    OPTION("peer-listen", address, peer_listen, "HOST:PORT",                                       \
           "Address for connections from other nodes", .preset = "127.0.0.1:7401")                 \
    OPTION("http-listen", address, http_listen, "HOST:PORT",                                       \
           "Address for the web console, /metrics, /healthz and /readyz, or off",                  \
           .preset = "127.0.0.1:7402", .may_be_off = true)                                         \
    OPTION("allowed-hosts", hosts, allowed_hosts, "HOST,...",                                      \
           "Host names that a browser may use in the URL of the web console without TLS, "         \
           "besides localhost and loopback addresses. If you set none, browsers on other "         \
           "machines may use any name, and those that connect over loopback only localhost or "    \
           "a loopback address")                                                                   \
    OPTION("redis-listen", address, redis_listen, "HOST:PORT",                                     \
           "Address for Redis clients, such as 127.0.0.1:6379", .preset = "off",                   \
           .may_be_off = true)                                                                     \
    OPTION("redis-bucket", bucket, redis_bucket, "NAME",                                           \
           "Bucket that stores the keys of Redis clients; created on first use",                   \
           .preset = BUCKET_REDIS_NAME)                                                            \
    OPTION("redis-scripts", flag, redis_scripts, "on|off",                                         \
           "Whether Redis clients may run Lua scripts", .preset = "on")                            \
    OPTION("redis-split-batches", flag, redis_split_batches, "on|off",                             \
           "Accept an MSET, or a MULTI without WATCH, of more than 1,000 keys by splitting it "    \
           "into parts of 100 keys. Only each part is atomic",                                     \
           .preset = "off")                                                                        \
    OPTION("advertise", address, advertise, "HOST:PORT",                                           \
           "Address advertised to clients, if it differs from --listen")                           \
    OPTION("peer-advertise", address, peer_advertise, "HOST:PORT",                                 \
           "Address advertised to other nodes, if it differs from --peer-listen")                  \
                                                                                                   \
    HEADING("Security (non-loopback addresses need --tls or --insecure)")                          \
    OPTION("tls", path, tls, "DIR",                                                                \
           "Enable TLS and authenticate users and nodes. DIR holds ca.crt, tls.crt and tls.key, "  \
           "as created by quoit cert; changed files are reloaded within a second")                 \
    OPTION("plain-until", date, plain_until_ms, "DATE",                                            \
           "With --tls: also accept unauthenticated plain text until DATE, to migrate a running "  \
           "cluster to TLS. At most 30 days ahead; example: 2027-01-31T18:00:00Z")                 \
    OPTION("insecure", flag, insecure, NULL,                                                       \
           "Allow non-loopback addresses without encryption or authentication")                    \
    OPTION("audit-log", path, audit_log, "FILE",                                                   \
           "Append logins, denied requests and administrative changes to FILE; - is standard "     \
           "output [the node's log]")                                                              \
    OPTION("trusted-proxy", networks, trusted_proxies, "CIDR,...",                                 \
           "Addresses or networks of HTTP gateways that are trusted to report their callers' "     \
           "addresses. The limit on wrong passwords and the audit log then use those addresses")   \
    OPTION("max-user-connections", number, user_connections_max, "N",                              \
           "Connection limit per user on this node, for users without their own limit [7/8 of "    \
           "max-connections]",                                                                     \
           .min = 1, .max = CONFIG_CONNECTIONS_MAX)                                                \
                                                                                                   \
    HEADING("Cluster (set these before the first start)")                                          \
    OPTION("cluster", addresses, cluster, "PEER,PEER,...",                                         \
           "Bootstrap a new cluster from these peer addresses; give each of these nodes the same " \
           "list")                                                                                 \
    OPTION("join", addresses, join, "PEER,...",                                                    \
           "Join an existing cluster through these peers. The node holds no data until you run "   \
           "quoit admin add. On later starts, the node also tries these addresses to find its "    \
           "cluster")                                                                              \
    OPTION("join-token", token_path, join_token, "FILE",                                           \
           "Join with a join token from quoit cert token (- is standard input). It provides the "  \
           "name, the certificates (saved in DATA/tls), the peers and the listen host")            \
    OPTION("replicas", number, replicas, "N",                                                      \
           "Replication factor: the number of nodes that store each key", .preset = "3", .min = 1, \
           .max = LIMIT_REPLICAS_MAX)                                                              \
    OPTION("zone", name, zone, "ZONE",                                                             \
           "Failure domain, such as a rack or site; the replicas of a key are placed in "          \
           "different zones. A name like eu/a means zone a of region eu; replicas are then "       \
           "spread over the regions first")                                                        \
    OPTION("weight", number, weight, "N",                                                          \
           "This node's share of the data, relative to other nodes", .preset = "1", .min = 1,      \
           .max = CONFIG_WEIGHT_MAX)                                                               \
                                                                                                   \
    HEADING("Running")                                                                             \
    OPTION("workers", number, workers, "N",                                                        \
           "Worker threads that serve requests [available CPUs minus one, and at most one per "    \
           "256 MiB of memory]",                                                                   \
           .min = 1, .max = LIMIT_WORKERS_MAX)                                                     \
    OPTION("memory", size, memory_bytes, "SIZE",                                                   \
           "Memory budget, used to size the memtable and the request and reply buffers [the "      \
           "memory of the machine or container]",                                                  \
           .min = CONFIG_MEMORY_BYTES_MIN, .max = CONFIG_MEMORY_BYTES_MAX, .example = "2GiB")      \
    OPTION("log-dir", path, log_dir, "DIR",                                                        \
           "Directory of the write-ahead log, to put it on a separate device; created if it does " \
           "not exist [in the data directory]")                                                    \
    OPTION("map-size", size, map_bytes, "SIZE",                                                    \
           "Maximum size of the node's data. If you do not set it, only the disk limits a node "   \
           "that has converted to sorted runs",                                                    \
           .preset = "64GiB", .min = STORE_LMDB_MAP_MIN, .max = CONFIG_MAP_BYTES_MAX,              \
           .step = CONFIG_MAP_PAGE_BYTES, .example = "64GiB")                                      \
    OPTION("sorted-runs", runs_mode, runs, "WHEN",                                                 \
           "Keep records in compressed sorted runs: always, never or auto. auto converts when "    \
           "the data exceeds 3/4 of the memory budget, or 32GiB if --map-size is not set",         \
           .preset = "auto")                                                                       \
    /* Longer than any write is under way: see purge.h. */                                         \
    OPTION("purge-age", duration, purge_age_ms, "TIME",                                            \
           "Minimum time for which tombstones and expired records stay on disk; they are then "    \
           "purged once all replicas agree. A full node shortens this time to seconds. Use the "   \
           "same value on all nodes",                                                              \
           .preset = "10m")                                                                        \
    OPTION("outcome-age", duration, outcome_ms, "TIME",                                            \
           "How long the cluster remembers whether a transaction committed, and how often it "     \
           "looks for unfinished transactions. Use the same value on all nodes",                   \
           .preset = "10m")                                                                        \
    OPTION("clock-trust", duration, clock_trust_ms, "TIME",                                        \
           "How long this node's clock must run without a jump, and agree with the other nodes, "  \
           "before expired records may be purged from disk",                                       \
           .preset = "1h")                                                                         \
    OPTION("steward-every", duration, steward_every_ms, "TIME",                                    \
           "How often the steward checks whether to split, merge, move, create or drop "           \
           "partitions. Use the same value on all nodes",                                          \
           .preset = "10s")                                                                        \
    OPTION("scrub-rate", size, scrub_rate, "SIZE",                                                 \
           "Bytes per second at which the background scrub verifies checksums: 4KiB or more, "     \
           "or 0 for off. A busy node may scrub more slowly [enough to read all records once a "   \
           "day]",                                                                                 \
           .min = CONFIG_SCRUB_RATE_MIN, .max = CONFIG_SCRUB_RATE_MAX, .example = "10MiB",         \
           .may_be_off = true)                                                                     \
    OPTION("slow-request", duration, slow_ms, "TIME",                                              \
           "A request that takes longer than this is logged, and listed by quoit admin slow: "     \
           "10ms or more, or off",                                                                 \
           .preset = "100ms", .may_be_off = true)                                                  \
    OPTION("log-level", log_level, log_level, "SEVERITY", "error, warn, info or debug",            \
           .preset = "info")                                                                       \
    OPTION("log-format", log_format, log_format, "FORMAT", "logfmt, or json: one object per line", \
           .preset = "logfmt")                                                                     \
    /* In the file it would accept the next failure too. */                                        \
    OPTION("accept-suspect", flag, accept_suspect, NULL,                                           \
           "Start even though a disk sync has failed or records were lost, and log what may be "   \
           "missing. Applies to this start only, and is not allowed in the configuration file",    \
           .only = CONFIG_AS_FLAG)                                                                 \
    OPTION("throwaway", flag, throwaway, NULL,                                                     \
           "For tests, as in quoit dev: limit the write-ahead log to 24 MiB, and reserve no "      \
           "space for recovering from a full disk",                                                \
           .only = CONFIG_AS_FLAG)                                                                 \
    OPTION("check-config", flag, check_config, NULL,                                               \
           "Validate the options and the configuration file, then exit", .only = CONFIG_AS_FLAG)   \
    OPTION("version", flag, version, NULL, "Print the version and exit", .only = CONFIG_AS_FLAG)   \
                                                                                                   \
    /* An idle client costs only half a kilobyte, so it may stay long. */                          \
    OPTION("idle-timeout", duration, idle_ms, .preset = "10m", .only = CONFIG_IN_FILE)             \
    /* Time to receive a frame once it has begun, plus a second per MiB. */                        \
    OPTION("frame-timeout", duration, frame_ms, .preset = "10s", .only = CONFIG_IN_FILE)           \
    /* Time that a connection may go without reading any of its pending output. */                 \
    OPTION("stall-timeout", duration, stall_ms, .preset = "10s", .only = CONFIG_IN_FILE)           \
    /* Time that requests in flight get to finish when the node stops. */                          \
    OPTION("stop-timeout", duration, stop_ms, .preset = "5s", .only = CONFIG_IN_FILE)              \
    /* Connections of clients: memory for 16384 idle ones is some 10 MiB. */                       \
    OPTION("max-connections", number, connections_max, .preset = "16384", .only = CONFIG_IN_FILE,  \
           .min = 1, .max = CONFIG_CONNECTIONS_MAX)                                                \
    /* Time for which a node without a majority of the voters lets administrators in. Longer */    \
    /* than a restart or a short cut; short enough that a dismissed administrator gains little. */ \
    OPTION("cut-off-time", duration, cut_off_ms, .preset = "1m", .only = CONFIG_IN_FILE)

#endif
