#!/usr/bin/python3
"""The Python in the guides to the package and to migrating prints what the pages say.

    test_python_pages.py QUOITD QUOIT SOURCE       prints TAP
"""

import os
import re
import sys
from contextlib import chdir, suppress

import rig
from harness import check, equal, run_all
from reader import PACKAGE, QUOITD, SOURCE, no_example_was_left_out, run_python

PYTHON = "docs/develop/python.md"
MIGRATING = "docs/start/migrating.md"
SESSION = "tests/e2e/pages/python_session.txt"
# Calls that the tables of MIGRATING describe only in words.
VARIANTS = ['strong.put("k", "v", keep_ttl=True)', 'strong.put("k", "v", if_present=True)',
            'strong.put("k", "w", if_value="v")', 'strong.add("n", -5)',
            'strong.put("/app/", "v", sort="db")', 'db.delete_many([("k", "s")])',
            'list(db.scan("k", sort_from="a", sort_to="c"))']
SCRATCH = rig.scratch()

sys.path.insert(0, str(PACKAGE))
os.environ["PATH"] = f"{QUOITD.parent}:{os.environ['PATH']}"
import quoit.testing  # noqa: E402


def the_manual_prints_what_it_says():
    with (quoit.testing.TemporaryNode() as node, chdir(SCRATCH),
          rig.cluster(1, tls=True) as c):
        c.authority.user("root", folder=SCRATCH / "quoit-certs/users/shop")
        names = run_python(PYTHON, {
            "127.0.0.1:7400": node.endpoints,
            "10.0.0.1:7400,10.0.0.2:7400": f"{c.host}:{c.clients[0]}"})
        names["db"].close()
        names["test_a_value_is_stored"](node)
    errors = {name for name, kind in vars(quoit).items()
              if isinstance(kind, type) and issubclass(kind, quoit.Error)}
    text = (SOURCE / PYTHON).read_text()
    equal(set(re.findall(r"^\| `([A-Z]\w+)`", text, re.M)), errors - {"Error"}, "table of errors")


def the_calls_that_the_guide_leaves_out_work():
    with quoit.testing.TemporaryNode() as node:
        run_python(SESSION, {"127.0.0.1:7400": node.endpoints})["db"].close()


def each_call_in_the_tables_for_other_stores_works():
    with quoit.testing.TemporaryNode() as node:
        names = run_python(MIGRATING, {"127.0.0.1:7400": node.endpoints})
        text = (SOURCE / MIGRATING).read_text().replace("127.0.0.1:7400", node.endpoints)
        calls = re.findall(r"`((?:with |list\()?(?:db|strong)\.[^`]+)`", text)
        check(calls, "no calls were found")
        with names["db"]:
            for call in calls + VARIANTS:
                with suppress(quoit.Conflict):
                    exec(compile(call, call, "exec"), names)


if __name__ == "__main__":
    sys.exit(run_all([the_manual_prints_what_it_says, the_calls_that_the_guide_leaves_out_work,
                      each_call_in_the_tables_for_other_stores_works, no_example_was_left_out]))
