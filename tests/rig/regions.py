"""regions: a network with delays between regions, and a test cluster on it.

Each region is a network namespace whose only device leads to relay.py. The test itself moves into
one more, which reaches every region without delay, also one that is cut off. Nothing is visible
outside these namespaces, and they end with the test.
"""

import contextlib
import ctypes
import fcntl
import itertools
import os
import struct
import subprocess
import sys

from harness import Skip
from rig import relay
from rig.nodes import Cluster

THREE_REGIONS_MS = {("eu", "us"): 30, ("eu", "ap"): 80, ("us", "ap"): 60}  # round trips
OBSERVER = "observer"
HOSTS_MAX = 12  # in one region
CLONE_NEWNET, TUNSETIFF, IFF_TUN_NO_PI = 0x40000000, 0x400454CA, 0x1001
LIBC = ctypes.CDLL(None, use_errno=True)


def call(function, *arguments):
    if function(*arguments) != 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))


def open_namespace():
    return os.open("/proc/thread-self/ns/net", os.O_RDONLY)


@contextlib.contextmanager
def returning():
    """Afterwards the calling thread is back in its namespace."""
    before = open_namespace()
    try:
        yield
    finally:
        LIBC.setns(before, CLONE_NEWNET)  # fails only if it was not allowed to leave
        os.close(before)


class Regions(contextlib.ExitStack):
    def __init__(self, round_trips_ms=THREE_REGIONS_MS, mtu=1500):
        super().__init__()
        self.mtu = mtu
        self.names = list(dict.fromkeys(itertools.chain(*round_trips_ms)))
        self.numbers = {name: i for i, name in enumerate([*self.names, OBSERVER])}
        self.namespaces = {}
        self.enter_context(returning())
        try:
            fds = [self._own(os.memfd_create("links")), *map(self._create, self.numbers)]
        except OSError as error:
            self.close()
            raise Skip(f"no network namespace with a tun device: {error}") from None
        self.table = relay.map_table(fds[0])
        self.connect(round_trips_ms)
        self.enter_context(subprocess.Popen(
            [sys.executable, "-B", relay.__file__, *map(str, fds)], stdin=subprocess.PIPE,
            pass_fds=fds, process_group=0))

    def _own(self, fd):
        self.callback(os.close, fd)
        return fd

    def _create(self, region):
        """Moves into a new namespace, and returns its device."""
        call(LIBC.unshare, CLONE_NEWNET)
        self.namespaces[region] = self._own(open_namespace())
        device = self._own(os.open("/dev/net/tun", os.O_RDWR | os.O_NONBLOCK))
        fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", b"wan", IFF_TUN_NO_PI))
        lines = ["link set lo up", f"link set wan mtu {self.mtu} txqueuelen 20000 up",
                 *(f"address add {self.host(region, i)}/16 dev wan" for i in range(HOSTS_MAX))]
        subprocess.run(["ip", "-batch", "-"], input="\n".join(lines), text=True, check=True)
        return device

    def _links(self, a, b):
        i, j = self.numbers[a], self.numbers[b]
        return self.table[i][j], self.table[j][i]

    def host(self, region, i):
        return f"10.78.{self.numbers[region]}.{i + 1}"

    def wrapper(self, region):
        """What to put before a command that is to run in the region."""
        return ["nsenter", f"--net=/proc/{os.getpid()}/fd/{self.namespaces[region]}"]

    @contextlib.contextmanager
    def inside(self, region):
        """The sockets and processes that this thread creates meanwhile are in the region."""
        with returning():
            call(LIBC.setns, self.namespaces[region], CLONE_NEWNET)
            yield

    def connect(self, round_trips_ms):
        self.round_trips_ms = round_trips_ms
        for pair, ms in round_trips_ms.items():
            for link in self._links(*pair):
                link.delay_ns = int(ms * 1e6 / 2)

    @contextlib.contextmanager
    def cut_off(self, region):
        for other in self.names:
            for link in self._links(region, other):
                link.delay_ns = relay.DOWN
        try:
            yield
        finally:
            self.connect(self.round_trips_ms)

    def bytes_carried(self):
        """Between regions, so far."""
        return sum(link.n_bytes for pair in self.round_trips_ms for link in self._links(*pair))


class DistantCluster(Cluster):
    """Node i has the zone zones[i], such as "eu" or "eu/a". Append to `zones` before add()."""

    def __init__(self, zones, round_trips_ms=THREE_REGIONS_MS, **options):
        self.zones, self.network = list(zones), Regions(round_trips_ms)
        super().__init__(len(self.zones), **options)

    def __exit__(self, *error):
        with self.network:
            super().__exit__(*error)

    def region(self, i):
        return self.zones[i].partition("/")[0]

    def host_of(self, i):
        return self.network.host(self.region(i), i)

    def monitor_host(self, i):
        return self.host_of(i)

    def program(self, i):
        return [*self.network.wrapper(self.region(i)), self.quoitd]

    def options(self, i):
        return ["--zone", self.zones[i], *([] if self.authority else ["--insecure"])]

    def quoit(self, i, *arguments, **options):
        """The command runs in the region of the node that it asks."""
        with self.network.inside(self.region(i)):
            return super().quoit(i, *arguments, **options)
