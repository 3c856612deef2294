#!/usr/bin/python3
"""What a node serves to a browser, and to whom; without a browser. In a network namespace.

    test_page_api.py QUOITD QUOIT PROTO_DIR [CASE...]       prints TAP
"""

import contextlib
import http.client
import json
import re
import signal
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import rig
from doors import MONITOR, OUTSIDE, READ, WRITE, code_of, grant
from harness import START_S, Skip, check, chosen, equal, free_ports, has, run_all, wait_until
from processes import suspend
from rig.users import hashed
from watched import NO_NETWORK, SECRET, Watched, basic, says

LOOPBACK = "127.0.0.1"
ACTIVITY = "/api/activity?parts=keys,partitions,buckets,users,findings,slow,history"
APIS = ["/api/status", "/api/ring", ACTIVITY]
# Every key and bound of these tests has this word in it.
PRIVATE = "private"
KEYS = [f"a-{PRIVATE}", f"z-{PRIVATE}"]
BOUNDS = f"a-{PRIVATE}-1,a-{PRIVATE}-2,m-{PRIVATE}"
STACK = contextlib.ExitStack()
MADE = {}


class Plain(rig.Cluster):
    def __init__(self, n=1, monitors_at=LOOPBACK, clients_at=LOOPBACK, more=()):
        if NO_NETWORK:
            raise Skip(NO_NETWORK)
        super().__init__(n, host=clients_at, more=more)
        self.monitors = [(monitors_at, port) for port in free_ports(n + 1)]

    def options(self, i):
        return ["--insecure", "--http-listen", "%s:%d" % self.monitors[i]]


def ask(conn, path, login=None, method="GET", **headers):
    conn.request(method, path, headers={**headers, "Authorization": basic(login)} if login
                 else headers)
    answer = conn.getresponse()
    return answer.status, answer.read().decode(), answer.headers


def connect(c, i=0):
    return contextlib.closing(http.client.HTTPConnection(*c.monitors[i], timeout=START_S))


def plainly(c, path, i=0, **options):
    with connect(c, i) as conn:
        return ask(conn, path, **options)


def told(answer):
    equal(answer[0], 200, f"status with `{answer[1][:300]}`")
    return json.loads(answer[1])


def run(c, line):
    p = c.quoit(0, "--timeout", "60s", *line.split())
    equal(p.returncode, 0, f"`{line}` said {p.stdout + p.stderr!r}; exit code")
    return p.stdout


def with_orders(c, more=""):
    """Gives the cluster the range bucket `orders`, whose id is c.orders."""
    run(c, f"admin bucket create orders --by range --at {BOUNDS} {more}")
    c.orders = next(b["id"] for b in c.status(0)["buckets"] if b["bucket"] == "orders")
    epoch = c.epoch(0)
    wait_until("all know it", lambda: all(c.epoch(i) >= epoch for i in c.nodes(None)))
    return c


def plain():
    if "plain" not in MADE:
        MADE["plain"] = with_orders(STACK.enter_context(Plain(2)))
    return MADE["plain"]


def secure():
    """n0 speaks HTTPS, and plain HTTP for another hour; n1 is watched on loopback. A job has had
    bounds in its text, and a request was slow."""
    if "secure" not in MADE:
        until = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + 3600))
        c = Watched(2, more=["--plain-until", until, "--slow-request", "10ms"])
        c.monitors[1] = (LOOPBACK, c.monitors[1][1])
        STACK.enter_context(c)
        run(c, "admin tag n0 old --yes")
        run(c, "admin tag n1 new --yes")
        with_orders(c, "--on old --replicas 1")
        run(c, f"admin partitions pin orders --start m-{PRIVATE} --on new --yes")
        c.add_user("carol", grant(READ | WRITE))
        c.add_user("watcher", grant(MONITOR), password=SECRET)
        c.add_user("half", grant(MONITOR), grant(READ, c.orders, b"a-"), password=SECRET)
        c.add_user("owner", grant(MONITOR), grant(READ), password=SECRET)
        with c.client(0, "carol") as client:
            suspend(c.processes[1].pid, wait_until)
            code_of(client.get, KEYS[1].encode(), bucket=c.orders, deadline_ms=50)
            c.processes[1].send_signal(signal.SIGCONT)
        MADE["secure"] = c
    return MADE["secure"]


def everything(c, get):
    """Status, the ring of `orders` and its activity, at a time when both KEYS are hot."""
    seen = {}

    def are_hot():
        for key in KEYS * 10:
            client.put(key.encode(), b"v", bucket=c.orders)
        seen["activity"] = told(get(f"{ACTIVITY}&bucket={c.orders}"))
        return len(seen["activity"]["keys"]) == len(KEYS)
    with c.client(0, "carol") as client:
        wait_until("the keys are counted", are_hot)
    return {**seen, **told(get("/api/status")), "ring": told(get(f"/api/ring?bucket={c.orders}"))}


def hot_keys(seen):
    return sorted(key["key"] for key in seen["activity"]["keys"] if key.get("key"))


def lacks(seen, *words):
    for word in words:
        text = json.dumps(seen)
        check(word not in text, f"{word} is shown: {text[max(text.find(word) - 200, 0):][:400]}")


# ---- without TLS -----------------------------------------------------------------------------

def each_file_comes_with_the_rules_for_browsers():
    c = plain()
    index = plainly(c, "/")
    says(index, 200, "<title>")
    named = re.findall(r'(?:src|href)="([^"#]+)"', index[1])
    for path in ["/", *APIS, "/api/ring?bucket=x", *("/" + name for name in named)]:
        status, _, headers = plainly(c, path, Origin="http://other.example")
        equal(status, 400 if path.endswith("=x") else 200, f"status of {path}")
        policy = headers["Content-Security-Policy"]
        for rule in "default-src 'none'", "frame-ancestors 'none'", "require-trusted-types-for":
            has(policy, rule)
        equal(set(re.findall(r"'[^']*'|\S*[:*]\S*", policy)), {"'none'", "'self'", "'script'"})
        equal([headers[name] for name in ("X-Content-Type-Options", "Referrer-Policy",
                                          "Cache-Control", "Access-Control-Allow-Origin")],
              ["nosniff", "no-referrer", "no-store", None])
    says(plainly(c, "/meson.build"), 404, "the web console at /")


def the_page_is_only_read():
    for path in "/", *APIS:
        equal(plainly(plain(), path, method="HEAD")[:2], (200, ""))
        for method in "POST", "PUT", "DELETE", "OPTIONS":
            says(plainly(plain(), path, method=method), 405, "only GET and HEAD")


def on_loopback_only_its_names_open_the_page_and_any_name_the_rest():
    c = plain()
    for path in "/", *APIS:
        for host in "localhost", "LOCALHOST:9", "127.0.0.1:8080", "127.8.0.1", "[::1]:7402":
            equal(plainly(c, path, Host=host)[0], 200, f"status of {path} at {host}")
        for host in ["other.example", "localhost.example:7402", "127.0.0.1.example", OUTSIDE, "",
                     "localhost:1@other.example"]:
            says(plainly(c, path, Host=host), 403, "open it as localhost")
    for path in "/metrics", "/healthz", "/readyz":
        answer = plainly(c, path, Host="other.example")
        equal((answer[0], answer[2]["Content-Security-Policy"]), (200, None), path)


def a_wrong_argument_is_refused_in_a_sentence():
    for query, words in [("parts=keys,all", "parts takes some of keys"), ("by=size", "by takes"),
                         ("limit=1001", "from 0 to 1000"), ("limit=-1", "limit takes a number"),
                         ("hour=2", "from 0 to 1"), ("bucket=", "bucket takes a number"),
                         ("bucket=" + "9" * 30, "bucket takes a number")]:
        says(plainly(plain(), "/api/activity?" + query), 400, words)
    for path in "/api/ring", "/api/activity":
        says(plainly(plain(), path + "?bucket=77"), 404, "no bucket has this id")


def without_tls_all_is_shown_as_the_command_tells_it():
    c = plain()
    seen = everything(c, lambda path: plainly(c, path, i=1))
    equal((seen["viewer"]["login"], seen["node"], hot_keys(seen)), ("none", "n1", KEYS))
    equal(seen["status"].keys(), c.status(1).keys() - {"vnodes"})
    ring = seen["ring"]
    equal([(keys, number, [ring["nodes"][i] for i in holders]) for keys, number, holders
           in zip(ring["keys"], ring["partitions"], ring["holders"])],
          [(p["keys"], p["partition"], p["nodes"])
           for p in json.loads(run(c, "admin partitions orders -o json"))["partitions"]])
    shared = told(plainly(c, "/api/ring?bucket=1"))
    equal((shared["bucket"], shared["keys"]), (0, None))
    equal([sorted(holders) for holders in shared["holders"]], [[0, 1]] * 64)


def many_browsers_at_once_are_all_answered():
    c = plain()

    def browse(_):
        with connect(c) as conn:
            return {ask(conn, path)[0] for path in APIS}
    with ThreadPoolExecutor(12) as pool:
        equal(list(pool.map(browse, range(12))), [{200}] * 12)


def a_candidate_says_so_and_then_its_job_is_shown():
    c = plain()
    c.join(c.add(), 0)
    c.wait_candidates(["n2"], [0])
    seen = told(plainly(c, "/api/status", i=2))
    equal(seen["status"], None)
    has(seen["not_ready"], "not ready: the node")
    says(plainly(c, "/api/ring", i=2), 503, "not ready: the node")
    with c.client(0) as admin:
        admin.plan(("add", "n2"), commit_epoch=admin.plan(("add", "n2")).epoch)
        admin.job("PAUSE")
    job, ring = told(plainly(c, "/api/status"))["job"], told(plainly(c, "/api/ring"))
    equal((job["asked"], job["state"]), ("add n2", "paused"))
    equal(round(job["fraction"] * job["slots"]), job["slots"] - job["slots_left"])
    equal({(source, ring["nodes"][to]) for _, source, to, _ in ring["moves"]}, {(None, "n2")})


def a_node_stops_while_browsers_wait_for_a_member_that_hangs():
    c = plain()
    del MADE["plain"]
    suspend(c.processes[1].pid, wait_until)
    with connect(c) as gone:
        gone.request("GET", ACTIVITY)
    equal({n["node"]: n["heard"] for n in told(plainly(c, ACTIVITY))["nodes"]}["n1"], False)
    with connect(c) as waiting:
        waiting.request("GET", ACTIVITY)
        c.stop([0])


def keys_are_shown_to_other_machines_only_if_clients_may_come_from_there():
    for clients_at, login, keys in (LOOPBACK, "elsewhere", []), (OUTSIDE, "none", KEYS):
        with Plain(monitors_at=OUTSIDE, clients_at=clients_at) as c:
            seen = everything(with_orders(c), lambda path: plainly(c, path, Host="n0.example"))
            equal((seen["viewer"]["login"], hot_keys(seen)), (login, keys))
            if not keys:
                lacks(seen, PRIVATE)
                has(seen["viewer"]["note"], "not the client port")


def allowed_hosts_apply_to_every_peer():
    for address in LOOPBACK, OUTSIDE:
        with Plain(monitors_at=address, more=["--allowed-hosts=a.example,B.example:8080"]) as c:
            for host in "a.example:7402", "b.EXAMPLE", "localhost", "127.0.0.1:7402":
                equal(plainly(c, "/api/status", Host=host)[0], 200, f"status at {host}")
            for host in "c.example", "a.example.org", OUTSIDE:
                says(plainly(c, "/api/status", Host=host), 403, "--allowed-hosts")
            equal(plainly(c, "/healthz", Host="c.example")[0], 200)


# ---- with TLS --------------------------------------------------------------------------------

def over_https_a_stranger_gets_the_files_and_is_asked_to_log_in_without_a_pop_up():
    c = secure()
    says(c.get(path="/"), 200, "<title>")
    for path in APIS:
        answer = c.get(path=path)
        says(answer, 401, "log in")
        check("Basic" not in answer[2]["WWW-Authenticate"], "the browser would ask by itself")
    says(c.get("carol", "/api/status"), 403, "carol lacks the monitor permission")
    c.wait_audit(who="carol", what="page", outcome="DENIED")
    equal([entry for entry in c.audit() if entry.get("what") == "page" and not entry["who"]], [])


def in_plain_text_there_are_figures_but_no_key_bound_or_user():
    c = secure()
    for i, login, password in (1, "offered", None), (0, "elsewhere", ("owner", SECRET)):
        seen = everything(c, lambda path: plainly(c, path, i, login=password))
        equal((seen["viewer"]["login"], seen["job"]["asked"]), (login, "pin ..."))
        check(seen["activity"]["total"]["writes_per_s"] > 0, "figures are shown")
        lacks(seen, PRIVATE, "carol", "root", "owner")
    says(plainly(c, "/api/status", 1, Host="other.example"), 403, "open it as localhost")


def plain_text_from_another_machine_checks_no_password():
    c = secure()
    before = c.metric("quoit_password_hashes_total")
    equal(plainly(c, "/api/status", login=("owner", "a guess"))[0], 200)
    equal(c.metric("quoit_password_hashes_total"), before)


def a_monitor_sees_users_and_keys_need_read():
    c = secure()
    watcher, half, owner = (everything(c, lambda path: c.get(path=path, login=(name, SECRET)))
                            for name in ("watcher", "half", "owner"))
    equal(watcher["viewer"], {"login": "user", "user": "watcher", "note": None})
    lacks(watcher, PRIVATE)
    has(json.dumps(watcher["activity"]["users"]), "carol")
    has(watcher["job"]["by"], "root@")
    lacks(half, f"m-{PRIVATE}", f"z-{PRIVATE}")
    equal(hot_keys(half), KEYS[:1])
    equal(half["ring"]["keys"], [*owner["ring"]["keys"][:2], None, None])
    equal(hot_keys(owner), KEYS)
    has(json.dumps(owner["activity"]["slow"]), KEYS[1])
    has(owner["job"]["asked"], f"m-{PRIVATE}")
    equal(owner["ring"]["tags"], ["old", "old", "old", "new"])


def a_certificate_logs_in_and_so_does_a_password_on_loopback():
    c = secure()
    equal(hot_keys(everything(c, lambda path: c.get("owner", path))), KEYS)
    equal(hot_keys(everything(c, lambda path: plainly(c, path, 1, login=("owner", SECRET)))), KEYS)
    says(plainly(c, "/api/status", 1, **{"Quoit-Login": "owner:a%20guess"}), 401, "is wrong")


def a_proxy_may_have_a_login_of_its_own():
    c = secure()

    def user(**headers):
        return told(plainly(c, "/api/status", 1, **headers))["viewer"]["user"]
    c.add_user("odd", grant(MONITOR), password="pä: 50%+")
    for header in "Bearer abc", basic(("proxy", "its password")), basic(("owner", "a guess")):
        equal(user(Authorization=header), None)
        equal(user(Authorization=header, **{"Quoit-Login": "odd:p%C3%A4%3A%2050%25%2B"}), "odd")
    equal(user(login=("owner", SECRET), **{"Quoit-Login": "none"}), None)
    says(plainly(c, "/api/status", 1, **{"Quoit-Login": "odd:" + "%" * 9000}), 401, "is wrong")
    equal(user(Cookie="; ".join(f"c{i}={'0' * 4280}" for i in range(7))), None)


def polling_hashes_once_audits_nothing_and_ends_with_the_right():
    c = secure()
    c.add_user("brief", roles=["monitor", "reader"], password=SECRET)
    before = c.metric("quoit_password_hashes_total")
    ring = f"/api/ring?bucket={c.orders}"
    with c.https() as conn:
        for path in APIS * 2:
            told(ask(conn, path, ("brief", SECRET)))
        equal(c.metric("quoit_password_hashes_total"), before + 1)
        says(ask(conn, ring, ("brief", SECRET)), 200, PRIVATE)
        run(c, "admin user revoke brief reader")
        lacks(told(ask(conn, ring, ("brief", SECRET))), PRIVATE)
        c.order("USER_PASSWORD", user={"name": b"brief", "password": hashed("another")})
        says(ask(conn, ring, ("brief", SECRET)), 401, "password is wrong")
        told(ask(conn, ring, ("brief", "another")))
        c.wait_audit(what="page as brief", outcome="LOGIN")
        equal([entry for entry in c.audit() if entry.get("who") == "brief"], [])
        run(c, "admin user drop brief --yes")
        says(ask(conn, ring, ("brief", "another")), 401, "password is wrong")


def an_address_that_guesses_is_blocked():
    c = secure()
    for i in range(10):
        says(c.get(path=ACTIVITY, login=("owner", f"guess {i}"), source="127.0.0.9"), 401, "wrong")
    says(c.get(path=ACTIVITY, login=("owner", SECRET), source="127.0.0.9"), 429, "in a minute")


def a_node_without_a_ring_says_so_to_anybody():
    c = Watched(2)
    STACK.push(c)
    c.start([0])
    wait_until("it listens", lambda: "monitors" in c.log(0))
    says(c.get(path="/"), 200, "<title>")
    seen = told(c.get(path="/api/status"))
    equal((seen["status"], seen["not_ready"]), (None, "not ready: the node belongs to no ring yet"))
    says(c.get(path=ACTIVITY), 503, "no ring yet")
    says(plainly(c, "/"), 400, "this port speaks HTTPS")


if __name__ == "__main__":
    TESTS = [each_file_comes_with_the_rules_for_browsers, the_page_is_only_read,
             on_loopback_only_its_names_open_the_page_and_any_name_the_rest,
             a_wrong_argument_is_refused_in_a_sentence,
             without_tls_all_is_shown_as_the_command_tells_it,
             many_browsers_at_once_are_all_answered,
             a_candidate_says_so_and_then_its_job_is_shown,
             a_node_stops_while_browsers_wait_for_a_member_that_hangs,
             keys_are_shown_to_other_machines_only_if_clients_may_come_from_there,
             allowed_hosts_apply_to_every_peer,
             over_https_a_stranger_gets_the_files_and_is_asked_to_log_in_without_a_pop_up,
             in_plain_text_there_are_figures_but_no_key_bound_or_user,
             plain_text_from_another_machine_checks_no_password,
             a_monitor_sees_users_and_keys_need_read,
             a_certificate_logs_in_and_so_does_a_password_on_loopback,
             a_proxy_may_have_a_login_of_its_own,
             polling_hashes_once_audits_nothing_and_ends_with_the_right,
             an_address_that_guesses_is_blocked, a_node_without_a_ring_says_so_to_anybody]
    with STACK:
        sys.exit(run_all(chosen(TESTS, sys.argv[4:])))
