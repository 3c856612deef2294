#!/usr/bin/python3
"""A tenant is opened, pinned and limited over HTTP, by those who may.

    test_gateway_tenants.py QUOITD QUOIT [CASE...]       prints TAP
"""

import signal
import sys

import rig
from gateway import Gateway, key_path
from harness import equal, has, main, wait_until

BOLT, KEY = "/v1/buckets/shop/tenants/bolt", key_path("shop", "bolt:name")
PASSWORD = "password-of-the-test"


def nodes_of(state):
    return [sorted(partition["nodes"]) for partition in state["partitions"]]


def a_tenant_is_onboarded_and_moved():
    with rig.cluster(4) as c, Gateway(c) as g:
        for line in "n0 us eu", "n1 us eu", "n2 us", "n3 eu":
            c.run("admin tag " + line)
        c.create("shop --kind strong --by list --listed acme --only-listed --on us")
        equal(g.get(BOLT, expect=200).json,
              {"open": False, "moving": False, "partitions": [], "limit": {}})
        g.put(KEY, "1", expect=409)
        for body, status, words in (({"on": "mars"}, 409, "mars"), ({"on": ""}, 400, "empty"),
                                    ({"tag": "eu"}, 400, "`tag`")):
            has(g.post(BOLT + "/open", json=body, expect=status).json["detail"], words)
        for _ in range(2):
            opened = g.post(BOLT + "/open", json={"on": "eu", "parts": 2}, expect=200).json
            equal((opened["open"], nodes_of(opened)), (True, [["n0", "n1", "n3"]] * 2))
            g.put(KEY, "1", expect=200)
        has(g.post(BOLT + "/open", json={"on": "us"}, expect=409).json["detail"], "pin it")

        for _ in range(2):
            pinned = g.post(BOLT + "/pin", json={"on": "us"}, expect=200).json
            equal({partition["on"] for partition in pinned["partitions"]}, {"us"})
        wait_until("it has moved", lambda: not g.get(BOLT).json["moving"])
        equal((nodes_of(g.get(BOLT).json), g.get(KEY).json), ([["n0", "n1", "n2"]] * 2, 1))

        g.post(BOLT + "/limit", json={"quota_bytes": 1 << 20, "rate": 500}, expect=200)
        equal(g.post(BOLT + "/limit", json={"rate": None}, expect=200).json["limit"],
              {"quota_bytes": 1 << 20})
        equal([(one["first_part"], one["rate"]) for one in c.told("admin limit list")["limits"]],
              [("bolt", None)])
        for body in {}, {"rate": 0}:
            g.post(BOLT + "/limit", json=body, expect=400)
        g.post("/v1/buckets/shop/tenants/bolt:name/open", json={}, expect=400)
        has(g.get("/v1/buckets/default/tenants/bolt", expect=409).json["detail"], "--by list")

        c.settle()
        c.stop([3], signal.SIGKILL)
        wait_until("n3 is missed", lambda: c.status(0).get("nodes_up") == 3)
        g.post("/v1/buckets/shop/tenants/cog/open", json={"on": "us"}, expect=200)
        g.put(key_path("shop", "cog:name"), "1", expect=200)
        equal(g.post(BOLT + "/pin", json={"on": "eu"}, expect=200).json["moving"], True)
        has(g.post("/v1/buckets/shop/tenants/cog/pin", json={"on": "eu"},
                   expect=409).json["detail"],
            "another job")


def a_pinned_value_is_stored_with_a_marker_only_under_the_same_pin():
    with rig.cluster(1) as c:
        c.run("admin tag n0 eu")
        for line in "shop --by list --on eu", "near --by hash --on eu", "far":
            c.create(line + " --kind strong")
        for bucket, old in ("near", 1), ("far", None):
            with Gateway(c, idempotency_bucket=bucket) as g:
                g.put(KEY, "0", expect=200)
                for _ in range(2):
                    added = g.post(KEY + "/increment", json={}, headers={"Idempotency-Key": "a"})
                for _ in range(2):
                    deleted = g.delete(KEY + "?return_old=true", headers={"Idempotency-Key": "b"})
                equal([(r.json["replayed"], r.json.get("value")) for r in (added, deleted)],
                      [(True, 1), (True, old)], bucket)


def only_administrators_change_a_tenant():
    with rig.cluster(1, tls=True) as c:
        c.run("admin bucket create shop --by list --listed acme --only-listed")
        (c.root / "password").touch(0o600)
        (c.root / "password").write_text(PASSWORD)
        for user, grant in (("tenant", "read,write --bucket shop --prefix bolt:"),
                            ("other", "read --bucket default"), ("boss", "admin")):
            c.run(f"admin role add {user} {grant}")
            c.run(f"admin user add {user} --role {user} --new-password-file", c.root / "password")
        with Gateway(c) as g:
            changes = {"/open": {}, "/limit": {"rate": 9}}
            for user, status in ("nobody", 401), ("other", 403), ("tenant", 403), ("boss", 200):
                for action, body in changes.items():
                    g.post(BOLT + action, json=body, auth=(user, PASSWORD), expect=status)
            g.post(BOLT + "/pin", json={"on": "eu"}, auth=("tenant", PASSWORD), expect=403)
            equal(g.get(BOLT, auth=("tenant", PASSWORD), expect=200).json["limit"]["rate"], 9)
            g.get("/v1/buckets/shop/tenants/acme", auth=("tenant", PASSWORD), expect=403)
            g.get(BOLT, auth=("other", PASSWORD), expect=403)


if __name__ == "__main__":
    main([a_tenant_is_onboarded_and_moved,
          a_pinned_value_is_stored_with_a_marker_only_under_the_same_pin,
          only_administrators_change_a_tenant], sys.argv[3:])
