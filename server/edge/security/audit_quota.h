/* audit_quota: which logins and refusals of one window get an entry in the audit log, and how many
 * did not. It reads no clock and takes no lock. See audit_quota.c. */
#ifndef QUOIT_EDGE_AUDIT_QUOTA_H
#define QUOIT_EDGE_AUDIT_QUOTA_H

#include "server/edge/security/audit.h"

#define AUDIT_WINDOW_MS 60000u
/* Entries of one kind and source in a window: about 25 MB a day under a flood. */
#define AUDIT_SOURCE_ENTRIES_MAX 60u
/* Entries of all strangers together in a window. Addresses are cheap, unlike users. */
#define AUDIT_STRANGER_ENTRIES_MAX 600u
/* Sources in a window: both kinds of every user, and a few hundred addresses. */
#define AUDIT_USERS_MAX (2 * ACCESS_USERS_MAX)
#define AUDIT_STRANGERS_MAX 256u

/* A user, or the host of somebody who is not logged in, with one kind of entry. */
struct audit_source {
    enum audit_kind kind;
    bool is_user;
    char name[LIMIT_NAME_BYTES + 1];
    uint32_t n_taken;
    uint64_t n_left_out;
};

/* All zero is an empty one. */
struct audit_quota {
    uint64_t until_ms; /* end of the window, which its first entry began; 0: there is none */
    uint32_t n_sources, n_strangers, n_stranger_entries;
    uint64_t n_left_out; /* of no source below */
    struct audit_source sources[AUDIT_USERS_MAX + AUDIT_STRANGERS_MAX];
};

/* True: the entry is to be written. Otherwise it is counted as left out. */
bool audit_quota_take(struct audit_quota *q, const struct audit_entry *entry, uint64_t now_ms);
/* Ends the window. The owner does that at until_ms, when it has read the counts. */
void audit_quota_reset(struct audit_quota *q);

#endif
