"""relay: carries IP packets between the tun devices of regions.py, each after its link's delay.

    relay.py TABLE_FD DEVICE_FD...      ends when its standard input closes

The third byte of an address is the number of its device. TCP is the kernel's own, so handshakes,
slow start and the back-off after a network partition are real. Not every kernel has netem.
"""

import ctypes
import heapq
import itertools
import mmap
import os
import select
import sys
import time

DEVICES_MAX = 8
DOWN = -1  # in place of a delay: the link drops everything
MTU_MAX = 16000
BURST = 64  # packets read from one device before those that are due are delivered
IP_VERSION, DEVICE_OFFSET = 4, 18


class Link(ctypes.Structure):
    """One direction. n_bytes includes the headers of IP and TCP."""
    _fields_ = [("delay_ns", ctypes.c_int64), ("n_bytes", ctypes.c_int64)]


Table = Link * DEVICES_MAX * DEVICES_MAX


def map_table(fd):
    """table[sender][receiver], shared by both processes."""
    os.ftruncate(fd, ctypes.sizeof(Table))
    return Table.from_buffer(mmap.mmap(fd, 0))


def waiting_packets(device):
    try:
        for _ in range(BURST):
            yield os.read(device, MTU_MAX)
    except BlockingIOError:
        return


def relay(table, devices):
    links = {device: list(table[i]) for i, device in enumerate(devices)}
    queue, numbers = [], itertools.count()
    while True:
        while queue and queue[0][0] <= time.monotonic_ns():
            os.write(*heapq.heappop(queue)[2:])
        wait_s = max(0, queue[0][0] - time.monotonic_ns()) / 1e9 if queue else None
        for device in select.select([sys.stdin, *devices], [], [], wait_s)[0]:
            if device is sys.stdin:
                return
            for packet in waiting_packets(device):
                if packet[0] >> 4 != IP_VERSION or (to := packet[DEVICE_OFFSET]) >= len(devices):
                    continue
                link = links[device][to]
                if (delay_ns := link.delay_ns) != DOWN:
                    link.n_bytes += len(packet)
                    heapq.heappush(queue, (time.monotonic_ns() + delay_ns, next(numbers),
                                           devices[to], packet))


if __name__ == "__main__":
    relay(map_table(int(sys.argv[1])), [int(word) for word in sys.argv[2:]])
