#!/usr/bin/python3
"""Many keys at once through the command: `get a b c`, `del a b c`, `put -` and `del -`, on three
nodes, and on a fake node for failures that must hit one key and no other. Also `import --types`.

    test_many.py QUOITD QUOIT PROTO_DIR        prints TAP
"""

import codecs
import gzip
import json
import random
import select
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

import rig
from client import load_schemas
from fake_node import CUT, FakeNode
from harness import START_S, check, chosen, equal, free_port, has, run_all

QUOIT, PROTO = (Path(a).resolve() for a in sys.argv[2:4])
SCRATCH = tempfile.TemporaryDirectory(prefix="quoit-many-")
pb = load_schemas(PROTO, Path(SCRATCH.name))
OK, ERROR, USAGE, NOT_FOUND, UNREACHABLE, UNKNOWN, NO_QUORUM = 0, 1, 2, 3, 5, 6, 8
PARTIAL, INTERRUPTED = 10, 130
NO_QUORUM_CODE, NO_SPACE_CODE, CORRUPT_CODE = 13, 14, 18  # on the wire
CLEAN = rig.ENV


def command(to, *args):
    """to: a cluster, a fake node or an address."""
    if isinstance(to, rig.Cluster):
        where = ["-e", ",".join(f"127.0.0.1:{p}" for p in to.clients), "--timeout", "30s"]
    else:
        where = ["--direct", "-e", getattr(to, "address", to)]
    return [QUOIT, *where, *args]


def quoit(to, *args, ok=OK, **how):
    how = how or {"stdin": subprocess.DEVNULL}
    p = subprocess.run(command(to, *args), capture_output=True, timeout=START_S, env=CLEAN, **how)
    equal(p.returncode, ok, f"exit code of {args[:4]}, which said {p.stderr!r}")
    p.said = " ".join(p.stderr.decode().split())
    return p


def objects(p):
    return [json.loads(line) for line in p.stdout.splitlines()]


def escaped(data):
    for byte, text in (b"\\", b"\\\\"), (b"\t", b"\\t"), (b"\n", b"\\n"), (b"\r", b"\\r"):
        data = data.replace(byte, text)
    return data


def lines(pairs):
    return b"".join(escaped(k) + b"\t" + escaped(v) + b"\n" for k, v in pairs)


def key_lines(keys):
    return b"".join(escaped(k) + b"\n" for k in keys)


def numbered(prefix, n):
    return [f"{prefix}:{i}".encode() for i in range(n)]


# ---- three nodes -----------------------------------------------------------------------------


def thousands_of_keys_take_one_process_each_way(c):
    rng = random.Random(21)
    pairs = [(b"k" + rng.randbytes(8).replace(b"\0", b"0"), rng.randbytes(rng.randrange(200)))
             for _ in range(2500)]
    keys = [k for k, _ in pairs]
    p = quoit(c, "put", "-", input=lines(pairs))
    equal((p.stdout, p.stderr), (b"", b""), "put says")
    check(quoit(c, "get", *keys).stdout == lines(pairs), "all come back, in order")
    quoit(c, "del", *keys[:1500])
    check(quoit(c, "get", *keys, ok=NOT_FOUND).stdout == lines(pairs[1500:]), "the rest is left")
    quoit(c, "del", "-", input=key_lines(keys[1500:]))
    p = quoit(c, "get", *keys, ok=NOT_FOUND)
    equal(p.stdout, b"")
    has(p.said, "0 keys found, 2,500 not found")
    equal(p.said.count(": not found"), 20, "keys that are named")


def each_key_has_its_line_of_json(c):
    stored = objects(quoit(c, "put", "-", "-o", "json", input=b"j1\tone\n\nj2\t\xff\n"))
    equal([(o["key"], o["line"]) for o in stored], [("j1", 1), ("j2", 3)])
    got = objects(quoit(c, "get", "j1", "none", "", "j2", "-o", "jsonl", ok=PARTIAL))
    equal([(o["key"], o.get("found"), o.get("error")) for o in got],
          [("j1", True, None), ("none", False, None), ("", None, "KEY_EMPTY"), ("j2", True, None)])
    equal((got[0]["version"], got[3]["value_b64"]), (stored[0]["version"], "/w=="))
    equal(got[0].keys(), objects(quoit(c, "get", "j1", "-o", "jsonl"))[0].keys(), "as of one key")
    equal(quoit(c, "get", "j1", "j2", "-o", "table").stdout.count(b"VERSION"), 2)


def the_last_of_equal_keys_wins(c):
    keys = numbered("twice", 5)
    quoit(c, "put", "-", input=lines((k, b"%d" % i) for i in range(500) for k in keys))
    equal(quoit(c, "get", *keys).stdout, lines((k, b"499") for k in keys))
    quoit(c, "put", "-", input=b"fits\t1\nfits\t" + bytes((8 << 20) + 1) + b"\n", ok=PARTIAL)
    equal(quoit(c, "get", "fits").stdout, b"1")


def output_that_is_lost_is_an_error(c):
    quoit(c, "put", "printed", "1")
    with open("/dev/full", "wb") as full:
        p = subprocess.run(command(c, "get", "printed", "none"), stdout=full, env=CLEAN,
                           stderr=subprocess.PIPE, timeout=START_S)
    equal(p.returncode, ERROR)
    has(p.stderr, "No space left")


def a_bad_line_costs_that_line(c):
    p = quoit(c, "put", "-", input=b"b1\t1\nb2,2\n" + b"k" * 401 + b"\t3\nb4\t4\nb5\t5", ok=PARTIAL)
    for text in "line 2: no TAB", "the limit is 400", "line 5: no newline", "2 keys stored, 3 fail":
        has(p.said, text)
    p = quoit(c, "del", "-", "-o", "jsonl", input=b"b1\t1\nb4", ok=ERROR)
    equal([(o["line"], o["error"]) for o in objects(p)], [(1, "BAD_REQUEST"), (2, "BAD_REQUEST")])
    equal(quoit(c, "get", "b1", "b2", "b4", "b5", ok=NOT_FOUND).stdout, b"b1\t1\nb4\t4\n")


def lists_as_people_save_them_are_read(c):
    text = "zoë\r\nmax\r\n\r\n"
    for saved in (text.encode("utf-8-sig"), codecs.BOM_UTF16_LE + text.encode("utf-16-le"),
                  gzip.compress(text.encode())):
        quoit(c, "put", "-", input="zoë\t1\r\nmax\t2\r\n".encode("utf-8-sig"))
        equal(quoit(c, "get", "zoë", "max").stdout.decode(), "zoë\t1\nmax\t2\n")
        quoit(c, "del", "-", input=saved)
        equal(quoit(c, "get", "zoë", "max", ok=NOT_FOUND).stdout, b"")
    quoit(c, "put", "-", input=b"\n" + lines([(codecs.BOM_UTF8 + b"max", b"1"), (b"max", b"2")]))
    has(quoit(c, "del", "-", input=codecs.BOM_UTF8 + b"max\n", ok=ERROR).said, "byte order mark")
    quoit(c, "del", "-", input=b"\n" + codecs.BOM_UTF8 + b"max\n")
    equal(quoit(c, "get", codecs.BOM_UTF8 + b"max", "max", ok=NOT_FOUND).stdout, b"max\t2\n")


def hexadecimal_keys_are_checked_before_any_is_deleted(c):
    quoit(c, "put", "-", "--hex", "--hex-value", input=b"0001\t61\n0002\t62\n")
    quoit(c, "del", "--hex", *["0001"] * 1100, "zz", ok=USAGE)
    equal(quoit(c, "get", "--hex", "0001", "0002").stdout, b"\0\1\ta\n\0\2\tb\n")


def a_dash_is_still_a_key_where_no_list_can_be_meant(c):
    for args, how in (["del", "-"], {}), (["del", "--", "-"], {"input": b"other\n"}):
        quoit(c, "put", "-", "dash")
        quoit(c, "put", "other", "1")
        quoit(c, "del", "-", input=b"")
        equal(quoit(c, "get", "-").stdout, b"dash")
        quoit(c, *args, **how)
        equal(quoit(c, "get", "-", "other", ok=NOT_FOUND).stdout, b"other\t1\n")
    quoit(c, "put", "-", "--value", "given", input=b"other\t2\n")
    equal(quoit(c, "get", "-", "other").stdout, b"-\tgiven\nother\t1\n")


def other_stores_words_work_or_teach(c):
    quoit(c, "set", "alias", "1")
    equal(quoit(c, "get", "alias").stdout, b"1")
    quoit(c, "delete", "alias")
    quoit(c, "get", "alias", ok=NOT_FOUND)
    has(quoit(c, "help", "set").stdout, "quoit put")
    for word, hint in ("list", "quoit ls"), ("keys", "quoit ls"), ("status", "admin status"):
        has(quoit(c, word, ok=USAGE).said, hint)


def a_slow_pipe_is_answered_line_by_line_and_interrupted(c):
    with subprocess.Popen(command(c, "put", "-", "-o", "jsonl"), stdin=subprocess.PIPE, env=CLEAN,
                          stdout=subprocess.PIPE, stderr=subprocess.PIPE, bufsize=0) as p:
        for key in b"slow1", b"slow2":
            p.stdin.write(key + b"\t1\n")
            check(select.select([p.stdout], [], [], START_S)[0], "an answer comes")
            equal(json.loads(p.stdout.readline())["key"], key.decode())
        p.send_signal(signal.SIGINT)
        equal(p.wait(START_S), INTERRUPTED)
        has(p.stderr.read(), "interrupted after line 2")


def one_dead_node_fails_no_key_and_two_fail_all(_):
    keys = numbered("dead", 300)
    with rig.cluster(3) as c:
        c.stop([0])
        quoit(c, "put", "-", input=lines((k, k) for k in keys))
        check(quoit(c, "get", *keys).stdout == lines((k, k) for k in keys), "all are there")
        c.stop([1])
        p = quoit(c, "get", *keys[:30], "-o", "jsonl", ok=NO_QUORUM)
        equal([o["error"] for o in objects(p)], ["NO_QUORUM"] * 30)


# ---- failures of single keys -----------------------------------------------------------------


def refusal(code):
    return pb.Error(code=code, text=b"made to fail")


def key_of(request):
    return request.key.partition_key


def some_fail_and_the_exit_code_says_so(_):
    def get(request):
        key = key_of(request)
        return refusal(CORRUPT_CODE) if key == b"bad" else pb.GetResult(found=True, value=key)

    with FakeNode(pb, {"get": get}) as node:
        p = quoit(node, "get", "a", "bad", "c", ok=PARTIAL)
        equal(p.stdout, b"a\ta\nc\tc\n")
        has(p.said, "get bad: made to fail")
        has(p.said, "2 keys found, 1 failed")
        quoit(node, "get", "bad", "bad", ok=ERROR)


def a_write_without_an_answer_is_unknown_and_not_sent_again(_):
    def put(request):
        return CUT if key_of(request) == b"lost" else refusal(NO_SPACE_CODE)

    with FakeNode(pb, {"put": put}) as node:
        p = quoit(node, "put", "-", "-o", "jsonl", input=b"full\t1\nlost\t2\n", ok=UNKNOWN)
        equal([o["error"] for o in objects(p)], ["NO_SPACE", "UNKNOWN_OUTCOME"])
        has(p.said, "0 keys stored, 1 failed, 1 of UNKNOWN OUTCOME")
        equal([key_of(r) for _, r in node.asked], [b"full", b"lost"])


def a_long_list_ends_when_nothing_succeeds(_):
    keys = numbered("hopeless", 50_000)
    with FakeNode(pb, {"put": lambda _: refusal(NO_QUORUM_CODE)}) as node:
        p = subprocess.run(command(node, "put", "-", "--timeout", "2s", "-o", "jsonl"),
                           input=lines((k, b"") for k in keys), capture_output=True, env=CLEAN,
                           timeout=START_S)
        told = [o["key"].encode() for o in objects(p)]
        check(p.returncode not in (OK, PARTIAL) and len(told) < len(keys), "it gave up")
        has(p.stderr, f"stopped after line {len(told)};")
        check({key_of(r) for _, r in node.asked} <= set(told), "nothing after it was tried")


def nobody_there_is_said_once(_):
    p = quoit(f"127.0.0.1:{free_port()}", "del", *numbered("k", 3000), ok=UNREACHABLE)
    equal(p.said.count("no node answers"), 1)
    has(p.said, "stopped after key 1024;")
    has(p.said, "the first that did not succeed is key 1.")


def values_beyond_the_librarys_room_are_all_printed(_):
    def value(key):
        return key.ljust(3 << 20, b".")

    keys = numbered("large", 14)  # 42 MiB; one call holds 32
    with FakeNode(pb, {"get": lambda r: pb.GetResult(found=True, value=value(key_of(r)))}) as node:
        p = quoit(node, "get", *keys, "--timeout", "60s")
        check(p.stdout == lines((k, value(k)) for k in keys), "each once, in order")


def typed(c, table, types, *args, ok=OK):
    return quoit(c, "import", "-", "--key", "id", "--types", types, *args, ok=ok, input=table)


def an_import_with_types_tells_what_the_columns_became(c):
    table = b"id,age,zip,ok,price,\nty1,31,10115,TRUE,1.500,\nty2,,01067,false,2,\n"
    p = typed(c, table, "auto", "-o", "json")
    equal(quoit(c, "get", "ty1").stdout,
          b'{"id":"ty1","age":31,"zip":10115,"ok":true,"price":1.500}')
    equal([tuple(column.values()) for column in json.loads(p.stdout)["columns"]],
          [("id", 0, 0, 2, 0), ("age", 1, 0, 0, 1), ("zip", 1, 0, 1, 0), ("ok", 0, 2, 0, 0),
           ("price", 2, 0, 0, 0)])
    for part in "numbers: age, price", "booleans: ok", "text: id", "1 empty cell became null":
        has(p.said, part)
    p = typed(c, table, "auto", "-q", "--dry-run")
    has(p.said, "zip is mixed: 1 number (10115 in line 2), 1 text (01067 in line 3)")
    check("price" not in p.said, p.said)
    equal(typed(c, table, "auto,zip=text", "-q").said, "")
    equal(quoit(c, "get", "ty2").stdout,
          b'{"id":"ty2","age":null,"zip":"01067","ok":false,"price":2}')


def an_import_with_types_guesses_no_decimal_comma(c):
    table = b"id;a;b;c\nty3;1,5;1.234;1,234\nty4;n/a;7;7\nty5;2,5;7;7\n"
    p = typed(c, table, "auto", "-q", "--dry-run")
    for part in "add a=decimal-comma", "add b=decimal-comma", "c=decimal-point to --types, or c=":
        has(p.said, part)
    has(typed(c, table, "a=decimal-comma,b=decimal-comma", ok=PARTIAL).said, "line 3: a is n/a")
    equal(quoit(c, "get", "ty3").stdout, b'{"id":"ty3","a":1.5,"b":1234,"c":"1,234"}')
    has(typed(c, table, "a=int", ok=USAGE).said, "TYPE is one of")
    has(typed(c, table, "d=text", ok=ERROR).said, "no column is named d")
    has(typed(c, table, "auto", "--value", "a", ok=ERROR).said, "--key without --value")
    has(typed(c, b'{"id":"ty4"}\n', "auto", ok=ERROR).said, "JSON has its own types")
    quoit(c, "get", "ty4", ok=NOT_FOUND)


def an_import_names_the_options_for_dates_and_null_words(c):
    table = b"id,day,kg\nty6,3/14/2024,NA\nty7,NA,7\n"
    p = typed(c, table, "auto", "-q")
    for part in "columns day, kg have 2 cells like NA", "give --null 'NA'", "add day=date-mdy":
        has(p.said, part)
    equal(quoit(c, "get", "ty6").stdout, b'{"id":"ty6","day":"3/14/2024","kg":"NA"}')
    has(typed(c, table, "auto,day=date", "--null", "NA").said, "dates: day")
    equal(quoit(c, "get", "ty6").stdout, b'{"id":"ty6","day":"2024-03-14","kg":null}')
    has(quoit(c, "import", "-", "--null", "NA", ok=USAGE, input=table).said, "needs --types")


TESTS = [thousands_of_keys_take_one_process_each_way, each_key_has_its_line_of_json,
         the_last_of_equal_keys_wins, output_that_is_lost_is_an_error, a_bad_line_costs_that_line,
         lists_as_people_save_them_are_read, hexadecimal_keys_are_checked_before_any_is_deleted,
         a_dash_is_still_a_key_where_no_list_can_be_meant, other_stores_words_work_or_teach,
         a_slow_pipe_is_answered_line_by_line_and_interrupted,
         an_import_with_types_tells_what_the_columns_became,
         an_import_with_types_guesses_no_decimal_comma,
         an_import_names_the_options_for_dates_and_null_words,
         one_dead_node_fails_no_key_and_two_fail_all, some_fail_and_the_exit_code_says_so,
         a_write_without_an_answer_is_unknown_and_not_sent_again,
         a_long_list_ends_when_nothing_succeeds, nobody_there_is_said_once,
         values_beyond_the_librarys_room_are_all_printed]

if __name__ == "__main__":
    with rig.cluster(3) as shared:
        sys.exit(run_all(chosen(TESTS, sys.argv[4:]), shared))
