"""listing_twin: untidy orders, their twin in SQLite, and listings that are drawn for both."""

import json
import sqlite3

LONG = "x" * 64  # all that a position keeps of a string
KEYS = ["acme:1", "acme:2", "acme:" + "k" * 200, "bolt:1", "solo"]
STATES = ["open", "open", "open", "paid", 7]
# Few enough that many records tie. Some are equal as doubles, or within their first 64 bytes.
ODD = [None, False, True, -1.5, 0, 3, 3.0, 2**53, 2**53 + 1, 2**62 + 1, 2**62 + 2, -2**62 - 1,
       1e300, "", "a", "a\0", "a\0b", "é", LONG, LONG + "a", LONG + "b", LONG + "ba", [], [1],
       {"a": 1}]
BOUNDS = [x for x in ODD if isinstance(x, (int, float, str)) and "\0" not in str(x)]
INDEXES = {"of_key": ("_key .status", "created"), "of_tenant": ("_tenant .status", "created"),
           "of_all": ("", "created"), "by_sort": (".status .flag", "_sort")}


def rank(value):
    """The order of types, which SQLite does not have."""
    if value is None or isinstance(value, bool):
        return 0 if value is None else 1
    return {str: 3, list: 4, dict: 5}.get(type(value), 2)


def cell(value):
    if isinstance(value, (list, dict)):
        value = json.dumps(value, separators=(",", ":"))
    return value.encode() if isinstance(value, str) else value


def draw_value(rng, number):
    created = rng.choice([rng.choice(ODD), rng.choice(ODD), rng.randrange(500), 42])
    value = {"id": number, "status": rng.choice(STATES), "flag": rng.random() < 0.7,
             "total": rng.randrange(100), "created": created}
    return {name: x for name, x in value.items() if x is not None or rng.random() < 0.5}


class Twin:
    def __init__(self, rng, n):
        self.db, self.records = sqlite3.connect(":memory:"), {}
        self.db.execute("CREATE TABLE t (_key, _sort, id, status, flag, total, rank, created,"
                        " PRIMARY KEY (_key, _sort))")
        for number in range(n):
            sort = rng.choice(["", "s" * 150]) + f"{rng.randrange(10**6):06}"
            self.put(rng.choice(KEYS[:1] + KEYS), sort, draw_value(rng, number))

    def put(self, key, sort, value):
        self.records[key, sort] = value
        created = value.get("created")
        self.db.execute("REPLACE INTO t VALUES (?, ?, ?, ?, ?, ?, ?, ?)",
                        (key, sort, value["id"], value["status"], value["flag"], value["total"],
                         rank(created), cell(created)))

    def all(self):
        return [(key, sort, value) for (key, sort), value in self.records.items()]


class Listing:
    """`where` and `order` are quoit's. `streams`: it must have page tokens."""

    def __init__(self, rng, index, has_key_order):
        self.index, self.terms, self.twin_terms = index, [], []
        self.parameters, self.twin_parameters = [], []
        self.streams, fixes_key = True, False
        fields, path = INDEXES[index] if index else ("", None)
        if "_key" in fields or rng.random() < (0.3 if index or has_key_order else 0.8):
            fixes_key = True
            self.add("_key = ?", rng.choice(KEYS))
        elif "_tenant" in fields:
            self.add("_key LIKE ?", rng.choice(["acme:%", "acme:k%", "bolt:%"]))
        elif not index and not has_key_order:
            self.add("_key IN (?, ?, ?)", *rng.sample(KEYS, 3))
        if "status" in fields and rng.random() < 0.1:
            self.add("status IN (?, ?)", "paid", 7)
            self.streams = False
        elif "status" in fields or rng.random() < 0.3:
            self.add("status = ?", rng.choice(STATES))
        if "flag" in fields:
            self.add("flag = ?", rng.random() < 0.7)
        if rng.random() < 0.3:
            self.add("total < ?", rng.randrange(100))
        if rng.random() < 0.4:
            self.add_range(rng, rng.choice(["created", "created", "_sort"]))
        self.draw_order(rng, path, fixes_key)

    def add(self, term, *parameters, twin=None):
        self.terms.append(term)
        self.parameters += parameters
        self.twin_terms.append(twin or term)
        self.twin_parameters += [cell(x) if twin else x for x in parameters]

    def add_range(self, rng, path):
        term = f"{path} {rng.choice(['<', '<=', '>', '>=', '='])} ?"
        if path == "_sort":
            return self.add(term, f"{rng.randrange(10**6):06}")
        bound = rng.choice([rng.randrange(500), 42, *BOUNDS])
        return self.add(term, bound, twin=f"rank = {rank(bound)} AND {term}")

    def draw_order(self, rng, path, fixes_key):
        way, ties = (rng.choice(["", " DESC"]) for _ in range(2))
        keys = [f"{x}{ties}" for x in ("_key", "_sort") if x != path]
        orders = [path + way] if path else []
        if not path or rng.random() < 0.5:
            orders += keys[1:] if fixes_key and rng.random() < 0.5 else keys
        self.order = ", ".join(orders)
        self.twin_order = self.order.replace("created", f"rank{way}, created") + ", _key, _sort"

    def sql(self, bucket, uses_index=True):
        use = f" USE INDEX ({self.index})" if self.index and uses_index else ""
        where = " WHERE " + " AND ".join(self.terms) if self.terms else ""
        return f"SELECT id FROM {bucket}{use}{where} ORDER BY {self.order}"

    def expected(self, twin):
        where = " AND ".join(self.twin_terms) or "1"
        return [list(row) for row in twin.db.execute(
            f"SELECT id FROM t WHERE {where} ORDER BY {self.twin_order}", self.twin_parameters)]
