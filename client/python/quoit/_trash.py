"""The trash: dropped buckets and partitions that can still be brought back."""

from dataclasses import dataclass
from datetime import datetime
from typing import Any, TypeAlias

from . import _arguments, _native
from ._arguments import Data, Seconds
from ._errors import closed, failure, invalid
from ._handle import Handle, find_request
from ._results import moment

# The bucket's name, the options, the drop's id, and the new name.
Task: TypeAlias = "tuple[str, _native.Options, int | None, str]"
# The bucket's name, the options, and the keys' prefix, start and end.
KeysTask: TypeAlias = "tuple[str, _native.Options, list[bytes]]"


@dataclass(frozen=True)
class Trashed:
    """One drop in the trash: a whole bucket, or some of its partitions.

    by: who dropped it.
    until: when it is erased.
    """

    id: int
    bucket: str
    whole: bool
    by: str
    dropped: datetime
    until: datetime


def task(timeout: Seconds | None, name: str, id: int | None, new_name: str | None = None) -> Task:
    return (_arguments.bucket_name(name), _arguments.options(None, timeout), id,
            _arguments.bucket_name(name if new_name is None else new_name))


def keys_task(timeout: Seconds | None, name: str, **keys: Data) -> KeysTask:
    return (_arguments.bucket_name(name), _arguments.options(None, timeout),
            [_arguments.to_bytes(keys[word], word) for word in ("prefix", "start", "end")])


def _send(handle: Handle, options: "_native.Options", *request: Any) -> dict[Trashed, int]:
    """Gives each drop with the id of its bucket."""
    code, told = handle.trash(options, *request)
    if code < 0:
        raise closed() if code == -_native.ERR_CLOSED else failure(code, told)
    return {Trashed(id, name, bool(whole), by, moment(at_ms), moment(until_ms)): bucket
            for bucket, id, name, whole, by, at_ms, until_ms in told}


def _find(handle: Handle, task: Task) -> list[tuple[Trashed, int]]:
    return [(drop, bucket) for drop, bucket in _send(handle, task[1]).items()
            if drop.bucket == task[0] and task[2] in (None, drop.id)]


def listing(handle: Handle, _: int, task: "tuple[None, _native.Options]") -> list[Trashed]:
    return list(_send(handle, task[1]))


def set_grace(handle: Handle, _: int, task: "tuple[Seconds | None, _native.Options]") -> None:
    grace_ms = 0 if task[0] is None else _arguments.to_ms(task[0], "grace", _native.TRASH_MS_MAX)
    _send(handle, task[1], _native.TRASH_SET_GRACE, 0, 0, "", grace_ms)


def undrop(handle: Handle, _: int, task: Task) -> None:
    found = [bucket for drop, bucket in _find(handle, task) if drop.whole]
    if len(found) != 1:
        raise invalid(f"several buckets named {task[0]!r} are in the trash: choose one by its id"
                      if found else f"the bucket {task[0]!r} is not in the trash")
    _send(handle, task[1], _native.TRASH_UNDROP_BUCKET, found[0], 0, task[3])


def undrop_keys(handle: Handle, _: int, task: KeysTask) -> None:
    name, options, keys = task
    bucket = handle.note_bucket(name, handle.call(0, find_request(name, options)))
    _send(handle, options, _native.TRASH_UNDROP_KEYS, bucket, 0, "", 0, *keys)


def empty(handle: Handle, _: int, task: Task) -> int:
    found = _find(handle, task)
    for drop, bucket in found:
        _send(handle, task[1], _native.TRASH_ERASE, bucket, drop.id)
    return len(found)
