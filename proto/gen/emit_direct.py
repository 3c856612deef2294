"""Writes the direct codecs: from bytes to plain structs and back, for messages with @direct.

A direct message with a oneof is an envelope, and gets wire_direct_unpack_NAME and
wire_direct_pack_NAME (proto/wire/wire_codecs.h). The others get static functions: read_NAME,
payload_NAME and write_NAME. proto/wire/wire_direct.h has the functions that these call.

A reader tries the fields by ascending numbers, and begins again until the input ends. So it takes
any order, and the usual one in one pass. A writer makes room for the *payload*, which is the
contents of the fields of type bytes, and for the most that all else can take. It writes each length
after the message.

A field passes through a variable of the type that it has in protobuf-c's struct, so the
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
# Type -> the most bytes of a value, or of its length. A negative enum takes 64 bits.
BYTES_MAX = {"bool": 1, "uint32": 5, "uint64": 10, "sint64": 10, "fixed64": 8, "fixed32": 4,
             "bytes": 5, "enum": 10}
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

def is_copied(m: Message, f: Field) -> bool:
    """Whether the field goes into the zeroed struct as it is. An absent one then costs nothing."""
    return not f.message and read_value(m, f, "V", "T") in (["T = V;"], ["T = pb_slice(V);"])


def take(m: Message, f: Field) -> list[str]:
    if f.oneof:
        return [f"chosen = {f.number};", "direct_take_message(&in, &body);"]
    if f.message:
        return [f"direct_take_message(&in, &{variable(f)});"]
    cast = "" if f.type_name == "bytes" else f"({pb_value_type(f)})"
    value = f"{cast}direct_take_{kind(f)[1]}(&in)"
    if is_copied(m, f):
        return read_value(m, f, value, "ret->" + path(f))
    return [f"{variable(f)} = {value};"]


def take_fields(m: Message, fields: list[Field]) -> list[str]:
    lines = ["const uint8_t *first = in.at;"]
    for f in sorted(fields, key=lambda f: f.number):
        lines += block(f"if (direct_takes_tag(&in, {tag_of(f)}))",
                       [*take(m, f), *block("if (in.at == in.end)", ["break;"])])
    return block("while (in.at != in.end)",
                 lines + block("if (in.at == first)", ["direct_give_up(&in);"]))


def convert(m: Message, f: Field) -> list[str]:
    if not f.message:
        return [] if is_copied(m, f) else read_value(m, f, variable(f), "ret->" + path(f))
    if not is_direct(f):
        return []
    lines = [call("read", m, f, "ret", variable(f), "r") + ";"]
    return block(f"if ({variable(f)}.data)", lines) if condition(f) else lines


def read_body(m: Message) -> list[str]:
    fields = [f for f in m.fields if is_direct(f)]
    lines = ["struct direct_in in = direct_in_of(bytes, r);",
             *(f"{pb_value_type(f)} {variable(f)} = {{0}};" for f in fields
               if not f.oneof and not is_copied(m, f))]
    if m.oneof:
        lines += ["struct slice body = {0};", "unsigned chosen = 0;"]
    lines += take_fields(m, fields)
    lines += [line for f in m.fields if not f.oneof for line in convert(m, f) + valid(f)]
    chosen = {str(f.number): [f"ret->{selector(f.oneof)[1]} = {case_of(f)};",
                              call("read", m, f, "ret", "body", "r") + ";"]
              for f in fields if f.oneof}
    return lines + read_rest(m, c_switch("chosen", chosen, ["direct_give_up(&in);"]),
                             {f.name: variable(f) + ".data" for f in fields if f.message})


# ---- writing ------------------------------------------------------------------------------------

def if_sent(m: Message, f: Field, *statements: str) -> list[str]:
    """Runs the statements if the field is sent. Unless that is a message, its variable is set."""
    if f.message:
        lines = list(statements)
    else:
        v = variable(f)
        lines = [f"{pb_value_type(f)} {v};", *write_value(m, f, "from->" + path(f), v),
                 *block(f"if ({v}{'.len' if f.type_name == 'bytes' else ''})", list(statements))]
    return block(f"if ({condition(f)})", lines) if condition(f) else ["{", *indented(lines), "}"]


def overhead(f: Field) -> int:
    """The most bytes that the field takes without its payload."""
    inner = sum(map(overhead, f.message.fields)) if f.message else 0
    own = BYTES_MAX["bytes" if f.message else "enum" if f.enum else f.type_name]
    return (1 if f.number << 3 < 0x80 else 2) + own + inner


def payload_field(m: Message, f: Field) -> list[str]:
    if not is_direct(f):
        if not m.oneof:
            raise f.wrong(f"only an envelope may hold {f.type_name}, which lacks @direct")
        return if_sent(m, f, DECLINE)
    if f.message:
        return if_sent(m, f, f"len += {call('payload', m, f, 'from')};")
    return if_sent(m, f, f"len += {variable(f)}.len;") if f.type_name == "bytes" else []


def payload_fields(m: Message) -> list[str]:
    return [line for f in m.fields if not f.oneof for line in payload_field(m, f)]


def write_message(m: Message, f: Field, payload: str) -> list[str]:
    return [f"uint8_t *fields = direct_begin_message(to, {tag_of(f)}, {payload});",
            f"to = direct_end_message(to, {tag_of(f)}, fields, "
            f"{call('write', m, f, 'from', 'fields')});"]


def write_field(m: Message, f: Field) -> list[str]:
    if f.message:
        return if_sent(m, f, *write_message(m, f, call("payload", m, f, "from")))
    return if_sent(m, f, f"to = direct_put_{kind(f)[1]}(to, {tag_of(f)}, {variable(f)});")


def write_fields(m: Message) -> list[str]:
    """By ascending numbers, as protobuf-c does."""
    lines = []
    fields = sorted(filter(is_direct, m.fields), key=lambda f: f.number)
    for in_oneof, run in groupby(fields, lambda f: f.oneof is not None):
        if not in_oneof:
            lines += [line for f in run for line in write_field(m, f)]
            continue
        lines += c_switch("chosen", {tag_of(f): ["{", *indented(write_message(m, f, "body_len")),
                                                 "}"] for f in run}, [])
    return lines


def pack_body(m: Message) -> list[str]:
    assert m.oneof
    room = sum(overhead(f) for f in m.fields if is_direct(f) and not f.oneof)
    lines = [f"size_t len = 0, body_len = 0, room = {room};", "unsigned chosen = 0;",
             "uint8_t *to, *begin;"]
    if "unless" in m.oneof.marks:
        lines += block(f"if ({expression(m.oneof.marks['unless'], 'from->')})", [DECLINE])
    bodies = {f.name: [f"chosen = {tag_of(f)};", f"body_len = {call('payload', m, f, 'from')};",
                       f"room += {overhead(f)};"]
              if is_direct(f) else [] for f in m.fields if f.oneof}
    return [*lines, *switch(m, "from->", bodies, []), *block("if (!chosen)", [DECLINE]),
            *payload_fields(m),
            *block("if (len + body_len > LIMIT_FRAME_BYTES)", ["return -ERR_FRAME_TOO_LARGE;"]),
            "room += len + body_len;",
            *block("if (begin_frame(out, room, &begin) < 0)", ["return -ERR_NO_MEMORY;"]),
            "to = begin;", *write_fields(m), "return direct_end_frame(out, begin, to, room);"]


# ---- the file -----------------------------------------------------------------------------------

def functions(m: Message) -> list[str]:
    name, plain = snake(m.name), "struct " + tag(m)
    lines = function(f"DIRECT_INLINE void read_{name}(struct slice bytes, struct pb_reader *r, "
                     f"{plain} *ret)", read_body(m))
    if not m.oneof:
        return [*lines,
                *function(f"DIRECT_INLINE size_t payload_{name}(const {plain} *from)",
                          ["size_t len = 0;", *payload_fields(m), "return len;"]),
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
