#!/usr/bin/python3
"""The examples of the guide to zones and regions print what the page says, and its claims hold.

    test_regions_page.py QUOITD QUOIT SOURCE       prints TAP
"""

import json

import rig  # noqa: F401
from harness import check, equal, wait_until
from reader import PATH, main, no_example_was_left_out

PAGE = "docs/operate/regions.md"


def three_regions_form_a_cluster(reader):
    reader.endpoints = [7400, 7410, 7420, 7430, 7440]
    reader.output(PATH)
    reader.follow(PAGE, "Three regions")


def pinned_keys_need_no_other_region(reader):
    def epoch(port):
        return json.loads(reader.output(f"quoit admin status -o json -e 127.0.0.1:{port}"))["epoch"]

    reader.follow(PAGE, "Data residency")
    wait_until("all nodes have the bucket", lambda: len(set(map(epoch, reader.endpoints))) == 1)
    reader.output("lost=$(jobs -p | tail -n 2); kill -9 $lost; ! wait $lost")
    wait_until("us1 and ap1 are down", lambda: reader.state("us1") == reader.state("ap1") == "down")
    reader.output(r"printf 'add acme:cash -1\nadd acme:stock 1\n' | quoit txn -b accounts")
    equal(int(reader.output("quoit get -b accounts acme:stock")), 6)
    reader.output("quoit put -c one shared 1")
    check(not reader.succeeds("quoit get -t 1s shared"), "the shared ring has a quorum")


if __name__ == "__main__":
    main([three_regions_form_a_cluster, pinned_keys_need_no_other_region, no_example_was_left_out])
