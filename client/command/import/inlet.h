/* inlet: the file of `import` or `simulate`, from its options to text of a known format.
 *
 *     inlet_open --> inlet_begin --> inlet_look --> inlet_read, until is_end
 *
 * Functions with an int return CLI_OK, or an exit code after a message.
 */
#ifndef QUOIT_CLIENT_INLET_H
#define QUOIT_CLIENT_INLET_H

#include "client/command/cli.h"
#include "client/command/import/look.h"
#include "client/command/import/source.h"
#include "client/command/progress.h"

/* The options that say how a file is read; OPT_JSONL does too. */
#define OPTS_OF_INLET                                                                              \
    OPT_FORMAT, OPT_KEY, OPT_SORT, OPT_VALUE, OPT_TYPES, OPT_NULL, OPT_NO_HEADER, OPT_SEPARATOR,   \
        OPT_ENCODING

/* The caller sets the first four, and zeroes the rest. */
struct inlet {
    const struct cli *cli;
    struct progress *progress; /* is cleared before a message */
    bool (*wait)(void *ctx);   /* until fd is readable. False: nothing more is to be read */
    void *ctx;

    struct format_wish wish;
    const char *name; /* of the input, for people */
    int fd;
    uint64_t file_bytes; /* 0: not known */
    bool is_file;        /* a regular file, which can be read twice */
    struct source source;
    struct buf text; /* read, and not yet consumed by the caller */
    bool has_begun, is_end;
    struct look look;
    struct types types;
};

/* arg: FILE, @FILE or -. */
int inlet_open(struct inlet *in, const char *arg);
void inlet_deinit(struct inlet *in);
/* Reads enough to tell the format, and sets has_begun, unless `wait` ends it. */
int inlet_begin(struct inlet *in);
/* Finds look.format and prints the notes, or refuses the file. `after` ends that message. */
int inlet_look(struct inlet *in, const char *after);
/* Reads the next piece of text. False if reading is to end; a read error is reported in *code. */
bool inlet_read(struct inlet *in, int *code);
/* Why no bucket would store the record, or NULL. */
const char *inlet_fault(const struct line_record *r);

#endif
