"""actions: what the operator may do next. Each draws its arguments, and pairs a command line with
its promise in model.py. None knows a particular fault."""

import shutil
import signal
from dataclasses import dataclass, field
from typing import Callable, NamedTuple

import model
from state import ACCOUNT, TENANTS, WRITABLE, image_of

KEY_NAMES = "123"
USERS, ROLES = ("annie", "bruno"), ("audit", "sales")
MODES = None, "missing", "overwrite", "replace"
POINT_MS = 1000  # between restore points
COPY = "-old"  # ends the name of a bucket that was restored beside its original
# While writes are stranded on a node, or a disk is full, only actions that are marked so are drawn.
STRANDED, FULL = "stranded", "full"


class Action(NamedTuple):
    run: Callable
    kinds: set  # a seed draws it if it has one of these
    weight: float
    troubles: set


ACTIONS = []


def action(kinds, weight, *troubles):
    return lambda run: ACTIONS.append(Action(run, set(kinds.split()), weight, set(troubles))) or run


def any_bucket(s, fits=lambda bucket: True):
    return s.pick((cluster, name) for cluster in s.sites
                  for name, bucket in s[cluster].buckets.items() if fits(bucket))


def any_cluster(s):
    return s.pick("AB")


def any_direction(s):
    return s.pick([("A", "B"), ("B", "A")])


def any_key(s, tenant):
    return f"{tenant}:{s.pick(KEY_NAMES)}"


def new_value(s):
    return f"v{s.world.clock}"


# ---- records

@action("writes", 7, STRANDED, FULL)
def put(s, place=None):
    cluster, name = place or any_bucket(s)
    tenant = s.pick(TENANTS)
    changes = {any_key(s, tenant): new_value(s) for _ in range(3)}
    s.do(f"-e ${cluster} put -b {name} -", model.write, cluster, name, changes,
         stdin="".join(f"{key}\t{value}\n" for key, value in changes.items()))


@action("writes", 2, STRANDED, FULL)
def delete(s):
    cluster, name = any_bucket(s)
    key = s.pick(k for k in s[cluster].buckets[name].records if not k.endswith(ACCOUNT))
    s.do(f"-e ${cluster} del -b {name} {key}", model.write, cluster, name, {key: None})


@action("writes", 1)
def delete_range(s):
    cluster, name = any_bucket(s, lambda bucket: bucket.records)
    tenant = s.pick(TENANTS)
    s.need(not s[cluster].lacks_node)
    s.do(f"-e ${cluster} del -b {name} --prefix {tenant}: --yes",
         model.delete_tenant, cluster, name, tenant)


@action("transactions", 5, STRANDED, FULL)
def transfer(s):
    cluster, _ = any_bucket(s, lambda bucket: bucket.is_strong)
    accounts = [(name, tenant) for name, bucket in sorted(s[cluster].buckets.items())
                for tenant in TENANTS if bucket.is_strong]
    amount = s.random.randint(1, 99)
    amounts = dict(zip(s.random.sample(accounts, 2), (-amount, amount)))
    s.do(f"-e ${cluster} txn -q", model.transfer, cluster, amounts, stdin="".join(
        f"add -b {name} {tenant}:{ACCOUNT} {n}\n" for (name, tenant), n in amounts.items()))


# ---- drops and the trash

@action("drops standby", 1.5, STRANDED)
def create_bucket(s, place=None):
    cluster, name = place or (any_cluster(s), s.pick(s.buckets))
    is_strong, has_tenants = s.buckets[name]
    s.need(name not in s[cluster].buckets)
    s.need(not s[cluster].buckets["default"].source or s.chance(0.1))
    s.do(f"-e ${cluster} admin bucket create {name} -q" + " --kind strong" * is_strong +
         " --by list" * has_tenants + " --feed 1h" * s.chance(0.7),
         model.create_bucket, cluster, name, is_strong, has_tenants)


@action("trash", 1)
def set_trash(s, cluster=None):
    cluster = cluster or any_cluster(s)
    is_on = not s[cluster].has_trash
    s.need(is_on or s.chance(0.3))
    s.do(f"-e ${cluster} admin trash --grace {'1d' if is_on else 'off'} -q",
         model.set_trash, cluster, is_on)


def is_final(s, bucket):
    """The manual does not say whether a stranded write reaches the trash."""
    return bool(bucket.stranded) or s.chance(0.2)


@action("drops", 2, STRANDED)
def drop_bucket(s):
    cluster, name = any_bucket(s)
    now = is_final(s, s[cluster].buckets[name])
    s.do(f"-e ${cluster} admin bucket drop {name} --yes -q" + " --now" * now,
         model.drop_bucket, cluster, name, now)


@action("drops", 2, STRANDED)
def drop_tenant(s):
    cluster, name = any_bucket(s, lambda bucket: bucket.has_tenants)
    bucket = s[cluster].buckets[name]
    tenant, now = s.pick(set(TENANTS) - bucket.closed), is_final(s, bucket)
    s.do(f"-e ${cluster} admin partitions drop {name} {tenant} --yes -q" + " --now" * now,
         model.drop_tenant, cluster, name, tenant, now)


@action("drops", 3, STRANDED)
def open_tenant(s):
    cluster, name = any_bucket(s, lambda bucket: bucket.closed)
    tenant = s.pick(s[cluster].buckets[name].closed)
    s.do(f"-e ${cluster} admin partitions open {name} {tenant} --yes -q",
         model.open_tenant, cluster, name, tenant)


@action("trash", 4)
def undrop_bucket(s):
    cluster = s.pick(s.sites)
    name = s.pick(s[cluster].trash if s[cluster].has_more_trash else s.buckets)
    drops = [d["id"] for d in s.sites[cluster].told("admin trash")["trash"]
             if (d["bucket"], d["keys"]) == (name, None)]
    s.do(f"-e ${cluster} admin bucket undrop {name}" + (f" --id {max(drops)}" if drops[1:] else ""),
         model.undrop_bucket, cluster, name)


@action("trash", 4)
def undrop_tenant(s):
    cluster, name = any_bucket(s, lambda bucket: bucket.closed)
    bucket = s[cluster].buckets[name]
    tenant = s.pick(bucket.trash if s[cluster].has_more_trash else bucket.closed)
    s.do(f"-e ${cluster} admin partitions undrop {name} {tenant}",
         model.undrop_tenant, cluster, name, tenant)


# ---- users

@action("users", 2)
def add_user(s, cluster=None):
    cluster = cluster or any_cluster(s)
    user, role = s.pick(set(USERS) - set(s[cluster].users)), s.pick(ROLES)
    s.need(not s[cluster].buckets["default"].source or s.chance(0.1))
    if role not in s[cluster].roles:
        s.do(f"-e ${cluster} admin role add {role} -q", model.add_role, cluster, role)
    s.do(f"-e ${cluster} admin user add {user} --role {role} -q",
         model.add_user, cluster, user, role)


@action("users", 3)
def dismiss(s):
    cluster = any_cluster(s)
    kind, promise, names = ("user", model.drop_user, USERS) if s.chance(0.7) else (
        "role", model.drop_role, ROLES)
    name = s.pick(names)
    s.do(f"-e ${cluster} admin {kind} drop {name} --yes -q", promise, cluster, name)


@action("users", 2)
def grant(s, place=None):
    cluster, name = place or any_bucket(s)
    role = s.pick(s[cluster].roles)
    s.do(f"-e ${cluster} admin role grant {role} read --bucket {name} -q",
         model.grant, cluster, role, name)


@action("users", 3)
def revoke(s):
    cluster = any_cluster(s)
    grants = [(role, name) for buckets in (s[cluster].buckets, s[cluster].trash)
              for name, bucket in buckets.items() for role in bucket.readers]
    role, name = s.pick(grants)
    s.do(f"-e ${cluster} admin role revoke {role} read --bucket {name} -q",
         model.revoke, cluster, role, name)


# ---- backups

@dataclass
class Backup:
    """A folder. It holds runs of a cluster or of one tenant, or a continuous backup."""
    cluster: str
    name: str = None
    tenant: str = None
    runs: dict = field(default_factory=dict)  # number: image
    timeline: model.Timeline = None
    followers: list = field(default_factory=list)
    last: object = None  # the image at which its follower has stopped cleanly

    def is_followed(self):
        return bool(self.followers) and self.followers[-1].returncode is None

    def points(self):
        """{time of a restore point: its images}"""
        found = {row["point_ms"]: self.timeline.images(**row)
                 for follower in self.followers for row in follower.rows()}
        return {ms: images for ms, images in found.items() if images}


def folder_of(s, cluster, *words):
    return "-".join([*words, f"{cluster}{s[cluster].identity}"])


@action("backups", 3, STRANDED)
def back_up(s):
    cluster, name = any_bucket(s, lambda bucket: bucket.records)
    tenant = s.pick(TENANTS) if s.chance(0.15) else None
    how = s.pick(["", "", "", " --full", " --exact", *[" --consistent"] * 2 * (not tenant)])
    folder = folder_of(s, cluster, *([name, tenant] if tenant else ["nightly"]))
    tool = s.do_long(f"-e ${cluster} backup {folder}{how} -o jsonl" +
                     f" -b {name} --prefix {tenant}:" * bool(tenant),
                     model.back_up, cluster, "consistent" in how)
    backup = s.backups.setdefault(folder, Backup(cluster, tenant and name, tenant))
    backup.runs[tool.rows()[0]["run"]] = image_of(s.world, cluster)
    s.must(f"backup {folder} {s.pick(['--list', '--verify'])} -o json")


def restore(s, folder, choice, images, newest=None, gaps=()):
    """choice: the options that choose the images."""
    backup, held = s.backups[folder], images[-1].cluster.buckets if images else s.buckets
    past = [change.image for change in backup.timeline.changes] if backup.timeline else images
    if "--per-key" not in choice and any(bucket.is_strong and bucket.source for image in past
                                         for bucket in image.cluster.buckets.values()):
        choice += " --per-key"  # the backup of a standby is torn
    cluster = backup.cluster if s.chance(0.7) else any_cluster(s)
    name = backup.name or (s.pick(held) if s.chance(0.5) else None)
    tenant = backup.tenant or (s.pick(TENANTS) if name and s.chance(0.3) else None)
    is_copy = name and not tenant and not name.endswith(COPY) and s.chance(0.4)
    new_name = name + COPY if is_copy else None
    has_users, mode = newest and not name and s.chance(0.9), s.random.choice(MODES)
    line = f"-e ${cluster} restore {folder}{choice}" + "".join(words for is_given, words in (
        (name, f" -b {name}"), (new_name, f" --as {new_name}"), (tenant, f" --prefix {tenant}:"),
        (not name and not has_users, " --no-users"), (mode, f" --{mode}")) if is_given)
    options = dict(mode=mode, name=name, new_name=new_name, tenant=tenant, newest=newest,
                   has_users=has_users, is_per_key="--per-key" in choice, gaps=gaps)
    if s.chance(0.1):
        s.do(line + " --dry-run", model.dry_run, model.restore, cluster, images, **options)
    else:
        again = None if mode else (line + " --overwrite", options | {"mode": "overwrite"})
        s.do_long(line, model.restore, cluster, images, fills=cluster, again=again, **options)


@action("backups", 14)
def restore_run(s):
    folder = s.pick(folder for folder, backup in s.backups.items() if backup.runs)
    runs = s.backups[folder].runs
    run = s.pick(runs) if s.chance(0.5) else None
    restore(s, folder, f" --run {run}" if run else "", [runs[run or max(runs)]], runs[max(runs)])


def followed(s):
    return [folder for folder, backup in s.backups.items() if backup.is_followed()]


@action("follow", 6)
def follow(s, cluster=None):
    s.need(not followed(s))
    cluster = cluster or any_bucket(s, lambda bucket: bucket.records)[0]
    folder = folder_of(s, cluster, "continuous")
    backup = s.backups.setdefault(folder, Backup(cluster, timeline=s.timelines[cluster]))
    backup.followers.append(s.start_service(f"-e ${cluster} backup {folder} --follow -o jsonl"))
    backup.last = None
    await_point(s, backup)


def await_point(s, backup):
    """Until a whole restore point stands for the present state alone."""
    follower = backup.followers[-1]

    def complaints():
        assert follower.poll() is None, f"the backup has ended: {follower.said()}"
        if any(backup.timeline.images(**row) == [backup.timeline.changes[-1].image]
               and row["point_ms"] - (row.get("whole_ms") or row["point_ms"]) < POINT_MS
               for row in follower.rows()[-1:]):
            return []
        return ["the backup has no whole point for the present", follower.log.read_text()]
    s.await_none(complaints)
    s.tell(f"# the backup has the restore point @{follower.rows()[-1]['point_ms'] / 1000:.3f}")


@action("follow", 3)
def let_time_pass(s):
    await_point(s, s.backups[s.pick(followed(s))])


@action("follow", 1)
def stop_following(s, folder=None):
    backup = s.backups[folder or s.pick(followed(s))]
    is_clean = "kills" not in s.kinds or s.chance(0.5)
    s.stop(backup.followers[-1], signal.SIGTERM if is_clean else signal.SIGKILL)
    backup.last = image_of(s.world, backup.cluster) if is_clean else None


@action("follow", 10)
def restore_to_time(s):
    folder = s.pick(folder for folder, backup in s.backups.items() if backup.followers)
    backup = s.backups[folder]
    if backup.last and s.chance(0.4):
        return restore(s, folder, "", [backup.last])
    points = backup.points()
    s.need(points)
    at_ms = s.random.choice([min(points) - 3600_000, max(points), *s.random.choices(
        sorted(points), k=3)])
    windows = s.must(f"backup {folder} --list -o jsonl").rows()[0]["windows"]
    listed = [w for w in windows if w["from_ms"] <= at_ms <= w["to_ms"]]
    gaps = [gap["bucket"] for w in listed for gap in w.get("gaps", [])
            if gap["from_ms"] <= at_ms <= gap["to_ms"]]
    is_per_key = s.chance(0.2) or None in gaps  # a gap of whole transactions
    restore(s, folder, f" --at @{at_ms / 1000:.3f}" + " --per-key" * is_per_key,
            points[at_ms] if listed else [], gaps=gaps)


# ---- the standby

@action("standby", 4)
def mirror_once(s):
    source, target = any_direction(s)
    s.need(not s.mirror or s.chance(0.2))
    s.do_long(f"-e ${source} mirror --to ${target} --once", model.mirror, source, target,
              fills=target)


@action("service", 6)
def start_mirror(s, direction=None):
    source, target = direction or any_direction(s)
    s.need(not s.mirror and all(o.end == model.DONE for o in model.outcomes(
        s.world, model.mirror, source, target)))
    with s.doing("the mirror runs as a service", model.start_mirror, source, target):
        s.mirror = s.start_service(f"-e ${source} mirror --to ${target}")
        s.await_none(lambda: [] if "Caught up" in s.mirror.said() or s.mirror.poll() is not None
                     else ["the mirror has not caught up", s.mirror.said()])


@action("service", 1)
def stop_mirror(s):
    s.need(s.mirror)
    s.stop_mirror(signal.SIGKILL if "kills" in s.kinds else signal.SIGTERM)


def for_whole_cluster(s, line, promise, *args, fills=None):
    """The last of the arguments names the standby."""
    standbys = [name for name, bucket in s[args[-1]].buckets.items() if bucket.source]
    names = [name for name in s[args[0]].buckets if standbys != [name]]
    if "variable" in s.kinds and s.chance(0.5) and names:
        s.do(line, model.with_bucket_variable, promise, *args,
             variables={"QUOIT_BUCKET": s.pick(names)})
    else:
        s.do_long(line, promise, *args, fills=fills)


@action("switchover", 3)
def switch(s):
    source, target = any_direction(s)
    is_standby = [any(b.source for b in s[name].buckets.values()) for name in (source, target)]
    s.need(not is_standby[0] or not is_standby[1] and s.chance(0.1))
    for_whole_cluster(s, f"-e ${source} mirror --to ${target} --switch --yes",
                      model.switch, source, target, fills=target)


@action("promotion", 3)
def promote(s):
    cluster = any_cluster(s)
    s.need(s[cluster].buckets["default"].source or s.chance(0.1))
    for_whole_cluster(s, f"-e ${cluster} admin promote --yes -q", model.promote, cluster)


@action("promotion", 2)
def fail_back(s):
    source, target = any_direction(s)
    s.need(s[source].buckets["default"].was_promoted or s.chance(0.1))
    shutil.rmtree(s.home / "lost", ignore_errors=True)
    s.do_long(f"-e ${source} mirror --to ${target} --overwrite lost --once --yes",
              model.fail_back, source, target, fills=target)


@action("moves", 3)
def move_tenant(s):
    source, name = any_bucket(s, lambda bucket: bucket.has_tenants)
    target, tenant = any_cluster(s) if source == "C" else "C", s.pick(TENANTS)
    bucket = s[source].buckets[name]
    s.need(bucket.access(tenant) == WRITABLE and bucket.of(tenant))
    if name not in s[target].buckets:  # in one that the mirror creates, other keys are closed
        s.do(f"-e ${target} admin bucket create {name} -q --by list" +
             " --kind strong" * bucket.is_strong,
             model.create_bucket, target, name, bucket.is_strong, True)
    s.do_long(f"-e ${source} mirror --to ${target} -b {name} --prefix {tenant}: --switch --yes",
              model.move_tenant, source, target, name, tenant, fills=target)
