"""scripts/runner never calls green what is not, and a stopped run continues where it was.

    test_runner.py SOURCE BUILD       prints TAP
"""

import contextlib
import io
import subprocess
import sys
import tempfile
import time
from dataclasses import replace
from pathlib import Path
from unittest import mock

SOURCE, BUILD = (Path(a).resolve() for a in sys.argv[1:3])
sys.path += [str(SOURCE), str(SOURCE / "tests/e2e/common")]
from harness import check, equal, has, main, wait_until  # noqa: E402
from scripts.runner import inputs, load  # noqa: E402
from scripts.runner.results import Results  # noqa: E402
from scripts.runner.run import Options, Run  # noqa: E402
from scripts.runner.task import CORES, Task  # noqa: E402

REUSE = Options(reuse=True)


class Checkout:
    """A folder with results. Each task appends its name to a file when it starts."""

    def __init__(self):
        self.scratch = tempfile.TemporaryDirectory(prefix="runner-")
        self.path = Path(self.scratch.name)
        self.input = self.path / "input"
        self.input.write_text("one")
        self.output = ""

    def task(self, name, line="true", **more):
        return Task(name, ["sh", "-c", f"echo {name} >>started; {line}"], cwd=self.path,
                    inputs=lambda: [self.input], **more)

    def run(self, tasks, options=REUSE):
        """(exit code, the names of the tasks that started)"""
        started = self.path / "started"
        started.write_text("")
        with contextlib.redirect_stdout(io.StringIO()) as output:
            code = Run(tasks, Results(self.path / "results"), options).run().finish()
        self.output = output.getvalue()
        return code, started.read_text().split()


def is_running(pid):
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] != "Z"
    except (FileNotFoundError, ProcessLookupError):
        return False


def each_way_to_go_wrong_counts_as_a_failure():
    stories = [  # TAP, what the program does next, and (passed, failed, skipped)
        ("1..2|ok 1 - a|ok 2 - b", "true", (2, 0, 0)),
        ("1..1|ok 1 - a|1..1|ok 1 - second group", "true", (2, 0, 0)),
        ("1..2|ok 1 - a|not ok 2 - b", "exit 1", (1, 1, 0)),
        ("1..2|ok 1 - a|not ok 2 - b", "true", (1, 1, 0)),
        ("1..1|ok 1 - a", "kill -SEGV $$", (1, 1, 0)),
        ("1..1|ok 1 - a", "exit 23", (1, 1, 0)),
        ("1..2|ok 1 - a", "true", (1, 1, 0)),
        ("ok 1 - no plan", "true", (1, 1, 0)),
        ("1..0", "true", (0, 1, 0)),
        ("1..0 # SKIP needs root", "true", (0, 0, 1)),
        ("1..0 # SKIP no reason that is known", "true", (0, 1, 0)),
        ("1..1|ok 1 - a # SKIP no reason that is known", "true", (0, 1, 0)),
        ("1..2|ok 1 - a # SKIP needs root|# skipped: no root|not ok 2 # SKIP b", "true", (0, 0, 2)),
    ]
    for tap, then, counts in stories:
        c = Checkout()
        task = c.task("t", f"echo '{tap}' | tr '|' '\\n'; {then}", is_tap=True)
        code, _ = c.run([task], Options(permitted_skips=["^t/.* root"]))
        equal((code, c.output.splitlines()[-1]),
              (counts[1], "%d passed, %d failed, %d skipped" % counts), f"{tap}; {then}")


def a_task_that_hangs_or_is_missing_fails():
    c = Checkout()
    equal(c.run([c.task("hangs", "sleep 600", limit_s=0.2), Task("gone", ["/no/program"])])[0], 1)
    has(c.output, "FAILED hangs: no end within")
    has(c.output, "FAILED gone: exit code 127")


def a_failure_shows_its_output_and_a_line_that_repeats_it():
    c = Checkout()
    c.run([c.task("t", 'echo "last $WORDS" >&2; exit 7', env={"WORDS": "two words"})])
    has(c.output, "| last two words")
    line = c.output.partition("repeat: ")[2].splitlines()[0]
    again = subprocess.run(["sh", "-c", line], capture_output=True, text=True)
    equal((again.returncode, again.stderr), (7, "last two words\n"))


def a_result_is_reused_until_something_changes():
    c = Checkout()
    task = c.task("t")
    equal(c.run([task]), (0, ["t"]))
    equal(c.run([task]), (0, []))
    has(c.output, "1 of 1 tasks have passed (1 in earlier runs)")
    Results(c.path / "results").forget("t")
    equal(c.run([task]), (0, ["t"]), "after it was forgotten")
    c.input.write_text("other")
    equal(c.run([task]), (0, ["t"]), "another input")
    for change in ({"env": {"A": "b"}}, {"definition": "x"}, {"limit_s": 500},
                   {"command": [*task.command, "more"]}):
        task = replace(task, **change)
        equal(c.run([task]), (0, ["t"]), f"after {change}")
    always = replace(task, inputs=None)
    equal([c.run([always]), c.run([always])], [(0, ["t"])] * 2, "a task without inputs")
    equal(c.run([task], Options()), (0, ["t"]), "without reuse")
    skips = c.task("t", "echo '1..0 # SKIP root'", is_tap=True)
    permitted = replace(REUSE, permitted_skips=["root"])
    equal([c.run([skips], permitted) for _ in range(2)], [(0, ["t"])] * 2, "a task that skips")


def a_result_is_void_if_an_input_changed_while_it_ran():
    c = Checkout()
    task = c.task("t", "echo edited >input")
    c.run([task])
    c.input.write_text("one")
    equal(c.run([task]), (0, ["t"]))


def inputs_are_hashed_after_the_build():
    c = Checkout()
    test = c.task("test", needs=["build"])
    for text, started in ("a", ["build", "test"]), ("a", ["build"]), ("bb", ["build", "test"]):
        build = replace(c.task("build", f"echo {text} >input"), inputs=None)
        equal(c.run([test, build]), (0, started))
    equal(c.run([test, c.task("build", "false")]), (1, ["build"]), "after a failed build")
    has(c.output, "1 did not run")


def running_a_failed_task_again_does_not_make_it_pass():
    c = Checkout()
    task = c.task("t", "test -e second || { touch second; echo evidence; false; }")
    equal([c.run([task]) for _ in range(3)], [(1, ["t"])] * 3)
    has(c.output, "failed earlier with the same inputs")
    has(c.output, "| evidence")
    c.input.write_text("fixed")
    equal(c.run([task]), (0, ["t"]))


def failed_tasks_come_first_and_then_unit_tests():
    c = Checkout()
    tasks = [c.task("other", alone=True), c.task("unit", alone=True, is_unit=True),
             c.task("broken", "false", alone=True)]
    equal(c.run(tasks, Options())[1], ["unit", "other", "broken"])
    equal(c.run(tasks, Options())[1], ["broken", "unit", "other"])


def a_timed_task_runs_alone():
    c = Checkout()
    busy = "touch busy.$$; sleep 0.1; rm busy.$$"
    others = [c.task(f"t{i}", busy) for i in range(3)]
    alone = c.task("alone", "! ls busy.* && sleep 0.1 && ! ls busy.*", alone=True)
    equal(c.run([*others, alone], Options())[0], 0, "after the others")
    c.run([replace(alone, command=["false"])], Options())
    equal(c.run([*others, alone], Options())[0], 0, "before the others")


def no_task_starts_in_the_lulls_of_one_that_needs_its_core():
    c = Checkout()
    run = Run([c.task(f"t{i}", needs_core=i == 0) for i in range(CORES + 1)],
              Results(c.path / "results"), Options(overload=True))
    run.start_tasks()
    n_running = len(run.running)
    with contextlib.redirect_stdout(io.StringIO()):
        equal((n_running, run.run().finish()), (CORES, 0))


def further_tasks_start_only_while_cores_are_free():
    def room(n_threads):
        with mock.patch.object(load, "runnable_threads", lambda: n_threads):
            machine = load.Load()
            machine.sampled_at -= 100 * load.SMOOTHING_S
            machine.sample()
        return sum(map(machine.has_room, range(100 * CORES)))

    equal(room(CORES), CORES, "tasks on a busy machine")
    equal(room(0), CORES * load.TASKS_PER_CORE_MAX, "tasks that all wait")


def the_summary_has_the_times_of_each_group():
    c = Checkout()
    spin = f"{sys.executable} -c 'import time\nwhile time.process_time() < 1: pass'"
    c.run([c.task("a", spin, group="spins"), c.task("b", group="idles"),
           c.task("c", group="idles")])
    rows = {name: [int(n) for n in figures] for name, *figures in map(
        str.split, c.output.splitlines()) if name in ("spins", "idles")}
    equal((rows["spins"][:2], rows["idles"][:2]), ([1, 1], [2, 0]), "tasks and CPU seconds")
    check(rows["spins"][2] >= 1, f"the wall time in {rows}")


def a_run_whose_time_is_over_is_unfinished():
    c = Checkout()
    equal(c.run([c.task("t")], replace(REUSE, start_until=time.monotonic())), (3, []))


def a_killed_run_ends_its_processes_and_keeps_its_results():
    for signal_name in "KILL", "INT":
        c = Checkout()
        stuck = "test -e pid || { sleep 600 & echo $! >new; mv new pid; wait; }"
        tasks = [c.task("first", alone=True), c.task("second", stuck, alone=True)]
        runner = subprocess.Popen([sys.executable, "-B", "-c", f"""
import signal, sys; from pathlib import Path
from scripts.runner.run import Options, Results, Run, Task
signal.signal(signal.SIGINT, signal.default_int_handler)
here = Path({str(c.path)!r})
tasks = [Task(name, command, here, inputs=lambda: [here / "input"], alone=True)
         for name, command in {[(task.name, task.command) for task in tasks]}]
sys.exit(Run(tasks, Results(here / "results"), Options(reuse=True)).run().finish())"""],
                                  cwd=SOURCE, stdout=subprocess.DEVNULL)
        wait_until("the second task runs", (c.path / "pid").exists)
        subprocess.run(["sh", "-c", f"kill -{signal_name} {runner.pid}"], check=True)
        equal(runner.wait(), -9 if signal_name == "KILL" else 130, "exit code")
        pid = int((c.path / "pid").read_text())
        wait_until("the task's child has ended", lambda: not is_running(pid))
        equal(c.run(tasks), (0, ["second"]))


def a_script_depends_on_its_modules_and_on_the_pages_that_it_names():
    c = Checkout()
    texts = {
        "tests/e2e/test_a.py": '"""See docs/other.md."""\nimport used\nPAGE = "docs/read.md"',
        "tests/e2e/used.py": 'def f():\n    from rig.deep import x\n    open(DOCS / "deep.md")',
        "tests/rig/deep.py": "", "tests/rig/__init__.py": "", "tests/e2e/data.c": "",
        "server/a.c": "", "docs/read.md": "", "docs/deep.md": "",
    }
    unused = ["tests/e2e/test_b.py", "docs/other.md", "server/README.md", "tests/sim/a.c"]
    for name in *texts, *unused:
        (c.path / name).parent.mkdir(parents=True, exist_ok=True)
        (c.path / name).write_text(texts.get(name, ""))
    with mock.patch.multiple(inputs, ROOT=c.path, tree=lambda: list(c.path.glob("*/**/*.*"))):
        found = inputs.of_script(c.path / "tests/e2e/test_a.py")
    equal({str(path.relative_to(c.path)) for path in found}, set(texts))


def a_plain_build_makes_no_test():
    """tests/meson.build tells how a test stays out of it."""
    built = subprocess.check_output(["ninja", "-C", BUILD, "-t", "inputs", "all"], text=True)
    check(built, "a plain build has inputs")
    equal([path for path in built.split() if path.startswith("tests/")], [], "built for tests")


if __name__ == "__main__":
    main([each_way_to_go_wrong_counts_as_a_failure, a_task_that_hangs_or_is_missing_fails,
          a_failure_shows_its_output_and_a_line_that_repeats_it,
          a_result_is_reused_until_something_changes,
          a_result_is_void_if_an_input_changed_while_it_ran, inputs_are_hashed_after_the_build,
          running_a_failed_task_again_does_not_make_it_pass,
          failed_tasks_come_first_and_then_unit_tests, a_timed_task_runs_alone,
          no_task_starts_in_the_lulls_of_one_that_needs_its_core,
          further_tasks_start_only_while_cores_are_free, a_run_whose_time_is_over_is_unfinished,
          the_summary_has_the_times_of_each_group,
          a_killed_run_ends_its_processes_and_keeps_its_results,
          a_script_depends_on_its_modules_and_on_the_pages_that_it_names,
          a_plain_build_makes_no_test], sys.argv[3:])
