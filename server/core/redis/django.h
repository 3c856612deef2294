/* django: recognizes the two scripts of django-redis's `incr`. Pure.
 *
 * That library takes any ResponseError for an overflow, and then adds with GET and SET, which loses
 * concurrent increments. So a failure of the cluster must not reach it as one. redis-py raises
 * LOADING as a ConnectionError instead, and its pools, which django-redis uses, do not retry that
 * by default. Other scripts must not get LOADING: newer plain redis-py clients would resend them.
 */
#ifndef QUOIT_CORE_REDIS_DJANGO_H
#define QUOIT_CORE_REDIS_DJANGO_H

#include "server/core/redis/command.h"

#define DJANGO_ERROR_PREFIX "LOADING "

/* If such a call writes, it replies as INCRBY does. */
bool django_is_incr(const struct redis_call *call);

#endif
