#!/usr/bin/python3
"""Pinned keys stay usable, also by transactions, in a region that has lost most members and voters.

    test_region_txn.py QUOITD QUOIT [NAME...]       prints TAP
"""

import sys

import rig  # noqa: F401
from harness import check, equal, main, wait_until
from rig.regions import DistantCluster

ZONES = ["eu", "eu", "eu", "us", "us", "ap", "ap"]
NEAR_MS = {("eu", "us"): 1, ("eu", "ap"): 1, ("us", "ap"): 1}
TRANSFER = "add eu:ann -1\nadd eu:bob 1\n"
PASSWORD = "a long enough password"


def check_that_only_the_bank_shows(c):
    equal({p["bucket"] for p in c.told("admin partitions")["partitions"]}, {"bank"})
    equal([b["bucket"] for b in c.told("admin bucket list")["buckets"]], ["default", "bank"])
    c.run("admin hot")


def use_the_region(c, i):
    """Each command is a new client, which has no map yet."""
    c.asked = i
    c.run("txn -b bank", stdin=TRANSFER + "put eu:lease x --ttl 1h\n")  # needs a confirmed clock
    c.run(f"put -b bank eu:plain {i}")
    got = c.quoit(i, "--user", "teller", "--password-file", c.root / "password",
                  "get", "-b", "bank", "eu:plain", user=None)
    equal(got.stdout, str(i), got.stderr)
    equal(c.run("count -b bank eu:"), "4\n")


def a_region_that_is_cut_off_decides_its_own_transactions():
    with DistantCluster(ZONES, NEAR_MS, tls=True) as c:
        c.wait_healthy([0])
        c.run("admin tag n0 eu tag n1 eu tag n2 eu --yes")
        c.run("admin bucket create bank --kind strong --by list --listed eu --only-listed --on eu")
        c.add_user("teller", roles=["reader"], password=PASSWORD)
        (c.root / "password").touch(0o600)
        (c.root / "password").write_text(PASSWORD)
        c.run("txn -b bank", stdin=TRANSFER)
        check_that_only_the_bank_shows(c)
        with c.network.cut_off("eu"):
            wait_until("n0 misses the others", lambda: c.status(0).get("verdict") == "UNAVAILABLE")
            check(c.quoit(0, "-t", "300ms", "put", "k", "v").returncode, "the shared ring is down")
            use_the_region(c, 0)
            c.stop([2])
            c.start([2])
            c.wait_node(2, "has links to its region", lambda: c.quoit(
                2, "--direct", "get", "-b", "bank", "-c", "all", "eu:plain").returncode == 0)
            use_the_region(c, 2)
            equal(c.run("get -b bank eu:ann eu:bob"), "eu:ann\t-3\neu:bob\t3\n")


if __name__ == "__main__":
    main([a_region_that_is_cut_off_decides_its_own_transactions], sys.argv[3:])
