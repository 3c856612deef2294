/* levels_survey: reports which feature levels the members support, for the status and for `quoit
 * admin upgrade`. A level names a set of formats and messages (see levels.h). Control thread. */
#ifndef QUOIT_EDGE_LEVELS_SURVEY_H
#define QUOIT_EDGE_LEVELS_SURVEY_H

#include "proto/wire/wire.h"

struct cluster;
struct letter;

/* The highest level that all members have reported to support; at least the present level. */
uint32_t levels_possible(struct cluster *c);

/* Answers an OP_UPGRADE that only asks: the levels of each member. Takes the letter. */
void levels_answer(struct cluster *c, struct letter *letter);

/* True if no member is known to be too old for the level. Otherwise text names those members. */
bool levels_allow(struct cluster *c, uint32_t level, char text[LIMIT_ERROR_TEXT_BYTES]);

/* Refuses a request that needs a level from LEVEL_BUCKETS to LEVEL_ACCESS, and names the members
 * that are too old. Takes the letter. */
void levels_refuse_low(struct cluster *c, struct letter *letter, uint32_t level);

/* True if all members are up, as raising the level requires. Otherwise text names the others. */
bool levels_all_there(struct cluster *c, char text[LIMIT_ERROR_TEXT_BYTES]);

#endif
