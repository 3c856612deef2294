#!/usr/bin/python3
"""The alert rules and the dashboard of scripts/monitoring, by promtool: each rule fires when it
should and only then, and each panel's query is sound. test_watching.py holds their metrics against
a real node.

    test_alerts.py [NAME...]       prints TAP
"""

import itertools
import json
import shutil
import subprocess
import sys
import tempfile

import rig  # noqa: F401
from harness import START_S, Skip, check, equal, main
from monitoring_files import ALERTS, dashboard, panel_queries, rules

DAY = 86400
MINUTES = 90  # of each series; the alerts are looked at then


def stays(value):
    return f"{value}+0x{MINUTES}"


def grows(per_minute):
    return f"0+{per_minute}x{MINUTES}"


def becomes(before, value, minutes):
    """The last samples have the value."""
    return f"{before}+0x{MINUTES - minutes} {value}+0x{minutes - 1}"


def lasts(metric, minutes, value=1, fine=0):
    """It fires when the value has stood for that long, and not a minute earlier."""
    return [{metric: becomes(fine, value, minutes + 1)}], \
        [{metric: stays(fine)}] + ([{metric: becomes(fine, value, minutes)}] if minutes else [])


def expires(metric, days):
    return [{metric: stays(days * DAY)}], [{metric: stays((days + 1) * DAY)}]


def requests(**outcomes):
    return {f'quoit_requests_total{{verb="get",outcome="{outcome}"}}': grows(n)
            for outcome, n in outcomes.items()}


def slow(n_slow, n):
    return {"quoit_slow_requests_total": grows(n_slow),
            'quoit_request_seconds_count{verb="get"}': grows(n)}


def scans(n_full, n):
    return {"quoit_bucket_full_scans_total": grows(n_full), "quoit_bucket_scans_total": grows(n)}


def terms(n):
    return {"quoit_strong_terms_total": grows(n), "quoit_strong_led_partitions": stays(300)}


def held(longest_s, n_waiting):
    return {"quoit_strong_longest_wait_seconds": longest_s,
            'quoit_strong_waiting_requests{reason="key"}': stays(9),
            'quoit_strong_waiting_requests{reason="transaction"}': stays(n_waiting)}


def barred(attempts, keys):
    return {"quoit_txn_barred_total": attempts, "quoit_txn_resolved_keys_total": keys}


def damaged(read, scrubbed):
    return {"quoit_corrupt_records_total": read, "quoit_scrub_bad_records_total": scrubbed}


def deeds(n, keys):
    return {"quoit_steward_deeds_total": grows(n), "quoit_store_keys": keys}


def plain(left_s, n_connections=0, n_scrapes=0):
    return {"quoit_tls_plain_left_seconds": stays(left_s),
            "quoit_tls_plain_connections": stays(n_connections),
            "quoit_monitor_plain_requests_total": grows(n_scrapes)}


def outcome(metric, word, n):
    return {f'{metric}{{outcome="{word}"}}': grows(n)}


# Alert: the scenes in which it fires, and those in which it does not. A scene is series by name.
SCENES = {
    "QuoitUnavailable": lasts('quoit_cluster_verdict{verdict="unavailable"}', 1),
    "QuoitDegraded": lasts('quoit_cluster_verdict{verdict="degraded"}', 5),
    "QuoitNodeSilent": ([{"up": becomes(1, 0, 30), "quoit_info": "1+0x60"}],
                        [{"up": stays(1), "quoit_info": stays(1)}, {"up": stays(0)}]),
    "QuoitNodeNotReady": lasts("quoit_ready", 5, value=0, fine=1),
    "QuoitClockOff": lasts("quoit_clock_off", 1),
    "QuoitNodeSlow": lasts("quoit_node_slow", 5),
    "QuoitJobStuck": ([{"quoit_job_steps_left": becomes(0, 7, 62)}],
                      [{"quoit_job_steps_left": values}
                       for values in (stays(0), becomes(0, 7, 50), f"500-1x{MINUTES}")]),
    "QuoitHealingHeld": lasts('quoit_heal_state{node="n3",state="held",guard="disk"}', 30),
    "QuoitNodeOut": lasts('quoit_heal_state{node="n3",state="out"}', 5),
    "QuoitRecordsSalvaged": lasts("quoit_salvage_file_bytes", 5),
    "QuoitProcessNearLimit": tuple(
        [{**scene, 'quoit_process_limit{resource="mappings"}': stays(100)} for scene in scenes]
        for scenes in lasts('quoit_process_used{resource="mappings"}', 5, value=80, fine=79)),
    "QuoitCapacityNearlyUsed": tuple(
        [{**scene, 'quoit_capacity_limit{resource="users"}': stays(100)} for scene in scenes]
        for scenes in lasts('quoit_capacity_used{resource="users"}', 5, value=80, fine=79)),
    "QuoitRequestsFail": (
        [requests(ok=1000, no_quorum=20), requests(deadline=1)],
        [requests(ok=1000, no_quorum=5), requests(ok=0, error=0),
         requests(ok=1, not_found=9, conflict=9, new_term=9, bad_request=9, denied=9, error=0)]),
    "QuoitRequestsSlow": ([slow(100, 1000)], [slow(10, 1000), slow(1, 1)]),
    "QuoitSkew": lasts("quoit_cluster_skewed", 15),
    "QuoitHotSpotGrows": lasts('quoit_hot_findings{kind="growing"}', 10),
    "QuoitClientsFar": lasts('quoit_hot_findings{kind="far"}', 60),
    "QuoitFullScans": ([scans(100, 150)], [scans(100, 250), scans(5, 5), scans(0, 0)]),
    "QuoitBackupOld": lasts("quoit_backup_age_seconds", 15, value=2 * DAY + 1, fine=2 * DAY),
    "QuoitRestorePointOld": lasts("quoit_restore_point_age_seconds", 2, value=301, fine=300),
    "QuoitMirrorBehind": lasts("quoit_mirror_lag_seconds", 2, value=61, fine=60),
    "QuoitSwitchoverStuck": tuple(
        [{**scene, 'quoit_standbys{state="following"}': stays(1)} for scene in scenes]
        for scenes in lasts('quoit_standbys{state="draining"}', 2)),
    "QuoitQuotaForecast": lasts("quoit_limit_full_in_seconds", 60, value=14 * DAY, fine=15 * DAY),
    "QuoitQuotaNearlyFull": tuple(
        [{**scene, "quoit_limit_quota_bytes": stays(100)} for scene in scenes]
        for scenes in lasts("quoit_limit_used_bytes", 5, value=90, fine=89)),
    "QuoitIndexLags": lasts("quoit_index_lag_seconds", 5, value=61, fine=59),
    "QuoitIndexPaused": lasts("quoit_index_paused", 15),
    "QuoitConnectionsRefused": ([{"quoit_client_connections_refused_total": becomes(0, 1, 1)}],
                                [{"quoit_client_connections_refused_total": stays(9)}]),
    "QuoitStrongRequestsWait": lasts("quoit_strong_longest_wait_seconds", 1, value=2, fine=0.5),
    "QuoitTransactionsBlock": ([held(stays(3), 1)], [
        held(stays(3), 0), held(stays(1), 5), held(becomes(0, 3, 1), 1)]),
    "QuoitTransactionsBarred": (
        [barred(grows(3), stays(0)), barred(stays(0), grows(3))],
        [barred(grows(0.5), grows(0.5)), barred(stays(0), becomes(0, 5000, 3))]),
    "QuoitLeadersChange": ([terms(600)], [terms(60)]),
    "QuoitDiskFull": lasts("quoit_store_space_low", 0),
    "QuoitDiskFillsUp": (
        [{"quoit_store_room_low": stays(1), "quoit_store_space_low": stays(0)}],
        [{"quoit_store_room_low": stays(n), "quoit_store_space_low": stays(n)} for n in (0, 1)]),
    "QuoitDiskForecast": lasts("quoit_store_full_in_seconds", 60, value=14 * DAY, fine=15 * DAY),
    "QuoitDiskFullWithinADay": (
        [{"quoit_store_room_bytes": f"1000-1x{MINUTES}"}],
        [{"quoit_store_room_bytes": values}
         for values in (f"2000-1x{MINUTES}", stays(9), becomes(1000, 100, 70))]),
    "QuoitReplicationLags": lasts('quoit_replication_lag_seconds{node="n3"}', 1, 901, 900),
    "QuoitSizeSkew": lasts("quoit_partition_size_skew_ratio", 60, value=3, fine=2.9),
    "QuoitRecordsDamaged": ([damaged(becomes(0, 1, 30), stays(0)),
                             damaged(stays(0), becomes(0, 1, 30))], [damaged(stays(3), stays(3))]),
    "QuoitRecordsLost": lasts("quoit_store_gaps", 10),
    "QuoitCompactionBehind": ([{"quoit_store_flush_pauses_total": grows(100)}],
                              [{"quoit_store_flush_pauses_total": becomes(0, 100, 30)}]),
    "QuoitDiskUnreadable": lasts("quoit_scrub_unreadable_parts_total", 0),
    "QuoitSnapshotHeld": lasts("quoit_store_snapshot_age_commits", 15, value=500, fine=3),
    "QuoitPartitionUnsplittable": lasts("quoit_partitions_unsplittable", 15),
    "QuoitStewardRestless": ([deeds(9, stays(5000))],
                             [deeds(9, grows(100)), deeds(0.5, stays(5000))]),
    "QuoitCertificateExpires": expires("quoit_tls_certificate_expiry_timestamp_seconds", 14),
    "QuoitUserCertificateExpires":
        expires('quoit_tls_user_certificate_expiry_timestamp_seconds{user="ann"}', 14),
    "QuoitAuthorityExpires": expires("quoit_tls_authority_expiry_timestamp_seconds", 60),
    "QuoitTlsFilesStale": lasts("quoit_tls_files_stale", 1),
    "QuoitHandshakesFail": (
        [outcome("quoit_tls_handshakes_total", word, 60) for word in ("failed", "refused")],
        [outcome("quoit_tls_handshakes_total", *scene) for scene in (("done", 60), ("failed", 6))]),
    "QuoitPlainTextEnds": ([plain(600, n_connections=1), plain(600, n_scrapes=4)],
                           [plain(600), plain(7200, 1, 4), plain(0, 1, 4)]),
    "QuoitAccessRefused": (
        [outcome("quoit_password_checks_total", "wrong", 60), requests(denied=60),
         outcome("quoit_password_checks_total", "blocked", 60)],
        [outcome("quoit_password_checks_total", "right", 60), requests(ok=60, denied=1)]),
    "QuoitAuditLogIncomplete": (
        [{"quoit_audit_file_failing": stays(1)},
         outcome("quoit_audit_entries_total", "left_out", 1)],
        [{"quoit_audit_file_failing": stays(0)},
         outcome("quoit_audit_entries_total", "written", 1)]),
    "QuoitGatewayDown": (
        [{"quoit_gateway_ready": stays(0)}, {"quoit_gateway_ready": "1 1", "up": stays(0)}],
        [{"quoit_gateway_ready": stays(1), "up": stays(1)}, {"up": stays(0)}]),
    "QuoitGatewayErrors": tuple(
        [{'quoit_gateway_requests_total{status="404"}': grows(100),
          'quoit_gateway_requests_total{status="503"}': grows(failures)}] for failures in (6, 5)),
}


def promtool(*words, document=None):
    """document: written to a file, which is the last argument. JSON is YAML."""
    if not shutil.which("promtool"):
        raise Skip("promtool is not here")
    with tempfile.NamedTemporaryFile("w", suffix=".yml") as file:
        json.dump(document, file)
        file.flush()
        done = subprocess.run(["promtool", *words, *([file.name] if document else [])],
                              capture_output=True, text=True, timeout=5 * START_S)
    check(done.returncode == 0, done.stdout + done.stderr)


def each_rule_has_its_scenes_a_severity_and_words():
    equal([rule["alert"] for rule in rules()], list(SCENES))
    for rule in rules():
        check(all(SCENES[rule["alert"]]), f"{rule['alert']} lacks a scene")
        check(rule["labels"]["severity"] in ("critical", "warning"), rule)
        equal(list(rule["annotations"]), ["summary", "description"], rule["alert"])


def promtool_accepts_the_rules():
    promtool("check", "rules", "--lint-fatal", str(ALERTS))


def promtool_finds_each_rule_firing_in_its_scenes_and_in_no_other():
    """Each scene is a cluster of its own, so all run at once."""
    series, expected = [], []
    for alert, (firing, quiet) in SCENES.items():
        for i, scene in enumerate(firing + quiet):
            for name, values in scene.items():
                metric, _, labels = name.rstrip("}").partition("{")
                series.append({"series": f'{metric}{{job="{alert}-{i}",instance="n",{labels}}}',
                               "values": values})
        expected.append({
            "expr": f'count by (job) (ALERTS{{alertname="{alert}",job=~"{alert}-.*",'
                    'alertstate="firing"})',
            "eval_time": f"{MINUTES}m",
            "exp_samples": [{"labels": f'{{job="{alert}-{i}"}}', "value": 1}
                            for i in range(len(firing))]})
    promtool("test", "rules", document={
        "rule_files": [str(ALERTS)],
        "tests": [{"interval": "1m", "input_series": series, "promql_expr_test": expected}]})


def promtool_reads_each_query_of_the_dashboard():
    promtool("check", "rules", document={"groups": [{"name": "panels", "rules": [
        {"record": f"panel:{i}", "expr": query} for i, query in enumerate(panel_queries())]}]})


def promtool_finds_the_worst_verdict_in_the_first_panel():
    def scene(*verdicts):
        return [{"series": f'quoit_cluster_verdict{{job="job",instance="{i}",verdict="{word}"}}',
                 "values": str(int(word == verdict))}
                for i, verdict in enumerate(verdicts) for word in words]
    words = ["healthy", "degraded", "unavailable"]
    shown = dashboard()["panels"][0]["fieldConfig"]["defaults"]["mappings"][0]["options"]
    equal([shown[str(i)]["text"] for i in range(3)], [word.upper() for word in words])
    promtool("test", "rules", document={"tests": [
        {"interval": "1m", "input_series": scene(words[a], words[b]), "promql_expr_test": [
            {"expr": panel_queries()[0], "eval_time": "0m",
             "exp_samples": [{"labels": "{}", "value": b}]}]}
        for a, b in itertools.combinations_with_replacement(range(3), 2)]})


def panels_use_the_chosen_source_and_cluster_and_do_not_overlap():
    panels = dashboard()["panels"]
    cells = [(x, y) for p in panels for g in [p["gridPos"]]
             for x in range(g["x"], g["x"] + g["w"]) for y in range(g["y"], g["y"] + g["h"])]
    equal((len(set(cells)), max(cells)[0]), (len(cells), 23), "cells, and the last column")
    equal(len({p["id"] for p in panels}), len(panels), "ids")
    equal({p["datasource"]["uid"] for p in panels if p["type"] != "row"}, {"${datasource}"})
    equal([q for q in panel_queries() if q.count("{") != q.count('{job="job"')], [])


if __name__ == "__main__":
    main([each_rule_has_its_scenes_a_severity_and_words, promtool_accepts_the_rules,
          promtool_finds_each_rule_firing_in_its_scenes_and_in_no_other,
          promtool_reads_each_query_of_the_dashboard,
          promtool_finds_the_worst_verdict_in_the_first_panel,
          panels_use_the_chosen_source_and_cluster_and_do_not_overlap], sys.argv[1:])
