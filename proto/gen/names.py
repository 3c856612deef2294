"""What a message, an enum or a field is called in C: in protobuf-c's code, and as a plain value."""
from __future__ import annotations

import re

from schema import Enum, Field, Message, Oneof

C_TYPES = {"bool": "bool", "uint32": "uint32_t", "fixed32": "uint32_t", "uint64": "uint64_t",
           "fixed64": "uint64_t", "sint64": "int64_t", "bytes": "struct slice"}


def snake(name: str) -> str:
    return re.sub(r"(?<!^)(?=[A-Z])", "_", name).lower()


def indented(lines: list[str]) -> list[str]:
    return ["    " + line if line else line for line in lines]


def block(head: str, body: list[str]) -> list[str]:
    return [head + " {", *indented(body), "}"]


def c_switch(value: str, bodies: dict[str, list[str]], otherwise: list[str]) -> list[str]:
    lines = [f"switch ({value}) {{"]
    for case, body in bodies.items():
        lines += [f"case {case}:", *indented([*body, "break;"])]
    return [*lines, "default:", *indented([*otherwise, "break;"]), "}"]


def function(head: str, body: list[str]) -> list[str]:
    return ["", head, "{", *indented(body), "}"]


# ---- protobuf-c's names -------------------------------------------------------------------------

def pb_type(item: Message | Enum) -> str:
    return "__".join([*item.package.title().split("."), item.name])


def pb_macro(message: Message, name: str) -> str:
    return "__".join([*message.package.split("."), snake(message.name), name]).upper()


# ---- plain names --------------------------------------------------------------------------------

def tag(item: Message | Enum) -> str:
    """The name of the plain struct or enum."""
    return item.marks.get("enum" if isinstance(item, Enum) else "struct",
                          "wire_" + snake(item.name))


def is_generated(message: Message) -> bool:
    return tag(message).startswith("wire_")


def is_empty(message: Message) -> bool:
    """An empty message has no struct."""
    return not message.fields and not message.locals


def is_flat(holder: Message, f: Field) -> bool:
    """Whether the field is a message whose fields lie in the struct of its holder."""
    return f.message is not None and tag(f.message) == tag(holder)


def is_array(f: Field) -> bool:
    """Whether the field's bytes have a fixed length, and lie in the struct."""
    return "id" in f.marks or "size" in f.marks


def value_type(f: Field) -> str:
    """The type of the field, or of one entry of its list."""
    if "type" in f.marks:
        return f.marks["type"]
    if is_array(f):
        return "struct wire_id" if "id" in f.marks else "uint8_t"
    if f.message:
        return "struct " + tag(f.message)
    return "enum " + tag(f.enum) if f.enum else C_TYPES[f.type_name]


def path(f: Field) -> str:
    """Where the field lies in its struct. Of a column, "steps[].kind", that is the list."""
    return f.marks.get("as", "u." + f.name if f.oneof else f.name).partition("[]")[0]


def column(f: Field) -> str:
    """".kind" for a list that is one column of a list of structs; otherwise empty."""
    return f.marks.get("as", "").partition("[]")[2]


def leads_column(message: Message, f: Field) -> bool:
    return f is next(other for other in message.fields if path(other) == path(f))


def count(f: Field) -> str:
    """The member that counts the list's entries."""
    return f.marks.get("count", "n_" + path(f))


def per(f: Field, operator: str) -> str:
    """Goes behind a count, to turn entries of the plain list into numbers sent, or back."""
    return f" {operator} {f.marks['per']}" if "per" in f.marks else ""


def expression(text: str, struct: str) -> str:
    """Fills in a mark's argument: with struct "from->", ".hlc" becomes "from->hlc"."""
    return re.sub(r"(?<![\w\])])\.(?=[a-z])", struct, text)


def length(f: Field, struct: str) -> str:
    """The number of entries in the plain list."""
    if "len" in f.marks:
        return f"({struct}{path(f)} ? (size_t)({expression(f.marks['len'], struct)}) : 0)"
    return struct + count(f)


def selector(oneof: Oneof) -> tuple[str, str, str]:
    """Type and name of the member that tells which field is set, and the prefix of its values."""
    found = re.fullmatch(r"(enum \w+) (\w+), (\w+)", oneof.marks["by"])
    if not found:
        raise oneof.wrong("@by takes a member and a prefix, as in @by(enum wire_op op, OP_)")
    return found[1], found[2], found[3]


def case_of(f: Field) -> str:
    assert f.oneof
    return f.marks.get("is", selector(f.oneof)[2] + f.name.upper())


def cases(message: Message) -> dict[str, list[Field]]:
    """The fields of the oneof for each value of its selector. Where there are several, the one
    without @when stands last, and the others from the newest to the oldest."""
    found: dict[str, list[Field]] = {}
    for f in message.fields:
        if f.oneof:
            found.setdefault(case_of(f), []).append(f)
    for fields in found.values():
        fields.sort(key=lambda f: ("when" not in f.marks, -f.number))
        if sum("when" not in f.marks for f in fields) != 1:
            raise fields[0].wrong(f"of the fields for {case_of(fields[0])}, all but one need @when")
    return found


def switch(message: Message, struct: str, bodies: dict[str, list[str]],
           otherwise: list[str]) -> list[str]:
    """A switch over the plain selector. bodies: what to do for each field, by its name."""
    assert message.oneof
    lines = [f"switch ({struct}{selector(message.oneof)[1]}) {{"]
    for case, fields in cases(message).items():
        lines.append(f"case {case}:")
        for f in fields:
            body = [*bodies[f.name], "break;"]
            if "when" in f.marks:
                body = block(f"if ({expression(f.marks['when'], struct)})", body)
            lines += indented(body)
    return [*lines, "default:", *indented([*otherwise, "break;"]), "}"]
