"""two_clusters: a source, a target, and `quoit mirror` between them.

    with two_clusters(3, tls=True) as (a, b), Mirror(a, b, "-b", "orders") as m:
        m.says("Caught up")
        wait_equal(a, b, "orders")
"""

import contextlib
import subprocess

import rig
from harness import START_S, check, comes_true, equal, wait_until

OWN_BUCKET = "quoit-mirror"  # holds the resume tokens


@contextlib.contextmanager
def two_clusters(n=3, **options):
    """With tls=True each has a CA of its own."""
    with rig.Cluster(n, **options) as a, rig.Cluster(n, **options) as b:
        yield a, b


def mirror_line(a, b, *args, user="root", to_user="root"):
    return [str(word) for word in (
        a.command, "-e", a.endpoints, *(["--tls", a.folder_of(user)] if a.authority else []),
        "mirror", "--to", b.endpoints, *(["--to-tls", b.folder_of(to_user)] if b.authority else []),
        *args)]


def run_mirror(a, b, *args, ok=0, **users):
    """For a command that ends by itself. Returns all that it has printed."""
    p = subprocess.run(mirror_line(a, b, *args, **users), capture_output=True, text=True,
                       stdin=subprocess.DEVNULL, env=rig.ENV, timeout=START_S)
    equal(p.returncode, ok, f"mirror {args} said {p.stdout + p.stderr!r}; exit code")
    return p.stdout + p.stderr


class Mirror(rig.Process):
    """The service. An end that the test has not asked for fails it."""

    def __init__(self, a, b, *args, **users):
        super().__init__(mirror_line(a, b, *args, **users), rig.scratch() / "mirror.log", rig.ENV)

    def __exit__(self, *_):
        self.end()

    def said(self):
        return " ".join(self.log.read_text().split())

    def says(self, words, times=1):
        wait_until(words, lambda: self.poll() is not None or self.said().count(words) >= times)
        check(self.said().count(words) >= times, f"the mirror has ended: {self.said()}")

    def stop(self):
        self.terminate()
        equal(self.wait(), 0, "the mirror's exit code")


def bucket_names(c):
    return sorted({b["bucket"] for b in c.told("admin bucket list")["buckets"]} - {OWN_BUCKET})


def records(c, bucket, *args):
    """Lines with key, sort key, value, type and expiry time; or one with the failure."""
    p = c.quoit(c.asked, "export", "--jsonl", "--live", "-q", "-b", bucket, *args)
    return {f"{c.endpoints}: {p.stderr}"} if p.returncode else set(p.stdout.splitlines())


def wait_equal(a, b, *buckets):
    """Until these buckets have the same records; without any, all buckets."""
    if not buckets:
        wait_until("both have the same buckets", lambda: bucket_names(a) == bucket_names(b))
    for name in buckets or bucket_names(a):
        if not comes_true(lambda: records(a, name) == records(b, name), START_S):
            check(False, f"{name} differs: {sorted(records(a, name) ^ records(b, name))[:10]}")
