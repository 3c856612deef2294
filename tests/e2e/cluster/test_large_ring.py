#!/usr/bin/python3
"""Three real nodes in a ring of up to 1,024 members. The others are down, and hold nothing.

Work is counted by callgrind, in instructions and calls.

    test_large_ring.py QUOITD QUOIT RING_TAMPER        prints TAP
"""

import collections
import contextlib
import hashlib
import re
import socket
import subprocess
import sys
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "common"))
import rig  # noqa: E402
from harness import START_S, check, equal, main, wait_until  # noqa: E402

TAMPER = Path(sys.argv[3]).resolve()
FEW, MOST = 128, 1024
IDLE_S = 30  # for which an idle node is observed
REDIAL_S = 2  # within which each absent member is dialled
FILES_WARNING = "the open file limit is too low"


class Cluster(rig.Cluster):
    wrapper = ()  # of n0

    def program(self, i):
        return [*(self.wrapper if i == 0 else ()), self.quoitd]


@contextlib.contextmanager
def ring_of(n, *wrapper):
    with Cluster(3, monitors=True, workers=1) as c, socket.socket() as refusing:
        refusing.bind((c.host, 0))
        address = f"{c.host}:{refusing.getsockname()[1]}"
        c.stop()
        absent = [word for i in range(n - 3) for word in (
            hashlib.sha256(b"%d" % i).hexdigest()[:32], f"absent-{i:057}", address, address)]
        for i in range(3):
            subprocess.run([TAMPER, c.data(i) / "store", "1", "0", *absent], check=True,
                           timeout=START_S)
        c.wrapper = wrapper
        c.start()
        c.wait_node(0, "serves", lambda: f" nodes={n} " in c.log(0))
        yield c


def profile(n, scene):
    """Of n0 from its last scrape on, by function: the calls, and the instructions in them."""
    path = rig.scratch() / "counts"
    with ring_of(n, "valgrind", "--tool=callgrind", f"--callgrind-out-file={path}",
                 "--compress-strings=no", "--fair-sched=yes", "--dump-before=metrics_write") as c:
        scene(c)
        c.stop([0])
    calls, instructions = collections.Counter(), collections.Counter()
    for name, n_calls, cost in re.findall(r"^cfn=(\w+)\ncalls=(\d+).*\n\S+ (\d+)", path.read_text(),
                                          re.M):
        calls[name] += int(n_calls)
        instructions[name] += int(cost)
    return calls, instructions


def the_largest_ring_has_a_status_and_can_change():
    with ring_of(MOST) as c:
        equal(len(c.status(0).get("nodes", ())), MOST, "members in the status")
        equal(c.scrape(0).count("\nquoit_peer_up{"), MOST, "members in the metrics")
        for line in "hot", "upgrade", "heal", "bucket create b", "bucket list":
            c.run(f"admin {line}")
        c.run("admin maintenance --for 1h", *(f"absent-{i:057}" for i in range(256)))


def too_few_descriptors_are_logged():
    with ring_of(FEW, "prlimit", "--nofile=1000") as c:
        check(re.search(f"{FILES_WARNING}.* limit=1000 links=508 clients=500", c.log(0)), "no line")
    with ring_of(FEW, "prlimit", "--nofile=1024") as c:
        check(FILES_WARNING not in c.log(0), "a warning, although the limit suffices")


def work_grows_no_faster_than_it_must():
    def change_ring(c):
        c.scrape(0)
        c.asked = 1
        c.run("admin bucket create b")
        c.wait_node(0, "serves the ring", lambda: " epoch=2 node=n0 " in c.log(0))
        time.sleep(REDIAL_S)

    def per_call(n_members):
        calls, instructions = profile(n_members, change_ring)
        return {name: instructions[name] / n for name, n in calls.items() if n}

    few, most = per_call(FEW), per_call(MOST)
    constant, linear = 1.25, 1.25 * MOST / FEW
    bounds = {"directory_intern": constant, "peers_lost": constant, "status_look": linear,
              "control_set_ring": linear}
    for name in bounds:
        print(f"# {name}: {few[name]:,.0f} and {most[name]:,.0f} instructions")
    equal([name for name, bound in bounds.items() if most[name] > bound * few[name]], [])


def an_unused_limit_is_seldom_broadcast():
    n = 64

    def rest(c):
        c.run("admin limit set default --quota 1GiB --rate 100")
        for i in 2, 1, 0:
            # A suspect counts as up, and each member that comes up is sent all figures.
            wait_until("the absent members are down", lambda: n - 3 == sum(
                m["state"] == "down" for m in c.status(i).get("nodes", ())), 5 * START_S)
            c.wait_node(i, "knows the usage", lambda: "\nquoit_limit_used_bytes{" in c.scrape(i))
        time.sleep(IDLE_S)

    calls, _ = profile(n, rest)
    for name in "quotas_recv", "limit_usage_take":  # in a ring of three: 4 and 1.5 a second
        print(f"# {name}: {calls[name]} calls in {calls['limit_usage_tick']} seconds")
        check(0 < calls[name] < calls["limit_usage_tick"], f"{name} is called seldom")


if __name__ == "__main__":
    main([the_largest_ring_has_a_status_and_can_change, too_few_descriptors_are_logged,
          work_grows_no_faster_than_it_must, an_unused_limit_is_seldom_broadcast], sys.argv[4:])
