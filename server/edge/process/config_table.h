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
    OPTION("data", path, data, "DIR", "Directory for the node's data; made if it does not exist")  \
    OPTION("name", name, name, "NAME", "Name shown to people, unique in the cluster [n-<id>]")     \
    OPTION("config", path, file, "FILE",                                                           \
           "YAML file with any of these options, without the dashes", .only = CONFIG_AS_FLAG)      \
                                                                                                   \
    HEADING("Addresses")                                                                           \
    OPTION("listen", address, listen, "HOST:PORT", "Where clients connect",                        \
           .preset = "127.0.0.1:7400")                                                             \
    OPTION("peer-listen", address, peer_listen, "HOST:PORT", "Where other nodes connect",          \
           .preset = "127.0.0.1:7401")                                                             \
    OPTION("http-listen", address, http_listen, "HOST:PORT",                                       \
           "Where the page for browsers, /metrics, /healthz and /readyz are served, or off",       \
           .preset = "127.0.0.1:7402", .may_be_off = true)                                         \
    OPTION("allowed-hosts", hosts, allowed_hosts, "HOST,...",                                      \
           "Without TLS, serve the web console only under these hosts, localhost and loopback "    \
           "addresses [any host, except over loopback]")                                           \
    OPTION("redis-listen", address, redis_listen, "HOST:PORT",                                     \
           "Where Redis clients connect, as in 127.0.0.1:6379", .preset = "off",                   \
           .may_be_off = true)                                                                     \
    OPTION("redis-bucket", bucket, redis_bucket, "NAME",                                           \
           "Bucket for the keys of Redis clients; made at its first use",                          \
           .preset = BUCKET_REDIS_NAME)                                                            \
    OPTION("advertise", address, advertise, "HOST:PORT",                                           \
           "Address given to clients, if it differs from --listen")                                \
    OPTION("peer-advertise", address, peer_advertise, "HOST:PORT",                                 \
           "Address given to other nodes, if it differs from --peer-listen")                       \
                                                                                                   \
    HEADING("Security (addresses that are not loopback need --tls or --insecure)")                 \
    OPTION("tls", path, tls, "DIR",                                                                \
           "Encrypt, and let only known users and nodes in. DIR holds ca.crt, tls.crt and "        \
           "tls.key, as quoit cert makes them; changes are read within a second")                  \
    OPTION("plain-until", date, plain_until_ms, "DATE",                                            \
           "With --tls: also let anybody in by plain text until then, to switch a running "        \
           "cluster over. As in 2027-01-31T18:00:00Z; at most 30 days ahead")                      \
    OPTION("insecure", flag, insecure, NULL,                                                       \
           "Allow non-loopback addresses, although connections are not encrypted or "              \
           "authenticated")                                                                        \
    OPTION("audit-log", path, audit_log, "FILE",                                                   \
           "File to which logins, refusals and changes are appended; - is standard output "        \
           "[in the node's log]")                                                                  \
    OPTION("max-user-connections", number, user_connections_max, "N",                              \
           "Connections to this node of a user that has no limit of its own "                      \
           "[seven eighths of all]",                                                               \
           .min = 1, .max = CONFIG_CONNECTIONS_MAX)                                                \
                                                                                                   \
    HEADING("Cluster (used only while the data directory is empty)")                               \
    OPTION("cluster", addresses, cluster, "PEER,PEER,...",                                         \
           "Form a new cluster of these peer addresses; give every one of these nodes the same "   \
           "list")                                                                                 \
    OPTION("join", addresses, join, "PEER,...",                                                    \
           "Join the cluster of these peers and wait to be added")                                 \
    OPTION("join-token", token_path, join_token, "FILE",                                           \
           "Join with a token of quoit cert token (-: standard input). It brings the node's "      \
           "name, its certificates (into DATA/tls), the peers, and the host to listen on")         \
    OPTION("replicas", number, replicas, "N", "Nodes that hold each key", .preset = "3", .min = 1, \
           .max = LIMIT_REPLICAS_MAX)                                                              \
    OPTION("zone", name, zone, "ZONE", "Rack or site: replicas of a key go to different zones")    \
    OPTION("weight", number, weight, "N", "Share of the data relative to other nodes",             \
           .preset = "1", .min = 1, .max = CONFIG_WEIGHT_MAX)                                      \
                                                                                                   \
    HEADING("Running")                                                                             \
    OPTION("workers", number, workers, "N",                                                        \
           "Threads that serve requests [one less than the processors that this process may use]", \
           .min = 1, .max = LIMIT_WORKERS_MAX)                                                     \
    OPTION("memory", size, memory_bytes, "SIZE",                                                   \
           "Memory budget, from which the buffers for recent writes, requests and replies are "    \
           "sized [what the machine or container allows]",                                         \
           .min = CONFIG_MEMORY_BYTES_MIN, .max = CONFIG_MEMORY_BYTES_MAX, .example = "2GiB")      \
    OPTION("log-dir", path, log_dir, "DIR",                                                        \
           "Directory of the write-ahead log, to put it on its own device; made if it does not "   \
           "exist [in the data directory]")                                                        \
    OPTION("map-size", size, map_bytes, "SIZE", "Size limit of the data file", .preset = "64GiB",  \
           .min = STORE_LMDB_MAP_MIN, .max = CONFIG_MAP_BYTES_MAX, .step = CONFIG_MAP_PAGE_BYTES,  \
           .example = "64GiB")                                                                     \
    /* Longer than any write is under way: see purge.h. */                                         \
    OPTION("purge-age", duration, purge_age_ms, "TIME",                                            \
           "Minimum time to keep a deleted or expired record on disk (seconds on a full node); "   \
           "it is removed once all replicas agree. Use the same value on all nodes",               \
           .preset = "10m")                                                                        \
    OPTION("outcome-age", duration, outcome_ms, "TIME",                                            \
           "Time for which the outcome of a transaction can be asked for, and between two "        \
           "searches for unfinished transactions. Use the same value on all nodes",                \
           .preset = "10m")                                                                        \
    OPTION("clock-trust", duration, clock_trust_ms, "TIME",                                        \
           "Time for which this node's clock must run without a jump, and agree with the other "   \
           "nodes, before it lets expired records be removed from disk",                           \
           .preset = "1h")                                                                         \
    OPTION("steward-every", duration, steward_every_ms, "TIME",                                    \
           "Time between two looks at the partitions of buckets, after which the cluster may "     \
           "split, merge, move, open or drop some. Use the same value on all nodes",               \
           .preset = "10s")                                                                        \
    OPTION("scrub-rate", size, scrub_rate, "SIZE",                                                 \
           "Bytes per second at which stored records are reread and checked: 4KiB or more, or 0 "  \
           "for off [all records once a day, at most 1MiB]",                                       \
           .min = CONFIG_SCRUB_RATE_MIN, .max = CONFIG_SCRUB_RATE_MAX, .example = "10MiB",         \
           .may_be_off = true)                                                                     \
    OPTION("slow-request", duration, slow_ms, "TIME",                                              \
           "Time from which a request is logged and listed as slow: 10ms or more, or off",         \
           .preset = "100ms", .may_be_off = true)                                                  \
    OPTION("log-level", log_level, log_level, "SEVERITY", "error, warn, info or debug",            \
           .preset = "info")                                                                       \
    OPTION("log-format", log_format, log_format, "FORMAT", "logfmt, or json: one object per line", \
           .preset = "logfmt")                                                                     \
    /* In the file it would accept the next failure too. */                                        \
    OPTION("accept-suspect", flag, accept_suspect, NULL,                                           \
           "Start once on data that saw a failed sync, and log what may be lost; "                 \
           "command line only",                                                                    \
           .only = CONFIG_AS_FLAG)                                                                 \
    OPTION("check-config", flag, check_config, NULL, "Check options and file, then exit",          \
           .only = CONFIG_AS_FLAG)                                                                 \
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
