#!/usr/bin/python3
"""`quoit admin schema` exports and applies buckets, indexes, limits and roles.

    test_schema.py QUOITD QUOIT [CASE...]       prints TAP
"""

import contextlib
import json
import re
import sys

import rig
import yaml
from harness import check, equal, has, main
from rig.nodes import SOURCE

USAGE, DENIED, REFUSED = 2, 7, 9
COMMON = "--ttl 30d --feed 2d --steward off --split-size 1GiB --split-rate 900"
EVERYTHING = f"""
admin bucket set default --ttl 1500ms
admin bucket create cache --kind strong --redis-database on
admin bucket create tenants --by list --listed de,jp,no --only-listed --kind strong {COMMON}
admin partitions pin tenants de --on eu --lead hdd --yes
admin partitions split tenants jp --parts 3 --yes
admin partitions open tenants --start p --end t --on eu --yes
admin index create open_orders -b tenants --global _key .status --order-by .at --index-on eu
admin index create by_mail -b tenants .mail --global --index-on any
admin limit set tenants de --quota 1GiB
admin limit set tenants --rate 100k --byte-rate 1234567
admin bucket create gaps --by list --listed a,b,c --at m --on eu
admin partitions drop gaps b --yes
admin bucket create hashed --by hash --parts 5 --replicas 1 --on hdd --lead auto
admin index create by_age -b hashed ."first\\u0020name"
admin bucket create uneven --by hash --parts 2
admin bucket create sorted --by range --hex --at 01ff,313233,6e,c3a422
admin partitions drop sorted --start n --end z --yes
admin bucket create events --by time --every year --parts 2 --ahead 1 --keep 900d --cold hdd \
--cold-after 9d --on eu --lead hdd --replicas 2 {COMMON}
admin role add shop read --bucket tenants --prefix de:
admin role grant shop write --bucket tenants --prefix de:
admin role grant shop admin --bucket hashed
admin role add 007 monitor
admin role grant 007 read
admin role add empty
"""
SMALL = """\
buckets:
  shop:
    kind: strong
    by: list
    only-listed: true
    ttl: 30d
    feed: 1d
    partitions:
      - {tenant: acme}
    indexes:
      by_mail: {path: email}
    limits:
      - {tenant: acme, rate: 500}
  events: {by: time, every: day, keep: 90d}
roles:
  app:
    - {allow: "read,write", bucket: shop, prefix: "münchen:"}
"""


@contextlib.contextmanager
def tagged(n=1):
    with rig.cluster(n) as c:
        for i in range(n):
            c.run(f"admin tag n{i} eu hdd")
        yield c


def apply(c, text, *more, **options):
    (c.root / "schema.yaml").write_bytes(text if isinstance(text, bytes) else text.encode())
    return c.run("admin schema apply", c.root / "schema.yaml", *more, **options)


def export(c):
    return c.run("admin schema export")


def definitions(c):
    """As a backup has them, which knows nothing of the schema file."""
    c.run("backup", c.root / "backup")
    manifest = json.loads(next((c.root / "backup").rglob("manifest*")).read_text())
    found = {bucket["name"]: bucket["definition"] for bucket in manifest["buckets"]}
    for definition in found.values():
        definition.get("indexes", []).sort(key=lambda index: index["name"])
    return found


def every_property_survives_export_and_apply():
    with tagged(3) as c, tagged(3) as empty:
        for line in EVERYTHING.strip().splitlines():
            c.run(line)
        second = c.told("admin partitions uneven")["partitions"][1]["partition"]
        c.run(f"admin partitions pin uneven --partition {second} --on eu --yes")
        text = export(c)
        table = (SOURCE / "proto/wire/steward_policy.h").read_text()
        for name in re.findall(r'OPT_\w+, "([\w-]+)"', table):
            has(text, f"\n    {name}: ")
        equal(list(yaml.safe_load(text)["roles"]), ["007", "empty", "shop"], "for another reader")

        before = export(empty)
        has(apply(empty, text, "--dry-run"), "create bucket tenants: strong, by list")
        equal(export(empty), before, "after a dry run")
        apply(empty, text, "--yes")
        equal(export(empty), text)
        equal(definitions(empty), definitions(c))
        for cluster in c, empty:
            has(apply(cluster, text), "Nothing to change")


def it_changes_what_differs_and_drops_nothing():
    with tagged() as c:
        apply(c, SMALL)
        c.run("admin partitions open shop bolt --on hdd --yes")
        c.run("put -b shop bolt:k v")
        grown = SMALL.replace("{tenant: acme}", "{tenant: acme, on: eu, parts: 2}\n"
                                                "      - {tenant: cog, on: eu}")
        grown = grown.replace("feed: 1d", "feed: 2d").replace("90d", "1y").replace("500", "600")
        told = json.loads(apply(c, grown, "-o", "json"))
        equal((told["done"], told["kept"]), (6, ["1 tenant of shop"]), told)
        c.run("put -b shop cog:k v")
        has(apply(c, grown), "Nothing to change")
        has(export(c), "- {tenant: acme, on: eu, parts: 2}\n      - {tenant: bolt, on: hdd}\n")

        before = export(c)
        bare = "buckets:\n  shop: {kind: strong, by: list, only-listed: true, ttl: 30d, feed: 2d}\n"
        has(apply(c, bare), "kept: 3 tenants of shop; index by_mail of shop; 1 limit of shop; "
                            "bucket events; role app.")
        equal(export(c), before)


def bounds_and_pins_are_added_to_a_bucket_in_use():
    with tagged() as c:
        for by in "range", "list":
            apply(c, f"buckets:\n  {by}: {{by: {by}}}\n")
            c.run(f"put -b {by} h:1 v")
            text = (f"buckets:\n  default:\n    kind: lww\n  {by}:\n    kind: lww\n    by: {by}\n"
                    "    partitions:\n      - {start: g, on: eu}\n      - {start: m}\n"
                    + "      - {tenant: x, parts: 4}\n      - {tenant: z}\n" * (by == "list"))
            apply(c, text)
            has(export(c), text[text.index(f"  {by}:"):])
            has(apply(c, text), "Nothing to change")
            equal(c.run(f"get -b {by} h:1"), "v")


def parts_only_multiply_and_what_stays_is_named():
    def hashed(settings, **options):
        return apply(c, f"buckets:\n  h: {{by: hash, {settings}}}\n", **options)

    with tagged() as c:
        hashed("parts: 4, lead: eu")
        has(hashed("parts: 6, lead: eu", ok=REFUSED), "choose a multiple of 4")
        has(hashed("parts: 2"), "the 4 parts of all keys of h; the lead eu of all keys of h")
        hashed("parts: 8, lead: eu")
        has(export(c), "parts: 8")
        apply(c, "buckets:\n  r: {by: hash, replicas: 5}\n")
        has(apply(c, "buckets:\n  r: {by: hash}\n"), "kept: the 5 replicas of all keys of r;")


def what_deletes_or_revokes_needs_yes():
    with tagged() as c:
        pinned = SMALL.replace("{tenant: acme}", "{tenant: acme, on: eu}")
        has(apply(c, pinned), "tenant acme, on eu")
        before = export(c)
        for old, new in (("keep: 90d", "keep: 89d"), ("ttl: 30d", "ttl: 1d"),
                         ("    feed: 1d\n", ""), ("on: eu", "on: hdd"), ('"read,write"', "read")):
            risky = pinned.replace(old, new).replace("buckets:\n", "buckets:\n  harmless:\n")
            has(apply(c, risky, ok=USAGE), "--yes")
            has(apply(c, risky, "--dry-run"), "  ! ")
            c.asks(f"admin schema apply {c.root}/schema.yaml", "also those marked with !?", "n")
            equal(export(c), before, new)
        apply(c, risky, "--yes")
        has(export(c), "{allow: read, bucket: shop")


def what_cannot_be_done_stops_it_before_any_change():
    with tagged() as c:
        apply(c, SMALL)
        before = export(c)
        for old, new, words in (
                ("kind: strong", "kind: lww", "bucket copy"), ("every: day", "every: hour", "copy"),
                ("path: email", "path: phone", "another definition"),
                ("{tenant: acme}", "{tenant: acme, on: mars}", "tag mars"),
                ("  events:", "  pinned: {by: hash, on: mars}\n  events:", "too few nodes"),
                ("every: day", "every: day, on: mars", "too few nodes"),
                ("indexes:\n", "indexes:\n      i: {path: a, global: true, index-on: mars}\n",
                 "too few nodes"),
                ("  events:", "  many: {by: hash, parts: 16384}\n  events:", "has room for"),
                ("bucket: shop", "bucket: shoq", "shoq, which does not exist")):
            text = SMALL.replace(old, new).replace("buckets:\n", "buckets:\n  early:\n")
            said = apply(c, text, "--yes", ok=REFUSED)
            has(said, words)
            has(said, "nothing was changed")
        equal(export(c), before)


def a_mistake_is_named_with_its_line():
    with rig.cluster(1) as c:
        for old, new, line, words in (
                ("kind:", "knid:", 3, "`kind` may be meant"), ("buckets:", "bucket:", 1, "buckets"),
                ("only-listed", "only_listed", 5, "`only-listed` may be meant"),
                ("by: list", "bye: list", 4, "`by` may be meant"),
                ("rate: 500", "speed: 500", 13, "The keys here are"),
                ("ttl: 30d", "ttl: 30", 6, "with its unit"), ("ttl: 30d", "ttl:", 6, "one value"),
                ("ttl: 30d", "keep: 30d", 6, "`by: time`"), ("feed: 1d", "ttl: 1d", 7, "twice"),
                ("kind: strong", "kind: Strong", 3, "lww or strong"),
                ("    ttl", "\tttl", 6, "tabs"), ("    ttl", "\u00a0" * 4 + "ttl", 6, "no-break"),
                ('"münchen:"', "“münchen”", 17, "typographic"),
                ('"read,write"', "read,write", 17, "unknown key `write`"),
                ("bucket: shop, ", "", 17, "all-buckets"), ("  app:", "  admin:", 16, "built in"),
                ("path: email", "path: [a, b]", 11, "global"), ("email", "a..b", 11, "fields"),
                ("{tenant: acme}", '{tenant: "acme:"}', 9, "without ':'"),
                ("every: day, ", "", 14, "needs `every`"), ("roles:", "---\nroles:", 15, "second"),
                ("keep: 90d", "keep: 1d, cold: hdd, cold-after: 2d", 14, "shorter"),
                (SMALL, "", 1, "neither"), (SMALL, "- 1", 1, "mapping"),
                ("kind:", '"\\e[2J":', 3, "\\x1b")):
            said = apply(c, SMALL.replace(old, new), ok=USAGE)
            has(said, f"schema.yaml:{line}: ")
            has(said, words)
        has(apply(c, SMALL.encode("cp1252"), ok=USAGE), "schema.yaml:17: this is not UTF-8")
        has(c.run("admin schema apply", c.root / "none", ok=USAGE), "No such file")
        equal(export(c), "buckets:\n  default:\n    kind: lww\n")

        apply(c, SMALL)
        for encoding in "utf-8", "utf-8-sig", "utf-16":
            has(apply(c, SMALL.replace("\n", "\r\n").encode(encoding)), "Nothing to change")
        has(c.run("admin schema apply -", stdin=SMALL), "Nothing to change")


def it_needs_an_administrator():
    with rig.cluster(1, tls=True) as c:
        c.add_user("ann", roles=["reader"])
        p = c.quoit(0, "admin", "schema", "export", user="ann")
        equal((p.returncode, p.stdout), (DENIED, ""), p.stderr)
        check("admin permission" in p.stderr, p.stderr)


if __name__ == "__main__":
    main([parts_only_multiply_and_what_stays_is_named,
          every_property_survives_export_and_apply, it_changes_what_differs_and_drops_nothing,
          bounds_and_pins_are_added_to_a_bucket_in_use, a_mistake_is_named_with_its_line,
          what_deletes_or_revokes_needs_yes, what_cannot_be_done_stops_it_before_any_change,
          it_needs_an_administrator], sys.argv[3:])
