"""A commit barrier. It has a handle of its own, so the pool stays free for the copy."""

import threading
from array import array
from typing import TypeAlias

from . import _native
from ._errors import closed
from ._handle import Handle, checked
from ._pool import Pool

Keys: TypeAlias = set[tuple[str, bytes, bytes]]


class Barrier:
    """What `Client.barrier` returns. It is used once, and every failure is final."""

    def __init__(self, pool: Pool, buckets: tuple[str, ...], options: "_native.Options") -> None:
        self._pool, self._buckets, self._options = pool, buckets, options
        self._names: dict[int, str] = {}
        self._handle = Handle()
        self._lock = threading.RLock()  # a cancelled task's call may still run on a thread

    def __enter__(self) -> "Barrier":
        with self._lock:
            try:
                if self._pool.is_closed or self._handle.is_closed:
                    raise closed()
                self._handle.connect(self._pool.config)
                for name in self._buckets:
                    found = self._handle.in_bucket(name, lambda _, n, __: n, (None, self._options))
                    self._names[found] = name
                checked(self._handle.barrier_open(array("I", self._names).tobytes(), self._options))
            except BaseException:
                self.__exit__()
                raise
        return self

    def __exit__(self, *_: object) -> None:
        self._handle.is_closed = True
        with self._lock:
            self._handle.close()

    def changed(self, *, hold: bool = False) -> Keys:
        """Returns (bucket, key, sort key) of what transactions have used since the last call. Read
        these again at quorum. With `hold` it is the last call, and transactions wait from now on,
        for 3 s at most."""
        keys: Keys = set()
        with self._lock:
            while (answer := checked(self._handle.barrier_next(hold and not keys)))[0] == 0:
                bucket, key, sort = answer[1]
                keys.add((self._names[bucket], key, sort))
        return keys

    def release(self) -> None:
        """Lets transactions continue. If it returns, the copy has only whole ones. After TooOld or
        Unavailable, start again."""
        with self._lock:
            checked(self._handle.barrier_release())
