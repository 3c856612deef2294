#!/usr/bin/python3
"""Watches and incremental backups while one node of three is down.

The token of `watch --once` and of a backup lists the events that could come again, so that it can
suppress them. A short token therefore shows that a watermark has passed those events, and a run
from it shows whether the nodes still honour that watermark.

    test_feed_outage.py QUOITD QUOIT [NAME...]        prints TAP
"""

import signal
import sys

import rig
from harness import check, equal, main, wait_until

DOWN = 2
KEYS = [f"k{i:03}" for i in range(200)]
SHORT_TOKEN = 520  # characters; each listed event takes 21


def run(c, *args, via=0, stdin=None):
    p = c.quoit(via, *args, stdin=stdin)
    equal(p.returncode, 0, f"quoit {' '.join(map(str, args))}: {p.stderr}")
    return p.stdout


def cluster():
    return rig.cluster(3, monitors=True, purge_age="1s")


def create(c, feed="1h"):
    run(c, "admin", "bucket", "create", "orders", "--by", "range", "--feed", feed)
    c.all_reach(c.epoch(0))


def write_keys(c):
    run(c, "import", "-b", "orders", "-", stdin="".join(f"{key}\tv\n" for key in KEYS))


def watch_once(c):
    return c.quoit(0, "watch", "-b", "orders", "--state", c.root / "token", "--initial", "--once")


def changed_keys(c):
    p = watch_once(c)
    equal(p.returncode, 0, p.stderr)
    return sorted(line.split("\t")[1] for line in p.stdout.splitlines())


def await_watermark(c):
    def has_passed():
        equal(changed_keys(c), [], "events without a write")
        return len((c.root / "token").read_text()) < SHORT_TOKEN
    wait_until("the token passes the writes", has_passed)


def await_count(c, metric):
    """Workers publish their counters at intervals."""
    wait_until(f"{metric} rises", lambda: c.total(metric, [0, 1]) > 0)


def read_during_outage(c):
    equal(changed_keys(c), [])
    c.stop([DOWN], signal.SIGKILL)
    write_keys(c)
    equal(changed_keys(c), KEYS)
    await_watermark(c)


def a_watch_repeats_nothing_while_a_node_is_down_or_when_it_returns():
    with cluster() as c:
        create(c)
        read_during_outage(c)
        equal(changed_keys(c), [])
        await_count(c, "quoit_feed_majority_rounds_total")
        c.start([DOWN])
        c.wait_healthy()
        equal(changed_keys(c), [])


def a_restart_of_a_second_replica_repeats_the_outage_once():
    with cluster() as c:
        create(c)
        read_during_outage(c)
        c.stop([1])
        c.start([1])
        wait_until("a quorum", lambda: c.quoit(0, "get", "-b", "orders", KEYS[0]).returncode == 0)
        token = (c.root / "token").read_text()
        wait_until("the replicas are on a new timeline", lambda: not changed_keys(c))
        (c.root / "token").write_text(token)  # a reader that comes back only now
        equal(changed_keys(c), KEYS)
        await_count(c, "quoit_feed_fallbacks_total")
        await_watermark(c)
        equal(changed_keys(c), [])


def an_old_write_that_only_the_absent_node_has_is_delivered():
    with cluster() as c:
        create(c)
        equal(changed_keys(c), [])
        c.stop([0, 1])
        run(c, "put", "-b", "orders", "lonely", "v", "-c", "one", via=DOWN)
        c.stop([DOWN], signal.SIGKILL)
        c.start([0, 1])
        wait_until("a quorum", lambda: c.quoit(0, "get", "-b", "orders", "none").returncode == 3)
        write_keys(c)
        equal(changed_keys(c), KEYS)
        await_watermark(c)
        c.start([DOWN])
        wait_until("the write spreads", lambda: c.quoit(
            0, "get", "-b", "orders", "lonely", "-c", "all").returncode == 0)
        check("lonely" in changed_keys(c), "the watch has missed it")
        await_count(c, "quoit_feed_timeline_breaks_total")


def incremental_backups_become_empty_while_a_node_is_down():
    def back_up():
        run(c, "backup", c.root / "backup", "-b", "orders")
        newest = sorted((c.root / "backup").glob("run-*"))[-1]
        return len(next(newest.glob("*.token")).read_text())

    with cluster() as c:
        create(c)
        back_up()
        c.stop([DOWN], signal.SIGKILL)
        write_keys(c)
        wait_until("the token passes the writes", lambda: back_up() < SHORT_TOKEN)
        p = c.quoit(0, "backup", c.root / "backup", "-b", "orders")
        check("orders 0 changes" in p.stdout + p.stderr, p.stdout + p.stderr)
        run(c, "restore", c.root / "backup", "-b", "orders", "--as", "restored")
        equal(run(c, "count", "-b", "restored").strip(), str(len(KEYS)))


def a_new_token_works_after_a_split_during_an_outage():
    def resumes():
        (c.root / "token").unlink(missing_ok=True)
        equal(changed_keys(c), KEYS)
        return watch_once(c).returncode == 0

    with cluster() as c:
        create(c, feed="2s")
        write_keys(c)
        wait_until("the retention has passed", lambda: c.total("quoit_purge_rounds_total") >= 2)
        c.stop([DOWN], signal.SIGKILL)
        run(c, "admin", "partitions", "split", "orders", "--at", KEYS[100], "--yes")
        wait_until("a new token is accepted", resumes)


if __name__ == "__main__":
    main([a_watch_repeats_nothing_while_a_node_is_down_or_when_it_returns,
          a_restart_of_a_second_replica_repeats_the_outage_once,
          an_old_write_that_only_the_absent_node_has_is_delivered,
          incremental_backups_become_empty_while_a_node_is_down,
          a_new_token_works_after_a_split_during_an_outage], sys.argv[3:])
