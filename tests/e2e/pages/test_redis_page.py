#!/usr/bin/python3
"""The examples of the guide for Redis clients print what the page says.

    test_redis_page.py QUOITD QUOIT SOURCE       prints TAP
"""

import rig  # noqa: F401
from harness import check, equal
from reader import PATH, main, no_example_was_left_out

PAGE = "docs/develop/redis.md"


def a_redis_client_is_served(reader):
    """The shell's redis-cli knows the port, and prints as on a terminal."""
    reader.output(PATH)
    reader.output('redis-cli() { command redis-cli --no-raw -u redis://127.0.0.1:6379 "$@"; }')
    reader.follow(PAGE, "Connect")
    equal(reader.output("redis-cli hincrby user:7 visits 1"), "(integer) 2\n")
    exported = reader.output("quoit export -b redis --jsonl -q | grep user:7")
    check('"type":"hash"' in exported and '"value":"4:name,3:Ada,6:visits,1:2,"' in exported,
          exported)
    reader.follow(PAGE, "Libraries", "TLS and users")


if __name__ == "__main__":
    main([a_redis_client_is_served, no_example_was_left_out])
