"""Planted mistakes of transactions, for mutants.py.

They are in the order of the rules that they break: server/core/txn/README.md.
"""

CORE = "server/core"
TXN = "server/core/txn"

UNCHANGED = "    if (token != sight->token || "
SAME_STATE = ("return shown->existed == sight->existed && "
              "version_compare(shown->version, sight->version) == 0;")
ROUNDS = ("    else if (txn->stage == TXN_STAGE_TAKE)\n"
          "        recv_taken(w, txn, key, step->token, &reply->result);\n"
          "    else if (!is_unchanged(")
EARLY_LOOK = """
    else if (txn->stage == TXN_STAGE_TAKE && !key->sight.token) {
        recv_taken(w, txn, key, step->token, &reply->result);
        if (key->sight.token)
            ask(w, txn, &(struct wire_lead){.key = key->key, .update.kind = UPDATE_LOOK},
                (uint32_t)step->id, txn->deadline_ms);
    } else if (txn->stage == TXN_STAGE_TAKE && !is_unchanged("""
GET_AT_INTENT = "if (state->intent && op_is_linearizable(op)) {"
NO_ANSWER = "    if (reply->error.code) {\n        reply_unknown(w, txn, true, out);"
FLOOR = "d.bar = d.forgotten = record->origin.actor;"
FLOOR_ANSWERS = """
        if (d.bar > s->attempt.mark) {
            static uint8_t told[DECISION_HEAD_BYTES];

            d.kind = DECISION_BARRED;
            s->result.value = slice_of(told, (size_t)(decision_write(&d, told) - told));
            return 0;
        }"""
RESOLVER_KEY = "    bar.key = decision_key("
BY_PIN = """
    uint32_t txn_homes_choose(const struct ring *, const struct wire_txn_request *);
    intent.home = txn_homes_choose(w->ring, &(struct wire_txn_request){
        .items = &(struct wire_txn_item){.key = *key}, .n_items = 1});""" + RESOLVER_KEY
RELEASED = "        if (assign(e, home, &released) < 0)"
EMPTIED = """
        assign(e, home, &released);
        for (size_t i = txn_homes_bound(e->ring, home); i < txn_homes_bound(e->ring, home + 1); i++)
            if (!is_plan)
                table_renew_rows(e, &e->ring->bounds[i].partition, 1);"""
AS_SHARED = """
    if (w->ring && req->u.txn.home > txn_homes_last(ring_wire(w->ring)))
        ((struct wire_request *)req)->u.txn.home = 0;"""

# By the command that catches them: (name, folder, text, replacement, seed). The seed catches the
# mistake. If the code changes the runs, the search goes on from there.
TXN_MUTANTS = {
    "sim --homes": [
        # D1: an id keeps its home
        ("a retry chooses its home again", "proto/wire",
         "    if (is_new)\n        txn->home =", "    txn->home =", 8),
        ("a resolver goes by the key's present pin", TXN, RESOLVER_KEY, BY_PIN, 51),
        ("a transaction id forgets its home", "client/library", "txn_id->home != 0)", "false)", 3),
        # D2: a home is never dropped
        ("a home's records go with its pin", CORE, RELEASED, EMPTIED + RELEASED, 51),
        ("the sweeper skips a released home", TXN, "partition && is_ours(w, partition)",
         "partition && is_ours(w, partition) && "
         "txn_homes_find(ring, ring_row(w->ring, partition))", 21),
        # D3: a node that does not know a home answers NOT_YET
        ("a coordinator takes the shared ring for a home that it lacks", TXN,
         "    head.key = decision_key(", AS_SHARED + "    head.key = decision_key(", 7),
        ("a home that the ring lacks reads as not committed", CORE,
         ("is_closed && op->key.bucket == BUCKET_HOMES",
          "reply->error.code || decision.kind == DECISION_NONE"),
         ("false", "reply->error.code"), 51),
    ],
    "sim --txn": [
        # X1: every key is looked at again after all were taken
        ("round 2 leaves out the written keys", TXN,
         UNCHANGED, "    if (sight->was_taken)\n        return true;\n" + UNCHANGED, 7),
        ("round 2 leaves out the keys that are only read", TXN,
         UNCHANGED, "    if (!sight->was_taken)\n        return true;\n" + UNCHANGED, 2),
        ("a key is looked at again before all were taken", TXN, ROUNDS, EARLY_LOOK, 2),
        ("round 2 does not compare versions", TXN,
         SAME_STATE, "return shown->existed == sight->existed;", 2),
        ("round 2 ignores the intent of another transaction", TXN,
         UNCHANGED, "    if (!sight->was_taken && !version_is_none(shown->intent))\n"
         "        return true;\n" + UNCHANGED, 2),
        # X2: nobody at quorum reads past an intent
        ("a get at quorum shows the old value of an intent", CORE,
         GET_AT_INTENT, "if (false) {", 9),
        ("a get shows the new value of an intent", CORE,
         "old = intent_outcome(state, false);", "old = intent_outcome(state, true);", 14),
        ("a scan at quorum shows the old value of an intent", CORE,
         "    if (first->key.bucket != m->op->key.bucket)\n        return NULL;\n",
         "    if (first->key.bucket != m->op->key.bucket)\n        return NULL;\n"
         "    if (first->state.intent && !old_of(m, first)->state.deleted &&\n"
         "        !m->old.state.expires_ms)\n        return &m->old;\n", 28),
        # X3: an intent is committed only if the decision lists it
        ("an intent is committed because its id is", TXN,
         "decision_lists(&decision, r->place, r->origin)",
         "decision.kind >= DECISION_COMMITTED", 34),
        ("a step finishes whatever intent it meets", CORE,
         ": version_compare(record->origin, update->if_version) != 0)", ": false)", 8),
        ("an undo takes the intent of any pass", CORE,
         "? !lock_wait_is_own(op, record)\n", "? false\n", 2),
        ("a take adopts the intent of another pass", TXN,
         "txn->pass_id = prng_next(&w->prng) | 1;",
         "txn->pass_id = txn->pass_id ? txn->pass_id : prng_next(&w->prng) | 1;", 27),
        # X4: once a commit was sent, only a decision undoes an intent
        ("an intent is undone without a bar", CORE,
         (".attempt.mark = intent.mark};", "    if (s->update.kind == UPDATE_CLOSE) {"),
         ("};",
          "    if (d.kind == DECISION_NONE && s->update.kind == UPDATE_BAR && !s->attempt.mark)\n"
          '        s->result.value = slice_of("\\1................", DECISION_HEAD_BYTES);\n'
          "    if (s->update.kind == UPDATE_CLOSE) {"), 59),
        ("a coordinator undoes its intents after a commit without an answer", TXN,
         NO_ANSWER, NO_ANSWER + "\n        tell_taken(w, txn, UPDATE_UNDO);", 203),
        # X5: a floor refuses a commit, but only a chosen record says "barred"
        ("a commit ignores the floor", CORE, FLOOR, "d.forgotten = record->origin.actor;", 27),
        ("a floor is the answer to a bar", CORE, FLOOR, FLOOR + FLOOR_ANSWERS, 13),
        # X6: a decision gets its moment after all listed intents are gone
        ("a coordinator closes although an intent may be left", TXN,
         "step_has_finished(reply) ? txn->trouble : TROUBLE_ERROR;", "txn->trouble;", 6),
        ("a sweeper closes although an apply has failed", TXN,
         "held->is_stuck |= !step_has_finished(reply);", "", 6),
        ("a commit expires", CORE,
         "decide(w, op, s->value, false, ret)", "decide(w, op, s->value, true, ret)", 1),
        ("a sweeper closes nothing", TXN, "if (held->is_stuck)", "if (true)", 6),
        # X7: done and refused are certain
        ("a transaction is answered before its decision", TXN,
         "            begin_commit(w, txn);",
         "begin_commit(w, txn);\nreply_outcome(w, txn, TXN_DONE, out);", 5),
        ("a repeat runs without a bar", TXN,
         "attempt->doubt_last && (txn->writes || txn->n_keys == 0);",
         "attempt->doubt_last && txn->n_keys == 0;", 2),
        ("a transaction in doubt is retried with a new id", "proto",
         "!attempt_is_in_doubt(a) && !new_mark", "!new_mark", 2),
        ("a forgotten outcome is told as not done", TXN,
         " || decision_may_have_expired(decision, first_mark))", ")", 24),
        # X8: who holds intents waits only in key order
        ("keys are taken in any order", TXN,
         "key_order(&asked->items[order[at - 1]].key, &asked->items[i].key) > 0",
         "key_order(&asked->items[order[at - 1]].key, &asked->items[i].key) *\n"
         "(asked->id.b[3] & 1 ? 1 : -1) > 0", 5),
        # T11, for commands of Redis
        ("a repeat of commands that finds its own write runs them again", CORE,
         "        answer_recalled(w, op, chosen, out);", "        return false;", 14),
        # T8 and T14, for steps
        ("a step is answered from memory", CORE,
         "(s->arrival > s->key->confirmed && !is_conflict(s))", "false", 63),
        ("a take joins a batch of plain writes", CORE,
         "UPDATE_SETTLE || strong_is_step(op);",
         "UPDATE_SETTLE || (strong_is_step(op) && op->strong.update.kind != UPDATE_TAKE);", 35),
    ],
}

# These need a drop, a split, an old ring, a wrong clock or a long fault at one instant.
TXN_STORY_MUTANTS = {
    "unit/test_txn_conflicts": [
        ("round 2 takes an absent key for unchanged", TXN,
         SAME_STATE, "if (!shown->existed && !sight->existed)\n return true;\n" + SAME_STATE),
        ("round 2 judges an absent key by the closed floor of a born slot", CORE,
         "hlc = max_u64(hlc, floor_of(w, op->partition)->opened.hlc);", ""),
        ("round 2 does not compare areas", CORE,  # an absent key's origin tells the area, too
         (UNCHANGED, "hlc = max_u64(hlc, ring_born_hlc(w->ring, op->partition));"),
         ("    if (", "")),
        ("a reader waits for its keys in three passes, however long they take", TXN,
         "(w->now_ms - begun_ms) * TXN_READ_PARTS > txn->deadline_ms - begun_ms;", "false;"),
    ],
    "unit/test_txn_contention": [
        ("a take applies whatever intent it waits at", CORE,
         "version_compare(op->strong.update.if_version, intent->origin) == 0;", "true;"),
        ("a waiter is overtaken without end", CORE,
         " && op->strong.n_overtaken < LOCK_WAIT_OVERTAKES", ""),
        ("blind puts replace a large intent", CORE, "key->hides_intent = is_locked;", ""),
        ("plain writes pass a reservation", CORE,
         "(strong_writes(op) || strong_waits_turn(op));", "strong_waits_turn(op);"),
        ("a first pass ignores a reservation", CORE,
         "if (takes && lock_wait_is_reserved(w, op)) {", "if (false) {"),
        ("a write waits for any number of reservations", CORE,
         "if (is_overdue_write(w, behind, 1)) {", "if (false) {"),
        ("a write waits for one reservation without end", CORE,
         "!is_overdue_write(w, op, 2);", "true;"),
        ("a reservation is not renewed while it waits for another key", TXN,
         "reservation_renew(w, txn, TXN_PATIENCE_MS);", "(void)txn;"),
    ],
    "unit/test_txn_commands": [
        ("any intent of the pass is amended", CORE,
         "if (version_compare(record->origin, op->strong.update.if_version) != 0)",
         "if (intent.changes)"),
        ("the decision lists the intent from before its amendment", TXN,
         "        sight->intent = shown->intent;", "        return;"),
    ],
    "unit/test_txn_homes": [
        ("a request waits for a lock at the former lead", CORE,  # found by the simulator
         "if (route_has_lost_lead(w, op))", "if (false)"),
        ("a replica stores an intent whose home it lacks", CORE,
         "if (intent_lacks_home(state, w->ring))", "if (false)"),
        ("repair copies an intent whose home the node lacks", CORE,
         "intent_lacks_home(&records[i].state, w->ring)", "false"),
        ("a commit that may be lost with its home is refused", CORE,
         "d.kind < DECISION_COMMITTED && may_be_lost(w, op)", "false"),
        ("a survivor's bar hides a lost commit", CORE,
         "lost_hlc = ring_born_hlc(w->ring, op->partition);", "lost_hlc = 0;"),
    ],
    "unit/test_txn_outcomes": [
        ("an intent that was marked by clocks far ahead is never barred", CORE,
         "UPDATE_BAR, .is_vouched = true},\n                            .attempt.mark = intent",
         "UPDATE_BAR}, .attempt.mark = intent"),  # found by the simulator
    ],
    "unit/test_txn_sweeper": [
        ("a sweeper closes after an incomplete scan", TXN, "held->is_stuck |= !is_complete;", ""),
        ("an interval that an older ring lacks counts as dropped", TXN,
         "decision.epoch <= ring_epoch(w->ring))", "true)"),
    ],
}
