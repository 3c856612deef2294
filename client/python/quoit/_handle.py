"""A handle of libquoit, and the blocking work that is done with one.

A bucket object has only a name. Each handle asks for the id itself, because the answer also tells
it whether the bucket is strong, and so whether it may resend a write. When an id is refused, the
handle asks again: a bucket that was dropped and created anew has another.
"""

from collections.abc import Callable, Iterator
from threading import Event
from typing import Any, TypeAlias, TypeVar

from . import _native
from ._arguments import Config, bucket_order
from ._errors import (Invalid, NoSuchBucket, Refused, Unavailable, closed, failure, invalid,
                      name_bucket, partial)
from ._results import Explanation, explanation

T = TypeVar("T")
# Takes a handle, the id of a bucket and a task. A task is a tuple whose second item is the options.
Work: TypeAlias = Callable[["Handle", int, Any], T]
# Operation, options, items, life, is_brief.
Many: TypeAlias = "tuple[int, _native.Options, list[_native.Item], _native.Life, bool]"
# Whether it deletes, options, query, deadline_ms, page token.
Sweep: TypeAlias = "tuple[bool, _native.Options, _native.Query, int, str | None]"
Explain: TypeAlias = "tuple[_native.Query, _native.Options]"
# A bucket, and a key with its sort key; None stands for all.
Written: TypeAlias = tuple[str | None, tuple[bytes, bytes] | None]

DEFAULT = "default"
OLD_ID_CODES = "UNKNOWN_BUCKET", "DENIED", "BAD_REQUEST"  # what an old id may cause


class Handle(_native.Handle):
    def __init__(self) -> None:
        self.is_closed = False  # set by any thread: stops the call, and the handle is not reused
        self.stop: Event | None = None  # stops the present call only
        self.forget_buckets()

    def connect(self, config: Config) -> None:
        code, text = self.open(*config)
        if code == -_native.ERR_IO:
            raise Unavailable("the process has too many open files for another connection", "IO")
        if code == -_native.ERR_CONFIG and not text:
            raise Invalid("endpoints must be 1 to 64 of host:port, with commas between them: "
                          f"{config.endpoints!r}", "CONFIG")
        if code < 0:
            raise failure(code, text)

    def is_to_stop(self) -> bool:
        return self.is_closed or (self.stop is not None and self.stop.is_set())

    def forget_buckets(self) -> None:
        self.ids = {DEFAULT: _native.BUCKET_DEFAULT}

    def note_bucket(self, name: str, answer: "_native.Answer") -> int:
        """Returns the id from the answer to find_request."""
        if answer[0] != -_native.ERR_UNKNOWN_BUCKET:
            for found, bucket, *_ in checked(answer)[1]:
                if found == name:
                    self.ids[name] = bucket
                    return int(bucket)
        raise NoSuchBucket(f"there is no bucket {name!r}; create_bucket creates one",
                           "UNKNOWN_BUCKET")

    def drop_id(self, name: str, error: Refused) -> bool:
        """Forgets the bucket's id, and returns True, if an old id may be the cause of the error.
        Rights and page tokens name a bucket by its id too."""
        if name == DEFAULT or error.code not in OLD_ID_CODES:
            return False
        self.ids.pop(name, None)
        return True

    def in_bucket(self, name: str, work: Work[T], task: Any) -> T:
        known = self.ids.get(name)
        try:
            return work(self, known or self._find(name, task[1]), task)
        except Refused as error:
            name_bucket(error, name)
            if not known or not self.drop_id(name, error):
                raise
            if self._find(name, task[1]) == known:
                raise
        return self.in_bucket(name, work, task)

    def commit(self, _: int, request: "_native.Request") -> None:
        """As in_bucket, for all buckets of a transaction. The answer is left in the request."""
        tried = None
        while tried != (ids := {name: self.ids.get(name) or self._find(name, request[1])
                                for name in buckets_of(request)}):
            if not self.drop_ids(self.call(0, with_ids(request, ids))):
                return
            tried = ids

    def drop_ids(self, answer: "_native.Answer") -> bool:
        """As drop_id, for the answer to a transaction."""
        if answer[0] >= 0 or _native.error_name(answer[0]) not in OLD_ID_CODES:
            return False
        self.forget_buckets()
        return True

    def _find(self, name: str, options: "_native.Options") -> int:
        return self.note_bucket(name, self.call(0, find_request(name, options)))


def find_request(name: str, options: "_native.Options") -> "_native.Request":
    return bucket_order(_native.BUCKET_FIND, options[1] / 1000 or None, name)


def buckets_of(request: "_native.Request") -> set[str]:
    return {item[0] for item in request[4][0]}


def with_ids(request: "_native.Request", ids: dict[str, int]) -> "_native.Request":
    items, *rest = request[4]
    return (*request[:4], ([(ids[item[0]], *item[1:]) for item in items], *rest))


def checked(answer: "_native.Answer") -> "_native.Answer":
    if answer[0] < 0:
        raise closed() if answer[0] == -_native.ERR_CLOSED else failure(answer[0], answer[1])
    return answer


def call(handle: Handle, bucket: int, request: "_native.Request") -> "_native.Answer":
    answer = handle.call(bucket, request)
    return answer if answer[0] >= 0 else checked(answer)


def code_of(result: Any) -> int:
    """The code of one key's result, brief or not."""
    return int(result[0]) if type(result) is tuple else 0


def many(handle: Handle, bucket: int, task: Many) -> tuple[bool, list[Any]]:
    """Returns whether a key has failed, and the results. Raises a failure that all keys share."""
    op, options, items, life, is_brief = task
    if len(items) > _native.MANY_MAX:
        raise invalid(f"one call takes at most {_native.MANY_MAX} keys, not {len(items)}")
    n_failed, results = handle.many(bucket, op, options, items, life, is_brief)
    if not n_failed:
        return False, results
    n_asked = len(items)
    while op == _native.GET:  # the library keeps only so many bytes of values in one call
        again = [i for i, result in enumerate(results) if code_of(result) == -_native.ERR_FULL]
        if not 0 < len(again) < n_asked:
            break
        n_asked = len(again)
        _, more = handle.many(bucket, op, options, [items[i] for i in again], life, is_brief)
        for i, result in zip(again, more):
            results[i] = result
    codes = set(map(code_of, results))
    if max(codes) < 0 and len({type(failure(code, "")) for code in codes}) == 1:
        checked(results[0])
    return min(codes) < 0, results


def sweep(handle: Handle, bucket: int, task: Sweep) -> int:
    deletes, options, query, deadline_ms, page = task
    progress = handle.sweep(bucket, options, query, 0, deadline_ms, page, deletes)
    if progress[0] != 0:
        raise partial(progress, progress[2])
    return progress[2]


def written(bucket: str, work: Work[Any], task: Any) -> Iterator[Written]:
    """What the work may have changed."""
    if work is call and task[0] in (_native.PUT, _native.DEL, _native.UPDATE):
        yield bucket, task[2:4]
    elif work is many and task[0] != _native.GET:
        for item in task[2]:
            yield bucket, (item.encode(errors="replace"), b"") if type(item) is str else item[:2]
    elif work is sweep and task[0]:
        yield bucket, None
    elif work is Handle.commit:
        for name, key, sort, update in task[4][0]:
            if update[0] not in (_native.UPDATE_GET, _native.UPDATE_CHECK):
                yield name, (key, sort)


def explain(handle: Handle, bucket: int, task: Explain) -> Explanation:
    code, told = handle.explain(bucket, task[1], task[0], 0, 0, None)
    if code < 0:
        raise closed() if code == -_native.ERR_CLOSED else failure(code, told)
    return explanation(told)
