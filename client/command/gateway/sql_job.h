/* sql_job: runs one SQL statement and writes its result as JSON, in the gateway or in a child.
 *
 * The rows go to a sink. The end of the result, which calls it complete, is handed over with the
 * outcome instead, so no failure can come after it.
 */
#ifndef QUOIT_COMMAND_GATEWAY_SQL_JOB_H
#define QUOIT_COMMAND_GATEWAY_SQL_JOB_H

#include "client/command/gateway/envelope.h"
#include "proto/text/text.h"

enum sql_job_kind {
    SQL_JOB_JSON,
    SQL_JOB_NDJSON,
    SQL_JOB_DRY_RUN,
    SQL_JOB_WRITE
};

struct sql_job {
    enum sql_job_kind kind;
    const char *sql;
    struct quoit_select_how how;
    struct quoit_options options;
    bool is_too_big; /* as an earlier outcome has shown */
};

/* Each function returns false to stop the statement. */
struct sql_sink {
    /* Takes whole rows. While there are none, it is called with no bytes ten times a second. */
    bool (*take)(struct sql_sink *sink, struct slice rows);
    bool (*begin_writes)(struct sql_sink *sink);
};

/* Starts zeroed. The caller releases `tail`. */
struct sql_outcome {
    struct sql_status {
        int code;       /* 0 or -QUOIT_ERR_x; UNKNOWN_OUTCOME for any failure after a write */
        uint32_t place; /* of a mistake in the text, from 1; or 0 */
        struct text detail;
    } status;
    struct envelope tail; /* the end of a query's result; all the counts of an UPDATE or DELETE */
    bool may_need_sqlite; /* it was refused, and has given and written nothing */
    bool is_too_big;      /* the reason was the size of its groups or sorted rows */
};

void sql_job_run(const struct sql_job *job, struct quoit *q, struct sql_sink *sink,
                 struct sql_outcome *outcome);
/* `text` may be NULL. */
void sql_outcome_fail(struct sql_outcome *outcome, int code, const char *text);

#endif
