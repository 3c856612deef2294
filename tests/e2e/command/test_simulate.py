#!/usr/bin/python3
"""`quoit simulate` as its user sees it, without a cluster.

    test_simulate.py QUOIT ROOT [NAME...]       prints TAP
"""

import gzip
import json
import os
import random
import subprocess
import sys
import tempfile
from pathlib import Path

import rig  # noqa: F401
from harness import check, chosen, equal, has, run_all
from json_reference import documented
from terminal import Terminal

QUOIT, ROOT = (Path(a).resolve() for a in sys.argv[1:3])
ERROR, USAGE, PARTIAL = 1, 2, 10
SAMPLE = """{"quoit_sample":1}
{"op":"write","bucket":"shop","key":"a","bytes":9,"count":30}
{"op":"read","bucket":"shop","key_b64":"ev8=","bytes":8,"count":50}
{"op":"scan","bucket":"shop","prefix":"h","count":15}
{"op":"scan","bucket":"shop","start":"b","end":"p","count":5}
"""


def simulate(text, *args, ok=0, **env):
    p = subprocess.run([QUOIT, "simulate", *args], input=text, capture_output=True, text=True,
                       env=env)
    equal(p.returncode, ok, f"{args} said {p.stdout + p.stderr!r}; exit code")
    return p


def told(text, *args, ok=0):
    return json.loads(simulate(text, *args, "-o", "json", ok=ok).stdout)


def export(keys, value="v"):
    return "".join(f"{key}\t{value}\n" for key in keys)


def kinds(of):
    return [warning["kind"] for warning in of["warnings"]]


def names_in(value, path=""):
    if isinstance(value, list):
        return {name for item in value for name in names_in(item, path[:-1] + "[].")}
    return {name for key, item in value.items() if key not in ("mean", "low", "high")
            for name in {path + key} | names_in(item, f"{path}{key}.")
            } if isinstance(value, dict) else set()


def each_format_gives_the_same_counts(scratch):
    (scratch / "t.csv.gz").write_bytes(gzip.compress(b"id;Hits;v\r\na;90;xx\r\nz; 10;y\r\n"))
    objects = '{"id":"a","hits":90,"v":"xx"}\n{"id":"z","v":"y","hits":"10"}\n'
    named = "--key id --value v --counts hits"
    for text, file, how in [("", scratch / "t.csv.gz", named), (objects, "-", named),
                            ("a,90.0,xx\nz,1e+01,y\n", "-",
                             "--no-header --key 1 --value 3 --counts 2")]:
        t = told(text, file, *how.split(), "range --at m", "--nodes", "2", "--replicas", "1")
        equal((t["records"], t["bytes"], t["requests"]), (2, 5, 100), how)
        s = t["schemes"][0]
        equal((s["node_bytes"], s["node_load"], s["hottest_keys"]), ([3, 2], [90, 10], ".. m"))
        equal(round(s["load_skew"]["mean"], 6), 1.8)


def templates_make_the_keys_of_a_time_bucket(_):
    table = "t,v\n" + "".join(f"{1710374400 + 3600 * hour},1\n" for hour in range(48))
    scheme = "time --every day"
    has(told(table, "-", "--key", "t", scheme)["schemes"][0]["warnings"][0]["text"],
        "--key-template '{COLUMN:day}:NAME'")
    options = ["-", "--key-template", "{t:day}:x", "--sort-template", "{:row}", scheme]
    has(simulate(table, *options, ok=ERROR).stderr, "give --time-format unix.")
    t = told(table, *options, "--time-format", "unix")
    equal((t["records"], t["keys"], t["schemes"][0]["refused_keys"]), (48, 2, 0))


def a_list_of_keys_is_taken_with_a_note(_):
    p = simulate("a\r\n\nbc\na", "-", "hash", "-o", "json")
    has(p.stderr, "has no TAB")
    equal([json.loads(p.stdout)[name] for name in ("keys", "bytes", "requests")], [2, 3, 3])


def a_read_loads_the_replicas_that_its_level_needs(_):
    for more, load in [("--reads 0", [60, 60, 60]), ("--reads 100", [60, 30, 30]),
                       ("--reads 100 -c one", [60, 0, 0]), ("--reads 100 -c all", [60, 60, 60])]:
        t = told("k\t60\n", "-", "hash", "--counts", "value", "--nodes", "3", *more.split())
        equal(t["schemes"][0]["node_load"], load, more)


def a_sample_gives_load_and_scans_and_an_export_the_sizes(scratch):
    alone = told(SAMPLE, "-", "range --at g,n,t", "hash --parts 8")
    equal((alone["bytes"], alone["requests"], alone["scans_recorded"]), (20, 100, True))
    equal([round(s["partitions_per_scan"]["mean"], 6) for s in alone["schemes"]], [1.5, 8])
    (scratch / "s").write_text(SAMPLE + '{"op":"read","bucket":"other","key":"k","count":7}\n{"op')
    both = told(export("ab") + "a\tagain\n", "-", "range", "--requests", scratch / "s", "-b",
                "shop", ok=PARTIAL)
    equal((both["records"], both["bytes"], both["requests"], both["bad_lines"]), (2, 4, 100, 1))
    has(simulate("", scratch / "s", "hash", ok=USAGE).stderr, "--bucket")
    huge = SAMPLE + json.dumps({"op": "read", "bucket": "shop", "key": "k", "count": 2**63 - 1})
    equal(told(huge, "-", "hash", ok=PARTIAL)["requests"], 100)


def the_steward_splits_and_spreads_unless_it_is_off(_):
    on, off = told(export((f"k{i:03}" for i in range(256)), "v" * 1990), "-", "--nodes", "4",
                   "--replicas", "1", "range --split-size 100K",
                   "range --split-size 100K --steward off")["schemes"]
    equal((on["partitions"]["mean"] // 1, off["partitions"]["high"]), (8, 1))
    check(on["size_skew"]["high"] < 1.15 and off["size_skew"]["low"] == 4, (on, off))


def growing_few_and_refused_keys_are_warned_of(_):
    keys = [f"2025-{month:02}-07:{i}" for month in range(1, 13) for i in range(50)]
    schemes = ["range --at 2025-03,2025-06,2025-09", "time --every month --parts 2",
               "time --every day", "time --every day --parts 2"]
    t = told(export(keys), "-", *schemes)
    equal([kinds(t), *map(kinds, t["schemes"])],
          [[], ["growing_keys"], ["refused_keys"], ["growing_keys"], []])
    equal(t["schemes"][1]["refused_keys"], 600)
    random.Random(1).shuffle(keys)
    equal(kinds(told(export(keys), "-", schemes[0])["schemes"][0]), [])
    t = told(export(["eu:a", "us:\x1b[2J"]), "-", "list --listed eu --only-listed")
    equal((kinds(t), kinds(t["schemes"][0])),
          (["few_keys", "hot_key", "large_key"], ["refused_keys", "empty_nodes"]))
    for reads, cure in ("10", "--spread"), ("90", "client-side"):
        hot = told("k\t60\n", "-", "hash", "--counts", "value", "--reads", reads)["warnings"][1]
        has(hot["text"], cure)
    equal({name.replace("schemes[].warnings[]", "warnings[]") for name in names_in(t)},
          set(documented(ROOT, "Simulations")))


def bars_fit_any_terminal_and_keys_stay_text(scratch):
    (scratch / "k").write_text(export(["eu:a", "us:\x1b[2J"]))
    args = [scratch / "k", "hash --parts 9", "list --listed eu --only-listed"]
    for columns in 30, 80:
        screen = simulate("", *args, COLUMNS=str(columns), LC_ALL="C.UTF-8").stdout
        check(all(len(line) <= columns and line.isprintable() for line in screen.split("\n")) and
              screen.isascii() and r"us:\x1b[2J" in screen and "\n  A  ###" in screen, screen)
    for locale, block in ("C.UTF-8", "\u2587"), ("C", "#"):
        with Terminal(["env", f"LC_ALL={locale}", QUOIT, "simulate", *args]) as terminal:
            terminal.until(("  A  " + block).encode())
            terminal.ends(0)


def a_wrong_input_is_told_what_to_type(scratch):
    for text, args, code, sentence in [
            ("", [scratch / "none", "hash"], ERROR, "No such file"),
            ("", ["-", "hash"], ERROR, "has no record"),
            (SAMPLE, ["-", "hash", "-b", "x"], ERROR, "no request for the bucket x"),
            ("k\t1.000\nl\t3\n", ["-", "hash", "--counts", "value"], PARTIAL, "line 1: its count"),
            ("key,value\nk,1\n", ["-", "hash", "--format", "csv", "--counts", "n"], USAGE,
             "no column has this name"),
            ("", ["-", "rnage"], USAGE, "is not a scheme"),
            ("", ["-", "range", "--at", "g"], USAGE, "one argument in quotes"),
            ("", ["-", "time"], USAGE, "needs --every"),
            ("", ["-", "range --parts 4"], USAGE, "range --parts 4: "),
            ("k\tv\n", ["-", "hash", "--requests", os.devnull], USAGE, "has not written it")]:
        has(" ".join(simulate(text, *args, ok=code).stderr.split()), sentence)


def main():
    tests = [each_format_gives_the_same_counts, templates_make_the_keys_of_a_time_bucket,
             a_list_of_keys_is_taken_with_a_note,
             a_read_loads_the_replicas_that_its_level_needs,
             a_sample_gives_load_and_scans_and_an_export_the_sizes,
             the_steward_splits_and_spreads_unless_it_is_off,
             growing_few_and_refused_keys_are_warned_of, bars_fit_any_terminal_and_keys_stay_text,
             a_wrong_input_is_told_what_to_type]
    with tempfile.TemporaryDirectory(prefix="quoit-simulate-") as scratch:
        return run_all(chosen(tests, sys.argv[3:]), Path(scratch))


if __name__ == "__main__":
    sys.exit(main())
