/* pipeline_impl: declarations shared by the files that implement pipeline.h. */
#ifndef QUOIT_EDGE_REDIS_PIPELINE_IMPL_H
#define QUOIT_EDGE_REDIS_PIPELINE_IMPL_H

#include "proto/base/err.h"
#include "proto/base/hash_index.h"
#include "server/core/redis/run.h"
#include "server/edge/redis/connection.h"
#include "server/edge/redis/job.h"

/* ---- pipeline.c
 * ----------------------------------------------------------------------------------- */

/* Hands a job that may begin to the file that answers its command. */
void pipeline_job_route(struct redis_job *job);
/* Call after each call of a job. Ends the job if it has no request left. */
void pipeline_job_called(struct redis_job *job);
/* Ends a job that has waited, and got its reply from the batch of an earlier one. */
void pipeline_job_joined(struct redis_job *job);
/* The present call writes the whole reply: it may go straight to the connection. */
void pipeline_job_replies(struct redis_job *job);
/* The job of a read that has begun, at the end of the queue. NULL: no memory. */
struct redis_job *pipeline_job_running(struct redis_conn *rc, const struct redis_call *call);
/* Drops the attempt of a running read that has no request left. It will begin again. */
void pipeline_job_waits(struct redis_job *job);

static inline void pipeline_note_read(struct pipeline *pipeline, size_t reply_bytes)
{
    pipeline->read_bytes = max_u64(reply_bytes, pipeline->read_bytes - pipeline->read_bytes / 8);
}

/* ---- memory_limits.c
 * -------------------------------------------------------------------------------- */

void memory_limits_init(struct pipeline *pipeline);
/* True: the connection is not to be read, until memory_limits_has_drained. */
bool memory_limits_is_full(const struct redis_conn *rc);
bool memory_limits_has_drained(const struct redis_conn *rc);
/* For a write: true if its reply may be as long as a value. */
bool memory_limits_answers_with_value(const struct redis_call *call);
size_t memory_limits_expected_bytes(const struct redis_job *job);
bool memory_limits_has_room(const struct redis_job *job, size_t reply_bytes);
/* True if a read is expected to have a small reply, and the queue has room for that. */
bool memory_limits_takes_small_read(const struct pipeline *pipeline);
/* Replaces a large reply, whole or in the making, by an error if the worker is full. That of a
 * read which can be made again stays. */
void memory_limits_check_reply(struct redis_job *job);

/* True if all connections of the worker together hold too much to take more large things. */
static inline bool memory_limits_is_memory_short(const struct redis_conn *rc)
{
    const struct loop *loop = &rc->client.wl->loop;

    return loop->kept_bytes > loop->bounds.unsent_bytes_refuse;
}

/* ---- fast_get.c
 * -------------------------------------------------------------------------------- */

/* False: the command takes the ordinary path. */
bool fast_get_takes(struct redis_conn *rc, const struct redis_call *call);
/* For a response while pipeline.lone_get is set. False: it is for the job that the read has now. */
bool fast_get_answered_lone(struct redis_conn *rc, const struct wire_response *res);
/* False: the response is for retry_answered. */
bool fast_get_answered(struct redis_conn *rc, const struct wire_response *res);

/* ---- job.c ----------------------------------------------------------------------------------- */

/* A job with a copy of the words, in no list. NULL: no memory. */
struct redis_job *job_new(struct redis_conn *rc, const struct redis_call *call);
void job_free(struct redis_job *job);
/* Frees its state. */
void job_release(struct redis_job *job);
/* Brings its share of the bytes of the queue and of the loop up to date. */
void job_count(struct redis_job *job);
/* Overwrites the words of a command that may have a password. */
void job_wipe(const struct redis_call *call);
/* As redis_job_fail, for a code of either sign. */
void job_fail_with(struct redis_job *job, int code);
/* For a write that is known to be done, though not what it has answered. */
void job_lose_reply(struct redis_job *job);

static inline bool job_is_first(const struct redis_job *job)
{
    return job->rc->pipeline.jobs.next == &job->link;
}

/* Of one key, so it may be made again. */
static inline bool job_is_read(const struct redis_job *job)
{
    return !job->is_barrier && !job->is_refused && job->call.command->flags & REDIS_READS;
}

/* For a queue that is not empty. True if it has only reads, and all have begun. */
static inline bool pipeline_only_reads(const struct pipeline *pipeline)
{
    return pipeline->n_waiting == 0 &&
           (pipeline->n_jobs > 1
                ? pipeline->has_only_reads
                : job_is_read(list_entry(pipeline->jobs.next, struct redis_job, link)));
}

/* ---- retry.c --------------------------------------------------------------------------------- */

/* Sends the requests that are due. *turn_ns: 0 at the first call of a wake-up. False: the
 * connection's turn is over, and a later wake-up goes on. Not from inside a step of the core. */
bool retry_send(struct redis_conn *rc, uint64_t *turn_ns);
void retry_answered(struct redis_conn *rc, const struct wire_response *res);
/* The job's one request has been sent for it, to job->bucket. */
void retry_note_sent(struct redis_job *job, uint64_t id, uint64_t sent_ms);
/* Delays the request that was made last. */
void retry_delay(struct redis_conn *rc, uint64_t until_ms);
/* Makes the job's latest request, which admission does not see, pay the rate limits first. */
void retry_bill(struct redis_job *job, size_t bytes);
/* A request has succeeded. */
void retry_note_served(struct redis_conn *rc);
void retry_deinit(struct pipeline_requests *requests);

/* ---- key_dispatch.c, multi_key.c
 * -------------------------------------------------------------------------- */

/* Commands that take effect at one instant. */
struct redis_batch {
    struct redis_conn *rc;
    /* Takes the replies, or NULL if a condition has failed. */
    void (*on_replies)(struct redis_job *job, const struct slice *replies);
    struct slice commands;   /* encoded (run.h) */
    bool has_plain_write;    /* a command other than a script may write */
    bool is_on_standby;      /* so its scripts may only read */
    struct hash_index index; /* of the items' keys */
    size_t n_items;
    struct wire_txn_item items[]; /* one for each key; the index and the commands follow them */
};

/* Begins a command of REDIS_BY_RUN. */
void keys_begin(struct redis_job *job);
/* True if plain puts or deletes do it, which need no right to read. */
bool keys_is_blind(const struct redis_call *call);
/* True if the user has these rights (enum access_right) for a key of the port's bucket. Only to
 * choose a request: the auth layer still judges that. */
bool keys_permits(struct redis_conn *rc, uint32_t rights, struct slice key);
/* Appends the reply of a read of one key. 0, or the error of redis_run_call. */
int keys_reply_read(const struct redis_call *call, uint8_t resp_version,
                    const struct wire_get_result *got, struct buf *out);
/* Makes job->state a batch with room for this much. NULL: no memory, and the job has failed. */
struct redis_batch *keys_batch_new(struct redis_job *job, size_t n_keys, size_t call_bytes);
/* The item of a key, whose bytes must outlive the batch. A new one is a CHECK. */
struct wire_txn_item *keys_batch_item(struct redis_batch *batch, struct slice key);
/* Adds a call and its keys. Its words must outlive the batch. */
void keys_batch_add(struct redis_batch *batch, const struct redis_call *call);
void keys_batch_send(struct redis_job *job);
/* Ends the job of a batch whose request has failed. */
void keys_batch_fail(struct redis_job *job, const struct wire_error *error);

/* Begin MGET, EXISTS, DEL or UNLINK of several keys, and MSET. */
void multi_key_begin(struct redis_job *job);
void multi_key_begin_mset(struct redis_job *job);

/* ---- select.c -------------------------------------------------------------------------------- */

#define SELECT_IN_MULTI "ERR a MULTI cannot change the database: send SELECT before it"

/* On a node without a ring it waits for one, and closes the connection if none comes. */
void select_begin(struct redis_job *job);
/* True for a SELECT that would change the database. */
bool select_switches(const struct redis_conn *rc, const struct redis_call *call);
/* Call for any command that is refused before it runs. */
void select_note_refused(struct redis_conn *rc, const struct redis_call *call);

/* ---- missing_database.c ---------------------------------------------------------------------- */

#define MISSING_DATABASE_ASK 1

/* For a request whose bucket was not found, with UNKNOWN_BUCKET. 0: it needs none.
 * MISSING_DATABASE_ASK: it reads, and the next two take its place. Else as redis_bucket_find. */
int missing_database_judge(struct redis_job *job, const struct wire_request *req, bool writes,
                           struct wire_error *ret);
void missing_database_ask(struct redis_conn *rc, const struct wire_request *read);
/* The response to the read, from that to missing_database_ask. */
struct wire_response missing_database_answer(const struct wire_request *read,
                                             const struct wire_response *res);

/* ---- multi_parts.c --------------------------------------------------------------------------- */

/* Keys in each part of what is too large for one transaction. Larger parts would not make it atomic
 * either, and would hold their keys for longer. */
#define MULTI_PART_KEYS LIMIT_TXN_SMALL_ITEMS
#define MULTI_PARTS_ADVICE "With quoitd --redis-split-batches on, more keys run in atomic parts"
#define MULTI_KEYS_MAX_TEXT "1,000 keys (100 before `quoit admin upgrade 7`)"

/* The most keys of one transaction, at the cluster's level. */
size_t multi_parts_keys_max(const struct redis_conn *rc);
/* Counts a command that a MULTI is to keep, and sets is_split if that is needed. 0,
 * -ERR_FRAME_TOO_LARGE or -ERR_NO_MEMORY. */
int multi_parts_admit(struct redis_job *job);
/* For a MULTI whose values were too large for one transaction. True if it is now split. */
bool multi_parts_fall_back(struct redis_conn *rc);
/* For the EXEC of a split MULTI: leaves all its jobs for later. */
void multi_parts_begin(struct redis_job *exec);
/* Moves the next part to the empty `jobs`. False: no memory. */
bool multi_parts_next(struct redis_job *exec);
/* Adds the reply to a command, or to a piece of one, to that of any EXEC. */
void multi_parts_reply(struct redis_job *exec, struct slice reply);

/* ---- multi_write_only.c
 * --------------------------------------------------------------------------------- */

/* True if the MULTI needs the next two in place of keys_batch_add and keys_batch_send. */
bool multi_write_only_suits(struct redis_conn *rc);
void multi_write_only_add(struct redis_batch *batch, const struct redis_call *call);
void multi_write_only_send(struct redis_job *job);

/* ---- write_batch.c
 * ---------------------------------------------------------------------------------- */

/* For a write of one key. True: it has begun, together with some of those behind it. */
bool write_batch_begins(struct redis_job *first);

/* ---- scripts.c ------------------------------------------------------------------------------- */

/* For a script or SCRIPT: refuses it, or finds its body and calls pipeline_job_route. */
void scripts_prepare(struct redis_job *job);
void scripts_begin_subcommand(struct redis_job *job);
/* Counts it for status and metrics, if the call is a script and the reply a refusal. */
void scripts_note_reply(struct redis_conn *rc, const struct redis_call *call, struct slice reply);

/* ---- multi.c --------------------------------------------------------------------------------- */

/* Takes the commands of REDIS_BY_MULTI, and those that an open MULTI gathers. False: the job is
 * the caller's to begin. */
bool multi_takes(struct redis_job *job);
/* Call when a job's reply is an error with which it was refused before it began. */
void multi_refused(struct redis_job *job);
/* Forgets the gathered commands and the watches. */
void multi_end(struct redis_conn *rc);
/* Words the failure of an EXEC that has read or written more than a transaction may. */
void multi_refuse_size(struct redis_job *job);

#endif
