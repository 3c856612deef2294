"""promise_partitions: clients of a release work in buckets with partitions of their own, of which
they know nothing."""

import json

from harness import check, equal, has
from promise_upgrade import Users

NOT_FOUND = 3  # exit code
ORDERS = """
admin bucket create orders --by range --at g,u
admin bucket create tenants --by list --listed eu,us --parts 2 --only-listed
admin bucket create sums --by hash --parts 4 --kind strong
"""


def order(p, c, lines):
    """With today's command."""
    c.command = p.new.quoit
    c.administer(lines)
    c.command = p.old.quoit


def the_released_command_works(c):
    longest = "eu:" + "k" * 390  # with a sort key, its store key is longer than any of the release
    for bucket, key in ("orders", "h1"), ("tenants", "eu:ada"), ("tenants", longest):
        for sort in "12345", "22345", "32345":
            c.run(f"put -b {bucket} {key} --sort {sort} v")
        c.run(f"del -b {bucket} {key} --from 2 --to 3")
        page = json.loads(c.run(f"scan -b {bucket} {key} --limit 1 -o json").splitlines()[0])
        equal(page["sort_key"], "12345")
        equal(c.run(f"scan -b {bucket} {key} --reverse --keys-only").split(), ["32345", "12345"])
    c.run("put -b tenants us:bob here --ttl 1h")
    equal(c.run("get -b tenants us:bob"), "here")
    c.run("get -b tenants asia:li", NOT_FOUND)
    for words, sentence in (("put -b tenants asia:li x", "partitions open"),
                            ("ls -b orders", "partitions of its own")):
        done = c.quoit(0, *words.split())
        check(done.returncode != 0 and not done.stdout, f"{words} is not refused: {done.stdout}")
        has(done.stderr, sentence)
    has(c.run("admin bucket list"), "tenants")
    for line in "status", "status --vnodes -o json", "balance --dry-run":
        c.run(f"admin {line}")


def its_clients_get_and_put_in_the_new_buckets(p, c):
    """c: a Secure cluster that has been upgraded."""
    order(p, c, ORDERS)
    addresses, tls = [(c.host, port) for port in c.clients], c.certs / "users/bob"
    with Users(p, addresses, ["steady", "orders", tls]) as writers, \
            Users(p, addresses, ["counts", "sums", tls]) as counters:
        the_released_command_works(c)
        order(p, c, "admin partitions drop tenants us --yes")
        c.run("get -b tenants us:bob", NOT_FOUND)
        for users in writers, counters:
            users.end()
            equal(users.errors, [], "errors")
            check(users.n_requests > 0, "no request was made")
