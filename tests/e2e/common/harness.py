"""harness: what tests of real processes share: checks that say what they saw, waiting for a
condition, ports that are free, and TAP."""

import os
import random
import re
import shlex
import socket
import sys
import time
import traceback
from pathlib import Path

START_S = 120  # generous: sanitizers, and a machine that others use as well
PORTS = (10000, 32768)
HELD = []
# A look at a condition often starts a program and asks a node. The pause after it is this many
# times as long, within these bounds, so that waiting leaves the processors to other tests.
PAUSE_PER_LOOK, PAUSE_S_MIN, PAUSE_S_MAX = 8, 0.01, 0.1
STARTED_IN = os.getcwd()
SEED_VARIABLE = "QUOIT_RIG_SEED"
SEED = os.environ.get(SEED_VARIABLE, "1")
# Functions that run_one calls after each case, in this order. One of CHECKS can fail the case.
CHECKS, AFTER_FAILURE, AFTER_CASE = [], [], []

case = ""  # the name of the case that runs
selection = None  # the arguments that have chosen the cases; None: they cannot be chosen


class Skip(Exception):
    """It cannot be tried here; the sentence says why."""


def sanitizer_of(program):
    """The one that the program was built with: "asan", "tsan" or None."""
    found = re.search(rb"__([at]san)_init", Path(program).read_bytes())
    return found and found[1].decode()


def skip_if(condition, reason):
    """Use this instead of leaving a case out, so that tests/skips has to permit it."""
    if condition:
        raise Skip(reason)


def check(condition, text):
    if not condition:
        raise AssertionError(text)


def equal(got, expected, what="result"):
    check(got == expected, f"{what}: got {got!r}, expected {expected!r}")


def has(text, part):
    """In the text, wherever it breaks its lines."""
    text = text.decode() if isinstance(text, bytes) else text
    check(part in text or part in " ".join(text.split()), f"{part!r} is not in:\n{text}")


def comes_true(condition, seconds):
    began = time.monotonic()
    deadline = began + seconds
    while not condition():
        now = time.monotonic()
        if now > deadline:
            return False
        time.sleep(min(max((now - began) * PAUSE_PER_LOOK, PAUSE_S_MIN), PAUSE_S_MAX))
        began = time.monotonic()
    return True


def wait_until(what, condition, seconds=START_S):
    check(comes_true(condition, seconds), f"{what} within {seconds} s")


def held(port):
    """A socket whose name nobody else can have while this process lives, or None."""
    s = socket.socket(socket.AF_UNIX)
    try:
        s.bind(f"\0quoit-test-port-{port}")
        return s
    except OSError:
        s.close()
        return None


def is_taken(port):
    """Binds the port for a moment, which would fail a server that binds it just then."""
    with socket.socket() as s:
        try:
            s.bind(("127.0.0.1", port))
            return False
        except OSError:
            return True


def listens(port):
    with socket.socket() as s:
        return s.connect_ex(("127.0.0.1", port)) == 0


def n_accepted(port):
    """Connections at the port that are established and not in the kernel's queue: those have no
    inode yet."""
    rows = [line.split() for line in Path("/proc/net/tcp").read_text().splitlines()[1:]]
    return sum(row[1].endswith(f":{port:04X}") and row[3] == "01" and row[9] != "0"
               for row in rows)


def free_ports(n):
    """Ports of loopback that nobody has now, and that no test gets again while this one runs, in
    whatever process. They are below those that the kernel gives to connections, so a node that is
    started again finds its own free."""
    ports = []
    while len(ports) < n:
        port = random.randrange(*PORTS)
        hold = held(port)
        if hold and not is_taken(port):
            HELD.append(hold)
            ports.append(port)
        elif hold:
            hold.close()
    return ports


def free_port():
    return free_ports(1)[0]


def repeat_line():
    """A shell command that runs the current case again, or all if it cannot run alone."""
    arguments = sys.argv[1:]
    if case and selection is not None:
        arguments = [a for a in arguments if a not in selection] + [case]
    paths = [] if Path(sys.argv[0]).resolve().with_name("rig.py").exists() else [
        f"PYTHONPATH={shlex.quote(str(Path(__file__).resolve().parent))}"]
    command = shlex.join([sys.executable, "-B", sys.argv[0], *arguments])
    return " ".join([f"(cd {shlex.quote(STARTED_IN)} &&", f"{SEED_VARIABLE}={shlex.quote(SEED)}",
                     *paths, command + ")"])


def report_failure(*causes):
    """The causes follow the logs, since the runner shows only the end."""
    for hook in AFTER_FAILURE:
        hook()
    print(*causes, f"to repeat: {repeat_line()}", sep="\n", file=sys.stderr, flush=True)


def run_one(number, test, *args):
    """One line of TAP, and why it fails on stderr, which meson shows. Whether it is good."""
    global case
    case, began, remark, causes = test.__name__, time.monotonic(), None, []
    for step in (lambda: test(*args), *CHECKS):
        try:
            step()
        except Skip as reason:
            remark = f" # SKIP {reason}"
        except Exception:  # whatever it is, it is this test's failure
            causes.append(f"{case}:\n{traceback.format_exc()}")
    if not causes:
        print(f"ok {number} - {case}{remark or f'  # {time.monotonic() - began:.2f} s'}",
              flush=True)
    else:
        report_failure(*causes)
        print(f"not ok {number} - {case}", flush=True)
    for hook in AFTER_CASE:
        hook()
    case = ""
    return not causes


def timed(test):
    """Marks a case that asserts a time or a rate, and so must have the machine to itself."""
    test.is_timed = True
    return test


def chosen(tests, names, is_story=False):
    """Those that are named, or all. `timed` names the timed cases, and 2/3 every third of the
    others from the second on. is_story: a case may need those before it, so a failure is repeated
    with all of them."""
    global selection
    selection = None if is_story else list(names)
    alone = [t for t in tests if getattr(t, "is_timed", False)]
    share = re.fullmatch(r"(\d+)/(\d+)", names[0]) if names else None
    if share:
        return [t for t in tests if t not in alone][int(share[1]) - 1::int(share[2])]
    unknown = set(names) - {"timed", *(t.__name__ for t in tests)}
    if unknown:
        sys.exit(f"there is no case {', '.join(sorted(unknown))}")
    return [t for t in tests
            if not names or t.__name__ in names or ("timed" in names and t in alone)]


def run_all(tests, *args):
    """All lines of TAP, and the exit code."""
    print(f"1..{len(tests)}", flush=True)
    good = [run_one(number, test, *args) for number, test in enumerate(tests, 1)]
    return 0 if all(good) else 1


def main(tests, names):
    sys.exit(run_all(chosen(tests, names)))


def flip_where(path, text):
    """One bit in each copy of the text in the file; says how many there were."""
    content = bytearray(path.read_bytes())
    n = content.count(text)
    for found in re.finditer(re.escape(text), bytes(content)):
        content[found.start()] ^= 1
    path.write_bytes(content)
    return n
