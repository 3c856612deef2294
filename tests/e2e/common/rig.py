"""rig: makes tests/rig a package, and puts tests/e2e/common on the module search path.

Each folder of tests/e2e has a symbolic link to this file, so a test that begins with `import rig`
runs without PYTHONPATH. See tests/rig/README.md.
"""

import sys
from pathlib import Path

sys.path.insert(1, str(Path(__file__).resolve().parent))
__path__ = [str(Path(__file__).resolve().parents[2] / "rig")]

from rig.folders import scratch  # noqa: E402
from rig.nodes import ENV, TIMEOUT_S, Cluster, Node, cluster, schemas  # noqa: E402
from rig.process import Process  # noqa: E402

__all__ = ["ENV", "TIMEOUT_S", "Cluster", "Node", "Process", "cluster", "schemas", "scratch"]
