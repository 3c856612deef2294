#!/usr/bin/python3
"""`quoit admin limit`: who sets and sees limits, and how they follow buckets, users and backups.
The cases are one story: they run in their order.

    test_limit_orders.py QUOITD QUOIT SCHEMAS [NAME...]        prints TAP
"""

import json
import sys
import tempfile
from pathlib import Path

import rig
from client import load_schemas
from doors import ADMIN, MONITOR, READ, WRITE, grant, refused
from harness import check, chosen, equal, has, run_all, wait_until
from partition_nodes import NOT_FOUND, OK, REFUSED, USAGE

SCRATCH = tempfile.TemporaryDirectory(prefix="quoit-limit-orders-")
PB = load_schemas(sys.argv[3], SCRATCH.name)
AUDIT = Path(SCRATCH.name) / "audit"
DENIED = 7
BAD_REQUEST, UNSUPPORTED, UNKNOWN_BUCKET = 2, 3, 8


class Site(rig.Cluster):
    def said(self, user, line, ok=OK):
        p = self.quoit(0, "-t", "60s", *line.split(), user=user)
        equal(p.returncode, ok, f"`{line}` of {user} said {p.stdout + p.stderr!r}; exit code")
        return " ".join((p.stdout + p.stderr).split())

    def limits(self, of=""):
        return figures(self.told(f"admin limit list {of}"))

    def bucket(self, line):
        return self.told(f"admin bucket create {line}")["id"]


def subject(limit):
    return limit["user"] or "/".join(filter(None, (limit["bucket"], limit["first_part"])))


def figures(told):
    return {subject(x): (x["quota_bytes"], x["rate"], x["byte_rate"]) for x in told["limits"]}


def a_limit_is_set_changed_shown_and_removed(c):
    c.bucket("shop --by list --listed eu")
    has(c.run("admin limit set shop --quota 2TiB --rate 500"),
        "The bucket shop is limited to 2 TiB stored, 500 requests a second.")
    made = c.told("admin limit set shop --hex 6575 --byte-rate 5MB")["limit"]
    changed = c.told("admin limit set shop eu --rate 7")["limit"]
    equal(changed, {**made, "rate": 7})
    c.run("admin limit set shop --rate none")
    wanted = {"shop": (2 << 40, None, None), "shop/eu": (None, 7, 5000000)}
    equal(c.limits("shop"), wanted)
    equal(list(c.limits("shop eu")), ["shop/eu"])
    equal(figures(c.told("admin bucket show shop")), wanted)
    equal([figures(b) for b in c.told("admin bucket list")["buckets"] if "limits" in b], [wanted])
    for line in "admin limit", "admin bucket show shop":
        has(c.run(line), "of 2 TiB")
    has(c.run("admin limit remove shop"), "The bucket shop has no limit now.")
    has(c.run("admin limit remove shop", ok=NOT_FOUND), "has no limit")
    c.run("admin limit set shop de fr --rate 5")
    equal(list(c.limits("shop")), ["shop/de", "shop/eu", "shop/fr"])
    c.run("admin limit remove shop de,fr")
    equal(list(c.limits("shop")), ["shop/eu"])
    c.run("admin bucket drop shop --yes")
    c.bucket("shop --by list")
    equal(c.limits("shop"), {})
    wait_until("the audit log has it", lambda: "limit set shop first part eu byte-rate 5000000" in [
        json.loads(line)["what"] for line in AUDIT.read_text().split("\n")[:-1]])


def mistakes_are_refused_with_their_cause(c):
    listed = c.bucket("wrong --by list")
    c.refuses([("admin limit " + line, code, words) for line, code, words in (
        ("raise", USAGE, "choose list, set or remove"),
        ("set --rate 5", USAGE, "needs a BUCKET, or --of-user"),
        ("set --user ann --rate 5", USAGE, "--user is who logs in"),
        ("set wrong --of-user ann --rate 5", USAGE, "not both"),
        ("set wrong", USAGE, "needs --quota"),
        ("set wrong --rate 0", USAGE, "or none"),
        ("set wrong --rate 0.5", USAGE, "a whole number"),
        ("set wrong --rate 2G", USAGE, "from 1 to 1G"),
        ("set wrong --quota much", USAGE, "like 10GiB"),
        ("set wrong eu --quota 10 GiB", USAGE, "without a space"),
        ("set wrong eu: --rate 5", USAGE, "without ':'"),
        ("remove wrong --rate 5", USAGE, "does not take --rate"),
        ("set wronk --rate 5", NOT_FOUND, "did you mean wrong?"),
        ("set default eu --rate 5", REFUSED, "--by list"),
        ("set --of-user nobody --rate 5", REFUSED, "there is no user nobody"),
        ("set --of-user root --rate 5", REFUSED, "built in"))])
    with c.client(0) as root:
        for code, words, sets, limit in (
                (BAD_REQUEST, "either a bucket or a user", 2, {}),
                (BAD_REQUEST, "either a bucket or a user", 2, {"bucket": 1, "user": b"ann"}),
                (BAD_REQUEST, "a user's name", 2, {"user": b"a b"}),
                (BAD_REQUEST, "only a list bucket", 2, {"bucket": 1, "first_part": b"a"}),
                (BAD_REQUEST, "64 bytes", 2, {"bucket": listed, "first_part": b"a" * 65}),
                (BAD_REQUEST, "zero byte", 2, {"bucket": listed, "first_part": b"a\0"}),
                (BAD_REQUEST, "above 1 EiB", 1, {"bucket": 1, "quota_bytes": 1 << 61}),
                (BAD_REQUEST, "no field", 0, {"bucket": 1}),
                (UNSUPPORTED, "", 8, {"bucket": 1}), (UNKNOWN_BUCKET, "", 2, {"bucket": 999})):
            has(refused(code, root.call, limits={
                "order": "LIMITS_SET", "sets": sets, "limit": {"rate": 5, **limit}}), words)


def a_tenant_sees_its_own_limits_and_no_names_of_others(c):
    many = c.bucket("many --by list")
    for name, one in {"acme": grant(READ | WRITE, many, b"acme:"), "whole": grant(WRITE, many),
                      "clerk": grant(READ, many, b"acme:in/"), "keeper": grant(ADMIN, many),
                      "watcher": grant(MONITOR), "stranger": grant(READ, 1)}.items():
        c.add_user(name, one)
    for of in "many", "many acme", "many acme2", "many ac", "--of-user acme":
        c.run(f"admin limit set {of} --rate 100k")
    of_bucket = dict.fromkeys(["many", "many/ac", "many/acme", "many/acme2"], True)
    for user, wanted in (("acme", {"acme": True, "many": False, "many/acme": True}),
                         ("clerk", {"many": False, "many/acme": False}), ("stranger", {}),
                         ("whole", of_bucket), ("keeper", of_bucket),
                         ("watcher", dict.fromkeys(c.limits(), True))):
        told = json.loads(c.said(user, "admin limit list -o json"))["limits"]
        equal({subject(x): x["use"] is not None for x in told}, wanted, f"what {user} sees")
    has(c.said("acme", "admin limit list many acme2"), "there is no limit")
    has(c.said("keeper", "admin limit remove many", DENIED), "admin")
    has(c.said("acme", "whoami"), "of 100,000")
    equal(figures(c.told("admin user list")), {"acme": (None, 100000, None)})
    has(c.run("admin user list"), "\n\nUSER ")
    with c.client(0, "acme") as tenant:
        equal(list(tenant.ring().limits), [], "limits in a client's ring")
    c.run("admin user drop acme --yes")
    c.run("admin user add acme")
    equal(c.limits("--of-user acme"), {})


def limits_follow_the_name_through_a_switch(c):
    c.bucket("moved --by list")
    c.run("admin limit set moved --rate 100k")
    c.run("admin limit set moved eu --quota 1GiB")
    before = c.limits("moved")
    has(c.run("admin bucket copy moved next --by range --switch --yes", ok=REFUSED), "key prefixes")
    c.run("admin bucket show next", ok=NOT_FOUND)
    c.run("admin bucket copy moved next --by list --listed eu --switch --yes")
    equal((c.limits("moved"), c.limits("next")), (before, {}))


def a_restore_sets_the_limits_after_the_records(_):
    """The tenant is far above its quota."""
    folder = Path(SCRATCH.name) / "backup"
    with Site(1, tls=True) as c:
        c.bucket("kept --by list")
        c.fill("kept", "eu:", 40, 1000)
        c.run("admin user add ann --role writer")
        c.run("admin limit set kept eu --quota 1k")
        c.run("admin limit set kept us --rate 3k --byte-rate 1GB")
        c.run("admin limit set --of-user ann --quota 2k --rate 9")
        c.run("admin limit set kept --quota 1GiB")
        wanted = c.limits()
        c.run(f"backup {folder}")
        c.run("admin bucket drop kept --yes")
        c.run("admin user drop ann --yes")
        equal(c.limits(), {})
        c.run(f"restore {folder}")
        equal((c.limits(), c.count("kept", "eu:")), (wanted, 40))
        c.run(f"restore {folder} -b kept --as other")
        equal(c.limits("other"), {name.replace("kept", "other"): x for name, x in wanted.items()
                                  if name != "ann"})
        c.bucket("plain --by hash")
        has(c.said("root", f"restore {folder} -b kept --as plain --overwrite"), "not a list bucket")
        equal(c.limits("plain"), {"plain": wanted["kept"]})
        c.bucket("own --by list")
        c.run("admin limit set own --quota 2GiB")
        said = c.said("root", f"restore {folder} -b kept --as own")
        check("apply to the restore too" in said and "keeps its own limit" in said, said)
        equal(c.limits("own"), {"own": (2 << 30, None, None), "own/eu": wanted["kept/eu"],
                                "own/us": wanted["kept/us"]})


TESTS = [a_limit_is_set_changed_shown_and_removed, mistakes_are_refused_with_their_cause,
         a_tenant_sees_its_own_limits_and_no_names_of_others,
         limits_follow_the_name_through_a_switch, a_restore_sets_the_limits_after_the_records]

if __name__ == "__main__":
    with Site(1, tls=True, more=["--audit-log", str(AUDIT)]) as site:
        sys.exit(run_all(chosen(TESTS, sys.argv[4:], is_story=True), site))
