"""sql_judge: draws statements over untidy records, and evaluates them with strict types.

It knows the rules of the manual, and nothing of how quoit checks them. An expression is its SQL
and a function of a Reading and a row. A Reading counts the type errors that it meets, and says what
takes the place of each. An error affects a result if two readings give different results.

AND and OR evaluate both sides, and a join evaluates its conditions for every pair of records,
because a plan may do so. Only CASE, FILTER, WHERE and a type test keep a value from an expression.
"""

import json
import math
import operator
import re
from collections import defaultdict, namedtuple
from datetime import datetime, timezone

CLEAN, HARMLESS, WRONG = "no error", "an error that changes nothing", "an error in the result"
OPERATORS = {"=": operator.eq, "!=": operator.ne, "<": operator.lt, "<=": operator.le,
             ">": operator.gt, ">=": operator.ge}
ARITHMETIC = {"+": operator.add, "-": operator.sub, "*": operator.mul}
NUMBER = re.compile(r"-?\d+(\.\d+)?")
TIME = re.compile(r"(\d{4}-\d\d-\d\d)(?:([T ])(\d\d:\d\d:\d\d)(?:Z|([+-]\d\d):?(?:00)?)?)?")
TYPES = [(int, float), (str,), (bool,), (list,)]  # in the order that SQLite gives them

NUMBERS, WORDS = [0, 1, 2, 3, 4, 5, 7], ["ann", "bo", "cy", "dee"]
TIMES = ["2024-03-13T23:30:00", "2024-03-14T01:00:00", "2024-03-14T10:00:00", "2024-03-15T08:15:00"]
DOTTED = "24.12.1990"  # date functions do not read it, but comparisons notice that it is a time
# For each field its usual values, and the odd ones, which only records with g >= 2 have.
FIELDS = {
    "n": (NUMBERS, []), "m": (NUMBERS + [2.5], []), "s": (WORDS, []), "at": (TIMES, []),
    "ref": (NUMBERS, ["1", "2", "3"]), "code": (["1", "2", "3", "20"], []),
    "price": (NUMBERS + [1.5], ["1,299.00", "20", True, "n/a", "2.5"]),
    "extra": (NUMBERS, [[1], False]), "label": (WORDS, [3, 12]),
    "seen": (TIMES, ["2024-03-14 10:00:00", "2024-03-14T01:00:00+02:00", "2024-03-14 23:00:00"]),
    "born": (TIMES, [DOTTED, 1710410400, "2024-03-14T11:00:00+0000",
                     "2024-03-15 09:00:00+00"])}
TIDY = {"number": ["n", "m"], "word": ["s"], "time": ["at"]}
UNTIDY = {"number": ["ref", "ref", "price", "price", "code", "extra"], "word": ["label"],
          "time": ["seen", "born"]}
# An array has no index entry, so nothing can notice one that an index hides.
INDEXED = {f"by_{name}": name for name in ("n", "s", "ref", "code", "price", "label", "seen")}


def records(rng, n):
    """By key. Each field has all its odd values, as far as the records go."""
    made = {str(i): {"g": i % 4} for i in range(n)}
    for name, (usual, odd) in FIELDS.items():
        odd = rng.sample(odd, len(odd))
        for record in rng.sample(list(made.values()), n):
            if odd and record["g"] >= 2:
                record[name] = odd.pop()
            elif rng.random() < 0.9:
                record[name] = rng.choice(usual) if rng.random() < 0.95 else None
    return made


def type_of(value):
    return next(i for i, types in enumerate(TYPES) if type(value) in types)


def is_number(value):
    return type(value) in (int, float)


def canonical(value):
    """Equal for equal values: 2 is 2.0, and 1 is not true."""
    return repr(round(value, 9) + 0.0) if is_number(value) else json.dumps(value)


def time_of(value):
    """Unix seconds and the spelling, for a text that is a time."""
    found = isinstance(value, str) and TIME.fullmatch(value)
    if not found:
        return None
    day, separator, clock, hours = found.groups()
    seconds = datetime.fromisoformat(f"{day}T{clock or '00:00:00'}+00:00").timestamp()
    return int(seconds) - 3600 * int(hours or 0), (separator, int(hours or 0))


def leading_number(value):
    found = NUMBER.match(value) if isinstance(value, str) else None
    return json.loads(found[0]) if found else value + 0 if isinstance(value, (int, float)) else 0


def all_of(truths):
    return False if False in truths else None if None in truths else True


def negated(truth):
    return None if truth is None else not truth


def any_of(truths):
    return negated(all_of([negated(truth) for truth in truths]))


class Reading:
    """guess: what an error stands for. LAX is what the manual says that quoit computes."""
    LAX = "lax"

    def __init__(self, buckets, guess=LAX):
        self.buckets, self.guess, self.n_errors = buckets, guess, 0

    def error(self, lax, high=True, low=False):
        self.n_errors += 1
        return {self.LAX: lax, None: None, True: high, False: low}[self.guess]

    def compare(self, a, op, b, is_test=False, is_join=False):
        if a is None or b is None:
            return None
        holds = OPERATORS[op]
        if type_of(a) != type_of(b):
            return self.error(None if is_test else holds(type_of(a), type_of(b)))
        # A date alone is a day as it is written, and no instant.
        x, y = time_of(a), time_of(b)
        if DOTTED in (a, b):
            x, y = (time_of("1990-12-24T00:00:00" if v == DOTTED else v) for v in (a, b))
        if x and y and (x[1][0] and y[1][0] or DOTTED in (a, b)):
            if holds(x[0], y[0]) != holds(a, b):
                self.n_errors += 1  # what is meant is known, and needs no guess
                return holds(a, b) if self.guess == self.LAX else holds(x[0], y[0])
            self.n_errors += is_join and (x[1] != y[1] or op == "=" and a[19:] != b[19:])
        return holds(a, b)

    def number(self, value):
        if value is None:
            return None
        if isinstance(value, (int, float)) or isinstance(value, str) and NUMBER.fullmatch(value):
            return leading_number(value)
        return self.error(leading_number(value), 1001, -1000)

    def integer(self, value):
        value = self.number(value)
        return value if value is None or value == int(value) else self.error(int(value), 1001, 1000)

    def seconds(self, value):
        if value is None or is_number(value):
            return value
        return time_of(value)[0] if time_of(value) else self.error(None, 4 * 10**9, 10**8)

    def order(self, values):
        """The key by which these values are sorted."""
        values = [v for v in values if v is not None]
        self.n_errors += (len({type_of(v) for v in values}) > 1
                          or len({time_of(v)[1] for v in values if time_of(v)}) > 1)
        sign = -1 if self.guess is True else 1
        by_instant = self.guess != self.LAX and all(map(time_of, values))
        return lambda v: ((0,) if v is None
                          else (1, sign * type_of(v), time_of(v)[0] if by_instant else v))

    def aggregate(self, name, values):
        values = [v for v in values if v is not None]
        if name == "count":
            return len(values)
        if name in ("min", "max"):
            return (min if name == "min" else max)(values, key=self.order(values), default=None)
        values = [v if is_number(v) else self.error(None, 1001, -1000) for v in values]
        values = [v for v in values if v is not None]
        return sum(values) / (len(values) if name == "avg" else 1) if values else None

    def rows(self, bucket, alias, outer):
        return [outer | {alias: {"_key": key} | r} for key, r in self.buckets[bucket].items()]


class Expr(namedtuple("Expr", "sql of is_path witness", defaults=[False, None])):
    def __str__(self):
        return self.sql

    def is_sure(self, r, row):
        """The condition holds, and no error has a part in that."""
        if self.witness:
            return self.witness(r, row)
        return bool(self.of(r, row)) and self.is_clean(r, row)

    def is_clean(self, r, row):
        before = r.n_errors
        self.of(r, row)
        return r.n_errors == before


def constant(value):
    return Expr(f"'{value}'" if isinstance(value, str) else str(value), lambda r, row: value)


def path(alias, name):
    return Expr(f"{alias}.{name}", lambda r, row: row[alias].get(name), is_path=True)


def strict(sql, function, *operands):
    """NULL if an operand is."""
    def of(r, row):
        values = [x.of(r, row) for x in operands]
        return None if None in values else function(r, *values)
    return Expr(sql, of)


def converted(how, x):
    return Expr(x.sql, lambda r, row: how(r, x.of(r, row)))


def both(a, b):
    return Expr(f"({a} AND {b})", lambda r, row: all_of([a.of(r, row), b.of(r, row)]),
                witness=lambda r, row: a.is_sure(r, row) and b.is_sure(r, row))


def either(a, b):
    def witness(r, row):
        holding = [x for x in (a, b) if x.of(r, row)]
        # The manual lets an error in a subquery count for every record.
        return (bool(holding) and all(x.is_sure(r, row) for x in holding)
                and all(x.is_clean(r, row) for x in (a, b) if x not in holding
                        and "SELECT" in x.sql))
    return Expr(f"({a} OR {b})", lambda r, row: any_of([a.of(r, row), b.of(r, row)]),
                witness=witness)


def opposite(a, sql=None):
    return Expr(sql or f"NOT ({a})", lambda r, row: negated(a.of(r, row)))


def comparison(a, op, b, **how):
    return strict(f"{a} {op} {b}", lambda r, x, y: r.compare(x, op, y, **how), a, b)


def cast(x, to):
    convert = {"INTEGER": lambda v: int(leading_number(v)), "REAL": leading_number, "TEXT": str}[to]
    return strict(f"CAST({x} AS {to})", lambda r, v: convert(v), x)


def has_type(x, kind):
    if kind == "number":
        return Expr(f"typeof({x}) IN ('integer', 'real')", lambda r, row: is_number(x.of(r, row)))
    return Expr(f"typeof({x}) = 'text'", lambda r, row: isinstance(x.of(r, row), str))


def case(when, then, otherwise):
    return Expr(f"CASE WHEN {when} THEN {then} ELSE {otherwise} END",
                lambda r, row: (then if when.of(r, row) else otherwise).of(r, row))


class Statement:
    """sql, and result(reading): the rows of a query, or what a write makes of each record."""

    def __init__(self, rng):
        self.rng, self.n_aliases, self.untidiness = rng, 0, rng.choice([0.15, 0.4, 0.8])
        self.draw()
        while self.is_meant_by_chance():
            self.draw()

    def is_meant_by_chance(self):
        """Constants of several types, or a type test, say "I mean it" for more than the expression
        in which they stand. What else uses that field has no verdict."""
        return (any(len(kinds) > 1 for kinds in self.tested.values())
                or any(FIELDS[name][1] and self.sql.count(x) > 2 * self.sql.count(f"typeof({x})")
                       for x, name in re.findall(r"typeof\((\w+\.(\w+))\)", self.sql)))

    def draw(self):
        self.is_ordered = False
        self.where = self.value = None  # of a write
        self.tested = defaultdict(set)  # by field, the types of the constants of its tests
        self.pick(self.plain, self.sorted, self.grouped, self.joined, self.joined, self.derived,
                  self.united, self.delete, self.update)()

    def pick(self, *choices):
        return self.rng.choice(choices)

    def chance(self, p):
        return self.rng.random() < p

    def kind(self):
        return self.pick("number", "number", "number", "word", "time")

    def field(self, alias, kind):
        return path(alias, self.pick(*(UNTIDY if self.chance(self.untidiness) else TIDY)[kind]))

    def literal(self, kind):
        is_odd = self.chance(self.untidiness / 5)
        return constant(self.pick(*{
            "number": ["2", "3"] if is_odd else NUMBERS, "word": [3] if is_odd else WORDS,
            "time": ["2024-03-14 05:00:00", "2024-03-14T10:00:00Z"] if is_odd
            else TIMES + ["2024-03-14"]}[kind]))

    # Values. `depth` is how many more levels an expression may have.

    def scalar(self, alias, kind, depth):
        x = self.field(alias, kind)
        if depth <= 0 or self.chance(0.35):
            return x
        other = self.literal(kind)
        if self.chance(0.25):
            return self.pick(
                lambda: case(self.condition(alias, depth - 1), x, other),
                lambda: case(has_type(x, kind), x, other),
                lambda: Expr(f"coalesce({x}, {other})", lambda r, row: (
                    other if x.of(r, row) is None else x).of(r, row)),
                lambda: strict(f"nullif({x}, {other})", lambda r, a, b: (
                    None if canonical(a) == canonical(b) else a), x, other))()
        if kind == "word":
            return self.pick(strict(f"lower({x})", lambda r, v: str(v), x),
                             strict(f"({x} || '')", lambda r, v: str(v), x))
        if kind == "time":
            name, form = self.pick(("date(", "%Y-%m-%d"), ("datetime(", "%Y-%m-%d %H:%M:%S"),
                                   ("strftime('%Y-%m-%dT%H:%M:%S', ", "%Y-%m-%dT%H:%M:%S"))
            return strict(f"{name}{x})", lambda r, v: datetime.fromtimestamp(
                v, timezone.utc).strftime(form), converted(Reading.seconds, x))
        return self.computed_number(alias, depth - 1)

    def computed_number(self, alias, depth):
        x, op = self.scalar(alias, "number", depth), self.pick(*ARITHMETIC)
        y = self.pick(self.field(alias, "number"), self.literal("number"))
        a, b, whole = (converted(Reading.number, x), converted(Reading.number, y),
                       converted(Reading.integer, x))
        time = converted(Reading.seconds, self.field(alias, "time"))
        return self.pick(
            *[lambda: strict(f"({a} {op} {b})", lambda r, v, w: ARITHMETIC[op](v, w), a, b)] * 4,
            lambda: strict(f"abs({a})", lambda r, v: abs(v), a),
            lambda: strict(f"({a} % 3)", lambda r, v: math.fmod(v, 3), whole),
            lambda: strict(f"({a} & 1)", lambda r, v: int(v) & 1, whole),
            lambda: strict(f"({cast(x, 'REAL')} * 2)", lambda r, v: v * 2, cast(x, "REAL")),
            lambda: strict(f"(unixepoch({time}) % 7)", lambda r, v: v % 7, time),
            lambda: self.scalar_subquery(alias, depth))()

    def aggregate(self, alias, depth, kind=None):
        """Its row is a list of rows."""
        name = self.pick("sum", "avg", "min", "max", "count")
        x = self.scalar(alias, kind or (self.kind() if name[0] in "mc" else "number"), depth)
        only = self.condition(alias, 0) if self.chance(0.25) else None
        return Expr(f"{name}({x})" + (f" FILTER (WHERE {only})" if only else ""),
                    lambda r, rows: r.aggregate(name, [x.of(r, row) for row in rows
                                                       if not only or only.of(r, row)]))

    # Conditions.

    def condition(self, alias, depth, is_negated=False):
        if depth > 0 and self.chance(0.6):
            def part(is_negated=is_negated):
                return self.condition(alias, depth - 1, is_negated)
            return self.pick(lambda: both(part(), part()), lambda: either(part(), part()),
                             lambda: both(self.tidy_records(alias), part()),
                             lambda: part() if is_negated else opposite(part(True)),
                             lambda: self.member(alias, depth - 1),
                             lambda: self.exists(alias, depth - 1))()
        if self.chance(0.2):
            return self.meant(alias, is_negated)
        return self.pick(self.test, self.compared)(alias, self.kind(), depth)

    def tidy_records(self, alias):
        return comparison(path(alias, "g"), "<", constant(2))

    def test(self, alias, kind, depth):
        x, a, b = self.scalar(alias, kind, depth), self.literal(kind), self.literal(kind)
        while type_of(a.of(None, None)) != type_of(b.of(None, None)):
            b = self.literal(kind)
        self.tested[x.sql].add(type(a.of(None, None)))

        def to(op, c):
            return comparison(x, op, c, is_test=x.is_path)
        listed = Expr(f"{x} IN ({a}, {b})", either(to("=", a), to("=", b)).of)
        if kind == "word" and self.chance(0.3):
            x, (pattern, is_like) = self.field(alias, kind), self.pick(
                ("b%", lambda v: v.startswith("b")), ("%n%", lambda v: "n" in v))
            self.tested[x.sql].add(str)
            return strict(f"{x} LIKE '{pattern}'",
                          lambda r, v: is_like(v) if isinstance(v, str) else r.error(None), x)
        return self.pick(*[to(self.pick(*OPERATORS), a)] * 5, listed,
                         opposite(listed, f"{x} NOT IN ({a}, {b})"),
                         Expr(f"{x} BETWEEN {a} AND {b}", both(to(">=", a), to("<=", b)).of),
                         Expr(f"{x} IS NULL", lambda r, row: x.of(r, row) is None))

    def compared(self, alias, kind, depth):
        a, b = self.scalar(alias, kind, depth), self.scalar(alias, kind, depth - 1)
        if kind == "time" and self.chance(0.2):
            time = converted(Reading.seconds, self.field(alias, kind))
            a, b = self.field(alias, "number"), strict(f"strftime('%s', {time})",
                                                       lambda r, v: str(v), time)
        return comparison(a, self.pick(*OPERATORS), b)

    def meant(self, alias, is_negated):
        """The forms that say what is to happen to each type."""
        x, op = path(alias, self.pick(*UNTIDY["number"])), self.pick(*OPERATORS)
        n = self.pick(1, 2, 3)
        self.tested[x.sql].add((int, str))
        guard, guarded = has_type(x, "number"), comparison(x, op, constant(n))
        if self.chance(0.5):
            guarded = comparison(x, op, path(alias, "n"))
        offered = strict("", lambda r, v: r.compare(v, "=", str(n) if isinstance(v, str) else n,
                                                    is_test=True), x).of
        if is_negated:  # one of the two tests is unknown, so the negation holds for no record
            offered = either(*(comparison(x, "=", constant(c), is_test=True)
                               for c in (n, str(n)))).of
        return self.pick(
            Expr(f"({guard} AND {guarded})", case(guard, guarded, constant(False)).of),
            comparison(cast(x, self.pick("INTEGER", "REAL")), op, constant(n)),
            Expr(f"{x} IN ({n}, '{n}')", offered), Expr(f"({x} = {n} OR {x} = '{n}')", offered))

    # Subqueries, all of the bucket customers.

    def subquery(self, outer, depth, is_correlated):
        """Its alias, its FROM and WHERE, its condition, and a function that gives its rows."""
        self.n_aliases += 1
        alias = f"s{self.n_aliases}"
        where = self.some_condition(alias, depth)
        if is_correlated:
            link = self.link(outer, alias)
            where = both(link, where) if where else link
        return (alias, f"FROM customers {alias}" + (f" WHERE {where}" if where else ""), where,
                lambda r, row: [x for x in r.rows("customers", alias, row)
                                if not where or where.of(r, x)])

    def some_condition(self, alias, depth):
        return self.pick(lambda: None, lambda: self.tidy_records(alias),
                         *[lambda: self.condition(alias, depth)] * 2)()

    def scalar_subquery(self, outer, depth):
        alias, source, _, rows = self.subquery(outer, depth, self.chance(0.5))
        x = self.aggregate(alias, 0, "number")
        return Expr(f"(SELECT {x} {source})", lambda r, row: x.of(r, rows(r, row)))

    def exists(self, outer, depth):
        _, source, where, rows = self.subquery(outer, depth, True)
        found = Expr(f"EXISTS (SELECT 1 {source})", lambda r, row: bool(rows(r, row)),
                     witness=lambda r, row: {where.is_sure(r, x) for x in rows(r, row)} == {True})
        return self.pick(found, opposite(found, f"NOT {found}"))

    def member(self, outer, depth):
        alias, source, where, rows = self.subquery(outer, depth, False)
        kind = self.kind()
        x, y = self.scalar(outer, kind, depth), self.scalar(alias, kind, depth)
        equals = comparison(x, "=", y, is_join=True)

        def of(r, row):
            x.of(r, row)
            return any_of([equals.of(r, inner) for inner in rows(r, row)])

        def witness(r, row):
            return (any(equals.is_sure(r, inner) for inner in rows(r, row)) and all(
                y.is_clean(r, inner) and (not where or where.is_sure(r, inner))
                for inner in rows(r, row)))
        found = Expr(f"{x} IN (SELECT {y} {source})", of, witness=witness)
        return self.pick(found, opposite(found, f"{x} NOT IN (SELECT {y} {source})"))

    def link(self, left, right):
        """The condition of a join."""
        kind = self.kind()
        a, b = self.field(left, kind), self.field(right, kind)
        key, x = path(right, "_key"), self.field(left, "number")
        ids = [cast(path(alias, self.pick("ref", "code", "n")), "TEXT") for alias in (left, right)]
        return self.pick(
            *[lambda: comparison(b, self.pick("=", "=", "=", "<"), a, is_join=True)] * 3,
            lambda: comparison(self.scalar(right, kind, 1), "=", self.scalar(left, kind, 1),
                               is_join=True),
            lambda: strict(f"{key} = {x}", lambda r, k, v: r.compare(
                k, "=", str(v) if type(v) is int else v), key, x),
            lambda: comparison(ids[0], "=", ids[1]))()

    # Statements.

    def orders(self, depth=2):
        where = self.some_condition("o", depth)
        return ("FROM orders o" + (f" WHERE {where}" if where else ""),
                lambda r: [x for x in r.rows("orders", "o", {}) if not where or where.of(r, x)])

    def select(self, items, source, rows):
        self.sql = f"SELECT {', '.join(map(str, items))} {source}"
        self.result = lambda r: [[x.of(r, row) for x in items] for row in rows(r)]

    def plain(self):
        self.select([path("o", "_key"), self.scalar("o", self.kind(), self.pick(0, 2))],
                    *self.orders())

    def sorted(self):
        (source, rows), by = self.orders(1), self.scalar("o", self.kind(), self.pick(0, 1))
        is_descending, limit = self.chance(0.5), self.pick(3, 100)

        def ordered(r):
            found = sorted(rows(r), key=lambda row: row["o"]["_key"])
            key = r.order([by.of(r, row) for row in found])
            return sorted(found, key=lambda row: key(by.of(r, row)), reverse=is_descending)[:limit]
        self.is_ordered = True
        self.select([path("o", "_key")], f"{source} ORDER BY {by}{' DESC' * is_descending}, "
                    f"o._key LIMIT {limit}", ordered)

    def grouped(self, source=None, rows=None, alias="o"):
        if not source:
            source, rows = self.orders(1)
        items = [self.aggregate(alias, self.pick(0, 0, 1))]
        if self.chance(0.4):
            return self.select(items, source, lambda r: [rows(r)])
        by = self.pick(path("o", "g"), self.field("o", self.kind()))
        having = self.chance(0.3) and comparison(self.aggregate(alias, 0, "number"), ">",
                                                 constant(1))

        def groups(r):
            found = {}
            for row in rows(r):
                found.setdefault(canonical(by.of(r, row)), []).append(row)
            for group in found.values():  # HAVING comes after the aggregates
                items[0].of(r, group)
            return [group for group in found.values() if not having or having.of(r, group)]
        self.select(items + [Expr(by.sql, lambda r, group: by.of(r, group[0]))],
                    f"{source} GROUP BY {by}" + (f" HAVING {having}" if having else ""), groups)

    def joined(self):
        on, is_left = self.link("o", "c"), self.chance(0.4)
        where = self.some_condition(self.pick("o", "c"), 1)

        def rows(r):
            found = []
            for order in r.rows("orders", "o", {}):
                pairs = r.rows("customers", "c", order)
                for pair in pairs if where else []:
                    where.of(r, pair)
                found += [x for x in pairs if on.of(r, x)] or [order | {"c": {}}] * is_left
            return [x for x in found if not where or where.of(r, x)]
        source = (f"FROM orders o {'LEFT ' * is_left}JOIN customers c ON {on}"
                  + (f" WHERE {where}" if where else ""))
        if self.chance(0.4):
            return self.grouped(source, rows, self.pick("o", "c"))
        self.select([path("o", "_key"), path("c", "_key")], source, rows)

    def derived(self):
        (source, rows), kind = self.orders(1), self.kind()
        x, v = self.scalar("o", kind, 1), path("d", "v")
        where = comparison(v, self.pick(*OPERATORS), self.literal(kind))

        def passing(r, found):
            return [d for d in ({"d": {"v": x.of(r, row)}} for row in found) if where.of(r, d)]

        def outer_rows(r):
            if x.is_path and f"typeof({x})" not in source:  # the two conditions form one AND
                passing(r, r.rows("orders", "o", {}))
            return passing(r, rows(r))
        self.select([v], f"FROM (SELECT {x} AS v {source}) d WHERE {where}", outer_rows)

    def united(self):
        (source, rows), x = self.orders(1), self.field("o", self.kind())
        y, is_union = self.field("c", self.kind()), self.chance(0.5)
        self.sql = (f"SELECT {x} {source} UNION SELECT {y} FROM customers c" if is_union
                    else f"SELECT DISTINCT {x} {source}")
        self.result = lambda r: list({canonical(v): [v] for v in (
            [x.of(r, row) for row in rows(r)]
            + [y.of(r, row) for row in r.rows("customers", "c", {}) if is_union])}.values())

    def write(self, head, where, value):
        self.sql, self.where, self.value = f"{head} WHERE {where}", where, value
        self.result = lambda r: [[row["o"]["_key"], value.of(r, row)]
                                 for row in r.rows("orders", "o", {}) if where.of(r, row)]

    def delete(self):
        self.write("DELETE FROM orders AS o", self.condition("o", 2), constant(None))

    def update(self):
        value = self.scalar("o", self.kind(), 2)
        self.write(f"UPDATE orders AS o SET v = {value}", self.condition("o", 1), value)


class Verdict:
    """kind, and the rows of the lax reading. A write may also be one that must or must not fail."""

    def __init__(self, statement, buckets):
        self.statement, lax = statement, Reading(buckets)
        self.rows = statement.result(lax)
        self.expected = self.comparable(self.rows)
        others = [self.comparable(statement.result(Reading(buckets, guess)))
                  for guess in (None, True, False) if lax.n_errors]
        self.kind = (CLEAN if not others else
                     HARMLESS if all(rows == self.expected for rows in others) else WRONG)
        if statement.where:
            self.destroys = any(row not in rows for rows in others for row in self.expected)
            self.only_skips = not self.destroys and all(
                statement.where.is_sure(lax, row) and statement.value.is_clean(lax, row)
                for row in lax.rows("orders", "o", {}) if statement.where.of(lax, row))

    def comparable(self, rows):
        rows = [[canonical(value) for value in row] for row in rows]
        return rows if self.statement.is_ordered else sorted(rows)
