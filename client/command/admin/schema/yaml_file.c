/* yaml_file: see yaml_file.h. */
#include "client/command/admin/schema/yaml_file.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdarg.h>
#include <unistd.h>

#include "client/command/shared/formats/text_file.h"
#include "client/command/shared/text/typography.h"
#include "proto/base/c_string.h"
#include "proto/base/utf8.h"

#define FILE_BYTES_MAX (8u << 20) /* several times what the most partitions and limits need */
#define SHOWN_BYTES 80u           /* of a key or value in a message */
#define TAG_BINARY "tag:yaml.org,2002:binary"

static void refuse_line(struct yaml_file *f, size_t line, const char *text)
{
    if (!f->has_failed)
        report("%s:%zu: %s.", text_safe(f->name).s, line + 1, text);
    f->has_failed = true;
}

void yaml_file_refuse(struct yaml_file *f, const yaml_node_t *at, const char *format, ...)
{
    struct text text;
    va_list list;

    va_start(list, format);
    vsnprintf(text.s, sizeof(text.s), format, list);
    va_end(list);
    refuse_line(f, at ? at->start_mark.line : 0, text.s);
}

void *yaml_file_alloc(struct yaml_file *f, size_t len)
{
    void *memory = arena_alloc(f->arena, len + 1);

    if (!memory)
        refuse_line(f, 0, "out of memory");
    return memory ? memset(memory, 0, len + 1) : NULL;
}

/* ---- loading ------------------------------------------------------------------------------- */

static size_t line_at(struct slice text, size_t offset)
{
    size_t line = 0;

    for (size_t i = 0; i < offset && i < text.len; i++)
        line += text.data[i] == '\n';
    return line;
}

static void refuse_syntax(struct yaml_file *f, const yaml_parser_t *p, struct slice text)
{
    size_t line = p->problem_mark.line, at = 0;

    if (p->error == YAML_READER_ERROR) {
        refuse_line(f, line_at(text, p->problem_offset),
                    utf8_is_sound(text) ? "a control character is not allowed in YAML"
                                        : "this is not UTF-8: save the file in that encoding");
        return;
    }
    for (size_t n = 0; at < text.len && n < line; at++)
        n += text.data[at] == '\n';
    while (at < text.len && text.data[at] == ' ')
        at++;
    refuse_line(f, line,
                at < text.len && text.data[at] == '\t'
                    ? "YAML is indented with spaces, not with tabs"
                    : text_format("this is not valid YAML: %s", p->problem ? p->problem : "").s);
}

/* To YAML the no-break spaces of a word processor or a web page are text. */
static void check_indentation(struct yaml_file *f, struct slice text)
{
    bool is_indent = true;

    for (size_t at = 0; at < text.len && !f->has_failed; at++) {
        if (is_indent && slice_begins(slice_from(text, at), slice_str(TYPOGRAPHY_BLANK)))
            refuse_line(f, line_at(text, at),
                        "this line is indented with no-break spaces: use plain ones");
        is_indent = text.data[at] == '\n' || (is_indent && text.data[at] == ' ');
    }
}

static void parse(struct yaml_file *f, struct slice text)
{
    yaml_document_t second;
    yaml_parser_t parser;

    if (!yaml_parser_initialize(&parser)) {
        refuse_line(f, 0, "out of memory");
        return;
    }
    yaml_parser_set_input_string(&parser, text.len ? text.data : (const uint8_t *)"", text.len);
    f->is_loaded = yaml_parser_load(&parser, &f->document);
    if (!f->is_loaded || !yaml_parser_load(&parser, &second)) {
        refuse_syntax(f, &parser, text);
    } else {
        if (yaml_document_get_root_node(&second))
            refuse_line(f, second.start_mark.line,
                        "a second document begins here: put everything into the first");
        yaml_document_delete(&second);
    }
    yaml_parser_delete(&parser);
}

int yaml_file_load(struct yaml_file *f, const char *path, const yaml_node_t **ret_root)
{
    CLEANUP(buf_deinit) struct buf text = {0};
    struct text_file in = {.fd = STDIN_FILENO,
                           .path = strcmp(path, "-") != 0 ? path : NULL,
                           .bytes_max = FILE_BYTES_MAX,
                           .verb = "admin schema apply",
                           .why_max = "so it is no schema file",
                           .with_file = "FILE"};
    int code;

    f->name = in.path ? path : "standard input";
    if (in.path && (in.fd = open(path, O_RDONLY | O_CLOEXEC)) < 0)
        return report_exit(CLI_USAGE, "cannot read %s: %s.", text_safe(path).s, strerror(errno));
    code = text_file_read(&in, &text);
    if (in.path)
        close(in.fd);
    if (code != CLI_OK)
        return code;
    check_indentation(f, buf_slice(&text));
    parse(f, buf_slice(&text));
    *ret_root = f->has_failed ? NULL : yaml_document_get_root_node(&f->document);
    return f->has_failed ? CLI_USAGE : CLI_OK;
}

void yaml_file_deinit(struct yaml_file *f)
{
    if (f->is_loaded)
        yaml_document_delete(&f->document);
}

/* ---- nodes --------------------------------------------------------------------------------- */

static struct slice scalar_of(const yaml_node_t *node)
{
    return node->type == YAML_SCALAR_NODE
               ? slice_of(node->data.scalar.value, node->data.scalar.length)
               : slice_str("");
}

static bool is_plain(const yaml_node_t *node)
{
    return node->type == YAML_SCALAR_NODE && node->data.scalar.style == YAML_PLAIN_SCALAR_STYLE;
}

static bool is_null(const yaml_node_t *node)
{
    static const char *const nulls[] = {"", "~", "null", "Null", "NULL"};

    return is_plain(node) && c_string_find(nulls, sizeof(nulls) / sizeof(nulls[0]),
                                           (const char *)node->data.scalar.value) >= 0;
}

static const yaml_node_t *key_at(struct yaml_file *f, const yaml_node_t *mapping, size_t index)
{
    return yaml_document_get_node(&f->document, mapping->data.mapping.pairs.start[index].key);
}

static void check_keys(struct yaml_file *f, const yaml_node_t *mapping, size_t n)
{
    for (size_t i = 0; i < n && !f->has_failed; i++) {
        const yaml_node_t *key = key_at(f, mapping, i);

        for (size_t k = 0; k < i; k++)
            if (slice_equal(scalar_of(key), scalar_of(key_at(f, mapping, k))))
                yaml_file_refuse(f, key, "`%s` is given twice",
                                 text_shown(scalar_of(key), SHOWN_BYTES).s);
    }
}

size_t yaml_file_count(struct yaml_file *f, const yaml_node_t *node, yaml_node_type_t type,
                       const char *name, size_t n_max)
{
    bool is_list = type == YAML_SEQUENCE_NODE;
    size_t n = 0;

    if (!node || is_null(node))
        return 0;
    if (node->type != type)
        yaml_file_refuse(f, node, "%s must be %s", name,
                         is_list ? "a list, with a `- ` before each entry"
                                 : "a mapping, with lines like `key: value`");
    else if (is_list)
        n = (size_t)(node->data.sequence.items.top - node->data.sequence.items.start);
    else
        n = (size_t)(node->data.mapping.pairs.top - node->data.mapping.pairs.start);
    if (n > n_max)
        yaml_file_refuse(f, node, "%s has more than %zu entries", name, n_max);
    if (!is_list)
        check_keys(f, node, n);
    return f->has_failed ? 0 : n;
}

const yaml_node_t *yaml_file_item(struct yaml_file *f, const yaml_node_t *list, size_t index)
{
    return yaml_document_get_node(&f->document, list->data.sequence.items.start[index]);
}

const yaml_node_t *yaml_file_entry(struct yaml_file *f, const yaml_node_t *mapping, size_t index,
                                   const yaml_node_t **ret_key)
{
    *ret_key = key_at(f, mapping, index);
    return yaml_document_get_node(&f->document, mapping->data.mapping.pairs.start[index].value);
}

struct slice yaml_file_bytes(struct yaml_file *f, const yaml_node_t *node, const char *name)
{
    CLEANUP(buf_deinit) struct buf decoded = {0};
    struct slice bytes = node ? scalar_of(node) : slice_str("");
    uint8_t *copy;

    if (!node)
        return (struct slice){0};
    if (node->type != YAML_SCALAR_NODE || is_null(node))
        yaml_file_refuse(f, node, "`%s` needs one value", name);
    else if (is_plain(node) && typography_is_quote(bytes))
        yaml_file_refuse(f, node, "`%s` has typographic quotes: use plain ones, or none", name);
    if (!strcmp((const char *)node->tag, TAG_BINARY)) {
        if (text_base64_decode(bytes, &decoded) < 0)
            yaml_file_refuse(f, node, "`%s` is not base64", name);
        bytes = buf_slice(&decoded);
    }
    copy = f->has_failed ? NULL : yaml_file_alloc(f, bytes.len);
    return copy ? slice_keep(&copy, bytes) : (struct slice){0};
}

const char *yaml_file_text(struct yaml_file *f, const yaml_node_t *node, const char *name)
{
    struct slice bytes = yaml_file_bytes(f, node, name);

    if (bytes.data && memchr(bytes.data, 0, bytes.len))
        yaml_file_refuse(f, node, "`%s` has a zero byte", name);
    return f->has_failed ? NULL : (const char *)bytes.data;
}

/* ---- mappings with fixed keys -------------------------------------------------------------- */

struct yaml_map yaml_map_open(struct yaml_file *f, const yaml_node_t *node, const char *name)
{
    yaml_file_count(f, node, YAML_MAPPING_NODE, name, YAML_MAP_NAMES_MAX);
    return (struct yaml_map){.file = f, .node = node};
}

static size_t count_keys(const struct yaml_map *m)
{
    if (m->file->has_failed || !m->node || m->node->type != YAML_MAPPING_NODE)
        return 0;
    return (size_t)(m->node->data.mapping.pairs.top - m->node->data.mapping.pairs.start);
}

const yaml_node_t *yaml_map_take(struct yaml_map *m, const char *key)
{
    if (c_string_find(m->asked, m->n_asked, key) < 0 && m->n_asked < YAML_MAP_NAMES_MAX)
        m->asked[m->n_asked++] = key;
    for (size_t i = 0; i < count_keys(m); i++) {
        const yaml_node_t *name, *value = yaml_file_entry(m->file, m->node, i, &name);

        if (slice_equal(scalar_of(name), slice_str(key)))
            return value;
    }
    return NULL;
}

struct slice yaml_map_bytes(struct yaml_map *m, const char *key)
{
    return yaml_file_bytes(m->file, yaml_map_take(m, key), key);
}

const char *yaml_map_text(struct yaml_map *m, const char *key)
{
    return yaml_file_text(m->file, yaml_map_take(m, key), key);
}

void yaml_map_require(struct yaml_map *m, const char *key, const char *wanted)
{
    const yaml_node_t *node = wanted ? yaml_map_take(m, key) : NULL;

    if (node)
        yaml_file_refuse(m->file, node, "`%s: %s`: write %s", key,
                         text_shown(scalar_of(node), SHOWN_BYTES).s, wanted);
}

unsigned yaml_map_choice(struct yaml_map *m, const char *key, const char *const *words, size_t n,
                         unsigned otherwise)
{
    const char *text = yaml_map_text(m, key);
    int found = text ? c_string_find(words, n, text) : -1;
    struct text wanted = {""};

    if (found >= 0)
        return (unsigned)found;
    for (size_t i = 0; i < n; i++)
        text_append(&wanted, "%s%s", i == 0 ? "" : i + 1 < n ? ", " : " or ", words[i]);
    yaml_map_require(m, key, wanted.s);
    return otherwise;
}

bool yaml_map_bool(struct yaml_map *m, const char *key)
{
    return yaml_map_choice(m, key, (const char *const[]){"false", "true"}, 2, 0);
}

uint64_t yaml_map_number(struct yaml_map *m, const char *key, uint64_t max)
{
    const char *text = yaml_map_text(m, key);
    uint64_t n = 0;

    if (text && (text_size(text, &n) < 0 || n == 0 || n > max))
        yaml_map_require(m, key, text_format("a number from 1 to %" PRIu64, max).s);
    return m->file->has_failed ? 0 : n;
}

bool yaml_map_end(struct yaml_map *m)
{
    for (size_t i = 0; i < count_keys(m); i++) {
        const yaml_node_t *key = key_at(m->file, m->node, i);
        struct text name = text_shown(scalar_of(key), SHOWN_BYTES), known = {""};
        const char *meant;

        if (c_string_find(m->asked, m->n_asked, name.s) >= 0)
            continue;
        meant = opt_suggest(name.s, m->asked, m->n_asked);
        for (size_t k = 0; k < m->n_asked; k++)
            text_append(&known, "%s%s", k > 0 ? ", " : "", m->asked[k]);
        if (meant)
            yaml_file_refuse(m->file, key, "unknown key `%s`; `%s` may be meant", name.s, meant);
        else
            yaml_file_refuse(m->file, key, "unknown key `%s`. The keys here are %s", name.s,
                             known.s);
    }
    return !m->file->has_failed;
}
