/* numeral: see numeral.h. */
#include "client/command/import/numeral.h"

#include "proto/query/decimal.h"

#define MINUS_SIGN "\xe2\x88\x92"

static struct slice take_digits(struct slice *text)
{
    struct slice digits = slice_of(text->data, 0);

    while (digits.len < text->len && text->data[digits.len] >= '0' && text->data[digits.len] <= '9')
        digits.len++;
    *text = slice_from(*text, digits.len);
    return digits;
}

static bool take_thousands_mark(struct slice *text, enum numeral_style style)
{
    /* After the blank: those that do not break, and apostrophes. */
    static const char *const marks[] = {" ", "\xc2\xa0", "\xe2\x80\xaf", "'", "\xe2\x80\x99"};
    bool is_taken = slice_take_text(text, style == NUMERAL_COMMA ? "." : ",");

    for (size_t i = 0; !is_taken && i < sizeof(marks) / sizeof(marks[0]); i++)
        is_taken = slice_take_text(text, marks[i]);
    return is_taken;
}

/* Copies the digits before the fraction: at least one, and no needless 0. NULL: a group of
 * thousands is not of three. */
static uint8_t *copy_whole(struct slice *text, enum numeral_style style, uint8_t *to)
{
    struct slice digits = take_digits(text);
    bool may_have_groups =
        style != NUMERAL_PLAIN && digits.len >= 1 && digits.len <= 3 && digits.data[0] != '0';

    while (digits.len > 0 && digits.data[0] == '0')
        digits = slice_from(digits, 1);
    to = slice_put(to, digits.len > 0 ? digits : slice_str("0"));
    while (may_have_groups && take_thousands_mark(text, style)) {
        digits = take_digits(text);
        if (digits.len != 3)
            return NULL;
        to = slice_put(to, digits);
    }
    return to;
}

size_t numeral_json(struct slice text, enum numeral_style style, uint8_t ret[NUMERAL_BYTES_MAX + 1])
{
    struct slice fraction = {0};
    struct datum number;
    uint8_t *to = ret;
    size_t len;
    bool has_whole;

    if (text.len == 0 || text.len > NUMERAL_BYTES_MAX)
        return 0;
    if (slice_take_text(&text, "-") || slice_take_text(&text, MINUS_SIGN))
        *to++ = '-';
    else
        slice_take_text(&text, "+");
    len = text.len;
    to = copy_whole(&text, style, to);
    has_whole = text.len < len;
    if (slice_take_text(&text, style == NUMERAL_COMMA ? "," : "."))
        fraction = take_digits(&text);
    if (!to || (!has_whole && fraction.len == 0) || (text.len > 0 && (text.data[0] | 0x20) != 'e'))
        return 0;
    if (fraction.len > 0)
        *to++ = '.';
    len = (size_t)(slice_put(slice_put(to, fraction), text) - ret);
    if (decimal_read(slice_of(ret, len), &number) != len || __builtin_isinf(datum_double(&number)))
        return 0;
    return len;
}
