"""expiry_nodes: a cluster that purges within seconds and whose clocks can be set, and what its
nodes hold.

Records are written and read in groups: {key: value}. What follows a slash in a key is its sort key.
"""

import collections
import re
import time

import rig
from client import QuoitError
from harness import START_S, check, equal, wait_until
from pipelining import answers

ONE, QUORUM, ALL = 1, 2, 3
UNKNOWN_BUCKET, UNKNOWN_OUTCOME, NO_SPACE, CLOCK, NOT_YET, LEVEL_LOW = 8, 12, 14, 15, 17, 37
HOUR_MS = 3600 * 1000
YEAR_S = 365 * 24 * 3600

# Of one node: records with a value, expired or not; tombstones and hollow records.
Held = collections.namedtuple("Held", "values headers")


def group(pattern, n=30, value_bytes=0):
    """pattern: of the keys, with %d for a number. A value is its key, filled up with dots."""
    return {pattern % i: (pattern % i).ljust(value_bytes, b".") for i in range(n)}


def key_of(client, key, bucket=0):
    return client.key(*key.split(b"/"), bucket=bucket)


def now_ms():
    return time.time_ns() // 1_000_000


def code_of(call, *args, **options):
    """The code of the error in which the call ends; 0: none."""
    try:
        call(*args, **options)
        return 0
    except QuoitError as error:
        return error.code


class Cluster(rig.Cluster):
    def __init__(self, n=3, **options):
        super().__init__(n, monitors=True, **{"purge_age": "1s", "clock_trust": "1s", **options})
        self.bucket_epoch = 0  # of the last order about a bucket

    def form(self):
        super().form()
        self.wait_all_up()

    def run(self, i, *args, stdin="", code=0):
        """The command, through node i alone."""
        done = self.quoit(i, *args, *([] if args[0] == "admin" else ["--direct"]), stdin=stdin)
        equal(done.returncode, code, f"quoit {' '.join(args)}: {done.stderr}: exit code")
        return done.stdout

    def wait_all_up(self, nodes=None):
        """Until each of these nodes serves, and sees exactly these as up."""
        def sees_all(i):
            check(self.processes[i].poll() is None, f"n{i} has ended:\n{self.log(i)}")
            try:
                with self.client(i) as c:
                    return c.call(status=self.pb.StatusRequest()).n_up == len(self.nodes(nodes))
            except (OSError, QuoitError):
                return False
        for i in self.nodes(nodes):
            wait_until(f"n{i} sees who is up", lambda i=i: sees_all(i))

    # ---- records

    def put(self, i, records, bucket=0, level=ALL, **life):
        """Returns the latest moment at which one of them expires."""
        def one(c, key, value):
            fields = {"key": key_of(c, key, bucket), "level": level, "value": value}
            if life:
                return {"timed_put": self.pb.TimedPutRequest(**fields, **life)}
            return {"put": self.pb.PutRequest(**fields)}
        with self.client(i) as c:
            c.ring_epoch = self.bucket_epoch
            return max(w.expires_ms for w in answers(c, [one(c, *r) for r in records.items()]))

    def get(self, i, keys, bucket=0, level=QUORUM):
        """{key: value} of those that are found."""
        with self.client(i) as c:
            c.ring_epoch = self.bucket_epoch
            got = answers(c, [{"get": self.pb.GetRequest(key=key_of(c, key, bucket), level=level)}
                              for key in keys])
        return {key: g.value for key, g in zip(keys, got) if g.found}

    def has_only(self, live, gone, nodes=None, **how):
        for i in self.nodes(nodes):
            equal(self.get(i, [*live, *gone], **how), live, f"what n{i} finds")

    def bucket(self, i, order, name, **definition):
        """Returns the bucket's id, or None after a drop."""
        with self.client(i) as c:
            told = answers(c, [{"bucket": self.pb.BucketRequest(
                order=self.pb.BucketOrder.Value("BUCKET_" + order),
                bucket={"name": name, **definition})}])[0]
        self.bucket_epoch = told.epoch
        return {b.name: b.id for b in told.buckets}.get(name)

    # ---- what the nodes hold

    def counts(self, i):
        with self.client(i) as c:
            return answers(c, [{"status": self.pb.StatusRequest(ring=True)}])[0]

    def held(self, i):
        """None: it has not counted, as while its ring changes."""
        told = self.counts(i)
        records, headers = (sum(n - 1 for n in each if n)
                            for each in (told.vnode_records, told.vnode_tombstones))
        return Held(records - headers, headers) if told.vnode_records else None

    def metric(self, i, name):
        return float(re.search(rf"^{name} (\S+)$", self.scrape(i), re.M)[1])

    def wait_for(self, what, look, wanted):
        """Like wait_until, for a look that is not cheap; a failure shows the last one."""
        until = time.monotonic() + START_S
        while (seen := look()) != wanted:
            check(time.monotonic() < until, f"{what}: {seen} after {START_S} s, not {wanted}")
            time.sleep(0.1)

    def wait_held(self, values, headers=0, nodes=None):
        """Until each node holds exactly that, by its status and by the metric of its store."""
        for i in self.nodes(nodes):
            self.wait_for(f"what n{i} holds", lambda i=i: self.held(i), Held(values, headers))
            self.wait_for(f"records in the store of n{i}",
                          lambda i=i: self.metric(i, "quoit_store_keys"), values + headers)
