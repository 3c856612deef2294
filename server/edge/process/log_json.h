/* log_json: a log line as a JSON object. See log_json.c. */
#ifndef QUOIT_EDGE_LOG_JSON_H
#define QUOIT_EDGE_LOG_JSON_H

#include <stddef.h>

/* Converts logfmt fields ("node=n1 boot=3") into JSON members and appends them, each after a comma.
 * fmt is the format that printed the fields: a decimal conversion yields a number, any other a
 * string, whatever the value looks like. Fields that do not fit whole are left out. Returns the
 * bytes appended to out[cap]. */
size_t log_json_fields(char *out, size_t cap, const char *fmt, const char *fields);

#endif
