/* schema: the buckets and roles of a cluster or of a schema file.
 *
 * Everything is sorted by name, so that equal schemas give equal files. A cluster's state is left
 * out: users, the periods of time buckets, the steward's splits, archive marks and fences.
 */
#ifndef QUOIT_COMMAND_ADMIN_SCHEMA_H
#define QUOIT_COMMAND_ADMIN_SCHEMA_H

#include "client/command/admin/schema/ranges.h"
#include "client/command/shared/schema/users.h"

/* Of a schema in memory. With aliases, a small file can describe a huge one. */
#define SCHEMA_BYTES_MAX (256u << 20)

struct schema_bucket {
    const char *name;
    uint32_t id; /* 0 in a file */
    struct definition definition;
    struct ranges ranges;
};

struct schema {
    struct arena arena;
    struct schema_bucket *buckets;
    size_t n_buckets;
    struct saved_role *roles;
    size_t n_roles;
    struct users users; /* of a cluster: holds `roles` */
};

/* Fills *ret, which is to be ended also after a failure. `path` may be "-". CLI_OK, or an exit code
 * after a message with the line. */
int schema_read(const char *path, struct schema *ret);
/* Prints the YAML on stdout. */
void schema_write(const struct schema *s);
/* Sorts all lists, joins the grants on the same keys, and sets the ranges. False: no memory. */
bool schema_normalize(struct schema *s);
/* Removes all pins, leads and numbers of replicas, and appends the names of the buckets that had
 * any. False: no memory. */
bool schema_unpin(struct schema *s, struct text *ret_names);
void schema_deinit(struct schema *s);

/* As `by` in the file has it, or "shared". */
const char *schema_scheme_word(const struct definition *d);
/* Orders the i-th grant of `a` and the k-th of `b` by their buckets and prefixes. */
int schema_compare_grants(const struct saved_role *a, size_t i, const struct saved_role *b,
                          size_t k);

#endif
