#!/usr/bin/python3
"""What the command reads and deletes in buckets of every scheme, against a model: --start, --end,
--reverse, --explain, SQL conditions on keys, `where`, and keys that a bucket refuses.

    test_key_ranges.py QUOITD QUOIT PROTO_DIR [NAME...]        prints TAP
"""

import itertools
import json
import random
import signal
import subprocess
import sys

import rig
from doors import ADMIN, READ, WRITE, grant
from harness import START_S, check, chosen, equal, has, run_all, wait_until
from order_model import (CLEAN, ERROR, INTERRUPTED, NOT_FOUND, NO_QUORUM, OK, PARTIAL, USAGE,
                         cluster, command, page, parsed, printed, quoit, raw, same, store,
                         token_on_stderr, told)

HELD, DENIED, CLOSED = 4, 7, 9
RANGE = "--by range --at g,n,t"
LISTED = "--by list --listed eu,us"
LAYOUTS = [RANGE, "--by range --hex --at 01,09,6575,65753a,ff", LISTED, "--by list --at eu,h",
           LISTED + " --parts 3", "--by hash --parts 5", ""]
# Keys at the bounds, beside them, and with bytes that need escaping.
KEYS = [b"\x01", b"\t", b"a\nb", b"a\\", b"e", b"eu", b"eu:", b"eu:1", b"eu:1:x", b"eu:2", b"eu;",
        b"eu:\xff", b"eu\x01:1", b"eux:1", b":", b":1", b"f\xff", b"g", b"g\x01", b"h:1", b"m\xff",
        b"n", b"t", b"us:1", b"us:2", "é:1".encode(), b"\xff", b"\xff\xff",
        *(b"eu:n%d" % i for i in range(12))]
BOUNDS = [b"\0", b"eu\0", b"g\0", b"h", b"p", b"\xff\xff\xff", *KEYS[:28]]
PREFIXES = [b"e", b"eu", b"eu:", b"eu:1", b"eu:n", b"us:", b"g", b"\xff", b":", b"x", b"eu\0"]
SORTS = [b"", b"\0", b"a", b"b\xff"]
RECORDS = {(key, sort): key + sort for i, key in enumerate(KEYS)
           for sort in (SORTS if i % 3 == 0 else SORTS[i % 2:][:1])}
WORDS = {(word, b""): word for word in b"ant gnu hare heron newt otter tern zebra".split()}
DAYS = [b"2024-06-%d" % day for day in range(27, 31)] + [b"2024-07-0%d" % day for day in (1, 2)]
READINGS = {(day + rest, b""): b"1" for day in DAYS for rest in (b"", b":a", b":b", b":b:~01of2")}
NUMBERS = itertools.count()
TESTS = []


def case(test):
    TESTS.append(test)
    return test


def settle(c):
    """Until all nodes have the newest ring."""
    c.all_reach(max(map(c.epoch, c.nodes(None))))


def bucket(c, layout, records=None, kind="lww"):
    """Makes a new one. Returns the options that choose it."""
    name = f"b{next(NUMBERS)}"
    quoit(c, "admin", "bucket", "create", name, "--kind", kind, *layout.split())
    settle(c)
    if records:
        store(c, records, "-b", name, "-c", "all")
    return "-b", name


def every_bucket(c):
    """Layout and options of buckets that hold RECORDS. Every other one is strong."""
    kinds = [(RANGE, "strong"), *zip(LAYOUTS, itertools.cycle(["lww", "strong"]))]
    return ((layout, bucket(c, layout, RECORDS, kind)) for layout, kind in kinds)


class Query:
    def __init__(self, rng):
        def pair(choices):
            low, high = sorted(rng.sample(choices, 2))
            return rng.choice([(low, high), (low, b""), (b"", high)])
        self.prefix = rng.choice(PREFIXES) if rng.random() < 0.4 else b""
        self.start, self.end = pair(BOUNDS) if not self.prefix or rng.random() < 0.4 else (b"", b"")
        self.low, self.high = pair(SORTS[1:]) if rng.random() < 0.2 else (b"", b"")

    def args(self, prefix_option=()):
        named = zip(("--start", "--end", "--from", "--to"),
                    (self.start, self.end, self.low, self.high))
        return ["--hex", *([*prefix_option, self.prefix.hex()] if self.prefix else []),
                *(word for name, part in named if part for word in (name, part.hex()))]

    def of(self, records):
        def is_in(key, sort):
            return (key.startswith(self.prefix) and key >= self.start and sort >= self.low
                    and (not self.end or key < self.end) and (not self.high or sort < self.high))
        return sorted(r for r in records.items() if is_in(*r[0]))


def in_order(layout, records):
    """Only a range bucket promises one."""
    return records if "range" in layout else sorted(records)


def exported(c, *args):
    return parsed(quoit(c, "export", "--jsonl", *args).stdout.splitlines())


def keys_of(done):
    return done.stdout.decode().split()


@case
def lists_counts_and_exports_agree_with_the_model(c):
    rng = random.Random(1)
    for layout, b in every_bucket(c):
        same(in_order(layout, exported(c, *b)), sorted(RECORDS.items()), f"export of {layout}")
        for _ in range(12 if layout else 3):
            q = Query(rng)
            what, wanted = f"{q.args()} of {layout}", q.of(RECORDS)
            same(in_order(layout, printed(c, "ls", *b, "--values", *q.args())), wanted, what)
            equal(told(c, "count", *b, *q.args())["records"], len(wanted), what)
            if "range" in layout:
                same(printed(c, "ls", *b, "--values", "--reverse", *q.args()), wanted[::-1], what)
            if not (q.prefix or q.low or q.high):
                same(in_order(layout, exported(c, *b, *q.args())), wanted, f"export {what}")
        same(printed(c, "scan", *b, "--hex", KEYS[6].hex(), "--reverse"),
             [((KEYS[6], sort), KEYS[6] + sort) for sort in SORTS[::-1]], f"a key of {layout}")


@case
def range_deletes_agree_with_the_model(c):
    rng = random.Random(2)
    for layout, b in every_bucket(c):
        left = dict(RECORDS)
        for _ in range(3):
            q = next(q for q in iter(lambda: Query(rng), None) if 0 < len(q.of(left)) < 15)
            args, gone = [*b, *q.args(["--prefix"])], dict(q.of(left))
            equal(told(c, "del", *args, "--yes")["deleted"], len(gone), f"{args} of {layout}")
            left = {name: value for name, value in left.items() if name not in gone}
            same(sorted(exported(c, *b)), sorted(left.items()), f"after {args} of {layout}")


@case
def a_token_goes_on_in_both_directions(c):
    wanted = [r for r in sorted(RECORDS.items()) if b"e" <= r[0][0] < b"us:2"]
    for layout, reverse in (RANGE, False), (RANGE, True), (LAYOUTS[4], False), (LAYOUTS[5], False):
        args = ["ls", *bucket(c, layout, RECORDS), "--values", "--start", "e", "--end", "us:2",
                *["--reverse"] * reverse]
        got, rest = [], {"page": ""}
        while rest:
            token = rest["page"]
            records, rest = page(c, *args, "--limit", "7", "--page", token)
            got += records
        same(in_order(layout, got), wanted[::-1] if reverse else wanted, f"pages of {layout}")
        has(quoit(c, *args, "--end", "v", "--page", token, ok=USAGE).said, "another query")


@case
def a_raw_export_is_in_order_and_says_what_it_leaves_out(c):
    b = bucket(c, RANGE, {**WORDS, (b"hare", b"s"): b"sorted"})
    done = quoit(c, "export", *b, ok=PARTIAL)
    equal(done.stdout, raw((key, value) for (key, _), value in WORDS.items()))
    has(done.said, "1 record has a sort key")
    equal(quoit(c, "export", *b, "--start", "t").stdout, b"tern\ttern\nzebra\tzebra\n")


@case
def expired_records_are_left_out_and_an_export_keeps_the_time(c):
    for layout, kind in (RANGE, "lww"), (LISTED, "strong"):
        b = bucket(c, layout, kind=kind)
        quoit(c, "put", *b, "eu:brief", "v", "--ttl", "1ms")
        expires_ms = told(c, "put", *b, "eu:long", "v", "--ttl", "1h")["expires_ms"]
        wait_until("it has expired", lambda: keys_of(quoit(c, "ls", *b, "eu:")) == ["eu:long"])
        equal(told(c, "export", *b, "--start", "eu:")["expires_ms"], expires_ms)


@case
def locks_counters_and_conditions_work_in_every_scheme(c):
    for layout in RANGE, LAYOUTS[4], LAYOUTS[5]:
        b = bucket(c, layout, kind="strong")
        equal([quoit(c, "add", *b, "eu:n", "2").stdout.strip() for _ in "12"], [b"2", b"4"])
        quoit(c, "put", *b, "eu:n", "0", "--if-absent", ok=HELD)
        quoit(c, "lock", *b, "eu:lock", "--",
              *command(c, "lock", *b, "eu:lock", "--no-wait", "--", "true"), ok=HELD)
        equal(keys_of(quoit(c, "ls", *b)), ["eu:n"])


@case
def explain_names_the_partitions_that_are_needed(c):
    b = bucket(c, RANGE, WORDS)
    for verb in "ls", "count", "export", "del":
        lines = quoit(c, verb, *b, "--start", "h", "--end", "p", "--explain").stdout.decode()
        equal(lines.splitlines()[0], "2 of 4 partitions")
        for part in "g .. n 3 ", "n .. t 2 ", "n0 n1 n2":
            has(lines, part)
        check("hare" not in lines and ".. g" not in lines, lines)
    equal(told(c, "count", *b)["records"], len(WORDS), "after del --explain")
    for args, bounds in {"": [None, "g", "n", "t"], "--start g --end n": ["g"], "--end g": [None],
                         "--start t": ["t"], "m": ["g"], "n --end h": [],
                         "--start h --end p --reverse": ["g", "n"]}.items():
        said = told(c, "ls", *b, *args.split(), "--explain")
        equal((said["scheme"], said["needed"], said["total"], said["ordered"]),
              ("range", len(bounds), 4, True), args)
        equal([p["start"] for p in said["partitions"]], bounds, args)


@case
def explain_tells_when_all_is_read(c):
    b = bucket(c, LISTED + " --parts 3 --only-listed")
    said = told(c, "ls", *b, "eu:a", "--explain")
    equal((said["needed"], said["total"], said["ordered"]), (3, 6, False))
    equal([p["keys"] for p in said["partitions"]], ["eu 1/3", "eu 2/3", "eu 3/3"])
    equal(told(c, "ls", *b, "asia:", "--explain")["needed"], 0)
    for b, n in (bucket(c, LAYOUTS[5]), 5), ((), c.status(0)["partitions"]):
        lines = quoit(c, "ls", *b, "eu:", "--start", "eu:a", "--explain").stdout
        has(lines, f"{n} of {n} partitions")
        has(lines, "all keys are read")


def daily_bucket(c):
    """Holds READINGS, in two partitions for each day."""
    b = bucket(c, "--by time --every day --parts 2 --steward off")
    quoit(c, "admin", "partitions", "open", b[1], "--start", DAYS[0], "--end", "2024-07-03",
          "--yes")
    settle(c)
    store(c, READINGS, *b, "-c", "all")
    return b


def selected(c, b, where, *args):
    said = told(c, "query", f"SELECT _key FROM {b[1]} WHERE {where}", *args)
    return [row["_key"] for row in said["rows"]], said["page"]


@case
def a_time_range_reads_only_its_periods(c):
    b = daily_bucket(c)
    keys = sorted(key.decode() for key, _ in READINGS)
    for where, n_days, wanted in (
            ("_key >= '2024-06-30' AND _key < '2024-07-02'", 2, keys[12:20]),
            ("_key BETWEEN '2024-06-28:b' AND '2024-06-29:a'", 2, keys[6:10]),
            ("_key LIKE '2024-06-27:%' OR _key LIKE '2024-07-01%'", 2, keys[1:4] + keys[16:20]),
            ("NOT _key > '2024-06-27:a' OR _key = '2024-06-30:b'", 2, keys[:2] + keys[14:15])):
        equal(told(c, "query", f"SELECT * FROM {b[1]} WHERE {where}", "--explain")["needed"],
              2 * n_days, where)
        equal(sorted(selected(c, b, where, "--max-partitions", str(2 * n_days))[0]), wanted, where)
    days = "--start", "2024-06-30", "--end", "2024-07-02"
    for verb in "ls", "count", "export", "del":
        said = told(c, verb, *b, *days, "--explain")
        equal([p["keys"] for p in said["partitions"] if not p["closed"]],
              [f"{day} {part}/2" for day in ("2024-06-30", "2024-07-01") for part in "12"], verb)
        equal(said["needed"], 4, verb)
    equal(told(c, "del", *b, *days, "--yes")["deleted"], 8)
    equal(sorted(keys_of(quoit(c, "ls", *b))), keys[:12] + keys[20:])


@case
def conditions_on_keys_agree_with_the_model(c):
    rng = random.Random(3)
    words = ["e", "eu", "eu-w", "eu-w:1", "eu0:1", "eu:", "eu:1", "eu:2", "eu;", "h:1", "us:1", "z"]

    def draw(depth):
        """A condition in SQL, and the words that meet it."""
        low, high = sorted(rng.sample(words, 2))
        if depth == 0:
            return rng.choice([
                (f"_key LIKE '{low}%'", {w for w in words if w.startswith(low)}),
                (f"_key BETWEEN '{low}' AND '{high}'", {w for w in words if low <= w <= high}),
                (f"_key > '{high}'", {w for w in words if w > high}),
                (f"_key IN ('{low}', '{high}')", {low, high})])
        (x, xs), (y, ys) = draw(depth - 1), draw(rng.randrange(depth))
        return rng.choice([(f"({x} OR {y})", xs | ys), (f"({x} AND NOT {y})", xs - ys)])
    for layout in RANGE, LISTED + ",eu-w --parts 2", LAYOUTS[3]:
        b = bucket(c, layout, {(word.encode(), b""): b"1" for word in words})
        for _ in range(12):
            where, wanted = draw(rng.randrange(3))
            equal(sorted(selected(c, b, where)[0]), sorted(wanted), f"{where} in {layout}")


@case
def a_pruned_query_continues_after_a_split(c):
    keys = [f"{tenant}:{i}" for tenant in ("a", "eu", "eu-w", "us") for i in range(10)]
    b = bucket(c, "--by list", {(key.encode(), b""): b"1" for key in keys})
    where = "_key LIKE 'eu:%' OR _key >= 'us:5'"
    first, token = selected(c, b, where + " LIMIT 4")
    quoit(c, "admin", "partitions", "split", b[1], "eu", "--parts", "3", "--yes")
    settle(c)
    equal(sorted(first + selected(c, b, where, "--page", token)[0]), keys[10:20] + keys[35:])


@case
def where_agrees_with_the_partitions(c):
    b = bucket(c, RANGE + " --replicas 1")
    for key, p in zip("fgnz", told(c, "admin", "partitions", b[1])["partitions"]):
        said = told(c, "where", *b, key)
        equal((said["partition"], said["keys"], said["closed"], said["owners"][0]["node"]),
              (p["partition"], p["keys"], False, *p["nodes"]))
    has(quoit(c, "where", *b, "h").stdout, "keys g .. n")
    has(quoit(c, "where", *b, "k" * 401, ok=ERROR).said, "the limit is 400")
    has(quoit(c, "where", *b, "--hex", "6100", ok=ERROR).said, "zero byte")
    b = bucket(c, LISTED + " --only-listed")
    said = told(c, "where", *b, "asia:1")
    equal((said["partition"], said["closed"], said["owners"]), (None, True, []))
    has(quoit(c, "where", *b, "asia:1").stdout, "no node holds it")


@case
def a_dropped_partition_reads_as_empty_and_a_token_passes_over_it(c):
    b = bucket(c, RANGE, WORDS)
    token = page(c, "ls", *b, "--limit", "2")[1]["page"]
    quoit(c, "admin", "partitions", "drop", b[1], "--start", "g", "--end", "n", "--yes")
    settle(c)
    equal(keys_of(quoit(c, "ls", *b, "--page", token)), ["newt", "otter", "tern", "zebra"])
    equal(keys_of(quoit(c, "ls", *b, "--end", "o", "--reverse")), ["newt", "ant"])
    equal(quoit(c, "scan", *b, "hare").stdout, b"")
    equal(told(c, "del", *b, "--start", "h", "--end", "o", "--yes")["deleted"], 1)
    has(quoit(c, "ls", *b, "h", "--explain").stdout, "0 of 3 partitions")


@case
def a_closed_key_is_refused_with_the_way_to_open_it(c):
    for kind in "lww", "strong":
        b = bucket(c, LISTED + " --only-listed", kind=kind)
        advice = f"`quoit admin partitions open {b[1]} "
        said = quoit(c, "put", *b, "asia:1", "v", ok=CLOSED).said
        has(said, advice)
        has(said, "nothing was written")
        quoit(c, "get", *b, "asia:1", ok=NOT_FOUND)
        quoit(c, "del", *b, "asia:1")
        for verb in "put", "import":
            has(quoit(c, verb, *b, "-", stdin=b"asia:1\tv\nasia:2\tv\n", ok=CLOSED).said, advice)
            done = quoit(c, verb, *b, "-", stdin=b"asia:1\tv\neu:%s\tv\n" % verb.encode(),
                         ok=PARTIAL)
            has(done.said, advice)
            has(done.said, "line 1")
            check(max(map(len, done.stderr.splitlines())) <= 80, done.stderr)
        equal(sorted(keys_of(quoit(c, "ls", *b))), ["eu:import", "eu:put"])
    for args in ["add", "asia:1", "1"], ["lock", "asia:1", "--", "true"]:
        has(quoit(c, args[0], *b, *args[1:], ok=CLOSED).said, advice)


@case
def a_key_that_does_not_fit_the_scheme_fails_alone(c):
    ranged, listed = bucket(c, RANGE), bucket(c, LISTED)
    for b, key, part in ((ranged, b"a\0b", "zero byte"), (listed, b"a\0:b", "zero byte"),
                         (listed, b"x" * 65 + b":1", "at most 64 bytes"),
                         (listed, b"x" * 64 + b":" + b"y" * 272, "counts twice")):
        has(quoit(c, "put", *b, "--hex", key.hex(), "v", ok=ERROR).said, part)
        for verb in "put", "import":
            has(quoit(c, verb, *b, "-", stdin=raw([(key, b"v"), (b"good", b"v")]), ok=PARTIAL).said,
                part)
        equal(keys_of(quoit(c, "ls", *b)), ["good"])
    for b, key in (ranged, b"\xff" * 400), (listed, b"x" * 64 + b":\0" + b"y" * 270):
        quoit(c, "put", *b, "--hex", key.hex(), "longest")
        args = "ls", *b, "--hex", "--start", key.hex()
        records, rest = page(c, *args, "--limit", "1")
        equal((records, page(c, *args, "--page", rest["page"])[0] if rest else []),
              ([((key, b""), None)], []))


@case
def wrong_flags_are_refused_in_a_sentence(c):
    b = bucket(c, RANGE, WORDS)
    for line, part in {
        "ls --start p --end h": "--start is the lower bound: swap them",
        "ls --start p --end h --reverse": "also with --reverse",
        "export --hex --end 6": "hexadecimal",
        "export --from a": "--start and --end bound the keys",
        "scan hare --start a": "--from and --to bound the sort keys",
        "scan hare --explain": "`quoit where KEY`",
        "del hare --end z": "take no KEY",
        "del hare --explain": "only for a range",
        "del --start a --all --yes": "take no KEY",
        "del --start= --end z --yes": "--start is empty",
        "del --start a --end= --yes": "--end is empty",
        "del --start a": "--yes",
    }.items():
        has(quoit(c, *line.split(), *b, ok=USAGE).said, part)
    for more in [], ["--explain"]:
        has(quoit(c, "ls", *b, "--end", "z" * 401, *more, ok=ERROR).said, "--end is too long")
    has(quoit(c, "ls", *bucket(c, LISTED), "--reverse", ok=USAGE).said, "--by range")
    has(quoit(c, "del", *b, "--prefix", "h", "--start", "hb", "--end", "p", "--dry-run").stdout,
        "1 record of keys that begin with h, from hb on, below p in bucket")
    same(exported(c, *b), list(WORDS.items()), "what is left")


@case
def ctrl_c_ends_an_export_with_a_whole_line(c):
    records = {(b"%c%04d" % (b"ahot"[i % 4], i), b""): b"v" * 1000 for i in range(1000)}
    b = bucket(c, RANGE, records)
    with subprocess.Popen(command(c, "export", *b), stdout=subprocess.PIPE, env=CLEAN) as p:
        out = p.stdout.readline()  # the rest does not fit into the pipe
        p.send_signal(signal.SIGINT)
        out += p.stdout.read()
        equal(p.wait(START_S), INTERRUPTED)
    whole = raw((key, value) for (key, _), value in sorted(records.items()))
    check(out.endswith(b"\n") and whole.startswith(out) and out != whole, out[-1100:])


@case
def a_user_gets_only_the_keys_and_bounds_of_its_prefix(_):
    with rig.cluster(1, tls=True, replicas=1) as c:
        def run(line, user="ann", ok=OK, stdin=None):
            done = c.quoit(0, *line.split(), user=user, stdin=stdin)
            equal(done.returncode, ok, f"{line}: {done.stderr}")
            return done.stdout
        made = json.loads(run("admin bucket create b --by range --at ann:2,bob:secret,dan -o json",
                              "root"))
        run("put -b b -", "root", stdin="".join(
            f"{key}\tv\n" for key in "al ann:1 ann:2 ann:3 bob:1 cy:1 eve".split()))
        c.add_user("ann", *(grant(READ | WRITE, made["id"], p) for p in (b"ann:", b"cy:")))
        equal(run("ls -b b").split(), ["ann:1", "ann:2", "ann:3", "cy:1"])
        equal(run("ls -b b --start ann:2 --reverse").split(), ["cy:1", "ann:3", "ann:2"])
        equal(run("count -b b --end bz"), "3\n")
        equal(run("export -b b --start b"), "cy:1\tv\n")
        for line in "ls -b b --explain", "ls -b b --explain -o json", "where -b b cy:1":
            check("secret" not in run(line), line)
        run("where -b b bob:1", ok=DENIED)
        c.add_user("owner", grant(ADMIN, made["id"]))
        has(run("admin partitions b", "root"), "secret")
        check("secret" not in run("admin partitions b", "owner"), "its admin sees the bounds")
        run("del -b b --start ann:3 --yes")
        equal(run("ls -b b", "root").split(), ["al", "ann:1", "ann:2", "bob:1", "eve"])
        made = json.loads(run("admin bucket create l --by list --listed an,bob -o json", "root"))
        run("put -b l -", "root", stdin="an:1\tv\nan:2\tv\nan-x:1\tv\nbob:1\tv\ncy:1\tv\n")
        c.add_user("cy", *(grant(READ, made["id"], p) for p in (b"an:2", b"cy:")))
        equal(run("ls -b l --start an-x", "cy").split(), ["an:2", "cy:1"])
        equal(run("count -b l --start an-x --end c", "cy"), "1\n")
        check("bob" not in run("ls -b l --start an-x --explain", "cy"), "it shows a hidden tenant")


@case
def a_dead_node_fails_only_what_needs_it_and_a_token_fetches_that_later(c):
    safe = bucket(c, RANGE, WORDS)
    for _ in range(20):  # the partitions after hare's must be on other nodes
        b = bucket(c, RANGE + " --replicas 1", WORDS)
        holder = {key.decode(): told(c, "where", *b, key)["owners"][0]["node"] for key, _ in WORDS}
        if holder["hare"] not in (holder["newt"], holder["zebra"]):
            break
    lost = [key for key in holder if holder[key] == holder["hare"]]
    dead = int(holder["hare"][1:])
    c.stop([dead], signal.SIGKILL)
    try:
        c.wait_all_up([i for i in range(3) if i != dead])
        same(exported(c, *safe), list(WORDS.items()), "with three replicas")
        equal(keys_of(quoit(c, "ls", *b, "--start", "n", "--end", "t")), ["newt", "otter"])
        has(quoit(c, "ls", *b, "h", "--explain").stdout, holder["hare"])
        equal(selected(c, b, "_key LIKE 'n%' OR _key LIKE 'z%'")[0], ["newt", "zebra"])
        quoit(c, "ls", *b, "h", "--timeout", "3s", ok=NO_QUORUM)
        tokens = {}
        for args in ("export",), ("ls", "--reverse", "--start", "b"):
            done = quoit(c, *args, *b, "--timeout", "3s", ok=PARTIAL)
            has(done.said, "INCOMPLETE")
            has(done.said, holder["hare"])
            tokens[args] = token_on_stderr(done), set(keys_of(done))
    finally:
        c.start([dead])
        c.wait_all_up()
    for args, (token, had) in tokens.items():
        rest = set(keys_of(quoit(c, *args, *b, "--page", token)))
        equal(sorted([*had, *rest]), [key for key in holder if "b" not in args or key >= "b"])
        check(rest >= set(lost) - {"ant"}, rest)


@case
def key_ranges_need_no_other_period_or_tenant(c):
    """The others are on a dead node, so a request for them would fail."""
    days = [day.decode() for day in DAYS]
    daily = bucket(c, "--by time --every day --steward off --replicas 1")
    quoit(c, "admin", "partitions", "open", daily[1], "--start", days[0], "--end", "2024-07-03",
          "--yes")
    alive = {daily: [], bucket(c, f"--by list --listed {','.join(days)} --replicas 1"): []}
    for b in alive:
        store(c, READINGS, *b)
        alive[b] = [d for d in days if told(c, "where", *b, d)["owners"][0]["node"] != "n2"]
    c.stop([2], signal.SIGKILL)
    try:
        c.wait_all_up([0, 1])
        for b, (one, other, *_) in alive.items():
            quoit(c, "export", *b, "--timeout", "1s", ok=PARTIAL)
            keys, bounds = [one + ":a", one + ":b"], ("--start", one + ":a", "--end", one + ":b:")
            equal(sorted(selected(c, b, f"_key BETWEEN '{one}:a' AND '{one}:b'")[0]), keys)
            equal(sorted(selected(c, b, f"_key LIKE '{one}:a%' OR _key LIKE '{other}:a%'")[0]),
                  [one + ":a", other + ":a"])
            equal(sorted(keys_of(quoit(c, "ls", *b, *bounds))), keys)
            same(sorted(exported(c, *b, *bounds)), [((key.encode(), b""), b"1") for key in keys],
                 "export")
            equal(quoit(c, "count", *b, *bounds).stdout, b"2\n")
            equal(told(c, "del", *b, *bounds, "--yes")["deleted"], 2)
    finally:
        c.start([2])
        c.wait_all_up()


if __name__ == "__main__":
    with cluster(3) as three_nodes:
        sys.exit(run_all(chosen(TESTS, sys.argv[4:]), three_nodes))
