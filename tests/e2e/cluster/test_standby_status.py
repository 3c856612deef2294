#!/usr/bin/python3
"""The state and lag of standbys in status, bucket lists, metrics, the web console and Python.

    test_standby_status.py QUOITD QUOIT FOLDER_OF_THE_PACKAGE [NAME...]       prints TAP
"""

import contextlib
import http.client
import json
import re
import sys
import urllib.request
from datetime import timedelta

import rig
from gateway import Gateway
from harness import check, equal, has, main, wait_until
from json_reference import documented
from python_clients import load
from rig.nodes import SOURCE
from two_clusters import Mirror

load(sys.argv[3])
import quoit  # noqa: E402

HOUR_S = 3600
REFUSED, UNHEALTHY = 9, 11


class Target(rig.Cluster):
    """The test plays the mirrors."""

    def __init__(self, **options):
        super().__init__(1, monitors=True, clocks={0: 0}, **options)

    def order(self, order, bucket, prefix=b"", age_ms=0, mirror=7, **fields):
        with self.client() as client:
            keys = {"bucket": client.bucket("LIST")[bucket.encode()], "prefix": prefix}

            def own(result):
                return [s for s in result.standbys if [s.bucket, s.prefix] == [*keys.values()]]
            generation = sum(s.generation for s in own(client.call(standby={})))
            request = {"order": f"STANDBY_{order}", "mirror": mirror, "peer": 1, **fields,
                       "targets": [{**keys, "generation": generation, "caught_up_age_ms": age_ms}]}
            wait_until("it is confirmed", lambda: own(client.call(standby=request))[0].is_confirmed)

    def become(self, state, *keys, **fields):
        self.order("SET", *keys, state=f"STANDBY_{state}", **fields)

    def follow(self, *keys, age_ms):
        self.become("FOLLOWING", *keys)
        self.order("NOTE", *keys, age_ms=age_ms)

    def lags(self):
        return {name: float(s) for name, s in re.findall(
            r'^quoit_mirror_lag_seconds{bucket="(.*)"} (.*)', self.scrape(0), re.M)}


def each_bucket_and_tenant_has_its_own_lag_until_it_is_promoted():
    with Target() as c:
        c.create("users --by list --listed acme,bolt")
        c.follow("default", age_ms=200)
        c.follow("users", b"acme", age_ms=90_000)
        c.follow("users", b"bolt", age_ms=300)
        equal(c.lags(), {"default": 0.2, "users": 90})
        equal([p["text"] for p in c.status(0)["problems"]],
              ["bucket users acme is behind its source by 1 min 30 s"])
        has(" ".join(c.run("admin status").split()),
            "standby: default, users acme, users bolt (following, lag 1 min 30 s)")
        c.run("admin status --check")
        listed = c.status(0)["standbys"]
        equal(list(listed[0]), list(documented(SOURCE, "Standbys")))
        equal([s["lag_ms"] for s in listed], [200, 90_000, 300])
        equal(c.told("admin bucket show users")["standbys"], listed[1:])
        has(c.quoit(0, "admin", "bucket", "list").stderr, "default (following, lag 200")
        with quoit.connect(c.endpoints) as db:
            equal(db.status().standbys[:2], (
                quoit.StandbyInfo("default", b"", "following", timedelta(seconds=0.2)),
                quoit.StandbyInfo("users", b"acme", "following", timedelta(seconds=90))))
        c.become("PROMOTED", "users", b"acme", mirror=0)
        c.become("PROMOTED", "default", mirror=0)
        equal((c.lags(), c.total("quoit_standbys")), ({"users": 0.3}, 1))
        equal((c.status(0)["problems"], c.status(0)["standbys"]), ([], listed[2:]))


def silence_counts_as_lag_across_restarts_of_nodes_and_mirrors():
    with Target() as c:
        for line in "new", "old", "users --by list --listed acme":
            c.create(line)
        c.follow("default", age_ms=200)
        c.become("FOLLOWING", "new")
        c.become("FOLLOWING", "old", mirror=0)
        c.become("FOLLOWING", "users", b"acme", mirror=0)
        equal(c.status(0)["problems"], [])
        c.stop()
        c.set_clock(0, HOUR_S)
        c.start()
        c.wait_healthy()
        for name in "default", "new":
            c.become("FOLLOWING", name, mirror=8)
        equal([p["text"].split(" 1 h")[0] for p in c.problems("mirror_lag")],
              ["bucket default is behind its source by",
               "bucket new has not finished its first copy after",
               "bucket old has had no mirror for"])
        equal({name: s // HOUR_S for name, s in c.lags().items()},
              {"default": 1, "new": 1, "old": 1})
        c.order("NOTE", "default", age_ms=100, mirror=8)
        equal(c.problems("mirror_lag", "default"), [])
        c.set_clock(0, 0)
        wait_until("a report from the future counts as old", lambda: c.lags()["default"] > 60)


def an_unfinished_switchover_is_noted_and_the_console_hides_its_tenant():
    with Target(tls=True) as c:
        c.create("users --by list --listed acme")
        c.become("DRAINING", "users", b"acme")
        has(c.problem("fence", "users acme accepts no writes")["advice"], "--switch")
        equal((c.lags(), c.total('quoit_standbys{state="draining"}')), ({}, 1))
        with urllib.request.urlopen(f"http://{c.host}:{c.monitors[0]}/api/status") as page:
            told = json.load(page)["status"]
        equal([(s["state"], s["prefix"]) for s in told["standbys"]], [("draining", None)])
        check("acme" not in json.dumps(told), told)


def readiness(c, query):
    with contextlib.closing(http.client.HTTPConnection(c.host, c.monitors[0])) as connection:
        connection.request("GET", "/readyz" + query)
        return connection.getresponse().status


def a_switchover_that_does_not_end_is_unhealthy_and_then_names_the_primary():
    with Target() as c:
        c.become("DRAINING", "default")
        c.run("admin status --check")
        c.set_clock(0, 40)
        has(c.problem("paused", "a switchover stopped the writes")["advice"], "--switch")
        c.become("FOLLOWING", "default", primary=b"b1:7400")
        c.run("admin status --check", ok=UNHEALTHY)
        has(" ".join(c.run("put k v", ok=REFUSED).split()), "switchover to b1:7400 has not ended")
        for mirror in 0, 8:  # the switchover ends; the reverse mirror starts
            c.become("FOLLOWING", "default", mirror=mirror)
            c.run("admin status --check")
            said = c.run("put k v", ok=REFUSED)
            check("b1:7400" in said and "promote" not in said, said)
        with quoit.connect(c.endpoints) as db:
            equal(db.status().standbys[0].primary, "b1:7400")
        c.become("FOLLOWING", "default", peer=2)
        equal(c.status(0)["standbys"][0]["primary"], None)


def only_a_writable_cluster_is_ready_for_writes():
    queries = "", "?writable", "?writable=default", "?writable=users", "?writable=missing"
    with Target() as c, Gateway(c) as g:
        c.create("users --by list --listed acme")
        c.become("FOLLOWING", "users", b"acme")
        wait_until("it is ready", lambda: readiness(c, "") == 200)
        for state, status in ("FOLLOWING", 503), ("PROMOTED", 200):
            c.become(state, "default", mirror=0)
            equal([readiness(c, query) for query in queries], [200, status, status, 200, 503])
            wait_until("the gateway agrees", lambda: [
                g.get("/readyz" + query).status for query in queries[:3]] == [200, status, 400])


def an_idle_source_is_not_lag():
    with rig.cluster(1) as a, Target() as b, Mirror(a, b) as mirror:
        mirror.says("Caught up")
        wait_until("it has reported", lambda: b.total('quoit_standbys{state="following"}'))
        first = b.status(0)["standbys"][0]["caught_up_ms"]
        wait_until("the time advances without a write",
                   lambda: b.status(0)["standbys"][0]["caught_up_ms"] > first + 5000)


def many_standbys_share_one_note_below_the_list_of_buckets():
    with Target() as c:
        for i in range(11):
            c.create(f"b{i}")
            c.follow(f"b{i}", age_ms=200)
        notes = c.quoit(0, "admin", "bucket", "list").stderr.splitlines()
        equal([note.partition(",")[0] for note in notes], ["Read-only standby: b0"])
        has(notes[0], "b2 and 8 more (following")


if __name__ == "__main__":
    main([each_bucket_and_tenant_has_its_own_lag_until_it_is_promoted,
          silence_counts_as_lag_across_restarts_of_nodes_and_mirrors,
          an_unfinished_switchover_is_noted_and_the_console_hides_its_tenant,
          a_switchover_that_does_not_end_is_unhealthy_and_then_names_the_primary,
          only_a_writable_cluster_is_ready_for_writes,
          an_idle_source_is_not_lag,
          many_standbys_share_one_note_below_the_list_of_buckets], sys.argv[4:])
