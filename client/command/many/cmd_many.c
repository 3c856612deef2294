/* cmd_many: get, put and del of many keys, from the arguments or from standard input.
 *
 * Standard input is sent as it arrives, so memory is bounded by one line and one batch, and a slow
 * pipe holds nothing back. When the command ends early, each key up to a named line or argument has
 * had its outcome, and no later one was written.
 */
#include <stdlib.h>
#include <unistd.h>

#include "client/command/import/source.h"
#include "client/command/many/batch.h"
#include "client/command/many/listing.h"
#include "client/command/progress.h"

/* ---- arguments ----------------------------------------------------------------------------- */

/* Checks all keys before any is sent: exit code 2 says that nothing was done. */
static int check_arguments(const struct cli *cli, struct buf *key)
{
    int code = CLI_OK;

    for (int i = 1; i < cli->opt.n_args && code == CLI_OK; i++) {
        key->len = 0;
        code = cli_key(cli, cli->opt.args[i], key);
    }
    return code;
}

static int send_arguments(const struct cli *cli, struct batch *b, struct buf *key)
{
    int i;

    for (i = 1; i < cli->opt.n_args && batch_goes_on(b); i++) {
        key->len = 0;
        cli_key(cli, cli->opt.args[i], key);
        batch_add(b, (uint64_t)i, &(struct line_record){.key = buf_slice(key)});
    }
    batch_send(b);
    return outcomes_end(b->outcomes, i < cli->opt.n_args || b->has_left_out);
}

static int run_arguments(const struct cli *cli, struct batch *b)
{
    struct buf key = {0};
    int code = check_arguments(cli, &key);

    if (code == CLI_OK)
        code = send_arguments(cli, b, &key);
    buf_deinit(&key);
    return code;
}

/* ---- standard input ------------------------------------------------------------------------ */

/* Sends the whole lines of the text, and leaves the rest in it. */
static void send_lines(struct batch *b, struct listing *listing, struct buf *text, bool is_end)
{
    struct slice rest = buf_slice(text);
    struct line_record record;
    const char *why;

    while (batch_goes_on(b)) {
        enum listing_next next = listing_next(listing, &rest, is_end, &record, &why);

        if (next == LISTING_MORE)
            break;
        if (next == LISTING_RECORD) {
            batch_add(b, listing->line, &record);
        } else {
            batch_send(b); /* outcomes are told in order */
            if (!b->has_left_out)
                outcomes_mistake(b->outcomes, listing->line, why);
        }
    }
    batch_send(b);
    buf_consume(text, text->len - rest.len);
}

static int run_input(const struct cli *cli, struct batch *b)
{
    struct listing listing = {.has_values = b->outcomes->op == MANY_PUT,
                              .hex_keys = cli->opt.of[OPT_HEX] != NULL,
                              .hex_values = cli->opt.of[OPT_HEX_VALUE] != NULL};
    struct source source;
    struct buf text = {0};
    int more = 1, code;

    if (isatty(STDIN_FILENO) && !cli->quiet)
        report("%s: type one record per line: key, TAB, value. Ctrl-D ends.", cli->verb->name);
    source_init(&source, STDIN_FILENO, NULL, NULL, false);
    while (more == 1 && batch_goes_on(b) &&
           (!source_waits(&source) || interrupt_wait_input(STDIN_FILENO))) {
        more = source_read(&source, &text);
        listing.had_mark = source.had_mark;
        send_lines(b, &listing, &text, more == 0);
    }
    if (more < 0)
        report("%s: cannot read standard input: %s.", cli->verb->name, source.why);
    code = outcomes_end(b->outcomes, more != 0 || text.len > 0 || b->has_left_out);
    source_deinit(&source);
    listing_deinit(&listing);
    buf_deinit(&text);
    return code;
}

/* ---- the verb ------------------------------------------------------------------------------ */

static enum many_op op_of(const struct cli *cli)
{
    return cli_is_verb(cli, "get") ? MANY_GET : cli_is_verb(cli, "put") ? MANY_PUT : MANY_DEL;
}

int cmd_many(struct cli *cli, bool from_input)
{
    struct outcomes outcomes = {.cli = cli, .op = op_of(cli), .from_input = from_input};
    struct batch *b = calloc(1, sizeof(*b));
    int code;

    if (!b) {
        report("%s: out of memory", cli->verb->name);
        return CLI_ERROR;
    }
    b->outcomes = &outcomes;
    code = cli_connect_bucket(cli, &b->q);
    if (code == CLI_OK) {
        interrupt_catch();
        code = from_input ? run_input(cli, b) : run_arguments(cli, b);
        if (code == CLI_OK && !from_input && outcomes.op == MANY_DEL)
            hint_sort_keys(cli, b->q);
        quoit_free(b->q);
    }
    outcomes_deinit(&outcomes);
    batch_deinit(b);
    free(b);
    return code;
}
