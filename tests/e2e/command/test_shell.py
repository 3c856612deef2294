#!/usr/bin/python3
"""The shell, `quoit` without a verb, typed into through a terminal, against one node.

    test_shell.py QUOITD QUOIT        prints TAP
"""

import os
import re
import select
import signal
import socket
import subprocess
import sys
import tempfile
from pathlib import Path

import rig
from harness import START_S, check, chosen, equal, has, run_all, wait_until
from terminal import BACKSPACE, CLEAN, CTRL_C, CTRL_Z, LEFT, PROMPT, UP, Terminal

QUOITD, QUOIT = (Path(a).resolve() for a in sys.argv[1:3])
SCRATCH = tempfile.TemporaryDirectory(prefix="quoit-shell-")


def address(c):
    return f"127.0.0.1:{c.clients[0]}"


def new_home():
    return Path(tempfile.mkdtemp(dir=SCRATCH.name))


def stored(c, key, *options):
    """The value as a script gets it, or None."""
    key = key if isinstance(key, bytes) else key.encode()
    p = subprocess.run([QUOIT, "-e", address(c), "-t", "60s", "get", "--hex", key.hex(), *options],
                       capture_output=True, timeout=START_S, env=CLEAN)
    check(p.returncode in (0, 3), f"get says {p.stderr!r}")
    return p.stdout if p.returncode == 0 else None


def shell(c, *options, **env):
    t = Terminal([QUOIT, "-e", address(c), "-t", "60s", *options], **env)
    t.greeting = t.until(PROMPT)
    return t


def without_a_terminal_it_is_the_help_on_stderr(c):
    master, slave = os.openpty()
    for stdin in subprocess.DEVNULL, slave:
        p = subprocess.run([QUOIT, "-e", address(c)], stdin=stdin, capture_output=True, env=CLEAN,
                           timeout=START_S)
        equal((p.returncode, p.stdout), (2, b""))
        check(re.match(rb"quoit: a subcommand is missing.*\n\nUsage: quoit", p.stderr), p.stderr)
    os.close(master)
    os.close(slave)


def verbs_run_and_mistakes_cost_one_line(c):
    with shell(c) as t:
        has(t.greeting, f"{address(c)}/default> ")
        has(t.enter("put name 'Ada Lovelace'"), "synced on 1 replica")
        equal(t.enter("$ quoit get name   # as in the manual"), "Ada Lovelace")
        equal(t.enter("# nothing"), "")
        for line, sentence in [("gte name", "did you mean get?"), ("get --hx k", "--hex?"),
                               ("del name | cat", "no pipes"), ("-q", "a subcommand is missing"),
                               ("exit now", "no arguments"), ("help", "use BUCKET"),
                               ("help admin status", "Usage: quoit admin status")]:
            has(t.enter(line), sentence)
    equal(stored(c, "name"), b"Ada Lovelace")


def options_of_the_start_hold_for_each_line(c):
    equal(c.quoit(0, "admin", "bucket", "create", "orders").returncode, 0)
    with shell(c, "-b", "orders", "-o", "table") as t:
        has(t.greeting, "/orders> ")
        has(t.enter("put order paid"), "synced")  # put has no table
        has(t.enter("get order"), "VALUE")
        equal(t.enter("get order -o raw"), "paid")
        has(t.enter("get order -b default"), "not found")
        has(t.enter("admin bucket list"), "default")  # it refuses --bucket
        said = t.enter("use ordres\rdel order")
        has(said, "there is no bucket ordres")
        has(said, "were not run")
        t.type("use default\r")
        has(t.until(PROMPT), "/default> ")
        has(t.enter("get order"), "not found")
    equal(stored(c, "order", "-b", "orders"), b"paid")
    for options, sentence in [(["--yes"], b"belongs to a subcommand"),
                              (["-c", "most"], b"one, quorum")]:
        with Terminal([QUOIT, "-e", address(c), *options]) as t:
            t.until(sentence)
            t.ends(2)


def escapes_give_any_byte(c):
    with shell(c) as t:
        t.enter(r'put a\x00b "\x00\xff\n"')
        equal(t.enter(r"get a\x00b"), r"\x00\xff" + "\n")
        has(t.enter(r"put a v -b default\x00"), "can appear only")
    equal((stored(c, b"a\0b"), stored(c, "a")), (b"\0\xff\n", None))


def the_byte_0_stands_in_sort_keys_and_bounds(c):
    with shell(c) as t:
        for i in range(3):
            t.enter(rf"put r\x00 --sort s\x00{i} v{i}")
        equal(t.enter(r"scan r\x00 --from s\x001 --to=s\x002").split(), [r"s\x001", "v1"])
        equal(t.enter(r"scan r\x00 --prefix s --count -q"), "3")
        t.enter(r"del r\x00 --prefix s\x002")
        equal(t.enter(r"count r\x00 -q"), "2")
        equal(t.enter(r"count r --start r\x00 --end r\x00\x00 -q"), "2")
        equal(t.enter(r"count r --start r\x00\x00 --end r\x01 -q"), "0")
    equal(stored(c, b"r\0", "--sort", b"s\x001".hex()), b"v1")


def typed_bytes_arrive_in_any_locale_and_terminal(c):
    value = "é€😀\u0085".encode() + b"\xe9\xff"
    for i, env in enumerate([{}, {"LANG": None, "TERM": "dumb"}, {"LANG": "xx_XX", "TERM": None},
                             {"LC_ALL": "C", "TERM": "emacs"}]):
        with shell(c, **env) as t:
            t.enter(f"put bytes{i} ".encode() + value)
        equal(stored(c, f"bytes{i}"), value, f"with {env}")
    with shell(c, LANG="C") as t:
        t.enter(f"put edited é€z{LEFT}{BACKSPACE}")
    equal(stored(c, "edited"), "éz".encode())


def a_paste_is_run_line_by_line(c):
    with shell(c) as t:
        t.type(f"put\tp1\tone\rput p2 'two\t\rdel p1'\rput p3 \\\r{'3' * 5000}\rget p1\r")
        t.until(rb"\none\r" + PROMPT)
        t.type("put p4 it's\r")
        has(t.until(rb"\n'> "), "still open")
        t.type(CTRL_C)
        t.until(PROMPT)
    equal([stored(c, f"p{i}") for i in (2, 3, 4)], [b"two\t\ndel p1", b"3" * 5000, None])


def a_line_that_the_terminal_has_cut_is_not_run(c):
    with socket.create_server(("127.0.0.1", 0)) as silent, shell(c) as t:
        silent.settimeout(START_S)
        t.type(f"ping -e 127.0.0.1:{silent.getsockname()[1]}\r")
        with silent.accept()[0]:
            t.type(f"put cut {'x' * 5000}\rput whole y\r")
            wait_until("the terminal holds a line", lambda: select.select([t.slave], [], [], 0)[0])
            silent.close()
        has(t.until(rb"put whole: synced.*" + PROMPT), "may have cut it")
    equal(stored(c, "cut"), None)


def a_verb_asks_the_person_and_not_the_paste(c):
    equal(c.quoit(0, "admin", "bucket", "create", "doomed").returncode, 0)
    with shell(c) as t:
        t.type("admin bucket drop doomed\ry\r")
        t.until(rb"\[y/N\] ")
        t.type("n\r")
        has(t.until(rb"unknown subcommand y.*" + PROMPT), "nothing was changed")
        t.type("admin bucket drop doomed\r")
        t.until(rb"\[y/N\] ")
        has(t.enter("y"), "dropped")


def ctrl_c_ends_the_verb_or_the_line_and_not_the_shell(c):
    with socket.create_server(("127.0.0.1", 0)) as silent, shell(c) as t:
        silent.settimeout(START_S)
        t.type(f"get k -e 127.0.0.1:{silent.getsockname()[1]}\rput behind v\r")
        with silent.accept()[0]:
            t.type(CTRL_C)
            has(t.until(PROMPT), "interrupted")
        t.type("put cleared v")
        t.until(b"cleared v")
        t.type(CTRL_C)
        t.until(PROMPT)
        equal(t.enter(""), "")
    equal((stored(c, "behind"), stored(c, "cleared")), (None, None))


def a_scan_that_is_cut_off_says_so(c):
    value = new_home() / "value"
    value.write_bytes(b"v" * 200_000)  # more than a terminal holds, so the scan waits for us
    with shell(c) as t:
        for sort in "ab":
            t.enter(f"put long --sort {sort} @{value}")
        t.type("scan long\r")
        t.until(b"vvvv")
        t.type(CTRL_C)
        has(t.until(PROMPT)[-200:], "\nquoit: interrupted\n")


def every_way_out_restores_the_terminal(c):
    for word in "exit", "quit":
        with shell(c) as t:
            check(not t.is_restored(), "the prompt has changed the terminal")
            t.type(word + "\r")
            t.ends(0)
    for number in signal.SIGTERM, signal.SIGHUP:
        with shell(c) as t:
            t.process.send_signal(number)
            t.ends(128 + number)
    with shell(c) as t:
        t.type("put -\r")
        t.until(b"Ctrl-D ends")
        t.process.terminate()
        t.ends(128 + signal.SIGTERM)


def ctrl_z_gives_the_terminal_back_until_fg(c):
    script = '"$@"; echo stopped; read -r; fg'
    with Terminal(["bash", "-mc", script, "bash", QUOIT, "-e", address(c)]) as t:
        t.until(PROMPT)
        t.type("--vers")
        t.until(b"--vers")
        t.type(CTRL_Z)
        t.until(b"stopped\r\n")
        check(t.is_restored(), "the terminal is as it was")
        t.type("\r")
        t.until(b"> --vers")
        has(t.enter("ion"), "quoit 0.")


def tab_completes(c):
    with shell(c) as t:
        has(t.enter("adm\tstat\t--outp\tjsonl"), '"epoch":')
        t.type("get k -c \t")
        t.until(rb"one quorum all\s+\S+> get k -c ")
        has(t.enter("q\t"), "not found")
        has(t.enter("admin bucket show defa\t"), "BUCKET")
        has(t.enter("admin limit remove defa\t"), "default has no limit")
        equal(t.enter("USE defa\t"), "")


def json_is_stored_as_typed(c):
    values = ['{"name": "Ada\\n", "says": "<it\'s>"}', '[\n "a",\n {"b": 1}\n]']
    with shell(c) as t:
        for i, value in enumerate(values):
            t.enter(f"SET json{i} " + value.replace("\n", "\r"))
        has(t.enter("put json2 {'a':1}"), "would be lost")
        has(t.enter("put json3 it's Bob's"), "are dropped")
    equal([stored(c, f"json{i}") for i in range(3)], [*map(str.encode, values), None])


def a_mistyped_name_is_told_the_right_one(c):
    for line in "bucket create chat", "user add annie", "role add readers":
        equal(c.quoit(0, "admin", *line.split()).returncode, 0)
    for line, code, meant in [
            ("get -b chta k", 1, "chat"), ("put -b CHAT k v", 1, "chat"), ("GET k", 2, "get"),
            ("admin bucket show chta", 3, "chat"), ("help gte", 2, "get"),
            ("admin role grant readers read -b chta", 3, "chat"),
            ("admin user drop anie --yes", 3, "annie"),
            ("admin role drop raeders --yes", 3, "readers")]:
        p = c.quoit(0, *line.split())
        equal((p.returncode, "create" in p.stderr), (code, False), line)
        has(" ".join(p.stderr.split()), f"did you mean {meant}?")
    has(" ".join(c.quoit(0, "get", "-b", "other", "k").stderr.split()), "bucket create other")


def the_file_has_no_values_and_the_arrow_keys_have_all(c):
    home = new_home()
    with shell(c, HOME=home) as one, shell(c, HOME=home) as two:
        one.enter("put h SECRET1")
        one.enter(" get SECRET")
        one.enter(f"{UP}{BACKSPACE}2")
        equal(one.enter("get h # SECRET"), "SECRET2")
        for line in ["-q set --value=SECRET h2", "ptu h SECRET", "put h SECRET|", "get h SECRET",
                     "put --vlaue SECRET h", "#put h SECRET", "use h SECRET", "ttl h"]:
            two.enter(line)
        one.enter("use default")
        one.enter("get h")
    file = home / ".local/state/quoit/history"
    equal(file.read_text(), "get h\nttl h\nuse default\nget h\n")
    equal(file.stat().st_mode & 0o777, 0o600)
    with shell(c, HOME=home) as t:
        equal(t.enter(UP), "SECRET2")


def the_environment_moves_the_file_or_does_without(c):
    home = new_home()
    for env in [{"XDG_STATE_HOME": home / "state"}, {"QUOIT_HISTORY": home / "mine"},
                {"QUOIT_HISTORY": ""}, {"HOME": None}, {"HOME": home / "mine"}]:
        with shell(c, **{"HOME": home, **env}) as t:
            equal(t.enter("ttl none -q"), "", f"with {env}")
    equal({str(f.relative_to(home)): f.read_text() for f in home.rglob("*") if f.is_file()},
          {"state/quoit/history": "ttl none -q\n", "mine": "ttl none -q\n"})
    with shell(c, QUOIT_HISTORY=home) as t:
        has(t.enter("ttl none -q"), "no history is kept")
        equal(t.enter("ttl none -q"), "")


def the_daemon_and_the_library_do_without_libedit_and_ncurses(c):
    for file in QUOIT, QUOITD, QUOIT.parent / "libquoit.so":
        needed = subprocess.run(["readelf", "-d", file], capture_output=True).stdout
        equal([b"libedit" in needed, b"libncurses" in needed, b"libhiredis" in needed],
              [file == QUOIT] * 3, file.name)
        check(b"libsqlite" not in needed, f"{file.name} links SQLite")
    check((QUOIT.parent / "libquoit.so").exists(), "the library was built")


TESTS = [without_a_terminal_it_is_the_help_on_stderr, verbs_run_and_mistakes_cost_one_line,
         a_scan_that_is_cut_off_says_so,
         options_of_the_start_hold_for_each_line, escapes_give_any_byte,
         the_byte_0_stands_in_sort_keys_and_bounds,
         typed_bytes_arrive_in_any_locale_and_terminal, a_paste_is_run_line_by_line,
         a_line_that_the_terminal_has_cut_is_not_run, a_verb_asks_the_person_and_not_the_paste,
         ctrl_c_ends_the_verb_or_the_line_and_not_the_shell, every_way_out_restores_the_terminal,
         ctrl_z_gives_the_terminal_back_until_fg, tab_completes, json_is_stored_as_typed,
         a_mistyped_name_is_told_the_right_one,
         the_file_has_no_values_and_the_arrow_keys_have_all,
         the_environment_moves_the_file_or_does_without,
         the_daemon_and_the_library_do_without_libedit_and_ncurses]

if __name__ == "__main__":
    with rig.cluster(1) as shared:
        sys.exit(run_all(chosen(TESTS, sys.argv[3:]), shared))
