/* ticket: the id of a transaction and the marks of its attempts in doubt, as text. Pure.
 *
 *     16  id
 *      8  doubt_first, big-endian
 *      8  doubt_last
 *      3  hash of these bytes, against typing mistakes
 *
 * The text has five bits in each character: digits and small letters but i, l, o and u. So a shell
 * takes it as one word, and it never looks like an option. Capital letters are read too.
 */
#ifndef QUOIT_CLIENT_TICKET_H
#define QUOIT_CLIENT_TICKET_H

#include "proto/wire.h"

#define TICKET_CHARS 56u

struct ticket {
    struct wire_id id;
    uint64_t doubt_first, doubt_last;
};

void ticket_write(const struct ticket *ticket, char ret[TICKET_CHARS + 1]);
/* False: ticket_write has not made this text. */
bool ticket_read(const char *text, struct ticket *ret);

#endif
