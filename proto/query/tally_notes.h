/* tally_notes: what a tally counts, for each path, of values that may make an answer wrong although
 * no record is skipped. Pure. README.md has the format.
 */
#ifndef QUOIT_PROTO_QUERY_TALLY_NOTES_H
#define QUOIT_PROTO_QUERY_TALLY_NOTES_H

#include "proto/query/program.h"
#include "proto/wire/wire.h"

/* In a tally's skipped_types, beside the bits by datum_class: */
#define TALLY_NOT_A_TIME 1u /* for clients of 0.4, which lack NOTE_NOT_A_TIME */
#define TALLY_CLASSES 0xfeu
#define TALLY_TIED (1ull << 56) /* a long number has equalled a constant as a double */

/* The order is part of the protocol. */
enum tally_note {
    /* Records that the condition has selected, or missed, only since it compares times as text. */
    NOTE_SELECTED,
    NOTE_MISSED,
    /* The rest are matches. */
    NOTE_NOT_A_TIME, /* date_trunc gave null */
    NOTE_SHIFTED,    /* date_trunc would give another result in UTC */
    NOTE_ROUNDED,    /* a number in a row has lost digits */
    /* Values that ORDER BY, min or max compare. */
    NOTE_BOOLEANS,
    NOTE_NUMBERS,
    NOTE_STRINGS,
    NOTE_ARRAYS,
    NOTE_OBJECTS,
    NOTE_MIXED_GROUPS, /* pages in which partial_result_mixed_paths had the path */
    NOTE_N_KINDS
};

static inline uint64_t tally_noted(const struct wire_tally *t, size_t path, enum tally_note note)
{
    return t->notes[path * NOTE_N_KINDS + note];
}

void tally_note(struct wire_tally *t, size_t path, enum tally_note note, uint64_t n);
/* Counts what the items, groups and orders of a program make of a match. */
void tally_note_match(struct wire_tally *t, const struct program *p, const struct datum *data);
/* Counts the keys by which a match is sorted, for nodes whose program has no orders. */
void tally_note_sorted_keys(struct wire_tally *t, const struct program *p, const struct key *key);
void tally_note_mixed_groups(struct wire_tally *t, uint32_t paths);
/* True if the times that ORDER BY, min or max compare at a path differ in their spelling. */
bool tally_has_spellings(const struct wire_tally *t, size_t path);
/* True if matches have shown this spelling, and no other, at a key that is compared with a time. */
bool tally_is_spelt(const struct wire_tally *t, size_t path, uint32_t spelling);

#endif
