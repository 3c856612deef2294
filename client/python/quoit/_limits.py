"""Limits for tenants: what is told of one, and the blocking work for both clients."""

from dataclasses import dataclass
from typing import Any, TypeAlias

from . import _arguments, _native
from ._arguments import Data, Seconds
from ._errors import closed, failure, invalid
from ._handle import Handle

# The arguments of Handle.limit, and options.
Order: TypeAlias = "tuple[tuple[Any, ...], _native.Options]"


@dataclass(frozen=True)
class LimitUse:
    """What a tenant uses: bytes `stored` (None: not measured), and requests and bytes a second.
    `refused` counts the requests since the nodes were started. `full`: the quota is used up."""

    stored: int | None
    rate: int
    byte_rate: int
    refused: int
    full: bool


@dataclass(frozen=True)
class Limit:
    """The limit of a `bucket`, of a `first_part` of it, or of a `user`. `quota` is in bytes, `rate`
    in requests a second, `byte_rate` in bytes a second; None: there is none. `use` is None if you
    may reach only some of the limit's keys."""

    bucket: str | None
    first_part: bytes | None
    user: str | None
    quota: int | None
    rate: int | None
    byte_rate: int | None
    use: LimitUse | None


def setting(timeout: Seconds | None, bucket: str | None, first_part: Data | None, user: str | None,
            **figures: int | None) -> Order:
    """The library checks the rest."""
    part = b"" if first_part is None else _arguments.to_bytes(first_part, "first_part")
    if not isinstance(user, str | None):
        raise TypeError(f"user must be str, not {type(user).__name__}")
    if (bucket is None) == (user is None) or user == "":
        raise invalid("a limit is for either a bucket or a user")
    if first_part is not None and not part:
        raise invalid("first_part is empty: give None for the whole bucket")
    if b"\0" in part or "\0" in (user or ""):
        raise invalid("first_part and user may not have a zero byte")
    numbers = [0 if n is None else _arguments.whole(n, what, 1, 2**63)
               for what, n in figures.items()]
    return (("" if bucket is None else _arguments.bucket_name(bucket), part, user or "", *numbers),
            _arguments.options(None, timeout))


def _use(is_told: int, has_bytes: int, is_full: int, stored: int, rate: int, byte_rate: int,
         refused: int) -> LimitUse | None:
    use = LimitUse(stored if has_bytes else None, rate, byte_rate, refused, bool(is_full))
    return use if is_told else None


def send(handle: Handle, _: int, task: Order) -> list[Limit]:
    code, told = handle.limit(task[1], *task[0])
    if code < 0:
        raise closed() if code == -_native.ERR_CLOSED else failure(code, told)
    return [Limit(bucket or None, part or None, user or None, quota or None, rate or None,
                  byte_rate or None, _use(*use))
            for bucket, part, user, (quota, rate, byte_rate), use in told]
