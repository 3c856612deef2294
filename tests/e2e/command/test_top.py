#!/usr/bin/python3
"""`quoit top` in tmux: on a real cluster, and on a played node (fake_node.py) for what must stand
still to be compared, or would take 100 nodes.

    test_top.py QUOITD QUOIT PROTO        prints TAP
"""

import contextlib
import os
import re
import signal
import subprocess
import sys
import tempfile
import threading
from pathlib import Path

import rig
from client import Client, load_schemas
from doors import MONITOR, READ, grant
from fake_node import NODE_ID, FakeNode
from harness import START_S, check, equal, free_port, has, main, wait_until
from rig.users import add_user
from terminal import CLEAN, CTRL_C, Terminal
from tmux import Tmux, top_hottest_key

QUOIT, PROTO = (Path(a).resolve() for a in sys.argv[2:4])
SCRATCH = tempfile.TemporaryDirectory(prefix="quoit-top-")
PB = load_schemas(PROTO, SCRATCH.name)
RANK_WRITES, CLIENTS, DOWN, DENIED = 2, 64, 3, 43
INSTEAD = "quoit admin hot"


def command(address, *options):
    return [QUOIT, "top", "-e", address, "-t", "60s", "--interval", "200ms", *options]


def top(address, *options, **more):
    return Tmux(SCRATCH.name, command(address, *options), **more)


# ---- real nodes ----

@contextlib.contextmanager
def load(client):
    """Gets of the key `hot`, and now and then of another, until the block ends."""
    stop = threading.Event()

    def run():
        while not stop.wait(0.02):
            for key in b"hot", b"hot", b"hot", b"hot", b"warm":
                client.get(key)
    with client:
        thread = threading.Thread(target=run)
        thread.start()
        try:
            yield
        finally:
            stop.set()
            thread.join()


def a_cluster_is_watched_through_load_a_job_and_deaths():
    with rig.cluster(3) as c:
        address = f"127.0.0.1:{c.clients[0]}"
        with top(address) as t:
            with load(Client(PB, ("127.0.0.1", c.clients[1]))):
                t.shows(r"\AHEALTHY +3 of 3", r"^  n1 +up +[1-9]", r"^> hot +default +[1-9]",
                        r"^OPS/S [1-9].*P99 \d")
                equal(top_hottest_key(SCRATCH.name, QUOIT, address), "hot")
                t.press("Enter")
                t.shows(r"^key +hot$", r"^holders +n\d n\d n\d ")
                t.press("5")
                t.shows(r"^> default +[1-9]")
                t.press("8")
                t.shows(r"^. 127\.0\.0\.1:\d+ +n0 .* quoit ")
            c.join(c.add(), 0)
            c.wait_candidates(["n3"], [0])
            equal(c.quoit(0, "admin", "add", "n3", "--yes", "--detach").returncode, 0)
            t.press("1")
            t.shows(r"^JOB 1 +add n3", r"^  n3 ")
            c.stop([0], signal.SIGKILL)  # the only endpoint
            t.shows(r"\A(DEGRADED|UNAVAILABLE)", r"^TO DO", r"NODE.*\n  n0 +DOWN")
            c.stop([1, 2, 3], signal.SIGKILL)
            t.shows(r"\ANO ANSWER +What you see is [1-9].* old: no node answers", r"^  n0 ")
            c.start([0, 1, 2])
            t.shows(r"\A(HEALTHY|DEGRADED)")


def rights_decide_what_is_shown():
    with rig.cluster(1, tls=True) as c:
        with c.client(0) as root:
            add_user(root, "ops", grant(MONITOR))
            add_user(root, "ann", grant(READ))
        address = f"127.0.0.1:{c.clients[0]}"
        with Terminal(command(address, "--tls", c.folder_of("ann"))) as t:
            t.until(b"needs the permission `monitor`")
            t.ends(7)
        with top(address, "--tls", c.folder_of("ops")) as t, load(c.client(0, "ann")):
            t.shows(r"^> \(hidden\) +default")
            t.press("Enter")
            check(not re.search(r"^key +hot", t.shows("you may not read it"), re.M), "it is hidden")


# ---- a played node ----

class Played(FakeNode):
    """Rates are per second here. Answers wait while `goes` is clear."""

    def __init__(self, n_nodes=3, keys=((b"a", 90, 0), (b"b", 9, 1), (b"c", 0, 5))):
        self.names, self.keys = [b"n%d" % i for i in range(n_nodes)], keys
        self.down, self.old = [], []
        self.goes = threading.Event()
        self.goes.set()
        super().__init__(PB, {"status": self.status, "activity": self.activity, "job": self.job})

    def n_asked(self, name):
        return sum(asked == name for asked, _ in self.asked)

    def status(self, _):
        self.goes.wait(START_S)
        s = PB.StatusResult(verdict=2 if self.down else 1, text=b"as played", node_id=NODE_ID,
                            cluster_id=NODE_ID, epoch=1, n_partitions=64, n_replicas=3)
        for i, name in enumerate(self.names):
            s.members.add(
                member={"id": bytes([i + 1] * 16), "name": name, "weight": 1,
                        "client_address": b"c:7400", "peer_address": b"c:7401"},
                state=DOWN if i in self.down else 1, state_ms=5000, heard_ms=1,
                load={"number": 1, "ops_per_s": 77, "disk_percent": 20})
        for i in self.down:
            s.problems.add(member=i + 1, text=b"n%d is down" % i, advice=b"start n%d" % i)
        return s

    def job(self, _):
        return PB.JobResult(epoch=1, n_left=6, jobs=[
            {"number": 12, "state": 1, "text": b"add n9", "n_steps": 24, "n_bytes": 4 << 30}])

    def activity(self, request):
        def traffic(reads, writes):
            return {"reads": reads * 60, "writes": writes * 60}
        a = PB.ActivityResult(epoch=1, now_ms=9000, total=traffic(94, 6))
        for i, name in enumerate(self.names):
            a.nodes.add(name=name, heard=i not in self.old, traffic=traffic(i + 10, 0), p50_us=300,
                        p99_us=2000)
        for key, reads, writes in self.keys:
            a.keys.add(key=key, partition=7, traffic=traffic(reads, writes))
        a.partitions.add(partition=7, traffic=traffic(94, 6), holders=[2, 0])
        a.findings.add(kind=1, name=self.keys[0][0], partition=7, text=b"one key has most",
                       advice=b"cache it")
        a.slow.add(at_ms=5000, node=b"n0", op=b"put", key=b"a", took_us=400_000, disk_us=100_000,
                   replica_us=300_000, waited_for=b"n2", trace_id=NODE_ID)
        if request.parts & CLIENTS:
            a.clients.add(node=b"n0", address=b"10.0.0.1:5", software=b"evil\033[2J")
        a.history.step_ms = 5000
        for i in range(60):
            a.history.steps.add(known=True, traffic=traffic(i, 0), p99_us=1000)
        return a


def the_overview_has_it_all_in_80_by_24():
    with Played() as node:
        node.down = [1]
        with top(node.address) as t:
            t.shows(r"\ADEGRADED +as played", r"^WRONG +n1 is down", r"^TO DO +start n1",
                    r"^JOB 12 +add n9", r"\] 75 %", r"^OPS/S 100 .*P99 2.0 ms", "[▁-█]{30}",
                    r"NODE.*\n  n1 +DOWN 5 s", r"^  n2 +up +12 .*300 us +2.0 ms .* 20 %",
                    r"^> a .* 90 +90 %", r"^HOT +a: one key has most", r"^FIX +cache it",
                    "q quit")


def bounds_in_sentences_need_the_right_to_read():
    def status(request):
        s = node.status(request)
        s.problems.add(kind=PB.PROBLEM_UNSPLIT, text=b"the partition orders secret is too busy")
        return s

    def job(request):
        jobs = node.job(request)
        jobs.jobs[0].text = b"pin orders secret --on eu"
        return jobs

    def login(_):
        return PB.LoginResult(by=1, user=b"ops", roles=[{"name": b"r", "grants": grants}])

    grants = [{"rights": MONITOR}, {"rights": READ, "prefix": b"other"}]
    with Played() as node:
        node.answers.update(status=status, job=job, login=login)
        with top(node.address) as t:
            wait_until("it asks", lambda: node.n_asked("login") and node.n_asked("status") > 2)
            check("secret" not in t.shows("a partition is too large", r"pin \.\.\."), "no bound")
            t.press("w")
            check("secret" not in t.shows("job 12"), "no bound in the details")
        grants.append({"rights": READ})
        with top(node.address) as t:
            t.shows("orders secret is too busy", "pin orders secret")


def a_hundred_nodes_scroll_behind_those_in_trouble():
    with Played(n_nodes=100) as node:
        node.down = [57]
        with top(node.address) as t:
            t.shows(r"NODE.*\n  n57 +DOWN.*\n  n99 ", r"of 100$", r"^> a ")
            t.press("Up", "End")
            t.shows(r"^> n0 .*\n  nodes \d+ to 100 of 100", r"^  a ")
            t.press("Down")
            t.shows(r"NODE.*\n  n57 ", r"^> a ")
            t.press("2")
            t.shows(r"^> n57 +DOWN.*\n  n0 .*\n  n1 .*\n  n2 ")
            t.press("End")
            t.shows(r"^> n99 ", "to 100 of 100")
            t.press("Home", "Enter")
            t.shows(r"^node +n57", r"^TO DO +start n57")


def keys_sort_choose_and_look_closer():
    with Played() as node, top(node.address) as t:
        t.shows("^> a ")
        t.press("Enter")
        t.shows(r"^key +a$", r"^partition +7", r"^holders +n2 n0", r"^FIX +cache it")
        t.press("Escape")
        t.shows("^> a ")
        t.press("3", "s", "s", "s")
        t.shows(r"WRITES▾.*\n> c .*\n  b .*\n  a ")
        wait_until("the nodes rank by writes", lambda: any(
            name == "activity" and asked.ranking == RANK_WRITES for name, asked in node.asked))
        t.press("r")
        t.shows(r"WRITES▴.*\n> a .*\n  b .*\n  c ")
        t.press("7", "Enter")
        t.shows(r"replicas +300.0 ms +75 %", r"^waited for +n2", NODE_ID.hex())
        t.press("?")
        t.shows("reverses the order")


def the_choice_stays_with_its_key():
    with Played() as node, top(node.address) as t:
        t.shows("^> a ")
        t.press("3", "Down")
        t.shows(r"^  a .*\n> b ")
        node.keys = [(b"b", 99, 0), (b"a", 1, 0)]
        t.shows(r"^> b .*\n  a ")
        t.press("Enter")
        t.shows(r"^key +b$")
        node.keys = [(b"a", 1, 0)]
        t.shows("^GONE", r"^key +b$")


def a_pause_holds_the_figures():
    with Played() as node, top(node.address) as t:
        t.shows("^> a ")
        t.press("p")
        t.shows("PAUSED")
        node.keys = [(b"new", 1, 0)]
        t.press("3")
        t.shows("PAUSED, [1-9]", r"\[3 keys\]", "^> a ")
        t.press("p")
        t.shows("^> new ")


def keys_answer_while_the_cluster_hangs():
    with Played() as node, top(node.address) as t:
        t.shows("^> a ")
        node.goes.clear()
        t.shows(r"\ANO ANSWER +What you see is \d.* old")
        t.press("4")
        t.shows(r"\ANO ANSWER", r"\[4 partitions\]", r"^> +7 ")
        node.goes.set()
        t.shows(r"\AHEALTHY")


def a_released_node_gives_its_status_and_a_lost_right_is_told():
    with Played() as node:
        del node.answers["activity"]
        with top(node.address) as t:
            t.shows(r"^NOTE +Only the status is shown: .* older quoitd", r"^  n2 +up +77 ")
            node.old, node.answers["activity"] = [2], node.activity
            t.shows(r"^NOTE +The totals exclude client traffic to n2:", r"^  n1 +up +11 ")
            node.answers["status"] = lambda _: PB.Error(code=DENIED, text=b"it needs monitor")
            t.shows(r"\ANO ANSWER .*it needs monitor")


ODD = [(b"\033]0;x\a\033[31m", 50, 0), ("a\u202eb".encode(), 40, 0), ("漢字かな".encode(), 30, 0),
       (b"\xff" * 399 + b"!", 20, 0)]


def odd_keys_stay_text_and_keep_their_columns():
    def is_aligned(screen):
        """tmux may be asked while it has only the upper part of a frame."""
        wide, narrow = (re.search(f"^  {key}.*? {n} ", screen, re.M)
                        for key, n in (("漢", 30), ("a", 40)))
        return wide and narrow and len(wide[0]) + 4 == len(narrow[0])

    with Played(keys=ODD) as node, top(node.address, size=(100, 40)) as t:
        t.press("3")
        t.shows(re.escape(r"> \x1b]0;x\x07\x1b[31m"), re.escape(r"a\xe2\x80\xaeb"), r"\[3 keys\]")
        wait_until("the wide key keeps its columns", lambda: is_aligned(t.screen()))
        t.press("End", "Enter")
        has("".join(t.shows("with --hex").split()), r"\xff" * 399 + "!")
        t.press("8")
        t.shows(re.escape(r"evil\x1b[2J"))


def a_plain_terminal_gets_ascii_and_no_colour():
    def has_colour(t):
        t.shows("HEALTHY", "FIX")
        return bool(re.search(r"\033\[(\d+;)*3[1-7][;m]", t.screen("-e")))
    with Played(keys=ODD[2:3]) as node:
        with top(node.address) as t:
            check(has_colour(t), "there is colour")
        with top(node.address, LANG="C", NO_COLOR="1") as t:
            check(not has_colour(t), "there is no colour")
            check(t.shows(re.escape(r"> \xe6\xbc\xa2"), "OPS/Sv", "###").isascii(), t.screen())


def any_size_will_do():
    with Played() as node, top(node.address) as t:
        for size in (1, 1), (7, 3), (30, 9):
            t.resize(*size)
            t.press("2", "Enter", "?", "End", "1")
            t.shows(r"\AHEALTHY" if size[0] > 1 else "")
        t.resize(200, 50)
        t.shows("ERRORS/S", "CLIENTS", r"q quit.*\n\Z")


def ctrl_z_gives_the_terminal_back_also_in_the_shell_of_quoit():
    with Played() as node, Tmux(SCRATCH.name, ["bash", "--norc"], PS1="bash> ") as t:
        t.press(f"{QUOIT} -e {node.address} -t 60s", "Enter")
        t.shows("/default>$")
        t.press("top", "Enter")
        t.shows("^> a ")
        t.press("C-z")
        t.shows(r"Stopped[^\0]*^bash>$")
        t.press("fg", "Enter")
        t.shows("^> a ")
        t.press("3")
        t.shows(r"\[3 keys\]")
        t.press("q")
        wait_until("the screen is given back", lambda: t.fact("alternate_on") == "0")
        t.press("help top", "Enter")
        t.shows("Usage: quoit top|--interval")


def every_way_out_restores_the_terminal():
    with Played() as node:
        for how, code in ("q", 0), (CTRL_C, 130), (signal.SIGTERM, 143), (signal.SIGHUP, 129):
            with Terminal(command(node.address)) as t:
                t.until(b"HEALTHY")
                if isinstance(how, str):
                    t.type(how)
                else:
                    t.process.send_signal(how)
                t.until(rb"\033\[\?1049l")
                t.ends(code)


def it_ends_when_its_terminal_vanishes_without_a_signal():
    master, slave = os.openpty()
    with Played() as node, subprocess.Popen(command(node.address), stdin=slave, stdout=slave,
                                            env={**CLEAN, "TERM": "xterm"}) as p:
        try:
            wait_until("it asks", lambda: node.n_asked("status"))
            os.close(master)
            equal(p.wait(START_S), 129)
        finally:
            p.kill()
            os.close(slave)


def what_cannot_work_is_refused_in_a_sentence():
    nobody = f"127.0.0.1:{free_port()}"
    for options, words in ([], INSTEAD), (["--interval", "1ms"], "from 100ms"):
        p = subprocess.run(command(nobody, *options), capture_output=True, env=CLEAN,
                           timeout=START_S)
        equal((p.returncode, p.stdout), (2, b""))
        has(p.stderr, words)
    for term, code in ("dumb", 2), ("no-such", 5), (None, 2), ("xterm", 5):
        with Terminal(command(nobody), TERM=term) as t:
            has(t.until(rb"once\.|QUOIT_ENDPOINTS"), INSTEAD if code == 2 else "no node answers")
            t.ends(code)


if __name__ == "__main__":
    main([a_cluster_is_watched_through_load_a_job_and_deaths, rights_decide_what_is_shown,
          the_overview_has_it_all_in_80_by_24, a_hundred_nodes_scroll_behind_those_in_trouble,
          bounds_in_sentences_need_the_right_to_read,
          keys_sort_choose_and_look_closer, the_choice_stays_with_its_key,
          a_pause_holds_the_figures, keys_answer_while_the_cluster_hangs,
          a_released_node_gives_its_status_and_a_lost_right_is_told,
          odd_keys_stay_text_and_keep_their_columns, a_plain_terminal_gets_ascii_and_no_colour,
          any_size_will_do, ctrl_z_gives_the_terminal_back_also_in_the_shell_of_quoit,
          every_way_out_restores_the_terminal, it_ends_when_its_terminal_vanishes_without_a_signal,
          what_cannot_work_is_refused_in_a_sentence], sys.argv[4:])
