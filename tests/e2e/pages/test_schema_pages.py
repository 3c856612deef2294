#!/usr/bin/python3
"""The examples of the guides to schema files and to `quoit dev` print what the pages say.

    test_schema_pages.py QUOITD QUOIT SOURCE       prints TAP
"""

import rig  # noqa: F401
from reader import main, no_example_was_left_out

SCHEMA, DEV = "docs/develop/schema.md", "docs/develop/dev.md"


def a_schema_is_applied_and_exported(reader):
    reader.start_node()
    reader.save(SCHEMA, "yaml", "Write and apply a schema", "quoit.yaml")
    reader.follow(SCHEMA)


def a_command_runs_against_a_throwaway_node(reader):
    reader.follow(DEV)
    reader.output("! quoit get user:1")


if __name__ == "__main__":
    main([a_schema_is_applied_and_exported, a_command_runs_against_a_throwaway_node,
          no_example_was_left_out])
