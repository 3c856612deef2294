"""state: what the model knows of the clusters, and which of it an operator can see. Pure.

A key is TENANT:NAME. Where the manual leaves a record's value open, the model holds a OneOf until
the record has been read.
"""

from copy import deepcopy
from dataclasses import dataclass, field
from typing import NamedTuple

TENANTS = ("acme", "kiwi", "zeta")
ACCOUNT = "account"  # the name of the keys that transfers change
WRITABLE, READ_ONLY, CLOSED = "writable", "read-only", "closed"


class OneOf(frozenset):
    """The values that a record may have. None: it may be absent."""


def values_of(value):
    return value if isinstance(value, OneOf) else {value}


def tenant_of(key):
    return key.partition(":")[0]


def a(kind):
    return field(default_factory=kind)


@dataclass
class Bucket:
    is_strong: bool = False
    has_tenants: bool = False  # it is a list bucket, whose tenants can be dropped and moved
    records: dict = a(dict)
    deleted: set = a(set)      # keys of which a backup may hold a tombstone
    closed: set = a(set)       # dropped tenants
    trash: dict = a(dict)      # dropped tenant: its records, and whether it had moved away
    readers: set = a(set)      # roles with a grant on it
    source: int = 0            # the identity of the cluster whose standby it is
    was_promoted: bool = False
    moved: dict = a(dict)      # tenant: the identity of the cluster to which it has moved
    unfilled: set = a(set)     # moved tenants that a restore has created without their records
    stranded: dict = a(dict)   # writes at `one` that only a node which is down has

    def set(self, key, *values):
        """None deletes. With several values, the record may have any of them."""
        self.stranded.pop(key, None)
        self.records[key] = values[0] if len(set(values)) == 1 else OneOf(values)
        if None in values:
            self.deleted.add(key)
        if self.records[key] is None:
            del self.records[key]

    def of(self, tenant):
        """The tenant's records; for None, all."""
        return {k: v for k, v in self.records.items() if tenant in (None, tenant_of(k))}

    def access(self, tenant):
        if tenant in self.closed:
            return CLOSED
        return READ_ONLY if self.source or tenant in self.moved else WRITABLE


@dataclass
class Cluster:
    identity: int
    buckets: dict = field(default_factory=lambda: {"default": Bucket()})
    has_trash: bool = False
    trash: dict = a(dict)         # name: the bucket that was last dropped under it
    has_more_trash: bool = False  # drops that the model does not track, such as a mirror's
    roles: set = a(set)
    users: dict = a(dict)         # name: roles
    dismissed: dict = a(dict)     # user or role: when it was dropped, on World.clock
    lacks_node: bool = False
    is_full: bool = False

    def is_in_use(self):
        return bool(self.users or self.roles or any(b.records for b in self.buckets.values()))

    def with_trash(self):
        return [*self.buckets.values(), *self.trash.values()]


@dataclass
class World:
    clusters: dict      # by name
    mirror: tuple = ()  # the names of the source and the target of a mirror that keeps running
    clock: int = 0      # counts commands


class Image(NamedTuple):
    """What a run, a restore point or a snapshot holds."""
    cluster: Cluster
    clock: int


def image_of(world, name):
    return Image(deepcopy(world.clusters[name]), world.clock)


class Fact(NamedTuple):
    cluster: str
    kind: str  # bucket, tenant, record, grant, role, user or setting
    name: str
    bucket: str = ""

    def __str__(self):
        return f"{self.cluster}: {self.kind} {self.name}" + (self.bucket and f" in {self.bucket}")


def facts_of(name, cluster):
    """{Fact: value} for all that an operator can see. What does not exist has no fact."""
    facts = {Fact(name, "setting", "trash"): "on" if cluster.has_trash else "off"}
    facts |= {Fact(name, "role", role): "present" for role in cluster.roles}
    facts |= {Fact(name, "user", user): sorted(roles) for user, roles in cluster.users.items()}
    for title, bucket in cluster.buckets.items():
        facts[Fact(name, "bucket", title)] = "strong" if bucket.is_strong else "lww"
        facts |= {Fact(name, "tenant", t, title): bucket.access(t) for t in TENANTS}
        facts |= {Fact(name, "record", k, title): v for k, v in bucket.records.items()}
        facts |= {Fact(name, "grant", role, title): "read" for role in bucket.readers}
    return facts
