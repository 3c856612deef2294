"""Planted mistakes of quorum watermarks, for mutants.py.

W1 to W4 are their rules: server/core/upkeep/feed_timeline.h. They include the mistakes of the
models feed_quorum.pml and feed_rounds.pml. The simulator catches all of the former; a comment
gives the model's name for each, without BUG_.
"""

CORE = "server/core"
READER = "client/library"

COVERS = "timeline_covers(place->timeline, c->since.timeline))"
KEPT = "c->source.kept > catch_up_time(op))"
ENTRY = "if (!f->timeline.at.id || version.hlc > f->timeline.guarded)"
TAKES = "!has_joined(f, step) || step->entered != f->entered)"

# By the command that catches them: (name, folder, text, replacement, seed). The search for a seed
# that catches the mistake begins at this one.
TIMELINE_MUTANTS = {
    "sim --timelines --feed": [
        # W1: a round continues the timeline that a majority brings
        ("a round of a majority raises the settled floor", CORE,  # MAJORITY_SETTLES
         "        if (!msg->u.purge.by_majority)\n", "", 4),
        ("one slot continues a timeline", CORE,  # ONE_CONTINUES
         "n_same >= quorum_need(LEVEL_QUORUM, n_counted))", "n_same >= 1)", 4),
        ("a new timeline has the id of the old one", CORE,  # SAME_ID
         "r->timeline ? r->timeline : r->id;", "r->timeline ? r->timeline : 1;", 4),
        ("a round of a majority does not compare", CORE,  # NO_AGREE
         "if (first[i] != digests[i] && !r->differs[i]) {",
         "if (first[i] != digests[i] && !r->differs[i] && !r->by_majority) {", 4),
        ("a slot joins two rounds with one floor", CORE,  # SAME_FLOOR
         "step->floor.hlc > f->opened.hlc)", "step->floor.hlc >= f->opened.hlc)", 4),
        ("no round runs without all slots", CORE,
         "ring_wire(w->ring)->level >= LEVEL_TIMELINES && worker_reaches_majority(w, p)",
         "false", 4),
        # W2: a slot leaves its timeline when an old record enters
        ("an old write breaks no timeline", CORE, ENTRY, "if (true)", 4),  # NO_BREAK
        # W3: every slot of a page is on the timeline, at least as far
        ("a slot serves a watermark above its own", CORE,  # NO_HEIGHT
         COVERS, "place->timeline.id == c->since.timeline.id)", 5),
        ("only the followed slot's timeline is checked", CORE,  # FOLLOWED_ONLY
         COVERS, "(int)slot != feed_read_slot(op) || " + COVERS, 5),
        ("only the other slots' timelines are checked", CORE,  # OTHER_ONLY
         COVERS, "(int)slot == feed_read_slot(op) || " + COVERS, 4),
        ("a watermark below the kept floor is served", CORE,  # NO_HORIZON
         KEPT, "!c->source.from_watermark && " + KEPT, 30),
        ("a page that falls back gives up", CORE,
         "if (op->scan.catch_up && catch_up_falls_back(w, op)) {", "if (false) {", 4),
        ("a token takes a watermark before the program has the keys", READER,  # MARK_EARLY
         "b->rises[b->n_rises++] = (struct watcher_rise){s, 0, result->advances[i].timeline};",
         "watch_span_advance(s, 0, result->advances[i].timeline);", 4),
        ("a token is written without its watermarks", READER,
         "has_timelines(&w->watch_spans) ? FORMAT_TIMELINES : FORMAT;", "FORMAT;", 4),
    ],
    "sim --timelines --feed --moves --nodes 4": [
        ("a new incarnation inherits a timeline", CORE,  # FILL_INHERITS
         ".incarnation = incarnation, .fresh = true",
         ".incarnation = incarnation, .timeline = before.timeline, .fresh = true", 5),
    ],
}

# By the unit test that catches them. Those of rounds need two drivers at once, or a lost result
# together with a late write.
TIMELINE_STORY_MUTANTS = {
    "unit/test_feed_timeline": [
        # W1
        ("a round goes on although a slot has joined a later one", CORE,
         "if (r->id && !r->is_overtaken)", "if (r->id)"),
        ("a slot takes the result of a round that it has dropped", CORE,
         TAKES, "step->entered != f->entered)"),
        ("a slot takes a result after an old write", CORE, TAKES, "!has_joined(f, step))"),
        ("a slot that is up is never left out", CORE, " && leave_out_minority(r))", " && false)"),
        ("a slot that differs is not left out", CORE, "view ^= reply->digests[i];", ";"),
        ("a full driver waits for a write of its own", CORE, "|| misses_writes(w) ", ""),
        ("a round's floor may be opened already", CORE, "max_u64(hlc, opened + 1)", "hlc"),
        # W2
        ("a slot guards only the watermark that it has", CORE,
         ENTRY, "if (!f->timeline.at.id || version.hlc > f->timeline.at.watermark)"),
        # W3
        ("a watermark is refused by the consumer's settled time", CORE,
         KEPT, "c->source.kept > c->since.time)"),
        ("a consumer gets only the watermark of its source", CORE,
         "timeline_above(latest_timeline(op),", "timeline_above(place->timeline,"),
        ("a page falls back into TOO_OLD past a slow slot", CORE, " || needs_watermark(op);", ";"),
        ("a full node keeps its consumers", CORE, "    journal_note_full(w);\n", ""),
        ("a full slot is chosen as a source", CORE,
         "if (may_be_source(w, op, (int)i) && !is_full(w, op, i))", "if (false)"),
        ("a node whose disk hangs keeps its consumers", CORE, "&& disk_hangs(w);", "&& false;"),
        # W4
        ("a strong slot trusts another slot's watermark", CORE,
         "min_u64(s->asked.watermark, own)", "s->asked.watermark"),
        ("a query uses no quorum watermark", CORE,
         "s->final = max_u64(s->sieved.settled, s->sieved.watermark);",
         "s->final = s->sieved.settled;"),
    ],
    "unit/test_indexer_outage": [
        ("an indexer forgets the watermark of its checkpoint", CORE,
         "s->timeline = s->stored_timeline = present[p]->timeline;", ";"),
        ("an indexer's watermark passes a key that has failed", CORE,
         "    s->rise_timeline = journal_timeline(w->journal, e);\n",
         "    s->timeline = s->rise_timeline = journal_timeline(w->journal, e);\n"),
    ],
}
