"""checks: judges what the clusters show by what the model has promised. Pure.

Each function returns its complaints as lines of text, and none if all is well.
"""

from model import DONE, PARTLY_DONE, REFUSED
from state import WRITABLE, facts_of, tenant_of, values_of

# The exit codes by which a command says that it has changed nothing. 6 and 130 promise nothing.
ENDS = {0: DONE, 10: PARTLY_DONE} | dict.fromkeys((1, 2, 3, 4, 7, 8, 9), REFUSED)


def exit_code(outcomes, code):
    if any(o.end == ENDS.get(code) for o in outcomes):
        return []
    return [f"exit code {code}, but it must be " + " or ".join(sorted(
        {o.end + (o.why and f" ({o.why})") for o in outcomes}))]


def differences(name, cluster, seen, kind=None):
    promised = facts_of(name, cluster)
    lines = []
    for fact in sorted({*promised, *seen}):
        values = values_of(promised.get(fact)) if fact.kind == "record" else [promised.get(fact)]
        if seen.get(fact) not in values and kind in (None, fact.kind):
            lines.append(f"{fact} is {shown([seen.get(fact)])}, but must be {shown(values)}")
    return lines


def shown(values):
    return " or ".join(sorted("absent" if value is None else str(value) for value in values))


def closest(outcomes, seen):
    """seen: {cluster: facts}. Returns the outcome that differs least from that, and how."""
    return min(((o, [line for name, facts in seen.items()
                     for line in differences(name, o[name], facts)]) for o in outcomes),
               key=lambda pair: len(pair[1]))


def settle(world, seen):
    """Each record whose value was open keeps the one that was seen."""
    for name, facts in seen.items():
        for title, bucket in world.clusters[name].buckets.items():
            bucket.records = {fact.name: value for fact, value in facts.items()
                              if (fact.kind, fact.bucket) == ("record", title)}


def output(outcome, said, exported):
    """exported: the (bucket, key, value) in the files that the command has written."""
    return [*(f"it does not name {name}" for name in sorted(outcome.names) if name not in said),
            *(f"{key} = {value} of {bucket} is lost, and was not exported"
              for bucket, key, value in sorted(outcome.exported - exported))]


def writable(seen):
    """{(bucket, tenant): the clusters in which it is writable}"""
    found = {}
    for facts in seen.values():
        for fact, value in facts.items():
            if fact.kind == "tenant" and value == WRITABLE:
                found.setdefault((fact.bucket, fact.name), set()).add(fact.cluster)
    return found


def promised_facts(world):
    return {name: facts_of(name, cluster) for name, cluster in world.clusters.items()}


def one_side_is_writable(before, after, seen):
    """before, after: the worlds around a command that was killed. Wherever it stopped, a tenant is
    writable in no more clusters than at either end. An empty bucket is no copy of it yet."""
    ends = writable(promised_facts(before)), writable(promised_facts(after))
    copies = {(fact.cluster, fact.bucket, tenant_of(fact.name))
              for facts in seen.values() for fact in facts if fact.kind == "record"}
    lines = []
    for place, names in sorted(writable(seen).items()):
        names = {name for name in names if (name, *place) in copies}
        if len(names) > 1 and not any(names <= end.get(place, set()) for end in ends):
            lines.append(f"{place[1]} in {place[0]} is writable in {' and '.join(sorted(names))}")
    return lines


def records_are_intact(world, seen):
    return [line for name, facts in seen.items()
            for line in differences(name, world.clusters[name], facts, "record")]


def healthy_serves(before, after, verdicts, seen):
    """Clusters may not all be HEALTHY while keys that should be writable somewhere are not."""
    stranded = writable(promised_facts(before)).items()
    later, now = writable(promised_facts(after)), writable(seen)
    if set(verdicts.values()) != {"HEALTHY"}:
        return []
    return [f"{tenant} in {bucket} is writable nowhere, but all clusters are HEALTHY"
            for (bucket, tenant), places in sorted(stranded) if (bucket, tenant) in later
            and not now.get((bucket, tenant), set()) & (places | later[bucket, tenant])]


def stranded_writes_survive(stranded, cluster, files):
    """stranded: {(bucket, key): value}, acknowledged at `one` by a node that was then healed. Each
    is in the cluster now, or in `files`: the text of those that status names."""
    return [f"the acknowledged write of {key} = {shown([value])} in {name} is lost, and in no file "
            "that status names" for (name, key), value in sorted(stranded.items())
            if cluster.buckets[name].records.get(key) != value
            and not any(key in line and (value or "") in line for line in files.splitlines())]
