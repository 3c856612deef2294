#!/usr/bin/python3
"""Rights, from outside: the table of rights_table.py, scans that leave keys out, and changes of
rights that reach open connections.

    test_rights.py QUOITD QUOIT SCHEMAS [NAME...]       prints TAP
"""

import itertools
import json
import os
import select
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import rig
import rights_table as table
from client import QuoitError, frame, load_schemas, partition_of, token_of
from doors import ADMIN, DENIED, LOGIN, READ, WRITE, code_of, fingerprint, grant, refused
from harness import START_S, check, equal, has, main, wait_until
from rig.users import add_user, hashed
from rights_table import DEFAULT, INSIDE, OTHER, PARTITIONS, STRONG, now_hlc

SCRATCH = tempfile.TemporaryDirectory(prefix="quoit-rights-")
PB = load_schemas(sys.argv[3], SCRATCH.name)
BAD_REQUEST, NOT_STRONG, TERM = 2, 38, 41
UNKNOWN = 6  # exit code
# The time within which a change of rights holds. Sanitizers make everything ten times slower.
HOLDS_S = 10  # for a busy machine; the time that it took is printed
CUT_OFF_S = 3
PAGE_BYTES = 256 << 10
SCANNED = range(4)  # the partitions in which the keys of scans lie, side by side


def cluster(n, *more, **options):
    return rig.cluster(n, tls=True, more=more, **options)


def make_buckets(c):
    with c.client(0) as root:
        root.bucket("CREATE", b"strong", kind="BUCKET_KIND_STRONG")
        equal(root.bucket("CREATE", b"other"),
              {b"default": DEFAULT, b"strong": STRONG, b"other": OTHER}, "buckets")
        c.all_reach(root.ring_epoch)


def catch_up(root):
    """Until no job makes new rings, and its worker has the last one."""
    wait_until("the jobs have ended", lambda: all(job.ended_ms for job in root.job().jobs))
    epoch = root.access("LIST").epoch
    wait_until("the worker has the ring", lambda: root.ring().epoch >= epoch)


def pages(clients, **fields):
    """All pages of a range; each is asked of the next client."""
    cursor = b""
    for number in range(10000):
        page = clients[number % len(clients)].call(range={**fields, "cursor": cursor})
        yield page
        if not (cursor := page.cursor):
            return
    raise AssertionError(f"the range {fields} has no end")


def pages_of_all(clients, **fields):
    for partition in SCANNED:
        yield from pages(clients, partition=partition, n_partitions=PARTITIONS, **fields)


# ---- the table

def names_in_schema(message, found):
    """Adds the names of its fields and of their enums' values, and so on downwards."""
    for field in message.fields:
        found.add(f"{message.name}.{field.name}")
        if field.enum_type:
            found.update(value.name for value in field.enum_type.values)
        if field.message_type:
            names_in_schema(field.message_type, found)
    return found


def names_in_request(message, fields, found):
    """The same of what a dictionary of such a message names."""
    for name, value in fields.items():
        field = message.fields_by_name[name]
        found.add(f"{message.name}.{name}")
        for one in value if isinstance(value, list) else [value]:
            if field.enum_type:
                found.add(one if isinstance(one, str)
                          else field.enum_type.values_by_number[one].name)
            if field.message_type:
                names_in_request(field.message_type, one, found)


class Table:
    """A node with the users of the table, and a connection of each."""

    def __init__(self, c):
        self.c, self.root, self.clients = c, c.client(0), {}
        self.named, self.wrong, self.n_cells = set(), [], 0
        make_buckets(c)
        for name, grants in table.GRANTS.items():
            add_user(self.root, name, *grants,
                     password=table.PASSWORD if name == "password" else None)
        for name, role in table.BUILT_IN.items():
            add_user(self.root, name, roles=[role])

    def client(self, user):
        if user not in self.clients:
            folder = {"nobody": None, "node": self.c.folder(0)}.get(user, user)
            self.clients[user] = self.c.client(
                0, folder, password=table.PASSWORD if user == "password" else None)
        return self.clients[user]

    def request_of(self, row):
        """Made when the workers know of what was made for it."""
        fields = row.request(self.root) if callable(row.request) else row.request
        names_in_request(PB.Request.DESCRIPTOR, fields, self.named)
        catch_up(self.root)
        return fields

    def state(self):
        """What a request could change. Every change but a write makes a new ring."""
        records = [self.root.call(range={"bucket": key.get("bucket", 0),
                                         "partition_key": key["partition_key"]}).records
                   for key in (table.KEY, table.LWW_KEY)]
        return self.root.access("LIST").epoch, [[str(r) for r in own] for own in records]

    def send(self, row, user, fields, expected):
        client = self.client(user)
        request = PB.Request(**{**fields, "id": client.request().id})
        client.send(request)
        response = client.receive()
        while response.error.code == TERM and expected == 0:  # as the protocol asks
            request.attempt.mark = response.error.limit
            client.send(request)
            response = client.receive()
        self.n_cells += 1
        if (response.id, response.error.code) != (request.id, expected):
            self.wrong.append(f"{row.name}, by {user}: {response.error.code}, not {expected}: "
                              f"{response.error.text.decode()}")
        if response.error.code in (LOGIN, DENIED) and (
                response.error.retryable or not response.error.text or
                response.WhichOneof("result")):
            self.wrong.append(f"{row.name}, by {user}: a refusal is {response}")
        if fields.get("login"):  # it is somebody else now
            self.clients.pop(user).close()
        if expected == 0 and request.access.user.name == b"password" and "password" in self.clients:
            self.clients.pop("password").close()  # a new password ends its login

    def try_row(self, row):
        others = set() if row.name in table.ONLY_BY_THEM else table.ANYBODY - row.who
        fields, before = self.request_of(row), self.state()
        for user in sorted(others):
            self.send(row, user, fields, LOGIN if user in table.NOT_LOGGED_IN else DENIED)
        if self.state() != before:
            self.wrong.append(f"{row.name}: a refused request has changed something")
        for user in sorted(row.who):
            self.send(row, user, self.request_of(row), row.gives)


def each_request_is_done_for_those_with_the_right_and_refused_for_all_others():
    with cluster(1) as c:
        t = Table(c)
        for row in table.TABLE:
            t.try_row(row)
        check(not t.wrong, f"{len(t.wrong)} cells are wrong:\n" + "\n".join(t.wrong[:60]))
        equal(names_in_schema(PB.Request.DESCRIPTOR, set()) - t.named, set(table.LEFT_OUT),
              "operations, fields and orders that no row of rights_table.py has")
        print(f"# {len(table.TABLE)} requests, {t.n_cells} cells", flush=True)


def who_may_only_write_learns_nothing_of_what_was_there():
    with cluster(1) as c:
        make_buckets(c)
        c.add_user("blind", grant(WRITE))
        with c.client(0) as root, c.client(0, "blind") as blind:
            def answers(client):
                for key in b"put", b"del":
                    root.put(key, b"there", bucket=STRONG)
                told = [client.update(key, STRONG, value=b"new") for key in (b"put", b"none")]
                return told, [client.call(**{"del": {"key": client.key(key, bucket=STRONG)}})
                              for key in (b"del", b"never")]
            equal([told.existed for told in answers(root)[1]], [PB.EXISTED_YES, PB.EXISTED_NO],
                  "what root is told")
            root.call(**{"del": {"key": root.key(b"none", bucket=STRONG)}})
            puts, deletes = answers(blind)
            equal(deletes[0].existed, PB.EXISTED_NOT_KNOWN, "existed")
            for there, absent in puts, deletes:
                equal(*([f.name for f, _ in told.ListFields()] for told in (there, absent)),
                      "fields of the answers with and without a value before")


def item(key, kind="PUT", **fields):
    return {"key": {"bucket": STRONG, "partition_key": key}, "kind": "UPDATE_" + kind, **fields}


def check_results_are_screened(root, ann):
    """She may write all keys, and read those INSIDE."""
    seen = INSIDE + b"seen"
    root.txn(*(item(key, value=b"there") for key in (b"put", b"del", seen)))
    told = ann.txn(item(b"put", value=b"new"), item(b"none", value=b"new"), item(b"del", "DELETE"),
                   item(b"never", "DELETE"), item(seen, "GET"), item(seen, "DELETE")).results
    for there, absent in told[0:2], told[2:4]:
        equal(*([f.name for f, _ in result.ListFields()] for result in (there, absent)),
              "fields of the results with and without a value before")
    equal([told[i].hidden for i in (2, 3, 5)], [True, True, False], "the deletes are hidden")
    check(told[0].version.hlc, "a put tells its version")
    equal((told[4].value, told[5].existed), (b"there", True), "what she may read")


def check_refusal_names_its_item(audit, root, ann):
    try:
        ann.txn(item(b"first", value=b"x"), item(b"second", "CHECK", condition="IF_ABSENT"))
        check(False, "it was not refused")
    except QuoitError as error:
        equal((error.code, error.item), (DENIED, 2), "code and item")
        has(error.text, "check needs the permission `read` for this key in bucket strong")
    check(not root.get(b"first", bucket=STRONG).found, "the first item was written")
    wanted = {"who": "ann", "what": "a transaction's check", "key": "second", "outcome": "DENIED"}
    wait_until("the audit log has it", lambda: any(
        wanted.items() <= json.loads(line).items() for line in audit.read_text().split("\n")[:-1]))


def check_ids_are_of_their_user(root, ann):
    done, late = b"d" * 16, b"l" * 16
    ann.txn(item(b"k", value=b"1"), txn_id=done)
    doubts = ann.last_mark, ann.last_mark
    equal([who.txn(txn_id=done, doubts=doubts).outcome for who in (root, ann)],
          [PB.TXN_NOT_DONE, PB.TXN_DONE_BEFORE], "what root and ann are told")
    ann.txn(item(b"k", value=b"2"), txn_id=late)
    equal(root.txn(item(b"k", value=b"3"), txn_id=late, doubts=[ann.last_mark] * 2).outcome,
          PB.TXN_DONE, "root's transaction with her id")


def check_only_writable_keys_are_reserved(c, root, bob):
    """He may read all keys, and write those INSIDE."""
    other, waits = item(b"other", "GET"), "quoit_txn_careful_passes_total"
    equal(bob.txn(other, reservation=7).outcome, PB.TXN_DONE, "an ordinary read")
    n_waits = c.total(waits)
    equal(bob.txn(other, item(INSIDE + b"k", "GET"), reservation=7).outcome, PB.TXN_RESERVED)
    root.txn(item(b"other", value=b"x"))
    equal(c.total(waits), n_waits, "transactions that have waited for a key")


def check_items_of_a_reservation_keep_their_numbers(bob):
    """After a cutover, a client redirects the bucket of the item that the error names."""
    lww = {"key": {"bucket": OTHER, "partition_key": b"k"}, "kind": "UPDATE_GET"}
    try:
        bob.txn(item(b"other", "GET"), lww, reservation=8)
        check(False, "it was not refused")
    except QuoitError as error:
        equal((error.code, error.item), (NOT_STRONG, 2), "code and item")


def a_transaction_tells_a_user_no_more_than_its_items_would():
    audit = Path(SCRATCH.name) / "audit-of-transactions"
    with cluster(1, "--audit-log", str(audit), monitors=True) as c:
        make_buckets(c)
        c.add_user("ann", grant(WRITE), grant(READ, STRONG, INSIDE))
        with c.client(0) as root, c.client(0, "ann") as ann:
            check_results_are_screened(root, ann)
            check_refusal_names_its_item(audit, root, ann)
            check_ids_are_of_their_user(root, ann)
        c.add_user("bob", grant(READ), grant(WRITE, STRONG, INSIDE), grant(WRITE, OTHER))
        with c.client(0) as root, c.client(0, "bob") as bob:
            check_only_writable_keys_are_reserved(c, root, bob)
            check_items_of_a_reservation_keep_their_numbers(bob)


def relay_until(listener, node_address, n_bytes):
    """Passes one connection on until the client has sent n_bytes. Returns it, still open."""
    client = listener.accept()[0]
    node = socket.create_connection(node_address)
    while n_bytes > 0:
        source = select.select([client, node], [], [], START_S)[0][0]
        data = source.recv(1 << 16)
        check(data, "the connection has ended")
        (node if source is client else client).sendall(data)
        n_bytes -= len(data) if source is client else 0
    return client, node


def ticket_of_a_lost_answer(c, user):
    """The relay cannot read TLS, so it knows the transaction by its size."""
    value = "v" * 8000
    with socket.create_server((c.host, 0)) as listener, c.client(0) as root, subprocess.Popen(
            [c.command, "-e", "%s:%d" % listener.getsockname(), "--direct", "--tls",
             c.folder_of(user), "-t", "60s", "txn", "-b", "strong", "-o", "json"],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as p:
        p.stdin.write(f"put lost {value}\n".encode())
        p.stdin.close()
        listener.settimeout(START_S)
        client, node = relay_until(listener, (c.host, c.clients[0]), len(value))
        with client, node:
            def is_done():
                if select.select([client], [], [], 0)[0]:
                    node.sendall(client.recv(1 << 16))
                return root.get(b"lost", bucket=STRONG).found
            wait_until("it is done", is_done)
            p.send_signal(signal.SIGINT)
            return json.loads(p.stdout.read())["ticket"]


def another_user_is_refused_a_ticket_and_not_told_that_nothing_was_done():
    with cluster(1) as c:
        make_buckets(c)
        c.add_user("ann", grant(WRITE))
        ticket = ticket_of_a_lost_answer(c, "ann")
        of_root, of_ann = (c.quoit(0, "txn", "--outcome", ticket, user=u) for u in ("root", "ann"))
        equal((of_root.returncode, of_root.stdout), (UNKNOWN, ""), of_root.stderr)
        has(of_root.stderr, "still UNKNOWN: another user has sent this transaction")
        has(of_root.stderr, "log in as that user.")
        equal((of_ann.returncode, of_ann.stdout), (0, "done\n"), of_ann.stderr)


def a_bucket_that_is_made_again_inherits_no_right():
    with cluster(1) as c, c.client(0) as root:
        old = root.bucket("CREATE", b"b")[b"b"]
        c.add_user("ann", grant(READ, old), grant(ADMIN, old))
        with c.client(0, "ann") as ann:
            ann.bucket("DROP", b"b", id=old)
            new = root.bucket("CREATE", b"b")[b"b"]
            c.all_reach(root.ring_epoch)
            refused(DENIED, ann.get, b"k", bucket=new)
            refused(DENIED, ann.bucket, "DROP", b"b", id=new)
            code_of(ann.bucket, "DROP", b"b", id=old)
            code_of(ann.bucket, "DROP", b"default", id=old)
        equal(root.bucket("LIST"), {b"default": DEFAULT, b"b": new}, "buckets")


# ---- scans

def scanned_key(ring, prefix, bucket=DEFAULT):
    return next(key for n in itertools.count()
                if partition_of(ring, key := prefix + b"%d" % n, bucket) in SCANNED)


def fill(c):
    """Returns the keys in the default bucket that ann may read. All others contain "hidden"."""
    make_buckets(c)
    c.add_user("ann", grant(READ, DEFAULT, b"in/"), grant(READ, DEFAULT, b"in/1"),
               grant(READ, DEFAULT, b"x/y/"), grant(WRITE, DEFAULT, b"hidden"))
    shown = set()
    with c.client(0) as root:
        ring = root.ring()
        for i in range(6):
            for prefix in b"in/%d-" % i, b"x/y/%d-" % i:
                for sort_key in b"", b"s":
                    root.put(key := scanned_key(ring, prefix), b"shown", sort_key, level=3)
                    shown.add((key, sort_key))
            for prefix in b"hidden/", b"inhidden", b"x/hidden":
                root.put(scanned_key(ring, prefix + b"%d-" % i), b"hidden", level=3)
            root.put(scanned_key(ring, b"in/%d-hidden" % i, OTHER), b"hidden", level=3,
                     bucket=OTHER)
        for i in range(3):  # a slot's page ends at each
            root.put(scanned_key(ring, b"hidden and large %d-" % i), bytes(PAGE_BYTES), level=3)
        root.put(gone := scanned_key(ring, b"hidden and gone"), b"hidden", level=3)
        root.delete(gone, level=3)
    return shown


def keys_of(told):
    for page in told:
        check(b"hidden" not in page.SerializeToString(), f"a page tells too much: {page}")
    return sorted((r.key.partition_key, r.key.sort_key) for page in told for r in page.records)


def old_scan_pages(clients, wrap):
    for partition in SCANNED:
        cursor, number = b"", 0
        while number == 0 or cursor:
            page = clients[number % 3].call(**wrap(
                {"partition": partition, "n_partitions": PARTITIONS, "page_bytes": 1,
                 "cursor": cursor}))
            yield page
            cursor, number = page.cursor, number + 1


def check_scans(ann, shown):
    for wrap in (lambda s: {"scan": s}), (lambda s: {"bucket_scan": {"bucket": 1, "scan": s}}):
        equal(keys_of(list(old_scan_pages(ann, wrap))), sorted(shown), "a scan")
    for prefix in b"", b"i", b"in/1", b"x/":
        expected = sorted(key for key in shown if key[0].startswith(prefix))
        for more in ({"page_bytes": 1}, {"gives": "GIVES_KEYS", "limit": 1, "level": 3},
                     {"gives": "GIVES_KEYS", "every_replica": True}, {"level": 1}):
            equal(keys_of(list(pages_of_all(ann, key_prefix=prefix, **more))), expected,
                  f"prefix {prefix}, {more}")
        for more in {}, {"limit": 1}:
            told = list(pages_of_all(ann, key_prefix=prefix, gives="GIVES_COUNT", **more))
            equal((keys_of(told), sum(page.count for page in told)), ([], len(expected)),
                  f"count of prefix {prefix}, {more}")
    for reverse in False, True:
        key = min(shown)[0]
        told = list(pages(ann, partition_key=key, page_bytes=1, reverse=reverse))
        equal(keys_of(told), [(key, b""), (key, b"s")], "one key")
    refused(DENIED, lambda: list(pages_of_all(ann, key_prefix=b"hidden")))
    refused(DENIED, lambda: list(old_scan_pages(ann, lambda s: {"scan": s, "mirror": 2**64 - 1})))


def check_starts(root, ann):
    """A scan may not be made to begin at a key that is hidden."""
    n_tried = 0
    for partition in SCANNED:
        where = {"partition": partition, "n_partitions": PARTITIONS}
        for page in pages([root], limit=1, **where):
            if b"hidden" in page.cursor:
                n_tried += 1
                refused(DENIED, ann.call, range={**where, "cursor": page.cursor})
                refused(DENIED, ann.call, scan={**where, "cursor": page.cursor})
    check(n_tried > 0, "root has got no cursor with a hidden key")
    ring = root.ring()
    for key in scanned_key(ring, b"hidden/0-"), scanned_key(ring, b"hidden and absent"):
        where = {"partition": partition_of(ring, key), "n_partitions": PARTITIONS}
        for bucket in 0, OTHER:  # which is ignored
            after = {"partition_key": key, "bucket": bucket}
            root.call(range={**where, "after": after})
            refused(DENIED, ann.call, range={**where, "after": after})


def check_sealed(ann):
    """A sealed cursor (proto/README.md) that was changed is refused."""
    where = {"n_partitions": PARTITIONS, "page_bytes": 1}
    sealed = [(partition, page.cursor) for partition in SCANNED
              for page in pages([ann], partition=partition, **where)
              if page.cursor[12:14] == b"\xff\xff"]
    check(sealed, "no cursor was sealed")
    partition, cursor = sealed[0]
    for at in 0, 20, len(cursor) - 1:
        forged = cursor[:at] + bytes([cursor[at] ^ 1]) + cursor[at + 1:]
        refused(BAD_REQUEST, ann.call, range={**where, "partition": partition, "cursor": forged})
    refused(BAD_REQUEST, ann.call,
            range={**where, "partition": (partition + 1) % PARTITIONS, "cursor": cursor})


def scans_give_all_permitted_keys_and_tell_of_no_other():
    with cluster(3) as c:
        shown = fill(c)
        ann = [c.client(i, "ann") for i in range(3)]
        check_scans(ann, shown)
        with c.client(1) as root:
            check_starts(root, ann[2])
        check_sealed(ann[0])


def the_end_of_a_full_page_does_not_tell_of_a_hidden_sort_key():
    """Else a search by halves would find that sort key out."""
    with cluster(1) as c, c.client(0) as root:
        c.add_user("ann", grant(READ, prefix=b"in/"))
        ring = root.ring()
        shown = scanned_key(ring, b"in/")
        hidden = next(key for n in itertools.count()
                      if partition_of(ring, key := b"hidden%d" % n) == partition_of(ring, shown)
                      and token_of(ring, key) > token_of(ring, shown))
        root.put(shown, b"", b"a")
        root.put(hidden, b"", b"m")
        with c.client(0, "ann") as ann:
            below, above = (ann.call(range={"partition": partition_of(ring, shown), "limit": 1,
                                            "n_partitions": PARTITIONS, "sort_to": to})
                            for to in (b"l", b"n"))
        equal(keys_of([below]), [(shown, b"a")], "keys")
        equal(above, below, "pages of ranges with and without the hidden record")


def small_pages_do_not_count_hidden_records():
    """Else a user could test a guessed key, by a scan between two keys with tokens beside its."""
    with cluster(1) as c, c.client(0) as root:
        make_buckets(c)
        c.add_user("ann", grant(READ, DEFAULT))
        ring = root.ring()
        root.put(scanned_key(ring, b"in/"), b"shown")
        with c.client(0, "ann") as ann:
            def n_pages():
                return (len(list(pages_of_all([ann], page_bytes=1))),
                        len(list(old_scan_pages([ann] * 3, lambda s: {"scan": s}))))
            before = n_pages()
            for i in range(20):
                root.put(scanned_key(ring, b"hidden%d-" % i, OTHER), b"hidden", bucket=OTHER)
            equal(n_pages(), before, "pages")


# ---- what a client may not get, or move

def raw_answer(client, **op):
    """Its bytes as they came, with whatever the schema does not know."""
    client.send(client.request(**op))
    body = client._receive(struct.unpack(">I", client._receive(4))[0])
    equal(PB.Response.FromString(body).error.code, 0, f"code of {op}")
    return body


def no_answer_contains_a_hash_a_salt_a_lock_or_a_parcel():
    password, lock, parcel = hashed("secret"), os.urandom(32), os.urandom(40)
    with cluster(1) as c, c.client(0) as root:
        root.access("TOKEN_ADD", token={"name": b"n9", "lock": lock, "parcel": parcel})
        bodies = [raw_answer(root, access={"order": "ACCESS_USER_ADD", "user": {
            "name": b"ann", "roles": [b"admin"], "password": password}})]
        catch_up(root)
        with c.client(0, None) as ann:
            bodies += [raw_answer(ann, **op) for op in (
                {"login": {"user": b"ann", "password": b"secret"}}, {"login": {}}, {"ring": {}},
                {"status": {"ring": True}}, {"plan": {}}, {"job": {}}, {"upgrade": {}},
                {"bucket": {}}, {"access": {}})]
            listed = ann.access("LIST").list
            equal((ann.ring().access, listed.cursor_key), (b"", b""), "the ring's users, the key")
            equal([u.password.cost for u in listed.users if u.name == b"ann"], [14], "the list")
        for secret in password["salt"], password["hash"], lock, parcel:
            check(not any(secret in body for body in bodies), "an answer has a secret")


def only_a_request_that_is_let_in_moves_the_clock():
    def is_adopted(client, **op):
        """The counter shows it, as long as the node's own time has not reached that of the hlc."""
        while True:
            client.hlc = sent = now_hlc(400) | 0x7000
            code_of(client.call, **op)
            root.hlc = 0
            stamp = root.put(b"k", b"").version.hlc
            if now_hlc() >> 16 < sent >> 16:
                return stamp > sent
    get = {"get": {"key": {"partition_key": INSIDE}}}
    with cluster(1) as c, c.client(0) as root:
        c.add_user("ann", grant(READ, prefix=INSIDE))
        for user in None, "unknown":
            with c.client(0, user) as stranger:
                for op in get, {"ping": {}}, {"hello": {"protocol": 1}}, {"login": {}}:
                    check(not is_adopted(stranger, **op), f"{user} moves the clock by {op}")
        with c.client(0, "ann") as ann:
            check(not is_adopted(ann, put=get["get"]), "a refused put moves the clock")
            check(is_adopted(ann, **get), "the clock of a user is not adopted")


def the_server_says_who_has_changed_the_cluster():
    change = {"kind": "CHANGE_WEIGHT", "node": b"n0", "weight": 2}
    with cluster(1) as c:
        c.add_user("ann", grant(ADMIN))
        with c.client(0, "ann", source="127.0.0.9") as ann:
            ann.call(plan={"changes": [change], "commit_epoch": ann.plan(change).epoch,
                           "by": b"root@elsewhere"})
            wait_until("the job is listed", lambda: ann.job().jobs)
            equal(ann.job().jobs[-1].by, b"ann@127.0.0.9", "by")


# ---- changes

def holds(what, clients, code):
    """Waits until a get ends with this code on each connection. Returns the seconds that took."""
    since = time.monotonic()
    for i, client in enumerate(clients):
        while True:
            began = time.monotonic()
            try:
                got = code_of(client.get, b"k")
            except OSError:  # a connection that may no longer be used may be ended
                got = LOGIN
            if got == code:
                break
            check(began < since + HOLDS_S, f"{what}: connection {i} gets {got}, not {code}")
            time.sleep(0.005)
    return time.monotonic() - since


def changes_of_rights_reach_open_connections_of_all_nodes():
    def on_all_workers(*args, **options):
        made = [c.client(i, *args, **options) for i in (0, 1, 1, 2)]
        for client, worker in zip(made, (1, 1, 2, 1)):
            if "password" not in options:
                client.hello(worker)
        return made
    ann, bob, role = {"name": b"ann"}, {"name": b"bob"}, {"name": b"r", "grants": [grant(READ)]}
    with cluster(3) as c, c.client(2) as root:
        c.add_user("bob", roles=["reader"], password="old")
        certified, by_password = on_all_workers("ann"), on_all_workers("bob", password="old")
        root.access("ROLE_ADD", role=role)
        holds("at first", certified, LOGIN)
        took_s = []
        for order, fields, code in (
                ("USER_ADD", {"user": ann}, DENIED),
                ("USER_GRANT", {"user": {**ann, "roles": [b"r"]}}, 0),
                ("ROLE_REVOKE", {"role": role}, DENIED), ("ROLE_GRANT", {"role": role}, 0),
                ("USER_REVOKE", {"user": {**ann, "roles": [b"r"]}}, DENIED),
                ("USER_DROP", {"user": ann}, LOGIN),
                ("USER_ADD", {"user": {**ann, "roles": [b"r"]}}, 0),
                ("KEY_REVOKE", {"revoked": {"key": fingerprint(c.folder_of("ann") / "tls.crt"),
                                            "name": b"user ann"}}, LOGIN)):
            root.access(order, **fields)
            took_s.append(holds(order, certified, code))
        print(f"# the slowest change held on all nodes {max(took_s):.3f} s after its answer")
        holds("a new connection with the revoked key", [c.client(0, "ann")], LOGIN)
        holds("another key of the same user", on_all_workers(c.authority.user("ann")), 0)
        holds("the other user", by_password, 0)
        root.access("USER_PASSWORD", user={**bob, "password": hashed("new")})
        holds("a new password", by_password, LOGIN)
        for client in by_password:
            refused(LOGIN, client.login, b"bob", b"old")
            client.login(b"bob", b"new")
        holds("a new login", by_password, 0)
        root.access("USER_DROP", user=bob)
        holds("a dropped user", by_password, LOGIN)


def a_node_that_is_cut_off_serves_on_and_then_refuses_admin():
    config = Path(SCRATCH.name) / "cut.yaml"
    config.write_text(f"cut-off-time: {CUT_OFF_S}s\n")
    with cluster(3, "--config", str(config)) as c:
        c.add_user("ann", grant(READ | WRITE))
        with c.client(0, "ann") as ann:
            ann.put(b"k", b"v", level=3)
        cut = time.monotonic()
        c.stop([1, 2], signal.SIGKILL)

        def asks(user, **op):
            with c.client(0, user) as client:
                return client.call(**op)

        def lists():
            return code_of(asks, "root", access={}, deadline_ms=500) != DENIED
        wait_until("admin is refused", lambda: not lists())
        check(time.monotonic() - cut > CUT_OFF_S - 1, "admin is refused too soon")
        has(refused(DENIED, asks, "root", bucket={"order": "BUCKET_CREATE",
                                                  "bucket": {"name": b"b"}}), "majority")
        equal(asks("ann", get={"key": {"partition_key": b"k"}, "level": 1}).value, b"v", "value")
        asks("root", status={})
        c.start([1, 2])
        wait_until("admin is taken again", lists)


# ---- pipelines

def pipelined(client, *ops):
    """Sends all in one piece; the codes of their answers."""
    requests = [client.request(**op) for op in ops]
    client.send_bytes(b"".join(frame(r.SerializeToString()) for r in requests))
    answers = {(a := client.receive()).id: a for _ in requests}
    return [answers[r.id] for r in requests]


def requests_behind_a_hello_that_moves_and_behind_a_login_are_all_answered():
    """Their bytes span several records of TLS, and partly lie decrypted in the old worker."""
    value = os.urandom(3000)
    puts = [{"put": {"key": {"partition_key": b"in/%d" % i}, "value": value}} for i in range(30)]
    outside = {"put": {"key": {"partition_key": b"out"}}}
    with cluster(1, "--workers", "3") as c:
        c.add_user("ann", grant(READ | WRITE, prefix=INSIDE), password="secret")
        right, wrong = ({"login": {"user": b"ann", "password": p}} for p in (b"secret", b"guess"))
        for worker in range(3):
            hello = {"hello": {"protocol": 1, "worker": worker + 1}}
            for user, ops, codes in (
                    ("ann", [*puts, outside], [0] * 30 + [DENIED]),
                    (None, [puts[0], right, *puts, outside], [LOGIN] + [0] * 31 + [DENIED]),
                    ("root", [right, outside, wrong, *puts], [0, DENIED] + [LOGIN] * 31)):
                with c.client(0, user) as client:
                    greeted, *answers = pipelined(client, hello, *ops)
                    equal(greeted.hello.worker, worker, "worker")
                    equal([a.error.code for a in answers], codes, f"codes of {user}")
        with c.client(0, "ann") as ann:
            equal(ann.get(b"in/29").value, value, "value")


TESTS = [each_request_is_done_for_those_with_the_right_and_refused_for_all_others,
         who_may_only_write_learns_nothing_of_what_was_there,
         a_transaction_tells_a_user_no_more_than_its_items_would,
         another_user_is_refused_a_ticket_and_not_told_that_nothing_was_done,
         a_bucket_that_is_made_again_inherits_no_right,
         scans_give_all_permitted_keys_and_tell_of_no_other,
         the_end_of_a_full_page_does_not_tell_of_a_hidden_sort_key,
         small_pages_do_not_count_hidden_records,
         no_answer_contains_a_hash_a_salt_a_lock_or_a_parcel,
         only_a_request_that_is_let_in_moves_the_clock, the_server_says_who_has_changed_the_cluster,
         changes_of_rights_reach_open_connections_of_all_nodes,
         a_node_that_is_cut_off_serves_on_and_then_refuses_admin,
         requests_behind_a_hello_that_moves_and_behind_a_login_are_all_answered]

if __name__ == "__main__":
    main(TESTS, sys.argv[4:])
