"""What UPDATE and DELETE of both clients share."""

from typing import Any, NamedTuple

from . import _native, _query
from ._errors import Incomplete
from ._handle import Handle
from ._pool import Pool
from ._results import RowCounts


class Task(NamedTuple):
    query: _query.Task
    options: "_native.Options"
    deadline_ms: int
    dry_run: bool
    pool: Pool


def run(handle: Handle, _: int, task: Task) -> tuple[Any, ...]:
    """Raises no refusal, which the pool would take to be about the default bucket."""
    try:
        return handle.execute(task.options, task.query.text, *task.query[2:], *task[2:4])
    finally:
        if not task.dry_run:
            task.pool.evict()  # all buckets: an interrupted call does not tell its own


def counts(asked: _query.Task, answer: tuple[Any, ...]) -> RowCounts:
    if len(answer) == 2:
        raise _query.refusal(asked, *answer)
    code, text, bucket, fields = answer
    rows = RowCounts(*fields)
    _query.warn(asked, bucket, rows.remarks)
    if code == 0:
        return rows
    cause = _query.refusal(asked, code, text)
    if rows.changed + rows.unknown == 0:
        raise cause
    error = Incomplete(f"{rows.changed} of {rows.matched} rows were changed, and {rows.unknown} "
                       f"more may have been: {text}", cause.code)
    error.count, error.rows, error.retry_after = rows.changed, rows, cause.retry_after
    raise error
