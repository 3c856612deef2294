"""Writes the conversions between protobuf-c's structs and the plain ones.

For each message there are pb_read_NAME and pb_write_NAME. Where the schema says @hand, that
function is only declared, and what would be its body is pb_read_NAME_fields or
pb_write_NAME_fields. proto/wire/wire_pb.h has the functions that the generated ones call.
"""
from __future__ import annotations

from names import (block, c_switch, case_of, column, count, expression, function, indented,
                   is_array, is_empty, is_flat, leads_column, length, path, pb_macro, pb_type, per,
                   selector, snake, switch, tag)
from schema import NUMBERS, Field, Item, Message, Schema


def head(m: Message, direction: str, suffix: str = "") -> str:
    pb, plain = pb_type(m), "struct " + tag(m)
    arguments = (f"const {pb} *pb, struct pb_reader *r, {plain} *ret" if direction == "read" else
                 f"const {plain} *from, struct pb_writer *w, {pb} *ret")
    return f"void pb_{direction}_{snake(m.name)}{suffix}({arguments})"


def condition(f: Field) -> str:
    """When the field is sent, as an expression on `from`; empty: always."""
    if "when" in f.marks:
        return expression(f.marks["when"], "from->")
    if not f.message or "always" in f.marks or f.repeated:
        return ""
    if "pointer" in f.marks:
        return "from->" + path(f)
    if "when" not in f.message.marks:
        return ""
    any_set = " || ".join("." + path(inner) for inner in f.message.fields)
    return expression(f.message.marks["when"] or any_set, f"from->{path(f)}.")


def is_lent(f: Field) -> bool:
    """Whether both lists have the same layout, so that one can point at the other."""
    is_whole = "per" in f.marks or not ("type" in f.marks or column(f))
    return f.type_name in NUMBERS - {"bool"} and is_whole


# ---- reading ------------------------------------------------------------------------------------

def why(item: Item, text: str) -> str:
    """The sentence for a client whose request has this fault."""
    return f'WIRE_MALFORMED "{item.name.split()[-1]} {text}"'


def need(item: Item, holds: str, text: str) -> str:
    return f"pb_need(r, {holds}, {why(item, text)});"


def read_number(f: Field, source: str, target: str) -> list[str]:
    lines, value = [], source
    if f.enum and f.marks.get("unknown") != "kept":
        numbers = [v.number for v in f.enum.values]
        sparse = [n for i, n in enumerate(numbers) if n != i]
        if sparse and "unknown" not in f.marks:
            raise f.wrong("the enum's numbers have gaps, so the field needs @unknown")
        known = f"(unsigned){source} <= {len(numbers) - len(sparse) - 1}"
        known += "".join(f" || {source} == {n}" for n in sparse)
        other = "UINT_MAX" if f.marks.get("unknown") == "highest" else "0"
        value = f"({known} ? (unsigned){source} : {other})"
        if f.marks.get("unknown") == "unsupported":
            lines.append(f"pb_fail(r, {known} ? 0 : -ERR_UNSUPPORTED);")
        elif "unknown" not in f.marks:
            listed = ", ".join(map(str, numbers[:-1]))
            lines.append(need(f, known, f"is not {listed} or {numbers[-1]}"))
    if "or" in f.marks:
        value = f"({value} ? {value} : {f.marks['or']})"
    if "min" in f.marks and not f.repeated:
        number = "(unsigned)" + source if f.enum else source
        lines.append(need(f, f"{number} >= {f.marks['min']}", "is too low"))
    if "max" in f.marks and not f.repeated:
        lines.append(need(f, f"{source} <= {f.marks['max']}", "is too high"))
    cast = f"(__typeof__({target}))" if f.enum or "type" in f.marks or column(f) else ""
    return [*lines, f"{target} = {cast}{value};"]


def read_bytes(f: Field, source: str, target: str) -> list[str]:
    if is_array(f):
        fits = f"pb_take_array({source}, &{target}, sizeof({target}))"
        return [need(f, f"{source}.len == 0 || {fits}" if "optional" in f.marks else fits,
                     "has a wrong length")]
    lines = [f"{target} = pb_slice({source});"]
    if "text" in f.marks:
        lines.append(need(f, f"pb_is_text({source}, {f.marks['text']})",
                          "is too long, or is not printable ASCII"))
    if "max" in f.marks and not f.repeated:
        lines.append(need(f, f"{source}.len <= {f.marks['max']}", "is too long"))
    return lines


def read_value(m: Message, f: Field, source: str, target: str) -> list[str]:
    """Reads a field, or one entry of its list."""
    if not f.message:
        return (read_bytes if f.type_name == "bytes" else read_number)(f, source, target)
    if is_empty(f.message):
        return []
    call = f"pb_read_{snake(f.message.name)}"
    lines = [f"pb_drop_extra(pb->{f.name});"] if "no_extra" in f.marks else []
    if "pointer" not in f.marks:
        return [*lines, f"{call}({source}, r, {'ret' if is_flat(m, f) else '&' + target});"]
    return lines + block(f"if (({target} = pb_room(r, 1, sizeof(*{target}))))",
                         [f"{call}({source}, r, pb_lend({target}));"])


def read_list(m: Message, f: Field) -> list[str]:
    n, target = f"pb->n_{f.name}", "ret->" + path(f)
    if column(f) and not leads_column(m, f):
        lines = [need(f, f"{n} == ret->{count(f)}", "is not as long as the list before it")]
    elif "len" in f.marks:
        lines = [need(f, f"{n} == 0 || {n} == ({expression(f.marks['len'], 'ret->')})",
                      "has a wrong number of entries")]
    else:
        lines = [need(f, f"{n}{per(f, '/')} <= {f.marks['max']}", "has too many entries"),
                 f"ret->{count(f)} = r->error ? 0 : (uint32_t){n}{per(f, '/')};"]
    if "min" in f.marks:
        lines.append(need(f, f"{n} >= {f.marks['min']}", "has too few entries"))
    if "per" in f.marks:
        lines.append(need(f, f"{n}{per(f, '%')} == 0", "ends within an entry"))
    if "per" in f.marks and "type" in f.marks:
        lines.append(f"_Static_assert(sizeof(*{target}) == sizeof(*pb->{f.name}){per(f, '*')}, "
                     '"an entry is so many numbers in a row");')
    if "ascending" in f.marks:
        lines.append(need(f, f"pb_ascends(pb->{f.name}, {n})", "does not ascend"))
    if is_lent(f) and "inline" not in f.marks:
        return [*lines, f"{target} = {n} ? (const void *)pb->{f.name} : NULL;"]
    if "inline" not in f.marks and leads_column(m, f):
        room = f"pb_room(r, {n}, sizeof(*{target}))"
        lines.append(f"{target} = " + (f"{n} ? {room} : NULL;" if "len" in f.marks else room + ";"))
    entry = f"{target}[i]" if "inline" in f.marks else f"PB_ENTRY({target}, i)"
    return lines + block(f"for (size_t i = 0; !r->error && i < {n}; i++)",
                         read_value(m, f, f"pb->{f.name}[i]", entry + column(f)))


def valid(f: Field) -> list[str]:
    if "check" not in f.marks:
        return []
    return [need(f, f"{f.marks['check']}(ret->{path(f)})", "is not valid")]


def read_field(m: Message, f: Field) -> list[str]:
    source, target = "pb->" + f.name, "ret->" + path(f)
    if f.repeated:
        lines = read_list(m, f)
    elif not f.message:
        lines = read_value(m, f, source, target)
    elif condition(f):
        lines = block(f"if ({source})", read_value(m, f, source, target))
    else:
        lines = read_value(m, f, f"{source} ? {source} : &no_{snake(f.message.name)}", target)
        lines.insert(0, f"static const {pb_type(f.message)} no_{snake(f.message.name)} = "
                        f"{pb_macro(f.message, 'INIT')};")
        lines = ["{", *indented(lines), "}"]
    lines += valid(f)
    return block("if (r->secrets)", lines) if "secret" in f.marks else lines


def read_rest(m: Message, oneof: list[str], present: dict[str, str]) -> list[str]:
    """What follows the fields outside the oneof. oneof: the statements that read it, if there is
    one. present: for the messages that may have come, by the field's name, whether they have."""
    lines = [need(local, f"{local.marks['check']}(ret->{local.name.split()[-1]})", "is not valid")
             for local in m.locals if "check" in local.marks]
    if "extra" in m.marks:
        lines.append(f"ret->extra = pb_read_extra(&pb->base, r, {m.marks['extra']});")
    if m.oneof and "unless" in m.oneof.marks:
        lines += block(f"if (!({expression(m.oneof.marks['unless'], 'ret->')}))", oneof)
    elif m.oneof:
        lines += oneof
    for f in m.fields:
        if "rules" in f.marks and f.name in present:
            lines += block(f"if ({present[f.name]})", [f"{f.marks['rules']}(r, ret);"])
    return lines + ([f"{m.marks['rules']}(r, ret);"] if "rules" in m.marks else [])


def read_oneof(m: Message) -> list[str]:
    if not m.oneof:
        return []
    return c_switch(f"pb->{m.oneof.name}_case", {
        pb_macro(m, f"{m.oneof.name}_{f.name}"): [
            f"ret->{selector(m.oneof)[1]} = {case_of(f)};",
            *read_value(m, f, "pb->" + f.name, "ret->" + path(f))]
        for f in m.fields if f.oneof}, [])


def read_body(m: Message) -> list[str]:
    lines = [line for f in m.fields if not f.oneof and not f.by_hand("read")
             for line in read_field(m, f)]
    return lines + read_rest(m, read_oneof(m), {f.name: "pb->" + f.name for f in m.fields})


# ---- writing ------------------------------------------------------------------------------------

def write_value(m: Message, f: Field, source: str, target: str) -> list[str]:
    """Writes a field, or one entry of its list."""
    if is_array(f):
        write = "pb_array_or_none" if "optional" in f.marks else "pb_array"
        return [f"{target} = {write}(&{source}, sizeof({source}));"]
    if f.type_name == "bytes":
        return [f"{target} = pb_bytes({source});"]
    if not f.message:
        is_other = f.enum or "type" in f.marks or column(f)
        return [f"{target} = {f'(__typeof__({target}))' if is_other else ''}{source};"]
    has_room = f"({target} = pb_new(w, sizeof(*{target})))"
    if is_empty(f.message):
        return block(f"if ({has_room})",
                     [f"*{target} = ({pb_type(f.message)}){pb_macro(f.message, 'INIT')};"])
    if "pointer" in f.marks:
        has_room = f"pb_has(w, {source} != NULL) && {has_room}"
    plain = "from" if is_flat(m, f) else source if "pointer" in f.marks else "&" + source
    return block(f"if ({has_room})",
                 [f"pb_write_{snake(f.message.name)}({plain}, w, {target});"] +
                 ([f"pb_drop_extra({target});"] if "no_extra" in f.marks else []))


def write_list(m: Message, f: Field) -> list[str]:
    n, source, target = f"ret->n_{f.name}", "from->" + path(f), "ret->" + f.name
    lines = [f"{n} = {length(f, 'from->')}{per(f, '*')};"]
    if "inline" in f.marks:
        lines.append(f"pb_has(w, {n} <= {f.marks['max']});")
    if is_lent(f):
        return [*lines, f"{target} = pb_lend({source});"]
    entry = pb_type(f.message) + " *" if f.message else f"*{target}"
    return [*lines, f"{target} = pb_new(w, {n} * sizeof({entry}));",
            *block(f"for (size_t i = 0; {target} && !w->error && i < {n}; i++)",
                   write_value(m, f, f"{source}[i]{column(f)}", target + "[i]"))]


def write_field(m: Message, f: Field) -> list[str]:
    lines = (write_list(m, f) if f.repeated else
             write_value(m, f, "from->" + path(f), "ret->" + f.name))
    if condition(f):
        lines = block(f"if ({condition(f)})", lines)
    return block("if (w->secrets)", lines) if "secret" in f.marks else lines


def write_body(m: Message) -> list[str]:
    lines = [f"*ret = ({pb_type(m)}){pb_macro(m, 'INIT')};"]
    lines += [line for f in m.fields if not f.oneof and not f.by_hand("write")
              for line in write_field(m, f)]
    if "extra" in m.marks:
        lines.append("pb_write_extra(from->extra, w, &ret->base);")
    if not m.oneof:
        return lines
    if "unless" in m.oneof.marks:
        lines += block(f"if ({expression(m.oneof.marks['unless'], 'from->')})", ["return;"])
    bodies = {f.name: [f"ret->{m.oneof.name}_case = {pb_macro(m, f'{m.oneof.name}_{f.name}')};",
                       *write_value(m, f, "from->" + path(f), "ret->" + f.name)]
              for f in m.fields if f.oneof}
    # An enum that is written by hand may have values without a field, which cannot be sent.
    otherwise = [] if "last" in m.oneof.marks else ["pb_has(w, false);"]
    return lines + switch(m, "from->", bodies, otherwise)


# ---- the files ----------------------------------------------------------------------------------

def converted(schemas: list[Schema]) -> list[tuple[Message, str]]:
    return [(m, direction) for s in schemas for m in s.messages if not is_empty(m)
            for direction in ("read", "write")]


def header(schemas: list[Schema]) -> list[str]:
    lines = [f'#include "{s.name}.pb-c.h"' for s in schemas]
    lines += ["", "struct pb_reader;", "struct pb_writer;", ""]
    for m, direction in converted(schemas):
        lines.append(head(m, direction) + ";")
        if m.by_hand(direction):
            lines.append(head(m, direction, "_fields") + ";")
    rules = (f"void {item.marks['rules']}(struct pb_reader *r, struct {tag(m)} *ret);"
             for s in schemas for m in s.messages for item in [m, *m.fields]
             if "rules" in item.marks)
    return lines + sorted(set(rules))


def source(schemas: list[Schema]) -> list[str]:
    return [line for m, direction in converted(schemas)
            for line in function(head(m, direction, "_fields" if m.by_hand(direction) else ""),
                                 read_body(m) if direction == "read" else write_body(m))]
