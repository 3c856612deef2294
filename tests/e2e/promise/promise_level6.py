"""promise_level6: sorted runs, continuous backups, archives and standbys of a release at level 6
in later versions, and back.

The cases of promise_level5.py run for such a release too, with more in their dataset.
"""

import json
import signal
import sys
from pathlib import Path
from typing import Any

import promise_data as data
import rig
from harness import check, equal, has, wait_until
from promise_dataset import Records, changes, dataset_of, export, identify, parse, same_records
from promise_level5 import (command_of, data_opens_whole_and_goes_back, finish_upgrade,
                            is_locked_out, restart_all)
from promise_names import lost_in_json, nothing_lost
from promise_secure import Secure
from two_clusters import run_mirror

sys.path.append(str(Path(__file__).resolve().parents[1] / "command"))
from test_backup_follow import Follower, Shop, at  # noqa: E402

REFUSED = 9  # exit code
FOLLOW = "--follow --consistent-every 1h --retain 1d"


def the_level_stays_until_it_is_raised(p: Any) -> None:
    """If today's version has a higher one, raising it locks the release out."""
    with Secure(p, p.old.quoitd) as cluster:
        restart_all(cluster, p.new)
        equal(cluster.status(0)["level"], p.release.level, "level after the upgrade")
        finish_upgrade(p, cluster)
        if p.new_level > p.release.level:
            is_locked_out(p, cluster)


# ---- sorted runs -----------------------------------------------------------------------------


def data_of_every_scheme_in_sorted_runs_opens_whole_and_goes_back(p: Any) -> None:
    """One node, because the other two of a cluster have no runs, and would hide a loss."""
    data_opens_whole_and_goes_back(p, 1)


def compressed_runs_open_whole_go_back_and_convert(p: Any) -> None:
    """Each version leaves compressed runs, and above them overwrites and deletes in its log."""
    def documents(generation: int) -> dict[tuple[bytes, bytes], bytes | None]:
        return {(b"doc %d" % i, b""): b'{"n":%d,"note":"%s"}' % (i + generation, b"lorem " * 200)
                for i in range(generation, 1000)}

    def runs() -> list[Path]:
        return list((node.root / "data/store").glob("run.*"))

    with data.One(p) as node:
        config = node.root / "quoit.yaml"
        config.write_text(config.read_text() + "sorted-runs: always\n")
        records, versions, who = data.filled(node, 6)
        for generation, programs in enumerate((p.new, p.old, p.new)):
            with node.client() as c:
                flushed = documents(generation)
                versions |= data.write(c, flushed)
                node.run("admin", "compact")
                logged = {(b"doc 500", b""): None, (b"doc 501", b""): b"%d" % generation}
                versions |= data.write(c, logged)
            records |= flushed | logged
            plain = sum(run.read_bytes().count(b"lorem " * 200) for run in runs())
            check(runs() and plain < len(flushed) * 0.9, f"{plain} values are not compressed")
            node.end(signal.SIGKILL)
            node.start(programs)
            data.is_whole(node, records, versions, who)
        node.end()
        config.write_text(config.read_text().replace("always", "never"))
        node.start(p.new)
        wait_until("it has converted back", lambda: not runs())
        data.is_whole(node, records, versions, who)


# ---- continuous backups ----------------------------------------------------------------------


class Followed(Secure, Shop):
    def __init__(self, p: Any) -> None:
        super().__init__(p, p.old.quoitd, 1)
        self.place, self.env, self.followers = self.root / "backup", rig.ENV, []

    def __exit__(self, *failure: Any) -> None:
        for follower in self.followers:
            follower.end()
        super().__exit__(*failure)


def a_continuous_backup_is_restored_to_each_point_and_continued(p: Any) -> None:
    """Each follower makes one run, so the records of its restore points are only in its log."""
    with Followed(p) as source, Secure(p, p.new.quoitd, 1) as target:
        dataset, points, reports = dataset_of(source), [], []
        for programs in p.old, p.new:
            source.command = programs.quoit
            follower = Follower(source, *FOLLOW.split())
            follower.point()
            dataset.advance()
            late_ms = follower.last()["point_ms"] + 6000 * (programs is p.old)
            wait_until("the run is old", lambda: follower.last()["point_ms"] >= late_ms)
            points.append((follower.point(), dataset.copy_in(target)))
            restart_all(source, p.new)  # the release's follower goes on with today's node
            dataset.advance()
            follower.point()
            reports.append(follower.last())
            follower.end()  # without the last steps of a clean stop
        nothing_lost(lost_in_json(*reports, exact=False), "the output of --follow")
        manifest = json.loads(max(source.place.glob("run-*/manifest.json")).read_text())
        equal({b["parent"] for b in manifest["buckets"] if b["name"] in dataset.records}, {1},
              "the runs that today's follower builds on")
        source.do("backup", "--verify")

        (first, released), (second, continued) = points
        with command_of(p.new, target):
            target.administer(f"""admin tag n0 ssd --yes
                                  restore {source.place} {at(first)} --per-key""")
        released.check_contents()
        # In the release's log a strong bucket goes back to the run, with the generation before.
        for bucket, point, records in (("ranged", second, continued.records["ranged"]),
                                       ("bank", first, dataset.history[0]["bank"]),
                                       ("ledger", second, continued.records["ledger"])):
            source.do("restore", "-b", bucket, "--as", f"{bucket}2", at(point))
            same_records(dataset.export(f"{bucket}2"), records, f"restored records of {bucket}")
        has(source.do("restore", "-b", "bank", "--replace", at(first), ok=REFUSED), "--run 1")
        equal([[gap["bucket"] for gap in w["gaps"]] for w in source.listed()["windows"]][0], [None])


# ---- archives --------------------------------------------------------------------------------


def check_archived(cluster: Secure, records: Records, live: str) -> None:
    """live: the start of the keys that are not archived."""
    has(cluster.quoit(0, "get", "-b", "events", "2020:00").stderr, "archive")
    same_records(export(cluster, "events", "--archive {root}/archive"), records, "all records")
    same_records(export(cluster, "events", "--live"),
                 {key: record for key, record in records.items() if key[0] >= live}, "live records")
    rows = parse(cluster.run("query --archive {root}/archive -o jsonl "
                             "'SELECT _key, _sort FROM events WHERE n >= 10'"))
    equal(sorted((row["_key"], row["_sort"]) for row in rows),
          sorted(key for key, record in records.items() if record.get("value", "").startswith("{")
                 and json.loads(record["value"])["n"] >= 10), "rows")


def an_archive_is_queried_continued_and_restored(p: Any) -> None:
    """The release archives 2020, and today's version 2021. Both marks survive the way back."""
    with Secure(p, p.old.quoitd, 1) as cluster:
        cluster.administer("admin bucket create events --by time --every year --ahead 1 --parts 2")
        records: Records = {}
        for programs, year in (p.old, 2020), (p.new, 2021):
            puts, _ = changes([f"{year}:"], 0)
            records |= {identify(record): record for record in puts}
            cluster.run("import -b events --jsonl -", stdin="\n".join(map(json.dumps, puts)) + "\n")
            cluster.command = programs.quoit
            if programs is p.new:
                check_archived(cluster, records, "2021")
            cluster.run("archive -b events --older-than 1d {root}/archive")
            restart_all(cluster, p.new if programs is p.old else p.old)
        check_archived(cluster, records, "2022")
        restart_all(cluster, p.new)
        for year in 2020, 2021:
            cluster.run(f"backup {{root}}/archive/{year} --verify")
            cluster.run(f"restore {{root}}/archive -b events --prefix {year}")
        same_records(export(cluster, "events"), records, "restored records")


# ---- standbys --------------------------------------------------------------------------------


def resumes(programs: Any, source: Secure, standby: Secure) -> None:
    """A mirror that compares both sides, for lack of a token, skips a put of the same value."""
    def version() -> str:
        return standby.run("get -b shared kempty --with-version")
    before = version()
    source.run("put -b shared kempty ''")
    with command_of(programs, source):
        said = run_mirror(source, standby, "--once")
    check(version() != before and "Copying" not in said and "Comparing" not in said,
          f"the mirror has started over: {said}")


def a_standby_is_resumed_switched_over_and_promoted(p: Any) -> None:
    """The release makes b a standby, and today's command switches over. Then the release makes a
    follow b, and today's command promotes a."""
    with Secure(p, p.old.quoitd, 1) as a, Secure(p, p.old.quoitd, 1) as b:
        dataset = dataset_of(a)
        b.administer("admin tag n0 ssd --yes")
        run_mirror(a, b, "--once", "--no-users")
        for programs in p.new, p.old:
            dataset.advance()
            for cluster in a, b:
                restart_all(cluster, programs)
            b.run("put -b shared key value", REFUSED)
            resumes(programs, a, b)
            dataset.copy_in(b).check_records()
        dataset.advance()
        for cluster in a, b:
            restart_all(cluster, p.new)
        with command_of(p.new, a):
            run_mirror(a, b, "--switch", "--yes")
        a.run("put -b shared key value", REFUSED)
        dataset = dataset.copy_in(b)
        dataset.check_contents()
        dataset.advance()
        run_mirror(b, a, "--once")
        with command_of(p.new, a):
            a.run("admin promote --yes")
        dataset = dataset.copy_in(a)
        dataset.advance()
        dataset.check_records()
