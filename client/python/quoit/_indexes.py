"""Indexes: what is told of one, and the blocking work for both clients."""

import time
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import timedelta
from typing import Any, Literal, TypeAlias, get_args

from . import _arguments, _native
from ._arguments import Seconds
from ._errors import closed, failure, invalid
from ._handle import Handle

IndexKind: TypeAlias = Literal["local", "global"]
# The bucket's name, options, the arguments of Handle.index, and the seconds to wait for a build.
Order: TypeAlias = "tuple[str, _native.Options, tuple[Any, ...], float]"

STATES = (None, "building", "paused", "ready")  # by enum quoit_index_state
LOOK_S = 0.1  # between two looks at a build


@dataclass(frozen=True)
class IndexInfo:
    """An index on the field `path` of a bucket's values. `kind` is "local" or "global".
    The `path` of a global index may list several fields: "_key, .status".

    on: the tag of the nodes that hold the entries of a global index, "any", or None.
    state: "building", "paused" for lack of space, or "ready". None: unknown.
    progress: of the build, from 0 to 1.
    lag: of a global index, the age of the oldest write that it may lack. None for a local one.
    order_by: the field by which a global index is sorted, or None.
    """

    bucket: str
    name: str
    path: str
    kind: str
    on: str | None
    state: str | None
    progress: float
    lag: timedelta | None
    order_by: str | None = None


def _text(text: object, what: str) -> str:
    """Refuses what cannot be handed to the library, which checks the rest."""
    if not isinstance(text, str):
        raise TypeError(f"{what} must be str, not {type(text).__name__}")
    if "\0" in text:
        raise invalid(f"{what} has a zero byte: {text!r}")
    return text


def removal(timeout: Seconds | None, bucket: str, name: str) -> Order:
    return (_arguments.bucket_name(bucket), _arguments.options(None, timeout),
            (_text(name, "the name of an index"),), 0)


def creation(timeout: Seconds | None, bucket: str, name: str, path: str | Sequence[str],
             kind: IndexKind, on: str | None, wait: Seconds | None, order_by: str | None) -> Order:
    paths = path if isinstance(path, (list, tuple)) else [path]
    if kind not in get_args(IndexKind):
        raise invalid(f"kind is 'local' or 'global', not {kind!r}")
    wait_ms = 0 if wait is None else _arguments.to_ms(wait, "wait", _native.TTL_MS_MAX)
    return (_arguments.bucket_name(bucket), _arguments.options(None, timeout),
            (_text(name, "the name of an index"), ", ".join(_text(p, "path") for p in paths),
             kind == "global", _arguments.tag_name(on, "on"),
             None if order_by is None else _text(order_by, "order_by")), wait_ms / 1000)


def _send(handle: Handle, bucket: int, options: "_native.Options", *index: Any) -> list[IndexInfo]:
    code, told = handle.index(bucket, options, *index)
    if code < 0:
        raise closed() if code == -_native.ERR_CLOSED else failure(code, told)
    return [IndexInfo(of, name, path, "global" if is_global else "local", tag or None,
                      STATES[state] if state < len(STATES) else None, permille / 1000,
                      timedelta(milliseconds=lag_ms) if is_global and state else None,
                      order_by or None)
            for of, name, path, is_global, tag, state, permille, lag_ms, order_by in told]


def drop(handle: Handle, bucket: int, task: Order) -> None:
    _send(handle, bucket, task[1], *task[2])


def listing(handle: Handle, _: int, task: "tuple[None, _native.Options]") -> list[IndexInfo]:
    return _send(handle, 0, task[1])


def create(handle: Handle, bucket: int, task: Order) -> IndexInfo:
    _, options, index, wait_s = task
    end_s = time.monotonic() + wait_s
    info, = (told for told in _send(handle, bucket, options, *index) if told.name == index[0])
    while info.state != "ready" and time.monotonic() < end_s and not handle.is_to_stop():
        time.sleep(LOOK_S)
        info = next((told for told in _send(handle, bucket, options) if told.name == info.name),
                    info)  # the node that answers may not know it yet
    return info
