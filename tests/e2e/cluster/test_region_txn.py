#!/usr/bin/python3
"""Pinned keys stay usable, also by transactions, in a region that has lost most members and voters.
Commit records outlast the loss of most of a region.

    test_region_txn.py QUOITD QUOIT [NAME...]       prints TAP
"""

import sys

import rig
from harness import check, equal, has, main, wait_until
from rig.regions import DistantCluster

ZONES = ["eu", "eu", "eu", "us", "us", "ap", "ap"]
NEAR_MS = {("eu", "us"): 1, ("eu", "ap"): 1, ("us", "ap"): 1}
TRANSFER = "add eu:ann -1\nadd eu:bob 1\n"
PASSWORD = "a long enough password"
USAGE, REFUSED = 2, 9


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


def a_decision_survives_the_replacement_of_most_of_its_replicas():
    pb, txn = rig.schemas(), {"id": b"t" * 16, "home": 1}
    with rig.cluster(6) as c:
        c.settle()
        c.run("admin tag n3 eu tag n4 eu tag n5 eu --only --yes")
        c.create("bank --kind strong")
        c.create("pinned --kind strong --by range --on eu")
        c.run("admin bucket drop pinned --yes")  # its home stays on those nodes
        c.settle()
        c.candidates(2)
        c.stop([3])  # so that the survivor is in the commit's quorum
        put = {"key": {"bucket": 2, "partition_key": b"k"}, "kind": "UPDATE_PUT"}
        with c.client() as client:
            mark = client.mark()
            told = client.call(txn={**txn, "items": [put]}, attempt={"id": 1, "mark": mark})
        equal(told.outcome, pb.TXN_DONE)
        c.stop([4])
        wait_until("both are down", lambda: "records have no quorum" in c.status(0)["text"])
        equal(c.status(0)["verdict"], "DEGRADED")
        has(c.run("admin replace n3 n6 n4 n7 --yes", ok=REFUSED), "--accept-loss")
        has(c.run("admin drain n5 --accept-loss --yes", ok=USAGE), "goes with remove")
        c.run("admin replace n3 n6 n4 n7 --accept-loss --yes")
        c.settle()
        has(c.run("admin history"), "--accept-loss")
        c.stop([5])
        with c.client() as client:
            told = client.call(txn=txn, attempt={"id": 1, "mark": mark + 1, "doubt_first": mark,
                                                 "doubt_last": mark})
        equal(told.outcome, pb.TXN_DONE_BEFORE)


if __name__ == "__main__":
    main([a_region_that_is_cut_off_decides_its_own_transactions,
          a_decision_survives_the_replacement_of_most_of_its_replicas], sys.argv[3:])
