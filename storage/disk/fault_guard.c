/* fault_guard: faults that a damaged data file causes.
 *
 * LMDB reads pages through a map of its file and believes what they say. If the file has been cut
 * short, touching a missing page is SIGBUS; if a page is damaged, an offset from it may lead to any
 * place of the map, most of which has no file behind it. Faults inside the map's addresses mean
 * "the file is damaged" and nothing else.
 *
 * A damaged page can also crash LMDB itself: a flipped flag makes it follow an invalid pointer, or
 * a wrong length corrupts its copy of a page and with it the heap. Such a fault can have any
 * address. So a thread sets a flag while it is inside LMDB (fault_guard_enter), and a fault or an
 * allocator abort at that time also counts as damage. It might be a bug, and the message says so.
 *
 * Either way the process says what is wrong and exits with 1. There is no way to go on: the fault
 * came in the middle of someone else's function. Any other fault is a bug: the handler that was
 * there before is put back and the instruction runs again, so that a debugger, a sanitizer or the
 * kernel's default sees it as it was.
 *
 * The range and the messages are prepared at installation; the handler only compares, writes,
 * exits. This is the one place of the folder with global mutable state: a signal handler has no
 * argument.
 */
#include "storage/disk/fault_guard.h"

#include <signal.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "storage/disk/proc_maps.h"

#define SENTENCE_BYTES 1024
#define PATH_BYTES 4096
#define LINE_BYTES (4 * PATH_BYTES + 128) /* a newline in the path takes four bytes */

static const int guarded[] = {SIGBUS, SIGSEGV, SIGFPE, SIGABRT};
#define N_GUARDED (sizeof(guarded) / sizeof(guarded[0]))

_Thread_local bool fault_guard_inside;

static struct {
    uintptr_t first, last; /* last: one past */
    char in_map[SENTENCE_BYTES], in_reader[SENTENCE_BYTES];
    struct sigaction old[N_GUARDED];
    bool installed;
} guard;

static void say_and_exit(const char *sentence)
{
    ssize_t n = write(STDERR_FILENO, sentence, strlen(sentence));

    (void)n;
    _exit(1);
}

static void on_fault(int sig, siginfo_t *info, void *context)
{
    uintptr_t at = (uintptr_t)info->si_addr;
    bool by_kernel = info->si_code > 0; /* otherwise someone sent the signal */

    if (by_kernel && (sig == SIGBUS || sig == SIGSEGV) && at >= guard.first && at < guard.last)
        say_and_exit(guard.in_map);
    if (fault_guard_inside && (by_kernel || sig == SIGABRT))
        say_and_exit(guard.in_reader);
    for (size_t i = 0; i < N_GUARDED; i++) {
        if (guarded[i] == sig)
            sigaction(sig, &guard.old[i], NULL);
    }
    if (!by_kernel)
        raise(sig);
}

/* The address range at which the file is mapped. False: /proc/self/maps does not list it. */
static bool find_mapping(int fd, uintptr_t *ret_first, uintptr_t *ret_last)
{
    uintptr_t first = UINTPTR_MAX, last = 0;
    char line[LINE_BYTES], link[64], path[PATH_BYTES];
    struct proc_maps_line m;
    ssize_t n;
    FILE *f;

    snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
    n = readlink(link, path, sizeof(path) - 1);
    f = n > 0 ? fopen("/proc/self/maps", "re") : NULL;
    if (!f)
        return false;
    path[n] = 0;
    while (fgets(line, sizeof(line), f)) {
        if (!proc_maps_parse(line, &m) || !proc_maps_is_of(&m, path))
            continue;
        first = m.first < first ? m.first : first;
        last = m.last > last ? m.last : last;
    }
    fclose(f);
    *ret_first = first;
    *ret_last = last;
    return last > first;
}

#define ADVICE                                                                                     \
    "Move the file away and let the node be replaced, or restore the directory from a backup.\n"

bool fault_guard_install(int fd, const char *path)
{
    struct sigaction action = {.sa_sigaction = on_fault, .sa_flags = SA_SIGINFO};
    bool ok;

    fault_guard_remove();
    ok = find_mapping(fd, &guard.first, &guard.last);
    if (!ok)
        return false;
    snprintf(
        guard.in_map, sizeof(guard.in_map),
        "quoit: the data file %.600s is damaged or has been cut short: a page that should be in "
        "it cannot be read. " ADVICE,
        path);
    snprintf(guard.in_reader, sizeof(guard.in_reader),
             "quoit: the data file %.600s is damaged, or a sorted run beside it: reading its pages "
             "crashed (or, if the files prove good, this is a bug). " ADVICE,
             path);
    sigemptyset(&action.sa_mask);
    for (size_t i = 0; i < N_GUARDED; i++)
        ok = sigaction(guarded[i], &action, &guard.old[i]) == 0 && ok;
    guard.installed = true;
    return ok;
}

void fault_guard_remove(void)
{
    if (!guard.installed)
        return;
    guard.installed = false;
    for (size_t i = 0; i < N_GUARDED; i++)
        sigaction(guarded[i], &guard.old[i], NULL);
}
