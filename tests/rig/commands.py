"""commands: what an operator does with a cluster through the command `quoit`."""

import json
import re

from harness import check, equal, wait_until
from terminal import Terminal

OK, ERROR = 0, 1  # exit codes


class Commands:
    """A part of nodes.Cluster."""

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
