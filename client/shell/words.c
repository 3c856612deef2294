/* words: see words.h. No word is longer than its text, so all memory is taken at the start. */
#include "client/shell/words.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>

struct splitter {
    struct slice text;
    size_t at;
    struct words *words;
};

/* The first mistake of a line is the one that is told. */
static void refuse(struct words *w, const char *why)
{
    if (!*w->why)
        snprintf(w->why, sizeof(w->why), "%s", why);
}

/* The byte at this distance, or -1 behind the end. */
static int peek(const struct splitter *s, size_t ahead)
{
    return s->at + ahead < s->text.len ? s->text.data[s->at + ahead] : -1;
}

static void add(struct splitter *s, int byte)
{
    s->words->bytes.data[s->words->bytes.len++] = (uint8_t)byte;
}

static bool is_blank(int c)
{
    return c == ' ' || c == '\t' || c == '\n';
}

static void read_hex(struct splitter *s)
{
    char digits[3] = "";

    if (!isxdigit(peek(s, 0)) || !isxdigit(peek(s, 1))) {
        refuse(s->words, "\\x needs two hexadecimal digits, like \\x00");
        return;
    }
    memcpy(digits, s->text.data + s->at, 2);
    add(s, (int)strtol(digits, NULL, 16));
    s->at += 2;
}

/* Reads what follows a backslash. */
static void read_escape(struct splitter *s, bool in_quotes)
{
    int c = peek(s, 0);

    if (c < 0) {
        s->words->open = '\\';
        return;
    }
    s->at++;
    if (c == 'x')
        read_hex(s);
    else if (c == 'n' || c == 't' || c == 'r')
        add(s, c == 'n' ? '\n' : c == 't' ? '\t' : '\r');
    else if (c == '\\' || c == '"' || c == '\'')
        add(s, c);
    else if (!in_quotes && (c == ' ' || c == '\t' || (c < 0x80 && ispunct(c))))
        add(s, c);
    else if (c != '\n')
        refuse(s->words, "a backslash begins one of \\xNN \\n \\t \\r \\\\ \\\" \\'. For the "
                         "backslash itself write \\\\, or put the word in '...'");
}

static void read_quoted(struct splitter *s, int quote)
{
    int c;

    while ((c = peek(s, 0)) >= 0) {
        s->at++;
        if (c == quote)
            return;
        if (c == '\\' && quote == '"')
            read_escape(s, true);
        else
            add(s, c);
    }
    s->words->open = (char)quote;
}

static void read_word(struct splitter *s)
{
    struct words *w = s->words;
    size_t begin = w->bytes.len;
    int c;

    while ((c = peek(s, 0)) >= 0 && !is_blank(c)) {
        s->at++;
        if (c == '\'' || c == '"')
            read_quoted(s, c);
        else if (c == '\\')
            read_escape(s, false);
        else if (c == '|' || c == '<' || c == '>')
            refuse(w, "there are no pipes and redirections here: run `quoit VERB ...` in your "
                      "own shell for them. Quote | < > where they are data");
        else if (c == ';' || c == '&')
            refuse(w, "a line has one command, and no ; or &. Quote them where they are data");
        else
            add(s, c);
    }
    w->of[w->n++] = slice_of(w->bytes.data + begin, w->bytes.len - begin);
    w->end = s->at;
    add(s, 0);
}

static void read_words(struct splitter *s)
{
    int c;

    while ((c = peek(s, 0)) >= 0 && c != '#') {
        if (is_blank(c))
            s->at++;
        else if (c == '\\' && peek(s, 1) == '\n')
            s->at += 2;
        else
            read_word(s);
    }
}

enum words_outcome words_split(struct slice text, struct words *ret)
{
    struct splitter s = {.text = text, .words = ret};

    *ret = (struct words){.of = calloc(text.len / 2 + 1, sizeof(*ret->of))};
    if (!ret->of || buf_reserve(&ret->bytes, text.len + 1) < 0) {
        refuse(ret, "out of memory");
        return WORDS_REFUSED;
    }
    if (text.len > WORDS_LINE_BYTES_MAX)
        refuse(ret, "the line has more than 64 KiB. A large value comes from a file: "
                    "`put KEY @FILE`");
    read_words(&s);
    return ret->open ? WORDS_OPEN : *ret->why ? WORDS_REFUSED : WORDS_OK;
}

void words_deinit(struct words *w)
{
    free(w->of);
    buf_deinit(&w->bytes);
    *w = (struct words){0};
}

size_t words_pasted(const struct words *w)
{
    size_t n = words_is(w, 0, "$");

    return words_is(w, n, "quoit") ? n + 1 : 0;
}
