#!/usr/bin/python3
"""The sizes of buckets and partitions, and the metrics of buckets, on real nodes: four, so that
each holds only some of the keys. Also that a node has what scripts/monitoring asks for.
The cases are one story: they run in their order.

    test_watching.py QUOITD QUOIT [NAME...]       prints TAP
"""

import re
import socket
import sys

import rig
from gateway import Gateway
from harness import check, chosen, equal, has, run_all, wait_until
from monitoring_files import ALERTS, DASHBOARD, panel_queries, rules
from partition_nodes import Repeating, row

REPLICAS = 3


class Watched(rig.Cluster):
    def listed(self):
        return {b["bucket"]: b for b in self.told("admin bucket list")["buckets"]}

    def holds(self, bucket, n):
        wait_until(f"{bucket} has {n} records", lambda: n * REPLICAS == self.total(
            f'quoit_bucket_records{{bucket="{bucket}"}}'))


def a_node_has_the_metrics_and_labels_that_rules_and_dashboard_name(c):
    def is_limited():  # the series comes with the node's first refusal
        c.quoit(0, "import", "-b", "capped", "-", stdin="".join(f"{i}\tv\n" for i in range(40)))
        return 'outcome="limited"' in c.scrape(0)
    c.create("capped")
    c.run("admin limit set capped --quota 1")
    wait_until("a request is limited", is_limited)
    c.run("admin bucket drop capped --yes")
    c.settle()
    page = c.scrape(0)
    with socket.create_server(("127.0.0.1", 0)) as silent, \
            Gateway(c, endpoints="%s:%d" % silent.getsockname()) as gateway:
        gateway.get("/v1/readyz", expect=503)
        wait_until("the 503 is counted", lambda: b'status="503"' in gateway.get("/v1/metrics").body)
        page += gateway.get("/v1/metrics").body.decode()
    told = set(re.findall(r"^# HELP (\S+) ", page, re.M) + re.findall(r"^\w+", page, re.M))
    named = set(re.findall(r"\b(?:quoit|process)_\w+", ALERTS.read_text() + DASHBOARD.read_text()))
    check(len(named) > 40, named)
    equal(named - told, set(), "names without a metric")
    queries = " ".join(panel_queries() + [rule["expr"] for rule in rules()])
    for metric, matchers in re.findall(r"(quoit_\w+)\{(.*?)\}", queries, re.S):
        if metric == "quoit_heal_state":  # it needs a dead node: command/test_heal_commands.py
            continue
        for label, words in re.findall(r'(\w+)[=!~]+\s*"(.*?)"', matchers):
            for word in words.split("|") if label not in ("job", "instance", "bucket") else []:
                check(re.search(f'^{metric}{{.*{label}="{word}"', page, re.M), (metric, word))


def records_are_counted_by_bucket_as_they_come_and_go(c):
    for line in "small", "large", "ranged --by range --at k5":
        c.create(line)
    for bucket, n, value_bytes in [("default", 70, 1), ("small", 300, 10), ("large", 100, 5000),
                                   ("ranged", 200, 10)]:
        c.fill(bucket, "k", n, value_bytes)
        c.holds(bucket, n)
    c.fill("small", "k", 300, 10)
    for bucket in "small", "ranged":
        c.run(f"del -c all -b {bucket} -", stdin="".join(f"k{i}\n" for i in range(100)))
    c.holds("small", 200)
    c.holds("ranged", 100)


def the_data_of_the_nodes_is_shared_out_among_the_buckets(c):
    def adds_up():
        data = c.total("quoit_store_used_bytes") + c.total("quoit_store_memory_bytes")
        listed = sum(b["disk_bytes"] or 0 for b in c.listed().values())
        return 0 <= data - listed < 20 and listed == c.total("quoit_bucket_disk_bytes")
    wait_until("list, metrics and DATA agree", adds_up)
    disk = {name: b["disk_bytes"] for name, b in c.listed().items()}
    check(disk["large"] > REPLICAS * 100 * 5000 and 0 < 10 * disk["small"] < disk["large"], disk)
    row(c.run("admin bucket show large"), "large", ".*", r"[\d.]+ MiB")


def sizes_are_there_after_a_restart_without_any_request(c):
    c.stop([1])
    c.start([1])
    c.settle()
    c.holds("large", 100)


def partitions_have_their_sizes_also_after_a_split(c):
    def sizes():
        told = c.told("admin hot partitions -b ranged")["partitions"]
        return sorted(p["records"] or 0 for p in told)
    with Repeating(lambda _: c.count("ranged", "k")):
        wait_until("it is counted", lambda: sizes()[-1:] == [100])
        c.run("admin partitions split ranged --at k17 --yes")
        wait_until("both halves are counted", lambda: sizes()[-2:] == [30, 70])


def only_buckets_with_expired_records_are_marked(c):
    def marked():
        return {name for name, b in c.listed().items() if b["may_have_expired"]}
    c.create("later --by range --ttl 1h")
    c.fill("later", "k", 20)
    c.holds("later", 20)
    equal((marked(), c.quoit(0, "admin", "bucket", "list").stderr), (set(), ""))
    for line in "brief", "brief-ranged --by range":
        c.create(f"{line} --ttl 1s")
        c.fill(line.split()[0], "k", 500)
    wait_until("they are marked", lambda: marked() == {"brief", "brief-ranged"})
    done = c.quoit(0, "admin", "bucket", "list")
    equal(re.findall(r"^(\S+) .* \*$", done.stdout, re.M), ["brief", "brief-ranged"])
    has(done.stderr, "* Its counts may include expired records")
    c.run("put k --ttl 1s -c all", "v")
    wait_until("a record's own time marks its bucket", lambda: "default" in marked())


def requests_and_their_bytes_are_counted_by_bucket(c):
    def told(name, more=""):
        return c.total(f'quoit_bucket_{name}_total{{bucket="metered"{more}}}')

    def counts():
        return [told(name, f',kind="{kind}"')
                for name in ("requests", "value_bytes") for kind in ("read", "write")]
    c.create("metered")
    equal((counts(), told("request_seconds")), ([0, 0, 0, 0], 0))
    c.fill("metered", "k", 300, 10)
    c.run("get -b metered", *(f"k{i}" for i in range(200)))
    wait_until("they are counted", lambda: counts() == [200, 300, 2000, 3000])
    all_seconds = c.total("quoit_request_seconds_sum")
    check(0 < told("request_seconds") < 20 * all_seconds, (told("request_seconds"), all_seconds))


def the_hottest_ratios_tell_one_key_from_one_partition_and_fall_when_idle(c):
    def ratios():
        return {tuple(c.total(f"quoit_hottest_{what}_ratio", [i]) for what in ("key", "partition"))
                for i in range(4)}
    c.create("lone --by range")
    for n_keys, fits in (1, lambda key: key > 0.7), (300, lambda key: 0 < key < 0.2):
        with Repeating(lambda _: c.run(f"bench -b lone --keys {n_keys} --rate 500 --clients 1 "
                                       "--duration 1s --warmup 0s")):
            wait_until(f"{n_keys} keys",
                       lambda: any(fits(key) and partition > 0.9 for key, partition in ratios()))
    wait_until("both are 0", lambda: ratios() == {(0, 0)})
    equal(c.total("quoit_cluster_skewed"), 0)


def a_dropped_bucket_has_no_series(c):
    has(c.scrape(0), 'bucket="metered"')
    c.run("admin bucket drop metered --yes")
    wait_until("they are gone", lambda: 'bucket="metered"' not in c.scrape(0))


def limits_have_series_whose_labels_stay_text(c):
    part = 'ü"}\\\n'
    c.create("tenants --by list")
    c.run("admin limit set tenants", part, "--rate", "1000")
    c.settle()

    def has_rate():
        c.run("put -b tenants", f"{part}:1", "v")
        return c.told("admin limit list tenants")["limits"][0]["use"]["rate"] > 0
    wait_until("the use is told", has_rate)
    has(c.scrape(0), r'bucket="tenants",first_part="ü\"}\\\\x0a",user=""} 1000')
    check("quoit_limit_used_bytes{" not in c.scrape(0), "a use without a quota")
    c.run("admin bucket drop tenants --yes")
    wait_until("they are gone", lambda: 'limit="' not in c.scrape(0))


def main():
    tests = [a_node_has_the_metrics_and_labels_that_rules_and_dashboard_name,
             records_are_counted_by_bucket_as_they_come_and_go,
             the_data_of_the_nodes_is_shared_out_among_the_buckets,
             sizes_are_there_after_a_restart_without_any_request,
             partitions_have_their_sizes_also_after_a_split,
             only_buckets_with_expired_records_are_marked,
             requests_and_their_bytes_are_counted_by_bucket,
             the_hottest_ratios_tell_one_key_from_one_partition_and_fall_when_idle,
             a_dropped_bucket_has_no_series,
             limits_have_series_whose_labels_stay_text]
    with Watched(4, monitors=True) as c:
        return run_all(chosen(tests, sys.argv[3:], is_story=True), c)


if __name__ == "__main__":
    sys.exit(main())
