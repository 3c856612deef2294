/* info_commands: the Redis commands that describe the server. They present the node as a single
 * Redis server that evicts nothing.
 *
 * Any user may run them, so they reveal nothing for which `quoit status` needs a permission: no
 * counts of keys, clients or bytes, and no other nodes.
 */
#include "proto/base/c_string.h"
#include "proto/os/clocks.h"
#include "server/core/redis/glob.h"
#include "server/edge/redis/conn_commands.h"

#define N_OF(list) (sizeof(list) / sizeof((list)[0]))
/* Words of CONFIG GET and COMMAND INFO, each of which costs a search or a long reply. */
#define NAMES_MAX 256u

/* ---- COMMAND ------------------------------------------------------------------------------- */

static void write_info(const struct redis_command *c, struct resp *out)
{
    static const struct {
        unsigned flag;
        const char *name;
    } flags[] = {{REDIS_WRITES, "write"},
                 {REDIS_READS, "readonly"},
                 {REDIS_GROWS, "denyoom"},
                 {REDIS_BEFORE_AUTH, "no_auth"},
                 {REDIS_NO_MULTI, "no_multi"}};
    bool has_keys = c->keys != REDIS_KEYS_NONE && !redis_is_script(c); /* at fixed places */
    size_t n_flags = 0;

    resp_array(out, 10);
    resp_bulk(out, slice_str(c->name));
    resp_integer(out, c->arity);
    for (size_t i = 0; i < N_OF(flags); i++)
        n_flags += (c->flags & flags[i].flag) != 0;
    resp_set(out, n_flags);
    for (size_t i = 0; i < N_OF(flags); i++)
        if (c->flags & flags[i].flag)
            resp_status(out, flags[i].name);
    resp_integer(out, has_keys); /* the first key, the last, and the step between two */
    resp_integer(out, !has_keys || c->keys == REDIS_KEYS_ONE ? has_keys
                      : c->arity > 0                         ? c->arity - 1
                                                             : -1);
    resp_integer(out, has_keys + (c->keys == REDIS_KEYS_PAIRS));
    for (int i = 0; i < 4; i++) /* categories, tips, specifications of keys, subcommands */
        resp_set(out, 0);
}

static void write_docs(const struct redis_command *c, struct resp *out)
{
#define DIFFERENCE(id, name, arity, keys, flags, by, run, difference) (difference),
    static const char *const differences[] = {REDIS_TABLE(DIFFERENCE)};
#undef DIFFERENCE

    resp_bulk(out, slice_str(c->name));
    resp_map(out, 2);
    resp_bulk(out, slice_str("summary"));
    resp_bulk(out, slice_str(differences[c->id][0] ? differences[c->id] : "As in Redis."));
    resp_bulk(out, slice_str("group"));
    resp_bulk(out, slice_str("generic"));
}

static size_t count_asked(const struct redis_call *call)
{
    return call->n_args > 2 ? call->n_args - 2 : REDIS_N_COMMANDS;
}

/* Of the commands that the call names, or else of all. NULL: there is no such command. */
static const struct redis_command *asked_at(const struct redis_call *call, size_t i)
{
    return call->n_args > 2 ? redis_command_find(call->args[i + 2]) : &redis_commands[i];
}

static void command_info(struct redis_conn *rc, const struct redis_call *call, struct resp *out)
{
    resp_array(out, count_asked(call));
    for (size_t i = 0; i < count_asked(call); i++) {
        const struct redis_command *c = asked_at(call, i);

        if (c)
            write_info(c, out);
        else
            resp_null(out);
    }
}

static void command_docs(struct redis_conn *rc, const struct redis_call *call, struct resp *out)
{
    size_t n = 0;

    for (size_t i = 0; i < count_asked(call); i++)
        n += asked_at(call, i) != NULL;
    resp_map(out, n);
    for (size_t i = 0; i < count_asked(call); i++) {
        const struct redis_command *c = asked_at(call, i);

        if (c)
            write_docs(c, out);
    }
}

static void command_count(struct redis_conn *rc, const struct redis_call *call, struct resp *out)
{
    resp_integer(out, REDIS_N_COMMANDS);
}

static void command_list(struct redis_conn *rc, const struct redis_call *call, struct resp *out)
{
    resp_array(out, REDIS_N_COMMANDS);
    for (size_t i = 0; i < REDIS_N_COMMANDS; i++)
        resp_bulk(out, slice_str(redis_commands[i].name));
}

static void command_getkeys(struct redis_conn *rc, const struct redis_call *call, struct resp *out)
{
    struct redis_call asked = {redis_command_find(call->args[2]), call->args + 2, call->n_args - 2};

    if (!asked.command) {
        resp_error(out, "ERR Invalid command specified");
    } else if (asked.command->keys == REDIS_KEYS_NONE) {
        resp_error(out, "ERR The command has no key arguments");
    } else if (redis_command_check(&asked, out)) {
        resp_array(out, redis_command_count_keys(&asked));
        for (size_t i = 0; i < redis_command_count_keys(&asked); i++)
            resp_bulk(out, redis_command_key_at(&asked, i));
    }
}

/* ---- CONFIG and INFO ----------------------------------------------------------------------- */

static bool is_asked_for(const struct redis_call *call, const char *setting)
{
    uint8_t lower[GLOB_PATTERN_BYTES_MAX];

    for (size_t i = 2; i < call->n_args; i++) {
        struct slice pattern = call->args[i];

        if (pattern.len > sizeof(lower))
            continue;
        for (size_t k = 0; k < pattern.len; k++)
            lower[k] = resp_lower(pattern.data[k]);
        if (glob_matches(slice_of(lower, pattern.len), slice_str(setting)))
            return true;
    }
    return false;
}

static void config_get(struct redis_conn *rc, const struct redis_call *call, struct resp *out)
{
    const struct node *node = rc->client.wl->node;
    const struct {
        const char *name, *text; /* no text: the number */
        int64_t number;
    } settings[] = {{"appendfsync", "always"},
                    {"appendonly", "yes"},
                    {"cluster-enabled", "no"},
                    {"databases", NULL, select_is_enabled(rc, 1) ? BUCKET_REDIS_DATABASES : 1},
                    {"maxclients", NULL, node->clients_max},
                    {"maxmemory", "0"},
                    {"maxmemory-policy", "noeviction"},
                    {"notify-keyspace-events", ""},
                    {"proto-max-bulk-len", NULL, LIMIT_VALUE_BYTES},
                    {"save", ""},
                    {"timeout", NULL, (node->config.idle_ms + 999ll) / 1000}};
    uint8_t digits[DECIMAL_BYTES];
    bool is_asked[N_OF(settings)];
    size_t n = 0;

    for (size_t i = 0; i < N_OF(settings); i++) {
        is_asked[i] = is_asked_for(call, settings[i].name);
        n += is_asked[i];
    }
    resp_map(out, n);
    for (size_t i = 0; i < N_OF(settings); i++) {
        if (!is_asked[i])
            continue;
        resp_bulk(out, slice_str(settings[i].name));
        resp_bulk(out, settings[i].text ? slice_str(settings[i].text)
                                        : decimal_write(settings[i].number, digits));
    }
}

static bool wants_section(const struct redis_call *call, const char *name)
{
    for (size_t i = 1; i < call->n_args; i++)
        if (resp_is_word(call->args[i], name) || resp_is_word(call->args[i], "default") ||
            resp_is_word(call->args[i], "all") || resp_is_word(call->args[i], "everything"))
            return true;
    return call->n_args == 1;
}

static void run_info(const struct worker_loop *wl, const struct redis_call *call, struct resp *out)
{
    const char *zone = wl->node->config.zone;
    const char *const sections[][2] = {
        {"server", "# Server\r\nredis_version:" REDIS_VERSION "\r\nquoit_version:" QUOIT_VERSION
                   "\r\nredis_mode:standalone\r\n"},
        {"memory", "# Memory\r\nmaxmemory:0\r\nmaxmemory_policy:noeviction\r\n"},
        {"persistence", "# Persistence\r\nloading:0\r\naof_enabled:1\r\n"},
        {"replication", redis_bucket_is_standby(wl)
                            ? "# Replication\r\nrole:slave\r\nconnected_slaves:0\r\n"
                            : "# Replication\r\nrole:master\r\nconnected_slaves:0\r\n"},
        {"cluster", "# Cluster\r\ncluster_enabled:0\r\n"}};
    char text[512] = ""; /* all sections fit */

    for (size_t i = 0; i < N_OF(sections); i++) {
        if (!wants_section(call, sections[i][0]))
            continue;
        c_string_append(text, sizeof(text), "%s%s", text[0] ? "\r\n" : "", sections[i][1]);
        if (i == 0 && *zone)
            c_string_append(text, sizeof(text), "availability_zone:%s\r\n", zone);
    }
    resp_text(out, slice_str(text));
}

/* ---- the others ---------------------------------------------------------------------------- */

static void run_time(struct resp *out)
{
    uint64_t now_us = clock_read_ns(CLOCK_REALTIME) / 1000;
    uint8_t digits[DECIMAL_BYTES];

    resp_array(out, 2);
    resp_bulk(out, decimal_write((int64_t)(now_us / 1000000), digits));
    resp_bulk(out, decimal_write((int64_t)(now_us % 1000000), digits));
}

/* Copies beside the first that every answered write has: a majority, less one. */
static uint32_t sure_replicas(const struct ring *ring)
{
    const struct wire_ring *wire = ring ? ring_wire(ring) : NULL;
    uint32_t least = wire ? LIMIT_SLOTS_MAX : 0;
    struct ring_entry entry;

    for (uint32_t p = 0; wire && p < wire_ring_n_shared(wire); p++) {
        ring_lookup(ring, p, &entry);
        least = (uint32_t)min_u64(least, entry.n_counted);
    }
    return least / 2;
}

static void run_wait(struct redis_conn *rc, const struct redis_call *call, struct resp *out)
{
    int64_t n, timeout_ms;

    if (!decimal_read_shortest(call->args[1], &n))
        resp_error(out, CONN_COMMANDS_NO_INTEGER);
    else if (!decimal_read_shortest(call->args[2], &timeout_ms))
        resp_error(out, "ERR timeout is not an integer or out of range");
    else if (timeout_ms < 0)
        resp_error(out, "ERR timeout is negative");
    else
        resp_integer(out, sure_replicas(rc->client.wl->ring));
}

void conn_commands_about_node(struct redis_conn *rc, const struct redis_call *call,
                              struct resp *out)
{
    static const struct subcommand of_command[] = {{"count", 2, 2, command_count},
                                                   {"docs", 2, NAMES_MAX, command_docs},
                                                   {"getkeys", 4, SIZE_MAX, command_getkeys},
                                                   {"info", 2, NAMES_MAX, command_info},
                                                   {"list", 2, 2, command_list},
                                                   {0}};
    static const struct subcommand of_config[] = {{"get", 3, NAMES_MAX, config_get}, {0}};

    switch (call->command->id) {
    case REDIS_COMMAND:
        if (call->n_args == 1)
            command_info(rc, call, out);
        else
            conn_commands_subcommand(rc, call, of_command, out);
        break;
    case REDIS_CONFIG:
        conn_commands_subcommand(rc, call, of_config, out);
        break;
    case REDIS_INFO:
        run_info(rc->client.wl, call, out);
        break;
    case REDIS_ROLE:
        resp_raw(out,
                 slice_str(redis_bucket_is_standby(rc->client.wl)
                               ? "*5\r\n$5\r\nslave\r\n$1\r\n?\r\n:0\r\n$9\r\nconnected\r\n:0\r\n"
                               : "*3\r\n$6\r\nmaster\r\n:0\r\n*0\r\n"));
        break;
    case REDIS_TIME:
        run_time(out);
        break;
    default:
        run_wait(rc, call, out);
    }
}
