#!/usr/bin/python3
"""`quoit restore`. A cluster of three with TLS is backed up under load, and destroyed. The cases
share its backup and a new cluster of four, which has certificates of the same authority.

    test_restore.py QUOITD QUOIT [NAME...]       prints TAP
"""

import base64
import functools
import hashlib
import json
import random
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import rig
from backup_folder import apply, file_of, manifest, part, records, rewrite_manifest, run_folder
from harness import START_S, check, chosen, equal, free_port, has, run_all, wait_until
from partition_nodes import Repeating
from rig.certificates import Authority
from terminal import CLEAN, Terminal
from processes import need_strace

QUOIT = Path(sys.argv[2]).resolve()
SCRATCH = tempfile.TemporaryDirectory(prefix="quoit-restore-")
ROOT = Path(SCRATCH.name)
SHOP, AUTHORITY = ROOT / "shop", Authority(ROOT)
ERROR, USAGE, NOT_FOUND, UNREACHABLE, DENIED, NO_QUORUM, REFUSED, PARTIAL = 1, 2, 3, 5, 7, 8, 9, 10
INTERRUPTED = 130
BUCKETS = {
    "cache": "--ttl 1h --feed 1h",
    "locks": "--kind strong --feed 1h",
    "busy": "--feed 1h",
    "sales": "--by range --at g,n --split-size 64KiB --feed 2d",
    "tenants": "--by list --listed eu,us,zh --only-listed --parts 2 --replicas 2 --on eu "
               "--kind strong --feed 1h",
    "hashed": "--by hash --parts 4 --replicas 5",
    "events": "--by time --every year --ahead 1 --parts 2 --keep 9000d",
}


class Site(rig.Cluster):
    def __init__(self, n, *more):
        super().__init__(n, tls=AUTHORITY, more=more)

    def line(self, *args, user="root", folder=SHOP):
        return [str(QUOIT), "-e", f"{self.host}:{self.clients[0]}", "-t", "60s", "--tls",
                str(self.folder_of(user)), "restore", str(folder), *args]

    def restore(self, words="", ok=0, before=(), **options):
        p = subprocess.run([*before, *self.line(*words.split(), **options)], capture_output=True,
                           text=True, timeout=START_S,
                           env={**CLEAN, "ASAN_OPTIONS": "detect_leaks=0"} if before else CLEAN)
        equal(p.returncode, ok, f"`{words}` said {p.stdout + p.stderr!r}; exit code")
        return p

    def refuses_restore(self, words, code, *sentences, **options):
        epoch = self.told("admin bucket list")["epoch"]
        said = self.restore(words, code, **options).stderr
        for sentence in sentences:
            has(said, sentence)
        equal(self.told("admin bucket list")["epoch"], epoch, "epoch")

    def records(self, bucket):
        exported = self.run(f"export --jsonl -q -b {bucket}").split("\n")[:-1]
        return functools.reduce(apply, map(json.loads, exported), {})

    def buckets(self):
        return {b["bucket"]: {k: b[k] for k in ("kind", "scheme", "ttl_ms", "feed_ms", "policy")}
                for b in self.told("admin bucket list")["buckets"]}

    def cuts(self, bucket):
        return {keys: (p["closed"], p["tag"], p["replicas"])
                for keys, p in self.partitions(bucket).items()}

    def people(self):
        users, roles = self.told("admin user list"), self.told("admin role list")
        return users["users"], users["revoked"], self.run("admin role list"), len(roles["roles"])

    def tag(self, verb="tag"):
        for node in "n0", "n1":
            self.run(f"admin {verb} {node} eu --yes")
        self.settle()

    def logs_in(self, name, password):
        """The exit code of a read."""
        (self.root / "password").write_text(password)
        return self.quoit(0, "--user", name, "--password-file", self.root / "password",
                          "get", "-b", "sales", "a1", user=None).returncode

    def set_password(self, name, password, action="password"):
        (self.root / "password").write_text(password)
        self.run(f"admin user {action} {name} --new-password-file", self.root / "password")


# ---- the old cluster ----


def odd_lines():
    rng = random.Random(1)

    def b64(data):
        return base64.b64encode(data).decode()
    made = [{"key_b64": b64(b"%d" % i + rng.randbytes(i % 5)),
             "sort_key_b64": b64(b"\xff" * (i % 3)),
             "value_b64": b64(rng.randbytes(i % 200))} for i in range(600)]
    made += [{"key": 'a"\n\0', "value": ',"deleted":true}\n', "expires_ms": 4000000000000},
             {"key": "large", "value_b64": b64(rng.randbytes(300_000))}]
    return "".join(json.dumps(line) + "\n" for line in made)


def furnish(c):
    c.tag()
    c.run("admin bucket set default --ttl 30d")
    for name, options in BUCKETS.items():
        c.run(f"admin bucket create {name} {options}")
    c.run("admin partitions open events 2020 --yes")
    c.run("admin partitions drop hashed --yes --partition",
          str(c.partitions("hashed")["2/4"]["partition"]))
    c.run("admin partitions drop tenants --yes --partition",
          str(c.partitions("tenants")["zh 1/2"]["partition"]))
    c.settle()
    c.run("import --jsonl --ttl never -", stdin=odd_lines())
    for bucket, prefix in ("hashed", "k"), ("tenants", "zh:"):  # a part of the hashes is closed
        c.quoit(0, "-t", "60s", "put", "-b", bucket, "-",
                stdin="".join(f"{prefix}{i}\tv\n" for i in range(60)))
    for bucket, prefix in (("cache", "k"), ("locks", "k"), ("sales", "h"), ("tenants", "eu:"),
                           ("tenants", "us:"), ("events", "2020:"),
                           ("events", time.strftime("%Y:", time.gmtime()))):
        c.fill(bucket, prefix, 20)
    c.fill("sales", "a", 90, 1000)
    c.run("put -b cache lasting 1 --ttl never")
    wait_until("the steward has split", lambda: c.deeds("sales", "split"))
    c.run("admin bucket set sales --steward off")
    c.run("admin role add shop read,write --bucket sales --prefix a")
    c.run("admin role grant shop read --bucket locks")
    c.set_password("ann", "open sesame", "add")
    c.run("admin user grant ann shop")
    c.run("admin user limit ann 77")
    c.run("admin user add eve --role admin")


def back_up_and_destroy():
    """Run 1 is full. Run 2 has deletes, a drop and expiry. Run 3 is made without load."""
    with Site(3, "--purge-age", "2s", "--steward-every", "100ms") as c:
        furnish(c)
        old = {"stolen": c.folder_of("eve")}
        with Repeating(lambda n: c.fill("busy", f"{n}:", 10)) as load:
            load.wait_round()
            c.run("backup", SHOP)
            c.run("del -b locks k1")
            c.run("put -b locks k2 new")
            c.run("del -b cache k1")
            for bucket in "cache", "locks":
                c.run(f"put -b {bucket} k3 brief --ttl 1h")
            c.run("admin partitions drop sales h --yes")
            c.run("cert revoke --yes --dir", ROOT / "none", old["stolen"] / "tls.crt")
            load.wait_round()
            old["acknowledged"] = load.n
            c.run("backup", SHOP)
        c.run("backup", SHOP)
        check(any("user list with hashes" in c.log(i) for i in c.nodes(None)), "no audit entry")
        old.update(records={name: c.records(name) for name in ("default", *BUCKETS)},
                   buckets=c.buckets(), people=c.people(), cuts=c.cuts("sales"),
                   token=c.told("get -b locks k2")["version"])
    shutil.move(old["stolen"], ROOT / "stolen")
    shutil.rmtree(c.root)
    return {**old, "stolen": ROOT / "stolen"}


def copy_of_shop():
    return shutil.copytree(SHOP, Path(tempfile.mkdtemp(dir=ROOT)) / "shop")


def of_bucket(name, change):
    """For rewrite_manifest."""
    return lambda m: change(next(p for p in m["buckets"] if p["name"] == name))


def dropping(*names):
    def decorate(test):
        @functools.wraps(test)
        def run(c, old):
            try:
                test(c, old)
            finally:
                for name in names:
                    c.quoit(0, "-t", "60s", "admin", "bucket", "drop", "--yes", name)
                c.settle()
        return run
    return decorate


# ---- before anything is changed ----


@dropping("cache", "events", "busy")
def all_that_is_missing_is_named_at_once(c, _):
    c.run("admin bucket create cache --kind strong")
    c.run("admin bucket create events --by time --every year --ahead 1 --keep 400d")
    c.run("admin bucket create busy")
    c.run("put -b busy k v")
    c.settle()
    c.refuses_restore(
        "", REFUSED, "refused, nothing was changed",
        "the bucket tenants needs 2 nodes with the tag eu, and the cluster has 0",
        "the bucket cache exists with another definition (its kind is strong, not lww)",
        "the bucket busy has records", "the bucket events has closed keys that the backup needs "
        "(2020 1/2)", "the bucket hashed wants 5 replicas, and gets 4")
    told = json.loads(c.restore("-o json", REFUSED).stdout)
    equal((told["complete"], len(told["missing"])), (False, 4))
    c.run("admin user add reader --role reader")
    c.settle()
    c.refuses_restore("", DENIED, "the read and write permissions for the whole bucket default",
                      "the admin and write permissions for all buckets",
                      "the admin permission for users",
                      user="reader")
    c.run("admin user drop reader --yes")


def there_must_be_room_and_the_right_time(c, _):
    def change(m):
        of_bucket("hashed", lambda p: p["definition"].update(intervals=[
            {"low": f"\0{i:05}" if i else ""} for i in range(20001)]))(m)
        of_bucket("locks", lambda p: p.update(newest_ms=4000000000000))(m)
    folder = copy_of_shop()
    rewrite_manifest(folder, 3, change)
    c.refuses_restore("", REFUSED, "partitions of their own, and the cluster has room for 16,320",
                      "locks has record versions dated 2096-10-02", "fencing tokens would decrease",
                      "hashed has more than 20,000 open and closed intervals",
                      folder=folder)
    c.run("admin tag n0 near tag n1 near tag n2 near --yes")
    c.create("pinned --kind strong --by range --on near")  # and 6 hidden partitions, its home
    c.refuses_restore("", REFUSED, "the cluster has room for 16,313", folder=folder)
    c.run("admin bucket drop pinned --yes")
    c.run("admin untag n0 near untag n1 near untag n2 near --yes")
    c.settle()


def a_damaged_or_missing_file_is_found_before_anything_is_stored(c, _):
    def flip(path):
        data = bytearray(path.read_bytes())
        data[len(data) // 2] ^= 1
        path.write_bytes(data)
    c.tag()
    try:
        for harm, sentence in (
                (lambda f: flip(file_of(f, 1, "tenants")), "its checksum is wrong"),
                (lambda f: file_of(f, 3, "events").write_bytes(b"\x28"), "events.jsonl.zst"),
                (lambda f: flip(run_folder(f, 3) / "users.json"), "--no-users"),
                (lambda f: flip(run_folder(f, 3) / "manifest.json"), "manifest.json"),
                (lambda f: shutil.rmtree(run_folder(f, 2)), "run 3 builds on run 2"),
                (lambda f: rewrite_manifest(f, 3, of_bucket("sales", lambda p: p[
                    "definition"].update(scheme="spiral"))), "needs a later version")):
            harm(folder := copy_of_shop())
            c.refuses_restore("", ERROR, sentence, "Nothing was changed", folder=folder)
        has(c.restore("--dry-run").stdout, "can be restored: 8 buckets")
        equal((list(c.buckets()), c.count("default", "")), (["default"], 0))
    finally:
        c.tag("untag")


def mistakes_are_told(c, _):
    for words, code, sentence in (("--as x", USAGE, "with -b NAME"),
                                  ("-b busy --as a/b", USAGE, "cannot be the name"),
                                  ("--run 0", USAGE, "--run"), ("-c one", USAGE, "quorum or all"),
                                  ("--run 9", ERROR, "9"), ("-b none", ERROR, "a bucket none"),
                                  (f"-e 127.0.0.1:{free_port()}", UNREACHABLE, "127.0.0.1")):
        has(c.restore(words, code).stderr, sentence)
    has(c.restore("", ERROR, folder=ROOT / "nothing").stderr, "nothing")


# ---- one bucket ----


@dropping("then", "during", "sales-1")
def a_bucket_comes_under_another_name_and_as_of_an_earlier_run(c, old):
    told = json.loads(c.restore("-b locks --as then --run 1 -o json").stdout)
    equal(told["buckets"], [{"bucket": "then", "from": "locks", "run": 1, "existed": False,
                             "complete": True, "puts": 20, "deletes": 0, "expired": 0,
                             "failed": 0}])
    equal((told["complete"], told["users"]), (True, None))
    equal(c.records("then"), {(b"k%d" % i, b""): (b"v", None) for i in range(20)})
    c.restore("-b sales --as sales-1 --run 1")
    equal(c.count("sales-1", "h"), 20, "records of a partition that was dropped later")
    c.restore("-b busy --as during --run 2")
    found = c.records("during")
    equal(found, records(SHOP, 2, "busy"))
    check(all((b"%d:%d" % (n, i), b"") in found for n in range(old["acknowledged"])
              for i in range(10)), "an acknowledged write is missing")


@dropping("locks")
def overwrite_leaves_only_the_keys_that_the_backup_does_not_know(c, old):
    c.run("admin bucket create locks --by range --ttl 1h")
    c.run("put -b locks -", stdin="k0\tmine\nk1\tmine\nother\tmine\n")
    has(c.restore("-b locks --overwrite").stderr, "keeps its own kind: lww")
    found = c.records("locks")
    equal(found.pop((b"other", b""))[0], b"mine")
    equal(found, old["records"]["locks"])


@dropping("cache", "locks")
def a_record_that_has_expired_since_does_not_bring_back_its_older_value(c, _):
    """Run 3 gets a line whose time has passed, so that nothing has to be waited for."""
    folder = copy_of_shop()
    for name in "cache", "locks":
        path = file_of(folder, 3, name)
        text = b'{"key":"k3","value":"brief","expires_ms":%d}\n' % manifest(folder, 3)["began_ms"]
        path.write_bytes(subprocess.run(["zstd", "-c"], input=text, capture_output=True,
                                        check=True).stdout)
        rewrite_manifest(folder, 3, of_bucket(name, lambda p, path=path: (
            p.update(puts=1, deletes=0),
            p["lines"].update(bytes=path.stat().st_size,
                              sha256=hashlib.sha256(path.read_bytes()).hexdigest()))))
        has(c.restore(f"-b {name}", folder=folder).stdout, "(1 expired)")
        c.run(f"get -b {name} k3", ok=NOT_FOUND)


@dropping("locks")
def a_strong_bucket_waits_until_the_time_is_past_its_versions(c, _):
    folder, newest_ms = copy_of_shop(), time.time_ns() // 1_000_000 + 2000
    rewrite_manifest(folder, 3, of_bucket("locks", lambda p: p.update(newest_ms=newest_ms)))
    with Terminal(c.line("-b", "locks", folder=folder)) as terminal:
        terminal.until(rb"checking the files.*Bucket locks: ")
        terminal.ends(0)
    check(hlc_of(c.told("get -b locks k0")["version"]) >> 16 > newest_ms, "a token has fallen")


def hlc_of(version):
    return int(version.split("-")[0], 16)


@dropping("odd")
def one_that_is_stopped_or_killed_is_completed_with_overwrite(c, old):
    need_strace()

    def signalled(name, ok, more=""):
        """One record is on its way at a time, so the signal comes among the records."""
        said = c.restore(f"-b default --as odd --in-flight 1 {more}", ok, before=[
            "strace", "-o", "/dev/null", "-e", "trace=write,writev", "-e",
            f"inject=write,writev:signal={name}:when=150"]).stderr
        check(0 < c.count("odd", "") < len(old["records"]["default"]), "it was not cut short")
        return said

    def marks():
        """In status, and in both forms of the list."""
        c.settle()
        return (bool(c.problems("restoring", "bucket odd is only partly restored")),
                "Bucket odd is only partly restored" in c.quoit(0, "admin", "bucket").stderr,
                c.told("admin bucket show odd")["restoring"])
    has(signalled("INT", INTERRUPTED), "interrupted. To complete it, run the same command with "
        "--overwrite")
    has(c.restore("-b default --as odd", REFUSED).stderr, "--overwrite")
    equal(marks(), (True,) * 3)
    for line in (f"backup -b odd {rig.scratch() / 'odd'}",
                 "admin bucket copy odd other --ttl 1h --dry-run"):
        has(c.quoit(0, *line.split()).stderr, "odd is only partly restored")
    c.run(c.problem("restoring")["advice"].split("quoit ")[1])
    equal(marks(), (False,) * 3)
    signalled("KILL", -signal.SIGKILL, "--overwrite")
    equal(marks(), (True,) * 3)
    c.restore("-b default --as odd --overwrite")
    equal(marks(), (False,) * 3)
    equal(c.records("odd"), old["records"]["default"])


# ---- all ----


def the_whole_cluster_comes_back_on_other_nodes(c, old):
    c.tag()
    p = c.restore()
    has(p.stdout, "is restored: 8 buckets; 2 users, 1 role and 1 revoked key of run 3.")
    has(p.stderr, "`quoit admin bucket set events --keep 9000d`")
    equal([name for name in BUCKETS if part(SHOP, 3, name)["parent"]],
          ["cache", "locks", "busy", "sales", "tenants"], "buckets with changes")
    for name, expected in old["records"].items():
        equal(c.records(name), expected, f"records of {name}")
    c.run("admin bucket set events --keep 9000d")
    equal(c.buckets(), old["buckets"], "definitions")
    check(hlc_of(c.told("get -b locks k2")["version"]) > hlc_of(old["token"]), "a token has fallen")

    equal(c.cuts("sales"), old["cuts"], "partitions")
    equal([keys for keys, (closed, *_) in c.cuts("tenants").items() if not closed],
          ["eu 1/2", "eu 2/2", "us 1/2", "us 2/2", "zh"])
    equal(c.holders("tenants", "zh"), ["n0", "n1"])
    equal(list(c.cuts("hashed").values()), [(False, None, 5)] * 3)
    c.run("admin partitions merge sales --end g --yes")  # the steward's bounds can go again
    check(".. g" in c.cuts("sales"), "the halves are not merged")
    equal(c.records("sales"), old["records"]["sales"], "records after the merge")

    c.settle()
    equal(c.people(), old["people"], "users, revoked keys and roles")
    equal((c.logs_in("ann", "open sesame"), c.logs_in("ann", "wrong")), (0, DENIED))
    has(c.quoit(0, "get", "1", user=old["stolen"]).stderr, "revoked")
    equal(c.quoit(0, "get", "-b", "sales", "a1", user="eve").returncode, 0, "with another key")


def users_are_replaced_only_with_overwrite_and_never_ones_own(c, old):
    """Goes on from the last case."""
    folder = copy_of_shop()
    rewrite_manifest(folder, 3, lambda m: m.update(buckets=[part(SHOP, 3, "hashed")]))
    c.set_password("ann", "something else")
    c.run("admin user grant ann writer")
    c.run("admin user limit ann 5")
    c.run("admin role grant shop write --bucket locks")
    c.run("admin role revoke shop read --bucket sales --prefix a")
    c.run("admin user limit eve 99")
    c.run("admin bucket drop hashed --yes")
    c.settle()
    said = c.restore(folder=folder).stderr
    for what in "role shop", "user ann":
        has(said, f"the {what} differs from the backup's, and stays as it is; --overwrite")
    equal(c.logs_in("ann", "something else"), 0)
    has(c.restore("--overwrite", folder=folder, user="eve").stderr,
        "the user eve differs from the backup's, and stays as it is, so that you are not locked")
    c.restore("--overwrite --no-users", folder=folder)
    check(c.people() != old["people"], "the user who restores was changed")
    c.restore("--overwrite", folder=folder)
    c.settle()
    equal(c.people(), old["people"])
    equal((c.logs_in("ann", "open sesame"), c.logs_in("ann", "something else")), (0, DENIED))


def without_a_quorum_it_says_so(c, _):
    """Ends the shared cluster."""
    c.stop([3], signal.SIGKILL)
    wait_until("n3 is missed", lambda: c.status(0)["verdict"] == "DEGRADED")
    has(c.restore("-b sales --as again").stderr, "the cluster is not healthy")
    c.stop([2, 1], signal.SIGKILL)
    wait_until("more are missed", lambda: c.status(0)["verdict"] == "UNAVAILABLE")
    has(c.restore("-b sales --as again --overwrite -t 3s", NO_QUORUM).stderr,
        "looking for records in the bucket again")


# ---- other clusters ----


def a_revoked_key_must_not_lock_out_and_a_full_node_is_told(_, old):
    """One node. The old run's users are not those that come back."""
    folder = copy_of_shop()
    rewrite_manifest(folder, 1, lambda m: m.update(buckets=[part(SHOP, 1, "sales")]))
    with Site(1, "--map-size", "8MiB") as c:
        c.run("admin user add eve --role admin")
        c.refuses_restore("", REFUSED, "the backup revokes the key in --tls", user=old["stolen"])
        has(c.restore("--run 1", folder=folder).stderr,
            "a grant of the role shop is left out: there is no bucket locks")
        has(c.quoit(0, "get", "1", user=old["stolen"]).stderr, "revoked")
        wait_until("the node is full", lambda: c.quoit(
            0, "put", str(random.random()), "-", stdin="v" * (256 << 10)).returncode != 0)
        said = c.restore("-b default --overwrite -t 3s", PARTIAL).stderr
        has(said, "space")
        has(said, "To complete it, run the same command again")


TESTS = [all_that_is_missing_is_named_at_once, there_must_be_room_and_the_right_time,
         a_damaged_or_missing_file_is_found_before_anything_is_stored, mistakes_are_told,
         a_bucket_comes_under_another_name_and_as_of_an_earlier_run,
         overwrite_leaves_only_the_keys_that_the_backup_does_not_know,
         a_record_that_has_expired_since_does_not_bring_back_its_older_value,
         a_strong_bucket_waits_until_the_time_is_past_its_versions,
         one_that_is_stopped_or_killed_is_completed_with_overwrite,
         the_whole_cluster_comes_back_on_other_nodes,
         users_are_replaced_only_with_overwrite_and_never_ones_own, without_a_quorum_it_says_so,
         a_revoked_key_must_not_lock_out_and_a_full_node_is_told]


def main():
    old = back_up_and_destroy()
    with Site(4) as c:
        c.settle()
        return run_all(chosen(TESTS, sys.argv[3:]), c, old)


if __name__ == "__main__":
    sys.exit(main())
