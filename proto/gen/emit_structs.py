"""Writes the plain enums and structs, with the comments of the schema."""
from __future__ import annotations

import textwrap

from names import (cases, column, count, indented, is_empty, is_flat, is_generated, path, selector,
                   tag, value_type)
from schema import Enum, Field, Item, Message, Oneof, Schema, Value


def commented(item: Item, *lines: str) -> list[str]:
    words = textwrap.wrap(item.comment.replace("*/", "* /"), 88)
    return [*(f"/* {line} */" for line in words), *lines]


def enum(e: Enum) -> list[str]:
    body = [line for v in e.values
            for line in commented(v, f"{v.marks.get('as', v.name)} = {v.number},")]
    body += [line for local in e.locals for line in commented(local, local.name + ",")]
    if "last" in e.marks:
        body.append(f"{e.marks['last']} = {e.values[-1].name},")
    return ["", *commented(e, f"enum {tag(e)} {{"), *indented(body), "};"]


def declarations(f: Field, name: str) -> list[str]:
    c_type = value_type(f)
    if "inline" in f.marks:
        return [f"{c_type} {name}[{f.marks['max']}];", f"size_t {count(f)};"]
    if f.repeated:
        return [f"const {c_type} *{name};"] + ([] if "len" in f.marks else [f"size_t {count(f)};"])
    if "pointer" in f.marks:
        return [f"const {c_type} *{name};"]
    if "size" in f.marks and "type" not in f.marks:
        return [f"{c_type} {name}[{f.marks['size']}];"]
    return [f"{c_type} {name};"]


def has_member(message: Message, f: Field) -> bool:
    """Whether the field declares a member, of the struct or of its union u."""
    if "none" in f.marks or is_flat(message, f) or (f.message and is_empty(f.message)):
        return False
    return "." not in path(f).removeprefix("u.") and not (column(f) and "type" not in f.marks)


def struct(messages: list[Message]) -> list[str]:
    """The struct that these messages share. A member that several of them have stands once. The
    members of a message that holds the others come first."""
    members: dict[str, tuple[Item, list[str]]] = {}  # by path

    def add(item: Item, where: str, lines: list[str]) -> None:
        if members.setdefault(where, (item, lines))[1] != lines:
            raise item.wrong(f"{where} is declared otherwise at {members[where][0].place}")

    messages = sorted(messages, key=lambda m: not m.oneof)
    for m in messages:
        for f in m.fields:
            if f.oneof:
                c_type, name, _ = selector(f.oneof)
                add(f.oneof, name, [f"{c_type} {name};"])
            if has_member(m, f):
                add(f, path(f), declarations(f, path(f).removeprefix("u.")))
        for local in m.locals:
            add(local, ("u." if local.oneof else "") + local.name, [local.name + ";"])
        if "extra" in m.marks:
            add(Item("extra", m.place, "packed fields that this version does not know"), "extra",
                ["struct slice extra;"])

    def body(in_union: bool) -> list[str]:
        return [line for where, (item, lines) in members.items()
                if where.startswith("u.") == in_union for line in commented(item, *lines)]

    union = ["union {", *indented(body(True)), "} u;"] if body(True) else []
    return ["", *commented(messages[0], f"struct {tag(messages[0])} {{"),
            *indented(body(False) + union), "};"]


def selector_enum(message: Message, oneof: Oneof) -> Enum:
    """The enum that tells which field of the oneof is set."""
    c_type, _, prefix = selector(oneof)
    return Enum(oneof.name, oneof.place,
                marks={"enum": c_type.removeprefix("enum "), "last": oneof.marks["last"]},
                values=[Value(name, oneof.place, number=number)
                        for number, name in enumerate([prefix + "NONE", *cases(message)])])


def enums(schemas: list[Schema]) -> list[str]:
    selectors = [selector_enum(m, m.oneof) for s in schemas for m in s.messages
                 if m.oneof and "last" in m.oneof.marks]
    return [line for e in [e for s in schemas for e in s.enums] + selectors for line in enum(e)]


def structs(schemas: list[Schema], schema: Schema) -> list[str]:
    """The structs of one schema. A shared one stands where the last of its messages in the first
    of their schemas does, so that the structs that it holds stand above it."""
    def sharing(among: list[Schema], m: Message) -> list[Message]:
        return [other for s in among for other in s.messages if tag(other) == tag(m)]

    lines = []
    for m in schema.messages:
        is_earlier = sharing(schemas[:schemas.index(schema)], m)
        if is_generated(m) and not is_empty(m) and not is_earlier and sharing([schema], m)[-1] is m:
            lines += struct(sharing(schemas, m))
    return lines
