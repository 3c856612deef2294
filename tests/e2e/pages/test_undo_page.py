#!/usr/bin/python3
"""Each example of "I deleted something" prints what the page says, and brings every record back.

    test_undo_page.py QUOITD QUOIT SOURCE       prints TAP
"""

import rig  # noqa: F401
from harness import equal, has, wait_until
from reader import main, no_example_was_left_out

PAGE = "docs/operate/undo.md"
RESTORE = "quoit restore /tmp/quoit-undo -b users --missing"


def records(reader):
    return [sorted(reader.output(f"quoit export -q -b {bucket}").splitlines())
            for bucket in ("users", "orders", "events", "bills")]


def the_trash_and_a_continuous_backup_are_turned_on(reader):
    reader.start_tour_cluster()
    for line in ("admin bucket create users --by list --listed acme,bolt",
                 "admin bucket create orders", "admin bucket create events --by time --every day",
                 "admin partitions open events 2024-01-05 --yes", "put -b events 2024-01-05:a 1",
                 "put -b users acme:1 Ada", "put -b users acme:2 Bob", "put -b users bolt:1 Cy",
                 "put -b orders 17 30", "admin bucket create bills --kind strong",
                 """put -b bills 1 '{"total":30}'""", """put -b bills 2 '{"total":12.5}'"""):
        reader.output(f"quoit {line}")
    reader.save(PAGE, "sh", "I deleted something", "prepare.sh")
    reader.output("(sh -e prepare.sh &)")
    wait_until("there is a restore point", lambda: "Restore points, for" in reader.type(
        "quoit backup /tmp/quoit-undo --list")[1].read_text())
    reader.output("T=$(date -u '+%F %TZ')")
    wait_until("the backup has passed $T", lambda: reader.succeeds(f'{RESTORE} --at "$T"'))
    reader.follow(PAGE, "Choose a time")


def a_restore_that_finds_nothing_missing_suggests_an_earlier_time(reader):
    has(" ".join(reader.output(RESTORE).split()), "--at or --run")


def each_mistake_is_undone(reader):
    before = records(reader)
    equal([len(lines) for lines in before], [3, 1, 1, 2])
    for heading in "Deleted keys", "Bad writes", "A wrong UPDATE", "Drops", "Archived periods":
        reader.follow(PAGE, heading)
        equal(records(reader), before, heading)


def an_archive_is_not_taken_for_an_empty_folder(reader):
    has(reader.output("! quoit restore /tmp/quoit-events -b events"), "PERIOD")


if __name__ == "__main__":
    main([the_trash_and_a_continuous_backup_are_turned_on,
          a_restore_that_finds_nothing_missing_suggests_an_earlier_time, each_mistake_is_undone,
          an_archive_is_not_taken_for_an_empty_folder, no_example_was_left_out])
