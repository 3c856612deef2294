/* guesses: the wrong guesses of secrets that came from each address in the last minute. It reads no
 * clock and takes no lock. See guesses.c. */
#ifndef QUOIT_EDGE_GUESSES_H
#define QUOIT_EDGE_GUESSES_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/socket.h>

/* Wrong guesses of one address in any window: enough for typing errors, useless for a search. */
#define GUESSES_MAX 10u
#define GUESSES_WINDOW_MS 60000u
/* The table has room for 4,096 addresses: about three times the checks of one minute. */
#define GUESSES_SETS 512u
#define GUESSES_WAYS 8u

/* What counts as one address: an IPv4 address, or the first 64 bits of an IPv6 address, since one
 * machine commonly has all the rest to itself. */
struct guesser {
    uint64_t bits;
    bool is_ipv6;
};

struct guess {
    uint64_t until_ms; /* it counts before this time */
    uint64_t mark;     /* equal for equal guesses; 0: not known */
};

struct guess_row {
    struct guesser who;
    struct guess list[GUESSES_MAX];
};

struct guess_set {
    struct guess_row own[GUESSES_WAYS];
    struct guess_row shared; /* of the addresses that found no row of their own */
};

/* All zero is an empty table. */
struct guesses {
    uint64_t seed; /* random, so that nobody can choose addresses of one set */
    struct guess_set sets[GUESSES_SETS];
};

struct guesser guesser_of(const struct sockaddr_storage *from);

static inline bool guesser_equal(struct guesser a, struct guesser b)
{
    return a.bits == b.bits && a.is_ipv6 == b.is_ipv6;
}

bool guesses_are_used_up(const struct guesses *g, struct guesser who, uint64_t now_ms);
/* True if the guess with this mark, which is not 0, still counts against the address. */
bool guesses_have(const struct guesses *g, struct guesser who, uint64_t mark, uint64_t now_ms);
void guesses_add(struct guesses *g, struct guesser who, uint64_t mark, uint64_t now_ms);

#endif
