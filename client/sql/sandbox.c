/* sandbox: see sandbox.h. Functions are allowed by name, because builds of SQLite differ: Debian's
 * has load_extension and fts3_tokenizer, and the program may have added its own. */
#include "client/sql/sandbox.h"

#include <stdio.h>
#include <string.h>

#include "proto/base/err.h"

#define OWN_PREFIX "quoit_"
/* A sort holds as much as the cache before it spills. */
#define SETTINGS                                                                                   \
    "PRAGMA cache_size = -16384; PRAGMA temp_store = FILE; PRAGMA journal_mode = OFF; "            \
    "PRAGMA secure_delete = OFF"

/* Some exist only in later versions than 3.40. */
static const char functions[] =
    " abs char coalesce concat concat_ws format glob hex if ifnull iif instr length like likelihood"
    " likely lower ltrim nullif octet_length printf quote random randomblob regexp replace round"
    " rtrim sign soundex sqlite_version substr substring trim typeof unhex unicode unistr unlikely"
    " upper zeroblob"
    " avg count group_concat max min string_agg sum total"
    " cume_dist dense_rank first_value lag last_value lead nth_value ntile percent_rank rank"
    " row_number"
    " current_date current_time current_timestamp date date_trunc datetime julianday strftime time"
    " timediff unixepoch"
    " acos acosh asin asinh atan atan2 atanh ceil ceiling cos cosh degrees exp floor ln log log10"
    " log2 mod pi pow power radians sin sinh sqrt tan tanh trunc"
    " -> ->> json json_array json_array_length json_extract json_group_array json_group_object"
    " json_insert json_object json_patch json_quote json_remove json_replace json_set json_type"
    " json_valid ";

static bool is_allowed(const char *function)
{
    char word[32];
    int len = snprintf(word, sizeof(word), " %s ", function);

    return strncmp(function, OWN_PREFIX, strlen(OWN_PREFIX)) == 0 ||
           ((size_t)len < sizeof(word) && strstr(functions, word));
}

static int authorize(void *ctx, int action, const char *table, const char *name,
                     const char *database, const char *view)
{
    switch (action) {
    case SQLITE_SELECT:
    case SQLITE_READ:
    case SQLITE_RECURSIVE:
        return SQLITE_OK;
    case SQLITE_FUNCTION:
        return is_allowed(name) ? SQLITE_OK : SQLITE_DENY;
    case SQLITE_INSERT:
    case SQLITE_UPDATE: /* 3.40 compiles these, and never runs them, to declare a virtual table */
        return strcmp(table, "sqlite_master") == 0 ? SQLITE_IGNORE : SQLITE_DENY;
    default:
        return SQLITE_DENY;
    }
}

int sandbox_open(struct temp_vfs *vfs, sqlite3 **ret)
{
    const int flags =
        SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX | SQLITE_OPEN_PRIVATECACHE;
    const char *modules[] = {"json_each", "json_tree", NULL};
    sqlite3 *db = NULL;

    if (sqlite.open_v2("", &db, flags, vfs->name) != SQLITE_OK ||
        sqlite.exec(db, SETTINGS, NULL, NULL, NULL) != SQLITE_OK) {
        sqlite.close(db);
        return -ERR_NO_MEMORY;
    }
    sqlite.drop_modules(db, modules);
    sqlite.db_config(db, SQLITE_DBCONFIG_DEFENSIVE, 1, NULL);
    sqlite.db_config(db, SQLITE_DBCONFIG_DQS_DML, 0, NULL);
    sqlite.db_config(db, SQLITE_DBCONFIG_ENABLE_LOAD_EXTENSION, 0, NULL);
    sqlite.limit(db, SQLITE_LIMIT_ATTACHED, 0);
    sqlite.limit(db, SQLITE_LIMIT_WORKER_THREADS, 0);
    sqlite.limit(db, SQLITE_LIMIT_LENGTH, SANDBOX_VALUE_BYTES);
    sqlite.limit(db, SQLITE_LIMIT_SQL_LENGTH, SANDBOX_VALUE_BYTES);
    *ret = db;
    return 0;
}

void sandbox_seal(sqlite3 *db)
{
    sqlite.set_authorizer(db, authorize, NULL);
}

int sandbox_failure(const struct temp_vfs *vfs, sqlite3 *db, int rc, char *text, size_t size)
{
    sqlite3_int64 heap_bytes = sqlite.hard_heap_limit64(-1);
    int e = temp_vfs_failure(vfs, text, size);

    if (e < 0)
        return e;
    if (rc == SQLITE_NOMEM && heap_bytes > 0) {
        snprintf(text, size,
                 "the statement needs more than %lld MiB of memory: simplify it, or select smaller "
                 "values",
                 heap_bytes >> 20);
        return -ERR_REFUSED;
    }
    if (rc == SQLITE_TOOBIG) {
        snprintf(text, size, "a value or row of the statement takes more than %d MiB",
                 SANDBOX_VALUE_BYTES >> 20);
        return -ERR_REFUSED;
    }
    snprintf(text, size, "%s", rc == SQLITE_NOMEM ? err_text(-ERR_NO_MEMORY) : sqlite.errmsg(db));
    return rc == SQLITE_NOMEM ? -ERR_NO_MEMORY : -ERR_BAD_REQUEST;
}
