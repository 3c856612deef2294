"""soak_checks: the rules that only the soak has, as pure functions.

    lookups     what a query by an index may return
    copies      how a standby or a restore differs from its source
    levelling   whether memory, descriptors or disk space keep growing
"""

import collections

from strong_checks import check_counter, check_errors
from strong_history import INFO, OK

MIB = 1 << 20
# Measure -> the growth from one window to the next that is noise: (an amount, plus a share).
# Dead records wait for a compaction, and tombstones for a purge, so those two swing the most.
NOISE = {"memory": (MIB, 0.02), "descriptors": (2, 0.0), "disk": (8 * MIB, 0.1),
         "records": (2000, 0.05)}  # with tombstones
WINDOWS = 4  # the first is the warm-up


def check_lookups(calls):
    """The calls of the only client of some documents, in order.

        write    value: [key, colour, serial number]; the colour None deletes
        local    value: a colour; found: such rows. None may be wrong or missing
        global   the same, but the index may lag, so rows may be missing
        listing  like `global`, page by page from an ordered index: the highest serial number first
        last     a lookup in the global index after it has had its time, judged like `local`
    """
    acknowledged, unknown = {}, collections.defaultdict(list)
    for call in calls:
        if call.f == "write" and call.outcome == OK:
            acknowledged[call.value[0]] = call.value
        elif call.f == "write" and call.outcome == INFO:
            unknown[call.value[0]].append(call.value)
        elif call.outcome == OK:
            keys = [row[0] for row in call.found]
            # A write that lands between two pages may move its record.
            still = [key for key in keys if call.f != "listing" or not unknown[key]]
            if len(set(still)) < len(still):
                yield f"a key comes twice in {call}"
            if call.f == "listing" and call.found != sorted(call.found, key=lambda row: -row[2]):
                yield f"the rows are out of order in {call}"
            for row in call.found:
                if row[1] != call.value or row not in [acknowledged.get(row[0]), *unknown[row[0]]]:
                    yield f"{row} is wrong or out of date in {call}"
            for key, row in acknowledged.items():
                is_due = all(colour == call.value for _, colour, _ in [row, *unknown[key]])
                if is_due and key not in keys and call.f not in ("global", "listing"):
                    yield f"{row} is missing in {call}"


def excuse_switchovers(history):
    """A cluster refuses writes as a standby, which only a switchover explains."""
    spans = [span for span in history.faults if span.f == "switch and back"]
    for call in history.calls:
        if call.error == "STANDBY" and any(call.began_ns < span.ended_ns and
                                           span.began_ns < call.ended_ns for span in spans):
            call.error = "NOT_YET"


def violations(history):
    """(key, sentence) of all that cannot be true in a history of soak_apps.py."""
    return [(key, sentence) for key, calls in history.by_key().items()
            for check in (check_lookups if key.startswith("index") else check_counter, check_errors)
            for sentence in check(calls)]


def differences(source, copy):
    """Sentences on two dictionaries of records."""
    kinds = {"lacks": source.keys() - copy.keys(), "has in excess": copy.keys() - source.keys(),
             "differs in": {key for key in source.keys() & copy.keys() if source[key] != copy[key]}}
    return [f"{how} {len(keys)} records, such as {sorted(keys)[:5]}"
            for how, keys in kinds.items() if keys]


def levels(samples):
    """The lower quartile of each window after the warm-up. Faults cause peaks; a leak also raises
    what lies between them."""
    n = len(samples)
    windows = [samples[n * i // WINDOWS:n * (i + 1) // WINDOWS] for i in range(1, WINDOWS)]
    return [sorted(window)[len(window) // 4] for window in windows]


def keeps_growing(measure, samples):
    """Each level is above the one before it, or the last has doubled. A single smaller step is a
    buffer that has met its largest load."""
    (amount, share), found = NOISE[measure], levels(samples)
    return all(b > a * (1 + share) + amount for a, b in zip(found, found[1:])) or \
        found[-1] > 2 * max(found[:-1]) + 8 * amount
