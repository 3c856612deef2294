"""Mistakes in the indexes of a node's store, for mutants.py. Most break rule Q4: a scan by an
index gives every record that has an entry in its ranges."""

DERIVED_STORY_MUTANTS = {
    "model/test_store_index_scan": [
        ("a scan by an index passes over the active table", "storage",
         "pick_in_table(v, p->active);", ""),
        ("a scan by an index passes over the frozen table", "storage",
         "pick_in_table(v, p->frozen);", ""),
        ("a table that lacks entries is trusted", "storage",
         "t && t->lacks_from && number >= t->lacks_from", "false"),
        ("loaded records get no entries", "storage",
         "if (lmdb_has_derived(&run->s->env))",
         "if (lmdb_has_derived(&run->s->env) && !run->spares)"),
        ("a half-built region is trusted", "storage",
         "v->has_failed = !is_built_below(v, end);", ""),
        ("a half-built index is not kept up", "storage",
         "if (local_index_mark_covers(&w->marks.list[i], store_key))",
         "if (w->marks.list[i].is_built)"),
        ("the upper bound of entries is exclusive", "storage",
         "slice_compare(value, v->range->high) > 0", "slice_compare(value, v->range->high) >= 0"),
        ("a replay makes no entries", "storage",
         "part_note_put(p, key.bucket, store_key, &state);",
         "part_note_put(p, 0, store_key, &state);"),
        ("a range of values ends at its first key beyond the page", "storage",
         "return !v->is_one_value;", "return false;"),
        ("an intent is found by its own stamp", "storage",
         "state->intent ? UINT64_MAX : state_stamp(state)", "state_stamp(state)"),
        ("an index hides a record that was damaged at its build", "storage",
         "if (mark.n_damaged > 0) {", "if (false) {"),
        ("the scrub does not look for entries", "storage",
         "f->saw = index_check_record;", ""),
    ],
}
