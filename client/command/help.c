/* help: prints the help from the tables of subcommands and options, and dumps the tables for
 * generating the man page and shell completions. */
#include <stdio.h>
#include <string.h>

#include "client/command/shared/cli/cli.h"

static const char exit_codes[] =
    "  0  success\n"
    "  1  error; for a write, nothing was written. Also: stdout was closed or full,\n"
    "     as when it is piped into `head`\n"
    "  2  usage error; nothing was done\n"
    "  3  not found\n"
    "  4  a condition does not hold, or a lock is held; nothing was written\n"
    "  5  no node is reachable or serving; nothing was written\n"
    "  6  a read timed out; or a write was sent, and its OUTCOME is UNKNOWN\n"
    "  7  TLS or login failed, or permission denied; nothing was done\n"
    "  8  no quorum; nothing was written\n"
    "  9  refused by a safety check; nothing was done\n"
    " 10  partly done; or done, but the results could not be reported\n"
    " 11  an assertion failed (bench --assert, admin status --check)\n"
    " 12  the lock was lost while its command ran (else `lock` passes on its status)\n"
    "130  interrupted; if a write was sent, its OUTCOME is UNKNOWN\n";

static const char shell_about[] =
    "On a terminal, `quoit [OPTIONS]` without a subcommand starts an interactive\n"
    "shell. Options such as --endpoints and --bucket apply to every line. There are\n"
    "no pipes or variables. A line that starts with a space is not saved in the\n"
    "history.\n";

static const char login_about[] =
    "A node with TLS serves only authenticated users. There are two ways to log in:\n\n"
    "  quoit --tls DIR get k               by certificate: DIR has ca.crt, tls.crt\n"
    "                                      and tls.key, from `quoit cert user`\n"
    "  quoit --tls DIR --user ann get k    by password: DIR needs only ca.crt\n\n"
    "quoit prompts for the password on the terminal. In scripts, use --password-file\n"
    "FILE (a one-line file) or --password-fd N (its first line is read). Passwords\n"
    "are never taken from the command line or the environment, where others could see\n"
    "them. Set QUOIT_TLS, QUOIT_USER and QUOIT_PASSWORD_FILE to avoid repeating the\n"
    "options.\n\n"
    "With --tls, quoit never falls back to plain text. Without it, a password is sent\n"
    "only to loopback addresses. Every refusal exits with code 7.\n"
    "See also: quoit whoami, quoit admin user, quoit admin role\n";

/* ---- help -------------------------------------------------------------------------------- */

static void print_option(enum opt_id id, const struct verb *verb)
{
    const struct opt option = verb_option(verb, id), *o = &option;
    const char *arg = id == OPT_OUTPUT && verb && verb->outputs ? verb->outputs : o->arg;
    struct text left = o->letter ? text_format("  -%c,", o->letter) : text_format("     ");

    text_append(&left, " --%s%s%s", o->name, arg ? " " : "", arg ? arg : "");
    if (strlen(left.s) > 37)
        printf("%s\n%37s %s\n", left.s, "", o->help);
    else
        printf("%-37s %s\n", left.s, o->help);
}

static void print_options(const enum opt_id *ids, const struct verb *verb)
{
    for (; ids && *ids != OPT_END; ids++)
        print_option(*ids, verb);
}

static void print_usage(const char *name, const struct verb *verb)
{
    struct text usage = text_format("quoit %s %s", name, verb->usage);

    if (strlen(usage.s) + strlen(verb->summary) < 60)
        printf("Usage: %-24s %s\n\n", usage.s, verb->summary);
    else if (strlen("Usage: ") + strlen(usage.s) > 80)
        printf("Usage: quoit %s\n       %s\n%s\n\n", name, verb->usage, verb->summary);
    else
        printf("Usage: %s\n%s\n\n", usage.s, verb->summary);
}

static void print_actions(const struct verb *verb)
{
    const struct verb *action;

    printf("Actions (`quoit %s ACTION --help` shows the options of each):\n", verb->name);
    for (size_t i = 0; (action = verb_action_at(verb, i)); i++)
        printf("  %-9s %s\n", action->name, action->summary);
    putchar('\n');
}

void verb_help(const struct verb *verb, const char *word)
{
    const struct verb *action = word ? verb_action_find(verb, word) : NULL;
    struct verb shown = action ? *action : *verb;

    shown.outputs = verb->outputs;
    shown.wordings = shown.wordings ? shown.wordings : verb->wordings;
    print_usage(action ? text_format("%s %s", verb->name, word).s : verb->name, &shown);
    printf("%s\n%s\n", shown.about, shown.examples);
    if (shown.actions.n_rows > 0)
        print_actions(verb);
    else
        print_options(shown.options, &shown);
    print_options(verb->common, &shown);
    printf("Common options can be set in the environment: see `quoit help environment`.\n"
           "To log in (exit 7 if refused), use --tls and --user: see `quoit help login`.\n"
           "Exit: %s\n"
           "See also: %s\n",
           verb->exits, action ? text_format("quoit %s --help", verb->name).s : verb->see_also);
}

/* Lists the verbs whose names begin with `prefix`, under their headings. */
static void print_verbs(const char *prefix)
{
    const char *heading = "";

    for (size_t i = 0; verb_at(i); i++) {
        if (strncmp(verb_at(i)->name, prefix, strlen(prefix)) != 0)
            continue;
        if (strcmp(heading, verb_heading_at(i)) != 0)
            printf("\n%s:\n", verb_heading_at(i));
        heading = verb_heading_at(i);
        printf("  %-17s %s\n", verb_at(i)->name, verb_at(i)->summary);
    }
}

static void help_overview(void)
{
    int id;

    printf("Usage: quoit [OPTIONS] SUBCOMMAND [ARGUMENTS]    A distributed key-value store.\n\n"
           "  quoit put user:42 Ada      store         quoit get user:42      read\n"
           "  quoit scan room:7          in order      quoit ls user:         by prefix\n");
    print_verbs("");
    printf("\nGet help:\n  %-17s %s\n\nCommon options:\n", "help",
           "Explain a subcommand, exit-codes, environment, login, shell.");
    for (id = OPT_END + 1; id < OPT_COUNT; id++) {
        if (opt_find((enum opt_id)id)->env)
            print_option((enum opt_id)id, NULL);
    }
    print_option(OPT_HELP, NULL);
    print_option(OPT_VERSION, NULL);
    printf("\nOptions may come before or after the subcommand; `--` ends them.\n"
           "Results go to stdout, everything else to stderr. See `quoit SUBCOMMAND --help`.\n"
           "On a terminal, `quoit` without a subcommand starts an interactive shell.\n");
}

static void help_group(const char *word)
{
    printf("Usage: quoit %s SUBCOMMAND [ARGUMENTS]\n", word);
    print_verbs(text_format("%s ", word).s);
    printf("\nSee `quoit %s SUBCOMMAND --help`.\n", word);
}

static void help_environment(void)
{
    int id;

    printf("Each variable is used when its option is not given:\n\n");
    for (id = OPT_END + 1; id < OPT_COUNT; id++) {
        if (opt_find((enum opt_id)id)->env)
            printf("  %-20s --%-16s %s\n", opt_find((enum opt_id)id)->env,
                   opt_find((enum opt_id)id)->name, opt_find((enum opt_id)id)->help);
    }
    printf("\nQUOIT_HISTORY names the shell's history file; if it is empty, none is kept.\n"
           "`quoit lock` sets QUOIT_LOCK, QUOIT_FENCING_TOKEN and QUOIT_LOCK_VERSION for the\n"
           "command that it runs.\n");
}

void help_shell_words(void)
{
    printf("\nIn the shell, type subcommands without `quoit`. It also understands:\n\n"
           "  use BUCKET     Use this bucket for the following lines.\n"
           "  SELECT ...     Run a query, or EXPLAIN SELECT; see `help query`.\n"
           "  UPDATE ...     Change rows once you confirm; also DELETE FROM ... WHERE.\n"
           "  txn            Collect the next lines as one transaction; see `help txn`.\n"
           "  commit         Run the collected lines: all take effect, or none.\n"
           "  discard        Discard the collected lines.\n"
           "  clear          Clear the screen.\n"
           "  exit, quit     Leave the shell; so does Ctrl-D.\n\n"
           "Tab completes subcommands, options and buckets.\n"
           "Ctrl-C interrupts a subcommand or clears the line.\n"
           "JSON needs no quotes around it: put user:1 {\"name\": \"Ada\"}\n"
           "Quote with '...' or \"...\"; outside '...', \\xNN \\n \\t \\r \\\\ are escapes.\n");
}

int help_main(const char *topic, const char *word)
{
    const struct verb *verb = topic ? verb_find(topic) : NULL;

    if (!topic) {
        help_overview();
    } else if (verb) {
        verb_help(verb, word);
    } else if (verb_is_group(topic)) {
        help_group(topic);
    } else if (!strcmp(topic, "exit-codes")) {
        printf("Exit codes, the same for all subcommands:\n\n%s", exit_codes);
    } else if (!strcmp(topic, "environment")) {
        help_environment();
    } else if (!strcmp(topic, "login")) {
        fputs(login_about, stdout);
    } else if (!strcmp(topic, "shell")) {
        fputs(shell_about, stdout);
        help_shell_words();
    } else if (verb_suggest(topic)) {
        return report_exit(CLI_USAGE, "no help on %s (did you mean %s?)", topic,
                           verb_suggest(topic));
    } else {
        report("no help on %s; the topics are the subcommands, exit-codes, environment, login and "
               "shell",
               topic);
        return CLI_USAGE;
    }
    return CLI_OK;
}

/* ---- the tables, for generators ---------------------------------------------------------- */

/* A text that a row lacks is left out. */
static struct field given(const char *name, const char *text)
{
    return FIELD_IF(text, field_text(name, text));
}

static json_t *dump_option(const struct opt *o)
{
    char letter[2] = {o->letter, '\0'};

    return FIELDS({given("name", o->name), given("letter", o->letter ? letter : NULL),
                   given("arg", o->arg), given("env", o->env), given("help", o->help)});
}

static json_t *dump_ids(const enum opt_id *ids)
{
    json_t *list = json_array();

    for (; ids && *ids != OPT_END; ids++)
        json_array_append_new(list, json_string(opt_find(*ids)->name));
    return list;
}

static json_t *dump_wordings(const struct wording *w)
{
    json_t *object = json_object();

    for (; w && w->id != OPT_END; w++)
        json_object_set_new(object, opt_find(w->id)->name,
                            FIELDS({given("arg", w->arg), given("help", w->help)}));
    return object;
}

static json_t *dump_verb(const struct verb *v)
{
    return FIELDS({
        given("name", v->name),
        given("usage", v->usage),
        given("summary", v->summary),
        given("about", v->about),
        given("examples", v->examples),
        given("outputs", v->outputs),
        given("exits", v->exits),
        given("see_also", v->see_also),
        field_json("options", dump_ids(v->options)),
        field_json("common", dump_ids(v->common)),
        field_json("wordings", dump_wordings(v->wordings)),
    });
}

static json_t *dump_actions(const struct verb *verb)
{
    json_t *list = json_array();

    for (size_t i = 0; verb_action_at(verb, i); i++)
        json_array_append_new(list, dump_verb(verb_action_at(verb, i)));
    return list;
}

int help_dump(void)
{
    json_t *root, *options = json_array(), *verbs = json_array();

    for (int id = OPT_END + 1; id < OPT_COUNT; id++)
        json_array_append_new(options, dump_option(opt_find((enum opt_id)id)));
    for (size_t i = 0; verb_at(i); i++)
        json_array_append_new(verbs, FIELDS({field_json(NULL, dump_verb(verb_at(i))),
                                             given("heading", verb_heading_at(i)),
                                             field_json("actions", dump_actions(verb_at(i)))}));
    root = json_pack("{s:o, s:o, s:s, s:s}", "options", options, "verbs", verbs, "exit_codes",
                     exit_codes, "version", quoit_version_string());
    json_dumpf(root, stdout, JSON_INDENT(1));
    putchar('\n');
    json_decref(root);
    return CLI_OK;
}
