/* backups: the mode `sim --barrier`, which includes --majority and --txn. See backups.c. */
#ifndef QUOIT_SIM_BACKUPS_H
#define QUOIT_SIM_BACKUPS_H

#include "tests/sim/sim.h"

/* These three do nothing in other runs. */
void backups_init(struct world *w);
void backups_free(struct world *w);
/* A disk is asked to keep this record of a strong key. */
void backups_note_stored(struct world *w, uint32_t key, const struct state *state);

void backups_act(struct world *w, uint32_t index);
void backups_fill_request(const struct world *w, const struct call *c, struct wire_request *req);
/* res NULL: the connection has broken. */
void backups_answer(struct world *w, uint64_t id, const struct wire_response *res);

#endif
