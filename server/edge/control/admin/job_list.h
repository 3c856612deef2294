/* job_list: answers with the list of jobs. Control thread. */
#ifndef QUOIT_EDGE_JOB_LIST_H
#define QUOIT_EDGE_JOB_LIST_H

struct admin;
struct arena;
struct letter;
struct wire_job_result;

/* The last jobs, and how far the one under way is. There must be a ring; *ret borrows from it and
 * from the arena. 0 or -ERR_NO_MEMORY. */
int job_list_look(struct admin *a, struct arena *arena, struct wire_job_result *ret);
/* Takes the letter. */
void job_list_answer(struct admin *a, struct letter *letter);

#endif
