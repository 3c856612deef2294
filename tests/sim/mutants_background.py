"""Mistakes in the scheduling of background work, for mutants.py."""

# By the command that catches them: (name, folder, text, replacement, seed).
BACKGROUND_MUTANTS = {
    "sim --busy --queries --partitions": [
        ("a class of background work has no minimum share", "proto/base",
         "next_us = min_u64(next_us, s->own_us[work]);", ";", 2),
        ("no timer is set for a queued read", "server/core",
         "TAKE_DEADLINE(read_queue)", ";", 6),
        ("an index is built only while there are no clients", "server/core",
         "build_ms = scheduler_next_ms(&w->scheduler, WORK_INDEX, w->now_ms);",
         "build_ms = scheduler_load(&w->scheduler, w->now_ms) ? UINT64_MAX : 0;", 2),
    ],
}
