/* process_tree: see process_tree.h. */
#include "client/command/lock/process_tree.h"

#include <dirent.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "proto/base/slice.h"
#include "proto/os/file.h"

#define GENERATIONS_MAX 1024

/* 0 if the process has gone. */
static pid_t parent_of(pid_t pid)
{
    char path[32], text[256];
    const char *name_end;

    snprintf(path, sizeof(path), "/proc/%d/stat", (int)pid);
    file_read_text(AT_FDCWD, path, text, sizeof(text));
    name_end = strrchr(text, ')'); /* "12 (any name) S 11 ..." */
    return name_end && strlen(name_end) > 4 ? (pid_t)strtol(name_end + 4, NULL, 10) : 0;
}

static bool descends(pid_t pid, pid_t ancestor)
{
    for (int i = 0; i < GENERATIONS_MAX && pid > 1; i++) {
        pid = parent_of(pid);
        if (pid == ancestor)
            return true;
    }
    return false;
}

/* False in a namespace of process ids that has kept the /proc of another. */
static bool proc_is_ours(void)
{
    char self[16] = "";

    return readlink("/proc/self", self, sizeof(self) - 1) > 0 && strtol(self, NULL, 10) == getpid();
}

static void list_descendants(struct buf *out)
{
    DIR *proc = proc_is_ours() ? opendir("/proc") : NULL;
    const struct dirent *entry;

    if (!proc)
        return;
    while ((entry = readdir(proc))) {
        pid_t pid = (pid_t)strtol(entry->d_name, NULL, 10);

        if (descends(pid, getpid()))
            buf_append(out, &pid, sizeof(pid));
    }
    closedir(proc);
}

void process_tree_signal(pid_t child, int number, bool spares_group)
{
    struct buf pids = {0};

    /* List first: what a process starts to clean up after the signal must not get it. */
    list_descendants(&pids);
    if (child > 0 && !(spares_group && getpgid(child) == getpgrp()))
        kill(child, number);
    for (size_t at = 0; at < pids.len; at += sizeof(pid_t)) {
        pid_t pid;

        memcpy(&pid, pids.data + at, sizeof(pid));
        if (pid != child && !(spares_group && getpgid(pid) == getpgrp()))
            kill(pid, number);
    }
    buf_deinit(&pids);
}

bool process_tree_was_spared(pid_t pid, int number)
{
    static const char name[] = "ShdPnd:"; /* the pending signals, in hexadecimal; bit 0 is HUP */
    unsigned long long pending = ~0ull;
    char path[32], line[128];
    FILE *status;

    snprintf(path, sizeof(path), "/proc/%d/status", (int)pid);
    status = proc_is_ours() ? fopen(path, "re") : NULL;
    if (!status)
        return false;
    while (fgets(line, sizeof(line), status)) {
        if (!strncmp(line, name, strlen(name)))
            pending = strtoull(line + strlen(name), NULL, 16);
    }
    fclose(status);
    return !(pending & (1ull << (number - 1) | 1ull << (SIGKILL - 1)));
}
