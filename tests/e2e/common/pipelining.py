"""pipelining: sends many requests over one connection of client.py."""

import time

from client import QuoitError
from harness import START_S

UNDER_WAY = 32


def answers(c, operations):
    """Their results, in order; some are under way at a time. What a busy node refuses for now is
    asked again."""
    results, left = {}, list(range(len(operations)))
    until = time.monotonic() + START_S
    while left:
        some, left = left[:UNDER_WAY], left[UNDER_WAY:]
        asked = {c.send(c.request(**operations[i])): i for i in some}
        for r in [c.receive() for _ in some]:
            if not r.HasField("error"):
                results[asked[r.id]] = getattr(r, r.WhichOneof("result"))
            elif r.error.retryable and time.monotonic() < until:
                left.append(asked[r.id])
            else:
                raise QuoitError(r.id, r.error)
    return [results[i] for i in range(len(operations))]
