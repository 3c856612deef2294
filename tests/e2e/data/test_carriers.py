#!/usr/bin/python3
"""What backup, restore, `bucket copy --switch` and mirror do with each field of the ring.

    test_carriers.py QUOITD QUOIT [NAME...]       prints TAP

Every field of the ring, of its access value and of their messages stands in one row of HELD, or in
OWN. The first case checks that without a node. The others give a cluster a value for each row of
HELD, run one carrier, and read the value where it has arrived. A row has a cell for each carrier:

    =   it is carried; a mirror also follows its changes
    c   a mirror gives it to a bucket that it creates; after that, each cluster has its own
    t   it is not carried, and the output says so in the row's `words`
    r   the carrier refuses a bucket that has it
    -   this carrier has nothing to do with it
"""

import sys
from collections.abc import Callable
from typing import Any, NamedTuple

import rig
from backup_folder import part
from harness import check, chosen, equal, has, run_all
from two_clusters import run_mirror

CARRIERS = ["backup", "restore", "copy", "mirror"]
# What cannot be changed later, or is only carried to a new bucket.
BUCKETS = {
    "tenants": "--by list --listed eu,us --only-listed --kind strong --lead eu",
    "single": "--by hash --parts 2",
    "events": "--by time --every year",
    "redis-1": "--kind strong",
}
CHANGES = """
admin bucket set tenants --ttl 30d
admin bucket set tenants --feed 2d
admin bucket set single --steward off --split-size 1GiB --split-rate 900
admin bucket set events --parts 2 --ahead 3 --keep 36000d --cold hdd --cold-after 35000d
admin bucket set events --on eu --lead hdd --replicas 2
admin bucket set redis-1 --redis-database on
admin partitions open tenants asia --yes
admin partitions pin tenants eu --on eu --replicas 4 --yes
admin index create by_mail -b tenants .mail --global --index-on eu --no-wait
admin limit set tenants eu --quota 1GiB
admin limit set single --quota 1GiB --rate 100k --byte-rate 1GB
admin role add shop read --bucket tenants --prefix eu:
admin user grant ann shop
admin user limit ann 77
admin limit set --of-user ann --rate 500
admin trash --grace 2d
admin heal --after 2h
admin balance --auto on --by size --budget 3GiB --yes
admin balance --lead eu --yes
"""


class Site(rig.Cluster):
    def __init__(self) -> None:
        super().__init__(1, tls=True)

    def form(self) -> None:
        super().form()
        self.run("admin tag n0 eu hdd --yes")
        (self.root / "password").write_text("open sesame")

    def create_buckets(self) -> None:
        for name, options in BUCKETS.items():
            self.run(f"admin bucket create {name} {options} --feed 1d")
        self.run("put -b events 2019:1 v")
        self.run("admin partitions drop events 2019 --yes")

    def change(self) -> None:
        self.run("put -b events 2020:1 v")
        self.run("archive -b events --older-than 1d", self.root / "archive")
        self.run("admin user add ann --new-password-file", self.root / "password")
        self.run("cert revoke --yes --dir", self.root / "none", self.folder_of("eve") / "tls.crt")
        for line in CHANGES.strip().splitlines():
            self.run(line)
        self.run("admin bucket create moved --by list --feed 1d")
        with self.client() as root:
            root.call(standby={  # as a switchover to a third cluster leaves it
                "order": "STANDBY_SET", "state": "STANDBY_FOLLOWING", "peer": 1, "primary": b"c:1",
                "targets": [{"bucket": root.bucket("LIST")[b"moved"], "prefix": b"acme"}]})
            root.bucket("SET_RESTORING", b"single", is_restoring=True)
        self.settle()

    def items(self, line: str, member: str) -> list[dict[str, Any]]:
        """Without what belongs to other buckets than BUCKETS."""
        return [item for item in self.told(line)[member]
                if item.get("bucket") in (None, *BUCKETS)]


Read = Callable[[Site], object]


def listed(line: str, member: str, names: str, only: str = "") -> Read:
    """Some members of each item of a list; with `only`, of the items in which that is set."""
    return lambda c: sorted({str([item.get(name) for name in names.split()])
                             for item in c.items(line, member) if not only or item.get(only)})


def of_buckets(name: str) -> Read:
    return listed("admin bucket list", "buckets", f"bucket {name}")


def of_policies(names: str) -> Read:
    return lambda c: {b["bucket"]: [b["policy"][name] for name in names.split()]
                      for b in c.items("admin bucket list", "buckets") if b["policy"]}


def of_tenants(name: str) -> Read:
    return lambda c: {p["keys"]: p[name] for p in c.items("admin partitions", "partitions")
                      if p["bucket"] == "tenants"}


def of_status(name: str) -> Read:
    return lambda c: c.told("admin status")[name]


def of_definition(bucket: str, name: str) -> Read:
    """For what only a backup shows."""
    def read(c: Site) -> object:
        folder = rig.scratch() / "look"
        return c.quoit(0, "backup", "-b", bucket, folder).returncode or \
            part(folder, 1, bucket)["definition"][name]
    return read


def logs_in(c: Site) -> object:
    return c.quoit(0, "--user", "ann", "--password-file", c.root / "password", "whoami",
                   user=None).returncode


class Row(NamedTuple):
    cells: str  # for CARRIERS
    fields: str  # `Message.*` is not allowed here: each field needs its decision
    read: Read
    words: str = ""


HELD = {
    "buckets": Row("= = = =", "Ring.definitions Bucket.name Bucket.kind", of_buckets("kind")),
    "scheme": Row("= = = =", "Bucket.policy Policy.every", of_policies("every")),
    "ttl": Row("= = = =", "Bucket.ttl_ms", of_buckets("ttl_ms")),
    "feed": Row("= = = =", "Bucket.feed_ms", of_buckets("feed_ms")),
    "redis": Row("= = = =", "Bucket.is_redis", of_buckets("redis_database")),
    "partly restored": Row("- - = =", "Bucket.is_restoring", of_buckets("restoring")),
    "steward": Row("= = = =", "Policy.is_manual Policy.split_bytes Policy.split_rate",
                   of_policies("steward split_bytes split_rate")),
    "periods": Row("= = = =", "Policy.parts Policy.ahead Policy.cold Policy.cold_after_ms "
                   "Policy.tag Policy.replicas Policy.lead",
                   of_policies("parts ahead cold cold_after_ms tag replicas lead")),
    "keep": Row("= t = =", "Policy.keep_ms", of_policies("keep_ms"), "set events --keep 36000d"),
    "dropped periods": Row("= = = =", "Policy.on_demand", of_definition("events", "on_demand")),
    "archived periods": Row("= = = =", "Policy.archived ArchiveMark.first ArchiveMark.end "
                            "ArchiveMark.id", of_definition("events", "archived")),
    "bounds": Row("= = = c", "Bound.low Bound.is_auto",
                  listed("admin partitions", "partitions", "bound_by", "bound_by")),
    "closed keys": Row("= = = =", "Ring.bounds Bound.bucket Bound.partition", of_tenants("closed")),
    "pins": Row("= = = =", "Ring.rows Row.tag", of_tenants("tag")),
    "replicas": Row("= = = =", "Row.n_replicas", of_tenants("replicas")),
    "leads": Row("= = = c", "Row.lead Row.is_auto_lead", of_tenants("lead")),
    "indexes": Row("= = = =", "Bucket.indexes Index.name Index.path Index.entries Index.on",
                   listed("admin index list", "indexes", "bucket index path kind index_on")),
    "limits": Row("= = = =", "Ring.limits Limit.bucket Limit.first_part Limit.quota_bytes "
                  "Limit.rate Limit.byte_rate",
                  listed("admin limit list", "limits",
                         "bucket first_part quota_bytes rate byte_rate", "bucket")),
    "moved tenants": Row("= = r =", "Ring.write_fences WriteFence.bucket WriteFence.prefix "
                         "WriteFence.primary",
                         lambda c: [s for s in c.told("admin status")["standbys"] if s["prefix"]]),
    "limits of users": Row("= = - =", "Limit.user",
                           listed("admin limit list", "limits", "user rate", "user")),
    "users": Row("= = - =", "Ring.access Access.users User.name User.roles User.connections",
                 listed("admin user list", "users", "user roles connections")),
    "passwords": Row("= = - =", "User.password Password.cost Password.salt Password.hash", logs_in),
    "roles": Row("= = = =", "Access.roles Role.name Role.grants Grant.rights Grant.bucket "
                 "Grant.prefix", lambda c: c.run("admin role list")),
    "revoked keys": Row("= = - =", "Access.revoked RevokedKey.key RevokedKey.name "
                        "RevokedKey.expires_ms", lambda c: c.items("admin user list", "revoked")),
    "trash": Row("= = - =", "Ring.trash_ms", of_status("trash_ms")),
    "self-healing": Row("= t - t", "Ring.heal_after_ms", of_status("heal_after_ms"),
                        "quoit admin heal --after 2h"),
    "automatic balance": Row("= t - t", "Ring.auto_balance AutoBalance.by AutoBalance.budget_bytes",
                             of_status("auto_balance"),
                             "quoit admin balance --auto on --by size --budget 3221225472"),
    "lead": Row("= t - t", "Ring.lead", of_status("lead"), "quoit admin balance --lead eu"),
}

# What no carrier takes along, by its reason. `Message.*` stands for a message that is wholly so.
OWN = {
    "the cluster's machines, and where replicas are stored on them": """
        Ring.members Member.* Ring.voters Ring.n_partitions Ring.n_replicas Ring.n_slots
        Ring.has_regions Ring.level Ring.fence Ring.primary Ring.slot_member Ring.slot_incarnation
        Ring.slot_state Ring.placed Placed.* Row.band Row.first_band Row.fact Ring.last_fact
        Access.tokens JoinToken.*""",
    "identities, counters and secrets, which mean nothing in another cluster": """
        Ring.epoch Ring.cluster_id Ring.token_seed Ring.token_secret Ring.buckets Ring.dropped
        Ring.next_incarnation Ring.next_bucket Ring.next_area Ring.next_index Bucket.id Bucket.feed
        Bucket.base_bucket Index.id Limit.id Row.area Row.feed_area Access.cursor_key
        Access.n_changes Access.change_ids Access.is_excerpt""",
    "work that is under way": """
        Ring.step_kind Ring.step_partition Ring.step_slot Ring.step_member Ring.step_incarnation
        Ring.drops Drop.* Bucket.pause Pause.* Bound.is_leaving Row.waits_for Row.obstacle
        Row.is_warm AutoBalance.spent_bytes AutoBalance.spent_epoch""",
    "the cluster's history": """
        Ring.jobs Job.* Ring.deeds Deed.* Bucket.formers Bucket.switched Bucket.dropped_hlc
        Bucket.backup_ms Row.born_hlc Row.open_epoch Row.cut_epoch Row.lead_moved_ms
        Row.loss_epoch Bucket.restore_point_ms Access.dropped DroppedName.* Access.forgotten_ms""",
    "what is in the trash counts as dropped; a standby puts mirrored drops into its own": """
        Ring.trash Trashed.* Bucket.trashed Row.trashed""",
    "the cluster's role for some keys, and the fence of an archiver that is at work": """
        WriteFence.generation WriteFence.low WriteFence.high WriteFence.is_confirmed
        WriteFence.state WriteFence.since WriteFence.peer WriteFence.mirror WriteFence.reported_ms
        WriteFence.caught_up_ms WriteFence.complete_ms WriteFence.ends_mirror
        WriteFence.stopped_ms""",
}


def fields_of(message: Any) -> set[str]:
    """Also those of the messages in it."""
    return {name for field in message.fields for name in (
        f"{message.name}.{field.name}",
        *(fields_of(field.message_type) if field.message_type else ()))}


def ring_fields() -> set[str]:
    pb = rig.schemas()
    return fields_of(pb.DESCRIPTOR.dependencies[0].message_types_by_name["Ring"]) | \
        fields_of(pb.Access.DESCRIPTOR)


def own_fields() -> list[str]:
    stored = sorted(ring_fields())
    return [field for name in " ".join(OWN.values()).split() for field in (
        [f for f in stored if f.startswith(name[:-1])] if name.endswith(".*") else [name])]


def every_field_has_a_row() -> None:
    named = own_fields() + " ".join(row.fields for row in HELD.values()).split()
    equal(ring_fields() - set(named), set(), "fields that are neither in HELD nor in OWN")
    equal(set(named) - ring_fields(), set(), "fields that the ring does not have")
    equal({name for name in named if named.count(name) > 1}, set(), "fields with two rows")
    for name, row in HELD.items():
        backup, restore, copy, mirror = row.cells.split()
        check({restore, copy} <= set("=tr-") and mirror in "=ct-", f"{name}: an unknown cell")
        equal(backup, "-" if restore == "-" else "=", f"{name}: a restore shows that a backup has")
        equal("t" in row.cells, bool(row.words), f"{name}: words")


def values(c: Site, carrier: str, cells: str) -> dict[str, object]:
    """Of the rows that have one of these cells."""
    return {name: row.read(c) for name, row in HELD.items()
            if row.cells.split()[CARRIERS.index(carrier)] in cells}


def judge(carrier: str, before: dict[str, object], target: Site, said: str) -> None:
    wrong = []
    for name, value in before.items():
        row = HELD[name]
        is_told = row.cells.split()[CARRIERS.index(carrier)] == "t"
        if is_told:
            has(said, row.words)
        if ((now := row.read(target)) == value) == is_told:
            wrong.append(f"{name}: {value} has become {now}")
    check(not wrong, "\n".join([*wrong, said]))


def a_backup_is_restored_into_another_cluster() -> None:
    with Site() as a, Site() as b:
        a.create_buckets()
        a.change()
        before = values(a, "restore", "=t")
        equal([name for name, value in values(b, "restore", "=t").items() if value == before[name]],
              [], "rows that have no value")
        a.run("backup", a.root / "all")
        p = b.quoit(0, "restore", a.root / "all")
        equal(p.returncode, 0, p.stderr)
        judge("restore", before, b, p.stderr)


def each_bucket_is_copied_and_cut_over() -> None:
    with Site() as c:
        c.create_buckets()
        c.change()
        before = values(c, "copy", "=t")
        said = [c.run(f"admin bucket copy {name} old-{name} --switch --yes --kind",
                      "strong" if "strong" in options else "lww")
                for name, options in BUCKETS.items()]
        judge("copy", before, c, "".join(said))


def a_mirror_creates_the_buckets() -> None:
    with Site() as a, Site() as b:
        a.create_buckets()
        a.change()
        said = run_mirror(a, b, "--once")
        judge("mirror", values(a, "mirror", "=ct"), b, said)


def a_mirror_follows_changes_up_to_a_switchover() -> None:
    with Site() as a, Site() as b:
        a.create_buckets()
        run_mirror(a, b, "--once")
        a.change()
        before = values(a, "mirror", "=t")
        judge("mirror", before, b, run_mirror(a, b, "--switch", "--yes"))


def the_trash_is_never_shortened_and_one_bucket_changes_no_setting() -> None:
    grace = of_status("trash_ms")
    with Site() as a, Site() as b:
        a.run("admin bucket create s")
        a.run("admin trash --grace 2d")
        a.run("backup", folder := a.root / "all")
        b.run("restore -b s --as t", folder)
        has(b.quoit(0, "restore", folder, "--dry-run").stderr, "the backup's grace period of 2 d")
        has(run_mirror(a, b, "-b", "s", "--once"), "quoit admin trash --grace 2d")
        equal(grace(b), None)
        b.run("admin trash --grace 3d")
        run_mirror(a, b, "--once")
        equal(grace(b), 3 * 86400000)
        a.run("admin trash --grace off")
        a.run("restore --missing", folder)
        equal(grace(a), None, "in the cluster of the backup")


CASES = [every_field_has_a_row, a_backup_is_restored_into_another_cluster,
         each_bucket_is_copied_and_cut_over, a_mirror_creates_the_buckets,
         a_mirror_follows_changes_up_to_a_switchover,
         the_trash_is_never_shortened_and_one_bucket_changes_no_setting]

if __name__ == "__main__":
    sys.exit(run_all(chosen(CASES, sys.argv[3:])))
