"""Planted mistakes of buckets with partitions of their own, for mutants.py.

The rules that they break are in parts_check.c, jobs_parts.c, scans_check.c and strong_check.c.
"""

CORE = "server/core"


def to_end_of_band(effect):
    """Makes the interval of a wipe or a purge, if it has one, go on to the end of its band."""
    return ("    static struct store_band_bytes rest;\n"
            f"    struct store_range *range = &e->u.{effect}.range;\n"
            "    if (range->high.len)\n"
            "        range->high = store_band_range(order_band(range->last), &rest).high;\n")


FILL_WIPE = "    e->u.wipe.range = ring_range(w->ring, f->partition);\n"
INHERIT = "inherit(f, band->opened, band->promised, band->kept);"
PURGE = "    e->u.purge.range = ring_range(w->ring, partition);\n"

# By the command that catches them: (name, folder, text, replacement, seed). The seed catches the
# mistake. If the code changes the runs, the search goes on from there.
PARTITION_MUTANTS = {
    "sim --partitions": [
        # An opened row waits.
        ("an opened row does not wait", CORE,
         ".tag = p->tag, .waits_for = waits_for}", ".tag = p->tag}", 1),
        # A closed interval takes no write.
        ("a put into a closed interval is acknowledged", CORE,
         "own_error(w, op, op->kind == OP_PUT)", "own_error(w, op, false)", 61),
        ("a put that was sent follows its key into a new area", CORE,
         "if (change == OWN_MOVED && op->kind != OP_GET) {",
         "if (op->partition == RING_CLOSED && op->kind != OP_GET) {", 27),
        # Wipes and purges end at their bounds.
        ("the wipe of a row that has left goes on to the end of its band", CORE,
         "            store_bound_set(&t->to, range.high);\n            return p;",
         "            (void)rest_of_band(t);\n            return p;", 28),
        ("the wipe of a dropped area goes on to the end of its band", CORE,
         "    }\n    return RING_CLOSED;\n}\n\n/* True if the row's records stay",
         "    }\n    (void)rest_of_band(t);\n    return RING_CLOSED;\n}\n\n"
         "/* True if the row's records stay", 19),
        ("the wipe before a fill goes on to the end of its band", CORE,
         FILL_WIPE, FILL_WIPE + to_end_of_band("wipe"), 1),
        ("a purge goes on to the end of its band", CORE,
         PURGE, PURGE + to_end_of_band("purge"), 1),
        ("a sweep takes a row that is served", CORE,
         "if (partition >= t->n || ring_home(w->ring, partition, w->node).stay != STAY_NONE)\n"
         "        return true;", "", 10),
        ("a start forgets what rows have left behind", CORE,
         "        t->bands_due |= bit_of(row->band);\n        t->bands_unseen",
         "        t->bands_unseen", 1),
        # Pins hold.
        ("a slot is given to a node without the tag", CORE,
         "s->members[i].weight > 0 && spread_fits(&s->members[i], tag) &&",
         "s->members[i].weight > 0 &&", 2),
    ],
    "sim --partitions --scans": [
        ("a scan ends with its first partition", CORE,
         "aim ? cursor_write(&aim->beyond, page->cursor).len : 0;", "0;", 1),
        ("a scan ends at a closed interval", CORE,
         "        s->met_closed = true;\n", "        s->met_closed = s->is_over = true;\n", 2),
    ],
    "sim --partitions --strong": [
        ("a write of a dropped row is done again after the open", CORE,
         "hlc = max_u64(hlc, ring_born_hlc(w->ring, op->partition));", "", 1),
    ],
    "jobs --partitions": [
        # An area is used once, an open waits for all workers, and pins hold.
        ("an area is given out twice", CORE,
         "    *row = (struct wire_row){.band = row->band};\n",
         "    w->next_area -= row->area + 1 == w->next_area;\n"
         "    *row = (struct wire_row){.band = row->band};\n", 2),
        ("a ring on disk counts as one that all workers have", CORE,
         "    if (r->reach.workers.epoch >= r->reach.wanted)\n        answer(r);",
         "    r->reach.workers.epoch = r->reach.wanted;\n    if (true)\n        answer(r);", 2),
        ("the answer to an earlier open counts for a later one", CORE,
         "if (member < 0 || reached->epoch < o->all.epoch)", "if (member < 0)", 10),
        ("an open does not wait for the last member", CORE,
         "i < ring_wire(r->ring)->n_members; i++)\n        if (!r->opening.has_answered[i])",
         "i + 1 < ring_wire(r->ring)->n_members; i++)\n        if (!r->opening.has_answered[i])",
         15),
        ("a strong row is born below stamps that lie ahead of the clocks", CORE,
         "row->born_hlc = max_u64(all->hlc, all->high);", ";", 2),
        ("a slot stays on a node that its pin does not allow", CORE,
         "if (!spread_fits(&w->plan.members[member], plan_tag(w, partition))) {", "if (false) {",
         1),
    ],
}

PARTITION_STORY_MUTANTS = {
    "unit/test_own_rings": [
        ("a ring is taken that uses an area again", CORE,
         "if (row->area != 0 && row->area < a->next_area &&", "if (false &&"),
        ("a ring is taken that has missed a drop or an open", CORE,
         "if (is_known && !has_risen(a->fence[partition], b->fence[partition]))", "if (false)"),
        ("a ring is taken in which a row has another band", CORE,
         "if (is_known && ring_row(held, partition)->band != row->band)", "if (false)"),
    ],
    "unit/test_row_birth": [
        # Nothing of an ended slot counts for a born one.
        ("an ended slot's close is taken", CORE,
         "if (r->slot >= entry.n_slots || r->fence < entry.fence ||\n"
         "        entry.slots[r->slot].state == SLOT_NONE || "
         "entry.slots[r->slot].node != w->node ||\n"
         "        entry.slots[r->slot].incarnation != r->incarnation)",
         "if (r->slot >= entry.n_slots || entry.slots[r->slot].node != w->node)"),
        ("a damaged record is forgotten at a split", CORE,
         "heir = h->source ? RING_CLOSED : place_of(w, heal_key_slice(h)).partition;",
         "heir = RING_CLOSED;"),
        ("born slots do not compare", CORE, "each_pair_of(w, partition, is_born);",
         "(void)is_born;"),
        ("a slot that is behind leaves halves that are not", CORE, "was_behind |= p->ours;", ""),
        # A born slot starts from the legacy, and has no closed floor.
        ("a born slot inherits no opened floor", CORE, INHERIT,
         "inherit(f, f->opened, band->promised, band->kept);"),
        ("a born slot inherits no promise", CORE, INHERIT,
         "inherit(f, band->opened, f->promised, f->kept);"),
        ("a fill inherits nothing", CORE, INHERIT,
         "if (ring_home(ring, p, w->node).stay == STAY_READY)\n" + INHERIT),
        ("a start reads no legacy from a free row", CORE,
         "(f->fresh || !f->incarnation)))", "f->fresh))"),
        ("an ended row's floor is cleared", CORE,
         "if (partition >= fl->n_shared) /* also",
         "if (partition >= fl->n_shared && incarnation) /*"),
        ("a born slot keeps the closed floor of its row", CORE,
         "    /* A random start, so that",
         "    if (partition >= fl->n_shared)\n        f->closed = before.closed;\n    /* So that"),
        ("a healed strong tombstone is older than the write that was purged", CORE,
         "max_u64(f->opened.hlc, ring_born_hlc(w->ring, partition))", "0"),
        # A born slot and a fill's wipe wait.
        ("a born slot serves at once", CORE,
         "return !f || (f->birth == BIRTH_OVER && !(f->sealed_for",
         "return !f || (!(f->sealed_for"),
        ("a born slot waits only for its fact", CORE,
         "    if (birth_is_landing(w, partition)) {", "    if (false) {"),
        ("a born slot on a full disk never serves", CORE,
         "if (error && error != -ERR_NO_SPACE) {\n        f->birth",
         "if (error) {\n        f->birth"),
        ("a wipe waits only for its own row", CORE, " || birth_is_landing(w, partition);", ";"),
        ("a wipe does not wait for puts", CORE, "replica_bands_landing(w) | ", ""),
        # Tidying follows the pieces of an interval.
        ("a dropped part is not noticed", CORE,
         "!= row->area)\n            is_dropped = true;", "!= row->area)\n            continue;"),
        ("a half that has moved away has no grace", CORE,
         "    else if (t->due_ms[partition])\n", "    else if (false)\n"),
        ("the wipe of a dropped part takes the rest of its area", CORE,
         "if (slice_compare(range.low, store_bound_slice(&t->to)) < 0)", "if (false)"),
    ],
    "unit/test_own_requests": [
        ("a slot that waits takes a put", CORE,
         "if (bucket_is_own(msg->u.put.key.bucket) && "
         "ring_row_waits(w->ring, msg->replica.partition)) {", "if (false) {"),
    ],
}
