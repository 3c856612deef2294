/* library_sql: runs selects on one handle of libquoit, for sql_site.py.
 *
 *     library_sql ENDPOINTS [TLS_FOLDER]
 *
 * Each line of the input is a JSON object, and gets one as its answer. It has the fields of struct
 * quoit_select_how, and:
 *
 *     sql       opens a select; without it the last one goes on
 *     explain   asks for the plan first
 *     rows      answers after this many rows
 *     stop      stops the select first
 *     polls     waits on quoit_fd, as an event loop does
 *     drains    answers as soon as it would have to wait for a row
 *     level, timeout_ms
 */
#include <jansson.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/api/quoit_access.h"

#define CHECK(condition)                                                                           \
    do {                                                                                           \
        if (!(condition)) {                                                                        \
            fprintf(stderr, "library_sql.c:%d: %s\n", __LINE__, #condition);                       \
            exit(1);                                                                               \
        }                                                                                          \
    } while (0)

#define PARAMETERS_MAX 16384u
#define POLL_MS 100

static struct quoit *q;
static struct quoit_select *selecting;
static int n_idle; /* times that the present order had to wait on quoit_fd */

static uint32_t number(const json_t *order, const char *name)
{
    return (uint32_t)json_integer_value(json_object_get(order, name));
}

static bool flag(const json_t *order, const char *name)
{
    return json_is_true(json_object_get(order, name));
}

static struct quoit_value parameter(const json_t *j)
{
    struct quoit_value v = {.integer = json_is_true(j) ? 1 : json_integer_value(j),
                            .number = json_real_value(j),
                            .text = json_string_value(j),
                            .text_len = json_string_length(j)};

    v.kind = json_is_boolean(j)   ? QUOIT_VALUE_BOOL
             : json_is_integer(j) ? QUOIT_VALUE_INTEGER
             : json_is_real(j)    ? QUOIT_VALUE_DOUBLE
             : json_is_string(j)  ? QUOIT_VALUE_STRING
                                  : QUOIT_VALUE_NULL;
    return v;
}

static int open_select(const json_t *order, const char *sql, json_t *answer)
{
    static struct quoit_value parameters[PARAMETERS_MAX];
    const json_t *given = json_object_get(order, "parameters");
    struct quoit_options options = {.level = (enum quoit_level)number(order, "level"),
                                    .timeout_ms = number(order, "timeout_ms")};
    struct quoit_select_how how = {.size = sizeof(how),
                                   .parameters = parameters,
                                   .n_parameters = json_array_size(given),
                                   .deadline_ms = number(order, "deadline_ms"),
                                   .page = json_string_value(json_object_get(order, "page")),
                                   .parallel = number(order, "parallel"),
                                   .max_partitions = number(order, "max_partitions"),
                                   .max_temp_bytes = number(order, "max_temp_bytes"),
                                   .process_heap_bytes = number(order, "process_heap_bytes")};
    struct quoit_mistake mistake = {.size = sizeof(mistake)};
    int e;

    CHECK(how.n_parameters <= PARAMETERS_MAX);
    for (size_t i = 0; i < how.n_parameters; i++)
        parameters[i] = parameter(json_array_get(given, i));
    quoit_select_close(selecting);
    selecting = NULL;
    CHECK(quoit_pending(q) == 0);
    e = quoit_select_open(q, sql, &how, &options, &selecting, &mistake);
    if (e < 0)
        json_object_update_new(answer, json_pack("{ss si si}", "text", mistake.text, "offset",
                                                 (int)mistake.offset, "len", (int)mistake.len));
    return e;
}

/* False if the call that has returned `e` is over. */
static bool waits(int e)
{
    struct pollfd fd = {.fd = quoit_fd(q), .events = POLLIN};
    int ms = quoit_wait_ms(q);

    n_idle += e == QUOIT_NOT_FOUND && ms != 0;
    if (e == QUOIT_NOT_FOUND)
        poll(&fd, 1, ms < 0 || ms > POLL_MS ? POLL_MS : ms);
    return e == QUOIT_NOT_FOUND;
}

static int explain(int wait_ms, json_t *answer, struct quoit_result *r)
{
    struct quoit_select_plan p = {.size = sizeof(p)};
    int e;

    while (waits(e = quoit_select_explain(selecting, wait_ms, &p, r)))
        CHECK(wait_ms == 0);
    if (e == 0)
        json_object_set_new(answer, "plan",
                            json_pack("{ss si si ss sb ss sb}", "text", p.text, "n_needed",
                                      p.n_needed, "n_partitions", p.n_partitions, "index", p.index,
                                      "is_global", p.is_global, "why_no_index", p.why_no_index,
                                      "streams", p.streams));
    return e;
}

/* Values that JSON has no type for are lists of their kind and text. */
static json_t *value(const struct quoit_value *v)
{
    char text[64] = "";

    snprintf(text, sizeof(text), "%.*s", (int)v->text_len, v->text);
    switch (v->kind) {
    case QUOIT_VALUE_NULL:
        CHECK(!strcmp(text, "null"));
        return json_null();
    case QUOIT_VALUE_BOOL:
        CHECK(!strcmp(text, v->integer ? "true" : "false"));
        return json_boolean(v->integer);
    case QUOIT_VALUE_INTEGER:
        CHECK(strtoll(text, NULL, 10) == v->integer && v->number == (double)v->integer);
        return json_integer(v->integer);
    case QUOIT_VALUE_DOUBLE:
        CHECK(strtod(text, NULL) == v->number);
        return json_real(v->number);
    case QUOIT_VALUE_STRING:
        return json_stringn(v->text, v->text_len);
    default:
        return json_pack("[i s%]", v->kind, v->text, v->text_len);
    }
}

static int take_rows(int wait_ms, const json_t *order, json_t *rows, struct quoit_result *r)
{
    size_t n_columns = quoit_select_columns(selecting, NULL);
    uint32_t n_wanted = number(order, "rows");
    bool drains = flag(order, "drains");
    const struct quoit_value *row;
    int e = 0;

    while (e == 0 && (n_wanted == 0 || json_array_size(rows) < n_wanted)) {
        json_t *values;

        while (waits(e = quoit_select_next(selecting, drains ? 0 : wait_ms, &row, r)) && !drains)
            CHECK(wait_ms == 0);
        if (e != 0)
            break;
        values = json_array();
        for (size_t i = 0; i < n_columns; i++)
            CHECK(json_array_append_new(values, value(&row[i])) == 0);
        json_array_append_new(rows, values);
    }
    CHECK(e == 0 || drains || quoit_select_next(selecting, 0, &row, NULL) == e);
    return e;
}

static json_t *strings(const char *const *list, size_t n)
{
    json_t *array = json_array();

    for (size_t i = 0; i < n; i++)
        json_array_append_new(array, json_string(list[i]));
    return array;
}

static void add_progress(json_t *answer, const char *text)
{
    struct quoit_select_progress p = {.size = sizeof(p)};
    const char *const *names;
    size_t n_columns = quoit_select_columns(selecting, &names);

    CHECK(quoit_select_progress(selecting, &p) == 0);
    CHECK(!text[0] || !strcmp(text, p.text));
    json_object_update_new(
        answer, json_pack("{so ss ss? si si si si ss so}", "columns", strings(names, n_columns),
                          "text", p.text, "page", p.page, "n_partitions", p.n_partitions, "n_done",
                          p.n_done, "n_gaps", (int)p.n_gaps, "n_read", (int)p.n_read, "summary",
                          p.summary, "remarks", strings(p.remarks, p.n_remarks)));
}

static json_t *run(const json_t *order)
{
    const char *sql = json_string_value(json_object_get(order, "sql"));
    json_t *answer = json_pack("{s[]}", "rows");
    int e = sql ? open_select(order, sql, answer) : 0, wait_ms = flag(order, "polls") ? 0 : -1;
    struct quoit_result r = {.text = ""};

    if (e == 0) {
        if (flag(order, "stop"))
            quoit_select_stop(selecting);
        if (flag(order, "explain"))
            e = explain(wait_ms, answer, &r);
        if (e == 0)
            e = take_rows(wait_ms, order, json_object_get(answer, "rows"), &r);
        add_progress(answer, r.text);
    }
    json_object_set_new(answer, "n_idle", json_integer(n_idle));
    n_idle = 0;
    json_object_set_new(answer, "code", json_string(e ? quoit_error_name(e) : "MORE"));
    return answer;
}

int main(int argc, char **argv)
{
    struct quoit_security security = {.size = sizeof(security)};
    struct quoit_config config;
    char *line = NULL;
    size_t cap = 0;

    CHECK(argc >= 2);
    quoit_config_init(&config);
    config.endpoints = argv[1];
    config.timeout_ms = QUOIT_TIMEOUT_MS_MAX;
    security.tls_dir = argv[2];
    CHECK(quoit_new_secure(&config, argv[2] ? &security : NULL, NULL, &q) == 0);
    while (getline(&line, &cap, stdin) > 0) {
        json_t *order = json_loads(line, 0, NULL), *answer;

        CHECK(order);
        answer = run(order);
        CHECK(json_dumpf(answer, stdout, JSON_COMPACT) == 0 && puts("") >= 0 && !fflush(stdout));
        json_decref(order);
        json_decref(answer);
    }
    free(line);
    quoit_select_close(selecting);
    quoit_free(q);
    return 0;
}
