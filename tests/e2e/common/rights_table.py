"""rights_table: every request of the client protocol, and who may make it.

It is written by hand from the rules in docs/reference/security.md, not derived from the server's
table. test_rights.py sends each row as each user, and demands that the rows use every operation,
field and order of the schemas.
"""

import collections
import hashlib
import itertools
import time

from doors import ADMIN, LOGIN, MONITOR, READ, WRITE, grant
from harness import wait_until
from rig.users import hashed

PARTITIONS = 64
DEFAULT, STRONG, OTHER = 1, 2, 3  # ids of the buckets
INSIDE, ELSEWHERE = b"in/", b"out/"  # prefixes
PASSWORD = "correct horse"
REFUSED, NO_JOB = 34, 35
TOO_OLD, STANDBY = 45, 50
PATCH = {"kind": "UPDATE_PATCH", "value": b"\0\0" b"2"}
MATCHES = {"condition": "IF_MATCHES", "if_value": b"\1" + bytes(13)}  # true of any value


def on(rights, prefix):
    return [grant(rights, bucket, prefix) for bucket in (DEFAULT, STRONG)]


# The users of the table, with their grants. The one named "password" logs in with one.
GRANTS = {
    "no_role": [],
    "read": on(READ, INSIDE),
    "write": on(WRITE, INSIDE),
    "both": on(READ | WRITE, INSIDE),
    "password": on(READ | WRITE, INSIDE),
    "in_two_grants": on(READ, b"") + on(WRITE, INSIDE),
    "reads_elsewhere": on(READ, ELSEWHERE) + on(WRITE, INSIDE),
    "other_prefix": on(READ | WRITE, ELSEWHERE),
    "longer_prefix": on(READ | WRITE, INSIDE + b"key/"),
    "other_bucket": [grant(READ | WRITE, OTHER), grant(ADMIN, OTHER)],
    "only_monitor": [grant(MONITOR)],
    "bucket_admin": [grant(ADMIN, STRONG)],
    "only_admin": [grant(ADMIN)],
}
BUILT_IN = {"role_" + name: name for name in ("reader", "writer", "monitor", "admin")}
# No certificate; the certificate of a user that does not exist; that of a node.
NOT_LOGGED_IN = {"nobody", "unknown", "node"}

LOGGED_IN = {*GRANTS, *BUILT_IN, "root"}
ANYBODY = LOGGED_IN | NOT_LOGGED_IN
EVERYWHERE = {"root", "role_admin", "role_writer"}
BOTH = EVERYWHERE | {"both", "password", "in_two_grants"}
READERS = BOTH | {"read", "role_reader"}
WRITERS = BOTH | {"write", "reads_elsewhere"}
READERS_OF_SOME = READERS | {"other_prefix", "longer_prefix", "reads_elsewhere"}
ADMINS = {"root", "role_admin", "only_admin"}
MONITORS = ADMINS | {"only_monitor", "role_monitor"}

# request: a dictionary of a Request, or a function that makes one. It gets the client of root, and
# first makes what the request needs. gives: the code that those in `who` get.
Row = collections.namedtuple("Row", "name who request gives", defaults=[0])
NUMBERS = itertools.count(1)
KEY = {"bucket": STRONG, "partition_key": INSIDE + b"key"}
LWW_KEY = {"partition_key": INSIDE + b"key", "sort_key": b"s"}
SET_KEY = {"bucket": STRONG, "partition_key": INSIDE + b"set"}
PAGE = {"partition": 1, "n_partitions": PARTITIONS}
FAR_MS = 1 << 47


def now_hlc(ahead_ms=0):
    return (time.time_ns() // 1_000_000 + ahead_ms) << 16


def new_name():
    return b"made-%d" % next(NUMBERS)


def of_a_number(**request):
    """The keys have a value, so that a delete or a condition has something to do."""
    def make(root):
        for key in KEY, LWW_KEY:
            root.call(put={"key": key, "value": b"1"})
        return request
    return make


def update(**fields):
    return of_a_number(update={"key": KEY, **fields})


def of_a_key(**fields):
    return {"range": {"bucket": STRONG, "partition_key": KEY["partition_key"], **fields}}


def of_a_partition(**fields):
    return {"range": {"bucket": STRONG, **PAGE, **fields}}


def next_page(root):
    for sort_key in b"a", b"b":
        root.put(KEY["partition_key"], b"1", sort_key, bucket=STRONG)
    return of_a_key(cursor=root.call(**of_a_key(limit=1)).cursor)


def with_attempt(root):
    return {**of_a_number(put={"key": KEY, "value": b"2"})(root),
            "attempt": {"id": next(NUMBERS), "mark": now_hlc()}}


def with_doubt(root):
    """The mark is above the key's last write even within its millisecond, or else the outcome of
    the first attempt could not be told."""
    request = with_attempt(root)
    mark = max(now_hlc(), root.call(get={"key": KEY}).version.hlc + 1)
    request["attempt"].update(mark=mark, doubt_first=mark, doubt_last=mark)
    return request


RECORDS = [
    Row("get", READERS, {"get": {"key": KEY, "level": 1}}),
    Row("get, of the default bucket", READERS, {"get": {"key": LWW_KEY}}),
    Row("get, with all of the envelope", READERS, lambda _: {
        "get": {"key": KEY}, "deadline_ms": 20000, "ring_epoch": 1, "hlc": now_hlc(),
        "retired": STRONG, "waited_ms": 1}),
    Row("get, with the prefix in the sort key", {"in_two_grants", "role_reader"} | EVERYWHERE,
        {"get": {"key": {"bucket": STRONG, "partition_key": b"i", "sort_key": b"n/key"}}}),
    Row("get, of another bucket", {"other_bucket", "role_reader"} | EVERYWHERE,
        {"get": {"key": {**KEY, "bucket": OTHER}}}),
    Row("put", WRITERS, {"put": {"key": KEY, "level": 3, "value": b"2"}}),
    Row("put, of the default bucket", WRITERS, {"put": {"key": LWW_KEY, "value": b"2"}}),
    Row("put, until", WRITERS, lambda _: {"put": {"key": LWW_KEY}, "until": now_hlc(600_000)}),
    Row("put, an attempt", WRITERS, with_attempt),
    Row("put, a second attempt", WRITERS, with_doubt),
    *(Row(f"timed_put, {name}", WRITERS,
          {"timed_put": {"key": KEY, "level": 2, "value": b"2", name: value}})
      for name, value in (("ttl_ms", 600_000), ("expires_ms", FAR_MS), ("forever", True))),
    Row("del", WRITERS, of_a_number(**{"del": {"key": KEY, "level": 2}})),
    Row("stamped_delete", BOTH, lambda root: {
        **of_a_number()(root), "stamped_delete": {"key": LWW_KEY, "level": 2, "stamp": root.hlc}}),

    Row("update, put", WRITERS, update(kind="UPDATE_PUT", condition="IF_ANY", level=2, value=b"2")),
    *(Row(f"update, put, {name}", WRITERS, update(value=b"2", **{name: value}))
      for name, value in (("ttl_ms", 600_000), ("expires_ms", FAR_MS), ("forever", True))),
    Row("update, put, gives_old", BOTH, update(value=b"2", gives_old=True)),
    Row("update, put, keeps_life", BOTH, update(value=b"2", keeps_life=True)),
    Row("update, if absent", BOTH, update(value=b"2", condition="IF_ABSENT")),
    Row("update, if present", BOTH, update(value=b"2", condition="IF_PRESENT")),
    Row("update, if version", BOTH, update(value=b"2", condition="IF_VERSION",
                                           if_version={"hlc": 1, "actor": 1})),
    Row("update, if value", BOTH, update(value=b"2", condition="IF_VALUE", if_value=b"1")),
    Row("update, if at least", BOTH, update(value=b"2", condition="IF_AT_LEAST", at_least=1)),
    Row("update, if matches", BOTH, update(value=b"2", **MATCHES)),
    Row("update, patch", BOTH, update(**PATCH)),
    Row("update, delete", BOTH, update(kind="UPDATE_DELETE")),
    Row("update, add", BOTH, update(kind="UPDATE_ADD", amount=1)),
    Row("update, expire", BOTH, update(kind="UPDATE_EXPIRE", ttl_ms=600_000)),

    Row("get, of any type", READERS, {"get": {"key": SET_KEY, "any_type": True}}),
    *(Row(f"typed_put, {name}", WRITERS, {"typed_put": {
        "key": SET_KEY, "level": 2, "value": b"1:a,1:b,", "type": kind, name: value}})
      for kind, name, value in (("TYPE_STRING", "ttl_ms", 600_000),
                                ("TYPE_HASH", "expires_ms", FAR_MS),
                                ("TYPE_SET", "forever", True))),
    Row("typed_update", WRITERS, {"typed_update": {
        "type": "TYPE_SET", "update": {"key": SET_KEY, "value": b"1:a,"}}}),
    Row("typed_update, gives_old", BOTH, {"typed_update": {"type": "TYPE_SET", "update": {
        "key": SET_KEY, "value": b"1:a,", "gives_old": True, "any_type": True}}}),

    Row("scan", READERS_OF_SOME, {"scan": {**PAGE, "level": 2, "page_bytes": 1}}),
    Row("bucket_scan", READERS_OF_SOME, {"bucket_scan": {"bucket": STRONG, "scan": PAGE}}),
    Row("range of a key", READERS, of_a_key(level=2, gives="GIVES_VALUES", limit=5, page_bytes=9)),
    Row("range of a key, bounds", READERS, of_a_key(sort_from=b"a", sort_to=b"z", reverse=True)),
    Row("range of a key, keys", READERS, of_a_key(gives="GIVES_KEYS")),
    Row("range of a key, count", READERS, of_a_key(gives="GIVES_COUNT")),
    Row("range of a key, every replica", READERS, of_a_key(gives="GIVES_KEYS", every_replica=True)),
    Row("range of a key, after", READERS, of_a_key(after={**KEY, "sort_key": b"a"})),
    Row("range of a key, cursor", READERS, next_page),
    Row("range of a partition", READERS_OF_SOME, of_a_partition()),
    Row("range of a partition, count", READERS_OF_SOME, of_a_partition(gives="GIVES_COUNT")),
    Row("range of a partition, prefix", READERS | {"longer_prefix"},
        of_a_partition(key_prefix=INSIDE)),
    Row("select", READERS_OF_SOME, {"select": {**of_a_partition(), "keys": {
        "key_start": b"a", "key_end": b"z", "low": b"", "high": b"", "probes": False}}}),
    Row("select, prefix", READERS | {"longer_prefix"},
        {"select": of_a_partition(key_prefix=INSIDE)}),
]


def txn(*items, **fields):
    def make(root):
        request = {"txn": {"id": b"%016d" % next(NUMBERS), **fields,
                           "items": [{"key": KEY, **item} for item in items]}}
        return {**of_a_number(**request)(root), "attempt": {"id": 1, "mark": root.mark()}}
    return make


def outcome(root):
    request = txn()(root)
    mark = request["attempt"]["mark"]
    request["attempt"].update(doubt_first=mark, doubt_last=mark)
    return request


GET, PUT, DELETE = {"kind": "UPDATE_GET"}, {"value": b"2"}, {"kind": "UPDATE_DELETE"}
KEY_ELSEWHERE = {"bucket": STRONG, "partition_key": ELSEWHERE + b"key"}
TRANSACTIONS = [
    Row("txn, get", READERS, txn(GET, {**GET, "condition": "IF_PRESENT"})),
    Row("txn, check", READERS, txn(
        {"kind": "UPDATE_CHECK", "condition": "IF_AT_LEAST", "at_least": 1},
        {"kind": "UPDATE_CHECK", "condition": "IF_VALUE", "if_value": b"1"},
        {"kind": "UPDATE_CHECK", **MATCHES},
        {"kind": "UPDATE_CHECK", "condition": "IF_VERSION", "if_version": {"hlc": 1}})),
    Row("txn, put and del", WRITERS, txn(
        {**PUT, "ttl_ms": 600_000}, DELETE, {**PUT, "expires_ms": FAR_MS},
        {**PUT, "forever": True})),
    *(Row(f"txn, put and {name}", BOTH, txn(PUT, item)) for name, item in (
        ("get", GET), ("put, gives_old", {**PUT, "gives_old": True}),
        ("put, keeps_life", {**PUT, "keeps_life": True}),
        ("del, if at least", {**DELETE, "condition": "IF_AT_LEAST"}),
        ("del, if matches", {**DELETE, **MATCHES}), ("patch", PATCH),
        ("add", {"kind": "UPDATE_ADD", "amount": 1}),
        ("expire", {"kind": "UPDATE_EXPIRE", "forever": True}))),
    Row("txn, put and get of a set", BOTH, txn(
        {"key": SET_KEY, "value": b"1:a,", "type": "TYPE_SET"},
        {**GET, "key": SET_KEY, "any_type": True})),
    Row("txn, put, and get elsewhere", EVERYWHERE | {"in_two_grants", "reads_elsewhere"},
        txn(PUT, {**GET, "key": KEY_ELSEWHERE})),
    Row("txn, put, and put elsewhere", EVERYWHERE, txn(PUT, {**PUT, "key": KEY_ELSEWHERE})),
    Row("txn, put with a reservation", WRITERS, txn(PUT, reservation=7)),
    Row("txn, put that stores results", WRITERS,
        txn({**PUT, "value": b"", "ttl_ms": 60000}, stores_results=True)),
    # For those who may only read, it is an ordinary read.
    Row("txn, with a home", READERS, txn(GET, home=0, checks_home=True)),
    Row("txn, reserve", READERS | WRITERS, txn(GET, reservation=7, reserve_ms=1)),
    Row("txn, its outcome", LOGGED_IN, outcome),
]


def since(root):
    """The strong bucket gets a feed."""
    told = root.call(**bucket("SET_FEED", name=b"strong", feed_ms=3_600_000))
    root.ring_epoch = told.epoch
    return {"feed": next(b.feed for b in told.buckets if b.id == STRONG), "epoch": told.epoch}


def catch_up(of, keys=None, **fields):
    return lambda root: {"catch_up": {**of, **(keys or {}), "since": {**since(root), **fields}}}


def changes(**fields):
    def make(root):
        feed = since(root)
        wait_until("the worker has the feed", lambda: root.ring().epoch >= feed["epoch"])
        source = root.call(catch_up={**of_a_key(), "since": {**feed, "probes": True}}).source
        return {"changes": {"bucket": STRONG, "feed": feed["feed"], "node": source.node,
                            "journal": source.journal, "position": source.position, "wait_ms": 0,
                            "partitions": [source.partition], "ahead": [0], "bounds": [], **fields}}
    return make


FEEDS = [
    Row("catch_up of a key", READERS, catch_up(of_a_key(), time=1, deletes=True, area=0)),
    Row("catch_up of a key, timeline", READERS,
        catch_up(of_a_key(), time=1, timeline={"id": 1, "watermark": 2})),
    Row("catch_up of a key, probe", READERS,
        catch_up(of_a_key(), probes=True, node=b"n" * 16, replica=1)),
    Row("catch_up of a partition", READERS_OF_SOME,
        catch_up(of_a_partition(), {"keys": {"key_start": b"a"}}, lists=True)),
    Row("catch_up of a partition, prefix", READERS | {"longer_prefix"},
        catch_up(of_a_partition(key_prefix=INSIDE))),
    Row("changes of a key", READERS,
        changes(partition_key=KEY["partition_key"], sort_from=b"a", sort_to=b"z", keys_only=True)),
    Row("changes", READERS_OF_SOME, changes(key_start=b"a", key_end=b"z")),
    Row("changes, prefix", READERS | {"longer_prefix"}, changes(key_prefix=INSIDE)),
]


def commit(root):
    change = {"kind": "CHANGE_WEIGHT", "node": b"n0", "weight": next(NUMBERS) + 1}
    return {"plan": {"changes": [change], "commit_epoch": root.plan(change).epoch, "by": b"me"}}


def of_balance(kind, commits, **balance):
    def make(root):
        change = {"kind": "CHANGE_" + kind, "balance": balance}
        return {"plan": {"changes": [change], "commit_epoch": root.ring().epoch if commits else 0}}
    return make


def trash(order, **fields):
    return {"trash": {"order": "TRASH_" + order, **fields}}


def heal(order, **fields):
    return {"heal": {"order": "HEAL_" + order, **fields}}


def bucket(order, **definition):
    return {"bucket": {"order": "BUCKET_" + order, "bucket": definition}}


def give_to_bucket_admin(root, number):
    """In place of the last such grant, since a role has only so many."""
    role, = (r for r in root.access("LIST").list.roles if r.name == b"bucket_admin")
    for old in {g.bucket for g in role.grants} - {STRONG}:
        root.access("ROLE_REVOKE", role={"name": role.name, "grants": [grant(ADMIN, old)]})
    root.access("ROLE_GRANT", role={"name": role.name, "grants": [grant(ADMIN, number)]})


def of_a_new_bucket(order, with_id, **more):
    """The user bucket_admin has that right for it."""
    def make(root):
        name = new_name()
        number = root.bucket("CREATE", name)[name]
        give_to_bucket_admin(root, number)
        return bucket(order, name=name, id=number if with_id else 0, **more)
    return make


def of_a_followed_bucket(root):
    root.bucket("CREATE", b"followed")
    root.call(**bucket("SET_FEED", name=b"followed", feed_ms=9000))
    return {"bucket": {"order": "BUCKET_NOTE_RESTORE_POINT", "followed": b"followed"}}


def of_a_switch(order):
    """The user bucket_admin has that right for the first of two new buckets."""
    def make(root):
        old, copy = (root.bucket("CREATE", name)[name] for name in (new_name(), new_name()))
        give_to_bucket_admin(root, old)
        asked = {"bucket": {"id": old, "name": b"old"}, "copy": copy, "pause_limit_ms": 3_600_000}

        def pause():
            return next(b.pause for b in root.call(bucket={}).buckets if b.id == old)
        wait_switched(root)
        if order != "PAUSE":
            root.call(bucket={**asked, "order": "BUCKET_PAUSE"})
            wait_switched(root)
        return {"bucket": {**asked, "order": "BUCKET_" + order, "pause": pause().epoch}}
    return make


def wait_switched(root):
    """A pause and a switch each make a second ring by themselves, as an open does."""
    wait_until("no pause waits", lambda: all(
        b.pause.is_reached or not b.pause.epoch for b in root.call(bucket={}).buckets))


CLUSTER = [
    Row("hello", ANYBODY, {"hello": {"protocol": 1, "client": b"table", "worker": 1}}),
    Row("hello, optional", ANYBODY, {"hello": {"protocol": 1, "is_optional": True}}),
    Row("hello, with a zone", ANYBODY, {"hello": {"protocol": 1, "zone": b"eu/a"}}),
    Row("ping", ANYBODY, {"ping": {}}),
    Row("ping, with a zone", ANYBODY, {"ping": {"zone": b"eu/a"}}),
    Row("ping, with a trace id", ANYBODY, {"ping": {}, "trace_id": b"t" * 16}),
    Row("ring", LOGGED_IN, {"ring": {}}),
    Row("status", MONITORS, {"status": {}}),
    Row("status, ring", MONITORS, {"status": {"ring": True}}),
    *(Row(f"activity, by {by}", MONITORS, {"activity": {
        "parts": 255, "ranking": "RANK_" + by, "limit": 1, "bucket": STRONG, "hour": True}})
      for by in ("REQUESTS", "READS", "WRITES", "BYTES")),
    Row("activity, recording", MONITORS, {"activity": {"recording": 1, "ends_recording": True}}),
    Row("plan", MONITORS, {"plan": {}}),
    Row("plan, changes", MONITORS, {"plan": {"changes": [
        {"kind": "CHANGE_WEIGHT", "node": b"n0", "weight": 2}], "by": b"me"}}),
    *(Row(f"plan, {kind}", MONITORS,
          {"plan": {"changes": [{"kind": "CHANGE_" + kind, "node": b"n0", **more}]}})
      for kind, more in (("ADD", {}), ("ADD_SPARE", {}), ("DRAIN", {}),
                         ("REMOVE", {"accepts_loss": True}),
                         ("REPLACE", {"by": b"n1"}))),
    Row("plan, commit", ADMINS, commit),
    *(Row(f"plan, {name}{', commit' * commits}", ADMINS if commits else MONITORS,
          of_balance(kind, commits, **balance))
      for name, kind, balance in (
          ("balance", "BALANCE",
           {"by": "BALANCE_BY_SIZE", "has_shown": True, "shown_steps": 1, "shown_bytes": 1}),
          ("auto on", "AUTO_BALANCE", {"by": "BALANCE_BY_LOAD", "budget_bytes": 1 << 30}),
          ("auto off", "AUTO_BALANCE", {"by": "BALANCE_BY_NONE"}),
          ("forget", "FORGET_BALANCE", {}))
      for commits in (False, True)),
    Row("job, look", MONITORS, {"job": {"order": "JOB_LOOK"}}),
    # A single node has nothing to move. That there is no such job is told only behind the door.
    *(Row(f"job, {order}", ADMINS, {"job": {"order": "JOB_" + order, "number": 999}}, NO_JOB)
      for order in ("PAUSE", "RESUME", "CANCEL")),
    *(Row(f"job, {order}", ADMINS, {"job": {"order": "JOB_" + order, "number": 999, "value": 1}},
          NO_JOB) for order in ("LIMIT", "LEAST", "SLOTS")),
    Row("upgrade, report", MONITORS, {"upgrade": {}}),
    Row("upgrade, level", ADMINS, lambda root: {"upgrade": {"level": root.call(upgrade={}).level}}),
    *(Row(f"barrier, {step}", {"root", "role_admin"}, lambda root, step=step: {"barrier": {
        "step": "BARRIER_" + step, "id": next(NUMBERS), "worker": 0, "position": 1,
        "buckets": [STRONG], **dict.fromkeys(("node", "nodes"), root.ring().members[0].id)}},
        0 if step in ("LOOK", "OPEN") else TOO_OLD)
      for step in ("LOOK", "OPEN", "READ", "HOLD", "RELEASE")),
    Row("compact, look", MONITORS, {"compact": {}}),
    Row("compact, begin", ADMINS, {"compact": {"epoch": 1}}),
    Row("trash, list", MONITORS, trash("LIST")),
    Row("trash, set the grace period", ADMINS, trash("SET_GRACE", grace_ms=0)),
    Row("trash, undrop", ADMINS, trash("UNDROP_BUCKET", keys={"bucket": 1}, name=b"b"), REFUSED),
    Row("trash, undrop keys", ADMINS, trash("UNDROP_KEYS", keys={"bucket": 1}), REFUSED),
    Row("trash, erase", ADMINS, trash("ERASE", keys={"bucket": 1}, drop=1)),
    Row("bucket, drop now", ADMINS,
        {"bucket": {**bucket("DROP", name=b"default")["bucket"], "is_now": True}}, REFUSED),
    Row("heal, look", MONITORS, heal("LOOK")),
    Row("heal, set the delay", ADMINS, lambda _: heal("SET_DELAY", ms=10**6 + next(NUMBERS))),
    Row("heal, maintenance of a node", ADMINS, heal("MAINTENANCE", nodes=[b"n0"], ms=10**6)),
    Row("heal, maintenance of a zone", ADMINS, heal("MAINTENANCE", zone=b"none", ms=1), REFUSED),
    Row("heal, end all maintenance", ADMINS, heal("MAINTENANCE", all=True)),
    Row("bucket, list", LOGGED_IN, bucket("LIST")),
    Row("bucket, find", LOGGED_IN, bucket("FIND", name=b"strong")),
    Row("bucket, create", ADMINS, lambda _: bucket("CREATE", name=new_name(), kind=1, ttl_ms=9000)),
    Row("bucket, set by id", ADMINS | {"bucket_admin"}, of_a_new_bucket("SET", True, ttl_ms=9000)),
    Row("bucket, set by name", ADMINS, of_a_new_bucket("SET", False, ttl_ms=9000)),
    Row("bucket, set a feed", ADMINS | {"bucket_admin"},
        of_a_new_bucket("SET_FEED", True, feed_ms=9000)),
    Row("bucket, set a long feed", ADMINS, of_a_new_bucket("SET_FEED", True, feed_ms=10**9)),
    Row("bucket, unmark a Redis database", ADMINS,
        of_a_new_bucket("SET_REDIS", True, is_redis=False)),
    Row("bucket, clear the mark of a restore", ADMINS | {"bucket_admin"},
        of_a_new_bucket("SET_RESTORING", True, is_restoring=False)),
    Row("bucket, note a backup", EVERYWHERE | {"role_reader", "in_two_grants"},
        {"bucket": {"order": "BUCKET_NOTE_BACKUP", "ids": [STRONG], "backup_age_ms": 1}}),
    Row("bucket, note a backup of two", EVERYWHERE | {"role_reader"},
        {"bucket": {"order": "BUCKET_NOTE_BACKUP", "ids": [STRONG, OTHER]}}),
    Row("bucket, note a restore point", EVERYWHERE | {"role_reader"}, of_a_followed_bucket),
    Row("bucket, note a bulk write", WRITERS | {"other_prefix", "longer_prefix"},
        {"bucket": {"order": "BUCKET_NOTE_BULK_WRITE", "ids": [STRONG], "bulk": "BULK_UPDATE",
                    "n_records": 2}}),
    Row("bucket, forget a backup", ADMINS,
        {"bucket": {"order": "BUCKET_FORGET_BACKUP", "ids": [STRONG, OTHER]}}),
    Row("bucket, pause", ADMINS, of_a_switch("PAUSE")),
    Row("bucket, switch", ADMINS, of_a_switch("SWITCH")),
    Row("bucket, resume", ADMINS | {"bucket_admin"}, of_a_switch("RESUME")),
    Row("bucket, drop by id", ADMINS | {"bucket_admin"}, of_a_new_bucket("DROP", True)),
    Row("bucket, drop by name", ADMINS, of_a_new_bucket("DROP", False)),
]


def create_own(**layout):
    return {"bucket": {"order": "BUCKET_CREATE_OWN", "bucket": {"name": new_name()},
                       "layout": layout}}


def of_a_list_bucket(kind, commits, keys, **more):
    """It has the first part `eu`, and all others are closed. Being its admin is not enough."""
    def make(root):
        wait_open(root)
        made = create_own(scheme=2, listed=[b"eu"], only_listed=True)
        number, = (b.id for b in root.call(**made).buckets
                   if b.name == made["bucket"]["bucket"]["name"])
        give_to_bucket_admin(root, number)
        change = {"kind": "CHANGE_" + kind, "keys": {"bucket": number, **keys}, **more}
        return {"plan": {"changes": [change],
                         "commit_epoch": root.plan(change).epoch if commits else 0}}
    return make


def wait_open(root):
    """An open makes a second ring by itself, which must not be taken for the next row's work."""
    wait_until("all is open", lambda: not any(i.waits for i in root.call(map={}).intervals))


def of_a_policy(sets, **policy):
    """The user bucket_admin has that right for a new time bucket."""
    def make(root):
        made = create_timed(root, "YEAR")
        name = made["bucket"]["bucket"]["name"]
        number, = (b.id for b in root.call(**made).buckets if b.name == name)
        give_to_bucket_admin(root, number)
        wait_open(root)
        asked = bucket("SET_POLICY", name=name, id=number, policy=policy)
        asked["bucket"]["sets"] = sum(root.pb.PolicyField.Value("POLICY_" + s) for s in sets)
        return asked
    return make


def create_timed(root, every):
    wait_open(root)
    made = create_own(scheme=2)
    made["bucket"]["bucket"]["policy"] = {"every": "PERIOD_" + every, "ahead": 1, "is_manual": True,
                                          "on_demand": [1],
                                          "archived": [{"first": 0, "end": 1, "id": 1}]}
    return made


def of_a_fence(order):
    """The period is closed, so no replica has to confirm anything."""
    def make(root):
        keys = {"bucket": of_a_policy([])(root)["bucket"]["bucket"]["id"], "prefix": b"2001"}
        asked = {"order": "FENCE_" + order, "keys": keys, "archive_id": 1, "keep_ms": 1}
        if order in ("SET", "LIFT", "ARCHIVE"):
            wait_until("it is confirmed", lambda: root.call(fence={"keys": keys}).is_confirmed)
            asked["generation"] = root.call(fence={"keys": keys}).generation
        if order == "FORGET":
            root.call(fence={**asked, "order": "FENCE_MARK"})
        return {"fence": asked}
    return make


def of_tags(kind, commits):
    def make(root):
        change = {"kind": "CHANGE_" + kind, "node": b"n0", "tags": [b"eu"], "only": False}
        return {"plan": {"changes": [change],
                         "commit_epoch": root.plan(change).epoch if commits else 0}}
    return make


def map_of_all(root):
    wait_open(root)
    return {"map": {"bucket": 0, "details": True}}


PARTITIONS_OF_BUCKETS = [
    Row("bucket, create with a layout", ADMINS,
        lambda _: create_own(scheme=2, at=[b"m"], listed=[b"eu"], only_listed=False, parts=2,
                             replicas=1, tag=b"any", lead=b"auto")),
    Row("bucket, create with a whole map", ADMINS, lambda _: create_own(scheme=1, pieces=[
        {"closed": True}, {"low": b"g", "tag": b"any", "lead": b"auto", "replicas": 1},
        {"low": b"n", "is_auto": True}])),
    Row("plan, TAG", MONITORS, of_tags("TAG", False)),
    *(Row(f"plan, commit {kind}", ADMINS, of_tags(kind, True)) for kind in ("TAG", "UNTAG")),
    Row("plan, DROP", ADMINS,
        of_a_list_bucket("DROP", False, {"start": b"a", "end": b"z", "partition": 0})),
    Row("plan, commit PIN", ADMINS, of_a_list_bucket("PIN", True, {"prefix": b"eu"}, tag=b"any")),
    Row("plan, commit DROP", ADMINS, of_a_list_bucket("DROP", True, {"prefix": b"eu"})),
    Row("plan, DROP now", ADMINS, of_a_list_bucket("DROP", False, {"prefix": b"eu"}, is_now=True)),
    Row("plan, commit OPEN", ADMINS,
        of_a_list_bucket("OPEN", True, {"prefix": b"us"}, parts=2, replicas=1)),
    Row("plan, SPLIT", ADMINS, of_a_list_bucket("SPLIT", False, {}, at=[b"eu"])),
    Row("plan, commit SPLIT", ADMINS, of_a_list_bucket("SPLIT", True, {"prefix": b"eu"}, parts=2)),
    Row("plan, commit MERGE", ADMINS, of_a_list_bucket("MERGE", True, {"prefix": b"eu"})),
    *(Row(f"bucket, create by {every}", ADMINS, lambda root, e=every: create_timed(root, e))
      for every in ("HOUR", "DAY", "MONTH", "YEAR")),
    Row("bucket, set a policy", ADMINS | {"bucket_admin"},
        of_a_policy(["SPLIT_BYTES", "SPLIT_RATE", "KEEP", "COLD_AFTER"],
                    split_bytes=1 << 30, split_rate=9000, keep_ms=9000, cold_after_ms=0)),
    Row("bucket, set a small size of partitions", ADMINS,
        of_a_policy(["SPLIT_BYTES"], split_bytes=64000)),
    Row("bucket, set the parts of periods", ADMINS, of_a_policy(["PARTS"], parts=2)),
    Row("bucket, set cold nodes", ADMINS, of_a_policy(["COLD"], cold=b"any")),
    Row("bucket, set the tag of periods", ADMINS, of_a_policy(["TAG"], tag=b"any")),
    Row("bucket, set the replicas of periods", ADMINS, of_a_policy(["REPLICAS"], replicas=1)),
    Row("bucket, set the lead of periods", ADMINS, of_a_policy(["LEAD"], lead=b"auto")),
    Row("plan, commit LEAD", ADMINS, lambda root: {"plan": {
        "changes": [{"kind": "CHANGE_LEAD", "lead": b"any"}], "commit_epoch": root.ring().epoch}}),
    *(Row(f"fence, {order}", ADMINS | {"bucket_admin"}, of_a_fence(order))
      for order in ("SET", "LIFT", "ARCHIVE", "MARK", "FORGET")),
    Row("fence, on the shared ring", ADMINS,
        {"fence": {"order": "FENCE_LIFT", "keys": {"bucket": STRONG}}, "live_only": True}),
    Row("standby, LIST", MONITORS, {"standby": {"order": "STANDBY_LIST"}}),
    *(Row(f"standby, SET {state}", ADMINS,
          {"standby": {"order": "STANDBY_SET", "state": "STANDBY_" + state, "peer": 1}})
      for state in ("NONE", "FOLLOWING", "DRAINING", "DIVERGED", "PROMOTED")),
    Row("standby, NOTE", ADMINS, {"standby": {"order": "STANDBY_NOTE", "mirror": 1, "targets": [
        {"bucket": STRONG, "prefix": b"", "generation": 1, "caught_up_age_ms": 1,
         "complete_age_ms": 1}]}}, STANDBY),
    Row("put of a mirror", ADMINS & WRITERS, {"put": {"key": LWW_KEY}, "mirror": 1}, STANDBY),
    Row("map", LOGGED_IN, map_of_all),
]


AGE = b"\0\1\3age"  # a packed path
BY_KEY_AND_AGE = b"\x80\1\0" + AGE  # a composite index: its scope, no other field, and its order
ALL_MATCH = b"\1" + bytes(13)  # a program without a condition
READERS_OF_ALL = EVERYWHERE | {"in_two_grants", "role_reader"}
INDEX_ADMINS = ADMINS | {"bucket_admin"}


def index(order, number=STRONG, **fields):
    return {"index": {"order": "INDEX_" + order, "bucket": number, **fields}}


def drop_indexes(root):
    for old in root.call(**index("LIST", 0, composites=True)).indexes:
        root.call(**index("DROP", old.bucket, name=old.index.name))


def new_index(path=AGE, **fields):
    def make(root):
        drop_indexes(root)
        return index("CREATE", name=b"new", path=path, composites=path != AGE, **fields)
    return make


def of_a_new_index(order):
    def make(root):
        made, = root.call(**new_index()(root)).indexes
        return index(order, name=b"new", id=made.index.id)
    return make


def new_index_of_own_partitions(root):
    """Being the bucket's admin is not enough."""
    number = of_a_list_bucket("PIN", False, {})(root)["plan"]["changes"][0]["keys"]["bucket"]
    return new_index(number=number, is_global=True, on=b"any")(root)


def match(of, keys=None, **question):
    return {"match": {**of, **(keys or {}), "question": {"program": ALL_MATCH, **question}}}


def lookup(of, path=AGE, **question):
    def make(root):
        made, = root.call(**new_index(path, is_global=True)(root)).indexes
        wait_until("the index is built", lambda: root.call(
            **index("LIST", details=True, composites=True)).indexes[0].state == root.pb.INDEX_READY)
        return match(of, entries=made.index.entries, sought=b"s" * 16, **question)
    return make


INDEXES = [
    Row("match of a key", READERS, match(of_a_key())),
    Row("match of a key, exact and qualified", READERS,
        match(of_a_key(), exact=ALL_MATCH, qualified=0)),
    Row("match of a partition", READERS_OF_SOME,
        match(of_a_partition(), {"keys": {"key_start": b"a"}}, index=1)),
    Row("match of a partition, prefix", READERS | {"longer_prefix"},
        match(of_a_partition(key_prefix=INSIDE))),
    Row("match, by a global index", READERS_OF_ALL, lookup({"range": {"bucket": STRONG}})),
    Row("match, by an ordered index of a key", READERS,
        lookup(of_a_key(), BY_KEY_AND_AGE, low=b"a", high=b"b", reverse=True)),
    Row("index, list", LOGGED_IN, index("LIST", details=True, composites=True, scope=INSIDE)),
    Row("index, create a global one", INDEX_ADMINS, new_index(is_global=True)),
    Row("index, create a global one with partitions", ADMINS, new_index_of_own_partitions),
    Row("plan, PIN entries", ADMINS, of_a_list_bucket("PIN", False, {}, index_on=b"any")),
    Row("index, create", INDEX_ADMINS, new_index()),
    Row("index, rebuild", INDEX_ADMINS, of_a_new_index("REBUILD")),
    Row("index, drop", INDEX_ADMINS, of_a_new_index("DROP")),
]


def limit(order, sets=0, **fields):
    return {"limits": {"order": "LIMITS_" + order, "sets": sets, "limit": fields,
                       "details": order == "LIST"}}


def limit_of_a_first_part(root):
    number = of_a_list_bucket("PIN", False, {})(root)["plan"]["changes"][0]["keys"]["bucket"]
    return limit("SET", 7, bucket=number, first_part=b"unused", quota_bytes=1 << 40, rate=10**6,
                 byte_rate=1 << 30)


LIMITS = [
    Row("limits, list", LOGGED_IN, limit("LIST")),
    Row("limits, remove that of a bucket", ADMINS, limit("SET", 7, bucket=STRONG)),
    Row("limits, remove that of a user", ADMINS, limit("SET", 7, user=b"both")),
    Row("limits, set that of a first part", ADMINS, limit_of_a_first_part),
]


def access(order, **fields):
    return {"access": {"order": "ACCESS_" + order, **fields}}


def of_a_new_user(order, **fields):
    def make(root):
        name = new_name()
        root.access("USER_ADD", user={"name": name, "roles": [b"reader"]})
        return access(order, user={"name": name, **fields})
    return make


def of_a_new_role(order, **fields):
    def make(root):
        name = new_name()
        root.access("ROLE_ADD", role={"name": name, "grants": [grant(READ)]})
        return access(order, role={"name": name, **fields})
    return make


def proof_of(name):
    return hashlib.sha256(name).digest()


def new_token():
    name = new_name()
    return {"name": name, "lock": hashlib.sha256(proof_of(name)).digest(), "parcel": b"sealed"}


def only_token(root):
    """Adds one, and drops the others: their number is limited."""
    for old in root.access("LIST").list.tokens:
        root.access("TOKEN_DROP", token={"name": old.name})
    root.access("TOKEN_ADD", token=(token := new_token()))
    return token["name"]


HASH = hashed(PASSWORD)
ACCESS = [
    Row("who is logged in", LOGGED_IN, {"login": {}}),
    Row("login", ANYBODY, {"login": {"user": b"password", "password": PASSWORD.encode()}}),
    Row("login, forwarded", ANYBODY, {"login": {
        "user": b"password", "password": PASSWORD.encode(), "forwarded_for": bytes(16)}}),
    Row("access, list", ADMINS, access("LIST")),
    Row("access, list with hashes", ADMINS, access("LIST_HASHES")),
    Row("user add", ADMINS, lambda _: access("USER_ADD", user={
        "name": new_name(), "roles": [b"admin"], "password": HASH, "connections": 5})),
    Row("user drop", ADMINS, of_a_new_user("USER_DROP")),
    Row("user grant", ADMINS, of_a_new_user("USER_GRANT", roles=[b"admin"])),
    Row("user grant, to oneself", ADMINS,
        access("USER_GRANT", user={"name": b"password", "roles": [b"password"]})),
    Row("user revoke", ADMINS, of_a_new_user("USER_REVOKE", roles=[b"reader"])),
    Row("user limit", ADMINS, of_a_new_user("USER_LIMIT", connections=5)),
    Row("user limit, of oneself", ADMINS,
        access("USER_LIMIT", user={"name": b"password", "connections": 500})),
    Row("user password", ADMINS, of_a_new_user("USER_PASSWORD", password=HASH)),
    Row("user password, of one who has logged in by certificate", ADMINS,
        access("USER_PASSWORD", user={"name": b"both", "password": HASH})),
    Row("user password, of one who has logged in by password", ADMINS | {"password"},
        lambda _: access("USER_PASSWORD", user={"name": b"password", "password": HASH})),
    Row("role add", ADMINS, lambda _: access("ROLE_ADD", role={
        "name": new_name(), "grants": [grant(READ, STRONG, INSIDE)]})),
    Row("role drop", ADMINS, of_a_new_role("ROLE_DROP")),
    Row("role grant", ADMINS, of_a_new_role("ROLE_GRANT", grants=[grant(WRITE)])),
    Row("role revoke", ADMINS, of_a_new_role("ROLE_REVOKE", grants=[grant(READ)])),
    Row("key revoke", ADMINS, lambda _: access("KEY_REVOKE", revoked={
        "key": proof_of(new_name()), "name": b"user gone", "expires_ms": FAR_MS})),
    Row("token add", ADMINS, lambda _: access("TOKEN_ADD", token=new_token())),
    Row("token drop", ADMINS, lambda root: access("TOKEN_DROP", token={"name": only_token(root)})),
    Row("join", ANYBODY,
        lambda root: {"join": {"proof": proof_of(only_token(root)), "by": b"m" * 16}}),
    Row("join, with a wrong proof", {"root", "nobody"},
        {"join": {"proof": b"x" * 32, "by": b"m" * 16}}, LOGIN),
]

TABLE = RECORDS + FEEDS + TRANSACTIONS + CLUSTER + PARTITIONS_OF_BUCKETS + INDEXES + LIMITS + ACCESS
# Rows that are sent by those in `who` alone: wrong guesses block the address.
ONLY_BY_THEM = {"join, with a wrong proof"}
# What no row has, and why that is no gap.
LEFT_OUT = {
    "Request.id": "every request has it",
    "LEVEL_DEFAULT": "rows without a level have it",
    "CHANGE_NONE": "no request may have it",
    "UPDATE_SETTLE": "no request may have it",
    "IF_NOT_AFTER": "no request may have it",
    "BULK_DELETE_RANGE": "only the words in the history differ from BULK_UPDATE",
    "BULK_DELETE": "the same",
    "BULK_FLUSHDB": "the same",
    "PERIOD_NONE": "policies without `every` have it",
    "BUCKET_KIND_LWW": "rows without a kind have it",
    "ScanRequest.cursor": "the cases on scans follow and forge cursors",
    **{name: "no order reads it" for name in (
        "Bucket.feed", "Bucket.pause", "Bucket.formers", "Bucket.switched", "Pause.epoch",
        "Pause.copy", "Pause.is_reached", "Pause.since_ms", "Pause.limit_ms",
        "Bucket.indexes", "Bucket.base_bucket", "Bucket.dropped_hlc", "Bucket.trashed",
        "Bucket.backup_ms", "Bucket.restore_point_ms",
        "Index.id", "Index.name", "Index.path", "Index.entries", "Index.on", "Limit.id")},
    **{name: "a part of a resume token, which needs no permission of its own" for name in (
        "ChangesRequest.history", "Since.history", "FeedHistory.id", "FeedHistory.positions")},
    "StandbyRequest.primary": "a text for messages, which needs no permission of its own",
    "JoinToken.expires_ms": "no request may have it",
    "JoinToken.used_by": "no request may have it",
}
