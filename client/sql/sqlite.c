/* sqlite: see sqlite.h. */
#include "client/sql/sqlite.h"

#include <dlfcn.h>
#include <pthread.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#define LIBRARY "libsqlite3.so.0"
#define VERSION_MIN 3040000
#define NEEDS "this statement needs SQLite 3.40 or later (in Debian, the package libsqlite3-0): "
#define SYMBOL(name) {"sqlite3_" #name, offsetof(struct sqlite_functions, name)},

static const struct {
    const char *name;
    size_t offset;
} symbols[] = {SQLITE_FUNCTIONS(SYMBOL)};

struct sqlite_functions sqlite;
static char failure[320];
static pthread_rwlock_t fork_lock = PTHREAD_RWLOCK_WRITER_NONRECURSIVE_INITIALIZER_NP;

void sqlite_enter(void)
{
    pthread_rwlock_rdlock(&fork_lock);
}

void sqlite_leave(void)
{
    pthread_rwlock_unlock(&fork_lock);
}

static void before_fork(void)
{
    pthread_rwlock_wrlock(&fork_lock);
}

/* The child's thread has another id, and so cannot unlock. */
static void in_child(void)
{
    fork_lock = (pthread_rwlock_t)PTHREAD_RWLOCK_WRITER_NONRECURSIVE_INITIALIZER_NP;
}

static void load(void)
{
    void *library = RTLD_DEFAULT;

    /* If the program exports a SQLite, that one is used: a second would call into it. */
    if (!dlsym(library, "sqlite3_open_v2") && !(library = dlopen(LIBRARY, RTLD_NOW | RTLD_LOCAL))) {
        snprintf(failure, sizeof(failure), NEEDS "%s", dlerror());
        return;
    }
    for (size_t i = 0; i < sizeof(symbols) / sizeof(symbols[0]); i++) {
        void *function = dlsym(library, symbols[i].name);

        if (!function) {
            snprintf(failure, sizeof(failure), NEEDS "this one lacks %s", symbols[i].name);
            return;
        }
        memcpy((char *)&sqlite + symbols[i].offset, &(void *){function}, sizeof(function));
    }
    if (sqlite.libversion_number() < VERSION_MIN)
        snprintf(failure, sizeof(failure), NEEDS "this one is older");
    else if (!sqlite.threadsafe())
        snprintf(failure, sizeof(failure), NEEDS "this one was built without threads");
    else if (pthread_atfork(before_fork, sqlite_leave, in_child) != 0)
        snprintf(failure, sizeof(failure), "there was no memory to load SQLite");
}

const char *sqlite_load(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    pthread_once(&once, load);
    return failure[0] ? failure : NULL;
}
