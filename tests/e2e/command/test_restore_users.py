#!/usr/bin/python3
"""A permission that was taken away does not come back by a restore, an undrop or a mirror.

    test_restore_users.py QUOITD QUOIT [NAME...]       prints TAP
"""

import sys

import rig
from backup_folder import rewrite_manifest
from harness import check, equal, has, main
from partition_nodes import OK
from proxy import held_at_put
from two_clusters import run_mirror, two_clusters

NOT_FOUND = 3


def do(c, lines):
    for line in lines.strip().splitlines():
        c.run(line)


def people(c):
    """{user: roles}, and the roles that are not built in."""
    return ({u["user"]: u["roles"] for u in c.told("admin user list")["users"][1:]},
            sorted({r["role"] for r in c.told("admin role list")["roles"]}
                   - {"admin", "monitor", "reader", "writer"}))


def restore(c, folder, *args):
    p = c.quoit(0, "restore", folder, *args)
    equal(p.returncode, OK, p.stderr)
    return p.stderr


def backed_up(c):
    do(c, """admin role add agency read
        admin user add ann --role agency,writer
        admin user add carl --role writer""")
    c.run("backup", c.root / "nightly")
    return c.root / "nightly"


EVERYBODY = {"ann": ["agency", "writer"], "carl": ["writer"]}, ["agency"]
DISMISSAL = """admin user drop carl --yes
    admin user revoke ann agency
    admin role drop agency --yes"""


def no_mode_readmits_a_dropped_user_or_role():
    with rig.cluster(1) as c:
        folder = backed_up(c)
        do(c, DISMISSAL)
        for args in [], ["--dry-run"], ["--missing"], ["--overwrite"], ["--replace"]:
            said = restore(c, folder, *args)
            has(said, "it skips the user carl, which was dropped since the run")
            has(said, "it skips the role agency")
            equal(people(c), ({"ann": ["writer"]}, []), args)
        said = restore(c, folder, "--overwrite", "--readmit")
        has(said, "it creates the user carl, which was dropped")
        has(said, "it replaces the user ann")
        equal((people(c)[0].keys(), people(c)[1]), (EVERYBODY[0].keys(), ["agency"]))


def a_dry_run_names_the_changes_that_the_restore_makes():
    def changes(*args):
        told = c.told(f"restore {folder} --replace", *args)
        return [note for note in told["notes"] if "user" in note or "role" in note]

    with rig.cluster(1) as c:
        password = c.root / "password"
        password.touch(0o600)
        password.write_text("the first password")
        do(c, f"""admin bucket create orders
            admin role add shop read --bucket orders
            admin role add staff read
            admin user add dora --role staff --new-password-file {password}
            admin user add emil --new-password-file {password}
            admin limit set --of-user emil --rate 100""")
        folder = backed_up(c)
        equal(changes("--dry-run"), [])
        password.write_text("the second password")
        do(c, f"""admin user password dora --new-password-file {password}
            admin user revoke dora staff
            admin user limit carl 5
            admin limit set --of-user emil --rate 200
            admin role revoke agency read
            admin bucket drop orders --yes""")
        expected = ["it replaces the role agency, which gets the backup's grants",
                    "it replaces the role shop, which gets the backup's grants",
                    "it replaces the user carl, which gets the backup's connection limit",
                    "it replaces the user dora, which gets the backup's password and roles",
                    "the user emil gets the backup's limit"]
        equal(changes("--dry-run"), expected)
        equal(changes(), expected)
        equal(changes("--dry-run"), [])


def a_user_that_is_dropped_during_the_restore_stays_out():
    with rig.cluster(1) as c:
        c.run("put k v")
        folder = backed_up(c)
        with held_at_put(c, "restore", folder, "--overwrite") as held:
            c.run("admin user drop carl --yes")
        equal(held.returncode, OK)
        equal(list(people(c)[0]), ["ann"])


def a_cluster_that_is_not_in_use_gets_everybody():
    with rig.cluster(1) as c:
        folder = backed_up(c)
        do(c, DISMISSAL + "\nadmin user drop ann --yes")
        has(restore(c, folder), "it creates the user carl, which was dropped")
        equal(people(c), EVERYBODY)


def another_cluster_names_whom_it_gets_and_knows_its_own_drops():
    with two_clusters(1) as (a, b):
        do(b, "admin user add carl\nadmin user drop carl --yes")  # before the run
        folder = backed_up(a)
        said = restore(b, folder, "--missing", "--dry-run")
        for what in "user ann", "user carl", "role agency":
            has(said, f"it creates the {what}.")
        equal(people(b), ({}, []))
        restore(b, folder, "--missing")
        equal(people(b), EVERYBODY)
        do(b, DISMISSAL)
        has(restore(b, folder, "--missing"), "it skips the user carl")
        equal(people(b), ({"ann": ["writer"]}, []))


def a_user_that_was_never_dropped_comes_back_unless_the_run_is_too_old_to_tell():
    """As after a snapshot was put back. Before level 7, a drop has left no trace."""
    with two_clusters(1) as (a, b):
        folder = backed_up(a)
        rewrite_manifest(folder, 1, lambda m: m.update(cluster=b.status(0)["cluster"]))
        has(restore(b, folder, "--missing", "--dry-run"), "it creates the user carl.")
        rewrite_manifest(folder, 1, lambda m: m.pop("settings"))
        has(restore(b, folder, "--missing"), "it skips the user carl")


def grants(c):
    """Of the role agency."""
    return [" ".join(line.split()[1:]) for line in c.run("admin role list").splitlines()
            if line.startswith("agency")]


TRASHED = """admin trash --grace 1d
    admin bucket create orders
    admin role add agency read,write --bucket orders"""


def a_grant_on_a_bucket_in_the_trash_is_revoked():
    with rig.cluster(1) as c:
        do(c, TRASHED + """
            admin bucket drop orders --yes
            admin role revoke agency write --bucket orders""")
        equal(grants(c), ["read orders (in the trash) (all)"])
        has(c.run("admin role revoke agency write --bucket orders", ok=NOT_FOUND), "no such grant")
        has(c.run("admin role grant agency write --bucket orders", ok=NOT_FOUND), "no bucket")
        do(c, """admin bucket create orders
            admin role grant agency read --bucket orders
            admin role revoke agency read --bucket orders
            admin bucket undrop orders --as old""")
        equal(grants(c), ["(none)"])


def a_mirror_revokes_it_too():
    with two_clusters(1) as (a, b):
        do(a, TRASHED)
        run_mirror(a, b, "--once")
        a.run("admin bucket drop orders --yes")
        run_mirror(a, b, "--once")
        check(grants(a) == grants(b) != ["(none)"], grants(b))
        a.run("admin role revoke agency write --bucket orders")
        run_mirror(a, b, "--switch", "--yes")
        b.run("admin bucket undrop orders")
        equal(grants(b), ["read orders (all)"])


if __name__ == "__main__":
    main([no_mode_readmits_a_dropped_user_or_role, a_cluster_that_is_not_in_use_gets_everybody,
          a_dry_run_names_the_changes_that_the_restore_makes,
          a_user_that_is_dropped_during_the_restore_stays_out,
          another_cluster_names_whom_it_gets_and_knows_its_own_drops,
          a_user_that_was_never_dropped_comes_back_unless_the_run_is_too_old_to_tell,
          a_grant_on_a_bucket_in_the_trash_is_revoked, a_mirror_revokes_it_too], sys.argv[3:])
