#!/usr/bin/python3
"""`quoit txn`, in scripts and in the shell, against one node.

    test_txn.py QUOITD QUOIT PROTO_DIR SOURCE        prints TAP
"""

import contextlib
import gzip
import itertools
import json
import os
import re
import select
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import threading
from pathlib import Path

import rig
from client import frame, load_schemas
from fake_node import FakeNode
from harness import (START_S, check, chosen, equal, free_port, has, run_all, sanitizer_of, skip_if,
                     wait_until)
from json_reference import documented
from terminal import CLEAN, CTRL_C, CTRL_D, PROMPT, UP, Terminal

QUOIT, SCHEMAS, SOURCE = (Path(a).resolve() for a in sys.argv[2:5])
SCRATCH = tempfile.TemporaryDirectory(prefix="quoit-txn-")
PB = load_schemas(SCHEMAS, SCRATCH.name)
ERROR, USAGE, NOT_DONE, REFUSED, UNKNOWN, SAFETY, LOST, INTERRUPTED = 1, 2, 3, 4, 6, 9, 10, 130
DEADLINE_CODE, UNKNOWN_OUTCOME_CODE, REFUSED_CODE = 11, 12, 34


def command(port, *args):
    bucket = [] if "admin" in args else ["-b", "bank"]
    return [QUOIT, "-e", f"127.0.0.1:{port}", "--direct", "-t", "60s", *bucket, *args]


def ended(p, out, err, code):
    """The output, and the messages as one line."""
    err = " ".join(err.decode().split())
    check("Sanitizer" not in err and "runtime error" not in err, err)
    equal(p.returncode, code, f"{p.args[6:]} says {err!r}; exit code")
    return out, err


def quoit(c, *args, lines=b"", code=0, port=None, stdout=subprocess.PIPE):
    p = subprocess.run(command(port or c.clients[0], *args), env=CLEAN, cwd=SCRATCH.name,
                       input=lines if isinstance(lines, bytes) else lines.encode(),
                       stdout=stdout, stderr=subprocess.PIPE, timeout=START_S)
    return ended(p, p.stdout, p.stderr, code)


def txn(c, lines, *args, **how):
    return quoit(c, "txn", *args, lines=lines, **how)


def start(port, *args):
    return subprocess.Popen(command(port, "txn", *args), env=CLEAN, stdin=subprocess.PIPE,
                            stdout=subprocess.PIPE, stderr=subprocess.PIPE)


def is_absent(c, key):
    quoit(c, "get", key, code=3)


def each_verb_does_what_its_command_does(c):
    Path(SCRATCH.name, "value").write_bytes(b"\xff\n")
    equal(txn(c, "put a 1\nSET b @value --ttl 1h\nput c x --ttl 1h\nput d y\nput e z"), (b"", ""))
    equal(txn(c, """
        # a comment, and a blank line
        check a b --if-present
        add a -3            # below 0
        get a b
        persist c
        expire d 2h --if-value y
        put b new --keep-ttl --get
        quoit del e --get
        put a 7 -b other --sort s
        get a -b other --sort s
        """)[0], b"a\t-2\na\t-2\nb\t\xff\\n\nb\t\xff\\n\ne\tz\na\t7\n")
    equal([quoit(c, "ttl", key)[0] == b"never\n" for key in "bcd"], [False, True, False])
    equal(quoit(c, "get", "a", "-b", "other", "--sort", "s")[0], b"7")
    is_absent(c, "e")


def an_absent_key_differs_from_an_empty_value_and_any_bytes_fit_a_line(c):
    equal(txn(c, r'''put empty ""
        put "t\tb\x00" 'two
lines'
        put --hex ff --hex-value 00
        put json {"a":
          [1]}
        get empty nothing "t\tb\x00" json
        get --hex ff''')[0],
          b'empty\t\nnothing\nt\\tb\0\ttwo\\nlines\njson\t{"a":\\n          [1]}\n\xff\t\0\n')


def a_refusal_names_line_key_and_reason_and_writes_nothing(c):
    quoit(c, "put", "five", "5")
    for line, reason in [("add five -6 --if-at-least 6", "five is below 6"),
                         ("check none --if-at-least 1", "none does not exist, and so is below 1"),
                         ("put five 1 --if-absent", "five exists"),
                         ("get five --sort s --if-present", "five --sort s does not exist"),
                         ("del five --if-value 4", "five has another value"),
                         ("check five --if-version 1", "five has another version"),
                         ("expire no\\x1b 1h", "no\\x1b does not exist")]:
        equal(txn(c, f"put first 'a\nb'\n\nget x y\n{line}\n", code=REFUSED),
              (b"", f"quoit: txn: line 5: refused, nothing was written: {reason}."))
    is_absent(c, "first")


def a_mistake_names_its_line_before_anything_is_sent(c):
    Path(SCRATCH.name, "large").write_bytes(bytes(3 << 20))
    nobody = free_port()
    for line, sentence in [("scan k", "not with 'scan'"), ("use bank", "with -b"),
                           ("put k", "needs a value"), ("put k a b", "too many"),
                           ("del k \u2014if-value v", "typographic dash"),
                           ("del \u201cmy key\u201d", "typographic quotes"),
                           ("get", "needs KEY"), ("add k x", "whole number"),
                           ("check k", "needs a condition"), ("put k v --ttl 5", "needs a unit"),
                           ("expire k 0", "not a time to live"), ("put k -", "standard input"),
                           ("del k --all", "does not take --all"), ("get k -o json", "to txn"),
                           ("get k --if-absnt", "--if-absent?"), ("get ''", "key is empty"),
                           ("get k --if-absent --if-present", "one condition"),
                           ("get k --if-at-least 1.5", "whole number"), ("get k -b a/b", "bucket"),
                           ("get " + "k" * 401, "limit is 400"), ("get k; get l", "one command"),
                           ("put k 'open\nget k", "closing ' is missing"), ("get k\\", "backslash"),
                           ("put k it's\nput l it's", "quote inside a word"), ("get \0", "UTF-8"),
                           ("put k @large", "at most 4 MiB"), ("txn", "not with 'txn'"),
                           ("get k -c one", "always runs at quorum"),
                           ("put k #fff", "# began a comment"),
                           ("get" + " k" * 1000, "at most 1000 items")]:
        err = txn(c, f"put first @large\n{line}", code=USAGE, port=nobody)[1]
        has(err, "quoit: txn: line 2: ")
        has(err, sentence)
    has(txn(c, "put k @none", code=ERROR, port=nobody)[1], "txn: line 1: none: No such file")
    has(txn(c, "get k\n" * 1001, code=USAGE, port=nobody)[1], "line 1001: ")
    equal(txn(c, "get k\n" * 1000)[0], b"k\n" * 1000)


def a_wrong_command_line_or_no_line_is_refused(c):
    for args, lines, sentence in [([], "", "no lines"), ([], "# only this\n\n", "no lines"),
                                  (["bank"], "", "named with -b"), (["."], "", "directory"),
                                  (["get", "k"], "", "standard input"),
                                  (["-c", "all"], "get k", "always runs at quorum"),
                                  (["-o", "xml"], "get k", "txn has raw|json|jsonl Usage"),
                                  ([], "txn -o json\nget k\ncommit", "takes only -b"),
                                  (["--outcome", "x"], "", "not a transaction id"),
                                  (["--outcome", "x", "file"], "", "not both"),
                                  ([], "#" * (9 << 20), "quoit import")]:
        has(txn(c, lines, *args, code=USAGE)[1], sentence)


def what_the_cluster_refuses_names_its_line_and_the_cure(c):
    quoit(c, "admin", "bucket", "create", "listed", "--kind", "strong", "--by", "list",
          "--listed", "eu", "--only-listed")
    quoit(c, "put", "word", "x")
    for line, code, sentence in [("get k -b default", ERROR, "--kind strong"),
                                 ("get k -b bnak", ERROR, "did you mean bank?"),
                                 ("put us:1 v -b listed", SAFETY, "partitions open"),
                                 ("add word 1", ERROR, "not a whole number")]:
        err = txn(c, f"put first 1\n\n{line}", code=code)[1]
        has(err, "quoit: txn: line 3: ")
        has(err, sentence)
        check("item " not in err, err)
    is_absent(c, "first")


def a_value_that_is_too_large_is_told_with_line_key_and_limit(c):
    quoit(c, "put", "huge", "-", lines=bytes(6 << 20))
    Path(SCRATCH.name, "large").write_bytes(bytes(3 << 20))
    for line, limit, end in [("get huge", "more than 4 MiB", "get them outside it."),
                             ("put huge @large", "must fit 8 MiB", "write their names.")]:
        err = txn(c, f"put first 1\n{line}", code=ERROR)[1]
        for part in "txn: line 2: refused at huge: the ", limit, end:
            has(err, part)
    is_absent(c, "first")


def files_are_read_as_people_save_them(c):
    text = "put käse 'a\nb'\nget käse\n"
    windows = text.replace("\n", "\r\n")
    for saved in (windows.encode(), windows.encode("utf-8-sig"), windows.encode("utf-16"),
                  windows[:-2].encode(), text.replace("\n", "\r").encode(),
                  gzip.compress(text.encode())):
        Path(SCRATCH.name, "lines").write_bytes(saved)
        equal(txn(c, "", "lines"), ("käse\ta\\nb\n".encode(), ""), saved)


def lines_behind_txn_need_their_commit(c):
    has(txn(c, "txn\nadd framed 1\n", code=USAGE)[1], "cut off")
    has(txn(c, "txn\nadd framed 1\ncommit\nadd framed 1\n", code=USAGE)[1], "line 4: ")
    equal(txn(c, "txn\nadd framed 1\ncommit\n# end\n", "-")[0], b"framed\t1\n")


def the_line_txn_may_name_the_bucket(c):
    txn(c, "txn -b other\nput named 1\nput named 2 -b bank\ncommit")
    equal([quoit(c, "get", "named", "-b", name)[0] for name in ("other", "bank")], [b"1", b"2"])


def catches(p, number):
    caught = re.search(r"SigCgt:\s*(\w+)", Path(f"/proc/{p.pid}/status").read_text())[1]
    return int(caught, 16) >> (number - 1) & 1


def an_input_that_a_signal_cuts_short_commits_nothing(c):
    with start(c.clients[0]) as p:
        p.stdin.write(b"put first 1\n")
        p.stdin.flush()
        wait_until("it reads", lambda: catches(p, signal.SIGTERM))
        p.send_signal(signal.SIGINT)
        has(ended(p, *p.communicate(timeout=START_S), INTERRUPTED)[1], "nothing was written")
    is_absent(c, "first")


def a_terminal_gets_a_hint_and_ctrl_d_commits(c):
    with Terminal(command(c.clients[0], "txn")) as t:
        t.until(b"Ctrl-D commits")
        t.type("put typed \\x1b[2J\nget typed\n" + CTRL_D)
        has(t.until(b"committed 2 items"), "typed\t\\x1b[2J")
        t.ends(0)


def a_commit_whose_output_fails_is_told_as_done(c):
    reader, writer = os.pipe()
    os.close(reader)
    with open("/dev/full", "wb") as full, open(writer, "wb") as closed:
        for output in full, closed:
            has(txn(c, "add printed 1", stdout=output, code=LOST)[1], "DONE")
        txn(c, "get printed", stdout=full, code=ERROR)
    equal(quoit(c, "get", "printed")[0], b"2")


def signals_that_end_the_printing_do_not_deny_the_commit(c):
    def has_ended():
        p.send_signal(signal.SIGINT)
        return p.poll() is not None
    skip_if(sanitizer_of(QUOIT) == "tsan", "TSan holds a signal back until the blocked write ends")
    quoit(c, "put", "wide", "-", lines=b"w" * (2 << 20))  # more than a pipe holds
    with start(c.clients[0]) as p:
        p.stdin.write(b"add unread 1\nget wide")
        p.stdin.close()
        check(p.stdout.read(1), "it prints")
        wait_until("the signals end it", has_ended)
        equal(p.returncode, LOST)
    equal(quoit(c, "get", "unread")[0], b"1")


def names_of(told, prefix=""):
    names = {prefix + name for name in told}
    for item in told.get("items") or []:
        names |= names_of(item, "items[].")
    return names | ({"refused.reason"} if "reason" in told.get("refused", {}) else set())


def the_json_is_what_the_page_says_and_has_versions_for_a_check(c):
    def told(lines, code=0):
        return json.loads(txn(c, lines, "-o", "json", code=code)[0])
    done = told("put j 1 --sort s --ttl 1h\nput j 2 --sort s --get\nget j --sort s\nget j")
    equal([(i["line"], i["verb"], i.get("value"), i.get("old_value"), i["existed"])
           for i in done["items"][1:]],
          [(2, "put", None, "1", True), (3, "get", "2", None, True), (4, "get", None, None, False)])
    version = told("get j --sort s")["items"][0]["version"]
    equal(done["items"][1]["version"], version)
    again = f"check j --sort s --if-version {version}\nput j 3 --sort s --ttl 1h"
    timed = told(again)
    refused = told(again, REFUSED)
    equal((refused["outcome"], refused["refused"]["line"], refused["refused"]["version"]),
          ("refused", 1, timed["items"][1]["version"]))
    equal(names_of(done) | names_of(timed) | names_of(refused) | {"ticket"},
          set(documented(SOURCE, "Transactions")))


def single_writes_take_if_at_least(c):
    equal(quoit(c, "add", "stock", "3", "--if-at-least", "0")[0], b"3\n")
    has(quoit(c, "add", "stock", "-4", "--if-at-least", "4", code=REFUSED)[1], "is below 4")
    quoit(c, "put", "stock", "-2", "--if-at-least", "3")
    quoit(c, "del", "stock", "--if-at-least", "-1", code=REFUSED)
    quoit(c, "del", "stock", "--if-at-least", "-2")
    has(quoit(c, "del", "k", "-b", "default", "--if-at-least", "1", code=ERROR)[1],
        "--if-at-least needs a strong bucket")


class Relay:
    """Stands before the node. It keeps a transaction's "request" or "answer" for ever, or ends the
    connection in place of the "first answer"."""

    def __init__(self, c, loses):
        self.node, self.loses, self.has_lost = ("127.0.0.1", c.clients[0]), loses, threading.Event()
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self):
        while True:
            client = self.listener.accept()[0]
            with client, socket.create_connection(self.node) as node, contextlib.suppress(OSError):
                self.relay(client, node)

    def relay(self, client, node):
        while True:
            source = select.select([client, node], [], [])[0][0]
            if not (header := source.recv(4, socket.MSG_WAITALL)):
                return
            body = source.recv(struct.unpack(">I", header)[0], socket.MSG_WAITALL)
            kind, message = ("answer", PB.Response) if source is node else ("request", PB.Request)
            is_txn = message.FromString(body).HasField("txn")
            if is_txn and self.loses == "first " + kind and not self.has_lost.is_set():
                self.has_lost.set()
                return
            if is_txn and self.loses == kind:
                self.has_lost.set()
            else:
                (client if source is node else node).sendall(frame(body))


def interrupted(c, loses, lines, number, code, *args):
    relay = Relay(c, loses)
    with start(relay.port, *args) as p:
        p.stdin.write(lines)
        p.stdin.close()
        check(relay.has_lost.wait(START_S), "the transaction was sent")
        p.send_signal(number)
        p.send_signal(number)  # as timeout(1) does
        p.wait(START_S)
        return ended(p, p.stdout.read(), p.stderr.read(), code)


def after_a_signal_the_ticket_tells_that_it_was_done(c):
    out, err = interrupted(c, "answer", b"add paid 1", signal.SIGINT, UNKNOWN)
    equal(out, b"")
    has(err, "interrupted. OUTCOME UNKNOWN")
    ask = err.rpartition(": quoit ")[2].split()
    equal(quoit(c, *ask)[0], b"done\n")
    equal(quoit(c, "get", "paid")[0], b"1")
    has(quoit(c, *ask, port=free_port(), code=UNKNOWN)[1], "still UNKNOWN")


def the_ticket_finds_a_decision_that_is_not_on_the_shared_ring(_):
    with rig.cluster(4, monitors=True) as c:
        c.run("admin tag n0 eu tag n1 eu tag n2 eu --yes")
        c.create("bank --kind strong --by range --on eu")
        after_a_signal_the_ticket_tells_that_it_was_done(c)
        equal(c.total("quoit_bucket_partitions", [0]), 1, "partitions that users see")


def after_a_signal_the_ticket_tells_that_it_was_not_done(c):
    told = json.loads(interrupted(c, "request", b"put first 1", signal.SIGTERM, UNKNOWN,
                                  "-o", "json")[0])
    equal(told["outcome"], "unknown")
    equal(json.loads(txn(c, "", "--outcome", told["ticket"], "-o", "json", code=NOT_DONE)[0]),
          {"outcome": "not_done"})
    is_absent(c, "first")


def a_hangup_gives_a_ticket_unless_it_is_ignored(c):
    before = signal.signal(signal.SIGHUP, signal.SIG_DFL)
    has(interrupted(c, "request", b"put first 1", signal.SIGHUP, UNKNOWN)[1], "txn --outcome ")
    relay = Relay(c, "request")
    signal.signal(signal.SIGHUP, signal.SIG_IGN)
    with start(relay.port) as p:
        signal.signal(signal.SIGHUP, before)
        p.stdin.write(b"put first 1")
        p.stdin.close()
        was_sent, is_caught = relay.has_lost.wait(START_S), catches(p, signal.SIGHUP)
        p.kill()
    equal((was_sent, is_caught), (True, 0))


def a_repeat_that_fails_is_told_in_words_and_denies_no_write(c):
    buckets = PB.BucketResult(buckets=[{"id": 2, "name": b"bank", "kind": 1}])
    answers = itertools.chain([PB.Error(code=UNKNOWN_OUTCOME_CODE, retryable=True)],
                              itertools.repeat(PB.Error(code=REFUSED_CODE)))
    with FakeNode(PB, {"bucket": lambda _: buckets, "txn": lambda _: next(answers)}) as node:
        has(txn(c, "add k 1", port=node.address.rpartition(":")[2], code=UNKNOWN)[1],
            "the retry failed with REFUSED: refused by a safety check. OUTCOME UNKNOWN")


def an_interrupted_read_has_no_ticket(c):
    equal(interrupted(c, "answer", b"get k", signal.SIGINT, INTERRUPTED),
          (b"", "quoit: txn: interrupted; nothing was written."))


def a_timeout_that_leaves_no_doubt_is_no_unknown_outcome(c):
    late = PB.Error(code=DEADLINE_CODE, text=b"too late")
    buckets = PB.BucketResult(buckets=[{"id": 2, "name": b"bank", "kind": 1}])
    for found, lines in (late, "add k 1"), (buckets, "get k"):
        with FakeNode(PB, {"bucket": lambda _: found, "txn": lambda _: late}) as node:
            has(txn(c, lines, port=node.address.rpartition(":")[2], code=ERROR)[1], "no answer in")


def a_lost_answer_is_done_once_and_loses_only_the_values(c):
    out, err = txn(c, "add once 1\nadd twice 2", port=Relay(c, "first answer").port, code=LOST)
    equal(out, b"")
    has(err, "DONE")
    equal(txn(c, "put blind 1 --if-absent", port=Relay(c, "first answer").port), (b"", ""))
    equal(txn(c, "get once twice blind")[0], b"once\t1\ntwice\t2\nblind\t1\n")


def shell(c, **env):
    t = Terminal(command(c.clients[0]), **env)
    t.until(PROMPT)
    return t


def collect(t, line, prompt):
    t.type(line + "\r")
    shown = t.until(rb"\n127\.0\.0\.1:\d+/" + prompt.encode() + b"> ")
    return re.sub(r"\033\[\d+G", "", shown)  # Tab sets the cursor


def the_shell_collects_lines_until_commit(c):
    history = Path(SCRATCH.name, "history")
    with shell(c, QUOIT_HISTORY=history) as t:
        has(t.enter("commit"), "no transaction is open")
        has(collect(t, "txn -b other", "other txn 1"), "until `commit`")
        collect(t, "add typed 2", "other txn 2")
        has(collect(t, "help txn", "other txn 2"), "Usage: quoit txn")
        t.type("put half" + CTRL_C)
        t.until(rb"\n127\.0\.0\.1:\d+/other txn 2> ")
        has(collect(t, "che\ttyped --if-at\t2", "other txn 3"), "check typed --if-at-least 2")
        collect(t, UP + UP + UP, "other txn 4")
        quoit(c, "get", "-b", "other", "typed", code=3)
        equal(t.enter("COMMIT"), "typed\t2\ntyped\t4\nquoit: txn: committed 3 items")
        collect(t, "txn", "bank txn 1")
        collect(t, "put first 1", "bank txn 2")
        has(t.enter("discard"), "nothing was sent")
    equal(history.read_text(), "txn -b other\ntxn\n")
    is_absent(c, "first")


def a_paste_with_a_mistake_commits_nothing(c):
    with shell(c) as t:
        for begin, wrong in [("txn", "ad k 1"), ("txn", "get k | cat"), ("txn", "use other"),
                             ("txn", "txn"), ("txn --tpyo", ""), ("txn -o table", "")]:
            t.type(f"{begin}\rput first 1\r{wrong}\rput first 2\rcommit\r")
            shown = t.until(PROMPT)
            has(shown, "txn failed> ")
            has(shown, "not committed")
        t.type("txn bank\rput first 1\rcommit\r")
        has(t.until(PROMPT), "were not run")
    is_absent(c, "first")


def a_paste_that_begins_with_another_word_for_txn_runs_nothing(c):
    with shell(c) as t:
        for begin, end in [("begin", "commit"), ("MULTI", "discard"), ("tnx -b bank", "rollback"),
                           ("BEGIN;", "ROLLBACK"), ("start transaction", "commit")]:
            t.type(f"{begin}\rput first 1\r{end}\r")
            shown = t.until(PROMPT)
            has(shown, "txn failed> ")
            has(shown, "nothing was sent")
        has(t.enter("gte first"), "did you mean get?")
    is_absent(c, "first")


def the_end_of_the_shell_discards_and_says_so(c):
    with shell(c) as t:
        collect(t, "txn", "bank txn 1")
        collect(t, "put first 1", "bank txn 2")
        t.type(CTRL_D)
        t.until(b"discarded; nothing was sent")
        t.ends(0)
    is_absent(c, "first")


TESTS = [each_verb_does_what_its_command_does,
         an_absent_key_differs_from_an_empty_value_and_any_bytes_fit_a_line,
         a_refusal_names_line_key_and_reason_and_writes_nothing,
         a_mistake_names_its_line_before_anything_is_sent,
         a_wrong_command_line_or_no_line_is_refused,
         what_the_cluster_refuses_names_its_line_and_the_cure, files_are_read_as_people_save_them,
         lines_behind_txn_need_their_commit, an_input_that_a_signal_cuts_short_commits_nothing,
         a_terminal_gets_a_hint_and_ctrl_d_commits, a_commit_whose_output_fails_is_told_as_done,
         signals_that_end_the_printing_do_not_deny_the_commit,
         the_json_is_what_the_page_says_and_has_versions_for_a_check,
         single_writes_take_if_at_least, after_a_signal_the_ticket_tells_that_it_was_done,
         after_a_signal_the_ticket_tells_that_it_was_not_done, an_interrupted_read_has_no_ticket,
         the_ticket_finds_a_decision_that_is_not_on_the_shared_ring,
         a_lost_answer_is_done_once_and_loses_only_the_values,
         a_timeout_that_leaves_no_doubt_is_no_unknown_outcome,
         the_shell_collects_lines_until_commit, a_paste_with_a_mistake_commits_nothing,
         a_paste_that_begins_with_another_word_for_txn_runs_nothing,
         a_value_that_is_too_large_is_told_with_line_key_and_limit,
         the_line_txn_may_name_the_bucket, a_hangup_gives_a_ticket_unless_it_is_ignored,
         a_repeat_that_fails_is_told_in_words_and_denies_no_write,
         the_end_of_the_shell_discards_and_says_so]

if __name__ == "__main__":
    with rig.cluster(1) as shared:
        for bucket in "bank", "other":
            quoit(shared, "admin", "bucket", "create", bucket, "--kind", "strong")
        sys.exit(run_all(chosen(TESTS, sys.argv[5:]), shared))
