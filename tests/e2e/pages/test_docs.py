#!/usr/bin/python3
"""The examples of README.md and docs/ work, and print what the pages say (see pages.py).

The cases are one session in one shell, as for a reader who follows the pages in this order. Where a
page says in words what to do, or a reader would pause, the case does that between the examples.

    test_docs.py QUOITD QUOIT SOURCE       prints TAP
"""

import contextlib
import json
import re
import sys
import tempfile
from pathlib import Path

import rig
from harness import check, equal, run_all, wait_until
from pages import Shell, blocks, examples, matches

QUOITD, QUOIT, SOURCE = (Path(a).resolve() for a in sys.argv[1:4])
PACKAGE = QUOIT.parent / "python"  # built where the headers of Python are found
# This test runs after these commands, in the build that they have made.
BUILDING = ("scripts/setup", "meson setup")
# These need every node to have heard of the last change, which a reader is too slow to notice.
OF_ALL_NODES = ("quoit admin status", "quoit get --consistency all", "until quoit admin status")


class Reader(Shell):
    def __init__(self, root):
        super().__init__(root, SOURCE, QUOITD, QUOIT)
        self.followed = set()
        self.endpoints = [7400, 7410, 7420]  # of the tour, as the pages name them
        self.starts, self.pids = {}, {}  # by the name of the node

    def follow(self, page, heading):
        self.followed.add((page, heading))
        for example in examples(SOURCE / page, heading):
            if example.command.startswith(BUILDING):
                continue
            if example.command.startswith(OF_ALL_NODES):
                self.wait_healthy()
            self.run(example)
            if example.command.endswith("&"):
                self.wait_started(example.command)

    def wait_started(self, command):
        name = re.search(r"--name (\S+)", command)[1]
        self.starts[name], self.pids[name] = command, int(self.output("echo $!"))
        if "--join" in command:
            wait_until(f"{name} is a candidate", lambda: self.state(name, "candidates") == "up")
        else:
            listen = re.search(r"--listen (\S+)", command)
            ping = "build/client/quoit ping -e " + (listen[1] if listen else "127.0.0.1:7400")
            ping += " --tls quoit-certs/users/root" * ("--tls quoit-certs" in command)
            wait_until(f"{name} serves", lambda: self.succeeds(ping))

    def state(self, name, among="nodes"):
        """As all endpoints that answer see it; None while they differ."""
        states = set()
        for port in self.endpoints:
            text = self.type(f"quoit admin status -o json -e 127.0.0.1:{port}")[1].read_text()
            if text.startswith("{") and (told := json.loads(text)).get("nodes"):
                states.add(next((n["state"] for n in told[among] if n["node"] == name), None))
        return states.pop() if len(states) == 1 else None

    def wait_healthy(self):
        wait_until("the cluster is healthy", lambda: self.succeeds(
            " && ".join(f"quoit admin status --check -q -e 127.0.0.1:{port}"
                        for port in self.endpoints)))

    def stop(self, *names):
        pids = [self.pids[name] for name in names]
        self.output(" && ".join([f"kill {p}" for p in pids] + [f"wait {p}" for p in pids]))

    def start(self, *names):
        for name in names:
            self.output(self.starts[name])
            self.pids[name] = int(self.output("echo $!"))
        for port in self.endpoints:
            get = f"quoit get --consistency all --direct -e 127.0.0.1:{port} a"
            wait_until("all replicas answer", lambda: self.succeeds(get))


def other_output_than_that_of_the_page_is_noticed(_):
    check(matches(["a ... c", "...", "e"], "a  b c\nd\n\ne"), "dots stand for text and lines")
    for expected, printed in ([], "a\n"), (["a"], ""), (["a"], "ab\n"), (["a ... c"], "a\nc\n"):
        check(not matches(expected, printed), f"{expected} is not {printed!r}")


def five_commands_lead_from_a_clone_to_a_value(reader):
    equal(len(examples(SOURCE / "README.md", "First commands")), 5, "commands")
    reader.follow("README.md", "First commands")


def the_first_screen_shows_python(reader):
    program, = blocks(SOURCE / "README.md", "python")["First commands"]
    (reader.root / "first.py").write_text(reader.localized(program))
    (reader.root / "site").symlink_to(PACKAGE)
    equal(reader.output("PYTHONPATH=site /usr/bin/python3 -B first.py").strip(), "b'Ada'")
    reader.output("build/client/quoit del session:7")


def the_program_of_the_library_compiles_and_runs(reader):
    program, = blocks(SOURCE / "docs/develop/c.md", "c")["A program to copy"]
    (reader.root / "hello.c").write_text(program)
    # In the place of an installed library.
    (reader.root / "libquoit.pc").write_text(
        "Name: libquoit\nDescription: not installed\nVersion: 0\n"
        "Cflags: -Iclient -Wall -Wextra -Werror\n"
        "Libs: -Lbuild/client -lquoit -Wl,-rpath,build/client\n")
    reader.output("export PKG_CONFIG_PATH=$PWD")
    reader.follow("docs/develop/c.md", "A program to copy")
    equal(reader.output("build/client/quoit get greeting").strip(), "hello, world")


def the_tour_makes_a_healthy_cluster_of_three(reader):
    reader.follow("README.md", "Tour")


def a_backup_is_made_checked_and_restored(reader):
    for heading in "Back up", "Check it, and delete old runs", "Restore", "The files":
        reader.follow("docs/operate/backup.md", heading)
    reader.output("quoit admin bucket drop sales --yes")  # the lists of later pages lack it


def an_export_is_restored_whole(reader):
    reader.output(r"printf '\0\377\t\n' | quoit put --hex ff00 -")
    reader.follow("docs/operate/backup.md", "Export")
    backup = (reader.root / "tmp/quoit-backup.jsonl").read_text()
    equal(len(backup.splitlines()), 6, f"records in\n{backup}")
    reader.follow("docs/operate/backup.md", "Restore an export, and test it")


def buckets_are_made_used_and_dropped(reader):
    for heading in "Buckets", "Values that expire", "Drop a bucket":
        reader.follow("docs/develop/keys-and-buckets.md", heading)


def records_are_scanned_listed_and_deleted_in_ranges(reader):
    for heading in "Scan one key", "List and count keys", "Keys in order", "Delete a range":
        reader.follow("docs/develop/data-modelling.md", heading)
    reader.output("quoit admin bucket drop words --yes")  # the plans of later pages lack it


def the_models_of_data_answer_their_questions(reader):
    for heading in "Time series", "Chat", "Invoices of a customer", "Sort keys that sort":
        reader.follow("docs/develop/data-modelling.md", heading)


def a_key_spreads(reader):
    reader.follow("docs/operate/hot-spots.md", "Keys that spread")


def schemes_are_tried(reader):
    reader.follow("docs/operate/hot-spots.md", "Try a scheme first")


def strong_buckets_compare_count_and_lock(reader):
    for heading in "Conditions", "Read, change, write", "Counters", "A new time to live", \
            "Sessions", "Locks":
        reader.follow("docs/develop/strong-buckets.md", heading)


def the_iterator_of_the_library_goes_on_from_its_token(reader):
    program, = blocks(SOURCE / "docs/develop/c.md", "c")["Scans and range deletes"]
    (reader.root / "last.c").write_text(program)
    reader.follow("docs/develop/c.md", "Scans and range deletes")


def the_select_of_the_library_counts(reader):
    program, = blocks(SOURCE / "docs/develop/c.md", "c")["Selects"]
    (reader.root / "cities.c").write_text(program)
    reader.follow("docs/develop/c.md", "Selects")
    reader.output("quoit admin bucket drop people --yes")  # the lists of later pages lack it


def the_watch_of_the_library_goes_on_from_its_token(reader):
    program, = blocks(SOURCE / "docs/develop/c.md", "c")["Watches"]
    (reader.root / "news.c").write_text(program)
    reader.follow("docs/develop/c.md", "Watches")
    reader.output("quoit admin bucket drop tasks --yes")  # the lists of later pages lack it


def the_loop_of_the_library_loses_no_word(reader):
    program, = blocks(SOURCE / "docs/develop/c.md", "c")["Strong buckets"]
    (reader.root / "append.c").write_text(program)
    reader.follow("docs/develop/c.md", "Strong buckets")


def the_transfer_of_the_library_is_paid_once(reader):
    program, = blocks(SOURCE / "docs/develop/c.md", "c")["Transactions"]
    (reader.root / "pay.c").write_text(program)
    reader.follow("docs/develop/c.md", "Transactions")


def the_lock_of_the_library_is_taken(reader):
    program, = blocks(SOURCE / "docs/develop/c.md", "c")["Locks"]
    (reader.root / "nightly.c").write_text(program)
    reader.follow("docs/develop/c.md", "Locks")


def a_snapshot_brings_back_its_moment(reader):
    nodes = "n1", "n2", "n3"
    before = reader.output("quoit export --jsonl -q")
    reader.stop(*nodes)
    reader.follow("docs/operate/backup.md", "Snapshot")
    reader.start(*nodes)
    reader.output("quoit del user:42 && quoit put later 1")
    reader.stop(*nodes)
    reader.follow("docs/operate/backup.md", "Restore a snapshot")
    reader.start(*nodes)
    equal(reader.output("quoit export --jsonl -q --consistency all"), before, "records")


def a_node_is_added_and_taken_away(reader):
    reader.wait_healthy()
    reader.follow("docs/operate/scaling.md", "Add nodes")
    reader.wait_healthy()
    reader.follow("docs/operate/scaling.md", "Take a node away")
    reader.output(f"wait {reader.pids['n4']}")


def a_lost_machine_is_replaced(reader):
    reader.output(f"kill -9 {reader.pids['n3']}; ! wait {reader.pids['n3']}")
    reader.endpoints.remove(7420)
    wait_until("n3 is down", lambda: reader.state("n3") == "down")
    reader.follow("docs/operate/scaling.md", "Replace a lost machine")
    reader.follow("docs/operate/scaling.md", "Restart all nodes")


def a_redis_client_is_served(first):
    """In a shell of its own, whose redis-cli knows the port and prints as on a terminal."""
    with contextlib.closing(Reader(first.root / "redis")) as reader:
        reader.output("PATH=$PWD/build/client:$PWD/build/server:$PATH; redis-cli() { "
                      'command redis-cli --no-raw -u redis://127.0.0.1:6379 "$@"; }')
        for heading in blocks(SOURCE / "docs/develop/redis.md", "console"):
            reader.follow("docs/develop/redis.md", heading)


def no_example_of_these_pages_was_left_out(reader):
    pages = {page for page, _ in reader.followed}
    equal({(page, heading) for page in pages for heading in blocks(SOURCE / page, "console")},
          reader.followed, "sections with examples")


def main():
    tests = [other_output_than_that_of_the_page_is_noticed,
             five_commands_lead_from_a_clone_to_a_value, the_first_screen_shows_python,
             the_program_of_the_library_compiles_and_runs,
             the_tour_makes_a_healthy_cluster_of_three, an_export_is_restored_whole,
             a_backup_is_made_checked_and_restored,
             buckets_are_made_used_and_dropped,
             records_are_scanned_listed_and_deleted_in_ranges,
             the_models_of_data_answer_their_questions, strong_buckets_compare_count_and_lock,
             a_key_spreads,
             schemes_are_tried,
             the_iterator_of_the_library_goes_on_from_its_token,
             the_select_of_the_library_counts,
             the_watch_of_the_library_goes_on_from_its_token,
             the_loop_of_the_library_loses_no_word, the_lock_of_the_library_is_taken,
             the_transfer_of_the_library_is_paid_once,
             a_snapshot_brings_back_its_moment,
             a_node_is_added_and_taken_away, a_lost_machine_is_replaced, a_redis_client_is_served,
             no_example_of_these_pages_was_left_out]
    if not (PACKAGE / "quoit").exists():
        tests.remove(the_first_screen_shows_python)
    with tempfile.TemporaryDirectory(dir=rig.scratch()) as scratch:
        reader = Reader(Path(scratch))
        try:
            return run_all(tests, reader)
        finally:
            reader.close()


if __name__ == "__main__":
    sys.exit(main())
