#!/usr/bin/python3
"""The examples of the guide to backups print what the page says.

    test_backup_page.py QUOITD QUOIT SOURCE       prints TAP
"""

import rig  # noqa: F401
from harness import equal
from reader import main, no_example_was_left_out

PAGE = "docs/operate/backup.md"


def the_cluster_of_the_tour_starts(reader):
    reader.start_tour_cluster()
    reader.output("quoit put a 1 && quoit put b 2 && quoit put greeting hello")
    reader.output("quoit put code 4711 --ttl 10m")


def an_export_is_restored_whole(reader):
    reader.output(r"printf '\0\377\t\n' | quoit put --hex ff00 -")
    reader.follow(PAGE, "Export")
    backup = (reader.root / "tmp/quoit-backup.jsonl").read_text()
    equal(len(backup.splitlines()), 6, f"records in\n{backup}")
    reader.follow(PAGE, "Restore an export, and test it")


def a_backup_is_made_checked_and_restored(reader):
    reader.follow(PAGE, "Back up", "Check it, and delete old runs", "Restore", "The files")


def a_snapshot_brings_back_its_moment(reader):
    nodes = "n1", "n2", "n3"
    before = reader.output("quoit export --jsonl -q")
    reader.stop(*nodes)
    reader.follow(PAGE, "Snapshot")
    reader.start(*nodes)
    reader.output("quoit del user:42 && quoit put later 1")
    reader.stop(*nodes)
    reader.follow(PAGE, "Restore a snapshot")
    reader.start(*nodes)
    equal(reader.output("quoit export --jsonl -q --consistency all"), before, "records")


if __name__ == "__main__":
    main([the_cluster_of_the_tour_starts, an_export_is_restored_whole,
          a_backup_is_made_checked_and_restored, a_snapshot_brings_back_its_moment,
          no_example_was_left_out])
