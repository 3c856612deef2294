#!/usr/bin/python3
"""A default handle connects to each worker of a real node, and never keeps other clients out. The
handle's own rules are in tests/unit/client/test_client_workers.c.

    test_worker_connections.py QUOITD QUOIT [CASE...]       prints TAP
"""

import contextlib
import json
import resource
import signal
import subprocess
import sys

import rig
from client import QuoitError
from doors import code_of
from harness import START_S, check, equal, main, wait_until
from rig.folders import scratch

WORKERS = 4
CONNECTIONS_MAX = 16
TOO_MANY_CONNECTIONS, SHUTTING_DOWN = 10, 20
ENOUGH = 2000  # requests: several times what a handle needs to want all connections


def node(n=1, **options):
    config = scratch() / "few.yaml"
    config.write_text(f"max-connections: {CONNECTIONS_MAX}\n")
    return rig.cluster(n, workers=WORKERS, config=config, **options)


class Load:
    """One handle that puts and gets while its `with` lasts, and must see no error."""

    def __init__(self, c, *options, connections="auto", clients="1", pace=("--rate", "4000"),
                 user="root", **popen):
        self.watcher = c.client()
        self.watcher.hello()
        tls = ["--tls", c.folder_of(user)] if c.authority else []
        self.bench = subprocess.Popen(
            [c.command, "-e", c.address(0), *tls, "bench", "--connections", connections,
             "--clients", clients, "--threads", "1", "--keys", "500", "--no-load", "--warmup", "0s",
             "--duration", "10m", *pace, "-o", "json", *options],
            stdout=subprocess.PIPE, env=rig.ENV, **popen)

    def connections(self):
        told = self.watcher.call(activity={"parts": self.watcher.pb.ACTIVITY_CLIENTS, "limit": 99})
        return [x for x in told.clients if x.software.startswith(b"quoit ")]

    def wait_requests(self):
        def total():
            return sum(x.n_requests for x in self.connections())
        before = total()
        wait_until("the load goes on", lambda: total() > before + ENOUGH)

    def wait_spread(self):
        wait_until("each worker gets requests",
                   lambda: sum(x.n_requests > 50 for x in self.connections()) == WORKERS)
        equal(sorted(x.worker for x in self.connections()), list(range(WORKERS)))

    def __enter__(self):
        return self

    def __exit__(self, kind, *_):
        self.watcher.close()
        self.bench.send_signal(signal.SIGINT)
        text, _ = self.bench.communicate(timeout=START_S)
        if not kind:
            equal(json.loads(text)["error_codes"], {})


def optional(c, worker):
    made = c.client()
    try:
        made.call(hello={"protocol": 1, "worker": 1 + worker, "is_optional": True})
    except QuoitError:
        made.close()
        raise
    return made


def only_a_default_handle_with_descriptors_to_spare_connects_to_each_worker():
    def few_descriptors():
        resource.setrlimit(resource.RLIMIT_NOFILE, (32, 32))

    with node() as c:
        with Load(c) as load:
            load.wait_spread()
        for options in {"connections": "1"}, {"preexec_fn": few_descriptors}:
            with Load(c, **options) as load:
                wait_until("the last load is gone", lambda: len(load.connections()) == 1)
                load.wait_requests()
                equal(len(load.connections()), 1)


def bench_uses_as_many_connections_as_it_is_given():
    with node() as c, Load(c, connections="8", clients="16", pace=()) as load:
        wait_until("all get requests",
                   lambda: sum(x.n_requests > 50 for x in load.connections()) == 8)


def all_the_nodes_connections_go_to_other_clients_and_no_write_fails():
    with node() as c, Load(c) as load, contextlib.ExitStack() as others:
        def admit():
            with contextlib.suppress(QuoitError, OSError), contextlib.ExitStack() as attempt:
                attempt.enter_context(c.client()).hello()
                others.push(attempt.pop_all())
                return True

        load.wait_spread()
        for _ in range(CONNECTIONS_MAX - 2):  # the watcher and the main connection stay
            wait_until("a client is admitted", admit)
        load.wait_requests()
        equal(len(load.connections()), 1)


def half_are_admitted_and_a_dismissed_one_gets_its_answers_first():
    with node(2, monitors=True) as c, contextlib.ExitStack() as stack:
        c.wait_healthy()
        wait_until("no client is left", lambda: c.total("quoit_client_connections", [0]) == 0)
        first = [stack.enter_context(optional(c, i % WORKERS)) for i in range(CONNECTIONS_MAX // 2)]
        equal(code_of(optional, c, 0), TOO_MANY_CONNECTIONS)
        c.processes[1].send_signal(signal.SIGSTOP)  # so that the puts wait
        for made in first:
            made.send(made.request(put={"key": made.key(b"k"), "level": c.pb.LEVEL_ALL}))
            made.send(made.request(ping={}))
            made.receive()  # of the two answers; so the put has been read
        for _ in range(CONNECTIONS_MAX // 2 - 2):
            stack.enter_context(c.client()).hello()
        c.processes[1].send_signal(signal.SIGCONT)
        for made in first:
            check(made.receive().id, "an answer is missing")
        equal({code_of(made.ping) for made in first}, {0, SHUTTING_DOWN})


def they_yield_also_to_the_clients_of_other_workers():
    with node(monitors=True) as c, contextlib.ExitStack() as stack:
        def n_left():
            for made in list(first):
                with contextlib.suppress(QuoitError, OSError):
                    made.ping()
                    continue
                first.remove(made)
            return len(first)

        wait_until("no client is left", lambda: c.total("quoit_client_connections", [0]) == 0)
        first = [stack.enter_context(optional(c, 1)) for _ in range(CONNECTIONS_MAX // 2)]
        for n in range(1, CONNECTIONS_MAX + 1):
            stack.enter_context(c.client()).hello()
            most = max(0, CONNECTIONS_MAX * 3 // 4 + 1 - n)
            wait_until(f"client {n} leaves {most} optional ones", lambda: n_left() <= most)


def users_get_them_with_tls_unless_they_have_a_limit():
    with node(tls=True) as c:
        c.add_user("ann", roles=["writer"], password="a long secret")
        password = c.root / "password"
        password.write_text("a long secret")
        password.chmod(0o600)
        by_password = "--user", "ann", "--password-file", password
        with Load(c, *by_password, user=None) as load:
            load.wait_spread()
            c.run("admin user limit ann 2")
            wait_until("they are closed", lambda: len(load.connections()) == 1)
        for options, user in (by_password, None), ((), "ann"):
            with Load(c, *options, user=user) as load:
                load.wait_requests()
                load.wait_requests()
                equal(len(load.connections()), 1)
                equal(c.quoit(0, "put", "k", "v", user="ann").returncode, 0)


if __name__ == "__main__":
    main([only_a_default_handle_with_descriptors_to_spare_connects_to_each_worker,
          bench_uses_as_many_connections_as_it_is_given,
          all_the_nodes_connections_go_to_other_clients_and_no_write_fails,
          half_are_admitted_and_a_dismissed_one_gets_its_answers_first,
          they_yield_also_to_the_clients_of_other_workers,
          users_get_them_with_tls_unless_they_have_a_limit], sys.argv[3:])
