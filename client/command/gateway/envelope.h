/* envelope: writes a JSON response. Pure.
 *
 * Stored JSON is copied and never parsed into a tree, so numbers of any length survive. Commas are
 * added as needed. A `name` is a literal that needs no escapes, or NULL outside an object.
 */
#ifndef QUOIT_COMMAND_GATEWAY_ENVELOPE_H
#define QUOIT_COMMAND_GATEWAY_ENVELOPE_H

#include "proto/api/quoit.h"
#include "proto/base/slice.h"

#define MEDIA_JSON "application/json"
#define MEDIA_EVENTS "text/event-stream"

/* Starts zeroed. Release it with buf_deinit(&e->out). */
struct envelope {
    struct buf out;
    bool is_one_line; /* line breaks in copied JSON become spaces, for NDJSON and events */
    bool has_failed;  /* out of memory: `out` is incomplete */
    bool needs_comma;
};

/* True if the bytes are JSON that can stand inside other JSON, so without a byte order mark. */
bool envelope_is_json(struct slice bytes);

/* Text between values, such as ":" or "\n". No comma precedes or follows it. */
void envelope_literal(struct envelope *e, const char *text);
void envelope_open(struct envelope *e, const char *name, char bracket);
void envelope_close(struct envelope *e, char bracket);

void envelope_json(struct envelope *e, const char *name, struct slice json);
/* Bytes that are not UTF-8 become U+FFFD. */
void envelope_string(struct envelope *e, const char *name, struct slice text);
void envelope_text(struct envelope *e, const char *name, const char *text); /* null for NULL */
void envelope_int(struct envelope *e, const char *name, uint64_t n);
void envelope_bool(struct envelope *e, const char *name, bool value);
/* A string if the bytes are UTF-8; otherwise base64 under NAME_b64. */
void envelope_bytes(struct envelope *e, const char *name, struct slice bytes);
/* A copy if the bytes are JSON; otherwise base64 under NAME_b64. */
void envelope_value(struct envelope *e, const char *name, struct slice bytes);
/* The members `version` and `expires_ms`, each unless it is zero. */
void envelope_version(struct envelope *e, struct quoit_version version, uint64_t expires_ms);

#endif
