/* conn_commands: the Redis commands about the connection itself: its user, protocol version and
 * names.
 *
 * A login uses the same request as other clients, so failed attempts are throttled and audited in
 * the same way. RESET discards the connection's authentication state, leaving it like a new
 * connection with the same certificate.
 */
#include "server/edge/redis/conn_commands.h"
#include "proto/base/c_string.h"
#include "proto/base/err.h"
#include <inttypes.h>
#include <stdio.h>

/* Length of a name that a client gives itself: ample for a host, a process and a queue. */
#define NAME_BYTES_MAX 512u
#define DEFAULT_USER "default"

/* ---- names --------------------------------------------------------------------------------- */

/* What `admin clients` shows as the software. */
static void show_names(struct redis_conn *rc)
{
    char text[LIMIT_NAME_BYTES + 1] = "Redis client";

    for (size_t i = 0; i < REDIS_NAMES; i++)
        if (rc->names[i])
            c_string_append(text, sizeof(text), " %.*s",
                            RESP_SHOWN(blob_slice(rc->names[i]), LIMIT_NAME_BYTES));
    rc->client.n_software = (uint8_t)strlen(text);
    memcpy(rc->client.software, text, rc->client.n_software);
}

static bool check_name(struct slice name, const char *what, struct resp *out)
{
    for (size_t i = 0; i < name.len; i++)
        if (name.data[i] <= ' ' || name.data[i] > '~') {
            resp_error(out, "ERR %s cannot contain spaces, newlines or special characters.", what);
            return false;
        }
    if (name.len > NAME_BYTES_MAX)
        resp_error(out, "ERR %s may have %u bytes", what, NAME_BYTES_MAX);
    return name.len <= NAME_BYTES_MAX;
}

/* Without memory the name is empty. */
static void set_name(struct redis_conn *rc, enum redis_name which, struct slice name)
{
    blob_unref(rc->names[which]);
    rc->names[which] = name.len > 0 ? blob_copy(name) : NULL;
    show_names(rc);
}

static void end_login(struct redis_conn *rc)
{
    blob_unref(rc->login.name);
    rc->login = (struct redis_login){0};
}

void conn_commands_forget(struct redis_conn *rc)
{
    for (enum redis_name i = 0; i < REDIS_NAMES; i++)
        set_name(rc, i, (struct slice){0});
    end_login(rc);
    rc->resp = 2;
}

/* ---- AUTH and HELLO ------------------------------------------------------------------------ */

const char *conn_commands_prefix(int error, const char *of_login)
{
    return error == ERR_LOGIN                  ? of_login
           : error == ERR_NOT_READY            ? "LOADING"
           : error == ERR_TOO_MANY_CONNECTIONS ? "ERR max number of clients reached:"
                                               : "ERR";
}

static void write_pair(struct resp *out, const char *name, const char *value)
{
    resp_bulk(out, slice_str(name));
    resp_bulk(out, slice_str(value));
}

static void take_hello(struct redis_conn *rc, struct resp *out)
{
    const char *zone = rc->client.wl->node->config.zone;

    rc->resp = out->version = rc->login.resp;
    if (rc->login.name)
        set_name(rc, REDIS_NAME, blob_slice(rc->login.name));
    resp_map(out, *zone ? 8 : 7);
    write_pair(out, "server", "redis");
    write_pair(out, "version", REDIS_VERSION);
    resp_bulk(out, slice_str("proto"));
    resp_integer(out, rc->resp);
    resp_bulk(out, slice_str("id"));
    resp_integer(out, (int64_t)rc->id);
    write_pair(out, "mode", "standalone");
    write_pair(out, "role", redis_bucket_is_standby(rc->client.wl) ? "replica" : "master");
    resp_bulk(out, slice_str("modules"));
    resp_array(out, 0);
    if (*zone) /* as in Valkey */
        write_pair(out, "availability_zone", zone);
}

void conn_commands_logged_in(struct redis_conn *rc, const struct wire_error *error)
{
    struct buf reply = {0};
    struct resp later = {.buf = &reply, .version = rc->resp};
    struct resp *out = rc->login.out ? rc->login.out : &later;

    if (error->code == ERR_LOGIN && rc->client.auth.fault == AUTH_WRONG_PASSWORD)
        resp_error(out, "WRONGPASS invalid username-password pair or user is disabled.");
    else if (error->code)
        resp_error(out, "%s %.*s", conn_commands_prefix(error->code, "WRONGPASS"),
                   RESP_SHOWN(error->text, LIMIT_ERROR_TEXT_BYTES));
    else if (rc->login.resp)
        take_hello(rc, out);
    else
        resp_status(out, "OK");
    rc->client.conn.reads_late = !error->code;
    end_login(rc);
    if (out != &later)
        return;
    if (later.error)
        conn_close(&rc->client.conn, -ERR_NO_MEMORY);
    pipeline_conn_command_done(rc, buf_slice(&reply));
    buf_deinit(&reply);
}

static enum greeted log_in(struct redis_conn *rc, struct slice user, struct slice password,
                           struct resp *out)
{
    struct wire_request req = {.id = CONN_COMMANDS_LOGIN_ID, .op = OP_LOGIN};

    /* What cannot be right is a wrong guess like any other, under a name that no user has. */
    req.u.login.user = slice_str("?");
    if (access_name_is_valid(user) && password.len <= ACCESS_PASSWORD_BYTES_MAX)
        req.u.login = (struct wire_login_request){.user = user, .password = password};
    rc->login.out = out;
    client_ask(&rc->client, &req, (struct slice){0});
    if (!rc->login.out)
        return CONN_COMMANDS_DONE;
    rc->login.out = NULL;
    return CONN_COMMANDS_LATER;
}

/* True if everybody may do everything, and a password alone names nobody. */
static bool needs_no_password(struct auth *auth)
{
    return !auth->way->node->tls && (auth->state == AUTH_NEW || auth->state == AUTH_FREE) &&
           auth_admit_user(auth, "") == 0 && auth->way->access &&
           !access_find_user(auth->way->access, slice_str(DEFAULT_USER));
}

static enum greeted run_auth(struct redis_conn *rc, const struct redis_call *call, struct resp *out)
{
    if (call->n_args > 3)
        resp_error(out, "ERR syntax error");
    else if (call->n_args == 3)
        return log_in(rc, call->args[1], call->args[2], out);
    else if (needs_no_password(&rc->client.auth))
        resp_error(out, "ERR AUTH <password> called without any password configured for the "
                        "default user. Are you sure your configuration is correct?");
    else
        return log_in(rc, slice_str(DEFAULT_USER), call->args[1], out);
    return CONN_COMMANDS_DONE;
}

/* *ret_auth, *ret_name: where the arguments of AUTH and SETNAME begin, if these are given. */
static bool read_hello(const struct redis_call *call, struct resp *out, size_t *ret_auth,
                       size_t *ret_name)
{
    for (size_t i = 2; i < call->n_args; i += 2) {
        if (resp_is_word(call->args[i], "auth") && i + 2 < call->n_args) {
            *ret_auth = ++i;
        } else if (resp_is_word(call->args[i], "setname") && i + 1 < call->n_args) {
            *ret_name = i + 1;
        } else {
            resp_error(out, "ERR Syntax error in HELLO option '%.*s'",
                       RESP_SHOWN(call->args[i], CONN_COMMANDS_SHOWN_BYTES));
            return false;
        }
    }
    return !*ret_name || check_name(call->args[*ret_name], "Client names", out);
}

static enum greeted run_hello(struct redis_conn *rc, const struct redis_call *call,
                              struct resp *out)
{
    int64_t version = rc->resp;
    size_t auth = 0, name = 0;

    if (call->n_args > 1 && !decimal_read_shortest(call->args[1], &version)) {
        resp_error(out, "ERR Protocol version is not an integer or out of range");
    } else if (version != 2 && version != 3) {
        resp_error(out, "NOPROTO unsupported protocol version");
    } else if (read_hello(call, out, &auth, &name) && (auth || redis_conn_is_in(rc, out->buf))) {
        rc->login.resp = (uint8_t)version;
        rc->login.name = name ? blob_copy(call->args[name]) : NULL;
        if (auth)
            return log_in(rc, call->args[auth], call->args[auth + 1], out);
        take_hello(rc, out);
        end_login(rc);
    }
    return CONN_COMMANDS_DONE;
}

static void run_reset(struct redis_conn *rc, struct resp *out)
{
    struct client *cl = &rc->client;

    auth_deinit(&cl->auth);
    auth_init(&cl->auth, &cl->wl->doorway, &cl->conn);
    cl->tab = (struct request_counts_tab){0};
    rc->resp = 2;
    rc->has_failed_select = false;
    rc->pipeline.bucket = (struct redis_bucket){0};
    set_name(rc, REDIS_NAME, (struct slice){0});
    resp_status(out, "RESET");
}

/* ---- CLIENT -------------------------------------------------------------------------------- */

static void client_setname(struct redis_conn *rc, const struct redis_call *call, struct resp *out)
{
    if (!check_name(call->args[2], "Client names", out))
        return;
    set_name(rc, REDIS_NAME, call->args[2]);
    resp_status(out, "OK");
}

static void client_setinfo(struct redis_conn *rc, const struct redis_call *call, struct resp *out)
{
    bool is_name = resp_is_word(call->args[2], "lib-name");

    if (!is_name && !resp_is_word(call->args[2], "lib-ver")) {
        resp_error(out, "ERR Unrecognized option '%.*s'",
                   RESP_SHOWN(call->args[2], CONN_COMMANDS_SHOWN_BYTES));
    } else if (check_name(call->args[3], is_name ? "lib-name" : "lib-ver", out)) {
        set_name(rc, is_name ? REDIS_LIB_NAME : REDIS_LIB_VERSION, call->args[3]);
        resp_status(out, "OK");
    }
}

static void client_getname(struct redis_conn *rc, const struct redis_call *call, struct resp *out)
{
    if (rc->names[REDIS_NAME])
        resp_bulk(out, blob_slice(rc->names[REDIS_NAME]));
    else
        resp_null(out);
}

static void client_id(struct redis_conn *rc, const struct redis_call *call, struct resp *out)
{
    resp_integer(out, (int64_t)rc->id);
}

/* The sizes of buffers mean nothing here, but redis-py fails without them. */
static void client_info(struct redis_conn *rc, const struct redis_call *call, struct resp *out)
{
    char text[REDIS_NAMES * NAME_BYTES_MAX + sizeof(struct asker) + 320];
    struct asker who;

    auth_asker(&rc->client.auth, &who);
    snprintf(text, sizeof(text),
             "id=%" PRIu64 " addr=%s name=%.*s age=%" PRIu64 " idle=0 flags=N db=%u sub=0 psub=0 "
             "multi=-1 qbuf=0 qbuf-free=0 argv-mem=0 obl=0 oll=0 omem=0 tot-mem=0 "
             "cmd=client|info user=%s resp=%u lib-name=%.*s lib-ver=%.*s\n",
             rc->id, who.from, RESP_SHOWN(blob_slice(rc->names[REDIS_NAME]), NAME_BYTES_MAX),
             (loop_now_ms(rc->client.conn.loop) - rc->client.begun_ms) / 1000,
             rc->pipeline.bucket.database, who.user[0] ? who.user : DEFAULT_USER, rc->resp,
             RESP_SHOWN(blob_slice(rc->names[REDIS_LIB_NAME]), NAME_BYTES_MAX),
             RESP_SHOWN(blob_slice(rc->names[REDIS_LIB_VERSION]), NAME_BYTES_MAX));
    resp_text(out, slice_str(text));
}

void conn_commands_subcommand(struct redis_conn *rc, const struct redis_call *call,
                              const struct subcommand *list, struct resp *out)
{
    char text[CONN_COMMANDS_SHOWN_BYTES] = "";

    for (const struct subcommand *s = list; s->name; s++) {
        if (!resp_is_word(call->args[1], s->name))
            continue;
        if (call->n_args >= s->n_least && call->n_args <= s->n_most) {
            s->run(rc, call, out);
            return;
        }
        snprintf(text, sizeof(text), "%s|%s", call->command->name, s->name);
        redis_command_refuse_arity(out, text);
        return;
    }
    for (const struct subcommand *s = list; s->name; s++)
        c_string_append(text, sizeof(text), "%s%s", s == list ? "" : ", ", s->name);
    redis_conn_count_refusal(rc, redis_refusal_of(call->args[0]));
    resp_error(out, "ERR unknown subcommand '%.*s'. Of '%s', quoit has: %s",
               RESP_SHOWN(call->args[1], CONN_COMMANDS_SHOWN_BYTES), call->command->name, text);
}

/* ---- the others ---------------------------------------------------------------------------- */

static void run_ping(const struct redis_call *call, struct resp *out)
{
    if (call->n_args > 2)
        redis_command_refuse_arity(out, "ping");
    else if (call->n_args == 2)
        resp_bulk(out, call->args[1]);
    else
        resp_status(out, "PONG");
}

static enum greeted run(struct redis_conn *rc, const struct redis_call *call, struct resp *out)
{
    static const struct subcommand of_client[] = {
        {"getname", 2, 2, client_getname}, {"id", 2, 2, client_id},
        {"info", 2, 2, client_info},       {"setinfo", 4, 4, client_setinfo},
        {"setname", 3, 3, client_setname}, {0}};

    switch (call->command->id) {
    case REDIS_AUTH:
        return run_auth(rc, call, out);
    case REDIS_HELLO:
        return run_hello(rc, call, out);
    case REDIS_QUIT:
        resp_status(out, "OK");
        return CONN_COMMANDS_QUIT;
    case REDIS_RESET:
        run_reset(rc, out);
        break;
    case REDIS_CLIENT:
        conn_commands_subcommand(rc, call, of_client, out);
        break;
    case REDIS_SELECT:
        select_run(rc, call, out);
        break;
    case REDIS_PING:
    case REDIS_ECHO:
        run_ping(call, out);
        break;
    default:
        conn_commands_about_node(rc, call, out);
    }
    return CONN_COMMANDS_DONE;
}

enum greeted redis_conn_command(struct redis_conn *rc, const struct slice *argv, size_t argc,
                                bool in_exec, struct buf *buf)
{
    struct redis_call call = {.command = redis_command_find(argv[0]), .args = argv, .n_args = argc};
    struct resp out = {.buf = buf, .version = rc->resp};
    enum greeted outcome = CONN_COMMANDS_DONE;

    if (!call.command)
        redis_command_check(&call, &out);
    else if (in_exec && call.command->flags & REDIS_BEFORE_AUTH)
        resp_error(&out, "ERR Command not allowed inside a transaction");
    else
        outcome = run(rc, &call, &out);
    if (out.error)
        conn_close(&rc->client.conn, -ERR_NO_MEMORY);
    return outcome;
}
