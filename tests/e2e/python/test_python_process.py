#!/usr/bin/python3
"""The Python package in a real process: threads, forks, signals, tasks, exit and memory.

    test_python_process.py QUOITD QUOIT FOLDER_OF_THE_PACKAGE        prints TAP

CALLS=1000000 in the environment makes so many calls with each client in the tests of memory, and
EXITS=200 ends so many programs in the middle of calls.
"""

import asyncio
import contextlib
import ctypes
import gc
import multiprocessing
import os
import resource
import signal
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import rig
from harness import START_S, check, chosen, equal, run_all, wait_until
from python_clients import Cluster, load, n_descriptors, raises

load(sys.argv[3])
import quoit  # noqa: E402

EXITS = int(os.environ.get("EXITS", "2"))
CALLS = int(os.environ.get("CALLS", "15000"))
LONG_S = 60  # the timeout of calls that a test stops; a call that lasts to its end is Unavailable
# With one node. From 1.45 on, libuv also opens an io_uring for each loop.
HANDLE_DESCRIPTORS = 6 + (ctypes.CDLL("libuv.so.1").uv_version() >= 0x012D00)
SORTS = [b"%04d" % i for i in range(1200)]  # of the key "rows": more than two batches
WAITS = [lambda db: db.get("k"), lambda db: db.put("k", "v"), lambda db: db.get_many(["a", "b"]),
         lambda db: db.count(), lambda db: db.delete_range("k"),
         lambda db: (anext if isinstance(db, quoit.aio.Client) else next)(db.scan("k"))]


def connect(c, module=quoit, **options):
    return module.connect(c.endpoints, **{"timeout": LONG_S, **options})


def once_sent(c, action):
    """Runs the action in a thread, as soon as the frozen node has been sent something more."""
    before = c.n_unread()
    thread = threading.Thread(target=lambda: (wait_until("a request is sent",
                                                         lambda: c.n_unread() > before), action()))
    thread.start()
    return thread


async def until(condition):
    async with asyncio.timeout(START_S):
        while not condition():
            await asyncio.sleep(0.005)


def exit_code(pid):
    return os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])


def threads_share_a_few_handles_and_get_their_own_answers(c):
    before = n_descriptors()
    with connect(c, pool_size=3) as db:
        def work(i):
            db.put(f"thread:{i}", str(i))
            for _ in range(20):
                equal(db.get(f"thread:{i}"), b"%d" % i)
            db.bucket("bank").add("threads")
            return n_descriptors()

        for _ in range(3):  # threads come and go
            with ThreadPoolExecutor(30) as threads:
                most = max(threads.map(work, range(30)))
            check(most <= before + 3 * HANDLE_DESCRIPTORS + 32, f"{most} descriptors")  # listdir
            check(n_descriptors() <= before + 3 * HANDLE_DESCRIPTORS + 2, "descriptors at rest")
        equal(db.bucket("bank").get("threads"), b"90")
        scan = db.scan("rows")
        next(scan)
    check(n_descriptors() <= before + 2, "all are closed, but for the two of libuv's signals")


def a_thread_that_gets_no_handle_in_time_is_refused(c):
    with connect(c, pool_size=1) as db, ThreadPoolExecutor() as threads:
        db.ping()
        with c.frozen():
            waiting = threads.submit(db.get, "absent")
            wait_until("the get is sent", c.n_unread)
            raises(quoit.Unavailable, "pool_size=1", db.put, "k", "v", timeout=0.05)
        equal(waiting.result(), None)


def close_ends_the_calls_of_other_threads(c):
    for wait, kind in ((WAITS[0], quoit.Refused), (WAITS[1], quoit.OutcomeUnknown),
                       (WAITS[2], quoit.Refused), (WAITS[3], quoit.Refused)):
        db = connect(c)
        db.ping()
        with c.frozen():
            thread = once_sent(c, db.close)
            raises(kind, "", wait, db)
            thread.join()


def ctrl_c_stops_each_kind_of_call_and_the_client_goes_on(c):
    signal.signal(signal.SIGINT, signal.default_int_handler)
    with connect(c, pool_size=1) as db:
        for wait in WAITS:
            equal(db.get("rows", sort="0001"), b"0001")
            with c.frozen():
                thread = once_sent(c, lambda: os.kill(os.getpid(), signal.SIGINT))
                began = time.monotonic()
                raises(KeyboardInterrupt, "", wait, db)
                check(time.monotonic() - began < LONG_S, "it has not waited for its timeout")
                thread.join()


def exceptions_of_a_signal_handler_at_any_point_lose_no_handle(c):
    class Ring(Exception):
        pass

    def ring(*_):
        if is_armed:
            raise Ring

    is_armed = False
    signal.signal(signal.SIGALRM, ring)
    with connect(c, pool_size=1) as db:
        for i in range(1500):
            with contextlib.suppress(Ring):
                try:
                    is_armed = True
                    signal.setitimer(signal.ITIMER_REAL, (i % 100 + 1) / 1e6)
                    equal(db.get("rows", sort=SORTS[i % 1000]), SORTS[i % 1000])
                finally:
                    is_armed = False
        signal.setitimer(signal.ITIMER_REAL, 0)


def signal_handlers_and_finalizers_may_use_the_client(c):
    seen = []
    with connect(c) as db:
        def handler(*_):
            c.processes[0].send_signal(signal.SIGCONT)
            seen.append(db.get("rows", sort="0002"))

        class Cycle:
            def __del__(self):
                seen.append(db.get("rows", sort="0002"))

        signal.signal(signal.SIGUSR1, handler)
        db.ping()
        with c.frozen():
            once_sent(c, lambda: os.kill(os.getpid(), signal.SIGUSR1))
            equal((db.get("rows", sort="0001"), seen), (b"0001", [b"0002"]))
        for n in range(1, 30):  # the collector runs at another point of the call each time
            gc.collect(0)
            cycle = Cycle()
            cycle.cycle = cycle
            del cycle
            gc.set_threshold(n)
            equal(db.get_records([("rows", "0001")] * 5)[0].value, b"0001")
            gc.set_threshold(700)
        gc.collect()
    equal(seen, [b"0002"] * 30)


def a_forked_child_goes_on_with_the_client_and_its_scans(c):
    with connect(c, pool_size=2) as db, ThreadPoolExecutor() as threads:
        scan, is_done = db.scan("rows"), threading.Event()
        next(scan)

        def keep_busy():
            while not is_done.is_set():
                equal(db.get("rows", sort="0001"), b"0001")

        def in_child():
            equal(db.get("rows", sort="0002"), b"0002")
            equal([record.sort for record in scan], SORTS[1:])
            db.close()

        try:
            if (pid := ctypes.PyDLL(None).fork()) == 0:  # as a server in C does, without hooks
                try:
                    in_child()
                    os._exit(0)
                finally:
                    os._exit(1)
            equal(exit_code(pid), 0)
            busy = [threads.submit(keep_busy) for _ in range(3)]
            for _ in range(5):
                child = multiprocessing.get_context("fork").Process(target=in_child, daemon=True)
                child.start()
                child.join(START_S)
                equal(child.exitcode, 0)
        finally:
            is_done.set()
        equal([thread.result() for thread in busy], [None] * 3)
        equal([record.sort for record in scan], SORTS[1:])


def a_program_may_end_in_the_middle_of_calls(_):
    program = """if True:
        import asyncio, atexit, sys, threading, quoit
        db = quoit.connect(sys.argv[1], tls=sys.argv[2])
        db.put_many({("k", str(i)): "" for i in range(600)})
        scan, begun = db.scan("k"), threading.Barrier(3)
        next(scan)
        def work(call):
            begun.wait()
            while True:
                call()
        for call in (lambda: quoit.connect(sys.argv[1], tls=sys.argv[2]).get("k"),
                     lambda: db.get_many(["k"] * 65536)):
            threading.Thread(target=work, args=[call], daemon=True).start()
        begun.wait()
        aio = quoit.aio.connect(sys.argv[1], tls=sys.argv[2])
        asyncio.run(aio.get_many(["k"]), debug=False)  # which warns of a slow machine
        atexit.register(lambda: print(db.count("k")))
        def outlive():
            threading.main_thread().join()
            print(asyncio.run(aio.count("k"), debug=False))
        threading.Thread(target=outlive).start()
    """
    with rig.cluster(1, tls=True) as c:
        for _ in range(EXITS):
            done = subprocess.run([sys.executable, "-X", "dev", "-c", program,
                                   f"{c.host}:{c.clients[0]}", c.folder_of("root")],
                                  capture_output=True, text=True, timeout=START_S)
            equal((done.returncode, done.stdout, done.stderr), (0, "600\n600\n", ""))


def a_lack_of_descriptors_is_named(c):
    limits = resource.getrlimit(resource.RLIMIT_NOFILE)
    connect(c).close()
    resource.setrlimit(resource.RLIMIT_NOFILE, (3, limits[1]))
    try:
        raises(quoit.Unavailable, "open files", connect, c)
    finally:
        resource.setrlimit(resource.RLIMIT_NOFILE, limits)


async def tasks_wait_when_the_handle_is_full(c):
    async with connect(c, quoit.aio) as db:
        sorts = SORTS * 5  # the handle takes 4096 requests
        equal(await asyncio.gather(*(db.get("rows", sort=sort) for sort in sorts)), sorts)
        await asyncio.gather(*(db.put("large", bytes(6 << 20)) for _ in range(7)))  # and 32 MiB
        sums = await asyncio.gather(*(db.bucket("bank").add("tasks") for _ in range(200)))
        equal(sorted(sums), list(range(1, 201)))


async def a_task_that_gets_no_turn_in_time_is_refused(c):
    async with connect(c, quoit.aio, pool_size=1) as db:
        await db.ping()
        await db.count("rows")
        with c.frozen():
            busy = asyncio.gather(db.count("rows"), *(db.get("absent") for _ in range(4096)))
            await asyncio.sleep(0)
            async with asyncio.timeout(LONG_S / 2):
                errors = await asyncio.gather(db.put("no turn", "v", timeout=0.05),
                                              db.put_many({"no turn": "v"}, timeout=0.05),
                                              return_exceptions=True)
        equal([(type(e), e.code) for e in errors], [(quoit.Unavailable, "FULL")] * 2)
        await busy
        equal((await db.get_many(["no turn"]), await db.get("no turn")), ([None], None))


async def a_write_that_has_left_the_backlog_is_not_refused(c):
    async with connect(c, quoit.aio) as db:
        await db.ping()
        with c.frozen():
            busy = [asyncio.ensure_future(db.get("absent")) for _ in range(4096)]
            write = asyncio.ensure_future(db.put("k", "v", timeout=1))
            await asyncio.sleep(0)
            for task in busy:
                task.cancel()
            await asyncio.wait([write])
        equal(type(write.exception()), quoit.OutcomeUnknown)


async def a_cancelled_call_stops_and_its_answer_reaches_nobody(c):
    async with connect(c, quoit.aio, pool_size=1) as db:
        for wait in WAITS:
            equal(await db.get("rows", sort="0001"), b"0001")
            equal(await db.get_many([("rows", "0002")]), [b"0002"])
            with c.frozen():
                before = c.n_unread()
                task = asyncio.ensure_future(wait(db))
                await until(lambda: c.n_unread() > before)  # so the loop is not blocked
                task.cancel()
                await asyncio.wait([task])
                check(task.cancelled(), task)
                async with asyncio.timeout(LONG_S / 2):  # the one thread is free again
                    equal(await db.get_many([]), [])


async def a_cancelled_write_that_has_not_left_is_never_sent(c):
    async with connect(c, quoit.aio) as db:
        with c.frozen():
            task = asyncio.ensure_future(db.put("unsent", "v"))
            await until(c.n_unread)  # the greeting
            task.cancel()
        await db.put("later", "v")
        equal(await db.get("unsent"), None)


async def a_scan_goes_on_after_its_task_was_cancelled(c):
    async with connect(c, quoit.aio) as db:
        scan, seen = db.scan("rows"), []

        async def read():
            async for record in scan:
                seen.append(record.sort)

        for n in (0, 1, 600):
            task = asyncio.ensure_future(read())
            await asyncio.sleep(0)
            while len(seen) < n:
                await asyncio.sleep(0)
            task.cancel()
            await asyncio.wait([task])
        await read()
        equal(seen, SORTS)


async def close_ends_the_calls_of_other_tasks(c):
    db = connect(c, quoit.aio)
    await db.ping()
    with c.frozen():
        tasks = [asyncio.ensure_future(wait(db)) for wait in WAITS[:4]]
        await until(c.n_unread)
        await db.close()
        equal([type(e) for e in await asyncio.gather(*tasks, return_exceptions=True)],
              [quoit.Refused, quoit.OutcomeUnknown, quoit.Refused, quoit.Refused])


async def a_client_that_is_dropped_gives_its_descriptors_back(c):
    before = n_descriptors()
    for _ in range(20):
        db = connect(c, quoit.aio)
        await db.ping()
        await db.count("rows")
    del db
    await until(lambda: n_descriptors() <= before + 2)


def one_client_serves_several_loops_and_a_forked_child(c):
    db, before = connect(c, quoit.aio), n_descriptors()

    def in_new_loop(i):
        equal(asyncio.run(db.get("rows", sort=SORTS[i])), SORTS[i])

    async def fork():
        await db.ping()
        child = multiprocessing.get_context("fork").Process(target=in_new_loop, args=[7])
        child.start()
        await until(lambda: child.exitcode is not None)
        equal((child.exitcode, await db.get("rows", sort="0001")), (0, b"0001"))
        child.close()

    with ThreadPoolExecutor(4) as threads:
        list(threads.map(in_new_loop, range(40)))
    asyncio.run(fork())
    check(n_descriptors() <= before + HANDLE_DESCRIPTORS, "handles of closed loops are freed")
    asyncio.run(db.close())


def a_child_may_close_all_descriptors_and_use_their_numbers(c):
    db, aio = connect(c), connect(c, quoit.aio)

    def as_a_daemon():
        os.closerange(3, 200)
        files = [os.open(os.devnull, os.O_RDONLY) for _ in range(200)]
        equal((db.get("absent"), asyncio.run(aio.get("absent"))), (None, None))
        gc.collect()
        check(all(os.path.samestat(os.fstat(file), os.stat(os.devnull)) for file in files), "files")

    db.ping()
    asyncio.run(aio.ping())
    gc.collect()  # what other tests have left must not close its files in the child
    if (pid := os.fork()) == 0:
        try:
            as_a_daemon()
            os._exit(0)
        finally:
            os._exit(1)
    equal(exit_code(pid), 0)
    db.close()
    asyncio.run(aio.close())


class Mallinfo(ctypes.Structure):
    _fields_ = [(name, ctypes.c_size_t) for name in
                "arena ordblks smblks hblks hblkhd usmblks fsmblks uordblks fordblks last".split()]


def memory_in_use():
    """Objects of Python, bytes of malloc, references to None and to True."""
    gc.collect()
    mallinfo = ctypes.CDLL(None).mallinfo2
    mallinfo.restype = Mallinfo
    info = mallinfo()
    return (sys.getallocatedblocks(), info.uordblks + info.hblkhd, sys.getrefcount(None),
            sys.getrefcount(True))


async def no_memory_grows(c, module):
    async def done(result):
        return await result if hasattr(result, "__await__") else result

    async def first(scan):
        return await anext(scan) if hasattr(scan, "__anext__") else next(scan)

    async def run(db, n_rounds):
        bank, as_json = db.bucket("bank"), db.bucket("bank", codec="json")
        calls = [
            lambda: db.get("absent"), lambda: as_json.get("memory"), lambda: db.get("x" * 401),
            lambda: bank.get_record("memory"), lambda: bank.put("memory", "2", if_absent=True),
            lambda: db.get(5), lambda: db.add("k"), lambda: db.bucket("absent").get("k"),
            lambda: db.get_many(["absent", ("rows", "0001")]), lambda: db.get_records(["", "k"]),
            lambda: first(db.scan("rows", limit=2)), lambda: first(db.scan("rows", page="x")),
            lambda: db.count("absent"), db.status, db.buckets, lambda: db.put("k", "v")]
        await done(bank.put("memory", "1", ttl=3600))
        for _ in range(n_rounds):
            for call in calls:
                with contextlib.suppress(quoit.Error, TypeError):
                    await done(call())
        return len(calls) * n_rounds

    db = connect(c, module, pool_size=1)
    n_rounds = CALLS // (await run(db, 100) // 100)
    before = memory_in_use()
    n_calls = await run(db, n_rounds)
    grown = [now - then for now, then in zip(memory_in_use(), before)]
    print(f"# {module.__name__}, {n_calls} calls: {grown[0]} objects, {grown[1]} bytes more")
    # One kind of call that leaks one object or reference, or 64 bytes, is beyond these.
    check(max(abs(grown[0]), abs(grown[2]), abs(grown[3])) < 400 and grown[1] < 50_000, grown)
    await done(db.close())


async def no_memory_grows_in_many_blocking_calls(c):
    await no_memory_grows(c, quoit)


async def no_memory_grows_in_many_awaited_calls(c):
    await no_memory_grows(c, quoit.aio)


def in_loop(test):
    def run(c):
        failures = []
        with asyncio.Runner() as runner:
            runner.get_loop().set_exception_handler(lambda _, context: failures.append(context))
            runner.run(test(c))
        equal(failures, [], "what the loop would log")
    run.__name__ = test.__name__
    return run


TESTS = [threads_share_a_few_handles_and_get_their_own_answers,
         a_thread_that_gets_no_handle_in_time_is_refused, close_ends_the_calls_of_other_threads,
         ctrl_c_stops_each_kind_of_call_and_the_client_goes_on,
         exceptions_of_a_signal_handler_at_any_point_lose_no_handle,
         signal_handlers_and_finalizers_may_use_the_client,
         a_forked_child_goes_on_with_the_client_and_its_scans,
         a_program_may_end_in_the_middle_of_calls, a_lack_of_descriptors_is_named,
         one_client_serves_several_loops_and_a_forked_child,
         a_child_may_close_all_descriptors_and_use_their_numbers,
         *map(in_loop, [tasks_wait_when_the_handle_is_full,
                        a_task_that_gets_no_turn_in_time_is_refused,
                        a_write_that_has_left_the_backlog_is_not_refused,
                        a_cancelled_call_stops_and_its_answer_reaches_nobody,
                        a_cancelled_write_that_has_not_left_is_never_sent,
                        a_scan_goes_on_after_its_task_was_cancelled,
                        close_ends_the_calls_of_other_tasks,
                        a_client_that_is_dropped_gives_its_descriptors_back,
                        no_memory_grows_in_many_blocking_calls,
                        no_memory_grows_in_many_awaited_calls])]

if __name__ == "__main__":
    with Cluster(1) as shared:
        with connect(shared) as client:
            client.put_many({("rows", sort): sort for sort in SORTS})
        sys.exit(run_all(chosen(TESTS, sys.argv[4:]), shared))
