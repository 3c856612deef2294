/* pauses: for how long the slots that moved to this node were served by no node. */
#ifndef QUOIT_EDGE_PAUSES_H
#define QUOIT_EDGE_PAUSES_H

#include <stddef.h>
#include <stdint.h>

/* Pauses kept. More slots seldom move to one node within PAUSES_MS; if they do, the latest
 * count. */
#define PAUSES_MAX 1024u
/* Age at which a pause no longer counts: it says nothing about the present job. */
#define PAUSES_MS 60000u

struct pauses {
    struct {
        uint64_t at_ms;
        uint64_t us;
    } list[PAUSES_MAX]; /* the oldest is overwritten */
    uint64_t n;         /* pauses added since the start */
};

/* Records a pause of `us` microseconds that has just ended. */
void pauses_add(struct pauses *p, uint64_t now_ms, uint64_t us);
/* 99th percentile of the last minute's pauses; 0: there were none. */
uint64_t pauses_p99_us(const struct pauses *p, uint64_t now_ms);

#endif
