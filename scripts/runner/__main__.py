"""The command lines of scripts/test, scripts/check and scripts/fuzz, which print their own help."""

import argparse
import fcntl
import itertools
import math
import os
import re
import signal
import subprocess
import sys
import time
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace

from . import fuzz, history
from .builds import FUZZ
from .groups import ALIASES, ALL, GATE, GROUPS, SEARCHES, TEST, Group, with_builds
from .history import NoHistory, Scope
from .report import FAILED, UNFINISHED, say
from .results import Results
from .run import Options, Run
from .task import IS_CI, ROOT, Task
from .verdict import read_permitted_skips

RESULTS = ROOT / "build/results"
FUZZ_S = 60


def parse(command: str, words: Sequence[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(f"scripts/{command}", f"see scripts/{command} --help",
                                     add_help=False)
    parser.set_defaults(only=None, list=False, minutes=None, fresh=False, all=False)
    if command == "fuzz":
        parser.add_argument("--seconds", type=int, default=FUZZ_S)
        parser.add_argument("--runs", type=int)
        parser.add_argument("--planted", action="store_true")
    else:
        parser.add_argument("--only", type=pattern)
        parser.add_argument("--list", action="store_true")
    if command == "check":
        parser.add_argument("--minutes", type=minutes)
        parser.add_argument("--fresh", action="store_true")
        parser.add_argument("--all", action="store_true")
    if command != "test":
        parser.add_argument("names", nargs="*")
    args = parser.parse_intermixed_args(words)
    known = fuzz.TARGETS if command == "fuzz" else [*GROUPS, *ALIASES]
    for name in set(vars(args).get("names", [])).difference(known):
        parser.error(f"there is no {name}, only: {' '.join(known)}")
    return args


def pattern(text: str) -> re.Pattern[str]:
    try:
        return re.compile(text)
    except re.error as error:
        raise argparse.ArgumentTypeError(f"not a regular expression: {error}") from None


def minutes(text: str) -> float:
    if not float(text) > 0:
        raise argparse.ArgumentTypeError("it has to be above 0")
    return float(text)


def fuzzers(args: argparse.Namespace) -> Group:
    names = [] if args.planted else args.names or fuzz.TARGETS
    tasks = [fuzz.fixed(name, args.runs) if args.runs else fuzz.search(name, args.seconds)
             for name in names]
    return Group([FUZZ], lambda _: [
        fuzz.SEEDS, *tasks, *([fuzz.planted()] if args.planted or not args.names else [])])


def prepare(groups: Sequence[Group]) -> None:
    """Installs what is missing, and configures the builds, which then know their tests."""
    for level in dict.fromkeys(group.setup for group in groups):
        subprocess.run([ROOT / "scripts/setup", level], check=True)
    builds = sorted((build for group in groups for build in group.builds),
                    key=lambda build: len(build.options))  # of one folder, the strictest counts
    report = Run([build.configure() for build in builds], Results(RESULTS / "configure"),
                 Options()).run()
    if report.failed or report.was_interrupted:
        sys.exit(report.finish())


def tasks_of(name: str, group: Group, is_all: bool) -> list[Task]:
    since = "" if is_all else history.last_passed(group.follows or name)
    return [replace(task, group=name) for task in group.tasks(Scope(is_all, since))]


def choose(lists: Iterable[Sequence[Task]], only: re.Pattern[str] | None) -> list[Task]:
    """A task that two groups have runs as the first has it."""
    by_name: dict[str, Task] = {}
    for task in itertools.chain(*lists):
        by_name.setdefault(task.name, task)
    wanted = [task for task in by_name.values() if not only or only.search(task.name)]
    needed = {name for task in wanted for name in task.needs}
    return wanted + [by_name[name] for name in needed
                     if name in by_name and by_name[name] not in wanted]


def run(groups: Mapping[str, Group], args: argparse.Namespace, folder: str,
        options: Options) -> int:
    head = history.clean_head() if folder == "check" and not args.only else ""
    is_all = args.all or bool(args.only)  # a task that is asked for by name runs
    lists = {name: tasks_of(name, group, is_all) for name, group in groups.items()}
    tasks = with_builds(choose(lists.values(), args.only),
                        [build for group in groups.values() for build in group.builds])
    if args.only and not tasks:
        sys.exit("--only matches no task; --list prints their names")
    if args.list:
        say("\n".join(task.name for task in tasks))
        return 0
    results = Results(RESULTS / folder)
    for task in tasks if args.fresh else []:
        results.forget(task.name)
    options = replace(options, permitted_skips=read_permitted_skips(ROOT / "tests/skips"))
    done = Run(tasks, results, options)
    report = done.run()
    for name in (name for name, own in lists.items() if not own):
        say(f"  ok     {name}: nothing that it checks has changed since it last passed")
    if head and head == history.clean_head():
        green = [name for name, own in lists.items() if all(t.name in done.passed for t in own)]
        if advanced := history.record_pass(green, head):
            say(f"{history.PASSED} now names this commit for {', '.join(advanced)}: commit it")
    return report.finish()


def check(args: argparse.Namespace) -> int:
    if not (ROOT / ".git").exists():
        sys.exit("scripts/check needs a git checkout; scripts/test does not")
    until = time.monotonic() + 60 * (args.minutes or math.inf)
    words = args.names or (ALL if args.all else GATE)
    names = [name for word in words for name in ALIASES.get(word, [word])]
    prepare([GROUPS[name] for name in names])
    gate = {name: group for name, group in GROUPS.items() if name in names and name not in SEARCHES}
    options = Options(reuse=not IS_CI, start_until=until)
    code = run(gate, args, "check", options) if gate else 0
    while code == 0 and (searches := [name for name in names if name in SEARCHES]):
        for name in searches:
            options = Options(overload=name == "overload", start_until=until)
            code = code or run({name: SEARCHES[name]}, args, "search", options)
        if code == UNFINISHED or not args.minutes or args.list:
            return 0 if code == UNFINISHED else code  # a search ends when its time is over
    return code


def main(command: str, *words: str) -> int:
    args = parse(command, words)
    for number in signal.SIGINT, signal.SIGTERM, signal.SIGHUP:
        if number != signal.SIGHUP or signal.getsignal(number) != signal.SIG_IGN:  # nohup
            signal.signal(number, signal.default_int_handler)
    os.environ["PATH"] = f"{ROOT}/build/tools:{os.environ['PATH']}"  # scripts/setup fills it
    RESULTS.mkdir(parents=True, exist_ok=True)
    with (RESULTS / "lock").open("w") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            sys.exit(f"scripts/{command}: another run is using the builds of this checkout")
        if command == "check":
            return check(args)
        group = TEST if command == "test" else fuzzers(args)
        prepare([group])
        return run({command: group}, args, command, Options())


if __name__ == "__main__":
    try:
        sys.exit(main(*sys.argv[1:]))
    except KeyboardInterrupt:
        sys.exit(128 + signal.SIGINT)
    except (OSError, subprocess.CalledProcessError, NoHistory) as error:
        print(f"scripts/{sys.argv[1]}: {error}", file=sys.stderr)
        sys.exit(FAILED)
