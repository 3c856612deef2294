/* error_codes: the names and messages of the return codes in quoit.h.
 *
 * Calls return errors negated, so 1 means the outcome of a get, not an internal error. Any other
 * positive error number is treated as that error.
 */
#include <stdlib.h>

#include "client/library/session/session.h"
#include "proto/api/quoit.h"
#include "proto/base/err.h"

const char *quoit_error_name(int code)
{
    switch (code) {
    case QUOIT_NOT_FOUND:
        return "NOT_FOUND";
    case QUOIT_END:
        return "END";
    case QUOIT_UNHEARD_REPLICAS:
        return "UNHEARD_REPLICAS";
    case QUOIT_CONFLICT:
        return "CONFLICT";
    case QUOIT_DONE_BEFORE:
        return "DONE_BEFORE";
    case QUOIT_NOT_DONE:
        return "NOT_DONE";
    case QUOIT_ABORTED:
        return "ABORTED";
    default:
        return err_name(code);
    }
}

const char *quoit_error_text(int code)
{
    switch (code) {
    case QUOIT_NOT_FOUND:
        return "there is no such key";
    case QUOIT_END:
        return "all records of the query have been given";
    case QUOIT_UNHEARD_REPLICAS:
        return "a replica was down, and records that only it stores will reappear when it returns";
    case QUOIT_CONFLICT:
        return "the condition does not hold; nothing was written";
    case QUOIT_DONE_BEFORE:
        return "the transaction was done, but its results were lost";
    case QUOIT_NOT_DONE:
        return "the transaction was not done, and never will be";
    case QUOIT_ABORTED:
        return "the program has aborted the transaction; nothing was written";
    default:
        return err_text(code);
    }
}

/* The last match counts, since the text may quote a key before it. */
uint32_t quoit_retry_after_ms(int code, const char *text)
{
    unsigned long ms = 0;

    while (code == -ERR_OVERLOADED && text && (text = strstr(text, SESSION_RETRY_AFTER))) {
        text += strlen(SESSION_RETRY_AFTER);
        ms = strtoul(text, NULL, 10);
    }
    return ms < UINT32_MAX ? (uint32_t)ms : UINT32_MAX;
}
