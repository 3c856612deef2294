#!/usr/bin/python3
"""What status and /readyz say in a region that has lost the others, and with them the voters.

    test_region_outage.py QUOITD QUOIT [NAME...]       prints TAP
"""

import contextlib
import datetime
import http.client
import sys

import rig  # noqa: F401
from harness import START_S, equal, main, wait_until
from rig.regions import DistantCluster

READY, NOT_READY = 200, 503


def readiness(c, query):
    with contextlib.closing(http.client.HTTPConnection(c.host_of(0), c.monitors[0],
                                                       timeout=START_S)) as connection:
        connection.request("GET", "/readyz" + query)
        return connection.getresponse().status


def period_notes(c, i):
    return [text for text in c.status(i).get("pending", []) if "open periods" in text]


def a_region_that_is_cut_off_is_ready_for_its_tag_until_its_periods_run_out():
    with DistantCluster(["eu", "us", "ap"], monitors=True) as c:
        c.settle()
        c.run("admin tag n0 eu tag n1 us --yes")
        c.create("yearly --by time --every year --replicas 1 --on us")
        c.create("daily --by time --every day --replicas 1 --on eu")
        with c.network.cut_off("eu"):
            wait_until("n0 is not ready", lambda: readiness(c, "") == NOT_READY)
            wait_until("n0 is ready for eu", lambda: readiness(c, "?tag=eu") == READY)
            for query in "?tag=us", "?tag=unused", "?tag=", "?tag":
                equal(readiness(c, query), NOT_READY, query)
            last = max(keys[:10] for keys in c.partitions("daily") if keys[0].isdigit())
            c.run(f"put -b daily {last}:k v")
            end = datetime.date.fromisoformat(last) + datetime.timedelta(days=1)
            wait_until("status names the periods", lambda: period_notes(c, 0))
            equal(period_notes(c, 0), ["new periods need a majority of the voters: the open "
                                       f"periods of daily run out first, at {end}T00:00Z"])
            wait_until("n1 misses n0", lambda: c.status(1).get("pending"))
            equal(period_notes(c, 1), [], "on the side of the voters")
        wait_until("n0 is ready again", lambda: readiness(c, "?tag=unused") == READY)


if __name__ == "__main__":
    main([a_region_that_is_cut_off_is_ready_for_its_tag_until_its_periods_run_out], sys.argv[3:])
