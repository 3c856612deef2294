/* packer: writes lines to a file as one frame of zstd, and counts and sums what it writes. A file
 * may get several frames, one after the other. Functions return 0, or -1 with errno set. */
#ifndef QUOIT_CLIENT_BACKUP_PACKER_H
#define QUOIT_CLIENT_BACKUP_PACKER_H

#include "client/command/backup/checksum.h"
#include "client/command/text/lines.h"

struct packer;

/* Takes over the descriptor, also on failure. NULL: no memory. */
struct packer *packer_new(int fd, struct summer *summer, uint64_t *n_bytes);
/* Closes the file. Accepts NULL. */
void packer_free(struct packer *p);

int packer_add(struct packer *p, const struct line_record *record, bool is_delete);
/* Ends the frame, and syncs the file. */
int packer_finish(struct packer *p);

#endif
