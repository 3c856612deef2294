#!/usr/bin/python3
"""Patches and `where` conditions in the command, the shell, C and Python, on three nodes.

    test_patch.py QUOITD QUOIT FOLDER_OF_THE_PACKAGE LIBRARY_PATCH QUOITD_4 [NAME...]    prints TAP
"""

import functools
import json
import shlex
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from decimal import Decimal

import rig
from harness import check, chosen, equal, has, run_all
from python_clients import connect_aio, load, raises
from terminal import Terminal

load(sys.argv[3])
import quoit  # noqa: E402

ERROR, USAGE, NOT_FOUND, CONFLICT, SAFETY = 1, 2, 3, 4, 9
TESTS = []
case = TESTS.append


def both(test):
    """Gives it each of the two clients, its bucket "shop", and an unused key."""
    @functools.wraps(test)
    def run_both(c):
        for connect in quoit.connect, connect_aio:
            with connect(c.endpoints, timeout=60) as db:
                test(db, db.bucket("shop", codec="json"), test.__name__ + connect.__name__)
    case(run_both)


def run(c, line, **options):
    return c.run("-b shop", *shlex.split(line), **options)


@case
def a_patch_merges_and_increments_and_keeps_the_rest(c):
    run(c, """put a '{"id":123456789012345678901,"offer":1,"stock":1,"o":{"x":0.1}}' --ttl 1h""")
    expires_ms = c.told("ttl -b shop a")["expires_ms"]
    line = """patch a '{"offer":null,"o":{"y":[1]}}' --increment stock=-1 --increment o.x=+0.2 \
              --increment '"a=b"=5' --where 'stock >= ? AND _key = ?' --param 1 --param a"""
    equal(run(c, line), "")
    after = '{"id":123456789012345678901,"stock":0,"o":{"x":0.3,"y":[1]},"a=b":5}'
    has(run(c, line, ok=CONFLICT), "the key does not match --where")
    told = c.told("patch -b shop a {} --returning")
    equal((told["value"], told["existed"], told["expires_ms"]), (after, True, expires_ms))
    run(c, "patch a {} --ttl never --if-version " + told["version"])
    run(c, "patch a {} --if-version " + told["version"], ok=CONFLICT)
    equal(run(c, "ttl a"), "never\n")


@case
def a_missing_key_needs_upsert(c):
    has(run(c, "patch new --increment n=1", ok=NOT_FOUND), "--upsert")
    has(run(c, "patch new {} --where 'n IS NULL'", ok=CONFLICT), "does not exist")
    for place in "new", "new --sort s", "new --sort s --spread 4":
        equal(run(c, f"patch {place} --increment a.b=1 --upsert --returning"), '{"a":{"b":1}}')
        equal(run(c, f"get {place}"), '{"a":{"b":1}}')


@case
def put_and_del_take_a_condition(c):
    run(c, """put w '{"zip":"30"}'""")
    run(c, "put w 1 --where 'zip = ?' --param 30", ok=CONFLICT)
    run(c, "del w --where 'NOT other = 1'", ok=CONFLICT)
    run(c, """put w '{"n":-1}' --where 'zip = ?' --param text:30""")
    equal(run(c, "del w --where 'n = ?' --param -1 --get"), '{"n":-1}')
    run(c, "get w", ok=NOT_FOUND)


@case
def a_patch_from_a_pipe_or_file_may_have_a_bom_and_crlf(c):
    text = '\ufeff{\r\n  "city": "Köln"\r\n}\r\n'
    (c.root / "patch.json").write_bytes(text.encode("utf-16-le"))
    run(c, "patch f1 - --upsert", stdin=text)
    run(c, f"patch f2 @{c.root}/patch.json --upsert")
    run(c, "txn", stdin=f"patch f3 @{c.root}/patch.json --upsert\r\n")
    equal([json.loads(run(c, f"get f{i}")) for i in (1, 2, 3)], [{"city": "Köln"}] * 3)


@case
def what_is_refused_changes_nothing(c):
    document = '{"s":"x","max":9223372036854775807}'
    run(c, f"put r '{document}'")
    run(c, "put plain text")
    for line, code, words in [
            ("patch r", USAGE, "needs a merge patch or an increment"),
            ("patch r - --increment n=1", USAGE, "is empty"),
            ("patch r '[]'", USAGE, "JSON object"),
            ("patch r {a:1}", USAGE, "JSON"),
            (f"patch r @{c.root}/none", USAGE, "No such file"),
            ("patch r --increment n", USAGE, "PATH=N"),
            ("patch r --increment n=1,5", USAGE, "JSON number"),
            ("patch r --increment n+=1", USAGE, "path of increment 1"),
            ("patch r" + " --increment n=1" * 17, USAGE, "at most 16"),
            ("patch r {} --spread 4", USAGE, "needs --sort"),
            ("del r --where ''", USAGE, "--where"),
            ("del r --where 's = ) x'", USAGE, "at `) x`"),
            ("del r --where 's = ?'", USAGE, "parameter"),
            ("del r --where n=1" + " --param 1" * 81, USAGE, "80 times"),
            ("del r --param 1", USAGE, "needs --where"),
            ("del r --where n=1 --where 'max > 0'", USAGE, "twice"),
            ("del r --where n=1 --if-present", USAGE, "one condition"),
            ("del r plain --where n=1", USAGE, "for one key"),
            ("del --prefix r --yes --where n=1", USAGE, "for one key"),
            ("put - --where n=1", USAGE, "for one key"),
            ("patch r --increment n=1 --increment s=1", ERROR, "not a number"),
            ("patch r --increment n=1 --increment max=1", ERROR, "64 bits"),
            ("patch plain {}", ERROR, "not JSON"),
            ("patch r {} --upsert -b default", ERROR, "needs a strong bucket"),
            ("put r 1 --where n=1 -b default", ERROR, "--where needs a strong bucket")]:
        has(run(c, line, ok=code, stdin=""), words)
    equal((run(c, "get r"), c.run("count")), (document, "0\n"))


@case
def scripts_and_the_shell_patch(c):
    script = """patch t1 {"state": "new"} --increment n=1 --upsert --returning
                check t1 --where 'n = ?' --param 1
                patch t2 --increment n=1 --increment m=2 --upsert\n"""
    items = json.loads(run(c, "txn -o json", stdin=script))["items"]
    equal([(i.get("value"), "version" in i) for i in items],
          [('{"state":"new","n":1}', True), (None, True), (None, True)])
    has(run(c, "txn", stdin=script, ok=CONFLICT), "line 2: refused, nothing was written: t1 does")
    has(run(c, "txn", stdin="del t1\npatch t3 {}", ok=CONFLICT), "t3 does not exist")
    has(run(c, "txn", stdin="del t2\npatch t1 --increment state=1", ok=ERROR), "not a number")
    has(run(c, "txn", stdin="del t2\ncheck t1 --where n", ok=USAGE), "line 2")
    with Terminal([c.command, "-e", c.address(0), "-b", "shop", "-t", "60s"]) as shell:
        for line in ['patch t2 {"m": null} --increment n=1 --where "n = ?" --param 1', "txn",
                     "patch t2 --increment n=1 --returning"]:
            shell.until(b"> ")
            shell.type(line + "\r")
        shell.until(b"> ")
        has(shell.enter("commit"), '{"n":3}')
        shell.type("exit\r")


@case
def the_c_library_patches(c):
    subprocess.run([sys.argv[4], c.endpoints], check=True)


@case
def eight_writers_at_three_nodes_lose_no_change(c):
    def write(i):
        with quoit.connect(c.address(i % 3), direct=True, timeout=60) as db:
            shop, n_sold = db.bucket("shop"), 0
            for n in range(10):
                shop.patch("hot", {f"w{i}": n}, increment={"changes": 1})
                with suppress(quoit.Conflict):
                    shop.patch("hot", increment={"stock": -1}, where="stock >= 1")
                    n_sold += 1
            return n_sold

    run(c, """put hot '{"stock":70}'""")
    with ThreadPoolExecutor(8) as threads:
        equal(sum(threads.map(write, range(8))), 70, "items sold")
    equal(json.loads(run(c, "get hot -c all")),
          {"stock": 0, "changes": 80, **{f"w{i}": 9 for i in range(8)}})


@both
def python_patches_on_conditions(db, shop, key):
    equal(raises(quoit.Conflict, "upsert=True", shop.patch, key, {}).record, None)
    version = shop.patch(key, {"a": {"b": "ü"}, "x": 1}, upsert=True, ttl=600)
    record = shop.patch(key, {"x": None}, increment={"n": 0.1, "a.c": Decimal("19.99"), "i": -2},
                        if_version=version, returning=True)
    equal(record.value, {"a": {"b": "ü", "c": 19.99}, "n": 0.1, "i": -2})
    check(record.expires and record == shop.get_record(key), record)
    for call, *args in (shop.patch, {}), (shop.put, 1), (shop.delete,):
        write = functools.partial(call, key, *args)
        equal(raises(quoit.Conflict, "", write, where="i > ?", params=[0]).record, record)
        raises(quoit.Invalid, "where, at byte 5", write, where="i > )")
        raises(quoit.Invalid, "", write, where="")
        raises(quoit.Invalid, "needs where", write, params=[1])
        raises(quoit.Invalid, "one condition", write, where="i < 0", if_version=version)
        raises(TypeError, "list or tuple", write, where="a.b = ?", params="ü")
    raises(TypeError, "must be a dict", shop.patch, key, '{"a": 1}')
    raises(TypeError, "not bool", shop.patch, key, increment={"n": True})
    raises(quoit.Invalid, "JSON number", shop.patch, key, increment={"n": float("nan")})
    raises(quoit.Invalid, "at most 16", shop.patch, key, increment={f"n{i}": 1 for i in range(17)})
    raises(quoit.Invalid, "needs a strong bucket", db.patch, key, {}, upsert=True)
    db.bucket("shop").put(key, "text", where="a.b = ?", params=["ü"])
    equal(raises(quoit.Invalid, "not JSON", shop.patch, key, {}).code, "NOT_JSON")


@both
def python_patches_in_a_transaction(_, shop, key):
    txn = shop.transaction()
    txn.patch(key, increment={"n": 1}, upsert=True, returning=True)
    txn.check(key, where="n = ?", params=[1])
    txn.delete(key, where="n = 1")
    txn.patch(key, {"n": 5}, upsert=True)
    txn.put(key, {"n": 6}, where="n = 5")
    equal(txn.commit()[0].value, {"n": 1})
    equal(raises(quoit.Conflict, "does not match", txn.commit).index, 1)
    equal(shop.get(key), {"n": 6})


@case
def a_python_body_sees_its_own_patches(c):
    def body(tx, key="body", **arguments):
        tx.patch(key, **arguments)
        return tx.get(key)

    with quoit.connect(c.endpoints, timeout=60) as db:
        shop = db.bucket("shop", codec="json")
        raises(quoit.Conflict, "is absent", shop.transact, lambda tx: body(tx, merge={}))
        for n in 0.1, 0.2, 0.3:
            seen = shop.transact(lambda tx: body(tx, increment={"n": 0.1}, upsert=True))
            equal((seen, shop.get("body")), ({"n": n}, {"n": n}))
        raises(quoit.Invalid, "JSON number", shop.transact,
               lambda tx: body(tx, increment={"n": 1e300}))


@case
def the_feed_and_the_index_of_a_tenant_see_a_patch(c):
    c.create("crm --kind strong --by list --listed eu --only-listed --feed 1d")
    with quoit.connect(c.endpoints, timeout=60) as db:
        crm = db.bucket("crm", codec="json")
        db.create_index("crm", "by_n", "n", wait=60)
        raises(quoit.Invalid, "closed", crm.patch, "us:1", {}, upsert=True)
        crm.put("eu:1", {"n": 1, "name": "Ada"})
        with crm.watch(initial=True, once=True) as watch:
            list(watch)
        crm.patch("eu:1", increment={"n": 1})
        equal(list(crm.watch(token=watch.token, once=True))[-1].value, {"n": 2, "name": "Ada"})
        equal([list(db.query("SELECT name FROM crm USE INDEX (by_n) WHERE n = ?", n))
               for n in (1, 2)], [[], [("Ada",)]])


@case
def level_5_refuses_until_the_upgrade(_):
    with rig.cluster(1, programs=(sys.argv[5], sys.argv[2])) as c:
        c.stop()
        c.quoitd = sys.argv[1]
        c.start()
        c.wait_healthy()
        c.run("admin upgrade 5 --yes")
        c.create("shop --kind strong")
        run(c, "put k {}")
        for line in "patch k {}", "del k --where 'n IS NULL'":
            has(run(c, line, ok=SAFETY), "upgrade")
            has(run(c, "txn", stdin=line, ok=SAFETY), "upgrade")
        c.run("admin upgrade 6 --yes")
        c.settle()
        run(c, "patch k {}")


if __name__ == "__main__":
    with rig.cluster(3) as shared:
        shared.wait_healthy()
        shared.create("shop --kind strong")
        sys.exit(run_all(chosen(TESTS, sys.argv[6:]), shared))
