/* script_file: see script_file.h. */
#include "client/command/txn/script_file.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "client/command/shared/cli/progress.h"
#include "client/command/shared/formats/text_file.h"

/* Bytes of text: twice the values of a transaction. */
#define SCRIPT_BYTES_MAX (8u << 20)

int script_file_read(const struct cli *cli, const char *path, struct buf *out)
{
    int fd = path ? open(path, O_RDONLY | O_CLOEXEC) : STDIN_FILENO, code;
    struct text why_max = text_format("and a transaction at most %u items. `quoit import` stores "
                                      "many records.",
                                      QUOIT_TXN_LARGE_ITEMS_MAX);

    if (fd < 0)
        return report_usage(cli,
                            "txn: %s: %s. The argument is a file of lines; a bucket is named "
                            "with -b",
                            path, strerror(errno));
    interrupt_catch();
    if (isatty(fd) && !cli->quiet)
        report("txn: type lines like `add KEY 1`. Ctrl-D commits them, Ctrl-C sends nothing.");
    code = text_file_read(&(struct text_file){.fd = fd,
                                              .path = path,
                                              .bytes_max = SCRIPT_BYTES_MAX,
                                              .verb = "txn",
                                              .why_max = why_max.s,
                                              .with_file = "FILE"},
                          out);
    if (path)
        close(fd);
    return code;
}
