#!/usr/bin/python3
"""The command with TLS, passwords and rights, against one node that has TLS.

    test_users.py QUOITD QUOIT PROTO_DIR        prints TAP
"""

import json
import os
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

import rig
from client import load_schemas
from fake_node import CUT, FakeNode
from harness import START_S, check, chosen, equal, has, run_all, wait_until
from rig.certificates import Authority
from terminal import CLEAN, CTRL_C, PROMPT, Terminal

QUOIT = Path(sys.argv[2]).resolve()
SCRATCH = tempfile.TemporaryDirectory(prefix="quoit-users-")
PB = load_schemas(sys.argv[3], SCRATCH.name)
ERROR, USAGE, NOT_FOUND, UNKNOWN, DENIED, REFUSED, PARTIAL = 1, 2, 3, 6, 7, 9, 10
LEVEL_LOW_CODE = 37  # on the wire
MARK = "hunter"  # in every password of this file
PASSWORD, OTHER = f"{MARK} zwö 1", f"{MARK}-other-2"


def file_with(content):
    fd, path = tempfile.mkstemp(dir=SCRATCH.name)
    os.write(fd, content if isinstance(content, bytes) else content.encode())
    os.close(fd)
    return path


def line(c, who):
    """who: the name in a certificate, a folder, None for no certificate, False for no TLS."""
    tls = [] if who is False else ["--tls", c.folder_of(who)]
    return [QUOIT, "-e", f"127.0.0.1:{c.clients[0]}", "-t", "60s", *tls]


def quoit(c, *args, who="root", ok=0, stdin="", env=None, **options):
    """Runs without a terminal. Whatever it prints has no password."""
    p = subprocess.run([*line(c, who), *args], capture_output=True, encoding="utf-8", input=stdin,
                       timeout=START_S, env={**CLEAN, **(env or {})}, start_new_session=True,
                       **options)
    equal(p.returncode, ok, f"exit code of {args}, which says {p.stderr!r}")
    check(MARK not in p.stdout + p.stderr, f"{args} shows a password: {p.stdout}{p.stderr}")
    return p


def as_json(c, *args, **options):
    return json.loads(quoit(c, *args, "-o", "json", **options).stdout)


def login(name, password=PASSWORD):
    return ["--user", name, "--password-file", file_with(password + "\n")]


def with_password(c, name, role="writer"):
    quoit(c, "admin", "user", "add", name, "--role", role, "--new-password-file",
          file_with(PASSWORD))


def with_grant(c, name, *grant):
    quoit(c, "admin", "role", "add", name, *grant)
    quoit(c, "admin", "user", "add", name, "--role", name)


def user_of(c, name):
    return next((u for u in as_json(c, "admin", "user")["users"] if u["user"] == name), None)


def grants_of(c, name):
    role = next(r for r in as_json(c, "admin", "role")["roles"] if r["role"] == name)
    return {(",".join(g["rights"]), g["bucket"], g.get("prefix", g.get("prefix_b64")))
            for g in role["grants"]}


# ---- logging in ----


def a_password_comes_from_a_file_or_a_descriptor(c):
    with_password(c, "filer")
    for saved in (PASSWORD + "\r\n").encode("utf-8-sig"), (PASSWORD + "\r\n").encode("utf-16"):
        told = as_json(c, "whoami", "--user", "filer", "--password-file", file_with(saved),
                       who=None)
        equal((told["user"], told["by"]), ("filer", "password"))
    env = {"QUOIT_TLS": str(c.folder_of(None)), "QUOIT_USER": "filer",
           "QUOIT_PASSWORD_FILE": file_with(PASSWORD)}
    has(quoit(c, "whoami", who=False, env=env).stdout, "You are filer, logged in by password.")
    env["QUOIT_PASSWORD_FILE"] = "/nowhere"
    quoit(c, "put", "-", "--password-fd", "0", who=False, env=env, stdin=f"{PASSWORD}\nfd\t1\n")
    equal(quoit(c, "get", "fd").stdout, "1")
    has(quoit(c, "whoami", *login("filer")).stdout, "You are filer")  # not the certificate's root


def a_password_is_never_an_argument_or_a_variable(c):
    for args, sentence in [
            (["get", "k", "--user", "ann", "--password", PASSWORD], "others see a command line"),
            (["get", "k", f"--password={PASSWORD}"], "--password-file FILE"),
            (["get", "k", "--user", f"ann:{MARK}"], "is never given on the command line"),
            (["get", "k", "--user", "ann", "--password-file", MARK], "takes the name of a file"),
            (["get", "k", "--user", "ann", "--password-fd", MARK], "number of a descriptor"),
            (["get", "k", "--user", "ann", "--password-fd", "3"], "is not open"),
            (["get", "k", "--user", "ann"], "QUOIT_PASSWORD is not read"),
            (["get", "k", "--user", "ann", "--password-fd", "0"], "the line is empty"),
            (["get", "k", *login("ann"), "--password-fd", "0"], "not both"),
            (["get", "k", "--password-fd", "0"], "needs its user"),
            (["get", "k", "--user", "root"], "root has no password"),
            (["get", "k", "--tls", ""], "--tls is empty"),
            (["get", "k", "--tls", SCRATCH.name], "ca.crt"),
            (["admin", "user", "add", "ann", MARK], "is never given on the command line"),
            (["admin", "user", "password", "ann", MARK], "is never given on the command line"),
            (["admin", "user", "password", "ann"], "no terminal to ask for the new password"),
            (["admin", "user", "add", "ann", "--new-password-file", file_with(MARK)], "too short"),
            (["admin", "user", "add", "ann", "--new-password-file", file_with("")], "empty")]:
        has(quoit(c, *args, ok=USAGE, env={"QUOIT_PASSWORD": PASSWORD}).stderr, sentence)


VERBS = [["get", "k"], ["get", "a", "b"], ["put", "k", "v"], ["put", "-"], ["del", "k"],
         ["del", "k", "--all"], ["del", "--prefix", "k", "--yes"], ["scan", "k"], ["ls"], ["count"],
         ["ttl", "k"], ["expire", "k", "1h"], ["persist", "k"], ["add", "k", "1"],
         ["patch", "k", "{}"],
         ["lock", "k", "--", "true"], ["import", "-"], ["export"], ["bench", "--clients", "1"]]
ADMIN_VERBS = [["admin", *words.split()] for words in (
    "status", "jobs", "job", "job watch", "job pause", "upgrade", "recover", "balance --dry-run",
    "bucket create x", "bucket set vault --ttl 1h", "bucket drop vault --yes", "user list",
    "user add x", "user grant x admin", "user drop x --yes", "role list", "role add x")]


def whoever_is_not_logged_in_gets_exit_7_from_every_verb(c):
    for args in VERBS + ADMIN_VERBS + [["where", "k"], ["whoami"], ["admin", "bucket"]]:
        has(quoit(c, *args, who=None, ok=DENIED, stdin="k\tv\n").stderr, "--user and a password")
    has(quoit(c, "ping", who=None).stdout, "serving")
    for args in ["ping"], ["get", "k"], ["ls"]:
        has(quoit(c, *args, who=False, ok=DENIED).stderr, "QUOIT_TLS")
    has(quoit(c, "get", "k", who=Authority(SCRATCH.name).user("root"), ok=DENIED).stderr, "get k")


def a_user_without_rights_gets_exit_7_once(c):
    quoit(c, "admin", "user", "add", "idle")
    lines = "".join(f"k{i}\tv\n" for i in range(3000))
    for args in VERBS + ADMIN_VERBS:
        said = quoit(c, *args, who="idle", ok=DENIED, stdin=lines, env={"QUOIT_BUCKET": "vault"})
        has(said.stderr, "quoit whoami")
        equal(said.stderr.count("whoami"), 1, f"advice in {said.stderr}")
        check("UNKNOWN" not in said.stderr, said.stderr)
    has(quoit(c, "put", "-", who="idle", ok=DENIED, stdin=lines).stderr, "stopped after line")
    has(quoit(c, "whoami", who="idle").stdout, "no role")
    has(quoit(c, "where", "k", who="idle").stdout, "n0")


def a_wrong_password_is_exit_7_and_the_right_one_still_works(c):
    with_password(c, "typist")
    said = quoit(c, "put", "k", "v", *login("typist", OTHER), who=None, ok=DENIED).stderr
    has(said, "Nothing was written")
    has(said, "quoit admin user password")
    quoit(c, "put", "k", "v", *login("typist"), who=None)


def the_prompt_has_no_echo_and_restores_the_terminal(c):
    with_password(c, "asked")
    command = [*line(c, None), "--user", "asked", "whoami"]
    with Terminal(command) as t:
        t.until(rb"Password of asked: ")
        t.type(PASSWORD + "\r")
        check(MARK not in t.until(rb"You are asked"), "there is no echo")
        t.ends(0)
    with Terminal(command) as t:
        t.until(rb"Password of asked: ")
        check(not t.is_restored(), "the echo is off")
        t.type(MARK + CTRL_C)
        t.ends(-signal.SIGINT)


def a_new_password_is_typed_twice(c):
    def answer(command, *keys, shows, code):
        with Terminal(command) as t:
            for typed in keys:
                check(MARK not in t.until(rb"(of twice|again): "), "there is no echo")
                t.type(typed + "\r")
            check(MARK not in t.until(shows), "there is no echo")
            t.ends(code)
    add = [*line(c, "root"), "admin", "user", "add", "twice", "--ask-password"]
    answer(add, PASSWORD, OTHER, shows=rb"differ", code=USAGE)
    answer(add, "", shows=rb"empty", code=USAGE)
    equal(user_of(c, "twice"), None)
    answer(add, PASSWORD, PASSWORD, shows=rb"is ready", code=0)
    answer([*line(c, None), "--user", "twice", "admin", "user", "password"], PASSWORD, OTHER, OTHER,
           shows=rb"has a new password", code=0)
    quoit(c, "whoami", *login("twice", OTHER), who=None)
    quoit(c, "admin", "user", "password", "idle", "--none", *login("twice", OTHER), ok=DENIED)
    quoit(c, "admin", "user", "password", "twice", "--none")
    equal(user_of(c, "twice")["password"], False)
    quoit(c, "whoami", *login("twice", OTHER), who=None, ok=DENIED)


def the_shell_asks_once_and_keeps_no_secret(c):
    with_password(c, "sheller", "admin")
    history = Path(file_with(""))
    with Terminal([*line(c, None), "--user", "sheller"], QUOIT_HISTORY=history) as t:
        t.until(rb"Password of sheller: ")
        t.type(PASSWORD + "\r")
        check(MARK not in t.until(PROMPT), "there is no echo")
        has(t.enter("whoami"), "You are sheller")
        t.enter("use vault")
        has(t.enter("admin role add shelled read"), "the shell is in the bucket vault")
        has(t.enter("admin role add shelled read -b default --prefix a\\x00"), '"a\\x00"')
        for typed in f"get k --password {MARK}", f"admin user add x {MARK}", f"ls --user x:{MARK}":
            check(MARK not in t.enter(typed), f"the answer to {typed} has no password")
        t.type("whoami --user other\r")  # the shell's password is not for another user
        t.until(rb"Password of other: ")
        t.type(CTRL_C)
        t.until(PROMPT)
        has(t.enter("whoami"), "You are sheller")
    has(history.read_text(), "whoami\nuse vault\n")
    check(MARK not in history.read_text(), history.read_text())


def the_command_of_a_lock_does_not_get_the_descriptor(c):
    with_password(c, "locker")
    with open(file_with(PASSWORD), "rb") as f:
        fd = f.fileno()
        told = quoit(c, "lock", "-b", "vault", "door", "--user", "locker", "--", "sh", "-c",
                     "env; ls -l /proc/self/fd/", who=None, pass_fds=[fd],
                     env={"QUOIT_PASSWORD_FD": str(fd)}).stdout
        has(told, "QUOIT_LOCK=door")
        check(f.name not in told and "QUOIT_PASSWORD_FD" not in told, told)


# ---- users and roles ----


def users_are_added_changed_and_dropped(c):
    def user(*args, **options):
        return quoit(c, "admin", "user", *args, **options)
    has(user("add", "ann", "--role", "reader,monitor").stdout, "quoit cert user ann")
    has(user("grant", "ann", "writer").stdout, "has the role writer")
    user("revoke", "ann", "reader", "monitor")
    has(user("revoke", "ann", "reader", ok=NOT_FOUND).stderr, "no such role")
    has(user("grant", "ann", "wrter", ok=REFUSED).stderr, "wrter")
    user("limit", "ann", "20")
    equal(user_of(c, "ann"),
          {"user": "ann", "password": False, "connections": 20, "roles": ["writer"]})
    has(user("list").stdout, "ann no 20 writer")
    has(quoit(c, "whoami", who="ann").stdout, "writer read,write (all) (all)")
    equal(as_json(c, "admin", "user", "limit", "ann", "default")["action"], "limit")
    equal(user_of(c, "ann")["connections"], None)
    for args in (["limit", "ann", "0"], ["drop", "ann"], ["add", "b", "--role", "a", "--role", "b"],
                 ["grant", "ann", "reader", "-b", "vault"], ["grant", "ann"], ["add", "a/b"]):
        user(*args, ok=USAGE)
    user("drop", "root", "--yes", ok=REFUSED)
    user("drop", "ann", "--dry-run")
    with Terminal([*line(c, "root"), "admin", "user", "drop", "ann"]) as t:
        t.until(rb"Drop user ann\? \[y/N\] ")
        t.type("y\r")
        t.ends(0)
    quoit(c, "whoami", who="ann", ok=DENIED)
    user("drop", "ann", "--yes", ok=NOT_FOUND)


def a_grant_is_exactly_what_the_line_says(c):
    def role(*args, **options):
        return quoit(c, "admin", "role", *args, **options)
    in_vault = {"QUOIT_BUCKET": "vault"}
    role("add", "shop")
    has(role("grant", "shop", "read,write", "-b", "vault", "--prefix", "eu:").stdout,
        'read,write on the keys that begin with "eu:" in bucket vault')
    has(role("grant", "shop", "read", env=in_vault, ok=USAGE).stderr, "--all-buckets")
    has(role("grant", "shop", "read", "--all-buckets", env=in_vault).stdout, "in ALL buckets")
    role("grant", "shop", "write", "--prefix", "ff1b", "--hex", "-b", "default", env=in_vault)
    for args in (["raed"], ["read", "--prefix", ""], ["read", "-b", ""], ["monitor", "-b", "vault"],
                 ["admin", "--prefix", "a"], ["read", "--prefix", "a", "--prefix", "b"]):
        role("grant", "shop", *args, ok=USAGE)
    role("grant", "shop", "read", "-b", "nowhere", ok=NOT_FOUND)
    equal(grants_of(c, "shop"),
          {("read,write", "vault", "eu:"), ("read", None, ""), ("write", "default", "/xs=")})
    has(role("list").stdout, 'shop write default "\\xff\\x1b"')
    has(role("revoke", "shop", "write", "-b", "vault", ok=REFUSED).stderr, "another bucket or")
    has(role("revoke", "shop", "monitor", ok=NOT_FOUND).stderr, "nothing was changed")
    has(role("revoke", "shop", "read", "-b", "vault", "--prefix", "eu:").stdout,
        "shop read (all) (all)")
    check(("write", "vault", "eu:") in grants_of(c, "shop"), "the other right of the grant stays")
    role("grant", "reader", "write", ok=REFUSED)
    quoit(c, "admin", "user", "add", "clerk", "--role", "shop")
    has(role("drop", "shop", "--yes", ok=REFUSED).stderr, "1 user has this role")
    quoit(c, "admin", "user", "revoke", "clerk", "shop", "reader", ok=PARTIAL)
    role("drop", "shop", "--yes")
    role("drop", "shop", "--yes", ok=NOT_FOUND)


def a_user_of_a_prefix_works_with_every_data_verb(c):
    def eu(*args, **options):
        return quoit(c, "-b", "eu", *args, who="eu", **options)
    quoit(c, "admin", "bucket", "create", "eu", "--kind", "strong")
    with_grant(c, "eu", "read,write", "-b", "eu", "--prefix", "eu:")
    quoit(c, "-b", "eu", "put", "us:1", "theirs")
    for words in ("put eu:1 5", "add eu:1 1", "expire eu:1 1h", "ttl eu:1", "persist eu:1",
                  "put eu:2 v --sort s", "scan eu:2", "del eu:2 --all", "where eu:1",
                  "patch eu:5 --increment n=1 --upsert", "del eu:5 --where n=1",
                  "lock eu:lock -- true", "del eu:3 eu:4"):
        eu(*words.split())
        if not words.startswith("where"):
            eu(*words.replace("eu:", "us:").split(), ok=DENIED)
    equal([eu(verb).stdout for verb in ("ls", "count", "export")], ["eu:1\n", "1\n", "eu:1\t6\n"])
    has(eu("export", "-q").stderr, "only the keys that you may read")
    told = eu("get", "eu:1", "us:1", "-o", "jsonl", ok=PARTIAL).stdout.splitlines()
    equal([json.loads(one).get("error") for one in told], [None, "DENIED"])
    foreign = "".join(f"us:{i}\tv\n" for i in range(1100))
    for verb in "put", "import":
        eu(verb, "-", stdin=foreign + f"eu:{verb}\tv\n", ok=PARTIAL)
        equal(eu("get", f"eu:{verb}").stdout, "v")
        eu(verb, "-", stdin="us:1\tv\n", ok=DENIED)
    # With --rate every operation of the schedule is counted, however late a busy machine starts it.
    bench = "bench --keys 9 --clients 2 --rate 200 --duration 50ms --warmup 0 --write cas".split()
    eu(*bench, "--prefix", "eu:b")
    eu(*bench, "--prefix", "us:b", "--no-load", ok=DENIED)
    eu("del", "--prefix", "eu:", "--yes")
    equal(quoit(c, "-b", "eu", "export").stdout, "us:1\ttheirs\n")


def a_user_who_may_only_write_imports(c):
    with_grant(c, "feeder", "write", "-b", "default")
    for args in ["import", "-"], ["put", "-"], ["put", "fed", "v"], ["del", "fed"]:
        quoit(c, *args, who="feeder", stdin="fed\tv\n")
    quoit(c, "get", "fed", who="feeder", ok=DENIED)


def the_admin_of_one_bucket_sets_and_drops_it(c):
    quoit(c, "admin", "bucket", "create", "own")
    with_grant(c, "owner", "admin", "-b", "own")
    quoit(c, "admin", "bucket", "set", "own", "--ttl", "1h", who="owner")
    told = as_json(c, "admin", "bucket", "show", "own", who="owner")
    equal((told["ttl_ms"], told["records"], told["disk_bytes"]), (3600000, None, None))
    quoit(c, "admin", "bucket", "set", "vault", "--ttl", "1h", who="owner", ok=DENIED)
    quoit(c, "admin", "bucket", "drop", "own", "--yes", who="owner")


def completion_logs_in_and_never_asks(c):
    script = file_with(subprocess.run(
        [sys.executable, Path(__file__).resolve().parents[3] / "docs/man/gen_docs.py", QUOIT,
         "bash"],
        capture_output=True, check=True).stdout)

    def offers(who, words):
        typed = " ".join(map(str, line(c, who))) + " " + words
        with Terminal(["bash", "-c", 'source "$0"; COMP_LINE=$1 COMP_POINT=${#1}; _quoit; '
                       'echo "<${COMPREPLY[*]}>"', script, typed]) as t:
            shown = t.until(rb">|Password")
            check("Password" not in shown, shown)
            t.ends(0)
        return shown.strip()
    equal(offers("root", "admin user pa"), "<password>")
    # The script gives the node one second, which a busy machine may need.
    wait_until("a role is offered", lambda: offers("root", "admin user grant x wri") == "<writer>")
    equal(offers(None, "--user ann admin user drop ro"), "<>")


def a_node_without_tls_says_that_nobody_has_to_log_in(_):
    with rig.cluster(1) as plain:
        has(quoit(plain, "whoami", who=False).stdout, "Nobody is logged in")
        has(quoit(plain, "admin", "user", "add", "ann", "--role", "reader", "--new-password-file",
                  file_with(PASSWORD), who=False).stderr,
            "accepts plain text, so nobody has to log in there")
        quoit(plain, "put", "k", "v", *login("ann"), who=False, ok=DENIED)
        quoit(plain, "put", "k", "v", "--tls", Authority(SCRATCH.name).user("root"), who=False,
              ok=DENIED)
        quoit(plain, "get", "k", *login("ann"), who=False, ok=NOT_FOUND)


def the_list_has_revoked_keys_and_open_tokens(c):
    with c.client(0) as root:
        root.access("KEY_REVOKE", revoked={"key": bytes(range(32)), "name": b"user gone",
                                           "expires_ms": 4102444800000})
        root.access("TOKEN_ADD", token={"lock": bytes(range(32)), "name": b"n7", "parcel": b"x"})
    shown = quoit(c, "admin", "user").stdout
    has(shown, "0001020304050607 2100-01-01T00:00:00.000Z user gone")
    has(shown.partition("JOIN TOKEN")[2], "n7")
    told = as_json(c, "admin", "user")
    equal([key["fingerprint"] for key in told["revoked"]], [bytes(range(32)).hex()])
    equal([(token["node"], token["used"]) for token in told["tokens"]], [("n7", False)])


def an_old_cluster_and_a_lost_answer_are_told(c):
    low = PB.Error(code=LEVEL_LOW_CODE, text=b"run `quoit admin upgrade 4`")
    for answers, words, code, sentence in [
            ({}, "whoami", ERROR, "older quoitd"), ({}, "admin user list", ERROR, "older quoitd"),
            ({"access": lambda _: low}, "admin role add r", REFUSED, "quoit admin upgrade 4"),
            ({"access": lambda _: CUT}, "admin user add u", UNKNOWN, "OUTCOME UNKNOWN")]:
        with FakeNode(PB, answers) as node:
            has(quoit(c, "-e", node.address, *words.split(), who=False, ok=code).stderr, sentence)


def the_log_has_no_password(c):
    check(MARK not in c.log(0), c.log(0))


TESTS = [a_password_comes_from_a_file_or_a_descriptor,
         a_password_is_never_an_argument_or_a_variable,
         whoever_is_not_logged_in_gets_exit_7_from_every_verb,
         a_user_without_rights_gets_exit_7_once,
         a_wrong_password_is_exit_7_and_the_right_one_still_works,
         the_prompt_has_no_echo_and_restores_the_terminal, a_new_password_is_typed_twice,
         the_shell_asks_once_and_keeps_no_secret, the_command_of_a_lock_does_not_get_the_descriptor,
         users_are_added_changed_and_dropped, a_grant_is_exactly_what_the_line_says,
         a_user_of_a_prefix_works_with_every_data_verb, a_user_who_may_only_write_imports,
         the_admin_of_one_bucket_sets_and_drops_it,
         completion_logs_in_and_never_asks, a_node_without_tls_says_that_nobody_has_to_log_in,
         the_list_has_revoked_keys_and_open_tokens, an_old_cluster_and_a_lost_answer_are_told,
         the_log_has_no_password]

if __name__ == "__main__":
    with rig.cluster(1, tls=True) as shared:
        quoit(shared, "admin", "bucket", "create", "vault", "--kind", "strong")
        sys.exit(run_all(chosen(TESTS, sys.argv[4:]), shared))
