/* script_file: see script_file.h. */
#include "client/command/txn/script_file.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "client/command/import/source.h"
#include "client/command/progress.h"

/* Bytes of text: more than QUOIT_TXN_ITEMS_MAX lines of the greatest length. */
#define SCRIPT_BYTES_MAX (8u << 20)
/* A terminal drops the bytes of a line beyond this length, and says nothing. */
#define TERMINAL_LINE_BYTES 4095u

/* CR LF becomes LF. So does a lone CR, in a text that has no LF at all. */
static void unify_line_ends(struct buf *text)
{
    bool has_lf = text->len > 0 && memchr(text->data, '\n', text->len);
    size_t len = 0;

    for (size_t i = 0; i < text->len; i++) {
        uint8_t c = text->data[i] == '\r' && !has_lf ? '\n' : text->data[i];

        while (c == '\n' && len > 0 && text->data[len - 1] == '\r')
            len--;
        text->data[len++] = c;
    }
    while (len > 0 && text->data[len - 1] == '\r')
        len--;
    text->len = len;
}

static int read_text(struct source *source, const char *name, struct buf *out)
{
    bool is_typed = isatty(source->fd);

    for (int more = 1; more;) {
        uint64_t before = source->bytes_read;

        if (source_waits(source) && !interrupt_wait_input(source->fd))
            return CLI_INTERRUPTED;
        more = source_read(source, out);
        if (more < 0)
            return report_exit(CLI_USAGE, "txn: %s: %s.", name, source->why);
        if (out->len > SCRIPT_BYTES_MAX)
            return report_exit(CLI_USAGE,
                               "txn: %s has more than %s, and a transaction at most %u items. "
                               "`quoit import` stores many records.",
                               name, text_bytes(SCRIPT_BYTES_MAX).s, QUOIT_TXN_ITEMS_MAX);
        if (is_typed && source->bytes_read - before >= TERMINAL_LINE_BYTES)
            return report_exit(CLI_USAGE, "txn: the terminal may have cut a line at 4,095 bytes. "
                                          "Put the lines into a file: `quoit txn FILE`.");
    }
    unify_line_ends(out);
    return CLI_OK;
}

int script_file_read(const struct cli *cli, const char *path, struct buf *out)
{
    int fd = path ? open(path, O_RDONLY | O_CLOEXEC) : STDIN_FILENO, code;
    struct source source;

    if (fd < 0)
        return report_usage(cli,
                            "txn: %s: %s. The argument is a file of lines; a bucket is named "
                            "with -b",
                            path, strerror(errno));
    interrupt_catch();
    if (isatty(fd) && !cli->quiet)
        report("txn: type lines like `add KEY 1`. Ctrl-D commits them, Ctrl-C sends nothing.");
    source_init(&source, fd, path, NULL, false);
    code = read_text(&source, path ? path : "standard input", out);
    source_deinit(&source);
    if (path)
        close(fd);
    return code;
}
