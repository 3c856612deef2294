/* refusal_reason: for the gateway's error responses. libquoit does not export it. */
#ifndef QUOIT_CLIENT_REFUSAL_REASON_H
#define QUOIT_CLIENT_REFUSAL_REASON_H

#include "proto/api/quoit.h"

/* Why an asynchronous call has just returned -QUOIT_ERR_BAD_REQUEST. Borrowed until the next. */
const char *refusal_reason(const struct quoit *q);

#endif
