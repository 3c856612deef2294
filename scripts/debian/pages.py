"""Copies the manual into a package: `pages.py SOURCE DESTINATION`.

The manual includes its drawings, and the schemas that explain the fields of the client protocol.

The pages also link to source files and to pages for developers, which no package has. Such a link
becomes plain text that names the file.
"""

import os
import re
import sys
from pathlib import Path

PAGES = ["README.md", "CHANGELOG.md", "docs/**/*.md", "docs/drawings/*", "proto/README.md",
         "proto/quoit.proto", "proto/ring.proto"]
LINK = re.compile(r"\[([^\[\]]+)\]\((?![a-z]+:)([^)#\s]+)[^)\s]*\)")


def packaged(source: Path, page: Path, pages: set[Path]) -> str:
    def mend(link: re.Match[str]) -> str:
        target = Path(os.path.normpath(page.parent / link[2]))
        if target in pages:
            return link[0]
        if link[1].strip("`") == str(target):
            return f"`{target}` in the source"
        return f"{link[1]} (`{target}` in the source)"
    return LINK.sub(mend, (source / page).read_text(encoding="utf-8"))


def main() -> None:
    source, destination = map(Path, sys.argv[1:])
    pages = {page.relative_to(source) for pattern in PAGES for page in source.glob(pattern)}
    for page in pages:
        (destination / page).parent.mkdir(parents=True, exist_ok=True)
        if page.suffix == ".png":
            (destination / page).write_bytes((source / page).read_bytes())
        else:
            (destination / page).write_text(packaged(source, page, pages), encoding="utf-8")


if __name__ == "__main__":
    main()
