/* type_inference: tells whether a text without a type, as a word of a command line or a cell of a
 * table, is a number or a boolean. Pure.
 *
 * A text is a number only if nothing is lost by that: it is written as JSON writes numbers, and is
 * an integer of 64 bits or a fraction that a double keeps. So 007, +49, 1,5 and a number of 30
 * digits are text. So is 12E3, which is more often a code: an exponent needs a point or a sign.
 */
#ifndef QUOIT_CLIENT_TYPE_INFERENCE_H
#define QUOIT_CLIENT_TYPE_INFERENCE_H

#include "proto/api/quoit.h"
#include "proto/base/slice.h"

/* The kind is STRING, INTEGER, DOUBLE, or BOOL for true and false in any case of letters. `text`
 * of the result is the argument, whatever the kind. */
struct quoit_value type_inference_parse(struct slice text);

#endif
