#!/usr/bin/python3
"""The promise to users: a program, script or file that worked with a release works with every later
version, and data stored with it opens whole.

Each release of releases.py is built from history. Its data is opened, its command, its library and
its clients meet today's nodes, a cluster of it is upgraded under load, and the cases of its own
tests that talk to nodes run with today's daemon.

    test_promise.py SOURCE BUILD VERSION [short | long] [N/M | timed | NAME...]       prints TAP

BUILD holds today's programs, and keeps those of the releases in BUILD/releases.
"""

import functools
import json
import re
import subprocess
import sys
import urllib.request
from pathlib import Path

import rig
import promise_command as cli
import promise_data as data
import promise_gateway as gateway
import promise_level5 as level5
import promise_level6 as level6
import promise_secure as secure
from client import partition_of
from harness import START_S, Skip, check, chosen, equal, free_port, run_all, wait_until
from promise_buckets import an_upgraded_cluster_gets_buckets_and_expiry
from promise_command import run
from promise_intents import open_transactions_end_atomically_after_the_upgrade_and_the_way_back
from promise_names import (declarations, fixed_structs, layout, lost_in_tables,
                           nothing_lost, options_of_daemon, schema, structs)
from promise_upgrade import a_cluster_is_upgraded_node_by_node_under_load
from releases import RELEASES, Programs

HERE = Path(__file__).resolve().parent
SCRIPT_S = 280  # for which a script of many cases may run


class Pair:
    """A release and today's version."""

    def __init__(self, release, new):
        self.release, self.new, self.pb = release, new, rig.schemas()
        self.old = release.build(new.quoitd.parents[1] / "releases")
        self.scratch = rig.scratch()
        self.sources = sorted((self.old.source / "tests/e2e").rglob("library*.c"))

    @functools.cached_property
    def new_level(self):
        """Today's highest, at which a new cluster begins."""
        with secure.Secure(self, self.new.quoitd, 1) as cluster:
            return cluster.status(0)["level"]

    @property
    def program(self):
        return self.link(HERE / "promise.c")

    def example(self, name):
        return self.link(self.test_file(f"{name}.c"))

    def test_file(self, name):
        """Releases differ in the folders of tests/e2e."""
        file, = (self.old.source / "tests/e2e").rglob(name)
        return file

    def link(self, source):
        """A program of a user: the header and the library of the release."""
        program = self.scratch / source.stem
        if not program.exists():
            self.compile(source, self.old, "-o", program, self.old.libquoit, "-ljansson")
        return program

    def compile(self, source, programs, *options):
        command = ["cc", "-std=gnu11", "-D_GNU_SOURCE", f"-I{programs.source}/client",
                   f"-I{programs.source}", source, *options]
        done = subprocess.run([str(word) for word in command], capture_output=True, text=True,
                              check=False)
        check(done.returncode == 0, done.stderr)


# ---- the library -----------------------------------------------------------------------------


def symbols(path, which):
    lines = subprocess.run(["nm", "-D", which, str(path)], check=True, capture_output=True,
                           text=True).stdout.splitlines()
    names = (line.split()[-1].partition("@")[0] for line in lines)  # without the symbol version
    return {name for name in names if name.startswith("quoit_")}


def soname(path):
    told = subprocess.run(["readelf", "-d", str(path)], check=True, capture_output=True, text=True)
    return next(line for line in told.stdout.splitlines() if "SONAME" in line).split()[-1]


def splits_the_scan_of_library_c(node):
    """library.c expects the only record of its bucket in the first page of a scan. A page may be
    empty, though, if an 8 MiB value of another bucket lies in the same partition."""
    with node.client() as c:
        ring = c.ring()
    return partition_of(ring, b"big") == partition_of(ring, b"k", bucket=2)


def run_program(p, programs, *command):
    """With the library of `programs`, on a new node of today whose address is {node}."""
    with data.One(p) as node:
        node.start(p.new)
        if splits_the_scan_of_library_c(node):
            return run_program(p, programs, *command)
        words = (str(word).format(node=f"127.0.0.1:{node.ports[0]}") for word in command)
        done = run(*words, env={"LD_LIBRARY_PATH": str(programs.libquoit.parent)})
        equal(done.returncode, 0, f"{command}:\n{done.stdout[-3000:]}\n{done.stderr}\nexit code")


def programs_of_the_release_run_with_todays_library(p):
    """Its own examples, which are most of its headers, and promise.c, which is the rest. Examples
    that need more than one node run with its own tests, below."""
    exported = symbols(p.old.libquoit, "--defined-only")
    called = (symbols(program, "--undefined-only")
              for program in (p.program, *map(p.link, p.sources)))
    equal(exported.difference(*called), set(), "functions that are not called here")
    equal(exported - symbols(p.new.libquoit, "--defined-only"), set(), "functions that are gone")
    equal(soname(p.new.libquoit), soname(p.old.libquoit), "soname")
    for programs in p.new, p.old:
        run_program(p, programs, p.program, "calls", "{node}")
        run_program(p, programs, p.example("library"), "{node}", f"127.0.0.1:{free_port()}")


def the_header_means_the_same(p):
    """To a program that was compiled with it, and to one that is compiled again."""
    for example in p.sources:
        p.compile(example, p.new, "-fsyntax-only")
    source = p.scratch / "layout.c"
    source.write_text(layout(p.old.source))
    told = {}
    for name, programs in ("old", p.old), ("new", p.new):
        p.compile(source, programs, "-o", p.scratch / name)
        told[name] = run(p.scratch / name).stdout.splitlines()
    check(set(told["old"]) >= {"sizeof quoit_options 40", "sizeof quoit_result 192",
                               "sizeof quoit_record 64"}, "the sizes that everybody knows")
    nothing_lost((f"{a!r} is {b!r}" for a, b in zip(told["old"], told["new"]) if a != b), "quoit.h")
    old, new = fixed_structs(declarations(p.old.source)), structs(declarations(p.new.source))
    if p.release.level >= 5:
        check("sizeof quoit_item 48" in told["old"], "struct quoit_item is not held")
    # A new field in the padding changes no size, but old programs leave garbage there.
    nothing_lost((f"{name} has the fields {new[name]}" for name in old if new[name] != old[name]),
                 "structs that cannot grow")


def python_of(programs):
    if not (programs.python / "quoit").is_dir():
        raise Skip("the Python package is not built without the headers of Python")
    return programs.python


def the_python_package_keeps_its_interface(p):
    def interface(programs):
        done = run(sys.executable, "-B", HERE / "promise_python.py",
                   env={"PYTHONPATH": str(python_of(programs))})
        equal(done.returncode, 0, f"{done.stderr}: exit code")
        return set(json.loads(done.stdout))
    old = interface(p.old)
    check({"quoit.Bucket.get takes key in place 1", "quoit.TooOld is a Error"} <= old,
          "the package was not understood")
    nothing_lost(sorted(old - interface(p.new)), "the Python package")


# ---- the protocol ----------------------------------------------------------------------------


def messages_keep_their_numbers(p):
    old, new = (schema(v.source / "proto", p.scratch) for v in (p.old, p.new))
    nothing_lost((f"{at}, {what}" for at, what in old.items() if new.get(at) != what), "schemas")


# ---- options ---------------------------------------------------------------------------------


def options_of_the_command_are_known(p):
    old, new = (json.loads(run(v.quoit, "__tables").stdout) for v in (p.old, p.new))
    nothing_lost(lost_in_tables(old, new), "quoit")


def options_of_the_daemon_are_known(p):
    """On the command line and in the file, wherever the release's own daemon takes them."""
    def taken(programs, *args):
        return run(programs.quoitd, "--check-config", "--data", p.scratch / "none", *args,
                   cwd=p.scratch)
    file = p.scratch / "taken.yaml"
    options, rare = options_of_daemon(p.old.quoitd)
    check(len(options) > 20 and len(rare) > 3, "its help was not understood")
    now = {name: default for some in options_of_daemon(p.new.quoitd) for name, _, default in some}
    n_taken = 0
    for name, value, default in options + rare:
        equal(now.get(name), default, f"default of {name}")
        file.write_text(f"{name}: {value or 'true'}\n")
        for args in ([f"--{name}={value}" if value else f"--{name}"], ["--config", file]):
            if taken(p.old, *args).returncode == 0:
                n_taken += 1
                done = taken(p.new, *args)
                equal(done.returncode, 0, f"{name} {value}, {done.stderr}: exit code")
    check(n_taken >= 2 * len(options) - 10, f"only {n_taken} were tried")
    short = (f"--{name[:n]}={value}" if value else f"--{name[:n]}"
             for name, value, _ in options for n in range(1, len(name)))
    nothing_lost((word for word in short if taken(p.new, word).returncode != 0
                  and taken(p.old, word).returncode == 0), "abbreviations")


# ---- what monitors see -----------------------------------------------------------------------


def figures(node):
    """{name: (type, names of its labels)} of /metrics, and what the other pages answer."""
    found, labels = {}, {}
    with urllib.request.urlopen(f"http://127.0.0.1:{node.ports[2]}/metrics", timeout=START_S) as r:
        for line in r.read().decode().splitlines():
            words = line.split()
            if line.startswith("# TYPE"):
                found[words[2]] = words[3]
            elif not line.startswith("#"):
                name, _, rest = line.partition("{")
                labels.setdefault(name.split()[0], set()).update(re.findall(r'(\w+)="', rest))
    return found, labels


def figures_for_monitors_are_there(p):
    told = []
    for programs in p.old, p.new:
        with data.One(p) as node:
            node.start(programs)
            for page in "healthz", "readyz":
                with urllib.request.urlopen(f"http://127.0.0.1:{node.ports[2]}/{page}") as r:
                    equal(r.status, 200, page)
            if "quoit_bucket_records" in figures(node)[0]:  # it has no series until the first count
                wait_until("counted buckets", lambda: "quoit_bucket_records" in figures(node)[1])
            told.append(figures(node))
    (types, labels), (new_types, new_labels) = told
    check(len(types) > 20, "few figures")
    nothing_lost([f"{name} {kind}" for name, kind in types.items() if new_types.get(name) != kind] +
                 [f"{name} {which}" for name, which in labels.items()
                  if new_labels.get(name) != which], "/metrics")


# ---- the release's own tests -----------------------------------------------------------------

# They meet today's daemon with the command, the library and the client of their time.
COMMAND = """put_get_del options_before_and_after_the_verb values_from_everywhere binary_keys
    limits_are_named json_of_get_put_del where_has_fixed_names ping_tells_each_endpoint
    formats_fit_their_verbs random_bytes_survive_import_and_export a_partial_import_names_the_lines
    three_nodes a_node_dies_under_import"""
CLIENT = """names_itself put_get_delete any_bytes any_value every_level the_clock_is_echoed
    pipelined in_small_pieces unknown_fields_are_ignored ring_and_token scans_page_by_page
    malformed_requests an_unknown_op keys_beyond_the_limits values_beyond_the_limit
    an_unknown_bucket broken_streams moves_to_the_worker_asked_for not_ready"""
STATUS = """each_node_says_that_all_is_well the_json_is_what_the_page_says
    a_vnode_is_told_with_its_owners one_node_is_told_alone
    monitors_are_answered"""
JOBS = "a_plan_changes_nothing what_makes_no_sense_is_refused a_job_survives_everybody"
# These run its examples with today's library.
QUERIES = """the_records_of_a_key_come_in_order moments_are_told_and_bad_queries_refused
    a_token_goes_on_in_another_process_of_the_same_cluster ranges_are_deleted"""
UPDATES = """conditions_hold_or_tell_what_is_there counters_add_up updates_tell_and_keep_moments
    many_keys_and_ranges_work"""
DOORS = """mistakes_of_a_program_are_told_before_anything_is_sent every_order_shows_in_the_list
    a_loop_of_ones_own_gets_large_values refused_users_fail_every_call_at_once
    a_handle_goes_on_after_a_change_of_its_password"""
TRANSACTIONS = """a_transaction_does_all_its_items_or_none a_ticket_tells_what_was_done
    a_body_runs_again_until_its_reads_fit"""
LEASES = """holders_take_turns_with_growing_tokens mistakes_are_refused
    every_blocking_call_can_be_stopped_and_the_handle_goes_on"""
SWITCH = """a_feed_is_turned_on_changed_and_turned_off
    an_id_follows_its_name_into_another_scheme_and_kind"""
SELECTIONS = """a_query_is_explained_and_a_key_located
    tokens_and_stale_maps_outlive_a_drop_and_an_open"""
SQL = """values_have_their_types a_plan_is_explained_and_may_be_too_wide
    a_token_belongs_to_its_query a_stopped_select_goes_on_from_its_token"""
INDEXES = "the_library_does_as_its_header_says"
SPREAD = """a_counter_has_shares_and_one_sum
    the_library_reads_small_pages_and_refuses_the_flag_elsewhere"""
TYPES = """python_gives_and_takes_hashes_and_sets
    the_library_tells_types_and_refuses_the_flags_elsewhere"""
PATCHES = """a_patch_merges_and_increments_and_keeps_the_rest put_and_del_take_a_condition
    python_patches_in_a_transaction the_c_library_patches"""
# These use a Python package.
PYTHON = {
    "test_python.py": """values_come_back_as_bytes_and_an_absent_key_is_none
        values_expire_and_tell_when codecs_turn_values_into_objects
        a_condition_that_fails_tells_the_present_record counters_count_and_keep_their_expiry
        each_of_many_keys_has_its_own_fate scans_go_on_from_any_record
        a_bucket_object_follows_its_name exceptions_keep_apart_and_can_be_pickled""",
    "test_python_queries.py": """rows_have_types_places_and_names parameters_keep_their_types
        indexes_are_created_used_listed_and_dropped limits_are_set_listed_and_removed""",
    "test_python_watch.py": """puts_and_deletes_come_with_their_fields
        a_token_leads_to_what_was_not_given a_drop_tells_which_keys_to_forget""",
    "test_python_txn.py": """each_item_has_its_result a_refusal_names_its_item_and_writes_nothing
        a_body_sees_its_own_writes_and_nobody_else_does""",
}


PYTHON_OF_LEVEL_6 = {
    "test_python_dbapi.py": """a_cursor_describes_and_fetches
        a_mistake_is_raised_by_execute_and_leaves_no_result""",
    "test_python_cache.py": "each_write_of_the_client_evicts",
    "test_python_barrier.py": "both_clients_get_the_keys_of_transactions",
    "test_sql_writes.py": "set_keeps_other_bytes_types_and_the_expiry",
}


def released_tests(p, script, names, *args, library=None):
    in_time = "timeout", "-k", "10", SCRIPT_S  # then it ends, and all nodes that it has started
    done = run(*in_time, "/usr/bin/python3", "-B", p.test_file(script),
               p.new.quoitd, *args, *names.split(), timeout=None,
               env={"LD_LIBRARY_PATH": str((library or p.old.libquoit).parent)})
    passed = re.findall(r"^ok \d+ - (\w+)", done.stdout, re.M)
    check(done.returncode == 0, f"{script} of {p.release.version}:\n{done.stdout}\n{done.stderr}")
    equal(sorted(passed), sorted(names.split()), f"cases of {script} that ran")


def its_tests_of_the_command_pass(p):
    released_tests(p, "test_command.py", COMMAND, p.old.quoit, p.example("library"))


def its_tests_of_the_client_protocol_pass(p):
    released_tests(p, "test_client.py", CLIENT, p.old.source / "proto")


def its_tests_of_status_pass(p):
    page = {"0.1.0": "readme_names", "0.2.0": "alerts_name"}.get(p.release.version, "manual_names")
    metrics = f"the_metrics_that_the_{page}_are_there"
    released_tests(p, "test_status.py", f"{STATUS} {metrics}", p.old.quoit, p.old.source)


def its_tests_of_jobs_pass(p):
    released_tests(p, "test_jobs.py", JOBS, p.old.quoit, p.old.source / "proto")


def its_tests_of_order_strong_buckets_and_users_pass_with_todays_library(p):
    strong = [p.example("library_strong")]
    if p.release.level >= 5:
        strong.append(p.example("library_txn"))
    for script, names, *args in (
            ("test_queries.py", QUERIES, p.example("library_order")),
            ("test_updates.py", UPDATES, *strong),
            ("test_library_doors.py", DOORS, p.old.source / "proto", p.example("library_doors"))):
        released_tests(p, script, names, p.old.quoit, *args, library=p.new.libquoit)


def its_tests_of_transactions_leases_and_switches_pass_with_todays_library(p):
    for script, names, *args in (
            ("test_updates.py", TRANSACTIONS, *map(p.example, ("library_strong", "library_txn"))),
            ("test_leases.py", LEASES, *map(p.example, ("library_lease", "library_stop"))),
            ("test_bucket_switch.py", SWITCH, p.old.source / "proto", p.example("library_switch"))):
        released_tests(p, script, names, p.old.quoit, *args, library=p.new.libquoit)


def its_tests_of_partitions_queries_and_indexes_pass_with_todays_library(p):
    proto = p.old.source / "proto"
    for script, names, *args in (
            ("test_selections.py", SELECTIONS, proto, p.example("library_select")),
            ("test_sql.py", SQL, p.example("library_sql"), proto),
            ("test_indexes.py", INDEXES, p.old.source, p.example("library_indexes"))):
        released_tests(p, script, names, p.old.quoit, *args, library=p.new.libquoit)


def its_tests_of_spread_keys_and_types_pass_with_todays_library(p):
    for script, names, example in (("test_spread.py", SPREAD, "library_spread"),
                                   ("test_types.py", TYPES, "library_types")):
        released_tests(p, script, names, p.old.quoit, python_of(p.old), p.example(example),
                       library=p.new.libquoit)


def its_tests_of_patches_pass_with_todays_library_and_package(p):
    released_tests(p, "test_patch.py", PATCHES, p.old.quoit, python_of(p.new),
                   p.example("library_patch"), p.new.quoitd, library=p.new.libquoit)


def released_python_tests(p, programs):
    for script, names in (PYTHON | (PYTHON_OF_LEVEL_6 if p.release.level >= 6 else {})).items():
        proto = [p.old.source / "proto"] if script == "test_python_txn.py" else []
        released_tests(p, script, names, p.old.quoit, python_of(programs), *proto,
                       library=p.new.libquoit)


def its_python_programs_run_with_todays_package(p):
    released_python_tests(p, p.new)


def its_python_package_runs_with_todays_library(p):
    released_python_tests(p, p.old)


# ---- running ---------------------------------------------------------------------------------

TESTS = [its_tests_of_the_command_pass,
         its_tests_of_the_client_protocol_pass, programs_of_the_release_run_with_todays_library,
         data.data_of_three_nodes_opens_whole, data.data_of_a_stopped_node_opens_whole,
         data.data_of_a_killed_node_opens_whole,
         data.the_released_daemon_refuses_a_newer_format,
         cli.both_commands_say_the_same, cli.exports_come_back_to_the_byte,
         its_tests_of_status_pass, its_tests_of_jobs_pass,
         figures_for_monitors_are_there, options_of_the_daemon_are_known,
         options_of_the_command_are_known, the_header_means_the_same, messages_keep_their_numbers]
FROM_LEVEL_4 = [secure.buckets_order_and_users_open_whole_and_go_back,
                its_tests_of_order_strong_buckets_and_users_pass_with_todays_library,
                cli.both_commands_say_the_same_of_buckets_order_and_users]
FROM_LEVEL_5 = [level5.a_rolling_upgrade_and_the_way_back_fail_no_request,
                level5.data_of_every_scheme_opens_whole_and_goes_back,
                level5.a_mixed_cluster_forms_quorums_repairs_and_moves,
                open_transactions_end_atomically_after_the_upgrade_and_the_way_back,
                level5.watch_tokens_resume_after_the_upgrade_and_the_way_back,
                level5.page_tokens_and_tickets_outlive_the_upgrade,
                level5.full_and_incremental_backups_are_restored_and_continued,
                its_tests_of_transactions_leases_and_switches_pass_with_todays_library,
                its_tests_of_partitions_queries_and_indexes_pass_with_todays_library,
                its_tests_of_spread_keys_and_types_pass_with_todays_library,
                its_python_programs_run_with_todays_package,
                its_python_package_runs_with_todays_library,
                cli.both_commands_say_the_same_of_partitions_queries_and_backups,
                the_python_package_keeps_its_interface, *FROM_LEVEL_4]
# More cases, by the level of the release. Level 1 has neither buckets nor TLS, and its nodes do not
# talk to today's.
BY_LEVEL = {
    1: [a_cluster_is_upgraded_node_by_node_under_load, an_upgraded_cluster_gets_buckets_and_expiry,
        data.data_converts_to_sorted_runs_whole],
    4: [secure.a_cluster_with_tls_is_upgraded_and_taken_back_without_a_failed_request,
        secure.a_backup_of_its_cluster_is_restored_but_for_the_passwords,
        data.data_converts_to_sorted_runs_whole, *FROM_LEVEL_4],
    5: [level5.level_5_stays_until_it_is_raised_and_then_the_release_is_locked_out,
        data.data_converts_to_sorted_runs_whole, *FROM_LEVEL_5],
    6: [level6.a_standby_is_resumed_switched_over_and_promoted,
        level6.a_continuous_backup_is_restored_to_each_point_and_continued,
        level6.data_of_every_scheme_in_sorted_runs_opens_whole_and_goes_back,
        level6.compressed_runs_open_whole_go_back_and_convert,
        level6.an_archive_is_queried_continued_and_restored,
        level6.the_level_stays_until_it_is_raised, data.data_converts_to_sorted_runs_whole,
        gateway.the_http_api_keeps_its_routes_and_responses,
        gateway.idempotency_keys_apply_once_across_versions,
        gateway.http_tokens_and_etags_outlive_the_upgrade,
        its_tests_of_patches_pass_with_todays_library_and_package,
        cli.both_commands_say_the_same_of_healing_undo_archives_and_standbys, *FROM_LEVEL_5],
}


def is_long(test):
    """.ci/run leaves these to the gate. The data of every scheme is also opened in sorted runs."""
    return test.__name__.startswith("its_tests_of_") or test in (
        its_python_programs_run_with_todays_package,
        level5.data_of_every_scheme_opens_whole_and_goes_back)


def main():
    source, build = (Path(a).resolve() for a in sys.argv[1:3])
    release = {release.version: release for release in RELEASES}[sys.argv[3]]
    pair = functools.cache(lambda: Pair(release, Programs(source, build)))

    def case(test):  # the pair is made inside it, so that a missing git history skips it
        return functools.wraps(test)(lambda: test(pair()))
    tests, names = BY_LEVEL[release.level] + TESTS, sys.argv[4:]
    if names[:1] in (["short"], ["long"]):
        tests, names = [test for test in tests if is_long(test) == (names[0] == "long")], names[1:]
    return run_all([case(test) for test in chosen(tests, names)])


if __name__ == "__main__":
    sys.exit(main())
