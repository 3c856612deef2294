"""partition_nodes: what tests of partitioned buckets share."""

import re
import threading

from harness import check, wait_until

OK, ERROR, USAGE, NOT_FOUND, REFUSED = 0, 1, 2, 3, 9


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
