#!/usr/bin/python3
"""How samples become the figures of docs/reference/performance.md.

    test_figures.py ROOT        prints TAP
"""

import json
import sys
from pathlib import Path

ROOT = Path(sys.argv[1])
sys.path += [str(ROOT / "tests/bench"), str(ROOT / "tests/e2e/common")]
import figures  # noqa: E402
import page  # noqa: E402
import samples  # noqa: E402
from harness import check, equal, main  # noqa: E402

SERIES = {"a.get_per_s quoit": [10, 40, 20], "a.get_per_s redis": [20, 50, 80],
          "a.get_per_s valkey": [9, 50, 30], "a.get_per_s etcd": [1, 2, 3],
          "a.get_cpu_us quoit": [2, 2, 2], "a.get_cpu_us redis": [3, 3, 3],
          "a.get_cpu_us etcd": [1, 1, 1]}


def refusal(call, *arguments):
    try:
        call(*arguments)
    except page.Refused as refused:
        return str(refused)
    return ""


def a_figure_is_its_median_and_its_range():
    equal(samples.summary([51832, 7.126, 1234567, 0.0456, 999.7]), "1,000 (0.046–1,230,000)")
    equal(samples.summary([0, 3, 0.996, 12.04]), "2.00 (0–12.0)")


def a_ratio_is_taken_round_by_round():
    """The medians are 20 and 50, and the two ranges overlap."""
    equal(page.fill("| x | {a.get_per_s quoit/redis} |", SERIES, {}), "| x | 0.50× (0.25–0.80) |")


def a_range_that_includes_1_is_no_difference():
    for factors in [0.99, 2, 3], [0.5, 0.6, 1], [1.004, 2, 3], [0.5, 0.6, 0.996]:
        check(samples.comparison(factors).startswith("no measurable difference ("), factors)
    equal(samples.comparison([1.01, 1.02, 1.03]), "1.02× (1.01–1.03)")


def slower_has_each_loss_beyond_the_noise_once():
    equal(page.slower("## A b\n| Rates |\n| gets | {a.get_per_s quoit etcd redis valkey} |\n\n"
                      "| Again |\n| gets | {a.get_per_s quoit/redis} |\n\n"
                      "| CPU |\n| all | {a.get_cpu_us quoit redis etcd} |\n",
                      SERIES).splitlines()[2:],
          ["| [A b](#a-b) | Rates | Redis | gets |", "| [A b](#a-b) | CPU | etcd | all |"])


def faulty_templates_are_refused():
    for template, why in [("{a.get_per_s quoit/redis}", "not in a table row"),
                          ("| x | {a.get_per_s redis} |", "beside quoit's"),
                          ("| x | {a.get_per_s quoit kvrocks} |", "kvrocks' is missing"),
                          ("{kernel}", "'kernel' is missing"),
                          ("{a.get_per_s quoit} {a.get_per_s quoit}", "stands twice")]:
        check(why in refusal(page.fill, template, SERIES, {}), template)


def incomplete_and_mixed_runs_are_refused():
    def run_with(**changes):
        run = {"setup": {"binaries": "new"}, "commit": ""}
        run["parts"] = {name: {"command": figures.command_of(name, False), "samples": {},
                               "setup": figures.setup_digest(run)} for name in figures.PARTS}
        run["parts"]["tls"] |= changes
        return run

    equal(figures.outdated(run_with()), [])
    without = run_with()
    del without["parts"]["tls"]
    for run in (without, run_with(setup=figures.setup_digest({"setup": {"binaries": "old"}})),
                run_with(command=figures.command_of("tls", True))):
        check(refusal(figures.pages_of, run).endswith("command: tls"), run["parts"].get("tls"))
    equal(refusal(figures.pages_of, run_with(samples={"get_us plain": [1, 2]})),
          "fewer than 3 rounds: tls.get_us plain")


def the_pages_are_those_of_the_samples():
    """After a change to a template, scripts/figures --write writes them again."""
    run = json.loads((ROOT / "tests/bench/figures.json").read_text(encoding="utf-8"))
    equal([name for name, text in figures.pages_of(run).items()
           if text != (ROOT / name).read_text(encoding="utf-8")], [])


if __name__ == "__main__":
    main([a_figure_is_its_median_and_its_range, a_ratio_is_taken_round_by_round,
          a_range_that_includes_1_is_no_difference, slower_has_each_loss_beyond_the_noise_once,
          faulty_templates_are_refused, incomplete_and_mixed_runs_are_refused,
          the_pages_are_those_of_the_samples], [])
