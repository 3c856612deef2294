/* suspect: the mark of a store whose disk is not to be trusted.
 *
 * The mark is a file SUSPECT in the store's directory, with a message that gives the reason. It is
 * written when a failed write or sync leaves the disk's content unknown. The page cache may then
 * show data that the disk never got, so a successful restart proves nothing. Only an operator, or
 * wiping the directory, removes the mark.
 *
 * The empty file WAS_SUSPECT says that an operator has accepted such a store. The store itself
 * ignores it: the node keeps it for as long as lost writes may matter.
 */
#ifndef QUOIT_STORAGE_SUSPECT_H
#define QUOIT_STORAGE_SUSPECT_H

#include <stdbool.h>
#include <stddef.h>

#define SUSPECT_NAME "SUSPECT"
#define SUSPECT_PAST_NAME "WAS_SUSPECT"

/* Most bytes that suspect_mark_told adds to the message. */
#define SUSPECT_SENTENCE_BYTES 320u

/* Writes the mark, as durably as the failing disk allows. False: it could not be written and
 * synced; see errno. */
bool suspect_mark(const char *dir, const char *sentence);
/* Like suspect_mark, and writes to `told` the message plus whether marking worked. A failed disk
 * often takes no mark either, and then only the operator can prevent a restart. */
bool suspect_mark_told(const char *dir, const char *sentence, char *told, size_t told_len);
/* True if dir is marked; the sentence (may be empty) goes to why, without its newline. */
bool suspect_is_marked(const char *dir, char *why, size_t why_len);
bool suspect_clear(const char *dir);

/* Makes or removes WAS_SUSPECT durably. False: see errno. */
bool suspect_set_past(const char *dir, bool is_so);
bool suspect_has_past(const char *dir);

#endif
