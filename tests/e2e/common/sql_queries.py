"""sql_queries: Unicode's characters as JSON documents, generated queries, and SQLite's answers.

A query is written twice. SQLite reads the same documents with json_extract, and its text differs
only where docs/reference/sql.md says that the two do:

    a comparison of two types is unknown, and a boolean is no number     guarded()
    sum and avg skip strings                                             aggregate()
    case counts in LIKE                                                  a pragma
    ties are in the order of the keys, or of the groups                  order()
"""

import json
import math
import sqlite3
from collections import Counter
from fractions import Fraction
from pathlib import Path

from harness import check, equal

SOURCE = Path("/usr/share/unicode/UnicodeData.txt")
JSON, BYTES = 5, 6  # enum quoit_value_kind
NUMBER, TEXT, BOOL = ("integer", "real"), ("text",), ("true", "false")
# A path, and the types that it has where it is not missing.
FIELDS = {"code": NUMBER, "name": TEXT, "cat": TEXT, "combining": NUMBER, "mirrored": BOOL,
          "char": TEXT, "value": NUMBER, "numeric": NUMBER + TEXT, '"old name"': TEXT,
          "case.upper": TEXT, "case.lower": TEXT, "parts[0]": NUMBER, "parts[1]": NUMBER,
          "order": TEXT, "nowhere": TEXT, "_key": TEXT, "_sort": TEXT}
GROUPS = ["cat", "combining", "mirrored", "order", "numeric", "parts[1]", "_sort", "nowhere"]
# Groups by a function: its path, SQLite's text, and its types.
FUNCTIONS = {f"substr({path}, 1, {n})": (path, f"substr({{}}, 1, {n})", TEXT) for path, n in (
    ("name", 3), ("char", 1), ("value", 5), ("numeric", 2), ("mirrored", 1), ("_key", 3))}
FUNCTIONS["date_trunc('hour', code)"] = "code", "{} / 3600 * 3600", NUMBER
FUNCTIONS["date_trunc('week', parts[0])"] = (
    "parts[0]", "unixepoch({}, 'unixepoch', 'start of day', '-6 days', 'weekday 1')", NUMBER)
LOCAL = {"by_code": "code", "by_name": "name", "by_numeric": "numeric", "by_mirrored": "mirrored",
         "by_part": "parts[0]"}
GLOBAL = {"of_name": "name", "of_numeric": "numeric", "of_upper": "case.upper"}
JOINED_BY = ["case.upper", "case.lower", "cat", "combining", "_key"]
OTHER = "known-as.v1"


def document(cells):
    code, numeric = int(cells[0], 16), cells[8]
    doc = {"code": code, "name": cells[1], "cat": cells[2], "combining": int(cells[3]),
           "order": cells[4], "mirrored": cells[9] == "Y"}
    if code and cells[2] != "Cs":  # SQLite cuts a string at NUL, and surrogates are no text
        doc["char"] = chr(code)
    if numeric:
        value = Fraction(numeric)
        doc["value"] = int(value) if value.denominator == 1 else float(value)
        doc["numeric"] = numeric if "/" in numeric or code % 5 == 0 else int(numeric)
    elif code % 3 == 0:
        doc["numeric"] = None
    if cells[10]:
        doc["old name"] = cells[10]
    if cells[12] or cells[13]:
        doc["case"] = {k: v for k, v in (("upper", cells[12]), ("lower", cells[13])) if v}
    if cells[5]:
        doc["parts"] = [int(part, 16) for part in cells[5].split() if part[0] != "<"]
    return doc


def characters(step):
    """Key, sort key and value of every step-th character, and of more of those that have rare
    fields. Some values are not JSON."""
    records = []
    for i, line in enumerate(SOURCE.read_text().splitlines()):
        cells = line.split(";")
        is_rare = cells[8] or cells[12] or cells[9] == "Y" or len(cells[1]) > 64 or i < 128
        if i % (-(-step // 5) if is_rare else step):
            continue
        doc = document(cells)
        value = json.dumps(doc, ensure_ascii=i % 2 == 0, indent=1 if i % 7 == 0 else None)
        records.append((f"{cells[2][0]}:{doc['code'] >> 6:X}", f"{doc['code'] & 63 or ''}",
                        value + "," if len(records) % 97 == 50 else value))
    return records


def partners(records):
    """Records of the other bucket, for two of three keys that a join may name."""
    docs = [json.loads(value) for _, _, value in records if value.endswith("}")]
    keys = {key for key, _, _ in records} | {str(v) for doc in docs for v in (
        doc["cat"], doc["combining"], *doc.get("case", {}).values())}
    return [(key, "", "no JSON" if i % 31 == 0 else json.dumps({"label": f"<{key}>", "n": [i]}))
            for i, key in enumerate(sorted(keys)) if i % 3 != 1]


def column(path, what="v"):
    if path in FUNCTIONS:
        return FUNCTIONS[path][1].format(column(FUNCTIONS[path][0]))
    return f"{what}{list(FIELDS).index(path)}"


class Twin:
    """The same records in SQLite."""

    def __init__(self, records):
        self.records, self.partners = records, partners(records)
        self.db = sqlite3.connect(":memory:")
        self.db.execute("PRAGMA case_sensitive_like = ON")
        for table, rows in ("raw", records), ("other", self.partners):
            self.db.execute(f"CREATE TABLE {table} (_key TEXT, _sort TEXT, _value TEXT, "
                            "PRIMARY KEY (_key, _sort))")
            self.db.executemany(f"INSERT INTO {table} VALUES (?, ?, ?)", rows)
        columns = ", ".join(
            f"{p} AS {column(p)}, 'text' AS {column(p, 't')}" if p[0] == "_" else
            f"json_extract(doc, '$.{p}') AS {column(p)}, "
            f"json_type(doc, '$.{p}') AS {column(p, 't')}" for p in FIELDS)
        self.db.execute(f"CREATE TABLE t AS SELECT _value AS stored, {columns} FROM "
                        "(SELECT *, iif(json_valid(_value), _value, NULL) AS doc FROM raw)")
        self.values = {p: [bool(v) if FIELDS[p] == BOOL else v for v, in self.db.execute(
            f"SELECT {column(p)} FROM t WHERE {column(p)} NOTNULL")] or ["x"] for p in FIELDS}


def types_of(value):
    return {bool: BOOL, int: NUMBER, float: NUMBER, str: TEXT}.get(type(value), ())


def literal(value):
    if isinstance(value, str):
        return "'" + value.replace("'", "''") + "'"
    return json.dumps(value).upper()


def guarded(path, value, test):
    if FIELDS[path] == types_of(value) or value is None:
        return test
    types = ", ".join(map(literal, types_of(value)))
    return f"(CASE WHEN {column(path, 't')} IN ({types}) THEN {test} END)"


class Query:
    """`sql` and `parameters` for quoit, `twin_sql` for SQLite. index: None for the planner's
    choice, "" for none, or the name of a global one."""

    def __init__(self, rng, twin, bucket, index):
        self.rng, self.twin, self.parameters = rng, twin, []
        self.joined_by = rng.choice(JOINED_BY) if rng.random() < 0.2 else None
        self.groups = rng.sample(GROUPS, rng.choice([0, 1, 1, 2])) if rng.random() < 0.4 else None
        if self.groups is not None and rng.random() < 0.3:
            self.groups += rng.sample(list(FUNCTIONS), rng.choice([1, 1, 2]))
        if self.groups is not None and self.joined_by:
            self.groups = list(dict.fromkeys(self.groups + [self.joined_by]))
        self.items = self.choose_items()
        # Without an alias, b._key would be what _key means in GROUP BY and ORDER BY.
        ours = f"{self.word('SELECT')} " + ", ".join(
            f"{item[0]} {rng.choice(['AS ', ''])}c{i}" if item[0] != "*" and i % 2 else
            "b._key AS partner" if item[0] == "b._key" else item[0]
            for i, item in enumerate(self.items)) + f" {self.word('FROM')} {bucket}"
        theirs = "SELECT " + ", ".join(item[1] for item in self.items) + " FROM t"
        if index is not None:
            ours += f" USE INDEX ({index})"
        if self.joined_by:
            ours += f" LEFT JOIN {OTHER} b ON b._key = {self.joined_by}"
            theirs += f" LEFT JOIN other b ON b._key = CAST({column(self.joined_by)} AS TEXT)"
        clauses = [(ours, theirs), self.where(index), self.group(), self.order()]
        self.is_ordered = bool(clauses[-1][0])
        self.streams = self.groups is None and not self.is_ordered
        self.limit = rng.choice([0, 1, 3, 10, 10, 100]) if rng.random() < 0.35 else None
        self.offset = rng.choice([0, 0, 1, 7]) if self.limit else 0
        self.sql, self.twin_sql = (" ".join(filter(None, side)) for side in zip(*clauses))

    def word(self, word):
        return self.rng.choice([word, word, word.lower()])

    # ---- items: our text, SQLite's, and the types

    def aggregate(self):
        rng = self.rng
        name, path = rng.choice(["count", "sum", "avg", "min", "max"]), rng.choice(list(FIELDS))
        if rng.random() < 0.25:
            return "count(*)", "count(*)", NUMBER
        if name in ("sum", "avg"):
            path = rng.choice(["code", "combining", "value", "numeric", "parts[1]", "nowhere"])
            return f"{name}({path})", f"{name}({guarded(path, 0, column(path))})", NUMBER
        return (f"{self.word(name.upper())}({path})", f"{name}({column(path)})",
                NUMBER if name == "count" else FIELDS[path])

    def choose_items(self):
        rng = self.rng
        if self.groups is not None:
            paths = [p for p in self.groups if rng.random() < 0.8]
        elif rng.random() < 0.2:
            return [("*", f"{column('_key')}, {column('_sort')}, stored", None)]
        else:
            paths = rng.choices(list(FIELDS), k=rng.randint(1, 4))
        items = [(p, column(p), FUNCTIONS[p][2]) if p in FUNCTIONS else
                 ("." + p if p[0] != "_" and rng.random() < 0.1 else p, column(p), FIELDS[p])
                 for p in paths]
        if self.groups is not None:
            items += [self.aggregate() for _ in range(rng.randint(0 if items else 1, 3))]
        if self.joined_by:
            field = "iif(json_valid(b._value), json_extract(b._value, '$.{}'), NULL)".format
            items += rng.sample([("b.label", field("label"), TEXT), ("b._key", "b._key", TEXT),
                                 ("b.n[0]", field("n[0]"), NUMBER)], rng.randint(1, 2))
        rng.shuffle(items)
        return items

    # ---- conditions: our text, and SQLite's

    def value(self, path):
        """Mostly one that the path has, or one near that."""
        rng = self.rng
        if rng.random() < 0.08:
            return rng.choice([None, True, 0, 1.0, "1", "", -3, "it's"])
        value = rng.choice(self.twin.values[path])
        if isinstance(value, bool) or rng.random() < 0.75:
            return value
        if isinstance(value, str):
            return rng.choice([value[:-1], value + " ", value.lower()])
        return rng.choice([value + 0.5, float(value), value - 1])

    def constant(self, value):
        if self.rng.random() < 0.3:
            self.parameters.append(value)
            return "?"
        return literal(value)

    def compare(self, path, op, value):
        """SQLite reads a double in a query and in a document by different code."""
        theirs = f"json_extract('{value!r}', '$')" if isinstance(value, float) else literal(value)
        return guarded(path, value, f"{column(path)} {op} {theirs}")

    def among(self, path, word="IN"):
        values = [self.value(path) for _ in range(self.rng.choice([1, 2, 3, 8]))]
        # Too many for a request. No record has them, so for SQLite one stands for all.
        absent = []
        if self.rng.random() < 0.25:
            absent = ([f"{i}{'~' * 150}" for i in range(30)] if isinstance(values[0], str) else
                      [-i - 1.5 for i in range(460)])
            values.append(absent.pop())
        theirs = "(" + " OR ".join(self.compare(path, "=", v) for v in values) + ")"
        if all(types_of(v) == FIELDS[path] and not isinstance(v, float) for v in values):
            theirs = f"{column(path)} IN ({', '.join(map(literal, values))})"
        return f"{path} {word} ({', '.join(map(self.constant, values + absent))})", theirs

    def comparison(self, path, ops=("=", "=", "!=", "<>", "<", "<=", ">", ">=")):
        op, value = self.rng.choice(ops), self.value(path)
        theirs = self.compare(path, op, value)
        if self.rng.random() < 0.15:
            mirrored = op if op == "<>" else op.translate(str.maketrans("<>", "><"))
            return f"{self.constant(value)} {mirrored} {path}", theirs
        return f"{path} {op} {self.constant(value)}", theirs

    def test(self, path):
        rng = self.rng
        kind = rng.choice(["compare"] * 4 + ["in", "between", "like", "null"])
        no = "NOT " if rng.random() < 0.2 else ""
        if kind == "compare":
            return self.comparison(path)
        if kind == "null":
            return f"{path} IS {no}{self.word('NULL')}", f"{column(path)} IS {no}NULL"
        if kind == "in":
            ours, theirs = self.among(path, no + self.word("IN"))
        elif kind == "between":
            low, high = sorted((self.value(path), self.value(path)),
                               key=lambda v: (types_of(v), v if v is not None else 0))
            ours = f"{path} {no}BETWEEN {self.constant(low)} AND {self.constant(high)}"
            theirs = f"({self.compare(path, '>=', low)} AND {self.compare(path, '<=', high)})"
        else:
            text = str(self.value(path))[:rng.choice([0, 1, 2, 3, 8, 70])]
            pattern = "".join("!" + c if c in "!%_" else c for c in text)
            pattern += rng.choice(["%", "%", "%%", ""])
            escape = " ESCAPE '!'" if "!" in pattern else ""
            ours = f"{path} {no}LIKE {self.constant(pattern)}{escape}"
            theirs = guarded(path, "", f"{column(path)} LIKE {literal(pattern)}{escape}")
        return ours, f"({no}{theirs})"

    def condition(self, depth):
        """Both texts have the same parentheses, so that precedence is compared too."""
        rng = self.rng
        if depth == 0 or rng.random() < 0.3:
            return self.test(rng.choice(list(FIELDS) + list(LOCAL.values()) + ["_key"] * 2))
        if rng.random() < 0.2:
            form = rng.choice(["NOT {}", "NOT ({})"])
            return tuple(map(form.format, self.condition(depth - 1)))
        form = rng.choice(["{} AND {}", "{} AND {}", "{} OR {}", "({} or {})", "({} and {})"])
        return tuple(map(form.format, self.condition(depth - 1), self.condition(depth - 1)))

    def where(self, index):
        rng, parts = self.rng, []
        if index:
            path = GLOBAL[index]
            parts.append(self.among(path) if rng.random() < 0.6 else self.comparison(path, "="))
        elif rng.random() < 0.5:  # something to prune by, or for an index
            parts.append(self.test(rng.choice(["_key", "_key", "_sort", *LOCAL.values()])))
        if rng.random() < (0.4 if parts else 0.9):
            form = "({})" if parts else "{}"
            parts.append(tuple(map(form.format, self.condition(rng.choice([0, 1, 2, 3])))))
        return tuple("WHERE " + " AND ".join(side) for side in zip(*parts)) or ("", "")

    def group(self):
        if not self.groups:
            return "", ""
        aliases = {item[0]: f"c{i}" for i, item in enumerate(self.items) if i % 2}
        return ("GROUP BY " + ", ".join(aliases.get(p, p) for p in self.groups),
                "GROUP BY " + ", ".join(map(column, self.groups)))

    def order(self):
        rng = self.rng
        if rng.random() < 0.55 or self.groups == []:
            return "", ""
        if self.groups is None:
            hidden = [(p, column(p)) for p in rng.sample(list(FIELDS), 2)]
        else:
            hidden = [self.aggregate()[:2], *((p, column(p)) for p in self.groups)]
        shown = [(rng.choice([item[0], str(i + 1), f"c{i}" if i % 2 else item[0]]), item[1])
                 for i, item in enumerate(self.items) if item[2] and item[0][:2] != "b."]
        # Sums of doubles that are nearly equal have no agreed order.
        keys = [k for k in hidden + shown if not (k[1][:3] in ("sum", "avg")
                                                  and column("value") + ")" in k[1])]
        keys = [(k, rng.choice(["", " ASC", " DESC", " desc"]))
                for k in rng.sample(keys, min(len(keys), rng.randint(1, 2)))]
        ties = map(column, ["_key", "_sort"] if self.groups is None else self.groups)
        return ("ORDER BY " + ", ".join(k[0] + way for k, way in keys),
                "ORDER BY " + ", ".join([*(k[1] + way for k, way in keys), *ties]))

    # ---- answers

    def expected(self):
        """All rows, without the limit."""
        rows = self.twin.db.execute(self.twin_sql).fetchall()
        if self.items[0][0] == "*":
            return [(k, s, (JSON if v.endswith("}") else BYTES, v)) for k, s, v in rows]
        return [tuple(bool(v) if item[2] == BOOL and v is not None else v
                      for item, v in zip(self.items, row)) for row in rows]

    def check(self, rows, limit, offset=0):
        """Returns the number of rows."""
        def rounded(row):
            return tuple((type(v), float(f"{v:.11g}") if isinstance(v, float) else v) for v in row)

        def is_near(row, other):
            return all(type(a) is type(b) and (a == b or isinstance(a, float)
                                               and math.isclose(a, b, rel_tol=1e-12))
                       for a, b in zip(row, other))

        got = [tuple(tuple(v) if isinstance(v, list) else v for v in row) for row in rows]
        expected = self.expected()
        equal(len(got), len(expected[offset:][:limit]), "rows")
        if self.is_ordered:
            for row, other in zip(got, expected[offset:]):
                check(is_near(row, other), f"got {row}, expected {other}")
            return len(got)
        spare = Counter(map(rounded, got)) - Counter(map(rounded, expected))
        lacking = Counter(map(rounded, expected)) - Counter(map(rounded, got))
        for row in spare:  # two sums may lie on either side of a rounding
            check(any(isinstance(v, float) for _, v in row) and any(
                all(a == b or a[0] is b[0] is float and math.isclose(a[1], b[1], rel_tol=1e-9)
                    for a, b in zip(row, other)) for other in lacking), f"{row} is not expected")
        return len(got)
