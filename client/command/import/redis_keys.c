/* redis_keys: see redis_keys.h. */
#include "client/command/import/redis_keys.h"

#include <inttypes.h>
#include <stdlib.h>

#include "client/command/import/mistakes.h"
#include "proto/collection.h"
#include "proto/err.h"
#include "proto/number.h"

#define SCAN_COUNT "1000"
/* Bytes of the values of one pipeline, which Redis holds in its memory until they are read. */
#define PIPELINE_BYTES (16u << 20)
#define TRIES 3u /* for a key whose type changes */
/* A hash or set that fits takes less memory in Redis than the first, plus the second for each of
 * its entries. */
#define MEMORY_BYTES_MAX (4ull * LIMIT_COLLECTION_BYTES)
#define MEMORY_ENTRY_BYTES 256u
#define ENTRY_BYTES_MIN 3u /* "0:," */

static const struct {
    const char *name, *words;
} fates[] = {
#define FATE_ROW(id, name, words) {name, words},
    REDIS_FATES(FATE_ROW)
#undef FATE_ROW
};

enum step {
    STEP_TYPE,
    STEP_LENGTH,
    STEP_MEMORY,
    STEP_VALUE,
    STEP_DONE
};

static const char *const commands[STEP_DONE][TYPE_SET + 1] = {
    {"TYPE %b", "TYPE %b", "TYPE %b"},
    {"STRLEN %b", "HLEN %b", "SCARD %b"},
    {NULL, "MEMORY USAGE %b SAMPLES 0", "MEMORY USAGE %b SAMPLES 0"},
    {"GET %b", "HGETALL %b", "SMEMBERS %b"}};

struct item {
    struct line_record record;
    enum step step;
    uint64_t size; /* its length; after STEP_MEMORY its bytes in Redis */
    unsigned n_tries;
};

static struct slice text_of(const redisReply *reply)
{
    return slice_of((const uint8_t *)reply->str, reply->str ? reply->len : 0);
}

static void end_item(struct redis_keys *r, struct item *it, enum redis_fate fate)
{
    const char *words = fates[fate].words;

    it->step = STEP_DONE;
    r->n_keys++;
    r->n_of[fate]++;
    if (fate <= FATE_SET)
        r->link.is_over |= !r->to.record(r->to.ctx, r->n_keys, &it->record, (struct slice){0});
    else if (fate != FATE_GONE)
        r->link.is_over |= !r->to.mistake(
            r->to.ctx, r->n_keys, mistakes_of_key(it->record.key, words).s, (struct slice){0});
}

static void take_type(struct redis_keys *r, struct item *it, const char *name)
{
    enum redis_fate type = FATE_STRING;

    while (type < FATE_OTHER && strcmp(name, fates[type].name) != 0)
        type++;
    if (type > FATE_SET) {
        end_item(r, it, strcmp(name, "none") ? type : FATE_GONE);
        return;
    }
    it->record.type = (enum value_type)type;
    it->step = STEP_LENGTH;
}

static void take_size(struct redis_keys *r, struct item *it, uint64_t size)
{
    uint64_t max = it->step == STEP_MEMORY ? MEMORY_BYTES_MAX + it->size * MEMORY_ENTRY_BYTES
                   : it->record.type       ? LIMIT_COLLECTION_BYTES / ENTRY_BYTES_MIN
                                           : QUOIT_VALUE_BYTES_MAX;

    it->size = size;
    it->step = it->record.type ? it->step + 1 : STEP_VALUE;
    if (size > max)
        end_item(r, it, FATE_LARGE_STRING + it->record.type);
}

/* 0, -ERR_VALUE_TOO_LARGE or -ERR_NO_MEMORY. Nothing is appended for a collection that is gone. */
static int build_value(const redisReply *reply, uint8_t type, struct buf *out)
{
    size_t width = type == TYPE_HASH ? 2 : 1, n = reply->elements / width;
    struct collection_entry *entries;
    int rc;

    if (type == TYPE_STRING)
        return reply->len > QUOIT_VALUE_BYTES_MAX ? -ERR_VALUE_TOO_LARGE
                                                  : buf_append_slice(out, text_of(reply));
    if (n == 0)
        return 0;
    if (!(entries = calloc(n, sizeof(*entries))))
        return -ERR_NO_MEMORY;
    for (size_t i = 0; i < n; i++) {
        entries[i].name = text_of(reply->element[i * width]);
        if (type == TYPE_HASH)
            entries[i].value = text_of(reply->element[i * width + 1]);
    }
    rc = collection_build(entries, n, type == TYPE_HASH, out);
    free(entries);
    return rc;
}

/* ttl_ms: as of PTTL, -1 for ever and -2 for a key that is gone. */
static void take_value(struct redis_keys *r, struct item *it, const redisReply *reply,
                       long long ttl_ms, uint64_t asked_ms)
{
    CLEANUP(buf_deinit) struct buf value = {0};
    uint8_t type = (uint8_t)it->record.type;
    int rc = build_value(reply, type, &value);

    it->record.value = buf_slice(&value);
    it->record.expires_ms = ttl_ms < 0 ? 0 : min_u64(asked_ms + (uint64_t)ttl_ms, LIMIT_EXPIRES_MS);
    if (rc == -ERR_NO_MEMORY)
        redis_link_fail(&r->link, "cannot be read: out of memory");
    else if (rc < 0)
        end_item(r, it, FATE_LARGE_STRING + type);
    else
        end_item(r, it, ttl_ms < -1 || (type && value.len == 0) ? FATE_GONE : type);
}

static void take_reply(struct redis_keys *r, struct item *it, uint64_t asked_ms)
{
    struct redis_link *l = &r->link;
    const redisReply *reply = redis_link_read(l);
    long long ttl_ms = -1;

    if (it->step == STEP_VALUE && redis_link_expects(l, reply, REDIS_REPLY_INTEGER)) {
        ttl_ms = reply->integer;
        reply = redis_link_read(l);
    }
    if (!reply || l->is_over)
        return;
    if (it->step == STEP_MEMORY && reply->type == REDIS_REPLY_ERROR)
        take_size(r, it, LIMIT_COLLECTION_BYTES); /* many hosts forbid MEMORY */
    else if (redis_reply_is_error(reply, "NOPERM"))
        end_item(r, it, FATE_DENIED);
    else if (redis_reply_is_error(reply, "WRONGTYPE") && ++it->n_tries < TRIES)
        it->step = STEP_TYPE;
    else if (it->n_tries == TRIES || reply->type == REDIS_REPLY_NIL)
        end_item(r, it, it->n_tries == TRIES ? FATE_CHANGING : FATE_GONE);
    else if (it->step == STEP_TYPE && redis_link_expects(l, reply, REDIS_REPLY_STATUS))
        take_type(r, it, reply->str);
    else if (it->step < STEP_VALUE && redis_link_expects(l, reply, REDIS_REPLY_INTEGER))
        take_size(r, it, (uint64_t)reply->integer);
    else if (redis_link_expects(l, reply, it->record.type ? REDIS_REPLY_ARRAY : REDIS_REPLY_STRING))
        take_value(r, it, reply, ttl_ms, asked_ms);
}

/* Takes the first items one step on, in one pipeline. Returns how many of the first are done. */
static size_t run_step(struct redis_keys *r, struct item *items, size_t n)
{
    uint64_t asked_ms = clock_wall_ms(), bytes = 0;
    size_t n_asked, n_done = 0;

    for (n_asked = 0; n_asked < n && bytes < PIPELINE_BYTES; n_asked++) {
        const struct item *it = &items[n_asked];
        struct slice key = it->record.key;

        if (it->step == STEP_VALUE) {
            redis_link_send(&r->link, "PTTL %b", key.data, key.len);
            bytes += it->size;
        }
        if (it->step != STEP_DONE)
            redis_link_send(&r->link, commands[it->step][it->record.type], key.data, key.len);
    }
    for (size_t i = 0; i < n_asked; i++)
        if (items[i].step != STEP_DONE)
            take_reply(r, &items[i], asked_ms);
    while (n_done < n && items[n_done].step == STEP_DONE)
        n_done++;
    return n_done;
}

static void read_batch(struct redis_keys *r, const redisReply *keys)
{
    struct item *items = calloc(keys->elements + 1, sizeof(*items));

    if (!items) {
        redis_link_fail(&r->link, "cannot be read: out of memory");
        return;
    }
    for (size_t i = 0; i < keys->elements && !r->link.is_over; i++) {
        struct slice key = items[i].record.key = text_of(keys->element[i]);

        if (key.len == 0 || key.len > QUOIT_KEY_BYTES_MAX)
            end_item(r, &items[i], key.len ? FATE_LONG_KEY : FATE_EMPTY_KEY);
    }
    for (size_t at = 0; at < keys->elements && !r->link.is_over;)
        at += run_step(r, items + at, keys->elements - at);
    free(items);
}

void redis_keys_read(struct redis_keys *r)
{
    struct redis_link *l = &r->link;
    struct text cursor = {"0"};
    redisReply *page;

    do {
        redis_link_send(l, "SCAN %s COUNT " SCAN_COUNT, cursor.s);
        if (!redis_link_expects(l, redis_link_read(l), REDIS_REPLY_ARRAY))
            return;
        page = l->reply; /* its keys have to outlast the next replies */
        l->reply = NULL;
        if (page->elements != 2) {
            redis_link_fail(l, "has given an answer of the wrong type");
        } else if (redis_link_expects(l, page->element[0], REDIS_REPLY_STRING) &&
                   redis_link_expects(l, page->element[1], REDIS_REPLY_ARRAY)) {
            cursor = text_format("%s", page->element[0]->str);
            read_batch(r, page->element[1]);
        }
        freeReplyObject(page);
    } while (!l->is_over && strcmp(cursor.s, "0") != 0);
}

/* INFO has a line like "db3:keys=12,expires=0" for each database with keys. */
static void take_info(struct redis_keys *r, const char *info)
{
    if (strstr(info, "\ncluster_enabled:1"))
        redis_link_fail(
            &r->link,
            "is a node of a Redis Cluster, which import cannot read. Load the dump.rdb of "
            "each master into a plain redis-server, and import from those");
    for (const char *at = info; (at = strstr(at + 1, "\ndb"));) {
        char *end;
        uint64_t database = strtoull(at + 3, &end, 10);
        uint64_t n = strncmp(end, ":keys=", 6) ? 0 : strtoull(end + 6, NULL, 10);

        if (n > 0 && database == r->link.database)
            r->n_expected = n;
        else if (n > 0)
            text_append(&r->others, "%s/%" PRIu64 " (%s)", *r->others.s ? ", " : "", database,
                        text_counted(n, "key").s);
    }
}

int redis_keys_open(struct redis_keys *r, const char *url)
{
    struct redis_link *l = &r->link;
    int code = redis_link_open(l, url);
    const redisReply *reply;

    if (code != CLI_OK)
        return code;
    redis_link_send(l, "INFO");
    reply = redis_link_read(l);
    r->is_unseen =
        redis_reply_is_error(reply, "NOPERM") || redis_reply_is_error(reply, "ERR unknown");
    if (!r->is_unseen && redis_link_expects(l, reply, REDIS_REPLY_STRING) && *reply->str)
        take_info(r, reply->str);
    if (l->database > 0) {
        redis_link_send(l, "SELECT %s", text_format("%" PRIu64, l->database).s);
        redis_link_expects(l, redis_link_read(l), REDIS_REPLY_STATUS);
    }
    return l->is_over ? CLI_ERROR : CLI_OK;
}

static void report_fates(const struct redis_keys *r, const char *title, size_t first, size_t last)
{
    struct text list = {""};

    for (size_t i = first; i <= last; i++)
        if (r->n_of[i] > 0)
            text_append(&list, "%s%s: %s", *list.s ? "; " : "", fates[i].words,
                        text_count(r->n_of[i]).s);
    if (*list.s)
        report("import: %s %s.", title, list.s);
}

void redis_keys_report(const struct redis_keys *r)
{
    if (!r->link.cli->quiet) {
        report_fates(r, "keys read, by type:", FATE_STRING, FATE_SET);
        report_fates(r, "keys that were", FATE_GONE, FATE_GONE);
        report("import: this is no snapshot: what was written to Redis meanwhile may be missing.");
    }
    report_fates(r, "keys that quoit cannot take:", FATE_LIST, FATE_CHANGING);
    if (*r->others.s)
        report("import: other databases have keys, and were not read: %s. Name one at the end of "
               "the URL, and give it a bucket of its own with -b.",
               r->others.s);
    if (r->is_unseen)
        report("import: Redis refuses INFO, so other databases or nodes may have more keys.");
}

json_t *redis_keys_json(const struct redis_keys *r)
{
    json_t *object = json_object();

    for (size_t i = 0; i < FATE_COUNT; i++)
        json_object_set_new(object, fates[i].name, json_integer((json_int_t)r->n_of[i]));
    return object;
}
