"""Planted mistakes of drops and opens by majorities, for mutants.py.

The first ones are those of tests/spin/open_quorum.pml, under their names there. The rules that they
break are in majority.c, jobs_demand.c, week.c and strong_check.c.
"""

CORE = "server/core"

IS_CONFIRMED = "        if (missing && n_confirmed < q[0])\n"
IS_READY = "        if (w->slot_state[at] == SLOT_READY)\n            members[n_ready++]"
BORN = "    row->waits_for = 0;\n    row->born_hlc = w->definitions["
HIGHEST = "            b->dropped_hlc = max_u64(b->dropped_hlc, all->high);"

# By the command that catches them: (name, folder, text, replacement, first seed).
MAJORITY_MUTANTS = {
    "sim --majority": [
        ("NO_CHECK: a node says closed by its own ring", CORE,
         "!may_be_stale(op) &&\n           !epoch_read_covers(w, op);", "false;", 10),
        ("CACHED: a round from before the request counts", CORE,
         "op->epoch_round = w->epoch_read.round + 1;",
         "op->epoch_round = w->epoch_read.round + !w->epoch_read.round;", 10),
        ("ONE_VOTER: one voter is enough", CORE,
         "    return 2 * n > n_voters;", "    return n > 0;", 10),
        ("SERVED: a voter reports the ring that it serves", CORE,
         "return atomic_load(w->voted_epoch);", "return ring_epoch(w->ring);", 10),
        ("EMPTY_VOTER: a voter with a suspect store reports its epoch", CORE,
         "(w->nodes[w->node].was_suspect && ring_wire(w->ring)->n_voters >= 3))", "false)", 10),
        ("ANY_NODES: members that are no voters count", CORE,
         "ring_member_node(w->ring, ring_wire(w->ring)->voters[index])",
         "ring_member_node(w->ring, (w->node + index) % ring_wire(w->ring)->n_members)", 10),
        ("NO_FENCE: a drop needs no confirmation", CORE, IS_CONFIRMED, "        if (false)\n", 2),
        ("a drop needs one confirmation too few", CORE,
         IS_CONFIRMED, "        if (missing && n_confirmed + 1 < q[0])\n", 2),
        ("ANY_MAJORITY: other members confirm a drop in place of its replicas", CORE,
         "members[n_ready++] = w->slot_member[at];", "members[n_ready++] = s % w->n_members;", 10),
        ("COUNT_FILLING: a replica that is being filled confirms a drop", CORE,
         IS_READY, IS_READY.replace("== SLOT_READY", "!= SLOT_NONE"), 11),
        ("EARLY_ABSENT: a key is absent while it is being dropped", CORE,
         "return ring_wire(w->ring)->n_drops > 0 && !may_be_stale(op) &&", "return false &&", 9),
        ("OPEN_STALLED: a drop ends when it stalls", CORE,
         "!drop_fence_blocker(ring, d, has_confirmed))",
         "(d->is_stalled || !drop_fence_blocker(ring, d, has_confirmed)))", 11),
        ("an open does not wait for the drop that it overlaps", CORE,
         " || drop_fence_delays(w, b->bucket, keys))", ")", 10),
    ],
    "jobs --demand": [
        ("a write opens a period that an operator has dropped", CORE,
         "r = periods_set_on_demand(x->e.ring, cut, false, x->w->arena);", "", 3),
        ("SERVED: the register reports only decided rings", CORE,
         "r->acceptor.value ? r->acceptor.value->epoch : 0);", "0);", 1),
        ("ON_DISK: a replica confirms a drop before its workers have the ring", CORE,
         "        r->reach.workers = *workers;\n",
         "        r->reach.workers = *workers;\nr->reach.workers.epoch = ring_epoch(r->ring);\n",
         1),
        ("LAST_STAMP: the last confirmation of a drop gives its timestamp", CORE,
         "o->all.high = max_u64(o->all.high, reached->high);", "o->all.high = reached->high;", 32),
    ],
    "sim --majority --strong": [
        ("a drop forgets the timestamps of its replicas", CORE,
         HIGHEST, "            b->dropped_hlc = 0;", 10),
    ],
    "sim --week": [
        ("an opened period waits although nothing is dropped", CORE,
         "        skip_wait(w, map, b, &like);\n", "", 3),
        ("a drop waits for all its replicas", CORE, IS_CONFIRMED, "        if (missing)\n", 3),
        ("tokens stand still while a node is dead", CORE,
         "ring_wire(w->ring)->level >= LEVEL_TIMELINES && worker_reaches_majority(w, p)", "false",
         3),
    ],
}

# By the unit test that catches them.
MAJORITY_STORY_MUTANTS = {
    "unit/test_epoch_read": [
        ("a voter that does not know its epoch counts", CORE,
         "return atomic_load(w->voted_epoch);", "return max_u64(1, atomic_load(w->voted_epoch));"),
        ("a scan passes over closed keys without the voters", CORE,
         "return met_closed ? partition_state_closed_refusal(w, op, aim->client_epoch) : 0;",
         "aim->met_closed = false;\nreturn 0;"),
        ("the fast path reads keys that are being dropped", CORE,
         "req->level == LEVEL_ONE || ring_wire(w->ring)->n_drops == 0", "true"),
        ("a scan passes over keys that are being dropped", CORE,
         "    if (aim->is_dropping)\n        return ERR_NOT_YET;\n", ""),
    ],
    "unit/test_drop_fence": [
        ("a drop never stalls", CORE,
         "(!w->drops[i].is_stalled && drop_fence_blocker(", "(false && drop_fence_blocker("),
        ("a drop stalls although its replicas are up", CORE,
         "ret[i] = r->opening.has_answered[i] || (r->up[i] && !r->cut[i]) ||",
         "ret[i] = r->opening.has_answered[i] ||"),
        ("the last confirmation of a drop gives its clock", CORE,
         "o->all.hlc = max_u64(o->all.hlc, reached->hlc);", "o->all.hlc = reached->hlc;"),
        ("a later drop lowers a bucket's timestamp", CORE,
         "b->dropped_hlc = max_u64(b->dropped_hlc, all->hlc);", "b->dropped_hlc = all->hlc;"),
        ("an opened partition ignores the timestamp of earlier drops", CORE,
         BORN, BORN.replace("= w->", "= 0 * w->")),
        ("a name is reused while its bucket is being dropped", CORE,
         "return creates(order) && drop_fence_holds_name(",
         "return false && drop_fence_holds_name("),
        ("opens do not wait for the ring that raises the level", CORE,
         "if (level_before >= LEVEL_DROP_FENCE ||", "if (true ||"),
    ],
    "unit/test_write_fence": [
        ("a mirror's write does not wait for the voters", CORE,
         "if (op->mirror && !epoch_read_covers(w, op)) {", "if (false) {"),
        ("a new mirror keeps the fence versions", CORE, "    e->ring->fence = d.versions;\n", ""),
        ("a fenced write joins a mirror's batch", CORE,
         "!goes_alone(op) && !fence_check_is_fenced(w, &op->key, op->mirror)", "!goes_alone(op)"),
    ],
    "unit/test_register_voters": [
        ("a voter leaves an accepted ring undecided", CORE, "    watch_undecided(r);\n}", "}"),
    ],
}
