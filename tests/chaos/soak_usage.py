"""soak_usage: samples what processes and folders use, for the levelling rule of soak_checks.py."""

import collections
import contextlib
import json
import os
import re
import time
from pathlib import Path

from soak_checks import MIB, WINDOWS, keeps_growing, levels
from trial import Violated

EVERY_S = 5
JUDGED_S_MIN = 30 * 60  # in a shorter stretch, caches and logs are still filling


def anonymous_bytes(pid):
    status = Path(f"/proc/{pid}/status").read_text()
    return sum(map(int, re.findall(r"^(?:RssAnon|VmSwap):\s*(\d+)", status, re.M))) << 10


def disk_bytes(folder):
    total = 0
    for parent, _, names in os.walk(folder):
        for name in names:
            with contextlib.suppress(FileNotFoundError):
                total += os.stat(f"{parent}/{name}").st_blocks * 512
    return total


class Usage:
    """Covers the stretch in which `lasting`, some nodes and services, are not restarted."""

    def __init__(self, site, lasting):
        self.site, self.lasting = site, lasting
        self.began = self.due = time.monotonic()
        self.series = collections.defaultdict(list)  # by (owner, measure)

    def add(self, owner, measure, value):
        self.series[owner, measure].append(value)
        with open(self.site.directory / "usage.jsonl", "a", encoding="utf-8") as file:
            print(json.dumps([round(time.monotonic() - self.began), owner, measure, value]),
                  file=file)

    def sample(self):
        if time.monotonic() < self.due:
            return
        self.due = time.monotonic() + EVERY_S
        for each in self.lasting:
            self.add(each.name, "memory", anonymous_bytes(each.process.pid))
            self.add(each.name, "descriptors", len(os.listdir(f"/proc/{each.process.pid}/fd")))
        for owner, folders in self.site.folders().items():
            self.add(owner, "disk", sum(map(disk_bytes, folders)))

    def judge(self):
        """Returns lines for the report."""
        seconds, lines, growing = time.monotonic() - self.began, [], []
        for (owner, measure), samples in sorted(self.series.items(), key=lambda s: s[0][::-1]):
            if len(samples) < WINDOWS:
                continue
            shown = (f"{level / MIB:.1f} MiB" if measure in ("memory", "disk") else f"{level:,}"
                     for level in levels(samples))
            lines.append(f"  {measure} of {owner}: {', '.join(shown)}")
            growing += lines[-1:] * keeps_growing(measure, samples)
        if seconds < JUDGED_S_MIN:
            return [f"levelling is NOT judged: {seconds / 60:.0f} min without restarts, and it "
                    f"takes {JUDGED_S_MIN // 60}", *lines]
        if growing:
            raise Violated("\n".join(["this does not level off:", *growing, "of all:", *lines]))
        return [f"usage has levelled off in {seconds / 60:.0f} min without restarts", *lines]
