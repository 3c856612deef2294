/* clean_mark: the file CLEAN in a store's directory, which names the log's last group and says that
 * the whole log is applied. It is written when the store is closed, and removed before the next
 * process appends to the log. So while it exists nothing has been written since, and the log need
 * not be searched.
 *
 * It is a fact (record.h) of the name "CLEAN", with its checksum:
 *
 *   u64 log id | u64 sequence number | u64 offset | u32 segment
 *
 * All fields 0 except the id: nothing was ever logged. The mark is only a shortcut: if it is
 * missing or damaged, a start takes longer.
 */
#ifndef QUOIT_STORAGE_CLEAN_MARK_H
#define QUOIT_STORAGE_CLEAN_MARK_H

#include "storage/log/log.h"

#define CLEAN_MARK_NAME "CLEAN"

/* Writes and syncs the mark. False: that failed. */
bool clean_mark_write(const char *dir, uint64_t log_id, const struct log_place *last);
/* False: there is no valid mark for this log. */
bool clean_mark_read(const char *dir, uint64_t log_id, struct log_place *ret);
/* Removes the mark durably. False: it may still be there. */
bool clean_mark_clear(const char *dir);

#endif
