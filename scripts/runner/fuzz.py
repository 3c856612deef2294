"""The fuzzers of tests/fuzz. In the gate each makes a fixed number of runs from a fixed seed; in a
search it runs for a time, and its corpus grows from one search to the next."""

import shlex
from pathlib import Path

from .builds import FUZZ
from .task import HANG_S, ROOT, Task

SOURCES = ROOT / "tests/fuzz"
TARGETS = sorted({path.stem[len("fuzz_"):] for path in SOURCES.glob("fuzz_*.c")} - {"corpus"})
GATE_RUNS = 30_000
SHORT_INPUTS = ("frame", "frame_planted", "record", "resp")  # the others may hold a ring
SEEDS = Task("fuzz seeds", ["tests/fuzz/fuzz_corpus", "seeds"], cwd=FUZZ.path, needs=[FUZZ.name],
             targets=["tests/fuzz/fuzz_corpus"], env=FUZZ.test_env)


def fuzzer(name: str, limit: str, *corpora: str) -> str:
    """The command. New inputs go to the first corpus, and one that fails goes to found/."""
    words = [*(f"-dict={path}" for path in SOURCES.glob(f"{name}.dict")), *corpora]
    return (f"mkdir -p found {corpora[0]} && tests/fuzz/fuzz_{name} {limit} -timeout=10 "
            f"-max_len={256 if name in SHORT_INPUTS else 8192} -rss_limit_mb=2048 "
            f"-artifact_prefix={shlex.quote(str(FUZZ.path))}/found/{name}- {shlex.join(words)}")


def task(name: str, program: str, line: str, seconds: int = 0) -> Task:
    def inputs() -> list[Path]:
        return [FUZZ.path / f"tests/fuzz/fuzz_{program}", FUZZ.path / SEEDS.command[0],
                *SOURCES.glob(f"kept/{program}/*"), *SOURCES.glob(f"{program}.dict")]

    return Task(name, ["bash", "-c", line], cwd=FUZZ.path, env=FUZZ.test_env,
                inputs=None if seconds else inputs, needs=[FUZZ.name, SEEDS.name],
                targets=[f"tests/fuzz/fuzz_{program}"], limit_s=HANG_S + seconds,
                highlight=r"^#\d+\s+DONE +cov: \d+")


def corpora(name: str) -> list[str]:
    return [f"seeds/{name}", *map(str, SOURCES.glob(f"kept/{name}"))]


def fixed(name: str, n_runs: int = GATE_RUNS) -> Task:
    line = fuzzer(name, f"-seed=1 -runs={n_runs}", f"fixed/{name}", *corpora(name))
    return task(f"fuzz {name}", name, f"rm -rf fixed/{name} && {line}")


def search(name: str, seconds: int) -> Task:
    line = fuzzer(name, f"-max_total_time={seconds}", f"corpus/{name}", *corpora(name))
    return task(f"fuzz {name}, search", name, line, seconds)


def planted() -> Task:
    """The proof that these fuzzers can find something: an over-read that is planted in frame.c."""
    line = fuzzer("frame_planted", "-seed=1 -runs=5000000", "fixed/planted", "seeds/frame")
    return task("fuzz finds the planted over-read", "frame_planted",
                f"rm -rf fixed/planted; {line} 2>&1 | grep 'SUMMARY: AddressSan.*walk_body'")
