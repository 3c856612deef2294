/* password: see password.h. */
#include "client/command/shared/cli/password.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/signalfd.h>
#include <termios.h>
#include <unistd.h>

#include "client/command/shared/cli/cli.h"
#include "proto/base/utf8.h"
#include "proto/text/text.h"

/* Room for the longest line of a terminal, and for the longest password in UTF-16. */
#define RAW_BYTES_MAX 4096u

struct raw {
    uint8_t bytes[RAW_BYTES_MAX];
    size_t len;
};

void password_wipe(struct password *p)
{
    explicit_bzero(p, sizeof(*p));
}

/* ---- text ---------------------------------------------------------------------------------- */

/* The code units of a text: bytes, or pairs of bytes in UTF-16. */
struct units {
    struct slice bytes;
    size_t at, width;
    bool is_big_endian;
};

static const char too_long[] = "it is too long; it may have at most 1024 bytes";
static const char no_text[] = "it is not text; it must be one line of UTF-8";

static struct units units_of(struct slice bytes)
{
    const uint8_t *b = bytes.data;
    struct units u = {.bytes = bytes, .width = 1};

    if (bytes.len >= 3 && memcmp(b, "\xef\xbb\xbf", 3) == 0) {
        u.at = 3;
    } else if (bytes.len >= 2) {
        bool has_mark = (b[0] == 0xff && b[1] == 0xfe) || (b[0] == 0xfe && b[1] == 0xff);

        u.at = has_mark ? 2 : 0;
        u.width = has_mark || b[0] == 0 || b[1] == 0 ? 2 : 1;
        u.is_big_endian = b[0] == 0xfe || b[0] == 0;
    }
    return u;
}

static bool next_unit(struct units *u, uint32_t *ret)
{
    const uint8_t *b;

    if (u->at + u->width > u->bytes.len)
        return false;
    b = u->bytes.data + u->at;
    u->at += u->width;
    *ret = b[0];
    if (u->width == 2)
        *ret = u->is_big_endian ? (uint32_t)b[0] << 8 | b[1] : (uint32_t)b[1] << 8 | b[0];
    return true;
}

/* Writes the UTF-8 of the character that begins with `unit`. Returns its length; 0: malformed. */
static size_t to_utf8(struct units *u, uint32_t unit, uint8_t to[4])
{
    uint32_t low = 0;

    if (unit >= 0xd800 && unit <= 0xdfff) {
        if (unit > 0xdbff || !next_unit(u, &low) || low < 0xdc00 || low > 0xdfff)
            return 0;
        unit = 0x10000 + ((unit - 0xd800) << 10) + (low - 0xdc00);
    }
    to[0] = (uint8_t)unit;
    return u->width == 1 ? 1 : utf8_write(unit, to);
}

static bool is_line_end(uint32_t unit)
{
    return unit == '\n' || unit == '\r';
}

static const char *take_line(struct units *u, struct password *ret)
{
    uint32_t unit = 0;
    size_t len = 0;

    while (next_unit(u, &unit) && !is_line_end(unit)) {
        uint8_t character[4];
        size_t n = unit ? to_utf8(u, unit, character) : 0;

        if (n == 0)
            return no_text;
        if (len + n > QUOIT_PASSWORD_BYTES_MAX)
            return too_long;
        memcpy(ret->text + len, character, n);
        len += n;
    }
    /* A file of many lines is probably another one, such as a key. */
    while (next_unit(u, &unit)) {
        if (!is_line_end(unit) && unit != ' ' && unit != '\t')
            return "it has several lines; it must have only one";
    }
    if (u->at != u->bytes.len)
        return no_text;
    return len == 0 ? "the line is empty" : NULL;
}

const char *password_parse(struct slice file, struct password *ret)
{
    struct units u = units_of(file);
    const char *why;

    password_wipe(ret);
    why = take_line(&u, ret);
    if (why)
        password_wipe(ret);
    return why;
}

const char *password_check_new(const struct password *p)
{
    struct slice text = slice_str(p->text);
    size_t n_characters = 0;

    if (!text_is_utf8(text))
        return "it is not UTF-8, so it could not be typed; save the file as UTF-8";
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] < ' ' || text.data[i] == 0x7f)
            return "it has a control character, as TAB and the arrow keys give; leave that out";
        n_characters += (text.data[i] & 0xc0) != 0x80;
    }
    if (n_characters < PASSWORD_CHARACTERS_MIN)
        return "it is too short; give it at least 8 characters";
    if (text.data[0] == ' ' || text.data[text.len - 1] == ' ')
        return "it begins or ends with a space, which nobody sees; leave that out";
    return NULL;
}

/* ---- files and descriptors ----------------------------------------------------------------- */

static bool ends_with_newline(const struct raw *raw)
{
    struct units u = units_of(slice_of(raw->bytes, raw->len));
    uint32_t unit = 0;

    if (raw->len < u.at + u.width || (raw->len - u.at) % u.width != 0)
        return false;
    u.at = raw->len - u.width;
    return next_unit(&u, &unit) && unit == '\n';
}

/* Reads byte by byte to the end of the file, or of its first line. NULL, or the reason. */
static const char *read_raw(int fd, bool one_line, struct raw *raw)
{
    while (!one_line || !ends_with_newline(raw)) {
        ssize_t n;

        if (raw->len == sizeof(raw->bytes))
            return too_long;
        n = read(fd, raw->bytes + raw->len, 1);
        if (n == 0)
            break;
        if (n > 0)
            raw->len++;
        else if (errno == EAGAIN)
            poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, -1);
        else if (errno != EINTR)
            return strerror(errno);
    }
    return NULL;
}

static const char *read_password(int fd, bool one_line, struct password *ret)
{
    struct raw raw = {0};
    const char *why = read_raw(fd, one_line, &raw);

    if (!why)
        why = password_parse(slice_of(raw.bytes, raw.len), ret);
    explicit_bzero(&raw, sizeof(raw));
    return why;
}

/* ---- the terminal -------------------------------------------------------------------------- */

static void say(int terminal, const char *text)
{
    ssize_t n = write(terminal, text, strlen(text));

    (void)n; /* a terminal that takes nothing gives nothing either */
}

/* Asks once, with the signals blocked. False if one of them came before the line. */
static bool ask_once(int terminal, int signals, const char *prompt, struct password *ret,
                     const char **ret_why)
{
    struct pollfd fds[] = {{.fd = terminal, .events = POLLIN}, {.fd = signals, .events = POLLIN}};
    struct termios before, silent;

    *ret_why = "the terminal's echo cannot be turned off";
    if (tcgetattr(terminal, &before) < 0)
        return true;
    silent = before;
    silent.c_lflag = (silent.c_lflag | ICANON) & ~(tcflag_t)(ECHO | ECHONL);
    silent.c_iflag |= ICRNL;
    if (tcsetattr(terminal, TCSAFLUSH, &silent) < 0)
        return true;
    say(terminal, prompt);
    while (poll(fds, 2, -1) < 0 && errno == EINTR)
        ;
    if (!fds[1].revents) {
        struct raw raw;
        ssize_t n = read(terminal, raw.bytes, sizeof(raw.bytes));

        *ret_why = password_parse(slice_of(raw.bytes, n > 0 ? (size_t)n : 0), ret);
        explicit_bzero(&raw, sizeof(raw));
    }
    tcsetattr(terminal, TCSAFLUSH, &before); /* half a password must not reach the shell */
    say(terminal, "\n");
    return !fds[1].revents;
}

static int ask_on(int terminal, const char *prompt, struct password *ret)
{
    static const int numbers[] = {SIGINT, SIGQUIT, SIGTERM, SIGHUP, SIGTSTP};
    sigset_t set, before, pending;
    const char *why = NULL;
    bool has_line = false, goes_on;
    int signals;

    sigemptyset(&set);
    for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++)
        sigaddset(&set, numbers[i]);
    signals = signalfd(-1, &set, SFD_CLOEXEC);
    if (signals < 0)
        return report_exit(CLI_ERROR, "cannot ask for a password: %s", strerror(errno));
    do {
        tcdrain(terminal); /* a job in the background stops here, where signals still end it */
        sigprocmask(SIG_BLOCK, &set, &before);
        has_line = ask_once(terminal, signals, prompt, ret, &why);
        goes_on = !has_line && sigpending(&pending) == 0 && sigismember(&pending, SIGTSTP) == 1 &&
                  sigismember(&before, SIGTSTP) == 0;
        sigprocmask(SIG_SETMASK, &before, NULL); /* the signal takes effect now */
    } while (goes_on);
    close(signals);
    if (!has_line)
        return CLI_INTERRUPTED;
    return why ? report_usage(NULL, "%s. Nothing was done.", why) : CLI_OK;
}

int password_from_terminal(const char *prompt, struct password *ret)
{
    int terminal = open("/dev/tty", O_RDWR | O_NOCTTY | O_CLOEXEC), code;

    if (terminal < 0)
        return PASSWORD_NO_TERMINAL;
    code = ask_on(terminal, prompt, ret);
    close(terminal);
    return code;
}

/* ---- options ------------------------------------------------------------------------------- */

/* A terminal is refused: it would show what is typed. */
static int from_source(const char *source, int fd, bool one_line, struct password *ret)
{
    const char *why = "it is a terminal; leave the option out to be asked there";

    if (!isatty(fd))
        why = read_password(fd, one_line, ret);
    return why ? report_usage(NULL, "%s: %s.", source, why) : CLI_OK;
}

int password_from_file(const char *option, const char *path, struct password *ret)
{
    int fd = open(path, O_RDONLY | O_NOCTTY | O_CLOEXEC), code;
    char source[512];

    /* The name is not repeated: it may be the password itself. */
    if (fd < 0)
        return report_usage(NULL, "%s: %s. It takes the name of a file, not the secret itself.",
                            option, strerror(errno));
    snprintf(source, sizeof(source), "%s %s", option, path);
    code = from_source(source, fd, false, ret);
    close(fd);
    return code;
}

int password_from_fd(const char *option, int fd, struct password *ret)
{
    char source[64];

    snprintf(source, sizeof(source), "%s %d", option, fd);
    return from_source(source, fd, true, ret);
}
