/* decimal_text: numbers from and to text; see decimal_text.h.
 *
 * A number is digits times a power of ten. Up to 19 digits and a power within 10^-19 and 10^19 are
 * rounded here, from exact integers. All others go to strtod, as digits and an exponent without a
 * point, which every locale reads alike.
 */
#include "proto/query/decimal_text.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/base/number.h"

/* Digits that always fit 64 bits. */
#define WORD_DIGITS 19
/* Digits with which programs print a double. Any further ones are lost. */
#define DOUBLE_DIGITS 17
/* The middle between two doubles has at most 768 digits. Of those behind, it matters only whether
 * all are 0. */
#define DECISIVE_DIGITS 768u
/* No text has enough digits to bring a larger exponent back into the range of doubles. */
#define EXPONENT_MAX ((int64_t)1 << 50)

/* A number without its sign: `whole`.`fraction` times 10^exponent. */
struct parts {
    struct slice whole, fraction;
    int64_t exponent;
    bool is_integer; /* it has neither point nor exponent */
};

static const uint64_t tens[WORD_DIGITS + 1] = {1u,
                                               10u,
                                               100u,
                                               1000u,
                                               10000u,
                                               100000u,
                                               1000000u,
                                               10000000u,
                                               100000000u,
                                               1000000000u,
                                               10000000000u,
                                               100000000000u,
                                               1000000000000u,
                                               10000000000000u,
                                               100000000000000u,
                                               1000000000000000u,
                                               10000000000000000u,
                                               100000000000000000u,
                                               1000000000000000000u,
                                               10000000000000000000u};

static struct slice take_digits(struct slice *text)
{
    struct slice digits = slice_of(text->data, 0);

    while (digits.len < text->len && (unsigned)(text->data[digits.len] - '0') <= 9)
        digits.len++;
    *text = slice_from(*text, digits.len);
    return digits;
}

static bool take_byte(struct slice *text, uint8_t c)
{
    if (text->len == 0 || text->data[0] != c)
        return false;
    *text = slice_from(*text, 1);
    return true;
}

/* Takes a sign, if there is one. True: a minus. */
static bool take_sign(struct slice *text)
{
    return !take_byte(text, '+') && take_byte(text, '-');
}

static void take_exponent(struct slice *text, struct parts *n)
{
    struct slice rest = *text, digits;
    bool is_negative;

    if (!take_byte(&rest, 'e') && !take_byte(&rest, 'E'))
        return;
    is_negative = take_sign(&rest);
    digits = take_digits(&rest);
    if (digits.len == 0)
        return;
    for (size_t i = 0; i < digits.len && n->exponent < EXPONENT_MAX; i++)
        n->exponent = n->exponent * 10 + (digits.data[i] - '0');
    if (is_negative)
        n->exponent = -n->exponent;
    n->is_integer = false;
    *text = rest;
}

/* Appends digits to *word. False: it overflows. */
static bool add_digits(struct slice digits, uint64_t *word)
{
    for (size_t i = 0; i < digits.len; i++)
        if (__builtin_mul_overflow(*word, 10u, word) ||
            __builtin_add_overflow(*word, (unsigned)(digits.data[i] - '0'), word))
            return false;
    return true;
}

/* False: the digits are 2^127 or more. */
static bool read_wide(struct slice digits, __int128 *ret)
{
    const __int128 most = (__int128)(~(unsigned __int128)0 >> 1);
    __int128 n = 0;

    for (size_t i = 0; i < digits.len; i++) {
        int digit = digits.data[i] - '0';

        if (n > (most - digit) / 10)
            return false;
        n = n * 10 + digit;
    }
    *ret = n;
    return true;
}

/* word * 10^power, for a power within WORD_DIGITS of 0. */
static double scale(uint64_t word, int power)
{
    if (power >= 0)
        return (double)((unsigned __int128)word * tens[power]);
    if (word < 1ull << 53) /* both are exact, so the division rounds once */
        return (double)word / (double)tens[-power];

    /* The quotient has more than 60 bits; the lowest stands for the remainder. */
    int shift = __builtin_clzll(word);
    unsigned __int128 wide = (unsigned __int128)word << (64 + shift);
    unsigned __int128 quotient = wide / tens[-power];

    quotient |= quotient * tens[-power] != wide;
    return (double)quotient * 0x1p-64 / (double)(1u << shift);
}

static double by_strtod(const struct parts *n)
{
    char text[DECISIVE_DIGITS + 32];
    int64_t power = n->exponent - (int64_t)n->fraction.len;
    size_t len = 0;
    bool has_more = false;

    for (size_t i = 0; i < n->whole.len + n->fraction.len; i++) {
        uint8_t c = i < n->whole.len ? n->whole.data[i] : n->fraction.data[i - n->whole.len];

        if (len == DECISIVE_DIGITS) {
            has_more |= c != '0';
            power++;
        } else if (len > 0 || c != '0') {
            text[len++] = (char)c;
        }
    }
    snprintf(text + len, sizeof(text) - len, "%de%" PRId64, has_more, power - 1);
    return strtod(text, NULL);
}

/* Both results are without the zeros at both ends. */
static size_t count_digits(const struct parts *n, uint64_t *ret_digest)
{
    size_t n_seen = 0, n_digits = 0;

    for (size_t i = 0; i < n->whole.len + n->fraction.len; i++) {
        uint8_t c = i < n->whole.len ? n->whole.data[i] : n->fraction.data[i - n->whole.len];

        n_seen += n_seen > 0 || c != '0';
        n_digits = c != '0' ? n_seen : n_digits;
        *ret_digest = c != '0' ? mix_u64(*ret_digest + (n_seen << 8 | c)) : *ret_digest;
    }
    return n_digits;
}

size_t decimal_read(struct slice text, struct datum *ret)
{
    struct slice rest = text;
    struct parts n = {.is_integer = true};
    bool is_negative, fits;
    uint64_t word = 0;
    __int128 whole;
    int64_t power;
    double real;

    if (text.len == 0)
        return 0;
    is_negative = take_sign(&rest);
    n.whole = take_digits(&rest);
    if (take_byte(&rest, '.')) {
        n.fraction = take_digits(&rest);
        n.is_integer = false;
    }
    if (n.whole.len + n.fraction.len == 0)
        return 0;
    take_exponent(&rest, &n);

    fits = add_digits(n.whole, &word) && add_digits(n.fraction, &word);
    power = n.exponent - (int64_t)n.fraction.len;
    whole = word;
    if (n.is_integer && (fits || read_wide(n.whole, &whole))) {
        *ret = datum_integer(is_negative ? -whole : whole);
    } else {
        real = fits && power >= -WORD_DIGITS && power <= WORD_DIGITS ? scale(word, (int)power)
                                                                     : by_strtod(&n);
        *ret = datum_real(is_negative ? -real : real);
        ret->is_rounded = (!fits || word >= tens[DOUBLE_DIGITS]) &&
                          count_digits(&n, &ret->digest) > DOUBLE_DIGITS;
    }
    return text.len - rest.len;
}

/* ---- to text ----------------------------------------------------------------------------- */

static char *print_whole(char *to, __int128 n)
{
    unsigned __int128 rest = n < 0 ? -(unsigned __int128)n : (unsigned __int128)n;
    char digits[DECIMAL_TEXT_BYTES];
    size_t len = 0;

    do {
        digits[len++] = (char)('0' + rest % 10);
        rest /= 10;
    } while (rest > 0);
    if (n < 0)
        *to++ = '-';
    while (len > 0)
        *to++ = digits[--len];
    return to;
}

/* Rounds a finite real >= 0 to n digits, and drops zeros at their end. Returns the power of ten of
 * the first. Whatever the locale has for a point is skipped. */
static int round_digits(double real, int n, char ret[DECIMAL_TEXT_BYTES])
{
    char text[2 * DECIMAL_TEXT_BYTES];
    const char *e;

    snprintf(text, sizeof(text), "%.*e", n - 1, real);
    e = text + strcspn(text, "e");
    ret[0] = text[0];
    memcpy(ret + 1, e - (n - 1), (size_t)n - 1);
    while (n > 1 && ret[n - 1] == '0')
        n--;
    ret[n] = 0;
    return (int)strtol(e + 1, NULL, 10);
}

/* Without an exponent from 0.000001 to below 1e16, where all digits before the point are true. */
static char *print_digits(char *to, const char *digits, int power)
{
    int n = (int)strlen(digits);

    if (power < -6 || power > 15)
        return to + sprintf(to, "%c%s%.16se%+d", digits[0], n > 1 ? "." : "", digits + 1, power);
    for (int place = power > 0 ? power : 0; place >= -1 || place > power - n; place--) {
        *to++ = place <= power && power - place < n ? digits[power - place] : '0';
        if (place == 0)
            *to++ = '.';
    }
    return to;
}

static char *print_real(char *to, double real)
{
    char digits[DECIMAL_TEXT_BYTES], *end;
    struct datum again = {0};
    int n = 15;

    if (__builtin_signbit(real)) {
        *to++ = '-';
        real = -real;
    }
    if (__builtin_isinf(real))
        return stpcpy(to, "1e999");
    do {
        int power = round_digits(real, n, digits);

        end = print_digits(to, digits, power);
        decimal_read(slice_of(to, (size_t)(end - to)), &again);
    } while (again.real != real && ++n <= 17);
    return end;
}

size_t decimal_print(const struct datum *number, char ret[DECIMAL_TEXT_BYTES])
{
    char *end = number->type == DATUM_REAL ? print_real(ret, number->real)
                                           : print_whole(ret, datum_whole(number));

    *end = 0;
    return (size_t)(end - ret);
}

size_t decimal_print_as_sqlite(const struct datum *number, char ret[DECIMAL_TEXT_BYTES])
{
    char digits[DECIMAL_TEXT_BYTES], *to = ret;
    double real = datum_double(number);
    int power;

    if (number->type == DATUM_INTEGER)
        return decimal_print(number, ret);
    if (real < 0)
        *to++ = '-';
    if (__builtin_isinf(real))
        return (size_t)(stpcpy(to, "Inf") - ret);
    power = round_digits(__builtin_fabs(real), 15, digits);
    if (power < -4 || power > 14)
        to += sprintf(to, "%c.%.14se%+03d", digits[0], digits[1] ? digits + 1 : "0", power);
    else
        to = print_digits(to, digits, power);
    *to = 0;
    return (size_t)(to - ret);
}

/* ---- long numbers ------------------------------------------------------------------------ */

/* 0 if a double keeps all digits of the number. */
static uint64_t digest_of(const struct datum *number)
{
    char text[DECIMAL_TEXT_BYTES];
    struct datum real = *number;

    if (number->type != DATUM_REAL) {
        size_t len = decimal_print(number, text);

        text[len] = '.';
        decimal_read(slice_of(text, len + 1), &real);
    }
    return real.is_rounded ? real.digest : 0;
}

enum decimal_match decimal_match(const struct datum *d, const struct decimal_list *list)
{
    enum decimal_match match = DECIMAL_DIFFERS;

    for (; list && datum_class(d) == DATUM_REAL && match != DECIMAL_SAME; list = list->next) {
        const struct datum *other = &list->number;

        if (datum_class(other) != DATUM_REAL || datum_double(d) != datum_double(other))
            continue;
        if (d->type == DATUM_REAL || other->type == DATUM_REAL)
            match = digest_of(d) == digest_of(other) ? DECIMAL_SAME : DECIMAL_CONFUSED;
        else if (datum_whole(d) == datum_whole(other))
            match = DECIMAL_SAME;
    }
    return match;
}
