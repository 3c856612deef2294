"""Planted mistakes of strong keys, for mutants.py: (name, folder, text, replacement[, seed]).

They are in the order of the rules that they break: server/core/strong/README.md.
"""

CORE = "server/core"
STRONG = "server/core/strong"

UNWRITTEN = "if (verdict.has_expired || needs_restamp(w, op, term, copy_state(known)))"
CONFIRMS = "        leader_restamp(w, op, term, known, verdict.has_expired, out);\n    else if ("

# Caught by `sim --strong`. The last number is a seed that catches the mistake. If the code changes
# the runs, the search goes on from there.
STRONG_MUTANTS = [
    # T1: one leader
    ("a slot promises a term twice", CORE,
     "if (!err && msg->term == f->promised.term)", "if (false)", 7),
    ("a node leads with its own promise alone", STRONG,
     "STAGE_ELECT, t->heard, strong_majority(op));", "STAGE_ELECT, t->heard, 1);", 3),
    # T2: promises last
    ("a promise is kept in memory only", CORE,
     ".promise = promise_max(f->promised, f->written)}", ".promise = {0}}", 3),
    ("a start forgets the promise", CORE,
     "inherit(f, fact->opened, fact->promise, fact->promise);",
     "inherit(f, fact->opened, f->promised, f->kept);", 6),
    ("a promise that the disk has refused is given", CORE,
     "err = err ? err : replica_check(w, &p->replica, USE_READ);",
     "err = replica_check(w, &p->replica, USE_READ);", 22),
    ("a question is answered before its term is promised", CORE,
     "if (!err && floor_of(w, msg->replica.partition)->kept.term < msg->term) {", "if (false) {",
     3),
    ("a write is acknowledged before its term is promised", CORE,
     "return f && promise_covers(f->kept, promise_of(&p->header));", "return true;", 9),
    ("a slot that is filled takes no promise at all", CORE,
     "if (!floor || promise_covers(floor->promised, promise))", "if (true)", 6),
    ("a slot that is filled takes only the terms of its records", CORE,
     "    if (ask->fills && floor)\n", "    if (false)\n", 86),
    ("a slot that joins is READY before its promise is durable", CORE,
     "f->floors_changed ? FILL_STAGE_TAKE : FILL_STAGE_READY",
     "f->floors_changed && f->moves ? FILL_STAGE_TAKE : FILL_STAGE_READY", 6),
    # T3: nothing below the promise
    ("a slot takes a write below its promise", CORE,
     "int err = check_term(w, msg->replica.partition, needed.term);",
     "int err = check_term(w, msg->replica.partition, UINT64_MAX);", 3),
    ("a slot answers a question below its promise", CORE,
     "    return term < lowest_term(f) ? ERR_TERM : 0;\n}\n",
     "    return term < lowest_term(f) ? ERR_TERM : 0;\n}\n"
     "#define replica_takes_question(...) replica_takes_question(__VA_ARGS__) { return true; } \\\n"
     "    bool unused_question(__VA_ARGS__)\n"
     "#define pending_keeps_term(...) pending_keeps_term(__VA_ARGS__) { return true; } \\\n"
     "    bool unused_term(__VA_ARGS__)\n", 3),
    # T4: only the leader's word
    ("repair copies a minority's strong record", CORE,
     "if (!needs_leader(s, r)) {", "if (!s->filling || !needs_leader(s, r)) {", 21),
    ("repair copies a strong record whatever the leader has chosen", CORE,
     "else if (version_compare(chosen, s->pull.records[number].state.version) == 0)",
     "else if (true)", 21),
    ("a get answers the newest of strong records that differ", CORE,
     "if (op_is_linearizable(op) && (view.dead || !view.agree)) {", "if (false) {", 7),
    ("a scan answers the newest of strong records that differ", CORE,
     "return op_is_linearizable(m->op) ? choose_chosen", "return false ? choose_chosen", 22),
    ("a scan takes a strong record that one page lacks", CORE,
     "bool is_chosen = copies->n == m->n_pages,", "bool is_chosen = true,", 43),
    ("the leader leaves a minority's record for repair to meet again", STRONG,
     "if (version_compare(result.version, op->strong.update.if_version) < 0)", "if (false)", 41),
    # T5: one fence version, each slot once
    ("an open write is sent again under a new fence version", STRONG,
     "    if (now.fence != op->entry.fence || now.n_slots != op->entry.n_slots)\n"
     "        return false;",
     "    if (term_of(w, op->partition)->fence == op->entry.fence)\n"
     "        term_of(w, op->partition)->fence = now.fence;", 6),
    # T6: knowledge ends with the term
    ("a leader keeps what it knows over a new term", STRONG,
     "known = s->key->term == term ? s->key->known : NULL;", "known = s->key->known;", 3),
    ("a term outlasts its fence version", STRONG, " || fence != t->fence)", ")", 6),
    ("a leader goes on in its term after an unknown outcome", STRONG,
     "    term_end(w, op->partition, op->strong.term);\n", "", 18),
    ("a leader forgets what a plain put has replaced", STRONG,
     "    key_table_know(w, key, op->strong.term, is_needed ?",
     "    if (update_rule_looks(&op->strong.update) || op->strong.restamps)\n"
     "        key_table_know(w, key, op->strong.term, is_needed ?", 2),
    # T7: refused means refused
    ("an open write is reported as refused", STRONG,
     "    if (strong_is_open(op))\n        answer_unknown(w, op, NULL, out);\n    else\n",
     "", 11),
    ("an open write is passed to another leader", STRONG,
     "    if (strong_is_open(op)) {\n        answer_unknown(w, op, NULL, out);",
     "    if (false) {\n        answer_unknown(w, op, NULL, out);", 67),
    ("a write is handed to a second leader when the first is silent", STRONG,
     "        if (strong_writes(op))\n"
     "            answer_unknown(w, op, NULL, out);\n        else\n",
     "", 3),
    ("a handed write that times out is reported as refused", STRONG,
     "if (op->stage == STAGE_HANDED && strong_writes(op))", "if (false)", 7),
    ("an open write is done again without a record above it", STRONG,
     "if (version_compare(copy_state(known)->version, op->strong.open) < 0) {", "if (false) {", 51),
    ("an open write that is chosen is done again", STRONG,
     "    bool is_doubted = strong_is_carried(op) || s->attempt.doubt_last;\n",
     "    s->open = (struct version){0};\n    bool is_doubted = s->attempt.doubt_last;\n", 3),
    ("an open write that was overwritten is done again", STRONG,
     "if (strong_is_carried(op) && s->open.actor - 1 < before)", "if (false)", 62),
    # T8: no answer from memory
    ("a leader answers from memory", STRONG,
     "(known)))\n" + CONFIRMS + "s->arrival > s->key->confirmed)",
     "(known)))\n" + CONFIRMS + "false)", 30),
    # T9: one question
    ("a leader takes the newest of differing records for chosen", STRONG,
     "} else if (f.is_chosen) {", "} else if (true) {", 3),
    ("a leader settles by the value's first version", STRONG,
     "    a->version = state->version;\n",
     "    for (uint32_t i = 0; i < op->entry.n_slots; i++)\n"
     "        if (op->strong.found[i] &&\n"
     "            !version_compare(copy_state(op->strong.found[i])->origin, state->origin))\n"
     "            state = copy_state(op->strong.found[i]);\n"
     "    a->version = state->version;\n", 43),
    ("answers to an earlier question confirm the term", STRONG,
     "        op->slots[s] = (struct op_slot){.phase = PHASE_IDLE};",
     "        if (stage != STAGE_QUESTION || !op->strong.confirms || s == 0)\n"
     "            op->slots[s] = (struct op_slot){.phase = PHASE_IDLE};\n"
     "        else\n            op->slots[s] = (struct op_slot){.phase = PHASE_DONE};", 14),
    ("a leader sends the newest record as it is", STRONG,
     "    op->state.version = term_stamp(w, op->partition, old->version.actor);\n",
     "    if (expires || old->hollow || !old->version.hlc)\n"
     "        op->state.version = term_stamp(w, op->partition, old->version.actor);\n", 3),
    ("a record that is written anew shows its new version", STRONG,
     "    op->strong.restamps = true;\n",
     "    op->strong.restamps = true;\n    op->state.origin = op->state.version;\n", 7),
    # T10: stamps grow
    ("a new leader ignores the stamps of its majority", STRONG,
     "if (op->stage == STAGE_ELECT && msg->u.promise_reply_high > t->stamp)", "if (false)", 26),
    ("the bound of stamps is lost on its way to disk", CORE,
     "fact->promise.high,", "0,", 3),
    # T11: once at most
    ("an attempt runs in a term above its mark", STRONG,
     "(mark > term && mark <= term_latest(w))", "mark <= term_latest(w)", 10),
    ("an attempt is stamped at or below its mark", STRONG,
     "max_u64(above, s->attempt.mark)", "above", 131),
    ("a repeat does not end the term of the attempts in doubt", STRONG,
     "    if (term > doubted)\n", "    if (term)\n", 10),
    ("a repeat that finds its own write is carried out", STRONG,
     "    } else if (is_earlier_attempt) {\n",
     "    } else if (is_earlier_attempt) {\n        return false;\n    } else if (false) {\n", 3),
    ("a repeat is carried out although others have written since", STRONG,
     "s->attempt.doubt_last ? s->attempt.doubt_first : UINT64_MAX", "UINT64_MAX", 10),
    ("a repeat goes by the last attempt in doubt", STRONG,
     "s->attempt.doubt_last ? s->attempt.doubt_first :",
     "s->attempt.doubt_last ? s->attempt.doubt_last :",
     50),
    ("a write keeps no request id when it is written anew", STRONG,
     "    op->state = *old;\n", "    op->state = *old;\n    op->state.request_id = 0;\n", 3),
    # The client's side of that rule
    ("an attempt without an answer is not in doubt", "proto",
     "    add_doubt(a, a->mark);\n", "", 4),
    ("an attempt with an unknown outcome had no effect", "proto",
     "if (!writes)\n            return ATTEMPT_NO_EFFECT;", "return ATTEMPT_NO_EFFECT;", 1),
    ("doubt_first follows the latest attempt", "proto",
     "a->doubt_first ? min_u64(a->doubt_first, first) : first", "first", 13),
    ("a new mark clears the doubts", "proto", "return ATTEMPT_NEW_MARK;",
     "a->doubt_first = a->doubt_last = 0;\nreturn ATTEMPT_NEW_MARK;", 3),
    # T12: expiry
    ("a leader says absent before the deletion is written", STRONG,
     UNWRITTEN, UNWRITTEN.replace("verdict.has_expired ||", ""), 24),
    ("any node says that a strong value has expired", CORE,
     "if (op_is_linearizable(op) && get->ttl_ms == 0) {", "if (false) {", 4),
    ("a scan shows a strong value that has expired", CORE,
     "    if (is_chosen && first->state.expires_ms)\n", "    if (false)\n", 8),
    ("a repeat of an expired write says that it never expires", CORE,  # found by the simulator
     "written->deleted && update->kind != UPDATE_DELETE ?", "false ?", 32),
    # T14: batches
    ("a request of a batch is judged on the record before the last write", STRONG,
     "        blob_unref(record);\n        record = after;\n",
     "        if (behind(op) && n == 1) {\n            blob_unref(after);\n        } else {\n"
     "            blob_unref(record);\n            record = after;\n        }\n", 2),
    ("the writes of a batch share a version", STRONG,
     "    return op->strong.changes ? copy_new(&op->state)",
     "    op->state.version = op->state.origin = first->state.version;\n"
     "    if (op->strong.changes)\n"
     "        op->strong.result.version = first->strong.result.version;\n"
     "    return op->strong.changes ? copy_new(&op->state)", 2),
    ("a batch sends its first record", STRONG,
     "    if (record)\n        op->state = *copy_state(record);\n",
     "    if (record)\n        op->state.version = copy_state(record)->version;\n"
     "    worker_bury(w, record);\n    record = NULL;\n", 2),
    ("a read or a refusal keeps its answer, whatever becomes of its batch", STRONG,
     "    return op->strong.changes ? copy_new(&op->state)",
     "    op->strong.is_chosen = !op->strong.changes;\n"
     "    return op->strong.changes ? copy_new(&op->state)", 2),
    ("only the first write of a batch is open when its round fails", STRONG,
     "    term_end(w, op->partition, op->strong.term);\n    if (!op->strong.restamps",
     "    term_end(w, op->partition, op->strong.term);\n"
     "    batch_dissolve(op, op->state.version);\n    if (!op->strong.restamps", 2),
    ("a write in a batch is refused at its deadline", STRONG,
     "    if (op->strong.is_chosen)\n        evaluate_answer(w, op, out);\n    else if",
     "    if (op->strong.key && op->strong.key->queue.next != &op->strong.in_key)\n"
     "        op->strong.open = (struct version){0};\n"
     "    if (op->strong.is_chosen)\n        evaluate_answer(w, op, out);\n    else if", 2),
    ("a repeat in doubt joins a batch", STRONG,
     "return op->strong.attempt.doubt_last || strong_is_carried", "return strong_is_carried", 2),
    # the operations
    ("a delete with a stamp takes a newer strong value", CORE,
     "return shown.hlc <= update->if_version.hlc;", "return true;", 2),
    ("a condition goes by the stored version", CORE,
     "shown = state_shown_version(present);",
     "shown = (struct version){present->version.actor, present->version.hlc};", 6),
]

# The simulator needs many seeds for these. Caught by the test that they name.
STRONG_STORY_MUTANTS = {
    "unit/test_strong_leader": [
        ("a leader counts a slot that has a record of a later term", STRONG,
         "uint64_t lowest = msg->error ? 0 : term_in_the_way(op, msg);", "uint64_t lowest = 0;"),
        ("a refusal of a resent write says that the slot never had it", STRONG,
         "s->maybe = s->maybe && s->lost;", "s->maybe = false;"),
        ("a record is written anew below its own stamp", STRONG,
         "term_stamp(w, op->partition, old->version.actor);", "term_stamp(w, op->partition, 0);"),
        ("a round confirms requests that came after it began", STRONG,
         "    key->confirmed = op->strong.covers;\n}",
         "    key->confirmed = w->strong->n_arrived;\n}"),
    ],
    "unit/test_strong_group_commit": [
        ("a write in a batch is stamped above the mark of the first only", STRONG,
         "    op->entry = first->entry;\n",
         "    op->entry = first->entry;\n    if (op->strong.attempt.mark > term_now(w))\n"
         "        op->strong.attempt.mark = first->strong.attempt.mark;\n"),
        ("a batch is answered when it is sent", STRONG,
         "        joined->strong.open = copy_state(record)->version;",
         "        joined->strong.is_chosen = true, strong_wake(w, joined);"),
        ("an attempt joins a batch under a term above its mark", STRONG,
         "term_fits_mark(w, first->state.version.hlc, op->strong.attempt.mark)",
         "op->strong.attempt.mark <= term_latest(w)"),
        ("a read that is judged anew frees the writes of its batch", STRONG,
         "        s->open = (struct version){0}; /* it is",
         "        batch_dissolve(op, s->open);\n        s->open = (struct version){0}; /* it is"),
        ("a write at all shares a round", STRONG, " || strong_writes_to_all(op) ||", " ||"),
        ("a batch says absent of a value that it writes", STRONG,
         "return !verdict->has_expired;", "return true;"),
        ("a delete takes a put along to full disks", STRONG,
         "return !first->strong.is_spared ||", "return true ||"),
        ("a write whose record was not copied stays in its batch", STRONG,
         "copy_new(&op->state) : blob_ref(before);",
         "copy_new(&op->state) ?: blob_ref(before) : blob_ref(before);"),
        ("a batch that all slots have refused stays open", STRONG,
         "        batch_dissolve(op, op->state.version);\n", ""),
        ("a batch that is not chosen stays open behind its first request", STRONG,
         "    batch_dissolve(op, op->strong.open);\n", ""),
    ],
    "unit/test_strong_five": [
        ("a replacement among five copies a minority's strong record", CORE,
         "(!s->filling || s->skips_sources);", "!s->filling;"),
    ],
    "unit/test_strong_upkeep": [
        ("a heal takes the newest of strong records that differ", CORE,
         "if (h->state.kind == STATE_STRONG && h->differ) {", "if (false) {"),
        ("a strong tombstone is forgotten by its term", "storage",
         "purge_floor_forgets(closed, state) ||",
         "purge_floor_forgets(closed, state) ||\n"
         "        (state->deleted && state->version.hlc <= what->closed.hlc) ||"),
        ("a purge round compares strong records by their stamp", CORE,
         "if (r->state.version.hlc <= ask->floor &&",
         "if (state_stamp(&r->state) <= ask->floor &&"),
        ("a purged key counts as never written", STRONG,
         "max_u64(closed.hlc, 1)", "max_u64(0 * closed.hlc, 1)"),
    ],
    "unit/test_strong_fill": [
        ("a slot that has moved counts for both of its nodes", STRONG,
         "            op->slots[s].phase = PHASE_IDLE;\n",
         "            op->need -= op->slots[s].phase == PHASE_DONE && op->need > 1;\n"
         "            op->slots[s].phase = PHASE_IDLE;\n"),
    ],
    "unit/test_strong_edges": [
        ("a write at all on the shared ring is unknown after its term (found by sim)", STRONG,
         "if (!check_slots(w, op, update_rule_adds_data(",
         "if (op_is_own(op) && !check_slots(w, op, update_rule_adds_data("),
        ("an interrupted write at all is acknowledged from a majority", STRONG,
         "n_holders(op) < op->entry.n_counted) {", "false) {"),
    ],
    "unit/test_strong_doubt": [
        ("a repeat's condition fails before the key is written in this term", STRONG,
         UNWRITTEN, "if (verdict.has_expired)"),
    ],
}

# The rules L1 to L5 of disk_rollback.h.
LINEAGE = "server/core/membership"
COPY_MUTANTS = [
    ("a position is told before it is durable", LINEAGE,
     "    l->own_lsn = lsn;", "    l->own_lsn = lsn;\n    l->durable.count = l->own.count + 1;"),
    ("a witness keeps positions in memory only", LINEAGE,
     "fact.len - at >= SEEN_BYTES &&", "false &&"),
    ("a start that is listed passes, wherever it ended", LINEAGE,
     "return end.count < seen->count;", "return false;"),
    ("a start that is not listed passes", LINEAGE,
     "return end.count < seen->count;\n    }\n    return true;",
     "return end.count < seen->count;\n    }\n    return false;"),
    ("a start must have ended beyond what was seen", LINEAGE,
     "return end.count < seen->count;", "return end.count <= seen->count;"),
    ("a process does not compare its own count", LINEAGE,
     "hello->seen.count > l->own.count", "false"),
    ("a start does not wait for its witnesses", LINEAGE,
     "return l->unasked != 0;", "return false;"),
]
