#!/usr/bin/python3
"""What the rig promises. Most cases run a small test in a process of its own, and read what it
prints.

    tests/rig/test_rig.py QUOITD QUOIT [CASE...]        prints TAP
"""

import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

E2E = Path(__file__).resolve().parent.parent / "e2e/common"
sys.path.insert(0, str(E2E))

import rig  # noqa: E402
from harness import START_S, check, equal, has, main, wait_until  # noqa: E402

PROGRAMS = [Path(a).resolve() for a in sys.argv[1:3]]
SCRIPT = rig.scratch() / "small.py"
SCRIPT.write_text('''
import json, os, signal, sys
import rig
from harness import check, main, wait_until

def dies():
    with rig.cluster(1) as c:
        os.kill(c.processes[0].pid, signal.SIGKILL)
        wait_until("it has ended", lambda: not c.running())

def dies_before_it_is_restarted():
    with rig.cluster(1) as c:
        os.kill(c.processes[0].pid, signal.SIGKILL)
        wait_until("it has ended", lambda: not c.running())
        c.stop([0], signal.SIGKILL)
        c.start([0])

def is_killed():
    with rig.cluster(1) as c:
        c.stop([0], signal.SIGKILL)

def fails():
    with rig.cluster(1):
        check(False, "as planned")

def places():
    with rig.cluster(3, replicas=1) as c:
        print(json.dumps([[c.identity(i)["node_id"] for i in range(3)],
                          [c.told("where", f"k{k}")["partition"] for k in range(8)],
                          [v["slots"][0]["node"] for v in c.told("admin status --vnodes")["vnodes"]]
                          ]))

def hangs():
    with rig.cluster(2) as c:
        c.processes[1].send_signal(signal.SIGSTOP)
        print(json.dumps([str(c.root), [p.pid for p in c.processes]]), flush=True)
        sys.stdin.read()

main([dies, dies_before_it_is_restarted, is_killed, fails, places, hangs], sys.argv[3:])
''')
SMALL = [sys.executable, "-B", SCRIPT, *PROGRAMS]
ENV = {**rig.ENV, "PYTHONPATH": str(E2E), "TMPDIR": str(rig.scratch())}


def small(*cases, **env):
    return subprocess.run([*SMALL, *cases], env={**ENV, **env}, capture_output=True, text=True,
                          timeout=START_S)


def verdicts(done):
    return re.findall(r"^(ok|not ok) \d+ - (\w+)", done.stdout, re.M)


def runs(pid):
    """An orphan stays a zombie where process 1 does not wait for it."""
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] != "Z"
    except OSError:
        return False


def a_node_that_ends_unasked_fails_its_case_and_no_other():
    done = small("dies", "dies_before_it_is_restarted", "is_killed")
    equal(verdicts(done), [("not ok", "dies"), ("not ok", "dies_before_it_is_restarted"),
                           ("ok", "is_killed")])
    equal(done.returncode, 1, "exit code")
    has(done.stderr, "n0 has ended unasked, with status -9")


def a_failure_keeps_the_logs_and_prints_the_line_that_repeats_it():
    done = small("is_killed", "fails", QUOIT_RIG_SEED="77")
    has(done.stderr, 'msg="quoitd: serving"')
    has(done.stderr.partition("are kept in")[2], "Traceback")
    log, = Path(re.search("are kept in (.*)", done.stderr)[1]).iterdir()
    has(log.read_text(), 'msg="quoitd: starting"')
    line, = re.findall("^to repeat: (.*)", done.stderr, re.M)
    again = subprocess.run(line, shell=True, cwd="/", capture_output=True, text=True,
                           env={**rig.ENV, "TMPDIR": ENV["TMPDIR"]}, timeout=START_S)
    equal(verdicts(again), [("not ok", "fails")])
    has(again.stderr, "# QUOIT_RIG_SEED=77")


def the_same_seed_gives_the_same_placement():
    def placement(*before, **env):
        done = small(*before, "places", **env)
        equal(done.returncode, 0, f"{done.stderr}: exit code")
        return json.loads(re.search(r"^\[.*", done.stdout, re.M)[0])
    first = placement()
    equal(len(first[2]), 64, "partitions")
    equal(placement("is_killed"), first, "after another case")
    for ours, other in zip(first, placement(QUOIT_RIG_SEED="2")):
        check(ours != other, f"another seed gives {ours} too")


def a_wiped_node_gets_a_new_id():
    with rig.cluster(1, partitions=None) as c:
        equal(len(c.told("admin status --vnodes")["vnodes"]), 1024, "partitions")
        has(c.log(0), "QUOIT_TEST_SEED is set")
        before = c.identity(0)["node_id"]
        c.stop()
        shutil.rmtree(c.data(0))
        c.form()
        check(c.identity(0)["node_id"] != before, "it has its old id")


def nothing_outlasts_a_killed_test():
    with subprocess.Popen([*SMALL, "hangs"], env=ENV, stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True) as test:
        root, pids = json.loads(next(line for line in test.stdout if line.startswith("[")))
        small("is_killed")
        check(os.path.exists(root), "another test has removed a directory that is in use")
        test.kill()
    wait_until("its nodes have ended", lambda: not any(map(runs, pids)))
    small("is_killed")
    wait_until("its directory is gone", lambda: not os.path.exists(root))


def an_unknown_case_is_an_error():
    done = small("is_killed", "is_kiled")
    equal((done.returncode, verdicts(done)), (1, []))
    has(done.stderr, "there is no case is_kiled")


def quoitd_refuses_bad_values():
    for name, value in (("SEED", "x"), ("SEED", ""), ("SEED", "4294967296"), ("PARTITIONS", "32"),
                        ("PARTITIONS", "100"), ("PARTITIONS", "2048")):
        done = subprocess.run([PROGRAMS[0], "--data", rig.scratch(), "--check-config"], text=True,
                              env={f"QUOIT_TEST_{name}": value}, capture_output=True)
        equal(done.returncode, 2, f"exit code with {name}={value}")
        has(done.stderr, f"quoitd: QUOIT_TEST_{name} must be")


if __name__ == "__main__":
    main([a_node_that_ends_unasked_fails_its_case_and_no_other,
          a_failure_keeps_the_logs_and_prints_the_line_that_repeats_it,
          the_same_seed_gives_the_same_placement, a_wiped_node_gets_a_new_id,
          nothing_outlasts_a_killed_test, an_unknown_case_is_an_error,
          quoitd_refuses_bad_values], sys.argv[3:])
