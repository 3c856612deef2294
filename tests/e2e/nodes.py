"""nodes: rig.Cluster with the arguments of the tests that do not use it directly yet."""

import rig
from harness import START_S

WAIT_S = START_S


class Nodes(rig.Cluster):
    def __init__(self, programs, scratch, n=3, **options):
        super().__init__(n, programs=programs, partitions=None, **options)
