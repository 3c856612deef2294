#!/usr/bin/python3
"""Rates on real nodes: which requests a limit refuses, and how programs wait for it.

Most cases put a limit into debt for hours, with a value that is large for its rate of one byte a
second. So they do not depend on the machine's speed. tests/unit/core/test_rate.c has the figures.

    test_rates.py QUOITD QUOIT SCHEMAS [NAME...]        prints TAP
"""

import json
import signal
import subprocess
import sys
import time

import rig
from client import QuoitError
from doors import READ, WRITE, code_of, grant
from harness import check, chosen, equal, has, run_all, wait_until
from partition_nodes import NOT_FOUND

AUDIT = rig.scratch() / "audit"
SPENT = "quoit_limit_bytes_total"
OVERLOADED = 9
UNFILTERED = 2**64 - 1
HOURS = b"v" * 20000
LONG_MS = 50000  # only such a debt makes a pause this long


class Site(rig.Cluster):
    def bucket(self, line):
        return self.told(f"admin bucket create {line}")["id"]

    def limit(self, line):
        self.run(f"admin limit set {line}")
        self.all_reach(self.epoch(0))

    def enter(self, user="root", i=0):
        c = self.client(i, user)
        c.ring()
        return c


def refusal(call, *args, **options):
    """The refusal for a rate, or None if the call passes."""
    try:
        call(*args, **options)
    except QuoitError as error:
        check(error.code == OVERLOADED and error.retryable and error.retry_after_ms > 0, error.text)
        return error
    return None


def run_into_debt(c, key, bucket):
    wait_until("the value passes", lambda: not refusal(c.put, key, HOURS, bucket=bucket))


def each_kind_of_request_is_refused_and_nothing_else(s):
    shop, other = s.bucket("shop --kind strong --feed 1h --by hash --parts 1"), s.bucket("other")
    s.run("put -b shop k 1")
    s.limit("shop --byte-rate 1")
    with s.enter() as c:
        key, keys = c.key(b"k", bucket=shop), {"bucket": shop, "partition_key": b"k"}
        run_into_debt(c, b"large", shop)
        for op in ({"get": {"key": key}}, {"get": {"key": key, "level": 1}},
                   {"put": {"key": key}}, {"del": {"key": key}},
                   {"update": {"key": key, "kind": "UPDATE_ADD"}}, {"range": keys},
                   {"select": {"keys": {}, "range": {"bucket": shop}}},
                   {"catch_up": {"range": keys, "since": {"feed": 1}}},
                   {"changes": {**keys, "feed": 1, "node": b"n" * 16, "partitions": [0],
                                "bounds": [b"", b""]}}):
            error = refusal(c.call, **op)
            check(error, f"{op} has passed")
            has(error.text, "bucket shop has reached its limit of 1 byte")
            equal(error.limit, 1)
        check(refusal(c.txn, {"key": key}), "a transaction has passed")
        c.put(b"k", b"v", bucket=other)
        wait_until("the debt is told",
                   lambda: refusal(c.get, b"k", bucket=shop).retry_after_ms > LONG_MS)
    for line in "get -b shop k", "put -b shop k 2", "scan -b shop k":
        said = s.quoit(0, "-t", "30s", *line.split())
        check(said.returncode != 0, f"`{line}` has passed")
        has(" ".join(said.stderr.split()), "bucket shop has reached its limit")
    said = s.quoit(0, "-t", "30s", "query", "SELECT count(*) FROM shop")
    has(" ".join(said.stderr.split()), "bucket shop has reached its limit")
    check("OVERLOADED" not in AUDIT.read_text(), "a refusal stands in the audit log")
    s.run("admin limit remove shop")
    equal(s.run("get -b shop k").strip(), "1")


def a_first_part_and_a_user_are_limited_alone(s):
    parts = s.bucket("parts --by list")
    s.add_user("ann", grant(READ | WRITE, parts))
    s.add_user("eve", grant(READ, parts, b"eu:"))
    s.limit("parts eu --byte-rate 1")
    s.limit("--of-user ann --byte-rate 1")

    def select(c, start=b"", end=b"", **more):
        return refusal(c.call, select={"keys": {"key_start": start, "key_end": end},
                                       "range": {"bucket": parts, **more}})

    with s.enter() as root, s.enter("ann") as ann, s.enter("eve") as eve:
        run_into_debt(root, b"eu:1", parts)
        has(refusal(root.get, b"eu:2", bucket=parts).text, "key prefix eu of bucket parts has")
        check(select(root, key_prefix=b"eu:") and select(root, b"eu:a", b"eu;") and select(eve),
              "a scan of the first part has passed")
        check(not select(root, key_prefix=b"us:") and not select(root), "another scan is refused")
        root.put(b"europe:1", HOURS, bucket=parts)
        ann.get(b"europe:1", bucket=parts)  # its bytes are paid afterwards
        has(refusal(ann.get, b"us:1", bucket=parts).text, "user ann has reached")
        equal(code_of(root.get, b"us:1", bucket=parts), 0)
        s.limit("parts --hex ff1b --byte-rate 1")
        run_into_debt(root, b"\xff\x1b:1", parts)
        has(refusal(root.get, b"\xff\x1b:2", bucket=parts).text, r"key prefix \xff\x1b of bucket")


def a_transaction_pays_all_its_limits_or_none(s):
    rich, poor = s.bucket("rich --kind strong"), s.bucket("poor --kind strong")
    s.limit("rich --byte-rate 1")
    s.limit("poor --byte-rate 1")
    with s.enter() as c:
        items = [{"key": c.key(b"k", bucket=rich), "value": HOURS},
                 {"key": c.key(b"k", bucket=poor)}]
        run_into_debt(c, b"large", poor)
        has(refusal(c.txn, *items).text, "bucket poor")
        wait_until("the other limit is not in debt", lambda: not refusal(c.txn, items[0]))
        has(refusal(c.get, b"k", bucket=rich).text, "bucket rich")


def a_lock_is_renewed_and_released_but_reads_nothing(s):
    locks = s.bucket("locks --kind strong")
    holder = "ann@desk pid 1 " + "0" * 16
    s.run("put -b locks secret value")
    s.run("put -b locks held", holder)
    s.limit("locks --byte-rate 1")
    s.run("lock -b locks --ttl 10m door -- true")  # its holder's name is a debt of half a minute
    renew = {"kind": "UPDATE_EXPIRE", "condition": "IF_VALUE", "ttl_ms": 60000}
    with s.enter() as c:
        wait_until("the limit refuses", lambda: refusal(c.put, b"large", HOURS, bucket=locks))
        check(c.update(b"held", locks, if_value=holder.encode(), **renew).done, "not renewed")
        check(refusal(c.update, b"secret", locks, if_value=b"guess", **renew),
              "what is no lock has passed")
        told = c.update(b"secret", locks, if_value=holder.encode(), **renew)
        equal((told.done, told.existed, told.value), (False, True, b""))
    s.run("admin limit remove locks")
    s.run("get -b locks door", ok=NOT_FOUND)


def commands_with_many_records_wait_and_lose_none(s):
    n, rate = 300, 200
    lines = "".join(f"k{i:03}\t{i}\n" for i in range(n))
    s.bucket("bulk --by range")
    s.limit(f"bulk --rate {rate}")
    began = time.monotonic()
    s.run("import -b bulk -", stdin=lines)
    equal(s.run("export -b bulk"), lines)
    equal(s.run("get -b bulk", *(f"k{i:03}" for i in range(n))), lines)
    s.run("del -b bulk --prefix k --yes")
    check(time.monotonic() - began > 3 * n / rate / 2, "the limit has not slowed them")
    equal(s.count("bulk", "k"), 0)


def a_backup_waits_for_the_debt_of_its_earlier_bucket(_):
    """Either value is a debt of more than a time-out, which the scan of the other one finds."""
    with Site(1, tls=True) as s:
        for name in "first", "second":
            s.bucket(f"{name} --by range")
            s.run(f"put -b {name} k", "v" * 8000)
        s.add_user("bea", grant(READ, 0), roles=["monitor"])
        s.limit("--of-user bea --byte-rate 1000")
        said = s.quoit(0, "-t", "5s", "backup", rig.scratch() / "backup", user="bea")
        equal(said.returncode, 0, said.stderr)


def a_backup_uses_no_allowance_of_a_tenant_who_cannot_pass_for_one(s):
    spent = s.bucket("spent --kind strong --feed 1h")
    s.add_user("tess", grant(READ, spent))
    s.add_user("rita", grant(READ, 0))
    s.limit("spent --byte-rate 1")
    with s.enter() as root, s.enter("tess") as tess, s.enter("rita") as rita:
        run_into_debt(root, b"large", spent)
        read = {"get": {"key": root.key(b"large", bucket=spent)}}
        check(refusal(rita.call, **read), "a plain read has passed")
        check(refusal(tess.call, **read, mirror=UNFILTERED), "the tenant has passed")
        check(not refusal(rita.call, **read, mirror=UNFILTERED), "a backup's read is refused")
    said = s.quoit(0, "backup", rig.scratch() / "backup", "-b", "spent", user="rita")
    equal(said.returncode, 0, said.stderr)
    s.run("admin bucket drop spent --yes")


def most_empty_pages_cost_no_request(_):
    with Site(1, monitors=True) as s:
        s.bucket("sparse")
        s.run("put -b sparse k v")
        s.limit("sparse --rate 100")
        equal(s.count("sparse", "k"), 1)
        spent, = (int(line.split()[-1]) for line in s.scrape(0).splitlines()
                  if line.startswith("quoit_limit_requests_total"))
        check(spent < s.n_partitions / 4, f"{spent} requests are charged")


def ctrl_c_does_not_wait_for_all_that_a_rate_holds_back(s):
    """At the rate, the records under way would take minutes."""
    file = rig.scratch() / "lines"
    file.write_text("".join(f"k{i}\tv\n" for i in range(1000)))
    for verb in "put", "import":
        s.bucket(f"{verb} --by range")
        s.limit(f"{verb} --rate 2")
        with file.open() as lines, subprocess.Popen(
                [s.command, "-e", f"{s.host}:{s.clients[0]}", "--tls", s.folder_of("root"), "-t",
                 "5s", verb, "-b", verb, "-"], stdin=lines, stderr=subprocess.PIPE, env={}) as p:
            try:
                wait_until("records are held back", lambda: s.told(
                    f"admin limit list {verb}")["limits"][0]["use"]["over_rate"] > 500)
                p.send_signal(signal.SIGINT)
                has(p.communicate(timeout=60)[1].decode(), "interrupted")
            finally:
                p.kill()


def a_short_request_pays_for_the_long_value_that_it_works_on(_):
    """Through each node, of which two are not the key's leader."""
    document = json.dumps({"text": HOURS.decode()})
    with Site(3, redis=True, monitors=True) as s:
        with s.resp() as r:
            wait_until("the bucket serves", lambda: r("SET", "doc", document) == "OK")
            r.pipeline([("SET", "text", HOURS), ("HSET", "hash", "f", HOURS),
                        ("SADD", "set", HOURS)])
        s.limit("redis --byte-rate 100MB")

        def costs(n_values, what, call, *args, **options):
            before = s.total(SPENT)
            call(*args, **options)
            equal(round((s.total(SPENT) - before) / len(HOURS)), n_values, what)

        for i in range(3):
            for n, line in ((1, "patch doc --increment n=1"), (1, "patch doc --increment text=1"),
                            (1, "expire doc 1h"), (1, "put doc 1 --if-absent"), (0, "add n 1")):
                costs(n, line, s.quoit, i, "--direct", "-b", "redis", *line.split())
            for n, lines in ((1, "patch doc --increment n=1"),
                             (1, "expire doc 1h\ncheck doc --if-absent"),
                             (1, "check doc --where 'n > 0'")):
                costs(n, lines, s.quoit, i, "--direct", "-b", "redis", "txn", stdin=lines)
            with s.resp(i) as r:
                for n, line in ((1, "APPEND text x"), (1, "SETRANGE text 0 x"), (1, "WATCH text"),
                                (0, "UNWATCH"), (1, "HSET hash g 1"), (1, "SADD set 1"),
                                (1, "EVAL return(redis.call('STRLEN',KEYS[1])) 1 text"),
                                (1, "SETRANGE new 20000 x"), (0, "DEL new"), (0, "EXISTS text set"),
                                (2, "MULTI;SETRANGE new 20000 x;APPEND text x;EXEC"),
                                (0, "DEL new")):
                    costs(n, line, r.pipeline, [words.split() for words in line.split(";")])


def nodes_share_a_debt_and_outlive_their_keeper(_):
    with Site(3, tls=True) as s:
        shop = s.bucket("shop")
        s.limit("shop --byte-rate 1")
        with s.enter() as c:
            keeper = int(c.ring().members[0].name[1:])
        first, second = (i for i in range(3) if i != keeper)

        def pause_ms(i):
            with s.enter(i=i) as c:
                error = refusal(c.get, b"k", bucket=shop)
            return error.retry_after_ms if error else 0

        with s.enter(i=keeper) as c:
            run_into_debt(c, b"large", shop)
        for i in first, second:
            wait_until(f"n{i} knows of the debt", lambda: pause_ms(i) > LONG_MS)
        equal(json.loads(s.run("admin status -o json"))["verdict"], "HEALTHY")
        s.stop([keeper], signal.SIGKILL)
        with s.enter(i=first) as c:
            wait_until("the next keeper grants",
                       lambda: code_of(c.put, b"large", HOURS, bucket=shop) != OVERLOADED)
        wait_until("the new debt is shared", lambda: pause_ms(second) > LONG_MS)


TESTS = [each_kind_of_request_is_refused_and_nothing_else,
         commands_with_many_records_wait_and_lose_none, a_first_part_and_a_user_are_limited_alone,
         a_backup_waits_for_the_debt_of_its_earlier_bucket,
         a_transaction_pays_all_its_limits_or_none, nodes_share_a_debt_and_outlive_their_keeper,
         a_lock_is_renewed_and_released_but_reads_nothing, most_empty_pages_cost_no_request,
         a_backup_uses_no_allowance_of_a_tenant_who_cannot_pass_for_one,
         a_short_request_pays_for_the_long_value_that_it_works_on,
         ctrl_c_does_not_wait_for_all_that_a_rate_holds_back]

if __name__ == "__main__":
    with Site(1, tls=True, workers=2, audit_log=AUDIT) as site:
        sys.exit(run_all(chosen(TESTS, sys.argv[4:]), site))
