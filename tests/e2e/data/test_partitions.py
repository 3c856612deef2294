#!/usr/bin/python3
"""Buckets with partitions of their own, as an operator meets them: create, tag, pin, open, drop,
and what plans, jobs and status say of them.

The cases are one story on one cluster: each needs those before it. n0, n1 and n2 hold the shared
ring. The nodes from n3 on hold only what is pinned to them, so that a job moves few slots.

    test_partitions.py QUOITD QUOIT ROOT [NAME...]       prints TAP
"""

import re
import signal
import sys
import time
from pathlib import Path

import rig
from fake_node import FakeNode
from harness import check, chosen, equal, flip_where, has, run_all, wait_until
from json_reference import documented
from partition_nodes import ERROR, NOT_FOUND, REFUSED, USAGE, row
from terminal import Terminal

ROOT = Path(sys.argv[3]).resolve()
KEPT_S = 30  # a node keeps the records of a partition that has moved for longer than this
CANCELLED = 10  # exit code of `admin job watch`
PARTIAL = 10
SHARED, FAR = ["n0", "n1", "n2"], ["n3", "n4", "n5"]


def the_list_of_buckets_keeps_its_columns_while_none_has_a_scheme(c):
    row(c.run("admin bucket list"),
        f"BUCKET     ID  KIND    {'TTL':12}  {'RECORDS':>18}  {'SIZE':>10}", "DISK")


def a_bucket_is_cut_as_its_options_say(c):
    for name, options, keys in [
        ("orders", "--by range --at g,n,t", [".. g", "g .. n", "n .. t", "t .."]),
        ("whole", "--by range --kind strong", ["all keys"]),
        ("halves", "--by list --at m", [".. m", "m .."]),
        ("thirds", "--by hash --parts 3", ["1/3", "2/3", "3/3"]),
        ("shop", "--by list --listed b --parts 2 --only-listed",
         [".. b", "b 1/2", "b 2/2", "after b .."]),
    ]:
        c.create(f"{name} {options}")
        has(c.run(f"admin bucket create {name} {options}"), "splits a partition above 512 MiB")
        equal(list(c.partitions(name)), keys, options)
        equal(c.told(f"admin bucket show {name}")["scheme"], options.split()[1])
    equal([p["closed"] for p in c.partitions("shop").values()], [True, False, False, True])
    row(c.run("admin partitions shop"), "-", r"after b \.\.", "-", "-", "-", "-", "closed")
    equal(re.findall(r"^Bucket (\w+), by", c.run("admin partitions"), re.M),
          ["orders", "whole", "halves", "shop", "thirds"])


def bounds_of_any_bytes_are_typed_and_shown_as_text(c):
    c.create("odd --by range --at", "a\\,b,c d,e\\\\f,\x1b[2J,über")
    told = list(c.partitions("odd").values())
    equal([p["start"] for p in told], [None, "\x1b[2J", "a,b", "c d", "e\\f", "über"])
    screen = c.run("admin partitions odd")
    check("\x1b" not in screen, screen)
    for keys in "\\x1b[2J .. a,b", 'a,b .. "c d"', "über ..":
        has(screen, keys)
    equal(len({line.index("n0 n1 n2") for line in screen.splitlines() if "n0 n1" in line}), 1,
          f"columns at which the nodes begin in\n{screen}")
    c.run("admin partitions drop odd --yes --start", "c d", "--end", "e\\f")
    c.create("raw --by range --hex --at 61,ff80")
    equal(c.partitions("raw")["\\xff\\x80 .."]["start_b64"], "/4A=")
    c.run("admin partitions drop raw --yes --hex --start ff80")
    equal([[keys for keys, p in c.partitions(name).items() if p["closed"]]
           for name in ("odd", "raw")], [['"c d" .. e\\f'], ["\\xff\\x80 .."]])


def nodes_are_added_with_tags_and_get_no_other_data(c):
    c.candidates(3)
    c.run("admin add n3 n4 n5 tag n3 far tag n4 far tag n5 far --only --yes")
    c.settle()
    equal(c.tags(), {name: (["far"], True) for name in FAR})
    equal([n["slots"] for n in c.status(0)["nodes"] if n["node"] in FAR], [0, 0, 0])
    row(c.run("admin status"), "TAGS", r"far \(--only\): n3 n4 n5")


def a_tag_needs_no_consent_and_makes_no_job(c):
    jobs = c.told("admin jobs")["jobs"]
    for name in FAR:
        equal(c.run(f"admin tag {name} eu"), f"Done: tag {name} eu.\n")
    c.run("admin tag n0 ssd old")
    c.run("admin tag n1 ssd --dry-run")
    c.settle()
    equal(c.told("admin jobs")["jobs"], jobs)
    equal(c.tags(), {"n0": (["old", "ssd"], False), **{n: (["eu", "far"], True) for n in FAR}})
    row(c.run("admin status n0"), "tags", "old ssd")
    c.run("admin untag n0 old --yes")
    wait_until("n0 has lost one tag", lambda: c.tags()["n0"] == (["ssd"], False))
    has(c.run("admin untag n0 SSD --dry-run"), "has no such tag")
    c.run("admin untag n0 --yes")
    wait_until("n0 has no tag", lambda: "n0" not in c.tags())


def a_pin_shows_its_plan_asks_and_moves_the_records(c):
    c.create("users --by list --listed eu,us")
    c.fill("users", "eu:", 30)
    c.fill("users", "us:", 20)
    plan = c.asks("admin partitions pin users eu --on eu", "Commit this plan?", "n")
    row(plan, "users", "eu", "30", r"\d+ bytes", "eu", "(n[012] ){3}->( n[345]){3}")
    has(plan, "there is no spare node with the tag eu")
    equal((c.partitions("users")["eu"]["tag"], c.holders("users", "eu")), (None, SHARED))
    began = time.monotonic()
    c.asks("admin partitions pin users eu --on eu", "Commit this plan?", "y")
    c.settle()
    untidy = sorted(c.told("admin partitions users")["untidy"])
    check(set(untidy) >= set(SHARED) or time.monotonic() - began > KEPT_S, f"untidy: {untidy}")
    equal((c.holders("users", "eu"), c.holders("users", "us")), (FAR, SHARED))
    equal(c.count("users", "eu:"), 30)
    row(c.run("admin partitions users"), r"\d+", "eu", "30", r"\d+ bytes", "eu", r"\d+", "n3 n4 n5")


def counts_are_those_of_the_whole_bucket_whichever_node_answers(c):
    def counts(i):
        return [(b["records"], b["estimated"]) for b in c.status(i)["buckets"]
                if b["bucket"] == "users"]
    for i in 0, 3:
        wait_until(f"n{i} counts", lambda: counts(i) == [(50, False)])
    row(c.run("admin bucket list"), "users", r"\d+", "lww", "never", "50", r"\d+ bytes", "list",
        ".*")
    has(c.run("admin bucket drop users --dry-run"), "deletes 50 records")
    n_own = sum(not p["closed"] for p in c.told("admin partitions")["partitions"])
    status = c.status(0)
    equal((status["partitions"], status["own_partitions"], status["partitions_by_live"]),
          (c.n_partitions, n_own, [0, 0, 0, c.n_partitions + n_own]))


def a_drop_tells_what_it_deletes_and_an_open_ends_when_puts_are_taken(c):
    has(c.asks("admin partitions drop users us", "Drop these records?", "n"), "Deletes  20 records")
    equal(c.count("users", "us:"), 20)
    c.asks("admin partitions drop users us", "Drop these records?", "y")
    c.settle()
    c.run("get -b users us:1", ok=NOT_FOUND)
    has(c.run("put -b users us:1 new", ok=REFUSED), "quoit admin partitions open users us")
    told = c.told("admin partitions open users us --parts 2 --yes")
    equal((told["committed"], told["at_once"], told["job"]), (True, True, None))
    equal([(p["closed"], p["opening"]) for keys, p in c.partitions("users").items()
           if keys.startswith("us ")], [(False, False)] * 2)
    c.run("put -b users us:1 new")
    for repeat in "us --parts 2", "us --on any", "eu --on eu --replicas 3":
        has(c.run(f"admin partitions open users {repeat} --yes"), "open already")
    c.settle()
    equal((c.count("users", "us:"), c.count("users", "eu:")), (1, 30))
    for line in ('were dropped; their records are removed" keys="users us"',
                 'were opened" keys="users us"'):
        wait_until(f"n0 has logged {line}", lambda: line in c.log(0))


def a_drop_that_was_planned_before_an_open_is_refused_also_after_a_restart(c):
    with Terminal([c.command, "-e", f"{c.host}:{c.clients[0]}", "-t", "60s",
                   *"admin partitions drop users us".split()]) as terminal:
        terminal.until(rb"Drop these records\?")
        c.run("admin partitions drop users us --yes")
        c.run("admin partitions open users us --parts 2 --yes")
        c.run("put -b users us:1 unseen")
        c.stop([0])
        c.start([0])
        c.settle()
        terminal.type("y\r")
        terminal.until(rb"may have been opened")
        terminal.ends(REFUSED)
    equal(c.count("users", "us:"), 1)


def plans_tell_that_a_drop_ends_a_pin_and_the_bounds_within(c):
    def labels(line):
        return re.findall(r"^(Pin|Bounds) ", c.run(f"admin partitions drop {line} --dry-run"), re.M)
    equal([labels("users eu"), labels("users us"), labels("orders --end g")],
          [["Pin"], ["Bounds"], []])
    has(c.run("admin partitions drop shop x --dry-run"), "nothing: these keys are closed already")
    plan = c.run("admin partitions open shop x --dry-run")
    row(plan, "shop", "x", "0", "0 bytes", "-", "-")
    has(plan, "may be stored on any node")
    check("Warning" not in c.run("admin partitions open shop x --on any --dry-run"), "--on any")


def several_tenants_are_named_at_once_and_a_name_may_have_a_comma(c):
    def said(line):
        p = c.quoit(c.asked, "--timeout", "60s", *(CHANGE + line).split(), "--yes")
        equal(p.returncode, 0, p.stderr)
        c.settle()
        return " ".join(p.stderr.split())

    def having(field):
        return [keys for keys, p in c.partitions("firms").items() if p[field]]
    c.create("firms --by list --listed", "de, fr,us")
    c.fill("firms", "de,us:", 1)
    said("pin firms de,fr --on eu")
    equal(having("tag"), ["de", "fr"])
    has(said("pin firms de,us --on eu"), "taken as one name")
    has(said("pin firms x,y --on eu"), "separate arguments: x y")
    equal(having("tag"), ["de", "de,us", "fr", "x,y"])
    has(said("split firms --at 500,1000 --dry-run"), "byte by byte")
    said("drop firms fr us")
    equal(having("closed"), ["fr", "us"])
    has(c.run(CHANGE + "open firms fr us: --yes", ok=PARTIAL), "stopped at us:")
    c.settle()
    equal(having("closed"), ["us"])
    has(c.run(CHANGE + "drop firms --dry-run -- de,fr"), "Plan: drop firms de,fr.")
    c.run("admin bucket drop firms --yes")


def the_json_is_what_the_page_says(c):
    rows = documented(ROOT, "Partitions")
    kinds = {str: "string", bool: "boolean", int: "integer", list: "array"}
    for told in c.told("admin partitions users"), c.told("admin partitions odd"):
        for p in told["partitions"]:
            fields = {**told, **{f"partitions[].{name}": value for name, value in p.items()}}
            equal(set(fields), set(rows) - {"partitions[].nodes[]"})
            for name, value in fields.items():
                check(rows[name].endswith("?") if value is None
                      else rows[name].rstrip("?") == kinds[type(value)], f"{name} is {value!r}")
    planned, = c.told("admin partitions drop users eu --dry-run")["partitions"]
    equal(planned, {**c.partitions("users")["eu"], "nodes": [], "requests_per_s": None})


NEW = "admin bucket create new "
CHANGE = "admin partitions "
WRONG = [
    (NEW + "--by date", USAGE, "it is range, list, hash or time"),
    (NEW + "--at g", USAGE, "add --by range"),
    (NEW + "--listed eu", USAGE, "add --by list"),
    (NEW + "--on eu", USAGE, "add --by hash"),
    (NEW + "--by range --at g,,n", USAGE, "one comma between two"),
    (NEW + "--by range --at g,", USAGE, "none at an end"),
    (NEW + "--by range --at g --at n", USAGE, "--at a,b"),
    (NEW + "--by range --at g\\n", USAGE, "write \\, for a comma"),
    (NEW + "--by range --at g\\", USAGE, "for a backslash"),
    (NEW + "--by range --hex --at 6", USAGE, "pairs of hexadecimal digits"),
    (NEW + "--by range --hex --at 6100", REFUSED, "no zero byte"),
    (NEW + "--by range --at g,n,g", REFUSED, "name it once"),
    (NEW + "--by range --at " + "k" * 401, REFUSED, "at most 400 bytes"),
    (NEW + "--by range --listed eu", REFUSED, "go with --by list"),
    (NEW + "--by range --parts 4", REFUSED, "as in --at g,n,t"),
    (NEW + "--by list --listed eu:", REFUSED, "type `eu`"),
    (NEW + "--by list --listed " + "k" * 65, REFUSED, "at most 64 bytes"),
    (NEW + "--by list --parts 4", REFUSED, "as in --listed eu,us"),
    (NEW + "--by list --only-listed --at m", REFUSED, "leave one out"),
    (NEW + "--by hash --at g", REFUSED, "use --parts N"),
    (NEW + "--by hash --parts 0", USAGE, "a number from 1 to"),
    (NEW + "--by hash --parts 16383", REFUSED, "ask for fewer"),
    (NEW + "--by hash --replicas 8", USAGE, "a number from 1 to 7"),
    (NEW + "--by hash --on mars", REFUSED, "`quoit admin tag NODE mars`"),
    (NEW + "--by hash --on eu,us", REFUSED, "is not a valid tag"),
    (NEW + "--by hash --on=", USAGE, "like --on eu"),
    ("admin bucket create orders --by range --at g", REFUSED, "`quoit admin partitions orders`"),
    ("admin bucket create orders --by hash", REFUSED, "exists"),
    ("admin bucket create orders", REFUSED, "exists"),
    ("admin bucket set orders --ttl 1d --by list", USAGE, "copy with export and import"),
    ("admin tag n0", USAGE, "NODE TAG..."),
    ("admin tag n9 eu", REFUSED, "`quoit admin status` lists the members"),
    ("admin tag n0 n1 eu", USAGE, "quoit admin tag n0 eu tag n1 eu"),
    ("admin tag n0 any", REFUSED, "is not `any`"),
    ("admin tag n0 \x1b[2Jé", REFUSED, "letters, digits"),
    ("admin tag n3 a b c d e f g", REFUSED, "at most 8 tags"),
    ("admin tag n0 a b c d e f g h i", ERROR, "at most 8 tags"),
    ("admin tag n0 eu --only --yes", REFUSED, "replicas"),
    ("admin untag n3 eu --yes", REFUSED, "quoit admin tag NODE eu"),
    ("admin drain n3 --yes", REFUSED, "quoit admin tag NODE eu"),
    ("admin balance --only --yes", USAGE, "does not take --only"),
    ("admin weight n1 2 --only --yes", USAGE, "goes with a tag"),
    (CHANGE + "user", NOT_FOUND, "did you mean users?"),
    (CHANGE + "cut users", USAGE, "show, split, merge, pin, open or drop"),
    (CHANGE + "users --on eu", USAGE, "does not take --on"),
    (CHANGE + "drop", USAGE, "the name of the BUCKET"),
    (CHANGE + "drop users eu", USAGE, "--yes commits the plan"),
    (CHANGE + "drop users --yes", USAGE, "or --all"),
    (CHANGE + "drop users --start= --yes", USAGE, "--all means all keys"),
    (CHANGE + "drop users eu --all --yes", USAGE, "takes one of these"),
    (CHANGE + "drop users eu --on eu --yes", USAGE, "does not take --on"),
    (CHANGE + "drop -b users eu --yes", USAGE, "BUCKET is an argument"),
    (CHANGE + "drop users eu: --yes", REFUSED, "type `eu`"),
    (CHANGE + "drop orders --start n --end g --yes", REFUSED, "must sort after --start"),
    (CHANGE + "drop orders --partition 7 --yes", REFUSED, "`quoit admin partitions orders`"),
    (CHANGE + "drop thirds k --yes", REFUSED, "--partition N"),
    (CHANGE + "drop default --all --yes", REFUSED, "create one with --by"),
    (CHANGE + "drop users eu,us --yes", USAGE, "separate arguments: eu us"),
    (CHANGE + "pin users eu,mars --on eu --yes", USAGE, "one name or several"),
    (CHANGE + "pin users eu-* --on eu --yes", USAGE, "not a wildcard"),
    (CHANGE + "merge users eu us --detach --yes", USAGE, "only with one prefix"),
    (NEW + "--by list --listed eu-*", USAGE, "not a wildcard"),
    (CHANGE + "pin users eu --yes", USAGE, "--on TAG, --on any or --replicas N"),
    (CHANGE + "pin users eu --on mars --yes", REFUSED, "quoit admin tag NODE mars"),
    (CHANGE + "pin users eu --replicas 2 --yes", REFUSED, "leave --replicas out"),
    (CHANGE + "pin users eu --replicas 4 --yes", REFUSED, "quoit admin tag NODE eu"),
    (CHANGE + "pin shop x --on eu --yes", REFUSED, "`quoit admin partitions open`"),
    (CHANGE + "open shop --start x --parts 2 --yes", REFUSED, "name one key prefix"),
    (CHANGE + "open users us --on eu --yes", REFUSED, "`quoit admin partitions pin users "),
    (CHANGE + "open users asia --replicas 5 --yes", REFUSED, "not placed as asked"),
    (CHANGE + "open users eu --parts 2 --yes", REFUSED, "split` takes --parts"),
    (CHANGE + "open shop x --on mars --yes", REFUSED, "quoit admin tag NODE mars"),
]


def a_wrong_input_is_told_what_to_type_and_changes_nothing(c):
    c.refuses(WRONG)


def an_older_node_is_told_to_be_upgraded(c):
    with FakeNode(c.pb, {}) as node:
        for line in (NEW + "--by hash", "admin tag n0 eu", CHANGE, CHANGE + "drop default a --yes",
                     "admin index", "admin index create by_age .age"):
            has(c.run(line, "--direct", "-e", node.address, ok=REFUSED), "`quoit admin upgrade 5`")
        for fields in ".a .b", ".a --order-by .b":
            has(c.run(f"admin index create i --global {fields} --direct -e", node.address,
                      ok=REFUSED), "`quoit admin upgrade 7`")


def a_plan_that_adds_a_node_names_the_partitions_that_it_would_get(c):
    c.candidates(1)
    told = c.told("admin add n6 --dry-run")
    own = {step["partition"] for step in told["steps"] if step["partition"] >= c.n_partitions}
    check(own, "no partition of a bucket moves")
    equal({p["partition"] for p in told["partitions"]}, own)
    equal({p["tag"] for p in told["partitions"]}, {None})
    row(c.run("admin add n6 --dry-run"), "orders", ".*", "-", "n[012] -> n6")


def a_drained_node_hands_its_pins_to_another_with_the_tag(c):
    has(c.run("admin add n6 tag n6 eu drain n3 --only --yes"), "Can be shut down: n3")
    equal(c.processes[3].wait(), 0, "exit code of n3")
    c.settle()
    equal((c.holders("users", "eu"), c.count("users", "eu:")), (["n4", "n5", "n6"], 30))


def a_job_names_its_partitions_and_status_a_pin_that_was_cancelled(c):
    """The job cannot end before it is cancelled: the only replica of one record is damaged."""
    c.create("many --by hash --parts 40 --replicas 1")
    c.fill("many", "k", 200)
    c.run("put -b many k0", value := "the value that blocks the job")
    holder = int(c.told("where -b many k0")["owners"][0]["node"][1:])
    c.stop([holder])
    check(flip_where(c.data(holder) / "store/data.mdb", value.encode()), "not in the data file")
    c.start([holder])
    c.wait_healthy([0, holder])
    c.run("admin partitions pin many --on eu --yes --detach")
    steps = []
    wait_until("the job shows steps", lambda: steps.extend(c.told("admin job")["steps"]) or steps)
    keys = {p["partition"]: p["keys"] for p in c.partitions("many").values()}
    equal([(s["bucket"], s["keys"]) for s in steps],
          [("many", keys[s["partition"]]) for s in steps])
    c.run("admin job cancel")
    c.run("admin job watch", ok=CANCELLED)
    c.run("put -b many k0 repaired")
    problem = c.problem("pin_unmet")
    has(problem["text"], "lacks its tag eu")
    has(c.run("admin status"), "DEGRADED")
    c.run(problem["advice"].removeprefix("quoit "), "--yes")
    c.settle()
    equal({n for p in c.partitions("many").values() for n in p["nodes"]}, {"n4", "n5", "n6"})
    equal(c.count("many", "k"), 200)
    c.run("admin bucket drop many --yes")


def a_lost_node_is_replaced_only_by_one_with_its_tag(c):
    lost, *others = c.holders("users", "eu")
    c.stop([int(lost[1:])], signal.SIGKILL)
    c.problem("down")
    equal(c.told("admin partitions users")["unheard"], [lost])
    c.run("admin partitions open shop x --yes")
    c.run("put -b shop x:a 1")
    c.candidates(1)
    for line in f"admin remove {lost} --yes", f"admin replace {lost} n7 --yes":
        has(c.run(line, ok=REFUSED), "eu")
    c.run(f"admin replace {lost} n7 tag n7 eu --only --yes")
    c.settle()
    equal((c.holders("users", "eu"), c.count("users", "eu:")), ([*others, "n7"], 30))


def main():
    tests = [the_list_of_buckets_keeps_its_columns_while_none_has_a_scheme,
             a_bucket_is_cut_as_its_options_say, bounds_of_any_bytes_are_typed_and_shown_as_text,
             nodes_are_added_with_tags_and_get_no_other_data,
             a_tag_needs_no_consent_and_makes_no_job,
             a_pin_shows_its_plan_asks_and_moves_the_records,
             counts_are_those_of_the_whole_bucket_whichever_node_answers,
             a_drop_tells_what_it_deletes_and_an_open_ends_when_puts_are_taken,
             a_drop_that_was_planned_before_an_open_is_refused_also_after_a_restart,
             plans_tell_that_a_drop_ends_a_pin_and_the_bounds_within,
             several_tenants_are_named_at_once_and_a_name_may_have_a_comma,
             the_json_is_what_the_page_says, a_wrong_input_is_told_what_to_type_and_changes_nothing,
             an_older_node_is_told_to_be_upgraded,
             a_plan_that_adds_a_node_names_the_partitions_that_it_would_get,
             a_drained_node_hands_its_pins_to_another_with_the_tag,
             a_job_names_its_partitions_and_status_a_pin_that_was_cancelled,
             a_lost_node_is_replaced_only_by_one_with_its_tag]
    with rig.cluster(steward_every="1h") as c:  # nothing moves but what the cases move
        return run_all(chosen(tests, sys.argv[4:], is_story=True), c)


if __name__ == "__main__":
    sys.exit(main())
