/* report: messages for people, which say what happened, what is true now, and what to do. They go
 * to stderr, in at most 80 columns with a hanging indent. Unprintable bytes in keys, file names and
 * texts from nodes are escaped, so that a terminal does not act on them.
 */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "client/command/shared/cli/cli.h"
#include "client/command/shared/cli/condition.h"
#include "client/command/shared/text/shell_quote.h"
#include "proto/text/text.h"

#define REPORT_BYTES_MAX 2048
#define REPORT_INDENT 7 /* strlen("quoit: ") */

/* A suggested command with a quoted word counts as one word: a line break would change the key. */
static size_t word_length(const char *text)
{
    const char *at = text + (*text == '(');
    bool in_quotes = false, has_quotes = false;

    if (strncmp(at, "`quoit ", strlen("`quoit ")) != 0)
        return strcspn(text, " \n");
    for (at++; *at && *at != '\n' && (in_quotes || *at != '`'); at++) {
        in_quotes ^= *at == '\'' && (in_quotes || at[-1] != '\\');
        has_quotes |= in_quotes;
    }
    return has_quotes ? (size_t)(at - text) + strcspn(at, " \n") : strcspn(text, " \n");
}

static void print_wrapped(const char *text)
{
    char word[4 * REPORT_BYTES_MAX + 8]; /* every byte of it escaped */
    size_t column = REPORT_INDENT, len, width;
    bool first = true;

    fputs("quoit: ", stderr);
    while (*text) {
        if (*text == '\n') {
            fprintf(stderr, "\n%*s", REPORT_INDENT, "");
            column = REPORT_INDENT;
            first = true;
            text++;
            continue;
        }
        len = word_length(text);
        text_show(slice_of(text, len), word, sizeof(word));
        width = text_columns(word);
        if (!first && column + 1 + width > SCREEN_COLUMNS) {
            fprintf(stderr, "\n%*s", REPORT_INDENT, "");
            column = REPORT_INDENT;
        } else if (!first) {
            fputc(' ', stderr);
            column++;
        }
        fputs(word, stderr);
        column += width;
        first = false;
        text += len;
        if (*text == ' ')
            text++;
    }
    fputc('\n', stderr);
}

void report(const char *format, ...)
{
    char text[REPORT_BYTES_MAX];
    va_list args;

    va_start(args, format);
    vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    print_wrapped(text);
}

struct text report_subject(const struct cli *cli)
{
    return cli->line ? text_format("txn: line %zu", cli->line) : text_format("%s", cli->verb->name);
}

__attribute__((format(printf, 2, 0))) static void print_at(const struct cli *cli,
                                                           const char *format, va_list args)
{
    char text[REPORT_BYTES_MAX];
    int n = cli && cli->line ? snprintf(text, sizeof(text), "%.40s: ", report_subject(cli).s) : 0;

    vsnprintf(text + n, sizeof(text) - (size_t)n, format, args);
    print_wrapped(text);
}

void report_at(const struct cli *cli, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    print_at(cli, format, args);
    va_end(args);
}

int report_usage(const struct cli *cli, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    print_at(cli, format, args);
    va_end(args);
    if (cli && cli->verb && !cli->line)
        fprintf(stderr, "       Usage: quoit %s %s      (quoit %s --help)\n", cli->verb->name,
                cli->verb->usage, cli->verb->name);
    return CLI_USAGE;
}

/* Sentences and exit codes differ for what writes. A step before the write, such as looking up the
 * bucket, is reported under a longer name than the verb's. */
static bool is_write(const struct cli *cli, const char *what)
{
    return (cli->verb->writes && !strcmp(what, report_subject(cli).s)) ||
           !strcmp(what, "bench: loading");
}

int exit_of_code(int code)
{
    switch (-code) {
    case 0:
        return CLI_OK;
    case QUOIT_ERR_UNREACHABLE:
    case QUOIT_ERR_NOT_READY:
    case QUOIT_ERR_SHUTTING_DOWN:
    case QUOIT_ERR_TOO_MANY_CONNECTIONS:
        return CLI_UNREACHABLE;
    case QUOIT_ERR_DEADLINE:
    case QUOIT_ERR_UNKNOWN_OUTCOME:
        return CLI_UNKNOWN;
    case QUOIT_ERR_TLS:
    case QUOIT_ERR_LOGIN:
    case QUOIT_ERR_DENIED:
        return CLI_DENIED;
    case QUOIT_ERR_NO_QUORUM:
        return CLI_NO_QUORUM;
    case QUOIT_ERR_REFUSED:
    case QUOIT_ERR_ARCHIVED:
    case QUOIT_ERR_STANDBY:
    case QUOIT_ERR_STALE_PLAN:
    case QUOIT_ERR_LEVEL:
    case QUOIT_ERR_LEVEL_LOW:
        return CLI_SAFETY;
    case QUOIT_ERR_NO_JOB:
        return CLI_NOT_FOUND;
    default:
        return code == QUOIT_NOT_FOUND ? CLI_NOT_FOUND : CLI_ERROR;
    }
}

int exit_of_result(const struct cli *cli, const char *what, int code)
{
    /* exit 6 would say that the write may have been stored */
    return code == -QUOIT_ERR_DEADLINE && is_write(cli, what) ? CLI_ERROR : exit_of_code(code);
}

static void report_limit(const struct cli *cli, const char *head, const struct quoit_result *r)
{
    bool key = r->code == -QUOIT_ERR_KEY_TOO_LARGE;
    const char *keys = cli->sort_len ? "key with its sort key" : "key";
    const char *values = cli->opt.of[OPT_IF_VALUE] ? "value with its --if-value" : "value";

    report("%s: %s%s is %s, the limit is %s.%s", head, key ? keys : values,
           key && cli->spread ? ", and with what --spread appends," : "", text_bytes(r->actual).s,
           text_bytes(r->limit).s, key ? "" : " Split it.");
}

static void report_unreachable(const struct cli *cli, const struct quoit_result *r)
{
    const char *why = r->text;

    report("no node answers at %s%s%s%s.\nIs quoitd running? Other address: --endpoints or "
           "QUOIT_ENDPOINTS.",
           cli->opt.of[OPT_ENDPOINTS] ? cli->opt.of[OPT_ENDPOINTS] : "127.0.0.1:7400",
           *why ? " (" : "", why, *why ? ")" : "");
}

static bool needs_strong(const struct cli *cli)
{
    return cli->verb->needs_strong || cli->needs_strong || condition_option(&cli->opt);
}

void report_no_bucket(const struct cli *cli, const char *name, const char *meant)
{
    if (meant) {
        report("%s: there is no bucket %s%s; did you mean %s? `quoit admin bucket list` shows the "
               "buckets.",
               report_subject(cli).s, name,
               cli->opt.from_env[OPT_BUCKET] ? " (QUOIT_BUCKET names it)" : "", meant);
        return;
    }
    report("%s: there is no bucket %s%s; `quoit admin bucket list` shows the buckets, and `quoit "
           "admin bucket create %s%s` creates this one%s.",
           report_subject(cli).s, name,
           cli->opt.from_env[OPT_BUCKET] ? " (QUOIT_BUCKET names it)" : "", name,
           needs_strong(cli) ? " --kind strong" : "",
           needs_strong(cli) ? ""
                             : ", of the kind lww. For locks, counters and conditions add --kind "
                               "strong: changing the kind later takes a copy");
}

void report_not_strong(const struct cli *cli, const char *what)
{
    const char *bucket = cli->opt.of[OPT_BUCKET], *verb = cli->verb->name;
    const char *option = cli->line ? NULL : condition_option(&cli->opt), *in_lww = "";
    bool is_lock = !strcmp(verb, "lock");
    const char *name = is_lock ? "locks" : "NAME";

    if (cli_is_spread_counter(cli) && strcmp(verb, "add") != 0)
        in_lww = "\nWithout --sort, --spread means a counter; records are named by --sort.";
    if (!strcmp(verb, "expire"))
        in_lww = "\nIn this bucket, write the value again to change its expiry time: `quoit put "
                 "--ttl 10m KEY VALUE`. That also brings back a key that was deleted meanwhile, as "
                 "by a logout.";
    if (!strcmp(verb, "persist"))
        in_lww = "\nIn this bucket, write the value again to change its expiry time: `quoit put "
                 "--ttl never KEY VALUE`.";
    report("%s: refused, nothing was written: %s%s needs a strong bucket, and the bucket %s is of "
           "the kind lww. Create one, and name it:\n"
           "quoit admin bucket create %s --kind strong\n"
           "quoit %s -b %s ...%s",
           what, option ? "--" : "", option ? option : "this", bucket ? bucket : "default", name,
           verb, name, in_lww);
}

static void report_unknown(const struct cli *cli, const char *head, struct slice key,
                           const struct quoit_result *r)
{
    struct text why = text_shown(slice_str(r->text), CLI_REASON_BYTES), look = {""};
    struct text get = shell_quote_command("get", cli->opt.of[OPT_BUCKET], key,
                                          slice_of(cli->sort, cli->sort_len));

    if (strcmp(r->text, "no answer in time") == 0)
        why = text_format("no answer in %g s", cli->config.timeout_ms / 1e3);
    if (cli->spread)
        text_append(&get, " --spread %u", cli->spread);
    if (key.len > 0)
        look = text_format(" (`%s`)", get.s);
    report("%s: %s. OUTCOME UNKNOWN: it may have been stored, or may still be. Check first%s, then "
           "decide.",
           head, why.s, look.s);
}

static const char *access_advice(const struct cli *cli, int code)
{
    if (code == -QUOIT_ERR_TLS && !cli->opt.of[OPT_TLS])
        return "QUOIT_TLS names that folder for all commands.";
    if (code == -QUOIT_ERR_TLS && cli->opt.from_env[OPT_TLS])
        return "The folder of certificates was taken from QUOIT_TLS.";
    if (code != -QUOIT_ERR_LOGIN || !cli->opt.of[OPT_USER])
        return NULL;
    if (cli->in_shell)
        return "To type the password again, start the shell again.";
    return cli->opt.from_env[OPT_USER] ? "The user was taken from QUOIT_USER." : NULL;
}

void report_access_advice(const struct cli *cli, int code)
{
    const char *advice = access_advice(cli, code);

    if (advice)
        layout_words_to(stderr, "", REPORT_INDENT, advice);
}

int report_result(const struct cli *cli, const char *what, struct slice key,
                  const struct quoit_result *r)
{
    struct text shown = cli_show_key(cli, key);
    struct text what_key = text_format("%s%s%s", what,
                                       !key.len    ? ""
                                       : cli->line ? ": "
                                                   : " ",
                                       shown.s);
    struct text why = text_shown(slice_str(r->text), QUOIT_WHY_BYTES);
    const char *head = what_key.s, *text = why.s;
    bool says_unwritten = is_write(cli, what) && !strstr(r->text, "nothing was written");

    switch (-r->code) {
    case QUOIT_ERR_UNREACHABLE:
        report_unreachable(cli, r);
        break;
    case QUOIT_ERR_UNKNOWN_OUTCOME:
        report_unknown(cli, head, key, r);
        break;
    case QUOIT_ERR_DEADLINE:
        report("%s: no answer in %g s%s%s%s.", head, cli->config.timeout_ms / 1e3,
               *r->node ? " from " : "", r->node,
               is_write(cli, what) ? "; nothing was written" : "");
        break;
    case QUOIT_ERR_UNKNOWN_BUCKET: /* its id was found when the command began */
        report("%s: the bucket was dropped meanwhile; `quoit admin bucket list` shows the buckets.",
               head);
        break;
    case QUOIT_ERR_NOT_STRONG:
        report_not_strong(cli, head);
        break;
    case QUOIT_ERR_NOT_NUMBER:
        if (!cli->verb->writes || cli->opt.of[OPT_INCREMENT]) { /* a spread sum, or a field */
            report("%s: %s.", head, text);
            break;
        }
        report(
            "%s: refused, nothing was written: the key's value is not a whole number of 64 bits. A "
            "space or a newline beside the digits is enough; `quoit get -o json` shows them.",
            head);
        break;
    case QUOIT_ERR_ARCHIVED:
    case QUOIT_ERR_STANDBY:
    case QUOIT_ERR_NOT_JSON:
    case QUOIT_ERR_WRONG_TYPE:
    case QUOIT_ERR_OVERFLOW:
    case QUOIT_ERR_NO_QUORUM:
    case QUOIT_ERR_LEVEL_LOW:
    case QUOIT_ERR_REFUSED:
        report("%s: refused%s: %s.", head, says_unwritten ? ", nothing was written" : "", text);
        break;
    case QUOIT_ERR_TLS:
    case QUOIT_ERR_LOGIN:
    case QUOIT_ERR_DENIED:
        report("%s: %s.%s", head, text, says_unwritten ? " Nothing was written." : "");
        report_access_advice(cli, r->code);
        break;
    case QUOIT_ERR_KEY_TOO_LARGE:
    case QUOIT_ERR_VALUE_TOO_LARGE:
        if (cli_is_verb(cli, "patch") && r->code == -QUOIT_ERR_VALUE_TOO_LARGE && *r->node)
            report("%s: refused: %s.", head, text);
        else
            report_limit(cli, head, r);
        break;
    case QUOIT_ERR_NO_SPACE:
        if (r->limit) /* a quota: it is the same on all nodes, and the text has the cure */
            report("%s: %s.", head, text);
        else
            report("%s: %s%s%s. `quoit admin status` suggests a fix.", head, r->node,
                   *r->node ? ": " : "", text);
        break;
    case QUOIT_ERR_NOT_READY:
        report("%s: %s is up and serves nothing yet: %s. Try again in a moment, or see its log.",
               head, *r->node ? r->node : "the node", text);
        break;
    default:
        report("%s: %s%s%s%s.%s", head, text, *r->node ? " (" : "", r->node, *r->node ? ")" : "",
               says_unwritten ? " Nothing was written." : "");
    }
    if (cli->verbose)
        report("error %s, sent %u time%s, last to %s", quoit_error_name(r->code), r->attempts,
               text_plural(r->attempts), *r->node ? r->node : "nobody");
    return exit_of_result(cli, what, r->code);
}

int report_request(const struct cli *cli, const char *what, const struct quoit_result *r)
{
    return report_result(cli, what, slice_of(NULL, 0), r);
}

int report_unknown_change(const char *what, const char *text, const char *advice)
{
    report("%s: %s. OUTCOME UNKNOWN: it may have been done, or may still be. %s", what, text,
           advice ? advice : "It is safe to run the command again.");
    return CLI_UNKNOWN;
}

int report_older_node(const char *what, const struct quoit_result *r, unsigned level)
{
    return report_exit(CLI_SAFETY,
                       "%s: refused, nothing was changed: %s runs an older quoitd. Start the new "
                       "one on all nodes, and then run `quoit admin upgrade %u`.",
                       what, *r->node ? r->node : "the node", level);
}

int report_level_6(const struct cli *cli, const char *what, bool is_change,
                   const struct quoit_result *r)
{
    if (r->code == -QUOIT_ERR_UNSUPPORTED)
        return report_older_node(what, r, 6);
    if (r->code == -QUOIT_ERR_UNKNOWN_OUTCOME)
        return report_unknown_change(what, text_safe(r->text).s, NULL);
    return is_change ? report_change(cli, what, r) : report_request(cli, what, r);
}

int report_too_old(const char *what, const struct quoit_result *r)
{
    return report_older_node(what, r, 5);
}

int report_change(const struct cli *cli, const char *what, const struct quoit_result *r)
{
    char text[CLI_REASON_BYTES];

    text_show(slice_str(r->text), text, sizeof(text));
    switch (-r->code) {
    case QUOIT_ERR_UNKNOWN_OUTCOME:
        return report_unknown_change(what, text, "Check first (`quoit admin jobs`), then decide.");
    case QUOIT_ERR_REFUSED:
    case QUOIT_ERR_NO_QUORUM:
    case QUOIT_ERR_LEVEL_LOW:
        report("%s: refused, nothing was changed: %s.", what, text);
        return exit_of_code(r->code);
    case QUOIT_ERR_NO_JOB:
        report("%s: %s; `quoit admin jobs` lists the last ones.", what, text);
        return CLI_NOT_FOUND;
    case QUOIT_ERR_UNSUPPORTED:
        report("%s: %s runs an older quoitd, which cannot do it. Nothing was changed.", what,
               *r->node ? r->node : "the node");
        return CLI_ERROR;
    case QUOIT_ERR_DEADLINE:
        report("%s: no answer in %g s%s%s; nothing was changed.", what,
               cli->config.timeout_ms / 1e3, *r->node ? " from " : "", r->node);
        return CLI_ERROR;
    default:
        return report_request(cli, what, r);
    }
}
