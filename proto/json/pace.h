/* pace: estimates a job's rate from samples of how many steps are left. Pure.
 *
 * The rate covers the last 10 to 20 seconds. A longer period would hide the present speed; between
 * two samples, one slot more or less would make the figure jump.
 */
#ifndef QUOIT_PROTO_JSON_PACE_H
#define QUOIT_PROTO_JSON_PACE_H

#include <stdbool.h>
#include <stdint.h>

#define PACE_WINDOW_MS 10000u
/* Fewest steps and shortest time that give a rate, since slots finish in bunches. */
#define PACE_STEPS_MIN 4u
#define PACE_MS_MIN 900u

struct pace_look {
    uint64_t ms;
    uint32_t n_left;
};

struct pace {
    bool has_begun;
    struct pace_look from, next; /* the rate counts from `from`; `next` replaces it later */
    struct pace_look last;
};

/* Adds a sample: n_left steps remain at now_ms, which must not decrease. Start with a zeroed
 * struct. */
void pace_look(struct pace *p, uint64_t now_ms, uint32_t n_left);
/* Steps per second; 0: not known, or too little was finished to tell. */
double pace_rate(const struct pace *p);

#endif
