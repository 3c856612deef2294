#!/usr/bin/python3
"""`quoit mirror` between two clusters, judged by what the target then holds.

    test_mirror.py QUOITD QUOIT [CASE...]        prints TAP
"""

import contextlib
import json
import random
import re
import shutil
import signal
import sys
from pathlib import Path

import rig
import harness
from harness import check, equal, has, wait_until
from partition_nodes import Repeating
from two_clusters import Mirror, bucket_names, records, run_mirror, two_clusters, wait_equal

USAGE, DENIED, REFUSED, PARTIAL = 2, 7, 9, 10


def do(c, lines):
    for line in lines.strip().splitlines():
        c.run(line)


def definitions(c):
    """As a backup stores them, without bounds that divide nothing but hashes or closed keys."""
    folder = rig.scratch() / "backup"
    c.run("backup --no-users", folder)
    found = {}
    for part in json.loads(next(folder.glob("run-*/manifest.json")).read_text())["buckets"]:
        d = part["definition"]
        d.pop("on_demand", None)
        d["intervals"] = sorted({(v["low"].split("\0")[0], v.get("tag", ""), v.get("replicas", 0))
                                 for v in d.get("intervals", [])
                                 if "low" in v and not v.get("closed")})
        found[d["name"]] = d
    found.pop("quoit-mirror", None)
    return found


def check_same(a, b):
    ours, theirs = definitions(a), definitions(b)
    equal(sorted(theirs), sorted(ours), "buckets")
    for name in ours:
        equal(theirs[name], ours[name], "definition")
        equal(records(b, name), records(a, name), name)


def a_bucket_is_copied_and_is_then_read_only():
    with two_clusters(1) as (a, b):
        a.run("admin bucket create s --feed 1h")
        a.run("put -b s k v --ttl 1h")
        has(run_mirror(a, b, "-b", "s", "--once"), "Caught up, after 1 change")
        equal(records(b, "s"), records(a, "s"))
        has(b.run("put -b s k mine", ok=REFUSED), "standby")
        b.run("put k mine")


BUCKETS = """admin bucket create bank --kind strong
    admin bucket create cache --ttl 1h
    admin bucket create sales --by range --at g,p
    admin bucket create spread --by hash --parts 2
    admin bucket create shop --by list --listed acme,acme-2,bolt --only-listed --kind strong
    admin bucket create events --by time --every year
    admin index create -b bank by_age .age
    admin index create -b spread by_mail .mail --global
    admin limit set shop acme --quota 1GiB
    put -b events 2020:a old
    put -b events 2021:a old
    put -b cache k --sort 10:00 v"""
CHANGES = """del -b bank acme:1
    persist -b bank acme:2
    admin bucket set cache --ttl 2h
    admin bucket set events --ahead 1
    admin partitions drop sales --start p --yes
    admin partitions drop shop acme --now --yes
    admin partitions open shop acme --yes
    admin partitions open shop cato --on eu --parts 2 --yes
    admin partitions pin shop bolt --on eu --yes
    admin partitions drop events 2021 --yes
    admin index drop -b bank by_age --yes
    admin index create -b bank by_age .years
    admin limit remove shop acme
    admin limit set bank --rate 90000
    admin bucket drop spread --yes
    admin bucket create spread --by range
    put -b spread k new
    put -b shop cato:1 new
    put -b shop acme:new new
    put -b events 2022:a late"""


def stock(a, b):
    for c in a, b:
        do(c, "admin tag n0 eu --yes\nadmin trash --grace 1h")
    do(a, BUCKETS)
    for name in "default", "bank", "cache", "sales", "spread", "shop":
        for prefix in "acme:", "acme-2:", "bolt:":
            a.fill(name, prefix, 5)
    a.fill("sales", "x", 5)
    a.run("expire -b bank acme:2 1h")


def every_kind_of_bucket_and_change_is_followed():
    with rig.Cluster(1, redis=True) as a, rig.Cluster(1) as b:
        stock(a, b)
        a.wait_bucket()
        with a.resp() as r, Mirror(a, b) as m:
            r("HSET", "h", "f", "v")
            m.says("Caught up")
            r("SADD", "s", "x", "y")
            do(a, CHANGES)
            wait_equal(a, b)
            wait_until("the definitions are equal", lambda: definitions(a) == definitions(b))
            m.stop()


def a_standby_runs_scripts_until_they_write():
    reads, writes = "return redis.call('MGET', unpack(KEYS))", "redis.call('SET', KEYS[1], 2)"
    with two_clusters(1, redis=True) as (a, b):
        a.wait_bucket()
        with a.resp() as r:
            r("SET", "k", "1")
        run_mirror(a, b, "--once")
        with b.resp() as r:
            equal(r("EVAL", reads, 1, "k"), [b"1"])
            equal(r("EVALSHA", r("SCRIPT", "LOAD", reads), 2, "k", "none"), [b"1", None])
            equal([r("MULTI"), r("EVAL", reads, 1, "k"), r("EXEC")][2], [[b"1"]])
            has(str(r("EVAL", writes, 1, "k")), "READONLY")
            *_, mixed = r("MULTI"), r("EVAL", reads, 1, "k"), r("INCR", "k"), r("EXEC")
            has(str(mixed), "READONLY")
            b.run("admin promote --yes")
            equal([r("EVAL", writes, 1, "k"), r("GET", "k")], [None, b"2"])


def a_restart_finds_all_that_happened_meanwhile():
    with two_clusters(1) as (a, b):
        stock(a, b)
        run_mirror(a, b, "--once")
        check_same(a, b)
        do(a, CHANGES)
        archive = rig.scratch() / "archive"
        a.run("archive -b events --older-than 1d", archive)
        said = run_mirror(a, b, "--once")
        check("Comparing" not in said and "Copying bank" not in said, said)
        check_same(a, b)
        has(b.run("get -b events 2020:a", ok=REFUSED), "archived")
        a.run("restore -b events --prefix 2020", archive)
        do(a, "admin partitions undrop sales --start p\nadmin bucket drop cache --yes")
        run_mirror(a, b, "--once")
        check_same(a, b)
        a.run("admin bucket undrop cache")
        run_mirror(a, b, "--once")
        check_same(a, b)


def without_a_token_only_the_differences_are_written():
    with two_clusters(1) as (a, b):
        a.fill("default", "k", 3000)
        run_mirror(a, b, "--once")
        do(a, "admin bucket set default --feed off\ndel k1\nput k2 other\nput new v")
        said = run_mirror(a, b, "--once")
        has(said, "Comparing default")
        has(said, "after 3 changes")
        check_same(a, b)


def a_token_that_is_too_old_loses_no_delete():
    def is_too_old():
        a.run("put -b s tick v")
        state.write_text(token)
        return a.quoit(0, "watch", "-b", "s", "--once", "--state", state).returncode == REFUSED

    with two_clusters(1, purge_age="2s") as (a, b):
        a.run("admin bucket create s --by range --feed 1s")
        a.fill("s", "k", 50)
        run_mirror(a, b, "-b", "s", "--once")
        a.run("del -b s k1")
        state = rig.scratch() / "state"
        a.run("watch -b s --once --initial --state", state)
        token = state.read_text()
        wait_until("a later token is too old", is_too_old)
        has(run_mirror(a, b, "-b", "s", "--once"),
            "Comparing s, which has no valid resume token. Caught up, after 2 changes")
        check_same(a, b)


def a_full_standby_recovers_by_the_deletes_of_its_source():
    lines = "".join(f"old:{i}\t{random.Random(i).randbytes(50_000).hex()}\n" for i in range(400))
    with rig.Cluster(1) as a, rig.Cluster(1, map_size="16MiB") as b:
        do(a, "admin bucket create logs --by list --feed 1h\nput gone v")
        with Mirror(a, b) as m:
            m.says("Caught up")
            a.run("put -b logs -", stdin=lines)
            m.says("only deletes and drops")
            do(a, "put new v\ndel gone")
            wait_until("the delete arrives", lambda: b.quoit(0, "get", "gone").returncode != 0)
        has(run_mirror(a, b, "--once", ok=PARTIAL), "out of space")
        a.run("del -b logs --prefix old: --yes")
        with Mirror(a, b) as m:
            m.says("Caught up")
            check("Comparing" not in m.said(), m.said())
        check_same(a, b)


def a_cutover_is_repeated_while_the_standby_stays_readable():
    for scope in [], ["-b", "s"]:
        with two_clusters(1) as (a, b):
            a.run("admin bucket create s")
            a.fill("s", "k", 500)
            with Mirror(a, b, *scope) as m:
                m.says("Caught up")
                with Repeating(lambda _: b.run("get -b s k7")):
                    a.run("admin bucket copy s s2 --by range --switch --yes")
                    a.run("put -b s after v")
                    wait_equal(a, b, *scope[1:])
                wait_until("no staging bucket is left",
                           lambda: set(bucket_names(b)) <= set(bucket_names(a)))
                equal(definitions(b)["s"]["scheme"], "range")


def a_tenant_moves_in_beside_others():
    with two_clusters(1) as (a, b):
        do(a, """admin tag n0 eu --yes
            admin bucket create s --by list --listed acme,acme-2,bolt
            admin partitions pin s bolt --on eu --yes
            put -b s acme bare""")
        for tenant in "acme:", "acme-2:", "bolt:":
            a.fill("s", tenant, 5)
        has(run_mirror(a, b, "-b", "s", "--prefix", "acme", ok=REFUSED), "with its colon")
        with Mirror(a, b, "-b", "s", "--prefix", "acme:") as m:
            m.says("Caught up")
            equal(len(records(b, "s")), 6)
            do(b, "admin partitions open s own --yes\nput -b s own:1 v")
            b.run("put -b s acme:1 mine", ok=REFUSED)
            run_mirror(a, b, "-b", "s", "--prefix", "acme-2:", "--once")
            equal(len(records(b, "s")), 12)
            a.run("admin partitions drop s acme --yes")
            wait_until("the tenant is dropped", lambda: len(records(b, "s")) == 6)


def it_refuses_what_would_lose_data():
    with two_clusters(1, tls=True) as (a, b):
        has(a.run("mirror", ok=USAGE), "--to")
        has(run_mirror(a, a, ok=REFUSED), "the same cluster")
        has(run_mirror(a, b, "-b", "none", ok=REFUSED), "no bucket none")
        do(a, """admin tag n0 eu --yes
            admin bucket create s --by range --on eu
            put k v
            admin user add eye --role monitor""")
        do(b, "put own v\nadmin user add ann --role monitor")
        epochs = a.epoch(0), b.epoch(0)
        has(run_mirror(a, b, user="eye", ok=DENIED), "read permission")
        has(run_mirror(a, b, to_user="ann", ok=DENIED), "admin permission")
        has(run_mirror(a, b, ok=REFUSED), "the tag eu")
        equal((a.epoch(0), b.epoch(0)), epochs, "epochs")
        b.run("admin tag n0 eu --yes")
        has(run_mirror(a, b, ok=REFUSED), "records of its own")
        b.run("del own")
        has(run_mirror(a, b, ok=REFUSED), "its user ann")
        with Mirror(a, b, "--no-users", "-t", "1s") as m:
            m.says("Caught up")
            has(run_mirror(b, a, ok=REFUSED), "a standby itself")
            a.stop()
            has(run_mirror(a, b, "--once", "-t", "100ms", ok=PARTIAL), "the source")
            shutil.rmtree(a.data(0))
            a.form()  # with the same certificate, and so with the same cluster id
            m.says("another cluster")
        has(run_mirror(a, b, ok=REFUSED), "standby of another cluster")
        has(b.run("get k"), "v")


def a_newer_mirror_or_a_promotion_ends_it():
    with two_clusters(1) as (a, b), Mirror(a, b) as old:
        old.says("Caught up")
        with Repeating(lambda n: a.run(f"put k {n}")), Mirror(a, b) as new:
            equal(old.wait(), REFUSED)
            has(old.said(), "another mirror has taken over")
            new.says("Caught up")
            b.run("admin promote --yes")
            equal(new.wait(), REFUSED)
        b.run("del k")
        has(run_mirror(a, b, ok=REFUSED), "was promoted")


def it_may_start_before_its_source_has_formed():
    with contextlib.closing(rig.Cluster(3)) as a, rig.Cluster(1) as b:
        a.start([0])
        with Mirror(a, b, "-t", "2s") as m:
            m.says("warning")
            a.start([1, 2])
            a.all_reach(1)  # the mirror may turn on the feed first
            a.run("put k v")
            m.says("Caught up")
            wait_equal(a, b, "default")


def a_missing_tag_holds_back_only_its_bucket():
    with two_clusters(1) as (a, b), Mirror(a, b) as m:
        m.says("Caught up")
        do(a, "admin tag n0 eu --yes\nadmin bucket create s --by range --on eu\nput -b s k v")
        m.says("the tag eu")
        a.run("put k v")
        wait_equal(a, b, "default")
        equal(bucket_names(b), ["default"])
        b.run("admin tag n0 eu --yes")
        wait_equal(a, b)


def later_pins_and_replicas_are_followed():
    with two_clusters(1) as (a, b):
        for c in a, b:
            c.run("admin tag n0 eu hdd --yes")
        do(a, """admin bucket create s --by list --listed acme,bolt
            admin index create -b s by_mail .mail --global
            admin index create -b s newest _tenant .status --global --order-by .created
            admin bucket create h --by hash --parts 2
            admin bucket create t --by time --every year --cold hdd --cold-after 1d
            admin partitions open t 2020 --on hdd --yes""")
        run_mirror(a, b, "--once")
        do(a, """admin partitions pin s acme --on eu --index-on eu --yes
            admin partitions pin s bolt --replicas 5 --yes
            admin partitions pin h --on eu --yes
            admin partitions pin t 2020 --on eu --yes""")
        run_mirror(a, b, "--once")
        check_same(a, b)
        equal(b.told("admin index show newest -b s")["order_by"], ".created")


def a_long_comparison_holds_up_nothing_else():
    def phases():
        return {s["bucket"]: s["state"] for s in b.told("admin status")["standbys"]}

    with two_clusters(1, tls=True) as (a, b):
        do(a, "admin bucket create s --by range\nput -b s k v\nadmin user add bob")
        run_mirror(a, b, "--once")
        a.run("admin bucket set s --feed off")
        a.fill("s", "k", 60000)
        do(a, """admin bucket set s --feed 1h
                 admin user add slow --role admin
                 admin limit set --of-user slow --rate 500""")  # for two minutes
        with Mirror(a, b, user="slow") as m:
            m.says("Comparing s")
            do(a, "admin user drop bob --yes\nadmin bucket create new --feed 1h\nput -b new k v")
            m.says("Dropped the user bob")
            wait_until("the new bucket's lag is known", lambda: phases().get("new") == "following")
            check("Caught up" not in m.said(), m.said())
            a.run("admin bucket drop s --yes")
            m.says("Caught up")
            wait_equal(a, b)


def a_lost_permission_costs_no_record():
    with two_clusters(1, tls=True) as (a, b):
        do(a, """admin bucket create s --by range --at m --feed 1h\nput -b s x v
            admin role add all\nadmin role grant all read -b s
            admin role add some\nadmin role grant some read -b s --prefix a
            admin user add eye --role monitor,all,some""")
        with Mirror(a, b, "-b", "s", user="eye") as m:
            m.says("Caught up")
            do(a, "admin user revoke eye all\nput -b s y hidden")
            equal(m.wait(), DENIED)
        has(b.run("get -b s x"), "v")
        a.run("admin user grant eye all")
        run_mirror(a, b, "-b", "s", "--once", user="eye")
        equal(records(b, "s"), records(a, "s"))


def a_permission_that_is_narrowed_for_a_moment_costs_no_record():
    with two_clusters(1, tls=True) as (a, b):
        do(a, """admin bucket create s --by range --feed 1h
            admin role add all\nadmin role grant all read -b s
            admin role add some\nadmin role grant some read -b s --prefix a
            admin user add eye --role monitor,all,some""")
        with Mirror(a, b, "-b", "s", user="eye") as m:
            m.says("Caught up")
            for lines, key in (("admin user revoke eye all", "a1"), ("put -b s y hidden", "a2"),
                               ("admin user grant eye all", "a3")):
                do(a, f"{lines}\nput -b s {key} v")
                wait_until(key, lambda: m.poll() is not None or key in b.run("ls -b s"))
            if m.poll() is not None:
                equal(m.wait(), DENIED)
                run_mirror(a, b, "-b", "s", "--once", user="eye")
            equal(records(b, "s"), records(a, "s"))


def users_and_revocations_follow_but_not_its_own_login():
    def access(c):
        return ([u for u in c.told("admin user list")["users"] if u["user"] != "link"],
                c.run("admin role list"))

    with two_clusters(1, tls=True) as (a, b):
        password = rig.scratch() / "password"
        password.touch(0o600)
        password.write_text("long enough\n")
        b.run("admin user add link --role admin --new-password-file", password)
        do(a, f"""admin bucket create gone\nadmin bucket drop gone --yes\nadmin bucket create s
            admin role add shop\nadmin role add spare\nadmin role grant shop read,write -b s
            admin user add ann --role shop --new-password-file {password}
            admin user add bob --role spare\nadmin user add eve --role reader""")
        with Mirror(a, b, "--to-user", "link", "--to-password-file", password, to_user=None) as m:
            m.says("Caught up")
            equal(access(b), access(a))
            b.client(user="ann", password="long enough").close()
            do(a, """admin role revoke shop write -b s\nadmin user drop bob --yes
                admin user revoke eve reader\nadmin role drop spare --yes\nadmin user add link""")
            with a.client() as root:
                root.access("KEY_REVOKE", revoked={"key": b"k" * 32, "name": b"user eve",
                                                   "expires_ms": 4 * 10**12})
            m.says("not locked out")
            wait_until("the users are equal", lambda: access(a) == access(b))
            with b.client() as root:
                wait_until("the key is revoked", lambda: "k" * 32 in str(root.access("LIST")))
            a.run("put -b s k v")
            wait_equal(a, b)


def outages_cost_neither_memory_nor_a_renewed_key():
    with two_clusters(1) as (a, b), Mirror(a, b, "-t", "2s") as m:
        m.says("Caught up")
        a.run("put lease v --ttl 4s")
        wait_equal(a, b, "default")
        b.processes[0].send_signal(signal.SIGSTOP)
        a.run("put lease v --ttl 1h")
        a.fill("default", "big", 300, 10**6)
        m.says("warning: the target")
        b.processes[0].send_signal(signal.SIGCONT)
        m.says("Caught up", 2)
        peak_kib = int(re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{m.pid}/status").read_text())[1])
        check(peak_kib < 200 * 1024 or "san." in Path(f"/proc/{m.pid}/maps").read_text(),
              f"it has used {peak_kib} KiB")
        equal(b.count("default", "big"), 300)
        equal(b.told("ttl lease")["expires_ms"], a.told("ttl lease")["expires_ms"])
        a.stop()
        m.says("warning: the source")
        a.start()
        m.says("Caught up", 3)
        m.send_signal(signal.SIGINT)
        equal(m.wait(), 0)


def it_starts_and_follows_with_a_dead_node_on_each_side():
    with two_clusters() as (a, b):
        do(a, "admin bucket create s --by list --listed acme --only-listed\nput k v")
        for c in a, b:
            c.processes[2].end()
        with Mirror(a, b) as m:
            m.says("Caught up")
            do(a, "admin partitions open s bolt --yes\nput -b s bolt:1 v\ndel k")
            wait_equal(a, b)


def the_standby_grows_splits_and_heals_under_its_mirror():
    names = ["default", "bank", "sales"]

    def write(n):
        a.fill(names[n % 3], f"{n % 10}:{n}:", 5)
        a.run(f"del -b {names[n % 3]} {n % 10}:{n}:1")

    with rig.Cluster(1) as a, rig.Cluster(3, map_size="256MiB") as b:
        a.create("bank --kind strong --by range")
        a.create("sales --by range")
        b.candidates(1)
        with Mirror(a, b) as m:
            m.says("Caught up")
            with Repeating(write) as load:
                for line in ("partitions split bank --at 5", "partitions split sales --at 5",
                             "add n3", "partitions merge sales --all"):
                    load.wait_round()
                    b.run(f"admin {line} --yes")
                b.run("admin heal --after 3s")
                b.members[2].kill()
                wait_until("n2 is marked out", lambda: "marked out" in b.run("admin history"))
                b.wait_healthy([0, 1, 3])
                load.wait_round()
            wait_equal(a, b)
            m.stop()
        for name in names:
            has(b.run(f"put -b {name} 7 mine", ok=REFUSED), "standby")
        do(b, "admin promote --yes\nput -b bank 7 mine")


def both_sides_are_equal_after_100_kills():
    draw, keys = random.Random(harness.SEED), random.Random(harness.SEED)
    names, n_written = ["default", "bank", "shop"], []

    def write(n):
        """Keys fall out of use, so that no later write hides a lost one."""
        verb, value = ("del", "") if n % 4 == 0 else ("put", f"\t{n}")
        p = a.quoit(0, "-e", a.endpoints, "-t", "2s", verb, "-b", names[n % 3], "-", stdin="".join(
            f"t{keys.randrange(3)}:{n + keys.randrange(40)}{value}\n" for _ in range(20)))
        n_written.append(p.returncode == 0)

    with two_clusters() as (a, b):
        a.create("bank --kind strong")
        a.create("shop --by list --listed t0,t1")
        m = Mirror(a, b, "-t", "2s")
        try:
            with Repeating(write) as load:
                for n in range(100):
                    if n % 4 == 3:  # the other kills may hit a start
                        a.run(f"put --repeat -b bank mark{n} v")
                        wait_until("the mirror works", lambda: m.poll() is not None or b.quoit(
                            0, "get", "-b", "bank", f"mark{n}").returncode == 0)
                    for _ in range(draw.randrange(1, 4)):
                        load.wait_round()
                    side = draw.choice([a, b, None])
                    if side:
                        node = draw.choice(side.members)
                        node.kill()
                        load.wait_round()
                        node.start()
                        node.wait_serving()
                    else:
                        m.end()
                        m = Mirror(a, b, "-t", "2s")
            check(sum(n_written) > 100, "the load has not run")
            wait_equal(a, b)
        finally:
            m.end()


if __name__ == "__main__":
    harness.main([
        a_bucket_is_copied_and_is_then_read_only, every_kind_of_bucket_and_change_is_followed,
        a_restart_finds_all_that_happened_meanwhile, a_standby_runs_scripts_until_they_write,
        without_a_token_only_the_differences_are_written,
        a_full_standby_recovers_by_the_deletes_of_its_source,
        a_cutover_is_repeated_while_the_standby_stays_readable, a_tenant_moves_in_beside_others,
        it_refuses_what_would_lose_data, a_newer_mirror_or_a_promotion_ends_it,
        a_missing_tag_holds_back_only_its_bucket, a_token_that_is_too_old_loses_no_delete,
        later_pins_and_replicas_are_followed, a_long_comparison_holds_up_nothing_else,
        a_lost_permission_costs_no_record, users_and_revocations_follow_but_not_its_own_login,
        a_permission_that_is_narrowed_for_a_moment_costs_no_record,
        the_standby_grows_splits_and_heals_under_its_mirror,
        outages_cost_neither_memory_nor_a_renewed_key, it_may_start_before_its_source_has_formed,
        it_starts_and_follows_with_a_dead_node_on_each_side, both_sides_are_equal_after_100_kills,
    ], sys.argv[3:])
