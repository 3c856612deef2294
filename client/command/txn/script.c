/* script: see script.h. */
#include "client/command/txn/script.h"

#include <stdlib.h>

/* ---- one line ------------------------------------------------------------------------------ */

static int refuse_verb(const struct cli *at)
{
    const char *word = at->opt.n_args > 0 ? at->opt.args[0] : "";

    if (!strcmp(word, "query"))
        return report_usage(at, "SQL is not part of a transaction: run the query, UPDATE or DELETE "
                                "before or after it");
    return report_usage(at,
                        "a line of a transaction begins with get, check, put, del, add, patch, "
                        "expire or persist, not with '%s'%s",
                        text_shown(slice_str(word), 80).s,
                        strcmp(word, "use") ? "" : ". A line names its bucket with -b");
}

static int refuse_option(const struct cli *at, const struct opt *o)
{
    const char *instead = "";

    if (o->id == OPT_CONSISTENCY)
        instead = ": a transaction always runs at quorum";
    else if (o->env)
        instead = ": it is for the whole transaction, so give it to txn";
    else if (o->id == OPT_WITH_VERSION)
        instead = ": `txn -o json` shows the versions";
    return report_usage(at, "in a transaction, %s does not take --%s%s", at->verb->name, o->name,
                        instead);
}

static int check_form(const struct cli *at, bool has_comment)
{
    const struct verb *verb = at->verb;
    int n = at->opt.n_args - 1;
    bool lacks_value = cli_is_verb(at, "put") && n == 1 && !at->opt.of[OPT_VALUE];

    for (enum opt_id id = OPT_END + 1; id < OPT_COUNT; id++) {
        if (opt_is_typed(&at->opt, id) && !opt_is_listed(verb->options, id))
            return refuse_option(at, opt_find(id));
    }
    if (has_comment && (n < verb->min_args || lacks_value))
        return report_usage(at,
                            "%s needs %s, and # began a comment. Quote it where it is data: '#fff'",
                            verb->name, verb->usage);
    if (n < verb->min_args)
        return report_usage(at, "%s needs %s", verb->name, verb->usage);
    if (n > verb->max_args)
        return report_usage(at, "%s takes %s: too many arguments; quote what belongs together",
                            verb->name, verb->usage);
    if (at->opt.of[OPT_HEX_VALUE] && !at->opt.of[OPT_IF_VALUE] && !cli_is_verb(at, "put"))
        return report_usage(at, "%s takes --hex-value only with --if-value; --hex is for keys",
                            verb->name);
    return at->opt.of[OPT_BUCKET] ? cli_bucket_name(at, at->opt.of[OPT_BUCKET]) : CLI_OK;
}

/* The line's own options replace those of txn, whose common options stay. */
static void take_options(struct cli *at, const struct opt_values *own)
{
    struct opt_values all = *own;

    for (enum opt_id id = OPT_END + 1; id < OPT_COUNT; id++) {
        if (!opt_is_typed(own, id) && opt_find(id)->env) {
            all.of[id] = at->opt.of[id];
            all.from_env[id] = at->opt.from_env[id];
        }
    }
    at->opt = all;
}

static int add_item(struct script *s, struct script_line *l, const char *key)
{
    const struct quoit_update *u = &l->update.u;
    struct script_item *item = &s->items[s->n_items];
    size_t key_bytes;

    if (s->n_items == QUOIT_TXN_LARGE_ITEMS_MAX)
        return report_usage(&l->cli,
                            "a transaction has at most %u items, one for each key of a line. Split "
                            "it, or keep what changes together in one value",
                            QUOIT_TXN_LARGE_ITEMS_MAX);
    s->n_items++;
    item->line = l;
    if (cli_key(&l->cli, key, &item->key) != CLI_OK)
        return CLI_USAGE;
    key_bytes = item->key.len + l->cli.sort_len;
    if (item->key.len == 0)
        return report_usage(&l->cli, "the key is empty; is a variable not set?");
    if (key_bytes > QUOIT_KEY_BYTES_MAX)
        return report_usage(&l->cli, "the key%s is %zu bytes, the limit is %u bytes",
                            l->cli.sort_len ? " with its sort key" : "", key_bytes,
                            QUOIT_KEY_BYTES_MAX);
    s->value_bytes += u->value_len + u->if_value_len;
    if (s->value_bytes > QUOIT_TXN_BYTES_MAX)
        return report_usage(&l->cli,
                            "the values up to here are %s bytes, and a transaction has at most %s. "
                            "Put a large value under a new key first, and only its name here",
                            text_count(s->value_bytes).s, text_bytes(QUOIT_TXN_BYTES_MAX).s);
    s->writes |= u->kind != QUOIT_UPDATE_GET && u->kind != QUOIT_UPDATE_CHECK;
    return CLI_OK;
}

static int parse_line(struct script *s, struct script_line *l)
{
    struct cli *at = &l->cli, own = *at;
    const struct quoit_update *u = &l->update.u;
    int code, n_keys;

    if (line_parse_of(&l->words, txn_subcommands, &l->parsed) < 0)
        return report_usage(at, "%s", l->parsed.why);
    own.opt = l->parsed.opt;
    own.verb = at->verb = l->parsed.verb;
    code = own.verb ? check_form(&own, l->words.has_comment) : refuse_verb(&own);
    if (code != CLI_OK || !own.verb)
        return code;
    take_options(at, &own.opt);
    code = cli_setup_record(at);
    if (code == CLI_OK)
        code = update_parse(at, &l->update);
    if (code == CLI_OK && u->kind == QUOIT_UPDATE_CHECK && u->condition == QUOIT_IF_ANY)
        code = report_usage(at, "check needs a condition: --if-absent, --if-present, --if-version, "
                                "--if-value, --if-at-least or --where");
    n_keys = own.verb->max_args == INT_MAX ? at->opt.n_args - 1 : 1;
    for (int i = 1; i <= n_keys && code == CLI_OK; i++)
        code = add_item(s, l, at->opt.args[i]);
    return code;
}

/* ---- the text ------------------------------------------------------------------------------ */

/* Splits the command at the front of `rest` into words. Returns its bytes, which are several lines
 * if a quote or JSON goes on. */
static struct slice split_command(struct slice rest, struct words *w)
{
    for (size_t begin = 0;;) {
        const uint8_t *lf = memchr(rest.data + begin, '\n', rest.len - begin);
        struct slice command = slice_of(rest.data, lf ? (size_t)(lf - rest.data) : rest.len);

        if (words_may_close(w, slice_of(rest.data + begin, command.len - begin))) {
            words_deinit(w);
            words_split(command, w);
        }
        begin = command.len + 1;
        if (!w->open || begin >= rest.len || command.len > WORDS_LINE_BYTES_MAX)
            return command;
    }
}

static int check_words(const struct cli *at, struct slice command, const struct words *w)
{
    if (memchr(command.data, 0, command.len))
        return report_usage(at, "it has the byte 0. Save the file as UTF-8, and write \\x00 where "
                                "that byte is meant");
    if (w->open == '\\')
        return report_usage(at, "a backslash ends it, and no line follows");
    if (w->open)
        return report_usage(at, "its closing %c is missing", w->open);
    if (*w->why)
        return report_usage(at, "%s", w->why);
    /* Two apostrophes in two lines would make one value of them. */
    if (w->drops_inner_quotes && memchr(command.data, '\n', command.len))
        return report_usage(at, "it has a quote inside a word, and continues on the next line. "
                                "Write \\\" and \\' for quotes that are data");
    if (w->drops_inner_quotes && !at->quiet && !at->txn_lines)
        report_at(at, "the quotes inside a word are dropped, as in a Unix shell. Write \\\" and "
                      "\\' for quotes that are data");
    return CLI_OK;
}

/* The first line, `txn`. Its -b holds for the lines behind it, as in the shell. */
static int take_begin(struct script *s, const struct script_line *l)
{
    CLEANUP(line_deinit) struct line begin;
    const char *bucket;
    bool has_more;

    s->has_begin = true;
    if (line_parse(&l->words, NULL, &begin) < 0)
        return report_usage(&l->cli, "%s", begin.why);
    has_more = begin.opt.n_args > 1;
    for (enum opt_id id = OPT_END + 1; id < OPT_COUNT; id++)
        has_more |= id != OPT_BUCKET && opt_is_typed(&begin.opt, id);
    if (has_more)
        return report_usage(
            &l->cli, "the line `txn` takes only -b BUCKET; other options go on the command line");
    if (!opt_is_typed(&begin.opt, OPT_BUCKET))
        return CLI_OK;
    bucket = begin.opt.of[OPT_BUCKET];
    snprintf(s->bucket, sizeof(s->bucket), "%s", bucket);
    return cli_bucket_name(&l->cli, bucket);
}

/* True if the command begins with this word, in a text that the shell has not collected. */
static bool is_frame(const struct script_line *l, const char *word)
{
    return !l->cli.txn_lines && words_is(&l->words, 0, word);
}

/* `l` is the first unused entry of s->lines, and has the command's words. */
static int take_command(struct script *s, struct script_line *l, struct slice command)
{
    int code = check_words(&l->cli, command, &l->words);

    if (code != CLI_OK || l->words.n == 0)
        return code;
    line_lower_verb(&l->words);
    if (s->has_commit)
        return report_usage(&l->cli, "it comes after `commit`; txn runs one transaction");
    if (is_frame(l, "txn") && s->n_lines == 0 && !s->has_begin) {
        code = take_begin(s, l);
    } else if (is_frame(l, "commit") && l->words.n == 1) {
        s->has_commit = true;
    } else {
        s->n_lines++;
        code = parse_line(s, l);
    }
    return code;
}

int script_parse(const struct cli *cli, struct slice text, struct script **ret)
{
    struct script *s = calloc(1, sizeof(*s));
    size_t number = 1;
    int code = CLI_OK;

    *ret = s;
    if (!s)
        return report_exit(CLI_ERROR, "txn: out of memory");
    for (size_t at = 0; at < text.len && code == CLI_OK;) {
        struct script_line *l = &s->lines[s->n_lines];
        struct slice command;

        words_deinit(&l->words);
        command = split_command(slice_of(text.data + at, text.len - at), &l->words);
        l->cli = *cli;
        l->cli.line = number++;
        if (*s->bucket) {
            l->cli.opt.of[OPT_BUCKET] = s->bucket;
            l->cli.opt.from_env[OPT_BUCKET] = false;
        }
        code = take_command(s, l, command);
        for (size_t i = 0; i < command.len; i++)
            number += command.data[i] == '\n';
        at += command.len + 1;
    }
    if (code == CLI_OK && s->has_begin && !s->has_commit)
        return report_exit(CLI_USAGE, "txn: the lines begin with `txn` and lack `commit`, so they "
                                      "may have been cut off.");
    return code;
}

void script_free(struct script *s)
{
    if (!s)
        return;
    for (size_t i = 0; i <= s->n_lines && i <= QUOIT_TXN_LARGE_ITEMS_MAX; i++) {
        parsed_update_deinit(&s->lines[i].update);
        line_deinit(&s->lines[i].parsed);
        words_deinit(&s->lines[i].words);
    }
    for (size_t i = 0; i < s->n_items; i++)
        buf_deinit(&s->items[i].key);
    free(s);
}
