"""scripts/check runs all that a change concerns, and records a pass only if there was one.

    test_runner_history.py SOURCE       prints TAP

Each case has a small git repository with a copy of the runner.
"""

import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

SOURCE = Path(sys.argv[1]).resolve()
sys.path.append(str(SOURCE / "tests/e2e/common"))
from harness import equal, has, main  # noqa: E402

# The group "toy" has a task for each changed file of data/, which fails if the file says "bad".
# Nothing is installed or built, and the lint list begins after the tag "old".
CHECK = """
import sys
from scripts.runner import __main__ as runner, groups, inputs, lint, task
groups.GROUPS["toy"] = groups.Group([], lambda scope: [
    task.Task(path.name, ["sh", "-c", f"! grep bad {path}"]) for path in inputs.files("data/")
    if scope.has_changed([path])])
runner.prepare, runner.with_builds = lambda _: None, lambda tasks, _: tasks
lint.LINTED_AFTER, lint.FULL_SEARCHES_MAX, lint.options_of = "old", 1, lambda _: []
sys.exit(runner.main("check", *sys.argv[1:]))
"""


class Repository:
    def __init__(self, files):
        self.scratch = tempfile.TemporaryDirectory(prefix="history-")
        self.path = Path(self.scratch.name)
        shutil.copytree(SOURCE / "scripts/runner", self.path / "scripts/runner")
        self.git("init", "-q")
        self.commit({".gitignore": "/build", "tests/skips": "", "tests/passed": "", **files})
        self.git("tag", "old")

    def git(self, *words):
        identity = ["-c", "user.name=test", "-c", "user.email=test@example.com"]
        return subprocess.check_output(["git", *identity, *words], cwd=self.path, text=True).strip()

    def write(self, files):
        for name, text in files.items():
            (self.path / name).parent.mkdir(parents=True, exist_ok=True)
            (self.path / name).write_text(text)

    def commit(self, files):
        self.write(files)
        self.git("add", "-A")
        self.git("commit", "-qm", "change")
        return self.git("rev-parse", "HEAD")

    def has_passed(self, group):
        self.commit({"tests/passed": f"# comment\n{group} {self.git('rev-parse', 'HEAD')}\n"})

    def passed(self):
        return (self.path / "tests/passed").read_text()

    def check(self, *words):
        return subprocess.run([sys.executable, "-B", "-c", CHECK, *words], cwd=self.path, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def tasks(self, *words):
        done = self.check("--list", *words)
        equal(done.returncode, 0, done.stdout)
        return sorted(filter(None, done.stdout.splitlines()))


def lines(word, n):
    return "".join(f"int {word}_{i};\n" for i in range(n))


def a_group_runs_what_has_changed_since_it_passed():
    r = Repository({f"data/{name}": "" for name in ("same", "committed", "edited")})
    r.has_passed("toy")
    equal(r.tasks("toy"), [])
    has(r.check("toy").stdout, "toy: nothing that it checks has changed")
    r.commit({"data/committed": "1"})
    r.write({"data/edited": "1", "data/untracked": ""})
    equal(r.tasks("toy"), ["committed", "edited", "untracked"])
    everything = ["committed", "edited", "same", "untracked"]
    equal(r.tasks("toy", "--all"), everything)
    equal(r.tasks("toy", "--only", "same"), ["same"])
    r.write({"tests/passed": f"toy {'1' * 40}\n"})
    equal(r.tasks("toy"), everything, "with a commit that the clone lacks")


def only_a_whole_green_run_on_a_clean_tree_is_recorded():
    r = Repository({"data/a": "", "data/b": ""})
    r.has_passed("toy")
    before = r.passed()
    r.commit({"data/a": "good", "data/b": "bad"})
    for words, code in ([], 1), (["--only", "^a$"], 0), (["--minutes", "1e-9"], 3), (["--list"], 0):
        equal((r.check("toy", *words).returncode, r.passed()), (code, before), f"with {words}")
    r.write({"data/b": "good"})
    equal((r.check("toy").returncode, r.passed()), (0, before), "with an edit")
    head = r.commit({})
    equal((r.check("toy").returncode, r.passed()), (0, f"# comment\ntoy {head}\n"))
    r.commit({})
    equal((r.check("toy").returncode, r.git("status", "--porcelain")), (0, ""), "once recorded")


def a_file_that_has_moved_and_grown_stays_off_the_lint_list():
    r = Repository({"server/a.c": lines("a", 10), "server/b.c": lines("b", 10)})
    r.git("mv", "server/a.c", "server/moved.c")
    r.commit({})
    r.commit({"server/moved.c": lines("a", 100), "server/a.c": lines("other", 10),
              "tests/fuzz/new.c": ""})
    r.git("mv", "server/b.c", "server/staged.c")
    r.write({"client/untracked.c": ""})
    equal(r.tasks("lint", "--only", "cppcheck"),
          ["cppcheck client/untracked.c", "cppcheck server/a.c", "cppcheck tests/fuzz/new.c"])
    equal(r.tasks("lint-older", "--only", "cppcheck"),
          ["cppcheck server/moved.c", "cppcheck server/staged.c"])
    r.git("tag", "-d", "old")
    has(r.check("lint").stdout, "git fetch --unshallow")


def changed_files_get_the_analyzer_and_a_header_is_read_through_one_file():
    user = '#include "server/outer.h"\n'
    r = Repository({".clang-tidy": ""})
    r.commit({"server/inner.h": "", "server/outer.h": '#include "server/inner.h"\n',
              "server/one.c": user, "server/two.c": user, "tests/a.c": "int a;\n*p = 0;\n"})
    r.has_passed("lint")
    r.commit({"server/inner.h": "int i;\n", "tests/a.c": "int a;\n"})
    others = ["clang-tidy server/one.c", "clang-tidy server/two.c (no analyzer)",
              "cppcheck server/one.c", "cppcheck tests/a.c"]
    equal(r.tasks("lint"), sorted([*others, "clang-tidy tests/a.c"]))
    equal(r.tasks("lint-new"), sorted([*others, "clang-tidy tests/a.c (short search)"]))
    r.write({".clang-tidy": "Checks: '*'"})
    has(r.tasks("lint"), "clang-tidy server/two.c")


def a_row_of_a_table_runs_if_it_or_its_file_has_changed():
    def table(*rows):
        return {"tests/spin/run.py": "import json\n" + "".join(
            f"print(json.dumps(dict(name='{name}', model='{model}', bound={bound})))\n"
            for name, model, bound in rows)}

    r = Repository({**table(("same", "a", 1), ("edited", "a", 1), ("of b", "b", 1)),
                    "tests/spin/a.pml": "", "tests/spin/b.pml": ""})
    r.has_passed("models")
    r.commit({**table(("same", "a", 1), ("edited", "a", 2), ("of b", "b", 1), ("new", "a", 1)),
              "tests/spin/b.pml": "skip"})
    equal(r.tasks("models"), ["a.pml: edited", "a.pml: new", "b.pml: of b"])


if __name__ == "__main__":
    main([a_group_runs_what_has_changed_since_it_passed,
          only_a_whole_green_run_on_a_clean_tree_is_recorded,
          a_file_that_has_moved_and_grown_stays_off_the_lint_list,
          changed_files_get_the_analyzer_and_a_header_is_read_through_one_file,
          a_row_of_a_table_runs_if_it_or_its_file_has_changed], sys.argv[2:])
