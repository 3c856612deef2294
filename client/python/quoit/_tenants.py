"""Opens and pins a tenant of a list bucket, for both clients.

A change is planned, committed, and then polled until it is in effect. The client calls `step` until
it returns True, and sleeps in between, so a call that waits holds no handle of the pool.

Both changes are idempotent, so a commit that loses a race or its reply is planned and sent again.
A change that seems to be in effect already is committed too, because only a commit is decided by a
majority: a plan or a map may come from a node that is behind.
"""

import re
import time
from abc import ABC, abstractmethod
from typing import Any, NamedTuple

from . import _arguments, _native, _results
from ._arguments import Data, Seconds
from ._errors import (Error, Incomplete, Invalid, OutcomeUnknown, Refused, Unavailable, closed,
                      failure, invalid)
from ._handle import Handle, find_request

WAIT_S = 60  # by default: enough to move a partition of the default split size
# Pauses between steps double from the first to the second. Polling a pin involves all members.
PAUSE_S_MIN, PAUSE_S_MAX = 0.01, 1.0
# A commit that fails with one of these is retried. A node commits one change at a time, so
# concurrent sign-ups cause all four.
_RETRIED = "STALE_PLAN", "UNKNOWN_OUTCOME", "OVERLOADED", "DEADLINE"
# A plan's refusals have no codes. These are the ones that end when a node is back.
_NODE_IS_DOWN = re.compile(r" is down, | up, too few to commit")


class Plan(NamedTuple):
    epoch: int  # of the ring before the change
    refusals: list[str]
    warnings: list[str]
    n_changed: int  # partitions that it opens, pins or moves
    moved: list[int]  # the numbers of those that it moves
    job: int  # the job that committing it would replace; 0: none
    job_text: str  # the changes of that job: "add n4, drain n2"
    job_runs: int  # it is not paused or being cancelled


class Partition(NamedTuple):
    number: int
    is_opening: int
    tag: str
    n_moves: int  # that the running job has yet to finish


def _refusal(sentences: list[str]) -> Refused:
    if all(map(_NODE_IS_DOWN.search, sentences)):
        return Unavailable("; ".join(sentences), "REFUSED")
    return Invalid("; ".join(sentences), "REFUSED")


def _checked(code: int, told: Any) -> Any:
    if code == -_native.ERR_REFUSED:
        raise _refusal([told])
    if code < 0:
        raise closed() if code == -_native.ERR_CLOSED else failure(code, told)
    return told


class Change(ABC):
    """Its steps run in its `with` block, which lets a Refused out only if nothing was committed."""

    def __init__(self, verb: str, bucket: str, tenant: Data, edit: "_native.Edit", wait: Seconds,
                 timeout: Seconds | None) -> None:
        self._bucket = _arguments.bucket_name(bucket)
        self._tenant = _arguments.to_bytes(tenant, "tenant")
        if not self._tenant or b":" in self._tenant or b"\0" in self._tenant:  # empty: all keys
            raise invalid("tenant is a key prefix without its ':'. It may not be empty, or have a "
                          f"':' or a zero byte: {tenant!r}")
        self._what = f"{verb} {tenant!r} in {bucket!r}"
        self._edit = edit
        self._end_s = time.monotonic() + _arguments.to_ms(wait, "wait", _native.TTL_MS_MAX) / 1000
        self._options = _arguments.options(None, timeout)
        self.task = None, self._options
        self._pause_s = PAUSE_S_MIN
        self._id = 0  # of the bucket
        self._epoch = 0  # of the ring that has the change; 0: it is not known to be committed
        self._may_be_committed = False
        self._obstacle = ""  # why the last step has not finished

    def __enter__(self) -> "Change":
        return self

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        if not isinstance(error, Refused):
            return
        if self._epoch:
            raise Incomplete(f"{self._what} is committed, but has not finished: {error}. It is "
                             "safe to call again", error.code) from None
        if self._may_be_committed:
            raise OutcomeUnknown(f"{self._what} may have been committed: {error}. It is safe to "
                                 "call again", "UNKNOWN_OUTCOME") from None

    def step(self, handle: Handle, _: int, task: object) -> bool:
        """Returns True when the change is in effect."""
        if not self._epoch:
            self._id = self._find_bucket(handle)
        return self._advance(handle)

    def pause_s(self) -> float:
        """The time to sleep before the next step. Raises if `wait` is over."""
        left_s = self._end_s - time.monotonic()
        if left_s <= 0:
            raise Unavailable(self._obstacle, "DEADLINE")
        pause_s, self._pause_s = self._pause_s, min(2 * self._pause_s, PAUSE_S_MAX)
        return min(pause_s, left_s)

    @abstractmethod
    def _advance(self, handle: Handle) -> bool: ...

    def _find_bucket(self, handle: Handle) -> int:
        """Does not use the handle's cache: after a cutover, an old id names the retired bucket."""
        answer = handle.call(0, find_request(self._bucket, self._options))
        found = handle.note_bucket(self._bucket, answer)
        if not any(b.name == self._bucket and b.by == "list" for b in _results.buckets(answer[1])):
            raise invalid(f"tenants need a bucket that was created with by='list', and "
                          f"{self._bucket!r} was not")
        return found

    def _plan(self, handle: Handle, commit_epoch: int = 0) -> Plan:
        return Plan(*_checked(*handle.plan(self._id, self._options, self._tenant, self._edit,
                                           commit_epoch)))

    def _partitions(self, handle: Handle, details: bool) -> tuple[int, list[Partition]]:
        epoch, told = _checked(*handle.partitions(self._id, self._options, self._tenant, details))
        return epoch, [Partition(*partition) for partition in told]

    def _commit(self, handle: Handle, plan: Plan) -> None:
        """Sets _epoch, or else _obstacle."""
        if plan.refusals:
            raise _refusal(plan.refusals)
        try:
            plan = self._plan(handle, plan.epoch)
        except Error as error:
            if error.code not in _RETRIED:
                raise
            self._may_be_committed |= isinstance(error, OutcomeUnknown)
            self._obstacle = str(error)
            return
        self._epoch, self._pause_s = plan.epoch + 1, PAUSE_S_MIN
        for warning in plan.warnings if plan.n_changed else ():
            import logging  # it takes as long to import as this package
            logging.getLogger("quoit").warning("%s: %s", self._what, warning)


class Open(Change):
    def __init__(self, bucket: str, tenant: Data, on: str | None, replicas: int | None,
                 parts: int | None, lead: str | None, wait: Seconds,
                 timeout: Seconds | None) -> None:
        edit = (_native.CHANGE_OPEN, _arguments.tag_name(on, "on"),
                _arguments.count(replicas, "replicas"), _arguments.count(parts, "parts"),
                _arguments.tag_name(lead, "lead"))
        super().__init__("opening", bucket, tenant, edit, wait, timeout)

    def _advance(self, handle: Handle) -> bool:
        if not self._epoch:
            self._commit(handle, self._plan(handle))
        if not self._epoch:
            return False
        epoch, partitions = self._partitions(handle, False)
        self._obstacle = "the tenant accepts no writes yet, and Client.status says why"
        return epoch >= self._epoch and not any(p.is_opening for p in partitions)


class Lead(Change):
    def __init__(self, bucket: str, tenant: Data, lead: str, wait: Seconds,
                 timeout: Seconds | None) -> None:
        if lead is None:
            raise TypeError("lead must be a tag, a region, 'auto', or 'any' to remove it")
        edit = _native.CHANGE_PIN, None, 0, 0, _arguments.tag_name(lead, "lead")
        super().__init__("setting the lead of", bucket, tenant, edit, wait, timeout)

    def _advance(self, handle: Handle) -> bool:
        self._commit(handle, self._plan(handle))
        return self._epoch > 0


class Pin(Change):
    """A cluster runs one job at a time, and committing a pin replaces that job. Every plan
    continues the moves of earlier pins, so a running job of pins may be replaced. Any other job
    would lose its remaining steps, so the pin waits for it. A node refuses the commit as stale if a
    job has started since the plan was made. While there is a job, a pin that is set already is not
    committed again."""

    def __init__(self, bucket: str, tenant: Data, on: str, wait: Seconds,
                 timeout: Seconds | None) -> None:
        if on is None:  # as from a failed look-up of the region, which must not remove a pin
            raise TypeError("on must be a tag, or 'any' to remove the pin")
        edit = _native.CHANGE_PIN, _arguments.tag_name(on, "on"), 0, 0, None
        super().__init__("pinning", bucket, tenant, edit, wait, timeout)
        self._tag = "" if on == "any" else on

    def _advance(self, handle: Handle) -> bool:
        if self._epoch:
            return self._has_moved(handle)
        plan = self._plan(handle)
        if plan.job:
            waits = f"the pin waits for job {plan.job} ({plan.job_text}) to end"
            self._obstacle = "; ".join([waits, *plan.refusals])
            if self._has_moved(handle):
                return True
            is_of_pins = all(change.startswith("pin ") for change in plan.job_text.split(", "))
            if self._epoch or plan.refusals or not (plan.job_runs and is_of_pins):
                return False
        self._commit(handle, plan)
        return self._epoch > 0 and self._has_moved(handle)

    def _has_moved(self, handle: Handle) -> bool:
        epoch, partitions = self._partitions(handle, True)
        is_pinned = bool(partitions) and all(p.tag == self._tag for p in partitions)
        if not self._epoch and not is_pinned:
            return False
        if not self._epoch and any(p.n_moves for p in partitions):
            self._epoch = epoch  # an earlier call has committed it, and the running job moves it
        if self._epoch:
            self._obstacle = "its replicas are still moving"
        if epoch < self._epoch or any(p.n_moves for p in partitions):
            return False
        if not is_pinned:
            raise Refused("another change has replaced the pin", "STALE_PLAN")
        # A cancelled job leaves the tag set and the replicas in place. A new plan would move them.
        plan = self._plan(handle)
        if plan.epoch < epoch or (plan.job and plan.refusals):
            return False
        if plan.refusals:
            raise _refusal(plan.refusals)
        is_misplaced = any(p.number in plan.moved for p in partitions)
        if is_misplaced and self._epoch:
            raise Refused("its job was cancelled", "NO_JOB")
        return not is_misplaced
