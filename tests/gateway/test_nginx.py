#!/usr/bin/python3
"""The gateway works behind nginx with the manual's configuration, TLS and logins.

    test_nginx.py QUOITD QUOIT [CASE...]        prints TAP
"""

import base64
import contextlib
import sys

import rig
from gateway import HOST, Gateway, Http, authorization, key_path
from harness import check, chosen, equal, free_port, listens, run_all, wait_until
from manual import block, tool

ADA, BOB = ("ada", "a long secret"), ("bob", "another long secret")
PUBLIC_NAME = "quoit.test"


@contextlib.contextmanager
def nginx(g):
    c = g.cluster
    front = Http(free_port(), c.context_of(None), ADA)
    keys = c.authority.issue([], [HOST], "serverAuth")
    folders = "".join(f"{name}_temp_path {name};"
                      for name in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
    (c.root / "nginx.conf").write_text(f"""
        daemon off; master_process off; pid nginx.pid; error_log stderr;
        events {{}}
        http {{
            {folders} access_log off; gzip on; gzip_types application/json;
            server {{
                listen {front.address} ssl;
                ssl_certificate {keys}/tls.crt; ssl_certificate_key {keys}/tls.key;
                {block("docs/reference/http.md", "nginx", g.url)}
            }}
        }}""")
    process = rig.Process([tool("nginx"), "-p", c.root, "-c", "nginx.conf", "-e", "stderr"],
                          c.root / "nginx.log")
    try:
        wait_until("nginx listens", lambda: listens(front.port))
        yield front
    finally:
        process.end()


def odd_keys_arrive_unchanged(front, g):
    plain = [b"a/b", b"a//b", b"/", b"a%2Fb", b"100%", b"a b+c", b"?#;&", b"a/../b", b"a/increment",
             b"\r\n", b"\xff", "é".encode() * 200]
    for key in *plain, b".", b"..", b"a\0b", b"../" * 9:
        encoded = key_path("site", base64.urlsafe_b64encode(key)) + "?encoding=base64url"
        path = key_path("site", key) if key in plain else encoded
        front.put(path, key, headers={"If-None-Match": "*"}, expect=200)
        equal((front.get(path).body, g.get(encoded).body), (key, key))


def the_largest_value_passes(front, _):
    path, value = key_path("default", "large"), bytes(range(256)) * (32 << 10)
    front.put(path, value, expect=200)
    check(front.get(path, expect=200).body == value, "the value has changed")


def etags_hold_even_when_gzip_weakens_them(front, _):
    path = key_path("site", "tagged")
    etag = front.put(path, json=["text"] * 100, expect=200).headers["ETag"]
    equal(front.head(path, expect=200).headers["ETag"], etag)
    with contextlib.closing(front.connect()) as connection:
        connection.request("GET", path, headers={"Accept-Encoding": "gzip",
                                                 "Authorization": authorization(ADA)})
        weak = connection.getresponse().headers["ETag"]
    equal(weak, "W/" + etag)
    for tag in etag, weak:
        front.get(path, headers={"If-None-Match": tag}, expect=304)
    newer = front.put(path, b"1", headers={"If-Match": weak}, expect=200).headers["ETag"]
    front.put(path, b"2", headers={"If-Match": etag}, expect=412)
    front.delete(path, headers={"If-Match": newer}, expect=200)


def events_are_not_buffered_and_a_watch_resumes(front, g):
    path = "/v1/buckets/site/watch?prefix=event"
    with front.get(path, expect=200) as watch:
        watch.until("ready")
        front.put(key_path("site", "event1"), b"1", expect=200)
        equal(watch.until("put")[-1].data["key"], "event1")
    wait_until("the watch has ended", lambda: g.total("quoit_gateway_requests_in_flight") <= 1)
    front.put(key_path("site", "event2"), b"2", expect=200)
    for resumed in (front.get(path, headers={"Last-Event-ID": watch.last_id}, expect=200),
                    front.post(path, json={"token": watch.last_id}, expect=200)):
        with resumed:
            while resumed.until("put")[-1].data["key"] != "event2":
                pass


def only_the_public_name_is_served(front, _):
    front.get("/v1/whoami", headers={"Host": PUBLIC_NAME}, expect=200)
    front.get("/v1/whoami", headers={"Host": "other.test"}, expect=403)


def wrong_passwords_block_only_their_sender(front, g):
    def login(source, auth, claimed):
        with contextlib.closing(front.connect(source_address=(source, 0))) as connection:
            return front.get("/v1/whoami", auth=auth, headers={"X-Forwarded-For": claimed},
                             connection=connection).status

    check(429 in (login("127.0.0.2", ("bob", f"wrong {i}"), "127.0.0.3") for i in range(30)),
          "no login was throttled")
    equal(login("127.0.0.3", BOB, "127.0.0.2"), 200)
    wait_until("the audit log names the sender", lambda: "from=127.0.0.2:" in g.cluster.log(0))


TESTS = [odd_keys_arrive_unchanged, the_largest_value_passes,
         etags_hold_even_when_gzip_weakens_them, events_are_not_buffered_and_a_watch_resumes,
         only_the_public_name_is_served, wrong_passwords_block_only_their_sender]

if __name__ == "__main__":
    with rig.cluster(1, tls=True, trusted_proxy=HOST) as cluster:
        cluster.run("admin bucket create site --kind strong --feed 1d")
        for user, password in ADA, BOB:
            cluster.add_user(user, roles=["writer"], password=password)
        with (Gateway(cluster, auth=ADA, trusted_proxy=HOST, allow_host=PUBLIC_NAME) as gateway,
              nginx(gateway) as proxy):
            code = run_all(chosen(TESTS, sys.argv[3:]), proxy, gateway)
    sys.exit(code)
