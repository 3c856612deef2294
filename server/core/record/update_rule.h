/* update_rule: computes the result of applying one update to a key's current value. Pure. */
#ifndef QUOIT_CORE_UPDATE_RULE_H
#define QUOIT_CORE_UPDATE_RULE_H

#include "proto/wire/wire.h"

struct update_rule_input {
    const struct wire_update *update;
    struct slice value; /* of a PUT or PATCH */
    const struct state
        *present;     /* the key's value; NULL: it has none, or the update does not look */
    uint64_t time_ms; /* by which records expire; needed if update_rule_needs_time */
    uint64_t bucket_ttl_ms;
    const struct state *record; /* with a value or without; IF_UNCHANGED needs it */
    const struct key *key;      /* IF_MATCHES needs it */
};

/* Its slices borrow from the input, from `sum` or from `made`. */
struct ruling {
    bool writes;
    bool shrinks;      /* a patch makes the value shorter */
    struct blob *made; /* the value that a patch writes, or NULL. The caller unrefs it */
    struct state next; /* if it writes: all but version, origin and request id */
    struct wire_update_result result; /* if it writes: without the version */
    char sum[UPDATE_NUMBER_BYTES + 1];
};

/* False for a plain put: its outcome does not depend on what the key holds. */
bool update_rule_looks(const struct wire_update *update);
/* False for a write that a slot takes although it is out of space. */
bool update_rule_adds_data(const struct wire_update *update);
/* True if the update gives the value a moment of its own or of its bucket. */
bool update_rule_needs_time(const struct wire_update *update, uint64_t bucket_ttl_ms);
/* 0, -ERR_NOT_NUMBER, -ERR_OVERFLOW, -ERR_WRONG_TYPE, or an error of patch_rule_edit.
 * A GET gives any type. */
int update_rule_apply(const struct update_rule_input *in, struct ruling *ret);
/* The answer to a WATCH. Its version is the if_version of IF_UNCHANGED (T17 of ../strong/). */
struct wire_update_result update_rule_watch(const struct update_rule_input *in);
/* True if the result shows a value that only the replaced record has. */
bool update_rule_shows_old(const struct wire_update *update);
/* Makes the result of an update that was done earlier, from the record that it wrote. False: a
 * value that the result needs is gone. */
bool update_rule_recall(const struct wire_update *update, struct slice value,
                        const struct state *written, uint64_t time_ms,
                        struct wire_update_result *ret);

#endif
