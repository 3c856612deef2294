"""Planted mistakes of buckets with partitions of their own, for mutants.py.

The rules that they break are in parts_check.c, parts_slots.c, edits.h, jobs_parts.c,
jobs_steward.c, scans_check.c and strong_check.c.
"""

CORE = "server/core"


def to_end_of_band(effect):
    """Makes the interval of a wipe or a purge, if it has one, go on to the end of its band."""
    return ("    static struct store_band_bytes rest;\n"
            f"    struct store_range *range = &e->u.{effect}.range;\n"
            "    if (range->high.len)\n"
            "        range->high = store_band_range(order_band(range->last), &rest).high;\n")


def from_start_of_area(effect):
    """Makes that interval begin with its area."""
    return (f"    if (e->u.{effect}.range.low.len)\n"
            f"        e->u.{effect}.range.low.len = STORE_AREA_BYTES;\n")


FILL_WIPE = "    e->u.wipe.range = ring_range(w->ring, f->partition);\n"
INHERIT = "inherit(f, band->opened, band->promised, band->kept);"
GATHER = "inherit(&legacy[ring_row(ring, p)->band], f->opened, f->promised, f->kept);"
HOLDS = "bool comparison_holds(const struct worker *w, const struct comparison *s)\n{\n"
IS_NOT_BORN = ("if (row->cut_epoch == row->open_epoch || "
               "ring_home(ring, p, w->node).stay != STAY_READY)")
NO_FLOOR = "f->opened = (struct purge_floor){0};\n"
NO_PROMISE = "f->promised = f->written = f->kept = (struct promise){0};\n"
PURGE = "    e->u.purge.range = ring_range(w->ring, partition);\n"

# By the command that catches them: (name, folder, text, replacement, seed). The seed catches the
# mistake. If the code changes the runs, the search goes on from there.
PARTITION_MUTANTS = {
    "sim --partitions": [
        # An opened row waits.
        ("an opened row does not wait", CORE,
         ".waits_for = waits_for,", "", 2),
        # A closed interval takes no write.
        ("a put into a closed interval is acknowledged", CORE,
         "op->kind == OP_PUT ? PARTITION_STATE_NEEDS_ROOM :",
         "false ? PARTITION_STATE_NEEDS_ROOM :", 61),
        ("a put that was sent follows its key into a new area", CORE,
         "if (change == PARTITION_STATE_MOVED && op->kind != OP_GET) {",
         "if (op->partition == RING_CLOSED && op->kind != OP_GET) {", 27),
        # Wipes and purges end at their bounds.
        ("the wipe of a row that has left goes on to the end of its band", CORE,
         "            store_bound_set(&t->to, range.high);\n            return p;",
         "            (void)rest_of_band(t);\n            return p;", 30),
        ("the wipe of a dropped area goes on to the end of its band", CORE,
         "    }\n    return RING_CLOSED;\n}\n\n/* True if the row's records stay",
         "    }\n    (void)rest_of_band(t);\n    return RING_CLOSED;\n}\n\n"
         "/* True if the row's records stay", 19),
        ("the wipe before a fill goes on to the end of its band", CORE,
         FILL_WIPE, FILL_WIPE + to_end_of_band("wipe"), 1),
        ("a purge goes on to the end of its band", CORE,
         PURGE, PURGE + to_end_of_band("purge"), 7),
        ("a sweep takes a row that is served", CORE,
         "if (partition >= t->n || ring_home(w->ring, partition, w->node).stay != STAY_NONE)\n"
         "        return true;", "", 10),
        ("a start forgets what rows have left behind", CORE,
         "        t->bands_due |= bit_of(row->band);\n        t->bands_unseen",
         "        t->bands_unseen", 10),
        # Pins hold.
        ("a slot is given to a node without the tag", CORE,
         "return s->members[member].weight > 0 && spread_fits(&s->members[member], tag) &&",
         "return s->members[member].weight > 0 &&", 2),
        # Tidying follows the pieces of an area.
        ("a dropped part is not noticed", CORE,
         "!= row->area)\n            is_dropped = true;",
         "!= row->area)\n            continue;", 27),
        ("the wipe of a half that has left takes the rest of its area", CORE,
         "            store_bound_set(&t->to, range.high);\n            return p;",
         "            if (ring_home(w->ring, p, w->node).stay != STAY_NONE)\n"
         "                store_bound_set(&t->to, range.high);\n            return p;", 19),
    ],
    "sim --partitions --purge": [
        # Slots are born only where all their records are.
        ("halves on different nodes are merged", CORE,
         "&&\n            partitions_are_aligned(&old, left, b.partition)) {", ") {", 8),
        ("a partition is split while a slot is replaced", CORE,
         "r = is_busy[parts[0].partition] ? refuse_busy(e, i) : divide(&s, parts, n);",
         "r = divide(&s, parts, n);", 1),
        # Nothing of an ended slot counts for a born one.
        ("an ended slot's close is taken", CORE,
         "if (r->slot >= entry.n_slots || r->fence < entry.fence ||\n"
         "        entry.slots[r->slot].state == SLOT_NONE || "
         "entry.slots[r->slot].node != w->node ||\n"
         "        entry.slots[r->slot].incarnation != r->incarnation)",
         "if (r->slot >= entry.n_slots || entry.slots[r->slot].node != w->node)", 1),
        ("an ended slot's pull is taken", CORE,
         ("    antientropy_freeze(w, partition);\n    for (uint32_t s = 0; (p = pair_of", HOLDS),
         ("    for (uint32_t s = 0; (p = pair_of", HOLDS + "if (s->row)\nreturn true;\n"), 5),
        ("a put stays with the left half", CORE,
         "    op->partition = place.partition;\n    op->placed_epoch = ring_epoch(w->ring);\n"
         "    return change;",
         "op->partition = change == PARTITION_STATE_CUT ? op->partition : place.partition;\n"
         "op->placed_epoch = ring_epoch(w->ring);\nreturn change;", 4),
        ("the fence version of a row that is used again falls", CORE,
         "fence = higher_fence(fence, w->fence[parts[i].partition]);", "", 4),
        ("a merge ignores the right half's fence version", CORE,
         "higher_fence(w->fence[left], w->fence[right]) + 1", "w->fence[left] + 1", 4),
        # A born slot starts from the legacy, and has no closed floor.
        ("a born slot has no opened floor", CORE, INHERIT,
         NO_FLOOR + "inherit(f, f->opened, band->promised, band->kept);", 2),
        ("a born slot inherits from its own row alone", CORE, INHERIT, "(void)band;", 2),
        ("the legacy is inherited in memory only", CORE,
         "if (is_ours || (f && fact->partition >= w->floors->n_shared && "
         "(f->fresh || !f->incarnation)))", "if (is_ours)", 10),
        ("a freed row gives nothing to the legacy", CORE, GATHER,
         "if (f->incarnation)\n" + GATHER, 5),
        ("a fill lowers its row's fact", CORE, INHERIT,
         "if (ring_home(ring, p, w->node).stay != STAY_READY) {\n" + NO_FLOOR + NO_PROMISE +
         "continue;\n}\n" + INHERIT, 2),
        ("a born slot keeps the closed floor of its row", CORE,
         "    /* A random start, so that",
         "    if (partition >= fl->n_shared)\n        f->closed = before.closed;\n    /* So that",
         2),
        # A born slot and a fill's wipe wait.
        ("a born slot needs no first fact", CORE, IS_NOT_BORN, "if (true)", 1),
        ("an ended row's floor is cleared", CORE,
         "if (partition >= fl->n_shared) /* also",
         "if (partition >= fl->n_shared && incarnation) /*", 2),
        ("a wipe waits only for its own row", CORE, " || split_handoff_is_landing(w, partition);",
         ";", 13),
        ("a fill writes a fact before its wipe", CORE, IS_NOT_BORN,
         "if (row->cut_epoch == row->open_epoch)", 1),
        # Wipes and purges end at the bounds of a half.
        ("the wipe of a dropped part takes the rest of its area", CORE,
         "if (slice_compare(range.low, store_bound_slice(&t->to)) < 0)", "if (false)", 17),
        ("the wipe before a fill begins with its area", CORE,
         FILL_WIPE, FILL_WIPE + from_start_of_area("wipe"), 1),
        ("a purge begins with its area", CORE, PURGE, PURGE + from_start_of_area("purge"), 5),
    ],
    "sim --partitions --scans": [
        ("a page keeps its aim over a split, and ends with the left half", CORE,
         "if (op->scan.aim->epoch == ring_epoch(w->ring))", "if (op->scan.aim->epoch)", 2),
        ("a scan repeats keys after a merge", CORE,
         "return order_span_common(aim->wanted, (struct order_span){.low = from});",
         "const struct wire_ring *r = ring_wire(w->ring);\nif (aim->at.kind == CURSOR_BOUND)\n"
         "from = r->bounds[wire_bounds_find(r->bounds, r->n_bounds, key->bucket, from)].low;\n"
         "return order_span_common(aim->wanted, (struct order_span){.low = from});", 8),
        ("a scan ends with its first partition", CORE,
         "aim ? cursor_write(&aim->beyond, page->cursor).len : 0;", "0;", 1),
        ("a scan ends at a closed interval", CORE,
         "        s->met_closed = true;\n", "        s->met_closed = s->is_over = true;\n", 6),
    ],
    "sim --partitions --strong": [
        ("a born slot has no promise", CORE, INHERIT,
         NO_PROMISE + "inherit(f, band->opened, f->promised, f->kept);", 1),
        ("an open strong write is sent again after a split", CORE,
         "    (void)follow_key(w, op);\n",
         "    (void)follow_key(w, op);\n    op->strong.open = (struct version){0};\n", 2),
        ("a leader keeps what it knew in an ended row", CORE,
         "known = s->key->term == term ? s->key->known : NULL;",
         "known = s->key->term == term || op_is_own(op) ? s->key->known : NULL;", 1),
        ("the closed floor alone says what a born slot may have forgotten", CORE,
         "hlc = max_u64(hlc, floor_of(w, op->partition)->opened.hlc);", "", 20),
        ("a write of a dropped row is done again after the open", CORE,
         "hlc = max_u64(hlc, ring_born_hlc(w->ring, op->partition));", "", 92),
    ],
    "jobs --partitions": [
        ("a partition is split while a job moves it", CORE,
         "        is_busy[ring->steps[i].partition] = true;", "        continue;", 2),
        ("a merge forgets when its area was opened", CORE,
         "row->born_hlc = max_u64(row->born_hlc, wire_own_row(w, right)->born_hlc);",
         "row->born_hlc = 0;", 10),
        ("a recovered ring undoes a split or a drop", CORE,
         "if (is_known && !has_risen(a->fence[partition], b->fence[partition]))", "if (false)", 1),
        # The steward.
        ("a clock that has jumped drops a period", CORE,
         "if (r->report->is_steady && round_has_room(r))\n        rc = drop_old",
         "if (round_has_room(r))\n        rc = drop_old", 11),
        ("a clock that has jumped makes a period cold", CORE,
         "if (rc == 0 && r->report->is_steady && round_has_room(r))",
         "if (rc == 0 && round_has_room(r))", 120),
        ("many periods are dropped at once", CORE,
         "if (due.n == 0 || due.n > PERIODS_DROPS_MAX)", "if (due.n == 0)", 2),
        ("the steward moves slots while a job runs", CORE,
         ".is_idle = !ring_job(ring) && w->n_steps == 0 &&", ".is_idle =", 1),
        ("the steward removes an operator's bound", CORE,
         "(!b->is_auto || partitions_apart(w, run.end))", "partitions_apart(w, run.end)", 23),
        ("a half that was moved for its load is moved back (found by jobs)", CORE,
         "(!busy || holds.requests[i] + busy + busy / 2 < holds.requests[from]) &&", "", 133),
        # An area is used once, an open waits for all workers, and pins hold.
        ("an area is given out twice", CORE,
         "    table_set_row(row, (struct wire_row){0});\n",
         "    w->next_area -= row->area + 1 == w->next_area;\n"
         "    table_set_row(row, (struct wire_row){0});\n", 10),
        ("a ring on disk counts as one that all workers have", CORE,
         "    if (r->reach.workers.epoch >= r->reach.wanted)\n        answer(r);",
         "    r->reach.workers.epoch = r->reach.wanted;\n    if (true)\n        answer(r);", 2),
        ("the answer to an earlier open counts for a later one", CORE,
         "if (member < 0 || reached->epoch < o->all.epoch)", "if (member < 0)", 10),
        ("an open does not wait for the last member", CORE,
         "i < ring_wire(r->ring)->n_members; i++)\n        if (!r->opening.has_answered[i])",
         "i + 1 < ring_wire(r->ring)->n_members; i++)\n        if (!r->opening.has_answered[i])",
         16),
        ("a strong row is born below stamps that lie ahead of the clocks", CORE,
         "row->born_hlc = max_u64(all->hlc, all->high);", ";", 8),
        ("a slot stays on a node that its pin does not allow", CORE,
         "if (!spread_fits(&w->plan.members[member], plan_tag(w, partition))) {", "if (false) {",
         24),
    ],
}

PARTITION_STORY_MUTANTS = {
    "unit/test_own_rings": [
        ("a ring is taken that uses an area again", CORE,
         "if (row->area != 0 && row->area < a->next_area &&", "if (false &&"),
        ("a ring is taken in which a row has another band", CORE,
         "if (is_known && !keeps_first_fact(ring_row(held, partition), row))",
         "if (false && keeps_first_fact(row, row))"),
    ],
    "unit/test_split_handoff": [
        # What an ended slot knew passes on.
        ("a damaged record is forgotten at a split", CORE,
         "heir = h->source ? RING_CLOSED : place_of(w, heal_key_slice(h)).partition;",
         "heir = RING_CLOSED;"),
        ("born slots do not compare", CORE, "each_pair_of(w, partition, is_born);",
         "(void)is_born;"),
        ("a slot that is behind leaves halves that are not", CORE, "was_behind |= p->ours;", ""),
        # A born slot starts from the legacy.
        ("a born slot inherits no opened floor", CORE, INHERIT,
         "inherit(f, f->opened, band->promised, band->kept);"),
        ("a born slot inherits no promise", CORE, INHERIT,
         "inherit(f, band->opened, f->promised, f->kept);"),
        ("a fill inherits nothing", CORE, INHERIT,
         "if (ring_home(ring, p, w->node).stay == STAY_READY)\n" + INHERIT),
        ("a start reads no legacy from a free row", CORE,
         "(f->fresh || !f->incarnation)))", "f->fresh))"),
        ("a row takes its fact to another band", CORE,
         "return row && row->fact ? number_in_band(row->band, row->fact) : partition;",
         "(void)row;\nreturn partition;"),
        ("a band forgets a row that leaves", CORE,
         "inherit(left, f->opened, f->promised, f->kept);", ""),
        ("a promise counts as durable in another band", CORE,
         "    f->promised = f->written = f->kept = (struct promise){0};\n    f->legacy",
         "    f->legacy"),
        ("a start skips the first fact of a row", CORE,
         "if (ring->rows[i].fact && ring->rows[i].first_band == band->band)", "if (false)"),
        ("a start skips the facts that no row has", CORE,
         "fact <= ring->last_fact && r >= 0", "false"),
        ("a band without rows is not swept after a start", CORE,
         "if (afresh && ring->last_fact)", "if (false)"),
        ("a healed strong tombstone is older than the write that was purged", CORE,
         "max_u64(f->opened.hlc, ring_born_hlc(w->ring, partition))", "0"),
        # A born slot and a fill's wipe wait.
        ("a born slot serves at once", CORE,
         "return !f ||\n           (f->handoff == SPLIT_HANDOFF_OVER && !(f->sealed_for",
         "return !f || (!(f->sealed_for"),
        ("a born slot waits only for its fact", CORE,
         "    if (split_handoff_is_landing(w, partition)) {", "    if (false) {"),
        ("a born slot on a full disk never serves", CORE,
         "if (error && error != -ERR_NO_SPACE) {\n        f->handoff",
         "if (error) {\n        f->handoff"),
        ("a wipe does not wait for puts", CORE, "replica_bands_landing(w) | ", ""),
        # Tidying follows the pieces of an interval.
        ("a half that has moved away has no grace", CORE,
         "    else if (t->due_ms[partition])\n", "    else if (false)\n"),
    ],
    "unit/test_steward_periods": [
        ("the driver opens whatever period it is asked for", CORE,
         "on_demand_judge(p, number, r->e.wall_ms) != ON_DEMAND_OPENS ||", ""),
        ("each late write gets a ring of its own", CORE,
         "d->next_ms = r->now_ms + REBALANCER_DEMAND_MS;", "d->next_ms = 0;"),
        ("an upgrade lets writes open the past", CORE,
         "    cut.high = (struct slice){0};\n", "    cut.low = cut.high = (struct slice){0};\n"),
        ("late writes take the last partitions", CORE,
         "return n <= n_max || number >=", "return true || number >="),
    ],
    "unit/test_split_requests": [
        ("replies from before and after a split are counted together", CORE,
         "op->entry.fence = 0; /* no row has it, so a new round begins */\n    return true;",
         "if (change == PARTITION_STATE_CUT)\nring_lookup(w->ring, op->partition, &op->entry);\n"
         "else\nop->entry.fence = 0;\nreturn true;"),
        ("a born slot forgets what the ended one held, so a put that was read is stamped anew",
         CORE, "slot->partition < w->floors->n_shared ?", "true ?"),
        ("a queued request joins a batch under its freed row", CORE,
         "op->partition = first->partition;", ""),
    ],
    "unit/test_far_fill": [
        ("a comparison is complete before its lanes are", CORE,
         "return next == COMPARISON_FREE && s->n_lanes > 0;", "return false;"),
        ("a lane fails alone", CORE, "return lane->whole ? NULL : parent;", "return NULL;"),
    ],
    "unit/test_scan_route": [
        ("a page loses its earlier rounds when the rest is dropped", CORE,
         "if (!err && op->scan.aim->n_kept > 0) {", "if (false) {"),
    ],
    "unit/test_partition_state": [
        ("a slot that waits takes a put", CORE,
         "if (bucket_is_own(msg->u.put.key.bucket) && "
         "ring_row_waits(w->ring, msg->replica.partition)) {", "if (false) {"),
    ],
}
