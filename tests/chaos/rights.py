"""rights: the storm of strong keys on nodes with TLS, with users whose rights differ and change.

    ann     by certificate; may read and write the keys of three workloads, and tries the fourth
    bob     by password; the same, with another three
    guest   by certificate; is granted the bucket and loses it again, all through the faults

A denied call counts as failed, so the checks of strong_checks.py demand that it is never seen.
That includes a write whose first attempt was stored and whose second was denied: the library must
call its outcome unknown. The light load of `lww` keys runs as root.
"""

import random
import threading
import time

from cluster import QuoitError
from doors import READ, WRITE, grant
from load import Failed
from rig.certificates import Authority, context
from rig.users import add_user
from storm import Storm, Storms
from strong_load import Library
from trial import HEALED_S

WORKLOADS_OF = {"ann": ("counter", "lock", "chain"), "bob": ("counter", "chain", "register")}
GUEST, PASSWORD = "guest", "bob's own"
GUEST_SHARE, FORBIDDEN_SHARE = 0.25, 0.05  # of all calls
TURN_S = 0.2  # mean time between two changes of the guest's rights
GUEST_WRITES_MIN = 5  # done, and denied


class Users:
    """In the place of one Library: one for each user."""

    def __init__(self, libraries):
        self.libraries = libraries

    def caller(self, key, rng):
        chance = rng.random()
        if chance < GUEST_SHARE:
            return self.libraries[GUEST], GUEST, None
        may = {name: key.partition("/")[0] in own for name, own in WORKLOADS_OF.items()}
        name = rng.choice([n for n in may if may[n] or chance > 1 - 2 * FORBIDDEN_SHARE])
        return self.libraries[name], name, may[name]

    def learn(self, handle, timeout_ms):
        return all(library.learn(handle, timeout_ms) for library in self.libraries.values())

    def kill(self):
        for library in self.libraries.values():
            library.kill()

    def close(self):
        for library in self.libraries.values():
            library.close()


class Fickle(threading.Thread):
    """Grants the guest its role and takes it away, in turn, through any member."""

    def __init__(self, t):
        super().__init__(daemon=True)
        self.t, self.rng, self.ending = t, random.Random(f"{t.seed}/fickle"), threading.Event()

    def run(self):
        order, user = "USER_REVOKE", {"name": GUEST.encode(), "roles": [GUEST.encode()]}
        while not self.ending.wait(self.rng.uniform(0, 2 * TURN_S)):
            try:
                with self.rng.choice(list(self.t.members)).client(timeout_s=2.0) as root:
                    root.access(order, user=user, deadline_ms=1000)
            except (OSError, QuoitError):
                continue  # a fault; end_stage notices if no change ever gets through
            order = "USER_GRANT" if order == "USER_REVOKE" else "USER_REVOKE"


def guest_writes(history):
    """How many were done, and how many denied."""
    writes = [c for c in history.calls if c.user == GUEST and c.f != "read"]
    return sum(c.wrote for c in writes), sum(c.error == "DENIED" for c in writes)


def figures(history):
    n_done, n_denied = guest_writes(history)
    n_forbidden = sum(c.permitted is False for c in history.calls)
    return f"the guest had {n_done:,} writes done and {n_denied:,} denied; {n_forbidden:,} " \
           "calls were made without the right. None of those was ever seen"


class GuardedStorm(Storm):
    OFF_LOOPBACK = ()

    def __init__(self, *args, **options):
        super().__init__(*args, **options)
        self.authority, self.fickle = Authority(self.cluster.directory), Fickle(self)
        self.cluster.tls = context(self.authority.user("root"))
        for node in self.nodes:
            node.options += ["--tls", str(self.authority.node(node.name, [node.host]))]

    def __exit__(self, *_):
        self.fickle.ending.set()
        super().__exit__()

    def open_library(self, bucket):
        with self.members[0].client(timeout_s=HEALED_S) as root:
            for name, workloads in WORKLOADS_OF.items():
                add_user(root, name, *(grant(READ | WRITE, bucket, f"{w}/".encode())
                                       for w in workloads),
                         password=PASSWORD if name == "bob" else None)
            add_user(root, GUEST, grant(READ | WRITE, bucket))
        environments = {name: {"STRONG_TLS": str(self.authority.user(name))}
                        for name in ("ann", GUEST)}
        environments["bob"] = {"STRONG_TLS": str(self.authority.anonymous()), "STRONG_USER": "bob",
                               "STRONG_PASSWORD": PASSWORD}
        self.fickle.start()
        return Users({name: Library(self.tools.strong_client, bucket, self.cluster.addresses, env)
                      for name, env in environments.items()})

    def end_stage(self, converge):
        until = time.monotonic() + HEALED_S
        while min(guest_writes(self.strong.history)) < GUEST_WRITES_MIN:
            if time.monotonic() > until:
                raise Failed(f"too little was done: {figures(self.strong.history)}")
            self.wait_writes("at the end")
        return super().end_stage(converge)

    def end(self, converge=None):
        self.fickle.ending.set()
        self.fickle.join()
        super().end()


class GuardedStorms(Storms):
    """The part of scripts/chaos."""
    name = "rights"

    def run(self, t, rng, until):
        super().run(t, rng, until)
        self.lines.append("  " + figures(t.strong.history))
