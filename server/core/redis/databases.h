/* databases: which bucket holds a numbered Redis database, and whether clients may use it. Pure.
 *
 * Database 0 is the bucket NAME of --redis-bucket, and database n is NAME-n. A mark in a bucket's
 * definition (is_redis) protects two things:
 *
 *   - Programs that ignore a refused SELECT have their keys in database 0. So while NAME has no
 *     mark, SELECT stays refused.
 *   - A bucket NAME-n may hold unrelated data, which FLUSHALL would delete. So it is used only if
 *     it has the mark.
 *
 * From LEVEL_DATABASES on, nodes mark the buckets that they create. Operators mark the others.
 */
#ifndef QUOIT_CORE_REDIS_DATABASES_H
#define QUOIT_CORE_REDIS_DATABASES_H

#include "proto/wire/wire.h"

struct database_name {
    char s[LIMIT_NAME_BYTES + sizeof("-4294967295")]; /* it may be too long for a bucket */
};

enum database_state {
    DATABASE_EXISTS,
    DATABASE_MISSING,  /* its first use creates it */
    DATABASE_DISABLED, /* SELECT is refused */
    DATABASE_TAKEN     /* databases are enabled, but a bucket without the mark has its name */
};

/* base: the name in --redis-bucket. */
struct database_name database_name(const char *base, uint32_t database);
enum database_state database_state(const struct wire_ring *ring, const char *base,
                                   uint32_t database);
/* True if `bucket` is one of the databases 1 to 15 of `base`, whose limits then cover it. */
bool database_belongs_to(struct bucket bucket, struct bucket base);
/* Appends to text[size] what an operator can do for a database that is disabled or taken. */
void database_advise(const struct wire_ring *ring, const char *base, uint32_t database, char *text,
                     size_t size);
/* True if a node marks the bucket `base` when it creates it. */
bool database_marks_base(const char *base);

#endif
