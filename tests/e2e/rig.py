"""rig: makes tests/rig a package for all that import from this folder. See tests/rig/README.md."""

from pathlib import Path

__path__ = [str(Path(__file__).resolve().parent.parent / "rig")]

from rig.folders import scratch  # noqa: E402
from rig.nodes import ENV, TIMEOUT_S, Cluster, Node, cluster, schemas  # noqa: E402
from rig.process import Process  # noqa: E402

__all__ = ["ENV", "TIMEOUT_S", "Cluster", "Node", "Process", "cluster", "schemas", "scratch"]
