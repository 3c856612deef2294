/* lease: see lease.h. */
#include "client/command/lock/lease.h"

#include "proto/os/clocks.h"

#include <errno.h>
#include <inttypes.h>
#include <pwd.h>
#include <stdio.h>
#include <sys/random.h>
#include <time.h>
#include <unistd.h>

#define CLOCKS_MS 1000u  /* two nodes may disagree by this about a moment of expiry */
#define DRIFT_SHARE 100u /* this machine's clock may run slow by one part in this number */
#define GRACE_SHARE 10u /* one part in this number of the time to live lies between TERM and KILL */
#define GRACE_MS_MAX 10000u

uint64_t lease_now_ms(void)
{
    return clock_read_ms(CLOCK_BOOTTIME);
}

struct lease_moments lease_moments(uint64_t since_ms, uint64_t ttl_ms)
{
    uint64_t kill_ms = since_ms + ttl_ms - CLOCKS_MS - ttl_ms / DRIFT_SHARE;
    uint64_t grace_ms = ttl_ms / GRACE_SHARE < GRACE_MS_MAX ? ttl_ms / GRACE_SHARE : GRACE_MS_MAX;

    return (struct lease_moments){
        .renew_ms = since_ms + ttl_ms / 3, .stop_ms = kill_ms - grace_ms, .kill_ms = kill_ms};
}

int lease_name_holder(struct lease *l)
{
    const struct passwd *user = getpwuid(geteuid());
    char host[65] = "", uid[16];

    if (getrandom(&l->random, sizeof(l->random), 0) != sizeof(l->random))
        return -errno;
    gethostname(host, sizeof(host) - 1);
    snprintf(uid, sizeof(uid), "%u", (unsigned)geteuid());
    snprintf(l->holder, sizeof(l->holder), "%.64s@%s pid %d %016" PRIx64,
             user ? user->pw_name : uid, host, (int)getpid(), l->random);
    return 0;
}

static bool shows_holder(const struct lease *l, const struct quoit_result *r)
{
    return slice_equal(slice_of(r->value, r->value_len), slice_str(l->holder));
}

/* After an unknown outcome: a key that is found becomes a conflict, whoever holds it. */
static void look(struct lease *l, struct quoit_result *ret)
{
    if (quoit_get(l->q, l->key.data, l->key.len, &l->options, ret) == 0) {
        ret->code = QUOIT_CONFLICT;
        return;
    }
    ret->text = "the request for it got no answer";
    ret->code = -QUOIT_ERR_UNKNOWN_OUTCOME;
}

int lease_take(struct lease *l, struct quoit_result *ret)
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
    if (code == 0 || (code == -QUOIT_ERR_UNKNOWN_OUTCOME && !l->may_hold)) {
        l->may_hold = true;
        l->since_ms = sent_ms;
    }
    if (code == -QUOIT_ERR_UNKNOWN_OUTCOME)
        look(l, ret);
    if (ret->code == QUOIT_CONFLICT && l->may_hold && shows_holder(l, ret))
        ret->code = 0;
    if (ret->code == 0)
        l->version = ret->version;
    return ret->code;
}

static struct quoit_update if_ours(const struct lease *l, enum quoit_update_kind kind)
{
    return (struct quoit_update){.size = sizeof(struct quoit_update),
                                 .kind = kind,
                                 .condition = QUOIT_IF_VALUE,
                                 .if_value = l->holder,
                                 .if_value_len = strlen(l->holder)};
}

int lease_renew(struct lease *l, uint64_t until_ms, struct quoit_result *ret)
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

int lease_release(struct lease *l, struct quoit_result *ret)
{
    struct quoit_update release = if_ours(l, QUOIT_UPDATE_DEL);
    int code = quoit_update(l->q, l->key.data, l->key.len, &release, &l->options, ret);

    if (code != -QUOIT_ERR_UNKNOWN_OUTCOME)
        return code;
    /* Most likely the next holder has written since. After either answer the key is not ours. */
    if (quoit_update(l->q, l->key.data, l->key.len, &release, &l->options, ret) == QUOIT_CONFLICT)
        ret->code = 0;
    return ret->code;
}
