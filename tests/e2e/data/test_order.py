#!/usr/bin/python3
"""Sort keys, scans and range deletes through the command, on one node and on three, against a
model. Nodes that fail are in test_order_faults.py.

    test_order.py QUOITD QUOIT SCHEMAS [NAME...]       prints TAP
"""

import os
import pty
import random
import select as waiting
import subprocess
import sys

import rig  # noqa: F401
from expiry_nodes import HOUR_MS, now_ms
from harness import START_S, check, chosen, equal, free_port, has, run_all, wait_until
from order_model import (CLEAN, ERROR, NOT_FOUND, OK, PARTIAL, UNREACHABLE, USAGE, bounds,
                         cluster, command, numbered, page, parsed, printed, quoit, raw, same,
                         select, spread, store, token_on_stderr, told)
from pipelining import answers

LEVELS = "one", "quorum", "all"
SORTS = [b"", b"\0", b"\0\0", b"\0\xff", b"\t\n\r\\", b"a", b"a\0", b"a\xff", b"a\xff\xff", b"ab",
         b"b", b"\x7f", b"\x80", b"\xff", b"\xff\0", b"\xff\xff"]
KEYS = [b"\0", b"k", b"k\0", b"k\0a", b"ka", b"k\xff", b"k\xff\xff", b"l\t", b"\xff", b"\xff\xff"]


def bucket(c, name):
    """A new one, as options."""
    quoit(c, "admin", "bucket", "create", name)
    return "-b", name


def awkward(rng):
    return {(k, s): rng.randbytes(rng.randrange(9)) for k in KEYS for s in SORTS
            if rng.random() < 0.8}


def some_bounds(rng):
    start, end = sorted(rng.sample(SORTS, 2))
    return {"start": rng.choice([start, b""]), "end": rng.choice([end, b""])}


def at_a_terminal(c, *args, answer=None):
    """The exit code, and all that the terminal was given."""
    master, slave = pty.openpty()
    with subprocess.Popen(command(c, *args), stdin=slave, stdout=slave, stderr=slave,
                          env=CLEAN) as p:
        os.close(slave)
        seen = b""
        try:
            while waiting.select([master], [], [], START_S)[0]:
                seen += os.read(master, 4096)
                if answer and b"[y/N]" in seen:
                    os.write(master, answer)
                    answer = None
            p.kill()
        except OSError:  # the command has closed its end
            pass
        os.close(master)
        return p.wait(START_S), seen


# ---- single records --------------------------------------------------------------------------


def the_first_steps_work_as_people_type_them(*clusters):
    for c in clusters:
        quoit(c, *"put room:7 --sort 2026-12-22T10:00 hello --ttl 30d".split())
        store(c, {(b"room:7", b"2026-03"): b"spring", (b"room:7", b"2026-12-23"): b"later",
                  (b"user:1", b""): b"", (b"orders:1", b"a"): b"", (b"tmp:1", b""): b""})
        for line, out in {
            "scan room:7 --from 2026-12-22 --reverse --limit 10":
                b"2026-12-23\tlater\n2026-12-22T10:00\thello\n",
            "ls user: --limit 20": b"user:1\n",
            "count orders:": b"1\n",
            "del --prefix tmp: --yes": b"Deleted 1 record.\n",
            "del room:7 --from 2026-01 --to 2026-06": b"Deleted 1 record.\n",
            "ls tmp:": b"",
            "scan room:7 --keys-only": b"2026-12-22T10:00\n2026-12-23\n",
        }.items():
            p = quoit(c, *line.split())
            equal((p.stdout, p.stderr), (out, b""), line)
    has(quoit(c, "help", "ls").stdout, "reads all keys")


def a_sort_key_names_one_record(_, c):
    equal(told(c, "put", "one", "--sort", "a", "A", "--ttl", "1h")["sort_key"], "a")
    quoit(c, "get", "one", ok=NOT_FOUND)
    check("sort_key" not in told(c, "put", "one", "plain"), "no sort key, no member")
    equal([quoit(c, "get", "one", "--sort", s).stdout for s in ("a", "")], [b"A", b"plain"])
    left = told(c, "ttl", "one", "--sort", "a")
    check(left["sort_key"] == "a" and 0 < left["ttl_ms"] <= HOUR_MS, left)
    has(quoit(c, "get", "one", "--sort", "a", "-o", "table").stdout, "SORT KEY a")
    quoit(c, "put", "--hex", b"one".hex(), "--sort", "00ff", "B")
    equal(told(c, "get", "--hex", b"one".hex(), "--sort", "00ff")["sort_key_b64"], "AP8=")
    equal(told(c, "del", "one", "--sort", "a")["sort_key"], "a")
    has(quoit(c, "get", "one", "--sort", "a", ok=NOT_FOUND).said, "get one --sort a: not found")
    quoit(c, "del", "one")
    equal(quoit(c, "scan", "one").stdout, b"\0\xff\tB\n")
    for n, sentence in (400, "key with its sort key is 401 bytes"), (401, "sort key is 401 bytes"):
        has(quoit(c, "put", "k", "--sort", "s" * n, "v", ok=ERROR).said, sentence)


def a_sort_key_applies_to_each_of_many_keys(_, c):
    quoit(c, "put", "-", stdin=b"many1\tplain\n")
    quoit(c, "put", "-", "--sort", "s", stdin=b"many1\t1\nmany2\t2\nmany3\t3\n")
    equal(printed(c, "get", "many1", "many2", "--sort", "s"),
          [((b"many1", b"s"), b"1"), ((b"many2", b"s"), b"2")])
    quoit(c, "del", "many1", "many2", "--sort", "s")
    equal(sorted(quoit(c, "ls", "many").stdout.splitlines()), [b"many1", b"many3\ts"])


def a_listing_deletes_no_record_that_it_does_not_name(c, _):
    store(c, {(b"pipe1", b""): b"", (b"pipe2", b"s"): b"", (b"pipe2", b""): b""})
    listing = quoit(c, "ls", "pipe1").stdout + quoit(c, "ls", "pipe2", "--from", "s").stdout
    has(quoit(c, "del", "-", stdin=listing, ok=PARTIAL).said, "`quoit del --prefix P` deletes")
    listing = quoit(c, "ls", "pipe", "-o", "jsonl").stdout
    has(quoit(c, "del", "-", stdin=listing, ok=ERROR).said, "line 1: JSON")
    equal(quoit(c, "ls", "pipe").stdout, b"pipe2\npipe2\ts\n")


def sort_keys_survive_an_export_or_are_said_to_be_lost(c, _):
    records = awkward(random.Random(1))
    source, copy = bucket(c, "source"), bucket(c, "copy")
    store(c, records, *source)
    lines = quoit(c, "export", "--jsonl", *source).stdout
    quoit(c, "import", "--jsonl", "-", *copy, stdin=lines)
    same(sorted(printed(c, "ls", "--values", *copy)), select(records), "the copy")
    equal(sorted(quoit(c, "ls", "--values", "-o", "jsonl", *source).stdout.splitlines()),
          sorted(lines.splitlines()), "lines of ls and of export")
    has(quoit(c, "export", *source, ok=PARTIAL).said,
        f"{sum(1 for _, s in records if s)} records have a sort key and were left out")
    line = b'{"key":"k","sort_key":"s","value":"v"}\n'
    has(quoit(c, "import", "--dry-run", "-", stdin=line).stdout, "k --sort s = v")
    has(quoit(c, "import", "--dry-run", "--key", "key", "-", stdin=line).said, "is not a sort key")


# ---- against the model -----------------------------------------------------------------------


def scans_of_a_key_agree_with_the_model(*clusters):
    rng = random.Random(22)
    for c in clusters:
        records, b = awkward(rng), bucket(c, "scans")
        store(c, records, *b, "-c", "all")
        for i in range(36):
            key, reverse, limit = rng.choice(KEYS), i % 2 == 1, rng.choice([None, 1, 3])
            parts = {**some_bounds(rng), "prefix": rng.choice([b"", rng.choice(SORTS)])}
            args = ["scan", key.hex(), *bounds(**parts), *b, "-c", LEVELS[i % 3]]
            wanted = select(records, key, reverse=reverse, **parts)
            equal(int(quoit(c, *args, "--count").stdout), len(wanted), f"{args} --count")
            args += ["--reverse"] * reverse + (["--limit", str(limit)] if limit else [])
            if i % 4 < 2:
                equal(printed(c, *args), wanted[:limit], args)
            else:
                equal(quoit(c, *args).stdout, raw((s, v) for (_, s), v in wanted[:limit]), args)
        equal(printed(c, "scan", "k", "--keys-only", *b),
              [(keys, None) for keys, _ in select(records, b"k")])


def lists_and_counts_agree_with_the_model(*clusters):
    rng = random.Random(23)
    for c in clusters:
        records, b = awkward(rng), bucket(c, "lists")
        store(c, records, *b, "-c", "all")
        for i, prefix in enumerate([b"", b"k", b"k\0", b"k\xff", b"\xff", b"none"]):
            parts = some_bounds(rng)
            args = [prefix.hex(), *bounds(**parts), *b, "-c", LEVELS[i % 3]]
            wanted = select(records, prefix=prefix, **parts)
            equal(told(c, "count", *args),
                  {"records": len(wanted), "complete": True, "missing": [], "page": None}, args)
            rows = [(k, s, v) if i % 2 else (k, s) if s else (k,) for (k, s), v in wanted]
            equal(sorted(quoit(c, "ls", *args, *["--values"] * (i % 2)).stdout.split(b"\n")),
                  sorted(raw(rows).split(b"\n")), args)


def range_deletes_agree_with_the_model(*clusters):
    rng = random.Random(24)
    for c in clusters:
        records, b, other = awkward(rng), bucket(c, "deletes"), bucket(c, "untouched")
        kept = dict(records)
        for each in b, other:
            store(c, records, *each, "-c", "all")
        for i, (key, parts) in enumerate([
                (b"k", {"start": b"\0\0", "end": b"a\0"}), (b"k\0", {"prefix": b"a\xff"}),
                (b"ka", {"end": b"\0\xff"}), (b"\xff", {"prefix": b"\xff", "start": b"\xff\0"}),
                (b"\0", {}), (None, {"prefix": b"k\xff"}),
                (None, {"prefix": b"k\0", "end": b"b"})]):
            args = ["del", key.hex() if key else "--yes", *bounds(**parts), *b, "-c", LEVELS[i % 3],
                    *([] if parts else ["--all"])]
            gone = select(records, key, **parts)
            check(gone, f"{args} has something to delete")
            equal(told(c, *args, "--dry-run", "-c", "all")["records"], len(gone), args)
            equal(told(c, *args), {"deleted": len(gone), "newer": 0, "failed": 0, "unheard": None,
                                   "complete": True, "missing": []}, args)
            records = {keys: v for keys, v in records.items() if keys not in dict(gone)}
        for each, left in (b, records), (other, kept):
            same(sorted(printed(c, "ls", "--values", *each, "-c", "all")), select(left), each)


def expired_records_are_left_out(*clusters):
    for c in clusters:
        moment = now_ms() + HOUR_MS
        store(c, {(b"timed", b"b"): b"stays"}, expires_ms=moment)
        for sort in "a", "c":
            quoit(c, "put", "timed", "--sort", sort, "goes", "--ttl", "100ms")
        wait_until("both have expired", lambda: quoit(c, "scan", "timed").stdout == b"b\tstays\n")
        equal(told(c, "scan", "timed"),
              {"key": "timed", "sort_key": "b", "value": "stays", "expires_ms": moment})
        equal(printed(c, "scan", "timed", "--reverse", "--limit", "1")[0][1], b"stays")
        equal([quoit(c, verb, "timed").stdout for verb in ("ls", "count")], [b"timed\tb\n", b"1\n"])
        equal(told(c, "del", "timed", "--all")["deleted"], 1)


def many_tombstones_hide_no_record_behind_them(*clusters):
    """Their sort keys are long, so that they fill more than a page on each side."""
    for c in clusters:
        with c.client(0) as client:
            answers(client, [{"del": c.pb.DeleteRequest(
                key=client.key(b"graves", (side + b"%d" % i).ljust(380, b".")), level=3)}
                for side in (b"a", b"z") for i in range(800)])
        store(c, {(b"graves", b"m"): b"live"})
        for args in [], ["--reverse"], ["--limit", "1"], ["--limit", "1", "--reverse"]:
            equal(quoit(c, "scan", "graves", *args).stdout, b"m\tlive\n", args)
        equal(quoit(c, "ls", "graves", "--limit", "1").stdout, b"graves\tm\n")
        equal(quoit(c, "scan", "graves", "--count").stdout, b"1\n")


# ---- tokens ----------------------------------------------------------------------------------


def in_pages(c, limit, *args):
    """Each page by a process of its own, through another node."""
    records, rest = [], {"page": ""}
    for i in range(20):
        some, rest = page(f"127.0.0.1:{c.clients[i % len(c.clients)]}", *args, "--limit",
                          str(limit), "--page", rest["page"])
        records += some
        if not rest:
            return records
        equal((len(some), rest["missing"]), (limit, []), f"page {i} of {args}")
    raise AssertionError(f"{args} does not end")


def a_token_goes_on_in_another_process(*clusters):
    for c in clusters:
        records = {**numbered(b"paged", 300, 2000), (b"paged", b""): b"", **spread(b"paged:", 200)}
        store(c, records)
        for reverse in False, True:
            same(in_pages(c, 140, "scan", "paged", *["--reverse"] * reverse),
                 select(records, b"paged", reverse=reverse), "pages of scan")
        same(sorted(in_pages(c, 140, "ls", "paged", "--values")), select(records), "pages of ls")


def a_token_is_told_to_people_and_fits_only_its_query(one, c):
    store(c, numbered(b"token", 5))
    token = token_on_stderr(quoit(c, "scan", "token", "--limit", "2"))
    equal(quoit(c, "scan", "token", "--limit", "2", "-q").stderr, b"")
    quoit(c, "del", "token", "--to", "00003")  # the record of the token too
    equal(quoit(c, "scan", "token", "--keys-only", "--page", token).stdout, b"00003\n00004\n")
    for to, *args in ((c, "scan", "other"), (c, "scan", "token", "--reverse"), (c, "ls", "token"),
                      (c, "count", "token"), (one, "scan", "token")):
        p = quoit(to, *args, "--page", token, ok=USAGE)
        has(p.said, "belongs to another query")
        equal(p.stdout, b"")
    quoit(c, "scan", "token", "--page", token[:-2], ok=USAGE)


# ---- people ----------------------------------------------------------------------------------


def mistakes_are_refused_before_any_node_is_asked(*_):
    nobody = f"127.0.0.1:{free_port()}"
    for line, sentence in {
        "scan": "`quoit ls [PREFIX]`",
        "scan ''": "KEY is empty",
        "scan k --from b --to a --reverse": "lower bound, also with --reverse",
        "scan k --count --limit 3": "leave out --limit",
        "scan k --limit 0": "a number from 1",
        "scan 6b --hex --from zz": "hexadecimal",
        "count --deadline 0": "at least 1ms",
        "ls --reverse": "`quoit scan KEY --reverse`",
        "ls --prefix a": "`quoit ls PREFIX`",
        "where k --sort s": "the same nodes",
        "del": "del needs KEY",
        "del --prefix tmp:": "--yes deletes the records",
        "del --prefix '' --yes": "--prefix is empty",
        "del --hex --prefix : --yes": "--prefix is empty",
        "del k --from ''": "--from is empty",
        "del k --from a --to ''": "--to is empty",
        "del '' --prefix a --yes": "KEY is empty",
        "del '' --all": "KEY is empty",
        "del --all --yes": "needs the KEY",
        "del --from a --yes": "they need a KEY",
        "del a b --all": "one KEY",
        "del - --all": "one KEY",
        "del k --all --to a": "either --all",
        "del k --sort s --all": "one or the other",
        "del k --dry-run": "only with --from",
        "keys": "`quoit ls [PREFIX]`",
        "watch k --start a": "they do not go with a KEY",
    }.items():
        has(quoit(nobody, *(word.strip("'") for word in line.split()), ok=USAGE).said, sentence)
    for line in "scan k", "ls", "count", "del k --all":
        has(quoit(nobody, *line.split(), ok=UNREACHABLE).said, "no node answers")


def a_wildcard_that_finds_nothing_is_explained(c, _):
    store(c, {(b"star:1", b"s"): b"", (b"real*", b""): b""})
    for line in "ls star:*", "count star:*", "scan star:*", "del --prefix star:* --yes":
        has(quoit(c, *line.split()).said, "not wildcards here. `quoit ls star:` lists")
    has(quoit(c, "ls", "a;b*").said, "`quoit ls 'a;b'` lists")
    has(quoit(c, "scan", "star:1", "--prefix", "s*").said, "not wildcards")
    p = quoit(c, "ls", "real*")
    equal((p.stdout, p.stderr), (b"real*\n", b""))


def a_person_is_told_of_records_with_sort_keys(c, _):
    b = bucket(c, "hint")
    store(c, {(b"sorted", b"\0"): b"", (b"plain", b""): b""}, *b)
    for verb, wanted, hint in (("get", NOT_FOUND, "`quoit scan -b hint sorted` shows"),
                               ("del", OK, "`quoit del -b hint sorted --all` deletes")):
        code, seen = at_a_terminal(c, verb, "sorted", *b)
        equal(code, wanted)
        has(seen, hint)
        for args in "sorted -q", "sorted -o json", "sorted --sort x", "plain":
            check(b"sort keys" not in at_a_terminal(c, verb, *args.split(), *b)[1], (verb, args))
    check("sort keys" not in quoit(c, "get", "sorted", *b, ok=NOT_FOUND).said, "in a script")
    for keys in ["sorted"], ["plain", "sorted"]:
        said = quoit(c, "del", *keys, *b).said
        has(said, "`quoit del -b hint sorted --all` deletes")
        check("plain" not in said, said)


def a_bound_that_is_too_long_is_named(c, _):
    for option in "--from", "--to", "--prefix":
        has(quoit(c, "scan", "k" * 399, option, "aaaa", ok=ERROR).said,
            f"{option} is too long: key and {option} together have at most 400 bytes")
    has(quoit(c, "scan", "k" * 401, "--to", "a", ok=ERROR).said, "the key is too long")
    has(quoit(c, "ls", "k" * 401, ok=ERROR).said, "the prefix is too long")


def a_prefix_is_deleted_only_after_a_yes(c, _):
    store(c, spread(b"asked:", 12))
    has(quoit(c, "del", "--prefix", "asked:", "--dry-run").stdout, "12 records")
    for answer, wanted, left in (b"\n", ERROR, b"12\n"), (b"y\n", OK, b"0\n"):
        code, seen = at_a_terminal(c, "del", "--prefix", "asked:", answer=answer)
        has(seen.partition(b"[y/N]")[0], "12 records of keys that begin with asked:")
        equal((code, quoit(c, "count", "asked:").stdout), (wanted, left))


def a_terminal_gets_text_and_valid_json(c, _):
    odd = "\x1b[2J\x07\x9b2J\x7f".encode()
    records = {(b"tty" + odd, odd): odd}
    b = bucket(c, "tty")
    store(c, records, *b)
    for args in (["scan", b"tty" + odd], ["ls", "--values"], ["export"],
                 ["get", b"tty" + odd, "--sort", odd]):
        for output in ["jsonl"] if args == ["export"] else ["raw", "table", "jsonl"]:
            code, seen = at_a_terminal(c, *args, *b, "-o", output, "-q")
            check(code == OK and b"[2J" in seen, f"{args} -o {output}: {seen}")
            check(seen.replace(b"\t", b"").replace(b"\r\n", b"").decode().isprintable(), seen)
        equal(parsed([seen]), select(records), args)
    equal(quoit(c, "ls", "-o", "table", "--values", *b).stdout.split(b"\n")[0].split(),
          b"KEY SORT KEY EXPIRES VALUE".split())


def output_that_is_lost_ends_a_scan(c, _):
    store(c, numbered(b"lost", 300, 2000))
    for args in ["scan", "lost", "--limit", "299"], ["ls", "lost", "--values"]:
        with subprocess.Popen(command(c, *args), stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                              env=CLEAN) as p:
            p.stdout.read(10)
            p.stdout.close()
            equal((p.wait(START_S), p.stderr.read()), (ERROR, b""), f"{args} | head")
    for args in ["scan", "lost", "--limit", "1"], ["count", "lost"]:
        with open("/dev/full", "wb") as full:
            p = subprocess.run(command(c, *args), stdout=full, stderr=subprocess.PIPE, env=CLEAN,
                               timeout=START_S)
        equal(p.returncode, ERROR)
        has(p.stderr, "No space left")
        check(b"--page" not in p.stderr, "no token leads past records that were lost")


TESTS = [the_first_steps_work_as_people_type_them, a_sort_key_names_one_record,
         a_sort_key_applies_to_each_of_many_keys, a_listing_deletes_no_record_that_it_does_not_name,
         sort_keys_survive_an_export_or_are_said_to_be_lost, scans_of_a_key_agree_with_the_model,
         lists_and_counts_agree_with_the_model, range_deletes_agree_with_the_model,
         expired_records_are_left_out, many_tombstones_hide_no_record_behind_them,
         a_token_goes_on_in_another_process, a_token_is_told_to_people_and_fits_only_its_query,
         mistakes_are_refused_before_any_node_is_asked, a_wildcard_that_finds_nothing_is_explained,
         a_person_is_told_of_records_with_sort_keys, a_bound_that_is_too_long_is_named,
         a_prefix_is_deleted_only_after_a_yes, a_terminal_gets_text_and_valid_json,
         output_that_is_lost_ends_a_scan]

if __name__ == "__main__":
    with cluster(1) as one_node, cluster(3) as three_nodes:
        sys.exit(run_all(chosen(TESTS, sys.argv[4:]), one_node, three_nodes))
