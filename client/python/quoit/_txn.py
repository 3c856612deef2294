"""What the transactions of both clients share: their items, the runs of a body, and what the
answers mean. The clients only wait.

quoit_transact blocks, and calls its body from C, so it cannot await one. Its method is therefore
here too: a run's reads become checks, which go before its writes into one transaction. Where it
can, a key's first write carries the check as its condition, so that the key is one item. After
FREE_RUNS void runs, each run reserves the keys of the one before it.
"""

import functools
import inspect
import random
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any, Generic, NoReturn, TypeAlias, TypeVar, cast

from . import _arguments, _native, _patch, _results
from ._arguments import NO_CONDITION, NO_LIFE, UNSET, Data, IfVersion, Ttl, Unset, to_bytes
from ._base import BaseBucket, In, Out
from ._codecs import encode
from ._errors import (Aborted, Conflict, Error, Invalid, OutcomeUnknown, ResultsLost, Unavailable,
                      closed, failure, invalid, name_bucket)
from ._results import Item, Record

# The longest pause between two runs. It begins at a round trip, and doubles after each conflict.
PAUSE_FIRST_S, PAUSE_MAX_S = 0.001, 0.1
FREE_RUNS = 2  # these three as in the library's txn_optimistic.c
LEASE_FIRST_MS, LEASE_MAX_MS = 50, 1000

_KINDS = {"get": _native.UPDATE_GET, "check": _native.UPDATE_CHECK, "put": _native.UPDATE_PUT,
          "delete": _native.UPDATE_DEL, "add": _native.UPDATE_ADD, "expire": _native.UPDATE_EXPIRE,
          "patch": _native.UPDATE_PATCH}
_ABSENT: "_native.Condition" = _native.IF_ABSENT, 0, 0, b"", 0
_ITEMS_MAX = 1000

# An item, its update, and what makes its result of its answer.
Entry: TypeAlias = "tuple[Item, _native.Update, Callable[[_native.Answer], Any]]"
Place: TypeAlias = tuple[str, bytes, bytes]  # bucket, key, sort key
Method = TypeVar("Method", bound=Callable[..., Any])


def _entry(item: Item, condition: "_native.Condition", value: "bytes | _native.Patch" = b"",
           amount: int = 0, life: "_native.Life" = NO_LIFE, keep_ttl: bool = False,
           result: "Callable[[_native.Answer], Any]" = lambda _: None) -> Entry:
    return item, (_KINDS[item.verb], condition, value, amount, life, keep_ttl, False), result


def _version(answer: "_native.Answer") -> str:
    return _results.version(*answer[2:4])


class Plan:
    """The items of one transaction. As a context manager it gives its ticket to an exception that
    interrupts the wait for the answer."""

    def __init__(self) -> None:
        self.entries: list[Entry] = []
        self.is_open = True
        self.error: Exception | None = None  # to be raised in place of a commit
        # Answers are left here, not returned: a signal handler may raise at any point on the way.
        self._answers: list[_native.Answer] = []

    def __enter__(self) -> None:
        self._answers.clear()

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        ticket = self._answers[-1][1][3] if self._answers else ""
        if ticket and error is not None and not isinstance(error, Error):
            vars(error)["quoit_ticket"] = ticket
            error.add_note(f"A quoit transaction may have committed. Its id is {ticket}")

    def require_open(self) -> None:
        if not self.is_open:
            raise invalid("this transaction has ended: begin another one")

    def spoil(self, cause: Exception) -> None:
        if self.is_open and self.error is None:
            self.error = invalid(f"an item of the transaction has failed, so nothing was written: "
                                 f"{cause}")
            self.error.__cause__ = cause

    def request(self, how: "_native.Options", entries: list[Entry] | None = None,
                reservation: int = 0, lease_ms: int = 0) -> "_native.Request":
        """Its items still have the names of their buckets."""
        self.is_open = False
        if entries is None and self.error is not None:
            raise self.error
        items = [(*item[1:], update) for item, update, _ in entries or self.entries]
        return _native.TXN, how, b"", b"", (items, self._answers, reservation, lease_ms)

    def results(self) -> list[Any]:
        if error := self._failure(self.entries):
            raise error
        return [entry[2](answer) for entry, answer in zip(self.entries, self._answers[-1][1][1])]

    def _failure(self, entries: list[Entry]) -> Error | None:
        """The exception for the last answer."""
        code, (text, answers, index, ticket) = self._answers[-1][:2]
        if code == 0:
            return None
        if code == _native.DONE_BEFORE:
            return ResultsLost("the transaction was done, but its results were lost on their way",
                               "DONE_BEFORE")
        if index is not None:  # the library's number would count the checks of a run too
            text = text.removeprefix(f"item {index + 1}: ")
        if code == _native.CONFLICT:
            error: Error = _conflict(entries[index], answers[0])
        else:
            error = closed() if code == -_native.ERR_CLOSED else failure(code, text)
        if isinstance(error, OutcomeUnknown):
            error.ticket, error.args = ticket, (f"{error}; ask was_done({ticket!r})",)
        if index is not None:
            item = error.item = entries[index][0]
            name_bucket(error, item.bucket)
            error.index, error.args = index, (f"{item}: {error}",)
        return error


def _conflict(entry: Entry, answer: "_native.Answer") -> Conflict:
    item, condition = entry[0], entry[1][1]
    record = Record(item.key, item.sort, None, _version(answer)) if answer[6] else None
    has = (f"is below {condition[4]}" if condition[0] == _native.IF_AT_LEAST and condition[4] > 0
           else "does not match `where`" if record and condition[0] == _native.IF_MATCHES
           else f"has the version {record.version}" if record else "is absent")
    error = Conflict(f"refused, since the key {has}; nothing was written", "CONFLICT")
    error.record = record
    return error


class Reservation(Plan):
    """Makes the other writers of some keys wait for one run."""

    def __init__(self, places: list[Place], lease_ms: int) -> None:
        super().__init__()
        self.entries = [_entry(Item("check", *place), _ABSENT) for place in places]
        self.id, self.lease_ms = random.SystemRandom().randrange(1, 1 << 64), lease_ms

    def ask(self, how: "_native.Options", timeout_ms: int, lease_ms: int) -> "_native.Request":
        return self.request((how[0], timeout_ms, how[2], how[3]), None, self.id, lease_ms)

    def is_granted(self) -> bool:
        return bool(self._answers) and self._answers[-1][0] == 0


class Run(Plan):
    """One run of a body. Its entries are the body's own. Its error is raised only if its reads
    fit together."""

    def __init__(self, how: "_native.Options", pause_s: float,
                 reservation: Reservation | None) -> None:
        super().__init__()
        self.how, self.pause_s, self._reservation = how, pause_s, reservation
        self.reads: dict[Place, _native.Answer] = {}
        self._is_void = False  # a key that it has read has changed

    @contextmanager
    def in_body(self) -> Iterator[None]:
        try:
            yield
        except Exception as error:
            self.error = error
        finally:
            self.is_open = False

    def requests(self) -> "Iterator[_native.Request]":
        """What is to be sent after the body, each when the one before it is answered."""
        checks = [_entry(Item("check", *place), _unchanged(answer))
                  for place, answer in self.reads.items()]
        if self.entries and self.error is None:
            alone, own, carriers = self._merge(checks)
            yield self.request(self.how, alone + own,
                               self._reservation.id if self._reservation else 0)
            self.error = self._judge(alone, own, carriers)
            # Of several items that fail, the node names any. So the body's own may hide a check.
            if not isinstance(self.error, (Conflict, Invalid)) or self.error.index is None:
                return
        if checks:
            yield self.request(self.how, checks)
            if error := self._judge(checks, [], set()):
                error.__context__, self.error = self.error, error

    def releases(self) -> "Iterator[_native.Request]":
        """What is to be sent after the requests. If it fails, the lease does its work."""
        if self._reservation:
            yield self._reservation.ask(self.how, self._reservation.lease_ms, 0)

    def places(self) -> list[Place]:
        written = (entry[0][1:] for entry in self.entries)
        return list(dict.fromkeys([*self.reads, *written]))[:_ITEMS_MAX]

    def _merge(self, checks: list[Entry]) -> tuple[list[Entry], list[Entry], set[int]]:
        """Returns the checks that stay items, the body's entries, and the indexes of those that
        carry a check. A carrier has no other cause for a Conflict, as an expire would have."""
        alone, own, carriers = [], list(self.entries), set()
        firsts = {entry[0][1:]: i for i, entry in reversed(list(enumerate(own)))}
        for check in checks:
            i = firsts.get(check[0][1:])
            if i is None or own[i][0].verb in ("expire", "patch") or own[i][1][1] != NO_CONDITION:
                alone.append(check)
                continue
            item, update, result = own[i]
            own[i] = item, (update[0], check[1][1], *update[2:]), result
            carriers.add(i)
        return alone, own, carriers

    def _judge(self, checks: list[Entry], own: list[Entry], carriers: set[int]) -> Error | None:
        error = self._failure(checks + own)
        if error is not None and error.index is not None:
            index = error.index - len(checks)
            error.index = index if index >= 0 else None
            self._is_void = isinstance(error, Conflict) and (index < 0 or index in carriers)
        return None if self._is_void or isinstance(error, ResultsLost) else error

    def is_done(self) -> bool:
        """False: the body must run again. Raises what has ended the transaction."""
        if self.error is not None and not self._is_void:
            raise self.error
        return not self._is_void


def _unchanged(answer: "_native.Answer") -> "_native.Condition":
    if answer[0] == _native.NOT_FOUND:
        return _ABSENT
    return _native.IF_VERSION, answer[2], answer[3], b"", 0


class Runs:
    """The runs of one call of transact."""

    def __init__(self, how: "_native.Options", default_timeout_ms: int) -> None:
        self._how, self._n_runs, self._pause_max_s = how, 0, 0.0
        self._end_s = time.monotonic() + (how[1] or default_timeout_ms) / 1000
        self._last: Run | None = None
        self._reservation: Reservation | None = None

    def reservations(self) -> "Iterator[_native.Request]":
        """What is to be sent before the next run. After a refusal it asks no more."""
        left_ms = int((self._end_s - time.monotonic()) * 1000) + 1
        last = self._reservation
        if self._last and self._n_runs >= FREE_RUNS and (last is None or last.is_granted()):
            lease_ms = LEASE_MAX_MS if last else LEASE_FIRST_MS
            self._reservation = Reservation(self._last.places(), lease_ms)
            if left_ms > 1:
                yield self._reservation.ask(self._how, left_ms, lease_ms)

    def next(self) -> Run:
        if self._n_runs and time.monotonic() >= self._end_s:
            raise Unavailable(f"others have changed the keys that the body read, in each of its "
                              f"{self._n_runs} runs; nothing was written", "DEADLINE")
        # Not the module's generator: processes that seed it alike would meet again and again.
        pause_s = random.SystemRandom().uniform(0, self._pause_max_s) if self._n_runs else 0
        self._n_runs += 1
        self._pause_max_s = min(max(2 * self._pause_max_s, PAUSE_FIRST_S), PAUSE_MAX_S)
        asked = self._reservation
        granted = asked if asked and asked.is_granted() else None
        self._last = Run(self._how, 0 if granted else pause_s, granted)
        return self._last


def refuse_unstarted(result: object) -> None:
    """Its code has not run, so the transaction would seem done."""
    if inspect.iscoroutine(result):
        result.close()
        raise TypeError("the body is an async function: use the client of quoit.aio")
    if inspect.isgenerator(result) or inspect.isasyncgen(result):
        raise TypeError("the body gives a generator, whose code has not run: leave out `yield`, "
                        "and return a list")


def outcome_request(ticket: str, how: "_native.Options") -> "_native.Request":
    if not isinstance(ticket, str):
        raise TypeError(f"ticket must be str, not {type(ticket).__name__}")
    if not ticket.isprintable():
        raise invalid("the transaction id is damaged")
    return _native.OUTCOME, how, b"", b"", (ticket,)


@contextmanager
def asking_about(ticket: str) -> Iterator[None]:
    """Unavailable would say that nothing was written, which nobody knows."""
    try:
        yield
    except (Unavailable, OutcomeUnknown) as cause:
        error = OutcomeUnknown(str(cause), cause.code)
        error.ticket = ticket
        raise error from None


def ticket_of(error: BaseException) -> str | None:
    """Returns the ticket of the transaction that this exception has left in doubt, or None. It may
    be an OutcomeUnknown, a KeyboardInterrupt, what a signal handler has raised, a CancelledError,
    or the TimeoutError that asyncio has made of one.

    None means that nothing was sent, or that the exception came just after the call had ended.
    Where that matters, let the transaction write an id of its own.
    """
    if isinstance(error, TimeoutError) and error.__context__ and "quoit_ticket" not in vars(error):
        error = error.__context__
    return error.ticket if isinstance(error, OutcomeUnknown) else vars(error).get("quoit_ticket")


def _spoiling(method: Method) -> Method:
    """If the caller catches the method's failure, the other items must not commit without it."""
    @functools.wraps(method)
    def call(self: "Writes[Any, Any]", /, *args: object, **keywords: object) -> object:
        try:
            return method(self, *args, **keywords)
        except Exception as error:
            self._plan.spoil(error)
            raise
    return cast(Method, call)


class Writes(Generic[Out, In]):
    """The items that both kinds of transaction collect. Their arguments are those of Bucket."""

    def __init__(self, bucket: BaseBucket[Out, In], plan: Plan) -> None:
        self._bucket, self._plan = bucket, plan

    def _item(self, verb: str, key: Data, sort: Data) -> Item:
        self._plan.require_open()
        return Item(verb, self._bucket.name, to_bytes(key, "a key"), to_bytes(sort, "a sort key"))

    @_spoiling
    def _require_same_client(self, bucket: object) -> None:
        if not isinstance(bucket, BaseBucket):
            raise TypeError(f"on takes what Client.bucket gives, not {type(bucket).__name__}")
        if bucket._pool is not self._bucket._pool:
            raise invalid("the buckets of a transaction must be of one client")

    @_spoiling
    def put(self, key: Data, value: In, *, sort: Data = b"", ttl: Ttl | None = None,
            keep_ttl: bool = False, if_absent: bool = False, if_present: bool = False,
            if_version: IfVersion = UNSET, if_value: In | None | Unset = UNSET,
            if_at_least: int | None = None, where: str | None = None,
            params: _patch.Params = ()) -> None:
        """Will store the value."""
        self._plan.entries.append(_entry(
            self._item("put", key, sort),
            self._bucket._condition(if_absent, if_present, if_version, if_value, if_at_least,
                                    where, params),
            encode(self._bucket._codec, value), 0, _arguments.life(ttl), keep_ttl, _version))

    @_spoiling
    def delete(self, key: Data, *, sort: Data = b"", if_present: bool = False,
               if_version: IfVersion = UNSET, if_value: In | None | Unset = UNSET,
               if_at_least: int | None = None, where: str | None = None,
               params: _patch.Params = ()) -> None:
        """Will delete the record, which need not exist."""
        self._plan.entries.append(_entry(
            self._item("delete", key, sort),
            self._bucket._condition(False, if_present, if_version, if_value, if_at_least,
                                    where, params),
            result=lambda answer: answer[6]))

    @_spoiling
    def add(self, key: Data, amount: int = 1, *, sort: Data = b"", ttl: Ttl | None = None,
            keep_ttl: bool = False, if_absent: bool = False, if_present: bool = False,
            if_version: IfVersion = UNSET, if_value: In | None | Unset = UNSET,
            if_at_least: int | None = None) -> None:
        """Will add to the counter."""
        self._plan.entries.append(_entry(
            self._item("add", key, sort),
            self._bucket._condition(if_absent, if_present, if_version, if_value, if_at_least),
            b"", _arguments.signed(amount, "amount"), _arguments.life(ttl), keep_ttl,
            lambda answer: int(answer[1])))

    @_spoiling
    def patch(self, key: Data, merge: _patch.Merge | None = None, *,
              increment: _patch.Increments | None = None, where: str | None = None,
              params: _patch.Params = (), upsert: bool = False, returning: bool = False,
              sort: Data = b"", ttl: Ttl | None = None, keep_ttl: bool = False,
              if_version: IfVersion = UNSET) -> None:
        """Will change fields of the JSON value."""
        item = self._item("patch", key, sort)
        self._plan.entries.append(_entry(
            item, self._bucket._condition(False, False, if_version, UNSET, None, where, params),
            _patch.operand(merge, increment, upsert, returning), 0, _arguments.life(ttl), keep_ttl,
            lambda answer: self._bucket._patched(*item[2:], returning, answer)))

    @_spoiling
    def expire(self, key: Data, ttl: Ttl, *, sort: Data = b"", if_version: IfVersion = UNSET,
               if_value: In | None | Unset = UNSET, if_at_least: int | None = None) -> None:
        """Will give the value a new expiry time. If the key is absent, that is a Conflict."""
        self._plan.entries.append(_entry(
            self._item("expire", key, sort),
            self._bucket._condition(False, False, if_version, if_value, if_at_least),
            life=_arguments.new_life(ttl), result=_version))

    @_spoiling
    def check(self, key: Data, *, sort: Data = b"", if_absent: bool = False,
              if_present: bool = False, if_version: IfVersion = UNSET,
              if_value: In | None | Unset = UNSET, if_at_least: int | None = None,
              where: str | None = None, params: _patch.Params = ()) -> None:
        """A condition alone, on a key that need not be written."""
        condition = self._bucket._condition(if_absent, if_present, if_version, if_value,
                                            if_at_least, where, params)
        if condition is NO_CONDITION:
            raise invalid("check needs a condition, such as if_present=True")
        self._plan.entries.append(_entry(self._item("check", key, sort), condition))


class BaseTransaction(Writes[Out, In]):
    @_spoiling
    def get(self, key: Data, *, sort: Data = b"") -> None:
        """Will read the value, as the items before this one have left it."""
        self._plan.entries.append(_entry(self._item("get", key, sort), NO_CONDITION,
                                         result=self._bucket._value))

    @_spoiling
    def get_record(self, key: Data, *, sort: Data = b"") -> None:
        """Like get, with the version and the expiry time."""
        item = self._item("get", key, sort)
        self._plan.entries.append(_entry(
            item, NO_CONDITION, result=lambda answer: self._bucket._record(*item[2:], answer)))


class BaseTx(Writes[Out, In]):
    _plan: Run

    def abort(self, why: str = "the body has aborted the transaction") -> NoReturn:
        """Ends the body, and writes nothing. transact raises Aborted with this text, even if the
        body has caught it."""
        self._plan.require_open()
        self._plan.error = Aborted(why, "ABORTED")
        raise self._plan.error

    def _place(self, key: Data, sort: Data) -> Place:
        return self._item("get", key, sort)[1:]

    def _read_request(self, place: Place) -> "_native.Request":
        return self._bucket._get(*place[1:], self._plan.how)

    def _note(self, place: Place, answer: "_native.Answer") -> None:
        """Of two tasks that have read one key, the first counts."""
        self._plan.require_open()
        self._plan.reads.setdefault(place, answer)

    def _seen(self, place: Place) -> Out | None:
        """What was read, after the run's own writes."""
        answer = self._plan.reads[place]
        value: bytes | None = None if answer[0] else answer[1]
        for item, update, _ in self._plan.entries:
            _, _, put, amount, (_, expires_ms, _), keeps, _ = update
            if item[1:] != place:
                continue
            has_ended = 0 < expires_ms <= time.time() * 1000 and not (keeps and value is not None)
            if item.verb == "delete" or has_ended:
                value = None
            elif isinstance(put, tuple):
                if value is not None or put[2]:  # upsert
                    value = _patched(item, update, b"{}" if value is None else value)
            elif item.verb == "put":
                value = put
            elif item.verb == "add":
                value = b"%d" % (_number(item, b"0" if value is None else value) + amount)
        return None if value is None else self._bucket._value((0, value, *answer[2:]))


def _patched(item: Item, update: "_native.Update", document: bytes) -> bytes:
    code, told = _native.patched(update, document)
    if code < 0:
        raise failure(code, f"{item}: {told}")
    return bytes(told)


def _number(item: Item, value: bytes) -> int:
    """The commit refuses whatever else only Python takes for a number."""
    try:
        return int(value)
    except ValueError:
        raise Invalid(f"{item}: the value is not a counter", "NOT_NUMBER") from None
