"""promise_secure: a cluster of a release with all that level 4 has, in later versions: TLS, users,
strong buckets, expiry and sort keys.

The release's command makes the certificates and stores everything. It also tells what is there,
before and after, so whatever today's command adds to its output plays no part.
"""

import json
import shlex
import signal
import subprocess
import time

import rig
from doors import refused
from harness import START_S, equal, has, timed, wait_until
from promise_names import lost_in_json, nothing_lost
from promise_partitions import its_clients_get_and_put_in_the_new_buckets
from promise_upgrade import Users, raise_level
from rig.process import FEW_PARTITIONS

NOT_FOUND, CONFLICT, NOT_PERMITTED = 3, 4, 7  # exit codes
UNSUPPORTED, LEVEL_LOW = 3, 37  # errors
BUCKETS = "default", "sessions", "accounts"  # the others belong to the load

FURNITURE = """
admin bucket create sessions --ttl 30d
admin bucket create accounts --kind strong
admin bucket create writes
admin bucket create counts --kind strong
admin bucket create dropped
put -b dropped plain gone
admin bucket drop dropped --yes
put plain for-ever
put timed for-an-hour --ttl 1h
put brief for-a-second --ttl 1s
put -b sessions plain as-the-bucket-says
put -b sessions kept for-ever --ttl never
put room --sort 1 one
put room --sort 2 two
put room --sort 3 three --ttl 2h
put room --sort 4 four
del room --from 2 --to 3
add -b accounts counter 41
put -b accounts ann:balance 100 --if-absent
put -b accounts ann:log --sort 1 opened
put -b accounts lease holder --if-absent --ttl 1h
put -b accounts closed 0
del -b accounts closed
admin role add own read,write --bucket accounts --prefix ann:
admin user add ann --role own --new-password-file {root}/password
admin user add bob --role writer
admin user limit bob 200
admin user add eve --role reader
cert user bob --dir {certs}
cert user eve --dir {certs}
cert revoke user eve --yes --dir {certs}
cert token n9 127.0.0.1 --file {root}/token --dir {certs}
"""


class Secure(rig.Cluster):
    """Nodes with TLS. The command is that of the release, as root unless told, and has made the
    certificates. From level 6 on, n0 has sorted runs, and the ring has the rig's few
    partitions."""

    def __init__(self, p, quoitd, n=3):
        self.level = p.release.level
        super().__init__(n, programs=(quoitd, p.old.quoit), redis=self.level >= 5,
                         partitions=FEW_PARTITIONS if self.level >= 6 else None)
        self.p = p
        self.certs = self.root / "certs"
        (self.root / "password").write_text("open sesame\n")
        for i in range(n):
            self.run(f"cert {'node' if i else 'init'} n{i} {self.host} --dir {{certs}}")
        self.authority = self.certs

    def form(self):
        super().form()
        self.wait_healthy()

    def options(self, i):
        return ["--sorted-runs", "always"] if self.level >= 6 and i == 0 else []

    def folder(self, i):
        return self.certs / f"nodes/n{i}"

    def folder_of(self, user):
        return self.certs / "users" / user

    def run(self, line, code=0, user="root", stdin=None):
        words = shlex.split(line.format(root=self.root, certs=self.certs))
        done = self.quoit(self.asked, *words, user=user, stdin=stdin)
        equal(done.returncode, code, f"{line}: {done.stderr}: exit code")
        return done.stdout

    def administer(self, lines):
        """Runs each line. After one that may change the ring, waits until all nodes have that."""
        for line in map(str.strip, lines.strip().splitlines()):
            self.run(line)
            if line.startswith(("admin", "restore", "cert revoke", "cert token")):
                self.all_reach(max(map(self.epoch, self.running())))

    def run_program(self, verb, subject, bucket):
        """promise.c with the library of the release. Returns its lines."""
        return subprocess.run(
            [self.p.program, verb, self.address(0), subject, bucket, self.folder_of("root")],
            env={"LD_LIBRARY_PATH": self.p.old.libquoit.parent},
            stdout=subprocess.PIPE, text=True, check=True, timeout=START_S).stdout.splitlines()

    def ticket(self, bucket, key="paid"):
        """Commits a transaction of two new keys, and returns its id."""
        ticket, = self.run_program("ticket", key, bucket)
        return ticket

    def furnish(self):
        self.administer(FURNITURE)
        wait_until("brief expires", lambda: self.quoit(0, "get", "brief").returncode == NOT_FOUND)

    def contents(self):
        """Records with their versions and moments, buckets, users and roles."""
        def told(line):
            return json.loads(self.run(line + " -o json"))
        found = {name: sorted((json.loads(line) for line in
                               self.run(f"export --jsonl -b {name}").splitlines()),
                              key=lambda record: (record["key"], record.get("sort_key", "")))
                 for name in BUCKETS}
        buckets = [{name: bucket[name] for name in ("bucket", "id", "kind", "ttl_ms")}
                   for bucket in told("admin bucket list")["buckets"]]
        access = {"users": told("admin user list"), "roles": told("admin role list")}
        for listed in access.values():
            listed.pop("epoch", None)
        return {**found, **access, "buckets": buckets,
                "version": self.run("get -b accounts ann:balance --with-version").split()[0]}

    def holds(self, contents):
        nothing_lost(lost_in_json(contents, self.contents(), exact=True), "what the release stored")

    def behaves(self, contents):
        """Conditions, order and rights work on what is there. Returns what it holds then."""
        equal(self.run("scan room --reverse --keys-only").split(), ["4", "3", "1"])
        self.run("get brief", NOT_FOUND)
        count = int(self.run("get -b accounts counter"))
        equal(int(self.run("add -b accounts counter 1")), count + 1, "the counter")
        self.run("put -b accounts lease rival --if-absent", CONFLICT)
        ann = "--user ann --password-file {root}/password"
        swap = f"put -b accounts ann:balance 90 --if-version {contents['version']} {ann}"
        self.run(swap)
        self.run(swap, CONFLICT)
        self.run(f"get -b accounts counter {ann}", NOT_PERMITTED)
        self.run("put -b sessions bob here", user="bob")
        self.run("get plain", NOT_PERMITTED, user="eve")
        return self.contents()


def buckets_order_and_users_open_whole_and_go_back(p):
    """Each time one node is stopped and two are killed."""
    with Secure(p, p.old.quoitd) as c:
        c.furnish()
        contents = c.contents()
        for programs in p.new, p.old:
            c.stop([0])
            c.stop([1, 2], signal.SIGKILL)
            c.quoitd = programs.quoitd
            c.start()
            c.wait_healthy()
            c.holds(contents)
            contents = c.behaves(contents)


def a_backup_of_its_cluster_is_restored_but_for_the_passwords(p):
    with Secure(p, p.old.quoitd, 1) as old, Secure(p, p.new.quoitd, 1) as new:
        old.furnish()
        old.command = new.command = p.new.quoit
        folder = old.root / "backup"
        has(old.quoit(0, "backup", folder).stderr, "users are saved without their passwords")
        has(new.quoit(0, "restore", folder).stderr, "the backup lacks the password of ann")
        new.run("admin user password ann --new-password-file {root}/password")
        before, after = old.contents(), new.contents()
        before["users"]["tokens"] = []
        for name in *BUCKETS, "users":
            equal(after[name], before[name], name)
        equal(new.run("admin role list"), old.run("admin role list"))
        old.run(f"restore {folder} -b accounts --as again")
        equal(old.run("get -b again counter"), "41")


def transfer(p, c, i):
    """A transaction in plain protobuf, at node i."""
    with c.client(i) as client:
        bucket = client.bucket("LIST")[b"accounts"]
        return client.txn(*({"key": {"bucket": bucket, "partition_key": key}, "kind": "UPDATE_ADD",
                             "amount": amount} for key, amount in ((b"from", -5), (b"to", 5))))


def no_node_of_a_mixed_cluster_takes_a_transaction(p, c):
    """n0 is of today, the others are of the release."""
    text = refused(LEVEL_LOW, transfer, p, c, 0)
    for part in "need level 5", "n1", "`quoit admin upgrade 5`":
        has(text, part)
    refused(UNSUPPORTED, transfer, p, c, 1)


def the_released_command_reads_what_a_transaction_wrote(p, c):
    c.all_have(max(c.epoch(i) for i in c.nodes(None)))
    equal(transfer(p, c, 0).outcome, p.pb.TXN_DONE, "outcome")
    equal([c.run(f"get -b accounts {key}") for key in ("from", "to")], ["-5", "5"])


@timed
def a_cluster_with_tls_is_upgraded_and_taken_back_without_a_failed_request(p):
    """Up, back, and up again, as docs/operate/upgrades.md tells; then the level is raised, and
    used. Timed, because each request has to succeed within the library's default timeout."""
    with Secure(p, p.old.quoitd) as c:
        c.furnish()
        contents = c.contents()
        addresses, tls = [(c.host, port) for port in c.clients], c.certs / "users/bob"
        with Users(p, addresses, ["steady", "writes", tls]) as writers, \
                Users(p, addresses, ["counts", "counts", tls]) as counters:
            began = time.monotonic()
            for programs in p.new, p.old, p.new:
                c.quoitd = programs.quoitd
                for i in c.nodes(None):
                    c.stop([i])
                    c.start([i])
                    c.wait_healthy()
                    if i == 0 and programs is p.new:
                        no_node_of_a_mixed_cluster_takes_a_transaction(p, c)
                c.holds(contents)
            c.command = p.new.quoit
            raise_level(lambda *words: json.loads(c.run(" ".join(["admin", *words, "-o json"]))))
            c.command = p.old.quoit
            c.behaves(contents)
            the_released_command_reads_what_a_transaction_wrote(p, c)
            its_clients_get_and_put_in_the_new_buckets(p, c)
            for users in writers, counters:
                users.end()
                print(f"# {users.n_requests} requests during nine restarts in "
                      f"{time.monotonic() - began:.1f} s: {users.n_failed} failed; the slowest "
                      f"took {users.slowest_ms} ms", flush=True)
                equal(users.errors, [], "errors")
