"""Planted mistakes of commit barriers, for mutants.py: server/core/barrier/README.md."""

CORE = "server/core"
BARRIER = "server/core/barrier"
VALIDATES = "step.update.is_vouched = txn->commits;"
TAKES = "    if (takes && lock_wait_is_forsaken(w, op))"
EARLY = """
    bool barrier_meet(struct worker *, const struct key *);
    op->strong.meets_barrier = takes && w->barriers && barrier_meet(w, &op->key);"""

BARRIER_MUTANTS = {
    "sim --barrier": [
        # B1: round 2 meets the barrier
        ("barrier: it is met before the intents are written", CORE, (VALIDATES, TAKES),
         ("", EARLY + TAKES), 5),
        ("barrier: only the first key meets it", CORE, (VALIDATES, "state->intent && w->barriers"),
         ("step.update.is_vouched = txn->commits && i == 0;", "false"), 5),
        ("barrier: only the primary is heard", CORE, "if (msg->u.get_reply.meets_barrier)",
         "if (msg->u.get_reply.meets_barrier && slot == op->entry.primary)", 5),
        # B2: listed keys are read again. A read that passes an intent is in mutants_txn.py (X2)
        ("barrier: a key is listed only once", BARRIER, "if (position < b->sent)\n",
         "if (position)\nreturn true;\nelse\n", 5),
        ("barrier: only a node's first worker holds", BARRIER, "waits = true;",
         "waits = w->index == 0;", 5),
        # B3: a hold ends by itself, and is confirmed
        ("barrier: a hold has no time limit", BARRIER, " && w->now_ms < b->until_ms", "", 2),
        ("barrier: a hold that has expired is confirmed", BARRIER, "is_whole = holds(w, b) &&",
         "is_whole =", 24),
        # B4: who is left out has no quorum
        ("barrier: any members may be left out", BARRIER, "    size_t n_voters = 0;\n",
         "size_t n_voters = 0;\nreturn false;\n", 13),
    ],
}

BARRIER_STORY_MUTANTS = {
    "unit/test_txn_barrier": [
        ("barrier: an amendment passes it", CORE,
         "reply.u.put_reply.meets_barrier = p->meets_barrier;", ""),
        ("barrier: a late request holds again", BARRIER,
         "BARRIER_HOLD && b->stage == STAGE_LISTS", "BARRIER_HOLD"),
        ("barrier: a restart goes unnoticed", BARRIER, "prng_next(&w->prng) / 2 + 1", "1"),
        ("barrier: each hold has its own 3 s", BARRIER, "all->pause_ms + BARRIER_HOLD_MS",
         "w->now_ms + BARRIER_HOLD_MS"),
        ("barrier: only its first ring is checked", BARRIER, "can_be_bypassed(w->ring, b) || ", ""),
    ],
}
