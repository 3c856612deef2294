/* bucket_setting: the settings of a bucket that have one value each, and can be changed. In the
 * file they have the names of the options of `quoit admin bucket set`. Pure. */
#ifndef QUOIT_COMMAND_ADMIN_SCHEMA_BUCKET_SETTING_H
#define QUOIT_COMMAND_ADMIN_SCHEMA_BUCKET_SETTING_H

#include "client/command/shared/schema/definition.h"

enum {
    SETTING_TTL,
    SETTING_FEED,
    SETTING_REDIS,
    SETTING_POLICY /* and all after it */
};

struct bucket_setting {
    const char *name;
    enum setting_type {
        SETTING_IS_ON,  /* a bool, as on or off */
        SETTING_IS_OFF, /* the same with the opposite sense */
        SETTING_IS_NUMBER,
        SETTING_IS_MS,
        SETTING_IS_TAG
    } type;
    size_t offset, size; /* in struct definition */
    uint32_t policy_bit;
};

/* NULL after the last. */
const struct bucket_setting *setting_at(size_t index);
/* False for a field of the policy that this kind of bucket lacks. */
bool setting_applies(const struct bucket_setting *p, const struct definition *d);
/* As the file has it. Two values are equal if their texts are. */
struct text setting_text(const struct bucket_setting *p, const struct definition *d);
bool setting_is_default(const struct bucket_setting *p, const struct definition *d);
/* It borrows `text`. Returns NULL, or what the text should be. */
const char *setting_parse(const struct bucket_setting *p, const char *text, struct definition *d);

/* Returns NULL, or what the text should be. "any" gives "". */
const char *setting_parse_tag(const char *text, const char **ret);
/* "10GiB", or the exact number if no unit fits. */
struct text setting_size_text(uint64_t bytes);

#endif
