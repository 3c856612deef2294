"""Planted mistakes of the balance by load, for mutants.py.

The rules that they break are in balance.c and jobs_balance.c.
"""

CORE = "server/core"
STEWARD = "server/core/steward"
IS_CALM = "in.by == BALANCE_BY_NONE || !r->are_all_up || r->has_job"
SPENT = "w->auto_balance.spent_bytes = spent_bytes(r) + b->n_bytes;"

# By the command that catches them: (name, folder, text, replacement, seed).
BALANCE_MUTANTS = {
    "sim --skew": [
        ("a balance only changes primaries", CORE,
         "has_changed |= with_slots && run_pass(pass, false);", "", 1),
        ("a balance plans primaries that the ring does not get", CORE,
         "    ring->primary = b->primary;\n", "", 4),
    ],
    "jobs --balance": [
        ("the steward balances skew that has not lasted", STEWARD,
         "r->s->n_skewed[member] >= STEWARD_SKEW_ROUNDS", "r->s->n_skewed[member] >= 2", 3),
        ("the steward balances a faint load", STEWARD,
         "STEWARD_SKEW_RATE * 60ull", "0", 2),
        ("the steward balances while a node is down", STEWARD,
         IS_CALM, "in.by == BALANCE_BY_NONE || r->has_job", 26),
        ("the steward balances without a budget", STEWARD,
         "in->has_budget = true;", "", 4),
        ("the budget is free again after half an hour", STEWARD,
         "r->s->spent_seen_ms < HOUR_MS", "r->s->spent_seen_ms < HOUR_MS / 2", 6),
        ("a new driver has a new budget", STEWARD,
         "    r->s->spent_epoch = r->next.auto_balance.spent_epoch;\n"
         "    r->s->spent_seen_ms = r->report->now_ms;",
         "    bool is_new = !r->s->spent_epoch && r->next.n_steps == 0;\n"
         "    r->s->spent_seen_ms = r->report->now_ms - (is_new ? HOUR_MS : 0);\n"
         "    r->s->spent_epoch = r->next.auto_balance.spent_epoch;", 25),
        ("the steward moves a partition back", STEWARD,
         "balance_marks_has_kind(w, p, false) || !could_relieve(r, p)", "!could_relieve(r, p)", 4),
        ("the steward changes a primary back", STEWARD,
         "in->keeps_primary = keeps_primary;", "", 4),
        ("the steward's balance is not marked", STEWARD,
         "rc = balance_marks_note(w, &b, r->e.wall_ms, r->e.arena);", "w->primary = b.primary;", 4),
        ("the budget is never free again", STEWARD,
         "r->report->now_ms - r->s->spent_seen_ms < HOUR_MS ?", "true ?", 19),
    ],
}

BALANCE_STORY_MUTANTS = {
    "unit/test_steward_balance": [
        ("the steward balances although that is off", STEWARD,
         IS_CALM, "!r->are_all_up || r->has_job"),
        ("rounds before a job count as lasting skew", STEWARD,
         IS_CALM, "in.by == BALANCE_BY_NONE || !r->are_all_up"),
        ("the steward balances beside other steps", STEWARD,
         "if (!r->is_idle || r->is_edited || ", "if (r->is_edited || "),
        ("a balance forgets what the one before has spent", STEWARD,
         SPENT, "w->auto_balance.spent_bytes = b->n_bytes;"),
        ("the steward balances a manual bucket", STEWARD,
         "return p->is_manual || r->joins", "return r->joins"),
        ("moves of a balance begin while a node is down", CORE,
         "(step->incarnation || are_all_there(d))", "true"),
        ("a busy half is moved although it is placed", STEWARD,
         "balance_marks_has(w, b->partition) || m->stays", "m->stays"),
        ("a merge undoes a balance", STEWARD,
         "(run.end > first && balance_marks_has(w, b->partition)) ||", ""),
        ("even shares do not see the load of the shared ring", STEWARD,
         "+= served_by(r, p, k % w->n_slots);", "+= requests_of(r, p);"),
        ("even shares take a small load to a busier node", STEWARD,
         "(balances_load(r) || round_is_busy(", "(round_is_busy("),
    ],
}
