#!/usr/bin/python3
"""An operator asks what is hot, what was slow and who is connected, while clients load three nodes
with TLS. A rate is only waited for: how high it gets depends on the machine.
The cases are one story: they run in their order.

    test_hot.py QUOITD QUOIT PROTO_DIR ROOT [NAME...]       prints TAP
"""

import base64
import collections
import contextlib
import json
import os
import re
import resource
import signal
import subprocess
import sys
import unicodedata
from pathlib import Path

import rig
import doors
from doors import READ, WRITE, grant, refused
from fake_node import FakeNode
from harness import START_S, check, chosen, equal, has, run_all, wait_until
from json_reference import documented
from partition_nodes import ERROR, NOT_FOUND, USAGE, row

QUOIT, PROTO, ROOT = (Path(a).resolve() for a in sys.argv[2:5])
DENIED = 7
HOSTILE = b"<script>\x1b[2J\t\n" + "\u202e".encode() + b"\xff"
ESCAPED = r"<script>\x1b[2J\x09\x0a\xe2\x80\xae\xff"
TRACE = "4bf92f3577b34da6a3ce929d0e0e4736"


class Secure(rig.Cluster):
    @contextlib.contextmanager
    def load(self, *options):
        """A `quoit bench` that goes on while the `with` lasts."""
        with subprocess.Popen(
                [QUOIT, "-e", f"{self.host}:{self.clients[0]}", "--tls", self.folder_of("root"),
                 "bench", "-t", "60s", "--rate", "300", "--clients", "4", "--duration", "10m",
                 "--reads", "95", *options],
                stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
                env=rig.ENV) as bench:
            try:
                yield
            finally:
                bench.kill()

    def until(self, line, pattern, user="root"):
        """The first screen that has the pattern. Each must fit a terminal, and be plain text."""
        screens = []

        def shows():
            p = self.quoit(0, "-t", "60s", *line.split(), user=user)
            equal((p.returncode, p.stderr), (0, ""), line)
            for text in p.stdout.split("\n"):
                check(text.isprintable(), f"{line} prints {text!r}")
                check("json" in line or columns(text) <= 80, f"{line} is too wide:\n{p.stdout}")
            screens.append(p.stdout)
            return re.search(pattern, p.stdout, re.M | re.S)
        try:
            wait_until(f"`{line}` shows {pattern}", shows)
        except AssertionError as error:
            raise AssertionError(f"{error}\n{''.join(screens[-1:])}") from None
        return screens[-1]

    def until_told(self, line, condition):
        told = []
        wait_until(f"`{line}` tells it",
                   lambda: told.append(self.told(line)) or condition(told[-1]))
        is_as_documented(told[-1])
        return told[-1]


def columns(text):
    return sum(1 + (unicodedata.east_asian_width(c) in "WF") for c in text)


def words(screen):
    return " ".join(screen.split())


def is_as_documented(told):
    rates, rows = documented(ROOT, "Rates"), documented(ROOT, "Activity")
    kinds = {str: "string", bool: "boolean", int: "integer", float: "number", list: "array"}
    check(set(told) <= set(rows), told)
    for part, entries in told.items():
        for entry in entries if isinstance(entries, list) else []:
            wanted = {name.split(".")[1]: kind for name, kind in rows.items()
                      if name.startswith(part + "[].")}
            wanted |= {} if part in ("findings", "slow", "clients") else rates
            equal({name.removesuffix("_b64") for name in entry}, set(wanted), part)
            for name, value in entry.items():
                kind = wanted[name.removesuffix("_b64")]
                check(kind.endswith("?") if value is None else kinds[type(value)] in kind,
                      f"{part}[].{name} is {value!r}")


def an_idle_cluster_says_so(c):
    equal(c.run("admin hot partitions"), "IDLE    no requests in the last 2 s\n")
    equal(c.run("admin slow"), "NONE    no request is known to have taken 200 ms or more\n")
    equal(list(c.told("admin hot keys")), ["epoch", "now_ms", "total", "nodes", "findings", "keys"])


def the_hottest_key_of_a_bench_is_named_with_its_cure(c):
    with c.load("--keys", "4", "--distribution", "zipf"):
        told = c.until_told("admin hot", lambda t: t["findings"] and t["keys"][0]["finding"] and
                            t["partitions"][0]["partition"] == t["keys"][0]["partition"])
        key = told["keys"][0]["key"]
        equal(told["keys"][0]["partition"], c.told("where", key)["partition"])
        equal([(b["bucket"], b["share"]) for b in told["buckets"]], [("default", 1)])
        equal([u["user"] for u in told["users"]], ["root"])
        screen = c.until("admin hot",
                         f"^HOT +one key is hot.*^WRONG +one key: key {key} in default")
        has(words(screen), "TO DO cache its value client-side")
        equal(re.findall(r"^ *([A-Z]+) .*READ/S", screen, re.M), ["KEY", "PART", "BUCKET", "USER"])
        screen = c.until("admin hot keys --limit 1", f"^{key} +default [^\n]* one key$")
        equal(len(re.findall("^bench:", screen, re.M)), 1)


def each_ranking_has_its_own_first(c):
    with c.client(1) as client:
        def first(by):
            for _ in range(3):
                client.put(b"written", b"v")
            client.put(b"large", bytes(20000))
            for _ in range(9):
                client.get(b"read")
            return [k["key"] for k in c.told(f"admin hot keys --limit 1 --by {by}")["keys"]]
        for by, key in ("writes", "written"), ("bytes", "large"), ("reads", "read"):
            wait_until(f"{key} is first by {by}", lambda: first(by) == [key])


def a_busy_range_is_shown_by_its_bounds_and_its_cure_works(c):
    c.create("orders --by range --at g,n")
    with c.load("-b", "orders", "--prefix", "h", "--keys", "300"):
        screen = c.until("admin hot partitions -b orders", r"g \.\. n [^\n]* many keys$")
        has(screen, "HOT     one partition is hot")
        told = c.until_told("admin hot partitions", lambda t: t["partitions"] and
                            t["partitions"][0]["records"] == 300)["partitions"][0]
        equal((told["bucket"], told["start"], told["end"], told["shown"], sorted(told["nodes"])),
              ("orders", "g", "n", "g .. n", ["n0", "n1", "n2"]))
        cure = re.search("TO DO quoit (admin partitions split .*? --parts [0-9]+)", words(screen))
        c.run(cure[1], "--dry-run")


def a_strong_bucket_is_counted_and_bucket_leaves_the_others_out(c):
    c.create("bank --kind strong")
    with c.load("-b", "bank", "--prefix", "till", "--keys", "1", "--write", "add"):
        c.until_told("admin hot keys", lambda t: t["keys"] and t["keys"][0]["bucket"] == "bank" and
                     t["keys"][0]["writes_per_s"] > 0 and t["keys"][0]["share"] > 0.8)
        check("till" not in c.until("admin hot -b default", "nothing is hot in bucket default"), "")
        equal(list(c.told("admin hot -b bank"))[4:], ["findings", "keys", "partitions"])


def a_user_sees_only_the_keys_and_bounds_that_it_may_read(c):
    c.create("private --by range --at secret-a,secret-z")
    bucket = c.told("admin bucket show private")["id"]
    c.add_user("watcher", roles=["monitor"])
    c.add_user("partly", grant(READ, bucket, b"open"), roles=["monitor"])
    c.add_user("stranger", roles=["reader"])
    with c.load("-b", "private", "--prefix", "secret-k", "--keys", "1"), \
            c.load("-b", "private", "--prefix", "open", "--keys", "1"):
        both = r'(?=.*"key":"open)(?=.*"key":"secret-k).*"end":"secret-z"'
        c.until("admin hot -b private -o jsonl", both)
        hidden = r'"key":null,"shown":null,"hidden":true'
        for user, line, pattern, unseen in [
                ("watcher", "-o jsonl", hidden + ".*" + hidden, "secret|open"),
                ("watcher", "", r"^\(hidden\) +private .*key \(hidden\).*lack the", "secret|open"),
                ("partly", "-o jsonl", f'(?=.*{hidden}).*"key":"open', "secret")]:
            screen = c.until("admin hot -b private " + line, pattern, user)
            check(not re.search(unseen, screen), f"{user} sees\n{screen}")
    for verb in "hot", "slow", "clients":
        p = c.quoit(0, "admin", verb, user="stranger")
        equal((p.returncode, p.stdout), (DENIED, ""))
        has(p.stderr, "monitor")


def a_request_counts_for_who_is_logged_in_and_a_refused_one_for_nobody(c):
    for user in "early", "late":
        c.add_user(user, grant(READ | WRITE, prefix=b"granted"), password="secret")
    with c.client(0, "early", password="secret") as client:
        def is_told():
            refused(doors.DENIED, client.get, b"forbidden")
            client.put(b"granted", b"1")
            told = c.told("admin hot --limit 1000")
            writers = {user["user"] for user in told["users"] if user["writes_per_s"]}
            check("early" not in writers, "a write counts for the user before")
            check("forbidden" not in [key["key"] for key in told["keys"]], "a refused key is told")
            return "late" in writers
        client.get(b"granted")
        client.login(b"late", b"secret")
        wait_until("the writes are told", is_told)


def stored_bytes_stay_text_and_long_ones_are_cut(c):
    c.create("odd --by range --hex --at", HOSTILE.hex())
    bucket = c.told("admin bucket show odd")["id"]
    wide = "\u6f22" * 120 + ":end"
    with c.client(0) as client:
        client.call(hello={"protocol": 1, "client": b"<script>" * 8})

        def is_listed():
            for key in HOSTILE, wide.encode():
                client.get(key, bucket=bucket)
            screens[:] = c.until("admin hot -b odd", ""), c.told("admin hot -b odd")
            return ":end" in screens[0] and "<script>" in screens[0] and screens[1]["keys"][1:]
        screens = []
        wait_until("both keys are listed", is_listed)
        row(screens[0], "\u6f22+\\.\\.\\.\u6f22+:end", "odd", ".*")
        is_as_documented(screens[1])
        equal({k["shown"]: (k.get("key"), k.get("key_b64")) for k in screens[1]["keys"]},
              {wide: (wide, None), ESCAPED: (None, "PHNjcmlwdD4bWzJKCQrigK7/")})
        c.until("admin clients", r"<scr\S*\.\.\.\S*ipt>")


def connections_are_listed_for_all_nodes_or_one(c):
    with c.client(1) as busy, c.client(1) as quiet, c.client(2, "watcher") as other:
        for client in *[busy] * 30, quiet, other:
            client.ping()
        address = "%s:%d" % busy.socket.getsockname()
        told = c.until_told("admin clients", lambda t: t["clients"][0]["address"] == address)
        equal([told["clients"][0][name] for name in ("node", "user", "tls", "requests")],
              ["n1", "root", True, 30])
        row(c.until("admin clients n2", r"\A\d+ connections? to n2$.*watcher"),
            "n2", r"\S+", "watcher", "-", "yes", ".*")
        equal({k["node"] for k in c.told("admin clients n1")["clients"]}, {"n1"})
        screen = c.until("admin clients --limit 1", r"to 3 nodes; only the first 1 .*--limit")
        equal(re.findall(r"^n\d +(\S+)", screen, re.M), [address])


def a_stopped_node_is_named_and_so_is_the_request_that_waited_for_it(c):
    with c.client(0) as client:
        c.processes[2].send_signal(signal.SIGSTOP)
        try:
            os.waitid(os.P_PID, c.processes[2].pid, os.WSTOPPED)  # until then it may still answer
            request = client.request(put={"key": {"partition_key": HOSTILE}, "level": "LEVEL_ALL"})
            request.trace_id = bytes.fromhex(TRACE)
            client.send(request)
            for verb in "hot", "slow", "clients":  # each waits for n2 longer than is slow
                has(words(c.until("admin " + verb, "")), "NOTE no answer from n2, so")
        finally:
            c.processes[2].send_signal(signal.SIGCONT)
        client.receive()
    screen = c.until("admin slow", "trace " + TRACE)
    has(screen, "SLOW ")
    check(re.search(r"put +<script>[^\n]* default +n0 +root\n[^\n]*replica [^\n]*\(n2\)", screen),
          screen)
    told = c.until_told(f"admin slow --trace 00-{TRACE}-00f067aa0ba902b7-01", lambda t: t["slow"])
    equal([(s["shown"], s["waited_for"]) for s in told["slow"]], [(ESCAPED, "n2")])
    has(c.run("admin slow --trace", "1" * 32), "NONE    no request with this trace id")
    check("script" not in c.until("admin slow", r"put +\(hidden\).*lack the", "watcher"), "a key")
    c.settle()


def a_dead_node_is_named(c):
    c.stop([2], signal.SIGKILL)
    has(c.run("admin hot"), "no answer from n2")

    def fail_once():
        c.quoit(0, "put", "k", "v", "-c", "all", "-t", "1s")
        return c.told("admin hot")["nodes"]
    wait_until("errors are told", lambda: any(n["errors_per_s"] for n in fail_once()))
    equal({n["node"]: n["heard"] for n in c.told("admin hot")["nodes"]}["n2"], False)
    has(c.run("admin clients n2"), "The connections to n2 are not known")
    c.start([2])
    c.settle()


@contextlib.contextmanager
def recording(c, file, *more, user="root", **how):
    """It has begun, and goes on until Ctrl-C."""
    with subprocess.Popen(
            [QUOIT, "-e", f"{c.host}:{c.clients[1]}", "--tls", c.folder_of(user), "-t", "60s",
             "admin", "hot", "--record", file, "--duration", "1h", *more],
            stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, env={}, **how) as p:
        try:
            wait_until("the recording has begun", lambda: file.exists() and file.stat().st_size)
            yield p
        finally:
            p.kill()


def recorded(p, file):
    """Ends it. Returns stderr, and the number of requests by what they were."""
    p.send_signal(signal.SIGINT)
    said = words(p.communicate()[1])
    equal(p.returncode, 0, said)
    counts = collections.Counter()
    for line in map(json.loads, file.read_text().splitlines()[1:]):
        counts[tuple(v for k, v in line.items() if k != "count")] += line["count"]
    return said, counts


def a_recording_has_cold_keys_and_scans_as_far_as_its_user_may_read(c):
    c.create("taped --by range --at g,n --kind strong")
    c.add_user("taper", grant(READ, c.told("admin bucket show taped")["id"], b"h"),
               roles=["monitor"])
    whole, part = c.root / "whole.sample", c.root / "part.sample"
    with recording(c, whole, "-b", "taped") as one, recording(c, part, user="taper") as other:
        c.run("put -b taped --hex", HOSTILE.hex(), "v")
        c.run("txn -b taped", stdin="put hal 123\nput zoe 1\n")
        c.run("get -q -b taped", *(f"cold{i}" for i in range(300)), ok=NOT_FOUND)
        c.run("ls -b taped --start b --end p")
        c.run("count -b taped ha")
        c.run("put elsewhere v")
        said, counts = recorded(one, whole)
        said_part, counts_part = recorded(other, part)
    wanted = {("write", "taped", base64.b64encode(HOSTILE).decode(), 1),
              ("write", "taped", "hal", 3), ("write", "taped", "zoe", 1),
              ("scan", "taped", "b", "p"), ("scan", "taped", "ha")}
    wanted |= {("read", "taped", f"cold{i}", 0) for i in range(300)}
    check(all(line[2].startswith("h") for line in counts_part), counts_part)
    check(set(counts) <= wanted, set(counts) - wanted)
    if "no answer" not in said + said_part:  # a busy machine may hold a node up
        equal(wanted - set(counts), set(), "missing")
        equal(len(counts_part), 2, counts_part)
        has(said_part, "for keys that you may not read")
        equal(c.told("simulate", whole, "range")["requests"], counts.total())
    equal(whole.stat().st_mode & 0o777, 0o600)


def a_recording_that_fills_its_disk_keeps_whole_lines(c):
    def limit():
        signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
        resource.setrlimit(resource.RLIMIT_FSIZE, (1000, 1000))
    file = c.root / "cut.sample"
    with recording(c, file, "-b", "default", preexec_fn=limit, restore_signals=False) as p, \
            c.load("--keys", "50"):
        has(words(p.communicate()[1]), "What it has so far can be used")
        equal(p.returncode, ERROR)
    check(c.told("simulate", file, "range")["requests"] > 0, file.read_text())
    older = file.read_bytes().ljust(1000, b"\n")
    file.write_bytes(older)
    appending = os.open(file, os.O_WRONLY | os.O_APPEND)  # as a shell opens it for >>
    done = subprocess.run(
        [QUOIT, "-e", f"{c.host}:{c.clients[1]}", "--tls", c.folder_of("root"), "-t", "60s",
         "admin", "hot", "--record", "-"], stdout=appending, stderr=subprocess.PIPE, env={},
        preexec_fn=limit, restore_signals=False)
    os.close(appending)
    equal((done.returncode, file.read_bytes()), (ERROR, older))


def an_older_node_is_told_of_in_a_sentence(c):
    with FakeNode(c.pb, {}) as node:
        for verb in "hot", "slow", "clients":
            p = subprocess.run([QUOIT, "admin", verb, "--direct", "-e", node.address], env=rig.ENV,
                               capture_output=True, text=True, timeout=START_S)
            equal((p.returncode, p.stdout), (ERROR, ""))
            has(words(p.stderr), f"{node.address} runs an older quoitd, which cannot report this")


def a_wrong_input_is_told_what_to_type(c):
    c.refuses([
        ("admin hot key", USAGE, "there are keys, partitions, buckets and users"),
        ("admin hot keys users", USAGE, "Usage: quoit admin hot"),
        ("admin hot --by range", USAGE, "it is requests, reads, writes or bytes"),
        ("admin hot --limit 0", USAGE, "1000"),
        ("admin hot users -b bank", USAGE, "--bucket goes with keys and partitions"),
        ("admin hot -o raw", USAGE, "json"),
        ("admin hot keys --record x", USAGE, "--record shows no list"),
        ("admin hot --duration 1s", USAGE, "goes with --record"),
        ("admin hot --record /", ERROR, "cannot write /: Is a directory"),
        ("admin slow --by reads", USAGE, "does not take --by"),
        ("admin slow --trace 4bf9", USAGE, "32 hexadecimal digits"),
        ("admin clients -b bank", USAGE, "a connection has none"),
        ("admin clients n\x1b9", NOT_FOUND, "no member is named"),
        ("admin bucket create x --by reads", USAGE, "it is range, list, hash or time"),
    ])


def main():
    tests = [an_idle_cluster_says_so, the_hottest_key_of_a_bench_is_named_with_its_cure,
             each_ranking_has_its_own_first,
             a_busy_range_is_shown_by_its_bounds_and_its_cure_works,
             a_strong_bucket_is_counted_and_bucket_leaves_the_others_out,
             a_user_sees_only_the_keys_and_bounds_that_it_may_read,
             a_request_counts_for_who_is_logged_in_and_a_refused_one_for_nobody,
             stored_bytes_stay_text_and_long_ones_are_cut,
             connections_are_listed_for_all_nodes_or_one, a_wrong_input_is_told_what_to_type,
             a_recording_has_cold_keys_and_scans_as_far_as_its_user_may_read,
             a_recording_that_fills_its_disk_keeps_whole_lines,
             an_older_node_is_told_of_in_a_sentence,
             a_stopped_node_is_named_and_so_is_the_request_that_waited_for_it, a_dead_node_is_named]
    with Secure(3, tls=True, steward_every="1h", slow_request="200ms") as c:
        return run_all(chosen(tests, sys.argv[5:], is_story=True), c)


if __name__ == "__main__":
    sys.exit(main())
