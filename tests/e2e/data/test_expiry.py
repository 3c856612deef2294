#!/usr/bin/python3
"""Expiry and buckets on real nodes: with wrong clocks, moving slots, kills, absences, full disks.

Two things must never happen: a live record vanishes, or an expired one comes back. To show that a
purge has spared the live records, a case waits until it has removed the expired ones beside them.

    test_expiry.py QUOITD QUOIT SCHEMAS [NAME...]       prints TAP
"""

import json
import signal
import sys
import time

import rig  # noqa: F401
from expiry_nodes import (ALL, CLOCK, HOUR_MS, NO_SPACE, NOT_YET, QUORUM, UNKNOWN_BUCKET,
                          UNKNOWN_OUTCOME, YEAR_S, Cluster, code_of, group, key_of, now_ms)
from harness import check, equal, main, wait_until

NOT_FOUND = 3  # exit code
JOB_RUNNING, JOB_DONE = 1, 3
SHORT_MS = 500
SLACK_MS = 150  # a node follows its lag behind the other clocks in steps of 125 ms

# Live records share their partition keys with expired ones, so that each purge passes over them.
# The groups are small because a purge syncs once for each partition.
LIVE, FOREVER, SHORT = group(b"k%d/live"), group(b"k%d/forever"), group(b"k%d")
OLDER = group(b"k%d", value_bytes=30)  # other values for the keys of SHORT
A_LIVE_KEY = b"k0/live"
KEPT = {**LIVE, **FOREVER}


def put_kept(c, i=0):
    c.put(i, LIVE, ttl_ms=HOUR_MS)
    c.put(i, FOREVER)


def wait_past(moment_ms):
    wait_until("the moment has passed", lambda: now_ms() > moment_ms)


def lines(records):
    return "".join(f"{key.decode()}\t{value.decode()}\n" for key, value in records.items())


def names(records):
    return [key.decode() for key in records]


# ---- what users do ---------------------------------------------------------------------------


def use_buckets_and_many_keys(c):
    """Each command goes to the next node. The same keys are in three buckets."""
    turns = iter(list(c.nodes(None)) * 100)

    def quoit(*args, **how):
        return c.run(next(turns), *args, **how)
    plain, timed = group(b"key:%d", 12), group(b"key:%d", 12, 20)
    some = dict(list(plain.items())[:3])
    quoit("admin", "bucket", "create", "orders")
    quoit("admin", "bucket", "create", "sessions", "--ttl", "1s")
    quoit("put", "-", "-c", "all", stdin=lines(plain))
    quoit("put", "-", "-c", "all", "-b", "orders", "--ttl", "1h", stdin=lines(timed))
    quoit("put", "-", "-c", "all", "-b", "sessions", stdin=lines(timed))
    quoit("put", "-c", "all", "-b", "sessions", "--ttl", "never", "stays", "here")
    equal(quoit("get", *names(plain)), lines(plain))
    equal(quoit("get", "-b", "orders", *names(timed)), lines(timed))
    equal(quoit("ttl", "key:0"), "never\n")
    left_ms = json.loads(quoit("ttl", "-b", "orders", "key:0", "-o", "json"))["ttl_ms"]
    check(HOUR_MS - 120_000 < left_ms <= HOUR_MS + 1000, f"{left_ms} ms are left of an hour")

    quoit("del", "-", "-c", "all", "-b", "orders", stdin="\n".join(names(timed)[3:]) + "\n")
    c.wait_held(len(plain) + 3 + 1)
    for i in c.nodes(None):
        equal(c.run(i, "get", "-b", "sessions", *names(timed), "stays", code=NOT_FOUND),
              "stays\there\n")
        equal({b.bucket.name: b.n_records for b in c.counts(i).buckets},
              {b"default": len(plain), b"orders": 3, b"sessions": 1}, f"counts of n{i}")
        check(c.metric(i, "quoit_store_purged_total") >= 2 * len(timed) - 3, "purges are counted")
    equal(sorted(quoit("export", "-b", "orders").splitlines()),
          lines({key: timed[key] for key in some}).splitlines())

    quoit("admin", "bucket", "drop", "orders", "--yes")
    c.wait_held(len(plain) + 1)
    quoit("admin", "bucket", "create", "orders")
    equal(quoit("get", "-b", "orders", *names(some), code=NOT_FOUND), "")
    equal(quoit("get", *names(plain)), lines(plain))


def ends_at_its_moment(c, offsets_ms):
    """Each node gives and judges moments by its own clock: never early, and never late."""
    for i, offset_ms in enumerate(offsets_ms):
        before_ms = now_ms()
        moment_ms = c.put(i, {b"moment": b"v"}, ttl_ms=SHORT_MS)
        check(before_ms - SLACK_MS <= moment_ms - SHORT_MS - offset_ms <= now_ms() + SLACK_MS,
              f"n{i}: the moment is {moment_ms - before_ms} ms after the put began")
    waiting = set(c.nodes(None))
    while waiting:
        for i in sorted(waiting):
            before_ms = now_ms() + offsets_ms[i]
            if c.get(i, [b"moment"]):
                late_ms = before_ms - moment_ms
                check(late_ms <= SLACK_MS, f"n{i} finds it {late_ms} ms late")
            else:
                early_ms = moment_ms - now_ms() - offsets_ms[i]
                check(early_ms <= SLACK_MS, f"n{i} has lost it {early_ms} ms early")
                waiting.remove(i)
        time.sleep(0.01)


def one_node_has_buckets_and_expiry():
    with Cluster(1) as c:
        ends_at_its_moment(c, [0])
        use_buckets_and_many_keys(c)


def three_nodes_have_them_with_clocks_400_ms_apart():
    with Cluster(clocks={1: 0.4, 2: 0.2}) as c:
        ends_at_its_moment(c, [0, 400, 200])
        use_buckets_and_many_keys(c)


def a_new_bucket_is_found_at_once_through_another_node():
    with Cluster() as c:
        for n in range(12):
            name = b"b%d" % n
            with c.client((n + 1) % 3) as finder, c.client((n + 2) % 3) as writer:
                made = c.bucket(n % 3, "CREATE", name)
                writer.ring_epoch = c.bucket_epoch
                code = code_of(writer.put, b"k", name, bucket=made)
                check(code in (0, NOT_YET), f"a put into the new bucket ends in {code}")
                equal(finder.bucket("FIND", name).get(name), made, "the id that is found")
        for i in c.nodes(None):
            c.run(i, "admin", "bucket", "create", f"by-n{i}")
            c.run((i + 1) % 3, "put", "-b", f"by-n{i}", "k", "v")
            equal(c.run((i + 2) % 3, "get", "-b", f"by-n{i}", "k"), "v")


# ---- a clock that is a year ahead ------------------------------------------------------------


def never_denies(c, i, records):
    """The node finds a record, or says that it cannot tell."""
    with c.client(i) as client:
        for key, value in records.items():
            client.send(client.request(get=c.pb.GetRequest(key=key_of(client, key))))
            told = client.receive()
            check(told.error.code == CLOCK or told.get.value == value, f"n{i}, {key}: {told}")


def purges_spare_the_live_ones(c, wrong):
    """The clock of that node is a year ahead, and stays so. It drives a third of the partitions."""
    c.wait_for("its clock is off", lambda: c.metric(wrong, "quoit_clock_off"), 1)
    c.put(0, SHORT, ttl_ms=SHORT_MS)

    def held():
        never_denies(c, wrong, LIVE)
        return [c.held(i) for i in c.nodes(None)]
    c.wait_for("what the nodes hold", held, [(len(KEPT), 0)] * 3)
    c.has_only(KEPT, SHORT, [0, 1], level=ALL)


def all_is_well_once_it_is_right(c, wrong):
    c.set_clock(wrong, 0)
    c.put(wrong, SHORT, ttl_ms=SHORT_MS)
    c.wait_held(len(KEPT))
    c.has_only(KEPT, SHORT)


def a_clock_is_a_year_ahead_from_the_start():
    with Cluster(clocks={2: YEAR_S}) as c:
        put_kept(c)
        purges_spare_the_live_ones(c, 2)
        with c.client(2) as client:
            equal(code_of(client.get, b"k0", b"live"), CLOCK, "a get of a record with a moment")
            equal(code_of(client.timed_put, b"k", b"v", ttl_ms=HOUR_MS), CLOCK, "a timed put")
        c.has_only(FOREVER, [], [2])
        c.put(0, SHORT, ttl_ms=HOUR_MS)
        found = c.quoit(2, "get", *names(SHORT))  # the command asks other nodes
        equal((found.returncode, found.stdout), (0, lines(SHORT)), found.stderr)
        c.stop([2], signal.SIGKILL)
        c.start([2])
        c.wait_all_up()
        purges_spare_the_live_ones(c, 2)
        all_is_well_once_it_is_right(c, 2)


def a_clock_jumps_a_year_ahead():
    with Cluster(clocks={2: 0}) as c:
        put_kept(c, 2)
        c.put(2, SHORT, ttl_ms=SHORT_MS)
        c.wait_held(len(KEPT))  # so its clock was trusted
        c.set_clock(2, YEAR_S)

        def is_off():
            c.has_only(KEPT, [], [2])
            return c.metric(2, "quoit_clock_off")
        c.wait_for("its clock is off", is_off, 1)
        purges_spare_the_live_ones(c, 2)
        wait_past(c.put(0, {b"later": b"v"}, ttl_ms=SHORT_MS) + 1000)
        c.has_only(KEPT, [b"later"], [2])  # its time goes on from when it was right
        all_is_well_once_it_is_right(c, 2)


def a_node_alone_destroys_nothing_within_the_time_of_trust():
    """Nobody can tell it that its clock is wrong, so its answers are wrong until the clock is right
    again. Tombstones need no trust: that they go shows that rounds run on the wrong clock."""
    trust_s, step_s = 10, 3  # the rest is for a start and a command on a busy machine

    def delete_under_the_wrong_clock(c, ahead_s):
        began = time.monotonic()
        wait_until("it goes by the wrong clock", lambda: not c.get(0, [A_LIVE_KEY]))
        c.run(0, "del", *names(SHORT))

        def headers():  # however slow the machine is, the clock is never steady for the trust time
            c.set_clock(0, ahead_s + 10 * int((time.monotonic() - began) / step_s))
            return c.held(0).headers
        c.wait_for("tombstones", headers, 0)
        equal(c.held(0), (len(KEPT), 0), "what it holds")
        c.set_clock(0, 0)
        wait_until("it goes by the right clock", lambda: c.get(0, [A_LIVE_KEY]))
        c.has_only(KEPT, SHORT)
    with Cluster(1, clocks={0: 0}, clock_trust=f"{trust_s}s") as c:
        put_kept(c)
        c.put(0, SHORT, ttl_ms=SHORT_MS)
        c.wait_held(len(KEPT))  # so its clock was trusted
        c.set_clock(0, YEAR_S)
        delete_under_the_wrong_clock(c, YEAR_S)
        c.stop()
        c.set_clock(0, 2 * YEAR_S)
        c.start()
        c.wait_all_up()
        delete_under_the_wrong_clock(c, 2 * YEAR_S)
        # These partitions have a floor two years ahead now.
        c.put(0, SHORT, ttl_ms=HOUR_MS)
        c.has_only({**KEPT, **SHORT}, [])


# ---- slots move ------------------------------------------------------------------------------


def begin_job(c, *words):
    """One slot moves at a time, so the job lasts until finish_job."""
    c.run(0, "admin", *words, "--yes", "--detach")
    with c.client(0) as client:
        wait_until("the job is slowed", lambda: code_of(client.job, "SLOTS", 1) == 0)


def job_state(c):
    with c.client(0) as client:
        return max(client.job().jobs, key=lambda job: job.number).state


def finish_job(c, nodes, live, gone):
    equal(job_state(c), JOB_RUNNING, "state of the job")
    with c.client(0) as client:
        wait_until("the job is at full speed", lambda: code_of(client.job, "SLOTS", 0) == 0)

    def state():
        c.has_only(live, gone, nodes)
        return job_state(c)
    c.wait_for("state of the job", state, JOB_DONE)


def records_expire_and_a_bucket_goes_while_slots_move():
    def held_by_all():
        held = [c.held(i) for i in c.nodes(None)]
        return None not in held and tuple(map(sum, zip(*held)))
    with Cluster(partitions=None, on_disk=True) as c:  # the jobs must outlast the short records
        stays, goes = (c.bucket(0, "CREATE", name, ttl_ms=HOUR_MS) for name in (b"stays", b"goes"))
        put_kept(c)
        c.put(0, LIVE, bucket=stays)
        c.put(0, LIVE, bucket=goes)
        c.put(0, OLDER)
        moments = c.run(0, "export", "-b", "stays", "--jsonl")
        c.join(c.add(), 0)
        c.wait_candidates(["n3"], [0])

        begin_job(c, "add", "n3")
        moment_ms = c.put(1, SHORT, ttl_ms=SHORT_MS)
        c.bucket(1, "DROP", b"goes")
        with c.client(1) as client:
            equal(code_of(client.get, b"k0", b"live", bucket=goes), UNKNOWN_BUCKET, "a later get")
        wait_past(moment_ms)
        finish_job(c, [0, 1, 2], KEPT, SHORT)
        c.wait_for("what all nodes hold", held_by_all, (3 * (len(KEPT) + len(LIVE)), 0))
        check(c.held(3).values > len(LIVE), "the new node has its share")

        begin_job(c, "drain", "n2")
        wait_past(c.put(3, SHORT, ttl_ms=SHORT_MS))
        finish_job(c, [0, 1, 3], KEPT, SHORT)
        c.wait_held(len(KEPT) + len(LIVE), nodes=[0, 1, 3])
        c.has_only(KEPT, SHORT, [0, 1, 3], level=ALL)
        equal(c.run(3, "export", "-b", "stays", "--jsonl"), moments, "values and their moments")


# ---- absences and kills ----------------------------------------------------------------------


def an_older_value_does_not_come_back_with_a_node_that_was_away():
    newer = group(b"k%d", value_bytes=2000)
    read_early = list(OLDER)[::2]  # the others are left to the comparison of replicas
    with Cluster() as c:
        dropped = c.bucket(0, "CREATE", b"dropped")
        c.put(0, FOREVER, bucket=dropped)
        put_kept(c)
        c.put(0, OLDER)
        c.stop([2], signal.SIGKILL)
        c.put(0, newer, level=QUORUM, ttl_ms=SHORT_MS)
        c.bucket(0, "DROP", b"dropped")
        c.wait_held(len(KEPT), len(newer), [0, 1])
        for i in (0, 1):
            check(c.counts(i).buckets[0].n_bytes < 5 * 2000, f"n{i} has dropped the values")
        c.has_only(KEPT, newer, [0, 1])

        c.stop([0, 1], signal.SIGKILL)
        c.start([1, 2])  # each quorum has one older value and one hollow record
        c.wait_all_up([1, 2])
        c.has_only(KEPT, read_early, [2, 1])
        c.start([0])
        c.wait_all_up()
        c.wait_held(len(KEPT))
        c.has_only(KEPT, OLDER, level=ALL)
        for i in c.nodes(None):
            equal(c.metric(i, "quoit_corrupt_records_total"), 0, f"damaged records of n{i}")


def survives_kills(n):
    def kill_all():
        c.stop(None, signal.SIGKILL)
        c.start()
        c.wait_all_up()
    with Cluster(n) as c:
        timed = c.bucket(0, "CREATE", b"timed", ttl_ms=HOUR_MS)
        dropped = c.bucket(0, "CREATE", b"dropped")
        put_kept(c)
        c.put(0, FOREVER, bucket=timed)
        c.put(0, LIVE, bucket=dropped)
        moments = [c.run(0, "export", "-b", name, "--jsonl") for name in ("default", "timed")]
        c.put(0, OLDER)
        moment_ms = c.put(0, SHORT, ttl_ms=SHORT_MS)
        c.bucket(0, "DROP", b"dropped")
        kill_all()  # all of it is in the log alone
        wait_past(moment_ms)
        c.has_only(KEPT, SHORT)
        n_left = len(KEPT) + len(FOREVER)
        wait_until("the purge has begun", lambda: sum(c.held(0)) < n_left + len(SHORT))
        kill_all()
        c.has_only(KEPT, SHORT)
        c.wait_held(n_left)
        equal([c.run(n - 1, "export", "-b", name, "--jsonl") for name in ("default", "timed")],
              moments, "values and their moments")
        check(c.bucket(0, "CREATE", b"dropped") > dropped, "an id is not used twice")
        check(c.put(0, {b"k": b"v"}, bucket=timed) > now_ms() + HOUR_MS // 2, "the bucket's time")


def one_node_survives_kills():
    survives_kills(1)


def three_nodes_survive_kills():
    survives_kills(3)


# ---- full disks ------------------------------------------------------------------------------


def is_emptied_by_expiry(c, nodes):
    """The purge age is the default of ten minutes: only the lack of space hastens the purge."""
    def has_room(i):
        log = c.log(i)
        return (c.held(i).values < len(FOREVER) + n_fit // 2 and
                log.rfind("out of space") <= log.rfind("writes are accepted again"))

    value, codes = bytes(64 << 10), []
    with c.client(0) as client:
        c.put(0, FOREVER, level=QUORUM, ttl_ms=HOUR_MS)  # waits until the clock is confirmed
        # The outcome is unknown while one disk is full and the other is not yet. Such a put waits
        # for its time-out, in which the disks may be emptied, so that they are filled once more.
        while not codes or codes[-1] in (0, UNKNOWN_OUTCOME):
            check(len(codes) < 1000, "the disk does not fill")
            codes.append(code_of(client.timed_put, b"fill %d" % len(codes), value, ttl_ms=SHORT_MS))
        equal(codes[-1], NO_SPACE, f"the error of put {len(codes)}")
    n_put, n_fit = len(codes) - 1, next(n for n, code in enumerate(codes) if code)
    for i in nodes:
        c.wait_for(f"n{i} has dropped half of the values", lambda i=i: has_room(i), True)
    after = group(b"after %d", n_fit // 4, len(value))
    c.put(0, after, level=QUORUM)
    c.has_only({**FOREVER, **after}, [b"fill %d" % n for n in range(n_put)], nodes)


def a_full_disk_is_emptied_by_expiry():
    with Cluster(1, purge_age="10m", map_size="8MiB") as c:
        is_emptied_by_expiry(c, [0])


def full_disks_are_emptied_while_a_node_is_away():
    with Cluster(purge_age="10m", map_size="8MiB") as c:
        c.stop([2])
        c.wait_all_up([0, 1])
        is_emptied_by_expiry(c, [0, 1])


TESTS = [records_expire_and_a_bucket_goes_while_slots_move,
         a_node_alone_destroys_nothing_within_the_time_of_trust, a_clock_jumps_a_year_ahead,
         a_clock_is_a_year_ahead_from_the_start, a_full_disk_is_emptied_by_expiry,
         full_disks_are_emptied_while_a_node_is_away, one_node_has_buckets_and_expiry,
         three_nodes_have_them_with_clocks_400_ms_apart, three_nodes_survive_kills,
         a_new_bucket_is_found_at_once_through_another_node, one_node_survives_kills,
         an_older_value_does_not_come_back_with_a_node_that_was_away]

if __name__ == "__main__":
    main(TESTS, sys.argv[4:])
