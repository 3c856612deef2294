"""model: what each command promises, according to the manual. Pure: no process, clock or rig.

A promise is a function that changes a copy of the world as the command must, if it exits with 0.
`refuse_if` says when the command must refuse, and change nothing. `may_refuse_if` and `any_of` mark
what the manual leaves open; `outcomes` tries every such choice.

    for outcome in outcomes(world, write, "A", "shop", {"acme:1": "anvil"}): ...
"""

from collections import namedtuple
from copy import deepcopy

from state import ACCOUNT, READ_ONLY, WRITABLE, Bucket, Cluster, tenant_of, values_of

DONE, PARTLY_DONE, REFUSED = "done", "partly done", "refused"
ANY_CLUSTER = 0  # the home of a moved tenant whose old copy has been in the trash


class Refusal(Exception):
    pass


class Outcome:
    """One way in which a command may end."""

    def __init__(self, world, promise, choices):
        self.world, self.promise, self.end, self.why = world, promise, DONE, ""
        self.names = set()     # what its output must name
        self.exported = set()  # (bucket, key, value) that it must have saved in files
        self.choices, self.made, self.untried = list(choices), [], []

    def __getitem__(self, name):
        return self.world.clusters[name]

    def any_of(self, options):
        if len(self.made) == len(self.choices):
            self.untried += [[*self.made, i] for i in range(1, len(options))]
            self.choices.append(0)
        self.made.append(self.choices[len(self.made)])
        return options[self.made[-1]]

    def maybe(self):
        return self.any_of([False, True])

    def refuse_if(self, condition, why):
        if condition:
            raise Refusal(why)

    def may_refuse_if(self, condition, why):
        self.refuse_if(condition and self.maybe(), why)

    def bucket(self, cluster, name):
        self.refuse_if(name not in self[cluster].buckets, f"there is no bucket {name}")
        return self[cluster].buckets[name]


def outcomes(world, promise, *args, **options):
    found, untried = [], [[]]
    while untried:
        o = Outcome(deepcopy(world), promise, untried.pop())
        o.world.clock += 1
        try:
            promise(o, *args, **options)
        except Refusal as refusal:
            o.world, o.end, o.why = deepcopy(world), REFUSED, str(refusal)
        found.append(o)
        untried += o.untried
    return found


def nothing(_):
    """For commands that change nothing, and for restarts."""


# ---- records

def write(o, cluster, name, changes):
    """changes: {key: value, or None to delete it}, all of one tenant."""
    bucket, tenant = o.bucket(cluster, name), tenant_of(min(changes))
    if any(changes.values()):
        o.refuse_if(bucket.access(tenant) != WRITABLE, f"{tenant} is {bucket.access(tenant)}")
        o.may_refuse_if(o[cluster].is_full, "the disk is full")
    o.refuse_if(bucket.access(tenant) == READ_ONLY, f"{tenant} is read-only")
    o.may_refuse_if(tenant in bucket.closed, "there is nothing to delete")
    for key, value in changes.items():
        bucket.set(key, value)


def delete_tenant(o, cluster, name, tenant):
    bucket = o.bucket(cluster, name)
    if bucket.of(tenant):
        write(o, cluster, name, dict.fromkeys(bucket.of(tenant)))
    o.may_refuse_if(bucket.access(tenant) != WRITABLE, "there is nothing to delete")


def transfer(o, cluster, amounts):
    """amounts: {(bucket, tenant): what its account gains}."""
    for (name, tenant), amount in amounts.items():
        key = f"{tenant}:{ACCOUNT}"
        balance = int(o.bucket(cluster, name).records.get(key, 0))
        write(o, cluster, name, {key: str(balance + amount)})


# ---- drops and the trash

def create_bucket(o, cluster, name, is_strong, has_tenants):
    o.may_refuse_if(name in o[cluster].buckets, "it exists")
    o[cluster].buckets.setdefault(name, Bucket(is_strong, has_tenants))


def set_trash(o, cluster, is_on):
    o[cluster].has_trash = is_on


def drop_bucket(o, cluster, name, is_final):
    c, bucket = o[cluster], o.bucket(cluster, name)
    o.refuse_if(bucket.source or name == "default", "it is a standby, or the default bucket")
    del c.buckets[name]
    if c.has_trash and not is_final:
        bucket.moved = dict.fromkeys(bucket.moved, ANY_CLUSTER)
        c.has_more_trash |= name in c.trash
        c.trash[name] = bucket


def undrop_bucket(o, cluster, name):
    """It returns with every write and its grants."""
    c = o[cluster]
    o.refuse_if(name in c.buckets or name not in c.trash, "its name is taken, or it is erased")
    c.buckets[name] = c.trash.pop(name)


def drop_tenant(o, cluster, name, tenant, is_final):
    bucket = o.bucket(cluster, name)
    o.refuse_if(bucket.source, "it is a standby")
    has_moved = bucket.moved.pop(tenant, None) is not None
    if o[cluster].has_trash and not is_final:
        bucket.trash[tenant] = bucket.of(tenant), has_moved
    for key in [*bucket.of(tenant), *(k for k in bucket.stranded if tenant_of(k) == tenant)]:
        bucket.set(key, None)
    bucket.closed.add(tenant)


def undrop_tenant(o, cluster, name, tenant):
    bucket = o.bucket(cluster, name)
    o.refuse_if(bucket.source or tenant not in bucket.trash, "it is a standby, or erased")
    records, has_moved = bucket.trash.pop(tenant)
    bucket.records |= records
    if has_moved:
        bucket.moved[tenant] = ANY_CLUSTER
    bucket.closed.remove(tenant)


def open_tenant(o, cluster, name, tenant):
    bucket = o.bucket(cluster, name)
    o.refuse_if(bucket.source or tenant in bucket.trash, "it is a standby, or in the trash")
    o.may_refuse_if(o[cluster].has_more_trash, "it may be in the trash")
    bucket.closed.remove(tenant)


# ---- users

def add_user(o, cluster, user, role):
    o.refuse_if(role not in o[cluster].roles, "there is no such role")
    o.refuse_if(o[cluster].users.setdefault(user, {role}) != {role}, "it exists")


def add_role(o, cluster, role):
    o.may_refuse_if(role in o[cluster].roles, "it exists")
    o[cluster].roles.add(role)


def drop_user(o, cluster, user):
    o.refuse_if(o[cluster].users.pop(user, None) is None, "there is no such user")
    o[cluster].dismissed[user] = o.world.clock


def drop_role(o, cluster, role):
    c = o[cluster]
    o.refuse_if(role not in c.roles, "there is no such role")
    o.may_refuse_if(any(role in roles for roles in c.users.values()), "a user has it")
    for roles in c.roles, *c.users.values(), *(b.readers for b in c.with_trash()):
        roles.discard(role)
    c.dismissed[role] = o.world.clock


def grant(o, cluster, role, name):
    o.refuse_if(role not in o[cluster].roles, "there is no such role")
    o.bucket(cluster, name).readers.add(role)


def revoke(o, cluster, role, name):
    """Also on a bucket in the trash, or an undrop would revive the grant."""
    c = o[cluster]
    granted = [b for b in (c.buckets.get(name), c.trash.get(name)) if b and role in b.readers]
    o.refuse_if(not granted, "there is no such grant")
    for bucket in granted:
        bucket.readers.remove(role)


def set_grants(cluster, role, origin):
    """Grants follow bucket names."""
    for bucket in cluster.with_trash():
        bucket.readers.discard(role)
    for name, bucket in cluster.buckets.items():
        if name in origin.buckets and role in origin.buckets[name].readers:
            bucket.readers.add(role)


# ---- backups

def back_up(o, cluster, is_consistent):
    """A mirror applies transactions key by key, so a standby may hold part of one."""
    standbys = [b for b in o[cluster].buckets.values() if b.source or b.moved]
    if is_consistent and standbys and (any(b.is_strong and b.source for b in standbys)
                                       or o.maybe()):
        o.end, o.why = PARTLY_DONE, "a run of a standby is kept as torn"


def restore(o, cluster, images, mode=None, name=None, new_name=None, tenant=None, newest=None,
            has_users=False, is_per_key=False, gaps=()):
    """images: the states that the run or restore point may stand for. mode: "missing", "overwrite"
    or "replace". newest: the image of the newest run, which has the users and settings.
    gaps: the buckets that `backup --list` shows as missing at that time."""
    c = o[cluster]
    o.refuse_if(not images, "the backup lacks that time")
    whole = o.any_of(images).cluster
    o.refuse_if(name and name not in whole.buckets, "the backup lacks the bucket")
    is_in_use = mode or c.users or c.buckets.keys() - whole.buckets.keys()
    for title in [name] if name else whole.buckets:
        o.may_refuse_if(title in gaps, f"the backup has a gap in {title}")
        saved = [image.cluster.buckets[title] for image in images]
        records = {}  # accounts come from one instant, and any other key from any
        for key in {key for bucket in saved for key in bucket.of(tenant)}:
            is_whole = key.endswith(ACCOUNT) and not is_per_key
            origins = [whole.buckets[title]] if is_whole else saved
            records[key] = {bucket.records.get(key) for bucket in origins}
        o.refuse_if(tenant and not records, "the backup has no record of the tenant")
        o.may_refuse_if(tenant and all(None in v for v in records.values()), "it may have none")
        bucket = prepare_bucket(o, cluster, new_name or title, saved[-1], mode, tenant)
        was_empty = not bucket.of(tenant)
        filled = {t: bucket.moved.pop(t) for t in bucket.unfilled & saved[-1].moved.keys()
                  if tenant in (None, t) and t in bucket.moved}
        restore_records(o, bucket, records, saved[-1].deleted, mode, tenant)
        bucket.moved |= filled
        bucket.unfilled -= filled.keys()
        if was_empty:  # tenants that had moved away are read-only again
            bucket.moved |= {t: home for t, home in saved[-1].moved.items() if tenant in (None, t)}
    if not name and whole.identity != c.identity:
        c.has_trash |= newest.cluster.has_trash if newest else o.maybe()
    if has_users:
        restore_users(o, c, newest, mode, is_in_use)


def prepare_bucket(o, cluster, name, saved, mode, tenant):
    """An existing bucket keeps its definition."""
    bucket = o[cluster].buckets.get(name)
    if not bucket:
        bucket = o[cluster].buckets[name] = Bucket(saved.is_strong, saved.has_tenants)
        bucket.closed = set(saved.closed)
        bucket.moved, bucket.unfilled = dict(saved.moved), set(saved.moved)
        return bucket
    o.refuse_if(bucket.source, f"{name} is a standby")
    o.refuse_if(bucket.of(tenant) and not mode, f"{name} has records")
    if tenant in bucket.closed:
        open_tenant(o, cluster, name, tenant)
    needed = set() if tenant else bucket.closed - saved.closed
    o.refuse_if(needed, f"{name} has closed keys that the backup needs")
    return bucket


def restore_records(o, bucket, records, deleted, mode, tenant):
    """records: {key: the values that the backup may hold}. deleted: its possible tombstones."""
    for key in {*records, *bucket.of(tenant)}:
        live, saved = bucket.records.get(key), records.get(key, {None})
        if mode == "missing" and live:
            values = {live}
        elif mode == "overwrite" and None in saved:
            values = saved - {None} | {live} | ({None} if key in deleted else set())
        else:
            values = saved
        if tenant_of(key) in bucket.moved:
            o.refuse_if(live not in values, f"{key} has moved")
            o.may_refuse_if(values != {live}, f"{key} has moved")
            continue
        bucket.set(key, *values)


def restore_users(o, cluster, run, mode, is_in_use):
    """Drops nobody. In a cluster that is in use it names those that it creates, and readmits nobody
    who was dropped since the run."""
    saved, replaces = run.cluster, mode in ("overwrite", "replace")
    gone = {name for name, clock in cluster.dismissed.items() if clock > run.clock and is_in_use}
    for role in sorted(saved.roles):
        if replaces if role in cluster.roles else role not in gone:
            cluster.roles.add(role)
            set_grants(cluster, role, saved)
    created = saved.users.keys() - cluster.users.keys() - gone
    for user, roles in saved.users.items():
        if user in created or replaces and user in cluster.users:
            cluster.users[user] = roles & cluster.roles
    o.names = created if is_in_use else set()


def dry_run(o, promise, *args, **options):
    """It is refused when the command would be, names what that would, and changes nothing."""
    before = deepcopy(o.world)
    promise(o, *args, **options)
    o.world = before


class Timeline:
    """The states of a cluster over time, and which of them a restore point may stand for."""

    LAG_MS = 2000    # a point may lack this much of what the follower had caught up with
    WHOLE_MS = 5000  # strong buckets go back by at most this much, except in a gap
    Change = namedtuple("Change", "began_ms ended_ms promise image")

    def __init__(self):
        self.changes = []

    def add(self, began_ms, ended_ms, promise, image):
        self.changes.append(self.Change(began_ms, ended_ms, promise, image))

    def images(self, point_ms, caught_up_ms, whole_ms=0, **_):
        """The arguments are what the follower prints. None if the point may fall into a command
        that is neither a write nor a transfer."""
        back_ms = min(point_ms - whole_ms, self.WHOLE_MS) if whole_ms else 0
        since_ms = caught_up_ms - self.LAG_MS - back_ms
        before = [change for change in self.changes if change.ended_ms < since_ms]
        recent = [change for change in self.changes[len(before):] if change.began_ms <= point_ms]
        if not before or any(change.promise not in (write, transfer) for change in recent):
            return None
        return [change.image for change in before[-1:] + recent]


# ---- the standby

def mirror(o, source, target):
    """The target gets the source's buckets, read-only, with its users and settings. Buckets of its
    own stay. A mirror that was running ends."""
    a, b = o[source], o[target]
    o.refuse_if(any(x.source for x in a.buckets.values()), "the source is a standby itself")
    is_first = b.buckets["default"].source != a.identity
    o.may_refuse_if(is_first and (b.users.keys() - a.users.keys() or b.roles - a.roles),
                    "the target would lose users")
    for name, bucket in list(b.buckets.items()):
        if bucket.source == a.identity:
            del b.buckets[name]
        elif name in a.buckets:
            o.refuse_if(bucket.source or bucket.was_promoted or bucket.records,
                        f"{name} has records of its own, was promoted, or follows another cluster")
            o.may_refuse_if(bucket.moved, "a tenant has moved")
    for name, bucket in a.buckets.items():
        b.buckets[name] = Bucket(bucket.is_strong, bucket.has_tenants, dict(bucket.records),
                                 deleted=every_key(o), closed=set(bucket.closed),
                                 moved=dict(bucket.moved), source=a.identity)
    b.dismissed |= dict.fromkeys({*b.users, *b.roles} - {*a.users, *a.roles}, o.world.clock)
    b.users, b.roles, b.has_trash = deepcopy(a.users), set(a.roles), a.has_trash or b.has_trash
    for bucket in b.buckets.values():
        bucket.readers &= b.roles
    for role in b.roles:
        set_grants(b, role, a)
    b.trash, b.has_more_trash = {}, True
    o.world.mirror = ()


def every_key(o):
    return {key for c in o.world.clusters.values() for bucket in c.with_trash()
            for key in (*bucket.records, *bucket.deleted)}


def start_mirror(o, source, target):
    mirror(o, source, target)
    o.world.mirror = source, target


def stop_mirror(o):
    o.world.mirror = ()


def switch(o, source, target):
    """It loses nothing, and exchanges the roles."""
    a, b = o[source], o[target]
    if any(bucket.source for bucket in a.buckets.values()):  # there is nothing left to do
        o.may_refuse_if(True, "the source is a standby itself")
        if any(bucket.source != b.identity for bucket in a.buckets.values()):
            o.end = PARTLY_DONE
        return
    o.refuse_if(a.lacks_node or b.is_full, "a node of the source is down, or the target is full")
    may_compare = b.lacks_node and o.world.mirror != (source, target)
    o.may_refuse_if(may_compare, "the target must be compared, and one of its nodes is down")
    mirror(o, source, target)
    if may_compare and o.maybe():  # that has turned out only while the standby caught up
        o.end = PARTLY_DONE
        return
    for name, bucket in a.buckets.items():
        bucket.source, bucket.was_promoted = b.identity, False
        b.buckets[name].source, b.buckets[name].was_promoted = 0, True


def promote(o, cluster):
    """The standbys become writable as they are, except for tenants that have moved."""
    standbys = [bucket for bucket in o[cluster].buckets.values() if bucket.source]
    o.may_refuse_if(not standbys, "there is no standby")
    for bucket in standbys:
        bucket.source, bucket.was_promoted = 0, True
    if cluster in o.world.mirror[1:]:
        o.world.mirror = ()


def fail_back(o, source, target):
    """--overwrite makes the target a standby, after it has exported each record that it loses."""
    a, b = o[source], o[target]
    o.may_refuse_if(b.users.keys() - a.users.keys() or b.roles - a.roles, "it would lose users")
    for name, bucket in b.buckets.items():
        if bucket.source != a.identity:
            o.refuse_if(b.lacks_node, "a node of the target is down")
            kept = a.buckets[name].records if name in a.buckets else {}
            o.exported |= {(name, k, v) for k, v in bucket.records.items() if kept.get(k) != v}
            bucket.source = a.identity
    mirror(o, source, target)


def with_bucket_variable(o, promise, *args):
    """QUOIT_BUCKET does not narrow a change of roles, unless its bucket is the only standby."""
    o.may_refuse_if(True, "QUOIT_BUCKET is set")
    promise(o, *args)


def move_tenant(o, source, target, name, tenant):
    """The tenant becomes writable in the target, and its old copy read-only."""
    old, new = o.bucket(source, name), o.bucket(target, name)
    o.refuse_if(old.source or new.source, "a bucket is a standby")
    o.refuse_if(o[source].lacks_node, "a node of the source is down")
    if new.moved.pop(tenant, None) not in (o[source].identity, ANY_CLUSTER):
        o.refuse_if(new.of(tenant), "the target has records of its own")
    for key in {*old.of(tenant), *new.of(tenant)}:
        new.set(key, old.records.get(key))
    new.closed.discard(tenant)
    new.trash.pop(tenant, None)
    old.moved[tenant] = o[target].identity


# ---- machines

def roll_back(o, cluster, snapshot):
    """Every later write is lost. Mirrors and backups go on from the state that is now true."""
    o.world.clusters[cluster] = deepcopy(snapshot.cluster)
    for bucket in o[cluster].buckets.values():
        bucket.deleted |= every_key(o)


def lose_cluster(o, cluster):
    """An empty one takes its place."""
    o.world.clusters[cluster] = Cluster(1 + max(c.identity for c in o.world.clusters.values()))


def lose_node(o, cluster):
    o[cluster].lacks_node = True


def write_alone(o, cluster, name, key, value):
    """At `one`, on the only node that runs. It goes down before the others return."""
    bucket = o.bucket(cluster, name)
    o.refuse_if(bucket.access(tenant_of(key)) != WRITABLE, "the key is not writable")
    o.may_refuse_if(True, "the node has no replica of the key")
    bucket.stranded[key] = value


def return_node(o, cluster, was_healed):
    """What only this node has reaches the others. If it was healed, it may instead save that in a
    file for review; checks.stranded_writes_survive looks there."""
    o[cluster].lacks_node = False
    for bucket in o[cluster].buckets.values():
        for key, value in list(bucket.stranded.items()):
            bucket.set(key, value, *(values_of(bucket.records.get(key)) if was_healed else ()))


def set_full(o, cluster, is_full):
    o[cluster].is_full = is_full
