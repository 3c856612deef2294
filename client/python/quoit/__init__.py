"""The client of quoit, a distributed key-value store.

    import quoit

    with quoit.connect("10.0.0.1:7400,10.0.0.2:7400") as db:
        db.put("user:42", "Ada", ttl=3600)
        print(db.get("user:42"))            # b'Ada'; None if there is no such key

`quoit.aio` has the same client for asyncio, and `quoit.dbapi` a DB-API connection for queries.
"""

import importlib
from typing import TYPE_CHECKING

from . import _native
from ._activity import (Activity, Connection, Finding, HotBucket, HotKey, HotPartition,
                        SlowRequest, Traffic)
from ._arguments import FOREVER, Data
from ._barrier import Barrier
from ._blocking_bucket import Bucket, Cache, Lease, Transaction, Tx
from ._blocking_client import Client, connect
from ._blocking_iterators import Query, Scan, Watch
from ._codecs import Codec
from ._errors import (Aborted, Archived, Conflict, Denied, Error, Incomplete, Invalid, LockLost,
                      LockTimeout, NoSuchBucket, OutcomeUnknown, Refused, ResultsLost, Standby,
                      Switched, Throttled, TooOld, Unavailable, WrongType)
from ._events import Delete, Drop, Event, Idle, Put, Ready
from ._indexes import IndexInfo
from ._limits import Limit, LimitUse
from ._periods import period
from ._query import QueryPlan, Row
from ._results import (BucketInfo, Explanation, Healing, Item, Node, Partition, Policy, Problem,
                       Record, RegionLoss, RowCounts, StandbyInfo, Status)
from ._trash import Trashed
from ._trace import trace
from ._txn import ticket_of
from ._types import Hash, Set

__version__ = _native.VERSION
__all__ = [
    "FOREVER", "Aborted", "Activity", "Archived", "Barrier", "Bucket", "BucketInfo", "Cache",
    "Client", "Codec", "Conflict",
    "Connection", "Data", "Delete", "Denied", "Drop", "Error", "Event", "Explanation", "Finding",
    "Hash", "Healing", "HotBucket", "HotKey", "HotPartition", "Idle", "Incomplete", "IndexInfo",
    "Invalid", "Item", "Lease", "Limit", "LimitUse", "LockLost", "LockTimeout", "NoSuchBucket",
    "Node", "OutcomeUnknown", "Partition", "Policy", "Problem", "Put", "Query", "QueryPlan",
    "Ready", "Record", "Refused", "RegionLoss", "ResultsLost", "Row", "RowCounts", "Scan", "Set",
    "SlowRequest", "Standby", "StandbyInfo",
    "Status", "Switched", "Throttled", "TooOld", "Traffic", "Transaction",
    "Trashed", "Tx", "Unavailable", "Watch", "WrongType", "connect", "period", "ticket_of",
    "trace",
]

# Tracebacks and pickles use the public names.
for _name in __all__:
    if isinstance(globals()[_name], type) and issubclass(globals()[_name], Error):
        globals()[_name].__module__ = __name__

if TYPE_CHECKING:
    from . import aio as aio, dbapi as dbapi  # noqa: F401
else:
    def __getattr__(name: str) -> object:
        """Imports quoit.aio at its first use: asyncio takes longer to import than all the rest."""
        if name in ("aio", "dbapi"):
            return importlib.import_module("." + name, __name__)
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
