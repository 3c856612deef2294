#!/usr/bin/python3
"""The examples of docs/develop/queries.md print what the page says.

    test_query_page.py QUOITD QUOIT SOURCE       prints TAP
"""

import sys
import tempfile
from pathlib import Path

import rig
from harness import run_all
from pages import blocks
from test_docs import SOURCE, Reader

PAGE = "docs/develop/queries.md"


def questions_are_asked_of_a_table(reader):
    reader.output("PATH=$PWD/build/client:$PATH")
    reader.output(start := "build/server/quoitd --data /tmp/n1 --name n1 &")
    reader.wait_started(start)
    for heading in blocks(SOURCE / PAGE, "console"):
        reader.follow(PAGE, heading)


def main():
    with tempfile.TemporaryDirectory(dir=rig.scratch()) as scratch:
        reader = Reader(Path(scratch))
        try:
            return run_all([questions_are_asked_of_a_table], reader)
        finally:
            reader.close()


if __name__ == "__main__":
    sys.exit(main())
