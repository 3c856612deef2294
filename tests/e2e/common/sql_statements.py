"""sql_statements: generated statements with joins, subqueries, windows and NULLs over Unicode's
characters, and the rows that SQLite gives for them from ordinary tables.

Both get the same text, except that SQLite needs quotes around a nested path. Expressions are typed,
so they avoid the differences that docs/reference/sql.md lists; sql_queries has the mixed types.
"""

import itertools
import json
import re
import sqlite3
from collections import Counter, namedtuple

from harness import check, equal
from sql_queries import SOURCE, characters, literal

NUMBER, TEXT = "number", "text"
CHARACTER = {"_key": TEXT, "_sort": TEXT, "code": NUMBER, "name": TEXT, "cat": TEXT,
             "combining": NUMBER, "case.upper": TEXT, "case.lower": TEXT, "parts[0]": NUMBER,
             "parts[1]": NUMBER, "nowhere": NUMBER}
# `chars` has sort keys, and some values that are not JSON. The key of `points` is the code point.
BUCKETS = {"chars": CHARACTER, "points": CHARACTER,
           "cats": {"_key": TEXT, "_sort": TEXT, "cat": TEXT, "name": TEXT, "code": NUMBER}}
INDEXED = {"by_code": "code", "by_cat": "cat", "by_part": "parts[0]", "by_upper": "case.upper"}
# For each bucket: one of its paths, and a path of a character that often equals it.
LINKS = {"cats": [("_key", "cat"), ("cat", "cat"), ("code", "combining")],
         "points": [("_key", "case.upper"), ("_key", "case.lower"), ("code", "parts[0]"),
                    ("case.upper", "_key"), ("code", "code")],
         "chars": [("_key", "_key"), ("code", "parts[0]"), ("parts[0]", "code"), ("name", "name")]}
NESTED = re.compile(r"(?<=\d\.)(case\.\w+|parts\[\d\])")
# {n}, {t} and {c} are a number, a text and a condition.
FORMS = {
    NUMBER: ["{n} + {n}", "{n} - {n} * 2", "({n}) % 7", "({n}) / 16", "-({n})", "abs({n})",
             "length({t})", "coalesce({n}, {n}, 0)", "nullif({n}, 0)", "max({n}, 65)",
             "CASE WHEN {c} THEN {n} ELSE {n} END", "CASE {t} WHEN 'Lu' THEN 1 WHEN {t} THEN 2 END",
             "iif({c}, 1, 0)", "CAST({t} AS INTEGER)", "instr({t}, 'A')", "({n} & 15)"],
    TEXT: ["lower({t})", "substr({t}, 1, 1)", "substr({t}, 1, 5)", "substr({t}, -2)", "{t} || {t}",
           "ifnull({t}, 'none')", "CAST({n} AS TEXT)", "printf('%04X', {n})",
           "CASE WHEN {c} THEN {t} END", "replace({t}, ' ', '_')"],
}
CONDITIONS = ["{c} AND {c}", "{c} OR {c}", "({c} OR {c})", "NOT {c}", "NOT ({c} AND {c})",
              "{n} < {n}", "{n} = {n}", "{t} <> {t}", "{t} IS {t}", "{n} IS NOT {n}",
              "{n} BETWEEN {n} AND 900", "{t} LIKE '%L_%'", "{t} NOT LIKE '%A'", "{t} GLOB '[LN]*'",
              "({c}) IS NOT TRUE", "({c}) IS NULL", "{t} = 'lu' COLLATE NOCASE", "{n} NOTNULL",
              "({n}, {t}) > (65, 'L')", "{n} IN ({n}, 0, NULL)", "{n} > 60 + 5 * 2"]
AGGREGATES = {
    NUMBER: ["count(*)", "count({t})", "sum({n})", "min({n})", "max({n})", "count(DISTINCT {t})",
             "sum(DISTINCT {n})", "count(*) FILTER (WHERE {c})", "sum({n}) / count(*)",
             "CAST(avg({n}) * 4 AS INTEGER)"],
    TEXT: ["min({t})", "max({t})", "lower(max({t}))"],
}
# {o} is an order without ties.
WINDOWS = {
    NUMBER: ["row_number() OVER (PARTITION BY {t} ORDER BY {o})", "rank() OVER (ORDER BY {t} DESC)",
             "count({n}) OVER ()", "sum({n}) OVER (PARTITION BY {t} ORDER BY {n})",
             "sum({n}) OVER (ORDER BY {o} ROWS BETWEEN 2 PRECEDING AND 1 FOLLOWING)",
             "min({n}) OVER (ORDER BY {o} ROWS 3 PRECEDING EXCLUDE CURRENT ROW)",
             "max({n}) OVER (ORDER BY {n} RANGE BETWEEN 5 PRECEDING AND CURRENT ROW)",
             "CAST(4 * avg({n}) FILTER (WHERE {c}) OVER (ORDER BY {o} ROWS 4 PRECEDING) AS INT)"],
    TEXT: ["lag({t}) OVER (ORDER BY {o})", "first_value({t}) OVER (PARTITION BY {n} ORDER BY {o})",
           "max({t}) OVER (ORDER BY {o} ROWS BETWEEN 1 FOLLOWING AND 3 FOLLOWING)"],
}
# Bounds of a statement that is compared, so that thousands take minutes.
TWIN_STEPS_MAX, ROWS_MAX = 300_000, 2000

Table = namedtuple("Table", "alias bucket columns")  # a subquery has no bucket


def records(step):
    """Key, sort key and value, by bucket."""
    chars = characters(step)
    names = re.findall(r"^gc ; (\w\w) +; (\w+)",
                       SOURCE.with_name("PropertyValueAliases.txt").read_text(), re.M)
    return {"chars": chars,
            "points": [(f"{json.loads(value)['code']:04X}", "", value)
                       for _, _, value in characters(1)[:400:2] if value.endswith("}")],
            "cats": [(cat, "", json.dumps({"cat": cat, "name": name, "code": i if i % 4 else None}))
                     for i, (cat, name) in enumerate(names) if i % 7]}


class Twin:
    def __init__(self, step):
        self.records, self.values, self.db = records(step), {}, sqlite3.connect(":memory:")
        self.db.execute("PRAGMA case_sensitive_like = ON")
        for bucket, paths in BUCKETS.items():
            names = [f'"{path}"' for path in paths]
            fields = ", ".join(f"iif(json_valid(?3), ?3 ->> '$.{path}', NULL)"
                               for path in list(paths)[2:])
            self.db.execute(f"CREATE TABLE {bucket} ({', '.join(names)})")
            self.db.executemany(f"INSERT INTO {bucket} VALUES (?1, ?2, {fields})",
                                self.records[bucket])
            for path, name in zip(paths, names):
                self.values[bucket, path] = [value for value, in self.db.execute(
                    f"SELECT {name} FROM {bucket} WHERE {name} NOTNULL")]

    def rows(self, statement):
        """None if they are too much work."""
        steps = itertools.count(step=1000)
        self.db.set_progress_handler(lambda: next(steps) > TWIN_STEPS_MAX, 1000)
        try:
            rows = self.db.execute(NESTED.sub(r'"\1"', statement.sql),
                                   statement.parameters).fetchall()
        except sqlite3.OperationalError as e:
            equal(str(e), "interrupted", statement.sql)
            return None
        return rows if len(rows) <= ROWS_MAX else None


class Statement:
    def __init__(self, rng, twin):
        self.rng, self.twin, self.numbers = rng, twin, itertools.count(1)
        self.constants, self.common, self.n_selects = [], [], 0
        types = rng.choices([NUMBER, TEXT], k=rng.randint(1, 3))
        text = self.compound(types)
        self.is_ordered = rng.random() < 0.4
        if self.is_ordered:
            text += self.order(types)
        if self.common:
            text = f"WITH {', '.join(self.common)} {text}"
        self.parameters = [self.constants[int(i)] for i in re.findall(r"\?(\d+)", text)]
        self.sql = re.sub(r"\?\d+", "?", text)

    def check(self, rows, expected):
        got = [tuple(row) for row in rows]
        ours, theirs = Counter(map(repr, got)), Counter(map(repr, expected))
        check(ours == theirs, f"{len(got)} rows, expected {len(expected)}; extra "
              f"{list(ours - theirs)[:3]}, missing {list(theirs - ours)[:3]}")
        check(not self.is_ordered or got == expected, "the order differs")

    # ---- expressions

    def column(self, tables, kind):
        """Its text, and values to compare it with."""
        table = self.rng.choice(tables)
        path = self.rng.choice([path for path, k in table.columns.items() if k == kind])
        return f"{table.alias}.{path}", (self.twin.values.get((table.bucket, path))
                                         or {NUMBER: [0, 1, 97], TEXT: ["Ll", "M"]}[kind])

    def constant(self, values):
        value = self.rng.choice(values) if self.rng.random() < 0.97 else None
        self.constants.append(value)
        return f"?{len(self.constants) - 1}" if self.rng.random() < 0.2 else literal(value)

    def fill(self, forms, tables, depth):
        makers = {"n": lambda: self.expression(tables, NUMBER, depth),
                  "t": lambda: self.expression(tables, TEXT, depth),
                  "c": lambda: self.condition(tables, depth),
                  "o": lambda: ", ".join(f"{table.alias}.{path}" for table in tables
                                         for path in list(table.columns)[:2])}
        return re.sub(r"{(.)}", lambda found: makers[found[1]](), self.rng.choice(forms))

    def may_nest(self, chance):
        return self.n_selects < 4 and self.rng.random() < chance

    def expression(self, tables, kind, depth):
        if depth == 0 or self.rng.random() < 0.55:
            return self.column(tables, kind)[0]
        if self.may_nest(0.1):
            return self.correlated(tables, AGGREGATES[kind])
        return self.fill(FORMS[kind], tables, depth - 1)

    def condition(self, tables, depth):
        rng, kind = self.rng, self.rng.choice([NUMBER, TEXT])
        name, values = self.column(tables, kind)
        no = rng.choice(["", "", "NOT "])
        if depth and self.may_nest(0.08):
            return f"{no}EXISTS {self.correlated(tables, ['1', '*'])}"
        if depth and self.may_nest(0.08):
            return f"{name} {no}IN ({self.compound([kind])})"
        if depth and rng.random() < 0.6:
            return self.fill(CONDITIONS[:rng.choice([5, None])], tables, depth - 1)
        a, b, c = (self.constant(values) for _ in range(3))
        op = rng.choice(["=", "!=", "<", "<=", ">", ">="])
        return rng.choice([f"{name} {op} {a}", f"{name} {op} {a}", f"{a} {op} {name}",
                           f"{name} IS {no}NULL", f"{name} {no}IN ({a}, {b}, {c})",
                           f"{name} {no}BETWEEN {a} AND {b}",
                           f"{name} {no}LIKE 'L%'" if kind == TEXT else f"{name} IS {no}{a}"])

    # ---- tables

    def bucket(self):
        name = self.rng.choice(list(BUCKETS))
        table = Table(f"t{next(self.numbers)}", name, BUCKETS[name])
        return f"{name} {self.rng.choice(['', 'AS '])}{table.alias}", table

    def table(self):
        if not self.may_nest(0.2):
            return self.bucket()
        rng, alias = self.rng, f"t{next(self.numbers)}"
        if rng.random() < 0.25:
            text, inner = self.bucket()
            body = f"SELECT * FROM {text} WHERE {self.condition([inner], 1)}"
            table = inner._replace(alias=alias)
        else:
            body = self.compound([NUMBER, TEXT]) + rng.choice(["", self.order([NUMBER, TEXT])])
            table = Table(alias, None, {"c0": NUMBER, "c1": TEXT})
        if rng.random() < 0.5:
            return f"({body}) {alias}", table
        self.common.append(f"{alias} AS ({body})")
        return alias, table

    def link(self, inner, tables):
        rng, outer = self.rng, self.rng.choice(tables)
        pairs = [(f"{inner.alias}.{a}", f"{outer.alias}.{b}")
                 for a, b in LINKS.get(inner.bucket, []) if b in outer.columns]
        kind = rng.choice([NUMBER, TEXT])
        sides = rng.choice(pairs) if pairs and rng.random() < 0.85 else (
            self.column([inner], kind)[0], self.fill(FORMS[kind][:3], [outer], 0))
        text = " = ".join(rng.sample(sides, 2))
        if inner.bucket == "chars":  # a LEFT JOIN on _key alone skips records with sort keys
            text += f" AND {inner.alias}._sort >= ''"
        if rng.random() < 0.35:
            text += f" AND ({self.condition([inner, outer], 0)})"
        return text

    def source(self):
        text, table = self.table()
        tables = [table]
        for _ in range(self.rng.choice([0, 0, 0, 1, 1, 2] if self.n_selects < 3 else [0])):
            more, table = self.table()
            join = self.rng.choice(["", "INNER ", "LEFT ", "LEFT OUTER ", "RIGHT ", "FULL "])
            text += f" {join}JOIN {more} ON {self.link(table, tables)}"
            tables.append(table)
        return text, tables

    # ---- selects

    def correlated(self, tables, forms):
        self.n_selects += 1
        text, inner = self.bucket()
        return (f"(SELECT {self.fill(forms, [inner], 0)} FROM {text} "
                f"WHERE {self.link(inner, tables)})")

    def select(self, types):
        self.n_selects += 1
        rng, (text, tables) = self.rng, self.source()
        if rng.random() < 0.7:
            text += f" WHERE {self.condition(tables, 2)}"
        shape, items, groups = rng.choice(["plain", "plain", "groups", "groups", "window"]), [], []
        for i, kind in enumerate(types):
            if shape == "window" and i == 0:
                items.append(self.fill(WINDOWS[kind], tables, 0))
            elif shape == "groups" and rng.random() < 0.55:
                items.append(self.fill(AGGREGATES[kind], tables, 0))
            else:
                items.append(self.expression(tables, kind, 1 if shape == "groups" else 2))
                groups.append(rng.choice([str(i + 1), items[-1]]))
        if shape == "groups" and groups:
            text += f" GROUP BY {', '.join(groups)}"
            if rng.random() < 0.5:
                text += f" HAVING {self.fill(AGGREGATES[NUMBER], tables, 0)} > 1"
        items = ", ".join(f"{item} {rng.choice(['', 'AS '])}c{i}" for i, item in enumerate(items))
        return f"SELECT {'DISTINCT ' * (rng.random() < 0.15)}{items} FROM {text}"

    def compound(self, types):
        text = self.select(types)
        while self.may_nest(0.12):
            word = self.rng.choice(["UNION", "UNION ALL", "EXCEPT", "INTERSECT"])
            text += f" {word} {self.select(types)}"
        return text

    def order(self, types):
        """By all columns, so that rows that tie are equal."""
        rng = self.rng
        keys = [rng.choice([f"c{i}", str(i + 1)]) + rng.choice(["", "", " DESC", " NULLS LAST"])
                for i in rng.sample(range(len(types)), len(types))]
        return f" ORDER BY {', '.join(keys)}" + rng.choice(["", " LIMIT 20", " LIMIT 9 OFFSET 2"])
