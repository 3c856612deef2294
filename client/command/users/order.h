/* order: what `admin user` and `admin role` share. Both read `admin KIND ACTION NAME MORE...`, and
 * give one order of quoit_access. Functions that return int return CLI_OK, or an exit code after a
 * message. */
#ifndef QUOIT_CLIENT_ORDER_H
#define QUOIT_CLIENT_ORDER_H

#include "client/command/cli.h"

struct order;

struct order_action {
    const char *word;
    const char *usage;      /* of its arguments */
    int min_args, max_args; /* with NAME */
    int (*run)(struct order *o);
    enum opt_id options[5]; /* ended by OPT_END; with OPT_ALL_BUCKETS it takes --bucket too */
};

struct order {
    struct cli *cli;
    const char *kind; /* "user" or "role" */
    const struct order_action *action;
    const char *const *more; /* the arguments behind NAME */
    size_t n_more;
    char what[128];                    /* "admin user drop ann", for messages */
    struct quoit_access_change change; /* its name is NAME, or NULL */
    struct quoit_access list;          /* of order_list */
    uint64_t epoch;                    /* of order_give */
};

/* Checks the command line, and runs its action; without a word, the first one. */
int order_run(struct cli *cli, const char *kind, const struct order_action *actions, size_t n);

/* These make the handle if there is none yet. */
int order_list(struct order *o);
int order_give(struct order *o, enum quoit_access_order order);
/* Gives an order that takes something away, after order_list. If the list lacks that thing, pass a
 * sentence as `missing`: unless the order finds it all the same, that is told with exit code 3. */
int order_take(struct order *o, enum quoit_access_order order, const char *missing);
/* Drops NAME after order_list: prints `loss` and asks. With `loss` NULL the list lacks NAME. */
int order_drop(struct order *o, enum quoit_access_order order, const char *loss);

/* From o->list; NULL: there is none. */
const struct quoit_user *order_find_user(const struct order *o);
const struct quoit_role *order_find_role(const struct order *o);

/* Prints a sentence of the result, unless -q or JSON is asked for. */
void order_say(const struct order *o, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Prints the JSON of a change, if that is asked for. Takes `grant`, which may be NULL. */
int order_end(const struct order *o, json_t *grant);

/* For the help of both verbs. */
#define ORDER_OPTIONS OPTIONS(OPT_TLS, OPT_USER, OPTS_OF_REQUEST, OPT_QUIET)
#define ORDER_EXITS                                                                                \
    "0 done, 1 not confirmed, 3 nothing to drop or revoke, 5 no node reachable,\n"                 \
    "      6 outcome unknown (run it again), 7 not allowed, 8 no quorum, 9 refused"

#endif
