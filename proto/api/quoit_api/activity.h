/* Part of quoit.h: what is hot, which requests were slow, who is connected. */
#ifndef QUOIT_H
#error "include <quoit.h> instead"
#endif

/* ---- activity of the cluster ---------------------------------------------------------------- */

/* The lists of struct quoit_activity, as bits. */
enum quoit_activity_part {
    QUOIT_ACTIVITY_KEYS = 1,
    QUOIT_ACTIVITY_PARTITIONS = 2,
    QUOIT_ACTIVITY_BUCKETS = 4,
    QUOIT_ACTIVITY_USERS = 8,
    QUOIT_ACTIVITY_FINDINGS = 16,
    QUOIT_ACTIVITY_SLOW = 32,
    QUOIT_ACTIVITY_CLIENTS = 64,
    QUOIT_ACTIVITY_HISTORY = 128,
    QUOIT_ACTIVITY_TRENDS = 256 /* with FINDINGS: also the kinds GROWING, FAR and FULL_SCANS */
};

enum quoit_ranking {
    QUOIT_RANK_REQUESTS = 0,
    QUOIT_RANK_READS = 1,
    QUOIT_RANK_WRITES = 2,
    QUOIT_RANK_BYTES = 3
};

struct quoit_activity_query {
    size_t size;                /* sizeof(struct quoit_activity_query), set by the program */
    uint32_t parts;             /* a sum of enum quoit_activity_part */
    enum quoit_ranking ranking; /* of keys, partitions, buckets and users */
    uint32_t limit;             /* most entries of each list; 0: 20 */
    uint32_t bucket; /* only its keys, partitions, findings, slow requests and heat; 0: all */
    bool is_hour;    /* the history of the last hour, not of the last five minutes */
    /* A random number that names a recording; 0: none. The first query with it lets the nodes begin
     * to sample requests, of `bucket` or of all. Each later one takes the sample of the time since
     * the one before. It ends with `ends_recording`, or ten seconds after its last query. */
    uint64_t recording;
    bool ends_recording;
};

/* Requests of clients for records, in the last two seconds. A page of a scan is one read. */
struct quoit_traffic {
    double reads_per_s, writes_per_s;
    double read_bytes_per_s, write_bytes_per_s; /* of values */
    double share;                               /* of the cluster's requests: 0 to 1 */
    uint64_t latency_us;                        /* the mean; 0: not measured */
};

enum quoit_finding_kind {
    QUOIT_FINDING_OTHER = 0,     /* a kind of a newer version */
    QUOIT_FINDING_ONE_KEY = 1,   /* no split or move parts its requests */
    QUOIT_FINDING_MANY_KEYS = 2, /* a busy partition that can be split */
    QUOIT_FINDING_MOVABLE = 3,   /* a partition of a busy node that another node could take */
    QUOIT_FINDING_ONE_USER = 4,  /* one of several users sends most requests */
    QUOIT_FINDING_ONE_NODE = 5,  /* clients send most requests to one node */
    QUOIT_FINDING_GROWING = 6,   /* a partition's share has doubled within an hour */
    QUOIT_FINDING_FAR = 7,       /* a partition is far from the region of its clients */
    QUOIT_FINDING_FULL_SCANS = 8 /* most scans and queries of a bucket read all partitions */
};

/* A cause of skew. In this and the next structs, `is_hidden` says that keys and bounds are left
 * out because the user may not read them, and `bucket_name` is "" if there is no such bucket. */
struct quoit_finding {
    enum quoit_finding_kind kind;
    uint32_t bucket;
    const char *bucket_name;
    uint32_t partition;      /* ONE_KEY, MANY_KEYS, MOVABLE, GROWING, FAR */
    struct quoit_bytes name; /* ONE_KEY: the key. ONE_USER: the user */
    bool is_hidden;
    double share;              /* of all requests: 0 to 1 */
    const char *text, *advice; /* they name no key, bound or user */
};

struct quoit_node_activity {
    const char *name;
    bool is_heard;                /* false: it has not answered, and all figures lack its share */
    struct quoit_traffic traffic; /* that clients have sent to it */
    double errors_per_s;          /* requests that failed through no fault of the client */
    uint64_t p50_us, p99_us;
    uint32_t n_clients;
    uint32_t slow_ms; /* from this time on a request counts as slow there; 0: none does */
};

/* A key with all its sort keys. Its rates are estimates. */
struct quoit_hot_key {
    uint32_t bucket;
    const char *bucket_name;
    struct quoit_bytes key;
    bool is_hidden;
    uint32_t partition;
    struct quoit_traffic traffic;
    const struct quoit_finding *finding; /* that is about it, or NULL */
};

struct quoit_hot_partition {
    uint32_t partition;
    uint32_t bucket; /* 0: of the shared ring */
    const char *bucket_name;
    struct quoit_bytes low, high; /* as in struct quoit_interval */
    bool is_hidden;
    struct quoit_traffic traffic;
    bool is_counted;             /* the next two are set */
    uint64_t n_records, n_bytes; /* of one replica */
    struct quoit_names nodes;    /* that hold it, the primary first */
    const struct quoit_finding *finding;
};

struct quoit_hot_bucket {
    uint32_t bucket;
    const char *name;
    struct quoit_traffic traffic;
    bool is_counted;             /* the next three are set */
    uint64_t n_records, n_bytes; /* of all replicas together */
    uint64_t disk_bytes;         /* its share of the data files, estimated */
    bool may_have_expired; /* the counts may include expired records that are not purged yet */
};

struct quoit_hot_user {
    const char *name; /* "": not logged in */
    struct quoit_traffic traffic;
    const struct quoit_finding *finding;
};

/* A request that took a node longer than its --slow-request. */
struct quoit_slow {
    uint64_t at_ms;   /* of its answer, since 1970 */
    const char *node; /* to which the client sent it */
    const char *op;   /* "get", as in metrics */
    uint32_t bucket;
    const char *bucket_name;
    struct quoit_bytes key, sort_key; /* empty in a scan across keys */
    bool is_hidden;
    uint32_t partition;        /* UINT32_MAX: it had none */
    const char *user, *client; /* "": nobody was logged in; the client's address */
    const uint8_t *trace_id;   /* 16 bytes, or NULL */
    int code;                  /* of its answer: 0 or -QUOIT_ERR_x */
    uint64_t n_bytes;          /* of its values */
    uint64_t took_us;          /* the next four are parts of it, and do not overlap */
    uint64_t queue_us;         /* before the node began with it */
    uint64_t disk_us;          /* waiting for that node's own disk */
    uint64_t replica_us;       /* waiting for other replicas */
    uint64_t leader_us;        /* waiting for the leader of a strong key */
    const char *waited_for;    /* the node that answered last, or not at all; or "" */
};

struct quoit_connection {
    const char *node;
    uint32_t worker;
    const char *address, *user;  /* of the client; "": nobody is logged in */
    struct quoit_bytes software; /* as the client has named it: any bytes */
    bool is_tls;
    uint64_t age_ms, idle_ms;
    uint64_t n_requests;   /* since it began */
    uint32_t n_waiting;    /* requests that are not answered yet */
    uint64_t unsent_bytes; /* of answers that the client has not taken */
};

/* One step of the history, for all buckets. */
struct quoit_history_step {
    bool is_known; /* a node that was heard ran then */
    struct quoit_traffic traffic;
    double errors_per_s;
    uint64_t p50_us, p99_us; /* the highest of the nodes' */
};

/* Some neighbouring partitions: one line of a heat map. */
struct quoit_heat_line {
    uint32_t first, n_partitions;
    struct quoit_bytes low; /* of the partition `first`, as in struct quoit_interval */
    bool is_hidden;
    const double *reads_per_s, *writes_per_s; /* [n_steps] of the history */
};

struct quoit_history {
    uint64_t end_ms; /* of the last step, since 1970 */
    uint32_t step_ms;
    const struct quoit_history_step *const *steps; /* oldest first */
    size_t n_steps;
    uint32_t bucket; /* whose partitions the lines are; 0: the shared ring */
    const char *bucket_name;
    const struct quoit_heat_line *const *lines; /* in the order of keys */
    size_t n_lines;
};

enum quoit_sampled_kind {
    QUOIT_SAMPLED_OTHER = 0, /* a kind of a newer version */
    QUOIT_SAMPLED_READ = 1,  /* of one key: a get, a page of its records, a transaction's item */
    QUOIT_SAMPLED_WRITE = 2,
    QUOIT_SAMPLED_SCAN = 3 /* across keys, with all its pages */
};

/* One request of a recording. */
struct quoit_sampled {
    enum quoit_sampled_kind kind;
    uint32_t bucket;
    const char *bucket_name;
    struct quoit_bytes key;        /* of a scan: its prefix */
    struct quoit_bytes start, end; /* of the keys of a scan; empty: no bound */
    bool is_hidden;
    uint32_t n_bytes; /* of its values */
    uint64_t weight;  /* the number of requests that it stands for */
};

/* Its lists are valid until the next quoit_activity. Later versions add fields at the end of their
 * entries, so they hold pointers. A list that was not asked for is empty. */
struct quoit_activity {
    size_t size;     /* sizeof(struct quoit_activity), set by the program */
    uint64_t epoch;  /* of the ring */
    uint64_t now_ms; /* the answering node's clock, since 1970 */
    struct quoit_traffic total;
    const struct quoit_node_activity *const *nodes; /* all members, always */
    size_t n_nodes;
    const struct quoit_hot_key *const *keys; /* highest first, like the next three */
    size_t n_keys;
    const struct quoit_hot_partition *const *partitions;
    size_t n_partitions;
    const struct quoit_hot_bucket *const *buckets;
    size_t n_buckets;
    const struct quoit_hot_user *const *users;
    size_t n_users;
    const struct quoit_finding *const *findings; /* the gravest first */
    size_t n_findings;
    const struct quoit_slow *const *slow; /* newest first */
    size_t n_slow;
    const struct quoit_connection *const *clients; /* most requests first */
    size_t n_clients;
    const struct quoit_history *history;       /* NULL unless asked for */
    const struct quoit_sampled *const *sample; /* of the recording: at most 2048 */
    size_t n_sample;
    bool is_crowded; /* a node has too many other recordings, and the sample lacks its share */
};

/* Asks any endpoint, which asks all members and adds their figures up. It needs the right
 * `monitor`. A NULL query asks for the total and the nodes alone. A node of 0.2.0 or older answers
 * -QUOIT_ERR_UNSUPPORTED. *told is written on success, before the callback runs, so it must stay
 * valid until then. */
QUOIT_API int quoit_activity_async(struct quoit *q, const struct quoit_activity_query *query,
                                   struct quoit_activity *told, const struct quoit_options *options,
                                   quoit_callback callback, void *ctx);
QUOIT_API int quoit_activity(struct quoit *q, const struct quoit_activity_query *query,
                             struct quoit_activity *told, const struct quoit_options *options,
                             struct quoit_result *ret);
