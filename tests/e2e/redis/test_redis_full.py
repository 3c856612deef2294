#!/usr/bin/python3
"""Redis clients of a node whose map is full.

    test_redis_full.py QUOITD QUOIT        prints TAP
"""

import sys
from itertools import count

import rig
from harness import equal, has, main, wait_until

DELETE = "return redis.call('del', unpack(KEYS))"


def fill(r, prefix, value, *options):
    """Sets keys until the node refuses one; returns those that it took."""
    taken = []
    while True:
        keys = [f"{prefix}{len(taken) + i}" for i in range(50)]
        replies = r.pipeline([("SET", key, value, *options) for key in keys])
        taken += [key for key, reply in zip(keys, replies) if reply == "OK"]
        if any(reply.startswith("OOM out of space") for reply in replies):
            return taken


def a_full_node_serves_reads_and_deletes_and_takes_writes_again():
    small, large = b"s" * 1000, b"l" * 200_000
    with rig.cluster(1, redis=True, more=["--replicas", "1", "--map-size", "16MiB"]) as c:
        def restart(map_size):
            c.stop()
            c.more += ["--map-size", map_size]
            c.start()
            wait_until("the node serves", lambda: c.epoch(0))

        with c.resp() as r:
            wait_until("the bucket serves", lambda: r("HSET", "h", "a", 1, "b", 2) in (0, 2))
            keys = [f"small{i}" for i in range(300)]
            equal(r.pipeline([("SET", key, small) for key in keys]), ["OK"] * len(keys))
            fill(r, "ballast", large)
        restart("4MiB")  # now it has no room even for the intents of a transaction
        with c.resp() as r:
            has(c.quoit(0, "txn", "-b", "redis", stdin=f"del {keys[0]}\ndel {keys[1]}\n").stderr,
                "out of space")
            equal(r("SET", "new", 1).prefix, "OOM")
            equal([r("GET", keys[0]), r("MGET", *keys[:2])], [small, [small, small]])
            equal([r("DEL", keys[0]), r("DEL", *keys[:3], keys[2], "absent"),
                   r("UNLINK", *keys[:250]), r("EXISTS", *keys[:251])], [1, 2, 247, 1])
            equal(r("EVALSHA", r("SCRIPT", "LOAD", DELETE), 1, keys[-1]), 1)
            equal(r("EVAL", "redis.call('set', KEYS[1], 1)", 1, "new").prefix, "OOM")
            has(c.quoit(0, "admin", "status").stdout, "larger --map-size")

        restart("128MiB")
        with c.resp() as r:
            wait_until("the door takes writes", lambda: r("SET", "large", large) == "OK")
            fill(r, "large", large)
            equal([r("EXISTS", *keys[:251]), r("GET", "large")], [1, large])

            # Room comes back when the node finds that it has counted too much.
            def while_full(*words):
                fill(r, words[0], large)
                return r(*words)
            equal(while_full("HDEL", "h", "a"), 1)
            equal(while_full("EXPIRE", "h", 10_000), 1)
            equal(while_full("DEL", *keys[250:252]), 2)
            equal([r("HGETALL", "h"), r("TTL", "h") > 0], [[b"b", b"2"], True])
            call = while_full("SCRIPT", "LOAD", "return redis.call(unpack(ARGV))")
            equal(while_full("EVALSHA", call, 1, "h", "PEXPIRE", "h", 10**7), 1)
            equal(while_full("EVAL", DELETE, 2, *keys[252:254]), 2)
            equal([r("FLUSHDB"), r("DBSIZE")], ["OK", 0])
            for i in range(100):  # more than a recount could give back
                wait_until("writes work again", lambda: r("SET", f"new{i}", large) == "OK")


def the_smallest_map_takes_writes_again_after_deletes():
    """The summaries of the zones alone are three times as large."""
    value = b"s" * 1000
    with rig.cluster(1, redis=True, more=["--replicas", "1", "--map-size", "4MiB"]) as c:
        c.wait_bucket()
        with c.resp() as r:
            keys = fill(r, "small", value)
            equal(r("FLUSHDB"), "OK")
            for key in keys[:len(keys) // 4]:
                wait_until("writes work again", lambda: r("SET", key, value) == "OK")


def a_node_full_of_expired_keys_names_the_cause_and_a_fix_that_works():
    large = b"l" * 200_000
    with rig.cluster(1, redis=True, more=["--replicas", "1", "--map-size", "8MiB"]) as c:
        c.wait_bucket()
        with c.resp() as r:
            def is_told(text):
                fill(r, f"page{next(rounds)}:", large, "PX", 1)
                return "expired records" in text()
            rounds = count()
            wait_until("the error tells", lambda: is_told(lambda: r("SET", "new", large)))
            wait_until("the status tells",
                       lambda: is_told(lambda: c.quoit(0, "admin", "status", "-o", "json").stdout))
            equal(c.quoit(0, "count", "-b", "redis").returncode, 0)
            for i in range(20):
                wait_until("writes work again", lambda: r("SET", f"new{i}", large) == "OK")


if __name__ == "__main__":
    main([a_full_node_serves_reads_and_deletes_and_takes_writes_again,
          the_smallest_map_takes_writes_again_after_deletes,
          a_node_full_of_expired_keys_names_the_cause_and_a_fix_that_works], sys.argv[3:])
