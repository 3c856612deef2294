#!/usr/bin/python3
"""`quoit watch` on one cluster of three nodes with TLS.

    test_watch.py QUOITD QUOIT [NAME...]       prints TAP
"""

import base64
import json
import os
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

import rig
from harness import START_S, check, chosen, equal, has, run_all, wait_until
from json_reference import documented
from partition_nodes import ERROR, OK, REFUSED, USAGE
from terminal import CLEAN, CTRL_C, PROMPT, Terminal

SCRATCH = tempfile.TemporaryDirectory(prefix="quoit-watch-")
CONFLICT, DENIED, PARTIAL, INTERRUPTED = 4, 7, 10, 130
ROOT = Path(__file__).resolve().parents[3]
CAUGHT_UP = "it has caught up"


class Watched(rig.Cluster):
    def line(self, node=0, user="root"):
        return [str(self.command), "-e", f"{self.host}:{self.clients[node]}", "-t", "20s",
                "--tls", str(self.folder_of(user))]

    def feed(self, line):
        self.create(line + " --feed 1d")


class Watch:
    """A watch that runs while its `with` lasts, and has caught up when that begins."""

    def __init__(self, c, words, **who):
        folder = Path(tempfile.mkdtemp(dir=SCRATCH.name))
        self.out, self.err = folder / "out", folder / "err"
        with self.out.open("wb") as out, self.err.open("wb") as err:
            self.process = subprocess.Popen([*c.line(**who), "watch", "-v", *words.split()],
                                            stdout=out, stderr=err, env=CLEAN)

    def __enter__(self):
        try:
            self.says(CAUGHT_UP)
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()

    def said(self):
        return " ".join(self.err.read_text().split())

    def lines(self):
        return self.out.read_text().split("\n")[:-1]

    def until(self, what, condition):
        def holds():
            has_ended = self.process.poll() is not None
            check(condition() or not has_ended, f"it has ended: {self.said()}")
            return condition()
        wait_until(what, holds)

    def says(self, words):
        self.until(f"it says {words!r}", lambda: words in self.said())

    def shows(self, *lines):
        self.until(f"it prints {lines[:3]}", lambda: set(lines) <= set(self.lines()))

    def ends(self, code, number=None):
        if number:
            self.process.send_signal(number)
        equal(self.process.wait(START_S), code, f"it said {self.said()!r}; exit code")

    def copy(self):
        """What a reader of its lines has."""
        copy = {}
        for kind, *cells in (line.split("\t") for line in self.lines()):
            if kind == "put":
                copy[cells[0]] = cells[2]
            elif kind == "del":
                copy.pop(cells[0], None)
            else:
                start, end, by = cells
                for key in list(copy):
                    part = key.split(":")[0] if by == "first-part" else key
                    if start <= part and (not end or part < end):
                        del copy[key]
        return copy

    def equals(self, c, bucket):
        wanted = dict(line.split("\t\t") for line in c.run(f"ls --values -b {bucket}").splitlines())
        self.until(f"its copy is {bucket}", lambda: self.copy() == wanted)


def state_path():
    return Path(tempfile.mkdtemp(dir=SCRATCH.name)) / "token"


def puts(prefix, n):
    return [f"put\t{prefix}{i}\t\tv" for i in range(n)]


def each_kind_of_bucket_tells_its_changes_and_nothing_older(c):
    for name, how in {"lww": "", "strong": "--kind strong", "ranged": "--by range --at f,n",
                      "listed": "--by list --listed eu --parts 2", "hashed": "--by hash --parts 4",
                      "firm": "--by range --at f --kind strong"}.items():
        c.feed(f"{name} {how}")
        c.fill(name, "eu:old", 5)
        with Watch(c, f"-b {name}") as watch:
            c.fill(name, "eu:", 10)
            c.run(f"put -b {name} us:1 --sort s", "a\tb")
            c.run(f"del -b {name} eu:old3")
            wanted = [*puts("eu:", 10), "put\tus:1\ts\ta\\tb", "del\teu:old3"]
            watch.shows(*wanted)
            watch.ends(INTERRUPTED, signal.SIGINT)
            equal(sorted(watch.lines()), sorted(wanted), name)


def a_transaction_that_only_locks_an_absent_key_is_no_event(c):
    for name, how in {"shop": "", "mall": "--by hash --parts 2"}.items():
        c.feed(f"{name} --kind strong {how}")
        c.fill(name, "old", 2)
        resume = f"watch -b {name} --state {state_path()} --once"
        c.run(resume)
        with Watch(c, f"-b {name}") as watch:
            c.run(f"del -b {name} old0")
            for key in "old0", "new0", "new1", "new2":
                refused = subprocess.run([*c.line(), "txn", "-b", name], env=CLEAN, text=True,
                                         input=f"put {key} v\nput old1 v --if-absent\n",
                                         capture_output=True)
                equal(refused.returncode, CONFLICT, refused.stderr)
            c.fill(name, "last", 8)
            wanted = sorted([*puts("last", 8), "del\told0"])
            watch.shows(*wanted)
            equal(sorted(watch.lines()), wanted, f"{name}, live")
        equal(sorted(line for line in c.run(resume).splitlines() if "old1" not in line), wanted,
              f"{name}, in a catch-up")


def a_key_a_prefix_and_bounds_choose_the_records(c):
    for name, how in ("some", ""), ("some-ranged", "--by range --at b,c"):
        c.feed(f"{name} {how}")
        c.run(f"put -b {name} b1 old --sort 2")
        with Watch(c, f"-b {name} b1 --from 2 --to 4 --initial") as key, \
                Watch(c, f"-b {name} --prefix b --keys-only") as prefix, \
                Watch(c, f"-b {name} --start a2 --end b2") as bounds:
            for record in "a1 1", "c1 3", "b1 1", "b1 4", "b2 3", "a2 3", "b1 3":
                c.run(f"put -b {name} {record.replace(' ', ' v --sort ')}")
            for watch, wanted in [(key, ["b1 2 old", "b1 3 v"]),
                                  (prefix, ["b1 1", "b1 3", "b1 4", "b2 3"]),
                                  (bounds, ["a2 3 v", "b1 1 v", "b1 3 v", "b1 4 v"])]:
                wanted = ["put\t" + line.replace(" ", "\t") for line in wanted]
                watch.shows(*wanted)
                equal(sorted(watch.lines()), wanted, name)


def json_has_versions_and_values_stay_text(c):
    c.feed("texts --by range --at m")
    with Watch(c, "-b texts -o jsonl") as watch:
        def told(line, *more):
            n = len(watch.lines())
            done = c.told(line, *more)
            watch.until("it prints a line", lambda: len(watch.lines()) > n)
            return done, json.loads(watch.lines()[n])
        done, event = told("put -b texts k --sort s --ttl 1h", '{"n": 1}')
        equal(event, {"kind": "put", "key": "k", "sort_key": "s", "value": '{"n": 1}',
                      "expires_ms": done["expires_ms"], "version": done["version"]})
        done, event = told("put -b texts --hex --hex-value ff fe")
        equal(event, {"kind": "put", "key_b64": "/w==", "value_b64": "/g==",
                      "version": done["version"]})
        done, event = told("del -b texts k --sort s")
        equal(event, {"kind": "del", "key": "k", "sort_key": "s", "version": done["version"]})
        members = {"key": "h", "type": "set", "value": "1:a,"}
        c.run("import -b texts --jsonl -", stdin=json.dumps(members) + "\n")
        watch.until("it prints the set", lambda: len(watch.lines()) == 4)
        equal({name: json.loads(watch.lines()[3])[name] for name in members}, members)
        equal(told("admin partitions drop texts --start m --yes")[1],
              {"kind": "drop", "start": "m", "end": "", "by_first_part": False})
        equal({name.removesuffix("_b64") for line in watch.lines() for name in json.loads(line)},
              set(documented(ROOT, "Watch")))


def a_state_file_goes_on_without_gap_or_repeat(c):
    state = state_path()
    c.feed("kept --by hash --parts 2")
    c.fill("kept", "a", 3)
    once = f"watch -b kept --once --initial --state {state}"
    equal(sorted(c.run(once).splitlines()), puts("a", 3))
    equal(c.run(once), "")
    c.run("del -b kept a1")
    state.write_bytes(b"\xef\xbb\xbf" + state.read_bytes().replace(b"\n", b"\r\n"))
    with Watch(c, f"-b kept --state {state}") as watch:
        has(c.run(once, ok=CONFLICT), "another watch is using")
        c.fill("kept", "b", 2)
        watch.shows(*puts("b", 2))
        watch.ends(INTERRUPTED, signal.SIGTERM)
        equal(sorted(watch.lines()), ["del\ta1", *puts("b", 2)])
    equal(os.listdir(state.parent), [state.name])
    with Watch(c, f"-b kept --state {state}") as watch:
        watch.ends(-signal.SIGKILL, signal.SIGKILL)
        equal(watch.lines(), [])
    c.fill("kept", "c", 1)
    with open("/dev/full", "wb") as full:
        p = subprocess.run([*c.line(), *once.split()], stdout=full, stderr=subprocess.PIPE,
                           env=CLEAN, text=True, timeout=START_S)
    equal(p.returncode, ERROR)
    has(p.stderr, "cannot write to standard output")
    equal(c.run(once).splitlines(), puts("c", 1))


def an_idle_watch_ends_when_its_pipe_is_closed(c):
    state = state_path()
    c.feed("piped --by range")
    c.fill("piped", "k", 1)
    with subprocess.Popen([*c.line(), "watch", "-b", "piped", "--initial", "--state", state],
                          stdout=subprocess.PIPE, stderr=subprocess.PIPE, env=CLEAN) as p:
        try:
            equal(p.stdout.readline(), b"put\tk0\t\tv\n")
            p.stdout.close()
            equal((p.wait(START_S), p.stderr.read()), (ERROR, b""))
        finally:
            p.kill()
    equal(c.run(f"watch -b piped --once --state {state}"), "")


def what_is_wrong_is_said(c):
    state = state_path()
    c.create("unfed")
    c.feed("one --by range")
    c.feed("two --by range")
    c.run(f"watch -b one --once --state {state}")
    token = state.read_text()
    files = {"empty": "", "cut": token[:-5], "other": '{"a": 1}\n', "zero": "W\0"}
    for name, text in files.items():
        (state.parent / name).write_text(text)
    c.refuses([
        ("watch -b unfed", REFUSED, "`quoit admin bucket set unfed --feed 1d` turns it on"),
        ("watch -b one --once", USAGE, "--once would print nothing"),
        ("watch -b one --start b --end a", USAGE, "swap them"),
        ("watch -b one --limit 1", USAGE, "--limit"),
        (f"watch -b two --state {state}", REFUSED, "belongs to another bucket"),
        (f"watch -b one --prefix a --state {state}", ERROR, "belongs to another watch"),
        (f"watch -b one --state {state.parent}", ERROR, "is not a regular file"),
        (f"watch -b one --state {state.parent}/no/token", ERROR, "No such file or directory"),
        (f"watch -b one --state {state.parent}/empty", ERROR, "is empty"),
        (f"watch -b one --state {state.parent}/cut", ERROR, "the resume token is damaged"),
        (f"watch -b one --state {state.parent}/other", ERROR, "the resume token is damaged"),
        (f"watch -b one --state {state.parent}/zero", ERROR, "holds no resume token")])
    equal({p.name: p.read_text() for p in state.parent.iterdir()}, {**files, "token": token})
    with Watch(c, "-b one") as one, Watch(c, "-b two") as two:
        c.run("admin bucket set one --feed off")
        one.ends(REFUSED)
        c.run("admin bucket drop two --yes")
        two.ends(ERROR)
        has(two.said(), "the bucket was dropped meanwhile")
    c.settle()
    has(c.run(f"watch -b one --state {state}", ok=REFUSED), "feed has been turned off since")


def an_old_token_is_refused_with_the_time(c):
    """It comes first: the longest keep time of any bucket counts for all."""
    state = state_path()
    c.create("brief --by range --feed 1s")
    c.run(f"watch -b brief --once --initial --state {state}")
    token, said = state.read_text(), []

    def is_refused():
        c.run("put -b brief k v")
        state.write_text(token)
        p = c.quoit(0, "watch", "-b", "brief", "--once", "--state", state)
        said[:] = p.stdout, p.stderr
        check(p.returncode in (OK, REFUSED), p.stderr)
        return p.returncode == REFUSED

    def position(text):
        """Without history and checksum, which a probe just before the purge may change."""
        raw = base64.urlsafe_b64decode(text.strip() + "==")
        return raw[raw.index(bytes.fromhex(c.identity(0)["cluster_id"])):-4]
    wait_until("the token is too old", is_refused)
    equal((said[0], position(state.read_text())), ("", position(token)))
    has(said[1], "the resume token is too old: deletes before 20")
    has(said[1], "have been purged. Start over with --initial")


def a_switch_ends_a_watch_and_its_token(c):
    state = state_path()
    c.feed("before --by hash --parts 2")
    c.feed("after --by range")
    with Watch(c, f"-b before --state {state}") as watch:
        c.run("admin bucket copy before after --switch --yes")
        watch.ends(REFUSED)
        has(watch.said(), "has been cut over to a copy")
    c.settle()
    has(c.run(f"watch -b before --state {state}", ok=REFUSED), "cut over to a copy")
    with Watch(c, "-b before") as watch:
        c.fill("before", "k", 1)
        watch.shows(*puts("k", 1))


def a_copy_stays_equal_through_split_merge_drop_and_open(c):
    c.feed("cut --by list --listed eu,us --parts 2")
    with Watch(c, "-b cut --initial") as watch:
        for i, order in enumerate(["split cut eu --parts 2", "merge cut eu", "drop cut eu",
                                   "open cut eu"]):
            c.run(f"admin partitions {order} --yes")
            c.settle()
            for part in ["de", "us"] + ["eu"] * ("drop" not in order):
                c.fill("cut", f"{part}:{i}-", 8)
            watch.equals(c, "cut")
        equal({line.split("\t")[1] for line in watch.lines() if line.startswith("drop")}, {"eu"})


def a_terminal_gets_the_end_of_a_dropped_tenant_in_words(c):
    c.feed("firms --by list --listed eu")
    with Terminal([*c.line(), "watch", "-v", "-b", "firms"]) as terminal:
        terminal.until(rb"caught up")
        c.run("admin partitions drop firms eu --yes")
        terminal.until(rb"drop\teu\tthrough eu\tfirst-part")
        terminal.type(CTRL_C)
        terminal.ends(130)


def a_user_sees_no_key_or_bound_beyond_its_prefix(c):
    c.run("admin role add annes")
    c.run("admin user add ann --role annes")
    for name, how in ("mixed", ""), ("mixed-ranged", "--by range --at ann:5,hidden"):
        state = state_path()
        c.feed(f"{name} {how}")
        c.run(f"admin role grant annes read -b {name} --prefix ann:")
        c.settle()
        c.fill(name, "hidden", 3)
        with Watch(c, f"-b {name} --prefix ann: --initial --state {state}", user="ann") as watch:
            c.fill(name, "hidden", 6)
            c.fill(name, "ann:", 8)
            watch.shows(*puts("ann:", 8))
            equal(len(watch.lines()), 8)
        p = c.quoit(0, "watch", "-b", name, "--prefix", "hidden", user="ann")
        equal((p.returncode, p.stdout), (DENIED, ""))
    with Watch(c, "-b mixed-ranged --initial", user="ann") as watch:
        c.run("admin partitions drop mixed-ranged --start ann:5 --yes")
        watch.shows("drop\tann:5\tann;\tkey")
        equal(sorted(watch.lines()), ["drop\tann:5\tann;\tkey", *puts("ann:", 8)])


def a_direct_watch_works_through_a_node_that_holds_nothing(c):
    c.feed("lone --by range --replicas 1")
    holder = int(c.holders("lone", "all keys")[0][1:])
    c.fill("lone", "a", 2)
    with Watch(c, "-b lone --direct --initial", node=(holder + 1) % 3) as watch:
        c.fill("lone", "b", 2)
        watch.shows(*puts("a", 2), *puts("b", 2))
    c.run("admin bucket drop lone --yes")


def ctrl_c_in_the_shell_ends_only_the_watch(c):
    c.feed("shelled --by range")
    with Terminal(c.line()) as terminal:
        terminal.until(PROMPT)
        terminal.type("watch -b shelled -v\r")
        terminal.until(CAUGHT_UP.encode())
        c.run("put -b shelled k", "\x1b[2J")
        check("\x1b[2J" not in terminal.until(rb"put\s+k\s+.*J"), "a value acts on the terminal")
        terminal.type(CTRL_C)
        terminal.until(PROMPT)
        has(terminal.enter("count -b shelled"), "1")


def a_watch_outlasts_nodes_that_stand_still_or_restart(c):
    c.feed("tough --by hash --parts 6")
    with Watch(c, "-b tough --initial") as watch:
        c.processes[1].send_signal(signal.SIGSTOP)
        try:
            c.run("put -b tough --direct -", stdin="".join(f"a{i}\tv\n" for i in range(30)))
            watch.shows(*puts("a", 30))
        finally:
            c.processes[1].send_signal(signal.SIGCONT)
        c.stop([2], signal.SIGKILL)
        c.run("del -b tough a1 a2 a3 a4")
        c.start([2])
        c.settle()
        c.fill("tough", "b", 30)
        watch.equals(c, "tough")
        equal(len(watch.lines()), 64)


def a_partition_without_a_quorum_holds_up_no_other(c):
    state = state_path()
    c.feed("thin --by range --at m --replicas 1")
    holders = {key: int(c.holders("thin", keys)[0][1:])
               for key, keys in {"a": ".. m", "z": "m .."}.items()}
    lost, kept = ("a", "z") if holders["a"] != 0 else ("z", "a")
    check(holders[lost] != holders[kept], holders)
    with Watch(c, "-b thin -t 3s") as watch:
        c.stop([holders[lost]])
        watch.says("1 of 2 partitions")
        c.fill("thin", kept, 1)
        watch.shows(*puts(kept, 1))
        p = c.quoit(0, "watch", "-b", "thin", "-t", "3s", "--once", "--initial", "--state", state)
        equal((p.returncode, p.stdout.splitlines()), (PARTIAL, puts(kept, 1)))
        c.start([holders[lost]])
        watch.says("all partitions are read again")
        c.settle()
        c.fill("thin", lost, 1)
        watch.shows(*puts(lost, 1))
    equal(c.run(f"watch -b thin --once --state {state}").splitlines(), puts(lost, 1))


TESTS = [an_old_token_is_refused_with_the_time,
         each_kind_of_bucket_tells_its_changes_and_nothing_older,
         a_key_a_prefix_and_bounds_choose_the_records, json_has_versions_and_values_stay_text,
         a_state_file_goes_on_without_gap_or_repeat, an_idle_watch_ends_when_its_pipe_is_closed,
         what_is_wrong_is_said, a_switch_ends_a_watch_and_its_token,
         a_copy_stays_equal_through_split_merge_drop_and_open,
         a_terminal_gets_the_end_of_a_dropped_tenant_in_words,
         a_transaction_that_only_locks_an_absent_key_is_no_event,
         a_user_sees_no_key_or_bound_beyond_its_prefix,
         a_direct_watch_works_through_a_node_that_holds_nothing,
         ctrl_c_in_the_shell_ends_only_the_watch,
         a_watch_outlasts_nodes_that_stand_still_or_restart,
         a_partition_without_a_quorum_holds_up_no_other]

if __name__ == "__main__":
    with Watched(3, tls=True, purge_age="2s") as cluster:
        code = run_all(chosen(TESTS, sys.argv[3:]), cluster)
    sys.exit(code)
