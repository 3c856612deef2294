/* type_faults: see type_faults.h. */
#include "client/sql/type_faults.h"

#include "client/select/lexer.h"
#include "client/select/query_diagnostics.h"
#include "proto/base/c_string.h"
#include "proto/base/number.h"

#define SAY(...) c_string_append(text, TYPE_CHECKS_TEXT_BYTES, __VA_ARGS__)

static const struct {
    const char *one, *many;
} classes[] = {[DATUM_NULL] = {"a value", "values"}, /* of several classes */
               [DATUM_BOOLEAN] = {"a boolean", "booleans"}, [DATUM_REAL] = {"a number", "numbers"},
               [DATUM_STRING] = {"a string", "strings"},    [DATUM_ARRAY] = {"an array", "arrays"},
               [DATUM_OBJECT] = {"an object", "objects"}};

void fault_keep_example(struct fault *f, const struct datum *subject)
{
    struct datum head = *subject;
    struct buf json = {0};

    if (head.type >= DATUM_STRING)
        head.bytes.len = min_u64(head.bytes.len, FAULT_EXAMPLE_BYTES);
    if (head.type > DATUM_STRING ? buf_append_slice(&json, head.bytes) : datum_print(&head, &json))
        json.len = 0;
    f->example[0] = '\0';
    if (json.len > 0)
        c_string_append(f->example, sizeof(f->example), "%.*s%s", LEXER_SHOW(buf_slice(&json)),
                        (size_t)lexer_shown_len(buf_slice(&json)) < json.len ? "..." : "");
    buf_deinit(&json);
}

/* ---- what has happened --------------------------------------------------------------------- */

static void say_values(char *text, uint64_t n, enum datum_type class, bool is_single)
{
    char count[DIAGNOSTICS_COUNT_BYTES];

    if (is_single)
        SAY("%s", classes[class].one);
    else
        SAY("%s %s", diagnostics_count_text(n, count),
            n == 1 ? strchr(classes[class].one, ' ') + 1 : classes[class].many);
}

static void say_subject(char *text, const struct bound_check *c, const struct fault *f,
                        bool is_single)
{
    if (f->example[0] && strcmp(f->example, c->subject.text) == 0) {
        SAY("%s", f->example);
        return;
    }
    say_values(text, f->n, f->is_mixed ? DATUM_NULL : f->class, is_single);
    SAY(" in %s", c->subject.text);
    if (f->example[0])
        SAY(" (%s%s)", is_single || f->n == 1 ? "" : "such as ", f->example);
}

static void say_fault(char *text, const struct bound_check *c, const struct fault *f,
                      bool is_single)
{
    static const char *const words[][2] = {
        [CHECK_COMPARE] = {"compares", NULL},
        [CHECK_JOIN] = {"compares", NULL},
        [CHECK_SORT] = {"compares", NULL},
        [CHECK_TEST] = {"skips", ": a comparison with another type is never true, even with NOT"},
        [CHECK_SUM] = {"skips", ": sum and avg take only numbers"},
        [CHECK_KEY] = {"skips", ": only a string or an integer stands for a key"},
        [CHECK_NUMBER] = {"cannot convert", " to a number without loss"},
        [CHECK_INTEGER] = {"cannot convert", " to an integer without loss"},
        [CHECK_CONDITION] = {"cannot convert", " to true or false"},
        [CHECK_TEXT] = {"cannot convert", " to a string without loss"},
        [CHECK_TIME] = {"gives NULL for", ""},
        [CHECK_DEFINED] = {"gives NULL for", ": the result is undefined"},
        [CHECK_EXACT] = {"rounds", ": integers have 64 bits"},
        [CHECK_DIGITS] = {"rounds", ": the JSON has more digits than a double keeps"},
        [CHECK_MARGIN] = {"compares", " with a constant that is too close to it for a double"}};

    SAY("%s ", f->is_spelling ? "compares" : words[c->rule][0]);
    say_subject(text, c, f, is_single);
    if (f->is_spelling) {
        SAY(" with times that are spelt differently, so their order as text is wrong");
    } else if (words[c->rule][1]) {
        SAY("%s", words[c->rule][1]);
    } else {
        SAY(" with ");
        say_values(text, f->n_partners, f->other, is_single || c->rule == CHECK_COMPARE);
        if (!f->is_constant && c->partner.text)
            SAY(" in %s", c->partner.text);
        SAY(": different types are never equal, and sort by their type");
    }
}

/* ---- what to write ------------------------------------------------------------------------- */

/* Returns the operand that it names. */
static const struct check_operand *advise_comparison(char *text, const struct bound_check *c,
                                                     const struct fault *f)
{
    const struct check_operand *partner = !f->is_constant && c->partner.text ? &c->partner : NULL;
    const struct check_operand *x = &c->subject;

    if (c->is_of_elements || (c->rule == CHECK_TEST && f->other == DATUM_ARRAY)) {
        SAY("Give the arrays and their elements one type");
        return c->is_of_elements ? NULL : x;
    }
    if (f->class == DATUM_REAL && partner)
        x = partner;
    /* CAST would make 0 of a word. */
    if (f->other == DATUM_REAL ? f->is_word : x != partner)
        SAY("Write CAST(%s AS TEXT) to compare strings",
            (f->is_word && partner ? partner : x)->text);
    else
        SAY("Write CAST(%s AS NUMERIC) to compare numbers", x->text);
    return x;
}

static void advise_conversion(char *text, const struct bound_check *c, const struct fault *f)
{
    const char *x = c->subject.text;

    if (c->rule == CHECK_CONDITION)
        SAY("Compare %s with a value", x);
    else if (f->class >= DATUM_ARRAY && c->rule != CHECK_SUM)
        SAY("json_insert(%s, '$[#]', 'x') appends, and json_patch(a, b) merges. For text, write "
            "CAST(%s AS TEXT)",
            x, x);
    else
        SAY("Write CAST(%s AS %s)%s", x,
            c->rule == CHECK_KEY || c->rule == CHECK_INTEGER ? "INTEGER" : "NUMERIC",
            f->class == DATUM_STRING ? ", which reads only the leading digits" : "");
}

static void advise(char *text, const struct bound_check *c, const struct fault *f)
{
    const struct check_operand *x = &c->subject;

    if (f->is_spelling) {
        SAY("Spell them alike, or compare instants with unixepoch(%s)", x->text);
        return;
    }
    if (c->rule == CHECK_TIME) {
        SAY("A time is ISO 8601 text or Unix seconds, and a modifier looks like '+1 day'. Divide "
            "milliseconds by 1000, or leave such values out");
        return;
    }
    if (c->rule == CHECK_DEFINED) {
        SAY("Leave such records out in WHERE, or write coalesce(..., NULL) to store null");
        return;
    }
    if (c->rule == CHECK_DIGITS) {
        SAY("The operator -> gives all digits, as a string. To accept the rounding, write "
            "CAST(%s AS REAL)",
            x->text);
        return;
    }
    if (c->rule == CHECK_EXACT || c->rule == CHECK_MARGIN) {
        SAY("To accept that, write CAST(... AS REAL) around %s",
            c->rule == CHECK_EXACT ? "an operand" : "the constant");
        return;
    }
    if (c->rule == CHECK_NUMBER && f->class == DATUM_STRING && strchr(c->text, '+'))
        SAY("Strings are joined by ||, and times are moved by datetime(). ");
    if (c->rule <= CHECK_SORT)
        x = advise_comparison(text, c, f);
    else
        advise_conversion(text, c, f);
    if (x && x->has_any_type)
        SAY(", or choose a type with typeof(%s)", x->text);
}

void fault_describe(const struct bound_check *c, const struct fault *f, bool is_single,
                    char text[TYPE_CHECKS_TEXT_BYTES])
{
    struct bound_check one_side = *c;

    if (f->only) {
        one_side.subject = *f->only;
        one_side.partner.text = NULL;
        c = &one_side;
    }
    text[0] = '\0';
    if (strcmp(c->text, c->subject.text) != 0)
        SAY("`%s` ", c->text);
    else
        SAY("%s ", c->rule == CHECK_SORT ? "ORDER BY" : "the statement");
    say_fault(text, c, f, is_single);
    SAY(". ");
    advise(text, c, f);
}

void fault_append_shifted(const struct bound_check *c, uint64_t n,
                          char text[TYPE_CHECKS_TEXT_BYTES])
{
    char count[DIAGNOSTICS_COUNT_BYTES];

    if (n > 0)
        SAY("%s`%s` has %s %s " DIAGNOSTICS_SHIFTED, text[0] ? ". " : "", c->text,
            diagnostics_count_text(n, count), n == 1 ? "value" : "values", c->subject.text,
            c->subject.text);
}
