"""gen_wire.py FOLDER SCHEMA...: writes the C that follows from the schemas into the folder.

A schema stands behind those that it imports. README.md lists the files that are written.
"""
from __future__ import annotations

import sys
from pathlib import Path

import emit_convert
import emit_copy
import emit_direct
import emit_structs
from schema import Schema, SchemaError, read_files


def text(name: str, includes: list[str], lines: list[str]) -> str:
    lines = [*(f'#include "proto/{include}"' for include in includes), *lines]
    if name.endswith(".h"):
        guard = "QUOIT_PROTO_" + name.upper().replace(".", "_")
        lines = [f"#ifndef {guard}", f"#define {guard}", *lines, "", "#endif"]
    return "\n".join(["/* Written by proto/gen/gen_wire.py from the schemas. */", *lines, ""])


def files(schemas: list[Schema]) -> dict[str, str]:
    parts: dict[str, tuple[list[str], list[str]]] = {
        "enums.wire.h": ([], emit_structs.enums(schemas)),
        "convert.wire.h": (["wire/wire.h"], emit_convert.header(schemas)),
        "convert.wire.c": (["wire/wire_pb.h"], emit_convert.source(schemas)),
        "copy.wire.c": (["wire/wire_copy.h"], emit_copy.source(schemas)),
        "direct.wire.c": (["wire/wire_direct.h"], emit_direct.source(schemas)),
    }
    above = "enums.wire.h"
    for schema in schemas:
        includes = [above, *schema.marks.get("include", "").replace(",", " ").split()]
        parts[schema.name + ".wire.h"] = (includes, emit_structs.structs(schemas, schema))
        above = schema.name + ".wire.h"
    return {name: text(name, *part) for name, part in parts.items()}


def main() -> int:
    if len(sys.argv) < 3:
        print(__doc__, file=sys.stderr)
        return 2
    try:
        written = files(read_files([Path(name) for name in sys.argv[2:]]))
    except SchemaError as error:
        print(error, file=sys.stderr)
        return 1
    for name, content in written.items():
        Path(sys.argv[1], name).write_text(content, encoding="utf-8")
    return 0


if __name__ == "__main__":
    sys.exit(main())
