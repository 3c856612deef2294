"""Writes the direct codecs: from bytes to plain structs and back, for messages with @direct.

A direct message with a oneof is an envelope, and gets wire_direct_unpack_NAME and
wire_direct_pack_NAME (proto/wire/wire_codecs.h). The others get static functions: read_NAME,
size_NAME and write_NAME. proto/wire/wire_direct.h has the functions that these call.

Each field passes through a variable of the type that it has in protobuf-c's struct, so the
statements that check and convert it are those of emit_convert.py.
"""
from __future__ import annotations

from itertools import groupby

from emit_convert import condition, read_rest, read_value, valid, write_value
from names import (C_TYPES, block, c_switch, case_of, expression, function, indented, is_flat, path,
                   selector, snake, switch, tag)
from schema import Field, Message, Schema

# Type -> protobuf's wire type, and the end of the names of its functions in wire_direct.h.
KINDS = {"bool": (0, "varint"), "uint32": (0, "varint"), "uint64": (0, "varint"),
         "sint64": (0, "zigzag"), "fixed64": (1, "fixed64"), "fixed32": (5, "fixed32"),
         "bytes": (2, "bytes")}
NUMBER_MAX = 2047  # of a field whose tag has two bytes
DECLINE = "return WIRE_NOT_DIRECT;"


def is_direct(f: Field) -> bool:
    return not f.message or "direct" in f.message.marks


def check(m: Message) -> None:
    if not m.fields or m.by_hand("read") or m.by_hand("write") or "extra" in m.marks:
        raise m.wrong("a direct message needs a field, and takes none of @hand, @none and @extra")
    for f in m.fields:
        if f.repeated or "secret" in f.marks or (is_direct(f) and "pointer" in f.marks):
            raise f.wrong("a direct message has no list, @secret or @pointer")
        if f.number > NUMBER_MAX:
            raise f.wrong(f"a direct message has no number above {NUMBER_MAX}")
        if not (is_direct(f) or f.oneof or condition(f)):
            raise f.wrong(f"it is always sent, so {f.type_name} needs @direct too")
        if f.message and f.message.oneof and is_direct(f):
            raise f.wrong("a direct message with a oneof cannot be part of another")


def kind(f: Field) -> tuple[int, str]:
    return KINDS["bytes" if f.message else "uint32" if f.enum else f.type_name]


def tag_of(f: Field) -> str:
    """The one or two bytes that precede the field, as a little-endian number."""
    n = f.number << 3 | kind(f)[0]
    return hex(n if n < 0x80 else n & 0x7f | 0x80 | n >> 7 << 8)


def variable(f: Field) -> str:
    return "v_" + f.name


def pb_value_type(f: Field) -> str:
    if f.message:
        return "struct slice"
    if f.type_name == "bytes":
        return "ProtobufCBinaryData"
    return "int32_t" if f.enum else C_TYPES[f.type_name]


def call(verb: str, m: Message, f: Field, struct: str, *before: str) -> str:
    """Calls a function of the field's message."""
    assert f.message
    plain = struct if is_flat(m, f) else f"&{struct}->{path(f)}"
    return f"{verb}_{snake(f.message.name)}({', '.join([*before, plain])})"


# ---- reading ------------------------------------------------------------------------------------

def take(f: Field) -> list[str]:
    if f.oneof:
        return [f"chosen = {f.number};", "direct_take_message(&in, &body);"]
    if f.message:
        return [f"direct_take_message(&in, &{variable(f)});"]
    cast = "" if f.type_name == "bytes" else f"({pb_value_type(f)})"
    return [f"{variable(f)} = {cast}direct_take_{kind(f)[1]}(&in);"]


def convert(m: Message, f: Field) -> list[str]:
    if not f.message:
        return read_value(m, f, variable(f), "ret->" + path(f))
    if not is_direct(f):
        return []
    lines = [call("read", m, f, "ret", variable(f), "r") + ";"]
    return block(f"if ({variable(f)}.data)", lines) if condition(f) else lines


def read_body(m: Message) -> list[str]:
    fields = [f for f in m.fields if is_direct(f)]
    lines = ["struct direct_in in = direct_in_of(bytes, r);",
             *(f"{pb_value_type(f)} {variable(f)} = {{0}};" for f in fields if not f.oneof)]
    if m.oneof:
        lines += ["struct slice body = {0};", "unsigned chosen = 0;"]
    lines += block("while (in.at != in.end)",
                   c_switch("direct_take_tag(&in)", {tag_of(f): take(f) for f in fields},
                            ["direct_give_up(&in);"]))
    lines += [line for f in m.fields if not f.oneof for line in convert(m, f) + valid(f)]
    chosen = {str(f.number): [f"ret->{selector(f.oneof)[1]} = {case_of(f)};",
                              call("read", m, f, "ret", "body", "r") + ";"]
              for f in fields if f.oneof}
    return lines + read_rest(m, c_switch("chosen", chosen, ["direct_give_up(&in);"]),
                             {f.name: variable(f) + ".data" for f in fields if f.message})


# ---- writing ------------------------------------------------------------------------------------

def if_sent(m: Message, f: Field, statement: str) -> list[str]:
    """Runs the statement if the field is sent. Unless that is a message, its variable is set."""
    if f.message:
        return block(f"if ({condition(f)})", [statement]) if condition(f) else [statement]
    v = variable(f)
    lines = [f"{pb_value_type(f)} {v};", *write_value(m, f, "from->" + path(f), v),
             *block(f"if ({v}{'.len' if f.type_name == 'bytes' else ''})", [statement])]
    return block(f"if ({condition(f)})", lines) if condition(f) else ["{", *indented(lines), "}"]


def size_field(m: Message, f: Field) -> list[str]:
    if not is_direct(f):
        if not m.oneof:
            raise f.wrong(f"only an envelope may hold {f.type_name}, which lacks @direct")
        return if_sent(m, f, DECLINE)
    size = (f"message({tag_of(f)}, {call('size', m, f, 'from')})" if f.message else
            f"{kind(f)[1]}({tag_of(f)}, {variable(f)})")
    return if_sent(m, f, f"len += direct_size_{size};")


def write_field(m: Message, f: Field) -> list[str]:
    if not f.message:
        return if_sent(m, f, f"to = direct_put_{kind(f)[1]}(to, {tag_of(f)}, {variable(f)});")
    head = f"direct_put_varint(to, {tag_of(f)}, {call('size', m, f, 'from')})"
    return if_sent(m, f, f"to = {call('write', m, f, 'from', head)};")


def size_fields(m: Message) -> list[str]:
    return [line for f in m.fields if not f.oneof for line in size_field(m, f)]


def write_fields(m: Message) -> list[str]:
    """By ascending numbers, as protobuf-c does."""
    lines = []
    fields = sorted(filter(is_direct, m.fields), key=lambda f: f.number)
    for in_oneof, run in groupby(fields, lambda f: f.oneof is not None):
        if not in_oneof:
            lines += [line for f in run for line in write_field(m, f)]
            continue
        lines += c_switch("chosen", {tag_of(f): [
            f"to = direct_put_varint(to, {tag_of(f)}, body_len);",
            f"to = {call('write', m, f, 'from', 'to')};"] for f in run}, [])
    return lines


def pack_body(m: Message) -> list[str]:
    assert m.oneof
    lines = ["size_t len = 0, body_len = 0;", "unsigned chosen = 0;", "uint8_t *to;", "int rc;"]
    if "unless" in m.oneof.marks:
        lines += block(f"if ({expression(m.oneof.marks['unless'], 'from->')})", [DECLINE])
    bodies = {f.name: [f"chosen = {tag_of(f)};", f"body_len = {call('size', m, f, 'from')};"]
              if is_direct(f) else [] for f in m.fields if f.oneof}
    return [*lines, *switch(m, "from->", bodies, []), *block("if (!chosen)", [DECLINE]),
            *size_fields(m),
            "rc = put_frame(out, len + direct_size_message(chosen, body_len), &to);",
            *block("if (rc < 0)", ["return rc;"]), *write_fields(m),
            "assert(to == out->data + out->len);", "return 0;"]


# ---- the file -----------------------------------------------------------------------------------

def functions(m: Message) -> list[str]:
    name, plain = snake(m.name), "struct " + tag(m)
    lines = function(f"DIRECT_INLINE void read_{name}(struct slice bytes, struct pb_reader *r, "
                     f"{plain} *ret)", read_body(m))
    if not m.oneof:
        return [*lines,
                *function(f"DIRECT_INLINE size_t size_{name}(const {plain} *from)",
                          ["size_t len = 0;", *size_fields(m), "return len;"]),
                *function(f"DIRECT_INLINE uint8_t *write_{name}(uint8_t *to, const {plain} *from)",
                          [*write_fields(m), "return to;"])]
    return [*lines,
            *function(f"bool wire_direct_unpack_{name}(struct slice body, {plain} *ret)",
                      ["struct pb_reader r = {0};",
                       *block("if (body.len > LIMIT_FRAME_BYTES)", ["return false;"]),
                       "zero_message(ret, sizeof(*ret));", f"read_{name}(body, &r, ret);",
                       "return !r.error;"]),
            *function(f"int wire_direct_pack_{name}(const {plain} *from, struct buf *out)",
                      pack_body(m))]


def source(schemas: list[Schema]) -> list[str]:
    messages = [m for s in schemas for m in s.messages if "direct" in m.marks]
    for m in messages:
        check(m)
    return [line for m in messages for line in functions(m)]
