#!/usr/bin/python3
"""Periods and tenants in the Python package. The nodes n0, n1 and n2 have the tags a, b and c, so
the tag of a tenant with one replica names its node.

    test_python_tenants.py QUOITD QUOIT FOLDER_OF_THE_PACKAGE        prints TAP
"""

import asyncio
import contextlib
import functools
import logging.handlers
import signal
import sys
import uuid
from concurrent.futures import ThreadPoolExecutor
from datetime import date, datetime, timedelta, timezone
from unittest import mock

import rig
from harness import START_S, check, chosen, equal, has, run_all, wait_until
from python_clients import connect_aio, load, raises

load(sys.argv[3])
import quoit  # noqa: E402
import quoit.aio  # noqa: E402
from quoit import _native  # noqa: E402
from quoit._handle import Handle  # noqa: E402

CONNECTS = quoit.connect, connect_aio
UTC = timezone.utc
NODE_OF = {"a": "n0", "b": "n1", "c": "n2"}
LOG = logging.handlers.BufferingHandler(sys.maxsize)
logging.getLogger("quoit").addHandler(LOG)
TESTS = []


class Tagged(rig.Cluster):
    def form(self):
        super().form()
        self.wait_healthy()
        self.run("admin tag n0 a tag n1 b tag n2 c")
        self.settle()

    def kill(self, *nodes):
        self.stop(nodes, signal.SIGKILL)
        wait_until("they are down", lambda: all(
            n["state"] == "down" for i in self.running() for n in self.status(i)["nodes"]
            if int(n["node"][1:]) in nodes))


def both(test):
    @functools.wraps(test)
    def run(c):
        for connect in CONNECTS:
            with connect(c.endpoints, timeout=30) as db:
                test(c, db)
    TESTS.append(run)
    return test


def new_shop(db, only_listed=True, **more):
    return db.create_bucket(uuid.uuid4().hex, by="list", listed=["first"], only_listed=only_listed,
                            **more)


def placement(c, shop, tenant):
    """The tag and the nodes of each partition of the tenant."""
    c.all_reach(max(map(c.epoch, c.running())))
    return [(p.tag, *sorted(p.nodes)) for p in shop.explain(prefix=tenant + ":").partitions]


# ---- periods ---------------------------------------------------------------------------------


@TESTS.append
def a_period_is_that_of_the_time_in_utc(_):
    last = datetime(2027, 1, 1, 5, 29, 59, 999999, timezone(timedelta(hours=5, minutes=30)))
    for when, names in [(last, "2026-12-31T23 2026-12-31 2026-12 2026"),
                        (last + timedelta.resolution, "2027-01-01T00 2027-01-01 2027-01 2027")]:
        equal([quoit.period(when, every) for every in ("hour", "day", "month", "year")],
              names.split())
    equal(quoit.period(datetime(1970, 1, 1, tzinfo=UTC), "hour"), "1970-01-01T00")
    equal(quoit.period(datetime(9899, 12, 31, 23, 59, 59, 999999, UTC), "year"), "9899")


@TESTS.append
def a_period_is_never_guessed(_):
    now = datetime.now(UTC)
    raises(quoit.Invalid, "has no time zone", quoit.period, now.replace(tzinfo=None), "day")
    for wrong in date(2026, 12, 29), now.timestamp(), now.isoformat():
        raises(TypeError, "must be a datetime", quoit.period, wrong, "day")
    for every in "week", None, 2:
        raises(quoit.Invalid, "every is", quoit.period, now, every)
    for when in datetime(1969, 12, 31, 23, 59, 59, 999999, UTC), datetime(9900, 1, 1, tzinfo=UTC):
        raises(quoit.Invalid, "1970 to 9899", quoit.period, when, "year")


@TESTS.append
def the_nodes_accept_each_kind_of_period(c):
    with quoit.connect(c.endpoints, timeout=30) as db:
        for every in "hour", "day", "month", "year":
            events = db.create_bucket(every, by="time", policy=quoit.Policy(every=every, ahead=1))
            events.put(key := quoit.period(datetime.now().astimezone(), every) + ":device", "v")
            equal(events.get(key), b"v")


# ---- tenants ---------------------------------------------------------------------------------


@both
def a_tenant_is_opened_once_and_takes_writes_at_once(c, db):
    shop = new_shop(db)
    raises(quoit.Invalid, "closed", shop.put, "bolt:name", "v")
    LOG.flush()
    for _ in range(2):
        db.open_tenant(shop.name, "bolt", on="b", replicas=1, parts=2)
        shop.put(f"bolt:{uuid.uuid4()}", "v")
    equal((placement(c, shop, "bolt"), shop.count(prefix="bolt:")), ([("b", "n1")] * 2, 2))
    warning, = LOG.buffer
    has(warning.getMessage(), "with 1 replica")
    raises(quoit.Invalid, "not placed as asked", db.open_tenant, shop.name, "bolt", on="a")
    raises(quoit.Invalid, "closed", shop.put, "bolts:name", "v")


@both
def a_pin_returns_when_the_tenant_has_moved(c, db):
    shop = new_shop(db, only_listed=False, replicas=1, on="a")
    shop.put_many({"bolt:name": "v", "bolts:name": "w"})
    for tag in "bbc":
        db.pin_tenant(shop.name, b"bolt", on=tag)
        equal(placement(c, shop, "bolt"), [(tag, NODE_OF[tag])])
    db.pin_tenant(shop.name, "bolt", on="any")
    equal([placement(c, shop, t) for t in ("bolt", "bolts")], [[(None, "n2")], [("a", "n0")]])
    equal(shop.get_many(["bolt:name", "bolts:name"]), [b"v", b"w"])


@both
def wrong_calls_change_nothing(c, db):
    shop = new_shop(db).name
    db.create_bucket("ranges", by="range")
    db.create_bucket("years", by="time", policy=quoit.Policy(every="year", ahead=1))
    c.settle()
    before = c.partitions(shop)
    for call in db.open_tenant, db.pin_tenant:
        for tenant in "", "bolt:", "a\0b":
            raises(quoit.Invalid, "tenant is a key prefix", call, shop, tenant, on="a")
        raises(quoit.Invalid, "at most 64 bytes", call, shop, "x" * 65, on="a")
        raises(TypeError, "tenant must be", call, shop, None, on="a")
        raises(quoit.Invalid, "on must be", call, shop, "bolt", on="")
        raises(quoit.Invalid, "wait must be", call, shop, "bolt", on="a", wait=-1)
        raises(quoit.NoSuchBucket, "nowhere", call, "nowhere", "bolt", on="a")
        for bucket in "default", "ranges", "years":
            raises(quoit.Invalid, "by='list'", call, bucket, "2026", on="a")
    raises(quoit.Invalid, "the tag mars", db.open_tenant, shop, "bolt", on="mars")
    raises(quoit.Invalid, "the tag mars", db.pin_tenant, shop, "first", on="mars")
    raises(quoit.Invalid, "closed", db.pin_tenant, shop, "bolt", on="a")
    raises(TypeError, "'any'", db.pin_tenant, shop, "first", on=None)
    equal(list(c.partitions(shop)), list(before))


@TESTS.append
def concurrent_sign_ups_all_succeed(c):
    """Each tenant signs up twice, through different nodes. A client has fewer handles than
    tasks."""
    async def sign_up(db, tenant, tag):
        await db.open_tenant(shop.name, tenant, replicas=1, wait=START_S)
        await db.pin_tenant(shop.name, tenant, on=tag, wait=START_S)
        await db.set_limit(shop.name, tenant, rate=100)
        await db.bucket(shop.name).put(f"{tenant}:{uuid.uuid4()}", "v")

    async def sign_all_up(node):
        async with quoit.aio.connect(c.address(node), timeout=60, direct=True, pool_size=2) as db:
            await asyncio.gather(*(sign_up(db, *pair) for pair in tags.items()))

    async def run():
        await asyncio.gather(sign_all_up(0), sign_all_up(1))

    tags = dict(zip("uvwxyz", "abcabc"))
    with quoit.connect(c.endpoints, timeout=30) as db:
        shop = new_shop(db)
        asyncio.run(run())
        equal({t: (placement(c, shop, t), shop.count(prefix=t + ":")) for t in tags},
              {t: ([(tag, NODE_OF[tag])], 2) for t, tag in tags.items()})
        equal([(x.first_part.decode(), x.rate) for x in db.limits() if x.bucket == shop.name],
              [(tenant, 100) for tenant in tags])


@TESTS.append
def of_rival_sign_ups_for_different_regions_one_wins(c):
    with quoit.connect(c.endpoints, timeout=30) as db, ThreadPoolExecutor(3) as threads:
        shop = new_shop(db)
        calls = {tag: threads.submit(db.open_tenant, shop.name, "bolt", on=tag, replicas=1)
                 for tag in NODE_OF}
        errors = {tag: type(call.exception()) for tag, call in calls.items() if call.exception()}
        equal(list(errors.values()), [quoit.Invalid] * 2)
        equal(placement(c, shop, "bolt"), [(t, NODE_OF[t]) for t in NODE_OF if t not in errors])


@contextlib.contextmanager
def losing_replies(n):
    """The next n commits reach the cluster, and end as if their reply was lost."""
    def plan(handle, *args):
        answer = _native.Handle.plan(handle, *args)
        if args[-1] and len(lost) < n:
            lost.append(answer)
            return -_native.ERR_UNKNOWN_OUTCOME, "the reply was lost"
        return answer

    lost = []
    with mock.patch.object(Handle, "plan", plan):
        yield
    check(lost, "no reply was lost")


@both
def a_commit_whose_reply_is_lost_is_retried(c, db):
    shop = new_shop(db)
    with losing_replies(2):
        db.open_tenant(shop.name, "bolt", on="a", replicas=1)
    with losing_replies(1):
        db.pin_tenant(shop.name, "bolt", on="b")
    equal(placement(c, shop, "bolt"), [("b", "n1")])
    with losing_replies(sys.maxsize):
        raises(quoit.OutcomeUnknown, "safe to call again", db.open_tenant, shop.name, "cog",
               wait=0.05)


@TESTS.append
def a_sign_up_follows_a_cutover(c):
    with quoit.connect(c.endpoints, timeout=30) as db:
        shop = new_shop(db)
        db.open_tenant(shop.name, "bolt")
        c.settle()
        c.run(f"admin bucket copy {shop.name} retired --by list --listed first,bolt --only-listed "
              "--switch --yes")
        db.open_tenant(shop.name, "cog")
        c.settle()
        equal(["cog" in c.partitions(name) for name in (shop.name, "retired")], [True, False])


@TESTS.append
def only_an_administrator_of_the_cluster_may_sign_up(_):
    with rig.cluster(1, tls=True) as c:
        for line in ("bucket create shop --by list --listed first --only-listed",
                     "role add owner admin,read,write --bucket shop", "user add ann --role owner",
                     "role add signup admin", "user add app --role signup"):
            c.run("admin " + line)
        with quoit.connect(c.endpoints, tls=c.folder_of("ann"), timeout=30) as db:
            for call in db.open_tenant, db.pin_tenant:
                raises(quoit.Denied, "admin", call, "shop", "bolt", on="any")
        with quoit.connect(c.endpoints, tls=c.folder_of("app"), timeout=30) as db:
            for call in db.open_tenant, db.pin_tenant:
                call("shop", "bolt", on="any")


@TESTS.append
def with_a_node_down_only_its_own_tenants_wait(_):
    def job():
        return c.told("admin jobs")["jobs"][-1]["state"]

    with Tagged(3) as c, quoit.connect(c.address(0), timeout=30, direct=True) as db, \
            ThreadPoolExecutor(1) as thread:
        shop = new_shop(db)
        pin = functools.partial(db.pin_tenant, shop.name)
        c.kill(2)
        for tenant in "bolt", "cog":
            db.open_tenant(shop.name, tenant, on="a", replicas=1)
            shop.put(tenant + ":name", "v")
        raises(quoit.Incomplete, "still moving", pin, "bolt", on="c", wait=0.05)
        pin("cog", on="b")
        wait_until("the pin is pending", lambda: "cannot move yet" in str(db.status().pending))

        c.run("admin job pause")
        raises(quoit.Unavailable, "waits for job", pin, "cog", on="a", wait=0.05)
        raises(quoit.Incomplete, "still moving", pin, "bolt", on="c", wait=0.05)
        equal(job(), "paused")

        with mock.patch("quoit._blocking_client.time") as clock:  # cancels during the first pause
            clock.sleep.side_effect = lambda _: job() == "paused" and c.run("admin job cancel")
            raises(quoit.Incomplete, "cancelled", pin, "bolt", on="c")

        moving = thread.submit(pin, "bolt", on="c", wait=START_S)
        wait_until("a new job waits for n2", lambda: job() == "running")
        c.start([2])
        moving.result()
        equal([placement(c, shop, t) for t in ("bolt", "cog")], [[("c", "n2")], [("b", "n1")]])
        equal(shop.get_many(["bolt:name", "cog:name"]), [b"v", b"v"])

        c.kill(1, 2)
        raises(quoit.Unavailable, "too few", db.open_tenant, shop.name, "dent")


@both
def leads_are_set_and_shown(c, db):
    def led(tenant):
        c.settle()
        return [(p.lead, p.nodes[0]) for p in shop.explain(prefix=tenant + ":").partitions]

    shop = new_shop(db, lead="b")
    db.open_tenant(shop.name, "bolt", lead="c")
    equal(led("first") + led("bolt"), [("b", "n1"), ("c", "n2")])
    db.lead_tenant(shop.name, "bolt", lead="a")
    equal(led("bolt"), [("a", "n0")])
    db.lead_tenant(shop.name, "bolt", lead="any")
    equal(led("bolt")[0][0], None)
    raises(quoit.Invalid, "region mars", db.lead_tenant, shop.name, "bolt", lead="mars")
    events = db.create_bucket(uuid.uuid4().hex, by="time", policy=quoit.Policy(every="year"))
    db.set_policy(events.name, quoit.Policy(every="year", lead="a"))
    c.settle()
    equal([b.policy.lead for b in db.buckets() if b.name == events.name], ["a"])


@TESTS.append
def a_dropped_bucket_comes_back(_):
    for connect in CONNECTS:
        with rig.Cluster(1) as c, contextlib.closing(connect(c.endpoints, timeout=30)) as db:
            db.set_trash(3600)
            for value in "012":
                db.create_bucket("b").put("k", value)
                db.drop_bucket("b", now=value == "0")
            first, _ = db.trash()
            equal((first.bucket, first.whole, first.until - first.dropped),
                  ("b", True, timedelta(hours=1)))
            raises(quoit.Invalid, "several", db.undrop_bucket, "b")
            db.undrop_bucket("b", new_name="c", id=first.id)
            equal((db.empty_trash("b"), db.bucket("c").get("k")), (1, b"1"))
            raises(quoit.Invalid, "not in the trash", db.undrop_bucket, "b")


@TESTS.append
def dropped_partitions_come_back_and_a_database_is_marked(_):
    for connect in CONNECTS:
        with rig.Cluster(1) as c, contextlib.closing(connect(c.endpoints, timeout=30)) as db:
            db.set_trash(3600)
            shop = db.create_bucket("shop", by="list", listed=[*"abc"])
            for tenant in "abc":
                shop.put(f"{tenant}:k", "1")
                c.run(f"admin partitions drop shop {tenant} --yes")
            for keys, back in (({"prefix": "c"}, "c"), ({"start": "b", "end": "c"}, "bc"),
                               ({}, "abc")):
                db.undrop_partitions("shop", **keys)
                equal([t for t in "abc" if shop.get(f"{t}:k")], [*back])
            c.run("admin partitions drop shop a --now --yes")
            raises(quoit.Invalid, "trash", db.undrop_partitions, "shop", "a")
            raises(quoit.NoSuchBucket, "nowhere", db.undrop_partitions, "nowhere")
            db.create_bucket("redis-1", kind="strong")
            for on in True, False:
                db.set_redis_database("redis-1", on)
                equal([b.name for b in db.buckets() if b.redis_database], ["redis-1"] * on)
            raises(quoit.Invalid, "strong", db.set_redis_database, "default", True)
            with c.client() as root:
                root.bucket("SET_RESTORING", b"shop", is_restoring=True)
            equal([b.name for b in db.buckets() if b.restoring], ["shop"])


@TESTS.append
def the_status_has_the_loss_of_each_region(_):
    class Regions(rig.Cluster):
        def options(self, i):
            return ["--zone", ("eu/a", "eu/b", "us/a")[i]]

    with Regions(3) as c, quoit.connect(c.endpoints, timeout=30) as db:
        equal(db.status().region_losses, (quoit.RegionLoss("eu", c.n_partitions, 0, 0, True),
                                          quoit.RegionLoss("us", 0, 0, 0, False)))


if __name__ == "__main__":
    with Tagged(3) as shared:
        sys.exit(run_all(chosen(TESTS, sys.argv[4:]), shared))
