/* sql_detect: see sql_detect.h. */
#include "client/command/shell/sql_detect.h"

#include <ctype.h>
#include <strings.h>

const char *const sql_keywords[] = {"SELECT", "FROM",  "USE", "INDEX", "LEFT",  "JOIN",
                                    "ON",     "WHERE", "AND", "OR",    "NOT",   "BETWEEN",
                                    "IN",     "LIKE",  "IS",  "NULL",  "GROUP", "ORDER",
                                    "BY",     "DESC",  "AS",  "LIMIT", NULL};

/* Of a keyword, or of the name of a bucket. */
static bool is_in_word(uint8_t c)
{
    return isalnum(c) || c == '_' || c == '-' || c == '.';
}

/* Takes blanks and this word from the front of the text, if they are there. */
static bool take_word(struct slice *text, const char *word)
{
    size_t at = 0, len = strlen(word);

    while (at < text->len && isspace(text->data[at]))
        at++;
    if (text->len - at < len || strncasecmp((const char *)text->data + at, word, len) != 0 ||
        (text->len - at > len && is_in_word(text->data[at + len])))
        return false;
    *text = slice_from(*text, at + len);
    return true;
}

/* Takes the word with which the text ends, which may be empty. */
static struct slice take_last_word(struct slice *text)
{
    size_t end = text->len;

    while (text->len > 0 && is_in_word(text->data[text->len - 1]))
        text->len--;
    return slice_of(text->data + text->len, end - text->len);
}

static struct slice trimmed(struct slice text)
{
    while (text.len > 0 && isspace(text.data[text.len - 1]))
        text.len--;
    return text;
}

bool sql_begins(struct slice text)
{
    (void)take_word(&text, "EXPLAIN");
    return take_word(&text, "SELECT");
}

bool sql_read(struct sql_reader *r, int byte)
{
    bool is_outside = !r->quote && !r->comment;
    int before = r->before;

    r->before = 0;
    if (r->quote && byte == r->quote)
        r->quote = 0; /* a doubled quote opens it again */
    else if (r->comment == '-' ? byte == '\n' : r->comment && before == '*' && byte == '/')
        r->comment = 0;
    else if (is_outside && (byte == '\'' || byte == '"'))
        r->quote = (char)byte;
    else if (is_outside && ((before == '-' && byte == '-') || (before == '/' && byte == '*')))
        r->comment = (char)byte;
    else
        r->before = byte;
    return is_outside;
}

/* The last byte that is no blank, and no part of a string or comment. */
static int last_mark(struct slice text)
{
    struct sql_reader reader = {0};
    int last = 0;

    for (size_t i = 0; i < text.len; i++) {
        int c = text.data[i];

        if (sql_read(&reader, c) && !reader.comment && !isspace(c) && c != '-' && c != '/')
            last = c;
    }
    return last;
}

bool sql_goes_on(struct slice text, struct slice ahead)
{
    if (ahead.len == 0 || !sql_begins(text) || last_mark(text) == ';' || sql_begins(ahead))
        return false;
    if (last_mark(text) == ',' || (ahead.data[0] != 0 && strchr(" \t,();-/", ahead.data[0])))
        return true;
    if (take_word(&ahead, "USE")) /* the shell has a word `use` */
        return take_word(&ahead, "INDEX");
    for (const char *const *keyword = sql_keywords; *keyword; keyword++) {
        if (take_word(&ahead, *keyword))
            return true;
    }
    return false;
}

enum sql_place sql_place_at_end(struct slice text, struct slice *ret_word)
{
    struct sql_reader reader = {0};
    struct slice before;

    for (size_t i = 0; i < text.len; i++)
        sql_read(&reader, text.data[i]);
    *ret_word = take_last_word(&text);
    if (reader.quote || reader.comment)
        return SQL_PLACE_OTHER;
    text = trimmed(text);
    before = take_last_word(&text);
    return take_word(&before, "FROM") || take_word(&before, "JOIN") ? SQL_PLACE_BUCKET
                                                                    : SQL_PLACE_KEYWORD;
}

bool sql_may_hold_value(const char *text)
{
    return strpbrk(text, "'=<>") || strstr(text, "--") || strstr(text, "/*") ||
           strcasestr(text, "WHERE");
}
