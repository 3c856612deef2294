/* bucket_setting: see bucket_setting.h. */
#include "client/command/admin/schema/bucket_setting.h"

#include <inttypes.h>

#include "client/command/shared/text/ttl.h"
#include "proto/results/policy.h"

#define MEMBER(name) offsetof(struct definition, name), sizeof(((struct definition *)0)->name)

/* clang-format off */
static const struct bucket_setting properties[] = {
    [SETTING_TTL] = {"ttl", SETTING_IS_MS, MEMBER(ttl_ms)},
    [SETTING_FEED] = {"feed", SETTING_IS_MS, MEMBER(feed_ms)},
    [SETTING_REDIS] = {"redis-database", SETTING_IS_ON, MEMBER(is_redis)},
#define X(bit, kind, scope, member, field, option, word, name)                                     \
    {word, SETTING_IS_##kind, MEMBER(policy.field), POLICY_##bit},
    POLICY_TABLE(X)
#undef X
};
/* clang-format on */

const struct bucket_setting *setting_at(size_t index)
{
    return index < sizeof(properties) / sizeof(properties[0]) ? &properties[index] : NULL;
}

bool setting_applies(const struct bucket_setting *p, const struct definition *d)
{
    return !p->policy_bit ||
           (d->scheme && (p->policy_bit & policy_fields_of((enum period)d->policy.every)));
}

/* The word for a duration of 0. */
static const char *word_for_none(const struct bucket_setting *p)
{
    return p == &properties[SETTING_TTL]    ? "never"
           : p == &properties[SETTING_FEED] ? "off"
           : p->policy_bit == POLICY_KEEP   ? "forever"
                                            : "0s";
}

struct text setting_size_text(uint64_t bytes)
{
    static const char *const binary[] = {"", "KiB", "MiB", "GiB", "TiB"};
    static const char *const decimal[] = {"", "KB", "MB", "GB", "TB"};
    uint64_t in_binary = bytes, in_decimal = bytes;
    size_t b = 0, d = 0;

    for (; b < 4 && in_binary % 1024 == 0; b++)
        in_binary /= 1024;
    for (; d < 4 && in_decimal % 1000 == 0; d++)
        in_decimal /= 1000;
    return b >= d ? text_format("%" PRIu64 "%s", in_binary, binary[b])
                  : text_format("%" PRIu64 "%s", in_decimal, decimal[d]);
}

/* A number of the policy, with its default in place of 0. */
static uint64_t number_of(const struct bucket_setting *p, const struct definition *d)
{
    const struct wire_policy given = policy_to_wire(&d->policy), filled = policy_filled(&given);

#define OF_NUMBER(member) filled.member
#define OF_MS(member) filled.member
#define OF_OFF(member) filled.member
#define OF_TAG(member) 0
#define X(bit, kind, scope, member, ...)                                                           \
    if (p->policy_bit == POLICY_##bit)                                                             \
        return OF_##kind(member);
    POLICY_TABLE(X)
#undef X
    return p == &properties[SETTING_TTL]    ? d->ttl_ms
           : p == &properties[SETTING_FEED] ? d->feed_ms
                                            : d->is_redis;
}

struct text setting_text(const struct bucket_setting *p, const struct definition *d)
{
    uint64_t n = number_of(p, d);
    const char *tag = NULL;

    switch (p->type) {
    case SETTING_IS_TAG:
        memcpy(&tag, (const char *)d + p->offset, sizeof(tag));
        return text_format("%s", tag && *tag ? tag : "any");
    case SETTING_IS_MS:
        return n ? ttl_typed(n) : text_format("%s", word_for_none(p));
    case SETTING_IS_NUMBER:
        return p->policy_bit == POLICY_SPLIT_BYTES ? setting_size_text(n)
               : n                                 ? text_format("%" PRIu64, n)
                                                   : text_format("default");
    default:
        return text_format("%s", (n != 0) == (p->type == SETTING_IS_ON) ? "on" : "off");
    }
}

bool setting_is_default(const struct bucket_setting *p, const struct definition *d)
{
    const struct definition plain = {.policy.every = d->policy.every};

    return !strcmp(setting_text(p, d).s, setting_text(p, &plain).s);
}

const char *setting_parse_tag(const char *text, const char **ret)
{
    bool is_any = !strcmp(text, "any");

    *ret = is_any ? "" : text;
    return is_any || wire_tag_is_valid(slice_str(text))
               ? NULL
               : "a tag of up to 32 letters, digits, '-', '_' and '.'; or any";
}

static const char *parse_ms(const struct bucket_setting *p, const char *text, uint64_t *ret)
{
    bool is_sound = text_duration_ms(text, ret) == 0 && *ret <= QUOIT_TTL_MS_MAX;

    if (!strcmp(text, word_for_none(p))) {
        *ret = 0;
        return NULL;
    }
    if (p == &properties[SETTING_FEED])
        return is_sound && *ret >= LIMIT_FEED_MS_MIN && *ret <= LIMIT_FEED_MS_MAX
                   ? NULL
                   : "a time from 1s to 366d, like 2d; or off";
    if (is_sound && *ret > 0)
        return NULL;
    return p == &properties[SETTING_TTL]  ? "a time with its unit, like 30d; or never"
           : p->policy_bit == POLICY_KEEP ? "a time with its unit, like 90d or 6mo; or forever"
                                          : "a time with its unit, like 7d";
}

const char *setting_parse(const struct bucket_setting *p, const char *text, struct definition *d)
{
    void *to = (char *)d + p->offset;
    bool is_on = !strcmp(text, "on") || !strcmp(text, "true");
    uint64_t n;

    switch (p->type) {
    case SETTING_IS_TAG:
        return setting_parse_tag(text, to);
    case SETTING_IS_MS:
        return parse_ms(p, text, to);
    case SETTING_IS_NUMBER:
        if (text_size(text, &n) < 0 || n == 0 ||
            n > (p->size == sizeof(uint32_t) ? UINT32_MAX : INT64_MAX))
            return p->policy_bit == POLICY_SPLIT_BYTES ? "a size like 512MiB" : "a number above 0";
        if (p->size == sizeof(uint32_t))
            *(uint32_t *)to = (uint32_t)n;
        else
            *(uint64_t *)to = n;
        return NULL;
    default:
        *(bool *)to = is_on == (p->type == SETTING_IS_ON);
        return is_on || !strcmp(text, "off") || !strcmp(text, "false") ? NULL : "on or off";
    }
}
