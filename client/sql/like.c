/* like: see like.h. A mismatch returns only to the latest `%`, so there is no recursion. */
#include "client/sql/like.h"

#include "proto/base/utf8.h"

/* Beyond all characters. */
enum {
    ANY_ONE = 0x110000,
    ANY_RUN,
    LONE_ESCAPE,
    END,
    STRAY_BYTE /* plus its value */
};

static uint32_t take_character(struct slice *s)
{
    uint32_t code = s->data[0];
    size_t len = code < 0x80 ? 1 : utf8_read(*s, &code);

    *s = slice_from(*s, len ? len : 1);
    return len ? code : STRAY_BYTE + code;
}

static uint32_t take_symbol(struct slice *pattern, uint32_t escape)
{
    uint32_t code;

    if (pattern->len == 0)
        return END;
    code = take_character(pattern);
    if (code == escape)
        return pattern->len > 0 ? take_character(pattern) : LONE_ESCAPE;
    return code == '%' ? ANY_RUN : code == '_' ? ANY_ONE : code;
}

/* The lower case of the common Latin, Greek and Cyrillic letters, whatever the locale is. */
static uint32_t fold(uint32_t code)
{
    static const struct {
        uint16_t first, last, step;
        int16_t shift;
    } runs[] = {
        {'A', 'Z', 1, 32},     {0xc0, 0xd6, 1, 32},     {0xd8, 0xde, 1, 32},
        {0x100, 0x12e, 2, 1},  {0x132, 0x136, 2, 1},    {0x139, 0x147, 2, 1},
        {0x14a, 0x176, 2, 1},  {0x178, 0x178, 1, -121}, {0x179, 0x17d, 2, 1},
        {0x1a0, 0x1a4, 2, 1},  {0x1af, 0x1af, 1, 1},    {0x1f8, 0x21e, 2, 1},
        {0x386, 0x386, 1, 38}, {0x388, 0x38a, 1, 37},   {0x38c, 0x38c, 1, 64},
        {0x38e, 0x38f, 1, 63}, {0x391, 0x3ab, 1, 32},   {0x3c2, 0x3c2, 1, 1},
        {0x400, 0x40f, 1, 80}, {0x410, 0x42f, 1, 32},   {0x48a, 0x4be, 2, 1},
        {0x4d0, 0x52e, 2, 1},  {0x1ea0, 0x1efe, 2, 1},
    };

    for (size_t i = 0; i < sizeof(runs) / sizeof(runs[0]) && code >= runs[i].first; i++) {
        if (code <= runs[i].last && (code - runs[i].first) % runs[i].step == 0)
            return (uint32_t)((int)code + runs[i].shift);
    }
    return code;
}

enum like_outcome like_match(struct slice text, struct slice pattern, struct slice escape,
                             bool ignores_case)
{
    uint32_t escape_code = escape.len > 0 ? take_character(&escape) : END;
    struct slice retry_text = {0}, retry_pattern = {0};

    for (struct slice rest = pattern; escape_code != END && rest.len > 0;) {
        if (take_symbol(&rest, escape_code) == LONE_ESCAPE)
            return LIKE_ENDS_IN_ESCAPE;
    }
    for (uint32_t n_steps = 0; n_steps < LIKE_STEPS_MAX; n_steps++) {
        uint32_t symbol = take_symbol(&pattern, escape_code), code;

        if (symbol == ANY_RUN) {
            if (pattern.len == 0)
                return LIKE_MATCHES;
            retry_text = text;
            retry_pattern = pattern;
            continue;
        }
        if (text.len == 0)
            return symbol == END ? LIKE_MATCHES : LIKE_DIFFERS;
        code = take_character(&text);
        if (symbol == ANY_ONE || symbol == code || (ignores_case && fold(symbol) == fold(code)))
            continue;
        if (retry_text.len == 0)
            return LIKE_DIFFERS;
        take_character(&retry_text);
        text = retry_text;
        pattern = retry_pattern;
    }
    return LIKE_TOO_COMPLEX;
}
