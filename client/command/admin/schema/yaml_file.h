/* yaml_file: typed access to a YAML document. Its text may have any encoding that text_file reads.
 *
 * The first mistake is reported with its line, and later ones are ignored, so a reader checks once
 * at its end. A key that nobody has asked for is a mistake. A missing or wrong value reads as NULL,
 * 0 or false.
 */
#ifndef QUOIT_COMMAND_ADMIN_SCHEMA_YAML_FILE_H
#define QUOIT_COMMAND_ADMIN_SCHEMA_YAML_FILE_H

#include <yaml.h>

#include "client/command/shared/cli/cli.h"

#define YAML_MAP_NAMES_MAX 32u /* more than any mapping of the schema has */

struct yaml_file {
    const char *name; /* for messages */
    yaml_document_t document;
    struct arena *arena; /* gets the texts */
    bool is_loaded, has_failed;
};

/* A mapping with fixed keys. */
struct yaml_map {
    struct yaml_file *file;
    const yaml_node_t *node;
    const char *asked[YAML_MAP_NAMES_MAX];
    size_t n_asked;
};

/* `path` may be "-". CLI_OK and the root, which is NULL in an empty file; or an exit code after a
 * message. */
int yaml_file_load(struct yaml_file *f, const char *path, const yaml_node_t **ret_root);
void yaml_file_deinit(struct yaml_file *f);
void yaml_file_refuse(struct yaml_file *f, const yaml_node_t *at, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Zeroed memory. NULL counts as a mistake. */
void *yaml_file_alloc(struct yaml_file *f, size_t len);

/* The number of entries of a mapping or a list, which may be NULL or null. `name` is its key. */
size_t yaml_file_count(struct yaml_file *f, const yaml_node_t *node, yaml_node_type_t type,
                       const char *name, size_t n_max);
const yaml_node_t *yaml_file_item(struct yaml_file *f, const yaml_node_t *list, size_t index);
/* The value of an entry, and its key. */
const yaml_node_t *yaml_file_entry(struct yaml_file *f, const yaml_node_t *mapping, size_t index,
                                   const yaml_node_t **ret_key);
/* A scalar, also !!binary, followed by a NUL. `data` is NULL if `node` is. */
struct slice yaml_file_bytes(struct yaml_file *f, const yaml_node_t *node, const char *name);
const char *yaml_file_text(struct yaml_file *f, const yaml_node_t *node, const char *name);

struct yaml_map yaml_map_open(struct yaml_file *f, const yaml_node_t *node, const char *name);
const yaml_node_t *yaml_map_take(struct yaml_map *m, const char *key);
struct slice yaml_map_bytes(struct yaml_map *m, const char *key);
const char *yaml_map_text(struct yaml_map *m, const char *key);
bool yaml_map_bool(struct yaml_map *m, const char *key);
/* From 1 to `max`; it may have a unit of size. */
uint64_t yaml_map_number(struct yaml_map *m, const char *key, uint64_t max);
/* The place of the value among words[n]; `otherwise` if the key is missing. */
unsigned yaml_map_choice(struct yaml_map *m, const char *key, const char *const *words, size_t n,
                         unsigned otherwise);
/* Says that the key's value must be `wanted`, unless that is NULL. */
void yaml_map_require(struct yaml_map *m, const char *key, const char *wanted);
/* Refuses the keys that were not asked for. False after any mistake in the file. */
bool yaml_map_end(struct yaml_map *m);

#endif
