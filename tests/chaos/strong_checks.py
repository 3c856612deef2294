"""strong_checks: can the answers in a history of strong keys be true?

Pure functions of the calls of one key, each of which yields a sentence per violation. The first
word of a key names its workload.

    counter    each add is of 1. No sum is answered twice, none falls, and each lies between the
               adds that were done before and those that may have been
    lock       tokens grow; nobody gets the lock, and its holder does not lose it, inside a lease
    chain      each value replaces one other by compare-and-set. None is replaced twice
    register   linearizable (linear.py), as chains are too
    all        versions grow with each write and name one value; no error means a bug; a user
               without the right does and sees nothing, and one with it is not denied

A lease is counted from the *beginning* of the call that got or renewed it, as a careful client
counts it. The nodes' clocks end it, so a lease during a clock fault promises nothing but its token.
"""

import bisect
import collections

from linear import check_linearizable
from strong_history import FAIL, INFO, NS, OK

WORKLOADS = ("counter", "lock", "chain", "register")
LEASE_SLACK_NS = 10_000_000  # nodes count in milliseconds, and read their clocks once per turn
CLOCK_KNOWN_NS = 5 * NS  # after a clock is right again, until the nodes have agreed on the time
# What a fault may cause. Any other error is a bug, or a lost record.
ERRORS = {None, "CONFLICT", "UNKNOWN_OUTCOME", "DEADLINE", "NO_QUORUM", "UNREACHABLE", "OVERLOADED",
          "CLOCK", "NOT_READY", "NOT_YET", "SHUTTING_DOWN"}


def falling(calls, number):
    """Pairs of calls of which the later one has a lower number, or writes and has the same."""
    ended = collections.deque(sorted(calls, key=lambda c: c.ended_ns))
    highest = None
    for call in sorted(calls, key=lambda c: c.began_ns):
        while ended and ended[0].ended_ns < call.began_ns:
            earlier = ended.popleft()
            if highest is None or number(earlier) > number(highest):
                highest = earlier
        if highest is not None and number(call) < number(highest) + call.wrote:
            yield highest, call


def value_at_version(call):
    if call.looked or call.f == "add":
        return call.found
    return None if call.f == "release" else call.value


def check_versions(calls):
    told = [c for c in calls if c.wrote or (c.looked and c.found is not None)]
    for earlier, later in falling(told, lambda c: c.version):
        yield f"version {later.version} of {later} follows {earlier.version} of {earlier}"
    first = {}
    for call in sorted(told, key=lambda c: not c.wrote):
        other = first.setdefault(call.version, call)
        if other is not call and (call.wrote or value_at_version(call) != value_at_version(other)):
            yield f"version {call.version} is that of both {other} and {call}"


def check_errors(calls):
    for call in calls:
        if call.error not in ERRORS and (call.error != "DENIED" or call.permitted):
            yield f"no fault explains the error of {call}"
        if call.permitted is False and (call.outcome == OK or call.looked):
            yield f"the user has no right to {call}"


def check_counter(calls):
    answered = [c for c in calls if c.outcome == OK]
    if bad := [c for c in answered if not (c.found or "0").isdigit()]:
        yield f"the value is no number in {bad[0]}"
        return

    def sum_of(call):
        return int(call.found or 0)
    done_ns = sorted(c.ended_ns for c in calls if c.wrote)
    possible_ns = sorted(c.began_ns for c in calls if c.f == "add" and c.outcome != FAIL)
    first = {}
    for call in answered:
        least = bisect.bisect_left(done_ns, call.began_ns) + call.wrote
        most = bisect.bisect_right(possible_ns, call.ended_ns)
        if sum_of(call) < least:
            yield f"an add was lost: {least} were done, and {call}"
        if sum_of(call) > most:
            yield f"an add counts twice, or although refused: {most} done or unknown, and {call}"
        if call.wrote and first.setdefault(sum_of(call), call) is not call:
            yield f"a sum was answered twice: {first[sum_of(call)]} and {call}"
    for earlier, later in falling(answered, sum_of):
        yield f"the counter went back: {later} follows {earlier}"


def check_chain(calls):
    links = {c.value: c for c in calls if c.f == "cas"}
    # Whatever was answered or seen has been written, and so has what it replaced.
    left = [c.value for c in calls if c.wrote] + [c.found for c in calls if c.looked]
    written, successor = {None}, {}
    while left:
        value = left.pop()
        if value in written:
            continue
        written.add(value)
        link = links.get(value)
        if link is None or link.outcome == FAIL:
            yield f"{value} was seen, but " + (f"was refused: {link}" if link else "never written")
            continue
        if successor.setdefault(link.expected, link) is not link:
            yield f"the chain forks: {successor[link.expected]} and {link}"
        left.append(link.expected)


def lease_end_ns(own, clock_faults, before_ns):
    """Until when the holder with these calls could rely on the lock, by those of them that began
    before a time. 0: not at all."""
    own = [c for c in own if c.began_ns < before_ns]
    last = max((c for c in own if c.wrote and c.f != "release"), key=lambda c: c.began_ns)
    end_ns = last.began_ns + last.ttl_ms * 1_000_000 - LEASE_SLACK_NS
    if any(f.began_ns < end_ns and last.began_ns < f.ended_ns + CLOCK_KNOWN_NS
           for f in clock_faults):
        return 0
    return min([end_ns, *(c.began_ns for c in own if c.f == "release" and c.outcome != FAIL)])


def check_lock(calls, clock_faults):
    by_holder = collections.defaultdict(list)
    for call in calls:
        by_holder[call.value].append(call)
    grants = sorted((c for c in calls if c.f == "acquire" and c.wrote), key=lambda c: c.version)
    for grant, following in zip(grants, grants[1:]):
        own = by_holder[grant.value]
        if following.ended_ns < lease_end_ns(own, clock_faults, float("inf")):
            yield f"two holders: {following} lies inside the lease of {grant}"
        for call in own:
            if call.wrote and call.version > following.version:
                yield f"{call} was done after the lock had gone to {following}"
    for grant in grants:
        own = by_holder[grant.value]
        for call in own:
            sure = not any(c.outcome == INFO for c in own)
            if call.looked and sure and call.ended_ns < lease_end_ns(own, clock_faults,
                                                                     call.began_ns):
                yield f"the lock was lost inside its lease: {call} after {grant}"
    refused = {c.value: c for c in calls if c.f == "acquire" and c.outcome == FAIL}
    for call in calls:
        if call.looked and call.found in refused:
            yield f"{refused[call.found]} holds the lock in {call}"


def check_key(calls, clock_faults):
    workload = calls[0].workload
    if workload == "counter":
        yield from check_counter(calls)
    if workload == "lock":
        yield from check_lock(calls, clock_faults)
    if workload == "chain":
        yield from check_chain(calls)
    if workload in ("chain", "register"):
        yield from check_linearizable(calls)
    yield from check_versions(calls)
    yield from check_errors(calls)


def violations(history):
    """(key, sentence) of all that cannot be true."""
    clock_faults = [f for f in history.faults if f.f == "clock"]
    return [(key, sentence) for key, calls in history.by_key().items()
            for sentence in check_key(calls, clock_faults)]


def shortfalls(history, n_least):
    """Sentences on the workloads that wrote too little for the checks to mean anything."""
    n_done = collections.Counter(c.workload for c in history.calls if c.wrote)
    return [f"only {n_done[name]} writes of {name}s were done, not {n_least}"
            for name in WORKLOADS if n_done[name] < n_least]
