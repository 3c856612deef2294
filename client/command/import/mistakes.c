/* mistakes: see mistakes.h. */
#include "client/command/import/mistakes.h"

#include <inttypes.h>
#include <stdlib.h>

#include "client/command/screen.h"
#include "client/command/text/text.h"
#include "proto/err.h"

#define MISTAKES_COLUMNS 80u
#define MISTAKES_KEY_BYTES 60u
#define MISTAKES_INDENT 7u /* strlen("quoit: ") */

int mistakes_init(struct mistakes *m, uint64_t max_named)
{
    *m = (struct mistakes){.max_named = max_named};
    m->named = calloc(max_named + 1, sizeof(*m->named));
    return m->named ? 0 : -ERR_NO_MEMORY;
}

void mistakes_deinit(struct mistakes *m)
{
    free(m->named);
    m->named = NULL;
}

static void add(struct mistakes *m, uint64_t line, const char *why, struct slice source)
{
    struct mistake *mistake;

    m->rejects_lack = m->rejects_lack || (m->rejects && source.len == 0);
    if (m->rejects && source.len > 0) {
        fwrite(source.data, 1, source.len, m->rejects);
        if (source.data[source.len - 1] != '\n')
            fputc('\n', m->rejects);
    }
    if (m->n_named == m->max_named)
        return;
    mistake = &m->named[m->n_named++];
    mistake->line = line;
    text_show(slice_str(why), mistake->text, sizeof(mistake->text));
}

void mistakes_refused(struct mistakes *m, uint64_t line, const char *why, struct slice source)
{
    m->n_refused++;
    add(m, line, why, source);
}

void mistakes_unknown(struct mistakes *m, uint64_t line, const char *why, struct slice source)
{
    char text[MISTAKE_TEXT_BYTES];

    m->n_unknown++;
    snprintf(text, sizeof(text), "OUTCOME UNKNOWN, it may be stored: %s", why);
    add(m, line, text, source);
}

struct text mistakes_of_key(struct slice key, const char *why)
{
    return text_format("key \"%s\": %s", text_shown(key, MISTAKES_KEY_BYTES).s, why);
}

static bool is_long(const struct mistake *mistake)
{
    return strlen(mistake->text) > MISTAKES_COLUMNS;
}

void mistakes_print(const struct mistakes *m)
{
    size_t column = 0;

    for (uint64_t i = 0; i < m->n_named; i++) {
        const struct mistake *at = &m->named[i];
        bool is_same = i > 0 && is_long(at) && !strcmp(at->text, at[-1].text);
        bool is_last = i + 1 == m->n_named && mistakes_all(m) == m->n_named;
        struct text line = text_format("line %s: ", text_count(at->line).s);
        struct text item = text_format("%s%s%s", m->is_by_key ? "" : line.s,
                                       is_same ? "the same" : at->text, is_last ? "." : ";");
        size_t len = strlen(item.s);

        if (column > 0 && column + 2 + len > MISTAKES_COLUMNS) {
            fputc('\n', stderr);
            column = 0;
        }
        if (is_long(at) && !is_same) {
            screen_words_to(stderr, "", MISTAKES_INDENT, item.s);
            continue;
        }
        column += (size_t)fprintf(stderr, "%*s%s", column ? 2 : (int)MISTAKES_INDENT, "", item.s);
    }
    if (mistakes_all(m) > m->n_named)
        fprintf(stderr, "%*sand %" PRIu64 " more.\n", column ? 2 : (int)MISTAKES_INDENT, "",
                mistakes_all(m) - m->n_named);
    else if (column > 0)
        fputc('\n', stderr);
}
