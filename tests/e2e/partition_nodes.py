"""partition_nodes: a cluster whose buckets have partitions of their own, as its operator sees it
through the command."""

import json
import re
import threading
import urllib.request

from harness import START_S, check, equal, free_ports, wait_until
from nodes import Nodes
from terminal import Terminal

OK, ERROR, USAGE, NOT_FOUND, REFUSED = 0, 1, 2, 3, 9


class Cluster(Nodes):
    asked = 0  # the node that gets the commands

    def run(self, line, *more, ok=OK, stdin=None):
        """line: words without blanks. Returns stdout, or after a failure stderr."""
        p = self.quoit(self.asked, "--timeout", "60s", *line.split(), *more, stdin=stdin)
        equal(p.returncode, ok, f"`{line}` {more} said {p.stdout + p.stderr!r}; exit code")
        return p.stderr if ok else p.stdout

    def told(self, line, *more):
        return json.loads(self.run(line, *more, "-o", "json"))

    def partitions(self, bucket):
        return {p["keys"]: p for p in self.told(f"admin partitions {bucket}")["partitions"]}

    def holders(self, bucket, keys):
        return sorted(self.partitions(bucket)[keys]["nodes"])

    def fill(self, bucket, prefix, n, value_bytes=1):
        """On all replicas, so that each counts the same."""
        self.run(f"put -c all -b {bucket} -",
                 stdin="".join(f"{prefix}{i}\t{'v' * value_bytes}\n" for i in range(n)))

    def count(self, bucket, prefix):
        return int(self.run(f"count -c all -b {bucket} {prefix}"))

    def settle(self):
        """Until the members have one ring, and n0 calls the cluster healthy."""
        def is_settled():
            told = self.status(0)
            return told.get("verdict") == "HEALTHY" and all(
                self.epoch(int(n["node"][1:])) == told["epoch"] for n in told["nodes"])
        try:
            wait_until("the cluster has settled", is_settled)
        except AssertionError as error:
            raise AssertionError(f"{error}: {self.status(0).get('problems')}") from error

    def create(self, line, *more):
        self.run("admin bucket create " + line, *more)
        self.settle()

    def candidates(self, n):
        new = [self.add() for _ in range(n)]
        for i in new:
            self.join(i, 0)
        self.wait_candidates([f"n{i}" for i in new], range(3))

    def tags(self):
        return {n["node"]: (n["tags"], n["only"]) for n in self.status(0)["nodes"] if n["tags"]}

    def problems(self, kind, words=""):
        return [p for p in self.told("admin status")["problems"]
                if p["kind"] == kind and words in p["text"]]

    def problem(self, kind, words=""):
        found = []
        wait_until(f"status tells of {kind} {words}",
                   lambda: found.extend(self.problems(kind, words)) or found)
        return found[0]

    def deeds(self, bucket, did=None):
        return [d for d in self.told("admin history")["steward"]
                if d["bucket"] == bucket and did in (None, d["did"])]

    def let_the_steward_work(self):
        """Returns when it has had a round that began after this call."""
        name = f"witness{self.told('admin bucket list')['epoch']}"
        self.run(f"admin bucket create {name} --by range --split-size 64KiB")
        self.fill(name, "k", 90, 1000)
        wait_until("the steward has split a bucket", lambda: self.deeds(name, "split"))
        self.run(f"admin bucket drop {name} --yes")

    def refuses(self, cases):
        """cases: (line, exit code, words of the sentence). None may change the ring."""
        self.settle()
        epoch, wrong = self.epoch(0), []
        for line, code, sentence in cases:
            p = self.quoit(0, "--timeout", "60s", *line.split())
            if (p.returncode, p.stdout) != (code, "") or "\x1b" in p.stderr or \
                    sentence not in " ".join(p.stderr.split()):
                wrong.append(f"{line!r} ends with {p.returncode}:\n{p.stdout}{p.stderr}")
        check(not wrong, "\n".join(wrong))
        equal(self.told("admin partitions")["epoch"], epoch, "epoch")

    def asks(self, line, question, answer):
        """Returns what a terminal shows up to the question."""
        with Terminal([self.command, "-e", f"{self.host}:{self.clients[0]}", "-t", "60s",
                       *line.split()]) as terminal:
            shown = terminal.until(re.escape(question + " [y/N] ").encode())
            terminal.type(answer + "\r")
            terminal.ends(OK if answer == "y" else ERROR)
        return shown


class Scraped(Cluster):
    """Its first nodes have a port for monitors."""

    def __init__(self, *args):
        super().__init__(*args)
        self.monitors = free_ports(len(self.processes))

    def options(self, i):
        return ["--http-listen", f"{self.host}:{self.monitors[i]}"]

    def scrape(self, i):
        with urllib.request.urlopen(f"http://{self.host}:{self.monitors[i]}/metrics",
                                    timeout=START_S) as page:
            return page.read().decode()

    def total(self, series, nodes=None):
        """The sum over the nodes; without labels, also over all series of that name."""
        return sum(float(value) for i in self.nodes(nodes) for value in re.findall(
            f"^{re.escape(series)}(?:{{.*}})? (.*)", self.scrape(i), re.M))


def row(screen, *cells):
    """Cells are patterns."""
    check(re.search("^ *" + " +".join(cells) + "$", screen, re.M), f"no row {cells} in\n{screen}")


class Repeating(threading.Thread):
    """Calls work(n) with n = 0, 1, ... while its `with` lasts. A failure ends the case."""

    def __init__(self, work):
        super().__init__(daemon=True)
        self.work, self.n, self.is_ending, self.failure = work, 0, False, None

    def run(self):
        try:
            while not self.is_ending:
                self.work(self.n)
                self.n += 1
        except Exception as error:  # raised again by __exit__
            self.failure = error

    def wait_round(self):
        n = self.n
        wait_until("the load goes on", lambda: self.n > n or self.failure)

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.is_ending = True
        self.join()
        if self.failure:
            raise self.failure
