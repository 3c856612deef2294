"""linear: is there an order of a register's calls, one after the other, that explains each answer?

Each call must take effect between its beginning and its end. One of unknown outcome may take effect
at any later time, or never. The search is that of Wing and Gong, with Lowe's memory of the states
that were tried ("Testing for linearizability", 2017). It looks at values and times, not at
versions. The key is absent at first.
"""

from strong_history import CONFLICT, INFO, OK

STATES_MAX = 2_000_000  # a search that needs more has proved nothing, and counts as a failure
IMPOSSIBLE = object()


def after(value, call):
    """The register's value after the call, or IMPOSSIBLE if the call's answer does not fit."""
    if call.looked:
        fits = value == call.found and (call.error != CONFLICT or value != call.expected)
        return value if fits else IMPOSSIBLE
    if call.f == "cas" and value != call.expected:
        return IMPOSSIBLE
    if call.f == "swap" and call.outcome == OK and value != call.found:
        return IMPOSSIBLE
    if call.f == "delete" and call.existed not in (None, value is not None):
        return IMPOSSIBLE
    return call.value


def candidates(calls, n_known, placed):
    """Numbers of the calls that may come next, the most promising last."""
    first = (~placed & (placed + 1)).bit_length() - 1  # the lowest bit that is not set
    known, limit_ns = [], calls[first].ended_ns
    for i in range(first, n_known):
        if calls[i].began_ns > limit_ns:
            break
        if not placed >> i & 1:
            known.append(i)
            limit_ns = min(limit_ns, calls[i].ended_ns)
    unknown = [i for i in range(n_known, len(calls))
               if not placed >> i & 1 and calls[i].began_ns <= limit_ns]
    return unknown + sorted(known, key=lambda i: -calls[i].ended_ns)


def check_linearizable(history, states_max=STATES_MAX):
    """Yields a sentence if there is no such order."""
    calls = sorted((c for c in history if c.outcome == OK or c.looked), key=lambda c: c.began_ns)
    n_known = len(calls)
    calls += [c for c in history if c.outcome == INFO]
    goal = (1 << n_known) - 1
    stack, tried, stuck = [(0, None)], set(), None
    while stack:
        placed, value = stack.pop()
        if placed & goal == goal:
            return
        if len(tried) > states_max:
            yield f"no order of its {len(calls)} calls was found in {states_max:,} states"
            return
        following = candidates(calls, n_known, placed)
        if stuck is None or calls[following[-1]].ended_ns > stuck.ended_ns:
            stuck = calls[following[-1]]
        for i in following:
            state = (placed | 1 << i, after(value, calls[i]))
            if state[1] is not IMPOSSIBLE and state not in tried:
                tried.add(state)
                stack.append(state)
    yield f"it is not linearizable: no order of the calls explains {stuck}"
