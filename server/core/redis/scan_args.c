/* scan_args: see scan_args.h. */
#include "server/core/redis/scan_args.h"

#include "proto/state.h"

#include <ctype.h>

#define COUNT_DEFAULT 10

static bool refuse(struct resp *out, const char *text)
{
    resp_error(out, "ERR %s", text);
    return false;
}

const char *scan_args_type_name(unsigned type)
{
    return type == TYPE_HASH ? "hash" : type == TYPE_SET ? "set" : "string";
}

/* It takes what strtoul takes whole: a sign, and digits that fit 64 bits; or nothing at all. */
bool scan_args_cursor(struct slice text, struct resp *out, uint64_t *ret)
{
    size_t first = text.len > 1 && (text.data[0] == '+' || text.data[0] == '-');
    uint64_t n = 0;

    for (size_t i = first; i < text.len; i++)
        if (!isdigit(text.data[i]) || __builtin_mul_overflow(n, 10, &n) ||
            __builtin_add_overflow(n, text.data[i] - '0', &n))
            return refuse(out, "invalid cursor");
    *ret = n;
    return true;
}

static unsigned types_named(struct slice name)
{
    for (unsigned type = TYPE_STRING; type <= TYPE_SET; type++)
        if (resp_is_word(name, scan_args_type_name(type)))
            return 1u << type;
    return 0;
}

bool scan_args_options(const struct slice *words, size_t n, bool has_type, struct resp *out,
                       struct scan_args *ret)
{
    *ret = (struct scan_args){.pattern = slice_str("*"), .count = COUNT_DEFAULT, .types = ~0u};
    for (size_t i = 0; i < n; i += 2) {
        bool has_value = i + 1 < n, is_count = has_value && resp_is_word(words[i], "count");

        if (is_count && !decimal_read_shortest(words[i + 1], &ret->count))
            return refuse(out, "value is not an integer or out of range");
        if (has_value && resp_is_word(words[i], "match"))
            ret->pattern = words[i + 1];
        else if (has_value && has_type && resp_is_word(words[i], "type"))
            ret->types = types_named(words[i + 1]);
        else if (!is_count || ret->count < 1)
            return refuse(out, "syntax error");
    }
    return true;
}
