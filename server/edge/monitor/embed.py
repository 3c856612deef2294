#!/usr/bin/python3
"""Writes the console's files as the table that console_files.h declares: `embed.py OUT.c FILE...`.
"""

import sys
from pathlib import Path

TYPES = {
    ".css": "text/css; charset=utf-8",
    ".html": "text/html; charset=utf-8",
    ".js": "text/javascript; charset=utf-8",
    ".svg": "image/svg+xml",
}
BYTES_A_LINE = 24


def array(name: str, data: bytes) -> str:
    """A list of numbers, because C limits the length of a string."""
    lines = (",".join(map(str, data[at:at + BYTES_A_LINE])) + ",\n"
             for at in range(0, len(data), BYTES_A_LINE))
    return f"static const uint8_t {name}[] = {{\n{''.join(lines)}0}};\n"


def source(files: list[Path]) -> str:
    arrays, rows = "", ""
    for number, file in enumerate(files):
        if file.suffix not in TYPES:
            sys.exit(f"{file} has no known type: add its ending to TYPES in {sys.argv[0]}")
        data = file.read_bytes()
        path = "/" if file.name == "index.html" else "/" + file.name
        arrays += array(f"file_{number}", data)
        rows += f'    {{"{path}", "{TYPES[file.suffix]}", {{file_{number}, {len(data)}}}}},\n'
    return ('/* Written by embed.py. */\n#include "server/edge/monitor/console_files.h"\n'
            f"{arrays}const struct console_file console_files[] = {{\n{rows}    {{0}}}};\n")


if __name__ == "__main__":
    Path(sys.argv[1]).write_text(source([Path(name) for name in sys.argv[2:]]))
