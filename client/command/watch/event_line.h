/* event_line: formats a change feed event as a line. Pure. Raw lines are TAB-separated, and escaped
 * as in a scan:
 *
 *     put    key    sort key    value         without the value if none was asked for
 *     del    key    sort key                  without the sort key if it has none
 *     drop   start  end         key | first-part
 *
 * The bound immediately after a key prefix or key has one extra byte, 1 or 0. Scripts compare
 * against that; a terminal shows "after eu" for a start, and "through eu" for an end.
 */
#ifndef QUOIT_CLIENT_EVENT_LINE_H
#define QUOIT_CLIENT_EVENT_LINE_H

#include "proto/api/quoit.h"
#include "proto/base/slice.h"

/* Both append a whole line or nothing. The event is no READY. 0 or -QUOIT_ERR_NO_MEMORY. */
int event_line_raw(const struct quoit_event *event, bool has_values, bool is_terminal,
                   struct buf *out);
int event_line_json(const struct quoit_event *event, bool has_values, struct buf *out);

#endif
