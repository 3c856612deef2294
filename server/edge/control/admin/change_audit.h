/* change_audit: writes an audit log entry, with the outcome, for each request that changes the
 * cluster. Read-only requests are not logged, except for a listing of password hashes. Control
 * thread. */
#ifndef QUOIT_EDGE_CHANGE_AUDIT_H
#define QUOIT_EDGE_CHANGE_AUDIT_H

#include "proto/wire/wire.h"

struct cluster;
struct letter;

/* The letter is a question, and `res` is about to answer it. */
void change_audit(const struct cluster *c, const struct letter *letter,
                  const struct wire_response *res);
/* The node stops before it knows the outcome. */
void change_audit_unanswered(const struct cluster *c, const struct letter *letter);
/* Writes the words that an entry has for the request, cut to fit. */
void change_audit_words(const struct cluster *c, const struct letter *letter, char *ret,
                        size_t size);

#endif
