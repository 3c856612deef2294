"""Reads the nested lists of fields in the manual's reference of JSON output."""

import re

ITEM = re.compile(r"^( *)- (each element|`\w+`(?:, `\w+`)*) \((\w+\??)\)", re.M)


def documented(root, heading):
    """{path: type} up to the next heading, in the page's order: {"nodes[].id": "string"}."""
    page = (root / "docs/reference/json.md").read_text()
    _, section = re.split(rf"\n#+ {re.escape(heading)}\n", page)
    fields, parents = {}, [""]
    for indent, names, kind in ITEM.findall(section.split("\n#")[0]):
        depth = len(indent) // 2
        for name in re.findall(r"`(\w+)`", names) or [""]:
            path = f"{parents[depth]}.{name}".strip(".")
            fields[path] = kind
        parents[depth + 1:] = [path + "[]" if kind.startswith("array") else path]
    return fields
