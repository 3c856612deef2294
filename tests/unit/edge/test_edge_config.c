/* Options and the YAML file: what is taken, what wins, and what each mistake is told. */
#include "tests/unit/test.h"

#include "proto/base/err.h"
#include "server/core/seam/worker.h"
#include "server/core/steward/steward.h"
#include "server/edge/process/config.h"
#include "storage/lmdb/store_lmdb.h"
#include <fcntl.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define ARGS_MAX 24

static char why[CONFIG_WHY_BYTES];
static struct config c;

/* Loads "quoitd" + args (NULL-terminated list). */
static int load(const char *first, ...)
{
    char *argv[ARGS_MAX] = {(char *)"quoitd"};
    int argc = 1;
    va_list args;

    va_start(args, first);
    for (const char *a = first; a && argc < ARGS_MAX - 1; a = va_arg(args, const char *))
        argv[argc++] = (char *)a;
    va_end(args);
    why[0] = 0;
    return config_load(&c, argc, argv, why);
}

/* The path is at most 24 bytes long. */
static const char *file_with(const char *text)
{
    static char path[32];
    snprintf(path, sizeof(path), "/tmp/quoit-conf-XXXXXX");
    int fd = mkstemp(path);
    assert_true(fd >= 0);
    assert_int_equal(write(fd, text, strlen(text)), (ssize_t)strlen(text));
    close(fd);
    return path;
}

static void refused_file(const char *text, const char *expect)
{
    char full[CONFIG_WHY_BYTES];
    const char *path = file_with(text);
    assert_int_equal(load("--data", "d", "--config", path, NULL), -ERR_CONFIG);
    unlink(path);
    snprintf(full, sizeof(full), "%s:%s", path, expect);
    assert_string_equal(why, full);
}

static void data_alone_gives_the_documented_defaults(void **state)
{
    assert_int_equal(load("--data", "d", NULL), CONFIG_GO);
    assert_string_equal(c.data, "d");
    assert_string_equal(c.listen.host, "127.0.0.1");
    assert_int_equal(c.listen.port, 7400);
    assert_string_equal(c.peer_listen.host, "127.0.0.1");
    assert_int_equal(c.peer_listen.port, 7401);
    assert_int_equal(c.replicas, 3);
    assert_int_equal(c.weight, 1);
    assert_int_equal(c.workers, 0);
    assert_true(c.map_bytes == 64ull << 30 && c.map_bytes == STORE_LMDB_MAP_DEFAULT);
    assert_int_equal(c.clock_trust_ms, WORKER_CLOCK_TRUST_MS);
    assert_int_equal(c.steward_every_ms, STEWARD_EVERY_MS);
    assert_true(c.given.data && !c.given.listen && !c.given.replicas);
    assert_int_equal(c.log_level, LOG_INFO);
    assert_int_equal(c.log_format, LOG_LOGFMT);
    assert_string_equal(c.http_listen.host, "127.0.0.1");
    assert_int_equal(c.http_listen.port, 7402);
    assert_false(c.insecure);
    assert_true(config_is_local(&c));
}

static void data_is_needed(void **state)
{
    assert_int_equal(load(NULL, NULL), -ERR_CONFIG);
    assert_non_null(strstr(why, "--data DIR is needed"));
}

static void every_option_is_taken_from_the_command_line(void **state)
{
    assert_int_equal(load("--data=d", "--name=n1", "--listen=[::1]:1", "--peer-listen=127.0.0.2:2",
                          "--advertise=db:3", "--peer-advertise=db:4", "--cluster=db:4,db2:4",
                          "--replicas=5", "--zone=z", "--weight=7", "--workers=9",
                          "--map-size=1GiB", "--log-level=debug", "--log-format=json",
                          "--http-listen=127.0.0.3:5", "--accept-suspect", NULL),
                     CONFIG_GO);
    assert_string_equal(c.name, "n1");
    assert_string_equal(c.listen.host, "::1");
    assert_string_equal(c.advertise.host, "db");
    assert_int_equal(c.peer_advertise.port, 4);
    assert_int_equal(c.cluster.n, 2);
    assert_string_equal(c.cluster.list[1].host, "db2");
    assert_int_equal(c.replicas, 5);
    assert_string_equal(c.zone, "z");
    assert_int_equal(c.weight, 7);
    assert_int_equal(c.workers, 9);
    assert_true(c.map_bytes == 1u << 30);
    assert_int_equal(c.log_level, LOG_DEBUG);
    assert_int_equal(c.log_format, LOG_JSON);
    assert_string_equal(c.http_listen.host, "127.0.0.3");
    assert_true(c.accept_suspect);
}

static void every_option_is_taken_from_the_file(void **state)
{
    const char *path =
        file_with("data: f\nname: n2\nlisten: 127.0.0.1:11\n"
                  "peer-listen: 127.0.0.1:12\nadvertise: a:13\n"
                  "peer-advertise: b:14\ncluster: b:14,e:1\nreplicas: 2\n"
                  "zone: east\nweight: 3\nworkers: 4\nmap-size: 8MiB\n"
                  "log-level: warn\nlog-format: json\nhttp-listen: off\ninsecure: true\n"
                  "idle-timeout: 2s\nframe-timeout: 300ms\nstall-timeout: 1m\ncut-off-time: 3s\n"
                  "stop-timeout: 1s\nmax-connections: 17\npurge-age: 20m\nclock-trust: 2h\n"
                  "outcome-age: 30s\n");
    assert_int_equal(load("--config", path, NULL), CONFIG_GO);
    unlink(path);
    assert_string_equal(c.data, "f");
    assert_string_equal(c.name, "n2");
    assert_int_equal(c.listen.port, 11);
    assert_int_equal(c.peer_listen.port, 12);
    assert_string_equal(c.http_listen.host, "");
    assert_int_equal(c.log_format, LOG_JSON);
    assert_int_equal(c.advertise.port, 13);
    assert_int_equal(c.peer_advertise.port, 14);
    assert_int_equal(c.cluster.n, 2);
    assert_int_equal(c.replicas, 2);
    assert_string_equal(c.zone, "east");
    assert_int_equal(c.weight, 3);
    assert_int_equal(c.workers, 4);
    assert_int_equal(c.cut_off_ms, 3000);
    assert_true(c.map_bytes == 8u << 20);
    assert_int_equal(c.log_level, LOG_WARN);
    assert_true(c.insecure);
    assert_int_equal(c.idle_ms, 2000);
    assert_int_equal(c.frame_ms, 300);
    assert_int_equal(c.stall_ms, 60000);
    assert_int_equal(c.stop_ms, 1000);
    assert_int_equal(c.connections_max, 17);
    assert_int_equal(c.purge_age_ms, 1200000);
    assert_int_equal(c.outcome_ms, 30000);
    assert_int_equal(c.clock_trust_ms, 7200000);
}

static void a_clock_is_trusted_after_an_hour_unless_told_otherwise(void **state)
{
    assert_int_equal(load("--data", "d", NULL), CONFIG_GO);
    assert_int_equal(c.clock_trust_ms, 3600000);
    assert_int_equal(load("--data", "d", "--clock-trust", "250ms", NULL), CONFIG_GO);
    assert_int_equal(c.clock_trust_ms, 250);
    refused_file("data: d\nclock-trust: 0s\n",
                 "2:1: clock-trust: \"0s\": a time such as 250ms, 10s or 5m is needed");
}

static void the_time_of_a_slow_request_may_be_off(void **state)
{
    assert_int_equal(load("--data", "d", NULL), CONFIG_GO);
    assert_int_equal(c.slow_ms, 100);
    assert_int_equal(load("--data", "d", "--slow-request", "off", NULL), CONFIG_GO);
    assert_int_equal(c.slow_ms, 0);
    refused_file("data: d\nslow-request: 5ms\n",
                 "2:1: slow-request: \"5ms\": a time such as 250ms, 10s or 5m is needed, of 10ms "
                 "or more, or off");
    refused_file("data: d\nclock-trust: off\n",
                 "2:1: clock-trust: \"off\": a time such as 250ms, 10s or 5m is needed");
}

static void join_is_taken_from_the_file_too(void **state)
{
    const char *path = file_with("data: f\njoin: a:1,b:2\n");
    assert_int_equal(load("--config", path, NULL), CONFIG_GO);
    unlink(path);
    assert_int_equal(c.join.n, 2);
}

static void taken_file(const char *text)
{
    const char *path = file_with(text);
    int rc = load("--data", "d", "--config", path, NULL);
    unlink(path);
    assert_string_equal(why, "");
    assert_int_equal(rc, CONFIG_GO);
}

static void lists_of_addresses_may_be_sequences(void **state)
{
    taken_file("cluster:\n  - 127.0.0.1:7401\n  - \"b:2\"\n  - c:3\nweight: 7\n");
    assert_int_equal(c.cluster.n, 3);
    assert_string_equal(c.cluster.list[1].host, "b");
    assert_int_equal(c.cluster.list[2].port, 3);
    assert_int_equal(c.weight, 7);
    taken_file("join: [a:1, b:2]\n");
    assert_int_equal(c.join.n, 2);
    assert_int_equal(c.cluster.n, 0);
    assert_string_equal(c.join.list[1].host, "b");
}

static void other_shapes_are_told_apart(void **state)
{
    static const char list[] = "expected a list of addresses, or one comma-separated string";
    char expect[256];

    snprintf(expect, sizeof(expect), "2:1: cluster: %s", list);
    refused_file("weight: 7\ncluster:\n  a: 1\n", expect);
    refused_file("weight: 7\ncluster:\n  - a:1\n  - [b:1]\n", expect);
    refused_file("weight: [7]\n", "1:1: weight: expected a single value, not a list or a mapping");
    refused_file("- weight\n", "1:1: the file must be a mapping: one \"option: value\" a line");
    refused_file("weight: 7\nwieght: [7]\n",
                 "2:1: unknown key \"wieght\"; did you mean \"weight\"?");
}

static void an_empty_document_changes_nothing(void **state)
{
    taken_file("---\n");
    taken_file("# nothing yet\n");
    taken_file("---\n# nothing yet\n...\n");
    taken_file("~\n");
    taken_file("null\n");
    taken_file("cluster: []\n");
    assert_int_equal(c.weight, 1);
}

static void null_leaves_the_default_and_quoted_text_is_text(void **state)
{
    taken_file("name: null\nzone: ~\nlog-dir: ~\nlisten:\ncluster: Null\nweight: NULL\n");
    assert_string_equal(c.name, "");
    assert_string_equal(c.zone, "");
    assert_string_equal(c.log_dir, "");
    assert_int_equal(c.listen.port, 7400);
    assert_int_equal(c.cluster.n, 0);
    assert_int_equal(c.weight, 1);
    taken_file("name: \"null\"\nzone: '~'\nlog-dir: !!str ~\n");
    assert_string_equal(c.name, "null");
    assert_string_equal(c.zone, "~");
    assert_string_equal(c.log_dir, "~");
    refused_file("data: \"a\\0b\"\n", "1:1: data: a zero byte is not allowed");
}

static void typographic_quotes_are_refused_unless_a_node_has_used_them(void **state)
{
#define QUOTES "typographic quotes would become part of the value: use plain quotes, or none"
    char dir[] = "/tmp/quoit-conf-XXXXXX", *before = getcwd(NULL, 0);

    assert_true(before && mkdtemp(dir) && chdir(dir) == 0 && mkdir("\u201cd\u201d", 0700) == 0);
    refused_file("data: \u201cd\u201d\n", "1:1: data: " QUOTES);
    refused_file("log-dir: \u2018/log\u2019\n", "1:1: log-dir: " QUOTES);
    refused_file("join: [\u201ea:1\u201c]\n", "1:1: join: " QUOTES);
    taken_file("data: \"\u201cd\u201d\"\n");
    assert_int_equal(fclose(fopen("\u201cd\u201d/quoit.json", "w")), 0);
    taken_file("data: \u201cd\u201d\n");
    assert_true(unlink("\u201cd\u201d/quoit.json") == 0 && rmdir("\u201cd\u201d") == 0);
    assert_true(chdir(before) == 0 && rmdir(dir) == 0);
    free(before);
}

static void truths_are_spelled_as_in_yaml(void **state)
{
    static const char *const yes[] = {"true", "True", "TRUE", "yes", "On", "'true'"};
    static const char *const no[] = {"false", "False", "FALSE", "No", "off"};
    char text[40];

    for (size_t i = 0; i < ARRAY_LEN(yes); i++) {
        snprintf(text, sizeof(text), "insecure: %s\n", yes[i]);
        taken_file(text);
        assert_true(c.insecure);
    }
    for (size_t i = 0; i < ARRAY_LEN(no); i++) {
        snprintf(text, sizeof(text), "insecure: %s\nhttp-listen: %s\n", no[i], no[i]);
        taken_file(text);
        assert_false(c.insecure);
        assert_string_equal(c.http_listen.host, "");
    }
    refused_file("insecure: tRUE\n", "1:1: insecure: \"tRUE\": true or false is needed");
}

static void a_second_document_is_refused(void **state)
{
    refused_file("weight: 7\n---\nweight: 8\n",
                 "3:1: a second document begins here: all options belong in the first document");
    taken_file("---\n# nothing\n---\nweight: 7\n---\n");
    assert_int_equal(c.weight, 7);
}

static void memory_has_a_size(void **state)
{
    assert_int_equal(load("--data", "d", NULL), CONFIG_GO);
    assert_true(c.memory_bytes == 0);
    assert_int_equal(load("--data", "d", "--memory", "2GiB", NULL), CONFIG_GO);
    assert_true(c.memory_bytes == 2ull << 30);
    assert_int_equal(load("--data", "d", "--memory", "2", NULL), -ERR_CONFIG);
    assert_non_null(strstr(why, "--memory: \"2\": a size from 128MiB"));
}

static void aliases_are_refused(void **state)
{
    refused_file("weight: &w 7\nworkers: *w\n",
                 "2:10: *w: aliases are not known here, write it out");
}

static void the_command_line_wins_over_the_file(void **state)
{
    const char *path = file_with("data: f\nreplicas: 2\nworkers: 4\n");
    assert_int_equal(load("--replicas", "1", "--config", path, NULL), CONFIG_GO);
    unlink(path);
    assert_int_equal(c.replicas, 1);
    assert_int_equal(c.workers, 4);
}

static void an_empty_file_changes_nothing(void **state)
{
    const char *path = file_with("# nothing yet\n");
    assert_int_equal(load("--data", "d", "--config", path, NULL), CONFIG_GO);
    unlink(path);
    assert_int_equal(c.replicas, 3);
}

static void an_unknown_key_is_told_with_its_place_and_a_suggestion(void **state)
{
    refused_file("data: f\n\nlisen: 127.0.0.1:1\n",
                 "3:1: unknown key \"lisen\"; did you mean \"listen\"?");
    refused_file("  data: f\n  idel-timeout: 1s\n",
                 "2:3: unknown key \"idel-timeout\"; did you mean \"idle-timeout\"?");
    refused_file("zzzzqqqq: 1\n", "1:1: unknown key \"zzzzqqqq\"");
}

static void options_of_one_start_are_not_for_the_file(void **state)
{
    refused_file("config: other.yaml\n", "1:1: config: only on the command line");
    refused_file("check-config: true\n", "1:1: check-config: only on the command line");
    refused_file("data: f\naccept-suspect: true\n",
                 "2:1: accept-suspect: only on the command line");
}

static void a_bad_value_is_told_with_its_place(void **state)
{
    refused_file("data: f\nreplicas: 8\n", "2:1: replicas: \"8\": a number from 1 to 7 is needed");
    refused_file("data: f\ninsecure: maybe\n", "2:1: insecure: \"maybe\": true or false is needed");
    refused_file("map-size: 3QB\n",
                 "1:1: map-size: \"3QB\": a size from 4MiB to 64TiB is needed, as in 64GiB");
}

static void a_key_given_twice_is_refused(void **state)
{
    const char *path = file_with("data: f\ndata: g\n");
    assert_int_equal(load("--config", path, NULL), -ERR_CONFIG);
    unlink(path);
    assert_non_null(strstr(why, "already seen"));
}

static void broken_yaml_is_refused(void **state)
{
    static const char *const texts[] = {"data: f\n\tname: x\n", "[a, b]\n",    "data: [a, b]\n",
                                        "data: {a: b}\n",       "just text\n", "data: 'open\n",
                                        "data: f\n... more\n"};
    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        const char *path = file_with(texts[i]);
        assert_int_equal(load("--data", "d", "--config", path, NULL), -ERR_CONFIG);
        unlink(path);
        assert_int_equal(strncmp(why, path, strlen(path)), 0);
    }
}

static void a_missing_file_is_named(void **state)
{
    assert_int_equal(load("--data", "d", "--config", "/nonexistent/q.yaml", NULL), -ERR_CONFIG);
    assert_string_equal(why, "cannot open the configuration file /nonexistent/q.yaml");
}

static void an_unknown_option_gets_a_suggestion(void **state)
{
    assert_int_equal(load("--data", "d", "--lisen=x", NULL), -ERR_CONFIG);
    assert_string_equal(why, "unknown option --lisen (did you mean --listen?)");
    assert_int_equal(load("--data", "d", "--qqqqqqqq", NULL), -ERR_CONFIG);
    assert_string_equal(why, "unknown option --qqqqqqqq");
    /* keys of the file are no options */
    assert_int_equal(load("--data", "d", "--idle-timeout=1s", NULL), -ERR_CONFIG);
}

static void a_stray_argument_is_refused(void **state)
{
    assert_int_equal(load("--data", "d", "stray", NULL), -ERR_CONFIG);
    assert_non_null(strstr(why, "\"stray\""));
}

static void a_scrub_has_a_rate_or_is_none(void **state)
{
    assert_int_equal(load("--data", "d", NULL), CONFIG_GO);
    assert_false(c.given.scrub_rate);
    assert_int_equal(load("--data", "d", "--scrub-rate", "10MiB", NULL), CONFIG_GO);
    assert_int_equal(c.scrub_rate, 10u << 20);
    assert_int_equal(load("--data", "d", "--scrub-rate", "0", NULL), CONFIG_GO);
    assert_true(c.given.scrub_rate && c.scrub_rate == 0);
    assert_int_equal(load("--data", "d", "--scrub-rate", "fast", NULL), -ERR_CONFIG);
    assert_non_null(strstr(why, "--scrub-rate: \"fast\""));
    assert_int_equal(load("--data", "d", "--scrub-rate", "2TiB", NULL), -ERR_CONFIG);
    assert_int_equal(load("--data", "d", "--scrub-rate", "10", NULL), -ERR_CONFIG); /* of what? */
    assert_non_null(strstr(why, "from 4KiB"));
    assert_int_equal(load("--data", "d", "--scrub-rate", "4095", NULL), -ERR_CONFIG);
    assert_int_equal(load("--data", "d", "--scrub-rate", "4KiB", NULL), CONFIG_GO);
    assert_int_equal(c.scrub_rate, 4096);
}

static void the_port_for_redis_is_off_and_guarded_like_the_others(void **state)
{
    assert_int_equal(load("--data=d", NULL), CONFIG_GO);
    assert_string_equal(c.redis_listen.host, "");
    assert_string_equal(c.redis_bucket, "redis");
    assert_int_equal(load("--data=d", "--redis-listen=10.1.2.3:1", NULL), -ERR_CONFIG);
    assert_non_null(strstr(why, "--redis-listen 10.1.2.3:1 can be reached"));
    assert_int_equal(load("--data=d", "--redis-listen=10.1.2.3:1", "--insecure", NULL), CONFIG_GO);
    assert_false(config_is_local(&c));
    assert_int_equal(load("--data=d", "--redis-bucket=a/b", NULL), -ERR_CONFIG);
    taken_file("redis-listen: 127.0.0.1:1\nredis-bucket: cache\n");
    assert_int_equal(c.redis_listen.port, 1);
    assert_string_equal(c.redis_bucket, "cache");
}

static void an_open_address_needs_insecure(void **state)
{
    assert_int_equal(load("--data", "d", "--listen", "10.1.2.3:7400", NULL), -ERR_CONFIG);
    assert_non_null(strstr(why, "--insecure"));
    assert_int_equal(load("--data", "d", "--http-listen", "10.1.2.3:7402", NULL), -ERR_CONFIG);
    assert_non_null(strstr(why, "--http-listen"));
    assert_int_equal(load("--data", "d", "--peer-listen", "10.1.2.3:7401", NULL), -ERR_CONFIG);
    assert_non_null(strstr(why, "--insecure"));
    assert_int_equal(load("--data", "d", "--listen", "10.1.2.3:7400", "--insecure", NULL),
                     CONFIG_GO);
    assert_false(config_is_local(&c));
}

static void an_open_address_is_told_the_two_commands_and_takes_tls(void **state)
{
    assert_int_equal(load("--data", "d", "--listen", "10.1.2.3:7400", NULL), -ERR_CONFIG);
    assert_non_null(strstr(why, "`quoit cert init n1 10.1.2.3`"));
    assert_non_null(strstr(why, "`--tls quoit-certs/nodes/n1`"));
    assert_int_equal(load("--data", "d", "--listen", "0.0.0.0:7400", NULL), -ERR_CONFIG);
    assert_non_null(strstr(why, "`quoit cert init n1 HOST`"));
    assert_int_equal(load("--data=d", "--listen=10.1.2.3:7400", "--tls=t", "--audit-log=a",
                          "--max-user-connections=7", NULL),
                     CONFIG_GO);
    assert_string_equal(c.tls, "t");
    assert_string_equal(c.audit_log, "a");
    assert_int_equal(c.user_connections_max, 7);
    assert_int_equal(load("--data=d", "--tls=t", "--insecure", NULL), -ERR_CONFIG);
    assert_non_null(strstr(why, "--plain-until"));
    assert_int_equal(load("--data=d", "--tls=/nonexistent", "--check-config", NULL), -ERR_CONFIG);
    assert_non_null(strstr(why, "/nonexistent"));
}

static void only_with_tls_alone_the_peer_address_follows_listen(void **state)
{
    static const char *const keeps[] = {"--peer-listen=127.0.0.1:7401", "--listen=127.0.0.2:1",
                                        "--plain-until=2020-01-01T00:00:00Z"};

    assert_int_equal(load("--data=d", "--tls=t", "--listen=10.1.2.3:1", NULL), CONFIG_GO);
    assert_string_equal(c.peer_listen.host, "10.1.2.3");
    assert_int_equal(c.peer_listen.port, 7401);
    assert_string_equal(c.http_listen.host, "127.0.0.1");
    assert_int_equal(load("--data=d", "--tls=t", "--listen=0.0.0.0:1", "--advertise=db:2", NULL),
                     CONFIG_GO);
    assert_string_equal(c.peer_listen.host, "0.0.0.0");
    assert_string_equal(c.peer_advertise.host, "db");
    assert_int_equal(c.peer_advertise.port, 7401);
    for (size_t i = 0; i < sizeof(keeps) / sizeof(keeps[0]); i++) {
        assert_int_equal(load("--data=d", "--tls=t", "--listen=10.1.2.3:1", keeps[i], NULL),
                         CONFIG_GO);
        assert_string_equal(c.peer_listen.host, "127.0.0.1");
    }
    assert_int_equal(load("--data=d", "--insecure", "--listen=10.1.2.3:1", NULL), CONFIG_GO);
    assert_string_equal(c.peer_listen.host, "127.0.0.1");
}

static void dates_need_a_time_and_a_zone(void **state)
{
    static const char *const same[] = {"2024-02-29T18:00:00Z",      "2024-02-29t18:00:00.75z",
                                       "2024-02-29 20:30:00+02:30", "2024-02-29T13:00:00-05:00",
                                       "2024-02-29T18:00Z",         "2024-02-29T20:00:00+0200"};
    static const char *const wrong[] = {"",
                                        "1h",
                                        "2024-02-29",
                                        "2024-02-29T18:00:00",
                                        "2023-02-29T18:00:00Z",
                                        "2024-13-01T18:00:00Z",
                                        "2024-02-29T24:00:00Z",
                                        "2024-02-29T18:00:61Z",
                                        "2024-02-29T18:00:00Zx",
                                        "2024-02-29T18:00:00+24:00",
                                        "1970-01-01T00:00:00Z"};
    uint64_t ms;

    for (size_t i = 0; i < sizeof(same) / sizeof(same[0]); i++) {
        assert_int_equal(config_date_parse(same[i], &ms), 0);
        assert_int_equal(ms, 1709229600000ull);
    }
    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++)
        assert_int_equal(config_date_parse(wrong[i], &ms), -ERR_CONFIG);
}

static int load_plain_for(time_t seconds)
{
    struct log_text date = log_date((uint64_t)(time(NULL) + seconds) * 1000);

    return load("--data=d", "--tls=t", "--plain-until", date.s, NULL);
}

static void plain_text_is_taken_with_tls_and_for_thirty_days_at_most(void **state)
{
    assert_int_equal(load_plain_for(-86400), CONFIG_GO);
    assert_int_equal(load_plain_for((time_t)30 * 86400), CONFIG_GO);
    assert_int_equal(load_plain_for((time_t)30 * 86400 + 600), -ERR_CONFIG);
    assert_non_null(strstr(why, "more than 30 days"));
    assert_int_equal(load("--data=d", "--plain-until=2020-01-01T00:00:00Z", NULL), -ERR_CONFIG);
    assert_non_null(strstr(why, "add --tls"));
    assert_int_equal(load("--data=d", "--tls=t", "--plain-until=1h", NULL), -ERR_CONFIG);
    assert_non_null(strstr(why, "date -u -d tomorrow +%FT%TZ"));
}

/* Each option of the first release with a value, and the length of its shortest abbreviation. */
static void abbreviations_of_the_first_release_keep_their_meaning(void **state)
{
    static const struct {
        const char *name, *value;
        int shortest;
    } released[] = {{"data", "=e", 1},
                    {"name", "=n", 1},
                    {"config", "=/dev/null", 2},
                    {"listen", "=127.0.0.1:1", 2},
                    {"peer-listen", "=127.0.0.1:1", 6},
                    {"http-listen", "=off", 2},
                    {"advertise", "=a:1", 2},
                    {"peer-advertise", "=a:1", 6},
                    {"insecure", "", 1},
                    {"cluster", "=a:1", 2},
                    {"join", "=a:1", 1},
                    {"replicas", "=2", 1},
                    {"zone", "=z", 1},
                    {"weight", "=2", 2},
                    {"workers", "=2", 2},
                    {"log-dir", "=l", 5},
                    {"map-size", "=1GiB", 1},
                    {"purge-age", "=1s", 2},
                    {"scrub-rate", "=0", 1},
                    {"log-level", "=warn", 5},
                    {"log-format", "=json", 5},
                    {"accept-suspect", "", 2}};
    static struct config whole;
    char arg[64];

    for (size_t i = 0; i < sizeof(released) / sizeof(released[0]); i++) {
        int full = (int)strlen(released[i].name);

        for (int len = full; len >= released[i].shortest; len--) {
            snprintf(arg, sizeof(arg), "--%.*s%s", len, released[i].name, released[i].value);
            assert_int_equal(load("--data=d", arg, NULL), CONFIG_GO);
            if (len == full)
                memcpy(&whole, &c, sizeof(c));
            assert_memory_equal(&c, &whole, sizeof(c));
        }
    }
    assert_null(config_suggest("mx", false));
}

static void a_wildcard_address_needs_one_to_tell(void **state)
{
    assert_int_equal(load("--data", "d", "--insecure", "--listen", "0.0.0.0:7400", NULL),
                     -ERR_CONFIG);
    assert_non_null(strstr(why, "--advertise"));
    assert_int_equal(load("--data", "d", "--insecure", "--peer-listen", "[::]:7401", NULL),
                     -ERR_CONFIG);
    assert_non_null(strstr(why, "--peer-advertise"));
    assert_int_equal(load("--data", "d", "--insecure", "--listen", "0.0.0.0:7400", "--advertise",
                          "db:7400", NULL),
                     CONFIG_GO);
}

static void lists_of_peers_are_checked(void **state)
{
    static const char *const bad[] = {"",    ",", "a:1,",    "a:1,a:1",
                                      "a:0", "a", "a:1;b:2", "a:1, b:2"};
    for (size_t i = 0; i < ARRAY_LEN(bad); i++)
        assert_int_equal(load("--data", "d", "--join", bad[i], NULL), -ERR_CONFIG);
    assert_int_equal(load("--data", "d", "--cluster", "127.0.0.1:7401", "--join", "a:1", NULL),
                     -ERR_CONFIG);
}

static void sizes_carry_their_unit(void **state)
{
    static const struct {
        const char *text;
        uint64_t bytes;
    } good[] = {{"0", 0},
                {"17", 17},
                {"4KiB", 4096},
                {"4kib", 4096},
                {"1MB", 1000000},
                {"64GiB", 64ull << 30},
                {"2TiB", 2ull << 40},
                {"5B", 5},
                {"10Gi", 10ull << 30},
                {"1.5GiB", 3ull << 29},
                {"18446744073709551615", UINT64_MAX}};
    static const char *const bad[] = {"",
                                      "x",
                                      "-1",
                                      "1.5",
                                      "1 GiB",
                                      "GiB",
                                      "1Gib2",
                                      "18446744073709551616",
                                      "18446744073709551615KiB",
                                      "+1",
                                      " 1"};
    uint64_t n;
    for (size_t i = 0; i < ARRAY_LEN(good); i++) {
        assert_int_equal(config_size_parse(good[i].text, &n), 0);
        assert_true(n == good[i].bytes);
    }
    for (size_t i = 0; i < ARRAY_LEN(bad); i++)
        assert_int_equal(config_size_parse(bad[i], &n), -ERR_CONFIG);
}

static void durations_carry_their_unit(void **state)
{
    uint32_t ms;
    assert_int_equal(config_duration_parse("250ms", &ms), 0);
    assert_int_equal(ms, 250);
    assert_int_equal(config_duration_parse("2h", &ms), 0);
    assert_int_equal(ms, 7200000);
    assert_int_equal(config_duration_parse("5", &ms), -ERR_CONFIG);
    assert_int_equal(config_duration_parse("5 s", &ms), -ERR_CONFIG);
    assert_int_equal(config_duration_parse("99999999h", &ms), -ERR_CONFIG);
}

static void loopback_is_recognised(void **state)
{
    static const struct {
        const char *text;
        bool loopback;
    } cases[] = {{"127.0.0.1:1", true},  {"127.255.3.4:1", true},
                 {"[::1]:1", true},      {"[::ffff:127.0.0.1]:1", true},
                 {"128.0.0.1:1", false}, {"0.0.0.0:1", false},
                 {"[::]:1", false},      {"[::ffff:10.0.0.1]:1", false},
                 {"10.0.0.1:1", false}};
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct sockaddr_storage ss;
        socklen_t len;
        struct address a;
        assert_int_equal(address_parse(slice_str(cases[i].text), 0, &a), 0);
        assert_int_equal(address_numeric(&a, &ss, &len), 0);
        assert_int_equal(address_is_loopback(&ss), cases[i].loopback);
    }
}

static void names_are_plain_and_short(void **state)
{
    char name[LIMIT_NAME_BYTES + 2];
    memset(name, 'n', sizeof(name));
    name[LIMIT_NAME_BYTES + 1] = 0;
    assert_int_equal(load("--data", "d", "--name", name, NULL), -ERR_CONFIG);
    name[LIMIT_NAME_BYTES] = 0;
    assert_int_equal(load("--data", "d", "--name", name, NULL), CONFIG_GO);
    assert_int_equal(load("--data", "d", "--name", "two words", NULL), -ERR_CONFIG);
    assert_int_equal(load("--data", "d", "--name", "", NULL), -ERR_CONFIG);
    assert_int_equal(load("--data", "d", "--name", "a\nb", NULL), -ERR_CONFIG);
}

static int resolver_error = EAI_NONAME;

/* Takes the place of the system's resolver. */
int getaddrinfo(const char *name, const char *service, const struct addrinfo *req,
                struct addrinfo **pai)
{
    return resolver_error;
}

static int status_with(const char *data, const char *option, const char *value)
{
    int rc = load("--data", data, option, value, "--check-config", NULL);

    assert_true(rc < 0);
    assert_int_equal(config_exit_status(rc), resolver_error == EAI_NONAME ? 2 : 1);
    rc = load("--data", data, option, value, NULL);
    if (rc == CONFIG_GO)
        rc = config_open_tls(&c, &(struct tls_files *){NULL}, why);
    assert_true(rc < 0);
    return config_exit_status(rc);
}

static void what_the_machine_may_yet_bring_is_no_error_of_the_configuration(void **state)
{
    char dir[] = "/tmp/quoit-conf-XXXXXX", file[64];

    assert_non_null(mkdtemp(dir));
    resolver_error = EAI_AGAIN;
    assert_int_equal(status_with(dir, "--listen", "db:7400"), 1);
    assert_non_null(strstr(why, "cannot be looked up now"));
    resolver_error = EAI_NONAME;
    assert_int_equal(status_with(dir, "--listen", "db:7400"), 2);
    assert_int_equal(status_with(dir, "--tls", dir), 2);

    snprintf(file, sizeof(file), "%s/quoit.json", dir); /* the node has run before */
    close(open(file, O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
    assert_int_equal(status_with(dir, "--peer-listen", "db:7401"), 1);
    assert_int_equal(status_with(dir, "--tls", dir), 2);
    assert_int_equal(status_with(dir, "--workers", "many"), 2);
    unlink(file);
    rmdir(dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(data_alone_gives_the_documented_defaults),
        cmocka_unit_test(data_is_needed),
        cmocka_unit_test(every_option_is_taken_from_the_command_line),
        cmocka_unit_test(every_option_is_taken_from_the_file),
        cmocka_unit_test(a_clock_is_trusted_after_an_hour_unless_told_otherwise),
        cmocka_unit_test(the_time_of_a_slow_request_may_be_off),
        cmocka_unit_test(join_is_taken_from_the_file_too),
        cmocka_unit_test(lists_of_addresses_may_be_sequences),
        cmocka_unit_test(other_shapes_are_told_apart),
        cmocka_unit_test(an_empty_document_changes_nothing),
        cmocka_unit_test(null_leaves_the_default_and_quoted_text_is_text),
        cmocka_unit_test(typographic_quotes_are_refused_unless_a_node_has_used_them),
        cmocka_unit_test(truths_are_spelled_as_in_yaml),
        cmocka_unit_test(a_second_document_is_refused),
        cmocka_unit_test(memory_has_a_size),
        cmocka_unit_test(aliases_are_refused),
        cmocka_unit_test(the_command_line_wins_over_the_file),
        cmocka_unit_test(an_empty_file_changes_nothing),
        cmocka_unit_test(an_unknown_key_is_told_with_its_place_and_a_suggestion),
        cmocka_unit_test(options_of_one_start_are_not_for_the_file),
        cmocka_unit_test(a_bad_value_is_told_with_its_place),
        cmocka_unit_test(a_key_given_twice_is_refused),
        cmocka_unit_test(broken_yaml_is_refused),
        cmocka_unit_test(a_missing_file_is_named),
        cmocka_unit_test(an_unknown_option_gets_a_suggestion),
        cmocka_unit_test(a_stray_argument_is_refused),
        cmocka_unit_test(a_scrub_has_a_rate_or_is_none),
        cmocka_unit_test(an_open_address_needs_insecure),
        cmocka_unit_test(an_open_address_is_told_the_two_commands_and_takes_tls),
        cmocka_unit_test(only_with_tls_alone_the_peer_address_follows_listen),
        cmocka_unit_test(dates_need_a_time_and_a_zone),
        cmocka_unit_test(plain_text_is_taken_with_tls_and_for_thirty_days_at_most),
        cmocka_unit_test(abbreviations_of_the_first_release_keep_their_meaning),
        cmocka_unit_test(the_port_for_redis_is_off_and_guarded_like_the_others),
        cmocka_unit_test(a_wildcard_address_needs_one_to_tell),
        cmocka_unit_test(what_the_machine_may_yet_bring_is_no_error_of_the_configuration),
        cmocka_unit_test(lists_of_peers_are_checked),
        cmocka_unit_test(sizes_carry_their_unit),
        cmocka_unit_test(durations_carry_their_unit),
        cmocka_unit_test(loopback_is_recognised),
        cmocka_unit_test(names_are_plain_and_short),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
