/* lexer: splits SQL text into tokens, and formats the parser's syntax errors. Pure.
 *
 * No word is reserved. A keyword is a path of one bare name, so `order.id`, `.order` and `"order"`
 * are never keywords, and the parser treats `order` as a field wherever no keyword is allowed.
 *
 * Each lexer_take records what it expected but did not find at the current token. A syntax error
 * lists these, so it can say what is allowed there without a second grammar.
 *
 * Only the first error is kept. After it, the current token is the end of input.
 */
#ifndef QUOIT_CLIENT_SELECT_LEXER_H
#define QUOIT_CLIENT_SELECT_LEXER_H

#include "proto/api/quoit.h"
#include "proto/base/slice.h"

#define LEXER_EXPECTED_MAX 16u /* more than the grammar has at any place */
#define LEXER_SHOWN_BYTES 40   /* of a token that a sentence quotes */
#define LEXER_CLOCK_WORDS "CURRENT_DATE CURRENT_TIME CURRENT_TIMESTAMP"

enum lexeme_kind {
    LEXEME_END,
    LEXEME_PATH,
    LEXEME_NUMBER, /* with its sign */
    LEXEME_STRING, /* with its quotes */
    LEXEME_SIGN,   /* an operator, `?`, or any other byte */
    LEXEME_BAD
};

struct lexeme {
    enum lexeme_kind kind;
    struct slice text;
    const char *why; /* BAD: a static phrase */
    size_t at;       /* BAD: the mistake is the text from here on */
};

struct lexer {
    struct slice text;
    struct lexeme now;
    const uint8_t *taken_end; /* of the token before it */
    const char *expected[LEXER_EXPECTED_MAX];
    size_t n_expected;
    bool has_failed;
    struct quoit_mistake *mistake;
};

void lexer_init(struct lexer *l, struct slice text, struct quoit_mistake *mistake);
/* Goes on with the token after the present one, or with the first at or after `at`. */
void lexer_step(struct lexer *l);
void lexer_go_to(struct lexer *l, const uint8_t *at);
/* The token after the present one. */
struct lexeme lexer_peek(const struct lexer *l);

/* True if the token is this keyword, in any case, or this sign. */
bool lexeme_is(struct lexeme token, const char *word);
/* The same for a list of them with spaces between. */
bool lexeme_is_among(struct lexeme token, const char *words);

/* Steps over the token if it is `word`. lexer_take otherwise notes the word as expected, and
 * lexer_need fails. */
bool lexer_skip(struct lexer *l, const char *word);
bool lexer_take(struct lexer *l, const char *word);
bool lexer_need(struct lexer *l, const char *word);
/* Notes a static phrase as expected. */
void lexer_expect(struct lexer *l, const char *phrase);

/* From the start of `first` to the end of the token that was taken last. */
struct slice lexer_since(const struct lexer *l, struct slice first);

/* Both return false. `place` lies in the text; without data, the mistake has none. */
__attribute__((format(printf, 3, 4))) bool lexer_fail(struct lexer *l, struct slice place,
                                                      const char *format, ...);
/* The present token does not belong here. Names it if it is SQL that we lack. */
bool lexer_fail_here(struct lexer *l);

/* Arguments for "%.*s". */
#define LEXER_SHOW(s) lexer_shown_len(s), (const char *)(s).data
int lexer_shown_len(struct slice s);

#endif
