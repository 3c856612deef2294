/* lease: acquires, renews and releases a lock. See lease.h.
 *
 * The key's value identifies the holder and is unique. Renewal and release are conditional on it,
 * so they never affect another holder's lock, however late they arrive.
 */
#include "client/library/lease.h"

#include <poll.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "proto/base/backoff.h"
#include "proto/results/sized.h"

#define CLOCKS_MS 1000u  /* two nodes may disagree by this about a moment of expiry */
#define DRIFT_SHARE 100u /* this machine's clock may run slow by one part in this number */
#define GRACE_SHARE 10u  /* the grace is one part in this number of the time to live */
#define GRACE_MS_MAX 10000u
#define PAUSE_MS_FIRST 10u /* between two tries to take the lock; it doubles */
#define PAUSE_MS_MAX 320u
#define RENEW_PAUSE_MS 100u /* after a renewal that failed */
#define NEVER UINT64_MAX

/* ---- life ---------------------------------------------------------------------------------- */

static void name_holder(struct quoit_lease *l)
{
    char host[65] = "", uid[16], buffer[4096];
    struct passwd entry, *user = NULL;

    l->random = client_uv_seed();
    getpwuid_r(geteuid(), &entry, buffer, sizeof(buffer), &user);
    gethostname(host, sizeof(host) - 1);
    snprintf(uid, sizeof(uid), "%u", (unsigned)geteuid());
    snprintf(l->holder, sizeof(l->holder), LOCK_HOLDER_FORMAT, user ? user->pw_name : uid, host,
             (int)getpid(), l->random);
}

int quoit_lease_new(struct quoit *q, const void *key, size_t key_len, uint64_t ttl_ms,
                    const struct quoit_options *options, struct quoit_lease **ret)
{
    struct quoit_options o = options ? *options : (struct quoit_options){0};
    struct quoit_lease *l;

    if (!ret || ttl_ms < QUOIT_LEASE_TTL_MS_MIN)
        return -ERR_BAD_REQUEST;
    l = calloc(1, sizeof(*l) + key_len + o.sort_key_len);
    if (!l)
        return -ERR_NO_MEMORY;
    if (key_len > 0)
        memcpy(l->bytes, key, key_len);
    if (o.sort_key_len > 0)
        o.sort_key = memcpy(l->bytes + key_len, o.sort_key, o.sort_key_len);
    o.level = QUOIT_QUORUM; /* a read at `one` may show a lock that is gone */
    o.timeout_ms = o.timeout_ms ? o.timeout_ms : q->config.timeout_ms;
    l->q = q;
    l->options = o;
    l->key = slice_of(l->bytes, key_len);
    l->ttl_ms = ttl_ms;
    name_holder(l);
    pthread_mutex_init(&l->mutex, NULL);
    *ret = l;
    return 0;
}

void quoit_lease_free(struct quoit_lease *l)
{
    if (l && !handle_is_forked(l->q)) {
        lease_end_thread(l);
        pthread_mutex_destroy(&l->mutex);
    }
    free(l);
}

/* ---- the state ----------------------------------------------------------------------------- */

static uint64_t grace_ms(const struct quoit_lease *l)
{
    return l->ttl_ms / GRACE_SHARE < GRACE_MS_MAX ? l->ttl_ms / GRACE_SHARE : GRACE_MS_MAX;
}

/* Sets the moments that follow from since_ms. */
static void count_from_since(const struct quoit_lease *l, struct quoit_lease_state *ret)
{
    ret->renew_ms = l->since_ms + l->ttl_ms / 3;
    ret->end_ms = l->since_ms + l->ttl_ms - CLOCKS_MS - l->ttl_ms / DRIFT_SHARE;
    ret->stop_ms = ret->end_ms - grace_ms(l);
}

static void say_why(struct quoit_lease *l, const char *why)
{
    snprintf(l->state.why, sizeof(l->state.why), "%s", why);
}

/* Locks the mutex, and notes a loss by time. The clock is read under the mutex, so that no renewal
 * counts after some thread was told that it has come too late. */
static void enter(struct quoit_lease *l)
{
    pthread_mutex_lock(&l->mutex);
    if (l->phase != LEASE_HELD || lease_now_ms() < l->state.stop_ms)
        return;
    l->state.is_lost = true;
    if (!*l->state.why)
        say_why(l, "it was not renewed in time, as this process was held up");
}

static void leave(struct quoit_lease *l)
{
    pthread_mutex_unlock(&l->mutex);
}

/* True if a request that is conditional on the holder was told that the key is not ours. */
static bool says_broken(int code)
{
    return code == QUOIT_CONFLICT || code == -ERR_UNKNOWN_BUCKET;
}

/* Under the mutex. `code` is such an answer, and the handle's last result. */
static void note_broken(struct quoit_lease *l, int code)
{
    uint64_t now_ms = lease_now_ms();

    l->is_broken = l->state.is_lost = true;
    if (l->state.stop_ms > now_ms) {
        l->state.stop_ms = now_ms;
        l->state.end_ms = now_ms + grace_ms(l);
    }
    if (code != QUOIT_CONFLICT)
        say_why(l, "its bucket was dropped");
    else if (quoit_existed(l->q) == QUOIT_EXISTED_YES)
        say_why(l, "it is held by another now");
    else
        say_why(l, "its key was deleted, or has expired");
}

bool quoit_lease_is_held(struct quoit_lease *l)
{
    bool is_held;

    if (handle_is_forked(l->q)) /* the parent's thread may have had the mutex */
        return false;
    enter(l);
    is_held = l->phase == LEASE_HELD && !l->state.is_lost;
    leave(l);
    return is_held;
}

int quoit_lease_state(struct quoit_lease *l, struct quoit_lease_state *ret)
{
    if (!ret || !sized_valid(ret) || handle_is_forked(l->q))
        return -ERR_BAD_REQUEST;
    enter(l);
    sized_write(ret, &l->state, sizeof(l->state));
    leave(l);
    return 0;
}

/* ---- requests ------------------------------------------------------------------------------ */

/* Fills *ret (may be NULL) with a result that comes from no node. Returns `code`. */
static int conclude(int code, const char *text, struct quoit_result *ret)
{
    if (ret)
        *ret = (struct quoit_result){
            .code = code, .text = text, .node = "", .name = "", .software = ""};
    return code;
}

/* Returns why this thread cannot make a blocking request now, or NULL. Static. */
static const char *why_wrong(const struct quoit_lease *l)
{
    const char *why = handle_why_wrong(l->q, &l->options);

    return !why && l->q->in_turn ? HANDLE_IN_CALLBACK : why;
}

static struct quoit_update if_ours(const struct quoit_lease *l, enum quoit_update_kind kind)
{
    return (struct quoit_update){.size = sizeof(struct quoit_update),
                                 .kind = kind,
                                 .condition = QUOIT_IF_VALUE,
                                 .if_value = l->holder,
                                 .if_value_len = strlen(l->holder)};
}

/* Gives the key its whole time to live again. Gives up at `until_ms`. */
static int extend(struct quoit_lease *l, uint64_t until_ms, struct quoit_result *ret)
{
    struct quoit_life life = {.size = sizeof(life), .ttl_ms = l->ttl_ms};
    struct quoit_update renew = if_ours(l, QUOIT_UPDATE_EXPIRE);
    struct quoit_options options = l->options;
    uint64_t sent_ms = lease_now_ms(), left_ms = until_ms > sent_ms ? until_ms - sent_ms : 1;

    renew.life = &life;
    if (left_ms < options.timeout_ms)
        options.timeout_ms = (uint32_t)left_ms;
    if (quoit_update(l->q, l->key.data, l->key.len, &renew, &options, ret) == 0)
        l->since_ms = sent_ms;
    return ret->code;
}

/* ---- taking -------------------------------------------------------------------------------- */

static bool shows_holder(const struct quoit_lease *l, const struct quoit_result *r)
{
    return slice_equal(slice_of(r->value, r->value_len), slice_str(l->holder));
}

/* After an unknown outcome: a key that is found becomes a conflict, whoever holds it. */
static void look(struct quoit_lease *l, struct quoit_result *ret)
{
    if (quoit_get(l->q, l->key.data, l->key.len, &l->options, ret) == 0) {
        ret->code = QUOIT_CONFLICT;
        return;
    }
    ret->text = "the request for it got no answer";
    ret->code = -ERR_UNKNOWN_OUTCOME;
}

/* 0: the key is ours. An unknown outcome is returned only if a read did not clear it up either. */
static int put_key(struct quoit_lease *l, struct quoit_result *ret)
{
    struct quoit_life life = {.size = sizeof(life), .ttl_ms = l->ttl_ms};
    struct quoit_update take = {.size = sizeof(take),
                                .kind = QUOIT_UPDATE_PUT,
                                .condition = QUOIT_IF_ABSENT,
                                .value = l->holder,
                                .value_len = strlen(l->holder),
                                .life = &life};
    uint64_t sent_ms = lease_now_ms();
    int code = quoit_update(l->q, l->key.data, l->key.len, &take, &l->options, ret);

    /* Of several requests in doubt, the first may be the one that is done. */
    if (code == 0 || (code == -ERR_UNKNOWN_OUTCOME && !l->may_hold)) {
        l->may_hold = true;
        l->since_ms = sent_ms;
    }
    if (code == -ERR_UNKNOWN_OUTCOME && !l->q->stop.has_said)
        look(l, ret);
    if (ret->code == QUOIT_CONFLICT && l->may_hold && shows_holder(l, ret))
        ret->code = 0;
    return ret->code;
}

/* One try. 0 means that enough of the lease is left to begin the work. */
static int try_to_take(struct quoit_lease *l, struct quoit_result *ret)
{
    struct quoit_lease_state state = {0};

    if (put_key(l, ret) != 0)
        return ret->code;
    state.version = ret->version;
    count_from_since(l, &state);
    if (lease_now_ms() >= state.renew_ms && extend(l, NEVER, ret) == 0)
        count_from_since(l, &state);
    if (ret->code != 0 || lease_now_ms() >= state.stop_ms)
        return conclude(-ERR_UNKNOWN_OUTCOME, "the cluster answers too slowly for this ttl", ret);
    enter(l);
    l->state = state;
    l->phase = LEASE_HELD;
    leave(l);
    return 0;
}

/* A cluster that has answered once is waited for like a holder. */
static bool may_pass(int code, bool had_answer)
{
    switch (code) {
    case QUOIT_CONFLICT:
    case -ERR_UNKNOWN_OUTCOME:
        return true;
    case -ERR_UNREACHABLE:
    case -ERR_NOT_READY:
    case -ERR_SHUTTING_DOWN:
    case -ERR_TOO_MANY_CONNECTIONS:
    case -ERR_DEADLINE:
    case -ERR_NO_QUORUM:
    case -ERR_OVERLOADED:
    case -ERR_NOT_YET:
    case -ERR_NOT_OWNER:
    case -ERR_TERM:
    case -ERR_CLOCK:
        return had_answer;
    default:
        return false;
    }
}

/* Sleeps until the moment or a signal. False: the program has stopped the call. */
static bool pause_until(struct quoit *q, uint64_t until_ms)
{
    for (;;) {
        uint64_t now_ms = lease_now_ms();

        q->stop.ask_ms = 0; /* now: the requests between the pauses are too quick to ask */
        if (handle_is_to_stop(q))
            return false;
        if (now_ms >= until_ms)
            return true;
        if (poll(NULL, 0, (int)handle_wait_ms(q, until_ms - now_ms)) < 0)
            until_ms = 0;
    }
}

int quoit_lease_take(struct quoit_lease *l, uint64_t wait_ms, quoit_lease_callback tell, void *ctx,
                     struct quoit_result *ret)
{
    uint64_t now_ms = lease_now_ms(), next_ms;
    uint64_t last_ms = wait_ms < NEVER - now_ms ? now_ms + wait_ms : NEVER;
    const char *why = why_wrong(l);
    struct quoit_result own = {0}, *r = ret ? ret : &own;
    bool had_answer = false;

    if (why || l->phase != LEASE_NEW)
        return conclude(-ERR_BAD_REQUEST,
                        why ? why : "a lease can be acquired only once: create another", ret);
    if (!l->q->session.route) /* the lease is to outlast the endpoint that it was taken through */
        session_ring_want(&l->q->session, client_uv_clock());
    handle_begin_wait(l->q);
    for (uint32_t n = 0; try_to_take(l, r) != 0; n++) {
        bool is_limited = r->code == -ERR_OVERLOADED && r->limit;

        now_ms = lease_now_ms();
        had_answer |= is_limited;
        if (!l->q->stop.has_said && (!may_pass(r->code, had_answer) || now_ms >= last_ms))
            break;
        had_answer |= r->code == QUOIT_CONFLICT;
        next_ms = now_ms +
                  backoff_jitter(backoff_ms(PAUSE_MS_FIRST, PAUSE_MS_MAX, n), l->random ^ now_ms);
        next_ms += is_limited ? r->actual : 0;
        if (l->q->stop.has_said || (tell && !tell(r, ctx)) ||
            !pause_until(l->q, next_ms < last_ms ? next_ms : last_ms) || (tell && !tell(r, ctx)))
            return conclude(l->may_hold ? -ERR_UNKNOWN_OUTCOME : -ERR_CLOSED, SESSION_STOPPED, ret);
    }
    return r->code;
}

/* ---- holding and releasing ----------------------------------------------------------------- */

/* The result of a renewal of a lease that is lost. */
static int conclude_lost(const struct quoit_lease *l, struct quoit_result *ret)
{
    return l->is_broken ? conclude(QUOIT_CONFLICT, "", ret)
                        : conclude(-ERR_DEADLINE, "the lease has run out", ret);
}

/* A renewal whose outcome is unknown counts as not done. */
int quoit_lease_renew(struct quoit_lease *l, struct quoit_result *ret)
{
    const char *why = why_wrong(l);
    struct quoit_result own = {0}, *r = ret ? ret : &own;

    if (why || l->phase != LEASE_HELD)
        return conclude(-ERR_BAD_REQUEST, why ? why : "the lease is not taken", ret);
    if (!quoit_lease_is_held(l))
        return conclude_lost(l, ret);
    extend(l, l->state.stop_ms, r);
    enter(l);
    if (says_broken(r->code)) {
        note_broken(l, r->code);
    } else if (r->code == 0 && l->state.is_lost) {
        conclude_lost(l, r);
    } else if (r->code == 0) {
        count_from_since(l, &l->state);
        say_why(l, "");
    } else {
        l->state.renew_ms = lease_now_ms() + RENEW_PAUSE_MS;
        if (!l->q->stop.has_said)
            snprintf(l->state.why, sizeof(l->state.why), "it could not be renewed in time (%s)",
                     r->text);
    }
    leave(l);
    return r->code;
}

static int delete_key(struct quoit_lease *l, struct quoit_result *ret)
{
    struct quoit_update release = if_ours(l, QUOIT_UPDATE_DEL);
    int code = quoit_update(l->q, l->key.data, l->key.len, &release, &l->options, ret);

    if (code != -ERR_UNKNOWN_OUTCOME || l->q->stop.has_said)
        return code;
    /* Most likely the next holder has written since. After either answer the key is not ours. */
    if (quoit_update(l->q, l->key.data, l->key.len, &release, &l->options, ret) == QUOIT_CONFLICT)
        ret->code = 0;
    return ret->code;
}

int quoit_lease_release(struct quoit_lease *l, struct quoit_result *ret)
{
    struct quoit_result own = {0}, *r = ret ? ret : &own;
    const char *why;
    bool was_held;

    if (!handle_is_forked(l->q))
        lease_end_thread(l);
    why = why_wrong(l);
    if (why)
        return conclude(-ERR_BAD_REQUEST, why, ret);
    enter(l);
    was_held = l->phase == LEASE_HELD;
    l->phase = LEASE_RELEASED;
    leave(l);
    if (l->is_broken || !l->may_hold)
        return conclude(l->is_broken ? QUOIT_CONFLICT : 0, "", ret);
    l->may_hold = delete_key(l, r) < 0;
    enter(l);
    /* After end_ms the key may have expired while this call was waiting. */
    if (says_broken(r->code) && was_held && lease_now_ms() < l->state.end_ms)
        note_broken(l, r->code);
    leave(l);
    return r->code;
}
