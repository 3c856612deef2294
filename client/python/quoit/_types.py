"""The hashes and sets of Redis clients, as scans and watches give them and as a put takes them.

They are classes of their own, so that a program that copies records keeps their type, and no codec
ever sees one. quoit_api/requests.h has their stored form.
"""

from collections.abc import Callable
from typing import Any, Literal, TypeAlias

from . import _native

Type: TypeAlias = Literal["string", "hash", "set"]
TYPES: tuple[Type, ...] = ("string", "hash", "set")  # by enum quoit_type


class Hash(dict[bytes, bytes]):
    """The fields of a hash with their values. A put needs at least one, and takes str too."""

    def __repr__(self) -> str:
        return f"Hash({super().__repr__()})"


class Set(frozenset[bytes]):
    """The members of a set. A put needs at least one, and takes str too."""


def decode(type: Type, data: bytes, decode_string: Callable[[bytes], Any]) -> Any:
    """A hash or set has no bytes only if its value was not asked for."""
    if type == "string":
        return decode_string(data)
    if not data:
        return None
    parts, at = [], 0
    while at < len(data):
        start = data.index(b":", at) + 1
        at = start + int(data[at:start - 1]) + 1
        parts.append(data[start:at - 1])
    return Set(parts) if type == "set" else Hash(zip(parts[::2], parts[1::2]))


def encode(value: Hash | Set, to_bytes: Callable[[Any, str], bytes]) -> tuple[bytes, int]:
    """The stored form, and the flag of its put."""
    if isinstance(value, Set):
        parts, flag = sorted({to_bytes(member, "a member") for member in value}), _native.AS_SET
    else:
        fields = {to_bytes(f, "a field"): to_bytes(v, "a field's value") for f, v in value.items()}
        parts, flag = [part for pair in sorted(fields.items()) for part in pair], _native.AS_HASH
    return b"".join(b"%d:%s," % (len(part), part) for part in parts), flag
