"""expiry_nodes: a cluster that purges within seconds and whose clocks can be set, and what its
nodes hold.

Records are written and read in groups: {key: value}. What follows a slash in a key is its sort key.
"""

import collections
import os
import re
import time
import urllib.request

import faked_clock
from client import Client, QuoitError
from harness import check, equal, free_port, wait_until
from nodes import WAIT_S, Nodes
from promise_data import answers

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


class Cluster(Nodes):
    def __init__(self, tools, n=3, clocks=None, **settings):
        """tools: quoitd, quoit, pb, scratch. clocks: {node: seconds ahead}; those can be set later.
        settings: options of quoitd."""
        super().__init__((tools.quoitd, tools.quoit), tools.scratch, n)
        self.pb, self.clocks = tools.pb, dict(clocks or {})
        self.settings = {"purge_age": "1s", "clock_trust": "1s", **settings}
        self.bucket_epoch = 0  # of the last order about a bucket
        self.http = collections.defaultdict(free_port)
        for i, seconds in self.clocks.items():
            faked_clock.set_offset(self.clock_file(i), seconds)

    def __enter__(self):
        try:
            super().__enter__()
            self.wait_all_up()
        except BaseException:
            self.__exit__()
            raise
        return self

    def options(self, i):
        return ["--http-listen", f"127.0.0.1:{self.http[i]}",
                *(f"--{name.replace('_', '-')}={value}" for name, value in self.settings.items())]

    def environment(self, i):
        faked = faked_clock.environment(self.clock_file(i)) if i in self.clocks else {}
        return {**os.environ, **faked}

    def client(self, i):
        return Client(self.pb, ("127.0.0.1", self.clients[i]), WAIT_S)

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

    # ---- clocks

    def clock_file(self, i):
        return self.root / f"n{i}.clock"

    def set_clock(self, i, seconds):
        faked_clock.set_offset(self.clock_file(i), seconds)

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
        with urllib.request.urlopen(f"http://127.0.0.1:{self.http[i]}/metrics",
                                    timeout=WAIT_S) as page:
            return float(re.search(rf"^{name} (\S+)$", page.read().decode(), re.M)[1])

    def wait_for(self, what, look, wanted):
        """Like wait_until, for a look that is not cheap; a failure shows the last one."""
        until = time.monotonic() + WAIT_S
        while (seen := look()) != wanted:
            check(time.monotonic() < until, f"{what}: {seen} after {WAIT_S} s, not {wanted}")
            time.sleep(0.1)

    def wait_held(self, values, headers=0, nodes=None):
        """Until each node holds exactly that, by its status and by the metric of its store."""
        for i in self.nodes(nodes):
            self.wait_for(f"what n{i} holds", lambda i=i: self.held(i), Held(values, headers))
            self.wait_for(f"records in the store of n{i}",
                          lambda i=i: self.metric(i, "quoit_store_keys"), values + headers)
