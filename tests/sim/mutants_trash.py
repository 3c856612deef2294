"""Planted mistakes of the trash, for mutants.py. server/core/ring/trash.h has the rules."""

CORE = "server/core"

ENTERS = "return op->kind == OP_SCAN || strong_frees(&op->strong.update);"

# By the command that catches them: (name, folder, text, replacement, first seed).
TRASH_MUTANTS = {
    "sim --trash": [
        ("U1: clients reach a partition in the trash", CORE,
         "        return op->is_inside;", "        return true;", 1),
        ("U1: a replica in the trash serves an older ring", CORE,
         "w->has_switch && misses_drop(w, msg)", "false", 4),
        ("U1: a request goes on in the trash", CORE,
         " || is_newly_trashed(w, held, op)", "", 15),
        ("U1: a delete in the trash is acknowledged", CORE,
         "(op->kind != OP_GET || need != PARTITION_STATE_NEEDS_NOTHING)",
         "(need != PARTITION_STATE_NEEDS_NOTHING)", 1),
        ("U2: a node says closed by its own ring with trash", CORE,
         "!epoch_read_covers(w, op);", "!epoch_read_covers(w, op) && !w->has_switch;", 3),
        ("U2: a replica wipes a partition in the trash", CORE,
         "partition != RING_CLOSED && stays(w, partition)",
         "partition != RING_CLOSED && stays(w, partition) && "
         "!ring_row(w->ring, partition)->trashed", 1),
    ],
    "sim --trash --txn": [
        ("U3: an intent in the trash counts as dropped", CORE,
         ENTERS, "return op->kind == OP_SCAN;", 7),
        ("U3: the sweeper passes over the trash", CORE,
         ENTERS, "return op->kind != OP_SCAN && strong_frees(&op->strong.update);", 20),
    ],
}
