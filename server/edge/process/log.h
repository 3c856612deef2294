/* log: one line per event on stderr, in logfmt or JSON. See log.c. Thread-safe. */
#ifndef QUOIT_EDGE_LOG_H
#define QUOIT_EDGE_LOG_H

#include "proto/base/slice.h"
#include "proto/wire/wire.h"
#include <pthread.h>

enum log_level {
    LOG_ERROR = 0,
    LOG_WARN,
    LOG_INFO,
    LOG_DEBUG
};

enum log_format {
    LOG_LOGFMT = 0,
    LOG_JSON
};

/* Lines with the same message that are written per window. The rest are counted, and the count
 * appears on the first such line of the next window. */
#define LOG_REPEATS_MAX 10u
#define LOG_WINDOW_MS 10000u
/* Distinct messages whose repeats are counted: more than the program has. */
#define LOG_TEXTS_MAX 192u
/* Size limit of a line, so that one write carries it whole. */
#define LOG_LINE_BYTES 2048u
/* Time to wait for a slow reader before the process's final message is dropped. */
#define LOG_LAST_WORDS_MS 200

struct log_repeat {
    const char *msg;
    uint64_t since_ms;
    uint32_t n;
};

struct logger {
    pthread_mutex_t lock;
    enum log_level level;
    enum log_format format;
    int fd;
    uint32_t n_lost; /* lines that could not be written, not yet reported */
    struct log_repeat repeats[LOG_TEXTS_MAX];
};

/* In logfmt, unless log.format is set before the first line. */
void log_init(struct logger *log, enum log_level level, int fd);
void log_deinit(struct logger *log);

/* 0, or -ERR_CONFIG: "error", "warn", "info", "debug". */
int log_level_parse(const char *text, enum log_level *ret);
/* 0, or -ERR_CONFIG: "logfmt", "json". */
int log_format_parse(const char *text, enum log_format *ret);

/* msg is a literal (it is the key by which repeats are counted). fmt and what follows are the
 * fields, "name=%s ..."; text that came from elsewhere goes through log_text. */
#define log_write(log, level, ...) log_write_often(log, level, LOG_REPEATS_MAX, __VA_ARGS__)
/* The same, for a message of which n_max lines are written per window. */
void log_write_often(struct logger *log, enum log_level level, uint32_t n_max, const char *msg,
                     const char *fmt, ...) __attribute__((format(printf, 5, 6)));

/* The parts of a line, before formatting. */
struct log_line {
    uint64_t time_ms; /* since 1970 */
    enum log_level level;
    const char *msg;
    const char *fmt, *fields; /* the printed fields, and the format that tells their types */
    uint32_t held, lost;      /* lines skipped before it: as repeats, and as unwritable */
};

/* The line with its newline, and without a NUL. Returns its bytes. */
size_t log_line_text(const struct log_line *l, enum log_format format, char out[LOG_LINE_BYTES]);
/* Writes the line whatever its level, and however often. False: the reader has no room now. */
bool log_line_write(struct logger *log, const struct log_line *l);

/* Writes "quoitd: sentence" on a line of its own. The line is lost unless fd becomes writable
 * within LOG_LAST_WORDS_MS. */
void log_last_words(int fd, const char *sentence);
/* Writes the sentence to stderr as log_last_words does, and returns -1. */
__attribute__((format(printf, 1, 2))) int log_give_up(const char *fmt, ...);
/* Writes the sentence to stderr as log_last_words does, and exits with status 1. */
__attribute__((noreturn, format(printf, 1, 2))) void log_die(const char *fmt, ...);

#define log_error(log, msg, ...) log_write(log, LOG_ERROR, msg, __VA_ARGS__)
#define log_warn(log, msg, ...) log_write(log, LOG_WARN, msg, __VA_ARGS__)
#define log_info(log, msg, ...) log_write(log, LOG_INFO, msg, __VA_ARGS__)
#define log_debug(log, msg, ...) log_write(log, LOG_DEBUG, msg, __VA_ARGS__)

/* A field's value made safe for one line: quoted if need be, control bytes as \xNN, cut to fit. */
struct log_text {
    char s[160];
};
struct log_text log_text(struct slice s);
void log_text_into(struct slice s, char *out, size_t cap); /* the same, in cap >= 16 bytes */
struct log_text log_id(const struct wire_id *id);          /* first six hex digits */
struct log_text log_date(uint64_t ms);                     /* since 1970, as 2027-01-31T18:00:00Z */
/* As log_text, with room for a sentence that says what to do. */
struct log_sentence {
    char s[640];
};
struct log_sentence log_sentence(const char *text);

#define LOG_STR(text) (log_text(slice_str(text)).s)
#define LOG_SLICE(slice) (log_text(slice).s)
#define LOG_ID(id) (log_id(id).s)
#define LOG_DATE(ms) (log_date(ms).s)
#define LOG_SENTENCE(text) (log_sentence(text).s)

#endif
