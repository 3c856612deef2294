"""pages: takes the examples out of the documentation, and types them into a shell.

An example is a block fenced as `console`. A line that begins with "$ " is a command, continued
after a backslash, and after <<'END' up to the line END. The lines below it are all that it prints,
on standard output and standard error.
In these, "..." alone stands for any lines, and within a line for any text; blanks are not counted.
Every command must exit with 0. A block directly below a line `<!-- not run: REASON -->` is ignored.

Commands run as they are written, except for two things that would collide with other users of the
machine: ports 6379 and 7400 to 7499 become free ports, and /tmp/ a directory of the test.
"""

import os
import re
import shlex
import signal
import subprocess
from collections import defaultdict, namedtuple

import rig
from harness import START_S, check, equal, free_port, wait_until

Example = namedtuple("Example", "command output")
DEFAULT_PORTS = {"--listen": "7400", "--peer-listen": "7401", "--http-listen": "7402"}
BLOCK = re.compile(r"^#+ (?P<heading>[^\n]+)$|(?P<not_run>^<!-- not run: [^\n]+ -->\n)?"
                   r"^```(?P<language>\w*)\n(?P<text>.*?)^```$", re.M | re.S)
Block = namedtuple("Block", "page line heading language text")

taken = set()  # the blocks that this test has taken to run them


def all_blocks(page, *languages):
    """The fenced blocks of these languages, in the order of the page."""
    text, heading = page.read_text(), None
    for part in BLOCK.finditer(text):
        heading = part["heading"] or heading
        if part["language"] in languages and not part["not_run"]:
            line = text.count("\n", 0, part.start("text"))
            yield Block(page, line, heading, part["language"], part["text"])


def blocks(page, language):
    """The texts of the blocks of that language, as lists by their heading."""
    found = defaultdict(list)
    for block in all_blocks(page, language):
        found[block.heading].append(block.text)
    return dict(found)


def take(page, language, heading):
    """The texts of the blocks under a heading, which the caller will run."""
    found = [block for block in all_blocks(page, language) if block.heading == heading]
    check(found, f"{page} has no {language} block under {heading!r}")
    taken.update(found)
    return [block.text for block in found]


def examples(page, heading):
    text = "".join(take(page, "console", heading)).replace("\\\n", "")
    parts = [part.splitlines() for part in re.split(r"^\$ ", text, flags=re.M)[1:]]
    ends = [lines.index("END") + 1 if "<<'END'" in lines[0] else 1 for lines in parts]
    return [Example("\n".join(lines[:end]), lines[end:]) for lines, end in zip(parts, ends)]


def matches(expected, printed):
    def squeezed(line):
        return " ".join(line.split())

    def pattern(line):
        if line == "...":
            return r"(?:.*\n)*"
        return ".*".join(re.escape(squeezed(piece)) for piece in line.split("...")) + r"\n"
    return re.fullmatch("".join(pattern(line) for line in expected),
                        "".join(squeezed(line) + "\n" for line in printed.splitlines())) is not None


class Shell:
    """One bash, in a directory that looks like a clone that was built. It has a process group of
    its own, so that close() ends the nodes that it has started."""

    default_ports = DEFAULT_PORTS

    def __init__(self, root, source, quoitd, quoit):
        self.root, self.n_commands = root, 0
        self.ports = defaultdict(free_port)
        for folder in "tmp", "output", "build/server":
            (root / folder).mkdir(parents=True)
        for name in "LICENSE", "client":
            (root / name).symlink_to(source / name)
        (root / "build/client").symlink_to(quoit.parent)
        (root / "build/server/quoitd").symlink_to(quoitd)
        env = dict(rig.ENV)
        env["QUOIT_ENDPOINTS"] = self.localized("127.0.0.1:7400")
        self.bash = subprocess.Popen(["bash", "-o", "pipefail"], cwd=root, env=env, text=True,
                                     stdin=subprocess.PIPE, stdout=subprocess.DEVNULL,
                                     start_new_session=True)
        self.bash.stdin.write("trap 'kill -9 0' EXIT\n")  # also if this test is killed

    def close(self):
        if self.bash.poll() is None:
            os.killpg(self.bash.pid, signal.SIGKILL)
        self.bash.wait()

    def localized(self, text):
        text = re.sub(r"(?<=127\.0\.0\.1:)(6379|74\d\d)\b",
                      lambda port: str(self.ports[port[0]]), text)
        return text.replace("/tmp/", f"{self.root}/tmp/")

    def type(self, command):
        """Returns the exit code, and the file that gets what the command prints."""
        if command.endswith("&"):  # a node, which must not take the default ports
            command = command[:-1] + "".join(f" {option} 127.0.0.1:{port}"
                                             for option, port in self.default_ports.items()
                                             if option not in command.split()) + " &"
        self.n_commands += 1
        output, code = (self.root / f"output/{self.n_commands}.{end}" for end in ("txt", "code"))
        self.bash.stdin.write(f"{{ {self.localized(command)}\n}} </dev/null "
                              f">{shlex.quote(str(output))} 2>&1\n"
                              f"echo $? >{shlex.quote(str(code))}\n")
        self.bash.stdin.flush()

        def has_ended():
            check(self.bash.poll() is None, f"the shell has ended at `{command}`")
            return code.exists() and code.read_text().endswith("\n")
        wait_until(f"`{command}` ends", has_ended, 5 * START_S)
        return int(code.read_text()), output

    def succeeds(self, command):
        return self.type(command)[0] == 0

    def output(self, command):
        code, output = self.type(command)
        equal(code, 0, f"`{command}` printed:\n{output.read_text()}\nexit code")
        return output.read_text()

    def run(self, example):
        code, output = self.type(example.command)
        expected = [self.localized(line) for line in example.output]
        try:
            equal(code, 0, "exit code")
            if example.command.endswith("&"):
                wait_until("the output of the page", lambda: matches(expected, output.read_text()))
            else:
                check(matches(expected, output.read_text()), f"the page has {expected}")
        except AssertionError as error:
            raise AssertionError(f"`{example.command}`: {error}; it printed:\n"
                                 f"{output.read_text()}") from None
