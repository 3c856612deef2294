/* sql_child: see sql_child.h. Both ends are the same binary, so numbers travel as they are. */
#include "client/command/gateway/sql_child.h"

#include <errno.h>
#include <signal.h>
#include <spawn.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/command/gateway/landlock.h"
#include "client/command/gateway/pool.h"
#include "client/command/gateway/sql_child_main.h"
#include "client/sql/no_sqlite.h"
#include "proto/os/clocks.h"
#include "proto/os/file.h"

#define DEADLINE_MS 30000u
#define GRACE_MS 2000u          /* to report the deadline; writes in flight get one second */
#define CPU_SECONDS 60u         /* in case the gateway does not get to kill it */
#define HEAP_BYTES (256u << 20) /* of SQLite, as in `quoit query` */
#define DATA_BYTES (1u << 30)   /* that heap, and the library's pages, groups and joins */
#define FRAME_BYTES_MAX (2 * GATEWAY_BODY_BYTES_MAX) /* a row, or a request with its lengths */

enum frame {
    FRAME_NONE, /* the channel has failed */
    FRAME_JOB,
    FRAME_ROWS,
    FRAME_WRITE,
    FRAME_TAIL,
    FRAME_STATUS
};

struct channel {
    int fd;
    /* Only the gateway's end has a timeout, after which it checks these. */
    struct sql_sink *sink;
    uint64_t until_ms;
};

struct request {
    pid_t gateway;
    struct sql_job job;
    struct quoit_config config;
    struct quoit_security security;
    const char *zone, *trace;
    const char *temp_dir; /* or NULL */
};

/* ---- frames -------------------------------------------------------------------------------- */

static bool transfer(const struct channel *c, const void *from, void *to, size_t len)
{
    for (size_t done = 0; done < len;) {
        ssize_t n = to ? recv(c->fd, (char *)to + done, len - done, 0)
                       : send(c->fd, (const char *)from + done, len - done, MSG_NOSIGNAL);

        if (n > 0)
            done += (size_t)n;
        else if (n == 0 || (errno != EAGAIN && errno != EINTR) ||
                 (c->sink && (clock_ms() >= c->until_ms || !c->sink->take(c->sink, slice_str("")))))
            return false;
    }
    return true;
}

static bool send_frame(const struct channel *c, enum frame kind, struct slice body)
{
    const size_t head[] = {kind, body.len};

    return transfer(c, head, NULL, sizeof(head)) && transfer(c, body.data, NULL, body.len);
}

static enum frame receive_frame(const struct channel *c, struct buf *body)
{
    size_t head[2] = {0};

    body->len = 0;
    if (!transfer(c, NULL, head, sizeof(head)) || head[0] > FRAME_STATUS ||
        head[1] > FRAME_BYTES_MAX || buf_reserve(body, head[1]) < 0 ||
        !transfer(c, NULL, body->data, head[1]))
        return FRAME_NONE;
    body->len = head[1];
    return (enum frame)head[0];
}

/* ---- the request: one list of fields both encodes and decodes it --------------------------- */

struct codec {
    struct buf *out; /* NULL: decode `in` */
    struct slice in;
    struct quoit_value *parameters; /* the decoded ones */
    bool has_failed;
};

#define CODE_FIELD(c, field) code_field(c, &(field), sizeof(field))

static void code_field(struct codec *c, void *field, size_t len)
{
    struct slice bytes = {0};

    c->has_failed |= c->out ? buf_append(c->out, field, len) < 0 : !slice_take(&c->in, len, &bytes);
    slice_put(field, bytes);
}

static void code_bytes(struct codec *c, const char **data, size_t *len)
{
    struct slice bytes = slice_of(*data, *len);
    bool is_set = *data != NULL;

    CODE_FIELD(c, is_set);
    if (!is_set)
        return;
    CODE_FIELD(c, *len);
    c->has_failed |=
        c->out ? buf_append_slice(c->out, bytes) < 0 : !slice_take(&c->in, *len, &bytes);
    *data = (const char *)bytes.data;
}

static void code_parameters(struct codec *c, struct quoit_select_how *how)
{
    CODE_FIELD(c, how->n_parameters);
    if (!c->out) {
        how->parameters = c->parameters = calloc(how->n_parameters + 1, sizeof(*c->parameters));
        c->has_failed |= !c->parameters;
    }
    for (size_t i = 0; how->parameters && i < how->n_parameters; i++) {
        struct quoit_value v = how->parameters[i];

        CODE_FIELD(c, v.kind);
        CODE_FIELD(c, v.integer);
        CODE_FIELD(c, v.number);
        code_bytes(c, &v.text, &v.text_len);
        if (c->parameters)
            c->parameters[i] = v;
    }
}

static bool code_request(struct codec *c, struct request *r)
{
    const char **const texts[] = {&r->job.sql,
                                  &r->job.how.page,
                                  &r->config.endpoints,
                                  &r->config.client,
                                  &r->zone,
                                  &r->trace,
                                  &r->temp_dir,
                                  &r->security.tls_dir,
                                  &r->security.forwarded_for,
                                  &r->security.user,
                                  &r->security.password};

    CODE_FIELD(c, r->gateway);
    CODE_FIELD(c, r->job.kind);
    CODE_FIELD(c, r->job.is_too_big);
    CODE_FIELD(c, r->job.how.deadline_ms);
    CODE_FIELD(c, r->job.how.max_temp_bytes);
    CODE_FIELD(c, r->job.how.max_partitions);
    CODE_FIELD(c, r->job.how.strict);
    CODE_FIELD(c, r->job.options.level);
    CODE_FIELD(c, r->job.options.timeout_ms);
    CODE_FIELD(c, r->job.options.flags);
    CODE_FIELD(c, r->config.level);
    CODE_FIELD(c, r->config.timeout_ms);
    CODE_FIELD(c, r->config.direct);
    code_parameters(c, &r->job.how);
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        size_t len = *texts[i] ? strlen(*texts[i]) + 1 : 0;

        code_bytes(c, texts[i], &len);
    }
    return !c->has_failed;
}

/* ---- the child ----------------------------------------------------------------------------- */

static const struct channel to_gateway = {.fd = STDIN_FILENO};

static bool send_rows(struct sql_sink *sink, struct slice rows)
{
    return rows.len == 0 || send_frame(&to_gateway, FRAME_ROWS, rows);
}

static bool ask_to_write(struct sql_sink *sink)
{
    struct buf answer = {0};
    bool may = send_frame(&to_gateway, FRAME_WRITE, slice_str("")) &&
               receive_frame(&to_gateway, &answer) == FRAME_WRITE;

    buf_deinit(&answer);
    return may;
}

static bool lower_limit(unsigned resource, rlim_t to)
{
    struct rlimit limit;

    if (getrlimit(resource, &limit) < 0)
        return false;
    limit.rlim_cur = limit.rlim_max = limit.rlim_cur < to ? limit.rlim_cur : to;
    return setrlimit(resource, &limit) == 0;
}

static bool confine(void)
{
#if !defined(__SANITIZE_ADDRESS__) && !defined(__SANITIZE_THREAD__) /* they map terabytes */
    if (!lower_limit(RLIMIT_DATA, DATA_BYTES))
        return false;
#endif
    closefrom(STDERR_FILENO + 1);
    return prctl(PR_SET_PDEATHSIG, (long)SIGKILL) == 0 && prctl(PR_SET_DUMPABLE, 0L) == 0 &&
           prctl(PR_SET_NO_NEW_PRIVS, 1L, 0L, 0L, 0L) == 0 &&
           lower_limit(RLIMIT_CPU, CPU_SECONDS) && prctl(PR_SET_NAME, "quoit-sql") == 0;
}

/* Must precede the first request, which may start a thread. */
static bool give_up_files(const char *temp_dir)
{
    sql_dispatch_load_sqlite();
    return (!temp_dir || setenv("TMPDIR", temp_dir, 1) == 0) && landlock_confine(temp_dir);
}

static bool serve(struct request *r)
{
    struct sql_sink sink = {send_rows, ask_to_write};
    struct sql_outcome outcome = {0};
    char why[QUOIT_WHY_BYTES] = "";
    struct quoit *q = NULL;
    bool is_sent;
    int code;

    quoit_config_set_zone(&r->config, r->zone);
    code = quoit_new_secure(&r->config, &r->security, why, &q);
    if (code < 0) {
        sql_outcome_fail(&outcome, code, why);
    } else if (!give_up_files(r->temp_dir)) {
        sql_outcome_fail(&outcome, -QUOIT_ERR_INTERNAL, "cannot confine the statement's process");
    } else {
        quoit_trace(q, r->trace);
        sql_job_run(&r->job, q, &sink, &outcome);
    }
    quoit_free(q);
    is_sent =
        send_frame(&to_gateway, FRAME_TAIL, buf_slice(&outcome.tail.out)) &&
        send_frame(&to_gateway, FRAME_STATUS, slice_of(&outcome.status, sizeof(outcome.status)));
    buf_deinit(&outcome.tail.out);
    return is_sent;
}

int sql_child_main(void)
{
    struct request r = {.job.how = {.size = sizeof(r.job.how), .process_heap_bytes = HEAP_BYTES},
                        .security = {.size = sizeof(r.security)}};
    struct buf frame = {0};
    bool is_ok = confine() && receive_frame(&to_gateway, &frame) == FRAME_JOB;
    struct codec codec = {.in = buf_slice(&frame)};

    quoit_config_init(&r.config);
    /* The gateway may have died before PR_SET_PDEATHSIG. */
    is_ok = is_ok && code_request(&codec, &r) && getppid() == r.gateway && serve(&r);
    free(codec.parameters);
    buf_deinit(&frame);
    return is_ok ? EXIT_SUCCESS : EXIT_FAILURE;
}

/* ---- the gateway --------------------------------------------------------------------------- */

/* The child inherits this thread's blocked signals, so a SIGTERM to the whole process group lets
 * it finish. Returns 0 or an errno. */
static int spawn(int fd, pid_t *ret)
{
    static const char *const kept[] = {
        "TMPDIR=",      "LD_LIBRARY_PATH=", "OPENSSL_CONF=",  "LOCALDOMAIN=",
        "RES_OPTIONS=", "ASAN_OPTIONS=",    "UBSAN_OPTIONS=", "TSAN_OPTIONS="};
    char name[] = "quoit", argument[] = SQL_CHILD_ARGUMENT, *argv[] = {name, argument, NULL};
    char *env[sizeof(kept) / sizeof(kept[0]) + 1] = {0};
    posix_spawn_file_actions_t actions;
    int e = posix_spawn_file_actions_init(&actions);

    if (e)
        return e;
    for (size_t i = 0, n = 0; i < sizeof(kept) / sizeof(kept[0]); i++) {
        char **entry = environ;

        while (*entry && !slice_begins(slice_str(*entry), slice_str(kept[i])))
            entry++;
        if (*entry)
            env[n++] = *entry;
    }
    e = posix_spawn_file_actions_adddup2(&actions, fd, STDIN_FILENO);
    if (!e) /* this very binary, even after an upgrade has replaced its file */
        e = posix_spawn(ret, "/proc/self/exe", &actions, NULL, argv, env);
    posix_spawn_file_actions_destroy(&actions);
    return e;
}

static int start(struct channel *c, pid_t *ret)
{
    const struct timeval tick = {.tv_usec = POOL_TICK_MS * 1000L};
    int fds[2], e;

    /* Otherwise a child could read the gateway's memory through /proc. */
    if (prctl(PR_SET_DUMPABLE, 0L) < 0 ||
        socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds) < 0)
        return errno;
    setsockopt(fds[0], SOL_SOCKET, SO_RCVTIMEO, &tick, sizeof(tick));
    setsockopt(fds[0], SOL_SOCKET, SO_SNDTIMEO, &tick, sizeof(tick));
    e = spawn(fds[1], ret);
    close(fds[1]);
    if (e)
        close(fds[0]);
    else
        c->fd = fds[0];
    return e;
}

static bool send_request(const struct channel *c, struct request *r)
{
    struct buf frame = {0};
    struct codec codec = {.out = &frame};
    bool is_sent = code_request(&codec, r) && send_frame(c, FRAME_JOB, buf_slice(&frame));

    if (frame.data)
        explicit_bzero(frame.data, frame.len);
    buf_deinit(&frame);
    return is_sent;
}

/* True if the child has reported its outcome. */
static bool relay(const struct channel *c, struct sql_outcome *outcome, bool *ret_has_written)
{
    struct buf *body = &outcome->tail.out, status = {0};
    enum frame kind = receive_frame(c, body);
    bool is_reported;

    while (kind == FRAME_ROWS && c->sink->take(c->sink, buf_slice(body)))
        kind = receive_frame(c, body);
    *ret_has_written = kind == FRAME_WRITE && c->sink->begin_writes(c->sink);
    if (*ret_has_written && send_frame(c, FRAME_WRITE, slice_str("")))
        kind = receive_frame(c, body);
    is_reported = kind == FRAME_TAIL && receive_frame(c, &status) == FRAME_STATUS && status.data &&
                  status.len == sizeof(outcome->status);
    if (is_reported)
        slice_put((uint8_t *)&outcome->status, buf_slice(&status));
    else
        buf_deinit(body);
    outcome->status.detail.s[TEXT_BYTES - 1] = '\0';
    buf_deinit(&status);
    return is_reported;
}

void sql_child_run(const struct sql_job *job, const struct exchange *x, struct sql_sink *sink,
                   struct sql_outcome *outcome)
{
    struct request r = {getpid(), *job, x->config->cluster, x->security, x->config->zone,
                        x->trace, NULL};
    char temp_dir[FILE_PATH_BYTES];
    struct channel c = {.fd = -1, .sink = sink};
    bool has_written = false;
    pid_t pid = 0;
    int e = start(&c, &pid);

    if (c.fd < 0) {
        sql_outcome_fail(outcome, -QUOIT_ERR_OVERLOADED,
                         text_format("cannot start a process for SQLite: %s", strerror(e)).s);
        return;
    }
    /* Without one, only a statement that needs temporary files fails. */
    if (file_path(file_temporary_dir(), "quoit-sql-XXXXXX", temp_dir) == 0)
        r.temp_dir = mkdtemp(temp_dir);
    if (job->how.deadline_ms == 0 || job->how.deadline_ms > DEADLINE_MS)
        r.job.how.deadline_ms = DEADLINE_MS;
    c.until_ms = clock_ms() + r.job.how.deadline_ms + GRACE_MS;
    if (!send_request(&c, &r) || !relay(&c, outcome, &has_written)) {
        if (clock_ms() >= c.until_ms)
            sql_outcome_fail(outcome, -QUOIT_ERR_DEADLINE, "the statement's deadline has passed");
        else
            sql_outcome_fail(outcome, -QUOIT_ERR_INTERNAL, "the statement's process has died");
        if (has_written)
            outcome->status.code = -QUOIT_ERR_UNKNOWN_OUTCOME;
    }
    kill(pid, SIGKILL);
    waitpid(pid, NULL, 0);
    close(c.fd);
    if (r.temp_dir)
        rmdir(r.temp_dir);
}
