/* refusals: stops an UPDATE or DELETE whose rows may be wrong, while it is still finding them. See
 * run_state.h. */
#include "client/sql/engine/run_state.h"
#include "client/sql/table/tables.h"
#include "client/sql/value.h"
#include "proto/base/c_string.h"
#include "proto/base/number.h"

#define SHOWN_KEY_BYTES 48u /* leaves room for a node's sentence */
#define N_RECORD_COLUMNS 3u /* key, sort key and value come first */

static void show_key(const char *label, struct slice key, char text[SQL_RECORD_NAME_BYTES])
{
    struct datum shown = datum_string(slice_of(key.data, min_u64(key.len, SHOWN_KEY_BYTES)));
    struct buf json = {0};

    if (key.len > 0 && datum_print(&shown, &json) == 0)
        chars_append(text, SQL_RECORD_NAME_BYTES, "%s%.*s%s", label,
                     (int)min_u64(json.len, SHOWN_KEY_BYTES), (const char *)json.data,
                     json.len > SHOWN_KEY_BYTES ? "..." : "");
    buf_deinit(&json);
}

const char *sql_name_record(struct slice key, struct slice sort, char ret[SQL_RECORD_NAME_BYTES])
{
    ret[0] = '\0';
    show_key("record ", key, ret);
    show_key(" with sort key ", sort, ret);
    return ret;
}

static struct datum cell_of(struct sql_run *run, size_t column)
{
    struct datum d = {.type = DATUM_NULL};

    if (sql_value_read(sqlite.column_value(run->stmt, (int)column), &d) < 0)
        sql_run_fail_memory(run);
    return d;
}

static const char *name_row(struct sql_run *run, char ret[SQL_RECORD_NAME_BYTES])
{
    return sql_name_record(cell_of(run, 0).bytes, cell_of(run, 1).bytes, ret);
}

/* The search for a field may scan its bucket, so it waits until a null would replace a value. */
static void refuse_misspelt_fields(struct sql_run *run)
{
    const struct sql_target *target = run->select->target;

    for (size_t i = 0; i < target->n_assigned && run->code == 0; i++) {
        size_t column = N_RECORD_COLUMNS + i;
        struct datum old;

        if (run->has_known_fields[column] ||
            sqlite.value_type(sqlite.column_value(run->stmt, (int)column)) != SQLITE_NULL ||
            !document_get(cell_of(run, N_RECORD_COLUMNS - 1).bytes, target->assigned[i], &old) ||
            old.type == DATUM_NULL)
            continue;
        run->has_known_fields[column] = true;
        sql_tables_check_assigned(run->virtual_tables, column);
    }
}

int sql_refuse_row(struct sql_run *run)
{
    char why[TYPE_CHECKS_TEXT_BYTES], name[SQL_RECORD_NAME_BYTES];

    if (type_checks_find_harm(run->functions.checks, why))
        return sql_run_fail(run, -ERR_REFUSED, "%s: %s", name_row(run, name), why);
    if (!run->has_rows)
        name_row(run, run->first_record);
    if (!run->select->supplied.list) /* or the first pass has done so */
        refuse_misspelt_fields(run);
    return run->code;
}

void sql_refuse_skips(struct sql_run *run, const char *bucket, const char *remark)
{
    if (run->has_rows)
        sql_run_fail(run, -ERR_REFUSED, "%s may be changed wrongly, because in %s, %s",
                     run->first_record, bucket, remark);
}
