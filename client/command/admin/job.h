/* job: code that the verbs share for jobs: progress, rate, and following a job to its end. */
#ifndef QUOIT_CLIENT_JOB_H
#define QUOIT_CLIENT_JOB_H

#include "client/command/admin/pace.h"
#include "client/command/cli.h"

/* A snapshot of one job. */
struct job_view {
    const struct quoit_jobs *all;
    const struct quoit_job *job;
    uint32_t n_done; /* slots that have changed hands */
    double fraction; /* 0..1; -1 while it is being cancelled and will not finish its plan */
    uint64_t bytes_done;
    uint64_t bytes_per_s, seconds_left; /* 0: not known */
    const char *why; /* why the job is stalled; NULL: it is not, or no reason is known */
};

/* ---- job_view.c */

bool job_has_ended(const struct quoit_job *job);
/* "running", "paused", "done", "cancelled", "cancelling", "replaced" */
const char *job_state_word(const struct quoit_job *job);
/* "move", "replace", "grow" */
const char *job_step_word(enum quoit_step_kind kind);
/* Fills *ret for job `number`, or for the newest job if that is 0. False: no such job. */
bool job_view(const struct quoit_jobs *all, uint32_t number, const struct pace *pace,
              struct job_view *ret);
/* The progress, as "52.0/95.9 GiB 287 MiB/s 2 min 33 s left", or what the job waits for. */
struct text job_show(const struct job_view *v);

/* The nodes that a finished job has drained, which can be switched off; "" if there are none. */
struct text job_drained(const struct quoit_job *job);
/* Prints how to revoke the keys of the nodes that a job takes away; nothing if there are none.
 * asked: the job's text. */
void job_print_keys(FILE *to, const char *asked);

/* ---- job.c */

/* job_print_keys, if the cluster has TLS and --quiet is not given. */
void job_advise_keys(const struct cli *cli, const char *asked);

/* Fetches the jobs once a second until a rate is known or not worth waiting for. *ret is the last
 * reply. */
int job_look(struct quoit *q, uint32_t number, struct pace *pace, struct quoit_result *ret);
/* Shows the job's progress on stderr until it ends, then its result on stdout. Ctrl-C leaves the
 * job running. Returns the exit code. */
int job_follow(struct cli *cli, uint32_t number);

#endif
