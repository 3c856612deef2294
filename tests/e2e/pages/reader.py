"""reader: follows the examples of the manual as a reader would. pages.py has their notation.

Each test of this folder takes the arguments QUOITD QUOIT SOURCE. Its cases are one story in one
shell. Where a page says in words what to do, or a reader would pause, a case does that between the
examples.
"""

import contextlib
import doctest
import json
import re
import sys
import tempfile
from pathlib import Path

import rig
from harness import check, equal, run_all, wait_until
from pages import Shell, all_blocks, blocks, examples, take, taken

QUOITD, QUOIT, SOURCE = (Path(a).resolve() for a in sys.argv[1:4])
PACKAGE = QUOIT.parent / "python"
HAS_PYTHON = (PACKAGE / "quoit").exists()  # it is built where the headers of Python are found
PATH = "PATH=$PWD/build/server:$PWD/build/client:$PATH"
TOUR_NODES = ["n1", "n2", "n3"]
TOUR_ENDPOINTS = "127.0.0.1:7400,127.0.0.1:7410,127.0.0.1:7420"
# A test runs after these commands, in the build that they have made.
BUILDING = ("scripts/setup", "meson setup")
# These need every node to have heard of the last change, which a reader is too slow to notice.
OF_ALL_NODES = ("quoit admin status", "quoit get --consistency all", "until quoit admin status")


class Reader(Shell):
    def __init__(self, root):
        super().__init__(root, SOURCE, QUOITD, QUOIT)
        self.endpoints = [7400, 7410, 7420]  # of the tour, as the pages name them
        self.starts, self.pids = {}, {}  # by the name of the node

    def start_node(self):
        """n1 alone, at the default ports, with the programs on the PATH."""
        self.endpoints = [7400]
        self.output(PATH)
        self.output(start := "quoitd --data /tmp/quoit-n1 --name n1 &")
        self.wait_started(start)

    def start_tour_cluster(self):
        """The state in which the tour ends, which test_docs.py checks. The nodes form the cluster
        together, which is cheaper than adding two of them."""
        self.output(PATH)
        self.output(f"export QUOIT_ENDPOINTS={TOUR_ENDPOINTS}")
        peers = ",".join(f"127.0.0.1:{port + 1}" for port in self.endpoints)
        for name, port in zip(TOUR_NODES, self.endpoints):
            self.starts[name] = (
                f"quoitd --data /tmp/quoit-{name} --name {name} --cluster {peers} "
                f"--listen 127.0.0.1:{port} --peer-listen 127.0.0.1:{port + 1} "
                f"--http-listen 127.0.0.1:{port + 2} &")
            self.launch(name)
        self.wait_healthy()
        self.output("quoit put user:42 Ada")

    def add_eu_nodes(self):
        """n4 to n6 with the tag eu, for the pages that refer to this step of the tutorial."""
        self.follow("docs/start/multi-tenant-service.md", "Set up two regions")

    def follow(self, page, *headings):
        """Types the `console` blocks under these headings, or else all of the page."""
        for example in [example for heading in headings or blocks(SOURCE / page, "console")
                        for example in examples(SOURCE / page, heading)]:
            if example.command.startswith(BUILDING):
                continue
            if example.command.startswith(OF_ALL_NODES):
                self.wait_healthy()
            self.run(example)
            if example.command.endswith("&"):
                self.wait_started(example.command)

    def save(self, page, language, heading, name):
        """Writes the one block of that language under the heading to a file, and returns it."""
        program, = take(SOURCE / page, language, heading)
        (self.root / name).write_text(self.localized(program))
        return program

    def python(self, name):
        """Runs a saved program with the built package, and returns what it prints."""
        return self.output(f"PYTHONPATH=build/client/python /usr/bin/python3 -B {name}").strip()

    def wait_started(self, command):
        named = re.search(r"--name (\S+)", command)
        name = named[1] if named else "unnamed"
        self.starts[name], self.pids[name] = command, int(self.output("echo $!"))
        if "--join" in command:
            wait_until(f"{name} is a candidate", lambda: self.state(name, "candidates") == "up")
        else:
            listen = re.search(r"--listen (\S+)", command)
            ping = "build/client/quoit ping -e " + (listen[1] if listen else "127.0.0.1:7400")
            ping += " --tls quoit-certs/users/root" * ("--tls quoit-certs" in command)
            wait_until(f"{name} serves", lambda: self.succeeds(ping))

    def state(self, name, among="nodes"):
        """As all endpoints that answer see it; None while they differ."""
        states = set()
        for port in self.endpoints:
            text = self.type(f"quoit admin status -o json -e 127.0.0.1:{port}")[1].read_text()
            if text.startswith("{") and (told := json.loads(text)).get("nodes"):
                states.add(next((n["state"] for n in told[among] if n["node"] == name), None))
        return states.pop() if len(states) == 1 else None

    def wait_healthy(self):
        wait_until("the cluster is healthy", lambda: self.succeeds(
            " && ".join(f"quoit admin status --check -q -e 127.0.0.1:{port}"
                        for port in self.endpoints)))

    def stop(self, *names):
        pids = [self.pids[name] for name in names]
        self.output(" && ".join([f"kill {p}" for p in pids] + [f"wait {p}" for p in pids]))

    def launch(self, name):
        self.output(self.starts[name])
        self.pids[name] = int(self.output("echo $!"))

    def start(self, *names):
        for name in names:
            self.launch(name)
        for port in self.endpoints:
            get = f"quoit get --consistency all --direct -e 127.0.0.1:{port} user:42"
            wait_until("all replicas answer", lambda: self.succeeds(get))


def run_python(page, addresses):
    """Runs the `python` and `pycon` blocks of a page in order, in this process, with its addresses
    replaced. Returns the names that they have defined."""
    names, found = {}, list(all_blocks(SOURCE / page, "python", "pycon"))
    check(found, f"{page} has no Python")
    taken.update(found)
    for block in found:
        text = block.text
        for theirs, ours in addresses.items():
            text = text.replace(theirs, ours)
        check(not re.search(r':7400"|connect\(\)', text), f"not a node of the test: {text}")
        if block.language == "python":
            exec(compile("\n" * block.line + text, page, "exec"), names)
            continue
        test = doctest.DocTestParser().get_doctest(text, names, page, page, block.line)
        report = []
        result = doctest.DocTestRunner(verbose=False, optionflags=doctest.ELLIPSIS).run(
            test, out=report.append, clear_globs=False)
        check(result.attempted and not result.failed, "".join(report))
        names.update(test.globs)
    return names


def no_example_was_left_out(*_):
    """The last case of a test. It covers each page whose path is a string in the test's file;
    tests/unit/test_pages.py checks that each page with examples has such a test."""
    languages = ["console", "python", "pycon"] if HAS_PYTHON else ["console"]
    pages = set(re.findall(r'"([\w/-]+[.]md)"', Path(sys.modules["__main__"].__file__).read_text()))
    check(pages, "the test names no page")
    equal([f"{page}:{block.line}" for page in sorted(pages)
           for block in all_blocks(SOURCE / page, *languages) if block not in taken],
          [], "examples that were not run")


@contextlib.contextmanager
def new_reader():
    with (tempfile.TemporaryDirectory(dir=rig.scratch()) as scratch,
          contextlib.closing(Reader(Path(scratch))) as reader):
        yield reader


def main(tests, needing_python=()):
    """Runs the cases in order with one reader, and exits."""
    with new_reader() as reader:
        sys.exit(run_all([t for t in tests if HAS_PYTHON or t not in needing_python], reader))
