/* pipeline: the commands of one connection, from their arrival to their replies. */
#ifndef QUOIT_EDGE_REDIS_PIPELINE_H
#define QUOIT_EDGE_REDIS_PIPELINE_H

#include "proto/wire/wire.h"
#include "server/base/list.h"
#include "server/edge/redis/bucket_lookup.h"

struct redis_call;
struct redis_conn;

/* The requests of a connection's jobs (retry.c). */
struct pipeline_requests {
    struct list unsent, sent;
    uint64_t last_id;
    uint64_t served_ms; /* when one last succeeded */
    bool lacks_quorum;  /* since then, one has waited for a majority until its deadline */
};

/* Whether the current part of a MULTI is a piece of one command. */
enum multi_piece {
    PIECE_NONE = 0,
    PIECE_MORE,
    PIECE_LAST
};

/* What MULTI has gathered, and what WATCH has seen (multi.c). */
struct pipeline_multi {
    struct list jobs;
    size_t n_items;    /* their keys; a command without any counts as one */
    size_t bytes;      /* of their words, encoded */
    size_t held_bytes; /* their share of worker_loop.multi_bytes; 0 from EXEC on */
    const char *abort; /* the error of its EXEC, static; NULL: it is not aborted */
    bool is_open;
    bool is_broken; /* a WATCH has failed, so EXEC answers nil */
    struct redis_watch *watches;
    uint32_t n_watches;
    uint32_t n_settled; /* those of them from before the present WATCH */
    uint32_t bucket;    /* of the watches */
    uint32_t databases; /* a bit for each in which keys are watched */

    /* multi_parts.c */
    struct key_set *keys; /* the distinct ones of `jobs`; or NULL */
    bool is_split;        /* it is too large for one transaction */
    struct list later;    /* the jobs after the current part */
    size_t part_items_max;
    enum multi_piece piece;
    int64_t piece_sum; /* of the replies to the earlier pieces */
};

/* Size of the filter of keys in a queue: few false positives in a pipeline of some dozens. */
#define PIPELINE_SEEN_WORDS 4u

struct pipeline {
    struct list jobs; /* in order of arrival, until their replies are appended */
    uint32_t n_jobs, n_waiting;
    size_t bytes;      /* of words and replies that are held, those of MULTI included */
    size_t owed_bytes; /* expected replies of the running jobs */
    size_t read_bytes; /* size of recent replies to reads: a decaying maximum */
    bool is_running;   /* inside run() of pipeline.c, which goes on while has_news */
    bool has_news;
    /* A summary of the queue while it has several jobs, so that few arrivals have to search it. It
     * also covers jobs that have left since it had only one. */
    bool has_only_reads;
    uint64_t seen_keys[PIPELINE_SEEN_WORDS]; /* a bit for the hash of each key */
    const struct redis_call *lone_get; /* the read whose get is being sent without a job; or NULL */
    struct list fast_gets;             /* the unanswered gets of fast_get.c, the oldest first */
    struct redis_bucket bucket;
    struct pipeline_requests requests;
    struct pipeline_multi multi;
};

void pipeline_init(struct redis_conn *rc); /* rc->ask is zero, and the socket is not open yet */
void pipeline_deinit(struct redis_conn *rc);

/* A command; argc > 0. argv and its bytes are borrowed for the call. */
void pipeline_command(struct redis_conn *rc, const struct slice *argv, size_t argc);
/* In place of a command that was too large to be read: its error, without '-' and line end. */
void pipeline_refuse(struct redis_conn *rc, const char *error);
/* The response to a client_ask, as for client_protocol.on_response. Its id is not 0. */
void pipeline_response(struct redis_conn *rc, const struct wire_response *res);
/* The time of client_wake has come. */
void pipeline_wake(struct redis_conn *rc);
/* The reply of the command that got CONN_COMMANDS_LATER; borrowed. Not inside a step of the
 * core. */
void pipeline_conn_command_done(struct redis_conn *rc, struct slice reply);

#endif
