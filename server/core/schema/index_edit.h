/* index_edit: computes the next ring when an index is created, dropped or rebuilt, and decides
 * where the entries of a global index are stored. Pure; the functions work like those of
 * partitions.h.
 *
 * Index entries contain keys, so they must respect pins. If the indexed bucket has its own
 * partitions, the hidden bucket gets the tag that all of them have, and follows when they are
 * pinned. If they have no common tag, the operator must say where the entries may be stored. The
 * index keeps that answer, so the operator is not asked again.
 */
#ifndef QUOIT_CORE_INDEX_EDIT_H
#define QUOIT_CORE_INDEX_EDIT_H

#include "server/core/schema/partitions.h"

/* The cluster level that an order needs. */
uint32_t index_edit_level(const struct wire_index_request *order);

/* Compares the ring with an order other than LIST, and leaves it as it is. 0: it is as ordered.
 * BUCKETS_TO_CHANGE (../ring/buckets.h): index_edit_change will make it so. -ERR_UNKNOWN_BUCKET,
 * -ERR_LEVEL_LOW, -ERR_NO_MEMORY, or -ERR_REFUSED. */
int index_edit_judge(struct partitions_edit *e, const struct wire_index_request *order);
/* Carries out an order that was judged BUCKETS_TO_CHANGE. */
int index_edit_change(struct partitions_edit *e, const struct wire_index_request *order);

/* After a pin of a bucket, gives the partitions of its global indexes their tag. It moves no slot.
 * on: what the operator says of them, or empty. */
int index_edit_pin(struct partitions_edit *e, uint32_t bucket, struct slice on);
/* After a change that moves nothing: refuses if a global index of the bucket now lies where the
 * operator has not allowed its keys. */
int index_edit_check(struct partitions_edit *e, uint32_t bucket);

#endif
