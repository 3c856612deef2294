/* args: reads the named arguments of a request, from its query string or from a JSON object.
 *
 *     struct problem p = {0};
 *     struct args body;
 *
 *     args_of_json(&body, x, x->body, &p);
 *     sql = args_text(&body, "sql");
 *     if (!args_end(&body))
 *         problem_send(x, &p);
 *
 * The first mistake is kept in the problem, so a handler checks once. An argument that nobody has
 * asked for is a mistake: a misspelled condition must not make a write unconditional. An absent or
 * wrong argument reads as NULL or false. Results last as long as the exchange.
 */
#ifndef QUOIT_COMMAND_GATEWAY_ARGS_H
#define QUOIT_COMMAND_GATEWAY_ARGS_H

#include "client/command/gateway/problem.h"

struct args {
    struct exchange *x;
    struct problem *problem;
    bool is_json;
    uint32_t taken; /* one bit for each of the list */
    size_t n;
    struct target_param list[TARGET_PARAMS_MAX];
};

void args_of_query(struct args *a, struct exchange *x, struct problem *problem);
/* An empty text counts as {}. */
void args_of_json(struct args *a, struct exchange *x, struct slice json, struct problem *problem);
/* Refuses the arguments that were not asked for. True if there is no problem. */
bool args_end(struct args *a);
/* Records a mistake, with status 400. */
void args_refuse(struct args *a, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* exchange_alloc, which records its failure. */
void *args_alloc(struct args *a, size_t len);

const char *args_text(struct args *a, const char *name); /* refuses a zero byte */
bool args_bool(struct args *a, const char *name);
bool args_int(struct args *a, const char *name, int64_t *ret); /* false leaves *ret */
/* 0 if it is absent. */
uint64_t args_number(struct args *a, const char *name, uint64_t min, uint64_t max);
/* A key or bound: in a query decoded as ?encoding= says; in JSON from NAME or NAME_b64. */
struct slice args_bytes(struct args *a, const char *name);

/* `params`: the parameters of SQL, as a JSON array. */
struct quoit_value *args_parameters(struct args *a, size_t *ret_n);

/* Only for a query. */
struct slice args_path_key(struct args *a);
uint32_t args_timeout_ms(struct args *a);
struct quoit_options args_options(struct args *a); /* `timeout`, `consistency` and `live` */

/* Only for JSON. */
struct slice args_json(struct args *a, const char *name);  /* any value, byte for byte */
struct slice args_value(struct args *a, const char *name); /* the same, or NAME_b64 decoded */
/* The elements of an array, which are not validated yet. */
struct slice *args_array(struct args *a, const char *name, size_t n_max, size_t *ret_n);

#endif
