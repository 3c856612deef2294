"""order_model: what the tests of scans share: the command, and a model of what it should print.

Records are {(key, sort key): value}.
"""

import base64
import json
import re
import subprocess
import sys
from pathlib import Path
from types import SimpleNamespace

import rig
from expiry_nodes import Cluster
from harness import START_S, check, equal

QUOIT = Path(sys.argv[2]).resolve()
TOOLS = SimpleNamespace(pb=rig.schemas())
OK, ERROR, USAGE, NOT_FOUND, UNREACHABLE, TIMED_OUT, NO_QUORUM = 0, 1, 2, 3, 5, 6, 8
PARTIAL, INTERRUPTED = 10, 130
CLEAN = rig.ENV


def cluster(n, **settings):
    """Its tombstones stay."""
    return Cluster(n, purge_age="10m", **settings)


def command(to, *args):
    """to: a cluster, or an address, which is then the only one that is asked."""
    if isinstance(to, str):
        return [QUOIT, "--direct", "-e", to, "--timeout", "30s", *args]
    return [QUOIT, "-e", ",".join(f"127.0.0.1:{p}" for p in to.clients), "--timeout", "30s", *args]


def quoit(to, *args, ok=OK, stdin=b""):
    p = subprocess.run(command(to, *args), capture_output=True, timeout=START_S, env=CLEAN,
                       input=stdin)
    p.said = " ".join(p.stderr.decode().split())
    equal(p.returncode, ok, f"exit code of {args}, which said {p.said!r}")
    return p


def told(to, *args, ok=OK):
    return json.loads(quoit(to, *args, "-o", "json", ok=ok).stdout)


def store(to, records, *args, **members):
    def line(*parts):
        named = zip(("key_b64", "sort_key_b64", "value_b64"), parts)
        return json.dumps({**{n: base64.b64encode(b).decode() for n, b in named}, **members}) + "\n"
    quoit(to, "import", "--jsonl", "-", "-q", *(args or ["-c", "all"]),
          stdin="".join(line(*keys, value) for keys, value in records.items()).encode())


def numbered(key, n, value_bytes=0):
    """Records of one key. A value is its sort key, filled up with dots."""
    return {(key, b"%05d" % i): (b"%05d" % i).ljust(value_bytes, b".") for i in range(n)}


def spread(prefix, n, value_bytes=0):
    """Records of many keys, of which every other one has a sort key."""
    return {(b"%s%d" % (prefix, i), b"s" * (i % 2)): (b"%d" % i).ljust(value_bytes, b".")
            for i in range(n)}


def select(records, key=None, prefix=b"", start=b"", end=b"", reverse=False):
    """[((key, sort key), value)] of a query, in order."""
    def is_in(k, sort):
        named = k.startswith(prefix) if key is None else k == key and sort.startswith(prefix)
        return named and sort >= start and (not end or sort < end)
    return sorted((r for r in records.items() if is_in(*r[0])), reverse=reverse)


def bounds(start=b"", end=b"", prefix=b""):
    """The options for these parts of a query, in hexadecimal."""
    named = ("--from", start), ("--to", end), ("--prefix", prefix)
    return ["--hex", *(word for name, part in named if part for word in (name, part.hex()))]


def raw(rows):
    def escaped(data):
        for byte, text in (b"\\", b"\\\\"), (b"\t", b"\\t"), (b"\n", b"\\n"), (b"\r", b"\\r"):
            data = data.replace(byte, text)
        return data
    return b"".join(b"\t".join(map(escaped, row)) + b"\n" for row in rows)


def parsed(lines):
    """[((key, sort key), value)] of lines of JSON; the value is None if a line has none."""
    def part(o, name, absent):
        if name + "_b64" in o:
            return base64.b64decode(o[name + "_b64"])
        return o[name].encode() if name in o else absent
    return [((part(o, "key", None), part(o, "sort_key", b"")), part(o, "value", None))
            for o in map(json.loads, lines)]


def printed(to, *args):
    return parsed(quoit(to, *args, "-o", "jsonl").stdout.splitlines())


def page(to, *args, ok=OK):
    """The records of -o json, and its last line about the rest; {} if there is none."""
    lines = quoit(to, *args, "-o", "json", ok=ok).stdout.splitlines()
    rest = json.loads(lines.pop()) if lines and "page" in json.loads(lines[-1]) else {}
    return parsed(lines), rest


def token_on_stderr(p):
    found = re.search(rb"^ +--page (\S+)$", p.stderr, re.M)
    check(found, f"no token in {p.stderr!r}")
    return found[1]


def same(got, expected, what):
    """Like equal, for lists that are too long to print."""
    at = next((i for i, (a, b) in enumerate(zip(got, expected)) if a != b),
              min(len(got), len(expected)))
    check(got == expected, f"{what}: {len(got)} records, expected {len(expected)}; at {at}: "
                           f"{got[at:at + 1]!r:.200}, expected {expected[at:at + 1]!r:.200}")
