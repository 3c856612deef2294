#!/usr/bin/python3
"""Each example of "Run a standby cluster" prints what the page says, and leaves one side writable.

    test_standby_page.py QUOITD QUOIT SOURCE       prints TAP
"""

import json

import rig  # noqa: F401
from harness import equal, wait_until
from reader import main, no_example_was_left_out

PAGE = "docs/operate/standby.md"


def states(reader, site):
    told = json.loads(reader.output(f"quoit -e ${site} admin status -o json"))
    return [standby["state"] for standby in told["standbys"]]


def the_standby_serves_reads_and_shows_its_lag(reader):
    reader.start_node()
    for site, port in ("B", 7410), ("C", 7420):
        reader.output(start := (
            f"quoitd --data /tmp/quoit-{site} --name {site} --listen 127.0.0.1:{port} "
            f"--peer-listen 127.0.0.1:{port + 1} --http-listen off &"))
        reader.wait_started(start)
    reader.output("export A=127.0.0.1:7400 B=127.0.0.1:7410 C=127.0.0.1:7420")
    for line in ("admin bucket create users --by list --listed acme,bolt", "put user:42 Ada",
                 "put -b users acme:1 Ada", "put -b users bolt:1 Cy"):
        reader.output(f"quoit {line}")
    reader.save(PAGE, "sh", "Set it up", "mirror.sh")
    reader.output("({ sh mirror.sh; echo $? >mirror.code; } &)")
    wait_until("the mirror has caught up", lambda: states(reader, "B") == ["following"] * 2)
    reader.follow(PAGE, "Read from it", "Monitor the lag")


def a_switchover_exchanges_the_roles_and_ends_the_service(reader):
    reader.follow(PAGE, "Switch over")
    equal((states(reader, "A"), states(reader, "B")), (["following"] * 2, []))
    wait_until("the old mirror exits with the code after which systemd does not restart it",
               lambda: reader.succeeds("grep -x 9 mirror.code"))


def a_promotion_needs_no_source(reader):
    reader.stop("B")
    reader.follow(PAGE, "Promote after a disaster")
    equal(states(reader, "A"), [])


def the_old_source_becomes_a_standby(reader):
    reader.launch("B")
    reader.wait_started(reader.starts["B"])
    reader.follow(PAGE, "Fail back")
    equal(reader.output("quoit -e $B get user:42").strip(), "Cy")
    equal(states(reader, "B"), ["following"] * 2)


def a_tenant_moves_alone(reader):
    reader.follow(PAGE, "Move a tenant")
    equal([sorted(reader.output(f"quoit -e ${site} ls -q -b users").split()) for site in "AC"],
          [["bolt:1"], ["acme:1", "acme:2"]])
    equal(states(reader, "A") + states(reader, "C"), [])


if __name__ == "__main__":
    main([the_standby_serves_reads_and_shows_its_lag,
          a_switchover_exchanges_the_roles_and_ends_the_service, a_promotion_needs_no_source,
          the_old_source_becomes_a_standby, a_tenant_moves_alone, no_example_was_left_out])
