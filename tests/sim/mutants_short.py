"""Mistakes in the short way through the core, for mutants.py."""

SHORT_STORY_MUTANTS = {
    "unit/test_fast_path": [
        ("the short way shows what is not durable", "server/core",
         "g->lsn > w->durable_lsn || ", ""),
        ("the short way takes a damaged record for absent", "server/core",
         "if (g->error || ", "if ("),
        ("the short way shows an expired value", "server/core",
         "state->expires_ms <= time_ms)", "false)"),
        ("the short way reads a dropped bucket", "server/core",
         "return ring_has_bucket(w->ring, key->bucket);", "return true;"),
        ("one slot is a quorum on the short way", "server/core",
         "ring->n_slots > 1 || ring->n_drops > 0", "ring->n_drops > 0"),
        ("a sealed slot answers the short way", "server/core",
         "!= w->index || !floor_serves(w, partition))", "!= w->index)"),
        ("the short way overlooks a joining slot", "server/core",
         "if (ring_slot_fills(&entry->slots[s]))\n            return -1;", ""),
        ("a suspect store answers the short way", "server/core",
         "!w->slow_path_only && !w->nodes[w->node].was_suspect", "!w->slow_path_only"),
        ("the short way acknowledges a superseded write", "server/core",
         "done->outcome != OUTCOME_STORED || p->to_pass)", "p->to_pass)"),
        ("the short way stamps a strong key", "server/core",
         "op->is_strong || op->stamp || own_slot", "op->stamp || own_slot"),
    ],
}
