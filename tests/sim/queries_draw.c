/* queries_draw: the text of a query, and beside it what the query means. See queries.h.
 *
 * Each part of a condition is written and judged at once, for every key and every kind of value.
 * Fields are compared with constants, and keys with parameters at and around the run's keys.
 */
#include "tests/sim/queries.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#define DEPTH_MAX 2u
/* Constants of one test. */
#define CONSTANTS_MAX 3u
/* The subjects of tests, behind the fields. */
#define SUBJECT_KEY N_FIELDS
#define SUBJECT_SORT (N_FIELDS + 1)

enum test {
    TEST_EQ,
    TEST_NE,
    TEST_LT,
    TEST_LE,
    TEST_GT,
    TEST_GE,
    TEST_BETWEEN,
    TEST_IN,
    TEST_LIKE,
    TEST_NULL,
    N_TESTS
};

/* For each key, the kinds of which a condition is true, and false. Of the others it is unknown. */
struct truths {
    uint64_t yes[SIM_KEYS_MAX], no[SIM_KEYS_MAX];
};

struct atom {
    uint32_t subject;
    enum test test;
    struct field constants[CONSTANTS_MAX];
    uint32_t n;
};

__attribute__((format(printf, 2, 3))) static void say(struct inquiry *s, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    s->text_len +=
        (size_t)vsnprintf(s->text + s->text_len, sizeof(s->text) - s->text_len, format, args);
    va_end(args);
    if (s->text_len >= sizeof(s->text))
        abort();
}

/* ---- what a test means ------------------------------------------------------------------- */

static bool begins(struct slice text, struct slice prefix)
{
    return text.len >= prefix.len && slice_equal(slice_of(text.data, prefix.len), prefix);
}

/* 1: true; 0: unknown; -1: false. So AND is the lower of two, and OR the higher. */
static int compare(struct field x, enum test test, struct field constant)
{
    int order;

    if (x.type == FIELD_NULL || x.type != constant.type)
        return 0;
    order = values_compare(x, constant);
    const bool holds[] = {[TEST_EQ] = order == 0,
                          [TEST_NE] = order != 0,
                          [TEST_LT] = order<0, [TEST_LE] = order <= 0, [TEST_GT] = order> 0,
                          [TEST_GE] = order >= 0,
                          [TEST_LIKE] = begins(x.text, constant.text)};

    return holds[test] ? 1 : -1;
}

static int judge(const struct atom *a, struct field x)
{
    int truth = -1, other;

    if (a->test == TEST_NULL)
        return x.type == FIELD_NULL ? 1 : -1;
    if (a->test == TEST_BETWEEN) {
        truth = compare(x, TEST_GE, a->constants[0]);
        other = compare(x, TEST_LE, a->constants[1]);
        return other < truth ? other : truth;
    }
    for (uint32_t i = 0; i < a->n; i++) {
        other = compare(x, a->test == TEST_IN ? TEST_EQ : a->test, a->constants[i]);
        truth = other > truth ? other : truth;
    }
    return truth;
}

static void judge_all(const struct world *w, const struct atom *a, struct truths *ret)
{
    uint64_t yes = 0, no = 0;

    for (uint32_t kind = 0; a->subject < N_FIELDS && kind < VALUES_KINDS; kind++) {
        int truth = judge(a, values_field(kind, (enum field_name)a->subject));

        yes |= (uint64_t)(truth > 0) << kind;
        no |= (uint64_t)(truth < 0) << kind;
    }
    for (uint32_t key = 0; key < w->n_keys; key++) {
        char text[16];
        struct key k = client_key(w, key, text);
        struct field x = {.type = FIELD_TEXT,
                          .text = a->subject == SUBJECT_KEY ? k.partition : k.sort};
        int truth = a->subject < N_FIELDS ? 0 : judge(a, x);

        ret->yes[key] = truth > 0 ? UINT64_MAX : yes;
        ret->no[key] = truth < 0 ? UINT64_MAX : no;
    }
}

/* ---- its text ---------------------------------------------------------------------------- */

static void say_constant(struct inquiry *s, const struct atom *a, struct field constant)
{
    const char *end = a->test == TEST_LIKE ? "%" : "";

    if (a->subject >= N_FIELDS)
        say(s, "?");
    else if (constant.type == FIELD_TEXT)
        say(s, "'%.*s%s'", (int)constant.text.len, (const char *)constant.text.data, end);
    else
        say(s, "%s", constant.json);
}

static void say_atom(struct inquiry *s, const struct atom *a)
{
    static const char *const words[N_TESTS] = {"=",  "!=",      "<",    "<=",   ">",
                                               ">=", "BETWEEN", "IN (", "LIKE", "IS NULL"};

    say(s, "%s %s ",
        a->subject < N_FIELDS       ? values_names[a->subject]
        : a->subject == SUBJECT_KEY ? "_key"
                                    : "_sort",
        words[a->test]);
    for (uint32_t i = 0; i < a->n; i++) {
        say(s, "%s", i == 0 ? "" : a->test == TEST_IN ? ", " : " AND ");
        say_constant(s, a, a->constants[i]);
    }
    say(s, "%s", a->test == TEST_IN ? ")" : "");
}

/* ---- drawing ----------------------------------------------------------------------------- */

static uint32_t draw_neighbour(struct world *w, const struct inquiry *s)
{
    for (;;) {
        uint32_t key = (uint32_t)sim_below(w, w->n_keys);

        if (expiry_bucket(w, key) == expiry_bucket(w, s->key))
            return key;
    }
}

/* A key of the bucket or its beginning, as a new parameter. */
static struct field draw_parameter(struct world *w, struct inquiry *s, const struct atom *a)
{
    struct parameter *p = &s->parameters[s->n_parameters++];
    char text[16];
    struct key k = client_key(w, draw_neighbour(w, s), text);
    struct slice bytes = a->subject == SUBJECT_KEY ? k.partition : k.sort;

    if (a->test == TEST_LIKE || sim_chance(w, 200))
        bytes.len = sim_below(w, bytes.len + 1);
    for (size_t i = 0; a->test == TEST_LIKE && i < bytes.len; i++)
        if (bytes.data[i] == '%' || bytes.data[i] == '_' || bytes.data[i] == '\\')
            bytes.len = i;
    slice_put(p->bytes, bytes);
    p->bytes[bytes.len] = '%';
    p->len = bytes.len + (a->test == TEST_LIKE);
    return (struct field){.type = FIELD_TEXT, .text = slice_of(p->bytes, bytes.len)};
}

static struct field draw_constant(struct world *w, const struct atom *a)
{
    for (;;) {
        uint32_t kind =
            sim_chance(w, 800) ? queries_draw_kind(w) : (uint32_t)sim_below(w, VALUES_KINDS);
        struct field constant = values_field(kind, (enum field_name)a->subject);

        if (a->test == TEST_LIKE && constant.type == FIELD_TEXT)
            constant.text.len = sim_below(w, constant.text.len + 1);
        if (a->test == TEST_LIKE ? constant.type == FIELD_TEXT : constant.type != FIELD_NULL)
            return constant;
    }
}

static void add_atom(struct world *w, struct inquiry *s, uint32_t subject, enum test test,
                     struct truths *ret)
{
    struct atom a = {.subject = subject, .test = test};

    a.n = test == TEST_IN        ? 1 + (uint32_t)sim_below(w, CONSTANTS_MAX)
          : test == TEST_BETWEEN ? 2
                                 : test != TEST_NULL;
    for (uint32_t i = 0; i < a.n; i++)
        a.constants[i] = subject < N_FIELDS ? draw_constant(w, &a) : draw_parameter(w, s, &a);
    say_atom(s, &a);
    judge_all(w, &a, ret);
}

static void join(const struct world *w, bool is_and, struct truths *left,
                 const struct truths *right)
{
    for (uint32_t key = 0; key < w->n_keys; key++) {
        left->yes[key] =
            is_and ? left->yes[key] & right->yes[key] : left->yes[key] | right->yes[key];
        left->no[key] = is_and ? left->no[key] | right->no[key] : left->no[key] & right->no[key];
    }
}

static void add_condition(struct world *w, struct inquiry *s, uint32_t depth, struct truths *ret)
{
    uint64_t r = depth < DEPTH_MAX ? sim_below(w, 100) : 0, of = sim_below(w, 100);
    uint32_t subject = of < 65                ? (uint32_t)(of % N_FIELDS)
                       : of < 95 || !w->scans ? SUBJECT_KEY
                                              : SUBJECT_SORT;
    struct truths other;

    if (r < 50) {
        add_atom(w, s, subject, (enum test)sim_below(w, subject < N_FIELDS ? N_TESTS : TEST_NULL),
                 ret);
        return;
    }
    say(s, "%s", r < 60 ? "NOT (" : "(");
    add_condition(w, s, depth + 1, &other);
    if (r < 60) {
        memcpy(ret->yes, other.no, sizeof(ret->yes));
        memcpy(ret->no, other.yes, sizeof(ret->no));
    } else {
        say(s, "%s", r < 80 ? " AND " : " OR ");
        add_condition(w, s, depth + 1, ret);
        join(w, r < 80, ret, &other);
    }
    say(s, ")");
}

/* ---- inquiries --------------------------------------------------------------------------- */

static void begin(const struct world *w, struct inquiry *s, const char *index)
{
    static const char *const items[N_FORMS] = {"*", "id, n, s", "count(*)", "n, count(*), sum(id)",
                                               "id"};

    for (uint32_t key = 0; key < w->n_keys; key++)
        s->visible |= (uint64_t)(expiry_bucket(w, key) == expiry_bucket(w, s->key)) << key;
    say(s, "SELECT %s FROM b", items[s->form]);
    if (index)
        say(s, " USE INDEX (%s)", index);
    say(s, " WHERE ");
}

static void end(const struct world *w, struct inquiry *s, const struct truths *truth)
{
    uint64_t kinds = s->form == FORM_TOP ? UINT64_MAX << 1 : UINT64_MAX; /* kind 0 has no id */

    if (s->form == FORM_GROUPS)
        say(s, " GROUP BY n");
    if (s->form == FORM_TOP)
        say(s, " AND id > 0 ORDER BY id DESC LIMIT %u", s->n_top);
    for (uint32_t key = 0; key < w->n_keys; key++)
        s->matches[key] = s->visible >> key & 1 ? truth->yes[key] & kinds : 0;
}

static void draw_rights(struct world *w, struct inquiry *s)
{
    uint64_t readable = 0;

    for (uint64_t n = 1 + sim_below(w, 2); n > 0; n--) {
        char text[16], other[16];
        struct slice prefix = client_key(w, draw_neighbour(w, s), text).partition;

        prefix.len -= sim_delay(w, prefix.len);
        s->only[s->only_len + 1] = (uint8_t)prefix.len;
        slice_put(s->only + s->only_len + 2, prefix);
        s->only_len += 2 + prefix.len;
        for (uint32_t key = 0; key < w->n_keys; key++)
            readable |= (uint64_t)begins(client_key(w, key, other).partition, prefix) << key;
    }
    s->visible &= readable;
}

/* A global index that the key's bucket has or has had, or NULL. */
static const struct hidden *draw_index(struct world *w, uint32_t key)
{
    for (uint32_t i = w->queries->n_hidden; i-- > 0;)
        if (expiry_bucket(w, w->queries->hidden[i].key) == expiry_bucket(w, key) &&
            sim_chance(w, 300))
            return &w->queries->hidden[i];
    return NULL;
}

/* Only orders that the keys or the index have. */
static void draw_order(struct world *w, struct inquiry *s, const struct hidden *index)
{
    if (index) {
        s->is_ordered = true;
        s->order = (enum field_name) !index->field;
        s->descends = !s->seeks_many && sim_chance(w, 500);
    }
    if (s->descends)
        say(s, " ORDER BY %s DESC, _key DESC, _sort DESC", values_names[s->order]);
    else if (!index && s->form == FORM_ROWS &&
             bucket_scheme(expiry_bucket(w, s->key)) == SCHEME_RANGE)
        say(s, " ORDER BY _key DESC, _sort DESC");
}

static void draw_any(struct world *w, uint32_t key, struct inquiry *ret)
{
    const struct hidden *index = draw_index(w, key);
    struct truths truth, more;

    *ret = (struct inquiry){.key = key, .level = client_draw_level(w)};
    ret->form = sim_chance(w, 200) ? FORM_RECORDS : (enum form)sim_below(w, N_FORMS);
    ret->is_lookup = index != NULL;
    if (index && w->options.ordered) /* the library would shape and fold the records by itself */
        ret->form = FORM_RECORDS;
    ret->seeks_many = index && ret->form <= FORM_ROWS && sim_chance(w, 500);
    ret->n_top = 1 + (uint32_t)sim_below(w, 3);
    begin(w, ret, index ? queries_index_name(true, index->field) : NULL);
    if (index) {
        add_atom(w, ret, index->field, ret->seeks_many ? TEST_IN : TEST_EQ, &truth);
    } else {
        add_condition(w, ret, 0, &truth);
    }
    if (index && sim_chance(w, 300)) {
        say(ret, " AND ");
        add_condition(w, ret, 1, &more);
        join(w, true, &truth, &more);
    }
    if (!index && sim_chance(w, 200))
        draw_rights(w, ret);
    end(w, ret, &truth);
    if (w->options.ordered)
        draw_order(w, ret, index);
}

static bool may_match(const struct world *w, const struct inquiry *s)
{
    for (uint32_t key = 0; key < w->n_keys; key++)
        for (uint32_t i = 0; i < w->queries->n_palette; i++)
            if (s->matches[key] >> w->queries->palette[i] & 1)
                return true;
    return false;
}

/* Many conditions are true of nothing in the run. */
void queries_draw(struct world *w, uint32_t key, struct inquiry *ret)
{
    do
        draw_any(w, key, ret);
    while (!may_match(w, ret) && sim_chance(w, 850));
}

void queries_state(struct world *w, uint32_t key, enum field_name field, uint32_t kind,
                   const char *index, struct inquiry *ret)
{
    struct atom a = {field, TEST_EQ, {values_field(kind, field)}, 1};
    struct truths truth;

    *ret = (struct inquiry){.key = key, .level = LEVEL_QUORUM, .is_lookup = index != NULL};
    ret->is_ordered = index && w->options.ordered;
    ret->order = (enum field_name) !field;
    begin(w, ret, index);
    say_atom(ret, &a);
    judge_all(w, &a, &truth);
    end(w, ret, &truth);
}
