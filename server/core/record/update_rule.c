/* update_rule: see update_rule.h. A counter is decimal text, so that any client can read it with a
 * get: an optional minus sign and digits, nothing before or after. */
#include "server/core/record/update_rule.h"

#include "proto/base/err.h"
#include "server/base/decimal.h"
#include "server/core/record/patch_rule.h"

/* False for Redis commands, whose write is not made here. */
static bool may_write(const struct wire_update *update)
{
    return update->kind < UPDATE_GET || update->kind == UPDATE_PATCH;
}

/* True if the new value is computed from the present one. */
static bool edits(const struct wire_update *update)
{
    return update->kind == UPDATE_ADD || update->kind == UPDATE_PATCH;
}

bool update_rule_looks(const struct wire_update *update)
{
    return update->kind != UPDATE_PUT || update->condition != IF_ANY || update->gives_old ||
           update->keeps_life;
}

bool update_rule_adds_data(const struct wire_update *update)
{
    return update->kind != UPDATE_DELETE && update->kind != UPDATE_EXPIRE;
}

bool update_rule_needs_time(const struct wire_update *update, uint64_t bucket_ttl_ms)
{
    if (update->kind == UPDATE_DELETE || !may_write(update))
        return false;
    return wire_life_is_set(&update->life) ? !update->life.forever : bucket_ttl_ms != 0;
}

/* An absent key counts as 0. False: the value is no number. */
static bool number_of(const struct state *present, int64_t *ret)
{
    *ret = 0;
    return !present || decimal_read(present->value, ret);
}

/* That of a value is its version, whose actor is a term and never 0. That of an absent key is the
 * latest stamp of its tombstone, without an actor. */
struct wire_update_result update_rule_watch(const struct update_rule_input *in)
{
    struct wire_update_result result = {
        .done = true, .existed = in->present != NULL, .version.hlc = state_stamp(in->record)};

    if (in->present)
        result.version = state_shown_version(in->present);
    return result;
}

static bool is_unchanged(const struct update_rule_input *in, struct version watched)
{
    if (!watched.hlc || (in->present != NULL) != (watched.actor != 0))
        return false;
    if (in->present)
        return version_compare(state_shown_version(in->present), watched) == 0;
    return in->record && state_shown_version(in->record).hlc <= watched.hlc;
}

static bool holds(const struct update_rule_input *in)
{
    const struct wire_update *update = in->update;
    const struct state *present = in->present;
    struct version shown = {0};
    int64_t n;

    if (present)
        shown = state_shown_version(present);
    switch ((enum wire_condition)update->condition) {
    case IF_ANY:
        return true;
    case IF_ABSENT:
        return !present;
    case IF_PRESENT:
        return present != NULL;
    case IF_VERSION:
        return shown.hlc && shown.hlc == update->if_version.hlc &&
               (!update->if_version.actor || shown.actor == update->if_version.actor);
    case IF_VALUE:
        return present && slice_equal(present->value, update->if_value);
    case IF_AT_LEAST:
        return number_of(present, &n) && n >= update->at_least;
    case IF_NOT_AFTER:
        return shown.hlc <= update->if_version.hlc;
    case IF_UNCHANGED:
        return is_unchanged(in, update->if_version);
    case IF_MATCHES:
        return patch_rule_matches(in);
    case IF_INTEGER:
        return !present || decimal_read_shortest(present->value, &n);
    }
    return false;
}

static int add(const struct update_rule_input *in, struct ruling *ret)
{
    uint8_t digits[DECIMAL_BYTES], *to = (uint8_t *)ret->sum;
    int64_t n;

    if (!number_of(in->present, &n))
        return -ERR_NOT_NUMBER;
    if (__builtin_add_overflow(n, in->update->amount, &n))
        return -ERR_OVERFLOW;
    ret->next.value = slice_keep(&to, decimal_write(n, digits));
    ret->result.value = ret->next.value;
    return 0;
}

/* The moment of the value that the update writes; 0: none. */
static uint64_t moment_of(const struct update_rule_input *in)
{
    const struct wire_update *u = in->update;
    bool is_set = wire_life_is_set(&u->life);
    uint64_t ttl_ms = is_set ? u->life.ttl_ms : in->bucket_ttl_ms;

    if (in->present && (u->keeps_life || (edits(u) && !is_set)))
        return in->present->expires_ms;
    if (!ttl_ms)
        return u->life.expires_ms;
    return in->time_ms < LIMIT_EXPIRES_MS - ttl_ms ? in->time_ms + ttl_ms : LIMIT_EXPIRES_MS;
}

static void tell_moment(uint64_t expires_ms, uint64_t time_ms, struct wire_update_result *result)
{
    result->expires_ms = expires_ms;
    result->ttl_ms = expires_ms > time_ms ? expires_ms - time_ms : expires_ms != 0;
}

/* True if the update would take the text of a hash or set for a string. */
static bool needs_string(const struct wire_update *u)
{
    return edits(u) || u->condition == IF_VALUE || u->condition == IF_MATCHES ||
           u->condition == IF_AT_LEAST || (u->gives_old && !u->any_type);
}

/* The text of a hash or set is left out for a client that would take it for a string. */
static void show(const struct update_rule_input *in, struct wire_update_result *result)
{
    result->type = in->present->type;
    if (!result->type || in->update->any_type || !update_kind_writes(in->update->kind))
        result->value = in->present->value;
}

/* The result of an update that writes nothing. A delete of nothing is done all the same. */
static void leave(const struct update_rule_input *in, bool done, struct wire_update_result *result)
{
    result->done = done;
    if (!in->present && in->record && in->update->condition == IF_UNCHANGED)
        result->version.hlc = state_shown_version(in->record).hlc; /* T17: it holds for this one */
    if (!in->present)
        return;
    result->version = state_shown_version(in->present);
    if (in->update->condition != IF_NOT_AFTER && in->update->condition != IF_INTEGER &&
        in->update->kind != UPDATE_COMMANDS)
        show(in, result);
    tell_moment(in->present->expires_ms, in->time_ms, result);
}

static bool creates(const struct wire_update *u, struct slice value)
{
    return u->kind == UPDATE_PUT || u->kind == UPDATE_ADD || patch_rule_has(u, value, PATCH_UPSERT);
}

int update_rule_apply(const struct update_rule_input *in, struct ruling *ret)
{
    const struct wire_update *u = in->update;
    bool is_met = holds(in);
    int64_t n;

    ret->result = (struct wire_update_result){.done = true, .existed = in->present != NULL};
    ret->made = NULL;
    ret->shrinks = false;
    if (in->present && in->present->type && needs_string(u)) {
        ret->writes = false;
        return -ERR_WRONG_TYPE;
    }
    ret->writes = is_met && (in->present ? may_write(u) : creates(u, in->value));
    if (!ret->writes) {
        leave(in, is_met && u->kind != UPDATE_EXPIRE && u->kind != UPDATE_PATCH, &ret->result);
        if (update_reads_fields(u) && patch_rule_fault(u, in->value))
            return -ERR_BAD_REQUEST;
        return u->condition == IF_AT_LEAST && !number_of(in->present, &n) ? -ERR_NOT_NUMBER : 0;
    }
    ret->next = (struct state){.kind = STATE_STRONG, .deleted = u->kind == UPDATE_DELETE};
    if (in->present && u->gives_old)
        show(in, &ret->result);
    if (u->kind == UPDATE_DELETE)
        return 0;
    ret->next.value = in->present && u->kind == UPDATE_EXPIRE ? in->present->value : in->value;
    ret->next.type = in->present && u->kind == UPDATE_EXPIRE ? in->present->type : u->type;
    ret->next.expires_ms = moment_of(in);
    tell_moment(ret->next.expires_ms, in->time_ms, &ret->result);
    if (u->kind == UPDATE_PATCH)
        return patch_rule_edit(in, ret);
    return u->kind == UPDATE_ADD ? add(in, ret) : 0;
}

bool update_rule_shows_old(const struct wire_update *update)
{
    return update->gives_old && update->condition != IF_VALUE && update->condition != IF_ABSENT;
}

bool update_rule_recall(const struct wire_update *update, struct slice value,
                        const struct state *written, uint64_t time_ms,
                        struct wire_update_result *ret)
{
    *ret = (struct wire_update_result){
        .done = true,
        .existed = !creates(update, value) ||
                   (update->condition == IF_AT_LEAST  ? update->at_least > 0
                    : update->condition == IF_MATCHES ? update->kind != UPDATE_PATCH
                                                      : update->condition > IF_ABSENT),
        .version = state_shown_version(written)};
    /* The tombstone of an expired value has lost the moment, but 0 would say "never". */
    tell_moment(written->deleted && update->kind != UPDATE_DELETE ? time_ms : written->expires_ms,
                time_ms, ret);
    if (update->kind == UPDATE_ADD || patch_rule_has(update, value, PATCH_GIVES_NEW)) {
        ret->value = written->value;
        return !state_is_gone(written);
    }
    if (update->gives_old && update->condition == IF_VALUE)
        ret->value = update->if_value;
    return !update_rule_shows_old(update);
}
