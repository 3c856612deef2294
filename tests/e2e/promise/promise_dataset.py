"""promise_dataset: a cluster with everything that its level can store, and a model of its records.

    dataset = dataset_of(cluster)   creates buckets, indexes and limits, and writes generation 0
    dataset.advance()               overwrites, adds and deletes records in every bucket
    dataset.check()                 records, indexes, maps, limits and Redis types match the model

Everything is written and read with the cluster's current command, normally that of the release.
"""

import base64
import copy
import json
import shlex
from typing import Any

from harness import check, equal, has, wait_until
from promise_names import lost_in_json, nothing_lost

Record = dict[str, Any]  # a line of `export --jsonl`
Records = dict[tuple[str, str], Record]  # by key and sort key

N_KEYS = 40
FAR_MS = 4_000_000_000_000  # an expiry time in 2096
FIELDS = "key", "sort_key", "type", "value", "value_b64", "expires_ms"

# Bucket: the prefixes of its keys. All of them have a feed.
PREFIXES = {"shared": ["k"], "bank": ["k"], "ranged": ["a", "h", "n", "x"],
            "ledger": ["a", "x"], "listed": ["eu:", "us:"], "hashed": ["k"],
            "yearly": ["2020:", "2021:"], "switched": ["a", "x"]}
INDEXED = "shared", "ranged", "hashed"
SCHEMA = """
admin tag n0 ssd --yes
admin balance --auto on --by size --budget 2GiB --yes
admin bucket create shared --feed 1d
admin bucket create bank --feed 1d --kind strong
admin bucket create ranged --feed 1d --by range --at g,u --steward off --split-size 64MiB
admin bucket create ledger --feed 1d --by range --kind strong --steward off
admin bucket create listed --feed 1d --by list --listed asia,eu,us --parts 2 --only-listed \
--steward off
admin bucket create hashed --feed 1d --by hash --parts 4 --kind strong --steward off
admin bucket create yearly --feed 1d --by time --every year --ahead 1 --steward off
admin partitions open yearly --start 2020 --end 2022 --yes
admin bucket create switched --by hash --steward off
admin bucket create pinned --by range --replicas 1 --on ssd --steward off
admin bucket create full --by range --replicas 2 --steward off
admin user add tenant --role writer
admin limit set shared --quota 1GiB --rate 100000
admin limit set listed eu --byte-rate 1GB
admin limit set --of-user tenant --rate 500
put -b listed asia:gone dropped
put -b pinned here value
put -b switched copied value
put -b full large @{root}/large
admin limit set full --quota 64KiB
admin bucket copy switched before --by range --at m --steward off --switch --yes
admin bucket set switched --feed 1d
del -b switched copied
"""
# These come after the first records, so that they move, cut and index data that exists.
RESHAPE = """
admin partitions split ranged --at m,r --yes
admin partitions merge ranged --start m --end u --yes
admin partitions split ledger --at m --yes
admin partitions drop listed asia --yes
""" + "".join(f"admin index create by_n -b {bucket} .n\n"
              f"admin index create by_group -b {bucket} .group --global\n" for bucket in INDEXED)
# What level 6 adds.
SCHEMA_6 = """
admin heal --after 2h
admin bucket set redis --redis-database on
admin bucket create led --kind strong --by range --lead ssd --steward off
admin trash --grace 1d
admin bucket create binned --feed 1d
admin index create by_n -b binned .n
admin bucket create tenants --by list --listed acme,bolt --only-listed --steward off
put -b binned key '{{"n":1}}'
put -b tenants acme:key value
"""
DROPS = """
admin bucket drop binned --yes
admin partitions drop tenants acme --yes
"""
UNDROPS = """
admin bucket undrop binned
admin partitions undrop tenants acme
"""
DATABASE, SCRIPT = 3, "return redis.call('INCR', KEYS[1])"
NOT_FOUND = 3  # exit code


def identify(record: Record) -> tuple[str, str]:
    return record["key"], record.get("sort_key", "")


def parse(lines: str) -> list[Record]:
    return [json.loads(line) for line in lines.splitlines()]


def essence(record: Record) -> Record:
    return {name: record[name] for name in FIELDS if name in record}


def same_records(found: Records, expected: Records, what: str) -> None:
    nothing_lost((f"{key} is {found.get(key)!r:.150}, not {expected.get(key)!r:.150}"
                  for key in sorted({*found, *expected}) if found.get(key) != expected.get(key)),
                 what)


def replay(replica: Records, events: list[Record]) -> None:
    """Applies the output of `quoit watch`."""
    for event in events:
        if event["kind"] == "put":
            replica[identify(event)] = essence(event)
        else:
            equal(event["kind"], "del", "kind of the event")
            replica.pop(identify(event), None)


def export(cluster: Any, bucket: str, options: str = "") -> Records:
    lines = parse(cluster.run(f"export --jsonl -b {bucket} {options}"))
    found = {identify(record): essence(record) for record in lines}
    equal(len(found), len(lines), f"distinct records in the export of {bucket}")
    return found


def changes(prefixes: list[str], generation: int) -> tuple[list[Record], list[str]]:
    """The records that a generation puts, and the keys that it deletes afterwards."""
    keys = [f"{prefixes[i % len(prefixes)]}{i:02}" for i in range(N_KEYS)]
    puts = []
    for i, key in enumerate(keys):
        value = json.dumps({"n": 100 * generation + i, "group": f"g{(i + generation) % 3}"})
        if generation == 0 or i % 5 == generation % 5:
            expiry = {"expires_ms": FAR_MS + i} if (i + generation) % 7 == 0 else {}
            puts.append({"key": key, "value": value, **expiry})
        if i % 8 == 0:
            puts.append({"key": prefixes[0] + "log", "sort_key": f"{generation}-{i:02}",
                         "value": value})
    puts += [{"key": prefixes[-1] + "binary",
              "value_b64": base64.b64encode(bytes([255, 0, generation])).decode()},
             {"key": prefixes[0] + "large", "value": str(generation % 10) * 100_000},
             {"key": prefixes[0] + "empty", "value": ""}]
    return puts, keys[generation + 1::11]


class Dataset:
    def __init__(self, cluster: Any) -> None:
        self.cluster = cluster
        self.generation = -1
        self.records: dict[str, Records] = {bucket: {} for bucket in PREFIXES}
        self.history: list[dict[str, Records]] = []  # the records after each generation
        self.hash: dict[bytes, bytes] = {}
        self.set: set[bytes] = set()
        (cluster.root / "large").write_bytes(bytes(100_000))
        cluster.administer(SCHEMA)
        cluster.wait_bucket()
        self.advance()
        self.reshape()
        self.schema = self.definitions()

    def reshape(self) -> None:
        self.cluster.administer(RESHAPE)

    def copy_in(self, cluster: Any) -> "Dataset":
        """The present model, for a cluster that has a copy of the data."""
        return copy.deepcopy(self, {id(self.cluster): cluster})

    def json(self, line: str) -> Any:
        return json.loads(self.cluster.run(line + " -o json"))

    def advance(self) -> None:
        self.generation += 1
        for bucket, prefixes in PREFIXES.items():
            puts, deletes = changes(prefixes, self.generation)
            self.cluster.run(f"import -b {bucket} --jsonl -",
                             stdin="".join(json.dumps(record) + "\n" for record in puts))
            self.cluster.run(f"del -q -b {bucket} -", stdin="\n".join(deletes) + "\n")
            self.records[bucket].update({identify(record): record for record in puts})
            for key in deletes:
                self.records[bucket].pop((key, ""), None)
        self.history.append(copy.deepcopy(self.records))
        self.advance_redis()

    def advance_redis(self) -> None:
        """Each command changes a value that the generation before has stored."""
        member = b"\xff\0%d" % self.generation
        with self.cluster.resp(self.cluster.asked) as redis:
            equal(redis("HSET", "hash", member, self.generation), 1, "new fields")
            equal(redis("SADD", "set", member, b""), 1 if self.set else 2, "new members")
            equal(redis("INCR", "counter"), self.generation + 1, "the counter")
            if self.generation == 0:
                equal(redis("PEXPIREAT", "set", FAR_MS), 1, "keys that got an expiry time")
        self.hash[member] = b"%d" % self.generation
        self.set |= {member, b""}

    def definitions(self) -> dict[str, Any]:
        """Buckets, partition maps, indexes, limits and tags, without what is measured."""
        def only(rows: list[Record], names: str) -> list[Record]:
            return [{name: row.get(name) for name in names.split()} for row in rows]
        status = self.json("admin status")
        return {"buckets": only(self.json("admin bucket list")["buckets"],
                                "bucket id kind scheme ttl_ms feed_ms policy redis_database"),
                "partitions": only(self.json("admin partitions")["partitions"],
                                   "bucket partition keys closed tag lead replicas bound_by"),
                "indexes": only(self.json("admin index list")["indexes"],
                                "index id bucket path kind index_on"),
                "limits": only(self.json("admin limit list")["limits"],
                               "id bucket first_part user quota_bytes rate byte_rate"),
                "nodes": only(status["nodes"], "node id tags"),
                "settings": only([status], "auto_balance heal_after_ms trash_ms")}

    def export(self, bucket: str, options: str = "") -> Records:
        return export(self.cluster, bucket, options)

    def versions(self) -> dict[str, dict[tuple[str, str], str]]:
        return {bucket: {identify(event): event["version"] for event in parse(
            self.cluster.run(f"watch -b {bucket} --initial --once --keys-only -o jsonl"))
            if event["kind"] == "put"} for bucket in PREFIXES}

    def check(self) -> None:
        nothing_lost(lost_in_json(self.schema, self.definitions(), exact=True), "definitions")
        self.check_contents()

    def check_records(self) -> None:
        for bucket, records in self.records.items():
            same_records(self.export(bucket), records, f"records of {bucket}")

    def check_contents(self) -> None:
        """What also holds in a cluster that was restored from a backup."""
        self.check_records()
        equal(self.cluster.run("get -b pinned here"), "value")
        for bucket in INDEXED:
            self.check_indexes(bucket)
        self.check_redis()
        self.check_refusals()

    def select(self, bucket: str, clauses: str) -> list[tuple[str, str]]:
        sql = shlex.quote(f"SELECT _key, _sort FROM {bucket} {clauses}")
        return sorted((row["_key"], row["_sort"]) for row in self.json(f"query {sql}")["rows"])

    def check_indexes(self, bucket: str) -> None:
        values = {key: json.loads(record["value"]) for key, record in self.records[bucket].items()
                  if record.get("value", "").startswith("{")}
        wait_until(f"the indexes of {bucket} are ready", lambda: [
            index["state"] for index in self.json(f"admin index list -b {bucket}")["indexes"]
        ] == ["ready", "ready"])
        equal(self.select(bucket, "USE INDEX (by_n) WHERE n >= 10"),
              sorted(key for key, value in values.items() if value["n"] >= 10),
              f"rows by the local index of {bucket}")
        wait_until(f"the global index of {bucket} has all records", lambda: self.select(
            bucket, "USE INDEX (by_group) WHERE \"group\" IN ('g0', 'g2')"
        ) == sorted(key for key, value in values.items() if value["group"] != "g1"))

    def check_redis(self) -> None:
        with self.cluster.resp(self.cluster.asked) as redis:
            pairs = redis("HGETALL", "hash")
            equal(dict(zip(pairs[::2], pairs[1::2])), self.hash, "the hash")
            equal(set(redis("SMEMBERS", "set")), self.set, "the set")
            equal([redis("TYPE", key) for key in ("hash", "set", "counter")],
                  ["hash", "set", "string"], "types")
            equal(redis("PEXPIRETIME", "set"), FAR_MS, "expiry time of the set")

    def check_refusals(self) -> None:
        closed = self.cluster.quoit(0, "put", "-b", "listed", "asia:new", "value")
        check(closed.returncode != 0, "a dropped partition takes a put")
        has(closed.stderr, "partitions open")
        wait_until("the full quota refuses a put", lambda: "quota" in self.cluster.quoit(
            0, "put", "-b", "full", "more", "value").stderr)


class Dataset6(Dataset):
    """Also a Redis database, a stored script, patches, the trash, and a home with three nodes."""

    n_updates = 0

    def reshape(self) -> None:
        self.cluster.run("admin compact n0")  # before the drops, for which it would wait
        check(any(self.cluster.data(0).glob("store/run.*")), "n0 has no sorted runs")
        super().reshape()
        self.cluster.administer(SCHEMA_6)
        self.cluster.administer(DROPS)
        self.cluster.wait_bucket(DATABASE)
        with self.cluster.resp() as redis:
            self.script = redis("SCRIPT", "LOAD", SCRIPT)
        self.update("EVAL", SCRIPT)
        self.trash = self.listed_trash()
        self.tickets = [self.cluster.ticket("led")]

    def advance(self) -> None:
        super().advance()
        if self.generation > 0:
            self.update("EVAL", SCRIPT)

    def update(self, *script: Any) -> None:
        self.n_updates += 1
        with self.cluster.resp(self.cluster.asked) as redis:
            equal(redis("SELECT", DATABASE), "OK")
            equal(redis(*script, 1, "counter"), self.n_updates, "the counter of the script")
        self.cluster.run("patch -b led doc --increment n=1 --upsert")

    def check_redis(self) -> None:
        super().check_redis()
        with self.cluster.resp(self.cluster.asked) as redis:
            equal(redis.pipeline([("SELECT", DATABASE), ("GET", "counter"), ("EXISTS", "hash")]),
                  ["OK", b"%d" % self.n_updates, 0], f"database {DATABASE}")
        equal(json.loads(self.cluster.run("get -b led doc")), {"n": self.n_updates})

    def listed_trash(self) -> list[Record]:
        return [{name: item[name] for name in ("id", "bucket", "keys", "dropped_ms", "until_ms")}
                for item in self.json("admin trash")["trash"]]

    def check(self) -> None:
        """Also leaves new drops and a new decision, for the next version."""
        super().check()
        self.update("EVALSHA", self.script)
        for ticket in self.tickets:
            equal(self.json(f"txn --outcome {ticket}")["outcome"], "done", "the transaction")
        self.tickets.append(self.cluster.ticket("led", f"paid {len(self.tickets)}"))
        equal(self.listed_trash(), self.trash, "the trash")
        self.cluster.run("get -b tenants acme:key", NOT_FOUND)
        self.cluster.administer(UNDROPS)
        equal(self.cluster.run("get -b tenants acme:key"), "value")
        equal(self.select("binned", "USE INDEX (by_n) WHERE n = 1"), [("key", "")])
        self.cluster.administer(DROPS)
        self.trash = self.listed_trash()


def dataset_of(cluster: Any) -> Dataset:
    return (Dataset6 if cluster.level >= 6 else Dataset)(cluster)
