/* config: what the operator asked for, from the command line and the YAML file. See config.c. */
#ifndef QUOIT_EDGE_CONFIG_H
#define QUOIT_EDGE_CONFIG_H

#include "proto/os/cidr.h"
#include "proto/tls/join_token.h"
#include "proto/tls/tls_files.h"
#include "server/core/membership/form.h"
#include "server/edge/process/config_table.h"
#include "server/edge/process/log.h"
#include "server/edge/process/sockaddr.h"
#include "storage/lmdb/store_lmdb.h"

#define CONFIG_WHY_BYTES 512
#define CONFIG_ADDRESSES_MAX FORM_NODES_MAX
#define CONFIG_PATH_BYTES 4096

/* Days by which --plain-until may lie ahead: enough to switch every client, and too few to forget
 * that the ports are open. */
#define CONFIG_PLAIN_DAYS_MAX 30u

struct config_addresses {
    uint32_t n;
    struct address list[CONFIG_ADDRESSES_MAX];
};

/* The field of an option, by its kind. */
#define CONFIG_FIELD_flag(f) bool f
#define CONFIG_FIELD_number(f) uint32_t f
#define CONFIG_FIELD_size(f) uint64_t f     /* bytes */
#define CONFIG_FIELD_duration(f) uint32_t f /* milliseconds */
#define CONFIG_FIELD_date(f) uint64_t f     /* milliseconds since 1970 */
#define CONFIG_FIELD_name(f) char f[LIMIT_NAME_BYTES + 1]
#define CONFIG_FIELD_bucket(f) CONFIG_FIELD_name(f)
#define CONFIG_FIELD_path(f) char f[CONFIG_PATH_BYTES]
#define CONFIG_FIELD_token_path(f) CONFIG_FIELD_path(f)
#define CONFIG_FIELD_address(f) struct address f /* host "": none */
#define CONFIG_FIELD_addresses(f) struct config_addresses f
#define CONFIG_FIELD_hosts(f) CONFIG_FIELD_addresses(f) /* without ports */
#define CONFIG_FIELD_networks(f) struct cidr_list f
#define CONFIG_FIELD_log_level(f) enum log_level f
#define CONFIG_FIELD_runs_mode(f) enum store_runs_mode f
#define CONFIG_FIELD_log_format(f) enum log_format f

#define CONFIG_NO_HEADING(text)
#define CONFIG_FIELD(name, kind, field, ...) CONFIG_FIELD_##kind(field);
#define CONFIG_GIVEN(name, kind, field, ...) bool field;

struct config {
    CONFIG_TABLE(CONFIG_NO_HEADING, CONFIG_FIELD)
    struct config_given {
        CONFIG_TABLE(CONFIG_NO_HEADING, CONFIG_GIVEN)
    } given; /* for each field: it was set, and is not just the default */

    struct address_answers listen_at, peer_listen_at, http_listen_at; /* by config_check */
    struct address_answers redis_listen_at;                           /* likewise */

    struct join_token token; /* see joining.h */
    bool has_token;
    bool joins_again;                    /* the directory has used another token before */
    bool may_replace_key;                /* `tls` is the folder that the earlier token filled */
    char token_unread[CONFIG_WHY_BYTES]; /* why a later start could not look at the token, or "" */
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

/* ---- parts, for config_*.c and tests --------------------------------------------------------- */

/* Writes the sentence into why, and returns -ERR_CONFIG. */
int config_refuse(char why[CONFIG_WHY_BYTES], const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));

/* "64GiB", "500MB", "4096". 0 or -ERR_CONFIG. */
int config_size_parse(const char *text, uint64_t *ret);
/* "250ms", "10s", "5m", "1h". 0 or -ERR_CONFIG. */
int config_duration_parse(const char *text, uint32_t *ret_ms);
/* RFC 3339, "2027-01-31T18:00:00Z", to milliseconds since 1970. 0 or -ERR_CONFIG. */
int config_date_parse(const char *text, uint64_t *ret_ms);
/* Decimal, min .. max. 0 or -ERR_CONFIG. */
int config_number_parse(const char *text, uint32_t min, uint32_t max, uint32_t *ret);
int config_bool_parse(const char *text, bool *ret);

/* A row of config_table.h: an option, or a heading of --help, which has only `help`. */
struct config_option {
    const char *name;
    int (*read)(const struct config_option *o, const char *text, void *ret, char *why);
    size_t field, given; /* offsets in struct config */
    const char *argument, *help;
    const char *preset; /* the default */
    enum {
        CONFIG_ANYWHERE,
        CONFIG_AS_FLAG,
        CONFIG_IN_FILE
    } only;
    uint64_t min, max;   /* of a number or a size */
    uint64_t step;       /* a size is rounded down to a multiple of this */
    const char *example; /* of a size, for the message that refuses another */
    bool may_be_off;     /* a size may be 0, an address or a time "off" */
};

#define CONFIG_COUNT(...) +1
#define CONFIG_ROWS (0 CONFIG_TABLE(CONFIG_COUNT, CONFIG_COUNT))
extern const struct config_option config_options[CONFIG_ROWS];

/* The option of this name, or NULL. */
const struct config_option *config_find(const char *name);
bool config_takes_list(const struct config_option *o);
void config_defaults(struct config *c);
/* Sets one option from its text. 0 or -ERR_CONFIG with why = what is wrong with the text. */
int config_set(struct config *c, const struct config_option *o, const char *text,
               char why[CONFIG_WHY_BYTES]);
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
