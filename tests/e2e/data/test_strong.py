#!/usr/bin/python3
"""Strong buckets through the command, on one node, on three and on five: conditions, counters,
locks, and what becomes of them when nodes fail.

    test_strong.py QUOITD QUOIT PROTO [CASE...]        prints TAP
"""

import json
import os
import pty
import re
import select
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from pathlib import Path

import rig
from client import load_schemas
from fake_node import CUT, FakeNode
from harness import START_S, check, chosen, equal, free_port, has, run_all, wait_until

QUOIT, PROTO = (Path(a).resolve() for a in sys.argv[2:4])
SCRATCH = tempfile.TemporaryDirectory(prefix="quoit-strong-")
OK, ERROR, USAGE, NOT_FOUND, CONFLICT, UNREACHABLE, UNKNOWN, NO_QUORUM = 0, 1, 2, 3, 4, 5, 6, 8
PARTIAL, LOST = 10, 12
UNKNOWN_OUTCOME_CODE = 12  # on the wire
pb = load_schemas(PROTO, Path(SCRATCH.name))
ENV = {**rig.ENV, "QUOIT_BUCKET": "s",
       "QUOIT_TIMEOUT": "30s"}
# Says that it runs, and runs until its standard input ends.
HOLD = ["sh", "-c", "echo $$; exec cat"]
# Ignores TERM, like the orphan that it leaves in a session of its own. Prints both ids.
STUBBORN = ["sh", "-c", "trap '' TERM; (setsid sleep 600 & echo $!); echo $$; exec sleep 600"]
# Prints the id of its parent, then the number of each signal, until its standard input ends.
TELLER = [sys.executable, "-Sc", """import os, signal as s
told = {s.SIGHUP, s.SIGINT, s.SIGQUIT, s.SIGTERM, s.SIGUSR1, s.SIGUSR2}
s.pthread_sigmask(s.SIG_BLOCK, told)
os.write(1, b"%d\\n" % os.getppid())
import select
while not select.select([0], [], [], 0)[0]:
    if got := s.sigtimedwait(told, 0.02):
        os.write(1, b"%d\\n" % got.si_signo)"""]


def command(to, *args):
    """to: a cluster or an address."""
    where = to.endpoints if isinstance(to, rig.Cluster) else to
    return [str(QUOIT), "-e", where, *args]


def quoit(to, *args, ok=OK, stdin=""):
    p = subprocess.run(command(to, *args), capture_output=True, text=True, timeout=START_S, env=ENV,
                       input=stdin, errors="surrogateescape")
    check(p.returncode in (ok if isinstance(ok, tuple) else (ok,)),
          f"{args} exits {p.returncode}, not {ok}, and says {p.stderr!r}")
    return p


def told(to, *args, **how):
    return json.loads(quoit(to, *args, "-o", "json", **how).stdout)


@contextmanager
def started(to, *args, **how):
    with subprocess.Popen(command(to, *args), env=ENV, text=True, stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE, stderr=subprocess.PIPE, **how) as p:
        try:
            yield p
        finally:
            p.kill()


def line_of(pipe):
    """Byte by byte, so that select sees what is left."""
    line = b""
    while not line.endswith(b"\n"):
        check(select.select([pipe], [], [], START_S)[0], f"no line, only {line!r}")
        byte = os.read(pipe.fileno(), 1)
        check(byte, f"the output ends with {line!r}")
        line += byte
    return line.decode()


def ends(p, code):
    got = p.wait(START_S)
    said = p.stderr.read()
    equal(got, code, f"exit code after {said!r}")
    return said


def runs(pid):
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2][0] != "Z"
    except (FileNotFoundError, ProcessLookupError):
        return False


def together(n, work):
    with ThreadPoolExecutor(n) as pool:
        return list(pool.map(work, range(n)))


def on(*sizes):
    def decorate(test):
        def run(clusters):
            for size in sizes:
                test(clusters(size))
        run.__name__ = test.__name__
        return run
    return decorate


# ---- conditions and counters -----------------------------------------------------------------


@on(1)
def a_bucket_has_its_kind_for_good(c):
    kinds = {b["bucket"]: b["kind"] for b in told(c, "admin", "bucket", "list")["buckets"]}
    equal(kinds, {"default": "lww", "s": "strong"})
    check(re.search(r"^s +\d+ +strong ", quoit(c, "admin", "bucket").stdout, re.M), "its row")
    quoit(c, "admin", "bucket", "create", "s", "--kind", "strong")
    quoit(c, "admin", "bucket", "create", "s", ok=9)
    equal(told(c, "admin", "bucket", "set", "s", "--ttl", "never")["kind"], "strong")


@on(1, 3, 5)
def a_write_is_done_only_if_its_condition_holds(c):
    has(quoit(c, "put", "k", "a", "--if-present", ok=CONFLICT).stderr, "does not exist")
    first = told(c, "put", "k", "a", "--if-absent")
    equal((first["done"], first["existed"]), (True, False))
    for condition in ["--if-absent"], ["--if-value", ""], ["--if-version", "1"]:
        for write in ["put", "k", "b"], ["del", "k"]:
            no = told(c, *write, *condition, ok=CONFLICT)
            equal((no["done"], no["value"], no["version"]), (False, "a", first["version"]))
    equal(quoit(c, "get", "k", "--with-version").stdout, first["version"] + "\na")
    second = quoit(c, "put", "k", "a", "--if-version", first["version"], "--with-version").stdout
    equal(quoit(c, "put", "k", "c", "--if-version", first["version"], "--with-version",
                ok=CONFLICT).stdout, second + "a")
    quoit(c, "put", "k", "", "--if-version", str(int(second[:16], 16)))
    quoit(c, "put", "k", "d", "--if-value", "")
    quoit(c, "del", "k", "--if-value", "d")
    no = told(c, "del", "k", "--if-value", "d", ok=CONFLICT)
    equal((no["existed"], "value" in no, "version" in no), (False, False, False))


@on(3)
def get_and_set_tells_what_was_there(c):
    equal(quoit(c, "put", "g", "one", "--get").stdout, "")
    equal(quoit(c, "put", "g", "two", "--get").stdout, "one")
    equal(quoit(c, "put", "g", "no", "--get", "--if-absent", ok=CONFLICT).stdout, "two")
    equal(quoit(c, "put", "g", "no", "--if-absent", ok=CONFLICT).stdout, "")
    equal(told(c, "put", "g", "three", "--get")["old_value"], "two")
    equal(quoit(c, "del", "g", "--get").stdout, "three")
    equal(told(c, "del", "g")["existed"], False)
    has(quoit(c, "del", "g", "-v").stderr, "did not exist")
    quoit(c, "put", "g", "four")
    equal(told(c, "del", "g")["existed"], True)
    quoit(c, "put", "g", "five")
    lines = quoit(c, "del", "g", "never", "-o", "jsonl").stdout.splitlines()
    equal([json.loads(line)["existed"] for line in lines], [True, False])
    has(quoit(c, "del", "g", "never", "-v").stderr, "0 keys deleted, 2 not found")
    check("existed" not in told(c, "del", "g", "-b", "default"), "lww does not know")


@on(1)
def stored_bytes_stay_text(c):
    quoit(c, "put", "bytes", "--hex-value", "1b5b324aff000a")
    for args in ["put", "bytes", "v", "--if-absent"], ["lock", "bytes", "--no-wait", "--", "true"]:
        has(quoit(c, *args, ok=CONFLICT).stderr.lower(), r'"\x1b[2j\xff\x00\x0a"')
    equal(told(c, "del", "bytes", "--if-absent", ok=CONFLICT)["value_b64"], "G1sySv8ACg==")
    quoit(c, "del", "bytes", "--hex-value", "--if-value", "1b5b324aff000a")


@on(3)
def a_counter_is_a_number_of_64_bits(c):
    equal(quoit(c, "add", "n", "-5").stdout, "-5\n")
    equal(told(c, "add", "n", "+7", "--if-value", "-5")["value"], "2")
    equal(quoit(c, "add", "n", "1", "--if-absent", ok=CONFLICT).stdout, "")
    has(quoit(c, "add", "n", str(2**63 - 2), ok=ERROR).stderr, "nothing was written")
    equal(quoit(c, "add", "n", str(2**63 - 3)).stdout, f"{2**63 - 1}\n")
    equal(quoit(c, "add", "n", str(-2**63)).stdout, "-1\n")
    with open("/dev/full", "w") as full:
        p = subprocess.run(command(c, "add", "n", "1"), env=ENV, stdout=full,
                           stderr=subprocess.DEVNULL, timeout=START_S)
    equal((p.returncode, quoit(c, "get", "n").stdout), (PARTIAL, "0"), "done, and not printed")
    quoit(c, "put", "n", "ten")
    has(quoit(c, "add", "n", "1", ok=ERROR).stderr, "nothing was written")
    equal(quoit(c, "get", "n").stdout, "ten")


@on(3)
def a_time_to_live_is_set_kept_and_taken_away(c):
    def moment():
        return told(c, "ttl", "t")["expires_ms"]
    quoit(c, "expire", "t", "1h", ok=NOT_FOUND)
    quoit(c, "persist", "t", ok=NOT_FOUND)
    first = told(c, "add", "t", "1", "--ttl", "1h", "--keep-ttl")["expires_ms"]
    for write in "add t 1 --ttl 9h --keep-ttl", "add t 1", "put t 7 --keep-ttl":
        quoit(c, *write.split())
        equal(moment(), first, write)
    quoit(c, "expire", "t", "2h", "--if-value", "6", ok=CONFLICT)
    quoit(c, "expire", "t", "2h", "--if-value", "7")
    check(moment() >= first + 3_599_000, "an hour more")
    quoit(c, "persist", "t")
    equal((moment(), quoit(c, "get", "t").stdout), (None, "7"))
    quoit(c, "expire", "t", "1ms")
    wait_until("the key is free", lambda: quoit(c, "put", "t", "new", "--if-absent",
                                                ok=(OK, CONFLICT)).returncode == OK)


@on(1)
def an_lww_bucket_refuses_and_names_the_cure(c):
    for line, cure in [("put k v --if-absent", "quoit put -b"), ("del k --get", "quoit del -b"),
                       ("add k 1", "quoit add -b"), ("expire k 1h", "put --ttl 10m"),
                       ("persist k", "put --ttl never"), ("lock k -- true", "quoit lock -b locks"),
                       ("bench --write cas", "quoit bench -b")]:
        said = quoit(c, "-b", "default", *line.split(), ok=ERROR).stderr
        for part in cure, "--kind strong", "nothing was written":
            has(said, part)
    equal(quoit(c, "count", "-b", "default").stdout, "0\n")
    for line in "lock k -- true", "put k v --if-absent":
        has(quoit(c, "-b", "new", *line.split(), ok=ERROR).stderr, "create new --kind strong`")
    has(quoit(c, "-b", "new", "put", "k", "v", ok=ERROR).stderr, "create new`")


def mistakes_are_told_before_anything_is_sent(_):
    nobody = f"127.0.0.1:{free_port()}"
    for line, sentence in [
            ("put k v --if-absent --if-value a", "one condition"),
            ("put k v --if-version=", "--if-absent"), ("put k v --if-version 0", "fencing token"),
            ("put k v --if-version 0123456789012345", "fencing token"),
            (f"put k v --if-version {2**64}", "fencing token"),
            ("put k v --get --repeat", "never applied twice"), ("put - --if-absent", "one key"),
            ("del a b --if-value x", "one key"), ("del - --get", "one key"),
            ("del k --all --if-present", "not for a range"), ("get a b --with-version", "jsonl"),
            ("del k --hex-value", "--if-value"), ("del k --hex-value --if-value x", "hexadecimal"),
            ("lock k ls -l", "the command of a lock"),
            ("del k -5", "unknown option"), ("add k 1.5", "whole number"),
            (f"add k {2**63}", "64 bits"), ("add n4", "admin add"), ("add n4 n5 n6", "admin add"),
            ("add n4 --yes", "admin add"), ("expire k -1", "quoit persist"),
            ("getset k v", "put --get"), ("incr k", "quoit add"),
            ("lock k true", "then `--`"), ("lock -- sh true", "one NAME"), ("lock k --", "COMMAND"),
            ("lock k --ttl 2s -- true", "at least 3s"), ("lock k --ttl never -- true", "at least"),
            ("lock k --wait 1s --no-wait -- true", "not both"),
            ("admin bucket create b --kind weak", "lww or strong"),
            ("admin bucket set b --kind strong", "cannot be changed"),
            ("bench --write get", "put, add, cas or transfer"),
            ("bench --write transfer --keys 1", "--keys 2"),
            ("bench --write transfer --ttl 1h", "leave out --ttl"),
            ("bench --mix d --write cas", "inserts")]:
        has(quoit(nobody, *line.split(), ok=USAGE).stderr, sentence)
    quoit(nobody, "lock", "k", "--", "true", ok=UNREACHABLE)


@on(1, 3, 5)
def concurrent_adds_each_get_a_sum_of_their_own(c):
    def count(i):
        node = f"127.0.0.1:{c.clients[i % len(c.clients)]}"
        return [int(quoit(node, "--direct", "add", "sum", "1").stdout) for _ in range(8)]
    equal(sorted(sum(together(5, count), [])), list(range(1, 41)))


@on(1)
def an_import_skips_what_has_expired_and_warns_of_the_rest(c):
    quoit(c, "admin", "bucket", "create", "restored", "--kind", "strong")
    line = json.dumps({"key": "lock", "value": "old", "expires_ms": 10**12})
    quoit(c, "put", "-b", "restored", "lock", "held")
    p = quoit(c, "import", "-b", "restored", "-o", "json", "-", stdin=line)
    equal([json.loads(p.stdout)[name] for name in ("records", "records_skipped")], [0, 1])
    has(" ".join(p.stderr.split()), "may overwrite locks")
    equal(quoit(c, "get", "-b", "restored", "lock").stdout, "held")
    quoit(c, "del", "-b", "restored", "lock")
    check("locks" not in quoit(c, "import", "-b", "restored", "-", stdin=line).stderr, "if empty")


@on(1, 3)
def the_other_verbs_work_as_in_any_bucket(c):
    lines = [f"m:{i:02}\tv{i}" for i in range(40)]
    for _ in range(2):
        quoit(c, "import", "-", stdin="m:00\tearlier\n" + "\n".join(lines[:30]) + "\n")
    quoit(c, "put", "-", stdin="\n".join(lines[30:]) + "\n")
    equal(sorted(x for x in quoit(c, "export").stdout.splitlines() if x.startswith("m:")), lines)
    equal(quoit(c, "get", "m:01", "m:39").stdout, "m:01\tv1\nm:39\tv39\n")
    listed = json.loads(quoit(c, "ls", "m:07", "-o", "jsonl").stdout)
    equal(listed["key"], "m:07")
    quoit(c, "del", "m:01", "m:02", "m:none")
    equal(quoit(c, "count", "m:").stdout, "38\n")
    equal(told(c, "del", "--prefix", "m:", "--yes")["deleted"], 38)
    equal(quoit(c, "ls", "m:").stdout, "")
    for sort in "bac":
        quoit(c, "add", "room", "1", "--sort", sort, "--if-absent")
    equal(quoit(c, "scan", "room", "--from", "b").stdout, "b\t1\nc\t1\n")
    equal(told(c, "del", "room", "--all")["deleted"], 3)
    equal(len(told(c, "where", "room")["owners"]), len(c.clients))


@on(3)
def bench_adds_and_compares(c):
    def bench(write, *args):
        return told(c, "bench", "--write", write, "--prefix", write + ":", "--reads", "0", "--keys",
                    "1", "--warmup", "0", "--duration", "200ms", "--assert", "errors=0", *args)
    n_added = bench("add", "--clients", "4")["ops"]
    check(n_added <= int(quoit(c, "get", "add:" + "0" * 12).stdout) <= n_added + 4, "the sum")
    equal(bench("cas", "--clients", "1")["conflicts"], 0)
    check(bench("cas", "--clients", "4")["conflicts"] > 0, "clients of one key meet")


@on(3)
def bench_transfers_and_keeps_the_sum(c):
    def bench(*args):
        return ("bench", "--write", "transfer", "--prefix", "acct:", "--keys", "3", "--clients",
                "4", "--threads", "2", "--warmup", "0", "--duration", "200ms", *args)
    accounts = [f"acct:{i:012}" for i in range(3)]
    quoit(c, "put", accounts[0], "no number")
    has(quoit(c, *bench("--no-load"), ok=ERROR).stderr, "holds no balance")
    quoit(c, "del", accounts[0])
    empty = json.loads(quoit(c, *bench("--no-load", "--reads", "0", "-o", "json"), ok=ERROR).stdout)
    check(empty["refused"] >= 4, "an empty account pays nothing")
    equal((empty["ops"], empty["errors"], empty["sum_after"]), (0, 0, 0))
    got = told(c, *bench("--reads", "0", "--assert", "errors=0,sum_before=3000,sum_after=3000"))
    check(4 * got["client_ops_min"] <= got["ops"] + got["refused"] <= 4 * got["client_ops_max"]
          and got["client_ops_min"] > 0 and got["wait_max_us"] >= got["max_us"], str(got))
    balances = [quoit(c, "get", key).stdout for key in accounts]
    check(balances != ["1000\n"] * 3 and sum(map(int, balances)) == 3000, str(balances))
    has(quoit(c, *bench("--no-load", "--reads", "100")).stdout, "was 3000, and is 3000")
    equal([quoit(c, "get", key).stdout for key in accounts], balances)


# ---- locks -----------------------------------------------------------------------------------


@on(1, 3, 5)
def holders_of_a_lock_take_turns_with_growing_tokens(c):
    log = c.root / "turns"
    note = f"echo $QUOIT_FENCING_TOKEN >>{log}"
    script = f'{note}; "$@" >/dev/null; {note}'
    together(4, lambda _: [quoit(c, "lock", "turns", "--", "sh", "-c", script, "sh",
                                 *command(c, "get", "turns")) for _ in range(3)])
    tokens = [int(line) for line in log.read_text().split()]
    equal((len(set(tokens)), len(tokens), tokens), (12, 24, sorted(tokens)))
    quoit(c, "get", "turns", ok=NOT_FOUND)


@on(1)
def a_lock_ends_as_its_command_does(c):
    for words, code in [(["sh", "-c", "exit 42"], 42), (["sh", "-c", "kill -USR1 $$"], 138),
                        (["/nowhere"], 127), (["/dev/null"], 126)]:
        quoit(c, "lock", "ends", "--no-wait", "--", *words, ok=code)
    equal(quoit(c, "lock", "ends", "--", "cat", "-", stdin="in").stdout, "in")
    state = ["grep", "^Sig[BI]", "/proc/self/status"]
    equal(quoit(c, "lock", "ends", "--", *state).stdout, subprocess.check_output(state, text=True))
    name, token, version = quoit(c, "lock", "ends", "--", "printenv", "QUOIT_LOCK",
                                 "QUOIT_FENCING_TOKEN", "QUOIT_LOCK_VERSION").stdout.split()
    equal((name, int(token)), ("ends", int(version[:16], 16)))


@on(3)
def a_waiter_names_the_holder_and_follows_it(c):
    with started(c, "lock", "w", "--", *HOLD) as holder:
        line_of(holder.stdout)
        for how in ["--no-wait"], ["--wait", "50ms"]:
            p = quoit(c, "lock", "w", *how, "--", "echo", "ran", ok=CONFLICT)
            equal(p.stdout, "")
            has(p.stderr, f"pid {holder.pid} ")
        with started(c, "lock", "w", "--", "echo", "ran") as waiter, \
                started(c, "lock", "w", "--", "echo", "ran") as impatient:
            for p in waiter, impatient:
                has(line_of(p.stderr), "waiting for")
            impatient.terminate()
            has(ends(impatient, 128 + signal.SIGTERM), "was not run")
            holder.terminate()
            ends(holder, 128 + signal.SIGTERM)
            check("waiting" not in ends(waiter, OK), "it is said once")
            equal((waiter.stdout.read(), impatient.stdout.read()), ("ran\n", ""))


@on(1)
def the_command_has_the_terminal(c):
    script = "trap 'exit 9' INT; read x </dev/tty; echo got $x; while :; do sleep 0.05; done"
    pid, terminal = pty.fork()
    if pid == 0:
        os.execve(QUOIT, command(c, "lock", "tty", "--", "sh", "-c", script), ENV)
    with os.fdopen(terminal, "r+b", buffering=0) as tty:
        tty.write(b"typed\n")
        equal([line_of(tty), line_of(tty)], ["typed\r\n", "got typed\r\n"])
        tty.write(b"\x03")
        equal(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]), 9)
    quoit(c, "get", "tty", ok=NOT_FOUND)


def tells(p, *numbers):
    equal([int(line_of(p.stdout)) for _ in numbers], list(numbers), "signals")


@on(1)
def a_lock_is_held_until_the_steps_of_a_signalled_script_have_gone(c):
    dies, exits = '"$@"; true', """exec 3<&0; trap 'exit 7' TERM; "$@" <&3 & wait"""
    for script, whom, number, code in [
            (dies, "quoit", signal.SIGTERM, 143), (dies, "quoit", signal.SIGHUP, 129),
            (dies, "quoit", signal.SIGUSR1, 138), (dies, "script", signal.SIGKILL, 137),
            (dies, "group", signal.SIGTERM, 143), (exits, "quoit", signal.SIGTERM, 7),
            (exits, "group", signal.SIGTERM, 7)]:
        with started(c, "lock", "steps", "--", "sh", "-c", script, "sh", *TELLER,
                     start_new_session=True) as p:
            shell = int(line_of(p.stdout))
            os.kill({"quoit": p.pid, "group": -p.pid, "script": shell}[whom], number)
            tells(p, signal.SIGTERM)
            wait_until("the script has ended", lambda: not runs(shell))
            quoit(c, "lock", "steps", "--no-wait", "--", "true", ok=CONFLICT)
            p.send_signal(signal.SIGUSR2)
            tells(p, signal.SIGUSR2)
            p.stdin.close()
            ends(p, code)
        quoit(c, "get", "steps", ok=NOT_FOUND)


@on(1)
def a_stopped_step_is_woken_and_one_that_stays_is_told_of(c):
    with started(c, "lock", "stays", "--", "sh", "-c", '"$@"; true', "sh", "sh", "-c",
                 "trap 'echo term' TERM; echo $$; kill -STOP $$; read x") as p:
        stat = Path(f"/proc/{int(line_of(p.stdout))}/stat")
        wait_until("the step is stopped", lambda: ") T " in stat.read_text())
        p.terminate()
        equal(line_of(p.stdout), "term\n")
        said = line_of(p.stderr)
        p.stdin.close()
        said += ends(p, 128 + signal.SIGTERM)
        equal(" ".join(said.split()).count(f"kill -KILL {p.pid}"), 1, said)


@on(1)
def a_command_that_ends_by_itself_leaves_its_children_alone(c):
    script = 'exec 3<&0; trap "exit 0" USR1; "$@" <&3 & wait'
    with started(c, "lock", "alone", "--", "sh", "-c", script, "sh", *TELLER) as p:
        line_of(p.stdout)
        p.send_signal(signal.SIGUSR1)
        equal(p.wait(START_S), OK)
        quoit(c, "get", "alone", ok=NOT_FOUND)
        p.stdin.close()
        equal(p.stdout.read(), "")


@on(1)
def a_signal_reaches_the_command_once(c):
    """USR2 follows each signal through quoit, so it shows that no second one is on its way."""
    def then_nothing(*numbers):
        tells(p, *numbers)
        p.send_signal(signal.SIGUSR2)
        tells(p, signal.SIGUSR2)

    for before in [], ["setsid"]:
        with started(c, "lock", "once", "--", *before, *TELLER, start_new_session=True) as p:
            line_of(p.stdout)
            then_nothing()
            for number in signal.SIGHUP, signal.SIGINT, signal.SIGQUIT, signal.SIGUSR1:
                p.send_signal(signal.SIGSTOP)  # two signals that are pending would count as one
                os.killpg(p.pid, number)
                tells(p, *[] if before else [number])
                p.send_signal(signal.SIGCONT)
                then_nothing(*[number] if before else [])
                p.send_signal(number)
                then_nothing(number)
            named = Path(f"/proc/{p.pid}/task/{p.pid}/children").read_text().split()
            for pid in *named, p.pid:  # as `kill $(pidof quoit)` does
                os.kill(int(pid), signal.SIGTERM)
            then_nothing(signal.SIGTERM)
            p.stdin.close()
            ends(p, OK)


def lease_is_renewed(c):
    """The command lasts longer than one lease, and then still finds the key."""
    p = quoit(c, "lock", "renewed", "--ttl", "6s", "--", "sh", "-c", 'sleep 6; "$@"', "sh",
              *command(c, "get", "renewed"))
    has(p.stdout, " pid ")


def lock_is_taken_away(c):
    script = "trap 'echo TERM; exit 0' TERM; echo runs; sleep 600 & wait"
    with started(c, "lock", "taken", "--ttl", "6s", "--", "sh", "-c", script) as p:
        line_of(p.stdout)
        quoit(c, "put", "taken", "thief")
        has(ends(p, LOST), 'held by "thief"')
        equal((p.stdout.read(), quoit(c, "get", "taken").stdout), ("TERM\n", "thief"))


def lock_is_broken_unnoticed(c):
    has(quoit(c, "lock", "broken", "--", *command(c, "del", "broken"), ok=LOST).stderr, "deleted")


def holder_fails(c, number):
    """The next holder finds none of the processes of the one before."""
    name = f"fails{number}"
    with started(c, "lock", name, "--ttl", "3s", "--", *STUBBORN) as p:
        pids = [line_of(p.stdout).strip() for _ in range(2)]
        p.send_signal(number)
        quoit(c, "lock", name, "--", "sh", "-c", "! test -e /proc/{} -o -e /proc/{}".format(*pids))
        if number == signal.SIGSTOP:
            p.send_signal(signal.SIGCONT)
            has(ends(p, LOST), "The command was stopped")


@on(3)
def a_command_runs_only_while_its_lease_lasts(c):
    """Side by side, as each waits for seconds."""
    stories = [lease_is_renewed, lock_is_taken_away, lock_is_broken_unnoticed,
               lambda c: holder_fails(c, signal.SIGKILL), lambda c: holder_fails(c, signal.SIGSTOP)]
    together(len(stories), lambda i: stories[i](c))


# ---- nodes fail ------------------------------------------------------------------------------


def owners(c, key):
    """The primary, which leads, comes first."""
    found = sorted(told(c, "where", key)["owners"], key=lambda o: not o["primary"])
    return [int(o["node"][1:]) for o in found]


def on_fake(node, *args):
    return node.address, "--direct", "-b", "default", *args


def nobody_can_tell(_):
    return pb.Error(code=UNKNOWN_OUTCOME_CODE, text=b"others have written the key")


def an_unknown_outcome_is_told_as_such(_):
    with FakeNode(pb, {"update": nobody_can_tell}) as node:
        for line in "add k 1", "put k v --if-absent", "del k --get", "persist k":
            p = quoit(*on_fake(node, *line.split()), ok=UNKNOWN)
            has(p.stderr, "OUTCOME UNKNOWN")
            equal(p.stdout, "")
        equal(len(node.asked), 4, "requests")


def an_interrupted_write_says_that_its_outcome_is_unknown(_):
    over = threading.Event()

    def never(_):
        over.wait()
        return CUT
    for line, name in ("add k 1", "update"), ("put k v", "put"):
        with FakeNode(pb, {name: never}) as node, started(*on_fake(node, *line.split())) as p:
            wait_until("the write is sent", lambda: name in dict(node.asked))
            p.send_signal(signal.SIGINT)
            has(ends(p, -signal.SIGINT), "OUTCOME UNKNOWN")
    over.set()


def a_lock_whose_answer_is_lost_is_read(_):
    def update(request):
        if request.value:
            taken.append(request.value)
            return nobody_can_tell(request)
        return pb.UpdateResult(done=True, existed=True)

    def get(_):
        return pb.GetResult(found=True, value=holder or taken[0], version=pb.Version(hlc=77))
    for holder, code, printed in (None, OK, "77\n"), (b"another", CONFLICT, ""):
        taken = []
        with FakeNode(pb, {"update": update, "get": get}) as node:
            equal(quoit(*on_fake(node, "lock", "k", "--no-wait", "--", "printenv",
                                 "QUOIT_FENCING_TOKEN"), ok=code).stdout, printed)
            equal(node.asked[-1][1].if_value, taken[0], "the condition of the release")


@on(1)
def a_lock_is_lost_when_no_node_answers(c):
    with started(c, "lock", "cut", "--ttl", "3s", "--", *STUBBORN) as p:
        pids = [line_of(p.stdout).strip() for _ in range(2)]
        c.processes[0].send_signal(signal.SIGSTOP)
        try:
            has(ends(p, LOST), "renewed in time")
            check(not any(runs(pid) for pid in pids), "the command has ended")
        finally:
            c.processes[0].send_signal(signal.SIGCONT)


@on(3, 5)
def counters_and_locks_outlive_their_leader(c):
    sums, n_unknown, enough = [], [], threading.Event()

    def count(_):
        while not enough.is_set():
            p = quoit(c, "add", "hot", "1", ok=(OK, UNKNOWN, NO_QUORUM))
            if p.returncode == OK:
                sums.append(int(p.stdout))
            n_unknown.append(p.returncode == UNKNOWN)

    def ten_more():
        n = len(sums) + 10
        wait_until("adds go on", lambda: len(sums) >= n or counting.done())

    leader = owners(c, "hot")[0]
    name = next(f"led{i}" for i in range(999) if owners(c, f"led{i}")[0] == leader)
    token = ["sh", "-c", "echo $QUOIT_FENCING_TOKEN; exec cat"]
    with started(c, "lock", name, "--ttl", "5m", "--", *token) as holder, \
            ThreadPoolExecutor(1) as pool:
        first = int(line_of(holder.stdout))
        counting = pool.submit(together, 3, count)
        try:
            ten_more()
            c.stop([leader], signal.SIGKILL)
            ten_more()
        finally:
            enough.set()
        counting.result()
        quoit(c, "lock", name, "--no-wait", "--", "true", ok=CONFLICT)
        holder.stdin.close()
        ends(holder, OK)
    check(int(quoit(c, "lock", name, "--no-wait", "--", *token).stdout) > first, "tokens grow")
    equal(len(set(sums)), len(sums), "different sums")
    total = int(quoit(c, "get", "hot").stdout)
    check(len(sums) <= total <= len(sums) + sum(n_unknown), f"{total} after {len(sums)} adds")


@contextmanager
def suspect_leader(size):
    """A cluster whose counter "n" is 1, and the counter's leader, accepted as suspect."""
    with rig.cluster(size) as c:
        quoit(c, "admin", "bucket", "create", "s", "--kind", "strong")
        epoch = max(c.epoch(i) for i in c.nodes(None))
        c.all_have(epoch)
        quoit(c, "add", "n", "1")
        i = owners(c, "n")[0]
        c.stop([i])
        (c.data(i) / "store" / "SUSPECT").write_text("fdatasync failed: Input/output error\n")
        c.options = lambda _: ["--accept-suspect"]
        c.start([i])
        del c.options
        c.all_have(epoch)
        c.stop([i])  # what follows must outlast the start that accepted it
        c.start([i])
        c.all_have(epoch)
        yield c, i


def a_suspect_store_is_out_of_strong_buckets_until_it_is_replaced(_):
    def problems(i):
        return {p["kind"]: p for p in c.status(i).get("problems", [{"kind": "no answer"}])}

    def all_up():
        wait_until("all see each other", lambda: all(
            set(problems(i)) <= {"was_suspect", "behind"} for i in range(3)))

    with suspect_leader(1) as (c, _):
        equal(quoit(c, "add", "n", "1").stdout, "2\n")
        check("was_suspect" not in problems(0), "one node has nothing to be replaced from")
    with suspect_leader(3) as (c, bad):
        good, other, name = (bad + 1) % 3, (bad + 2) % 3, f"n{bad}"
        at = [f"127.0.0.1:{p}" for p in c.clients]
        has(c.log(bad), "takes no part in strong buckets")
        all_up()
        wait_until("status tells", lambda: "was_suspect" in problems(good))
        has(problems(good)["was_suspect"]["advice"], f"quoit admin replace {name} {name}")
        for i in range(3):
            equal(quoit(at[i], "--direct", "add", "n", "1").stdout, f"{i + 2}\n")
        c.join(c.add(), good)
        c.wait_candidates(["n3"], [good])
        p = c.quoit(good, "admin", "add", "n3", "--dry-run")
        has(" ".join((p.stdout + p.stderr).split()), "no data moves from it or to it")
        c.stop([3, other])
        for i in good, bad:
            wait_until("the stop is known", lambda: "stopped" in problems(i))
            for request in ("get", "n"), ("add", "m", "1"):
                has(quoit(at[i], "--direct", *request, ok=NO_QUORUM).stderr,
                    f"Down: n{other}. Suspect, and excluded from strong buckets "
                    f"until replaced: {name}")
        quoit(at[bad], "--direct", "-b", "default", "put", "k", "v")
        c.start([other])
        all_up()
        c.stop([bad])
        shutil.rmtree(c.data(bad))
        c.join(bad, good)
        c.wait_candidates([name], [good])
        quoit(at[good], "admin", "replace", name, name, "--yes")
        all_up()
        c.stop([other])
        equal(quoit(at[good], "add", "n", "1").stdout, "5\n")


def main():
    tests = [a_bucket_has_its_kind_for_good, a_write_is_done_only_if_its_condition_holds,
             get_and_set_tells_what_was_there, stored_bytes_stay_text,
             a_counter_is_a_number_of_64_bits, a_time_to_live_is_set_kept_and_taken_away,
             an_lww_bucket_refuses_and_names_the_cure, mistakes_are_told_before_anything_is_sent,
             concurrent_adds_each_get_a_sum_of_their_own, the_other_verbs_work_as_in_any_bucket,
             an_import_skips_what_has_expired_and_warns_of_the_rest,
             bench_adds_and_compares, bench_transfers_and_keeps_the_sum,
             holders_of_a_lock_take_turns_with_growing_tokens,
             a_lock_ends_as_its_command_does, a_waiter_names_the_holder_and_follows_it,
             the_command_has_the_terminal, a_command_runs_only_while_its_lease_lasts,
             a_lock_is_held_until_the_steps_of_a_signalled_script_have_gone,
             a_stopped_step_is_woken_and_one_that_stays_is_told_of,
             a_command_that_ends_by_itself_leaves_its_children_alone,
             a_signal_reaches_the_command_once, an_unknown_outcome_is_told_as_such,
             an_interrupted_write_says_that_its_outcome_is_unknown,
             a_lock_whose_answer_is_lost_is_read, a_lock_is_lost_when_no_node_answers,
             a_suspect_store_is_out_of_strong_buckets_until_it_is_replaced,
             counters_and_locks_outlive_their_leader]  # the last: it leaves nodes down
    signal.signal(signal.SIGINT, signal.default_int_handler)  # if ignored, children inherit that
    for number in signal.SIGHUP, signal.SIGQUIT:  # as under nohup, or in the background
        signal.signal(number, signal.SIG_DFL)
    with SCRATCH, ExitStack() as stack:
        made = {}

        def clusters(size):
            if size not in made:
                c = made[size] = stack.enter_context(rig.cluster(size))
                quoit(c, "admin", "bucket", "create", "s", "--kind", "strong")
                c.all_have(max(c.epoch(i) for i in c.nodes(None)))
            return made[size]
        return run_all(chosen(tests, sys.argv[4:]), clusters)


if __name__ == "__main__":
    sys.exit(main())
