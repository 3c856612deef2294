/* type_checks: see type_checks.h. */
#include "client/sql/type_checks.h"

#include <math.h>
#include <stdlib.h>

#include "client/sql/long_numbers.h"
#include "client/sql/type_faults.h"
#include "client/sql/value.h"
#include "proto/base/time_text.h"
#include "proto/query/time_order.h"

#define N_CLASSES (DATUM_OBJECT + 1)
#define MIXED_SPELLINGS UINT32_MAX
#define MARGIN 1e-12   /* relative: the errors of thousands of roundings */
#define ZONE_SHIFT 20u /* above the bits of time_text_spelling */

/* What the subjects of a check have been, or its partners. Classes are bits, without null. */
struct side {
    /* The last value, while it waits for the other side. Of a long one, the head. */
    bool is_waiting;
    unsigned classes, outcomes;
    struct datum value;
    uint8_t bytes[FAULT_EXAMPLE_BYTES];
    /* All values of a join or sort. */
    uint64_t counts[N_CLASSES];
    unsigned kept, of_record;
    uint32_t spelling;
    bool is_type_tested;
};

_Static_assert(TIME_TEXT_BYTES < FAULT_EXAMPLE_BYTES, "the head of a longer string is no time");

struct state {
    struct side subject, partner;
    struct fault first;               /* which counts them all */
    struct fault harm;                /* the last one that may matter to an UPDATE or DELETE */
    struct fault of_group;            /* of the last group of a min or max */
    uint64_t n_shifted;               /* times whose offset a date_trunc has ignored */
    struct long_numbers long_numbers; /* in the subjects of CHECK_DIGITS */
    double largest;                   /* of the terms of CHECK_MARGIN, for this subject */
    bool is_close, was_close;         /* its fault: for this record, and for any */
};

struct type_checks {
    const struct bound_statement *bound;
    struct state states[];
};

struct type_checks *type_checks_new(const struct bound_statement *bound)
{
    struct type_checks *all = calloc(1, sizeof(*all) + bound->n_checks * sizeof(all->states[0]));

    if (all)
        all->bound = bound;
    return all;
}

void type_checks_free(struct type_checks *all)
{
    for (size_t i = 0; all && i < all->bound->n_checks; i++)
        long_numbers_deinit(&all->states[i].long_numbers);
    free(all);
}

static unsigned class_bit(const struct datum *d)
{
    return d->type == DATUM_NULL ? 0 : 1u << datum_class(d);
}

static enum datum_type first_class(unsigned classes)
{
    return (enum datum_type)__builtin_ctz(classes);
}

/* The number that a string spells, as SQLite reads it; or null. */
static struct datum number_in(struct slice text)
{
    struct datum number;

    while (text.len > 0 && text.data[0] == ' ')
        text = slice_from(text, 1);
    while (text.len > 0 && text.data[text.len - 1] == ' ')
        text.len--;
    if (text.len == 0 || decimal_read(text, &number) < text.len || number.type == DATUM_WIDE ||
        (number.type == DATUM_REAL && isinf(number.real)))
        return (struct datum){.type = DATUM_NULL};
    return number;
}

/* wrong: what the fault makes of the expression, of enum check_harm. */
static void add_fault(const struct bound_check *c, struct state *s, struct fault f,
                      const struct datum *subject, unsigned wrong)
{
    bool is_harm = c->harm & wrong && s->harm.n == 0;

    f.n = 1;
    f.class = datum_class(subject);
    if (s->first.n == 0 || is_harm) {
        f.is_word = f.class == DATUM_STRING && number_in(subject->bytes).type == DATUM_NULL;
        fault_keep_example(&f, subject);
    }
    if (is_harm)
        s->harm = f;
    if (s->first.n++ == 0)
        s->first = f;
    s->first.is_mixed |= s->first.class != f.class;
}

/* ---- single values ------------------------------------------------------------------------- */

static bool fits(enum check_rule rule, struct datum d)
{
    if (rule == CHECK_SUM)
        return datum_class(&d) == DATUM_REAL;
    if (rule == CHECK_TEXT)
        return d.type < DATUM_ARRAY;
    if (rule == CHECK_KEY)
        return d.type == DATUM_STRING || d.type == DATUM_INTEGER || d.type == DATUM_WIDE;
    if (d.type == DATUM_STRING)
        d = number_in(d.bytes);
    if (d.type == DATUM_REAL && rule == CHECK_INTEGER)
        return datum_canonical(&d).type == DATUM_INTEGER;
    return d.type != DATUM_NULL && d.type < DATUM_STRING;
}

static void keep(struct side *side, const struct bound_probe *p, const struct datum *d)
{
    side->is_waiting = true;
    side->outcomes = p->outcomes;
    side->classes = class_bit(d);
    side->value = *d;
    if (d->type < DATUM_STRING)
        return;
    side->value.bytes.len = d->bytes.len < sizeof(side->bytes) ? d->bytes.len : sizeof(side->bytes);
    slice_put(side->bytes, side->value.bytes);
    side->value.bytes.data = side->bytes;
}

static void note_null(const struct bound_check *c, struct state *s, const struct bound_probe *p,
                      const struct datum *d)
{
    if (p->role == PROBE_SUBJECT) {
        keep(&s->subject, p, d);
        s->n_shifted += c->unit && time_order_is_shifted(c->unit, d);
    } else if (p->role == PROBE_PARTNER) {
        s->partner.is_waiting |= d->type == DATUM_NULL;
    } else {
        if (d->type == DATUM_NULL && s->subject.classes && !s->partner.is_waiting)
            add_fault(c, s, (struct fault){0}, &s->subject.value, HARM_NULL);
        s->partner.is_waiting = false;
    }
}

/* The subject waits if a term of this calculation was no integer. */
static void note_exact(const struct bound_check *c, struct state *s, const struct bound_probe *p,
                       const struct datum *d)
{
    enum datum_type type = d->type == DATUM_STRING ? number_in(d->bytes).type : d->type;

    if (p->role == PROBE_RESULT && type == DATUM_REAL && !s->subject.is_waiting)
        add_fault(c, s, (struct fault){0}, d, HARM_ALL);
    s->subject.is_waiting =
        p->role == PROBE_SUBJECT &&
        (s->subject.is_waiting || (type != DATUM_INTEGER && type != DATUM_BOOLEAN));
}

/* A GROUP BY may compute with the elements of a subject only after it has seen all subjects. */
static void note_digits(const struct bound_check *c, struct state *s, const struct bound_probe *p,
                        struct datum d)
{
    if (p->role == PROBE_SUBJECT && !c->is_of_elements)
        long_numbers_clear(&s->long_numbers);
    if (p->role == PROBE_SUBJECT && d.type >= DATUM_STRING)
        long_numbers_add(&s->long_numbers, d.bytes);
    if (p->role == PROBE_RESULT && d.type == DATUM_REAL &&
        long_numbers_find(&s->long_numbers, &d.real) &&
        (!c->numbers || decimal_match(&d, c->numbers) != DECIMAL_DIFFERS))
        add_fault(c, s, (struct fault){0}, &d, HARM_ALL);
}

/* ---- pairs --------------------------------------------------------------------------------- */

static unsigned truth_of(unsigned outcomes, int order)
{
    unsigned outcome = order < 0 ? TIME_LESS : order > 0 ? TIME_GREATER : TIME_EQUAL;

    return outcomes & outcome ? HARM_TRUE : HARM_FALSE;
}

/* SQLite has numbers, then strings, then BLOBs. */
static int rank_of(enum datum_type class)
{
    return class == DATUM_BOOLEAN ? DATUM_ARRAY : (int)class;
}

static void add_clash(const struct bound_check *c, struct state *s, unsigned others,
                      unsigned outcomes, bool is_constant)
{
    const struct datum *subject = &s->subject.value;
    struct fault f = {.other = first_class(others), .is_constant = is_constant};
    int order = rank_of(datum_class(subject)) > rank_of(f.other) ? 1 : -1;

    /* The outcomes are those of only one bound of a BETWEEN. */
    add_fault(c, s, f, subject,
              c->rule == CHECK_TEST                                  ? HARM_NULL
              : is_constant && !c->is_pair && outcomes != TIME_EQUAL ? HARM_TRUE | HARM_FALSE
                                                                     : truth_of(outcomes, order));
}

static void compare_times(const struct bound_check *c, struct state *s, struct slice other,
                          unsigned outcomes)
{
    const struct datum *subject = &s->subject.value;

    if (time_text_misleads(subject->bytes, other, outcomes))
        add_fault(c, s, (struct fault){.is_spelling = true}, subject,
                  truth_of(outcomes, slice_compare(subject->bytes, other)));
}

static void compare_with_constants(const struct bound_check *c, struct state *s)
{
    unsigned own = s->subject.classes;

    if (own && !(own & c->excused) && c->classes & ~own)
        add_clash(c, s, c->classes & ~own, c->outcomes, true);
    for (const struct check_time *t = c->times; t && own == 1u << DATUM_STRING; t = t->next)
        compare_times(c, s, t->text, t->outcomes);
}

static void note_pair(const struct bound_check *c, struct state *s, const struct bound_probe *p,
                      const struct datum *d)
{
    struct side *subject = &s->subject, *partner = &s->partner;

    keep(p->role == PROBE_SUBJECT ? subject : partner, p, d);
    if (p->role == PROBE_SUBJECT)
        compare_with_constants(c, s);
    else if (c->is_of_elements)
        partner->classes = sql_value_element_classes(d);
    if (!subject->is_waiting || !partner->is_waiting)
        return;
    if (subject->classes && partner->classes && !(subject->classes & partner->classes))
        add_clash(c, s, partner->classes, partner->outcomes, false);
    else if (subject->classes & partner->classes & 1u << DATUM_STRING)
        compare_times(c, s, partner->value.bytes, partner->outcomes);
    partner->is_waiting = false;
    subject->is_waiting = !c->is_pair;
}

static double size_of(const struct datum *d)
{
    return datum_class(d) == DATUM_REAL ? fabs(datum_double(d)) : 0;
}

static void note_margin(const struct bound_check *c, struct state *s, const struct bound_probe *p,
                        const struct datum *d)
{
    struct side *subject = &s->subject, *partner = &s->partner;

    s->largest = size_of(d) > s->largest ? size_of(d) : s->largest;
    if (p->role == PROBE_RESULT)
        return;
    keep(p->role == PROBE_SUBJECT ? subject : partner, p, d);
    if (!subject->is_waiting || !partner->is_waiting)
        return;
    if (subject->classes & partner->classes & 1u << DATUM_REAL &&
        !(fabs(datum_double(&subject->value) - datum_double(&partner->value)) >
          s->largest * MARGIN)) {
        s->is_close = s->was_close = true;
        if (c->has_long_constant)
            add_fault(c, s, (struct fault){0}, &subject->value, HARM_ALL);
    }
    partner->is_waiting = false;
    subject->is_waiting = !c->is_pair;
    s->largest = c->is_pair ? 0 : s->largest;
}

/* ---- joins and sorts ----------------------------------------------------------------------- */

/* Times with Z, +00:00, +0000 or no zone sort alike, but never equal each other. */
static uint32_t spelling_of(const struct bound_check *c, const struct datum *d)
{
    uint32_t spelling = d->type == DATUM_STRING ? time_text_spelling(d->bytes) : 0;
    struct time_text t;
    struct slice zone;

    if (!spelling || c->outcomes != TIME_EQUAL || !time_text_read(d->bytes, &t) || !t.has_zone)
        return spelling;
    zone = slice_from(d->bytes, t.fields_len);
    while (strchr(".,0123456789", zone.data[0]))
        zone = slice_from(zone, 1);
    for (size_t i = 0; i < zone.len; i++)
        spelling += (uint32_t)zone.data[i] << ZONE_SHIFT;
    return spelling;
}

static void note_member(const struct bound_check *c, struct side *side, const struct bound_probe *p,
                        const struct datum *d)
{
    uint32_t spelling = spelling_of(c, d);

    side->counts[datum_class(d)]++;
    side->is_type_tested |= p->is_type_tested;
    *(p->is_per_record ? &side->of_record : &side->kept) |= class_bit(d);
    if (spelling)
        side->spelling = !side->spelling || side->spelling == spelling ? spelling : MIXED_SPELLINGS;
}

static unsigned classes_of(const struct side *side, bool is_of_record)
{
    unsigned classes = 0;

    for (unsigned class = DATUM_NULL + 1; class < N_CLASSES; class ++)
        classes |= (unsigned)(side->counts[class] > 0) << class;
    return is_of_record ? side->kept | side->of_record : classes;
}

/* Strings come first, since they are the likelier intruders. */
static struct fault fault_between(const struct side *a, const struct side *b, bool is_of_record)
{
    unsigned subjects = classes_of(a, is_of_record), partners = classes_of(b, is_of_record);
    unsigned common = subjects & partners, both = common & 1u << DATUM_STRING;

    /* A type test is trusted to choose a class that the other side has, if there is one. */
    subjects = a->is_type_tested && common ? 1u << first_class(common) : subjects;
    partners = b->is_type_tested && common ? 1u << first_class(common) : partners;
    for (unsigned i = 0; i < N_CLASSES; i++) {
        enum datum_type class = (DATUM_STRING + i) % N_CLASSES;
        unsigned others = partners & ~(1u << class);

        if (subjects >> class & 1 && others)
            return (struct fault){.n = a->counts[class],
                                  .class = class,
                                  .other = first_class(others),
                                  .n_partners = b->counts[first_class(others)]};
    }
    if (both && a->spelling && b->spelling &&
        (a->spelling != b->spelling || a->spelling == MIXED_SPELLINGS))
        return (struct fault){
            .n = a->counts[DATUM_STRING], .class = DATUM_STRING, .is_spelling = true};
    return (struct fault){0};
}

/* Its table gave no row, perhaps because lookups in an index have found none. */
static bool is_hidden(const struct bound_check *c, const struct side *side, enum probe_role role)
{
    return c->traced >> role & 1 && !side->counts[DATUM_NULL] && !classes_of(side, false);
}

static struct fault fault_of_members(const struct bound_check *c, const struct state *s,
                                     bool is_of_record)
{
    bool has_subjects = !is_hidden(c, &s->subject, PROBE_SUBJECT);
    const struct side *seen = has_subjects ? &s->subject : &s->partner;
    struct fault f;

    if (c->rule == CHECK_SORT)
        return fault_between(&s->subject, &s->subject, is_of_record);
    if (has_subjects && !is_hidden(c, &s->partner, PROBE_PARTNER))
        return fault_between(&s->subject, &s->partner, is_of_record);
    /* Whatever the hidden side has, it cannot fit two classes. */
    f = fault_between(seen, seen, false);
    f.only = has_subjects ? &c->subject : &c->partner;
    return f;
}

/* The next values belong to another group. */
static void end_group(const struct bound_check *c, struct state *s)
{
    s->of_group = fault_of_members(c, s, false);
    s->subject = (struct side){0};
}

/* The fault of a group counts once its min or max is used. */
static void use_group(const struct bound_check *c, struct state *s)
{
    struct fault f;

    if (classes_of(&s->subject, false))
        end_group(c, s);
    f = s->of_group;
    s->of_group.n = 0;
    if (f.n == 0)
        return;
    if (c->harm && s->harm.n == 0)
        s->harm = f;
    if (s->first.n == 0) {
        s->first = f;
    } else if (f.class == s->first.class && f.other == s->first.other) {
        s->first.n += f.n;
        s->first.n_partners += f.n_partners;
    }
}

static bool has_members(const struct bound_check *c)
{
    return c->rule == CHECK_JOIN || c->rule == CHECK_SORT;
}

/* ---- all checks ---------------------------------------------------------------------------- */

static void note(const struct bound_check *c, struct state *s, const struct bound_probe *p,
                 const struct datum *value)
{
    if (p->role == PROBE_GROUP)
        end_group(c, s);
    else if (has_members(c) && p->role == PROBE_RESULT)
        use_group(c, s);
    else if (has_members(c))
        note_member(c, p->role == PROBE_SUBJECT ? &s->subject : &s->partner, p, value);
    else if (c->rule == CHECK_COMPARE || c->rule == CHECK_TEST)
        note_pair(c, s, p, value);
    else if (c->rule == CHECK_TIME || c->rule == CHECK_DEFINED)
        note_null(c, s, p, value);
    else if (c->rule == CHECK_EXACT)
        note_exact(c, s, p, value);
    else if (c->rule == CHECK_DIGITS)
        note_digits(c, s, p, *value);
    else if (c->rule == CHECK_MARGIN)
        note_margin(c, s, p, value);
    else if (value->type != DATUM_NULL && !p->is_type_tested && !fits(c->rule, *value))
        add_fault(c, s, (struct fault){0}, value, c->rule == CHECK_KEY ? HARM_NULL : HARM_ALL);
}

void type_checks_note(struct type_checks *all, size_t probe, const struct datum *value)
{
    while (probe > 0 && probe <= all->bound->n_probes) {
        const struct bound_probe *p = &all->bound->probes[probe - 1];

        note(&all->bound->checks[p->check], &all->states[p->check], p, value);
        probe = p->next;
    }
}

void type_checks_begin_record(struct type_checks *all)
{
    for (size_t i = 0; i < all->bound->n_checks; i++) {
        struct state *s = &all->states[i];

        s->subject.of_record = s->partner.of_record = 0;
        if (!all->bound->checks[i].is_per_record)
            continue;
        s->harm.n = 0;
        s->is_close = false;
        s->largest = 0;
        long_numbers_clear(&s->long_numbers);
    }
}

bool type_checks_may_decide(const struct type_checks *all, const struct bound_guess *field,
                            bool is_of_record)
{
    const struct state *s = field->margin ? &all->states[field->margin - 1] : NULL;

    return !s || (is_of_record ? s->is_close : s->was_close);
}

bool type_checks_find_harm(const struct type_checks *all, char text[TYPE_CHECKS_TEXT_BYTES])
{
    for (size_t i = 0; i < all->bound->n_checks; i++) {
        const struct bound_check *c = &all->bound->checks[i];
        struct fault f = all->states[i].harm;

        if (f.n == 0 && has_members(c) &&
            c->harm & (c->outcomes == TIME_EQUAL ? HARM_FALSE : HARM_ALL))
            f = fault_of_members(c, &all->states[i], true);
        if (f.n > 0) {
            fault_describe(c, &f, true, text);
            return true;
        }
    }
    return false;
}

bool type_checks_find_warning(const struct type_checks *all, size_t check,
                              char text[TYPE_CHECKS_TEXT_BYTES])
{
    const struct bound_check *c = &all->bound->checks[check];
    struct fault f = all->states[check].first;

    if (f.n == 0 && has_members(c))
        f = fault_of_members(c, &all->states[check], false);
    if (f.n > 0)
        fault_describe(c, &f, false, text);
    else
        text[0] = '\0';
    fault_append_shifted(c, all->states[check].n_shifted, text);
    return text[0];
}
