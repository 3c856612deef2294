"""Planted mistakes of self-healing, for mutants.py.

The guards that they break, A1 to A8, are in server/core/self_healing/self_healing.h. A seed of
`jobs --healing` stands for one of the stories in jobs_healing.c.
"""

CORE = "server/core"
HEALING = "server/core/self_healing"
SILENT_FROM = "max_u64(r->since_ms[member], r->heal.majority_ms)"
SILENCE = "min_u64(minus_u64(now_ms, from_ms), unattended_ms)"

# By the command that catches them: (name, folder, text, replacement, seed).
HEALING_MUTANTS = {
    "jobs --healing": [
        ("one observer marks a member out", CORE,
         "n_witnesses > w->n_voters / 2", "n_witnesses > 0", 2),
        ("the delay of healing goes by the wall clock", CORE,
         SILENCE, "min_u64(minus_u64(wall_ms - 1700000000000u, from_ms), unattended_ms)", 3),
        ("healing begins right after a restart of all", CORE,
         SILENT_FROM, f"r->since_ms[member] == r->started_ms ? 0 : {SILENT_FROM}", 4),
        ("time without a majority counts for healing", CORE,
         SILENT_FROM, "r->since_ms[member]", 5),
        ("healing takes out one node after another", HEALING,
         "n_down += !seen[i].is_up;", "n_down += !seen[i].is_up && !w->members[i].parked;", 1),
        ("a zone that is cut off looks like many dead nodes", HEALING,
         "if (has_zone_down(w, view->members))", "if (false)", 6),
        ("healing puts two replicas in one zone", HEALING,
         "return GUARD_ZONE_SPREAD;", "return GUARD_NONE;", 7),
        ("a maintenance never expires", HEALING,
         "if (parked_in_maintenance(m, s->wall_ms))",
         "if (m->maintenance_ms)", 8),
        ("the delay of healing runs during a maintenance", CORE,
         "minus_u64(wall_ms, ring_wire(r->ring)->members[member].maintenance_ms)", "wall_ms", 8),
        ("the last node of a zone to return is marked out", HEALING,
         "c->is_gone &= !c->is_late;", "c->is_late = false;", 6),
        ("a target's room is judged only once", HEALING,
         "best != SPREAD_NONE && guard_of_target(b, at, best) == GUARD_NONE",
         "best != SPREAD_NONE", 9),
        ("any spare takes a pinned replica", HEALING,
         "return GUARD_PIN;", "return GUARD_NONE;", 10),
        ("one pin stops all healing", HEALING,
         "    if (rc == 0)\n        rc = update_job(h);",
         "    for (uint32_t i = 0; i < h->w->n_members; i++)\n"
         "        h->n_steps *= h->cases[i].guard != GUARD_PIN;\n"
         "    if (rc == 0)\n        rc = update_job(h);", 10),
        ("healing copies from one survivor", HEALING,
         "guard = guard_of_partition(h, p);", "guard = GUARD_NONE;", 11),
        ("a partition without a majority is rebuilt", HEALING,
         "count_live(h, partition) <= entry.n_counted / 2", "false", 15),
        ("healing waits for a job that waits for the dead node", HEALING,
         "job->state != JOB_RUNNING || !needs_other_steps(h)",
         "!job->is_healing || !needs_other_steps(h)", 12),
        ("healing forgets a pending pin", HEALING,
         "return REPLAN_PINS;", "return REPLAN_NONE;", 14),
        ("an interrupted job ends after the rebuilds", CORE,
         "if (job_of(e)->replan && !is_cancelled)", "if (false)", 12),
        ("rebuilds go on although their node is back", HEALING,
         "return h->n_new > 0 || h->n_steps != n_owned;", "return h->n_new > 0;", 13),
    ],
    "sim --healing": [
        ("healing marks a node out and rebuilds nothing", HEALING,
         "job_prepend_steps(&h->edit, h->steps, h->n_steps, h->bytes)", "0", 1),
    ],
}

# These need more nodes than the simulators have. By the unit test that catches them.
HEALING_STORY_MUTANTS = {
    "unit/test_self_healing": [
        ("healing goes on while a zone is down", HEALING, "return n_down >= 2;", "return false;"),
        ("an unfinished replica waits for its node's comeback", HEALING,
         "(c->is_lost || c->is_back)", "c->is_lost"),
    ],
}
