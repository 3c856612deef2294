"""The key prefixes of time buckets. The library names them, with the same code as the nodes."""

from datetime import datetime

from . import _native
from ._errors import invalid
from ._results import PERIODS, epoch_ms


def period(when: datetime, every: str) -> str:
    """Returns the period that contains `when`, which is the key prefix in a bucket by "time":

        events.put(f"{quoit.period(when, 'day')}:{device}", reading)

    when: needs a time zone, and is converted to UTC. For a naive datetime, say what it means:
        when.replace(tzinfo=timezone.utc) if it is in UTC, or when.astimezone() if it is local.
    every: as in the bucket's Policy. "hour" gives 2026-12-29T13, "day" 2026-12-29, "month" 2026-12,
        and "year" 2026.

    Raises Invalid for a naive datetime, and for one outside the years 1970 to 9899."""
    if not isinstance(when, datetime):
        raise TypeError(f"when must be a datetime with a time zone, not {type(when).__name__}")
    if when.utcoffset() is None:
        raise invalid(f"{when} has no time zone: use when.replace(tzinfo=timezone.utc) if it is in "
                      "UTC, or when.astimezone() if it is local time")
    if every is None or every not in PERIODS:
        raise invalid(f"every is 'hour', 'day', 'month' or 'year', not {every!r}")
    ms = epoch_ms(when)
    name = _native.period_name(PERIODS.index(every), ms) if ms >= 0 else None
    if name is None:
        raise invalid(f"{when} is in no period: periods cover the years 1970 to 9899, in UTC")
    return name
