/* wire_parts: the parts of the message structs that are not themselves messages in a schema. The
 * structs generated from ring.proto and quoit.proto embed them. */
#ifndef QUOIT_PROTO_WIRE_PARTS_H
#define QUOIT_PROTO_WIRE_PARTS_H

#include "proto/bucket_definition.h"
#include "proto/enums.wire.h"
#include "proto/scan_bounds.h"
#include "proto/token.h"

#define WIRE_ID_BYTES 16

struct wire_id {
    uint8_t b[WIRE_ID_BYTES];
};

static inline bool wire_id_equal(const struct wire_id *a, const struct wire_id *b)
{
    return memcmp(a->b, b->b, WIRE_ID_BYTES) == 0;
}

static inline bool wire_id_is_zero(const struct wire_id *a)
{
    static const struct wire_id zero;
    return wire_id_equal(a, &zero);
}

/* The first 8 bytes of the id, as a big-endian number. */
static inline uint64_t wire_id_half(const struct wire_id *id)
{
    uint64_t half = 0;

    for (size_t i = 0; i < sizeof(half); i++)
        half = half << 8 | id->b[i];
    return half;
}

/* ---- rings and plans ----------------------------------------------------------------------- */

enum wire_slot_state {
    SLOT_NONE = 0,
    SLOT_READY = 1,
    SLOT_JOINING = 2,  /* being filled as an additional replica */
    SLOT_REPLACING = 3 /* being filled to replace a lost one, which still counts */
};

/* A slot that is to change hands. */
struct wire_step {
    enum wire_step_kind kind;
    uint32_t partition, slot;
    uint32_t member;      /* the new holder */
    uint64_t incarnation; /* 0: not begun */
};

/* A step of a plan; from and to are indices of shares. */
struct wire_plan_step {
    enum wire_step_kind kind;
    uint32_t partition, slot, from, to; /* GROW: from = to */
};

/* Limits that an operator may change while the job runs. Each is per node; 0: the default. */
struct wire_job_bounds {
    uint32_t limit; /* most MB/s that a node receives; overrides `least` */
    uint32_t least; /* MB/s that a node receives even if clients suffer */
    uint32_t slots; /* slots that a node fills at a time */
};

/* ---- requests ------------------------------------------------------------------------------ */

/* When a put's value expires. At most one field is set; none: as its bucket says. */
struct wire_life {
    uint64_t ttl_ms;     /* from now; at most LIMIT_TTL_MS */
    uint64_t expires_ms; /* since 1970; at most LIMIT_EXPIRES_MS */
    bool forever;
};

static inline bool wire_life_is_set(const struct wire_life *life)
{
    return life->ttl_ms || life->expires_ms || life->forever;
}

/* What a client asks of a key in a strong bucket. Between nodes every request for such a key is an
 * update, a get too: that is how it is handed to the partition's leader. */
struct wire_update {
    uint8_t kind;      /* enum wire_update_kind */
    uint8_t condition; /* enum wire_condition */
    bool gives_old;    /* PUT, DELETE: answer with the value that was replaced */
    bool keeps_life;   /* a key that exists keeps its moment; `life` is for a new one */
    bool waits;        /* LOOK, TAKE: for the end of another transaction that holds the key */
    bool is_vouched;   /* a step: its mark stands in a record already, however far ahead it is */
    uint8_t type;      /* PUT: enum value_type of its value */
    bool any_type;     /* the result may show a hash or set */
    int64_t amount;    /* ADD. PATCH, set by nodes: a full quota, which forbids growth */
    int64_t at_least;
    struct version if_version;
    struct slice if_value; /* IF_MATCHES: a program */
    struct wire_life life; /* PUT, ADD, EXPIRE, PATCH */
};

/* False for a get, a check, and the requests of upkeep and of transactions. */
static inline bool update_kind_writes(unsigned kind)
{
    return kind < UPDATE_GET || kind == UPDATE_COMMANDS || kind == UPDATE_PATCH;
}

/* True if the update parses the key's value as JSON. That needs LEVEL_PATCHES. */
static inline bool update_reads_fields(const struct wire_update *update)
{
    return update->kind == UPDATE_PATCH || update->condition == IF_MATCHES;
}

/* Longest decimal text of 64 bits with a sign. */
#define UPDATE_NUMBER_BYTES 20u

struct wire_selection;

struct wire_scan_request {
    uint32_t partition, n_partitions; /* on the shared ring, unless range.key is set */
    struct slice cursor;
    uint32_t page_bytes;
    uint32_t limit; /* of records in the page; 0: LIMIT_SCAN_PAGE_RECORDS */
    enum wire_gives gives;
    bool is_range; /* a RangeRequest; otherwise limit, gives and the fields below are zero */
    bool every_replica;
    bool is_screened : 1; /* not sent: the partition may hold records hidden from the user */
    bool reads_part : 1;  /* not sent: the user may read only a part, so no index serves it */
    bool is_lookup : 1;   /* set by unpacking: question->entries is not 0 */
    bool from_token : 1;  /* not sent: the cursor is the 8 bytes of a token, at which it begins */
    struct range range;
    struct slice after_key, after_sort;   /* instead of a cursor, if after_key is not empty */
    const struct wire_selection *select;  /* of a SelectRequest; else NULL */
    const struct wire_since *since;       /* of a CatchUpRequest; else NULL */
    const struct wire_question *question; /* of a MatchRequest; else NULL */
    struct slice only; /* not sent: the allowed key prefixes (scan_bounds.h); empty: all */
};

static inline bool wire_scan_is_plain_range(const struct wire_scan_request *scan)
{
    return scan->is_range && !scan->select && !scan->since && !scan->question;
}

/* ---- loads --------------------------------------------------------------------------------- */

enum wire_load_flag {
    LOAD_NO_SPACE = 1,          /* refuses writes */
    LOAD_CLOCK = 2,             /* its clock is off: it stamps nothing */
    LOAD_BEHIND = 4,            /* it was away, or full, and may lack what was written meanwhile */
    LOAD_HANGS = 8,             /* a worker or the disk does not answer */
    LOAD_MAP = 16,              /* with NO_SPACE, LOW_SPACE: the limit is the map, not the disk */
    LOAD_UNREACHED = 32,        /* in a status only: up, but the answering node has no link to it */
    LOAD_LOW_SPACE = 64,        /* little room is left for writes, or none */
    LOAD_UPROOTED = 128,        /* its data directory was moved or replaced: it refuses writes */
    LOAD_WAS_SUSPECT = 256,     /* its store was accepted as suspect: it is out of strong buckets */
    LOAD_EXPIRES = 512,         /* its certificate expires within LOAD_EXPIRES_MS, or has expired */
    LOAD_AUTHORITY = 1024,      /* with EXPIRES: because its authority does */
    LOAD_TLS_FILES = 2048,      /* it cannot use its files for TLS, and keeps the earlier ones */
    LOAD_INDEX_PAUSED = 4096,   /* it builds no index until it has more space */
    LOAD_EXPIRED = 8192,        /* with NO_SPACE: expired records wait for --clock-trust */
    LOAD_GAP = 16384,           /* records are lost in a key range, and not yet repaired */
    LOAD_SLOWED = 32768,        /* it slows writes, because compaction is behind */
    LOAD_NO_COMPACTION = 65536, /* a compaction lacks disk space */
    LOAD_COMPRESSES = 131072,   /* it has sorted runs, or will before its disk is half full */
    LOAD_SALVAGED = 262144,     /* it has a LOAD_SALVAGE_FILE */

    LOAD_FEW_MAPPINGS = 524288,     /* it uses most of the memory mappings that it may have */
    LOAD_FEW_DESCRIPTORS = 1048576, /* the same of its file descriptors */
    LOAD_NO_MEMORY = 2097152,       /* with NO_SPACE: it lacks one of those or memory, not disk */
};

/* In the data directory: the records of replaced replicas that no current one would take. */
#define LOAD_SALVAGE_FILE "salvaged.jsonl"

/* Notice that is given of a certificate's end: time enough for a holiday. */
#define LOAD_EXPIRES_MS (30ull * 24 * 3600 * 1000)

#define LOAD_DAMAGED_MAX 4u
/* Of a user's name in a load: it must fit LIMIT_LOAD_EXTRA_BYTES beside other new fields. */
#define LOAD_USER_BYTES 32u

enum wire_member_state {
    MEMBER_UNKNOWN = 0, /* never heard of; never in a rumour */
    MEMBER_ALIVE = 1,
    MEMBER_SUSPECT = 2,
    MEMBER_DOWN = 3,
    MEMBER_STOPPED = 4 /* it announced its shutdown */
};

#endif
