"""Searches with fresh seeds. They are no part of the gate's verdict: what they find is fixed, and
its seed is kept. All tasks of a round derive from one seed, which their commands show."""

import time
from dataclasses import replace

from .builds import ASAN, PLAIN, Build
from .task import Task

SLICE_MINUTES = "0.5"
SIM_MODES = [
    "", "--scans", "--strong", "--copies", "--txn",
    *(f"--partitions --{mode}" for mode in ("moves", "expiry", "scans", "strong", "copies", "txn")),
    *(f"--feed --{mode}" for mode in ("purge", "partitions", "txn", "partitions --scans",
                                      "partitions --txn")),
    *(f"--queries --{mode}" for mode in ("expiry", "scans", "partitions", "partitions --scans",
                                         "partitions --strong", "partitions --txn",
                                         "partitions --feed")),
]
ASAN_SIM_MODES = ["", "--partitions", "--feed --partitions", "--queries --partitions"]
N_TWIN_SEEDS = 40


def program(build: Build, name: str, line: str) -> Task:
    """The first word of the line is a program of the build."""
    return Task(f"{name}, search", ["bash", "-c", line], cwd=build.path,
                env={**build.test_env, "MALLOC_PERTURB_": "0"}, needs=[build.name],
                targets=[word for word in line.split() if word.startswith("tests/")],
                highlight=r"^.*(?:fresh seeds|seeds,).*")


def seeds() -> list[Task]:
    seed = int(time.time())
    tasks = [program(build, f"{build.name} sim {mode}".strip(),
                     f"tests/sim/sim {mode} --minutes {SLICE_MINUTES}")
             for build, modes in ((PLAIN, SIM_MODES), (ASAN, ASAN_SIM_MODES)) for mode in modes]
    lines = {
        "jobs": f"tests/sim/jobs --partitions --seeds {seed}..{seed + 499}",
        "store_kill": f"tests/model/test_store_kill 300 {seed}",
        "store_log_damage": f"tests/model/test_store_log_damage 300 {seed}",
        "store_twin": f"seq {seed} {seed + N_TWIN_SEEDS - 1} | "
                      "xargs -t -n 1 tests/model/test_model_store_twin",
    }
    twin, = PLAIN.tests(lambda test: test.name == "redis_twin 1")
    return [*tasks, *(program(PLAIN, name, line) for name, line in lines.items()),
            replace(twin, name="redis_twin, search", inputs=None,
                    command=[*twin.command[:-1], "--seed", str(seed)])]
