"""The plugin for pytest, which finds it by the package's entry point. Nothing else imports it."""

from collections.abc import Iterator

import pytest

from quoit.testing import TemporaryNode


@pytest.fixture
def quoit_node(request: pytest.FixtureRequest) -> Iterator[TemporaryNode]:
    """An empty quoit store for this test alone: `quoit.connect(quoit_node.endpoints)`."""
    with TemporaryNode() as node:
        yield node
    request.node.add_report_section("teardown", "quoitd", node.log)  # shown if the test has failed
