#!/usr/bin/python3
"""The locks of the Python package, in both clients.

    test_python_locks.py QUOITD QUOIT FOLDER_OF_THE_PACKAGE        prints TAP
"""

import asyncio
import contextlib
import ctypes
import os
import shlex
import signal
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import rig
from harness import START_S, check, chosen, equal, has, run_all, wait_until
from python_clients import Cluster, load, n_descriptors, raises

QUOIT = Path(sys.argv[2]).resolve()
load(sys.argv[3])
import quoit  # noqa: E402

LONG_S = 60  # a ttl, wait or timeout that no case reaches
KEPT_S = 6  # a ttl that leaves a busy machine 2 s for a renewal


@contextlib.contextmanager
def bank_of(c, **options):
    with quoit.connect(c.endpoints, timeout=LONG_S, **options) as db:
        yield db.bucket("bank")


def run(c, case):
    """Runs case(bank) with the asyncio client."""
    async def main():
        async with asyncio.timeout(START_S), quoit.aio.connect(c.endpoints, timeout=LONG_S) as db:
            return await case(db.bucket("bank"))
    return asyncio.run(main())


def enter(lease, action=lambda lease: None):
    with lease:
        action(lease)


def enter_aio(c, name, action=lambda lease: None, **options):
    async def case(bank):
        async with bank.lock(name, **options) as lease:
            action(lease)
    run(c, case)


def each_client(c, bank):
    """Functions that call action(lease) in the block of a lock."""
    return (lambda name, *action, **options: enter(bank.lock(name, **options), *action),
            lambda *args, **options: enter_aio(c, *args, **options))


def threads_and_tasks_take_turns_with_growing_tokens(c):
    tokens, descriptors, before = [], [], n_descriptors()

    def turn(_):
        with bank.lock("turns", ttl=LONG_S) as lease:
            tokens.append(lease.token)
            bank.put("count", str(int(bank.get("count") or 0) + 1))

    async def task(aio):
        async with aio.lock("turns", ttl=LONG_S) as lease:
            tokens.append(lease.token)
            descriptors.append(n_descriptors())
            await aio.put("count", str(int(await aio.get("count") or 0) + 1))

    with bank_of(c, pool_size=1) as bank, ThreadPoolExecutor(10) as threads:
        turns = threads.map(turn, range(20))
        run(c, lambda aio: asyncio.gather(*(task(aio) for _ in range(40))))
        list(turns)
        equal(bank.get("count"), b"60")
        equal(bank.get("turns"), None)
    equal(tokens, sorted(set(tokens)))
    check(max(descriptors) < before + 40 * 5, f"{max(descriptors)} descriptors: one handle each")
    wait_until("the handles are closed", lambda: n_descriptors() <= before + 2)


def python_and_the_command_exclude_each_other(c):
    with bank_of(c) as bank:
        with bank.lock("both", wait=0) as lease:
            check(lease.is_held, "held")
            equal(bank.get_record("both").version[:16], f"{lease.token:016x}")
            refused = c.quoit(0, "lock", "-b", "bank", "both", "--no-wait", "--", "true")
            equal(refused.returncode, 4)
            has(refused.stderr, f"pid {os.getpid()} ")
        check(not lease.is_held, "held after the block")
    program = (f"import quoit\nbank = quoit.connect('{c.endpoints}').bucket('bank')\n"
               "with bank.lock('both', wait=0): pass")
    inner = c.quoit(0, "lock", "-b", "bank", "both", "--", sys.executable, "-c", program)
    has(inner.stderr, "quoit.LockTimeout: the lock 'both' was not taken: it is held by")


def mistakes_and_a_lock_that_is_not_free_are_told(c):
    with bank_of(c) as bank, bank.lock("busy") as lease:
        for hold in each_client(c, bank):
            raises(quoit.LockTimeout, "after 0.05 s: it is held by", hold, "busy", wait=0.05)
            raises(quoit.LockTimeout, f"pid {os.getpid()} ", hold, "busy", wait=0)
            raises(quoit.Invalid, "at least 3 seconds", hold, "x", ttl=2.9)
            raises(quoit.Invalid, "wait must be", hold, "x", wait=-1)
            raises(quoit.Invalid, "limit of 400 bytes", hold, "x" * 401)
            raises(TypeError, "name of a lock", hold, 7)
        raises(RuntimeError, "one `with`", enter, lease)
        check(lease.is_held, "held")
        raises(RuntimeError, "only `with`", lambda: bank.lock("x").token)
    raises(quoit.Refused, "closed", enter, bank.lock("x"))
    with quoit.connect(c.endpoints, timeout=LONG_S) as db:
        raises(quoit.Invalid, "strong", enter, db.lock("x"))
        raises(quoit.NoSuchBucket, "none", enter, db.bucket("none").lock("x"))


def a_deleted_key_is_a_loss_that_hides_no_other_exception(c):
    def delete(_):
        bank.delete("gone")

    def fail(lease):
        delete(lease)
        raise KeyError("mine")

    def await_loss(lease):
        bank.put("gone", "another")
        wait_until("the loss is noticed", lambda: not lease.is_held)

    with bank_of(c) as bank:
        for hold in each_client(c, bank):
            raises(quoit.LockLost, "its key was deleted", hold, "gone", delete)
            has(raises(KeyError, "mine", hold, "gone", fail).__notes__[0], "was lost")
        raises(quoit.LockLost, "held by another", enter, bank.lock("gone", ttl=KEPT_S), await_loss)
        equal(bank.get("gone"), b"another")


def a_dropped_bucket_is_a_loss(c):
    def drop(_):
        c.run("admin", "bucket", "drop", "brief", "--yes")
        c.all_reach(max(map(c.epoch, range(3))))

    with quoit.connect(c.endpoints, timeout=LONG_S) as db:
        lease = db.create_bucket("brief", kind="strong").lock("x", ttl=LONG_S)
        c.all_reach(max(map(c.epoch, range(3))))
        raises(quoit.LockLost, "its bucket was dropped", enter, lease, drop)


def renewals_end_before_the_exit_cleans_up_openssl(_):
    program = """if True:
        import ctypes, sys, threading
        libc = ctypes.CDLL(None)
        libc.__cxa_atexit(libc.getchar, None, None)  # the exit's last step waits for the test
        import quoit
        lease = quoit.connect(sys.argv[1], tls=sys.argv[2]).bucket("bank").lock("exit", ttl=3)
        threading.Thread(target=lambda kept: threading.Event().wait(), daemon=True,
                         args=[lease.__enter__()]).start()
        print("held", flush=True)
    """
    with rig.cluster(1, tls=True) as c:
        where = f"{c.host}:{c.clients[0]}", c.folder_of("root")
        with quoit.connect(where[0], tls=where[1], timeout=LONG_S) as db:
            bank = db.create_bucket("bank", kind="strong")
            with subprocess.Popen([sys.executable, "-c", program, *where], text=True,
                                  stdin=subprocess.PIPE, stdout=subprocess.PIPE) as p:
                equal(p.stdout.readline(), "held\n")
                wait_until("the key has expired", lambda: bank.get("exit") is None)
                equal(p.poll(), None, "exit code before the last step")
    equal(p.returncode, 0, "exit code")


def a_lock_is_lost_when_no_node_answers(c):
    def await_loss(lease):
        stack.enter_context(c.frozen())
        wait_until("the loss is noticed", lambda: not lease.is_held)

    with bank_of(c) as bank, contextlib.ExitStack() as stack:
        raises(quoit.LockLost, "renewed in time", enter, bank.lock("frozen", ttl=3), await_loss)


def a_lock_is_renewed_while_python_cannot_run_and_a_child_leaves_it_alone(c):
    def fork_and_block(lease):
        if (child := os.fork()) == 0:
            try:
                check(not lease.is_held, "held in the child")
                raises(quoit.LockLost, "parent", lease.__exit__, None, None, None)
                raises(quoit.LockTimeout, f"pid {os.getppid()} ", enter, bank.lock("kept", wait=0))
                os._exit(0)
            finally:
                os._exit(1)
        equal(os.waitpid(child, 0)[1], 0, "the child")
        get = shlex.join([str(QUOIT), "-e", c.endpoints, "get", "-b", "bank", "kept", "-o", "json"])
        await_renewal = f"""version() {{ {get} | grep '"version"'; }}
            first=$(version) && while now=$(version); do
                [ "$now" = "$first" ] || exit 0
                sleep 0.2
            done
            exit 1"""
        # PyDLL keeps the interpreter's lock during the call.
        equal(ctypes.PyDLL(None).system(await_renewal.encode()), 0, "renewed")
        check(lease.is_held, "held")

    with bank_of(c) as bank:
        enter(bank.lock("kept", ttl=KEPT_S), fork_and_block)


def ctrl_c_leaves_no_lock_behind(c):
    def interrupt(_=None):
        os.kill(os.getpid(), signal.SIGINT)
        threading.Event().wait(START_S if threading.current_thread().name == "MainThread" else 0)

    def interrupt_the_waiter():
        wait_until("the waiter has connected", lambda: n_descriptors() > before + 5)
        interrupt()

    signal.signal(signal.SIGINT, signal.default_int_handler)
    with bank_of(c) as bank:
        raises(KeyboardInterrupt, "", enter, bank.lock("int", ttl=LONG_S), interrupt)
        with bank.lock("int", wait=0):
            before = n_descriptors()
            threading.Thread(target=interrupt_the_waiter).start()
            raises(KeyboardInterrupt, "", enter, bank.lock("int", ttl=LONG_S))
        enter(bank.lock("int", wait=0))


def a_task_that_is_cancelled_at_any_point_leaves_no_lock_behind(c):
    async def hold(bank, entered):
        async with bank.lock("task", ttl=LONG_S):
            entered.set()
            await asyncio.Event().wait()

    async def cancel(task):
        while not task.done():  # again and again, as anyio does
            task.cancel()
            await asyncio.sleep(0)
        check(task.cancelled(), "cancelled")

    async def case(bank):
        for n_turns in (1, 2, 5, 20, 100, 500):  # while it takes the lock
            task = asyncio.create_task(hold(bank, asyncio.Event()))
            for _ in range(n_turns):
                await asyncio.sleep(0)
            await cancel(task)
            equal(await bank.get("task"), None)
        holder = asyncio.create_task(hold(bank, entered := asyncio.Event()))
        await entered.wait()
        waiters = [asyncio.create_task(hold(bank, entered)) for _ in range(2)]
        with contextlib.suppress(quoit.LockTimeout):
            async with bank.lock("task", wait=0.05):
                check(False, "two holders")
        for task in *reversed(waiters), holder:
            await cancel(task)
        equal(await bank.get("task"), None)

    run(c, case)


def a_lock_beyond_the_limit_is_refused(c):
    with bank_of(c) as bank, contextlib.ExitStack() as stack:
        for i in range(64):
            stack.enter_context(bank.lock(f"many:{i}", ttl=LONG_S))
        raises(quoit.Unavailable, "64 others", enter, bank.lock("more", timeout=0.05))


def a_lock_outlives_the_only_endpoint(c):
    with quoit.connect(f"{c.host}:{c.clients[0]}", timeout=LONG_S) as db:
        with db.bucket("bank").lock("moved", ttl=LONG_S):
            c.stop([0])
    c.start([0])
    c.wait_healthy()
    equal(c.quoit(1, "get", "-b", "bank", "moved").returncode, 3, "the key was released")


TESTS = [threads_and_tasks_take_turns_with_growing_tokens,
         python_and_the_command_exclude_each_other, mistakes_and_a_lock_that_is_not_free_are_told,
         a_deleted_key_is_a_loss_that_hides_no_other_exception,
         a_lock_is_renewed_while_python_cannot_run_and_a_child_leaves_it_alone,
         ctrl_c_leaves_no_lock_behind, a_task_that_is_cancelled_at_any_point_leaves_no_lock_behind,
         a_lock_beyond_the_limit_is_refused, a_lock_outlives_the_only_endpoint,
         a_dropped_bucket_is_a_loss, renewals_end_before_the_exit_cleans_up_openssl,
         a_lock_is_lost_when_no_node_answers]

if __name__ == "__main__":
    with Cluster(3) as shared:
        sys.exit(run_all(chosen(TESTS, sys.argv[4:]), shared))
