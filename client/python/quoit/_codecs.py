"""Codecs: how a bucket object turns values into bytes, and back."""

import json
from typing import Any, Protocol, TypeVar

from ._arguments import Data, to_bytes
from ._errors import invalid
from ._types import Hash, Set

V = TypeVar("V")


class Codec(Protocol[V]):
    """Any object with these two functions; modules such as orjson and msgpack are codecs.

    A codec raises its own exceptions, also for the record of a Conflict and for the old value of
    `swap` or `pop`, which have then already written. With "json", `get` returns None for a
    stored null too; `get_record` tells the two apart. Queries ignore codecs.
    """

    def dumps(self, value: V, /) -> Data:
        """Returns what is stored for the value."""

    def loads(self, data: bytes, /) -> V:
        """Returns the value for what is stored."""


class _Text:
    def dumps(self, value: str, /) -> Data:
        if not isinstance(value, str):
            raise TypeError(f"the codec 'text' takes str, not {type(value).__name__}")
        return value

    def loads(self, data: bytes, /) -> str:
        return data.decode()


class _Json:
    """Writes no NaN, which is not JSON and which other languages could not read."""

    _encoder = json.JSONEncoder(ensure_ascii=False, allow_nan=False, separators=(",", ":"))

    def dumps(self, value: Any, /) -> Data:
        return self._encoder.encode(value)

    def loads(self, data: bytes, /) -> Any:
        return json.loads(data)


_NAMED: dict[str, Codec[Any]] = {"json": _Json(), "text": _Text()}


def find(codec: str | Codec[Any] | None) -> Codec[Any] | None:
    if isinstance(codec, str):
        if codec not in _NAMED:
            raise invalid(f"codec is 'json', 'text' or an object with dumps and loads: {codec!r}")
        return _NAMED[codec]
    if codec is not None and not (hasattr(codec, "dumps") and hasattr(codec, "loads")):
        raise TypeError(f"a codec has dumps and loads, which {codec!r} lacks")
    return codec


def encode(codec: Codec[Any] | None, value: Any) -> bytes:
    if isinstance(value, (Hash, Set)):
        raise TypeError(f"a {type(value).__name__} goes only into a put of one key, without a "
                        "condition or keep_ttl, and outside a transaction")
    if codec is None:
        return to_bytes(value, "without a codec such as 'json', a value")
    return to_bytes(codec.dumps(value), "the result of the codec's dumps")
