"""Converts the arguments of a patch, and of a `where` condition. The library checks their text."""

import sys
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any, TypeAlias

from . import _codecs, _native, _query
from ._errors import invalid

if TYPE_CHECKING:
    from decimal import Decimal

Merge: TypeAlias = Mapping[str, Any]
Increments: TypeAlias = Mapping[str, "int | float | Decimal"]
Params: TypeAlias = Sequence[_query.Parameter]


def _text(text: str, what: str) -> bytes:
    if not isinstance(text, str):
        raise TypeError(f"{what} must be str, not {type(text).__name__}")
    if "\0" in text:
        raise invalid(f"{what} has a zero byte")
    return text.encode(errors="surrogateescape")


def _amount(number: Any) -> bytes:
    if isinstance(number, float):
        return repr(float(number)).encode()
    if isinstance(number, int) and not isinstance(number, bool):
        return b"%d" % number
    if "decimal" in sys.modules and isinstance(number, sys.modules["decimal"].Decimal):
        return str(number).encode()
    raise TypeError(f"an increment must be int, float or Decimal, not {type(number).__name__}")


def condition(where: str, params: Params) -> "_native.Condition":
    if not isinstance(params, (list, tuple)):
        raise TypeError("params must be a list or tuple with one value for each ?, not "
                        + type(params).__name__)
    operand = _text(where, "where"), tuple(map(_query._parameter, params))
    return _native.IF_MATCHES, 0, 0, operand, 0


def operand(merge: Merge | None, increment: Increments | None, upsert: bool,
            returning: bool) -> "_native.Patch":
    for name, given in ("merge", merge), ("increment", increment):
        if given is not None and not isinstance(given, Mapping):
            raise TypeError(f"{name} must be a dict, not {type(given).__name__}")
    return (b"" if merge is None else _codecs.encode(_codecs.find("json"), dict(merge)),
            tuple((_text(path, "a path"), _amount(n)) for path, n in (increment or {}).items()),
            bool(upsert), bool(returning))
