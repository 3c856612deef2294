#!/usr/bin/python3
"""Backups on an rclone remote that is a local folder, and --retain.

    test_backup_remote.py QUOITD QUOIT        prints TAP
"""

import json
import shutil
import signal
import socket
import subprocess
import sys
import time
from pathlib import Path

import rig
import faked_clock
from backup_folder import all_files, file_of, manifest, rewrite_manifest
from harness import check, chosen, equal, has, run_all, wait_until
from remote_site import Site, ended, held_at
from rig.object_store import remote

ERROR, USAGE, REFUSED, INTERRUPTED, KILLED = 1, 2, 9, 130, -signal.SIGKILL
DAY_MS = 86_400_000
NAME = "a shop's $(name); *"


def far(c):
    """Returns the folder behind the remote."""
    root = rig.scratch()
    c.use(remote("far", type="alias", remote=root), f"rclone:far/{NAME}")
    return root / NAME


def subcommands(c):
    return [call[1] for call in c.calls()]


def is_running(pid):
    try:
        return Path(f"/proc/{pid}/stat").read_text().split()[2] != "Z"
    except OSError:
        return False


def history(c, folder, *runs):
    """Makes local runs, each given as (age in days, options, members of its manifest)."""
    for number, (days, options, members) in enumerate(runs, 1):
        c.fill(c.bucket, f"run{number}-", 1)
        c.backup(*options.split(), place=folder)
        rewrite_manifest(folder, number, lambda m: m.update(
            members, **{at: m[at] - days * DAY_MS for at in ("began_ms", "ended_ms")}))


def a_chain_restores_from_a_remote_and_from_its_copies(c):
    folder = far(c)
    history(c, folder, *[(0, "", {})] * 12)
    c.run(f"del -b {c.bucket} first3")
    has(c.backup(RCLONE_DRY_RUN="true", RCLONE_PROGRESS="true", RCLONE_MIN_AGE="1d"), "1 change")
    equal(subcommands(c), [
        "lsf", "lsf", "copy",  # the top, the newest runs' markers, and their manifests
        "lsf", "lsf", "copy",  # the sizes of the chain's files, the parent's folder, and its token
        "move", "lsf", "lsf", "copyto",  # the upload, its sizes, the parent again, and the marker
        "copy"])  # the new manifest, for the restore check
    has(c.backup("--verify", place=f"rclone:far:{NAME}/"), "intact: 13 runs")
    check(len(c.calls()) <= 3, c.calls())
    c.restores()
    equal(subcommands(c), [
        "lsf", "copyto",  # the lease, unless the place is mistyped
        "lsf", "copy", "copy",  # the runs, their manifests, and their records
        "delete", "backend", "rmdirs"])  # the lease, and its folder if the remote has folders
    has(c.backup(place=folder), "Run 14 is complete")
    c.restores(place=folder)
    equal(all_files(c.spool), {})


def a_large_file_goes_in_pieces(c):
    folder = far(c)
    c.fill_noise(70)
    c.backup("--exact")
    pieces = sorted(folder.glob("*/*.zst*"))
    equal(len(pieces), 3, "a full piece, the rest, and the second pass")
    c.restores()
    c.backup("--verify", place=folder)
    pieces[1].unlink()
    has(c.backup("--verify", ok=ERROR), "is cut off")
    c.run(f"admin bucket set {c.bucket} --feed off")
    c.backup("--exact", place="rclone:far/again")  # which writes the file twice
    c.backup("--verify", place="rclone:far/again")
    equal(len(list(folder.parent.glob("again/*/*.zst*"))), 2, "pieces")
    c.run(f"admin bucket drop {c.bucket} --yes")


def a_crypt_remote_hides_names_and_contents(c):
    folder = far(c).parent

    def crypt(password):
        return remote("safe", type="crypt", remote="far:", password=subprocess.check_output(
            ["rclone", "obscure", password], text=True).strip())

    c.use({**remote("far", type="alias", remote=folder), **crypt("right")}, "rclone:safe/shop")
    c.backup()
    c.restores()
    for word in "manifest", "first", "sha256":
        check(word not in str(all_files(folder)), word)
    has(c.backup("--list", ok=ERROR, **crypt("wrong")), "wrong password")
    for file in folder.glob("*/*/*"):
        file.write_bytes(file.read_bytes()[:-8] + bytes(8))
    has(c.backup("--verify", ok=ERROR), "DAMAGED")


def concurrent_runs_both_count(c):
    far(c)
    c.backup()
    c.fill(c.bucket, "second", 3)
    slow = c.begin("backup", hook=held_at("move*"))
    wait_until("it uploads", (c.home / "held").exists)
    has(c.backup("-b", "default"), "Run 2 is complete")
    (c.home / "go").touch()
    has(ended(slow), "Run 2 is complete")
    c.restores()
    has(c.backup(), "0 changes")
    equal((c.runs(), c.runs("-b", "default")), ([1, 2, 3], [2]))
    c.restores()


def a_run_needs_its_files_and_its_parent_in_the_end(c):
    folder = far(c)
    c.backup()
    has(c.backup(hook='[ "$1" != move ] || exit 0', ok=ERROR), "although rclone has sent it")
    has(c.backup(hook='[ "$1" != move ] || rm -r "$F"/run-000001*', F=folder, ok=ERROR),
        "was deleted meanwhile")
    equal(all_files(folder), {})


def a_kill_at_any_call_harms_no_run(c):
    folder = far(c)
    history(c, c.home / "old", (9, "", {}), (8, "", {}), (7, "--full", {}))
    shutil.copytree(c.home / "old", folder)
    c.backup("--retain", "1d")
    for n in range(1, len(c.calls()) + 1):
        shutil.rmtree(folder)
        shutil.copytree(c.home / "old", folder)
        c.backup("--retain", "1d", hook=f"[ $N != {n} ] || {{ kill -9 $PPID; exit; }}", ok=KILLED)
        c.backup("--verify")
        c.backup("--retain", "1d", place=folder)
        equal(c.runs(place=folder)[:2], [3, 4])
        equal({p.name for p in folder.glob("run-00000[12]*/*")} - {"deleted"}, set())
    equal(all_files(c.spool), {})


def rclone_neither_blocks_nor_outlives_the_command(c):
    far(c)
    has(c.backup(hook="exec sleep 600", RCLONE_TIMEOUT="200ms", ok=ERROR), "did not respond")
    has(c.backup(hook='[ "$1" != move ] || kill -9 $$', ok=ERROR), "killed by signal 9")
    for number, code in (signal.SIGKILL, KILLED), (signal.SIGINT, INTERRUPTED):
        p = c.begin("backup", hook="exec sleep 600")
        wait_until("rclone runs", c.calls)
        p.send_signal(number)
        ended(p, code)
        wait_until("rclone has ended", lambda: not is_running(c.calls()[0][0]))


def a_failing_remote_is_neither_empty_nor_damaged(c):
    folder = far(c)
    c.backup()
    before = all_files(folder)
    fail = r"""printf 'Get "https://me:hush@host/p?sig=hush": \033[1mno\n' >&2; exit 1"""
    for hook in fail, f"[ $N = 1 ] || {{ {fail}; }}", f"echo '1;run'; ({fail}); exit 3":
        for line in "backup --retain 1ms", "backup --list", "backup --verify", "restore":
            said = ended(c.begin(*line.split(), hook=hook), ERROR)
            has(said, 'rclone says: Get "https://host/p"')
            check(not any(w in said for w in ("hush", "\x1b", "no backup", "DAMAGED")), said)
    equal(all_files(folder), before)
    has(c.backup("--verify", hook='[ "$1" = lsf ] || exit 0', ok=ERROR), "returned no data")
    has(c.backup(hook='[ "$1" != copyto ] || exit 1', ok=ERROR), "may be complete")


def mistakes_are_explained(c):
    folder = far(c)
    has(c.backup(PATH="/nowhere", ok=ERROR), "apt install rclone")
    has(c.backup(place="rclone:typo/shop", ok=ERROR), "Failed to create file system")
    has(c.backup(TMPDIR="/nowhere", ok=ERROR), "Set TMPDIR")
    has(c.backup("--list", ok=ERROR), "holds no backup")
    for place in "", "/tmp", "--dump/x", ":local,key=hush:x", "far,key=hush:x":
        check("hush" not in c.backup(place=f"rclone:{place}", ok=USAGE), "a secret is shown")
    for options in "--retain 14", "--retain 0d", "--retain 1d --list":
        c.backup(*options.split(), ok=USAGE)
    (folder / "photos").mkdir(parents=True)
    has(c.backup(ok=REFUSED), "holds photos")
    (c.home / "rclone:far").mkdir()
    has(c.backup(), "is a folder in the working directory")
    equal((c.calls(), manifest(c.home / c.place, 1)["run"]), ([], 1))


def retain_keeps_what_the_window_needs(c):
    far(c)
    other, barrier = {"cluster": "0" * 32}, {"barrier_ms": 1}
    for n, (runs, left) in enumerate([
            ([(30, "", {}), (29, "", {}), (20, "--full", {}), (19, "", {}), (9, "--full", {})],
             [3, 4, 5, 6]),
            ([(30, "", {}), (20, "", {}), (1, "", {})], [1, 2, 3, 4]),
            ([(40, "", other), (30, "", other), (20, "", {})], [2, 3, 4]),
            ([(40, "-b default", {}), (30, "", {}), (20, "--full", {})], [1, 3, 4]),
            ([(50, "--prefix a", {}), (40, "--prefix a --full", {}), (30, "", {}),
              (20, "--prefix b", {})], [2, 3, 4, 5]),
            ([(40, "--prefix a", {"archive_id": 1, "fence": 1}), (30, "--prefix a --full", {}),
              (20, "", {})], [1, 2, 3, 4]),
            ([(40, "", barrier), (30, "--full", barrier), (20, "--full", {}), (1, "", barrier)],
             [2, 3, 4, 5])]):
        folder = c.home / str(n)
        history(c, folder, *runs)
        said = c.backup("--retain", "14d", place=folder)
        equal("its chain is older" in said, n > 0, said)
        equal(sorted(int(p.name[4:]) for p in folder.glob("run-*")), left, runs)
        c.backup("--verify", place=folder)


def retain_deletes_nothing_while_a_later_run_is_damaged(c):
    folder = far(c)
    history(c, folder, (30, "", {}), (20, "--full", {}))
    abandoned, running = (folder / f"run-000003-{ms:011x}00000000" for ms in (
        1, manifest(folder, 2)["ended_ms"] + 20 * DAY_MS))
    for upload in abandoned, running:
        shutil.copytree(folder / "run-000002", upload)
    for file in file_of(folder, 2, c.bucket), folder / "run-000002/manifest.json":
        content = file.read_bytes()
        file.write_bytes(content[:-1])
        has(c.backup("--retain", "14d", ok=ERROR), "the run is complete, but --retain has stopped")
        file.write_bytes(content)
    has(c.backup("--retain", "14d"), "Deleted 1 run")
    equal(list(all_files(folder / "run-000001")), ["deleted"])
    equal((abandoned.exists(), running.exists()), (False, True))


def minutes_delete_no_old_run_without_yes_and_a_dry_run_deletes_none(c):
    far(c)
    folder = c.home / "local"
    history(c, folder, (60, "", {}), (30, "--full", {}), (2, "--full", {}))
    before = all_files(folder)
    has(c.backup("--retain", "7d", "--dry-run", "-e", "127.0.0.1:1", place=folder),
        "Would delete run 1 of")
    equal(json.loads(c.backup("--retain", "7m", "--yes", "--dry-run", "-o", "json", place=folder)),
          {"dry_run": True, "deleted": [1, 2]})
    c.backup("--dry-run", place=folder, ok=USAGE)
    equal(all_files(folder), before)
    has(c.backup("--retain", "7m", "-q", place=folder), "in minutes, so it keeps 2 runs")
    has(c.backup("--retain", "7m", "--yes", place=folder), "Deleted 2 runs")


def other_times_that_delete_data_warn_of_minutes(c):
    far(c)
    c.create("events --by time --every day")
    for line in (f"admin bucket set {c.bucket} --ttl", f"admin bucket set {c.bucket} --feed",
                 f"archive {c.home}/a -b events --older-than", f"import -b {c.bucket} - --ttl",
                 "admin trash --grace"):
        for given, warns in ("6m", True), ("6min", False):
            said = c.quoit(0, *line.split(), given, stdin='{"key":"k","value":"v"}\n').stderr
            equal("Write 6mo for months" in said, warns, f"{line} {given}: {said}")
    c.run("admin trash --grace off")


def retain_waits_for_a_restore(c):
    folder = far(c)
    history(c, folder, (30, "", {}), (20, "--full", {}))
    restore = c.begin("restore", "--run", "1", "--as", "oldest", hook=held_at("copy\\ *"))
    wait_until("it reads the runs", (c.home / "held").exists)
    for place in folder, c.place:
        has(c.backup("--retain", "14d", place=place), "because a restore was reading")
    (c.home / "go").touch()
    ended(restore)
    with socket.create_server(("127.0.0.1", 0)) as silent:  # holds up a local restore
        restore = c.begin("restore", "-e", f"127.0.0.1:{silent.getsockname()[1]}", "-t", "60s",
                          place=folder)
        with silent.accept()[0]:
            restore.send_signal(signal.SIGSTOP)
            has(c.backup("--retain", "14d", place=folder), "a restore or --verify is reading")
            restore.kill()
            ended(restore, KILLED)
    (folder / ".restoring").mkdir()
    (folder / ".restoring/1-of-a-killed-one").touch()
    has(c.backup("--retain", "14d"), "Deleted 1 run")
    check(not (folder / ".restoring").exists(), "an expired lease is left")


def the_lease_of_a_restore_is_renewed_until_it_ends(c):
    def ages_min():
        return sorted(round((time.time() - int(lease.name.split("-")[0]) / 1000) / 600) * 10
                      for lease in (folder / ".restoring").glob("*[0-9a-f]"))

    folder, clock = far(c), c.home / "clock"
    history(c, folder, (30, "", {}), (20, "--full", {}))
    for is_killed, offsets_min in (False, [-180, -120, 0]), (True, [-180, -70]):
        faked_clock.set_offset(clock, offsets_min[0] * 60)
        restore = c.begin("restore", "--run", "1", "--as", "renewed",
                          **faked_clock.environment(clock),
                          hook="unset LD_PRELOAD; " + held_at("copy\\ *"))
        wait_until("it reads the runs", (c.home / "held").exists)
        for offset_min in offsets_min[1:]:
            faked_clock.set_offset(clock, offset_min * 60)
            wait_until("the lease is renewed", lambda: ages_min() == [-offset_min, 180])
        if is_killed:
            restore.kill()
            ended(restore, KILLED)
            has(c.backup("--retain", "14d"), "Deleted 1 run")
        else:
            has(c.backup("--retain", "14d"), "because a restore was reading")
            restore.send_signal(signal.SIGINT)
            ended(restore, INTERRUPTED)
            (c.home / "held").unlink()
        equal(ages_min(), [])


def a_folder_with_only_ranges_of_keys_is_listed(c):
    far(c)
    for options in "--prefix a", "--prefix a --full", "--prefix b":
        c.backup(*options.split(), place=c.home / "local")
    equal([run["needed"] for run in json.loads(
        c.backup("--list", "-o", "json", place=c.home / "local"))["runs"]], [False, True, True])


TESTS = [a_chain_restores_from_a_remote_and_from_its_copies, a_large_file_goes_in_pieces,
         a_kill_at_any_call_harms_no_run, retain_keeps_what_the_window_needs,
         a_crypt_remote_hides_names_and_contents, concurrent_runs_both_count,
         mistakes_are_explained, rclone_neither_blocks_nor_outlives_the_command,
         a_run_needs_its_files_and_its_parent_in_the_end,
         a_failing_remote_is_neither_empty_nor_damaged,
         retain_deletes_nothing_while_a_later_run_is_damaged, retain_waits_for_a_restore,
         minutes_delete_no_old_run_without_yes_and_a_dry_run_deletes_none,
         other_times_that_delete_data_warn_of_minutes, a_folder_with_only_ranges_of_keys_is_listed,
         the_lease_of_a_restore_is_renewed_until_it_ends]

if __name__ == "__main__":
    with Site(1) as site:
        sys.exit(run_all(chosen(TESTS, sys.argv[3:]), site))
