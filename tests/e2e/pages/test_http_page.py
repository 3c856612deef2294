#!/usr/bin/python3
"""The examples of the guide to HTTP print what the page says. tests/gateway runs its programs in
the other languages.

    test_http_page.py QUOITD QUOIT SOURCE       prints TAP
"""

import rig  # noqa: F401
from harness import equal
from pages import examples
from reader import SOURCE, main, no_example_was_left_out

PAGE = "docs/develop/http.md"


def a_gateway_serves_keys_and_watches(reader):
    reader.start_tour_cluster()
    reader.default_ports = {}  # what runs in the background from here on is no node
    for heading in "Start a gateway", "Read, write and watch":
        for example in examples(SOURCE / PAGE, heading):
            reader.run(example)
        reader.wait_healthy()


def a_counter_keeps_its_ttl(reader):
    reader.follow(PAGE, "Limit a rate")


def a_name_is_given_once(reader):
    reader.follow(PAGE, "Keep a value unique")
    equal(reader.output("echo 'get name:ada user:2' | quoit txn -b site"), "name:ada\t1\nuser:2\n")


def the_shell_program_counts_views(reader):
    reader.save(PAGE, "sh", "curl", "views.sh")
    reader.follow(PAGE, "curl")
    equal(reader.output("quoit get -b site docs/tour").strip(), '{"views":1}')


if __name__ == "__main__":
    main([a_gateway_serves_keys_and_watches, a_counter_keeps_its_ttl, a_name_is_given_once,
          the_shell_program_counts_views, no_example_was_left_out])
