"""promise_level5: data, tokens and backups of a release since 0.3.0 in later versions, and back.

promise_dataset.py has the data. The release writes it; what comes back is compared with a model, so
a fault that both versions share is found too.
"""

import contextlib
import copy
import json
import shlex
import shutil
import signal
import subprocess
from collections.abc import Iterator
from typing import Any

import rig
from harness import START_S, check, equal, has, timed, wait_until
from promise_dataset import (PREFIXES, Dataset, Records, dataset_of, identify, parse, replay,
                             same_records)
from promise_names import nothing_lost
from promise_secure import Secure
from promise_upgrade import Users, raise_level

PAGED = "shared", "ranged", "listed", "hashed", "yearly"  # one of each scheme


def restart_all(cluster: Secure, programs: Any) -> None:
    """The first node is stopped; the others are killed, and so have to replay their logs."""
    cluster.stop([0])
    cluster.stop(range(1, len(cluster.clients)), signal.SIGKILL)
    cluster.quoitd = programs.quoitd
    cluster.start()
    cluster.wait_healthy()


@contextlib.contextmanager
def command_of(programs: Any, cluster: Secure) -> Iterator[None]:
    before, cluster.command = cluster.command, programs.quoit
    yield
    cluster.command = before


def finish_upgrade(p: Any, cluster: Secure) -> None:
    def admin(*words: str) -> Any:
        return json.loads(cluster.run(f"admin {' '.join(words)} -o json"))

    with command_of(p.new, cluster):
        wait_until("all nodes know the level", lambda: admin("upgrade")["possible"] == p.new_level)
        raise_level(admin)


def is_locked_out(p: Any, cluster: Secure) -> None:
    """The release refuses the directory of n2, which today's version then opens again."""
    cluster.stop([2])
    cluster.quoitd, logged = p.old.quoitd, len(cluster.log(2))
    cluster.start([2])
    equal(cluster.processes[2].wait(START_S), 1, "exit code of the release")
    has(cluster.log(2)[logged:], "another version")
    cluster.quoitd = p.new.quoitd
    cluster.start([2])
    cluster.wait_healthy()


def data_opens_whole_and_goes_back(p: Any, n_nodes: int) -> None:
    """All nodes change at once, so no replica can repair what another version has lost."""
    with Secure(p, p.old.quoitd, n_nodes) as cluster:
        dataset = dataset_of(cluster)
        for programs, raises in (p.new, False), (p.old, False), (p.new, True):
            dataset.advance()
            versions = dataset.versions()
            restart_all(cluster, programs)
            if raises:
                finish_upgrade(p, cluster)
            dataset.check()
            equal(dataset.versions(), versions, "versions")
        dataset.advance()
        restart_all(cluster, p.new)
        dataset.check()


def data_of_every_scheme_opens_whole_and_goes_back(p: Any) -> None:
    data_opens_whole_and_goes_back(p, 3)


def level_5_stays_until_it_is_raised_and_then_the_release_is_locked_out(p: Any) -> None:
    """Today's command asks for what level 6 adds. If that reached the ring or a directory, the
    release could not start again."""
    def levels() -> tuple[int, int]:
        told = json.loads(cluster.run("admin upgrade -o json"))
        return told["level"], told["possible"]

    def patches_are_refused(words: str) -> None:
        for line in "patch doc --increment n=1", "put doc 2 --where n=2", "del doc --where n=2":
            has(cluster.quoit(0, *line.split(), "-b", "docs").stderr, words)
            has(cluster.quoit(0, "txn", "-b", "docs", stdin=line).stderr, words)
        equal(cluster.run("get -b docs doc"), "{}")

    with Secure(p, p.old.quoitd) as cluster:
        cluster.administer("admin bucket create docs --kind strong\nput -b docs doc {{}}")
        with command_of(p.new, cluster):
            patches_are_refused("older quoitd")
        restart_all(cluster, p.new)
        with command_of(p.new, cluster):
            wait_until("all nodes know level 6", lambda: levels()[1] >= 6)
            patches_are_refused("upgrade 6")
            equal(levels()[0], 5, "level after the upgrade")
            cluster.administer("""admin bucket create moved --by hash --parts 2
                                  put -b moved key value
                                  admin bucket copy moved retired --by range --switch --yes""")
        restart_all(cluster, p.old)
        equal((levels()[0], cluster.run("get -b moved key")), (5, "value"))
        restart_all(cluster, p.new)
        wait_until("all nodes know level 6", lambda: levels()[1] >= 6)
        finish_upgrade(p, cluster)
        is_locked_out(p, cluster)
        equal(cluster.run("get -b moved key -c all"), "value")


def replicas_agree(cluster: Secure) -> bool:
    """By their hash trees, which anti-entropy compares between versions."""
    digests = []
    for node in cluster.running():
        with cluster.client(node) as client:
            digests.append(client.digests())
    return all(some and some == digests[0] for some in digests)


def a_mixed_cluster_forms_quorums_repairs_and_moves(p: Any) -> None:
    """n0 runs today's version, and n1 the release. While n2 is down, each quorum needs both. n2
    then catches up from them, once with each version. Last, a partition moves there and back."""
    with Secure(p, p.old.quoitd) as cluster:
        dataset = dataset_of(cluster)
        cluster.stop([0])
        cluster.quoitd = p.new.quoitd
        cluster.start([0])
        cluster.wait_healthy()
        for programs in p.old, p.new:
            cluster.stop([2], signal.SIGKILL)
            for cluster.asked in 1, 0:
                dataset.advance()
            cluster.quoitd = programs.quoitd
            cluster.start([2])
            cluster.wait_healthy()
            cluster.stop([0, 1])  # before any read at quorum could repair n2
            cluster.asked = 2
            for bucket in "shared", "bank", "ranged", "ledger", "hashed":  # without closed keys
                same_records(dataset.export(bucket, "-c one"), dataset.records[bucket],
                             f"n2's replica of {bucket}")
            cluster.asked = 0
            for node, version in enumerate((p.new, p.old)):
                cluster.quoitd = version.quoitd
                cluster.start([node])
            cluster.wait_healthy()
        wait_until("both versions have the same digests", lambda: replicas_agree(cluster))
        cluster.administer("admin tag n1 hdd --yes")
        for tag, node in ("hdd", "n1"), ("ssd", "n0"):
            cluster.administer(f"admin partitions pin pinned --all --on {tag} --yes")
            equal(dataset.json("admin partitions pinned")["partitions"][0]["nodes"], [node])
            equal(cluster.run("get -b pinned here"), "value", f"the only replica, on {node}")
        dataset.check_contents()


# ---- tokens ----------------------------------------------------------------------------------


def watch(cluster: Secure, bucket: str, state: str, replica: Records, options: str = "") -> None:
    replay(replica, parse(cluster.run(
        f"watch -b {bucket} --state {{root}}/{state} --once -o jsonl {options}")))


def watch_tokens_resume_after_the_upgrade_and_the_way_back(p: Any) -> None:
    """A consumer that applies the events has the bucket's records, without the deleted ones."""
    with Secure(p, p.old.quoitd, 1) as cluster:
        dataset = dataset_of(cluster)
        replicas: dict[str, Records] = {bucket: {} for bucket in PREFIXES}
        for bucket, replica in replicas.items():
            watch(cluster, bucket, bucket, replica, "--initial")
        for programs in p.new, p.old:
            dataset.advance()
            restart_all(cluster, programs)
            dataset.advance()
            for bucket, replica in replicas.items():
                shutil.copy(cluster.root / bucket, cluster.root / "copy")
                second = copy.deepcopy(replica)
                with command_of(p.new, cluster):
                    watch(cluster, bucket, "copy", second)
                watch(cluster, bucket, bucket, replica)
                same_records(second, dataset.records[bucket], f"today's watch of {bucket}")
                same_records(replica, dataset.records[bucket], f"the release's watch of {bucket}")


def page_tokens_and_tickets_outlive_the_upgrade(p: Any) -> None:
    """The first page and the rest are the whole listing: in its order, and nothing twice."""
    with Secure(p, p.old.quoitd, 1) as cluster:
        dataset = dataset_of(cluster)
        listings = [f"ls -b {bucket}" for bucket in PAGED] + [
            "ls -b ranged --reverse --start b", "scan -b shared klog --reverse",
            "scan -b ledger alog", "ls -b listed --start eu:1", "ls -b yearly --start 2020:1"]
        pages = {line: (parse(cluster.run(f"{line} -o jsonl")),
                        parse(cluster.run(f"{line} --limit 3 -o json"))) for line in listings}
        queries = {bucket: f"SELECT _key FROM {bucket} WHERE n >= 10 AND _sort = '' "
                           "AND _key > '0' AND NOT _key LIKE '~%'"
                   for bucket in PAGED}
        rows = {bucket: cluster.run_program("page", sql, bucket)
                for bucket, sql in queries.items()}
        ticket = cluster.ticket("ledger")
        restart_all(cluster, p.new)
        for programs in p.old, p.new:
            cluster.command = programs.quoit
            for line, (whole, (*first, last)) in pages.items():
                rest = parse(cluster.run(f"{line} -o jsonl --page={last['page']}"))
                order = list if "ranged" in line or "scan" in line else sorted
                check(len(first) == 3 and rest, f"{line} is not cut into two pages")
                equal(order(map(identify, first + rest)), order(map(identify, whole)), line)
            for bucket, (*keys, token) in rows.items():
                found = dataset.json(f"query {shlex.quote(queries[bucket])} --page={token}")
                equal(sorted(keys + [row["_key"] for row in found["rows"]]),
                      sorted(key for (key, sort), record in dataset.records[bucket].items()
                             if not sort and key[-2:].isdigit() and int(key[-2:]) >= 10),
                      queries[bucket])
            equal(dataset.json(f"txn --outcome {ticket}")["outcome"], "done", "the ticket")


# ---- backups ---------------------------------------------------------------------------------


def back_up(dataset: Dataset, folder: Any, parent: int | None) -> None:
    run = dataset.json(f"backup {folder}")
    equal({b["name"]: b["parent"] for b in run["buckets"] if b["name"] in PREFIXES},
          dict.fromkeys(PREFIXES, parent), "the runs that this backup builds on")


def restored(schema: dict[str, Any]) -> set[str]:
    """The definitions that a restore keeps: all but the ids."""
    return {json.dumps({name: value for name, value in row.items()
                        if name not in ("id", "partition")})
            for part in ("buckets", "partitions", "indexes", "limits") for row in schema[part]}


def full_and_incremental_backups_are_restored_and_continued(p: Any) -> None:
    """The release makes runs 1 and 2. Today's command adds run 3 after the upgrade."""
    with Secure(p, p.old.quoitd, 1) as source, Secure(p, p.new.quoitd, 1) as target:
        dataset, folder = dataset_of(source), source.root / "backup"
        source.run("admin user password tenant --new-password-file {root}/password")
        runs = []
        for parent in None, 1:
            back_up(dataset, folder, parent)
            runs.append(copy.deepcopy(dataset.records))
            dataset.advance()
        restart_all(source, p.new)
        source.command = p.new.quoit
        dataset.advance()
        back_up(dataset, folder, 2)
        source.run(f"backup {folder} --verify")

        dataset.cluster, target.command = target, p.new.quoit
        target.administer(f"admin tag n0 ssd --yes\nrestore {folder}")
        target.command = p.old.quoit
        dataset.check_contents()
        nothing_lost(sorted(restored(dataset.definitions()) ^ restored(dataset.schema)),
                     "definitions")
        target.run("get -b pinned here --user tenant --password-file {root}/password")
        for run, programs, bucket in (1, p.new, "bank"), (2, p.new, "yearly"), (2, p.old, "ledger"):
            with command_of(programs, target):
                target.run(f"restore {folder} -b {bucket} --as {bucket}{run} --run {run}")
            same_records(dataset.export(f"{bucket}{run}"), runs[run - 1][bucket],
                         f"run {run} of {bucket}")


# ---- under load ------------------------------------------------------------------------------


@contextlib.contextmanager
def watching(dataset: Dataset, bucket: str) -> Iterator[None]:
    """A watch of the release runs throughout, and has to end up with the bucket's records."""
    cluster, path = dataset.cluster, dataset.cluster.root / "events"

    def has_caught_up() -> bool:
        equal(process.poll(), None, "exit code of the watch")
        replica: Records = {}
        replay(replica, parse(path.read_text().rpartition("\n")[0]))
        return replica == dataset.records[bucket]
    with path.open("w") as events, subprocess.Popen(
            [cluster.command, "watch", "-q", "-e", cluster.endpoints, "-b", bucket, "--initial",
             "--tls", cluster.folder_of("root"), "-o", "jsonl"], stdout=events,
            env=rig.ENV) as process:
        try:
            wait_until("the watch has all records", has_caught_up)
            yield
            wait_until("the watch has all changes", has_caught_up)
        finally:
            process.kill()


def roll(dataset: Dataset, programs: Any) -> None:
    cluster = dataset.cluster
    cluster.quoitd = programs.quoitd
    for node in range(3):
        cluster.stop([node])
        cluster.start([node])
        cluster.wait_healthy()
        if node == 0:
            dataset.advance()
    dataset.check_contents()


@timed
def a_rolling_upgrade_and_the_way_back_fail_no_request(p: Any) -> None:
    """Up and back; and up again if there is a level to raise. Timed, because each request has to
    succeed within the library's default timeout."""
    with Secure(p, p.old.quoitd) as cluster, contextlib.ExitStack() as stack:
        dataset = dataset_of(cluster)
        lead = "--lead ssd" if p.release.level >= 6 else ""  # its decisions are in a home
        cluster.administer(f"""admin bucket create writes --by range --at "user 1"
            admin bucket create counts --kind strong
            admin bucket create transfers --kind strong --by range --at m {lead}""")
        addresses, tls = [(cluster.host, port) for port in cluster.clients], cluster.certs
        loads = {verb: stack.enter_context(Users(p, addresses, [verb, bucket, tls / "users/root"]))
                 for verb, bucket in (("steady", "writes"), ("counts", "counts"),
                                      ("transfers", "transfers"))}
        with watching(dataset, "ranged"):
            roll(dataset, p.new)
            roll(dataset, p.old)
            if p.new_level > p.release.level:
                roll(dataset, p.new)
                finish_upgrade(p, cluster)
                dataset.advance()
        for verb, users in loads.items():
            users.end()
            print(f"# {verb}: {users.n_requests} requests during the restarts, {users.n_failed} "
                  f"failed; the slowest took {users.slowest_ms} ms", flush=True)
            equal(users.errors, [], f"errors of {verb}")
            check(users.n_requests > 0, f"{verb} made no request")
        dataset.check_contents()
