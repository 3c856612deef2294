#!/usr/bin/python3
"""An operator splits, merges, pins and drops any keys, while clients write and while a node is
down; and sets what the steward may do. The cases are one story on four nodes, whose steward
sleeps: each needs those before it.

    test_splits.py QUOITD QUOIT ROOT [NAME...]       prints TAP
"""

import datetime
import re
import signal
import sys
from pathlib import Path

import rig
from harness import check, chosen, equal, has, run_all, wait_until
from json_reference import documented
from partition_nodes import NOT_FOUND, REFUSED, USAGE, Repeating, row

ROOT = Path(sys.argv[3]).resolve()
DAY_MS = 24 * 3600 * 1000
BIG = ["n1", "n2", "n3"]


def writer(c, bucket, prefixes, written):
    """Each round puts ten new keys with each prefix."""
    def put(n):
        keys = [f"{prefix}{n}.{i}" for prefix in prefixes for i in range(10)]
        c.run(f"put -b {bucket} -", stdin="".join(f"{key}\tv\n" for key in keys))
        written.extend(keys)
    return Repeating(put)


def a_split_shows_its_plan_asks_and_makes_no_job(c):
    c.create("orders --by range")
    for prefix in "ahp":
        c.fill("orders", prefix, 10)
    plan = c.asks("admin partitions split orders --at g,n", "Commit this plan?", "n")
    row(plan, "orders", r"g \.\. n", "(10|<= 30)", ".*", "-", "-")
    has(plan, "it takes effect at once")
    equal(list(c.partitions("orders")), ["all keys"])
    told = c.told("admin partitions split orders --at g,n --yes")
    equal((told["committed"], told["at_once"], told["job"]), (True, True, None))
    c.settle()
    equal([(keys, p["records"], p["bound_by"]) for keys, p in c.partitions("orders").items()],
          [(".. g", 10, None), ("g .. n", 10, "operator"), ("n ..", 10, "operator")])
    c.run("admin bucket create ledger")
    c.run("admin bucket drop ledger --yes")
    history = c.told("admin history")
    equal((history["jobs"], history["steward"]), ([], []))
    equal([" ".join(x["asked"].split()[:2]) for x in history["changes"][-4:]],
          ["bucket create", "split orders", "bucket create", "bucket drop"])
    has(c.run("admin history"), "bucket drop ledger (127.0.0.1)")


def a_merge_joins_the_partitions_within_its_keys(c):
    plan = c.run("admin partitions merge orders --start g --dry-run")
    row(plan, "orders", r"n \.\.", "10", r"\d+ bytes", "-", "-")
    c.run("admin partitions merge orders --start g --yes")
    c.settle()
    equal({keys: p["records"] for keys, p in c.partitions("orders").items()},
          {".. g": 10, "g ..": 20})


def parts_are_of_about_equal_size_or_by_hash(c):
    c.create("even --by range")
    c.fill("even", "k", 4000)
    c.run("admin partitions split even --parts 4 --yes")
    plan = c.told("admin partitions split even k20 --parts 3 --dry-run")
    inner = [p["start"] for p in plan["partitions"] if (p["start"] or "").startswith("k20")]
    check(len(inner) >= 3, plan)
    c.create("users --by list")
    c.fill("users", "acme:", 40)
    c.run("admin partitions split users acme --parts 2 --yes")
    c.create("cache --by hash --parts 2")
    c.run("admin partitions split cache --parts 2 --yes")
    c.settle()
    counts = [p["records"] for p in c.partitions("even").values()]
    check(len(counts) == 4 and sum(counts) == 4000 and min(counts) > 400, counts)
    equal(list(c.partitions("users")), [".. acme", "acme 1/2", "acme 2/2", "after acme .."])
    equal(list(c.partitions("cache")), ["1/4", "2/4", "3/4", "4/4"])
    equal(c.count("users", "acme:"), 40)


def no_write_fails_or_is_lost_in_splits_and_merges(c):
    for kind in "lww", "strong":
        c.create(f"{kind} --by range --kind {kind}")
        written = []
        with writer(c, kind, "ahpz", written) as load:
            for line in ["split {} --at g,n,t", "merge {} --start g --end t", "split {} h",
                         "merge {} --all"] * 2:
                load.wait_round()
                c.run(f"admin partitions {line.format(kind)} --yes")
        equal(c.run(f"ls -b {kind}").split(), sorted(written), kind)


def one_tenant_moves_while_in_use_and_merges_back_by_a_job(c):
    c.run("admin tag n1 big tag n2 big tag n3 big tag n0 small tag n1 small tag n2 small")
    c.create("shop --by list --on small")
    written = []
    with writer(c, "shop", ["abel:", "acme:", "zoe:"], written) as load:
        load.wait_round()
        c.run("admin partitions pin shop acme --on big --yes")
        c.settle()
        equal({keys: sorted(p["nodes"]) == BIG for keys, p in c.partitions("shop").items()},
              {".. acme": False, "acme": True, "after acme ..": False})
        has(c.run("admin partitions merge shop --all --yes", ok=REFUSED), "pin")
        c.run("admin partitions pin shop --all --on any --yes")
        load.wait_round()
        c.run("admin partitions merge shop --all --yes")
    wait_until("it is one partition", lambda: list(c.partitions("shop")) == ["all keys"])
    equal(sorted(c.run("ls -b shop").split()), sorted(written))


def a_drop_of_some_keys_counts_them_and_leaves_the_others(c):
    c.settle()
    plan = c.run("admin partitions drop orders h --dry-run")
    check(re.search("Deletes +10 records", plan), plan)
    c.run("admin partitions drop orders h --yes")
    c.settle()
    c.run("get -b orders h1", ok=NOT_FOUND)
    c.run("put -b orders h1 v", ok=REFUSED)
    c.run("admin partitions open orders h --yes")
    equal([c.count("orders", prefix) for prefix in "ahp"], [10, 0, 10])


def a_policy_is_set_field_by_field_and_leaves_the_time_to_live(c):
    c.create("events --by time --every month --ttl 400d --parts 2 --keep 90d --split-size 1GiB")
    first = c.told("admin bucket show events")
    policy = {"steward": True, "split_bytes": 1 << 30, "split_rate": 5000, "every": "month",
              "parts": 2, "ahead": 2, "keep_ms": 90 * DAY_MS, "cold": None, "cold_after_ms": None,
              "tag": None, "lead": None, "replicas": None}
    equal((first["scheme"], first["policy"]), ("time", policy))
    equal(list(documented(ROOT, "Policy")), list(policy), "names on the page")
    for options, changed in [
        ("--steward off --split-rate 70", {"steward": False, "split_rate": 70}),
        ("--cold big --cold-after 7d", {"cold": "big", "cold_after_ms": 7 * DAY_MS}),
        ("--parts 3 --ahead 1 --on small --replicas 3",
         {"parts": 3, "ahead": 1, "tag": "small", "replicas": 3}),
        ("--keep forever --cold any --on any",
         {"keep_ms": None, "cold": None, "cold_after_ms": None, "tag": None}),
    ]:
        policy |= changed
        told = c.told(f"admin bucket set events {options}")
        equal((told["policy"], told["ttl_ms"]), (policy, 400 * DAY_MS), options)
    equal(c.told("admin bucket set events --ttl 1d")["policy"], policy)
    told = c.told("admin bucket set events --ttl never --steward on")
    equal((told["policy"]["steward"], told["ttl_ms"]), (True, None))


def a_time_bucket_is_called_so_wherever_a_scheme_is_shown(c):
    row(c.run("admin bucket list"), "events", ".*", "time", ".*")
    has(c.run("admin bucket show events"), "each month (UTC) gets 3 partitions")
    has(c.run("admin partitions events"), "Bucket events, by time")
    equal(c.told("ls -b events --explain")["scheme"], "time")
    equal({b["bucket"]: b["scheme"] for b in c.status(0)["buckets"]}["events"], "time")


NEW = "admin bucket create new "
TIMED = NEW + "--by time --every day "
SET = "admin bucket set "
CHANGE = "admin partitions "
WRONG = [
    (NEW + "--by time", USAGE, "needs --every"),
    (NEW + "--every day", USAGE, "add --by time"),
    (NEW + "--split-size 1G", USAGE, "add --by range"),
    (NEW + "--by range --keep 9d", USAGE, "goes with --by time"),
    (NEW + "--by range --split-size 512", USAGE, "at least 64K"),
    (NEW + "--by range --split-rate 0", USAGE, "a number from 1"),
    (NEW + "--by range --steward no", USAGE, "it is on or off"),
    (NEW + "--by time --every week", USAGE, "hour, day, month or year"),
    (TIMED + "--listed eu", USAGE, "split at its periods"),
    (TIMED + "--keep 90", USAGE, "with its unit"),
    (TIMED + "--keep 0d", USAGE, "or forever"),
    (TIMED + "--ahead 0", USAGE, "a number from 1 to 100"),
    (TIMED + "--cold big", USAGE, "go together"),
    (TIMED + "--cold a,b --cold-after 1d", REFUSED, "letters, digits"),
    (TIMED + "--parts 9999", REFUSED, "--parts"),
    (TIMED + "--on mars", REFUSED, "quoit admin tag NODE mars"),
    ("admin bucket create events --by time --every day", REFUSED, "exists"),
    ("admin bucket create events --by list", REFUSED, "exists"),
    (SET + "events", USAGE, "needs --ttl"),
    (SET + "events --every day", USAGE, "create a new bucket"),
    (SET + "events --ttl 1d --on a,b", REFUSED, "letters, digits"),
    (SET + "orders --keep 9d", REFUSED, "--by time"),
    (SET + "orders --on big", REFUSED, "pin"),
    (SET + "default --split-size 1G", REFUSED, "--by"),
    (CHANGE + "split orders --yes", USAGE, "give --at g,n"),
    (CHANGE + "split orders --at k", USAGE, "--yes commits the plan"),
    (CHANGE + "split orders --at k --parts 2 --yes", USAGE, "either --at"),
    (CHANGE + "split orders --at k,,l --yes", USAGE, "one comma between two"),
    (CHANGE + "split orders --hex --at 6100 --yes", REFUSED, "no zero byte"),
    (CHANGE + "split even --parts 33 --yes", REFUSED, "32"),
    (CHANGE + "split users --at eu: --yes", REFUSED, "type `eu`"),
    (CHANGE + "split cache --at k --yes", REFUSED, "--parts"),
    (CHANGE + "split default --at k --yes", REFUSED, "create one with --by"),
    (CHANGE + "merge orders --yes", USAGE, "or --all"),
    (CHANGE + "merge orders --all --parts 2 --yes", USAGE, "does not take --parts"),
    (CHANGE + "merge orders --start g --end j --yes", REFUSED, "open"),
    (CHANGE + "open events acme --yes", REFUSED, "write it like 2"),
    (CHANGE + "open events 2020-13 --yes", REFUSED, "write it like 2"),
]


def a_keep_that_ends_records_asks_first(c):
    old = f"{datetime.datetime.now(datetime.timezone.utc) - datetime.timedelta(days=9):%F}"
    c.create("aging --by time --every day")
    c.run(f"admin partitions open aging {old} --yes")
    c.fill("aging", f"{old}:", 3)
    c.run("admin bucket set aging --keep 30d")
    has(" ".join(c.run("admin bucket set aging --keep 6m", ok=USAGE).split()),
        "dropped permanently, with 3 records")
    c.run("admin bucket set aging --keep 6m --dry-run")
    equal(c.told("admin bucket show aging")["policy"]["keep_ms"], 30 * DAY_MS, "--keep")
    c.run("admin bucket set aging --keep 2d --yes")
    equal(c.told("admin bucket show aging")["policy"]["keep_ms"], 2 * DAY_MS, "--keep")


def a_keep_far_below_the_period_is_warned_of_and_asked_about(c):
    create = "admin bucket create bills --by time --every month --keep "
    has(c.asks(create + "6m", "Use this retention?", "n"), "only 6 min after its end")
    c.run("admin bucket show bills", ok=NOT_FOUND)
    for line, warns in (create + "6mo", False), (SET + "bills --keep 1d -q", True), \
            ("admin bucket copy bills bills2 --keep 6m --dry-run", True):
        p = c.quoit(c.asked, "--timeout", "60s", *line.split())
        equal((p.returncode, "months are mo" in " ".join(p.stderr.split())), (0, warns), line)
        c.settle()
    c.run("admin bucket drop bills --yes")


def a_wrong_input_is_told_what_to_type_and_changes_nothing(c):
    c.refuses(WRONG)


def a_node_that_was_down_in_splits_and_merges_has_all_afterwards(c):
    c.create("away --by range --on big")
    written = []
    c.stop([3], signal.SIGKILL)
    c.problem("down")
    with writer(c, "away", "ahpz", written) as load:
        for line in "split away --at g,n,t", "merge away --start g --end t", "drop away x":
            load.wait_round()
            c.run(f"admin partitions {line} --yes")
    c.start([3])
    c.settle()
    equal(list(c.partitions("away")), [".. g", "g .. t", "t .. x", "x .. y", "y .."])
    equal(c.run("ls -c all -b away").split(), sorted(written))


def the_partitions_of_a_dropped_bucket_serve_the_splits_of_another(c):
    """They lie in all bands, and so have belonged to both workers of n1 and n3."""
    c.create("many --by hash --parts 64")
    c.create("few --by range --kind strong")
    c.fill("many", "k", 100)
    c.fill("few", "k", 100)
    highest = max(p["partition"] or 0 for p in c.told("admin partitions")["partitions"])
    c.run("admin bucket drop many --yes")
    c.run("admin partitions split few --yes --at", ",".join(f"k{i}" for i in range(10, 70)))
    check(all(p["partition"] <= highest for p in c.partitions("few").values()), "new numbers")
    c.fill("few", "k", 200)
    c.stop(None, signal.SIGKILL)
    c.start()
    c.wait_healthy()
    c.fill("few", "k", 300)
    equal(c.count("few", "k"), 300)


def main():
    tests = [a_split_shows_its_plan_asks_and_makes_no_job,
             a_merge_joins_the_partitions_within_its_keys, parts_are_of_about_equal_size_or_by_hash,
             no_write_fails_or_is_lost_in_splits_and_merges,
             one_tenant_moves_while_in_use_and_merges_back_by_a_job,
             a_drop_of_some_keys_counts_them_and_leaves_the_others,
             a_policy_is_set_field_by_field_and_leaves_the_time_to_live,
             a_time_bucket_is_called_so_wherever_a_scheme_is_shown,
             a_keep_that_ends_records_asks_first,
             a_keep_far_below_the_period_is_warned_of_and_asked_about,
             a_wrong_input_is_told_what_to_type_and_changes_nothing,
             a_node_that_was_down_in_splits_and_merges_has_all_afterwards,
             the_partitions_of_a_dropped_bucket_serve_the_splits_of_another]
    with rig.cluster(4, steward_every="1h") as c:
        return run_all(chosen(tests, sys.argv[4:], is_story=True), c)


if __name__ == "__main__":
    sys.exit(main())
