"""goals: what quoit is to reach, and whether a run of compare.py did. A run is its JSON."""
import statistics
from typing import NamedTuple

# A figure of an arm -> what it is, and how it is written.
FIGURES = {
    "ops_per_s": ("operations per second", "{:,.0f}"),
    "cpu_us": ("CPU per operation", "{:,.2f} us"),
    "p50_us": ("median time", "{:,.1f} us"),
    "instructions": ("instructions per operation", "{:,.0f}"),
    "busiest": ("the busiest node's share of CPU", "{:.0%}"),
}
BETTER_IF_HIGHER = "ops_per_s"


class Goal(NamedTuple):
    what: str
    case: str
    figure: str
    arm: str
    bound: float  # of the figure, or of its ratio to that of the arm `beside`
    beside: str = ""
    also: tuple = ()  # arms that are shown with the two


PEERS = "valkey", "kvrocks"
GOALS = [
    Goal("get, depth 16", "instructions", "instructions", "quoit", 4500),
    Goal("get, 50 clients, depth 16", "get-deep", "cpu_us", "quoit", 1.0, "redis", PEERS),
    Goal("get, 50 clients", "get", "cpu_us", "quoit", 0.85, "redis", PEERS),
    Goal("get, one client", "get-lone", "p50_us", "quoit", 1.15, "redis", PEERS),
    Goal("synced put, 64 clients", "set-64", "ops_per_s", "quoit", 1.4, "redis", PEERS),
    Goal("synced put, 50 clients, depth 16", "set-deep", "ops_per_s", "quoit", 1.5, "redis", PEERS),
    Goal("quorum get, three nodes, depth 16", "get-deep", "cpu_us", "quoit x3", 2.5, "redis"),
    Goal("quorum put, three nodes, 64 clients", "set-64", "ops_per_s", "quoit x3", 5, "etcd x3"),
    Goal("get of 1 MB, 8 clients", "get-large", "cpu_us", "quoit", 1.1, "redis", PEERS),
    Goal("get, depth 16, 30 times the keys", "get-many-keys", "cpu_us", "quoit 3M", 1.3, "quoit",
         ("redis 3M", "redis")),
    Goal("95 % gets, 2 M keys, depth 16", "mix-95", "cpu_us", "quoit", 1.0, "redis"),
    Goal("50 % gets, 2 M keys, depth 16", "mix-50", "cpu_us", "quoit", 1.3, "redis"),
    Goal("adds to one strong key, 64 clients", "add-hot", "ops_per_s", "one key", 1, "spread"),
    Goal("reads of one hot key at quorum", "get-hot", "busiest", "quorum", 0.45),
    Goal("reads of one hot key at one", "get-hot", "busiest", "one", 0.45),
]


def ratio(figure, arm, beside):
    """Rates and times are compared turn by turn, since the machine's speed drifts. CPU time is
    compared in total, since a store does some of its work only now and then."""
    if figure == "cpu_us":
        return arm[figure] / beside[figure]
    return statistics.median(a[figure] / b[figure] for a, b in zip(arm["turns"], beside["turns"]))


class Verdict(NamedTuple):
    goal: Goal
    arms: dict  # of the goal's case

    def written(self, name):
        return FIGURES[self.goal.figure][1].format(self.arms[name][self.goal.figure])

    def value(self):
        goal, arm = self.goal, self.arms[self.goal.arm]
        return ratio(goal.figure, arm, self.arms[goal.beside]) if goal.beside else arm[goal.figure]

    def is_met(self):
        if self.goal.figure == BETTER_IF_HIGHER:
            return self.value() >= self.goal.bound
        return self.value() <= self.goal.bound

    def measured(self):
        return f"{self.value():.2f} x" if self.goal.beside else self.written(self.goal.arm)

    def wanted(self):
        goal = self.goal
        bound = f"{goal.bound:g} x" if goal.beside else FIGURES[goal.figure][1].format(goal.bound)
        return f"at {'least' if goal.figure == BETTER_IF_HIGHER else 'most'} {bound}"


def verdicts(run):
    """Of the goals whose arms took part."""
    cases = {entry["case"]["name"]: entry["result"] for entry in run}
    return [Verdict(goal, cases[goal.case]) for goal in GOALS
            if {goal.arm, goal.beside or goal.arm} <= set(cases.get(goal.case, ()))]


def markdown(run):
    found = verdicts(run)
    rows = [("case", "figure", "quoit", "beside it", "ratio", "goal", "verdict"), ("---",) * 7]
    for v in found:
        goal = v.goal
        others = [f"{v.arms[name]['label']}: {v.written(name)}"
                  for name in (goal.beside, *goal.also) if name in v.arms]
        rows.append((goal.what, FIGURES[goal.figure][0], v.written(goal.arm), "; ".join(others),
                     v.measured() if goal.beside else "", v.wanted(),
                     "met" if v.is_met() else "**not met**"))
    lines = ["| " + " | ".join(row) + " |" for row in rows]
    n_met = sum(v.is_met() for v in found)
    return "\n".join([*lines, "", f"Of {len(GOALS)} goals, {len(found)} were measured and "
                                  f"{n_met} met. A ratio is to the first of those beside it."])
