/* index_fields: the fields of an index, packed and as text. Pure.
 *
 * A plain index has one path. A *composite* index is global, and has a scope, several paths or an
 * order. Its fields are packed where a plain one has its path (README.md). They are no sound path,
 * so released clients and nodes never take it for a plain index.
 *
 * As text, the paths for equality are separated by commas: `_key, .status`. In a composite index,
 * a bare `_tenant` is the key up to its first ':'.
 */
#ifndef QUOIT_PROTO_QUERY_INDEX_FIELDS_H
#define QUOIT_PROTO_QUERY_INDEX_FIELDS_H

#include "proto/query/field_path.h"
#include "proto/query/index_value.h"
#include "proto/state.h"

/* Paths for equality, with the scope. A query has to fix each of them. */
#define INDEX_FIELDS_MAX 4u

/* The part of a record's key that belongs to the key of its entry. Nodes get it in clear, so they
 * can check that a user may read all records behind that entry key. */
enum index_scope {
    INDEX_SCOPE_NONE,
    INDEX_SCOPE_KEY,
    INDEX_SCOPE_TENANT
};

/* It borrows from the packed bytes. */
struct index_fields {
    bool is_composite;
    enum index_scope scope;
    size_t n_paths;
    struct slice paths[INDEX_FIELDS_MAX]; /* into the value */
    struct slice order;                   /* any path; empty: there is none */
};

/* False: the bytes are neither a sound path nor packed fields. */
bool index_fields_read(struct slice packed, struct index_fields *ret);
/* Whether the bytes begin as those of a composite index. */
bool index_fields_are_composite(struct slice packed);
bool index_fields_have_order(struct slice packed);

/* Packs two texts, either of which may be empty. Returns NULL, or a static phrase and the rest of
 * the text that has the mistake. */
const char *index_fields_parse(struct slice paths, struct slice order, struct path *ret,
                               struct slice *ret_rest);
/* "_key", "_tenant", or "" if there is no scope. */
const char *index_fields_scope_name(const struct index_fields *f);
/* Writes the paths for equality as text that index_fields_parse reads. Returns `ret`. */
const char *index_fields_print(const struct index_fields *f, char ret[PATH_TEXT_BYTES]);

/* The scope of a key, or of a prefix of keys. A tenant's includes the ':'. */
struct slice index_fields_scope(const struct index_fields *f, struct slice key);
/* What a record has at a path. It borrows from the record. */
struct datum index_fields_find(struct slice path, const struct key *key, struct slice value);
/* The hashed value that a lookup seeks, given a datum for each path. Returns its length, or 0 if
 * one of them is not indexed. */
size_t index_fields_hash(const struct index_fields *f, const struct datum *data,
                         uint8_t ret[INDEX_HASH_BYTES]);

#endif
