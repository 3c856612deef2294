/* config: what the operator asked for, from the command line and the YAML file. See config.c. */
#ifndef QUOIT_EDGE_CONFIG_H
#define QUOIT_EDGE_CONFIG_H

#include "proto/tls/join_token.h"
#include "proto/tls/tls_files.h"
#include "server/core/membership/form.h"
#include "server/edge/process/log.h"
#include "server/edge/process/sockaddr.h"

#define CONFIG_WHY_BYTES 512
#define CONFIG_ADDRESSES_MAX FORM_NODES_MAX
#define CONFIG_PATH_BYTES 4096

#define CONFIG_WEIGHT_MAX 65535u

/* Days by which --plain-until may lie ahead: enough to switch every client, and too few to forget
 * that the ports are open. */
#define CONFIG_PLAIN_DAYS_MAX 30u

/* The scrub rate follows from the size of the store: see scrub.h. */
#define CONFIG_SCRUB_RATE_AUTO UINT64_MAX

struct config_addresses {
    uint32_t n;
    struct address list[CONFIG_ADDRESSES_MAX];
};

struct config {
    char data[CONFIG_PATH_BYTES];
    char log_dir[CONFIG_PATH_BYTES]; /* "": within data */
    char file[CONFIG_PATH_BYTES];    /* "" = none */
    char name[LIMIT_NAME_BYTES + 1]; /* "" = made from the node's id */
    char zone[LIMIT_NAME_BYTES + 1];
    struct address listen, peer_listen, http_listen; /* http_listen: host "" = off */
    struct address_answers listen_at, peer_listen_at, http_listen_at; /* by config_check */
    struct address advertise, peer_advertise; /* host "": the listen address, with its real port */
    struct config_addresses cluster, join;
    uint32_t replicas, weight;
    uint32_t workers;      /* 0: by the processors that the process may use */
    uint64_t memory_bytes; /* 0: what the process may use */
    uint64_t map_bytes;
    uint64_t scrub_rate; /* bytes per second; 0: none */
    uint32_t purge_age_ms, clock_trust_ms;
    enum log_level log_level;
    enum log_format log_format;
    char tls[CONFIG_PATH_BYTES];       /* the folder of certificates; "": no TLS */
    char audit_log[CONFIG_PATH_BYTES]; /* "": in the node's log */
    uint64_t plain_until_ms;           /* since 1970: with TLS, plain text is taken until then */
    uint32_t user_connections_max;     /* of a user that has no limit of its own; 0: by default */
    bool insecure, accept_suspect, check_config;
    bool has_peer_listen; /* it was given, and is not the default */
    bool has_listen;      /* likewise */

    char join_token[CONFIG_PATH_BYTES]; /* the token's file, "-", or "" */
    struct join_token token;            /* see joining.h */
    bool has_token;
    bool joins_again;                    /* the directory has used another token before */
    bool may_replace_key;                /* `tls` is the folder that the earlier token filled */
    char token_unread[CONFIG_WHY_BYTES]; /* why a later start could not look at the token, or "" */

    /* Only in the file: bounds that tests and unusual sites change. */
    uint32_t idle_ms, frame_ms, stall_ms, stop_ms, cut_off_ms;
    uint32_t connections_max;
};

enum config_outcome {
    CONFIG_GO = 0,   /* start the node */
    CONFIG_DONE = 1, /* --version or --check-config has printed its result; exit 0 */
};

/* Defaults, then the file, then the command line. CONFIG_GO, CONFIG_DONE, or negative with a
 * sentence in why. --help and --usage print and end the process with status 0. */
int config_load(struct config *c, int argc, char **argv, char why[CONFIG_WHY_BYTES]);

/* All listen addresses are loopback. */
bool config_is_local(const struct config *c);

/* ---- parts, for config_*.c and tests ----------------------------------------------------------
 */

/* "64GiB", "500MB", "4096". 0 or -ERR_CONFIG. */
int config_size_parse(const char *text, uint64_t *ret);
/* "250ms", "10s", "5m", "1h". 0 or -ERR_CONFIG. */
int config_duration_parse(const char *text, uint32_t *ret_ms);
/* RFC 3339, "2027-01-31T18:00:00Z", to milliseconds since 1970. 0 or -ERR_CONFIG. */
int config_date_parse(const char *text, uint64_t *ret_ms);
/* Decimal, min .. max. 0 or -ERR_CONFIG. */
int config_number_parse(const char *text, uint32_t min, uint32_t max, uint32_t *ret);
int config_bool_parse(const char *text, bool *ret);

enum config_key {
    KEY_DATA = 256,
    KEY_NAME,
    KEY_LISTEN,
    KEY_PEER_LISTEN,
    KEY_HTTP_LISTEN,
    KEY_ADVERTISE,
    KEY_PEER_ADVERTISE,
    KEY_CLUSTER,
    KEY_JOIN,
    KEY_JOIN_TOKEN,
    KEY_REPLICAS,
    KEY_ZONE,
    KEY_WEIGHT,
    KEY_WORKERS,
    KEY_MEMORY,
    KEY_LOG_DIR,
    KEY_MAP_SIZE,
    KEY_SCRUB_RATE,
    KEY_PURGE_AGE,
    KEY_CLOCK_TRUST,
    KEY_LOG_LEVEL,
    KEY_LOG_FORMAT,
    KEY_INSECURE,
    KEY_TLS,
    KEY_PLAIN_UNTIL,
    KEY_AUDIT_LOG,
    KEY_MAX_USER_CONNECTIONS,
    KEY_IDLE_TIMEOUT,
    KEY_FRAME_TIMEOUT,
    KEY_STALL_TIMEOUT,
    KEY_STOP_TIMEOUT,
    KEY_CUT_OFF_TIME,
    KEY_MAX_CONNECTIONS,
    KEY_FILE_END,       /* keys before this one may appear in the file */
    KEY_ACCEPT_SUSPECT, /* not for the file: there it would accept the next failure too */
    KEY_CONFIG,
    KEY_CHECK_CONFIG,
    KEY_VERSION,
    KEY_END
};
#define CONFIG_N_FILE_KEYS (KEY_FILE_END - KEY_DATA)

/* Sets one option from its text. 0 or -ERR_CONFIG with why = what is wrong with the text. */
int config_set(struct config *c, enum config_key key, const char *text, char why[CONFIG_WHY_BYTES]);
const char *config_key_name(enum config_key key);
/* The known name nearest to a mistyped one, or NULL if none is near. */
const char *config_suggest(const char *name, bool in_file);
/* Sets what the file says. 0, or -ERR_CONFIG and why, with line and column. */
int config_file_apply(struct config *c, const char *path, char why[CONFIG_WHY_BYTES]);
/* Checks the constraints between options, and resolves the listen addresses. */
int config_check(struct config *c, char why[CONFIG_WHY_BYTES]);
/* Reads the folder of --tls, and checks it against the other options. The caller closes *ret, which
 * is NULL without --tls. 0, or negative with a sentence. */
int config_open_tls(const struct config *c, struct tls_files **ret, char why[CONFIG_WHY_BYTES]);
/* The exit status for an error of config_load or config_open_tls: 1 if it may pass by itself, else
 * 2, after which a service manager does not start the node again. */
int config_exit_status(int error);

#endif
