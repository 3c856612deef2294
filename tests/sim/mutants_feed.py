"""Planted mistakes of feeds and of the library's reader, for mutants.py.

They are in the order of the rules that they break: server/core/feed/README.md.
"""

CORE = "server/core"
READER = "client/library"

SETTLED = ".settled = floor_settled(w, partition),"
FIRST_PAGE = ("        s->source.position = page->source->position;\n"
              "        s->source.settled = page->source->settled;\n"
              "    }")
CHECK = "    if (c->since.deletes && c->since.area"
KEPT_AFTER = "        reply.u.scan_reply.place.kept = floor_kept(w, p->replica.partition);\n"
FATE = "closed = purge_floor_up_to(closed, what->kept);"
STAMP = "state_stamp(&records[i].state) <= wish->since"

# By the command that catches them: (name, folder, text, replacement, seed). The seed catches the
# mistake. If the code changes the runs, the search goes on from there.
FEED_MUTANTS = {
    "sim --feed --partitions": [
        # F1: a time rises only to a settled floor from before the keys were read
        ("a probe tells the opened floor as settled", CORE,
         SETTLED, ".settled = floor_of(w, partition)->opened.hlc,", 8),
        ("a probe tells a clock as settled", CORE,
         SETTLED, ".settled = version_hlc_from_ms(w->wall_ms - 1000),", 7),
        ("a floor settles as it is opened", CORE,
         "    f->opened = purge_floor_max(f->opened, floor);\n    return floor_note(",
         "    f->opened = purge_floor_max(f->opened, floor);\n"
         "    floor_settle(w, partition, floor.hlc);\n"
         "    return floor_note(", 6),
        ("a token rises before the program has the keys of the journal", READER,
         "b->rises[b->n_rises++] = (struct watcher_rise){s, result->settled[i], {0}};",
         "s->mark.time = max_u64(s->mark.time, result->settled[i]);", 4),
        ("a token rises before the program has the last page", READER,
         "    s->step = WATCH_SPAN_TAKING;",
         "    s->step = WATCH_SPAN_TAKING;\n"
         "    s->mark.time = max_u64(s->mark.time, s->source.settled);", 4),
        ("a key that cannot be read is passed over", CORE,
         "if (c->found[i].has_failed && !is_among(", "if (false && !is_among(", 5),
        ("a token rises to the floor of the last page", READER,
         FIRST_PAGE, FIRST_PAGE + "\n    s->source.settled = page->source->settled;", 38),
        # F2: the position is from before the catch-up, and holds within a tenure
        ("the position is that of the last page", READER,
         FIRST_PAGE, FIRST_PAGE + "\n    s->source.position = page->source->position;", 30),
        ("a position outlives a restart", CORE,
         "j->id = prng_next(&w->prng) | 1;\n",
         "j->id = 1;\n"
         " for (uint32_t p = 0; p < ring_wire(w->ring)->n_partitions; p++)\n"
         " j->slots[p] = (struct journal_slot){ring_home(w->ring, p, "
         "w->node).incarnation, 0, ring_wire(w->ring)->fence[p]};\n", 6),
        ("a position outlives its entries", CORE,
         "    return slot->tenure > j->tail ? slot->tenure : j->tail;",
         "    return slot->tenure;", 1),
        ("a reader follows on after a page from another replica", READER,
         "        s->has_strayed = true;\n", "", 60),
        # F3: each read includes the followed slot and a majority
        ("a read for a reader takes the followed slot alone", CORE,
         "op->level = (uint8_t)read->level;", "op->level = LEVEL_ONE;", 2),
        ("a catch-up gives what one page has", CORE,
         "bool is_chosen = copies->n == m->n_pages,",
         "bool is_chosen = copies->n == m->n_pages || m->op->scan.catch_up,", 6),
        # F4: each stored merge is in the journal
        ("puts are not in the journal", CORE,
         "if (w->has_feed && done->outcome == OUTCOME_STORED)", "if (false)", 2),
        ("repairs are not in the journal", CORE,
         "journal_note(w, s->partition, ring_token(w->ring, &r->key), &r->key, &r->state);",
         "", 25),
        # F5: each page checks the kept floor, and nothing above it goes
        ("no page checks the kept floor", CORE,
         CHECK, "    if (false && c->since.area", 2),
        ("only the probe checks the kept floor", CORE,
         CHECK, "    if (c->since.deletes && c->since.probes && c->since.area", 13),
        ("tombstones of a feed go by the closed floor", "storage",
         FATE, ";", 2),
        ("the kept floor does not wait for the keep time", CORE,
         "version_wall_ms(hlc - f->feed.next) >= w->floors->keep_ms", "true", 2),
        ("a step of the kept floor makes no round worth it", CORE,
         "(!r->opens_only && floor_step_is_due(w, r->partition, floor.hlc))", "false", 7),
        ("all buckets keep tombstones for the feed", "storage",
         "if (bucket_ids_have(what->feeds, bucket))", "if (what->feeds.n)", 3),
        # a feed is turned on
        ("a node with an old ring says that the feed is another", CORE,
         "worker_feed_refusal(w, req->u.changes->bucket, req->u.changes->feed, "
         "req->ring_epoch)",
         "worker_feed_refusal(w, req->u.changes->bucket, req->u.changes->feed, 0)", 33),
        # drops, and tokens that are older than the copy
        ("a closed interval makes no drop", READER,
         "if (s->mark.area && !w->is_quiet) {", "if (false) {", 4),
        # a pause
        ("REACH is answered with a write in flight", CORE,
         "w->has_switch && op < w->ops + w->ops_high", "false", 4),
    ],
    "sim --feed --partitions --txn": [
        # a pause
        ("REACH is answered with a transaction in flight", CORE,
         "for (size_t i = 0; txn && i < txn->n_items; i++)", "for (size_t i = 0; false; i++)", 8),
    ],
    # The rules of a cutover: server/core/ring/bucket_cutover.h
    "sim --cutover": [
        ("a cutover resumes without the nodes that are cut off", CORE,
         "i < n_defined(ring) && !have_all; i++", "false; i++", 1),
        ("one replica of each partition lets a cutover resume", CORE,
         "return n_confirmed >= quorum_need(LEVEL_QUORUM, n_counted);", "return n_confirmed;", 3),
        ("a replica serves a node that has missed the cutover", CORE,
         "if (!err && may_miss_switch(w, msg))", "if (false)", 3),
        ("a read goes on after its node has heard of the cutover", CORE,
         "    if (op->is_stale && !(", "    if (false && !(", 4),
    ],
}

# By the unit test that catches them.
FEED_STORY_MUTANTS = {
    "unit/test_feed": [
        # F1: a time rises only to a settled floor from before the keys were read
        ("an answer that is cut short tells the journal's position", CORE,
         "is_cut ? c->told.noted[n].at - 1 : c->told.position", "c->told.position"),
        # F2: the position is from before the catch-up, and holds within a tenure
        ("the position is taken after the page was read", CORE,
         KEPT_AFTER, KEPT_AFTER + "reply.u.scan_reply.place.position = journal_position(w);"),
        ("a position outlives a move", CORE,
         "    if (slot->incarnation != home.incarnation ||\n",
         "    if (slot->incarnation)\n"
         " slot->incarnation = home.incarnation;\n"
         " if (!slot->incarnation ||\n"),
        ("a position outlives a fence version", CORE,
         "slot->fence != ring_wire(w->ring)->fence[partition])", "false)"),
        # F3: each read includes the followed slot and a majority
        ("a read for a reader takes any majority", CORE,
         ("if (op->required && feed_read_waits(op))",
          "if (op->required && read_need(op) == op->need && !read_ask_required(w, op, ask, out))"),
         ("if (false)",
          "if (false && !read_ask_required(w, op, ask, out))")),
        ("a read for a reader goes without what the followed slot has", CORE,
         "op->level == LEVEL_ALL || op->required ||", "op->level == LEVEL_ALL ||"),
        # F4: each stored merge is in the journal
        ("puts of the short way are not in the journal", CORE,
         "    if (w->has_feed)\n        pending_note_stored(w, p);\n", ""),
        ("repairs of an ended comparison leave no gap in the journal", CORE,
         "journal_note_gap(w, s->partition);", ""),
        ("heals are not in the journal", CORE,
         "journal_note(w, h->partition, token, &key, &h->state);", ""),
        ("a put from before the feed leaves no gap in the journal", CORE,
         "journal_note_gap(w, p->replica.partition);", ";"),
        ("a slot serves readers while its fill still lands", CORE,
         "if (replica_has_copies_landing(w, partition)) /* a fill's", "if (false) /* a fill's"),
        # F5: each page checks the kept floor, and nothing above it goes
        ("only the probe and the first page check the kept floor", CORE,
         CHECK, "    if (c->since.deletes && op->scan.cursor.len == 0 && c->since.area"),
        ("only the followed slot's kept floor counts", CORE,
         ".kept = kept_of(op)};", ".kept = place->kept};"),
        ("the kept floor is taken before the page is read", CORE,
         KEPT_AFTER, ""),
        # F6: a strong record counts by its stamp
        ("a strong record counts by its term", CORE,
         STAMP, "records[i].state.version.hlc <= wish->since"),
        ("a strong record counts by its origin", CORE,
         STAMP, "state_shown_version(&records[i].state).hlc <= wish->since"),
    ],
    "unit/test_cutover_pause": [
        ("the short way serves a node that has missed the cutover", CORE,
         "    if (w->has_switch && msg->ring_epoch < ring_epoch(w->ring))\n", "    if (false)\n"),
        ("a leader serves a node that has missed the cutover", CORE,
         "msg->type == PEER_LEAD ? msg->u.lead.key.bucket : bucket_of(msg)", "bucket_of(msg)"),
        ("a leader goes on with a read after it has heard of the cutover", CORE,
         "ASKER_PEER && op->is_stale)", "ASKER_PEER && false)"),
    ],
    "unit/test_rebalancer_cutover": [
        ("the order to resume skips the wait of a cutover", CORE,
         "return r->order.order == ORDER_BUCKET && r->order.bucket.order == BUCKET_RESUME &&",
         "return false &&"),
        ("the time limit skips the wait of a cutover", CORE,
         "cutover_may_resume(ring_wire(r->ring), &resume, r->opening.has_answered))",
         "resume.pause)"),
        ("each ring extends the time limit of a pause", CORE,
         "                p = before.list[k];", "                continue;"),
        ("an expired pause allows the exchange in a later one", CORE,
         "old->pause.epoch != order->pause || old->pause.copy", "old->pause.copy"),
        ("a cutover resumes while closed keys can be read", CORE,
         "        if (p == 0 || wire_own_row(ring, p)->waits_for ||",
         "        if (p == 0)\n            continue;\n        if ("),
    ],
    "unit/test_purge_feed": [
        # F5: each page checks the kept floor, and nothing above it goes
        ("repair leaves out tombstones of a feed by the closed floor", CORE,
         "closed = purge_floor_up_to(closed, floor_kept(w, partition));", ";"),
        ("a filled slot misses a step of the kept floor", CORE,
         "if (msg->u.pull_reply.kept > floor_kept(w, s->partition)) {", "if (false) {"),
        ("a restart forgets the kept floor", CORE,
         "f->feed = fact->feed;", ""),
        # a feed is turned on
        ("a closing spreads to slots that lack a new feed", CORE,
         "return msg->ring_epoch > ring_epoch(w->ring) &&\n           !purge_floor_covers(",
         "return false &&\n !purge_floor_covers("),
        ("a round closes although a slot has a newer ring", CORE,
         "if (!error && r->step == PURGE_FREEZE && !r->settles &&", "if (false &&"),
    ],
    "unit/test_row_feed": [
        ("a row overwrites the kept floor that another has left in its fact", CORE,
         "f->legacy = kept_floor_max(f->legacy, fl->left[row->band].feed);", ";"),
        # F5: each page checks the kept floor, and nothing above it goes
        ("a born slot has no kept floor", CORE,
         "f->feed = band->feed;", ""),
    ],
    "unit/test_purge_rule": [
        # F5: each page checks the kept floor, and nothing above it goes
        ("tombstones of a feed go by the kept floor alone", "storage",
         FATE, "closed.hlc = what->kept;"),
    ],
    "unit/test_client_watcher": [
        # drops, and tokens that are older than the copy
        ("an interval with another area makes no drop", READER,
         "} else if (!has_area && s->mark.area) {", "} else if (false) {"),
        ("a drop leaves the remembered events", READER,
         "    dedup_deinit(&w->dedup);\n    catching_line_up(w);", "    catching_line_up(w);"),
        ("a listing from a token gives no deletes", READER,
         "if (!s->mark.is_begun && w->is_resumed && !watcher_has_areas(w)) {", "if (false) {"),
        ("a listing of intervals from a token gives no deletes", READER,
         "mark.is_begun |= watcher_has_areas(w);", ""),
    ],
}
