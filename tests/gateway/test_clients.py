#!/usr/bin/python3
"""A client does what scenarios.yaml says.

    test_clients.py QUOITD QUOIT go|typescript [CASE...]        prints TAP
"""

import contextlib
import re
import sys
from types import SimpleNamespace

import rig
import yaml
from drivers import HERE, driver
from gateway import HOST, Gateway
from harness import check, chosen, equal, free_port, run_all
from relay import Relay

PASSWORD, TOKEN = "password-of-the-test", "t" * 32


def filled(given, prefix, kept):
    if isinstance(given, dict):
        bucket = {"in": "s"} if "do" in given else {}
        return bucket | {filled(k, prefix, kept): filled(v, prefix, kept) for k, v in given.items()}
    if isinstance(given, list):
        return [filled(part, prefix, kept) for part in given]
    if not isinstance(given, str):
        return given
    return kept[given[1:]] if given.startswith("$") else given.replace("@", prefix)


def contains(got, wanted):
    if isinstance(wanted, dict):
        return isinstance(got, dict) and ("error" in got) == ("error" in wanted) and all(
            name in got and contains(got[name], part) for name, part in wanted.items())
    if isinstance(wanted, list):
        return isinstance(got, list) and len(got) == len(wanted) and all(map(contains, got, wanted))
    return got == wanted and isinstance(got, bool) == isinstance(wanted, bool)


def connection(step, s):
    """The arguments of a driver's `connect`."""
    name, dead = step.get("gateway", "usual"), f"http://{HOST}:{free_port()}"
    s.relay.gateway = s.bare if name == "bare" else s.usual
    url = {"secure": s.secure.url, "dead": dead}.get(name, s.relay.url)
    login = {"password": PASSWORD, "token": TOKEN if step.get("token") else ""}
    trust = {"ca": s.ca} if step.get("trusts", True) else {}
    return {**step, **login, **trust, "gateways": [dead] * step.get("dead_first", 0) + [url]}


def take(step, s):
    if step["do"] == "quoit":
        s.usual.cluster.run(step["line"])
    elif step["do"] == "cut":
        s.relay.cut_streams()
    elif step["do"] == "release":
        return {"status": s.relay.release()}
    else:
        return s.call(**(connection(step, s) if step["do"] == "connect" else step))
    return {}


def case_of(number, name, steps):
    def case(s):
        kept = {}
        for step in [{"do": "connect"}, *steps]:
            step, before = filled(step, f"s{number}.", kept), len(s.relay.arrivals)
            s.relay.fault_of = lambda n: dict(enumerate(step.get("faults", []), before)).get(
                n, step.get("then"))
            got = take(step, s)
            check(contains(got, step.get("gives", {})), f"{step} gave {got!r:.2000}")
            n_sent = len(s.relay.arrivals) - before
            equal(n_sent, step.get("requests", n_sent), f"requests of {step}")
            kept |= {name: got[part] for name, part in step.get("keep", {}).items()}
    case.__name__ = re.sub(r"\W+", "_", name)
    return case


@contextlib.contextmanager
def served():
    with rig.cluster(1) as c, rig.cluster(1, tls=True) as safe:
        for cluster in c, safe:
            for line in ("s --kind strong --feed 1h", "once --kind strong", "w",
                         "t --by list --listed other --only-listed"):
                cluster.run("admin bucket create " + line)
        c.run("admin tag n0 eu")
        (safe.root / "password").touch(0o600)
        (safe.root / "password").write_text(PASSWORD)
        for user in "ann", "bob":
            safe.run(f"admin role add {user} read,write --bucket s --prefix {user}:")
            safe.run(f"admin user add {user} --role {user} --new-password-file",
                     safe.root / "password")
        safe.run("admin role grant ann read,write --bucket once --prefix ann:")
        with Gateway(c, idempotency_bucket="once") as usual, Gateway(c) as bare, \
                Gateway(safe, https=True, certificate="root", token=TOKEN,
                        idempotency_bucket="once") as secure, \
                Relay(usual, None) as relay, driver(sys.argv[3]) as call:
            yield SimpleNamespace(usual=usual, bare=bare, secure=secure, relay=relay, call=call,
                                  ca=(safe.folder_of("root") / "ca.crt").read_text())


def main():
    scenarios = yaml.safe_load((HERE / "scenarios.yaml").read_text(encoding="utf-8"))
    cases = [case_of(number, *scenario) for number, scenario in enumerate(scenarios.items())]
    with served() as s:
        return run_all(chosen(cases, sys.argv[4:]), s)


if __name__ == "__main__":
    sys.exit(main())
