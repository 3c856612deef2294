"""processes: suspending one, and tracing one."""
import os
import signal
import subprocess
from contextlib import contextmanager
from pathlib import Path

from harness import Skip, check


def suspend(pid, wait_until):
    """SIGSTOP, which takes effect later; wait_until(what, condition) waits for every thread."""
    os.kill(pid, signal.SIGSTOP)
    tasks = Path(f"/proc/{pid}/task")

    def stopped():
        stats = [(task / "stat").read_text() for task in tasks.iterdir()]
        return all(stat.rpartition(")")[2].split()[0] == "T" for stat in stats)
    wait_until("the process has stopped", stopped)


def need_strace():
    """Raises Skip where one process may not trace another."""
    tried = subprocess.run(["strace", "-o", os.devnull, "true"], capture_output=True, text=True)
    if tried.returncode != 0:
        raise Skip(f"strace needs root or CAP_SYS_PTRACE here: {tried.stderr.strip()}")


@contextmanager
def held_before_poll(pid, thread_name):
    """Holds a thread at the entry of its next poll. One that a signal has stopped instead finds its
    poll interrupted, and so runs its timers before it reads."""
    need_strace()
    (thread,) = (task.name for task in Path(f"/proc/{pid}/task").iterdir()
                 if (task / "comm").read_text().strip() == thread_name)
    polls = "/^epoll_p?wait$"
    with subprocess.Popen(["strace", "-p", thread, "-e", f"trace={polls}", "-e",
                           f"inject={polls}:delay_enter=600s"], stderr=subprocess.PIPE) as tracer:
        try:
            said = b""
            while b"epoll" not in said:
                said += (more := tracer.stderr.read1())
                check(more, f"strace has ended: {said}")
            yield
        finally:
            tracer.kill()


def with_slow_writes(delay_ms):
    """The start of a command line that delays each write of a node's log. The node keeps the
    process id. ASan's leak check cannot work while another process traces."""
    need_strace()
    return ["env", f"ASAN_OPTIONS={os.environ.get('ASAN_OPTIONS', '')}:detect_leaks=0",
            "strace", "-D", "-f", "-qqq", "--seccomp-bpf", "-o", os.devnull, "-e", "trace=pwritev",
            "-e", f"inject=pwritev:delay_enter={delay_ms * 1000}"]
