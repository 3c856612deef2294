#!/usr/bin/python3
"""Every property of a bucket against every operation that carries or changes a bucket.

    test_properties.py QUOITD QUOIT [NAME...]       prints TAP

Each case is one column of TABLE. It makes BUCKETS, which together have every property, reads the
properties, runs the operation with --dry-run and then for real, and reads them again.

    =   the property survives in all buckets
    t   it changes in some, and the dry run has told so
    r   the operation is refused for one bucket, in order to keep the property
    !   it changes without a word: a fault, which the table must not hold
"""

import re
import signal
import subprocess
import sys
import time
from collections.abc import Callable
from typing import Any, NamedTuple

import rig
from harness import check, chosen, equal, run_all, wait_until
from partition_nodes import OK, REFUSED
from test_carriers import own_fields

TABLE = """
             copy cutover by into restore one existing split merge reopen growth replace
records      =    =       =  =    =       =   =        =     =     t      =      =
kind         =    t       =  t    =       =   t        =     =     =      =      =
scheme       =    =       t  t    =       =   t        =     =     =      =      =
partitions   =    =       t  t    =       =   t        t     t     t      =      =
closed       =    =       t  t    =       =   t        =     =     =      =      =
pins         =    =       r  t    =       =   t        =     =     t      =      r
replicas     =    =       =  t    =       =   t        =     =     t      =      =
leads        =    =       =  t    =       =   t        =     =     t      =      =
ttl          t    =       =  t    =       =   t        =     =     =      =      =
feed         =    =       =  t    =       =   =        =     =     =      =      =
steward      =    =       =  t    =       =   t        =     =     =      =      =
split-size   =    =       =  t    =       =   t        =     =     =      =      =
split-rate   =    =       =  t    =       =   t        =     =     =      =      =
parts        =    =       t  t    =       =   t        =     =     =      =      =
ahead        =    =       t  t    =       =   t        =     =     =      =      =
keep         t    =       t  t    t       t   t        =     =     =      =      =
cold         =    =       t  t    =       =   t        =     =     =      =      =
indexes      =    =       =  =    =       =   =        =     =     =      =      =
limits       t    =       =  =    =       =   =        =     =     =      =      =
grants       t    =       =  =    =       t   t        =     =     =      =      =
redis        =    r       r  r    =       =   =        =     =     =      =      =
"""
COLUMNS, *ROWS = (line.split() for line in TABLE.strip().splitlines())

YEAR = time.gmtime().tm_year + 1  # a period that is open even if the year ends meanwhile
COMMON = "--ttl 30d --feed 2d --steward off --split-size 1GiB --split-rate 900"
# name: options, a key, the words for that key's partitions
BUCKETS = {
    "tenants": (f"--by list --listed eu,us --only-listed --kind strong --lead auto {COMMON}",
                "eu:1", "eu"),
    "single": (f"--by hash --parts 2 --replicas 1 --on first {COMMON}", "k", "--all"),
    "events": ("--by time --every year --parts 2 --ahead 1 --keep 900d --cold hdd --cold-after 9d "
               f"--on eu --lead hdd --replicas 3 {COMMON}", f"{YEAR}:1", str(YEAR)),
    "redis": ("--kind strong", "k", None),
}
SETTINGS = """
admin partitions pin tenants eu --on eu --yes
admin index create by_mail -b tenants .mail --global --index-on eu --no-wait
admin index create by_age -b single .age --no-wait
admin limit set tenants eu --quota 1GiB
admin limit set single --quota 1GiB --rate 100k --byte-rate 1GB
admin role add shop read --bucket tenants --prefix eu:
admin role grant shop write --bucket single
"""


class Seen(NamedTuple):
    """What the cluster says about one bucket."""
    bucket: dict[str, Any]
    policy: dict[str, Any]
    open: list[dict[str, Any]]  # partitions
    closed: list[str]
    home: dict[str, Any]  # the partition of its key
    indexes: list[dict[str, Any]]
    grants: list[dict[str, Any]]
    record: str
    by_redis: object


def picked(items: list[dict[str, Any]], names: str) -> set[tuple[str, ...]]:
    return {tuple(str(item.get(name)) for name in names.split()) for item in items}


def placement(s: Seen, name: str) -> object:
    """Of the key, of all partitions, and of those to come."""
    coming = s.policy if s.policy.get("every") else s.home
    return s.home.get(name), picked(s.open, name), coming.get(name)


class Property(NamedTuple):
    fields: str  # where the cluster stores it
    words: str  # by which an operation announces its change: a regular expression
    read: Callable[[Seen], object]


def listed(name: str) -> str:
    """As the plan of a copy, or a restore, names a property."""
    return f"\n  {name} .*->|keeps its own {name}:"


def of_policy(option: str, *names: str) -> tuple[str, Callable[[Seen], object]]:
    return listed(option), lambda s: [s.policy.get(name) for name in names]


PROPERTIES = {
    "records": Property("", "Deletes .* permanently", lambda s: s.record),
    "kind": Property("Bucket.kind", listed("kind"), lambda s: s.bucket["kind"]),
    "scheme": Property("Policy.every", listed("scheme"),
                       lambda s: (s.bucket["scheme"], s.policy.get("every"))),
    "partitions": Property("Bound.low Bound.is_auto",
                           listed("(partitions|scheme)") + "|Splits |Merges |Bounds ",
                           lambda s: picked(s.open, "keys bound_by")),
    # The periods of a time bucket that are not open are closed too.
    "closed": Property("Bound.partition", listed("closed keys") + "|time, every",
                       lambda s: s.closed),
    "pins": Property("Row.tag Policy.tag",
                     listed("pins") + "|Pin +is removed|their pins|the tag eu",
                     lambda s: placement(s, "tag")),
    "replicas": Property("Row.n_replicas Policy.replicas", listed("replicas") + "|--replicas N",
                         lambda s: placement(s, "replicas")),
    "leads": Property("Row.lead Row.is_auto_lead Policy.lead", listed("leads") + "|--lead TAG",
                      lambda s: placement(s, "lead")),
    "ttl": Property("Bucket.ttl_ms", listed("--ttl"), lambda s: s.bucket["ttl_ms"]),
    "feed": Property("Bucket.feed_ms", listed("--feed"), lambda s: s.bucket["feed_ms"]),
    "steward": Property("Policy.is_manual", listed("--steward"),
                        lambda s: s.policy.get("steward") is False),
    "split-size": Property("Policy.split_bytes", listed("--split-size"),
                           lambda s: s.policy.get("split_bytes") == 1 << 30),
    "split-rate": Property("Policy.split_rate", listed("--split-rate"),
                           lambda s: s.policy.get("split_rate") == 900),
    "parts": Property("Policy.parts", *of_policy("--parts", "parts")),
    "ahead": Property("Policy.ahead", *of_policy("--ahead", "ahead")),
    "keep": Property("Policy.keep_ms", listed("--keep") + "|keeps all its periods",
                     lambda s: s.policy.get("keep_ms")),
    "cold": Property("Policy.cold Policy.cold_after_ms",
                     *of_policy("--cold", "cold", "cold_after_ms")),
    "indexes": Property("Bucket.indexes Index.name Index.path Index.entries Index.on",
                        listed("indexes"), lambda s: picked(s.indexes, "index path kind index_on")),
    "limits": Property("Limit.first_part Limit.quota_bytes Limit.rate Limit.byte_rate",
                       r"limits\s+are\s+not\s+copied",
                       lambda s: picked(s.bucket.get("limits", []),
                                        "first_part quota_bytes rate byte_rate")),
    "grants": Property("Grant.rights Grant.prefix",
                       r"Permissions\s+and\s+limits\s+are\s+not|its former|skips the role",
                       lambda s: picked(s.grants, "rights prefix")),
    # test_redis_databases.py follows the mark through copy, trash and restore.
    "redis": Property("--redis-bucket Bucket.is_redis", "Redis clients use", lambda s: s.by_redis),
}
# Carried fields that no option sets. test_carriers.py lists those that are not carried.
NO_PROPERTIES = """
Bucket.name Bucket.policy Limit.bucket Limit.user Grant.bucket Bound.bucket Policy.on_demand
Policy.archived ArchiveMark.first ArchiveMark.end ArchiveMark.id Bucket.is_restoring
WriteFence.bucket WriteFence.prefix WriteFence.primary
"""


class Site(rig.Cluster):
    def __init__(self, n: int) -> None:
        super().__init__(n, tls=True, redis=True)

    def form(self) -> None:
        """Of four nodes, n0 is outside the EU."""
        super().form()
        self.settle()
        others = list(self.nodes(None))[-3:]
        self.run("admin tag n0 first --yes " + " ".join(f"tag n{i} eu hdd" for i in others))

    def empty(self) -> None:
        for b in self.told("admin bucket list")["buckets"]:
            if b["bucket"] != "default":
                self.run(f"admin bucket drop {b['bucket']} --yes")
        if "shop" in self.run("admin role list"):
            self.run("admin role drop shop --yes")

    def furnish(self) -> None:
        self.empty()
        for name, (options, _, _) in BUCKETS.items():
            self.run(f"admin bucket create {name} {options}")
        for line in SETTINGS.strip().splitlines():
            self.run(line)
        self.settle()
        for name, (_, key, _) in BUCKETS.items():
            self.run(f"put -b {name} {key} v")

    def see(self, suffix: str = "") -> dict[str, Seen]:
        """Of the buckets whose names are those of BUCKETS with the suffix."""
        self.settle()
        buckets = {b["bucket"]: b for b in self.told("admin bucket list")["buckets"]}
        partitions = self.told("admin partitions")["partitions"]
        indexes = self.told("admin index list")["indexes"]
        grants = [g for role in self.told("admin role list")["roles"] for g in role["grants"]]
        tags, seen = self.tags(), {}
        for p in partitions:
            check(not p["tag"] or all(p["tag"] in tags[node][0] for node in p["nodes"]), p)
        with self.resp() as r:
            by_redis = r("GET", "k")
        for name, (_, key, _) in BUCKETS.items():
            def own(items: list[dict[str, Any]], bucket: str = name + suffix) -> list[Any]:
                return [item for item in items if item["bucket"] == bucket]
            bucket, home = buckets[name + suffix], self.told(f"where -b {name}{suffix} {key}")
            seen[name] = Seen(
                bucket, bucket["policy"] or {}, [p for p in own(partitions) if not p["closed"]],
                [p["keys"] for p in own(partitions) if p["closed"]],
                next((p for p in own(partitions) if p["partition"] == home["partition"]), {}),
                own(indexes), own(grants), self.quoit(0, "get", "-b", name + suffix, key).stdout,
                by_redis if name == "redis" else None)
        return seen

    def newcomer(self) -> str:
        self.join(i := self.add(), 0)
        self.wait_candidates([f"n{i}"], [0])
        return f"n{i}"


class Trial:
    """One column: what the operation has said beforehand, and what it has done."""

    def __init__(self, c: Site, source: Site | None = None) -> None:
        self.c, self.before = c, (source or c).see()
        self.said = dict.fromkeys(BUCKETS, "")
        self.refusals: list[str] = []

    def run(self, line: str, *buckets: str) -> None:
        """buckets: those that it concerns; none means all."""
        p = self.c.quoit(0, *line.split(), "--dry-run")
        check(p.returncode in (OK, REFUSED), f"`{line}` said {p.stdout + p.stderr}")
        yes = [] if line.startswith("restore") else ["--yes"]
        self.c.run(line, *yes, ok=p.returncode)
        said = p.stdout + " ".join(p.stderr.split())
        if p.returncode == REFUSED:
            self.refusals.append(" ".join(said.split()))
            return
        for name in buckets or BUCKETS:
            self.said[name] += said

    def judge(self, column: str, suffix: str = "") -> None:
        after, wrong = self.c.see(suffix), []
        cells = {row[0]: row[1 + COLUMNS.index(column)] for row in ROWS}
        for name, cell in cells.items():
            _, words, read = PROPERTIES[name]
            changed = {b: (read(old), read(after[b])) for b, old in self.before.items()
                       if read(old) != read(after[b])}
            if any(not re.search(words, self.said[b]) for b in changed):
                found = "!"
            else:
                is_refused = any(re.search(words, said) for said in self.refusals)
                found = "t" if changed else "r" if is_refused else "="
            if found != cell:
                wrong.append(f"{name}: {found} instead of {cell} {changed}")
        check(not wrong, "\n".join([*wrong, *self.said.values(), *self.refusals]))
        equal(len(self.refusals), list(cells.values()).count("r"), f"refusals {self.refusals}")


def trial(c: Site) -> Trial:
    c.furnish()
    return Trial(c)


def copies(t: Trial, options: Callable[[str], str]) -> None:
    for name in BUCKETS:
        t.run(f"admin bucket copy {name} {name}2 {options(name)}", name)


def edits(t: Trial, line: str) -> None:
    for name, (_, _, keys) in BUCKETS.items():
        if keys:
            t.run("admin partitions " + line.format(f"{name} {keys}"), name)


def backed_up(c: Site, name: str) -> str:
    c.run(f"backup -q {c.root / name}")
    return str(c.root / name)


# ---- the columns ----


def copy_without_a_switch(c: Site) -> None:
    copies(t := trial(c), lambda _: "--ttl 1h")
    t.judge("copy", "2")


def cutover_to_the_other_kind(c: Site) -> None:
    copies(t := trial(c),
           lambda name: f"--switch --kind {'lww' if 'strong' in BUCKETS[name][0] else 'strong'}")
    t.judge("cutover")


def by_another_scheme(c: Site) -> None:
    copies(t := trial(c), lambda _: "--switch --by range")
    t.judge("by")


def into_a_bucket_that_was_made_by_hand(c: Site) -> None:
    t = trial(c)
    for name in BUCKETS:
        c.run(f"admin bucket create {name}2 --by list")
    copies(t, lambda _: "--switch")
    t.judge("into")


def restore_from_a_cluster_of_one_node(c: Site) -> None:
    with Site(1) as source:
        source.furnish()
        t = Trial(c, source)
        c.empty()
        t.run(f"restore {backed_up(source, 'all')}")
    t.judge("restore")


def one_bucket_is_dropped_and_restored(c: Site) -> None:
    t, folder = trial(c), backed_up(c, "one")
    for name in BUCKETS:
        c.run(f"admin bucket drop {name} --yes")
        t.run(f"restore {folder} -b {name}", name)
    t.judge("one")


def existing_buckets_are_filled_by_a_restore(c: Site) -> None:
    t, folder = trial(c), backed_up(c, "existing")
    c.empty()
    for name, (options, _, keys) in BUCKETS.items():
        c.run(f"admin bucket create {name} {'--by list' if keys else options}")
    t.run(f"restore {folder} --overwrite")
    t.judge("existing")


def split_of_partitions(c: Site) -> None:
    edits(t := trial(c), "split {} --parts 2")
    t.judge("split")


def merge_of_partitions(c: Site) -> None:
    edits(trial(c), "split {} --parts 2")
    edits(t := Trial(c), "merge {}")
    t.judge("merge")


def reopen_after_a_drop(c: Site) -> None:
    edits(t := trial(c), "drop {}")
    edits(t, "open {}")
    t.judge("reopen")


def growth_by_a_node_without_tags(c: Site) -> None:
    t = trial(c)
    t.run(f"admin add {c.newcomer()}")
    t.judge("growth")


def replace_a_lost_node(c: Site) -> None:
    t, new = trial(c), c.newcomer()
    c.stop([3], signal.SIGKILL)
    wait_until("n3 is down", lambda: any(
        (n["node"], n["state"]) == ("n3", "down") for n in c.status(0)["nodes"]))
    t.run(f"admin replace n3 {new}")
    t.run(f"admin replace n3 {new} tag {new} eu hdd")
    t.judge("replace")


CASES = [copy_without_a_switch, cutover_to_the_other_kind, by_another_scheme,
         into_a_bucket_that_was_made_by_hand, restore_from_a_cluster_of_one_node,
         one_bucket_is_dropped_and_restored, existing_buckets_are_filled_by_a_restore,
         split_of_partitions, merge_of_partitions, reopen_after_a_drop,
         growth_by_a_node_without_tags, replace_a_lost_node]


def every_property_has_a_row_and_a_value(c: Site) -> None:
    """A property is a field of a bucket, of its parts, or of what else in the ring names a bucket;
    or an option of quoitd that names a bucket."""
    equal([row[0] for row in ROWS], list(PROPERTIES), "rows")
    equal([case.__name__.split("_")[0] for case in CASES], COLUMNS, "columns")
    check(all(set(row[1:]) <= set("=tr") for row in ROWS), "a cell holds a fault")
    kinds = c.pb.DESCRIPTOR.dependencies[0].message_types_by_name  # of ring.proto
    messages = [kinds["Bucket"], kinds["Policy"], kinds["Index"], kinds["Row"],
                kinds["ArchiveMark"], c.pb.Grant.DESCRIPTOR,
                *(m for m in kinds.values() if "bucket" in m.fields_by_name and m.name != "Deed")]
    options = subprocess.run([c.quoitd, "--help"], capture_output=True, text=True, check=True)
    stored = {f"{m.name}.{field.name}" for m in messages for field in m.fields} - set(own_fields())
    stored.update(re.findall(r"--[a-z-]*bucket[a-z-]*", options.stdout))
    known = " ".join([NO_PROPERTIES, *(p.fields for p in PROPERTIES.values())]).split()
    equal(stored ^ set(known), set(), "fields without a row, or rows without their field")

    c.furnish()
    seen = c.see()
    plain = Seen(c.told("admin bucket show default"), {}, [], [], {}, [], [], "", None)
    equal([name for name, p in PROPERTIES.items()
           if all(p.read(s) == p.read(plain) for s in seen.values())], [], "no bucket has")
    equal(seen["redis"].by_redis, b"v")


if __name__ == "__main__":
    with Site(4) as shared:
        sys.exit(run_all(chosen([every_property_has_a_row_and_a_value, *CASES], sys.argv[3:]),
                         shared))
