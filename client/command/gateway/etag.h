/* etag: If-Match and If-None-Match (RFC 9110, section 13). Pure.
 *
 * An ETag is a version in quotes. Unlike in the RFC, If-Match also accepts a weak tag: a proxy that
 * compresses adds the W/, and the version still names exactly one value.
 */
#ifndef QUOIT_COMMAND_GATEWAY_ETAG_H
#define QUOIT_COMMAND_GATEWAY_ETAG_H

#include "proto/api/quoit.h"
#include "proto/text/text.h"

struct preconditions {
    const char *match, *none_match; /* the headers, or NULL */
};

struct text etag_of(const struct quoit_version *version);
/* True for NULL, `*`, and a list of one or more tags. */
bool etag_list_is_valid(const char *list);
/* `current` is NULL for a missing key, which nothing matches. */
bool etag_list_has(const char *list, const struct quoit_version *current);

/* The nodes check one version at a time, and a refusal tells the current one. So a write starts
 * with a condition that implies the headers, and is resent while the key's state satisfies them. */
void etag_first_condition(const struct preconditions *p, struct quoit_update *update);
/* False: the headers do not hold. */
bool etag_next_condition(const struct preconditions *p, const struct quoit_version *current,
                         struct quoit_update *update);

#endif
