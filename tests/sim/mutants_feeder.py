"""Planted mistakes in the filling of global indexes, for mutants.py: server/core/index."""

INDEX = "server/core/index"
CORE = "server/core"

# By the unit test that catches them.
FEEDER_STORY_MUTANTS = {
    "unit/test_indexer": [
        # Q7: a token follows its acknowledged puts
        ("a span has a token before its first pass has ended", INDEX,
         "return s->is_whole &&", "return s->is_read &&"),
        ("a span's time passes the puts in flight", INDEX,
         "s->n_before = s->n_keys;", "s->n_before = 0;"),
        ("a span's time passes a gap", INDEX,
         "    if (s->owes_pass)\n        return;\n", ""),
        ("a page counts although one of its puts has failed", INDEX,
         "    if (res->error.code)\n        turn->error = res->error.code;\n", ""),
        ("a key that has failed leaves no gap", INDEX,
         "    s->is_held = true;\n    span_note_gap(w, s, ms_of(job->at));\n", ""),
        # F2 and F4 of feeds
        ("a feeder goes on although its journal was overwritten", INDEX,
         "if (s && s->position < w->journal->last)", "if (false)"),
        ("a feeder overlooks a gap in the journal", INDEX,
         "if (s->tenure != tenure)", "if (false)"),
        ("a get stands for later writes of its key", INDEX,
         " && e->at <= seen->to;", ";"),
        ("a get stands for a span that did not follow yet", INDEX,
         "spans[i]->position < seen->from", "true"),
        ("a gap makes a pass begin anew", INDEX,
         "    if (!s->is_passing)\n        begin_pass(w, s);",
         "    if (s->owes_pass) {\n        blob_unref(s->cursor);\n        s->cursor = NULL;\n"
         "        begin_pass(w, s);\n    }"),
        # Tokens
        ("a token covers the same keys in another area", INDEX,
         "t->extent.area == extent->area", "true"),
        ("a span outlives a split", INDEX,
         "review_span(w, f, p, is_there && purge_drives(w, p, is_strong) ? &extent : NULL);",
         "if (!f->spans[p])\n"
         "review_span(w, f, p, is_there && purge_drives(w, p, is_strong) ? &extent : NULL);"),
        ("an index is built before its mark is stored", INDEX,
         "    if (!res->error.code)\n        note_built(w, f);", "    note_built(w, f);"),
        ("an idle token is written again", INDEX,
         "(s->high > s->stored || !s->stored)", "true"),
        ("a client may catch up as a worker does", CORE,
         "since->feed == FEED_OF_WORKER && !req->is_inside", "false"),
    ],
}
