"""samples: how a benchmark hands over what it has measured, and what is made of that.

A figure, such as get_cpu_us, is measured on one or more arms: the stores or setups that are
compared. Each round gives one sample for each arm. When a script ends, it prints its figures, and
writes the samples as JSON to the file that QUOIT_SAMPLES names, if that is set.
"""
import atexit
import json
import os
import random
import statistics
from collections.abc import Callable, Sequence
from pathlib import Path

Series = dict[str, list[float]]  # the samples of each "figure arm", in the order of the rounds
NO_DIFFERENCE = "no measurable difference"

recorded: Series = {}


def record(figure: str, arm: str, value: float) -> None:
    recorded.setdefault(f"{figure} {arm}", []).append(float(f"{value:.4g}"))


def in_turns(figure: str, arms: dict[str, Callable[[], float]], n_rounds: int) -> None:
    """Measures each arm once in each round, in random order, because a machine's speed drifts."""
    for _ in range(n_rounds):
        for arm in random.sample(list(arms), len(arms)):
            record(figure, arm, arms[arm]())


def rounded(value: float) -> float:
    """To three significant digits, or to two below 1."""
    return float(f"{value:.{3 if value >= 1 else 2}g}")


def number(value: float) -> str:
    if value == int(value) or rounded(value) >= 100:
        return f"{rounded(value):,.0f}"
    return f"{rounded(value):#.{3 if rounded(value) >= 1 else 2}g}"


def summary(values: Sequence[float], unit: str = "") -> str:
    """The median, and the range."""
    return f"{number(statistics.median(values))}{unit} {extent(values)}"


def extent(values: Sequence[float]) -> str:
    return f"({number(min(values))}–{number(max(values))})"


def ratios(ours: Sequence[float], theirs: Sequence[float]) -> list[float]:
    return [a / b for a, b in zip(ours, theirs, strict=True)]


def direction(factors: Sequence[float]) -> int:
    """1 if every round's ratio is above 1, -1 if every one is below, and 0 for noise. They count
    as they are printed, so that no range that ends in 1.00 is called a difference."""
    return (rounded(min(factors)) > 1) - (rounded(max(factors)) < 1)


def comparison(factors: Sequence[float]) -> str:
    return summary(factors, "×") if direction(factors) else f"{NO_DIFFERENCE} {extent(factors)}"


@atexit.register
def hand_over() -> None:
    for name, values in sorted(recorded.items()):
        print(f"{name:44} {summary(values)}")
    if path := os.environ.get("QUOIT_SAMPLES"):
        Path(path).write_text(json.dumps(recorded))
