"""served: clusters whose nodes serve the page."""

import rig
from harness import check


class Served(rig.Cluster):
    def __init__(self, programs, n=3, monitors=True, **options):
        super().__init__(n, programs=programs, monitors=monitors, partitions=None, **options)

    def page(self, i):
        return f"http://{self.host}:{self.monitors[i]}/"

    def do(self, *words):
        """A command that must succeed. Returns what it prints."""
        done = self.quoit(0, *words, "-t", "60s")
        check(done.returncode == 0, f"quoit {words}: {done.stderr}")
        return done.stdout

    def candidate(self):
        """Starts one more node, which waits to be added. Returns its number."""
        i = self.add()
        self.join(i, 0)
        self.wait_candidates([f"n{i}"], range(i))
        return i
