/* complete: tab completion: the candidates at the cursor, from the tables of subcommands and
 * options. Pure. */
#ifndef QUOIT_CLIENT_COMPLETE_H
#define QUOIT_CLIENT_COMPLETE_H

#include "proto/base/limits.h"
#include "proto/base/slice.h"

/* The names of buckets are the most, and the longest. */
#define COMPLETE_WORDS_MAX (LIMIT_BUCKETS_MAX + 1u)
#define COMPLETE_WORD_BYTES_MAX (LIMIT_NAME_BYTES + 1u) /* with the 0 at its end */

struct completion {
    char words[COMPLETE_WORDS_MAX][COMPLETE_WORD_BYTES_MAX];
    size_t n_words;
    size_t typed_len;  /* bytes of each word that stand before the cursor already */
    size_t common_len; /* bytes with which all words begin */
    bool is_quoted;    /* the cursor is in quotes or behind a backslash: a TAB is data there */
    bool wants_bucket; /* the caller adds the names of the buckets */
    char typed[COMPLETE_WORD_BYTES_MAX]; /* the typed part of that name */
};

struct verb;

/* `text` is the line up to the cursor. `verbs` are those of a transaction's lines while one is
 * open, else NULL. */
void complete(struct slice text, const struct verb *verbs, struct completion *ret);
void complete_add_bucket(struct completion *c, const char *name);

#endif
