"""redis_draws: random commands of Redis for redis_twin.py. They follow from the seed alone.

A form is a command in which each word in lower case is drawn by the method of that name. Forms are
dealt like cards, so that a short run has them all. Few keys, members and values exist, so that
commands meet what others have left, also of the wrong type.

No answer may depend on the speed of the machine. So a time is in the past or at least a day away,
and two times that count from now are at least half a day apart.
"""

import random
import re
from collections import namedtuple
from pathlib import Path

from redis_script_draws import CALLERS, NOT_CALLED, VALUES, sha
from rig.resp import word

Row = namedtuple("Row", "arity differs")
TABLE_TEXT = (Path(__file__).resolve().parents[3] / "server/core/redis/table.h").read_text()
# The commands that quoit has, from which docs/reference/redis-commands.md is made.
TABLE = {name: Row(int(arity), not rest.endswith('""')) for name, arity, rest in re.findall(
    r'^ +X\((\w+), "\w+", (-?\d+), (.*?)\)[ \\]*$(?=\n +X\(|\n\n)', TABLE_TEXT, re.M | re.S)}

DAY_MS = 86_400_000
FIXED_MS = range(7_300_000_000_000, 7_300_000_004_000, 500)  # in the year 2201
INT_MAX = 2**63 - 1
QUEUED_MAX = 12  # commands of a MULTI: with their keys and the watched ones, below 100 items
STRINGS = [b"s", b"\0\xff\r\n", b"k" * 400]
COUNTERS = [b"n:1", b"n:{2}"]
HASHES = [b"h", "h é*".encode()]
SETS = [b"t", b"t[1]\\"]
KEYS = STRINGS + COUNTERS + HASHES + SETS
MEMBERS = [b"", b"a", b"b", b"ab", b"1", b"10", b"-7", b"\0", b"\xff\r\n", b"1:a,", b"m" * 300]
INTEGERS = [0, 1, -1, 2, 7, -30, 1000, 2**31, 2**53 + 1, INT_MAX, INT_MAX - 1, -INT_MAX, ~INT_MAX]
NO_INTEGERS = ["", "x", "1.5", " 1", "1 ", "+1", "01", "-0", "-", "1e3", "0x10", b"1\0", "\r\n",
               INT_MAX + 1, -INT_MAX - 2, "9" * 30]
FLOATS = ["0.1", "-0.25", "10.50", "1e3", "3.0e-5", ".5", "5.", "-0.0", "1e-20", "1e20", "1E308",
          "0x1p4", "1.23456789012345678901"]
NO_FLOATS = ["inf", "-inf", "Infinity", "nan", "1e5000", "1e-5000", "1e", "1,5", "."]
PATTERNS = ["*", "", "?", "a*", "*b", "[a-h]*", "[^a]", "[h-a]", "n:*", "n:{?}", "*\\*", "t\\[*",
            "[", "[]", "[a", "\\", "*\\", "**?*", "1?", b"\0*", b"*\xff*", b"[\x80-\xff]*", "s"]

ON_KEYS = """
    GET string; GET key; SET string value; SET counter integer; SET counter float
    SET string value set_options; SET key value set_options; SET counter integer set_options
    SETNX string value; SETEX string seconds value; PSETEX string milliseconds value
    GETSET string value; GETDEL string; GETEX string getex_options; STRLEN string
    APPEND string value; APPEND counter integer; GETRANGE string index index
    SETRANGE string offset value; MGET keys; MSET pairs; MSETNX pairs; DEL keys; DEL key
    UNLINK keys; EXISTS keys; TYPE key; RENAME key key; RENAMENX key key
    INCR counter; DECR counter; INCRBY counter integer; DECRBY counter integer
    INCRBYFLOAT counter float; EXPIRE key seconds conditions; PEXPIRE key milliseconds conditions
    EXPIREAT key at_seconds conditions; PEXPIREAT key at_milliseconds conditions
    TTL key; PTTL key; EXPIRETIME key; PEXPIRETIME key; PERSIST key
    HSET hash fields; HSET hash fields; HMSET hash fields; HSETNX hash member value
    HGET hash member; HMGET hash members; HGETALL hash; HDEL hash members; HEXISTS hash member
    HLEN hash; HKEYS hash; HVALS hash; HINCRBY hash member integer; HINCRBYFLOAT hash member float
    HSCAN hash whole_scan; SADD set members; SADD set members; SREM set members; SCARD set
    SISMEMBER set member; SMISMEMBER set members; SMEMBERS set; SPOP set all_or_none
    SSCAN set whole_scan"""
ANYWHERE = ON_KEYS + """
    PING; PING value; ECHO value; SELECT database; CLIENT SETNAME name; CLIENT GETNAME; CLIENT ID
    TIME; ROLE; WAIT 0 0; INFO; CONFIG GET setting; COMMAND COUNT; COMMAND INFO command; UNWATCH
    MULTI; WATCH keys; NO-SUCH members
    EVAL caller called; EVAL caller called; EVALSHA loaded called; EVALSHA loaded called
    EVAL_RO caller called; EVALSHA_RO loaded called; EVAL returner declared
    EVAL_RO returner declared; EVALSHA loaded called_to_read; EVALSHA_RO loaded called_to_read"""
OUTSIDE_MULTI = """
    KEYS pattern; MGET many_keys; EXISTS many_keys; DEL many_keys; HELLO; HELLO version
    HELLO version SETNAME name; AUTH value; EXEC; DISCARD; SCRIPT LOAD returner
    SCRIPT EXISTS loaded loaded"""
# These run by themselves, because the twin does more for them than to compare one answer.
ALONE = """
    SCAN 0 scan_options scan_type; HSCAN hash 0 scan_options; SSCAN set 0 scan_options; SPOP set
    SPOP set few; DBSIZE; PEXPIRE key few"""
DATABASES = 0, 1, 15
RARE = "FLUSHDB flush_option; FLUSHALL flush_option; QUIT; RESET"
# Newer servers answer other commands differently from Redis 7.0, so they get few of those.
AROUND_NEWER = """
    SET string known; SET string known; GET string; PTTL string; HSET key a 1; SADD key a; DEL key
    PEXPIRE string milliseconds; SET string known IFEQ known; SET string known IFEQ known GET"""
# With the other options of SET, IFEQ is as in Valkey. Redis 8 takes some that contradict it.
NEWER = {"DELIFEQ": "DELIFEQ string known; DELIFEQ key known; SET string known IFEQ;"
                    "SET string known IFEQ known set_options;"
                    "SET string known set_options IFEQ known",
         "DELEX": "DELEX key; DELEX key IFEQ known; DELEX string IFEQ known; DELEX string IFEQ;"
                  "DELEX string IFNE known; DELEX string known known"}

Step = namedtuple("Step", "connection commands is_alone")


def forms(*texts):
    return [form.split() for text in texts for form in re.split("[;\n]", text) if form.strip()]


class Words:
    """Each method gives a word, or a list of words."""

    def __init__(self, seed):
        self.random = random.Random(seed)
        self.days = set()

    def one(self, *choices):
        return self.random.choice(choices)

    def mostly(self, usual, unusual, share=0.88):
        return self.random.choice(usual if self.random.random() < share else unusual)

    def some(self, draw, least, most):
        return [draw() for _ in range(self.random.randint(least, most))]

    def options(self, most, *choices):
        """Forms, in any order, with repeats; now and then the last is wrong or lacks its word."""
        words = self.some(lambda: self.fill(self.one(*choices).split()), 0, most)
        return [words, self.mostly([[]], ["what", "", self.one(*choices).split()[0]], 0.93)]

    def fill(self, form):
        def flat(item):
            return [w for part in item for w in flat(part)] if type(item) is list else [word(item)]
        return flat([getattr(self, w)() if w.islower() and hasattr(self, w) else
                     self.mostly([w], [w.lower(), w.title()]) for w in form])

    def key(self):
        return self.one(*KEYS)

    def string(self):
        return self.mostly(STRINGS, KEYS)

    def counter(self):
        return self.mostly(COUNTERS, KEYS)

    def hash(self):
        return self.mostly(HASHES, KEYS)

    def set(self):
        return self.mostly(SETS, KEYS)

    def keys(self):
        return self.some(self.key, 1, 4)

    def many_keys(self):
        keys = self.keys() + [f"absent:{i}" for i in range(self.one(20, 99, 100, 230))] * self.one(
            0, 0, 1) + [self.key()] * self.one(1, 1, 101)
        return self.random.sample(keys, len(keys))

    def pairs(self):
        return [self.some(lambda: [self.string(), self.value()], 1, 3), self.mostly([[]], KEYS)]

    def member(self):
        return self.one(*MEMBERS)

    def members(self):
        return self.some(self.member, 1, 5)

    def fields(self):
        return [self.some(lambda: [self.member(), self.value()], 1, 4), self.mostly([[]], MEMBERS)]

    def value(self):
        size = self.mostly([1, 5, 40], [1000, 70_000], 0.97)
        return self.one(self.member(), self.integer(), self.float(), self.random.randbytes(size))

    def known(self):
        return self.one("", "a", "A", "1", b"a\0")

    def integer(self):
        return self.mostly(self.one(INTEGERS[:7], INTEGERS), NO_INTEGERS)

    def float(self):
        return self.mostly(FLOATS + INTEGERS, NO_FLOATS + NO_INTEGERS)

    def index(self):
        return self.mostly(range(-8, 9), INTEGERS + NO_INTEGERS, 0.75)

    def offset(self):
        """None is beyond the largest value of quoit and within that of Redis."""
        return self.mostly([0, 1, 2, 5, 50, 3000], [-1, 2**29, INT_MAX, *NO_INTEGERS[:3]], 0.8)

    def few(self):
        return self.one(1, 2, 3)

    def all_or_none(self):
        return self.mostly([0, 1000, INT_MAX], [-1, ~INT_MAX, [1, 1], *NO_INTEGERS], 0.7)

    def from_now_ms(self):
        """Before FIXED_MS or after it, and on a day that no other time has."""
        while (day := self.random.randrange(1, 30_000) + self.one(0, 100_000)) in self.days:
            pass
        self.days.add(day)
        return day * DAY_MS + self.random.randrange(DAY_MS // 4)

    def time(self, usual, *unusual):
        return self.mostly([usual], [self.one(0, -1, -1000, ~INT_MAX, *unusual),
                                     self.one(*NO_INTEGERS)], 0.8)

    def seconds(self):
        return self.time(self.from_now_ms() // 1000, INT_MAX, INT_MAX // 1000, -INT_MAX // 999)

    def milliseconds(self):
        return self.time(self.from_now_ms(), INT_MAX, INT_MAX - 1000)

    def at_seconds(self):
        return self.time(self.one(*FIXED_MS) // 1000, 1, 10**9, INT_MAX, INT_MAX // 1000 + 1)

    def at_milliseconds(self):
        return self.time(self.one(*FIXED_MS), 1, 10**12)

    TIMES = "EX seconds", "PX milliseconds", "EXAT at_seconds", "PXAT at_milliseconds"

    def set_options(self):
        return self.options(3, "NX", "XX", "GET", "GET", "KEEPTTL", *self.TIMES)

    def getex_options(self):
        return self.options(self.one(1, 1, 2), "PERSIST", *self.TIMES)

    def conditions(self):
        return self.options(self.one(1, 1, 2), "NX", "XX", "GT", "LT")

    def pattern(self):
        return self.one(*PATTERNS)

    def count(self):
        return self.mostly([1, 3, 10, 1000], [0, -1, *NO_INTEGERS])

    def scan_options(self):
        return self.options(2, "MATCH pattern", "COUNT count")

    def scan_type(self):
        return self.one([], ["TYPE", self.one("string", "hash", "SET", "list", "what")])

    def whole_scan(self):
        """With this COUNT Redis also gives everything in one reply."""
        return [self.mostly([0], ["x", "1.5", "0 ", 2**64]), "COUNT", 1000,
                self.options(1, "MATCH pattern", "TYPE known")]

    def flush_option(self):
        return self.one([], [], "SYNC", "async", "what", ["SYNC", "SYNC"])

    def database(self):
        """Those that exist are drawn by Draws.select."""
        return self.one(-1, "x", 16, "01", "")

    def name(self):
        return self.one("app", "worker-1", "", "two words", "a\n")

    def version(self):
        return self.one(2, 3, 2, 3, 1, 4, "x")

    def setting(self):
        return self.one("databases", "maxmemory-policy", "no-such")

    def caller(self):
        return self.one(*CALLERS)

    def loaded(self):
        known = sha(self.caller())
        return self.mostly([known], [known.upper(), sha("unknown"), known[1:]], 0.8)

    def called(self, text=ON_KEYS):
        """The keys of a command, and the command. No offset is beyond the largest value: each
        server names its own limit, which the twin excuses only outside scripts."""
        text = text.replace("offset", "few")
        command = self.fill(self.one(*(f for f in forms(text) if f[0] not in NOT_CALLED)))
        keys = [w for w in command if w in KEYS] + self.mostly([[]], [[self.key()]])
        return [len(keys), keys, command]

    def called_to_read(self):
        return self.called("GET string; MGET keys; TYPE key; HMGET hash members")

    def lua_value(self):
        if self.random.random() < 0.7:
            return self.one(*VALUES)
        return self.one("{%s, %s}", "{{map={k=%s}}, %s}") % (self.lua_value(), self.lua_value())

    def returner(self):
        return f"redis.setresp({self.one(2, 3)}) return {self.lua_value()}"

    def declared(self):
        keys = self.some(self.key, 0, 2)
        return [self.mostly([len(keys)], [-1, 9, "x"]), keys, self.members()]

    def command(self):
        return self.one("no-such", *(name for name in TABLE if name not in NEWER))


class Draws(Words):
    """Steps for some connections. `newer` names a command of NEWER: then the steps are about it
    and IFEQ."""

    def __init__(self, seed, n_connections, newer=None):
        super().__init__(seed)
        self.n_queued = [None] * n_connections  # None: outside MULTI
        inside = forms(AROUND_NEWER, NEWER[newer]) if newer else forms(ANYWHERE)
        self.inside = self.deal(inside)
        self.outside = self.deal(inside + ([] if newer else forms(OUTSIDE_MULTI)))
        self.alone, self.rare = (self.deal(forms("DBSIZE" if newer else text))
                                 for text in (ALONE, RARE))

    def deal(self, cards):
        while True:
            yield from self.random.sample(cards, len(cards))

    def with_wrong_arity(self, command):
        arity = TABLE[command[0].upper().decode()].arity
        lengths = [*range(1, abs(arity)), *([arity + 1, arity + 2] if arity > 0 else [])]
        return (command + [b"more"] * 3)[:self.one(*lengths)] if lengths else command

    def draw(self, connection):
        n_queued, chance = self.n_queued[connection], self.random.random()
        if n_queued is None:
            form = ["MULTI"] if chance < 0.07 else ["WATCH", "key"] if chance < 0.11 else \
                next(self.outside)
        elif chance < 0.22 or n_queued >= QUEUED_MAX:
            form = [self.mostly(["EXEC"], ["DISCARD", "DISCARD", "RESET"])]
        else:
            form = next(self.inside)
        command = self.fill(form)
        if form[0] in TABLE and self.random.random() < 0.03:
            command = self.with_wrong_arity(command)
        if form[0] == "EXEC" or (form[0] in ("DISCARD", "RESET") and len(command) == 1):
            self.n_queued[connection] = None
        elif n_queued is not None:
            self.n_queued[connection] += 1
        elif form[0] == "MULTI" and len(command) == 1:
            self.n_queued[connection] = 0
        return command

    def on_one_key(self, connection):
        """A MULTI or a pipeline whose commands go to the leader of a key together."""
        key = self.key()
        inner = [[key if w in KEYS and i == 1 else w for i, w in enumerate(self.fill(form))]
                 for form in self.some(lambda: next(self.inside), 1, 8) if form[0] != "MULTI"]
        return Step(connection, self.one([[b"MULTI"], *inner, [b"EXEC"]], inner), False)

    def select(self, connection):
        """A change of the database inside a pipeline. In quoit no transaction spans two."""
        select = [b"SELECT", b"%d" % self.mostly([0], DATABASES)]
        visit = [b"SELECT", b"%d" % self.one(*DATABASES)]
        first, second = (self.on_one_key(connection).commands for _ in range(2))
        return Step(connection, [*first, [b"UNWATCH"], visit, *second, [b"UNWATCH"], select,
                                 [b"MULTI"], select, [b"EXEC"]], False)

    def step(self):
        connection, chance = self.random.randrange(len(self.n_queued)), self.random.random()
        if self.n_queued[connection] is None and chance < 0.15:
            return Step(connection, [self.fill(next(self.alone if chance > 0.02 else self.rare))],
                        True)
        if self.n_queued[connection] is None and chance < 0.3:
            return self.on_one_key(connection)
        if self.n_queued[connection] is None and chance > 0.95:
            return self.select(connection)
        return Step(connection, self.some(lambda: self.draw(connection), 1, self.one(1, 1, 4, 24)),
                    False)
