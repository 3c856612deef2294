#!/usr/bin/python3
"""The examples of the tutorial print what the page says, and its claims between them hold.

    test_tutorial_page.py QUOITD QUOIT SOURCE       prints TAP
"""

import json
import re

import rig  # noqa: F401
from harness import check, equal, wait_until
from reader import SOURCE, main, no_example_was_left_out

PAGE = "docs/start/multi-tenant-service.md"
CONDITION_FAILED, REFUSED = 4, 9


def the_cluster_of_the_tour_starts(reader):
    reader.start_tour_cluster()


def tenants_are_pinned_to_their_regions(reader):
    reader.follow(PAGE, "Set up two regions", "Create the bucket", "Onboard a tenant")
    equal(reader.type("quoit put blot:name typo")[0], REFUSED, "a prefix that is not listed")


def tenants_get_limits(reader):
    reader.follow(PAGE, "Set a quota and a rate limit")


def an_order_is_taken_once(reader):
    reader.follow(PAGE, "Take orders")
    reader.output("quoit put bolt:stock:lamp 9")
    again = "add bolt:stock:lamp -2 --if-at-least 2\nput bolt:order:2 again --if-absent"
    equal(reader.type(f"quoit txn <<'END'\n{again}\nEND")[0], CONDITION_FAILED)
    equal(reader.output("quoit get bolt:stock:lamp").strip(), "9")


def a_query_reads_one_tenant(reader):
    reader.follow(PAGE, "Query the orders")
    plan = reader.output("quoit query --explain "
                         "\"SELECT count(*) FROM shop WHERE _key LIKE 'bolt:order:%'\"")
    check("1 of 2 partitions" in plan, plan)
    reader.follow(PAGE, "List the orders page by page")


def a_tenant_gets_a_user_and_is_offboarded(reader):
    reader.follow(PAGE, "Restrict access", "Offboard a tenant")
    wait_until("the keys are closed", lambda: reader.type("quoit put bolt:name x")[0] == REFUSED)


def a_program_signs_a_tenant_up_and_moves_it(reader):
    def nodes():
        reader.wait_healthy()
        told = json.loads(reader.output("quoit admin partitions shop -o json"))
        return [sorted(p["nodes"]) for p in told["partitions"] if p["keys"] == "cog"]

    program = reader.save(PAGE, "python", "Automate the sign-up", "sign_up.py")
    for _ in range(2):
        reader.python("sign_up.py")
    equal(nodes(), [["n4", "n5", "n6"]])
    check("cog" in reader.output("quoit admin limit list"), "the tenant has a limit")
    move, = re.findall(r"`(db\.pin_tenant.*?)`", (SOURCE / PAGE).read_text())
    (reader.root / "move.py").write_text(reader.localized(f"{program}    {move}\n"))
    reader.python("move.py")
    equal((nodes(), reader.output("quoit get cog:name").strip()), ([["n1", "n2", "n3"]], "Cog SA"))


if __name__ == "__main__":
    main([the_cluster_of_the_tour_starts, tenants_are_pinned_to_their_regions, tenants_get_limits,
          an_order_is_taken_once, a_query_reads_one_tenant, a_tenant_gets_a_user_and_is_offboarded,
          a_program_signs_a_tenant_up_and_moves_it, no_example_was_left_out],
         needing_python=[a_program_signs_a_tenant_up_and_moves_it])
