/* tally_notes: see tally_notes.h.
 *
 * Tallies are merged by a bitwise OR of skipped_types. So that word has each spelling twice, once
 * inverted: two spellings differ exactly if some bit ends up set in both halves.
 */
#include "proto/query/tally_notes.h"

#include "proto/base/number.h"
#include "proto/query/time_order.h"

#define SPELLING_AT 8u
#define SPELLING_BITS 24u
#define SPELLING_MASK ((1u << SPELLING_BITS) - 1)

_Static_assert(LIMIT_TALLY_NOTES == LIMIT_PROGRAM_PATHS * NOTE_N_KINDS, "all paths have all kinds");

void tally_note(struct wire_tally *t, size_t path, enum tally_note note, uint64_t n)
{
    size_t at = path * NOTE_N_KINDS + note;

    t->notes[at] += n;
    t->n_notes = max_u64(t->n_notes, at + 1);
}

static uint64_t both_halves(uint64_t spelling)
{
    return spelling ? spelling << SPELLING_BITS | (~spelling & SPELLING_MASK) : 0;
}

static void note_spelling(struct wire_tally *t, size_t path, const struct datum *d)
{
    t->skipped_types[path] |= both_halves(time_order_spelling(d)) << SPELLING_AT;
}

static void note_compared(struct wire_tally *t, size_t path, const struct datum *d)
{
    if (d->type == DATUM_BOOLEAN)
        tally_note(t, path, NOTE_BOOLEANS, 1);
    else if (d->type != DATUM_NULL)
        tally_note(t, path, NOTE_NUMBERS + (datum_class(d) - DATUM_REAL), 1);
    if (d->type == DATUM_STRING)
        note_spelling(t, path, d);
}

bool tally_is_spelt(const struct wire_tally *t, size_t path, uint32_t spelling)
{
    return t->skipped_types[path] >> SPELLING_AT == both_halves(spelling);
}

bool tally_has_spellings(const struct wire_tally *t, size_t path)
{
    uint64_t both = (t->skipped_types[path] & ~TALLY_TIED) >> SPELLING_AT;

    return both >> SPELLING_BITS & both;
}

/* A path may be truncated to several units, but its record counts once. */
static void note_truncated(struct wire_tally *t, const struct program *p, const struct datum *data)
{
    uint32_t noted = 0;

    for (size_t i = 0; i < p->n_groups; i++) {
        uint8_t unit = p->group_functions[i], path = p->groups[i];

        if (unit < SCALAR_SECOND || unit > SCALAR_YEAR || data[path].type == DATUM_NULL ||
            noted >> path & 1)
            continue;
        if (!scalar_is_time(&data[path])) {
            t->skipped_types[path] |= TALLY_NOT_A_TIME;
            tally_note(t, path, NOTE_NOT_A_TIME, 1);
            noted |= 1u << path;
        } else if (time_order_is_shifted(unit, &data[path])) {
            tally_note(t, path, NOTE_SHIFTED, 1);
            noted |= 1u << path;
        }
    }
}

void tally_note_match(struct wire_tally *t, const struct program *p, const struct datum *data)
{
    for (uint32_t paths = p->summed_paths; paths; paths &= paths - 1) {
        int i = __builtin_ctz(paths);

        t->unsummed[i] += data[i].type != DATUM_NULL && datum_class(&data[i]) != DATUM_REAL;
    }
    for (uint32_t paths = p->given_paths; paths; paths &= paths - 1) {
        size_t i = (size_t)__builtin_ctz(paths);

        if (data[i].is_rounded)
            tally_note(t, i, NOTE_ROUNDED, 1);
        if ((p->extreme_paths | p->sorted_paths) >> i & 1)
            note_compared(t, i, &data[i]);
    }
    for (uint32_t keys = p->timed_paths & ~p->value_paths; keys; keys &= keys - 1) {
        size_t i = (size_t)__builtin_ctz(keys);

        if (t->skipped_types[i] >> SPELLING_AT == 0) /* one of each page will do */
            note_spelling(t, i, &data[i]);
    }
    note_truncated(t, p, data);
}

void tally_note_sorted_keys(struct wire_tally *t, const struct program *p, const struct key *key)
{
    uint32_t keys = p->sorted_paths & ~p->value_paths;
    struct datum data[LIMIT_PROGRAM_PATHS];

    program_find(p, keys, key, (struct slice){0}, data);
    for (; keys; keys &= keys - 1)
        note_compared(t, (size_t)__builtin_ctz(keys), &data[__builtin_ctz(keys)]);
}

void tally_note_mixed_groups(struct wire_tally *t, uint32_t paths)
{
    for (; paths; paths &= paths - 1)
        tally_note(t, (size_t)__builtin_ctz(paths), NOTE_MIXED_GROUPS, 1);
}
