/* config: what the operator asked for, from the command line and the YAML file.
 *
 * An option is one row of config_table.h. This file makes flags and --help of the rows, and keeps
 * the order: defaults, the file, the command line (which wins), then config_check for what must
 * hold between options.
 *
 * A mistake is reported in one sentence before anything is touched; the caller prints it and exits
 * with status 2. For an unknown name the nearest known one is suggested.
 *
 * A few bounds (idle-timeout ...) stand only in the file: operators rarely need them, tests do.
 */
#include "server/edge/process/config.h"
#include "proto/base/err.h"
#include "server/edge/process/joining.h"
#include "server/edge/process/test_env.h"
#include <argp.h>
#include <stdio.h>

/* argp's key of a flag is this plus the number of its row: above all short options. */
#define KEY_FIRST 256

/* Abbreviations that a release took, and that later options have made ambiguous. */
static const struct {
    const char *given, *meant;
} abbreviations[] = {{"cl", "cluster"},   {"j", "join"},      {"jo", "join"},    {"joi", "join"},
                     {"m", "map-size"},   {"ma", "map-size"}, {"r", "replicas"}, {"re", "replicas"},
                     {"s", "scrub-rate"}, {"t", "tls"}};
#define N_ABBREVIATIONS (sizeof(abbreviations) / sizeof(abbreviations[0]))

/* ---- --help -------------------------------------------------------------------------------- */

static const char doc[] =
    "Runs one node of quoit, a distributed key-value store.\v"
    "Examples:\n"
    "  quoitd --data /var/lib/quoit          a single node, usable on its own\n"
    "  quoitd --data n1 --listen 127.0.0.1:7410 --peer-listen 127.0.0.1:7411 \\\n"
    "         --http-listen 127.0.0.1:7412 \\\n"
    "         --cluster 127.0.0.1:7411,127.0.0.1:7421,127.0.0.1:7431\n"
    "      one of three nodes that form a cluster\n"
    "  quoit cert init n1 10.0.0.1\n"
    "  quoitd --data n1 --tls quoit-certs/nodes/n1 --listen 10.0.0.1:7400\n"
    "      a node that other machines can reach, with encryption and users\n"
    "  quoitd --data n2 --join-token n2.token\n"
    "      an additional node, with a join token from `quoit cert token`\n"
    "  quoitd --config /etc/quoit/quoit.yaml --check-config\n\n"
    "If most nodes are lost, see `quoitd recover --help`. If most were restored from old copies, "
    "see `quoitd accept-loss --help`.\n\n"
    "The file may also hold limits that rarely need a change:";

static const char doc_end[] =
    "On SIGTERM the node finishes the requests in flight and exits with 0. SIGHUP, SIGUSR1 and "
    "SIGUSR2 are ignored. The log goes to stderr.\n"
    "Exit status: 0 stopped, 1 cannot run (may be temporary), 2 usage or configuration error.";

static const struct config_option *option_of(int key)
{
    return key >= KEY_FIRST && key < KEY_FIRST + CONFIG_ROWS ? &config_options[key - KEY_FIRST]
                                                             : NULL;
}

/* The end of --help: the keys that only the file takes, with their defaults. */
static void print_doc_end(FILE *f, const char *text)
{
    const char *comma = "";

    fputs(text, f);
    for (const struct config_option *o = config_options; o < config_options + CONFIG_ROWS; o++)
        if (o->only == CONFIG_IN_FILE) {
            fprintf(f, "%s %s (%s)", comma, o->name, o->preset);
            comma = ",";
        }
    fprintf(f, ".\n\n%s", doc_end);
}

/* Adds the defaults to the texts of --help. argp frees a text that is not the one it gave. */
static char *add_defaults(int key, const char *text, void *input)
{
    const struct config_option *o = option_of(key);
    bool grows = o ? o->preset != NULL : key == ARGP_KEY_HELP_POST_DOC;
    char *whole;
    size_t len;
    FILE *f = grows ? open_memstream(&whole, &len) : NULL;

    if (!f)
        return (char *)(uintptr_t)text;
    if (o)
        fprintf(f, "%s [%s]", text, o->preset);
    else
        print_doc_end(f, text);
    fclose(f);
    return whole;
}

/* ---- the command line ---------------------------------------------------------------------- */

/* What the command line said, applied after the file. The texts are argv's. */
struct command_line {
    struct argp_option flags[CONFIG_ROWS + N_ABBREVIATIONS + 1]; /* and a zeroed end */
    const char *text[CONFIG_ROWS];
    const char *stray; /* an argument that is no option */
};

static struct argp_option flag_of(const struct config_option *o)
{
    int key = o->name ? KEY_FIRST + (int)(o - config_options) : 0;

    return (struct argp_option){o->name, key, o->argument, 0, o->help};
}

static void list_flags(struct argp_option *flag)
{
    for (size_t i = 0; i < CONFIG_ROWS; i++)
        if (config_options[i].only != CONFIG_IN_FILE)
            *flag++ = flag_of(&config_options[i]);
    for (size_t i = 0; i < N_ABBREVIATIONS; i++, flag++) {
        *flag = flag_of(config_find(abbreviations[i].meant));
        flag->name = abbreviations[i].given;
        flag->flags = OPTION_HIDDEN;
    }
}

static error_t on_option(int key, char *arg, struct argp_state *state)
{
    struct command_line *line = state->input;

    if (key == ARGP_KEY_ARG)
        line->stray = arg;
    else if (option_of(key))
        line->text[key - KEY_FIRST] = arg ? arg : "true";
    else
        return ARGP_ERR_UNKNOWN;
    return 0;
}

static const char *text_of(const struct command_line *line, const char *name)
{
    return line->text[config_find(name) - config_options];
}

/* getopt takes abbreviations, so prefixes are known. */
static bool is_known(const struct argp_option *flag, const char *name, size_t len)
{
    for (; flag->doc; flag++)
        if (flag->name && strncmp(flag->name, name, len) == 0)
            return true;
    return strncmp("help", name, len) == 0 || strncmp("usage", name, len) == 0;
}

/* Looks for unknown options before getopt does, because getopt's message suggests nothing. */
static int check_names(const struct argp_option *flags, int argc, char **argv, char *why)
{
    for (int i = 1; i < argc && strcmp(argv[i], "--") != 0; i++) {
        char name[64];
        if (joining_refuse_token(argv[i], why) < 0)
            return -ERR_CONFIG;
        size_t len = strncmp(argv[i], "--", 2) == 0 ? strcspn(argv[i] + 2, "=") : 0;
        if (len == 0 || is_known(flags, argv[i] + 2, len))
            continue;
        snprintf(name, sizeof(name), "%.*s", (int)(len < 63 ? len : 63), argv[i] + 2);
        const char *near = config_suggest(name, false);
        return config_refuse(why, "unknown option --%s%s%s%s", name,
                             near ? " (did you mean --" : "", near ? near : "", near ? "?)" : "");
    }
    return 0;
}

static int apply_flags(struct config *c, const struct command_line *line, char *why)
{
    char what[CONFIG_WHY_BYTES];

    for (size_t i = 0; i < CONFIG_ROWS; i++)
        if (line->text[i] && config_set(c, &config_options[i], line->text[i], what) < 0)
            return config_refuse(why, "--%s: %.400s", config_options[i].name, what);
    return 0;
}

/* For --check-config: also reads the certificates, which a start reads later. */
static int tell_valid(const struct config *c, char why[CONFIG_WHY_BYTES])
{
    struct tls_files *tls = NULL;

    if (!c->has_token && config_open_tls(c, &tls, why) < 0)
        return -ERR_CONFIG;
    tls_files_close(tls);
    printf("quoitd: the configuration is valid\n");
    return CONFIG_DONE;
}

int config_load(struct config *c, int argc, char **argv, char why[CONFIG_WHY_BYTES])
{
    struct command_line line = {0};
    const struct argp argp = {line.flags, on_option, NULL, doc, NULL, add_defaults, NULL};

    list_flags(line.flags);
    int rc = check_names(line.flags, argc, argv, why);
    if (rc < 0)
        return rc;
    argp_err_exit_status = 2;
    error_t err = argp_parse(&argp, argc, argv, 0, NULL, &line);
    if (err)
        return config_refuse(why, "%s", strerror(err));
    if (text_of(&line, "version")) {
        printf("quoitd %s\n", QUOIT_VERSION);
        return CONFIG_DONE;
    }
    if (line.stray)
        return config_refuse(why, "unexpected argument \"%.80s\"; see quoitd --help", line.stray);
    config_defaults(c);
    if (text_of(&line, "config"))
        rc = config_file_apply(c, text_of(&line, "config"), why);
    if (rc == 0)
        rc = apply_flags(c, &line, why);
    if (rc == 0)
        rc = joining_plan(c, why);
    if (rc == 0)
        rc = config_check(c, why);
    if (rc == 0)
        rc = test_env_check(why);
    if (rc < 0)
        return rc;
    return c->check_config ? tell_valid(c, why) : CONFIG_GO;
}
