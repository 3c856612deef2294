#!/usr/bin/python3
"""The short form of `scripts/chaos --only soak`: each phase once, with few faults and little data.
It is too short to judge leaks.

    test_soak.py QUOITD QUOIT STRONG_CLIENT       prints TAP
"""

import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "chaos"))
import rig  # noqa: E402
import soak  # noqa: E402
import soak_faults  # noqa: E402
from harness import SEED, main  # noqa: E402
from trial import Tools  # noqa: E402


def say(text):
    print(f"# {text}", flush=True)


def all_features_hold_from_an_upgrade_to_a_switchover():
    quoitd, quoit, strong_client = (Path(a).resolve() for a in sys.argv[1:4])
    tools = Tools(quoitd, quoit, rig.schemas(), strong_client=strong_client)
    with soak.Soak(tools, rig.scratch(on_disk=True), SEED, say, fault_s=2) as t:
        for line in t.run(0, rate=3000, megabytes=5, n_buckets=25,
                          faults=[soak_faults.kill, soak_faults.cut, soak_faults.overload]):
            say(line)


if __name__ == "__main__":
    main([all_features_hold_from_an_upgrade_to_a_switchover], sys.argv[4:])
