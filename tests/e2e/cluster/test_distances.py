#!/usr/bin/python3
"""What nodes report about zones, and about a member with a slow disk.

    test_distances.py QUOITD QUOIT [NAME...]       prints TAP
"""

import re
import sys

import rig
from harness import check, equal, has, main, wait_until
from processes import with_slow_writes
from rig.regions import DistantCluster

VALUE_BYTES = 500_000  # enough to be sent without a copy
SYNC_MS = 800  # eight times as long as on a busy machine


def round_trips_and_bytes_are_reported_by_zone():
    least_ms = {("ap", "eu/a"): 80, ("ap", "eu/b"): 80, ("ap", "us/a"): 60,
                ("eu/a", "eu/b"): 0, ("eu/a", "us/a"): 30, ("eu/b", "us/a"): 30}

    def round_trips():
        return {(t["zone"], t["other_zone"]): t["us"] for t in c.status(0)["round_trips"]}

    def sent(node, zone):
        return c.total(f'quoit_zone_sent_bytes_total{{peer_zone="{zone}"}}', [node])

    with DistantCluster(["eu/a", "us/a", "ap", "eu/b"], monitors=True, redis=True) as c:
        c.settle()
        wait_until("all pairs are measured", lambda: list(round_trips()) == list(least_ms))
        for pair, us in round_trips().items():
            check(us >= 1000 * least_ms[pair], f"{pair}: {us} us")
        text = re.sub(r"\d+\.\d", "#", c.run("admin status"))
        check("\nRTT ms  ap to eu #, us #\n        eu to us #\n        eu/a to eu/b #\n\n" in text,
              text)
        check(c.total('quoit_zone_round_trip_seconds{peer_zone="ap"}', [0]) >= 0.08, "the metric")
        with c.resp(0) as r:
            equal(dict(r("HELLO", 3))[b"availability_zone"], b"eu/a")
            check(b"\r\navailability_zone:eu/a\r\n" in r("INFO", "server"), "INFO has no zone")
        before = sent(0, "ap")
        with c.client(0) as client:
            client.put(b"k", b"v" * VALUE_BYTES)
        wait_until("the value is counted", lambda: sent(0, "ap") >= before + VALUE_BYTES)
        equal(sent(0, "eu/a"), 0, "bytes to its own zone")


def a_node_with_a_slow_disk_is_named_and_leads_nothing():
    def notes():
        c.run("put k v")
        return [p for p in c.status(1)["problems"] if p["kind"] == "slow"]

    with rig.Cluster(3, monitors=True) as c:
        c.settle()
        c.create("s --kind strong")
        c.stop([0])
        c.program = lambda _: [*with_slow_writes(SYNC_MS), c.quoitd]
        c.start([0])
        c.wait_healthy()
        wait_until("status names a slow node", notes)
        has(notes()[0]["text"], "n0 is slow: a sync of its disk took")
        equal([c.total("quoit_node_slow", [i]) for i in range(3)], [1, 0, 0])
        with c.client(0) as slow, c.client(1) as other:
            equal([slow.ping().is_slow, other.ping().is_slow], [True, False])
        c.wait_healthy()
        c.run("import -b s -", stdin="".join(f"{i}\tv\n" for i in range(50)))
        wait_until("others lead", lambda: c.total("quoit_strong_led_partitions", [1, 2]))
        equal(c.total("quoit_strong_led_partitions", [0]), 0, "partitions that n0 leads")


if __name__ == "__main__":
    main([round_trips_and_bytes_are_reported_by_zone,
          a_node_with_a_slow_disk_is_named_and_leads_nothing], sys.argv[3:])
