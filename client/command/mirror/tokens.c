/* tokens: keeps each bucket's resume token in a strong bucket of the target.
 *
 *     key    the id of the target's bucket; sort key: the tenant
 *     value  the standby's `since`, a blank, and the token, which may be empty
 *
 * Every write is conditional on the version, and a run first rewrites the record. So a late write
 * of an earlier run fails.
 *
 * A full target takes no such write. A run that only deletes needs none, since a delete that the
 * source has made too leaves every token valid. To forget a token, it deletes the record.
 */
#include <inttypes.h>
#include <stdlib.h>

#include "client/command/mirror/mirror.h"
#include "client/library/watch_history.h"

static struct quoit_options options_of(const struct mirror *m)
{
    return (struct quoit_options){
        .bucket = m->token_bucket, .sort_key = m->tenant.data, .sort_key_len = m->tenant.len};
}

static void on_stored(struct quoit *q, const struct quoit_result *r, void *mirrored)
{
    const struct quoit_result conflict = {.code = -QUOIT_ERR_STANDBY,
                                          .text = "somebody else has changed its resume token"};
    struct mirrored *b = mirrored;

    b->token_version = r->version;
    b->mirror->must_restart |= r->code != 0;
    b->mirror->is_full |= r->code == -QUOIT_ERR_NO_SPACE;
    mirror_done(q, r->code > 0 ? &conflict : r, b);
}

void tokens_store(struct mirrored *b, const char *token)
{
    struct mirror *m = b->mirror;
    struct text key = text_format("%" PRIu32, b->target);
    struct quoit_options options = options_of(m);
    char *kept = token ? strdup(token) : NULL, *value = NULL;
    int len = asprintf(&value, "%" PRIu64 " %s", b->since, kept ? kept : ""),
        r = -QUOIT_ERR_NO_MEMORY;
    struct quoit_update update = {.size = sizeof(update),
                                  .condition =
                                      b->token_version.hlc ? QUOIT_IF_VERSION : QUOIT_IF_ABSENT,
                                  .value = value,
                                  .value_len = (size_t)len,
                                  .if_version = b->token_version};

    free(b->token);
    b->token = kept;
    if (b->feeds.n > 0)
        b->history = watch_history_id(b->feeds.sources[0].watch);
    if (len >= 0) {
        quoit_set_mirror(m->to.q, 0);
        r = m->is_full ? quoit_del_async(m->to.q, key.s, strlen(key.s), &options, on_stored, b)
                       : quoit_update_async(m->to.q, key.s, strlen(key.s), &update, &options,
                                            on_stored, b);
        quoit_set_mirror(m->to.q, m->run);
        free(value);
    }
    m->must_restart |= r < 0;
    mirror_sent(b, r);
}

int tokens_forget(struct mirrored *b)
{
    if (!b->token)
        return mirror_check(b->mirror);
    if (b->feeds.n == 0 && !b->resume)
        b->resume = strdup(b->token);
    tokens_store(b, NULL);
    return mirror_await(b->mirror, b->mirror->to.q);
}

int tokens_renew_history(struct mirrored *b)
{
    struct quoit_watch *watch = b->feeds.sources[0].watch;

    if (!b->token || watch_history_id(watch) == b->history)
        return CLI_OK;
    tokens_store(b, b->mirror->is_full ? NULL : watch_renew_token(watch, b->token));
    return mirror_await(b->mirror, b->mirror->to.q);
}

/* A failure only leaves a record that nobody reads. */
void tokens_delete(struct mirror *m, uint32_t bucket)
{
    struct text key = text_format("%" PRIu32, bucket);
    struct quoit_options options = options_of(m);

    quoit_set_mirror(m->to.q, 0);
    quoit_del(m->to.q, key.s, strlen(key.s), &options, NULL);
    quoit_set_mirror(m->to.q, m->run);
}

/* Where the token begins in a record that was read. 0: it has none for this `since`. */
static size_t token_offset(const struct quoit_result *r, uint64_t since)
{
    struct text head = text_format("%" PRIu64 " ", since);
    size_t n = strlen(head.s);

    return r->code == 0 && r->value_len > n && !memcmp(r->value, head.s, n) ? n : 0;
}

bool tokens_is_missing(const struct mirror *m, const struct quoit_standby *role)
{
    struct text key = text_format("%" PRIu32, role->bucket);
    struct quoit_options options = options_of(m);
    struct quoit_result r;

    if (quoit_bucket_id(m->to.q, MIRROR_OWN_BUCKET, &options.bucket, NULL, &r) < 0)
        return r.code == -QUOIT_ERR_UNKNOWN_BUCKET;
    return quoit_get(m->to.q, key.s, strlen(key.s), &options, &r) >= 0 &&
           !token_offset(&r, role->since);
}

static void on_loaded(struct quoit *q, const struct quoit_result *r, void *mirrored)
{
    struct mirrored *b = mirrored;
    size_t n = token_offset(r, b->since);
    char *token = n ? strndup((const char *)r->value + n, r->value_len - n) : NULL;

    if (r->code == 0) {
        b->token_version = r->version;
        b->is_empty = false; /* another mirror has created it at the same time */
    }
    if (r->code >= 0 && (!b->mirror->is_full || (r->code == 0 && !token))) {
        tokens_store(b, token);
        free(token);
    } else {
        free(b->token);
        b->token = token;
    }
    mirror_done(q, r, b);
}

int tokens_load(struct mirror *m)
{
    struct quoit_options options = options_of(m);

    for (struct mirrored *b = m->buckets; b; b = b->next) {
        struct text key = text_format("%" PRIu32, b->target);

        if (b->target && !b->token_version.hlc)
            mirror_sent(b, quoit_get_async(m->to.q, key.s, strlen(key.s), &options, on_loaded, b));
    }
    return mirror_await(m, m->to.q);
}

int tokens_create_bucket(struct mirror *m)
{
    struct quoit_bucket bucket = {.kind = QUOIT_BUCKET_STRONG, .name = MIRROR_OWN_BUCKET};
    struct quoit_result r;

    m->n_orders++;
    quoit_set_mirror(m->to.q, 0);
    if (quoit_buckets(m->to.q, QUOIT_BUCKET_CREATE, &bucket, NULL, NULL, &r) == 0)
        quoit_bucket_id(m->to.q, bucket.name, &m->token_bucket, NULL, &r);
    quoit_set_mirror(m->to.q, m->run);
    return mirror_judge(m, m->to.q, bucket.name, &r);
}
