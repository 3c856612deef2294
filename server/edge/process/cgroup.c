/* cgroup: the CPU and memory limits of this process's control group.
 *
 * Containers and services of systemd are control groups: folders in a tree, with their limits in
 * files. A limit counts for all groups below it, so the tree is read from the process's own group
 * up to its root. There are two forms, and a machine may use both at a time:
 *
 *                                 version 2            version 1, a tree for each controller
 *   /proc/self/cgroup             0::/a/b              4:cpu,cpuacct:/a/b
 *   /proc/self/mountinfo          ... - cgroup2 ...    ... - cgroup cgroup rw,cpu,cpuacct
 *   time of processors per period cpu.max: "200000     cpu.cfs_quota_us: 200000, or -1
 *                                   100000", "max ..." cpu.cfs_period_us: 100000
 *   memory                        memory.max           memory.limit_in_bytes
 *                                 memory.high          memory.stat: hierarchical_memory_limit
 *
 * Above memory.high the kernel stalls the process until it has reclaimed the excess. memory.stat
 * also shows the limits of groups above the mount.
 *
 * A mount may show only a subtree; mountinfo names the group at its top. In a container the
 * process's own group may lie outside the mount; its limits are then those of the top.
 */
#include "server/edge/process/cgroup.h"
#include <errno.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* A controller of version 1, or NULL for version 2. */
struct tree {
    const char *controller;
    char path[PATH_MAX]; /* of the process's group, in the tree */
    char top[PATH_MAX];  /* folder where the tree is mounted, with the root in front */
    char own[PATH_MAX];  /* folder of the process's group, or top */
};

/* ---- text ---------------------------------------------------------------------------------- */

/* "cpu" is in "cpu,cpuacct" and not in "cpuset". */
static bool list_has(const char *list, const char *word)
{
    size_t len = strlen(word);

    for (const char *at = list; *at; at += *at == ',') {
        size_t n = strcspn(at, ",\n");

        if (n == len && memcmp(at, word, len) == 0)
            return true;
        at += n;
        if (*at == '\n')
            break;
    }
    return false;
}

/* The kernel writes blanks and backslashes in paths as \040 and \134. */
static void unescape(char *text)
{
    char *to = text;

    for (const char *at = text; *at; to++) {
        if (at[0] == '\\' && strspn(at + 1, "01234567") >= 3) {
            *to = (char)((at[1] - '0') << 6 | (at[2] - '0') << 3 | (at[3] - '0'));
            at += 4;
        } else {
            *to = *at++;
        }
    }
    *to = '\0';
}

/* The part of `path` after `top`; NULL if path is neither top nor below it. */
static const char *path_below(const char *path, const char *top)
{
    size_t len = strcmp(top, "/") == 0 ? 0 : strlen(top);

    return strncmp(path, top, len) == 0 && (path[len] == '/' || !path[len]) ? path + len : NULL;
}

static FILE *open_at(const char *folder, const char *name)
{
    char path[PATH_MAX + 32];
    int n = snprintf(path, sizeof(path), "%s/%s", folder, name);

    return n > 0 && (size_t)n < sizeof(path) ? fopen(path, "re") : NULL;
}

/* The numbers at the front of a file, at most two; returns how many. "max" and -1 are
 * UINT64_MAX. */
static int read_numbers(const char *folder, const char *name, uint64_t ret[2])
{
    char text[2][32];
    FILE *f = open_at(folder, name);
    int n = f ? fscanf(f, "%31s %31s", text[0], text[1]) : 0;

    if (f)
        fclose(f);
    for (int i = 0; i < n; i++) {
        char *end;

        errno = 0;
        ret[i] = strtoull(text[i], &end, 10);
        if (strcmp(text[i], "max") == 0 || text[i][0] == '-' || errno)
            ret[i] = UINT64_MAX;
        else if (*end || end == text[i])
            return i;
    }
    return n < 0 ? 0 : n;
}

/* ---- finding the group --------------------------------------------------------------------- */

/* "4:cpu,cpuacct:/a/b" */
static bool find_path(const char *root, struct tree *t)
{
    FILE *f = open_at(root, "proc/self/cgroup");
    bool found = false;
    char *line = NULL;
    size_t size = 0;

    while (f && !found && getline(&line, &size, f) > 0) {
        char *list = strchr(line, ':'), *path = list ? strchr(++list, ':') : NULL;

        if (!path)
            continue;
        *path++ = '\0';
        path[strcspn(path, "\n")] = '\0';
        found = t->controller ? list_has(list, t->controller) : !*list;
        if (found)
            snprintf(t->path, sizeof(t->path), "%s", path);
    }
    free(line);
    if (f)
        fclose(f);
    return found;
}

/* "36 35 98:0 TOP FOLDER options ... - TYPE SOURCE OPTIONS". Returns whether it is of this tree. */
static bool parse_mount(char *line, const struct tree *t, char **ret_top, char **ret_folder)
{
    char *kind = strstr(line, " - "), *rest = line, *word[5];
    char type[16], options[1024];

    if (!kind || sscanf(kind, " - %15s %*s %1023s", type, options) != 2)
        return false;
    for (int i = 0; i < 5; i++)
        if (!(word[i] = strsep(&rest, " ")) || !rest)
            return false;
    *ret_top = word[3];
    *ret_folder = word[4];
    unescape(*ret_top);
    unescape(*ret_folder);
    return t->controller ? strcmp(type, "cgroup") == 0 && list_has(options, t->controller)
                         : strcmp(type, "cgroup2") == 0;
}

/* The mount that shows the process's group, else the first one. */
static bool find_folder(const char *root, struct tree *t)
{
    FILE *f = open_at(root, "proc/self/mountinfo");
    const char *below = NULL;
    char *line = NULL, *top, *folder;
    size_t size = 0;

    t->top[0] = '\0';
    while (f && !below && getline(&line, &size, f) > 0) {
        if (!parse_mount(line, t, &top, &folder))
            continue;
        below = path_below(t->path, top);
        if (!below && t->top[0])
            continue;
        snprintf(t->top, sizeof(t->top), "%s%s", root, folder);
        snprintf(t->own, sizeof(t->own), "%s%s%s", root, folder, below ? below : "");
    }
    free(line);
    if (f)
        fclose(f);
    return t->top[0];
}

/* ---- limits -------------------------------------------------------------------------------- */

static void take_least(uint64_t *least, uint64_t n)
{
    if (n < *least)
        *least = n;
}

static void take_time(uint64_t quota, uint64_t period, struct cgroup_limits *ret)
{
    if (quota != UINT64_MAX && period > 0 && quota < UINT64_MAX / 1000)
        take_least(&ret->cpu_thousandths, quota * 1000 / period);
}

static void read_cpu(const char *folder, bool v2, struct cgroup_limits *ret)
{
    uint64_t n[2], period[2];

    if (v2 && read_numbers(folder, "cpu.max", n) == 2)
        take_time(n[0], n[1], ret);
    if (!v2 && read_numbers(folder, "cpu.cfs_quota_us", n) == 1 &&
        read_numbers(folder, "cpu.cfs_period_us", period) == 1)
        take_time(n[0], period[0], ret);
}

static void read_inherited_memory(const char *folder, struct cgroup_limits *ret)
{
    FILE *f = open_at(folder, "memory.stat");
    char name[64], bytes[32];

    while (f && fscanf(f, "%63s %31s", name, bytes) == 2)
        if (strcmp(name, "hierarchical_memory_limit") == 0)
            take_least(&ret->memory_bytes, strtoull(bytes, NULL, 10));
    if (f)
        fclose(f);
}

static void read_memory(const char *folder, bool v2, struct cgroup_limits *ret)
{
    uint64_t n[2];

    if (read_numbers(folder, v2 ? "memory.max" : "memory.limit_in_bytes", n) == 1)
        take_least(&ret->memory_bytes, n[0]);
    if (v2 && read_numbers(folder, "memory.high", n) == 1)
        take_least(&ret->memory_bytes, n[0]);
    if (!v2)
        read_inherited_memory(folder, ret);
}

/* Up the tree, from the own group to the top. */
static void read_tree(const char *root, const char *controller, struct cgroup_limits *ret)
{
    struct tree *t = calloc(1, sizeof(*t));
    bool v2 = !controller;

    if (t)
        t->controller = controller;
    if (t && find_path(root, t) && find_folder(root, t))
        for (char *end = t->own + strlen(t->own); end; end = strrchr(t->own, '/')) {
            *end = '\0';
            if (strlen(t->own) < strlen(t->top))
                break;
            if (v2 || strcmp(controller, "cpu") == 0)
                read_cpu(t->own, v2, ret);
            if (v2 || strcmp(controller, "memory") == 0)
                read_memory(t->own, v2, ret);
        }
    free(t);
}

void cgroup_read(const char *root, struct cgroup_limits *ret)
{
    *ret = (struct cgroup_limits){.cpu_thousandths = UINT64_MAX, .memory_bytes = UINT64_MAX};
    read_tree(root, NULL, ret);
    read_tree(root, "cpu", ret);
    read_tree(root, "memory", ret);
}
